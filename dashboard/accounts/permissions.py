"""Role-based access control (RBAC): decide what a user is allowed to do, on which cluster and at which path.

Permissions are stored in the database and cached. The cache is invalidated by the *revision*, a counter that increases
whenever permissions change (see `dashboard.accounts.revision`). Long-running operations call `recheck` before each
step.

Viewing a cluster requires ``cluster.view``, reading a value requires ``znode.read``, and each kind of action has its
own permission. Unrestricted permissions are ordinary Django user and group permissions. A
`dashboard.accounts.models.Grant` limits a permission to one cluster or to a subtree. The ``admins`` group has all
permissions. The ``operators`` group can do everything except manage users, ensemble members and alert rules, and read
restricted history. The ``viewers`` group can read, and the ``guests`` group sees everything but values.

Two rules apply to all users: a cluster is modified only if its configuration allows changes, and protected paths are
never modified.

The current cluster and the API token's scopes are attached to the user object (`bind_cluster`), so that no caller can
forget to pass them.
"""

import logging
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import contextmanager
from copy import copy
from dataclasses import dataclass, field, replace
from functools import lru_cache, partial
from types import SimpleNamespace

from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import get_user
from django.contrib.auth.models import AnonymousUser, Group, Permission, User
from django.contrib.sessions.backends.base import SessionBase
from django.db.models import Exists, Q, Value

from dashboard.accounts import revision
from dashboard.accounts.models import AccessLink, Grant
from dashboard.accounts.viewers import CLUSTER_SESSION_KEY, INVITED_GROUPS, SessionStore, Viewer, has_current_invite
from dashboard.audit.removed_clusters import list_removed_clusters
from dashboard.audit.search import Visibility
from dashboard.core import lab
from dashboard.core.clusters import bindings, get_default_cluster
from dashboard.core.errors import RequestError, make_error
from zkbridge.common.clusters import Cluster
from zkbridge.protocol import prefixes
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.calls import (
    HEALTH_SECURITY,
    HISTORY_RESTRICTED,
    INVITE,
    JOB_PERMISSIONS,
    MUTATING_METHODS,
    PERMISSIONS,
    READ,
    VIEW,
    ZNODE_WRITE_METHODS,
)
from zkbridge.protocol.frames import Binding, UserRole
from zkbridge.protocol.topics import InvalidTopicError, check_path

logger = logging.getLogger(__name__)

# ZooKeeper's own subtree, which is protected on every cluster.
SYSTEM_PATH = "/zookeeper"

AnyUser = User | AnonymousUser
SignedInUser = User | Viewer
ADMINS = "admins"
OPERATORS = "operators"

TREE_WRITE_PERMISSIONS = frozenset({*ZNODE_WRITE_METHODS, *JOB_PERMISSIONS})

# Permissions that apply only to clusters that allow changes. The bridge enforces this too.
WRITE_PERMISSIONS = TREE_WRITE_PERMISSIONS | MUTATING_METHODS

# Read-only permissions that reveal more than cluster.view does.
READ_PERMISSIONS = frozenset(
    {
        READ,
        "subtree.export",
        "watches.read",
        "identity.use",
        "metrics.read",
        "audit.read",
        HEALTH_SECURITY,
        HISTORY_RESTRICTED,
    }
)

# Permissions that apply when Zooscope browses a data directory. All others need running servers.
DATA_DIRECTORY_PERMISSIONS = frozenset(
    {
        READ,
        INVITE,
        "subtree.export",
        "metrics.read",
        "audit.read",
        "users.manage",
        "health.scan",
        "health.silence",
        HEALTH_SECURITY,
    }
)

# Permissions that can be limited to a subtree. All others apply to a whole cluster. Each includes `READ` there.
PATH_SCOPED_PERMISSIONS = TREE_WRITE_PERMISSIONS | {READ, "subtree.export"}

