"""Align periodic timers, so that they fire together.

For an idle bridge, waking up costs more CPU time than most periodic checks do, and aligned timers share one wakeup.
Prefer intervals that are multiples of the bridge's tick interval, which is 0.2 s.
"""

import time


def aligned_delay(interval_seconds: float) -> float:
    """Return a delay of about ``interval_seconds`` that ends when the clock is at a multiple of that interval."""
    now = time.monotonic()
    return round(now / interval_seconds + 1) * interval_seconds - now
