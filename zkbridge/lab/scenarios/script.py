"""Steps, facts and tables of a running scenario. They are shown at once."""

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
from zkbridge.zookeeper.requests import NO_NODE, Sync, encode_string
from zkbridge.zookeeper.session import Session, ZooKeeperError

LOOK = 0.02
"""Seconds between two checks while a scenario waits. Measured times do not depend on this: they come from records and
topics."""

SCALE = "ZOOSCOPE_TIMEOUT_SCALE"

Found = TypeVar("Found")
Value = TypeVar("Value", bound=Message)


class NotSo(Exception):
    """Something did not happen that the scenario needs. The text says what."""


class Denied(NotSo):
    """A call was refused, with ``code``."""

    def __init__(self, code: str, text: str) -> None:
        super().__init__(text)
        self.code = code


async def nobody(asked: object) -> None:
    """Nobody is there who could answer a question, or whose connection could be broken, so nothing waits."""


async def unseen() -> bool:
    """Nobody was told an answer."""
    return False


class ScenarioContext(msgspec.Struct, frozen=True):
    """What the bridge gives to each run."""

    value: Callable[[Topic, Ms], Message]
    answer: Callable[[Call], Awaitable[Result]]
    clock: Callable[[], Ms]
    session: Callable[[], Session]
    """Another session with the ensemble, not started yet."""
    members: Callable[[], tuple[Member, ...]]
    tick: int
    """tickTime of the lab's servers, ms."""
    write: Callable[[ProcessRecord], None]
    """Adds a record to the lab's records. Raises `OSError` if that fails."""
    answers: Callable[[ScenarioQuestion], Awaitable[None]] = nobody
    """Returns when the class has answered a question."""
    seen: Callable[[], Awaitable[bool]] = unseen
    """If the class was just told what was right: returns when the lecturer goes on, with True."""
    lock: Callable[[], IO[bytes] | None] = BytesIO
    """`zkbridge.lab.client.BridgeLab.lock_scenarios`. All records have been read when it returns."""
    cut_off: Callable[[Hex], Awaitable[None]] = nobody
    """Breaks the connection of a client that connects through Zooscope, by its session."""


