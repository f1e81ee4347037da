"""The bridge process. It connects its parts: session > mirror > tree > cluster state > topics > web processes."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
import signal
import time
import uuid
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import IO, Literal

import msgspec

from zkbridge.alerts.commands import AlertCommands
from zkbridge.alerts.notifier import MonitoringConfig, MonitoringService
from zkbridge.alerts.sender_election import SenderElection
from zkbridge.cluster_state import ClusterState
from zkbridge.ensemble.accept_command import AcceptCommand
from zkbridge.ensemble.reconfig import ReconfigCommands
from zkbridge.ensemble.restart_commands import RestartCommands
from zkbridge.history.change_recorder import ChangeRecorder, HistoryConfig
from zkbridge.history.frame_recorder import FrameRecorder
from zkbridge.history.messages import MIN_RECONCILED_NUMBER, ReadChanges
from zkbridge.history.playback_queries import PlaybackCommands
from zkbridge.history.point_in_time import PointInTimeCommands
from zkbridge.history.queries import ACL_CHECK_TIMEOUT_SECONDS, HistoryCommands, ValueAccess
from zkbridge.history.session_activity import SessionActivityCommands
from zkbridge.history.tree_playback import TreePlaybackCommands
from zkbridge.history.usage import UsageCommands
from zkbridge.history.visible_history import VisibleHistory
from zkbridge.lab.bridge_commands import LabCommands
from zkbridge.lab.classroom.commands import register_classroom_commands
from zkbridge.lab.client import BridgeLab
from zkbridge.lab.description import LabDescription
from zkbridge.lab.scenarios.engine import build_engine
from zkbridge.lab.server_commands import LabServerCommands
from zkbridge.lab.workload.commands import WorkloadCommands
from zkbridge.mirror.change_log import ChangeLog
from zkbridge.mirror.mirror import Mirror
from zkbridge.mirror.tree import Tree
from zkbridge.mirror.unlisted import Revocation
from zkbridge.model.connect_string import ConnectString
from zkbridge.model.dynamic_config import parse_config
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.model.members import with_admin_port
from zkbridge.model.observations import (
    ListedWatches,
    Member,
    Probe,
    ServerMetricsReport,
    SessionStatus,
    format_hex,
    parse_hex,
)
from zkbridge.model.process_log import ProcessRecord
from zkbridge.model.seen_clients import ClientTrace
from zkbridge.model.transactions import Transaction, TransactionGap
from zkbridge.model.visibility import Visibility
from zkbridge.overview.commands import DismissCommand
from zkbridge.protocol.base import CommandError, Ms, Problem, Sources
from zkbridge.protocol.classroom import Classroom
from zkbridge.protocol.clusters import DEFAULT_PREVIEW_BYTES, Bridges, Cluster
from zkbridge.protocol.ensemble import Ensemble
from zkbridge.protocol.frames import Hello
from zkbridge.protocol.groups import Node
from zkbridge.protocol.scenarios import Scenarios
from zkbridge.protocol.status import Status
from zkbridge.protocol.topics import Topic, parse_topic
from zkbridge.protocol.znodes import Change
from zkbridge.runtime.dispatcher import Dispatcher
from zkbridge.runtime.server import StreamServer
from zkbridge.runtime.subscriptions import Values
from zkbridge.sessions.commands import SessionExpiryCommands
from zkbridge.sessions.watches_query import WatchCommands
from zkbridge.tracing import feed
from zkbridge.znodes.acl_recheck import AclRecheck
from zkbridge.znodes.batch_writes import BatchWriteCommands
from zkbridge.znodes.commands import ZnodeCommands
from zkbridge.znodes.impersonation import ImpersonationCommand
from zkbridge.znodes.search import SearchStep, SearchTopics
from zkbridge.znodes.search_query import SearchCommand
from zkbridge.znodes.subtree_reader import SubtreeReadCommands
from zkbridge.znodes.write_outcome import WriteOutcomeCommand
from zkbridge.znodes.znode_topic import PreviewLoader, RedactionMarker
from zkbridge.zookeeper.auth import ClusterCredentials
from zkbridge.zookeeper.command_client import CommandClient
from zkbridge.zookeeper.discovery import Discovery, LeaderCheck
from zkbridge.zookeeper.filter import SessionFilter
from zkbridge.zookeeper.learner import LeaderAddress, Learner, LearnerError
from zkbridge.zookeeper.probes import ServerProbes
from zkbridge.zookeeper.requests import CONFIG_PATH
from zkbridge.zookeeper.server_metrics import MetricsReader
from zkbridge.zookeeper.session import Session, ZooKeeperError
from zkbridge.zookeeper.tls import TlsContext
from zkbridge.zookeeper.watches import WatchListing, WatchReader

FOLLOW = 0.025
"""Seconds between two reads of the lab's records. They are also read after each change of the tree, before it is
shown."""

TICK = 0.2
QUIET = 10.0
"""Seconds between two log lines about a cluster state that fails."""

GAUGED = 2.0
"""Seconds between two measurements of the lab's processes."""

