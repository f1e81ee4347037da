"""/users: manage users and their access. ``?user=ann`` shows one user, and ``?group=viewers`` one group."""

from typing import Any
from urllib.parse import urlencode

from asgiref.sync import sync_to_async
from django.conf import settings
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import reverse
from django.views.decorators.http import require_http_methods

from dashboard.accounts import administration
from dashboard.accounts.administration import MANAGE_USERS, LastAdministratorError, UserAdministration
from dashboard.accounts.permissions import ClusterPermissions, SignedInUser
from dashboard.accounts.users import ROLES, UserChangeError
from dashboard.core import errors
from dashboard.core.errors import RequestError
from dashboard.pages.tokens import PERMISSION_GROUPS
from dashboard.pages.views import render_page, sign_in_required
from zkbridge.protocol.calls import PERMISSIONS, VIEW

# Empty form fields are treated as omitted.
TEXT_FIELDS = ("name", "role", "password", "permission", "prefix", "cluster")
NUMBER_FIELDS = ("link", "token")


@require_http_methods(["GET", "HEAD", "POST"])
@sign_in_required(MANAGE_USERS)
async def users_view(request: HttpRequest, user: SignedInUser, cluster_permissions: ClusterPermissions) -> HttpResponse:
    try:
        admin = await sync_to_async(UserAdministration)(user, request.META.get("REMOTE_ADDR") or "")
    except RequestError as error:
        return errors.error_response(request, error.problem)
    if request.method != "POST":
        return await _render_page(request, admin, user, cluster_permissions, {"done": request.GET.get("done", "")})
    action = request.POST.get("do", "")
    parameters = _parse_form(request)
    if action not in administration.ACTIONS:
        return errors.error_response(request, "bad-request")
    try:
        await sync_to_async(admin.perform)(action, parameters, "force" in request.POST)
    except LastAdministratorError as error:
        page_context = {"alone": str(error), "act": action, "given": parameters}
        return await _render_page(request, admin, user, cluster_permissions, page_context, 409)
    except UserChangeError as error:
        page_context = {"why": str(error), "act": action, "given": parameters}
        return await _render_page(request, admin, user, cluster_permissions, page_context, 400)
    query = {key: request.GET[key] for key in ("user", "group") if key in request.GET}
    return HttpResponseRedirect(f"{reverse('users')}?{urlencode({**query, 'done': action})}", status=303)


def _parse_form(request: HttpRequest) -> dict[str, Any]:
    texts = {name: request.POST[name] for name in TEXT_FIELDS if request.POST.get(name)}
    numbers = {name: int(request.POST[name]) for name in NUMBER_FIELDS if request.POST.get(name, "").isdecimal()}
    return texts | numbers | ({"group": True} if "group" in request.POST else {})


async def _render_page(
    request: HttpRequest,
    admin: UserAdministration,
    user: SignedInUser,
    cluster_permissions: ClusterPermissions,
    context: dict[str, Any],
    status: int = 200,
) -> HttpResponse:
    directory = await sync_to_async(admin.get_directory)()
    username = request.GET.get("user")
    kind = "groups" if username is None else "users"
    name = request.GET.get("group") if username is None else username
    selected = next((candidate for candidate in directory[kind] if candidate["name"] == name), None)
    if name is not None and selected is None:
        return errors.error_response(request, "not-found")
    if kind == "users" and selected:
        directory["tokens"] = [token for token in directory["tokens"] if token["user"] == name]
    page_context = {
        "one": selected,
        "is_group": kind == "groups",
        "roles": list(ROLES),
        "permissions": _group_grantable_permissions(admin),
        "clusters": [cluster.name for cluster in settings.CLUSTERS if admin.can_view_cluster(cluster.name)],
        "sign_on": settings.OIDC_NAME or ("your identity provider" if settings.REMOTE_USER else ""),
        "provided": settings.ROLES.items(),
        **directory,
        **context,
    }
    template = "user.html" if selected else "users.html"
    return await render_page(request, template, user, cluster_permissions, page_context, status)


def _group_grantable_permissions(admin: UserAdministration) -> list[tuple[str, list[str]]]:
    """Group the permissions that the administrator can grant as (heading, permissions)."""
    own_permissions = {name for name, _, _ in admin.grant_set.grants}
    groups = [
        (heading, [name for name in (*PERMISSIONS, VIEW) if name in own_permissions and name.startswith(name_prefixes)])
        for heading, name_prefixes in PERMISSION_GROUPS
    ]
    return [(heading, names) for heading, names in groups if names]
