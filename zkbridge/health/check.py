"""The declaration of a health check, and the interface of the monitors that evaluate checks."""

from __future__ import annotations

import zlib
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from typing import Protocol

from zkbridge.model.text import sanitize_name
from zkbridge.model.znode import join, parent_of
from zkbridge.protocol.base import Ms, Path, Sources
from zkbridge.protocol.health import Finding, Measurement, ScanName, Severity, SubjectKind

DOCS_PAGE = "/health/reference"

# The subject of a finding that concerns no particular znode, session or server.
ENSEMBLE = "ensemble"

MAX_FINDINGS_PER_CHECK = 20

# In a finding, a path longer than this is replaced with one of its ancestors. ZooKeeper allows paths of up to a
# megabyte, but findings must stay small because they are rebuilt every second and copied into alerts and recordings.
MAX_PATH_CHARS = 500

_UNIT_SUFFIXES = {"bytes": " bytes", "count": "", "ms": " ms", "per-minute": " per minute"}
_LIMIT_SOURCES = {
    "server": " (read from the server)",
    "configured": " (configured)",
    "assumed": " (assumed to be the default)",
}


def shorten_path(path: Path) -> Path:
    """Return ``path`` if it fits in `MAX_PATH_CHARS`. Otherwise, return its nearest ancestor that fits."""
    return path if len(path) <= MAX_PATH_CHARS else parent_of(path[: MAX_PATH_CHARS + 1])


def format_path(path: Path) -> str:
    """Format a znode path as inline code for a finding's text. A long path is truncated with `shorten_path`."""
    shortened = shorten_path(path)
    text = path if shortened == path else join(shortened, "…")
    return "`" + sanitize_name(text).replace("`", "\\x60") + "`"


def format_measurement(measurement: Measurement) -> str:
    """Format a measurement's value and limit. The limit must not be None."""
    suffix = _UNIT_SUFFIXES[measurement.unit]
    source = _LIMIT_SOURCES.get(measurement.limit_source or "", "")
    return f"Measured: {measurement.value:,.0f}{suffix}. Limit: {measurement.limit:,.0f}{suffix}{source}."


@dataclass(frozen=True)
class Check:
    """The definition of a health check. `zkbridge.protocol.health.Finding` describes the text fields.

    Attributes:
        id: Lowercase words joined by hyphens. It is also the heading of the check's section in the documentation.
        is_security: Whether the results would help an attacker. Such results are published in a separate topic.
    """

    id: str
    title: str
    subject_kind: SubjectKind
    impact: str
    remedy: str
    snippet: str = ""
    is_security: bool = False

    def build_finding(
        self,
        severity: Severity,
        subject: str,
        message: str,
        *,
        subject_name: str = "",
        measurement: Measurement | None = None,
        limit_reached_at: Ms | None = None,
        sources: Sources | None = None,
    ) -> Finding:
        """Build a finding of this check.

        ``sources`` lists the znodes that the finding reveals. They determine who is allowed to see the finding. If the
        subject is a znode, ``sources`` defaults to that znode's path.
        """
        key = subject
        if self.subject_kind == "znode" and len(subject) > MAX_PATH_CHARS:
            checksum = zlib.crc32(subject.encode())
            subject = shorten_path(subject)
            key = join(subject, f"…{checksum:08x}")
        if sources is None:
            sources = Sources.of([subject]) if self.subject_kind == "znode" else Sources()
        return Finding(
            id=f"{self.id}:{key}",
            check=self.id,
            title=self.title,
            severity=severity,
            subject_kind=self.subject_kind,
            subject=subject,
            message=message,
            impact=self.impact,
            remedy=self.remedy,
            docs=f"{DOCS_PAGE}#{self.id}",
            subject_name=subject_name,
            snippet=self.snippet,
            measurement=measurement,
            limit_reached_at=limit_reached_at,
            sources=sources,
        )


@dataclass(frozen=True)
class CheckResult:
    """The current outcome of a check. The check has passed if there are no findings and no ``skip_reason``.

    Attributes:
        skip_reason: Explains which input is missing or incomplete, and which setting would provide it.
        scan: The scan that would provide the missing input.
        is_partial: Whether the check was skipped only in part. For example, it may have covered everything except the
            hidden paths. While ``skip_reason`` is set, the check's alerts can resolve only if this flag is True.
        unchecked_subjects: The subjects that a partial check did not cover, such as a server that is down.
    """

    check: Check
    findings: Sequence[Finding] = ()
    skip_reason: str = ""
    scan: ScanName | None = None
    is_partial: bool = False
    unchecked_subjects: Collection[str] = ()

    @property
    def is_current(self) -> bool:
        return self.is_partial or not self.skip_reason

    def would_report(self, subject: str) -> bool:
        """Return whether the check covered ``subject``. Only then can an alert about ``subject`` be resolved."""
        return self.is_current and subject not in self.unchecked_subjects


class Monitor(Protocol):
    """Evaluates a group of related checks, and incrementally maintains the state that those checks need."""

    def evaluate(self, now_ms: Ms) -> Iterable[CheckResult]:
        """Return one result per check. This is called every second, so it must not walk the tree."""
