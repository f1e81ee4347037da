"""Topics ``sessions`` and ``session``: which sessions there are, when each ends, and what ends with it. Pure."""

from __future__ import annotations

import hashlib
import math
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from ipaddress import ip_address
from itertools import islice
from typing import Any

import msgspec

from zkbridge.applications.detector import Finder
from zkbridge.ensemble.state import EnsembleState
from zkbridge.events.correlator import EventCorrelator
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.observations import ClientConnection, Probe, SessionStatus, format_hex, parse_hex
from zkbridge.model.process_log import is_node
from zkbridge.model.text import format_count
from zkbridge.model.transaction_size import MAX_CLOSE_SESSION_BYTES, close_session_bytes
from zkbridge.protocol import topics
from zkbridge.protocol.base import Ms, Problem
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
from zkbridge.runtime.invalidation import Stamps
from zkbridge.sessions import expiry_impact
from zkbridge.sessions.churn import ChurnTracker


def mark(czxids: Iterable[int], losses: Iterable[GroupImpact]) -> str:
    """The newest ephemeral znode of a session, and the groups that it leads."""
    led = "\n".join(sorted(loss.group for loss in losses if loss.led))
    return f"{max(czxids, default=0):x}-{hashlib.sha256(led.encode()).hexdigest()[:12]}"


def since(seen: str, now: str) -> str:
    """What has changed since the `mark` ``seen``, in words; '' if it owns nothing newer and leads the same groups."""
    newest, _, led = seen.partition("-")
    newest_now, _, led_now = now.partition("-")
    if led != led_now:
        return "Its leader roles have changed since the preview"
    try:
        newer = int(newest_now, 16) > int(newest, 16)
    except ValueError:
        newer = True
    return "It has created ephemeral znodes since the preview" if newer else ""


FRESH = 5_000.0
"""ms for which a server's list of sessions counts."""

SHOWN = 8_000.0
"""ms for which an ended session is still shown."""

MOST_GONE = 100

SAME = 50.0
"""ms by which two readings of one moment differ, for clocks do."""

_SOON = 1_500.0
"""ms before its expiry at which a session may be seen for the last time: a round of probes and a half."""


COUNTING = 5_000.0
"""ms over which requests are counted."""


class Rate(msgspec.Struct):
    """The requests on one connection."""

    server: str
    since: Ms
    count: int
    """The number at ``since``."""
    last: int
    second: float | None = None
    """Requests a second; None until enough time has passed."""

    def take(self, count: int, at: Ms) -> None:
        """A server's answer. It can be the same one again, because `cons` is not asked in each round: so a number that
        has not changed counts only after twice the time."""
        passed, fresh, self.last = at - self.since, count != self.last, count
        if passed >= (COUNTING if fresh else 2 * COUNTING):
            self.second = round((count - self.count) * 1_000 / passed, 1)
            self.since, self.count = at, count


class Known(msgspec.Struct):
    """What is known about one session."""

    session: int
    since: Ms | None = None
    """When it was first seen; None if it existed before."""
    client: str = ""
    server: str = ""
    timeout: int = 0
    heard: Ms | None = None
    silence: float = 0
    """ms for which its server had not heard it, when that was asked; 0 where it has no connection."""
    connected: bool | None = None
    expires: Ms | None = None
    sure: bool = False
    owns: bool = False
    """Whether it owned ephemerals at the last round."""
    rate: Rate | None = None

    @property
    def requests(self) -> float | None:
        """How many it sends in a second."""
        return None if self.rate is None else self.rate.second


class Gone(msgspec.Struct, frozen=True):
    """A session that ended."""

    known: Known
    at: Ms
    cause: SessionEndCause
    by: str = ""


