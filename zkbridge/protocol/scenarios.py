"""Messages for the ``scenario`` topic and its commands."""

from __future__ import annotations

from typing import Annotated, Literal

from msgspec import Meta

from zkbridge.protocol.base import Actor, Exported, Hex, Message, Ms, Path, Request, full_match
from zkbridge.protocol.ensemble import Ensemble
from zkbridge.protocol.groups import Diagram
from zkbridge.protocol.message_diagram import MessageDiagram

RunState = Literal["running", "resetting", "passed", "failed", "canceled"]
RunOutcome = Literal["passed", "failed", "canceled"]

ScenarioName = Annotated[str, full_match("([a-z]+(-[a-z]+)*)?"), Meta(max_length=40)]


class RunScenario(Request, frozen=True):
    """``scenario.run``: start a scenario and show its first step. Fails during another run or a fault."""

    name: ScenarioName
    session: Hex = ""
    """The traced client that the scenario ``my-client`` tests."""
    actor: Actor = ""


class ShowStep(Request, frozen=True):
    """``scenario.step``: go back to a step, or on to the next. Only a step that is new can change the lab."""

    number: Annotated[int, Meta(ge=1)]
    """The step to show. It can be at most one more than the highest that has been shown."""
    name: ScenarioName = ""
    """If set, the command fails unless the current scenario has this name."""


class ScenarioTarget(Request, frozen=True):
    """``scenario.reset``: end the run at any step, and reset the lab."""

    name: ScenarioName = ""
    """If set, the command fails unless the current scenario has this name."""


class RunReference(Message, frozen=True):
    """The ID of the affected run. The ``scenario`` topic reports its progress."""

    run: str


class Scenario(Message, frozen=True):
    """An available scenario."""

    name: Exported[str]
    title: Exported[str]
    description: Exported[str]
    """The experiment, without its outcome."""
    blocked_reason: Exported[str] = ""
    """Why the scenario cannot run now. Empty if it can."""
    required_servers: Exported[int | None] = None
    """The number of servers to bring this lab to, if it has an unsuitable number and can be resized."""
    missing_nodes: Exported[int] = 0
    """How many nodes must be added."""
    heading: Exported[str] = ""
    """The part of the course that it belongs to. Empty for ``my-client``."""


class ScenarioCheck(Message, frozen=True):
    """An assertion of the scenario about ZooKeeper's behavior."""

    description: Exported[str]
    expected: Exported[str]
    actual: Exported[str]
    passed: Exported[bool]


class ScenarioTable(Message, frozen=True):
    """A table of results. Each row has one cell per column."""

    title: Exported[str]
    columns: Exported[list[str]]
    rows: Exported[list[list[str]]]


class FencedWrite(Message, frozen=True):
    """A lab node's most recent write to the simulated storage service, which checks fencing tokens."""

    node: Exported[str]
    """The ID of the node."""
    token: Exported[Hex]
    """The fencing token that the node sent, which is the czxid of its candidate znode."""
    sequence_number: Exported[int | None] = None
    """The sequence number of that znode. It is a short label for the token, because both have the same order."""
    verdict: Exported[Literal["", "accepted", "refused"]] = ""
    """The storage's response. Empty if there was none during this run."""


class PicturedZnode(Message, frozen=True):
    """A znode in a picture, with the client whose session owns it."""

    path: Exported[Path]
    label: Exported[str]
    """What matters about the znode: its type, or the address that it holds."""
    state: Exported[Literal["exists", "deleted", "rejected"]] = "exists"
    owner: Exported[str] = ""
    """The owner's name. Empty for a persistent znode."""
    owner_state: Exported[Literal["connected", "disconnected", "killed", "ended"]] = "connected"
    """The session is still open unless this is ``ended``."""
    is_reachable: Exported[bool | None] = None
    """Whether a client could connect to the address. None if it did not try."""


class Picture(Message, frozen=True):
    """What a step shows, as it was recorded. Only the parts that the step needs are set."""

    at: Exported[Ms]
    diagram: Exported[Diagram | None] = None
    ensemble: Exported[Ensemble | None] = None
    """The servers to draw below ``diagram``."""
    writes: Exported[list[FencedWrite]] = []
    """The writes to the storage to draw below ``diagram``."""
    messages: Exported[MessageDiagram | None] = None
    znodes: Exported[list[PicturedZnode]] = []
    table: Exported[ScenarioTable | None] = None


class ScenarioQuestion(Message, frozen=True):
    """A prediction. One step asks for it, and a later one repeats it with the answer."""

    number: Exported[int]
    """Counts the run's questions, starting at 1."""
    text: Exported[str]
    options: Exported[list[str]]
    correct: Exported[int | None] = None
    """The zero-based index of the correct option. None in the step that asks."""
    explanation: Exported[str] = ""
    votes: Exported[list[int]] = []
    """The class's votes for each option. Empty in the step that asks, and if nobody voted."""


class Step(Message, frozen=True):
    """One sentence, and the picture that was recorded at that moment."""

    number: Exported[int]
    """Counts the run's steps, starting at 1."""
    kind: Exported[Literal["statement", "question", "answer", "conclusion", "failure"]]
    """The last step of a run is a ``conclusion`` or a ``failure``."""
    text: Exported[str]
    picture: Exported[Picture]
    question: Exported[ScenarioQuestion | None] = None
    checks: Exported[list[ScenarioCheck]] = []
    definitions: Exported[str] = ""
    """Explains the terms that the course has not used before. Each is between asterisks."""

    @property
    def is_last(self) -> bool:
        return self.kind in ("conclusion", "failure")


class ScenarioRun(Message, frozen=True):
    """The run in progress, or the most recent run if none is in progress."""

    run: Exported[str]
    name: Exported[str]
    title: Exported[str]
    state: Exported[RunState]
    """``passed`` and ``failed`` refer to the checks, not to anyone's answers."""
    user: Exported[str]
    started_at: Exported[Ms]
    step: Exported[Step | None] = None
    """The step that everyone sees. Later steps are not published, so they cannot give away an answer."""
    activity: Exported[str] = ""
    """What the scenario is doing, while the next step has been requested but not yet recorded."""
    ended_at: Exported[Ms | None] = None
    message: Exported[str] = ""
    """The reason for the run's outcome."""


class FinishedRun(Message, frozen=True):
    """A finished run."""

    run: Exported[str]
    name: Exported[str]
    title: Exported[str]
    state: Exported[RunOutcome]
    user: Exported[str]
    started_at: Exported[Ms]
    ended_at: Exported[Ms]
    message: Exported[str] = ""
    session: Exported[Hex] = ""
    """The last session of the client that ``my-client`` tested."""


class Scenarios(Message, frozen=True):
    """The value of the ``scenario`` topic."""

    available: Exported[dict[str, Scenario]]
    order: Exported[list[str]]
    """The keys of ``available`` in teaching order."""
    current: Exported[ScenarioRun | None] = None
    past: Exported[list[FinishedRun]] = []
    """The last 100 runs, newest first."""
