"""Align periodic timers, so that they expire together.

An idle bridge spends more CPU time on waking up than on most of its periodic checks. Prefer intervals that are
multiples of the bridge's tick, which is 0.2 s.
"""

import time


def aligned_delay(interval_seconds: float) -> float:
    """Return a delay of about ``interval_seconds`` that ends when the clock is at a multiple of that interval."""
    now = time.monotonic()
    return round(now / interval_seconds + 1) * interval_seconds - now
