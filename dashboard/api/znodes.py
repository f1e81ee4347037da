"""/api/znodes, /api/acl and /api/data: read and modify a single znode.

The znode's path is a percent-encoded query parameter, because it contains slashes.
"""

import base64
import contextlib
import hashlib
from typing import Annotated, Any, NamedTuple

import msgspec
from django.http import HttpResponse
from msgspec import Meta

from dashboard.accounts import access_context, identity_rate_limit, permissions, refusals
from dashboard.accounts.api_request import ApiRequest
from dashboard.api import schemas
from dashboard.api.actions import execute_action, get_hub, query_bridge
from dashboard.api.point_in_time import NOT_IN_HISTORY, At, find_position
from dashboard.api.routing import Done, File, Router
from dashboard.api.schemas import EMPTY_DATA, Data, WriteMessage
from dashboard.core import acl, errors
from dashboard.core.errors import RequestError
from dashboard.jobs.choices import CHOICES
from dashboard.jobs.plans.history_check import HistoryCheck
from dashboard.jobs.running.context import BridgeClient
from dashboard.jobs.subtree import has_hidden_digests, parent_of
from zkbridge.protocol import calls, prefixes
from zkbridge.protocol.base import ErrorInfo, Message, OptionalHex, Request, ZnodePath
from zkbridge.protocol.calls import Command
from zkbridge.protocol.editing import (
    MAX_TTL_MS,
    UNREADABLE_VALUE,
    AclEntry,
    ApplyBatch,
    CreateZnode,
    DeleteZnode,
    Operation,
    ReadZnode,
    SetAcl,
    SetData,
    Version,
    WriteResult,
    ZnodeContents,
)
from zkbridge.protocol.history import ChangeId, ReadPastSubtree, RecordAcls
from zkbridge.protocol.polling import PolledZnode, PollZnode
from zkbridge.protocol.status import ACLS_NOT_RECORDED_NOTE
from zkbridge.protocol.topics import InvalidTopicError, check_new_path, check_path
from zkbridge.protocol.znodes import ZnodeKind

router = Router("znodes")

# Stands in for the suffix of a sequential znode when its path is validated and authorized.
SEQUENCE_PLACEHOLDER = "0000000000"

MAX_CREATED_PARENTS = 64

NO_ZNODE = errors.make_error("no-znode", "There is no znode at this path.", "It may have been deleted.")

DryRun = Annotated[bool, Meta(description="Only check for a reason to refuse the write that Zooscope can know.")]
DestroyUnrecorded = Annotated[bool, Meta(description=CHOICES["destroy_unrecorded"].help)]


class AclEntryRequest(Request, frozen=True):
    """An ACL entry."""

    scheme: str
    """A scheme such as 'world', 'auth', 'digest', 'ip', 'sasl' or 'x509'."""
    perms: Annotated[str, Meta(extra_json_schema={"pattern": "^[cdrwa]{1,5}$"})]
    """Letters from 'cdrwa': create, delete, read, write, administer."""
    id: str = ""
    """The identity. To keep an existing password, send it as the API returned it, with the digest masked."""
    user: str | None = None
    """For the scheme 'digest', with `password`, instead of `id`."""
    password: str | None = None
    """The password of `user`."""


AclEntries = Annotated[list[AclEntryRequest], Meta(min_length=1, max_length=acl.MAX_ENTRIES)]


class AclRequest(Request, frozen=True):
    acl: AclEntries
    """The new ACL."""
    aversion: Version
    """The expected ACL version, or -1 for any."""
    czxid: OptionalHex = ""
    """The expected czxid. The write fails if the znode has been re-created."""


class Acl(Message, frozen=True):
    acl: list[schemas.Entry]
    aversion: int
    czxid: str
    acl_problem: ErrorInfo | None = None
    """If Zooscope is known to be unable to change the ACL, this explains why."""
    data_problem: ErrorInfo | None = None
    """If Zooscope is known to be unable to change the data, this explains why."""
    identities: list[tuple[str, str]] | None = None
    """Zooscope's identities as (scheme, name) pairs. Omitted if the servers do not report them."""
    stale_since: schemas.StaleSince = None


