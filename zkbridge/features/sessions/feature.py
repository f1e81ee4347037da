"""Set up session tracking: the ``sessions`` and ``session`` topics, session expiry, and the listing of watches."""

from collections.abc import Sequence
from functools import partial

from msgspec.structs import replace

from zkbridge.features.applications.feature import ApplicationsFeature, GroupChanges
from zkbridge.features.applications.names import find_changed_members
from zkbridge.features.ensemble.feature import EnsembleFeature
from zkbridge.features.events.log import EventLog
from zkbridge.features.sessions.commands import SessionExpiryCommands
from zkbridge.features.sessions.ended import EndedSessionLog
from zkbridge.features.sessions.registry import SessionRegistry
from zkbridge.features.sessions.removals import RemovalTracker
from zkbridge.features.sessions.topics import SessionTopics
from zkbridge.features.sessions.watches_query import WatchCommands
from zkbridge.features.znodes.feature import ZnodesFeature
from zkbridge.model.observations import Probe, SessionStatus, parse_hex
from zkbridge.model.transactions import Transaction, TransactionGap
from zkbridge.model.znode import parent_of
from zkbridge.protocol import calls
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.ensemble import Ensemble
from zkbridge.protocol.events import Event
from zkbridge.protocol.sessions import EndedSession, EndedSessions, ListSessions, ReadEndedSessions, SessionList
from zkbridge.protocol.znodes import Change
from zkbridge.runtime.command_helpers import validate_path
from zkbridge.runtime.context import Context
from zkbridge.runtime.services import Services
from zkbridge.runtime.signals import Phase, Signal
from zkbridge.storage.records import Collection, RecordStore


