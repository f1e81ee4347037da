"""/api/znodes, /api/acl, /api/children and /api/data: read and modify a single znode.

The znode's path is a percent-encoded query parameter, because it contains slashes.
"""

import base64
import hashlib
from dataclasses import dataclass
from typing import Annotated, Any, Literal

import msgspec
from django.http import HttpResponse, JsonResponse
from ninja import Query, Router, Schema
from pydantic import ConfigDict, Field

from dashboard.accounts import identity_rate_limit, permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api import actions, schemas
from dashboard.api.actions import Command, execute_command, query_bridge
from dashboard.api.schemas import EMPTY_DATA, AllowStale, Data, ZnodePath, file_response
from dashboard.core import acl, errors
from dashboard.core.errors import RequestError
from dashboard.jobs.subtree import parent_of
from dashboard.live.bridge_connection import CallError
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import AclEntry, ChildNames, ZnodeContents
from zkbridge.protocol.topics import InvalidTopicError, check_new_path, check_path

router = Router(tags=["znodes"])

# Stands in for the suffix of a sequential znode when its path is validated and authorized.
SEQUENCE_PLACEHOLDER = "0000000000"

MAX_CREATED_PARENTS = 64


MAX_CHILDREN_PER_PAGE = 10_000


class AclEntryRequest(Schema):
    """An ACL entry.

    Specify the identity in ``id``. For the 'digest' scheme, you can specify ``user`` and ``password`` instead. To keep
    an existing password, send ``id`` as the API returned it, with the digest masked.
    """

    model_config = ConfigDict(extra="forbid", strict=True)

    scheme: str
    id: str = ""
    perms: Annotated[str, Field(json_schema_extra={"pattern": "^[cdrwa]{1,5}$"})]
    user: str | None = None
    password: str | None = None


class AclRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    acl: Annotated[list[AclEntryRequest], Field(min_length=1, max_length=acl.MAX_ENTRIES)]
    aversion: schemas.Version


class Acl(Schema):
    acl: list[schemas.Entry]
    aversion: int
    # If Zooscope is known to be unable to change the ACL, this explains why.
    acl_problem: schemas.ErrorInfo | None = None
    # If Zooscope is known to be unable to change the data, this explains why.
    data_problem: schemas.ErrorInfo | None = None
    # Zooscope's identities as (scheme, name) pairs. Omitted if the servers do not report them.
    identities: list[tuple[str, str]] | None = None
    stale_since: schemas.StaleSince = None


class CreateRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    path: ZnodePath
    data: Data = EMPTY_DATA
    # An 'ephemeral' znode belongs to Zooscope's session and is deleted when that session ends.
    kind: Literal["persistent", "ephemeral", "container", "ttl"] = "persistent"
    sequential: bool = False
    # The time to live in ms. Applies only if `kind` is 'ttl'.
    ttl: Annotated[int, Field(ge=0, lt=1 << 40)] = 0
    # Defaults to the open ACL, world:anyone:cdrwa.
    acl: list[AclEntryRequest] = Field(default_factory=list, min_length=1, max_length=acl.MAX_ENTRIES)
    # Also create any missing ancestors. They have no data, and get the same ACL as the new znode.
    parents: bool = False


class SetDataRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    data: Data
    version: schemas.Version
    # The expected mzxid. The write fails if the znode's current mzxid is different.
    mzxid: schemas.Zxid = ""


@router.get("/znodes", response={200: schemas.Znode}, summary="Get a znode")
async def get(request: ApiRequest, path: ZnodePath, allow_stale: AllowStale = True) -> HttpResponse:
    return JsonResponse(schemas.serialize_znode(await read_znode(request, path, allow_stale=allow_stale)))


@router.post("/znodes", response={201: schemas.Changed}, summary="Create a znode")
async def create(request: ApiRequest, body: CreateRequest) -> HttpResponse:
    full_path = body.path + SEQUENCE_PLACEHOLDER if body.sequential else body.path
    await permissions.check(request.auth, "znode.create", validate_path(full_path, new=True))
    parameters: dict[str, Any] = {"path": body.path, "kind": body.kind, "sequential": body.sequential}
    if body.acl:
        parameters["acl"] = build_new_acl(body.acl)
    parameters["data"] = base64.b64encode(body.data.to_bytes(request.body)).decode()
    if body.ttl:
        parameters["ttl"] = body.ttl
    if body.parents:
        parameters["parents"] = True
        parameters["topmost_parent"] = await find_topmost_creatable(request.auth, "znode.create", full_path)
    return await execute_command(request, ZnodeChange("znode.create", body.path, parameters), status=201)


@router.put("/znodes", response={200: schemas.Changed}, summary="Set a znode's data")
async def set_data(request: ApiRequest, path: ZnodePath, body: SetDataRequest) -> HttpResponse:
    await permissions.check(request.auth, "znode.set", validate_path(path))
    data = base64.b64encode(body.data.to_bytes(request.body)).decode()
    parameters = {"path": path, "data": data, "version": body.version, **_omit_empty(mzxid=body.mzxid)}
    return await execute_command(request, ZnodeChange("znode.set", path, parameters))


