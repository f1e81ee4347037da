"""Reads a whole tree: decides what to request next, and collects the answers. Pure.

One request gets about `AIM` bytes, however large the znodes are, because ZooKeeper builds a whole reply in memory. So
each directory begins with one znode, and continues with an estimate from the sizes so far. The next request has at most
`GROWTH` times as many znodes as have already come.
"""

from __future__ import annotations

import struct
from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import accumulate

import msgspec

from zkbridge.mirror.tree import FreshTree
from zkbridge.model.znode import PackedZnode, join, name_of, parent_of

AIM = 1_000_000
"""The intended size of a reply, in bytes."""

MOST_PATHS = 500
"""Paths in one request. A server needs one or two milliseconds for them, and other clients wait meanwhile."""

MOST_CHARACTERS = 16_000
"""Characters of all paths in one request. While a server receives a long request over a slow link, it sends nothing,
and the session must not end because of this. The limit also keeps requests below jute.maxbuffer."""

LONGEST = 1 << 20
"""More characters than any path can have, because a path had to fit into jute.maxbuffer."""

GROWTH = 8
"""How many more znodes of a directory can be requested for each one that was read."""

DOUBT = 4
"""After this many znodes of a directory, their own average size counts as much as the usual size at this depth."""

NO_AUTH = -102

_TAIL = struct.Struct("!ii")
_TAIL_AT = 16
"""The last fields of a packed znode: length of its data, number of its children, pzxid."""

OVERHEAD = 85
"""Bytes for each znode in a reply, besides its data."""

PER_NAME = 40
"""Bytes that a name in a list is assumed to have."""


class Plan(msgspec.Struct):
    """One request: znodes to read, by parent and name, and paths whose children to list."""

    groups: list[tuple[str, Sequence[str]]] = []
    children: list[str] = []

    @property
    def data(self) -> list[str]:
        """Paths of the znodes to read. The root is the child '' of '/'."""
        paths: list[str] = []
        for parent, names in self.groups:
            prefix = join(parent, "")
            paths += [prefix + name for name in names]
        return paths


class _Level:
    """The total size of the znodes at one depth. It begins as if one znode of the size `AIM` had been read."""

    __slots__ = ("read", "weight")

    def __init__(self) -> None:
        self.read, self.weight = 1, AIM


class _Directory:
    """The names below ``path`` that are still to be read, and the total size of the znodes that were read."""

    __slots__ = ("at", "level", "names", "path", "queued", "read", "weight")

    def __init__(self, path: str, names: Sequence[str], level: _Level) -> None:
        self.path, self.names, self.at, self.level = path, names, 0, level
        self.read = self.weight = 0
        self.queued = True

    def came(self, count: int, weight: int) -> None:
        self.read, self.weight = self.read + count, self.weight + weight
        self.level.read, self.level.weight = self.level.read + count, self.level.weight + weight

    @property
    def each(self) -> float:
        """The expected size of the next znodes. Until many were read, it depends mostly on the average at their
        depth."""
        some = (self.weight + DOUBT * self.level.weight / self.level.read) / (self.read + DOUBT)
        return max(some, self.weight / self.read) if self.read else some

    @property
    def next(self) -> int:
        """How many znodes can be requested now."""
        return min((GROWTH * self.read or 1) - (self.at - self.read), len(self.names) - self.at)

    def take(self, most: int, room: int, prefix: int) -> tuple[Sequence[str], int]:
        """Take up to ``most`` names. Their paths, each with ``prefix`` more characters, must fit into ``room``. Returns
        the names and the characters of their paths."""
        taken, before = self.names[self.at : self.at + most], prefix + len(self.path) + 1
        characters = sum(map(len, taken)) + before * len(taken)
        if characters > room:
            lengths = [0, *accumulate(len(name) + before for name in taken)]
            fitting = bisect_right(lengths, room) - 1
            taken, characters = taken[:fitting], lengths[fitting]
        self.at += len(taken)
        return taken, characters