# In a grant or as a token's scope, each of these names stands for several permissions. "write" leaves out copies, moves
# and imports, because they can replace the ACLs of existing znodes.
PRESETS = {
    "read": (READ,),
    "write": ("znode.create", "znode.set", "znode.delete", "subtree.delete"),
    "manage": tuple(name for name in PERMISSIONS if name in PATH_SCOPED_PERMISSIONS - {READ}),
}


@dataclass(frozen=True)
class ClusterPermissions:
    """A user's effective permissions on one cluster.

    Attributes:
        cluster_wide: The permissions that apply at every path.
        path_prefixes: Maps each path-scoped permission to the subtrees where it applies.
        can_view: Whether the user has access to the cluster. If not, nothing is allowed.
    """

    cluster_wide: frozenset[str] = frozenset()
    path_prefixes: dict[str, tuple[str, ...]] = field(default_factory=dict)
    can_view: bool = False

    @property
    def names(self) -> list[str]:
        """The permissions that apply to at least one path, in the order in which the UI lists them."""
        return [name for name in lab.list_offered() if name in self.cluster_wide or name in self.path_prefixes]

    @property
    def readable_paths(self) -> tuple[str, ...]:
        """The subtrees in which the user may read values."""
        return ("/",) if READ in self.cluster_wide else prefixes.remove_nested(self.path_prefixes.get(READ, ()))

    def allows(self, name: str, path: str) -> bool:
        return name in self.cluster_wide or prefixes.is_covered(self.path_prefixes.get(name, ()), path)

    def limited_to(self, names: Iterable[str]) -> ClusterPermissions:
        allowed = frozenset(names)
        path_prefixes = {name: paths for name, paths in self.path_prefixes.items() if name in allowed}
        return replace(self, cluster_wide=self.cluster_wide & allowed, path_prefixes=path_prefixes)

    @property
    def grants(self) -> list[tuple[str, str]]:
        """All (permission, prefix) pairs. The prefix "/" means the whole cluster."""
        return [
            (name, prefix)
            for name in self.names
            for prefix in (("/",) if name in self.cluster_wide else self.path_prefixes[name])
        ]


class RefusedError(RequestError):
    """The user may not use ``permission`` at ``path``. The audit log records this for a write."""

    def __init__(self, info: ErrorInfo, user: AnyUser, permission: str, path: str = "") -> None:
        super().__init__(info)
        self.cluster = "" if permission == "users.manage" else get_cluster(user).name
        self.permission = permission
        self.path = path


@contextmanager
def _refusing(user: AnyUser, permission: str, path: str = "") -> Iterator[None]:
    try:
        yield
    except RequestError as error:
        raise RefusedError(error.info, user, permission, path) from None


@sync_to_async
def get_session_user(session_key: str | None) -> AnyUser:
    """Load the session's user. Return an anonymous user if the session has ended or the account is deactivated."""
    return _load_session_user(SessionStore(session_key))


def _load_session_user(session: SessionBase) -> AnyUser:
    user = get_user(SimpleNamespace(session=session))  # type: ignore[arg-type]
    if isinstance(user, Viewer):
        user.cluster = session[CLUSTER_SESSION_KEY]
        if isinstance(session, SessionStore) and session.link:
            user.invite = session.link.binding
            user.role = session.link.role
    return user


@sync_to_async
def load_session_access(
    session: SessionBase, cluster: Cluster, all_clusters: Iterable[Cluster] = ()
) -> tuple[AnyUser, ClusterPermissions, frozenset[str]]:
    """Load the session's user, their permissions on ``cluster``, and the names of the clusters that they can view.

    Hundreds of users can connect at once, and switching to the database thread costs as much as a query. This function
    therefore loads all three values in a single call.
    """
    revision_number = revision.get_current()
    user = bind_cluster(_load_session_user(session), cluster)
    grant_set = _get_grants(user, revision_number)
    permissions = _resolve_for_current_cluster(user, grant_set)
    reload_user = partial(get_session_user, session.session_key)
    track_authorization(user, reload_user, revision_number, permissions.readable_paths)
    return user, permissions, grant_set.visible(all_clusters)


