"""/api/ensemble: the servers and their metrics, reconfiguration and rolling restarts."""

import asyncio
from typing import Annotated

import msgspec
from django.http import HttpResponse
from msgspec import Meta

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import query_bridge, read_topic, run_action
from dashboard.api.routing import Done, Router
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol import calls
from zkbridge.protocol.base import Message
from zkbridge.protocol.charts import Charts, ChartSpan, MetricSeriesList
from zkbridge.protocol.ensemble import (
    AcceptDataLoss,
    Ensemble,
    ReconfigPreview,
    Reconfigure,
    Reconfigured,
    RestartServers,
    RollingRestart,
    ServerList,
    ServerReport,
    Servers,
)

router = Router("ensemble", "/ensemble")


@router.get("/servers", summary="List servers with metrics and settings")
async def list_servers(request: ApiRequest) -> ServerList:
    """Also works during an outage.

    If a server is not serving requests, its entry has `status.last_seen` instead of `metrics`.
    """
    ensemble = await read_topic(request, "ensemble", Ensemble)
    servers = await read_topic(request, "servers", Servers)
    reports = [
        ServerReport(server, servers.details.get(server_id), servers.configurations.get(server_id))
        for server_id, server in ensemble.servers.items()
    ]
    return ServerList(reports, ensemble.quorum)


@router.get("/metrics", summary="Get the time series of the charts", response=MetricSeriesList)
async def get_metrics(
    request: ApiRequest, span: Annotated[ChartSpan, Meta(description="The time range, which ends now.")] = "10m"
) -> HttpResponse:
    charts = await read_topic(request, f"charts?span={span}", Charts)
    series = await asyncio.to_thread(charts.to_series)
    return HttpResponse(msgspec.json.encode(series), content_type="application/json")


@router.post("/preview", summary="Preview a reconfiguration", needs_cluster=False)
async def preview(request: ApiRequest, body: Reconfigure) -> ReconfigPreview:
    """Does not modify the ensemble. Zooscope connects to the client port of each new server to check its state."""
    return await query_bridge(request, calls.ENSEMBLE_PREVIEW, body)


@router.post("/reconfig", summary="Reconfigure the ensemble")
async def reconfig(request: ApiRequest, body: Reconfigure) -> Done[Reconfigured]:
    """Applies the change only if ``version`` matches the current configuration. Zooscope never retries the change."""
    if not body.version:
        message = "The configuration version is required."
        raise RequestError(errors.make_error("bad-request", message, "Use the version that the preview returns."))
    server_ids = [*(server.id for server in body.add), *body.remove, *body.roles]
    return await run_action(request, calls.ENSEMBLE_RECONFIG, body, ", ".join(server_ids)[:200])


@router.post("/restart", summary="Control a rolling restart")
async def restart(request: ApiRequest, body: RestartServers) -> Done[RollingRestart]:
    """In a lab, Zooscope restarts the servers.

    In other clusters, you restart the servers yourself. Zooscope reports which server is safe to restart next, and
    detects each restart. Subscribe to the `servers` topic to follow the progress.

    While the ensemble has critical `problems`, each server's restart waits for the action `confirm`.
    """
    return await run_action(request, calls.ENSEMBLE_RESTART, body, f"{body.action} {body.id}".rstrip())


@router.post("/accept", summary="Accept the current state of an ensemble that has lost transactions")
async def accept(request: ApiRequest, body: AcceptDataLoss) -> Done[Message]:
    """Does not modify the ensemble. Fails if Zooscope has not detected lost transactions."""
    return await run_action(request, calls.ENSEMBLE_ACCEPT, body)
