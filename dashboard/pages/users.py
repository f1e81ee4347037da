"""/users: who may come in, and what they may do. ``?user=ann`` shows a person, ``?group=viewers`` a group."""

from typing import Any
from urllib.parse import urlencode

from asgiref.sync import sync_to_async
from django.conf import settings
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import reverse
from django.views.decorators.http import require_http_methods

from dashboard.accounts import administration
from dashboard.accounts.administration import MANAGE_USERS, LastAdministratorError, UserAdministration
from dashboard.accounts.permissions import ClusterPermissions, User
from dashboard.accounts.users import ROLES, UserChangeError
from dashboard.core import errors
from dashboard.core.errors import RequestError
from dashboard.pages.tokens import GROUPS
from dashboard.pages.views import for_people, show
from zkbridge.protocol.calls import PERMISSIONS, VIEW

TEXTS, NUMBERS = ("name", "role", "password", "permission", "prefix", "cluster"), ("link", "token")
"""What forms can send. An empty field counts as left out."""


@require_http_methods(["GET", "HEAD", "POST"])
@for_people(MANAGE_USERS)
async def page(request: HttpRequest, user: User, rights: ClusterPermissions) -> HttpResponse:
    try:
        manager = await sync_to_async(UserAdministration)(user, request.META.get("REMOTE_ADDR") or "")
    except RequestError as refused:
        return errors.error_response(request, refused.problem)
    if request.method != "POST":
        return await _page(request, manager, user, rights, {"done": request.GET.get("done", "")})
    act, given = request.POST.get("do", ""), _given(request)
    if act not in administration.ACTIONS:
        return errors.error_response(request, "bad-request")
    try:
        await sync_to_async(manager.perform)(act, given, "force" in request.POST)
    except LastAdministratorError as alone:
        shown = {"alone": str(alone), "act": act, "given": given}
        return await _page(request, manager, user, rights, shown, 409)
    except UserChangeError as refused:
        shown = {"why": str(refused), "act": act, "given": given}
        return await _page(request, manager, user, rights, shown, 400)
    about = {key: request.GET[key] for key in ("user", "group") if key in request.GET}
    return HttpResponseRedirect(f"{reverse('users')}?{urlencode({**about, 'done': act})}", status=303)


def _given(request: HttpRequest) -> dict[str, Any]:
    texts = {name: request.POST[name] for name in TEXTS if request.POST.get(name)}
    numbers = {name: int(request.POST[name]) for name in NUMBERS if request.POST.get(name, "").isdecimal()}
    return texts | numbers | ({"group": True} if "group" in request.POST else {})


async def _page(
    request: HttpRequest,
    manager: UserAdministration,
    user: User,
    rights: ClusterPermissions,
    context: dict[str, Any],
    status: int = 200,
) -> HttpResponse:
    everything = await sync_to_async(manager.get_directory)()
    who, group = request.GET.get("user"), request.GET.get("group")
    kind, name = ("users", who) if who is not None else ("groups", group)
    one = next((one for one in everything[kind] if one["name"] == name), None)
    if name is not None and one is None:
        return errors.error_response(request, "not-found")
    if kind == "users" and one:
        everything["tokens"] = [token for token in everything["tokens"] if token["user"] == name]
    shown = {
        "one": one,
        "is_group": kind == "groups",
        "roles": list(ROLES),
        "permissions": _permissions(manager),
        "clusters": [one.name for one in settings.CLUSTERS if manager.can_view_cluster(one.name)],
        "sign_on": settings.OIDC_NAME or ("your identity provider" if settings.REMOTE_USER else ""),
        "provided": settings.ROLES.items(),
        **everything,
        **context,
    }
    return await show(request, "user.html" if one else "users.html", user, rights, shown, status)


def _permissions(manager: UserAdministration) -> list[tuple[str, list[str]]]:
    """(heading, permissions) of what the manager can give."""
    held = {name for name, _, _ in manager.grant_set.grants}
    found = [
        (heading, [name for name in (*PERMISSIONS, VIEW) if name in held and name.startswith(beginnings)])
        for heading, beginnings in GROUPS
    ]
    return [(heading, names) for heading, names in found if names]
