"""Rate-limit attempts to guess the passwords of ZooKeeper users. ZooKeeper itself has no such limit.

Two kinds of requests can reveal whether a password is correct. One is viewing a znode as another identity. The other is
writing an ACL, because its passwords are compared with those in the existing ACL. For the rate limit on failed logins,
see `password_attempts`.
"""

from collections.abc import Iterable
from math import ceil

from dashboard.accounts import permissions, rate_limit
from dashboard.accounts.api_request import ApiRequest
from dashboard.core import acl, clusters, errors
from dashboard.core.errors import RequestError
from zkbridge.protocol.editing import AclEntry


async def count_attempt(request: ApiRequest, zookeeper_user: str) -> None:
    """Count a password attempt for ``zookeeper_user``. Raise `RequestError` if the client is over the limit."""
    buckets = rate_limit.identity_buckets(
        request.auth.get_username(),
        request.META.get("REMOTE_ADDR") or "",
        f"{clusters.get_cluster(request).name} {zookeeper_user}",
    )
    wait_seconds = await rate_limit.count_attempt(buckets)
    if wait_seconds:
        message = "Too many attempts with ZooKeeper credentials."
        raise RequestError(
            errors.make_error("rate-limited", message, f"Wait {ceil(wait_seconds)} s, then try again."),
            ceil(wait_seconds),
        )


async def count_acl_attempts(request: ApiRequest, path: str, entries: Iterable[AclEntry]) -> None:
    """Count an attempt for each password in ``entries`` that will be compared with the ACL at ``path``.

    Users with ``subtree.export`` are exempt for the digests that they can read anyway.

    Raises:
        RequestError: The user has made too many attempts.
    """
    password_entries = [entry for entry in entries if entry.scheme == "digest" and not acl.is_masked(entry)]
    for entry in password_entries:
        is_own = entry.id.startswith(clusters.list_own_digest_prefixes())
        if not await permissions.allows(request.auth, "subtree.export", "/" if is_own else path):
            await count_attempt(request, entry.id.partition(":")[0])
