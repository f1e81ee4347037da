"""/api/health: the status, problems and advice, silences, and the scans that run on request."""

from typing import TypeVar

import msgspec

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import execute_action, read_topic, run_action
from dashboard.api.routing import Done, Router
from dashboard.core.errors import RequestError, make_problem
from zkbridge.protocol import calls
from zkbridge.protocol.base import Message
from zkbridge.protocol.calls import Command, ResultT
from zkbridge.protocol.problems import (
    BRIDGE_NOT_RESPONDING,
    Health,
    Scan,
    ScanRequest,
    Silence,
    SilenceProblem,
    UnsilenceProblem,
)

router = Router("health", "/health")


SilenceT = TypeVar("SilenceT", bound=SilenceProblem | UnsilenceProblem)


@router.get("", summary="Get the status, problems and advice")
async def get_health(request: ApiRequest) -> Health:
    """Only users with the `health.security` permission see the security checks.

    If the bridge does not respond, the status is `unknown`.
    """
    try:
        health, security = await _read_topics(request)
    except RequestError as error:
        if error.problem.code != "bridge-unavailable":
            raise
        return BRIDGE_NOT_RESPONDING
    return health.with_security(security)


@router.post("/silence", summary="Silence a problem")
async def silence_problem(request: ApiRequest, body: SilenceProblem) -> Done[Silence]:
    """A silenced problem affects neither the status nor notifications. Any existing silence is replaced."""
    return await _change_silence(request, calls.HEALTH_SILENCE, body)


@router.post("/unsilence", summary="Remove a silence")
async def unsilence_problem(request: ApiRequest, body: UnsilenceProblem) -> Done[Message]:
    return await _change_silence(request, calls.HEALTH_UNSILENCE, body)


@router.post("/scan", summary="Start a scan")
async def start_scan(request: ApiRequest, body: ScanRequest) -> Done[Scan]:
    """Start a scan that reads all ACLs or compares the servers' trees. `GET /api/health` reports its progress."""
    return await run_action(request, calls.HEALTH_SCAN, body, body.scan)


@router.post("/scan/cancel", summary="Cancel a scan")
async def cancel_scan(request: ApiRequest, body: ScanRequest) -> Done[Scan]:
    return await run_action(request, calls.HEALTH_SCAN_CANCEL, body, body.scan)


async def _change_silence(request: ApiRequest, command: Command[SilenceT, ResultT], body: SilenceT) -> Done[ResultT]:
    await permissions.require(request.auth, command.permission)
    health, security = await _read_topics(request)
    if all(problem.id != body.problem for problem in (*health.problems, *health.advice, *security.advice)):
        raise RequestError(make_problem("no-such-problem", "The problem does not exist.", "It may have been resolved."))
    audit_parameters = msgspec.to_builtins(body)
    if any(problem.id == body.problem for problem in security.advice):
        audit_parameters["requires"] = calls.HEALTH_SECURITY  # Only users with this permission can read the entry.
    return await execute_action(request, command, body, body.problem, audit_parameters)


async def _read_topics(request: ApiRequest) -> tuple[Health, Health]:
    """Return the ``health`` and ``security`` topics. ``security`` is empty if the user cannot read it."""
    health = await read_topic(request, "health", Health)
    if await permissions.allows(request.auth, calls.HEALTH_SECURITY):
        return health, await read_topic(request, "security", Health)
    return health, Health(health.status, "")
