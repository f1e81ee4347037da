"""The short form of the battery. `make soak` is the long one. `test_sabotage` proves that the battery can fail."""

from __future__ import annotations

import os
import secrets
from pathlib import Path

import pytest

from tests.soak.runner import battery, servers, words
from tests.support.ensemble import TIMEOUT_SCALE

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(240 * TIMEOUT_SCALE)]


async def test_nothing_is_silently_wrong_under_faults(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """A seed chooses some faults. SEED=… repeats them. Each fault has a test of its own in `tests/integration`."""
    seed = int(os.environ.get("SEED") or secrets.randbelow(1_000_000))
    with servers(tmp_path, 3) as ensemble:
        async with battery(ensemble, tmp_path, seed, rate=250, size=2_000) as run:
            await run.trouble(seed, 0, print, least=4)
            wrong = await run.judge()
    with capsys.disabled():
        print(f"\nbattery with SEED={seed}: {words(run.figures)}")
    assert not wrong, "\n".join([f"SEED={seed}", *wrong[:20]])
