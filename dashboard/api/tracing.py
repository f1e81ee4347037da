"""/api/tracing: list the clients of the tracing proxy, and whether they implement leader election correctly."""

from django.http import HttpResponse, JsonResponse
from ninja import Router

from dashboard.accounts.api_request import ApiRequest
from dashboard.api import actions
from dashboard.api.schemas import protocol_response
from dashboard.core import errors
from dashboard.core.errors import RequestError
from dashboard.live.bridge_connection import CallError
from zkbridge.protocol.tracing import Tracing

router = Router(tags=["sessions"])

SNAPSHOT_TIMEOUT_SECONDS = 5.0


@router.get("", summary="List traced clients and their verdicts", openapi_extra=protocol_response(Tracing))
async def list_clients(request: ApiRequest) -> HttpResponse:
    """In the response, ``address`` is the connect string of the tracing proxy, or '' if tracing is disabled."""
    try:
        topic_values = await actions.get_hub(request).get_snapshots(("tracing",), SNAPSHOT_TIMEOUT_SECONDS)
    except CallError as error:
        raise RequestError(error.problem) from None
    if "tracing" not in topic_values:
        message = "Tracing data is unavailable because Zooscope cannot reach the cluster."
        raise RequestError(errors.make_problem("bridge-unavailable", message, "Try again shortly."))
    return JsonResponse(topic_values["tracing"])
