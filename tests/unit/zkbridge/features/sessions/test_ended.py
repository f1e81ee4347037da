"""Tests for the list of ended sessions."""

from pathlib import Path

import pytest

from tests.support.simulated_cluster import SimulatedCluster
from tests.unit.zkbridge.features.events.support import DB, Run, read_events
from zkbridge.features.sessions.ended import MAX_SESSIONS_PER_CATEGORY
from zkbridge.model.observations import SessionStatus
from zkbridge.model.transactions import Transaction
from zkbridge.protocol.events import Event
from zkbridge.protocol.sessions import EndedSession, ReadEndedSessions


def read_ended(cluster: SimulatedCluster) -> dict[str, EndedSession]:
    return {ended.id: ended for ended in cluster.features.sessions.ended.read(ReadEndedSessions(limit=1_000)).sessions}


def close_session(cluster: SimulatedCluster, session: int, *, is_expiry: bool) -> None:
    transaction = Transaction(1, cluster.now, session, closes_session=True, is_expiry=is_expiry)
    cluster.inputs.transactions.send([transaction], "", cluster.now)


async def test_cause_is_unknown_without_session_lists_and_the_record_survives_a_restart(tmp_path: Path) -> None:
    first = (await Run.start(tmp_path)).go_live(1, 2)
    first.context.event_observed.send(Event("server-unreachable", first.now, "probe", server="3"))
    first.context.event_observed.send(Event("zooscope-started", first.now, "zooscope"))
    first.advance(10_000).delete(f"{DB}/members/pg2")
    first.advance(2_000)
    second = (await first.restart()).go_live(1)
    ended = read_ended(second)["0x2"]
    assert (ended.cause, ended.estimated, ended.name, ended.application) == ("", False, "pg2", DB)
    assert (ended.has_quorum, ended.leader, ended.server_role) == (True, "2", "unknown")
    assert "`cons`" in ended.evidence
    assert [event.kind for event in ended.events if event.server == "3"] == ["server-unreachable"]
    assert not any(event.kind.startswith("zooscope-") for event in ended.events)
    assert not read_events(second, "session-expired")
    second.stop()


@pytest.mark.parametrize("is_stream_first", [True, False])
async def test_transaction_stream_makes_the_cause_a_fact(tmp_path: Path, is_stream_first: bool) -> None:
    cluster = (await Run.start(tmp_path)).go_live(1, 2)
    if is_stream_first:
        close_session(cluster, 2, is_expiry=True)
    cluster.delete(f"{DB}/members/pg2")
    cluster.advance(2_000)
    if not is_stream_first:
        close_session(cluster, 2, is_expiry=True)
    ended = read_ended(cluster)["0x2"]
    assert (ended.cause, ended.estimated, ended.name, ended.application) == ("expired", False, "pg2", DB)
    assert [event.session for event in read_events(cluster, "session-expired")] == ["0x2"]
    cluster.stop()


async def test_ensemble_state_is_unknown_if_the_session_ended_during_a_disconnection(tmp_path: Path) -> None:
    cluster = (await Run.start(tmp_path)).go_live(1, 2)
    disconnected_at = cluster.now
    cluster.inputs.session.send(SessionStatus("stale", cluster.now, 1, session=99), cluster.now)
    cluster.advance(60_000).delete(f"{DB}/members/pg2", inferred=True)
    cluster.inputs.session.send(SessionStatus("live", cluster.now, 2, session=99), cluster.now)
    cluster.advance(2_000)
    ended = read_ended(cluster)["0x2"]
    assert (ended.cause, ended.has_quorum, ended.leader) == ("", None, "")
    assert ended.earliest is not None
    assert ended.earliest <= disconnected_at
    cluster.stop()


async def test_short_lived_sessions_evict_neither_members_nor_expired_sessions(tmp_path: Path) -> None:
    cluster = (await Run.start(tmp_path)).go_live(1, 2)
    close_session(cluster, 2, is_expiry=False)
    close_session(cluster, 3, is_expiry=True)
    for session in range(100, 100 + 2 * MAX_SESSIONS_PER_CATEGORY):
        cluster.features.sessions.registry.track(session, cluster.now)
        close_session(cluster, session, is_expiry=False)
    ended = read_ended(cluster)
    assert len(ended) == MAX_SESSIONS_PER_CATEGORY + 2
    assert {"0x2", "0x3"} <= ended.keys()
    cluster.stop()


def test_host_is_selected_before_the_page_is_cut() -> None:
    log = SimulatedCluster().features.sessions.ended
    log.add(EndedSession("0x1", 1_000, client="10.0.0.1:5"))
    log.add(EndedSession("0x2", 2_000, client="10.0.0.2:5"))
    page = log.read(ReadEndedSessions(limit=1, host="10.0.0.1"))
    assert ([ended.id for ended in page.sessions], page.has_more) == (["0x1"], False)
