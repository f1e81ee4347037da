"""The ``sessions`` and ``session`` topics.

``sessions`` lists the sessions and their expiry times. ``session`` previews the effects of expiring one session.
"""

import hashlib
import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, Literal

import msgspec

from zkbridge.common.name_masks import conceal
from zkbridge.features.applications.detector import ApplicationDetector
from zkbridge.features.applications.names import ClientNames
from zkbridge.features.sessions import expiry_impact
from zkbridge.features.sessions.churn import ChurnTracker
from zkbridge.features.sessions.registry import SessionRegistry, TrackedSession
from zkbridge.mirror.tree import Tree
from zkbridge.model import own_sessions
from zkbridge.model.observations import (
    OWN_SESSION_NAME,
    Probe,
    ServerMetricsReport,
    SessionStatus,
    format_hex,
    parse_hex,
)
from zkbridge.model.text import format_count
from zkbridge.model.transaction_size import MAX_CLOSE_SESSION_BYTES, close_session_bytes
from zkbridge.protocol import topics
from zkbridge.protocol.base import CommandError, ErrorInfo, Ms
from zkbridge.protocol.prefixes import Readable, covers, is_covered
from zkbridge.protocol.sessions import (
    ClientHost,
    EndedSession,
    ExpiryPreview,
    GroupImpact,
    GroupRole,
    ListSessions,
    Session,
    SessionCoverage,
    SessionList,
    Sessions,
    is_at_host,
)
from zkbridge.protocol.status import explain_needs_mirror
from zkbridge.protocol.topics import InvalidTopicError, Topic
from zkbridge.runtime.signals import Signal

# How many ephemeral znodes and roles the session list shows for each session.
MAX_LISTED_EPHEMERALS = 3
MAX_LISTED_ROLES = 3
MAX_LISTED_HOSTS = 5

# Sorting more ephemeral znodes than this is too expensive, so the session list shows an arbitrary selection instead.
MAX_SORTED_EPHEMERALS = 1_000

MAX_PREVIEW_EPHEMERALS = 200
MAX_PREVIEW_IMPACTS = 50

# If a session has more ephemeral znodes than this, its fingerprint omits the newest czxid. To detect new ephemeral
# znodes, the expire command can then only compare their number with the number in the preview.
MAX_FINGERPRINT_EPHEMERALS = 5_000

GROUP_COUNT_WARNING_THRESHOLD = 3

_MAX_SORTED_DIGITS = 18
_NUMBER = re.compile("[0-9]+")

ORDERS = ("name", "server", "client", "requests", "watches", "ephemeral_count", "expires", "timeout", "newest", "id")
FILTERS = ("all", "unconnected", "owning", "members")

HIDDEN_PATHS_ERROR = ErrorInfo(
    "not-permitted",
    "The session cannot be expired here, because it may own znodes that are hidden on this cluster.",
    "Expire it from a cluster entry that hides no znodes. See 'zooscope docs clusters'.",
)
OWN_SESSION_ERROR = ErrorInfo(
    "invalid-state",
    "This is Zooscope's own session. Expiring it would interrupt live updates for all users.",
    "To close it, stop Zooscope.",
)


def preview_fingerprint(czxids: Iterable[int], impacts: Iterable[GroupImpact]) -> str:
    """Return a fingerprint of a session's newest ephemeral znode and of the groups that the session leads.

    Comparing two fingerprints shows whether the session has changed since the user previewed its expiry.
    """
    led_groups = "\n".join(sorted(impact.group for impact in impacts if impact.is_leader))
    return f"{max(czxids, default=0):x}-{hashlib.sha256(led_groups.encode()).hexdigest()[:12]}"


def describe_fingerprint_change(previous: str, current: str) -> str:
    """Describe how two `preview_fingerprint` values differ, or return '' if the preview is still valid."""
    previous_czxid, _, previous_groups_hash = previous.partition("-")
    current_czxid, _, current_groups_hash = current.partition("-")
    if previous_groups_hash != current_groups_hash:
        return "Its leader roles have changed since the preview"
    try:
        has_newer = int(current_czxid, 16) > int(previous_czxid, 16)
    except ValueError:
        has_newer = True
    return "It has created ephemeral znodes since the preview" if has_newer else ""


def find_protected_error(owned: Collection[str], protected_paths: Sequence[str]) -> ErrorInfo | None:
    """Explain that a session cannot be expired if it owns a znode at or under a protected path."""
    if path := next((path for path in owned if is_covered(protected_paths, path)), ""):
        message = f"The session cannot be expired here, because that would delete {path}, which is protected."
        return ErrorInfo("protected", message, "Use ZooKeeper's own tools.")
    return None


