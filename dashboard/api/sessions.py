"""/api/sessions: preview the end of a session, and end it."""

import re
import time
from dataclasses import dataclass
from typing import Annotated, Any

from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Body, Router, Schema
from pydantic import ConfigDict, Field

from dashboard.accounts import permissions
from dashboard.accounts.audit_log import AuditEntry
from dashboard.api import actions
from dashboard.api.actions import Command, ask, carry_out
from dashboard.api.schemas import answers
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol.base import Problem
from zkbridge.protocol.sessions import ExpiredSession, ExpiryPreview

router = Router(tags=["sessions"])

ID = re.compile(r"0x[0-9a-f]{1,16}")


NO_ID = errors.make_problem("bad-request", "Invalid session ID.", "A session ID looks like '0x100a2b3c4d50001'.")


class ExpireSessionRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    owned: Annotated[int, Field(ge=0)] | None = None
    """The ephemeral znode count from the preview. If the session now owns more, it is not expired."""
    mark: Annotated[str, Field(pattern=r"^([0-9a-f]{1,16}-[0-9a-f]{12})?$")] = ""
    """``mark`` from the preview. If the session owns newer znodes or leads other groups, it is not expired."""


@dataclass
class End(Command):
    """``spared``: protected paths. If the session owns a znode there, it is not ended."""

    spared: tuple[str, ...] = ()

    async def do(self, hub: Any, who: str) -> dict[str, Any]:
        value: dict[str, Any] = await hub.call(self.method, {**self.parameters, "spared": list(self.spared)}, who)
        return value

    async def beside(self, hub: Any, problem: Problem, row: int) -> dict[str, Any]:
        return {"audit_id": row} if problem.code == "unknown" else {}

    def lost(self, hub: Any, row: AuditEntry) -> None:
        question = {"id": self.target, "at": time.time() * 1000, "owned": self.parameters.get("owned", 0)}
        actions.find_verdict(hub, row, question, "session.verdict")


@router.get("/{id}", summary="Preview the impact of expiring a session", openapi_extra=answers(ExpiryPreview))
async def read(request: HttpRequest, id: str) -> HttpResponse:
    return JsonResponse(await ask(request, "session.preview", {"id": sound_id(id)}))


@router.post("/{id}/expire", summary="Expire a session", openapi_extra=answers(ExpiredSession, acted=True))
async def expire(request: HttpRequest, id: str, body: ExpireSessionRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    await permissions.check(request.auth, "session.expire", "/")
    parameters: dict[str, Any] = {"id": sound_id(id)}
    if body is not None and body.owned is not None:
        parameters["owned"] = body.owned
    if body is not None and body.mark:
        parameters["mark"] = body.mark
    spared = permissions.get_protected_paths(permissions.get_cluster(request.auth))
    return await carry_out(request, End("session.expire", id, parameters, spared))


def sound_id(ident: str) -> str:
    if not ID.fullmatch(ident):
        raise RequestError(NO_ID)
    return ident
