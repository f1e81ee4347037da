"""The ``workload`` topic and its commands: the lab's master-worker demonstration."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Message, Ms, Request


class Worker(Message, frozen=True):
    """A current or former worker, identified by its registry entry."""

    node: str = ""
    """The ID of its node in the diagram, if that is known."""
    queue: int = 0
    """The number of tasks in the worker's queue."""
    done: int = 0
    """The number of results from this worker that Zooscope has seen."""
    rate: float = 0.0
    """Results per second over the last 5 s."""
    gone: bool = False
    """Whether the worker's registry entry was deleted, so that the leader must reassign its tasks."""


class Violation(Message, frozen=True):
    """A task that broke the rule that each task is in exactly one location and is completed only once.

    Anomalies that are short enough to be explained by a read delay are not reported.
    """

    task: int
    kind: Literal["lost", "double", "twice"]
    """What went wrong.

    Values:
        lost: The task is in no location.
        double: The task is in two locations at once.
        twice: The task was completed more than once.
    """
    at: Ms


class Workload(Message, frozen=True):
    """The workload's progress, updated at most twice per second.

    ``state`` is empty if there is no workload. It then goes through ``creating``, ``finishing`` (all tasks have been
    created) and ``done``.
    """

    state: Literal["", "creating", "finishing", "done"]
    stopped: bool = False
    """Whether the workload was stopped before all tasks were created."""
    tasks: int = 0
    """How many tasks were requested."""
    target_rate: int = 0
    """Tasks to create per second, or 0 for no limit."""
    work: int = 0
    """The duration of a task in ms."""
    created: int = 0
    waiting: int = 0
    assigned: int = 0
    done: int = 0
    reassigned: int = 0
    """The number of tasks that were reassigned because their worker failed."""
    oldest: Ms | None = None
    """When the oldest waiting task was created."""
    rate: float = 0.0
    """Results per second over the last 5 s."""
    rates: list[int] = []
    """Results in each of the last 60 s, oldest first; empty if there were none."""
    workers: dict[str, Worker] = {}
    """The workers, by the name of their entry in the registry."""
    checked: int = 0
    """The number of tasks whose location is known."""
    violations: list[Violation] = []
    """The first 20 violations."""
    violation_count: int = 0


class StartWorkload(Request, frozen=True):
    """Create ``tasks`` tasks as fast as possible, or ``rate`` per second for ``seconds``. Each takes ``work`` ms."""

    tasks: int = 0
    rate: int = 0
    seconds: int = 60
    work: int = 20


class StopWorkload(Request, frozen=True):
    """Parameters of ``workload.stop`` and ``workload.clear``."""


class WorkloadStarted(Message, frozen=True):
    """The number of tasks that will be created, and the ID of the first."""

    tasks: int
    first: int


class WorkloadStopped(Message, frozen=True):
    """The number of tasks that were created and, for ``workload.clear``, the number of deleted znodes."""

    tasks: int = 0
    deleted: int = 0
