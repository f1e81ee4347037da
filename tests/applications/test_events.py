"""What the story says of failovers in declared systems: in the words of each, and nothing of how it went about it."""

from __future__ import annotations

import sys
from collections.abc import Callable
from types import FrameType

import msgspec
import pytest

from tests.applications.test_declarations import CASES, A, B, C, Case
from tests.support.simulated_cluster import SESSION_TIMEOUT_MS, SimulatedCluster, make_session_seen
from zkbridge.applications import detector
from zkbridge.mirror.change_log import Entry
from zkbridge.model.observations import ClientConnection, Member, Probe, SessionStatus, format_hex
from zkbridge.model.text import capitalize_name
from zkbridge.model.znode import Znode
from zkbridge.overview import timeline
from zkbridge.protocol.groups import Group


def lay(*cases: Case) -> SimulatedCluster:
    """An ensemble on which these run when Zooscope comes."""
    world = SimulatedCluster(lab=False, live=False)
    for case in cases:
        for path, (owner, data) in case.before.items():
            world.put(path, data, owner, notify=False)
    world.cluster_state.on_session(SessionStatus("live", world.now, 1), world.now)
    return world.advance(20_000)


def take_over(world: SimulatedCluster, case: Case) -> None:
    for path, (owner, data) in case.after.items():
        if owner < 0:
            world.delete(path)
        else:
            world.put(path, data, owner)


def group(world: SimulatedCluster, case: Case) -> Group:
    found = world.value("groups").groups[case.path]
    assert isinstance(found, Group)
    return found


def hear(world: SimulatedCluster, *sessions: ClientConnection) -> None:
    """The only server tells which sessions it has."""
    one = Probe(Member("1", "127.0.0.1", 2181), world.now, "standalone", sessions=sessions)
    world.cluster_state.on_probes((one,), world.now)


LED = [case for case in CASES if any(name.startswith("*") for name in case.members)]


@pytest.mark.parametrize("case", LED, ids=[case.title for case in LED])
def test_a_failover_is_told_in_the_words_of_the_system(case: Case) -> None:
    world = lay(case)
    before = group(world, case).leader_name
    world.delete(*sorted(world.tree.owners[A]))
    later = "" if group(world, case).leader_name else " 1.2 s later"
    world.advance(1_200)
    take_over(world, case)
    known = group(world.advance(20_000), case)
    end = f"(1) and {known.leader_name} became the {known.role} of {known.name}{later} (2)."
    if later:
        end += " The election took 1.2 s. If the previous leader crashed, detection took additional time,"
        end += " which is unknown and not included."
    before = capitalize_name(before)
    assert world.summary[1:] in ([f"{before}'s session ended {end}"], [f"{before} left {known.name} {end}"])


def test_a_primary_that_makes_its_member_anew_is_not_said_to_lead_again() -> None:
    """As the real one does right after a failover, so that others see its new role."""
    (case,) = (case for case in LED if case.title == "Patroni")
    world = lay(case)
    member = next(one.path for one in group(world, case).members if one.path == group(world, case).leader)
    data = case.before[member][1]
    world.delete(member)
    world.put(member, data, owner=A)
    world.advance(20_000)
    assert group(world, case).leader == member
    assert not any("became" in told for told in world.summary), world.summary
    assert len(world.value("groups").leader_history[case.path]) == 1


@pytest.mark.parametrize("owner", [B, C], ids=["with its session", "with another session"])
def test_a_restart_is_one_thing(owner: int) -> None:
    """Patroni deletes its member's znode at each start, and makes it anew."""
    (patroni,) = (case for case in CASES if case.title == "Patroni")
    for away, told in (
        (300, ["pg2 joined orders-db again (1). pg1 is still the primary of orders-db."]),
        (
            20_000,
            [
                "pg2 left orders-db (1). pg1 is still the primary of orders-db.",
                "pg2 joined orders-db again after 20.0 s (1).",
            ],
        ),
    ):
        world, member = lay(patroni), f"{patroni.path}/members/pg2"
        world.delete(member)
        world.advance(away)
        world.put(member, patroni.before[member][1], owner=owner)
        world.advance(10_000)
        assert world.summary[1:] == told


