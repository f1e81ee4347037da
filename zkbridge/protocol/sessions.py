"""The ``sessions`` and ``session`` topics, and the commands that expire sessions and list watches."""

import contextlib
from ipaddress import ip_address
from typing import Annotated, Literal

from msgspec import Meta

from zkbridge.protocol.base import (
    INTERNAL,
    Actor,
    AllowStale,
    ErrorInfo,
    Hex,
    Message,
    Ms,
    OptionalHex,
    Path,
    Request,
    SessionId,
    UnixMs,
    full_match,
)
from zkbridge.protocol.ensemble import Role
from zkbridge.protocol.events import Event
from zkbridge.protocol.groups import GroupKind
from zkbridge.protocol.prefixes import EVERYWHERE, Readable

SessionEndCause = Literal["", "closed", "expired", "ended", "disconnected"]


SessionCoverage = Literal["all", "connected", ""]
"""How completely the servers report sessions that own no ephemeral znodes: all, only connected ones, or none."""

# The topic key of the first page of sessions. The bridge always computes this page, because it records the page for
# viewing past states. Reading the totals from this page therefore causes no extra work.
SESSIONS_FIRST_PAGE = "sessions?offset=0&limit=50"

MAX_SESSIONS_PER_PAGE = 1_000
MAX_SELECTED_SESSIONS = 100
MAX_ENDED_SESSIONS_PER_PAGE = 1_000
MAX_LISTED_WATCHERS = 10_000


LEARNER_ADVICE = (
    'To enable it, set `learner = "plain"` in the configuration, and restart. For a cluster that was added in the '
    "browser, edit `state/clusters/zooscope.toml` in the home directory. See `zooscope docs clusters`."
)


def is_at_host(client: str, host: str) -> bool:
    """Return whether the address ``client``, which ends with a port, is at ``host``."""
    client_host, host = client.rpartition(":")[0].strip("[]"), host.strip("[]")
    if ":" in host:
        with contextlib.suppress(ValueError):  # Java does not abbreviate IPv6 addresses.
            return ip_address(client_host) == ip_address(host)
    return client_host == host


class GroupRole(Message, frozen=True):
    """A session's role in a group, such as an election or a lock.

    If the session leads the group and also owns other znodes in it, those znodes are listed as a second role.
    """

    group: Path
    """The group's path."""
    kind: GroupKind
    path: Path
    """The session's first znode in the group."""
    is_leader: bool = False
    """Whether it is the leader or holds the lock."""
    znodes: int = 1
    """The number of znodes that the session has in this role."""
    product: str = ""
    """The group's software, such as "SolrCloud". Empty for a recipe."""


class Session(Message, frozen=True):
    """A client session. Unknown values are omitted."""

    id: Hex
    name: str = ""
    """The name of the session's lab node, the name stored in the session's member znode, or "Zooscope"."""
    node: str = ""
    """The ID of the session's lab node in the ``diagram`` topic."""
    client: str = ""
    """The client's address."""
    server: str = ""
    """The ID of the server to which the session is, or was last, connected. Empty if ``connected`` is absent."""
    connected: bool | None = None
    """Whether the session has a connection. Absent unless all servers list their connections."""
    timeout_ms: int = 0
    """The negotiated timeout in ms."""
    requested_timeout_ms: int = 0
    """The requested timeout in ms. Only lab nodes report this."""
    last_seen_at: Ms | None = None
    """When the server last responded to the session. Absent if the server's list is old."""
    expires_at: Ms | None = None
    """When the session will expire, unless its client sends a request first."""
    expiry_source: Literal["", "server", "estimated"] = ""
    """Where ``expires_at`` comes from: the quorum leader, or an estimate from ``last_seen_at`` and the timeout."""
    requests_per_second: float | None = None
    """Requests per second over the last 5 to 60 s, including pings. Absent if the server does not count them."""
    watches: int | None = None
    """The number of watches that the session had at `Sessions.watches_counted_at`.

    Absent if the session's server did not respond, or if the session started after that time.
    """
    ephemeral_count: int = 0
    """The number of its ephemeral znodes."""
    ephemerals: list[Path] = []
    """The session's first three ephemeral znodes."""
    role_count: int = 0
    """The number of its roles in groups."""
    roles: list[GroupRole] = []
    """The session's first three roles, with leader roles first."""
    is_zooscope: bool = False
    """Whether this is Zooscope's own session, which cannot be expired."""
    since: Ms | None = None
    """When Zooscope first saw the session. Absent if the session already existed when the bridge started."""
    first_seen_at: Ms | None = None
    """Like ``since``, but also for a session that is older."""


