"""The ``usage.read`` command, which reports storage usage by subtree.

Sizes are computed from the current tree, and write statistics from the history.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping
from heapq import nlargest
from itertools import repeat

import msgspec

from zkbridge.features.history.change_queries import ChangeQueries
from zkbridge.features.history.change_recorder import HISTORY_LOADING_CODE
from zkbridge.features.history.messages import ReadWriteStats, SessionWrites, SubtreeWrites
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.observations import format_hex
from zkbridge.model.subtree_sizes import PATHS_PER_STEP, SubtreeSizes
from zkbridge.model.visibility import with_ancestors
from zkbridge.model.znode import Znode, join, length_of, next_sequence_number
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, Ms, Path
from zkbridge.protocol.prefixes import covers
from zkbridge.protocol.sessions import Session
from zkbridge.protocol.usage import ReadUsage, SubtreeUsage, Usage, Writer
from zkbridge.runtime.command_helpers import validate_path
from zkbridge.runtime.dispatcher import Dispatcher
from zkbridge.zookeeper.error_messages import shorten_path

# The size of a znode in a snapshot, excluding its path and data: two lengths, an ACL reference and the Stat.
ZNODE_OVERHEAD_BYTES = 76

# A single znode is reported if it accounts for at least 1% of the total size. At most 100 znodes can be that large.
MAX_LARGE_ZNODES = 100

# The znodes with the most children ("wide parents") are reported regardless of their size in bytes.
MAX_WIDE_PARENTS = 20
MIN_WIDE_PARENT_CHILDREN = 100

MAX_LARGE_CHILDREN = 20

# A result is cached for this long, or for CACHE_TTL_COST_FACTOR times its computation time if that is longer.
# The minimum protects the history, so it does not apply to a request for only the sizes.
MIN_CACHE_TTL_SECONDS = 10.0
CACHE_TTL_COST_FACTOR = 10

MAX_CACHE_ENTRIES = 4

HOUR_MS = 3_600_000


class UsageCommands:
    """Report the largest, busiest and fastest-growing subtrees.

    Args:
        find_live_sessions: Takes a set of session IDs and returns the sessions among them that are still open.
        chroot: The chroot of the connection, or '' if there is none.
        catch_up: Takes a path and ``allow_stale``, and waits until the tree is current there.
    """

    def __init__(
        self,
        history: ChangeQueries,
        tree: Tree,
        hidden: PathFilter,
        clock: Callable[[], Ms],
        find_live_sessions: Callable[[set[int]], dict[int, Session]],
        chroot: Path,
        catch_up: Callable[[Path, bool], Awaitable[None]],
    ) -> None:
        self._catch_up = catch_up
        self._history = history
        self._tree = tree
        self._hidden = hidden
        self._clock = clock
        self._find_live_sessions = find_live_sessions
        self._chroot_bytes = len(chroot.encode())
        self._lock = asyncio.Lock()
        self._access_version: tuple[int, frozenset[Path]] = (0, frozenset())
        # Maps each request to (expiry time, result).
        self._cache: dict[ReadUsage, tuple[float, Usage]] = {}

    def register(self, dispatcher: Dispatcher) -> None:
        # Finish the computation even if the request is canceled, so that its result is cached. Otherwise repeated
        # canceled requests could keep the history busy.
        dispatcher.register(calls.USAGE_READ, lambda request: asyncio.shield(self.read(request)))

    async def read(self, request: ReadUsage) -> Usage:
        if "/" not in self._tree:
            raise CommandError("not-live", "The usage is unknown, because the tree is not loaded.")
        validate_path(request.path)
        if request.sync:
            await self._catch_up(request.path, request.allow_stale)
        if request.path != "/" and self._tree.is_unreadable_at_or_above(request.path):
            raise CommandError("acl-denied", f"Zooscope may not read {shorten_path(request.path)}.")
        if request.path not in self._tree:
            raise CommandError("no-znode", f"{shorten_path(request.path)} does not exist.")
        async with self._lock:  # Concurrent requests share one computation.
            if request.sync:
                return await self._compute(request)
            access_version = (self._tree.generation, frozenset(self._tree.unreadable))
            if access_version != self._access_version:  # Cached results may name znodes that are now unreadable.
                self._access_version = access_version
                self._cache.clear()
            expires_at, usage = self._cache.get(request, (0.0, None))
            if usage is None or expires_at < time.monotonic():
                started_at = time.monotonic()
                usage = await self._compute(request)
                if usage.problem is not None and usage.problem.code == HISTORY_LOADING_CODE:
                    return usage
                now = time.monotonic()
                self._cache.pop(request, None)
                min_ttl_seconds = 0 if request.only_sizes else MIN_CACHE_TTL_SECONDS
                ttl_seconds = max(min_ttl_seconds, CACHE_TTL_COST_FACTOR * (now - started_at))
                self._cache[request] = (now + ttl_seconds, usage)
                if len(self._cache) > MAX_CACHE_ENTRIES:
                    del self._cache[next(iter(self._cache))]
            return usage

    async def _compute(self, request: ReadUsage) -> Usage:
        hours, root = request.hours, request.path
        now = self._clock()
        error_info = None
        stats = None
        sizes = TreeSizes(self._tree, self._chroot_bytes, root)
        await sizes.measure()
        if request.only_sizes:
            paths = sorted({*sizes.notable_paths, *sizes.list_largest_children()} - {root})
            root_usage, *subtrees = (self._build_subtree_usage(path, sizes, None, {}) for path in (root, *paths))
            return Usage(now, root_usage, subtrees)
        try:
            first_ms = int(now - hours * HOUR_MS) if hours else 0
            stats = await self._history.read_write_stats(
                ReadWriteStats(
                    first_ms,
                    paths=list(sizes.notable_paths if root == "/" else {root, *sizes.notable_paths}),
                    znode_overhead_bytes=ZNODE_OVERHEAD_BYTES + self._chroot_bytes,
                )
            )
        except CommandError as error:
            error_info = error.info
        writes_by_path = {subtree.path: subtree for subtree in stats.subtrees} if stats else {}
        live_sessions = self._find_live_sessions(
            {writes.session for subtree in writes_by_path.values() for writes in subtree.writers}
        )
        subtrees = [
            self._build_subtree_usage(path, sizes, writes_by_path.get(path), live_sessions)
            for path in sorted({*sizes.notable_paths, *writes_by_path})
            if covers(root, path) and not self._hidden.hides(path)
        ]
        root_writes = stats.total if stats and root == "/" else writes_by_path.get(root)
        since_ms = None
        if stats:
            requested_since_ms = now - hours * HOUR_MS if hours else 0.0
            since_ms = max(float(stats.since_ms), requested_since_ms)
        return Usage(
            now,
            self._build_subtree_usage(root, sizes, root_writes, live_sessions),
            subtrees,
            since_ms,
            error_info,
        )

    def _build_subtree_usage(
        self, path: Path, sizes: TreeSizes, subtree_writes: SubtreeWrites | None, live_sessions: Mapping[int, Session]
    ) -> SubtreeUsage:
        znode = self._tree.get(path)
        subtree = SubtreeUsage(path, exists=False)
        if znode is not None:
            children = self._tree.count_children(path)
            created_count = next_sequence_number(znode.cversion, znode.num_children)
            is_count_shown = path not in self._hidden.parents and created_count >= children
            subtree = SubtreeUsage(
                path, True, *sizes.get_totals(path, znode), children, created_count if is_count_shown else None
            )
        if path in sizes.incomplete_paths:
            subtree = msgspec.structs.replace(subtree, is_lower_bound=True)
        if subtree_writes is None:
            return subtree
        writers = [_build_writer(writes, live_sessions.get(writes.session)) for writes in subtree_writes.writers]
        return msgspec.structs.replace(
            subtree,
            writes=subtree_writes.writes,
            created=subtree_writes.created,
            deleted=subtree_writes.deleted,
            growth_bytes=subtree_writes.growth_bytes,
            writers=writers,
        )


def _build_writer(writes: SessionWrites, session: Session | None) -> Writer:
    name, client = (session.name, session.client) if session is not None else ("", "")
    session_id = format_hex(writes.session) if writes.session else ""
    return Writer(session_id, writes.writes, name or writes.name, client)


class TreeSizes:
    """Compute how much space each subtree takes in a ZooKeeper snapshot.

    Call `measure` once before reading the results.

    Attributes:
        notable_paths: The largest subtrees, and the parents with the most children.
        incomplete_paths: The subtrees that have an unreadable znode.
    """

    def __init__(self, tree: Tree, chroot_bytes: int, root: Path = "/") -> None:
        self._tree = tree
        self._root = root
        self.incomplete_paths = with_ancestors(tree.unreadable)
        self._chroot_bytes = chroot_bytes
        self._bytes = SubtreeSizes()
        self._znodes = SubtreeSizes()
        # The paths of the largest znodes. The total for such a path includes the znode itself, whereas the total for
        # any other path covers only the descendants.
        self._large_paths: set[Path] = set()
        self.notable_paths: set[Path] = set()

    def get_totals(self, path: Path, znode: Znode) -> tuple[int, int]:
        """Return the size in bytes and the number of znodes of the subtree at ``path``."""
        size = self._bytes.totals.get(path, 0)
        znodes = self._znodes.totals.get(path, 0)
        if path in self._large_paths:
            return size, znodes
        return size + self._znode_bytes(path, znode.data_length), znodes + 1

    def list_largest_children(self) -> list[Path]:
        """Return the root's largest children. Of those without children, only the `MAX_LARGE_ZNODES` can be listed."""
        totals, prefix = self._bytes.totals, join(self._root, "")
        children = (path for path in totals if path.startswith(prefix) and path.rfind("/") == len(prefix) - 1)
        return nlargest(MAX_LARGE_CHILDREN, (path for path in children if path != "/"), key=totals.__getitem__)

    def _znode_bytes(self, path: Path, length: int) -> int:
        return ZNODE_OVERHEAD_BYTES + self._chroot_bytes + len(path.encode()) + length

    async def measure(self) -> None:
        tree = self._tree
        largest = list[tuple[int, Path, str]]()
        widest = list[tuple[int, Path]]()
        scanned_count = 0
        for parent in tree.parents():
            if not covers(self._root, parent):
                continue
            children = tree.children(parent)
            names = list(children)
            packed = list(children.values())
            overhead_bytes = ZNODE_OVERHEAD_BYTES + self._chroot_bytes + len(join(parent, "").encode())
            for start in range(0, len(names), PATHS_PER_STEP):
                batch = names[start : start + PATHS_PER_STEP]
                lengths = list(map(length_of, packed[start : start + PATHS_PER_STEP]))
                self._bytes.add(parent, sum(lengths) + len("".join(batch).encode()) + len(batch) * overhead_bytes)
                if len(largest) < MAX_LARGE_ZNODES or max(lengths) > largest[-1][0]:
                    largest = nlargest(MAX_LARGE_ZNODES, [*largest, *zip(lengths, repeat(parent), batch, strict=False)])
                scanned_count += len(batch)
                if scanned_count >= PATHS_PER_STEP:
                    scanned_count = 0
                    await asyncio.sleep(0)
            self._znodes.add(parent, len(names))
            min_children = MIN_WIDE_PARENT_CHILDREN if len(widest) < MAX_WIDE_PARENTS else widest[-1][0]
            if len(names) >= min_children:
                widest = nlargest(MAX_WIDE_PARENTS, [*widest, (len(names), parent)])
        for length, parent, name in largest:
            path = join(parent, name)
            self._large_paths.add(path)
            for weights, weight in ((self._bytes, self._znode_bytes(path, length)), (self._znodes, 1)):
                weights.add(path, weight)
                weights.add(parent, -weight)
        for weights in (self._bytes, self._znodes):
            for _ in weights.aggregate():
                await asyncio.sleep(0)
        self.notable_paths = {*self._bytes.heavy_paths, *self._znodes.heavy_paths, *(path for _, path in widest)}
