"""The mirror's tree. It takes values and returns differences, without I/O, clocks or threads. Pure.

A znode is stored as one ``bytes``: the first bytes of its data, and then its Stat of 68 bytes as ZooKeeper sends it. It
is in the directory of its parent, by name. So it needs only a name, a slot and one ``bytes``, and a million znodes fit
into memory. Znodes are compared as bytes, and `get` unpacks one when it is needed.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Protocol

import msgspec

from zkbridge.model.znode import STAT, PackedZnode, Znode, join, name_of, pack, parent_of, unpack
from zkbridge.protocol.base import Ms
from zkbridge.protocol.znodes import Change

_OWNER_AT, _OWNER_END = 44 - STAT.size, 52 - STAT.size
_NO_OWNER = bytes(8)
_BRACE = ord("{")
_ADDRESS = b'"address"'
_SERVICE = (_ADDRESS, b'"name"', b'"id"')
_MOST_SERVICES = 20_000
_NOTHING: Mapping[str, PackedZnode] = {}


class Difference(msgspec.Struct, frozen=True, gc=False):
    """A change of one path by `Tree.apply`. None means that the znode did not exist."""

    path: str
    old: Znode | None
    new: Znode | None


class FreshTree(msgspec.Struct):
    """A whole tree that was just read: children by the path of their parent."""

    root: PackedZnode | None = None
    directories: dict[str, dict[str, PackedZnode]] = {}
    unreadable: set[str] = set()


class Tree:
    """The last known state of all znodes. Only `apply` and `replace` change it. ``epoch`` is the epoch of the
    connection, and ``zxid`` the highest transaction that the tree includes."""

    def __init__(self) -> None:
        self.epoch = 0
        self.readings = 0
        """How many times the tree was replaced or pruned. Whatever was derived from it before is outdated then."""
        self.zxid = 0
        self.kinds = 0
        """Up to which transaction the kind of each new znode is known. Of those that were created later, and that no
        session owns, it is not: clients cannot tell containers and TTL znodes from persistent ones."""
        self._root: PackedZnode | None = None
        self._directories: dict[str, dict[str, PackedZnode]] = {}
        self._locked: set[str] = set()
        self._owners: dict[int, set[str]] = {}
        self._services: set[str] = set()
        self._size = 0

    def __len__(self) -> int:
        return self._size

    def __contains__(self, path: str) -> bool:
        return self._find(path) is not None

    def get(self, path: str) -> Znode | None:
        packed = self._find(path)
        return None if packed is None else unpack(packed, is_unreadable=path in self._locked)

    def names(self, path: str) -> Collection[str]:
        """The names of the children of ``path``, in no order; empty if there are none."""
        return self._directories.get(path, _NOTHING).keys()

    def children(self, path: str) -> Mapping[str, PackedZnode]:
        """The children of ``path`` by name, in their packed form, for code that looks at very many."""
        return self._directories.get(path, _NOTHING)

    def count_children(self, path: str) -> int:
        """The number of known children of ``path``."""
        return len(self._directories.get(path, _NOTHING))

    @property
    def owners(self) -> Mapping[int, Collection[str]]:
        """The paths of ephemeral znodes by session id. Containers and TTL znodes are not included."""
        return self._owners

    @property
    def services(self) -> Collection[str]:
        """Paths of persistent znodes whose data look like the description of a service, as in Curator's
        ServiceDiscovery; at most 20,000."""
        return self._services

    @property
    def unreadable(self) -> Collection[str]:
        """Paths that the session may not read."""
        return self._locked

    def walk(self, path: str = "/") -> Iterator[tuple[str, Znode]]:
        """``path`` and everything below it, parents first. The tree must not change during this."""
        top = self.get(path)
        if top is None:
            return
        yield path, top
        pending = [path]
        while pending:
            parent = pending.pop()
            for name, packed in self._directories.get(parent, _NOTHING).items():
                child = join(parent, name)
                yield child, unpack(packed, is_unreadable=child in self._locked)
                if child in self._directories:
                    pending.append(child)

    def parents(self) -> list[str]:
        """Paths of all znodes that have children."""
        return list(self._directories)

    def named(self, names: frozenset[str]) -> Iterator[str]:
        """Paths of all znodes with one of these names. The tree must not change meanwhile."""
        for parent, children in self._directories.items():
            for name in names & children.keys():
                yield join(parent, name)

    def apply(self, states: Mapping[str, Znode | None], zxid: int = 0) -> list[Difference]:
        """Store what was read: a state for each path, or None for a znode that was deleted with everything below.
        Returns the differences, in no order. Znodes without a parent in the tree are ignored. The ``zxid`` of the tree
        can only rise."""
        differences: list[Difference] = []
        for path in sorted(states, key=len):
            znode = states[path]
            if znode is None:
                self._remove(path, differences)
            else:
                self._put(path, znode, differences)
        self.zxid = max(self.zxid, zxid)
        return differences

    def replace(self, fresh_tree: FreshTree, epoch: int, zxid: int) -> list[Difference]:
        """Replace the whole tree. Returns the differences, parents first. See `adopt`."""
        old_root, old_directories, old_locked = self._root, self._directories, self._locked
        self.adopt(fresh_tree, epoch, zxid)
        differences: list[Difference] = []

        def differ(path: str, old: PackedZnode | None, new: PackedZnode | None) -> None:
            was_locked, is_locked = path in old_locked, path in self._locked
            if old != new or was_locked != is_locked:
                before = None if old is None else unpack(old, is_unreadable=was_locked)
                after = None if new is None else unpack(new, is_unreadable=is_locked)
                differences.append(Difference(path, before, after))

        locks = old_locked ^ self._locked
        locked_in = {parent_of(path) for path in locks}
        differ("/", old_root, self._root)
        for parent in old_directories.keys() | self._directories.keys():
            before, after = old_directories.get(parent, _NOTHING), self._directories.get(parent, _NOTHING)
            if before == after and parent not in locked_in:
                continue
            for name in before.keys() | after.keys():
                differ(join(parent, name), before.get(name), after.get(name))
        differences.sort(key=lambda difference: difference.path.count("/"))
        return differences

    def adopt(self, fresh_tree: FreshTree, epoch: int, zxid: int) -> None:
        """Replace the whole tree without looking for differences. Znodes whose parents are missing are ignored. The
        caller must not use ``fresh_tree`` afterwards."""
        self._root, self._directories = fresh_tree.root, _reachable(fresh_tree)
        self._locked = {path for path in fresh_tree.unreadable if self._find(path) is not None}
        self.epoch, self.zxid, self.readings = epoch, zxid, self.readings + 1
        self._count()

    def _find(self, path: str) -> PackedZnode | None:
        if path == "/":
            return self._root
        return self._directories.get(parent_of(path), _NOTHING).get(name_of(path))

    def _put(self, path: str, znode: Znode, differences: list[Difference]) -> None:
        old = self.get(path)
        if old == znode:
            return
        parent = parent_of(path)
        if path == "/":
            self._root = pack(znode)
        elif self._find(parent) is None:
            return
        else:
            self._directories.setdefault(parent, {})[name_of(path)] = pack(znode)
        if znode.is_unreadable:
            self._locked.add(path)
        else:
            self._locked.discard(path)
        if old is None:
            self._size += 1
        elif old.owner != znode.owner:
            self._disown(path, old)
        if znode.kind == "ephemeral":
            self._owners.setdefault(znode.owner, set()).add(path)
        self._serve(path, znode.data, znode.owner == 0 and path != "/")
        differences.append(Difference(path, old, znode))

    def _remove(self, path: str, differences: list[Difference]) -> None:
        doomed = list(self.walk(path))
        for below, znode in reversed(doomed):
            if below == "/":
                self._root = None
            else:
                parent = parent_of(below)
                siblings = self._directories[parent]
                del siblings[name_of(below)]
                if not siblings:
                    del self._directories[parent]
            self._locked.discard(below)
            self._size -= 1
            self._disown(below, znode)
            self._services.discard(below)
            differences.append(Difference(below, znode, None))

    def _disown(self, path: str, znode: Znode) -> None:
        paths = self._owners.get(znode.owner)
        if paths is not None:
            paths.discard(path)
            if not paths:
                del self._owners[znode.owner]

    def _count(self) -> None:
        self._size = (self._root is not None) + sum(map(len, self._directories.values()))
        self._owners, self._services = {}, set()
        if self._root is not None:
            self._own("/", self._root)
        for parent, children in self._directories.items():
            for name, packed in children.items():
                if packed[_OWNER_AT:_OWNER_END] != _NO_OWNER:
                    self._own(join(parent, name), packed)
                elif packed[0] == _BRACE and _ADDRESS in packed:
                    self._serve(join(parent, name), packed[: -STAT.size], True)

    def _serve(self, path: str, data: bytes, persistent: bool) -> None:
        if persistent and data[:1] == b"{" and all(key in data for key in _SERVICE):
            if len(self._services) < _MOST_SERVICES:
                self._services.add(path)
        else:
            self._services.discard(path)

    def _own(self, path: str, packed: PackedZnode) -> None:
        znode = unpack(packed)
        if znode.kind == "ephemeral":
            self._owners.setdefault(znode.owner, set()).add(path)


def _reachable(fresh_tree: FreshTree) -> dict[str, dict[str, PackedZnode]]:
    """The directories that are not empty, and whose ancestors were all read."""
    found: dict[str, dict[str, PackedZnode]] = {}
    if fresh_tree.root is None:
        return found
    for path in sorted(fresh_tree.directories, key=len):
        parent = parent_of(path)
        if fresh_tree.directories[path] and (path == "/" or name_of(path) in found.get(parent, _NOTHING)):
            found[path] = fresh_tree.directories[path]
    return found


class TreeReader(Protocol):
    """The functions of `zkbridge.mirror.tree.Tree` that only read."""

    def get(self, path: str) -> Znode | None: ...

    def names(self, path: str) -> Collection[str]:
        """Names of the children; empty for a path that has none or does not exist."""
        ...

    def children(self, path: str) -> Mapping[str, PackedZnode]:
        """The same children, packed (`zkbridge.model.znode.unpack`), by name."""
        ...

    def parents(self) -> list[str]:
        """Paths of all znodes that have children."""
        ...

    def named(self, names: frozenset[str]) -> Iterator[str]:
        """Paths of all znodes with one of these names."""
        ...

    def __len__(self) -> int: ...

    @property
    def readings(self) -> int:
        """How many times the whole tree was replaced."""
        ...

    @property
    def kinds(self) -> int:
        """Up to which transaction the kind of each new znode is known (`zkbridge.model.znode.kind_shown`)."""
        ...

    @property
    def unreadable(self) -> Collection[str]:
        """Paths that the session may not read."""
        ...

    @property
    def owners(self) -> Mapping[int, Collection[str]]:
        """The paths of ephemeral znodes by session id."""
        ...

    @property
    def services(self) -> Collection[str]:
        """Paths of persistent znodes whose data may describe a service."""
        ...


class LogReader(Protocol):
    """The functions of `zkbridge.mirror.change_log.ChangeLog` that only read."""

    @property
    def last(self) -> int: ...

    @property
    def writes(self) -> int: ...

    def latest(self, limit: int, under: str) -> list[Change]: ...

    def touched(self, path: str) -> tuple[Ms, str] | None:
        """When and how a path last changed."""
        ...
