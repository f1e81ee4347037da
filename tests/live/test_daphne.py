"""How daphne's sockets frame what goes to pages, and how long its connections may take."""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from http.client import HTTPConnection, IncompleteRead
from pathlib import Path
from typing import Any

import pytest
from daphne.server import Server
from daphne.ws_protocol import WebSocketFactory
from twisted.internet.address import IPv4Address
from twisted.internet.task import Clock
from twisted.internet.testing import StringTransport
from websockets.frames import Frame, Opcode
from websockets.streams import StreamReader

from dashboard.asgi_server import Factory, PromptSocket, frame
from dashboard.core.http_limits import LATE, SLOWEST, Unfinished
from tests.support.ensemble import TIMEOUT_SCALE, wait_for
from zkbridge.launcher.readiness import free_ports


@pytest.mark.parametrize("size", [0, 1, 125, 126, 127, 65_535, 65_536, 1_000_000])
def test_a_frame_of_any_size_can_be_read(size: int) -> None:
    reader = StreamReader()
    reader.feed_data(frame(b"x" * size))
    reader.feed_eof()
    with pytest.raises(StopIteration) as parsed:
        next(Frame.parse(reader.read_exact, mask=False))
    assert parsed.value.value == Frame(Opcode.TEXT, b"x" * size)
    with pytest.raises(StopIteration) as rest:
        next(reader.at_eof())
    assert rest.value.value is True


def test_daphne_makes_our_sockets() -> None:
    assert WebSocketFactory.protocol is PromptSocket


@pytest.fixture(scope="module")
def port(tmp_path_factory: pytest.TempPathFactory) -> Iterator[int]:
    """Of a daphne whose application breaks."""
    (port,) = free_ports(1)
    environment = {**os.environ, "ZOOSCOPE_STATE_DIR": str(tmp_path_factory.mktemp("run"))}
    process = subprocess.Popen(
        [sys.executable, "-m", "daphne", "-b", "127.0.0.1", "-p", str(port), "tests.live.breaking:application"],
        cwd=Path(__file__).parents[2],
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    try:
        wait_for("daphne listens", lambda: answered(port, "/early")[0])
        yield port
    finally:
        process.kill()
        process.wait()


def answered(port: int, address: str) -> tuple[int, bytes]:
    """0 where nobody listens."""
    connection = HTTPConnection("127.0.0.1", port, timeout=20 * TIMEOUT_SCALE)
    try:
        connection.request("GET", address)
        with connection.getresponse() as answer:
            return answer.status, answer.read()
    except ConnectionRefusedError:
        return 0, b""
    finally:
        connection.close()


def test_nobody_waits_for_the_rest_of_an_answer_that_broke(port: int) -> None:
    """daphne kept the connection open, for ever, and ended no application after that."""
    for _ in range(2):
        with pytest.raises((IncompleteRead, ConnectionResetError)) as broken:
            answered(port, "/late")
        assert not isinstance(broken.value, IncompleteRead) or broken.value.partial == b"as far as this"
        assert answered(port, "/early")[0] == 500


def test_an_address_that_is_too_long_is_answered_in_words(port: int) -> None:
    """Twisted ends the connection without a word."""
    status, said = answered(port, "/" + "a" * 20_000)
    assert status == 414 and json.loads(said)["problem"]["code"] == "uri-too-long"


async def silent(scope: dict[str, Any], receive: Any, send: Any) -> None:
    """An application that answers nothing."""


class Line:
    """A connection of somebody at ``address``, on a clock that goes on when it is told to."""

    def __init__(self, factory: Factory, address: str = "192.0.2.1") -> None:
        self.transport = StringTransport(peerAddress=IPv4Address("TCP", address, 50_000))
        self.channel = factory.buildProtocol(None)
        self.channel.makeConnection(self.transport)

    @property
    def stands(self) -> bool:
        return not self.transport.disconnecting

    def sends(self, data: bytes, after: float = 0.0) -> bool:
        """Wait, send it, and tell whether the connection still stands."""
        self.channel.factory.reactor.advance(after)
        if self.stands:
            self.channel.dataReceived(data)
        return self.stands


@pytest.fixture
def factory() -> Factory:
    server = Server(silent, endpoints=["none"])
    server.connections = {}
    factory = Factory(server)
    factory.reactor, factory.unfinished = Clock(), Unfinished(most=10)
    return factory


def test_a_request_that_never_ends_is_ended(factory: Factory) -> None:
    """Each byte gave it another minute."""
    line = Line(factory)
    assert line.sends(b"GET / HTTP/1.1\r\nHost: ", after=50)
    assert all(line.sends(b"x", 1) for _ in range(int(LATE))) and not line.sends(b"x", 1)
    assert line.transport.value().startswith(b"HTTP/1.1 408 ") and b"request-timeout" in line.transport.value()


@pytest.mark.parametrize(
    ("pieces", "comes"),
    [
        ([SLOWEST] * 100, True),
        ([SLOWEST // 2] * 200, False),
        ([99 * SLOWEST, *[1] * 40], False),  # who was fast at first may not idle later
    ],
)
async def test_a_large_body_has_time_by_its_length(factory: Factory, pieces: list[int], comes: bool) -> None:
    line, sizes = Line(factory), list[int]()
    line.sends(f"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: {100 * SLOWEST}\r\n\r\n".encode())
    assert line.transport.producerState == "paused", "nobody has asked for it yet"
    assert line.sends(b"", after=10 * LATE), "the time that the application takes is not the sender's"

    async def read() -> None:
        async for piece in line.channel.requests[0].body:
            sizes.append(len(piece))

    reading = asyncio.create_task(read())
    for size in pieces:
        while line.stands and line.transport.producerState == "paused":  # noqa: ASYNC110 - until it is read
            await asyncio.sleep(0)
        if not line.sends(b"x" * size, after=1):
            break
    assert line.stands == comes
    if comes:
        await reading
        assert sum(sizes) == 100 * SLOWEST
    reading.cancel()


@pytest.mark.parametrize("more", ["", "Connection: close\r\n"])
async def test_whoever_reads_no_answer_is_not_waited_for(factory: Factory, more: str) -> None:
    line = Line(factory)
    line.sends(f"GET / HTTP/1.1\r\nHost: a\r\n{more}\r\n".encode())
    request = line.channel.requests[0]
    headers = [(b"Content-Length", b"%d" % (100 * SLOWEST))]
    request.handle_reply({"type": "http.response.start", "status": 200, "headers": headers})
    request.handle_reply({"type": "http.response.body", "body": b"x" * 100 * SLOWEST})
    factory.reactor.advance(factory.timeOut + 99)
    assert not line.transport.disconnected, "a slow line takes so long"
    factory.reactor.advance(1)
    factory.reactor.advance(line.channel.abortTimeout)
    assert line.transport.disconnected


def test_a_flood_ends_its_own_connections(factory: Factory) -> None:
    one, *flood = [Line(factory), *(Line(factory, "192.0.2.2") for _ in range(30))]
    assert one.sends(b"GET /") and [line.stands for line in flood] == [False] * 21 + [True] * 9
