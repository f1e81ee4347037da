"""Compare znodes with a plan, and write only the znodes that have not changed since the dry run.

ZooKeeper's conditional writes compare a single version. They do not notice a changed ACL, or a znode that was deleted
and created again with the same version. Each batch is therefore preceded by a read of its znodes.
docs/operations/data-safety.md describes the race that remains.
"""

import contextlib
import math
import time
from collections.abc import Awaitable, Callable, Sequence
from typing import Literal, NamedTuple

import msgspec
from django.db import DatabaseError
from msgspec.structs import replace

from dashboard.jobs.running.change_journal import ChangeJournal, digest_acl, digest_data
from dashboard.jobs.running.context import BridgeClient, JobContext, JobFailedError, ResultLostError, format_znodes
from dashboard.jobs.running.report import ReportBuilder
from dashboard.jobs.running.saved_plan import JobChange, Step, Steps
from dashboard.jobs.subtree import join_path, relative_path
from dashboard.live.bridge_connection import CallError
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import OPEN_ACL, BatchResult, Operation, Revision, RevisionResult, estimate_step_bytes

# A batch is sent as one transaction, which must stay below jute.maxbuffer.
MAX_BATCH_OPERATIONS = 500
MAX_BATCH_BYTES = 800_000

# Upper bounds for the fixed-size fields in a request.
OPERATION_OVERHEAD_BYTES = 150
ACL_ENTRY_OVERHEAD_BYTES = 30

MAX_REMEMBERED_CONFLICTS = 100_000

# How long the result of a batch waits for the next one, with which it is stored.
MAX_UNSAVED_SECONDS = 0.5

_DATA_ACTIONS = ("create", "set", "delete")

# What happened to a znode after the dry run.
Change = Literal[
    "created",
    "deleted",
    "recreated",
    "changed",
    "acl-changed",
    "children",
    "used",
    "parent-deleted",
    "parent-acl-changed",
]

_CHANGES_BY_CODE: dict[str, Change] = {
    "exists": "created",
    "no-znode": "deleted",
    "wrong-version": "changed",
    "not-empty": "children",
}


class Side(NamedTuple):
    """A subtree that a plan refers to: the one that it changes, or the source of a copy or move."""

    client: BridgeClient
    root: str
    is_source: bool = False


class ConflictError(Exception):
    """Raised to stop a job at a znode that has changed since the dry run. The job then reports that conflict."""

    def __init__(self, side: Side, path: str, change: Change) -> None:
        super().__init__(f"{path}: {change}")
        self.conflict = (side, path, change)


class Write(msgspec.Struct, frozen=True, gc=False):
    """An operation that carries out ``step``.

    Once the operation is applied, the report lists the znode with ``status``. If that is "", the znode is not reported.
    If ``is_joined`` is true, the write must be in the same transaction as the one before it.
    """

    op: Operation
    step: Step
    side: Side
    status: str
    differs: Sequence[str] = ()
    is_joined: bool = False


def find_change(planned: Revision | None, current: RevisionResult, *, allows_new_data: bool = False) -> Change | None:
    """Return how a znode has changed, apart from its children. None stands for a znode that does not exist."""
    if planned is None:
        return None if current is None else "created"
    if current is None:
        return "deleted"
    if isinstance(current, str):
        return "acl-changed"
    if current.czxid != planned.czxid:
        return "recreated"
    if not allows_new_data and (current.version != planned.version or planned.mtime not in (None, current.mtime)):
        return "changed"
    return "acl-changed" if current.aversion != planned.aversion else None