class SessionRegistry:
    """All sessions that the servers report, and those that ended lately.

    `SessionTopics` adds what the tree says of them: ephemeral znodes and groups.
    """

    def __init__(self, ensemble: EnsembleState, chronicle: EventCorrelator) -> None:
        self.sessions: dict[int, Known] = {}
        self.gone: dict[int, Gone] = {}
        self.connections = True
        """Whether every server that serves tells of its connections."""
        self.countdowns = False
        """Whether the ensemble's leader tells when sessions expire."""
        self.missing = ""
        self.addresses: dict[str, str] = {}
        """host:port to the id of the server."""
        self._ensemble, self._chronicle = ensemble, chronicle
        self._on: dict[str, tuple[Ms, tuple[ClientConnection, ...]]] = {}
        self._expiries: tuple[Ms, dict[int, Ms]] | None = None
        self._own = 0
        self.begun = False
        """Whether any server has answered yet."""

    @property
    def held(self) -> bool:
        """Whether the ensemble has a leader. Without one, no session expires."""
        return self._ensemble.quorum_lost is None

    @property
    def tick(self) -> int:
        """The servers' tickTime in ms, 0 where it is not known."""
        return self._ensemble.tick

    def host(self, session: int) -> str:
        """Where its client runs; '' where no server tells, or where the client shares a machine with its server."""
        known = self.sessions.get(session)
        host = known.client.rpartition(":")[0].strip("[]") if known is not None else ""
        try:
            return "" if ip_address(host).is_loopback else host
        except ValueError:
            return host

    def expiry(self, known: Known) -> tuple[Ms | None, bool]:
        """When a session ends unless it is heard, or None, and whether this is from the leader.

        Otherwise it is estimated from the last time that it was heard and its timeout, rounded up to the next tick,
        because the leader ends sessions once in a tick.
        """
        if not self.held:
            return None, False
        if self._expiries is not None and known.session in self._expiries[1]:
            return self._expiries[1][known.session], True
        signs, timeout = [known.heard], known.timeout
        ident = format_hex(known.session)
        process = self._chronicle.get_process(self._chronicle.subject_of(ident))
        if process.session == ident:
            signs.append(process.paused_at or process.exited_at)
            timeout = process.timeout_ms or timeout
        last = max((at for at in signs if at is not None), default=None)
        if last is None or not timeout:
            return None, False
        # A new leader gives each session its whole timeout.
        due = max(last, self._ensemble.regained or 0.0) + timeout
        return (math.ceil(due / self.tick) * self.tick if self.tick else due), False

    def own(self, session: int, timeout: int, server: str, connected: bool) -> None:
        """The bridge's own session, which is known without asking anybody."""
        if self._own and self._own != session:
            self.sessions.pop(self._own, None)
        self._own = session
        if session:
            known = self.sessions.setdefault(session, Known(session))
            known.timeout, known.connected = timeout, connected
            known.server = self.addresses.get(server, known.server)

    def take(self, probes: tuple[Probe, ...], owners: Iterable[int], now: Ms) -> None:
        """The answers of one round. ``owners``: sessions with ephemeral znodes."""
        self._listen(probes, now)
        connected = self._connected()
        expiries = self._expiries[1] if self._expiries is not None else None
        owning = set(owners)
        living = connected.keys() | owning | (expiries.keys() if expiries is not None else set())
        if self._own:
            living = living | {self._own}
        for session in living:
            known = self.sessions.get(session)
            if known is None:
                self.gone.pop(session, None)
                known = self.sessions[session] = Known(session, now if self.begun else None)
            known.owns = session in owning
            self._note(known, connected.get(session))
        for session in self.sessions.keys() - living:
            self._miss(self.sessions[session], expiries, now)
        self.begun = self.begun or any(probe.mode for probe in probes)

    def refresh(self, owners: Iterable[int], now: Ms) -> bool:
        """Between two rounds: sessions that are known only from the tree. True if one is new."""
        new = [session for session in owners if session not in self.sessions]
        for session in new:
            self.gone.pop(session, None)
            self.sessions[session] = Known(session, now if self.begun else None, owns=True)
        return bool(new)

    def fade(self, now: Ms) -> bool:
        """Forget sessions that ended long enough ago; True if there were any."""
        old = [session for session, gone in self.gone.items() if now - gone.at > SHOWN]
        for session in old:
            del self.gone[session]
        return bool(old)

    # ---- inside ----

    def _listen(self, probes: tuple[Probe, ...], now: Ms) -> None:
        self.addresses = {probe.member.address: probe.member.id for probe in probes}
        self._on = {ident: told for ident, told in self._on.items() if ident in self.addresses.values()}
        serving, told, missing = 0, 0, ""
        if self._expiries is not None and now - self._expiries[0] > FRESH:
            self._expiries = None
        for probe in probes:
            serves = probe.mode not in ("", "looking")
            if probe.sessions is not None and probe.mode:
                self._on[probe.member.id] = (probe.at, probe.sessions)
            elif not serves or now - self._on.get(probe.member.id, (0.0, ()))[0] > FRESH:
                self._on.pop(probe.member.id, None)
            # A server that Zooscope cannot reach may still have clients.
            serving += serves or (not probe.mode and self._ensemble.role(probe.member.id) == "unknown")
            told += serves and probe.member.id in self._on
            missing = missing or (probe.missing_hint if serves else "")
            if probe.expiries is not None and probe.mode in ("leader", "standalone"):
                self._expiries = (now, probe.expiries)
        self.connections, self.countdowns = told == serving, self._expiries is not None
        self.missing = "" if self.connections and self.countdowns else missing

    def _connected(self) -> dict[int, tuple[ClientConnection, str, Ms]]:
        """Session to what its server said of it, which server that is, and when it said so.

        It is on two servers at once while it moves: the one that heard it last is taken.
        """
        found: dict[int, tuple[ClientConnection, str, Ms]] = {}
        for ident, (said, sessions) in self._on.items():
            for seen in sessions:
                before = found.get(seen.session)
                if before is None or (before[0].last_seen or 0) <= (seen.last_seen or 0):
                    found[seen.session] = (seen, ident, said)
        return found

    def _note(self, known: Known, on: tuple[ClientConnection, str, Ms] | None) -> None:
        known.silence = 0
        if on is not None:
            seen, known.server, said = on
            known.silence = said - seen.last_seen if seen.last_seen is not None else 0
            known.client, known.timeout = seen.client, seen.timeout_ms or known.timeout
            known.heard, known.connected = _steady(known.heard, seen.last_seen), True
            known.rate = _rate(known.rate, seen.requests, known.server, said)
        elif known.session != self._own:
            known.connected, known.rate = False if self.connections else None, None
            if not self.connections:
                # It may be on a server that does not tell, and be heard there.
                known.heard = None
        self._count_down(known)

    def _count_down(self, known: Known) -> None:
        expires, known.sure = self.expiry(known)
        known.expires = _steady(known.expires, expires)

    def _miss(self, known: Known, expiries: dict[int, Ms] | None, now: Ms) -> None:
        """No source says that it is there."""
        if expiries is None and self._may_live(known, now):
            known.connected = False if self.connections else None
            self._count_down(known)
            return
        del self.sessions[known.session]
        if known.connected is None and not known.owns:
            return  # its server lists no sessions any more: nobody knows whether it ended
        seen = self._cause(known, expiries is not None, now)
        self.gone[known.session] = Gone(
            known, now, *self._chronicle.on_session_removed(format_hex(known.session), seen, now)
        )
        while len(self.gone) > MOST_GONE:
            del self.gone[next(iter(self.gone))]

    def _may_live(self, known: Known, now: Ms) -> bool:
        """Whether the session may still exist though no server lists it. Not if its server tells of its sessions."""
        if known.connected and known.server in self._on or known.connected is not True and known.owns:
            return False
        return not self.held or known.expires is not None and now <= known.expires + FRESH

    def _cause(self, known: Known, told: bool, now: Ms) -> SessionEndCause:
        """As far as the servers' lists tell. ``told``: the ensemble's leader says that it is gone."""
        if known.connected:
            if known.heard is not None and known.timeout and now - known.heard >= known.timeout - SAME:
                return "expired"
            return "closed" if told or known.owns else "disconnected"
        return "expired" if known.expires is not None and now >= known.expires - _SOON else ""


