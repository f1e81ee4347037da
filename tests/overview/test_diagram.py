"""Slots, states, and what the tree and the nodes each say."""

from __future__ import annotations

from collections.abc import Callable
from urllib.parse import quote

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.overview.test_summary import ask, inherit, kill
from tests.support.simulated_cluster import SESSION_TIMEOUT_MS, SimulatedCluster, make_session_seen
from zkbridge.mirror.change_log import Entry
from zkbridge.model.observations import ListedWatches, Member, Probe, format_hex
from zkbridge.model.seen_clients import ClientTrace
from zkbridge.protocol.classroom import Classroom, Phone
from zkbridge.protocol.groups import Failover
from zkbridge.protocol.topics import parse_topic

LED = 5 << 32
"""zxid of a leader of the epoch that is."""


def test_five_nodes_stand_in_a_line() -> None:
    stage = SimulatedCluster().start_nodes(5).diagram
    assert list(stage.nodes) == [f"node-{n}" for n in range(1, 6)]
    assert [node.slot for node in stage.nodes.values()] == [0, 1, 2, 3, 4]
    assert [node.numeral for node in stage.nodes.values()] == ["1", "2", "3", "4", "5"]
    assert [node.place for node in stage.nodes.values()] == [1, 2, 3, 4, 5]
    assert [node.watches for node in stage.nodes.values()] == [[], ["node-1"], ["node-2"], ["node-3"], ["node-4"]]
    assert (stage.leader, stage.next, stage.slots, stage.layout) == ("node-1", "node-2", 5, "course")
    assert (stage.expiry_low, stage.expiry_high) == (2667, 5500)
    leader = stage.nodes["node-1"]
    assert leader.leads and leader.elected_at is not None and leader.leads_since is not None
    assert leader.actions == ["stop", "kill", "pause"]
    assert leader.server == "2"
    assert (leader.timeout, leader.requested_timeout) == (SESSION_TIMEOUT_MS, SESSION_TIMEOUT_MS)


def test_nodes_stand_in_the_order_in_which_they_joined() -> None:
    """Those of a lab start together. Who stands in line keeps its place."""
    world = SimulatedCluster().start_nodes(1)
    for name in ("node-2", "node-3", "node-4"):
        world.start_node(name)
    for name in ("node-4", "node-2", "node-3"):
        world.join(name)
    assert list(world.diagram.nodes) == ["node-1", "node-4", "node-2", "node-3"]
    kill(world, "node-4")
    world.expire("node-4")
    world.start_node("node-4")
    world.join("node-4")
    assert [(node.name, node.place) for node in world.diagram.nodes.values()] == [
        ("node-1", 1),
        ("node-4", 4),
        ("node-2", 2),
        ("node-3", 3),
    ]


def test_a_process_without_a_candidate_is_starting() -> None:
    world = SimulatedCluster().start_nodes(1)
    world.start_node("node-2")
    node = world.diagram.nodes["node-2"]
    assert (node.state, node.place, node.actions) == ("starting", None, ["stop", "kill"])


def test_a_killed_node_is_silent_then_dead_then_dismissed() -> None:
    world = SimulatedCluster().start_nodes(3)
    kill(world, "node-1")
    ended = world.now
    silent = world.diagram.nodes["node-1"]
    assert (silent.state, silent.cause, silent.since, silent.leads) == ("silent", "kill -9", ended, True)
    assert silent.expiry == "estimated"
    assert (
        silent.expires_at is not None
        and ended + SESSION_TIMEOUT_MS <= silent.expires_at <= ended + SESSION_TIMEOUT_MS + 1000
    )
    assert silent.expires_at % 1000 == 0
    assert silent.actions == []
    world.advance(4200)
    world.expire("node-1")
    dead = world.diagram.nodes["node-1"]
    assert (dead.state, dead.znode, dead.detection_ms, dead.slot) == ("dead", "/election/c_0000000000", 4200.0, 0)
    assert dead.actions == ["start", "dismiss"]
    assert world.cluster_state.dismiss("node-1", world.now)
    assert "node-1" not in world.diagram.nodes
    assert not world.cluster_state.dismiss("node-1", world.now)
    assert world.diagram.nodes["node-2"].slot == 1
    world.start_node("node-4")
    assert world.diagram.nodes["node-4"].slot == 0