async def get_permissions(user: AnyUser) -> ClusterPermissions:
    """Return the user's permissions on the current cluster, limited by read-only mode and the API token's scopes."""
    authorization = _get_context(user).authorization
    latest_user = user if authorization is None else authorization.user  # `recheck` may have reloaded the user.
    return _resolve_for_current_cluster(user, await sync_to_async(_get_grants)(latest_user))


def _resolve_for_current_cluster(user: AnyUser, grant_set: GrantSet) -> ClusterPermissions:
    context = _get_context(user)
    permissions = grant_set.for_cluster(context.cluster)
    if not context.cluster.allow_changes:
        permissions = permissions.limited_to(set(lab.list_offered()) - WRITE_PERMISSIONS)
    if context.cluster.is_data_directory:
        permissions = permissions.limited_to(DATA_DIRECTORY_PERMISSIONS)
    return permissions if context.scopes is None else permissions.limited_to({*context.scopes, READ})


async def get_readable_paths(user: AnyUser) -> tuple[str, ...]:
    """Return the subtrees in which the user may read values, as of the request's start or its last `recheck`."""
    authorization = _get_context(user).authorization
    if authorization is not None and authorization.readable_paths is not None:
        return authorization.readable_paths
    paths = (await get_permissions(user)).readable_paths
    if authorization is not None and authorization.readable_paths is None:  # A concurrent `recheck` knows better.
        authorization.readable_paths = paths
    return paths


def unreadable_error(readable_paths: tuple[str, ...], subject: str = "this value") -> ErrorInfo:
    """Build the problem for a user who may read only the values under ``readable_paths``."""
    hint = f"Ask an administrator for the {READ} permission."
    if readable_paths:
        hint = f"You may read the values under {_format_paths(readable_paths)}. {hint}"
    return make_error("not-permitted", f"You may not read {subject}.", hint)


async def get_visible_clusters(user: AnyUser, clusters: Iterable[Cluster]) -> frozenset[str]:
    """Return the names of the ``clusters`` that ``user`` can view."""
    return (await sync_to_async(_get_grants)(user)).visible(clusters)


async def get_visible_titles(user: AnyUser) -> dict[str, str]:
    """Return the title of each cluster that ``user`` can view, by name and in the order of the configuration."""
    names = await get_visible_clusters(user, settings.CLUSTERS)
    return {cluster.name: cluster.title or cluster.name for cluster in settings.CLUSTERS if cluster.name in names}


async def require_view(user: AnyUser) -> None:
    """Raise `RequestError` unless ``user`` can view the current cluster."""
    context = _get_context(user)
    if not await get_visible_clusters(user, [context.cluster]):
        raise RequestError(no_access_error(context.cluster))


async def check(user: AnyUser, name: str, path: str, *, recursive: bool = False) -> None:
    """Raise `RequestError` unless ``user`` has the permission ``name`` at ``path``.

    Args:
        path: A canonical path. Other spellings are rejected, because they could bypass the checks on path prefixes.
        recursive: Whether the operation also affects the descendants of ``path``.
    """
    _validate_path(path)
    with _refusing(user, name, path):
        _enforce(user, await get_permissions(user), name, path, recursive)
    _record_requirement(user, name, path, recursive)


def _enforce(user: AnyUser, permissions: ClusterPermissions, name: str, path: str, recursive: bool) -> None:
    cluster = _get_context(user).cluster
    _check_writable(cluster, name)
    if not permissions.allows(name, path):
        raise RequestError(missing_permission_error(user, name, permissions.path_prefixes.get(name, ())))
    if name in TREE_WRITE_PERMISSIONS:
        paths = get_protected_paths(cluster)
        # At the root, these permissions are used only by copies and imports, which skip /zookeeper.
        if name in ("subtree.import", "subtree.copy", "subtree.delete") and path == "/":
            paths = tuple(prefix for prefix in paths if prefix != SYSTEM_PATH)
        _check_not_protected(paths, path, recursive)
    _check_not_hidden(cluster, name, path, recursive)


