"""The application for daphne: ``python -m daphne … dashboard.asgi_server:application``.

daphne's own WebSockets give each frame to the event loop, which needs several steps to write it. If a frame goes to
many pages, this is most of its cost. Here a frame is written at once if the socket accepts it, and a text for many
pages is framed only once.
"""

from __future__ import annotations

import asyncio
import gc
import resource
import struct
from contextlib import suppress
from contextvars import ContextVar
from typing import Any

from daphne import http_protocol, server
from daphne.ws_protocol import WebSocketFactory, WebSocketProtocol
from twisted.internet import reactor
from twisted.internet.defer import Deferred, DeferredList
from twisted.internet.tcp import Connection

from dashboard import asgi
from dashboard.core.http_limits import MOST, Channel, Request, Unfinished

STALLED = 60.0
"""Seconds after which a connection is ended if its client reads nothing of an answer."""

current: ContextVar[SteadyRequest | None] = ContextVar("current", default=None)
"""The request for which an application is being created."""


class Pace:
    """Answers go out at the pace of who reads them. daphne takes all that an application sends, however slow its
    reader.

    Told by Twisted whether the connection takes more.
    """

    def __init__(self) -> None:
        self.flowing = asyncio.Event()
        self.flowing.set()

    def pauseProducing(self) -> None:  # noqa: N802 - Twisted's name, as all here
        self.flowing.clear()

    def resumeProducing(self) -> None:  # noqa: N802
        self.flowing.set()

    def stopProducing(self) -> None:  # noqa: N802
        self.flowing.set()


class SteadyRequest(Request):
    _pace: Pace | None = None

    def process(self) -> Any:
        marked = current.set(self)
        try:
            return super().process()  # which makes the application before it returns
        finally:
            current.reset(marked)

    def handle_reply(self, message: dict[str, Any]) -> None:
        if message["type"] == "http.response.body" and not self.finished and self.channel is not None:
            if message.get("more_body") and self._pace is None:
                self._pace = Pace()
                self.registerProducer(self._pace, True)
            elif not message.get("more_body") and self._pace is not None:
                self._flow()
        super().handle_reply(message)

    def handle_exception(self, exception: Exception) -> None:
        """The application failed. If the answer had begun, the connection is closed, so that nobody waits for the
        rest."""
        if not self._response_started:
            super().handle_exception(exception)
        elif self.channel is not None:
            self.channel.forceAbortClient()

    async def drained(self) -> None:
        """Wait until the connection accepts more data or is gone. End it if it accepts nothing for too long."""
        if self._pace is None:
            return
        try:
            async with asyncio.timeout(STALLED):
                await self._pace.flowing.wait()
        except TimeoutError:
            if self.channel is not None:
                self.channel.forceAbortClient()

    def connectionLost(self, reason: Any) -> None:  # noqa: N802
        self._flow()
        super().connectionLost(reason)

    def _flow(self) -> None:
        if self._pace is not None:
            self._pace.flowing.set()
            self._pace = None
            if self.channel is not None:
                self.unregisterProducer()


def paced(application: Any) -> Any:
    """``application``, which waits if its client reads slowly, and has a large body in its scope."""

    async def steady(scope: dict[str, Any], receive: Any, send: Any) -> None:
        request = current.get() if scope["type"] == "http" else None
        if request is None:
            await application(scope, receive, send)
            return

        async def send_and_wait(message: dict[str, Any]) -> None:
            await send(message)
            await request.drained()

        await application({**scope, "body": request.body}, receive, send_and_wait)

    return steady


application = paced(asgi.application)


class PromptSocket(WebSocketProtocol):  # type: ignore[misc]
    """The socket of a page. It writes at once, unless older data wait."""

    framed: tuple[str, bytes] = ("", b"")
    """The last text for any page, and its frame, because the hub sends the same text to many pages."""

    def serverClose(self, code: int | None = None, reason: str = "") -> None:  # noqa: N802
        """daphne's own way raises an error for the codes that are not an application's, such as 1011."""
        if self.state == self.STATE_OPEN:
            self.sendCloseFrame(code or 1000, reason.encode())

    def serverSend(self, content: str | bytes, binary: bool = False) -> None:  # noqa: N802 - daphne's name
        if isinstance(content, bytes) or self.state != self.STATE_OPEN:
            super().serverSend(content, binary)
            return
        text, raw = PromptSocket.framed
        if text is not content:
            raw = frame(content.encode())
            PromptSocket.framed = (content, raw)
        self.sendData(raw)

    def sendData(self, data: bytes, sync: bool = False, chopsize: int | None = None) -> None:  # noqa: N802 - autobahn's
        if self.state == self.STATE_OPEN and not (sync or chopsize or self.send_queue) and idle(self.transport):
            written = self.transport.writeSomeData(data)
            if written == len(data):
                return
            if isinstance(written, int):
                data = data[written:]  # an exception else: Twisted meets it again, and ends the connection
        super().sendData(data, sync, chopsize)


def frame(payload: bytes) -> bytes:
    """A complete text message from a server (RFC 6455, 5.2)."""
    size = len(payload)
    if size < 126:
        return struct.pack("!BB", 0x81, size) + payload
    if size < 65_536:
        return struct.pack("!BBH", 0x81, 126, size) + payload
    return struct.pack("!BBQ", 0x81, 127, size) + payload


def idle(transport: object) -> bool:
    """Whether this is a plain TCP connection with no waiting data."""
    return (
        isinstance(transport, Connection)
        and not transport.TLS
        and bool(transport.connected)
        and not transport.disconnecting
        and not transport._tempDataLen
        and len(transport.dataBuffer) == transport.offset
    )


def _all_files() -> int:
    """Let this process open as many files as it may at all: many systems begin with 1,024, and each page takes one."""
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    with suppress(OSError, ValueError):  # macOS says that there is no limit, and has one
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    return resource.getrlimit(resource.RLIMIT_NOFILE)[0]


RESTART = 1012
"""The close code that lets pages come back in turn."""

FAREWELL = 1.0
"""Seconds that pages have to take leave, of the 1.5 after which `serve` kills the process."""


def close_pages(server: Any) -> Deferred[Any]:
    """Tell all pages that the process ends, and wait until they have heard it."""
    pages = [page for page in server.connections if isinstance(page, PromptSocket) and page.state == page.STATE_OPEN]
    for page in pages:
        page.serverClose(RESTART, "Zooscope is restarting.")
    heard = DeferredList([page.is_closed for page in pages])
    return heard.addTimeout(FAREWELL, reactor).addErrback(lambda late: None)  # type: ignore[arg-type]


class Factory(http_protocol.HTTPFactory):  # type: ignore[misc]
    """Makes `Channel`s. At most half of the possible open files are for connections with an unfinished request."""

    protocol = Channel

    def __init__(self, server: Any) -> None:
        super().__init__(server)
        # Twisted calls this before daphne ends the applications, because it was added before.
        reactor.addSystemEventTrigger("before", "shutdown", close_pages, server)  # type: ignore[attr-defined]
        self.unfinished = Unfinished(min(_all_files() // 2, MOST))

    def buildProtocol(self, address: Any) -> Any:  # noqa: N802 - Twisted's name
        channel = super().buildProtocol(address)
        channel.requestFactory = SteadyRequest
        return channel


server.HTTPFactory = Factory
WebSocketFactory.protocol = PromptSocket

# All code is loaded now, and stays. Otherwise Python would look for garbage in it again and again, while pages wait.
gc.collect()
gc.freeze()
