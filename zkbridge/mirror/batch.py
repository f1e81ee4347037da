"""A batch of znodes to read again, and the answers. Pure."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from zkbridge.mirror.walk import AIM, MOST_CHARACTERS, MOST_PATHS, NO_AUTH, OVERHEAD, PER_NAME
from zkbridge.model.observations import WatchEvent
from zkbridge.model.znode import STAT, PackedZnode, Znode, parent_of, unpack

UNKNOWN = 10_000
"""Bytes that a new znode is assumed to have."""

# Limits the complete values that a batch retains for the history, which fetches the others again.
MAX_COMPLETE_BYTES = 32_000_000


class Batch:
    """Answers ``events``: ``paths`` are znodes to read, and ``lists`` are znodes whose children to list."""

    def __init__(
        self,
        events: Sequence[WatchEvent],
        paths: Sequence[str],
        lists: Sequence[str],
        *,
        self_check: bool = False,
        then: Sequence[Callable[[], None]] = (),
    ) -> None:
        self.events = events
        self.paths = list(dict.fromkeys(paths))
        self.lists = list(lists)
        self.self_check = self_check
        """Whether it only compares znodes of which no change is known."""
        self.then = then
        """Functions to call when the tree has what was read."""
        self.states: dict[str, PackedZnode | None] = {}
        """The packed znodes that were read. None if there is no such znode."""
        self.complete: dict[str, PackedZnode] = {}
        """The complete form of znodes whose values are truncated in `states`."""
        self._complete_bytes = 0
        self.locks: set[str] = set()
        self.names: dict[str, list[str]] = {}
        self._asked = self._at = 0

    def part(self, get: Callable[[str], Znode | None], prefix: int = 0) -> tuple[list[str], list[str]] | None:
        """The next request, with a reply of about `AIM` bytes: paths to read, and paths to list. None if everything has
        been requested. ``get`` gives a znode from the tree. ``prefix``: characters that are added to each path."""
        part: tuple[list[str], list[str]] = ([], [])
        budget, room, count = AIM, MOST_CHARACTERS, 0
        while self._at < len(self.lists) + len(self.paths) and count < MOST_PATHS:
            listed = self._at < len(self.lists)
            path = self.lists[self._at] if listed else self.paths[self._at - len(self.lists)]
            znode = get(path)
            weight = OVERHEAD + UNKNOWN if znode is None else OVERHEAD + znode.data_length
            if listed and znode is not None:
                weight = PER_NAME * znode.num_children
            if count and (weight > budget or len(path) + prefix > room):
                break
            part[listed].append(path)
            self._at, budget, room, count = self._at + 1, budget - weight, room - len(path) - prefix, count + 1
        self._asked += count > 0
        return part if count else None

    def took(self, data: Sequence[str], children: Sequence[str], results: Sequence[object]) -> list[str]:
        """Store one reply. Returns the paths that are locked, so that their Stat must be read."""
        self._asked -= 1
        locked: dict[str, None] = {}
        for path, result in zip(data, results, strict=False):
            if isinstance(result, bytes):
                self.states[path] = result
            elif result == NO_AUTH:
                locked[path] = None
            else:
                self.states[path] = None
        for path, result in zip(children, results[len(data) :], strict=True):
            if isinstance(result, list):
                self.names[path] = result
            elif result == NO_AUTH:  # the same permission is needed to read data and to list children
                locked[path] = None
            else:
                self.states[path] = None
        self._asked += len(locked)
        return list(locked)

    def truncate(self, paths: Sequence[str], preview_bytes: int) -> None:
        """Cut the values that were read for ``paths`` to the preview, and retain their complete form."""
        for path in paths:
            packed = self.states.get(path)
            if packed is None or len(packed) <= preview_bytes + STAT.size:
                continue
            self.states[path] = packed[:preview_bytes] + packed[-STAT.size :]
            if self._complete_bytes + len(packed) <= MAX_COMPLETE_BYTES:
                self.complete[path] = packed
                self._complete_bytes += len(packed)

    def locked(self, path: str, packed: PackedZnode | None) -> None:
        """Store the Stat of a locked znode; None if it no longer exists."""
        self._asked -= 1
        self.states[path] = packed
        if packed is not None:
            self.locks.add(path)

    @property
    def asked(self) -> int:
        """The number of answers that are still missing."""
        return self._asked

    @property
    def whole(self) -> bool:
        """Whether everything has been requested and answered."""
        return self._at == len(self.lists) + len(self.paths) and self._asked == 0

    def znodes(self) -> dict[str, Znode | None]:
        return {
            path: None if packed is None else unpack(packed, is_unreadable=path in self.locks)
            for path, packed in self.states.items()
        }


def affected(events: Iterable[WatchEvent]) -> dict[str, None]:
    """Paths to read again: those of the events, and the parents of znodes that were created or deleted."""
    touched: dict[str, None] = {}
    for event in events:
        if event.kind in ("created", "deleted"):
            touched[parent_of(event.path)] = None
        touched[event.path] = None
    return touched
