"""Tests for the ``diagram`` topic, which shows the members of an election or a lock and the watches between them.

A "node" is a client shown in the diagram, not a znode. Its "slot" is its fixed place in the diagram, and its "position"
is its current place in the queue.
"""

from __future__ import annotations

from collections.abc import Callable
from urllib.parse import quote

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.lab.narrative.support import kill, partition, request_action, take_over
from tests.support.simulated_cluster import SESSION_TIMEOUT_MS, SimulatedCluster, make_session_seen
from zkbridge.mirror.change_log import ChangeEntry
from zkbridge.model.observations import ListedWatches, Member, Probe, format_hex
from zkbridge.model.seen_clients import ClientTrace
from zkbridge.protocol.classroom import Classroom, Phone
from zkbridge.protocol.groups import Failover
from zkbridge.protocol.topics import parse_topic

# The leader's zxid in the simulated cluster's initial epoch.
LEADER_ZXID = 5 << 32


def test_five_nodes_form_a_watch_chain() -> None:
    diagram = SimulatedCluster().start_nodes(5).diagram
    assert list(diagram.nodes) == [f"node-{n}" for n in range(1, 6)]
    assert [node.slot for node in diagram.nodes.values()] == [0, 1, 2, 3, 4]
    assert [node.numeral for node in diagram.nodes.values()] == ["1", "2", "3", "4", "5"]
    assert [node.position for node in diagram.nodes.values()] == [1, 2, 3, 4, 5]
    assert [node.watches for node in diagram.nodes.values()] == [[], ["node-1"], ["node-2"], ["node-3"], ["node-4"]]
    assert (diagram.leader, diagram.next, diagram.slots, diagram.layout) == ("node-1", "node-2", 5, "course")
    assert (diagram.expiry_low, diagram.expiry_high) == (2667, 5500)
    leader = diagram.nodes["node-1"]
    assert leader.leads and leader.elected_at is not None and leader.leads_since is not None
    assert leader.actions == ["stop", "kill", "pause"]
    assert leader.server == "2"
    assert (leader.timeout, leader.requested_timeout) == (SESSION_TIMEOUT_MS, SESSION_TIMEOUT_MS)


def test_nodes_are_ordered_by_join_time_and_keep_their_slot() -> None:
    cluster = SimulatedCluster().start_nodes(1)
    for name in ("node-2", "node-3", "node-4"):
        cluster.start_node(name)
    for name in ("node-4", "node-2", "node-3"):
        cluster.join(name)
    assert list(cluster.diagram.nodes) == ["node-1", "node-4", "node-2", "node-3"]
    kill(cluster, "node-4")
    cluster.expire("node-4")
    cluster.start_node("node-4")
    cluster.join("node-4")
    assert [(node.name, node.position) for node in cluster.diagram.nodes.values()] == [
        ("node-1", 1),
        ("node-4", 4),
        ("node-2", 2),
        ("node-3", 3),
    ]


def test_node_is_starting_until_it_has_a_candidate_znode() -> None:
    cluster = SimulatedCluster().start_nodes(1)
    cluster.start_node("node-2")
    node = cluster.diagram.nodes["node-2"]
    assert (node.state, node.position, node.actions) == ("starting", None, ["stop", "kill"])


def test_killed_node_is_unresponsive_then_dead_then_dismissed() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    kill(cluster, "node-1")
    killed_at = cluster.now
    node = cluster.diagram.nodes["node-1"]
    assert (node.state, node.cause, node.since, node.leads) == ("unresponsive", "kill -9", killed_at, True)
    assert node.expiry == "estimated"
    assert node.expires_at is not None
    assert killed_at + SESSION_TIMEOUT_MS <= node.expires_at <= killed_at + SESSION_TIMEOUT_MS + 1000
    assert node.expires_at % 1000 == 0
    assert node.actions == []
    cluster.advance(4200)
    cluster.expire("node-1")
    dead = cluster.diagram.nodes["node-1"]
    assert (dead.state, dead.znode, dead.detection_ms, dead.slot) == ("dead", "/election/c_0000000000", 4200.0, 0)
    assert dead.actions == ["start", "dismiss"]
    assert cluster.lab.narrative.dismiss("node-1")
    assert "node-1" not in cluster.diagram.nodes
    assert not cluster.lab.narrative.dismiss("node-1")
    assert cluster.diagram.nodes["node-2"].slot == 1
    cluster.start_node("node-4")
    assert cluster.diagram.nodes["node-4"].slot == 0


