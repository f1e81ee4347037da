"""What the leader tells: the transactions that the tree does not have yet, and what they change in it. Pure.

A transaction says everything about a znode that a read would show. What it leaves out follows from ZooKeeper's own
rules: each change among the children raises the ``cversion`` of the parent by one, and sets its ``pzxid``.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence

import msgspec

from zkbridge.mirror.change_log import Entry
from zkbridge.model.observations import WatchEvent
from zkbridge.model.transactions import Transaction, TransactionGap, Write
from zkbridge.model.visibility import ancestors
from zkbridge.model.znode import Znode, owner_of, parent_of, version_distance
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.editing import AclEntry

States = dict[Path, Znode | None]

NEVER = 1 << 63

MOST, MOST_SIZE = 100_000, 64_000_000
"""Transactions that are kept while the tree is read, and bytes of their data."""


class Heard:
    """The tree can follow from any state between ``since`` and ``until``."""

    def __init__(self) -> None:
        self.since = NEVER
        """All transactions after this one were told."""
        self.until = 0
        """All transactions up to this one were told."""
        self.waiting: deque[Transaction] = deque()
        self.special: dict[Path, tuple[int, int]] = {}
        """Containers and TTL znodes, which clients cannot tell from others: a transaction after which they existed, and
        their ephemeralOwner. Paths are those of the servers."""
        self.kinds = 0
        """All of those that were created up to this transaction, and still exist, are in ``special``."""
        self._whole = False
        """Whether that is so for the next transactions too."""
        self._size = 0

    def take(self, heard: Sequence[Transaction | TransactionGap], until: int) -> bool:
        """Returns False if some transactions are missing."""
        complete = True
        for one in heard:
            if isinstance(one, TransactionGap):
                self._forget(one.until_zxid)
                complete = False
                if one.owners is not None:
                    self.special = {path: (one.until_zxid, owner) for path, owner in one.owners.items()}
                    self.kinds, self._whole = one.until_zxid, True
                elif one.after_zxid != one.until_zxid:
                    self._whole = False
            else:
                self.waiting.append(one)
                self._size += _size(one)
                for write in one.writes:
                    if write.kind == "created" and write.znode_kind in ("container", "ttl"):
                        self.special[write.path] = one.zxid, owner_of(write.znode_kind, 0, write.ttl_ms)
                    elif write.kind == "deleted":
                        self.special.pop(write.path, None)
                if self._whole:
                    self.kinds = one.zxid
        self.until = until
        if len(self.waiting) > MOST or self._size > MOST_SIZE:
            self._forget(until)
            complete = False
        return complete

    def skip(self, zxid: int) -> None:
        """The tree has everything up to this transaction."""
        while self.waiting and self.waiting[0].zxid <= zxid:
            self.next()

    def next(self) -> Transaction:
        transaction = self.waiting.popleft()
        self.since = transaction.zxid
        self._size -= _size(transaction)
        return transaction

    def correct(self, path: Path, znode: Znode) -> Znode:
        """A znode that was read, with its true kind. ``path`` is that of the servers."""
        zxid, owner = self.special.get(path, (0, 0))
        return msgspec.structs.replace(znode, owner=owner) if owner and znode.czxid <= zxid else znode

    def _forget(self, until: int) -> None:
        self.since, self._size = until, 0
        self.waiting.clear()


def _size(transaction: Transaction) -> int:
    return sum(len(write.data or b"") for write in transaction.writes)


class Update:
    """What some transactions change. ``get`` gives a znode of the tree, and ``preview`` bytes of its data are kept.
    ``chroot`` is in the paths of transactions. ``may_read`` says whether an ACL certainly lets Zooscope read.

    The tree may already have some of the changes, or later ones: a znode was read after the moment from which on
    transactions are followed.
    """

    def __init__(
        self,
        get: Callable[[Path], Znode | None],
        chroot: Path,
        preview: int,
        may_read: Callable[[tuple[AclEntry, ...]], bool],
        now: Ms,
    ) -> None:
        self.states: States = {}
        """For `zkbridge.mirror.tree.Tree.apply`."""
        self.entries: list[Entry] = []
        self.events: list[WatchEvent] = []
        """The same as watches would tell it, with changes of ACLs."""
        self.doubtful: list[Path] = []
        """Znodes to read, because only the server can say whether Zooscope may read them."""
        self.acl_writes: dict[Path, Write] = {}
        """The last write of each znode whose new ACL may not let Zooscope read."""
        self._get, self._chroot, self._preview, self._may_read, self._now = get, chroot, preview, may_read, now

    def add(self, transaction: Transaction) -> None:
        zxid = transaction.zxid
        made, counted = set[Path](), set[Path]()
        """Znodes that this transaction created or deleted, and those whose children it changed."""
        for write in transaction.writes:
            path, kind = write.path[len(self._chroot) :] or "/", write.kind
            old = self._znode(path)
            if old is None and path != "/" and self._skip_unlisted(path, write, zxid, counted):
                continue
            if write.acl is not None and not self._may_read(write.acl):
                self.acl_writes[path] = write
            if old is not None and old.czxid >= zxid and path not in made:
                old = None  # the tree has this transaction already, and maybe another znode since
            elif kind == "created":
                self._set(path, self._created(write, transaction), write)
                made.add(path)
                counted.add(path)
            elif kind == "deleted":
                self.states[path] = None
                made.add(path)
            elif old is not None and kind == "acl":
                self._protect(path, old, write)
            elif old is not None and old.mzxid <= zxid:
                changed = msgspec.structs.replace(old, mzxid=zxid, mtime=int(transaction.at), version=write.version)
                self._set(path, changed, write)
            if kind in ("created", "deleted") and path != "/":
                self._count(parent_of(path), 1 if kind == "created" else -1, zxid, counted)
            self._enter(path, old, write, transaction)

    def _znode(self, path: Path) -> Znode | None:
        return self.states[path] if path in self.states else self._get(path)

    def _skip_unlisted(self, path: Path, write: Write, zxid: int, counted: set[Path]) -> bool:
        """Return whether the name of a znode that is not in the tree is unlistable. Its parent still counts it."""
        ancestor = next((one for one in ancestors(path) if self._znode(one) is not None), "/")
        znode = self._znode(ancestor)
        if znode is None or not znode.is_unreadable:
            return False
        if write.kind in ("created", "deleted") and ancestor == parent_of(path):
            self._count(ancestor, 1 if write.kind == "created" else -1, zxid, counted)
            self.events.append(WatchEvent("children", ancestor, self._now, zxid))
        return True

    def _created(self, write: Write, transaction: Transaction) -> Znode:
        zxid, at = transaction.zxid, int(transaction.at)
        locked = write.acl is not None and not self._may_read(write.acl)
        owner = owner_of(write.znode_kind, transaction.session, write.ttl_ms)
        return Znode(zxid, zxid, zxid, at, at, owner=owner, is_unreadable=locked)

    def _set(self, path: Path, znode: Znode, write: Write) -> None:
        """Store a znode with the data of ``write``."""
        data = write.data
        length = write.length if write.is_data_unknown else -1 if data is None else len(data)
        if write.is_data_unknown and (write.kind == "created" or not znode.is_unreadable):
            self.doubtful.append(path)
        self.states[path] = msgspec.structs.replace(
            znode,
            data=b"" if znode.is_unreadable or data is None else data[: self._preview],
            data_length=max(length, 0),
            is_null=length < 0 and not znode.is_unreadable,
        )

    def _protect(self, path: Path, znode: Znode, write: Write) -> None:
        """Store a znode with another ACL."""
        if version_distance(write.version, znode.aversion) <= 0:
            return
        locked = znode.is_unreadable
        if write.acl is not None and self._may_read(write.acl) == locked:
            self.doubtful.append(path)
            locked = True
        znode = msgspec.structs.replace(znode, aversion=write.version, is_unreadable=locked)
        self.states[path] = msgspec.structs.replace(znode, data=b"", is_null=False) if locked else znode

    def _count(self, parent: Path, more: int, zxid: int, counted: set[Path]) -> None:
        """A child came or went."""
        znode = self._znode(parent)
        if znode is None or (znode.pzxid >= zxid and parent not in counted):
            return
        counted.add(parent)
        cversion = version_distance(znode.cversion + 1, 0)
        children = znode.num_children + more
        self.states[parent] = msgspec.structs.replace(znode, pzxid=zxid, cversion=cversion, num_children=children)

    def _enter(self, path: Path, old: Znode | None, write: Write, transaction: Transaction) -> None:
        self.events.append(WatchEvent(write.kind if write.kind != "acl" else "data", path, self._now, transaction.zxid))
        entry = Entry(write.kind, path, self._now, transaction.zxid)
        if write.kind == "created":
            entry.version, entry.owner = 0, transaction.session if write.znode_kind == "ephemeral" else 0
        elif old is not None:
            entry.owner = old.session
            entry.version = old.version if write.kind == "deleted" else None
        if write.kind == "data":
            entry.version = write.version
        self.entries.append(entry)