class EndedSession(Message, frozen=True):
    """A session that has ended, and the state of the ensemble at that time. Unknown values are omitted."""

    id: Hex
    at: Ms
    """When Zooscope noticed that the session had ended."""
    name: str = ""
    client: str = ""
    """The client address."""
    cause: SessionEndCause = ""
    """Why the session ended. Empty if that is unknown.

    Values:
        closed: Its client closed it.
        expired: It timed out.
        ended: A Zooscope user ended it.
        disconnected: Its connection closed. The session may still exist.
    """
    user: str = ""
    """The Zooscope user who ended the session."""
    estimated: bool = False
    """Whether ``cause`` is an inference from timing, which can be wrong."""
    evidence: str = ""
    """How Zooscope knows the cause, or which setting would tell. Backticks enclose code."""
    earliest: Ms | None = None
    """The session ended between this time and ``at``."""
    last_seen_at: Ms | None = None
    """The last contact that Zooscope knows of. The servers are polled, so there may have been a later one."""
    timeout_ms: int = 0
    """The negotiated timeout in ms."""
    server: str = ""
    """The ID of the server to which the session was last connected."""
    application: Path = ""
    """The path of the application that the session was a member of."""
    has_quorum: bool | None = None
    """Whether the ensemble had a quorum."""
    leader: str = ""
    """The ID of the quorum leader."""
    server_role: Role = "unknown"
    """The role of ``server``."""
    events: list[Event] = []
    """Up to 10 events about the ensemble from the last contact until the end, oldest first.

    Without a last contact, those of the last minute. The topic omits them.
    """


class ReadEndedSessions(Request, frozen=True):
    """``sessions.ended``: list the sessions that ended in a time range."""

    since: UnixMs | None = None
    """The start of the time range (Unix ms)."""
    until: UnixMs | None = None
    """The end of the time range (Unix ms)."""
    limit: Annotated[int, Meta(ge=1, le=MAX_ENDED_SESSIONS_PER_PAGE)] = 100
    """The page size."""
    session: OptionalHex = ""
    """If set, list only this session."""
    host: Annotated[str, Meta(max_length=200)] = ""
    """Only the sessions of clients at this IP address."""


class EndedSessions(Message, frozen=True):
    """Ended sessions, newest first. ``has_more`` is true if older ones match too."""

    sessions: list[EndedSession]
    has_more: bool = False
    lists_connections: bool = False
    """Whether every server lists its connections. If not, sessions and their clients' addresses may be missing."""
    limitations: str = ""
    """A message that says what the servers do not report, and which setting would make them report it."""


class SessionChurn(Message, frozen=True):
    """How many sessions ended in the last minute, including those too short-lived to be listed."""

    ended: int
    """Sessions closed or expired in the last minute."""
    complete: bool
    """Whether the whole minute was observed. Otherwise ``ended`` is a lower bound."""
    estimated: bool = False
    """Whether ``ended`` includes local sessions, which can only be estimated."""


class ClientHost(Message, frozen=True):
    """The connected sessions of one IP address. ZooKeeper limits their number on each server."""

    host: str
    sessions: int
    server: str
    """The ID of the server that has the most of them."""
    sessions_on_server: int
    limit: int = 0
    """That server's ``maxClientCnxns``, or 0 if it is unknown or unlimited."""


