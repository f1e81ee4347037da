"""Chart data on disk, with corrupt files and unusable directories."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from zkbridge.ensemble import time_series_store
from zkbridge.ensemble.time_series import Row
from zkbridge.ensemble.time_series_store import (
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
def directory(tmp_path: Path) -> StorageDirectory:
    directory = StorageDirectory(tmp_path / "history")
    directory.open()
    return directory


def test_appended_rows_are_read_back(directory: StorageDirectory) -> None:
    directory.append([*rows(1, 3), ("24h", Row(9, (), ""))])
    directory.append(rows(4, 2))
    assert directory.read() == [*rows(1, 5), ("24h", Row(9, (), ""))]


def test_partial_and_corrupt_lines_are_skipped(directory: StorageDirectory) -> None:
    directory.append(rows(1, 3))
    (file,) = directory.path.glob("10m.*")
    content = file.read_bytes()
    file.write_bytes(content[:-7])
    directory.append(rows(4, 1))
    assert directory.read() == [*rows(1, 2), *rows(4, 1)]
    corrupt = content.replace(b"0.5/1/2", b"9.9/1/2", 1)
    file.write_bytes(b"\xff\x00garbage\n" + corrupt + b"00000000 {}\n" + b"x" * 200_000)
    assert directory.read() == rows(2, 2)


def test_rotation_bounds_the_files_and_retains_the_full_span(directory: StorageDirectory) -> None:
    size = DURATION_MS_BY_SPAN["10m"] // BUCKET_MS_BY_SPAN["10m"]
    for first in range(0, 5 * size, 100):
        directory.append(rows(first, 100))
    numbers = [row.number for _, row in directory.read()]
    assert numbers == sorted(numbers) and numbers[-1] == 5 * size - 1
    assert size <= len(numbers) <= 2 * size
    assert sum(file.stat().st_size for file in directory.path.iterdir()) < 2 * size * 100


def test_rotation_ignores_file_times(directory: StorageDirectory) -> None:
    """After the clock was set back, the newer file can have the earlier date."""
    size = DURATION_MS_BY_SPAN["10m"] // BUCKET_MS_BY_SPAN["10m"]
    directory.append(rows(0, size))
    directory.append(rows(size, 50))
    for date, file in enumerate(sorted(directory.path.glob("10m.*"))):
        os.utime(file, (1_000 - date, 1_000 - date))
    for number in range(5):
        directory.append(rows(size + 50 + number, 1))
    assert len(directory.read()) == size + 55


def test_directory_lock_is_exclusive(directory: StorageDirectory) -> None:
    other = StorageDirectory(directory.path)
    with pytest.raises(StorageError, match="another Zooscope"):
        other.open()
    directory.close()
    other.open()


def test_cluster_name_cannot_escape_the_history_directory(tmp_path: Path) -> None:
    assert get_time_series_directory(str(tmp_path), "../a/b").parent.parent == tmp_path
    assert get_time_series_directory("/h", "a") == Path("/h/a/all") and get_time_series_directory(
        "/h", "a", True
    ) == Path("/h/a/shown")


class Harness:
    """A store with a manual clock, whose pending rows the test sets."""

    def __init__(self, path: Path) -> None:
        self.rows: list[tuple[str, Row]] = []
        self.problems: list[Problem | None] = []
        self.loaded: list[tuple[str, Row]] = []
        self.now = 0.0
        self.store = TimeSeriesStore(path, self.drain_rows, self.problems.append, self.loaded.extend, lambda: self.now)

    def drain_rows(self) -> list[tuple[str, Row]]:
        drained = self.rows
        self.rows = []
        return drained


def load_rows(path: Path) -> list[tuple[str, Row]]:
    """Return the rows that a new bridge would load."""
    harness = Harness(path)
    harness.store.load()
    harness.store.close()
    return harness.loaded


async def test_rows_are_loaded_once_the_previous_bridge_releases_the_lock(tmp_path: Path) -> None:
    before = Harness(tmp_path)
    after = Harness(tmp_path)
    before.store.load()
    before.rows = rows(1, 3)
    await before.store.flush()
    after.store.load()
    assert after.loaded == [] and after.problems[0] is not None and "another Zooscope" in after.problems[0].message
    before.store.close()
    after.now = 100.0
    after.rows = rows(9, 1)
    await after.store.flush()
    assert after.loaded == rows(1, 3) and after.problems[1:] == [None]
    after.store.close()
    assert load_rows(tmp_path) == [*rows(1, 3), *rows(9, 1)]


async def test_unwritable_directory_is_reported_once_and_retried(tmp_path: Path) -> None:
    (tmp_path / "history").write_text("a file")
    harness = Harness(tmp_path / "history" / "x")
    harness.store.load()
    for _ in range(5):
        harness.rows = rows(1, 1)
        await harness.store.flush()
    (problem,) = harness.problems
    assert problem is not None and problem.message.startswith("Cannot save chart data: ")
    assert "in memory" in problem.message and str(tmp_path) not in problem.message
    (tmp_path / "history").unlink()
    harness.now = 100.0
    harness.rows = rows(7, 1)
    await harness.store.flush()
    assert harness.problems[1:] == [None]
    harness.store.close()
    assert load_rows(tmp_path / "history" / "x") == rows(7, 1)


async def test_full_disk_is_reported_and_later_rows_are_intact(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    harness = Harness(tmp_path)
    harness.store.load()
    harness.rows = rows(1, 2)
    await harness.store.flush()
    real_write = os.write

    def write_half(descriptor: int, content: bytes) -> int:
        return real_write(descriptor, content[: len(content) // 2])

    monkeypatch.setattr(time_series_store.os, "write", write_half)
    harness.rows = rows(3, 1)
    await harness.store.flush()
    assert harness.problems[0] is not None and "no space left" in harness.problems[0].message
    monkeypatch.setattr(time_series_store.os, "write", real_write)
    harness.now = 100.0
    harness.rows = rows(4, 1)
    await harness.store.flush()
    harness.store.close()
    assert load_rows(tmp_path) == [*rows(1, 2), *rows(4, 1)]


WRITER = """
import sys
from pathlib import Path
from zkbridge.ensemble.time_series_store import StorageDirectory
from zkbridge.ensemble.time_series import Row
directory = StorageDirectory(Path(sys.argv[1]))
directory.open()
number = 0
while True:
    number += 1
    directory.append([("24h", Row(number, (("rate", ""),), str(number)))])
    if number == 50:
        print("ready", flush=True)
"""


def test_files_survive_sigkill(tmp_path: Path) -> None:
    process = subprocess.Popen([sys.executable, "-c", WRITER, str(tmp_path)], stdout=subprocess.PIPE)
    assert process.stdout is not None and process.stdout.readline() == b"ready\n"
    process.send_signal(signal.SIGKILL)
    process.wait()
    process.stdout.close()
    directory = StorageDirectory(tmp_path)
    directory.open()
    numbers = [row.number for _, row in directory.read()]
    assert len(numbers) >= 50 and numbers == list(range(numbers[0], numbers[0] + len(numbers)))
    directory.append([("24h", Row(999_999, (("rate", ""),), "1"))])
    assert directory.read()[-1][1].number == 999_999
