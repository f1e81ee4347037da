"""Send the bulk reads of the health scans, and limit their rate."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Any

from zkbridge.protocol.base import CommandError
from zkbridge.zookeeper.errors import CONNECTION_LOSS, NO_AUTH, NO_NODE, format_error_code
from zkbridge.zookeeper.requests import ZooKeeperRequest
from zkbridge.zookeeper.session import Session

# Both limits apply per server. For comparison, the bridge's initial load of the tree is over ten times as fast.
MAX_READS_PER_SECOND = 10_000
MAX_BYTES_PER_SECOND = 10_000_000


class ScanError(CommandError):
    """A scan cannot continue."""

    def __init__(self, message: str) -> None:
        super().__init__("failed", message, "Run the scan again when the servers are stable.")


class Throttle:
    """Limit the rate of reads by delaying each batch. Unlike a token bucket, it allows no burst after a pause."""

    def __init__(
        self,
        monotonic: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], Awaitable[None]] = asyncio.sleep,
        reads_per_second: float = MAX_READS_PER_SECOND,
    ) -> None:
        self._monotonic = monotonic
        self._sleep = sleep
        self._next_batch_at = 0.0
        self._reads_per_second = reads_per_second
        self._turn = asyncio.Lock()

    async def wait(self, read_count: int, size_bytes: int = 0) -> None:
        """Wait until a batch of this size may be sent."""
        async with self._turn:
            due_at = None
            while due_at != self._next_batch_at:  # `add_bytes` can postpone it.
                due_at = self._next_batch_at
                await self._sleep(max(0.0, due_at - self._monotonic()))
            duration_seconds = max(read_count / self._reads_per_second, size_bytes / MAX_BYTES_PER_SECOND)
            self._next_batch_at = self._monotonic() + duration_seconds

    def add_bytes(self, size_bytes: int) -> None:
        """Delay the next batch, because an earlier one has returned this much."""
        self._next_batch_at += size_bytes / MAX_BYTES_PER_SECOND


async def request_all(session: Session, requests: Sequence[ZooKeeperRequest]) -> list[Any]:
    """Send the requests together, and return one result per request.

    Each result is either the value of the reply or one of the error codes `NO_NODE` and `NO_AUTH`. No timeout is
    needed, because the session drops its connection when a reply is overdue.

    Raises:
        ScanError: A request failed with any other error.
    """
    replies: dict[int, tuple[Any, int]] = {}
    finished = asyncio.Event()

    def on_reply(index: int, value: Any, error: int) -> None:
        replies[index] = (value, error)
        if len(replies) == len(requests):
            finished.set()

    if requests:
        session.send_all([(request, partial(on_reply, index)) for index, request in enumerate(requests)])
        await finished.wait()
    results = []
    for index in range(len(requests)):
        value, error = replies[index]
        if error == CONNECTION_LOSS:
            raise ScanError(f"The connection to {session.server} was lost.")
        if error not in (0, NO_NODE, NO_AUTH):
            raise ScanError(f"{session.server} rejected a read: {format_error_code(error)}.")
        results.append(error or value)
    return results
