"""Bridge commands that forward calls from participants and the lecturer to the classroom process."""

from __future__ import annotations

from functools import partial

from zkbridge.lab.client import LabClient
from zkbridge.protocol.calls import COMMANDS
from zkbridge.runtime.dispatcher import Dispatcher


def register_classroom_commands(dispatcher: Dispatcher, classroom: LabClient) -> None:
    for command in COMMANDS.values():
        if command.name.startswith(("participant.", "classroom.")):
            dispatcher.register(command, partial(classroom.call, command))
