"""/api/links: the network between the lab's processes. /api/lab: everything that is broken in the lab."""

from typing import Annotated

from django.http import HttpRequest, HttpResponse
from ninja import Body, Field, Router, Schema
from pydantic import ConfigDict

from dashboard.api import schemas
from dashboard.api.actions import EmptyRequest, act
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol.calls import LINK_ACTIONS

router = Router(tags=["lab"])
lab = Router(tags=["lab"])

Seconds = Annotated[float, Field(ge=1, le=3600)]
End = Annotated[str, Field(pattern=r"^(ensemble|(server|node)-[0-9]{1,6})$")]


class LinkActionRequest(Schema):
    """A link between two endpoints: 'node-3', 'server-1', or 'ensemble' for all servers."""

    model_config = ConfigDict(extra="forbid", populate_by_name=True)

    origin: End = Field(alias="from")
    to: End
    both: bool = True
    """If false, only traffic from ``from`` to ``to`` is affected."""
    seconds: Seconds | None = None
    """Duration of the fault; 60 by default. Not for 'heal'."""
    latency: Annotated[float, Field(ge=0, le=60_000)] | None = None
    """In ms. This and the next three are for 'slow'."""
    jitter: Annotated[float, Field(ge=0, le=60_000)] | None = None
    """In ms, up and down."""
    rate: Annotated[float, Field(ge=0, le=1_000_000)] | None = None
    """Bandwidth limit in kB/s."""
    loss: Annotated[float, Field(ge=0, le=90)] | None = None
    """Packet loss in percent."""
    force: bool = False
    """For 'cut': do it even if the ensemble loses its quorum."""


@router.post("/{action}", response=schemas.ActionResult, summary="Partition, slow down or heal a link")
async def on_link(request: HttpRequest, action: str, body: LinkActionRequest) -> HttpResponse:
    if action not in LINK_ACTIONS:
        text = f"Available actions: {', '.join(LINK_ACTIONS)}."
        raise RequestError(errors.make_problem("no-such-method", "Unknown link action.", text))
    given = body.model_dump(by_alias=True, exclude_none=True, exclude=None if body.force else {"force"})
    about = f"{body.origin} {'and' if body.both else 'to'} {body.to}"
    return await act(request, f"link.{action}", about=about, **given)


@lab.post("/heal", response=schemas.ActionResult, summary="Heal all faults in the lab")
async def heal(request: HttpRequest, body: EmptyRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    return await act(request, "lab.heal")
