"""/api/tokens: my own tokens for scripts."""

from datetime import datetime
from typing import Annotated, Any

from asgiref.sync import sync_to_async
from django.http import HttpRequest
from ninja import Field, Router, Schema, Status
from pydantic import ConfigDict

from dashboard.accounts import api_tokens, permissions
from dashboard.accounts.access_links import LINK_SESSION_KEY
from dashboard.core import errors
from dashboard.core.errors import RequestError
from dashboard.models import ApiToken
from zkbridge.protocol.calls import PERMISSIONS

router = Router(tags=["tokens"])


class Token(Schema):
    id: int
    name: str
    prefix: str
    """Its first characters."""
    scopes: list[str]
    state: str
    """'active', 'revoked' or 'expired'"""
    created_at: datetime
    expires_at: datetime
    last_used_at: datetime | None
    """When it was last used, to the minute."""


class CreatedToken(Token):
    token: str
    """The token itself. No other answer has it."""


_SCOPES: dict[str, Any] = {"items": {"type": "string", "enum": list(PERMISSIONS)}}
"""For who reads the description. What else is sent is refused by `dashboard.accounts.api_tokens`, in words."""


class TokenRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    name: Annotated[str, Field(max_length=api_tokens.MAX_NAME_LENGTH, json_schema_extra={"minLength": 1})]
    scopes: Annotated[list[str], Field(max_length=100, json_schema_extra=_SCOPES)] = []
    """The permissions of the token. It never has more than its owner. Without any, it can only look."""
    days: Annotated[int | None, Field(json_schema_extra={"minimum": 1, "maximum": api_tokens.MAX_LIFETIME_DAYS})] = None
    """30 by default. Tokens of people who came by a link last one day."""


class TokenRevoked(Schema):
    result: str = "ok"


@router.get("", response=list[Token], summary="List your API tokens")
async def list_tokens(request: HttpRequest) -> list[Token]:
    return [_told(token) for token in await sync_to_async(api_tokens.list_tokens)(_at_a_page(request))]


@router.post("", response={201: CreatedToken}, summary="Create an API token")
async def create(request: HttpRequest, body: TokenRequest) -> Status[CreatedToken]:
    user, link = _at_a_page(request), await request.session.aget(LINK_SESSION_KEY)
    try:
        token, text = await sync_to_async(api_tokens.create)(
            user, body.name, body.scopes, body.days, user.get_username(), link
        )
    except api_tokens.TokenCreationError as refused:
        raise RequestError(errors.make_problem("bad-request", str(refused), "See /api/docs.")) from None
    return Status(201, CreatedToken(**_told(token).model_dump(), token=text))


@router.delete("/{int:id}", response=TokenRevoked, summary="Revoke an API token")
async def revoke(request: HttpRequest, id: int) -> TokenRevoked:
    user = _at_a_page(request)
    if not await sync_to_async(api_tokens.revoke)(user, id, user.get_username()):
        raise RequestError(
            errors.make_problem("no-such-token", "You have no active API token with this ID.", "See /tokens.")
        )
    return TokenRevoked()


def _at_a_page(request: HttpRequest):  # type: ignore[no-untyped-def]
    """Who asks, where they do so themselves: a token must not make others that outlive it."""
    if permissions.uses_api_token(request.auth):
        raise RequestError(
            errors.make_problem(
                "not-permitted", "API tokens cannot be used to manage API tokens.", "Sign in and open /tokens."
            )
        )
    return request.auth


def _told(token: ApiToken) -> Token:
    return Token(
        id=token.pk,
        name=token.name,
        prefix=token.prefix,
        scopes=api_tokens.get_scopes(token),
        state=api_tokens.get_state(token),
        created_at=token.created_at,
        expires_at=token.expires_at,
        last_used_at=token.last_used_at,
    )