class Walk:
    """Call `plan` until it returns None, and give each answer to `answered`, in the order of replies.

    ``before`` gives the children of a path in the old tree. Znodes that have not changed are shared by both trees, so
    that two trees need little more memory than one.
    """

    def __init__(self, before: Callable[[str], Mapping[str, PackedZnode]] = lambda path: {}) -> None:
        self._before = before
        self.fresh_tree = FreshTree(None, {}, set())
        self.read = 0
        """Znodes read so far."""
        self.doubtful: dict[str, None] = {}
        """Paths that changed after they were read, or may have."""
        self._directories: deque[_Directory] = deque()
        """Directories from which more can be requested now."""
        self._lists: deque[tuple[str, int]] = deque()
        self._known: dict[str, _Directory] = {}
        """Directories that were not read completely, by path."""
        self._levels: dict[int, _Level] = {}
        self._begun = False

    def plan(self, prefix: int = 0) -> Plan | None:
        """The next request; None if there is nothing to request now. ``prefix``: characters that are added to each
        path."""
        plan, budget, room, count = Plan([], []), float(AIM), MOST_CHARACTERS, 0
        if not self._begun:
            self._begun = True
            plan.groups.append(("/", [""]))
            return plan
        while self._lists and count < MOST_PATHS:
            path, children = self._lists[0]
            if count and (PER_NAME * children > budget or len(path) + prefix > room):
                return plan
            self._lists.popleft()
            plan.children.append(path)
            count, budget, room = count + 1, budget - PER_NAME * children, room - len(path) - prefix
        while self._directories and budget > 0 and room > 0 and count < MOST_PATHS:
            directory = self._directories[0]
            weight = directory.each
            most = min(int(budget / weight), MOST_PATHS - count, directory.next)
            taken, characters = directory.take(most, room, prefix)
            if not taken:
                if count:
                    break
                taken, characters = directory.take(1, LONGEST, prefix)
            plan.groups.append((directory.path, taken))
            count, budget, room = count + len(taken), budget - weight * len(taken), room - characters
            if directory.next:
                break
            self._directories.popleft()
            directory.queued = False
        return plan if count else None

    @property
    def left(self) -> bool:
        """Whether something must still be requested, now or after the next answers."""
        return not self._begun or bool(self._lists or self._known)

    def answered(self, plan: Plan, results: Sequence[object]) -> list[str]:
        """Store the answer to a plan. Each part has a `PackedZnode`, a list of names, or an error code.
        Returns the paths that may not be read. Read their Stat, and give it to `locked`."""
        locked: list[str] = []
        at = 0
        for parent, names in plan.groups:
            found = results[at : at + len(names)]
            at += len(names)
            weight = self._take(parent, names, found, locked)
            directory = self._known.get(parent)
            if directory is None:
                continue
            directory.came(len(names), weight)
            if directory.read == len(directory.names):
                del self._known[parent]
            elif directory.next and not directory.queued:
                directory.queued = True
                self._directories.appendleft(directory)
        for path, below in zip(plan.children, results[at:], strict=True):
            if isinstance(below, list):
                self.listed(path, below)
        return locked

    def changed(self, paths: Iterable[str]) -> None:
        """``paths`` have changed. The walk must read them again only if it has already read them."""
        listed, locked = self.fresh_tree.directories, self.fresh_tree.unreadable
        for path in paths:
            parent = parent_of(path)
            if parent in listed or parent in locked or path == "/":
                self.doubtful[path] = None

    def took(self, states: Mapping[str, PackedZnode | None]) -> None:
        """Store states that were read outside a plan; None for a deleted znode."""
        for path, packed in states.items():
            self._take(parent_of(path), (name_of(path),), (packed,), [])

    def _take(self, parent: str, names: Sequence[str], found: Sequence[object], locked: list[str]) -> int:
        """Store some children of one parent, and return their size. This loop must be fast, because it can handle a
        million znodes."""
        directories, tail = self.fresh_tree.directories, _TAIL.unpack_from
        children, before = directories.get(parent), self._before(parent)
        weight = OVERHEAD * len(names)
        for name, packed in zip(names, found, strict=True):
            if not isinstance(packed, bytes):
                if packed == NO_AUTH:
                    locked.append(join(parent, name))
                else:
                    self._lose(join(parent, name))
                continue
            self.read += 1
            length, count = tail(packed, len(packed) - _TAIL_AT)
            weight += length
            if before and (old := before.get(name)) == packed:
                packed = old
            if not name:
                self.fresh_tree.root = packed
            elif children is None:
                directories[parent] = children = {name: packed}
            else:
                children[name] = packed
            if count:
                path = join(parent, name)
                if path not in directories:
                    directories[path] = {}
                    self._lists.append((path, count))
        return weight

    def listed(self, path: str, names: Sequence[str]) -> None:
        """Store the names of the children of ``path``."""
        known = self.fresh_tree.directories.setdefault(path, {})
        fresh = [name for name in names if name not in known]
        if fresh:
            level = self._levels.setdefault(path.rstrip("/").count("/"), _Level())
            directory = _Directory(path, fresh, level)
            self._known[path] = directory
            self._directories.append(directory)

    def locked(self, path: str, packed: PackedZnode | None) -> None:
        """Store the Stat of a znode that may not be read; None if it no longer exists. Its children cannot be listed
        either, so the walk asks for the ones that were known before."""
        if packed is None:
            self._lose(path)
            return
        self.read += 1
        self.fresh_tree.unreadable.add(path)
        if path == "/":
            self.fresh_tree.root = packed
        else:
            self.fresh_tree.directories.setdefault(parent_of(path), {})[name_of(path)] = packed
        if known := self._before(path):
            self.listed(path, list(known))

    def _lose(self, path: str) -> None:
        self.fresh_tree.unreadable.discard(path)
        if path == "/":
            self.fresh_tree.root = None
        else:
            self.fresh_tree.directories.get(parent_of(path), {}).pop(name_of(path), None)
        self.fresh_tree.directories.pop(path, None)
