"""A TCP proxy before one server, which causes network faults."""

from __future__ import annotations

import asyncio
import contextlib
from collections import deque
from collections.abc import AsyncIterator


class Proxy:
    """Forwards TCP to one port. It can reset all connections, hold back data in either direction, and be slow."""

    def __init__(self, port: int) -> None:
        self.targets = deque([port])
        """New connections go to these ports in turn."""
        self.port = 0
        self.requests, self.replies = asyncio.Event(), asyncio.Event()
        """If one of these events is cleared, nothing passes in this direction until it is set again."""
        self.rate = 0
        """Bytes a second in each direction; 0 for no limit."""
        self.mute_at = self.hold_at = b""
        """When a request contains ``mute_at``, replies are held back from then on. ``hold_at`` does the same with
        requests."""
        self.taken = 0
        """Connections so far."""
        self.requests.set()
        self.replies.set()
        self._writers: set[asyncio.StreamWriter] = set()
        self._tasks: set[asyncio.Task[None]] = set()

    async def take(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.taken += 1
        task = asyncio.create_task(self._relay(reader, writer))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def ended(self) -> None:
        """Wait until there are no connections."""
        await asyncio.gather(*self._tasks)

    async def _relay(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError):
            self.targets.rotate()
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self.targets[0])
            self._writers |= {writer, far_writer}
            await asyncio.gather(
                self._pump(reader, far_writer, self.requests), self._pump(far_reader, writer, self.replies)
            )
        writer.close()

    def _look(self, chunk: bytes) -> None:
        if self.mute_at and self.mute_at in chunk:
            self.replies.clear()
        if self.hold_at and self.hold_at in chunk:
            self.requests.clear()

    async def _pump(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, gate: asyncio.Event) -> None:
        with contextlib.suppress(OSError):
            while chunk := await reader.read(self.rate // 20 or 65_536):
                if gate is self.requests:
                    self._look(chunk)
                await gate.wait()
                writer.write(chunk)
                await writer.drain()
                if self.rate:
                    await asyncio.sleep(len(chunk) / self.rate)
        writer.transport.abort()

    def reset(self) -> None:
        for writer in self._writers:
            writer.transport.abort()
        self._writers.clear()


@contextlib.asynccontextmanager
async def proxied(port: int, *more_ports: int) -> AsyncIterator[Proxy]:
    proxy = Proxy(port)
    proxy.targets.extend(more_ports)
    server = await asyncio.start_server(proxy.take, "127.0.0.1", 0)
    proxy.port = server.sockets[0].getsockname()[1]
    try:
        yield proxy
    finally:
        proxy.requests.set()
        proxy.replies.set()
        server.close()
        proxy.reset()
        await proxy.ended()
