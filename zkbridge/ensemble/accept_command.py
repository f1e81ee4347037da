"""The ``ensemble.accept`` command, which resumes mirroring an ensemble that has lost changes."""

from __future__ import annotations

from collections.abc import Callable

from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, Message, Request
from zkbridge.runtime.dispatcher import Dispatcher


class AcceptCommand:
    """Accept the ensemble's current state. This changes only what Zooscope shows.

    Args:
        accept_state: Returns False if the mirror has not detected lost changes.
    """

    def __init__(self, accept_state: Callable[[], bool]) -> None:
        self._accept_state = accept_state

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.ENSEMBLE_ACCEPT, self.accept)

    async def accept(self, request: Request) -> Message:
        if not self._accept_state():
            raise CommandError(
                "invalid-state", "There is nothing to accept: Zooscope has not detected any lost changes."
            )
        return Message()
