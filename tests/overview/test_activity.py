"""Tests for the ``activity`` topic, which summarizes znode changes as bursts.

A "burst" is a series of changes of one kind in one subtree. An "overload" is a flood of writes that forces the bridge
to reload the tree. The changes that it finds by reloading are "inferred".
"""

from __future__ import annotations

import pytest

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.mirror.change_log import ChangeEntry
from zkbridge.overview.activity import IDLE_TIMEOUT_MS, MAX_BURSTS, BurstTracker
from zkbridge.overview.previous_runs import PreviousRuns
from zkbridge.protocol.base import Sources
from zkbridge.protocol.narrative import Burst
from zkbridge.protocol.topics import parse_topic
from zkbridge.protocol.znodes import Change


@pytest.fixture
def cluster() -> SimulatedCluster:
    cluster = SimulatedCluster(lab=False)
    for path in ("/dubbo", "/app/queue", "/app/config/limits"):
        cluster.put(path, notify=False)
    return cluster


def list_bursts(cluster: SimulatedCluster) -> list[tuple[str, str, int]]:
    bursts = cluster.advance(1_000).value("activity").bursts.values()
    return sorted((burst.kind, burst.path, burst.count) for burst in bursts)


def test_changes_in_many_subtrees_are_merged_under_their_top_level_znode(cluster: SimulatedCluster) -> None:
    for service in range(10):
        cluster.put(f"/dubbo/service-{service}", notify=False)
        for number in range(5):
            cluster.put(f"/dubbo/service-{service}/{number}")
        cluster.advance(1_000)
    assert list_bursts(cluster) == [("created", "/dubbo", 50)]


def test_periodic_writes_form_one_burst_and_an_unrelated_edit_forms_another(cluster: SimulatedCluster) -> None:
    cluster.put("/app/queue/offset", notify=False)
    for _ in range(10):
        cluster.put("/app/queue/offset")
        cluster.advance(10_000)
    cluster.put("/app/config/limits")
    assert list_bursts(cluster) == [("data", "/app/config/limits", 1), ("data", "/app/queue/offset", 10)]


def test_burst_ends_and_topic_stops_changing_after_idle_timeout(cluster: SimulatedCluster) -> None:
    for _ in range(2):
        cluster.put("/app/config/limits")
        cluster.advance(IDLE_TIMEOUT_MS + 1_000)
    assert [(burst.count, burst.ongoing) for burst in cluster.value("activity").bursts.values()] == [(1, False)] * 2
    change_counter = cluster.topics.revision(parse_topic("activity"))
    assert cluster.advance(5_000).topics.revision(parse_topic("activity")) == change_counter


def test_burst_of_ephemerals_is_not_listed_until_it_has_20_changes(cluster: SimulatedCluster) -> None:
    for number in range(19):
        cluster.put(f"/dubbo/provider-{number}", owner=7)
    assert list_bursts(cluster) == []
    cluster.put("/dubbo/provider-19", owner=7)
    assert list_bursts(cluster) == [("created", "/dubbo", 20)]


@pytest.mark.parametrize("is_overload", [True, False])
def test_inferred_changes_count_only_after_an_overload(cluster: SimulatedCluster, is_overload: bool) -> None:
    gap = ChangeEntry("gap", "/", cluster.now, cluster.zxid, is_overload=is_overload)
    cluster.notify_changes([gap, ChangeEntry("created", "/app/queue", cluster.now, cluster.zxid, is_inferred=True)])
    bursts = cluster.advance(1_000).value("activity").bursts.values()
    assert [burst.incomplete for burst in bursts] == ([True] if is_overload else [])


def test_overload_makes_the_count_of_an_ongoing_burst_a_lower_bound(cluster: SimulatedCluster) -> None:
    cluster.put("/app/queue/item")
    assert [burst.incomplete for burst in cluster.advance(1_000).value("activity").bursts.values()] == [False]
    cluster.notify_changes([ChangeEntry("gap", "/", cluster.now, is_overload=True)])
    assert [burst.incomplete for burst in cluster.advance(1_000).value("activity").bursts.values()] == [True]


def test_lab_has_no_bursts() -> None:
    cluster = SimulatedCluster()
    cluster.put("/config")
    assert list_bursts(cluster) == []


def make_tracker(*paths: str) -> BurstTracker:
    tracker = BurstTracker(lambda path: False, lambda session: "", lambda session: Sources())
    tracker.add([Change(1, 1_000, "created", path) for path in paths])
    tracker.update(1_000)
    return tracker


def test_number_of_bursts_is_bounded() -> None:
    bursts = make_tracker(*(f"/top-{number}" for number in range(1_000))).bursts.values()
    assert len(bursts) == MAX_BURSTS
    assert max((burst.count, burst.path) for burst in bursts) == (1_000 - MAX_BURSTS, "/")


def test_burst_removed_by_retain_does_not_reappear_when_it_ends() -> None:
    tracker = make_tracker("/secret/name", "/public")
    tracker.retain(lambda sources: sources.paths == ["/public"])
    tracker.update(2 * IDLE_TIMEOUT_MS)
    assert [burst.path for burst in tracker.bursts.values()] == ["/public"]


def test_restored_bursts_are_withheld_until_acls_are_checked() -> None:
    previous = PreviousRuns(started_at=9_000)
    bursts = {path: Burst("data", path, 1, 1, 1, ongoing=True, sources=Sources([path])) for path in ("/a", "/b")}
    previous.restore_bursts(bursts, ended_at=2)
    assert previous.extend_bursts({}) == {}
    previous.retain(lambda sources: sources.paths == ["/a"])
    assert [(burst.path, burst.ongoing) for burst in previous.extend_bursts({}).values()] == [("/a", False)]
