"""Starts a workload, creates its tasks step by step, stops it, and clears it away.

The lab's nodes do the work (`zkbridge.lab.workload.worker`). The number of tasks that exist is read from /tasks
each time,
so a restarted bridge continues where the last one ended.
"""

from __future__ import annotations

import asyncio
import logging
import time
import uuid
from collections.abc import Mapping, Sequence

import msgspec

from zkbridge.model.hidden import NOTHING, Hidden
from zkbridge.model.workload import (
    ASSIGN,
    MOST_RATE,
    MOST_SECONDS,
    MOST_TASKS,
    MOST_WORK,
    ROOTS,
    STATUS,
    TASK,
    TASKS,
    Ledger,
    Order,
    Reassignments,
    Task,
    read,
    write,
)
from zkbridge.model.znode import Znode, join, next_number, unpack
from zkbridge.protocol import CLI_COMMAND
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.editing import OPEN_ACL, READ_ONLY_ACL
from zkbridge.protocol.workload import StartWorkload, StopWorkload, WorkloadStarted, WorkloadStopped
from zkbridge.znodes.commands import Handler, Params, read_params
from zkbridge.zookeeper.command_client import Answer, CommandClient
from zkbridge.zookeeper.requests import Check, Make, Multi, MultiRead, Remove, Sent, Sync, WriteAcl, WriteData, blamed
from zkbridge.zookeeper.session import ZooKeeperError

MOST_WAITING = 500
"""Tasks that can wait. More are created when workers have taken some."""
AT_A_TIME = 100
"""Tasks created, or znodes deleted, in one transaction."""
PAUSE, AGAIN = 0.05, 1.0
"""Seconds between two steps: while there are tasks to create, and while the ensemble accepts no changes."""
CLEARING = 6.0
"""Seconds that clearing may take. A call may take longer."""

log = logging.getLogger(__name__)


class Roots(msgspec.Struct, frozen=True):
    """The current state of the three parents; None for one that does not exist."""

    tasks: Znode | None
    assign: Znode | None
    status: Znode | None

    @property
    def order(self) -> Order:
        return read(self.tasks.data, Order) if self.tasks is not None else Order()


