"""Run directories: each supervisor has one of its own, and holds a lock on it for as long as it lives.

    .run/<name>/  lock  processes  lab.json  records.jsonl  logs/  server-N/  web/  *.sock
    .run/kept-<port>/  held  web/  alerts/

The lock, a file that holds its owner's pid, goes with its process, however that ends. A directory whose lock nobody
holds was left behind: `sweep` ends the processes that its registry names, and removes it.

What the web process of a cluster that exists keeps (people, tokens, the audit log) outlives its run, in a directory of
the port: whoever starts anew has the same address, and finds the same people.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import secrets
import shutil
import signal
import tempfile
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

import msgspec
import psutil

BOOT_ID = Path("/proc/sys/kernel/random/boot_id")


class Started(msgspec.Struct, frozen=True):
    """A process and its start, as `start_of` gives it."""

    name: str
    pid: int
    start: str


class Registry:
    """Which processes a supervisor started, kept on disk so that they can be found when it did not end them itself.

    A file of `Started`, one JSON line each.

    A pid alone proves nothing, since it may belong to another process by now: the registry keeps each process's start
    too.
    """

    def __init__(self, path: Path) -> None:
        self.path = path

    def add(self, name: str, pid: int) -> None:
        """Record a process, directly after its start. A process that has already ended is left out."""
        start = start_of(pid)
        if start:
            with self.path.open("ab") as file:
                file.write(msgspec.json.encode(Started(name, pid, start)) + b"\n")

    def alive(self) -> list[Started]:
        """The recorded processes that still run. A new process with an old pid does not count."""
        return [started for started in self._read() if start_of(started.pid) == started.start]

    def _read(self) -> Iterable[Started]:
        with contextlib.suppress(FileNotFoundError):
            for line in self.path.read_bytes().splitlines():
                with contextlib.suppress(msgspec.DecodeError):
                    yield msgspec.json.decode(line, type=Started)


def start_of(pid: int) -> str:
    """A text that identifies the process with this pid; '' if there is none or only a zombie. On Linux it is the boot
    and the clock ticks since then, so changes of the clock do not matter."""
    try:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        # A process whose first thread has ended is called a zombie while others of its threads still hold its ports.
        ended = fields[0] == "X" or fields[0] == "Z" and int(fields[17]) <= 1
        return "" if ended else f"{BOOT_ID.read_text().strip()}:{fields[19]}"
    except ProcessLookupError:
        return ""
    except OSError:
        if BOOT_ID.exists():
            return ""
    try:
        process = psutil.Process(pid)
        return "" if process.status() == psutil.STATUS_ZOMBIE else f"at:{process.create_time()}"
    except psutil.Error:
        return ""


def end(processes: Iterable[Started], number: signal.Signals = signal.SIGKILL) -> list[Started]:
    """Send a signal to those processes that still run. Returns them."""
    ended = []
    for started in processes:
        if start_of(started.pid) == started.start:
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.kill(started.pid, number)
                ended.append(started)
    return ended


LONGEST_SOCKET = 100
"""Bytes of the path of a Unix socket. The limit of the system is 104 to 108."""

HELD = "held"
"""The file in a kept directory that is locked by its run."""

ELSEWHERE = "Set ZOOSCOPE_HOME to another directory."

KEPT_LOGS = 5
"""How many folders with logs of failed runs are kept."""


class BadHome(Exception):
    """Raised if run directories cannot be created there. The text says why."""


class RunDirectory:
    """Made by `create`. ``sockets`` is a folder with a name that is short enough for Unix sockets."""

    def __init__(self, path: Path, lock: int) -> None:
        self.path = path
        self._lock = lock
        self._held: int | None = None
        self.registry = Registry(path / "processes")
        self.logs = path / "logs"
        self.web = path / "web"
        self.sockets = path
        self.logs.mkdir(mode=0o700)
        self.web.mkdir(mode=0o700)
        if len(os.fsencode(path / "supervisor.sock")) > LONGEST_SOCKET:
            self.sockets = Path(tempfile.mkdtemp(prefix="zooscope-"))
            (path / "sockets").write_text(str(self.sockets))

    def keep_web(self, port: int) -> None:
        """Keep the files of the web process where the next run with ``port`` finds them. Raise `BadHome` if another run
        uses them, with the same port on another address."""
        kept = self.path.parent / f"kept-{port}"
        try:
            kept.mkdir(mode=0o700, exist_ok=True)
            held = os.open(kept / HELD, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
            fcntl.flock(held, fcntl.LOCK_EX | fcntl.LOCK_NB)
            (kept / "web").mkdir(mode=0o700, exist_ok=True)
        except BlockingIOError:
            text = f"Another Zooscope instance is using {kept}. Use a different --port or ZOOSCOPE_HOME."
            raise BadHome(text) from None
        except OSError as error:
            raise BadHome(f"Cannot store the database in {kept}: {error.strerror}. {ELSEWHERE}") from None
        self.web.rmdir()
        self.web, self._held = kept / "web", held

    def remove(self, keep_logs: bool = False) -> None:
        """Delete everything except kept files, and with ``keep_logs`` also not the logs. Its processes must have
        ended."""
        _delete(self.path, keep_logs)
        for file in (self._lock, self._held):
            if file is not None:
                os.close(file)


def create(home: Path, kind: str) -> tuple[RunDirectory, list[Started]]:
    """A new run directory under ``home``, whose name begins with ``kind``. First it ends and removes what dead
    supervisors have left. Also returns the processes that it ended. Raises `BadHome`."""
    home = home.absolute()
    if not str(home).isprintable():
        raise BadHome(f"The data directory {str(home)!r} contains unprintable characters. {ELSEWHERE}")
    try:
        home.mkdir(mode=0o700, parents=True, exist_ok=True)
        return _create(home, kind)
    except OSError as error:
        text = f"Cannot use the data directory {home}: {error.strerror}. {ELSEWHERE}"
        raise BadHome(text) from None


def _create(home: Path, kind: str) -> tuple[RunDirectory, list[Started]]:
    with _locked(home / ".lock"):
        ended = sweep(home)
        path = home / f"{kind}-{time.strftime('%Y%m%d-%H%M%S')}-{secrets.token_hex(2)}"
        path.mkdir(mode=0o700)
        lock = os.open(path / "lock", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        os.write(lock, b"%d\n" % os.getpid())
    return RunDirectory(path, lock), ended


def sweep(home: Path) -> list[Started]:
    """Clean up after supervisors that were killed. Returns the processes that it ended. Living supervisors have a lock
    and are left alone. Only `create` should call this, unless nobody else creates directories."""
    ended: list[Started] = []
    failed = []
    for path in sorted(home.iterdir()):
        if not (path / "lock").exists():
            if (path / "logs").is_dir():
                failed.append(path)
            continue
        with contextlib.suppress(BlockingIOError, PermissionError):
            lock = os.open(path / "lock", os.O_RDWR | os.O_CLOEXEC)
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                registry = Registry(path / "processes")
                ended += end(registry.alive())
                _wait_until_gone(registry)
                _delete(path, keep_logs=False)
            finally:
                os.close(lock)
    for path in failed[:-KEPT_LOGS]:
        _delete(path, keep_logs=False)
    return ended


def running(home: Path) -> list[Path]:
    """Run directories of living supervisors, the latest last."""
    return [lock.parent for lock in sorted(home.glob("*/lock")) if _is_locked(lock)]


def webs(home: Path) -> tuple[list[Path], bool]:
    """The directories of web processes, and whether they run: if none does, these are those that were left or kept."""
    found = sorted(path.parent for path in home.glob("*/web/secret-key"))
    alive = [web for web in found if _is_locked(web.parent / "lock") or _is_locked(web.parent / HELD)]
    return alive or found, bool(alive)


def _is_locked(path: Path) -> bool:
    with contextlib.suppress(OSError):
        file = os.open(path, os.O_RDWR | os.O_CLOEXEC)
        try:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
        finally:
            os.close(file)
    return False


def sockets(path: Path) -> Path:
    """The folder of the Unix sockets for the run at ``path``."""
    with contextlib.suppress(OSError):
        return Path((path / "sockets").read_text())
    return path


def _wait_until_gone(registry: Registry) -> None:
    deadline = time.monotonic() + 5
    while registry.alive() and time.monotonic() < deadline:
        time.sleep(0.02)


def _delete(path: Path, keep_logs: bool) -> None:
    with contextlib.suppress(OSError):
        sockets = Path((path / "sockets").read_text())
        if sockets.name.startswith("zooscope-"):
            shutil.rmtree(sockets, ignore_errors=True)
    for entry in path.iterdir():
        if entry.name == "logs" and keep_logs:
            continue
        if entry.is_dir() and not entry.is_symlink():
            shutil.rmtree(entry, ignore_errors=True)
        else:
            entry.unlink(missing_ok=True)
    if not keep_logs:
        shutil.rmtree(path, ignore_errors=True)


@contextlib.contextmanager
def _locked(path: Path) -> Iterator[None]:
    """Hold ``path`` for the time of the block: two starts at once must not sweep each other's new directory."""
    file = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield
    finally:
        os.close(file)
