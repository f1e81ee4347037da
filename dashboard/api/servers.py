"""/api/servers: ZooKeeper servers of the lab."""

import re
from typing import Literal

from django.http import HttpRequest, HttpResponse
from ninja import Body, Router, Schema
from pydantic import ConfigDict

from dashboard.api import schemas
from dashboard.api.actions import act
from dashboard.api.links import Seconds
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol.calls import SERVER_ACTIONS

router = Router(tags=["lab"])

_ID = re.compile(r"[0-9]{1,3}")

BREAKS = ("stop", "kill", "pause")


class ServerCall(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    force: bool = False
    """Stop, kill, pause or wipe a server even if the ensemble loses its quorum."""
    seconds: Seconds | None = None
    """When the lab resumes a paused server (after 60 by default), or starts a stopped or killed one, by itself."""


class NewServer(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    role: Literal["participant", "observer"] = "participant"
    """Whether it has a vote."""


@router.post("", response={201: schemas.ActionResult}, summary="Add a server to the lab and to its ensemble")
async def add(request: HttpRequest, body: NewServer | None = Body(None)) -> HttpResponse:  # noqa: B008
    """Responds once the server has joined, which takes a few seconds. On failure, the change is rolled back."""
    return await act(request, "server.add", status=201, role=body.role if body is not None else "participant")


@router.post(
    "/{id}/{action}", response=schemas.ActionResult, summary="Stop, kill, pause, resume, start, wipe or remove a server"
)
async def on_server(request: HttpRequest, id: str, action: str, body: ServerCall | None = Body(None)) -> HttpResponse:  # noqa: B008
    if action not in SERVER_ACTIONS:
        raise RequestError(errors.make_problem("no-such-method", "Unknown server action.", _LIST))
    if not _ID.fullmatch(id):
        raise RequestError(
            errors.make_problem("bad-request", "Invalid server ID.", "A server ID is a number, such as 2.")
        )
    more = body.model_dump(exclude_defaults=True) if body is not None else {}
    if more and action not in BREAKS and (action != "wipe" or "seconds" in more):
        parameter = "seconds" if "seconds" in more else "force"
        raise RequestError(errors.make_problem("bad-request", f"{action} has no parameter {parameter!r}."))
    return await act(request, f"server.{action}", id, **more)


_LIST = f"Available actions: {', '.join(SERVER_ACTIONS)}."