async def require_anywhere(user: AnyUser, name: str) -> None:
    """Raise `RequestError` unless ``user`` has the permission for some path. The caller must still check the path."""
    with _refusing(user, name):
        _check_writable(_get_context(user).cluster, name)
        if name not in (await get_permissions(user)).names:
            raise RequestError(missing_permission_error(user, name))


async def require(user: AnyUser, name: str) -> None:
    """Raise `RequestError` unless ``user`` has the permission on the whole current cluster."""
    if not await allows(user, name):
        logger.info("Denied %s to %s", name, user.get_username())
        with _refusing(user, name):
            _check_writable(_get_context(user).cluster, name)
            raise RequestError(missing_permission_error(user, name))


async def allows(user: AnyUser, name: str, path: str = "/") -> bool:
    """Return whether ``user`` has the permission at ``path``.

    If the user has the permission, the request is assumed to rely on it. `recheck` then fails if the permission is
    later revoked.
    """
    authorization = _get_context(user).authorization
    if authorization is not None and (name, path, False) in authorization.required:
        return True
    is_allowed = (await get_permissions(user)).allows(name, path)
    if is_allowed:
        _record_requirement(user, name, path)
    return is_allowed


# `recheck` reloads the user this often even if the revision is unchanged, because sessions and tokens expire.
RECHECK_INTERVAL_SECONDS = 5.0


@dataclass
class Authorization:
    """What `recheck` needs to verify that a request is still authorized.

    Attributes:
        user: The most recently loaded user object.
        revision_number: The value of the revision counter just before ``user`` was loaded.
        reload_user: Authenticates the same session cookie or API token again.
        required: The permissions that the request relies on, as (name, path, recursive).
        binding: What the cluster's bridge was connected to when the request first knew that.
        readable_paths: The result of `get_readable_paths`, once it is known.
    """

    user: AnyUser
    reload_user: Callable[[], Awaitable[AnyUser]]
    revision_number: int
    checked_at: float = field(default_factory=time.monotonic)
    required: set[tuple[str, str, bool]] = field(default_factory=set)
    binding: Binding | None = None
    readable_paths: tuple[str, ...] | None = None


def track_authorization(
    user: AnyUser,
    reload_user: Callable[[], Awaitable[AnyUser]],
    revision_number: int,
    readable_paths: tuple[str, ...] | None = None,
) -> None:
    """Enable `recheck` for ``user``. The caller must have read ``revision_number`` before it loaded the user."""
    authorization = Authorization(user, reload_user, revision_number, readable_paths=readable_paths)
    user.zooscope_access = replace(_get_context(user), authorization=authorization)  # type: ignore[union-attr]


async def recheck(user: AnyUser) -> None:
    """Raise `RequestError` unless the user is still signed in and has every permission that the request relies on.

    Call this before each write and each page of results. While the revision is unchanged, a call usually costs only one
    query.
    """
    context = _get_context(user)
    authorization = context.authorization
    assert authorization is not None, "long-running requests require a session or an API token"
    revision_number = await revision.aget_current()
    if not has_current_invite(user):
        raise RequestError(_CREDENTIALS_EXPIRED)
    pin_binding(user)
    now = time.monotonic()
    if revision_number == authorization.revision_number and now - authorization.checked_at < RECHECK_INTERVAL_SECONDS:
        return
    current_user = await authorization.reload_user()
    if not current_user.is_authenticated or current_user.get_username() != user.get_username():
        raise RequestError(_CREDENTIALS_EXPIRED)
    permissions = await get_permissions(
        bind_cluster(current_user, context.cluster, context.scopes, context.token_label)
    )
    if not permissions.can_view:
        raise RequestError(no_access_error(context.cluster))
    for name, path, recursive in authorization.required:
        _enforce(current_user, permissions, name, path, recursive)
    authorization.user = current_user
    authorization.readable_paths = permissions.readable_paths
    authorization.revision_number = revision_number
    authorization.checked_at = now


