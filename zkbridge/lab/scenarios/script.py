"""The API that scenarios are written against.

`LabDriver` observes and controls the lab, and `Script` publishes a run's steps, checks, tables and questions. The rest
are helpers for elections and watches.
"""

from __future__ import annotations

import asyncio
import base64
import contextlib
import hashlib
import os
import re
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Sequence
from io import BytesIO
from typing import IO, Any, ClassVar, Literal, TypeVar

import msgspec

from zkbridge.lab.faults import EXPIRING_KINDS, MAX_FAULT_SECONDS
from zkbridge.lab.variants import CHAIN
from zkbridge.model.observations import Member, WatchEvent
from zkbridge.model.process_log import ProcessRecord, RecordKind
from zkbridge.protocol import CLI_COMMAND
from zkbridge.protocol.base import Hex, Message, Ms, Path
from zkbridge.protocol.editing import WriteResult, ZnodeContents
from zkbridge.protocol.ensemble import Ensemble
from zkbridge.protocol.frames import Call, Result
from zkbridge.protocol.groups import Diagram, Groups, Node, NodeState
from zkbridge.protocol.lab import Lab
from zkbridge.protocol.scenarios import Check, ResultSpan, ScenarioQuestion, ScenarioRun, Step, Table, Write
from zkbridge.protocol.status import Status
from zkbridge.protocol.topics import Topic, format_topic, parse_topic
from zkbridge.protocol.workload import Workload
from zkbridge.protocol.znodes import Children
from zkbridge.zookeeper.errors import NO_NODE
from zkbridge.zookeeper.requests import Sync, encode_string
from zkbridge.zookeeper.session import Session, ZooKeeperError

# Measured durations do not depend on this interval, because they come from timestamps in records and topics.
POLL_INTERVAL_SECONDS = 0.02

TIMEOUT_SCALE_VARIABLE = "ZOOSCOPE_TIMEOUT_SCALE"

T = TypeVar("T")
Value = TypeVar("Value", bound=Message)


class ScenarioError(Exception):
    """Something that the scenario requires did not happen."""


class CallRefusedError(ScenarioError):
    """The bridge refused a call with the error ``code``."""

    def __init__(self, code: str, text: str) -> None:
        super().__init__(text)
        self.code = code


async def do_nothing(argument: object) -> None:
    """Return immediately. This is the default for optional hooks."""


async def skip_discussion() -> bool:
    """Report that there is no answer to discuss."""
    return False


class ScenarioContext(msgspec.Struct, frozen=True):
    """The services that the bridge provides to each run.

    Attributes:
        value: Returns the value of a topic.
        dispatch: Executes a call.
        session: Creates a ZooKeeper session that is not started yet.
        tick_ms: The tickTime of the lab's servers.
        write_record: Appends to the process log, or raises `OSError`.
        wait_for_votes: Puts a question to the class and returns when voting has closed.
        wait_for_discussion: If an answer was just revealed, waits until the lecturer continues and returns True.
        lock: See `zkbridge.lab.client.BridgeLab.lock_scenarios`. All records have been read when it returns.
        drop_connection: Drops the connection of a traced client, given its session ID.
    """

    value: Callable[[Topic, Ms], Message]
    dispatch: Callable[[Call], Awaitable[Result]]
    clock: Callable[[], Ms]
    session: Callable[[], Session]
    members: Callable[[], tuple[Member, ...]]
    tick_ms: int
    write_record: Callable[[ProcessRecord], None]
    wait_for_votes: Callable[[ScenarioQuestion], Awaitable[None]] = do_nothing
    wait_for_discussion: Callable[[], Awaitable[bool]] = skip_discussion
    lock: Callable[[], IO[bytes] | None] = BytesIO
    drop_connection: Callable[[Hex], Awaitable[None]] = do_nothing


