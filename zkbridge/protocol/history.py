"""Parameters and results of the ``history.*`` commands, which query the change history."""

from typing import Annotated, Any, Literal

from msgspec import Meta, Struct

from zkbridge.protocol.base import INTERNAL, Hex, Message, Ms, OptionalHex, Path, Request, UnixMs, ZnodePath, full_match
from zkbridge.protocol.editing import MAX_REVISION_PATHS, AclEntry, SubtreeEntry
from zkbridge.protocol.prefixes import EVERYWHERE, Readable
from zkbridge.protocol.timed_text import TimedText
from zkbridge.protocol.topics import MAX_TOPIC_KEY_LENGTH
from zkbridge.protocol.znodes import WithheldReason

MAX_CHANGES_PER_PAGE = 1_000

# The number of paths and of authors that a `Burst` names.
MAX_BURST_NAMES = 3

MAX_BURST_PAUSE_MS = 10_000

# A review shows the changes of this period before its restore point. Messages call it a minute.
CONTEXT_MS = 60_000

# A znode that is deleted within this time of its creation may be an item of a queue.
SHORT_LIFETIME_MS = 60_000

# The ``id`` of a recorded change (see `zkbridge.features.history.change_ids`), or its ``zxid``.
CHANGE_ID_PATTERN = "[0-9a-f]{1,16}-[0-9a-f]{1,8}(-[0-9a-f]{1,15}-[0-9a-f]{1,8})?(-gap)?|0x[0-9a-f]{1,16}"
ChangeId = Annotated[str, full_match(f"({CHANGE_ID_PATTERN})?"), Meta(examples=[""])]


class ReadValues(Request, frozen=True, kw_only=True):
    """A request for recorded values. Only `dashboard.live.access.AuthorizedHub` may set ``include_restricted``."""

    include_restricted: Annotated[bool, INTERNAL] = False


class PastValues(Message, frozen=True, kw_only=True):
    """A response with recorded values."""

    restricted: list[Path] = []
    """The znodes whose values are for admins only, because they or an ancestor have become unreadable."""


class ReadHistory(ReadValues, frozen=True):
    """``history.read``: list the changes to ``path``, oldest first."""

    path: ZnodePath
    recursive: bool = False
    """Whether to include the changes of descendants."""
    kind: Literal["", "created", "data", "deleted", "acl"] = ""
    """If set, list only changes of this kind."""
    text: Annotated[str, Meta(max_length=200)] = ""
    """If set, list only changes of znodes whose path contains this text, ignoring case."""
    since: UnixMs = 0.0
    """The start of the time range (Unix ms)."""
    until: UnixMs = 1e15
    """The end of the time range (Unix ms)."""
    after: ChangeId = ""
    """List only changes after the one with this ID or zxid."""
    before: ChangeId = ""
    """List only changes before the one with this ID or zxid."""
    limit: Annotated[int, Meta(ge=1, le=MAX_CHANGES_PER_PAGE)] = MAX_CHANGES_PER_PAGE
    """The page size. A page also ends as soon as its values total 4,000,000 bytes."""
    latest: bool = False
    """Whether to list the newest ``limit`` changes instead of the oldest."""
    gaps: bool = False
    """Whether to also list gaps in the history, and when an ancestor became unreadable or readable again."""
    ephemerals: bool = True
    """Whether to list changes of ephemeral znodes, and of sequential ones that were gone before they could be read."""
    routine: bool = True
    """Whether to list routine changes: those of ephemeral znodes, new sequential znodes, and what changes often."""
    author: Annotated[str, Meta(max_length=200)] = ""
    """If set, list only changes with this ``author``, or by the session with this ID."""
    session: OptionalHex = ""
    """If set, list only changes by this session. This filter does not read the archive."""
    data: bool = True
    """Whether to include the data. Omitting it is faster, because no ACL checks are needed."""
    previous: bool = False
    """With ``data``, whether to add the znode's preceding value to each change of the kind ``data``."""
    owners: bool = False
    """Whether to look up ``owner`` and ``removal_cause``."""
    include_archive: Annotated[bool, INTERNAL] = False
    sync: Annotated[bool, INTERNAL] = False
    """Whether to wait briefly for the writes that were acknowledged so far."""
    readable: Annotated[Readable, INTERNAL] = EVERYWHERE
    """Outside these subtrees, ``text`` does not match the secrets in names."""


class PreviousValue(Struct, frozen=True):
    """The last recorded value before a change. If ``version`` is not the preceding one, writes were missed."""

    version: int | None
    data: bytes | None
    """Null if the data was null, or if there is a ``missing_reason``."""
    missing_reason: WithheldReason


