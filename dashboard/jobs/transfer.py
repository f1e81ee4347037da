"""Copies a subtree, or imports an export. First it looks at everything, and then it writes.

Znodes that already exist and are the same are left alone. So if it is started again, it continues where it ended.
"""

from __future__ import annotations

import contextlib
import math
from collections import Counter
from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
from typing import Literal

import msgspec

from dashboard.jobs.context import (
    Cancelled,
    JobContext,
    Lost,
    Outcome,
    Report,
    Steps,
    Stopped,
    counted,
    is_system,
    no_acls,
    number,
    weight_of,
    znodes,
)
from dashboard.jobs.sequence_counters import SequenceCounterCheck
from dashboard.jobs.sources import Source
from dashboard.jobs.subtree import Item, at, is_below, parent_of, same_acl, secret, side_by_side, with_next, withheld
from dashboard.live.bridge_connection import CallFailed
from zkbridge.protocol import prefixes
from zkbridge.protocol.base import Problem
from zkbridge.protocol.editing import AclEntry, Operation
from zkbridge.protocol.topics import InvalidTopicError, check_new_path
from zkbridge.protocol.znodes import MissingDataReason, ZnodeKind

# ACLs that are set once all that is below a znode is there, so that they do not shut out whoever makes it. Pure.


class Due(msgspec.Struct, frozen=True):
    """``op`` sets an ACL. ``opened``: until then, the znode was open for the bridge."""

    path: str
    op: Operation
    opened: bool


class Closing:
    """ACLs that must be set later. Call its methods with relative paths in their order."""

    def __init__(self) -> None:
        self._due: list[Due] = []

    def defer(self, path: str, op: Operation, *, opened: bool) -> None:
        """Set this ACL when everything below ``path`` is finished."""
        self._due.append(Due(path, op, opened))

    def left(self, path: str | None) -> Iterator[Due]:
        """The ACLs to set before ``path``, the innermost first. At the end, all of them. Each counts as done when the
        next one is requested, so after an interruption it comes again."""
        while self._due and (path is None or not is_below(path, self._due[-1].path)):
            yield self._due[-1]
            self._due.pop()


def split(op: Operation, below: bool) -> tuple[Operation, Operation | None]:
    """The operation that creates a znode, and a later one for its ACL if that would not allow children to be created
    ``below`` it."""
    if op.do != "create" or not below or not op.acl or lets_create(op.acl):
        return op, None
    return msgspec.structs.replace(op, keep=True), Operation("acl", op.path, acl=op.acl, version=0)


def lets_create(acl: Sequence[AclEntry]) -> bool:
    """Whether this ACL lets everybody create children."""
    return any(ace.scheme == "world" and "c" in ace.perms for ace in acl)


# What has to be done to a znode so that it is as another one is. Pure.

Difference = Literal["data", "acl", "kind", "locked", "ephemeral", "secret", "withheld", "digests", MissingDataReason]
"""``secret``: the servers hide digests in the ACL, so Zooscope cannot copy it. ``withheld``: the person may not copy
its digests. ``digests``: the ACL is the same except for its digests, and the person may not know whether these are the
same."""

_PLAIN: tuple[ZnodeKind, ...] = ("persistent", "container", "ttl")


WHY = {
    "kind": "exists at the destination with a different type, which cannot be changed",
    "locked": "exists at the destination, but Zooscope cannot read it",
    "secret": "has a different ACL with unknown password digests",
    "withheld": "has a different ACL, and you do not have permission to export its password digests",
    "data": "exists at the destination with different data",
    "acl": "exists at the destination with a different ACL",
    "digests": "has password digests that cannot be compared without the subtree.export permission at the destination",
}


class Rules(msgspec.Struct, frozen=True):
    """The person's choices. ``ephemerals`` can only be made persistent, because they belong to other sessions.
    ``existing``: what to do with existing znodes that differ. ``acl``: whether to copy ACLs; otherwise all new znodes
    are open."""

    existing: Literal["fail", "skip", "overwrite"] = "fail"
    ephemerals: Literal["skip", "persistent"] = "skip"
    acl: bool = True


