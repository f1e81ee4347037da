"""/api/search and /api/find: search the whole tree, or walk a subtree with filters."""

import asyncio
import math
import time
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from dashboard.accounts import permissions, refusals
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import get_hub, query_bridge
from dashboard.api.point_in_time import NOT_IN_HISTORY, At, find_position
from dashboard.api.routing import Router
from dashboard.api.schemas import ListAll, StaleSince
from dashboard.api.znodes import NO_ZNODE, validate_path
from dashboard.core.errors import RequestError, make_error
from dashboard.jobs.operations.filtered_delete import compile_name_pattern
from dashboard.jobs.plans.child_activity import date_subtrees
from dashboard.jobs.running.context import BridgeClient
from dashboard.jobs.subtree import from_entry, name_of
from dashboard.live.bridge_connection import CallError
from zkbridge.common.abbreviation import abbreviate_path
from zkbridge.common.patterns import compile_regex, compile_text
from zkbridge.protocol import calls, prefixes
from zkbridge.protocol.base import AllowStale, Request, ZnodePath
from zkbridge.protocol.editing import ReadSubtreePage, SubtreeEntry, SubtreePage
from zkbridge.protocol.history import ReadPastSubtree
from zkbridge.protocol.search import ReadSearch, SearchResults
from zkbridge.protocol.topics import InvalidTopicError

router = Router("znodes")


@router.get("/search", summary="Search znode paths and data")
async def search(request: ApiRequest, query: ReadSearch) -> SearchResults:
    """By default, only the beginning of each znode's data is searched.

    `preview_bytes` in the response gives the number of bytes. Set `full_data` to search complete values. Data is
    searched only where you have `znode.read`.
    """
    return await query_bridge(request, calls.SEARCH_READ, query)


# A cursor is a path, and must fit into a URL. A response therefore never ends at a znode with a huge name.
MAX_CURSOR_CHARS = 1_000

Pattern = Annotated[str, Meta(max_length=1_000)]
Count = Annotated[int, Meta(ge=0, lt=1 << 31)]


class FindQuery(Request, frozen=True):
    path: ZnodePath
    """The root of the subtree."""
    depth: Count | None = None
    """Descend at most this many levels below `path`."""
    pattern: Pattern = ""
    """A glob that must match the whole name."""
    data: Pattern = ""
    """Text that must occur in the data. Plain text ignores case unless it has a capital.

    Values that you may not read are not compared.
    """
    syntax: Literal["glob", "regex"] = "glob"
    """With 'regex', both `pattern` and `data` are case-sensitive regular expressions."""
    older_than_seconds: Count = 0
    """The minimum time since the znode or a descendant was last written, or got or lost a child.

    A filtered delete has the same rule. It cannot be combined with `at`.
    """
    min_children: Count = 0
    """The minimum number of children. It cannot be combined with `at`."""
    ephemeral: bool = False
    """Only ephemeral znodes."""
    with_data: bool = False
    """Include each znode's data. A znode whose data you may not read is omitted."""
    at: At = None
    after: ZnodePath | None = None
    """The `next` cursor of the previous page."""
    allow_stale: AllowStale = False
    list_all: ListAll = False

    @property
    def needs_data(self) -> bool:
        return bool(self.data) or self.with_data


class FoundZnode(Struct):
    """A znode. Unknown values are null. The history has neither `children` nor `mtime`."""

    path: str
    """A huge path is abbreviated."""
    children: int | None = None
    size: int | None = None
    version: int | None = None
    mtime: int | None = None
    owner: str = ""
    """The session that owns an ephemeral znode."""
    data: bytes | UnsetType | None = UNSET
    """Only with `with_data`."""


class FoundZnodes(Struct):
    znodes: list[FoundZnode]
    next: str
    """Pass this value as `after` to get the next page. Empty on the last page."""
    omitted_count: int = 0
    """The number of znodes that could not be listed, or not be compared with the filters."""
    stale_since: StaleSince = None


