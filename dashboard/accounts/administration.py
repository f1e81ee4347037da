"""User administration through the /users page and the API, for users with the ``users.manage`` permission.

Unlike the command line, this module prevents privilege escalation: an administrator can grant or revoke only
permissions that they have. Revoking must be restricted because an administrator could otherwise take over a more
privileged account by removing its role, setting its password, and waiting for someone to restore the role.
"""

import inspect
from collections.abc import Callable, Iterable
from typing import Any

from django.conf import settings
from django.contrib.auth import get_user_model
from django.contrib.auth.models import Group, User
from django.db import transaction
from django.db.models import Max, Q
from django.utils import timezone

from dashboard.accounts import (
    access_context,
    access_links,
    api_tokens,
    grants,
    refusals,
    sso,
    teams,
    users,
)
from dashboard.accounts.access_context import AnyUser
from dashboard.accounts.models import ApiToken, SsoGroupMembership
from dashboard.accounts.users import ROLES, UserChangeError
from dashboard.audit.audit_log import Actor
from dashboard.core import lab
from dashboard.core.errors import make_error

MANAGE_USERS = "users.manage"

HOW_TO_CHOOSE_CLUSTER = "Choose one cluster or all. In the API, set 'cluster' to a name, or to '' for all."

# Each action corresponds to a method of `UserAdministration`. The names follow the subcommands of `zooscope users`.
ACTIONS = (
    *("add", "role", "grant", "revoke", "password", "activate", "deactivate"),
    *("add-group", "delete-group", "join", "leave"),
    *("revoke-link", "revoke-token"),
)


class LastAdministratorError(UserChangeError):
    """Raised if a change would leave no administrator. The change can be forced."""