class LabDriver:
    """Observe and control the lab through the same topics and calls as the dashboard.

    Attributes:
        by: The name under which the run's actions are recorded.
        started_at: When the run started. Defaults to now.
        records: The process log records since then.
    """

    def __init__(self, context: ScenarioContext, by: str, started_at: Ms | None = None) -> None:
        self.context = context
        self.by = by
        self.started_at = context.clock() if started_at is None else started_at
        self.records: list[ProcessRecord] = []
        self.timeout_scale = float(os.environ.get(TIMEOUT_SCALE_VARIABLE, "1"))

    # Observation

    @property
    def now(self) -> Ms:
        return self.context.clock()

    def topic(self, kind: type[Value], name: str, **parameters: str | int) -> Value:
        value = self.context.value(parse_topic(format_topic(name, **parameters)), self.now)
        assert isinstance(value, kind)
        return value

    def diagram(self, group: Path = CHAIN.election) -> Diagram:
        return self.topic(Diagram, "diagram", group=group)

    def ensemble(self) -> Ensemble:
        return self.topic(Ensemble, "ensemble")

    def lab(self) -> Lab:
        return self.topic(Lab, "lab")

    def workload(self) -> Workload:
        return self.topic(Workload, "workload")

    def status(self) -> Status:
        return self.topic(Status, "status")

    def groups(self) -> Groups:
        return self.topic(Groups, "groups")

    def children(self, path: Path) -> Children:
        return self.topic(Children, "children", path=path, limit=500)

    def nodes(self, *states: str, group: Path = CHAIN.election) -> list[Node]:
        """Return the nodes of a group in election order, optionally only those in one of ``states``."""
        nodes = [
            node
            for node in self.diagram(group).nodes.values()
            if (node.state in states if states else node.state != "orphaned")
        ]
        return sorted(nodes, key=lambda node: (node.position or 1_000, node.slot))

    def node(self, node_id: str, group: Path = CHAIN.election) -> Node:
        node = self.diagram(group).nodes.get(node_id)
        if node is None:
            raise ScenarioError(f"{node_id} is no longer in the diagram.")
        return node

    def get_node_in_state(self, node_id: str, state: NodeState) -> Node | None:
        node = self.diagram().nodes.get(node_id)
        return node if node is not None and node.state == state else None

    def find_records(self, kind: RecordKind, who: str = "", path: Path = "", since: Ms = 0.0) -> list[ProcessRecord]:
        """Return this run's records of a kind, oldest first, optionally filtered by process, path and time."""
        return [
            record
            for record in self.records
            if record.kind == kind and who in ("", record.who) and path in ("", record.path) and record.at >= since
        ]

    async def wait_until(self, description: str, condition: Callable[[], T | None], timeout_seconds: float) -> T:
        """Poll ``condition`` and return its first truthy result.

        On timeout, raise `ScenarioError` with ``description``.
        """
        deadline = time.monotonic() + timeout_seconds * self.timeout_scale
        while True:
            result = condition()
            if result:
                return result
            if time.monotonic() > deadline:
                raise ScenarioError(
                    f"Timed out after {timeout_seconds * self.timeout_scale:g} s waiting until {description}."
                )
            await asyncio.sleep(POLL_INTERVAL_SECONDS)

    # Actions

    async def call(self, method: str, /, **params: Any) -> dict[str, Any]:
        """Execute a call as a user would, and return its result.

        Faults get the maximum duration, so that they outlast any class discussion and expire only if no bridge is left
        to heal them.
        Cancellation waits for the call to finish, because a half-finished action could not be undone.

        Raises:
            CallRefusedError: The bridge refused the call.
        """
        if method in EXPIRING_KINDS:
            params.setdefault("seconds", MAX_FAULT_SECONDS)
        pending_call = asyncio.ensure_future(self.context.dispatch(Call(0, method, params, self.by)))
        try:
            result = await asyncio.shield(pending_call)
        except asyncio.CancelledError:
            await asyncio.wait([pending_call])
            raise
        if result.problem is not None:
            raise CallRefusedError(result.problem.code, f"{method} was refused: {result.problem.message}")
        return result.value or {}

    async def try_call(self, method: str, /, **params: Any) -> str:
        """Execute a call and return its error code, or '' if it succeeds."""
        try:
            await self.call(method, **params)
        except CallRefusedError as error:
            return error.code
        return ""

    async def create(self, path: Path, data: bytes = b"", **params: Any) -> WriteResult:
        return await self._call_typed(WriteResult, "znode.create", path=path, data=_base64(data), **params)

    async def set(self, path: Path, data: bytes, version: int = -1) -> WriteResult:
        return await self._call_typed(WriteResult, "znode.set", path=path, data=_base64(data), version=version)

    async def delete(self, path: Path, version: int = -1) -> WriteResult:
        return await self._call_typed(WriteResult, "znode.delete", path=path, version=version)

    async def read(self, path: Path) -> ZnodeContents:
        return await self._call_typed(ZnodeContents, "znode.read", path=path)

    async def _call_typed(self, response_type: type[Value], method: str, /, **params: Any) -> Value:
        return msgspec.convert(await self.call(method, **params), response_type)


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode()


