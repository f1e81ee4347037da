"""The time travel commands ``recording.read`` and ``recording.overview``."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from zkbridge.history.frame_recorder import FrameRecorder
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.recording import MAX_OVERVIEW_BUCKETS, EncodedSegment, Overview, ReadOverview, ReadSegment
from zkbridge.znodes.commands import Handler, Params, read_params


class PlaybackCommands:
    """Serve recorded frames. ``recheck_acls`` detects newly protected znodes, so that their frames are withheld."""

    def __init__(self, recorder: FrameRecorder, recheck_acls: Callable[[], Awaitable[object]]) -> None:
        self._recheck_acls = recheck_acls
        self._recorder = recorder
        self.calls: dict[str, Handler] = {"recording.read": self.read, "recording.overview": self.overview}

    async def read(self, params: Params) -> EncodedSegment:
        await self._recheck_acls()
        return await self._recorder.read(read_params(params, ReadSegment).at)

    async def overview(self, params: Params) -> Overview:
        request = read_params(params, ReadOverview)
        if not 1 <= request.parts <= MAX_OVERVIEW_BUCKETS:
            raise CommandError("bad-request", f"The number of parts must be from 1 to {MAX_OVERVIEW_BUCKETS:,}.")
        return await self._recorder.overview(request)