def too_large_to_close(size_bytes: int, *, is_lower_bound: bool = False) -> ErrorInfo:
    """Explain that a session has too many ephemeral znodes to be expired, and how to end it safely."""
    return ErrorInfo(
        "too-large",
        "Expiring this session could take the ensemble down. Its closeSession transaction lists every ephemeral "
        f"znode and would have {'at least ' if is_lower_bound else ''}{size_bytes:,} bytes. Servers may be unable to "
        "replicate a transaction larger than jute.maxbuffer (1 MiB by default), or to restart after it.",
        "Delete its ephemeral znodes in batches first, then expire it. Do not stop its client before that: "
        "a normal close or a timeout writes the same transaction.",
    )


class SessionRow(msgspec.Struct, frozen=True):
    """A session, together with the derived values that are used to sort and filter the session list."""

    tracked: TrackedSession
    name: str
    node: str
    ephemeral_count: int
    roles: list[GroupRole]
    watches: int | None = None


class WatchCounts(msgspec.Struct, frozen=True):
    """The number of watches per session at time ``at``, as reported by ``servers``."""

    at: Ms | None = None
    servers: frozenset[str] = frozenset()
    sessions: Mapping[int, int] = {}

    def count_for(self, tracked: TrackedSession) -> int | None:
        """Return the number of watches of a session, or None if these counts do not cover the session."""
        if self.at is None or tracked.server not in self.servers or (tracked.since or 0) > self.at:
            return None
        return self.sessions.get(tracked.session, 0)


