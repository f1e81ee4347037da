"""One znode: /api/znodes, /api/acl, /api/children and /api/data.

The path is a percent-encoded parameter, because paths have slashes.
"""

import asyncio
import base64
import hashlib
from dataclasses import dataclass, field
from typing import Annotated, Any, Literal

import msgspec
from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Query, Router, Schema
from pydantic import ConfigDict, Field

from dashboard.accounts import identity_rate_limit, permissions
from dashboard.api import actions, schemas
from dashboard.api.actions import Command, ask, carry_out
from dashboard.api.schemas import NONE, Data, ZnodePath, file_of
from dashboard.core import acl, errors
from dashboard.core.errors import RequestError
from dashboard.jobs.subtree import parent_of
from dashboard.live.bridge_connection import CallFailed
from dashboard.models import AuditEntry
from zkbridge.protocol.base import Problem
from zkbridge.protocol.editing import AclEntry, ChildNames, ZnodeContents
from zkbridge.protocol.topics import InvalidTopicError, check_new_path, check_path

router = Router(tags=["znodes"])

NUMBER = "0000000000"
"""Stands for the number of a sequential znode, where only the beginning of the name matters."""

MOST_PARENTS = 64
"""Parents that can be created together with a znode."""


MOST_CHILDREN = 10_000
"""Names in one answer."""


class AclEntryRequest(Schema):
    """``id``, or for the scheme 'digest' ``user`` and ``password``. A masked id keeps the existing digest."""

    model_config = ConfigDict(extra="forbid", strict=True)

    scheme: str
    id: str = ""
    perms: Annotated[str, Field(json_schema_extra={"pattern": "^[cdrwa]{1,5}$"})]
    user: str | None = None
    password: str | None = None


class AclRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    acl: Annotated[list[AclEntryRequest], Field(min_length=1, max_length=acl.MOST)]
    aversion: schemas.Version


class Acl(Schema):
    acl: list[schemas.Entry]
    aversion: int
    acl_problem: schemas.Problem | None = None
    """Why Zooscope cannot change it, if that is known."""
    data_problem: schemas.Problem | None = None
    """Why Zooscope cannot change the data, if that is known."""
    identities: list[tuple[str, str]] | None = None
    """How the servers know Zooscope, each with scheme and name. Missing if they do not say."""


class CreateRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    path: ZnodePath
    data: Data = NONE
    kind: Literal["persistent", "ephemeral", "container", "ttl"] = "persistent"
    """An 'ephemeral' znode belongs to Zooscope's session and is deleted with it."""
    sequential: bool = False
    ttl: Annotated[int, Field(ge=0, lt=1 << 40)] = 0
    """In ms, only for kind 'ttl'."""
    acl: list[AclEntryRequest] = Field(default_factory=list, min_length=1, max_length=acl.MOST)
    """By default, everybody can do everything."""
    parents: bool = False
    """Also create missing parents, without data and with the same ACL."""


class SetDataRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    data: Data
    version: schemas.Version
    mzxid: schemas.Zxid = ""
    """The transaction that wrote the data that the person saw."""


@router.get("/znodes", response={200: schemas.Znode}, summary="Get a znode")
async def read(request: HttpRequest, path: ZnodePath) -> HttpResponse:
    return JsonResponse(schemas.znode(await whole(request, path)))


@router.post("/znodes", response={201: schemas.Changed}, summary="Create a znode")
async def create(request: HttpRequest, body: CreateRequest) -> HttpResponse:
    name = body.path + NUMBER if body.sequential else body.path
    await permissions.check(request.auth, "znode.create", sound(name, new=True))
    parameters: dict[str, Any] = {"path": body.path, "kind": body.kind, "sequential": body.sequential}
    if body.acl:
        parameters["acl"] = resolved(body.acl)
    parameters["data"] = base64.b64encode(body.data.read(request.body)).decode()
    if body.ttl:
        parameters["ttl"] = body.ttl
    if body.parents:
        parameters |= {"parents": True, "highest": await highest(request.auth, "znode.create", name)}
    return await carry_out(request, Change("znode.create", body.path, parameters), 201)