class World:
    """Everything that a scenario can do and see: the calls and the topics of a page.

    ``by`` is the name for whom a run acts, in the records. ``began``: when it started, by default now. ``records``: all
    records since then.
    """

    def __init__(self, around: ScenarioContext, by: str, began: Ms | None = None) -> None:
        self.around, self.by = around, by
        self.began = around.clock() if began is None else began
        self.records: list[ProcessRecord] = []
        self.scale = float(os.environ.get(SCALE, "1"))

    # ── seeing ──────────────────────────────────────────────────────────────

    @property
    def now(self) -> Ms:
        return self.around.clock()

    def topic(self, kind: type[Value], name: str, **parameters: str | int) -> Value:
        value = self.around.value(parse_topic(format_topic(name, **parameters)), self.now)
        assert isinstance(value, kind)
        return value

    def stage(self, group: Path = CHAIN.election) -> Diagram:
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
        """The nodes of a group, in the order of their candidates. With ``states``, only nodes in one of these
        states."""
        found = [
            node
            for node in self.stage(group).nodes.values()
            if (node.state in states if states else node.state != "unheld")
        ]
        return sorted(found, key=lambda node: (node.place or 1_000, node.slot))

    def node(self, ident: str, group: Path = CHAIN.election) -> Node:
        found = self.stage(group).nodes.get(ident)
        if found is None:
            raise NotSo(f"{ident} is no longer in the diagram.")
        return found

    def in_state(self, ident: str, state: NodeState) -> Node | None:
        """The node, if it is in ``state``."""
        node = self.stage().nodes.get(ident)
        return node if node is not None and node.state == state else None

    def said(self, kind: RecordKind, who: str = "", path: Path = "", since: Ms = 0.0) -> list[ProcessRecord]:
        """Records of this run, oldest first. ``path`` and ``who`` are optional filters."""
        return [
            record
            for record in self.records
            if record.kind == kind and who in ("", record.who) and path in ("", record.path) and record.at >= since
        ]

    async def until(self, what: str, question: Callable[[], Found | None], within: float) -> Found:
        """Check again and again until the answer is true. After ``within`` seconds raise `NotSo` with the text
        ``what``."""
        deadline = time.monotonic() + within * self.scale
        while True:
            found = question()
            if found:
                return found
            if time.monotonic() > deadline:
                raise NotSo(f"Timed out after {within * self.scale:g} s waiting until {what}.")
            await asyncio.sleep(LOOK)

    # ── acting ──────────────────────────────────────────────────────────────

    async def act(self, method: str, /, **params: Any) -> dict[str, Any]:
        """Do what a person could do; raise `Denied` if it is refused.

        A fault lasts until the scenario ends it, however long the class talks. Only if no bridge is left to do that, it
        ends by itself after an hour.

        An action that has started is not interrupted when the run is cancelled, because half an action could not be
        undone.
        """
        if method in EXPIRING_KINDS:
            params.setdefault("seconds", MAX_FAULT_SECONDS)
        doing = asyncio.ensure_future(self.around.answer(Call(0, method, params, self.by)))
        try:
            result = await asyncio.shield(doing)
        except asyncio.CancelledError:
            await asyncio.wait([doing])
            raise
        if result.problem is not None:
            raise Denied(result.problem.code, f"{method} was refused: {result.problem.message}")
        return result.value or {}

    async def refusal(self, method: str, /, **params: Any) -> str:
        """The code with which ``method`` is refused; '' if it is not refused."""
        try:
            await self.act(method, **params)
        except Denied as denied:
            return denied.code
        return ""

    async def create(self, path: Path, data: bytes = b"", **more: Any) -> WriteResult:
        return await self._ask(WriteResult, "znode.create", path=path, data=_base64(data), **more)

    async def set(self, path: Path, data: bytes, version: int = -1) -> WriteResult:
        return await self._ask(WriteResult, "znode.set", path=path, data=_base64(data), version=version)

    async def delete(self, path: Path, version: int = -1) -> WriteResult:
        return await self._ask(WriteResult, "znode.delete", path=path, version=version)

    async def read(self, path: Path) -> ZnodeContents:
        """The current state of a znode."""
        return await self._ask(ZnodeContents, "znode.read", path=path)

    async def _ask(self, answer: type[Value], method: str, /, **params: Any) -> Value:
        return msgspec.convert(await self.act(method, **params), answer)


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode()


PAUSE = 2.0
"""Seconds between two steps, so that people can follow."""


_MARKUP = re.compile(
    r" \[(?P<event>\w+) (?P<subject>[^]]+)\]"
    r"|<(?P<text>(?P<node>node-\d+)|[Ss]erver (?P<server>\d+)|(?P<znode>/[^<>]*)|(?P<other>[^<>]+))>"
)


class StepResult:
    """Set ``words`` to the result of the step. It is the headline for the class until the next result, so it needs no
    other text to be understood. The last one also stays when everything has been put back, so it tells what was.

    The result can contain markup. '<node-3>', '<server 2>' and '</election>' refer to a node, a server and a znode.
    '[process_killed node-3]' refers to an event by its tag and its process or path, and is shown as a numeral.
    '[watch_fired /election/c_1]' matches all watches on that znode, and '[client_suspended *]' matches all clients.
    """

    def __init__(self, at: Ms) -> None:
        self.at = at
        self.words = ""


class Question(msgspec.Struct, frozen=True):
    """For the class, before a step shows the answer. Wrong ``options`` are mistakes that people make. ``why``: why the
    right one is right. Words in braces are names and numbers, which the run fills in.

    As soon as it happens, only the last sentence of ``text`` is shown. So it must be clear by itself, and still be
    true."""

    text: str
    options: tuple[str, ...]
    why: str


def shuffled(question: str, options: Collection[str]) -> list[str]:
    """The ``options`` in an order that depends on the words alone, so their places do not tell which one is right."""
    return sorted(options, key=lambda option: hashlib.sha256(f"{question}\n{option}".encode()).digest())


