"""Tests for the benchmark summaries and the runner's handling of failures and interruptions.

A "part" is one benchmark. It is a generator that yields the metrics of one round per iteration.
"""

from __future__ import annotations

import pytest

from tests.benchmarks.metrics import Metric, Summary, format_table, summarize
from tests.benchmarks.runner import Rounds, run_parts


def test_ratio_is_computed_per_round() -> None:
    rounds = [[Metric("a", value, "ms", peer, "peer", max_ratio=1.5)] for value, peer in ((10, 5), (30, 30), (20, 5))]
    (summary,) = summarize(rounds)
    assert (summary.value.median, summary.value.minimum, summary.value.maximum, summary.rounds) == (20, 10, 30, 3)
    assert summary.ratio is not None and summary.ratio.median == 2
    table = format_table([summary])
    assert "peer" in table and "MISSED ratio <= 1.5" in table


@pytest.mark.parametrize(
    ("metric", "target", "meets_target"),
    [
        (Metric("a", 900, "ms", 1_000, "peer", max_ratio=1), "ratio <= 1", True),
        (Metric("a", 70, "s", 1, "peer", min_ratio=60), "ratio >= 60", True),
        (Metric("a", 70, "s", 2, "peer", min_ratio=60), "ratio >= 60", False),
        (Metric("a", 0, "", limit=0), "<= 0", True),
        (Metric("a", 2, "MB", limit=1), "<= 1 MB", False),
        (Metric("a", 2, "s"), "", True),
    ],
)
def test_target_is_evaluated(metric: Metric, target: str, meets_target: bool) -> None:
    (summary,) = summarize([[metric]])
    assert (summary.target, summary.meets_target) == (target, meets_target)


def test_target_ratio_requires_a_baseline() -> None:
    with pytest.raises(AssertionError, match="no baseline"):
        Metric("a", 1, "s", max_ratio=2)


def test_summarize_rejects_duplicate_metric_names() -> None:
    with pytest.raises(AssertionError, match="must be unique"):
        summarize([[Metric("a", 1, ""), Metric("a", 2, "")]])


def fake_part(closed_parts: list[str], name: str, error: Exception | type[BaseException] | None = None) -> Rounds:
    """Yield the rounds of a benchmark part. Raise ``error``, if given, in the second round."""
    number = 0
    try:
        while True:
            number += 1
            if error is not None and number == 2:
                raise error
            yield [Metric(name, number, "")]
    finally:
        closed_parts.append(name)


def run_with_failing_part(
    closed_parts: list[str], error: Exception | type[BaseException]
) -> tuple[bool, list[Summary], dict[str, str]]:
    summaries: list[Summary] = []
    failures: dict[str, str] = {}
    parts = {"bad": lambda: fake_part(closed_parts, "bad", error), "good": lambda: fake_part(closed_parts, "good")}
    return run_parts(parts, 3, summaries, failures), summaries, failures


def test_failed_part_keeps_completed_rounds_and_later_parts_run() -> None:
    closed_parts: list[str] = []
    interrupted, summaries, failures = run_with_failing_part(closed_parts, ValueError("no server"))
    assert not interrupted and failures == {"bad": "ValueError: no server"}
    assert [(summary.name, summary.rounds) for summary in summaries] == [("bad", 1), ("good", 3)]
    assert closed_parts == ["bad", "good"]


def test_interrupt_closes_current_part_and_skips_later_parts() -> None:
    closed_parts: list[str] = []
    interrupted, summaries, failures = run_with_failing_part(closed_parts, KeyboardInterrupt)
    assert interrupted and failures == {} and closed_parts == ["bad"]
    assert [(summary.name, summary.rounds) for summary in summaries] == [("bad", 1)]
