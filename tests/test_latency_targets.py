"""Tests for the latency report."""

from __future__ import annotations

import pytest

from tests.support import latency_targets


def test_report_marks_targets_that_pass_only_with_timeout_scale(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(latency_targets, "TIMEOUT_SCALE", 3.0)
    monkeypatch.setattr(latency_targets, "measurements", [])
    latency_targets.assert_within("quick", 0.4, 0.5)
    latency_targets.assert_within("slow", 0.6, 0.5)
    with pytest.raises(AssertionError, match="too slow"):
        latency_targets.assert_within("too slow", 1.6, 0.5)
    assert [measurement.is_met for measurement in latency_targets.measurements] == [True, False, False]
    assert str(latency_targets.measurements[0]) == "quick: 0.400 s of 0.5 s"
    slow_report = str(latency_targets.measurements[1])
    assert "MISSED" in slow_report and "ZOOSCOPE_TIMEOUT_SCALE=3" in slow_report
