"""Queue the notifications for one receiver, and deliver them at least once.

The most severe notification goes first, but those about one problem stay in order. Delivery never blocks the bridge or
another receiver: the queue is bounded, and each attempt has a timeout.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections import Counter
from collections.abc import Callable, Container, Sequence

from msgspec.structs import replace

from zkbridge.notifications.messages import Notification
from zkbridge.notifications.receivers import Failure, Receiver
from zkbridge.protocol.alerts import Delivery
from zkbridge.protocol.backoff import Backoff, add_jitter
from zkbridge.protocol.base import Ms
from zkbridge.protocol.problems import SEVERITIES
from zkbridge.runtime.signals import Signal

MAX_QUEUED_NOTIFICATIONS = 1_000

# If more notifications of one kind are waiting, they are sent as one message.
MAX_SEPARATE_NOTIFICATIONS = 10

INITIAL_RETRY_DELAY_SECONDS = 1.0
MAX_RETRY_DELAY_SECONDS = 60.0

# How long a standby bridge keeps a notification, in case the sender has failed without the election showing it yet.
STANDBY_RETENTION_MS: Ms = 60_000.0

logger = logging.getLogger(__name__)


class Outbox:
    """The queue and the delivery state of one receiver.

    Attributes:
        changed: Sent when `delivery` or `list_unresolved` may have changed.
        announced: The last firing notification of each problem that this bridge has sent and not yet resolved. A
            receiver may hold an open alert for each, so their resolutions are sent separately, even on standby.
    """

    def __init__(self, receiver: Receiver) -> None:
        self.receiver = receiver
        self.changed: Signal[[]] = Signal()
        self.announced: dict[str, Notification] = {}
        self._queue: list[Notification] = []
        self._is_standby = False
        self._wake = asyncio.Event()
        self._delivery = Delivery("unknown")

    @property
    def delivery(self) -> Delivery:
        return replace(self._delivery, queued=len(self._list_sendable()))

    def list_unresolved(self) -> dict[str, Notification]:
        """Return `announced`, with the queued resolution in place of each problem that has one."""
        return self.announced | {item.problem: item for item in self._queue if item.problem in self.announced}

    def update(
        self, notifications: Sequence[Notification], known_problems: Container[str], is_standby: bool, now_ms: Ms
    ) -> None:
        """Queue notifications, and forget the problems that have vanished without being resolved.

        A problem vanishes if it is about a znode that Zooscope may no longer read.
        """
        before = (self._queue, self.announced, self._is_standby)
        was_idle = not self._list_sendable()
        self._is_standby = is_standby
        latest_ids = {item.problem: item.id for item in self._queue}
        queue = [*self._queue, *(item for item in notifications if item.id != latest_ids.get(item.problem))]
        resolved = {item.problem for item in queue if item.state == "resolved"}
        self.announced = {key: item for key, item in self.announced.items() if key in known_problems or key in resolved}
        queue = [item for item in queue if item.problem in known_problems or item.problem in resolved]
        if is_standby:
            owed = resolved & self.announced.keys()
            cutoff_ms = now_ms - STANDBY_RETENTION_MS
            queue = [item for item in queue if item.at > cutoff_ms or item.problem in owed]
        self._queue = self._drop_excess(queue)
        if self._list_sendable() and (was_idle or any(item.severity == "critical" for item in notifications)):
            self._wake.set()
        if before != (self._queue, self.announced, self._is_standby):
            self.changed.send()

    def restore(self, unresolved: dict[str, Notification]) -> None:
        """Continue with the result of `list_unresolved` from the previous run."""
        self.announced = unresolved | self.announced
        self._queue[:0] = [item for item in unresolved.values() if item.state == "resolved"]
        self._wake.set()

    async def run(self, clock: Callable[[], Ms]) -> None:
        """Deliver notifications until canceled."""
        backoff = Backoff(INITIAL_RETRY_DELAY_SECONDS, MAX_RETRY_DELAY_SECONDS)
        while True:
            self._wake.clear()
            batch = self._select_batch()
            if not batch:
                await self._wake.wait()
            elif await self._deliver(batch, clock()):
                backoff.reset()
            else:
                with contextlib.suppress(TimeoutError):  # A new critical notification ends the delay.
                    async with asyncio.timeout(add_jitter(backoff.fail())):
                        await self._wake.wait()

    async def send(self, notification: Notification, now_ms: Ms) -> Failure | None:
        """Try once to deliver a notification, bypassing the queue, and record the outcome."""
        failure = await self.receiver.send(notification)
        previous = self._delivery
        if failure is None:
            if previous.state == "failing":
                logger.info("Notifications reach %s again", self.receiver.name)
            self._delivery = replace(previous, state="ok", since=None)
        else:
            if (previous.state, previous.error) != ("failing", failure.error):
                logger.warning("Cannot notify %s: %s", self.receiver.name, failure.error)
            self._delivery = replace(previous, state="failing", since=previous.since or now_ms, error=failure.error)
        self.changed.send()
        return failure

    async def _deliver(self, batch: list[Notification], now_ms: Ms) -> bool:
        """Send a batch as one message. Return False if it must be retried."""
        first = batch[0]
        failure = await self.send(replace(first, omitted=len(batch) - 1), now_ms)
        if failure is not None and not failure.is_permanent:
            return False
        if failure is not None:
            self._count_dropped(len(batch))
        if first.state == "resolved":
            self.announced.pop(first.problem, None)
        elif failure is None:
            self.announced[first.problem] = first
        sent = set(batch)
        self._queue = [item for item in self._queue if item not in sent]
        self.changed.send()
        return True

    def _list_sendable(self) -> list[Notification]:
        if not self._is_standby:
            return self._queue
        resolved = {item.problem for item in self._queue if item.state == "resolved"}
        return [item for item in self._queue if item.problem in resolved and item.problem in self.announced]

    def _select_batch(self) -> list[Notification]:
        """Return the next notification, followed by those that it stands for."""
        sendable = self._list_sendable()
        if not sendable:
            return []
        oldest_by_problem: dict[str, Notification] = {}
        for item in sendable:
            oldest_by_problem.setdefault(item.problem, item)
        most_urgent = max(sendable, key=lambda item: (item.state == "firing", SEVERITIES.index(item.severity)))
        first = oldest_by_problem[most_urgent.problem]
        similar = [
            item
            for item in oldest_by_problem.values()
            if (item.alert, item.state, item.severity) == (first.alert, first.state, first.severity)
            and item is not first
            and item.problem not in self.announced
        ]
        return [first, *similar] if len(similar) >= MAX_SEPARATE_NOTIFICATIONS else [first]

    def _drop_excess(self, queue: list[Notification]) -> list[Notification]:
        """Cut the queue to its limit. The least severe notifications go first, from the check that has the most."""
        excess = len(queue) - MAX_QUEUED_NOTIFICATIONS
        if excess <= 0:
            return queue
        self._count_dropped(excess)
        counts: Counter[str] = Counter()
        ranks = {}
        # Count from the newest, so that a resolution outlasts the firing notification before it.
        for item in reversed(queue):
            counts[item.alert] += 1
            ranks[item] = (SEVERITIES.index(item.severity), -counts[item.alert])
        dropped = set(sorted(queue, key=ranks.__getitem__)[:excess])
        return [item for item in queue if item not in dropped]

    def _count_dropped(self, count: int) -> None:
        self._delivery = replace(self._delivery, dropped=self._delivery.dropped + count)
