"""/api/history: the changes that Zooscope has recorded, and a stream of those that come."""

import asyncio
import base64
import time
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from typing import Annotated, Any, Literal

import msgspec
from django.http import HttpRequest, HttpResponse, JsonResponse, StreamingHttpResponse
from ninja import Field, Query, Router, Schema

from dashboard.accounts import audit_log, permissions
from dashboard.api import actions, schemas
from dashboard.api.actions import ask
from dashboard.api.auth import asking
from dashboard.api.schemas import NDJSON, ChangeId, ZnodePath, answers, file_of
from dashboard.api.sessions import sound_id
from dashboard.api.znodes import sound
from dashboard.core import clusters, errors
from dashboard.core.errors import RequestError
from dashboard.core.sharing import Claimant, FairPool
from dashboard.jobs.compare import changed, side
from dashboard.jobs.context import Asking, znodes
from dashboard.jobs.subtree import Item
from dashboard.live.bridge_connection import CallFailed
from zkbridge.protocol.history import MAX_CHANGES_PER_PAGE, DiffPage, History, PastChange
from zkbridge.protocol.usage import SessionActivityDetail, SessionActivityList
from zkbridge.protocol.znodes import MissingDataReason

router = Router(tags=["history"])

PERIOD = 1.0
"""Seconds between two looks for new changes."""

BEAT = 15
"""Looks without a change after which a stream says that it is still there. A proxy would end it otherwise."""

streams = FairPool[object](60, 6)
"""Streams that are open."""

SessionId = Annotated[str, Field(pattern=r"^(0x[0-9a-f]{1,16})?$")]

Time = Annotated[float, Field(ge=0, le=1e15)]


class HistoryQuery(Schema):
    path: ZnodePath
    recursive: bool = False
    """Also the changes of all znodes below it."""
    kind: Literal["", "created", "data", "deleted", "acl"] = ""
    """Only changes of this kind."""
    text: Annotated[str, Field(alias="q", max_length=200)] = ""
    """Only znodes whose path has this text, in any case of letters."""
    since: Annotated[Time, Field(alias="from")] = 0
    until: Annotated[Time, Field(alias="to")] = 1e15
    """In ms since 1970."""
    after: ChangeId = ""
    before: ChangeId = ""
    """The ``id`` of a change, or a ``zxid``: only later, or earlier, ones. To go on, send the last ``id`` of the answer
    as ``after`` until the answer is empty."""
    limit: Annotated[int, Field(ge=1, le=MAX_CHANGES_PER_PAGE)] = MAX_CHANGES_PER_PAGE
    latest: bool = False
    """If there are more than ``limit``, answer with the last ones, and not with the first."""
    gaps: bool = False
    """Also the times in which Zooscope did not hear all changes, as entries of the kind 'gap'."""
    session: SessionId = ""
    """Only changes by this session. ``path`` is then usually '/', with ``recursive``."""
    data: bool = True
    """False: without data, which is quicker."""


class RecordedChange(Schema):
    """A recorded change. The ``kind`` 'gap' has no path and means that changes between ``from`` and ``at`` may be
    missing."""

    id: str
    zxid: str
    at: float
    kind: Literal["created", "data", "deleted", "acl", "gap"]
    path: str
    session: str
    """'' if it is not known."""
    author: str
    """The person who made the change through Zooscope, or else the name of the session; '' if neither is known."""
    client: str
    """The address of the session's client; '' if it is not known."""
    version: int | None
    """Of the data, or with 'acl' of the ACL."""
    writes: int
    """How many writes this one stands for. Only the last one's data are known."""
    certain: bool
    """Whether ``zxid`` is exact. Otherwise it is the highest possible one."""
    data: str | None
    """In base64; null for null data, and if ``missing_reason`` says why they are missing."""
    missing_reason: MissingDataReason
    acl: list[schemas.Entry] | None
    """The new ACL, if it is known."""
    since: Annotated[float | None, Field(alias="from")]
    """The beginning of a gap; 0 if nothing was recorded before it. Of a change that was found after a gap: it was made
    between ``from`` and ``at``."""


@router.get("", response=list[RecordedChange], summary="List recorded changes, oldest first")
async def changes(request: HttpRequest, wanted: Query[HistoryQuery]) -> HttpResponse:
    """Requires read access to the cluster. Values that the current ACL does not let Zooscope read are omitted."""
    sound(wanted.path)
    return JsonResponse([told(change) for change in await _asked(request, wanted.model_dump())], safe=False)


class SessionActivityQuery(Schema):
    since: Annotated[Time, Field(alias="from")] = 0
    until: Annotated[Time, Field(alias="to")] = 1e15
    """In ms since 1970."""
    path: ZnodePath = "/"
    """Only sessions that wrote at or below it."""
    text: Annotated[str, Field(alias="q", max_length=200)] = ""
    """Only sessions with this text in their name or address, in any case of letters, or with this id."""
    limit: Annotated[int, Field(ge=1, le=MAX_CHANGES_PER_PAGE)] = 100


@router.get("/sessions", summary="List sessions by number of writes", openapi_extra=answers(SessionActivityList))
async def lives(request: HttpRequest, wanted: Query[SessionActivityQuery]) -> HttpResponse:
    """Includes closed sessions. Without the transaction stream (``--learner``), only ephemeral znodes can be
    attributed to a session, and ``unknown`` counts the other writes."""
    sound(wanted.path)
    return JsonResponse(await ask(request, "session.lives", wanted.model_dump()))


@router.get("/sessions/{id}", summary="Get a session's recorded activity", openapi_extra=answers(SessionActivityDetail))
async def life(request: HttpRequest, id: str) -> HttpResponse:
    return JsonResponse(await ask(request, "session.life", {"id": sound_id(id)}))