def test_the_leaders_word_on_an_expiry_beats_the_estimate() -> None:
    world = SimulatedCluster().start_nodes(2)
    kill(world, "node-1")
    due = world.now + 3_333
    session = world.sessions["node-1"]
    world.cluster_state.on_probes(
        (Probe(Member("2", "127.0.0.1", 2182), world.now, "leader", zxid=LED, expiries={session: due}, sessions=()),),
        world.now,
    )
    node = world.diagram.nodes["node-1"]
    assert (node.expires_at, node.expiry) == (due, "server")


def test_what_the_servers_heard_counts_for_the_estimate() -> None:
    world = SimulatedCluster().start_nodes(2)
    ask(world, "node-2", "pause")
    paused = world.now
    heard = world.now + 400
    sessions = (make_session_seen(world.sessions["node-2"], heard),)
    probe = Probe(Member("2", "127.0.0.1", 2182), heard, "leader", zxid=LED, sessions=sessions)
    world.cluster_state.on_probes((probe,), world.now)
    node = world.diagram.nodes["node-2"]
    assert (node.state, node.since, node.last_seen_at) == ("paused", paused - 3, heard)
    assert node.expires_at is not None and node.expires_at >= heard + SESSION_TIMEOUT_MS
    assert node.actions == ["kill", "resume"]


def test_a_node_that_is_not_heard_is_silent() -> None:
    world = SimulatedCluster().start_nodes(2)
    heard = world.now - SESSION_TIMEOUT_MS * 0.8
    sessions = (make_session_seen(world.sessions["node-2"], heard),)
    probe = Probe(Member("2", "127.0.0.1", 2182), world.now, "leader", zxid=LED, sessions=sessions)
    world.cluster_state.on_probes((probe,), world.now)
    node = world.diagram.nodes["node-2"]
    assert (node.state, node.since, node.cause) == ("silent", heard, "unresponsive")
    assert node.actions == ["stop", "kill", "pause"]


def test_a_zombie_is_dead_until_it_joins_again() -> None:
    world = SimulatedCluster().start_nodes(3)
    ask(world, "node-1", "pause")
    world.advance(4300)
    world.expire("node-1")
    zombie = world.diagram.nodes["node-1"]
    assert (zombie.state, zombie.cause, zombie.actions) == ("dead", "paused too long", ["kill", "resume"])
    world.report("node-1", "asked", action="node.resume")
    world.report("node-1", "lost")
    world.connect("node-1", is_new_session=True)
    world.join("node-1")
    back = world.diagram.nodes["node-1"]
    assert (back.state, back.place, back.slot, back.number) == ("alive", 3, 0, 3)


def test_the_last_failover_is_measured() -> None:
    world = SimulatedCluster().start_nodes(3)
    kill(world, "node-1")
    world.advance(4200)
    gone = world.now
    world.expire("node-1")
    world.advance(14)
    inherit(world, "node-2", "node-1")
    assert world.diagram.failover == Failover(gone, "node-1", "node-2", 4200.0, 14.0, "killed")


def test_a_node_that_hears_before_the_bridge_moves_the_failover() -> None:
    world = SimulatedCluster().start_nodes(3)
    kill(world, "node-1")
    world.advance(4200)
    inherit(world, "node-2", "node-1")
    fired = world.now
    world.advance(5)
    world.expire("node-1")
    assert world.diagram.failover == Failover(fired, "node-1", "node-2", 4200.0, 0.0, "killed")