# In slow mode, this gives the audience time to follow.
STEP_PAUSE_SECONDS = 2.0


_MARKUP = re.compile(
    r" \[(?P<event>\w+) (?P<subject>[^]]+)\]"
    r"|<(?P<text>(?P<node>node-\d+)|[Ss]erver (?P<server>\d+)|(?P<znode>/[^<>]*)|(?P<other>[^<>]+))>"
)


class StepResult:
    """The outcome of a step, which the scenario assigns to ``text``.

    The text is the headline for the class until the next result, so it must be self-contained. The last one remains
    after the lab is reset, so it should be in the past tense.

    The text can contain markup. '<node-3>', '<server 2>' and '</election>' refer to a node, a server and a znode.
    '[process_killed node-3]' refers to an event by its tag and its process or path, and is shown as a numeral.
    '[watch_fired /election/c_1]' matches all watches on that znode, and '[client_suspended *]' matches all clients.
    """

    def __init__(self, at: Ms) -> None:
        self.at = at
        self.text = ""


class Question(msgspec.Struct, frozen=True):
    """A multiple-choice question, asked before the step that reveals its answer.

    Wrong ``options`` should be common misconceptions. The text and the options can contain placeholders in braces,
    which `Script.ask` fills in. Once the step starts, only the last sentence of ``text`` is shown, so that sentence
    must make sense on its own and remain true.
    """

    text: str
    options: tuple[str, ...]
    explanation: str


def shuffle_options(question: str, options: Collection[str]) -> list[str]:
    """Order ``options`` by a hash of their text, so that the order is stable but does not reveal the answer."""
    return sorted(options, key=lambda option: hashlib.sha256(f"{question}\n{option}".encode()).digest())


class Script:
    """Build the published state of a run. ``on_change`` receives it after each change, and ``slow`` adds pauses."""

    def __init__(
        self,
        driver: LabDriver,
        run: ScenarioRun,
        on_change: Callable[[ScenarioRun], None],
        questions: Sequence[Question] = (),
        *,
        slow: bool = False,
    ) -> None:
        self.driver = driver
        self.run = run
        self.slow = slow
        self._on_change = on_change
        self._questions = questions

    @contextlib.asynccontextmanager
    async def step(self, description: str) -> AsyncIterator[StepResult]:
        """Publish a step as running, and then as done or failed with its duration."""
        await self.pause()
        at = self.driver.now
        index = len(self.run.steps)
        result = StepResult(at)
        self._update(steps=[*self.run.steps, Step(description, at)])
        state = "failed"
        try:
            yield result
            state = "done"
        finally:
            duration_ms = round(self.driver.now - at, 1)
            steps = list(self.run.steps)
            text, spans = compile_result(result.text)
            steps[index] = msgspec.structs.replace(
                steps[index], state=state, duration_ms=duration_ms, result=text, spans=spans
            )
            self._update(steps=steps)

    async def pause(self) -> None:
        """Give the audience time to read the previous step.

        If that step revealed an answer, the lecturer decides when to continue. There is no pause right after a
        question, because there was one before it.
        """
        index = len(self.run.steps)
        if not index or any(question.step == index for question in self.run.questions):
            return
        if not await self.driver.context.wait_for_discussion() and self.slow:
            await asyncio.sleep(STEP_PAUSE_SECONDS)

    async def ask(self, **names: object) -> None:
        """Ask the next question and wait for the class, if there is one. ``names`` fill its placeholders."""
        await self.pause()
        question = self._questions[len(self.run.questions)]
        text = question.text.format(**names)
        options = shuffle_options(text, {option.format(**names) for option in question.options})
        rendered = ScenarioQuestion(text, options, self.driver.now, len(self.run.steps))
        self._update(questions=[*self.run.questions, rendered])
        await self.driver.context.wait_for_votes(rendered)

    def check(
        self, description: str, expected: object, actual: object, passed: bool | None = None, answer: object = None
    ) -> None:
        """Publish a check.

        Args:
            description: What is checked.
            expected: The expected value.
            actual: The observed value.
            passed: Overrides the default test, which is equality.
            answer: The option of the last question that was observed to be correct. It is revealed only if the check
                passes.
        """
        has_passed = expected == actual if passed is None else passed
        check = Check(description, str(expected), str(actual), has_passed, self.driver.now, self._step_index)
        self._update(checks=[*self.run.checks, check])
        if answer is None or not has_passed:
            return
        *others, question = self.run.questions
        correct_index = question.options.index(str(answer))
        explanation = self._questions[len(others)].explanation
        self._update(
            questions=[*others, msgspec.structs.replace(question, correct=correct_index, explanation=explanation)]
        )

    def show_group(self, group: Path) -> None:
        """Switch the diagram to ``group`` as soon as that exists."""
        self._update(group=group)

    def show_write(self, by: str, token: Hex, verdict: Literal["", "accepted", "refused"] = "") -> None:
        """Show the external storage in the diagram, with this as the last write of the node ``by``."""
        others = [write for write in self.run.writes if write.node != by]
        self._update(writes=[*others, Write(by, token, verdict)])

    def highlight(self, at: Ms) -> None:
        """Mark a key event that was too fast to see, so that the dashboard offers to replay it slowly."""
        self._update(highlight_at=at)

    def table(
        self, title: str, columns: Sequence[str], rows: Sequence[Sequence[object]], *, shown: bool = False
    ) -> None:
        """Add a table, or replace the one with this title. With ``shown``, it is displayed in place of the diagram."""
        cells = [[str(cell) for cell in row] for row in rows]
        others = [table for table in self.run.tables if table.title != title]
        self._update(tables=[*others, Table(title, list(columns), cells, self._step_index, shown)])

    @property
    def _step_index(self) -> int:
        return max(len(self.run.steps) - 1, 0)

    def update(self, **fields: object) -> None:
        self._update(**fields)

    def _update(self, **fields: object) -> None:
        self.run = msgspec.structs.replace(self.run, **fields)
        self._on_change(self.run)


