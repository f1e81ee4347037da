"""A fake health monitor that returns the findings that a test gives it."""

from __future__ import annotations

from zkbridge.bridge import Features
from zkbridge.health.check import Check, CheckResult
from zkbridge.health.report import GuardedMonitor
from zkbridge.protocol.base import Ms, Sources
from zkbridge.protocol.health import Finding, Measurement, Severity

SIZE = Check("size", "Size", "znode", "Writes fail.", "Split the `data`.")
OWNER = Check("owner", "Owner", "session", "Closing it fails.", "Use more sessions.")
OPEN_ACL = Check("open-acl", "Open ACL", "znode", "Anyone can write.", "Set an ACL.", is_security=True)


def make_finding(path: str = "/app/big", severity: Severity = "critical", value: float = 900) -> Finding:
    return SIZE.build_finding(severity, path, "It is large.", measurement=Measurement(value, "bytes", 1_000))


def make_session_finding(path: str) -> Finding:
    """Return a finding whose subject is a session and whose message mentions ``path``."""
    return OWNER.build_finding("critical", "0x1", f"It owns {path}.", sources=Sources([path]))


class FakeMonitor:
    """A monitor that installs itself in place of all real monitors. Set ``results`` to None to make it raise."""

    def __init__(self, features: Features, *findings: Finding) -> None:
        self.results: list[CheckResult] | None = None
        self.report(*findings)
        features.health.monitors = [GuardedMonitor(self)]

    def report(self, *findings: Finding) -> None:
        self.results = [
            CheckResult(check, [finding for finding in findings if finding.check == check.id])
            for check in (SIZE, OWNER, OPEN_ACL)
        ]

    def evaluate(self, now_ms: Ms) -> list[CheckResult]:
        if self.results is None:
            raise RuntimeError("a bug")
        return self.results