class PastChange(Message, frozen=True):
    """One recorded change, or a gap in the history.

    An entry of the kind ``gap`` has no path. It means that changes between ``since`` and ``at`` may be missing.
    """

    id: str
    zxid: Hex
    at: Ms
    kind: Literal["created", "data", "deleted", "acl", "gap"]
    path: Path = ""
    session: Hex = ""
    """The session that made the change. Empty if it is unknown."""
    author: str = ""
    """The username if the change was made through Zooscope, and otherwise the session's name. Empty if unknown."""
    version: int | None = None
    """The data version after the change. If ``kind`` is ``acl``, this is the ACL version instead."""
    writes: int = 1
    """The number of writes that were coalesced into this change. Only the data of the last one is known."""
    is_zxid_exact: bool = True
    """False if ``zxid`` is only an upper bound."""
    data: bytes | None = None
    """The data after the change. If this is None and ``missing_reason`` is empty, the znode's data was null."""
    missing_reason: WithheldReason = ""
    acl: list[AclEntry] | None = None
    since: Ms | None = None
    """When a gap started, or 0 if nothing was recorded before the gap.

    For a change that was detected after a gap, this is the earliest time at which the change could have happened.
    """
    client: str = ""
    """The address of the session's client. Empty if it is unknown."""
    is_archived: bool = False
    """Whether the change precedes the complete history, so that changes around it may be missing."""
    access: Literal["", "lost", "regained"] = ""
    """If set, this ``acl`` entry is no change. It marks that Zooscope lost or regained read access to the subtree."""
    via_zooscope: bool = False
    """Whether ``session`` is or was Zooscope's own, so that ``author`` is one of its users."""
    owner: Hex = ""
    """The session that owned the znode, if that was ephemeral."""
    removal_cause: str = ""
    """If the end of that session deleted the znode, a phrase such as "its session probably expired"."""
    previous: PreviousValue | None = None


class History(PastValues, frozen=True):
    """A page of changes, oldest first. If the values are large, even a page that is not the last can be short."""

    changes: list[PastChange]
    horizon: Hex = "0x0"
    """The zxid after which retention has removed no change."""
    recorded_until: Ms = 0
    """The time at which the history ends."""
    routine_count: int = 0
    """Without ``routine``, how many changes were left out of the span that this page covers."""


class RecordAcls(Request, frozen=True):
    """``history.acls``: record the missing ACLs of znodes that are about to be deleted or to get another ACL."""

    paths: Annotated[list[Path], Meta(min_length=1, max_length=MAX_REVISION_PATHS)]
    may_have_changed: bool = True
    """Whether to look for ACL changes first. A plan need not, because its dry run did, and later ones are conflicts."""
    timeout_seconds: Annotated[float, Meta(ge=0, le=30)] = 0
    """How long to wait for the servers and the history. The default is a few seconds, and more for many paths."""
    plan_id: str = ""
    """See `zkbridge.protocol.editing.ReadSubtreePage.plan_id`."""


class RecordedAcls(Message, frozen=True):
    is_complete: bool
    """False if an ACL cannot be recorded, however long the caller waits. This says nothing about ``pending``."""
    pending: list[Path] = []
    """The paths to send again, because the call has run out of time, or the history has not caught up."""


class CheckRestorable(Request, frozen=True):
    """``history.restorable``: check whether the history has the current values of znodes."""

    paths: Annotated[list[Path], Meta(max_length=MAX_REVISION_PATHS)]


class Restorable(Message, frozen=True):
    state: Literal["recording", "interrupted", "on-demand", "off"] = "recording"
    """``on-demand`` if Zooscope has changed to that mode by itself, and ``off`` if nobody expects a history."""
    missing_count: int = 0
    """While it is recording, how many values it lacks, apart from ephemeral, unreadable and redacted ones."""


class ReadDiff(ReadValues, frozen=True):
    """``history.diff``: diff a subtree between two points in time. ``after`` is the previous page's ``next`` cursor."""

    path: ZnodePath
    since: UnixMs
    """The earlier time (Unix ms)."""
    until: UnixMs
    """The later time (Unix ms)."""
    after: Annotated[Path, INTERNAL] = ""


class ZnodeDiff(Message, frozen=True):
    """The state of one znode at the start (``before``) and at the end (``after``) of the compared period.

    A field is None if the znode did not exist at that time. The entries' ``czxid`` and ``aversion`` are unknown.
    """

    path: Path
    before: SubtreeEntry | None = None
    after: SubtreeEntry | None = None


