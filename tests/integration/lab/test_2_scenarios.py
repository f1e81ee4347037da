"""What a class must be able to see, played on real servers; and that a scenario fails where it is not so."""

from __future__ import annotations

import asyncio
import contextlib
import os
import re
import signal
import time
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractContextManager
from pathlib import Path

import msgspec
import pytest
from kazoo.client import KazooClient

from tests.support.cli import Command
from tests.support.ensemble import TIMEOUT_SCALE, connected, wait_for
from tests.support.recorded import assert_recorded
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import LiveClient
from zkbridge.events.sentence import format_plain
from zkbridge.history.frame_recorder import RECORDED_TOPICS
from zkbridge.lab import description
from zkbridge.lab.client import LabClient
from zkbridge.lab.scenario_cli import ScenarioClient, ScenarioUnavailableError
from zkbridge.lab.scenarios.engine import SCENARIOS
from zkbridge.lab.scenarios.script import STEP_PAUSE_SECONDS
from zkbridge.launcher import run_dir
from zkbridge.model.process_log import ProcessRecord
from zkbridge.model.workload import (
    ASSIGN_PATH,
    STATUS_PATH,
    TASKS_PATH,
    CompletedTasks,
    decode_json,
    parse_task_number,
    sort_tasks,
)
from zkbridge.model.znode import next_sequence_number
from zkbridge.protocol.events import Summary
from zkbridge.protocol.scenarios import FinishedRun, ScenarioRun

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(120 * TIMEOUT_SCALE)]

SERVERS = 3
HERE = [scenario.name for scenario in SCENARIOS if not scenario.sizes or SERVERS in scenario.sizes]
"""Those that can be played on the lab that the tests share."""

SHORT = ("kill-leader", "two-leaders", "watch-matrix")
"""Those that `make test` plays: one of the election, one of the servers and one of the tree."""

SLOW = ("kinds", "zombie", "registry")
"""Those that are played as the page does it: with pauses between the steps, so that a class can follow."""

COURSE = (
    "single-point",
    "quorum",
    "two-leaders",
    "kinds",
    "watch-matrix",
    "chain",
    "kill-leader",
    "herd-chain",
    "middle",
    "zombie",
    "slow-link",
    "registry",
)
"""What a class must be able to see, in the order of the course."""


@contextlib.asynccontextmanager
async def playing(demo: Command) -> AsyncIterator[ScenarioClient]:
    """On a lab in which nothing hinders anything."""
    async with ScenarioClient(str(run_dir.get_socket_dir(demo.path) / "bridge.sock")) as player:
        async with asyncio.timeout(60 * TIMEOUT_SCALE):
            await player.wait_for_topic(
                lambda value: "kinds" in value.available and not value.available["kinds"].blocked_reason
            )
        yield player


@pytest.fixture
async def player(demo: Command) -> AsyncIterator[ScenarioClient]:
    async with playing(demo) as player:
        yield player


async def seen_again(person: SignedInUser, player: ScenarioClient, name: str, told: list[ScenarioRun]) -> ScenarioRun:
    """How it ended. What a page showed meanwhile is the same in the recording, frame by frame."""
    async with LiveClient(person, *RECORDED_TOPICS) as page:  # type: ignore[arg-type]
        began = time.time() * 1000
        ended = await player.run_scenario(name, told.append, slow=name in SLOW)
    assert await asyncio.to_thread(assert_recorded, page, person, began) > len(RECORDED_TOPICS)
    return ended


def zookeeper(demo: Command) -> AbstractContextManager[KazooClient]:
    return connected(description.read(demo.path).hosts)


def standing(demo: Command) -> tuple[set[str], int, set[str]]:
    """The servers that run, how many nodes do, and the znodes below the root."""
    running = demo.running()
    with zookeeper(demo) as client:
        top = set(client.get_children("/"))
    return {n for n in running if n.startswith("server-")}, sum(n.startswith("node-") for n in running), top