def test_expiry_reported_by_the_leader_overrides_the_estimate() -> None:
    cluster = SimulatedCluster().start_nodes(2)
    kill(cluster, "node-1")
    expires_at = cluster.now + 3_333
    session = cluster.sessions["node-1"]
    cluster.inputs.probes.send(
        (
            Probe(
                Member("2", "127.0.0.1", 2182),
                cluster.now,
                "leader",
                zxid=LEADER_ZXID,
                expiries={session: expires_at},
                sessions=(),
            ),
        ),
        cluster.now,
    )
    node = cluster.diagram.nodes["node-1"]
    assert (node.expires_at, node.expiry) == (expires_at, "server")


def test_expiry_estimate_uses_the_last_heartbeat() -> None:
    cluster = SimulatedCluster().start_nodes(2)
    request_action(cluster, "node-2", "pause")
    paused_at = cluster.now
    last_seen = cluster.now + 400
    sessions = (make_session_seen(cluster.sessions["node-2"], last_seen),)
    probe = Probe(Member("2", "127.0.0.1", 2182), last_seen, "leader", zxid=LEADER_ZXID, sessions=sessions)
    cluster.inputs.probes.send((probe,), cluster.now)
    node = cluster.diagram.nodes["node-2"]
    assert (node.state, node.since, node.last_seen_at) == ("paused", paused_at - 3, last_seen)
    assert node.expires_at is not None and node.expires_at >= last_seen + SESSION_TIMEOUT_MS
    assert node.actions == ["kill", "resume"]


def test_node_without_recent_heartbeats_is_unresponsive() -> None:
    cluster = SimulatedCluster().start_nodes(2)
    last_seen = cluster.now - SESSION_TIMEOUT_MS * 0.8
    sessions = (make_session_seen(cluster.sessions["node-2"], last_seen),)
    probe = Probe(Member("2", "127.0.0.1", 2182), cluster.now, "leader", zxid=LEADER_ZXID, sessions=sessions)
    cluster.inputs.probes.send((probe,), cluster.now)
    node = cluster.diagram.nodes["node-2"]
    assert (node.state, node.since, node.cause) == ("unresponsive", last_seen, "unresponsive")
    assert node.actions == ["stop", "kill", "pause"]
    partition(cluster, "node-2")
    assert cluster.diagram.nodes["node-2"].cause == "partitioned"


def test_node_paused_beyond_its_session_timeout_is_dead_until_it_rejoins() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    request_action(cluster, "node-1", "pause")
    cluster.advance(4300)
    cluster.expire("node-1")
    zombie = cluster.diagram.nodes["node-1"]
    assert (zombie.state, zombie.cause, zombie.actions) == ("dead", "paused too long", ["kill", "resume"])
    cluster.report("node-1", "requested", action="node.resume")
    cluster.report("node-1", "lost")
    cluster.connect("node-1", is_new_session=True)
    cluster.join("node-1")
    rejoined = cluster.diagram.nodes["node-1"]
    assert (rejoined.state, rejoined.position, rejoined.slot, rejoined.number) == ("alive", 3, 0, 3)


def test_the_last_failover_is_measured() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    kill(cluster, "node-1")
    cluster.advance(4200)
    expired_at = cluster.now
    cluster.expire("node-1")
    cluster.advance(14)
    take_over(cluster, "node-2", "node-1")
    assert cluster.diagram.failover == Failover(expired_at, "node-1", "node-2", 4200.0, 14.0, "killed")


def test_failover_is_backdated_when_a_watch_fires_before_the_bridge_sees_the_deletion() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    kill(cluster, "node-1")
    cluster.advance(4200)
    take_over(cluster, "node-2", "node-1")
    fired_at = cluster.now
    cluster.advance(5)
    cluster.expire("node-1")
    assert cluster.diagram.failover == Failover(fired_at, "node-1", "node-2", 4200.0, 0.0, "killed")


