"""Who a person is, and what the person may do where.

The answer is always that of the database: what was read counts only until anybody's rights change
(`dashboard.accounts.revision`). Long work calls `recheck` before each step.

Looking at a cluster needs the permission ``cluster.view``, and each kind of action needs its own. Permissions for
everything are Django's own, of a user or a group. A `dashboard.models.Grant` gives a permission on one cluster, or at
and below a path. The group ``admins`` has all permissions, ``operators`` have all except managing people and members,
and ``viewers`` can look.

Two rules apply to everybody: a cluster is changed only if its configuration allows changes, and protected paths are
never changed.

The user object has the current cluster and the script's token (`on_cluster`), so that no caller can forget them.
"""

import logging
import time
from collections.abc import Awaitable, Callable, Iterable
from copy import copy
from dataclasses import dataclass, field, replace
from functools import lru_cache, partial
from types import SimpleNamespace
from typing import Literal, TypeVar

from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import get_user
from django.contrib.auth.models import AbstractBaseUser, AnonymousUser, Group
from django.contrib.sessions.backends.base import SessionBase
from django.db import connection

from dashboard.accounts import revision
from dashboard.accounts.viewers import VIEWERS, SessionStore
from dashboard.core.errors import Refused, problem
from zkbridge.protocol import prefixes
from zkbridge.protocol.base import Problem
from zkbridge.protocol.calls import ALLOWED, CHANGES, LONG, PERMISSIONS, VIEW
from zkbridge.protocol.clusters import Cluster
from zkbridge.protocol.topics import InvalidTopicError, check_path

logger = logging.getLogger(__name__)

SYSTEM = "/zookeeper"
"""Belongs to ZooKeeper, and is protected on every cluster."""

User = AbstractBaseUser | AnonymousUser
U = TypeVar("U", bound=User)
Role = Literal["", "viewer", "operator", "admin"]
ADMINS, OPERATORS = "admins", "operators"

TREE = frozenset({*CHANGES, *LONG})
"""Permissions to change the tree."""

CHANGE = TREE | ALLOWED
"""Permissions to change a cluster that Zooscope did not start. If changes are not allowed, bridges refuse them too."""

LOOKING = frozenset({"subtree.export", "watches.read", "identity.use", "metrics.read", "audit.read"})
"""Permissions to see more. Somebody with only these changes nothing."""

ON_PATHS = TREE | {"subtree.export"}
"""Permissions that can be granted below a path. All others are for a whole cluster."""


@dataclass(frozen=True)
class Rights:
    """What a person may do on this cluster: everywhere, and below which paths."""

    everywhere: frozenset[str] = frozenset()
    below: dict[str, tuple[str, ...]] = field(default_factory=dict)
    looks: bool = False
    """Whether the person may look at the cluster. Otherwise nothing is allowed."""

    @property
    def names(self) -> list[str]:
        """All permissions that the person has somewhere, in the order of `PERMISSIONS`."""
        return [name for name in PERMISSIONS if name in self.everywhere or name in self.below]

    def allows(self, name: str, path: str) -> bool:
        return name in self.everywhere or prefixes.is_covered(self.below.get(name, ()), path)

    def within(self, names: Iterable[str]) -> "Rights":
        """These rights, limited to ``names``."""
        kept = frozenset(names)
        below = {name: where for name, where in self.below.items() if name in kept}
        return replace(self, everywhere=self.everywhere & kept, below=below)

    @property
    def grants(self) -> list[tuple[str, str]]:
        """All pairs of (permission, prefix); '/' means everywhere."""
        return [
            (name, prefix)
            for name in self.names
            for prefix in (("/",) if name in self.everywhere else self.below[name])
        ]


@sync_to_async
def user_of(session_key: str | None) -> User:
    """The user of this session now. Anonymous if it was ended or has expired, or if the user was deactivated."""
    return _user_of(SessionStore(session_key))


def _user_of(session: SessionBase) -> User:
    return get_user(SimpleNamespace(session=session))  # type: ignore[arg-type]


@sync_to_async
def of_session(
    session: SessionBase, cluster: Cluster, known: Iterable[Cluster] = ()
) -> tuple[User, Rights, frozenset[str]]:
    """The user of this session now, the `rights` on ``cluster``, and the names of the ``known`` clusters that are
    `visible`.

    Hundreds can open a page at once, and entering the thread of the database costs as much as a query. So this enters
    it only once.
    """
    number = revision.present()
    user = on_cluster(_user_of(session), cluster)
    ground(user, partial(user_of, session.session_key), number)
    held = _held(user, number)
    return user, _on_current_cluster(user, held), held.visible(known)