class CreateRequest(Request, frozen=True):
    path: ZnodePath
    """The path of the new znode, at most 16,000 bytes when percent-encoded."""
    data: Data | None = None
    """Defaults to empty data."""
    kind: ZnodeKind = "persistent"
    """An 'ephemeral' znode belongs to Zooscope's session and is deleted when that session ends."""
    sequential: bool = False
    """Append a sequence number to `path`. The response has the complete path."""
    ttl: Annotated[int, Meta(ge=0, le=MAX_TTL_MS)] = 0
    """The time to live in ms. Applies only if `kind` is 'ttl'."""
    acl: AclEntries | None = None
    """Defaults to the ACL of the nearest existing ancestor.

    If that has password digests, Zooscope must be able to read them, and you need `subtree.export` there.
    """
    parents: bool = False
    """Also create any missing ancestors. They have no data, and get the same ACL as the new znode."""


class SetDataRequest(Request, frozen=True):
    data: Data | None
    """The new data. Null writes null data, which ZooKeeper distinguishes from empty data."""
    version: Version
    """The expected version, or -1 for any."""
    mzxid: OptionalHex = ""
    """The expected mzxid. The write fails if the znode's current mzxid is different."""


@router.get("/znodes", summary="Get a znode")
async def get(request: ApiRequest, query: ReadZnode) -> schemas.Znode:
    """Syncs with the leader first. Fields that Zooscope cannot read are omitted. `data` requires `znode.read`."""
    return schemas.serialize_znode(await read_znode(request, query))


@router.get("/znodes/poll", summary="Check whether a znode exists")
async def poll(request: ApiRequest, query: PollZnode) -> PolledZnode:
    """This is cheap enough to repeat in a loop. It fails if the ensemble is unavailable or has no quorum."""
    return await query_bridge(request, calls.ZNODE_POLL, query)


@router.post("/znodes", status=201, summary="Create a znode")
async def create(
    request: ApiRequest, body: CreateRequest, dry_run: DryRun = False, message: WriteMessage = ""
) -> Done[WriteResult]:
    """Requires `znode.create`."""
    permission = calls.ZNODE_CREATE.permission
    full_path = body.path + SEQUENCE_PLACEHOLDER if body.sequential else body.path
    await permissions.check(request.auth, permission, validate_path(full_path, new=True))
    params = CreateZnode(
        body.path,
        data=(body.data or EMPTY_DATA).to_bytes(len(request.body)),
        kind=body.kind,
        sequential=body.sequential,
        ttl=body.ttl,
        acl=_parse_new_acl(body.acl) if body.acl else await _read_inherited_acl(request, full_path),
        parents=body.parents,
        topmost_parent=await find_topmost_creatable(request.auth, permission, full_path) if body.parents else "",
    )
    return await _write(request, calls.ZNODE_CREATE, params, dry_run, message)


async def _read_inherited_acl(request: ApiRequest, path: str) -> list[AclEntry]:
    """Return the ACL of the nearest existing ancestor, or raise `RequestError` if it cannot be copied."""
    for _ in range(MAX_CREATED_PARENTS + 1):
        path = parent_of(path) or "/"
        ancestor = await read_znode(request, ReadZnode(path))
        if ancestor.exists or path == "/":
            break
    if not ancestor.exists:
        message = f"None of the znode's nearest {MAX_CREATED_PARENTS} ancestors exists."
        raise RequestError(errors.make_error("bad-request", message, "Create some of them first."))
    hint = "Create the znode with an explicit ACL, in the browser or through the API."
    if not ancestor.acl or has_hidden_digests(ancestor.acl):
        message = "The new znode cannot inherit its parent's ACL, because Zooscope cannot fully read it."
        raise RequestError(errors.make_error("acl-denied", message, hint))
    # Otherwise a user who may export only the new znode could obtain the ancestor's digests.
    if any(ace.scheme == "digest" for ace in ancestor.acl) and not await permissions.allows(
        request.auth, "subtree.export", path
    ):
        message = "Inheriting the password digests in the parent's ACL needs the subtree.export permission there."
        raise RequestError(errors.make_error("not-permitted", message, hint))
    return ancestor.acl


@router.put("/znodes", summary="Set a znode's data")
async def set_data(
    request: ApiRequest, path: ZnodePath, body: SetDataRequest, dry_run: DryRun = False, message: WriteMessage = ""
) -> Done[WriteResult]:
    """Requires `znode.set`. A `wrong-version` error has the `current` version and data."""
    await permissions.check(request.auth, calls.ZNODE_SET.permission, validate_path(path))
    data = None if body.data is None else body.data.to_bytes(len(request.body))
    params = SetData(path, data, body.version, body.mzxid)
    try:
        return await _write(request, calls.ZNODE_SET, params, dry_run, message)
    except RequestError as error:
        if error.info.code == "wrong-version":
            with contextlib.suppress(RequestError):
                error.details = {"current": await _read_current_state(request, path)}
        raise