def records(demo: Command) -> list[ProcessRecord]:
    """What people and scenarios asked of the lab, oldest first."""
    lines = (demo.path / "records.jsonl").read_bytes().splitlines()
    return [msgspec.json.decode(line, type=ProcessRecord) for line in lines if b'"asked"' in line]


def at(words: str, do: Callable[[ScenarioRun], object]) -> Callable[[ScenarioRun], None]:
    """Calls ``do``, once, as soon as a step whose words begin so is running."""
    done: list[bool] = []

    def tell(play: ScenarioRun) -> None:
        if not done and play.steps and play.steps[-1].description.startswith(words):
            done.append(True)
            do(play)

    return tell


def test_there_is_one_for_each_thing_that_a_class_must_see() -> None:
    assert tuple(scenario.name for scenario in SCENARIOS) == COURSE


NODE, TOOK = r"node-\d+", r"[\d.]+ m?s"

LOSSES = ("node.stop", "node.kill", "node.pause", "server.stop", "server.kill", "server.pause", "link.cut")

TOLD = {
    "quorum": (
        r"With 2 of 3 servers down \(1\) \(2\), a write was rejected\. Consensus needs a quorum of 2\.",
        r"An ensemble of 3 tolerates 1 failure, an ensemble of 4 tolerates 1, and an ensemble of 5 tolerates 2\.",
    ),
    "two-leaders": (
        rf"Server \d was killed \(1\)\. After {TOOK}, server \d was elected \(2\) in epoch \d+\.",
        rf"Server \d replaced server \d as the ZAB leader \(1\), but {NODE} still led .* reconnect \(2\)\.",
    ),
    "kinds": (
        r"A child of the ephemeral znode was rejected\. A child of the persistent one was created\.",
        r"Add cversion and children, and divide by 2: .* The server created /scenario/n_\d+\.",
    ),
    "watch-matrix": (
        r"A watch set with getChildren fires on: create child, delete child, delete\.",
        r"The client set its watch again .* two events for \d+ of 50 pairs .* It always read the latest value\.",
    ),
    "chain": (
        rf"{NODE} joined at position 6 \(1\)\. It watches only its predecessor, {NODE} \(2\)\.",
        r"The servers confirmed that each of the 8 candidates was watched by at most 1 other node\.",
    ),
    "kill-leader": (
        rf"{NODE} was killed \(1\)\. Its session expires only after 4 s without a heartbeat, so {NODE} has to wait\.",
        rf"{TOOK} after the kill \(1\), {NODE} took over \(2\)\. After a graceful stop, .* only {TOOK}\.",
    ),
    "herd-chain": (
        rf"In the chain, killing {NODE} \(1\) woke up 1 node \(2\)\. .*",
        rf"In the herd, killing {NODE} \(1\) woke up 4 nodes \(2\)\. "
        r"This is the herd effect: the chain needed only 1\.",
    ),
    "middle": (
        rf"{TOOK} after the kill, {NODE}'s session expired \(1\) and {NODE}'s watch fired \(2\)\.",
        rf"With {NODE} gone, {NODE} watched its new predecessor, {NODE} \(1\)\. "
        rf"There was no election, and {NODE} stayed the leader\.",
    ),
    "zombie": (
        rf"{NODE} resumed \(1\) and wrote as if it were still the leader\. "
        r"The storage rejected the write \(2\), because its fencing token is lower .*",
        rf"The fencing token stopped {NODE}'s write \(1\)\. It stepped down and rejoined at position \d+\.",
    ),
    "slow-link": (
        rf"{NODE} was partitioned for {TOOK} \(1\)\. Its session survived, and {NODE} was the leader\.",
        rf"{TOOK} after the partition healed, {NODE} finally learned that its session had expired \(1\)\. "
        r"It rejoined with a new session, .*",
    ),
    "registry": (
        rf"{NODE} was killed \(1\), but clients still find its address, http\S+, .* registered at http\S+ \(2\)\.",
        rf"{NODE} was killed \(1\), and its stale address stayed in the registry for {TOOK}, .* expired \(2\)\.",
    ),
}
"""The headline at the main moment, and at the end. The second one stays when everything has been put back, so it tells
what was."""

