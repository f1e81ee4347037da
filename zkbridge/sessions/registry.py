"""Track client sessions, and compute the ``sessions`` and ``session`` topics that browsers subscribe to.

``sessions`` lists the sessions and their expiry times. ``session`` previews the effects of expiring one session. In
this module, a group is an election, lock or similar structure in the tree, and a node is a client process of the lab.
"""

from __future__ import annotations

import hashlib
import math
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from ipaddress import ip_address
from itertools import islice
from typing import Any, Literal

import msgspec
from msgspec.structs import replace

from zkbridge.applications.detector import ApplicationDetector
from zkbridge.applications.names import ClientNames, put_bounded
from zkbridge.ensemble.state import EnsembleState
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.observations import OWN_SESSION_NAME, ClientConnection, Probe, SessionStatus, format_hex, parse_hex
from zkbridge.model.text import format_count, sanitize_name
from zkbridge.model.transaction_size import MAX_CLOSE_SESSION_BYTES, close_session_bytes
from zkbridge.model.transactions import Transaction, TransactionGap
from zkbridge.protocol import topics
from zkbridge.protocol.base import ErrorInfo, Hex, Ms, Path, Sources
from zkbridge.protocol.ensemble import Ensemble, Role
from zkbridge.protocol.sessions import (
    EndedSession,
    ExpiryPreview,
    GroupImpact,
    GroupRole,
    Session,
    SessionCoverage,
    SessionEndCause,
    Sessions,
)
from zkbridge.protocol.topics import InvalidTopicError, Topic
from zkbridge.runtime.signals import Signal
from zkbridge.sessions import expiry_impact
from zkbridge.sessions.churn import ChurnTracker
from zkbridge.sessions.ended import EndedSessionLog


def preview_fingerprint(czxids: Iterable[int], impacts: Iterable[GroupImpact]) -> str:
    """Return a fingerprint of a session's newest ephemeral znode and of the groups that the session leads.

    Comparing two fingerprints shows whether the session has changed since the user previewed its expiry.
    """
    led_groups = "\n".join(sorted(impact.group for impact in impacts if impact.led))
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


MAX_REPORT_AGE_MS = 5_000.0  # How long a server's list of sessions remains valid.
# An expiry request counts as the cause if the session ends within this time.
_EXPIRY_REQUEST_WINDOW_MS = 30_000

_MAX_USER_NAME_LENGTH = 40

_MAX_EXPIRY_REQUESTS = 100
_MAX_OPENED_SESSIONS = 20_000
RATE_WINDOW_MS = 5_000.0

# Timestamps converted from a server's clock vary by up to this much between polls.
CLOCK_JITTER_MS = 50.0

# If a session disappears shortly before its expiry time, it is assumed to have expired. The margin is 1.5 polling
# rounds.
EXPIRY_MARGIN_MS = 1_500.0

# A connection list from ``cons`` can be this old, because it is cached. AdminServer is asked in every polling round.
_MAX_CONS_AGE_MS = 3_500.0

_NEEDS_STREAM = "The transaction stream (`--learner`) would tell for certain."


class RequestRate(msgspec.Struct):
    """The request rate of one connection, derived from its cumulative request count."""

    server: str
    since: Ms
    start_count: int  # The cumulative count at the start of the window.
    last_count: int  # The most recent cumulative count.
    per_second: float | None = None  # None until the first window is complete.

    def update(self, count: int, at: Ms) -> None:
        """Add a sample.

        The rate is normally recomputed every `RATE_WINDOW_MS`. If the count is unchanged, this method waits twice as
        long. ``cons`` is not polled in every round, so such a sample may only be a repeat of the previous one.
        """
        elapsed_ms = at - self.since
        has_changed = count != self.last_count
        self.last_count = count
        if elapsed_ms >= (RATE_WINDOW_MS if has_changed else 2 * RATE_WINDOW_MS):
            self.per_second = round((count - self.start_count) * 1_000 / elapsed_ms, 1)
            self.since = at
            self.start_count = count


