"""Runs scenarios, one at a time, and reports their progress. Afterwards everything is put back, whatever happened.

A run records the state before it, and later that everything was put back. If a bridge finds only the first record, and
no other bridge holds the lock for scenarios, then that one ended during the run, and this one puts everything back.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import uuid
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from typing import IO

import msgspec

from zkbridge.lab.scenarios import (
    chain,
    elections,
    ensembles,
    herdchain,
    middle,
    own_client,
    quorum,
    service_registry,
    slowlink,
    twoleaders,
    watchmatrix,
    znodes,
    zombie,
)
from zkbridge.lab.scenarios.audience import Audience
from zkbridge.lab.scenarios.restore import broken, lab_state, put_back
from zkbridge.lab.scenarios.script import NotSo, Scenario, ScenarioContext, Script, World, count
from zkbridge.model.observations import Member
from zkbridge.model.process_log import LabState, ProcessRecord
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, Hex, Message, Ms
from zkbridge.protocol.frames import Call, Result
from zkbridge.protocol.scenarios import (
    CancelScenario,
    FinishedRun,
    ResetScenario,
    RunReference,
    RunScenario,
    RunState,
    ScenarioRun,
    Scenarios,
)
from zkbridge.protocol.scenarios import Scenario as Known
from zkbridge.protocol.status import SERVED_STATES
from zkbridge.protocol.topics import Topic
from zkbridge.runtime.dispatcher import Dispatcher
from zkbridge.zookeeper.session import Session

LIMIT = 600.0
"""Seconds after which everything is put back automatically. The class may have gone home, and nothing else can run."""


class Hold:
    """The pause after a run, before everything is put back, so that people can look at the final state."""

    def __init__(self) -> None:
        self._let_go = asyncio.Event()

    def let_go(self) -> None:
        self._let_go.set()

    async def stand(self, script: Script, words: str) -> None:
        """Return when somebody ends the hold, or after `LIMIT`. ``words`` is the result of the checks."""
        script.end(state="holding", message=words, until=script.world.now + LIMIT * 1000)
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(self._let_go.wait(), LIMIT)


LOOKS = 1_000.0
"""ms between two checks which scenarios can run."""

WHO = "scenario"
"""The name in the records of a run."""

MOST_PAST = 20
MOST_RECORDS = 20_000

logger = logging.getLogger(__name__)


class Engine:
    """``tell`` gets the value of the topic after each change. ``hidden``: whether some znodes are hidden. Call
    `on_record` and `tick` as records come and time passes, and `read_all` when all old records have been read."""

    def __init__(
        self,
        scenarios: Sequence[Scenario],
        around: ScenarioContext,
        tell: Callable[[Scenarios], None],
        *,
        lab: bool,
        hidden: bool = False,
    ) -> None:
        self._scenarios = {scenario.name: scenario for scenario in scenarios} if lab else {}
        self._around, self._told, self._hidden, self._lab = around, tell, hidden, lab
        self._past: deque[FinishedRun] = deque(maxlen=MOST_PAST)
        self._play: ScenarioRun | None = None
        self._world: World | None = None
        self._task: asyncio.Task[None] | None = None
        self._cancelled = False
        self._hold = Hold()
        self._left: ProcessRecord | None = None
        """The first record of a run that another bridge began and has not put back."""
        self._lock: IO[bytes] | None = None
        """Held during a run."""
        self._read = False
        """Whether all old records were read."""
        self._value = Scenarios({}, [])
        self._known: dict[str, Known] = {}
        self._looked: Ms = 0

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.SCENARIO_RUN, self.run)
        dispatcher.register(calls.SCENARIO_CANCEL, self.cancel)
        dispatcher.register(calls.SCENARIO_RESET, self.put_back)

    @property
    def running(self) -> bool:
        return self._task is not None and not self._task.done()

    def on_record(self, record: ProcessRecord) -> None:
        if record.kind == "playing" and (self._play is None or record.run != self._play.run):
            self._left = record
        elif record.kind == "played":
            self._left = None
        if self._world is not None:
            self._world.records.append(record)
            del self._world.records[:-MOST_RECORDS]

    def read_all(self) -> None:
        self._read = True

    def tick(self) -> None:
        """Time has passed, so other scenarios may be possible."""
        now = self._around.clock()
        if self._read and self._left is not None and not self.running and (lock := self._around.lock()) is not None:
            self._take_up(lock)
        if self._lab and not 0 <= now - self._looked < LOOKS:
            self._looked = now
            conditions = self._conditions()
            self._known = {
                name: Known(
                    name,
                    one.title,
                    one.shows,
                    one.needs,
                    self._hindered(one, conditions),
                    [] if one.fits(conditions.servers) else one.commands,
                )
                for name, one in self._scenarios.items()
            }
            self._refresh()

    def _refresh(self) -> None:
        """Publish the topic's value if it has changed."""
        value = Scenarios(self._known, list(self._known), self._play, list(self._past))
        if value != self._value:
            self._value = value
            self._told(value)

    async def close(self) -> None:
        """End the current run. There is no time to put everything back; the next bridge does it."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)

    # ── calls ───────────────────────────────────────────────────────────────

    async def run(self, asked: RunScenario) -> RunReference:
        scenario = self._scenarios.get(asked.name)
        if scenario is None:
            known = ", ".join(self._scenarios)
            raise CommandError("bad-request", f"Unknown scenario {asked.name[:60]!r}.", f"Available: {known}.")
        if self._hidden:
            raise CommandError(
                "not-permitted",
                "Scenarios would reveal znodes that are hidden on this cluster.",
                "Use a lab without hidden znodes.",
            )
        if self.running:
            assert self._play is not None
            if self._play.state == "holding":
                words = f"The scenario '{self._play.title}' has not been reset yet."
                raise CommandError("invalid-state", words, "Reset it first.")
            words = f"The scenario '{self._play.title}' is running."
            raise CommandError("invalid-state", words, "Wait for it to finish, or cancel it.")
        conditions = self._conditions()
        hindered = self._hindered(scenario, conditions)
        if hindered:
            hint = "" if scenario.fits(conditions.servers) else f"Run: {' or '.join(scenario.commands)}"
            raise CommandError("invalid-state", f"'{scenario.title}' cannot run now. {hindered}", hint)
        by = asked.by or "an unknown user"
        world = World(self._around, f"scenario {scenario.name}, for {by}")
        play = ScenarioRun(uuid.uuid4().hex[:12], scenario.name, scenario.title, "running", by, world.began)
        before = lab_state(world)
        lock = self._around.lock()
        if lock is None:
            raise CommandError(
                "invalid-state", "Another bridge of this lab is running a scenario.", "Wait for it to finish."
            )
        earlier, self._play = self._play, play
        record = ProcessRecord(world.began, WHO, "playing", action=scenario.name, by=by, run=play.run, before=before)
        try:
            self._around.write(record)
        except OSError as error:
            self._play = earlier
            lock.close()
            raise CommandError(
                "failed", f"The scenario was not started because it cannot be recorded: {error.strerror}."
            ) from error
        self._world, self._cancelled, self._hold, self._lock = world, False, Hold(), lock
        script = Script(world, play, self._keep, scenario.questions, slow=asked.slow)
        self._task = asyncio.create_task(self._perform(scenario, script, before, asked.hold))
        self._refresh()
        # Let the task begin. If it were cancelled before its first step, nothing would be put back.
        await asyncio.sleep(0)
        return RunReference(play.run)

    async def cancel(self, request: CancelScenario) -> RunReference:
        play = self._under_way(request.name)
        if play.state == "holding":
            # The run is over and its result stays. Only put everything back.
            self._hold.let_go()
        elif play.state == "running" and not self._cancelled:
            # Cancel only once. An action that has just begun must end first.
            self._cancelled = True
            assert self._task is not None
            self._task.cancel()
        return RunReference(play.run)

    async def put_back(self, request: ResetScenario) -> RunReference:
        """End the hold. A second call does no harm, because two people may press the button at the same time."""
        play = self._under_way(request.name)
        if play.state == "running":
            raise CommandError(
                "invalid-state",
                f"The scenario '{play.title}' is still running.",
                "Wait for it to finish, or cancel it.",
            )
        self._hold.let_go()
        return RunReference(play.run)

    def _under_way(self, name: str) -> ScenarioRun:
        """The current run. Raise `CommandError` if there is none, or if it is of another scenario than ``name``."""
        if not self.running or self._play is None:
            raise CommandError("invalid-state", "No scenario is running.")
        if name not in ("", self._play.name):
            raise CommandError("invalid-state", f"Another scenario is running: '{self._play.title}'.")
        return self._play

    # ── a run ───────────────────────────────────────────────────────────────

    async def _perform(self, scenario: Scenario, script: Script, before: LabState, hold: bool) -> None:
        state, words = await self._played(scenario, script)
        script.slow = False
        if hold and state != "cancelled":
            await self._hold.stand(script, words)
        script.end(state="resetting", until=None)
        await self._finish(script, before, state, words)

    def _take_up(self, lock: IO[bytes]) -> None:
        """Put back what a run of another bridge changed, unless it has done so itself by now."""
        left = self._left
        if left is None:
            lock.close()
            return
        scenario = self._scenarios.get(left.action)
        world = World(self._around, f"scenario {left.action}, for {left.by}", left.at)
        title = scenario.title if scenario is not None else left.action
        play = ScenarioRun(left.run, left.action, title, "resetting", left.by, left.at)
        logger.warning("Scenario %s was interrupted by a bridge restart; resetting the lab", left.action)
        self._left, self._world, self._play, self._lock = None, world, play, lock
        words = "Zooscope stopped during the scenario and reset the lab after restarting."
        script = Script(world, play, self._keep)
        self._task = asyncio.create_task(self._finish(script, left.before or LabState(), "failed", words))
        self._refresh()

    async def _finish(self, script: Script, before: LabState, state: RunState, words: str) -> None:
        """Put everything back, and say how the run ended."""
        # This has its own task, so that it continues when this one is cancelled.
        back = asyncio.create_task(self._back(script, before))
        try:
            troubles = await asyncio.shield(back)
        except asyncio.CancelledError:
            back.cancel()
            raise
        if troubles:
            state = "failed" if state == "passed" else state
            words = " ".join([words, "The reset was incomplete:", *troubles])
        script.end(state=state, message=words, ended_at=script.world.now)
        done = script.play
        assert done.ended_at is not None and done.state in ("passed", "failed", "cancelled")
        self._past.appendleft(
            FinishedRun(
                done.run, done.name, done.title, done.state, done.user, done.started_at, done.ended_at, done.message
            )
        )
        self._world = None
        try:
            self._around.write(ProcessRecord(done.ended_at, WHO, "played", action=done.name, run=done.run))
        except OSError:
            logger.exception("Cannot record the end of the scenario; the next bridge may reset the lab again")
        if self._lock is not None:
            self._lock.close()
        self._refresh()

    async def _played(self, scenario: Scenario, script: Script) -> tuple[RunState, str]:
        try:
            await scenario.play(script)
            await script.pause()
        except asyncio.CancelledError:
            return "cancelled", "The scenario was canceled."
        except NotSo as error:
            return "failed", str(error)
        except Exception as error:
            logger.exception("Scenario %s raised an exception", scenario.name)
            return "failed", f"Internal error in the scenario ({type(error).__name__}). See Zooscope's log for details."
        wrong = [fact for fact in script.play.checks if not fact.passed]
        if wrong:
            first = wrong[0]
            more = f" ({len(wrong) - 1} more failed)" if len(wrong) > 1 else ""
            return (
                "failed",
                f"Check failed: {first.description}: expected {first.expected}, got {first.actual}{more}.",
            )
        if not script.play.checks:
            return "failed", "The scenario ran no checks."
        return "passed", f"{count(len(script.play.checks), 'check')} passed."

    async def _back(self, script: Script, before: LabState) -> list[str]:
        async with script.step("Reset the lab") as told:
            try:
                troubles = await put_back(script.world, before)
            except Exception as error:
                logger.exception("Cannot reset the lab after a scenario")
                troubles = [f"{type(error).__name__}. See Zooscope's log for details."]
            told.words = (
                "The reset was incomplete."
                if troubles
                else ("Servers, nodes and znodes are back in their initial state.")
            )
        return troubles

    def _keep(self, play: ScenarioRun) -> None:
        self._play = play
        self._refresh()

    def _conditions(self) -> _Conditions:
        world = World(self._around, "")
        return _Conditions(
            len(world.ensemble().servers),
            len(world.nodes("alive")),
            world.status().state in SERVED_STATES,
            broken(world),
        )

    def _hindered(self, scenario: Scenario, conditions: _Conditions) -> str:
        """Why the scenario cannot run now, in words; '' if it can."""
        if not conditions.servers:
            return "The state of the servers is not known yet."
        if not scenario.fits(conditions.servers):
            return (
                f"Requires {scenario.needs}, but this lab has {count(conditions.servers, 'server')}. Run it from a "
                "terminal to get a separate lab."
            )
        if self.running:
            return ""
        if self._left is not None:
            return f"The scenario {self._left.action!r} has not been reset yet."
        if not conditions.live:
            return "Zooscope is not connected to the ensemble."
        if conditions.nodes < scenario.nodes:
            has = f"{count(conditions.nodes, 'node')} {'is' if conditions.nodes == 1 else 'are'} alive"
            return f"Requires {scenario.needs}, but {has}. Add more nodes."
        return conditions.broken


class _Conditions(msgspec.Struct, frozen=True):
    """How the lab stands: servers, nodes that are alive, whether the bridge is live, and what is broken, in words."""

    servers: int
    nodes: int
    live: bool
    broken: str


# All scenarios of the course, in its order. The one for a person's own client is beside them.

SCENARIOS: tuple[Scenario, ...] = tuple(
    module.SCENARIO
    for module in (
        ensembles,
        quorum,
        twoleaders,
        znodes,
        watchmatrix,
        chain,
        elections,
        herdchain,
        middle,
        zombie,
        slowlink,
        service_registry,
    )
)


def staged(
    value: Callable[[Topic, Ms], Message],
    answer: Callable[[Call], Awaitable[Result]],
    clock: Callable[[], Ms],
    session: Callable[[], Session],
    members: Callable[[], tuple[Member, ...]],
    tell: Callable[[Scenarios], None],
    write: Callable[[ProcessRecord], None],
    lock: Callable[[], IO[bytes] | None],
    cut_off: Callable[[Hex], Awaitable[None]],
    *,
    tick: int,
    hidden: bool,
) -> Engine:
    """The engine for this lab. ``tick`` is the tickTime of its servers in ms, or 0 if there is no lab."""
    audience = Audience(value, answer)

    def told(scenarios: Scenarios) -> None:
        tell(scenarios)
        audience.hear(scenarios.current)

    around = ScenarioContext(
        value,
        answer,
        clock,
        session,
        members,
        tick,
        write,
        answers=audience.answers,
        seen=audience.seen,
        lock=lock,
        cut_off=cut_off,
    )
    return Engine((*SCENARIOS, own_client.SCENARIO), around, told, lab=tick > 0, hidden=hidden)