def _rate(before: Rate | None, count: int | None, server: str, at: Ms) -> Rate | None:
    if count is None:
        return None
    if before is None or before.server != server or count < before.last:
        return Rate(server, at, count, count)
    before.take(count, at)
    return before


def _steady(before: Ms | None, after: Ms | None) -> Ms | None:
    """``after`` in whole ms; ``before`` where both are one moment, read twice."""
    if before is not None and after is not None and abs(after - before) < SAME:
        return before
    return None if after is None else round(after)


OWNS, PLACES = 3, 3
"""How many ephemeral znodes and places of a session the list has."""

ALL_OWNS, ALL_LOSSES = 200, 50
"""The same limits for a single session."""

MARKED = 5_000
"""Ephemerals of one session beyond which the newest is not sought: then their number alone says what was seen."""

MANY = 3
"""A person is warned if a session takes part in this many groups."""

ORDERS = ("name", "server", "client", "requests", "watches", "owned", "expires", "timeout", "newest", "id")
SHOW = ("all", "unconnected", "owning", "members")
OWN = "Zooscope"

OWN_SESSION = Problem(
    "invalid-state",
    "This is Zooscope's own session. Expiring it would interrupt live updates for all users.",
    "To close it, stop Zooscope.",
)


def too_large_to_close(size_bytes: int, *, is_lower_bound: bool = False) -> Problem:
    """Explain why a session is not expired, and how to end it safely."""
    return Problem(
        "too-large",
        "Expiring this session could take the ensemble down. Its closeSession transaction lists every ephemeral "
        f"znode and would have {'at least ' if is_lower_bound else ''}{size_bytes:,} bytes. Servers may be unable to "
        "replicate a transaction larger than jute.maxbuffer (1 MiB by default), or to restart after it.",
        "Delete its ephemeral znodes in batches first, then expire it. Do not stop its client before that: "
        "a normal close or a timeout writes the same transaction.",
    )


