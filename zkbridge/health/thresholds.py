"""Rate how close the subjects of a check are to their limit."""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from dataclasses import dataclass, field
from heapq import nlargest
from typing import Generic, NamedTuple, TypeVar

from zkbridge.health.check import MAX_FINDINGS_PER_CHECK
from zkbridge.health.trend import Trend
from zkbridge.protocol.base import Ms
from zkbridge.protocol.health import Severity

Subject = TypeVar("Subject", bound=Hashable)

# A finding that drops out of the worst `MAX_FINDINGS_PER_CHECK` is still reported, so that its alert does not resolve
# by mistake. This limits the number of such extra findings.
MAX_OVERTAKEN_FINDINGS = 30

# Subjects beyond this number are ignored before any further work is done on them.
MAX_RATED_SUBJECTS = 5 * MAX_FINDINGS_PER_CHECK

# A subject keeps its severity until it falls below this fraction of the threshold, so that findings do not flap.
RECOVERY_FRACTION = 0.95


class Rating(NamedTuple):
    severity: Severity
    limit_reached_at: Ms | None


@dataclass
class _SubjectState:
    threshold: float = 0  # The highest threshold that the subject has reached.
    trend: Trend = field(default_factory=Trend)


class Thresholds(Generic[Subject]):
    """Assign severities to the subjects that are closest to their limit, and follow their trends.

    The arguments are the fractions of the limit at which each severity begins.
    """

    def __init__(self, *, warning: float, critical: float | None = None) -> None:
        self._severities: dict[float, Severity] = {warning: "warning"}
        if critical is not None:
            self._severities[critical] = "critical"
        self._states: dict[Subject, _SubjectState] = {}

    def select(self, values: Mapping[Subject, int]) -> dict[Subject, int]:
        """Return the values that are worth rating: the largest, and those of the subjects that were rated before."""
        subjects = [*nlargest(MAX_RATED_SUBJECTS, values, key=values.__getitem__), *self._states]
        return {subject: values[subject] for subject in subjects if subject in values}

    def rate(self, fractions: Mapping[Subject, float], now_ms: Ms) -> dict[Subject, Rating]:
        """Rate the subjects that have reached a threshold, given the fraction of its limit that each one uses."""
        highest_threshold = max(self._severities)

        def get_rank(subject: Subject) -> tuple[bool, float]:
            """Rank subjects at the highest severity first. Give known subjects a small bonus, for a stable list."""
            fraction = fractions[subject]
            return fraction >= highest_threshold, fraction / (RECOVERY_FRACTION if subject in self._states else 1)

        worst = nlargest(MAX_FINDINGS_PER_CHECK, fractions, key=get_rank)
        reported = [subject for subject, state in self._states.items() if state.threshold and subject in fractions]
        overtaken = nlargest(
            MAX_OVERTAKEN_FINDINGS, (subject for subject in reported if subject not in worst), key=get_rank
        )
        self._states = {subject: self._states.get(subject) or _SubjectState() for subject in worst + overtaken}
        ratings = {}
        for subject, state in self._states.items():
            fraction = fractions[subject]
            state.trend.add(now_ms, fraction)
            reached = [
                threshold
                for threshold in self._severities
                if fraction >= threshold * (RECOVERY_FRACTION if threshold <= state.threshold else 1)
            ]
            state.threshold = max(reached, default=0)
            if reached:
                limit_reached_at = state.trend.estimate_limit_reached_at(1) if fraction < 1 else None
                ratings[subject] = Rating(self._severities[state.threshold], limit_reached_at)
        return ratings