class TrackedSession(msgspec.Struct):
    """The state of one live session."""

    session: int
    since: Ms | None = None  # When the session was first seen, or None if it predates the first polling round.
    client: str = ""
    server: str = ""
    timeout: int = 0
    last_seen_at: Ms | None = None
    silence_ms: float = 0  # How long the client had been silent at the last poll, or 0 if it is not connected.
    connected: bool | None = None
    expires_at: Ms | None = None
    is_expiry_exact: bool = False
    has_ephemerals: bool = False  # As of the last polling round.
    deleted_at: Ms | None = None  # When one of its ephemeral znodes was last deleted.
    confirmed_at: Ms = 0  # The last polling round in which a server or the live tree showed that it exists.
    application: Path = ""
    rate: RequestRate | None = None

    @property
    def requests(self) -> float | None:
        """Requests per second."""
        return None if self.rate is None else self.rate.per_second


class _ReportedConnection(msgspec.Struct, frozen=True):
    """A connection that a server listed at time ``at``."""

    connection: ClientConnection
    server_id: str
    at: Ms


class SessionRegistry:
    """Track live sessions, and add them to ``ended`` when they end.

    A session is discovered when a server reports it or when it owns an ephemeral znode. `SessionTopics` combines this
    state with each session's ephemeral znodes and group roles.

    Attributes:
        lists_connections: Whether every server that may have clients lists its connections.
        lists_expiries: Whether the leader reports when sessions expire.
        missing: Why the connections or the expiry times are unavailable, or '' if both are available.
        has_responded: Whether any server has responded yet.
        expired: Sent when the leader reports that it has expired a session.
    """

    def __init__(self, ensemble: EnsembleState, names: ClientNames, ended: EndedSessionLog) -> None:
        self.sessions: dict[int, TrackedSession] = {}
        self.ended = ended
        self.expired: Signal[[EndedSession]] = Signal()
        self.lists_connections = True
        self.lists_expiries = False
        self.missing = ""
        self.server_ids_by_address: dict[str, str] = {}
        self._ensemble = ensemble
        self._names = names
        # Maps each server ID to (the time of its latest report, the connections in that report).
        self._connections_by_server: dict[str, tuple[Ms, tuple[ClientConnection, ...]]] = {}
        # The expiry time of each session according to the leader, or None without a recent report.
        self._expiries: dict[int, Ms] | None = None
        self._expiries_reported_at: Ms = 0
        self._own_session = 0
        self._is_tree_live = False
        self.has_responded = False
        # Who asked Zooscope to expire each session, and when.
        self._expiry_requests: dict[Hex, tuple[str, Ms]] = {}
        # The timeouts from the transaction stream, which also has the sessions that no server lists.
        self._opened_timeouts_ms: dict[Hex, int] = {}
        self._last_ensemble: Ensemble | None = None

    def note_ensemble(self, ensemble: Ensemble | None, now: Ms) -> None:
        self._last_ensemble = ensemble

    def note_expiry_request(self, session: int, user: str, at: Ms) -> None:
        request = sanitize_name(user, _MAX_USER_NAME_LENGTH), at
        put_bounded(self._expiry_requests, format_hex(session), request, _MAX_EXPIRY_REQUESTS)

    def get_expiry_requester(self, session: int) -> str:
        """Return the user who asked Zooscope to expire the session, or ''."""
        return self._expiry_requests.get(format_hex(session), ("", 0))[0]

    @property
    def has_quorum(self) -> bool:
        """Whether the ensemble has a quorum. Without one, sessions do not expire."""
        return self._ensemble.quorum_lost_at is None

    @property
    def tick(self) -> int:
        """The servers' tickTime in ms, or 0 if it is unknown."""
        return self._ensemble.tick

    def host(self, session: int) -> str:
        """Return the host of a session's client, or '' if it is unknown or a loopback address."""
        tracked = self.sessions.get(session)
        host = tracked.client.rpartition(":")[0].strip("[]") if tracked is not None else ""
        try:
            return "" if ip_address(host).is_loopback else host
        except ValueError:
            return host

    def expiry(self, tracked: TrackedSession) -> tuple[Ms | None, bool]:
        """Return when a session will expire if its client stays silent, and whether the leader reported that time.

        If the leader did not report the time, it is estimated as the last contact plus the timeout. The estimate is
        rounded up to the next tick, because the leader expires sessions once per tick.
        """
        if not self.has_quorum:
            return None, False
        if self._expiries is not None and tracked.session in self._expiries:
            return self._expiries[tracked.session], True
        process = self._names.get_managed(format_hex(tracked.session))
        timeout = process.timeout_ms or tracked.timeout
        last_activity_at = max(
            (at for at in (tracked.last_seen_at, process.stopped_at) if at is not None), default=None
        )
        if last_activity_at is None or not timeout:
            return None, False
        # A new leader restarts the timeout of every session.
        deadline = max(last_activity_at, self._ensemble.quorum_regained_at or 0.0) + timeout
        if self.tick:
            deadline = math.ceil(deadline / self.tick) * self.tick
        return deadline, False

    def set_own_session(self, session: int, timeout: int, server: str, connected: bool) -> None:
        """Track the bridge's own session, which is known even if the servers list no sessions."""
        if self._own_session and self._own_session != session:
            self.sessions.pop(self._own_session, None)
        self._own_session = session
        self._is_tree_live = connected
        if session:
            tracked = self.sessions.setdefault(session, TrackedSession(session))
            tracked.timeout = timeout
            tracked.connected = connected
            tracked.server = self.server_ids_by_address.get(server, tracked.server)

    def add_probes(self, probes: tuple[Probe, ...], owners: Iterable[int], now: Ms) -> None:
        """Apply one polling round. ``owners`` are the sessions that own ephemeral znodes."""
        self._store_reports(probes, now)
        connected = self._merge_connections()
        expiries = self._expiries
        owner_set = set(owners)
        alive = connected.keys() | owner_set | (expiries.keys() if expiries is not None else set())
        if self._own_session:
            alive = alive | {self._own_session}
        for session in alive:
            tracked = self.track(session, now)
            tracked.has_ephemerals = session in owner_set
            if self._is_tree_live or session in connected or session in (expiries or ()):
                tracked.confirmed_at = now
            self._update_session(tracked, connected.get(session))
        for session in self.sessions.keys() - alive:
            self._handle_unlisted(self.sessions[session], expiries, now)
        self.has_responded = self.has_responded or any(probe.mode for probe in probes)

    def track(self, session: int, now: Ms) -> TrackedSession:
        """Return the state of a session that is known to exist."""
        if session not in self.sessions:
            self.sessions[session] = TrackedSession(session, now if self.has_responded else None, confirmed_at=now)
            ended = self.ended.get(format_hex(session))
            if ended is not None and not _is_final(ended):
                self.ended.discard(ended.id)
        return self.sessions[session]

    def restrict(self, allows: Callable[[Sources], bool]) -> None:
        """Forget the names and applications that may no longer be shown."""
        self.ended.restrict(allows)
        for tracked in self.sessions.values():
            if tracked.application and not allows(Sources([tracked.application])):
                tracked.application = ""

    def add_owners(self, owners: Iterable[int], now: Ms) -> None:
        """Add the sessions that appeared in the tree since the last polling round."""
        for session in owners:
            if session not in self.sessions:
                self.track(session, now).has_ephemerals = True

    def add_transactions(self, transactions: Iterable[Transaction | TransactionGap], now: Ms) -> None:
        for transaction in transactions:
            if isinstance(transaction, TransactionGap):
                continue
            if timeout_ms := transaction.opened_timeout_ms:
                put_bounded(self._opened_timeouts_ms, format_hex(transaction.session), timeout_ms, _MAX_OPENED_SESSIONS)
            elif transaction.closes_session:
                self._handle_closure(transaction, now)

    def _store_reports(self, probes: tuple[Probe, ...], now: Ms) -> None:
        self.server_ids_by_address = {probe.member.address: probe.member.id for probe in probes}
        self._connections_by_server = {
            server_id: report
            for server_id, report in self._connections_by_server.items()
            if server_id in self.server_ids_by_address.values()
        }
        serving_count = 0
        reporting_count = 0
        missing = ""
        if now - self._expiries_reported_at > MAX_REPORT_AGE_MS:
            self._expiries = None
        for probe in probes:
            server_id = probe.member.id
            is_serving = probe.mode not in ("", "looking")
            if probe.sessions is not None and probe.mode:
                self._connections_by_server[server_id] = (probe.at, probe.sessions)
            elif server_id in self._connections_by_server:
                reported_at, _ = self._connections_by_server[server_id]
                if not is_serving or now - reported_at > MAX_REPORT_AGE_MS:
                    del self._connections_by_server[server_id]
            if is_serving:
                serving_count += 1
                if server_id in self._connections_by_server:
                    reporting_count += 1
                missing = missing or probe.missing_hint
            elif not probe.mode and self._ensemble.role(server_id) == "unknown":
                serving_count += 1  # A server that Zooscope cannot reach may still have clients.
            if probe.expiries is not None and probe.mode in ("leader", "standalone"):
                self._expiries = probe.expiries
                self._expiries_reported_at = now
        self.lists_connections = reporting_count == serving_count
        self.lists_expiries = self._expiries is not None
        self.missing = "" if self.lists_connections and self.lists_expiries else missing

    def _merge_connections(self) -> dict[int, _ReportedConnection]:
        """Map each connected session to its connection.

        A session that is moving between servers appears on both. The most recently active connection is used.
        """
        reports: dict[int, _ReportedConnection] = {}
        for server_id, (reported_at, connections) in self._connections_by_server.items():
            for connection in connections:
                other = reports.get(connection.session)
                if other is None or (other.connection.last_seen or 0) <= (connection.last_seen or 0):
                    reports[connection.session] = _ReportedConnection(connection, server_id, reported_at)
        return reports

    def _update_session(self, tracked: TrackedSession, report: _ReportedConnection | None) -> None:
        tracked.silence_ms = 0
        if report is not None:
            connection = report.connection
            tracked.server = report.server_id
            if connection.last_seen is not None:
                tracked.silence_ms = report.at - connection.last_seen
            tracked.client = connection.client
            tracked.timeout = connection.timeout_ms or tracked.timeout
            tracked.last_seen_at = _suppress_jitter(tracked.last_seen_at, connection.last_seen)
            tracked.connected = True
            tracked.rate = _update_rate(tracked.rate, connection.requests, tracked.server, report.at)
        elif tracked.session != self._own_session:
            tracked.connected = False if self.lists_connections else None
            tracked.rate = None
            if not self.lists_connections:
                # The session may be active on a server that does not list its connections.
                tracked.last_seen_at = None
        self._update_expiry(tracked)

    def _update_expiry(self, tracked: TrackedSession) -> None:
        expires_at, tracked.is_expiry_exact = self.expiry(tracked)
        tracked.expires_at = _suppress_jitter(tracked.expires_at, expires_at)

    def _handle_unlisted(self, tracked: TrackedSession, expiries: dict[int, Ms] | None, now: Ms) -> None:
        """Decide whether a session has ended, now that no server lists it and it owns no ephemeral znodes."""
        if expiries is None and self._may_be_alive(tracked, now):
            tracked.connected = False if self.lists_connections else None
            self._update_expiry(tracked)
            return
        del self.sessions[tracked.session]
        if tracked.connected is None and not tracked.has_ephemerals:
            return  # The server stopped listing its connections, so there is no evidence that the session ended.
        hex_id = format_hex(tracked.session)
        if (ended := self.ended.get(hex_id)) is not None and _is_final(ended):
            return  # The transaction stream has already reported it.
        earliest = max(tracked.last_seen_at or 0, tracked.confirmed_at - MAX_REPORT_AGE_MS)
        ended = self._build_ended(tracked, min(earliest, now), now, observed_at=tracked.confirmed_at)
        if ended.user:
            ended = replace(ended, cause="ended", evidence="It ended right after a user asked Zooscope to expire it.")
        elif cause := self._names.get_managed(hex_id).end_cause:
            ended = replace(ended, cause=cause, evidence="Zooscope runs this client.")
        else:
            cause, evidence = self._infer_end_cause(tracked, now)
            is_estimate = cause in ("closed", "expired")
            ended = replace(ended, cause=cause, estimated=is_estimate, evidence=f"{evidence} {_NEEDS_STREAM}")
        self.ended.add(ended)

    def _handle_closure(self, transaction: Transaction, now: Ms) -> None:
        """Record a closeSession transaction. It can arrive before or after polling has shown the session's end."""
        hex_id = format_hex(transaction.session)
        timeout_ms = self._opened_timeouts_ms.pop(hex_id, 0)
        tracked = self.sessions.get(transaction.session)
        ended = self.ended.get(hex_id)
        if ended is None and tracked is None and not transaction.is_expiry:
            return  # Nothing is known about this session, and nothing went wrong.
        # The leader resends old transactions after a gap.
        earliest = transaction.at if now - transaction.at > MAX_REPORT_AGE_MS else None
        current = self._build_ended(tracked or TrackedSession(transaction.session), earliest, now, earliest or now)
        if ended is not None and tracked is None:
            details = {name: getattr(ended, name) for name in ("client", "last_seen_at", "timeout", "server")}
            role = self._get_role(ended.server) if earliest is None else "unknown"
            current = replace(current, application=ended.application, server_role=role, **details)
            current = replace(current, name=ended.name, sources=ended.sources)
        cause: SessionEndCause = "expired" if transaction.is_expiry else "ended" if current.user else "closed"
        ended = replace(
            current,
            cause=cause,
            user=current.user if cause == "ended" else "",
            evidence="The leader reported it in the transaction stream.",
            timeout=current.timeout or timeout_ms,
        )
        self.ended.add(ended)
        if transaction.is_expiry:
            self.expired.send(ended)

    def _build_ended(self, tracked: TrackedSession, earliest: Ms | None, now: Ms, observed_at: Ms) -> EndedSession:
        """Describe an ended session, except for its cause. ``observed_at`` is when it was last known to exist."""
        hex_id = format_hex(tracked.session)
        user, requested_at = self._expiry_requests.get(hex_id, ("", -math.inf))
        ended = EndedSession(
            hex_id,
            now,
            name=self._names.get(hex_id),
            client=tracked.client,
            user=user if now - requested_at <= _EXPIRY_REQUEST_WINDOW_MS else "",
            earliest=earliest,
            last_seen_at=tracked.last_seen_at,
            timeout=tracked.timeout or self._names.get_managed(hex_id).timeout_ms,
            server=tracked.server,
            application=tracked.application,
            sources=self._names.sources(hex_id) | Sources.of([tracked.application]),
        )
        ensemble = self._last_ensemble
        if ensemble is None or now - observed_at > MAX_REPORT_AGE_MS:
            return ended  # The current state of the ensemble says nothing about that time.
        has_quorum = None if ensemble.quorum.uncertain else ensemble.quorum.has_quorum
        return replace(ended, has_quorum=has_quorum, leader=ensemble.leader, server_role=self._get_role(tracked.server))

    def _get_role(self, server_id: str) -> Role:
        server = self._last_ensemble.servers.get(server_id) if self._last_ensemble is not None else None
        return server.role if server is not None else "unknown"

    def _may_be_alive(self, tracked: TrackedSession, now: Ms) -> bool:
        """Return whether an unlisted session may still exist, for example while it reconnects."""
        if tracked.connected and tracked.server in self._connections_by_server:
            return False  # The server still lists its connections, and this session is no longer among them.
        if not tracked.connected and tracked.has_ephemerals:
            return False  # The session's ephemeral znodes have been deleted since the previous round.
        if not self.has_quorum:
            return True
        return tracked.expires_at is not None and now <= tracked.expires_at + MAX_REPORT_AGE_MS

    def _infer_end_cause(self, tracked: TrackedSession, now: Ms) -> tuple[SessionEndCause, str]:
        """Infer from a session's last reported state why it ended. Return the cause and the evidence."""
        if now - tracked.confirmed_at > MAX_REPORT_AGE_MS:
            return "", "Zooscope could not observe the session when it ended."
        # Ephemeral znodes are deleted when their session ends, and Zooscope sees that sooner than a poll.
        deleted_at = tracked.deleted_at if now - (tracked.deleted_at or 0) <= MAX_REPORT_AGE_MS else None
        ended_at = deleted_at or now
        if not tracked.connected and tracked.expires_at is not None:
            if ended_at >= tracked.expires_at - EXPIRY_MARGIN_MS:
                return "expired", "It had no connection, and ended when its timeout ran out."
            return "closed", "It ended before its timeout ran out."
        if not tracked.connected or tracked.last_seen_at is None or not tracked.timeout:
            if self.lists_connections or tracked.client:
                return "", "Zooscope does not know its last contact with a server."
            return "", (
                "Its last ephemeral znode was deleted, but the session may still exist. For its address, its last "
                "contact and a probable cause, add `cons` to `4lw.commands.whitelist`."
            )
        silence_ms = ended_at - tracked.last_seen_at
        if silence_ms < tracked.timeout - CLOCK_JITTER_MS:
            if self.lists_expiries or deleted_at or tracked.has_ephemerals:
                return "closed", "It ended before its timeout ran out."
            return "disconnected", "Its connection closed. The session may have been closed, or may still exist."
        # A healthy client sends a heartbeat after a third of its timeout, and Zooscope may have missed the last one.
        if silence_ms < tracked.timeout / 3 + (EXPIRY_MARGIN_MS if self.lists_expiries else _MAX_CONS_AGE_MS):
            return "", "Its timeout is too short to tell by polling."
        return "expired", "It was still connected, but had been silent for its whole timeout."