class Script:
    """``tell(play)`` is called with the whole run after each change. With ``slow`` it pauses between steps."""

    def __init__(
        self,
        world: World,
        play: ScenarioRun,
        tell: Callable[[ScenarioRun], None],
        questions: Sequence[Question] = (),
        *,
        slow: bool = False,
    ) -> None:
        self.world = world
        self.play = play
        self.slow = slow
        self._tell = tell
        self._questions = questions

    @contextlib.asynccontextmanager
    async def step(self, words: str) -> AsyncIterator[StepResult]:
        """One step. It is shown as running, and then as done with its duration, or as failed."""
        await self.pause()
        at = self.world.now
        place = len(self.play.steps)
        told = StepResult(at)
        self._change(steps=[*self.play.steps, Step(words, at)])
        state = "failed"
        try:
            yield told
            state = "done"
        finally:
            ms = round(self.world.now - at, 1)
            steps = list(self.play.steps)
            text, spans = result_of(told.words)
            steps[place] = msgspec.structs.replace(steps[place], state=state, duration_ms=ms, result=text, spans=spans)
            self._change(steps=steps)

    async def pause(self) -> None:
        """Give people time to read the last step. If it has answered a question, the lecturer says when to go on. After
        a question the next step begins at once, because they have read the last one before it."""
        place = len(self.play.steps)
        if not place or any(asked.step == place for asked in self.play.questions):
            return
        if not await self.world.around.seen() and self.slow:
            await asyncio.sleep(PAUSE)

    async def ask(self, **names: object) -> None:
        """Ask the next question of the scenario. ``names``: what its words in braces stand for. Returns when the class
        has answered, or at once if nobody is there."""
        await self.pause()
        question = self._questions[len(self.play.questions)]
        words = question.text.format(**names)
        options = shuffled(words, {option.format(**names) for option in question.options})
        asked = ScenarioQuestion(words, options, self.world.now, len(self.play.steps))
        self._change(questions=[*self.play.questions, asked])
        await self.world.around.answers(asked)

    def fact(
        self, words: str, expected: object, found: object, holds: bool | None = None, answer: object = None
    ) -> None:
        """A check. By default it passes if both values are equal; ``holds`` overrides this. ``answer``: what
        is right of the last question's options, as it was found. If the check fails, the question stays open."""
        so = expected == found if holds is None else holds
        fact = Check(words, str(expected), str(found), so, self.world.now, self._place)
        self._change(checks=[*self.play.checks, fact])
        if answer is None or not so:
            return
        *others, asked = self.play.questions
        right, why = asked.options.index(str(answer)), self._questions[len(others)].why
        self._change(questions=[*others, msgspec.structs.replace(asked, correct=right, explanation=why)])

    def show(self, group: Path) -> None:
        """From now on, the figure shows this group, as soon as it exists."""
        self._change(group=group)

    def wrote(self, by: str, token: Hex, verdict: Literal["", "accepted", "refused"] = "") -> None:
        """From now on, the figure shows the storage outside ZooKeeper, and the last write of each node."""
        others = [write for write in self.play.writes if write.node != by]
        self._change(writes=[*others, Write(by, token, verdict)])

    def brief(self, at: Ms) -> None:
        """The main moment began ``at``, and was too short to be seen. The page offers to go through it slowly."""
        self._change(highlight_at=at)

    def table(self, title: str, head: Sequence[str], rows: Sequence[Sequence[object]], *, shown: bool = False) -> None:
        """Add a table, or replace the one with this title. ``shown``: in place of the figure, from now on."""
        cells = [[str(cell) for cell in row] for row in rows]
        others = [table for table in self.play.tables if table.title != title]
        self._change(tables=[*others, Table(title, list(head), cells, self._place, shown)])

    @property
    def _place(self) -> int:
        return max(len(self.play.steps) - 1, 0)

    def end(self, **what: object) -> None:
        self._change(**what)

    def _change(self, **what: object) -> None:
        self.play = msgspec.structs.replace(self.play, **what)
        self._tell(self.play)


def result_of(markup: str) -> tuple[str, list[ResultSpan]]:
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


def seconds(ms: float) -> str:
    """A duration for sentences: '12 ms', '4.2 s'."""
    return f"{ms:.0f} ms" if ms < 1_000 else f"{ms / 1_000:.1f} s"


def count(number: int, noun: str) -> str:
    """'1 node', '3 nodes', '2 watches'."""
    plural = f"{noun}es" if noun.endswith(("s", "ch")) else f"{noun}s"
    return f"{number} {noun if number == 1 else plural}"


