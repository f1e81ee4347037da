"""Ends a session of another client: opens a connection to it with its id and password, and closes it.

ZooKeeper computes the password of a session from its id alone (`SessionTrackerImpl`, `ZooKeeperServer.generatePasswd`),
so everybody who can reach a server can do this.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable
from typing import Any

import msgspec
from kazoo.protocol.serialization import Connect

from zkbridge.model.observations import WatchEvent, format_address
from zkbridge.protocol.base import Ms
from zkbridge.zookeeper.auth import Denied, Identity, admitted
from zkbridge.zookeeper.connection import LOST, Lost, WireConnection
from zkbridge.zookeeper.errors import name_of
from zkbridge.zookeeper.requests import CloseSession, GetEphemerals, Sync
from zkbridge.zookeeper.tls import TlsContext

REACH = 1.5
"""Seconds for each step: to reach a server, to attach to the session, to log in, and to list its ephemeral znodes."""

CLOSE = 3.0
"""Seconds that the server has to confirm that the session is closed."""

_SALT = 0xB3415C00
_LONG = (1 << 64) - 1
_SEED = (1 << 48) - 1
_STEP, _ADD = 0x5DEECE66D, 0xB


class NotEnded(Exception):
    """Raised if the session was certainly not closed. The text says why, and continues 'host:port: '."""


class Gone(NotEnded):
    """Raised if there is no such session, or if the password is wrong."""


class Unsure(Exception):
    """Raised if the close was sent but not confirmed. The session may have ended, or may still end."""


class Closed(msgspec.Struct, frozen=True):
    """``took``: ms from the first contact to the confirmation."""

    server: str
    took: float


def password(session: int) -> bytes:
    """The 16 bytes that ``java.util.Random(session ^ 0xB3415C00).nextBytes`` gives."""
    seed = (session ^ _SALT ^ _STEP) & _SEED
    given = bytearray()
    while len(given) < 16:
        seed = (seed * _STEP + _ADD) & _SEED
        given += (seed >> 16).to_bytes(4, "little")
    return bytes(given)


async def end(
    session: int,
    host: str,
    port: int,
    lasts: int,
    clock: Callable[[], Ms],
    before: Callable[[list[str]], Awaitable[None]],
    tls: TlsContext | None = None,
    identity: Identity | None = None,
) -> Closed:
    """End ``session`` on one server. Raise `NotEnded`, `Gone` or `Unsure`.

    ``lasts`` is the session's timeout in ms, which would otherwise change. ``before`` receives the full paths of the
    session's ephemeral znodes just before the session is closed. If it raises, nothing is closed.
    """
    if session == 0:
        raise Gone("0 is not a valid session ID")  # with it a server would open a new one
    wire = WireConnection(clock, _ignore)
    began = time.monotonic()
    try:
        await _reach(wire, host, port, tls)
        await _attach(wire, session, lasts)
        if identity is not None:
            await _show(wire, host, identity)
        await before(await _list_ephemerals(wire))
        await _close(wire)
    finally:
        wire.abort("the connection is no longer needed")
    return Closed(format_address(host, port), round((time.monotonic() - began) * 1000, 1))


async def _reach(wire: WireConnection, host: str, port: int, tls: TlsContext | None) -> None:
    secure: dict[str, Any] = {} if tls is None else {"ssl": tls.context, "server_hostname": host}
    try:
        async with asyncio.timeout(REACH):
            await asyncio.get_running_loop().create_connection(lambda: wire, host, port, **secure)
    except TimeoutError:
        raise NotEnded(f"timed out after {REACH:g} s") from None
    except (OSError, UnicodeError) as error:
        told = tls.judge(error) if tls is not None else None
        raise NotEnded(told[1] if told else f"unreachable ({type(error).__name__})") from None


async def _attach(wire: WireConnection, session: int, lasts: int) -> None:
    try:
        async with asyncio.timeout(REACH):
            granted = await wire.greet(Connect(0, 0, lasts or 10_000, session, password(session), False))
    except (Lost, TimeoutError):
        raise NotEnded("the server did not accept the session: it may have no quorum, or require TLS") from None
    if granted.timeout <= 0:
        raise Gone("the session has already ended")
    if granted.session & _LONG != session & _LONG:
        # Not the one that was asked for: it is left as it is.
        raise NotEnded("the server returned a different session, which Zooscope did not close")


async def _show(wire: WireConnection, host: str, identity: Identity) -> None:
    """Servers that demand an identity close nothing for those without one."""
    try:
        async with asyncio.timeout(REACH):
            await identity.show(wire, host)
            await admitted(wire)
    except Denied as denied:
        raise NotEnded(str(denied)) from None
    except (Lost, TimeoutError):
        raise NotEnded("the server closed the connection before the session could be closed") from None


async def _list_ephemerals(wire: WireConnection) -> list[str]:
    reply: asyncio.Future[tuple[Any, int]] = asyncio.get_running_loop().create_future()

    def on_reply(value: Any, error: int) -> None:
        if not reply.done():
            reply.set_result((value, error))

    # Without the sync, a lagging follower would omit the newest znodes.
    wire.send_all([(Sync("/"), lambda value, error: None), (GetEphemerals(), on_reply)])
    try:
        async with asyncio.timeout(REACH):
            paths, error = await reply
    except TimeoutError:
        raise NotEnded(f"listing the session's ephemeral znodes timed out after {REACH:g} s") from None
    if error:
        raise NotEnded(f"listing the session's ephemeral znodes failed ({name_of(error)})")
    return list(paths)


async def _close(wire: WireConnection) -> None:
    ended: asyncio.Future[int] = asyncio.get_running_loop().create_future()

    def done(value: Any, error: int) -> None:
        if not ended.done():
            ended.set_result(error)

    wire.send(CloseSession(), done)
    error: int | None = None
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(CLOSE):
            error = await ended
    if error is None:
        raise Unsure(f"the server did not acknowledge closeSession within {CLOSE:g} s")
    if error == LOST:
        raise Unsure("the connection was lost before the server acknowledged closeSession")
    if error:
        raise NotEnded(f"the server rejected closeSession ({name_of(error)})")


def _ignore(event: WatchEvent) -> None:
    """Watches of the session went with its own connection; nobody here wants their events."""
