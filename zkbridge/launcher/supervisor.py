"""The supervisor: starts processes, notices when they end, restarts some of them, and ends them all.

It lives longer than the bridge and the web process, so servers and nodes do not notice when these are restarted.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Literal

import msgspec

from zkbridge.launcher.process_log import Writer
from zkbridge.launcher.run_dir import RunDirectory, end
from zkbridge.model.process_log import ProcessRecord
from zkbridge.protocol.base import CommandError

log = logging.getLogger(__name__)

SERVER_GRACE = 1.0

PAUSE = 0.5
"""Seconds between the end of a process and its next start, where it is to be started again."""

LAST = ("server", "network")
"""Kinds of programs that are ended last: sessions are closed through the network and by the servers."""


class Program(msgspec.Struct, frozen=True):
    """One process. ``command`` is an argument list and never goes through a shell."""

    name: str
    kind: Literal["server", "node", "helper", "network"]
    command: list[str]
    log: Path
    """The file that its output is appended to, so that nothing is lost with the supervisor."""
    env: dict[str, str] = {}
    """Added to the supervisor's own environment."""
    without: tuple[str, ...] = ()
    """Variables of the supervisor's environment that it does not get: secrets of others."""
    folder: Path | None = None
    respawn: bool = False
    """Whether it is started again whenever it ended."""
    listener: int | None = None
    """Descriptor of a listening socket that it inherits."""
    grace: float = 2.2
    """Seconds from SIGTERM to SIGKILL."""
    group: str = ""
    """Of a node: the path of its election, where that is not the usual one."""


class Ended(msgspec.Struct, frozen=True):
    """How a process ended: with the exit code ``code``, or by ``signal``."""

    name: str
    code: int | None = None
    signal: int | None = None


class Supervisor:
    """Call ``await start()`` in the main thread. ``await stop()`` ends all processes."""

    def __init__(self, run: RunDirectory, records: Writer) -> None:
        self.run = run
        self.records = records
        self.on_end: Callable[[Program, Ended], None] = lambda program, ended: None
        """Called when a process ended."""
        self._programs: dict[str, Program] = {}
        """By their names, also those that have ended."""
        self._running: dict[str, subprocess.Popen[bytes]] = {}
        self._ends: dict[str, asyncio.Future[Ended]] = {}
        self._stopping = False

    async def start(self) -> None:
        asyncio.get_running_loop().add_signal_handler(signal.SIGCHLD, self.reap)

    def launch(self, program: Program) -> None:
        """Start a process with a new name, or again with its old name. Raise `CommandError` if it cannot be started."""
        if self._stopping:
            raise CommandError("invalid-state", "The lab is shutting down.")
        inherited = {name: value for name, value in os.environ.items() if name not in program.without}
        try:
            with program.log.open("ab") as output:
                process = subprocess.Popen(
                    program.command,
                    env=inherited | program.env,
                    cwd=program.folder,
                    start_new_session=True,
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                    pass_fds=() if program.listener is None else (program.listener,),
                )
        except OSError as error:
            log.warning("%s could not be started: %s", program.name, error)
            raise CommandError("failed", f"{program.name} could not be started.", f"See {program.log}.") from None
        self.run.registry.add(program.name, process.pid)
        self._programs[program.name], self._running[program.name] = program, process
        self._ends[program.name] = asyncio.get_running_loop().create_future()
        self.write(ProcessRecord(at=_now(), who=program.name, kind="spawned", pid=process.pid, group=program.group))

    async def ended(self, name: str) -> Ended:
        """Wait for the end of the last process with this ``name``."""
        return await asyncio.shield(self._ends[name])

    def is_running(self, name: str) -> bool:
        return name in self._running

    def names(self, kind: str) -> list[str]:
        """All servers, or the nodes that run."""
        known = self._running if kind == "node" else self._programs
        return [name for name in known if self._programs[name].kind == kind]

    def write(self, record: ProcessRecord) -> None:
        """Add a record to the file. If the disk is full, the action is still carried out."""
        try:
            self.records.write(record)
        except OSError as error:
            log.warning("%s of %s could not be recorded: %s", record.kind, record.who, error)

    def signal(self, name: str, number: signal.Signals) -> int:
        """Send a signal to a running process of this supervisor, and return its pid. SIGTERM also resumes a paused
        process, so that it can end."""
        if name not in self._running:
            raise CommandError("invalid-state", f"{name} is not running.")
        # Not reaped yet, so the pid cannot belong to another process.
        pid = self._running[name].pid
        os.kill(pid, number)
        if number == signal.SIGTERM:
            os.kill(pid, signal.SIGCONT)
        return pid

    async def stop(self) -> None:
        """End all processes: first those that use the ensemble, so that they close their sessions, and then the
        servers."""
        self._stopping = True
        for last in (False, True):
            names = [name for name in self._running if (self._programs[name].kind in LAST) == last]
            await asyncio.gather(*map(self.end, names))
        end(self.run.registry.alive())
        asyncio.get_running_loop().remove_signal_handler(signal.SIGCHLD)

    async def end(self, name: str) -> None:
        """Ask a running process to end. If it takes too long, kill it with its children."""
        if not self.is_running(name):
            return
        pid = self.signal(name, signal.SIGTERM)
        try:
            async with asyncio.timeout(self._programs[name].grace):
                await self.ended(name)
        except TimeoutError:
            with contextlib.suppress(ProcessLookupError):  # it has just ended
                os.killpg(pid, signal.SIGKILL)
            await self.ended(name)

    def forget(self, name: str) -> None:
        """Do not start a process again that has ended."""
        self._programs.pop(name, None)

    def find(self, name: str) -> Program:
        """A server or a node. The bridge and the web process cannot be controlled from outside."""
        program = self._programs.get(name)
        if program is None or program.kind not in ("server", "node"):
            kind = "server" if name.startswith("server-") else "node"
            raise CommandError(f"no-such-{kind}", f"The lab has no {kind} {name[:40]!r}.")
        return program

    def reap(self) -> None:
        """Record the processes that have ended. Runs on SIGCHLD."""
        for name, process in list(self._running.items()):
            code = process.poll()
            if code is not None:
                del self._running[name]
                self._note_end(self._programs[name], process.pid, code)

    def _note_end(self, program: Program, pid: int, code: int) -> None:
        name = program.name
        ended = Ended(name, code=code) if code >= 0 else Ended(name, signal=-code)
        self.write(ProcessRecord(at=_now(), who=name, kind="exited", pid=pid, code=ended.code, signal=ended.signal))
        self._ends[name].set_result(ended)
        if not self._stopping:
            self.exited(name)
            if program.respawn:
                asyncio.get_running_loop().call_later(PAUSE, self._start_again, program)
        self.on_end(program, ended)

    def _start_again(self, program: Program) -> None:
        if self._stopping:
            return
        try:
            self.launch(program)
        except CommandError:
            asyncio.get_running_loop().call_later(PAUSE, self._start_again, program)

    def exited(self, name: str) -> None:
        """A process has ended that `stop` did not end."""


def _now() -> float:
    return time.time() * 1000