class UserAdministration:
    """Manage users on behalf of ``user``. All methods access the database synchronously.

    Raises:
        RequestError: ``user`` does not have ``users.manage`` on all clusters.
    """

    def __init__(self, user: AnyUser, address: str) -> None:
        self.grant_set = grants.load_user_grants(user)
        if not self.grant_set.covers(MANAGE_USERS, "/", ""):
            message = f"You need the {MANAGE_USERS} permission on all clusters."
            error = make_error("not-permitted", message, "Ask an administrator.")
            raise refusals.RefusedError(refusals.missing_scope_error(user, MANAGE_USERS) or error, user, MANAGE_USERS)
        self._actor = Actor(user.get_username(), address, access_context.get_token_label(user))

    def perform(self, action: str, parameters: dict[str, Any], force: bool = False) -> None:
        """Perform one of `ACTIONS` atomically.

        Raises:
            UserChangeError: The change is invalid or not permitted.
            LastAdministratorError: The change removes the last administrator, and ``force`` is false.
        """
        method = getattr(self, action.replace("-", "_"))
        try:
            inspect.signature(method).bind(**parameters)
        except TypeError:
            accepted = ", ".join(inspect.signature(method).parameters)
            raise UserChangeError(f"Invalid parameters for {action!r}. It accepts: {accepted}.") from None
        if any("\0" in value for value in parameters.values() if isinstance(value, str)):
            raise UserChangeError("Null characters are not allowed.")  # PostgreSQL rejects them.
        with transaction.atomic():
            # Lock all groups. Without the lock, two concurrent changes could remove the last two administrators.
            list(Group.objects.select_for_update())
            must_keep_administrator = not force and has_administrator()
            method(**parameters)
            if must_keep_administrator and not has_administrator():
                raise LastAdministratorError(
                    "This change removes the last administrator. Users could then be managed only from the command "
                    "line."
                )

    def add(self, name: str, password: str, role: str = "guest") -> None:
        self._check_can_grant(self._get_role_grants(role))
        self._check_can_access_account(name)
        users.add(name, password, role, self._actor)

    def role(self, name: str, role: str) -> None:
        old_role = users.get_highest_role(users.get_user(name))
        affected_grants = list(self._get_role_grants(role))
        if old_role:
            affected_grants += self._get_role_grants(old_role)
        self._check_can_grant(affected_grants)
        users.set_role(name, role, self._actor)

    def grant(
        self, name: str, permission: str, prefix: str = "/", cluster: str | None = None, group: bool = False
    ) -> None:
        """Grant a permission on behalf of the acting user. The ``cluster`` "" stands for all clusters.

        Raises:
            UserChangeError: The grant is invalid, or the acting user lacks the permission or access to the cluster.
        """
        users.check_grant(permission, prefix)
        if cluster is None:
            cluster = users.choose_cluster(prefix, self._list_visible_clusters(), HOW_TO_CHOOSE_CLUSTER)
        self._check_cluster(cluster)
        self._check_can_grant([(permission, prefix, cluster)])
        users.grant(_get_grantee(name, group), permission, prefix, cluster, self._actor)

    def revoke(
        self, name: str, permission: str, prefix: str = "/", cluster: str | None = None, group: bool = False
    ) -> None:
        if cluster is None:
            granted = users.list_granted_clusters(_get_grantee(name, group), permission, prefix)
            cluster = users.choose_cluster(
                prefix, [*filter(self.can_view_cluster, granted)] or [""], HOW_TO_CHOOSE_CLUSTER
            )
        self._check_cluster(cluster)
        self._check_can_grant([(permission, prefix, cluster)])
        users.revoke(_get_grantee(name, group), permission, prefix, cluster, self._actor)

    def password(self, name: str, password: str) -> None:
        self._check_can_access_account(name)
        users.set_password(name, password, self._actor)

    def activate(self, name: str) -> None:
        self._check_can_access_account(name)
        users.set_active(name, True, self._actor)

    def deactivate(self, name: str) -> None:
        self._check_can_access_account(name)
        users.set_active(name, False, self._actor)

    def add_group(self, name: str) -> None:
        teams.add(name, self._actor)

    def delete_group(self, name: str) -> None:
        self._check_can_grant(grants.load_group_grants(teams.get(name)).grants)
        teams.delete(name, self._actor)

    def join(self, name: str, member: str) -> None:
        self._check_can_grant(grants.load_group_grants(teams.get(name)).grants)
        teams.join(name, member, self._actor)

    def leave(self, name: str, member: str) -> None:
        self._check_can_grant(grants.load_group_grants(teams.get(name)).grants)
        teams.leave(name, member, self._actor)

    def revoke_link(self, link: int) -> None:
        access_links.revoke_link(link, self._actor)

    def revoke_token(self, token: int) -> None:
        for api_token in ApiToken.objects.select_related("user").filter(pk=token):
            api_tokens.revoke(api_token.user, token, self._actor)

    def get_directory(self) -> dict[str, Any]:
        return build_directory(self.can_view_cluster)

    def can_view_cluster(self, cluster: str) -> bool:
        """Return False if ``cluster`` is the name of a configured cluster that the administrator cannot view."""
        named_clusters = [candidate for candidate in settings.CLUSTERS if candidate.name == cluster]
        return len(self.grant_set.visible(named_clusters)) == len(named_clusters)

    def _get_role_grants(self, role: str) -> Iterable[tuple[str, str, str]]:
        if role not in ROLES:
            raise UserChangeError(f"Unknown role {role[:40]!r}. Available roles: {', '.join(ROLES)}.")
        return grants.load_group_grants(users.get_group(ROLES[role])).grants

    def _list_visible_clusters(self) -> list[str]:
        return [candidate.name for candidate in settings.CLUSTERS if self.can_view_cluster(candidate.name)]

    def _check_cluster(self, cluster: str) -> None:
        names = self._list_visible_clusters()
        if cluster and cluster not in names:
            raise UserChangeError(
                f"Unknown or inaccessible cluster {cluster[:60]!r}. Available clusters: {', '.join(names)}."
            )

    def _check_can_grant(self, requested: Iterable[tuple[str, str, str]]) -> None:
        missing = [grant for grant in grants.expand_grants(requested) if not self.grant_set.covers(*grant)]
        if missing:
            names = ", ".join(sorted({name for name, _, _ in missing})[:5])
            raise UserChangeError(f"You can grant or revoke only permissions that you have. You are missing: {names}.")

    def _check_can_access_account(self, name: str) -> None:
        """Raise `UserChangeError` unless the administrator has every permission that the account ``name`` has.

        An administrator who sets an account's password can sign in to that account and use its permissions. The check
        also covers the permissions that the account could later get through single sign-on. Deactivating needs the
        same as activating, so that nobody can lock out an account that they could not restore.
        """
        user = get_user_model().objects.filter(username=name).first()
        account_grants = grants.load_user_grants(user).grants if user is not None else ()
        sso_groups = Group.objects.filter(name__in=sso.map_groups(settings.ROLES))
        sso_grants = [grant for group in sso_groups for grant in grants.load_group_grants(group).grants]
        if not all(self.grant_set.covers(*grant) for grant in (*account_grants, *sso_grants)):
            reason = "has permissions that you lack" + (", or could get them through SSO" if sso_grants else "")
            raise UserChangeError(f"{name} {reason}, so you cannot change access to this account.")


