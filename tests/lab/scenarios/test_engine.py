"""The engine: one run at a time, told step by step, failed in words, cancelled, and always put back."""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import Awaitable, Callable
from io import BytesIO
from typing import IO, Any

import msgspec
import pytest

from tests.support.dispatching import make_dispatcher
from zkbridge.lab.faults import EXPIRING_KINDS
from zkbridge.lab.scenarios import audience
from zkbridge.lab.scenarios.engine import AVAILABILITY_INTERVAL_MS, MAX_HOLD_SECONDS, SCENARIOS, ScenarioEngine
from zkbridge.lab.scenarios.script import (
    CallRefusedError,
    LabDriver,
    Question,
    Scenario,
    ScenarioContext,
    ScenarioError,
    Script,
    shuffle_options,
)
from zkbridge.lab.variants import HERD
from zkbridge.model.process_log import LabState, ProcessRecord
from zkbridge.protocol.base import CommandError, Message, Ms, Problem
from zkbridge.protocol.ensemble import Ensemble, Quorum, Server
from zkbridge.protocol.frames import Call, Result
from zkbridge.protocol.groups import Diagram, Node
from zkbridge.protocol.lab import Fault, Lab
from zkbridge.protocol.scenarios import CancelScenario, RunScenario, ScenarioRun, Scenarios
from zkbridge.protocol.status import Status
from zkbridge.protocol.topics import Topic
from zkbridge.protocol.workload import Workload
from zkbridge.protocol.znodes import Children


class FakeLab:
    """A lab of plain values: ``down`` servers, ``nodes`` that are alive, and what was asked of it."""

    def __init__(self, servers: int = 3, nodes: int = 3) -> None:
        self.servers = {str(number) for number in range(1, servers + 1)}
        self.beside: set[str] = set()
        """Servers whose processes run, and which are no members."""
        self.down: set[str] = set()
        self.nodes, self.herd, self.strangers = nodes, 0, 0
        """How many stand in line: of the chain, of the herd, and of sessions that are not the lab's."""
        self.znodes: set[str] = set()
        self.faults: dict[str, Fault] = {}
        self.state, self.workload = "live", ""
        self.asked: list[str] = []
        self.refuses: str = ""
        self.slow: asyncio.Event | None = None
        """Once it is set, what is asked is done."""
        self.now = time.time() * 1000

    def value(self, topic: Topic, now: Ms) -> Message:
        if topic.name == "ensemble":
            servers = {ident: self._server(ident) for ident in sorted(self.servers)}
            quorum = Quorum(len(servers), 2, len(servers) - len(self.down), 1, True, "")
            return Ensemble(servers, quorum, "1", processes=dict.fromkeys(sorted(self.beside), "running"))
        if topic.name == "diagram":
            herd = topic.parameters["group"] == HERD.election
            kind, count = ("herd", self.herd) if herd else ("node", self.nodes)
            names = [f"{kind}-{number}" for number in range(1, count + 1)]
            names += [] if herd else [f"0x{number}" for number in range(self.strangers)]
            return Diagram(
                {
                    name: Node(
                        name,
                        name,
                        slot,
                        str(slot),
                        "alive",
                        0.0,
                        place=slot + 1,
                        leads=not slot,
                        lab=not name.startswith("0x"),
                        pid=slot + 1,
                        actions=["stop", "kill", "pause"],
                    )
                    for slot, name in enumerate(names)
                }
            )
        if topic.name == "children":
            path = topic.parameters["path"]
            return Children(path, path == "/" or path in self.znodes, 0, 0, [], {})
        if topic.name == "workload":
            return Workload(self.workload)  # type: ignore[arg-type]
        if topic.name == "lab":
            return Lab(self.faults, {}, {})
        return Status(self.state, now, "fake", 1)  # type: ignore[arg-type]

    def _server(self, ident: str) -> Server:
        if ident in self.down:
            return Server(ident, "", "down", 0.0, process="killed", actions=["start"])
        return Server(ident, "", "following", 0.0, process="running", actions=["kill"])

    async def answer(self, call: Call) -> Result:
        self.asked.append(f"{call.method} {call.params.get('id', '')}".strip())
        if call.method == self.refuses:
            return Result(call.id, problem=Problem("failed", "It did not work."))
        ident = str(call.params.get("id", ""))
        herd = ident.startswith("herd-") or call.params.get("variant") == "herd"
        if self.slow is not None:
            await self.slow.wait()
        if call.method == "server.kill":
            self.down.add(ident)
        elif call.method == "server.start":
            self.down.discard(ident)
        elif call.method == "server.remove":
            self.servers.discard(ident)
            self.beside.discard(ident)
        elif call.method in ("node.kill", "node.stop", "node.add"):
            more = 1 if call.method == "node.add" else -1
            self.herd, self.nodes = self.herd + more * herd, self.nodes + more * (not herd)
        elif call.method == "znode.delete":
            self.znodes.discard(call.params["path"])
        return Result(call.id, value={})


