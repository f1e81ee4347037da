"""The results of the health checks, for the ``health``, ``security`` and ``finding`` topics and ``zooscope doctor``."""

from __future__ import annotations

from typing import Literal, get_args

from zkbridge.protocol.base import ErrorInfo, Message, Ms, Request, Sources

Severity = Literal["info", "warning", "critical"]
SubjectKind = Literal["znode", "session", "server", "ensemble"]
Unit = Literal["bytes", "count", "ms", "per-minute"]
ScanName = Literal["acls", "replicas"]

LimitSource = Literal["server", "configured", "assumed", "fixed"]
"""Where a limit comes from: a server, Zooscope's configuration, ZooKeeper's default, or a constant such as 2**31."""

# In increasing order.
SEVERITIES: tuple[Severity, ...] = get_args(Severity)

MAX_SILENCE_SECONDS = 365 * 24 * 3600
MAX_SILENCE_REASON_LENGTH = 500


class Measurement(Message, frozen=True):
    """The value that caused a finding, and the limit at which ZooKeeper fails, if there is one."""

    value: float
    unit: Unit
    limit: float | None = None
    limit_source: LimitSource | None = None


class Silence(Message, frozen=True):
    """A user's decision to suppress a finding's alert and banner while the finding is no worse than ``severity``."""

    reason: str
    author: str
    expires_at: Ms
    severity: Severity = "critical"


class Finding(Message, frozen=True):
    """A problem that a check has found with a znode, a session, a server or the ensemble.

    The text fields may contain inline code in backticks.

    Attributes:
        id: Identifies the check and the subject. It stays the same while the problem lasts.
        title: The display name of the check.
        subject: A znode path, a session ID, a server ID, or ``ensemble``.
        message: What was observed.
        impact: What happens if nobody acts.
        remedy: What to do.
        docs: The check's documentation, as a path to append to Zooscope's URL.
        subject_name: A display name for the subject, such as the client that owns a session.
        snippet: A setting or a command that applies the remedy.
        limit_reached_at: When the value is expected to reach the limit. This is an estimate unless the limit is a date.
        since: When Zooscope first reported the finding.
    """

    id: str
    check: str
    title: str
    severity: Severity
    subject_kind: SubjectKind
    subject: str
    message: str
    impact: str
    remedy: str
    docs: str
    subject_name: str = ""
    snippet: str = ""
    measurement: Measurement | None = None
    limit_reached_at: Ms | None = None
    since: Ms | None = None
    silence: Silence | None = None
    sources: Sources = Sources()


class PassedCheck(Message, frozen=True):
    check: str
    title: str


class SkippedCheck(Message, frozen=True):
    """A check whose input is missing or incomplete. The check can still report findings from the available input.

    Attributes:
        reason: What is missing, and the setting that would provide it.
        scan: The scan that would provide the input.
    """

    check: str
    title: str
    reason: str
    scan: ScanName | None = None


class Scan(Message, frozen=True):
    """The latest run of a scan. Scans put load on the ensemble, so they run only on request."""

    state: Literal["running", "finished", "canceled", "failed"]
    started_at: Ms
    finished_at: Ms | None = None
    znodes_read: int = 0
    znodes_expected: int = 0
    problem: ErrorInfo | None = None


class Evidence(Message, frozen=True):
    """An observation from the minutes before an incident. It is a possible cause, not a proven one."""

    at: Ms
    check: str
    message: str
    sources: Sources = Sources()


class Incident(Message, frozen=True):
    """A loss of the quorum or a burst of session expiries. The possible causes are sorted from most to least likely."""

    kind: Literal["quorum-lost", "sessions-expired"]
    at: Ms
    message: str
    possible_causes: list[Evidence] = []


class Health(Message, frozen=True):
    """The value of the ``health`` and ``security`` topics.

    The ``security`` topic contains the results that a user needs an extra permission to see.

    Attributes:
        findings: Maps IDs to findings, in no particular order.
        scans: The latest run of each scan, keyed by `ScanName`. Scans that have never run are omitted. Both topics have
            the same scans.
        incidents: Recent incidents, newest first.
        current: Whether the checks have examined an up-to-date tree. Only the ``health`` topic sets this.
    """

    findings: dict[str, Finding] = {}
    passed: list[PassedCheck] = []
    skipped: list[SkippedCheck] = []
    scans: dict[str, Scan] = {}
    incidents: list[Incident] = []
    current: bool = False

    @property
    def critical_findings(self) -> list[Finding]:
        """The critical findings that are not silenced."""
        return [
            finding for finding in self.findings.values() if finding.severity == "critical" and finding.silence is None
        ]


class HealthReport(Message, frozen=True):
    """The response of ``GET /api/health``: the ``health`` topic, and ``security`` if the user may see it.

    Attributes:
        current: False if the whole tree has not been checked yet, or if Zooscope is disconnected from the ensemble. The
            findings may then be incomplete or out of date.
        findings: The current findings, the most severe first.
    """

    current: bool
    findings: list[Finding]
    passed: list[PassedCheck]
    skipped: list[SkippedCheck]
    scans: dict[str, Scan]
    incidents: list[Incident]


class FindingTrend(Message, frozen=True):
    """The value of the ``finding`` topic: the recent measurements of one finding, the oldest first."""

    times: list[Ms] = []
    values: list[float] = []


class SilenceFinding(Request, frozen=True):
    finding: str
    reason: str
    duration_seconds: int
    actor: str = ""


class UnsilenceFinding(Request, frozen=True):
    finding: str


class ScanRequest(Request, frozen=True):
    scan: ScanName
