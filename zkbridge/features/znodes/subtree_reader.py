"""Count the znodes in a subtree, and read a subtree page by page.

Paths come from the mirror. Before the bridge counts a subtree or returns a first page, it waits until the mirror has
every write that was acknowledged before the request.

Data and ACLs are read from the ensemble, because no watch event reports that a znode has become unreadable. If these
reads show that a list of children in the mirror is outdated, the page is rebuilt.

During an outage, a request with ``allow_stale`` is answered from `zkbridge.features.znodes.last_known` instead.
"""

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable, Iterator, Sequence
from itertools import islice
from typing import Any

import msgspec

from zkbridge.features.znodes.last_known import LastKnownState
from zkbridge.features.znodes.search import Query, select_names
from zkbridge.features.znodes.subtree_order import SubtreeOrder, steps_between
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.model.observations import format_hex
from zkbridge.model.znode import (
    OWNER_AND_LENGTH,
    STAT,
    PackedZnode,
    Znode,
    join,
    kind_of,
    next_sequence_number,
    pack,
    unpack,
)
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, Ms
from zkbridge.protocol.editing import (
    UNKNOWN_ACL,
    AclEntry,
    CountSubtree,
    ReadRevisions,
    ReadSubtreePage,
    Revision,
    RevisionResult,
    Revisions,
    SubtreeCount,
    SubtreeEntry,
    SubtreePage,
)
from zkbridge.protocol.topics import InvalidTopicError
from zkbridge.runtime.command_helpers import validate_path
from zkbridge.runtime.dispatcher import Dispatcher
from zkbridge.zookeeper import errors
from zkbridge.zookeeper.bulk_read import BulkRead, Subject
from zkbridge.zookeeper.command_client import CommandClient
from zkbridge.zookeeper.error_messages import shorten_path
from zkbridge.zookeeper.requests import Sync
from zkbridge.zookeeper.session import ZooKeeperError

YIELD_EVERY_ZNODES = 5_000
ACL_READ_BATCH_SIZE = 50  # A batch is held in memory, and an ACL can have a megabyte.

MAX_PAGE_BYTES = 1_000_000
MAX_PAGE_ZNODES = 5_000
NAME_STEP_ZNODES = 2_000
NAME_SCAN_SECONDS = 1.0  # A page with a name pattern ends after this long.
ZNODE_OVERHEAD_BYTES = 200  # Counted toward the page size, in addition to the path and the data.

TTL_MASK = (1 << 40) - 1  # A TTL znode stores its TTL in the low 40 bits of ephemeralOwner.

CATCH_UP_TIMEOUT_SECONDS = 3.0
COUNT_RECHECK_ZNODES = 1_000  # Before counting, reread this many znodes to see if they are still readable.
MAX_ACL_READ_ATTEMPTS = 5  # A znode is reread if its ACL changes between the data read and the ACL read.

# The signature of Mirror.catch_up.
CatchUp = Callable[..., Awaitable[None]]


class PageItem(msgspec.Struct, gc=False):
    """A znode selected for a page. ``acl`` is None until it has been read. ``mirrored`` is the mirror's state."""

    path: str
    znode: Znode
    mirrored: Znode | None = None
    acl: list[AclEntry] | None = None
    deleted: bool = False
    is_stat_withheld: bool = False