TABLES = {
    "quorum": ["Fault tolerance by ensemble size"],
    "kinds": ["Znode types", "Next sequence number under /scenario: (cversion + children) / 2"],
    "watch-matrix": ["Events by watch type and operation"],
}
"""What the class sees in place of the figure."""


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=[pytest.mark.thorough] * (name not in SHORT)) for name in HERE]
)
async def test_what_a_class_must_see_is_so(
    demo: Command, operator: SignedInUser, player: ScenarioClient, name: str
) -> None:
    """Its headlines are about the lesson, and it can be seen again later."""
    before = await asyncio.to_thread(standing, demo)
    told: list[ScenarioRun] = []
    ended = await seen_again(operator, player, name, told)
    assert ended.state == "passed", f"{ended.message} {[fact for fact in ended.checks if not fact.passed]}"
    assert ended.checks and all(fact.passed for fact in ended.checks)
    assert [table.title for table in ended.tables if table.shown] == TABLES.get(name, [])
    assert [write.verdict for write in ended.writes] == (["accepted", "refused"] if name == "zombie" else [])
    assert all(step.state == "done" and step.duration_ms is not None for step in ended.steps)
    scenario = next(one for one in SCENARIOS if one.name == name)
    assert len(ended.questions) == len(scenario.questions), "each was asked"
    assert all(len(asked.options) == 3 and asked.correct is not None and asked.explanation for asked in ended.questions)
    assert len({play.steps[-1].description for play in told if play.steps}) > 1, "steps are told as they happen"
    losses = [record.at for record in records(demo) if record.at >= ended.started_at and record.action in LOSSES]
    assert not losses or losses[0] >= ended.questions[0].at, "the class is asked before the first loss"
    if name in SLOW:
        ends = [step.at + (step.duration_ms or 0.0) for step in ended.steps]
        assert all(
            step.at - end >= STEP_PAUSE_SECONDS * 1000 - 50 for step, end in zip(ended.steps[1:], ends, strict=False)
        )
    assert await asyncio.to_thread(standing, demo) == before
    known = await player.wait_for_topic()
    assert (known.past[0].run, known.past[0].state) == (ended.run, "passed")
    async with LiveClient(operator, "summary") as page:  # type: ignore[arg-type]
        await page.until("the story is there", lambda: page.values.get("summary"))
        story = msgspec.convert(page.values["summary"], Summary)
    sentences = [format_plain(story.entries[ident].parts) for ident in story.order]
    moment, end = TOLD[name]
    assert any(re.fullmatch(moment, sentence) for sentence in sentences[:-1]), "\n".join(sentences)
    assert re.fullmatch(end, sentences[-1]), sentences[-1]


@pytest.mark.thorough
async def test_the_end_of_a_single_server_can_be_seen_again(tmp_path: Path) -> None:
    """Every scenario but this one fits the lab that the tests share."""
    (name,) = {scenario.name for scenario in SCENARIOS} - set(HERE)
    single = Command(
        tmp_path, "demo", ZOOSCOPE_SERVERS="1", ZOOSCOPE_NODES="5", ZOOSCOPE_TIMEOUT_SCALE=str(TIMEOUT_SCALE)
    )
    try:
        single.wait_until_ready()
        async with playing(single) as player:
            ended = await seen_again(SignedInUser(single.link("Operator")), player, name, [])
    finally:
        single.destroy()
    assert ended.state == "passed", ended


