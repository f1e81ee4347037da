"""One TCP connection to a server: frames, replies and watch events, in the order in which they arrive.

Everything is passed on directly from `data_received`. So a listener gets events and replies in the order in which the
server sent them, and there is no queue that could grow.
"""

from __future__ import annotations

import asyncio
import struct
from collections import deque
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

import msgspec
from kazoo.protocol.serialization import Connect

from zkbridge.model.observations import WatchEvent, WatchEventKind
from zkbridge.protocol.base import Ms
from zkbridge.zookeeper.requests import Malformed, Sent, read_text

LOST = -4
"""ConnectionLoss, the code of requests whose connection broke."""

MAX_FRAME = 256 * 1024 * 1024
"""Longer frames are treated as invalid. (The names of a million children need 40 MB.)"""

Done = Callable[[Any, int], None]
"""Called once with the value and 0, or with None and the (negative) code of an error. The calls are in the order of the
replies."""

_LENGTH = struct.Struct("!i")
_REPLY = struct.Struct("!iqi")
_REQUEST = struct.Struct("!ii")
_EVENT = struct.Struct("!ii")
_EVENT_XID, _PING_XID, _AUTH_XID = -1, -2, -4
_PING = _LENGTH.pack(8) + _REQUEST.pack(_PING_XID, 11)
_KINDS: dict[int, WatchEventKind] = {1: "created", 2: "deleted", 3: "data", 4: "children"}


class GrantedSession(msgspec.Struct, frozen=True):
    """The session from the server. ``timeout`` is in ms; 0 means that the session has expired."""

    session: int
    password: bytes
    timeout: int
    read_only: bool


class Traffic(msgspec.Struct):
    """The traffic of one session on all connections."""

    watches: int = 0
    """Set over the wire that stands."""
    requests: int = 0
    """Frames sent, with pings."""
    received: int = 0
    """Bytes."""


class Lost(Exception):
    """Raised if the connection broke. The text says why."""


