"""Compares two subtrees, a subtree with an export, or a subtree at two moments. Changes nothing."""

from __future__ import annotations

from typing import Any

import msgspec

from dashboard.jobs.context import JobContext, Outcome, Report, Stopped, counted, number, znodes
from dashboard.jobs.export_format import line
from dashboard.jobs.sources import Source
from dashboard.jobs.subtree import Item, same_acl, side_by_side
from dashboard.jobs.transfer import differences
from zkbridge.protocol.base import Problem
from zkbridge.protocol.editing import UNKNOWN_ACL

KINDS = ("same", "only-left", "only-right", "differs")


class Comparison:
    """If one side has no ACLs, as an export can have, ACLs are not compared. If something cannot be read or listed on
    one side, it is 'locked', because it is not known whether it differs. Passwords in ACLs are compared only if the
    person may export both sides."""

    def __init__(self, context: JobContext, left: Source, right: Source) -> None:
        self._context, self._left, self._right = context, left, right
        self._report = Report()
        self._unlisted: tuple[list[bool], list[bool]] = ([], [])
        """On each side, for each level of the last path: whether children may be there that are not listed."""

    async def run(self) -> Outcome:
        report = self._report
        found = {"left": False, "right": False}
        async for left, right in side_by_side(self._left.items(), self._right.items()):
            found["left"] |= left is not None
            found["right"] |= right is not None
            self._add(left, right)
            self._context.done = report.total
            if report.total % 100 == 0:
                self._context.go_on()
                self._context.words = self.told()
        for side, there in found.items():
            if not there:
                raise Stopped(Problem("no-znode", f"The znode on the {side} does not exist."))
        self._context.total = report.total
        return Outcome("done", self._all(), report=report.plain(*KINDS))

    def _add(self, left: Item | None, right: Item | None) -> None:
        there = left or right
        assert there is not None
        hidden = [
            self._may_be_there(levels, there, item) for levels, item in zip(self._unlisted, (left, right), strict=True)
        ]
        if left is not None and right is not None:
            acl = self._left.acl and self._right.acl
            differs = differences(left, right, acl=acl)
            what = "locked" if "locked" in differs else "differs" if differs else "same"
            self._report.add(what, there.path, differs, shown=bool(differs))
        elif any(hidden):
            self._report.add("locked", there.path, ["locked"])
        else:
            self._report.add("only-right" if left is None else "only-left", there.path)

    def _may_be_there(self, levels: list[bool], there: Item, item: Item | None) -> bool:
        """Whether a side that has no ``item`` at the place of ``there`` has some above it that are not listed."""
        level = there.path.count("/") + 1 if there.path else 0
        del levels[level:]
        unlisted = bool(levels) and levels[-1]
        levels += [unlisted] * (level + 1 - len(levels))
        if item is None:
            return unlisted
        levels[level] = item.unlisted > 0
        return False

    def told(self) -> str:
        return f"Compared {znodes(self._report.total)}"

    async def look(self) -> str:
        return ""

    def close(self) -> None:
        self._left.close()
        self._right.close()

    def _all(self) -> str:
        counts = self._report.counts
        if counts["same"] == self._report.total:
            return f"No differences in {znodes(counts['same'])}."
        differ = znodes(counts["differs"], "differs", "differ")
        left, right = counted(counts["only-left"], "is", "are"), number(counts["only-right"])
        same = counted(counts["same"], "is", "are")
        locked = f", {number(counts['locked'])} unreadable" if counts["locked"] else ""
        return f"{differ}, {left} only on the left, {right} only on the right{locked}; {same} identical."


MOMENTS = ("created", "changed", "deleted")


def changed(then: Item | None, now: Item | None) -> tuple[str, list[str]]:
    """What became of a znode between two moments, one of `MOMENTS` or '', and what is different. 'written': it was
    written, and the data are not known."""
    if then is None or now is None:
        return ("created" if then is None else "deleted"), []
    differs = ["kind"] if then.kind != now.kind or then.owner != now.owner else []
    if then.mzxid != now.mzxid:
        if then.locked or now.locked:
            differs.append("written")
        elif then.data != now.data:
            differs.append("data")
    known = then.acl is not None and now.acl is not None and list(UNKNOWN_ACL) not in (then.acl, now.acl)
    if known and not same_acl(then.acl or [], now.acl or []):
        differs.append("acl")
    return ("changed" if differs else ""), differs


def side(item: Item | None) -> dict[str, Any] | None:
    """A znode at one moment as a file has it: the fields of docs/reference/export-format.md, without its path."""
    told: dict[str, Any] | None = None if item is None else msgspec.json.decode(msgspec.json.encode(line(item)))
    if told is not None:
        del told["path"]
    return told


class Moments:
    """What changed at and below ``path`` from ``since`` to ``until`` (ms), as far as the history knows."""

    def __init__(self, context: JobContext, path: str, since: float, until: float) -> None:
        self._context, self._asked = context, (path, since, until)
        self._report = Report()

    async def run(self) -> Outcome:
        report, gaps = self._report, False
        async for pairs, page in self._context.asking.differences(*self._asked):
            gaps = gaps or bool(page.gaps)
            for then, now in pairs:
                what, differs = changed(then, now)
                there = now or then
                if what and there is not None:
                    report.add(what, there.path, differs)
            self._context.done = report.total
            self._context.words = self.told()
            self._context.go_on()
        self._context.total = report.total
        words = (
            f"{self._all()} The start or end time falls in a history gap, so changes may be missing."
            if gaps
            else self._all()
        )
        return Outcome("done", words, report=report.plain(*MOMENTS))

    def told(self) -> str:
        return f"Found {znodes(self._report.total)} that changed"

    async def look(self) -> str:
        return ""

    def close(self) -> None:
        pass

    def _all(self) -> str:
        if not self._report.total:
            return "No differences."
        created, changed, deleted = (self._report.counts[kind] for kind in MOMENTS)
        return f"{znodes(created)} created, {number(changed)} changed, {number(deleted)} deleted."
