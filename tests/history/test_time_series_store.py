"""Plots on disk: what was written comes back, whatever became of the file's end; and a bad folder harms nobody."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from zkbridge.ensemble.time_series import Row
from zkbridge.history import time_series_store
from zkbridge.history.time_series_store import (
    StorageDirectory,
    StorageError,
    TimeSeriesStore,
    get_time_series_directory,
)
from zkbridge.protocol.base import Problem
from zkbridge.protocol.charts import BUCKET_MS_BY_SPAN, DURATION_MS_BY_SPAN

LINES = (("rate", ""), ("latency", "1"))


def rows(first: int, count: int) -> list[tuple[str, Row]]:
    return [("10m", Row(number, LINES, f"{number} 0.5/1/2")) for number in range(first, first + count)]


@pytest.fixture
def folder(tmp_path: Path) -> StorageDirectory:
    made = StorageDirectory(tmp_path / "kept")
    made.open()
    return made


def test_what_was_written_is_read(folder: StorageDirectory) -> None:
    folder.append([*rows(1, 3), ("24h", Row(9, (), ""))])
    folder.append(rows(4, 2))
    assert folder.read() == [*rows(1, 5), ("24h", Row(9, (), ""))]


def test_a_torn_line_and_spoilt_ones_are_skipped_and_what_follows_is_whole(folder: StorageDirectory) -> None:
    folder.append(rows(1, 3))
    (file,) = folder.path.glob("10m.*")
    content = file.read_bytes()
    file.write_bytes(content[:-7])
    folder.append(rows(4, 1))
    assert folder.read() == [*rows(1, 2), *rows(4, 1)]
    spoilt = content.replace(b"0.5/1/2", b"9.9/1/2", 1)
    file.write_bytes(b"\xff\x00garbage\n" + spoilt + b"00000000 {}\n" + b"x" * 200_000)
    assert folder.read() == rows(2, 2)


def test_it_is_bounded_and_keeps_at_least_the_span(folder: StorageDirectory) -> None:
    size = DURATION_MS_BY_SPAN["10m"] // BUCKET_MS_BY_SPAN["10m"]
    for first in range(0, 5 * size, 100):
        folder.append(rows(first, 100))
    kept = [row.number for _, row in folder.read()]
    assert kept == sorted(kept) and kept[-1] == 5 * size - 1
    assert size <= len(kept) <= 2 * size
    assert sum(file.stat().st_size for file in folder.path.iterdir()) < 2 * size * 100


def test_a_clock_that_was_set_back_costs_nothing_that_is_kept(folder: StorageDirectory) -> None:
    """The file that was written last may have the earlier date."""
    size = DURATION_MS_BY_SPAN["10m"] // BUCKET_MS_BY_SPAN["10m"]
    folder.append(rows(0, size))
    folder.append(rows(size, 50))
    for date, file in enumerate(sorted(folder.path.glob("10m.*"))):
        os.utime(file, (1_000 - date, 1_000 - date))
    for number in range(5):
        folder.append(rows(size + 50 + number, 1))
    assert len(folder.read()) == size + 55


def test_one_bridge_at_a_time(folder: StorageDirectory) -> None:
    other = StorageDirectory(folder.path)
    with pytest.raises(StorageError, match="another Zooscope"):
        other.open()
    folder.close()
    other.open()


def test_names_of_clusters_stay_inside(tmp_path: Path) -> None:
    assert get_time_series_directory(str(tmp_path), "../a/b").parent.parent == tmp_path
    assert get_time_series_directory("/h", "a") == Path("/h/a/all") and get_time_series_directory(
        "/h", "a", True
    ) == Path("/h/a/shown")


class Told:
    """A keeper with a clock that stands, whose rows a test gives."""

    def __init__(self, path: Path) -> None:
        self.rows: list[tuple[str, Row]] = []
        self.told: list[Problem | None] = []
        self.loaded: list[tuple[str, Row]] = []
        self.now = 0.0
        self.keeper = TimeSeriesStore(path, self.take, self.told.append, self.loaded.extend, lambda: self.now)

    def take(self) -> list[tuple[str, Row]]:
        taken, self.rows = self.rows, []
        return taken


def loaded(path: Path) -> list[tuple[str, Row]]:
    """What a bridge that begins has of before."""
    told = Told(path)
    told.keeper.load()
    told.keeper.close()
    return told.loaded


async def test_what_a_bridge_kept_that_had_not_ended_yet_is_loaded_once_it_has(tmp_path: Path) -> None:
    before, after = Told(tmp_path), Told(tmp_path)
    before.keeper.load()
    before.rows = rows(1, 3)
    await before.keeper.flush()
    after.keeper.load()
    assert after.loaded == [] and after.told[0] is not None and "another Zooscope" in after.told[0].message
    before.keeper.close()
    after.now, after.rows = 100.0, rows(9, 1)
    await after.keeper.flush()
    assert after.loaded == rows(1, 3) and after.told[1:] == [None]
    after.keeper.close()
    assert loaded(tmp_path) == [*rows(1, 3), *rows(9, 1)]


async def test_a_folder_that_cannot_be_written_is_told_of_once_and_tried_again(tmp_path: Path) -> None:
    (tmp_path / "kept").write_text("a file")
    told = Told(tmp_path / "kept" / "x")
    told.keeper.load()
    for _ in range(5):
        told.rows = rows(1, 1)
        await told.keeper.flush()
    (problem,) = told.told
    assert problem is not None and problem.message.startswith("Cannot save chart data: ")
    assert "in memory" in problem.message and str(tmp_path) not in problem.message
    (tmp_path / "kept").unlink()
    told.now, told.rows = 100.0, rows(7, 1)
    await told.keeper.flush()
    assert told.told[1:] == [None]
    told.keeper.close()
    assert loaded(tmp_path / "kept" / "x") == rows(7, 1)


async def test_a_full_disk_is_said_and_leaves_whole_lines(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    told = Told(tmp_path)
    told.keeper.load()
    told.rows = rows(1, 2)
    await told.keeper.flush()
    real = os.write

    def full(descriptor: int, content: bytes) -> int:
        return real(descriptor, content[: len(content) // 2])

    monkeypatch.setattr(time_series_store.os, "write", full)
    told.rows = rows(3, 1)
    await told.keeper.flush()
    assert told.told[0] is not None and "no space left" in told.told[0].message
    monkeypatch.setattr(time_series_store.os, "write", real)
    told.now, told.rows = 100.0, rows(4, 1)
    await told.keeper.flush()
    told.keeper.close()
    assert loaded(tmp_path) == [*rows(1, 2), *rows(4, 1)]


WRITER = """
import sys
from pathlib import Path
from zkbridge.history.time_series_store import StorageDirectory
from zkbridge.ensemble.time_series import Row
folder = StorageDirectory(Path(sys.argv[1]))
folder.open()
number = 0
while True:
    number += 1
    folder.append([("24h", Row(number, (("rate", ""),), str(number)))])
    if number == 50:
        print("ready", flush=True)
"""


def test_it_survives_kill_9(tmp_path: Path) -> None:
    process = subprocess.Popen([sys.executable, "-c", WRITER, str(tmp_path)], stdout=subprocess.PIPE)
    assert process.stdout is not None and process.stdout.readline() == b"ready\n"
    process.send_signal(signal.SIGKILL)
    process.wait()
    process.stdout.close()
    folder = StorageDirectory(tmp_path)
    folder.open()
    numbers = [row.number for _, row in folder.read()]
    assert len(numbers) >= 50 and numbers == list(range(numbers[0], numbers[0] + len(numbers)))
    folder.append([("24h", Row(999_999, (("rate", ""),), "1"))])
    assert folder.read()[-1][1].number == 999_999
