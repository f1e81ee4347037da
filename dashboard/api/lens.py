"""/api/lens: clients that connect through Zooscope, and how each takes part in elections."""

from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Router

from dashboard import errors
from dashboard.api import actions
from dashboard.api.schemas import answers
from dashboard.errors import Refused
from dashboard.live.bridge_connection import CallFailed
from zkbridge.protocol.lens import Lens

router = Router(tags=["sessions"])

PATIENCE = 5.0
"""Seconds that the bridge may take to tell."""


@router.get("", summary="Clients that connect through Zooscope, with a verdict on each", openapi_extra=answers(Lens))
async def read(request: HttpRequest) -> HttpResponse:
    """``address`` is where a client connects to be seen here; it is '' where Zooscope was started without one."""
    try:
        known = await actions.hub(request).shown(("lens",), PATIENCE)
    except CallFailed as failed:
        raise Refused(failed.problem) from None
    if "lens" not in known:
        words = "Zooscope cannot reach the cluster now, so it does not know what clients do."
        raise Refused(errors.problem("bridge-unavailable", words, "Try again soon."))
    return JsonResponse(known["lens"])
