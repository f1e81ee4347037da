"""Passes on what phones of a class and their lecturer want to `zkbridge.lab.classroom.phones`."""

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

TAKES: dict[str, tuple[type[Request], type[Message]]] = {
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
"""The parameters and the value of each call."""


def phone_calls(phones: LabClient | None) -> dict[str, Handler]:
    """The commands. ``phones`` is None if there is no lab."""
    return {method: partial(_pass_on, phones, method) for method in TAKES}


async def _pass_on(phones: LabClient | None, method: str, params: Params) -> Message:
    takes, answers = TAKES[method]
    wanted = read_params(params, takes)
    if phones is None:
        raise CommandError("no-lab", "The classroom is available only in a lab.", "Start one with `make demo`.")
    return msgspec.convert(await phones.ask(method, **msgspec.to_builtins(wanted)), answers)
