"""Read the ACL of every mirrored znode, and summarize the ACLs with `zkbridge.health.acls`.

Each znode requires a separate request, because ZooKeeper's MultiRead operation cannot read ACLs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import islice

from zkbridge.health.acls import AclSummary, find_credential_store, get_public_permissions
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.znode import join, length_of, unpack
from zkbridge.protocol.base import Path
from zkbridge.zookeeper.errors import NO_AUTH, NO_NODE
from zkbridge.zookeeper.requests import GetAclRequest, GetDataRequest
from zkbridge.zookeeper.scan_reads import Throttle, request_all
from zkbridge.zookeeper.session import Session

# Batches are small because the mirror shares this session, so the mirror's reads may be queued behind a whole batch.
BATCH_SIZE = 200


async def scan_acls(
    session: Session, tree: TreeReader, throttle: Throttle, on_progress: Callable[[int], None]
) -> AclSummary:
    """Scan the tree, and pass the size of each batch to ``on_progress``.

    Raises:
        ScanError: The connection was lost.
    """
    summary = AclSummary(session.hosts.chroot)
    hosts = session.hosts
    remaining = _iterate_paths(tree)
    while paths := list(islice(remaining, BATCH_SIZE)):
        await throttle.wait(len(paths))
        results = await request_all(session, [GetAclRequest(hosts.to_absolute(path)) for path in paths])
        for path, result in zip(paths, results, strict=True):
            # With only the admin permission, the ACL is readable but the children are not.
            if result == NO_AUTH or path in tree.unreadable:
                summary.unreadable_count += 1
            if result in (NO_AUTH, NO_NODE):
                continue
            acl, stat = result
            permissions = get_public_permissions(acl)
            summary.add_permissions(path, permissions)
            if "r" in permissions and length_of(stat) and (store := find_credential_store(path, hosts.chroot, tree)):
                await throttle.wait(1, length_of(stat))
                (packed,) = await request_all(session, [GetDataRequest(hosts.to_absolute(path))])
                if packed != NO_NODE:
                    summary.add_readable_credentials(path, store, None if packed == NO_AUTH else unpack(packed).data)
        on_progress(len(paths))
    return summary


def _iterate_paths(tree: TreeReader) -> Iterator[Path]:
    """Yield every path. Unlike `zkbridge.mirror.tree.Tree.walk`, this tolerates changes to the tree while iterating."""
    yield "/"
    parents = ["/"]
    while parents:
        parent = parents.pop()
        for name in list(tree.names(parent)):
            path = join(parent, name)
            yield path
            if tree.names(path):
                parents.append(path)
