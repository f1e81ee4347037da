"""Parameters and values of the calls about znodes: ``znode.…`` and ``subtree.…`` of `zkbridge.protocol.calls`.

Paths begin at the chroot. ``data`` is bytes here and base64 in JSON. Zxids are hex.
"""

from __future__ import annotations

import base64
import hashlib
from typing import Any, Literal

from zkbridge.protocol.base import Hex, Message, Ms, Path, Problem, Request
from zkbridge.protocol.znodes import Kind, Stat, Unseen

LARGEST = 16_777_216
"""Bytes of the longest data that Zooscope handles. Servers accept about 1 MB, unless ``jute.maxbuffer`` says
otherwise."""


class Ace(Request, frozen=True):
    """One entry of an ACL. ``perms`` are letters from 'cdrwa': create, delete, read, write, admin."""

    scheme: str
    id: str
    perms: str


HIDDEN = ":x"
"""The end of a 'digest' id whose digest the servers hide, because the reader may not change the ACL."""

UNKNOWN = (Ace("digest", HIDDEN, "cdrwa"),)
"""Stands for an ACL that is not known. Like every ACL with a hidden digest, it cannot be restored."""

OPEN = (Ace("world", "anyone", "cdrwa"),)
"""The ACL of a new znode by default."""

READABLE = (Ace("world", "anyone", "r"),)
"""Others can read, and do nothing else."""


def digest_of(user: str, password: str) -> str:
    """The id of an entry with ZooKeeper's scheme 'digest' (DigestAuthenticationProvider)."""
    hashed = hashlib.sha1(f"{user}:{password}".encode(), usedforsecurity=False).digest()
    return f"{user}:{base64.b64encode(hashed).decode()}"


class Create(Request, frozen=True):
    """``znode.create``. Value: `Done` with the path that the server chose."""

    path: Path
    data: bytes = b""
    kind: Kind = "persistent"
    """An ``ephemeral`` znode belongs to the bridge's session and is deleted with it."""
    sequential: bool = False
    ttl: int = 0
    """ms; for kind ``ttl`` only, from 1 up to 2**40 - 1."""
    acl: list[Ace] = []
    """If it is empty, everybody can do everything."""
    parents: bool = False
    """Also create missing parents, as persistent znodes without data and with the same ACL. All are created, or
    nothing."""
    highest: Path = ""
    """The topmost parent that may be created; empty if there is no limit."""


class SetData(Request, frozen=True):
    """``znode.set``. ``version`` is the version that the person saw, or -1 to overwrite any."""

    path: Path
    data: bytes
    version: int


class Delete(Request, frozen=True):
    """``znode.delete``, for a znode without children."""

    path: Path
    version: int


class SetAcl(Request, frozen=True):
    """``znode.acl``."""

    path: Path
    acl: list[Ace]
    aversion: int


class Done(Message, frozen=True):
    """The result of a change of one znode."""

    path: Path
    stat: Stat | None = None
    """The Stat after the change; none for a deleted znode."""
    zxid: Hex = ""
    created_parents: list[Path] = []
    """Parents that were created too."""


class Read(Request, frozen=True):
    """``znode.read``: the current state of one znode, after a sync."""

    path: Path


class Whole(Message, frozen=True):
    """A whole znode. ``acl`` is missing if it may not be read. ``kind`` is 'persistent' for containers and TTL znodes
    too, because servers do not show the difference."""

    path: Path
    exists: bool
    kind: Kind = "persistent"
    sequential: bool = False
    locked: bool = False
    data: bytes = b""
    stat: Stat | None = None
    acl: list[Ace] | None = None
    zxid: Hex = ""
    """The last transaction that the server had seen when it answered."""
    redacted: bool = False
    """The configuration hides its data, so ``data`` is empty."""
    acl_problem: Problem | None = None
    """Why Zooscope cannot change the ACL, if that is known."""
    data_problem: Problem | None = None
    """The same for the data."""
    identities: list[tuple[str, str]] | None = None
    """How the servers know Zooscope, each with scheme and name; None if they do not say."""


class UseIdentity(Request, frozen=True):
    """``identity.use``: a znode as the identity ``digest`` of this user and password sees it."""

    path: Path
    user: str
    password: str


class Child(Message, frozen=True):
    """``locked``: the identity may not read it."""

    name: str
    locked: bool = False


class Seen(Message, frozen=True):
    """What another identity can access. ``permissions`` has the ACL letters that it is known to have.
    ``unverified_permissions`` also apply if the password is correct, which ZooKeeper does not report."""

    znode: Whole
    permissions: str
    unverified_permissions: str = ""
    password: Literal["right", "wrong", ""] = ""
    """Whether the ACL shows that the password is right, or that it is wrong. '' if it shows neither."""
    acl_known: bool = True
    """False if neither the identity nor Zooscope may see the ACL. Then it may have more permissions."""
    no_acl_entry: bool = False
    """The ACL does not name it. It could read the data only because of the address or the certificate of Zooscope, or
    because the servers ignore ACLs."""
    children: list[Child] | None = None
    """The first ones by name; None if it may not list them."""
    omitted_count: int = 0
    """The number of further children."""


class Look(Request, frozen=True):
    """``znode.mark``. The path of a ``sequential`` znode is not complete, so only its parent counts."""

    path: Path
    sequential: bool = False