def test_a_fired_watch_stays_for_ten_seconds() -> None:
    world = SimulatedCluster().start_nodes(3)
    kill(world, "node-1")
    world.advance(4200)
    world.expire("node-1")
    inherit(world, "node-2", "node-1")
    fired = world.diagram.nodes["node-2"].fired
    assert fired is not None and (fired.on, fired.path) == ("node-1", "/election/c_0000000000")
    assert world.advance(9_900).diagram.nodes["node-2"].fired is not None
    assert world.advance(200).diagram.nodes["node-2"].fired is None


def test_elected_and_acknowledged_are_the_nodes_own_words() -> None:
    world = SimulatedCluster().start_nodes(3)
    kill(world, "node-1")
    world.advance(4200)
    world.expire("node-1")
    before = world.diagram.nodes
    assert before["node-2"].leads and before["node-2"].elected_at is None
    world.report("node-2", "elected", path=world.candidates["node-2"])
    world.report("node-3", "acknowledged", path=world.candidates["node-2"])
    after = world.diagram.nodes
    assert after["node-2"].elected_at == world.now
    assert after["node-3"].acknowledges == "node-2"


def test_a_foreign_session_beside_the_labs_nodes_has_a_place_too() -> None:
    world = SimulatedCluster().start_nodes(2)
    world.put("/election/c_0000000009", b"someone", owner=0xABCDEF)
    stranger = world.diagram.nodes["0xabcdef"]
    assert (stranger.name, stranger.slot, stranger.place, stranger.lab) == ("someone", 2, 3, False)
    assert stranger.actions == []


def test_who_is_called_by_data_that_may_not_be_read_any_more_loses_the_name() -> None:
    world = SimulatedCluster().start_nodes(2)
    path = "/election/c_0000000009"
    world.put(path, b"someone", owner=0xABCDEF)
    znode = world.tree.get(path)
    assert znode is not None and world.diagram.nodes["0xabcdef"].name == "someone"
    world.tree.apply({path: msgspec.structs.replace(znode, data=b"", is_unreadable=True)})
    world.notify_changes([Entry("acl", path, world.now)])
    assert world.diagram.nodes["0xabcdef"].name == "c_0000000009"
    assert all(member.label == "" for member in world.value("groups").groups["/election"].members)


def test_a_session_that_turns_out_to_be_a_nodes_keeps_its_place() -> None:
    world = SimulatedCluster()
    world.probe()
    world.put("/election/c_0000000000", owner=0x77)
    assert list(world.diagram.nodes) == ["0x77"]
    world.report("node-7", "connected", session="0x77", timeout=SESSION_TIMEOUT_MS)
    stage = world.diagram
    assert list(stage.nodes) == ["node-7"]
    assert (stage.nodes["node-7"].slot, stage.leader) == (0, "node-7")
    assert [lane.id for lane in world.timeline.lanes] == ["node-7", "ensemble"]


def test_another_group_has_a_stage_of_its_own() -> None:
    world = SimulatedCluster().start_nodes(3)
    stage = world.value("diagram?group=%2Fservice_registry")
    assert {node.name for node in stage.nodes.values()} == {"node-2", "node-3"}
    assert (stage.group, stage.leader) == ("/service_registry", "")
    nowhere = world.value("diagram?group=%2Fnowhere")
    assert nowhere.nodes == {}


def shared_lock(world: SimulatedCluster) -> None:
    for number, kind in enumerate(("read", "read", "write")):
        world.put(f"/rw/{kind}-{number:010d}", owner=number + 7)


def led_out_of_order(world: SimulatedCluster) -> None:
    for number in (1, 2, 3):
        world.put(f"/solr/live_nodes/{number}:8983_solr", owner=number + 7)
        world.put(f"/solr/overseer_elect/election/{number}-host:8983_solr-n_{number:010d}", owner=number + 7)
    world.put("/solr/overseer_elect/leader", owner=10)


