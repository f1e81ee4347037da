"""The time travel commands ``recording.read`` and ``recording.overview``."""

from __future__ import annotations

from zkbridge.history.frame_recorder import FrameRecorder
from zkbridge.protocol import calls
from zkbridge.protocol.recording import EncodedSegment, Overview, ReadOverview, ReadSegment
from zkbridge.runtime.dispatcher import Dispatcher


class PlaybackCommands:
    """Serve the recorded topic updates (frames) that time travel plays back."""

    def __init__(self, recorder: FrameRecorder) -> None:
        self._recorder = recorder

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.RECORDING_READ, self.read)
        dispatcher.register(calls.RECORDING_OVERVIEW, self.overview)

    async def read(self, request: ReadSegment) -> EncodedSegment:
        return await self._recorder.read(request.at)

    async def overview(self, request: ReadOverview) -> Overview:
        return await self._recorder.overview(request)