def test_fired_watch_is_shown_for_ten_seconds() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    kill(cluster, "node-1")
    cluster.advance(4200)
    cluster.expire("node-1")
    take_over(cluster, "node-2", "node-1")
    fired = cluster.diagram.nodes["node-2"].fired
    assert fired is not None and (fired.on, fired.path) == ("node-1", "/election/c_0000000000")
    assert cluster.advance(9_900).diagram.nodes["node-2"].fired is not None
    assert cluster.advance(200).diagram.nodes["node-2"].fired is None


def test_election_and_acknowledgment_are_shown_once_nodes_report_them() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    kill(cluster, "node-1")
    cluster.advance(4200)
    cluster.expire("node-1")
    before = cluster.diagram.nodes
    assert before["node-2"].leads and before["node-2"].elected_at is None
    cluster.report("node-2", "elected", path=cluster.candidates["node-2"])
    cluster.report("node-3", "acknowledged", path=cluster.candidates["node-2"])
    after = cluster.diagram.nodes
    assert after["node-2"].elected_at == cluster.now
    assert after["node-3"].acknowledges == "node-2"


def test_external_session_in_the_lab_election_gets_a_slot() -> None:
    cluster = SimulatedCluster().start_nodes(2)
    cluster.put("/election/c_0000000009", b"someone", owner=0xABCDEF)
    external = cluster.diagram.nodes["0xabcdef"]
    assert (external.name, external.slot, external.position, external.lab) == ("someone", 2, 3, False)
    assert external.actions == []


def test_member_loses_its_name_when_its_data_becomes_unreadable() -> None:
    cluster = SimulatedCluster().start_nodes(2)
    path = "/election/c_0000000009"
    cluster.put(path, b"someone", owner=0xABCDEF)
    znode = cluster.tree.get(path)
    assert znode is not None and cluster.diagram.nodes["0xabcdef"].name == "someone"
    cluster.tree.apply({path: msgspec.structs.replace(znode, data=b"", is_unreadable=True)})
    cluster.notify_changes([ChangeEntry("acl", path, cluster.now)])
    assert cluster.diagram.nodes["0xabcdef"].name == "c_0000000009"
    assert all(member.label == "" for member in cluster.value("groups").groups["/election"].members)


def test_session_keeps_its_slot_when_it_is_identified_as_a_lab_node() -> None:
    cluster = SimulatedCluster()
    cluster.probe()
    cluster.put("/election/c_0000000000", owner=0x77)
    assert list(cluster.diagram.nodes) == ["0x77"]
    cluster.report("node-7", "connected", session="0x77", timeout=SESSION_TIMEOUT_MS)
    diagram = cluster.diagram
    assert list(diagram.nodes) == ["node-7"]
    assert (diagram.nodes["node-7"].slot, diagram.leader) == (0, "node-7")
    assert [lane.id for lane in cluster.timeline.lanes] == ["node-7", "ensemble"]


def test_each_group_has_its_own_diagram() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    diagram = cluster.value("diagram?group=%2Fservice_registry")
    assert {node.name for node in diagram.nodes.values()} == {"node-2", "node-3"}
    assert (diagram.group, diagram.leader) == ("/service_registry", "")
    missing_group = cluster.value("diagram?group=%2Fnowhere")
    assert missing_group.nodes == {}


def create_shared_lock(cluster: SimulatedCluster) -> None:
    for number, kind in enumerate(("read", "read", "write")):
        cluster.put(f"/rw/{kind}-{number:010d}", owner=number + 7)


def create_solr_with_last_candidate_leading(cluster: SimulatedCluster) -> None:
    for number in (1, 2, 3):
        cluster.put(f"/solr/live_nodes/{number}:8983_solr", owner=number + 7)
        cluster.put(f"/solr/overseer_elect/election/{number}-host:8983_solr-n_{number:010d}", owner=number + 7)
    cluster.put("/solr/overseer_elect/leader", owner=10)


def test_shared_lock_has_no_successor_or_positions() -> None:
    cluster = SimulatedCluster(lab=False)
    create_shared_lock(cluster)
    diagram = cluster.value("diagram?group=%2Frw")
    assert (diagram.leader, diagram.next, len(diagram.nodes)) == ("", "", 3)
    assert [node.position for node in diagram.nodes.values()] == [None, None, None]