class WorkloadCommands:
    """``calls`` has its methods. `run` creates the tasks. ``lab``: whether there are nodes of a lab. ``guarded``:
    whether others can only read the workload."""

    def __init__(self, asker: CommandClient, lab: bool, guarded: bool = False, hidden: Hidden = NOTHING) -> None:
        self._hidden = any(hidden.hides(path) or hidden.redacts(path) for path in ROOTS)
        self._asker, self._lab, self._acl = asker, lab, READ_ONLY_ACL if guarded else OPEN_ACL
        self._absolute = asker.session.hosts.absolute
        self._ordered = asyncio.Event()
        self._turn = asyncio.Lock()
        """Of start, stop and clear: one that clears the remains of an old workload must not find the tasks of a new
        one, which somebody else ordered meanwhile."""
        self.calls: dict[str, Handler] = {
            "workload.start": self.start,
            "workload.stop": self.stop,
            "workload.clear": self.clear,
        }

    async def start(self, params: Params) -> WorkloadStarted:
        """Start a workload. Znodes of an earlier one are deleted, unless some of its tasks are not finished."""
        wanted = read_params(params, StartWorkload)
        check(wanted)
        self._need_lab()
        async with self._turn:
            return await self._start(wanted)

    async def _start(self, wanted: StartWorkload) -> WorkloadStarted:
        roots = await self._roots()
        unfinished = await self._unfinished(roots)
        if roots.order.state == "creating" and self._made(roots) < roots.order.tasks or unfinished:
            left = (
                f"{unfinished:,} of its tasks are not finished" if unfinished else "its tasks are still being created"
            )
            raise CommandError(
                "invalid-state", f"A workload is already running: {left}.", "Wait for it to finish, or clear it."
            )
        if any(root is not None and root.num_children for root in (roots.tasks, roots.assign, roots.status)):
            await self._empty()
            roots = await self._roots()
        first = next_number(roots.tasks.cversion, roots.tasks.num_children) if roots.tasks is not None else 0
        tasks = wanted.tasks or wanted.rate * wanted.seconds
        order = Order(uuid.uuid4().hex[:8], first, tasks, 0 if wanted.tasks else wanted.rate, wanted.work, "creating")
        # The order comes last: whoever sees it finds the other two.
        data = {ASSIGN: write(Reassignments()), STATUS: write(Ledger()), TASKS: write(order)}
        known = dict(zip(ROOTS, (roots.tasks, roots.assign, roots.status), strict=True))
        for path, root in known.items():
            if root is not None:  # whoever made it
                await self._asker.change(WriteAcl(self._absolute(path), self._acl, -1))
        await self._together([self._put(path, value, known[path]) for path, value in data.items()])
        self._ordered.set()
        return WorkloadStarted(tasks, first)

    async def stop(self, params: Params) -> WorkloadStopped:
        """Create no more tasks. Existing tasks are still done."""
        read_params(params, StopWorkload)
        self._need_lab()
        async with self._turn:
            roots = await self._roots()
            self._need_order(roots)
            if roots.order.state == "creating":
                await self._write_order(roots, msgspec.structs.replace(roots.order, state="stopped"))
            # Tasks may have been made until the order was written, and none is after that.
            return WorkloadStopped(self._made(await self._roots()))

    async def clear(self, params: Params) -> WorkloadStopped:
        """Create no more tasks, and delete the existing ones. The three parents stay, because they count the tasks. So
        no number is used twice, and a worker that still has an old task can do no harm."""
        read_params(params, StopWorkload)
        self._need_lab()
        async with self._turn:
            roots = await self._roots()
            if roots.tasks is None or not roots.order.state and not await self._children(ROOTS):
                raise CommandError("invalid-state", "There is no workload.", "Start one first.")
            first = roots.order.first
            await self._write_order(roots, Order())
            made = self._made(await self._roots(), first)
            return WorkloadStopped(made, await self._empty())

    async def run(self) -> None:
        """Create tasks when there is a workload, for ever."""
        if not self._lab:
            await asyncio.Event().wait()
        while True:
            # Before looking: an order that comes meanwhile must not be forgotten.
            self._ordered.clear()
            try:
                pause = await self.step()
            except (CommandError, ZooKeeperError, TimeoutError) as problem:
                log.debug("Cannot create tasks: %s", problem)
                pause = AGAIN
            if pause is not None:
                await asyncio.sleep(pause)
                continue
            await self._ordered.wait()

    async def step(self) -> float | None:
        """Create the tasks that are due. Returns the seconds until the next step, or None if all tasks exist."""
        # A server that lags would show fewer than were made, most of all to a bridge that has just come to it.
        roots = await self._roots(Sync(self._absolute(TASKS)))
        order, root = roots.order, roots.tasks
        made = self._made(roots)
        if root is None or order.state != "creating" or made >= order.tasks:
            return None
        count = min(AT_A_TIME, MOST_WAITING - root.num_children, order.tasks - made)
        if order.rate:
            # By when it was ordered, as the ensemble's clock has it: no other clock knows.
            count = min(count, round((time.time() - root.mtime / 1000) * order.rate) - made)
        if count > 0:
            data = write(Task(order.work))
            guard = Check(self._absolute(TASKS), root.version)
            make = Make(self._absolute(join(TASKS, TASK)), data, self._acl, "persistent", True)
            await self._together([guard, *[make] * count])
        return PAUSE

    # ---- inside ----

    def _need_lab(self) -> None:
        if self._hidden:
            raise CommandError(
                "protected", "The znodes of the workload are hidden on this cluster.", "Ask an administrator."
            )
        if not self._lab:
            raise CommandError(
                "no-lab",
                "Workloads can run only in a lab.",
                f"Start a lab with '{CLI_COMMAND} demo'.",
            )

    def _need_order(self, roots: Roots) -> None:
        if roots.tasks is None or not roots.order.state:
            raise CommandError("invalid-state", "There is no workload.", "Start one first.")

    async def _roots(self, *before: Sent) -> Roots:
        *_, answer = await self._asker.read(
            *before, MultiRead([self._absolute(path) for path in ROOTS], preview=1 << 20)
        )
        if isinstance(answer, ZooKeeperError):
            raise answer
        return Roots(*(unpack(found) if isinstance(found, bytes) else None for found in answer.value))

    async def _children(self, paths: Sequence[str]) -> list[str]:
        """Paths of all children of ``paths``."""
        (answer,) = await self._asker.read(MultiRead((), [self._absolute(path) for path in paths]))
        if isinstance(answer, ZooKeeperError):
            raise answer
        return [
            join(path, name)
            for path, names in zip(paths, answer.value, strict=True)
            if isinstance(names, list)
            for name in names
        ]

    async def _unfinished(self, roots: Roots) -> int:
        """Tasks that wait, and those that workers have."""
        workers = await self._children([ASSIGN]) if roots.assign is not None else []
        waiting = roots.tasks.num_children if roots.tasks is not None else 0
        return waiting + (len(await self._children(workers)) if workers else 0)

    async def _empty(self) -> int:
        """Delete all below the three parents, however much is moved meanwhile; how many znodes that were."""
        deleted = 0
        give_up = time.monotonic() + CLEARING
        while time.monotonic() < give_up:
            tops = await self._children(ROOTS)
            workers = [path for path in tops if path.startswith(f"{ASSIGN}/")]
            paths = [*(await self._children(workers) if workers else []), *tops]
            if not paths:
                await self._together(
                    [
                        WriteData(self._absolute(STATUS), write(Ledger()), -1),
                        WriteData(self._absolute(ASSIGN), write(Reassignments()), -1),
                    ]
                )
                return deleted
            for at in range(0, len(paths), AT_A_TIME):
                batch = [Remove(self._absolute(path), -1) for path in paths[at : at + AT_A_TIME]]
                if await self._tried(batch):
                    deleted += len(batch)
                else:
                    deleted += sum([await self._tried([one]) for one in batch])
        raise CommandError(
            "invalid-state",
            f"Clearing the workload timed out after {CLEARING:g} s. {deleted:,} znodes were deleted.",
            "Clear it again.",
        )

    async def _tried(self, operations: Sequence[Sent]) -> bool:
        """Whether the ensemble took all of it; some of it may have gone already."""
        answer: Answer = await self._asker.change(Multi(operations))
        return blamed(answer.value) is None

    async def _together(self, operations: Sequence[Sent]) -> None:
        answer: Answer = await self._asker.change(Multi(operations))
        at = blamed(answer.value)
        if at is not None:
            raise CommandError(
                "invalid-state",
                "The workload was modified concurrently, so nothing was done.",
                "Check the workload, then try again.",
            )

    async def _write_order(self, roots: Roots, order: Order) -> None:
        assert roots.tasks is not None
        await self._together([WriteData(self._absolute(TASKS), write(order), roots.tasks.version)])

    def _put(self, path: str, data: bytes, known: Znode | None) -> Sent:
        if known is None:
            return Make(self._absolute(path), data, self._acl)
        return WriteData(self._absolute(path), data, known.version)

    def _made(self, roots: Roots, first: int | None = None) -> int:
        """How many tasks were made, counted from number ``first``, by default that of the order."""
        if roots.tasks is None:
            return 0
        first = roots.order.first if first is None else first
        return max(0, next_number(roots.tasks.cversion, roots.tasks.num_children) - first)


def check(wanted: StartWorkload) -> None:
    """Raise `CommandError` if a number is too large or too small."""
    if bool(wanted.tasks) == bool(wanted.rate):
        raise CommandError(
            "bad-request",
            "Specify either 'tasks' or 'rate'.",
            'For example {"tasks": 1000, "work": 20} or {"rate": 50, "seconds": 60}.',
        )
    bounds: Mapping[str, tuple[int, int, int]] = {
        "tasks": (wanted.tasks, 0, MOST_TASKS),
        "rate": (wanted.rate, 0, MOST_RATE),
        "seconds": (wanted.seconds, 1, MOST_SECONDS),
        "work": (wanted.work, 0, MOST_WORK),
    }
    for name, (value, least, most) in bounds.items():
        if not least <= value <= most:
            raise CommandError(
                "bad-request", f"The parameter {name!r} is {value}. It must be from {least:,} to {most:,}."
            )
    total = wanted.tasks or wanted.rate * wanted.seconds
    if total > MOST_TASKS:
        raise CommandError(
            "too-many",
            f"{wanted.rate} tasks per second for {wanted.seconds} s is {total:,} tasks. The limit is {MOST_TASKS:,}.",
            "Reduce the rate or the duration.",
        )