def _is_final(ended: EndedSession) -> bool:
    """Return whether the session's end is a fact. Cached connection lists can show such a session a little longer."""
    return ended.cause in ("closed", "expired", "ended") and not ended.estimated


def _update_rate(rate: RequestRate | None, count: int | None, server: str, at: Ms) -> RequestRate | None:
    """Add a sample to ``rate``, or start a new rate if the session has a new connection."""
    if count is None:
        return None
    if rate is None or rate.server != server or count < rate.last_count:
        return RequestRate(server, since=at, start_count=count, last_count=count)
    rate.update(count, at)
    return rate


def _suppress_jitter(before: Ms | None, after: Ms | None) -> Ms | None:
    """Round ``after`` to whole milliseconds, or keep ``before`` if they differ only by clock jitter."""
    if before is not None and after is not None and abs(after - before) < CLOCK_JITTER_MS:
        return before
    return None if after is None else round(after)


# How many ephemeral znodes and roles the session list shows for each session.
MAX_LISTED_EPHEMERALS = 3
MAX_LISTED_ROLES = 3

# Sorting more ephemeral znodes than this is too expensive, so the session list shows an arbitrary selection instead.
MAX_SORTED_EPHEMERALS = 1_000

MAX_PREVIEW_EPHEMERALS = 200
MAX_PREVIEW_IMPACTS = 50

