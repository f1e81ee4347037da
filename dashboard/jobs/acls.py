"""Changes the ACLs of a whole subtree, leaves first, so that a parent does not lock anybody out too early."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Literal

from dashboard.jobs.context import JobContext, Lost, Outcome, Report, Stopped, number, took_effect, znodes
from dashboard.jobs.subtree import at, same_acl
from zkbridge.protocol.base import Problem
from zkbridge.protocol.editing import AclEntry, Operation

STEP = 500
LETTERS = "cdrwa"

Mode = Literal["replace", "add", "remove"]
Held = Literal["surely", "perhaps", "nobody"]


class AclChange:
    """Each ACL is changed only if it still has the version that was read. If one cannot be changed, this is reported,
    and the others continue.

    If nobody could change an ACL again after entries were removed, ``force`` is needed. If a whole new ACL has this
    effect, it is only reported.
    """

    def __init__(
        self, context: JobContext, top: str, acl: Sequence[AclEntry], mode: Mode, *, force: bool = False
    ) -> None:
        self._context, self._top, self._acl, self._mode, self._force = context, top, acl, mode, force
        self._shut: Counter[Held] = Counter()
        self._changed = self._seen = self._unlisted = 0
        self._report = Report()
        self._first: Problem | None = None

    async def run(self) -> Outcome:
        counted = await self._context.asking.count(self._top)
        if not counted.exists:
            raise Stopped(Problem("no-znode", f"{self._top} does not exist.", "It may have been deleted."))
        self._context.total, self._unlisted = counted.znodes, counted.unlisted
        async for items, _ in self._context.asking.pages(self._top, data=False, up=True, in_place=True):
            due: list[Operation] = []
            for item in items:
                self._seen += 1
                if item.acl is None:
                    words = f"Zooscope cannot read the ACL of {at(self._top, item.path)}."
                    self._refuse(item.path, Problem("acl-denied", words))
                    continue
                wanted = changed(item.acl, self._acl, self._mode)
                if not wanted:
                    words = f"The ACL of {at(self._top, item.path)} would be empty, which locks out all clients."
                    self._refuse(item.path, Problem("bad-acl", words, "Keep at least one entry."))
                elif same_acl(item.acl, wanted):
                    self._report.add("same", item.path, shown=False)
                elif self._mode == "remove" and not self._force and held(wanted) == "nobody" != held(item.acl):
                    words = (
                        f"The ACL of {at(self._top, item.path)} would have no ADMIN entry, so it could not be "
                        "changed again."
                    )
                    self._refuse(
                        item.path,
                        Problem("bad-acl", words, "Grant 'a' to at least one identity, or send \"force\": true."),
                    )
                else:
                    due.append(Operation("acl", at(self._top, item.path), acl=list(wanted), version=item.aversion))
            for begin in range(0, len(due), STEP):
                self._context.go_on()
                await self._step(due[begin : begin + STEP])
            self._context.done, self._context.words = self._seen, self.told()
        report = self._report.plain("changed", "same", "refused")
        if self._first is not None:
            words = f"{self.told()}; {number(self._report.counts['refused'])} could not be changed.{self._warned()}"
            return Outcome("failed", words, self._first, report)
        words = f"{self.told()}; {number(self._report.counts['same'])} already matched.{self._warned()}"
        return Outcome("done", words, report=report)

    def told(self) -> str:
        return f"Changed the ACL of {number(self._changed)} of {znodes(self._context.total or 0)}"

    async def look(self) -> str:
        return "Run the job again to resume."

    def close(self) -> None:
        pass

    async def _step(self, ops: Sequence[Operation]) -> None:
        applied = await self._context.step(ops)
        self._changed += applied.done
        self._report.counts["changed"] += applied.done
        self._shut.update(held(ops[place].acl) for place in took_effect(applied, len(ops)))
        for failed in applied.failed:
            if failed.problem.code != "no-znode":
                self._refuse(ops[failed.at].path, failed.problem)
        if applied.lost:
            raise Lost(applied.lost)

    def _warned(self) -> str:
        """Whom the changed ACLs lock out, and what was not reached."""
        nobody, perhaps = self._shut["nobody"], self._shut["perhaps"]
        words = f" Skipped {znodes(self._unlisted)} that Zooscope cannot list." if self._unlisted else ""
        words += f" Only the ZooKeeper superuser can now change the ACL of {number(nobody)} of them." if nobody else ""
        if perhaps:
            words += (
                f" Zooscope can change the ACL of {number(perhaps)} of them again only if a new entry matches "
                "its identity."
            )
        return words

    def _refuse(self, path: str, problem: Problem) -> None:
        self._first = self._first or problem
        self._report.add("refused", path, [problem.code])


def held(acl: Sequence[AclEntry]) -> Held:
    """Whether the bridge can change such an ACL again."""
    holders = [ace.scheme for ace in acl if "a" in ace.perms]
    if "world" in holders or "auth" in holders:
        return "surely"
    return "perhaps" if holders else "nobody"


def changed(present: Sequence[AclEntry], acl: Sequence[AclEntry], mode: Mode) -> list[AclEntry]:
    """The new ACL. Entries with the same scheme and id are combined, and letters are added or removed one by one."""
    if mode == "replace":
        return list(acl)
    perms = {(ace.scheme, ace.id): set[str]() for ace in [*present, *(acl if mode == "add" else [])]}
    for ace in present:
        perms[ace.scheme, ace.id] |= set(ace.perms)
    for ace in acl:
        if mode == "add":
            perms[ace.scheme, ace.id] |= set(ace.perms)
        elif (ace.scheme, ace.id) in perms:
            perms[ace.scheme, ace.id] -= set(ace.perms)
    return [
        AclEntry(scheme, name, "".join(letter for letter in LETTERS if letter in letters))
        for (scheme, name), letters in perms.items()
        if letters
    ]
