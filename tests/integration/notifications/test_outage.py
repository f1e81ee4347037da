"""Charts, webhook alerts and metrics on a real ensemble, while servers and the bridge are killed."""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from urllib.request import Request, urlopen

import pytest
from prometheus_client.parser import text_string_to_metric_families

from tests.integration.conftest import Factory
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.receiver import Receiver
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import LiveClient, Stack

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]

CHARTS = "charts?span=10m"

# Zooscope detects an unresponsive server within 2 s, and the loss of the leader within the session timeout.
# The alert rule then waits another 3 s before it fires.
MAX_ALERT_DELAY_SECONDS = 12.0


@pytest.fixture
def own_ensemble(make_ensemble: Factory) -> RunningEnsemble:
    return make_ensemble(3)


@pytest.fixture
def monitored_stack(own_ensemble: RunningEnsemble, receiver: Receiver, tmp_path: Path) -> Iterator[Stack]:
    stack = Stack(own_ensemble.hosts)
    stack.environment |= {"ZOOSCOPE_WEBHOOK_URL": receiver.url, "ZOOSCOPE_HISTORY_DIR": str(tmp_path / "history")}
    with stack:
        yield stack


def scrape(stack: Stack, token: str) -> dict[str, float]:
    request = Request(f"{stack.origin}/metrics", headers={"Authorization": f"Bearer {token}"})
    with urlopen(request, timeout=10) as response:
        families = text_string_to_metric_families(response.read().decode())
        return {sample.name: sample.value for family in families for sample in family.samples}


@pytest.mark.thorough
async def test_alerts_and_charts_survive_quorum_loss_and_a_bridge_restart(
    own_ensemble: RunningEnsemble, monitored_stack: Stack, receiver: Receiver
) -> None:
    SignedInUser(monitored_stack.links["operator"])
    token = monitored_stack.manage(
        "users", "token", "operator", "--name", "prometheus", "--scope", "metrics.read"
    ).strip()
    async with LiveClient(monitored_stack, CHARTS, "alerts", "status") as page:

        def lines() -> set[tuple[str, str]]:
            chart_lines = page.values.get(CHARTS, {}).get("lines", [])
            return {(line["kind"], line.get("server", "")) for line in chart_lines}

        expected_lines = {("rate", ""), ("connections", "1"), ("lag", "3")}
        await page.until("every server is measured", lambda: lines() >= expected_lines)
        await page.until("no alert fires", lambda: "firing" not in page.values.get("alerts", {"firing": 1}))
        await page.until("the lag is known", lambda: "state" not in page.values["alerts"]["rules"]["lag"])
        await page.until("the overhead is measured", lambda: page.values.get("status", {}).get("overhead"))
        metrics = await asyncio.to_thread(scrape, monitored_stack, token)
        assert metrics["zooscope_bridge_up"] == 1
        assert metrics["zooscope_has_quorum"] == 1
        assert metrics["zooscope_quorum_fault_tolerance"] == 1
        assert "zooscope_sessions" in metrics and metrics["zooscope_selfcheck_mismatches_total"] == 0

        leader = own_ensemble.leader()
        killed_servers = [server for server in own_ensemble.processes if server != leader][:1] + [leader]
        for server in killed_servers:
            await asyncio.to_thread(own_ensemble.kill, server)
        killed_at = time.monotonic()
        await page.until(
            "the alert is delivered", lambda: receiver.find("no-quorum", "firing"), MAX_ALERT_DELAY_SECONDS
        )
        posted_at = next(at for at, body in receiver.received if body["alert"] == "no-quorum")
        assert posted_at - killed_at < MAX_ALERT_DELAY_SECONDS * TIMEOUT_SCALE
        (body,) = receiver.find("no-quorum", "firing")
        assert body["severity"] == "critical" and body["cluster"] == "tested" and body["value"] is None
        assert body["message"].startswith("The ensemble has no") and abs(body["since"] - time.time() * 1000) < 60_000
        await page.until("the topic shows the alert", lambda: "no-quorum:" in page.values["alerts"].get("firing", {}))
        assert (await asyncio.to_thread(scrape, monitored_stack, token))["zooscope_has_quorum"] == 0
        await page.until("both servers have an alert", lambda: len(receiver.find("server-down", "firing")) == 2)

        # Kill the bridge. Its successor must restore the firing alerts, and later resolve them.
        buckets_before_kill = set(page.values[CHARTS]["rows"])
        bridge = monitored_stack.process("bridge")
        bridge.kill()
        bridge.wait()
        bridge_killed_at = int(time.time())
        await page.until("the bridge is down", lambda: page.bridge_state() == "down")
        started_at = time.monotonic()
        assert (await asyncio.to_thread(scrape, monitored_stack, token))["zooscope_bridge_up"] == 0
        assert time.monotonic() - started_at < 3 * TIMEOUT_SCALE
        for server in killed_servers:
            own_ensemble.launch(server)
        await page.until("the gap spans several buckets", lambda: time.time() > bridge_killed_at + 4)
        monitored_stack.launch_bridge()
        await page.until("the quorum alert resolves", lambda: receiver.find("no-quorum", "resolved"), 60)
        await page.until("the server alerts resolve", lambda: len(receiver.find("server-down", "resolved")) >= 2, 60)
        await page.until(
            "the topic lists the resolved alerts", lambda: len(page.values["alerts"].get("resolved", {})) >= 3
        )
        # A message sent just before the bridge was killed may be delivered twice, so deduplicate the messages by ID.
        counts = Counter({body["id"]: (body["alert"], body["state"]) for _, body in receiver.received}.values())
        assert (counts["no-quorum", "firing"], counts["no-quorum", "resolved"]) == (1, 1)
        assert (counts["server-down", "firing"], counts["server-down", "resolved"]) == (2, 2)

        def bucket_numbers() -> list[int]:
            return sorted(map(int, page.values[CHARTS]["rows"]))

        await page.until("the charts resume", lambda: bucket_numbers()[-1] > bridge_killed_at)
        earlier_buckets = [number for number in bucket_numbers() if number <= bridge_killed_at]
        # The last samples before the kill had not been saved, so a few buckets may be missing.
        assert len(earlier_buckets) >= len(buckets_before_kill) - 4 and page.values[CHARTS]["persistent"]
        assert min(number for number in bucket_numbers() if number > bridge_killed_at) - earlier_buckets[-1] > 2, (
            "the charts must have no data for the time when the bridge was down"
        )
    wait_for(
        "the metrics report that the bridge is up", lambda: scrape(monitored_stack, token)["zooscope_bridge_up"] == 1
    )
