"""What is known of a process is the same wherever it is told."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.events.correlator import EventCorrelator
from zkbridge.events.log import EventLog
from zkbridge.events.names import ClientNames


@pytest.mark.parametrize(
    ("asked", "end", "how", "state"),
    [
        ("kill", {"signal": 9}, "kill -9", "killed"),
        ("", {"signal": 9}, "kill -9", "killed"),
        ("stop", {"code": 1}, "stopped", "stopped"),  # it was asked to end, and had trouble with that
        ("", {"code": 143}, "stopped", "stopped"),
        ("", {"code": 1}, "exit code 1", "exited"),
        ("pause", {"signal": 11}, "signal 11", "exited"),
    ],
)
def test_all_pages_agree_on_how_a_process_ended(asked: str, end: dict[str, Any], how: str, state: str) -> None:
    world = SimulatedCluster().start_nodes(2)
    world.report("server-3", "spawned", pid=7)
    for who, kind in (("node-2", "node"), ("server-3", "server")):
        if asked:
            world.report(who, "asked", action=f"{kind}.{asked}", by="ada")
        world.report(who, "exited", **end)
    assert world.diagram.nodes["node-2"].cause == world.value("lab").ended["node-2"].reason == how
    assert world.ensemble.servers["3"].process == state
    told = {"killed": "killed", "stopped": "stopped"}.get(state, how)
    assert told in next(
        one.label for one in world.timeline.events.values() if one.lane == "node-2" and told in one.label
    )


def test_to_dismiss_a_node_is_no_second_pause() -> None:
    world = SimulatedCluster().start_nodes(2)
    world.report("node-2", "asked", action="node.pause", by="ada")
    world.report("node-2", "exited", signal=9)
    world.expire("node-2")
    world.report("node-2", "asked", action="node.dismiss", by="ada")
    assert sum(told.count("was paused") for told in world.summary) == 1 and "node-2" not in world.value("lab").ended


def test_a_nodes_first_words_may_come_before_the_supervisors() -> None:
    world = SimulatedCluster().start_nodes(1)
    for pid in (50, 51):
        world.report("node-2", "starting", pid=pid)
        world.connect("node-2")
        world.report("node-2", "spawned", pid=pid)
        node = world.diagram.nodes["node-2"]
        assert (node.pid, node.session, node.connection) == (pid, hex(world.sessions["node-2"]), "connected")
        world.report("node-2", "exited", pid=pid, signal=9)
        world.report("node-2", "exited", pid=49, code=0)
        assert world.diagram.nodes["node-2"].cause == "kill -9", "the other end is of a process before it"


def test_clients_of_systems_that_are_gone_are_forgotten() -> None:
    chronicle = EventCorrelator(EventLog(), 0.0, lambda session: (), ClientNames(lambda session: ()))
    for session in map(hex, range(1, 100)):
        assert chronicle.get_process(chronicle.subject_of(session)).session == session
    assert not chronicle.processes