class Plan(msgspec.Struct, frozen=True):
    """What to do with one znode. ``differs`` says how it differs from the existing one. ``no-acl``: nothing, because
    its ACL has digests that are ``secret`` or ``withheld``."""

    what: Literal["create", "overwrite", "same", "skip", "conflict", "no-acl"]
    wanted: Item
    differs: list[Difference] = []


class Planner:
    """Call it with the znodes in order. If a znode is skipped and does not exist, everything below it is skipped too.

    No plan depends on withheld digests: an ACL with such digests always counts as different.
    """

    def __init__(self, rules: Rules) -> None:
        self._rules = rules
        self._missing: str | None = None

    def plan(self, source: Item, there: Item | None) -> Plan:
        wanted = self._wanted(source)
        below = self._missing is not None and (not self._missing or source.path.startswith(self._missing + "/"))
        if wanted is None or below:
            if there is None and not below:
                self._missing = source.path
            return Plan("skip", source, self._left_out(source))
        self._missing = None
        acl = wanted.acl or []
        hidden: list[Difference] = ["withheld"] if withheld(acl) else ["secret"] if secret(acl) else []
        if there is None:
            return Plan("no-acl", wanted, hidden) if hidden else Plan("create", wanted)
        differs = differences(wanted, there, acl=self._rules.acl)
        if acl and "acl" not in differs and (withheld(acl) or withheld(there.acl or [])):
            differs += ["acl", "digests"]
        if not differs:
            return Plan("same", wanted)
        if self._rules.existing == "skip":
            return Plan("skip", wanted, differs)
        if "acl" in differs:
            differs += hidden
        if self._rules.existing == "fail" or {"kind", "locked"}.intersection(differs):
            return Plan("conflict", wanted, differs)
        return Plan("no-acl" if {"secret", "withheld"}.intersection(differs) else "overwrite", wanted, differs)

    def _left_out(self, source: Item) -> list[Difference]:
        """Why; nothing for what is below one that is left out."""
        if source.locked:
            return [source.unseen or "locked"]
        return ["ephemeral"] if self._wanted(source) is None else []

    def _wanted(self, source: Item) -> Item | None:
        """The znode to be made; None where it is left out."""
        if source.locked or (source.kind == "ephemeral" and self._rules.ephemerals == "skip"):
            return None
        kind: ZnodeKind = "persistent" if source.kind == "ephemeral" else source.kind
        acl = source.acl if self._rules.acl else None
        return msgspec.structs.replace(source, kind=kind, owner="", acl=acl)


def differences(left: Item, right: Item, *, acl: bool) -> list[Difference]:
    """How two znodes at the same place differ, as far as the person may know."""
    if left.locked or right.locked:
        return ["locked"]
    untold = {left.untold, right.untold}
    if "all" in untold:
        return []
    found: list[Difference] = []
    if not _same_kind(left, right):
        found.append("kind")
    if left.data != right.data and not ("null" in untold and not left.data and not right.data):
        found.append("data")
    if acl and left.acl is not None and (right.acl is None or not same_acl(left.acl, right.acl)):
        found.append("acl")
    return found


def _same_kind(left: Item, right: Item) -> bool:
    """What is shown as persistent may be a container or a TTL znode."""
    if "persistent" in (left.kind, right.kind):
        return left.kind in _PLAIN and right.kind in _PLAIN
    return (left.kind, left.ttl) == (right.kind, right.ttl)


def ops(plan: Plan, there: Item | None, to: str) -> list[Operation]:
    """The operations for a plan. They have the versions that were read, so that nothing newer is overwritten."""
    path, wanted = at(to, plan.wanted.path), plan.wanted
    if plan.what == "create":
        return [Operation("create", path, wanted.data, wanted.kind, wanted.ttl, wanted.acl or [])]
    if plan.what != "overwrite":
        return []
    assert there is not None
    found: list[Operation] = []
    if "data" in plan.differs:
        found.append(Operation("set", path, wanted.data, version=there.version))
    if "acl" in plan.differs:
        found.append(Operation("acl", path, acl=wanted.acl or [], version=there.aversion))
    return found