def create_contenders(cluster: SimulatedCluster, *sessions: int) -> list[str]:
    return [cluster.create_sequential("/locks", "lock-", b"", session) for session in sessions]


def drawn_watches(cluster: SimulatedCluster) -> dict[str, list[str]]:
    return {
        node_id: node.watches for node_id, node in cluster.value("diagram?group=%2Flocks").nodes.items() if node.watches
    }


def test_watches_are_drawn_only_if_a_server_lists_them() -> None:
    """A client can watch any znode, so its position in the queue does not imply a watch."""
    cluster = SimulatedCluster(lab=False)
    first, second, third, _ = create_contenders(cluster, 7, 8, 9, 10)
    assert drawn_watches(cluster) == {}
    first_server = {first: [8, 9], "/elsewhere": [10]}
    second_server = {second: [9], third: [9]}
    cluster.inputs.watches.send(ListedWatches(cluster.now, cluster.zxid, (first_server, second_server)))
    assert drawn_watches(cluster) == {"0x8": ["0x7"], "0x9": ["0x7", "0x8"]}
    assert cluster.value("diagram?group=%2Flocks").watches_listed_at is None
    cluster.advance(10_000)
    assert cluster.value("diagram?group=%2Flocks").watches_listed_at == cluster.now - 10_000
    cluster.put(first, b"changed", 7)
    assert drawn_watches(cluster) == {"0x9": ["0x8"]}, "changing a znode must remove the watches on it"
    cluster.advance(60_000)
    assert drawn_watches(cluster) == {}, "watches from an outdated list must not be drawn"


def test_watches_from_client_traces_override_those_listed_by_servers() -> None:
    """A child watch covers every candidate, and a disconnected client has no watches."""
    cluster = SimulatedCluster(lab=False)
    first, second, _, _ = create_contenders(cluster, 7, 8, 9, 10)
    traces = {
        8: {"data_watches": {first}},
        9: {"child_watches": {"/locks"}},
        10: {"data_watches": {second}, "disconnected_at": cluster.now},
    }
    for session, fields in traces.items():
        cluster.features.tracing.client_traced.send(ClientTrace(session, "h:1", cluster.now, cluster.now, **fields))  # type: ignore[arg-type]
    cluster.inputs.watches.send(ListedWatches(cluster.now, cluster.zxid, ({second: [8, 10]},)))
    assert drawn_watches(cluster) == {"0x8": ["0x7"], "0x9": ["0x7", "0x8", "0xa"]}
    assert [node.traced for node in cluster.value("diagram?group=%2Flocks").nodes.values()] == [False, True, True, True]


def test_chroot_is_applied_to_the_paths_of_listed_watches() -> None:
    cluster = SimulatedCluster(lab=False)
    first, _ = create_contenders(cluster, 7, 8)
    cluster.inputs.watches.send(ListedWatches(cluster.now, cluster.zxid, ({f"/app{first}": [8], first: [7]},), "/app"))
    assert drawn_watches(cluster) == {"0x8": ["0x7"]}


def test_persistent_first_candidate_blocks_the_election() -> None:
    cluster = SimulatedCluster(lab=False)
    _, persistent, *_ = create_contenders(cluster, 7, 0, 8, 9)
    diagram = cluster.value("diagram?group=%2Flocks")
    assert (diagram.leader, diagram.next, diagram.blocked_by) == ("0x7", "", ""), (
        "a persistent znode must not be shown as the successor"
    )
    cluster.delete("/locks/lock-0000000000")
    diagram = cluster.value("diagram?group=%2Flocks")
    assert (diagram.leader, diagram.next, diagram.blocked_by) == ("", "", persistent)
    blocking = diagram.nodes[persistent]
    assert (blocking.state, blocking.position, blocking.znode, blocking.session) == ("orphaned", 1, persistent, "")
    assert [(node.position, node.leads) for node in diagram.nodes.values() if node.state == "alive"] == [
        (2, False),
        (3, False),
    ]
    cluster.delete(persistent)
    diagram = cluster.value("diagram?group=%2Flocks")
    assert (diagram.leader, diagram.next, diagram.blocked_by) == ("0x8", "0x9", "") and persistent not in diagram.nodes


