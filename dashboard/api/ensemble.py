"""/api/ensemble: preview and make changes of the ensemble's members."""

import time
from dataclasses import dataclass
from typing import Annotated, Any, Literal

from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Body, Router, Schema
from pydantic import ConfigDict, Field

from dashboard.accounts import permissions
from dashboard.accounts.audit_log import AuditEntry
from dashboard.api import actions
from dashboard.api.actions import Command, EmptyRequest, act, ask, carry_out
from dashboard.api.schemas import ActionResult, answers
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol.base import Problem
from zkbridge.protocol.calls import ACCEPT
from zkbridge.protocol.ensemble import Preview, Reconfigured, RollingRestart

router = Router(tags=["ensemble"])

Port = Annotated[int, Field(ge=1, le=65_535)]
Id = Annotated[str, Field(pattern=r"^[1-9][0-9]{0,18}$")]
Host = Annotated[str, Field(min_length=1, max_length=253)]
Role = Literal["participant", "observer"]


class AddedServer(Schema):
    """A server to add. It must already be running and in sync with the leader."""

    model_config = ConfigDict(extra="forbid", strict=True)

    id: Annotated[str, Field(pattern=r"^[1-9][0-9]{0,2}$")]
    host: Host
    quorum: Port
    election: Port
    client: Port
    role: Role = "participant"
    client_host: Annotated[str, Field(max_length=253)] = ""
    """The client address. Defaults to all interfaces."""


class ReconfigRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    version: Annotated[str, Field(pattern=r"^(0x[0-9a-f]{1,16})?$")] = ""
    """The expected configuration version, from a preview. Required for a reconfiguration."""
    add: list[AddedServer] = Field(default_factory=list, max_length=50)
    remove: list[Id] = Field(default_factory=list, max_length=50)
    roles: dict[Id, Role] = Field(default_factory=dict, max_length=50)
    """New roles, by server ID."""
    force: bool = False
    """Add a server even if it does not respond."""


@dataclass
class Reconfiguration(Command):
    """``began``: when the change was requested, in ms since 1970."""

    began: float = 0.0

    async def do(self, hub: Any, who: str) -> dict[str, Any]:
        self.began = time.time() * 1000
        return await super().do(hub, who)

    async def beside(self, hub: Any, problem: Problem, row: int) -> dict[str, Any]:
        return {"audit_id": row} if problem.code == "unknown" else {}

    def lost(self, hub: Any, row: AuditEntry) -> None:
        question = {"wanted": self.parameters, "at": self.began}
        actions.find_verdict(hub, row, question, method="ensemble.verdict")


@router.post("/preview", summary="Preview a reconfiguration", openapi_extra=answers(Preview))
async def preview(request: HttpRequest, body: ReconfigRequest) -> HttpResponse:
    """Changes nothing. New servers are probed on their client ports."""
    await permissions.require(request.auth, "ensemble.reconfig")
    return JsonResponse(await ask(request, "ensemble.preview", body.dict()))


@router.post("/reconfig", summary="Reconfigure the ensemble", openapi_extra=answers(Reconfigured, acted=True))
async def reconfig(request: HttpRequest, body: ReconfigRequest) -> HttpResponse:
    """Applies the change only if the configuration still has this ``version``. It is never retried."""
    await permissions.require(request.auth, "ensemble.reconfig")
    if not body.version:
        words = "The configuration version is required."
        raise RequestError(errors.make_problem("bad-request", words, "Use the version that the preview returns."))
    changed = [*(spec.id for spec in body.add), *body.remove, *body.roles]
    return await carry_out(request, Reconfiguration("ensemble.reconfig", ", ".join(changed)[:200], body.dict()))


class RollingRestartRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    action: Literal["start", "skip", "cancel"] = "start"
    id: Annotated[str, Field(max_length=80)] = ""
    """The server to skip."""
    force: bool = False
    """Start even if restarting a server loses the quorum."""


@router.post(
    "/restart",
    summary="Control a rolling restart",
    openapi_extra=answers(RollingRestart, acted=True),
)
async def restart(request: HttpRequest, body: RollingRestartRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    """In a lab, Zooscope restarts the servers. Otherwise it reports which server is safe to restart next, and detects
    each restart. Topic `servers` reports the progress."""
    step = (body or RollingRestartRequest()).model_dump(exclude_defaults=True)
    about = step.get("action", "start") + (f" {step['id']}" if "id" in step else "")
    return await act(request, "ensemble.restart", about=about, **step)


@router.post(
    "/accept", response=ActionResult, summary="Accept the current state of an ensemble that has lost transactions"
)
async def accept(request: HttpRequest, body: EmptyRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    """Does not modify the ensemble. Fails if Zooscope has not detected lost transactions."""
    return await act(request, ACCEPT)