class Bench:
    """``place`` and ``records``: the lab as a bridge before this one left it, and what was written down."""

    def __init__(
        self,
        play: Callable[[Script], Awaitable[None]],
        place: FakeLab | None = None,
        records: list[ProcessRecord] | None = None,
        questions: tuple[Question, ...] = (),
        lock: Callable[[], IO[bytes] | None] = BytesIO,
        **more: Any,
    ) -> None:
        self.lab = place or FakeLab()
        self.records = records if records is not None else []
        self.told: list[Scenarios] = []
        around = ScenarioContext(
            self.lab.value,
            self.lab.answer,
            lambda: time.time() * 1000,
            lambda: None,
            lambda: (),
            1_000,  # type: ignore[arg-type,return-value]
            self.write,
            lock=lock,
        )
        options: dict[str, Any] = {"lab": True} | more
        scenario = Scenario("one", "One", "It shows one thing.", play, questions, min_nodes=2)
        self.engine = ScenarioEngine([scenario], around, self.told.append, **options)
        for record in self.records:
            self.engine.on_record(record)
        self.engine.tick()

    def write(self, record: ProcessRecord) -> None:
        if self.full:
            raise OSError(28, "No space left on device")
        self.records.append(record)
        self.engine.on_record(record)

    full = False
    """Whether nothing can be recorded."""

    async def run(self, by: str = "ann", **manner: bool) -> None:
        await self.engine.run(RunScenario("one", by=by, **manner))

    async def end(self) -> ScenarioRun:
        assert self.engine._task is not None
        await asyncio.wait_for(self.engine._task, 10)
        play = self.told[-1].current
        assert play is not None
        return play

    async def played(self) -> ScenarioRun:
        await self.run()
        return await self.end()


async def breaks(script: Script) -> None:
    async with script.step("Break things") as told:
        await script.driver.call("server.kill", id="2")
        await script.driver.call("node.kill", id="node-3")
        told.text = "Broken."
    script.check("Servers down", 1, len([s for s in script.driver.ensemble().servers.values() if s.role == "down"]))


async def test_it_passes_is_told_and_puts_back() -> None:
    bench = Bench(breaks)
    play = await bench.played()
    assert (play.state, play.message, play.user) == ("passed", "1 check passed.", "ann")
    assert [(step.description, step.state) for step in play.steps] == [
        ("Break things", "done"),
        ("Reset the lab", "done"),
    ]
    assert bench.lab.down == set() and bench.lab.nodes == 3
    assert bench.lab.asked == ["server.kill 2", "node.kill node-3", "server.start 2", "node.add"]
    states = [value.current.state for value in bench.told if value.current is not None]
    assert states[0] == "running" and "resetting" in states and states[-1] == "passed"
    assert [(one.name, one.state) for one in bench.told[-1].past] == [("one", "passed")]


async def test_a_fact_that_does_not_hold_fails_it() -> None:
    async def wrong(script: Script) -> None:
        async with script.step("Look"):
            script.check("Woken", 1, 2)
            script.check("Leader", "node-1", "node-1")
            script.check("NoAnswerInTime", "soon", "5 s", False)

    play = await Bench(wrong).played()
    assert (play.state, play.message) == ("failed", "Check failed: Woken: expected 1, got 2 (1 more failed).")
    assert [fact.passed for fact in play.checks] == [False, True, False]