def build_directory(can_view_cluster: Callable[[str], bool]) -> dict[str, Any]:
    """Return the users, groups, links and tokens in the format of `dashboard.api.users.UserDirectory`."""
    sso_roles = SsoGroupMembership.objects.filter(group__name__in=ROLES.values())
    ids_with_sso_role = set(sso_roles.values_list("user_id", flat=True))
    tokens = ApiToken.objects.select_related("user").filter(revoked_at=None, expires_at__gt=timezone.now())
    # Revoked and expired tokens count too, because their use was the account's.
    token_uses = dict(ApiToken.objects.order_by().values_list("user_id").annotate(Max("last_used_at")))
    return {
        "users": [
            {
                "name": user.get_username(),
                "role": users.get_highest_role(user),
                "role_from_sso": user.pk in ids_with_sso_role,
                "active": user.is_active,
                "auth_method": _get_auth_method(user),
                "created_at": user.date_joined,
                "last_seen_at": max(filter(None, (user.last_login, token_uses.get(user.pk))), default=None),
                "grants": _serialize_grants(user, can_view_cluster),
            }
            for user in users.list_users()
            if not users.LINK_USERNAME_PATTERN.fullmatch(user.get_username())
        ],
        "groups": [
            {
                "name": group.name,
                "is_role": group.name in ROLES.values(),
                "members": teams.list_members(group),
                "grants": _serialize_grants(group, can_view_cluster),
            }
            for group in Group.objects.order_by("name").prefetch_related("grants")
        ],
        "links": [
            {
                "id": link.pk,
                "role": link.role,
                "cluster": link.cluster,
                "created_at": link.created_at,
                "last_used_at": link.last_used_at,
                "expires_at": link.expires_at,
                "signed_in": is_signed_in,
            }
            for link, is_signed_in in access_links.list_active_links()
            if can_view_cluster(link.cluster)
        ],
        "tokens": [
            {
                "id": token.pk,
                "name": token.name,
                "user": token.user.get_username(),
                "prefix": token.prefix,
                "scopes": lab.list_offered(token.scopes),
                "created_at": token.created_at,
                "last_used_at": token.last_used_at,
                "expires_at": token.expires_at,
            }
            for token in tokens.filter(user__is_active=True).order_by("user__username", "-id")
        ],
    }


def _serialize_grants(owner: User | Group, can_view_cluster: Callable[[str], bool]) -> list[dict[str, str]]:
    return [
        {"permission": grant.permission, "prefix": grant.prefix, "cluster": grant.cluster}
        for grant in owner.grants.all()
        if can_view_cluster(grant.cluster) and lab.is_offered(grant.permission)
    ]


def is_full_admin(user: AnyUser) -> bool:
    """Return whether the user has all permissions of the admin role, and not only ``users.manage``."""
    own = grants.load_user_grants(user)
    return all(own.covers(*grant) for grant in grants.load_group_grants(users.get_group(grants.ADMINS)).grants)


def has_administrator() -> bool:
    """Return whether any user who can sign in has ``users.manage``."""
    is_administrator = (
        Q(is_superuser=True)
        | Q(user_permissions__codename=MANAGE_USERS)
        | Q(groups__permissions__codename=MANAGE_USERS)
    )
    is_administrator |= Q(grants__permission=MANAGE_USERS, grants__cluster="")
    is_administrator |= Q(groups__grants__permission=MANAGE_USERS, groups__grants__cluster="")
    administrators = get_user_model().objects.filter(is_administrator, is_active=True).distinct()
    return any(user.has_usable_password() or is_sso_only(user) for user in administrators)


def is_sso_only(user: User) -> bool:
    """Return whether single sign-on is the user's only way to sign in."""
    is_sso_enabled = settings.REMOTE_USER or settings.OIDC
    return (
        bool(is_sso_enabled)
        and not user.has_usable_password()
        and not users.LINK_USERNAME_PATTERN.fullmatch(user.get_username())
    )


def _get_auth_method(user: User) -> str:
    if user.has_usable_password():
        return "password"
    return "sso" if is_sso_only(user) else ""


def _get_grantee(name: str, group: bool) -> User | Group:
    return users.get_group(name) if group else users.get_user(name)