@router.get("/find", summary="List the znodes of a subtree that match filters")
async def find(request: ApiRequest, query: FindQuery) -> FoundZnodes:
    """Each request examines one page of the subtree, parents first. Any page can be empty."""
    if query.at is not None and (query.older_than_seconds or query.min_children):
        raise RequestError(make_error("bad-request", "The past can be searched only by name and by data."))
    validate_path(query.path)
    readable = await permissions.get_readable_paths(request.auth)
    if query.needs_data and not (
        prefixes.is_covered(readable, query.path) or prefixes.get_prefixes_under(readable, query.path)
    ):
        raise RequestError(refusals.unreadable_error(readable, "the values at this path"))
    before = "" if query.at is None else await find_position(request, query.at)
    result = FoundZnodes([], query.after or "")
    while True:
        page = await _read_page(request, query, before, result.next)
        readable = await permissions.get_readable_paths(request.auth)
        try:
            matches, omitted_count = await asyncio.to_thread(_filter, page.entries, query, readable)
        except InvalidTopicError as error:
            raise RequestError(make_error("bad-request", error.info.message, error.info.hint)) from None
        if query.older_than_seconds:
            matches, undated_count = await _select_old(request, query, result.next, matches)
            omitted_count += undated_count
        for entry in matches:
            result.znodes.append(found := _describe(entry, is_past=bool(before)))
            if query.with_data:
                found.data = entry.data
        result.next = page.next
        result.omitted_count += omitted_count
        result.stale_since = page.stale_since or result.stale_since
        if len(page.next) <= len(query.path) + MAX_CURSOR_CHARS:
            return result


async def _read_page(request: ApiRequest, query: FindQuery, before: str, after: str) -> SubtreePage:
    if before:
        past = await query_bridge(
            request, calls.HISTORY_SUBTREE, ReadPastSubtree(query.path, before, after, query.depth), allows_partial=True
        )
        page = SubtreePage(past.entries, past.next)
    else:
        params = ReadSubtreePage(
            query.path,
            after,
            data=query.needs_data,
            acl=False,
            allow_stale=query.allow_stale,
            depth=query.depth,
            list_all=query.list_all,
            name_pattern=query.pattern,
            name_syntax=query.syntax,
        )
        page = await query_bridge(request, calls.SUBTREE_PAGE, params, allows_partial=True)
    if not page.entries and not after:
        raise RequestError(NOT_IN_HISTORY if before else NO_ZNODE)
    return page


async def _select_old(
    request: ApiRequest, query: FindQuery, after: str, entries: list[SubtreeEntry]
) -> tuple[list[SubtreeEntry], int]:
    """Return the entries that are old enough, and the number of those whose children changed at an unknown time."""
    client = BridgeClient(get_hub(request), list_all=query.list_all)
    client.allows_stale = query.allow_stale
    try:
        ages = await date_subtrees(client, query.path, after, entries, (time.time() - query.older_than_seconds) * 1000)
    except CallError as error:
        raise RequestError(error.info) from None
    return [entry for entry, age in zip(entries, ages, strict=True) if age == "old"], ages.count("undated")


def _filter(entries: list[SubtreeEntry], query: FindQuery, readable: tuple[str, ...]) -> tuple[list[SubtreeEntry], int]:
    """Return the matches and `FoundZnodes.omitted_count`. Raise `InvalidTopicError` if a pattern is invalid."""
    # Unlisted children do not count on the last level, where they would not be examined anyway.
    max_segments = math.inf if query.depth is None else _count_segments(query.path) + query.depth
    parents = [entry for entry in entries if _count_segments(entry.path) < max_segments]
    omitted_count = sum(entry.unlisted for entry in parents)
    omitted = {entry.path for entry in parents if entry.unreadable and from_entry(entry, "/").is_child_count_unknown}
    if query.pattern:
        pattern = compile_name_pattern(query.pattern, query.syntax)
        entries = [entry for entry in entries if pattern.fullmatch(name_of(entry.path).encode())]
    if query.ephemeral:
        # Since ZooKeeper 3.8.4, an unreadable znode's Stat is withheld, and with it the owner.
        unreadable = (entry for entry in entries if entry.unreadable and not entry.owner)
        omitted |= {entry.path for entry in unreadable if from_entry(entry, "/").is_stat_unknown}
        entries = [entry for entry in entries if entry.owner]
    if query.needs_data or query.older_than_seconds or query.min_children:
        omitted |= {entry.path for entry in entries if entry.unreadable}
        entries = [entry for entry in entries if not entry.unreadable and entry.children >= query.min_children]
    if query.needs_data:
        withheld = {entry.path for entry in entries if not prefixes.is_covered(readable, entry.path)}
        omitted |= withheld
        entries = [entry for entry in entries if entry.path not in withheld]
    if query.data:
        pattern = compile_regex(query.data) if query.syntax == "regex" else compile_text(query.data, "data")
        entries = [entry for entry in entries if pattern.search(entry.data or b"")]
    return entries, omitted_count + len(omitted)


def _count_segments(path: str) -> int:
    return path.rstrip("/").count("/")


def _describe(entry: SubtreeEntry, *, is_past: bool) -> FoundZnode:
    path = abbreviate_path(entry.path)
    if entry.unreadable:
        return FoundZnode(path, owner=entry.owner)
    if is_past:
        return FoundZnode(path, size=entry.length or len(entry.data or b""), version=entry.version, owner=entry.owner)
    return FoundZnode(path, entry.children, entry.length, entry.version, entry.mtime or None, entry.owner)