KINDS = ("create", "overwrite", "same", "skip", "conflict")

WITHOUT_ACLS = "To continue, exclude ACLs. Any client can then modify the new znodes until you set their ACLs."

AWAY = {
    "ephemeral": "ephemeral",
    "locked": "unreadable",
    "acl-denied": "unreadable",
    "redacted": "redacted",
    "pending": "not fetched yet",
    "overwritten": "changed before Zooscope could read the value",
    "over-budget": "over the baseline budget",
    "expired": "expired by retention",
    "dropped": "dropped under load",
    "was-redacted": "redacted at the time",
    "was-unreadable": "not readable at the time",
}
"""Why znodes were skipped although nobody asked for it."""


GROWS, ROOM = 2, 1_000
"""A copy ends after this many times the znodes that were counted, and so many more. Two clusters can be the same
ensemble, and the target can be inside the source there."""

GROWING = Problem(
    "invalid-state",
    "The source subtree keeps growing during the copy.",
    "Check whether both clusters are the same ensemble and the destination is inside the source.",
)

NAMED = 3
"""How many of the new znodes the words after a dry run name."""


class Transfer:
    """``deed`` is 'Copied', 'Imported' or 'Brought back'. With ``dry`` nothing is written. ``highest``: the topmost
    parent of ``to`` that may be created if it is missing; None if all must exist. ``cluster``: where ``to`` is, if the
    source is on another one."""

    def __init__(
        self,
        context: JobContext,
        source: Source,
        to: str,
        rules: Rules,
        deed: str,
        *,
        dry: bool = False,
        highest: str | None = None,
        cluster: str = "",
    ) -> None:
        self._context, self._source, self._to, self._rules = context, source, to, rules
        self._deed, self._dry, self._highest = deed, dry, highest
        self._on = f" on {cluster}" if cluster else ""
        self.parents: list[Operation] = []
        """What creates the missing parents, once `look_ahead` has found them."""
        self.counters = SequenceCounterCheck("/", 0)
        """Replaced and filled by `look_ahead`."""
        self._named: list[str] = []
        """The first new znodes."""
        self._steps = Steps(context)
        self._report = Report()
        self._first: dict[str, Plan] = {}
        """Of each kind."""
        self._left_out: Counter[str] = Counter()
        self._unlisted = 0
        self._opened = self._open = 0
        """Znodes whose ACL was open for Zooscope when the copy broke off; and those of them where it may still be."""

    @property
    def all_new(self) -> int | float:
        """The number of znodes to create, if none of them exists and all are copied; otherwise infinite."""
        made = self._report.counts["create"]
        return made if made == self._report.total else math.inf

    @property
    def _planned(self) -> int:
        return self._report.counts["create"] + self._report.counts["overwrite"]

    async def run(self) -> Outcome:
        await self.look_ahead()
        if self._dry:
            summary = f"{self._ahead()} Nothing was changed."
        else:
            await self.do()
            summary = f"{self.told()}.{self._besides()}"
        return Outcome(
            "done", summary + self.counters.message(), report=self._report.plain(*KINDS) | self.counters.report()
        )

    async def look_ahead(self) -> None:
        """Find out everything that must be done. Raise `Stopped` if it is not possible. Nothing has been written
        then."""
        self.parents = await self._missing_parents()
        parent_path = parent_of(self._to) or "/"
        parent = await self._context.asking.one(parent_path)
        self.counters = SequenceCounterCheck(parent_path, parent.sequence_counter if parent else 0)
        heaviest: Operation | None = None
        async for plan, there in self._plans():
            is_created = plan.what in ("create", "no-acl") and there is None
            self.counters.add(at(self._to, plan.wanted.path), plan.wanted, there, is_created=is_created)
            if plan.what == "create":
                self._check_length(plan.wanted.path)
                if len(self._named) < NAMED:
                    self._named.append(at(self._to, plan.wanted.path))
            heaviest = max((heaviest, *ops(plan, there, self._to)), key=lambda op: weight_of(op) if op else 0)
            if plan.what == "skip" and len(plan.differs) == 1:
                self._left_out[plan.differs[0]] += 1
            self._unlisted += plan.wanted.unlisted
            self._report.add(plan.what, plan.wanted.path, plan.differs, shown=plan.what != "same")
            self._first.setdefault(plan.what, plan)
            if self._report.total % 100 == 0:
                self._context.go_on()
                self._context.words = f"Checked {znodes(self._report.total)}"
        self.counters.finish()
        if not self._report.total:
            raise Stopped(Problem("no-znode", "The znode does not exist."))
        self._context.total = self._report.total
        problem = self._conflict() or self._no_acls()
        if problem is not None and not self._dry:
            raise Stopped(problem)
        if heaviest is not None:
            await self._check_weight(heaviest)

    async def do(self) -> None:
        """Write everything, in steps."""
        closing = Closing()
        try:
            for op in self.parents:
                await self._steps.add(op, ends=False)
            async for (plan, there), after in with_next(self._plans()):
                path = plan.wanted.path
                if self._context.done > GROWS * self._report.total + ROOM:
                    raise Stopped(GROWING)
                await self._set_acls(closing.left(path))
                await self._do(plan, there, after is not None and is_below(after[0].wanted.path, path), closing)
                self._context.done += 1
                self._context.words = self.told()
            await self._set_acls(closing.left(None))
            await self._steps.finish()
        except (Cancelled, Stopped, CallFailed):
            await self._close(closing)
            raise
        except Lost:
            # The connection may be back already. If it is not, `look` says what stays open.
            with contextlib.suppress(Lost, CallFailed):
                await self._close(closing)
            raise
        self._context.words = self.told()

    async def _do(self, plan: Plan, there: Item | None, below: bool, closing: Closing) -> None:
        for op in ops(plan, there, self._to):
            if op.do == "acl":
                closing.defer(plan.wanted.path, op, opened=False)
                continue
            now, later = split(op, below)
            await self._steps.add(now, ends=not (plan.what == "overwrite" and "acl" in plan.differs))
            if later is not None:
                closing.defer(plan.wanted.path, later, opened=True)

    async def _set_acls(self, due: Iterable[Due]) -> None:
        for each in due:
            await self._steps.add(each.op, ends=not each.opened)

    async def _close(self, closing: Closing) -> None:
        """Set the ACLs of the znodes that were open, so that children could be created in them."""
        opened = [*self._steps.closing(), *(each.op for each in closing.left(None) if each.opened)]
        self._opened = self._open = len(opened)
        if opened and (await self._context.asking.apply(opened, atomic=False, closing=True)).lost:
            raise Lost(len(opened))
        self._open = 0

    def told(self) -> str:
        """'Copied 412 of 500 znodes to /b'."""
        done = self._steps.done
        return f"{self._deed} {number(done)} of {znodes(max(done, self._planned))} to {self._to}{self._on}"

    async def look(self) -> str:
        now = znodes((await self._context.asking.count(self._to)).znodes)
        words = f"{self._to}{self._on} now has {now}."
        if self._open:
            words += f" {znodes(self._open, 'may', 'may')} still have Zooscope's temporary ACL entry."
        if self._opened:
            # What is closed again may let nobody create below it, Zooscope included.
            return f"{words} Delete them before you retry."
        return f"{words} Run the job again to resume."

    def close(self) -> None:
        self._source.close()

    async def _plans(self) -> AsyncIterator[tuple[Plan, Item | None]]:
        planner = Planner(self._rules)
        there = self._context.asking.items(self._to, acl=self._rules.acl)
        async for source, target in side_by_side(self._source.items(), there):
            if source is not None and not (self._to == "/" and is_system(at("/", source.path))):
                yield planner.plan(source, target), target

    async def _missing_parents(self) -> list[Operation]:
        """What creates the parents that do not exist, the topmost first. They get the ACL of the znode above them."""
        missing: list[str] = []
        above = parent_of(self._to) or "/"
        while (found := await self._context.asking.one(above, acl=True)) is None:
            self._check_parent(above)
            missing.insert(0, above)
            above = parent_of(above) or "/"
        if found.kind == "ephemeral":
            raise Stopped(
                Problem("ephemeral-parent", f"{above} is ephemeral, and ephemeral znodes cannot have children.")
            )
        if missing and (not found.acl or secret(found.acl)):
            words = (
                f"The parent {missing[0]} does not exist and would inherit the ACL of {above}, which Zooscope "
                "cannot fully read."
            )
            raise Stopped(Problem("bad-acl", words, "Create it first."))
        return [Operation("create", path, acl=found.acl or []) for path in missing]

    def _check_parent(self, path: str) -> None:
        """Raise `Stopped` if a parent that does not exist may not be created."""
        words = f"The parent {path} does not exist"
        if self._highest is None or path == "/":
            raise Stopped(Problem("no-znode", f"{words}.", 'Create it first, or send "parents": true.'))
        if not prefixes.covers(self._highest, path):
            raise Stopped(
                Problem(
                    "not-permitted",
                    f"{words}, and you do not have permission to create it.",
                    "Ask an administrator to create it.",
                )
            )

    def _check_length(self, path: str) -> None:
        try:
            check_new_path(at(self._to, path))
        except InvalidTopicError as bad:
            text = f"{bad.problem.message} Nothing was changed."
            raise Stopped(Problem(bad.problem.code, text, "Choose a shorter path.")) from None

    async def _check_weight(self, op: Operation) -> None:
        try:
            await self._context.asking.check(op)
        except CallFailed as failed:
            if failed.problem.code != "too-large":
                raise
            text = f"{op.path} is too large for this cluster. {failed.problem.message} Nothing was changed."
            raise Stopped(Problem("too-large", text, failed.problem.hint)) from None

    def _conflict(self) -> Problem | None:
        if (first := self._first.get("conflict")) is None:
            return None
        others = self._report.counts["conflict"] - 1
        path = at(self._to, first.wanted.path)
        more = f", and {counted(others, 'more is', 'more are')} in conflict" if others else ""
        words = f"{path} {WHY[first.differs[-1]]}{more}. Nothing was changed."
        return Problem("exists", words, "Review the differences, then choose skip or overwrite.")

    def _no_acls(self) -> Problem | None:
        if (first := self._first.get("no-acl")) is None:
            return None
        secret = first.differs[-1] == "secret"
        withheld = "copying password digests requires the subtree.export permission at the source"
        words = no_acls(self._report.counts["no-acl"], self._source.hides if secret else withheld)
        return Problem("bad-acl" if secret else "not-permitted", words, WITHOUT_ACLS)

    def _ahead(self) -> str:
        counts, problem = self._report.counts, self._no_acls()
        parents, named = ", ".join(op.path for op in self.parents), ", ".join(self._named)
        return (
            f"{znodes(counts['create'])} would be created{self._on}, {number(counts['overwrite'])} "
            f"overwritten; {counted(counts['same'], 'is', 'are')} identical, {number(counts['skip'])} would "
            f"be skipped, {counted(counts['conflict'], 'is', 'are')} in "
            f"conflict.{f' Missing parents would also be created: {parents}.' if parents else ''}"
            f"{f' First new znodes: {named}.' if named else ''}"
            f"{f' {problem.message} {problem.hint}' if problem else ''}"
        )

    def _besides(self) -> str:
        same, skipped = self._report.counts["same"], self._report.counts["skip"]
        words = f" {znodes(same, 'was', 'were')} already identical." if same else ""
        why = ", ".join(f"{number(self._left_out[one])} {AWAY[one]}" for one in AWAY if self._left_out[one])
        words += f" {znodes(skipped, 'was', 'were')} skipped{why and f' ({why})'}." if skipped else ""
        return words + (f" Skipped {znodes(self._unlisted)} that Zooscope cannot list." if self._unlisted else "")