WATCHES_ASKED = 1.0
"""Seconds between two questions to a lab's servers about their watches."""

LOOKED = 1.0
"""Seconds between two checks whether something that pages show must be read again."""

HELD = 2.0
"""Seconds that a page waits for this. Then it gets the topic without data."""

NAMING = frozenset({"groups", "diagram", "summary", "timeline", "sessions", "session", "changes"})
"""Topics that show names of clients, or what is said of systems."""

WHOLE = 8
"""Znodes whose whole data are read at once for systems."""

SHOWN = 0.03
"""Seconds between two updates of search results."""

END = 0.8
"""Seconds that ending may take."""


class ReadAlong(msgspec.Struct, frozen=True):
    """Where clients connect whose requests Zooscope reads along, and the Unix socket at which it is told of them."""

    address: str
    socket: Path


Arrived = Callable[[str, int, bytes], None]
"""Takes a znode's path, the transaction that wrote its data, and these."""

NOWHERE = HistoryConfig()

_STATUS, _ENSEMBLE = parse_topic("status"), parse_topic("ensemble")

logger = logging.getLogger(__name__)


def clock() -> Ms:
    return time.time() * 1000


async def search(sought: asyncio.Event, next_look: Callable[[], SearchStep | None], wake: Callable[[], None]) -> None:
    """Run the searches step by step whenever ``sought`` is set, and call ``wake`` when there are results. Each step
    runs in a thread, because a single znode can take long. The tree is used only between the steps."""
    while True:
        await sought.wait()
        sought.clear()
        shown = 0.0
        while (look := next_look()) is not None:
            await asyncio.to_thread(look.run, time.thread_time)
            look.finish()
            await asyncio.sleep(look.duration_seconds / 2)  # for all else that is to be done
            if time.monotonic() - shown > SHOWN:
                shown = time.monotonic()
                wake()
        wake()


