"""Topics ``sessions`` and ``session``: who has a session with the ensemble, and what ends with it.

Also the calls ``session.preview``, ``session.expire`` and ``session.verdict``. Ids are hex, as everywhere.
"""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Hex, Message, Ms, Path, Problem, Request, Sources
from zkbridge.protocol.groups import Kind

Cause = Literal["", "closed", "expired", "ended", "disconnected"]


Tells = Literal["all", "connected", ""]
"""Which sessions without ephemeral znodes the servers report: all, only connected ones, or none."""


class GroupRole(Message, frozen=True):
    """A session's role in a group. A leader's other znodes in the group are listed as a second role."""

    group: Path
    kind: Kind
    path: Path
    """The first of its znodes there."""
    leads: bool = False
    znodes: int = 1
    """How many it has there."""


class Session(Message, frozen=True):
    """A client session. Unknown values are omitted."""

    id: Hex
    name: str = ""
    """Who it is: a node of the lab, the name in its member znode, or Zooscope."""
    node: str = ""
    """The id of the lab's node on the ``diagram``."""
    client: str = ""
    """The address of its client."""
    server: str = ""
    """The id of the server to which it is, or was last, connected."""
    connected: bool | None = None
    """Whether it has a connection; absent if not all servers list theirs."""
    timeout: int = 0
    """The negotiated timeout in ms."""
    requested_timeout: int = 0
    """The timeout that its client asked for, in ms; only nodes of a lab report this."""
    last_seen_at: Ms | None = None
    """When its server last answered it."""
    expires_at: Ms | None = None
    """When it ends, unless it is heard before."""
    expiry: Literal["", "server", "estimated"] = ""
    """Where ``expires_at`` comes from: the ensemble's leader, or an estimate from ``last_seen_at`` and the timeout."""
    requests: float | None = None
    """How many requests it sends in a second, with heartbeats: in the last 5 to 10 s. Absent if its server does not
    count them."""
    watches: int | None = None
    """How many watches it had when servers were asked last (``watched``). Absent if its server did not answer, or if
    the session is newer."""
    owned: int = 0
    """The number of its ephemeral znodes."""
    owns: list[Path] = []
    """The first three of them."""
    role_count: int = 0
    """How many places in groups it has."""
    roles: list[GroupRole] = []
    """The first three of them; those that lead come first."""
    own: bool = False
    """Zooscope's own session, which nobody can end."""
    since: Ms | None = None
    """When Zooscope first saw it, if that was not at the start."""
    sources: Sources | None = None


class EndedSession(Message, frozen=True):
    """A session that ended a few seconds ago."""

    id: Hex
    at: Ms
    """When Zooscope saw that it was gone."""
    name: str = ""
    client: str = ""
    cause: Cause = ""
    """``closed``: by its client; ``expired``; ``ended``: by a person, with Zooscope; ``disconnected``: its connection
    is gone, and it is not known whether the session still exists. Empty if nothing is known."""
    user: str = ""
    """Who ended it."""
    sources: Sources | None = None


class SessionChurn(Message, frozen=True):
    """How many sessions ended in the last minute, including those too short-lived to be listed."""

    ended: int
    complete: bool
    """Whether the whole minute was observed. Otherwise ``ended`` is a lower bound."""
    estimated: bool = False
    """Whether ``ended`` includes local sessions, which can only be estimated."""


class Sessions(Message, frozen=True):
    """A window on all sessions. ``order`` has the ids of ``sessions`` in the order that was asked for."""

    sessions: dict[Hex, Session]
    order: list[Hex]
    offset: int
    matching: int
    """How many sessions match ``show`` and ``filter``."""
    total: int
    unconnected: int = 0
    """How many of these are known to have no connection."""
    ephemerals: int = 0
    """The number of their ephemeral znodes."""
    ended: dict[Hex, EndedSession] = {}
    has_leader: bool = True
    """Whether the ensemble has a leader. Without a leader, no session expires."""
    connections: bool = True
    """Whether all servers that serve clients list their connections. Otherwise, sessions without ephemeral znodes may
    be missing."""
    countdowns: bool = True
    """Whether the ensemble's leader reports when sessions expire."""
    missing: str = ""
    """What the servers do not report, and the setting that would help."""
    watches_counted_at: Ms | None = None
    """When servers were asked last who watches what; absent if nobody has asked."""
    churn: SessionChurn | None = None
    """Absent without the learner and without the leader's ``mntr`` or AdminServer."""