class Row(msgspec.Struct, frozen=True):
    """A session, with the values for sorting and searching."""

    known: Known
    name: str
    node: str
    owned: int
    places: list[GroupRole]
    watches: int | None = None


class WatchCounts(msgspec.Struct, frozen=True):
    """How many watches each session had at ``at``. ``servers``: those that told it."""

    at: Ms | None = None
    servers: frozenset[str] = frozenset()
    sessions: Mapping[int, int] = {}

    def of(self, known: Known) -> int | None:
        """None if it is not known."""
        if self.at is None or known.server not in self.servers or (known.since or 0) > self.at:
            return None
        return self.sessions.get(known.session, 0)


TOPICS = ("sessions", "session")


class SessionTopics:
    """Makes both topics, and says when their values have to be computed again."""

    def __init__(
        self,
        tree: TreeReader,
        session_registry: SessionRegistry,
        chronicle: EventCorrelator,
        finder: Finder,
        stamps: Stamps,
        chroot: str = "",
        has_hidden_paths: bool = False,
    ) -> None:
        self._chroot = chroot
        self._has_hidden_paths = has_hidden_paths
        self._tree, self._session_registry, self._chronicle, self._finder = tree, session_registry, chronicle, finder
        self._stamps = stamps
        self._facts = SessionStatus("connecting", 0)
        self._other = False
        """Whether ephemerals came or went, or something was said of sessions, since the last tick."""
        self._rows: list[Row] = []
        self._read = -1
        self._watches = WatchCounts()
        self.churn = ChurnTracker()

    def on_session(self, facts: SessionStatus) -> None:
        """The bridge's own."""
        if facts.session != self._facts.session:
            self._stamps.touch(*TOPICS)
        self._facts = facts
        self._session_registry.own(facts.session, facts.timeout_ms, facts.server, facts.is_serving)

    def on_probes(self, probes: tuple[Probe, ...], now: Ms) -> None:
        self._session_registry.take(probes, self._tree.owners, now)
        self.on_session(self._facts)
        self._stamps.touch(*TOPICS)
        if any(gone.at == now for gone in self._session_registry.gone.values()):
            self._stamps.touch("timeline")  # why a session ended may be known only now

    def on_watches(self, counts: WatchCounts) -> None:
        """Servers were asked who watches what."""
        self._watches = counts
        self._stamps.touch(*TOPICS)

    def changed(self, owner: str = "?") -> None:
        """A znode was created, deleted or changed. ``owner`` is '' if it is not ephemeral."""
        self._other = self._other or bool(owner)

    def tick(self, now: Ms) -> None:
        if self._other:
            self._other = False
            self._session_registry.refresh(self._tree.owners, now)
            self._stamps.touch(*TOPICS)
        if self._session_registry.fade(now):
            self._stamps.touch("sessions")

    def value(self, topic: Topic) -> Sessions | ExpiryPreview:
        """Raises `InvalidTopicError`."""
        return self.parting(check_id(topic)) if topic.name == "session" else self._list(topic)

    @property
    def tells(self) -> SessionCoverage:
        """How much the servers report about sessions without ephemeral znodes."""
        session_registry = self._session_registry
        return (
            "all"
            if session_registry.countdowns
            else "connected"
            if session_registry.connections and session_registry.begun
            else ""
        )

    def _list(self, topic: Topic) -> Sessions:
        """Raises `InvalidTopicError`."""
        offset = topics.get_int_parameter(topic, "offset", 0, 0, 10_000_000)
        limit = topics.get_int_parameter(topic, "limit", 100, 1, 500)
        order = topics.get_choice_parameter(topic, "order", ORDERS)
        down = topics.get_choice_parameter(topic, "reverse", ("no", "yes")) == "yes"
        show = topics.get_choice_parameter(topic, "show", SHOW)
        rows, session_registry = self._all(), self._session_registry
        found = [row for row in rows if _passes(row, show)]
        wanted = topic.parameters.get("filter", "").lower()
        if wanted:
            found = [row for row in found if self._fits(row, wanted)]
        found.sort(key=lambda row: row.known.session)
        found.sort(key=_KEYS[order], reverse=down)
        window = found[offset : offset + limit]
        return Sessions(
            {(ident := format_hex(row.known.session)): self._session(row, ident) for row in window},
            [format_hex(row.known.session) for row in window],
            offset,
            len(found),
            len(rows),
            sum(row.known.connected is False for row in rows),
            sum(row.owned for row in rows),
            self._gone(),
            session_registry.held,
            session_registry.connections,
            session_registry.countdowns,
            session_registry.missing,
            self._watches.at,
            churn=self.churn.value,
        )

    def parting(self, ident: str) -> ExpiryPreview:
        """What would end together with the session ``ident`` (hex)."""
        session = parse_hex(ident)
        known = self._session_registry.sessions.get(session)
        if not session or known is None:
            return ExpiryPreview(ident, False)
        ident = format_hex(session)
        owned = self._tree.owners.get(session, ())
        row = self._row(known, len(owned), expiry_impact.roles_by_session(self._finder.all()).get(session, []))
        lost = expiry_impact.group_impacts(session, self._finder, self._chronicle.name_of_session)
        close_bytes = close_session_bytes(owned, self._chroot)
        is_lower_bound = bool(self._chroot or self._has_hidden_paths or self._tree.unreadable)
        refusal = None
        if session == self._facts.session:
            refusal = OWN_SESSION
        elif close_bytes > MAX_CLOSE_SESSION_BYTES:
            refusal = too_large_to_close(close_bytes, is_lower_bound=is_lower_bound)
        return ExpiryPreview(
            ident,
            True,
            self._session(row, ident),
            sorted(owned)[:ALL_OWNS],
            lost[:ALL_LOSSES],
            len(lost),
            _warnings(len(owned), len(lost), row, is_lower_bound),
            refusal,
            mark(self._made(owned), lost),
            close_bytes,
            is_lower_bound,
        )

    def _made(self, owned: Collection[str]) -> Iterator[int]:
        """Their czxids."""
        znodes = (self._tree.get(path) for path in (owned if len(owned) <= MARKED else ()))
        return (znode.czxid for znode in znodes if znode is not None)

    def known_sessions(self, sessions: set[int]) -> dict[int, Session]:
        """Who these are, as far as they are known."""
        rows = [row for row in self._all() if row.known.session in sessions]
        return {row.known.session: self._session(row, format_hex(row.known.session)) for row in rows}

    def _all(self) -> list[Row]:
        stamp = self._stamps.topic("sessions")
        if self._read != stamp:
            self._read = stamp
            places, owners = expiry_impact.roles_by_session(self._finder.all()), self._tree.owners
            self._rows = [
                self._row(known, len(owners.get(known.session, ())), places.get(known.session, []))
                for known in self._session_registry.sessions.values()
            ]
        return self._rows

    def _row(self, known: Known, owned: int, places: list[GroupRole]) -> Row:
        watches = self._watches.of(known)
        if known.session == self._facts.session:
            return Row(known, OWN, "", owned, places, watches)
        who = self._chronicle.subject_of(format_hex(known.session))
        return Row(known, self._chronicle.name_of_subject(who), who if is_node(who) else "", owned, places, watches)

    def _session(self, row: Row, ident: str) -> Session:
        known = row.known
        process = self._chronicle.get_process(row.node)
        owned = self._tree.owners.get(known.session, ())
        timeout, server = known.timeout or process.timeout_ms, known.server
        own = known.session == self._facts.session
        return Session(
            id=ident,
            name=row.name,
            node=row.node,
            client=known.client,
            server=server,
            connected=known.connected,
            timeout=timeout or (self._facts.timeout_ms if own else 0),
            requested_timeout=process.requested_timeout_ms,
            last_seen_at=known.heard,
            expires_at=known.expires,
            expiry="" if known.expires is None else "server" if known.sure else "estimated",
            requests=known.requests,
            watches=row.watches,
            owned=row.owned,
            owns=sorted(owned)[:OWNS] if len(owned) <= 1_000 else list(islice(owned, OWNS)),
            role_count=len(row.places),
            roles=row.places[:PLACES],
            own=own,
            since=known.since,
            sources=self._chronicle.names.sources(row.node or ident),
        )

    def _gone(self) -> dict[str, EndedSession]:
        found = {}
        for session, gone in self._session_registry.gone.items():
            ident, name = format_hex(session), self._chronicle.name_of_session(session)
            sources = self._chronicle.names.sources(self._chronicle.subject_of(ident))
            found[ident] = EndedSession(ident, gone.at, name, gone.known.client, gone.cause, gone.by, sources)
        return found

    def _fits(self, row: Row, wanted: str) -> bool:
        known = row.known
        if wanted in row.name.lower() or wanted in known.client.lower() or wanted in format_hex(known.session):
            return True
        if wanted.startswith("/") or "/" in wanted:
            return any(wanted in path.lower() for path in self._tree.owners.get(known.session, ()))
        return any(wanted in place.group.lower() for place in row.places)


