"""/api/applications: the applications that run on the ensemble, as listed on the Overview page."""

import msgspec
from django.http import HttpResponse, JsonResponse
from msgspec import Struct

from dashboard.accounts.api_request import ApiRequest
from dashboard.api import actions
from dashboard.api.routing import Router
from dashboard.api.schemas import StaleSince
from dashboard.api.znodes import validate_path
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol import application_tables as tables
from zkbridge.protocol import calls
from zkbridge.protocol.base import AllowStale
from zkbridge.protocol.groups import ApplicationState, Group, GroupKind, Groups, Leadership, LockHold
from zkbridge.protocol.polling import PolledLeader, PollLeader
from zkbridge.protocol.status import SERVED_STATES, Status, explain_needs_mirror

router = Router("applications", "/applications")


class Application(Struct):
    """An application instance. `application` is its type, such as Kafka, or is empty if the type is not recognized."""

    application: str
    name: str
    """The name of the instance."""
    path: str
    leader: str
    """The leader's member name, or '' if there is no leader."""
    members: list[str]
    """The members' names. Of a long list, it has only the first 50, the leader and its successor."""
    member_count: int
    state: ApplicationState
    """'detected' means that its znodes show no problem, which does not prove that it works."""
    is_unconfirmed: bool
    """Whether the state is unknown because a recovery is not proven."""
    message: str
    """The status, in one or two sentences."""
    problems: list[str]
    """One sentence for each problem."""
    missing_members: list[str]
    """Members that left in the last 24 hours and have not rejoined."""
    leader_since: float | None
    """When the leader was elected (Unix ms), or the time of its znode if Zooscope did not observe the election."""
    has_tables: bool
    """Whether /api/applications/table has details about it."""
    hold: LockHold | None
    """For a lock, since when its holder has held it."""
    kind: GroupKind
    """What its znodes are used for, or '' if that is unknown."""
    stale_since: StaleSince


@router.get("", response=list[Application], summary="List applications with their leader and status")
async def list_applications(request: ApiRequest, allow_stale: AllowStale = False) -> HttpResponse:
    """Returns 503 if Zooscope is not connected to the ensemble, unless `allow_stale` is set.

    If the list is truncated, applications that need attention come first, and the `Zooscope-Omitted-Count` header gives
    the number omitted.
    """
    snapshots = await actions.get_hub(request).get_snapshots(("status", "groups"), actions.SNAPSHOT_TIMEOUT_SECONDS)
    if "status" not in snapshots or "groups" not in snapshots:
        reason = "Applications cannot be listed because the bridge is unavailable."
        raise RequestError(errors.make_error("bridge-unavailable", reason, "Try again soon."))
    status = msgspec.convert(snapshots["status"], Status)
    if status.on_demand is not None:
        raise RequestError(explain_needs_mirror("Application monitoring"))
    # A bridge that started during the outage has no tree, so its empty list would say nothing about the applications.
    has_last_known_tree = status.stale_since is not None and status.znodes > 0
    if status.state not in SERVED_STATES and not (allow_stale and has_last_known_tree):
        reason = "Applications cannot be listed because Zooscope does not have the current tree."
        raise RequestError(errors.make_error("not-live", reason, "Try again when the status is LIVE."))
    groups = msgspec.convert(snapshots["groups"], Groups)
    applications = [
        Application(
            application=group.layout,
            name=group.name,
            path=group.path,
            leader=group.leader_name,
            members=[member.display_name for member in group.members],
            member_count=group.member_count,
            state=group.state,
            is_unconfirmed=group.is_unconfirmed,
            message=group.message,
            problems=[problem.message for problem in group.problems],
            missing_members=[member.name for member in group.missing_members],
            leader_since=_get_leader_since(group, groups.leader_history.get(group.path, [])),
            has_tables=group.has_tables,
            hold=group.hold,
            kind=group.kind,
            stale_since=status.stale_since,
        )
        for group in groups.groups.values()
    ]
    return JsonResponse(
        msgspec.to_builtins(applications),
        safe=False,
        headers={"Zooscope-Omitted-Count": str(groups.omitted_count)} if groups.omitted_count else None,
    )


@router.get("/table", summary="Read a page of an application's table")
async def read_table(request: ApiRequest, query: tables.ReadTable) -> tables.ApplicationTable:
    """Lists details such as Kafka's partitions or Solr's shards. By default, rows with problems come first.

    Requires `znode.read` at the application's root.
    """
    validate_path(query.path)
    return await actions.query_bridge(request, calls.APPLICATION_TABLE, query)


@router.get("/poll", summary="Check whether an application has a leader")
async def poll(request: ApiRequest, query: PollLeader) -> PolledLeader:
    """This is cheap enough to repeat in a loop. It fails unless Zooscope has the current tree."""
    return await actions.query_bridge(request, calls.APPLICATION_POLL, query)


def _get_leader_since(group: Group, terms: list[Leadership]) -> float | None:
    if not group.leader or not terms or terms[-1].until is not None:
        return None
    # If Zooscope did not observe the election, the timestamp of the leader's znode is the best estimate.
    return group.leader_since if terms[-1].since_or_earlier else terms[-1].since
