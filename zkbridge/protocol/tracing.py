"""The ``tracing`` topic: the clients that connect through the tracing proxy, and checks of their election logic."""

from typing import Literal

from zkbridge.protocol.base import Hex, Message, Ms, Path

ElectionVerdict = Literal["right", "wrong", "unknown"]
"""The result of checking a client's election logic. It is ``unknown`` if too few requests were observed."""

WatchKind = Literal["data", "children", "persistent", "recursive"]
"""A watch from ``exists`` is a data watch. The last two kinds come from ``addWatch``, and stay set after an event."""


class ClientStep(Message, frozen=True):
    """A request that a client sent, or an event that it received."""

    at: Ms
    """Time of the request or event."""
    operation: str
    """The name of the operation or event, such as "create", "event: NodeDeleted", "connected" or "connection lost"."""
    path: Path = ""
    """The path, truncated to 300 characters."""
    watch: bool = False
    """Whether the request set a watch."""
    error: str = ""
    """Why the request failed."""


class FiredWatch(Message, frozen=True):
    """A watch that has fired, and that the client has not set again. It receives no further event."""

    path: Path
    at: Ms
    """When it fired."""
    is_child_watch: bool = False


class TracedClient(Message, frozen=True):
    session: Hex
    """The client's session ID. Empty if the client's traffic cannot be parsed."""
    znodes: list[Path]
    """The client's ephemeral znodes, and any persistent znodes that it uses as election candidates."""
    watches: list[Path]
    """Up to 100 znodes that the client watches."""
    verdict: ElectionVerdict
    """Whether it follows the election recipe."""
    message: str
    """An explanation of the verdict."""
    child_watches: list[Path] = []
    """The subset of ``watches`` that are child watches."""
    name: str = ""
    """The client's display name. Can be empty."""
    address: str = ""
    """The client's host:port."""
    since: Ms = 0
    """When the client first connected."""
    timeout_ms: int = 0
    """The session timeout in ms."""
    disconnected_at: Ms | None = None
    """When its connection closed."""
    ended: bool = False
    """Whether the client's session has ended."""
    group: Path = ""
    """The path of the election that the verdict applies to."""
    position: int | None = None
    """The client's position in the election, where 1 is the leader."""
    verdict_at: Ms = 0
    """The time of the last request that the verdict takes into account."""
    is_outdated: bool = False
    """Whether the verdict describes the election as it was at ``verdict_at``, and may name znodes that are gone."""
    steps: list[ClientStep] = []
    """The client's latest requests and events, oldest first."""
    unrenewed_watches: list[FiredWatch] = []
    """The last 20 watches that were not renewed, oldest first, apart from those on deleted znodes."""
    watch_kinds: dict[Path, list[WatchKind]] = {}
    """The kinds of the watches on each znode in ``watches``. A znode that has only a data watch is omitted."""
    has_unlisted_watches: bool = False
    """Whether ``watches`` or ``unrenewed_watches`` is cut short. In on-demand mode, both are empty."""


class Tracing(Message, frozen=True):
    """Clients that connect through the tracing proxy."""

    address: str
    """The connect string of the tracing proxy. Empty if tracing is disabled."""
    clients: dict[str, TracedClient]
    """Up to 200 clients by session ID, or by address if that is unknown. Connected and new clients have priority."""
    omitted_count: int = 0
    """The number of clients that are not listed in ``clients``."""
