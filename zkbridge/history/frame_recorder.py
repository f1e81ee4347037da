"""Records the values of topics: what pages show, and would show.

In a lab every value that a page gets is recorded. Elsewhere each topic has at most one frame a second. Measurements
change all the time and tell little, so they come with the next other change, or after `HELD`.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from collections.abc import Callable, Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TypeVar
from urllib.parse import quote

import msgspec

from zkbridge.history.change_recorder import CODE, HINT, SHARE, Kept
from zkbridge.history.frame_store import Piece, Stretches
from zkbridge.history.time_series_store import UnusableFolder
from zkbridge.model.hidden import PathFilter
from zkbridge.model.znode import parent_of
from zkbridge.protocol.base import CommandError, Ms, Problem
from zkbridge.protocol.patch import Json, create_patch
from zkbridge.protocol.recording import EncodedSegment, Overview, ReadOverview, RecordedMark
from zkbridge.protocol.topics import Topic, parse_topic
from zkbridge.protocol.znodes import Change
from zkbridge.runtime.subscriptions import INTERVAL, Computed, Values

SESSIONS = "sessions?offset=0&limit=50"
"""What the page Sessions first asks for."""

TOPICS: tuple[str, ...] = (
    *("status", "ensemble", "servers", "lab", "diagram", "groups", "summary", "timeline", "workload", "alerts"),
    *("scenario", "classroom", SESSIONS),
)

NAMING_TOPICS = frozenset({"groups", "sessions"})
"""One of these changes whenever another znode becomes the source of a name."""

OTHERS = 12
"""Groups beside the main one whose stages are recorded. If there are more, none of these is. Fewer than
`zkbridge.overview.diagram_topic` remembers."""

SECOND = 1_000

HELD = 10_000
"""ms after which measurements are recorded, if nothing else has changed."""

MEASURED = frozenset(
    ("cpu", "memory", "free", "open_files", "received", "checked", "requests", "recent", "outstanding")
    + ("latency", "latency_min", "latency_max")
)
"""Fields with measurements, of all topics."""

COUNTED = MEASURED | frozenset(
    ("zxid", "behind", "rate", "rates", "znodes", "watches", "ephemerals", "data_size", "connections")
)
"""The same, outside a lab."""

HEARD = {"diagram": ("nodes", {"last_seen_at"}), "sessions": ("sessions", {"last_seen_at", "expires_at", "expiry"})}
"""Fields that are not recorded outside a lab: they are true for a second only. By topic, with the objects that have
them."""

PERIOD = 0.5
"""Seconds between two writes."""

STILL = 10_000
"""ms after which the disk is told that nothing has changed."""

AGAIN = 10.0
"""Seconds until the next attempt, if the disk could not be used."""

LARGEST = 500_000
"""Bytes of frames after which a stretch is over. If the first values of all topics are long, it is twice their size."""

START = 10_000
"""ms in which Zooscope may connect first. Until then hardly anything is known, and pages of the past would say that
there is nothing."""

SILENT = 5_000
"""ms without a look after which something may have been missed: the process stood still, or the machine slept."""

BACK = 1_000
"""ms by which the clock may be set back without a gap."""

T = TypeVar("T")

logger = logging.getLogger(__name__)

_encode = msgspec.json.Encoder().encode


class Recording:
    """`run` it. ``marks`` gives the marks since it was last called. ``tell`` is told why nothing can be recorded, and
    None when that is over. ``list_sources`` returns the znodes whose data or child names the topics show now."""

    def __init__(
        self,
        kept: Kept,
        values: Values,
        hidden: PathFilter,
        clock: Callable[[], Ms],
        tell: Callable[[Problem | None], None],
        marks: Callable[[Ms], Sequence[RecordedMark]] = lambda now: (),
        *,
        lab: bool,
        list_sources: Callable[[], Collection[str]] = tuple,
    ) -> None:
        self._kept, self._values, self._clock, self._tell, self._marks = kept, values, clock, tell, marks
        self._lab = lab
        self._list_sources = list_sources
        self._sources: set[str] = set()
        """The sources of the growing stretch."""
        self._new_sources: set[str] = set()
        self._protected: set[str] = set()
        """Znodes that have become unreadable, until the file knows that."""
        self._withholding = asyncio.Lock()
        self._pace = INTERVAL if lab else SECOND
        rules = _encode([sorted(hidden.hidden), sorted(hidden.redacted)]).decode()
        self._stretches = Stretches(Path(kept.folder) / "recording", int(kept.size * (1 - SHARE)), kept.days, rules)
        # Of its own: names of servers are looked up in the usual threads, where each may hang for many seconds.
        self._thread = ThreadPoolExecutor(1, "recording")
        self._topics = {key: parse_topic(key) for key in TOPICS}
        self._stamps: dict[str, int] = {}
        self._latest: dict[str, Json] = {}
        """What was recorded last of each topic."""
        self._written: dict[str, Ms] = {}
        """When that was."""
        self._known = 0
        """Until when everything is recorded; 0 if nothing is."""
        self._begin, self._first, self._follows = 0, False, False
        """Of the stretch that grows: whether its first piece is still to be written, and whether it follows the one
        before without a gap."""
        self._size = self._most = 0
        """Bytes of its frames, and how many it may have."""
        self._frames: list[bytes] = []
        self._changes: dict[int, int] = {}
        self._pieces: list[Piece] = []
        """What is to be written, except for these."""
        self._problem: Problem | None = None
        if lab and kept:
            values.computed = self._hear

    def on_changes(self, changes: Sequence[Change]) -> None:
        """The mirror has these changes."""
        if self._kept:
            self._new_sources.update(parent_of(change.path) for change in changes)
        for change in changes:
            if self._known and not change.inferred and change.kind not in ("gap", "children"):
                second = int(change.at) // SECOND * SECOND
                self._changes[second] = self._changes.get(second, 0) + change.writes

    def on_protected(self, paths: Collection[str]) -> None:
        """These znodes have become unreadable."""
        if self._kept:
            self._protected.update(paths)

    async def _withhold(self) -> None:
        """Withhold what was recorded of protected znodes. Raise `UnusableFolder`."""
        async with self._withholding:
            if not self._protected:
                return
            paths = set(self._protected)
            await self._write()
            was_recorded = await self._apart(self._stretches.withhold, paths)
            self._protected -= paths
            if was_recorded and self._begin:
                # The next stretch must not start from the values that were recorded last.
                self._latest.clear()
                self._stamps.clear()
                self._most = -1
                await self._record_topics()

    async def read(self, at: Ms) -> EncodedSegment:
        """The stretch that has this moment; or else the first one after it, or the last one. Raise `CommandError`."""
        if self._known and at > self._known - PERIOD * 1000:
            with contextlib.suppress(UnusableFolder):
                await self._write()
        found = await self._asked(self._stretches.read, at)
        if found is None:
            raise CommandError(CODE, "Nothing has been recorded yet.", "Try again in a few seconds.")
        return found

    async def overview(self, wanted: ReadOverview) -> Overview:
        """Raise `CommandError`. Each page asks for it, so a Zooscope that records nothing answers too."""
        now = self._clock()
        if not self._kept:
            return Overview(now, now, [0] * wanted.parts, [], [], enabled=False)
        return await self._asked(self._stretches.overview, wanted, now)

    async def _asked(self, work: Callable[..., T], *arguments: object) -> T:
        if not self._kept:
            raise CommandError(
                "no-recording", "Recording is disabled.", "An administrator can enable it with 'history_size_mb'."
            )
        try:
            await self._withhold()
            return await self._apart(work, *arguments)
        except UnusableFolder as unusable:
            raise CommandError(CODE, f"The recording cannot be read: {unusable}.", HINT) from None

    def _apart(self, work: Callable[..., T], *arguments: object) -> asyncio.Future[T]:
        return asyncio.get_running_loop().run_in_executor(self._thread, work, *arguments)

    async def run(self) -> None:
        """Record until cancelled. What cannot be recorded is told, and tried again."""
        while self._kept:
            try:
                await self._record()
            except UnusableFolder as unusable:
                self._fail(str(unusable))
            except Exception:
                logger.exception("the recording failed")
                self._fail("see the Zooscope log")
            finally:
                self._known = 0
            await asyncio.sleep(AGAIN)
        await asyncio.Event().wait()

    async def _record(self) -> None:
        self._stamps, self._latest, self._pieces, self._begin = {}, {}, [], 0
        started = written = self._clock()
        try:
            while True:
                if not self._begin and self._is_connecting() and 0 <= self._clock() - started < START:
                    await asyncio.sleep(self._pace / 1000)
                    continue
                await self._look()
                waits = self._frames or self._changes or self._clock() - written > STILL
                if waits and not 0 <= self._clock() - written < PERIOD * 1000:
                    await self._write()
                    written = self._clock()
                await asyncio.sleep(self._pace / 1000)
        except asyncio.CancelledError:
            self._thread.submit(self._end, self._taken())
            raise

    def _is_connecting(self) -> bool:
        status: Json = self._values.latest(self._topics["status"], self._clock()).json
        return status.get("state") == "connecting"

    async def _write(self) -> None:
        """Raise `UnusableFolder`. A new stretch begins then."""
        try:
            await self._apart(self._stretches.add, self._taken())
        except UnusableFolder:
            self._begin, self._frames, self._pieces = 0, [], []
            raise
        if self._problem is not None:
            logger.info("time travel recording resumed")
            self._problem = None
            self._tell(None)

    def _end(self, pieces: Sequence[Piece]) -> None:
        with contextlib.suppress(UnusableFolder):
            self._stretches.add(pieces)
        self._stretches.close()

    def _fail(self, why: str) -> None:
        words = f"Time travel data is not being recorded: {why}."
        if self._problem is None or self._problem.message != words:
            logger.warning("cannot record time travel data: %s", why)
            self._problem = Problem(CODE, words, HINT)
            self._tell(self._problem)

    # What is new

    async def _look(self) -> None:
        await self._withhold()
        await self._record_topics()

    async def _record_topics(self) -> None:
        """Compute what may have changed."""
        self._turn(int(self._clock()))
        for topic in list(self._topics.values()):
            stamp = self._values.stamp(topic)
            if self._stamps.get(topic.key) == stamp:
                continue
            began = time.thread_time()
            now = self._clock()
            self._stamps[topic.key] = stamp
            self._take(topic, self._values.latest(topic, now), now)
            await asyncio.sleep(time.thread_time() - began)  # half of the time is for all else that the bridge does

    def _follow(self) -> None:
        """Record the stages of the groups that there are, and in a lab their timelines. Those of the main one have no
        parameter."""
        if "groups" not in self._latest or "diagram" not in self._latest:
            return
        others = self._latest["groups"]["groups"].keys() - {self._latest["diagram"].get("group")}
        if len(others) > OTHERS:
            others = set()
        # As browsers spell it.
        names = ("diagram", "timeline") if self._lab else ("diagram",)
        wanted = {*TOPICS, *(f"{name}?group=" + quote(path, safe="!*'()") for name in names for path in others)}
        if wanted != self._topics.keys():
            for key in self._topics.keys() - wanted:
                self._values.forget(self._topics.pop(key))
                self._latest.pop(key, None)
                self._stamps.pop(key, None)
            self._topics |= {key: parse_topic(key) for key in wanted - self._topics.keys()}

    def _hear(self, topic: Topic, computed: Computed, now: Ms) -> None:
        """Pages get this."""
        try:
            self._take(topic, computed, now)
        except Exception:
            logger.exception("Cannot record topic %s", topic.key[:200])

    def _take(self, topic: Topic, computed: Computed, now: Ms) -> None:
        """This is the value of a topic ``now``."""
        value = computed.json
        if not self._known or topic.key not in self._topics or computed.trouble is not None:
            return
        if not self._lab and topic.name in HEARD:
            value = _without(value, *HEARD[topic.name])
        before = self._latest.get(topic.key)
        patch = create_patch(before, value) if before is not None else value
        if before is not None:
            soon = 0 <= now - self._written[topic.key] < HELD
            if not patch or (soon and not _tells(before, patch, MEASURED if self._lab else COUNTED)):
                return
        self._turn(int(now))
        self._latest[topic.key], self._written[topic.key] = value, now
        if topic.name in NAMING_TOPICS:
            self._new_sources.update(self._list_sources())
        self._add(topic.key, "patch" if before is not None else "data", patch)
        if topic.key in ("groups", "diagram"):
            self._follow()

    def _turn(self, now: int) -> None:
        """Time has passed. Begin a new stretch if the last one is long, or if something was missed."""
        missed = not self._begin or not self._known - BACK <= now <= self._known + SILENT
        if missed or self._size > self._most:
            if self._begin:
                self._pieces.append(self._piece())
            self._known = now if missed else max(self._known, now)
            self._begin, self._first, self._follows, self._size = self._known, True, not missed, 0
            self._sources.clear()
            self._new_sources.update(self._list_sources())
            for key, value in self._latest.items():
                self._add(key, "data", value)
            self._most = max(LARGEST, 3 * self._size)
        self._known = max(self._known, now)

    def _add(self, key: str, what: str, value: Json) -> None:
        frame = _encode({"at": self._known, "topic": key, what: value})
        self._frames.append(frame)
        self._size += len(frame)

    def _taken(self) -> list[Piece]:
        """What is to be written."""
        pieces, self._pieces = [*self._pieces, *([self._piece()] if self._begin else [])], []
        return pieces

    def _piece(self) -> Piece:
        """What came since this was last called."""
        frames, self._frames = b",".join(self._frames), []
        changes, self._changes = self._changes, {}
        first, self._first = self._first, False
        sources = self._new_sources - self._sources
        self._sources |= sources
        self._new_sources = set()
        marks = self._marks(self._clock())
        return Piece(self._begin, self._known, frames, first, self._follows, changes, marks, sources)


def _without(value: Json, objects: str, fields: Collection[str]) -> Json:
    """``value`` without these ``fields`` of its ``objects``."""
    known = {
        ident: {field: one for field, one in known.items() if field not in fields}
        for ident, known in value[objects].items()
    }
    return {**value, objects: known}


def _tells(before: Json, patch: Json, measured: Collection[str]) -> bool:
    """Whether anything else has changed than what is ``measured``."""
    return any(
        field not in before or _tells(before[field], change, measured)
        if isinstance(change, dict)
        else field not in measured
        for field, change in patch.items()
    )
