"""The change log as a client receives it, for each run of the bridge. Missing entries are requested."""

from __future__ import annotations

from typing import Any, Protocol

from zkbridge.protocol.topics import format_topic


class Subscriber(Protocol):
    topics: list[str]

    async def subscribe(self, topic: str) -> None: ...
    async def unsubscribe(self, topic: str) -> None: ...


class Run:
    """The changes of one run of the bridge. ``ended``: it was killed, so its last entries may not have been sent."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.ended = False
        self.entries: dict[int, dict[str, Any]] = {}

    def mark_killed(self, was_backfilling: bool) -> None:
        """Mark the run as killed. If missing entries were still being fetched, truncate the log at the first."""
        self.ended = True
        missing = self.missing()
        if was_backfilling and missing:
            self.entries = {number: entry for number, entry in self.entries.items() if number < missing[0]}

    @property
    def last(self) -> int:
        return max(self.entries, default=0)

    def missing(self) -> list[int]:
        return [number for number in range(1, self.last + 1) if number not in self.entries]


class Logbook:
    """Collect the change log. If the latest 1,000 entries leave a hole, request those of each path in ``parts``."""

    FULL_TOPIC = format_topic("changes", limit=1_000)

    def __init__(self, parts: list[str]) -> None:
        self.runs: list[Run] = []
        self.violations: list[str] = []
        self._parts = [format_topic("changes", limit=1_000, prefix=path) for path in parts]
        self._requested: set[str] = set()
        self._has_hole = False

    def begin(self, name: str) -> None:
        """The bridge was started or restarted."""
        if self.runs:
            self.runs[-1].mark_killed(was_backfilling=not self.is_complete)
        self.runs.append(Run(name))
        self._requested.clear()
        self._has_hole = False

    def add(self, topic: str, changes: dict[str, dict[str, Any]], last: int) -> None:
        """Store the entries of a snapshot, or those that a patch has changed."""
        run = self.runs[-1]
        before = run.last
        new_ids = list[int]()
        for number, entry in sorted((int(key), entry) for key, entry in changes.items()):
            if entry["id"] != number:
                self.violations.append(f"D: change {number} calls itself {entry['id']}")
            if number not in run.entries:
                new_ids.append(number)
            elif not _is_same_change(run.entries[number], entry):
                self.violations.append(f"D: change {number} of run {run.name} was {run.entries[number]}, then {entry}")
            run.entries[number] = entry
        if topic == self.FULL_TOPIC:
            newest = max(map(int, changes), default=last)  # Another topic may have delivered it already.
            if new_ids and newest != last:
                self.violations.append(f"D: the newest change is {newest}, the topic says {last}")
            if new_ids and new_ids[0] > before + 1:
                self._has_hole = True
        else:
            self._requested.discard(topic)

    async def request_missing(self, page: Subscriber) -> None:
        """Request the missing entries, and end these subscriptions afterwards."""
        for topic in self._parts:
            if self._has_hole:
                self._requested.add(topic)
                await page.subscribe(topic)
            elif topic in page.topics and topic not in self._requested:
                await page.unsubscribe(topic)
        self._has_hole = False

    @property
    def is_complete(self) -> bool:
        return not self._has_hole and not self._requested


def _is_same_change(before: dict[str, Any], now: dict[str, Any]) -> bool:
    """Return whether the entries differ only in what the stream can add later: the author and an exact zxid."""
    mutable_fields = (
        {"session", "session_name"} if before.get("certain", True) else {"session", "session_name", "zxid", "certain"}
    )
    return all(before.get(key) == now.get(key) for key in {*before, *now} - mutable_fields)
