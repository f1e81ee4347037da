"""The phones of a class, each as a real client of the lab's ensemble.

    python -m zkbridge.lab.classroom.phones --lab RUN_DIRECTORY

A student's phone only shows a page. Its session is held here, by one process for the whole class. Each phone is a
candidate in the election `/class`: it has an ephemeral sequential znode there, and watches the znode just ahead of it.
The nodes of the lab have another election, so phones never disturb them.

A phone is awake while its page answers. If it does not, this process sends no more pings for its session and handles
nothing that it is told. So ZooKeeper ends the session after its timeout, as it does with a process that has stopped. A
phone that wakes before that keeps its session. After that it gets a new one, and a znode at the end of the line.

The bridge asks at a Unix socket, one question on each connection. With ``follow`` it gets the topic ``classroom`` after
each change.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import hashlib
import logging
import os
import random
import re
import signal
import time
from collections.abc import Awaitable, Callable, Collection, Coroutine, Sequence
from pathlib import Path
from typing import Any, Literal, NoReturn

import msgspec

from zkbridge.lab import description
from zkbridge.lab.classroom.nicknames import NAMES
from zkbridge.lab.classroom.poll import Poll
from zkbridge.lab.credentials import FILE_NAME as IDENTITY
from zkbridge.lab.supervisor import SupervisorRequest
from zkbridge.model.connect_string import ConnectString, parse_connect_string
from zkbridge.model.observations import WatchEvent
from zkbridge.model.znode import join, name_of, unpack
from zkbridge.protocol.base import CommandError, Message, Ms, Problem
from zkbridge.protocol.classroom import (
    CLASSROOM_PATH,
    MAX_PARTICIPANTS,
    AnswerQuestion,
    AskQuestion,
    Classroom,
    CloseVoting,
    Departure,
    DepartureReason,
    ParticipantHeartbeat,
    ParticipantIdentity,
    ParticipantRequest,
    Phone,
    QuestionOpened,
    ShowPage,
    Wave,
)
from zkbridge.protocol.clusters import Cluster
from zkbridge.protocol.editing import OPEN_ACL, READ_ONLY_ACL, AclEntry
from zkbridge.protocol.znodes import get_sequence_number
from zkbridge.zookeeper.auth import ClusterCredentials
from zkbridge.zookeeper.requests import NO_NODE, AddWatch, CreateRequest, ExistsRequest, MultiRead
from zkbridge.zookeeper.session import Session, ZooKeeperError

TIMEOUT = 4.0
"""Seconds that a session lives on without a ping, as with the nodes of the lab."""

TICK = 1.0
"""Seconds between two checks of a session, and so between its pings. There are hundreds of sessions."""

QUIET = 2_000.0
"""ms without an answer of its page after which a phone is asleep."""

OPENING = 8_000.0
"""ms that a phone may take at first, until its page answers."""

FADE = 10_000.0
"""ms for which a phone is shown that has gone and whose page is closed."""

FORGET = 3 * 3_600_000.0
"""ms after which a phone that has gone loses its name."""

TOGETHER = 1_000.0
"""ms between two phones that go at about the same time, at the most."""

PAGE = re.compile(r"/(?!/)[!-\[\]-~]{0,2000}")
"""An address in this site, without spaces and backslashes."""

MANY = 4
"""So many phones that go at about the same time are told of as one event."""

UNANSWERED = 1_000.0
"""ms without a server after which the class is told. To go from one server to another takes less."""

AGAIN = 0.25
"""Seconds until something is tried again that failed."""

ONCE = 1_000.0
"""ms between two times that a phone can join."""

LONGEST = 1 << 20
"""Bytes of the longest question."""

GATHERED = 0.5
"""Seconds in which phones that join are gathered, before all pages are told. Hundreds of them come within seconds."""

SHOWN = 0.02
"""Seconds between two values for a bridge."""

FILE = "class.json"

logger = logging.getLogger(__name__)


def clock() -> Ms:
    return time.time() * 1000


class Kept(msgspec.Struct):
    """What is on disk, so that the class goes on if this process is killed. The last second may be missing."""

    is_open: bool = True
    shows: str = ""
    names: dict[str, str] = {}
    """Of the phones that take part, by their logins."""
    poll: Poll = msgspec.field(default_factory=Poll)


class Servers:
    """How to reach the lab's servers, which may change while it runs."""

    def __init__(self, run_dir: Path) -> None:
        self.run_dir = run_dir
        lab = description.read(run_dir)
        identity = str(run_dir / IDENTITY) if lab.guarded else ""
        self._identity = ClusterCredentials(Cluster("demo", digest_file=identity)) if identity else None
        self.acl: tuple[AclEntry, ...] = READ_ONLY_ACL if identity else OPEN_ACL
        self.hosts = parse_connect_string(lab.hosts)

    def look(self) -> ConnectString:
        """Read them again."""
        with contextlib.suppress(description.NoLabError):
            self.hosts = parse_connect_string(description.read(self.run_dir).hosts)
        return self.hosts

    def session(self) -> Session:
        return Session(
            self.hosts, clock, timeout_seconds=TIMEOUT, credentials=self._identity, liveness_interval_seconds=TICK
        )