# If a session has more ephemeral znodes than this, its fingerprint omits the newest czxid. To detect new ephemeral
# znodes, the expire command can then only compare their number with the number in the preview.
MAX_FINGERPRINT_EPHEMERALS = 5_000

GROUP_COUNT_WARNING_THRESHOLD = 3

ORDERS = ("name", "server", "client", "requests", "watches", "ephemeral_count", "expires", "timeout", "newest", "id")
FILTERS = ("all", "unconnected", "owning", "members")

OWN_SESSION_PROBLEM = ErrorInfo(
    "invalid-state",
    "This is Zooscope's own session. Expiring it would interrupt live updates for all users.",
    "To close it, stop Zooscope.",
)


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
        tree: TreeReader,
        registry: SessionRegistry,
        names: ClientNames,
        detector: ApplicationDetector,
        chroot: str = "",
        has_hidden_paths: bool = False,
        max_request_bytes: int = MAX_CLOSE_SESSION_BYTES,
    ) -> None:
        self.max_close_bytes = min(max_request_bytes, MAX_CLOSE_SESSION_BYTES)
        self._chroot = chroot
        self._has_hidden_paths = has_hidden_paths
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
        self.churn = ChurnTracker()

    def on_session(self, status: SessionStatus) -> None:
        """Record the current state of the bridge's own session."""
        if status.session != self._own_status.session:
            self.changed.send()
        self._own_status = status
        self._registry.set_own_session(status.session, status.timeout_ms, status.server, status.is_serving)

    def on_probes(self, probes: tuple[Probe, ...], now: Ms) -> None:
        self._registry.add_probes(probes, self._tree.owners, now)
        self._recently_ended = self._registry.ended.list_recent(now)
        self.on_session(self._own_status)
        self.changed.send()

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
            self._registry.add_owners(self._tree.owners, now)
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
        if self._registry.lists_expiries:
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
            matches = [row for row in matches if self._matches_text(row, text_filter)]
        matches.sort(key=lambda row: row.tracked.session)
        matches.sort(key=_SORT_KEYS[order], reverse=reverse)
        page = {format_hex(row.tracked.session): row for row in matches[offset : offset + limit]}
        return Sessions(
            {hex_id: self._build_session(row, hex_id) for hex_id, row in page.items()},
            list(page),
            offset,
            len(matches),
            len(rows),
            sum(row.tracked.connected is False for row in rows),
            sum(row.ephemeral_count for row in rows),
            {ended.id: ended for ended in self._recently_ended if parse_hex(ended.id) not in registry.sessions},
            registry.has_quorum,
            registry.lists_connections,
            registry.lists_expiries,
            registry.missing,
            self._watches.at,
            churn=self.churn.value,
        )

    def expiry_preview(self, hex_id: str) -> ExpiryPreview:
        """Describe what expiring a session would delete and which groups it would affect."""
        session = parse_hex(hex_id)
        tracked = self._registry.sessions.get(session)
        if not session or tracked is None:
            return ExpiryPreview(hex_id, exists=False)
        hex_id = format_hex(session)
        owned = self._tree.owners.get(session, ())
        roles = expiry_impact.roles_by_session(self._detector.groups()).get(session, [])
        row = self._build_row(tracked, len(owned), roles)
        impacts = expiry_impact.group_impacts(session, self._detector, self._names.get_by_id)
        close_bytes = close_session_bytes(owned, self._chroot)
        is_lower_bound = bool(self._chroot or self._has_hidden_paths or self._tree.unreadable)
        refusal = None
        if session == self._own_status.session:
            refusal = OWN_SESSION_PROBLEM
        elif close_bytes > self.max_close_bytes:
            refusal = too_large_to_close(close_bytes, is_lower_bound=is_lower_bound)
        return ExpiryPreview(
            hex_id,
            True,
            self._build_session(row, hex_id),
            sorted(owned)[:MAX_PREVIEW_EPHEMERALS],
            impacts[:MAX_PREVIEW_IMPACTS],
            len(impacts),
            _expiry_warnings(len(owned), len(impacts), row, is_lower_bound),
            refusal,
            preview_fingerprint(self._czxids(owned), impacts),
            close_bytes,
            is_lower_bound,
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
            roles = expiry_impact.roles_by_session(self._detector.groups())
            owners = self._tree.owners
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
        owned = self._tree.owners.get(tracked.session, ())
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
            timeout=timeout or (self._own_status.timeout_ms if is_own else 0),
            requested_timeout=process.requested_timeout_ms,
            last_seen_at=tracked.last_seen_at,
            expires_at=tracked.expires_at,
            expiry=_expiry_source(tracked),
            requests=tracked.requests,
            watches=row.watches,
            ephemeral_count=row.ephemeral_count,
            ephemerals=list(islice(ephemerals, MAX_LISTED_EPHEMERALS)),
            role_count=len(row.roles),
            roles=row.roles[:MAX_LISTED_ROLES],
            own=is_own,
            since=tracked.since,
            sources=self._names.sources(hex_id),
        )

    def _matches_text(self, row: SessionRow, text_filter: str) -> bool:
        tracked = row.tracked
        if (
            text_filter in row.name.lower()
            or text_filter in tracked.client.lower()
            or text_filter in format_hex(tracked.session)
        ):
            return True
        if "/" in text_filter:
            return any(text_filter in path.lower() for path in self._tree.owners.get(tracked.session, ()))
        return any(text_filter in role.group.lower() for role in row.roles)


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


def _natural_sort_key(text: str) -> list[tuple[int, int, str]]:
    """Return a key that sorts 'node-9' before 'node-10'."""
    key: list[tuple[int, int, str]] = []
    digits = ""
    for character in text.lower() + "\0":  # The terminator ends a trailing run of digits.
        if character.isascii() and character.isdigit():
            digits += character
            continue
        if digits:
            key.append((0, int(digits[:18]), ""))  # Truncated, because int() is slow on very long numbers.
            digits = ""
        key.append((1, 0, character))
    return key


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