class DiffPage(PastValues, frozen=True):
    """A page of a diff, in depth-first order.

    If the start or the end of the compared period falls within a gap in the history, ``gaps`` lists that gap.
    """

    pairs: list[ZnodeDiff]
    gaps: list[tuple[Ms, Ms]] = []
    next: Path = ""
    unknown: list[Path] = []
    """Up to 100 znodes that were unreadable at the start or the end. The diff leaves their subtrees out."""


class PastPoint(Struct, frozen=True, array_like=True, gc=False):
    """A znode as it was before ``zxid``.

    If ``czxid`` is not 0, the caller knows that the znode then had that czxid, and at least the data ``version``. That
    takes precedence over ``zxid``, because either it or the zxids in the history can be estimates.
    """

    path: Path
    zxid: int
    czxid: int = 0
    version: int = 0


class ReadPastSubtree(ReadValues, frozen=True):
    """``history.subtree``: read a subtree as it was just before the change whose ID or zxid is ``before``.

    If that change deleted ``path``, the result is the subtree as it was before the whole recursive delete started. To
    get the next page, set ``after`` to the previous page's ``next``.
    """

    path: Path
    before: str
    after: Path = ""
    depth: int | None = None
    """Read at most this many levels below ``path``."""
    include_archive: bool = False
    """Whether to return what is left of a subtree from before the complete history, instead of an error."""
    only: Path = ""
    """Read just this znode of the subtree. As a subtree of its own, it could resolve to another version."""
    points: Annotated[list[PastPoint], Meta(max_length=MAX_REVISION_PATHS)] = []
    """Read just these znodes of the subtree, each at its own point instead of ``before``."""
    acls_only: bool = False
    """Whether to return no data, but the recorded ACL even where the data is withheld or missing, unless redacted."""
    data: bool = True
    """If false, an entry has only the ``length`` of its data. It is ``unreadable`` in the same cases."""


class PastSubtreePage(PastValues, frozen=True):
    """A page of a subtree as it was just before the position ``before``: a zxid and a row number, such as '1f-0'.

    The entries' ``czxid`` and ``aversion`` are unknown. An ACL that is not known is represented by
    `zkbridge.protocol.editing.UNKNOWN_ACL`. An entry is marked ``unreadable`` if its data is withheld, or was
    not recorded.
    """

    entries: list[SubtreeEntry]
    before: str
    next: Path = ""
    is_incomplete: bool = False
    """Whether the subtree comes from the archive, so that znodes may be missing."""
    uncertain_acls: dict[Path, list[AclEntry]] = {}
    """The recorded ACLs that count as unknown, because they may have been replaced before this position."""
    before_missed_write: str = ""
    """If values on this page were missed, the position before the first of those writes."""
    recreated: list[Path] = []
    """With ``points``, the entries at whose path another znode was created later, even if that is gone again."""


class FindRestorePoint(Request, frozen=True):
    """``history.restore.point``: find the moment to which a subtree would be restored.

    ``at`` is the time from which ``before`` was derived, or else a time in the archive. Without either, the moment is
    that of a clean deletion of ``path``.
    """

    path: ZnodePath
    before: ChangeId = ""
    at: UnixMs | None = None
    bursts_before: ChangeId = ""
    """List the bursts that precede the one with this ``before``."""
    list_bursts: bool = False
    """List the bursts even after a clean deletion."""
    include_routine: bool = False
    """Whether the restore undoes routine deletions too, which then also count for ``short_lived``."""


class Burst(Message, frozen=True):
    """Changes in close succession. ``before`` precedes the first one's transaction."""

    before: str
    at: Ms
    until: Ms
    deleted: int
    overwritten: int
    acls: int
    created: int
    paths: list[str]
    """The first few znodes. Long paths are abbreviated."""
    authors: list[str]
    """The first few users or sessions that are known to have made changes."""
    has_other_authors: bool
    """Whether some changes were made by others, or by an unknown author."""
    session: Hex = ""
    """The session that made every change of the burst, unless that is Zooscope's own. A restore can undo just that."""


class RestorePoint(Message, frozen=True):
    """The state just before the change with the ID ``before``."""

    before: str
    at: Ms
    gaps: list[tuple[Ms, Ms]] = []
    """The start and the end of each gap in which the state may have changed unseen."""
    burst: Burst | None = None
    """If the moment is inside a burst, the part that precedes it. Otherwise, a burst that has just ended."""
    first_zxid: Hex = ""
    """The zxid of the subtree's first recorded change from this moment on. Empty if there is none."""