class Candidate:
    """One phone. It is the listener of its own session."""

    def __init__(self, line: Line, login: str, name: str) -> None:
        self._line, self.login, self.name = line, login, name
        self.phone = Phone("gone", 0, 0)
        """As everybody sees it. ``since`` is 0 until it has its first znode."""
        self.path = ""
        """Its znode; '' if it has none."""
        self.leads = False
        self.watched = ""
        """The znode that it watches."""
        self.silent: Ms | None = None
        self.heard: Ms = 0
        """When its page last answered."""
        self.asked: Ms = 0
        """When its owner last wanted to take part."""
        self.session: Session | None = None
        """None if its owner does not take part."""
        self._owner = 0
        self._unsure = False
        """Whether a znode may have been created though the answer was lost."""
        self._look = asyncio.Event()
        self._tasks: list[asyncio.Task[None]] = []

    def set(self, *, soon: bool = True, **fields: Any) -> None:
        """``soon``: whether pages must be told at once."""
        self.phone = msgspec.structs.replace(self.phone, **fields)
        self._line.changed(soon=soon)

    # what its owner does

    def join(self) -> None:
        """Take part, or wake up."""
        if self.session is not None:
            self.wake()
            return
        self._owner = 0
        self.session = self._line.servers.session()
        self.session.listener = self
        self._tasks = [
            asyncio.create_task(self._connecting(self.session)),
            asyncio.create_task(self._placing(self.session)),
        ]

    def fall_silent(self, why: DepartureReason) -> None:
        if self.session is None or self.silent is not None:
            return
        self.session.pings_enabled.clear()
        self.silent = clock()
        fields: dict[str, Any] = {"state": "silent", "since": self.silent} if self.path else {}
        self.set(reason=why, **fields)

    def wake(self) -> None:
        if self.session is None or self.silent is None:
            return
        self.silent = None
        self.session.pings_enabled.set()
        # This asks the server something at once. If the session is still alive, that is as good as a ping.
        self._look.set()

    async def leave(self, why: DepartureReason) -> None:
        """Close the session. ZooKeeper deletes the znode at once."""
        await self.end(why)

    def end(self, why: DepartureReason) -> Coroutine[Any, Any, None]:
        """Take part no more, from now on. What is returned closes the session. Its owner may join again meanwhile."""
        session, tasks = self.session, self._tasks
        self.session, self.silent, self._tasks = None, None, []
        if session is not None:
            self.set(reason=why)
        return _close(session, tasks)

    # what its session says

    def on_connected(self) -> None:
        if self.session is None:
            return
        if self.session.id != self._owner:
            # The znode belonged to the session before, and was deleted with it.
            self._owner, self._unsure = self.session.id, False
            self._line.gone(self.path, clock())
        self._look.set()

    def event(self, event: WatchEvent) -> None:
        if event.path != self.watched:
            return
        self.watched = ""
        self._look.set()
        if event.kind == "deleted" and self.silent is None and self.session is not None:
            self._line.fired(event.path, self, event.at)

    def on_disconnected(self, reason: str) -> None:
        self.watched = ""

    def on_problem_changed(self) -> None:
        """The topic ``status`` says why no server answers."""

    def deleted(self, at: Ms) -> None:
        """Its znode is gone."""
        expected = self.phone.state == "silent" or self.session is None
        self.path, self.watched, self.leads = "", "", False
        self.set(state="gone", since=at, reason=self.phone.reason if expected else "lost", watches="")
        self._look.set()

    async def _connecting(self, session: Session) -> None:
        """Connect again and again, as long as it is awake. While no server answers, only the session of the whole class
        tries: hundreds would keep the servers from their election."""
        while True:
            await self._line.reached.wait()
            await session.pings_enabled.wait()
            try:
                await session.connect_once()
            except Exception:
                logger.exception("The session of phone %s failed", self.name)
            await asyncio.sleep(random.uniform(0, AGAIN))  # noqa: S311 - spreads phones, guards nothing

    # its place in the line

    async def _placing(self, session: Session) -> None:
        """Find its place whenever something has changed."""
        while True:
            await self._look.wait()
            await session.pings_enabled.wait()
            self._look.clear()
            try:
                await self._settle(session)
            except (ZooKeeperError, TimeoutError) as error:
                logger.info("%s: %r", self.name, error)
                if session.connected:  # otherwise `opened` follows
                    await asyncio.sleep(AGAIN)
                    self._look.set()

    async def _settle(self, session: Session) -> None:
        """Create the znode if there is none. Then lead, or watch the znode just ahead."""
        if not self.path:
            await self._stand_in_line(session)
        while True:
            order = await candidates(session)
            if name_of(self.path) not in order:  # somebody deleted it
                self._line.gone(self.path, clock())
                return
            if self.phone.state == "silent" and self.silent is None:
                self.set(state="in", since=clock(), reason="")
            place = order.index(name_of(self.path))
            if place == 0:
                if not self.leads:
                    self.leads = True
                    self.set(watches="")
                return
            ahead = join(CLASSROOM_PATH, order[place - 1])
            if ahead == self.watched:
                return
            self.watched = ahead
            try:
                await session.request(ExistsRequest(ahead, watch=True))
            except ZooKeeperError as error:
                self.watched = ""
                if error.code != NO_NODE:
                    raise
                continue  # it was deleted meanwhile, so another one is ahead now
            self.set(watches=self._line.name_of(ahead), soon=clock() - self.phone.since > GATHERED * 1000)
            return

    async def _stand_in_line(self, session: Session) -> None:
        path = await self._find(session) if self._unsure else ""
        if not path:
            acl = self._line.servers.acl
            self._unsure = True
            try:
                path, _ = await session.request(
                    CreateRequest(f"{CLASSROOM_PATH}/c_", self.name.encode(), acl, "ephemeral", sequential=True)
                )
            except ZooKeeperError as error:
                if error.code != NO_NODE:
                    raise
                # As a container, it disappears by itself when the class is over.
                with contextlib.suppress(ZooKeeperError):  # another phone was faster
                    await session.request(CreateRequest(CLASSROOM_PATH, b"", acl, "container"))
                self._look.set()
                raise
        self._unsure = False
        self.path = path
        self._line.stands(self)

    async def _find(self, session: Session) -> str:
        """The znode of this phone, if there is one."""
        paths = [join(CLASSROOM_PATH, name) for name in await candidates(session)]
        found = await session.request(MultiRead(data=paths))
        names = [unpack(one).data.decode(errors="replace") if isinstance(one, bytes) else "" for one in found]
        return dict(zip(names, paths, strict=True)).get(self.name, "")


