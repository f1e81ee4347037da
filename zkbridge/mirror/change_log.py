"""The change log: the changes of the tree, numbered without gaps. Pure.

`ChangeLog` keeps the latest entries. `zkbridge.mirror.reconcile` decides which entries to add.
"""

from __future__ import annotations

from collections import OrderedDict, deque
from collections.abc import Callable
from itertools import islice
from typing import Literal

import msgspec

from zkbridge.model.observations import format_hex
from zkbridge.model.znode import parent_of
from zkbridge.protocol.base import Ms
from zkbridge.protocol.znodes import Change

ChangeKind = Literal["created", "data", "deleted", "children", "acl", "gap"]

KEPT = 5_000
"""Entries in the log."""

TOUCHED = 50_000
"""Paths whose last change is kept, for lists of znodes."""


class Entry(msgspec.Struct):
    """A change that has no number yet. Numbers are ZooKeeper's integers; 0 means "not known"."""

    kind: ChangeKind
    path: str
    at: Ms
    zxid: int = 0
    sure: bool = True
    version: int | None = None
    writes: int = 1
    owner: int = 0
    found: bool = False
    lost: float | None = None
    until: int = 0
    held: bool = False


class ChangeLog:
    """Keeps the last `KEPT` changes, and when each of the last `TOUCHED` paths changed. ``last`` and ``writes``: how
    many changes and writes there were before."""

    def __init__(self, kept: int = KEPT, touched: int = TOUCHED, last: int = 0, writes: int = 0) -> None:
        self._ring: deque[Change] = deque(maxlen=kept)
        self._touched: OrderedDict[str, tuple[Ms, str]] = OrderedDict()
        self._most = touched
        self._last = last
        self._writes = writes
        self._last_at: Ms | None = None

    @property
    def last(self) -> int:
        """The number of the latest change; 0 before the first."""
        return self._last

    @property
    def writes(self) -> int:
        """The number of writes in all changes so far."""
        return self._writes

    def append(self, entry: Entry) -> Change:
        self._last += 1
        self._writes += entry.writes if entry.kind != "gap" else 0
        change = Change(
            id=self._last,
            at=entry.at,
            kind=entry.kind,
            path=entry.path,
            zxid=format_hex(entry.zxid) if entry.zxid else "",
            certain=entry.sure,
            version=entry.version,
            writes=entry.writes,
            owner=format_hex(entry.owner) if entry.owner else "",
            delta=None if self._last_at is None else max(0.0, entry.at - self._last_at),
            inferred=entry.found,
            gap_ms=entry.lost,
            until=format_hex(entry.until) if entry.until else "",
            overloaded=entry.held,
        )
        self._last_at = entry.at
        self._ring.append(change)
        self._touch(entry)
        return change

    def latest(self, limit: int = 200, under: str = "/") -> list[Change]:
        """The last ``limit`` changes at or below ``under``, oldest first. Gaps are always included."""
        prefix = under if under == "/" else under + "/"
        matching = (c for c in reversed(self._ring) if c.kind == "gap" or c.path == under or c.path.startswith(prefix))
        return list(islice(matching, limit))[::-1]

    def retain(self, is_visible: Callable[[str], bool]) -> None:
        """Drop the entries of paths that may no longer be shown."""
        self._ring = deque((change for change in self._ring if is_visible(change.path)), self._ring.maxlen)

    def touched(self, path: str) -> tuple[Ms, str] | None:
        """When ``path`` last changed, and how ('created', 'data' or 'children'), if that is known. When a child is
        created or deleted, its parent has a change of kind 'children'."""
        return self._touched.get(path)

    def _touch(self, entry: Entry) -> None:
        if entry.kind == "deleted":
            self._touched.pop(entry.path, None)
        if entry.found:
            return  # nobody knows when it happened
        if entry.kind in ("created", "data", "children"):
            self._remember(entry.path, entry.at, entry.kind)
        if entry.kind in ("created", "deleted") and entry.path != "/":
            parent = parent_of(entry.path)
            before = self._touched.get(parent)
            if before is None or before[1] != "created" or entry.at - before[0] > 1_000:
                self._remember(parent, entry.at, "children")

    def _remember(self, path: str, at: Ms, how: str) -> None:
        self._touched[path] = (at, how)
        self._touched.move_to_end(path)
        if len(self._touched) > self._most:
            self._touched.popitem(last=False)