def test_where_several_hold_at_once_nobody_is_next_and_none_has_a_place() -> None:
    world = SimulatedCluster(lab=False)
    shared_lock(world)
    stage = world.value("diagram?group=%2Frw")
    assert (stage.leader, stage.next, len(stage.nodes)) == ("", "", 3)
    assert [node.place for node in stage.nodes.values()] == [None, None, None]


def contenders(world: SimulatedCluster, *sessions: int) -> list[str]:
    return [world.create_sequential("/locks", "lock-", b"", session) for session in sessions]


def drawn(world: SimulatedCluster) -> dict[str, list[str]]:
    return {ident: node.watches for ident, node in world.value("diagram?group=%2Flocks").nodes.items() if node.watches}


def test_only_watches_that_servers_listed_are_drawn() -> None:
    """A client may watch anybody, so its place in line does not tell whom."""
    world = SimulatedCluster(lab=False)
    first, second, third, _ = contenders(world, 7, 8, 9, 10)
    assert drawn(world) == {}
    one, other = {first: [8, 9], "/elsewhere": [10]}, {second: [9], third: [9]}
    world.cluster_state.on_watches(ListedWatches(world.now, world.zxid, (one, other)))
    assert drawn(world) == {"0x8": ["0x7"], "0x9": ["0x7", "0x8"]}
    assert world.value("diagram?group=%2Flocks").watches_listed_at is None
    world.advance(10_000)
    assert world.value("diagram?group=%2Flocks").watches_listed_at == world.now - 10_000
    world.put(first, b"changed", 7)
    assert drawn(world) == {"0x9": ["0x8"]}, "the change fired the watches on it"
    world.advance(60_000)
    assert drawn(world) == {}, "the list is too old"


def test_watches_that_a_client_itself_set_are_drawn_and_no_others() -> None:
    """Whoever watches all children is woken by each of them. A connection that has ended has no watches."""
    world = SimulatedCluster(lab=False)
    first, second, _, _ = contenders(world, 7, 8, 9, 10)
    facts = {
        8: {"data_watches": {first}},
        9: {"child_watches": {"/locks"}},
        10: {"data_watches": {second}, "disconnected_at": world.now},
    }
    for session, what in facts.items():
        world.cluster_state.on_client(ClientTrace(session, "h:1", world.now, world.now, **what))  # type: ignore[arg-type]
    world.cluster_state.on_watches(ListedWatches(world.now, world.zxid, ({second: [8, 10]},)))
    assert drawn(world) == {"0x8": ["0x7"], "0x9": ["0x7", "0x8", "0xa"]}
    assert [node.traced for node in world.value("diagram?group=%2Flocks").nodes.values()] == [False, True, True, True]


def test_watches_below_a_chroot_are_listed_by_whole_paths() -> None:
    world = SimulatedCluster(lab=False)
    first, _ = contenders(world, 7, 8)
    world.cluster_state.on_watches(ListedWatches(world.now, world.zxid, ({f"/app{first}": [8], first: [7]},), "/app"))
    assert drawn(world) == {"0x8": ["0x7"]}


def test_nobody_leads_while_no_session_holds_the_first_in_line() -> None:
    world = SimulatedCluster(lab=False)
    _, unheld, *_ = contenders(world, 7, 0, 8, 9)
    stage = world.value("diagram?group=%2Flocks")
    assert (stage.leader, stage.next, stage.blocked_by) == ("0x7", "", ""), "nobody would lead after it"
    world.delete("/locks/lock-0000000000")
    stage = world.value("diagram?group=%2Flocks")
    assert (stage.leader, stage.next, stage.blocked_by) == ("", "", unheld)
    blocking = stage.nodes[unheld]
    assert (blocking.state, blocking.place, blocking.znode, blocking.session) == ("unheld", 1, unheld, "")
    assert [(node.place, node.leads) for node in stage.nodes.values() if node.state == "alive"] == [
        (2, False),
        (3, False),
    ]
    world.delete(unheld)
    stage = world.value("diagram?group=%2Flocks")
    assert (stage.leader, stage.next, stage.blocked_by) == ("0x8", "0x9", "") and unheld not in stage.nodes


