"""What the bridge and its history process say to each other. Pure.

Each message is msgpack after its length in `LENGTH` bytes. The process answers each question of the bridge, in order.
Those of `LONG` have an order of their own, so that no other question waits for them.
"""

from __future__ import annotations

from typing import Literal

import msgspec

from zkbridge.model.znode import PackedZnode
from zkbridge.protocol.base import Path
from zkbridge.protocol.znodes import MissingValue, ZnodeKind

LENGTH = 4

END = (1 << 32) - 1
"""The ``number`` of a gap: it comes after all changes with its zxid."""

FOUND = 1_000_000_000
"""Rows from this ``number`` on, except for gaps, were found by a comparison. Nobody heard of these changes when they
were made."""

Place = tuple[int, int]
"""Of a row in the order of all rows: its zxid and its number."""


class Row(msgspec.Struct, frozen=True, gc=False):
    """One change of one znode, or a gap: a time in which changes were not heard. Times are ms since 1970."""

    zxid: int
    """Of a gap: the last transaction before it."""
    number: int
    """Its place among the rows with this zxid."""
    ms: int
    """Of a gap: its end."""
    kind: Literal["created", "data", "deleted", "acl", "gap"]
    parent: Path = ""
    name: str = ""
    """The path, in two parts; '' for a gap."""
    version: int = -1
    """Of the data, or with 'acl' of the ACL; -1 if it is not known."""
    writes: int = 1
    """How many writes this row stands for. Only the last one's data are known."""
    session: int = 0
    who: str = ""
    sure: bool = True
    """Whether the zxid is exact. Otherwise it is the highest that it can have been."""
    readable: bool | None = None
    """Whether Zooscope's identity may read the znode after this change; None if this says nothing about it."""
    data: bytes | None = None
    missing: MissingValue = ""
    """Why the value of a write is missing; '' if ``data`` is the value."""
    acl: str = ""
    """JSON: a list of entries; '' if it is not known."""
    since: int = 0
    """The beginning of a gap; 0 if nothing was recorded before it."""
    znode_kind: ZnodeKind | Literal[""] = ""
    """Of 'created'; '' if it is not known."""
    size: int = -1
    """The length of the value in bytes; -1 if it is unknown. It can be -1 if ``data`` has the value."""
    stamp: int = 0
    """When the leader made the change, by its clock; 0 if that is ``ms``, or not known."""
    ttl: int = 0
    """ms; of 'created', for a TTL znode."""


class Turn(msgspec.Struct, frozen=True, gc=False):
    """The beginning or the end of a session, as the leader told it."""

    session: int
    zxid: int
    ms: int
    closed: bool
    expired: bool = False
    """Of an end: its client did not ask for it."""
    timeout: int = 0
    """Of a beginning, in ms."""
    name: str = ""
    client: str = ""
    asker: str = ""
    """Of an end: what it was called, the address of its client, and the person who asked for the end, as far as they
    were known."""


class Setup(msgspec.Struct, frozen=True, tag=True):
    """The first message. ``size``: bytes that the history may have on disk. ``hidden`` and ``redacted``: as in
    `zkbridge.model.hidden`; what an earlier run kept of these is removed."""

    folder: str
    size: int
    days: int
    hidden: tuple[Path, ...] = ()
    redacted: tuple[Path, ...] = ()


class Add(msgspec.Struct, frozen=True, tag=True):
    """New rows, and until when all changes are known. With ``anew``, they replace all rows from this zxid on, and gaps
    that began after ``since`` (ms): the leader tells everything that happened after that.
    ``place``: how far it has told (`zkbridge.zookeeper.learner.Learner.place`); None if this is as before."""

    rows: list[Row]
    until: int
    anew: int = 0
    turns: list[Turn] = []
    place: bytes | None = None
    since: int = 0


class Listed(msgspec.Struct, frozen=True, tag=True):
    """Some znodes as they are now, by path."""

    znodes: dict[Path, PackedZnode]
    locked: frozenset[Path] = frozenset()
    """Those that Zooscope may not read."""
    kinds: int = 0
    """As in `zkbridge.mirror.tree.Tree`."""
    first: bool = False
    """A comparison begins. An earlier one that was not ended is forgotten."""
    redacted: frozenset[Path] = frozenset()


