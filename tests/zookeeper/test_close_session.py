"""The end of a session: its password, and that nothing but what was asked for is ever closed."""

from __future__ import annotations

import asyncio
import struct
from collections.abc import Awaitable, Callable
from unittest.mock import AsyncMock

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.zookeeper.fakes import Handler, saying, serving, silent
from zkbridge.zookeeper import close_session
from zkbridge.zookeeper.close_session import (
    CloseUnconfirmedError,
    NoSuchSessionError,
    SessionNotClosedError,
    close_other_session,
    compute_session_password,
)
from zkbridge.zookeeper.requests import encode_string

VECTORS = {
    0x100001757C70000: "6b256e741c42bd9dc119cb14c5a52b05",
    0x100000000000001: "054cc74a37327db215e702e20c73f005",
}
"""The first was handed out by a server of ZooKeeper 3.8.0."""


def java(session: int) -> bytes:
    """java.util.Random as its documentation defines it, in signed 32-bit steps."""
    seed = ((session ^ 0xB3415C00) ^ 0x5DEECE66D) & ((1 << 48) - 1)
    found: list[int] = []
    while len(found) < 16:
        seed = (seed * 0x5DEECE66D + 0xB) & ((1 << 48) - 1)
        number = seed >> 16
        number -= (1 << 32) if number >> 31 else 0
        for _ in range(4):
            found.append(number & 0xFF)
            number >>= 8
    return bytes(found)


@pytest.mark.parametrize("session", VECTORS)
def test_a_password_is_that_of_a_real_server(session: int) -> None:
    assert compute_session_password(session).hex() == VECTORS[session]


@given(st.integers(-(1 << 63), (1 << 63) - 1))
def test_every_id_has_the_password_that_java_gives(session: int) -> None:
    assert compute_session_password(session) == java(session) and len(compute_session_password(session)) == 16


class Server:
    """Answers a connect with ``session`` and ``timeout``, then does as ``then`` says; counts what was closed."""

    def __init__(self, session: int, timeout: int, then: str = "acknowledge") -> None:
        self.session, self.timeout, self.then = session, timeout, then
        self.asked: list[tuple[int, bytes]] = []
        self.closed = 0

    async def __call__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        connect = await reader.readexactly(struct.unpack("!i", await reader.readexactly(4))[0])
        (session,) = struct.unpack_from("!q", connect, 16)
        self.asked.append((session, connect[28:44]))
        grant = struct.pack("!iiqi", 0, self.timeout, self.session, 16) + bytes(16) + b"\0"
        writer.write(struct.pack("!i", len(grant)) + grant)
        await writer.drain()
        for reply in (encode_string("/"), struct.pack("!i", 1) + encode_string("/lock")):  # sync, getEphemerals
            frame = await reader.readexactly(struct.unpack("!i", await reader.readexactly(4))[0])
            writer.write(struct.pack("!i4sqi", 16 + len(reply), frame[:4], 9, 0) + reply)
        frame = await reader.readexactly(struct.unpack("!i", await reader.readexactly(4))[0])
        xid, kind = struct.unpack_from("!ii", frame)
        assert kind == -11
        self.closed += 1
        if self.then == "acknowledge":
            writer.write(struct.pack("!iiqi", 16, xid, 9, 0))
            await writer.drain()
        elif self.then == "refuse":
            writer.write(struct.pack("!iiqi", 16, xid, 9, -102))
            await writer.drain()
        elif self.then == "hang":
            await asyncio.sleep(60)


async def allow(paths: list[str]) -> None:
    pass


async def ended(handler: Handler, before: Callable[[list[str]], Awaitable[None]] = allow) -> close_session.CloseResult:
    async with serving(handler) as port:
        return await close_other_session(77, "127.0.0.1", port, 6_000, lambda: 0.0, before)


async def test_a_session_is_closed_once_it_is_granted() -> None:
    server = Server(77, 6_000)
    closed = await ended(server)
    assert server.asked == [(77, compute_session_password(77))] and server.closed == 1 and closed.duration_ms > 0


@pytest.mark.parametrize(
    ("session", "lasts", "why"), [(77, 0, "already ended"), (0, 0, "already ended"), (78, 6_000, "a different session")]
)
async def test_what_was_not_asked_for_is_left_alone(session: int, lasts: int, why: str) -> None:
    server = Server(session, lasts)
    before = AsyncMock()
    with pytest.raises(SessionNotClosedError, match=why):
        await ended(server, before)
    assert server.closed == 0 and not before.called


async def test_without_a_note_nothing_is_closed() -> None:
    server = Server(77, 6_000)

    async def refuse(paths: list[str]) -> None:
        assert paths == ["/lock"]
        raise OSError("the disk is full")

    with pytest.raises(OSError, match="disk"):
        await ended(server, refuse)
    assert server.closed == 0


async def test_an_end_that_is_not_acknowledged_is_unsure(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(close_session, "CLOSE_TIMEOUT_SECONDS", 0.2)
    with pytest.raises(CloseUnconfirmedError, match="did not acknowledge"):
        await ended(Server(77, 6_000, "hang"))
    with pytest.raises(CloseUnconfirmedError, match="lost before"):
        await ended(Server(77, 6_000, "drop"))


async def test_an_end_that_is_refused_is_none() -> None:
    with pytest.raises(SessionNotClosedError, match="rejected closeSession"):
        await ended(Server(77, 6_000, "refuse"))


async def test_a_server_that_hangs_or_lies_is_no_server(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(close_session, "STEP_TIMEOUT_SECONDS", 0.2)
    for handler in (silent, saying(b"<html>no</html>"), saying(b"")):
        with pytest.raises(SessionNotClosedError):
            await ended(handler)
    with pytest.raises(SessionNotClosedError, match="unreachable"):
        await close_other_session(77, "127.0.0.1", 1, 6_000, lambda: 0.0, allow)


async def test_nobody_opens_a_session_by_ending_none() -> None:
    server = Server(5, 6_000)
    with pytest.raises(NoSuchSessionError):
        async with serving(server) as port:
            await close_other_session(0, "127.0.0.1", port, 6_000, lambda: 0.0, allow)
    assert server.asked == []
