"""Delete a subtree recursively.

Znodes are deleted in batches, leaves first. The job fails if the subtree has more znodes than the request allows.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from dashboard.jobs.context import JobContext, JobFailedError, Outcome, ResultLostError, format_count, format_znodes
from dashboard.jobs.subtree import ZnodeItem, join_path
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import Operation, OperationFailure

BATCH_SIZE = 500

# The maximum number of passes over the subtree. Later passes delete the znodes that were created during the job.
MAX_PASSES = 20

# The job fails after this many consecutive passes that delete nothing.
MAX_IDLE_PASSES = 3

# The delay between passes gives the bridge's mirror of the tree time to see new znodes.
PASS_DELAY_SECONDS = 0.25


class Deletion:
    """A recursive delete. ``deleted_count`` includes only deletions that the ensemble has confirmed."""

    def __init__(self, context: JobContext, root: str, max_znodes: int) -> None:
        self._context = context
        self._root = root
        self._max_znodes = max_znodes
        self.deleted_count = 0
        self._initial_count = 0
        self._first_problem: ErrorInfo | None = None
        self._unlistable_parent: ZnodeItem | None = None

    async def run(self) -> Outcome:
        subtree_count = await self._context.client.count(self._root)
        if not subtree_count.exists:
            raise JobFailedError(
                ErrorInfo("no-znode", f"{self._root} does not exist.", "Another client may have deleted it.")
            )
        if subtree_count.znodes > self._max_znodes:
            raise JobFailedError(
                _limit_exceeded_problem(self._max_znodes, f"The subtree now has {format_znodes(subtree_count.znodes)}.")
            )
        if subtree_count.unlisted:
            raise JobFailedError(_unlistable_problem(self._root, subtree_count.unlisted))
        self._initial_count = subtree_count.znodes
        self._context.total = subtree_count.znodes
        idle_passes = 0
        for _ in range(MAX_PASSES):
            previous_count = self.deleted_count
            is_first_pass = previous_count == 0 and idle_passes == 0
            if await self._run_pass(verify=not is_first_pass):
                return Outcome("done", self._format_summary())
            if self._first_problem is not None:
                raise JobFailedError(self._first_problem)
            idle_passes = idle_passes + 1 if self.deleted_count == previous_count else 0
            if (parent := self._unlistable_parent) is not None:
                raise JobFailedError(_unlistable_problem(join_path(self._root, parent.path), parent.unlisted))
            if idle_passes == MAX_IDLE_PASSES:
                break
            await asyncio.sleep(PASS_DELAY_SECONDS)
        raise JobFailedError(
            ErrorInfo(
                "not-empty",
                f"Znodes are being created under {self._root} as fast as they are deleted.",
                "Stop the client that creates them, then delete the rest.",
            )
        )

    def format_progress(self) -> str:
        total = max(self._initial_count, self.deleted_count)
        return f"Deleted {format_count(self.deleted_count)} of {format_znodes(total)}"

    async def describe_current_state(self) -> str:
        subtree_count = await self._context.client.count(self._root)
        return f"{self._root} now has {format_znodes(subtree_count.znodes)}, including itself."

    def close(self) -> None:
        pass

    def _format_summary(self) -> str:
        if self.deleted_count == self._initial_count:
            return f"Deleted all {format_znodes(self.deleted_count)}."
        if self.deleted_count < self._initial_count:
            return f"{self.format_progress()}. The rest were already deleted."
        extra_count = format_count(self.deleted_count - self._initial_count)
        return f"Deleted {format_znodes(self.deleted_count)}, including {extra_count} created during the job."

    async def _run_pass(self, *, verify: bool) -> bool:
        """Delete every znode that the bridge's mirror lists in the subtree. Return whether the subtree's root is gone.

        Args:
            verify: Read each znode from the ensemble first, to find children that no watch event reported.
        """
        found_any = False
        # Requesting the ACLs makes the bridge read each znode from the ensemble.
        async for items, _ in self._context.client.iterate_pages(self._root, data=False, acl=verify, leaves_first=True):
            found_any = found_any or bool(items)
            self._unlistable_parent = next((item for item in items if item.unlisted), self._unlistable_parent)
            remaining = items
            while remaining:
                self._context.raise_if_canceled()
                allowance = self._max_znodes - self.deleted_count
                if allowance <= 0:
                    raise JobFailedError(
                        _limit_exceeded_problem(self._max_znodes, "More znodes were created during the job.")
                    )
                batch_size = min(BATCH_SIZE, allowance)
                batch = remaining[:batch_size]
                remaining = remaining[batch_size:]
                if await self._delete_batch(batch):
                    return True
        return not found_any

    async def _delete_batch(self, batch: Sequence[ZnodeItem]) -> bool:
        """Delete the znodes in ``batch``, and return whether the root is gone."""
        result = await self._context.apply_batch(
            [Operation("delete", join_path(self._root, item.path)) for item in batch]
        )
        self.deleted_count += result.done
        self._context.done = self.deleted_count
        self._context.message = self.format_progress()
        if result.lost:
            raise ResultLostError(result.lost)
        failed_indexes = {failure.at for failure in result.failed}
        for failure in result.failed:
            self._record_failure(failure)
        last = len(batch) - 1
        includes_root = batch[last].path == ""  # Leaves come first, so the root can only be last.
        return includes_root and (last not in failed_indexes or self._was_already_deleted(result.failed, last))

    def _record_failure(self, failure: OperationFailure) -> None:
        """Remember the first error that must fail the job.

        "no-znode" is ignored because the znode is already gone. "not-empty" is ignored because the next pass deletes
        the new children.
        """
        if failure.problem.code not in ("no-znode", "not-empty") and self._first_problem is None:
            self._first_problem = failure.problem

    def _was_already_deleted(self, failures: Sequence[OperationFailure], index: int) -> bool:
        return any(failure.at == index and failure.problem.code == "no-znode" for failure in failures)


def _limit_exceeded_problem(max_znodes: int, reason: str) -> ErrorInfo:
    return ErrorInfo(
        "too-many",
        f"{reason} The limit for this request is {format_count(max_znodes)}.",
        "Check the subtree again, and raise the limit.",
    )


def _unlistable_problem(path: str, count: int) -> ErrorInfo:
    message = f"Cannot delete {path}: Zooscope is not allowed to list {format_znodes(count)} under it."
    return ErrorInfo("acl-denied", message, "Grant Zooscope read access, or use a client that has it.")
