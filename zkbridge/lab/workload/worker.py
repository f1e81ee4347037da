"""The part of a node in the workload. It leads, works, or does nothing.

This has its own thread, which waits while there is no workload. So the election and the registry never wait for a task.
"""

from __future__ import annotations

import json
import logging
import os
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any, Protocol

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NoNodeError, RolledBackError, RuntimeInconsistency
from kazoo.interfaces import IAsyncResult

from zkbridge.model.workload import (
    ASSIGN_PATH,
    MAX_RESULT_ZNODES,
    MAX_TASKS_PER_WORKER,
    STATUS_PATH,
    TASKS_PATH,
    CompletedTasks,
    Reassignments,
    Task,
    TaskResult,
    WorkloadSpec,
    assign_tasks,
    decode_json,
    encode_json,
    parse_task_number,
    sort_tasks,
)
from zkbridge.model.znode import join, name_of

Operation = tuple[Any, ...]
"""('check', path, version), ('create', path, data), ('delete', path, version) or ('set', path, data, version)."""

LARGEST = 100
"""Operations of one kind in a transaction."""

PATIENCE = 10.0
"""Seconds to wait for an answer. A session would be lost earlier."""


class Rejected(Exception):
    """Raised if the ensemble refused a transaction, so that nothing was done. ``at`` says which operation was wrong,
    and why."""

    def __init__(self, at: int, operation: Operation, error: Exception) -> None:
        super().__init__(f"{operation[0]} {operation[1]}: {error!r}")
        self.at, self.operation, self.error = at, operation, error


class Sent:
    """A transaction that has been sent."""

    def __init__(self, client: KazooClient, operations: list[Operation]) -> None:
        self.operations = operations
        transaction = client.transaction()
        for kind, path, *rest in operations:
            if kind == "check":
                transaction.check(path, *rest)
            elif kind == "create":
                transaction.create(path, *rest)
            elif kind == "delete":
                transaction.delete(path, *rest)
            else:
                transaction.set_data(path, *rest)
        self._answer: IAsyncResult = transaction.commit_async()

    @property
    def ended(self) -> bool:
        return bool(self._answer.ready())

    def settle(self) -> None:
        """Wait for the result. Raise `Rejected` if it was refused, and kazoo's error if the result is not known."""
        for at, result in enumerate(self._answer.get(timeout=PATIENCE)):
            if isinstance(result, Exception) and not isinstance(result, (RolledBackError, RuntimeInconsistency)):
                raise Rejected(at, self.operations[at], result)


def commit(client: KazooClient, *operations: Operation) -> None:
    """Carry out all operations or none. Raises like `Sent.settle`."""
    Sent(client, list(operations)).settle()


BUSY, WAITING = 0.02, 0.2
"""Seconds until the next step: while there is much to do, and while workers work."""

Tell = Callable[..., None]


class NoLongerLeads(Exception):
    """Raised if this node no longer leads, because its candidate is gone. Nothing was done."""


