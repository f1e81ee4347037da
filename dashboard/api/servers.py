"""/api/servers: add and control the lab's ZooKeeper servers."""

import re
from typing import Literal

from django.http import HttpResponse
from ninja import Body, Router, Schema
from pydantic import ConfigDict

from dashboard.accounts.api_request import ApiRequest
from dashboard.api import schemas
from dashboard.api.actions import run_action
from dashboard.api.links import Seconds
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol.calls import SERVER_ACTIONS

router = Router(tags=["lab"])

_SERVER_ID_PATTERN = re.compile(r"[0-9]{1,3}")

DISRUPTIVE_ACTIONS = ("stop", "kill", "pause")


class ServerCall(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    # Stop, kill, pause or wipe a server even if the ensemble loses its quorum.
    force: bool = False
    # The delay before the lab resumes a paused server, or restarts a stopped or killed one.
    # For a pause, the default is 60.
    seconds: Seconds | None = None


class NewServer(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    role: Literal["participant", "observer"] = "participant"


@router.post("", response={201: schemas.ActionResult}, summary="Add a server to the lab and to its ensemble")
async def add(request: ApiRequest, body: Body[NewServer | None] = None) -> HttpResponse:
    """Responds once the server has joined, which takes a few seconds. On failure, the change is rolled back."""
    return await run_action(request, "server.add", status=201, role=body.role if body is not None else "participant")


@router.post(
    "/{id}/{action}", response=schemas.ActionResult, summary="Stop, kill, pause, resume, start, wipe or remove a server"
)
async def run_server_action(
    request: ApiRequest,
    id: str,
    action: str,
    body: Body[ServerCall | None] = None,
) -> HttpResponse:
    if action not in SERVER_ACTIONS:
        raise RequestError(errors.make_problem("no-such-method", "Unknown server action.", _AVAILABLE_ACTIONS_HINT))
    if not _SERVER_ID_PATTERN.fullmatch(id):
        raise RequestError(
            errors.make_problem("bad-request", "Invalid server ID.", "A server ID is a number, such as 2.")
        )
    parameters = body.model_dump(exclude_defaults=True) if body is not None else {}
    if "seconds" in parameters and action not in DISRUPTIVE_ACTIONS:
        raise RequestError(errors.make_problem("bad-request", f"{action} has no parameter 'seconds'."))
    if "force" in parameters and action not in (*DISRUPTIVE_ACTIONS, "wipe"):
        raise RequestError(errors.make_problem("bad-request", f"{action} has no parameter 'force'."))
    return await run_action(request, f"server.{action}", id, **parameters)


_AVAILABLE_ACTIONS_HINT = f"Available actions: {', '.join(SERVER_ACTIONS)}."
