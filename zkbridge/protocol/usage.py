"""The commands that report storage usage by subtree, and write activity by session."""

from typing import Annotated, Literal

from msgspec import Meta

from zkbridge.protocol.base import AllowStale, ErrorInfo, Hex, Message, Ms, Path, Request, SessionId, UnixMs, ZnodePath
from zkbridge.protocol.history import MAX_CHANGES_PER_PAGE

MAX_USAGE_HOURS = 10_000


class ReadUsage(Request, frozen=True):
    """``usage.read``: report the size and the changes of the top subtrees."""

    hours: Annotated[int, Meta(ge=0, le=MAX_USAGE_HOURS)] = 0
    """Total the changes of this many past hours. 0 selects the whole history."""
    scan: bool = False
    """Required in on-demand mode, where counting makes a server scan its whole tree several times."""
    path: ZnodePath = "/"
    """The subtree to measure."""
    only_sizes: bool = False
    """Leave out the changes, which is faster, and also list the 20 largest children of `path`."""
    sync: bool = False
    """Include every write that was acknowledged so far, and use no cached result. This fails during an outage."""
    allow_stale: AllowStale = False


class Writer(Message, frozen=True):
    """The writes of one session."""

    session: Hex
    """Empty for writes whose session is unknown."""
    writes: int
    name: str = ""
    client: str = ""
    """The client's address, if the session still exists."""


class SubtreeUsage(Message, frozen=True):
    """The size and write activity of a subtree. Unknown values are omitted."""

    path: Path
    exists: bool = True
    bytes: int = 0
    """The subtree's size in an uncompressed snapshot, including data, paths and stats."""
    znodes: int = 0
    children: int = 0
    """The number of direct children."""
    children_created: int | None = None
    """The number of direct children that were ever created."""
    writes: int | None = None
    """The number of writes in the requested time range."""
    created: int | None = None
    """The number of znodes created in the requested time range."""
    deleted: int | None = None
    """The number of znodes deleted in the requested time range."""
    growth_bytes: int | None = None
    """How much ``bytes`` grew in the requested time range. Negative if the subtree shrank."""
    writers: list[Writer] = []
    """The five sessions with the most writes in the requested time range."""
    is_lower_bound: bool = False
    """Whether only some of the znodes were counted, because others are unreadable or a scan reached a limit."""


class UsageScan(Message, frozen=True):
    """The cost of finding the largest subtrees in on-demand mode, which yields only ``znodes`` and ``children``."""

    calls: int
    """The number of getAllChildrenNumber requests."""
    duration_ms: int
    """How long the server took to answer them."""
    is_complete: bool
    """False if the scan reached a limit, so that large subtrees may be missing."""


class Usage(Message, frozen=True):
    """The top subtrees by size, children, writes and growth.

    A subtree is listed if its share of the total is at least 1%. Its share excludes any nested subtrees that are
    themselves listed.
    """

    at: Ms
    root: SubtreeUsage
    subtrees: list[SubtreeUsage]
    since: Ms | None = None
    """The start of the time range. Absent if there is no history."""
    problem: ErrorInfo | None = None
    """Why there is no history."""
    scan: UsageScan | None = None
    """Set in on-demand mode."""


class ListSessionActivity(Request, frozen=True):
    """``session.activity.list``: list the sessions that wrote to a subtree in a time range, most active first."""

    since: UnixMs = 0.0
    """The start of the time range (Unix ms)."""
    until: UnixMs = 1e15
    """The end of the time range (Unix ms)."""
    path: ZnodePath = "/"
    """The root of the subtree. For ``/``, the list also includes known sessions that made no writes."""
    text: Annotated[str, Meta(max_length=200)] = ""
    """A whole session ID, or part of a name or an address. Case is ignored."""
    limit: Annotated[int, Meta(ge=1, le=MAX_CHANGES_PER_PAGE)] = 100
    """The maximum number of sessions."""


class SessionActivity(Message, frozen=True):
    """The recorded activity of a session. Unknown values are omitted.

    Without the transaction stream, only the creation of ephemeral znodes can be attributed to a session.
    """

    id: Hex
    name: str = ""
    client: str = ""
    """The client's address."""
    writes: int = 0
    """The number of writes, not counting the deletion of the session's ephemeral znodes when it ended."""
    created: int = 0
    deleted: int = 0
    first_write_at: Ms | None = None
    last_write_at: Ms | None = None
    """The time of the session's last write that matches the query. ``first_write_at`` is the time of the first."""
    started_at: Ms | None = None
    timeout_ms: int = 0
    """The session timeout in ms."""
    ended_at: Ms | None = None
    cause: Literal["", "closed", "expired", "ended"] = ""
    """Why the session ended: its client ``closed`` it, it ``expired``, or a Zooscope user ``ended`` it."""
    user: str = ""
    """The Zooscope user who ended the session."""
    exists: bool | None = None


class SessionActivityList(Message, frozen=True):
    since: Ms
    """The start of the requested time range, or the start of the history if that is later."""
    writes: int
    """The number of writes by all sessions."""
    unattributed_writes: int
    """The number of writes whose session is unknown."""
    sessions: list[SessionActivity]


class ReadSessionActivity(Request, frozen=True):
    """``session.activity.read``: read the recorded activity of one session."""

    id: SessionId


class SessionActivityDetail(Message, frozen=True):
    since: Ms
    session: SessionActivity
    subtrees: list[SubtreeUsage]
    """The subtrees to which the session wrote most."""
    deleted_ephemerals: list[Path]
    """The ephemeral znodes that were deleted when the session ended. A long list is truncated."""
    truncated: bool = False
    """Whether ``deleted_ephemerals`` is incomplete."""