class Master:
    """The work of a leader in the workload. It gives tasks to workers, takes them back from dead workers, and moves old
    results into the ledger.

    Call ``step`` again and again. ``candidate`` is the node's own. ``wake`` is called when a watch fires. ``tell``
    writes a record: kind, path and count.
    """

    def __init__(self, client: KazooClient, candidate: str, wake: Callable[..., None], tell: Tell) -> None:
        self._client, self.candidate, self._wake, self._tell = client, candidate, wake, tell
        self.workers: list[str] = []
        """Names of the registry's entries."""
        self._began = False

    def step(self) -> float | None:
        """Do what is necessary now. Returns the seconds until the next step, or None to wait for a watch. Raises
        `NoLongerLeads` and kazoo's errors."""
        try:
            return self._step(self.workers)
        except Rejected as rejected:
            if rejected.operation[:2] == ("check", self.candidate):
                raise NoLongerLeads(self.candidate) from rejected
            # Something else has changed the znodes, such as a new result. Repeat the step.
            return BUSY

    def _step(self, workers: Sequence[str]) -> float | None:
        client = self._client
        try:
            order = decode_json(client.get(TASKS_PATH, watch=self._wake)[0], WorkloadSpec)
        except NoNodeError:
            return 0.0 if client.exists(TASKS_PATH, watch=self._wake) else None
        if not order.state:
            return None
        waiting = sort_tasks(client.get_children(TASKS_PATH, watch=self._wake))
        queues = self._queues()
        if not self._began:
            self._began = True
            self._tell("inherited", self.candidate, len(waiting) + sum(queues.values()))
        missing = [worker for worker in workers if worker not in queues]
        self._commit([("create", join(ASSIGN_PATH, worker), b"") for worker in missing])
        alive = {worker: queues.get(worker, 0) for worker in workers}
        again = self._take_back([worker for worker in queues if worker not in alive], alive)
        given = self._hand_out(waiting, alive)
        self._fold()
        if given or again:
            return BUSY
        return WAITING if waiting or sum(queues.values()) else None

    def _queues(self) -> dict[str, int]:
        """The number of tasks that each worker still has, including dead workers."""
        names = self._client.get_children(ASSIGN_PATH)
        stats = self._all(self._client.exists_async(join(ASSIGN_PATH, name)) for name in names)
        return {name: stat.numChildren for name, stat in zip(names, stats, strict=True) if stat is not None}

    def _hand_out(self, waiting: Sequence[str], queues: dict[str, int]) -> int:
        given = assign_tasks(waiting, queues, MAX_TASKS_PER_WORKER)
        for worker, tasks in given.items():
            for batch in _batches(tasks):
                self._move(TASKS_PATH, join(ASSIGN_PATH, worker), batch)
            queues[worker] += len(tasks)
        return sum(map(len, given.values()))

    def _take_back(self, dead: Iterable[str], alive: dict[str, int]) -> int:
        """Give the tasks of dead workers to others. While there are no other workers, the tasks stay where they are."""
        total = 0
        for worker in dead:
            place = join(ASSIGN_PATH, worker)
            left = sort_tasks(self._client.get_children(place))
            given = assign_tasks(left, alive)
            for taker, tasks in given.items():
                for batch in _batches(tasks):
                    self._count_again(place, join(ASSIGN_PATH, taker), batch)
                    # One record for each batch. If this is interrupted, the records are still right.
                    self._tell("reassigned", place, len(batch))
                alive[taker] += len(tasks)
                total += len(tasks)
            if not left or given:
                self._commit([("delete", place, -1)])
        return total

    def _count_again(self, here: str, there: str, tasks: Sequence[str]) -> None:
        data, stat = self._client.get(ASSIGN_PATH)
        counted = Reassignments(decode_json(data, Reassignments).again + len(tasks))
        self._move(here, there, tasks, ("set", ASSIGN_PATH, encode_json(counted), stat.version))

    def _move(self, here: str, there: str, tasks: Sequence[str], *more: Operation) -> None:
        """Move tasks in one transaction, so that each task is always in exactly one place."""
        found = self._all(self._client.get_async(join(here, task)) for task in tasks)
        operations: list[Operation] = list(more)
        for task, one in zip(tasks, found, strict=True):
            if one is not None:
                operations.append(("delete", join(here, task), one[1].version))
                operations.append(("create", join(there, task), one[0]))
        self._commit(operations)

    def _fold(self) -> None:
        """Move the oldest results from the tree into the ledger, so that the tree stays small."""
        data, stat = self._client.get(STATUS_PATH)
        if stat.numChildren <= MAX_RESULT_ZNODES:
            return
        oldest = sort_tasks(self._client.get_children(STATUS_PATH))[:-MAX_RESULT_ZNODES][:LARGEST]
        ledger = decode_json(data, CompletedTasks).with_numbers(
            number for name in oldest if (number := parse_task_number(name)) is not None
        )
        self._commit(
            [
                ("set", STATUS_PATH, encode_json(ledger), stat.version),
                *(("delete", join(STATUS_PATH, name), -1) for name in oldest),
            ]
        )

    def _commit(self, operations: list[Operation]) -> None:
        if operations:
            commit(self._client, ("check", self.candidate, -1), *operations)

    def _all(self, asked: Iterable[IAsyncResult]) -> list[Any]:
        """The answers to requests that were sent together. None for a znode that does not exist."""
        answers: list[Any] = []
        for one in list(asked):
            try:
                answers.append(one.get(timeout=PATIENCE))
            except NoNodeError:
                answers.append(None)
        return answers