def pin_binding(user: AnyUser) -> None:
    """Raise `RequestError` if the bridge has another connect string or credentials than earlier in this request."""
    context = _get_context(user)
    if (authorization := context.authorization) is not None:
        current = bindings.get(context.cluster.name)
        authorization.binding = authorization.binding or current
        if authorization.binding != current:
            message = "The cluster's connect string or credentials have changed in the meantime."
            raise RequestError(make_error("invalid-state", message, "Check the current state, and start again."))


def _record_requirement(user: AnyUser, name: str, path: str, recursive: bool = False) -> None:
    authorization = _get_context(user).authorization
    if authorization is not None:
        authorization.required.add((name, path, recursive))


def no_access_error(cluster: Cluster, groups_explanation: str = "") -> ErrorInfo:
    """Build the problem for a user who cannot view ``cluster``.

    Args:
        groups_explanation: What the identity provider sent, if that is known.
    """
    groups = [group for group in settings.ROLES if group != "*"]
    if cluster.private or not groups:
        return make_error(
            "not-permitted",
            "You do not have access to this cluster.",
            f"Ask an administrator for the {VIEW} permission.",
        )
    advice = groups_explanation or "If you are in one of them, ask an administrator which groups Zooscope received."
    return make_error(
        "not-permitted",
        "You are signed in, but you have no role in Zooscope.",
        f"Single sign-on gives a role to these groups: {', '.join(groups)}. {advice}",
    )


_CREDENTIALS_EXPIRED = make_error(
    "not-authenticated",
    "Your session or API token is no longer valid, or your account was deactivated.",
    "Sign in again or create a new token, then check how much of the operation completed.",
)


def missing_permission_error(user: AnyUser, name: str, granted_paths: tuple[str, ...] = ()) -> ErrorInfo:
    """Build the problem for a user who lacks the permission ``name``, or has it only under ``granted_paths``."""
    if name == READ:
        return unreadable_error(granted_paths, "the values at this path")
    scope_error = missing_scope_error(user, name)
    if scope_error is not None:
        return scope_error
    if granted_paths:
        message = f"You do not have the {name} permission for this path."
        return make_error("not-permitted", message, f"You have it under {_format_paths(granted_paths)}.")
    return make_error("not-permitted", f"You do not have the {name} permission.", "Ask an administrator.")


def missing_scope_error(user: AnyUser, name: str) -> ErrorInfo | None:
    """Return a problem if the request uses an API token without the scope ``name``."""
    scopes = _get_context(user).scopes
    if scopes is None or name in scopes:
        return None
    message = f"This API token does not have the {name} scope."
    return make_error("not-permitted", message, "Create a token with this scope. Its user also needs the permission.")


def bind_cluster[UserT: AnyUser](
    user: UserT, cluster: Cluster, scopes: Iterable[str] | None = None, token_label: str = ""
) -> UserT:
    """Attach the current cluster to ``user``. If the request used an API token, also attach its scopes and label."""
    allowed = None if scopes is None else frozenset(scopes)
    user.zooscope_access = _AccessContext(cluster, allowed, token_label)  # type: ignore[union-attr]
    return user


def copy_for_cluster[UserT: AnyUser](user: UserT, cluster: Cluster) -> UserT:
    """Return a copy of ``user`` that has the same credentials but is bound to another cluster."""
    context = _get_context(user)
    other = bind_cluster(copy(user), cluster, context.scopes, context.token_label)
    if context.authorization is not None:
        track_authorization(other, context.authorization.reload_user, context.authorization.revision_number)
    return other


def uses_api_token(user: AnyUser) -> bool:
    return _get_context(user).scopes is not None


def get_cluster(user: AnyUser) -> Cluster:
    """Return the cluster that ``user`` is bound to."""
    return _get_context(user).cluster


def get_token_label(user: AnyUser) -> str:
    """Return the label of the request's API token, or "" for a browser session."""
    return _get_context(user).token_label


