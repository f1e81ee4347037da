"""/api/users: manage users and their access. This is the API equivalent of the ``zooscope users`` command.

Every endpoint requires the ``users.manage`` permission.
"""

from typing import Annotated, Any

import msgspec
from asgiref.sync import sync_to_async
from msgspec import UNSET, Meta, Struct, UnsetType

from dashboard.accounts import administration
from dashboard.accounts.administration import LastAdministratorError, UserAdministration
from dashboard.accounts.api_request import ApiRequest
from dashboard.accounts.users import UserChangeError
from dashboard.api.routing import Done, Router
from dashboard.api.schemas import Timestamp
from dashboard.core import errors
from dashboard.core.errors import RequestError
from zkbridge.protocol.base import Message, Request

router = Router("users", "/users")

Text = Annotated[str, Meta(max_length=4_096)] | UnsetType
Id = Annotated[int, Meta(ge=0, le=(1 << 63) - 1)] | UnsetType


class PermissionGrant(Struct):
    permission: str
    # The permission applies at and under this path.
    prefix: str
    # '' means all clusters.
    cluster: str


class User(Struct):
    name: str
    # 'viewer', 'operator', 'admin' or ''
    role: str
    # Whether the role comes from single sign-on. If so, single sign-on overwrites any role set through this API.
    role_from_sso: bool
    active: bool
    # 'password', 'sso' or ''
    auth_method: str
    created_at: Timestamp
    # When the user last had a page open, to the minute.
    last_seen_at: Timestamp | None
    grants: list[PermissionGrant]


class Group(Struct):
    name: str
    grants: list[PermissionGrant]


class AccessLink(Struct):
    id: int
    role: str
    # The cluster that an invite link opens. It is '' for a login link.
    cluster: str
    created_at: Timestamp
    last_used_at: Timestamp | None
    expires_at: Timestamp
    # Whether the user of this login link is still signed in.
    signed_in: bool


class ActiveToken(Struct):
    id: int
    name: str
    user: str
    prefix: str
    scopes: list[str]
    created_at: Timestamp
    last_used_at: Timestamp | None
    expires_at: Timestamp


class UserDirectory(Struct):
    users: list[User]
    groups: list[Group]
    links: list[AccessLink]
    tokens: list[ActiveToken]


class UserActionRequest(Request, frozen=True):
    """Each action accepts a subset of these fields. For example, ``add`` takes name, password and role."""

    name: Text = UNSET
    role: Text = UNSET
    password: Text = UNSET
    permission: Text = UNSET
    prefix: Text = UNSET
    cluster: Text = UNSET
    # Whether `name` is a group.
    group: bool | UnsetType = UNSET
    link: Id = UNSET
    token: Id = UNSET
    # Proceed even if the change removes the last administrator.
    force: bool = False


@router.get("", response=UserDirectory, summary="List users, groups, links and API tokens")
async def list_users(request: ApiRequest) -> dict[str, Any]:
    return await sync_to_async(lambda: _get_administration(request).get_directory())()


@router.post("/{action}", summary="Create a user, or change or revoke access", needs_cluster=False)
async def run_user_action(request: ApiRequest, action: str, body: UserActionRequest) -> Done[Message]:
    if action not in administration.ACTIONS:
        hint = f"Available actions: {', '.join(administration.ACTIONS)}."
        raise RequestError(errors.make_error("no-such-method", "Unknown user management action.", hint))
    parameters = msgspec.to_builtins(body)
    parameters.pop("force", None)
    try:
        await sync_to_async(lambda: _get_administration(request).perform(action, parameters, body.force))()
    except LastAdministratorError as error:
        raise RequestError(
            errors.make_error("last-administrator", str(error), "Set 'force' to true to proceed anyway.")
        ) from None
    except UserChangeError as error:
        raise RequestError(errors.make_error("bad-request", str(error), "Nothing was changed.")) from None
    return Done(Message())


def _get_administration(request: ApiRequest) -> UserAdministration:
    return UserAdministration(request.auth, request.META.get("REMOTE_ADDR") or "")
