"""A full history gives up no more than it must, and says when it gives up more than old changes."""

from __future__ import annotations

import base64
import random
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.simulated_history import SimulatedHistory, sample_size
from zkbridge.features.history.messages import ReadChanges


@pytest.mark.thorough
def test_deleted_rows_are_reclaimed_before_more_is_evicted(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    rng = random.Random(0)
    max_bytes = 70_000_000
    with closing(SimulatedHistory(tmp_path, max_bytes)) as history, sample_size(tmp_path) as sizes:
        history.write("created", "/config", b"current")
        while not (horizon_zxid := history.store.reader.read(ReadChanges("/config")).horizon_zxid):
            for _ in range(2_000):
                path = f"/queue/{base64.urlsafe_b64encode(rng.randbytes(600)).decode()}"
                history.write("created", path, b"item")
                history.write("deleted", path)
            history.run(1_000)
        history.restart()
        assert horizon_zxid < 0.5 * history.zxid
        assert history.list_values("/config") == [b"current"]
    assert max(sizes) <= max_bytes
    assert caplog.records == []


def test_dropping_current_values_is_logged(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    with closing(SimulatedHistory(tmp_path, 12_000_000)) as history:
        for number in range(20):
            history.write("created", f"/n{number}", bytes([number]) * 400_000)
        history.run()
    assert "large current values" in caplog.text
