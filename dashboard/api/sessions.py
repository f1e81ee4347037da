"""/api/sessions: list the sessions that ended, expire a session, and preview the impact of doing so."""

import re
from dataclasses import dataclass
from typing import Annotated, Any

from django.http import HttpResponse, JsonResponse
from ninja import Body, Query, Router, Schema
from pydantic import ConfigDict, Field

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import Command, execute_command, query_bridge
from dashboard.api.schemas import UnixMs, protocol_response
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol.sessions import MAX_ENDED_SESSIONS_PER_PAGE, EndedSessions, ExpiredSession, ExpiryPreview

router = Router(tags=["sessions"])

SESSION_ID_PATTERN = re.compile(r"0x[0-9a-f]{1,16}")


INVALID_SESSION_ID = errors.make_problem(
    "bad-request", "Invalid session ID.", "A session ID looks like '0x100a2b3c4d50001'."
)


class ExpireSessionRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    # The number of ephemeral znodes in the preview. The request is refused if the session now owns more than that.
    ephemeral_count: Annotated[int, Field(ge=0)] | None = None
    # The `fingerprint` from the preview. The request is refused if, since the preview, the session has created
    # ephemeral znodes or has gained or lost a leader role.
    fingerprint: Annotated[str, Field(pattern=r"^([0-9a-f]{1,16}-[0-9a-f]{12})?$")] = ""


@dataclass
class SessionExpiry(Command):
    """Expire a session, unless it owns a znode under one of ``protected_paths``."""

    protected_paths: tuple[str, ...] = ()

    async def execute(self, hub: Any, username: str) -> dict[str, Any]:
        value: dict[str, Any] = await hub.call(
            self.method, {**self.parameters, "protected_paths": list(self.protected_paths)}, username
        )
        return value


class EndedSessionsQuery(Schema):
    # The time range, as Unix time in ms.
    since: Annotated[UnixMs, Field(alias="from")] = 0
    until: Annotated[UnixMs, Field(alias="to")] = 1e15
    limit: Annotated[int, Field(ge=1, le=MAX_ENDED_SESSIONS_PER_PAGE)] = 100


@router.get("/ended", summary="List ended sessions, newest first", openapi_extra=protocol_response(EndedSessions))
async def list_ended(request: ApiRequest, query: Query[EndedSessionsQuery]) -> HttpResponse:
    return JsonResponse(await query_bridge(request, "sessions.ended", query.model_dump()))


@router.get("/{id}", summary="Preview the impact of expiring a session", openapi_extra=protocol_response(ExpiryPreview))
async def preview_expiry(request: ApiRequest, id: str) -> HttpResponse:
    return JsonResponse(await query_bridge(request, "session.preview", {"id": validate_session_id(id)}))


@router.post(
    "/{id}/expire", summary="Expire a session", openapi_extra=protocol_response(ExpiredSession, is_action=True)
)
async def expire(request: ApiRequest, id: str, body: Body[ExpireSessionRequest | None] = None) -> HttpResponse:
    await permissions.check(request.auth, "session.expire", "/")
    parameters: dict[str, Any] = {"id": validate_session_id(id)}
    if body is not None and body.ephemeral_count is not None:
        parameters["ephemeral_count"] = body.ephemeral_count
    if body is not None and body.fingerprint:
        parameters["fingerprint"] = body.fingerprint
    protected_paths = permissions.get_protected_paths(permissions.get_cluster(request.auth))
    return await execute_command(request, SessionExpiry("session.expire", id, parameters, protected_paths))


def validate_session_id(session_id: str) -> str:
    if not SESSION_ID_PATTERN.fullmatch(session_id):
        raise RequestError(INVALID_SESSION_ID)
    return session_id