def test_another_leader_under_the_same_path_is_told() -> None:
    world, lock = SimulatedCluster(lab=False), "/hadoop-ha/ns/ActiveStandbyElectorLock"
    world.put(lock, b"\x0a\x03nn1", owner=7)
    world.advance(10_000)
    gone = world.delete(lock, notify=False)
    world.notify_changes([*gone, world.put(lock, b"\x0a\x03nn2", owner=8, notify=False)])
    world.advance(1_000)
    assert world.value("diagram").leader == "0x8"
    assert world.headline.startswith("nn1 left ns (1) and nn2 became the active"), world.headline


def calls(run: Callable[[], object]) -> int:
    """How many functions are called: the same number on every machine."""
    counted = 0

    def count(frame: FrameType, event: str, more: object) -> None:
        nonlocal counted
        counted += event in ("call", "c_call")

    sys.setprofile(count)
    try:
        run()
    finally:
        sys.setprofile(None)
    return counted


def flap(world: SimulatedCluster, changes: int) -> None:
    """Another broker becomes Kafka's controller every 10 ms."""
    for number in range(changes):
        world.delete("/kafka/controller")
        world.put("/kafka/controller", owner=(A, B)[number % 2])
        world.now += 10
        if number % 20 == 0:
            world.cluster_state.tick(world.now)


def test_a_leader_that_keeps_changing_costs_as_much_each_time() -> None:
    """However much is already told of it."""
    (kafka,) = (case for case in CASES if case.title == "Kafka")
    world = lay(kafka)
    first = calls(lambda: flap(world, 100))
    flap(world, 500)
    assert calls(lambda: flap(world, 100)) < 1.5 * first


def test_what_members_write_for_themselves_costs_the_same_however_many_there_are() -> None:
    """Pulsar's brokers write their load every few seconds, and nothing is told of that."""

    def written(members: int) -> int:
        world = SimulatedCluster(lab=False)
        for session in range(1, members + 1):
            world.put(f"/loadbalance/brokers/b{session}:8080", b"{}", owner=session)
        world.put("/loadbalance/leader", b"{}", owner=1)
        world.advance(20_000)
        return calls(lambda: [world.put(f"/loadbalance/brokers/b{one}:8080", b"{1}", owner=one) for one in range(1, 9)])

    assert written(200) < 1.5 * written(10)


def test_who_comes_and_goes_is_told_where_a_group_is_not_read_at_each_change(monkeypatch: pytest.MonkeyPatch) -> None:
    (patroni,) = (case for case in CASES if case.title == "Patroni")
    monkeypatch.setattr(detector, "_THROTTLE_THRESHOLD_ZNODES", 1)
    world, members = lay(patroni), [f"{patroni.path}/members/pg{number}" for number in (5, 6)]
    for owner, path in enumerate(members, 50):
        world.put(path, b"{}", owner=owner)
    world.advance(10_000)
    for path in members:
        world.delete(path)
    world.advance(10_000)
    assert world.summary[1:] == [
        "pg5 joined orders-db (1) and pg6 joined orders-db (2).",
        "pg5 left orders-db (1) and pg6 left orders-db (2). pg1 is still the primary of orders-db.",
    ]


def test_of_a_large_system_not_each_change_is_read() -> None:
    (patroni,) = (case for case in CASES if case.title == "Patroni")
    world = lay(patroni)
    for number in range(900):
        world.put(f"{patroni.path}/members/m{number}", b"{}", owner=100 + number, notify=False)
    world.cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)

    def write(times: int) -> None:
        for number in range(times):
            world.put(f"{patroni.path}/members/m{number}", b'{"state":"running"}', owner=100 + number)
            world.now += 10

    world.advance(10_000)
    assert calls(lambda: write(50)) < 5 * calls(lambda: world.advance(1_000) and write(1))


