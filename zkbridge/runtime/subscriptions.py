"""Decide which snapshots and deltas each hub receives next. This module performs no I/O.

Frames for a hub are computed only when its connection is ready to send them. This provides backpressure: a slow hub
skips intermediate values and does not delay other hubs. `TopicCache` computes each value once for all hubs.

A topic's "revision" is a counter that increases whenever the topic's value may have changed.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import dataclass
from operator import itemgetter
from typing import Any

import msgspec

from zkbridge.protocol.abbreviation import abbreviate_json
from zkbridge.protocol.base import ErrorInfo, Ms
from zkbridge.protocol.frames import Delta, ErrorFrame, Snapshot
from zkbridge.protocol.patch import Json, create_patch
from zkbridge.protocol.topics import InvalidTopicError, Topic, parse_topic
from zkbridge.runtime.topics import TopicSource

# The minimum time between two frames of a topic. The first frame after a pause is sent at once. Later frames are
# aligned to multiples of this interval, so that a browser can render the updates of all topics together.
FRAME_INTERVAL_MS = 50.0

# After this much CPU time, `HubSubscriptions.step` leaves the remaining topics for its next call.
STEP_BUDGET_SECONDS = 0.01

# The scheduler assumes that computing a topic takes at least this long.
MIN_COST_SECONDS = 0.0001

# A lower priority number means that a topic is computed sooner. The scheduler clamps the number to this minimum,
# because topics with priority 0 would otherwise starve all other topics.
MIN_PRIORITY = 0.25

logger = logging.getLogger(__name__)

Frame = Snapshot | Delta | ErrorFrame


class ComputedValue(msgspec.Struct, frozen=True):
    """A topic's value as JSON objects, or the problem that prevented computing it."""

    revision: int
    json: Json
    problem: ErrorInfo | None = None


class TopicCache:
    """Cache the value of each subscribed topic until the topic's revision changes.

    Args:
        on_release: Called when a topic loses its last subscriber.
        ready: Returns whether a topic is ready to be sent.
    """

    def __init__(
        self,
        source: TopicSource,
        on_release: Callable[[Topic], None] = lambda topic: None,
        ready: Callable[[Topic], bool] = lambda topic: True,
    ) -> None:
        self._source = source
        self._on_release = on_release
        self.ready = ready
        # Called with each new value. It must not raise.
        self.on_computed: Callable[[Topic, ComputedValue, Ms], None] = lambda topic, entry, now: None
        self._latest: dict[str, ComputedValue] = {}
        self._subscriber_counts: dict[str, int] = {}
        self._last_seq = 0

    def next_seq(self) -> int:
        """Return a sequence number for a new snapshot. The number is higher than any that has been sent before."""
        self._last_seq += 1
        return self._last_seq

    def note_seq(self, seq: int) -> None:
        """Record a sequence number that a delta has used, so that later snapshots get a higher one."""
        self._last_seq = max(self._last_seq, seq)

    def revision(self, topic: Topic) -> int:
        return self._source.revision(topic)

    def latest(self, topic: Topic, now: Ms) -> ComputedValue:
        """Return the topic's current value.

        If the computation fails, the result has a ``problem``. The computation is retried when the revision changes.
        """
        revision = self._source.revision(topic)
        entry = self._latest.get(topic.key)
        if entry is None or entry.revision != revision:
            try:
                json: Any = msgspec.to_builtins(self._source.value(topic, now))
                # The `znode` topic holds the data and the ACL of one znode, which users edit and which must be exact.
                entry = ComputedValue(revision, json if topic.name == "znode" else abbreviate_json(json))
            except InvalidTopicError as error:
                entry = ComputedValue(revision, {}, error.problem)
            except Exception:
                logger.exception("Cannot compute topic %s", topic.key[:200])
                message = f"Zooscope could not compute the topic {topic.key[:200]!r}."
                entry = ComputedValue(revision, {}, ErrorInfo("failed", message, "See the bridge's log for details."))
            self._latest[topic.key] = entry
            self.on_computed(topic, entry, now)
        return entry

    def discard_unused(self, topic: Topic) -> None:
        """Drop a topic's value unless a hub subscribes to it."""
        if topic.key not in self._subscriber_counts:
            self._latest.pop(topic.key, None)

    def acquire(self, topic: Topic) -> None:
        self._subscriber_counts[topic.key] = self._subscriber_counts.get(topic.key, 0) + 1

    def release(self, topic: Topic) -> None:
        """Remove one subscriber. When the last subscriber is removed, drop the cached value."""
        self._subscriber_counts[topic.key] -= 1
        if not self._subscriber_counts[topic.key]:
            del self._subscriber_counts[topic.key]
            self._latest.pop(topic.key, None)
            self._on_release(topic)


@dataclass(slots=True)
class _Subscription:
    """One hub's subscription to one topic."""

    topic: Topic
    priority: int
    waiting_since: Ms | None = None
    cost_seconds: float = 0.0  # The CPU time that it took to build the last frame.
    sent: Json | None = None  # The last value sent, or None if the next frame must be a snapshot.
    has_new_subscriber: bool = False
    revision: int = -1
    epoch: int = -1
    seq: int = 0
    due_at: Ms = 0