class Compare(msgspec.Struct, frozen=True, tag=True):
    """The whole tree has been sent in `Listed`. Add what is different from the history. ``zxid`` and ``ms``: when the
    first of them was sent."""

    zxid: int
    ms: int


class ReadPending(msgspec.Struct, frozen=True, tag=True):
    """Read a page of the rows whose values may still be in ZooKeeper, smallest first. The answer is `Found`."""


class Fill(msgspec.Struct, frozen=True, tag=True):
    """Set ``data`` and ``missing`` of rows from `ReadPending`."""

    rows: list[Row]


class Rule(msgspec.Struct, frozen=True, gc=False):
    """``acl`` as in `Row`, its version, and what kind of znode it is: '' if it is persistent or ephemeral."""

    acl: str
    aversion: int
    znode_kind: Literal["", "container", "ttl"]
    ttl: int


class Ruled(msgspec.Struct, frozen=True, tag=True):
    """ACLs and kinds, of all znodes that existed after the transaction ``zxid``. Those that ``rules`` does not have are
    `zkbridge.protocol.editing.OPEN` since they were created."""

    zxid: int
    ms: int
    rules: dict[Path, Rule]


class Read(msgspec.Struct, frozen=True, tag=True):
    """Read rows of a znode, and with ``below`` of all below it. ``kind``: only of this kind, or ''. ``text``: only of
    paths that have it, in any case of letters. ``session``: only its changes. ``first`` and ``last``: ms. ``after`` and
    ``before``: only rows beyond these. ``latest``: the last ``limit`` rows of all these, and not the first. ``gaps``:
    also the gaps among them. ``data``: whether to load values, which can end the page before ``limit``."""

    path: Path
    below: bool = False
    kind: str = ""
    text: str = ""
    first: int = 0
    last: int = 1 << 62
    after: Place | None = None
    before: Place | None = None
    limit: int = 100
    latest: bool = False
    gaps: bool = False
    session: int = 0
    data: bool = True
    excluded: dict[Path, int] = {}
    """Omit the descendants of these znodes, each up to the given zxid."""


class ReadSubtree(msgspec.Struct, frozen=True, tag=True):
    """Read the znodes that existed at and below ``path`` just before the change at ``before``; see
    `zkbridge.history.change_store.Store.read_subtree`. ``after``: only those that come later in the order of
    subtrees."""

    path: Path
    before: Place
    after: Path = ""
    limit: int = 500


class ReadDirectory(msgspec.Struct, frozen=True, tag=True):
    """Read a znode as it was ``at`` a moment (ms), and some of its children: those from ``offset`` on whose names have
    ``text``, in an ``order`` of `zkbridge.znodes.children_topic.ORDERS`."""

    path: Path
    at: int
    order: str = "name"
    text: str = ""
    offset: int = 0
    limit: int = 0
    whole: bool = False
    """Also the data of the znode itself."""


class ReadLog(msgspec.Struct, frozen=True, tag=True):
    """Read the last changes ``at`` a moment (ms), at and below ``path``."""

    path: Path
    at: int
    limit: int


class ReadDifferences(msgspec.Struct, frozen=True, tag=True):
    """Read the znodes at and below ``path`` that were others at ``last`` than at ``first`` (ms). ``after``: as in
    `ReadSubtree`."""

    path: Path
    first: int
    last: int
    after: Path = ""
    limit: int = 500


class AddUp(msgspec.Struct, frozen=True, tag=True):
    """Add up what was written from ``first`` to ``last`` (ms), and where; with a ``session``, only its writes.
    ``paths``: places that are wanted in any case. ``each``: bytes that a znode takes besides its path and its data; 0
    if nobody wants to know what has grown."""

    first: int = 0
    last: int = 1 << 62
    session: int = 0
    paths: list[Path] = []
    each: int = 0


class ReadSessions(msgspec.Struct, frozen=True, tag=True):
    """Read who wrote from ``first`` to ``last`` (ms) at and below ``path``, and how much; those that wrote most come
    first. ``session``: only this one. ``text``: only those that have it in their id, name or address, in any case of
    letters."""

    first: int = 0
    last: int = 1 << 62
    path: Path = "/"
    session: int = 0
    text: str = ""
    limit: int = 100


class ReadProtection(msgspec.Struct, frozen=True, tag=True):
    """Read what `zkbridge.model.visibility` needs to decide on recorded ``paths`` and on the names of ``sessions``."""

    paths: list[Path]
    sessions: list[int]


