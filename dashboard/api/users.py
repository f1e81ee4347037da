"""/api/users: who may come in, and what they may do. The same as ``zooscope users``, for people with
``users.manage``."""

from datetime import datetime
from typing import Annotated, Any, Literal

from asgiref.sync import sync_to_async
from django.http import HttpRequest
from ninja import Field, Router, Schema
from pydantic import ConfigDict

from dashboard.accounts import administration
from dashboard.accounts.administration import LastAdministratorError, UserAdministration
from dashboard.accounts.users import UserChangeError
from dashboard.core import errors
from dashboard.core.errors import RequestError

router = Router(tags=["users"])

Text = Annotated[str, Field(max_length=4_096)]


class PermissionGrant(Schema):
    permission: str
    prefix: str
    """The permission holds at this path and below; '/' means everywhere."""
    cluster: str
    """'' means all clusters."""


class User(Schema):
    name: str
    role: str
    """'viewer', 'operator', 'admin' or ''"""
    role_from_sso: bool
    """Whether single sign-on gives the role. Then it comes back if it is changed here."""
    active: bool
    auth_method: str
    """How the person logs in: 'password', 'sso' or ''."""
    created_at: datetime
    last_seen_at: datetime | None
    """When the user last had a page open, to the minute."""
    grants: list[PermissionGrant]


class Group(Schema):
    name: str
    grants: list[PermissionGrant]


class AccessLink(Schema):
    id: int
    role: str
    created_at: datetime
    last_used_at: datetime | None
    """When somebody last came by it."""
    expires_at: datetime
    signed_in: bool
    """Whether the operator who came by it is still logged in."""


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
    group: bool = False
    """Whether ``name`` is a group."""
    link: Annotated[int, Field(ge=0, lt=1 << 63)] = 0
    token: Annotated[int, Field(ge=0, lt=1 << 63)] = 0
    force: bool = False
    """Do it even if nobody can manage people after it."""


class UserActionResult(Schema):
    result: Literal["ok"] = "ok"


@router.get("", response=UserDirectory, summary="List users, groups, links and API tokens")
async def list_users(request: HttpRequest) -> dict[str, Any]:
    return await sync_to_async(lambda: _manager(request).get_directory())()


@router.post("/{action}", response=UserActionResult, summary="Create a user, or change or revoke access")
async def change(request: HttpRequest, action: str, body: UserActionRequest) -> UserActionResult:
    if action not in administration.ACTIONS:
        text = f"Available actions: {', '.join(administration.ACTIONS)}."
        raise RequestError(errors.make_problem("no-such-method", "Unknown user management action.", text))
    given = body.model_dump(exclude_unset=True, exclude={"force"})
    try:
        await sync_to_async(lambda: _manager(request).perform(action, given, body.force))()
    except LastAdministratorError as alone:
        raise RequestError(
            errors.make_problem("last-administrator", str(alone), "Set 'force' to true to proceed anyway.")
        ) from None
    except UserChangeError as refused:
        raise RequestError(errors.make_problem("bad-request", str(refused), "Nothing was changed.")) from None
    return UserActionResult()


def _manager(request: HttpRequest) -> UserAdministration:
    return UserAdministration(request.auth, request.META.get("REMOTE_ADDR") or "")
