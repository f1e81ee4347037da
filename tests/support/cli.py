"""Run ``zooscope`` commands, such as ``demo`` and ``serve``, as subprocesses."""

import codecs
import json
import os
import pty
import select
import shlex
import signal
import subprocess
import sys
import threading
from collections.abc import Sequence
from itertools import count
from pathlib import Path
from typing import Any, Self
from unittest import mock

from click.testing import CliRunner, Result

from dashboard.cli.main import zooscope
from tests import ROOT
from tests.support.fetching import fetch_status
from tests.support.polling import wait_for
from tests.support.timeouts import TIMEOUT_SECONDS
from zkbridge.launcher import run_dir
from zkbridge.launcher.ports import PORT_RANGE_VARIABLE, free_ports, read_port_range
from zkbridge.launcher.run_dir import ProcessIdentity, ProcessRegistry

MANAGE = ROOT / "manage.py"
CHECKOUT = (sys.executable, str(MANAGE))
ZOOSCOPE = (sys.executable, "-m", "dashboard")  # Unlike manage.py, it has Zooscope's `migrate` and `help`.

MAX_PORTS_PER_COMMAND = 100  # Enough for a seven-server ensemble, plus a few servers that a test may add.

_port_range_counter = count()


def allocate_port_range() -> str:
    """Return the range of ports that a new command may use, or '' if the test process has no assigned range.

    Concurrent commands need disjoint ranges, because two commands could otherwise pick the same free port. The ranges
    are allocated directly above the range of the test process.
    """
    if not os.environ.get(PORT_RANGE_VARIABLE):
        return ""
    process_ports = read_port_range(os.environ)
    range_count = len(process_ports) // MAX_PORTS_PER_COMMAND
    range_index = next(_port_range_counter) % range_count
    first = process_ports[-1] + 1 + range_index * MAX_PORTS_PER_COMMAND
    return f"{first}-{first + MAX_PORTS_PER_COMMAND - 1}"


def invoke(*arguments: str, stdin: str = "") -> Result:
    """Run a command in this process, with the test's Django settings. A failure raises `click.ClickException`."""
    # Keep the command from finding an instance on this machine, and from replacing pytest's log handlers.
    environment = {"ZOOSCOPE_STATE_DIR": os.environ.get("ZOOSCOPE_STATE_DIR", "/nowhere")}
    with mock.patch("dashboard.cli.startup._configure_logging"):
        return CliRunner().invoke(
            zooscope, arguments, stdin, environment, catch_exceptions=False, standalone_mode=False
        )


def manage(home: Path, *arguments: str, stdin: str = "") -> str:
    """Run a command with ``home`` as ZOOSCOPE_HOME, and return its output."""
    return subprocess.run(
        [*ZOOSCOPE, *arguments],
        input=stdin,
        capture_output=True,
        text=True,
        timeout=60,
        check=True,
        env=Client(home).environment,
    ).stdout


ATTACH_TERMINAL_SCRIPT = """
import fcntl, os, sys, termios
fcntl.ioctl(0, termios.TIOCSCTTY, 0)
os.execv(sys.argv[1], sys.argv[1:])
"""


