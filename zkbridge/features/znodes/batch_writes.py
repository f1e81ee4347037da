"""Apply one batch of a subtree job, either as a single transaction or as independent writes."""

from collections.abc import Callable, Sequence

import msgspec

from zkbridge.features.znodes.commands import validate_acl
from zkbridge.model.observations import format_hex
from zkbridge.model.znode import join
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.editing import (
    OPEN_ACL,
    AclEntry,
    ApplyBatch,
    BatchResult,
    CreateZnode,
    DeleteZnode,
    Operation,
    OperationFailure,
    SetAcl,
    SetData,
    estimate_step_bytes,
)
from zkbridge.protocol.znodes import PLACEHOLDER_NAME
from zkbridge.runtime.command_helpers import validate_path
from zkbridge.runtime.dispatcher import Dispatcher
from zkbridge.zookeeper.command_client import FOLLOW_UP_TIMEOUT_SECONDS, CommandClient, Reply, explain_failed_read
from zkbridge.zookeeper.connection import ConnectionLostError
from zkbridge.zookeeper.error_messages import Change, StateAfterError, explain_error
from zkbridge.zookeeper.errors import CONNECTION_LOSS, NO_AUTH
from zkbridge.zookeeper.requests import (
    CheckVersion,
    CreateRequest,
    DeleteRequest,
    Multi,
    SetAclRequest,
    SetDataRequest,
    WhoAmI,
    ZooKeeperRequest,
    find_failed_operation,
)
from zkbridge.zookeeper.session import ZooKeeperError

MAX_BATCH_OPS = 5_000
MAX_BATCH_BYTES = 900_000
_OP_OVERHEAD_BYTES = 100  # An estimate of what an operation needs in addition to its path and data.

ErrorCodesByIndex = dict[int, int]


class BatchWriteCommands:
    """Handle ``subtree.apply`` and its dry run, ``subtree.check``."""

    def __init__(
        self,
        client: CommandClient,
        on_job_step: Callable[[], None] = lambda: None,
        on_acl_change: Callable[[Sequence[str]], None] = lambda paths: None,
        may_read: Callable[[tuple[AclEntry, ...]], bool] = lambda acl: False,
    ) -> None:
        self._may_read = may_read
        self._on_acl_change = on_acl_change
        self._on_job_step = on_job_step
        self._client = client

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.SUBTREE_APPLY, self.apply)
        dispatcher.register(calls.SUBTREE_CHECK, self.check)

    async def check(self, batch: ApplyBatch) -> BatchResult:
        """Raise `CommandError` if the batch is invalid or too large for the servers. Nothing is written."""
        requests = build_requests(batch, self._client.session.hosts.to_absolute)
        for request in [Multi(requests)] if batch.atomic else requests:
            await self._client.check_request_size(request)
        return BatchResult(0)

    async def apply(self, batch: ApplyBatch) -> BatchResult:
        """Apply the batch. Writes are never retried."""
        self._on_job_step()
        if any(op.temporary_perms for op in batch.ops):
            own_entries = await self._own_acl_entries()
            ops = [with_own_access(op, own_entries) if op.temporary_perms else op for op in batch.ops]
            batch = ApplyBatch(ops, batch.atomic)
        requests = build_requests(batch, self._client.session.hosts.to_absolute)
        if batch.atomic:
            return await self._apply_atomically(batch.ops, requests)
        result = await self._apply_individually(batch.ops, requests)
        self._on_acl_change([op.path for op in batch.ops if op.action == "acl"])
        return result

    async def _apply_atomically(self, ops: Sequence[Operation], requests: Sequence[ZooKeeperRequest]) -> BatchResult:
        generation = self._client.session.generation
        try:
            reply = await self._client.write(Multi(requests))
        except ZooKeeperError as error:
            return BatchResult(0, failed=await self._describe_failures(ops, {0: error.code}))
        except CommandError as error:
            if error.info.code == "unknown":
                return BatchResult(0, lost=len(ops))
            if error.info.code == "too-large":
                return BatchResult(0, failed=[OperationFailure(0, error.info)])
            raise
        failed_index = find_failed_operation(reply.value)
        if failed_index is None:
            self._client.created_acls.add(generation, reply.zxid, ops, self._may_read)
            return BatchResult(len(ops), zxid=format_hex(reply.zxid))
        # An advance has taken two requests for each of its steps.
        owners = [index for index, op in enumerate(ops) for _ in range(2 * op.steps if op.action == "advance" else 1)]
        return BatchResult(
            0, failed=await self._describe_failures(ops, {owners[failed_index]: reply.value[failed_index]})
        )

    async def _apply_individually(self, ops: Sequence[Operation], requests: Sequence[ZooKeeperRequest]) -> BatchResult:
        """Pipeline the requests. ZooKeeper processes the requests of a session in order."""
        results = await self._client.write_all(requests)
        done = 0
        lost = 0
        zxid = 0
        rejected: list[OperationFailure] = []
        error_codes: ErrorCodesByIndex = {}
        for index, result in enumerate(results):
            if isinstance(result, Reply):
                done += 1
                zxid = max(zxid, result.zxid)
            elif isinstance(result, ZooKeeperError):
                error_codes[index] = result.code
            elif result.info.code == "unknown":
                lost += 1
            else:
                rejected.append(OperationFailure(index, result.info))
        failed = [*rejected, *await self._describe_failures(ops, error_codes)]
        return BatchResult(done, lost, failed, format_hex(zxid) if done else "")

    async def _own_acl_entries(self) -> list[AclEntry]:
        """Return ACL entries for the bridge, without permissions.

        The entries match the bridge's credentials, or else its `zkbridge.zookeeper.job_identity`. Only if the servers
        refuse that do they match its IP address.
        """
        session = self._client.session
        (whoami,) = await self._client.read(WhoAmI())
        entries = session.infer_own_acl("")
        if isinstance(whoami, Reply):
            entries = [AclEntry(scheme, name, "") for scheme, name in whoami.value]
        if any(entry.scheme != "ip" for entry in entries):
            return [AclEntry("auth", "", "")]
        try:
            return [session.job_identity.entry] if await session.add_job_identity() else entries
        except ConnectionLostError:
            raise explain_failed_read(session.server, CONNECTION_LOSS) from None

    async def _describe_failures(
        self, ops: Sequence[Operation], error_codes: ErrorCodesByIndex
    ) -> list[OperationFailure]:
        context = StateAfterError()
        if NO_AUTH in error_codes.values():
            try:
                (whoami,) = await self._client.read(WhoAmI(), timeout_seconds=FOLLOW_UP_TIMEOUT_SECONDS)
                context = StateAfterError(identities=whoami.value if isinstance(whoami, Reply) else None)
            except CommandError:
                pass  # The identities only improve the error message.
        changes = {index: _as_single_change(ops[index]) for index in error_codes}
        return [
            OperationFailure(index, explain_error(code, changes[index], changes[index].path, context).info)
            for index, code in error_codes.items()
        ]


