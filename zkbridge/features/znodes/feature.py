"""Set up the Znodes page: its topics, such as ``children``, ``znode`` and ``search``, and its commands."""

from collections import OrderedDict
from collections.abc import Sequence

from zkbridge.common.abbreviation import abbreviate_path
from zkbridge.features.applications.feature import ApplicationsFeature
from zkbridge.features.znodes.access import AccessCommand
from zkbridge.features.znodes.application_tables import ApplicationTableCommand
from zkbridge.features.znodes.batch_writes import BatchWriteCommands
from zkbridge.features.znodes.changes_topic import ChangeAuthors, build_changes
from zkbridge.features.znodes.children_topic import ChildrenTopic
from zkbridge.features.znodes.commands import ZnodeCommands
from zkbridge.features.znodes.impersonation import ImpersonationCommand
from zkbridge.features.znodes.last_known import LastKnownState, ReadRecorded
from zkbridge.features.znodes.on_demand.reader import JOB_READS_PER_SECOND, VIEWER_READS_PER_SECOND, Reader
from zkbridge.features.znodes.on_demand.search import WalkingSearch
from zkbridge.features.znodes.on_demand.subtrees import OnDemandSubtrees
from zkbridge.features.znodes.on_demand.usage import UsageScanner
from zkbridge.features.znodes.polling import PollCommands
from zkbridge.features.znodes.previews_topic import build_previews
from zkbridge.features.znodes.publishing import PublishedTopics
from zkbridge.features.znodes.search_query import SearchCommand
from zkbridge.features.znodes.subtree_reader import SubtreeReadCommands
from zkbridge.features.znodes.znode_topic import build_znode
from zkbridge.model.observations import OWN_SESSION_NAME, SessionStatus
from zkbridge.model.znode import parent_of
from zkbridge.protocol import calls
from zkbridge.protocol.base import ErrorInfo, Hex, Ms, Path
from zkbridge.protocol.editing import CheckDigests, CheckedDigests
from zkbridge.protocol.status import Status
from zkbridge.protocol.topics import Topic, split_paths
from zkbridge.protocol.znodes import Change, Changes, Znode
from zkbridge.runtime.context import Context
from zkbridge.runtime.services import Services
from zkbridge.runtime.signals import Phase
from zkbridge.zookeeper.bulk_read import Share

MAX_TRACKED_PATHS = 50_000


class PathVersions:
    """Keep a cache version for each path, so that a write invalidates only the topics of nearby znodes.

    These are unrelated to ZooKeeper's znode versions. The version of a path increases when the path is
    invalidated. It never decreases. Only the paths that were asked for are tracked, because on a busy cluster most
    writes go to names that nobody looks at.
    """

    def __init__(self) -> None:
        self._latest = 0
        self._versions: OrderedDict[Path, int] = OrderedDict()

    def get(self, path: Path) -> int:
        key = abbreviate_path(path)
        version = self._versions.setdefault(key, self._latest)
        self._versions.move_to_end(key)
        if len(self._versions) > MAX_TRACKED_PATHS:
            self._versions.popitem(last=False)
        return version

    def invalidate(self, path: Path, ancestor_count: int = 0) -> None:
        """Invalidate ``path`` and its nearest ``ancestor_count`` ancestors."""
        self._latest += 1
        for _ in range(ancestor_count + 1):
            if (key := abbreviate_path(path)) in self._versions:
                self._versions[key] = self._latest
            path = parent_of(path)

    def invalidate_all(self) -> None:
        self._latest += 1
        self._versions.clear()


