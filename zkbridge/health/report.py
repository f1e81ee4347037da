"""Combine the results of the monitors into the ``health``, ``security`` and ``finding`` topics."""

from __future__ import annotations

import dataclasses
import logging
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence

from msgspec.structs import replace

from zkbridge.health.check import Check, CheckResult, Monitor
from zkbridge.protocol.base import Ms, Sources
from zkbridge.protocol.health import SEVERITIES, FindingTrend, Health, PassedCheck, Silence, SkippedCheck

# A trend is the series of a finding's recent measurements. With these values, it covers one hour.
TREND_INTERVAL_MS = 30_000
MAX_TREND_SAMPLES = 121

INTERNAL_ERROR_REASON = "The check failed with an internal error. See the Zooscope log."

logger = logging.getLogger(__name__)


class GuardedMonitor:
    """Wrap a monitor and catch its exceptions.

    While the monitor is failing, its checks are reported as skipped and keep their last findings.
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
            return [CheckResult(result.check, result.findings, INTERNAL_ERROR_REASON) for result in self._results]
        return self._results


class FindingHistory:
    """Record the start time and the recent measurements of each current finding.

    Attributes:
        since: Maps each finding ID to the time at which the finding appeared.
        version: A counter that increases whenever a trend changes.
    """

    def __init__(self) -> None:
        self.since: dict[str, Ms] = {}
        self.version = 0
        self._samples: dict[str, deque[tuple[Ms, float]]] = {}

    def update(self, results: Sequence[CheckResult], now_ms: Ms) -> None:
        findings = [finding for result in results for finding in result.findings]
        self.since = {finding.id: self.since.get(finding.id, now_ms) for finding in findings}
        # Trends are visible to every viewer, so they are not recorded for security findings.
        values = {
            finding.id: finding.measurement.value
            for result in results
            for finding in result.findings
            if finding.measurement is not None and not result.check.is_security
        }
        for finding_id in self._samples.keys() - values.keys():
            del self._samples[finding_id]
            self.version += 1
        for finding_id, value in values.items():
            samples = self._samples.setdefault(finding_id, deque(maxlen=MAX_TREND_SAMPLES))
            if not samples or now_ms - samples[-1][0] >= TREND_INTERVAL_MS:
                samples.append((now_ms, value))
                self.version += 1

    def get_trend(self, finding_id: str) -> FindingTrend:
        samples = self._samples.get(finding_id, ())
        return FindingTrend([at_ms for at_ms, _ in samples], [value for _, value in samples])


def filter_findings(result: CheckResult, is_visible: Callable[[Sources], bool]) -> CheckResult:
    """Remove the findings that must not be shown.

    If any are removed, the result gets a skip reason so that the check is not reported as passed.
    """
    findings = [finding for finding in result.findings if is_visible(finding.sources)]
    if len(findings) == len(result.findings):
        return result
    reason = result.skip_reason or "Zooscope's credentials cannot read some of the znodes."
    return dataclasses.replace(result, findings=findings, skip_reason=reason, is_partial=result.is_current)


def build_report(results: Iterable[CheckResult], since: Mapping[str, Ms], silences: Mapping[str, Silence]) -> Health:
    """Divide the results into findings, passed checks and skipped checks.

    ``since`` and ``silences`` are keyed by finding ID.
    """
    findings = {}
    passed = []
    skipped = []
    for result in results:
        check = result.check
        for finding in result.findings:
            severity = "warning" if check.is_security and finding.severity == "critical" else finding.severity
            silence = silences.get(finding.id)
            if silence is not None and SEVERITIES.index(severity) > SEVERITIES.index(silence.severity):
                silence = None
            findings[finding.id] = replace(finding, severity=severity, since=since.get(finding.id), silence=silence)
        if result.skip_reason:
            skipped.append(SkippedCheck(check.id, check.title, result.skip_reason, result.scan))
        elif not result.findings:
            passed.append(PassedCheck(check.id, check.title))
    return Health(findings, passed, skipped)
