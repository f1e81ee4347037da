"""Sends topics to web processes: a WebSocket server on a Unix socket that only this user can open. Web processes on
other hosts reach it over TLS, with a certificate.

A web process that is connected is called a hub. Each hub has one `Writer`. If there are many hubs, `Channel` can
publish topics to all of them at once.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
import os
import socket
import ssl
import stat
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from operator import ge
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec
from websockets.asyncio.server import Server, ServerConnection, serve, unix_serve
from websockets.exceptions import ConnectionClosed

from zkbridge.protocol.base import Message, Ms, Problem
from zkbridge.protocol.clusters import Bridges, split_host_port
from zkbridge.protocol.frames import (
    HEARTBEAT_TIMEOUT_SECONDS,
    MAX_HUB_FRAME_BYTES,
    NO_QUOTA_USAGE,
    USER_QUOTA,
    Call,
    ErrorFrame,
    Heartbeat,
    Hello,
    HubFrame,
    HubSubscribe,
    Limits,
    Presence,
    QuotaUsage,
    Result,
    Unsubscribe,
)
from zkbridge.protocol.topics import InvalidTopicError
from zkbridge.runtime.subscriptions import Values
from zkbridge.runtime.writer import Writer

if TYPE_CHECKING:
    from zkbridge.runtime.channel_layer import Channel

MAX_CALLS = 32
"""Calls of one hub that can run at a time."""

MAX_OUTGOING = 256
"""Answers that can wait for a hub. If there are more, the hub does not read, and its socket is closed."""

HANDSHAKE = 3.0
"""Seconds that somebody on another host has to show a certificate. Web processes wait no longer themselves."""

UNFINISHED = 100
"""Connections from other hosts that can be without a certificate at the same time. Each needs an open file, and many
systems allow 1,024."""

REMIND = 600.0
"""Seconds after which the log says again that the same host was refused for the same reason."""

logger = logging.getLogger(__name__)

_client = ContextVar("_client", default="")
"""The address of the host whose connection is being accepted. asyncio does everything for a connection in a copy of the
context in which it was accepted."""

_decoder = msgspec.json.Decoder(HubFrame)


class CannotListen(Exception):
    """Raised if a bridge cannot listen. The text says why and what to do."""


class StreamServer:
    """Sends ``values`` to any number of hubs. Call `open`, then `wake` after every change, then `close`. ``hello`` and
    ``epoch`` are called when they are needed. ``answer`` carries out a call and never raises. ``bridges`` is None if no
    web process runs on another host."""

    def __init__(
        self,
        path: Path,
        values: Values,
        *,
        hello: Callable[[], Hello],
        epoch: Callable[[], int],
        answer: Callable[[Call], Awaitable[Result]],
        clock: Callable[[], Ms],
        bridges: Bridges | None = None,
    ) -> None:
        self.path = path
        self._bridges = bridges
        self.values = values
        self.hello = hello
        self.epoch = epoch
        self.answer = answer
        self.clock = clock
        self.channel: Channel | None = None
        """Publishes topics to all hubs at once; None if `Bridges` names no Redis."""
        self._publishing: asyncio.Task[None] | None = None
        self._lines: set[_Line] = set()
        self._people: dict[str, QuotaUsage] = {}
        """What people have open at all hubs together."""
        self._crowded: set[str] = set()
        """Those who have as many places as one person may."""
        self._calls: set[asyncio.Task[None]] = set()
        self._servers: list[Server] = []
        self._port: _Port | None = None
        self._inode = 0
        self._since = self._woken = clock()
        """Since when this process has run without a pause, and when it was last seen to."""

    async def open(self) -> None:
        """Listen. Raise `CannotListen`."""
        usual: dict[str, Any] = {
            "max_size": MAX_HUB_FRAME_BYTES,
            "compression": None,
            "server_header": None,
            "close_timeout": 0.5,
        }
        listening = bind(self.path)
        self._inode = self.path.stat().st_ino
        self._servers = [await unix_serve(self._serve, sock=listening, **usual)]
        if self._bridges is not None and self._bridges.listen:
            place, context = split_host_port(self._bridges.listen), certified(self._bridges)
            assert place is not None
            try:
                port = self._port = _Port(place)
            except OSError as error:
                words = f"Cannot listen on {self._bridges.listen}: {error.strerror or error}."
                raise CannotListen(f"{words} Check 'listen' in the cluster's 'bridges' table.") from None
            self._servers.append(await serve(self._serve, sock=port, ssl=context, open_timeout=HANDSHAKE, **usual))
            logger.info("Listening for remote web processes on %s", self._bridges.listen)
        if self._bridges is not None and self._bridges.redis_url:
            from zkbridge.runtime.channel_layer import Channel  # its library is installed only where it is used

            self.channel = Channel(self._bridges.redis_url, self.hello().run, self.values, self.clock, self.epoch)
            self._publishing = asyncio.create_task(self.channel.run())

    def wake(self) -> None:
        """Something may have changed: check at once. Call this several times a second in any case."""
        now = self.clock()
        if now - self._woken > HEARTBEAT_TIMEOUT_SECONDS * 1000:
            self._since = now  # web processes have chosen another bridge, and should stay there
        self._woken = now
        for line in self._lines:
            line.writer.wake()
        if self.channel is not None:
            self.channel.writer.wake()

    async def close(self) -> None:
        """Stop listening and close all connections. Running calls are given up, and their hubs report 'unknown'."""
        for server in self._servers:
            server.close(code=1001, reason="the bridge is stopping")
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(asyncio.gather(*(server.wait_closed() for server in self._servers)), 0.7)
        self._servers = []
        if self._publishing is not None:
            self._publishing.cancel()
        for call in self._calls:
            call.cancel()
        with contextlib.suppress(OSError):
            if self.path.stat().st_ino == self._inode:
                self.path.unlink()

    def beat(self, line: _Line) -> Heartbeat:
        """For the hub ``line``, with the pages of all other hubs."""
        viewers = sum(other.viewers for other in self._lines if other is not line)
        return Heartbeat(self.clock(), since=self._since, viewers=viewers)

    def count(self, line: _Line, people: dict[str, QuotaUsage]) -> None:
        """These people now have so many places at the hub ``line``."""
        for name, places in people.items():
            before = line.people.pop(name, NO_QUOTA_USAGE)
            if any(places):
                line.people[name] = places
            total = _sum(self._people.pop(name, NO_QUOTA_USAGE), places, before)
            if any(total):
                self._people[name] = total
            if any(map(ge, total, USER_QUOTA)):
                self._crowded.add(name)
            else:
                self._crowded.discard(name)

    def limits(self, line: _Line) -> dict[str, QuotaUsage]:
        """How many places this hub can give to people who have all places that one person may have. It is what they
        leave at other hubs, but at least an equal share: logins that count as one person can be different people, and
        one of them may have taken everything elsewhere."""
        found = {}
        for name in self._crowded:
            hubs = sum(name in other.people or other is line for other in self._lines)
            left = _sum(USER_QUOTA, line.people.get(name, NO_QUOTA_USAGE), self._people[name])
            pages, topics, searches = (max(most // hubs, free) for most, free in zip(USER_QUOTA, left, strict=True))
            found[name] = (pages, topics, searches)
        return found

    def begin(self, call: Awaitable[None]) -> asyncio.Task[None]:
        """Carry out a call to its end, even if its hub disconnects, because it may already have taken effect."""
        task = asyncio.ensure_future(call)
        self._calls.add(task)
        task.add_done_callback(self._calls.discard)
        return task

    async def _serve(self, connection: ServerConnection) -> None:
        if self._port is not None:
            self._port.finished(connection.transport.get_extra_info("socket").fileno())
        line = _Line(self, connection)
        self._lines.add(line)
        logger.info("Web process connected (%d in total)", len(self._lines))
        try:
            await line.run()
        finally:
            self._lines.discard(line)
            logger.info("Web process disconnected (%d remaining)", len(self._lines))


class _Line:
    """One hub's connection."""

    def __init__(self, server: StreamServer, connection: ServerConnection) -> None:
        self.viewers = 0
        self.people: dict[str, QuotaUsage] = {}
        """What people have open at this hub."""
        self._limits: dict[str, QuotaUsage] = {}
        self._server = server
        self._connection = connection
        self.writer = Writer(server.values, server.clock, server.epoch, self._beat, self._send)
        self._say = self.writer.say
        self._calls = 0

    async def run(self) -> None:
        self._say(self._server.hello())
        writer = asyncio.create_task(self._write())
        try:
            await self._read()
        finally:
            writer.cancel()
            self._server.count(self, dict.fromkeys(self.people, NO_QUOTA_USAGE))
            self.writer.subscriptions.close()
            if self._server.channel is not None:
                self._server.channel.leave(self.writer)
            with contextlib.suppress(asyncio.CancelledError, ConnectionClosed):
                await writer

    async def _write(self) -> None:
        try:
            await self.writer.run()
        except ConnectionClosed:
            pass
        except Exception:
            logger.exception("Unexpected error while streaming to a web process")
            await self._connection.close(1011)

    async def _send(self, frame: Message, text: bytes) -> None:
        await self._connection.send(text, text=True)

    def _beat(self) -> Heartbeat:
        limits = self._server.limits(self)
        if limits != self._limits:
            self._limits = limits
            self._say(Limits(limits))
        return self._server.beat(self)

    async def _read(self) -> None:
        try:
            async for message in self._connection:
                self._take(message)
                if len(self.writer.outgoing) > MAX_OUTGOING:
                    logger.warning("Disconnecting a web process that is not reading its responses")
                    await self._connection.close(1008, "responses are not being read")
                    return
        except ConnectionClosed:
            return

    def _take(self, message: str | bytes) -> None:
        try:
            frame = _decoder.decode(message)
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
            self._say(
                ErrorFrame(Problem("bad-frame", f"The frame is not valid: {error}.", "See docs/reference/protocol.md."))
            )
            return
        if isinstance(frame, HubSubscribe):
            try:
                self._subscribe(frame)
            except InvalidTopicError as bad:
                self._say(ErrorFrame(bad.problem, frame.topic))
        elif isinstance(frame, Unsubscribe):
            self.writer.subscriptions.unsubscribe(frame.topic)
            if self._server.channel is not None:
                self._server.channel.unsubscribe(frame.topic, self.writer)
        elif isinstance(frame, Presence):
            self.viewers = frame.viewers
            self._server.count(self, frame.users)
        elif self._calls >= MAX_CALLS:
            words = f"{self._calls} actions are already running, which is the limit."
            self._say(Result(frame.id, problem=Problem("too-many", words, "Try again when one has finished.")))
        else:
            self._calls += 1
            self._server.begin(self._call(frame))

    def _subscribe(self, frame: HubSubscribe) -> None:
        """A topic comes on this connection or through Redis. It begins one way before it ends the other way, because
        its value is dropped when nobody has it."""
        channel = self._server.channel
        if channel is not None and frame.published:
            channel.subscribe(frame.topic, frame.priority, self.writer)
            self.writer.subscriptions.unsubscribe(frame.topic)
            return
        self.writer.subscriptions.subscribe(frame.topic, frame.priority)
        self.writer.wake()
        if channel is not None:
            channel.unsubscribe(frame.topic, self.writer)

    async def _call(self, call: Call) -> None:
        try:
            self._say(await self._server.answer(call))
        finally:
            self._calls -= 1


