"""Test server probes and metrics collection against a real ensemble."""

import time
from typing import Any

import msgspec
import pytest

from tests.integration.conftest import Factory
from tests.support.ensemble import RunningEnsemble, connected
from tests.support.mirror_harness import clock, running_mirror
from tests.support.polling import wait_for
from tests.support.stack import Stack
from tests.support.timeouts import TIMEOUT_SECONDS
from zkbridge.model.observations import Probe, ServerMetricsReport
from zkbridge.zookeeper import mntr
from zkbridge.zookeeper.probes import ServerProbes
from zkbridge.zookeeper.server_metrics import MAX_RESPONSE_BYTES, MetricsReader

pytestmark = pytest.mark.ensemble


async def test_probes_report_modes_sessions_and_expiries(ensemble: RunningEnsemble) -> None:
    server_probes = ServerProbes(lambda: ensemble.plan.members, clock)
    try:
        with ensemble.client(timeout=4.0) as client:
            session = client.client_id[0]
            probes = await server_probes.probe_all()
            deadline = time.monotonic() + TIMEOUT_SECONDS
            # Retry, because a newly started AdminServer is slow to answer its first request.
            while any(probe.missing_hint or probe.sessions is None for probe in probes) or not any(
                probe.expiries for probe in probes
            ):
                assert time.monotonic() < deadline, probes
                probes = await server_probes.probe_all()
            assert sorted(probe.mode for probe in probes) == ["follower", "follower", "leader"]
            (leader,) = [probe for probe in probes if probe.mode == "leader"]
            assert leader.version.startswith("3.")
            assert leader.zxid
            assert leader.missing_hint == ""
            assert [probe.expiries is None for probe in probes if probe.mode == "follower"] == [True, True]
            connections = {connection.session: connection for probe in probes for connection in probe.sessions or ()}
            assert connections[session].timeout_ms == 4_000
            now = clock()
            last_seen = connections[session].last_seen
            assert last_seen is not None
            assert now - 4_000 < last_seen <= now + 50
            assert leader.expiries is not None
            assert now < leader.expiries[session] < now + 4_000 + 2 * 2_000
    finally:
        await server_probes.close()


@pytest.mark.thorough
async def test_probe_rounds_run_periodically(ensemble: RunningEnsemble) -> None:
    rounds: list[float] = []
    server_probes = ServerProbes(lambda: ensemble.plan.members, clock)
    wait_for("all servers are serving", lambda: all(ensemble.mode(member.id) for member in ensemble.plan.members))

    class StopProbing(Exception):
        pass

    def on_probes(probes: tuple[Probe, ...]) -> None:
        rounds.append(time.monotonic())
        if len(rounds) == 3:
            raise StopProbing

    with pytest.raises(StopProbing):
        await server_probes.run(on_probes)
    assert 1.0 < rounds[2] - rounds[0] < 4.0


@pytest.mark.thorough
async def test_huge_top_level_name_does_not_stop_the_metrics(make_ensemble: Factory) -> None:
    ensemble = make_ensemble(1)
    with ensemble.client(timeout=20.0) as client:
        # The server repeats this name in ten metrics until it restarts.
        path = client.create("/" + "x" * 900_000)
        client.get(path)
        client.delete(path)
    assert len(ensemble.four_letter_word("mntr")) > MAX_RESPONSE_BYTES
    reader = MetricsReader(dict, clock, timeout_seconds=TIMEOUT_SECONDS)
    try:
        report = await reader.fetch_report(ensemble.plan.members[0])
    finally:
        await reader.close()
    assert report is not None
    assert (report.source, report.watches, report.ephemerals) == ("mntr", 0, 0)