class Bridge:
    """Construct it, then call `run`; `stop` ends it. ``lab`` is None if no lab started the cluster. ``preview`` is how
    many bytes of each znode's data are kept, one of `zkbridge.protocol.clusters.PREVIEWS`. ``tls`` and ``identity`` say
    how to connect to servers. ``hidden`` is what nobody sees. ``admin_port`` is the port of AdminServer on every
    server, or 0. ``allowed`` says whether the cluster may be changed, and ``kept`` where changes are recorded.
    ``learner`` is that of `zkbridge.protocol.clusters.Cluster`; a lab always has one. ``lens`` is None if there is no
    address for clients, and ``bridges`` if no web process runs on another host."""

    def __init__(
        self,
        hosts: ConnectString,
        socket: Path,
        name: str,
        lab: LabDescription | None,
        preview: int = DEFAULT_PREVIEW_BYTES,
        tls: TlsContext | None = None,
        identity: ClusterCredentials | None = None,
        hidden: PathFilter = NO_FILTER,
        admin_port: int = 0,
        monitoring: MonitoringConfig | None = None,
        allowed: bool = False,
        kept: HistoryConfig = NOWHERE,
        learner: Literal["", "plain", "tls"] = "",
        lens: ReadAlong | None = None,
        bridges: Bridges | None = None,
    ) -> None:
        self._admin_port = admin_port or None
        self._lens = lens
        self._ordering = set[asyncio.Task[None]]()
        """Orders to the process that reads clients, which are on their way."""
        self._name, self._run = name, uuid.uuid4().hex[:12]
        self._lab = BridgeLab(lab, self._on_hosts) if lab is not None else None
        self._tree, self._log = Tree(), ChangeLog()
        self._hidden = hidden
        self._visibility = Visibility(hidden, self._tree)
        self._session = Session(hosts, clock, tls=tls, credentials=identity, hidden=hidden)
        self._may_read = (identity or ClusterCredentials(Cluster(""))).make_read_check()
        if self._lab is not None:
            self._may_read = lambda acl: True  # by the super user
        self._learner = self._learner_for(learner, tls)
        self._mirror = Mirror(
            self._session,
            self._tree,
            self._log,
            clock,
            preview_bytes=preview,
            hidden_parents=hidden.parents,
            is_stream_available=self._leader_tells,
            may_read=self._may_read,
            on_changes=self._on_changes,
            on_session=self._on_session,
            on_protected=self._on_protected,
        )
        self._discovery = Discovery(
            lambda: self._mirror.config,
            lambda: hosts if lab is None else self._session.hosts,
            self._session,
            self._tree,
            tls,
            identity,
            on_probe_session=self._on_probe_session,
        )
        if lab is None:
            self._session.admission_check = self._discovery.check_admission
        self._leader_check = LeaderCheck(
            lambda: self._cluster_state.doubted, self._on_pulse, tls, self._on_probe_session
        )
        self._server_probes = ServerProbes(
            self._members,
            clock,
            needs_fast_probes=lambda: not self._mirror.is_live,
            tls=tls,
            session=self._session,
            confirm=self._discovery.confirm if lab is None else None,
        )
        self._metrics_reader = MetricsReader(lambda: self._server_probes.responding_modes, clock, tls=tls)
        self._filter = SessionFilter(hidden, hosts)
        self._resumes = lab is not None
        """Whether the leader is asked for what happened between two runs. A lab's bridge may read everything."""
        self._sought = asyncio.Event()
        monitoring = monitoring or MonitoringConfig(name)
        facts = hidden.filter_lab_info(self._lab.facts) if self._lab is not None else None
        self._cluster_state = ClusterState(
            self._tree,
            self._log,
            name,
            facts,
            clock(),
            monitoring.rules,
            cpu_clock=time.thread_time,
            chroot=self._session.hosts.chroot,
            has_hidden_paths=bool(hidden.hidden),
        )
        # What a page is shown passes through all of these, from the cluster state to the stream.
        source = RedactionMarker(self._cluster_state, hidden) if hidden.redacted else self._cluster_state
        self._previews = PreviewLoader(source, lambda path: self._want(path, self._previews.store))
        self._searches = SearchTopics(self._previews, self._tree, preview, self._sought.set)
        self._looked_at = asyncio.Event()
        self._access_check = AclRecheck(self._searches, self._shown, self._looked_at.set)
        election = (
            SenderElection(monitoring.election, self._session, self._mirror, self._tree, clock)
            if monitoring.election
            else None
        )
        self._monitoring = MonitoringService(monitoring, self._cluster_state, hidden, clock, election)
        self._recorder = ChangeRecorder(
            kept,
            self._tree,
            self._mirror,
            hidden,
            clock,
            observed_until=lambda: clock() if self._leader_tells() else self._mirror.current_as_of,
            session_name=self._cluster_state.called,
            report_problem=lambda problem: self._on_recorder("changes", problem),
            wait_for_pending_events=self._mirror.wait_until_applied,
            is_streaming=self._leader_tells,
            describe_client=self._cluster_state.client,
            resume_state=lambda: self._learner.checkpoint if self._learner is not None and self._resumes else b"",
        )
        self._unrecorded: dict[str, Problem | None] = {}
        values = Values(self._access_check, self._release, self._access_check.ready)
        self._recording = FrameRecorder(
            kept,
            values,
            hidden,
            clock,
            lambda problem: self._on_recorder("topics", problem),
            self._cluster_state.marks.collect,
            lab=lab is not None,
            list_sources=self._cluster_state.list_sources,
        )
        self._lists = WatchReader(self._members, clock, tls, lambda: self._session.zxid, self._on_watches)
        self._dispatcher = Dispatcher(allow_changes=allowed)
        self._engine = build_engine(
            self._cluster_state.value,
            self._dispatcher.dispatch,
            clock,
            lambda: Session(self._session.hosts, clock, tls=tls, credentials=identity),
            self._members,
            self._on_scenarios,
            self._write,
            self._lock_scenarios,
            self._cut_off,
            tick_ms=lab.tick_ms if lab is not None else 0,
            hidden=bool(hidden),
        )
        self._restarts = RestartCommands(
            self._cluster_state.restart_plan, self._ensemble, self._dispatcher.dispatch, clock
        )
        self._workload: WorkloadCommands | None = None
        self._register_commands(lab, preview, tls, identity, allowed)
        self._reading: dict[tuple[str, Arrived], asyncio.Task[None]] = {}
        self._server = StreamServer(
            socket,
            values,
            hello=self._hello,
            epoch=lambda: self._tree.epoch,
            answer=self._dispatcher.dispatch,
            clock=clock,
            bridges=bridges,
        )
        self._problem: Problem | None = None
        self._failed = -QUIET
        self._state = ""
        self._has_read_tree = False
        self._stop = asyncio.Event()

    def _learner_for(self, kind: Literal["", "plain", "tls"], tls: TlsContext | None) -> Learner | None:
        hearing = partial(Learner, self._quorum_port, self._on_heard, self._may_read, on_problem=self._on_learner)
        if self._lab is not None:
            return hearing(create_sasl_exchange=self._lab.read_quorum_login, max_replay_seconds=math.inf)
        return hearing(tls=tls if kind == "tls" else None) if kind else None

    def _register_commands(
        self,
        lab: LabDescription | None,
        preview: int,
        tls: TlsContext | None,
        identity: ClusterCredentials | None,
        allowed: bool,
    ) -> None:
        asker = CommandClient(
            self._session,
            self._standing,
            clock,
            lambda: [(member.host, member.port) for member in self._server_probes.responding_modes],
            tls,
            lambda who, zxid: self._recorder.attribute_to_user(who, zxid, self._session.id),
        )
        state = self._cluster_state
        tree = self._tree
        hidden = self._hidden
        mirror = self._mirror
        dispatcher = self._dispatcher
        sessions = state.session_topics
        rights = ValueAccess(tree, hidden, mirror.recheck)
        history = VisibleHistory(self._recorder, tree, self._visibility, mirror.recheck, state.called)
        subtrees = SubtreeReadCommands(asker, tree, mirror.catch_up, hidden)
        reconfig = ReconfigCommands(asker, self._ensemble, tls)

        def find_node(node_id: str) -> Node | None:
            return state.find_node(node_id, clock())

        subtrees.register(dispatcher)
        reconfig.register(dispatcher)
        self._restarts.register(dispatcher)
        ZnodeCommands(asker, hidden, allow_changes=allowed).register(dispatcher)
        ImpersonationCommand(asker, hidden, tls).register(dispatcher)
        WriteOutcomeCommand(asker).register(dispatcher)
        SearchCommand(asker, tree, preview, subtrees.catch_up).register(dispatcher)
        BatchWriteCommands(asker).register(dispatcher)
        SessionExpiryCommands(
            asker, sessions, tree, self._note, mirror.catch_up, self._members, hidden=hidden, tls=tls, identity=identity
        ).register(dispatcher)
        HistoryCommands(history, rights).register(dispatcher)
        PointInTimeCommands(history, rights, state.lines, state.called).register(dispatcher)
        TreePlaybackCommands(self._recorder, asker, hidden, state.lines, state.called, state.get_name_sources).register(
            dispatcher
        )
        PlaybackCommands(self._recording, lambda: rights.refresh(state.used, ACL_CHECK_TIMEOUT_SECONDS)).register(
            dispatcher
        )
        UsageCommands(history, tree, hidden, clock, sessions.known_sessions, self._session.hosts.chroot).register(
            dispatcher
        )
        SessionActivityCommands(history, sessions, hidden).register(dispatcher)
        WatchCommands(asker, self._lists, sessions, self._visibility).register(dispatcher)
        AcceptCommand(mirror.accept_data_loss).register(dispatcher)
        AlertCommands(self._monitoring, state.alert_monitor.alerts, hidden).register(dispatcher)
        DismissCommand(find_node, lambda node_id: state.dismiss(node_id, clock()), self._note, clock).register(
            dispatcher
        )
        if lab is not None and self._lab is not None:
            servers = LabServerCommands(reconfig, self._lab.client, self._ensemble, self._say)
            LabCommands(state, find_node, self._lab.client, self._write, clock, servers).register(dispatcher)
            register_classroom_commands(dispatcher, self._lab.classroom)
            self._engine.register(dispatcher)
            self._workload = WorkloadCommands(asker, lab.guarded, hidden)
            self._workload.register(dispatcher)

    def stop(self) -> None:
        """End soon, cleanly."""
        self._stop.set()

    async def run(self) -> None:
        """Serve until `stop`, SIGTERM or SIGINT. Raise `publisher.server.CannotListen` when that cannot begin."""
        loop = asyncio.get_running_loop()
        for number in (signal.SIGTERM, signal.SIGINT):
            loop.add_signal_handler(number, self.stop)
        self.follow()
        self._monitoring.open()
        await self._server.open()
        tasks = [
            asyncio.create_task(work)
            for work in (
                self._session.run(),
                self._mirror.run(),
                self._server_probes.run(self._on_probes),
                self._metrics_reader.run(self._on_details),
                self._following(),
                self._ticking(),
                search(self._sought, self._searches.next_step, self._found),
                self._checking(),
                self._leader_check.run(),
                self._discovery.run(self._on_discovery) if self._lab is None else self._asking_for_watches(),
                self._gauging(),
                *([self._lab.follow_classroom(self._on_class), self._restarts.run()] if self._lab is not None else []),
                *([self._workload.run()] if self._workload is not None else []),
                self._recorder.run(),
                self._recalling(),
                self._recording.run(),
                *([self._hearing_leader(self._learner)] if self._learner is not None else []),
                *([self._reading_along(self._lens)] if self._lens is not None else []),
                *(
                    [self._reading_nodes(self._lab.trace_socket)]
                    if self._lab is not None and self._lab.trace_socket
                    else []
                ),
                *self._monitoring.create_coroutines(),
            )
        ]
        stopping = asyncio.create_task(self._stop.wait())
        try:
            done, _ = await asyncio.wait([*tasks, stopping], return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                task.result()
        finally:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(END):
                    await asyncio.gather(
                        self._server.close(), self._session.close(), self._engine.close(), return_exceptions=True
                    )
            rest = [*tasks, stopping, *self._reading.values()]
            for task in rest:
                task.cancel()
            await asyncio.gather(*rest, return_exceptions=True)
            self._monitoring.close()
            if self._lab is not None:
                self._lab.close()

    def follow(self) -> bool:
        """Read new records of the lab; True if there were any."""
        records = self._lab.read_new() if self._lab is not None else []
        for record in records:
            if record.path and self._hidden.hides(record.path):
                continue
            with self._safely():
                self._cluster_state.on_record(record, clock())
                self._engine.on_record(record)
        if not records:
            self._engine.on_log_replayed()
        return bool(records)

    def step(self) -> None:
        """Tell the cluster state that time has passed."""
        with self._safely():
            self._cluster_state.on_costs(self._mirror.overhead, clock())
            self._cluster_state.tick(clock())
            self._read_whole()
            self._engine.tick()
        self._server.wake()

    async def _following(self) -> None:
        while True:
            await asyncio.sleep(FOLLOW)
            if self.follow():
                self._server.wake()

    async def _ticking(self) -> None:
        while True:
            await asyncio.sleep(TICK)
            self.step()

    async def _hearing_leader(self, learner: Learner) -> None:
        """Hear the leader. It first tells what happened since an earlier run."""
        if self._resumes and (earlier := await self._recorder.wait_for_resume_info()).resume_state:
            absolute = self._session.hosts.to_absolute
            learner.resume(earlier.resume_state, {absolute(path): owner for path, owner in earlier.owners.items()})
        await learner.run()

    async def _gauging(self) -> None:
        while self._lab is not None:
            with self._safely():
                self._cluster_state.on_usage(self._lab.usage())
            self._server.wake()
            await asyncio.sleep(GAUGED)
        await asyncio.Event().wait()

    async def _recalling(self) -> None:
        """Ask the history for what went before this process began."""
        await self._recorder.reconciled.wait()
        for path in self._cluster_state.unseen:
            with contextlib.suppress(CommandError):
                for row in (await self._recorder.read(ReadChanges(path, kind="deleted", latest=True, limit=1))).rows:
                    if row.number < MIN_RECONCILED_NUMBER:  # it was heard, and not found later
                        with self._safely():
                            self._cluster_state.recalled(path, row.time_ms, format_hex(row.zxid))
        self._server.wake()
        await asyncio.Event().wait()

    async def _checking(self) -> None:
        """Read what pages show again and again: whether that is allowed, no event tells."""
        while True:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(LOOKED):  # before Python 3.12 wait_for can swallow a cancellation
                    await self._looked_at.wait()
            self._looked_at.clear()
            due, found = self._access_check.due_paths(clock()), self._searches.unverified
            if due or found:
                read = False
                with contextlib.suppress(TimeoutError):  # a tree that is read anew may take long
                    async with asyncio.timeout(HELD):
                        read = await self._mirror.check_requested(due | {path for path in found if path in self._tree})
                self._access_check.finish_check(due, succeeded=read)
                if read:
                    self._searches.mark_verified(found)
                self._server.wake()

    async def _asking_for_watches(self) -> None:
        """Ask the servers of a lab who watches what, while a stage shows a client that does not report its own watches.
        Other servers are asked only when a person wants to know: they have to go through all of their watches."""
        while True:
            await asyncio.sleep(WATCHES_ASKED)
            if self._cluster_state.strangers:
                with self._safely():
                    await self._lists.get_listing(max_age_ms=0)

    def _shown_of_clients(self, path: str) -> str | None:
        """A path as pages have it; None if they do not have it."""
        found = self._session.hosts.to_relative(path)
        return None if found is None or self._hidden.hides(found) else found

    async def _cut_off(self, session: str) -> None:
        """Break the connection of a client that connects through Zooscope."""
        if self._lens is not None:
            await feed.send_command(self._lens.socket, feed.ProxyCommand(disconnect_session=parse_hex(session)))

    async def _reading_nodes(self, seen: Path) -> None:
        """Learn from the relay what the lab's nodes ask."""

        def take(client: ClientTrace) -> None:
            with self._safely():
                self._cluster_state.on_node(client.map_paths(self._shown_of_clients))
            self._server.wake()

        await feed.follow_feed(seen, feed.ProxyCommand, take)

    async def _reading_along(self, lens: ReadAlong) -> None:
        """Learn from the proxy what clients ask that connect there."""

        def begin() -> feed.ProxyCommand:
            self._cluster_state.on_lens(lens.address + self._session.hosts.chroot)
            return feed.ProxyCommand(self._session.hosts.normalized)

        def take(client: ClientTrace) -> None:
            with self._safely():
                self._cluster_state.on_client(client.map_paths(self._shown_of_clients))
            self._server.wake()

        await feed.follow_feed(lens.socket, begin, take)

    @contextlib.contextmanager
    def _safely(self) -> Iterator[None]:
        """A view that fails must not break the mirror's connection, nor end the stream of all other views."""
        try:
            yield
        except Exception:
            if time.monotonic() - self._failed >= QUIET:
                self._failed = time.monotonic()
                logger.exception(
                    "Updating the cluster state failed. Data may be incomplete until the bridge is restarted."
                )

    # what the rooms report

    def _on_changes(self, changes: list[Change]) -> None:
        self.follow()
        with self._safely():
            self._recorder.on_changes(changes)
            self._recording.on_changes(changes)
        with self._safely():
            self._cluster_state.on_changes(changes, clock())
            self._read_whole()
            self._searches.on_changes(changes)
        self._server.wake()

    def _on_protected(self, revocation: Revocation) -> None:
        protected_until = revocation.protected_until
        self._log.retain(lambda path: self._visibility.allows(Sources([path]), protected_until))
        self._recording.on_protected(revocation.protected)
        with self._safely():
            self._cluster_state.on_protected(revocation, clock())
        self._sought.set()
        self._server.wake()

    def _on_session(self, facts: SessionStatus) -> None:
        if self._stop.is_set():  # Zooscope ends its own session then, and no alert may fire because of that
            return
        with self._safely():
            self._cluster_state.on_session(facts, clock())
        if self._tree.generation and not self._has_read_tree:
            self._has_read_tree = True
            self._recording.on_protected(self._tree.unreadable)  # ACLs may have changed since the last run.
        self._sought.set()
        self._server.wake()
        self._log_state(facts)

    def _on_probes(self, probes: tuple[Probe, ...]) -> None:
        with self._safely():
            self._cluster_state.on_probes(self._hidden.filter_probes(probes), clock())
        self._server.wake()

    def _on_recorder(self, what: str, problem: Problem | None) -> None:
        self._unrecorded[what] = problem
        with self._safely():
            self._cluster_state.recorded(next(filter(None, self._unrecorded.values()), None))
        self._server.wake()

    def _on_probe_session(self) -> None:
        self._cluster_state.session_topics.churn.add_probe_session(clock())

    def _on_pulse(self, agrees: bool) -> None:
        with self._safely():
            self._cluster_state.on_pulse(agrees, clock())
        self._server.wake()

    def _on_heard(self, heard: Sequence[Transaction | TransactionGap]) -> None:
        """The leader told these. Whoever wants to know of transactions gets them here."""
        seen = [self._filter.filter_transaction(one) for one in heard]
        with self._safely():
            self._recorder.on_transactions(seen, self._session.hosts.chroot, self._mirror.may_read)
        with self._safely():
            self._cluster_state.on_transactions(seen, self._session.hosts.chroot, clock())
        assert self._learner is not None
        self._mirror.on_transactions(seen, self._learner.complete_zxid)
        self._server.wake()

    def _leader_tells(self) -> bool:
        """Whether the leader tells its transactions now."""
        return self._learner is not None and self._learner.is_streaming

    def _on_learner(self, problem: Problem | None) -> None:
        self._cluster_state.on_learner(problem)
        self._server.wake()

    def _on_scenarios(self, scenarios: Scenarios) -> None:
        self._cluster_state.on_scenarios(scenarios, clock())
        self._server.wake()

    def _on_class(self, value: Classroom) -> None:
        self._cluster_state.on_class(value)
        self._server.wake()

    def _on_details(self, details: ServerMetricsReport) -> None:
        if details.observers and self._leader_tells():
            details = msgspec.structs.replace(details, observers=details.observers - 1)
        with self._safely():
            self._cluster_state.on_details(self._hidden.filter_details(details), clock())
        self._server.wake()

    def _on_watches(self, told: WatchListing) -> None:
        lists = tuple(one.watchers for one in told.servers if one.watchers is not None)
        with self._safely():
            self._cluster_state.on_watches(ListedWatches(told.at, told.zxid, lists, self._session.hosts.chroot))
        self._server.wake()

    def _log_state(self, facts: SessionStatus) -> None:
        """One line for each problem and one for its end, however often and in whatever order servers are tried."""
        if facts.problem is not None and (self._problem is None or facts.problem.code != self._problem.code):
            logger.warning("%s %s", facts.problem.message, facts.problem.hint)
        self._problem = facts.problem
        if facts.state not in (self._state, "catching-up"):  # which comes and goes
            self._state = facts.state
            if facts.is_serving:
                where = f"{facts.server}, session {format_hex(facts.session)}, epoch {facts.epoch}"
                logger.info("%s on %s: %d znodes", facts.state, where, len(self._tree))

    # what the rooms ask

    def _hello(self) -> Hello:
        return Hello(
            self._run,
            self._name,
            clock(),
            lab=self._lab is not None,
            hidden=list(self._hidden.hidden),
            redacted=list(self._hidden.redacted),
        )

    def _standing(self) -> Status:
        """How far the ensemble can be believed, as pages are told."""
        status = self._cluster_state.value(_STATUS, clock())
        assert isinstance(status, Status)
        return status

    def _members(self) -> tuple[Member, ...]:
        """The ensemble's members; of a lab's, the ports of AdminServer are known too."""
        if self._lab is None:
            return with_admin_port(self._discovery.members, self._admin_port)
        return self._lab.annotate_members(self._discovery.members)

    def _quorum_port(self) -> LeaderAddress:
        """Where the leader listens to other servers. Raise `LearnerError`."""
        # With leaderServes=no, or behind a firewall, the leader is known only by inference.
        inferred = (member for member in self._members() if member.id == self._ensemble().leader)
        leader = self._server_probes.leader or next(inferred, None)
        if "standalone" in self._server_probes.responding_modes.values():
            raise LearnerError(
                "learner-refused",
                "The server is in standalone mode, so it has no quorum port to stream transactions from.",
                "Set standaloneEnabled=false on the server, or remove Zooscope's learner setting.",
            )
        if leader is None:
            raise LearnerError("no-leader", "The leader is unknown, so Zooscope cannot stream transactions from it.")
        spec = parse_config(self._mirror.config or "").specs.get(leader.id)
        if spec is None:
            raise LearnerError(
                "learner-unreachable",
                "The leader's quorum port is unknown.",
                f"Give Zooscope read access to {CONFIG_PATH}.",
            )
        # In a lab, the names of servers are known to the servers only.
        return LeaderAddress(leader.host if self._lab is not None else spec.host, spec.quorum)

    def _on_discovery(self) -> None:
        """Keep every session of the bridge away from other installations, and report them."""
        usable = self._discovery.usable_addresses
        if usable != self._session.hosts.servers:
            self._on_hosts(ConnectString(usable))
        with self._safely():
            self._cluster_state.on_foreign_addresses(self._discovery.foreign_addresses)

    def _note(self, record: ProcessRecord) -> None:
        """Show what is about to be done; of a lab, append it to the records before."""
        if self._lab is not None:
            self._write(record)
        else:
            with self._safely():
                self._cluster_state.on_record(record, clock())

    def _on_hosts(self, hosts: ConnectString) -> None:
        """Use these addresses for all future connections."""
        self._session.hosts = msgspec.structs.replace(self._session.hosts, servers=hosts.servers)
        if self._lens is not None:
            ordering = asyncio.create_task(
                feed.send_command(self._lens.socket, feed.ProxyCommand(self._session.hosts.normalized))
            )
            self._ordering.add(ordering)
            ordering.add_done_callback(self._ordering.discard)

    def _ensemble(self) -> Ensemble:
        value = self._cluster_state.value(_ENSEMBLE, clock())
        assert isinstance(value, Ensemble)
        return value

    def _say(self, who: str, step: str) -> None:
        """Tell in the lab's records how far a server has come. What cannot be written is no reason to stop."""
        with contextlib.suppress(OSError):
            self._write(ProcessRecord(clock(), who, "shaped", action=step))

    def _write(self, record: ProcessRecord) -> None:
        """Append to the lab's records, and show it at once."""
        assert self._lab is not None
        self._lab.write(record)
        if self.follow():
            self._server.wake()

    def _lock_scenarios(self) -> IO[bytes] | None:
        """As `BridgeLab.lock_scenarios`, and read all records of the lab."""
        assert self._lab is not None
        lock = self._lab.lock_scenarios()
        self.follow()  # another bridge may have ended its run just now
        return lock

    def _found(self) -> None:
        """Searches have come further."""
        self._server.wake()
        self._looked_at.set()

    def _release(self, topic: Topic) -> None:
        self._access_check.release(topic)
        self._searches.release(topic)

    def _shown(self, topic: Topic) -> Collection[str]:
        """Znodes whose data or children a topic shows."""
        if topic.name in ("children", "znode"):
            return [topic.parameters["path"]]
        if topic.name == "search":
            return [path for path in self._searches.displayed_paths(topic) if path in self._tree]
        if topic.name == "tracing":
            return self._cluster_state.traced_parents
        return self._cluster_state.used if topic.name in NAMING else ()

    def _read_whole(self) -> None:
        """Read the data that systems need whole, a few at a time."""
        under_way = sum(arrived == self._arrived for _, arrived in self._reading)
        for path in self._cluster_state.wanted(clock(), WHOLE - under_way):
            self._want(path, self._arrived)

    def _arrived(self, path: str, mzxid: int, data: bytes) -> None:
        with self._safely():
            self._cluster_state.on_data(path, mzxid, data, clock())

    def _want(self, path: str, arrived: Arrived) -> None:
        if (path, arrived) not in self._reading:
            self._reading[path, arrived] = asyncio.create_task(self._read(path, arrived))

    async def _read(self, path: str, arrived: Arrived) -> None:
        """Read a znode's data for whoever looks at it. What fails is tried again when the znode changes."""
        try:
            found = await self._mirror.read(path)
            if found is not None:
                znode, data = found
                arrived(path, znode.mzxid, data)
                self._server.wake()
        except (ZooKeeperError, TimeoutError) as error:
            logger.info("Cannot read a znode's data: %s", error)
        finally:
            del self._reading[path, arrived]
        self._read_whole()
