"""Tests for the markers that show important events on the time travel bar."""

from __future__ import annotations

from tests.lab.narrative.support import kill, lose_quorum, restore_quorum
from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.protocol.classroom import Classroom, Phone


def collect_markers(cluster: SimulatedCluster) -> list[tuple[str, str]]:
    return [(marker.kind, marker.message) for marker in cluster.features.history.markers.collect(cluster.now)]


def test_failover_creates_markers_for_kill_expiry_and_new_leader() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    assert collect_markers(cluster) == [("leader", "node-1 leads /election")]
    kill(cluster, "node-1")
    cluster.advance(4_000)
    cluster.expire("node-1")
    cluster.report("node-2", "elected", path=cluster.candidates["node-2"])
    assert collect_markers(cluster) == [("fault", "node-1 was killed by ada")]
    cluster.advance(3_000)
    assert collect_markers(cluster) == [("session", "node-1's session expired"), ("leader", "node-2 leads /election")]


def test_quorum_loss_and_recovery_are_marked() -> None:
    cluster = restore_quorum(lose_quorum(SimulatedCluster())).advance(20_000)
    markers = collect_markers(cluster)
    quorum = [("quorum", "The ensemble lost its quorum"), ("quorum", "The quorum was restored after 1 min 7 s")]
    assert [marker for marker in markers if marker[0] == "quorum"] == quorum
    assert ("alert", "The ensemble has no quorum: it needs 2 of 3, has 1.") in markers
    assert ("fault", "Server 3 was killed") in markers and ("gap", "Zooscope lost its connection") in markers


def test_each_classroom_leader_is_marked_once() -> None:
    cluster = SimulatedCluster()
    maple = Phone("in", cluster.now, 0)
    otter = Phone("in", cluster.now, 1, watches="maple")
    cluster.lab.classroom_reported.send(Classroom("open", 4_000, {"maple": maple, "otter": otter}, "maple"))
    cluster.lab.classroom_reported.send(Classroom("open", 4_000, {"otter": otter}))
    successor = Phone("in", cluster.now, 1, fired_at=cluster.now + 4_000, fired_by="maple")
    for _ in range(2):
        cluster.lab.classroom_reported.send(Classroom("open", 4_000, {"otter": successor}, "otter"))
    markers = [
        (marker.at - cluster.now, marker.message) for marker in cluster.features.history.markers.collect(cluster.now)
    ]
    assert markers == [(0, "maple leads /class"), (4_000, "otter leads /class")]
