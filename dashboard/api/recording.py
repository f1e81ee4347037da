"""/api/recording: what pages showed at earlier moments, and a file of it."""

from __future__ import annotations

import asyncio
import gzip
import time
from collections import OrderedDict
from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import UTC, datetime
from typing import Annotated, Any, TypeVar
from weakref import WeakKeyDictionary

import msgspec
from django.conf import settings
from django.http import HttpRequest, HttpResponse, StreamingHttpResponse
from django.utils.cache import patch_vary_headers
from ninja import Field, Query, Router, Schema

from dashboard import recording_file
from dashboard.accounts import permissions
from dashboard.api import actions
from dashboard.api.actions import ask
from dashboard.api.history import Time, told
from dashboard.api.schemas import answers, file_of
from dashboard.core import clusters, errors
from dashboard.core.assets import NotBuilt
from dashboard.core.errors import RequestError
from dashboard.models import AuditEntry
from zkbridge.protocol.recording import MAX_OVERVIEW_BUCKETS, EncodedSegment, Overview
from zkbridge.protocol.tree_playback import RecordedTree

router = Router(tags=["recording"])

KEPT = 32_000_000
"""Bytes of packed stretches that are kept for each cluster."""

STRETCH_CACHE_SECONDS = 3.0
"""Short, because the bridge withholds frames when a znode becomes unreadable."""

FRESH = 1.0
"""Seconds for which an overview is kept."""

Found = TypeVar("Found")


class Lately:
    """What was asked lately, because a class looks at the same minute. ``run``: of the bridge. The next one may hide
    more."""

    def __init__(self, run: str) -> None:
        self.run = run
        self._stretches: OrderedDict[float, EncodedSegment] = OrderedDict()
        """By their begin."""
        self._cleared_at = time.monotonic()
        self._overview: tuple[float, dict[str, Any], Overview] | None = None
        """The last one: until when it is kept, and what was asked for."""
        self._asked: dict[str, asyncio.Event] = {}
        """Questions that the bridge has not answered yet."""

    async def stretch(self, request: HttpRequest, at: float) -> EncodedSegment:
        """Raise `RequestError`."""

        async def read() -> EncodedSegment:
            found = msgspec.convert(await ask(request, "recording.read", {"at": at}), EncodedSegment)
            self._stretches[found.begin] = found
            while sum(len(stretch.body) for stretch in self._stretches.values()) > KEPT:
                self._stretches.popitem(last=False)
            return found

        return await self._once(f"{at}", lambda: self._find(at), read)

    def _find(self, at: float) -> EncodedSegment | None:
        if time.monotonic() - self._cleared_at > STRETCH_CACHE_SECONDS:
            self._stretches.clear()
            self._cleared_at = time.monotonic()
        for begin, stretch in self._stretches.items():
            if begin <= at < stretch.end:
                self._stretches.move_to_end(begin)
                return stretch
        return None

    async def overview(self, request: HttpRequest, wanted: dict[str, Any]) -> Overview:
        """Raise `RequestError`."""

        def find() -> Overview | None:
            until, asked, found = self._overview or (0.0, None, None)
            return found if asked == wanted and time.monotonic() < until else None

        async def read() -> Overview:
            found = msgspec.convert(await ask(request, "recording.overview", wanted), Overview)
            self._overview = time.monotonic() + FRESH, wanted, found
            return found

        return await self._once(f"{wanted}", find, read)

    async def _once(
        self, question: str, find: Callable[[], Found | None], read: Callable[[], Awaitable[Found]]
    ) -> Found:
        """Whoever asks the same as somebody else waits for that answer."""
        if question in self._asked:
            await self._asked[question].wait()
        if (found := find()) is not None:
            return found
        answered = self._asked[question] = asyncio.Event()
        try:
            return await read()
        finally:
            self._asked.pop(question, None)
            answered.set()


_lately: WeakKeyDictionary[Any, Lately] = WeakKeyDictionary()
"""By the hub of a cluster."""


def lately(request: HttpRequest) -> Lately:
    """Of the request's cluster."""
    hub = getattr(request, "scope", {}).get("hub")
    if hub is None:
        return Lately("")
    if hub not in _lately or _lately[hub].run != hub.run_id:
        _lately[hub] = Lately(hub.run_id)
    return _lately[hub]


class Frame(Schema):
    """A topic update: either a snapshot (`data`) or a JSON merge patch to the previous value (`patch`)."""

    at: float
    topic: str
    data: dict[str, Any] | None = None
    patch: dict[str, Any] | None = None


class RecordingSegment(Schema):
    """The frames from `begin` (inclusive) to `end` (exclusive). A `complete` segment no longer changes. `gap` means
    that nothing was recorded immediately before it."""

    begin: float
    end: float
    complete: bool
    gap: bool = False
    frames: list[Frame]


@router.get("", response=RecordingSegment, summary="Get a segment of the recording")
async def stretch(request: HttpRequest, at: Time) -> HttpResponse:
    """Returns the segment that contains `at` (Unix time in ms), or else the next segment, or else the last one.
    A segment starts with a snapshot of every recorded topic."""
    body = (await lately(request).stretch(request, at)).body
    packed = "gzip" in request.headers.get("Accept-Encoding", "")
    response = HttpResponse(body if packed else gzip.decompress(body), content_type="application/json")
    if packed:
        response["Content-Encoding"] = "gzip"
    patch_vary_headers(response, ["Accept-Encoding"])
    return response


