"""/api/usage: storage usage and growth by subtree."""

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge
from dashboard.api.routing import Router
from zkbridge.protocol import calls
from zkbridge.protocol.usage import ReadUsage, Usage

router = Router("znodes", "/usage")


@router.get("", summary="List the top subtrees by size, children, writes and growth")
async def get_usage(request: ApiRequest, query: ReadUsage) -> Usage:
    """Changes are counted over the last ``hours`` hours. If ``hours`` is 0, the whole history is used.

    Responses are cached for a few seconds. In on-demand mode, `scan` is required, and only znodes are counted.
    """
    return await query_bridge(request, calls.USAGE_READ, query)
