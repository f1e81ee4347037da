"""Format how old a recovered state is. The command line uses this too, so it must not load Django."""

import time

from zkbridge.common.durations import format_duration


def format_age(since_ms: float) -> str:
    return format_duration(time.time() * 1000 - since_ms)