class Mark(Message, frozen=True):
    """The state just before a change. If the result is lost, the verdict is based on this. ``stat`` belongs to the
    znode. ``above`` is its lowest existing ancestor, and ``parent`` is the Stat of that."""

    zxid: Hex
    """The last known transaction. The change will have a higher one."""
    session: Hex
    """The bridge's session."""
    timeout: int
    """The session's, ms."""
    at: Ms
    stat: Stat | None = None
    above: Path = ""
    parent: Stat | None = None


class Judge(Request, frozen=True):
    """``znode.verdict``: ``method`` and ``params`` of the call whose result was lost, and the ``mark`` from before it.
    The problem is ``invalid-state`` while the call may still take effect."""

    method: Literal["znode.create", "znode.set", "znode.delete", "znode.acl"]
    params: dict[str, Any]
    mark: Mark


class Verdict(Message, frozen=True):
    """What happened to a change whose result was lost, from the current state of the ensemble. ``undetermined`` if both
    cases look the same, or if the ensemble cannot be asked."""

    verdict: Literal["applied", "not-applied", "undetermined"]
    words: str
    """The reason, for people."""


class Count(Request, frozen=True):
    """``subtree.count``: count the znodes at and below a path in the mirror."""

    path: Path


class SubtreeCount(Message, frozen=True):
    """``sessions``: the number of ephemeral znodes by session. Containers and TTL znodes are not included, because
    ZooKeeper shows them as persistent."""

    path: Path
    exists: bool
    znodes: int = 0
    bytes: int = 0
    ephemerals: int = 0
    locked: int = 0
    """Znodes that the bridge may not read."""
    largest: int = 0
    """Bytes of the longest data."""
    unlisted: int = 0
    """Children that are not counted, because the bridge may not list them. There may be more below them."""
    deepest: int = 0
    """The number of levels below ``path``."""
    sessions: dict[Hex, int] = {}
    zxid: Hex = ""


class Names(Request, frozen=True):
    """``subtree.names``: the names of a znode's children in the mirror, sorted by code points."""

    path: Path
    after: str = ""
    """``next`` from the last answer; empty for the first."""
    limit: int = 1_000


class Named(Message, frozen=True):
    """``next`` is empty at the end."""

    path: Path
    exists: bool
    names: list[str] = []
    next: str = ""
    zxid: Hex = ""
    unlisted: int = 0
    """Children that are missing here, because the bridge may not list them."""


class Page(Request, frozen=True):
    """``subtree.page``: the next znodes of a subtree, sorted by path segments, parents first.

    With data or ACLs, the znodes are read again, and also whether they may be read. Without both, everything comes from
    the mirror, which notices a changed ACL late.
    """

    path: Path
    after: str = ""
    """``next`` from the last page; empty for the first. The znode with this path may no longer exist."""
    up: bool = False
    """In the opposite order: children before their parents."""
    data: bool = True
    acl: bool = True
    bytes: int = 400_000
    """The approximate size of a page. A larger znode has a page of its own."""
    znodes: int = 2_000
    """How many may be on a page."""


class Entry(Message, frozen=True):
    """A znode on a page. ``data`` and ``acl`` are missing if they were not requested, or if it is ``locked``. ``data``
    is also missing if the data are null. ``locked``: the bridge may not read it, but may still know its ``acl`` if it
    can administer the znode. ``unlisted``: children that are on no page, because the bridge may not list them."""

    path: Path
    kind: Kind
    version: int
    aversion: int
    czxid: Hex
    mzxid: Hex
    length: int = 0
    children: int = 0
    owner: Hex = ""
    ttl: int = 0
    data: bytes | None = None
    acl: list[Ace] | None = None
    locked: bool = False
    unlisted: int = 0
    sequence_counter: int = 0
    """The number of its next sequential child; 0 if that is not known."""
    unseen: Unseen = ""
    """Only of a znode from the history: why it is ``locked``."""


class Paged(Message, frozen=True):
    """``next`` is empty after the last page."""

    entries: list[Entry]
    next: str = ""
    zxid: Hex = ""


class Op(Request, frozen=True):
    """One operation of ``subtree.apply``. ``do`` says which fields count, as in the requests above."""

    do: Literal["create", "set", "delete", "check", "acl"]
    path: Path
    data: bytes | None = b""
    """None for null data, which are not the same as empty data."""
    kind: Kind = "persistent"
    ttl: int = 0
    acl: list[Ace] = []
    version: int = -1
    """The version of the data, or of the ACL for ``acl``."""
    keep: bool = False
    """For a new znode: the ACL also lets the bridge create children and change the ACL later."""


class Apply(Request, frozen=True):
    """``subtree.apply``: at most 1,000 operations with 900,000 bytes, or a single larger one.

    ``subtree.check`` has the same parameters and changes nothing. Its problem is ``too-large`` if a server would refuse
    the request.

    With ``atomic``, everything is one transaction, and ``acl`` is not possible. Otherwise each operation is carried out
    by itself, in this order, even if others fail, and ``check`` is not possible.
    """

    ops: list[Op]
    atomic: bool = True


class Failed(Message, frozen=True):
    """Why an operation, or the whole transaction, was not carried out. ``at`` counts from 0."""

    at: int
    problem: Problem


class Applied(Message, frozen=True):
    """``done`` operations were carried out. ``lost`` ones may have been, because the connection broke or there was no
    answer. All others were not, and ``failed`` says why. For a transaction it names the operation that was wrong."""

    done: int
    lost: int = 0
    failed: list[Failed] = []
    zxid: Hex = ""
