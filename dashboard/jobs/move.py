"""Moves a subtree. A small one moves in one transaction. A larger one is copied, compared, and then deleted at the old
place.

A znode is deleted only if it is the same at both places, and if nobody has changed it since it was compared. All others
stay, with their parents.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Sequence
from typing import Any, Literal

from dashboard.jobs.context import (
    MOST_BYTES,
    JobContext,
    Lost,
    Outcome,
    Report,
    Stopped,
    counted,
    number,
    weight_of,
    znodes,
)
from dashboard.jobs.sources import Subtree
from dashboard.jobs.subtree import Item, at, parent_of, side_by_side
from dashboard.jobs.transfer import WHY, Plan, Planner, Rules, Transfer, ops
from zkbridge.protocol.base import Problem
from zkbridge.protocol.editing import Operation

Why = Literal["differs", "ephemeral", "locked", "below", "changed", "above"]

WORDS: dict[Why, tuple[str, str]] = {
    "differs": ("exists at the destination with different data", "exist at the destination with different data"),
    "ephemeral": ("is ephemeral", "are ephemeral"),
    "locked": ("is unreadable", "are unreadable"),
    "below": ("is under a skipped znode", "are under a skipped znode"),
    "changed": ("was changed or created during the job", "were changed or created during the job"),
    "above": ("is an ancestor of a remaining znode", "are ancestors of a remaining znode"),
}


class Staying:
    """What a move leaves where it is, and why.

    Paths are relative. What is above one that stays, stays too.
    """

    def __init__(self) -> None:
        self.counts: Counter[Why] = Counter()
        self._kept: dict[str, tuple[Why, Sequence[str]]] = {}

    def __contains__(self, path: str) -> bool:
        return path in self._kept

    def __len__(self) -> int:
        return len(self._kept)

    def keep(self, path: str, why: Why, differs: Sequence[str] = ()) -> None:
        """The first reason counts. To be the parent of another one is the weakest reason."""
        known, _ = self._kept.get(path, ("above", ()))
        if known != "above":
            return
        if path in self._kept:
            self.counts["above"] -= 1
        self._note(path, why, differs)
        while path:
            path = parent_of(path)
            if path in self._kept:
                return
            self._note(path, "above", ())

    def words(self) -> str:
        """Such as '1 is ephemeral, 2 are above a znode that stays'."""
        return ", ".join(counted(self.counts[why], *words) for why, words in WORDS.items() if self.counts[why])

    def report(self, moved: int) -> dict[str, Any]:
        """For JSON: these znodes count as skipped, and the first ones are listed."""
        report = Report()
        report.counts["moved"] = moved
        for path, (why, differs) in self._kept.items():
            report.add("skip", path, differs or [why], shown=why != "above")
        return report.plain("moved", "skip")

    def _note(self, path: str, why: Why, differs: Sequence[str]) -> None:
        self._kept[path] = (why, differs)
        self.counts[why] += 1


AT_ONCE = 400
"""Znodes that can be moved in one transaction. Each needs two operations."""

STEP = 500


class Moving:
    """``highest``: as for `Transfer`."""

    def __init__(self, context: JobContext, path: str, to: str, rules: Rules, highest: str | None = None) -> None:
        self._context, self._path, self._to, self._rules = context, path, to, rules
        self._source = Subtree(context.asking, path, acl=rules.acl)
        self._copy = Transfer(context, self._source, to, rules, "Copied", highest=highest)
        self._staying = Staying()
        self._removed = self._full = 0
        self._aversions: dict[str, int] = {}
        """Versions of the ACLs that were copied, but for those never changed."""

    async def run(self) -> Outcome:
        await self._copy.look_ahead()
        outcome = await self._move()
        counters = self._copy.counters
        if not counters.message():
            return outcome
        report = (outcome.report or self._staying.report(self._removed)) | counters.report()
        return Outcome(outcome.state, outcome.words + counters.message(), outcome.problem, report)

    async def _move(self) -> Outcome:
        if self._copy.all_new <= AT_ONCE and await self._at_once():
            return Outcome("done", f"Moved {znodes(self._removed)} to {self._to} in one transaction.")
        await self._copy.do()
        await self._remove(await self._verify())
        staying = self._staying
        if staying.counts["changed"] or self._full:
            raise Stopped(
                Problem(
                    "wrong-version",
                    f"Some znodes under {self._path} were changed or created during the job and were not moved.",
                    "Diff the two subtrees, then move or delete the rest.",
                )
            )
        words = f"Moved {znodes(self._removed)} to {self._to}."
        if not staying:
            return Outcome("done", words)
        words += f" {znodes(len(staying), 'remains', 'remain')} at {self._path}: {staying.words()}."
        report = staying.report(self._removed)
        if self._removed:
            return Outcome("done", words, report=report)
        problem = Problem("exists", "Nothing was moved.", f"Diff {self._path} against {self._to}.")
        return Outcome("failed", words, problem, report)

    def told(self) -> str:
        return f"{self._copy.told()}; deleted {number(self._removed)} at {self._path}"

    async def look(self) -> str:
        here, there = await self._context.asking.count(self._path), await self._context.asking.count(self._to)
        return (
            f"{self._path} now has {znodes(here.znodes)}, and {self._to} has {number(there.znodes)}. Diff the "
            "two subtrees."
        )

    def close(self) -> None:
        pass

    # ── in one transaction ──────────────────────────────────────────────────

    async def _at_once(self) -> bool:
        """False where that cannot be; nothing was done then."""
        made: list[Operation] = []
        removed: list[Operation] = []
        planner = Planner(self._rules)
        async for item in self._source.items():
            plan = planner.plan(item, None)
            if plan.what != "create":
                return False
            made += ops(plan, None, self._to)
            removed.append(Operation("delete", at(self._path, item.path), version=item.version))
        step = [*self._copy.parents, *made, *reversed(removed)]
        if len(made) > AT_ONCE or sum(map(weight_of, step)) > MOST_BYTES:
            return False
        self._context.go_on()
        applied = await self._context.asking.apply(step, atomic=True)
        if applied.lost:
            raise Lost(applied.lost)
        if applied.failed:
            problem = applied.failed[0].problem
            # An ACL that is made may shut out the bridge from what is made below it, or jute.maxbuffer may be low.
            if problem.code in ("acl-denied", "too-large"):
                return False
            raise Stopped(problem)
        self._removed = self._context.done = len(removed)
        return True

    # ── step by step ────────────────────────────────────────────────────────

    async def _verify(self) -> int:
        """Compare what was copied with its source; the last transaction that was known before that."""
        self._context.words = f"{self._copy.told()}; verifying the copy"
        planner, zxid = Planner(self._rules), 0

        async def items() -> AsyncIterator[Item]:
            nonlocal zxid
            async for page, told in self._context.asking.pages(self._path, acl=self._rules.acl):
                zxid = zxid or int(told.zxid, 16)
                for item in page:
                    yield item

        async for source, there in side_by_side(items(), self._context.asking.items(self._to, acl=self._rules.acl)):
            if source is None:
                continue
            self._context.go_on()
            if source.aversion:
                self._aversions[source.path] = source.aversion
            plan = planner.plan(source, there)
            if plan.what == "skip":
                why = self._left_out(source) or ("differs" if there else "below")
                self._staying.keep(source.path, why, plan.differs)
            elif plan.what != "same":
                raise Stopped(self._differs(plan))
        return zxid

    def _left_out(self, item: Item) -> Why | None:
        """Why a znode is not moved, wherever to."""
        if item.locked:
            return "locked"
        return "ephemeral" if item.kind == "ephemeral" and self._rules.ephemerals == "skip" else None

    def _differs(self, plan: Plan) -> Problem:
        path = at(self._to, plan.wanted.path)
        why = f"{path} {WHY[plan.differs[-1]]}" if plan.differs else f"{path} does not exist at the destination"
        words = f"The source and destination differ: {why}. Nothing was deleted at {self._path}."
        return Problem(
            "wrong-version", words, "Another client is modifying them. Diff the two subtrees, then retry the move."
        )

    async def _remove(self, zxid: int) -> None:
        """Remove what does not stay, may still be read, and has not changed since ``zxid``, nor its ACL."""
        self._context.done = 0
        async for page, _ in self._context.asking.pages(self._path, data=False, up=True):
            due: list[Item] = []
            for item in page:
                changed = item.mzxid > zxid or item.aversion != self._aversions.get(item.path, 0)
                if why := self._left_out(item) or ("changed" if changed else None):
                    self._staying.keep(item.path, why)
                elif item.path not in self._staying:
                    due.append(item)
            for begin in range(0, len(due), STEP):
                self._context.go_on()
                await self._step(due[begin : begin + STEP])

    async def _step(self, due: Sequence[Item]) -> None:
        step = [Operation("delete", at(self._path, item.path), version=item.version) for item in due]
        applied = await self._context.step(step)
        self._removed += applied.done
        self._context.done, self._context.words = self._removed, self.told()
        if applied.lost:
            raise Lost(applied.lost)
        for failed in applied.failed:
            code = failed.problem.code
            if code == "not-empty":
                self._full += 1
            elif code == "wrong-version":
                self._staying.keep(due[failed.at].path, "changed")
            elif code != "no-znode":
                raise Stopped(failed.problem)