class Sessions(Message, frozen=True):
    """One page of the session list. ``order`` has the keys of ``sessions`` in the requested sort order."""

    sessions: dict[Hex, Session]
    order: list[Hex]
    offset: int
    """The index of the first session."""
    matching: int
    """How many sessions match ``show`` and ``filter``."""
    total: int
    """The number of known sessions."""
    unconnected: int = 0
    """The number of sessions that are known to have no connection, regardless of the filter."""
    ephemerals: int = 0
    """The number of ephemeral znodes of all sessions."""
    ended: dict[Hex, EndedSession] = {}
    """Sessions that ended in the last 8 s, by ID."""
    has_leader: bool = True
    """Whether the ensemble has a leader. Without a leader, no session expires."""
    lists_connections: bool = True
    """Whether every server that serves clients lists its connections.

    If not, sessions without ephemeral znodes may be missing from the list.
    """
    reports_expiry: bool = True
    """Whether the quorum leader reports when sessions expire."""
    limitations: str = ""
    """A message that says what the servers do not report, and which setting would make them report it."""
    watches_counted_at: Ms | None = None
    """When the servers last listed their watches. Absent if no user has requested a listing."""
    churn: SessionChurn | None = None
    """How many sessions ended recently. Requires the transaction stream, or the leader's ``mntr`` or AdminServer."""
    listed_at: Ms | None = None
    """The time of the oldest list of connections, if that is over 5 s ago. Long lists are polled rarely."""
    hosts: list[ClientHost] = []
    """The five hosts with the most connected sessions, regardless of the filter."""
    hosts_counted_at: Ms | None = None
    """When ``hosts`` was last counted, if a server has stopped listing its connections since."""


class ListSessions(Request, frozen=True):
    """``sessions.list``: list the live sessions that match all filters, in the order of their IDs."""

    host: Annotated[str, Meta(max_length=200)] = ""
    """Only the sessions of clients at this IP address."""
    path: Path = ""
    """Only the sessions that own an ephemeral znode at or under this path. This fails in on-demand mode."""
    text: Annotated[str, Meta(max_length=200)] = ""
    """Part of a name, an address, an ID or the path of an ephemeral znode. Case is ignored."""
    session: Annotated[list[SessionId], Meta(max_length=MAX_SELECTED_SESSIONS)] = []
    """Only these sessions."""
    after: OptionalHex = ""
    """The `next` cursor of the previous page."""
    limit: Annotated[int, Meta(ge=1, le=MAX_SESSIONS_PER_PAGE)] = MAX_SESSIONS_PER_PAGE
    """The page size."""
    allow_stale: AllowStale = False
    readable: Annotated[Readable, INTERNAL] = EVERYWHERE


class SessionList(Message, frozen=True):
    sessions: list[Session]
    next: OptionalHex
    """Pass this value as `after` to get the next page. Empty on the last page."""
    total: int
    """The number of known sessions, regardless of the filters."""
    hosts: list[ClientHost]
    """The five hosts with the most connected sessions, regardless of the filters."""
    lists_connections: bool
    """Whether every server lists its connections. If not, sessions without ephemeral znodes may be missing."""
    is_on_demand: bool = False
    """Whether the ephemeral znodes and the roles are unknown, because Zooscope does not have the whole tree."""
    is_stale: bool = False
    """Whether this is the last known state, because the ensemble is unavailable."""
    has_unreadable: bool = False
    """Whether ephemeral znodes and their owners may be missing, because `path` or the tree has unreadable parts."""
    limitations: str = ""
    """A message that says what the servers do not report, and which setting would make them report it."""
    listed_at: Ms | None = None
    """The time of the oldest list of connections, if that is over 5 s ago. Long lists are polled rarely."""
    churn: SessionChurn | None = None
    """How many sessions ended recently."""


class GroupImpact(Message, frozen=True):
    """The impact of expiring a session on one group."""

    group: Path
    """The group's path."""
    kind: GroupKind
    members: list[Path]
    """The paths of the first 20 member znodes that would be deleted."""
    remaining_count: int
    """The number of members that would remain."""
    is_leader: bool = False
    """Whether the session is currently the group's leader or holds its lock."""
    successor: Path = ""
    """The path of the next leader. Empty if there is none, or if it is unknown."""
    successor_name: str = ""
    message: str = ""
    """A summary."""


