"""Benchmark metrics, their summaries across rounds, and output as a table or JSON."""

from __future__ import annotations

import json
import statistics
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import msgspec

RESULTS_DIRECTORY = Path(__file__).parent / "results"


class Metric(msgspec.Struct, frozen=True):
    """A value measured in one round. Metrics of different rounds are matched by name.

    Attributes:
        goal: The highest acceptable value.
        baseline: The value of a reference implementation in the same round.
        floor: The lowest acceptable value.
    """

    name: str
    value: float
    unit: str
    goal: float | None = None
    baseline: float | None = None
    baseline_name: str = ""
    floor: float | None = None


class Statistics(msgspec.Struct, frozen=True):
    median: float
    minimum: float
    maximum: float


def compute_statistics(values: Sequence[float]) -> Statistics:
    return Statistics(statistics.median(values), min(values), max(values))


class Summary(msgspec.Struct, frozen=True, omit_defaults=True):
    """The statistics of one metric across rounds. ``ratio`` is computed per round, not from the medians."""

    name: str
    unit: str
    rounds: int
    value: Statistics
    goal: float | None = None
    floor: float | None = None
    baseline_name: str = ""
    baseline: Statistics | None = None
    ratio: Statistics | None = None

    @property
    def meets_goal(self) -> bool:
        median = self.value.median
        return (self.goal is None or median <= self.goal) and (self.floor is None or median >= self.floor)

    @property
    def goal_label(self) -> str:
        """The goal or floor as shown in the table."""
        bound = "" if self.goal is None else f"<= {self.goal:g}"
        if self.floor is not None:
            bound = f">= {self.floor:g}"
        return bound if self.meets_goal else f"MISSED {bound}"


def summarize(rounds: Iterable[Sequence[Metric]]) -> list[Summary]:
    """Return one summary per metric name, in order of first appearance."""
    metrics_by_name: dict[str, list[Metric]] = {}
    for metrics in rounds:
        assert len({metric.name for metric in metrics}) == len(metrics), "metric names must be unique within a round"
        for metric in metrics:
            metrics_by_name.setdefault(metric.name, []).append(metric)
    summaries = []
    for name, metrics in metrics_by_name.items():
        first = metrics[0]
        pairs = [(metric.value, metric.baseline) for metric in metrics if metric.baseline]
        summaries.append(
            Summary(
                name,
                first.unit,
                len(metrics),
                compute_statistics([metric.value for metric in metrics]),
                first.goal,
                first.floor,
                first.baseline_name,
                compute_statistics([baseline for _, baseline in pairs]) if pairs else None,
                compute_statistics([value / baseline for value, baseline in pairs]) if pairs else None,
            )
        )
    return summaries


def percentile(values: Sequence[float], fraction: float) -> float:
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(len(ordered) * fraction))]


def format_table(summaries: Sequence[Summary]) -> str:
    rows = [("metric", "median", "min", "max", "goal", "baseline", "ratio")]
    for summary in summaries:
        value = summary.value
        baseline = (
            "" if summary.baseline is None else f"{_format_number(summary.baseline.median)} {summary.baseline_name}"
        )
        ratio = "" if summary.ratio is None else _format_number(summary.ratio.median)
        extremes = (_format_number(value.minimum), _format_number(value.maximum)) if summary.rounds > 1 else ("", "")
        rows.append(
            (
                summary.name,
                f"{_format_number(value.median)} {summary.unit}".rstrip(),
                *extremes,
                summary.goal_label,
                baseline,
                ratio,
            )
        )
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    lines = ["  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip() for row in rows]
    return "\n".join([lines[0], "-" * len(lines[0]), *lines[1:]])


def _format_number(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 1_000 else f"{value:.2f}"


def save_results(summaries: Sequence[Summary], machine: dict[str, Any], failures: dict[str, str]) -> Path:
    """Write the results and the machine description to a JSON file, and return its path."""
    records = [msgspec.to_builtins(summary) | {"met": summary.meets_goal} for summary in summaries]
    RESULTS_DIRECTORY.mkdir(exist_ok=True)
    path = RESULTS_DIRECTORY / f"{datetime.now(UTC):%Y%m%d-%H%M%S}.json"
    path.write_text(json.dumps({"machine": machine, "figures": records, "failures": failures}, indent=1) + "\n")
    return path