def _sum(before: QuotaUsage, more: QuotaUsage, less: QuotaUsage) -> QuotaUsage:
    pages, topics, searches = (one + two - three for one, two, three in zip(before, more, less, strict=True))
    return pages, topics, searches


class _Port(socket.socket):
    """A listening socket that accepts anybody, and has at most `UNFINISHED` connections that have not shown a
    certificate yet.

    If there are more, it ends the oldest one of the address with the most. So a web process can always connect, because
    it shows its certificate at once.
    """

    def __init__(self, place: tuple[str, int]) -> None:
        family = socket.getaddrinfo(*place, type=socket.SOCK_STREAM)[0][0]
        super().__init__(fileno=socket.create_server(place, family=family).detach())
        self._unfinished: dict[socket.socket, str] = {}

    def accept(self) -> tuple[socket.socket, Any]:
        """asyncio calls this for each connection."""
        connection, address = super().accept()
        _client.set(address[0])
        self.finished(-1)
        self._unfinished[connection] = address[0]
        if len(self._unfinished) > UNFINISHED:
            ((crowded, _),) = Counter(self._unfinished.values()).most_common(1)
            oldest = next(one for one, of in self._unfinished.items() if of == crowded)
            del self._unfinished[oldest]
            with contextlib.suppress(OSError):
                oldest.shutdown(socket.SHUT_RDWR)
        return connection, address

    def finished(self, number: int) -> None:
        """The connection with this file number has shown its certificate. Those that were closed have the number -1."""
        self._unfinished = {one: of for one, of in self._unfinished.items() if one.fileno() not in (number, -1)}


