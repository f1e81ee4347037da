"""/api/overview and /api/clusters: the status of one cluster, and of all clusters.

The Overview page does not use this API, because the page must also show past states. Instead, the code in
``static/src/features/production_overview/`` derives the same status from topics, the values that browsers subscribe to.
Keep the two implementations consistent.
"""

import asyncio
import re
from collections.abc import Iterator, Sequence
from statistics import fmean

import msgspec
from django.conf import settings
from django.http import HttpResponse, JsonResponse
from ninja import Router

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import SNAPSHOT_TIMEOUT_SECONDS
from dashboard.api.schemas import protocol_response
from dashboard.core import clusters
from zkbridge.protocol import calls
from zkbridge.protocol.alerts import Alerts
from zkbridge.protocol.clusters import Cluster
from zkbridge.protocol.ensemble import SERVING_ROLES, Ensemble, Servers
from zkbridge.protocol.groups import Groups
from zkbridge.protocol.health import Health
from zkbridge.protocol.narrative import INITIAL_ENTRY_ID, Activity, Summary, SummaryEntry
from zkbridge.protocol.overview import (
    ClusterHealth,
    ClusterList,
    ClusterOverview,
    ClusterProblem,
    ClusterStatus,
    KeyMetrics,
    RecentEvent,
)
from zkbridge.protocol.sessions import SESSIONS_FIRST_PAGE, Sessions
from zkbridge.protocol.status import SERVED_STATES, Status

router = Router(tags=["overview"])

WRITE_RATE_SECONDS = 10

STATUS_TOPICS = ("status", "ensemble", "servers", "groups", "health", "alerts", SESSIONS_FIRST_PAGE)

# The order in which the kinds of problems are listed, for each severity. Critical findings come early because they can
# lead to an outage. Warning findings come last because they tend to be long-lived and could obscure a new failure.
PROBLEM_ORDER = {
    "critical": ("connection", "finding", "application", "alert"),
    "warning": ("connection", "server", "application", "alert", "finding"),
}

SERVER_PROBLEMS = {"down": "is down", "looking": "is looking for a leader", "read-only": "is read-only"}


class Topics(msgspec.Struct, frozen=True, rename={"sessions": SESSIONS_FIRST_PAGE}):
    """The values of a cluster's topics. Each is None if it did not arrive in time."""

    status: Status | None = None
    ensemble: Ensemble | None = None
    servers: Servers | None = None
    groups: Groups | None = None
    health: Health | None = None
    security: Health | None = None
    alerts: Alerts | None = None
    sessions: Sessions | None = None
    summary: Summary | None = None
    activity: Activity | None = None


@router.get("/overview", summary="Get the status of the cluster", openapi_extra=protocol_response(ClusterOverview))
async def get_overview(request: ApiRequest) -> HttpResponse:
    """Also works during an outage. In that case, `health` is `critical` or `unknown`, and stale metrics are omitted."""
    status, topics = await _read_cluster(request, clusters.get_cluster(request), ("summary", "activity"))
    entries = topics.summary.entries.values() if topics.summary else ()
    events = [RecentEvent(entry.at, _format_entry(entry)) for entry in entries if entry.id != INITIAL_ENTRY_ID]
    bursts = topics.activity.bursts.values() if topics.activity else ()
    overview = ClusterOverview(
        status,
        list(topics.ensemble.servers.values()) if topics.ensemble else [],
        sorted(events, key=lambda event: -event.at),
        sorted(bursts, key=lambda burst: -burst.start),
    )
    return JsonResponse(msgspec.to_builtins(overview))


@router.get("/clusters", summary="Get the status of all clusters", openapi_extra=protocol_response(ClusterList))
async def list_clusters(request: ApiRequest) -> HttpResponse:
    """Lists the clusters that the user is allowed to view, in the order of the configuration."""
    visible = await permissions.get_visible_clusters(request.auth, settings.CLUSTERS)
    results = await asyncio.gather(
        *(_read_cluster(request, cluster) for cluster in settings.CLUSTERS if cluster.name in visible)
    )
    return JsonResponse(msgspec.to_builtins(ClusterList([status for status, _ in results])))


