"""Decides what each hub gets next: a snapshot or a delta of each topic. Pure.

The writer of a hub asks `HubSubscriptions` for frames when it can send. So a slow hub gets fewer and newer frames, and
delays nobody. Each value is computed once for all hubs (`Values`).
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from math import inf
from operator import itemgetter
from typing import Any

import msgspec

from zkbridge.protocol.base import Ms, Problem
from zkbridge.protocol.frames import Delta, ErrorFrame, Snapshot
from zkbridge.protocol.patch import Json, create_patch
from zkbridge.protocol.topics import InvalidTopicError, Topic, parse_topic
from zkbridge.runtime.topics import TopicSource

INTERVAL = 50.0
"""ms between two frames of one topic to one hub, so there are 20 a second. The first frame after a pause is sent at
once. Later frames of all topics are sent together, so that a page draws only once."""

BUDGET = 0.01
"""Seconds after which `HubSubscriptions.step` leaves the rest for the next call."""

LEAST = 0.0001
"""Topics that need less work than this, in seconds, are treated as equal."""

logger = logging.getLogger(__name__)

Frame = Snapshot | Delta | ErrorFrame


class Computed(msgspec.Struct, frozen=True):
    """A value as JSON objects, or the problem if it could not be computed."""

    stamp: int
    json: Json
    trouble: Problem | None = None


class Values:
    """The latest value of each topic that any hub has, computed once for each stamp. ``released`` is called when the
    last hub has ended a topic. Nothing is sent before the topic is ``ready``."""

    def __init__(
        self,
        source: TopicSource,
        released: Callable[[Topic], None] = lambda topic: None,
        ready: Callable[[Topic], bool] = lambda topic: True,
    ) -> None:
        self._source = source
        self._released = released
        self.ready = ready
        self.computed: Callable[[Topic, Computed, Ms], None] = lambda topic, found, now: None
        """Is told of each new value. It must not raise."""
        self._latest: dict[str, Computed] = {}
        self._hubs: dict[str, int] = {}
        self._seqs = 0

    def seq(self) -> int:
        """The seq for a new snapshot. It is higher than that of any topic of this source so far."""
        self._seqs += 1
        return self._seqs

    def used(self, seq: int) -> None:
        self._seqs = max(self._seqs, seq)

    def stamp(self, topic: Topic) -> int:
        return self._source.stamp(topic)

    def latest(self, topic: Topic, now: Ms) -> Computed:
        """The current value. If it cannot be computed, this is logged and reported, and tried again when the stamp
        rises."""
        stamp = self._source.stamp(topic)
        found = self._latest.get(topic.key)
        if found is None or found.stamp != stamp:
            try:
                json: Any = msgspec.to_builtins(self._source.value(topic, now))
                found = Computed(stamp, json)
            except InvalidTopicError as bad:
                found = Computed(stamp, {}, bad.problem)
            except Exception:
                logger.exception("Cannot compute topic %s", topic.key[:200])
                words = f"Zooscope could not compute the topic {topic.key[:200]!r}."
                found = Computed(stamp, {}, Problem("failed", words, "See the bridge's log for details."))
            self._latest[topic.key] = found
            self.computed(topic, found, now)
        return found

    def forget(self, topic: Topic) -> None:
        """Drop the value of a topic that no hub has."""
        if topic.key not in self._hubs:
            self._latest.pop(topic.key, None)

    def hold(self, topic: Topic) -> None:
        self._hubs[topic.key] = self._hubs.get(topic.key, 0) + 1

    def release(self, topic: Topic) -> None:
        """A hub has ended this topic. If it was the last one, the value is dropped."""
        self._hubs[topic.key] -= 1
        if not self._hubs[topic.key]:
            del self._hubs[topic.key]
            self._latest.pop(topic.key, None)
            self._released(topic)


class _Subscription:
    """What one hub has of one topic. ``sent`` None: a snapshot is due."""

    __slots__ = ("due", "epoch", "joined", "sent", "seq", "since", "stamp", "took", "topic", "turn")

    def __init__(self, topic: Topic, turn: int) -> None:
        self.topic, self.turn = topic, turn
        self.since: Ms | None = None
        """When it was first seen to wait for a frame, None while it does not."""
        self.took = 0.0
        """Seconds of work that its last frame was."""
        self.sent: Json | None = None
        self.joined = False
        """Whether somebody has come who lacks the value that others have."""
        self.stamp = -1
        self.epoch = -1
        self.seq = 0
        self.due: Ms = 0


class HubSubscriptions:
    """The subscriptions of one hub. Call `close` when the hub disconnects. ``clock`` counts seconds of work."""

    def __init__(self, values: Values, clock: Callable[[], float] = lambda: 0.0) -> None:
        self._values, self._clock = values, clock
        self._subscriptions: dict[str, _Subscription] = {}

    def __bool__(self) -> bool:
        """Whether there are any."""
        return bool(self._subscriptions)

    def subscribe(self, key: str, turn: int = 0) -> None:
        """Start a topic, or start it again with a new snapshot. With another ``turn``, change only that. Raise
        `InvalidTopicError` if there is no such topic. The hub itself limits how many topics it has."""
        known = self._subscriptions.get(key)
        if known is not None and known.turn != turn:
            known.turn = turn
            return
        if known is not None:
            known.sent, known.stamp, known.due = None, -1, 0
            return
        topic = parse_topic(key)
        self._values.hold(topic)
        self._subscriptions[topic.key] = _Subscription(topic, turn)

    def join(self, key: str, turn: int = 0) -> None:
        """Start a topic that several hubs share. For a later one, its value is sent again with the same seq, by which
        the others know that they have it. The lowest ``turn`` counts. Raise `InvalidTopicError`."""
        known = self._subscriptions.get(key)
        if known is None:
            self.subscribe(key, turn)
        else:
            known.joined, known.stamp, known.turn = True, -1, min(known.turn, turn)

    def unsent(self, key: str) -> None:
        """The last frame of a topic was not sent. When the topic changes, a snapshot is due."""
        if key in self._subscriptions:
            self._subscriptions[key].sent = None

    def unsubscribe(self, key: str) -> None:
        gone = self._subscriptions.pop(key, None)
        if gone is not None:
            self._values.release(gone.topic)

    def close(self) -> None:
        for key in list(self._subscriptions):
            self.unsubscribe(key)

    def step(self, now: Ms, epoch: int) -> tuple[list[Frame], Ms | None]:
        """The frames to send now, and when to call this again for topics that have changed but must wait (None: after
        the next change). It works for about `BUDGET` seconds.

        A topic waits longer if its owner has many topics open, or if it is much work. So the topics of one person do
        not delay those of others, and each topic is sent in the end.
        """
        frames: list[Frame] = []
        again: Ms | None = None
        waiting: list[tuple[float, _Subscription]] = []
        for subscription in self._subscriptions.values():
            if subscription.epoch == epoch and subscription.stamp == self._values.stamp(subscription.topic):
                continue
            if not self._values.ready(subscription.topic):
                continue
            if now < subscription.due < now + 2 * INTERVAL:  # beyond it the clock was set back
                again = subscription.due if again is None else min(again, subscription.due)
                continue
            if subscription.since is None or subscription.since > now:
                subscription.since = now
            share = subscription.turn * max(subscription.took, LEAST)
            waiting.append(((now - subscription.since + INTERVAL) / share if share else inf, subscription))
        waiting.sort(key=itemgetter(0), reverse=True)
        began = at = self._clock()
        for _, subscription in waiting:
            if at > began + BUDGET:
                return frames, now
            subscription.since = None
            frame = self._frame(subscription, now, epoch)
            before, at = at, self._clock()
            subscription.took = at - before
            if subscription.joined and subscription.sent is not None and not isinstance(frame, Snapshot | ErrorFrame):
                frames += [frame] if frame is not None else []
                frame = Snapshot(subscription.topic.key, epoch, subscription.seq, subscription.sent)
            subscription.joined = False
            if frame is not None:
                subscription.due = _in_step(now + INTERVAL)
                frames.append(frame)
        return frames, again

    def _frame(self, subscription: _Subscription, now: Ms, epoch: int) -> Frame | None:
        topic = subscription.topic
        computed = self._values.latest(topic, now)
        if subscription.epoch != epoch:
            subscription.epoch, subscription.sent = epoch, None
        subscription.stamp = computed.stamp
        if computed.trouble is not None:
            return ErrorFrame(computed.trouble, topic.key)
        if subscription.sent is None:
            subscription.sent = computed.json
            subscription.seq = self._values.seq()
            return Snapshot(topic.key, epoch, subscription.seq, computed.json)
        patch = create_patch(subscription.sent, computed.json)
        subscription.sent = computed.json
        if not patch:
            return None
        subscription.seq += 1
        self._values.used(subscription.seq)
        return Delta(topic.key, epoch, subscription.seq, patch)


def _in_step(due: Ms) -> Ms:
    """The moment nearest to ``due`` at which all topics are due."""
    return round(due / INTERVAL) * INTERVAL