class HistoryDiffQuery(Schema):
    path: ZnodePath
    since: Annotated[Time, Field(alias="from")]
    until: Annotated[Time, Field(alias="to")]
    """In ms since 1970."""


@router.get(
    "/diff",
    summary="Download a diff of a subtree between two points in time",
    openapi_extra=file_of(NDJSON),
)
async def differences(request: HttpRequest, wanted: Query[HistoryDiffQuery]) -> StreamingHttpResponse:
    """Returns NDJSON: a header, one line per znode, and a trailer. Requires the subtree.export permission."""
    path, since, until = sound(wanted.path), wanted.since, min(wanted.until, time.time() * 1000)
    await permissions.check(request.auth, "subtree.export", path)
    pages = Asking(actions.hub(request), request.auth.get_username()).differences(path, since, until)
    try:
        first = await anext(pages)
    except CallFailed as failed:
        raise RequestError(failed.problem) from None
    row = await actions.written_down(request, "subtree.export", path, {"path": path, "from": since, "to": until})
    cluster = clusters.get_cluster(request)
    head = {
        "zooscope": "diff",
        "format": 1,
        "path": path,
        "cluster": cluster.name,
        "from": _spelled(since),
        "to": _spelled(until),
        "partial": bool(first[1].gaps or cluster.hidden or cluster.redacted),
    }
    return StreamingHttpResponse(
        _written(first, pages, head, row),
        content_type=NDJSON,
        headers={
            "Content-Disposition": f'attachment; filename="diff-{datetime.now(UTC):%Y%m%d-%H%M%S}.ndjson"',
            "Content-Security-Policy": "sandbox; default-src 'none'",
        },
    )


Pairs = tuple[list[tuple[Item | None, Item | None]], DiffPage]


async def _written(
    first: Pairs, pages: AsyncIterator[Pairs], head: dict[str, Any], row: audit_log.AuditEntry
) -> AsyncIterator[bytes]:
    """The file, piece by piece. One that was broken off lacks its last line."""
    count = 0
    async with actions.sending(row, lambda: f"Exported a diff of {znodes(count)}"):
        lines, page = [head], first
        while page:
            for then, now in page[0]:
                what, differs = changed(then, now)
                if what and (there := now or then) is not None:
                    count += 1
                    told = {
                        "path": there.path,
                        "status": what,
                        "differs": differs,
                        "before": side(then),
                        "after": side(now),
                    }
                    lines.append({name: value for name, value in told.items() if value not in (None, [])})
            yield msgspec.json.Encoder().encode_lines(lines)
            lines, page = [], await anext(pages, None)
        yield msgspec.json.Encoder().encode_lines([{"end": True, "znodes": count}])


def _spelled(ms: float) -> str:
    return datetime.fromtimestamp(ms / 1000, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


class StreamQuery(Schema):
    path: ZnodePath
    recursive: bool = False
    """Also the changes of all znodes below it."""
    after: ChangeId = ""
    """The ``id`` or ``zxid`` of the last change that you have. By default the stream begins with what happens from now
    on. A client that connects again can send it as Last-Event-ID instead, as browsers do."""


@router.get(
    "/stream",
    summary="Stream changes as server-sent events",
    openapi_extra=file_of("text/event-stream", {"type": "string"}),
)
async def stream(request: HttpRequest, wanted: Query[StreamQuery]) -> Any:
    """Each event has a change's ``id``, and the change as JSON in ``data``, as in /api/history. If the stream
    closes, reconnect with the last id to resume without losing changes."""
    sound(wanted.path)
    asked = {"path": wanted.path, "recursive": wanted.recursive, "gaps": True}
    after = request.headers.get("Last-Event-ID") or wanted.after
    if not after:
        last = await _asked(request, {**asked, "latest": True, "limit": 1})
        after = last[0].id if last else "0-0"
    first = await _asked(request, {**asked, "after": after})
    person = asking(request)
    if not streams.has_capacity(person):
        words = "Too many change streams are open."
        raise RequestError(errors.make_problem("too-many", words, "Close one, or try again later."))
    return StreamingHttpResponse(
        _events(request, asked, after, first, person),
        content_type="text/event-stream",
        headers={"Cache-Control": "no-store", "X-Accel-Buffering": "no"},
    )


async def _events(
    request: HttpRequest, asked: dict[str, Any], after: str, found: list[PastChange], person: Claimant
) -> AsyncIterator[bytes]:
    """Until the client goes, or the bridge does not answer."""
    place = object()
    streams.assign(place, person)
    try:
        yield b": changes\n\n"
        still = 0
        while True:
            for change in found:
                after = change.id
                yield f"id: {after}\ndata: {msgspec.json.encode(told(change)).decode()}\n\n".encode()
            still = 0 if found else still + 1
            if still % BEAT == BEAT - 1:
                yield b": still here\n\n"
            if not found:
                await asyncio.sleep(PERIOD)
            found = await _asked(request, {**asked, "after": after})
    except RequestError:
        return
    finally:
        streams.release(place)


async def _asked(request: HttpRequest, parameters: dict[str, Any]) -> list[PastChange]:
    return msgspec.convert(await ask(request, "history.read", parameters), History).changes


def told(change: PastChange) -> dict[str, Any]:
    """As the API answers it."""
    value: dict[str, Any] = msgspec.structs.asdict(change)
    value["from"] = value.pop("since")
    value["data"] = None if change.data is None else base64.b64encode(change.data).decode()
    value["acl"] = None if change.acl is None else schemas.entries(change.acl)
    return value