class WireConnection(asyncio.Protocol):
    """``on_event`` and the callbacks of requests run inside `data_received`. They must not block or raise."""

    def __init__(
        self, clock: Callable[[], Ms], on_event: Callable[[WatchEvent], None], traffic: Traffic | None = None
    ) -> None:
        self.zxid = 0
        """Highest zxid in the header of any reply."""
        self.heard: Ms = clock()
        """When bytes arrived last."""
        self.lost: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        """Done, with the reason in words, once the connection is gone."""
        self.broken: Exception | None = None
        """What broke it, where something of this side's network did."""
        self._clock = clock
        self._on_event = on_event
        self._traffic = traffic or Traffic()
        self._transport: asyncio.Transport | None = None
        self._greeted: asyncio.Future[GrantedSession] = asyncio.get_running_loop().create_future()
        self._buffer = bytearray()
        self._pending: deque[tuple[int, Sent, Done, float]] = deque()
        """With the moment that each was sent, by the event loop's clock."""
        self._took = 0.0
        self._xid = 0
        self._pings = 0
        self._silence = 0.0
        self._unsent = 0.0
        self._waited = 0.0
        """Seconds that the server has had for the request whose turn it is."""

    @property
    def delay(self) -> float:
        """Seconds between a request and its answer: for the last answer, or for a missing one if that is longer.
        Everything that the server sent before, also events, is at most this old."""
        owed = asyncio.get_running_loop().time() - self._pending[0][3] if self._pending else 0.0
        return max(self._took, owed)

    # ── asyncio's side ──────────────────────────────────────────────────────

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport

    def connection_lost(self, exc: Exception | None) -> None:
        self.broken = exc
        self._end("the server closed the connection" if exc is None else f"connection error ({exc})")

    def data_received(self, data: bytes) -> None:
        self.heard = self._clock()
        self._silence = 0.0
        self._traffic.received += len(data)
        if self._buffer:
            self._buffer += data
            received: bytes | bytearray = self._buffer
        else:
            received = data
        offset, end = 0, len(received)
        while end - offset >= 4 and not self.lost.done():
            (length,) = _LENGTH.unpack_from(received, offset)
            if not 0 <= length <= MAX_FRAME:
                self._spoil(f"a frame of {length} bytes")
                return
            if end - offset - 4 < length:
                break
            frame = bytes(memoryview(received)[offset + 4 : offset + 4 + length])
            offset += 4 + length
            try:
                hand_on = self._take(frame)
            except (Malformed, struct.error, ValueError, IndexError) as error:
                self._spoil(str(error))
                return
            hand_on()
        if offset or received is data:
            self._buffer = bytearray(memoryview(received)[offset:])

    # ── the session's side ──────────────────────────────────────────────────

    async def greet(self, connect: Connect) -> GrantedSession:
        """Open or resume a session. Raise `Lost`. The caller sets a deadline."""
        self._write(connect.serialize())
        return await self._greeted

    def send(self, request: Sent, done: Done) -> None:
        """Send a request. ``done`` is called exactly once, with `LOST` if the connection breaks first."""
        self.send_all([(request, done)])

    def send_all(self, asked: Sequence[tuple[Sent, Done]]) -> None:
        """Send many requests together, which is much cheaper than one by one."""
        if self.lost.done():
            for _, done in asked:
                done(None, LOST)
            return
        self._expect()
        if not self._pending:
            self._waited = 0.0
        frames, now = list[bytes](), asyncio.get_running_loop().time()
        for request, done in asked:
            xid = _AUTH_XID
            if request.type != 100:
                self._xid = xid = self._xid % 0x7FFFFFFF + 1
            body = request.serialize()
            self._pending.append((xid, request, done, now))
            frames += (_LENGTH.pack(len(body) + _REQUEST.size), _REQUEST.pack(xid, request.type), body)
        self._transmit(b"".join(frames), len(asked))

    def tick(self, elapsed: float, timeout: float) -> None:
        """Check whether the server is alive. Call this a few times a second with the seconds since the last call.

        ``timeout`` is the timeout of the session in seconds. If an answer is missing, the server is given up after a
        third of it without any byte, or after two thirds if it still sends events. The caller limits ``elapsed``, so
        that a pause of our own process does not count against the server.
        """
        if self.lost.done():
            return
        self._silence += elapsed
        self._unsent += elapsed
        self._waited += elapsed
        if (self._pending or self._pings) and self._silence >= timeout / 3:
            self.abort(f"no data received for {self._silence:.1f} s")
        elif self._pending and not self._buffer and self._waited >= timeout * 2 / 3:
            self.abort(f"a request timed out after {self._waited:.1f} s")
        elif self._unsent >= timeout / 3 or (not self._pings and self._silence >= timeout / 6):
            self._expect()
            self._pings += 1
            self._transmit(_PING)

    def abort(self, reason: str) -> None:
        """Drop the connection at once. The session continues in the ensemble until it times out."""
        if self._transport is not None:
            self._transport.abort()
        self._end(reason)

    # ── inside ──────────────────────────────────────────────────────────────

    def _take(self, frame: bytes) -> Callable[[], object]:
        """Understand one frame; returns what to call then. Raises for what ZooKeeper does not send."""
        if not self._greeted.done():
            if len(frame) == _REPLY.size:
                return partial(self.abort, "the server did not open a session")
            connect, _ = Connect.deserialize(frame, 0)
            granted = GrantedSession(connect.session_id, connect.passwd or b"", connect.time_out, connect.read_only)
            if len(granted.password) != 16 and granted.timeout > 0:
                raise Malformed("a connect response without a session password")
            return partial(self._greeted.set_result, granted)
        xid, zxid, error = _REPLY.unpack_from(frame, 0)
        if xid == _EVENT_XID:
            return self._take_event(frame, zxid)
        self.zxid = max(self.zxid, zxid)
        if xid == _PING_XID:
            self._pings = 0
            return _nothing
        if not self._pending:
            raise Malformed("an unsolicited reply")
        expected, request, done, sent = self._pending[0]
        if xid != expected:
            raise Malformed(f"a reply to request {xid} instead of {expected}")
        value = None if error else request.deserialize(frame, _REPLY.size)
        self._pending.popleft()
        self._waited, self._took = 0.0, asyncio.get_running_loop().time() - sent
        return partial(done, value, error)

    def _take_event(self, frame: bytes, zxid: int) -> Callable[[], object]:
        number, _ = _EVENT.unpack_from(frame, _REPLY.size)
        path, _ = read_text(frame, _REPLY.size + _EVENT.size)
        kind = _KINDS.get(number)
        if kind is None:
            return partial(self.abort, f"the server removed a watch (event {number})")
        return partial(self._on_event, WatchEvent(kind, path, self.heard, max(zxid, 0)))

    def _spoil(self, what: str) -> None:
        self.abort(f"protocol error: {what}")

    def _write(self, body: bytes | bytearray) -> None:
        self._transmit(_LENGTH.pack(len(body)) + body)

    def _transmit(self, frames: bytes, count: int = 1) -> None:
        assert self._transport is not None
        self._unsent = 0.0
        self._traffic.requests += count
        self._transport.write(frames)

    def _expect(self) -> None:
        """A peer that owed nothing was silent by right: its silence counts from now."""
        if not self._pending and not self._pings:
            self._silence = 0.0

    def _end(self, reason: str) -> None:
        if self.lost.done():
            return
        self.lost.set_result(reason)
        if not self._greeted.done():
            self._greeted.set_exception(Lost(reason))
        pending, self._pending = self._pending, deque()
        for _, _, done, _ in pending:
            done(None, LOST)


def _nothing() -> None:
    pass
