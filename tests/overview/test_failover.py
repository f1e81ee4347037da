"""Failovers report detection and election separately."""

from __future__ import annotations

import pytest

from tests.applications.test_declarations import CASES, A, B
from tests.applications.test_events import lay
from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.observations import ClientConnection, Member, Probe, SessionStatus
from zkbridge.model.transactions import Transaction
from zkbridge.protocol.groups import FailoverTiming

PATRONI = next(case for case in CASES if case.title == "Patroni")
LEADER = f"{PATRONI.path}/leader"
TIMEOUT_MS = 30_000


def probe(world: SimulatedCluster, *sessions: ClientConnection) -> None:
    result = Probe(Member("1", "127.0.0.1", 2181), world.now, "standalone", sessions=sessions)
    world.cluster_state.on_probes((result,), world.now)


def end_session(world: SimulatedCluster) -> None:
    world.delete(*sorted(world.tree.owners[A]))


def elect_successor(world: SimulatedCluster) -> FailoverTiming | None:
    world.advance(49)
    world.put(LEADER, b"pg2", B)
    world.advance(100)
    return get_timing(world)


def get_timing(world: SimulatedCluster) -> FailoverTiming | None:
    timing: FailoverTiming | None = world.value("groups").leader_history[PATRONI.path][-1].failover
    return timing


def report(world: SimulatedCluster, **fields: object) -> None:
    world.cluster_state.on_transactions([Transaction(1, world.now, A, **fields)], "", world.now)  # type: ignore[arg-type]


def test_detection_is_reported_as_not_included_without_evidence() -> None:
    world = lay(PATRONI)
    end_session(world)
    assert elect_successor(world) == FailoverTiming(49, "unknown")
    assert (
        "The election took 49 ms. If the previous leader crashed" in world.headline and "not included" in world.headline
    )


def test_connection_lists_bound_detection_by_the_session_timeout() -> None:
    world = lay(PATRONI)
    probe(world, ClientConnection(A, "10.0.0.7:1", TIMEOUT_MS, world.now))
    probe(world.advance(1_000))
    world.advance(TIMEOUT_MS)
    end_session(world)
    elect_successor(world)
    probe(world)
    assert get_timing(world) == FailoverTiming(49, "expired", session_timeout_ms=TIMEOUT_MS)
    assert "The election took 49 ms. Detecting the failure took up to about 30 s" in world.advance(250).headline


@pytest.mark.parametrize("learner_is_first", [True, False])
@pytest.mark.parametrize("expired", [True, False])
def test_learner_distinguishes_expiry_from_close(expired: bool, learner_is_first: bool) -> None:
    world = lay(PATRONI)
    report(world, opened_timeout_ms=TIMEOUT_MS)
    if learner_is_first:
        report(world, closes_session=True, is_expiry=expired)
    end_session(world)
    if not learner_is_first:
        report(world, closes_session=True, is_expiry=expired)
    expected = FailoverTiming(49, "expired", None, TIMEOUT_MS) if expired else FailoverTiming(49, "released")
    assert elect_successor(world) == expected
    assert ("failure" in world.headline) is expired and "crashed" not in world.headline


def test_recently_active_session_is_not_presented_as_expired() -> None:
    world = lay(PATRONI)
    probe(world, ClientConnection(A, "10.0.0.7:1", TIMEOUT_MS, world.now))
    end_session(world.advance(900))
    assert elect_successor(world) == FailoverTiming(49, "released")


def test_resignation_is_not_presented_as_a_crash() -> None:
    world = lay(PATRONI)
    world.delete(LEADER)
    elect_successor(world)
    assert get_timing(world.advance(5_000)) == FailoverTiming(49, "released")
    assert "crashed" not in world.headline


def test_failover_across_a_connection_gap_has_no_timing() -> None:
    world = lay(PATRONI)
    end_session(world)
    world.cluster_state.on_session(SessionStatus("stale", world.now, 1), world.now)
    world.advance(5_000)
    world.cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)
    assert elect_successor(world) is None
