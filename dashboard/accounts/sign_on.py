"""Single sign-on: an identity provider of the company says who somebody is, and in which groups.

ZOOSCOPE_GROUP_ROLES maps groups to roles. The role is stored as a group of Django, as if an administrator had given
it. So open pages, jobs and tokens follow it like every other right.
"""

from __future__ import annotations

import json
import logging
from collections.abc import Collection, Mapping
from typing import Any

from django.conf import settings
from django.contrib.auth import BACKEND_SESSION_KEY, authenticate, get_user, get_user_model, login, logout
from django.contrib.auth.backends import ModelBackend, RemoteUserBackend
from django.contrib.auth.hashers import make_password
from django.contrib.auth.models import AbstractUser, Group
from django.core.exceptions import PermissionDenied
from django.db import transaction
from django.http import HttpRequest

from dashboard.accounts import audit_log
from dashboard.accounts.users import OF_LINKS, ROLES, fold_username, resembles_other_username
from dashboard.core.errors import Refused, problem
from dashboard.models import AuditEntry, SsoAccount, SsoGroupMembership

BY = "single sign-on"
"""Who gives these roles, in the audit log."""

ANYBODY = "*"
"""In ZOOSCOPE_GROUP_ROLES: everybody whom the provider knows, whatever their groups."""

NAME_CONFLICT = problem(
    "not-permitted",
    "Zooscope already has a user with your name, or a variant of it, who signs in differently.",
    "Sign in with that account's password, or ask a Zooscope administrator to release it for single sign-on.",
)

logger = logging.getLogger(__name__)


def named(scope: Mapping[str, Any]) -> tuple[str, frozenset[str]]:
    """The person whom a proxy names in the headers of a request or socket, and the person's groups. The name is '' if
    there is none. `dashboard.asgi.headers` has removed these headers if no listed proxy sent them."""
    headers = dict(scope.get("headers", ()))
    name = headers.get(settings.REMOTE_USER.lower().encode(), b"").decode("utf-8", "replace")
    groups = headers.get(settings.REMOTE_GROUPS.lower().encode(), b"").decode("utf-8", "replace")
    return name, frozenset(group.strip() for group in groups.split(","))


class Backend(RemoteUserBackend):
    """Authenticate the user in a proxy's identity header, creating the account at the first sign-in."""

    def authenticate(self, request: HttpRequest, remote_user: str) -> AbstractUser | None:
        if not is_sound(remote_user):
            logger.warning("Rejected a proxy identity header: the username is invalid or reserved")
            return None
        user = claim_account(remote_user, SsoAccount.Owner.PROXY)
        return user if self.user_can_authenticate(user) else None

    def get_user(self, user_id: int) -> AbstractUser | None:
        user: Any = super().get_user(user_id)
        if user is not None:
            user.named_by_proxy = True
        return user


BACKEND = f"{__name__}.{Backend.__name__}"


class ByOpenId(ModelBackend):
    """Marks the sessions of people who logged in with OpenID Connect."""


BY_OPENID = f"{__name__}.{ByOpenId.__name__}"


def is_sound(name: str) -> bool:
    """Whether somebody can have this name. The names of people who came by a link are taken. A name with a U+FFFD was
    not in UTF-8, and other names look the same."""
    is_reserved = OF_LINKS.fullmatch(fold_username(name))
    return 0 < len(name) <= 150 and name.isprintable() and "\ufffd" not in name and not is_reserved


@transaction.atomic
def claim_account(name: str, owner: SsoAccount.Owner) -> AbstractUser:
    """Return the account ``name`` for a single sign-on method, creating it if necessary.

    Users can choose their own names at many identity providers, so a matching name does not prove ownership.

    Raises:
        Refused: The account has a password or belongs to another sign-in method, or a variant of its name exists.
    """
    users = get_user_model().objects
    user, created = users.get_or_create(username=name, defaults={"password": make_password(None)})
    if created:
        if resembles_other_username(name):
            raise Refused(NAME_CONFLICT)
        SsoAccount.objects.create(user=user, owner=owner)
        audit_log.note(BY, "user.create", name, {})
        return user
    claimable = SsoAccount.objects.filter(user=user, owner__in=(owner, SsoAccount.Owner.UNCLAIMED))
    if user.has_usable_password() or not claimable.update(owner=owner):
        raise Refused(NAME_CONFLICT)
    return user


def follow_proxy(request: HttpRequest) -> None:
    """Log in whom the proxy names, with the roles of the groups that it names now, and log out whom it no longer names.
    Raise `PermissionDenied` or `Refused` if the user is not allowed to sign in."""
    if request.session.get(BACKEND_SESSION_KEY, BACKEND) != BACKEND:
        return  # somebody who came by a link or with a password
    name, groups = named(getattr(request, "scope", {}))
    user = get_user(request)
    if user.get_username() != name:
        if user.is_authenticated:
            logout(request)
        if not name:
            return
        user = authenticate(request, remote_user=name)
        if user is None:
            raise PermissionDenied
        login(request, user)
        request.session.save()  # not only with the answer: `permissions.recheck` may read it before
        tell_groups(user, groups, f"through a proxy from {request.META.get('REMOTE_ADDR')}")
    if name:
        give_roles(user, groups)


def is_named(user: Any, scope: Mapping[str, Any]) -> bool:
    """False if the session was made by a proxy, and this socket does not come through one that names the same user."""
    return not getattr(user, "named_by_proxy", False) or user.get_username() == named(scope)[0]


def tell_groups(user: AbstractUser, groups: Collection[str], how: str) -> None:
    """Log who has come, and with which groups of the provider. If none of them gives a role, the audit log has them
    too, once: admins can read it, and see what is missing in ZOOSCOPE_GROUP_ROLES."""
    name, listed = user.get_username(), ", ".join(sorted(filter(None, groups)))[:1_000] or "none"
    logger.info("%s signed in %s. Groups from the identity provider: %r", name, how, listed)
    if not settings.ROLES.keys() & {ANYBODY, *groups}:
        sent = {"role": "", "groups": listed}
        last = AuditEntry.objects.filter(user=BY, action="user.role", target=name).first()
        if last is None or json.loads(last.parameters) != sent:
            audit_log.note(BY, "user.role", name, sent)


def give_roles(user: AbstractUser, groups: Collection[str]) -> None:
    """Give ``user`` the roles of these groups of the provider, and end those of its other groups. Roles that an
    administrator has given stay."""
    wanted = {ROLES[role] for group, role in settings.ROLES.items() if group == ANYBODY or group in groups}
    provided = SsoGroupMembership.objects.filter(user=user)
    names = provided.values_list("group__name", flat=True)
    if set(names.all()) == wanted:
        return
    with transaction.atomic():
        get_user_model().objects.select_for_update().get(pk=user.pk)
        if set(names.all()) == wanted:
            return  # a page sends several requests at once, and another one has done it
        for old in provided.exclude(group__name__in=wanted).select_related("group"):
            if not old.assigned_manually:
                user.groups.remove(old.group)
            old.delete()
        for group in Group.objects.filter(name__in=wanted).exclude(pk__in=provided.values("group")):
            assigned_manually = user.groups.contains(group)
            SsoGroupMembership.objects.create(user=user, group=group, assigned_manually=assigned_manually)
            user.groups.add(group)
        audit_log.note(BY, "user.role", user.get_username(), {"role": ", ".join(sorted(wanted))})
