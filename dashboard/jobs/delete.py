"""Delete znodes in batches, and delete a subtree recursively."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator, Sequence

from dashboard.jobs.context import (
    MAX_BATCH_BYTES,
    JobContext,
    JobFailedError,
    Outcome,
    ResultLostError,
    estimate_size,
    format_znodes,
    get_applied_indexes,
)
from dashboard.jobs.subtree import ZnodeItem, join_path
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import Operation

BATCH_SIZE = 500

# The maximum number of passes over the subtree. Later passes delete the znodes that were created during the job.
MAX_PASSES = 20

# The job fails after this many consecutive passes that delete nothing.
MAX_IDLE_PASSES = 3

# The delay between passes gives the bridge's mirror of the tree time to see new znodes.
PASS_DELAY_SECONDS = 0.25

ANY_VERSION = -1

# A path relative to the root of a job, and the data version that the znode must have.
Target = tuple[str, int]


class Deleter:
    """Delete znodes under ``root`` in batches. Every job that deletes in several steps uses this class.

    Args:
        on_deleted: Called after each batch, with the relative paths whose deletion the ensemble has confirmed.
    """

    def __init__(self, context: JobContext, root: str, on_deleted: Callable[[Sequence[str]], None]) -> None:
        self._context = context
        self._root = root
        self._on_deleted = on_deleted

    async def delete(self, targets: Sequence[Target], *, atomic: bool = False) -> AsyncIterator[tuple[str, ErrorInfo]]:
        """Delete the targets in order, and yield the path and the problem of each failure.

        Args:
            atomic: If one deletion fails, apply nothing of its batch, yield only that failure, and stop.

        Raises:
            ResultLostError: The result of a batch is unknown.
        """
        for batch in self.split(targets):
            self._context.raise_if_canceled()
            ops = [Operation("delete", join_path(self._root, path), version=version) for path, version in batch]
            result = await (self._context.client.apply(ops, atomic=True) if atomic else self._context.apply_batch(ops))
            self._on_deleted([batch[index][0] for index in get_applied_indexes(result, len(ops))])
            if result.lost:
                raise ResultLostError(result.lost)
            for failure in result.failed:
                yield batch[failure.index][0], failure.problem
                if atomic:
                    return

    def split(self, targets: Sequence[Target]) -> Iterator[list[Target]]:
        """Split the targets into batches that fit into a request."""
        overhead_bytes = estimate_size(Operation("delete", f"{self._root}/"))
        batch: list[Target] = []
        batch_bytes = 0
        for target in targets:
            size_bytes = overhead_bytes + len(target[0].encode())
            if batch and (len(batch) == BATCH_SIZE or batch_bytes + size_bytes > MAX_BATCH_BYTES):
                yield batch
                batch = []
                batch_bytes = 0
            batch.append(target)
            batch_bytes += size_bytes
        if batch:
            yield batch


class Deletion:
    """A recursive delete, leaves first. It fails if the subtree has more than ``max_znodes`` znodes."""

    def __init__(self, context: JobContext, root: str, max_znodes: int) -> None:
        self._context = context
        self._root = root
        self._max_znodes = max_znodes
        self._deleter = Deleter(context, root, self._on_deleted)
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
        return f"Deleted {self.deleted_count:,} of {format_znodes(total)}"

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
        extra_count = f"{self.deleted_count - self._initial_count:,}"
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
                if await self._delete(remaining[:allowance]):
                    return True
                remaining = remaining[allowance:]
        return not found_any

    async def _delete(self, items: Sequence[ZnodeItem]) -> bool:
        """Delete the znodes, and return whether the root is gone."""
        is_root_gone = items[-1].path == ""  # Leaves come first, so the root can only be last.
        async for path, problem in self._deleter.delete([(item.path, ANY_VERSION) for item in items]):
            if problem.code == "no-znode":
                continue
            if path == "":
                is_root_gone = False
            if problem.code != "not-empty":  # The next pass deletes new children.
                self._first_problem = self._first_problem or problem
        return is_root_gone

    def _on_deleted(self, paths: Sequence[str]) -> None:
        self.deleted_count += len(paths)
        self._context.done = self.deleted_count
        self._context.message = self.format_progress()


def _limit_exceeded_problem(max_znodes: int, reason: str) -> ErrorInfo:
    return ErrorInfo(
        "too-many",
        f"{reason} The limit for this request is {max_znodes:,}.",
        "Check the subtree again, and raise the limit.",
    )


def _unlistable_problem(path: str, count: int) -> ErrorInfo:
    message = f"Cannot delete {path}: Zooscope is not allowed to list {format_znodes(count)} under it."
    return ErrorInfo("acl-denied", message, "Grant Zooscope read access, or use a client that has it.")