class PageReader:
    """The reads of the subtree commands that do not depend on where the paths come from. ``tree`` can be empty."""

    def __init__(self, client: CommandClient, tree: Tree, hidden: PathFilter) -> None:
        self._client = client
        self._tree = tree
        self._hidden = hidden
        self._absolute = client.session.hosts.to_absolute

    async def read_revisions(self, request: ReadRevisions) -> Revisions:
        """Read the current revision of each requested znode.

        Raises:
            CommandError: A read failed.
        """
        lengths = list(map(self._tree.get_data_length, request.paths))
        for path, length in zip(request.paths, lengths, strict=True):
            if length is None:
                validate_path(path)
        await self._client.read(Sync(self._absolute("/")))
        stats = await self._client.bulk.read_without_data(request.paths, [length or 0 for length in lengths])
        results = dict(zip(request.paths, stats, strict=True))
        # Without READ, `exists` returns the Stat before ZooKeeper 3.8.4, and `getACL` does if the bridge has ADMIN.
        for subject in (Subject.STAT, Subject.ACL):
            paths = [path for path, result in results.items() if result == errors.NO_AUTH]
            for path, reply in zip(paths, await self._client.bulk.read(BulkRead(subject, paths)), strict=True):
                results[path] = reply[1] if isinstance(reply, tuple) else reply
        return Revisions([_to_revision(results[path]) for path in request.paths])

    async def _read_page_acls(self, items: Sequence[PageItem], request: ReadSubtreePage) -> int:
        """Read the missing ACLs if they were requested, and return how many of the items fit into the page."""
        if not request.acl:
            return len(items)
        # This reads all ACLs, unless they are large.
        paths = [item.path for item in items if item.acl is None and not item.deleted]
        results = await self._client.bulk.read(BulkRead(Subject.ACL, paths, max_bytes=MAX_PAGE_BYTES))
        replies = {path: result for path, result in zip(paths, results, strict=True) if result is not None}
        acl_bytes = 0
        for start in range(0, len(items), ACL_READ_BATCH_SIZE):
            if acl_bytes > MAX_PAGE_BYTES:
                return start
            batch = items[start : start + ACL_READ_BATCH_SIZE]
            await self._read_stable_acls([item for item in batch if item.acl is None], replies, with_data=request.data)
            acl_bytes += len(msgspec.json.encode([item.acl for item in batch]))
        return len(items)

    async def _read_stable_acls(self, items: Sequence[PageItem], replies: dict[str, Any], with_data: bool) -> None:
        """Take the ACLs from ``replies``, or read them. If one has changed since the data was read, reread both."""
        for _ in range(MAX_ACL_READ_ATTEMPTS):
            items = [item for item in items if not item.deleted]
            unread = [item.path for item in items if item.path not in replies]
            if unread:
                replies.update(zip(unread, await self._client.bulk.read(BulkRead(Subject.ACL, unread)), strict=True))
            items = await self._apply_acls(items, [replies.pop(item.path) for item in items], with_data)
            if not items:
                return
            await self._read_znodes(items, with_data)
        message = f"The ACL of {items[0].path} changes faster than Zooscope can read it."
        raise CommandError("invalid-state", message, "Try again when the ACL is stable.")

    async def _read_znodes(self, items: Sequence[PageItem], with_data: bool) -> None:
        """Reread the znodes, and mark those that are unreadable or deleted."""
        bulk = self._client.bulk
        paths, lengths = [item.path for item in items], [item.znode.data_length for item in items]
        if with_data:
            results = await bulk.read(BulkRead(Subject.VALUE, paths, lengths))
        else:
            results = await bulk.read_without_data(paths, lengths)
        unreadable: list[PageItem] = []
        for item, result in zip(items, results, strict=True):
            if isinstance(result, bytes):
                item.znode = unpack(result)
            elif result == errors.NO_AUTH:
                unreadable.append(item)
            else:
                item.deleted = True
        await self._refresh_unreadable(unreadable)

    async def _refresh_unreadable(self, items: Sequence[PageItem]) -> None:
        """Mark znodes as unreadable, and refresh their Stat if possible.

        Since ZooKeeper 3.8.4, servers also deny access to the Stat of an unreadable znode. The old Stat is then kept.
        """
        if not items:
            return
        replies = await self._client.bulk.read(BulkRead(Subject.STAT, [item.path for item in items]))
        for item, reply in zip(items, replies, strict=True):
            if isinstance(reply, bytes):
                item.znode = unpack(reply, is_unreadable=True)
                item.acl = None
            elif reply == errors.NO_AUTH:
                item.znode = msgspec.structs.replace(item.znode, is_unreadable=True, data=b"", is_null=False)
                item.is_stat_withheld = True
                item.acl = None
            else:
                item.deleted = True

    async def _apply_acls(self, items: Sequence[PageItem], replies: Sequence[Any], with_data: bool) -> list[PageItem]:
        """Store the ACLs, and return the items whose ACL has changed since their readability was checked."""
        changed: list[PageItem] = []
        unreadable: list[PageItem] = []
        for item, reply in zip(items, replies, strict=True):
            if isinstance(reply, tuple):
                item.acl, packed = reply
                previous = item.znode
                current = unpack(packed, is_unreadable=previous.is_unreadable)
                if (current.czxid, current.aversion) != (previous.czxid, previous.aversion):
                    changed.append(item)
                    item.znode = current
                elif not with_data:  # If data was read, keep the Stat that belongs to that data.
                    item.znode = current
            elif reply == errors.NO_NODE:
                item.deleted = True
            elif not (with_data and item.znode.is_unreadable):
                # The read permission includes reading the ACL, so this denial means that the data is unreadable too.
                unreadable.append(item)
        await self._refresh_unreadable(unreadable)
        return changed

    def _count_unlisted_children(self, path: str, znode: Znode | None = None) -> int:
        """Return how many children of an unreadable znode are missing from the mirror."""
        znode = znode or self._tree.get(path)
        if znode is None or not znode.is_unreadable:
            return 0
        return max(0, znode.num_children - self._tree.count_children(path))

    def _build_entry(self, item: PageItem, request: ReadSubtreePage) -> SubtreeEntry:
        mirrored = item.mirrored
        znode = item.znode
        # Servers report an ephemeralOwner of 0 for container and TTL znodes. The mirror may have the real value.
        owner = mirrored.owner if mirrored is not None and mirrored.czxid == znode.czxid else znode.owner
        kind = kind_of(owner)
        unreadable = znode.is_unreadable or (bool(self._hidden.redacted) and self._hidden.redacts(item.path))
        assert item.acl is not None or znode.is_unreadable or not request.acl, (
            "the ACL must have been read, because a missing ACL would be mistaken for the open ACL"
        )
        return SubtreeEntry(
            path=item.path,
            kind=kind,
            version=znode.version,
            aversion=znode.aversion,
            czxid=format_hex(znode.czxid),
            mzxid=format_hex(znode.mzxid),
            length=znode.data_length,
            children=znode.num_children,
            owner=format_hex(owner) if kind == "ephemeral" else "",
            ttl=owner & TTL_MASK if kind == "ttl" else 0,
            data=znode.data if request.data and not (unreadable or znode.is_null) else None,
            acl=item.acl,
            unreadable=unreadable,
            unlisted=self._count_unlisted_children(item.path, znode) if znode.is_unreadable else 0,
            is_stat_withheld=item.is_stat_withheld,
            sequence_counter=next_sequence_number(znode.cversion, znode.num_children),
            pzxid=format_hex(znode.pzxid),
            mtime=znode.mtime,
        )


