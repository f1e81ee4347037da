"""The calls ``history.read``, for changes that were recorded, ``history.subtree``, for what was there before one, and
``history.topic``, for what pages showed at a moment."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Hex, Message, Ms, Path, Request
from zkbridge.protocol.editing import Ace, Entry
from zkbridge.protocol.znodes import Unseen

MOST = 1_000
"""Changes in one answer."""


class ReadHistory(Request, frozen=True):
    """Changes of ``path``, and with ``recursive`` of its descendants, in a span of time. ``after`` and ``before`` are
    ids of changes, or zxids, and only changes beyond them are wanted. If there are more than ``limit``, the first ones
    are given, or with ``latest`` the last ones."""

    path: Path
    recursive: bool = False
    kind: Literal["", "created", "data", "deleted", "acl"] = ""
    """Only changes of this kind."""
    text: str = ""
    """Only changes of znodes whose path has this text, in any case of letters."""
    since: Ms = 0.0
    until: Ms = 1e15
    after: str = ""
    before: str = ""
    limit: int = 100
    latest: bool = False
    gaps: bool = False
    """Also the gaps between changes."""
    session: Hex = ""
    """Only changes by this session."""
    data: bool = True
    """False: leave out the data. Then no ACL has to be checked."""


class PastChange(Message, frozen=True):
    """One recorded change. A 'gap' is a time in which Zooscope did not hear all changes, from ``since`` to ``at``; it
    has no ``path``."""

    id: str
    zxid: Hex
    at: Ms
    kind: Literal["created", "data", "deleted", "acl", "gap"]
    path: Path = ""
    session: Hex = ""
    """Whose request it was; '' if that is not known."""
    author: str = ""
    """The person who made the change through Zooscope, or else what the session is called; '' if that is not known."""
    version: int | None = None
    """Of the data, or with 'acl' of the ACL, after the change."""
    writes: int = 1
    """How many writes this one stands for. Only the last one's data are known."""
    certain: bool = True
    """False if ``zxid`` is only the highest possible one."""
    data: bytes | None = None
    """After the change. If they are missing, ``missing_reason`` says why; otherwise they are null."""
    missing_reason: Unseen = ""
    acl: list[Ace] | None = None
    since: Ms | None = None
    """The beginning of a gap; 0 if nothing was recorded before it. Of a change that was found after a gap, and of which
    the time is not known otherwise: it was made between ``since`` and ``at``."""
    client: str = ""
    """The address of the session's client; '' if it is not known."""


class History(Message, frozen=True):
    """The changes, oldest first. There can be fewer than ``limit`` before the end, if their data are long."""

    changes: list[PastChange]


class ReadDifferences(Request, frozen=True):
    """``history.differences``: what is different at and below ``path`` between two moments. ``after``: ``next`` of the
    last page."""

    path: Path
    since: Ms
    until: Ms
    after: Path = ""


class Pair(Message, frozen=True):
    """One znode at both moments; absent where it did not exist. ``czxid`` and ``aversion`` are not known."""

    path: Path
    then: Entry | None = None
    now: Entry | None = None


class Differences(Message, frozen=True):
    """In the order of subtrees. ``gaps``: times in which Zooscope did not hear all changes, and in which one of the
    moments lies."""

    pairs: list[Pair]
    gaps: list[tuple[Ms, Ms]] = []
    next: Path = ""


class PastPage(Request, frozen=True):
    """Znodes at and below ``path`` as they were just before a change, whose id or zxid is ``before``. If it deleted
    ``path``, they are those from before the deletions that ended with it. ``after``: ``next`` of the last page, whose
    ``before`` is then sent too."""

    path: Path
    before: str
    after: Path = ""


class PastPaged(Message, frozen=True):
    """As `zkbridge.protocol.editing.Paged`, but ``czxid`` and ``aversion`` are not known, and an ACL that is not known
    is `zkbridge.protocol.editing.UNKNOWN`. ``locked``: Zooscope may not read the znode today, or its data were not
    recorded. ``before``: the id of the first change after this moment."""

    entries: list[Entry]
    before: str
    next: Path = ""


class ReadTopic(Request, frozen=True):
    """The value of a topic at a moment. ``topic`` is ``children``, ``znode`` or ``changes``, with its parameters."""

    topic: str
    at: Ms


class PastTopic(Message, frozen=True):
    """``value``: a `Children`, `Znode` or `Changes`, as the topic has it."""

    value: Message
