"""File storage for chart time series, which are loaded when the bridge starts.

A cluster's directory has two numbered files per time span. When the newer file is full, a new one is started and the
older one is deleted. Each line holds a checksum and a JSON row. Corrupt lines are skipped.
"""

from __future__ import annotations

import asyncio
import errno
import fcntl
import logging
import os
import re
import tempfile
import time
import zlib
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import quote

import msgspec

from zkbridge.ensemble.time_series import MAX_SERIES, Row
from zkbridge.protocol.base import Problem
from zkbridge.protocol.charts import BUCKET_MS_BY_SPAN, DURATION_MS_BY_SPAN

FLUSH_INTERVAL_SECONDS = 1.0

RETRY_DELAY_SECONDS = 30.0

MAX_LINE_BYTES = 65_536

_FILE_SUFFIX_PATTERN = re.compile(r"\.\d{1,12}")

logger = logging.getLogger(__name__)

Rows = list[tuple[str, Row]]


class StorageError(Exception):
    """A history directory or file is unusable. The message gives the reason, without the path."""


class StorageDirectory:
    """A directory that one process locks for exclusive use. Methods raise `StorageError`."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._lock: int | None = None

    @property
    def is_locked(self) -> bool:
        return self._lock is not None

    def open(self) -> None:
        """Create the directory if necessary, and lock it until `close`."""
        if self._lock is not None:
            return
        try:
            self.path.mkdir(mode=0o700, parents=True, exist_ok=True)
            lock = os.open(self.path / "lock", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except OSError:
                os.close(lock)
                raise StorageError("the directory is locked by another Zooscope instance") from None
        except OSError as error:
            raise StorageError((error.strerror or str(error)).lower()) from None
        self._lock = lock

    def close(self) -> None:
        if self._lock is not None:
            os.close(self._lock)
            self._lock = None

    def read(self) -> Rows:
        """Return all valid time series rows, oldest file first."""
        rows: Rows = []
        for span in BUCKET_MS_BY_SPAN:
            for file in self._list_files(span).values():
                try:
                    rows += [(span, row) for row in _read_rows(file)]
                except FileNotFoundError:
                    continue
                except OSError as error:
                    raise StorageError((error.strerror or str(error)).lower()) from None
        return rows

    def append(self, rows: Iterable[tuple[str, Row]]) -> None:
        """Append time series rows. If this fails, some of them may have been written."""
        lines_by_span: dict[str, list[bytes]] = {}
        for span, row in rows:
            lines_by_span.setdefault(span, []).append(_encode_line(row))
        try:
            for span, lines in lines_by_span.items():
                self._write(span, lines)
        except OSError as error:
            raise StorageError((error.strerror or str(error)).lower()) from None

    def _write(self, span: str, lines: list[bytes]) -> None:
        files = self._list_files(span)
        number = max(files, default=0)
        if _count_lines(self.path / f"{span}.{number}") >= DURATION_MS_BY_SPAN[span] // BUCKET_MS_BY_SPAN[span]:
            number += 1
        for file_number, file in files.items():
            if file_number < number - 1:
                file.unlink(missing_ok=True)
        current = self.path / f"{span}.{number}"
        descriptor = os.open(current, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o600)
        try:
            end = os.lseek(descriptor, 0, os.SEEK_END)
            # Terminate any partial line that a crash or a full disk left behind.
            content = (b"" if end == 0 or _ends_with_newline(current) else b"\n") + b"".join(lines)
            written = os.write(descriptor, content)
            if written < len(content):
                raise OSError(errno.ENOSPC, "no space left on device")
        finally:
            os.close(descriptor)

    def _list_files(self, span: str) -> dict[int, Path]:
        """Return a span's files by number, oldest first. File times are ignored, since clocks can be set back."""
        files = {
            int(file.suffix[1:]): file
            for file in self.path.glob(f"{span}.*")
            if _FILE_SUFFIX_PATTERN.fullmatch(file.suffix)
        }
        return dict(sorted(files.items()))


def check_writable(history_dir: str, cluster: str) -> None:
    """Create a cluster's history directory, and check that it is writable.

    A full disk is not an error here: space may become available later, and the dashboard reports the problem.

    Raises:
        StorageError: The message includes the directory and the reason.
    """
    directory = get_time_series_directory(history_dir, cluster).parent
    try:
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        with tempfile.TemporaryFile(dir=directory) as file:
            file.write(b"\n")
    except OSError as error:
        if error.errno in (errno.ENOSPC, errno.EDQUOT):
            return
        raise StorageError(
            f"cannot write to the directory {history_dir}: {(error.strerror or str(error)).lower()}"
        ) from None