@pytest.mark.thorough
async def test_without_an_heir_it_fails_and_says_why(demo: Command, player: ScenarioClient) -> None:
    """The heir is killed while the leader's session runs out: whoever leads then did not watch that leader."""
    lab = LabClient(description.read(demo.path).endpoint)
    killing: list[asyncio.Task[None]] = []

    def kill_the_heir(play: ScenarioRun) -> None:
        heir = next(fact.expected for fact in play.checks if fact.description == "Leader until the session expires")
        line = [record for record in play.steps if record.description.startswith("Kill")]
        assert heir in line[-1].description, "the leader's name stands in the step"
        killing.append(asyncio.create_task(_kill_next(lab, demo, heir)))

    before = await asyncio.to_thread(standing, demo)
    ended = await player.run_scenario("kill-leader", at("Wait for its session to expire", kill_the_heir))
    await asyncio.gather(*killing)
    assert ended.state == "failed", ended
    # Either session may end first; the one behind them is woken by the last.
    silent = r"node-\d+ is the leader, but its watch on /election/c_\d{10} did not fire, and node-\d+ was next in line"
    another = r"Check failed: Leader after the kill: expected node-\d+, got node-\d+"
    assert re.match(f"{silent}|{another}", ended.message), ended.message
    assert await asyncio.to_thread(standing, demo) == before, "what failed is put back too"


async def _kill_next(lab: LabClient, demo: Command, leader: str) -> None:
    """Kill the node whose candidate comes after the leader's."""
    said = [line for line in (demo.path / "records.jsonl").read_text().splitlines() if '"joined"' in line]
    joined = {found[1]: found[2] for line in said if (found := re.search(r'"who":"([^"]+)".*"path":"([^"]+)"', line))}
    alive = [name for name in demo.running() if name.startswith("node-") and joined[name] > joined[leader]]
    await lab.signal(min(alive, key=joined.__getitem__), "KILL")


async def test_one_that_is_cancelled_puts_everything_back(demo: Command, player: ScenarioClient) -> None:
    before = await asyncio.to_thread(standing, demo)
    cancelling: list[asyncio.Task[None]] = []
    tell = at("Wait for the herd", lambda _: cancelling.append(asyncio.create_task(player.cancel())))
    ended = await player.run_scenario("herd-chain", tell)
    assert (ended.state, ended.message) == ("cancelled", "The scenario was canceled.")
    assert [step.state for step in ended.steps[-2:]] == ["failed", "done"]
    assert await asyncio.to_thread(standing, demo) == before


@pytest.mark.thorough
async def test_what_a_killed_bridge_left_is_put_back_by_the_next(demo: Command, player: ScenarioClient) -> None:
    """Where there is no quorum: the bridge that comes next cannot even connect until it has started the servers."""
    before = await asyncio.to_thread(standing, demo)
    with pytest.raises(ScenarioUnavailableError, match="The lab is reset when the bridge restarts"):
        tell = at("Restart 2 servers", lambda _: os.kill(demo.running()["bridge"], signal.SIGKILL))
        ended = await player.run_scenario("quorum", tell)
        pytest.fail(f"it ended by itself: {ended.message}")
    ended = await past_run(demo)
    assert (ended.name, ended.state) == ("quorum", "failed")
    assert ended.message == ("Zooscope stopped during the scenario and reset the lab after restarting.")
    assert await asyncio.to_thread(standing, demo) == before


@pytest.mark.thorough
async def test_a_workload_goes_on_after_the_bridge_was_killed(
    demo: Command, operator: SignedInUser, player: ScenarioClient
) -> None:
    """The nodes finish what there is; the next bridge makes the rest, and not one task more or less."""
    status, started = await asyncio.to_thread(operator.post, "/api/workload", {"rate": 100, "seconds": 3, "work": 5})
    assert (status, started.get("tasks")) == (201, 300), started
    with zookeeper(demo) as client:
        await asyncio.to_thread(wait_for, "tasks are created", lambda: made(client, started["first"]) >= 100, 30)
        os.kill(demo.running()["bridge"], signal.SIGKILL)
        await (await asyncio.wait_for(reached(demo), 30 * TIMEOUT_SCALE)).__aexit__()
        between = made(client, started["first"])
        assert between < 300, "the rest is for the next bridge"
        await asyncio.to_thread(wait_for, "all is done", lambda: done(client) >= 300, 30)
        ledger, kept = (
            decode_json(client.get(STATUS_PATH)[0], CompletedTasks),
            sort_tasks(client.get_children(STATUS_PATH)),
        )
        assert made(client, started["first"]) == 300 and ledger.twice == 0
        assert ledger.done + len(kept) == 300 and not any(
            ledger.contains(parse_task_number(name) or 0) for name in kept
        )
        assert all(client.exists(f"{STATUS_PATH}/{name}").version == 0 for name in kept), "each result was written once"
        assert (
            client.get_children(TASKS_PATH)
            == []
            == [
                task
                for worker in client.get_children(ASSIGN_PATH)
                for task in client.get_children(f"{ASSIGN_PATH}/{worker}")
            ]
        )
    status, cleared = await asyncio.to_thread(operator.post, "/api/workload/clear")
    assert status == 200, cleared


