"""Short-lived sessions that reveal what ``srvr`` does not: which server answers, and whether it has a leader."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator
from typing import Any

import msgspec
from kazoo.protocol.serialization import Connect

from zkbridge.zookeeper.auth import AuthenticationError, ClusterCredentials
from zkbridge.zookeeper.connection import CONNECTION_LOST, ConnectionLostError, WireConnection
from zkbridge.zookeeper.requests import CloseSession, Sync, ZooKeeperRequest
from zkbridge.zookeeper.tls import TlsContext

# Short, so that the session expires soon if its close request is lost.
SESSION_TIMEOUT_MS = 4_000
CLOSE_TIMEOUT_SECONDS = 0.5

# A leader answers sync at once, possibly before it has applied a commit that it already sent to its followers.
COMMIT_DELAY_SECONDS = 0.25


class NoSession(Exception):
    """No session could be opened. The message gives the reason."""


class SessionTimeout(NoSession):
    """The server neither refused nor answered in time."""


class SessionSample(msgspec.Struct, frozen=True):
    # The low byte of the server's id, which is the high byte of the session id (SessionTrackerImpl).
    server_byte: int
    # The server's zxid after the sync and after closing the session, or 0 if it reported none.
    first_zxid: int
    last_zxid: int


@contextlib.asynccontextmanager
async def connect(
    host: str, port: int, timeout_seconds: float, *, tls: TlsContext | None = None, ip: str = ""
) -> AsyncIterator[WireConnection]:
    """Connect to a server for `sample_session`. ``ip`` selects one of several addresses of ``host``.

    Raises:
        NoSession: For any failure or timeout of the connection, including those inside the block.
    """
    wire = WireConnection(lambda: time.time() * 1000, lambda event: None)
    transport: asyncio.BaseTransport | None = None
    options: dict[str, Any] = {} if tls is None else {"ssl": tls.context, "server_hostname": host}
    try:
        async with asyncio.timeout(timeout_seconds):
            transport, _ = await asyncio.get_running_loop().create_connection(lambda: wire, ip or host, port, **options)
        yield wire
    except TimeoutError:
        raise SessionTimeout(f"no session within {timeout_seconds:g} s") from None
    except (ConnectionLostError, AuthenticationError, OSError, UnicodeError) as error:
        raise NoSession(str(error) or type(error).__name__) from None
    finally:
        if transport is not None:
            wire.abort("the probe is complete")


async def sample_session(
    wire: WireConnection,
    host: str,
    timeout_seconds: float,
    *,
    identity: ClusterCredentials | None = None,
    min_zxid: int = 0,
) -> SessionSample:
    """Open a session, sync with the leader, and close the session. This costs the ensemble two transactions.

    The sync is needed because a local session (``localSessionsEnabled``) is granted without the leader. A server that
    is behind ``min_zxid`` gets a moment to catch up.
    """
    async with asyncio.timeout(timeout_seconds):
        granted = await wire.handshake(Connect(0, 0, SESSION_TIMEOUT_MS, 0, bytes(16), False))
        if granted.timeout_ms <= 0 or granted.session == 0:
            raise NoSession("the server did not open a session")
        if identity is not None:
            await identity.authenticate(wire, host)
        await request(wire, Sync("/"))
        if 0 < wire.zxid < min_zxid:
            await asyncio.sleep(COMMIT_DELAY_SECONDS)
            await request(wire, Sync("/"))
    first_zxid = wire.zxid
    await close_session(wire)
    return SessionSample(granted.session >> 56 & 0xFF, first_zxid, wire.zxid)


async def request(wire: WireConnection, message: ZooKeeperRequest) -> Any:
    """Send a request and return its result, or None if the server answers with an error.

    Raises:
        Lost: If the connection breaks first.
    """
    reply: asyncio.Future[tuple[Any, int]] = asyncio.get_running_loop().create_future()

    def on_reply(value: Any, error: int) -> None:
        if not reply.done():
            reply.set_result((value, error))

    wire.send(message, on_reply)
    value, error = await reply
    if error == CONNECTION_LOST:
        raise ConnectionLostError("the connection was lost")
    return value


async def close_session(wire: WireConnection) -> None:
    """Try to close the session. If that fails, it expires automatically."""
    with contextlib.suppress(TimeoutError, ConnectionLostError):
        async with asyncio.timeout(CLOSE_TIMEOUT_SECONDS):
            await request(wire, CloseSession())
