"""Keeps one session with the ensemble: connects, reconnects, moves to another server, and says what is wrong.

Each TCP connection is an *epoch*. A listener gets everything in the order in which it arrived, in the event loop, and
must not block.

It uses kazoo's records, but not its client. That one has two threads for callbacks, which lose the order of events and
replies. And while requests come steadily, it never notices a dead server.
"""

from __future__ import annotations

import asyncio
import logging
import random
from collections.abc import Awaitable, Callable, Sequence
from typing import Any, Protocol

from kazoo.protocol.serialization import Connect

from zkbridge.model.connect_string import ConnectString
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.model.observations import SessionStatus, WatchEvent, format_address
from zkbridge.protocol.base import Ms, Problem
from zkbridge.zookeeper import diagnosis
from zkbridge.zookeeper.auth import Denied, Digest, Identity, admitted
from zkbridge.zookeeper.connection import LOST, Done, GrantedSession, Lost, Traffic, WireConnection
from zkbridge.zookeeper.diagnosis import Attempt, DiagnosisMemory, NoSessionGranted
from zkbridge.zookeeper.filter import Filter
from zkbridge.zookeeper.multi_read import MultiReadSplitter
from zkbridge.zookeeper.probe_session import close_session
from zkbridge.zookeeper.requests import CONFIG, AddWatch, CloseSession, ReadStat, Sent
from zkbridge.zookeeper.srvr import anyone_writes
from zkbridge.zookeeper.tls import TlsContext

log = logging.getLogger(__name__)

TICK = 0.25
"""Seconds between two checks whether the connection is alive, by default."""

REACH = 2.0
"""Seconds to reach a server, and again to open the session."""

FIRST_PAUSE, LAST_PAUSE = 0.1, 1.0
"""Seconds between two rounds through all servers. The pause doubles after each round without success."""

BETWEEN = 0.04
"""Seconds between two servers of a round. All pauses are shortened at random by up to a half, so that bridges that lost
the same server do not all reach the next one at the same moment."""

STEADY = 1.0
"""Seconds that a connection must last to count as a success. A program that opens sessions and drops them at once is
not a server."""

DENIED = 5.0
"""Seconds until all servers are tried again if one of them refused the bridge's credentials."""

NO_PASSWORD = bytes(16)


class Expired(Exception):
    """Raised if the ensemble has already ended the session."""


class ZooKeeperError(Exception):
    """A request ended with ``code``, an error of ZooKeeper. With `LOST`, the connection broke and the result is not
    known."""

    def __init__(self, code: int) -> None:
        super().__init__(f"ZooKeeper error {code}")
        self.code = code


class Listener(Protocol):
    def opened(self) -> None:
        """There is a connection, and a new epoch has begun."""

    def event(self, event: WatchEvent) -> None:
        """A watch fired. The path begins at the chroot; for events outside it is ''."""

    def closed(self, reason: str) -> None:
        """The connection is gone. All open requests have ended with `LOST`."""

    def troubled(self) -> None:
        """`Session.problem` has changed."""