@router.put("/znodes", response={200: schemas.Changed}, summary="Set a znode's data")
async def edit(request: HttpRequest, path: ZnodePath, body: SetDataRequest) -> HttpResponse:
    await permissions.check(request.auth, "znode.set", sound(path))
    data = base64.b64encode(body.data.read(request.body)).decode()
    parameters = {"path": path, "data": data, "version": body.version}
    return await carry_out(request, Change("znode.set", path, parameters, seen={"mzxid": body.mzxid}))


@router.delete("/znodes", response={200: schemas.Changed}, summary="Delete a znode that has no children")
async def delete(
    request: HttpRequest,
    path: ZnodePath,
    version: schemas.Version,
    czxid: schemas.Zxid = "",
    mzxid: schemas.Zxid = "",
) -> HttpResponse:
    await permissions.check(request.auth, "znode.delete", sound(path))
    if path == "/":
        raise RequestError(
            errors.make_problem("bad-path", "The root znode cannot be deleted.", "Choose one of its descendants.")
        )
    seen = {"czxid": czxid, "mzxid": mzxid}
    return await carry_out(request, Change("znode.delete", path, {"path": path, "version": version}, seen=seen))


async def highest(user: permissions.User, permission: str, path: str) -> str:
    """The topmost parent of ``path`` that this person may create with ``permission``; ``path`` itself if there is
    none."""
    found = path
    for _ in range(MOST_PARENTS):
        above = parent_of(found)
        if not above:
            break
        try:
            await permissions.check(user, permission, above)
        except RequestError:
            break
        found = above
    return found


# The ACL


@router.get("/acl", response={200: Acl}, summary="Get a znode's ACL")
async def read_acl(request: HttpRequest, path: ZnodePath) -> HttpResponse:
    found = await existing(request, path)
    assert found.stat is not None
    answer = {"acl": schemas.entries(_readable(found.acl)), "aversion": found.stat.aversion}
    more = {"acl_problem": found.acl_problem, "data_problem": found.data_problem, "identities": found.identities}
    return JsonResponse(answer | msgspec.to_builtins({key: value for key, value in more.items() if value is not None}))


@router.put("/acl", response={200: schemas.Changed}, summary="Set a znode's ACL")
async def edit_acl(request: HttpRequest, path: ZnodePath, body: AclRequest) -> HttpResponse:
    await permissions.check(request.auth, "znode.acl", sound(path))
    entries = written(body.acl)
    if kept := {ace.id for ace in entries if acl.is_masked(ace)}:
        # ZooKeeper leaves out what is there twice.
        await identity_rate_limit.count_acl_attempts(
            request, path, [ace for ace in entries if acl.masked(ace).id in kept]
        )
        found = await existing(request, path)
        if found.acl_problem:
            raise RequestError(found.acl_problem)
        try:
            entries = acl.unmasked(entries, _readable(found.acl))
        except acl.BadAcl as bad:
            raise RequestError(errors.make_problem("bad-acl", str(bad), "Nothing was changed.")) from None
    parameters = {"path": path, "acl": _plain(entries), "aversion": body.aversion}
    return await carry_out(request, Change("znode.acl", path, parameters))


def resolved(entries: list[AclEntryRequest]) -> list[dict[str, Any]]:
    """The ACL of a new znode for the bridge. Raise `RequestError`."""
    found = written(entries)
    if any(map(acl.is_masked, found)):
        text = "A masked digest refers to an existing password, but a new znode has none. Provide the password."
        raise RequestError(errors.make_problem("bad-acl", text, "Nothing was changed."))
    return _plain(found)


