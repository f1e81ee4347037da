"""The address for clients whose requests Zooscope reads along.

    python -m zkbridge.tracing.proxy --fd NUMBER --zookeeper HOST:PORT,… --socket PATH

It passes on every byte at once and unchanged, whatever `zkbridge.tracing.client` understands of it. It is a
process of its
own, so that a bridge which is busy or starts again neither delays clients nor cuts them off.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import logging
import random
import signal
import socket
import time
from collections.abc import Sequence
from pathlib import Path

from zkbridge.model.connect_string import parse_connect_string
from zkbridge.model.observations import format_address
from zkbridge.tracing.client import Reader
from zkbridge.tracing.feed import Order, SeenClients

CONNECTING = 3.0
"""Seconds that a server may take to accept a connection, before another one is tried."""

MOST_CONNECTIONS = 2_000

log = logging.getLogger("lens")


class Side(asyncio.Protocol):
    """One side of a connection: what comes here goes to ``other``, and then to ``read``."""

    def __init__(self, proxied: Proxied, *, client: bool) -> None:
        self._proxied, self._client = proxied, client
        self.transport: asyncio.Transport | None = None
        self.other: Side | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport
        if self._client:
            self._proxied.accepted(self)

    def data_received(self, data: bytes) -> None:
        assert self.other is not None and self.other.transport is not None
        self.other.transport.write(data)
        self._proxied.came(data, client=self._client)

    def pause_writing(self) -> None:
        if self.other is not None and self.other.transport is not None:
            self.other.transport.pause_reading()

    def resume_writing(self) -> None:
        if self.other is not None and self.other.transport is not None:
            self.other.transport.resume_reading()

    def connection_lost(self, error: Exception | None) -> None:
        self._proxied.ended()
        if self.other is not None and self.other.transport is not None:
            self.other.transport.close()  # after what is on its way


class Proxied:
    """A client's connection."""

    def __init__(self, proxy: Proxy) -> None:
        self._proxy, self._reader = proxy, Reader("", proxy.clients.session, proxy.clock)
        self._opening: asyncio.Task[None] | None = None
        self._near: asyncio.Transport | None = None

    def accepted(self, near: Side) -> None:
        assert near.transport is not None
        host, port = near.transport.get_extra_info("peername")[:2]
        self._reader.address = format_address(host, port)
        self._near = near.transport
        self._near.pause_reading()
        self._opening = asyncio.create_task(self._open(near, near.transport))

    def came(self, data: bytes, *, client: bool) -> None:
        (self._reader.asked if client else self._reader.answered)(data)
        self._proxy.clients.changed(self._reader.client)

    @property
    def session(self) -> int:
        """0 while it is not known."""
        return self._reader.client.seen.session if self._reader.client is not None else 0

    def cut_off(self) -> None:
        if self._near is not None:
            self._near.abort()

    def ended(self) -> None:
        if self._opening is not None:
            self._opening.cancel()
        if self in self._proxy.connections:
            self._proxy.connections.remove(self)
            self._reader.ended()
            self._proxy.clients.changed(self._reader.client)

    async def _open(self, near: Side, transport: asyncio.Transport) -> None:
        far = await self._proxy.connect(self)
        if far is None or far.transport is None or far.transport.is_closing():
            transport.abort()
            return
        near.other, far.other = far, near
        transport.resume_reading()


class Proxy:
    """``servers`` are (host, port). Each connection goes to one of them that accepts it."""

    def __init__(self, servers: Sequence[tuple[str, int]]) -> None:
        self._servers = servers
        self.connections: set[Proxied] = set()
        self.clients = SeenClients(self.clock, self._on_order)

    @staticmethod
    def clock() -> float:
        return time.time() * 1000

    async def serve(self, listener: socket.socket, path: Path) -> None:
        """Run for ever. What is seen is told at the Unix socket ``path``."""
        server = await asyncio.get_running_loop().create_server(self._take, sock=listener)
        async with server:
            await self.clients.serve(path)

    async def connect(self, proxied: Proxied) -> Side | None:
        """The server's side; None where no server answers, or there are too many connections."""
        if len(self.connections) > MOST_CONNECTIONS:
            return None
        for host, port in random.sample(self._servers, len(self._servers)):
            with contextlib.suppress(OSError, TimeoutError):
                async with asyncio.timeout(CONNECTING):
                    _, side = await asyncio.get_running_loop().create_connection(
                        lambda: Side(proxied, client=False), host, port
                    )
                    return side
        return None

    def _take(self) -> Side:
        proxied = Proxied(self)
        self.connections.add(proxied)
        return Side(proxied, client=True)

    def _on_order(self, order: Order) -> None:
        if order.zookeeper:
            self._servers = parse_connect_string(order.zookeeper).servers
        for proxied in [one for one in self.connections if one.session == order.cut_off != 0]:
            proxied.cut_off()


async def run(listener: socket.socket, servers: Sequence[tuple[str, int]], path: Path) -> None:
    work = asyncio.create_task(Proxy(servers).serve(listener, path))
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, work.cancel)
    with contextlib.suppress(asyncio.CancelledError):
        await work


def main() -> None:
    parser = argparse.ArgumentParser(description="Tracing proxy for ZooKeeper clients.")
    parser.add_argument("--fd", required=True, type=int, help="descriptor of the listening socket")
    parser.add_argument("--zookeeper", required=True, help="host:port,host:port of the servers")
    parser.add_argument("--socket", required=True, type=Path, help="Unix socket for reporting to the bridge")
    options = parser.parse_args()
    logging.basicConfig(format="%(asctime)s %(name)s %(levelname)s %(message)s")
    asyncio.run(run(socket.socket(fileno=options.fd), parse_connect_string(options.zookeeper).servers, options.socket))


if __name__ == "__main__":
    main()
