"""/api/systems: the systems that run on the ensemble, as its first page shows them."""

from typing import Annotated

import msgspec
from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Field, Router, Schema

from dashboard import errors
from dashboard.api import actions
from dashboard.errors import Refused
from dashboard.live.bridge_connection import CallFailed
from zkbridge.protocol.groups import Condition, Group, Groups, Leadership
from zkbridge.protocol.status import SERVED, Status

router = Router(tags=["applications"])

PATIENCE = 5.0
"""Seconds that the bridge may take to tell."""


class RunningSystem(Schema):
    """``system``: Patroni, Kafka …; '' where sessions hold ephemerals in a layout that Zooscope does not know."""

    system: str
    name: str
    """What its operators call it."""
    path: str
    leader: str
    """A member's name; '' while nobody leads, or where no member leads the others."""
    members: list[str]
    state: Annotated[Condition, Field(description="broken: a required leader is missing, or data is unavailable")]
    says: str
    """How it is, in one or two sentences."""
    wrong: list[str]
    """What needs attention, a sentence each."""
    away: list[str]
    """Names of members that went away in the last 24 hours, as far as Zooscope saw it."""
    since: Annotated[float | None, Field(description="since when the leader leads, in ms; null where not known")]


@router.get(
    "", response=list[RunningSystem], summary="The systems that run on the ensemble, who leads, and how they are"
)
async def running(request: HttpRequest) -> HttpResponse:
    """Refused while the bridge does not know what the ensemble holds now. Where there are too many, the header
    `Zooscope-Left-Out` says how many are missing. Those that need attention come first."""
    try:
        known = await actions.hub(request).shown(("status", "groups"), PATIENCE)
    except CallFailed as failed:
        raise Refused(failed.problem) from None
    if len(known) < 2:
        words = "Applications cannot be listed because the bridge is unavailable."
        raise Refused(errors.problem("bridge-unavailable", words, "Try again soon."))
    if msgspec.convert(known["status"], Status).state not in SERVED:
        words = "Applications cannot be listed because Zooscope is not connected to the ensemble."
        raise Refused(errors.problem("not-live", words, "Try again when the status is LIVE."))
    groups = msgspec.convert(known["groups"], Groups)
    return JsonResponse(
        [
            {
                "system": group.layout,
                "name": group.name,
                "path": group.path,
                "leader": group.leads,
                "members": [member.called for member in group.members],
                "state": group.state,
                "says": group.says,
                "wrong": group.wrong,
                "away": [one.name for one in group.away],
                "since": _since(group, groups.led.get(group.path, [])),
            }
            for group in groups.groups.values()
        ],
        safe=False,
        headers={"Zooscope-Left-Out": str(groups.more)} if groups.more else None,
    )


def _since(group: Group, led: list[Leadership]) -> float | None:
    last = led[-1] if led and group.leader else None
    return last.since if last is not None and last.until is None and not last.found else None