class GroupImpact(Message, frozen=True):
    """The impact of expiring a session on one group."""

    group: Path
    kind: Kind
    members: list[Path]
    """The first 20 members that would go."""
    left: int
    """How many members would stay."""
    led: bool = False
    """Whether one of the members that would go leads or holds the lock."""
    successor: Path = ""
    """The path of the member that would lead then; empty if nobody would, or if that is not known."""
    successor_name: str = ""
    message: str = ""


class ExpiryPreview(Message, frozen=True):
    """The impact of expiring a session now."""

    id: Hex
    exists: bool
    session: Session | None = None
    owns: list[Path] = []
    """The first 200 of its ephemeral znodes; ``session.owned`` counts all."""
    losses: list[GroupImpact] = []
    """The first 50 groups that would change."""
    groups: int = 0
    """How many groups would change."""
    warnings: list[str] = []
    """What to know before you end it."""
    refusal: Problem | None = None
    """Why nobody can end it."""
    mark: str = ""
    """What Zooscope saw: the newest of its ephemeral znodes (of up to 5,000), and the groups that it leads."""
    close_bytes: int = 0
    """The size of the transaction that closes the session."""
    close_bytes_is_lower_bound: bool = False
    """Whether part of the tree is not visible, so that the session may own more ephemeral znodes."""


class Preview(Request, frozen=True):
    """``session.preview``. Value: `ExpiryPreview`."""

    id: Hex


class Expire(Request, frozen=True):
    """Parameters of ``session.expire``, which returns an `ExpiredSession`.

    ``owned`` and ``mark`` describe the preview that the user confirmed. The call fails with ``invalid-state`` if the
    session now owns more znodes, with ``wrong-version`` if it owns newer znodes or leads other groups, and with
    ``protected`` if it owns a znode at or under ``spared``.
    """

    id: Hex
    owned: int | None = None
    mark: str = ""
    spared: list[Path] = []
    by: str = ""
    """Who asked: the bridge puts it in."""


class ExpiredSession(Message, frozen=True):
    """The server acknowledged that the session was closed."""

    id: Hex
    server: str
    """host:port of the server that it was closed on."""
    duration_ms: float
    """ms from the first contact with the server to its acknowledgement."""
    owned: int
    """Ephemerals that it had, and that went with it."""
    name: str = ""
    """What the session that ended was called."""


class Lost(Request, frozen=True):
    """``session.verdict``: of a ``session.expire`` whose result was lost. Value: `zkbridge.protocol.editing.Verdict`.

    ``at``: when it was asked for, on the clock of who asks; ``owned``: ephemerals that it was seen to own then."""

    id: Hex
    at: Ms
    owned: int = 0


# The call ``watches.read``: who watches what, united over all servers, asked once.


class ReadWatches(Request, frozen=True):
    """``path``: only watches on this znode; ``session``: only those of this one."""

    path: Path = ""
    session: Hex = ""


class WatchSource(Message, frozen=True):
    """The result of listing one server's watches."""

    server: str
    """Its id."""
    source: str = ""
    """'AdminServer' or the four-letter word; '' where it told nothing."""
    watches: int = 0
    """Watches that it told of, each of one session on one znode."""
    problem: str = ""
    """Why it told nothing, and the setting that would allow it."""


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
    own: bool = False
    """The bridge's own."""


class Watches(Message, frozen=True):
    at: Ms
    """When the servers were asked; a question that comes soon after another is answered from the same."""
    duration_ms: float
    """ms."""
    servers: list[WatchSource]
    paths: dict[Path, Watchers]
    """The first znodes, by path; ``znodes`` counts all."""
    sessions: dict[Hex, SessionWatches]
    """The first sessions, by name; ``watchers`` counts all."""
    znodes: int
    watchers: int
    watches: int
    notes: list[str] = []
    """What such lists do not show."""
