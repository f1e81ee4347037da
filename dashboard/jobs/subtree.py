"""The representation of a znode in background jobs, and helpers for relative paths, ACLs and ordered iteration."""

from collections.abc import AsyncIterator, Sequence
from typing import Literal, Protocol

import msgspec

from dashboard.core.acl import MASK, is_masked, mask_digest
from zkbridge.protocol.editing import HIDDEN_DIGEST_SUFFIX, UNKNOWN_ACL, AclEntry, Revision, SubtreeEntry
from zkbridge.protocol.znodes import MissingDataReason, ZnodeKind


class ZnodeItem(msgspec.Struct, frozen=True, gc=False):
    """A znode in a subtree.

    Attributes:
        path: Relative to the root of the subtree, which is "".
        data: None if the data is null, unreadable or was not requested.
        acl: None if the ACL is unreadable or was not requested.
        version: The data version. Like ``aversion``, it is -1 if the znode was not read from the ensemble.
        unlisted: The number of children that exist but cannot be listed.
        unspecified: The information that an imported file lacks. "null" means that the file does not distinguish null
            data from empty data. "all" means that nothing is known except that the znode exists.
    """

    path: str
    kind: ZnodeKind = "persistent"
    ttl: int = 0
    data: bytes | None = b""
    acl: list[AclEntry] | None = None
    unreadable: bool = False
    owner: str = ""
    version: int = -1
    aversion: int = -1
    mzxid: int = 0
    unlisted: int = 0
    unspecified: Literal["", "null", "all"] = ""
    # The sequence number that the next sequential child would get.
    sequence_counter: int = 0
    # Whether that is known to exceed the numbers of the sequential children. The history can have a lower value than
    # the ensemble had.
    is_counter_exact: bool = False
    # Whether the znode has had children, but has none now.
    is_drained: bool = False
    # Why the data is unavailable. Set only if the znode comes from the history or from the tree's last known state.
    missing_reason: MissingDataReason = ""
    # Whether the data is for admins only, because an ACL made the znode unreadable afterward.
    is_restricted: bool = False
    # 0 unless the znode was read from the ensemble.
    czxid: int = 0
    # See `SubtreeEntry.pzxid`.
    pzxid: int = 0
    # The time of the last write, or 0 if it is unknown.
    mtime_ms: int = 0
    is_stat_withheld: bool = False
    # Whether the job leaves the znode at the destination as it is.
    is_excluded: bool = False
    # Only a restore sets the next two fields. For `uncertain_acl`, see
    # `zkbridge.protocol.history.PastSubtreePage.uncertain_acls`.
    uncertain_acl: list[AclEntry] | None = None
    # Whether an application keeps changing the znode.
    is_frequent: bool = False
    # Only an undo sets the next two fields. This is the zxid before which the znode is read from the history.
    past_zxid: int = 0
    # Whether another client has changed the znode after the changes that are undone.
    is_changed_since: bool = False
    # The length of the data, if that was not requested.
    unread_bytes: int = 0

    @property
    def revision(self) -> Revision:
        return Revision(self.czxid, self.version, self.aversion, self.mtime_ms, self.pzxid)

    @property
    def is_child_count_unknown(self) -> bool:
        """Whether the znode may have children although ``unlisted`` is 0.

        The number of children comes from the Stat. Since ZooKeeper 3.8.4, servers withhold the Stat of an unreadable
        znode.
        """
        return self.missing_reason == "was-unreadable" or (
            self.is_stat_unknown and not (self.unlisted or self.missing_reason)
        )

    @property
    def is_stat_unknown(self) -> bool:
        """Whether a server withholds the Stat, or the history or the last known state has none."""
        return self.unreadable and (self.is_stat_withheld or not self.czxid)


def from_entry(entry: SubtreeEntry, root: str) -> ZnodeItem:
    """Convert an entry that was read at or under ``root``."""
    return ZnodeItem(
        path=relative_path(entry.path, root),
        kind=entry.kind,
        ttl=entry.ttl,
        data=entry.data,
        acl=entry.acl,
        unreadable=entry.unreadable,
        owner=entry.owner,
        version=entry.version,
        aversion=entry.aversion,
        mzxid=int(entry.mzxid, 16),
        unlisted=entry.unlisted,
        is_stat_withheld=entry.is_stat_withheld,
        sequence_counter=entry.sequence_counter,
        is_counter_exact=bool(entry.pzxid) and not entry.is_stat_withheld,
        is_drained=entry.sequence_counter > 0 and not entry.children,
        missing_reason=entry.missing_reason,
        czxid=int(entry.czxid or "0", 16),
        pzxid=int(entry.pzxid or "0", 16),
        mtime_ms=entry.mtime,
        unread_bytes=entry.length if entry.data is None and not entry.unreadable else 0,
    )


def relative_path(path: str, root: str) -> str:
    return path[1:] if root == "/" else path[len(root) + 1 :]


