"""/api/ensemble: the servers and their metrics, reconfiguration and rolling restarts."""

import asyncio
from typing import Annotated, Literal

import msgspec
from django.http import HttpResponse, JsonResponse
from ninja import Body, Router, Schema
from pydantic import ConfigDict, Field

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import Command, EmptyRequest, execute_command, query_bridge, read_topic, run_action
from dashboard.api.schemas import ActionResult, protocol_response
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol.calls import ENSEMBLE_ACCEPT
from zkbridge.protocol.charts import Charts, ChartSpan, MetricSeriesList
from zkbridge.protocol.ensemble import (
    Ensemble,
    Preview,
    Reconfigured,
    RollingRestart,
    ServerList,
    ServerReport,
    Servers,
)

router = Router(tags=["ensemble"])

Port = Annotated[int, Field(ge=1, le=65_535)]
ServerId = Annotated[str, Field(pattern=r"^[1-9][0-9]{0,18}$")]
Host = Annotated[str, Field(min_length=1, max_length=253)]
Role = Literal["participant", "observer"]


@router.get("/servers", summary="List servers with metrics and settings", openapi_extra=protocol_response(ServerList))
async def list_servers(request: ApiRequest) -> HttpResponse:
    """Also works during an outage.

    If a server is not serving requests, its entry has `status.last_seen` instead of `metrics`.
    """
    ensemble = await read_topic(request, "ensemble", Ensemble)
    servers = await read_topic(request, "servers", Servers)
    reports = [
        ServerReport(server, servers.details.get(server_id), servers.configurations.get(server_id))
        for server_id, server in ensemble.servers.items()
    ]
    return JsonResponse(msgspec.to_builtins(ServerList(reports, ensemble.quorum)))


@router.get("/metrics", summary="Get the time series of the charts", openapi_extra=protocol_response(MetricSeriesList))
async def get_metrics(request: ApiRequest, span: ChartSpan = "10m") -> HttpResponse:
    charts = await read_topic(request, f"charts?span={span}", Charts)
    series = await asyncio.to_thread(charts.to_series)
    return HttpResponse(msgspec.json.encode(series), content_type="application/json")


class AddedServer(Schema):
    """A server to add. It must already be running and in sync with the leader."""

    model_config = ConfigDict(extra="forbid", strict=True)

    id: Annotated[str, Field(pattern=r"^[1-9][0-9]{0,2}$")]
    host: Host
    quorum: Port
    election: Port
    client: Port
    role: Role = "participant"
    # The address on which the server listens for clients. Defaults to all interfaces.
    client_host: Annotated[str, Field(max_length=253)] = ""


class ReconfigRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    # The configuration version that the preview returned. Required by /reconfig, but optional for /preview.
    version: Annotated[str, Field(pattern=r"^(0x[0-9a-f]{1,16})?$")] = ""
    add: list[AddedServer] = Field(default_factory=list, max_length=50)
    remove: list[ServerId] = Field(default_factory=list, max_length=50)
    # New roles, by server ID.
    roles: dict[ServerId, Role] = Field(default_factory=dict, max_length=50)
    # Add a server even if it does not respond.
    force: bool = False


@router.post("/preview", summary="Preview a reconfiguration", openapi_extra=protocol_response(Preview))
async def preview(request: ApiRequest, body: ReconfigRequest) -> HttpResponse:
    """Does not modify the ensemble. Zooscope connects to the client port of each new server to check its state."""
    await permissions.require(request.auth, "ensemble.reconfig")
    return JsonResponse(await query_bridge(request, "ensemble.preview", body.dict()))


@router.post(
    "/reconfig", summary="Reconfigure the ensemble", openapi_extra=protocol_response(Reconfigured, is_action=True)
)
async def reconfig(request: ApiRequest, body: ReconfigRequest) -> HttpResponse:
    """Applies the change only if ``version`` matches the current configuration. Zooscope never retries the change."""
    await permissions.require(request.auth, "ensemble.reconfig")
    if not body.version:
        message = "The configuration version is required."
        raise RequestError(errors.make_problem("bad-request", message, "Use the version that the preview returns."))
    server_ids = [*(server.id for server in body.add), *body.remove, *body.roles]
    return await execute_command(request, Command("ensemble.reconfig", ", ".join(server_ids)[:200], body.dict()))


class RollingRestartRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    action: Literal["start", "skip", "cancel"] = "start"
    # The server to skip.
    id: Annotated[str, Field(max_length=80)] = ""
    # Start even if the ensemble would lose its quorum while a server restarts.
    force: bool = False


@router.post(
    "/restart",
    summary="Control a rolling restart",
    openapi_extra=protocol_response(RollingRestart, is_action=True),
)
async def restart(request: ApiRequest, body: Body[RollingRestartRequest | None] = None) -> HttpResponse:
    """In a lab, Zooscope restarts the servers.

    In other clusters, you restart the servers yourself. Zooscope reports which server is safe to restart next, and
    detects each restart. Subscribe to the `servers` topic to follow the progress.
    """
    parameters = (body or RollingRestartRequest()).model_dump(exclude_defaults=True)
    audit_target = parameters.get("action", "start")
    if "id" in parameters:
        audit_target += f" {parameters['id']}"
    return await run_action(request, "ensemble.restart", audit_target=audit_target, **parameters)


@router.post(
    "/accept", response=ActionResult, summary="Accept the current state of an ensemble that has lost transactions"
)
async def accept(request: ApiRequest, body: Body[EmptyRequest | None] = None) -> HttpResponse:
    """Does not modify the ensemble. Fails if Zooscope has not detected lost transactions."""
    return await run_action(request, ENSEMBLE_ACCEPT.name)
