"""Keeps the topics that the pages of this web process show, and sends the same encoded frame to all of them."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from collections.abc import Awaitable, Callable, Collection, Sequence
from typing import Any, Protocol

import msgspec

from dashboard.accounts import viewers
from dashboard.core.sharing import Full, Person, Pool, Turns
from dashboard.live.bridge_connection import BridgeConnection, BridgeFrame, CallFailed
from dashboard.live.open_page import HubCounters, OpenPage
from zkbridge.protocol import CLI_COMMAND
from zkbridge.protocol.base import Message, Ms, Problem
from zkbridge.protocol.calls import ALLOWED, READS
from zkbridge.protocol.clusters import Cluster
from zkbridge.protocol.frames import (
    USER_QUOTA,
    ClusterCondition,
    ClusterTitle,
    Delta,
    ErrorFrame,
    Heartbeat,
    Hello,
    Limits,
    QuotaUsage,
    Snapshot,
)
from zkbridge.protocol.patch import Json, apply_patch
from zkbridge.protocol.topics import InvalidTopicError, parse_topic


class Watching(Protocol):
    """What the board needs from a cluster's hub."""

    def start(self) -> None: ...
    def condition(self) -> ClusterCondition: ...


class Board:
    """Shows the state of all clusters to all pages. There is one in each web process. If there is only one cluster, it
    does nothing."""

    def __init__(self) -> None:
        self._hubs: dict[str, Watching] = {}
        self._titles: list[ClusterTitle] = []

    def add(self, cluster: Cluster, hub: Watching) -> None:
        self._hubs[cluster.name] = hub
        self._titles.append(ClusterTitle(cluster.name, cluster.title, cluster.label))

    @property
    def several(self) -> bool:
        return len(self._hubs) > 1

    def titles(self, visible: Collection[str]) -> list[ClusterTitle]:
        """The ``visible`` clusters by name; empty if there is only one."""
        found = [title for title in self._titles if title.name in visible]
        return found if len(found) > 1 else []

    def states(self, visible: Collection[str]) -> dict[str, ClusterCondition]:
        """The states of these clusters, whether or not a page shows them."""
        found = {title.name: self._hubs[title.name] for title in self.titles(visible)}
        for hub in found.values():
            hub.start()
        return {name: hub.condition() for name, hub in found.items()}


class Shown:
    """A topic that pages show, or that was requested a short time ago.

    ``turn``: how many topics the person had who requested it. If the bridge has much to do, it computes topics with a
    low turn first.
    """

    def __init__(self, turn: int = 0) -> None:
        self.turn = turn
        self.pages: set[OpenPage] = set()
        self.value: Json | None = None
        self.epoch = 0
        self.seq = 0
        self.snapshot = ""
        """The latest value encoded, '' until a page needs it."""
        self.unwatched_since: float | None = None


CLASS = "classroom"
"""The topic that phones of a class follow."""

ANSWERS = 2.5
"""Seconds within which the page of a phone must have acknowledged something. Otherwise the phone is asleep."""

BEAT = 1.0
GRACE = 5.0
"""Seconds for which a topic is kept after its last page has left, because people often come back."""

WINDOW_GRACE = 1.0
"""The same for lists of children. Fast scrolling leaves dozens of them behind in a second, and the bridge would compute
each of them twenty times a second."""

SILENT = 30.0
"""Seconds without an acknowledgement after which a page's socket is closed. Each beat asks for one."""

LOOK = 0.01
"""Seconds between two checks whether a value has come."""

MAX_PAGES, MAX_TOPICS, MAX_SEARCHES = 4_000, 4_000, 800
MAX_USER_PAGES, MAX_USER_TOPICS, MAX_USER_SEARCHES = USER_QUOTA
"""Limits for all users of this process, and for one user in all processes together (`dashboard.core.sharing`).
A topic that
several people look at counts once. Topics without parameters do not count, because there are few of them and every page
needs them."""

MAX_CALLS, WAITING_CALLS = 24, 1_000
"""Calls that can run at a time, and that can wait. The bridge accepts 32 from a hub, because some continue after the
hub has given them up."""