def _batches(tasks: Sequence[str]) -> Iterable[Sequence[str]]:
    return (tasks[at : at + LARGEST] for at in range(0, len(tasks), LARGEST))


AHEAD = 32
"""Tasks whose data are read at once."""


SLICE = 0.1
"""Seconds of work after which a worker checks whether it is still a worker."""


class Journal(Protocol):
    """Records what happens to a worker's tasks: 'sent', then 'done', 'refused' or 'unknown'."""

    def note(self, what: str, entry: str, tasks: list[str]) -> None: ...


class Worker:
    """The work of a worker in the workload: the tasks under /assign/<its entry>.

    Call ``step`` again and again. ``entry`` is the node's own znode in the registry. ``wake`` is called when a watch
    fires. ``current`` says whether the node is still this worker.
    """

    def __init__(
        self,
        client: KazooClient,
        node: str,
        entry: str,
        wake: Callable[..., None],
        current: Callable[[], bool],
        journal: Journal | None = None,
    ) -> None:
        self._client, self._node, self._entry = client, node, entry
        self._wake, self._current, self._journal = wake, current, journal
        self._place = join(ASSIGN_PATH, name_of(entry))
        self._finished: list[str] = []
        self._sent: list[str] = []
        self._flight: Sent | None = None
        self._refused: set[str] = set()

    def step(self) -> float | None:
        """Do all tasks. Returns 0 to continue at once, or None to wait for a watch. Raises kazoo's errors."""
        try:
            names = self._client.get_children(self._place, watch=self._wake)
        except NoNodeError:
            self._refused.clear()
            return 0.0 if self._client.exists(self._place, watch=self._wake) else None
        tasks = [name for name in sort_tasks(names) if name not in self._refused]
        # results that were lost with a connection are done again, because their tasks are still there
        self._finished = []
        for at in range(0, len(tasks), AHEAD):
            self._do(tasks[at : at + AHEAD])
        self._settle()
        self._send()
        self._settle()
        return 0.0 if tasks else None

    def _do(self, tasks: list[str]) -> None:
        asked = [self._client.get_async(join(self._place, task)) for task in tasks]
        for name, answer in zip(tasks, asked, strict=True):
            if not self._current():
                return
            try:
                task = decode_json(answer.get(timeout=PATIENCE)[0], Task)
            except NoNodeError:
                continue
            self._work(task.work / 1000)
            if not self._current():
                return
            self._finished.append(name)
            # Results that are ready while a transaction is running are sent together in the next one.
            if self._flight is None or self._flight.ended or len(self._finished) >= LARGEST:
                self._settle()
                self._send()

    def _work(self, seconds: float) -> None:
        """A task of the lab only takes time. It ends early if the node is no longer this worker."""
        end = time.monotonic() + seconds
        while self._current() and (left := end - time.monotonic()) > 0:
            time.sleep(min(left, SLICE))

    def operations(self, task: str) -> list[Operation]:
        """The operations that complete ``task``. The result appears in the same transaction that removes the
        assignment."""
        result = encode_json(TaskResult(self._node, name_of(self._entry)))
        return [("delete", join(self._place, task), -1), ("create", join(STATUS_PATH, task), result)]

    def _send(self) -> None:
        self._sent, self._finished = self._finished, []
        if self._sent:
            self._note("sent", self._sent)
            self._flight = self._commit(self._sent)

    def _commit(self, tasks: list[str]) -> Sent:
        operations: list[Operation] = [("check", self._entry, -1)]
        for task in tasks:
            operations += self.operations(task)
        return Sent(self._client, operations)

    def _settle(self) -> None:
        """Wait for the result of the last transaction. If it was refused, try each of its tasks alone."""
        flight, tasks = self._flight, self._sent
        self._flight, self._sent = None, []
        if flight is None:
            return
        if self._end(flight, tasks):
            return
        for task in tasks:
            # If one task was taken away from this worker, the others can still be completed.
            if not self._end(self._commit([task]), [task]):
                self._refused.add(task)
                self._note("refused", [task])

    def _end(self, flight: Sent, tasks: list[str]) -> bool:
        try:
            flight.settle()
        except Rejected:
            return False
        except (KazooException, TimeoutError, self._client.handler.timeout_exception):
            self._note("unknown", tasks)
            raise
        self._note("done", tasks)
        return True

    def _note(self, what: str, tasks: list[str]) -> None:
        if self._journal is not None:
            self._journal.note(what, name_of(self._entry), tasks)