class Command:
    """A running ``zooscope`` command whose output is collected in ``output``.

    The command uses ``home`` as ZOOSCOPE_HOME. If ``terminal`` is true, the command runs on its own pseudo-terminal,
    which `hang_up` closes. A ``with`` block destroys the command at its end.
    """

    def __init__(
        self, home: Path, *arguments: str, terminal: bool = False, program: Sequence[str] = CHECKOUT, **environment: str
    ) -> None:
        self.home = home
        self._terminal = terminal
        base_environment = {key: value for key, value in os.environ.items() if not key.startswith("ZOOSCOPE_")}
        (port,) = free_ports(1)
        base_environment |= {
            PORT_RANGE_VARIABLE: allocate_port_range(),
            "ZOOSCOPE_HOME": str(home),
            "ZOOSCOPE_PORT": str(port),
            "ZOOSCOPE_PRINT_LINKS": "true",
            "NO_COLOR": "1",
        }
        self.environment = base_environment | environment
        self._command_line = [*program, *arguments]
        self._launch()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, exception_type: object, *details: object) -> None:
        self.destroy()

    def _launch(self) -> None:
        self._output_fd, child_fd = pty.openpty() if self._terminal else os.pipe()
        terminal_wrapper = [sys.executable, "-c", ATTACH_TERMINAL_SCRIPT] if self._terminal else []
        self.process = subprocess.Popen(
            [*terminal_wrapper, *self._command_line],
            stdin=child_fd if self._terminal else subprocess.DEVNULL,
            stdout=child_fd,
            stderr=child_fd,
            start_new_session=True,
            env=self.environment,
        )
        os.close(child_fd)
        self.output = ""
        self._hung_up = threading.Event()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        """Collect output until the command exits or `hang_up` is called.

        This method polls, because a blocking read would keep the thread from noticing a call to `hang_up`.
        """
        decoder = codecs.getincrementaldecoder("utf-8")("replace")
        while not self._hung_up.is_set():
            if select.select([self._output_fd], [], [], 0.02)[0]:
                try:
                    chunk = os.read(self._output_fd, 65_536)
                except OSError:  # The last process on the terminal has exited.
                    break
                if not chunk:
                    break
                self.output += decoder.decode(chunk)
        os.close(self._output_fd)

    def hang_up(self) -> None:
        """Close the command's terminal."""
        self._hung_up.set()
        self._reader.join()

    def type(self, keys: str) -> None:
        """Send keystrokes to the command's terminal."""
        os.write(self._output_fd, keys.encode())

    def wait_for_output(self, text: str, timeout: float = TIMEOUT_SECONDS) -> None:
        wait_for(
            f"the output contains {text!r}",
            lambda: text in self.output or self.process.poll() is not None,
            timeout,
            explain=lambda: self.output,
        )
        if text not in self.output:
            self._reader.join(timeout)  # The command has exited, but its last output may still be unread.
        assert text in self.output, self.output

    def wait_until_ready(self) -> None:
        self.wait_for_output("Press Ctrl-C to stop", 5 * TIMEOUT_SECONDS)  # A demo starts in five steps.

    @property
    def path(self) -> Path:
        """The command's run directory, which exists once the command has printed something."""
        (lock,) = (lock for lock in self.home.glob("*/lock") if lock.read_text() == f"{self.process.pid}\n")
        return lock.parent

    def running(self) -> dict[str, int]:
        """Map the name of each running child process to its PID."""
        return {child.name: child.pid for child in self.alive()}

    def alive(self) -> list[ProcessIdentity]:
        return ProcessRegistry(self.path / "processes").list_alive()

    def link(self, label: str) -> str:
        """Return the URL that the command printed on the line that starts with ``label``."""
        return next(line.split()[-1] for line in self.output.splitlines() if line.strip().startswith(label))

    def create_link(self, role: str) -> str:
        """Return a link from ``zooscope links``."""
        return str(json.loads(manage(self.home, "links", "--role", role))[role])

    @property
    def base_url(self) -> str:
        """The URL of the printed login link, without the link's own path."""
        return self.link("Admin").partition("/login/link/")[0]

    def http_status(self, path: str = "/") -> int:
        """Return the HTTP status of a page, or 0 if the server does not respond."""
        return fetch_status(self.base_url + path)

    def wait_until_web_reaches_bridge(self) -> None:
        """Wait for the web process, which can reconnect a few seconds after a restarted bridge accepts connections."""
        wait_for("the web process is connected to the bridge", lambda: self.http_status("/healthz") == 200)

    def finish(self, signal_number: signal.Signals, timeout: float = TIMEOUT_SECONDS) -> int:
        """Send a signal to the command, wait until it exits, and return its exit code."""
        self.process.send_signal(signal_number)
        return self.wait_for_exit(timeout)

    def wait_for_exit(self, timeout: float = TIMEOUT_SECONDS) -> int:
        """Wait until all output has been collected, and return the exit code."""
        code = self.process.wait(timeout)
        self._reader.join()
        return code

    def kill(self) -> None:
        """Send SIGKILL to the command, but not to its children."""
        self.process.kill()
        self.process.wait()

    def destroy(self) -> None:
        """Kill the command and all its child processes, and wait for the processes that those started."""
        self.kill()
        run_dir.remove_abandoned(self.home)


class Client:
    """Run the command-line client against the instance that is running in ``home``."""

    def __init__(self, home: Path, **environment: str) -> None:
        self.home = home
        inherited = {key: value for key, value in os.environ.items() if not key.startswith("ZOOSCOPE_")}
        self.environment = inherited | {"ZOOSCOPE_HOME": str(home)} | environment

    def run(self, line: str, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        command = [*ZOOSCOPE, *shlex.split(line)]
        # Without a session of its own, a password prompt would read the terminal of whoever runs the tests.
        return subprocess.run(
            command, input=stdin, capture_output=True, env=self.environment, timeout=300, start_new_session=True
        )

    def text(self, line: str, status: int = 0) -> str:
        """Check the exit status, and return the standard output."""
        result = self.run(line)
        assert result.returncode == status, result
        assert b"Traceback" not in result.stderr, result
        return result.stdout.decode()

    def json(self, line: str, status: int = 0) -> Any:
        return json.loads(self.text(f"{line} --format json", status))

    def paths(self, line: str) -> list[str]:
        return [row.split("\t")[0] for row in self.text(line).splitlines()]

    def wait_until_recording(self, cluster: str = "") -> None:
        wait_for("the history has begun", lambda: self.run(f"ls --at 0s --cluster '{cluster}'").returncode == 0)