async def test_one_that_checks_nothing_has_not_passed() -> None:
    async def idle(script: Script) -> None:
        async with script.step("Do nothing"):
            pass

    assert (await Bench(idle).played()).message == "The scenario ran no checks."


async def test_what_does_not_come_about_fails_it_and_is_put_back() -> None:
    async def waits(script: Script) -> None:
        await breaks(script)
        async with script.step("Wait"):
            await script.driver.wait_until("pigs fly", lambda: False, 0.01)

    bench = Bench(waits)
    play = await bench.played()
    assert play.state == "failed" and "pigs fly" in play.message
    assert [step.state for step in play.steps] == ["done", "failed", "done"]
    assert bench.lab.down == set() and bench.lab.nodes == 3


async def test_a_refusal_and_a_bug_fail_it_in_words() -> None:
    async def refused(script: Script) -> None:
        await script.driver.call("server.kill", id="1")

    bench = Bench(refused)
    bench.lab.refuses = "server.kill"
    assert (await bench.played()).message == "server.kill was refused: It did not work."

    async def broken(script: Script) -> None:
        raise ZeroDivisionError

    assert "Internal error in the scenario (ZeroDivisionError)" in (await Bench(broken).played()).message


async def test_what_cannot_be_put_back_is_said_and_nothing_is_passed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("zkbridge.lab.scenarios.restore.RESET_TIMEOUT_SECONDS", 0.05)
    bench = Bench(breaks)
    bench.lab.refuses = "server.start"
    play = await bench.played()
    assert play.state == "failed"
    assert "The reset was incomplete: Timed out after" in play.message and "all servers are up" in play.message
    assert bench.lab.nodes == 3, "the rest is put back all the same"


async def test_cancelled_it_is_put_back() -> None:
    async def endless(script: Script) -> None:
        await breaks(script)
        async with script.step("Wait for ever"):
            await asyncio.Event().wait()

    bench = Bench(endless)
    await bench.run()
    await asyncio.sleep(0.02)
    await bench.engine.cancel(CancelScenario("one"))
    play = await bench.end()
    assert (play.state, play.message) == ("cancelled", "The scenario was canceled.")
    assert bench.lab.down == set() and bench.lab.nodes == 3
    with pytest.raises(CommandError, match="No scenario is running"):
        await bench.engine.cancel(CancelScenario())


async def test_cancelling_twice_does_not_stop_the_way_back() -> None:
    async def endless(script: Script) -> None:
        await breaks(script)
        await asyncio.Event().wait()

    bench = Bench(endless)
    await bench.run()
    await asyncio.sleep(0.02)
    for _ in (2, 3):
        await bench.engine.cancel(CancelScenario())
    assert (await bench.end()).state == "cancelled" and bench.lab.down == set()


async def test_refusals_say_why() -> None:
    bench = Bench(breaks)
    for params, words in (
        ({"name": "two"}, "Unknown scenario 'two'"),
        ({}, "parameters are not valid"),
        ({"name": "one", "x": 1}, "parameters are not valid"),
    ):
        with pytest.raises(CommandError, match=words):
            await make_dispatcher(bench.engine).execute("scenario.run", params)
    await bench.run()
    with pytest.raises(CommandError, match="'One' is running"):
        await bench.run()
    with pytest.raises(CommandError, match="Another scenario is running: 'One'"):
        await bench.engine.cancel(CancelScenario("two"))
    await bench.end()
    for change, words in (
        ({"down": {"1"}}, "Server 1 is not serving requests"),
        ({"nodes": 1}, "1 node is alive"),
        ({"state": "stale"}, "not connected to the ensemble"),
        ({"faults": {"f": Fault("f", "link.cut", "node-1", 0.0, "link.heal")}}, "active faults on node-1"),
        ({"workload": "finishing"}, "workload is running"),
        ({"servers": set()}, "The state of the servers is not known"),
    ):
        bench = Bench(breaks)
        for name, value in change.items():
            setattr(bench.lab, name, value)
        with pytest.raises(CommandError, match=words):
            await bench.run()
        assert bench.lab.asked == []


