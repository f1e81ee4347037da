"""/metrics: who may read it, that Prometheus' own parser takes it, and that it says no more than is known."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import msgspec
import pytest
import yaml
from django.contrib.auth.models import Group
from django.http import HttpResponse
from prometheus_client.parser import text_string_to_metric_families

from dashboard.accounts.viewers import VIEWERS
from dashboard.live.browser_connection import HubCounters
from dashboard.models import Grant
from dashboard.pages import cluster_metrics
from tests.web.support import DEFAULT_CLUSTER, Browser, FakeHub, SignedInUser
from zkbridge.protocol import groups
from zkbridge.protocol.clusters import Cluster

STATUS = {
    "state": "live",
    "since": 1.0,
    "cluster": "demo",
    "epoch": 1,
    "zxid": "0x500000a2f",
    "znodes": 31,
    "rate": 4.0,
    "overhead": {"watches": 1, "requests": 1.8, "received_bytes": 11_000, "checked": 640},
}
ENSEMBLE = {
    "servers": {
        "1": {
            "id": "1",
            "address": "a:1",
            "role": "leading",
            "since": 1.0,
            "zxid": "0x500000a2f",
            "latency": 0.5,
            "connections": 3,
            "outstanding": 0,
        },
        "2": {
            "id": "2",
            "address": "a:2",
            "role": "following",
            "since": 1.0,
            "zxid": "0x500000a2d",
            "behind": 2,
            "latency": 1.5,
            "recent": 250.0,
            "requests": 8,
            "connections": 2,
            "outstanding": 7,
        },
        'odd "id"\\\n': {"id": "3", "address": "a:3", "role": "down", "since": 1.0, "latency": 9.0},
    },
    "quorum": {
        "size": 3,
        "required": 2,
        "up": 2,
        "fault_tolerance": 0,
        "has_quorum": True,
        "message": "needs 2 of 3, can lose none",
    },
    "leader": "1",
}
SESSIONS = {"sessions": {}, "order": [], "offset": 0, "matching": 4, "total": 4, "ephemerals": 9, "connections": False}
ALERTS = {
    "rules": {
        "down": {"kind": "server-down", "severity": "warning", "description": "a server that is down"},
        "quorum": {"kind": "no-quorum", "severity": "critical", "description": "no quorum"},
    },
    "firing": {
        "down:3": {"rule": "down", "severity": "warning", "since": 1.0, "fired_at": 2.0, "message": "It is down."}
    },
    "webhook": {"state": "failing", "queued": 2},
}


@pytest.fixture
def hub() -> FakeHub:
    hub = FakeHub()
    hub.topics = {"status": STATUS, "ensemble": ENSEMBLE, "alerts": ALERTS, cluster_metrics.SESSIONS_TOPIC: SESSIONS}
    return hub


def read(response: HttpResponse) -> dict[tuple[str, tuple[tuple[str, str], ...]], float]:
    """Every sample by name and labels; fails unless the whole text is in the format, with words and types."""
    assert response.status_code == 200, response.content
    assert response["Content-Type"].startswith("text/plain; version=0.0.4")
    text = response.content.decode()
    samples = {}
    for family in text_string_to_metric_families(text):
        assert family.documentation and family.type in ("gauge", "counter"), family.name
        assert re.fullmatch(r"(zooscope|process)_[a-z0-9_]+", family.name)
        for sample in family.samples:
            key = (sample.name, tuple(sorted(sample.labels.items())))
            assert key not in samples, key
            samples[key] = sample.value
    helped = re.findall(r"^# HELP (\S+)", text, re.MULTILINE)
    assert len(helped) == len(set(helped)) == len(re.findall(r"^# TYPE ", text, re.MULTILINE))
    return samples


def at(samples: dict[Any, float], name: str, **labels: str) -> float | None:
    return samples.get((name, tuple(sorted({"cluster": DEFAULT_CLUSTER, **labels}.items()))))


async def test_what_is_seen(operator: SignedInUser) -> None:
    samples = read(await operator.browser.get("/metrics"))
    assert at(samples, "zooscope_bridge_up") == 1
    assert at(samples, "zooscope_cluster_state", state="live") == 1
    assert at(samples, "zooscope_cluster_state", state="stale") == 0
    assert (at(samples, "zooscope_zxid_epoch"), at(samples, "zooscope_zxid_counter")) == (5, 0xA2F)
    assert (at(samples, "zooscope_has_quorum"), at(samples, "zooscope_quorum_fault_tolerance")) == (1, 0)
    assert at(samples, "zooscope_servers", role="down") == 1 and at(samples, "zooscope_servers", role="observing") == 0
    assert at(samples, "zooscope_server_latency_seconds", server="2") == 0.0015
    assert at(samples, "zooscope_server_recent_latency_seconds", server="2") == 0.25
    assert at(samples, "zooscope_server_recent_latency_seconds", server="1") is None
    assert at(samples, "zooscope_server_lag_transactions", server="1") == 0
    assert at(samples, "zooscope_server_lag_transactions", server="2") == 2
    assert at(samples, "zooscope_server_outstanding_requests", server="2") == 7
    assert at(samples, "zooscope_server_up", server='odd "id"\\\n') == 0
    assert at(samples, "zooscope_server_latency_seconds", server='odd "id"\\\n') is None
    assert (at(samples, "zooscope_sessions"), at(samples, "zooscope_sessions_complete")) == (4, 0)
    assert at(samples, "zooscope_ephemerals") == 9
    assert at(samples, "zooscope_selfcheck_samples_total") == 640
    assert at(samples, "zooscope_selfcheck_mismatches_total") == 0
    assert at(samples, "zooscope_alerts_firing", alert="down", severity="warning") == 1
    assert at(samples, "zooscope_alerts_firing", alert="quorum", severity="critical") == 0
    assert (at(samples, "zooscope_webhook_up"), at(samples, "zooscope_webhook_queued")) == (0, 2)
    assert ("process_resident_memory_bytes", ()) in samples


@pytest.mark.parametrize(("sender", "value"), [("", None), ("this", 1), ("another", 0), ("unknown", None)])
async def test_which_one_sends_alerts(operator: SignedInUser, hub: FakeHub, sender: str, value: int | None) -> None:
    hub.topics["alerts"] = {"sender": sender}
    assert at(read(await operator.browser.get("/metrics")), "zooscope_alerts_sender") == value


@pytest.mark.parametrize(("state", "up"), [("ok", 1), ("failing", 0), ("unknown", None)])
async def test_a_webhook_that_was_never_used_is_not_called_up(
    operator: SignedInUser, hub: FakeHub, state: str, up: int | None
) -> None:
    hub.topics["alerts"] = {"webhook": {"state": state}}
    assert at(read(await operator.browser.get("/metrics")), "zooscope_webhook_up") == up


async def test_of_itself(operator: SignedInUser, hub: FakeHub) -> None:
    await operator.post("/api/tokens", {"name": "counted"})
    counters = hub.counters = HubCounters()  # type: ignore[attr-defined]
    counters.frames, counters.bytes, counters.fell_behind, counters.closed_as_slow = 5, 900, 1, 2
    counters.calls.update(
        {("node.kill", "ok"): 3, ("node.kill", "made-up"): 1, ("made.up", "ok"): 2, ("other", "x"): 1}
    )
    samples = read(await operator.browser.get("/metrics"))
    assert (
        at(samples, "zooscope_websocket_sent_frames_total") == 5
        and at(samples, "zooscope_websocket_sent_bytes_total") == 900
    )
    assert (
        at(samples, "zooscope_websocket_backpressure_events_total") == 1
        and at(samples, "zooscope_websocket_slow_disconnects_total") == 2
    )
    assert at(samples, "zooscope_bridge_calls_total", method="node.kill", outcome="ok") == 3
    assert at(samples, "zooscope_bridge_calls_total", method="node.kill", outcome="other") == 1
    assert at(samples, "zooscope_bridge_calls_total", method="other", outcome="ok") == 2
    assert samples["zooscope_audit_entries_total", (("action", "token.create"),)] >= 1


DEPLOY = Path(__file__).parents[2] / "docs/deploy"
METRIC = re.compile(r"(?:by \(([^)]*)\) \()?\b(zooscope_\w+)(?:{([^}]*)})?")


def questions(found: Any) -> Iterator[tuple[str, str]]:
    """Each PromQL expression in a file for Grafana or Prometheus, and the text that shows its labels."""
    if isinstance(found, dict) and "expr" in found:
        yield found["expr"], json.dumps(found.get("annotations", found.get("legendFormat")))
    elif isinstance(found, dict | list):
        for part in found.values() if isinstance(found, dict) else found:
            yield from questions(part)


@pytest.mark.parametrize("name", ["grafana.json", "prometheus-rules.yaml"])
async def test_dashboard_and_rules_name_only_metrics_and_labels_that_there_are(
    name: str, operator: SignedInUser, hub: FakeHub
) -> None:
    systems = groups.Groups({"/a": groups.Group("/a", "election", "patroni", [])})
    hub.topics |= {"groups": msgspec.to_builtins(systems), "alerts": {**ALERTS, "notifications": {"state": "ok"}}}
    hub.bridges = {"a:7400": "up"}
    known: dict[str, set[str]] = {}
    for metric, labels in read(await operator.browser.get("/metrics")):
        known.setdefault(metric, set()).update(dict(labels))
    asked = [*questions(yaml.safe_load((DEPLOY / name).read_text()))]
    assert len(asked) > 5
    for expression, shown in asked:
        metrics = METRIC.findall(expression)
        assert metrics, expression
        for by, metric, where in metrics:
            grouped = set(re.findall(r"\w+", by))
            assert grouped | set(re.findall(r"(\w+)=", where)) <= known.get(metric, set()), expression
            assert set(re.findall(r"{{ ?(?:\$labels\.)?(\w+) ?}}", shown)) <= grouped, expression


@pytest.mark.skipif(shutil.which("promtool") is None, reason="Prometheus is not installed")
def test_prometheus_tells_of_a_lost_quorum_once_though_two_processes_say_so(tmp_path: Path) -> None:
    rules = DEPLOY / "prometheus-rules.yaml"
    series = [{"series": f'zooscope_has_quorum{{cluster="a", instance="{web}"}}', "values": "1 0 0 0"} for web in "xy"]
    summary = "a has no quorum, so writes fail."
    expected = {"exp_labels": {"cluster": "a", "severity": "critical"}, "exp_annotations": {"summary": summary}}
    told = [
        {"eval_time": "0m", "alertname": "ZooKeeperNoQuorum", "exp_alerts": []},
        {"eval_time": "2m", "alertname": "ZooKeeperNoQuorum", "exp_alerts": [expected]},
    ]
    test = {"rule_files": [str(rules)], "tests": [{"interval": "1m", "input_series": series, "alert_rule_test": told}]}
    (tmp_path / "test.json").write_text(json.dumps(test))
    for command in (["check", "rules", rules], ["test", "rules", tmp_path / "test.json"]):
        done = subprocess.run(["promtool", *command], capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr


async def test_without_a_bridge_it_says_so_and_nothing_old(operator: SignedInUser, hub: FakeHub) -> None:
    hub.state = "down"
    samples = read(await operator.browser.get("/metrics"))
    assert at(samples, "zooscope_bridge_up") == 0
    old = ("zooscope_server", "zooscope_quorum", "zooscope_znodes", "zooscope_cluster")
    assert not [name for name, _ in samples if name.startswith(old)]


async def test_each_address_of_a_bridge_has_its_own_state(operator: SignedInUser, hub: FakeHub) -> None:
    hub.bridges = {"a:7400": "up", "b:7400": "down", "c:7400": "unknown"}
    samples = read(await operator.browser.get("/metrics"))
    states = [at(samples, "zooscope_bridge_address_up", address=address) for address in hub.bridges]
    assert states == [1, 0, None]


async def test_what_is_stale_is_not_told_as_live(operator: SignedInUser, hub: FakeHub) -> None:
    hub.topics |= {"status": {**STATUS, "state": "stale"}, "ensemble": {**ENSEMBLE, "answered": False}}
    samples = read(await operator.browser.get("/metrics"))
    assert at(samples, "zooscope_cluster_state", state="stale") == 1
    for name in ("zooscope_znodes", "zooscope_sessions", "zooscope_has_quorum"):
        assert at(samples, name) is None


def test_labels_are_bounded() -> None:
    servers = {str(number): {**ENSEMBLE["servers"]["2"]} for number in range(1_000)}  # type: ignore[index]
    families = list(cluster_metrics.collect_families([("here", {"ensemble": {**ENSEMBLE, "servers": servers}})]))
    assert max(len(family.samples) for family in families) == cluster_metrics.MAX_LABELED_SERVERS


async def refused(browser: Browser, **options: Any) -> tuple[int, str]:
    response = await browser.get("/metrics", **options)
    assert response["Content-Type"].startswith("text/plain") and b"zooscope_" not in response.content
    return response.status_code, response.content.decode()


async def test_who_may_read_it(stranger: Browser, viewer: SignedInUser, operator: SignedInUser, hub: FakeHub) -> None:
    response = await stranger.get("/metrics")
    assert response.status_code == 401 and response["WWW-Authenticate"] == "Bearer"
    assert (await refused(viewer.browser))[0] == 403
    made = await operator.post("/api/tokens", {"name": "prometheus", "scopes": ["metrics.read"]})
    bare = await operator.post("/api/tokens", {"name": "bare"})
    script = Browser(hub)
    assert at(read(await script.get("/metrics", headers=bearer(made))), "zooscope_bridge_up") == 1
    status, words = await refused(script, headers=bearer(bare))
    assert status == 403 and "does not have the metrics.read scope" in words
    assert (await refused(script, headers={"Authorization": "Bearer zs_" + "x" * 43}))[0] == 401


def bearer(made: HttpResponse) -> dict[str, str]:
    return {"Authorization": f"Bearer {made.json()['token']}"}


async def test_of_several_clusters_only_those_that_one_may_read(viewer: SignedInUser, hub: FakeHub) -> None:
    one, two = Cluster("one", title="one"), Cluster("two", title="two")

    class Both(Browser):
        def _base_scope(self, **request: Any) -> dict[str, Any]:
            return {**super()._base_scope(**request), "hubs": ((one, hub), (two, hub))}

    both = Both(hub)
    both.cookies = viewer.browser.cookies
    assert (await both.get("/metrics")).status_code == 403
    viewers = await Group.objects.aget(name=VIEWERS)
    await Grant.objects.acreate(group=viewers, cluster="two", permission="metrics.read", prefix="/")
    samples = read(await both.get("/metrics"))
    assert {dict(labels)["cluster"] for name, labels in samples if name == "zooscope_bridge_up"} == {"two"}
