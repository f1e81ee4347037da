"""/api/watches: who watches what. The servers are asked each time, so this needs a permission."""

from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Router

from dashboard.accounts import permissions
from dashboard.api import sessions
from dashboard.api.actions import ask
from dashboard.api.schemas import answers
from dashboard.api.znodes import sound
from dashboard.core.errors import RequestError
from zkbridge.protocol.sessions import Watches

router = Router(tags=["sessions"])


@router.get("", summary="List watches", openapi_extra=answers(Watches))
async def read(request: HttpRequest, path: str = "", session: str = "") -> HttpResponse:
    await permissions.check(request.auth, "watches.read", "/")
    if path:
        sound(path)
    if session and not sessions.ID.fullmatch(session):
        raise RequestError(sessions.NO_ID)
    return JsonResponse(await ask(request, "watches.read", {"path": path, "session": session}))
