"""Topic ``changes``: the latest entries of the change log. Pure."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from heapq import nlargest

import msgspec

from zkbridge.mirror.tree import LogReader, TreeReader
from zkbridge.model.observations import format_hex, parse_hex
from zkbridge.model.transactions import Transaction, TransactionGap
from zkbridge.model.znode import join, mzxid_of, unpack
from zkbridge.protocol import prefixes, topics
from zkbridge.protocol.base import Path, Problem
from zkbridge.protocol.topics import Topic
from zkbridge.protocol.znodes import Change, Changes

FILLED = 50
"""So many entries there are at least, those of before the bridge's start included."""

_SMALL = 10_000
"""Znodes of a tree that is searched for them."""


_REMEMBERED = 10_000
"""Changes whose author is known, at least."""


_Made = dict[Path, list[tuple[int, str, int]]]
"""By path: zxid, kind and session of its changes."""


class Authors:
    """Who made the latest changes, as far as the leader told it."""

    def __init__(self) -> None:
        self.problem: Problem | None = None
        """Why the leader tells nothing."""
        self._last = self._since = 0
        """The last transaction, and the last one that was missed."""
        self._new: _Made = {}
        self._old: _Made = {}
        self._count = 0
        """Of the new ones. When they are many, they take the place of the old."""

    def take(self, heard: Iterable[Transaction | TransactionGap], chroot: Path) -> None:
        for one in heard:
            if isinstance(one, TransactionGap):
                self._last = self._since = one.until_zxid
                if one.is_restore:
                    self._new, self._old = {}, {}
                continue
            self._last = one.zxid
            for write in one.writes:
                path = write.path[len(chroot) :] or "/"
                self._new.setdefault(path, []).append((one.zxid, write.kind, one.session))
            self._count += len(one.writes)
        if self._count > _REMEMBERED:
            self._old, self._new, self._count = self._new, {}, 0

    def sign(self, change: Change) -> Change:
        """The same change with its author. For a deletion this also gives the exact zxid."""
        zxid = parse_hex(change.zxid)
        if change.kind in ("children", "gap") or not zxid or zxid > self._last:
            return change
        made = [*self._old.get(change.path, ()), *self._new.get(change.path, ())]
        exact = [one for one in made if one[0] == zxid]
        if not exact and not change.certain:
            exact = [one for one in made if self._since < one[0] < zxid and one[1] == change.kind]
        if not exact:
            return change
        found, _, session = exact[-1]
        # Servers themselves delete containers and znodes whose TTL is over.
        author = format_hex(session) if session else ""
        return msgspec.structs.replace(change, zxid=format_hex(found), certain=True, session=author)


def limit(topic: Topic) -> int:
    """How many changes it has at most. Raises `BadTopic`."""
    return topics.get_int_parameter(topic, "limit", 200, 1, 1_000)


def value(topic: Topic, log: LogReader, tree: TreeReader, authors: Authors, holder: Callable[[int], str]) -> Changes:
    """``holder`` names the owner of a session, '' where that is not known. Raises `BadTopic`."""
    most, under = limit(topic), topic.parameters.get("prefix", "/")
    latest = log.latest(most, under)
    missing = min(most, FILLED) - len(latest)
    earlier = _earlier(tree, under, {change.path for change in latest}, missing) if missing > 0 else []
    named = (
        msgspec.structs.replace(
            change, owner_name=holder(parse_hex(change.owner)), session_name=holder(parse_hex(change.session))
        )
        if change.owner or change.session
        else change
        for change in map(authors.sign, latest)
    )
    changes = {str(change.id): change for change in named}
    return Changes(changes, log.last, log.writes, earlier, authors.problem)


def _earlier(tree: TreeReader, under: str, seen: set[str], most: int) -> list[Change]:
    """When znodes were set last of which no change was ``seen``."""
    if len(tree) > _SMALL:
        return []
    set_at = (
        (mzxid_of(packed), path, packed)
        for parent in tree.parents()
        if prefixes.covers(under, parent) and not prefixes.covers("/zookeeper", parent)
        for name, packed in tree.children(parent).items()
        if (path := join(parent, name)) not in seen
    )
    return [
        Change(
            0,
            znode.mtime,
            "data" if znode.mzxid != znode.czxid else "created",
            path,
            format_hex(mzxid),
            version=znode.version,
        )
        for mzxid, path, packed in nlargest(most, set_at)
        if mzxid and (znode := unpack(packed))  # of one that may not be read nothing is known
    ]