async def _read_cluster(
    request: ApiRequest, cluster: Cluster, extra_keys: Sequence[str] = ()
) -> tuple[ClusterStatus, Topics]:
    keys = [*STATUS_TOPICS, *extra_keys]
    if await permissions.allows(permissions.copy_for_cluster(request.auth, cluster), calls.HEALTH_SECURITY):
        keys.append("security")
    hub = clusters.find_hub(request, cluster)
    snapshots = await hub.fetch_topics(keys, SNAPSHOT_TIMEOUT_SECONDS) if hub is not None else {}
    topics = msgspec.convert(snapshots, Topics)
    is_served = topics.status is not None and topics.status.state in SERVED_STATES
    problems = sorted(
        _find_problems(topics, is_served=is_served),
        key=lambda problem: (problem.severity != "critical", PROBLEM_ORDER[problem.severity].index(problem.kind)),
    )
    # A group has no `kind` if its znodes match no known application. Such a group never has a status, so skip it.
    applications = [group for group in topics.groups.groups.values() if group.kind] if topics.groups else []
    unknown_count = sum(application.state == "unknown" for application in applications)
    is_complete = len(snapshots) == len(keys) and not unknown_count
    status = ClusterStatus(
        cluster.name,
        cluster.title,
        cluster.label,
        _rate_health(topics, problems, is_served=is_served, is_complete=is_complete),
        topics.status.state if topics.status else "down",
        problems,
        _compute_metrics(topics, is_served=is_served),
        topics.ensemble.quorum if topics.ensemble and topics.ensemble.answered else None,
        len(applications) if topics.groups and is_served else None,
        unknown_count if is_served else 0,
    )
    return status, topics


def _rate_health(
    topics: Topics, problems: Sequence[ClusterProblem], *, is_served: bool, is_complete: bool
) -> ClusterHealth:
    if problems and problems[0].severity == "critical":
        return "critical"
    if not is_served:
        return "unknown"
    if problems:
        return "warning"
    is_checked = is_complete and topics.health is not None and topics.health.current
    return "healthy" if is_checked else "unknown"


def _find_problems(topics: Topics, *, is_served: bool) -> Iterator[ClusterProblem]:
    status = topics.status
    if status is None:
        yield ClusterProblem("warning", "connection", "", "The bridge, which monitors ZooKeeper, is not responding.")
        return
    if status.state not in ("live", "data-directory") or status.problem:
        has_no_quorum = status.state in ("no-quorum", "read-only")
        message = status.problem.message if status.problem else f"The connection's state is '{status.state}'."
        yield ClusterProblem("critical" if has_no_quorum else "warning", "connection", "", message)
    for damage in status.data_directory.problems if status.data_directory else ():
        yield ClusterProblem("warning", "connection", "", damage.message)
    for server in topics.ensemble.servers.values() if topics.ensemble and topics.ensemble.answered else ():
        if server.role in SERVER_PROBLEMS:
            yield ClusterProblem("warning", "server", server.id, f"Server {server.id} {SERVER_PROBLEMS[server.role]}.")
    if not is_served:
        return  # The remaining topics hold only the last known state, which may be outdated.
    for group in topics.groups.groups.values() if topics.groups else ():
        if group.state in ("broken", "attention"):
            details = " ".join(group.problems) if group.state == "attention" and group.problems else group.message
            message = f"{group.name}: {details}"
            yield ClusterProblem(
                "critical" if group.state == "broken" else "warning", "application", group.path, message
            )
    for report in filter(None, (topics.health, topics.security)):
        for finding in report.findings.values():
            if finding.severity != "info" and finding.silence is None:
                yield ClusterProblem(finding.severity, "finding", finding.id, f"{finding.title}: {finding.message}")
    if topics.alerts:
        yield from _find_alerts(topics.alerts)


def _find_alerts(alerts: Alerts) -> Iterator[ClusterProblem]:
    """Yield the firing alerts, except those that duplicate a finding, application problem or server problem."""
    for alert in alerts.firing.values():
        rule = alerts.rules.get(alert.rule)
        is_duplicate = rule is not None and rule.kind in ("health", "application", "server-down")
        if alert.severity != "info" and not alert.recovering and not is_duplicate:
            yield ClusterProblem(alert.severity, "alert", alert.subject, alert.message)


def _compute_metrics(topics: Topics, *, is_served: bool) -> KeyMetrics:
    if topics.status is None or not is_served:
        return KeyMetrics()
    servers = [
        server
        for server in (topics.ensemble.servers.values() if topics.ensemble else ())
        if server.role in SERVING_ROLES
    ]
    latencies = [server.recent_latency for server in servers if server.recent_latency is not None]
    details = topics.servers.details.values() if topics.servers else ()
    sessions = topics.sessions
    rates = topics.status.rates[-WRITE_RATE_SECONDS:]
    return KeyMetrics(
        latency_ms=round(fmean(latencies), 3) if latencies else None,
        writes_per_second=None if topics.status.data_directory else fmean(rates or [0]),
        sessions=sessions.total if sessions else None,
        sessions_incomplete=sessions is not None and not sessions.connections,
        ephemerals=sessions.ephemerals if sessions else None,
        znodes=topics.status.znodes,
        data_size_bytes=max((detail.data_size for detail in details if detail.data_size is not None), default=None),
    )


def _format_entry(entry: SummaryEntry) -> str:
    """Return the text of a summary entry. Remove each numbered marker, together with the space before it."""
    return re.sub(" ?\0", "", "".join("\0" if part.kind == "numeral" else part.text for part in entry.parts))
