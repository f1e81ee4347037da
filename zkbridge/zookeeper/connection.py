"""One TCP connection to a ZooKeeper server.

Replies and watch events are dispatched directly from `data_received`. Listeners therefore receive them in the order the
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
from zkbridge.zookeeper.capabilities import OLDEST_MIRRORED_VERSION, OPCODE_SINCE, Capabilities, to_oldest_form
from zkbridge.zookeeper.errors import CONNECTION_LOSS, REPLY_TOO_LARGE, UNIMPLEMENTED
from zkbridge.zookeeper.requests import Authenticate, ExistsRequest, MalformedReplyError, ZooKeeperRequest, read_string

# A larger reply is discarded as it arrives. For comparison, a reply that lists a million children takes 40 MB.
MAX_FRAME_BYTES = 256 * 1024 * 1024

# Receives the reply to one request: (value, 0) on success, or (None, negative error code) on failure.
ReplyCallback = Callable[[Any, int], None]

_LENGTH = struct.Struct("!i")
_REPLY_HEADER = struct.Struct("!iqi")
_REQUEST_HEADER = struct.Struct("!ii")
_EVENT_HEADER = struct.Struct("!ii")
_EVENT_XID = -1
_PING_XID = -2
_AUTH_XID = -4
_PING_OPCODE = 11
_PING = _LENGTH.pack(_REQUEST_HEADER.size) + _REQUEST_HEADER.pack(_PING_XID, _PING_OPCODE)
_EVENT_KINDS: dict[int, WatchEventKind] = {1: "created", 2: "deleted", 3: "data", 4: "children"}


class GrantedSession(msgspec.Struct, frozen=True):
    """The server's connect response. A timeout of 0 means that the session has expired."""

    session: int
    password: bytes
    timeout_ms: int
    read_only: bool


class Traffic(msgspec.Struct):
    """The traffic of one session across all its connections."""

    watches: int = 0  # The number of watches set on the current connection.
    requests: int = 0  # The number of requests sent, including pings.
    received_bytes: int = 0


class ConnectionLostError(Exception):
    """The connection was lost."""


