"""Inject and heal network faults in the lab.

/api/links partitions, slows down or heals the network link between two processes. /api/lab/heal heals all faults.
"""

from typing import Annotated

from django.http import HttpResponse
from ninja import Body, Field, Router, Schema
from pydantic import ConfigDict

from dashboard.accounts.api_request import ApiRequest
from dashboard.api import schemas
from dashboard.api.actions import EmptyRequest, run_action
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol.calls import LINK_ACTIONS
from zkbridge.protocol.lab import MAX_FAULT_SECONDS

router = Router(tags=["lab"])
lab_router = Router(tags=["lab"])

Seconds = Annotated[float, Field(ge=1, le=MAX_FAULT_SECONDS)]
Endpoint = Annotated[str, Field(pattern=r"^(ensemble|(server|node)-[0-9]{1,6})$")]


class LinkActionRequest(Schema):
    """The network link to act on, and the parameters of the fault.

    Each end of the link is a node such as 'node-3', a server such as 'server-1', or 'ensemble' (all servers).
    """

    model_config = ConfigDict(extra="forbid", populate_by_name=True)

    origin: Endpoint = Field(alias="from")
    to: Endpoint
    # If false, only the traffic that `from` sends to `to` is affected.
    both: bool = True
    # Duration of the fault; 60 by default. Does not apply to 'heal'.
    seconds: Seconds | None = None
    # The added delay in ms. Latency, jitter, rate and loss apply only to 'slow'.
    latency: Annotated[float, Field(ge=0, le=60_000)] | None = None
    # The maximum deviation from the latency, in ms.
    jitter: Annotated[float, Field(ge=0, le=60_000)] | None = None
    # Bandwidth limit in kB/s.
    rate: Annotated[float, Field(ge=0, le=1_000_000)] | None = None
    # Packet loss in percent.
    loss: Annotated[float, Field(ge=0, le=90)] | None = None
    # Create the partition even if the ensemble would lose its quorum. Applies only to 'cut'.
    force: bool = False


@router.post("/{action}", response=schemas.ActionResult, summary="Partition, slow down or heal a link")
async def run_link_action(request: ApiRequest, action: str, body: LinkActionRequest) -> HttpResponse:
    if action not in LINK_ACTIONS:
        hint = f"Available actions: {', '.join(LINK_ACTIONS)}."
        raise RequestError(errors.make_problem("no-such-method", "Unknown link action.", hint))
    parameters = body.model_dump(by_alias=True, exclude_none=True, exclude=None if body.force else {"force"})
    audit_target = f"{body.origin} {'and' if body.both else 'to'} {body.to}"
    return await run_action(request, f"link.{action}", audit_target=audit_target, **parameters)


@lab_router.post("/heal", response=schemas.ActionResult, summary="Heal all faults in the lab")
async def heal(request: ApiRequest, body: Body[EmptyRequest | None] = None) -> HttpResponse:
    return await run_action(request, "lab.heal")