class Applier:
    """Send the writes of a plan, and record the applied ones and the conflicts in ``report``.

    Args:
        skips_conflicts: After a conflict, continue with the other groups of steps. Otherwise raise `JobFailedError`.
        on_progress: Called after each batch.

    Attributes:
        last_zxid: The zxid of the latest write, or the last one before the job.
        journal: Where the writes are stored for an undo, or None.
        advanced_steps: By how much sequence counters have been advanced.
        conflict_hint: The advice that the user gets after a conflict.
        temporary_acls: The znodes that may have a temporary ACL entry (see `Operation.temporary_perms`). Each path
            maps to the write that added the entry, and to an upper bound for the znode's czxid.
    """

    def __init__(
        self,
        context: JobContext,
        report: ReportBuilder,
        *,
        skips_conflicts: bool,
        on_progress: Callable[[], None],
    ) -> None:
        self.temporary_acls: dict[str, tuple[Write, float]] = {}
        context.temporary_acl_paths = self.temporary_acls.keys()
        self.conflict_hint = "Start another dry run to review the changes."
        self.last_zxid = 0
        self.advanced_steps = 0
        self.journal: ChangeJournal | None = None
        self._context = context
        self._report = report
        self._skips_conflicts = skips_conflicts
        self._on_progress = on_progress
        self._first_conflict = ""
        self._flush_due_at = math.inf
        self._reported: set[tuple[bool, int]] = set()
        # One byte for each group number, which is 1 if that group is skipped. A set would take 60 times as much memory.
        self._skipped_groups = bytearray()

    def add_conflict(self, side: Side, path: str, change: Change, group: int | None = None) -> None:
        """Report a znode that has changed, and skip the remaining steps of ``group``."""
        # Report each path only once. A re-created znode is found twice: by its own step, and as a new child of its
        # parent.
        key = (side.is_source, hash(path))
        if key not in self._reported:
            self._report.add("conflict", path, [change], is_source=side.is_source)
            if len(self._reported) < MAX_REMEMBERED_CONFLICTS:
                self._reported.add(key)
        self._first_conflict = self._first_conflict or join_path(side.root, path)
        if group is not None:
            self._skipped_groups.extend(bytes(max(0, group + 1 - len(self._skipped_groups))))
            self._skipped_groups[group] = True

    def _is_skipped(self, step: Step) -> bool:
        return step.group < len(self._skipped_groups) and bool(self._skipped_groups[step.group])

    def raise_if_conflicts(self) -> None:
        if count := self._report.counts["conflict"]:
            others = f" and {count - 1:,} more" if count > 1 else ""
            message = f"{format_znodes(count)} changed after the dry run: {self._first_conflict}{others}."
            raise JobFailedError(ErrorInfo("wrong-version", message, self.conflict_hint))

    async def check(
        self, side: Side, expected: Sequence[tuple[Step, Revision | None]], *, must_be_idle: bool = False
    ) -> None:
        """Record a conflict for each znode that lacks its expected revision, and for each unexpected child.

        Args:
            must_be_idle: Whether a child that has come and gone is a conflict too.
        """
        self._context.raise_if_canceled()
        revisions = await side.client.read_revisions([join_path(side.root, step.path) for step, _ in expected])
        for (step, planned), current in zip(expected, revisions, strict=True):
            if planned == current or (current is None and step.action == "delete"):
                continue
            if change := find_change(planned, current, allows_new_data=step.allows_new_data):
                self.add_conflict(side, step.path, change, step.group)
            elif planned and planned.pzxid is not None:
                has_new_child = await self._check_children(side, step, planned.pzxid)
                if not has_new_child and (must_be_idle or step.is_idle_leaf):
                    self.add_conflict(side, step.path, "used", step.group)

    async def _check_children(self, side: Side, step: Step, pzxid: int) -> bool:
        """Record a conflict for each unexpected child, and return whether there is one."""
        has_new_child = False
        parent = join_path(side.root, step.path)
        async for items, _ in side.client.iterate_pages(parent, data=False, acl=False, depth=1):
            self._context.raise_if_canceled()
            for child in items:
                # A child is unexpected if it was created after the parent's planned pzxid. If the child has never been
                # readable, its czxid is unknown, so it counts as unexpected too.
                if child.path and (child.czxid > pzxid or not child.czxid):
                    path = relative_path(join_path(parent, child.path), side.root)
                    self.add_conflict(side, path, "created", step.group)
                    has_new_child = True
        return has_new_child

    async def check_all(self, side: Side, steps: Steps[Step], *, must_be_idle: bool = False) -> None:
        async for page in steps.iterate_pages():
            await self.check(side, [(step, step.revision) for step in page], must_be_idle=must_be_idle)

    async def delete(
        self,
        side: Side,
        steps: Steps[Step],
        *,
        copies: Side | None = None,
        before_batch: Callable[[Sequence[Write]], Awaitable[None]] | None = None,
    ) -> None:
        """Apply delete steps. A group that fits into one transaction is deleted completely or not at all.

        Args:
            copies: The destination of a move. The transaction that deletes a znode also checks its copy there.
            before_batch: Called before each batch is sent. It can call `add_conflict` to have some of the batch's
                groups skipped.
        """

        async def send(writes: Sequence[Write]) -> None:
            if before_batch is not None and writes:
                await before_batch(writes)
            await self.write(writes)

        batch: list[Write] = []
        batch_bytes = 0
        async for page in steps.iterate_pages():
            for step in page:
                writes = [build_delete(side, step)]
                if copies is not None:
                    check = Operation("check", join_path(copies.root, step.path), version=step.copy_version)
                    writes.insert(0, Write(check, Step("same", step.path), copies, ""))
                size_bytes = sum(estimate_size(write.op) for write in writes)
                while batch and is_full(len(batch), batch_bytes + size_bytes):
                    groups = [queued.step.group for queued in batch]
                    end = [*groups, step.group].index(step.group) or len(batch)
                    await send(batch[:end])
                    batch = batch[end:]
                    batch_bytes = sum(estimate_size(queued.op) for queued in batch)
                batch += writes
                batch_bytes += size_bytes
        await send(batch)

    async def write(self, writes: Sequence[Write]) -> None:
        """Apply a batch, in one transaction if possible. Raise `JobFailedError` if a write is rejected."""
        is_atomic = not any(write.op.action == "acl" for write in writes)  # A multi cannot include setACL.
        rejected = await self.send(writes, atomic=is_atomic)
        if is_atomic and rejected and rejected[0][1].code == "too-large":
            if any(write.is_joined or write.op.action == "advance" for write in writes):
                if len(units := group_joined(writes)) > 1:
                    for unit in units:
                        await self.write(unit)
                    return
            elif writes[0].op.action != "check":
                rejected = await self.send(writes, atomic=False)
            # A move's writes are pairs: a check of the copy, and then the delete of the original. Split the batch at an
            # even index, so that each pair stays in one transaction.
            elif half := len(writes) // 4 * 2:
                await self.write(writes[:half])
                await self.write(writes[half:])
                return
        if rejected:
            raise JobFailedError(rejected[0][1])

    async def send(self, writes: Sequence[Write], *, atomic: bool) -> list[tuple[Write, ErrorInfo]]:
        """Apply the writes that are not in conflict, and return those that were rejected for another reason.

        Raises:
            ResultLostError: The result of the batch is unknown.
        """
        while writes := await self._select_unchanged(writes):
            # Do not cancel if every znode in the batch already has its new ACL. Each must get its data too, because its
            # new ACL may not allow Zooscope to write the data in a later job.
            if any(write.op.path not in self.temporary_acls for write in writes):
                self._context.raise_if_canceled()
            result = await self.apply(writes, atomic=atomic)
            rejected = []
            for failure in sorted(result.failed, key=lambda failure: failure.index):
                write = writes[failure.index]
                # An advance fails with "exists" if a lasting znode has the placeholder's name, which is no change.
                is_name_taken = write.op.action == "advance" and failure.problem.code == "exists"
                if not is_name_taken and (change := _CHANGES_BY_CODE.get(failure.problem.code)):
                    self._handle_change(write, change)
                else:
                    rejected.append((write, failure.problem))
            if not self._skips_conflicts:
                self.raise_if_conflicts()
            if rejected or not (atomic and result.failed):
                return rejected
            # The transaction changed nothing, so its other writes are still to be done.
            writes = [write for index, write in enumerate(writes) if index != result.failed[0].index]
        return []

    async def finish_early_data(self, writes: Sequence[Write]) -> None:
        """After a failure, still write the data of the znodes that already have their new ACL.

        That ACL may not allow Zooscope to write the data in a later job. A znode that has changed since the dry run is
        left alone.
        """
        client = self._context.client
        writes = [write for write in writes if write.op.path in self.temporary_acls]
        pairs = zip(writes, await client.read_revisions([write.op.path for write in writes]), strict=True)
        if writes := [write for write, current in pairs if not find_change(write.step.revision, current)]:
            await self.apply(writes, atomic=False)

    async def remove_temporary_acls(self, paths: Sequence[str]) -> None:
        """Give znodes their final ACLs, even if the job was canceled or the user has lost the permission."""
        client = self._context.client.unchecked
        writes = []
        for path, current in zip(paths, await client.read_revisions(paths), strict=True):
            write, max_czxid = self.temporary_acls[path]
            if isinstance(current, Revision) and current.czxid > max_czxid:
                self.add_conflict(write.side, write.step.path, "recreated")
            elif current is not None:
                writes.append(write)
        # Each ACL change expects the ACL version that the earlier write has left, which is one more than that write
        # expected. This also holds for a creation, whose `version` is -1 and which leaves the ACL version 0.
        ops = [Operation("acl", write.op.path, acl=write.op.acl, version=write.op.version + 1) for write in writes]
        result = await client.apply(ops, atomic=False) if ops else BatchResult(0)
        if result.lost:
            raise ResultLostError(result.lost)
        denied = {ops[failure.index].path for failure in result.failed if failure.problem.code not in _CHANGES_BY_CODE}
        for path in set(paths) - denied:
            del self.temporary_acls[path]
        for failure in result.failed:
            if failure.problem.code not in _CHANGES_BY_CODE:
                raise JobFailedError(failure.problem)
            self._handle_change(writes[failure.index], "acl-changed")

    async def _select_unchanged(self, writes: Sequence[Write]) -> list[Write]:
        guarded = [write for write in writes if write.step.revision and not self._is_skipped(write.step)]
        revisions = await self._context.client.read_revisions([write.op.path for write in guarded])
        changed_paths = set()
        for write, current in zip(guarded, revisions, strict=True):
            if write.step.revision == current:
                continue
            if change := find_change(write.step.revision, current) or ("used" if write.step.is_idle_leaf else None):
                self._handle_change(write, change)
                changed_paths.add(write.op.path)
        if not self._skips_conflicts:
            self.raise_if_conflicts()
        return [write for write in writes if write.op.path not in changed_paths and not self._is_skipped(write.step)]

    def _handle_change(self, write: Write, change: Change) -> None:
        if change == "deleted" and write.op.action == "create":
            if write.op.path == "/":
                message = "The parent of the chroot does not exist, and Zooscope writes nothing outside its chroot."
                raise JobFailedError(ErrorInfo("no-znode", message, "Create it with zkCli.sh, and try again."))
            change = "parent-deleted"
        # If another client has deleted a znode that the plan was going to delete, that is not a conflict. For the
        # source of a move it is, because the copy would bring the deleted znode back.
        if change == "deleted" and write.op.action == "delete" and not write.side.is_source:
            return
        self.add_conflict(write.side, write.step.path, change, write.step.group)

    async def apply(self, writes: Sequence[Write], *, atomic: bool) -> BatchResult:
        """Send a batch once, without checking its znodes, and account for it.

        Raises:
            ResultLostError: The result is partly unknown.
        """
        changes = [] if self.journal is None else [_build_change(write, self.last_zxid + 1, atomic) for write in writes]
        observer = self._context.write_observer
        if observer:
            await observer.on_sending(_list_data_paths(writes))
        journal = await self._store_intent(writes, changes)
        try:
            result = await self._context.client.apply([write.op for write in writes], atomic=atomic)
        except CallError:  # The batch was not sent.
            if journal is not None:
                await journal.confirm([])
            if observer:
                await observer.on_rejected(_list_data_paths(writes))
            raise
        applied_indexes = get_applied_indexes(result, len(writes))
        applied = [writes[index] for index in applied_indexes]
        lost = writes[len(writes) - result.lost :]
        zxid = int(result.zxid or "0", 16)
        self.last_zxid = max(self.last_zxid, zxid)
        self._count(applied, lost, zxid)
        if journal is not None:
            bounds = {"first_zxid": zxid, "last_zxid": zxid} if atomic else {"last_zxid": zxid}
            confirmed = [replace(changes[index], **bounds) for index in applied_indexes]
            await journal.confirm(confirmed + changes[len(writes) - result.lost :])
        self._flush_due_at = time.monotonic() + MAX_UNSAVED_SECONDS
        self._on_progress()
        if observer:
            await observer.on_written(_list_data_paths(applied))
            rejected = set(_list_data_paths(writes)).difference(_list_data_paths([*applied, *lost]))
            await observer.on_rejected(sorted(rejected))
        if lost:
            raise ResultLostError(sum(write.op.action != "check" for write in lost))
        return result

    async def flush_if_idle(self) -> None:
        """Call this for a znode that needs no write. After a kill, an undo would otherwise lack the last result."""
        if time.monotonic() > self._flush_due_at:
            await self.flush()

    async def flush(self) -> None:
        """Store the result of the last batch. Call this after the job's last write, even if the job has failed."""
        self._flush_due_at = math.inf
        if self.journal is not None:
            await self.journal.flush()
        if observer := self._context.write_observer:
            with contextlib.suppress(DatabaseError):  # This must not hide why the job has stopped.
                await observer.flush()

    async def _store_intent(self, writes: Sequence[Write], changes: Sequence[JobChange]) -> ChangeJournal | None:
        """Return the journal if it has the batch."""
        if self.journal is None:
            return None
        try:
            await self.journal.begin(changes)
        except DatabaseError:
            # These znodes already have their new ACL, which may not allow a later job to write their data.
            if all(write.op.path in self.temporary_acls for write in writes):
                return None
            raise
        return self.journal

    def _count(self, applied: Sequence[Write], lost: Sequence[Write], zxid: int) -> None:
        for write in applied:
            self.advanced_steps += write.op.steps
            if write.op.temporary_perms:
                self.temporary_acls[write.op.path] = (write, zxid)
            if write.status:
                self._report.add(write.status, write.step.path, write.differs, is_source=write.side.is_source)
        self.temporary_acls |= {write.op.path: (write, math.inf) for write in lost if write.op.temporary_perms}
        self._report.fields.unconfirmed_deletions += sum(write.op.action == "delete" for write in lost)


