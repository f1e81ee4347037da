"""Topic ``scenario``: what a lab can show to a class, and how the current run goes. Also its calls."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Hex, Message, Ms, Path, Request

StepState = Literal["running", "done", "failed"]
PlayState = Literal["running", "holding", "resetting", "passed", "failed", "cancelled"]
Ending = Literal["passed", "failed", "cancelled"]


class Run(Request, frozen=True):
    """``scenario.run``. Value: `Begun`. Refused while one runs or holds, or while anything of the lab is broken."""

    name: str
    hold: bool = False
    """Whether its end is left standing, for ten minutes at the most, before everything is put back."""
    slow: bool = False
    """Whether it pauses between its steps, so that people can follow."""


class Cancel(Request, frozen=True):
    """``scenario.cancel``: end the run that is under way and put everything back. Value: `Begun`."""

    name: str = ""
    """Which one is thought to run; refused where it is another."""


class PutBack(Request, frozen=True):
    """``scenario.reset``: the end was looked at for long enough. Value: `Begun`. Refused where none holds."""

    name: str = ""
    """Which one is thought to hold; refused where it is another."""


class Begun(Message, frozen=True):
    """``run`` names one run; topic ``scenario`` tells the rest."""

    run: str


class Scenario(Message, frozen=True):
    """One of those that there are."""

    name: str
    title: str
    description: str
    """What a class sees."""
    requirements: str
    """What the lab must have."""
    blocked_reason: str = ""
    """Why it cannot run now."""
    commands: list[str] = []
    """What to type in a terminal, if this lab has the wrong number of servers: for a lab with a page, and for one
    without."""


class ResultSpan(Message, frozen=True):
    """A piece of a step's result: text, a reference to a node, server or znode, or an event's numeral."""

    text: str = ""
    kind: Literal["text", "node", "server", "znode", "event"] = "text"
    ref: str = ""
    """An ID or a path. For an event, '*' matches every process."""
    event: str = ""
    """The tag of the event type, such as 'process_killed'."""


class Step(Message, frozen=True):
    """Something that the run did or waited for."""

    description: str
    at: Ms
    state: StepState = "running"
    duration_ms: float | None = None
    """How long it took."""
    result: str = ""
    """The result, with measured times. It is also the headline of the story."""
    spans: list[ResultSpan] = []
    """The same result as structured spans."""


class Check(Message, frozen=True):
    """Something that must be so if the scenario is understood, as it was found on the topics that pages show."""

    description: str
    expected: str
    actual: str
    passed: bool
    at: Ms
    step: int
    """The number of the step in which it was checked, from 0."""


class Table(Message, frozen=True):
    """Several findings side by side. Each row has as many cells as ``columns``."""

    title: str
    columns: list[str]
    rows: list[list[str]]
    step: int
    """The number of its step, from 0."""
    shown: bool = False
    """Whether the scenario is about it. Then it takes the place of the figure."""


class Write(Message, frozen=True):
    """The last write of a node to the storage outside ZooKeeper."""

    node: str
    """The id of the node."""
    token: Hex
    """Its fencing token."""
    verdict: Literal["", "accepted", "refused"] = ""
    """What the storage did with it; '' if it has not said so during this run."""


class ScenarioQuestion(Message, frozen=True):
    """A question to the class, before a step shows the answer."""

    text: str
    options: list[str]
    at: Ms
    step: int
    """The number of the step that follows, from 0."""
    correct: int | None = None
    """The number of the right option, from 0. None until the scenario has checked it."""
    explanation: str = ""
    """Why it is right. '' until then."""


class ScenarioRun(Message, frozen=True):
    """A run: the one under way, or the last one."""

    run: str
    name: str
    title: str
    state: PlayState
    user: str
    started_at: Ms
    steps: list[Step] = []
    checks: list[Check] = []
    tables: list[Table] = []
    questions: list[ScenarioQuestion] = []
    ended_at: Ms | None = None
    message: str = ""
    """How it ended, and why. While it holds: the result of its checks."""
    until: Ms | None = None
    """When everything is put back, if it holds."""
    group: Path = ""
    """The group that it is about now; '' for the usual one. The figure shows this group until the run ends."""
    writes: list[Write] = []
    """If the scenario is about the storage outside ZooKeeper: who writes to it. The figure then shows it."""
    highlight_at: Ms | None = None
    """When its main moment began, if that was too short to be seen."""


class FinishedRun(Message, frozen=True):
    """A run that is over."""

    run: str
    name: str
    title: str
    state: Ending
    user: str
    started_at: Ms
    ended_at: Ms
    message: str = ""


class Scenarios(Message, frozen=True):
    """``order`` has the names of ``available`` in the order of the course; ``past`` the last 20 runs, newest first."""

    available: dict[str, Scenario]
    order: list[str]
    current: ScenarioRun | None = None
    past: list[FinishedRun] = []