@router.delete("/znodes", response={200: schemas.Changed}, summary="Delete a znode that has no children")
async def delete(
    request: ApiRequest,
    path: ZnodePath,
    version: schemas.Version,
    czxid: schemas.Zxid = "",
    mzxid: schemas.Zxid = "",
) -> HttpResponse:
    await permissions.check(request.auth, "znode.delete", validate_path(path))
    if path == "/":
        raise RequestError(
            errors.make_problem("bad-path", "The root znode cannot be deleted.", "Choose one of its descendants.")
        )
    parameters = {"path": path, "version": version, **_omit_empty(czxid=czxid, mzxid=mzxid)}
    return await execute_command(request, ZnodeChange("znode.delete", path, parameters))


def _omit_empty(**zxids: str) -> dict[str, str]:
    return {name: zxid for name, zxid in zxids.items() if zxid}


async def find_topmost_creatable(user: permissions.AnyUser, permission: str, path: str) -> str:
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


@router.get("/acl", response={200: Acl}, summary="Get a znode's ACL")
async def get_acl(request: ApiRequest, path: ZnodePath, allow_stale: AllowStale = True) -> HttpResponse:
    znode = await read_existing_znode(request, path, allow_stale=allow_stale)
    assert znode.stat is not None
    if znode.stale_since is not None and znode.acl is None and not znode.unreadable:
        message = "The ensemble is unavailable, and the history does not have this ACL."
        raise RequestError(errors.make_problem("not-live", message, "Only the transaction stream records ACLs."))
    payload = {"acl": schemas.serialize_acl(_require_readable_acl(znode.acl)), "aversion": znode.stat.aversion}
    details = {"acl_problem": znode.acl_problem, "data_problem": znode.data_problem, "identities": znode.identities}
    known_details = {key: value for key, value in details.items() if value is not None}
    return JsonResponse(payload | msgspec.to_builtins(known_details) | schemas.serialize_staleness(znode.stale_since))


@router.put("/acl", response={200: schemas.Changed}, summary="Set a znode's ACL")
async def set_acl(request: ApiRequest, path: ZnodePath, body: AclRequest) -> HttpResponse:
    await permissions.check(request.auth, "znode.acl", validate_path(path))
    entries = parse_acl(body.acl)
    if masked_ids := {ace.id for ace in entries if acl.is_masked(ace)}:
        # ZooKeeper removes duplicate entries, which reveals whether a password matches a masked digest. Count each such
        # password against the rate limit for guesses.
        await identity_rate_limit.count_acl_attempts(
            request, path, [ace for ace in entries if acl.mask_digest(ace).id in masked_ids]
        )
        znode = await read_existing_znode(request, path)
        if znode.acl_problem:
            raise RequestError(znode.acl_problem)
        try:
            entries = acl.restore_digests(entries, _require_readable_acl(znode.acl))
        except acl.InvalidAclError as error:
            raise RequestError(errors.make_problem("bad-acl", str(error), "Nothing was changed.")) from None
    parameters = {"path": path, "acl": _serialize_acl(entries), "aversion": body.aversion}
    return await execute_command(request, ZnodeChange("znode.acl", path, parameters))


def build_new_acl(entries: list[AclEntryRequest]) -> list[dict[str, Any]]:
    """Convert the ACL of a new znode to the format that the bridge expects. Raise `RequestError` if it is invalid."""
    acl_entries = parse_acl(entries)
    if any(map(acl.is_masked, acl_entries)):
        message = "A masked digest refers to an existing password, but a new znode has none. Provide the password."
        raise RequestError(errors.make_problem("bad-acl", message, "Nothing was changed."))
    return _serialize_acl(acl_entries)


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
        raise RequestError(errors.make_problem("bad-acl", str(error), "Nothing was changed.")) from None


def _require_readable_acl(acl_entries: list[AclEntry] | None) -> list[AclEntry]:
    if acl_entries is None:
        message = "Zooscope cannot read this ACL, which grants it neither 'read' nor 'admin'."
        raise RequestError(errors.make_problem("acl-denied", message, "Ask the znode's owner to grant it."))
    return acl_entries


def _serialize_acl(entries: list[AclEntry]) -> list[dict[str, Any]]:
    return [{"scheme": ace.scheme, "id": ace.id, "perms": ace.perms} for ace in entries]


# Children and data


class Children(Schema):
    path: str
    # The names of the children, sorted by Unicode code point.
    children: list[str]
    # Pass this value as `after` to get the next page. Empty on the last page.
    next: str
    # The number of children that Zooscope cannot list. These children can still be read if their paths are known.
    unlisted: int
    zxid: str
    stale_since: schemas.StaleSince = None


