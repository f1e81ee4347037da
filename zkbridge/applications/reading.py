"""What each declaration looked at, so that it is read again when that changes, and data that they need whole. Pure."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Collection, Mapping
from typing import Any

from zkbridge.applications.declarations import Look
from zkbridge.applications.decoding import JsonDecoder
from zkbridge.mirror.tree import TreeReader
from zkbridge.protocol.base import Ms

Reader = tuple[str, str]
"""Path of a system, and of the znode of it that is counted; '' for the system itself."""

CHANGED, UNCHANGED = 1_000, 60_000
"""ms after which the data of one znode are asked for again: when it has changed, and when they did not come."""

MOST_DATA = 64_000_000
"""Bytes of data that are kept whole. Where there is no room, the system that has most of them gives way."""

# Counts can be far larger than the compressed data they come from, and they stay in memory. Counts up to the first
# limit take about as much as the mirrored znode and are always kept. Larger ones are charged to the other two.
SMALL_COUNTS_BYTES = 1_500
MAX_TALLY_BYTES = 48_000_000
MAX_TOTAL_TALLY_BYTES = 96_000_000
# Declarations iterate over all keys whenever they are evaluated.
MAX_TALLY_KEYS = 50_000
_BYTES_PER_COUNT = 150


class Reading:
    """``held``: paths of znodes that sessions hold, by their parent; it may change."""

    def __init__(self, tree: TreeReader, held: Mapping[str, Collection[str]]) -> None:
        self._tree, self._held = tree, held
        self.decoder = JsonDecoder()
        self._whole: dict[str, tuple[int, bytes]] = {}
        self._sizes: Counter[str] = Counter()
        """Bytes that are kept whole for each system."""
        self._kept_for: dict[str, str] = {}
        self._seen: dict[str, dict[str, set[str]]] = {}
        """Paths that were looked at, by both parts of the reader."""
        self._readers: dict[str, set[Reader]] = {}
        self._lacks: dict[str, dict[str, set[str]]] = {}
        """Those of znodes whose data are lacking, in the same way."""
        self._missing: Counter[tuple[str, str]] = Counter()
        """The number of readers that wait for data, by znode and application."""
        self._asked: dict[str, tuple[Ms, int, str]] = {}
        """When data were asked for, after which transaction, and for which system."""

    def look(self, decode_budget_bytes: int) -> Look:
        return Look(self._tree, self._held, self._whole, self.decoder, decode_budget_bytes)

    def took(self, system: str, part: str, look: Look) -> None:
        """Remember what was looked at for a reader, instead of what it looked at before."""
        self._forget(system, part)
        # A znode that is counted is looked up by its mark anyhow.
        if seen := look.seen - {part}:
            self._seen.setdefault(system, {})[part] = seen
            for path in seen:
                self._readers.setdefault(path, set()).add((system, part))
        if look.lacks:
            self._lacks.setdefault(system, {})[part] = look.lacks
            self._missing.update((path, system) for path in look.lacks)

    def forget_parts(self, system: str) -> None:
        """Nothing of the system is counted any more."""
        for part in {*self._seen.get(system, ()), *self._lacks.get(system, ())} - {""}:
            self._forget(system, part)

    def _forget(self, system: str, part: str) -> None:
        for path in self._seen.get(system, {}).get(part, ()):
            readers = self._readers[path]
            readers.discard((system, part))
            if not readers:
                del self._readers[path]
        for path in self._lacks.get(system, {}).get(part, ()):
            self._missing[path, system] -= 1
            if not self._missing[path, system]:
                del self._missing[path, system]
        for known in (self._seen, self._lacks):
            if part in known.get(system, ()):
                del known[system][part]
                if not known[system]:
                    del known[system]

    def lacks(self, system: str) -> bool:
        """Whether data are lacking that a part of the system needs."""
        return any(part for part in self._lacks.get(system, ()))

    def restart(self) -> None:
        """The tree was read anew. Whole data are as good as before, where their znodes did not change."""
        for path in [*self._whole]:
            if self._tree.get(path) is None:
                self.drop(path)
        self._seen.clear()
        self._readers.clear()
        self._lacks.clear()
        self._missing.clear()

    def readers(self, path: str) -> list[Reader]:
        """Who looked at ``path``; with a '/' at its end, at the list of its children."""
        return [*self._readers.get(path, ())]

    def listed(self, system: str) -> int:
        """How many children there are to go through when the system is read again."""
        seen = self._seen.get(system, {}).get("", ())
        return sum(len(self._tree.names(path[:-1] or "/")) for path in seen if path.endswith("/"))

    def wanted(self, now: Ms, most: int) -> list[str]:
        """Paths of znodes whose data are to be read whole now. `arrived` must follow, or nothing."""
        found: list[str] = []
        for path, system in self._missing:
            if len(found) >= most:
                break
            znode = self._tree.get(path)
            if znode is None or znode.is_unreadable:
                continue
            asked, mzxid, _ = self._asked.get(path, (-math.inf, 0, ""))
            if now - asked >= (UNCHANGED if mzxid == znode.mzxid else CHANGED):
                self._asked[path] = now, znode.mzxid, system
                found.append(path)
        return found

    def arrived(self, path: str, mzxid: int, data: bytes) -> None:
        """Data were read, as the transaction ``mzxid`` left them."""
        self.drop(path)
        system = self._asked[path][2] if path in self._asked else ""
        while self._sizes.total() + len(data) > MOST_DATA:
            largest = max(self._sizes, key=self._sizes.__getitem__, default=system)
            if self._sizes[largest] <= self._sizes[system] + len(data):
                return
            self.drop(next(one for one, kept_for in self._kept_for.items() if kept_for == largest))
        self._whole[path], self._kept_for[path] = (mzxid, data), system
        self._sizes[system] += len(data)

    def drop(self, path: str) -> None:
        """The znode is gone, or its data are others."""
        if path in self._whole:
            system = self._kept_for.pop(path)
            self._sizes[system] -= len(self._whole.pop(path)[1])
            if not self._sizes[system]:
                del self._sizes[system]
        if path in self._asked and self._tree.get(path) is None:
            del self._asked[path]


def estimate_charge_bytes(counts: Mapping[Any, int]) -> int:
    """Estimate the memory that one znode's counts retain, or return 0 if they are small."""
    size_bytes = len(repr(counts)) + _BYTES_PER_COUNT * len(counts)
    return size_bytes if size_bytes > SMALL_COUNTS_BYTES else 0


