"""The short form of ``make test-history``."""

from __future__ import annotations

from contextlib import aclosing
from pathlib import Path

import pytest

from tests.support.ensemble import RunningEnsemble
from tests.support.history_race import HistoryRace

ROUND_COUNT = 14
FAULT_INTERVAL_ROUNDS = 4


@pytest.mark.ensemble
@pytest.mark.parametrize("has_learner", [False, True], ids=["watches", "learner"])
async def test_past_tree_is_the_tree_that_existed(ensemble: RunningEnsemble, tmp_path: Path, has_learner: bool) -> None:
    async with aclosing(HistoryRace(ensemble, tmp_path, seed=1, has_learner=has_learner)) as race:
        await race.record(ROUND_COUNT, FAULT_INTERVAL_ROUNDS)
        await race.check_every_stage()
    assert race.mismatches == []
    assert min(race.counts[name] for name in ("znodes", "acls", "changes", "archived")) > 0
