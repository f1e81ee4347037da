"""/api/overview, /api/status and /api/clusters: the status of one cluster, and of all clusters."""

import asyncio
from collections.abc import Sequence
from statistics import fmean

import msgspec
from django.conf import settings

from dashboard.accounts import access_context, permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import SNAPSHOT_TIMEOUT_SECONDS, read_topic
from dashboard.api.routing import Router
from dashboard.core import clusters, errors
from dashboard.live import masking
from dashboard.live.access import find_hub
from zkbridge.common.clusters import Cluster
from zkbridge.protocol.ensemble import SERVING_ROLES, Ensemble, Servers
from zkbridge.protocol.events import Events
from zkbridge.protocol.groups import Groups
from zkbridge.protocol.overview import ClusterList, ClusterOverview, ClusterStatus, KeyMetrics
from zkbridge.protocol.problems import BRIDGE_NOT_RESPONDING, Health
from zkbridge.protocol.sessions import SESSIONS_FIRST_PAGE, Sessions
from zkbridge.protocol.status import READABLE_STATES, SERVED_STATES, Status

router = Router("overview")

WRITE_RATE_SECONDS = 10

STATUS_TOPICS = ("status", "ensemble", "servers", "groups", "health", SESSIONS_FIRST_PAGE)


class Topics(msgspec.Struct, frozen=True, rename={"sessions": SESSIONS_FIRST_PAGE}):
    """The values of a cluster's topics. Each has its default if it did not arrive in time."""

    status: Status | None = None
    ensemble: Ensemble | None = None
    servers: Servers | None = None
    groups: Groups | None = None
    health: Health = BRIDGE_NOT_RESPONDING
    sessions: Sessions | None = None
    events: Events = Events([])


@router.get("/overview", summary="Get the status of the cluster")
async def get_overview(request: ApiRequest) -> ClusterOverview:
    """Also works during an outage. Stale metrics are then omitted."""
    if not settings.CLUSTERS:
        raise errors.RequestError(errors.NOT_CONNECTED)
    cluster = clusters.get_cluster(request)
    topics = await _read_topics(request, cluster, (*STATUS_TOPICS, "events"))
    servers = list(topics.ensemble.servers.values()) if topics.ensemble else []
    return ClusterOverview(_build_status(cluster, topics), servers, topics.events.events)


@router.get("/status", summary="Get the state of Zooscope's connection, and the reach of its history")
async def get_status(request: ApiRequest) -> Status:
    return await read_topic(request, "status", Status)


@router.get("/clusters", summary="Get the status of all clusters")
async def list_clusters(request: ApiRequest) -> ClusterList:
    """Lists the clusters that the user is allowed to view, in the order of the configuration."""
    names = await permissions.get_visible_clusters(request.auth, settings.CLUSTERS)
    visible = [cluster for cluster in settings.CLUSTERS if cluster.name in names]
    topics = await asyncio.gather(*(_read_topics(request, cluster, STATUS_TOPICS) for cluster in visible))
    return ClusterList(list(map(_build_status, visible, topics, strict=True)))


@router.get("/clusters/titles", summary="List the titles of all clusters by name")
async def list_cluster_titles(request: ApiRequest) -> dict[str, str]:
    """Lists the clusters that the user is allowed to view. A token needs no access to the first cluster for this."""
    return await permissions.get_visible_titles(request.auth)


async def _read_topics(request: ApiRequest, cluster: Cluster, keys: Sequence[str]) -> Topics:
    hub = find_hub(request, cluster)
    snapshots = await hub.fetch_topics(keys, SNAPSHOT_TIMEOUT_SECONDS) if hub is not None else {}
    readable = await permissions.get_readable_paths(access_context.copy_for_cluster(request.auth, cluster))
    return msgspec.convert(masking.mask_topics(snapshots, readable), Topics)


def _build_status(cluster: Cluster, topics: Topics) -> ClusterStatus:
    is_served = topics.status is not None and topics.status.state in SERVED_STATES and not topics.status.on_demand
    # A group has no `kind` if its znodes match no known application.
    application_count = sum(bool(group.kind) for group in topics.groups.groups.values()) if topics.groups else None
    return ClusterStatus(
        name=cluster.name,
        title=cluster.title,
        label=cluster.label,
        health=topics.health.status,
        summary=topics.health.summary,
        problems=topics.health.problems,
        omitted_count=topics.health.omitted_count,
        connection=topics.status.state if topics.status else "down",
        metrics=_compute_metrics(topics, is_served=is_served),
        quorum=topics.ensemble.quorum if topics.ensemble and topics.ensemble.has_responded else None,
        application_count=application_count if is_served else None,
        has_learner=topics.status is not None and topics.status.has_learner,
    )


def _compute_metrics(topics: Topics, *, is_served: bool) -> KeyMetrics:
    if topics.status is None or topics.status.state not in READABLE_STATES:
        return KeyMetrics()
    servers = [
        server
        for server in (topics.ensemble.servers.values() if topics.ensemble else ())
        if server.role in SERVING_ROLES
    ]
    latencies = [server.recent_latency_ms for server in servers if server.recent_latency_ms is not None]
    details = topics.servers.details.values() if topics.servers else ()
    sessions = topics.sessions
    rates = topics.status.change_rates[-WRITE_RATE_SECONDS:]
    return KeyMetrics(
        latency_ms=round(fmean(latencies), 3) if latencies else None,
        writes_per_second=None if topics.status.data_directory or not is_served else fmean(rates or [0]),
        sessions=sessions.total if sessions else None,
        sessions_incomplete=sessions is not None and not sessions.lists_connections,
        ephemerals=sessions.ephemerals if sessions and is_served else None,
        znodes=topics.status.znodes
        if is_served
        else max((server.znodes or 0 for server in servers), default=0) or None,
        data_size_bytes=max((detail.data_size for detail in details if detail.data_size is not None), default=None),
    )