class WireConnection(asyncio.Protocol):
    """Frame requests, match them with replies, and detect a dead server.

    ``on_event`` and reply callbacks run inside `data_received`, so they must not block or raise.

    Attributes:
        capabilities: What the server is known to support. Any other request fails with `UNIMPLEMENTED`, and is not
            sent. Set this from `detect_capabilities` to use requests that are newer than ZooKeeper 3.4.
        is_authenticated: Whether the server has accepted digest or SASL credentials.
        has_rejected_3_6_request: Whether the server has turned out to be older than ZooKeeper 3.6.
        zxid: The highest zxid in any reply header.
        close_reason: Resolves to a description once the connection is closed.
        transport_error: The exception that closed the transport, if any.
    """

    def __init__(
        self, clock: Callable[[], Ms], on_event: Callable[[WatchEvent], None], traffic: Traffic | None = None
    ) -> None:
        self.capabilities = Capabilities()
        self.is_authenticated = False
        self.has_rejected_3_6_request = False
        self.zxid = 0
        self.last_received_at: Ms = clock()
        self.close_reason: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        self.transport_error: Exception | None = None
        self._clock = clock
        self._on_event = on_event
        self._traffic = traffic or Traffic()
        self._transport: asyncio.Transport | None = None
        self._handshake: asyncio.Future[GrantedSession] = asyncio.get_running_loop().create_future()
        self._buffer = bytearray()
        self._bytes_to_discard = 0
        # The requests that await a reply. Each is (xid, request, callback, time sent on the event loop's clock).
        self._pending: deque[tuple[int, ZooKeeperRequest, ReplyCallback, float]] = deque()
        self._last_latency_seconds = 0.0
        self._xid = 0
        self._pending_pings = 0
        self._seconds_since_receive = 0.0
        self._seconds_since_send = 0.0
        self._seconds_since_reply = 0.0

    @property
    def latency_seconds(self) -> float:
        """The latency of the last reply, or the age of the oldest pending request if that is greater.

        This is an upper bound on the delay of all messages from the server, including watch events.
        """
        if not self._pending:
            return self._last_latency_seconds
        _, _, _, oldest_sent_at = self._pending[0]
        return max(self._last_latency_seconds, asyncio.get_running_loop().time() - oldest_sent_at)

    @property
    def local_ip(self) -> str:
        assert self._transport is not None
        return str(self._transport.get_extra_info("sockname")[0])

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport

    def connection_lost(self, exc: Exception | None) -> None:
        self.transport_error = exc
        self._on_closed("the server closed the connection" if exc is None else f"connection error ({exc})")

    def data_received(self, data: bytes) -> None:
        self.last_received_at = self._clock()
        self._seconds_since_receive = 0.0
        self._traffic.received_bytes += len(data)
        if self._bytes_to_discard:
            self._seconds_since_reply = 0.0
            data, self._bytes_to_discard = data[self._bytes_to_discard :], max(0, self._bytes_to_discard - len(data))
        if self._buffer:
            self._buffer += data
            buffer: bytes | bytearray = self._buffer
        else:
            buffer = data
        offset = 0
        end = len(buffer)
        while end - offset >= 4 and not self.close_reason.done():
            (length,) = _LENGTH.unpack_from(buffer, offset)
            if length > MAX_FRAME_BYTES and self._pending:
                if end - offset < 8:
                    break
                if _LENGTH.unpack_from(buffer, offset + 4)[0] == self._pending[0][0]:
                    offset += 4 + length
                    self._bytes_to_discard = max(0, offset - end)
                    _, _, callback, _ = self._pending.popleft()
                    callback(None, REPLY_TOO_LARGE)
                    continue
            if not 0 <= length <= MAX_FRAME_BYTES:
                self._abort_on_protocol_error(f"a frame of {length} bytes")
                return
            if end - offset - 4 < length:
                break
            frame = bytes(memoryview(buffer)[offset + 4 : offset + 4 + length])
            offset += 4 + length
            try:
                deliver = self._parse_frame(frame)
            except (MalformedReplyError, struct.error, ValueError, IndexError) as error:
                self._abort_on_protocol_error(str(error))
                return
            deliver()
        if offset or buffer is data:
            self._buffer = bytearray(memoryview(buffer)[offset:])

    async def handshake(self, connect: Connect) -> GrantedSession:
        """Open or resume a session. The caller must apply a timeout.

        Raises:
            ConnectionLostError: If the connection is closed first.
        """
        self._send_frame(connect.serialize())
        return await self._handshake

    def send(self, request: ZooKeeperRequest, callback: ReplyCallback) -> None:
        """Send a request. ``callback`` is called exactly once, with `CONNECTION_LOSS` if no reply arrives."""
        self.send_all([(request, callback)])

    def send_all(self, requests: Sequence[tuple[ZooKeeperRequest, ReplyCallback]]) -> None:
        """Send several requests in a single write, which is much cheaper than sending them separately."""
        if self.close_reason.done():
            for _, callback in requests:
                callback(None, CONNECTION_LOSS)
            return
        self._restart_silence_timer_if_idle()
        if not self._pending:
            self._seconds_since_reply = 0.0
        frames: list[bytes] = []
        now = asyncio.get_running_loop().time()
        for request, callback in requests:
            if not self.capabilities.supports(request):
                request = to_oldest_form(request)
                if not self.capabilities.supports(request):
                    # A trivial read takes its place, so that the callback still runs in order.
                    request, callback = ExistsRequest("/"), partial(_report_unsupported, callback)
            xid = _AUTH_XID
            if request.type != Authenticate.type:
                self._xid = self._xid % 0x7FFFFFFF + 1
                xid = self._xid
            body = request.serialize()
            self._pending.append((xid, request, callback, now))
            frames += (_LENGTH.pack(len(body) + _REQUEST_HEADER.size), _REQUEST_HEADER.pack(xid, request.type), body)
        self._transmit(b"".join(frames), len(requests))

    def check_liveness(self, elapsed_seconds: float, session_timeout_seconds: float) -> None:
        """Send a ping or abort the connection if necessary. Call this several times a second.

        While a reply is pending, the connection is aborted if the server sends nothing for a third of the session
        timeout. It is also aborted if the server sends watch events but no reply for two thirds of the timeout.

        Args:
            elapsed_seconds: The time since the last call. The caller caps this value, so that a pause of this process
                is not mistaken for an unresponsive server.
        """
        if self.close_reason.done():
            return
        self._seconds_since_receive += elapsed_seconds
        self._seconds_since_send += elapsed_seconds
        self._seconds_since_reply += elapsed_seconds
        is_silent = self._seconds_since_receive >= session_timeout_seconds / 3
        is_reply_overdue = self._seconds_since_reply >= session_timeout_seconds * 2 / 3
        session_needs_ping = self._seconds_since_send >= session_timeout_seconds / 3
        server_needs_check = not self._pending_pings and self._seconds_since_receive >= session_timeout_seconds / 6
        if (self._pending or self._pending_pings) and is_silent:
            self.abort(f"no data received for {self._seconds_since_receive:.1f} s")
        elif self._pending and not self._buffer and is_reply_overdue:
            self.abort(f"a request timed out after {self._seconds_since_reply:.1f} s")
        elif session_needs_ping or server_needs_check:
            self._restart_silence_timer_if_idle()
            self._pending_pings += 1
            self._transmit(_PING)

    def abort(self, reason: str) -> None:
        """Drop the connection immediately. The session stays alive in the ensemble until it times out."""
        if self._transport is not None:
            self._transport.abort()
        self._on_closed(reason)

    def _parse_frame(self, frame: bytes) -> Callable[[], object]:
        """Parse one frame and return the function that delivers it. Raise if the frame is malformed."""
        if not self._handshake.done():
            if len(frame) == _REPLY_HEADER.size:
                return partial(self.abort, "the server did not open a session")
            connect, _ = Connect.deserialize(frame, 0)
            granted = GrantedSession(connect.session_id, connect.passwd or b"", connect.time_out, connect.read_only)
            if len(granted.password) != 16 and granted.timeout_ms > 0:
                raise MalformedReplyError("a connect response without a session password")
            return partial(self._handshake.set_result, granted)
        xid, zxid, error = _REPLY_HEADER.unpack_from(frame, 0)
        if xid == _EVENT_XID:
            return self._parse_event(frame, zxid)
        self.zxid = max(self.zxid, zxid)
        if xid == _PING_XID:
            self._pending_pings = 0
            return _do_nothing
        if not self._pending:
            raise MalformedReplyError("an unsolicited reply")
        expected, request, callback, sent_at = self._pending[0]
        if xid != expected:
            raise MalformedReplyError(f"a reply to request {xid} instead of {expected}")
        if error == UNIMPLEMENTED and OPCODE_SINCE.get(request.type) == OLDEST_MIRRORED_VERSION:
            self.has_rejected_3_6_request = True
        value = None if error else request.deserialize(frame, _REPLY_HEADER.size)
        self._pending.popleft()
        self._seconds_since_reply = 0.0
        self._last_latency_seconds = asyncio.get_running_loop().time() - sent_at
        return partial(callback, value, error)

    def _parse_event(self, frame: bytes, zxid: int) -> Callable[[], object]:
        event_type, _ = _EVENT_HEADER.unpack_from(frame, _REPLY_HEADER.size)
        path, _ = read_string(frame, _REPLY_HEADER.size + _EVENT_HEADER.size)
        kind = _EVENT_KINDS.get(event_type)
        if kind is None:
            return partial(self.abort, f"the server removed a watch (event {event_type})")
        return partial(self._on_event, WatchEvent(kind, path, self.last_received_at, max(zxid, 0)))

    def _abort_on_protocol_error(self, description: str) -> None:
        self.abort(f"protocol error: {description}")

    def _send_frame(self, body: bytes | bytearray) -> None:
        self._transmit(_LENGTH.pack(len(body)) + body)

    def _transmit(self, frames: bytes, count: int = 1) -> None:
        assert self._transport is not None
        self._seconds_since_send = 0.0
        self._traffic.requests += count
        self._transport.write(frames)

    def _restart_silence_timer_if_idle(self) -> None:
        """Reset the silence timer if no reply is pending, because the server had no reason to send anything."""
        if not self._pending and not self._pending_pings:
            self._seconds_since_receive = 0.0

    def _on_closed(self, reason: str) -> None:
        if self.close_reason.done():
            return
        self.close_reason.set_result(reason)
        if not self._handshake.done():
            self._handshake.set_exception(ConnectionLostError(reason))
            # If connecting timed out, nothing awaits the handshake, and asyncio would log the exception as unretrieved.
            self._handshake.exception()
        pending = self._pending
        self._pending = deque()
        for _, _, callback, _ in pending:
            callback(None, CONNECTION_LOSS)


def _report_unsupported(callback: ReplyCallback, value: Any, error: int) -> None:
    callback(None, UNIMPLEMENTED)


def _do_nothing() -> None:
    pass
