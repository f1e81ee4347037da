"""The state of one page in the hub: what it was sent, what it has acknowledged, and how much more it can get. No
I/O."""

from __future__ import annotations

import asyncio
from collections import Counter, deque
from collections.abc import Awaitable, Callable, Coroutine, Generator, Iterator
from contextlib import contextmanager
from typing import Any, Literal

from dashboard.accounts import permissions, viewers
from dashboard.core.sharing import Claimant
from dashboard.live.bridge_connection import CallFailed

OTHER = "other"


class HubCounters:
    """What a hub has done since its process began. These numbers only increase."""

    def __init__(self) -> None:
        self.frames = 0
        self.bytes = 0
        """Bytes of all frames that were sent to pages."""
        self.fell_behind = 0
        """How many times a page fell behind. It then gets no frames of topics until it has caught up."""
        self.closed_as_slow = 0
        """Pages that were closed because they stopped reading."""
        self.calls: Counter[tuple[str, str]] = Counter()
        """Calls by method and result. The result is 'ok' or the code of the problem."""

    @contextmanager
    def count_call(self, method: str) -> Iterator[None]:
        """Count a call by its result."""
        outcome = "unknown"
        try:
            yield
            outcome = "ok"
        except CallFailed as failed:
            outcome = failed.problem.code
            raise
        finally:
            self.calls[method, outcome] += 1


MAX_UNACKED_FRAMES = 64
MAX_UNACKED_BYTES = 512 * 1024
"""Frames and bytes that can be unacknowledged. With more, the page is behind, and gets no more frames of topics."""

CAUGHT_UP_FRAMES = 8
"""A page that was behind has caught up when only this many frames are unacknowledged."""

Send = Callable[[str], Coroutine[Any, Any, None]]


class BrowserConnection:
    """The frames for one page, in order. ``send`` and ``close`` belong to the consumer, which must also await `run`.

    The hub calls `push`, which never waits. It writes at once if ``send`` does not wait, which is always true with
    daphne. So a frame for a thousand pages does not wake a thousand tasks. `run` does the rest. ``missed`` has the
    topics of which a page that is behind has missed a frame.
    """

    role: Literal["", "viewer", "operator", "admin"] = ""
    user = ""
    address = ""
    permission_names: tuple[str, ...] = ()
    read_only = False
    clusters: frozenset[str] = frozenset()
    """The names of all clusters that its user may look at."""

    def __init__(self, send: Send, close: Callable[[int, str], Awaitable[None]]) -> None:
        self.counters = HubCounters()
        """The counters of the hub, once the page has joined."""
        self.topics: set[str] = set()
        self.missed_topics: set[str] = set()
        self.behind_since: float | None = None
        self.close_code: tuple[int, str] | None = None
        self._send = send
        self._close = close
        self._outbox: deque[str] = deque()
        self._waiting: _Begun | None = None
        self._failure: Exception | None = None
        self._sizes: deque[int] = deque()
        self._bytes = 0
        self._sent = 0
        self._acked = 0
        self._owes_since = 0.0
        self._wake = asyncio.Event()

    @property
    def claimant(self) -> Claimant:
        return viewers.get_quota_identity(
            self.user, self.address, can_act=not permissions.READ_PERMISSIONS.issuperset(self.permission_names)
        )

    def push(self, text: str, now: float) -> None:
        """Write a frame, or queue it, whatever the page has acknowledged."""
        if not self._sizes:
            self._owes_since = now
        self._sent += 1
        self.counters.frames += 1
        self.counters.bytes += len(text) if text.isascii() else len(text.encode())
        self._sizes.append(len(text))
        self._bytes += len(text)
        self._outbox.append(text)
        self._write()
        if self.behind_since is None and (len(self._sizes) > MAX_UNACKED_FRAMES or self._bytes > MAX_UNACKED_BYTES):
            self.behind_since = now
            self.counters.fell_behind += 1

    def ack(self, frame_count: int, now: float) -> bool:
        """Store an acknowledgement. True if the page was behind and has caught up, so that it needs new snapshots.

        Raise ValueError if the count is not possible.
        """
        if not self._acked <= frame_count <= self._sent:
            raise ValueError(
                f"cannot acknowledge {frame_count} frames: {self._sent} were sent and {self._acked} acknowledged"
            )
        for _ in range(frame_count - self._acked):
            self._bytes -= self._sizes.popleft()
        if frame_count > self._acked:
            self._owes_since = now
        self._acked = frame_count
        if self.behind_since is not None and len(self._sizes) <= CAUGHT_UP_FRAMES:
            self.behind_since = None
            return True
        return False

    def seconds_without_ack(self, now: float) -> float:
        """For how many seconds the page has had frames to acknowledge, and has acknowledged none."""
        return now - self._owes_since if self._sizes else 0.0

    def close(self, code: int, reason: str) -> None:
        """Close the socket after the waiting frames. The first reason counts."""
        if self.close_code is None:
            self.close_code = (code, reason)
            self._wake.set()

    async def run(self) -> None:
        """Write what waits until `close` or cancellation. Raise what ``send`` raised."""
        while True:
            if self._waiting is not None:
                await self._waiting
                self._waiting = None
                self._write()
            elif self._failure is not None:
                raise self._failure
            elif self.close_code is not None:
                await self._close(*self.close_code)
                return
            else:
                self._wake.clear()
                await self._wake.wait()

    def _write(self) -> None:
        """Write frames until ``send`` would have to wait."""
        while self._outbox and self._waiting is None and self._failure is None:
            sending = self._send(self._outbox.popleft())
            try:
                self._waiting = _Begun(sending, sending.send(None))
            except StopIteration:
                continue
            except Exception as failure:
                self._failure = failure
            self._wake.set()


class _Begun:
    """Continue a coroutine that was started outside a task, and that waits for ``future``."""

    def __init__(self, coroutine: Coroutine[Any, Any, None], future: Any) -> None:
        self._coroutine = coroutine
        self._future = future

    def __await__(self) -> Generator[Any, Any, None]:
        try:
            while True:
                yield self._future
                self._future = self._coroutine.send(None)
        except StopIteration:
            pass
        finally:
            self._coroutine.close()
