"""Assertions about the findings of a running Zooscope."""

from __future__ import annotations

from tests.support.stack import LiveClient, Stack

# Heartbeats and evaluations both happen once a second, so this many heartbeats span at least one evaluation.
HEARTBEATS_PER_EVALUATION = 3


async def assert_no_critical_findings(stack: Stack) -> None:
    """Wait until the health checks have evaluated the current state, and assert that nothing is critical."""
    async with LiveClient(stack, "health") as client:
        await client.until("a check has passed", lambda: client.values.get("health", {}).get("passed"))
        await client.until(
            "the checks have run again", lambda: len(client.frames_of_type("heartbeat")) >= HEARTBEATS_PER_EVALUATION
        )
        findings = client.values["health"].get("findings", {}).values()
    assert [finding for finding in findings if finding["severity"] == "critical"] == []
