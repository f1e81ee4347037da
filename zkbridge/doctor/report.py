"""Format the report of ``zooscope doctor``."""

from __future__ import annotations

import textwrap
from collections import Counter
from itertools import groupby

import msgspec

from zkbridge.health.check import MAX_PATH_CHARS, format_measurement
from zkbridge.health.scans import NO_ACL_SCAN_REASON, NO_COMPARISON_REASON
from zkbridge.health.tree_monitor import TOO_EARLY_REASON
from zkbridge.model.text import format_count, format_duration, sanitize_name
from zkbridge.protocol.base import Ms, Sources
from zkbridge.protocol.health import SEVERITIES, Finding, Health, SkippedCheck

_HINTS_BY_SKIP_REASON = {
    NO_ACL_SCAN_REASON: "Add `--scan-acls`.",
    NO_COMPARISON_REASON: "Add `--compare-replicas`.",
    TOO_EARLY_REASON: "Use `zooscope serve`.",
}


def format_json(health: Health) -> str:
    findings = [msgspec.structs.replace(finding, sources=Sources()) for finding in _sort_findings(health)]
    report = {"findings": findings, "skipped": _list_skipped(health), "passed": health.passed}
    return msgspec.json.format(msgspec.json.encode(report)).decode()


def format_text(health: Health, now_ms: Ms, width: int) -> str:
    """Format the findings, the most severe first, followed by the skipped checks and a summary."""

    def wrap(text: str, indent: int = 2, hanging_indent: int = 2) -> str:
        # Never split a path or a setting across lines, so that users can copy it.
        return textwrap.fill(
            text,
            width,
            initial_indent=" " * indent,
            subsequent_indent=" " * hanging_indent,
            break_long_words=False,
            break_on_hyphens=False,
        )

    blocks = []
    for _, group in groupby(_sort_findings(health), key=_get_grouping_key):
        findings = list(group)
        first = findings[0]
        lines = [f"{first.severity.upper()}: {first.title} [{first.check}]"]
        for finding in findings:
            lines.append(f"  {_format_subject(finding)}")
            lines += [wrap(detail, 4, 4) for detail in _list_details(finding, now_ms)]
        lines += [wrap(f"Impact: {first.impact}"), wrap(f"Remedy: {first.remedy}")]
        for snippet in dict.fromkeys(finding.snippet for finding in findings if finding.snippet):
            lines.append(textwrap.indent(snippet, "      "))
        # Point to the Markdown file, because the URL in `Finding.docs` works only while the web server is running.
        lines.append(f"  See docs/operations/health.md#{first.check}")
        blocks.append("\n".join(lines))

    checks_by_reason: dict[str, list[str]] = {}
    for skipped in _list_skipped(health):
        checks_by_reason.setdefault(skipped.reason, []).append(skipped.check)
    if checks_by_reason:
        entries = (f"{wrap(', '.join(checks))}\n{wrap(reason, 4, 4)}" for reason, checks in checks_by_reason.items())
        blocks.append("\n".join(["SKIPPED", *entries]))
    if health.passed:
        blocks.append(f"PASSED\n{wrap(', '.join(passed.check for passed in health.passed))}")
    return "\n\n".join([*blocks, wrap(_format_summary(health), 0, 0)])


def _sort_findings(health: Health) -> list[Finding]:
    """Sort by severity, then by check. The findings of one check keep their order."""
    return sorted(health.findings.values(), key=lambda finding: (-SEVERITIES.index(finding.severity), finding.check))


def _list_skipped(health: Health) -> list[SkippedCheck]:
    """Return the skipped checks. If a command or an option would enable a check, append that hint to the reason."""
    return [
        msgspec.structs.replace(skipped, reason=f"{skipped.reason} {hint}")
        if (hint := _HINTS_BY_SKIP_REASON.get(skipped.reason))
        else skipped
        for skipped in health.skipped
    ]


def _get_grouping_key(finding: Finding) -> tuple[str, ...]:
    return finding.severity, finding.check, finding.impact, finding.remedy


def _format_subject(finding: Finding) -> str:
    is_id = finding.subject_kind in ("session", "server")
    subject = f"{finding.subject_kind} {finding.subject}" if is_id else finding.subject
    subject = sanitize_name(subject, MAX_PATH_CHARS)
    return f"{subject} ({finding.subject_name})" if finding.subject_name else subject


def _list_details(finding: Finding, now_ms: Ms) -> list[str]:
    details = [finding.message]
    if finding.measurement is not None and finding.measurement.limit is not None:
        details.append(format_measurement(finding.measurement))
    if finding.limit_reached_at is not None and finding.limit_reached_at > now_ms:
        details.append(f"Estimated time left: {format_duration(finding.limit_reached_at - now_ms)}.")
    return details


def _format_summary(health: Health) -> str:
    counts = Counter(finding.severity for finding in health.findings.values())
    findings = f"{counts['critical']} critical, {format_count(counts['warning'], 'warning')}, {counts['info']} info"
    return f"Findings: {findings}. Checks: {len(health.passed)} passed, {len(health.skipped)} skipped."