class SubtreeReadCommands(PageReader):
    """Handle the commands that read a subtree. Each handler returns a result or raises `CommandError`."""

    def __init__(
        self,
        client: CommandClient,
        tree: Tree,
        catch_up: CatchUp,
        hidden: PathFilter = NO_FILTER,
        last_known: LastKnownState | None = None,
        on_acl_change: Callable[[Sequence[str]], None] = lambda paths: None,
    ) -> None:
        super().__init__(client, tree, hidden)
        self._last_known = last_known or LastKnownState(tree)
        self._order = SubtreeOrder(tree)
        self._on_acl_change = on_acl_change
        self._mirror_catch_up = catch_up

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.SUBTREE_COUNT, self.count)
        dispatcher.register(calls.SUBTREE_PAGE, self.page)
        dispatcher.register(calls.SUBTREE_REVISIONS, self.read_revisions)

    async def count(self, request: CountSubtree) -> SubtreeCount:
        """Count the znodes of a subtree in the mirror.

        The first `COUNT_RECHECK_ZNODES` znodes are reread beforehand, in case they have become unreadable.
        """
        root = request.path
        validate_path(root)
        stale_since = self._last_known.get_stale_since(request.allow_stale)
        if stale_since is None:
            await self.catch_up(root)
            await self.catch_up(*islice(filter(None, self._order.parents_first(root)), COUNT_RECHECK_ZNODES))
        tree = self._tree
        zxid = format_hex(tree.zxid)
        znode = tree.get(root)
        if znode is None:
            return SubtreeCount(root, exists=False, zxid=zxid, stale_since=stale_since)
        totals = SubtreeTotals()
        totals.add(pack(znode), depth=0)
        pending = [(root, 1)]
        visited_count = 0
        while pending:
            parent, depth = pending.pop()
            prefix = join(parent, "")
            for name, packed in dict(tree.children(parent)).items():
                totals.add(packed, depth)
                if tree.children(path := prefix + name):
                    pending.append((path, depth + 1))
                visited_count += 1
                if visited_count % YIELD_EVERY_ZNODES == 0:
                    await asyncio.sleep(0)
        unreadable = [path for path in tree.unreadable if path == root or path.startswith(join(root, ""))]
        unlisted = sum(map(self._count_unlisted_children, unreadable))
        return totals.to_count(root, len(unreadable), unlisted, zxid, stale_since)

    async def page(self, request: ReadSubtreePage) -> SubtreePage:
        """Read the next page of znodes, omitting those that are deleted during the read."""
        validate_page_request(request)
        if stale_since := self._last_known.get_stale_since(request.allow_stale):
            return await self._read_last_known_page(request, stale_since)
        self._client.require_connection(reading=True)
        if not request.after:
            await self.catch_up(request.path)
        zxid = format_hex(self._tree.zxid)
        items, has_more = await self._read_page(request)
        has_fresh_stats = request.data or request.acl or request.stat
        stale_paths = [item.path for item in items if self._has_stale_children(item)] if has_fresh_stats else []
        new_acl_paths = [item.path for item in items if item.mirrored and item.mirrored.aversion != item.znode.aversion]
        self._on_acl_change(new_acl_paths)
        if stale_paths := stale_paths + new_acl_paths:
            await self.catch_up(*stale_paths)
            items, has_more = await self._read_page(request)
        entries = [self._build_entry(item, request) for item in items if not item.deleted]
        if request.after and request.path not in self._tree and self._tree.is_unreadable_at_or_above(request.path):
            message = f"An ancestor of {shorten_path(request.path)} became unreadable while Zooscope was reading it."
            raise CommandError("acl-denied", message, "Check its ACL, then try again.")
        branch = [parent for parent, _ in steps_between(request.path, request.after)] + [request.after]
        unreadable_branch = [path for path in branch if path in self._tree.unreadable]
        return SubtreePage(entries, items[-1].path if has_more else "", zxid, unreadable_branch=unreadable_branch)

    async def _read_last_known_page(self, request: ReadSubtreePage, stale_since: Ms) -> SubtreePage:
        zxid = format_hex(self._tree.zxid)
        items, has_more = await self._select_page(request)
        znodes = {item.path: item.znode for item in items}
        completed = await self._last_known.complete(znodes, data=request.data, acl=request.acl)
        entries = []
        for path, (znode, acl, is_truncated) in completed.items():
            has_acl = request.acl and not znode.is_unreadable
            item = PageItem(path, znode, znodes[path], list(acl or UNKNOWN_ACL) if has_acl else None)
            entry = self._build_entry(item, request)
            if is_truncated:
                entry = msgspec.structs.replace(entry, data=None, unreadable=True, missing_reason="not-cached")
            entries.append(entry)
        return SubtreePage(entries, items[-1].path if has_more else "", zxid, stale_since)

    async def catch_up(self, *paths: str) -> None:
        """Wait until the mirror is current and has reread ``paths``. Raise `CommandError` on failure."""
        self._client.require_connection(reading=True)
        server = self._client.session.server
        try:
            async with self._client.session.deadline(CATCH_UP_TIMEOUT_SECONDS):
                await self._mirror_catch_up(*paths)
        except TimeoutError:
            raise CommandError(
                "not-live",
                f"Zooscope did not catch up with {server} within {CATCH_UP_TIMEOUT_SECONDS:g} s.",
                "Try again in a few seconds.",
            ) from None
        except ZooKeeperError as error:
            raise CommandError(
                "not-live",
                f"The read from {server} failed: {errors.format_error_code(error.code)}.",
                "Try again when Zooscope has reconnected.",
            ) from None

    async def _select_page(self, request: ReadSubtreePage) -> tuple[list[PageItem], bool]:
        """Return the znodes of the requested page, and whether more follow."""
        if request.children_first:
            walk = self._order.children_first(request.path, request.after)
        else:
            walk = self._order.parents_first(request.path, request.after, request.depth)
        has_more = False
        if request.name_pattern:
            with contextlib.suppress(InvalidTopicError):  # Some regular expressions can match only one name at a time.
                query = Query(request.name_pattern, "data", request.name_syntax)
                paths, has_more = await self._find_names(walk, query, request.znodes)
                walk = iter(paths)
        items: list[PageItem] = []
        size_bytes = 0
        for path in walk:
            if path is None:
                await asyncio.sleep(0)
                continue
            znode = self._tree.get(path)
            if znode is None:
                continue
            size_bytes += count_page_bytes(path, znode, request)
            if items and (size_bytes > request.bytes or len(items) >= request.znodes):
                return items, True
            items.append(PageItem(path, znode, mirrored=znode))
        if has_more and not items:  # All have been deleted meanwhile, but the page needs a cursor.
            return await self._select_page(request)
        return items, has_more

    async def _find_names(self, walk: Iterator[str | None], query: Query, limit: int) -> tuple[list[str], bool]:
        """Return the paths that may match or are unreadable, and whether the walk goes on.

        The ends of each step are included too, so that a page without a match has a cursor.
        """
        found: list[str] = []
        deadline = time.monotonic() + NAME_SCAN_SECONDS
        while paths := await _take_paths(walk, NAME_STEP_ZNODES):
            # A complex expression can take seconds for one step.
            indexes = await asyncio.to_thread(list[int], select_names(query, paths))
            selected = {paths[index] for index in (0, *indexes, -1)}
            found += [path for path in paths if path in selected or path in self._tree.unreadable]
            if len(found) >= limit or time.monotonic() > deadline:
                return found, True
        return found, False

    async def _read_page(self, request: ReadSubtreePage) -> tuple[list[PageItem], bool]:
        """Select a page, and read its data and ACLs from the ensemble. Large ACLs end the page early."""
        items, has_more = await self._select_page(request)
        session, cache = self._client.session, self._client.acl_cache
        acls = cache.open(request.plan_id, session.generation) if request.plan_id and request.acl else None

        def find_acl(item: PageItem) -> list[AclEntry] | None:
            path, znode = item.path, item.znode
            if not znode.is_unreadable and (acl := self._client.created_acls.get(path, znode.czxid, znode.aversion)):
                return list(acl)
            return acls.get(path, znode) if acls is not None and acls.generation == session.generation else None

        may_reuse = request.acl and any(map(find_acl, items))
        if request.data or request.stat or may_reuse:
            await self._read_znodes(items, request.data)
        else:  # The mirror gets no events for these, so their child counts may be outdated.
            await self._refresh_unreadable([item for item in items if item.znode.is_unreadable])
        if may_reuse:
            for item in items:
                item.acl = find_acl(item)
        unread = [item for item in items if item.acl is None]
        count = await self._read_page_acls(items, request)
        if acls is not None and acls.generation == session.generation and cache.ensure_capacity(acls):
            for item in unread:
                if item.acl is not None and not (item.deleted or item.znode.is_unreadable):
                    acls.add(item.path, item.znode, item.acl)
        return items[:count], has_more or count < len(items)

    def _has_stale_children(self, item: PageItem) -> bool:
        """Return whether the children of a readable znode differ from those in the mirror."""
        znode = item.znode
        child_count = self._tree.count_children(item.path)
        if item.deleted or znode.is_unreadable or not (znode.num_children or child_count):
            return False
        mirrored = self._tree.get(item.path)
        return mirrored is not None and (znode.pzxid != mirrored.pzxid or znode.num_children != child_count)


