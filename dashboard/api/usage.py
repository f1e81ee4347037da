"""/api/usage: what fills the ensemble, and what grows."""

from typing import Annotated

from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Query, Router

from dashboard.api.actions import ask
from dashboard.api.schemas import answers
from zkbridge.protocol.usage import MAX_USAGE_HOURS, Usage

router = Router(tags=["znodes"])


@router.get(
    "",
    summary="List the top subtrees by size, children, writes and growth",
    openapi_extra=answers(Usage),
)
async def read(request: HttpRequest, hours: Annotated[int, Query(ge=0, le=MAX_USAGE_HOURS)] = 0) -> HttpResponse:
    """Counts changes in the last ``hours``, or in the whole history if 0. Responses are cached for a few seconds."""
    return JsonResponse(await ask(request, "usage.read", {"hours": hours}))
