"""/api/tracing: list the clients of the tracing proxy, and whether they implement leader election correctly."""

from dashboard.accounts.api_request import ApiRequest
from dashboard.api import actions
from dashboard.api.routing import Router
from zkbridge.protocol.tracing import Tracing

router = Router("sessions", "/tracing")


@router.get("", summary="List traced clients and their verdicts")
async def list_clients(request: ApiRequest) -> Tracing:
    """In the response, ``address`` is the connect string of the tracing proxy, or '' if tracing is disabled."""
    return await actions.read_topic(request, "tracing", Tracing)