class SessionsFeature:
    """Track client sessions.

    Attributes:
        expiry_requested: Sent with the session and the user, just before Zooscope expires a session. A receiver can
            raise `CommandError` to prevent that.
    """

    def __init__(
        self, context: Context, applications: ApplicationsFeature, events: EventLog, ensemble: EnsembleFeature
    ) -> None:
        self._context = context
        self._applications = applications
        self.ended = EndedSessionLog(events)
        self.registry = SessionRegistry(ensemble.state, applications.names, self.ended)
        self.removals = RemovalTracker(context, events)
        self.registry.end_observed.connect(self.removals.on_session_end)
        self.topics = SessionTopics(
            tree=context.tree,
            registry=self.registry,
            names=applications.names,
            detector=applications.detector,
            chroot=context.chroot,
            has_hidden_paths=bool(context.hidden.hidden),
            protected_paths=context.protected,
            max_request_bytes=context.limits.packet_bytes.value,
        )
        self.churn = self.topics.churn
        self.expiry_requested: Signal[[int, str, Ms]] = Signal()
        self.expiry_requested.connect(self.registry.note_expiry_request, Phase.LATE)
        self.expiry_requested.connect(self._note_lock)

        inputs = context.inputs
        inputs.changes.connect(self._on_changes)
        inputs.session.connect(self._on_session)
        inputs.probes.connect(self._on_probes)
        inputs.tick.connect(self.topics.tick)
        inputs.clock_stepped.connect(self.registry.on_clock_step)
        inputs.server_metrics.connect(
            lambda report, now_ms: self.churn.add_counters(report.shift(-context.clock_steps_ms))
        )
        inputs.server_metrics.connect(self.topics.on_server_metrics)
        inputs.transactions.connect(self._on_transactions)
        inputs.probe_session.connect(lambda now_ms: self.churn.add_probe_session(context.to_monotonic(now_ms)))
        applications.names.managed_changed.connect(self._mark_dirty)
        applications.tree_reloaded.connect(self._mark_dirty)
        applications.groups_changed.connect(self._on_groups)
        ensemble.sampled.connect(self._update_churn)
        ensemble.probed.connect(self.registry.note_ensemble)
        self.registry.expired.connect(self._report_expiry)

        for name in ("sessions", "session"):
            context.topics.register(
                name,
                lambda topic, now_ms: self.topics.value(topic),
                depends_on=[self.topics.changed],
            )

    def attach(self, services: Services, records: RecordStore, znodes: ZnodesFeature) -> None:
        self.persist(records)
        services.dispatcher.register(calls.SESSIONS_LIST, partial(self._list_live, services, znodes))
        services.dispatcher.register(calls.SESSIONS_ENDED, self._read_ended)
        connection = services.connection
        expiry_commands = SessionExpiryCommands(
            connection.client,
            self.topics,
            self._context.tree,
            self.expiry_requested.send,
            connection.mirror.catch_up,
            connection.get_members,
            hidden=self._context.hidden,
            tls=connection.config.tls,
            identity=connection.config.credentials,
        )
        expiry_commands.expired.connect(self.registry.confirm_expiry_request)
        expiry_commands.register(services.dispatcher)
        watch_commands = WatchCommands(connection.client, connection.watch_reader, self.topics, connection.visibility)
        watch_commands.register(services.dispatcher)
        services.dispatcher.register_on_demand(
            calls.WATCHES_READ, partial(watch_commands.read_on_demand, znodes.job_reader)
        )

    def persist(self, records: RecordStore) -> None:
        ended = self.ended
        records.register(
            Collection(
                "ended-sessions",
                EndedSession,
                ended.list_records,
                ended.restore,
                lambda: ended.changed.count,
                ended.discard,
            )
        )

    async def _list_live(self, services: Services, znodes: ZnodesFeature, request: ListSessions) -> SessionList:
        if request.path:
            validate_path(request.path)
        if request.path and not request.after and not self._context.session.on_demand:
            await znodes.catch_up(request.path, request.allow_stale)
            self.topics.tick(services.clock())  # A new owner would otherwise be unknown until the next tick.
        return self.topics.list_sessions(request)

    async def _read_ended(self, query: ReadEndedSessions) -> EndedSessions:
        registry = self.registry
        lists_connections = registry.lists_connections and registry.has_responded
        return replace(self.ended.read(query), lists_connections=lists_connections, limitations=registry.missing)

    def _note_lock(self, session: int, user: str, now_ms: Ms) -> None:
        """List the expiry among a lock's events. `_on_groups` skips locks, because they change too often."""
        parents = sorted({parent_of(path) for path in self._context.tree.owners.get(session, ())})
        if path := next(filter(self._applications.detector.get, parents), None):
            self.registry.track(session, now_ms)
            self.registry.applications.setdefault(session, path)

    def _report_expiry(self, ended: EndedSession) -> None:
        self._context.event_observed.send(
            Event(
                "session-expired",
                ended.at,
                "user" if ended.user else "transactions",
                earliest=ended.earliest,
                session=ended.id,
                application=ended.application,
                name=ended.name,
                user=ended.user,
            )
        )

    def _on_transactions(self, transactions: Sequence[Transaction | TransactionGap], chroot: Path, now_ms: Ms) -> None:
        self.churn.add_transactions(transactions, self._context.to_monotonic(now_ms))
        self.registry.add_transactions(transactions, now_ms)

    def _on_groups(self, changes: GroupChanges, now_ms: Ms) -> None:
        for old, new in changes.values():
            if new is not None and new.kind not in ("", "lock"):
                for member in find_changed_members(old, new):
                    if member.session:
                        session = parse_hex(member.session)
                        self.registry.track(session, now_ms).has_ephemerals = True
                        if new.stable_names or session not in self.registry.applications:
                            self.registry.applications[session] = new.path

    def _mark_dirty(self, *_: object) -> None:
        self.topics.on_change()

    def _on_changes(self, changes: Sequence[Change], now_ms: Ms) -> None:
        for change in changes:
            self.topics.on_change(change.owner)
            is_deletion = change.kind == "deleted" and change.owner and not change.inferred
            if is_deletion and (tracked := self.registry.sessions.get(parse_hex(change.owner))):
                tracked.deleted_at = change.at

    def _on_session(self, status: SessionStatus, now_ms: Ms) -> None:
        self.topics.on_session(status)
        self.churn.set_streaming(
            status.uses_transaction_stream and status.is_serving, self._context.to_monotonic(now_ms)
        )

    def _on_probes(self, probes: tuple[Probe, ...], now_ms: Ms) -> None:
        self.topics.on_probes(probes, now_ms)
        if self._context.profile.names_members_by_host:
            self._applications.detector.name_members_by_host(self.registry.host)

    def _update_churn(self, ensemble: Ensemble | None, now_ms: Ms) -> None:
        # The "sessions" topic picks up the new churn figures the next time the servers are polled.
        servers = ensemble.servers.values() if ensemble is not None else ()
        self.churn.update(
            [server.id for server in servers if server.role not in ("down", "looking")],
            self._context.to_monotonic(now_ms),
        )