class Scenario(msgspec.Struct, frozen=True):
    """A scenario: its name, what it shows, what it needs, and its script.

    ``sizes``: possible numbers of servers; empty if all are possible. ``nodes``: how many must be alive.
    ``questions``: in the order in which the script asks them.
    """

    name: str
    title: str
    shows: str
    play: Callable[[Script], Awaitable[None]]
    questions: tuple[Question, ...]
    sizes: tuple[int, ...] = ()
    nodes: int = 0

    @property
    def needs(self) -> str:
        """What it needs, in words."""
        servers = "any number of servers"
        if self.sizes == (1,):
            servers = "one server"
        elif self.sizes:
            servers = " or ".join(map(str, self.sizes)) + " servers"
        return f"{servers} and at least {count(self.nodes, 'node')}" if self.nodes else servers

    def fits(self, servers: int) -> bool:
        """Whether it can run with this number of servers. True if the number is not known yet."""
        return not servers or not self.sizes or servers in self.sizes

    @property
    def commands(self) -> list[str]:
        """How to start a lab with the right number of servers: with a page, and without."""
        return [f"{CLI_COMMAND} demo --servers {self.suits}", f"{CLI_COMMAND} scenario {self.name}"]

    @property
    def suits(self) -> int:
        """The number of servers with which it starts its own lab."""
        return 3 if not self.sizes or 3 in self.sizes else self.sizes[0]


# The lab's nodes in scenarios: who is in line, who wakes up, and how long this takes.

PATIENCE = 15.0
"""Seconds to wait for something that needs a session timeout."""

SOON = 5.0
"""Seconds to wait for everything else."""

AT_ONCE = 500.0
"""ms in which a new leader must lead after the old one closed its session."""


class Line(msgspec.Struct, frozen=True):
    """The nodes of a group in the order of their candidates: the first leads."""

    nodes: tuple[Node, ...]

    @property
    def leader(self) -> Node:
        return self.nodes[0]

    @property
    def heir(self) -> Node:
        return self.nodes[1]

    def but(self, *gone: Node) -> list[Node]:
        ids = {node.id for node in gone}
        return [node for node in self.nodes if node.id not in ids]


class Succession(msgspec.Struct, frozen=True):
    """What followed the end of a leader. Times are in ms, by the nodes' own clocks. ``detect``: from the end to the
    first watch that fired. ``elect``: from then until the new leader knew that it leads."""

    woken: tuple[ProcessRecord, ...]
    detect: float
    elect: float
    leader: str


def line(world: World, group: Path = CHAIN.election, least: int = 2) -> Line:
    """The nodes in line. Raise `NotSo` if there are fewer than ``least``."""
    nodes = tuple(node for node in world.nodes("alive", group=group) if node.place is not None)
    if len(nodes) < least:
        raise NotSo(f"The scenario needs {least} candidates, but the election has {len(nodes)}.")
    if not nodes[0].leads:
        raise NotSo("The election has no leader.")
    return Line(nodes)


async def succession(world: World, before: Line, end: Ms, woken: int = 1) -> Succession:
    """Wait until all other nodes know the leader that came after ``before.leader``, which ended at ``end``, and until
    ``woken`` nodes have said that their watch on its candidate fired.

    In a herd, a node can hear from the new leader before its own watch fires. If fewer nodes say this in time, the
    result has fewer.
    """
    fell = before.leader
    left = {node.id for node in before.but(fell)}

    def elected() -> ProcessRecord | None:
        found = [record for record in world.said("elected", since=end) if record.who in left]
        return found[0] if found else None

    new = await world.until(f"another node takes over from {fell.name}", elected, PATIENCE)
    if not world.said("fired", new.who, fell.znode):
        chain = f"its watch on {fell.znode} did not fire, and {before.heir.name} was next in line"
        raise NotSo(f"{new.who} is the leader, but {chain}.")
    await world.until(
        f"all {len(left)} other nodes acknowledge {new.who} as the leader",
        lambda: {record.who for record in world.said("acknowledged", path=new.path)} >= left - _ended(world),
        SOON,
    )

    def awake() -> list[ProcessRecord]:
        return [record for record in world.said("fired", path=fell.znode, since=end) if record.who in left]

    with contextlib.suppress(NotSo):
        await world.until("all watchers report the event", lambda: len(awake()) >= woken, SOON)
    first = min(record.at for record in awake())
    return Succession(tuple(awake()), round(first - end, 1), round(new.at - first, 1), new.who)


