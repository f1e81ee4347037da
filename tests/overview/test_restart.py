"""A bridge that was started again says so, and shows what the records alone tell of the time before."""

from __future__ import annotations

import pytest

from tests.support.simulated_cluster import START_MS, SimulatedCluster
from zkbridge.model.observations import SessionStatus, format_hex
from zkbridge.protocol.events import Span

SESSION = {1: 0x10000000000A001, 2: 0x10000000000A002, 3: 0x10000000000A003}


def restarted(**end: int) -> SimulatedCluster:
    """node-1 leads and dies, node-2 leads; the bridge ends and is back 3.4 s later, node-3's znode being gone."""
    world = SimulatedCluster(live=False)
    world.report("server-1", "spawned", START_MS - 90_000, pid=1)
    world.report("bridge", "spawned", START_MS - 80_000, pid=5)
    for number, session in SESSION.items():
        who, at, path = f"node-{number}", START_MS - 70_000 + number * 100, f"/election/c_000000000{number}"
        world.report(who, "spawned", at, pid=number + 10)
        world.report(who, "connected", at + 20, session=format_hex(session), server="127.0.0.1:2182", timeout=4000)
        world.report(who, "joined", at + 40, path=path)
        if number == 1:
            world.report(who, "elected", at + 50, path=path)
    world.report("node-1", "exited", START_MS - 40_000, pid=11, signal=9)
    world.report("node-2", "fired", START_MS - 36_000, path="/election/c_0000000001")
    world.report("node-2", "elected", START_MS - 35_990, path="/election/c_0000000002")
    world.report("node-3", "acknowledged", START_MS - 35_980, path="/election/c_0000000002")
    world.report("bridge", "exited", START_MS - 3_000, pid=5, **(end or {"signal": 9}))
    world.report("bridge", "spawned", START_MS - 900, pid=6)
    world.probe()
    return world


def live(world: SimulatedCluster, *standing: int) -> SimulatedCluster:
    world.advance(400)
    for number in standing:
        world.put(f"/election/c_000000000{number}", owner=SESSION[number], notify=False)
    world.cluster_state.on_session(SessionStatus("live", world.now, 1), world.now)
    return world


def span(world: SimulatedCluster, lane: str, kind: str) -> Span:
    [found] = [one for one in world.timeline.spans.values() if (one.lane, one.kind) == (lane, kind)]
    return found


def test_the_first_chapter_says_that_the_bridge_was_killed() -> None:
    world = restarted()
    killed = "The bridge was killed (1) and was started again 2.1 s later (2)."
    assert world.summary == [f"{killed} Zooscope is connecting to demo."]
    assert live(world, 2, 3).summary == [
        f"{killed} node-2 leads /election (3); 1 more is in line. The ensemble of 3 servers is led by server 2 (4)."
    ]
    assert world.summary_entries[0].at == START_MS - 3_000
    moments = world.timeline.events
    assert [moments[mark.event].label for mark in world.summary_entries[0].marks[:2]] == [
        "the bridge was killed",
        "the bridge was started again",
    ]


@pytest.mark.parametrize(
    ("end", "words"),
    [
        ({"signal": 15}, "was stopped"),
        ({"code": 1}, "exited unexpectedly with exit code 1"),
        ({"signal": 11}, "was terminated by signal 11"),
    ],
)
def test_it_says_how_the_bridge_ended(end: dict[str, int], words: str) -> None:
    assert restarted(**end).headline.startswith(f"The bridge {words} (1) and was started again 2.1 s later (2). ")


def test_an_empty_election_is_told_within_the_sentence() -> None:
    world = restarted()
    world.put("/election", notify=False)
    assert "No members are in /election." in live(world).headline


def test_a_first_start_is_no_restart() -> None:
    world = SimulatedCluster(live=False)
    world.report("bridge", "spawned", START_MS - 100, pid=5)
    assert world.headline == "Zooscope is connecting to demo."


def test_the_gap_goes_from_the_old_bridges_end_to_the_moment_the_new_one_is_live() -> None:
    world = restarted()
    assert span(world, "ensemble", "gap").end is None
    live(world, 2, 3)
    gap = span(world, "ensemble", "gap")
    assert (gap.start, gap.end) == (START_MS - 3_000, START_MS + 400)


def test_the_timeline_is_rebuilt_from_the_records() -> None:
    world = live(restarted(), 2, 3).advance(1_000)
    assert world.timeline.start == START_MS - 90_000
    told = {
        lane: [one.label for one in sorted(world.timeline.events.values(), key=lambda m: m.at) if one.lane == lane]
        for lane in ("node-1", "node-2", "node-3")
    }
    assert told["node-1"] == [
        "started",
        "opened a session",
        "joined as c_0000000001",
        "leads /election",
        "killed from outside Zooscope",
    ]
    assert told["node-2"] == [
        "started",
        "opened a session",
        "joined as c_0000000002",
        "watch fired",
        "leads /election",
    ]
    assert told["node-3"][-1] == "acknowledges node-2"
    first, then = span(world, "node-1", "leading"), span(world, "node-2", "leading")
    assert (first.start, first.end) == (START_MS - 69_850, START_MS - 40_000)
    assert (then.start, then.end) == (START_MS - 35_990, None)
    assert (span(world, "node-3", "alive").start, span(world, "node-3", "alive").end) == (START_MS - 69_660, None)
    assert not [one for one in world.timeline.events.values() if one.kind in ("created", "deleted", "expired")]


def test_who_is_gone_from_the_tree_is_drawn_until_the_gap() -> None:
    world = live(restarted(), 3)
    assert span(world, "node-2", "alive").end == span(world, "node-2", "leading").end == START_MS - 3_000
    assert span(world, "node-3", "leading").start == START_MS + 400


def test_when_a_node_was_found_dead_comes_from_the_history() -> None:
    world = live(restarted(), 2, 3)
    silent, node = span(world, "node-1", "silent"), world.diagram.nodes["node-1"]
    # Nothing says yet how long it was silent.
    assert (silent.start, silent.end) == (START_MS - 40_000, START_MS - 40_000)
    assert (node.state, node.ended_at, node.detection_ms) == ("dead", START_MS - 40_000, None)
    [path] = world.cluster_state.unseen
    world.cluster_state.recalled(path, START_MS - 36_010, "0x7")
    silent, node = span(world, "node-1", "silent"), world.diagram.nodes["node-1"]
    assert (silent.start, silent.end) == (START_MS - 40_000, START_MS - 36_010)
    assert (node.znode, node.number, node.detection_ms) == ("/election/c_0000000001", 1, 3990)
    assert not world.cluster_state.unseen
    assert len(world.summary) == 1
