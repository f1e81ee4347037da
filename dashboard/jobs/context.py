"""What a job needs while it runs: the bridge, a place for its progress, and a way to cancel it."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Sequence
from typing import Any, Literal, Protocol, TypeVar

import msgspec

from dashboard.jobs import subtree
from dashboard.jobs.subtree import Item, has_parent
from dashboard.live.bridge_connection import CallFailed
from zkbridge.protocol.base import Message, Problem, Request
from zkbridge.protocol.editing import (
    ApplyBatch,
    BatchResult,
    CountSubtree,
    Operation,
    ReadSubtreePage,
    SubtreeCount,
    SubtreePage,
)
from zkbridge.protocol.history import DiffPage, PastSubtreePage, ReadDiff, ReadPastSubtree

PATIENCE = 20.0
"""Seconds for which a read is repeated while there is no connection. The election of a new leader takes some."""

PAUSE = 0.5
_PASSING = frozenset({"not-live", "no-quorum", "bridge-unavailable", "unknown"})
"""Problems of a read that may be over soon. (A read whose answer was lost did no harm.)"""

Value = TypeVar("Value", bound=Message)


class Hub(Protocol):
    """The hub for one person (`dashboard.api.actions.PersonsHub`)."""

    async def call(self, method: str, params: dict[str, Any], by: str) -> dict[str, Any]: ...
    async def exports(self, path: str) -> bool: ...
    @property
    def unasked(self) -> Hub: ...


class Asking:
    """What jobs ask of the bridge: reading waits for a better moment, changes are asked for once.

    For one person, through this process' hub. Everything raises `CallFailed`.
    """

    def __init__(self, hub: Hub, who: str) -> None:
        self._hub, self._who = hub, who

    async def count(self, path: str) -> SubtreeCount:
        return await self._read("subtree.count", CountSubtree(path), SubtreeCount)

    async def one(self, path: str, *, acl: bool = False) -> Item | None:
        """A znode without its data; None if it does not exist. Its ACL is for a znode beside it or below it, so its
        digests are not masked."""
        asked = ReadSubtreePage(path, data=False, acl=acl, znodes=1)
        entries = (await self._read("subtree.page", asked, SubtreePage)).entries
        return subtree.of(entries[0], path) if entries and entries[0].path == path else None

    async def pages(
        self, path: str, *, data: bool = True, acl: bool = True, up: bool = False, in_place: bool = False
    ) -> AsyncIterator[tuple[list[Item], SubtreePage]]:
        """The pages of a subtree in order; nothing if it does not exist. For the root, ZooKeeper's own znodes are left
        out.

        Digests in ACLs are masked if the person may not export them, unless they stay ``in_place``.
        """
        page = await self._page(ReadSubtreePage(path, "", up, data, acl))
        while True:
            # The next one is read while this one is worked on.
            following = (
                asyncio.create_task(self._page(ReadSubtreePage(path, page.next, up, data, acl))) if page.next else None
            )
            try:
                entries = [each for each in page.entries if path != "/" or not is_system(each.path)]
                masks = acl and not in_place and not await self._hub.exports(path)
                yield [subtree.of(entry, path, masks=masks) for entry in entries], page
                if following is None:
                    return
                page = await following
            finally:
                if following is not None:
                    following.cancel()

    async def items(self, path: str, *, acl: bool = True) -> AsyncIterator[Item]:
        async for items, _ in self.pages(path, acl=acl):
            for each in items:
                yield each

    async def past(self, path: str, before: str) -> AsyncIterator[tuple[list[Item], PastSubtreePage]]:
        """The pages of a subtree as it was just before a change; see `zkbridge.protocol.history.ReadPastSubtree`."""
        last, after = None, ""
        while True:
            page = await self._read("history.subtree", ReadPastSubtree(path, before, after), PastSubtreePage)
            found = list[Item]()
            for item in (subtree.of(entry, path) for entry in page.entries if path != "/" or not is_system(entry.path)):
                # Where the order of changes is not sure, a znode can seem to outlive its parent.
                if last is None and not item.path or last is not None and has_parent(item.path, last):
                    found.append(item)
                    last = item.path
            yield found, page
            before, after = page.before, page.next
            if not after:
                return

    async def differences(
        self, path: str, since: float, until: float
    ) -> AsyncIterator[tuple[list[tuple[Item | None, Item | None]], DiffPage]]:
        """The znodes of a subtree that were others at a second moment, page by page."""
        after = ""
        while True:
            asked = ReadDiff(path, since, until, after)
            page = await self._read("history.differences", asked, DiffPage)
            pairs = [pair for pair in page.pairs if path != "/" or not is_system(pair.path)]
            sides = [
                (pair.then and subtree.of(pair.then, path), pair.now and subtree.of(pair.now, path)) for pair in pairs
            ]
            yield sides, page
            after = page.next
            if not after:
                return

    async def _page(self, asked: ReadSubtreePage) -> SubtreePage:
        return await self._read("subtree.page", asked, SubtreePage)

    async def check(self, op: Operation) -> None:
        """Raise `CallFailed` with the problem ``too-large`` if a server would refuse this operation. Nothing is
        changed."""
        await self._read("subtree.check", ApplyBatch([op]), BatchResult)

    async def apply(self, ops: Sequence[Operation], *, atomic: bool, closing: bool = False) -> BatchResult:
        """Carry out one step, once. If the result is lost, the return value says this for the whole step. ``closing``:
        the step sets ACLs of znodes that were open for a moment, so the permission is not checked again."""
        asked, hub = ApplyBatch(list(ops), atomic), self._hub.unasked if closing else self._hub
        try:
            value = await hub.call("subtree.apply", _plain(asked), self._who)
        except CallFailed as failed:
            if failed.problem.code != "unknown":
                raise
            return BatchResult(0, lost=len(ops))
        return msgspec.convert(value, BatchResult)

    async def _read(self, method: str, asked: Request, kind: type[Value]) -> Value:
        give_up = asyncio.get_running_loop().time() + PATIENCE
        while True:
            try:
                return msgspec.convert(await self._hub.call(method, _plain(asked), self._who), kind)
            except CallFailed as failed:
                if failed.problem.code not in _PASSING or asyncio.get_running_loop().time() > give_up:
                    raise
            await asyncio.sleep(PAUSE)


def is_system(path: str) -> bool:
    return path == "/zookeeper" or path.startswith("/zookeeper/")


def _plain(asked: Request) -> dict[str, Any]:
    plain: dict[str, Any] = msgspec.to_builtins(asked)
    return plain


class Outcome(msgspec.Struct, frozen=True):
    """How a job ends.

    ``words``: what was done, as far as it is known; ``problem``: why that is not all.
    """

    state: Literal["done", "failed", "cancelled", "unknown"]
    words: str
    problem: Problem | None = None
    report: dict[str, Any] = {}


class Cancelled(Exception):
    """Raised when somebody has cancelled the job."""


class Stopped(Exception):
    """Raised if the job cannot continue because of ``problem``. What it has done so far stays."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.message)
        self.problem = problem


