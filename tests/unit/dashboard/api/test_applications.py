"""Applications in /api/applications and /metrics."""

from typing import Any

import msgspec
from prometheus_client.core import Metric

from dashboard.pages import cluster_metrics
from tests.unit.dashboard.support import Browser, FakeHub, SignedInUser, problem
from zkbridge.protocol.groups import ApplicationProblem, Group, Groups, Leadership, Member, MissingMember

PATRONI_PATH = "/service/orders-db"
ORDERS = Group(
    PATRONI_PATH,
    "election",
    "Patroni",
    [
        Member(f"{PATRONI_PATH}/members/pg1", "0x1", label="pg1"),
        Member(f"{PATRONI_PATH}/members/pg2", "0x2", label="pg2"),
    ],
    leader=f"{PATRONI_PATH}/members/pg1",
    leader_session="0x1",
    leader_title="primary",
    name="orders-db",
    state="warning",
    message="pg1 is the primary. pg2 lags by 3 GB.",
    problems=[ApplicationProblem("pg2 lags by 3 GB.", "Wait.")],
    missing_members=[MissingMember("pg3")],
)
LEADERLESS = Group(
    "/election", "election", "Curator LeaderLatch", [], name="election", state="critical", message="There is no leader."
)
HIVE = Group(
    "/hive",
    "registry",
    "HiveServer2",
    [Member("/hive/h1", "0x3", label="h1")],
    name="hive",
    state="detected",
    message="1 member.",
)
UNRECOGNIZED = Group(
    "/sync", "", "", [Member("/sync/a", "0x4")], name="sync", message="1 session owns ephemeral znodes here."
)


def make_topics(*groups: Group, state: str = "live") -> dict[str, Any]:
    """Build the values of the ``status`` and ``groups`` topics that the bridge would send."""
    value = msgspec.to_builtins(
        Groups({group.path: group for group in groups}, {PATRONI_PATH: [Leadership("pg1", 7.0)]})
    )
    return {"status": {"state": state, "since": 1.0, "cluster": "demo", "epoch": 1}, "groups": value}


async def test_applications_are_listed_with_leader_names(viewer: SignedInUser, hub: FakeHub) -> None:
    hub.topics = make_topics(ORDERS, LEADERLESS, HIVE)
    response = await viewer.browser.get("/api/applications")
    assert response.status_code == 200
    orders, leaderless, hive = response.json()
    assert orders == {
        "hold": None,
        "kind": "election",
        "stale_since": None,
        "application": "Patroni",
        "name": "orders-db",
        "path": PATRONI_PATH,
        "leader": "pg1",
        "members": ["pg1", "pg2"],
        "member_count": 2,
        "state": "warning",
        "is_unconfirmed": False,
        "message": "pg1 is the primary. pg2 lags by 3 GB.",
        "problems": ["pg2 lags by 3 GB."],
        "missing_members": ["pg3"],
        "leader_since": 7.0,
        "has_tables": False,
    }
    assert leaderless["leader_since"] is hive["leader_since"] is None
    assert (leaderless["leader"], leaderless["members"], leaderless["state"]) == ("", [], "critical")
    assert (hive["leader"], hive["members"]) == ("", ["h1"])


async def test_list_fails_without_live_data(viewer: SignedInUser, anonymous: Browser, hub: FakeHub) -> None:
    hub.topics = make_topics(ORDERS, state="stale")
    assert problem(await viewer.browser.get("/api/applications")) == "not-live"
    hub.state = "down"
    assert problem(await viewer.browser.get("/api/applications")) == "bridge-unavailable"
    assert problem(await anonymous.get("/api/applications")) == "not-authenticated"


async def test_allow_stale_lists_the_last_known_state_only_with_a_tree(viewer: SignedInUser, hub: FakeHub) -> None:
    hub.topics = make_topics(ORDERS, state="stale")
    hub.topics["status"] |= {"stale_since": 5.0, "znodes": 9}
    assert problem(await viewer.browser.get("/api/applications")) == "not-live"
    [orders] = (await viewer.browser.get("/api/applications?allow_stale=true")).json()
    assert (orders["leader"], orders["stale_since"]) == ("pg1", 5.0)
    hub.topics["status"]["znodes"] = 0
    assert problem(await viewer.browser.get("/api/applications?allow_stale=true")) == "not-live"


def collect(values: dict[str, Any]) -> dict[str, Metric]:
    return {family.name: family for family in cluster_metrics.collect_families([("here", values)])}


def test_metrics_report_state_and_leader() -> None:
    families = collect(make_topics(ORDERS, LEADERLESS, HIVE, UNRECOGNIZED))
    states = {
        (item.labels["path"], item.labels["state"]): item.value
        for item in families["zooscope_application_state"].samples
    }
    assert states[PATRONI_PATH, "warning"] == states["/election", "critical"] == states["/hive", "detected"] == 1
    assert states[PATRONI_PATH, "detected"] == 0
    assert len(states) == 3 * 5
    leaders = {
        item.labels["path"]: (item.labels["leader"], item.value)
        for item in families["zooscope_application_leader"].samples
    }
    assert leaders == {PATRONI_PATH: ("pg1", 1), "/election": ("", 0)}


def test_application_labels_are_bounded_and_elections_come_first() -> None:
    many = [msgspec.structs.replace(HIVE, path=f"/a/{number}") for number in range(1_000)]
    families = collect(make_topics(*many, ORDERS))
    assert len(families["zooscope_application_state"].samples) == 5 * cluster_metrics.MAX_LABELED_APPLICATIONS
    assert families["zooscope_application_leader"].samples[0].labels["name"] == "orders-db"


def test_new_elections_do_not_displace_existing_metric_series() -> None:
    new = [msgspec.structs.replace(ORDERS, path=f"/a/{number}", name="new") for number in range(100)]
    leader_history = {item.path: [Leadership("x", 2.0)] for item in new} | {PATRONI_PATH: [Leadership("pg1", 1.0)]}
    values = make_topics(*new, ORDERS)
    values["groups"]["leader_history"] = msgspec.to_builtins(leader_history)
    families = collect(values)
    assert families["zooscope_application_leader"].samples[0].labels["path"] == PATRONI_PATH
    assert families["zooscope_applications_omitted"].samples[0].value == 101 - cluster_metrics.MAX_LABELED_APPLICATIONS


def test_metrics_omit_applications_without_live_data() -> None:
    assert not [name for name in collect(make_topics(ORDERS, state="no-quorum")) if "application" in name]


async def test_omitted_count_is_reported_in_header(viewer: SignedInUser, hub: FakeHub) -> None:
    hub.topics = make_topics(HIVE)
    assert "Zooscope-Omitted-Count" not in (await viewer.browser.get("/api/applications")).headers
    hub.topics["groups"]["omitted_count"] = 7
    assert (await viewer.browser.get("/api/applications")).headers["Zooscope-Omitted-Count"] == "7"