def test_the_timeline_begins_where_all_that_it_shows_is_known(monkeypatch: pytest.MonkeyPatch) -> None:
    (kafka,) = (case for case in CASES if case.title == "Kafka")
    monkeypatch.setattr(timeline, "MAX_CLOSED_SPANS", 20)
    world = lay(kafka)
    began = world.now
    flap(world, 400)
    leading = sorted(span.start for span in world.timeline.spans.values() if span.kind == "leading")
    assert began < world.timeline.start <= leading[1] < world.timeline.start + 20


LOST = {
    "Patroni": "pg1 is the primary of orders-db. Patroni will elect a successor, which cannot be predicted.",
    "Kafka": "Broker 1 is the controller of kafka. Kafka will elect a successor, which cannot be predicted.",
    "Storm": "n1:6627 is the leading Nimbus of storm. n2:6627 is on standby.",
    "Mesos": "m1 is the leading master of mesos. m2 is next in line.",
    "YARN": "rm1 is the active ResourceManager of c. YARN will elect a successor if a standby is running.",
}


@pytest.mark.parametrize("case", [case for case in CASES if case.title in LOST], ids=lambda case: case.title)
def test_the_end_of_a_session_says_what_the_system_loses(case: Case) -> None:
    world = lay(case)
    world.probe()
    assert [loss.message for loss in world.value(f"session?id={A:#x}").losses] == [LOST[case.title]]


def test_no_failover_is_promised_where_patroni_is_paused() -> None:
    case = next(case for case in CASES if case.title == "Patroni")
    world = lay(case)
    world.put(f"{case.path}/config", b'{"pause": true}')
    world.advance(1_000)
    (loss,) = world.value(f"session?id={A:#x}").losses
    assert loss.message == "pg1 is the primary of orders-db. Patroni is paused: it will not fail over."


def test_what_is_wrong_elsewhere_takes_back_no_promise() -> None:
    case = next(case for case in CASES if case.title == "Kafka")
    world = lay(case)
    world.put("/kafka/brokers/topics/t/partitions/0/state", b'{"leader": 1, "isr": [1]}')
    world.advance(1_000)
    assert group(world, case).problems == ["1 partition is under-replicated."]
    (loss,) = world.value(f"session?id={A:#x}").losses
    assert loss.message == LOST["Kafka"]


def test_how_a_session_ended_is_told_where_servers_tell_of_sessions() -> None:
    """A znode that is deleted says nothing of its session, and the deletion of all of them not why."""
    patroni, hbase = (next(case for case in CASES if case.title == title) for title in ("Patroni", "HBase"))
    for case, title in ((patroni, "orders-db"), (hbase, "hbase")):
        for silent, words in ((0, "{} closed its session (1)"), (SESSION_TIMEOUT_MS, "{}'s session expired (1)")):
            world = lay(case)
            name = group(world, case).leader_name
            heard = world.now
            hear(world, make_session_seen(A, heard))
            world.now += silent
            hear(world, make_session_seen(A, heard))
            world.delete(*sorted(world.tree.owners[A]))
            world.advance(100)
            hear(world)
            assert world.headline.startswith(words.format(name)), (title, world.headline)


def test_what_may_not_be_read_any_more_is_said_nowhere() -> None:
    """Nor in chapters of the story that are over, nor who led."""
    world = SimulatedCluster(lab=False)
    line = [f"/jobs/_c_c9c0fe03-1e4d-4f2b-9d3c-0a3b5f1d2e4f-latch-000000000{number}" for number in range(2)]
    for owner, path in enumerate(line, 7):
        world.put(path, b"secret-%d" % owner, owner=owner)
    world.advance(20_000)
    world.delete(line[0])
    world.advance(20_000)
    shown = ("summary", "groups", "timeline", "diagram", "sessions")
    assert all("secret-8" in str(world.value(topic)) for topic in shown[:4])
    assert line[1] in world.cluster_state.used
    znode = world.tree.get(line[1])
    assert znode is not None
    world.tree.apply({line[1]: msgspec.structs.replace(znode, data=b"", is_unreadable=True)})
    world.notify_changes([Entry("acl", line[1], world.now)])
    assert not [topic for topic in shown if "secret-8" in str(world.value(topic))]
    assert "session 0x8" in world.headline


