"""What people with the permission ``users.manage`` can do for others, on the page /users and with the API.

At the shell, everything is possible. Here, nobody can give or take away more than they have, because they could give it
to themselves: also by taking a role away, setting a password, and waiting until the role comes back.
"""

from __future__ import annotations

import inspect
from collections.abc import Iterable
from typing import Any

from django.conf import settings
from django.contrib.auth import get_user_model
from django.contrib.auth.models import AbstractUser, Group
from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from dashboard.accounts import api_tokens, invitations, permissions, users
from dashboard.accounts.audit_log import By
from dashboard.accounts.permissions import User
from dashboard.accounts.users import ROLES, CannotChange
from dashboard.core.errors import Refused, problem
from dashboard.models import ApiToken, SsoGroupMembership

MANAGE = "users.manage"

ACTS = ("add", "role", "grant", "revoke", "password", "activate", "deactivate", "revoke-link", "revoke-token")
"""The methods of `Manager` that change something. They are called as in ``zooscope users``."""


class NobodyLeft(CannotChange):
    """Raised if nobody could manage people after this change. The person can want it all the same."""


class Manager:
    """``user``, who sent a request from ``address``. Raise `Refused` without the permission. All of this uses the
    database."""

    def __init__(self, user: User, address: str) -> None:
        self.held = permissions.holdings(user)
        if not self.held.covers(MANAGE, "/", ""):
            text = f"You need the {MANAGE} permission on all clusters."
            raise Refused(permissions.beyond(user, MANAGE) or problem("not-permitted", text, "Ask an administrator."))
        self._by = By(user.get_username(), address, permissions.via(user))

    def carry_out(self, act: str, given: dict[str, Any], force: bool = False) -> None:
        """Do one of `ACTS` with these parameters, or nothing at all. Raise `CannotChange`; `NobodyLeft` only without
        ``force``."""
        method = getattr(self, act.replace("-", "_"))
        try:
            inspect.signature(method).bind(**given)
        except TypeError:
            takes = ", ".join(inspect.signature(method).parameters)
            raise CannotChange(f"Invalid parameters for {act!r}. It accepts: {takes}.") from None
        if any("\0" in value for value in given.values() if isinstance(value, str)):
            raise CannotChange("Values cannot contain the character U+0000.")  # which PostgreSQL does not accept
        with transaction.atomic():
            list(Group.objects.select_for_update())  # so that not two of the last ones go at once
            managed = force or someone_manages()
            method(**given)
            if managed and not force and not someone_manages():
                raise NobodyLeft(
                    "This change removes the last administrator. Users could then be managed only from the command "
                    "line."
                )

    def add(self, name: str, password: str, role: str) -> None:
        self._may_give(self._of_role(role))
        self._may_be(name)
        users.add(name, password, role, self._by)

    def role(self, name: str, role: str) -> None:
        before = users.role_of(users.named(name).groups.all())
        self._may_give([*self._of_role(role), *(self._of_role(before) if before else ())])
        users.set_role(name, role, self._by)

    def grant(self, name: str, permission: str, prefix: str = "/", cluster: str = "", group: bool = False) -> None:
        self._may_look_at(cluster)
        self._may_give([(permission, prefix, cluster)])
        users.grant(_whom(name, group), permission, prefix, cluster, self._by)

    def revoke(self, name: str, permission: str, prefix: str = "/", cluster: str = "", group: bool = False) -> None:
        self._may_look_at(cluster)
        self._may_give([(permission, prefix, cluster)])
        users.withdraw(_whom(name, group), permission, prefix, cluster, self._by)

    def password(self, name: str, password: str) -> None:
        self._may_be(name)
        users.set_password(name, password, self._by)

    def activate(self, name: str) -> None:
        self._may_be(name)
        users.set_active(name, True, self._by)

    def deactivate(self, name: str) -> None:
        users.set_active(name, False, self._by)

    def revoke_link(self, link: int) -> None:
        invitations.revoke_one(link, self._by)

    def revoke_token(self, token: int) -> None:
        for found in ApiToken.objects.select_related("user").filter(pk=token):
            api_tokens.revoke(found.user, token, self._by)

    def everything(self) -> dict[str, Any]:
        """Who may come in, and what each of them may do: `dashboard.api.users.UserDirectory`."""
        company = {one.user_id: one.group.name for one in SsoGroupMembership.objects.select_related("group")}
        tokens = ApiToken.objects.select_related("user").filter(revoked_at=None, expires_at__gt=timezone.now())
        return {
            "users": [
                {
                    "name": user.get_username(),
                    "role": users.role_of(user.groups.all()),
                    "role_from_sso": user.pk in company,
                    "active": user.is_active,
                    "auth_method": "password" if user.has_usable_password() else "sso" if by_company(user) else "",
                    "created_at": user.date_joined,
                    "last_seen_at": user.last_login,
                    "grants": self._grants(user),
                }
                for user in users.everybody()
                if not users.OF_LINKS.fullmatch(user.get_username())
            ],
            "groups": [
                {"name": group.name, "grants": self._grants(group)}
                for group in Group.objects.order_by("name").prefetch_related("grants")
            ],
            "links": [
                {
                    "id": link.pk,
                    "role": link.role,
                    "created_at": link.created_at,
                    "last_used_at": link.last_used_at,
                    "expires_at": link.expires_at,
                    "signed_in": inside,
                }
                for link, inside in invitations.open_links()
            ],
            "tokens": [
                {
                    "id": token.pk,
                    "name": token.name,
                    "user": token.user.get_username(),
                    "prefix": token.prefix,
                    "scopes": api_tokens.scopes(token),
                    "created_at": token.created_at,
                    "last_used_at": token.last_used_at,
                    "expires_at": token.expires_at,
                }
                for token in tokens.filter(user__is_active=True).order_by("user__username", "-id")
            ],
        }

    def _grants(self, whose: AbstractUser | Group) -> list[dict[str, str]]:
        return [
            {"permission": one.permission, "prefix": one.prefix, "cluster": one.cluster}
            for one in whose.grants.all()  # type: ignore[union-attr]
            if self.shows(one.cluster)
        ]

    def shows(self, cluster: str) -> bool:
        """Whether the manager may know of this cluster."""
        known = [one for one in settings.CLUSTERS if one.name == cluster]
        return len(self.held.visible(known)) == len(known)

    def _of_role(self, role: str) -> Iterable[tuple[str, str, str]]:
        if role not in ROLES:
            raise CannotChange(f"Unknown role {role[:40]!r}. Available roles: {', '.join(ROLES)}.")
        return permissions.holdings_of_group(users.group(ROLES[role])).grants

    def _may_look_at(self, cluster: str) -> None:
        names = [one.name for one in settings.CLUSTERS if self.shows(one.name)]
        if cluster and cluster not in names:
            raise CannotChange(
                f"Unknown or inaccessible cluster {cluster[:60]!r}. Available clusters: {', '.join(names)}."
            )

    def _may_give(self, wanted: Iterable[tuple[str, str, str]]) -> None:
        lacks = [one for one in wanted if not self.held.covers(*one)]
        if lacks:
            names = ", ".join(sorted({name for name, _, _ in lacks})[:5])
            raise CannotChange(f"You can grant or revoke only permissions that you have. You are missing: {names}.")

    def _may_be(self, name: str) -> None:
        """Whoever sets a password can log in with it, also after single sign-on has given a role to this name."""
        user = get_user_model().objects.filter(username=name).first()
        theirs = permissions.holdings(user).grants if user is not None else ()
        provided = [one for role in set(settings.ROLES.values()) for one in self._of_role(role)]
        if not all(self.held.covers(*one) for one in (*theirs, *provided)):
            more = "has permissions that you lack" + (", or could get them through SSO" if provided else "")
            raise CannotChange(f"{name} {more}, so you cannot set up access to this account.")


def someone_manages() -> bool:
    """Whether somebody who can log in may manage people."""
    holds = Q(is_superuser=True) | Q(user_permissions__codename=MANAGE) | Q(groups__permissions__codename=MANAGE)
    holds |= Q(grants__permission=MANAGE, grants__cluster="")
    holds |= Q(groups__grants__permission=MANAGE, groups__grants__cluster="")
    found = get_user_model().objects.filter(holds, is_active=True).distinct()
    return any(user.has_usable_password() or by_company(user) for user in found)


def by_company(user: AbstractUser) -> bool:
    """Whether the person can log in only with single sign-on."""
    on = settings.REMOTE_USER or settings.OIDC
    return bool(on) and not user.has_usable_password() and not users.OF_LINKS.fullmatch(user.get_username())


def _whom(name: str, group: bool) -> AbstractUser | Group:
    return users.group(name) if group else users.named(name)
