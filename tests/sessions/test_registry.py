"""Topics sessions and session: who is there, for how long, why one went, and what goes with one."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.support.simulated_cluster import SESSION_TIMEOUT_MS, START_MS, SimulatedCluster
from zkbridge.applications.detector import ApplicationDetector
from zkbridge.ensemble.state import EnsembleState
from zkbridge.events import types as ev
from zkbridge.events.correlator import EventCorrelator
from zkbridge.events.log import EventLog
from zkbridge.events.names import ClientNames
from zkbridge.model.observations import ClientConnection, Member, Probe, SessionStatus, format_hex
from zkbridge.protocol.sessions import ExpiryPreview, Sessions
from zkbridge.protocol.topics import InvalidTopicError, parse_topic
from zkbridge.sessions.expiry_impact import roles_by_session
from zkbridge.sessions.registry import (
    ENDED_RETENTION_MS,
    MAX_REPORT_AGE_MS,
    RequestRate,
    SessionRegistry,
    TrackedSession,
    WatchCounts,
    describe_fingerprint_change,
)

A, B, C = 0x100000000000001, 0x200000000000002, 0x300000000000003


def probe(
    server: str,
    *heard: tuple[int, float],
    mode: str = "follower",
    told: bool = True,
    expiries: dict[int, float] | None = None,
    now: float = START_MS,
) -> Probe:
    sessions = tuple(ClientConnection(session, f"10.0.0.{server}:99", SESSION_TIMEOUT_MS, at) for session, at in heard)
    return Probe(
        Member(server, "127.0.0.1", 2180 + int(server)),
        now,
        mode,
        sessions=sessions if told else None,  # type: ignore[arg-type]
        expiries=expiries,
        missing_hint="" if told else "AdminServer is missing",
    )


class Round:
    """A roster in front of two servers, the second of which leads."""

    def __init__(self) -> None:
        self.ensemble, self.log = EnsembleState(1_000), EventLog()
        chronicle = EventCorrelator(self.log, START_MS, lambda session: (), ClientNames(lambda session: ()))
        self.session_registry = SessionRegistry(self.ensemble, chronicle)
        self.now = START_MS

    def take(
        self,
        first: list[tuple[int, float]],
        second: list[tuple[int, float]] | None = None,
        owners: tuple[int, ...] = (),
        expiries: dict[int, float] | None = None,
        held: bool = True,
        told: bool = True,
    ) -> SessionRegistry:
        probes = (
            probe("1", *first, told=told, now=self.now),
            probe("2", *(second or []), mode="leader", expiries=expiries, now=self.now),
        )
        self.ensemble.quorum_lost_at = None if held else self.now
        self.session_registry.add_probes(probes, owners, self.now)
        return self.session_registry

    def wait(self, ms: float) -> Round:
        self.now += ms
        return self


def test_a_countdown_is_the_leaders_own_or_estimated() -> None:
    ensemble_state = Round()
    known = ensemble_state.take([(A, START_MS - 500)], expiries={A: START_MS + 3_700}).sessions[A]
    assert (known.expires_at, known.is_expiry_exact, known.connected, known.server) == (
        START_MS + 3_700,
        True,
        True,
        "1",
    )
    known = Round().take([(A, START_MS - 500)]).sessions[A]
    assert (known.expires_at, known.is_expiry_exact) == (START_MS + 4_000, False), (
        "heard + timeout, up to the next tick"
    )
    assert Round().take([(A, START_MS)], expiries={A: START_MS + 1}, held=False).sessions[A].expires_at is None


def test_one_without_a_connection_is_known_by_the_leader_or_its_ephemerals() -> None:
    ensemble_state = Round()
    ensemble_state.take(
        [(A, START_MS), (B, START_MS)], owners=(B,), expiries={A: START_MS + 4_000, B: START_MS + 4_000}
    )
    session_registry = ensemble_state.wait(1_000).take(
        [], owners=(B,), expiries={A: START_MS + 4_000, B: START_MS + 4_000}
    )
    assert session_registry.sessions[A].connected is False and session_registry.sessions[B].connected is False
    assert session_registry.sessions[A].last_heard_at == START_MS, "when it was heard last stays known"


@pytest.mark.parametrize(
    ("heard", "expiries", "owners", "cause"),
    [
        (900.0, True, (), "closed"),  # it was heard just now, and the leader counts it no more
        (-3_500.0, True, (), "expired"),  # it was silent for all of its timeout
        (-1_700.0, True, (), "closed"),  # a ping each third of it, seen a round later: it cannot have expired yet
        (900.0, False, (), "disconnected"),  # nobody tells whether it lives on
        (900.0, False, (A,), "closed"),  # but its ephemerals went
    ],
)
def test_why_one_went(heard: float, expiries: bool, owners: tuple[int, ...], cause: str) -> None:
    ensemble_state = Round()
    ensemble_state.take([(A, START_MS + heard)], owners=owners, expiries={A: START_MS + 4_000} if expiries else None)
    session_registry = ensemble_state.wait(1_000).take([], expiries={} if expiries else None)
    assert A not in session_registry.sessions and session_registry.ended[A].cause == cause


def test_one_that_ran_out_has_expired() -> None:
    ensemble_state = Round()
    ensemble_state.take([(A, START_MS)], expiries={A: START_MS + 4_000})
    ensemble_state.wait(1_000).take([], expiries={A: START_MS + 4_000})
    session_registry = ensemble_state.wait(3_000).take([], expiries={})
    assert session_registry.ended[A].cause == "expired"
    assert (
        not session_registry.prune(ensemble_state.now + ENDED_RETENTION_MS - 1)
        and session_registry.prune(ensemble_state.now + ENDED_RETENTION_MS + 1)
        and not session_registry.ended
    )


def test_one_that_was_ended_here() -> None:
    ensemble_state = Round()
    ensemble_state.take([(A, START_MS)], expiries={A: START_MS + 4_000})
    ensemble_state.log.add(ev.ExpiryRequested(ensemble_state.now, user="ann"), key=("expiry_requested", format_hex(A)))
    gone = ensemble_state.wait(1_000).take([], expiries={}).ended[A]
    assert (gone.cause, gone.by) == ("ended", "ann")


def test_one_that_outlived_the_attempt_is_not_said_to_be_ended_by_anybody() -> None:
    ensemble_state = Round()
    ensemble_state.take([(A, START_MS)], expiries={A: START_MS + 4_000})
    ensemble_state.log.add(ev.ExpiryRequested(ensemble_state.now, user="ann"), key=("expiry_requested", format_hex(A)))
    ensemble_state.wait(60_000).take([(A, ensemble_state.now)], expiries={A: ensemble_state.now + 4_000})
    gone = ensemble_state.wait(1_000).take([], expiries={}).ended[A]
    assert (gone.cause, gone.by) == ("closed", "")


def test_silence_of_a_server_is_no_end_of_its_sessions() -> None:
    ensemble_state = Round()
    ensemble_state.take([(A, START_MS)])
    session_registry = ensemble_state.wait(1_000).take([], told=False)
    assert session_registry.sessions[A].connected is True, "its word is taken for some seconds"
    session_registry = ensemble_state.wait(MAX_REPORT_AGE_MS + 1).take([], told=False)
    assert (
        session_registry.sessions[A].connected is None
        and not session_registry.lists_connections
        and session_registry.missing
    )
    session_registry = ensemble_state.wait(SESSION_TIMEOUT_MS + 2 * MAX_REPORT_AGE_MS).take([], told=False)
    assert A not in session_registry.sessions and A not in session_registry.ended, "nobody knows whether it ended"


def test_nothing_counts_down_that_may_be_heard_by_a_server_that_does_not_tell() -> None:
    ensemble_state = Round()
    ensemble_state.take([(A, START_MS)], owners=(A,))
    known = ensemble_state.wait(MAX_REPORT_AGE_MS + 1).take([], owners=(A,), told=False).sessions[A]
    assert (known.connected, known.last_heard_at, known.expires_at) == (None, None, None)


def test_without_a_leader_nothing_is_lost() -> None:
    ensemble_state = Round()
    ensemble_state.take([(A, START_MS)], expiries={A: START_MS + 4_000, B: START_MS + 4_000})
    for _ in range(60):
        session_registry = ensemble_state.wait(1_000).take([], told=False, held=False)
    assert set(session_registry.sessions) == {A, B} and not session_registry.ended


def test_two_readings_of_one_moment_are_one() -> None:
    ensemble_state = Round()
    ensemble_state.take([(A, START_MS - 500.0)], expiries={A: START_MS + 4_000})
    known = ensemble_state.wait(1_000).take([(A, START_MS - 497.3)], expiries={A: START_MS + 4_002.4}).sessions[A]
    assert (known.last_heard_at, known.expires_at) == (START_MS - 500, START_MS + 4_000)


happenings = st.lists(
    st.tuples(
        st.sets(st.sampled_from([A, B, C])),
        st.sets(st.sampled_from([A, B, C])),
        st.booleans(),
        st.booleans(),
        st.booleans(),
        st.integers(0, 9_000),
    ),
    max_size=30,
)


@given(happenings)
@settings(max_examples=150)
def test_what_a_source_tells_is_there_and_nobody_is_both_there_and_gone(rounds: Any) -> None:
    ensemble_state = Round()
    for connected, owning, told, counted, held, ms in rounds:
        ensemble_state.wait(ms)
        expiries = dict.fromkeys(connected | owning, ensemble_state.now + 3000) if counted else None
        session_registry = ensemble_state.take(
            [(session, ensemble_state.now) for session in connected],
            owners=tuple(owning),
            expiries=expiries,
            held=held,
            told=told,
        )
        there = owning | (connected if told else set()) | (set(expiries) if expiries else set())
        assert there <= session_registry.sessions.keys()
        assert not session_registry.sessions.keys() & session_registry.ended.keys()
        for known in session_registry.sessions.values():
            assert not known.is_expiry_exact or known.expires_at is not None


# ---- the topics ----


def listed(world: SimulatedCluster, topic: str = "sessions") -> Sessions:
    value = world.value(topic)
    assert isinstance(value, Sessions)
    return value


def parting(world: SimulatedCluster, session: int) -> ExpiryPreview:
    value = world.value(f"session?id={format_hex(session)}")
    assert isinstance(value, ExpiryPreview)
    return value


def test_a_node_of_the_lab_is_known_by_its_name_with_all_that_it_stands_for() -> None:
    world = SimulatedCluster().start_nodes(3)
    found = listed(world)
    assert [found.sessions[ident].name for ident in found.order] == ["node-1", "node-2", "node-3"]
    first = found.sessions[found.order[0]]
    assert (first.node, first.timeout, first.requested_timeout, first.owned) == (
        "node-1",
        SESSION_TIMEOUT_MS,
        SESSION_TIMEOUT_MS,
        1,
    )
    assert [(place.group, place.leads) for place in first.roles] == [("/election", True)]
    assert found.total == found.matching == 3 and found.ephemerals == 5


def test_several_znodes_in_one_group_are_one_place() -> None:
    world = SimulatedCluster()
    for number in range(4):
        world.put(f"/locks/n{number}", owner=A)
    world.put("/locks/other", owner=B)
    finder = ApplicationDetector(world.tree)
    finder.rescan()
    finder.refresh(world.now)
    found = roles_by_session(finder.groups())
    assert [(place.group, place.path, place.znodes) for place in found[A]] == [("/locks", "/locks/n0", 4)]


def test_the_bridges_own_is_known_and_refused() -> None:
    world = SimulatedCluster().start_nodes(1)
    world.cluster_state.on_session(SessionStatus("live", world.now, 1, session=C, timeout_ms=6_000), world.now)
    own = listed(world).sessions[format_hex(C)]
    assert own.own and own.name == "Zooscope" and own.connected and own.timeout == 6_000
    refusal = parting(world, C).refusal
    assert refusal is not None and "own session" in refusal.message


def test_it_is_sorted_filtered_and_comes_in_windows() -> None:
    world = SimulatedCluster(lab=False)
    for number in range(12):
        world.put(f"/members/host-{number}", owner=A + number)
        if number % 3 == 0:
            world.put(f"/other/{number}", owner=A + number)
    world.advance(500)
    names = [listed(world).sessions[ident].name for ident in listed(world).order]
    assert names == [f"host-{number}" for number in range(12)], "9 before 10"
    assert listed(world, "sessions?order=owned&limit=4").order == [format_hex(A + n) for n in (0, 3, 6, 9)]
    window = listed(world, "sessions?offset=10&limit=5")
    assert len(window.order) == 2 and window.matching == 12
    assert listed(world, "sessions?filter=HOST-7").order == [format_hex(A + 7)]
    assert listed(world, "sessions?filter=%2Fother%2F9").order == [format_hex(A + 9)]
    assert listed(world, "sessions?reverse=yes&limit=1").order == [format_hex(A + 11)]
    assert listed(world, "sessions?show=unconnected").matching == 0


@pytest.mark.parametrize(
    "topic",
    [
        "sessions?limit=0",
        "sessions?order=colour",
        "sessions?show=1",
        "session?id=7",
        "session?id=0x",
        "session?id=0xzz",
        "session?id=0x0",
        "session?id=0x" + "f" * 17,
    ],
)
def test_what_cannot_be_asked(topic: str) -> None:
    with pytest.raises(InvalidTopicError):
        SimulatedCluster().value(topic)


def test_who_leads_next_when_the_leader_goes() -> None:
    world = SimulatedCluster().start_nodes(3)
    lost = parting(world, world.sessions["node-1"]).losses
    assert [(loss.group, loss.led, loss.successor, loss.successor_name) for loss in lost] == [
        ("/election", True, world.candidates["node-2"], "node-2")
    ]
    assert "node-2 (c_0000000001) is next in line" in lost[0].message
    second = {loss.group: loss for loss in parting(world, world.sessions["node-2"]).losses}
    assert not second["/election"].led and second["/election"].message.endswith("The leader does not change.")
    assert second["/service_registry"].left == 1


def test_what_was_seen_of_one_is_known_again() -> None:
    world = SimulatedCluster(lab=False)
    for number, session in enumerate((A, B)):
        world.put(f"/election/c_{number:010d}", owner=session)
    world.advance(500)
    seen = parting(world, B).mark
    world.put("/elsewhere", owner=A)
    world.advance(500)
    assert describe_fingerprint_change(seen, parting(world, B).mark) == ""
    world.delete("/election/c_0000000000")
    world.advance(500)
    assert "leader roles have changed" in describe_fingerprint_change(seen, parting(world, B).mark), (
        "with the same znodes"
    )
    seen = parting(world, B).mark
    world.put("/mine", owner=B)
    world.advance(500)
    newer = parting(world, B).mark
    assert "created ephemeral znodes" in describe_fingerprint_change(seen, newer)
    world.delete("/mine")
    world.advance(500)
    assert describe_fingerprint_change(newer, parting(world, B).mark) == "", "less goes than was seen"
    world.put("/other", owner=B)
    world.advance(500)
    assert "created ephemeral znodes" in describe_fingerprint_change(newer, parting(world, B).mark), (
        "as many as before, but another"
    )


def test_nobody_follows_the_last_and_nobody_guesses_where_a_znode_says_who_leads() -> None:
    world = SimulatedCluster(lab=False)
    world.put("/locks/a/lock-0000000001", owner=A)
    world.advance(500)
    (alone,) = parting(world, A).losses
    assert alone.led and alone.successor == "" and "it is the only member" in alone.message
    world.put("/app/leader", b"b", owner=B)
    world.put("/app/workers/w-1", b"a", owner=A)
    world.put("/app/workers/w-2", b"b", owner=B)
    world.advance(500)
    assert all(loss.successor == "" for loss in parting(world, B).losses)


def test_readers_of_a_lock_have_no_heir() -> None:
    world = SimulatedCluster(lab=False)
    for number, session in enumerate((A, B)):
        world.put(f"/lock/_c_x-__READ__{number:010d}", owner=session)
    world.advance(500)
    assert [loss.successor for loss in parting(world, A).losses] == [""]


def test_a_session_that_is_not_there() -> None:
    assert parting(SimulatedCluster(), A) == ExpiryPreview(format_hex(A), False)


# ---- the story ----


def test_the_story_says_that_a_person_ended_it() -> None:
    world = SimulatedCluster().start_nodes(3)
    world.report("lab", "asked", action="session.expire", by="ann", session=format_hex(world.sessions["node-1"]))
    # Its client hears of it before the bridge does.
    world.report("node-1", "suspended")
    world.report("node-1", "lost")
    world.expire("node-1")
    world.advance(200)
    world.connect("node-1", is_new_session=True)
    world.join("node-1")
    world.advance(3_000)
    assert world.headline.startswith("node-1's session was expired by ann"), world.headline
    assert "session expired" not in world.headline and "joined /election as" in world.headline
    words = [moment.label for moment in world.timeline.events.values()]
    assert any("session was expired by ann" in label for label in words), words
    assert listed(world).ended[format_hex(0x200000000001000)].user == "ann"


def test_one_that_was_paused_and_ended_did_not_expire() -> None:
    world = SimulatedCluster().start_nodes(3)
    world.report("node-2", "asked", action="node.pause", by="ann")
    world.advance(1_000)
    world.report("lab", "asked", action="session.expire", by="bob", session=format_hex(world.sessions["node-2"]))
    world.expire("node-2")
    world.advance(3_000)
    assert "its session was expired by bob" in world.headline and "session expired" not in world.headline, (
        world.headline
    )


def test_another_session_that_ends_later_is_not_blamed_on_anybody() -> None:
    world = SimulatedCluster().start_nodes(3)
    world.report("lab", "asked", action="session.expire", by="ann", session=format_hex(world.sessions["node-1"]))
    world.advance(60_000)
    world.expire("node-1")
    world.advance(3_000)
    assert "ann" not in world.headline


def test_the_list_and_the_timeline_agree_on_why_a_session_ended() -> None:
    world = SimulatedCluster().start_nodes(3)
    world.report("node-2", "stopping")
    world.report("node-3", "asked", action="node.pause", by="ada")
    for who, after, cause, words in (
        ("node-2", 5, "closed", "closed its session"),
        ("node-3", 4_500, "expired", "session expired"),
    ):
        world.advance(after)
        world.expire(who)
        world.probe()
        assert world.value("sessions").ended[format_hex(world.sessions[who])].cause == cause
        assert words in {one.label for one in world.timeline.events.values() if one.lane == who}


def test_the_timeline_tells_why_a_session_ended_as_soon_as_the_servers_do() -> None:
    world = SimulatedCluster(lab=False)
    paths = [world.create_sequential("/locks", "lock-", b"", session) for session in (A, A, B)]
    leader = probe("2", (A, world.now), mode="leader", expiries={A: world.now + 4_000, B: 0}, now=world.now)
    world.cluster_state.on_probes((leader,), world.now)
    world.now += 900
    world.delete(*paths[:2])

    def labels() -> set[str]:
        return {one.label for one in world.timeline.events.values()}

    assert any("session ended" in label for label in labels()), labels()
    before = world.cluster_state.stamp(parse_topic("timeline"))
    leader = probe("2", mode="leader", expiries={B: 0}, now=world.now)
    world.cluster_state.on_probes((leader,), world.now)
    assert any("closed its session" in label for label in labels()), labels()
    assert world.cluster_state.stamp(parse_topic("timeline")) > before


def test_requests_are_counted_over_some_seconds() -> None:
    """`cons` is asked every 2.5 s, so some answers come again."""
    rate = RequestRate("1", START_MS, 1_000, 1_000)
    for second, count in ((1, 1_000), (2, 1_250), (5, 1_250)):
        rate.update(count, START_MS + second * 1_000)
        assert rate.per_second is None
    rate.update(1_600, START_MS + 6_000)
    assert rate.per_second == 100
    rate.update(1_600, START_MS + 12_000)
    assert rate.per_second == 100, "it may be the same answer"
    rate.update(1_600, START_MS + 16_000)
    assert rate.per_second == 0


def test_watches_are_known_of_sessions_that_were_there_when_their_server_answered() -> None:
    counts = WatchCounts(START_MS, frozenset("1"), {A: 3})
    known = [
        TrackedSession(A, server="1"),
        TrackedSession(B, server="1"),
        TrackedSession(A, server="2"),
        TrackedSession(A, START_MS + 1, server="1"),
    ]
    assert [counts.count_for(one) for one in known] == [3, 0, None, None]
    assert WatchCounts().count_for(known[0]) is None
