"""Adds people with a name and a password, changes their rights, and deactivates them. Each change has a row in the
audit log.

All of this is allowed at the shell, because somebody with the database and the secret key can do it anyway.
`dashboard.accounts.managing` says what is allowed to people on pages.
"""

import re
import unicodedata
from collections.abc import Iterable, Iterator
from typing import Any

from django.contrib.auth import get_user_model
from django.contrib.auth.models import AbstractUser, Group
from django.contrib.auth.password_validation import validate_password
from django.contrib.sessions.models import Session
from django.core.exceptions import ValidationError
from django.db import transaction

from dashboard.accounts import api_tokens, audit_log
from dashboard.accounts.audit_log import By
from dashboard.accounts.permissions import ADMINS, ON_PATHS, OPERATORS
from dashboard.accounts.viewers import NAME, VIEWERS
from dashboard.models import Grant, SsoAccount, SsoGroupMembership
from zkbridge.protocol.calls import PERMISSIONS, VIEW
from zkbridge.protocol.topics import InvalidTopicError, check_path

ROLES = {"viewer": VIEWERS, "operator": OPERATORS, "admin": ADMINS}

OF_LINKS = re.compile(rf"operator|{NAME.pattern}")
"""Names of those who came by a link."""


class CannotChange(ValueError):
    """Raised if a change is not possible. The text says why, and nothing was changed."""


def fold_username(name: str) -> str:
    """Return a form of ``name`` that ignores case, surrounding spaces and Unicode compatibility variants."""
    return unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", name).casefold()).strip()


def resembles_other_username(name: str) -> bool:
    """Return whether another account has a variant of ``name``, which the audit log's readers would mistake for it."""
    other_names = get_user_model().objects.exclude(username=name).values_list("username", flat=True)
    return fold_username(name) in map(fold_username, other_names)


@transaction.atomic
def add(name: str, password: str, role: str, by: By | str) -> AbstractUser:
    """Add a person with one of the roles."""
    if get_user_model().objects.filter(username=name).exists() or resembles_other_username(name):
        raise CannotChange(f"The username {name!r} is already in use.")
    if OF_LINKS.fullmatch(fold_username(name)):
        raise CannotChange(f"The username {name!r} is reserved for login and invite links. Choose another.")
    user = get_user_model()(username=name)
    try:
        user.clean_fields(exclude=["password"])
    except ValidationError as error:
        raise CannotChange(f"Invalid username {name!r}: {' '.join(error.messages)}") from None
    _set_password(user, password)
    user.save()
    user.groups.add(_group(ROLES[role]))
    audit_log.note(by, "user.create", name, {"role": role})
    return user


@transaction.atomic
def set_password(name: str, password: str | None, by: By | str) -> None:
    """Set a new password, or with None take it away from somebody who has single sign-on. This ends the person's
    sessions and tokens."""
    user = named(name)
    if password is None:
        user.set_unusable_password()
        SsoAccount.objects.update_or_create(user=user, defaults={"owner": SsoAccount.Owner.UNCLAIMED})
    else:
        _set_password(user, password)
    user.save(update_fields=["password"])
    audit_log.note(by, "user.password", name, {})
    end_sessions(user)
    api_tokens.revoke_all(user, by)


@transaction.atomic
def change_password(user: AbstractUser, encoded: str, keep: str, address: str, *, keep_tokens: bool) -> list[str]:
    """A person's own change, with a password that is already checked and hashed. It ends all sessions except ``keep``,
    and returns them. It also ends the tokens, unless the person wants to keep them."""
    user.password = encoded
    user.save(update_fields=["password"])
    audit_log.note(By(user.get_username(), address), "user.password", user.get_username(), {})
    if not keep_tokens:
        api_tokens.revoke_all(user, user.get_username())
    return end_sessions(user, keep)


@transaction.atomic
def set_role(name: str, role: str, by: By | str) -> None:
    """Replace the role. Other groups and grants stay. What single sign-on gives comes back with the next request."""
    user = named(name)
    SsoGroupMembership.objects.filter(user=user).delete()
    user.groups.remove(*Group.objects.filter(name__in=ROLES.values()))
    user.groups.add(_group(ROLES[role]))
    audit_log.note(by, "user.role", name, {"role": role})


