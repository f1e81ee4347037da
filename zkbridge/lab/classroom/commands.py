"""Passes on what phones of a class and their lecturer want to `zkbridge.lab.classroom.phones`."""

from __future__ import annotations

from functools import partial

import msgspec

from zkbridge.lab.client import LabClient
from zkbridge.protocol.base import Message, Refused, Request
from zkbridge.protocol.classroom import Answer, Ask, Close, Heard, Login, Named, Nothing, Opened, Show
from zkbridge.znodes.commands import Handler, Params, read_params

TAKES: dict[str, tuple[type[Request], type[Message]]] = {
    "phone.join": (Login, Named),
    "phone.leave": (Login, Named),
    "phone.crash": (Login, Named),
    "phone.heard": (Heard, Message),
    "phone.answer": (Answer, Named),
    "phone.read": (Login, Named),
    "classroom.open": (Nothing, Message),
    "classroom.close": (Nothing, Message),
    "classroom.end": (Nothing, Message),
    "classroom.show": (Show, Message),
    "classroom.question": (Ask, Opened),
    "classroom.question.close": (Close, Message),
    "classroom.question.skip": (Nothing, Message),
}
"""The parameters and the value of each call."""


def phone_calls(phones: LabClient | None) -> dict[str, Handler]:
    """The commands. ``phones`` is None if there is no lab."""
    return {method: partial(_pass_on, phones, method) for method in TAKES}


async def _pass_on(phones: LabClient | None, method: str, params: Params) -> Message:
    takes, answers = TAKES[method]
    wanted = read_params(params, takes)
    if phones is None:
        raise Refused("no-lab", "The classroom is available only in a lab.", "Start one with `make demo`.")
    return msgspec.convert(await phones.ask(method, **msgspec.to_builtins(wanted)), answers)