def test_cause_changes_to_session_expired_when_a_probe_confirms_the_expiry() -> None:
    cluster = SimulatedCluster(lab=False)
    first, _ = create_contenders(cluster, 7, 8)

    def probe_and_get_cause(*sessions: int) -> str:
        connections = tuple(make_session_seen(session, started_at) for session in sessions)
        expiries = dict.fromkeys(sessions, started_at + SESSION_TIMEOUT_MS)
        leader = Probe(
            Member("2", "h", 2182), cluster.now, "leader", zxid=LEADER_ZXID, sessions=connections, expiries=expiries
        )
        cluster.inputs.probes.send((leader,), cluster.now)
        return str(cluster.value("diagram?group=%2Flocks").nodes["0x7"].cause)

    started_at = cluster.now
    assert probe_and_get_cause(7, 8) == ""
    cluster.advance(SESSION_TIMEOUT_MS + 500).delete(first)
    assert cluster.value("diagram?group=%2Flocks").nodes["0x7"].cause == "znode deleted"
    assert probe_and_get_cause(8) == "session expired"


@pytest.mark.parametrize("owner", [0, 11], ids=["by a persistent znode", "by another session"])
def test_candidate_is_dead_when_its_znode_is_replaced(owner: int) -> None:
    cluster = SimulatedCluster(lab=False)
    first, _ = create_contenders(cluster, 7, 8)
    assert cluster.value("diagram?group=%2Flocks").leader == "0x7"
    deleted = cluster.delete(first, notify=False)
    cluster.notify_changes([*deleted, cluster.put(first, owner=owner, notify=False)])
    diagram = cluster.value("diagram?group=%2Flocks")
    assert (diagram.nodes["0x7"].state, diagram.nodes["0x7"].position) == ("dead", None)
    assert diagram.leader == ("0xb" if owner else "")


def test_read_write_lock_with_only_writers_has_positions() -> None:
    cluster = SimulatedCluster(lab=False)
    for number in range(2):
        cluster.put(f"/rw/write-{number:010d}", owner=number + 7)
    diagram = cluster.value("diagram?group=%2Frw")
    assert (diagram.leader, diagram.next) == ("0x7", "0x8")
    assert [node.position for node in diagram.nodes.values()] == [1, 2]


def test_explicit_leader_znode_overrides_the_queue_order() -> None:
    cluster = SimulatedCluster(lab=False)
    create_solr_with_last_candidate_leading(cluster)
    diagram = cluster.value("diagram?group=%2Fsolr")
    assert (diagram.leader, diagram.next) == ("0xa", "0x8")
    assert [node.position for node in diagram.nodes.values()] == [None, None, None]
    cluster.delete("/solr/overseer_elect/leader")
    cluster.put("/solr/overseer_elect/leader", owner=8)
    diagram = cluster.value("diagram?group=%2Fsolr")
    assert (diagram.leader, diagram.next) == ("0x8", "0x9")


@pytest.mark.parametrize(
    "arrange",
    [create_shared_lock, create_solr_with_last_candidate_leading],
    ids=["shared lock", "last candidate leads"],
)
def test_summary_mentions_no_position_in_an_unordered_group(arrange: Callable[[SimulatedCluster], None]) -> None:
    cluster = SimulatedCluster(lab=False)
    cluster.probe()
    arrange(cluster)
    cluster.advance(40_000)
    for path in sorted(
        path for paths in cluster.tree.owners.values() for path in paths if "_" in path or "/rw" in path
    ):
        cluster.delete(path)
        cluster.advance(10_000)
    assert not any("last in line" in entry or "obody holds" in entry for entry in cluster.summary[:-1]), cluster.summary


@settings(max_examples=60)
@given(st.lists(st.tuples(st.sampled_from(["add", "dismiss", "kill", "wait"]), st.integers(1, 8)), max_size=40))
def test_slots_never_move(steps: list[tuple[str, int]]) -> None:
    cluster = SimulatedCluster().start_nodes(2)
    alive = {"node-1", "node-2"}
    slots = {node_id: node.slot for node_id, node in cluster.diagram.nodes.items()}
    count = 2
    for step, number in steps:
        name = f"node-{number}"
        if step == "add":
            count += 1
            name = f"node-{count}"
            cluster.start_node(name)
            cluster.join(name)
            alive.add(name)
        elif step == "kill" and name in alive:
            kill(cluster, name)
            cluster.expire(name)
            alive.discard(name)
        elif step == "dismiss" and name in slots and name not in alive:
            cluster.lab.narrative.dismiss(name)
        elif step == "wait":
            cluster.advance(300)
        diagram = cluster.diagram
        for node_id, node in diagram.nodes.items():
            assert slots.setdefault(node_id, node.slot) == node.slot
        used_slots = [node.slot for node in diagram.nodes.values()]
        assert len(set(used_slots)) == len(used_slots)
        slots = {node_id: slot for node_id, slot in slots.items() if node_id in diagram.nodes}
        assert alive <= set(diagram.nodes)