def check_id(topic: Topic) -> str:
    """The parameter ``id`` of topic ``session``. Raise `InvalidTopicError` if it is not valid."""
    ident = topic.parameters.get("id", "")
    if not parse_hex(ident):
        raise InvalidTopicError(
            Problem(
                "bad-topic",
                f"The parameter 'id' of topic 'session' must be a session ID, not {ident[:80]!r}.",
                "For example session?id=0x100a2b3c4d50001",
            )
        )
    return ident


def _passes(row: Row, show: str) -> bool:
    if show == "unconnected":
        return row.known.connected is False
    return show == "all" or bool(row.owned if show == "owning" else row.places)


_KEYS: dict[str, Callable[[Row], Any]] = {
    "name": lambda row: (not row.node, not row.name, _natural(row.name)),
    "server": lambda row: (not row.known.server, _natural(row.known.server)),
    "client": lambda row: (not row.known.client, _natural(row.known.client)),
    "requests": lambda row: (row.known.requests is None, -(row.known.requests or 0)),
    "watches": lambda row: (row.watches is None, -(row.watches or 0)),
    "owned": lambda row: -row.owned,
    "expires": lambda row: (row.known.expires is None, row.known.expires or 0),
    "timeout": lambda row: row.known.timeout,
    "newest": lambda row: -(row.known.since or 0),
    "id": lambda row: row.known.session,
}


def _natural(text: str) -> list[tuple[int, int, str]]:
    """'node-9' before 'node-10'."""
    found: list[tuple[int, int, str]] = []
    digits = ""
    for letter in text.lower() + "\0":
        if letter.isascii() and letter.isdigit():
            digits += letter
            continue
        if digits:
            found.append((0, int(digits[:18]), ""))
            digits = ""
        found.append((1, 0, letter))
    return found


def _warnings(owned: int, groups: int, row: Row, is_partial_view: bool) -> list[str]:
    found = []
    if owned:
        found.append(f"{format_count(owned, 'ephemeral znode')} will be deleted in one transaction.")
    elif is_partial_view:
        found.append("It owns no visible ephemeral znode. Part of the tree is not visible.")
    else:
        found.append("It owns no visible ephemeral znodes.")
    if groups >= MANY:
        found.append(f"It is a member of {groups} groups.")
    if row.known.connected is not False:
        found.append("Its client receives a session-expired event and usually opens a new session.")
    found.append("Its watches are removed too.")
    return found
