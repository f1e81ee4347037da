"""/api/health: the results of the health checks, silences, and the scans that run on request."""

from typing import Annotated, Any

import msgspec
from django.http import HttpResponse, JsonResponse
from ninja import Router, Schema
from pydantic import ConfigDict, Field

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import Command, execute_command, get_hub, run_action
from dashboard.api.schemas import protocol_response
from dashboard.core.errors import RequestError, make_problem
from dashboard.live.bridge_connection import CallError
from zkbridge.protocol import calls
from zkbridge.protocol.base import Message
from zkbridge.protocol.health import (
    MAX_SILENCE_REASON_LENGTH,
    MAX_SILENCE_SECONDS,
    SEVERITIES,
    Health,
    HealthReport,
    Scan,
    ScanName,
    Silence,
)
from zkbridge.protocol.status import SERVED_STATES, Status

router = Router(tags=["health"])

SNAPSHOT_TIMEOUT_SECONDS = 5.0


class FindingRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    finding: Annotated[str, Field(min_length=1, description="the finding's ID")]


class SilenceRequest(FindingRequest):
    reason: Annotated[str, Field(max_length=MAX_SILENCE_REASON_LENGTH, pattern=r"\S")]
    duration_seconds: Annotated[int, Field(ge=1, le=MAX_SILENCE_SECONDS)]


class HealthScanRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    scan: ScanName


@router.get("", summary="Get the results of the health checks", openapi_extra=protocol_response(HealthReport))
async def get_health(request: ApiRequest) -> HttpResponse:
    """Findings are sorted by severity. Only users with the `health.security` permission see the security checks."""
    status, health, security = await _read_topics(request)
    findings = [*health.findings.values(), *security.findings.values()]
    report = HealthReport(
        current=status.state in SERVED_STATES and health.current,
        findings=sorted(findings, key=lambda finding: (-SEVERITIES.index(finding.severity), finding.id)),
        passed=health.passed + security.passed,
        skipped=health.skipped + security.skipped,
        scans=health.scans,
        incidents=health.incidents,
    )
    return JsonResponse(msgspec.to_builtins(report))


@router.post("/silence", summary="Silence a finding", openapi_extra=protocol_response(Silence, is_action=True))
async def silence_finding(request: ApiRequest, body: SilenceRequest) -> HttpResponse:
    """Suppress the finding's alert and banner until the silence expires. Any existing silence is replaced."""
    return await _change_silence(request, calls.HEALTH_SILENCE.name, body)


@router.post("/unsilence", summary="Remove a silence", openapi_extra=protocol_response(Message, is_action=True))
async def unsilence_finding(request: ApiRequest, body: FindingRequest) -> HttpResponse:
    return await _change_silence(request, calls.HEALTH_UNSILENCE.name, body)


@router.post("/scan", summary="Start a scan", openapi_extra=protocol_response(Scan, is_action=True))
async def start_scan(request: ApiRequest, body: HealthScanRequest) -> HttpResponse:
    """Start a scan that reads all ACLs or compares the servers' trees. `GET /api/health` reports its progress."""
    return await run_action(request, calls.HEALTH_SCAN.name, audit_target=body.scan, scan=body.scan)


@router.post("/scan/cancel", summary="Cancel a scan", openapi_extra=protocol_response(Scan, is_action=True))
async def cancel_scan(request: ApiRequest, body: HealthScanRequest) -> HttpResponse:
    return await run_action(request, calls.HEALTH_SCAN_CANCEL.name, audit_target=body.scan, scan=body.scan)


class SecuritySilenceCommand(Command):
    """Silence or unsilence a security finding. Only users with ``health.security`` can read the audit log entry."""

    @property
    def audit_parameters(self) -> dict[str, Any]:
        return {**self.parameters, "requires": calls.HEALTH_SECURITY}


async def _change_silence(request: ApiRequest, method: str, body: FindingRequest) -> HttpResponse:
    await permissions.require(request.auth, calls.COMMANDS[method].permission)
    _, health, security = await _read_topics(request)
    if body.finding not in health.findings and body.finding not in security.findings:
        raise RequestError(make_problem("no-such-finding", "The finding does not exist.", "It may have been resolved."))
    command_type = SecuritySilenceCommand if body.finding in security.findings else Command
    return await execute_command(request, command_type(method, body.finding, body.model_dump()))


async def _read_topics(request: ApiRequest) -> tuple[Status, Health, Health]:
    """Return the ``status``, ``health`` and ``security`` topics. ``security`` is empty if the user cannot read it."""
    topics = ["status", "health"]
    if await permissions.allows(request.auth, calls.HEALTH_SECURITY):
        topics.append("security")
    try:
        snapshots = await get_hub(request).get_snapshots(topics, SNAPSHOT_TIMEOUT_SECONDS)
    except CallError as error:
        raise RequestError(error.problem) from None
    if len(snapshots) < len(topics):
        message = "The health checks cannot be read because the bridge is unavailable."
        raise RequestError(make_problem("bridge-unavailable", message, "Try again shortly."))
    return (
        msgspec.convert(snapshots["status"], Status),
        msgspec.convert(snapshots["health"], Health),
        msgspec.convert(snapshots.get("security", {}), Health),
    )