TOO_SLOW, CROWDED = 4008, 4013

STATUS = "status"
"""The topic with the state of a cluster. If there are several clusters, it is always followed."""

logger = logging.getLogger(__name__)

_encoder = msgspec.json.Encoder()


class Hub:
    """The topics, pages and calls of one cluster. Pages use `join`, `subscribe` and `leave`. HTTP views use `call`.
    Everything runs in the event loop that used it first."""

    def __init__(self, cluster: Cluster, board: Board | None = None) -> None:
        self._name, self._board, self.counters = cluster.name, board or Board(), HubCounters()
        self._connection = BridgeConnection(cluster, self._take, self._on_bridge)
        self._tasks: list[asyncio.Task[None]] = []
        self._pages: set[OpenPage] = set()
        self._places = Pool[OpenPage](MAX_PAGES, MAX_USER_PAGES)
        self._topics = Pool[str](MAX_TOPICS, MAX_USER_TOPICS)
        self._searches = Pool[str](MAX_SEARCHES, MAX_USER_SEARCHES)
        self._calls = Turns(MAX_CALLS, WAITING_CALLS)
        self._shown: dict[str, Shown] = {}
        self._bridge = Hello("", cluster.title, 0)
        self._offset: Ms = 0
        self._elsewhere = 0
        """Pages of this cluster on other web processes."""
        self._since = self.clock()

    def clock(self) -> Ms:
        """The bridge's clock, according to its last beat."""
        return time.time() * 1000 + self._offset

    def start(self) -> None:
        """Start in the running event loop, on first use."""
        if not self._tasks:
            if self._board.several:
                self._shown.setdefault(STATUS, Shown())
                self._connection.subscribe(STATUS)
            works = (self._connection.run(), self._beats(), self._tell_awake())
            self._tasks = [asyncio.create_task(work) for work in works]

    async def stop(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._tasks = []

    async def call(
        self,
        method: str,
        params: dict[str, Any],
        by: str,
        before: Callable[[], Awaitable[None]] | None = None,
    ) -> dict[str, Any]:
        """Send an action to the bridge, once. Raise `CallFailed` if it did not succeed. ``before`` is awaited when it
        is the call's turn. If it raises, the call is not sent."""
        self.start()
        await self._connection.until_known()
        with self.counters.called(method):
            try:
                async with self._calls.take(
                    viewers.get_quota_identity(by, can_act=method in ALLOWED or method not in READS)
                ):
                    if before is not None:
                        await before()
                    return await self._connection.call(method, params, by)
            except Full:
                raise CallFailed(_BUSY) from None

    @property
    def run(self) -> str:
        """The id of the bridge's run; '' until it is known."""
        return self._bridge.run

    def bridge(self) -> str:
        """The state of the bridge: 'up', 'unresponsive' or 'down'."""
        self.start()
        return self._connection.state

    async def heard(self, patience: float) -> str:
        """Like `bridge`, but waits until the state is known, because a new web process does not know it yet. After
        ``patience`` seconds it is 'unresponsive'."""
        self.start()
        try:
            async with asyncio.timeout(patience):
                await self._connection.until_known()
        except TimeoutError:
            return "unresponsive"
        return self._connection.state

    def addresses(self) -> dict[str, str]:
        """If there are several bridges: the state of each, by its address: 'up', 'down' or 'unknown'."""
        found = self._connection.addresses
        return found if len(found) > 1 else {}

    @property
    def pages(self) -> int:
        return len(self._pages)

    async def glance(self, keys: Sequence[str], patience: float) -> dict[str, Json]:
        """The current values of these topics. Those that do not come within ``patience`` seconds are left out, and all
        if the bridge is not up. The topics end after `GRACE`."""
        end = time.monotonic() + patience
        self.start()
        for key in keys:
            shown = self._shown.get(key) or self._begin(key)
            if not shown.pages and not self._is_kept(key):
                shown.unwatched_since = time.monotonic()
        while True:
            found = {key: self._shown.get(key) for key in keys}
            known = {key: one.value for key, one in found.items() if one is not None and one.value is not None}
            late = time.monotonic() >= end
            if self._connection.state == "up" and (late or len(known) == len(keys)):
                return known
            if late or (self._connection.known and self._connection.state != "up"):
                return {}
            await asyncio.sleep(LOOK)

    def condition(self) -> ClusterCondition:
        """The state of the cluster in one word."""
        if self._connection.state == "down" and self._connection.known:
            return "down"
        if self._connection.state == "unresponsive":
            return "stale"
        shown = self._shown.get(STATUS)
        value = shown.value if shown is not None else None
        return value["state"] if isinstance(value, dict) and self._connection.known else "connecting"

    # pages

    def join(self, page: OpenPage) -> None:
        """Add a page. It gets `Hello` and the state of the bridge. Call `leave` at the end. Raise `Full`."""
        gone = self._places.take(page, page.person)
        if gone is not None:
            self._turn_out(gone)
        self.start()
        self._pages.add(page)
        page.counters = self.counters
        self.greet(page)
        if self._connection.known:
            page.push(self._beat(page.clusters, page.role), time.monotonic())

    def _turn_out(self, page: OpenPage) -> None:
        self.leave(page)
        page.end(CROWDED, "connection limit reached, and this user has the most connections")

    def greet(self, page: OpenPage) -> None:
        """Tell the page its user and its bridge. This is called at first, and when one of them has changed."""
        hello = msgspec.structs.replace(
            self._bridge,
            at=self.clock(),
            role=page.role,
            user=page.user,
            permissions=list(page.may),
            read_only=page.read_only,
            name=self._name,
            clusters=self._board.titles(page.clusters),
        )
        page.push(_text(hello), time.monotonic())

    def leave(self, page: OpenPage) -> None:
        self._pages.discard(page)
        self._places.leave(page)
        for key in list(page.topics):
            self.unsubscribe(page, key)

    def subscribe(self, page: OpenPage, key: str) -> None:
        """Start a topic for a page, or start it again. Raise `InvalidTopicError`."""
        person = page.person
        shown = self._shown.get(key) or self._begin(key, self._make_room(key, person))
        if self._pool(key).held(person) + 1 < shown.turn:
            # The topic counts for a person who has many topics open. Count it for this person instead: then it is
            # computed earlier, and does not end when the other person needs room.
            self._pool(key).give(key, person)
            shown.turn = self._pool(key).held(person)
            self._connection.subscribe(key, shown.turn)
        page.topics.add(key)
        shown.pages.add(page)
        shown.unwatched_since = None
        self._refresh(page, key)

    def _make_room(self, key: str, person: Person) -> int:
        """Find a place for a topic that nobody shows yet. This may end another topic. Returns its turn at the
        bridge."""
        if not parse_topic(key).parameters:
            return 0
        pool = self._pool(key)
        if pool.held(person) and not pool.has_room(person):
            # Topics that this person closed a short time ago are still kept. End the oldest of them first.
            closed = (
                one for one in pool if pool.holder(one) == person and self._shown[one].unwatched_since is not None
            )
            if (oldest := next(closed, None)) is not None:
                self._drop(oldest)
        try:
            gone = pool.take(key, person)
        except Full as full:
            raise InvalidTopicError(_ENOUGH if full.own else _NO_ROOM) from None
        if gone is not None:
            self._end(gone, _text(ErrorFrame(_GAVE_WAY, gone)))
        return pool.held(person)

    def _pool(self, key: str) -> Pool[str]:
        return self._searches if is_search(key) else self._topics

    def _begin(self, key: str, turn: int = 0) -> Shown:
        self._shown[key] = shown = Shown(turn)
        self._connection.subscribe(key, turn)
        return shown

    def unsubscribe(self, page: OpenPage, key: str) -> None:
        pool = self._pool(key)
        shown = self._shown.get(key)
        page.topics.discard(key)
        page.missed.discard(key)
        if shown is None:
            return
        shown.pages.discard(page)
        if shown.pages and pool.holder(key) == page.person:
            pool.give(key, min((other.person for other in shown.pages), key=pool.held))
        elif not shown.pages and is_search(key):
            self._drop(key)  # it costs the bridge more than other topics
        elif not shown.pages and shown.unwatched_since is None and not self._is_kept(key):
            shown.unwatched_since = time.monotonic()

    def ack(self, page: OpenPage, n: int) -> None:
        """Store a page's acknowledgement. Raise ValueError if it is not possible."""
        if page.ack(n, time.monotonic()):
            for key in list(page.missed):
                page.missed.discard(key)
                self._refresh(page, key)

    def tell(self, page: OpenPage, problem: Problem, topic: str = "") -> None:
        page.push(_text(ErrorFrame(problem, topic)), time.monotonic())

    def _refresh(self, page: OpenPage, key: str) -> None:
        """Send the whole value to a page. If there is no value yet, it is sent when it comes. If the page is behind, it
        is sent when the page has caught up."""
        shown = self._shown[key]
        if page.behind_since is not None:
            page.missed.add(key)
        elif shown.value is not None:
            if not shown.snapshot:
                shown.snapshot = _text(Snapshot(key, shown.epoch, shown.seq, shown.value))
            page.push(shown.snapshot, time.monotonic())

    # the bridge

    def _take(self, frame: BridgeFrame, text: str) -> None:
        if isinstance(frame, Delta):
            self._take_delta(frame, text)
        elif isinstance(frame, Snapshot):
            shown = self._shown.get(frame.topic)
            if shown is not None:
                assert isinstance(frame.data, dict)
                shown.value, shown.epoch, shown.seq, shown.snapshot = frame.data, frame.epoch, frame.seq, text
                self._send(frame.topic, shown, text)
        elif isinstance(frame, Heartbeat):
            self._offset, self._elsewhere = frame.at - time.time() * 1000, frame.viewers
        elif isinstance(frame, Limits):
            self._limit(frame.users)
        elif isinstance(frame, Hello):
            self._limit({})
            self._offset = frame.at - time.time() * 1000
            known, self._bridge = self._bridge, frame
            # The old values belong to the old connection. The bridge sends a new snapshot of each topic by itself.
            for shown in self._shown.values():
                shown.value, shown.snapshot = None, ""
            if known.run != frame.run:
                for page in self._pages:
                    self.greet(page)
        elif isinstance(frame, ErrorFrame):
            self._take_trouble(frame, text)

    def _limit(self, people: dict[str, QuotaUsage]) -> None:
        """These people have as many places as one person may, in all web processes together. Take back what they may no
        longer have in this one."""
        for at, pool in enumerate((self._places, self._topics, self._searches)):
            pool.limits = {name: places[at] for name, places in people.items()}
        for page in self._places.trim():
            self._turn_out(page)
        for key in (*self._topics.trim(), *self._searches.trim()):
            self._end(key, _text(ErrorFrame(_GAVE_WAY, key)))

    def _people(self) -> dict[str, QuotaUsage]:
        """What people have open in this process."""
        found: dict[str, list[int]] = {}
        for at, pool in enumerate((self._places, self._topics, self._searches)):
            for person, places in pool.people.items():
                found.setdefault(person.name, [0, 0, 0])[at] = places
        return {name: (pages, topics, searches) for name, (pages, topics, searches) in found.items()}

    def _take_delta(self, frame: Delta, text: str) -> None:
        shown = self._shown.get(frame.topic)
        if shown is None or shown.value is None:
            return
        if (frame.epoch, frame.seq) != (shown.epoch, shown.seq + 1):
            logger.error("Topic %s skipped from seq %d to %d", frame.topic[:200], shown.seq, frame.seq)
            shown.value, shown.snapshot = None, ""
            self._connection.subscribe(frame.topic, shown.turn)
            return
        assert isinstance(frame.patch, dict)
        shown.value, shown.seq, shown.snapshot = apply_patch(shown.value, frame.patch), frame.seq, ""
        self._send(frame.topic, shown, text)

    def _take_trouble(self, frame: ErrorFrame, text: str) -> None:
        if not is_search(frame.topic):  # searches are private, so they are not logged
            logger.warning("The bridge reported a problem with topic %r: %s", frame.topic[:200], frame.problem.message)
        shown = self._shown.get(frame.topic)
        if shown is None:
            return
        if frame.problem.code != "failed":
            self._end(frame.topic, text)
        else:
            for page in shown.pages:
                page.push(text, time.monotonic())

    def _end(self, key: str, text: str) -> None:
        """End a topic on all pages. The frame ``text`` says why."""
        for page in self._shown[key].pages:
            page.push(text, time.monotonic())
            page.topics.discard(key)
            page.missed.discard(key)
        self._drop(key)

    def _send(self, key: str, shown: Shown, text: str) -> None:
        now = time.monotonic()
        for page in shown.pages:
            if page.behind_since is None:
                page.push(text, now)
            else:
                page.missed.add(key)

    def _on_bridge(self, state: str) -> None:
        """The connection is 'up', 'unresponsive' or 'down' from now on."""
        logger.info("Bridge state: %s", state)
        if state == "down":
            self._limit({})  # nobody says now what people have open elsewhere
        self._since = self.clock()
        self._beat_all(time.monotonic())

    # time

    async def _beats(self) -> None:
        while True:
            await asyncio.sleep(BEAT)
            self.step(time.monotonic())

    async def _tell_awake(self) -> None:
        """Say once a second whose pages answer, while somebody shows the class. The lab lets other phones fall
        asleep."""
        while True:
            await asyncio.sleep(BEAT)
            shown = self._shown.get(CLASS)
            if shown is not None and self._connection.state == "up":
                now = time.monotonic()
                logins = sorted({page.user for page in shown.pages if page.silent(now) < ANSWERS})
                with contextlib.suppress(CallFailed):  # it is said again soon
                    await self._connection.call("phone.heard", {"logins": logins}, "")

    def step(self, now: float) -> None:
        """Send a beat, end topics that nobody shows, and close silent pages."""
        self._beat_all(now)
        for key, shown in list(self._shown.items()):
            grace = WINDOW_GRACE if key.startswith("children?") else GRACE
            if shown.unwatched_since is not None and now - shown.unwatched_since > grace:
                self._drop(key)
        for page in self._pages:
            if page.silent(now) > SILENT and page.close_code is None:
                logger.warning("Closing a WebSocket of %s that stopped reading", page.user or "an anonymous user")
                self.counters.closed += 1
                page.end(TOO_SLOW, "frames are not being acknowledged")

    def _drop(self, key: str) -> None:
        self._shown.pop(key, None)
        self._pool(key).leave(key)
        self._connection.unsubscribe(key)

    def _is_kept(self, key: str) -> bool:
        """Whether a topic is followed even if no page shows it."""
        return key == STATUS and self._board.several

    def _beat(self, visible: Collection[str], role: str) -> str:
        beat = Heartbeat(
            self.clock(),
            self._connection.state,
            self._since,
            viewers=len(self._pages) + self._elsewhere,
            states=self._board.states(visible),
            command="" if self._bridge.run else f"{CLI_COMMAND} bridge --cluster {self._name}",
            bridges_down=[at for at, state in self.addresses().items() if state == "down"] if role == "admin" else [],
        )
        return _text(beat)

    def _beat_all(self, now: float) -> None:
        self._connection.present(len(self._pages), self._people())
        if not self._connection.known:
            return
        texts = {kind: self._beat(*kind) for kind in {(page.clusters, page.role) for page in self._pages}}
        for page in self._pages:
            page.push(texts[page.clusters, page.role], now)


_BUSY = Problem("too-many", "Too many requests are pending, so nothing was done.", "Try again shortly.")
_ENOUGH = Problem("too-many", "You have reached your subscription limit.", "Close some tabs and try again.")
_NO_ROOM = Problem("too-many", "The server has reached its subscription limit.", "Try again in a minute.")
_GAVE_WAY = Problem(
    "too-many",
    "The server has reached its subscription limit, and you have the most subscriptions.",
    "Close some tabs and try again.",
)


def is_search(key: str) -> bool:
    return key.startswith("search?")


def _text(frame: Message) -> str:
    return _encoder.encode(frame).decode()
