"""Make jobs use small batches and no delays."""

from __future__ import annotations

import pytest

from dashboard.jobs import checked_delete, context, delete


@pytest.fixture(autouse=True)
def _use_small_batches(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(delete, "PASS_DELAY_SECONDS", 0.0)
    for module in (checked_delete, delete):
        monkeypatch.setattr(module, "BATCH_SIZE", 2)
    monkeypatch.setattr(context, "MAX_BATCH_OPERATIONS", 2)
