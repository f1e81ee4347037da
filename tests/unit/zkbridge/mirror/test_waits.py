"""Test when the mirror waits before it loads the tree again."""

from __future__ import annotations

import pytest

from zkbridge.mirror.waits import CALM_SECONDS, LARGE_RELOAD_BYTES, MAX_BACKLOG_BYTES, Waits


class Timeline:
    def __init__(self, *, limits_reloads: bool = True) -> None:
        self.now_seconds = 0.0
        self.waits = Waits(limits_reloads=limits_reloads, monotonic=lambda: self.now_seconds)

    def load(self, after_seconds: float = 10, size_bytes: int = LARGE_RELOAD_BYTES + 1) -> float:
        """Load the tree, and return how long that had to wait."""
        self.now_seconds += after_seconds
        if wait := self.waits.begin_load():
            self.now_seconds += wait.seconds
            assert self.waits.begin_load() is None
        self.waits.add_loaded_bytes(size_bytes)
        return wait.seconds if wait else 0


def test_wait_doubles_after_five_large_reloads_until_they_stop() -> None:
    timeline = Timeline()
    assert [timeline.load() for _ in range(14)] == [0] * 6 + [15, 30, 60, 120, 240, 300, 300, 300]
    assert timeline.load(CALM_SECONDS + 1) == 0


@pytest.mark.parametrize(
    ("is_lab", "interval_seconds", "size_bytes"), [(True, 10, 10**9), (False, 121, 10**9), (False, 1, 10**6)]
)
def test_lab_and_rare_or_small_reloads_never_wait(is_lab: bool, interval_seconds: int, size_bytes: int) -> None:
    timeline = Timeline(limits_reloads=not is_lab)
    assert not any(timeline.load(interval_seconds, size_bytes) for _ in range(20))


def test_wait_after_a_backlog_grows_despite_successful_loads() -> None:
    timeline = Timeline()
    assert timeline.waits.check_backlog(MAX_BACKLOG_BYTES - 1) is None
    for after_seconds, expected_seconds in ((10, 5), (10, 10), (20, 20), (2 * CALM_SECONDS, 5)):
        timeline.load(after_seconds)
        assert timeline.waits.check_backlog(MAX_BACKLOG_BYTES).seconds == expected_seconds