def with_own_access(op: Operation, own_entries: Sequence[AclEntry]) -> Operation:
    entries = [AclEntry(ace.scheme, ace.id, op.temporary_perms) for ace in own_entries]
    return msgspec.structs.replace(op, acl=[*(op.acl or OPEN_ACL), *entries])


def build_requests(batch: ApplyBatch, absolute: Callable[[str], str]) -> list[ZooKeeperRequest]:
    """Build the ZooKeeper requests for a batch. Raise `CommandError` if it is invalid or too large."""
    if not 0 < len(batch.ops) <= MAX_BATCH_OPS:
        raise CommandError(
            "bad-request", f"A batch must have 1 to {MAX_BATCH_OPS:,} operations, not {len(batch.ops):,}."
        )
    # ZooKeeper does not allow setACL in a multi. A version check, on the other hand, is useful only in a multi.
    unsupported = ("acl",) if batch.atomic else ("check", "advance")
    requests: list[ZooKeeperRequest] = []
    size_bytes = 0
    for op in batch.ops:
        validate_path(op.path, new=op.action == "create")
        validate_acl(op.acl)
        if (
            op.action in unsupported
            or (op.action == "advance" and not op.steps)
            or (op.action == "create" and op.kind == "ephemeral")
            or (op.action == "acl" and not op.acl)
        ):
            raise CommandError("bad-request", f"Invalid operation for this batch: {op.action} {op.path[:80]}.")
        if op.action == "advance":
            size_bytes += op.steps * estimate_step_bytes(op.path)
            if size_bytes <= MAX_BATCH_BYTES:
                placeholder = absolute(join(op.path, PLACEHOLDER_NAME))
                requests += [create_placeholder(placeholder), DeleteRequest(placeholder, -1)] * op.steps
        else:
            size_bytes += len(op.path) + len(op.data or b"") + _OP_OVERHEAD_BYTES
            requests.append(_build_request(op, absolute(op.path)))
    if size_bytes > MAX_BATCH_BYTES and (len(batch.ops) > 1 or batch.ops[0].action == "advance"):
        raise CommandError("too-large", f"The batch has {size_bytes:,} bytes. The limit is {MAX_BATCH_BYTES:,}.")
    return requests


def create_placeholder(path: str, acl: Sequence[AclEntry] = OPEN_ACL) -> CreateRequest:
    return CreateRequest(path, b"", acl, "persistent", False, 0)


def _build_request(op: Operation, path: str) -> ZooKeeperRequest:
    if op.action == "create":
        return CreateRequest(path, op.data, op.acl or OPEN_ACL, op.kind, False, op.ttl)
    if op.action == "set":
        return SetDataRequest(path, op.data, op.version)
    if op.action == "delete":
        return DeleteRequest(path, op.version)
    if op.action == "acl":
        return SetAclRequest(path, op.acl, op.version)
    return CheckVersion(path, op.version)


def _as_single_change(op: Operation) -> Change:
    """Convert a batch operation to the equivalent single-znode command, for error messages."""
    if op.action == "create":
        return CreateZnode(op.path, kind=op.kind)
    if op.action == "advance":
        return CreateZnode(join(op.path, PLACEHOLDER_NAME))
    if op.action == "delete":
        return DeleteZnode(op.path, op.version)
    if op.action == "acl":
        return SetAcl(op.path, op.acl, op.version)
    return SetData(op.path, op.data or b"", op.version)
