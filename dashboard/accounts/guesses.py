"""Limits how many passwords of ZooKeeper's users people can try: ZooKeeper itself limits nothing.

Somebody who looks at a znode as another user can see whether a password is right. So can somebody who writes an ACL, if
the answer depends on whether a password is the one that is there already.
"""

from collections.abc import Iterable
from math import ceil

from django.http import HttpRequest

from dashboard.accounts import permissions, rate_limit
from dashboard.core import acl, clusters, errors
from dashboard.core.errors import Refused
from zkbridge.protocol.editing import AclEntry


async def count(request: HttpRequest, user: str) -> None:
    """Count a try at the password of ``user``, by the person who sent ``request``. Raise `Refused` if there were too
    many."""
    who, address = request.auth.get_username(), request.META.get("REMOTE_ADDR") or ""
    wait = await rate_limit.take(rate_limit.of_identity(who, address, f"{clusters.of(request).name} {user}"))
    if wait:
        words = "Too many attempts with ZooKeeper credentials."
        raise Refused(errors.problem("rate-limited", words, f"Wait {ceil(wait)} s, then try again."), ceil(wait))


async def count_written(request: HttpRequest, path: str, entries: Iterable[AclEntry]) -> None:
    """Count each password in ``entries`` that is compared with the ACL at ``path``. People with ``subtree.export`` can
    have the digests anyway."""
    given = [ace for ace in entries if ace.scheme == "digest" and not acl.is_masked(ace)]
    if given and not await permissions.allows(request.auth, "subtree.export", path):
        for ace in given:
            await count(request, ace.id.partition(":")[0])