class Lost(Exception):
    """Raised if the result of a step with ``size`` operations is not known."""

    def __init__(self, size: int) -> None:
        super().__init__(f"a step of {size}")
        self.size = size


class JobContext:
    """``done``, ``total`` and ``words`` are shown as they are; ``cancelling`` is set from outside."""

    def __init__(self, asking: Asking) -> None:
        self.asking = asking
        self.done = 0
        self.total: int | None = None
        self.words = ""
        self.cancelling = False

    def go_on(self) -> None:
        """Call before each step; raises `Cancelled` once that was asked for."""
        if self.cancelling:
            raise Cancelled

    async def step(self, ops: Sequence[Operation]) -> BatchResult:
        """Have a step applied: in one transaction, or where that is refused and nothing was done, each by itself.

        ACLs are not changed in transactions.
        """
        if not any(op.do == "acl" for op in ops):
            applied = await self.asking.apply(ops, atomic=True)
            if not applied.failed or len(ops) == 1:
                return applied
        return await self.asking.apply(ops, atomic=False)


MOST_OPS, MOST_BYTES = 500, 800_000
"""Limits for one step, which the bridge sends as one transaction. They are below jute.maxbuffer."""


class Steps:
    """Gathers operations into steps, has each applied once, and keeps count of what took effect.

    `add` as often as needed, then `finish`. Both raise `Lost`, and `Stopped` for the first refusal.
    """

    def __init__(self, context: JobContext) -> None:
        self.done = 0
        """Znodes that are as they were to be."""
        self._context = context
        self._ops: list[Operation] = []
        self._ends: list[bool] = []
        self._acls: list[Operation] = []
        self._acl_ends: list[bool] = []
        self._weight = 0

    async def add(self, *ops: Operation, ends: bool = True) -> None:
        """The operations for one znode. After the last one the znode is finished, unless ``ends`` is false."""
        weight = sum(map(weight_of, ops))
        if len(self._ops) + len(self._acls) >= MOST_OPS or self._weight + weight > MOST_BYTES:
            await self.finish()
        self._weight += weight
        for op in ops:
            kept, whether = (self._acls, self._acl_ends) if op.do == "acl" else (self._ops, self._ends)
            kept.append(op)
            whether.append(ends and op is ops[-1])

    async def finish(self) -> None:
        """Carry out the rest. ACLs come last, because they can lock out whoever sets them."""
        if self._ops:
            self._context.go_on()
            ops, ends, self._ops, self._ends = self._ops, self._ends, [], []
            await self._step(ops, ends)
        if self._acls:
            self._context.go_on()
            await self._step(self._acls, self._acl_ends)
            self._acls, self._acl_ends = [], []  # not before: what was refused is still to be closed
        self._weight = 0

    def closing(self) -> list[Operation]:
        """The ACLs of opened znodes that have not been set."""
        return [op for op, ends in zip(self._acls, self._acl_ends, strict=True) if not ends]

    async def _step(self, ops: Sequence[Operation], ends: Sequence[bool]) -> None:
        applied = await self._context.step(ops)
        self.done += sum(ends[at] for at in took_effect(applied, len(ops)))
        if applied.lost:
            raise Lost(applied.lost)
        if applied.failed:
            raise Stopped(min(applied.failed, key=lambda failed: failed.at).problem)


