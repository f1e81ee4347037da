"""A znode of a subtree in a job: its relative path, and everything that belongs to it. Pure."""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from typing import Literal, TypeVar

import msgspec

from dashboard.core.acl import is_masked, masked
from zkbridge.protocol.editing import HIDDEN_DIGEST_SUFFIX, AclEntry, SubtreeEntry
from zkbridge.protocol.znodes import MissingDataReason, ZnodeKind


class Item(msgspec.Struct, frozen=True, gc=False):
    """``path`` is relative: '' is the top of the subtree, and 'a/b' is below it. ``data`` and ``acl`` are None if they
    were not requested or cannot be read, and ``data`` also if they are null. ``version`` and ``aversion`` are -1 if the
    znode is not from the ensemble. ``unlisted``: children that exist but cannot be listed. ``untold``: what a file does
    not say about it: whether its empty data are 'null', or 'all' except that it exists."""

    path: str
    kind: ZnodeKind = "persistent"
    ttl: int = 0
    data: bytes | None = b""
    acl: list[AclEntry] | None = None
    locked: bool = False
    owner: str = ""
    version: int = -1
    aversion: int = -1
    mzxid: int = 0
    unlisted: int = 0
    untold: Literal["", "null", "all"] = ""
    sequence_counter: int = 0
    """The number of its next sequential child. For exports and the history, this is a lower bound."""
    is_drained: bool = False
    """Whether it has had children, but has none now."""
    unseen: MissingDataReason = ""
    """Why a znode from the history is ``locked``."""


def of(entry: SubtreeEntry, top: str, *, masks: bool = False) -> Item:
    """A znode that was read at or below ``top``. ``masks``: whether to mask the digests in its ACL."""
    return Item(
        below(entry.path, top),
        entry.kind,
        entry.ttl,
        entry.data,
        [masked(ace) for ace in entry.acl] if masks and entry.acl else entry.acl,
        entry.locked,
        entry.owner,
        entry.version,
        entry.aversion,
        int(entry.mzxid, 16),
        entry.unlisted,
        sequence_counter=entry.sequence_counter,
        is_drained=entry.sequence_counter > 0 and not entry.children,
        unseen=entry.unseen,
    )


def below(path: str, top: str) -> str:
    """``path``, relative to ``top``."""
    return path[1:] if top == "/" else path[len(top) + 1 :]


def at(top: str, path: str) -> str:
    """The full path of a relative path below ``top``."""
    if not path:
        return top
    return f"/{path}" if top == "/" else f"{top}/{path}"


def parent_of(path: str) -> str:
    """Of a full or a relative path; '' for the top and what is right below it."""
    return path.rpartition("/")[0]


def is_below(path: str, top: str) -> bool:
    return path != top and (not top or path.startswith(f"{top}/"))


def has_parent(path: str, before: str) -> bool:
    """Whether the parent came, if the znodes are sorted and ``before`` was the last one."""
    return before == parent_of(path) or is_below(before, parent_of(path))


def place(path: str) -> str:
    """The key for sorting relative paths: by segments, parents first. No path has the character U+0000."""
    return path.replace("/", "\0")


def same_acl(left: Sequence[AclEntry], right: Sequence[AclEntry]) -> bool:
    """The order of entries and letters does not matter. A hidden or masked digest can be any."""
    hidden = any(map(secret, (left, right))) or any(map(withheld, (left, right)))
    return _meant(left, hidden) == _meant(right, hidden)


def secret(acl: Sequence[AclEntry]) -> bool:
    """Whether the servers hide digests in it. They write 'x' if the session may not change the ACL."""
    return any(ace.scheme == "digest" and ace.id.endswith(HIDDEN_DIGEST_SUFFIX) for ace in acl)


def withheld(acl: Sequence[AclEntry]) -> bool:
    """Whether digests in it are masked, because the person may not export it."""
    return any(map(is_masked, acl))


def _meant(acl: Sequence[AclEntry], hidden: bool) -> set[tuple[str, str, frozenset[str]]]:
    return {(ace.scheme, masked(ace).id if hidden else ace.id, frozenset(ace.perms)) for ace in acl}


Each = TypeVar("Each")


async def side_by_side(
    left: AsyncIterator[Item], right: AsyncIterator[Item]
) -> AsyncIterator[tuple[Item | None, Item | None]]:
    """Both lists are in order. Yields the two znodes of each place, with None for a missing one."""
    one, other = await anext(left, None), await anext(right, None)
    while one is not None or other is not None:
        if one is not None and other is not None and one.path == other.path:
            yield one, other
            one, other = await anext(left, None), await anext(right, None)
        elif other is None or one is not None and place(one.path) < place(other.path):
            yield one, None
            one = await anext(left, None)
        else:
            yield None, other
            other = await anext(right, None)


async def with_next(each: AsyncIterator[Each]) -> AsyncIterator[tuple[Each, Each | None]]:
    """Each item with the next one."""
    now = await anext(each, None)
    while now is not None:
        after = await anext(each, None)
        yield now, after
        now = after