async def test_nothing_is_played_where_something_is_hidden() -> None:
    with pytest.raises(CommandError, match="znodes that are hidden"):
        await Bench(breaks, hidden=True).run()


async def test_what_hinders_is_told_as_time_passes() -> None:
    bench = Bench(breaks)
    assert bench.told[-1].available["one"].blocked_reason == ""
    bench.lab.down = {"3"}
    bench.engine.tick()
    assert bench.told[-1].available["one"].blocked_reason == "", "it looks once a second"
    bench.engine._catalog_updated_at -= AVAILABILITY_INTERVAL_MS
    bench.engine.tick()
    assert "Server 3 is not serving requests" in bench.told[-1].available["one"].blocked_reason


async def test_records_are_those_of_the_run() -> None:
    seen: list[ProcessRecord] = []

    async def listens(script: Script) -> None:
        await asyncio.sleep(0.02)
        seen.extend(script.driver.find_records("fired", path="/a"))
        script.check("Fired", 1, len(seen))

    bench = Bench(listens)
    bench.engine.on_record(ProcessRecord(1.0, "node-1", "fired", path="/a"))
    await bench.run()
    bench.engine.on_record(ProcessRecord(2.0, "node-2", "fired", path="/a"))
    bench.engine.on_record(ProcessRecord(3.0, "node-3", "fired", path="/b"))
    assert (await bench.end()).state == "passed" and [record.who for record in seen] == ["node-2"]


async def test_the_world_acts_as_somebody_and_passes_refusals_on() -> None:
    lab = FakeLab()
    calls: list[Call] = []

    async def answer(call: Call) -> Result:
        calls.append(call)
        return await lab.answer(call)

    around = ScenarioContext(lab.value, answer, lambda: 0.0, lambda: None, lambda: (), 1_000, lambda record: None)  # type: ignore[arg-type,return-value]
    world = LabDriver(around, "scenario x, for ann")
    await world.call("node.add", variant="herd")
    assert (calls[0].by, calls[0].params) == ("scenario x, for ann", {"variant": "herd"})
    lab.refuses = "node.add"
    assert await world.try_call("node.add") == "failed"
    with pytest.raises(CallRefusedError, match="It did not work"):
        await world.call("node.add")
    with pytest.raises(ScenarioError, match="no longer in the diagram"):
        world.node("node-9")


@pytest.mark.parametrize("method", EXPIRING_KINDS)
async def test_a_fault_lasts_until_the_scenario_goes_on_however_long_the_class_talks(method: str) -> None:
    lab, limits = FakeLab(), []

    async def answer(call: Call) -> Result:
        limits.append(call.params["seconds"])
        return await lab.answer(call)

    around = msgspec.structs.replace(Bench(breaks, lab).engine._context, dispatch=answer)
    await LabDriver(around, "ann").call(method, id="node-1")
    assert limits[0] > audience.LECTURER_TIMEOUT_SECONDS + MAX_HOLD_SECONDS, "a question, and then the end state"


async def endless(script: Script) -> None:
    await breaks(script)
    async with script.step("Wait for ever"):
        await asyncio.Event().wait()


async def forget(bench: Bench) -> None:
    """End what a bridge that counts as killed still waits for."""
    assert bench.engine._task is not None
    for _ in range(3):
        bench.engine._task.cancel()
        await asyncio.sleep(0)
    await asyncio.gather(bench.engine._task, return_exceptions=True)


async def test_a_run_says_how_things_stood_before_it_and_that_they_do_again() -> None:
    bench = Bench(breaks)
    bench.lab.herd, bench.lab.znodes = 2, {"/election_herd", "/service_registry_herd"}
    play = await bench.played()
    began, ended = bench.records
    assert (began.kind, began.action, began.by, began.run) == ("playing", "one", "ann", play.run)
    assert began.before == LabState(["1", "2", "3"], 3, 2, ["/election_herd", "/service_registry_herd"])
    assert (ended.kind, ended.action, ended.run) == ("played", "one", play.run)
    assert bench.engine._unfinished_record is None


