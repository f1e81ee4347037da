"""/api/events: list what Zooscope has observed."""

from typing import Annotated

from django.http import HttpResponse, JsonResponse
from ninja import Field, Query, Router, Schema

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge
from dashboard.api.history import SessionId
from dashboard.api.schemas import UnixMs, ZnodePath, protocol_response
from dashboard.api.znodes import validate_path
from zkbridge.protocol.events import MAX_EVENTS_PER_PAGE, EventKind, Events

router = Router(tags=["events"])


class EventsQuery(Schema):
    # The time range, as Unix time in ms.
    since: Annotated[UnixMs, Field(alias="from")] = 0
    until: Annotated[UnixMs, Field(alias="to")] = 1e15
    # Only events of these kinds. Repeat the parameter for each kind.
    kind: list[EventKind] = []
    server: Annotated[str, Field(max_length=200)] = ""
    session: SessionId = ""
    # Only events about znodes and applications at or under this path.
    path: ZnodePath | None = None
    limit: Annotated[int, Field(ge=1, le=MAX_EVENTS_PER_PAGE)] = 100


@router.get("", summary="List events, newest first", openapi_extra=protocol_response(Events))
async def list_events(request: ApiRequest, query: Query[EventsQuery]) -> HttpResponse:
    if query.path is not None:
        validate_path(query.path)
    return JsonResponse(await query_bridge(request, "events.read", query.model_dump(exclude_none=True)))
