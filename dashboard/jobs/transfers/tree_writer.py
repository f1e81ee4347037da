"""Batch the writes of a transfer, in an order in which no ACL blocks a later write or exposes its data.

A *transfer* is a job that copies, moves, imports, uploads or restores a subtree.
"""

import contextlib
from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from dashboard.jobs.plans.applier import MAX_BATCH_OPERATIONS, Applier, Write, estimate_size, group_joined, is_full
from dashboard.jobs.running.context import JobFailedError, ResultLostError
from dashboard.jobs.subtree import grants_anyone, is_below, parent_of
from dashboard.live.bridge_connection import CallError

# The transactions of a large job are kept small, because a server keeps its last 500 transactions in its heap
# (ZKDatabase.commitLogCount).
TARGET_TRANSACTION_BYTES = 64_000
# What a creation takes there besides its path, data and ACL entries (CreateTxn).
TRANSACTION_OVERHEAD_BYTES = 30


class TreeWriter:
    """Write znodes parents first, and set each final ACL after the znode's descendants have been written.

    A job is split into transactions of about `TARGET_TRANSACTION_BYTES`. A smaller job is one transaction, unless it
    must change an ACL, which ZooKeeper does not allow in a transaction.

    An existing ACL is replaced before the znode's data and children are written in two cases: if the current ACL may
    allow a reader whom the new one excludes, or if ZooKeeper denies a write under the current ACL.

    A new ACL can prevent the bridge from writing the znode or its children. For example, a read-only /config cannot get
    the child /config/db. Such an ACL is first set with an additional temporary entry for the bridge, which is removed
    once the subtree is complete. Use the writer as a context manager, which sends the last batch, and also removes
    those entries after an error.

    Attributes:
        unfinished_parents: After an error, the znodes that got their final ACL although children may be missing.
    """

    def __init__(self, applier: Applier) -> None:
        self.unfinished_parents: list[str] = []
        self._applier = applier
        self._batch: list[Write] = []
        self._batch_bytes = 0
        self._is_split = False
        # Between `begin_transaction` and `end_transaction`: the index in `_batch` of the transaction's first write.
        self._transaction_start: int | None = None
        # The ACL changes that must be applied first, each with a temporary entry, and the data that is written to those
        # znodes next. Both lists are sent before `_batch`.
        self._early_acls: list[Write] = []
        self._early_data: list[Write] = []
        # The other ACL changes, and the writes whose temporary entry must be removed. Each waits in `_waiting_acls`
        # until the traversal has left its znode's subtree. It then moves to `_due_acls`, which is sent after `_batch`.
        self._waiting_acls: list[Write] = []
        self._due_acls: list[Write] = []

    async def __aenter__(self) -> None:
        pass

    async def __aexit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        try:
            if error_type is None:
                await self._leave_subtrees("")
                await self._flush()
        except ResultLostError:
            error_type = ResultLostError
            raise
        finally:
            self.unfinished_parents = [
                path for path, (write, _) in self._applier.temporary_acls.items() if "c" in write.op.temporary_perms
            ]
            # If the result of a batch was lost, the removal will probably fail too. Ignore that, because the job then
            # reports the temporary entries that may remain.
            with contextlib.suppress(*((ResultLostError, CallError) if error_type is ResultLostError else ())):
                while paths := list(self._applier.temporary_acls)[:MAX_BATCH_OPERATIONS]:
                    await self._applier.remove_temporary_acls(paths)

    async def add(
        self, path: str, writes: Sequence[Write], *, has_children: bool, acl_first: bool, is_advanced: bool = False
    ) -> None:
        """Queue the writes of the znode at the relative ``path``: its data, then its ACL. Call in traversal order.

        Args:
            is_advanced: Whether `add_advance` may follow for this znode, which also deletes children.
        """
        await self._leave_subtrees(path)
        if acl_first and (has_children or len(writes) > 1):
            # If the servers refuse digests, the temporary entry applies to every client at the bridge's IP address.
            # It therefore grants READ only if the bridge needs to list the znode's children.
            parent_perms = "cdrwa" if is_advanced else "crwa"
            await self._add_acl_first(writes, parent_perms if has_children else "wa")
            return
        for write in writes:
            op = write.op
            if op.action == "acl":
                self._waiting_acls.append(write)
                continue
            await self._reserve(write)
            needed = "cd" if is_advanced else "c"
            if op.action == "create" and has_children and op.acl and not grants_anyone(op.acl, needed):
                self._batch.append(replace(write, op=replace(op, temporary_perms=f"{needed}a")))
                self._waiting_acls.append(self._batch[-1])
            else:
                self._batch.append(write)

    async def add_advance(self, write: Write) -> None:
        """Queue the advance of a sequence counter. Call this before `add` leaves the parent's subtree."""
        await self._reserve(write)
        self._batch.append(write)

    async def begin_transaction(self, path: str, size_bytes: int) -> None:
        """Keep the writes from ``path`` on in one transaction. The caller must end it within ``size_bytes``."""
        await self._leave_subtrees(path)
        await self._flush_if_full(size_bytes, has_more_data=True)
        self._transaction_start = len(self._batch)

    def end_transaction(self) -> None:
        assert self._transaction_start is not None
        joined = slice(self._transaction_start + 1, None)
        self._batch[joined] = [replace(write, is_joined=True) for write in self._batch[joined]]
        self._transaction_start = None

    async def _add_acl_first(self, writes: Sequence[Write], temporary_perms: str) -> None:
        await self._reserve(*writes)
        change = writes[-1]
        if len(writes) > 1:
            change, data = _swap(*writes)
            self._early_data.append(data)
        change = replace(change, op=replace(change.op, temporary_perms=temporary_perms))
        self._early_acls.append(change)
        self._waiting_acls.append(change)

    async def _leave_subtrees(self, path: str) -> None:
        while self._waiting_acls and not is_below(path, self._waiting_acls[-1].step.path):
            write = self._waiting_acls[-1]
            await self._reserve(write, has_more_data=bool(path))
            # `_reserve` may have sent a batch, and `_write_unblocking` may then have applied this ACL change already.
            if write in self._waiting_acls[-1:]:
                self._due_acls.append(self._waiting_acls.pop())

    async def _reserve(self, *writes: Write, has_more_data: bool = True) -> None:
        size_bytes = sum(estimate_size(write.op) for write in writes)
        if self._transaction_start is None:
            await self._flush_if_full(size_bytes, has_more_data=has_more_data)
        self._batch_bytes += size_bytes

    async def _flush_if_full(self, size_bytes: int, *, has_more_data: bool) -> None:
        if is_full(len(self._early_acls) + len(self._batch) + len(self._due_acls), self._batch_bytes + size_bytes):
            self._is_split |= has_more_data
            await self._flush()

    async def _flush(self) -> None:
        try:
            await self._applier.write(self._early_acls)
            for writes in self._split(self._early_data):
                await self._applier.write(writes)
        except JobFailedError:
            await self._applier.finish_early_data(self._early_data)
            raise
        for writes in self._split(self._batch):
            if not self._list_acl_changes():
                await self._applier.write(writes)
            elif await self._applier.send(writes, atomic=True):
                for unit in group_joined(writes):
                    await self._write_unblocking(unit)
        await self._applier.remove_temporary_acls([due.op.path for due in self._due_acls if due.op.temporary_perms])
        await self._applier.write([due for due in self._due_acls if not due.op.temporary_perms])
        self._early_acls = []
        self._early_data = []
        self._batch = []
        self._due_acls = []
        self._batch_bytes = 0

    def _split(self, writes: Sequence[Write]) -> Iterator[Sequence[Write]]:
        """Yield the writes of each transaction. A value that exceeds the target size is written alone."""
        transaction: list[Write] = []
        total_bytes = 0
        for unit in group_joined(writes) if self._is_split else [writes]:
            size_bytes = sum(estimate_size(write.op, TRANSACTION_OVERHEAD_BYTES) for write in unit)
            if transaction and total_bytes + size_bytes > TARGET_TRANSACTION_BYTES:
                yield transaction
                transaction, total_bytes = [], 0
            transaction += unit
            total_bytes += size_bytes
        yield transaction

    def _list_acl_changes(self) -> list[Write]:
        return [write for write in (*self._waiting_acls, *self._due_acls) if not write.op.temporary_perms]

    async def _write_unblocking(self, unit: list[Write]) -> None:
        """Apply one transaction. If an ACL denies it, and the plan replaces that ACL anyway, replace the ACL first."""
        while rejected := await self._applier.send(unit, atomic=True):
            write, error = rejected[0]
            path = (parent_of(write.op.path) or "/") if write.op.action == "create" else write.op.path
            change = next((change for change in self._list_acl_changes() if change.op.path == path), None)
            if change is None or error.code != "acl-denied":
                await self._applier.write(unit)
                return
            (self._due_acls if change in self._due_acls else self._waiting_acls).remove(change)
            # The opening of a queue can write the parent's data, and be denied only for a child or a step.
            for index, data in enumerate(unit):
                if (data.op.action, data.op.path) == ("set", path):
                    change, unit[index] = _swap(data, change)
            await self._applier.write([change])


def _swap(data: Write, acl: Write) -> tuple[Write, Write]:
    """Reorder a znode's data write and ACL change so that the ACL change comes first.

    Each returned write expects the revision that the znode will have when that write is applied. A *revision* holds the
    fields of the Stat that show whether a znode has changed. For example, if the ACL change expects aversion 3, the
    data write that follows it expects aversion 4.
    """
    revision = data.step.revision
    assert revision is not None
    step = replace(data.step, revision=replace(revision, aversion=revision.aversion + 1))
    return replace(data, op=acl.op, status=""), replace(data, step=step)
