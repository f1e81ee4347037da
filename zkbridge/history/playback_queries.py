"""The time travel commands ``recording.read`` and ``recording.overview``."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from zkbridge.history.frame_recorder import FrameRecorder
from zkbridge.protocol import calls
from zkbridge.protocol.recording import EncodedSegment, Overview, ReadOverview, ReadSegment
from zkbridge.runtime.dispatcher import Dispatcher


class PlaybackCommands:
    """Serve the recorded topic updates (frames) that time travel plays back.

    Args:
        recheck_acls: Called before a segment of the recording is read. It detects znodes that have become unreadable,
            so that the frames derived from those znodes are withheld.
    """

    def __init__(self, recorder: FrameRecorder, recheck_acls: Callable[[], Awaitable[object]]) -> None:
        self._recheck_acls = recheck_acls
        self._recorder = recorder

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.RECORDING_READ, self.read)
        dispatcher.register(calls.RECORDING_OVERVIEW, self.overview)

    async def read(self, request: ReadSegment) -> EncodedSegment:
        await self._recheck_acls()
        return await self._recorder.read(request.at)

    async def overview(self, request: ReadOverview) -> Overview:
        return await self._recorder.overview(request)