def compile_result(markup: str) -> tuple[str, list[ResultSpan]]:
    """Compile the markup of a `StepResult` to plain text and structured spans."""
    spans = []
    position = 0
    for match in _MARKUP.finditer(markup):
        spans.append(ResultSpan(markup[position : match.start()]))
        position = match.end()
        if match["event"]:
            spans.append(ResultSpan(kind="event", ref=match["subject"], event=match["event"]))
        elif match["other"]:  # A client that is not a lab node can be the leader, too.
            spans.append(ResultSpan(match["other"]))
        for kind in ("node", "server", "znode"):
            if match[kind]:
                spans.append(ResultSpan(match["text"], kind, match[kind]))
    spans.append(ResultSpan(markup[position:]))
    return "".join(span.text for span in spans), [span for span in spans if span.text or span.event]


def format_duration(duration_ms: float) -> str:
    """Format a duration, such as '12 ms' or '4.2 s'."""
    return f"{duration_ms:.0f} ms" if duration_ms < 1_000 else f"{duration_ms / 1_000:.1f} s"


def pluralize(number: int, noun: str) -> str:
    """Format a count with its noun, such as '1 node' or '2 watches'."""
    plural = f"{noun}es" if noun.endswith(("s", "ch")) else f"{noun}s"
    return f"{number} {noun if number == 1 else plural}"


class Scenario(msgspec.Struct, frozen=True):
    """The definition of a scenario.

    Attributes:
        play: The coroutine function that runs it.
        questions: In the order in which ``play`` asks them.
        sizes: The supported ensemble sizes, or empty for any.
        min_nodes: How many nodes must be alive.
    """

    name: str
    title: str
    summary: str
    play: Callable[[Script], Awaitable[None]]
    questions: tuple[Question, ...]
    sizes: tuple[int, ...] = ()
    min_nodes: int = 0

    @property
    def requirements(self) -> str:
        """The required servers and nodes, as text."""
        servers = "any number of servers"
        if self.sizes == (1,):
            servers = "one server"
        elif self.sizes:
            servers = " or ".join(map(str, self.sizes)) + " servers"
        return f"{servers} and at least {pluralize(self.min_nodes, 'node')}" if self.min_nodes else servers

    def supports_size(self, servers: int) -> bool:
        """Return whether the scenario can run with this many servers. Zero means unknown and is accepted."""
        return not servers or not self.sizes or servers in self.sizes

    @property
    def commands(self) -> list[str]:
        """The shell commands that start a suitable lab, with and without the dashboard."""
        return [f"{CLI_COMMAND} demo --servers {self.default_size}", f"{CLI_COMMAND} scenario {self.name}"]

    @property
    def default_size(self) -> int:
        """The ensemble size of a lab that is started for this scenario."""
        return 3 if not self.sizes or 3 in self.sizes else self.sizes[0]


