"""The change log as a client receives it, for each run of the bridge. Missing entries are requested."""

from __future__ import annotations

from typing import Any, Protocol

from zkbridge.protocol.topics import format_topic


class Asking(Protocol):
    topics: list[str]

    async def subscribe(self, topic: str) -> None: ...
    async def unsubscribe(self, topic: str) -> None: ...


class Run:
    """The changes of one run of the bridge. ``ended``: it was killed, so its last entries may not have been sent."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.ended = False
        self.entries: dict[int, dict[str, Any]] = {}

    def end(self, asked: bool) -> None:
        """The bridge was killed. ``asked``: missing entries had been requested but had not come. Then the log counts
        only up to the first of these."""
        self.ended = True
        missing = self.missing()
        if asked and missing:
            self.entries = {number: entry for number, entry in self.entries.items() if number < missing[0]}

    @property
    def last(self) -> int:
        return max(self.entries, default=0)

    def missing(self) -> list[int]:
        return [number for number in range(1, self.last + 1) if number not in self.entries]


class Logbook:
    """``parts``: paths that together contain everything that changes. If the latest 1,000 entries leave a gap, the
    entries of each path are requested."""

    WHOLE = format_topic("changes", limit=1_000)

    def __init__(self, parts: list[str]) -> None:
        self.runs: list[Run] = []
        self.wrong: list[str] = []
        self._parts = [format_topic("changes", limit=1_000, prefix=path) for path in parts]
        self._asked: set[str] = set()
        self._hole = False

    def begin(self, name: str) -> None:
        """The bridge was started or restarted."""
        if self.runs:
            self.runs[-1].end(asked=not self.filled)
        self.runs.append(Run(name))
        self._asked.clear()
        self._hole = False

    def take(self, topic: str, changes: dict[str, dict[str, Any]], last: int) -> None:
        """Store the entries of a snapshot, or those that a patch has changed."""
        run = self.runs[-1]
        before = run.last
        fresh = list[int]()
        for number, entry in sorted((int(key), entry) for key, entry in changes.items()):
            if entry["id"] != number:
                self.wrong.append(f"D: change {number} calls itself {entry['id']}")
            if number not in run.entries:
                fresh.append(number)
            elif not _are_one(run.entries[number], entry):
                self.wrong.append(f"D: change {number} of run {run.name} was {run.entries[number]}, then {entry}")
            run.entries[number] = entry
        if topic == self.WHOLE:
            newest = max(map(int, changes), default=last)  # another topic may have told it before
            if fresh and newest != last:
                self.wrong.append(f"D: the newest change is {newest}, the topic says {last}")
            if fresh and fresh[0] > before + 1:
                self._hole = True
        else:
            self._asked.discard(topic)

    async def fill(self, page: Asking) -> None:
        """Request the missing entries, and end these subscriptions afterwards."""
        for topic in self._parts:
            if self._hole:
                self._asked.add(topic)
                await page.subscribe(topic)
            elif topic in page.topics and topic not in self._asked:
                await page.unsubscribe(topic)
        self._hole = False

    @property
    def filled(self) -> bool:
        return not self._hole and not self._asked


def _are_one(before: dict[str, Any], now: dict[str, Any]) -> bool:
    """Whether only the author is new, whom the leader may tell later, and with it the exact zxid of a deletion."""
    told = (
        {"session", "session_name"} if before.get("certain", True) else {"session", "session_name", "zxid", "certain"}
    )
    return all(before.get(key) == now.get(key) for key in {*before, *now} - told)
