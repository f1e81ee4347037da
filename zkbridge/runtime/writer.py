"""Computes and sends what one receiver gets: answers, a beat each second, and the frames of its topics."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from collections import deque
from collections.abc import Awaitable, Callable

import msgspec

from zkbridge.protocol.base import Message, Ms, Problem
from zkbridge.protocol.frames import MAX_BRIDGE_FRAME_BYTES, Delta, ErrorFrame, Result, Snapshot
from zkbridge.runtime.subscriptions import HubSubscriptions, Values

BEAT = 1.0

logger = logging.getLogger(__name__)

_encoder = msgspec.json.Encoder()


class Writer:
    """Call `run`, and `wake` after every change. ``sink`` sends a frame, which it gets as a value and encoded.
    Frames are computed only when it has sent those before. So a receiver that stops reading costs one batch of frames,
    and delays nobody."""

    def __init__(
        self,
        values: Values,
        clock: Callable[[], Ms],
        epoch: Callable[[], int],
        beat: Callable[[], Message],
        sink: Callable[[Message, bytes], Awaitable[None]],
    ) -> None:
        self._changed = asyncio.Event()
        self.subscriptions = HubSubscriptions(values, time.thread_time)
        self.outgoing: deque[Message] = deque()
        self._clock, self._epoch, self._beat, self._sink = clock, epoch, beat, sink

    def wake(self) -> None:
        """A topic may have changed: check at once."""
        if self.subscriptions:
            self._changed.set()

    def say(self, frame: Message) -> None:
        """Send this before anything else."""
        self.outgoing.append(frame)
        self._changed.set()

    async def run(self) -> None:
        """Ends only with an exception of the sink."""
        loop = asyncio.get_running_loop()
        beat = loop.time()
        while True:
            self._changed.clear()
            while self.outgoing:
                await self._send(self.outgoing.popleft())
            if loop.time() >= beat:
                await self._send(self._beat())
                beat = loop.time() + BEAT
            began = time.thread_time()
            frames, again = self.subscriptions.step(self._clock(), self._epoch())
            took = time.thread_time() - began
            for frame in frames:
                await self._send(frame)
            await asyncio.sleep(took)  # half of the time is for all else that the bridge does
            wait = beat - loop.time()
            if again is not None:
                wait = min(wait, (again - self._clock()) / 1000)
            if wait > 0 and not self.outgoing:
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(wait):
                        await self._changed.wait()

    async def _send(self, frame: Message) -> None:
        text = _encoder.encode(frame)
        if len(text) > MAX_BRIDGE_FRAME_BYTES:  # the hub would close the connection
            size = f"has {len(text):,} bytes, but the limit is {MAX_BRIDGE_FRAME_BYTES:,}."
            if isinstance(frame, Result):
                frame = Result(frame.id, problem=Problem("too-large", f"The response {size}", "Request less data."))
            elif isinstance(frame, Snapshot | Delta):
                self.subscriptions.unsent(frame.topic)
                # With this code the hub keeps the topic, which may be shorter later.
                frame = ErrorFrame(Problem("failed", f"The topic {frame.topic[:200]!r} {size}"), frame.topic)
            text = _encoder.encode(frame)
        await self._sink(frame, text)