async def rights(user: User) -> Rights:
    """What ``user`` may do on the current cluster. This considers whether the cluster allows changes, and the script's
    token."""
    ground = _access(user).ground  # has the user as `recheck` has read it last
    return _on_current_cluster(user, await sync_to_async(_held)(user if ground is None else ground.user))


def _on_current_cluster(user: User, held: "Held") -> Rights:
    access = _access(user)
    found = held.on(access.cluster)
    if not access.cluster.allow_changes:
        found = found.within(frozenset(PERMISSIONS) - CHANGE)
    return found if access.scopes is None else found.within(access.scopes)


async def visible(user: User, clusters: Iterable[Cluster]) -> frozenset[str]:
    """The names of the ``clusters`` that ``user`` may look at."""
    return (await sync_to_async(_held)(user)).visible(clusters)


async def require_view(user: User) -> None:
    """Raise `Refused` unless ``user`` may look at the current cluster."""
    access = _access(user)
    if not await visible(user, [access.cluster]):
        raise Refused(not_visible(access.cluster))


async def check(user: User, name: str, path: str, *, below: bool = False) -> None:
    """Raise `Refused` unless ``user`` may do this at ``path``, or with ``below`` also to everything below it. ``path``
    must be in its normal form, so that another spelling cannot get past a prefix."""
    _sound(path)
    _judge(user, await rights(user), name, path, below)
    _rests_on(user, name, path, below)


def _judge(user: User, held: Rights, name: str, path: str, below: bool) -> None:
    cluster = _access(user).cluster
    _allowed(cluster, name)
    if not held.allows(name, path):
        raise Refused(lacking(user, name, held.below.get(name, ())))
    if name in TREE:
        where = protected(cluster)
        if name == "subtree.import" and path == "/":  # it leaves out what is ZooKeeper's own
            where = tuple(prefix for prefix in where if prefix != SYSTEM)
        _not_protected(where, path, below)
    _not_hidden(cluster, name, path, below)


async def somewhere(user: User, name: str) -> None:
    """Raise `Refused` unless ``user`` may do this at some path, which is still to be checked."""
    _allowed(_access(user).cluster, name)
    if name not in (await rights(user)).names:
        raise Refused(lacking(user, name))


async def require(user: User, name: str) -> None:
    """Raise `Refused` unless ``user`` has this permission at all paths of the current cluster."""
    if not await allows(user, name):
        logger.info("Denied %s to %s", name, user.get_username())
        _allowed(_access(user).cluster, name)
        raise Refused(lacking(user, name))


async def allows(user: User, name: str, path: str = "/") -> bool:
    """Whether ``user`` has this permission at ``path`` and below. The answer is kept for the request, which `recheck`
    ends if it is no longer true."""
    known = _access(user).ground
    if known is not None and (name, path, False) in known.needs:
        return True
    found = (await rights(user)).allows(name, path)
    if found:
        _rests_on(user, name, path)
    return found


EXPIRY = 5.0
"""Seconds after which everything is read again, even if no rights have changed, because sessions and tokens expire."""


@dataclass
class Ground:
    """How the user of a request was found, so that `recheck` can find out whether this is still true.

    ``user`` was read after revision ``number`` of all rights. ``again`` reads the user of the same cookie or token
    again.
    """

    user: User
    again: Callable[[], Awaitable[User]]
    number: int
    at: float = field(default_factory=time.monotonic)
    needs: set[tuple[str, str, bool]] = field(default_factory=set)
    """The permissions that the request was given: name, path, and whether with everything below."""


def ground(user: User, again: Callable[[], Awaitable[User]], number: int) -> None:
    """Remember for `recheck` how ``user`` was found. The rights were read after revision ``number``."""
    user.zooscope_access = replace(_access(user), ground=Ground(user, again, number))  # type: ignore[union-attr]


async def recheck(user: User) -> None:
    """Raise `Refused` unless the person is still logged in and still has all necessary permissions. Call this before
    each change and each page. While nobody's rights change, it only compares a number."""
    access = _access(user)
    known = access.ground
    assert known is not None, "long-running requests require a session or an API token"
    number, at = await revision.latest(), time.monotonic()
    if number == known.number and at - known.at < EXPIRY:
        return
    present = await known.again()
    if not present.is_authenticated or present.get_username() != user.get_username():
        raise Refused(_ENDED)
    held = await rights(on_cluster(present, access.cluster, access.scopes, access.via))
    if not held.looks:
        raise Refused(not_visible(access.cluster))
    for name, path, below in known.needs:
        _judge(present, held, name, path, below)
    known.user, known.number, known.at = present, number, at


def _rests_on(user: User, name: str, path: str, below: bool = False) -> None:
    known = _access(user).ground
    if known is not None:
        known.needs.add((name, path, below))


