"""/api/search: search znode paths and data."""

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge
from dashboard.api.routing import Router
from zkbridge.protocol import calls
from zkbridge.protocol.search import ReadSearch, SearchResults

router = Router("znodes", "/search")


@router.get("", summary="Search znode paths and data")
async def search(request: ApiRequest, query: ReadSearch) -> SearchResults:
    """By default, only the beginning of each znode's data is searched.

    The `preview` field of the response gives the number of bytes. Set `full_data` to search complete values.
    """
    return await query_bridge(request, calls.SEARCH_READ, query)