class Session:
    """Construct it, set ``listener``, and call `run`. ``timeout`` is requested in seconds, but the ensemble may choose
    another one. ``tick``: seconds between two checks whether the connection is alive.

    ``floor`` is the highest zxid that was shown. Servers that know less are not accepted, so the mirror never goes
    back. A new bridge has no ``floor``. Nothing ``hidden`` comes through this session.
    """

    def __init__(
        self,
        hosts: ConnectString,
        clock: Callable[[], Ms],
        *,
        timeout: float = 6.0,
        identity: Identity | Digest | None = None,
        tls: TlsContext | None = None,
        hidden: PathFilter = NO_FILTER,
        tick: float = TICK,
    ) -> None:
        self.hosts = hosts
        self._filter = Filter(hidden, hosts) if hidden else None
        self.listener: Listener | None = None
        self.admits: Callable[[WireConnection, tuple[str, int], str, bool], Awaitable[bool]] | None = None
        """Can reject a server before its connection is used. See `zkbridge.zookeeper.discovery.Discovery.admits`."""
        self.epoch = 0
        self.floor = 0
        self.server = ""
        """host:port of the server that the session is on, or was on last."""
        self.id = 0
        self.timeout = int(timeout * 1000)
        """Negotiated, ms."""
        self.read_only = False
        self.distance = 0.0
        """Seconds that reaching the server took: its way there and back, at the least."""
        self.traffic = Traffic()
        self.awake = asyncio.Event()
        """While this is not set, the session sends no pings, like a client that sleeps. So the ensemble ends it after
        its timeout."""
        self.awake.set()
        self.problem: Problem | None = None
        """Why there is no connection, or what is wrong with it. The listener clears it, with `trouble`."""
        self.in_vain: Ms = 0
        """When it last began to try all servers and none opened a session; 0 after one did."""
        self._clock, self._tick = clock, tick
        self._asked = self.timeout
        self._identity, self._tls = identity, tls
        self._wire: WireConnection | None = None
        self._splitter: MultiReadSplitter | None = None
        self._password = NO_PASSWORD
        self._last_address: tuple[str, int] | None = None
        self._diagnoses = DiagnosisMemory()
        self._hold = 0.0
        self._given = False
        self._steady = False
        self._closing = False

    @property
    def connected(self) -> bool:
        return self._wire is not None and not self._wire.lost.done()

    @property
    def secure(self) -> bool:
        return self._tls is not None

    @property
    def zxid(self) -> int:
        """The highest zxid that the server has sent on this connection."""
        return self._wire.zxid if self._wire is not None else 0

    @property
    def heard(self) -> Ms:
        """When the server last sent something."""
        return self._wire.heard if self._wire is not None else 0.0

    @property
    def delay(self) -> float:
        """Seconds by which the server's messages may be late; see `WireConnection.delay`."""
        return self._wire.delay if self._wire is not None else 0.0

    def send(self, request: Sent, done: Done) -> None:
        """Send a request with full paths (`Hosts.absolute`). ``done(value, error)`` is called once, in the order of
        replies, and with `LOST` if there is no connection. A MultiRead that has to be retried in parts ends later."""
        self.traffic.watches += self._wire is not None and isinstance(request, AddWatch)
        self.send_all([(request, done)])

    def send_all(self, asked: Sequence[tuple[Sent, Done]]) -> None:
        """Send many requests together. For a watch use `send`, which counts it."""
        if self._splitter is not None:
            self._splitter.send_all(asked if self._filter is None else list(self._filter.asked(asked)))
            return
        for _, done in asked:
            done(None, LOST)

    async def ask(self, request: Sent, deadline: float = 5.0) -> Any:
        """Send a request and wait for the value. Raise `ZooKeeperError` or TimeoutError. Not for the mirror, because it
        keeps no order."""
        answer: asyncio.Future[Any] = asyncio.get_running_loop().create_future()

        def done(value: Any, error: int) -> None:
            if answer.done():
                return
            if error:
                answer.set_exception(ZooKeeperError(error))
            else:
                answer.set_result(value)

        self.send(request, done)
        async with asyncio.timeout(deadline):
            return await answer

    async def answers_at(self, host: str, port: int, deadline: float) -> bool:
        """Whether this session is on that server, and the server answers within ``deadline`` seconds."""
        try:
            async with asyncio.timeout(deadline):
                # One server may have several names: its address is what counts.
                found = await asyncio.get_running_loop().getaddrinfo(host, port, proto=6)
                if not self.connected or self._last_address not in [(str(entry[4][0]), port) for entry in found]:
                    return False
                await self.ask(ReadStat(self.hosts.to_absolute("/")), deadline)
        except ZooKeeperError as refused:
            return refused.code != LOST
        except (OSError, UnicodeError, TimeoutError):
            return False
        return True

    def drop(self, reason: str, problem: Problem | None = None, hold: float = 0.0) -> None:
        """Give up this connection, and look for another server after ``hold`` seconds."""
        self._hold = hold
        if problem is not None:
            self._given = True
            self.trouble(problem)
        if self._wire is not None:
            self._wire.abort(reason)

    def trouble(self, problem: Problem | None) -> None:
        problem = self._diagnoses.update(problem)
        if problem != self.problem:
            self.problem = problem
            if self.listener is not None:
                self.listener.troubled()

    # ── running ─────────────────────────────────────────────────────────────

    async def run(self) -> None:
        """Connect again and again, until `close` or cancellation."""
        pause = FIRST_PAUSE
        try:
            while not self._closing:
                self._steady = False
                try:
                    await self.step()
                except Exception:
                    log.exception("Unexpected error in the ZooKeeper session loop")
                if self._steady:
                    pause = FIRST_PAUSE
                hold, self._hold = self._hold, 0.0
                await _rest(max(pause, hold))
                pause = min(pause * 2, LAST_PAUSE)
        finally:
            if self._wire is not None:
                self._wire.abort("the bridge is shutting down")

    async def step(self) -> bool:
        """Try every server once, and stay with the first that opens a session until it is lost. Returns False if none
        did."""
        began = self._clock()
        attempts: list[Attempt] = []
        mute: list[NoSessionGranted] = []
        order = self.hosts.servers
        for host, address, port in await self._addresses(attempts):
            if self._closing:
                return True
            outcome = await self._try(host, address, port)
            if outcome is None:
                return True
            if isinstance(outcome, Attempt):
                attempts.append(outcome)
            else:
                mute.append(outcome)
            await _rest(BETWEEN)
        attempts += await asyncio.gather(*(diagnosis.examine(found, self.floor, self._tls) for found in mute))
        attempts.sort(key=lambda attempt: order.index((attempt.host, attempt.port)))
        self.in_vain = began
        self.trouble(diagnosis.problem(attempts))
        return False

    async def close(self) -> None:
        """End the session in the ensemble. Then `run` returns."""
        self._closing = True
        wire = self._wire
        if wire is not None and not wire.lost.done():
            wire.send(CloseSession(), lambda value, error: None)
            await asyncio.wait([wire.lost], timeout=1.0)
            wire.abort("the session was closed")

    async def _addresses(self, attempts: list[Attempt]) -> list[tuple[str, str, int]]:
        """Addresses of all servers, resolved anew, shuffled, the one that failed last at the end."""
        loop = asyncio.get_running_loop()

        async def resolve(host: str, port: int) -> list[tuple[str, str, int]]:
            try:
                async with asyncio.timeout(REACH):
                    found = await loop.getaddrinfo(host, port, proto=6)
            except (OSError, UnicodeError, TimeoutError):
                attempts.append(diagnosis.unresolved(host, port))
                return []
            return [(host, str(entry[4][0]), port) for entry in found]

        lists = await asyncio.gather(*(resolve(host, port) for host, port in self.hosts.servers))
        addresses = [address for found in lists for address in sorted(found)]
        # The first connection selects the installation. A random one would mix several in the history across restarts.
        if self.epoch or self.admits is None:
            random.shuffle(addresses)
        addresses.sort(key=lambda address: address[1:] == self._last_address)
        return addresses

    async def _try(self, host: str, address: str, port: int) -> Attempt | NoSessionGranted | None:
        """None when a connection stood, and is now lost; `NoSessionGranted` when it has to be found out why none came
        about."""
        wire = WireConnection(self._clock, self._relay, self.traffic)
        loop = asyncio.get_running_loop()
        secure: dict[str, Any] = {}
        if self._tls is not None:
            secure = {"ssl": self._tls.context, "server_hostname": host}
        try:
            async with asyncio.timeout(REACH):
                began = loop.time()
                await loop.create_connection(lambda: wire, address, port, **secure)
                self.distance = loop.time() - began
        except (OSError, TimeoutError) as error:
            if secure and not isinstance(error, ConnectionRefusedError):
                return NoSessionGranted(host, address, port, error)
            return diagnosis.refused(host, port, error)
        try:
            try:
                previous_id = self.id
                granted = await self._greet(wire, host)
                if not await self._is_admitted(wire, (host, port), address, resumed=self.id == previous_id):
                    await close_session(wire)
                    self._hold = DENIED
                    return Attempt(
                        host, port, "separate-installations", "the server's data differs from the displayed tree"
                    )
            except Expired:
                return await self._try(host, address, port)
            except Denied as denied:
                self._hold = DENIED
                return Attempt(host, port, "auth-refused", str(denied), denied.hint)
            except (Lost, TimeoutError) as error:
                return NoSessionGranted(host, address, port, wire.broken, isinstance(error, TimeoutError))
            self._last_address = (address, port)
            self.server = format_address(host, port)
            await self._serve(wire, granted)
            if not self._steady and not self._closing:
                keeper = await diagnosis.detect_keeper(host, address, port, self._tls)
                if keeper is not None:
                    self.trouble(keeper)
            return None
        finally:
            wire.abort("Zooscope abandoned the session")

    async def _greet(self, wire: WireConnection, host: str) -> GrantedSession:
        """Open the session, or a new one where the old one has expired, and say who comes; raise `Denied`."""
        connect = Connect(0, self.floor, self._asked, self.id, self._password, True)
        async with asyncio.timeout(REACH):
            granted = await wire.greet(connect)
        if granted.timeout <= 0:
            error = (
                Expired() if self.id else Lost("the server did not open a session")
            )  # which was a new one: not again at once
            self._forget()
            raise error
        if self._identity is not None:
            await self._identity.show(wire, host)
        async with asyncio.timeout(REACH):
            await admitted(wire)
        self.timeout, self.read_only = granted.timeout, granted.read_only
        self.id, self._password = granted.session, granted.password
        return granted

    async def _is_admitted(self, wire: WireConnection, server: tuple[str, int], ip: str, *, resumed: bool) -> bool:
        is_admitted = False
        try:
            async with asyncio.timeout(REACH):
                is_admitted = self.admits is None or await self.admits(wire, server, ip, resumed)
        finally:
            if not is_admitted:
                # Resuming this session later would pass as proof that the server belongs to the installation.
                self._forget()
        return is_admitted

    async def _serve(self, wire: WireConnection, granted: GrantedSession) -> None:
        loop = asyncio.get_running_loop()
        self._wire, self._given, self.in_vain = wire, False, 0
        self._splitter = MultiReadSplitter(wire.send_all)
        self.epoch += 1
        self.traffic.watches = 0
        log.info("Connected with session 0x%x to %s, epoch %d", granted.session, self.server, self.epoch)
        if self.listener is not None:
            self.listener.opened()
        began = looked = before = loop.time()
        while not wire.lost.done():
            await asyncio.wait([wire.lost], timeout=self._tick)
            now = loop.time()
            if self.awake.is_set():
                wire.tick(min(now - before, 2 * self._tick), self.timeout / 1000)
            before = now
            if self.read_only and now - looked > REACH:
                looked = now
                if await anyone_writes(self.hosts.servers, self._tls):
                    wire.abort("another server accepts writes again")
        self._steady = loop.time() - began >= STEADY
        reason = wire.lost.result()
        self.traffic.watches = 0
        if self.read_only:
            self._forget()
        log.info("Lost the connection to %s: %s", self.server, reason)
        if not self._closing and not self._given:
            if self._steady:
                self._diagnoses.clear()
            text = f"The connection to {self.server} was lost: {reason}."
            self.trouble(Problem("connection-lost", text, "Zooscope is trying all servers."))
        if self.listener is not None:
            self.listener.closed(reason)

    def _relay(self, event: WatchEvent) -> None:
        if self.listener is None:
            return
        path = self.hosts.to_relative(event.path)
        if self._filter is not None and self._filter.hides(event.path):
            if event.path != CONFIG:
                return
            path = None  # that the ensemble has other members is no secret
        if path != event.path:
            event = WatchEvent(event.kind, path or "", event.at, event.zxid)
        self.listener.event(event)

    def _forget(self) -> None:
        self.id, self._password = 0, NO_PASSWORD


async def _rest(longest: float) -> None:
    await asyncio.sleep(longest * random.uniform(0.5, 1.0))  # noqa: S311 - spreads bridges, guards nothing


def session_facts(
    session: Session,
    before: SessionStatus,
    *,
    live: bool,
    behind: Ms | None,
    published: bool,
    zxid: int,
    read: int,
    transactions: bool,
    now: Ms,
) -> SessionStatus:
    """The current facts. ``behind``: since when the tree is out of date, if that is too long for 'live'. ``published``:
    a tree has been shown. ``read``: znodes that the current walk has read. ``transactions``: the leader drives the
    tree."""
    state = before.state
    if live:
        state = "read-only" if session.read_only else "live" if behind is None else "catching-up"
    elif published:
        state = "stale"
    since = before.since
    if state == "catching-up" and behind is not None:
        since = behind
    elif state != before.state:
        since = min(now, session.heard or now) if state == "stale" else now
    return SessionStatus(
        state,
        since,
        session.epoch,
        zxid,
        session.server,
        session.id,
        session.timeout,
        read,
        session.problem,
        transactions,
    )