def weight_of(op: Operation) -> int:
    """The bytes of an operation in a request, or a few more."""
    return 150 + len(op.path.encode()) + len(op.data or b"") + sum(30 + len(ace.id.encode()) for ace in op.acl)


def took_effect(applied: BatchResult, size: int) -> list[int]:
    """The numbers of the operations that were carried out. Those with a lost result are the last ones."""
    failed = {each.at for each in applied.failed}
    return [at for at in range(size) if at not in failed][: applied.done]


MOST = 1_000
"""Differences that are listed."""

MOST_CHARACTERS = 1_000_000
"""Characters in the paths of all listed differences."""


class Report:
    """What a job found different: counts of all, and the first differences by path."""

    def __init__(self) -> None:
        self.counts: Counter[str] = Counter()
        self._differences: list[dict[str, Any]] = []
        self._characters = 0
        self._more = False

    @property
    def total(self) -> int:
        """The number of znodes that were looked at."""
        return self.counts.total()

    def add(self, what: str, path: str, differs: Sequence[str] = (), *, shown: bool = True) -> None:
        """``path`` is relative. If it is not ``shown``, it is only counted."""
        self.counts[what] += 1
        if not shown:
            return
        self._characters += len(path)
        self._more = len(self._differences) == MOST or self._characters > MOST_CHARACTERS
        if not self._more:
            entry: dict[str, Any] = {"path": path, "status": what}
            if differs:
                entry["differs"] = list(differs)
            self._differences.append(entry)

    def plain(self, *kinds: str) -> dict[str, Any]:
        """For JSON. Each of ``kinds`` has a count, even if it is 0."""
        counts = {kind: self.counts[kind] for kind in kinds} | dict(self.counts)
        return {"counts": counts, "differences": self._differences, "truncated": self._more}


def number(count: int) -> str:
    return f"{count:,}"


def znodes(count: int, one: str = "", more: str = "") -> str:
    """'1 znode', '1,204 znodes'. With a verb in both forms: '1 znode is', '2 znodes are'."""
    verb = one if count == 1 else more
    return f"{count:,} znode{'' if count == 1 else 's'}{f' {verb}' if verb else ''}"


def counted(count: int, one: str, more: str) -> str:
    """'1 is', '2 are'."""
    return f"{count:,} {one if count == 1 else more}"


def no_acls(count: int, why: str) -> str:
    """'The ACL of 1 znode cannot be copied, because password digests are hidden from Zooscope.'"""
    return f"The ACL of {znodes(count)} cannot be copied, because {why}."
