"""/api/history: query recorded changes, and stream new ones."""

import asyncio
import time
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from typing import Any, Literal

import msgspec
from asgiref.sync import sync_to_async
from django.http import HttpResponse, StreamingHttpResponse
from msgspec import Struct
from msgspec.structs import replace

from dashboard.accounts import access_context, permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api import actions, schemas
from dashboard.api.actions import query_bridge
from dashboard.api.jobs.access import JobAccess
from dashboard.api.routing import File, Router
from dashboard.api.schemas import NDJSON
from dashboard.api.znodes import validate_path
from dashboard.audit.models import AuditEntry
from dashboard.audit.origins import find_origins
from dashboard.core import clusters, errors
from dashboard.core.errors import RequestError
from dashboard.core.limits import Slots
from dashboard.jobs.operations.diff import classify_change, serialize_side
from dashboard.jobs.running.context import BridgeClient, format_znodes
from dashboard.jobs.subtree import ZnodeItem
from zkbridge.protocol import calls
from zkbridge.protocol.base import Request, ZnodePath
from zkbridge.protocol.history import ChangeId, DiffPage, PastChange, PreviousValue, ReadDiff, ReadHistory
from zkbridge.protocol.prefixes import covers, is_covered
from zkbridge.protocol.usage import ListSessionActivity, ReadSessionActivity, SessionActivityDetail, SessionActivityList
from zkbridge.protocol.znodes import WithheldReason

router = Router("history", "/history")

STREAM_POLL_INTERVAL_SECONDS = 1.0
STREAM_PAGE_CHANGES = 100

# After this many polls without a change, send a keepalive comment so that proxies do not close the stream.
KEEPALIVE_IDLE_POLLS = 15

open_streams = Slots(max_total=60, max_per_user=6)


class RecordedChange(Struct):
    """A recorded change.

    An entry whose ``kind`` is 'gap' has no path. It means that changes between ``from`` and ``at`` may be missing.
    """

    id: str
    """An opaque ID, for `after` and `before`."""
    zxid: str
    at: float
    kind: Literal["created", "data", "deleted", "acl", "gap"]
    path: str
    session: str
    """The ID of the session that made the change; empty if unknown."""
    author: str
    """The username if the change was made through Zooscope, and otherwise the session's name; empty if unknown."""
    client: str
    """The client's address; empty if unknown."""
    version: int | None
    """The data version after the change. If `kind` is 'acl', this is the ACL version instead."""
    writes: int
    """The number of writes that were coalesced into this change. Only the data of the last one is known."""
    is_zxid_exact: bool
    """Whether `zxid` is exact rather than an upper bound."""
    data: bytes | None
    """The data, encoded in Base64. Null if the znode's data was null, or if the data is unavailable.

    In the latter case, `missing_reason` says why.
    """
    missing_reason: WithheldReason
    acl: list[schemas.Entry] | None
    """The new ACL, if it is known."""
    since: float | None = msgspec.field(name="from")
    """For a gap, this is when the gap started, or 0 if nothing was recorded before it.

    The field is also set for a change that was detected only after a gap. Such a change happened between `from` and
    `at`.
    """
    is_archived: bool = False
    """Whether the change precedes the complete history, so that changes around it may be missing."""
    access: Literal["", "lost", "regained"] = ""
    """If set, this 'acl' entry is no change.

    It marks that Zooscope lost or regained read access to the subtree at `path`. The history lacks the changes in
    between.
    """
    via_zooscope: bool = False
    """Whether `session` is or was Zooscope's own, so that `author` is one of its users."""
    owner: str = ""
    """Only with `owners=true`: the session that owned the znode, if that was ephemeral."""
    removal_cause: str = ""
    """If the end of the session `owner` deleted the znode, a phrase such as "its session probably expired"."""
    previous: PreviousValue | msgspec.UnsetType = msgspec.UNSET
    """Only with `previous=true`, and only if the complete history has an earlier write of the znode."""
    job: str = ""
    """The ID of the job that made the change; empty if there is none."""
    can_undo: bool = False
    """Whether you can undo that job."""
    message: str = ""
    """Why the user made the change, if they said so. It requires `znode.read`."""