def written(entries: list[AclEntryRequest]) -> list[AclEntry]:
    """The ACL from a person, with digests instead of passwords. It may have masks. Raise `RequestError`."""
    try:
        return [
            acl.written(one.scheme, one.id, one.perms, one.user, one.password, place)
            for place, one in enumerate(entries, 1)
        ]
    except acl.BadAcl as bad:
        raise RequestError(errors.make_problem("bad-acl", str(bad), "Nothing was changed.")) from None


def _readable(found: list[AclEntry] | None) -> list[AclEntry]:
    if found is None:
        text = "Zooscope cannot read this ACL, which grants it neither 'read' nor 'admin'."
        raise RequestError(errors.make_problem("acl-denied", text, "Ask the znode's owner to grant it."))
    return found


def _plain(entries: list[AclEntry]) -> list[dict[str, Any]]:
    return [{"scheme": ace.scheme, "id": ace.id, "perms": ace.perms} for ace in entries]


# Children and data


class Children(Schema):
    path: str
    children: list[str]
    """The names, sorted by code points."""
    next: str
    """Send this as ``after`` to get more names; '' at the end."""
    unlisted: int
    """The number of children that Zooscope may not list. Each of them can still be read by its path."""
    zxid: str


@router.get("/children", response=Children, summary="List a znode's children")
async def children(
    request: HttpRequest,
    path: ZnodePath,
    after: Annotated[str, Query(max_length=4_096)] = "",
    limit: Annotated[int, Field(ge=1, le=MOST_CHILDREN)] = 1_000,
) -> HttpResponse:
    sound(path)
    parameters = {"path": path, "after": after, "limit": limit}
    named = msgspec.convert(await ask(request, "subtree.names", parameters), ChildNames)
    if not named.exists:
        raise RequestError(
            errors.make_problem("no-znode", "There is no znode at this path.", "It may have been deleted.")
        )
    return JsonResponse(
        {
            "path": path,
            "children": named.names,
            "next": named.next,
            "unlisted": named.unlisted,
            "zxid": named.zxid,
        }
    )


@router.get("/data", summary="Download a znode's data", openapi_extra=file_of("application/octet-stream"))
async def data(request: HttpRequest, path: ZnodePath) -> HttpResponse:
    found = await readable(request, path)
    assert found.stat is not None
    if found.locked:
        text = "The ACL of this znode does not grant Zooscope the 'read' permission."
        raise RequestError(errors.make_problem("acl-denied", text, "Ask the znode's owner to grant it."))
    return HttpResponse(
        found.data,
        content_type="application/octet-stream",
        headers={
            "Content-Disposition": f'attachment; filename="znode-{found.stat.mzxid}.bin"',
            "Content-Security-Policy": "sandbox; default-src 'none'",
        },
    )


# How a znode is read: as the ensemble has it now


def sound(path: str, *, new: bool = False) -> str:
    """``path``, if it is valid and, for a new znode, not too long. Raise `RequestError` for others."""
    try:
        (check_new_path if new else check_path)(path)
    except InvalidTopicError as bad:
        hint = bad.problem.hint or "A path looks like /a/b."
        raise RequestError(errors.make_problem("bad-path", bad.problem.message, hint)) from None
    return path


async def whole(request: HttpRequest, path: str) -> ZnodeContents:
    """The znode, read after a sync. Raise `RequestError`."""
    sound(path)
    try:
        return await read_as(actions.hub(request), path, request.auth.get_username())
    except CallFailed as failed:
        raise RequestError(failed.problem) from None


async def existing(request: HttpRequest, path: str) -> ZnodeContents:
    """The znode, read after a sync. Raise `RequestError` if it does not exist."""
    found = await whole(request, path)
    if not found.exists:
        raise RequestError(
            errors.make_problem("no-znode", "There is no znode at this path.", "It may have been deleted.")
        )
    return found


async def readable(request: HttpRequest, path: str) -> ZnodeContents:
    """An existing znode with its data. Raise `RequestError` if the person may not see these."""
    found = await existing(request, path)
    if found.redacted:
        words = "The data of this znode is redacted on this cluster."
        hint = "Another cluster entry for the same ensemble may expose it. See docs/operations/visibility.md."
        raise RequestError(errors.make_problem("not-permitted", words, hint))
    return found


