"""Checks all the time that each task of the workload is in exactly one place. Pure.

The mirror may see the two halves of a transaction at different times. So a task is wrong only if it stays wrong.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping

import msgspec

from zkbridge.model.workload import CompletedTasks, Span, decode_json, parse_task_number
from zkbridge.protocol.base import Ms
from zkbridge.protocol.workload import Violation

PATIENCE = 5_000
"""ms for which a task may seem to be nowhere, or in two places. The mirror needs less time to read a move."""

MOST = 20
"""Violations that are listed."""

_DONE, _TWICE = re.compile(rb'"done":(\d+)'), re.compile(rb'"twice":(\d+)')
_SPAN = re.compile(rb"\[(\d+),(\d+)\]")


class Places(msgspec.Struct):
    """The places of all tasks at one moment, by number. ``worked``: those of each worker. Tasks ``first`` to ``next`` -
    1 exist."""

    first: int
    next: int
    waiting: Collection[int]
    worked: Mapping[str, Collection[int]]
    kept: Collection[int]
    ledger: CompletedTasks
    known_to: int
    """The ledger is complete for numbers below this. The rest of it may be cut off."""


def numbers(names: Iterable[str]) -> set[int]:
    return {number for name in names if (number := parse_task_number(name)) is not None}


def read_ledger(data: bytes, whole: bool, beyond: int) -> tuple[CompletedTasks, int]:
    """The ledger, and up to where it can be believed; ``beyond`` where it is ``whole``. The tree keeps the beginning
    of long data only."""
    if whole:
        return decode_json(data, CompletedTasks), beyond
    done, twice = _DONE.search(data), _TWICE.search(data)
    spans: list[Span] = [(int(low), int(high)) for low, high in _SPAN.findall(data)]
    ledger = CompletedTasks(int(done.group(1)) if done else 0, int(twice.group(1)) if twice else 0, spans)
    return ledger, spans[-1][1] + 1 if spans else 0


def doubtful(places: Places) -> dict[tuple[int, str], None]:
    """Tasks that are nowhere or in two places, with the problem, lowest number first."""
    seen: set[int] = set()
    double: set[int] = set()
    for one in (places.waiting, *places.worked.values(), places.kept):
        double.update(seen.intersection(one))
        seen.update(one)
    double.update(number for number in seen if places.ledger.contains(number))
    lost = [number for low, high in _holes(places) for number in range(low, high + 1) if number not in seen]
    wrong = {(number, "double"): None for number in double} | {(number, "lost"): None for number in lost}
    return dict.fromkeys(sorted(wrong))


def _holes(places: Places) -> Iterable[Span]:
    """What was made and is not in the ledger, as far as that is known."""
    at, end = places.first, min(places.next, places.known_to)
    for low, high in places.ledger.spans:
        if at < min(low, end):
            yield at, min(low, end) - 1
        at = max(at, high + 1)
    if at < end:
        yield at, end - 1


class TaskCheck:
    """Remembers since when each doubtful task is in doubt."""

    def __init__(self) -> None:
        self._since: dict[tuple[int, str], Ms] = {}
        self._found: dict[tuple[int, str], Ms] = {}
        self.checked = 0

    def forget(self) -> None:
        """There was a gap, so moves during this time are not known to be wrong."""
        self._since.clear()

    def clear(self) -> None:
        """Another workload."""
        self.forget()
        self._found.clear()
        self.checked = 0

    def look(self, places: Places, now: Ms) -> None:
        """Call this about once a second while the tree is live."""
        doubts = doubtful(places)
        self._since = {doubt: self._since.get(doubt, now) for doubt in doubts}
        for doubt, since in self._since.items():
            if now - since >= PATIENCE:
                self._found.setdefault(doubt, now)
        unknown = max(0, places.next - max(places.first, places.known_to))
        self.checked = max(0, places.next - places.first - unknown - len(doubts))

    def twice(self, number: int, now: Ms) -> None:
        """A result was written that already existed."""
        self._found.setdefault((number, "twice"), now)

    @property
    def violated(self) -> int:
        return len(self._found)

    @property
    def violations(self) -> list[Violation]:
        first = sorted(self._found.items(), key=lambda item: item[1])[:MOST]
        return [Violation(task, what, at) for (task, what), at in first]  # type: ignore[arg-type]