class HubSubscriptions:
    """The subscriptions of one hub. Call `close` when the hub disconnects. ``clock`` returns CPU time in seconds."""

    def __init__(self, values: TopicCache, clock: Callable[[], float] = lambda: 0.0) -> None:
        self._values = values
        self._cpu_clock = clock
        self._subscriptions: dict[str, _Subscription] = {}

    def __bool__(self) -> bool:
        return bool(self._subscriptions)

    def subscribe(self, key: str, priority: int = 0) -> None:
        """Subscribe to a topic. Raise `InvalidTopicError` if the key is invalid.

        Subscribing again with a different priority only updates the priority. Subscribing again with the same priority
        requests a new snapshot. The number of topics is not limited here, because the hub enforces that limit.
        """
        subscription = self._subscriptions.get(key)
        if subscription is not None and subscription.priority != priority:
            subscription.priority = priority
            return
        if subscription is not None:
            subscription.sent = None
            subscription.revision = -1
            subscription.due_at = 0
            return
        topic = parse_topic(key)
        self._values.acquire(topic)
        self._subscriptions[topic.key] = _Subscription(topic, priority)

    def join(self, key: str, priority: int = 0) -> None:
        """Add a hub to a subscription that several hubs share. The lowest ``priority`` applies.

        If the topic already has a subscriber, a snapshot is sent for the new hub. The snapshot reuses the current
        sequence number, so that the other hubs can ignore it. Raise `InvalidTopicError` if the key is invalid.
        """
        subscription = self._subscriptions.get(key)
        if subscription is None:
            self.subscribe(key, priority)
        else:
            subscription.has_new_subscriber = True
            subscription.revision = -1
            subscription.priority = min(subscription.priority, priority)

    def mark_unsent(self, key: str) -> None:
        """Record that a topic's last frame was not sent, so that its next frame is a snapshot."""
        if key in self._subscriptions:
            self._subscriptions[key].sent = None

    def unsubscribe(self, key: str) -> None:
        subscription = self._subscriptions.pop(key, None)
        if subscription is not None:
            self._values.release(subscription.topic)

    def close(self) -> None:
        for key in list(self._subscriptions):
            self.unsubscribe(key)

    def has_changes(self, epoch: int) -> bool:
        """Return whether `step` has any topic to recompute."""
        return not all(self._is_current(subscription, epoch) for subscription in self._subscriptions.values())

    def step(self, now: Ms, epoch: int) -> tuple[list[Frame], Ms | None]:
        """Compute the frames that are due. Stop after about `STEP_BUDGET_SECONDS` of CPU time.

        A topic waits longer if it is expensive or if its user has many topics open, so that one user cannot delay the
        others. A topic moves up the queue the longer it waits, so no topic starves.

        Returns:
            The frames, and the time at which the next postponed topic is due. The time is None if no topic was
            postponed.
        """
        frames: list[Frame] = []
        next_due_at: Ms | None = None
        waiting: list[tuple[float, _Subscription]] = []
        for subscription in self._subscriptions.values():
            if self._is_current(subscription, epoch):
                continue
            if not self._values.ready(subscription.topic):
                continue
            # A due time more than two intervals ahead means that the clock was set back.
            if now < subscription.due_at < now + 2 * FRAME_INTERVAL_MS:
                next_due_at = subscription.due_at if next_due_at is None else min(next_due_at, subscription.due_at)
                continue
            if subscription.waiting_since is None or subscription.waiting_since > now:
                subscription.waiting_since = now
            weighted_cost = max(subscription.priority, MIN_PRIORITY) * max(subscription.cost_seconds, MIN_COST_SECONDS)
            waited_ms = now - subscription.waiting_since + FRAME_INTERVAL_MS
            waiting.append((waited_ms / weighted_cost, subscription))
        waiting.sort(key=itemgetter(0), reverse=True)
        started_at = self._cpu_clock()
        cpu_time = started_at
        for _, subscription in waiting:
            if cpu_time > started_at + STEP_BUDGET_SECONDS:
                return frames, now
            subscription.waiting_since = None
            frame = self._build_frame(subscription, now, epoch)
            previous_cpu_time = cpu_time
            cpu_time = self._cpu_clock()
            subscription.cost_seconds = cpu_time - previous_cpu_time
            if (
                subscription.has_new_subscriber
                and subscription.sent is not None
                and not isinstance(frame, Snapshot | ErrorFrame)
            ):
                # Existing subscribers need the delta, if there is one, and the new subscriber needs a snapshot.
                if frame is not None:
                    frames.append(frame)
                frame = Snapshot(subscription.topic.key, epoch, subscription.seq, subscription.sent)
            subscription.has_new_subscriber = False
            if frame is not None:
                subscription.due_at = _align_to_interval(now + FRAME_INTERVAL_MS)
                frames.append(frame)
        return frames, next_due_at

    def _is_current(self, subscription: _Subscription, epoch: int) -> bool:
        return subscription.epoch == epoch and subscription.revision == self._values.revision(subscription.topic)

    def _build_frame(self, subscription: _Subscription, now: Ms, epoch: int) -> Frame | None:
        topic = subscription.topic
        computed = self._values.latest(topic, now)
        if subscription.epoch != epoch:
            subscription.epoch = epoch
            subscription.sent = None
        subscription.revision = computed.revision
        if computed.problem is not None:
            return ErrorFrame(computed.problem, topic.key)
        if subscription.sent is None:
            subscription.sent = computed.json
            subscription.seq = self._values.next_seq()
            return Snapshot(topic.key, epoch, subscription.seq, computed.json)
        patch = create_patch(subscription.sent, computed.json)
        subscription.sent = computed.json
        if not patch:
            return None
        subscription.seq += 1
        self._values.note_seq(subscription.seq)
        return Delta(topic.key, epoch, subscription.seq, patch)


def _align_to_interval(due_at: Ms) -> Ms:
    return round(due_at / FRAME_INTERVAL_MS) * FRAME_INTERVAL_MS