@transaction.atomic
def grant(to: AbstractUser | Group, permission: str, prefix: str, cluster: str, by: By | str) -> None:
    """Give ``to`` a permission at ``prefix`` and below, on one ``cluster``, or with '' on all."""
    known = (*PERMISSIONS, VIEW)
    if permission not in known:
        raise CannotChange(f"Unknown permission {permission!r}. Available permissions: {', '.join(known)}.")
    if prefix != "/" and permission not in ON_PATHS:
        raise CannotChange(f"{permission} applies to a whole cluster and cannot be limited to a path.")
    try:
        check_path(prefix)
    except InvalidTopicError as bad:
        raise CannotChange(bad.problem.message) from None
    Grant.objects.get_or_create(permission=permission, prefix=prefix, cluster=cluster, **whom(to))
    audit_log.note(by, "permission.grant", _name(to), _about(permission, prefix, cluster))


@transaction.atomic
def withdraw(to: AbstractUser | Group, permission: str, prefix: str, cluster: str, by: By | str) -> None:
    """Remove exactly this grant."""
    gone, _ = Grant.objects.filter(permission=permission, prefix=prefix, cluster=cluster, **whom(to)).delete()
    if not gone:
        raise CannotChange(
            f"{_name(to)} has no such grant. Run 'zooscope users list' to see all grants. A permission "
            "inherited from a group cannot be revoked from one member."
        )
    audit_log.note(by, "permission.revoke", _name(to), _about(permission, prefix, cluster))


@transaction.atomic
def set_active(name: str, active: bool, by: By | str) -> None:
    """Activate or deactivate a person. Deactivating ends all sessions and tokens."""
    user = named(name)
    user.is_active = active
    user.save(update_fields=["is_active"])
    audit_log.note(by, "user.activate" if active else "user.deactivate", name, {})
    if not active:
        end_sessions(user)
        api_tokens.revoke_all(user, by)


def end_sessions(user: AbstractUser, keep: str = "") -> list[str]:
    """End all sessions except ``keep``, and return them. Open sockets notice this within a second."""
    ended = []
    for session in Session.objects.exclude(pk=keep):
        if session.get_decoded().get("_auth_user_id") == str(user.pk):
            ended.append(session.pk)
            session.delete()
    return ended


def named(name: str) -> AbstractUser:
    found: AbstractUser | None = get_user_model().objects.filter(username=name).first()
    if found is None:
        raise CannotChange(f"Unknown user {name!r}.")
    return found


def group(name: str) -> Group:
    found = Group.objects.filter(name=name).first()
    if found is None:
        known = ", ".join(Group.objects.order_by("name").values_list("name", flat=True))
        raise CannotChange(f"Unknown group {name!r}. Available groups: {known}.")
    return found


def everybody() -> Iterator[AbstractUser]:
    """People with a name of their own. People who came by a link are included only if they have tokens."""
    for user in get_user_model().objects.order_by("username").prefetch_related("groups", "grants"):
        if not OF_LINKS.fullmatch(user.username) or api_tokens.working(user).exists():
            yield user


def role_of(groups: Iterable[Group]) -> str:
    """The highest role that these groups give, or ''."""
    names = {group.name for group in groups}
    return next((role for role in reversed(ROLES) if ROLES[role] in names), "")


def _set_password(user: AbstractUser, password: str) -> None:
    check_password(user, password)
    user.set_password(password)


def check_password(user: AbstractUser, password: str) -> None:
    """Raise `CannotChange` if the password is too easy to guess."""
    try:
        validate_password(password, user)
    except ValidationError as error:
        raise CannotChange(f"Invalid password: {' '.join(error.messages)}") from None


def _group(name: str) -> Group:
    return Group.objects.get(name=name)


def whom(to: AbstractUser | Group) -> dict[str, Any]:
    """The fields of a grant for its owner, a person or a group."""
    return {"group": to, "user": None} if isinstance(to, Group) else {"user": to, "group": None}


def _name(to: AbstractUser | Group) -> str:
    return f"group {to.name}" if isinstance(to, Group) else str(to.get_username())


def _about(permission: str, prefix: str, cluster: str) -> dict[str, Any]:
    return {"permission": permission, "prefix": prefix, **({"cluster": cluster} if cluster else {})}
