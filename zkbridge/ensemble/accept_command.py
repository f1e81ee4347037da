"""The ``ensemble.accept`` command, which acknowledges data loss so that Zooscope resumes mirroring the ensemble."""

from __future__ import annotations

from collections.abc import Callable

from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, Message, Request
from zkbridge.runtime.dispatcher import Dispatcher


class AcceptCommand:
    """Accept the ensemble's current state. This affects what Zooscope shows, and does not modify the ensemble.

    Args:
        accept_state: Accepts the current state. Returns False if no data loss has been detected.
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
