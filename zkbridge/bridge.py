"""Assemble and run the bridge."""

import asyncio
import signal
import time
import uuid
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import partial
from pathlib import Path
from typing import Protocol

from msgspec.structs import replace

from zkbridge.common.clusters import Bridges
from zkbridge.features.applications.feature import ApplicationsFeature
from zkbridge.features.ensemble.feature import EnsembleFeature
from zkbridge.features.events.feature import EventsFeature
from zkbridge.features.health.feature import HealthFeature
from zkbridge.features.history.charts import ChartSampler
from zkbridge.features.history.feature import HistoryFeature, Recorders
from zkbridge.features.notifications.feature import NotificationsFeature
from zkbridge.features.notifications.notifier import NotificationConfig
from zkbridge.features.overview.feature import OverviewFeature
from zkbridge.features.sessions.feature import SessionsFeature
from zkbridge.features.tracing.feature import ProxyConfig, TracingFeature
from zkbridge.features.znodes.feature import ZnodesFeature
from zkbridge.features.znodes.missing_paths import MissingPathsMonitor
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.model.limits import ServerLimits
from zkbridge.protocol.base import Ms
from zkbridge.protocol.frames import Binding, Hello, UnusedState
from zkbridge.runtime.clock import Clock, read_system_clock
from zkbridge.runtime.connection import Connection, ConnectionConfig
from zkbridge.runtime.context import ClusterProfile, Context
from zkbridge.runtime.dispatcher import Dispatcher
from zkbridge.runtime.server import StreamServer
from zkbridge.runtime.services import Services
from zkbridge.runtime.signals import Phase
from zkbridge.storage.config import HistoryConfig
from zkbridge.storage.database import Database
from zkbridge.storage.listed_paths import ListedPaths
from zkbridge.storage.records import RecordStore
from zkbridge.zookeeper.job_identity import JobIdentity


@dataclass(frozen=True)
class BridgeConfig:
    """The settings of a bridge.

    Attributes:
        name: The cluster's display name.
        socket: The Unix socket that web processes connect to.
        hidden: The listed paths, without the siblings in ``listed_paths``. The same holds for ``protected``.
        allow_changes: Whether users may write to the cluster.
        remote: The settings for connections from web processes on other hosts, or None if all web processes are local.
        key: The cluster's key, or "" if none is configured. A web process refuses a bridge with another key.
    """

    name: str
    socket: Path
    connection: ConnectionConfig
    hidden: PathFilter = NO_FILTER
    limits: ServerLimits = field(default_factory=ServerLimits)
    allow_changes: bool = False
    notifications: NotificationConfig = field(default_factory=NotificationConfig)
    history: HistoryConfig = field(default_factory=HistoryConfig)
    tracing_proxy: ProxyConfig | None = None
    remote: Bridges | None = None
    binding: Binding | None = None
    unused_state: tuple[UnusedState, ...] = ()
    protected: tuple[str, ...] = ()
    key: str = ""
    listed_paths: ListedPaths = field(default_factory=ListedPaths)


class Features:
    """All features of the bridge, with their state and topics.

    The constructor performs no I/O, so tests can send the input signals themselves. The order of construction matters:
    within each `zkbridge.runtime.signals.Phase`, a feature that was constructed earlier receives a signal earlier.
    """

    def __init__(
        self, context: Context, notifications: NotificationConfig | None = None, *, is_one_shot: bool = False
    ) -> None:
        self.context = context
        self.applications = ApplicationsFeature(context, is_one_shot=is_one_shot)
        self.events = EventsFeature(context, self.applications)
        self.znodes = ZnodesFeature(context, self.applications)
        self.missing_paths = MissingPathsMonitor(context)
        self.ensemble = EnsembleFeature(context)
        self.tracing = TracingFeature(context, self.applications)
        self.sessions = SessionsFeature(context, self.applications, self.events.log, self.ensemble)
        self.health = HealthFeature(
            context, self.applications, self.ensemble, self.sessions, self.znodes.authors, is_one_shot=is_one_shot
        )
        self.notifications = NotificationsFeature(context, self.health, notifications or NotificationConfig())
        self.charts = ChartSampler(context, self.ensemble, self.sessions)
        self.history = HistoryFeature(
            context, self.applications, self.events.log, self.znodes, self.ensemble, self.sessions
        )
        self.overview = OverviewFeature(
            context, self.applications, self.ensemble, self.sessions, self.tracing, self.health
        )

    def attach(self, services: Services, config: BridgeConfig, recorders: Recorders) -> None:
        """Register the commands and the background tasks of all features."""
        database = Database(HistoryConfig() if config.history.is_set_aside else config.history, config.hidden)
        records = RecordStore(database, services.clock, withheld_paths=config.listed_paths.siblings.concealed)
        records.error_changed.connect(partial(self.context.inputs.storage_error.send, "records"))
        services.on_startup.append(records.synchronize)
        services.tasks.append(records.run)
        services.on_cleanup.connect(records.save_in_background)
        services.on_cleanup.connect(database.close, Phase.LATE)

        self.applications.attach(services)
        self.applications.history.persist(records)
        self.events.attach(services, records)
        self.history.record_changes(services, config.history, recorders.changes)
        self.znodes.attach(services, self.history.change_recorder.queries.read_latest)
        self.missing_paths.attach(services, config.listed_paths)
        self.ensemble.attach(services, records)
        self.tracing.attach(services, config.tracing_proxy)
        self.sessions.attach(services, records, self.znodes)
        self.health.attach(services, records)
        self.notifications.attach(services, database, records)
        self.charts.attach(services, records)
        self.history.attach(services, database, self.znodes.published.values, recorders.frames)


