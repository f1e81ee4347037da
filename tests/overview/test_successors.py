"""Several fall together: what a sentence may claim, at which moment, and of whom."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from tests.overview.test_summary import ask, inherit, kill, relink
from tests.support.simulated_cluster import START_MS, SimulatedCluster
from zkbridge.model.observations import SessionStatus


def kill_both(world: SimulatedCluster, first: str, second: str) -> SimulatedCluster:
    kill(world.start_nodes(5), first)
    world.advance(50)
    kill(world, second)
    return world.advance(4000)


def newest(world: SimulatedCluster, count: int = 2) -> list[str]:
    return world.advance(20_000).summary[-count:]


def leader_first(w: SimulatedCluster) -> list[str]:
    kill_both(w, "node-1", "node-2")
    w.expire("node-1")
    w.advance(100)
    w.expire("node-2")
    inherit(w, "node-3", "node-2")
    return newest(w)


def leader_first_so_far(w: SimulatedCluster) -> list[str]:
    kill_both(w, "node-1", "node-2")
    w.expire("node-1")
    return w.advance(500).summary[-2:]


def next_first_and_watched(w: SimulatedCluster) -> list[str]:
    kill_both(w, "node-1", "node-2")
    w.expire("node-2")
    relink(w, "node-3", "node-2", "node-1")
    w.advance(500)
    w.expire("node-1")
    inherit(w, "node-3", "node-1")
    return newest(w)


def the_whole_line(w: SimulatedCluster) -> list[str]:
    kill(w.start_nodes(2), "node-1")
    kill(w, "node-2")
    w.advance(4000)
    w.expire("node-1")
    w.expire("node-2")
    return newest(w)


def middle_two(w: SimulatedCluster) -> list[str]:
    kill_both(w, "node-2", "node-3")
    w.expire("node-2")
    w.expire("node-3")
    relink(w, "node-4", "node-3", "node-1")
    return newest(w)


def last_and_leader(w: SimulatedCluster) -> list[str]:
    kill_both(w, "node-5", "node-1")
    w.expire("node-5")
    w.advance(100)
    w.expire("node-1")
    inherit(w, "node-2", "node-1")
    return newest(w)


def heir_dies_before_it_takes_over(w: SimulatedCluster) -> list[str]:
    kill(w.start_nodes(5), "node-1")
    w.advance(4000)
    w.expire("node-1")
    w.report("node-2", "fired", path=w.candidates["node-1"])
    w.advance(5)
    w.report("node-2", "exited", signal=9)
    return w.advance(1000).summary[-2:]


def heir_killed_after_50_ms(w: SimulatedCluster) -> list[str]:
    kill(w.start_nodes(5), "node-1")
    w.advance(4000)
    w.expire("node-1")
    inherit(w, "node-2", "node-1")
    w.advance(47)
    kill(w, "node-2")
    w.advance(4200)
    w.expire("node-2")
    inherit(w, "node-3", "node-2")
    return newest(w)


def heir_is_paused(w: SimulatedCluster) -> list[str]:
    ask(w.start_nodes(5), "node-2", "pause")
    kill(w, "node-1")
    w.advance(3000)
    w.expire("node-1")
    return w.advance(900).summary[-2:]


def heir_is_paused_and_wakes(w: SimulatedCluster) -> list[str]:
    heir_is_paused(w)
    w.report("node-2", "asked", action="node.resume")
    inherit(w, "node-2", "node-1")
    return newest(w)


def died_with_its_heir_in_a_gap(w: SimulatedCluster) -> list[str]:
    w.start_nodes(5).cluster_state.on_session(SessionStatus("stale", w.now, 1), w.now)
    kill(w, "node-1")
    kill(w, "node-2")
    w.advance(6000)
    entries = [*w.expire("node-1", notify=False, inferred=True), *w.expire("node-2", notify=False, inferred=True)]
    w.cluster_state.on_session(SessionStatus("live", w.now, 2), w.now)
    w.notify_changes(entries)
    return newest(w)


TOLD: list[tuple[Callable[[SimulatedCluster], list[str]], list[str]]] = [
    (
        leader_first_so_far,
        [
            "node-1 was killed by ada (1), its session expired 4.1 s later (2), and ZooKeeper deleted c_0000000000 "
            "(3). First in line at /election is node-2, which was killed.",
            "node-2 was killed by ada (1). Its session is still alive: after 4 s without a heartbeat, ZooKeeper "
            "deletes c_0000000001 and 1 more znode.",
        ],
    ),
    (
        leader_first,
        [
            "node-1 was killed by ada (1), its session expired 4.1 s later (2), and ZooKeeper deleted c_0000000000 "
            "(3). node-3 now leads /election.",
            "node-2 was killed by ada (1), its session expired 4.1 s later (2), node-3's watch fired (3), and it "
            "leads /election (4).",
        ],
    ),
    (
        next_first_and_watched,
        [
            "node-1 was killed by ada (1), its session expired 4.6 s later (2), node-3's watch fired (3), and it "
            "leads /election (4).",
            "node-2 was killed by ada (1), its session expired 4.0 s later (2), node-3's watch fired (3), and it now "
            "watches node-1 (4). node-3 now leads /election.",
        ],
    ),
    (
        the_whole_line,
        [
            "node-1 was killed by ada (1), its session expired 4.0 s later (2), and ZooKeeper deleted c_0000000000 "
            "(3). /election has no leader.",
            "node-2 was killed by ada (1), its session expired 4.0 s later (2), and ZooKeeper deleted c_0000000001 "
            "and n_0000000000 (3). /election has no leader.",
        ],
    ),
    (
        middle_two,
        [
            "node-2 was killed by ada (1), its session expired 4.1 s later (2), and ZooKeeper deleted c_0000000001 "
            "and n_0000000000 (3). node-1 still leads /election.",
            "node-3 was killed by ada (1), its session expired 4.0 s later (2), node-4's watch fired (3), and it now "
            "watches node-1 (4). node-1 still leads /election.",
        ],
    ),
    (
        last_and_leader,
        [
            "node-5 was killed by ada (1), its session expired 4.1 s later (2), and ZooKeeper deleted c_0000000004 "
            "and n_0000000003 (3). node-2 now leads /election.",
            "node-1 was killed by ada (1), its session expired 4.1 s later (2), node-2's watch fired (3), and it "
            "leads /election (4).",
        ],
    ),
    (
        heir_dies_before_it_takes_over,
        [
            "node-1 was killed by ada (1), its session expired 4.0 s later (2), ZooKeeper deleted c_0000000000 (3), "
            "and node-2's watch fired (4). First in line at /election is node-2, which was killed.",
            "node-2 was killed from outside Zooscope (1). Its session is still alive: after 4 s without a heartbeat, "
            "ZooKeeper deletes c_0000000001 and 1 more znode.",
        ],
    ),
    (
        heir_killed_after_50_ms,
        [
            "node-1 was killed by ada (1), its session expired 4.0 s later (2), node-2's watch fired (3), and it "
            "leads /election (4). node-3 now leads /election.",
            "node-2 was killed by ada (1), its session expired 4.2 s later (2), node-3's watch fired (3), and it "
            "leads /election (4).",
        ],
    ),
    (
        heir_is_paused,
        [
            "node-2 was paused by ada (1). Its session is still alive: after 4 s without a heartbeat, ZooKeeper "
            "deletes c_0000000001 and 1 more znode.",
            "node-1 was killed by ada (1), its session expired 3.0 s later (2), and ZooKeeper deleted c_0000000000 "
            "(3). First in line at /election is node-2, which is paused.",
        ],
    ),
    (
        heir_is_paused_and_wakes,
        [
            "node-1 was killed by ada (1), its session expired 3.0 s later (2), node-2's watch fired (3), and it "
            "leads /election (4).",
            "node-2 was resumed 3.9 s after it was paused (1). node-2's session is still alive.",
        ],
    ),
    (
        died_with_its_heir_in_a_gap,
        [
            "node-1 was killed by ada (1), its session ended while Zooscope was disconnected (2), and ZooKeeper "
            "deleted c_0000000000 (3). node-3 now leads /election.",
            "node-2 was killed by ada (1), its session ended while Zooscope was disconnected (2), and ZooKeeper "
            "deleted c_0000000001 and n_0000000000 (3). node-3 now leads /election.",
        ],
    ),
]


@pytest.mark.parametrize(("scenario", "sentences"), TOLD, ids=[scenario.__name__ for scenario, _ in TOLD])
def test_who_leads_is_said_only_of_the_living(
    scenario: Callable[[SimulatedCluster], list[str]], sentences: list[str]
) -> None:
    assert scenario(SimulatedCluster()) == sentences


def test_a_foreign_leader_that_led_briefly_is_not_said_to_lead() -> None:
    world = SimulatedCluster(lab=False)
    world.probe()
    for number in range(3):
        world.put(f"/app/leader/c_{number:010d}", f"host-{number}:80".encode(), owner=number + 7, notify=False)
    world.cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)
    world.advance(5000)
    world.delete("/app/leader/c_0000000000")
    world.advance(1500)
    world.delete("/app/leader/c_0000000001")
    world.advance(1000)
    assert world.summary[1:] == [
        "host-0:80 left /app/leader (1), host-1:80 leads /app/leader (2), left /app/leader (3), and host-2:80 leads "
        "/app/leader (4)."
    ]


def test_in_a_long_line_the_sentences_stay_short() -> None:
    world = SimulatedCluster().start_nodes(14)
    for number in range(1, 13):
        kill(world, f"node-{number}")
    world.advance(4000)
    for number in range(1, 13):
        world.expire(f"node-{number}")
    inherit(world, "node-13", "node-12")
    sentences = newest(world, 13)
    assert max(map(len, sentences)) < 220
    assert sentences[1].endswith("and ZooKeeper deleted c_0000000000 (3). node-13 now leads /election.")
    assert sentences[-1].endswith("node-13's watch fired (3), and it leads /election (4).")
    assert world.now > START_MS
