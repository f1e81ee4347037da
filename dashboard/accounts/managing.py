"""What people with the permission ``users.manage`` can do for others, on the page /people and with the API.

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

from dashboard.accounts import api_tokens, invitations, people, permissions
from dashboard.accounts.audit_log import By
from dashboard.accounts.people import ROLES, CannotChange
from dashboard.accounts.permissions import User
from dashboard.errors import Refused, problem
from dashboard.models import ApiToken, ProvidedGroup

MANAGE = "users.manage"

ACTS = ("add", "role", "grant", "withdraw", "password", "activate", "deactivate", "revoke")
"""The methods of `Manager` that change something. They are called as in ``zooscope users``."""


class NobodyLeft(CannotChange):
    """Raised if nobody could manage people after this change. The person can want it all the same."""


class Manager:
    """``user``, who sent a request from ``address``. Raise `Refused` without the permission. All of this uses the
    database."""

    def __init__(self, user: User, address: str) -> None:
        self.held = permissions.holdings(user)
        if not self.held.covers(MANAGE, "/", ""):
            text = f"You do not have the permission {MANAGE} on all clusters."
            raise Refused(permissions.beyond(user, MANAGE) or problem("not-permitted", text, "Ask an administrator."))
        self._by = By(user.get_username(), address, permissions.via(user))

    def carry_out(self, act: str, given: dict[str, Any], force: bool = False) -> None:
        """Do one of `ACTS` with these parameters, or nothing at all. Raise `CannotChange`; `NobodyLeft` only without
        ``force``."""
        method = getattr(self, act)
        try:
            inspect.signature(method).bind(**given)
        except TypeError:
            takes = ", ".join(inspect.signature(method).parameters)
            raise CannotChange(f"{act!r} needs other parameters. It takes: {takes}.") from None
        if any("\0" in value for value in given.values() if isinstance(value, str)):
            raise CannotChange("No text can contain the character U+0000.")  # which PostgreSQL does not accept
        with transaction.atomic():
            list(Group.objects.select_for_update())  # so that not two of the last ones go at once
            managed = force or someone_manages()
            method(**given)
            if managed and not force and not someone_manages():
                raise NobodyLeft("After this, nobody could manage people any more, except at the shell.")

    def add(self, name: str, password: str, role: str) -> None:
        self._may_give(self._of_role(role))
        self._may_be(name)
        people.add(name, password, role, self._by)

    def role(self, name: str, role: str) -> None:
        before = people.role_of(people.named(name).groups.all())
        self._may_give([*self._of_role(role), *(self._of_role(before) if before else ())])
        people.set_role(name, role, self._by)

    def grant(self, name: str, permission: str, below: str = "/", cluster: str = "", group: bool = False) -> None:
        self._may_look_at(cluster)
        self._may_give([(permission, below, cluster)])
        people.grant(_whom(name, group), permission, below, cluster, self._by)

    def withdraw(self, name: str, permission: str, below: str = "/", cluster: str = "", group: bool = False) -> None:
        self._may_look_at(cluster)
        self._may_give([(permission, below, cluster)])
        people.withdraw(_whom(name, group), permission, below, cluster, self._by)

    def password(self, name: str, password: str) -> None:
        self._may_be(name)
        people.set_password(name, password, self._by)

    def activate(self, name: str) -> None:
        self._may_be(name)
        people.set_active(name, True, self._by)

    def deactivate(self, name: str) -> None:
        people.set_active(name, False, self._by)

    def revoke(self, link: int = 0, token: int = 0) -> None:
        """End a link or a token. Nothing happens if it has ended already."""
        if link:
            invitations.revoke_one(link, self._by)
        for found in ApiToken.objects.select_related("user").filter(pk=token):
            api_tokens.revoke(found.user, token, self._by)

    def everything(self) -> dict[str, Any]:
        """Who may come in, and what each of them may do: `dashboard.api.people.Everybody`."""
        company = {one.user_id: one.group.name for one in ProvidedGroup.objects.select_related("group")}
        tokens = ApiToken.objects.select_related("user").filter(revoked=None, expires__gt=timezone.now())
        return {
            "people": [
                {
                    "name": user.get_username(),
                    "role": people.role_of(user.groups.all()),
                    "provided": user.pk in company,
                    "active": user.is_active,
                    "way": "password" if user.has_usable_password() else "company" if by_company(user) else "",
                    "since": user.date_joined,
                    "seen": user.last_login,
                    "grants": self._grants(user),
                }
                for user in people.everybody()
                if not people.OF_LINKS.fullmatch(user.get_username())
            ],
            "groups": [
                {"name": group.name, "grants": self._grants(group)}
                for group in Group.objects.order_by("name").prefetch_related("grants")
            ],
            "links": [
                {
                    "id": link.pk,
                    "role": link.role,
                    "since": link.made,
                    "seen": link.used,
                    "expires": link.expires,
                    "logged_in": inside,
                }
                for link, inside in invitations.open_links()
            ],
            "tokens": [
                {
                    "id": token.pk,
                    "name": token.name,
                    "who": token.user.get_username(),
                    "beginning": token.beginning,
                    "scopes": api_tokens.scopes(token),
                    "since": token.made,
                    "seen": token.used,
                    "expires": token.expires,
                }
                for token in tokens.filter(user__is_active=True).order_by("user__username", "-id")
            ],
        }

    def _grants(self, whose: AbstractUser | Group) -> list[dict[str, str]]:
        return [
            {"permission": one.permission, "below": one.prefix, "cluster": one.cluster}
            for one in whose.grants.all()  # type: ignore[union-attr]
            if self.shows(one.cluster)
        ]

    def shows(self, cluster: str) -> bool:
        """Whether the manager may know of this cluster."""
        known = [one for one in settings.CLUSTERS if one.name == cluster]
        return len(self.held.visible(known)) == len(known)

    def _of_role(self, role: str) -> Iterable[tuple[str, str, str]]:
        if role not in ROLES:
            raise CannotChange(f"There is no role {role[:40]!r}. There are: {', '.join(ROLES)}.")
        return permissions.holdings_of_group(people.group(ROLES[role])).grants

    def _may_look_at(self, cluster: str) -> None:
        names = [one.name for one in settings.CLUSTERS if self.shows(one.name)]
        if cluster and cluster not in names:
            raise CannotChange(
                f"There is no cluster {cluster[:60]!r} that you may look at. There are: {', '.join(names)}."
            )

    def _may_give(self, wanted: Iterable[tuple[str, str, str]]) -> None:
        lacks = [one for one in wanted if not self.held.covers(*one)]
        if lacks:
            names = ", ".join(sorted({name for name, _, _ in lacks})[:5])
            raise CannotChange(f"You can give and take away only what you have yourself. You do not have: {names}.")

    def _may_be(self, name: str) -> None:
        """Whoever sets a password can log in with it, also after single sign-on has given a role to this name."""
        user = get_user_model().objects.filter(username=name).first()
        theirs = permissions.holdings(user).grants if user is not None else ()
        provided = [one for role in set(settings.ROLES.values()) for one in self._of_role(role)]
        if not all(self.held.covers(*one) for one in (*theirs, *provided)):
            more = "may do more than you, or can with single sign-on" if provided else "may do more than you"
            raise CannotChange(f"{name} {more}, so you cannot let anybody in with this name.")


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
    return bool(on) and not user.has_usable_password() and not people.OF_LINKS.fullmatch(user.get_username())


def _whom(name: str, group: bool) -> AbstractUser | Group:
    return people.group(name) if group else people.named(name)
