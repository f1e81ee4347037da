"""Keeps plots on disk. Rows are added to files of a limited size, and are read when a bridge starts.

The folder of a cluster has two files for each span, with rising numbers. When the newer one is full, a new one is
started and the older one is deleted. A line has a checksum and a row in JSON. Damaged lines are skipped.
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

PERIOD = 1.0
"""Seconds between two writes."""

AGAIN = 30.0
"""Seconds until the next attempt, if the folder could not be written."""

MOST_LINE = 65_536
"""Bytes of the longest line that can be valid."""

_NUMBER = re.compile(r"\.\d{1,12}")

logger = logging.getLogger(__name__)

Rows = list[tuple[str, Row]]


class UnusableFolder(Exception):
    """Raised if a folder cannot be used. The text says why, without the path."""


class Folder:
    """``path`` is created if it does not exist. Only one process can use it."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._lock: int | None = None

    @property
    def held(self) -> bool:
        return self._lock is not None

    def open(self) -> None:
        """Create it, and lock it until `close`. Raise `UnusableFolder`."""
        if self._lock is not None:
            return
        try:
            self.path.mkdir(mode=0o700, parents=True, exist_ok=True)
            lock = os.open(self.path / "lock", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except OSError:
                os.close(lock)
                raise UnusableFolder("the directory is locked by another Zooscope instance") from None
        except OSError as error:
            raise UnusableFolder((error.strerror or str(error)).lower()) from None
        self._lock = lock

    def close(self) -> None:
        if self._lock is not None:
            os.close(self._lock)
            self._lock = None

    def read(self) -> Rows:
        """All valid rows, from the oldest file on. Raise `UnusableFolder`."""
        rows: Rows = []
        for span in BUCKET_MS_BY_SPAN:
            for file in self._files(span).values():
                try:
                    rows += [(span, row) for row in _rows(file)]
                except FileNotFoundError:
                    continue
                except OSError as error:
                    raise UnusableFolder((error.strerror or str(error)).lower()) from None
        return rows

    def append(self, rows: Iterable[tuple[str, Row]]) -> None:
        """Add rows. Raise `UnusableFolder` if some could not be written."""
        texts: dict[str, list[bytes]] = {}
        for span, row in rows:
            texts.setdefault(span, []).append(_line(row))
        try:
            for span, lines in texts.items():
                self._write(span, lines)
        except OSError as error:
            raise UnusableFolder((error.strerror or str(error)).lower()) from None

    def _write(self, span: str, lines: list[bytes]) -> None:
        files = self._files(span)
        number = max(files, default=0)
        if _count(self.path / f"{span}.{number}") >= DURATION_MS_BY_SPAN[span] // BUCKET_MS_BY_SPAN[span]:
            number += 1
        for older, file in files.items():
            if older < number - 1:
                file.unlink(missing_ok=True)
        current = self.path / f"{span}.{number}"
        descriptor = os.open(current, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o600)
        try:
            end = os.lseek(descriptor, 0, os.SEEK_END)
            # A line that was torn by an end of this process, or a full disk, ends here.
            content = (b"" if end == 0 or _ends(current) else b"\n") + b"".join(lines)
            written = os.write(descriptor, content)
            if written < len(content):
                raise OSError(28, "no space left on device")
        finally:
            os.close(descriptor)

    def _files(self, span: str) -> dict[int, Path]:
        """By their numbers, the oldest first. Clocks may be set back, so no time of theirs is looked at."""
        found = {int(file.suffix[1:]): file for file in self.path.glob(f"{span}.*") if _NUMBER.fullmatch(file.suffix)}
        return dict(sorted(found.items()))


def attempt(history: str, cluster: str) -> None:
    """Create the folder of a cluster below ``history`` and write there. Raise `UnusableFolder` with the folder and the
    reason. A full disk is not an error here, because it may have space again later, and the page says so."""
    folder = folder_of(history, cluster).parent
    try:
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        with tempfile.TemporaryFile(dir=folder) as file:
            file.write(b"\n")
    except OSError as error:
        if error.errno in (errno.ENOSPC, errno.EDQUOT):
            return
        raise UnusableFolder(
            f"cannot write to the directory {history}: {(error.strerror or str(error)).lower()}"
        ) from None


class PlotKeeper:
    """Writes the rows from ``take`` to ``folder``. ``tell`` is told whether this works. ``load`` gets the existing rows
    when they can be read."""

    def __init__(
        self,
        folder: Path,
        take: Callable[[], Rows],
        tell: Callable[[Problem | None], None],
        load: Callable[[Rows], None],
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._folder, self._take, self._tell, self._monotonic = Folder(folder), take, tell, monotonic
        self._load = load
        # Of its own: names of servers are looked up in the usual threads, where each may hang for many seconds.
        self._thread = ThreadPoolExecutor(1, "plots")
        self._problem: Problem | None = None
        self._failed_at = -AGAIN

    def read(self) -> None:
        """Load the existing rows, before `run`. If that is not possible, it is reported, and is done later."""
        try:
            rows = self._write([])
        except UnusableFolder as unusable:
            self._fail(unusable)
            return
        self._load(rows)

    def close(self) -> None:
        self._thread.shutdown(wait=False)
        self._folder.close()

    async def run(self) -> None:
        """Write once a second, until cancelled."""
        try:
            while True:
                await asyncio.sleep(PERIOD)
                try:
                    await self.step()
                except Exception:
                    logger.exception("Failed to save chart data")
        finally:
            self.close()

    async def step(self) -> None:
        """Write new rows. Rows that cannot be written stay in memory only."""
        rows = self._take()
        if not rows or (self._problem is not None and self._monotonic() - self._failed_at < AGAIN):
            return
        try:
            found = await asyncio.get_running_loop().run_in_executor(self._thread, self._write, rows)
        except UnusableFolder as unusable:
            self._fail(unusable)
            return
        if found:
            self._load(found)
        if self._problem is not None:
            logger.info("Saving chart data to %s again", self._folder.path)
            self._problem = None
            self._tell(None)

    def _write(self, rows: Rows) -> Rows:
        """Append ``rows``. Returns those of before, when the folder is first had."""
        first = not self._folder.held
        self._folder.open()
        found = self._folder.read() if first else []
        self._folder.append(rows)
        return found

    def _fail(self, unusable: UnusableFolder) -> None:
        self._failed_at = self._monotonic()
        words = f"Cannot save chart data: {unusable}. Keeping it in memory."
        if self._problem is None or self._problem.message != words:
            logger.warning("Cannot save chart data to %s: %s. Keeping it in memory.", self._folder.path, unusable)
            self._problem = Problem("not-persisted", words, "Check the permissions and free space of history_dir.")
            self._tell(self._problem)


def folder_of(history: str, cluster: str, hidden: bool = False) -> Path:
    """The folder for the plots of a cluster, below ``history``. If something is ``hidden``, it is another folder, so
    that nobody sees plots from a time when nothing was hidden."""
    return Path(history) / quote(cluster, safe="") / ("shown" if hidden else "all")


def _line(row: Row) -> bytes:
    body = msgspec.json.encode(row)
    return b"%08x %s\n" % (zlib.crc32(body), body)


def _rows(file: Path) -> list[Row]:
    """Of one file, as far as they are whole."""
    rows: list[Row] = []
    most = max(DURATION_MS_BY_SPAN[span] // BUCKET_MS_BY_SPAN[span] for span in BUCKET_MS_BY_SPAN) * 2
    with file.open("rb") as lines:
        for _ in range(most):
            line = lines.readline(MOST_LINE)
            if not line:
                break
            row = _parsed(line)
            if row is not None:
                rows.append(row)
    return rows


def _parsed(line: bytes) -> Row | None:
    checksum, _, body = line.rstrip(b"\n").partition(b" ")
    try:
        if not line.endswith(b"\n") or int(checksum, 16) != zlib.crc32(body):
            return None
        row = msgspec.json.decode(body, type=Row)
    except (ValueError, msgspec.DecodeError):
        return None
    return row if len(row.lines) <= MAX_SERIES else None


def _count(file: Path) -> int:
    try:
        with file.open("rb") as lines:
            return sum(chunk.count(b"\n") for chunk in iter(lambda: lines.read(65_536), b""))
    except FileNotFoundError:
        return 0


def _ends(file: Path) -> bool:
    """Whether its last line was written to its end."""
    with file.open("rb") as content:
        content.seek(-1, os.SEEK_END)
        return content.read(1) == b"\n"
