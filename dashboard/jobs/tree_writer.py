"""Batch the writes of a transfer, in an order in which no ACL blocks a later write."""

from __future__ import annotations

import contextlib
from collections.abc import Sequence

from msgspec.structs import replace

from dashboard.jobs.applier import MAX_BATCH_OPERATIONS, Applier, Write, estimate_size, is_full
from dashboard.jobs.context import ResultLostError
from dashboard.jobs.subtree import is_below, parent_of
from dashboard.live.bridge_connection import CallError
from zkbridge.protocol.editing import AclEntry


class TreeWriter:
    """Write znodes parents first, and set each ACL after the znode's descendants have been written.

    An existing ACL is replaced earlier only if ZooKeeper denies a write because of it.

    If a new znode's ACL could prevent the bridge from creating its children, the znode gets an additional temporary
    entry. Use the writer as a context manager, which sends the last batch, and removes those entries after an error.

    Attributes:
        has_unfinished_parents: Whether an error left znodes whose final ACL may forbid creating their other children.
    """

    def __init__(self, applier: Applier) -> None:
        self.has_unfinished_parents = False
        self._applier = applier
        self._batch: list[Write] = []
        self._batch_bytes = 0
        # ACL changes, and creations with a temporary entry. They wait until the traversal has left their subtree.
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
            self.has_unfinished_parents = bool(self._applier.temporary_acls)
            # After a lost result, the job reports the entries that may remain.
            with contextlib.suppress(*((ResultLostError, CallError) if error_type is ResultLostError else ())):
                while paths := list(self._applier.temporary_acls)[:MAX_BATCH_OPERATIONS]:
                    await self._applier.remove_temporary_acls(paths)

    async def add(self, path: str, writes: Sequence[Write], *, has_children: bool) -> None:
        """Queue the writes of the znode at the relative ``path``. Call this in traversal order."""
        await self._leave_subtrees(path)
        for write in writes:
            op = write.op
            if op.action == "acl":
                self._waiting_acls.append(write)
                continue
            await self._reserve(write)
            if op.action == "create" and has_children and op.acl and not _allows_anyone_to_create(op.acl):
                self._batch.append(replace(write, op=replace(op, retain_access=True)))
                self._waiting_acls.append(write)
            else:
                self._batch.append(write)

    async def _leave_subtrees(self, path: str) -> None:
        while self._waiting_acls and not is_below(path, self._waiting_acls[-1].step.path):
            write = self._waiting_acls[-1]
            await self._reserve(write)
            if write in self._waiting_acls[-1:]:  # Otherwise, it was needed for the batch that has just been sent.
                self._due_acls.append(self._waiting_acls.pop())

    async def _reserve(self, write: Write) -> None:
        size_bytes = estimate_size(write.op)
        if is_full(len(self._batch) + len(self._due_acls), self._batch_bytes + size_bytes):
            await self._flush()
        self._batch_bytes += size_bytes

    async def _flush(self) -> None:
        if not self._list_acl_changes():
            await self._applier.write(self._batch)
        elif await self._applier.send(self._batch, atomic=True):
            for write in self._batch:
                await self._write_unblocking(write)
        await self._applier.remove_temporary_acls([due.op.path for due in self._due_acls if due.op.action == "create"])
        await self._applier.write([due for due in self._due_acls if due.op.action == "acl"])
        self._batch = []
        self._due_acls = []
        self._batch_bytes = 0

    def _list_acl_changes(self) -> list[Write]:
        return [write for write in (*self._waiting_acls, *self._due_acls) if write.op.action == "acl"]

    async def _write_unblocking(self, write: Write) -> None:
        """Apply one write. If it is denied by an ACL that the plan replaces, replace that first."""
        if not (rejected := await self._applier.send([write], atomic=True)):
            return
        _, error = rejected[0]
        path = write.op.path if write.op.action == "set" else parent_of(write.op.path) or "/"
        change = next((change for change in self._list_acl_changes() if change.op.path == path), None)
        if change is not None and error.code == "acl-denied":
            (self._due_acls if change in self._due_acls else self._waiting_acls).remove(change)
            if revision := write.step.revision:  # The two writes to this znode trade places.
                change = replace(write, op=change.op)
                step = replace(write.step, revision=replace(revision, aversion=revision.aversion + 1))
                write = replace(write, step=step, status="")
            await self._applier.write([change])
        await self._applier.write([write])


def _allows_anyone_to_create(acl: Sequence[AclEntry]) -> bool:
    return any(ace.scheme == "world" and "c" in ace.perms for ace in acl)