AGAIN = 0.3
"""Seconds until the next attempt, while the ensemble does not answer."""

log = logging.getLogger("tasks")


class FileJournal:
    """A file to which several workers add lines: the node, its entry, and what happened to which tasks."""

    def __init__(self, path: Path | str, node: str) -> None:
        self._file = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC, 0o600)
        self._node = node

    def note(self, what: str, entry: str, tasks: list[str]) -> None:
        line = {"at": time.time() * 1000, "node": self._node, "entry": entry, "what": what, "tasks": tasks}
        os.write(self._file, json.dumps(line).encode() + b"\n")


class NodeTasks:
    """`forget`, `work` and `lead` set the role of the node, and return at once. ``say`` writes a record. There is one
    workload for one election and one registry. Nodes in other elections are ``idle``."""

    def __init__(
        self,
        client: KazooClient,
        node: str,
        say: Callable[..., None],
        journal: Journal | None = None,
        *,
        idle: bool = False,
    ) -> None:
        self._client, self._node, self._say, self._journal, self._idle = client, node, say, journal, idle
        self._role: Master | Worker | None = None
        self._woken = threading.Event()
        self._problem = ""
        """The last problem that was logged. If it repeats, it is not logged again."""
        self._thread: threading.Thread | None = None

    def forget(self) -> None:
        """The session is lost or has ended, so the node has no role."""
        self._take(None)

    def work(self, entry: str) -> None:
        """The node is a worker, and ``entry`` is its znode in the registry."""
        role = Worker(self._client, self._node, entry, self._wake, lambda: self._role is role, self._journal)
        self._take(role)

    def lead(self, candidate: str, workers: list[str]) -> None:
        """The node leads with its ``candidate``. ``workers`` are the current entries of the registry."""
        if not isinstance(self._role, Master) or self._role.candidate != candidate:
            self._take(Master(self._client, candidate, self._wake, self._tell))
        if isinstance(self._role, Master):
            self._role.workers = list(workers)
            self._wake()

    def _take(self, role: Master | Worker | None) -> None:
        if self._idle:
            return
        self._role = role
        if role is not None and self._thread is None:
            self._thread = threading.Thread(target=self._run, name="tasks", daemon=True)
            self._thread.start()
        self._wake()

    def _wake(self, *_: object) -> None:
        """Wake the thread. Can be called on any thread; kazoo calls it for a watch."""
        self._woken.set()

    def _run(self) -> None:
        while True:
            self._woken.clear()
            self._woken.wait(self.step())

    def step(self) -> float | None:
        """Do the work of the current role. Returns the seconds until the next step, or None to wait."""
        role = self._role
        if role is None:
            return None
        try:
            return role.step()
        except NoLongerLeads:
            # The node itself will notice this, and then set its new role.
            if self._role is role:
                self._role = None
            return None
        except Exception as error:
            # Most often, the connection was lost during the step. The next attempt reads everything again.
            if repr(error) != self._problem:
                known = isinstance(error, (KazooException, self._client.handler.timeout_exception))
                log.warning("%s: %r", type(role).__name__, error, exc_info=not known)
            self._problem = repr(error)
            return AGAIN

    def _tell(self, kind: Any, path: str, count: int) -> None:
        if count:
            self._say(kind, path=path, count=count)
