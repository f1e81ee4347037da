"""Test that the summary names the correct leader when several of the lab's nodes fail together."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from tests.lab.narrative.support import kill, request_action, take_over, watch_new_predecessor
from tests.support.simulated_cluster import START_MS, SimulatedCluster
from zkbridge.model.observations import SessionStatus


def kill_both(cluster: SimulatedCluster, first: str, second: str) -> SimulatedCluster:
    kill(cluster.start_nodes(5), first)
    cluster.advance(50)
    kill(cluster, second)
    return cluster.advance(4000)


def latest_entries(cluster: SimulatedCluster, count: int = 2) -> list[str]:
    return cluster.advance(20_000).summary[-count:]


def leader_expires_first(cluster: SimulatedCluster) -> list[str]:
    kill_both(cluster, "node-1", "node-2")
    cluster.expire("node-1")
    cluster.advance(100)
    cluster.expire("node-2")
    take_over(cluster, "node-3", "node-2")
    return latest_entries(cluster)


def only_leader_has_expired(cluster: SimulatedCluster) -> list[str]:
    kill_both(cluster, "node-1", "node-2")
    cluster.expire("node-1")
    return cluster.advance(500).summary[-2:]


def successor_expires_first(cluster: SimulatedCluster) -> list[str]:
    kill_both(cluster, "node-1", "node-2")
    cluster.expire("node-2")
    watch_new_predecessor(cluster, "node-3", "node-2", "node-1")
    cluster.advance(500)
    cluster.expire("node-1")
    take_over(cluster, "node-3", "node-1")
    return latest_entries(cluster)


def all_candidates_expire(cluster: SimulatedCluster) -> list[str]:
    kill(cluster.start_nodes(2), "node-1")
    kill(cluster, "node-2")
    cluster.advance(4000)
    cluster.expire("node-1")
    cluster.expire("node-2")
    return latest_entries(cluster)


def two_followers_die(cluster: SimulatedCluster) -> list[str]:
    kill_both(cluster, "node-2", "node-3")
    cluster.expire("node-2")
    cluster.expire("node-3")
    watch_new_predecessor(cluster, "node-4", "node-3", "node-1")
    return latest_entries(cluster)


def last_candidate_and_leader_die(cluster: SimulatedCluster) -> list[str]:
    kill_both(cluster, "node-5", "node-1")
    cluster.expire("node-5")
    cluster.advance(100)
    cluster.expire("node-1")
    take_over(cluster, "node-2", "node-1")
    return latest_entries(cluster)


def successor_dies_before_taking_over(cluster: SimulatedCluster) -> list[str]:
    kill(cluster.start_nodes(5), "node-1")
    cluster.advance(4000)
    cluster.expire("node-1")
    cluster.report("node-2", "fired", path=cluster.candidates["node-1"])
    cluster.advance(5)
    cluster.report("node-2", "exited", signal=9)
    return cluster.advance(1000).summary[-2:]


def successor_killed_after_50_ms(cluster: SimulatedCluster) -> list[str]:
    kill(cluster.start_nodes(5), "node-1")
    cluster.advance(4000)
    cluster.expire("node-1")
    take_over(cluster, "node-2", "node-1")
    cluster.advance(47)
    kill(cluster, "node-2")
    cluster.advance(4200)
    cluster.expire("node-2")
    take_over(cluster, "node-3", "node-2")
    return latest_entries(cluster)


def successor_is_paused(cluster: SimulatedCluster) -> list[str]:
    request_action(cluster.start_nodes(5), "node-2", "pause")
    kill(cluster, "node-1")
    cluster.advance(3000)
    cluster.expire("node-1")
    return cluster.advance(900).summary[-2:]


def successor_is_paused_and_resumed(cluster: SimulatedCluster) -> list[str]:
    successor_is_paused(cluster)
    cluster.report("node-2", "requested", action="node.resume")
    take_over(cluster, "node-2", "node-1")
    return latest_entries(cluster)


def leader_and_successor_die_while_zooscope_is_disconnected(cluster: SimulatedCluster) -> list[str]:
    cluster.start_nodes(5).inputs.session.send(SessionStatus("stale", cluster.now, 1), cluster.now)
    kill(cluster, "node-1")
    kill(cluster, "node-2")
    cluster.advance(6000)
    entries = [
        *cluster.expire("node-1", notify=False, inferred=True),
        *cluster.expire("node-2", notify=False, inferred=True),
    ]
    cluster.inputs.session.send(SessionStatus("live", cluster.now, 2), cluster.now)
    cluster.notify_changes(entries)
    return latest_entries(cluster)


SCENARIOS: list[tuple[Callable[[SimulatedCluster], list[str]], list[str]]] = [
    (
        only_leader_has_expired,
        [
            "node-1 was killed by ada (1), its session expired 4.1 s later (2), and ZooKeeper deleted c_0000000000 "
            "(3). First in line at /election is node-2, which was killed.",
            "node-2 was killed by ada (1). Its session is still alive: after 4 s without a heartbeat, ZooKeeper "
            "deletes c_0000000001 and 1 more znode.",
        ],
    ),
    (
        leader_expires_first,
        [
            "node-1 was killed by ada (1), its session expired 4.1 s later (2), and ZooKeeper deleted c_0000000000 "
            "(3). node-3 now leads /election.",
            "node-2 was killed by ada (1), its session expired 4.1 s later (2), node-3's watch fired (3), and it "
            "leads /election (4).",
        ],
    ),
    (
        successor_expires_first,
        [
            "node-1 was killed by ada (1), its session expired 4.6 s later (2), node-3's watch fired (3), and it "
            "leads /election (4).",
            "node-2 was killed by ada (1), its session expired 4.0 s later (2), node-3's watch fired (3), and it now "
            "watches node-1 (4). node-3 now leads /election.",
        ],
    ),
    (
        all_candidates_expire,
        [
            "node-1 was killed by ada (1), its session expired 4.0 s later (2), and ZooKeeper deleted c_0000000000 "
            "(3). /election has no leader.",
            "node-2 was killed by ada (1), its session expired 4.0 s later (2), and ZooKeeper deleted c_0000000001 "
            "and n_0000000000 (3). /election has no leader.",
        ],
    ),
    (
        two_followers_die,
        [
            "node-2 was killed by ada (1), its session expired 4.1 s later (2), and ZooKeeper deleted c_0000000001 "
            "and n_0000000000 (3). node-1 still leads /election.",
            "node-3 was killed by ada (1), its session expired 4.0 s later (2), node-4's watch fired (3), and it now "
            "watches node-1 (4). node-1 still leads /election.",
        ],
    ),
    (
        last_candidate_and_leader_die,
        [
            "node-5 was killed by ada (1), its session expired 4.1 s later (2), and ZooKeeper deleted c_0000000004 "
            "and n_0000000003 (3). node-2 now leads /election.",
            "node-1 was killed by ada (1), its session expired 4.1 s later (2), node-2's watch fired (3), and it "
            "leads /election (4).",
        ],
    ),
    (
        successor_dies_before_taking_over,
        [
            "node-1 was killed by ada (1), its session expired 4.0 s later (2), ZooKeeper deleted c_0000000000 (3), "
            "and node-2's watch fired (4). First in line at /election is node-2, which was killed.",
            "node-2 was killed from outside Zooscope (1). Its session is still alive: after 4 s without a heartbeat, "
            "ZooKeeper deletes c_0000000001 and 1 more znode.",
        ],
    ),
    (
        successor_killed_after_50_ms,
        [
            "node-1 was killed by ada (1), its session expired 4.0 s later (2), node-2's watch fired (3), and it "
            "leads /election (4). node-3 now leads /election.",
            "node-2 was killed by ada (1), its session expired 4.2 s later (2), node-3's watch fired (3), and it "
            "leads /election (4).",
        ],
    ),
    (
        successor_is_paused,
        [
            "node-2 was paused by ada (1). Its session is still alive: after 4 s without a heartbeat, ZooKeeper "
            "deletes c_0000000001 and 1 more znode.",
            "node-1 was killed by ada (1), its session expired 3.0 s later (2), and ZooKeeper deleted c_0000000000 "
            "(3). First in line at /election is node-2, which is paused.",
        ],
    ),
    (
        successor_is_paused_and_resumed,
        [
            "node-1 was killed by ada (1), its session expired 3.0 s later (2), node-2's watch fired (3), and it "
            "leads /election (4).",
            "node-2 was resumed 3.9 s after it was paused (1). node-2's session is still alive.",
        ],
    ),
    (
        leader_and_successor_die_while_zooscope_is_disconnected,
        [
            "node-1 was killed by ada (1), its session ended while Zooscope was disconnected (2), and ZooKeeper "
            "deleted c_0000000000 (3). node-3 now leads /election.",
            "node-2 was killed by ada (1), its session ended while Zooscope was disconnected (2), and ZooKeeper "
            "deleted c_0000000001 and n_0000000000 (3). node-3 now leads /election.",
        ],
    ),
]


@pytest.mark.parametrize(("scenario", "sentences"), SCENARIOS, ids=[scenario.__name__ for scenario, _ in SCENARIOS])
def test_only_live_nodes_are_reported_as_leader(
    scenario: Callable[[SimulatedCluster], list[str]], sentences: list[str]
) -> None:
    assert scenario(SimulatedCluster()) == sentences


def test_entries_stay_short_when_many_nodes_fail() -> None:
    cluster = SimulatedCluster().start_nodes(14)
    for number in range(1, 13):
        kill(cluster, f"node-{number}")
    cluster.advance(4000)
    for number in range(1, 13):
        cluster.expire(f"node-{number}")
    take_over(cluster, "node-13", "node-12")
    sentences = latest_entries(cluster, 13)
    assert max(map(len, sentences)) < 220
    assert sentences[1].endswith("and ZooKeeper deleted c_0000000000 (3). node-13 now leads /election.")
    assert sentences[-1].endswith("node-13's watch fired (3), and it leads /election (4).")
    assert cluster.now > START_MS
