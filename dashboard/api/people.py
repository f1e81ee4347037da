"""/api/people: who may come in, and what they may do. The same as ``zooscope users``, for people with
``users.manage``."""

from datetime import datetime
from typing import Annotated, Any, Literal

from asgiref.sync import sync_to_async
from django.http import HttpRequest
from ninja import Field, Router, Schema
from pydantic import ConfigDict

from dashboard import errors
from dashboard.accounts import managing
from dashboard.accounts.managing import Manager, NobodyLeft
from dashboard.accounts.people import CannotChange
from dashboard.errors import Refused

router = Router(tags=["people"])

Text = Annotated[str, Field(max_length=4_096)]


class PersonsGrant(Schema):
    permission: str
    below: str
    """The permission holds at this path and below; '/' means everywhere."""
    cluster: str
    """'' means all clusters."""


class NamedPerson(Schema):
    name: str
    role: str
    """'viewer', 'operator', 'admin' or ''"""
    provided: bool
    """Whether single sign-on gives the role. Then it comes back if it is changed here."""
    active: bool
    way: str
    """How the person logs in: 'password', 'company' (single sign-on) or ''."""
    since: datetime
    seen: datetime | None
    """When the person last had a page open, to the minute."""
    grants: list[PersonsGrant]


class NamedGroup(Schema):
    name: str
    grants: list[PersonsGrant]


class OpenLink(Schema):
    id: int
    role: str
    since: datetime
    seen: datetime | None
    """When somebody last came by it."""
    expires: datetime
    logged_in: bool
    """Whether the operator who came by it is still logged in."""


class ValidToken(Schema):
    id: int
    name: str
    who: str
    beginning: str
    scopes: list[str]
    since: datetime
    seen: datetime | None
    expires: datetime


class Everybody(Schema):
    people: list[NamedPerson]
    groups: list[NamedGroup]
    links: list[OpenLink]
    tokens: list[ValidToken]


class PeopleWanted(Schema):
    """Each action takes some of these: ``name`` with ``password`` and ``role`` to add somebody, and so on."""

    model_config = ConfigDict(extra="forbid", strict=True)

    name: Text = ""
    role: Text = ""
    password: Text = ""
    permission: Text = ""
    below: Text = "/"
    cluster: Text = ""
    group: bool = False
    """Whether ``name`` is a group."""
    link: Annotated[int, Field(ge=0, lt=1 << 63)] = 0
    token: Annotated[int, Field(ge=0, lt=1 << 63)] = 0
    force: bool = False
    """Do it even if nobody can manage people after it."""


class PeopleChanged(Schema):
    result: Literal["ok"] = "ok"


@router.get("", response=Everybody, summary="Who may come in")
async def everybody(request: HttpRequest) -> dict[str, Any]:
    return await sync_to_async(lambda: _manager(request).everything())()


@router.post("/{action}", response=PeopleChanged, summary="Add somebody, change what they may do, or take it away")
async def change(request: HttpRequest, action: str, body: PeopleWanted) -> PeopleChanged:
    if action not in managing.ACTS:
        text = f"Actions on people: {', '.join(managing.ACTS)}."
        raise Refused(errors.problem("no-such-method", "There is no such action on people.", text))
    given = body.model_dump(exclude_unset=True, exclude={"force"})
    try:
        await sync_to_async(lambda: _manager(request).carry_out(action, given, body.force))()
    except NobodyLeft as alone:
        raise Refused(errors.problem("last-administrator", str(alone), "Send 'force' to do it anyway.")) from None
    except CannotChange as refused:
        raise Refused(errors.problem("bad-request", str(refused), "Nothing was changed.")) from None
    return PeopleChanged()


def _manager(request: HttpRequest) -> Manager:
    return Manager(request.auth, request.META.get("REMOTE_ADDR") or "")
