"""/api/identity: view a znode as another ZooKeeper identity, to test an ACL.

The endpoint could be used to guess passwords, so requests count against a rate limit. Each successful response includes
a signed ``ticket``. A later request with that ticket and the same user and password is exempt from the limit. The
password is never stored.
"""

from dataclasses import dataclass, field
from typing import Annotated, Any, Literal

import msgspec
from django.core import signing
from django.http import HttpResponse, JsonResponse
from django.utils.crypto import constant_time_compare, salted_hmac
from ninja import Field, Router, Schema
from pydantic import ConfigDict

from dashboard.accounts import identity_rate_limit, permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api import schemas
from dashboard.api.actions import Command, execute_command
from dashboard.api.schemas import ZnodePath
from dashboard.api.znodes import validate_path
from dashboard.core import clusters, errors
from dashboard.live.bridge_connection import CallError
from zkbridge.protocol.calls import IDENTITY_USE
from zkbridge.protocol.editing import IdentityReadResult

router = Router(tags=["znodes"])

TICKET_LIFETIME_SECONDS = 3_600

_SALT = "dashboard.identity"


class IdentityRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    path: ZnodePath
    user: Annotated[str, Field(min_length=1, max_length=200, pattern="^[^:\0]+$")]
    password: Annotated[str, Field(min_length=1, max_length=1_000)]
    # The ticket from an earlier response for this user and password. Without it, the request is rate limited.
    ticket: Annotated[str, Field(max_length=300)] = ""


class IdentityChild(Schema):
    name: str
    # Whether the identity is denied read access.
    unreadable: bool


class IdentityView(Schema):
    """A znode as another identity sees it.

    ``permissions`` lists the permissions that the identity is known to have, as letters from 'cdrwa'. The identity also
    has ``unverified_permissions`` if the password is correct. ZooKeeper does not report whether a password is correct.
    """

    znode: schemas.Znode
    permissions: str
    unverified_permissions: str
    # Whether the password matches the digest in the ACL. Empty if the ACL does not reveal that.
    password: Literal["right", "wrong", ""]
    # If false, the identity may have more permissions than listed.
    acl_known: bool
    # True if the read succeeded although the ACL has no entry for the identity. This happens if the ACL matches
    # Zooscope's address or certificate, or if the servers skip ACL checks.
    no_acl_entry: bool
    # The children, sorted by name and truncated if there are many. Null if the identity cannot list them.
    children: list[IdentityChild] | None
    omitted_count: int
    ticket: str


@dataclass
class IdentityRead(Command):
    """Read a znode as another identity, keeping the password and the result out of the audit log."""

    result: dict[str, Any] = field(default_factory=dict)

    @property
    def audit_parameters(self) -> dict[str, Any]:
        return {"user": self.parameters["user"]}

    async def execute(self, hub: Any, username: str) -> dict[str, Any]:
        try:
            self.result = await super().execute(hub, username)
        except CallError as error:
            raise CallError(CLUSTER_UNREACHABLE if error.problem.code == "unknown" else error.problem) from None
        return {}


@router.post("", response=IdentityView, summary="View a znode as another ZooKeeper identity")
async def view_as_identity(request: ApiRequest, body: IdentityRequest) -> HttpResponse:
    await permissions.check(request.auth, IDENTITY_USE.name, "/")
    validate_path(body.path)
    username = request.auth.get_username()
    cluster = clusters.get_cluster(request).name
    credentials_mac = salted_hmac(_SALT, f"{username}\0{cluster}\0{body.user}:{body.password}").hexdigest()
    if not _is_valid_ticket(body.ticket, credentials_mac):
        await identity_rate_limit.count_attempt(request, body.user)
    command = IdentityRead(
        IDENTITY_USE.name, body.path, {"path": body.path, "user": body.user, "password": body.password}
    )
    response = await execute_command(request, command)
    if not command.result:  # The read failed, or this request repeats an earlier one.
        return response
    result = msgspec.convert(command.result, IdentityReadResult)
    children = None if result.children is None else [msgspec.structs.asdict(child) for child in result.children]
    ticket = signing.dumps(credentials_mac, salt=_SALT)
    payload = {"znode": schemas.serialize_znode(result.znode), "children": children, "ticket": ticket}
    return JsonResponse(msgspec.structs.asdict(result) | payload)


def _is_valid_ticket(ticket: str, credentials_mac: str) -> bool:
    try:
        return constant_time_compare(
            signing.loads(ticket, salt=_SALT, max_age=TICKET_LIFETIME_SECONDS), credentials_mac
        )
    except signing.BadSignature:
        return False


CLUSTER_UNREACHABLE = errors.make_problem(
    "bridge-unavailable", "The cluster is unreachable. Nothing was changed.", "Try again in a few seconds."
)
