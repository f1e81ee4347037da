"""Decide when the mirror must leave the servers alone for a while. This module performs no I/O.

The mirror waits without a connection. A wait is therefore like any outage: no server queues events, the last known
state and the history stay readable, a standby takes over, and the next load reports what has changed.
"""

from __future__ import annotations

import math
import time
from collections import deque
from collections.abc import Callable
from typing import NamedTuple

from zkbridge.common.backoff import Backoff
from zkbridge.protocol.base import ErrorInfo

LARGE_RELOAD_BYTES = 10_000_000
MAX_LARGE_RELOADS = 5
RELOAD_PERIOD_SECONDS = 600.0
MIN_RELOAD_WAIT_SECONDS = 15.0

MAX_BACKLOG_BYTES = 32_000_000
MIN_BACKLOG_WAIT_SECONDS = 5.0

MAX_WAIT_SECONDS = 300.0
# The waits start over once none has been needed for this long.
CALM_SECONDS = 300.0


class Wait(NamedTuple):
    seconds: float
    reason: ErrorInfo


class Waits:
    """Count reloads and backlogs.

    Args:
        limits_reloads: False in the lab, where faults are frequent and intended.
    """

    def __init__(self, *, limits_reloads: bool = True, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._limits_reloads = limits_reloads
        self._monotonic = monotonic
        self._load_count = 0
        self._load_bytes = 0
        self._large_reloads: deque[float] = deque(maxlen=MAX_LARGE_RELOADS)
        self._reload_backoff = Backoff(MIN_RELOAD_WAIT_SECONDS, MAX_WAIT_SECONDS)
        self._backlog_backoff = Backoff(MIN_BACKLOG_WAIT_SECONDS, MAX_WAIT_SECONDS)
        self._wait_ends_at = -math.inf

    def add_loaded_bytes(self, size_bytes: int) -> None:
        """Count a reply. A reload that never finishes costs the servers as well."""
        if self._load_count > 1 and self._load_bytes <= LARGE_RELOAD_BYTES < self._load_bytes + size_bytes:
            self._large_reloads.append(self._monotonic())
        self._load_bytes += size_bytes

    def begin_load(self) -> Wait | None:
        """Return the wait that must precede a load of the tree, or None if it may start."""
        self._forget_if_calm()
        recent_count = sum(self._monotonic() - at < RELOAD_PERIOD_SECONDS for at in self._large_reloads)
        is_frequent = recent_count == MAX_LARGE_RELOADS or self._reload_backoff.has_failed
        was_large = self._load_bytes > LARGE_RELOAD_BYTES
        self._load_bytes = 0
        self._load_count += 1
        if not (self._limits_reloads and is_frequent and was_large):
            return None
        hint = "Its log lists the lost connections. Bursts of changes cause reloads too."
        return self._wait(self._reload_backoff, "frequent-reloads", "The whole tree was reloaded too often", hint)

    def check_backlog(self, estimated_bytes: float) -> Wait | None:
        """Return a wait if the server holds too many watch events for this connection."""
        if estimated_bytes < MAX_BACKLOG_BYTES:
            return None
        self._forget_if_calm()
        cause = f"An estimated {estimated_bytes / 1e6:,.0f} MB of watch events were queued in the server's heap"
        hint = "Run Zooscope closer to the servers, add a chroot, or use on-demand mode."
        return self._wait(self._backlog_backoff, "watch-backlog", cause, hint)

    def _forget_if_calm(self) -> None:
        if self._monotonic() - self._wait_ends_at > CALM_SECONDS:
            self._reload_backoff.reset()
            self._backlog_backoff.reset()

    def _wait(self, backoff: Backoff, code: str, cause: str, hint: str) -> Wait:
        seconds = backoff.fail()
        self._wait_ends_at = self._monotonic() + seconds
        message = f"{cause}, so Zooscope has disconnected for {seconds:g} s to protect the servers."
        return Wait(seconds, ErrorInfo(code, message, hint))
