"""Test the detection of incidents (quorum loss and bursts of session expiries) and their possible causes."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from tests.health.simulated_servers import SimulatedServers
from zkbridge.health.check import Check, CheckResult
from zkbridge.health.incidents import FOLLOW_UP_MS, LOOKBACK_MS, SESSION_CLOSE_LOOKBACK_MS
from zkbridge.health.tree_checks import CHILD_LIST_SIZE, SESSION_CLOSE_SIZE, ZNODE_DATA_SIZE
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.observations import ClientConnection, MetricSummary
from zkbridge.model.transactions import Transaction
from zkbridge.protocol.base import Sources
from zkbridge.protocol.health import Measurement
from zkbridge.storage.config import HistoryConfig
from zkbridge.storage.database import Database
from zkbridge.storage.records import RecordStore

TWO_SERVERS_DOWN = ["fault-tolerance", "fault-tolerance"]


@pytest.fixture
def servers() -> SimulatedServers:
    servers = SimulatedServers()
    servers.run()
    return servers


def report_oversized_session(servers: SimulatedServers) -> None:
    """Report a session whose closeSession transaction would exceed the size limit.

    The incident log receives the finding only once, as if the session had ended right afterward.
    """
    size = Measurement(2_500_000, "bytes", 2_097_150)
    finding = SESSION_CLOSE_SIZE.build_finding(
        "critical", "0x7", "It is 2.4 MiB.", measurement=size, sources=Sources(["/app"])
    )
    servers.features.health.incident_log.update([CheckResult(SESSION_CLOSE_SIZE, [finding])], servers.now)


def list_causes(servers: SimulatedServers) -> list[str]:
    (incident,) = servers.health.incidents
    return [cause.check for cause in incident.possible_causes]


def test_end_of_an_oversized_session_is_listed_as_the_first_cause(servers: SimulatedServers) -> None:
    report_oversized_session(servers)
    servers.set_faults("2", pauses=MetricSummary(102, 3_040))
    servers.run()
    servers.lose_quorum()
    servers.run(6)
    assert list_causes(servers) == ["session-close-size", "jvm-pauses", "fault-tolerance", "fault-tolerance"]
    (incident,) = servers.health.incidents
    assert incident.possible_causes[0].message.startswith("Likely cause: the end of session 0x7")
    servers.run(20, 60_000)
    assert servers.health.incidents == [incident]


def test_session_that_reconnects_is_not_a_cause(servers: SimulatedServers) -> None:
    healthy = dict(servers.probes)
    report_oversized_session(servers)
    servers.lose_quorum()
    servers.run(6)
    servers.probes = healthy
    servers.set_probe("1", sessions=(ClientConnection(7, "10.0.0.7:1"),))
    servers.run()
    assert list_causes(servers) == TWO_SERVERS_DOWN


def test_session_that_has_shrunk_is_not_a_cause(servers: SimulatedServers) -> None:
    report_oversized_session(servers)
    servers.run(2, SESSION_CLOSE_LOOKBACK_MS)
    servers.lose_quorum()
    servers.run(6)
    assert list_causes(servers) == TWO_SERVERS_DOWN


@pytest.mark.parametrize(("check", "size"), [(SESSION_CLOSE_SIZE, 92), (CHILD_LIST_SIZE, 178), (ZNODE_DATA_SIZE, 101)])
def test_finding_that_cannot_break_quorum_is_not_a_cause(servers: SimulatedServers, check: Check, size: int) -> None:
    finding = check.build_finding("critical", "0x7", "Large.", measurement=Measurement(size, "bytes", 100))
    for _ in range(SESSION_CLOSE_LOOKBACK_MS // 1_000 + 5):
        servers.features.health.incident_log.update([CheckResult(check, [finding])], servers.now)
        servers.run()
    servers.lose_quorum()
    servers.run(6)
    assert list_causes(servers) == TWO_SERVERS_DOWN


def test_recently_grown_session_is_a_possible_cause_even_below_the_limit(servers: SimulatedServers) -> None:
    finding = SESSION_CLOSE_SIZE.build_finding("warning", "0x7", "Large.", measurement=Measurement(60, "bytes", 100))
    servers.features.health.incident_log.update([CheckResult(SESSION_CLOSE_SIZE, [finding])], servers.now)
    servers.lose_quorum()
    servers.run(6)
    assert servers.health.incidents[0].possible_causes[0].message.startswith("Session 0x7 grew quickly")


def test_oversized_session_does_not_explain_expiries(servers: SimulatedServers) -> None:
    report_oversized_session(servers)
    servers.set_faults("1", expired_sessions=9)
    servers.run()
    assert list_causes(servers) == []


def test_causes_exclude_old_findings_and_findings_about_unreadable_znodes(servers: SimulatedServers) -> None:
    servers.set_faults("2", pauses=MetricSummary(102, 3_040))
    servers.run(2, LOOKBACK_MS + 1)
    report_oversized_session(servers)
    servers.features.health.incident_log.retain(lambda sources: not sources.paths)
    servers.lose_quorum()
    servers.run(6)
    assert list_causes(servers) == TWO_SERVERS_DOWN


def test_election_is_not_an_incident(servers: SimulatedServers) -> None:
    healthy = dict(servers.probes)
    servers.lose_quorum()
    servers.run(2)
    servers.probes = healthy
    servers.run(10)
    assert servers.health.incidents == []


def test_jvm_pause_is_added_as_a_cause_even_if_reported_after_the_expiries(servers: SimulatedServers) -> None:
    expiries = [Transaction(session, servers.now, session, closes_session=True, is_expiry=True) for session in range(6)]
    servers.inputs.transactions.send(expiries, "", servers.now)
    servers.set_faults("1", expired_sessions=6)
    servers.run(10)
    servers.set_faults("2", pauses=MetricSummary(102, 30_000))
    servers.run()
    assert list_causes(servers) == ["jvm-pauses"]
    assert servers.health.incidents[0].message == "6 sessions expired within a minute."


def test_steady_expiries_do_not_hide_a_burst(servers: SimulatedServers) -> None:
    for minute in range(1, 15):
        servers.set_faults("1", expired_sessions=6 * minute)
        servers.run(1, 61_000)
    # The expiries in the first minute counted as a burst, because the usual rate was not known yet.
    assert len(servers.health.incidents) == 1
    servers.set_faults("1", expired_sessions=200)
    servers.run(1, FOLLOW_UP_MS)
    assert len(servers.health.incidents) == 2


async def test_incidents_survive_a_restart(servers: SimulatedServers, tmp_path: Path) -> None:
    servers.lose_quorum()
    servers.run(6)
    restarted = SimulatedServers()
    for cluster in (servers, restarted):
        database = Database(HistoryConfig(str(tmp_path), 10**8), NO_FILTER)
        records = RecordStore(database, lambda: servers.now)
        cluster.features.health.incident_log.persist(records)
        await records.synchronize()
        await records.synchronize()
        await asyncio.wrap_future(database.close())
    restarted.run()
    assert restarted.health.incidents == servers.health.incidents != []
