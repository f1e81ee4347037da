"""/api/silences: list, create and end silences."""

import time
from typing import Annotated

import msgspec
from msgspec import Meta

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import execute_action
from dashboard.api.health import read_reports
from dashboard.api.routing import Done, Router
from dashboard.core.errors import RequestError, make_error
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, Message
from zkbridge.protocol.problems import CreateSilence, EndSilence, Silence, StoreSilence

router = Router("health", "/silences")

# Only users with this permission can read an audit entry that has these parameters.
_RESTRICTED = {"requires": calls.HEALTH_SECURITY}


class SilenceList(Message, frozen=True):
    silences: list[Silence]


@router.get("", summary="List the active and scheduled silences")
async def list_silences(request: ApiRequest) -> SilenceList:
    health, security = await read_reports(request)
    return SilenceList(health.silences + security.silences)


@router.post("", summary="Create a silence")
async def create_silence(request: ApiRequest, body: CreateSilence) -> Done[Silence]:
    """A silence stops new notifications, but not resolutions. It does not change the status."""
    await permissions.require(request.auth, calls.HEALTH_SILENCE.permission)
    health, security = await read_reports(request)
    parameters = msgspec.to_builtins(body)
    active = [*health.problems, *health.advice]
    if any(problem.id == body.problem for problem in security.advice):
        parameters |= _RESTRICTED
        active = security.advice
    try:
        silence = body.to_silence(active, request.auth.get_username(), time.time() * 1000)
    except CommandError as error:
        raise RequestError(error.info) from None
    return await execute_action(
        request, calls.HEALTH_SILENCE, StoreSilence(silence), _format_target(silence), parameters
    )


@router.delete("/{id}", summary="End a silence")
async def end_silence(
    request: ApiRequest, id: Annotated[str, Meta(description="The ID of the silence.")]
) -> Done[Message]:
    await permissions.require(request.auth, calls.HEALTH_UNSILENCE.permission)
    health, security = await read_reports(request)
    silence = next((item for item in (*health.silences, *security.silences) if item.id == id), None)
    if silence is None:
        raise RequestError(make_error("no-such-silence", "The silence does not exist.", "It may have ended."))
    parameters = {"id": id} | (_RESTRICTED if silence in security.silences else {})
    return await execute_action(request, calls.HEALTH_UNSILENCE, EndSilence(id), _format_target(silence), parameters)


def _format_target(scope: Silence) -> str:
    return scope.problem or ":".join(filter(None, (scope.check, scope.subject))) or "all problems"
