"""The parts of a workload: places in the tree, the order, the ledger, and who gets which task. Pure.

A task is one znode that moves: /tasks/task-N (waiting), /assign/<worker>/task-N (assigned), /status/task-N (done). Each
move is one transaction, so a task is always in exactly one place. docs/teaching/workload.md explains this.
"""

from __future__ import annotations

import heapq
import re
from bisect import bisect_right
from collections.abc import Iterable, Mapping, Sequence
from typing import Literal, TypeVar

import msgspec

TASKS, ASSIGN, STATUS = "/tasks", "/assign", "/status"
ROOTS = (TASKS, ASSIGN, STATUS)
TASK = "task-"

MOST_TASKS, MOST_RATE, MOST_SECONDS, MOST_WORK = 100_000, 2_000, 600, 60_000
"""Limits of one workload: tasks, tasks a second, seconds in which they are created, and ms for a task."""
DEPTH = 24
"""Tasks that a worker can have at a time."""
KEPT = 500
"""Results that stay in the tree as znodes. Older ones are only in the ledger."""

Span = tuple[int, int]
"""The numbers of some tasks, from the first to the last."""

T = TypeVar("T", bound=msgspec.Struct)

_NUMBER = re.compile(r"task-(\d{10})$")


class Order(msgspec.Struct, frozen=True, omit_defaults=True):
    """What was requested: the data of /tasks, as JSON. ``state`` is '' after everything was cleared."""

    run: str = ""
    first: int = 0
    """The number of its first task. Numbers continue from the last workload, so that none is used twice."""
    tasks: int = 0
    rate: int = 0
    """Tasks created in a second; 0: as fast as possible."""
    work: int = 0
    """ms that a task takes."""
    state: Literal["", "creating", "stopped"] = ""
    """``stopped``: no more tasks are created, but existing ones are done."""


class Task(msgspec.Struct, frozen=True, omit_defaults=True):
    """The data of a task's znode, JSON."""

    work: int = 0


class Reassignments(msgspec.Struct, frozen=True):
    """The data of /assign, as JSON: how many tasks were given to another worker because the first one had died."""

    again: int = 0


class Ledger(msgspec.Struct, frozen=True):
    """The data of /status, as JSON: finished tasks whose results are no longer in the tree. ``done`` is their number.
    It comes first, so that it can be read even if the rest is cut off."""

    done: int = 0
    twice: int = 0
    """How often a task came that was already in the ledger. It must be 0."""
    spans: list[Span] = []

    def with_numbers(self, numbers: Iterable[int]) -> Ledger:
        """This ledger with ``numbers`` added."""
        entered = list(numbers)
        fresh = {number for number in entered if not self.has(number)}
        merged: list[Span] = []
        for low, high in sorted([*self.spans, *((number, number) for number in fresh)]):
            if merged and low == merged[-1][1] + 1:
                merged[-1] = (merged[-1][0], high)
            else:
                merged.append((low, high))
        return Ledger(self.done + len(fresh), self.twice + len(entered) - len(fresh), merged)

    def has(self, number: int) -> bool:
        at = bisect_right(self.spans, number, key=lambda span: span[0]) - 1
        return at >= 0 and number <= self.spans[at][1]


class Result(msgspec.Struct, frozen=True):
    """The data of /status/task-N, as JSON: which node did it, and its entry in the registry."""

    node: str = ""
    entry: str = ""


def number_of(name: str) -> int | None:
    """The number of the task with this name; None if it is not a task."""
    found = _NUMBER.match(name)
    return int(found.group(1)) if found else None


def in_order(names: Iterable[str]) -> list[str]:
    """The tasks among ``names``, lowest number first. They have ten digits, so names sort like numbers."""
    return sorted(name for name in names if _NUMBER.match(name))


def hand_out(tasks: Sequence[str], queues: Mapping[str, int], depth: int | None = None) -> dict[str, list[str]]:
    """Decide who gets which of ``tasks``. Each task goes to the worker with the fewest tasks. ``queues`` has the number
    of tasks of each worker. Nobody gets more than ``depth``, so some tasks may be left."""
    order = [(length, worker) for worker, length in queues.items()]
    heapq.heapify(order)
    given: dict[str, list[str]] = {}
    for task in tasks:
        if not order or depth is not None and order[0][0] >= depth:
            break
        length, worker = order[0]
        given.setdefault(worker, []).append(task)
        heapq.heapreplace(order, (length + 1, worker))
    return given


def read(data: bytes, kind: type[T]) -> T:
    """The value in ``data``, or the default if somebody else wrote something different."""
    try:
        return msgspec.json.decode(data, type=kind) if data else kind()
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return kind()


def write(value: msgspec.Struct) -> bytes:
    return msgspec.json.encode(value)
