"""/api/audit: the audit log, for people who may read it. As pages and as files."""

from collections.abc import AsyncIterator, Callable
from typing import Annotated, Any

from django.http import HttpRequest, HttpResponse, JsonResponse, StreamingHttpResponse
from ninja import Field, Query, Router, Schema

from dashboard.accounts import audit_search, permissions
from dashboard.accounts.audit_search import Filters, InvalidFilterError, Visibility
from dashboard.accounts.permissions import User
from dashboard.api.schemas import file_of
from dashboard.core import errors
from dashboard.core.errors import RequestError

router = Router(tags=["audit"])

Text = Annotated[str, Field(max_length=4_096)]
Stream = Callable[[Filters, User], AsyncIterator[str]]


class AuditQuery(Schema):
    user: Text = ""
    action: Text = ""
    path: Text = ""
    """The znode, or one below it; also if something was copied or moved there."""
    result: Text = ""
    """'ok', 'failed', 'unknown' or 'pending'"""
    since: Text = ""
    until: Text = ""
    """ISO 8601, in UTC unless it says otherwise."""

    def filters(self) -> Filters:
        return Filters(**self.model_dump(include=set(Filters.__dataclass_fields__)))


class AuditPageQuery(AuditQuery):
    before: Annotated[int, Field(ge=1, lt=1 << 63)] | None = None
    """``next`` of the last page."""
    limit: Annotated[int, Field(ge=1, le=500)] = 100


class AuditEntry(Schema):
    """Times are in ISO 8601. Znode data is recorded only as its length and digest."""

    id: int
    at: str
    user: str
    api_token: str
    client_ip: str
    action: str
    cluster: str
    target: str
    result: str
    code: str
    ended_at: str | None
    verdict: str
    verdict_message: str
    parameters: Any
    response: Any


class AuditPage(Schema):
    entries: list[AuditEntry]
    next: int | None
    """Send this as ``before`` to get older rows; null at the end."""


@router.get("/audit", response=AuditPage, summary="List audit log entries, newest first")
async def list_entries(request: HttpRequest, wanted: Query[AuditPageQuery]) -> HttpResponse:
    reach = await _may(request)
    with _understood():
        listed, following = await audit_search.get_page(wanted.filters(), reach, wanted.before, wanted.limit)
    return JsonResponse({"entries": [audit_search.serialize_entry(row) for row in listed], "next": following})


@router.get("/audit.csv", summary="Export the audit log as CSV", openapi_extra=file_of("text/csv"))
async def as_csv(request: HttpRequest, wanted: Query[AuditQuery]) -> Any:
    return await _file(request, wanted, audit_search.stream_csv, "csv", "text/csv; charset=utf-8")


@router.get(
    "/audit.json", summary="Export the audit log as JSON", openapi_extra=file_of("application/json", {"type": "array"})
)
async def as_json(request: HttpRequest, wanted: Query[AuditQuery]) -> Any:
    return await _file(request, wanted, audit_search.stream_json, "json", "application/json")


async def _file(
    request: HttpRequest, wanted: AuditQuery, stream: Stream, ending: str, kind: str
) -> StreamingHttpResponse:
    reach = await _may(request)
    with _understood():
        audit_search.search(wanted.filters(), reach)
    response = StreamingHttpResponse(stream(wanted.filters(), request.auth), content_type=kind)
    response["Content-Disposition"] = f'attachment; filename="audit.{ending}"'
    return response


async def _may(request: HttpRequest) -> Visibility:
    """How much of the log is read; raise `RequestError` for who may read none."""
    await permissions.require(request.auth, "audit.read")
    return await audit_search.get_visibility(request.auth)


class _understood:  # noqa: N801 - reads as a word
    """Turns a filter that cannot be meant into the answer."""

    def __enter__(self) -> None: ...

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        if isinstance(error, InvalidFilterError):
            raise RequestError(errors.make_problem("bad-request", str(error), "See /api/docs.")) from None