def test_why_a_client_is_gone_is_told_as_far_as_it_is_known() -> None:
    world = SimulatedCluster(lab=False)
    first, _ = contenders(world, 7, 8)

    def heard(*sessions: int) -> str:
        told, expiries = (
            tuple(make_session_seen(one, began) for one in sessions),
            dict.fromkeys(sessions, began + SESSION_TIMEOUT_MS),
        )
        leader = Probe(Member("2", "h", 2182), world.now, "leader", zxid=LED, sessions=told, expiries=expiries)
        world.cluster_state.on_probes((leader,), world.now)
        return str(world.value("diagram?group=%2Flocks").nodes["0x7"].cause)

    began = world.now
    assert heard(7, 8) == ""
    world.advance(SESSION_TIMEOUT_MS + 500).delete(first)
    assert world.value("diagram?group=%2Flocks").nodes["0x7"].cause == "znode deleted"
    assert heard(8) == "session expired"


@pytest.mark.parametrize("owner", [0, 11], ids=["persistent", "another session's"])
def test_a_candidate_that_was_replaced_under_its_path_is_gone(owner: int) -> None:
    world = SimulatedCluster(lab=False)
    first, _ = contenders(world, 7, 8)
    assert world.value("diagram?group=%2Flocks").leader == "0x7"
    deleted = world.delete(first, notify=False)
    world.notify_changes([*deleted, world.put(first, owner=owner, notify=False)])
    stage = world.value("diagram?group=%2Flocks")
    assert (stage.nodes["0x7"].state, stage.nodes["0x7"].place) == ("dead", None)
    assert stage.leader == ("0xb" if owner else "")


def test_writers_alone_stand_in_line() -> None:
    world = SimulatedCluster(lab=False)
    for number in range(2):
        world.put(f"/rw/write-{number:010d}", owner=number + 7)
    stage = world.value("diagram?group=%2Frw")
    assert (stage.leader, stage.next) == ("0x7", "0x8")
    assert [node.place for node in stage.nodes.values()] == [1, 2]


def test_an_explicit_leader_out_of_order_leads_and_the_first_in_line_is_next() -> None:
    world = SimulatedCluster(lab=False)
    led_out_of_order(world)
    stage = world.value("diagram?group=%2Fsolr")
    assert (stage.leader, stage.next) == ("0xa", "0x8")
    assert [node.place for node in stage.nodes.values()] == [None, None, None]
    world.delete("/solr/overseer_elect/leader")
    world.put("/solr/overseer_elect/leader", owner=8)
    stage = world.value("diagram?group=%2Fsolr")
    assert (stage.leader, stage.next) == ("0x8", "0x9")


@pytest.mark.parametrize("arrange", [shared_lock, led_out_of_order], ids=["shared", "led out of order"])
def test_without_places_the_story_names_no_place(arrange: Callable[[SimulatedCluster], None]) -> None:
    world = SimulatedCluster(lab=False)
    world.probe()
    arrange(world)
    world.advance(40_000)
    for path in sorted(path for paths in world.tree.owners.values() for path in paths if "_" in path or "/rw" in path):
        world.delete(path)
        world.advance(10_000)
    assert not any("last in line" in told or "obody holds" in told for told in world.summary[:-1]), world.summary


@settings(max_examples=60)
@given(st.lists(st.tuples(st.sampled_from("adks"), st.integers(1, 8)), max_size=40))
def test_no_place_ever_moves(steps: list[tuple[str, int]]) -> None:
    world = SimulatedCluster().start_nodes(2)
    alive = {"node-1", "node-2"}
    slots = {ident: node.slot for ident, node in world.diagram.nodes.items()}
    count = 2
    for step, number in steps:
        name = f"node-{number}"
        if step == "a":
            count += 1
            name = f"node-{count}"
            world.start_node(name)
            world.join(name)
            alive.add(name)
        elif step == "k" and name in alive:
            kill(world, name)
            world.expire(name)
            alive.discard(name)
        elif step == "d" and name in slots and name not in alive:
            world.cluster_state.dismiss(name, world.now)
        elif step == "s":
            world.advance(300)
        stage = world.diagram
        for ident, node in stage.nodes.items():
            assert slots.setdefault(ident, node.slot) == node.slot
        taken = [node.slot for node in stage.nodes.values()]
        assert len(set(taken)) == len(taken)
        slots = {ident: slot for ident, slot in slots.items() if ident in stage.nodes}
        assert alive <= set(stage.nodes)