def _ended(world: World) -> set[str]:
    return {record.who for record in world.said("exited")}


async def exit_of(world: World, node: Node) -> Ms:
    """When the node's process ended."""
    record = await world.until(f"{node.name} exits", lambda: world.said("exited", node.id), SOON)
    return record[-1].at


def window(world: World, node: Node) -> tuple[float, float]:
    """How long the znodes of a node stay after the end of its process: the shortest and the longest time in ms.

    A client sends something after a third of the timeout at the latest, so at least two thirds are left. The ensemble's
    leader ends sessions once in a tick, and hears about the clients of other servers every half tick.
    """
    return node.timeout * 2 / 3, node.timeout + 1.5 * world.around.tick


def in_window(world: World, node: Node, ms: float) -> bool:
    """Whether ``ms`` is in this window, with some time for the processes themselves."""
    low, high = window(world, node)
    return low - 50 * world.scale <= ms <= high + 400 * world.scale


def spelled(bounds: tuple[float, float]) -> str:
    return f"{bounds[0] / 1000:.1f} to {bounds[1] / 1000:.1f} s"


Kind = Literal["exists", "getData", "getChildren"]

TYPES: dict[Kind, int] = {"exists": 3, "getData": 4, "getChildren": 8}

CONNECTED = 10.0
"""Seconds until a client has a session."""


class Watching(msgspec.Struct, frozen=True):
    """A read that leaves a watch. The reply is the raw body; use `version_of` to read it."""

    kind: Kind
    path: Path
    watch: bool = True

    @property
    def type(self) -> int:
        return TYPES[self.kind]

    def serialize(self) -> bytes:
        return encode_string(self.path) + (b"\1" if self.watch else b"\0")

    def deserialize(self, body: bytes, offset: int) -> bytes:
        return body[offset:]


def version_of(reply: bytes) -> int:
    """The version in the reply to getData, which has data, czxid, mzxid, ctime, mtime, version …"""
    after = 4 + max(int.from_bytes(reply[:4], "big", signed=True), 0) + 4 * 8
    return int.from_bytes(reply[after : after + 4], "big", signed=True)


class Watcher:
    """A client that sets watches which fire once, as applications do. ``heard`` has their events, oldest first.
    ``on_event`` is called for each. Use `watcher` to make one."""

    quiet: ClassVar[Callable[[WatchEvent], None]] = lambda event: None

    def __init__(self, session: Session) -> None:
        self.session = session
        self.heard: list[WatchEvent] = []
        self.on_event: Callable[[WatchEvent], None] = Watcher.quiet

    def on_connected(self) -> None:
        """Part of being a listener."""

    def event(self, event: WatchEvent) -> None:
        self.heard.append(event)
        self.on_event(event)

    def on_disconnected(self, reason: str) -> None:
        """Part of being a listener."""

    def on_problem_changed(self) -> None:
        """Part of being a listener."""

    async def watch(self, kind: Kind, path: Path) -> bool:
        """Set a watch; False if the znode does not exist. Only exists can watch a znode that does not exist yet."""
        try:
            await self.session.request(Watching(kind, self.session.hosts.to_absolute(path)))
        except ZooKeeperError as refusal:
            if refusal.code != NO_NODE:
                raise
            return kind == "exists"
        return True

    async def catch_up(self, path: Path) -> None:
        """Return when this client has seen everything that was done before. Events come before replies that show their
        effects. So an event that has not come by then will never come."""
        await self.session.request(Sync(self.session.hosts.to_absolute(path)))
        with contextlib.suppress(ZooKeeperError):
            await self.session.request(Watching("exists", self.session.hosts.to_absolute(path), watch=False))


@contextlib.asynccontextmanager
async def watcher(world: World) -> AsyncIterator[Watcher]:
    """A client with its own session, which is closed at the end."""
    session: Any = world.around.session()
    client = Watcher(session)
    session.listener = client
    running = asyncio.create_task(session.run())
    try:
        await world.until("the test client connects", lambda: session.connected, CONNECTED)
        yield client
    except (ZooKeeperError, TimeoutError) as error:
        raise NotSo(f"The test client could not connect: {error or 'timed out'}.") from None
    finally:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(2.0):
                await asyncio.shield(asyncio.ensure_future(session.close()))
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