class _Handshake(ssl.SSLObject):
    """Logs why a connection fails. asyncio and websockets only close it."""

    def do_handshake(self) -> None:
        try:
            super().do_handshake()
        except (ssl.SSLWantReadError, ssl.SSLWantWriteError, ssl.SSLEOFError):
            raise
        except ssl.SSLError as error:
            why = getattr(error, "verify_message", "") or (error.reason or str(error)).replace("_", " ").lower()
            _tell_refused(_client.get(), why, int(time.monotonic() / REMIND))
            raise


@functools.lru_cache(100)
def _tell_refused(client: str, why: str, period: int) -> None:
    """Log this once for each host, reason and period."""
    logger.warning("Rejected the web process at %s: %s", client, why)


def certified(bridges: Bridges) -> ssl.SSLContext:
    """Lets in whoever has a certificate of the authority ``ca``, and nobody else. Raise `CannotListen`.

    The files are read for each connection, because certificates are renewed while a bridge runs.
    """
    context = _read(bridges)

    def renew(connection: ssl.SSLObject, name: str | None, old: ssl.SSLContext) -> None:
        try:
            connection.context = _read(bridges)
        except CannotListen as error:
            logger.warning("Keeping the previously loaded certificates. %s", error)

    context.sni_callback = renew
    context.sslobject_class = _Handshake
    return context