def get_protected_paths(cluster: Cluster) -> tuple[str, ...]:
    """Return the protected paths of ``cluster``, except those that are hidden."""
    paths = dict.fromkeys((SYSTEM_PATH, *cluster.protected))
    return tuple(prefix for prefix in paths if not prefixes.is_covered(cluster.hidden, prefix))


def get_role(user: AnyUser, permissions: ClusterPermissions) -> UserRole:
    """Return the role to display for a user. It only summarizes their permissions, so it must not authorize anything.

    A user who can manage users is an admin. One who cannot read all values is a guest, even with path-scoped grants.
    Of the others, those with a cluster-wide permission that is not read-only are operators, and the rest are viewers.
    """
    if not (user.is_authenticated and user.is_active):
        return ""
    if "users.manage" in permissions.cluster_wide:
        return "admin"
    if READ not in permissions.cluster_wide:
        return "guest"
    return "viewer" if permissions.cluster_wide <= READ_PERMISSIONS else "operator"


@dataclass(frozen=True)
class _AccessContext:
    cluster: Cluster
    scopes: frozenset[str] | None = None
    token_label: str = ""
    authorization: Authorization | None = None


def _get_context(user: AnyUser) -> _AccessContext:
    return getattr(user, "zooscope_access", None) or _AccessContext(get_default_cluster())


@dataclass(frozen=True)
class GrantSet:
    """A user's or group's grants on all clusters, before each cluster's own restrictions apply."""

    # Each grant is (permission, path prefix, cluster name). An empty cluster name means all clusters.
    grants: tuple[tuple[str, str, str], ...] = ()
    # For an invited viewer, the name of the link's cluster. No grant applies on any other.
    only_cluster: str | None = None

    def visible(self, clusters: Iterable[Cluster]) -> frozenset[str]:
        """Return the names of the ``clusters`` that can be viewed. A private cluster requires a grant that names it."""
        granted = {cluster for name, _, cluster in self.grants if name == VIEW}
        return frozenset(
            cluster.name
            for cluster in clusters
            if self.only_cluster in (None, cluster.name)
            and (cluster.name in granted or ("" in granted and not cluster.private))
        )

    def covers(self, name: str, prefix: str, cluster: str) -> bool:
        """Return whether the grants include the permission ``name`` at ``prefix`` on ``cluster``.

        An empty ``cluster`` means all clusters.
        """
        if self.only_cluster not in (None, cluster):
            return False
        # This list is empty if ``cluster`` is "".
        named_clusters = [candidate for candidate in settings.CLUSTERS if candidate.name == cluster]
        if len(self.visible(named_clusters)) < len(named_clusters):
            return False  # No permission applies on a cluster that the user cannot view.
        if name == VIEW and named_clusters:
            return True
        return any(
            grant_name == name and grant_cluster in ("", cluster) and prefixes.covers(grant_prefix, prefix)
            for grant_name, grant_prefix, grant_cluster in self.grants
        )

    def limited_to(self, names: Iterable[str]) -> GrantSet:
        allowed = frozenset(names)
        return replace(self, grants=tuple(grant for grant in self.grants if grant[0] in allowed))

    def for_cluster(self, cluster: Cluster) -> ClusterPermissions:
        if not self.visible([cluster]):
            return ClusterPermissions()
        cluster_wide: set[str] = set()
        path_prefixes: dict[str, list[str]] = {}
        offered = set(lab.list_offered())
        for name, prefix, grant_cluster in self.grants:
            if name not in offered or grant_cluster not in ("", cluster.name):
                continue
            if prefix == "/":
                cluster_wide.add(name)
            elif name in PATH_SCOPED_PERMISSIONS:
                path_prefixes.setdefault(name, []).append(prefix)
        path_scoped = {name: tuple(paths) for name, paths in path_prefixes.items() if name not in cluster_wide}
        return ClusterPermissions(frozenset(cluster_wide), path_scoped, can_view=True)


