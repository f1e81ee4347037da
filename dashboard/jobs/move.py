"""Move a subtree to another path.

A small subtree is moved in a single transaction. A larger one is copied, compared with its copy, and then deleted.

A source znode is deleted only if it matched its copy and has not changed since the comparison. Any other znode remains
at the source, and so do its ancestors.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Sequence
from typing import Any, Literal

from dashboard.jobs.context import (
    MAX_BATCH_BYTES,
    JobContext,
    JobFailedError,
    Outcome,
    Report,
    ResultLostError,
    estimate_size,
    format_with_verb,
    format_znodes,
)
from dashboard.jobs.delete import Deleter, Target
from dashboard.jobs.sources import LiveSource
from dashboard.jobs.subtree import ZnodeItem, join_path, merge_by_path, parent_of
from dashboard.jobs.transfer import CONFLICT_LABELS, Plan, Planner, Transfer, TransferRules, build_operations
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import Operation

# The reason why a znode remains at the source. "below" means that the znode is a descendant of a skipped znode. "above"
# means that it is an ancestor of a remaining znode.
SkipReason = Literal["differs", "ephemeral", "unreadable", "below", "changed", "above"]

# The singular and plural form of each label.
SKIP_REASON_LABELS: dict[SkipReason, tuple[str, str]] = {
    "differs": ("exists at the destination with different data", "exist at the destination with different data"),
    "ephemeral": ("is ephemeral", "are ephemeral"),
    "unreadable": ("is unreadable", "are unreadable"),
    "below": ("is under a skipped znode", "are under a skipped znode"),
    "changed": ("was changed or created during the job", "were changed or created during the job"),
    "above": ("is an ancestor of a remaining znode", "are ancestors of a remaining znode"),
}


class RemainingZnodes:
    """Track the relative paths of the znodes that a move leaves at the source, and the reason for each."""

    def __init__(self) -> None:
        self.counts: Counter[SkipReason] = Counter()
        self._reasons: dict[str, tuple[SkipReason, Sequence[str]]] = {}

    def __contains__(self, path: str) -> bool:
        return path in self._reasons

    def __len__(self) -> int:
        return len(self._reasons)

    def add(self, path: str, reason: SkipReason, differs: Sequence[str] = ()) -> None:
        """Record that a znode and its ancestors remain at the source.

        If the znode was already recorded, its reason is replaced only if that reason was "above".
        """
        if path in self._reasons:
            existing_reason, _ = self._reasons[path]
            if existing_reason != "above":
                return
            self.counts["above"] -= 1
        self._record(path, reason, differs)
        while path:
            path = parent_of(path)
            if path in self._reasons:
                return
            self._record(path, "above", ())

    def format_reasons(self) -> str:
        """Summarize the reasons, for example "1 is ephemeral, 2 are unreadable"."""
        return ", ".join(
            format_with_verb(self.counts[reason], *labels)
            for reason, labels in SKIP_REASON_LABELS.items()
            if self.counts[reason]
        )

    def serialize(self, moved_count: int) -> dict[str, Any]:
        """Build the job's report, in which the remaining znodes count as skipped."""
        report = Report()
        report.counts["moved"] = moved_count
        for path, (reason, differs) in self._reasons.items():
            report.add("skip", path, differs or [reason], listed=reason != "above")
        return report.serialize("moved", "skip")

    def _record(self, path: str, reason: SkipReason, differs: Sequence[str]) -> None:
        self._reasons[path] = (reason, differs)
        self.counts[reason] += 1


# The largest subtree that is moved in one transaction. Each znode takes two operations: a create and a delete.
MAX_ATOMIC_ZNODES = 400


