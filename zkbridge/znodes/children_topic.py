"""Topic ``children``: some of the children of a znode. Pure."""

from __future__ import annotations

from bisect import bisect_left, insort
from collections import OrderedDict, deque
from collections.abc import Callable, Sequence
from typing import Any

import msgspec

from zkbridge.applications.detector import Finder
from zkbridge.mirror.tree import LogReader, TreeReader
from zkbridge.model.observations import format_hex, parse_hex
from zkbridge.model.znode import PackedZnode, czxid_of, displayed_kind, join, length_of, name_of, parent_of
from zkbridge.protocol import topics
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.topics import Topic
from zkbridge.protocol.znodes import Change, Children, DeletedChild, Row, get_sequence_number

FADE = 10_000
_MOST = 2_000
_MOST_OF_ONE = 50


class RecentlyDeleted:
    """Children that were deleted within the last ten seconds. They are shown struck through."""

    def __init__(self) -> None:
        self._by_parent: dict[str, dict[str, DeletedChild]] = {}
        self._queue: deque[tuple[Ms, str, str]] = deque()

    def add(self, parent: str, ghost: DeletedChild) -> None:
        kept = self._by_parent.setdefault(parent, {})
        if len(self._queue) >= _MOST or len(kept) >= _MOST_OF_ONE:
            return
        kept[ghost.name] = ghost
        self._queue.append((ghost.at, parent, ghost.name))

    def drop(self, parent: str, name: str) -> None:
        """It was created again."""
        self._by_parent.get(parent, {}).pop(name, None)

    def fade(self, now: Ms) -> set[str]:
        """Remove znodes that are older than `FADE`. Returns their parents."""
        faded: set[str] = set()
        while self._queue and now - self._queue[0][0] >= FADE:
            at, parent, name = self._queue.popleft()
            kept = self._by_parent.get(parent, {})
            if name in kept and kept[name].at == at:
                del kept[name]
                faded.add(parent)
            if not kept:
                self._by_parent.pop(parent, None)
        return faded

    def of(self, parent: str) -> dict[str, DeletedChild]:
        return dict(self._by_parent.get(parent, {}))


ORDERS = ("name", "number", "newest", "size")
_KEPT = 32
_UNNUMBERED = 1 << 32
"""Above every number that a name can end in."""

Key = str | tuple[int, str]
"""Sorts in the requested order, and then by name."""


def numbered(name: str) -> Key:
    """Sorts by the numbers at the end of names, and puts names without one last."""
    number = get_sequence_number(name)
    return (_UNNUMBERED if number is None else number, name)


def _key(order: str, name: str, packed: PackedZnode) -> Key:
    if order == "number":
        return numbered(name)
    if order == "newest":
        return (-czxid_of(packed), name)
    if order == "size":
        return (-length_of(packed), name)
    return name


def _name(key: Key) -> str:
    return key if isinstance(key, str) else key[1]


class SortedList:
    """The children of one parent in one order, if their names contain ``wanted``.

    They are sorted once. After that each change of a child costs a bisection, also with 100,000 children.
    """

    def __init__(self, tree: TreeReader, path: str, order: str, wanted: str) -> None:
        self._tree, self._path, self._order, self._wanted = tree, path, order, wanted
        self._keys: list[Any] = []
        self._key_of: dict[str, Key] = {}
        self._pending: set[str] | None = None

    def touch(self, name: str) -> None:
        """A child was created, deleted or changed. Nothing is computed until somebody asks."""
        if self._pending is not None:
            self._pending.add(name)

    @property
    def total(self) -> int:
        self._settle()
        return len(self._keys)

    def window(self, offset: int, limit: int) -> list[str]:
        self._settle()
        return [_name(key) for key in self._keys[offset : offset + limit]]

    def _settle(self) -> None:
        if self._pending is None or len(self._pending) > 1000 + len(self._keys) // 20:
            self._rebuild()
            return
        children = self._tree.children(self._path)
        for name in self._pending:
            old = self._key_of.pop(name, None)
            if old is not None:
                del self._keys[bisect_left(self._keys, old)]
            packed = children.get(name) if self._wanted in name else None
            if packed is not None:
                self._key_of[name] = key = _key(self._order, name, packed)
                insort(self._keys, key)
        self._pending.clear()

    def _rebuild(self) -> None:
        order, wanted, children = self._order, self._wanted, self._tree.children(self._path)
        if order == "name":  # the first look at every parent, and each name is its own key
            self._keys = sorted(name for name in children if wanted in name) if wanted else sorted(children)
            self._key_of = dict(zip(self._keys, self._keys, strict=True))
        else:
            self._key_of = {name: _key(order, name, packed) for name, packed in children.items() if wanted in name}
            self._keys = sorted(self._key_of.values())
        self._pending = set()


