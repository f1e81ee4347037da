"""/api/applications: the applications that run on the ensemble, as listed on the Overview page."""

from typing import Annotated

import msgspec
from django.http import HttpResponse, JsonResponse
from ninja import Field, Query, Router, Schema

from dashboard.accounts.api_request import ApiRequest
from dashboard.api import actions
from dashboard.api.schemas import AllowStale, protocol_response
from dashboard.api.znodes import validate_path
from dashboard.core import errors
from dashboard.core.errors import RequestError
from dashboard.live.bridge_connection import CallError
from zkbridge.protocol import application_tables as tables
from zkbridge.protocol.groups import Group, Groups, Leadership
from zkbridge.protocol.problems import HealthStatus
from zkbridge.protocol.status import SERVED_STATES, Status

router = Router(tags=["applications"])

SNAPSHOT_TIMEOUT_SECONDS = 5.0


class Application(Schema):
    """An application instance. `application` is its type, such as Kafka, or is empty if the type is not recognized."""

    application: str
    # The name of the instance.
    name: str
    path: str
    # The leader's member name, or '' if there is no leader.
    leader: str
    members: list[str]
    state: Annotated[HealthStatus, Field(description="critical: a required leader is missing, or data is unavailable")]
    # The status, in one or two sentences.
    message: str
    # One sentence for each problem.
    problems: list[str]
    # Members that left in the last 24 hours and have not rejoined.
    missing: list[str]
    since: Annotated[float | None, Field(description="when the leader was elected (Unix ms); null if unknown")]
    has_tables: Annotated[bool, Field(description="whether /api/applications/table has details about it")]


@router.get("", response=list[Application], summary="List applications with their leader and status")
async def list_applications(request: ApiRequest) -> HttpResponse:
    """Returns 503 if Zooscope is not connected to the ensemble.

    If the list is truncated, applications that need attention come first, and the `Zooscope-Omitted-Count` header gives
    the number omitted.
    """
    try:
        snapshots = await actions.get_hub(request).get_snapshots(("status", "groups"), SNAPSHOT_TIMEOUT_SECONDS)
    except CallError as error:
        raise RequestError(error.problem) from None
    if "status" not in snapshots or "groups" not in snapshots:
        reason = "Applications cannot be listed because the bridge is unavailable."
        raise RequestError(errors.make_problem("bridge-unavailable", reason, "Try again soon."))
    if msgspec.convert(snapshots["status"], Status).state not in SERVED_STATES:
        reason = "Applications cannot be listed because Zooscope is not connected to the ensemble."
        raise RequestError(errors.make_problem("not-live", reason, "Try again when the status is LIVE."))
    groups = msgspec.convert(snapshots["groups"], Groups)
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
                "missing": [member.name for member in group.missing],
                "since": _get_leader_since(group, groups.leader_history.get(group.path, [])),
                "has_tables": group.has_tables,
            }
            for group in groups.groups.values()
        ],
        safe=False,
        headers={"Zooscope-Omitted-Count": str(groups.omitted_count)} if groups.omitted_count else None,
    )


@router.get(
    "/table", summary="Read a page of an application's table", openapi_extra=protocol_response(tables.ApplicationTable)
)
async def read_table(
    request: ApiRequest,
    path: str,
    table: Annotated[str, Query(max_length=200)] = "",
    filter: Annotated[str, Query(max_length=tables.MAX_FILTER_CHARS)] = "",
    problems: bool = False,
    sort: Annotated[str, Query(max_length=200)] = tables.STATUS_COLUMN,
    offset: Annotated[int, Query(ge=0, lt=2**31)] = 0,
    limit: Annotated[int, Query(ge=1, le=tables.MAX_PAGE_ROWS)] = tables.DEFAULT_PAGE_ROWS,
    wait: Annotated[int, Query(ge=0, le=tables.MAX_WAIT_SECONDS)] = tables.MAX_WAIT_SECONDS,
    allow_stale: AllowStale = True,
) -> HttpResponse:
    """Lists details such as Kafka's partitions or Solr's shards. By default, rows with problems come first."""
    validate_path(path)
    query = tables.ReadTable(path, table, filter, problems, sort, offset, limit, wait, allow_stale)
    return JsonResponse(await actions.query_bridge(request, "application.table", msgspec.to_builtins(query)))


def _get_leader_since(group: Group, terms: list[Leadership]) -> float | None:
    if not group.leader or not terms or terms[-1].until is not None:
        return None
    # If Zooscope did not observe the election, the timestamp of the leader's znode is the best estimate.
    return group.since if terms[-1].since_or_earlier else terms[-1].since
