"""/api/watches: list watches by path or session.

Each request queries the ZooKeeper servers, so this endpoint requires its own permission, ``watches.read``.
"""

from django.http import HttpResponse, JsonResponse
from ninja import Router

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api import sessions
from dashboard.api.actions import query_bridge
from dashboard.api.schemas import protocol_response
from dashboard.api.znodes import validate_path
from dashboard.core.errors import RequestError
from zkbridge.protocol.sessions import Watches

router = Router(tags=["sessions"])


@router.get("", summary="List watches", openapi_extra=protocol_response(Watches))
async def list_watches(request: ApiRequest, path: str = "", session: str = "") -> HttpResponse:
    await permissions.check(request.auth, "watches.read", "/")
    if path:
        validate_path(path)
    if session and not sessions.SESSION_ID_PATTERN.fullmatch(session):
        raise RequestError(sessions.INVALID_SESSION_ID)
    return JsonResponse(await query_bridge(request, "watches.read", {"path": path, "session": session}))
