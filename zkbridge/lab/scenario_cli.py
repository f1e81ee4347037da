"""Starts a lab without pages for the scenarios of one command, runs them, and ends it."""

from __future__ import annotations

import asyncio
import contextlib
import getpass
from collections.abc import AsyncIterator, Callable, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import msgspec
from websockets.asyncio.client import ClientConnection, unix_connect
from websockets.exceptions import ConnectionClosed, InvalidHandshake

from zkbridge.lab.demo import Demo
from zkbridge.lab.java import Java
from zkbridge.launcher.run_dir import RunDirectory
from zkbridge.launcher.site import Address, Failed
from zkbridge.launcher.terminal import Terminal, entered
from zkbridge.protocol import patch
from zkbridge.protocol.base import Problem
from zkbridge.protocol.clusters import DEFAULT_PREVIEW_BYTES
from zkbridge.protocol.frames import Call, Delta, ErrorFrame, Heartbeat, Hello, Result, Snapshot, Subscribe
from zkbridge.protocol.scenarios import Check, ScenarioRun, Scenarios, Step, Table

TOPIC = "scenario"
OPEN = ("running", "holding", "resetting")

_frames = msgspec.json.Decoder(Hello | Heartbeat | Snapshot | Delta | ErrorFrame | Result)


class CannotPlay(Exception):
    """Raised if a scenario was refused, or if the bridge is gone. The text says why."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(f"{problem.message} {problem.hint}".rstrip())
        self.problem = problem


class Player:
    """Runs scenarios on a bridge, over its Unix socket, and follows topic ``scenario``. Use it as ``async with
    Player(socket) as player``."""

    def __init__(self, socket: str) -> None:
        self._socket = socket
        self._connection: ClientConnection | None = None
        self._value: dict[str, Any] = {}
        self._call = 0

    async def __aenter__(self) -> Player:
        try:
            self._connection = await unix_connect(self._socket, max_size=1 << 22)
        except (OSError, InvalidHandshake) as error:  # InvalidHandshake: the bridge has just ended
            raise CannotPlay(
                Problem("bridge-unavailable", f"Cannot connect to Zooscope at {self._socket}: {error}.")
            ) from None
        await self._connection.send(msgspec.json.encode(Subscribe(TOPIC)), text=True)
        return self

    async def __aexit__(self, *exception: object) -> None:
        if self._connection is not None:
            await self._connection.close()

    async def known(self, ready: Callable[[Scenarios], bool] = lambda value: bool(value.available)) -> Scenarios:
        """The scenarios, when ``ready`` accepts them."""
        if self._value and ready(now := msgspec.convert(self._value, Scenarios)):
            return now
        async for value, _ in self._values():
            if value is not None and ready(value):
                return value
        raise _gone()

    async def play(
        self, name: str, tell: Callable[[ScenarioRun], None], *, hold: bool = False, slow: bool = False
    ) -> ScenarioRun:
        """Start a scenario, give each change to ``tell`` until it has ended, and return the run. Raise `CannotPlay`.
        With ``hold``, the final state stays until `put_back`. With ``slow``, there are pauses for people."""
        asked = await self._ask("scenario.run", {"name": name, "hold": hold, "slow": slow})
        run = ""
        async for value, result in self._values():
            if result is not None and result.id == asked:
                if result.problem is not None:
                    raise CannotPlay(result.problem)
                run = str((result.value or {})["run"])
            play = value.current if value is not None else self._play()
            if play is None or not run or play.run != run:
                continue
            tell(play)
            if play.state not in OPEN:
                return play
        raise _gone()

    async def cancel(self) -> None:
        """End the current run. `play` continues until everything is put back."""
        await self._ask("scenario.cancel", {})

    async def put_back(self) -> None:
        """Put everything back after a hold."""
        await self._ask("scenario.reset", {})

    async def _ask(self, method: str, params: dict[str, Any]) -> int:
        assert self._connection is not None
        self._call += 1
        call = Call(self._call, method, params, f"{getpass.getuser()} (command line)")
        await self._connection.send(msgspec.json.encode(call), text=True)
        return self._call

    def _play(self) -> ScenarioRun | None:
        return msgspec.convert(self._value, Scenarios).current if self._value else None

    async def _values(self) -> AsyncIterator[tuple[Scenarios | None, Result | None]]:
        """The topic's value at each change, and results as they come."""
        assert self._connection is not None
        with contextlib.suppress(ConnectionClosed):
            while True:
                frame = _frames.decode(await self._connection.recv())
                if isinstance(frame, Result):
                    yield None, frame
                elif isinstance(frame, Snapshot):
                    self._value = _plain(frame.data)
                    yield msgspec.convert(self._value, Scenarios), None
                elif isinstance(frame, Delta):
                    self._value = patch.apply_patch(self._value, _plain(frame.patch))
                    yield msgspec.convert(self._value, Scenarios), None


def _plain(data: Any) -> dict[str, Any]:
    return msgspec.json.decode(data, type=dict[str, Any]) if isinstance(data, msgspec.Raw) else data


def _gone() -> CannotPlay:
    return CannotPlay(
        Problem(
            "bridge-unavailable",
            "Zooscope stopped during the scenario.",
            "Check the bridge's log. The lab is reset when the bridge restarts.",
        )
    )


_ENDS = {"passed": "PASSED", "failed": "FAILED", "cancelled": "CANCELED"}


