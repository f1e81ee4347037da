"""Change ACLs recursively, leaves first, so that a parent's new ACL cannot block access to its descendants."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Literal

from dashboard.jobs.context import (
    JobContext,
    JobFailedError,
    Outcome,
    Report,
    ResultLostError,
    format_znodes,
    get_applied_indexes,
)
from dashboard.jobs.subtree import ZnodeItem, is_same_acl, join_path
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import AclEntry, Operation

BATCH_SIZE = 500
PERMISSION_LETTERS = "cdrwa"

Mode = Literal["replace", "add", "remove"]
AdminAccess = Literal["granted", "uncertain", "denied"]


class AclChange:
    """Replace, add or remove ACL entries throughout a subtree.

    An ACL is written only if its version has not changed since it was read. If a znode cannot be changed, the job
    reports the failure and continues.

    In 'remove' mode, removing the last ADMIN entry of an ACL requires ``force``. In 'replace' mode, an ACL without an
    ADMIN entry is accepted with a warning.
    """

    def __init__(
        self, context: JobContext, root: str, acl: Sequence[AclEntry], mode: Mode, *, force: bool = False
    ) -> None:
        self._context = context
        self._root = root
        self._acl = acl
        self._mode = mode
        self._force = force
        self._admin_access_counts: Counter[AdminAccess] = Counter()
        self._changed_count = 0
        self._visited_count = 0
        self._unlisted_count = 0
        self._report = Report()
        self._first_problem: ErrorInfo | None = None

    async def run(self) -> Outcome:
        subtree_count = await self._context.client.count(self._root)
        if not subtree_count.exists:
            raise JobFailedError(ErrorInfo("no-znode", f"{self._root} does not exist.", "It may have been deleted."))
        self._context.total = subtree_count.znodes
        self._unlisted_count = subtree_count.unlisted
        async for items, _ in self._context.client.iterate_pages(
            self._root, data=False, leaves_first=True, in_place=True
        ):
            operations: list[Operation] = []
            for item in items:
                self._visited_count += 1
                if (operation := self._plan_change(item)) is not None:
                    operations.append(operation)
            for start in range(0, len(operations), BATCH_SIZE):
                self._context.raise_if_canceled()
                await self._apply_batch(operations[start : start + BATCH_SIZE])
            self._context.done = self._visited_count
            self._context.message = self.format_progress()
        report = self._report.serialize("changed", "same", "refused")
        if self._first_problem is not None:
            failed_count = f"{self._report.counts['refused']:,}"
            message = f"{self.format_progress()}; {failed_count} could not be changed.{self._format_warnings()}"
            return Outcome("failed", message, self._first_problem, report)
        unchanged_count = f"{self._report.counts['same']:,}"
        message = f"{self.format_progress()}; {unchanged_count} already matched.{self._format_warnings()}"
        return Outcome("done", message, report=report)

    def format_progress(self) -> str:
        return f"Changed the ACL of {self._changed_count:,} of {format_znodes(self._context.total or 0)}"

    async def describe_current_state(self) -> str:
        return "Run the job again to resume."

    def close(self) -> None:
        pass

    def _plan_change(self, item: ZnodeItem) -> Operation | None:
        """Return the operation that changes a znode's ACL, or report why the znode is skipped and return None."""
        path = join_path(self._root, item.path)
        if item.acl is None:
            self._record_failure(item.path, ErrorInfo("acl-denied", f"Zooscope cannot read the ACL of {path}."))
            return None
        new_acl = compute_acl(item.acl, self._acl, self._mode)
        if not new_acl:
            message = f"The ACL of {path} would be empty, which locks out all clients."
            self._record_failure(item.path, ErrorInfo("bad-acl", message, "Keep at least one entry."))
            return None
        if is_same_acl(item.acl, new_acl):
            self._report.add("same", item.path, listed=False)
            return None
        loses_last_admin = get_admin_access(new_acl) == "denied" and get_admin_access(item.acl) != "denied"
        if self._mode == "remove" and loses_last_admin and not self._force:
            message = f"The ACL of {path} would have no ADMIN entry, so it could not be changed again."
            hint = "Grant 'a' to at least one identity, or send \"force\": true."
            self._record_failure(item.path, ErrorInfo("bad-acl", message, hint))
            return None
        return Operation("acl", path, acl=new_acl, version=item.aversion)

    async def _apply_batch(self, operations: Sequence[Operation]) -> None:
        result = await self._context.apply_batch(operations)
        self._changed_count += result.done
        self._report.counts["changed"] += result.done
        self._admin_access_counts.update(
            get_admin_access(operations[index].acl) for index in get_applied_indexes(result, len(operations))
        )
        for failure in result.failed:
            if failure.problem.code != "no-znode":
                self._record_failure(operations[failure.index].path, failure.problem)
        if result.lost:
            raise ResultLostError(result.lost)

    def _format_warnings(self) -> str:
        """Describe the znodes that were skipped, and those whose ACL Zooscope may be unable to change again."""
        locked_out = self._admin_access_counts["denied"]
        uncertain = self._admin_access_counts["uncertain"]
        message = ""
        if self._unlisted_count:
            message += f" Skipped {format_znodes(self._unlisted_count)} that Zooscope cannot list."
        if locked_out:
            message += f" Only the ZooKeeper superuser can now change the ACL of {locked_out:,} of them."
        if uncertain:
            message += (
                f" Zooscope may have lost admin access to {uncertain:,} of them. It keeps access only if "
                "one of the new ACL entries matches its credentials."
            )
        return message

    def _record_failure(self, path: str, problem: ErrorInfo) -> None:
        self._first_problem = self._first_problem or problem
        self._report.add("refused", path, [problem.code])


def get_admin_access(acl: Sequence[AclEntry]) -> AdminAccess:
    """Classify whether ``acl`` would grant Zooscope the ADMIN permission, which is needed to change the ACL again."""
    admin_schemes = [ace.scheme for ace in acl if "a" in ace.perms]
    if "world" in admin_schemes or "auth" in admin_schemes:
        return "granted"
    return "uncertain" if admin_schemes else "denied"


def compute_acl(current: Sequence[AclEntry], acl: Sequence[AclEntry], mode: Mode) -> list[AclEntry]:
    """Return the result of applying ``acl`` to ``current``.

    The modes 'add' and 'remove' work on individual permissions. Entries with the same scheme and ID are merged, and
    entries that have no permissions left are dropped.
    """
    if mode == "replace":
        return list(acl)
    perms: dict[tuple[str, str], set[str]] = {}
    for ace in current:
        perms.setdefault((ace.scheme, ace.id), set()).update(ace.perms)
    for ace in acl:
        if mode == "add":
            perms.setdefault((ace.scheme, ace.id), set()).update(ace.perms)
        elif (ace.scheme, ace.id) in perms:
            perms[ace.scheme, ace.id] -= set(ace.perms)
    return [
        AclEntry(scheme, name, "".join(letter for letter in PERMISSION_LETTERS if letter in letters))
        for (scheme, name), letters in perms.items()
        if letters
    ]
