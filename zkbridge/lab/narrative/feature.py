"""Pass the bridge's observations and the lab's process log to the event correlator."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import msgspec

from zkbridge.applications.feature import ApplicationsFeature, GroupChanges
from zkbridge.applications.names import ManagedClient
from zkbridge.ensemble.feature import EnsembleFeature
from zkbridge.lab.narrative.correlator import EventCorrelator, session_end_cause
from zkbridge.lab.narrative.log import EventLog
from zkbridge.lab.narrative.types import Event, MemberAbsent
from zkbridge.lab.records import ProcessRecord, is_node
from zkbridge.mirror.unlisted import Revocation, RevocationFilter
from zkbridge.model.observations import Probe, SessionStatus, parse_hex
from zkbridge.protocol.base import Hex, Ms, Path, Sources
from zkbridge.protocol.ensemble import LinkFault, Role
from zkbridge.protocol.groups import Group
from zkbridge.protocol.znodes import Change
from zkbridge.runtime.context import Context
from zkbridge.runtime.signals import Phase, Signal
from zkbridge.sessions.feature import SessionsFeature

MAX_DEFERRED_CHANGES = 5_000


def is_event_visible(visible: RevocationFilter, event: Event) -> bool:
    if isinstance(event, MemberAbsent):
        return visible.allows_group(event.group)
    return visible.allows(Sources.of([event.path, event.group]))


class NarrativeFeature:
    """Feed the correlator.

    Attributes:
        change_filters: Predicates for changes to ignore. A change that matches any of them creates no event.
        list_main_members: Returns the IDs of the current members of the main group (see `DiagramTopic.main_group`).
        events_changed: Sent after an event was added or amended, if no other signal would update the timeline.
        losses_changed: Sent when the cause of a leadership loss has become known.
        node_reported: Sent with each process log record about a node. The record's ``process_id`` identifies the node.
        quorum_reported: Sent after each input that can affect the quorum. By then, all events for that input exist.
    """

    def __init__(
        self, context: Context, applications: ApplicationsFeature, ensemble: EnsembleFeature, sessions: SessionsFeature
    ) -> None:
        self._context = context
        self._applications = applications
        self._ensemble = ensemble
        self._sessions = sessions
        profile = context.profile
        self.correlator = EventCorrelator(
            EventLog(profile.separate_group),
            context.started_at,
            applications.get_ephemerals,
            applications.names,
            None if profile.is_detailed else applications.detector.enclosing_application,
        )
        self.describe_links: Callable[[str], LinkFault] = lambda name: ""
        self.change_filters: list[Callable[[Change], bool]] = []
        self.list_main_members: Callable[[], set[str]] = set
        self.events_changed: Signal[[]] = Signal()
        self.losses_changed: Signal[[]] = Signal()
        self.node_reported: Signal[[ProcessRecord]] = Signal()
        self.quorum_reported: Signal[[]] = Signal()
        self._changed_groups: dict[Path, Group | None] = {}
        self._deferred_changes: list[Change] = []
        self._previous_session = context.session
        self._has_connected = False

        inputs = context.inputs
        applications.groups_changed.connect(self._on_groups)
        ensemble.roles_changed.connect(self._on_roles)
        ensemble.reconfigured.connect(self.correlator.on_reconfiguration)
        ensemble.restart_finished.connect(self.correlator.on_rolling_restart)
        inputs.changes.connect(self._on_changes)
        inputs.revocation.connect(self._on_read_access_lost)
        inputs.session.connect(self._on_session)
        inputs.probes.connect(self._on_probes)
        inputs.transactions.connect(lambda transactions, *_: self.correlator.losses.add_transactions(transactions))
        inputs.record.connect(self._on_record)
        inputs.tick.connect(self._on_tick)
        inputs.tick.connect(self._report_quorum, Phase.LATE)
        for signal in (
            inputs.changes,
            inputs.revocation,
            inputs.session,
            inputs.probes,
            inputs.commit_test,
            inputs.record,
        ):
            signal.connect(lambda _, now_ms: self._report_quorum(now_ms), Phase.LATE)
        self._report_quorum(context.started_at)

    def date_deletion(self, path: Path, deleted_at: Ms, zxid: Hex) -> None:
        """Set the time and zxid of the event for a deletion that happened before this bridge started."""
        self.correlator.date_deletion(path, deleted_at, zxid)
        self.events_changed.send()

    def _on_groups(self, changes: GroupChanges, now_ms: Ms) -> None:
        # The correlator needs the groups together with the znode changes that explain them, which arrive next.
        self._changed_groups.update({path: new for path, (_, new) in changes.items()})

    def _on_changes(self, changes: Sequence[Change], now_ms: Ms) -> None:
        if any(change.overloaded for change in changes):
            self._deferred_changes = []
            changes = ()
        self._report_tree([change for change in changes if not self._is_ignored(change)], now_ms)

    def _is_ignored(self, change: Change) -> bool:
        is_system_znode = f"{change.path}/".startswith("/zookeeper/")
        return is_system_znode or any(matches(change) for matches in self.change_filters)

    def _report_tree(self, changes: Sequence[Change], now_ms: Ms, *, is_initial: bool = False) -> None:
        """Pass on the changed groups and znodes. A change is deferred as long as its group's members are unknown."""
        ready: list[Change] = []
        deferred: list[Change] = []
        for change in (*self._deferred_changes, *changes):
            (deferred if self._applications.detector.is_pending(change.path) else ready).append(change)
        self._deferred_changes = deferred[-MAX_DEFERRED_CHANGES:]
        groups, self._changed_groups = self._changed_groups, {}
        if ready or groups or is_initial:
            self.correlator.on_tree_changes(ready, groups, now_ms, is_initial=is_initial)
            self._describe_nodes()
            self.events_changed.send()

    def _on_read_access_lost(self, revocation: Revocation, now_ms: Ms) -> None:
        visible = RevocationFilter(self._context.tree, revocation)
        self._deferred_changes = [change for change in self._deferred_changes if visible.allows(Sources([change.path]))]
        self._report_tree((), now_ms)
        self.correlator.log.retain(lambda event: is_event_visible(visible, event))

    def _on_session(self, status: SessionStatus, now_ms: Ms) -> None:
        previous = self._previous_session
        self._previous_session = status
        if self._ensemble.state.has_responded:
            self.correlator.on_server_response(status.since)
        if status.is_serving and (not previous.is_serving or previous.epoch != status.epoch):
            is_initial = not self._has_connected
            self._has_connected = True
            self._deferred_changes = []
            self._report_tree((), now_ms, is_initial=is_initial)
            self.correlator.on_connected(status.since, self.list_main_members(), is_initial=is_initial)
        elif previous.is_serving and not status.is_serving:
            self.correlator.on_disconnected(status.since)

    def _on_probes(self, probes: tuple[Probe, ...], now_ms: Ms) -> None:
        if self._ensemble.state.has_responded:
            self.correlator.on_server_response(now_ms)
        leader_sessions = (group.leader_session for group in self.correlator.groups.values() if group.leader_session)
        self.correlator.losses.add_probes(probes, leader_sessions)

    def _on_roles(self, role_changes: Sequence[tuple[str, Role, Role]], now_ms: Ms) -> None:
        state = self._ensemble.state
        if state.has_responded:
            self.correlator.on_server_response(now_ms)
            self.correlator.on_role_changes(role_changes, state.probes, state.epoch(), now_ms)

    def _report_quorum(self, now_ms: Ms) -> None:
        state = self._ensemble.state
        self.correlator.on_quorum(state.quorum(), state.leader, state.epoch(), state.quorum_lost_at, now_ms)
        self.quorum_reported.send()

    def _on_record(self, record: ProcessRecord, now_ms: Ms) -> None:
        self.correlator.on_record(record)
        if record.kind == "requested" and record.action == "session.expire":
            self._sessions.registry.note_expiry_request(parse_hex(record.session), record.actor, record.at)
        subject = record.to if record.kind in ("fault", "healed") and is_node(record.to) else record.process_id
        if is_node(subject):
            self._describe_nodes()
            self.node_reported.send(msgspec.structs.replace(record, process_id=subject))
        else:
            self._ensemble.changed.send()

    def _describe_nodes(self) -> None:
        """Tell the other features what the nodes have reported about their sessions."""
        for process in self.correlator.processes.values():
            if process.is_node and process.session:
                session_end = self.correlator.log.get(("session_ended", process.session))
                client = ManagedClient(
                    process.id,
                    process.timeout_ms,
                    process.requested_timeout_ms,
                    process.paused_at or process.exited_at,
                    session_end_cause(session_end) if session_end is not None else "",
                )
                self._applications.names.set_managed(process.session, client)

    def _on_tick(self, now_ms: Ms) -> None:
        self._report_tree((), now_ms)
        if self.correlator.losses.update(now_ms):
            self.losses_changed.send()