def _list_data_paths(writes: Sequence[Write]) -> list[str]:
    return [write.op.path for write in writes if write.op.action in _DATA_ACTIONS]


def _build_change(write: Write, first_zxid: int, is_atomic: bool) -> JobChange:
    op = write.op
    assert op.action != "check"  # Only a move has these, and it has no undo.
    return JobChange(
        op.path,
        op.action,
        first_zxid,
        last_zxid=0,
        before=write.step.revision,
        acl_writes=(op.action == "acl") + bool(op.temporary_perms),
        counter=write.step.counter,
        data_digest=digest_data(op.data) if op.action in ("create", "set") else b"",
        acl_digest=digest_acl(op.acl or OPEN_ACL) if op.action in ("create", "acl") else b"",
        is_atomic=is_atomic,
    )


def build_delete(side: Side, step: Step) -> Write:
    assert step.revision is not None
    op = Operation("delete", join_path(side.root, step.path), version=step.revision.version)
    return Write(op, step, side, "delete")


def group_joined(writes: Sequence[Write]) -> list[list[Write]]:
    """Return the smallest groups into which the writes may be split. See `Write.is_joined`."""
    units: list[list[Write]] = []
    for write in writes:
        if write.is_joined and units:
            units[-1].append(write)
        else:
            units.append([write])
    return units


def is_full(queued_count: int, size_bytes: int) -> bool:
    """Return whether a batch has no room for one more operation. ``size_bytes`` includes that operation."""
    return queued_count >= MAX_BATCH_OPERATIONS or size_bytes > MAX_BATCH_BYTES


def estimate_size(op: Operation, overhead_bytes: int = OPERATION_OVERHEAD_BYTES) -> int:
    """Return an upper estimate of an operation's size in a request, in bytes."""
    if op.steps:
        return op.steps * estimate_step_bytes(op.path)
    size_bytes = overhead_bytes + len(op.path.encode()) + len(op.data or b"")
    for ace in op.acl:
        size_bytes += ACL_ENTRY_OVERHEAD_BYTES + len(ace.id.encode())
    return size_bytes


def get_applied_indexes(result: BatchResult, size: int) -> list[int]:
    """Return the indexes of the operations that were applied, out of a batch of ``size`` operations.

    This relies on the fact that operations whose results were lost are always at the end of the batch.
    """
    failed_indexes = {failure.index for failure in result.failed}
    return [index for index in range(size) if index not in failed_indexes][: result.done]