@router.get("", response=list[RecordedChange], summary="List recorded changes, oldest first")
async def list_changes(request: ApiRequest, query: ReadHistory) -> HttpResponse:
    """The data requires `znode.read`. Data that has become unreadable also requires `history.restricted`.

    With `routine=false`, the header `Zooscope-Routine-Count` says how many changes the page's span has besides.
    """
    validate_path(query.path)
    # The caller may look for a write of its own.
    query = replace(query, include_archive=not query.session, sync=not query.before)
    history = await query_bridge(request, calls.HISTORY_READ, query)
    return HttpResponse(
        msgspec.json.encode(await _serialize_with_origins(request, history.changes)),
        content_type="application/json",
        headers={} if query.routine else {"Zooscope-Routine-Count": history.routine_count},
    )


@router.get("/sessions", summary="List sessions by number of writes")
async def list_session_activity(request: ApiRequest, query: ListSessionActivity) -> SessionActivityList:
    """The list includes closed sessions.

    Without the transaction stream, only writes to ephemeral znodes can be attributed to a session.
    ``unattributed_writes`` counts the other writes.
    """
    validate_path(query.path)
    return await query_bridge(request, calls.SESSION_ACTIVITY_LIST, query)


@router.get("/sessions/{id}", summary="Get a session's recorded activity")
async def get_session_activity(request: ApiRequest, query: ReadSessionActivity) -> SessionActivityDetail:
    return await query_bridge(request, calls.SESSION_ACTIVITY_READ, query)


@router.get(
    "/diff",
    summary="Download a diff of a subtree between two points in time",
    response=File(NDJSON),
)
async def download_diff(request: ApiRequest, query: ReadDiff) -> StreamingHttpResponse:
    """Returns NDJSON: a header, one line per znode, and a trailer. Requires the subtree.export permission."""
    path = validate_path(query.path)
    since = query.since
    until = min(query.until, time.time() * 1000)
    await permissions.check(request.auth, "subtree.export", path)
    pages = BridgeClient(actions.get_hub(request)).iterate_diff_pages(path, since, until)
    first_page = await anext(pages)
    entry = await actions.open_audit_entry(request, "subtree.export", path, {"path": path, "from": since, "to": until})
    cluster = clusters.get_cluster(request)
    _, first_page_info = first_page
    header = {
        "zooscope": "diff",
        "format": 1,
        "path": path,
        "cluster": cluster.name,
        "from": _format_timestamp(since),
        "to": _format_timestamp(until),
        "partial": bool(
            first_page_info.gaps or first_page_info.unknown or clusters.get_restrictions(cluster).concealed
        ),
    }
    if first_page_info.unknown:
        header["unknown"] = first_page_info.unknown
    return StreamingHttpResponse(
        _stream_diff(first_page, pages, header, entry),
        content_type=NDJSON,
        headers={
            "Content-Disposition": f'attachment; filename="diff-{datetime.now(UTC):%Y%m%d-%H%M%S}.ndjson"',
            "Content-Security-Policy": "sandbox; default-src 'none'",
        },
    )


DiffPageWithPairs = tuple[list[tuple[ZnodeItem | None, ZnodeItem | None]], DiffPage]


async def _stream_diff(
    first_page: DiffPageWithPairs,
    pages: AsyncIterator[DiffPageWithPairs],
    header: dict[str, Any],
    entry: AuditEntry,
) -> AsyncIterator[bytes]:
    """Stream the diff as NDJSON. An interrupted download lacks the trailer."""
    count = 0
    async with actions.audit_download(entry, lambda: f"Exported a diff of {format_znodes(count)}"):
        lines = [header]
        page: DiffPageWithPairs | None = first_page
        while page:
            pairs, _ = page
            for before, after in pairs:
                status, changed_fields = classify_change(before, after)
                znode = after or before
                if status and znode is not None:
                    count += 1
                    fields = {
                        "path": znode.path,
                        "status": status,
                        "differs": changed_fields,
                        "before": serialize_side(before),
                        "after": serialize_side(after),
                    }
                    lines.append({name: value for name, value in fields.items() if value not in (None, [])})
            yield msgspec.json.Encoder().encode_lines(lines)
            lines = []
            page = await anext(pages, None)
        yield msgspec.json.Encoder().encode_lines([{"end": True, "znodes": count}])


