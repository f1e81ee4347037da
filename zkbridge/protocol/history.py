"""Parameters and results of the ``history.*`` commands, which query the change history."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Hex, Message, Ms, Path, Request
from zkbridge.protocol.editing import AclEntry, SubtreeEntry
from zkbridge.protocol.znodes import MissingDataReason

MAX_CHANGES_PER_PAGE = 1_000


class ReadHistory(Request, frozen=True):
    """``history.read``: list the changes of ``path``, and with ``recursive`` of its descendants, in a time range.

    ``after`` and ``before`` are exclusive bounds, each a change ID or a zxid. If there are more than ``limit`` changes,
    the first ones are returned, or with ``latest`` the last ones.
    """

    path: Path
    recursive: bool = False
    kind: Literal["", "created", "data", "deleted", "acl"] = ""
    """If set, list only changes of this kind."""
    text: str = ""
    """If set, list only changes of znodes whose path contains this text, ignoring case."""
    since: Ms = 0.0
    until: Ms = 1e15
    after: str = ""
    before: str = ""
    limit: int = 100
    latest: bool = False
    gaps: bool = False
    """Whether to also list gaps in the history."""
    session: Hex = ""
    """If set, list only changes by this session."""
    data: bool = True
    """Whether to include the data. Omitting it is faster, because no ACL checks are needed."""


class PastChange(Message, frozen=True):
    """One recorded change. A ``gap`` has no path, and means that changes from ``since`` to ``at`` may be missing."""

    id: str
    zxid: Hex
    at: Ms
    kind: Literal["created", "data", "deleted", "acl", "gap"]
    path: Path = ""
    session: Hex = ""
    """The session that made the change. Empty if it is unknown."""
    author: str = ""
    """The user who made the change through Zooscope, or else the session's name. Empty if it is unknown."""
    version: int | None = None
    """The data version after the change, or the ACL version for the kind ``acl``."""
    writes: int = 1
    """The number of writes that were coalesced into this change. Only the data of the last one is known."""
    certain: bool = True
    """False if ``zxid`` is only an upper bound."""
    data: bytes | None = None
    """The data after the change. If it is absent without a ``missing_reason``, the data was null."""
    missing_reason: MissingDataReason = ""
    acl: list[AclEntry] | None = None
    since: Ms | None = None
    """When a gap started, or 0 if nothing was recorded before the gap.

    For a change that was detected after a gap, this is the earliest time at which the change can have happened.
    """
    client: str = ""
    """The address of the session's client. Empty if it is unknown."""


class History(Message, frozen=True):
    """A page of changes, oldest first. Large values can make any page shorter than ``limit``."""

    changes: list[PastChange]


class ReadDiff(Request, frozen=True):
    """``history.diff``: diff a subtree between two points in time. ``after`` is the previous page's ``next`` cursor."""

    path: Path
    since: Ms
    until: Ms
    after: Path = ""


class ZnodeDiff(Message, frozen=True):
    """One znode at the start (``then``) and the end (``now``) of a diff. A side is absent if the znode did not exist.

    The entries' ``czxid`` and ``aversion`` are unknown.
    """

    path: Path
    then: SubtreeEntry | None = None
    now: SubtreeEntry | None = None


class DiffPage(Message, frozen=True):
    """A page of a diff, in subtree order. ``gaps`` lists the history gaps that contain either point in time."""

    pairs: list[ZnodeDiff]
    gaps: list[tuple[Ms, Ms]] = []
    next: Path = ""


class ReadPastSubtree(Request, frozen=True):
    """``history.subtree``: read a subtree as it was just before the change whose ID or zxid is ``before``.

    If that change deleted ``path``, the result is the subtree before the recursive delete started. To continue, pass
    the previous page's ``next`` as ``after``, together with its ``before``.
    """

    path: Path
    before: str
    after: Path = ""


class PastSubtreePage(Message, frozen=True):
    """A page of a past subtree. ``before`` is the ID of the first change after this point in time.

    ``czxid`` and ``aversion`` are unknown, and an unknown ACL is `zkbridge.protocol.editing.UNKNOWN_ACL`. An entry is
    ``unreadable`` if Zooscope cannot read the znode now, or if its data was not recorded.
    """

    entries: list[SubtreeEntry]
    before: str
    next: Path = ""


class ReadTopic(Request, frozen=True):
    """``history.topic``: the value of a ``children``, ``znode`` or ``changes`` topic at a point in time."""

    topic: str
    at: Ms


class PastTopic(Message, frozen=True):
    """The past value of a topic: a `Children`, `Znode` or `Changes`."""

    value: Message
