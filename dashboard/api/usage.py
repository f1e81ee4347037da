"""/api/usage: storage usage and growth by subtree."""

from typing import Annotated

from django.http import HttpResponse, JsonResponse
from ninja import Query, Router

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge
from dashboard.api.schemas import protocol_response
from zkbridge.protocol.usage import MAX_USAGE_HOURS, Usage

router = Router(tags=["znodes"])


@router.get(
    "",
    summary="List the top subtrees by size, children, writes and growth",
    openapi_extra=protocol_response(Usage),
)
async def get_usage(request: ApiRequest, hours: Annotated[int, Query(ge=0, le=MAX_USAGE_HOURS)] = 0) -> HttpResponse:
    """Changes are counted over the last ``hours`` hours. If ``hours`` is 0, the whole history is used.

    Responses are cached for a few seconds.
    """
    return JsonResponse(await query_bridge(request, "usage.read", {"hours": hours}))
