"""Hears the topics that a bridge publishes through Redis for all web processes (`zkbridge.runtime.channel_layer`)."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

import msgspec
from redis.asyncio import Redis
from redis.asyncio.client import PubSub
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff
from redis.exceptions import RedisError

from zkbridge.protocol.frames import HEARTBEAT_TIMEOUT_SECONDS, Delta, Published, Snapshot, get_redis_channel

PATIENCE = 2.0
"""Seconds that Redis may take for an answer."""

RETRY = 2.0

logger = logging.getLogger(__name__)

_decoder = msgspec.json.Decoder(Published | Snapshot | Delta)


class Interrupted(Exception):
    """Raised if nothing comes, or if a beat is missing."""


class Channel:
    """Hears what a bridge publishes. ``run_id`` is that of its `Hello`, and ``address`` that of Redis.

    ``on_frame(frame, text)`` gets the frames of the topics of `join`. ``ask(topic)`` must ask the bridge to publish a
    topic, or to send its whole value again. ``on_turn`` is called when ``heard`` has changed. Then no topic is joined.
    """

    def __init__(
        self,
        address: str,
        run_id: str,
        on_frame: Callable[[Snapshot | Delta, str], None],
        ask: Callable[[str], None],
        on_turn: Callable[[], None],
    ) -> None:
        self.heard = False
        """Whether beats come."""
        self._address, self._run_id = address, run_id
        self._on_frame, self._ask, self._on_turn = on_frame, ask, on_turn
        self._topics: set[str] = set()
        self._places: dict[str, tuple[int, int]] = {}
        """The epoch and seq of each topic whose whole value has come."""
        self._orders: asyncio.Queue[tuple[str, bool]] = asyncio.Queue()
        """Topics to begin or to end at Redis."""

    def has(self, topic: str) -> bool:
        """Whether the value of this topic came through Redis."""
        return topic in self._places

    def join(self, topic: str) -> None:
        """Begin a topic, or ask for its whole value again."""
        self._topics.add(topic)
        self._places.pop(topic, None)
        self._orders.put_nowait((topic, True))

    def leave(self, topic: str) -> None:
        if topic in self._topics:
            self._topics.remove(topic)
            self._places.pop(topic, None)
            self._orders.put_nowait((topic, False))

    async def run(self) -> None:
        """Ends only when it is cancelled."""
        said = ""
        while True:
            redis = Redis.from_url(
                self._address, socket_timeout=PATIENCE, socket_connect_timeout=PATIENCE, retry=Retry(NoBackoff(), 0)
            )
            why = "unexpected error"
            try:
                async with redis, redis.pubsub() as pubsub:
                    await self._hear(pubsub)
            except (RedisError, OSError, Interrupted, msgspec.DecodeError) as error:
                why = str(error)
            except Exception:
                logger.exception("Unexpected error in the Redis subscription")
            if self.heard or why != said:
                logger.warning("Redis is unavailable; receiving updates directly from the bridge: %s", why)
            said = why
            if self.heard:
                self._turn(False)
            await asyncio.sleep(RETRY)

    def _turn(self, heard: bool) -> None:
        self.heard = heard
        if not heard:
            self._topics.clear()
            self._places.clear()
            self._orders = asyncio.Queue()
        self._on_turn()

    async def _hear(self, pubsub: PubSub) -> None:
        await pubsub.subscribe(get_redis_channel(self._run_id))
        ordering, beats = asyncio.create_task(self._order(pubsub)), 0
        try:
            while True:
                message = await pubsub.get_message(timeout=HEARTBEAT_TIMEOUT_SECONDS)
                if message is None:
                    raise Interrupted(f"no messages for {HEARTBEAT_TIMEOUT_SECONDS:g} s")
                topic = message["channel"].decode().removeprefix(get_redis_channel(self._run_id))
                if message["type"] == "subscribe" and topic in self._topics:
                    self._ask(topic)  # only now would its value come here
                elif message["type"] == "message":
                    frame = _decoder.decode(message["data"])
                    if isinstance(frame, Published):
                        if beats and frame.number != beats + 1:
                            raise Interrupted("messages were lost")
                        beats = frame.number
                        self._take_beat(frame)
                    elif topic in self._topics:
                        self._take(frame, message["data"].decode())
        finally:
            ordering.cancel()

    async def _order(self, pubsub: PubSub) -> None:
        """If this fails, reading does too."""
        while True:
            topic, begins = await self._orders.get()
            await (pubsub.subscribe if begins else pubsub.unsubscribe)(get_redis_channel(self._run_id, topic))

    def _take_beat(self, beat: Published) -> None:
        if not self.heard:
            logger.info("Receiving updates through Redis")
            self._turn(True)
        for topic, place in beat.last.items():
            if topic in self._topics and self._places.get(topic) != place:
                self.join(topic)

    def _take(self, frame: Snapshot | Delta, text: str) -> None:
        place, known = (frame.epoch, frame.seq), self._places.get(frame.topic)
        # A whole value may be meant for another web process, and changes may come before the whole value.
        if known != place and (known is not None or isinstance(frame, Snapshot)):
            self._places[frame.topic] = place
            self._on_frame(frame, text)
