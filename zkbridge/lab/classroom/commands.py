"""Bridge commands that forward calls from participants and the lecturer to the classroom process."""

from __future__ import annotations

from functools import partial

import msgspec

from zkbridge.lab.client import LabClient
from zkbridge.protocol.base import CommandError, Message, Request
from zkbridge.protocol.classroom import (
    AnswerQuestion,
    AskQuestion,
    CloseVoting,
    NoParameters,
    ParticipantHeartbeat,
    ParticipantIdentity,
    ParticipantRequest,
    QuestionOpened,
    ShowPage,
)
from zkbridge.znodes.commands import Handler, Params, read_params

# The request type and the response type of each method.
CALL_TYPES: dict[str, tuple[type[Request], type[Message]]] = {
    "phone.join": (ParticipantRequest, ParticipantIdentity),
    "phone.leave": (ParticipantRequest, ParticipantIdentity),
    "phone.crash": (ParticipantRequest, ParticipantIdentity),
    "phone.heard": (ParticipantHeartbeat, Message),
    "phone.answer": (AnswerQuestion, ParticipantIdentity),
    "phone.read": (ParticipantRequest, ParticipantIdentity),
    "classroom.open": (NoParameters, Message),
    "classroom.close": (NoParameters, Message),
    "classroom.end": (NoParameters, Message),
    "classroom.show": (ShowPage, Message),
    "classroom.question": (AskQuestion, QuestionOpened),
    "classroom.question.close": (CloseVoting, Message),
    "classroom.question.skip": (NoParameters, Message),
}


def build_classroom_handlers(classroom: LabClient | None) -> dict[str, Handler]:
    """Return the handlers by method name. ``classroom`` is None if the cluster is not a lab."""
    return {method: partial(_forward, classroom, method) for method in CALL_TYPES}


async def _forward(classroom: LabClient | None, method: str, params: Params) -> Message:
    request_type, response_type = CALL_TYPES[method]
    request = read_params(params, request_type)
    if classroom is None:
        raise CommandError("no-lab", "The classroom is available only in a lab.", "Start one with `make demo`.")
    return msgspec.convert(await classroom.request(method, **msgspec.to_builtins(request)), response_type)