@router.get("/children", response=Children, summary="List a znode's children")
async def list_children(
    request: ApiRequest,
    path: ZnodePath,
    after: Annotated[str, Query(max_length=4_096)] = "",
    limit: Annotated[int, Field(ge=1, le=MAX_CHILDREN_PER_PAGE)] = 1_000,
    allow_stale: AllowStale = True,
) -> HttpResponse:
    validate_path(path)
    parameters = {"path": path, "after": after, "limit": limit, "allow_stale": allow_stale}
    listing = msgspec.convert(await query_bridge(request, "subtree.names", parameters), ChildNames)
    if not listing.exists:
        raise RequestError(
            errors.make_problem("no-znode", "There is no znode at this path.", "It may have been deleted.")
        )
    return JsonResponse(
        {
            "path": path,
            "children": listing.names,
            "next": listing.next,
            "unlisted": listing.unlisted,
            "zxid": listing.zxid,
            **schemas.serialize_staleness(listing.stale_since),
        }
    )


@router.get("/data", summary="Download a znode's data", openapi_extra=file_response("application/octet-stream"))
async def download_data(request: ApiRequest, path: ZnodePath, allow_stale: AllowStale = True) -> HttpResponse:
    znode = await read_znode_with_data(request, path, allow_stale=allow_stale)
    assert znode.stat is not None
    return HttpResponse(
        znode.data,
        content_type="application/octet-stream",
        headers={
            "Content-Disposition": f'attachment; filename="znode-{znode.stat.mzxid}.bin"',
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
        hint = error.problem.hint or "A path looks like /a/b."
        raise RequestError(errors.make_problem("bad-path", error.problem.message, hint)) from None
    return path


async def read_znode(request: ApiRequest, path: str, *, allow_stale: bool = False) -> ZnodeContents:
    """Sync with the leader and read a znode. Raise `RequestError` on failure."""
    validate_path(path)
    try:
        return await read_znode_from_hub(
            actions.get_hub(request), path, request.auth.get_username(), allow_stale=allow_stale
        )
    except CallError as error:
        raise RequestError(error.problem) from None


async def read_existing_znode(request: ApiRequest, path: str, *, allow_stale: bool = False) -> ZnodeContents:
    """Read a znode, and raise `RequestError` if it does not exist."""
    znode = await read_znode(request, path, allow_stale=allow_stale)
    if not znode.exists:
        raise RequestError(
            errors.make_problem("no-znode", "There is no znode at this path.", "It may have been deleted.")
        )
    return znode


async def read_znode_with_data(request: ApiRequest, path: str, *, allow_stale: bool) -> ZnodeContents:
    """Read a znode, and raise `RequestError` if it does not exist or its complete data is unavailable."""
    znode = await read_existing_znode(request, path, allow_stale=allow_stale)
    if znode.redacted:
        message = "The data of this znode is redacted on this cluster."
        hint = "Another cluster entry for the same ensemble may expose it. See docs/operations/visibility.md."
        raise RequestError(errors.make_problem("not-permitted", message, hint))
    if znode.unreadable:
        message = "The ACL of this znode does not grant Zooscope the 'read' permission."
        raise RequestError(errors.make_problem("acl-denied", message, "Ask the znode's owner to grant it."))
    if znode.missing_reason:
        message = "The ensemble is unavailable, and Zooscope has only the beginning of this value."
        raise RequestError(errors.make_problem("not-live", message, "Try again when Zooscope has reconnected."))
    return znode


async def read_znode_from_hub(hub: Any, path: str, username: str, *, allow_stale: bool = False) -> ZnodeContents:
    """Read a znode through ``hub``, the connection to the bridge process. Raise `CallError` on failure.

    The caller must already have checked the user's permission.
    """
    try:
        return msgspec.convert(
            await hub.call("znode.read", {"path": path, "allow_stale": allow_stale}, username), ZnodeContents
        )
    except CallError as error:
        if error.problem.code != "unknown":
            raise
        message = "Cannot read the znode because the cluster is unreachable."
        raise CallError(errors.make_problem("bridge-unavailable", message, "Try again in a few seconds.")) from None


# Modifying a znode


@dataclass
class ZnodeChange(Command):
    """A write to one znode."""

    @property
    def audit_parameters(self) -> dict[str, Any]:
        parameters = dict(self.parameters)
        if "data" in parameters:
            data = base64.b64decode(parameters["data"])
            parameters["data"] = {"length": len(data), "sha256": hashlib.sha256(data).hexdigest()}
        if "acl" in parameters:
            parameters["acl"] = [_mask_entry(entry) for entry in parameters["acl"]]
        return parameters

    async def get_error_details(self, hub: Any, problem: ErrorInfo) -> dict[str, Any]:
        if problem.code == "wrong-version" and self.method == "znode.set":
            return {"current": await self._read_current_state(hub)}
        return {}

    async def _read_current_state(self, hub: Any) -> dict[str, Any]:
        """Return the current version and data, so that the client can resolve a conflict."""
        znode = await read_znode_from_hub(hub, self.target, "")
        if znode.stat is None:
            return {}
        data = {} if znode.unreadable or znode.redacted else {"data": base64.b64encode(znode.data).decode()}
        return {
            "version": znode.stat.version,
            "mzxid": znode.stat.mzxid,
            "length": znode.stat.data_length,
            **data,
        }


def _mask_entry(entry: dict[str, Any]) -> dict[str, Any]:
    return {**entry, "id": acl.mask_digest(AclEntry(**entry)).id}
