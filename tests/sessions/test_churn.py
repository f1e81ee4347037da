"""Session churn is counted from transactions or server counters, and is unknown without them."""

from __future__ import annotations

import pytest

from tests.alerts.test_rules import Watched
from zkbridge.model.observations import ServerMetricsReport, SessionCounters, SessionStatus
from zkbridge.model.transactions import Transaction
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.sessions import SessionChurn

LEADER = "2"


@pytest.fixture
def world() -> Watched:
    world = Watched({"churn": Rule("sessions", for_seconds=0, clear_for=0, above=100)})
    world.probe()
    return world


def poll(
    world: Watched, servers: str = LEADER, *, closed: int, opened: int = 0, local: int = 0, start: int = 0
) -> None:
    """Report the counters of ``servers``, then advance by one polling period."""
    for server in servers:
        is_leader = server == LEADER
        counters = SessionCounters(is_leader, opened, closed if is_leader else 0, 0, local)
        world.cluster_state.on_details(
            ServerMetricsReport(server, world.now, serving_since=start, session_counters=counters), world.now
        )
    world.advance(5_000)


def close_sessions(world: Watched, count: int) -> None:
    transactions = [Transaction(number, world.now, number, closes_session=True) for number in range(1, count + 1)]
    world.cluster_state.on_transactions(transactions, "", world.now)
    world.advance(1_000)


def start_streaming(world: Watched) -> None:
    world.cluster_state.on_session(SessionStatus("live", world.now, 1, uses_transaction_stream=True), world.now)


def test_rule_has_no_data_without_the_leaders_counters(world: Watched) -> None:
    for _ in range(14):
        poll(world, "13", closed=0)
    assert world.value("sessions").churn is None
    assert world.alerts.rules["churn"].state == "unknown"


def test_counters_fire_and_resolve_the_rule(world: Watched) -> None:
    poll(world, closed=9_000)
    assert world.alerts.rules["churn"].state == "unknown"
    poll(world, closed=9_250)
    assert world.said == ["At least 250 sessions ended within a minute, more than 100."]
    for _ in range(11):
        poll(world, closed=9_250)
    assert world.value("sessions").churn == SessionChurn(250, complete=True)
    assert "sessions" in {line.kind for line in world.value("charts").lines}
    poll(world, closed=9_250)
    assert world.alerts.rules["churn"].state == "inactive"


def test_counters_of_different_processes_are_not_subtracted(world: Watched) -> None:
    poll(world, closed=10)
    poll(world, closed=9_000, start=1_000_000)
    assert world.value("sessions").churn == SessionChurn(0, complete=False)


def test_alert_keeps_firing_when_the_counters_stop(world: Watched) -> None:
    poll(world, closed=0)
    poll(world, closed=250)
    world.advance(90_000)
    assert [alert.unknown for alert in world.alerts.firing.values()] == [True]


def test_transactions_fire_and_resolve_the_rule(world: Watched) -> None:
    start_streaming(world)
    close_sessions(world, 101)
    assert world.alerts.rules["churn"].state == "firing"
    world.advance(61_000)
    assert world.alerts.rules["churn"].state == "inactive"


def test_replayed_transactions_are_not_counted(world: Watched) -> None:
    close_sessions(world, 500)
    start_streaming(world)
    close_sessions(world, 1)
    assert world.value("sessions").churn == SessionChurn(1, complete=False)


def test_both_sources_count_a_session_once(world: Watched) -> None:
    start_streaming(world)
    poll(world, closed=0)
    close_sessions(world, 70)
    poll(world, closed=70)
    assert world.value("sessions").churn.ended == 70


@pytest.mark.parametrize("source", ["counters", "transactions"])
def test_own_probe_sessions_are_not_counted(world: Watched, source: str) -> None:
    if source == "counters":
        poll(world, closed=0)
    else:
        start_streaming(world)
    world.advance(1_000)
    world.cluster_state.session_topics.churn.add_probe_session(world.now)
    if source == "counters":
        poll(world, closed=3)
    else:
        close_sessions(world, 3)
    assert world.value("sessions").churn.ended == 2


def test_local_sessions_are_estimated_from_all_servers(world: Watched) -> None:
    poll(world, "123", closed=0, opened=0, local=1)
    poll(world, "123", closed=0, opened=60, local=11)
    assert world.said == ["About 150 sessions ended within a minute, more than 100."]
