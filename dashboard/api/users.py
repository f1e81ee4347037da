"""/api/users: manage users and their access. This is the API equivalent of the ``zooscope users`` command.

Every endpoint requires the ``users.manage`` permission.
"""

from datetime import datetime
from typing import Annotated, Any, Literal

from asgiref.sync import sync_to_async
from ninja import Field, Router, Schema
from pydantic import ConfigDict

from dashboard.accounts import administration
from dashboard.accounts.administration import LastAdministratorError, UserAdministration
from dashboard.accounts.api_request import ApiRequest
from dashboard.accounts.users import UserChangeError
from dashboard.core import errors
from dashboard.core.errors import RequestError

router = Router(tags=["users"])

Text = Annotated[str, Field(max_length=4_096)]


class PermissionGrant(Schema):
    permission: str
    # The permission applies at and under this path.
    prefix: str
    # '' means all clusters.
    cluster: str


class User(Schema):
    name: str
    # 'viewer', 'operator', 'admin' or ''
    role: str
    # Whether the role comes from single sign-on. If so, single sign-on overwrites any role set through this API.
    role_from_sso: bool
    active: bool
    # 'password', 'sso' or ''
    auth_method: str
    created_at: datetime
    # When the user last had a page open, to the minute.
    last_seen_at: datetime | None
    grants: list[PermissionGrant]


class Group(Schema):
    name: str
    grants: list[PermissionGrant]


class AccessLink(Schema):
    id: int
    role: str
    created_at: datetime
    last_used_at: datetime | None
    expires_at: datetime
    # Whether the operator who used this link is still signed in.
    signed_in: bool


class ActiveToken(Schema):
    id: int
    name: str
    user: str
    prefix: str
    scopes: list[str]
    created_at: datetime
    last_used_at: datetime | None
    expires_at: datetime


class UserDirectory(Schema):
    users: list[User]
    groups: list[Group]
    links: list[AccessLink]
    tokens: list[ActiveToken]


class UserActionRequest(Schema):
    """Each action accepts a subset of these fields. For example, ``add`` takes name, password and role."""

    model_config = ConfigDict(extra="forbid", strict=True)

    name: Text = ""
    role: Text = ""
    password: Text = ""
    permission: Text = ""
    prefix: Text = "/"
    cluster: Text = ""
    # Whether `name` is a group.
    group: bool = False
    link: Annotated[int, Field(ge=0, lt=1 << 63)] = 0
    token: Annotated[int, Field(ge=0, lt=1 << 63)] = 0
    # Proceed even if the change removes the last administrator.
    force: bool = False


class UserActionResult(Schema):
    result: Literal["ok"] = "ok"


@router.get("", response=UserDirectory, summary="List users, groups, links and API tokens")
async def list_users(request: ApiRequest) -> dict[str, Any]:
    return await sync_to_async(lambda: _get_administration(request).get_directory())()


@router.post("/{action}", response=UserActionResult, summary="Create a user, or change or revoke access")
async def run_user_action(request: ApiRequest, action: str, body: UserActionRequest) -> UserActionResult:
    if action not in administration.ACTIONS:
        hint = f"Available actions: {', '.join(administration.ACTIONS)}."
        raise RequestError(errors.make_problem("no-such-method", "Unknown user management action.", hint))
    parameters = body.model_dump(exclude_unset=True, exclude={"force"})
    try:
        await sync_to_async(lambda: _get_administration(request).perform(action, parameters, body.force))()
    except LastAdministratorError as error:
        raise RequestError(
            errors.make_problem("last-administrator", str(error), "Set 'force' to true to proceed anyway.")
        ) from None
    except UserChangeError as error:
        raise RequestError(errors.make_problem("bad-request", str(error), "Nothing was changed.")) from None
    return UserActionResult()


def _get_administration(request: ApiRequest) -> UserAdministration:
    return UserAdministration(request.auth, request.META.get("REMOTE_ADDR") or "")
