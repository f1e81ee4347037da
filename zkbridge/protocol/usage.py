"""The calls ``usage.read``, for the places that fill an ensemble, and ``session.lives`` and ``session.life``, for what
sessions did."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Hex, Message, Ms, Path, Problem, Request

LONGEST = 10_000
"""Hours that can be asked for."""


class ReadUsage(Request, frozen=True):
    """``hours``: changes of this time are added up, from now backwards; 0: all that are recorded."""

    hours: int = 0


class Writer(Message, frozen=True):
    """The writes of one session."""

    session: Hex
    """'' if it is not known whose writes these are."""
    writes: int
    name: str = ""
    client: str = ""
    """Its address, if the session is still there."""


class SubtreeUsage(Message, frozen=True):
    """The size and write activity of a subtree. Unknown values are omitted."""

    path: Path
    exists: bool = True
    bytes: int = 0
    """What it takes in a snapshot of a server that is not compressed: data, paths and stats."""
    znodes: int = 0
    children: int = 0
    """Directly below it."""
    children_created: int | None = None
    """How many children were ever created directly below it."""
    writes: int | None = None
    created: int | None = None
    deleted: int | None = None
    """Znodes, in the time that was asked for."""
    growth_bytes: int | None = None
    """By how many ``bytes`` it has grown in this time; less than 0 if it takes less now."""
    writers: list[Writer] = []
    """Who wrote most in this time, up to five."""


class Usage(Message, frozen=True):
    """The top subtrees by size, children, writes and growth. A subtree is listed if it accounts for at least 1% of
    the total, not counting the listed subtrees inside it."""

    at: Ms
    root: SubtreeUsage
    """The root."""
    subtrees: list[SubtreeUsage]
    since: Ms | None = None
    """From when on the changes are added up. Absent if there is no history."""
    problem: Problem | None = None
    """Why there is none."""


class ReadLives(Request, frozen=True):
    """``session.lives``: sessions that wrote at or below ``path`` in a span of time, those that wrote most first. With
    the root, also the others that are known to have been there. ``text``: only those that have it in their name or
    address, in any case of letters, or that have this id."""

    since: Ms = 0.0
    until: Ms = 1e15
    path: Path = "/"
    text: str = ""
    limit: int = 100


class SessionActivity(Message, frozen=True):
    """The recorded activity of a session. Unknown values are omitted. Without the transaction stream, only the
    creation of ephemeral znodes can be attributed."""

    id: Hex
    name: str = ""
    client: str = ""
    """The address of its client."""
    writes: int = 0
    """Without the deletion of its ephemeral znodes at its end."""
    created: int = 0
    deleted: int = 0
    first_write_at: Ms | None = None
    last_write_at: Ms | None = None
    """Its first and its last write of those that were asked for."""
    started_at: Ms | None = None
    timeout: int = 0
    """ms."""
    ended_at: Ms | None = None
    cause: Literal["", "closed", "expired", "ended"] = ""
    """``closed``: by its client; ``expired``; ``ended``: by a person, with Zooscope."""
    user: str = ""
    """Who ended it."""
    exists: bool | None = None


class SessionActivityList(Message, frozen=True):
    since: Ms
    """From when on changes are recorded, of the time that was asked for."""
    writes: int
    """Of everybody."""
    unknown: int
    """Writes of which it is not known who made them."""
    sessions: list[SessionActivity]


class ReadLife(Request, frozen=True):
    """``session.life``."""

    id: Hex


class SessionActivityDetail(Message, frozen=True):
    since: Ms
    session: SessionActivity
    subtrees: list[SubtreeUsage]
    """Where it wrote most."""
    deleted_ephemerals: list[Path]
    """The first ephemeral znodes that were deleted at its end."""
    truncated: bool = False
    """Whether there were more."""
