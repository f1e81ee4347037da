"""Limits for HTTP requests in daphne: how long they take, how many there are, and whose bodies are read.

daphne itself reads every body before it asks the application who sent it, and keeps a connection as long as a byte
comes from time to time.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from io import BytesIO
from math import inf
from typing import Any

from daphne.http_protocol import WebRequest
from django.conf import settings
from twisted.protocols.basic import LineReceiver
from twisted.web.http import HTTPChannel

from dashboard.core import addresses, errors
from zkbridge.protocol.base import Problem

LATE = 30.0
"""Seconds that a request can be later than the slowest allowed connection."""

SLOWEST = 50_000
"""Bytes a second of the slowest allowed connection: 0.4 Mbit/s. So headers have 30 s, and 1 GB has five and a half
hours."""

MOST = 10_000
"""Unfinished requests from all addresses. Each can need 80 KB of memory."""

MOST_OF_ONE = 2_000
"""Unfinished requests from one address: 300 people, each with six connections of a browser."""


class Unfinished:
    """Connections with an unfinished request. It is not known yet who sent it.

    If there are too many, the oldest connection of the address with the most is ended. So everybody can connect, even
    from an address that somebody floods, because a browser sends its request at once.
    """

    def __init__(self, most: int) -> None:
        self._most = most
        self._addresses: dict[Channel, str] = {}
        self._waiting: dict[str, dict[Channel, None]] = {}

    def add(self, channel: Channel, request: Request | None = None) -> None:
        """Add a connection. If it is from a proxy, the client is known when the headers of its ``request`` are
        complete."""
        self.discard(channel)
        address, is_proxy = channel.client(request)
        self._addresses[channel] = address
        same = self._waiting.setdefault(address, {})
        same[channel] = None
        if len(same) > MOST_OF_ONE and not is_proxy:
            self._end_longest(same)
        elif len(self._addresses) > self._most:
            self._end_longest(max(self._waiting.values(), key=len))

    def discard(self, channel: Channel) -> None:
        address = self._addresses.pop(channel, None)
        if address is not None:
            del self._waiting[address][channel]
            if not self._waiting[address]:
                del self._waiting[address]

    def _end_longest(self, waiting: dict[Channel, None]) -> None:
        longest = next(iter(waiting))
        self.discard(longest)
        longest.transport.abortConnection()


class Channel(HTTPChannel):  # type: ignore[misc]
    """A connection. The application is asked about a large body before it is read."""

    _due = 0.0
    """When the next bytes must have come, on the reactor's clock; 0 between requests."""
    _last = inf
    """When the last ones must have come."""

    def connectionMade(self) -> None:  # noqa: N802 - Twisted's name, as all here
        super().connectionMade()
        self.factory.unfinished.add(self)

    def connectionLost(self, reason: Any) -> None:  # noqa: N802
        self.factory.unfinished.discard(self)
        super().connectionLost(reason)

    def dataReceived(self, data: bytes) -> None:  # noqa: N802
        """Twisted gives a connection another minute for each byte. Here, the time depends on the number of bytes."""
        if self.timeOut is not None:
            latest = self._now() + LATE
            self._due = min((self._due or latest) + len(data) / SLOWEST, latest, self._last)
            self.setTimeout(max(0.0, self._due - self._now()))
        LineReceiver.dataReceived(self, data)

    def allHeadersReceived(self) -> None:  # noqa: N802
        request = self.requests[-1]
        if self.length is not None and self.length <= settings.MAX_BODY:
            super().allHeadersReceived()
            if self.length:
                self.factory.unfinished.add(self, request)
            return
        is_asked_for = request.requestHeaders.hasHeader(b"Expect")
        for name in (b"Expect", b"Upgrade"):  # Twisted would ask for the body at once; no socket begins with one
            request.requestHeaders.removeHeader(name)
        super().allHeadersReceived()
        self.persistent = False
        request.responseHeaders.setRawHeaders(b"Connection", [b"close"])
        request.body = Body(self, is_asked_for)
        self.pause()
        self.factory.unfinished.discard(self)
        request.requestReceived(self._command, self._path, self._version)

    def allContentReceived(self) -> None:  # noqa: N802
        self.factory.unfinished.discard(self)
        super().allContentReceived()

    def requestDone(self, request: Any) -> None:  # noqa: N802
        self._due = 0.0
        # Whoever does not read an answer is not waited for longer than the slowest line takes. One in pieces was read.
        unread = 0 if request.chunked else request.sentLength
        self._savedTimeOut = self.factory.timeOut + unread / SLOWEST
        self.setTimeout(self._savedTimeOut)
        self.factory.unfinished.add(self)
        super().requestDone(request)

    def pause(self) -> None:
        """Stop reading. This time does not count for the client."""
        self._due -= self._now()
        self.setTimeout(None)
        self.transport.pauseProducing()

    def resume(self) -> None:
        """Continue reading."""
        self._due += self._now()
        self.setTimeout(self._due - self._now())
        self.transport.resumeProducing()

    def linger(self) -> None:
        """The answer was sent before the whole body came. A client that is still sending often does not read answers,
        so the rest is accepted for a while."""
        self._last = self._now() + LATE
        if self.timeOut is None:
            self.resume()

    def timeoutConnection(self) -> None:  # noqa: N802
        self.setTimeout(None)
        if self.transport.disconnecting:  # as soon as the rest is read, for which nobody waits any longer
            self.forceAbortClient()
            return
        if self._due and not any(request.startedWriting for request in self.requests):
            self._refuse("408 Request Timeout", errors.make_problem("request-timeout"))
        super().timeoutConnection()

    def lineLengthExceeded(self, line: bytes) -> None:  # noqa: N802
        """Twisted itself would close the connection without an answer."""
        words = f"The URL or a header is longer than {self.MAX_LENGTH:,} bytes."
        self._refuse("414 URI Too Long", errors.make_problem("uri-too-long", words, "Send a shorter request."))
        self.loseConnection()

    def client(self, request: Request | None) -> tuple[str, bool]:
        """The address of the client as far as it is known, and whether it is a proxy."""
        peer = getattr(self.getPeer(), "host", "")
        headers = request.requestHeaders.getRawHeaders(b"X-Forwarded-For", []) if request is not None else []
        address = addresses.get_client_address(peer, headers, settings.PROXIES)
        return addresses.get_client_network(address), not address or addresses.is_trusted(address, settings.PROXIES)

    def _refuse(self, status: str, problem: Problem) -> None:
        body = errors.json_response(problem).content
        head = f"HTTP/1.1 {status}\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n"
        self.transport.write(f"{head}Connection: close\r\n\r\n".encode() + body)

    def _now(self) -> float:
        return float(self.factory.reactor.seconds())