class ExpiryPreview(Message, frozen=True):
    """The impact of expiring a session now."""

    id: Hex
    """The session ID."""
    exists: bool
    """Whether the session exists."""
    session: Session | None = None
    ephemerals: list[Path] = []
    """The session's first 200 ephemeral znodes."""
    impacts: list[GroupImpact] = []
    """The first 50 groups that would change."""
    group_count: int = 0
    """How many groups would change."""
    warnings: list[str] = []
    """Warnings to show before expiring it."""
    refusal: ErrorInfo | None = None
    """Why the session cannot be expired."""
    fingerprint: str = ""
    """Identifies the previewed state, so that ``session.expire`` can detect a change.

    The fingerprint covers the groups that the session leads and the session's newest ephemeral znode. The znode is
    omitted if the session owns more than 5,000 ephemeral znodes.
    """
    close_bytes: int = 0
    """The size of the transaction that closes the session."""
    close_bytes_is_lower_bound: bool = False
    """True if Zooscope cannot see the whole tree. The session may then own more ephemeral znodes than were counted."""


class PreviewExpiry(Request, frozen=True):
    """Parameters of ``session.preview``, which returns an `ExpiryPreview`."""

    id: SessionId


class ExpireSession(Request, frozen=True):
    """Parameters of ``session.expire``, which returns an `ExpiredSession`.

    It fails with ``protected`` if the session owns a znode at or under one of ``protected_paths``.
    """

    id: SessionId
    ephemeral_count: Annotated[int, Meta(ge=0)] | None = None
    """From the preview. If the session now owns more znodes, the command fails with ``invalid-state``."""
    fingerprint: Annotated[str, full_match("([0-9a-f]{1,16}-[0-9a-f]{12})?")] = ""
    """From the preview. If the session now owns newer znodes or leads other groups, it fails with ``wrong-version``."""
    protected_paths: Annotated[list[Path], INTERNAL] = []
    actor: Actor = ""


class ExpiredSession(Message, frozen=True):
    """The server acknowledged that the session was closed."""

    id: Hex
    server: str
    """The host:port of the server that closed the session."""
    duration_ms: float
    """The time from connecting to the server until the server acknowledged the request."""
    ephemeral_count: int
    """The number of ephemeral znodes that were deleted."""
    name: str = ""
    """The session's display name."""


# The ``watches.read`` command, which lists the watches on all servers once.


class ReadWatches(Request, frozen=True):
    """``watches.read``: list the watches that the servers report."""

    path: Path = ""
    """Only the watches on this znode."""
    session: OptionalHex = ""
    """Only the watches of this session."""
    limit: Annotated[int, Meta(ge=1, le=MAX_LISTED_WATCHERS)] = 200
    """The most sessions to list for one znode, and the most znodes for one session."""


class WatchSource(Message, frozen=True):
    """The result of listing one server's watches."""

    server: str
    """The server ID."""
    source: str = ""
    """Where the list came from: "AdminServer" or the name of a four-letter command. Empty if there is no list."""
    watches: int = 0
    """The number of (session, znode) pairs that the server listed."""
    problem: str = ""
    """Why the server did not list its watches, and which setting would enable the listing."""


class Watchers(Message, frozen=True):
    """The sessions that watch a znode. ``count`` is the total; the list may be truncated."""

    count: int
    sessions: list[Hex]


class SessionWatches(Message, frozen=True):
    """The znodes that a session watches. ``count`` is the total; the list may be truncated."""

    count: int
    paths: list[Path]
    name: str = ""
    node: str = ""
    server: str = ""
    is_zooscope: bool = False
    """Whether this is Zooscope's own session."""


class Watches(Message, frozen=True):
    at: Ms
    """When the servers were queried. Requests in quick succession share one result."""
    duration_ms: float
    servers: list[WatchSource]
    paths: dict[Path, Watchers]
    """The watched znodes, sorted by path. The list may be truncated; ``znodes`` is the total."""
    sessions: dict[Hex, SessionWatches]
    """The sessions that have watches, with named sessions first. May be truncated; ``watchers`` is the total."""
    znodes: int
    watchers: int
    watches: int
    notes: list[str] = []
    """Messages that explain the limitations of this listing."""
    is_incomplete: bool = False
    """Whether watches may be left out because their znodes' names may not be shown. ``notes`` has the reason."""