def made(client: KazooClient, first: int) -> int:
    stat = client.exists(TASKS_PATH)
    return next_sequence_number(stat.cversion, stat.numChildren) - first


def done(client: KazooClient) -> int:
    data, stat = client.get(STATUS_PATH)
    return decode_json(data, CompletedTasks).done + stat.numChildren


async def reached(demo: Command) -> ScenarioClient:
    """The bridge that the supervisor starts in the place of one that was killed."""
    while True:
        with contextlib.suppress(ScenarioUnavailableError):
            return await ScenarioClient(str(run_dir.get_socket_dir(demo.path) / "bridge.sock")).__aenter__()
        await asyncio.sleep(0.1)


async def past_run(demo: Command) -> FinishedRun:
    """The last run, as the bridge tells it that comes after a killed one."""
    async with asyncio.timeout(90 * TIMEOUT_SCALE):
        following = await reached(demo)
        try:
            return (await following.wait_for_topic(lambda value: bool(value.past))).past[0]
        finally:
            await following.__aexit__()


@pytest.mark.thorough
async def test_only_one_runs_and_none_while_something_is_broken(demo: Command, player: ScenarioClient) -> None:
    async with ScenarioClient(str(run_dir.get_socket_dir(demo.path) / "bridge.sock")) as other:
        refusals: list[ScenarioUnavailableError] = []

        async def meanwhile() -> None:
            with pytest.raises(ScenarioUnavailableError) as refused:
                await other.run_scenario("kinds", lambda play: None)
            refusals.append(refused.value)

            await player.cancel()

        running: list[asyncio.Task[None]] = []
        tell = at("Start a node", lambda _: running.append(asyncio.create_task(meanwhile())))
        assert (await player.run_scenario("chain", tell)).state == "cancelled"
        await asyncio.gather(*running)
        assert [refusal.problem.code for refusal in refusals] == ["invalid-state"]
        assert "The scenario 'Joining the election' is running." in str(refusals[0])
    lab = LabClient(description.read(demo.path).endpoint)
    node = next(name for name in demo.running() if name.startswith("node-"))
    await lab.signal(node, "STOP")
    try:
        async with asyncio.timeout(10 * TIMEOUT_SCALE):
            await player.wait_for_topic(lambda value: bool(value.available["kinds"].blocked_reason))
        with pytest.raises(ScenarioUnavailableError, match=f"active faults on {node}"):
            await player.run_scenario("kinds", lambda play: None)
    finally:
        await lab.signal(node, "CONT")
    with pytest.raises(ScenarioUnavailableError, match="Unknown scenario 'nothing'"):
        await player.run_scenario("nothing", lambda play: None)


@pytest.mark.thorough
async def test_an_end_that_is_left_standing_is_as_it_was_until_it_is_put_back(
    demo: Command, player: ScenarioClient
) -> None:
    """The arrow that was linked anew stays the last that happened: no node is started in the dead one's place yet."""
    before = await asyncio.to_thread(standing, demo)
    held: list[tuple[set[str], int, set[str]]] = []
    looking: list[asyncio.Task[None]] = []

    async def look() -> None:
        held.append(await asyncio.to_thread(standing, demo))
        await player.reset()

    def tell(play: ScenarioRun) -> None:
        if play.state == "holding" and not looking:
            assert play.message.endswith("checks passed.") and play.until is not None
            looking.append(asyncio.create_task(look()))

    ended = await player.run_scenario("middle", tell, hold=True)
    assert (ended.state, held[0][1]) == ("passed", before[1] - 1)
    assert await asyncio.to_thread(standing, demo) == before