class SortedLists:
    """The lists that were used recently."""

    def __init__(self, tree: TreeReader) -> None:
        self._tree = tree
        self._kept: OrderedDict[tuple[str, str, str], SortedList] = OrderedDict()

    def get(self, path: str, order: str, wanted: str) -> SortedList:
        key = (path, order, wanted)
        found = self._kept.get(key)
        if found is None:
            self._kept[key] = found = SortedList(self._tree, path, order, wanted)
            while len(self._kept) > _KEPT:
                self._kept.popitem(last=False)
        self._kept.move_to_end(key)
        return found

    def touch(self, parent: str, name: str) -> None:
        for (path, _, _), found in self._kept.items():
            if path == parent:
                found.touch(name)

    def forget(self) -> None:
        """The whole tree was read again."""
        self._kept.clear()


_SHOWN = ("created", "data", "children")


class Window(msgspec.Struct, frozen=True):
    """The part of the children that a topic has."""

    path: Path
    offset: int
    limit: int
    order: str
    wanted: str
    """A part of their names."""


def window(topic: Topic) -> Window:
    """Raises `BadTopic`."""
    return Window(
        topic.parameters["path"],
        topics.get_int_parameter(topic, "offset", 0, 0, 10_000_000),
        topics.get_int_parameter(topic, "limit", 200, 1, 500),
        topics.get_choice_parameter(topic, "order", ORDERS),
        topic.parameters.get("filter", ""),
    )


class ChildrenTopic:
    """Keeps the lists, and makes the values. ``holder`` gives the name of the node that owns a session, or ''."""

    def __init__(self, tree: TreeReader, log: LogReader, finder: Finder, holder: Callable[[int], str]) -> None:
        self._tree, self._log, self._finder, self._holder = tree, log, finder, holder
        self._ghosts, self._sorted = RecentlyDeleted(), SortedLists(tree)

    def changed(self, change: Change) -> None:
        path, parent, name = change.path, parent_of(change.path), name_of(change.path)
        self._sorted.touch(parent, name)
        if change.kind == "created":
            self._ghosts.drop(parent, name)
        elif change.kind == "deleted" and self._tree.get(path) is None and not change.inferred:
            kind = "ephemeral" if change.owner else "unknown"
            owner = parse_hex(change.owner)
            ghost = DeletedChild(name, kind, change.at, self._holder(owner) if owner else "")  # type: ignore[arg-type]
            self._ghosts.add(parent, ghost)

    def forget(self) -> None:
        """The whole tree was read again."""
        self._sorted.forget()

    def forget_deleted(self) -> None:
        self._ghosts = RecentlyDeleted()

    def fade(self, now: Ms) -> list[str]:
        """The parents of children that were deleted long enough ago."""
        return list(self._ghosts.fade(now))

    def value(self, topic: Topic) -> Children:
        """Raises `BadTopic`."""
        asked = window(topic)
        found = self._sorted.get(asked.path, asked.order, asked.wanted)
        return self.shown(asked, found.window(asked.offset, asked.limit), found.total)

    def shown(self, asked: Window, names: Sequence[str], total: int) -> Children:
        """The value with these children, of ``total`` ones."""
        path = asked.path
        gone = {name: ghost for name, ghost in self._ghosts.of(path).items() if asked.wanted in name}
        parent = self._tree.get(path)
        if parent is None:
            return Children(path, False, 0, asked.offset, [], {}, gone)
        unlisted = max(0, parent.num_children - len(self._tree.names(path))) if parent.is_unreadable else 0
        group = self._finder.of(path)
        leader = group.leader if group is not None else ""
        rows: dict[str, Row] = {}
        for name in names:
            child = join(path, name)
            znode = self._tree.get(child)
            if znode is None:
                continue
            touched = self._log.touched(child)
            changed = touched if touched is not None and touched[1] in _SHOWN else None
            ephemeral = znode.kind == "ephemeral"
            rows[name] = Row(
                name=name,
                kind=displayed_kind(znode, self._tree.kinds),
                children=znode.num_children,
                size=znode.data_length,
                version=znode.version,
                czxid=format_hex(znode.czxid),
                sequential=get_sequence_number(name) is not None,
                owner=format_hex(znode.owner) if ephemeral else "",
                owner_name=self._holder(znode.owner) if ephemeral else "",
                is_leader=child == leader,
                changed_at=changed[0] if changed else None,
                change=changed[1] if changed else "",  # type: ignore[arg-type]
                locked=znode.is_unreadable,
            )
        names = [name for name in names if name in rows]
        return Children(path, True, total, asked.offset, names, rows, gone, unlisted)
