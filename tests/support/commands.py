"""Runs the commands `demo` and `serve` as people do."""

from __future__ import annotations

import codecs
import os
import pty
import select
import signal
import subprocess
import sys
import threading
import urllib.error
import urllib.request
from collections.abc import Sequence
from itertools import count
from pathlib import Path

from tests.support.ensemble import SCALE, wait_for
from zkbridge.launcher import readiness, run_dir
from zkbridge.launcher.run_dir import ProcessIdentity, ProcessRegistry, signal_processes

MANAGE = Path(__file__).parents[2] / "manage.py"
CHECKOUT = (sys.executable, str(MANAGE))

MOST = 100
"""The most ports that a command can need: those of seven servers, and of some that are added."""

_slices = count()


def own_ports() -> str:
    """Ports for one more command, as a value for its environment. Commands that run at the same time must get different
    ports, because each takes any port that is free at the moment. The ports come after those of this process. The
    result is '' if this process has no ports of its own."""
    if not os.environ.get(readiness.PORT_RANGE_VARIABLE):
        return ""
    mine = readiness.read_port_range(os.environ)
    first = mine[-1] + 1 + next(_slices) % (len(mine) // MOST) * MOST
    return f"{first}-{first + MOST - 1}"


def manage(home: Path, *arguments: str, typed: str = "") -> str:
    """The output of another command that is run with the same ``home``."""
    environment = {key: value for key, value in os.environ.items() if not key.startswith("ZOOSCOPE_")}
    return subprocess.run(
        [sys.executable, str(MANAGE), *arguments],
        input=typed,
        capture_output=True,
        text=True,
        timeout=60,
        check=True,
        env=environment | {"ZOOSCOPE_HOME": str(home)},
    ).stdout


ON_TERMINAL = """
import fcntl, os, sys, termios
fcntl.ioctl(0, termios.TIOCSCTTY, 0)
os.execv(sys.argv[1], sys.argv[1:])
"""


class Command:
    """Runs ``program`` with ``arguments`` and with its run directories under ``home``. Keeps the output.

    With ``terminal``, it runs on a terminal of its own, which `hang_up` closes.
    """

    def __init__(
        self, home: Path, *arguments: str, terminal: bool = False, program: Sequence[str] = CHECKOUT, **environment: str
    ) -> None:
        self.home = home
        self._ours, theirs = pty.openpty() if terminal else os.pipe()
        on_terminal = [sys.executable, "-c", ON_TERMINAL] if terminal else []
        own = {key: value for key, value in os.environ.items() if not key.startswith("ZOOSCOPE_")}
        # Unlike demo, these commands fail if their port is in use.
        port = readiness.free_ports(1)[0] if {"serve", "trace"} & set(arguments) else 18600
        own |= {readiness.PORT_RANGE_VARIABLE: own_ports(), "ZOOSCOPE_HOME": str(home), "ZOOSCOPE_PORT": str(port)}
        self.process = subprocess.Popen(
            [*on_terminal, *program, *arguments],
            stdin=theirs if terminal else subprocess.DEVNULL,
            stdout=theirs,
            stderr=theirs,
            start_new_session=True,
            env=own | environment,
        )
        os.close(theirs)
        self.said = ""
        self._hung_up = threading.Event()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        """Read until the command ends or the terminal is to be closed. Closing has no effect while somebody reads."""
        decoder = codecs.getincrementaldecoder("utf-8")("replace")
        while not self._hung_up.is_set():
            if select.select([self._ours], [], [], 0.02)[0]:
                try:
                    said = os.read(self._ours, 65_536)
                except OSError:  # the last process on the terminal has ended
                    break
                if not said:
                    break
                self.said += decoder.decode(said)
        os.close(self._ours)

    def hang_up(self) -> None:
        """Close its terminal."""
        self._hung_up.set()
        self._reader.join()

    def type(self, keys: str) -> None:
        """Type on its terminal."""
        os.write(self._ours, keys.encode())

    def wait_for_words(self, words: str, timeout: float = 60.0) -> None:
        wait_for(f"it says {words!r}", lambda: words in self.said or self.process.poll() is not None, timeout)
        assert words in self.said, self.said

    def wait_until_ready(self) -> None:
        self.wait_for_words("Press Ctrl-C to stop")

    @property
    def path(self) -> Path:
        """Its run directory, which is known after the first output."""
        (lock,) = (lock for lock in self.home.glob("*/lock") if lock.read_text() == f"{self.process.pid}\n")
        return lock.parent

    def running(self) -> dict[str, int]:
        """The pid of each running process that it has started, by name."""
        return {started.name: started.pid for started in self.alive()}

    def alive(self) -> list[ProcessIdentity]:
        return ProcessRegistry(self.path / "processes").list_alive()

    def link(self, whose: str) -> str:
        return next(line.split()[-1] for line in self.said.splitlines() if line.strip().startswith(whose))

    def ask(self, path: str = "/") -> int:
        """The HTTP status of a page, or 0 if nobody answers."""
        base = self.link("Operator").partition("/login/link/")[0]
        try:
            with urllib.request.urlopen(base + path, timeout=5) as answer:
                return int(answer.status)
        except urllib.error.HTTPError as error:
            return error.code
        except OSError:
            return 0

    def finish(self, number: signal.Signals, within: float = 5.0) -> int:
        """Send a signal to the command, and wait for its end. Returns the exit code."""
        self.process.send_signal(number)
        code = self.process.wait(within * SCALE)
        self._reader.join()
        return code

    def kill(self) -> None:
        """Kill only the command, with SIGKILL."""
        self.process.kill()
        self.process.wait()

    def destroy(self) -> None:
        """End the command and everything that it has started, whatever their states are."""
        self.kill()
        for path in self.home.glob("*/processes"):
            signal_processes(ProcessRegistry(path).list_alive())
        run_dir.remove_abandoned(self.home)
