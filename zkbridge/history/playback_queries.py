"""The calls ``recording.read`` and ``recording.overview``: what pages showed at earlier moments."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from zkbridge.history.frame_recorder import Recording
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.recording import MAX_OVERVIEW_BUCKETS, EncodedSegment, Overview, ReadOverview, ReadSegment
from zkbridge.znodes.commands import Handler, Params, read_params


class RecordingCommands:
    """``calls`` by method. ``recheck_acls`` notices protected znodes, so that their frames are withheld first."""

    def __init__(self, recording: Recording, recheck_acls: Callable[[], Awaitable[object]]) -> None:
        self._recheck_acls = recheck_acls
        self._recording = recording
        self.calls: dict[str, Handler] = {"recording.read": self.read, "recording.overview": self.overview}

    async def read(self, params: Params) -> EncodedSegment:
        await self._recheck_acls()
        return await self._recording.read(read_params(params, ReadSegment).at)

    async def overview(self, params: Params) -> Overview:
        wanted = read_params(params, ReadOverview)
        if not 1 <= wanted.parts <= MAX_OVERVIEW_BUCKETS:
            raise CommandError("bad-request", f"The number of parts must be from 1 to {MAX_OVERVIEW_BUCKETS:,}.")
        return await self._recording.overview(wanted)
