"""Benchmark metrics, their summaries across rounds, and output as a table or JSON."""

from __future__ import annotations

import json
import statistics
from collections.abc import Iterable, Sequence
from dataclasses import KW_ONLY, dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import msgspec

from tests.tools.benchmarks.regression_limits import REGRESSION_LIMITS

RESULTS_DIRECTORY = Path(__file__).parent / "results"


@dataclass(frozen=True)
class Metric:
    """A value measured in one round. Metrics of different rounds are matched by name.

    A metric has at most one target: ``max_ratio``, ``min_ratio`` or ``limit``. Durations and rates depend on the
    machine, so their target is a ratio to a baseline. If there is no meaningful baseline, they have no target.

    Attributes:
        baseline: The value to compare with: another implementation's result in the same round, or a configured timeout.
        max_ratio: The highest acceptable ratio of the value to the baseline.
        min_ratio: The lowest acceptable ratio of the value to the baseline.
        limit: The highest acceptable value. Use it only for counts and sizes that do not depend on the machine.
    """

    name: str
    value: float
    unit: str
    baseline: float | None = None
    baseline_name: str = ""
    _: KW_ONLY
    max_ratio: float | None = None
    min_ratio: float | None = None
    limit: float | None = None

    def __post_init__(self) -> None:
        if self.max_ratio is not None or self.min_ratio is not None:
            assert self.baseline, f"{self.name.strip()} has a target ratio but no baseline"


class Statistics(msgspec.Struct, frozen=True):
    median: float
    minimum: float
    maximum: float


def compute_statistics(values: Sequence[float]) -> Statistics:
    return Statistics(statistics.median(values), min(values), max(values))


class Summary(msgspec.Struct, frozen=True):
    """The statistics of one metric across rounds. ``ratio`` is computed per round, not from the medians.

    Attributes:
        repetition: The second measurement of a figure that has regressed.
    """

    name: str
    unit: str
    rounds: int
    value: Statistics
    baseline_name: str = ""
    baseline: Statistics | None = None
    ratio: Statistics | None = None
    target: str = ""
    meets_target: bool = True
    has_regressed: bool = False
    repetition: Summary | None = None

    @property
    def fails_run(self) -> bool:
        return (self.repetition or self).has_regressed


def evaluate_target(metric: Metric, value: Statistics, ratio: Statistics | None) -> tuple[str, bool]:
    """Return the label of a metric's target, and whether the median meets it."""
    if metric.limit is not None:
        return f"<= {metric.limit:g} {metric.unit}".rstrip(), value.median <= metric.limit
    if ratio is not None and metric.max_ratio is not None:
        return f"ratio <= {metric.max_ratio:g}", ratio.median <= metric.max_ratio
    if ratio is not None and metric.min_ratio is not None:
        return f"ratio >= {metric.min_ratio:g}", ratio.median >= metric.min_ratio
    return "", True


def has_regressed(metric: Metric, value: Statistics, ratio: Statistics | None) -> bool:
    """Compare the median with the metric's regression limit, which is its target unless it has a separate one."""
    if (limit := REGRESSION_LIMITS.get(metric.name.strip())) is not None:
        fields: dict[str, Any] = {
            field: limit for field in ("limit", "max_ratio", "min_ratio") if getattr(metric, field) is not None
        }
        metric = replace(metric, **fields)
    return not evaluate_target(metric, value, ratio)[1]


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
        value = compute_statistics([metric.value for metric in metrics])
        baseline = compute_statistics([peer for _, peer in pairs]) if pairs else None
        ratio = compute_statistics([own / peer for own, peer in pairs]) if pairs else None
        target, meets_target = evaluate_target(first, value, ratio)
        summaries.append(
            Summary(
                name=name,
                unit=first.unit,
                rounds=len(metrics),
                value=value,
                baseline_name=first.baseline_name,
                baseline=baseline,
                ratio=ratio,
                target=target,
                meets_target=meets_target,
                has_regressed=has_regressed(first, value, ratio),
            )
        )
    return summaries


def percentile(values: Sequence[float], fraction: float) -> float:
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(len(ordered) * fraction))]


def format_table(summaries: Sequence[Summary]) -> str:
    rows = [("metric", "median", "min", "max", "baseline", "ratio", "target")]
    measurements: list[Summary] = []
    for summary in summaries:
        measurements.append(summary)
        if summary.repetition is not None:
            measurements.append(msgspec.structs.replace(summary.repetition, name=f"{summary.name} (measured again)"))
    for summary in measurements:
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
                baseline,
                ratio,
                summary.target
                if summary.meets_target
                else f"{'REGRESSED' if summary.has_regressed else 'MISSED'} {summary.target}",
            )
        )
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    lines = ["  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip() for row in rows]
    return "\n".join([lines[0], "-" * len(lines[0]), *lines[1:]])


def _format_number(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 1_000 else f"{value:.2f}"


def save_results(summaries: Sequence[Summary], machine: dict[str, Any], failures: dict[str, str]) -> Path:
    """Write the results and the machine description to a JSON file, and return its path."""
    records = msgspec.to_builtins(summaries)
    RESULTS_DIRECTORY.mkdir(exist_ok=True)
    path = RESULTS_DIRECTORY / f"{datetime.now(UTC):%Y%m%d-%H%M%S}.json"
    path.write_text(json.dumps({"machine": machine, "figures": records, "failures": failures}, indent=1) + "\n")
    return path