class SubtreeTotals(msgspec.Struct):
    znodes: int = 0
    bytes: int = 0
    largest: int = 0
    deepest: int = 0
    sessions: dict[int, int] = {}

    def add(self, packed: PackedZnode, depth: int) -> None:
        owner, length = OWNER_AND_LENGTH.unpack_from(packed, -OWNER_AND_LENGTH.size)
        self.znodes += 1
        if length > 0:
            self.bytes += length
        if length > self.largest:
            self.largest = length
        if depth > self.deepest:
            self.deepest = depth
        if owner and kind_of(owner) == "ephemeral":
            self.sessions[owner] = self.sessions.get(owner, 0) + 1

    def to_count(
        self, root: str, unreadable: int, unlisted: int, zxid: str, stale_since: Ms | None = None
    ) -> SubtreeCount:
        return SubtreeCount(
            path=root,
            exists=self.znodes > 0,
            znodes=self.znodes,
            bytes=self.bytes,
            ephemerals=sum(self.sessions.values()),
            unreadable=unreadable,
            max_data_bytes=self.largest,
            unlisted=unlisted,
            max_depth=self.deepest,
            sessions={format_hex(session): count for session, count in self.sessions.items()},
            zxid=zxid,
            stale_since=stale_since,
        )


async def _take_paths(walk: Iterator[str | None], count: int) -> list[str]:
    paths = []
    for path in walk:
        if path is None:
            await asyncio.sleep(0)
            continue
        paths.append(path)
        if len(paths) == count:
            break
    return paths


def validate_page_request(request: ReadSubtreePage) -> None:
    """Check the cursor and the size of a requested page.

    Raises:
        CommandError: One of them is out of range.
    """
    validate_path(request.path)
    if request.after:
        validate_path(request.after)
        if request.after != request.path and not request.after.startswith(join(request.path, "")):
            raise CommandError("bad-request", "The 'after' cursor is outside this subtree.")
    if not (0 < request.bytes <= MAX_PAGE_BYTES and 0 < request.znodes <= MAX_PAGE_ZNODES):
        raise CommandError(
            "bad-request", f"A page must have 1 to {MAX_PAGE_ZNODES:,} znodes and {MAX_PAGE_BYTES:,} bytes."
        )


def count_page_bytes(path: str, znode: Znode, request: ReadSubtreePage) -> int:
    return ZNODE_OVERHEAD_BYTES + len(path) + (znode.data_length if request.data else 0)


def _to_revision(result: bytes | int) -> RevisionResult:
    if isinstance(result, bytes):
        czxid, _, _, mtime, version, _, aversion, _, _, _, pzxid = STAT.unpack_from(result, -STAT.size)
        return Revision(czxid, version, aversion, mtime, pzxid)
    return "unreadable" if result == errors.NO_AUTH else None
