"""/api/search: search znode paths and data."""

from typing import Annotated, Literal

from django.http import HttpResponse, JsonResponse
from ninja import Query, Router

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge
from dashboard.api.schemas import AllowStale, protocol_response
from zkbridge.protocol.search import MAX_SEARCH_LIMIT, SearchResults

router = Router(tags=["znodes"])


@router.get("", summary="Search znode paths and data", openapi_extra=protocol_response(SearchResults))
async def search(
    request: ApiRequest,
    q: Annotated[str, Query(min_length=1, max_length=1_000)],
    mode: Literal["substring", "glob", "regex"] = "substring",
    limit: Annotated[int, Query(ge=1, le=MAX_SEARCH_LIMIT)] = 200,
    full_data: bool = False,
    allow_stale: AllowStale = True,
) -> HttpResponse:
    """By default, only the beginning of each znode's data is searched.

    The `preview` field of the response gives the number of bytes. Set `full_data` to search complete values.
    """
    parameters = {"q": q, "mode": mode, "limit": limit, "full_data": full_data, "allow_stale": allow_stale}
    return JsonResponse(await query_bridge(request, "search.read", parameters))