async def get_audit_visibility(user: AnyUser) -> Visibility:
    """Return which audit log entries ``user`` can read. The caller must already have checked ``audit.read``."""
    cluster = get_cluster(user)
    visible_names = await get_visible_clusters(user, settings.CLUSTERS)
    hidden_clusters = tuple(other.name for other in settings.CLUSTERS if other.name not in visible_names)
    has_security_access = HEALTH_SECURITY in (await get_permissions(user)).cluster_wide
    removed_titles = await sync_to_async(_list_auditable_removed_clusters)(user)
    return Visibility(cluster.name, cluster.hidden, hidden_clusters, has_security_access, removed_titles)


def _list_auditable_removed_clusters(user: AnyUser) -> dict[str, str]:
    """Return titles by key. A cluster that may have been private or partly hidden is only for admins."""
    grant_set = _get_grants(user)
    if not grant_set.covers("audit.read", "/", ""):
        return {}
    is_admin = grant_set.covers("users.manage", "/", "")
    return {key: each.title for key, each in list_removed_clusters().items() if is_admin or each.is_unrestricted}


def _get_grants(user: AnyUser, revision_number: int | None = None) -> GrantSet:
    """Return the user's grants from the cache. Pass ``revision_number`` if it was just read, to save a query."""
    if not user.is_active:
        return GrantSet()
    revision_number = revision.get_current() if revision_number is None else revision_number
    grant_set = _get_cached_grants(user.pk, _get_link_role(user), revision_number)
    return _limit_to_link(user, grant_set)


def _get_link_role(user: AnyUser) -> str:
    return user.role if isinstance(user, Viewer) else ""


def _limit_to_link(user: AnyUser, grant_set: GrantSet) -> GrantSet:
    return replace(grant_set, only_cluster=user.cluster) if isinstance(user, Viewer) else grant_set


@lru_cache(maxsize=4_000)
def _get_cached_grants(user_id: int, link_role: str, revision_number: int) -> GrantSet:
    """Cache `_query_grants`. ``revision_number`` is in the cache key so that a new revision invalidates the cache."""
    return _query_grants(user_id, link_role)


def load_link_grants(role: str) -> GrantSet:
    """Load the grants of those who join through an invite link of this role."""
    return _query_grants(Viewer.pk, role)


def _query_grants(user_id: int | None, link_role: str) -> GrantSet:
    """Query the grants of a user. Those who joined through an invite link share the ID 0, and have a ``link_role``.

    This function takes an ID rather than a user object, because the object may be stale.
    """
    if user_id is None:
        return GrantSet()
    groups = (
        Group.objects.filter(name=INVITED_GROUPS[link_role]) if link_role else Group.objects.filter(user__pk=user_id)
    )
    account = User.objects.filter(pk=user_id)
    unrestricted = Permission.objects.filter(
        Q(pk__in=groups.values("permissions"))
        | Q(pk__in=account.values("user_permissions"))
        | Exists(account.filter(is_superuser=True))
    ).values_list("codename", Value("/"), Value(""))
    restricted = Grant.objects.filter(Q(user__in=account) | Q(group__in=groups))
    # Read restricted and unrestricted grants in one query. Separate queries could see only part of a concurrent change.
    grants = restricted.values_list("permission", "prefix", "cluster").union(unrestricted.order_by())
    grant_set = GrantSet(expand_grants(grants))
    if link_role == AccessLink.Role.GUEST:  # It was created as a link without values, so the guests' grants add none.
        return grant_set.limited_to({name for name, _, _ in grant_set.grants} - PATH_SCOPED_PERMISSIONS)
    return grant_set


def load_user_grants(user: AnyUser) -> GrantSet:
    """Load the user's grants on all clusters, limited to the API token's scopes.

    This bypasses the cache, so it sees changes made in the current transaction. It ignores ``is_active``.
    """
    grant_set = _limit_to_link(user, _query_grants(user.pk, _get_link_role(user)))
    scopes = _get_context(user).scopes
    # No token can invite, so none has that scope. It must still be able to manage operators, who can.
    return grant_set if scopes is None else grant_set.limited_to({*scopes, VIEW, READ, INVITE})


