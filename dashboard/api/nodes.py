"""/api/nodes: start and control the lab's nodes."""

import re
from typing import Annotated, Literal

from django.http import HttpResponse
from ninja import Body, Field, Router, Schema
from pydantic import ConfigDict

from dashboard.accounts.api_request import ApiRequest
from dashboard.api import schemas
from dashboard.api.actions import run_action
from dashboard.api.links import Seconds
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol.calls import NODE_ACTIONS
from zkbridge.protocol.lab import MAX_NODES_PER_CALL

router = Router(tags=["lab"])

_NODE_ID_PATTERN = re.compile(r"[a-z]+-[0-9]{1,6}|0x[0-9a-f]{1,16}")


class AddNodesRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    count: Annotated[int, Field(ge=1, le=MAX_NODES_PER_CALL)] = 1
    # A 'chain' node watches its predecessor in the leader election. 'herd' nodes hold a separate election in which
    # they all watch the leader.
    variant: Literal["chain", "herd"] = "chain"


class NodeActionRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    # Seconds until a paused node resumes automatically; 60 by default.
    seconds: Seconds | None = None


@router.post("", response={201: schemas.ActionResult}, summary="Start one or more nodes")
async def add(request: ApiRequest, body: Body[AddNodesRequest | None] = None) -> HttpResponse:
    parameters = body.model_dump(exclude_defaults=True) if body is not None else {}
    return await run_action(request, "node.add", status=201, **parameters)


@router.post(
    "/{id}/{action}", response=schemas.ActionResult, summary="Stop, kill, pause, resume, start or dismiss a node"
)
async def run_node_action(
    request: ApiRequest,
    id: str,
    action: str,
    body: Body[NodeActionRequest | None] = None,
) -> HttpResponse:
    if action not in NODE_ACTIONS:
        raise RequestError(errors.make_problem("no-such-method", "Unknown node action.", _AVAILABLE_ACTIONS_HINT))
    if not _NODE_ID_PATTERN.fullmatch(id):
        raise RequestError(
            errors.make_problem("bad-request", "Invalid node ID.", "An ID looks like 'node-3' or '0x1a2b'.")
        )
    parameters = body.model_dump(exclude_defaults=True) if body is not None else {}
    if parameters and action != "pause":
        raise RequestError(errors.make_problem("bad-request", f"{action} has no parameter 'seconds'."))
    return await run_action(request, f"node.{action}", id, **parameters)


_AVAILABLE_ACTIONS_HINT = f"Available actions: {', '.join(NODE_ACTIONS)}."
