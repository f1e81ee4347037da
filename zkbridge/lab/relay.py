"""The relay. All traffic between a lab's servers, and between its nodes and servers, goes through it.

    python -m zkbridge.lab.relay --plan FILE --socket PATH --seen PATH

Its plan (`zkbridge.lab.links.RelayPlan`) says where it listens, and what happens to the bytes on each link. It reads
the plan from FILE when it starts, and again for each line that it gets over the Unix socket. It answers with one line
when the new plan holds. So a relay that was started again does the same as before, but connections that went through
the old one are broken.

It reads along what nodes ask of the servers, and tells this at the second Unix socket (`zkbridge.tracing.feed`).
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import logging
import os
import random
import signal
import struct
import time
from collections import deque
from collections.abc import Callable
from functools import partial
from pathlib import Path

import msgspec

from zkbridge.lab.links import HOST, OPEN, Door, LinkState, RelayPlan, way
from zkbridge.model.observations import spell_address
from zkbridge.tracing.client import Reader
from zkbridge.tracing.feed import SeenClients

LIMIT = 1 << 18
"""Bytes that can wait in one direction. When there are more, the relay reads no more from the sender."""

PIECE = 1_400
"""Bytes sent at a time if the rate is limited."""

AGAIN = 0.2
"""Seconds until lost data are sent again. The time doubles with each loss."""

MOST_AGAIN = 6

END, RESET = "end", "reset"


class Pipe:
    """One direction of a connection through the relay. What happens to its bytes depends on the state of the link.

    ``state`` returns the state of the link. ``ended`` is called when the end of the stream has been passed on. Bytes
    come from the source, which is paused and resumed here. They go to the sink, which is None until it is connected.
    """

    def __init__(self, state: Callable[[], LinkState], ended: Callable[[], None], clock: Callable[[], float]) -> None:
        self._state, self._ended, self._clock = state, ended, clock
        self.source: asyncio.Transport | None = None
        self.sink: asyncio.Transport | None = None
        self._queue: deque[tuple[float, bytes | str]] = deque()
        self._held = 0
        self._full = False
        self._closed = False
        self._last = self._free = 0.0
        self._timer: asyncio.TimerHandle | None = None

    def feed(self, data: bytes) -> None:
        """Bytes have come from the source."""
        if self._closed:
            return
        state = self._state()
        if not self._queue and self.sink is not None and state.is_open and not self._full:
            self.sink.write(data)
            return
        self._held += len(data)
        if not state.rate:
            self._put(data, state, len(data))
        else:
            for at in range(0, len(data), PIECE):
                piece = data[at : at + PIECE]
                self._put(piece, state, len(piece))
        self._flow()

    def finish(self, how: str) -> None:
        """The source has ended (`END`) or broken off (`RESET`)."""
        if not self._closed:
            self._closed = True
            self._put(how, self._state(), 0)
            self._flow()

    def connect(self, sink: asyncio.Transport) -> None:
        self.sink = sink
        self._flow()

    def changed(self) -> None:
        """The state of the link has changed. Bytes that already wait are delayed by no more than the new state says."""
        state, now = self._state(), self._clock()
        if self._queue and not state.cut:
            latest = now + (state.latency + state.jitter) / 1000 if state.delays else now
            self._queue = deque((min(due, latest), what) for due, what in self._queue)
            self._last, self._free = min(self._last, latest), now
        self._flow()

    def full(self, is_full: bool) -> None:
        """Whether the sink currently accepts no more bytes."""
        self._full = is_full
        self._flow()

    def drop(self) -> None:
        """The receiver is gone."""
        if self._timer is not None:
            self._timer.cancel()
        self._queue.clear()
        self._held, self._closed, self.source, self.sink = 0, True, None, None

    def _put(self, what: bytes | str, state: LinkState, size: int) -> None:
        now = self._clock()
        due = now
        if state.delays:
            if state.rate:
                self._free = max(now, self._free) + size / (state.rate * 1000)
                due = self._free
            due += max(0.0, state.latency + random.uniform(-state.jitter, state.jitter)) / 1000
            lost = 0
            while lost < MOST_AGAIN and random.random() * 100 < state.loss:
                lost += 1
            due += AGAIN * (2**lost - 1)
        # Bytes stay in order, so a delayed piece delays everything after it.
        self._last = max(due, self._last)
        self._queue.append((self._last, what))

    def _flow(self) -> None:
        """Pass on what is due, and set a timer for the next piece."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        while self._queue and self.sink is not None and not self._full and not self._state().cut:
            due, what = self._queue[0]
            if due > self._clock():
                self._timer = asyncio.get_running_loop().call_later(due - self._clock(), self._flow)
                break
            self._queue.popleft()
            if isinstance(what, bytes):
                self._held -= len(what)
                self.sink.write(what)
            elif what == RESET:
                self.sink.abort()
                self._ended()
            else:
                if not self.sink.is_closing() and self.sink.can_write_eof():
                    self.sink.write_eof()
                self._ended()
        self._mind_the_source()

    def _mind_the_source(self) -> None:
        if self.source is None or self.source.is_closing():
            return
        # Before the server is connected, read from the client even if the link is cut. Otherwise the relay would not
        # notice that the client has given up.
        wanted = self._held < LIMIT and not self._full and (self.sink is None or not self._state().cut)
        if wanted != self.source.is_reading():
            if wanted:
                self.source.resume_reading()
            else:
                self.source.pause_reading()