class ChangeGroup(Message, frozen=True):
    """The writes or ACL changes of the znode ``path``, or the creations or deletions of its children."""

    path: str
    """A long path is abbreviated."""
    kind: Literal["created", "data", "deleted", "acl"]
    count: int
    previous_count: int
    """The number of such changes that were recorded in the minute before."""
    at: Ms
    """The time of the first change."""
    before: str
    """The restore point before the transaction of the first change."""


class RestoreContext(Message, frozen=True):
    """The changes in the minute before a restore point, apart from those of ephemeral znodes. They are not undone."""

    groups: list[ChangeGroup]
    """The most unusual come first."""
    omissions: list[str]
    """One sentence for each reason why changes may be missing."""
    timed_omissions: list[TimedText] = []
    """If `omissions` has a time, the same list with that time as a number (Unix ms) among the parts of its text."""


class FrequentChanges(Message, frozen=True):
    """The znodes that an application has kept changing after a restore point."""

    written: list[Path] = []
    """Znodes that are written often, such as a heartbeat."""
    siblings: list[Path] = []
    """One example for each parent whose children keep coming or going, such as an item of a queue."""
    is_truncated: bool = False
    """Whether there are more such znodes than the two lists can hold."""


class FoundRestorePoint(Message, frozen=True):
    restore_point: RestorePoint | None = None
    bursts: list[Burst] = []
    """If there is no ``restore_point``, a page of the candidates, newest first."""
    next_bursts: str = ""
    """If there may be earlier bursts, the ``bursts_before`` that lists them. ``bursts`` can then be empty."""
    frequent: FrequentChanges = FrequentChanges()
    warnings: list[TimedText] = []
    """What the search for ``bursts`` has left out."""
    context: RestoreContext | None = None
    short_lived: list[Path] = []
    """The first znodes that were created after the restore point, and deleted with the burst that follows it."""
    short_lived_count: int = 0


class ReadSessionChanges(Request, frozen=True):
    """``history.session.changes``: list the znodes of a subtree that a session has changed from ``before`` on."""

    path: ZnodePath
    session: OptionalHex
    before: ChangeId
    last_zxid: int = 0
    """Ignore the changes after this zxid. The default is the end of the history."""
    after: Path = ""
    """The ``next`` of the previous page."""


class ChangedZnode(Message, frozen=True, gc=False):
    """What one author has done to a znode, in transactions from ``first_zxid`` to ``last_zxid``.

    This omits the changes that another client replaced before the author's last one. For example, the author writes
    "bad1", a colleague "good", and the author "bad2". Only the last write counts, so an undo goes back to "good".
    """

    path: Path
    first_zxid: int
    last_zxid: int
    was_created: bool = False
    """Whether the znode did not exist before the first of these changes."""
    is_deleted: bool = False
    """Whether it does not exist after the last one."""
    has_data: bool = False
    """Whether the data has changed. A creation or a deletion changes both the data and the ACL."""
    has_acl: bool = False
    has_other_changes: bool = False
    """Whether another client has changed the znode since ``first_zxid``."""


class SessionChanges(Message, frozen=True):
    """A page of znodes, without the ephemeral ones and the leaves that the session has both created and deleted."""

    znodes: list[ChangedZnode]
    last_zxid: int
    next: Path = ""
    has_unknown_authors: bool = False
    """Whether the history has a gap, or changes without a session, in this range."""


class ReadLaterChanges(Request, frozen=True):
    """``history.later.changes``: find out who has changed znodes or their children, each after its own zxid."""

    points: Annotated[list[tuple[Path, int]], Meta(min_length=1, max_length=MAX_REVISION_PATHS)]
    session: OptionalHex = ""
    """Ignore the changes of this session."""


class LaterChange(Struct, frozen=True, gc=False):
    zxid: int
    at: int
    """The time in Unix ms, or 0 if the change happened during a gap."""
    author: str
    """A user, or the name or ID of a session. Empty if it is unknown."""
    via_zooscope: bool


class LaterChanges(Message, frozen=True):
    znodes: dict[Path, LaterChange] = {}
    """The last change of each znode that has one."""
    children: dict[Path, LaterChange] = {}
    """For each parent, the last creation or deletion of a child. It is one through Zooscope only if they all are."""


class ReadTopic(ReadValues, frozen=True):
    """``history.topic``: the value of a topic at a point in time."""

    topic: Annotated[str, Meta(max_length=MAX_TOPIC_KEY_LENGTH)]
    """``children``, ``znode`` or ``changes`` with its parameters, such as ``children?path=%2Fapp``."""
    at: UnixMs
    """The point in time (Unix ms)."""


class PastTopic(PastValues, frozen=True):
    """The past value of a topic: a `Children`, `Znode` or `Changes`."""

    value: dict[str, Any]
