"""/api/watches: list watches by path or session.

Each request queries the ZooKeeper servers, so this endpoint requires its own permission, ``watches.read``.
"""

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge
from dashboard.api.routing import Router
from dashboard.api.znodes import validate_path
from zkbridge.protocol import calls
from zkbridge.protocol.sessions import ReadWatches, Watches

router = Router("sessions", "/watches")


@router.get("", summary="List watches")
async def list_watches(request: ApiRequest, query: ReadWatches) -> Watches:
    """Requires `watches.read`.

    The result is cached for 3 seconds. Servers with more than 100,000 watches are skipped.
    """
    if query.path:
        validate_path(query.path)
    return await query_bridge(request, calls.WATCHES_READ, query)