def not_visible(cluster: Cluster) -> Problem:
    """The problem of somebody who may not look at ``cluster``."""
    groups = [group for group in settings.ROLES if group != "*"]
    if cluster.private or not groups:
        return problem(
            "not-permitted",
            "You do not have access to this cluster.",
            f"Ask an administrator for the {VIEW} permission.",
        )
    return problem(
        "not-permitted",
        "You are signed in, but none of your groups has access to Zooscope.",
        "Ask your identity provider's administrator to add you to one of these groups: "
        f"{', '.join(groups)}. Then sign in again.",
    )


_ENDED = problem(
    "not-authenticated",
    "Your session or API token is no longer valid, or your account was deactivated.",
    "Sign in again or create a new token, then check how much of the operation completed.",
)


def lacking(user: User, name: str, below: tuple[str, ...] = ()) -> Problem:
    """The problem of ``user``, who does not have the permission ``name``, or has it only ``below`` these paths."""
    found = beyond(user, name)
    if found is not None:
        return found
    if below:
        words = f"You do not have the {name} permission for this path."
        return problem("not-permitted", words, f"You have it under {_listed(below)}.")
    return problem("not-permitted", f"You do not have the {name} permission.", "Ask an administrator.")


def beyond(user: User, name: str) -> Problem | None:
    """The problem if the token does not have a permission, whatever its user may do."""
    scopes = _access(user).scopes
    if scopes is None or name in scopes:
        return None
    words = f"This API token does not have the {name} scope."
    return problem("not-permitted", words, "Create a token with this scope. Its user also needs the permission.")


def on_cluster(user: U, cluster: Cluster, scopes: Iterable[str] | None = None, via: str = "") -> U:
    """``user``, with the current ``cluster``. If the token ``via`` was used, the rights are limited to ``scopes``."""
    kept = None if scopes is None else frozenset(scopes)
    user.zooscope_access = _Access(cluster, kept, via)  # type: ignore[union-attr]
    return user


def on_other_cluster(user: U, cluster: Cluster) -> U:
    """The same person with the same login or token on another cluster, as an object of its own."""
    access = _access(user)
    other = on_cluster(copy(user), cluster, access.scopes, access.via)
    if access.ground is not None:
        ground(other, access.ground.again, access.ground.number)
    return other


def is_script(user: User) -> bool:
    """Whether a token was used instead of a session."""
    return _access(user).scopes is not None


def cluster_of(user: User) -> Cluster:
    """The current cluster of ``user``."""
    return _access(user).cluster


def via(user: User) -> str:
    """The name of the token that was used, or ''."""
    return _access(user).via


def protected(cluster: Cluster) -> tuple[str, ...]:
    """The paths that nobody can change on ``cluster``, without hidden ones."""
    every = dict.fromkeys((SYSTEM, *cluster.protected))
    return tuple(prefix for prefix in every if not prefixes.is_covered(cluster.hidden, prefix))


def role(user: User, held: Rights) -> Role:
    """What pages call a person. An operator can change something, and an admin can also manage people. Everybody else
    is a viewer, even with grants for some paths."""
    if not (user.is_authenticated and user.is_active):
        return ""
    if "users.manage" in held.everywhere:
        return "admin"
    return "viewer" if held.everywhere <= LOOKING else "operator"


@dataclass(frozen=True)
class _Access:
    cluster: Cluster
    scopes: frozenset[str] | None = None
    via: str = ""
    ground: Ground | None = None


def _access(user: User) -> _Access:
    return getattr(user, "zooscope_access", None) or _Access(settings.CLUSTERS[0])


@dataclass(frozen=True)
class Held:
    """What somebody may do on all clusters, before a cluster's own rules."""

    grants: tuple[tuple[str, str, str], ...] = ()
    """Each with its permission, its prefix, and its cluster, which is '' for all. Django's own are for everything."""

    def visible(self, clusters: Iterable[Cluster]) -> frozenset[str]:
        granted = {cluster for name, _, cluster in self.grants if name == VIEW}
        return frozenset(one.name for one in clusters if one.name in granted or ("" in granted and not one.private))

    def covers(self, name: str, prefix: str, cluster: str) -> bool:
        """Whether this includes the permission ``name`` at ``prefix`` and below, on ``cluster``, or with '' on all."""
        known = [one for one in settings.CLUSTERS if one.name == cluster]
        if len(self.visible(known)) < len(known):
            return False  # who may not look at a cluster can do nothing there
        if name == VIEW and known:
            return True
        return any(
            own == name and where in ("", cluster) and prefixes.covers(at, prefix) for own, at, where in self.grants
        )

    def within(self, names: Iterable[str]) -> "Held":
        """The same, limited to ``names``."""
        kept = frozenset(names)
        return Held(tuple(one for one in self.grants if one[0] in kept))

    def on(self, cluster: Cluster) -> Rights:
        if not self.visible([cluster]):
            return Rights()
        everywhere: set[str] = set()
        below: dict[str, list[str]] = {}
        for name, prefix, where in self.grants:
            if name not in PERMISSIONS or where not in ("", cluster.name):
                continue
            if prefix == "/":
                everywhere.add(name)
            elif name in ON_PATHS:
                below.setdefault(name, []).append(prefix)
        only_below = {name: tuple(paths) for name, paths in below.items() if name not in everywhere}
        return Rights(frozenset(everywhere), only_below, looks=True)