async def _close(session: Session | None, tasks: Collection[asyncio.Task[None]]) -> None:
    if session is not None:
        await session.close()
    for task in tasks:
        task.cancel()


async def candidates(session: Session) -> list[str]:
    """The names of all candidates, lowest number first."""
    (names,) = await session.request(MultiRead(children=[CLASSROOM_PATH]))
    if isinstance(names, int):
        raise ZooKeeperError(names)
    numbers = {name: number for name in names if (number := get_sequence_number(name)) is not None}
    return sorted(numbers, key=numbers.__getitem__)


class Line:
    """All phones of the class. It is the listener of a session of its own, which sees every znode that is deleted."""

    def __init__(self, servers: Servers) -> None:
        self.servers = servers
        self.is_open = True
        self.poll = Poll()
        self.shows = ""
        """The address that the lecturer shows."""
        self._kept = b""
        self._later: asyncio.TimerHandle | None = None
        self.followers: set[asyncio.Event] = set()
        """They are set after each change."""
        self._known: dict[str, Candidate] = {}
        """By login."""
        self._standing: dict[str, Candidate] = {}
        """By the path of their znode."""
        self._departures: dict[str, Departure] = {}
        """The last ones, by the path of the znode."""
        self.reached = asyncio.Event()
        """Set while its own session is connected."""
        self._lost: Ms = 0
        """Since when it is not."""
        self._observer: Session | None = None
        self._tasks: set[asyncio.Task[None]] = set()

    def changed(self, *, soon: bool = True) -> None:
        """Tell the followers, at once or within `GATHERED`."""
        if not soon:
            if self._later is None:
                self._later = asyncio.get_running_loop().call_later(GATHERED, self.changed)
            return
        if self._later is not None:
            self._later.cancel()
            self._later = None
        for follower in self.followers:
            follower.set()

    def value(self) -> Classroom:
        now = clock()
        shown = {one.name: one.phone for one in self._known.values() if _shown(one, now)}
        leader = next((one.name for one in self._standing.values() if one.leads), "")
        last = next(reversed(self._departures.values()), None)
        question = self.poll.value([one.login for one in self._standing.values()])
        door: Literal["open", "closed"] = "open" if self.is_open else "closed"
        together = wave(list(self._departures.values()))
        unanswered = self._is_unanswered(now)
        return Classroom(door, int(TIMEOUT * 1000), shown, leader, last, together, question, unanswered, self.shows)

    def _is_unanswered(self, now: Ms) -> bool:
        if self._observer is None or self.reached.is_set() or now - self._lost < UNANSWERED:
            return False
        # A phone that is silent does not notice that it has lost its server.
        awake = [one.session for one in self._known.values() if one.session is not None and one.silent is None]
        return not any(session.connected for session in awake)

    def named(self, login: str) -> ParticipantIdentity:
        """What belongs to this login."""
        phone = self._known.get(login)
        return ParticipantIdentity(phone.name if phone is not None else "", *self.poll.get_answer(login))

    # what people do

    def can_participate(self, login: str) -> bool:
        """Return whether ``login`` is allowed to join and vote.

        An invite link yields any number of logins, so a closed class accepts only those that joined while it was open.
        Ending the class revokes their admission.
        """
        if self.is_open:
            return True
        candidate = self._known.get(login)
        return candidate is not None and (candidate.session is not None or candidate.phone.reason != "dismissed")

    def vote(self, answer: AnswerQuestion) -> None:
        """Record or change a vote. Raise `CommandError` if it is not accepted."""
        if not self.can_participate(answer.by):
            message = "The class is closed, so only participants who have already joined can vote."
            raise CommandError("invalid-state", message, "Ask the lecturer to open the class.")
        self.poll.answer(answer)
        self.changed()

    def join(self, login: str) -> str:
        """Let the phone of ``login`` take part, and return its name. Raise `CommandError`."""
        now, phone = clock(), self._known.get(login)
        if not self.can_participate(login):
            raise CommandError("invalid-state", "The class is closed, so no more phones can join.", "Ask the lecturer.")
        if phone is None or phone.session is None:
            if phone is not None and now - phone.asked < ONCE:
                raise CommandError("too-many", "You are rejoining too quickly.", "Wait a second.")
            self._make_room(now)
        if phone is None:
            self._forget(now)
            taken = {one.name for one in self._known.values()}
            phone = self._known[login] = Candidate(self, login, choose(login, taken))
        phone.asked = now
        self._observe()
        phone.join()
        return phone.name

    def _make_room(self, now: Ms) -> None:
        """If the class is full, end the session of the phone whose page has not answered for the longest time. Raise
        `CommandError` if all answer."""
        taking = [one for one in self._known.values() if one.session is not None]
        if len(taking) < MAX_PARTICIPANTS:
            return
        first = min(taking, key=lambda one: max(one.heard, one.asked))
        if now - max(first.heard, first.asked) < QUIET:
            raise CommandError("too-many", f"The class is full ({MAX_PARTICIPANTS} phones).")
        self._begin(first.end("asleep"))

    def phone(self, login: str) -> Candidate:
        """Raise `CommandError` if this login does not take part."""
        phone = self._known.get(login)
        if phone is None or phone.session is None:
            raise CommandError("invalid-state", "You have not joined the class.")
        return phone

    async def end(self) -> None:
        """Close the class, and the sessions of all phones. Those that had left before are newcomers now, too."""
        self.is_open = False
        phones = list(self._known.values())
        await asyncio.gather(*(one.leave("dismissed") for one in phones))
        for phone in phones:
            phone.set(reason="dismissed")

    def heard(self, logins: Collection[str]) -> None:
        """The pages of these ``logins`` answer. Phones whose pages have not answered for a while fall asleep."""
        now = clock()
        for login in logins:
            phone = self._known.get(login)
            if phone is not None:
                phone.heard = now
                if phone.phone.reason != "asleep":
                    continue
                if phone.session is not None:
                    phone.wake()
                else:
                    with contextlib.suppress(CommandError):  # somebody else has its place
                        self.join(login)
        for phone in self._known.values():
            if now - max(phone.heard, phone.asked + OPENING) > QUIET:
                phone.fall_silent("asleep")

    def tick(self) -> None:
        """Time passes. Call this about once a second."""
        hosts = self.servers.look()
        for session in (self._observer, *(one.session for one in self._known.values())):
            if session is not None:
                session.hosts = hosts
        self.changed()
        self.keep()

    def keep(self) -> None:
        names = {one.login: one.name for one in self._known.values() if one.session is not None}
        kept = msgspec.json.encode(Kept(self.is_open, self.shows, names, self.poll))
        if kept != self._kept:
            draft = self.servers.run_dir / f"{FILE}.new"
            with contextlib.suppress(OSError):  # the class goes on where the disk is full
                draft.write_bytes(kept)
                os.replace(draft, self.servers.run_dir / FILE)
                self._kept = kept

    def restore(self) -> None:
        """Go on as before this process was killed. All phones get new sessions."""
        with contextlib.suppress(OSError, msgspec.DecodeError):
            kept = msgspec.json.decode((self.servers.run_dir / FILE).read_bytes(), type=Kept)
            self.shows, self.poll = kept.shows, kept.poll
            for login, name in kept.names.items():
                self._known[login] = Candidate(self, login, name)
                self.join(login)
            self.is_open = kept.is_open

    async def close(self) -> None:
        """Close all sessions."""
        await asyncio.gather(*(one.leave("left") for one in self._known.values()))
        if self._observer is not None:
            await self._observer.close()

    def _forget(self, now: Ms) -> None:
        """Forget phones that went long ago. If there are no more names, forget the one that went first."""
        gone = sorted((one for one in self._known.values() if one.session is None), key=lambda one: one.phone.since)
        for one in gone:
            if now - one.phone.since > FORGET or len(self._known) >= len(NAMES):
                del self._known[one.login]

    # what phones do

    def stands(self, phone: Candidate) -> None:
        """It has a new znode."""
        self._standing[phone.path] = phone
        number = get_sequence_number(phone.path) or 0
        phone.set(state="in", since=clock(), number=number, watches="", fired_at=None, fired_by="", soon=False)
        for one in self._standing.values():
            if one.watched == phone.path:  # it saw the znode before this process had the answer
                one.set(watches=phone.name, soon=False)

    def name_of(self, path: str) -> str:
        phone = self._standing.get(path)
        return phone.name if phone is not None else ""

    def fired(self, path: str, phone: Candidate, at: Ms) -> None:
        """A phone was told that the znode which it watched was deleted."""
        self.gone(path, at)
        departure = self._departures.get(path)
        if departure is not None:
            woken = [*departure.notified, phone.name]
            self._departures[path] = msgspec.structs.replace(departure, notified=woken)
            phone.set(fired_at=at, fired_by=departure.name, watches="")

    def gone(self, path: str, at: Ms) -> None:
        """A znode was deleted. Several sessions say so, and the first one counts."""
        phone = self._standing.pop(path, None)
        if phone is None:
            return
        led, silent = phone.leads, phone.phone.since if phone.phone.state == "silent" else None
        phone.deleted(at)
        left = len(self._standing)
        # After ZooKeeper has deleted the empty election, its numbers begin again, so an older znode can have this path.
        self._departures.pop(path, None)
        self._departures[path] = Departure(
            phone.name, phone.phone.number, at, phone.phone.reason, led, silent, remaining_count=left
        )
        while len(self._departures) > MAX_PARTICIPANTS:
            del self._departures[next(iter(self._departures))]

    # what its own session says

    def _observe(self) -> None:
        if self._observer is None:
            self._observer = self.servers.session()
            self._observer.listener = self
            self._lost = clock()
            self._begin(self._observer.run())

    def on_connected(self) -> None:
        assert self._observer is not None
        self.reached.set()
        self._begin(self._compare(self._observer))

    def event(self, event: WatchEvent) -> None:
        if event.kind == "deleted":
            self.gone(event.path, event.at)

    def on_disconnected(self, reason: str) -> None:
        self.reached.clear()
        self._lost = clock()

    def on_problem_changed(self) -> None:
        """The topic ``status`` says why no server answers."""

    async def _compare(self, observer: Session) -> None:
        """Find out what was deleted while there was no watch."""
        with contextlib.suppress(ZooKeeperError, TimeoutError):  # then there is a new connection soon
            await observer.request(AddWatch(CLASSROOM_PATH))
            standing = list(self._standing)
            try:
                there = {join(CLASSROOM_PATH, name) for name in await candidates(observer)}
            except ZooKeeperError as error:
                if error.code != NO_NODE:
                    raise
                there = set()
            for path in standing:
                if path not in there:
                    self.gone(path, clock())

    def _begin(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)