def _read(bridges: Bridges) -> ssl.SSLContext:
    try:
        for file in (bridges.ca, bridges.certificate, bridges.key):
            Path(file).read_bytes()  # its error names the file
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=bridges.ca)
        context.load_cert_chain(bridges.certificate, bridges.key, "")
    except OSError as error:
        file = error.filename or f"{bridges.ca}, {bridges.certificate} or {bridges.key}"
        raise CannotListen(f"Cannot load {file} from the 'bridges' table: {error.strerror or error}.") from None
    context.verify_mode = ssl.CERT_REQUIRED
    return context


def bind(path: Path) -> socket.socket:
    """A listening socket at ``path`` with mode 0600, in a directory with mode 0700, which is created if necessary.

    An old socket that nobody uses is removed. Raise `CannotListen` if the socket is in use, if something else is there,
    or if others can open the directory.
    """
    if len(os.fsencode(path)) > 100:
        raise CannotListen(f"The Unix socket path is longer than 100 bytes: {path}. Use a shorter path.")
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    directory = path.parent.stat()
    if directory.st_uid != os.getuid() or stat.S_IMODE(directory.st_mode) & 0o077:
        raise CannotListen(
            f"The directory {path.parent} is accessible to other users. Use one that you own, with mode 0700."
        )
    if path.is_socket():
        if _answers(path):
            raise CannotListen(f"Another bridge is already listening on {path}. Stop it, or choose another socket.")
        path.unlink()
    elif path.exists():
        raise CannotListen(f"{path} exists and is not a socket. Remove it, or choose another path.")
    listening = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        listening.bind(str(path))
        path.chmod(0o600)
        listening.listen(128)
        listening.setblocking(False)
    except OSError as error:
        listening.close()
        raise CannotListen(f"Cannot listen on {path}: {error.strerror}.") from error
    return listening


def _answers(path: Path) -> bool:
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as probe:
        probe.settimeout(1)
        try:
            probe.connect(str(path))
        except ConnectionRefusedError:
            return False
        except OSError:
            return True  # its queue is full, or it is slow: somebody is there
        return True
