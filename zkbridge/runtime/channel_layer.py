"""Publishes topics through Redis, each frame once for any number of web processes.

Each topic has a Redis channel of its own, so that Redis sends it only where it is shown. Redis may lose messages. So a
beat each second says which frame of each topic was the last, and web processes ask again for what they lack.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from redis.asyncio import Redis
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff
from redis.exceptions import RedisError

from zkbridge.protocol.base import Message, Ms
from zkbridge.protocol.frames import Delta, ErrorFrame, Published, Snapshot, get_redis_channel
from zkbridge.runtime.subscriptions import Values
from zkbridge.runtime.writer import Writer

PATIENCE = 2.0
"""Seconds that Redis may take for an answer."""

RETRY = 1.0

logger = logging.getLogger(__name__)


class Channel:
    """Publishes what hubs have subscribed to here. Call `run`. ``address`` is that of Redis, and may have a password.
    ``run_id`` is that of the bridge's `Hello`."""

    def __init__(
        self, address: str, run_id: str, values: Values, clock: Callable[[], Ms], epoch: Callable[[], int]
    ) -> None:
        self.writer = Writer(values, clock, epoch, self._beat, self._publish)
        self._run_id = run_id
        self._redis: Redis = Redis.from_url(
            address, socket_timeout=PATIENCE, socket_connect_timeout=PATIENCE, retry=Retry(NoBackoff(), 0)
        )
        self._hubs: dict[str, set[Writer]] = {}
        """Who has each topic."""
        self._last: dict[str, tuple[int, int]] = {}
        """The epoch and seq of each topic that was published since the last beat."""
        self._beats = 0

    def subscribe(self, topic: str, turn: int, hub: Writer) -> None:
        """Publish a topic, also for ``hub``. Its value is published once more, unless it is new. Raise `BadTopic`."""
        self.writer.subscriptions.join(topic, turn)
        self._hubs.setdefault(topic, set()).add(hub)
        self.writer.wake()

    def unsubscribe(self, topic: str, hub: Writer) -> None:
        hubs = self._hubs.get(topic, set())
        hubs.discard(hub)
        if not hubs and self._hubs.pop(topic, None) is not None:
            self.writer.subscriptions.unsubscribe(topic)

    def leave(self, hub: Writer) -> None:
        for topic in [topic for topic, hubs in self._hubs.items() if hub in hubs]:
            self.unsubscribe(topic, hub)

    async def run(self) -> None:
        """Ends only when it is canceled."""
        failing = False
        try:
            while True:
                try:
                    await self._redis.ping()
                    if failing:
                        logger.info("Resumed publishing through Redis")
                    failing = False
                    await self.writer.run()
                except (RedisError, OSError) as error:
                    if not failing:
                        logger.warning(
                            "Cannot publish through Redis (%s); web processes fall back to direct connections", error
                        )
                    failing = True
                except Exception:
                    logger.exception("Unexpected error while publishing through Redis")
                self._beats += 1  # frames were lost, and the gap tells web processes so
                await asyncio.sleep(RETRY)
        finally:
            await self._redis.aclose()

    def _beat(self) -> Message:
        self._beats += 1
        last, self._last = self._last, {}
        return Published(self._beats, last)

    async def _publish(self, frame: Message, text: bytes) -> None:
        topic = ""
        if isinstance(frame, ErrorFrame):  # it has no seq, by which a web process could see that it was lost
            for hub in self._hubs.get(frame.topic, ()):
                hub.say(frame)
            return
        if isinstance(frame, Snapshot | Delta):
            topic = frame.topic
            self._last[topic] = (frame.epoch, frame.seq)
        await self._redis.publish(get_redis_channel(self._run_id, topic), text)