class Body:
    """A large body. It stays in the network until somebody reads it, who then knows who sent it."""

    def __init__(self, channel: Channel, is_asked_for: bool) -> None:
        self.is_whole = False
        self._channel = channel
        self._is_asked_for = is_asked_for
        """Whether its sender waits to be told to send it."""
        self._pieces: asyncio.Queue[bytes] = asyncio.Queue()

    async def __aiter__(self) -> AsyncIterator[bytes]:
        if self._is_asked_for:
            self._channel.transport.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        while True:
            if self._pieces.empty():
                self._channel.resume()
            piece = await self._pieces.get()
            if not piece:
                return
            yield piece

    def take(self, piece: bytes) -> None:
        """A part has come. More comes when this part has been read."""
        self._pieces.put_nowait(piece)
        if self._channel.timeOut is not None:
            self._channel.pause()

    def end(self) -> None:
        """The body is complete."""
        self.is_whole = True
        self._pieces.put_nowait(b"")


class Request(WebRequest):  # type: ignore[misc]
    """Has a `Body` if that is large. A small one is read before the application is asked, as in daphne."""

    body: Body | None = None
    _is_answered = False

    def gotLength(self, length: int | None) -> None:  # noqa: N802
        """Twisted would open a file for each large body."""
        self.content = BytesIO()

    def handleContentChunk(self, data: bytes) -> None:  # noqa: N802
        if self.body is None:
            super().handleContentChunk(data)
        elif not self._is_answered:
            self.body.take(data)

    def requestReceived(self, command: bytes, path: bytes, version: bytes) -> None:  # noqa: N802
        """With a large body this is called twice: after the headers, and at the end."""
        if self.path is None:
            super().requestReceived(command, path, version)
        elif self.body is not None:
            self.body.end()
            if self._is_answered:
                self.finish()

    def finish(self) -> None:
        """The rest of the body is thrown away."""
        if self.body is None or self.body.is_whole:
            super().finish()
        elif not self._is_answered:
            self._is_answered = True
            self.channel.factory.unfinished.add(self.channel, self)
            self.channel.linger()