class SessionTopics:
    """Compute the ``sessions`` and ``session`` topics, and send ``changed`` when their inputs change."""

    def __init__(
        self,
        tree: Tree,
        registry: SessionRegistry,
        names: ClientNames,
        detector: ApplicationDetector,
        chroot: str = "",
        has_hidden_paths: bool = False,
        protected_paths: Sequence[str] = (),
        max_request_bytes: int = MAX_CLOSE_SESSION_BYTES,
    ) -> None:
        self.max_close_bytes = min(max_request_bytes, MAX_CLOSE_SESSION_BYTES)
        self._chroot = chroot
        self._has_hidden_paths = has_hidden_paths
        self._protected_paths = protected_paths
        self._tree = tree
        self._registry = registry
        self._names = names
        self._detector = detector
        self.changed: Signal[[]] = Signal()
        self._own_status = SessionStatus("connecting", 0)
        self._is_dirty = False  # Whether ephemeral znodes or session names changed since the last tick.
        self._rows: list[SessionRow] = []
        self._rows_version = -1  # The value of `changed.count` for which `_rows` was built.
        self._recently_ended: list[EndedSession] = []
        self._watches = WatchCounts()
        self._connection_limits: dict[str, int] = {}
        self._hosts: list[ClientHost] = []
        self._hosts_counted_at: Ms | None = None
        self.churn = ChurnTracker()

    @property
    def _owners(self) -> Mapping[int, Collection[str]]:
        """The ephemeral znodes by session. In on-demand mode, an old tree must not keep ended sessions listed."""
        return {} if self._own_status.on_demand else self._tree.owners

    def on_session(self, status: SessionStatus) -> None:
        """Record the current state of the bridge's own session."""
        if status.session != self._own_status.session:
            self.changed.send()
        self._own_status = status
        self._registry.set_own_session(status)

    def on_probes(self, probes: tuple[Probe, ...], now: Ms) -> None:
        self._registry.add_probes(probes, self._owners, now)
        # A server at its limit lists nothing, which is when the last complete count matters most.
        if self._registry.lists_connections:
            self._hosts, self._hosts_counted_at = self._count_hosts(), round(now)
        self._recently_ended = self._registry.ended.list_recent(now)
        self.on_session(self._own_status)
        self.changed.send()

    def on_server_metrics(self, report: ServerMetricsReport, now: Ms) -> None:
        # The last value stays, because a server at its limit rejects the query.
        if report.settings is not None and "maxClientCnxns" in report.settings.values:
            self._connection_limits[report.server] = max(0, report.settings.values["maxClientCnxns"])

    def on_watches(self, counts: WatchCounts) -> None:
        self._watches = counts
        self.changed.send()

    def on_change(self, owner: str = "?") -> None:
        """Note a change that may affect the sessions.

        Args:
            owner: The session that owns the changed znode, or '' if the znode is not ephemeral. Omit this argument if
                the change is not about a single znode.
        """
        self._is_dirty = self._is_dirty or bool(owner)

    def tick(self, now: Ms) -> None:
        if self._is_dirty:
            self._is_dirty = False
            self._registry.add_owners(self._owners, now)
            self.changed.send()
        ended = self._registry.ended.list_recent(now)
        if ended != self._recently_ended:
            self._recently_ended = ended
            self.changed.send()

    def value(self, topic: Topic) -> Sessions | ExpiryPreview:
        """Compute the ``sessions`` or ``session`` topic. Raise `InvalidTopicError` if a parameter is invalid."""
        if topic.name == "session":
            return self.expiry_preview(parse_session_parameter(topic))
        return self._build_list(topic)

    @property
    def coverage(self) -> SessionCoverage:
        """Which sessions the servers list: "all", only the "connected" ones, or none ("")."""
        if self._registry.has_current_expiries:
            return "all"
        if self._registry.lists_connections and self._registry.has_responded:
            return "connected"
        return ""

    def _build_list(self, topic: Topic) -> Sessions:
        offset = topics.get_int_parameter(topic, "offset", 0, 0, 10_000_000)
        limit = topics.get_int_parameter(topic, "limit", 100, 1, 500)
        order = topics.get_choice_parameter(topic, "order", ORDERS)
        reverse = topics.get_choice_parameter(topic, "reverse", ("no", "yes")) == "yes"
        show = topics.get_choice_parameter(topic, "show", FILTERS)
        rows = self._all_rows()
        registry = self._registry
        matches = [row for row in rows if _matches_filter(row, show)]
        text_filter = topic.parameters.get("filter", "").lower()
        if text_filter:
            matches = [row for row in matches if self._matches_text(row, text_filter, topic.readable)]
        matches.sort(key=lambda row: row.tracked.session)
        matches.sort(key=_SORT_KEYS[order], reverse=reverse)
        page = {format_hex(row.tracked.session): row for row in matches[offset : offset + limit]}
        return Sessions(
            sessions={hex_id: self._build_session(row, hex_id) for hex_id, row in page.items()},
            order=list(page),
            offset=offset,
            matching=len(matches),
            total=len(rows),
            unconnected=sum(row.tracked.connected is False for row in rows),
            ephemerals=sum(row.ephemeral_count for row in rows),
            ended={
                ended.id: ended
                for ended in self._recently_ended
                if parse_hex(ended.id) not in registry.sessions and registry.ended.get(ended.id)
            },
            has_leader=registry.has_quorum,
            lists_connections=registry.lists_connections,
            reports_expiry=registry.lists_expiries,
            limitations=registry.missing,
            watches_counted_at=self._watches.at,
            churn=self.churn.value,
            listed_at=registry.old_list_at,
            hosts=self._hosts,
            hosts_counted_at=None if registry.lists_connections else self._hosts_counted_at,
        )

    def list_sessions(self, request: ListSessions) -> SessionList:
        """Handle ``sessions.list``. Unlike the topic's offset, its cursor skips no session if others end meanwhile."""
        status, registry = self._own_status, self._registry
        if request.path and status.on_demand:
            error = explain_needs_mirror("Finding sessions by path")
            raise CommandError(error.code, error.message, error.hint)
        is_stale = not status.is_connected or status.state == "read-only"
        if is_stale and not request.allow_stale:
            raise CommandError("not-live", "The sessions are unknown, because Zooscope has no current state.")
        rows = sorted(self._select_rows(request), key=lambda row: row.tracked.session)
        sessions = [self._build_session(row, format_hex(row.tracked.session)) for row in rows[: request.limit]]
        root = request.path or "/"
        unread = (*self._tree.unreadable, *self._tree.reloading)
        return SessionList(
            sessions=sessions,
            next=sessions[-1].id if len(rows) > len(sessions) else "",
            total=len(self._all_rows()),
            hosts=self._hosts if registry.lists_connections else [],
            lists_connections=registry.lists_connections and registry.has_responded,
            is_on_demand=status.on_demand is not None,
            is_stale=is_stale,
            has_unreadable=any(covers(root, path) or covers(path, root) for path in unread),
            limitations=registry.missing,
            listed_at=registry.old_list_at,
            churn=self.churn.value,
        )

    def _select_rows(self, request: ListSessions) -> list[SessionRow]:
        rows = self._all_rows()
        if request.after:
            after = parse_hex(request.after)
            rows = [row for row in rows if row.tracked.session > after]
        if selected := set(map(parse_hex, request.session)):
            rows = [row for row in rows if row.tracked.session in selected]
        if request.host:
            rows = [row for row in rows if is_at_host(row.tracked.client, request.host)]
        if request.text:
            rows = [row for row in rows if self._matches_text(row, request.text.lower(), request.readable)]
        if request.path:
            owners = self._owners
            rows = [
                row for row in rows if any(covers(request.path, path) for path in owners.get(row.tracked.session, ()))
            ]
        return rows

    def _count_hosts(self) -> list[ClientHost]:
        servers_by_host: dict[str, Counter[str]] = {}
        for tracked in self._registry.sessions.values():
            if tracked.connected and tracked.client:
                servers_by_host.setdefault(tracked.client.rpartition(":")[0], Counter())[tracked.server] += 1
        hosts = []
        for host, servers in servers_by_host.items():
            [(server, count)] = servers.most_common(1)
            hosts.append(ClientHost(host, servers.total(), server, count, self._connection_limits.get(server, 0)))
        return sorted(hosts, key=lambda item: (-item.sessions, item.host))[:MAX_LISTED_HOSTS]

    def expiry_preview(self, hex_id: str) -> ExpiryPreview:
        """Describe what expiring a session would delete and which groups it would affect."""
        session = parse_hex(hex_id)
        tracked = self._registry.sessions.get(session)
        if not session or tracked is None:
            return ExpiryPreview(hex_id, exists=False)
        hex_id = format_hex(session)
        owned = self._owners.get(session, ())
        roles = expiry_impact.roles_by_session([] if self._own_status.on_demand else self._detector.groups()).get(
            session, []
        )
        row = self._build_row(tracked, len(owned), roles)
        if self._own_status.on_demand:
            error = explain_needs_mirror("Expiring a session")
            return ExpiryPreview(hex_id, True, self._build_session(row, hex_id), refusal=error)
        impacts = expiry_impact.group_impacts(session, self._detector, self._names.get_by_id)
        close_bytes = close_session_bytes(owned, self._chroot)
        is_lower_bound = bool(self._chroot or self._has_hidden_paths or self._tree.unreadable)
        refusal = None
        if close_bytes > self.max_close_bytes:  # First, because it also warns against closing the session elsewhere.
            refusal = too_large_to_close(close_bytes, is_lower_bound=is_lower_bound)
        elif self._has_hidden_paths:
            refusal = HIDDEN_PATHS_ERROR
        elif session == self._own_status.session:
            refusal = OWN_SESSION_ERROR
        elif protected_error := find_protected_error(owned, self._protected_paths):
            refusal = protected_error
        return ExpiryPreview(
            id=hex_id,
            exists=True,
            session=self._build_session(row, hex_id),
            ephemerals=sorted(owned)[:MAX_PREVIEW_EPHEMERALS],
            impacts=impacts[:MAX_PREVIEW_IMPACTS],
            group_count=len(impacts),
            warnings=_expiry_warnings(len(owned), len(impacts), row, is_lower_bound),
            refusal=refusal,
            fingerprint=preview_fingerprint(self._czxids(owned), impacts),
            close_bytes=close_bytes,
            close_bytes_is_lower_bound=is_lower_bound,
        )

    def _czxids(self, owned: Collection[str]) -> Iterator[int]:
        if len(owned) > MAX_FINGERPRINT_EPHEMERALS:
            return
        for path in owned:
            if (znode := self._tree.get(path)) is not None:
                yield znode.czxid

    def known_sessions(self, sessions: set[int]) -> dict[int, Session]:
        """Return the details of the given sessions, omitting any that are not tracked."""
        rows = [row for row in self._all_rows() if row.tracked.session in sessions]
        return {row.tracked.session: self._build_session(row, format_hex(row.tracked.session)) for row in rows}

    def _all_rows(self) -> list[SessionRow]:
        if self._rows_version != self.changed.count:
            self._rows_version = self.changed.count
            roles = expiry_impact.roles_by_session([] if self._own_status.on_demand else self._detector.groups())
            owners = self._owners
            self._rows = [
                self._build_row(tracked, len(owners.get(tracked.session, ())), roles.get(tracked.session, []))
                for tracked in self._registry.sessions.values()
            ]
        return self._rows

    def _build_row(self, tracked: TrackedSession, ephemeral_count: int, roles: list[GroupRole]) -> SessionRow:
        if tracked.session == self._own_status.session:
            name = OWN_SESSION_NAME
            node = ""
        else:
            name = self._names.get_by_id(tracked.session)
            node = self._names.get_managed(format_hex(tracked.session)).name
        return SessionRow(tracked, name, node, ephemeral_count, roles, self._watches.count_for(tracked))

    def _build_session(self, row: SessionRow, hex_id: str) -> Session:
        tracked = row.tracked
        process = self._names.get_managed(hex_id)
        owned = self._owners.get(tracked.session, ())
        timeout = tracked.timeout or process.timeout_ms
        is_own = tracked.session == self._own_status.session
        ephemerals = sorted(owned) if len(owned) <= MAX_SORTED_EPHEMERALS else owned
        return Session(
            id=hex_id,
            name=row.name,
            node=row.node,
            client=tracked.client,
            server=tracked.server if tracked.connected is not None else "",
            connected=tracked.connected,
            timeout_ms=timeout or (self._own_status.timeout_ms if is_own else 0),
            requested_timeout_ms=process.requested_timeout_ms,
            last_seen_at=tracked.last_seen_at,
            expires_at=tracked.expires_at,
            expiry_source=_expiry_source(tracked),
            requests_per_second=tracked.requests,
            watches=row.watches,
            ephemeral_count=row.ephemeral_count,
            ephemerals=list(islice(ephemerals, MAX_LISTED_EPHEMERALS)),
            role_count=len(row.roles),
            roles=row.roles[:MAX_LISTED_ROLES],
            is_zooscope=is_own or bool(own_sessions.get_name(hex_id)),
            since=tracked.since,
            first_seen_at=tracked.first_seen_at,
        )

    def _matches_text(self, row: SessionRow, text_filter: str, readable: Readable) -> bool:
        tracked = row.tracked
        if (
            text_filter in row.name.lower()
            or text_filter in tracked.client.lower()
            or text_filter in format_hex(tracked.session)
            # Java prints a decimal ID as a signed long.
            or text_filter in (str(tracked.session % 2**64), str(tracked.session % 2**64 - 2**64))
        ):
            return True
        if any(text_filter in conceal(path, readable).lower() for path in self._owners.get(tracked.session, ())):
            return True
        return any(text_filter in f"{role.product} {conceal(role.group, readable)}".lower() for role in row.roles)