PATIENCE = {"client": 0.0, "quorum": 0.8, "election": 0.0}
"""Seconds during which the relay tries a port again that refuses connections. A new leader opens its quorum port a
moment after its followers want to connect. If a follower's connection is refused, it tries again. But if it is accepted
and closed, the follower starts a new election."""

_AGAIN = 0.02
_GREETING = struct.Struct(">qqi")
_LONGEST = 2_048
"""Bytes of the longest list of addresses that a server takes in the first message of an election connection."""


class RelayedConnection:
    """A connection through the relay, from a client to a server and back.

    ``state`` returns the state of one direction of a link by its key. ``closed`` is called once, when the whole
    connection has ended.
    """

    def __init__(
        self,
        door: Door,
        state: Callable[[str], LinkState],
        closed: Callable[[RelayedConnection], None],
        seen: SeenClients,
    ) -> None:
        self.door = door
        self._seen = seen
        self._reader = Reader("", seen.session, seen.clock) if door.use == "client" else None
        self._closed = closed
        loop = asyncio.get_running_loop()
        there, back = way(door.origin, door.target), way(door.target, door.origin)
        self._passed: set[str] = set()
        """The directions in which the end of the stream was passed on: 'there', 'back'."""
        self._over = False
        self._pending = True
        """Whether the server is not connected yet."""
        self._state_there, self._state_back = partial(state, there), partial(state, back)
        self.there = Pipe(self._state_there, lambda: self._end("there"), loop.time)
        self.back = Pipe(self._state_back, lambda: self._end("back"), loop.time)
        self.near: asyncio.Transport | None = None
        self.far: asyncio.Transport | None = None
        self._granted = bytearray() if door.use == "election" else None
        self._changed = asyncio.Event()
        self._opening: asyncio.Task[None] | None = None

    def accepted(self, near: asyncio.Transport) -> None:
        """A client has connected. Connect to the server as soon as the link allows it."""
        self.near = self.there.source = near
        self.back.sink = near
        if self._reader is not None:
            self._reader.address = spell_address(*near.get_extra_info("peername")[:2])
        self._opening = asyncio.create_task(self._open())

    def came(self, data: bytes) -> None:
        """Bytes have come from the client."""
        if self._granted is None:
            self.there.feed(data)
            if self._reader is not None:
                self._reader.asked(data)
                self._seen.changed(self._reader.client)
            return
        self._granted += data
        whole = readdressed(bytes(self._granted), self.door.back)
        if whole is not None:
            self._granted = None
            self.there.feed(whole)

    def answered(self, data: bytes) -> None:
        """Bytes have come from the server."""
        self.back.feed(data)
        if self._reader is not None:
            self._reader.answered(data)
            self._seen.changed(self._reader.client)

    def changed(self) -> None:
        """The state of a link may have changed."""
        self._changed.set()
        self._changed = asyncio.Event()
        self.there.changed()
        self.back.changed()

    def near_ended(self, how: str) -> None:
        """The client has sent everything. Some of it may still be on its way, even before the server is connected."""
        if self._pending and (self._state_there().cut or self._state_back().cut):
            # The client has given up during a cut. Nothing has reached the server, so the server never learns of it.
            self.close()
        elif not self._over:
            self.there.finish(how)

    def near_gone(self, how: str) -> None:
        """The client is gone, and nothing can be sent to it."""
        self.near_ended(how)
        if not self._over:
            self.back.drop()
            self.near = None
            self._settle()

    def far_ended(self, how: str) -> None:
        """The server has sent everything, so the client has no watches there any more."""
        if self._reader is not None:
            self._reader.ended()
            self._seen.changed(self._reader.client)
        if not self._over:
            self.back.finish(how)

    def far_gone(self, how: str) -> None:
        """The server's side is gone. The client learns this as soon as the link allows it."""
        self.far_ended(how)
        if not self._over:
            self.there.drop()
            self.far = None
            self._settle()

    def close(self) -> None:
        """End both sides at once."""
        if self._over:
            return
        self._over = True
        if self._opening is not None:
            self._opening.cancel()
        self.there.drop()
        self.back.drop()
        for transport in (self.near, self.far):
            if transport is not None:
                transport.abort()
        self._closed(self)

    def _end(self, which: str) -> None:
        self._passed.add(which)
        self._settle()

    def _settle(self) -> None:
        """Close each side to which nothing more can come."""
        if self._over or self._pending:
            return
        if self.near is None and self.far is None:
            self.close()
        elif len(self._passed) == 2:
            for transport in (self.near, self.far):
                if transport is not None:
                    transport.close()
        elif self.near is None and self.far is not None and "there" in self._passed:
            self.far.close()
        elif self.far is None and self.near is not None and "back" in self._passed:
            self.near.close()

    async def _open(self) -> None:
        """Connect to the server when the link allows it. Both directions must be open, as for a real connection."""
        loop = asyncio.get_running_loop()
        began = loop.time()
        while True:
            there, back = self._state_there(), self._state_back()
            if not (there.cut or back.cut):
                # A new connection first waits as long as a packet needs there and back. If the link changes meanwhile,
                # the new delay counts.
                wait = began + (there.latency + back.latency) / 1000 - loop.time()
                if wait <= 0:
                    break
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(wait):
                        await self._changed.wait()
                continue
            await self._changed.wait()
            began = loop.time()
        give_up = loop.time() + PATIENCE[self.door.use]
        while True:
            try:
                far, _ = await loop.create_connection(
                    lambda: ServerSide(self), HOST, self.door.port, local_addr=(self.door.address, 0)
                )
            except OSError:
                if loop.time() >= give_up:
                    self.close()
                    return
                await asyncio.sleep(_AGAIN)
                continue
            self._pending = False
            self.far = self.back.source = far
            self.there.connect(far)
            self.back.changed()
            self._settle()
            return