@router.delete("/znodes", summary="Delete a znode that has no children")
async def delete(
    request: ApiRequest,
    query: DeleteZnode,
    dry_run: DryRun = False,
    destroy_unrecorded: DestroyUnrecorded = False,
    message: WriteMessage = "",
) -> Done[WriteResult]:
    """Requires `znode.delete`.

    If the history lacks the data, the deletion needs `destroy_unrecorded`, and a dry run has a `history_warning`.
    """
    await permissions.check(request.auth, calls.ZNODE_DELETE.permission, validate_path(query.path))
    if query.path == "/":
        raise RequestError(
            errors.make_error("bad-path", "The root znode cannot be deleted.", "Choose one of its descendants.")
        )
    loss = "" if destroy_unrecorded else await _describe_loss(request, query)
    if loss and not dry_run:
        raise RequestError(
            ErrorInfo("needs-choice", loss, "Nothing was changed. To go on, choose to destroy it (destroy_unrecorded).")
        )
    warning = loss if dry_run else await _record_acl(request, query.path)
    done = await _write(request, calls.ZNODE_DELETE, query, dry_run, message)
    return Done(msgspec.structs.replace(done.result, history_warning=warning))


async def _describe_loss(request: ApiRequest, query: DeleteZnode) -> str:
    for waits in (False, True):
        if waits:  # Do not wait for the history if the deletion fails anyway.
            await _check_write(request, query)
        check = HistoryCheck(waits=waits)
        await check.add(BridgeClient(get_hub(request)), [query.path])
        if not check.describe_loss():
            break
    return check.describe_loss()


async def _record_acl(request: ApiRequest, path: str) -> str:
    """Wait a few seconds for the history to record the znode's ACL. Return a warning if it has not, or else ""."""
    recorded = await BridgeClient(get_hub(request)).record_acls(RecordAcls([path]))
    return "" if recorded.is_complete and not recorded.pending else ACLS_NOT_RECORDED_NOTE


async def _write[WriteT: CreateZnode | SetData | DeleteZnode | SetAcl](
    request: ApiRequest, command: Command[WriteT, WriteResult], params: WriteT, dry_run: bool, message: str
) -> Done[WriteResult]:
    """Write to one znode, keeping its data and password digests out of the audit log."""
    if dry_run:
        await _check_write(request, params)
        return Done(WriteResult(params.path))
    audit_parameters = msgspec.to_builtins(params) | ({"message": message} if message else {})
    if isinstance(params, CreateZnode | SetData) and params.data is not None:
        audit_parameters["data"] = {"length": len(params.data), "sha256": hashlib.sha256(params.data).hexdigest()}
    if isinstance(params, CreateZnode | SetAcl) and params.acl:
        audit_parameters["acl"] = msgspec.to_builtins([acl.mask_digest(ace) for ace in params.acl])
    return await execute_action(request, command, params, params.path, audit_parameters)


async def _check_write(request: ApiRequest, params: CreateZnode | SetData | DeleteZnode | SetAcl) -> None:
    """Raise `RequestError` if the write is known to fail. Versions are not compared."""
    if isinstance(params, CreateZnode):
        path = params.path + SEQUENCE_PLACEHOLDER if params.sequential else params.path
        if not params.sequential and (await read_znode(request, ReadZnode(path))).exists:
            raise RequestError(errors.make_error("exists", "The znode already exists."))
        await _check_parents(request, path, params)
        op = Operation("create", path, params.data, acl=params.acl)
        await query_bridge(request, calls.SUBTREE_CHECK, ApplyBatch([op]))
        return
    znode = await read_existing_znode(request, ReadZnode(params.path))
    if isinstance(params, DeleteZnode) and (znode.unreadable or znode.redacted) and not params.destroy_unreadable:
        raise RequestError(UNREADABLE_VALUE)
    if isinstance(params, SetAcl) and znode.acl_problem:
        raise RequestError(znode.acl_problem)
    if isinstance(params, SetData):
        if znode.data_problem:
            raise RequestError(znode.data_problem)
        await query_bridge(request, calls.SUBTREE_CHECK, ApplyBatch([Operation("set", params.path, params.data)]))


async def _check_parents(request: ApiRequest, path: str, params: CreateZnode) -> None:
    while not (parent := await read_znode(request, ReadZnode(path := parent_of(path) or "/"))).exists:
        if not params.parents or path == "/":
            raise RequestError(errors.make_error("no-znode", "The parent does not exist.", "Create it first."))
        if not prefixes.covers(params.topmost_parent, path):
            message = "A parent does not exist, and Zooscope cannot create it for you."
            raise RequestError(errors.make_error("not-permitted", message, "Ask an administrator to create it."))
    if parent.kind == "ephemeral":
        raise RequestError(errors.make_error("ephemeral-parent", "Ephemeral znodes cannot have children."))