class Extension(Protocol):
    """An optional package, such as the demo lab, that adds topics, commands and inputs to a bridge."""

    def get_profile(self, hidden: PathFilter) -> ClusterProfile: ...

    def create_connection(self, context: Context, config: ConnectionConfig, clock: Callable[[], Ms]) -> Connection: ...

    def get_recorders(self) -> Recorders: ...

    def attach(self, features: Features, services: Services) -> None: ...


class Ending(Enum):
    EXIT = auto()
    RESTART = auto()  # The siblings in `BridgeConfig.listed_paths` have changed, which needs a new `Bridge`.


class Bridge:
    def __init__(
        self, config: BridgeConfig, extension: Extension | None = None, clock: Callable[[], Ms] = read_system_clock
    ) -> None:
        self._config = config
        credentials = config.connection.credentials
        credentials.hash_passwords()
        clock = Clock(clock)
        self._run_id = uuid.uuid4().hex[:12]
        self._siblings = config.listed_paths.siblings
        hidden = config.hidden.with_siblings(self._siblings)
        profile = extension.get_profile(hidden) if extension else ClusterProfile()
        context = Context(
            config.name,
            clock(),
            profile=profile,
            hidden=hidden,
            protected=config.protected + self._siblings.protected,
            chroot=config.connection.hosts.chroot,
            limits=config.limits,
            has_credentials=config.connection.credentials.are_configured,
            has_learner=bool(config.connection.learner) or profile.is_managed,
            max_children=config.connection.mirror_max_children,
            cpu_clock=time.thread_time,
        )
        create_connection = extension.create_connection if extension else Connection
        self.features = Features(context, config.notifications)
        connection = create_connection(context, config.connection, clock)
        if config.history.directory and not credentials.are_configured:
            connection.session.job_identity = JobIdentity(Path(config.history.directory))
        dispatcher = Dispatcher(
            allow_changes=config.allow_changes, is_on_demand=lambda: connection.mirror.on_demand is not None
        )
        self.services = Services(connection, dispatcher)
        self.services.restart_requested.connect(partial(self._stop, Ending.RESTART))
        self._stopping = asyncio.Event()
        self._ending = Ending.RESTART
        self.features.attach(self.services, config, extension.get_recorders() if extension else Recorders())
        if extension:
            extension.attach(self.features, self.services)

        self._server = StreamServer(
            config.socket,
            self.features.znodes.published.values,
            hello=self._build_hello,
            session_generation=lambda: context.tree.session_generation,
            answer=self.services.dispatcher.dispatch,
            clock=clock,
            remote_settings=config.remote,
        )
        self.services.tasks.append(partial(clock.run, context.inputs.clock_stepped.send_robust))
        # Web processes must end the links with values before they pass on what another password can read.
        credentials.add_password_listener(self._server.disconnect_hubs)
        context.topics.changed.connect(self._server.wake)
        context.inputs.tick.connect(lambda now_ms: self._server.tick())
        context.inputs.clock_stepped.connect(self._server.on_clock_step)
        # Stop publishing first, so that web processes do not see the bridge's own session close.
        self.services.on_shutdown.insert(0, self._server.close)

    async def run(self) -> Ending:
        """Serve until SIGTERM, SIGINT or a restart. Raise `zkbridge.runtime.server.ListenError` on failure."""
        for signal_number in (signal.SIGTERM, signal.SIGINT):
            asyncio.get_running_loop().add_signal_handler(signal_number, self._stop, Ending.EXIT)
        for prepare in self.services.on_startup:
            await prepare()
        await self._server.open()
        await self.services.run_until(self._stopping)
        return self._ending

    def _stop(self, ending: Ending) -> None:
        if self._ending is not Ending.EXIT:  # A signal takes precedence, whichever comes first.
            self._ending = ending
        self._stopping.set()

    def _build_hello(self) -> Hello:
        context = self.features.context
        binding = self._config.binding
        return Hello(
            self._run_id,
            context.name,
            self.services.clock(),
            lab=context.profile.is_managed,
            name=self._config.key,
            hidden=list(context.hidden.hidden),
            redacted=list(context.hidden.redacted),
            siblings=self._siblings,
            binding=binding and replace(binding, passwords=self._config.connection.credentials.hash_passwords()),
            unused_state=list(self._config.unused_state),
        )