class TimeSeriesStore:
    """Persist chart rows in the background.

    Args:
        drain_rows: Returns the rows that are new since its last call.
        report_problem: Called with the problem when writing fails, and with None when it recovers.
        load: Receives the stored rows once they can be read.
    """

    def __init__(
        self,
        directory: Path,
        drain_rows: Callable[[], Rows],
        report_problem: Callable[[Problem | None], None],
        load: Callable[[Rows], None],
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._directory = StorageDirectory(directory)
        self._drain_rows = drain_rows
        self._report_problem = report_problem
        self._monotonic = monotonic
        self._load = load
        # The default executor also runs DNS lookups, each of which can block a thread for many seconds.
        self._executor = ThreadPoolExecutor(1, "plots")
        self._problem: Problem | None = None
        self._failed_at = -RETRY_DELAY_SECONDS

    def load(self) -> None:
        """Load the stored rows before `run`. On failure, report the problem and leave it to a later `flush`."""
        try:
            rows = self._write([])
        except StorageError as error:
            self._report_failure(error)
            return
        self._load(rows)

    def close(self) -> None:
        self._executor.shutdown(wait=False)
        self._directory.close()

    async def run(self) -> None:
        """Flush periodically until canceled."""
        try:
            while True:
                await asyncio.sleep(FLUSH_INTERVAL_SECONDS)
                try:
                    await self.flush()
                except Exception:
                    logger.exception("Failed to save chart data")
        finally:
            self.close()

    async def flush(self) -> None:
        """Write new rows. Rows that cannot be written stay in memory only."""
        rows = self._drain_rows()
        if not rows or (self._problem is not None and self._monotonic() - self._failed_at < RETRY_DELAY_SECONDS):
            return
        try:
            existing_rows = await asyncio.get_running_loop().run_in_executor(self._executor, self._write, rows)
        except StorageError as error:
            self._report_failure(error)
            return
        if existing_rows:
            self._load(existing_rows)
        if self._problem is not None:
            logger.info("Saving chart data to %s again", self._directory.path)
            self._problem = None
            self._report_problem(None)

    def _write(self, rows: Rows) -> Rows:
        """Append ``rows``. If this call acquires the directory lock, return the rows that were already stored."""
        is_first_open = not self._directory.is_locked
        self._directory.open()
        existing_rows = self._directory.read() if is_first_open else []
        self._directory.append(rows)
        return existing_rows

    def _report_failure(self, error: StorageError) -> None:
        self._failed_at = self._monotonic()
        message = f"Cannot save chart data: {error}. Keeping it in memory."
        if self._problem is None or self._problem.message != message:
            logger.warning("Cannot save chart data to %s: %s. Keeping it in memory.", self._directory.path, error)
            self._problem = Problem("not-persisted", message, "Check the permissions and free space of history_dir.")
            self._report_problem(self._problem)


def get_time_series_directory(history_dir: str, cluster: str, has_hidden_paths: bool = False) -> Path:
    """Return the directory for a cluster's chart data.

    A cluster with hidden paths uses a separate directory, so that charts recorded without them are not shown.
    """
    return Path(history_dir) / quote(cluster, safe="") / ("shown" if has_hidden_paths else "all")


def _encode_line(row: Row) -> bytes:
    body = msgspec.json.encode(row)
    return b"%08x %s\n" % (zlib.crc32(body), body)


def _read_rows(file: Path) -> list[Row]:
    """Return the valid rows of one file."""
    rows: list[Row] = []
    max_lines = max(DURATION_MS_BY_SPAN[span] // BUCKET_MS_BY_SPAN[span] for span in BUCKET_MS_BY_SPAN) * 2
    with file.open("rb") as lines:
        for _ in range(max_lines):
            line = lines.readline(MAX_LINE_BYTES)
            if not line:
                break
            row = _parse_line(line)
            if row is not None:
                rows.append(row)
    return rows


def _parse_line(line: bytes) -> Row | None:
    checksum, _, body = line.rstrip(b"\n").partition(b" ")
    try:
        if not line.endswith(b"\n") or int(checksum, 16) != zlib.crc32(body):
            return None
        row = msgspec.json.decode(body, type=Row)
    except (ValueError, msgspec.DecodeError):
        return None
    return row if len(row.lines) <= MAX_SERIES else None


def _count_lines(file: Path) -> int:
    try:
        with file.open("rb") as lines:
            return sum(chunk.count(b"\n") for chunk in iter(lambda: lines.read(65_536), b""))
    except FileNotFoundError:
        return 0


def _ends_with_newline(file: Path) -> bool:
    with file.open("rb") as content:
        content.seek(-1, os.SEEK_END)
        return content.read(1) == b"\n"
