"""Passes what is known of clients from the process that reads along to the bridge, over a Unix socket.

Each line is a `ClientTrace`. A new connection first gets all of them, then those that change. The bridge may send lines,
too: each is an `Order`.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
from collections.abc import Callable
from pathlib import Path

import msgspec

from zkbridge.model.seen_clients import ClientTrace
from zkbridge.protocol.base import Ms
from zkbridge.tracing.client import Session

MOST_CLIENTS = 1_000
REMEMBERED = 600_000
"""ms for which a client is remembered after its connection ended."""

PAUSE = 0.05
"""Seconds between two lines about the same client."""

AGAIN = 0.5
"""Seconds until the bridge tries again to connect."""

LONGEST = 1 << 25
"""Bytes of the longest line."""

PATIENCE = 5.0
"""Seconds for one order."""


class Order(msgspec.Struct, frozen=True, omit_defaults=True):
    """What the bridge wants of the proxy."""

    zookeeper: str = ""
    """The connect string of the servers for new connections. A lab's servers change."""
    cut_off: int = 0
    """The session whose client's connection is to be broken."""


class SeenClients:
    """All clients that a process has read, at most `MOST_CLIENTS`. Others are passed on, but not remembered."""

    def __init__(self, clock: Callable[[], Ms], on_order: Callable[[Order], None] = lambda order: None) -> None:
        self.clock, self._on_order = clock, on_order
        self._sessions: dict[tuple[int, str], Session] = {}
        self._changed: dict[Session, None] = {}
        self._news = asyncio.Event()

    def session(self, session: int, address: str) -> Session:
        """Find or make it. ``session`` is 0 for a client whose session is not known."""
        key = (session, "" if session else address)
        found = self._sessions.get(key)
        if found is None:
            found = Session(session, address, self.clock())
            self._forget()
            if len(self._sessions) < MOST_CLIENTS:
                self._sessions[key] = found
        return found

    def changed(self, session: Session | None) -> None:
        if session is not None:
            self._changed[session] = None
            self._news.set()

    async def serve(self, path: Path) -> None:
        """Tell everybody who connects to the Unix socket ``path``."""
        with contextlib.suppress(FileNotFoundError):
            os.unlink(path)
        listeners: set[asyncio.StreamWriter] = set()

        async def take(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            listeners.add(writer)  # at once, so that it learns of all changes
            with contextlib.suppress(OSError, ValueError):
                for session in list(self._sessions.values()):
                    writer.write(_line(session))
                    await writer.drain()
                while line := await reader.readline():
                    self._on_order(msgspec.json.decode(line, type=Order))
            listeners.discard(writer)
            writer.close()

        async with await asyncio.start_unix_server(take, path):
            while True:
                await self._news.wait()
                self._news.clear()
                changed, self._changed = self._changed, {}
                lines = b"".join(map(_line, changed)) if listeners else b""
                for writer in list(listeners):
                    if writer.transport.get_write_buffer_size() > LONGEST:  # it begins anew
                        writer.transport.abort()
                    else:
                        writer.write(lines)
                await asyncio.sleep(PAUSE)

    def _forget(self) -> None:
        """Remove those that are gone for long, and where there is no room, the first that are gone at all."""
        if len(self._sessions) >= MOST_CLIENTS // 2:
            now = self.clock()
            gone = {key: one.seen.disconnected_at for key, one in self._sessions.items() if one.seen.disconnected_at}
            first = list(gone)[: max(0, len(self._sessions) + 1 - MOST_CLIENTS)]
            for key in {*first, *(key for key, lost in gone.items() if now - lost > REMEMBERED)}:
                del self._sessions[key]


def _line(session: Session) -> bytes:
    return msgspec.json.encode(session.seen) + b"\n"


async def order(path: Path, wanted: Order) -> None:
    """Send one order. If nobody takes it within `PATIENCE`, it is lost."""
    with contextlib.suppress(OSError, TimeoutError):
        async with asyncio.timeout(PATIENCE):
            await _send(path, wanted)


async def _send(path: Path, wanted: Order) -> None:
    reader, writer = await asyncio.open_unix_connection(str(path))
    try:
        writer.write(msgspec.json.encode(wanted) + b"\n")
        writer.write_eof()
        # The other side first tells of all clients. It would never read the order if this were closed meanwhile.
        while await reader.read(LONGEST):
            pass
    finally:
        writer.close()


async def follow(path: Path, begin: Callable[[], Order], take: Callable[[ClientTrace], None]) -> None:
    """Read such a socket for ever. ``begin`` is called at each connection, before all clients are told again, and
    returns the first order."""
    decoder = msgspec.json.Decoder(ClientTrace)
    while True:
        with contextlib.suppress(OSError, ValueError, msgspec.DecodeError):
            reader, writer = await asyncio.open_unix_connection(str(path), limit=LONGEST)
            try:
                writer.write(msgspec.json.encode(begin()) + b"\n")
                while line := await reader.readline():
                    take(decoder.decode(line))
            finally:
                writer.close()
        await asyncio.sleep(AGAIN)
