"""/api/tracing: clients that connect through Zooscope, and how each takes part in elections."""

from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Router

from dashboard.api import actions
from dashboard.api.schemas import answers
from dashboard.core import errors
from dashboard.core.errors import RequestError
from dashboard.live.bridge_connection import CallFailed
from zkbridge.protocol.tracing import Tracing

router = Router(tags=["sessions"])

PATIENCE = 5.0
"""Seconds that the bridge may take to tell."""


@router.get("", summary="List traced clients and their verdicts", openapi_extra=answers(Tracing))
async def read(request: HttpRequest) -> HttpResponse:
    """``address`` is the connect string of the tracing proxy, or '' if tracing is disabled."""
    try:
        known = await actions.hub(request).shown(("tracing",), PATIENCE)
    except CallFailed as failed:
        raise RequestError(failed.problem) from None
    if "tracing" not in known:
        words = "Tracing data is unavailable because Zooscope cannot reach the cluster."
        raise RequestError(errors.make_problem("bridge-unavailable", words, "Try again shortly."))
    return JsonResponse(known["tracing"])