class ZnodesFeature:
    last_known: LastKnownState
    published: PublishedTopics
    job_reader: Reader

    def __init__(self, context: Context, applications: ApplicationsFeature) -> None:
        self._context = context
        self._applications = applications
        self._detector = applications.detector
        self._names = applications.names
        self._children = ChildrenTopic(
            context.tree, context.change_log, applications.detector, applications.names.get_by_id
        )
        self.authors = ChangeAuthors()
        self._versions = PathVersions()
        self._uses_transaction_stream = False

        inputs = context.inputs
        # The row of a deleted znode still shows its owner's name. Run early to look up that name before the deletion
        # changes it.
        inputs.changes.connect(self._on_changes, Phase.EARLY)
        inputs.session.connect(self._on_session)
        inputs.transactions.connect(
            lambda transactions, chroot, now_ms: self.authors.add_transactions(transactions, chroot)
        )
        inputs.stream_error.connect(self._on_stream_error)
        inputs.tick.connect(self._on_tick)
        inputs.clock_stepped.connect(self._on_clock_step)
        applications.tree_reloaded.connect(self._on_tree_reloaded)
        applications.names.managed_changed.connect(self._on_client_changed)

        # These topics are versioned per path. They need no `depends_on`, because the signals above already wake the
        # publisher.
        context.topics.register(
            "children", lambda topic, now_ms: self._children.value(topic), version=self._get_version
        )
        context.topics.register(
            "previews",
            lambda topic, now_ms: build_previews(topic, context.tree),
            version=lambda topic: max(map(self._versions.get, split_paths(topic.parameters["paths"]))),
        )
        context.topics.register("znode", self._build_znode, version=self._get_version)
        context.topics.register(
            "changes",
            self._build_changes,
            depends_on=[
                inputs.changes,
                inputs.transactions,
                inputs.stream_error,
                applications.tree_reloaded,
            ],
        )

    async def catch_up(self, path: str, allow_stale: bool) -> None:
        """Wait until the mirror is current at ``path``, unless the last known state applies. Raise `CommandError`."""
        if self.last_known.get_stale_since(allow_stale) is None:
            await self._subtrees.catch_up(path)

    def attach(self, services: Services, read_recorded: ReadRecorded) -> None:
        connection = services.connection
        client = connection.client
        dispatcher = services.dispatcher
        tree = self._context.tree
        hidden = self._context.hidden
        last_known = self.last_known = LastKnownState(
            tree,
            hidden,
            lambda: self._context.topics.read("status", Status, services.clock()).stale_since,
            read_recorded,
        )
        viewer_reader = Reader(connection, VIEWER_READS_PER_SECOND, Share.RESERVED)
        self.job_reader = Reader(connection, JOB_READS_PER_SECOND)
        search = WalkingSearch(self.job_reader, connection.config.preview_bytes)
        dispatcher.register_on_demand(calls.SEARCH_READ, search.read)
        dispatcher.register_on_demand(calls.USAGE_READ, UsageScanner(self.job_reader, hidden).read)
        OnDemandSubtrees(self.job_reader, hidden, connection.mirror.policy.on_job_step).register(dispatcher)

        self.published = PublishedTopics(self._context, services, last_known, viewer_reader, search)
        subtrees = self._subtrees = SubtreeReadCommands(
            client, tree, connection.mirror.catch_up, hidden, last_known, connection.mirror.reread
        )
        subtrees.register(dispatcher)
        ZnodeCommands(
            viewer_reader.client,
            hidden,
            last_known,
            allow_changes=dispatcher.allow_changes,
            find_write_warning=self._detector.find_write_warning,
            count_read_bytes=viewer_reader.count_bytes,
            on_acl_change=connection.mirror.reread,
            get_mirrored=tree.get,
        ).register(dispatcher)
        PollCommands(self._context, viewer_reader, self._detector, subtrees.catch_up).register(dispatcher)
        ImpersonationCommand(client, hidden, connection.config.tls).register(dispatcher)
        SearchCommand(client, tree, connection.config.preview_bytes, subtrees.catch_up, last_known).register(dispatcher)
        mirror = connection.mirror
        BatchWriteCommands(client, mirror.policy.on_job_step, mirror.reread, mirror.may_read).register(dispatcher)
        AccessCommand(client).register(dispatcher)
        ApplicationTableCommand(
            self._context, self._applications, connection.mirror.read, subtrees.catch_up, last_known, services.clock
        ).register(dispatcher)

        async def check_digests(request: CheckDigests) -> CheckedDigests:
            return CheckedDigests(connection.config.credentials.has_outdated_digest(request.ids))

        dispatcher.register(calls.SUBTREE_DIGESTS, check_digests)

    def _get_version(self, topic: Topic) -> int:
        return self._versions.get(topic.parameters["path"])

    def _build_znode(self, topic: Topic, now_ms: Ms) -> Znode:
        path = topic.parameters["path"]
        if not self._applications.is_loaded:
            # Otherwise, a page that stays open during a restart would take its znode for deleted.
            return Znode(path, exists=False, problem=ErrorInfo("no-tree", "Zooscope has not loaded the tree yet."))
        return build_znode(path, self._context.tree, self._detector, self._names.get_by_id)

    def _build_changes(self, topic: Topic, now_ms: Ms) -> Changes:
        return build_changes(topic, self._context.change_log, self._context.tree, self.authors, self._get_author_name)

    def _get_author_name(self, session: int) -> str:
        if session and session == self._context.session.session:
            return OWN_SESSION_NAME
        return self._names.get_by_id(session)

    def _on_changes(self, changes: Sequence[Change], now_ms: Ms) -> None:
        for change in changes:
            if change.kind != "gap":
                # Creating or deleting a znode also invalidates its grandparent, whose list shows the parent's child
                # count.
                ancestor_count = 2 if change.kind in ("created", "deleted") else 1
                self._versions.invalidate(change.path, ancestor_count)
                self._children.on_change(change)

    def _on_tree_reloaded(self) -> None:
        self._children.reset()
        self._versions.invalidate_all()

    def _on_session(self, status: SessionStatus, now_ms: Ms) -> None:
        if status.uses_transaction_stream != self._uses_transaction_stream:
            self._uses_transaction_stream = status.uses_transaction_stream
            self._versions.invalidate_all()  # Only the stream reveals which znodes are containers or have a TTL.

    def _on_stream_error(self, error: ErrorInfo | None) -> None:
        self.authors.error = error

    def _on_client_changed(self, session: Hex) -> None:
        """Invalidate the session's ephemeral znodes, because their rows show the client's name."""
        for path in self._applications.get_ephemerals(session):
            self._versions.invalidate(path, ancestor_count=1)

    def _on_tick(self, now_ms: Ms) -> None:
        for parent in self._children.expire_deleted(now_ms):
            self._versions.invalidate(parent)

    def _on_clock_step(self, step_ms: float) -> None:
        self._children.reset()  # The tombstones expire by their time of deletion.
        self._versions.invalidate_all()
