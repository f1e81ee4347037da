"""Test that chart data survives a restart of ``zooscope serve``."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.support.cli import Command
from tests.support.cluster_viewer import Viewer
from tests.support.ensemble import RunningEnsemble
from tests.support.polling import wait_for
from tests.support.stored_state import copy_database
from zkbridge.storage.database import DATABASE_FILE

pytestmark = pytest.mark.ensemble

Start = Callable[..., Command]


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    """Return a function that starts ``serve``, always with the same persistent state."""
    started: list[Command] = []

    def start_serve(*arguments: str, **environment: str) -> Command:
        started.append(Command(tmp_path / "home", "serve", *arguments, **environment))
        return started[-1]

    yield start_serve
    for command in started:
        command.destroy()


def read_bucket_numbers(directory: Path) -> list[int]:
    """Return the sorted keys of the stored chart buckets. Each bucket holds one second of chart data."""
    with copy_database(directory) as connection:
        rows = connection.execute("SELECT key FROM records WHERE collection = 'charts-10m'").fetchall()
    return sorted(int(key) for (key,) in rows)


CLUSTERS = """
[clusters.here]
zookeeper = "{hosts}"
history_dir = "history"
"""


@pytest.mark.thorough
async def test_charts_survive_a_restart(shared_ensemble: RunningEnsemble, start: Start, tmp_path: Path) -> None:
    config = tmp_path / "zooscope.toml"
    config.write_text(CLUSTERS.format(hosts=shared_ensemble.hosts))
    directory = tmp_path / "history" / "here"

    serve = start("--config", str(config))
    await asyncio.to_thread(serve.wait_until_ready)
    await asyncio.to_thread(wait_for, "chart buckets are stored", lambda: len(read_bucket_numbers(directory)) >= 3)
    assert (directory / DATABASE_FILE).stat().st_mode & 0o077 == 0, "only the owner may read the database"
    assert await asyncio.to_thread(serve.finish, signal.SIGTERM) == 0
    before = read_bucket_numbers(directory)
    assert len(before) >= 3

    restarted = start("--config", str(config))
    await asyncio.to_thread(restarted.wait_until_ready)
    viewer = await asyncio.to_thread(Viewer, restarted)
    snapshot = await viewer.wait_for_frame(
        "here", lambda frame: frame.get("data", {}).get("rows"), topic="charts?span=10m"
    )
    assert snapshot["data"]["persistent"]
    assert "problem" not in snapshot["data"]
    assert {str(number) for number in before} <= snapshot["data"]["rows"].keys()

    await asyncio.to_thread(
        wait_for, "new chart buckets are stored", lambda: len(read_bucket_numbers(directory)) > len(before)
    )
    await asyncio.to_thread(restarted.finish, signal.SIGTERM)
    assert read_bucket_numbers(directory)[: len(before)] == before
    assert len(read_bucket_numbers(directory)) > len(before)