def load_group_grants(group: Group) -> GrantSet:
    """Load the grants that a group gives to its members."""
    names = group.permissions.filter(content_type__app_label="accounts").values_list("codename", flat=True)
    unrestricted = [(name, "/", "") for name in names]
    restricted = group.grants.values_list("permission", "prefix", "cluster")
    return GrantSet(expand_grants((*unrestricted, *restricted)))


def expand_grants(grants: Iterable[tuple[str, str, str]]) -> tuple[tuple[str, str, str], ...]:
    """Return sorted, unique (permission, prefix, cluster) tuples, with `PRESETS` replaced by their permissions.

    A grant that writes or exports a path implies one to read it.
    """
    expanded = {
        (permission, prefix, cluster) for name, prefix, cluster in grants for permission in PRESETS.get(name, (name,))
    }
    implied = {(READ, prefix, cluster) for name, prefix, cluster in expanded if name in PATH_SCOPED_PERMISSIONS}
    return tuple(sorted(expanded | implied))


def _validate_path(path: str) -> None:
    try:
        check_path(path)
    except InvalidTopicError as error:
        raise RequestError(make_error("bad-path", error.info.message, "Use an absolute path, such as /a/b.")) from None


def _check_writable(cluster: Cluster, name: str) -> None:
    if cluster.is_data_directory and name in PERMISSIONS and name not in DATA_DIRECTORY_PERMISSIONS:
        raise RequestError(make_error("not-permitted", "A data directory has no servers and cannot be changed."))
    if name in WRITE_PERMISSIONS and not cluster.allow_changes:
        if settings.CONNECT_SOCKET:
            hint = "An admin can select 'Allow changes' for it under Settings."
            raise RequestError(make_error("not-permitted", "The cluster is read-only.", hint))
        if settings.CONFIG_FILE:
            hint = "An admin can set allow_changes = true in its configuration."
            raise RequestError(make_error("not-permitted", "The cluster is read-only.", hint))
        raise RequestError(
            make_error(
                "not-permitted",
                "The cluster is read-only because Zooscope was started without --allow-changes.",
                "Ask an administrator to restart it with --allow-changes.",
            )
        )


def _check_not_protected(paths: tuple[str, ...], path: str, recursive: bool) -> None:
    for prefix in paths:
        is_protected = prefixes.covers(prefix, path)
        contains_protected = recursive and prefixes.covers(path, prefix)
        if is_protected or contains_protected:
            subject = f"{prefix} is" if is_protected else f"This subtree contains {prefix}, which is"
            message = f"{subject} protected and cannot be modified through Zooscope."
            raise RequestError(make_error("protected", message, "Use zkCli.sh or another ZooKeeper client."))


def _check_not_hidden(cluster: Cluster, name: str, path: str, recursive: bool) -> None:
    """Reject an operation that would recursively modify hidden znodes or move redacted data.

    Copying from a subtree with hidden znodes is allowed, because the copy skips them. If ``path`` itself is hidden,
    this check passes, and the bridge then reports that the znode does not exist.
    """
    if prefixes.is_covered(cluster.hidden, path):
        return
    if recursive and name in TREE_WRITE_PERMISSIONS and prefixes.get_prefixes_under(cluster.hidden, path):
        message = "This subtree contains hidden znodes, so it cannot be modified recursively."
        raise RequestError(make_error("not-permitted", message, _RESTRICTED_CLUSTER_HINT))
    if name == "subtree.move" and (
        prefixes.is_covered(cluster.redacted, path) or prefixes.get_prefixes_under(cluster.redacted, path)
    ):
        message = "This subtree contains redacted data, so it cannot be moved."
        raise RequestError(make_error("not-permitted", message, _RESTRICTED_CLUSTER_HINT))


_RESTRICTED_CLUSTER_HINT = "That applies to all users. See 'zooscope docs visibility'."


def _format_paths(paths: tuple[str, ...], limit: int = 3) -> str:
    shown = ", ".join(paths[:limit])
    return f"{shown} and {len(paths) - limit} more" if len(paths) > limit else shown