async def _read_current_state(request: ApiRequest, path: str) -> dict[str, Any]:
    """Return the current version and data, so that the client can resolve a conflict."""
    znode = await read_znode(request, ReadZnode(path))
    if znode.stat is None:
        return {}
    is_withheld = znode.unreadable or znode.redacted or znode.missing_reason
    data = {} if is_withheld else {"data": base64.b64encode(znode.data).decode(), "null_data": znode.null_data}
    stat = znode.stat
    return {"version": stat.version, "mzxid": stat.mzxid, "czxid": stat.czxid, "length": stat.data_length, **data}


async def find_topmost_creatable(user: access_context.AnyUser, permission: str, path: str) -> str:
    """Return the topmost ancestor of ``path`` that the user may create, or ``path`` if there is none."""
    topmost = path
    for _ in range(MAX_CREATED_PARENTS):
        parent = parent_of(topmost)
        if not parent:
            break
        try:
            await permissions.check(user, permission, parent)
        except RequestError:
            break
        topmost = parent
    return topmost


# ACLs


@router.get("/acl", summary="Get a znode's ACL")
async def get_acl(request: ApiRequest, query: ReadZnode) -> Acl:
    znode = await read_existing_znode(request, query)
    if znode.stale_since is not None and znode.acl is None and not znode.unreadable:
        message = "The ensemble is unavailable, and the history does not have this ACL."
        raise RequestError(errors.make_error("not-live", message, "Only the transaction stream records ACLs."))
    entries = schemas.serialize_acl(_require_readable_acl(znode.acl))
    assert znode.stat is not None  # The reply to getACL includes it.
    return Acl(
        entries,
        znode.stat.aversion,
        znode.stat.czxid,
        acl_problem=znode.acl_problem,
        data_problem=znode.data_problem,
        identities=znode.identities,
        stale_since=znode.stale_since,
    )


@router.put("/acl", summary="Set a znode's ACL")
async def set_acl(
    request: ApiRequest, path: ZnodePath, body: AclRequest, dry_run: DryRun = False, message: WriteMessage = ""
) -> Done[WriteResult]:
    """Requires `znode.acl`."""
    await permissions.check(request.auth, calls.ZNODE_ACL.permission, validate_path(path))
    entries = parse_acl(body.acl)
    if masked_ids := {ace.id for ace in entries if acl.is_masked(ace)}:
        # ZooKeeper removes duplicate entries, which reveals whether a password matches a masked digest. Count each such
        # password against the rate limit for guesses.
        await identity_rate_limit.count_acl_attempts(
            request, path, [ace for ace in entries if acl.mask_digest(ace).id in masked_ids]
        )
        znode = await read_existing_znode(request, ReadZnode(path))
        if znode.acl_problem:
            raise RequestError(znode.acl_problem)
        try:
            entries = acl.restore_digests(entries, _require_readable_acl(znode.acl))
        except acl.InvalidAclError as error:
            raise RequestError(errors.make_error("bad-acl", str(error), "Nothing was changed.")) from None
    warning = "" if dry_run else await _record_acl(request, path)
    done = await _write(request, calls.ZNODE_ACL, SetAcl(path, entries, body.aversion, body.czxid), dry_run, message)
    return Done(msgspec.structs.replace(done.result, history_warning=warning))


def _parse_new_acl(entries: list[AclEntryRequest]) -> list[AclEntry]:
    """Parse the ACL of a new znode. Raise `RequestError` if it is invalid."""
    acl_entries = parse_acl(entries)
    if any(map(acl.is_masked, acl_entries)):
        message = "A masked digest refers to an existing password, but a new znode has none. Provide the password."
        raise RequestError(errors.make_error("bad-acl", message, "Nothing was changed."))
    return acl_entries


def parse_acl(entries: list[AclEntryRequest]) -> list[AclEntry]:
    """Validate a requested ACL and hash its passwords. Masked digests are left unchanged.

    Raise `RequestError` if the ACL is invalid.
    """
    try:
        return [
            acl.parse_entry(entry.scheme, entry.id, entry.perms, entry.user, entry.password, position)
            for position, entry in enumerate(entries, 1)
        ]
    except acl.InvalidAclError as error:
        raise RequestError(errors.make_error("bad-acl", str(error), "Nothing was changed.")) from None