class ClientSide(asyncio.Protocol):
    """The side of the client."""

    def __init__(self, make: Callable[[], RelayedConnection]) -> None:
        self._proxied = make()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._proxied.accepted(transport)

    def data_received(self, data: bytes) -> None:
        self._proxied.came(data)

    def eof_received(self) -> bool:
        self._proxied.near_ended(END)
        return True

    def connection_lost(self, error: Exception | None) -> None:
        self._proxied.near_gone(RESET if error is not None else END)

    def pause_writing(self) -> None:
        self._proxied.back.full(True)

    def resume_writing(self) -> None:
        self._proxied.back.full(False)


class ServerSide(asyncio.Protocol):
    """The side of the server."""

    def __init__(self, relayed: RelayedConnection) -> None:
        self._proxied = relayed

    def data_received(self, data: bytes) -> None:
        self._proxied.answered(data)

    def eof_received(self) -> bool:
        self._proxied.far_ended(END)
        return True

    def connection_lost(self, error: Exception | None) -> None:
        self._proxied.far_gone(RESET if error is not None else END)

    def pause_writing(self) -> None:
        self._proxied.there.full(True)

    def resume_writing(self) -> None:
        self._proxied.there.full(False)


def readdressed(data: bytes, address: str) -> bytes | None:
    """The first message of an election connection, with ``address`` as the sender's; None until the message is
    complete.

    In this message, a server says at which address others can reach it. A server with a higher number closes the
    connection, and opens a new one to that address. This one must go through the relay too. Other messages are not
    changed.
    """
    if len(data) < _GREETING.size:
        return None
    version, sender, length = _GREETING.unpack_from(data)
    if version not in (-65536, -65535) or not 0 < length <= _LONGEST:
        return data
    end = _GREETING.size + length
    if len(data) < end:
        return None
    with contextlib.suppress(UnicodeDecodeError):
        port = data[_GREETING.size : end].decode("ascii").rpartition(":")[2]
        told = f"{address}:{port}".encode()
        return _GREETING.pack(version, sender, len(told)) + told + data[end:]
    return data