def _format_timestamp(timestamp_ms: float) -> str:
    return datetime.fromtimestamp(timestamp_ms / 1000, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


class StreamQuery(Request, frozen=True):
    path: ZnodePath
    recursive: bool = False
    """Include the changes of all descendants."""
    after: ChangeId = ""
    """The `id` or `zxid` of the last change received.

    By default, only new changes are streamed. A reconnecting client can send the Last-Event-ID header instead, as
    browsers do.
    """


@router.get(
    "/stream",
    summary="Stream changes as server-sent events",
    response=File("text/event-stream", {"type": "string"}),
)
async def stream_changes(request: ApiRequest, query: StreamQuery) -> StreamingHttpResponse:
    """Each event's ``id`` is the ID of a change, and its ``data`` is that change in the JSON format of /api/history.

    If the stream closes, reconnect with the last ID. Changes can then repeat, but none is skipped without a gap event.
    """
    validate_path(query.path)
    parameters = ReadHistory(query.path, query.recursive, limit=STREAM_PAGE_CHANGES, gaps=True)
    after = request.headers.get("Last-Event-ID") or query.after
    if not after:
        latest_changes = await _read_changes(request, replace(parameters, latest=True, limit=1))
        after = latest_changes[0].id if latest_changes else "0-0"
    initial_changes = await _read_changes(request, replace(parameters, after=after))
    username = request.auth.get_username()
    if not open_streams.has_capacity(username):
        message = "Too many change streams are open."
        raise RequestError(errors.make_error("too-many", message, "Close one, or try again later."))
    return StreamingHttpResponse(
        _stream_events(request, parameters, after, initial_changes, username),
        content_type="text/event-stream",
        headers={"Cache-Control": "no-store", "X-Accel-Buffering": "no"},
    )


async def _stream_events(
    request: ApiRequest, parameters: ReadHistory, after: str, changes: list[PastChange], username: str
) -> AsyncIterator[bytes]:
    """Yield server-sent events until the client disconnects or a bridge call fails."""
    if not open_streams.has_capacity(username):
        return  # A concurrent request took the last slot. The client gets an error when it reconnects.
    open_streams.acquire(username)
    try:
        yield b": changes\n\n"
        idle_polls = 0
        while True:
            for change in await _serialize_with_origins(request, changes):
                after = change.id
                yield f"id: {after}\ndata: {msgspec.json.encode(change).decode()}\n\n".encode()
            idle_polls = 0 if changes else idle_polls + 1
            if idle_polls % KEEPALIVE_IDLE_POLLS == KEEPALIVE_IDLE_POLLS - 1:
                yield b": keepalive\n\n"
            if not changes:
                await asyncio.sleep(STREAM_POLL_INTERVAL_SECONDS)
            changes = await _read_changes(request, replace(parameters, after=after))
    except RequestError:
        return
    finally:
        open_streams.release(username)


async def _read_changes(request: ApiRequest, parameters: ReadHistory) -> list[PastChange]:
    return (await query_bridge(request, calls.HISTORY_READ, parameters)).changes


async def _serialize_with_origins(request: ApiRequest, changes: list[PastChange]) -> list[RecordedChange]:
    serialized = list(map(serialize_change, changes))
    if not any(change.via_zooscope for change in changes):
        return serialized
    access = await JobAccess.load(request.auth)
    origins = await sync_to_async(find_origins)(access.cluster_name, changes)
    undoable = await access.list_undoable({origin.job_id for origin in origins.values() if origin.job_id})
    readable = access.granted.readable_paths
    restrictions = clusters.get_restrictions(access_context.get_cluster(request.auth))
    for change in serialized:
        if origin := origins.get(change.id):
            has_hidden = any(covers(origin.path, hidden) for hidden in restrictions.hidden)
            if has_hidden and origin.job_id not in undoable:
                continue  # As in the list of jobs, only its own user sees such a job.
            change.job = str(origin.job_id or "")
            change.can_undo = origin.job_id in undoable
            # A message can quote the value, as in "Raise the limit to 500".
            is_readable = is_covered(readable, change.path) and not is_covered(restrictions.redacted, change.path)
            change.message = origin.message if is_readable else ""
    return serialized


def serialize_change(change: PastChange) -> RecordedChange:
    """Mask the password digests of a change. Unlike a protocol message, the result keeps its default values."""
    fields = msgspec.structs.asdict(change)
    fields["acl"] = None if change.acl is None else schemas.serialize_acl(change.acl)
    fields["previous"] = change.previous or msgspec.UNSET
    return RecordedChange(**fields)
