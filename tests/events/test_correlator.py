"""Order of arrival does not matter within a burst, nothing unknown is mentioned, and nothing raises."""

from __future__ import annotations

import random
import re
from collections.abc import Callable

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.overview.test_summary import kill
from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.events.sentence import format_plain
from zkbridge.model.observations import SessionStatus


def failover(order: random.Random) -> str:
    """The burst at the end of a killed leader's session, its facts in any order that is possible."""
    world = SimulatedCluster().start_nodes(5)
    kill(world, "node-1")
    world.advance(4200)
    gone = world.now
    entries = world.expire("node-1", at=gone + 4, notify=False)
    by_node: dict[str, list[Callable[[], None]]] = {
        # What one process says stays in its order.
        "node-2": [
            lambda: world.report("node-2", "fired", path=world.candidates["node-1"], at=gone + 2),
            lambda: world.report("node-2", "elected", path=world.candidates["node-2"], at=gone + 6),
        ],
        "node-3": [lambda: world.report("node-3", "acknowledged", path=world.candidates["node-2"], at=gone + 20)],
        "tree": [lambda: world.notify_changes(entries)],
        "servers": [world.probe],
    }
    while by_node:
        who = order.choice(sorted(by_node))
        by_node[who].pop(0)()
        if not by_node[who]:
            del by_node[who]
        world.cluster_state.tick(world.now)
    return world.advance(100).headline


@settings(max_examples=60)
@given(st.randoms())
def test_any_order_of_arrival_tells_the_same(order: random.Random) -> None:
    assert failover(order) == (
        "node-1 was killed by ada (1), its session expired 4.2 s later (2), node-2's watch fired (3), and it leads "
        "/election (4)."
    )


def middle(order: random.Random) -> str:
    world = SimulatedCluster().start_nodes(4)
    world.report("node-3", "asked", action="node.stop")
    world.advance(2)
    entries = world.expire("node-3", at=world.now + 5, notify=False)
    by_node: dict[str, list[Callable[[], None]]] = {
        "node-3": [
            lambda: world.report("node-3", "stopping", at=world.now + 1),
            lambda: world.report("node-3", "exited", code=0, at=world.now + 30),
        ],
        "node-4": [
            lambda: world.report("node-4", "fired", path=world.candidates["node-3"], at=world.now + 4),
            lambda: world.report("node-4", "watching", path=world.candidates["node-2"], at=world.now + 7),
        ],
        "tree": [lambda: world.notify_changes(entries)],
    }
    while by_node:
        who = order.choice(sorted(by_node))
        by_node[who].pop(0)()
        if not by_node[who]:
            del by_node[who]
    return world.advance(100).headline


@settings(max_examples=60)
@given(st.randoms())
def test_a_stop_in_any_order_tells_the_same(order: random.Random) -> None:
    assert middle(order) == (
        "node-3 was stopped (1), closed its session (2), node-4's watch fired (3), and it now watches node-2 (4). "
        "node-1 still leads /election."
    )


def test_the_opening_is_not_open_once_zooscope_is_live() -> None:
    world = SimulatedCluster(live=False)
    world.probe()
    assert world.summary_entries[0].open
    world.cluster_state.on_session(SessionStatus("live", world.now, 1), world.now)
    assert not world.summary_entries[0].open
    world.start_node("node-1")
    world.advance(12_000)
    world.join("node-1")
    assert not world.summary_entries[0].open
    assert world.summary[0].startswith("node-1 leads /election (1); it is the only candidate.")


def test_a_registry_of_persistent_services_opens_the_story() -> None:
    world = SimulatedCluster(lab=False, live=False)
    world.put("/base/db/one", b'{"name":"db","id":"one","address":"10.0.0.9","port":5432}', notify=False)
    world.cluster_state.on_session(SessionStatus("live", world.now, 1), world.now)
    assert world.summary == ["1 member is in /base/db."]
    assert world.diagram.nodes == {}
    assert world.value("groups").groups["/base/db"].members[0].session == ""


def lost_servers(world: SimulatedCluster) -> list[str]:
    """Two of three servers are killed within two seconds; the newest sentence after each step."""
    told = []
    for server, modes in (("1", {"s1": ""}), ("3", {"s3": "", "s2": "looking"})):
        world.report(f"server-{server}", "asked", action="server.kill")
        world.report(f"server-{server}", "exited", signal=9)
        world.advance(300)
        world.probe(**modes)
        if server == "3":
            world.cluster_state.on_session(SessionStatus("stale", world.now, 1), world.now)
        told.append(world.headline)
        world.advance(1700)
        told.append(world.headline)
    told.append(world.advance(3000).headline)
    return told