# Election helpers

# For waits that include a session expiry.
EXPIRY_TIMEOUT_SECONDS = 15.0

# For all other waits.
SHORT_TIMEOUT_SECONDS = 5.0

# After the leader closes its session, its successor must take over within this time.
GRACEFUL_FAILOVER_LIMIT_MS = 500.0


class Candidates(msgspec.Struct, frozen=True):
    """The nodes of a group in election order, the leader first."""

    nodes: tuple[Node, ...]

    @property
    def leader(self) -> Node:
        return self.nodes[0]

    @property
    def successor(self) -> Node:
        return self.nodes[1]

    def without(self, *excluded: Node) -> list[Node]:
        ids = {node.id for node in excluded}
        return [node for node in self.nodes if node.id not in ids]


class Failover(msgspec.Struct, frozen=True):
    """A measured failover, timed by the nodes' own clocks.

    Attributes:
        notifications: The records of the watches that fired.
        detection_ms: From the old leader's failure to the first watch event.
        election_ms: From then until the new leader knew that it leads.
        leader: The new leader.
    """

    notifications: tuple[ProcessRecord, ...]
    detection_ms: float
    election_ms: float
    leader: str


def get_candidates(driver: LabDriver, group: Path = CHAIN.election, minimum: int = 2) -> Candidates:
    """Return the live candidates. Raise `ScenarioError` if there are fewer than ``minimum`` or none is the leader."""
    nodes = tuple(node for node in driver.nodes("alive", group=group) if node.position is not None)
    if len(nodes) < minimum:
        raise ScenarioError(f"The scenario needs {minimum} candidates, but the election has {len(nodes)}.")
    if not nodes[0].leads:
        raise ScenarioError("The election has no leader.")
    return Candidates(nodes)


async def wait_for_failover(
    driver: LabDriver, candidates: Candidates, ended_at: Ms, expected_notifications: int = 1
) -> Failover:
    """Wait until all other nodes acknowledge a successor to ``candidates.leader``, which failed at ``ended_at``.

    In a herd, a node can learn of the new leader before its own watch fires, so this also waits for
    ``expected_notifications`` watch
    events. If they do not arrive in time, the result contains fewer.
    """
    old_leader = candidates.leader
    survivors = {node.id for node in candidates.without(old_leader)}

    def find_election() -> ProcessRecord | None:
        records = [record for record in driver.find_records("elected", since=ended_at) if record.who in survivors]
        return records[0] if records else None

    election = await driver.wait_until(
        f"another node takes over from {old_leader.name}", find_election, EXPIRY_TIMEOUT_SECONDS
    )
    if not driver.find_records("fired", election.who, old_leader.znode):
        detail = f"its watch on {old_leader.znode} did not fire, and {candidates.successor.name} was next in line"
        raise ScenarioError(f"{election.who} is the leader, but {detail}.")
    await driver.wait_until(
        f"all {len(survivors)} other nodes acknowledge {election.who} as the leader",
        lambda: (
            {record.who for record in driver.find_records("acknowledged", path=election.path)}
            >= survivors - _exited_processes(driver)
        ),
        SHORT_TIMEOUT_SECONDS,
    )

    def find_notifications() -> list[ProcessRecord]:
        return [
            record
            for record in driver.find_records("fired", path=old_leader.znode, since=ended_at)
            if record.who in survivors
        ]

    with contextlib.suppress(ScenarioError):
        await driver.wait_until(
            "all watchers report the event",
            lambda: len(find_notifications()) >= expected_notifications,
            SHORT_TIMEOUT_SECONDS,
        )
    first_notified_at = min(record.at for record in find_notifications())
    return Failover(
        tuple(find_notifications()),
        round(first_notified_at - ended_at, 1),
        round(election.at - first_notified_at, 1),
        election.who,
    )


def _exited_processes(driver: LabDriver) -> set[str]:
    return {record.who for record in driver.find_records("exited")}


async def wait_for_exit(driver: LabDriver, node: Node) -> Ms:
    """Wait until the node's process exits, and return the time of the exit."""
    record = await driver.wait_until(
        f"{node.name} exits", lambda: driver.find_records("exited", node.id), SHORT_TIMEOUT_SECONDS
    )
    return record[-1].at