async def test_a_run_of_another_bridge_that_lives_is_left_alone() -> None:
    first = Bench(endless)
    await first.run()
    other = Bench(breaks, first.lab, first.records, lock=lambda: None)
    other.engine.on_log_replayed()
    other.engine.tick()
    assert not other.engine.is_running
    with pytest.raises(CommandError, match="has not been reset yet"):
        await other.run()
    await forget(first)


async def test_what_cannot_be_recorded_is_not_begun() -> None:
    bench = Bench(breaks)
    bench.full = True
    with pytest.raises(CommandError, match="not started because it cannot be recorded: No space"):
        await bench.run()
    assert bench.lab.asked == [] and not bench.engine.is_running
    bench.full = False
    assert (await bench.played()).state == "passed"


async def test_a_bridge_that_was_killed_in_mid_run_is_made_good_by_the_next() -> None:
    first = Bench(endless)
    first.lab.beside = {"4"}
    await first.run()
    await asyncio.sleep(0.02)
    assert first.lab.down == {"2"} and first.lab.nodes == 2
    following = Bench(breaks, first.lab, first.records)
    assert not following.engine.is_running, "not before all of the past is read"
    assert "has not been reset yet" in following.told[-1].available["one"].blocked_reason
    with pytest.raises(CommandError, match="has not been reset yet"):
        await following.run()
    following.engine.on_log_replayed()
    following.engine.tick()
    assert following.told[-1].current is not None and following.told[-1].current.state == "resetting"
    play = await following.end()
    assert first.lab.down == set() and first.lab.nodes == 3 and first.lab.beside == set()
    assert (play.run, play.name, play.title, play.user) == (first.records[0].run, "one", "One", "ann")
    assert play.state == "failed" and play.started_at == first.records[0].at
    assert play.message.startswith("Zooscope stopped during the scenario")
    assert [one.message for one in following.told[-1].past] == [play.message]
    third = Bench(breaks, first.lab, first.records)
    third.engine.on_log_replayed()
    third.engine.tick()
    assert not third.engine.is_running, "once is enough"
    assert (await third.played()).state == "passed"
    await forget(first)


async def test_a_run_that_ended_is_not_put_back_by_a_bridge_that_comes_later() -> None:
    bench = Bench(breaks)
    await bench.played()
    bench.lab.nodes = 7
    following = Bench(breaks, bench.lab, bench.records)
    following.engine.on_log_replayed()
    following.engine.tick()
    assert not following.engine.is_running and bench.lab.nodes == 7


async def test_what_has_just_begun_is_not_broken_off_by_cancelling() -> None:
    """Half an action could not be put back: it would take effect when all has been put back already."""
    bench = Bench(breaks)
    bench.lab.slow = asyncio.Event()
    await bench.run()
    await asyncio.sleep(0.02)
    for _ in (2, 3):
        await bench.engine.cancel(CancelScenario("one"))
        await asyncio.sleep(0.02)
    assert bench.lab.asked == ["server.kill 2"] and bench.lab.down == set()
    bench.lab.slow.set()
    assert (await bench.end()).state == "cancelled"
    assert bench.lab.asked == ["server.kill 2", "server.start 2"] and bench.lab.down == set()


async def test_a_herd_that_was_there_before_stays() -> None:
    bench = Bench(breaks)
    bench.lab.herd, bench.lab.znodes = 2, {"/election_herd", "/scenario"}
    await bench.played()
    assert bench.lab.herd == 2 and bench.lab.znodes == {"/election_herd", "/scenario"}

    async def herds(script: Script) -> None:
        for _ in range(3):
            await script.driver.call("node.add", variant="herd")
        await script.driver.call("node.kill", id="herd-1")
        script.check("Herd", 3, bench.lab.herd)

    again = Bench(herds)
    bench.lab = again.lab
    again.lab.herd = 1
    assert (await again.played()).state == "passed"
    assert again.lab.herd == 1