async def read_as(hub: Any, path: str, who: str) -> ZnodeContents:
    """The same for ``who``, whose permission was checked. Raise `CallFailed`."""
    try:
        return msgspec.convert(await hub.call("znode.read", {"path": path}, who), ZnodeContents)
    except CallFailed as failed:
        if failed.problem.code != "unknown":
            raise
        words = "Cannot read the znode because the cluster is unreachable."
        raise CallFailed(errors.make_problem("bridge-unavailable", words, "Try again in a few seconds.")) from None


# How it is changed: marked before, called once, and looked for where the result was lost

MARKING = 3.0
"""Seconds to read the state before a change."""


@dataclass
class Change(Command):
    """``parameters`` are those of the call, with data in base64. ``seen``: transactions from the Stat that the person
    saw; an empty one means any.

    ZooKeeper compares only versions. Another znode can have the same version, and -1 always means any version. So the
    transactions are checked just before the call.
    """

    mark: dict[str, Any] = field(default_factory=dict)
    seen: dict[str, str] = field(default_factory=dict)

    @property
    def recorded(self) -> dict[str, Any]:
        shown = self.parameters | {name: zxid for name, zxid in self.seen.items() if zxid}
        if "data" in shown:
            data = base64.b64decode(shown["data"])
            shown["data"] = {"length": len(data), "sha256": hashlib.sha256(data).hexdigest()}
        if "acl" in shown:
            shown["acl"] = [_masked(entry) for entry in shown["acl"]]
        return shown

    async def do(self, hub: Any, who: str) -> dict[str, Any]:
        look = {"path": self.parameters["path"], "sequential": self.parameters.get("sequential", False)}
        try:
            async with asyncio.timeout(MARKING):
                self.mark = await hub.call("znode.mark", look, who)
        except TimeoutError:
            raise CallFailed(NO_ANSWER) from None
        except CallFailed as failed:
            raise CallFailed(NO_ANSWER if failed.problem.code == "unknown" else failed.problem) from None
        there = self.mark.get("stat") or {}
        for name, zxid in self.seen.items():
            if zxid and name in there and int(there[name], 16) != int(zxid, 16):
                raise CallFailed(CHANGED[name])
        return await super().do(hub, who)

    async def beside(self, hub: Any, problem: Problem, row: int) -> dict[str, Any]:
        if problem.code == "unknown":
            return {"audit_id": row}
        if problem.code == "wrong-version" and self.method == "znode.set":
            return {"now": await self._now(hub)}
        return {}

    def lost(self, hub: Any, row: AuditEntry) -> None:
        actions.find_verdict(hub, row, {"method": self.method, "params": self.parameters, "mark": self.mark})

    async def _now(self, hub: Any) -> dict[str, Any]:
        """What the person did not see when they changed it."""
        found = await read_as(hub, self.target, "")
        if found.stat is None:
            return {}
        data = {} if found.locked or found.redacted else {"data": base64.b64encode(found.data).decode()}
        return {
            "version": found.stat.version,
            "mzxid": found.stat.mzxid,
            "length": found.stat.data_length,
            **data,
        }


def _masked(entry: dict[str, Any]) -> dict[str, Any]:
    return {**entry, "id": acl.masked(AclEntry(**entry)).id}


CHANGED = {
    "czxid": errors.make_problem(
        "wrong-version",
        "The znode was deleted and re-created after you loaded it. Nothing was changed.",
        "Check the new znode, then try again.",
    ),
    "mzxid": errors.make_problem(
        "wrong-version",
        "The data was modified after you loaded it. Nothing was changed.",
        "Check the current data, then try again.",
    ),
}
NO_ANSWER = errors.make_problem(
    "bridge-unavailable", "The cluster is unreachable. Nothing was changed.", "Try again in a few seconds."
)