class ReadSpan(msgspec.Struct, frozen=True, tag=True):
    """Read the whole tree as it was at the moment ``first``, and the changes after it until ``last`` (ms): so many
    ``znodes`` and ``changes`` at the most."""

    first: int
    last: int
    znodes: int
    changes: int
    max_value_bytes: int
    max_total_bytes: int


Question = (
    Setup
    | Add
    | Listed
    | Compare
    | Ruled
    | Fill
    | ReadPending
    | Read
    | ReadSubtree
    | ReadDirectory
    | ReadLog
    | ReadDifferences
    | AddUp
    | ReadSessions
    | ReadSpan
    | ReadProtection
)

WRITES = Add | Listed | Compare | Ruled | Fill

LONG = AddUp | ReadSessions | ReadSpan
"""Questions that can take seconds, because all rows of a long time are read."""


class Done(msgspec.Struct, frozen=True, tag=True):
    """It was done."""


class Opened(msgspec.Struct, frozen=True, tag=True):
    """The answer to `Setup`. ``place`` and ``since``: the last ones in `Add`, also of earlier runs. The history has
    everything until that place. ``owners``: as in `zkbridge.model.transactions.Missed`, at that place."""

    place: bytes = b""
    owners: dict[Path, int] = {}
    since: int = 0


class Found(msgspec.Struct, frozen=True, tag=True):
    """The answer to `Read`, oldest first."""

    rows: list[Row]
    closed: dict[Path, int] = {}
    """Paths of these at which there was a znode that Zooscope could not read in the end, and the last zxid before there
    was another one. Anybody could have made that."""
    clients: dict[int, str] = {}
    """The addresses of the clients of their sessions, where they are known."""


class Failed(msgspec.Struct, frozen=True, tag=True):
    """The history cannot be used. ``why``: for people, in lower case and without a full stop."""

    why: str


class QueryFailed(msgspec.Struct, frozen=True, tag=True):
    """The answer to a read that failed. The process continues. ``is_long``: the read was one of `LONG`."""

    reason: str
    is_long: bool


class PastZnode(msgspec.Struct, frozen=True, gc=False):
    """A znode as it was. ``zxid``, ``version``, ``data`` and ``missing`` are of the last write, as in `Row`."""

    path: Path
    kind: ZnodeKind | Literal[""]
    """'' if it is not known."""
    owner: int
    """The session that created it."""
    acl: str
    """As in `Row`."""
    ttl: int
    """ms; 0 if it has none, or if it is not known."""
    zxid: int
    version: int
    data: bytes | None
    missing: MissingValue
    sequence_counter: int = 0
    """One more than the highest number of a recorded sequential child. Only set by `ReadSubtree`."""


class PastSubtree(msgspec.Struct, frozen=True, tag=True):
    """The answer to `ReadSubtree`: parents first, and sorted by the segments of their paths."""

    znodes: list[PastZnode]
    before: Place
    """The moment that was chosen. Ask for the next znodes with it."""
    more: bool
    """Whether there are znodes after these."""
    closed: dict[Path, int] = {}
    """As in `Found`."""


class Logged(msgspec.Struct, frozen=True, gc=False):
    """A row without its data, and whose the znode was if it was ephemeral: the session, and what that was called."""

    row: Row
    owner: int = 0
    holder: str = ""


class Former(msgspec.Struct, frozen=True, gc=False):
    """A znode as it was. ``missing``: as in `Row`."""

    path: Path
    packed: PackedZnode
    missing: MissingValue


class PastDirectory(msgspec.Struct, frozen=True, tag=True):
    """The answer to `ReadDirectory`."""

    znodes: list[Former]
    """First the znode itself. If there is none, it did not exist."""
    total: int
    """Children whose names have the text."""
    log: list[Logged]
    """Oldest first: the last change of each of these znodes, and of its children; and what was deleted shortly before
    the moment."""
    since: int = 0
    """When the first of all recorded changes was heard (ms). What existed before is not known."""
    kinds: int = 0
    """As in `zkbridge.mirror.tree.Tree`."""
    closed: dict[Path, int] = {}
    """As in `Found`."""


