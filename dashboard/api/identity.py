"""/api/identity: a znode as another identity of ZooKeeper sees it, to check an ACL.

Somebody could guess passwords with this. So each new user and password is a try, of which there are few. Later requests
show the ``ticket`` of the first, and are no tries. The password itself is kept nowhere.
"""

from dataclasses import dataclass, field
from typing import Annotated, Any, Literal

import msgspec
from django.core import signing
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.utils.crypto import constant_time_compare, salted_hmac
from ninja import Field, Router, Schema
from pydantic import ConfigDict

from dashboard.accounts import identity_rate_limit, permissions
from dashboard.api import schemas
from dashboard.api.actions import Command, carry_out
from dashboard.api.schemas import ZnodePath
from dashboard.api.znodes import NO_ANSWER, sound
from dashboard.core import clusters
from dashboard.live.bridge_connection import CallFailed
from zkbridge.protocol.calls import IDENTITY
from zkbridge.protocol.editing import IdentityReadResult

router = Router(tags=["znodes"])

LASTS = 3_600
"""Seconds for which a ticket is valid."""

_SALT = "dashboard.identity"


class IdentityRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    path: ZnodePath
    user: Annotated[str, Field(min_length=1, max_length=200, pattern="^[^:\0]+$")]
    password: Annotated[str, Field(min_length=1, max_length=1_000)]
    ticket: Annotated[str, Field(max_length=300)] = ""
    """From the last answer for this user and password. Without it, the request is a new try."""


class IdentityChild(Schema):
    name: str
    locked: bool
    """Whether the identity may not read it."""


class IdentityView(Schema):
    """``permissions`` lists the letters from 'cdrwa' that the ACL grants. ``unverified_permissions`` also apply if the
    password is correct, which ZooKeeper does not report."""

    znode: schemas.Znode
    permissions: str
    unverified_permissions: str
    password: Literal["right", "wrong", ""]
    """Whether the ACL shows that the password is right, or that it is wrong."""
    acl_known: bool
    """False if the ACL is not known. Then the identity may have more permissions."""
    no_acl_entry: bool
    """The ACL does not name it. It could read the data only because of Zooscope's address or certificate, or because
    the servers ignore ACLs."""
    children: list[IdentityChild] | None
    """The first ones by name; null if it may not list them."""
    omitted_count: int
    ticket: str


@dataclass
class Look(Command):
    """Reads a znode. The audit row has neither the password nor what was found."""

    found: dict[str, Any] = field(default_factory=dict)

    @property
    def recorded(self) -> dict[str, Any]:
        return {"user": self.parameters["user"]}

    async def do(self, hub: Any, who: str) -> dict[str, Any]:
        try:
            self.found = await super().do(hub, who)
        except CallFailed as failed:
            raise CallFailed(NO_ANSWER if failed.problem.code == "unknown" else failed.problem) from None
        return {}


@router.post("", response=IdentityView, summary="View a znode as another ZooKeeper identity")
async def use(request: HttpRequest, body: IdentityRequest) -> HttpResponse:
    await permissions.check(request.auth, IDENTITY, "/")
    sound(body.path)
    who, cluster = request.auth.get_username(), clusters.get_cluster(request).name
    mark = salted_hmac(_SALT, f"{who}\0{cluster}\0{body.user}:{body.password}").hexdigest()
    if not _is_valid(body.ticket, mark):
        await identity_rate_limit.count_attempt(request, body.user)
    look = Look(IDENTITY, body.path, {"path": body.path, "user": body.user, "password": body.password})
    response = await carry_out(request, look)
    if not look.found:
        return response
    found = msgspec.convert(look.found, IdentityReadResult)
    children = None if found.children is None else [msgspec.structs.asdict(one) for one in found.children]
    ticket = signing.dumps(mark, salt=_SALT)
    answer = {"znode": schemas.znode(found.znode), "children": children, "ticket": ticket}
    return JsonResponse(msgspec.structs.asdict(found) | answer)


def _is_valid(ticket: str, mark: str) -> bool:
    try:
        return constant_time_compare(signing.loads(ticket, salt=_SALT, max_age=LASTS), mark)
    except signing.BadSignature:
        return False
