"""Say how old a recovered state is. The command line uses this too, so it must not load Django."""

import time


def format_age(since_ms: float) -> str:
    """Format the time since a Unix time, for example as "40 seconds" or "23 days"."""
    seconds = max(0, int(time.time() - since_ms / 1000))
    for unit, unit_seconds in (("days", 86_400), ("hours", 3_600), ("minutes", 60), ("seconds", 1)):
        if seconds >= 2 * unit_seconds:
            return f"{seconds // unit_seconds:,} {unit}"
    return "a moment"