async def test_sessions_that_are_not_the_labs_are_not_counted() -> None:
    """Such as those of students, who come and go."""

    async def leaves(script: Script) -> None:
        bench.lab.strangers = 0
        await breaks(script)

    bench = Bench(leaves)
    bench.lab.strangers = 2
    await bench.played()
    assert bench.lab.nodes == 3


async def test_a_refusal_does_not_keep_the_rest_from_being_put_back() -> None:
    async def adds(script: Script) -> None:
        bench.lab.down = {"1", "2"}
        bench.lab.beside = {"4"}
        await script.driver.call("node.add")
        script.check("Nodes", 4, bench.lab.nodes)

    async def answer(call: Call) -> Result:
        if call.method == "server.start" and call.params["id"] == "1":
            bench.lab.down.discard("1")  # somebody was faster
            return Result(call.id, problem=Problem("invalid-state", "It runs."))
        return await real(call)

    bench = Bench(adds)
    real = bench.lab.answer
    bench.engine._context = msgspec.structs.replace(bench.engine._context, dispatch=answer)
    assert (await bench.played()).state == "passed"
    assert bench.lab.down == set() and bench.lab.beside == set() and bench.lab.nodes == 3


async def test_the_class_is_asked_and_what_was_found_is_right() -> None:
    answered = asyncio.Event()
    lab = FakeLab()
    around = ScenarioContext(
        lab.value,
        lab.answer,
        time.time,
        lambda: None,
        lambda: (),
        1_000,  # type: ignore[arg-type,return-value]
        lambda record: None,
        lambda asked: answered.wait(),  # type: ignore[arg-type,return-value]
    )
    question = Question("Who follows {leader}?", ("node-2", "nobody"), "It is next in line.")
    script = Script(
        LabDriver(around, "ann"), ScenarioRun("run", "one", "One", "running", "ann", 0.0), print, (question,)
    )
    asking = asyncio.create_task(script.ask(leader="node-1"))
    await asyncio.sleep(0.01)
    assert not asking.done() and [asked.text for asked in script.run.questions] == ["Who follows node-1?"]
    answered.set()
    await asking
    script.check("Who leads", "node-1", "node-2", answer="node-2")
    assert [(asked.correct, asked.explanation) for asked in script.run.questions] == [(None, "")], (
        "the reason may be wrong"
    )
    script.check("Who leads", "node-2", "node-2", answer="node-2")
    (asked,) = script.run.questions
    assert asked.correct is not None and (asked.options[asked.correct], asked.explanation) == (
        "node-2",
        "It is next in line.",
    )


def test_the_place_of_an_answer_does_not_tell_whether_it_is_right() -> None:
    options = ("right", "wrong", "also wrong")
    orders = [shuffle_options(f"Question {number}", options) for number in range(30)]
    assert {order.index("right") for order in orders} == {0, 1, 2}
    assert shuffle_options("Question 0", options[::-1]) == orders[0], "everybody sees the same order, in each run"


async def test_a_node_that_comes_on_stage_late_is_taken_away_too() -> None:
    """It was added just before the run was cancelled, and its process is seen when all seems to be as before."""

    async def adds(script: Script) -> None:
        script.check("Nodes", 3, bench.lab.nodes)
        asyncio.get_running_loop().call_later(0.1, setattr, bench.lab, "nodes", 4)

    bench = Bench(adds)
    assert (await bench.played()).state == "passed"
    assert bench.lab.nodes == 3 and bench.lab.asked == ["node.stop node-4"]


def test_the_end_of_each_question_can_stand_above_its_answer() -> None:
    """Then it has happened: nothing is still to come, and what the first sentences say may no longer be so."""
    for scenario in SCENARIOS:
        for question in scenario.questions:
            last = question.text.split(". ")[-1]
            assert last.endswith("?")
            assert not re.search(r"\b(will|now|then|its|them|after that)\b", last), last