class Tally:
    """Very many znodes of one system, each counted by itself, and what they come to."""

    def __init__(self) -> None:
        self.sums: Counter[Any] = Counter()
        self.parts: dict[str, Mapping[Any, int]] = {}
        self.failed: set[str] = set()
        """Those that the declaration could not count."""
        self.rejected: set[str] = set()
        """Znodes whose data is malformed or exceeds a limit."""
        self.charged_bytes = 0

    def has_capacity(self, counts: Mapping[Any, int], size_bytes: int) -> bool:
        new_keys = sum(key not in self.sums for key in counts)
        return len(self.sums) + new_keys <= MAX_TALLY_KEYS and self.charged_bytes + size_bytes <= MAX_TALLY_BYTES

    def put(self, part: str, counted: Mapping[Any, int]) -> bool:
        """Count one anew; an empty mapping forgets it. True where that makes a difference."""
        before = self.parts.pop(part, {})
        if counted:
            self.parts[part] = counted
        if before == counted:
            return False
        self.charged_bytes += estimate_charge_bytes(counted) - estimate_charge_bytes(before)
        for key, number in before.items():
            self.sums[key] -= number
        for key, number in counted.items():
            self.sums[key] += number
        for key in before.keys() | counted.keys():
            if not self.sums[key]:
                del self.sums[key]
        return True
