"""Deletes a subtree: leaves first, in transactions of some hundred znodes, and never more than a limit."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from dashboard.jobs.context import JobContext, Lost, Outcome, Stopped, number, znodes
from dashboard.jobs.subtree import Item, at
from zkbridge.protocol.base import Problem
from zkbridge.protocol.editing import Operation, OperationFailure

STEP = 500
"""Znodes deleted in one transaction."""

ROUNDS = 20
"""How often znodes are deleted that were created meanwhile."""

IDLE = 3
"""The job gives up after this many rounds that deleted nothing."""

PAUSE = 0.25
"""Seconds between two rounds, so that the mirror sees new znodes."""


class Deletion:
    """``removed`` is always exact."""

    def __init__(self, context: JobContext, top: str, cap: int) -> None:
        self._context, self._top, self._cap = context, top, cap
        self.removed = 0
        self._counted = 0
        self._denied: Problem | None = None
        self._unlisted: Item | None = None

    async def run(self) -> Outcome:
        counted = await self._context.asking.count(self._top)
        if not counted.exists:
            raise Stopped(Problem("no-znode", f"{self._top} does not exist.", "Another client may have deleted it."))
        if counted.znodes > self._cap:
            raise Stopped(over(self._cap, f"The subtree now has {znodes(counted.znodes)}."))
        if counted.unlisted:
            raise Stopped(unlisted(self._top, counted.unlisted))
        self._counted = self._context.total = counted.znodes
        idle = 0
        for _ in range(ROUNDS):
            before = self.removed
            if await self._round(closely=before > 0 or idle > 0):
                return Outcome("done", self._all())
            if self._denied is not None:
                raise Stopped(self._denied)
            idle = idle + 1 if self.removed == before else 0
            if self._unlisted is not None:
                raise Stopped(unlisted(at(self._top, self._unlisted.path), self._unlisted.unlisted))
            if idle == IDLE:
                break
            await asyncio.sleep(PAUSE)
        raise Stopped(
            Problem(
                "not-empty",
                f"Znodes are being created under {self._top} as fast as they are deleted.",
                "Stop the client that creates them, then delete the rest.",
            )
        )

    def told(self) -> str:
        """'Removed 412 of 500 znodes'."""
        return f"Deleted {number(self.removed)} of {znodes(max(self._counted, self.removed))}"

    async def look(self) -> str:
        counted = await self._context.asking.count(self._top)
        return f"{self._top} now has {znodes(counted.znodes)}, including itself."

    def close(self) -> None:
        pass

    def _all(self) -> str:
        if self.removed == self._counted:
            return f"Deleted all {znodes(self.removed)}."
        if self.removed < self._counted:
            return f"{self.told()}. The rest were already deleted."
        more = number(self.removed - self._counted)
        return f"Deleted {znodes(self.removed)}, including {more} created during the job."

    async def _round(self, *, closely: bool) -> bool:
        """Remove what the mirror has; True once the top itself is gone.

        ``closely``: look at each znode first, for children that no event told of.
        """
        seen = False
        async for items, _ in self._context.asking.pages(self._top, data=False, acl=closely, up=True):
            seen = seen or bool(items)
            self._unlisted = next((item for item in items if item.unlisted), self._unlisted)
            rest = items
            while rest:
                self._context.go_on()
                room = self._cap - self.removed
                if room <= 0:
                    raise Stopped(over(self._cap, "More znodes were created during the job."))
                part, rest = rest[: min(STEP, room)], rest[min(STEP, room) :]
                if await self._remove(part):
                    return True
        return not seen

    async def _remove(self, part: Sequence[Item]) -> bool:
        applied = await self._context.step([Operation("delete", at(self._top, item.path)) for item in part])
        self.removed += applied.done
        self._context.done, self._context.words = self.removed, self.told()
        if applied.lost:
            raise Lost(applied.lost)
        kept = {failed.at for failed in applied.failed}
        for failed in applied.failed:
            self._note(failed)
        last = len(part) - 1
        return not part[last].path and (last not in kept or self._gone(applied.failed, last))

    def _note(self, failed: OperationFailure) -> None:
        """Znodes that went meanwhile are as they should be, and of those with children the next round tells."""
        if failed.problem.code not in ("no-znode", "not-empty") and self._denied is None:
            self._denied = failed.problem

    def _gone(self, failed: Sequence[OperationFailure], last: int) -> bool:
        return any(each.at == last and each.problem.code == "no-znode" for each in failed)


def over(cap: int, why: str) -> Problem:
    return Problem(
        "too-many",
        f"{why} The limit for this request is {number(cap)}.",
        "Check the subtree again, and raise the limit.",
    )


def unlisted(path: str, count: int) -> Problem:
    text = f"Cannot delete {path}: Zooscope is not allowed to list {znodes(count)} under it."
    return Problem("acl-denied", text, "Grant Zooscope read access, or use a client that has it.")