def parse_session_parameter(topic: Topic) -> str:
    """Return the ``id`` parameter of a ``session`` topic. Raise `InvalidTopicError` if it is invalid."""
    hex_id = topic.parameters.get("id", "")
    if not parse_hex(hex_id):
        raise InvalidTopicError(
            ErrorInfo(
                "bad-topic",
                f"The parameter 'id' of topic 'session' must be a session ID, not {hex_id[:80]!r}.",
                "For example session?id=0x100a2b3c4d50001",
            )
        )
    return hex_id


def _expiry_source(tracked: TrackedSession) -> Literal["", "server", "estimated"]:
    if tracked.expires_at is None:
        return ""
    return "server" if tracked.is_expiry_exact else "estimated"


def _matches_filter(row: SessionRow, show: str) -> bool:
    if show == "unconnected":
        return row.tracked.connected is False
    if show == "owning":
        return row.ephemeral_count > 0
    return show == "all" or bool(row.roles)


_SORT_KEYS: dict[str, Callable[[SessionRow], Any]] = {
    "name": lambda row: (not row.node, not row.name, _natural_sort_key(row.name)),
    "server": lambda row: (not row.tracked.server, _natural_sort_key(row.tracked.server)),
    "client": lambda row: (not row.tracked.client, _natural_sort_key(row.tracked.client)),
    "requests": lambda row: (row.tracked.requests is None, -(row.tracked.requests or 0)),
    "watches": lambda row: (row.watches is None, -(row.watches or 0)),
    "ephemeral_count": lambda row: -row.ephemeral_count,
    "expires": lambda row: (row.tracked.expires_at is None, row.tracked.expires_at or 0),
    "timeout": lambda row: row.tracked.timeout,
    "newest": lambda row: -(row.tracked.since or 0),
    "id": lambda row: row.tracked.session,
}


def _natural_sort_key(text: str) -> str:
    """Return a key that sorts 'node-9' before 'node-10', and numbers before other characters."""
    return _NUMBER.sub(lambda number: "\1" + number[0].zfill(_MAX_SORTED_DIGITS), text.lower())


def _expiry_warnings(ephemeral_count: int, group_count: int, row: SessionRow, is_partial_view: bool) -> list[str]:
    warnings = []
    if ephemeral_count:
        warnings.append(f"{format_count(ephemeral_count, 'ephemeral znode')} will be deleted in one transaction.")
    elif is_partial_view:
        warnings.append("It owns no visible ephemeral znode. Part of the tree is not visible.")
    else:
        warnings.append("It owns no visible ephemeral znodes.")
    if group_count >= GROUP_COUNT_WARNING_THRESHOLD:
        warnings.append(f"It is a member of {group_count} groups.")
    if row.tracked.connected is not False:
        warnings.append("Its client receives a session-expired event and usually opens a new session.")
    warnings.append("Its watches are removed too.")
    return warnings
