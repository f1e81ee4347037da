"""/tokens: people create and revoke their tokens for scripts."""

from typing import Any

from asgiref.sync import sync_to_async
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import reverse
from django.views.decorators.http import require_http_methods, require_POST

from dashboard.accounts import api_tokens
from dashboard.accounts.access_links import LINK_SESSION_KEY
from dashboard.accounts.permissions import ClusterPermissions, User
from dashboard.pages.views import for_people, show

GROUPS = (
    ("Znodes", ("znode.",)),
    ("Subtrees", ("subtree.",)),
    ("Sessions and watches", ("session.", "watches.", "identity.")),
    ("Ensemble", ("ensemble.",)),
    ("Lab", ("node.", "server.", "link.", "lab.", "scenario.", "workload.")),
    ("Other", ("metrics.", "audit.", "alerts.", "users.", "cluster.")),
)
"""Titles for groups of permissions, and how the names in each group begin."""


@require_http_methods(["GET", "HEAD", "POST"])
@for_people()
async def page(request: HttpRequest, user: User, rights: ClusterPermissions) -> HttpResponse:
    if request.method == "POST":
        return await _make(request, user, rights)
    return await _page(request, user, rights, {})


@require_POST
@for_people()
async def revoke(request: HttpRequest, user: User, rights: ClusterPermissions, id: int) -> HttpResponse:
    await sync_to_async(api_tokens.revoke)(user, id, user.get_username())  # one that has ended needs no words
    return HttpResponseRedirect(reverse("tokens"), status=303)


async def _make(request: HttpRequest, user: User, rights: ClusterPermissions) -> HttpResponse:
    name, scopes = request.POST.get("name", ""), request.POST.getlist("scope")
    days = request.POST.get("days", "")
    try:
        if not (days.isascii() and days.isdigit() and len(days) < 5):
            raise api_tokens.TokenCreationError("The token lifetime must be a whole number of days.")
        link = await request.session.aget(LINK_SESSION_KEY)
        token, text = await sync_to_async(api_tokens.create)(user, name, scopes, int(days), user.get_username(), link)
    except api_tokens.TokenCreationError as refused:
        return await _page(request, user, rights, {"why": str(refused)}, 400)
    return await _page(request, user, rights, {"made": token, "text": text})


async def _page(
    request: HttpRequest, user: User, rights: ClusterPermissions, context: dict[str, Any], status: int = 200
) -> HttpResponse:
    listed = [
        {"token": token, "scopes": api_tokens.get_scopes(token), "state": api_tokens.get_state(token)}
        for token in await sync_to_async(api_tokens.list_tokens)(user)
    ]
    shown = {
        "listed": listed,
        "groups": _groups(rights),
        "may_have": api_tokens.can_have_tokens(user),
        "days": min(api_tokens.DEFAULT_LIFETIME_DAYS, api_tokens.get_max_lifetime_days(user)),
        "most_days": api_tokens.get_max_lifetime_days(user),
        "longest": api_tokens.MAX_NAME_LENGTH,
        "origin": f"{request.scheme}://{request.get_host()}",
        **context,
    }
    return await show(request, "tokens.html", user, rights, shown, status)


def _groups(rights: ClusterPermissions) -> list[tuple[str, list[tuple[str, str]]]]:
    """(heading, (permission, where it holds)) of what the person may do."""
    found = []
    for heading, beginnings in GROUPS:
        names = [name for name in rights.names if name.startswith(beginnings)]
        if names:
            found.append((heading, [(name, _where(rights, name)) for name in names]))
    return found


def _where(rights: ClusterPermissions, name: str) -> str:
    return "" if name in rights.cluster_wide else f"under {', '.join(rights.path_prefixes[name])}"
