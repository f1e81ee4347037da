"""/api/health: the status, problems and advice, silences, and the scans that run on request."""

from typing import Annotated, Any

import msgspec
from django.http import HttpResponse, JsonResponse
from ninja import Router, Schema
from pydantic import ConfigDict, Field

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import Command, execute_command, read_topic, run_action
from dashboard.api.schemas import protocol_response
from dashboard.core.errors import RequestError, make_problem
from zkbridge.protocol import calls
from zkbridge.protocol.base import Message
from zkbridge.protocol.problems import (
    BRIDGE_NOT_RESPONDING,
    MAX_SILENCE_REASON_LENGTH,
    MAX_SILENCE_SECONDS,
    Health,
    Scan,
    ScanName,
    Silence,
)

router = Router(tags=["health"])


class ProblemRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    problem: Annotated[str, Field(min_length=1, description="the problem's ID")]


class SilenceRequest(ProblemRequest):
    reason: Annotated[str, Field(max_length=MAX_SILENCE_REASON_LENGTH, pattern=r"\S")]
    duration_seconds: Annotated[int, Field(ge=1, le=MAX_SILENCE_SECONDS)]


class HealthScanRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    scan: ScanName


@router.get("", summary="Get the status, problems and advice", openapi_extra=protocol_response(Health))
async def get_health(request: ApiRequest) -> HttpResponse:
    """Only users with the `health.security` permission see the security checks.

    If the bridge does not respond, the status is `unknown`.
    """
    try:
        health, security = await _read_topics(request)
    except RequestError as error:
        if error.problem.code != "bridge-unavailable":
            raise
        return JsonResponse(msgspec.to_builtins(BRIDGE_NOT_RESPONDING))
    return JsonResponse(msgspec.to_builtins(health.with_security(security)))


@router.post("/silence", summary="Silence a problem", openapi_extra=protocol_response(Silence, is_action=True))
async def silence_problem(request: ApiRequest, body: SilenceRequest) -> HttpResponse:
    """A silenced problem affects neither the status nor notifications. Any existing silence is replaced."""
    return await _change_silence(request, calls.HEALTH_SILENCE.name, body)


@router.post("/unsilence", summary="Remove a silence", openapi_extra=protocol_response(Message, is_action=True))
async def unsilence_problem(request: ApiRequest, body: ProblemRequest) -> HttpResponse:
    return await _change_silence(request, calls.HEALTH_UNSILENCE.name, body)


@router.post("/scan", summary="Start a scan", openapi_extra=protocol_response(Scan, is_action=True))
async def start_scan(request: ApiRequest, body: HealthScanRequest) -> HttpResponse:
    """Start a scan that reads all ACLs or compares the servers' trees. `GET /api/health` reports its progress."""
    return await run_action(request, calls.HEALTH_SCAN.name, audit_target=body.scan, scan=body.scan)


@router.post("/scan/cancel", summary="Cancel a scan", openapi_extra=protocol_response(Scan, is_action=True))
async def cancel_scan(request: ApiRequest, body: HealthScanRequest) -> HttpResponse:
    return await run_action(request, calls.HEALTH_SCAN_CANCEL.name, audit_target=body.scan, scan=body.scan)


class SecuritySilenceCommand(Command):
    """Silence or unsilence a security problem. Only users with ``health.security`` can read the audit log entry."""

    @property
    def audit_parameters(self) -> dict[str, Any]:
        return {**self.parameters, "requires": calls.HEALTH_SECURITY}


async def _change_silence(request: ApiRequest, method: str, body: ProblemRequest) -> HttpResponse:
    await permissions.require(request.auth, calls.COMMANDS[method].permission)
    health, security = await _read_topics(request)
    if all(problem.id != body.problem for problem in (*health.problems, *health.advice, *security.advice)):
        raise RequestError(make_problem("no-such-problem", "The problem does not exist.", "It may have been resolved."))
    is_security = any(problem.id == body.problem for problem in security.advice)
    command_type = SecuritySilenceCommand if is_security else Command
    return await execute_command(request, command_type(method, body.problem, body.model_dump()))


async def _read_topics(request: ApiRequest) -> tuple[Health, Health]:
    """Return the ``health`` and ``security`` topics. ``security`` is empty if the user cannot read it."""
    health = await read_topic(request, "health", Health)
    if await permissions.allows(request.auth, calls.HEALTH_SECURITY):
        return health, await read_topic(request, "security", Health)
    return health, Health(health.status, "")