def test_persistent_candidate_is_reported_in_all_topics() -> None:
    cluster = SimulatedCluster().start_nodes(1)
    persistent = cluster.create_sequential("/election", "c_", b"", 0)
    cluster.start_node("node-2")
    cluster.join("node-2")
    cluster.advance(3_000)
    assert list(cluster.diagram.nodes) == ["node-1", persistent, "node-2"]
    assert persistent not in {lane.id for lane in cluster.value("timeline").lanes}, (
        "a persistent znode must not get a lane in the timeline"
    )
    assert cluster.value(f"znode?path={quote(persistent, safe='')}").summary == (
        "2nd in line in the election at /election. It is not ephemeral, so it remains after its client exits."
    )
    (loss,) = cluster.value(f"session?id={format_hex(cluster.sessions['node-1'])}").impacts
    assert (loss.successor, loss.message.partition(": ")[2]) == (
        "",
        "c_0000000001 is next in line, but no session owns it.",
    )
    kill(cluster, "node-1")
    cluster.expire("node-1")
    assert (cluster.diagram.leader, cluster.diagram.blocked_by) == ("", persistent)
    cluster.advance(10_000)
    cluster.delete(persistent)
    assert cluster.diagram.leader == "node-2"
    assert cluster.headline == f"{persistent} was deleted (1)."


def test_participant_state_follows_the_classroom_topic() -> None:
    cluster = SimulatedCluster().start_nodes(1)
    names = ["ember", "basil"]
    paths = {name: cluster.create_sequential("/class", "c_", name.encode(), 0x500 + n) for n, name in enumerate(names)}
    last_seen = cluster.now - SESSION_TIMEOUT_MS * 0.8  # The server's heartbeat times lag behind the classroom topic.
    phones = {name: Phone("in", cluster.now, number) for number, name in enumerate(names)}

    def states() -> dict[str, tuple[str, str]]:
        nodes = cluster.value("diagram?group=%2Fclass").nodes.values()
        return {node.znode: (node.state, node.cause) for node in nodes}

    cluster.lab.classroom_reported.send(Classroom("open", SESSION_TIMEOUT_MS, phones, "ember"))
    sessions = tuple(make_session_seen(0x500 + n, last_seen) for n in range(2))
    probe = Probe(Member("2", "127.0.0.1", 2182), cluster.now, "leader", zxid=LEADER_ZXID, sessions=sessions)
    cluster.inputs.probes.send((probe,), cluster.now)
    assert states() == dict.fromkeys(paths.values(), ("alive", ""))

    before = cluster.topics.revision(parse_topic("diagram?group=%2Fclass"))
    crashed = phones | {"ember": Phone("unresponsive", cluster.now, 0, reason="crashed")}
    cluster.lab.classroom_reported.send(Classroom("open", SESSION_TIMEOUT_MS, crashed, "ember"))
    assert cluster.topics.revision(parse_topic("diagram?group=%2Fclass")) != before, "subscribers must be notified"
    assert states() == {paths["ember"]: ("unresponsive", "crashed"), paths["basil"]: ("alive", "")}

    cluster.delete(paths["ember"])
    departed = phones | {"ember": Phone("gone", cluster.now, 0, reason="crashed")}
    cluster.lab.classroom_reported.send(Classroom("open", SESSION_TIMEOUT_MS, departed, "basil"))
    assert states()[paths["ember"]][0] == "dead"
    cluster.lab.classroom_reported.send(Classroom("open", SESSION_TIMEOUT_MS, {"basil": phones["basil"]}, "basil"))
    assert list(states()) == [paths["basil"]], "dead participants must not carry over to the next class"