def get_expiry_window(driver: LabDriver, node: Node) -> tuple[float, float]:
    """Return the minimum and maximum time in milliseconds that a node's znodes outlive its process.

    A client sends a heartbeat at least every third of its timeout, so at least two thirds remain. The ensemble's leader
    expires sessions once per tick, and learns about the clients of other servers every half tick.
    """
    return node.timeout * 2 / 3, node.timeout + 1.5 * driver.context.tick_ms


def is_in_expiry_window(driver: LabDriver, node: Node, duration_ms: float) -> bool:
    """Return whether the duration is within the expiry window, with some allowance for scheduling delays."""
    low, high = get_expiry_window(driver, node)
    return low - 50 * driver.timeout_scale <= duration_ms <= high + 400 * driver.timeout_scale


def format_window(bounds: tuple[float, float]) -> str:
    return f"{bounds[0] / 1000:.1f} to {bounds[1] / 1000:.1f} s"


# Watch helpers
WatchKind = Literal["exists", "getData", "getChildren"]

OPCODES: dict[WatchKind, int] = {"exists": 3, "getData": 4, "getChildren": 8}

CONNECT_TIMEOUT_SECONDS = 10.0


class WatchRequest(msgspec.Struct, frozen=True):
    """A read request that sets a watch. Its reply is the raw body (see `parse_version`)."""

    kind: WatchKind
    path: Path
    watch: bool = True

    @property
    def type(self) -> int:
        return OPCODES[self.kind]

    def serialize(self) -> bytes:
        return encode_string(self.path) + (b"\1" if self.watch else b"\0")

    def deserialize(self, body: bytes, offset: int) -> bytes:
        return body[offset:]


def parse_version(reply: bytes) -> int:
    """Return the version from a getData reply, whose fields are data, czxid, mzxid, ctime, mtime, version and so on."""
    offset = 4 + max(int.from_bytes(reply[:4], "big", signed=True), 0) + 4 * 8
    return int.from_bytes(reply[offset : offset + 4], "big", signed=True)


class Watcher:
    """A client that sets one-time watches, as applications do. Create it with `open_watcher`.

    ``events`` collects the watch events, oldest first, and ``on_event`` is called for each.
    """

    ignore_event: ClassVar[Callable[[WatchEvent], None]] = lambda event: None

    def __init__(self, session: Session) -> None:
        self.session = session
        self.events: list[WatchEvent] = []
        self.on_event: Callable[[WatchEvent], None] = Watcher.ignore_event

    def on_connected(self) -> None:
        """Do nothing. The session listener interface requires this method."""

    def event(self, event: WatchEvent) -> None:
        self.events.append(event)
        self.on_event(event)

    def on_disconnected(self, reason: str) -> None:
        """Do nothing. The session listener interface requires this method."""

    def on_problem_changed(self) -> None:
        """Do nothing. The session listener interface requires this method."""

    async def watch(self, kind: WatchKind, path: Path) -> bool:
        """Set a watch and return whether it was set. Only 'exists' can watch a znode that does not exist."""
        try:
            await self.session.request(WatchRequest(kind, self.session.hosts.to_absolute(path)))
        except ZooKeeperError as error:
            if error.code != NO_NODE:
                raise
            return kind == "exists"
        return True

    async def catch_up(self, path: Path) -> None:
        """Wait until this client has received the events of all earlier writes.

        ZooKeeper delivers an event before any reply that reflects the change, so an event that is missing by then will
        never arrive.
        """
        await self.session.request(Sync(self.session.hosts.to_absolute(path)))
        with contextlib.suppress(ZooKeeperError):
            await self.session.request(WatchRequest("exists", self.session.hosts.to_absolute(path), watch=False))


@contextlib.asynccontextmanager
async def open_watcher(driver: LabDriver) -> AsyncIterator[Watcher]:
    """Open a `Watcher` with its own session, and close the session on exit."""
    session: Any = driver.context.session()
    client = Watcher(session)
    session.listener = client
    session_task = asyncio.create_task(session.run())
    try:
        await driver.wait_until("the test client connects", lambda: session.connected, CONNECT_TIMEOUT_SECONDS)
        yield client
    except (ZooKeeperError, TimeoutError) as error:
        raise ScenarioError(f"The test client could not connect: {error or 'timed out'}.") from None
    finally:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(2.0):
                await asyncio.shield(asyncio.ensure_future(session.close()))
        session_task.cancel()
        await asyncio.gather(session_task, return_exceptions=True)