def _held(user: User, number: int | None = None) -> Held:
    """``number``: the present revision, if it was just read."""
    if not user.is_active:
        return Held()
    return _at_revision(user.pk, revision.present() if number is None else number)


@lru_cache(maxsize=4_000)
def _at_revision(person: int, number: int) -> Held:
    return _read(person)


def _read(person: int) -> Held:
    """``person``: the number of a user, or 0 for all viewers, who may do the same. Nothing else of a user object is
    used, because it may have been read before somebody's change."""
    with connection.cursor() as cursor:
        cursor.execute(_ALL_GRANTS, {"person": person, "viewers": VIEWERS})
        return Held(tuple(sorted(cursor.fetchall())))


_ALL_GRANTS = """
    WITH own_group AS (
        SELECT group_id FROM auth_user_groups WHERE user_id = %(person)s
        UNION SELECT id FROM auth_group WHERE name = %(viewers)s AND %(person)s = 0
    )
    SELECT codename, '/', '' FROM auth_permission
        WHERE id IN (SELECT permission_id FROM auth_group_permissions JOIN own_group USING (group_id))
        OR id IN (SELECT permission_id FROM auth_user_user_permissions WHERE user_id = %(person)s)
        OR EXISTS (SELECT 1 FROM auth_user WHERE id = %(person)s AND is_superuser)
    UNION SELECT permission, prefix, cluster FROM dashboard_grant
        WHERE user_id = %(person)s OR group_id IN (SELECT group_id FROM own_group)
"""
"""Django would need four queries, and ten times as long to build them, which hundreds of people would feel who come at
once."""


def holdings(user: User) -> Held:
    """What ``user`` may do on all clusters if active, with the script's token. It is read from the database, also in
    the middle of a transaction."""
    found, scopes = _read(user.pk), _access(user).scopes
    return found if scopes is None else found.within({*scopes, VIEW})


def holdings_of_group(group: Group) -> Held:
    """What a group gives to its members."""
    names = group.permissions.filter(content_type__app_label="dashboard").values_list("codename", flat=True)
    grants = group.grants.values_list("permission", "prefix", "cluster")
    return Held((*((name, "/", "") for name in names), *grants))


def _sound(path: str) -> None:
    try:
        check_path(path)
    except InvalidTopicError as bad:
        raise Refused(problem("bad-path", bad.problem.message, "Use an absolute path, such as /a/b.")) from None


def _allowed(cluster: Cluster, name: str) -> None:
    if name in CHANGE and not cluster.allow_changes:
        raise Refused(
            problem(
                "not-permitted",
                "The cluster is read-only because Zooscope was started without --allow-changes.",
                "Ask an administrator to restart it with --allow-changes.",
            )
        )


def _not_protected(where: tuple[str, ...], path: str, below: bool) -> None:
    for prefix in where:
        covered = prefixes.covers(prefix, path)
        if covered or below and prefixes.covers(path, prefix):
            what = f"{prefix} is" if covered else f"This subtree contains {prefix}, which is"
            words = f"{what} protected and cannot be modified through Zooscope."
            raise Refused(problem("protected", words, "Use zkCli.sh or another ZooKeeper client."))


def _not_hidden(cluster: Cluster, name: str, path: str, below: bool) -> None:
    """Refuse actions on a subtree if a part of it is hidden. Copies are not refused, because they leave this part out.
    For paths that are hidden themselves, the bridge answers that they do not exist."""
    if prefixes.is_covered(cluster.hidden, path):
        return
    if below and name in TREE and prefixes.get_prefixes_under(cluster.hidden, path):
        words = "This subtree contains hidden znodes, so it cannot be modified recursively."
        raise Refused(problem("not-permitted", words, _ELSEWHERE))
    if name == "subtree.move" and (
        prefixes.is_covered(cluster.redacted, path) or prefixes.get_prefixes_under(cluster.redacted, path)
    ):
        words = "This subtree contains redacted data, so it cannot be moved."
        raise Refused(problem("not-permitted", words, _ELSEWHERE))


_ELSEWHERE = "Another cluster entry for the same ensemble may have fewer restrictions. See docs/operations/clusters.md."


def _listed(where: tuple[str, ...]) -> str:
    shown = ", ".join(where[:3])
    return f"{shown} and {len(where) - 3} more" if len(where) > 3 else shown
