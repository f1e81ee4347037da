"""List client connections with the four-letter word ``cons``, for servers without a reachable AdminServer."""

from __future__ import annotations

import time
from collections.abc import Callable

from zkbridge.model.observations import Member
from zkbridge.zookeeper import client_lists
from zkbridge.zookeeper.admin_server import ConnectionInfo
from zkbridge.zookeeper.client_lists import ListingError
from zkbridge.zookeeper.tls import TlsContext

# Responses are cached, because ``cons`` is expensive for a server with many connections.
CACHE_SECONDS = 2.5

UNSUPPORTED_RETRY_SECONDS = 60.0


class ConsCache:
    """Cache each server's response to ``cons``, and back off if a server does not support the command."""

    def __init__(
        self, timeout_seconds: float, tls: TlsContext | None = None, monotonic: Callable[[], float] = time.monotonic
    ) -> None:
        self._timeout_seconds = timeout_seconds
        self._tls = tls
        self._monotonic = monotonic
        # Maps (host, port) to (expiry time, connections). After a failed query, the reason is cached instead.
        self._cache: dict[tuple[str, int], tuple[float, list[ConnectionInfo] | str]] = {}

    async def get_connections(self, member: Member) -> list[ConnectionInfo] | str:
        """Return the client connections that have a session, or the reason why the query failed."""
        server = (member.host, member.port)
        expires_at, cached = self._cache.get(server, (0.0, ""))
        if self._monotonic() < expires_at:
            return cached
        try:
            text = await client_lists.fetch_listing(member.host, member.port, "cons", self._timeout_seconds, self._tls)
            connections = client_lists.parse_cons(text)
        except ListingError as error:
            retry_seconds = CACHE_SECONDS if error.is_supported else UNSUPPORTED_RETRY_SECONDS
            self._cache[server] = (self._monotonic() + retry_seconds, str(error))
            return str(error)
        self._cache[server] = (self._monotonic() + CACHE_SECONDS, connections)
        return connections
