"""The text and JSON reports of ``zooscope doctor``."""

from __future__ import annotations

import json

from zkbridge.doctor.report import format_json, format_text
from zkbridge.health.check import Check, CheckResult
from zkbridge.health.report import build_report
from zkbridge.health.scans import NO_ACL_SCAN_REASON
from zkbridge.protocol.health import Health, Measurement

SIZE = Check("size", "Large znode", "znode", impact="Writes to the znode will fail soon.", remedy="Split it.")
FSYNC = Check("fsync", "Slow fsync", "server", impact="Sessions expire.", remedy="Move the log.", snippet="dataLogDir=")
RESULTS = [
    CheckResult(FSYNC, [FSYNC.build_finding("warning", "2", "Slow.")]),
    CheckResult(
        SIZE,
        [
            SIZE.build_finding("critical", "/a", "Full.", measurement=Measurement(990, "bytes", 1_000, "configured")),
            SIZE.build_finding("critical", "/b", "Growing.", limit_reached_at=120_000),
        ],
    ),
    CheckResult(Check("files", "Files", "server", "", ""), skip_reason="Allow mntr."),
    CheckResult(Check("depth", "Depth", "znode", "", "")),
]

EXPECTED_TEXT = """\
CRITICAL: Large znode [size]
  /a
    Full.
    Measured: 990 bytes. Limit: 1,000
    bytes (configured).
  /b
    Growing.
    Estimated time left: 2 min.
  Impact: Writes to the znode will fail
  soon.
  Remedy: Split it.
  See docs/operations/health.md#size

WARNING: Slow fsync [fsync]
  server 2
    Slow.
  Impact: Sessions expire.
  Remedy: Move the log.
      dataLogDir=
  See docs/operations/health.md#fsync

SKIPPED
  files
    Allow mntr.

PASSED
  depth

Findings: 2 critical, 1 warning, 0 info.
Checks: 1 passed, 1 skipped."""


def test_text_is_wrapped_and_starts_with_the_most_severe_finding() -> None:
    assert format_text(build_report(RESULTS, {}, {}), now_ms=0, width=40) == EXPECTED_TEXT


def test_text_escapes_invisible_characters_in_a_path() -> None:
    result = CheckResult(SIZE, [SIZE.build_finding("critical", "/a\u202eb", "Full.")])
    assert "  /a\\u202eb\n" in format_text(build_report([result], {}, {}), now_ms=0, width=40)


def test_json_lists_the_most_severe_findings_first() -> None:
    report = json.loads(format_json(build_report(RESULTS, {}, {})))
    assert [finding["subject"] for finding in report["findings"]] == ["/a", "/b", "2"]
    assert report["skipped"] == [{"check": "files", "title": "Files", "reason": "Allow mntr."}]


def test_both_formats_name_the_option_that_starts_a_scan() -> None:
    health = build_report([CheckResult(SIZE, skip_reason=NO_ACL_SCAN_REASON, scan="acls")], {}, {})
    reason = "The ACL scan runs only on request. Add `--scan-acls`."
    assert reason in format_text(health, now_ms=0, width=80)
    assert json.loads(format_json(health))["skipped"][0]["reason"] == reason


def test_json_keeps_empty_lists() -> None:
    assert json.loads(format_json(Health())) == {"findings": [], "skipped": [], "passed": []}