class Differences(msgspec.Struct, frozen=True, tag=True):
    """The answer to `ReadDifferences`: each znode at both moments, or None where it did not exist. They are sorted as
    those of `PastSubtree`."""

    pairs: list[tuple[PastZnode | None, PastZnode | None]]
    more: bool
    since: int
    """When the record begins."""
    gaps: list[tuple[int, int]]
    """Times in which Zooscope did not hear all changes, and in which one of the moments lies."""
    closed: dict[Path, int] = {}
    """As in `Found`."""


class Protection(msgspec.Struct, frozen=True, tag=True):
    """The answer to `ReadProtection`."""

    protected_until: dict[Path, int]
    """Like ``closed`` in `Found`. It also covers the ephemerals and their ancestors."""
    ephemerals: list[tuple[int, Path, int]]
    """Session, path and czxid of ephemerals: every one that was ever unreadable, and one for each other parent."""


class PastLog(msgspec.Struct, frozen=True, tag=True):
    """The answer to `ReadLog`, oldest first."""

    log: list[Logged]
    last: int
    """How many changes there were until then, in the whole tree."""
    writes: int
    """How many writes these stand for."""


class Writes(msgspec.Struct, frozen=True, gc=False):
    """What one session wrote."""

    session: int
    """0 if it is not known whose these are."""
    name: str
    """What it was called then; '' if nothing named it, or if several names did."""
    writes: int


class Written(msgspec.Struct, frozen=True):
    """What was written at and below ``path``."""

    path: Path
    writes: int
    created: int
    deleted: int
    """Znodes."""
    by: list[Writes]
    """The sessions that wrote most there."""
    grown: int = 0
    """Bytes; less than 0 if it takes less now."""


class AddedUp(msgspec.Struct, frozen=True, tag=True):
    """The answer to `AddUp`. ``since``: from when on (ms) it is known; ``whole``: of everything."""

    since: int
    whole: Written
    places: list[Written]
    """Those where most was written, and those that grew most; see `zkbridge.model.subtree_sizes`."""


class PastSession(msgspec.Struct, frozen=True):
    """One session, as far as it is known. Times are ms since 1970, or 0."""

    session: int
    name: str
    writes: int
    """Its own: without the deletions at its end."""
    created: int
    deleted: int
    first: int
    last: int
    """Its first and its last write of those that were asked for."""
    opened: int = 0
    timeout: int = 0
    """ms."""
    closed: int = 0
    zxid: int = 0
    """The transaction that ended it."""
    expired: bool = False
    """It was not closed by its client."""
    client: str = ""
    """Its address."""
    by: str = ""
    """The person who ended it."""


class FoundSessions(msgspec.Struct, frozen=True, tag=True):
    """The answer to `ReadSessions`. ``since``: as in `AddedUp`."""

    since: int
    writes: int
    """Of everybody, in this time and place."""
    unknown: int
    """Those of which it is not known who made them."""
    sessions: list[PastSession]


Counters = tuple[int, int, int]
"""Of a Stat: cversion, aversion, pzxid."""


class PastSpan(msgspec.Struct, frozen=True, tag=True):
    """The answer to `ReadSpan`. All rows are in their order."""

    znodes: int
    changes: int
    """How many there are. If these are too many, everything else is empty."""
    tree: list[Row] = []
    """Of each znode that existed at the first moment: the last row of each kind. ``size`` is always known."""
    counters: dict[Path, Counters] = {}
    """Of the same znodes."""
    before: list[Logged] = []
    """The last creation or deletion in each parent, and the deletions shortly before the first moment."""
    rows: list[Row] = []
    """The changes after it, and the gaps."""
    closed: list[Path] = []
    """Znodes of the day before whose ACL had nothing for everybody: other topics may still tell of them."""


Answer = (
    Done
    | Opened
    | Found
    | PastSubtree
    | PastDirectory
    | PastLog
    | Differences
    | AddedUp
    | FoundSessions
    | PastSpan
    | Protection
    | Failed
    | QueryFailed
)

ANSWERS_TO_LONG = AddedUp | FoundSessions | PastSpan

questions: msgspec.msgpack.Decoder[Question] = msgspec.msgpack.Decoder(Question)
answers: msgspec.msgpack.Decoder[Answer] = msgspec.msgpack.Decoder(Answer)

_encoder = msgspec.msgpack.Encoder()


def packed(message: Question | Answer) -> bytes:
    body = _encoder.encode(message)
    return len(body).to_bytes(LENGTH, "big") + body