class RunPrinter:
    """Prints the progress of a scenario to the terminal: each step when it is done, and each fact when it was checked.
    Call it with the run after each change."""

    def __init__(self, terminal: Terminal) -> None:
        self._terminal = terminal
        self._steps = self._facts = self._tables = 0
        """How many of each were printed."""
        self._begun = self._held = self._ended = False

    def __call__(self, play: ScenarioRun) -> None:
        say = self._terminal.say
        if not self._begun:
            self._begun = True
            say(f"\n{play.title}")
        while self._tell_one(play):
            pass
        if play.state == "holding" and not self._held:
            self._held = True
            say(f"  {play.message}")
            say("  Holding the final state for up to ten minutes. Press Enter to reset the lab.")
        if play.state in _ENDS and not self._ended:
            self._ended = True
            say(f"  {_ENDS[play.state]}  {play.message}")

    def _tell_one(self, play: ScenarioRun) -> bool:
        """Print the next step that is done, or the next fact that belongs to a printed step."""
        steps, facts, tables = self._steps, self._facts, self._tables
        if facts < len(play.checks) and play.checks[facts].step < steps:
            self._terminal.say(_fact(play.checks[facts]))
            self._facts += 1
        elif tables < len(play.tables) and play.tables[tables].step < steps:
            self._lines(_table(play.tables[tables]))
            self._tables += 1
        elif steps < len(play.steps) and play.steps[steps].state != "running":
            self._steps += 1
            self._lines(_step(self._steps, play.steps[steps]))
        else:
            return False
        return True

    def _lines(self, lines: list[str]) -> None:
        for line in lines:
            self._terminal.say(line)


def _step(number: int, step: Step) -> list[str]:
    took = "" if step.duration_ms is None else f"  [{step.duration_ms / 1000:.2f} s]"
    lines = [f"  {number:>2}. {step.description}{'  (failed)' if step.state == 'failed' else ''}{took}"]
    return [*lines, f"      {step.result}"] if step.result else lines


def _fact(fact: Check) -> str:
    if fact.passed:
        same = fact.expected == fact.actual
        return f"      ✓ {fact.description}: {fact.actual}{'' if same else f' (expected {fact.expected})'}"
    return f"      ✗ {fact.description}: {fact.actual}, but expected {fact.expected}"


def _table(table: Table) -> list[str]:
    rows = [table.columns, *table.rows]
    widths = [max(len(row[column]) for row in rows) for column in range(len(table.columns))]
    lines = ["  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip() for row in rows]
    return [f"      {table.title}", *(f"        {line}" for line in lines)]


READY = 60.0
"""Seconds until a lab that was just started or healed is ready for a scenario."""


class Score(NamedTuple):
    """The result of a scenario: 'passed', 'failed', 'cancelled', or 'refused' if it could not start."""

    name: str
    state: str
    words: str


class ScenarioRuns(Demo):
    """Runs the scenarios ``names`` one after another, on a lab with ``servers`` servers and ``nodes`` nodes. ``scores``
    has the results."""

    def __init__(
        self,
        run: RunDirectory,
        address: Address,
        manage: Path,
        java: Java,
        servers: int,
        nodes: int,
        terminal: Terminal,
        names: Sequence[str],
        *,
        hold: bool = False,
    ) -> None:
        super().__init__(run, address, manage, java, servers, nodes, DEFAULT_PREVIEW_BYTES, terminal)
        self.names, self.hold = names, hold
        self.scores: list[Score] = []

    async def steps(self) -> None:
        await self.begin()
        await self.settle()
        self.scores = await play_all(self.watched[0].cluster.socket, self.names, self.terminal, hold=self.hold)
        failed = [score.name for score in self.scores if score.state == "failed"]
        if failed:
            raise Failed(f"Failed: {', '.join(failed)}.")


async def play_all(socket: str, names: Sequence[str], terminal: Terminal, *, hold: bool = False) -> list[Score]:
    """Run scenarios one after another on the bridge at ``socket``. If this is cancelled, it cancels the scenario, and
    waits until everything is put back. With ``hold``, each final state stays until Enter is pressed."""
    scores = []
    for name in names:
        score = await _play(socket, name, terminal, hold)
        scores.append(score)
        if score.state == "cancelled":
            break
    return scores


async def _play(socket: str, name: str, terminal: Terminal, hold: bool) -> Score:
    letting_go: list[asyncio.Task[None]] = []
    teller = RunPrinter(terminal)

    def tell(play: ScenarioRun) -> None:
        teller(play)
        if play.state == "holding" and not letting_go:
            letting_go.append(asyncio.create_task(_let_go(player)))

    try:
        async with Player(socket) as player:
            await _ready(player, name)
            play = asyncio.create_task(player.play(name, tell, hold=hold))
            try:
                ended: ScenarioRun = await asyncio.shield(play)
            except asyncio.CancelledError:
                terminal.say("  Canceling and resetting the lab …")
                await player.cancel()
                ended = await play
            return Score(name, ended.state, ended.message)
    except CannotPlay as error:
        terminal.say(f"\n{name}\n  REFUSED  {error}")
        return Score(name, "refused", str(error))
    finally:
        for task in letting_go:
            task.cancel()
        await asyncio.gather(*letting_go, return_exceptions=True)


async def _let_go(player: Player) -> None:
    await entered()
    await player.put_back()


async def _ready(player: Player, name: str) -> None:
    """Wait for some time until the scenario can start. If it still cannot, the bridge says why."""
    try:
        async with asyncio.timeout(READY):
            await player.known(
                lambda value: (
                    bool(value.available) and (name not in value.available or not value.available[name].blocked_reason)
                )
            )
    except TimeoutError:
        pass
