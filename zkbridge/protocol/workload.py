"""Topic ``workload``: tasks that a leader gives to its workers. Also its calls."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Message, Ms, Request


class Worker(Message, frozen=True):
    """Whoever has, or had, tasks before it, by its entry in the registry."""

    node: str = ""
    """The id of the node on the stage, if that is known."""
    queue: int = 0
    """Tasks that wait for it."""
    done: int = 0
    """Results from it that Zooscope has seen."""
    rate: float = 0.0
    """Results a second, over the last 5 s."""
    gone: bool = False
    """Its entry is gone. The leader must give its tasks to others."""


class Violation(Message, frozen=True):
    """A task that was not in exactly one place for longer than reading takes."""

    task: int
    kind: Literal["lost", "double", "twice"]
    """``lost``: it is nowhere; ``double``: it is in two places; ``twice``: it has more than one result."""
    at: Ms


class Workload(Message, frozen=True):
    """``state``: '' without a workload, then ``creating``, ``finishing`` (all tasks exist) and ``done``.
    Updated at most twice per second."""

    state: Literal["", "creating", "finishing", "done"]
    stopped: bool = False
    """Whether it was stopped before all tasks were created."""
    tasks: int = 0
    """How many tasks were requested."""
    target_rate: int = 0
    """Tasks to create in a second; 0: as fast as possible."""
    work: int = 0
    """ms that a task takes."""
    created: int = 0
    waiting: int = 0
    assigned: int = 0
    done: int = 0
    reassigned: int = 0
    """Tasks that were given to another worker because the first one had died."""
    oldest: Ms | None = None
    """Since when the oldest waiting task has waited."""
    rate: float = 0.0
    """Results a second, over the last 5 s."""
    rates: list[int] = []
    """Results in each of the last 60 s, oldest first; empty if there were none."""
    workers: dict[str, Worker] = {}
    """The workers, by the name of their entry in the registry."""
    checked: int = 0
    """Tasks whose place is known."""
    violations: list[Violation] = []
    """The first 20 violations."""
    violation_count: int = 0
    """How many violations there are."""


class Start(Request, frozen=True):
    """What a workload is to be: ``tasks`` as fast as they are taken, or ``rate`` a second for ``seconds``; each takes
    ``work`` ms."""

    tasks: int = 0
    rate: int = 0
    seconds: int = 60
    work: int = 20


class Stop(Request, frozen=True):
    """Nothing more is to be said."""


class Started(Message, frozen=True):
    """How many tasks will be made, and the number of the first."""

    tasks: int
    first: int


class Stopped(Message, frozen=True):
    """How many tasks had been made; after ``workload.clear``, how many znodes were deleted."""

    tasks: int = 0
    deleted: int = 0