@pytest.mark.thorough
async def test_metrics_are_read_from_mntr_and_admin_server(make_ensemble: Factory) -> None:
    ensemble = make_ensemble(3)
    server_probes = ServerProbes(lambda: ensemble.plan.members, clock)
    metrics_reader = MetricsReader(lambda: server_probes.responding_modes, clock)
    reports: dict[str, ServerMetricsReport] = {}
    try:
        with ensemble.client(timeout=4.0) as client:
            # Servers report metrics for each top-level znode, which makes the responses large.
            transaction = client.transaction()
            for index in range(2_000):
                transaction.create(f"/application-with-a-long-name-{index}")
            transaction.commit()
            client.create("/seen", ephemeral=True)
            client.get("/seen", watch=lambda event: None)
            for member in ensemble.plan.members:  # A follower may not have applied the writes yet.
                with connected(member.address) as local_client:
                    local_client.sync("/")
            await server_probes.probe_all()
            deadline = time.monotonic() + TIMEOUT_SECONDS
            while len(reports) < 3 or any(report.missing_metrics for report in reports.values()):
                assert time.monotonic() < deadline, reports
                await metrics_reader.poll(lambda report: reports.update({report.server: report}))
            assert all(report.source == "mntr" for report in reports.values())
            assert sum(report.watches or 0 for report in reports.values()) >= 1
            assert [report.ephemerals for report in reports.values()] == [1, 1, 1]
            assert all(report.data_size and report.open_files and report.max_files for report in reports.values())
            assert all(report.serving_since and report.serving_since < clock() for report in reports.values())
            (leader_report,) = [report for report in reports.values() if report.leading_since is not None]
            assert leader_report.followers == 2
            assert leader_report.outages is not None
            assert leader_report.outages.count >= 1
            assert all(report.elections is not None and report.elections.count for report in reports.values())
            assert leader_report.snapshot_at is not None
            assert leader_report.snapshot_at < clock() + 1_000
            # The server that handles the following requests must report their number and total latency.
            before = {server: report.requests for server, report in reports.items()}
            for _ in range(50):
                client.get("/seen")
                client.set("/seen", b"")
            await metrics_reader.poll(lambda report: reports.update({report.server: report}))
            increases = []
            for server, first in before.items():
                last = reports[server].requests
                assert first is not None
                assert last is not None
                assert last.total_ms >= first.total_ms
                increases.append(last.count - first.count)
            assert max(increases) >= 100
            # AdminServer's monitor command must report the same values as mntr.
            member = next(member for member in ensemble.plan.members if member.id == leader_report.server)
            assert member.admin_port is not None
            metrics = await metrics_reader._admin.get_metrics(member.host, member.admin_port)
            admin_report = mntr.build_report(member.id, clock(), "AdminServer", metrics)
            assert admin_report.followers == 2
            assert admin_report.ephemerals == 1
            assert admin_report.max_files == leader_report.max_files
            assert admin_report.leading_since is not None
            assert leader_report.leading_since is not None
            assert abs(admin_report.leading_since - leader_report.leading_since) < 1_000
    finally:
        await server_probes.close()
        await metrics_reader.close()


@pytest.mark.thorough
async def test_server_at_its_connection_limit_is_reported_as_up(make_ensemble: Factory) -> None:
    """Zooscope's own session uses the only allowed connection, so the server rejects probes.

    Zooscope can still tell that the server is up, either from its own session or from AdminServer.
    """
    ensemble = make_ensemble(1, maxClientCnxns="1")
    (member,) = ensemble.plan.members
    without_admin_port = msgspec.structs.replace(member, admin_port=None)
    probed_member = without_admin_port
    async with running_mirror(ensemble.hosts) as harness:
        server_probes = ServerProbes(lambda: (probed_member,), clock, session=harness.session)
        try:
            await harness.wait_until_live()
            (probe,) = await server_probes.probe_all()
            assert probe.mode == "mute"
            assert probe.zxid == harness.session.zxid
            assert "has reached its connection limit" in probe.reason
            without_session = ServerProbes(lambda: (without_admin_port,), clock)
            assert (await without_session.probe_all())[0].failure == "reset"
            await without_session.close()
            probed_member = member
            deadline = time.monotonic() + TIMEOUT_SECONDS
            while probe.mode != "leader":  # AdminServer's first answer takes a while.
                assert time.monotonic() < deadline
                (probe,) = await server_probes.probe_all()
            assert "has reached its connection limit" in probe.reason
            ensemble.kill(member.id)
            (probe,) = await server_probes.probe_all()
            assert probe.mode == ""
            assert probe.failure == "refused"
            assert probe.reason == "connection refused"
        finally:
            await server_probes.close()


@pytest.mark.thorough
async def test_admin_server_is_used_if_four_letter_words_are_not_whitelisted(make_ensemble: Factory) -> None:
    """The cluster whitelists only ``srvr``, and its AdminServer port is configured."""
    ensemble = make_ensemble(1, **{"4lw.commands.whitelist": "srvr"})
    with Stack(ensemble.hosts, ZOOSCOPE_ADMIN_PORT=str(ensemble.plan.members[0].admin_port)) as stack:
        async with stack.subscribe("ensemble", "servers") as live_client:

            def server_details() -> dict[str, Any]:
                by_server: dict[str, dict[str, Any]] = live_client.values.get("servers", {}).get("details", {})
                return next(iter(by_server.values()), {})

            await live_client.until(
                "AdminServer is the source", lambda: server_details().get("source") == "AdminServer"
            )
            details = server_details()
            assert "missing_sources" not in details
            assert details["max_open_files"] > 0
            assert details["snapshot_at"] > 0
            # The metrics can arrive before the first probe.
            await live_client.until(
                "the server is probed", lambda: live_client.values["servers"]["quorum"]["status"] == "1 of 1 up"
            )
            assert live_client.values["servers"]["quorum"]["verdict"] == "can lose none"
            # This hint comes from the probes, which query AdminServer independently of the metrics.
            await live_client.until(
                "the probes miss nothing",
                lambda: (
                    "ensemble" in live_client.values and live_client.values["ensemble"].get("limitations", "") == ""
                ),
            )
