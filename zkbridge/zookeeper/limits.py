"""Finds out whether a server accepts a request of a certain length, which depends on its ``jute.maxbuffer``.

No four-letter word gives this value. AdminServer gives it only together with all other properties of Java, which can
include passwords. So the server gets a harmless request of this length: it asks for a session that does not exist, with
a password as long as necessary. Either the server answers that there is no such session, or it finds the request too
long and closes the connection.
"""

from __future__ import annotations

import asyncio
import time
from typing import Any

from kazoo.protocol.serialization import Connect

from zkbridge.model.observations import WatchEvent
from zkbridge.zookeeper.connection import Lost, WireConnection
from zkbridge.zookeeper.tls import TlsContext

NO_SESSION = 1
"""An id that no server gives to a session."""

SHORTEST = len(Connect(0, 0, 0, NO_SESSION, b"", False).serialize())


async def takes(host: str, port: int, length: int, deadline: float, tls: TlsContext | None = None) -> bool | None:
    """Whether a server accepts a request with ``length`` bytes. None if it does not answer short requests either, or
    not within ``deadline`` seconds."""
    try:
        async with asyncio.timeout(deadline):
            if await _answers(host, port, length, tls):
                return True
            # A server without a quorum drops every connection, whatever is asked.
            return False if await _answers(host, port, SHORTEST, tls) else None
    except (OSError, UnicodeError):  # TimeoutError is one of the first
        return None


async def _answers(host: str, port: int, length: int, tls: TlsContext | None) -> bool:
    wire = WireConnection(_now, _ignore)
    secure: dict[str, Any] = {} if tls is None else {"ssl": tls.context, "server_hostname": host}
    await asyncio.get_running_loop().create_connection(lambda: wire, host, port, **secure)
    try:
        await wire.greet(Connect(0, 0, 0, NO_SESSION, bytes(max(0, length - SHORTEST)), False))
    except Lost:
        return False
    finally:
        wire.abort("the connection is no longer needed")
    return True


def _now() -> float:
    return time.time() * 1000


def _ignore(event: WatchEvent) -> None:
    """It watches nothing."""
