"""Combine the results of the monitors into the ``health``, ``security`` and ``problem`` topics."""

from __future__ import annotations

import dataclasses
import logging
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence

from msgspec.structs import replace

from zkbridge.health.check import Check, CheckResult, Monitor
from zkbridge.protocol.base import Ms, Sources
from zkbridge.protocol.problems import SEVERITIES, CheckName, Health, ProblemTrend, Silence, SkippedChecks

# A trend is the series of a problem's recent measurements. With these values, it covers one hour.
TREND_INTERVAL_MS = 30_000
MAX_TREND_SAMPLES = 121

INTERNAL_ERROR_REASON = "The check failed with an internal error. See the Zooscope log."

logger = logging.getLogger(__name__)


class GuardedMonitor:
    """Wrap a monitor and catch its exceptions.

    While the monitor is failing, its checks are reported as skipped and keep their last problems.
    """

    def __init__(self, monitor: Monitor) -> None:
        self._monitor = monitor
        self._has_logged_failure = False
        # The monitor's checks are unknown until its first successful evaluation, so start with a placeholder.
        placeholder = Check("internal-error", type(monitor).__name__, "ensemble", impact="", remedy="")
        self._results = [CheckResult(placeholder)]

    def evaluate(self, now_ms: Ms) -> list[CheckResult]:
        try:
            self._results = list(self._monitor.evaluate(now_ms))
        except Exception:
            if not self._has_logged_failure:
                logger.exception("The health checks of %s failed", type(self._monitor).__name__)
            self._has_logged_failure = True
            return [CheckResult(result.check, result.problems, INTERNAL_ERROR_REASON) for result in self._results]
        return self._results


class ProblemHistory:
    """Record the start time and the recent measurements of each current problem.

    Attributes:
        since: Maps each problem ID to the time at which the problem appeared.
        version: A counter that increases whenever a trend changes.
    """

    def __init__(self) -> None:
        self.since: dict[str, Ms] = {}
        self.version = 0
        self._samples: dict[str, deque[tuple[Ms, float]]] = {}

    def update(self, results: Sequence[CheckResult], now_ms: Ms) -> None:
        problems = [problem for result in results for problem in result.problems]
        self.since = {problem.id: self.since.get(problem.id, now_ms) for problem in problems}
        # Trends are visible to every viewer, so they are not recorded for security problems.
        values = {
            problem.id: problem.measurement.value
            for result in results
            for problem in result.problems
            if problem.measurement is not None and not result.check.is_security
        }
        for problem_id in self._samples.keys() - values.keys():
            del self._samples[problem_id]
            self.version += 1
        for problem_id, value in values.items():
            samples = self._samples.setdefault(problem_id, deque(maxlen=MAX_TREND_SAMPLES))
            if not samples or now_ms - samples[-1][0] >= TREND_INTERVAL_MS:
                samples.append((now_ms, value))
                self.version += 1

    def get_trend(self, problem_id: str) -> ProblemTrend:
        samples = self._samples.get(problem_id, ())
        return ProblemTrend([at_ms for at_ms, _ in samples], [value for _, value in samples])


def filter_problems(result: CheckResult, is_visible: Callable[[Sources], bool]) -> CheckResult:
    """Remove the problems that must not be shown.

    If any are removed, the result gets a skip reason so that the check is not reported as passed.
    """
    problems = [problem for problem in result.problems if is_visible(problem.sources)]
    if len(problems) == len(result.problems):
        return result
    reason = result.skip_reason or "Zooscope's credentials cannot read some of the znodes."
    return dataclasses.replace(result, problems=problems, skip_reason=reason, is_partial=result.is_current)


def build_report(results: Iterable[CheckResult], since: Mapping[str, Ms], silences: Mapping[str, Silence]) -> Health:
    """Divide the results into problems, passed checks and skipped checks.

    ``since`` and ``silences`` are keyed by problem ID.
    """
    problems = {}
    passed = []
    skipped = []
    for result in results:
        check = result.check
        for problem in result.problems:
            severity = "advice" if check.is_security else problem.severity
            silence = silences.get(problem.id)
            if silence is not None and SEVERITIES.index(severity) > SEVERITIES.index(silence.severity):
                silence = None
            problems[problem.id] = replace(
                problem, severity=severity, since=since.get(problem.id), silence=silence, state="active"
            )
        if result.skip_reason:
            skipped.append(SkippedChecks(result.skip_reason, [CheckName(check.id, check.title)], scan=result.scan))
        elif not result.problems:
            passed.append(CheckName(check.id, check.title))
    ranked = sorted(problems.values(), key=lambda problem: -SEVERITIES.index(problem.severity))
    advice = [problem for problem in ranked if problem.severity == "advice"]
    ranked = [problem for problem in ranked if problem.severity != "advice"]
    if not ranked:
        return Health("healthy", "No problems found.", ranked, advice, 0, passed, skipped)
    status = "critical" if ranked[0].severity == "critical" else "warning"
    return Health(status, ranked[0].message, ranked, advice, 0, passed, skipped)