class Move:
    """A job that moves the subtree at ``path`` to ``destination``.

    ``topmost_parent`` is the highest ancestor of ``destination`` that the job may create. If it is None, all ancestors
    must already exist.
    """

    def __init__(
        self, context: JobContext, path: str, destination: str, rules: TransferRules, topmost_parent: str | None = None
    ) -> None:
        self._context = context
        self._path = path
        self._destination = destination
        self._rules = rules
        self._source = LiveSource(context.client, path, acl=rules.acl)
        self._copy = Transfer(context, self._source, destination, rules, "Copied", topmost_parent=topmost_parent)
        self._remaining = RemainingZnodes()
        self._deleted_count = 0
        self._not_empty_count = 0
        # Maps each source znode's relative path to its ACL version at verification time. Version 0 is not stored.
        self._copied_acl_versions: dict[str, int] = {}

    async def run(self) -> Outcome:
        await self._copy.prepare()
        outcome = await self._move()
        counters = self._copy.counters
        if not counters.format_warning():
            return outcome
        report = (outcome.report or self._remaining.serialize(self._deleted_count)) | counters.report()
        return Outcome(outcome.state, outcome.message + counters.format_warning(), outcome.problem, report)

    async def _move(self) -> Outcome:
        if self._copy.count_if_all_new <= MAX_ATOMIC_ZNODES and await self._try_atomic_move():
            return Outcome(
                "done", f"Moved {format_znodes(self._deleted_count)} to {self._destination} in one transaction."
            )
        await self._copy.write()
        verified_zxid = await self._verify_copy()
        await self._delete_source(verified_zxid)
        remaining = self._remaining
        if remaining.counts["changed"] or self._not_empty_count:
            raise JobFailedError(
                ErrorInfo(
                    "wrong-version",
                    f"Some znodes under {self._path} were changed or created during the job and were not moved.",
                    "Diff the two subtrees, then move or delete the rest.",
                )
            )
        message = f"Moved {format_znodes(self._deleted_count)} to {self._destination}."
        if not remaining:
            return Outcome("done", message)
        message += (
            f" {format_znodes(len(remaining), 'remains', 'remain')} at {self._path}: {remaining.format_reasons()}."
        )
        report = remaining.serialize(self._deleted_count)
        if self._deleted_count:
            return Outcome("done", message, report=report)
        problem = ErrorInfo("exists", "Nothing was moved.", f"Diff {self._path} against {self._destination}.")
        return Outcome("failed", message, problem, report)

    def format_progress(self) -> str:
        return f"{self._copy.format_progress()}; deleted {self._deleted_count:,} at {self._path}"

    async def describe_current_state(self) -> str:
        source = await self._context.client.count(self._path)
        target = await self._context.client.count(self._destination)
        return (
            f"{self._path} now has {format_znodes(source.znodes)}, and {self._destination} has "
            f"{target.znodes:,}. Diff the two subtrees."
        )

    def close(self) -> None:
        pass

    async def _try_atomic_move(self) -> bool:
        """Move the subtree in one transaction. If that is not possible, change nothing and return False."""
        creates: list[Operation] = []
        deletes: list[Operation] = []
        planner = Planner(self._rules)
        async for item in self._source.items():
            plan = planner.plan(item, None)
            if plan.action != "create":
                return False
            creates += build_operations(plan, None, self._destination)
            deletes.append(Operation("delete", join_path(self._path, item.path), version=item.version))
        operations = [*self._copy.parent_operations, *creates, *reversed(deletes)]
        if len(creates) > MAX_ATOMIC_ZNODES or sum(map(estimate_size, operations)) > MAX_BATCH_BYTES:
            return False
        self._context.raise_if_canceled()
        result = await self._context.client.apply(operations, atomic=True)
        if result.lost:
            raise ResultLostError(result.lost)
        if result.failed:
            problem = result.failed[0].problem
            # Fall back to batches if a copied ACL forbids creating the children, or if jute.maxbuffer is too low.
            if problem.code in ("acl-denied", "too-large"):
                return False
            raise JobFailedError(problem)
        self._deleted_count = len(deletes)
        self._context.done = len(deletes)
        return True

    async def _verify_copy(self) -> int:
        """Compare the copy with the source, and return the last zxid known before the comparison."""
        self._context.message = f"{self._copy.format_progress()}; verifying the copy"
        planner = Planner(self._rules)
        zxid = 0

        async def iterate_source() -> AsyncIterator[ZnodeItem]:
            nonlocal zxid
            async for page_items, page in self._context.client.iterate_pages(self._path, acl=self._rules.acl):
                zxid = zxid or int(page.zxid, 16)
                for item in page_items:
                    yield item

        target_items = self._context.client.iterate_items(self._destination, acl=self._rules.acl)
        async for source, target in merge_by_path(iterate_source(), target_items):
            if source is None:
                continue
            self._context.raise_if_canceled()
            if source.aversion:
                self._copied_acl_versions[source.path] = source.aversion
            plan = planner.plan(source, target)
            if plan.action == "skip":
                reason = self._get_exclusion_reason(source) or ("differs" if target else "below")
                self._remaining.add(source.path, reason, plan.differs)
            elif plan.action != "same":
                raise JobFailedError(self._mismatch_problem(plan))
        return zxid

    def _get_exclusion_reason(self, item: ZnodeItem) -> SkipReason | None:
        """Return the reason if the znode cannot be moved regardless of the destination. Otherwise, return None."""
        if item.unreadable:
            return "unreadable"
        return "ephemeral" if item.kind == "ephemeral" and self._rules.ephemerals == "skip" else None

    def _mismatch_problem(self, plan: Plan) -> ErrorInfo:
        path = join_path(self._destination, plan.znode.path)
        if plan.differs:
            difference = f"{path} {CONFLICT_LABELS[plan.differs[-1]]}"
        else:
            difference = f"{path} does not exist at the destination"
        message = f"The source and destination differ: {difference}. Nothing was deleted at {self._path}."
        return ErrorInfo(
            "wrong-version", message, "Another client is modifying them. Diff the two subtrees, then retry the move."
        )

    async def _delete_source(self, zxid: int) -> None:
        """Delete the source znodes that were copied, are still readable, and are unchanged since ``zxid``."""
        self._context.done = 0
        deleter = Deleter(self._context, self._path, self._on_deleted)
        async for page_items, _ in self._context.client.iterate_pages(self._path, data=False, leaves_first=True):
            deletable: list[Target] = []
            for item in page_items:
                is_changed = item.mzxid > zxid or item.aversion != self._copied_acl_versions.get(item.path, 0)
                if exclusion_reason := self._get_exclusion_reason(item):
                    self._remaining.add(item.path, exclusion_reason)
                elif is_changed:
                    self._remaining.add(item.path, "changed")
                elif item.path not in self._remaining:
                    deletable.append((item.path, item.version))
            async for path, problem in deleter.delete(deletable):
                if problem.code == "not-empty":
                    self._not_empty_count += 1
                elif problem.code == "wrong-version":
                    self._remaining.add(path, "changed")
                elif problem.code != "no-znode":
                    raise JobFailedError(problem)

    def _on_deleted(self, paths: Sequence[str]) -> None:
        self._deleted_count += len(paths)
        self._context.done = self._deleted_count
        self._context.message = self.format_progress()
