"""The live pages, which share one HTML shell."""

from __future__ import annotations

import functools
from collections.abc import Awaitable, Callable
from typing import Any

from django.conf import settings
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.shortcuts import render
from django.views.decorators.http import require_safe

from dashboard.accounts import access_links, login, permissions
from dashboard.accounts.permissions import ClusterPermissions, User
from dashboard.core import clusters, csrf, errors
from dashboard.core.assets import Assets, NotBuilt, load_assets
from dashboard.models import AccessLink

PATIENCE = 0.5
"""Seconds to wait for the bridge, which knows whether there is a lab."""


@require_safe
async def page(request: HttpRequest) -> HttpResponse:
    """The shell for people who have joined. Others learn how to join."""
    cluster, known = clusters.get_cluster(request), [one for one, _ in clusters.get_hubs(request)]
    user, rights, visible = await permissions.load_session_access(request.session, cluster, known)
    if not user.is_authenticated:
        return errors.render_public_page(request, "join.html", status=401)
    if told := csrf.deliver_missing_token(request):
        return told
    if cluster.name not in visible:
        other = next((one.name for one in known if one.name in visible), "")
        if other:  # the root is the first cluster's, and they may look at another one
            return HttpResponseRedirect(clusters.get_url_prefix(other) + request.path_info)
        return errors.error_response(request, permissions.no_access_problem(cluster))
    try:
        assets = load_assets(settings.STATIC_ROOT, "main")
    except NotBuilt as error:
        return errors.render_public_page(request, "unbuilt.html", {"why": str(error)}, status=503)
    role = permissions.get_role(user, rights)
    shown = {"has_password": user.has_usable_password(), "cluster": cluster, "role": role}
    return render(request, "page.html", {"assets": assets, **shown})


@require_safe
async def phone(request: HttpRequest) -> HttpResponse:
    """The page with which a phone takes part in a class."""
    if not (await request.auser()).is_authenticated:
        return errors.render_public_page(request, "join.html", status=401)
    return _phone(request, "" if csrf.SEED_SESSION_KEY in request.session else csrf.issue_token(request))


@require_safe
async def take_part(request: HttpRequest, token: str) -> HttpResponse:
    """The viewers' link, for phones. The answer is already the page, because hundreds open it at once."""
    return await access_links.handle_link(
        request, token, AccessLink.Role.VIEWER, lambda joined: _phone(joined, csrf.issue_token(joined)), "phone"
    )


def _phone(request: HttpRequest, token: str = "") -> HttpResponse:
    """``token``: the CSRF token of a new session."""
    try:
        assets = load_assets(settings.STATIC_ROOT, "phone")
    except NotBuilt as error:
        return errors.render_public_page(request, "unbuilt.html", {"why": str(error)}, status=503)
    return render(request, "phone.html", {"assets": assets, "token": token})


# What these pages have in common: who may see them, and the bar on top.


View = Callable[..., Awaitable[HttpResponse]]


def for_people(needs: str = "") -> Callable[[View], View]:
    """Decorates a view that gets the person and all rights of this person. People who have not joined get the login
    form, and those without the permission ``needs`` learn so."""

    def decorated(view: View) -> View:
        @functools.wraps(view)
        async def entered(request: HttpRequest, **captured: Any) -> HttpResponse:
            user, rights, _ = await permissions.load_session_access(request.session, clusters.get_cluster(request))
            if not user.is_authenticated:
                return await login.render_form(request, login.safe_next_url(request.get_full_path()), status=401)
            if told := csrf.deliver_missing_token(request):
                return told
            if needs and needs not in rights.cluster_wide:
                words = f"This page requires the {needs} permission."
                return errors.error_response(
                    request, errors.make_problem("not-permitted", words, "Ask an administrator.")
                )
            return await view(request, user, rights, **captured)

        return entered

    return decorated


async def show(
    request: HttpRequest,
    template: str,
    user: User,
    rights: ClusterPermissions,
    context: dict[str, Any],
    status: int = 200,
) -> HttpResponse:
    """The page in its frame, or a simple page if the front end has not been built."""
    try:
        assets = load_assets(settings.STATIC_ROOT, "pages")
    except NotBuilt:
        assets = Assets()
    cluster, hub = clusters.get_cluster(request), getattr(request, "scope", {}).get("hub")
    known = await hub.fetch_topics(("status",), PATIENCE) if hub is not None and rights.can_view else {}
    shown = {
        "assets": assets,
        "title": cluster.title if rights.can_view else "",
        "lab": known.get("status", {}).get("lab", False),
        "user": user.get_username(),
        "role": permissions.get_role(user, rights),
        "has_password": user.has_usable_password(),
        "may_audit": "audit.read" in rights.cluster_wide,
        "may_manage": "users.manage" in rights.cluster_wide,
        "read_only": rights.can_view and not cluster.allow_changes,
        **context,
    }
    return render(request, f"pages/{template}", shown, status=status)
