"""Set up ensemble monitoring: the ``status``, ``ensemble`` and ``servers`` topics, and the ensemble commands."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import msgspec

from zkbridge.ensemble.accept_command import AcceptCommand
from zkbridge.ensemble.reconfig import ReconfigCommands
from zkbridge.ensemble.restart_commands import RestartCommands
from zkbridge.ensemble.rolling_restart import RestartPlan
from zkbridge.ensemble.servers_topic import ServerDetails
from zkbridge.ensemble.state import EnsembleState
from zkbridge.ensemble.status_topic import ChangeRates, OverheadMeter, add_foreign_addresses, build_status, mark_stale
from zkbridge.model.members import MembershipChange
from zkbridge.model.observations import MirrorOverhead, Probe, ServerMetricsReport, SessionStatus, format_address
from zkbridge.narrative.process import Process
from zkbridge.protocol.base import Ms
from zkbridge.protocol.ensemble import Ensemble, LastSeen, LeaderTerm, LinkFault, Role, Servers
from zkbridge.protocol.problems import HealthStatus
from zkbridge.protocol.status import Status
from zkbridge.protocol.topics import Topic
from zkbridge.protocol.znodes import Change
from zkbridge.runtime.context import Context
from zkbridge.runtime.services import Services
from zkbridge.runtime.signals import Phase, Signal
from zkbridge.storage.records import Collection, RecordStore
from zkbridge.zookeeper.discovery import LeaderCheck


class EnsembleFeature:
    """Track the servers and the quorum.

    Attributes:
        describe_links: Returns the state of a process's network links, or '' if they are normal or not known.
        get_link_fault_start: Returns when the fault on a process's network links began, or None.
        changed: Sent when the state of a server may have changed.
        roles_changed: Sent with the ID, the old role and the new role of each server whose role has changed.
        reconfigured: Sent when the membership has changed.
        restart_finished: Sent with the restarted servers and the user when a rolling restart is complete.
        probed: Sent with the ensemble after each round of probes.
        sampled: Sent once per second with the ensemble, or with None before the first probe.
    """

    reconfig_commands: ReconfigCommands

    def __init__(self, context: Context) -> None:
        self._context = context
        self.processes: dict[str, Process] = {}
        self.state = EnsembleState(context.profile.tick_ms, self.processes)
        self.restart_plan = RestartPlan(is_automatic=context.profile.is_managed)
        self.change_rates = ChangeRates()
        self.describe_links: Callable[[str], LinkFault] = lambda name: ""
        self.get_link_fault_start: Callable[[str], Ms | None] = lambda name: None
        self.changed: Signal[[]] = Signal()
        self.roles_changed: Signal[[Sequence[tuple[str, Role, Role]], Ms]] = Signal()
        self.reconfigured: Signal[[MembershipChange, Ms]] = Signal()
        self.restart_finished: Signal[[Sequence[str], str, Ms]] = Signal()
        self.probed: Signal[[Ensemble, Ms]] = Signal()
        self.sampled: Signal[[Ensemble | None, Ms]] = Signal()
        self._status_changed: Signal[[]] = Signal()
        self._server_details = ServerDetails(self.state, context.started_at)
        self._overhead_meter = OverheadMeter()
        self._history_end: tuple[int, Ms] | None = None
        self._health: HealthStatus = "unknown"
        self._sampled_second = 0

        inputs = context.inputs
        # Create server events in the early phase, because later session and group events refer to them as causes.
        inputs.session.connect(self._note_response, Phase.EARLY)
        inputs.probes.connect(self._on_probes, Phase.EARLY)
        inputs.tick.connect(self._update_roles, Phase.EARLY)
        inputs.session.connect(self._on_session)
        inputs.changes.connect(self._count_changes)
        inputs.commit_test.connect(self._on_commit_test)
        inputs.server_metrics.connect(self._on_server_metrics)
        inputs.foreign_addresses.connect(self._on_foreign_addresses)
        inputs.overhead.connect(self._on_overhead)
        inputs.probes.connect(self._finish_probe_round, Phase.LATE)
        inputs.tick.connect(self._sample, Phase.LATE)

        server_dependencies = (self.changed, inputs.server_metrics)
        context.topics.register("ensemble", self._build_ensemble, depends_on=server_dependencies)
        context.topics.register("servers", self._build_servers, depends_on=server_dependencies)
        context.topics.register(
            "status",
            self._build_status,
            depends_on=[inputs.changes, inputs.revocation, inputs.session, self.changed, self._status_changed],
        )

    def attach(self, services: Services, records: RecordStore) -> None:
        self.persist(records)
        connection = services.connection
        dispatcher = services.dispatcher
        self.reconfig_commands = ReconfigCommands(connection.client, connection.read_ensemble, connection.config.tls)
        self.reconfig_commands.register(dispatcher)
        AcceptCommand(connection.mirror.accept_data_loss).register(dispatcher)
        restarts = RestartCommands(self.restart_plan, connection.read_ensemble, dispatcher.dispatch, services.clock)
        restarts.register(dispatcher)
        if self.restart_plan.is_automatic:
            services.tasks.append(restarts.run)
        leader_check = LeaderCheck(
            self.state.followers_of_unresponsive_leader,
            lambda can_commit: self._context.inputs.commit_test.send_robust(can_commit, services.clock()),
            connection.config.tls,
            connection.report_probe_session,
        )
        self.changed.connect(leader_check.wake)
        services.tasks.append(leader_check.run)

    def persist(self, records: RecordStore) -> None:
        """Keep the leader terms and the last seen zxids across restarts."""
        history = self._server_details.leader_history
        records.register(
            Collection("ensemble-terms", LeaderTerm, history.list_records, history.restore, lambda: self.changed.count)
        )
        last_seen = self.state.last_seen
        records.register(
            Collection(
                "ensemble-zxids", LastSeen, last_seen.list_records, last_seen.restore, lambda: self.changed.count
            )
        )

    def set_history_end(self, zxid: int, at: Ms) -> None:
        """Record where the history from earlier runs ends. The status reports this if the tree cannot be loaded."""
        self._history_end = (zxid, at)
        self._status_changed.send()

    def set_health(self, health: HealthStatus) -> None:
        if health != self._health:
            self._health = health
            self._status_changed.send()

    def _build_ensemble(self, topic: Topic, now_ms: Ms) -> Ensemble:
        return self.state.value(now_ms, self.describe_links, self.get_link_fault_start)

    def _build_servers(self, topic: Topic, now_ms: Ms) -> Servers:
        return msgspec.structs.replace(self._server_details.value(now_ms), restart=self.restart_plan.value)

    def _build_status(self, topic: Topic, now_ms: Ms) -> Status:
        context = self._context
        status = build_status(
            context.session,
            self.state.quorum() if self.state.has_probes else None,
            self.state.quorum_lost_at,
            context.name,
            context.profile.is_managed,
            len(context.tree),
            self.change_rates,
            self._overhead_meter.value,
            now_ms,
        )
        problem = add_foreign_addresses(status.problem, self.state.foreign_addresses)
        return msgspec.structs.replace(
            mark_stale(status, context.session, self._history_end),
            chroot=context.chroot,
            problem=problem,
            health=self._health,
        )

    def _note_response(self, status: SessionStatus, now_ms: Ms) -> None:
        """Start the ensemble's timeline once a server has identified itself as ZooKeeper."""
        if status.epoch or (status.problem is not None and status.problem.code == "no-quorum"):
            self.state.note_response()

    def _on_session(self, status: SessionStatus, now_ms: Ms) -> None:
        is_writable = status.state in ("live", "catching-up")
        if self.state.has_writable_session != is_writable:
            self.state.has_writable_session = is_writable
            self._report_roles(self.state.update_roles(now_ms), now_ms)
            self.changed.send()

    def _on_probes(self, probes: tuple[Probe, ...], now_ms: Ms) -> None:
        role_changes = self.state.add_probes(probes, now_ms)
        if self.state.membership_change is not None:
            probed_at = max((probe.at for probe in probes), default=now_ms)
            self.reconfigured.send(self.state.membership_change, probed_at)
        self._report_roles(role_changes, now_ms)
        self._server_details.on_round(now_ms)
        self.changed.send()

    def _finish_probe_round(self, probes: tuple[Probe, ...], now_ms: Ms) -> None:
        ensemble = self.state.value(now_ms)
        has_completed = self.restart_plan.update(ensemble, self.state.is_outage_confirmed, now_ms)
        restart = self.restart_plan.value
        if has_completed and restart is not None:
            restarted = [server_id for server_id, server in restart.servers.items() if server.state == "restarted"]
            self.restart_finished.send(restarted, restart.user, now_ms)
        self.probed.send(ensemble, now_ms)

    def _count_changes(self, changes: Sequence[Change], now_ms: Ms) -> None:
        # Inferred changes are left out of the rate, because it is not known when they happened.
        timed_changes = (change for change in changes if not change.inferred and change.kind not in ("gap", "children"))
        self.change_rates.add(sum(change.writes for change in timed_changes), now_ms)

    def _on_commit_test(self, can_commit: bool, now_ms: Ms) -> None:
        self.state.record_commit_test(can_commit)
        self._report_roles(self.state.update_roles(now_ms), now_ms)
        self.changed.send()

    def _on_server_metrics(self, report: ServerMetricsReport, now_ms: Ms) -> None:
        self._server_details.add_details(report)
        self.state.add_leader_report(report)
        self.restart_plan.add_report(report)

    def _on_foreign_addresses(self, addresses: Sequence[tuple[str, int]]) -> None:
        formatted = [format_address(*address) for address in addresses]
        if formatted != self.state.foreign_addresses:
            self.state.foreign_addresses = formatted
            self.changed.send()

    def _on_overhead(self, overhead: MirrorOverhead, now_ms: Ms) -> None:
        if self._overhead_meter.update(overhead, now_ms):
            self._status_changed.send()

    def _update_roles(self, now_ms: Ms) -> None:
        if not self.state.is_steady(now_ms) and (role_changes := self.state.update_roles(now_ms)):
            self._report_roles(role_changes, now_ms)
            self.changed.send()

    def _sample(self, now_ms: Ms) -> None:
        second = int(now_ms // 1000)
        if second == self._sampled_second:
            return
        self._sampled_second = second
        self.sampled.send(self.state.value(now_ms) if self.state.has_probes else None, now_ms)
        if self.change_rates.recent_counts(now_ms) or self._context.session.znodes_read:
            self._status_changed.send()

    def _report_roles(self, role_changes: list[tuple[str, Role, Role]], now_ms: Ms) -> None:
        if role_changes:
            self.roles_changed.send(role_changes, now_ms)