def join_path(root: str, path: str) -> str:
    """Return the absolute path of ``path``, which is relative to ``root``."""
    if not path:
        return root
    return f"/{path}" if root == "/" else f"{root}/{path}"


def parent_of(path: str) -> str:
    """Return the parent of an absolute or relative path. Return "" for the root and for its direct children."""
    return path.rpartition("/")[0]


def name_of(path: str) -> str:
    return path.rpartition("/")[2]


def is_below(path: str, root: str) -> bool:
    return path != root and (not root or path.startswith(f"{root}/"))


def has_parent(path: str, previous_path: str) -> bool:
    """Return whether the parent of ``path`` was visited by a sorted traversal that has reached ``previous_path``."""
    return previous_path == parent_of(path) or is_below(previous_path, parent_of(path))


def sort_key(path: str) -> str:
    """Return a key that sorts paths by segment, parents first. Paths never contain U+0000."""
    return path.replace("/", "\0")


def is_same_acl(left: Sequence[AclEntry], right: Sequence[AclEntry]) -> bool:
    """Compare ACLs, ignoring the order of entries and permissions. A hidden or masked digest matches any digest."""
    if left == right:
        return True
    unknown = {mask_digest(ace).id for ace in (*left, *right) if is_masked(ace) or has_hidden_digests([ace])}
    return _normalize_acl(left, unknown) == _normalize_acl(right, unknown)


def grants_anyone(acl: Sequence[AclEntry], permissions: str) -> bool:
    """Return whether one entry of ``acl`` grants all of these permission letters to every client."""
    return any(ace.scheme == "world" and set(permissions) <= set(ace.perms) for ace in acl)


def is_unknown_acl(acl: Sequence[AclEntry] | None) -> bool:
    """Return whether ``acl`` is the placeholder for an ACL that was not recorded."""
    return acl is not None and tuple(acl) == UNKNOWN_ACL


def has_hidden_digests(acl: Sequence[AclEntry]) -> bool:
    """Return whether the servers replaced digests with "x", as they do for sessions without the ADMIN permission."""
    return _has_digest_ending(acl, HIDDEN_DIGEST_SUFFIX)


def withhold_digests(item: ZnodeItem, prefixes: tuple[str, ...], suffix: str = f":{MASK}") -> ZnodeItem:
    """Put ``suffix`` in place of the digest in each ID that begins with one of ``prefixes``."""
    if not prefixes or not item.acl or is_unknown_acl(item.acl):
        return item
    acl = [
        AclEntry(ace.scheme, ace.id.partition(":")[0] + suffix, ace.perms)
        if ace.scheme == "digest" and ace.id.startswith(prefixes)
        else ace
        for ace in item.acl
    ]
    return msgspec.structs.replace(item, acl=acl)


def has_masked_digests(acl: Sequence[AclEntry]) -> bool:
    """Return whether Zooscope masked digests because the user is not allowed to export them."""
    return _has_digest_ending(acl, MASK)


def _has_digest_ending(acl: Sequence[AclEntry], suffix: str) -> bool:
    for ace in acl:  # noqa: SIM110 - This runs for every znode, and a generator takes three times as long.
        if ace.scheme == "digest" and ace.id.endswith(suffix):
            return True
    return False


def _normalize_acl(acl: Sequence[AclEntry], masked_ids: set[str]) -> set[tuple[str, str, frozenset[str]]]:
    return {
        (
            ace.scheme,
            masked if masked_ids and (masked := mask_digest(ace).id) in masked_ids else ace.id,
            frozenset(ace.perms),
        )
        for ace in acl
    }


class HasPath(Protocol):
    @property
    def path(self) -> str: ...


async def merge_by_path[Left: HasPath, Right: HasPath](
    left: AsyncIterator[Left], right: AsyncIterator[Right], *, leaves_first: bool = False
) -> AsyncIterator[tuple[Left | None, Right | None]]:
    """Pair the items of two sorted streams by path. If only one stream has a path, the other item is None."""
    left_item = await anext(left, None)
    right_item = await anext(right, None)
    while left_item is not None or right_item is not None:
        if left_item is not None and right_item is not None and left_item.path == right_item.path:
            yield left_item, right_item
            left_item = await anext(left, None)
            right_item = await anext(right, None)
        elif right_item is None or (
            left_item is not None and (sort_key(left_item.path) < sort_key(right_item.path)) != leaves_first
        ):
            yield left_item, None
            left_item = await anext(left, None)
        else:
            yield None, right_item
            right_item = await anext(right, None)


async def with_next[T](items: AsyncIterator[T]) -> AsyncIterator[tuple[T, T | None]]:
    """Yield each item paired with the next one. The last item is paired with None."""
    current = await anext(items, None)
    while current is not None:
        following = await anext(items, None)
        yield current, following
        current = following
