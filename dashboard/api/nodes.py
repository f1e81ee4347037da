"""/api/nodes: the lab's nodes, which are processes of the application."""

import re
from typing import Annotated, Literal

from django.http import HttpRequest, HttpResponse
from ninja import Body, Field, Router, Schema
from pydantic import ConfigDict

from dashboard.api import schemas
from dashboard.api.actions import act
from dashboard.api.links import Seconds
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol.calls import NODE_ACTIONS

router = Router(tags=["lab"])

_ID = re.compile(r"[a-z]+-[0-9]{1,6}|0x[0-9a-f]{1,16}")


class AddNodesRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    count: Annotated[int, Field(ge=1, le=40)] = 1
    variant: Literal["chain", "herd"] = "chain"
    """'chain' watches its predecessor. 'herd' watches the leader, in its own election."""


class NodeActionRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    seconds: Seconds | None = None
    """Seconds until a paused node resumes automatically; 60 by default."""


@router.post("", response={201: schemas.ActionResult}, summary="Start one or more nodes")
async def add(request: HttpRequest, body: AddNodesRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    return await act(request, "node.add", status=201, **(body.model_dump(exclude_defaults=True) if body else {}))


@router.post(
    "/{id}/{action}", response=schemas.ActionResult, summary="Stop, kill, pause, resume, start or dismiss a node"
)
async def on_node(
    request: HttpRequest,
    id: str,
    action: str,
    body: NodeActionRequest | None = Body(None),  # noqa: B008
) -> HttpResponse:
    if action not in NODE_ACTIONS:
        raise RequestError(errors.make_problem("no-such-method", "Unknown node action.", _LIST))
    if not _ID.fullmatch(id):
        raise RequestError(
            errors.make_problem("bad-request", "Invalid node ID.", "An ID looks like 'node-3' or '0x1a2b'.")
        )
    more = body.model_dump(exclude_defaults=True) if body is not None else {}
    if more and action != "pause":
        raise RequestError(errors.make_problem("bad-request", f"{action} has no parameter 'seconds'."))
    return await act(request, f"node.{action}", id, **more)


_LIST = f"Available actions: {', '.join(NODE_ACTIONS)}."
