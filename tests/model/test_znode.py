"""ZooKeeper's counters, which are signed 32-bit integers that run over."""

from __future__ import annotations

import pytest

from zkbridge.model.znode import next_sequence_number, version_distance

HIGHEST, LOWEST = (1 << 31) - 1, -(1 << 31)


@pytest.mark.parametrize(
    ("counter", "of", "by"), [(3, 1, 2), (1, 3, -2), (LOWEST, HIGHEST, 1), (HIGHEST, LOWEST, -1), (0, -1, 1)]
)
def test_versions_are_compared_across_the_end_of_their_range(counter: int, of: int, by: int) -> None:
    assert version_distance(counter, of) == by


@pytest.mark.parametrize("made", [0, 2, (1 << 30) + 5, HIGHEST])
@pytest.mark.parametrize("left", [0, 1])
def test_the_next_number_is_told_from_a_counter_that_ran_over(made: int, left: int) -> None:
    told = version_distance(2 * made - left, 0)  # as ZooKeeper tells cversion
    assert next_sequence_number(told, left) == made
