"""Asks processes whether they are ready. Only `until` waits; all other functions answer soon."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import os
import random
import re
import socket
import threading
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from typing import Any

import msgspec
import websockets
from websockets.asyncio.client import unix_connect

from zkbridge.launcher.options import BadOption
from zkbridge.protocol import patch
from zkbridge.protocol.frames import Delta, ErrorFrame, Heartbeat, Hello, Result, Snapshot, Subscribe
from zkbridge.protocol.status import Status

Question = Callable[[], Awaitable[bool]]


async def serves_http(host: str, port: int, path: str) -> bool:
    """Whether ``GET path`` gets an answer that is not a server error."""
    request = f"GET {path} HTTP/1.1\r\nHost: {host}:{port}\r\nConnection: close\r\n\r\n"
    answer = b""
    with contextlib.suppress(OSError, TimeoutError):
        async with asyncio.timeout(5):
            reader, writer = await asyncio.open_connection(host, port)
            try:
                writer.write(request.encode())
                answer = await reader.read()
            finally:
                writer.close()
    status = answer[:12].split(b" ")
    return len(status) > 1 and status[0].startswith(b"HTTP/1.") and status[1].isdigit() and int(status[1]) < 500


async def until(question: Question, within: float) -> bool:
    """Ask ``question`` every 50 ms until the answer is True. Returns False after ``within`` seconds."""
    deadline = time.monotonic() + within
    while not await question():
        if time.monotonic() > deadline:
            return False
        await asyncio.sleep(0.05)
    return True


PORTS = range(20_000, 32_000)
"""Ports for servers. They are below the range that the kernel uses for outgoing connections (from 32768 on Linux). So a
killed server finds its ports still free."""

BLOCK = 60
"""Ports that a lab reserves at a time: enough for seven servers and some that are added later."""

SETTING = "ZOOSCOPE_LAB_PORTS"
"""The environment variable with another range, as 'first-last'."""


class NoFreePort(Exception):
    """Raised if there is no free port. The text says where Zooscope has looked."""


def listen(host: str, port: int) -> socket.socket | None:
    """A socket that listens there; None if the port is in use."""
    listener = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET)
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    try:
        listener.bind((host, port))
        listener.listen(128)
    except OSError:
        listener.close()
        return None
    return listener


def is_free(host: str, port: int) -> bool:
    """Whether a server could listen there now."""
    listener = listen(host, port)
    if listener is not None:
        listener.close()
    return listener is not None


def allowed(environ: Mapping[str, str]) -> range:
    """The ports that servers can use. Raises `BadOption`."""
    text = environ.get(SETTING, "").strip()
    if not text:
        return PORTS
    found = re.fullmatch(r"(\d{1,5})-(\d{1,5})", text)
    ports = range(int(found[1]), int(found[2]) + 1) if found else range(0)
    if not ports or ports[0] < 1024 or ports[-1] > 65_535:
        raise BadOption(
            f"{SETTING} must be a range of two ports from 1024 to 65535, such as 20000-31999, not {text[:40]!r}."
        )
    return ports


def free_ports(count: int) -> list[int]:
    """``count`` different free ports on loopback. While this process lives, they are given to nobody else, even if
    their server is down. Raises `NoFreePort`."""
    return _pool(allowed(os.environ)).take(count)


class Pool:
    """Blocks of ports from ``ports``. A process owns a block while it listens on the first port of the block. Blocks
    are chosen at random."""

    def __init__(self, ports: range) -> None:
        self._ports = ports
        self._claims: dict[int, socket.socket] = {}
        """What is held, by the first port of each block."""
        self._unused: list[int] = []
        self._turn = threading.Lock()

    def take(self, count: int) -> list[int]:
        with self._turn:
            before, found = set(self._claims), list[int]()
            if count < len(self._ports):
                while len(found) < count and (self._unused or self._claim() or self._reuse(found)):
                    port = self._unused.pop()
                    if is_free("127.0.0.1", port):
                        found.append(port)
            if len(found) == count:
                return found
            for first in self._claims.keys() - before:
                self._claims.pop(first).close()
            self._unused.clear()
            ports = self._ports
            raise NoFreePort(f"Fewer than {count} ports are free on 127.0.0.1 between {ports[0]} and {ports[-1]}.")

    def _claim(self) -> bool:
        for first in random.sample(self._ports[::BLOCK], len(self._ports[::BLOCK])):
            if first in self._claims:
                continue
            claim = socket.socket(socket.AF_INET)
            try:
                # Without SO_REUSEADDR: nobody else can bind it, whether or not anybody listens.
                claim.bind(("127.0.0.1", first))
            except OSError:
                claim.close()
                continue
            self._claims[first] = claim
            self._unused = self._inside(first)
            return True
        return False

    def _reuse(self, found: list[int]) -> bool:
        """No block is left: what was given before, and nobody listens on, is given again."""
        self._unused = [
            port
            for first in self._claims
            for port in self._inside(first)
            if port not in found and is_free("127.0.0.1", port)
        ]
        return bool(self._unused)

    def _inside(self, first: int) -> list[int]:
        last = min(first + BLOCK, self._ports.stop)
        return random.sample(range(first + 1, last), last - first - 1)


@functools.cache
def _pool(ports: range) -> Pool:
    return Pool(ports)


def listen_from(host: str, wanted: int, moves: bool = True) -> socket.socket:
    """Listen on ``wanted``, or if it ``moves`` on the next free port. Raise `NoFreePort`."""
    tries = 50 if moves else 1
    for port in range(wanted, min(wanted + tries, 65_536)):
        listener = listen(host, port)
        if listener is not None:
            return listener
    if not moves:
        raise NoFreePort(f"Port {wanted} on {host} is in use, possibly by another Zooscope instance.")
    raise NoFreePort(f"All ports from {wanted} to {wanted + tries - 1} on {host} are in use.")


PAUSE = 0.1
"""Seconds between attempts to reach the bridge."""

_frames = msgspec.json.Decoder(Hello | Heartbeat | Snapshot | Delta | ErrorFrame | Result)


async def statuses(socket: str) -> AsyncIterator[Status]:
    """Every status that the bridge sends, for ever. If the bridge is gone, this waits for it."""
    while True:
        try:
            async with unix_connect(socket, max_size=1 << 20) as connection:
                await connection.send(msgspec.json.encode(Subscribe("status")), text=True)
                value: dict[str, Any] = {}
                async for message in connection:
                    frame = _frames.decode(message)
                    if isinstance(frame, Snapshot):
                        value = _plain(frame.data)
                    elif isinstance(frame, Delta):
                        value = patch.apply_patch(value, _plain(frame.patch))
                    else:
                        continue
                    yield msgspec.convert(value, Status)
        except (OSError, TimeoutError, websockets.WebSocketException):
            await asyncio.sleep(PAUSE)


def _plain(data: Any) -> dict[str, Any]:
    return msgspec.json.decode(data, type=dict[str, Any]) if isinstance(data, msgspec.Raw) else data
