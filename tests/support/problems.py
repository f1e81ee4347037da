"""Assertions about the problems of a running Zooscope instance."""

from __future__ import annotations

from tests.support.stack import LiveClient, Stack

# The WebSocket sends a heartbeat once a second, and the health checks also run once a second. By the time this many
# heartbeats have arrived, the checks have run at least once.
HEARTBEATS_TO_WAIT = 3


async def assert_no_critical_problems(stack: Stack) -> None:
    """Wait until the health checks have evaluated the current state, and assert that nothing is critical."""
    async with LiveClient(stack, "health") as client:
        await client.until("a check has passed", lambda: client.values.get("health", {}).get("passed"))
        await client.until(
            "the checks have run again", lambda: len(client.frames_of_type("heartbeat")) >= HEARTBEATS_TO_WAIT
        )
        problems = client.values["health"].get("problems", [])
    assert [problem for problem in problems if problem["severity"] == "critical"] == []
