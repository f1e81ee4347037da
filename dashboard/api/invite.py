"""/api/invite: the link with which anonymous viewers open this cluster."""

from asgiref.sync import sync_to_async
from django.conf import settings
from msgspec import Struct

from dashboard.accounts import access_links, permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.accounts.viewers import Viewer
from dashboard.api.actions import read_topic
from dashboard.api.routing import Router
from dashboard.audit.audit_log import Actor
from dashboard.core import clusters
from dashboard.core.errors import RequestError, make_error
from dashboard.live.access import wait_for_binding
from zkbridge.protocol.base import Ms
from zkbridge.protocol.problems import UNREDACTED_CREDENTIALS, Health, Problem

router = Router("users", "/invite")


class InviteLink(Struct):
    url: str
    """The invite link, or '' if nobody has created one."""
    expires_at: Ms
    """When the link expires, or when one that is created now would."""


class Invite(InviteLink):
    credentials: Problem | None = None
    """The advice about known credentials that viewers can read, even if it is silenced."""
    skip_reason: str = ""
    """Why the tree has not been checked for such credentials, or ''."""


@router.get("", summary="Get the invite link, and the credentials that it would reveal")
async def get_invite(request: ApiRequest) -> Invite:
    """Requires the session of an operator or an admin. API tokens are rejected."""
    await _require_operator_session(request)
    await wait_for_binding(request)
    link = await _describe_link(
        request, await sync_to_async(access_links.find_invite_token)(clusters.get_cluster(request))
    )
    try:
        # This one check needs no health.security, because it names only znodes that the user can read.
        report = await read_topic(request, "security", Health)
    except RequestError as error:
        return Invite(link.url, link.expires_at, skip_reason=error.info.message)
    credentials = next((problem for problem in report.advice if problem.check == UNREDACTED_CREDENTIALS), None)
    has_passed = any(name.check == UNREDACTED_CREDENTIALS for name in report.passed)
    reasons = (
        group.reason for group in report.skipped for name in group.checks if name.check == UNREDACTED_CREDENTIALS
    )
    return Invite(
        link.url,
        link.expires_at,
        credentials,
        next(reasons, "" if credentials or has_passed else "The check has not run."),
    )


@router.post("", summary="Create the invite link, unless it exists")
async def create_invite(request: ApiRequest) -> InviteLink:
    """Requires the session of an operator or an admin. API tokens are rejected."""
    await _require_operator_session(request)
    actor = Actor(request.auth.get_username(), request.META.get("REMOTE_ADDR") or "")
    await wait_for_binding(request)
    token = await sync_to_async(access_links.get_or_create_invite_token)(clusters.get_cluster(request), actor)
    return await _describe_link(request, token)


async def _require_operator_session(request: ApiRequest) -> None:
    """Reject viewers. Also reject API tokens and invite links, whose holders could otherwise outlast their expiry."""
    role = permissions.get_role(request.auth, await permissions.get_permissions(request.auth))
    if (
        role not in ("operator", "admin")
        or permissions.uses_api_token(request.auth)
        or isinstance(request.auth, Viewer)
    ):
        message = "Only a signed-in operator or admin can invite viewers."
        raise RequestError(
            make_error("not-permitted", message, "Ask one of them, or run 'zooscope links --role viewer'.")
        )


async def _describe_link(request: ApiRequest, token: str) -> InviteLink:
    expiry = await sync_to_async(access_links.get_invite_expiry)(token)
    return InviteLink(f"{_get_public_origin(request)}/invite/{token}" if token else "", expiry.timestamp() * 1000)


def _get_public_origin(request: ApiRequest) -> str:
    """Return the origin for links that are shared with others.

    Use ZOOSCOPE_URL if it is set. Otherwise, use the request's origin. If that origin is local, such as localhost,
    prefer one that other machines can reach.
    """
    request_origin = f"{request.scheme}://{request.get_host()}"
    if settings.URL:
        return settings.URL
    if request_origin in settings.REMOTE_ORIGINS or not settings.REMOTE_ORIGINS:
        return request_origin
    return settings.REMOTE_ORIGINS[0]