def test_a_persistent_znode_in_the_labs_election_is_told_of_everywhere() -> None:
    world = SimulatedCluster().start_nodes(1)
    unheld = world.create_sequential("/election", "c_", b"", 0)
    world.start_node("node-2")
    world.join("node-2")
    world.advance(3_000)
    assert list(world.diagram.nodes) == ["node-1", unheld, "node-2"]
    assert unheld not in {lane.id for lane in world.value("timeline").lanes}, "it is no process"
    assert world.value(f"znode?path={quote(unheld, safe='')}").summary == (
        "2nd in line in the election at /election. It is not ephemeral, so it remains after its client exits."
    )
    (loss,) = world.value(f"session?id={format_hex(world.sessions['node-1'])}").losses
    assert (loss.successor, loss.message.partition(": ")[2]) == (
        "",
        "c_0000000001 is next in line, but no session owns it.",
    )
    kill(world, "node-1")
    world.expire("node-1")
    assert (world.diagram.leader, world.diagram.blocked_by) == ("", unheld)
    world.advance(10_000)
    world.delete(unheld)
    assert world.diagram.leader == "node-2"
    assert world.headline == f"{unheld} was deleted (1)."


def test_a_phone_is_silent_on_the_stage_exactly_while_the_class_says_so() -> None:
    world = SimulatedCluster().start_nodes(1)
    names = ["ember", "basil"]
    paths = {name: world.create_sequential("/class", "c_", name.encode(), 0x500 + n) for n, name in enumerate(names)}
    heard = world.now - SESSION_TIMEOUT_MS * 0.8  # its server lists it later than the class knows of it
    phones = {name: Phone("in", world.now, number) for number, name in enumerate(names)}

    def states() -> dict[str, tuple[str, str]]:
        nodes = world.value("diagram?group=%2Fclass").nodes.values()
        return {node.znode: (node.state, node.cause) for node in nodes}

    world.cluster_state.on_class(Classroom("open", SESSION_TIMEOUT_MS, phones, "ember"))
    sessions = tuple(make_session_seen(0x500 + n, heard) for n in range(2))
    probe = Probe(Member("2", "127.0.0.1", 2182), world.now, "leader", zxid=LED, sessions=sessions)
    world.cluster_state.on_probes((probe,), world.now)
    assert states() == dict.fromkeys(paths.values(), ("alive", ""))

    before = world.cluster_state.stamp(parse_topic("diagram?group=%2Fclass"))
    crashed = phones | {"ember": Phone("silent", world.now, 0, reason="crashed")}
    world.cluster_state.on_class(Classroom("open", SESSION_TIMEOUT_MS, crashed, "ember"))
    assert world.cluster_state.stamp(parse_topic("diagram?group=%2Fclass")) != before, "pages are told"
    assert states() == {paths["ember"]: ("silent", "crashed"), paths["basil"]: ("alive", "")}

    world.delete(paths["ember"])
    gone = phones | {"ember": Phone("gone", world.now, 0, reason="crashed")}
    world.cluster_state.on_class(Classroom("open", SESSION_TIMEOUT_MS, gone, "basil"))
    assert states()[paths["ember"]][0] == "dead"
    world.cluster_state.on_class(Classroom("open", SESSION_TIMEOUT_MS, {"basil": phones["basil"]}, "basil"))
    assert list(states()) == [paths["basil"]], "the next class begins without the dead of this one"
