"""Plan the requests that read the whole tree, and collect their results.

ZooKeeper builds each reply in memory, so requests are sized to produce replies of about `TARGET_REPLY_BYTES`. The sizes
of znodes are not known in advance. The first request for a *directory* (a znode with children) therefore reads a single
child. The size of later requests is based on the znodes that have been read so far.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import accumulate

import msgspec

from zkbridge.mirror.memory import DIRECTORY_BYTES, ZNODE_BYTES, estimate_name_bytes
from zkbridge.mirror.tree import FreshTree
from zkbridge.model.znode import LENGTH_AND_CHILD_COUNT, PackedZnode, join, name_of, parent_of
from zkbridge.zookeeper.errors import NO_AUTH

TARGET_REPLY_BYTES = 1_000_000

# This limits how long one request can delay other clients. A server reads this many znodes in one or two milliseconds.
MAX_PATHS_PER_REQUEST = 500
# The maximum total length of the paths in one request. A server sends nothing while it receives a request, so a long
# request over a slow link could make the connection time out. The limit also keeps requests below jute.maxbuffer.
MAX_PATH_CHARACTERS = 16_000

# No path can be longer than this, because the request that created the znode had to fit into jute.maxbuffer.
UNLIMITED_CHARACTERS = 1 << 20

# For each child of a directory that has been read, this many reads of other children may be in flight.
GROWTH_FACTOR = 8

# The size of a directory's unread children is estimated from two averages: that of the children read so far, and that
# of all znodes at the same depth. The second average is given the same weight as this many children.
DEPTH_AVERAGE_WEIGHT = 4

# The size of a znode in a reply, excluding its data.
ZNODE_OVERHEAD_BYTES = 85
# The assumed size of one child name in a reply.
ASSUMED_NAME_BYTES = 40


class ReadPlan(msgspec.Struct):
    """One request: the znodes to read, grouped by parent, and the paths whose children to list."""

    groups: list[tuple[str, Sequence[str]]] = []
    children: list[str] = []

    @property
    def data(self) -> list[str]:
        """The paths of the znodes to read. The root appears in ``groups`` as the child '' of '/'."""
        paths: list[str] = []
        for parent, names in self.groups:
            prefix = join(parent, "")
            paths += [prefix + name for name in names]
        return paths


class _DepthStats:
    """The count and total size of the znodes that have been read at one depth.

    To keep the first requests small, the totals initially include one imaginary znode of `TARGET_REPLY_BYTES`.
    """

    __slots__ = ("read_count", "total_bytes")

    def __init__(self) -> None:
        self.read_count = 1
        self.total_bytes = TARGET_REPLY_BYTES


class _Directory:
    """The progress of reading the children of ``path``."""

    __slots__ = ("depth_stats", "is_queued", "names", "next_index", "path", "read_count", "total_bytes")

    def __init__(self, path: str, names: Sequence[str], depth_stats: _DepthStats) -> None:
        self.path = path
        self.names = names
        self.depth_stats = depth_stats
        self.next_index = 0
        self.read_count = 0
        self.total_bytes = 0
        self.is_queued = True

    def record_read(self, count: int, total_bytes: int) -> None:
        self.read_count += count
        self.total_bytes += total_bytes
        self.depth_stats.read_count += count
        self.depth_stats.total_bytes += total_bytes

    @property
    def expected_znode_bytes(self) -> float:
        """The estimated size of an unread child. Until several have been read, the average at this depth dominates."""
        depth_bytes = DEPTH_AVERAGE_WEIGHT * self.depth_stats.total_bytes / self.depth_stats.read_count
        estimate = (self.total_bytes + depth_bytes) / (self.read_count + DEPTH_AVERAGE_WEIGHT)
        return max(estimate, self.total_bytes / self.read_count) if self.read_count else estimate

    @property
    def requestable_count(self) -> int:
        """The number of children that can be requested now."""
        in_flight = self.next_index - self.read_count
        max_in_flight = max(GROWTH_FACTOR * self.read_count, 1)
        return min(max_in_flight - in_flight, len(self.names) - self.next_index)

    def take_names(self, max_count: int, characters_left: int, chroot_length: int) -> tuple[Sequence[str], int]:
        """Take the next names that fit the limits. Return them and the total length of their absolute paths."""
        taken = self.names[self.next_index : self.next_index + max_count]
        prefix_length = chroot_length + len(self.path) + 1
        characters = sum(map(len, taken)) + prefix_length * len(taken)
        if characters > characters_left:
            lengths = [0, *accumulate(len(name) + prefix_length for name in taken)]
            fitting_count = bisect_right(lengths, characters_left) - 1
            taken = taken[:fitting_count]
            characters = lengths[fitting_count]
        self.next_index += len(taken)
        return taken, characters


class Walk:
    """One read of the whole tree. Call `plan` until it returns None, and pass the replies to `add_reply` in order.

    Args:
        get_old_children: Returns a path's children in the old tree. The new tree reuses the unchanged znodes, so the
            two trees together need little more memory than one.

    Attributes:
        dirty_paths: The paths that may have changed after they were read.
    """

    def __init__(self, get_old_children: Callable[[str], Mapping[str, PackedZnode]] = lambda path: {}) -> None:
        self._get_old_children = get_old_children
        self.fresh_tree = FreshTree(None, {}, set())
        self.read_count = 0
        self.dirty_paths: dict[str, None] = {}
        self._ready_directories: deque[_Directory] = deque()
        self._pending_listings: deque[tuple[str, int]] = deque()
        self._unfinished_directories: dict[str, _Directory] = {}
        self._stats_by_depth: dict[int, _DepthStats] = {}
        self._has_started = False
        self._known_bytes = 0
        self._unlisted_counts: dict[str, int] = {}
        self._unlisted_total = 0

    @property
    def estimated_bytes(self) -> int:
        """The memory that the new tree needs at least. Children count as soon as their parent's Stat has been read."""
        return (
            self._known_bytes + DIRECTORY_BYTES * len(self.fresh_tree.directories) + ZNODE_BYTES * self._unlisted_total
        )

    def plan(self, chroot_length: int = 0) -> ReadPlan | None:
        """Return the next request, or None if nothing can be requested until more replies arrive."""
        plan = ReadPlan([], [])
        bytes_left = float(TARGET_REPLY_BYTES)
        characters_left = MAX_PATH_CHARACTERS
        count = 0
        if not self._has_started:
            self._has_started = True
            plan.groups.append(("/", [""]))
            return plan
        while self._pending_listings and count < MAX_PATHS_PER_REQUEST:
            path, child_count = self._pending_listings[0]
            listing_bytes = ASSUMED_NAME_BYTES * child_count
            if count and (listing_bytes > bytes_left or len(path) + chroot_length > characters_left):
                return plan
            self._pending_listings.popleft()
            plan.children.append(path)
            count += 1
            bytes_left -= listing_bytes
            characters_left -= len(path) + chroot_length
        while self._ready_directories and bytes_left > 0 and characters_left > 0 and count < MAX_PATHS_PER_REQUEST:
            directory = self._ready_directories[0]
            znode_bytes = directory.expected_znode_bytes
            max_count = min(int(bytes_left / znode_bytes), MAX_PATHS_PER_REQUEST - count, directory.requestable_count)
            taken, characters = directory.take_names(max_count, characters_left, chroot_length)
            if not taken:
                if count:
                    break
                taken, characters = directory.take_names(1, UNLIMITED_CHARACTERS, chroot_length)
            plan.groups.append((directory.path, taken))
            count += len(taken)
            bytes_left -= znode_bytes * len(taken)
            characters_left -= characters
            if directory.requestable_count:
                break
            self._ready_directories.popleft()
            directory.is_queued = False
        return plan if count else None

    @property
    def has_remaining(self) -> bool:
        """Whether anything remains to be requested, now or after the next replies."""
        return not self._has_started or bool(self._pending_listings or self._unfinished_directories)

    def add_reply(self, plan: ReadPlan, results: Sequence[object]) -> list[str]:
        """Store the reply to a plan. Return the paths of the unreadable znodes.

        The caller must read the Stat of each unreadable znode and pass it to `add_unreadable`.
        """
        denied: list[str] = []
        offset = 0
        for parent, names in plan.groups:
            child_results = results[offset : offset + len(names)]
            offset += len(names)
            total_bytes = self._store_children(parent, names, child_results, denied)
            directory = self._unfinished_directories.get(parent)
            if directory is None:
                continue
            directory.record_read(len(names), total_bytes)
            if directory.read_count == len(directory.names):
                del self._unfinished_directories[parent]
            elif directory.requestable_count and not directory.is_queued:
                directory.is_queued = True
                self._ready_directories.appendleft(directory)
        for path, listing in zip(plan.children, results[offset:], strict=True):
            self._unlisted_total -= self._unlisted_counts.pop(path, 0)
            if isinstance(listing, list):
                self.add_listing(path, listing)
        return denied

    def mark_changed(self, paths: Iterable[str]) -> None:
        """Mark the changed ``paths`` as dirty, unless the walk has yet to reach them."""
        for path in paths:
            parent = parent_of(path)
            if parent in self.fresh_tree.directories or parent in self.fresh_tree.unreadable or path == "/":
                self.dirty_paths[path] = None

    def add_states(self, states: Mapping[str, PackedZnode | None]) -> None:
        """Store znodes that were read outside a plan. None means that the znode was deleted."""
        for path, packed in states.items():
            parent, name = parent_of(path), name_of(path)
            if old := self.fresh_tree.directories.get(parent, {}).get(name):
                self._known_bytes -= len(old)
            elif packed is not None:
                self._known_bytes += estimate_name_bytes(parent, (name,))
            self._store_children(parent, (name,), (packed,), [])

    def _store_children(
        self, parent: str, names: Sequence[str], child_results: Sequence[object], denied: list[str]
    ) -> int:
        """Store children of one parent, and return their total size. This is the hot loop of a walk."""
        directories = self.fresh_tree.directories
        unpack_length_and_count = LENGTH_AND_CHILD_COUNT.unpack_from
        offset = -LENGTH_AND_CHILD_COUNT.size
        children = directories.get(parent)
        old_children = self._get_old_children(parent)
        total_bytes = ZNODE_OVERHEAD_BYTES * len(names)
        for name, packed in zip(names, child_results, strict=True):
            if not isinstance(packed, bytes):
                if packed == NO_AUTH:
                    denied.append(join(parent, name))
                else:
                    self._discard(join(parent, name))
                continue
            self.read_count += 1
            length, count = unpack_length_and_count(packed, offset)
            total_bytes += length
            self._known_bytes += len(packed)
            if old_children and (old := old_children.get(name)) == packed:
                packed = old
            if not name:
                self.fresh_tree.root = packed
            elif children is None:
                children = {name: packed}
                directories[parent] = children
            else:
                children[name] = packed
            if count:
                path = join(parent, name)
                if path not in directories:
                    directories[path] = {}
                    self._pending_listings.append((path, count))
                    self._unlisted_total += count - self._unlisted_counts.get(path, 0)
                    self._unlisted_counts[path] = count
        return total_bytes

    def add_listing(self, path: str, names: Sequence[str]) -> None:
        """Store the names of the children of ``path``."""
        known_children = self.fresh_tree.directories.setdefault(path, {})
        new_names = [name for name in names if name not in known_children]
        if new_names:
            self._known_bytes += estimate_name_bytes(path, new_names)
            depth_stats = self._stats_by_depth.setdefault(path.rstrip("/").count("/"), _DepthStats())
            directory = _Directory(path, new_names, depth_stats)
            self._unfinished_directories[path] = directory
            self._ready_directories.append(directory)

    def add_unreadable(self, path: str, packed: PackedZnode | None) -> None:
        """Store the Stat of an unreadable znode. ``packed`` is None if the znode no longer exists.

        The children of an unreadable znode cannot be listed, so the walk takes their names from the old tree.
        """
        if packed is None:
            self._discard(path)
            return
        self.read_count += 1
        self.fresh_tree.unreadable.add(path)
        if path == "/":
            self.fresh_tree.root = packed
        else:
            self.fresh_tree.directories.setdefault(parent_of(path), {})[name_of(path)] = packed
        if known_children := self._get_old_children(path):
            self.add_listing(path, list(known_children))

    def _discard(self, path: str) -> None:
        self.fresh_tree.unreadable.discard(path)
        if path == "/":
            self.fresh_tree.root = None
        else:
            self.fresh_tree.directories.get(parent_of(path), {}).pop(name_of(path), None)
        self.fresh_tree.directories.pop(path, None)
