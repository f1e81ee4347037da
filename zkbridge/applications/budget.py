"""Limit the CPU time that evaluating applications takes from the bridge's event loop."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from zkbridge.protocol.base import Ms

# The fraction of wall-clock time that applications may use on average.
CPU_SHARE = 1 / 3
MAX_SLICE_MS = 100.0
# Every slice has at least this much time, so that a failover in a cheap application is shown at once even while an
# expensive application uses up the budget.
MIN_SLICE_MS = 10.0
# The minimum length of the first slice after the whole tree was read, when every application has to be evaluated.
RESCAN_SLICE_MS = 400.0
# When a slice runs too long, later slices are shortened to make up for it, by at most this much in total.
MAX_DEBT_MS = 2_000.0
# An application whose evaluation takes longer than this is expensive: it is evaluated last and has no minimum slice.
EXPENSIVE_MS = 5.0


class CpuBudget:
    """A token bucket of CPU time, spent in slices and shared among applications.

    A step that has started cannot be interrupted, so a slice can overrun by one step. Later slices are then shorter.

    Args:
        cpu_clock: Returns the CPU time of the current thread in seconds.
    """

    def __init__(self, cpu_clock: Callable[[], float]) -> None:
        self._cpu_clock = cpu_clock
        self._balance_ms = MAX_SLICE_MS
        self._guaranteed_ms = MIN_SLICE_MS
        self._now: Ms = 0.0
        self._slice_start_ms = 0.0
        self._expensive_ranks: dict[str, float] = {}

    def extend_next_slice(self) -> None:
        self._guaranteed_ms = RESCAN_SLICE_MS

    @contextmanager
    def run_slice(self, now: Ms) -> Iterator[None]:
        self._balance_ms = min(MAX_SLICE_MS, self._balance_ms + max(0.0, now - self._now) * CPU_SHARE)
        self._now = now
        self._slice_start_ms = self._cpu_clock() * 1000
        yield
        self._balance_ms = max(-MAX_DEBT_MS, self._balance_ms - self._used_ms())
        self._guaranteed_ms = MIN_SLICE_MS

    @contextmanager
    def measure(self, path: str) -> Iterator[None]:
        """Record the cost of the application at ``path``, which determines its next `rank`."""
        start_ms = self._used_ms()
        yield
        cost_ms = self._used_ms() - start_ms
        if cost_ms > EXPENSIVE_MS:
            self._expensive_ranks[path] = self._now + cost_ms / CPU_SHARE
        else:
            self.forget(path)

    def forget(self, path: str) -> None:
        self._expensive_ranks.pop(path, None)

    def rank(self, path: str) -> float:
        """Return 0 for a cheap application, or else a sort key that rotates among the expensive ones."""
        return self._expensive_ranks.get(path, 0.0)

    def admits(self, path: str) -> bool:
        """Return whether the application at ``path`` may be evaluated in the current slice."""
        guaranteed_ms = 0.0 if path in self._expensive_ranks else self._guaranteed_ms
        return self._used_ms() < max(self._balance_ms, guaranteed_ms)

    @property
    def is_exhausted(self) -> bool:
        """Whether an application that was admitted has to stop after its current step."""
        return self._used_ms() >= max(self._balance_ms, MIN_SLICE_MS)

    def _used_ms(self) -> float:
        return self._cpu_clock() * 1000 - self._slice_start_ms
