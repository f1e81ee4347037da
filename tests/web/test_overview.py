"""Tests for the cluster status that /api/overview and /api/clusters report."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest

from dashboard.api.overview import STATUS_TOPICS
from tests.applications.cases import CASES, A
from tests.applications.support import start_cluster
from tests.web.support import FakeHub, SignedInUser
from zkbridge.protocol.health import Finding, Health


@pytest.fixture
def topics(hub: FakeHub) -> dict[str, Any]:
    """The values that a simulated bridge publishes after a Patroni primary has failed. There are no health findings."""
    cluster = start_cluster(*(case for case in CASES if case.title == "Patroni"))
    cluster.probe()
    cluster.delete(*sorted(cluster.tree.owners[A]))
    cluster.put("/config")
    cluster.advance(5_000)
    hub.topics = {key: msgspec.to_builtins(cluster.value(key)) for key in (*STATUS_TOPICS, "summary", "activity")}
    hub.topics["health"] = hub.topics["security"] = {"current": True}
    return hub.topics


def make_report(severity: Any) -> Any:
    finding = Finding("quota", "quota", "Quota", severity, "znode", "/a", "It is full.", "", "", "")
    return msgspec.to_builtins(Health({"quota": finding}, current=True))


async def get_status(user: SignedInUser) -> Any:
    (status,) = (await user.browser.get("/api/clusters")).json()["clusters"]
    return status


async def test_overview_ranks_problems_and_lists_events(viewer: SignedInUser, topics: dict[str, Any]) -> None:
    topics["health"] = make_report("warning")
    overview = (await viewer.browser.get("/api/overview")).json()
    assert overview["cluster"]["health"] == "critical"
    assert [problem["kind"] for problem in overview["cluster"]["problems"]] == ["application", "finding"]
    assert [server["id"] for server in overview["servers"]] == ["1", "2", "3"]
    assert [event["message"] for event in overview["events"]] == ["pg1's session ended. orders-db has no primary."]
    assert [burst["path"] for burst in overview["bursts"]] == ["/config"]


async def test_cluster_is_not_reported_as_healthy_if_data_is_missing(
    viewer: SignedInUser, hub: FakeHub, topics: dict[str, Any]
) -> None:
    topics["groups"] = {"groups": {}}
    assert (await get_status(viewer))["health"] == "healthy"
    topics["health"] = {"current": False}
    assert (await get_status(viewer))["health"] == "unknown"
    topics["health"] = {"current": True}
    del topics["groups"]
    assert (await get_status(viewer))["health"] == "unknown"
    topics["status"]["state"] = "no-quorum"
    status = await get_status(viewer)
    assert (status["health"], status["metrics"]) == ("critical", {})
    hub.state = "down"
    status = await get_status(viewer)
    assert (status["health"], status["connection"]) == ("unknown", "down")


async def test_cluster_health_is_unknown_if_an_application_state_is_unknown(
    viewer: SignedInUser, topics: dict[str, Any]
) -> None:
    (group,) = topics["groups"]["groups"].values()
    group |= {"state": "unknown", "incomplete": True}
    status = await get_status(viewer)
    assert (status["health"], status["unknown_application_count"]) == ("unknown", 1)
    assert (await viewer.browser.get("/api/overview")).json()["cluster"] == status
    group |= {"kind": "", "incomplete": False}
    assert (await get_status(viewer))["health"] == "healthy", "an unrecognized group must not affect the health status"


async def test_offline_data_directory_reports_only_damaged_files(viewer: SignedInUser, topics: dict[str, Any]) -> None:
    topics["groups"] = {"groups": {}}
    directory = {"path": "/backup", "problems": [{"code": "damaged-log", "message": "log.1 is damaged."}]}
    topics["status"] |= {"state": "data-directory", "data_directory": directory}
    status = await get_status(viewer)
    assert [problem["message"] for problem in status["problems"]] == ["log.1 is damaged."]
    assert "writes_per_second" not in status["metrics"]


async def test_security_findings_are_shown_only_to_permitted_users(
    viewer: SignedInUser, operator: SignedInUser, topics: dict[str, Any]
) -> None:
    topics["groups"] = {"groups": {}}
    topics["security"] = make_report("critical")
    assert (await get_status(viewer))["problems"] == []
    assert (await get_status(operator))["health"] == "critical"
