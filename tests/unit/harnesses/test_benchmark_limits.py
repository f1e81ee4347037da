"""When ``make bench`` fails."""

import pytest

from tests.tools.benchmarks.metrics import Metric, summarize
from tests.tools.benchmarks.regression_limits import REGRESSION_LIMITS


def test_missed_target_is_a_regression_only_beyond_its_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(REGRESSION_LIMITS, "known", 3)
    cases = [("known", 1), ("known", 2), ("known", 4), ("other", 2)]
    summaries = [summarize([[Metric(name, value, "s", 1, max_ratio=1)]])[0] for name, value in cases]
    outcomes = [(summary.meets_target, summary.has_regressed) for summary in summaries]
    assert outcomes == [(True, False), (False, False), (False, True), (False, True)]