def test_when_two_servers_are_lost_the_newest_chapter_reads_well_alone() -> None:
    first = "Server 1 was killed (1). Server 2 still leads the ensemble."
    lost = "Server 3 was killed (1). There is no quorum (2): 1 of 3 servers responds, and 2 are needed."
    assert lost_servers(SimulatedCluster().start_nodes(2)) == [first, first, lost, lost, lost]


@pytest.mark.parametrize(("role", "told"), [("follower", "was seen following"), ("observer", "resumed serving")])
def test_a_server_that_looks_for_the_leader_first_is_told_to_be_back(role: str, told: str) -> None:
    """Else the newest sentence would be that it does not answer, for as long as nothing else happens."""
    world = SimulatedCluster(lab=False)
    world.probe(s3=role)
    world.advance(10_000).probe(s3="")
    assert world.advance(30_000).headline.startswith("Server 3 stopped responding")
    world.probe(s3="looking")
    world.advance(2_000).probe(s3=role)
    assert world.advance(30_000).headline == f"Server 3 {told} (1). Server 2 still leads the ensemble."


STEPS = st.lists(
    st.tuples(
        st.sampled_from(
            [
                "asked-kill",
                "asked-stop",
                "asked-pause",
                "asked-resume",
                "exited",
                "stopping",
                "lost",
                "suspended",
                "connected",
                "again",
                "join",
                "fired",
                "elected",
                "watching",
                "acknowledged",
                "expire",
                "delete",
                "put",
                "data",
                "server-exit",
                "server-spawn",
                "probe-down",
                "probe-up",
                "stale",
                "live",
                "wait",
                "spawned",
                "dismiss",
                "starting",
            ]
        ),
        st.integers(1, 4),
    ),
    max_size=40,
)


@settings(max_examples=150)
@given(STEPS)
def test_whatever_happens_it_tells_something_true_and_never_raises(steps: list[tuple[str, int]]) -> None:
    world = SimulatedCluster().start_nodes(3)
    known: set[str] = {"node-1", "node-2", "node-3"}
    fired = False
    for step, number in steps:
        who = f"node-{number}"
        act(world, step, who, number)
        known.add(who)
        fired = fired or step == "fired"
        world.value("diagram")
        world.value("timeline")
        world.value("ensemble")
        world.value("status")
    for chapter in world.summary_entries:
        sentence = format_plain(chapter.parts)
        assert sentence.endswith((".", ": connection refused")), sentence
        assert "  " not in sentence and " ." not in sentence and ".." not in sentence, sentence
        numbers = list(dict.fromkeys(mark.n for mark in chapter.marks))
        assert numbers == list(range(1, len(numbers) + 1)) and len(numbers) <= 4, sentence
        assert re.findall(r"\((\d+)\)", sentence) == list(map(str, numbers)), sentence
        assert not re.search(r"\bNone\b|nan|-\d+(\.\d)? m?s\b", sentence), sentence
        assert {part.ref for part in chapter.parts if part.kind == "node"} <= known
        if not fired:
            assert "watch fired" not in sentence
        if chapter.end is not None:
            assert not chapter.open
    assert [chapter.id for chapter in world.summary_entries] == list(
        dict.fromkeys(chapter.id for chapter in world.summary_entries)
    )


def act(world: SimulatedCluster, step: str, who: str, number: int) -> None:
    path = world.candidates.get(who, f"/election/c_00000000{number}0")
    session = world.sessions.get(who)
    owned = sorted(world.tree.owners.get(session, ())) if session else []
    match step.split("-")[0]:
        case "asked":
            world.report(who, "asked", action="node." + step.partition("-")[2])
        case "exited":
            world.report(who, "exited", signal=9) if number % 2 else world.report(who, "exited", code=number)
        case "stopping" | "lost" | "suspended" | "spawned" | "starting":
            world.report(who, step)
        case "connected" | "again":
            world.connect(who, is_new_session=step == "again")
        case "join":
            if session and not owned:
                world.join(who)
        case "fired" | "elected" | "watching" | "acknowledged":
            world.report(who, step, path=path)
        case "expire":
            if owned:
                world.expire(who)
        case "delete":
            if owned:
                world.delete(owned[0])
        case "put" | "data":
            world.put(f"/plain/{number}", b"x")
        case "server":
            kind = "exited" if step.endswith("exit") else "spawned"
            world.report(f"server-{min(number, 3)}", kind, pid=number, signal=9)
        case "probe":
            world.probe(**{f"s{min(number, 3)}": "" if step.endswith("down") else "follower"})
        case "stale" | "live":
            world.cluster_state.on_session(SessionStatus(step, world.now, number), world.now)  # type: ignore[arg-type]
        case "dismiss":
            world.cluster_state.dismiss(who, world.now)
        case _:
            world.advance(number * 700)