def _require_readable_acl(acl_entries: list[AclEntry] | None) -> list[AclEntry]:
    if acl_entries is None:
        message = "Zooscope cannot read this ACL, which grants it neither 'read' nor 'admin'."
        raise RequestError(errors.make_error("acl-denied", message, "Ask the znode's owner to grant it."))
    return acl_entries


# Data


class ReadValue(ReadZnode, frozen=True):
    at: At = None
    before: ChangeId = ""
    """Read the value from the history, as it was just before this change."""


class Value(NamedTuple):
    data: bytes
    version: int
    mzxid: str
    stale_since: float | None = None


@router.get("/data", summary="Download a znode's data", response=File("application/octet-stream"))
async def download_data(request: ApiRequest, query: ReadValue) -> HttpResponse:
    znode = await read_value(request, query)
    return HttpResponse(
        znode.data,
        content_type="application/octet-stream",
        headers={
            "Content-Disposition": f'attachment; filename="znode-{znode.mzxid}.bin"',
            "Content-Security-Policy": "sandbox; default-src 'none'",
            **schemas.build_staleness_headers(znode.stale_since),
        },
    )


# Reading a znode from the ensemble


def validate_path(path: str, *, new: bool = False) -> str:
    """Return ``path`` if it is valid, and raise `RequestError` otherwise.

    Set ``new`` for a znode that is about to be created, to also reject paths that are too long.
    """
    try:
        if new:
            check_new_path(path)
        else:
            check_path(path)
    except InvalidTopicError as error:
        hint = error.info.hint or "A path looks like /a/b."
        raise RequestError(errors.make_error("bad-path", error.info.message, hint)) from None
    return path


async def read_znode(request: ApiRequest, query: ReadZnode) -> ZnodeContents:
    """Sync with the leader and read a znode. Raise `RequestError` on failure."""
    validate_path(query.path)
    return await query_bridge(request, calls.ZNODE_READ, query)


async def read_existing_znode(request: ApiRequest, query: ReadZnode) -> ZnodeContents:
    """Read a znode, and raise `RequestError` if it does not exist."""
    znode = await read_znode(request, query)
    if not znode.exists:
        raise RequestError(NO_ZNODE)
    return znode


async def read_value(request: ApiRequest, query: ReadValue) -> Value:
    """Read a znode's data, and raise `RequestError` if it does not exist or its complete data is unavailable."""
    readable = await permissions.get_readable_paths(request.auth)
    if not prefixes.is_covered(readable, validate_path(query.path)):
        raise RequestError(refusals.unreadable_error(readable))
    if before := query.before if query.at is None else await find_position(request, query.at):
        return await _read_past_value(request, query.path, before)
    znode = await read_existing_znode(request, ReadZnode(query.path, query.allow_stale))
    if znode.redacted:
        message = "The data of this znode is redacted on this cluster."
        hint = "That applies to all users. See 'zooscope docs visibility'."
        raise RequestError(errors.make_error("not-permitted", message, hint))
    if znode.unreadable or znode.stat is None:
        message = "The ACL of this znode does not grant Zooscope the 'read' permission."
        raise RequestError(errors.make_error("acl-denied", message, "Ask the znode's owner to grant it."))
    if znode.missing_reason == "not-permitted":
        raise RequestError(refusals.unreadable_error(await permissions.get_readable_paths(request.auth)))
    if znode.missing_reason:
        message = "The ensemble is unavailable, and Zooscope has only the beginning of this value."
        raise RequestError(errors.make_error("not-live", message, "Try again when Zooscope has reconnected."))
    return Value(znode.data, znode.stat.version, znode.stat.mzxid, znode.stale_since)


async def _read_past_value(request: ApiRequest, path: str, before: str) -> Value:
    page = await query_bridge(request, calls.HISTORY_SUBTREE, ReadPastSubtree(path, before, depth=0))
    if not page.entries:
        raise RequestError(NOT_IN_HISTORY)
    (entry,) = page.entries
    if entry.missing_reason == "acl-denied":
        message = "This value is for admins only, because the znode or an ancestor has become unreadable."
        hint = f"It requires the {calls.HISTORY_RESTRICTED} permission. See 'zooscope docs visibility'."
        raise RequestError(errors.make_error("acl-denied", message, hint))
    if entry.unreadable:
        message = f"This value is not available from the history ({entry.missing_reason or 'too large'})."
        hint = "See 'zooscope docs history recorded-values'."
        raise RequestError(errors.make_error("no-recording", message, hint))
    return Value(entry.data or b"", entry.version, entry.mzxid)