log = logging.getLogger("relay")


class Relay:
    """Call `serve` until it is cancelled. `load` applies the plan."""

    def __init__(self, plan: Path, socket: Path, seen: Path) -> None:
        self._path, self._socket, self._seen = plan, socket, seen
        self.clients = SeenClients(lambda: time.time() * 1000)
        self._plan = RelayPlan()
        self._servers: dict[Door, asyncio.Server] = {}
        self._connections: set[RelayedConnection] = set()
        self._loading = asyncio.Lock()

    async def serve(self) -> None:
        await self.load()
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self._socket)
        control = await asyncio.start_unix_server(self._controlled, self._socket)
        async with control:
            await self.clients.serve(self._seen)

    async def load(self) -> list[str]:
        """Apply the plan. Returns the addresses at which the relay could not listen, with the reason."""
        async with self._loading:
            plan = msgspec.json.decode(self._path.read_bytes(), type=RelayPlan)
            self._plan = plan
            for relayed in list(self._connections):
                relayed.changed()
            wanted = set(plan.doors)
            for door in self._servers.keys() - wanted:
                # Open connections through this address continue. Only new ones are refused.
                self._servers.pop(door).close()
            failures = []
            for door in wanted - self._servers.keys():
                try:
                    self._servers[door] = await self._listen(door)
                except OSError as error:
                    failures.append(f"{door.address}:{door.port}: {error.strerror or error}")
            return failures

    def state(self, way: str) -> LinkState:
        return self._plan.states.get(way, OPEN)

    async def _listen(self, door: Door) -> asyncio.Server:
        def make() -> RelayedConnection:
            relayed = RelayedConnection(door, self.state, self._connections.discard, self.clients)
            self._connections.add(relayed)
            return relayed

        return await asyncio.get_running_loop().create_server(lambda: ClientSide(make), door.address, door.port)

    async def _controlled(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError, asyncio.LimitOverrunError, ValueError):
            while await reader.readline():
                try:
                    failures = await self.load()
                except (OSError, msgspec.DecodeError) as error:
                    failures = [f"the plan cannot be read: {error}"]
                writer.write(msgspec.json.encode({"failures": failures}) + b"\n")
                await writer.drain()
        writer.close()


async def run(plan: Path, socket: Path, seen: Path) -> None:
    relay = asyncio.create_task(Relay(plan, socket, seen).serve())
    loop = asyncio.get_running_loop()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, relay.cancel)
    with contextlib.suppress(asyncio.CancelledError):
        await relay


def main() -> None:
    parser = argparse.ArgumentParser(description="The network between a lab's processes.")
    parser.add_argument("--plan", required=True, type=Path, help="file with the listen addresses and link faults")
    parser.add_argument("--socket", required=True, type=Path, help="socket that receives requests to reload the plan")
    parser.add_argument("--seen", required=True, type=Path, help="socket on which it reports the nodes' requests")
    options = parser.parse_args()
    logging.basicConfig(format="%(asctime)s %(name)s %(levelname)s %(message)s")
    asyncio.run(run(options.plan, options.socket, options.seen))


if __name__ == "__main__":
    main()
