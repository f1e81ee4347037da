"""/api/applications: the applications that run on the ensemble, as listed on the Overview page."""

from typing import Annotated

import msgspec
from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Field, Router, Schema

from dashboard.api import actions
from dashboard.core import errors
from dashboard.core.errors import RequestError
from dashboard.live.bridge_connection import CallFailed
from zkbridge.protocol.groups import Group, GroupHealth, Groups, Leadership
from zkbridge.protocol.status import SERVED_STATES, Status

router = Router(tags=["applications"])

PATIENCE = 5.0
"""Seconds that the bridge may take to tell."""


class Application(Schema):
    """An application instance. `application` is its type, such as Kafka, or empty for an unrecognized layout."""

    application: str
    name: str
    """The name of the instance."""
    path: str
    leader: str
    """The leader's member name, or '' if there is no leader."""
    members: list[str]
    state: Annotated[GroupHealth, Field(description="broken: a required leader is missing, or data is unavailable")]
    message: str
    """The status, in one or two sentences."""
    problems: list[str]
    """What needs attention, a sentence each."""
    missing: list[str]
    """Members that were seen leaving in the last 24 hours and have not rejoined."""
    since: Annotated[float | None, Field(description="when the leader was elected (Unix ms); null if unknown")]


@router.get("", response=list[Application], summary="List applications with their leader and status")
async def running(request: HttpRequest) -> HttpResponse:
    """Returns 503 without a live connection to the ensemble. If the list is truncated, applications that need
    attention come first, and the `Zooscope-Omitted-Count` header gives the number omitted."""
    try:
        known = await actions.hub(request).shown(("status", "groups"), PATIENCE)
    except CallFailed as failed:
        raise RequestError(failed.problem) from None
    if len(known) < 2:
        words = "Applications cannot be listed because the bridge is unavailable."
        raise RequestError(errors.make_problem("bridge-unavailable", words, "Try again soon."))
    if msgspec.convert(known["status"], Status).state not in SERVED_STATES:
        words = "Applications cannot be listed because Zooscope is not connected to the ensemble."
        raise RequestError(errors.make_problem("not-live", words, "Try again when the status is LIVE."))
    groups = msgspec.convert(known["groups"], Groups)
    return JsonResponse(
        [
            {
                "application": group.layout,
                "name": group.name,
                "path": group.path,
                "leader": group.leader_name,
                "members": [member.display_name for member in group.members],
                "state": group.state,
                "message": group.message,
                "problems": group.problems,
                "missing": [one.name for one in group.missing],
                "since": _since(group, groups.leader_history.get(group.path, [])),
            }
            for group in groups.groups.values()
        ],
        safe=False,
        headers={"Zooscope-Omitted-Count": str(groups.omitted_count)} if groups.omitted_count else None,
    )


def _since(group: Group, led: list[Leadership]) -> float | None:
    last = led[-1] if led and group.leader else None
    return last.since if last is not None and last.until is None and not last.since_or_earlier else None