def wave(departures: Sequence[Departure]) -> Wave | None:
    """The last of these, oldest first, if `MANY` or more phones went at about the same time."""
    together: list[Departure] = []
    for one in reversed(departures):
        if together and together[-1].at - one.at > TOGETHER:
            break
        together.append(one)
    if len(together) < MANY:
        return None
    gone, reasons = {one.name for one in together}, {one.reason for one in together}
    woken = {name for one in together for name in one.notified} - gone
    why = reasons.pop() if len(reasons) == 1 else ""
    return Wave(len(gone), len(woken), together[-1].at, together[0].at, why)


def _shown(phone: Candidate, now: Ms) -> bool:
    if not phone.phone.since:
        return False
    return phone.phone.state != "gone" or now - max(phone.phone.since, phone.heard) < FADE


def choose(login: str, taken: Collection[str]) -> str:
    """A name that is not ``taken``. The search begins at a place that depends on ``login``, so most phones get their
    name back when this process has been restarted."""
    start = int.from_bytes(hashlib.sha256(login.encode()).digest()[:4])
    return next(name for place in range(len(NAMES)) if (name := NAMES[(start + place) % len(NAMES)]) not in taken)


class Answers:
    """Answers the questions of the bridge."""

    def __init__(self, line: Line) -> None:
        self._line = line
        self._tasks: set[asyncio.Task[None]] = set()
        self._known: dict[str, Callable[[dict[str, Any]], Awaitable[Message]]] = {
            "phone.join": self._join,
            "phone.leave": self._leave,
            "phone.crash": self._crash,
            "phone.heard": self._heard,
            "phone.answer": self._answer,
            "phone.read": self._read,
            "classroom.open": self._open,
            "classroom.close": self._close,
            "classroom.end": self._end,
            "classroom.show": self._show,
            "classroom.question": self._ask,
            "classroom.question.close": self._close_question,
            "classroom.question.skip": self._skip,
        }

    def connected(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Somebody has connected, with one question."""
        task = asyncio.create_task(self._serve(reader, writer))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError):  # nobody waits for it any more
            try:
                question = msgspec.json.decode(await reader.readline(), type=SupervisorRequest)
                if question.method == "follow":
                    await self._follow(writer)
                answer: Message | dict[str, Problem] = await self._known[question.method](question.params)
            except CommandError as refused:
                answer = {"problem": refused.problem}
            except (msgspec.DecodeError, ValueError, KeyError) as error:
                answer = {"problem": Problem("bad-request", f"Invalid classroom request: {error}.")}
            writer.write(msgspec.json.encode(answer) + b"\n")
            await writer.drain()
        writer.close()

    async def _follow(self, writer: asyncio.StreamWriter) -> NoReturn:
        """Send the topic after each change, until the other side closes the connection."""
        changed = asyncio.Event()
        self._line.followers.add(changed)
        try:
            sent = None
            while True:
                value = self._line.value()
                if value != sent:
                    writer.write(msgspec.json.encode(value) + b"\n")
                    await writer.drain()
                    sent = value
                    await asyncio.sleep(SHOWN)
                await changed.wait()
                changed.clear()
        finally:
            self._line.followers.discard(changed)

    async def _join(self, params: dict[str, Any]) -> Message:
        login = msgspec.convert(params, ParticipantRequest).by
        self._line.join(login)
        return self._line.named(login)

    async def _leave(self, params: dict[str, Any]) -> Message:
        phone = self._line.phone(msgspec.convert(params, ParticipantRequest).by)
        await phone.leave("left")
        return ParticipantIdentity(phone.name)

    async def _crash(self, params: dict[str, Any]) -> Message:
        phone = self._line.phone(msgspec.convert(params, ParticipantRequest).by)
        phone.fall_silent("crashed")
        return ParticipantIdentity(phone.name)

    async def _heard(self, params: dict[str, Any]) -> Message:
        self._line.heard(msgspec.convert(params, ParticipantHeartbeat).logins)
        return Message()

    async def _open(self, params: dict[str, Any]) -> Message:
        return self._turn(is_open=True)

    async def _close(self, params: dict[str, Any]) -> Message:
        return self._turn(is_open=False)

    async def _end(self, params: dict[str, Any]) -> Message:
        await self._line.end()
        self._line.keep()
        return Message()

    async def _answer(self, params: dict[str, Any]) -> Message:
        answer = msgspec.convert(params, AnswerQuestion)
        self._line.vote(answer)
        return self._line.named(answer.by)

    async def _read(self, params: dict[str, Any]) -> Message:
        return self._line.named(msgspec.convert(params, ParticipantRequest).by)

    async def _show(self, params: dict[str, Any]) -> Message:
        address = msgspec.convert(params, ShowPage).url
        if address and not PAGE.fullmatch(address):
            raise CommandError("bad-request", "The URL must be a path that starts with a single '/'.")
        self._line.shows = address
        self._line.changed()
        return Message()

    async def _ask(self, params: dict[str, Any]) -> Message:
        ident = self._line.poll.ask(msgspec.convert(params, AskQuestion))
        self._line.changed()
        return QuestionOpened(ident)

    async def _close_question(self, params: dict[str, Any]) -> Message:
        self._line.poll.close(msgspec.convert(params, CloseVoting))
        self._line.changed()
        return Message()

    async def _skip(self, params: dict[str, Any]) -> Message:
        self._line.poll.skip()
        self._line.changed()
        return Message()

    def _turn(self, *, is_open: bool) -> Message:
        self._line.is_open = is_open
        self._line.keep()
        self._line.changed()
        return Message()


async def serve(run_dir: Path, endpoint: str) -> None:
    """Answer at this Unix socket until SIGTERM. Then close all sessions."""
    loop, stopped = asyncio.get_running_loop(), asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stopped.set)
    line = Line(Servers(run_dir))
    line.restore()
    server = await asyncio.start_unix_server(Answers(line).connected, endpoint, limit=LONGEST)
    while not stopped.is_set():
        line.tick()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(1):
                await stopped.wait()
    server.close()
    await line.close()


def main() -> None:
    parser = argparse.ArgumentParser(description="Holds the sessions of a class's phones.")
    parser.add_argument("--lab", required=True, type=Path, help="the run directory of the lab")
    options = parser.parse_args()
    logging.basicConfig(format="%(asctime)s %(name)s %(levelname)s %(message)s", level=logging.WARNING)
    endpoint = description.read(options.lab).classroom_socket
    Path(endpoint).unlink(missing_ok=True)  # of an earlier process
    asyncio.run(serve(options.lab, endpoint))


if __name__ == "__main__":
    main()