@pytest.mark.thorough
async def test_what_is_left_standing_by_a_killed_bridge_is_put_back_by_the_next(
    demo: Command, player: ScenarioClient
) -> None:
    before = await asyncio.to_thread(standing, demo)

    def tell(play: ScenarioRun) -> None:
        if play.state == "holding":
            os.kill(demo.running()["bridge"], signal.SIGKILL)

    with pytest.raises(ScenarioUnavailableError, match="The lab is reset when the bridge restarts"):
        await player.run_scenario("kinds", tell, hold=True)
    ended = await past_run(demo)
    assert (ended.name, ended.state) == ("kinds", "failed")
    assert await asyncio.to_thread(standing, demo) == before


@pytest.mark.thorough
def test_the_command_holds_until_enter(demo: Command, player: ScenarioClient) -> None:
    command = Command(
        demo.home, "scenario", "kinds", "--hold", terminal=True, ZOOSCOPE_TIMEOUT_SCALE=str(TIMEOUT_SCALE)
    )
    command.wait_for_output("Press Enter to reset the lab")
    assert "/scenario" in {f"/{name}" for name in standing(demo)[2]} and "PASSED" not in command.output
    command.type("\n")
    assert command.process.wait(60 * TIMEOUT_SCALE) == 0
    command._reader.join()
    assert "PASSED" in command.output and "scenario" not in standing(demo)[2]


def test_the_command_plays_on_the_demo_that_runs(demo: Command, player: ScenarioClient) -> None:
    command = Command(demo.home, "scenario", "kinds", ZOOSCOPE_TIMEOUT_SCALE=str(TIMEOUT_SCALE))
    assert command.process.wait(60 * TIMEOUT_SCALE) == 0
    command._reader.join()
    assert "a temporary lab" not in command.output, command.output
    assert "1. Create the persistent znode /scenario" in command.output
    assert "✓ Owner of a persistent znode: 0x0" in command.output
    assert "PASSED" in command.output


@pytest.mark.thorough
def test_control_c_cancels_the_command(demo: Command, player: ScenarioClient) -> None:
    before = standing(demo)
    command = Command(demo.home, "scenario", "chain", ZOOSCOPE_TIMEOUT_SCALE=str(TIMEOUT_SCALE))
    command.wait_for_output("1. Start a node")
    assert command.finish(signal.SIGINT, 40) == 1
    assert "Canceling and resetting the lab" in command.output and "CANCELED" in command.output, command.output
    assert standing(demo) == before


@pytest.mark.thorough
def test_the_command_starts_a_lab_that_fits_and_leaves_nothing(tmp_path: Path) -> None:
    """For a scenario that no lab of three servers fits."""
    single = Command(tmp_path, "scenario", "single-point", ZOOSCOPE_TIMEOUT_SCALE=str(TIMEOUT_SCALE))
    try:
        single.process.wait(60 * TIMEOUT_SCALE)
    finally:
        single.destroy()
    single._reader.join()
    assert single.process.returncode == 0, single.output
    assert "Starting a temporary lab with 1 server and 5 nodes" in single.output and "PASSED" in single.output
    assert "With the only server down, a write was rejected." in single.output
    assert "5 of 5 nodes had reconnected with the same session, and a write was accepted." in single.output
    assert list(single.home.glob("scenario-*")) == []


def test_the_command_says_what_it_cannot_do(tmp_path: Path) -> None:
    asked = ((["nothing"], "Unknown scenario 'nothing'"), ([], "Specify either a scenario"))
    commands = [(Command(tmp_path, "scenario", *arguments), words) for arguments, words in asked]
    for command, words in commands:
        assert command.process.wait(60 * TIMEOUT_SCALE) == 1
        command._reader.join()
        assert words in command.output