def test_sentences_go_no_further_than_the_right_to_read_what_they_are_made_of() -> None:
    (patroni,) = (case for case in CASES if case.title == "Patroni")
    world, config = lay(patroni), f"{patroni.path}/config"
    world.put(config, b'{"pause": true}')
    assert group(world, patroni).problems == ["Patroni is paused: it will not fail over."]
    assert config in world.cluster_state.used
    world.tree.apply({config: Znode(is_unreadable=True)})
    world.notify_changes([Entry("acl", config, world.now)])
    assert group(world, patroni).problems == []
    assert group(world, patroni).state == "unknown"


MISSED = {"Kafka": (B, "broker 2"), "SolrCloud": (C, "solr-3"), "HBase": (C, "rs1"), "Pinot": (C, "Server_1")}


@pytest.mark.parametrize("case", [case for case in CASES if case.title in MISSED], ids=lambda case: case.title)
def test_after_a_restart_those_are_missed_whom_the_tree_names(case: Case) -> None:
    session, name = MISSED[case.title]
    assert not group(lay(case), case).missing
    there = {path: (owner, data) for path, (owner, data) in case.before.items() if owner != session}
    parents = {path.rpartition("/")[0]: (0, b"") for path, (owner, _) in case.before.items() if owner == session}
    found = group(lay(case._replace(before=parents | there)), case)
    assert [(one.name, one.since) for one in found.missing] == [(name, None)]
    assert found.state == "attention" and f"{capitalize_name(name)} is missing." in found.problems


def test_a_replica_is_missed_whose_slot_patroni_keeps() -> None:
    (patroni,) = (case for case in CASES if case.title == "Patroni")
    world = lay(patroni)
    world.put(f"{patroni.path}/status", b'{"optime": 5, "retain_slots": ["pg1", "pg2", "pg3", "pg_4"]}')
    assert [one.name for one in group(world, patroni).missing] == ["pg3"], "pg_4 may be pg-4"


def test_who_writes_no_name_is_called_by_the_host_that_servers_list() -> None:
    """And keeps that name. Two on one host cannot be told apart by it."""
    (spark,) = (case for case in CASES if case.title == "Spark")
    world = lay(spark)
    sessions = [
        ClientConnection(A, "10.0.0.7:50122", SESSION_TIMEOUT_MS),
        ClientConnection(B, "10.0.0.8:50122", SESSION_TIMEOUT_MS),
    ]
    hear(world, *sessions)
    world.advance(200)
    assert group(world, spark).message == "10.0.0.7 is the leading master, 10.0.0.8 is next in line. 1 worker."
    assert [one.name for one in world.value("sessions").sessions.values()] == ["10.0.0.7", "10.0.0.8"]
    line = f"{spark.path}/leader_election/_c_c9c0fe03-1e4d-4f2b-9d3c-0a3b5f1d2e4f-latch-0000000003"
    world.put(line, owner=C)
    hear(world, *sessions, ClientConnection(C, "10.0.0.8:50123", SESSION_TIMEOUT_MS))
    world.advance(200)
    names = [one.display_name for one in group(world, spark).members]
    assert names == ["10.0.0.7", "10.0.0.8", f"session {format_hex(C)}"]
    world.delete(*sorted(world.tree.owners[A]))
    world.advance(10_000)
    assert world.headline.endswith("10.0.0.7 left spark (2), and 10.0.0.8 became the leading master of spark (3).")
