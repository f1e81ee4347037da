"""/api/sessions: list the live and the ended sessions, expire a session, and preview the impact of doing so."""

import msgspec

from dashboard.accounts import access_context, permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import execute_action, query_bridge
from dashboard.api.routing import Done, Router
from dashboard.api.schemas import WriteMessage
from zkbridge.protocol import calls
from zkbridge.protocol.sessions import (
    EndedSessions,
    ExpiredSession,
    ExpireSession,
    ExpiryPreview,
    ListSessions,
    PreviewExpiry,
    ReadEndedSessions,
    SessionList,
)

router = Router("sessions", "/sessions")


@router.get("", summary="List live sessions")
async def list_live(request: ApiRequest, query: ListSessions) -> SessionList:
    return await query_bridge(request, calls.SESSIONS_LIST, query)


@router.get("/ended", summary="List ended sessions, newest first")
async def list_ended(request: ApiRequest, query: ReadEndedSessions) -> EndedSessions:
    return await query_bridge(request, calls.SESSIONS_ENDED, query)


@router.get("/{id}", summary="Preview the impact of expiring a session")
async def preview_expiry(request: ApiRequest, query: PreviewExpiry) -> ExpiryPreview:
    return await query_bridge(request, calls.SESSION_PREVIEW, query)


@router.post("/{id}/expire", summary="Expire a session")
async def expire(request: ApiRequest, body: ExpireSession, message: WriteMessage = "") -> Done[ExpiredSession]:
    """Requires `session.expire`. A session that is too large to close safely is refused with `too-large`.

    If the outcome is `unknown`, check whether the session still exists.
    """
    await permissions.check(request.auth, calls.SESSION_EXPIRE.permission, "/")
    protected_paths = permissions.get_protected_paths(access_context.get_cluster(request.auth))
    params = msgspec.structs.replace(body, protected_paths=list(protected_paths))
    audit_parameters = msgspec.to_builtins(body) | ({"message": message} if message else {})
    return await execute_action(request, calls.SESSION_EXPIRE, params, body.id, audit_parameters)
