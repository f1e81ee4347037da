"""/api/events: list what Zooscope has observed."""

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge
from dashboard.api.routing import Router
from dashboard.api.znodes import validate_path
from zkbridge.protocol import calls
from zkbridge.protocol.events import Events, ReadEvents

router = Router("events", "/events")


@router.get("", summary="List events, newest first")
async def list_events(request: ApiRequest, query: ReadEvents) -> Events:
    if query.path is not None:
        validate_path(query.path)
    return await query_bridge(request, calls.EVENTS_READ, query)