class OverviewQuery(Schema):
    since: Annotated[Time | None, Field(alias="from")] = None
    """In ms since 1970; left out, it is the first moment of the recording."""
    until: Annotated[Time | None, Field(alias="to")] = None
    """Left out, it is now."""
    parts: Annotated[int, Field(ge=1, le=MAX_OVERVIEW_BUCKETS)] = 200


@router.get("/overview", summary="Get activity and events in a time range", openapi_extra=answers(Overview))
async def overview(request: HttpRequest, wanted: Query[OverviewQuery]) -> HttpResponse:
    """Returns a histogram of znode changes, the gaps in the recording, and notable events."""
    found = await lately(request).overview(request, wanted.model_dump())
    return HttpResponse(msgspec.json.encode(found), content_type="application/json")


LARGEST = 40_000_000
"""Bytes of a file, about. A phone has to hold it."""

BASE64 = 4 / 3

FIRST = 1_000
"""ms until a new recording has a value of each topic."""


class RecordingFileQuery(Schema):
    since: Annotated[Time, Field(alias="from")]
    until: Annotated[Time, Field(alias="to")]
    """In ms since 1970."""
    at: Time | None = None
    """The moment at which the page opens. Left out, it is the first event."""


@router.get("/file", summary="Export a time range as a standalone HTML file", openapi_extra=file_of("text/html"))
async def file(request: HttpRequest, wanted: Query[RecordingFileQuery]) -> StreamingHttpResponse:
    """Requires `subtree.export` on the whole tree. The file contains only znodes that have been world-readable since
    the start of the range. The Zooscope-Omitted-Count header gives the number of excluded subtrees."""
    await permissions.check(request.auth, "subtree.export", "/")
    asked = {"since": wanted.since, "until": max(wanted.until, wanted.since + 1), "parts": 1}
    overview = await lately(request).overview(request, asked)
    since, until = max(wanted.since, overview.first + FIRST), min(wanted.until, overview.last)
    if since >= until:
        raise RequestError(
            errors.make_problem("bad-request", "Nothing was recorded in this time range.", "Choose a later range.")
        )
    if (size := overview.size * BASE64) > LARGEST:
        words = (
            f"This time range needs {size / 1e6:,.0f} MB, but a recording file is limited to {LARGEST / 1e6:.0f} MB."
        )
        fits = _lasting((until - since) * LARGEST / size)
        raise RequestError(
            errors.make_problem("too-large", words, f"About {fits} would fit. Choose a shorter time range.")
        )
    try:
        before, after = recording_file.page(settings.STATIC_ROOT)
    except NotBuilt as error:
        raise RequestError(errors.make_problem("failed", str(error))) from None
    tree = msgspec.convert(await ask(request, "recording.tree", {"since": since, "until": until}), RecordedTree)
    recorded = {"from": int(since), "to": int(until)}
    row = await actions.written_down(request, "subtree.export", "/", recorded)
    cluster = clusters.get_cluster(request)
    head = recording_file.Head(
        recording_file.VERSION,
        cluster.title,
        cluster.label,
        since,
        until,
        wanted.at if wanted.at is not None and since <= wanted.at <= until else None,
        recording_file.export_overview(overview, tree.scope),
        [told(change) for change in tree.log],
    )

    async def parts() -> AsyncIterator[str]:
        yield before + recording_file.head_line(head)
        yield recording_file.line(tree.body)
        at, goes_on = since, True
        while goes_on:
            # One that is kept may have grown since.
            found = msgspec.convert(await ask(request, "recording.read", {"at": at}), EncodedSegment)
            yield await asyncio.to_thread(recording_file.export_segment, found.body, since, until, tree.scope)
            at, goes_on = found.end, found.complete and found.end < until
        yield recording_file.END + after

    name = f"zooscope-{datetime.fromtimestamp(since / 1000, UTC):%Y%m%d-%H%M%S}.html"
    return StreamingHttpResponse(
        _audited(parts(), row, tree),
        content_type="text/html; charset=utf-8",
        headers={
            "Content-Disposition": f'attachment; filename="{name}"',
            "Content-Security-Policy": "sandbox; default-src 'none'",
            "Zooscope-Omitted-Count": str(len(tree.scope.excluded_roots)),
        },
    )


def _lasting(ms: float) -> str:
    """'3 hours'."""
    for unit, length in (("day", 86_400_000), ("hour", 3_600_000), ("minute", 60_000)):
        if ms >= 2 * length:
            return f"{ms / length:.0f} {unit}s"
    return f"{ms / 1000:.0f} seconds"


async def _audited(parts: AsyncIterator[str], row: AuditEntry, tree: RecordedTree) -> AsyncIterator[str]:
    size = 0

    def words() -> str:
        return f"Exported a recording of {size:,} bytes. Excluded subtrees: {len(tree.scope.excluded_roots):,}."

    async with actions.sending(row, words):
        async for part in parts:
            size += len(part)
            yield part
