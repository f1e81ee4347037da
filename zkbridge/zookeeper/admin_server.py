"""Asks AdminServer over HTTP. Its answers are JSON, and are not trusted until they are decoded."""

from __future__ import annotations

from typing import Any, TypeVar

import aiohttp
import msgspec

from zkbridge.model.observations import format_address
from zkbridge.zookeeper.mntr import BadAnswer, of_json
from zkbridge.zookeeper.srvr import MODES, Srvr

T = TypeVar("T")

MAX_BODY = 4 * 1024 * 1024
"""Bytes of a list of connections or sessions: some 20,000 of them."""

MAX_MONITOR = 512 * 1024
MAX_SNAPSHOT = 64 * 1024


class NotTold(Exception):
    """Raised if AdminServer did not answer correctly. The text says why."""


class Connection(msgspec.Struct, frozen=True):
    """One client connection. ``last_response_time`` is in ms by the server's own clock, whose beginning is not known.
    If the connection is just being closed, the address may be missing."""

    session_id: int | None = None
    remote_socket_address: str | None = ""
    session_timeout: int = 0
    last_response_time: float = 0.0
    packets_received: int | None = None


class Connections(msgspec.Struct, frozen=True):
    connections: list[Connection] = []
    secure_connections: list[Connection] = []


class Dump(msgspec.Struct, frozen=True):
    """The keys of ``expiry_time_to_session_ids`` are in ms by the server's own clock. Only the ensemble's leader has
    any."""

    expiry_time_to_session_ids: dict[str, list[int]] = {}


class ServerStats(msgspec.Struct, frozen=True):
    server_state: str
    last_processed_zxid: int | None = None
    avg_latency: float | None = None
    min_latency: float | None = None
    max_latency: float | None = None
    outstanding_requests: int | None = None


class Stats(msgspec.Struct, frozen=True):
    """The same facts as in ``srvr``. A server that does not serve sends an error instead."""

    server_stats: ServerStats
    version: str = ""
    node_count: int | None = None


class LastSnapshot(msgspec.Struct, frozen=True):
    """``timestamp`` is in seconds since 1970, by the server's own clock; -1 or 0 if there is no snapshot."""

    zxid: str = ""
    timestamp: int = -1
    error: str | None = None


class AdminServers:
    """Asks many AdminServers over connections that stay open. Call `close` at the end. It follows no redirects, keeps
    no cookies, unpacks nothing, and stops if an answer is too long or too slow."""

    def __init__(self, deadline: float = 1.0) -> None:
        self._deadline = aiohttp.ClientTimeout(total=deadline)
        self._client: aiohttp.ClientSession | None = None

    async def connections(self, host: str, port: int) -> list[Connection]:
        """The client connections of a server that have a session. Raise `NotTold`."""
        answer: Connections = await self._get(host, port, "connections", Connections)
        return [c for c in (*answer.connections, *answer.secure_connections) if c.session_id]

    async def expiries(self, host: str, port: int) -> dict[int, float]:
        """When each session expires, in ms by the server's own clock. Raise `NotTold`."""
        answer: Dump = await self._get(host, port, "dump", Dump)
        try:
            return {session: float(at) for at, ids in answer.expiry_time_to_session_ids.items() for session in ids}
        except ValueError:
            raise NotTold("AdminServer's dump contains non-numeric expiry times") from None

    async def srvr(self, host: str, port: int) -> Srvr:
        """The same as the four-letter word. Raise `NotTold`, also if the server does not serve."""
        answer: Stats = await self._get(host, port, "server_stats", Stats, MAX_MONITOR)
        stats, mode = answer.server_stats, MODES.get(answer.server_stats.server_state)
        if mode is None:
            raise NotTold(f"AdminServer on port {port} returned an unknown server state")
        return Srvr(
            mode,
            answer.version.split("-")[0].split(",")[0].strip()[:40],
            stats.last_processed_zxid,
            stats.avg_latency,
            None,
            stats.outstanding_requests,
            answer.node_count,
            stats.min_latency,
            stats.max_latency,
        )

    async def monitor(self, host: str, port: int) -> dict[str, Any]:
        """The answer for `details`. Raise `NotTold`."""
        answer: dict[str, msgspec.Raw] = await self._get(host, port, "monitor", dict[str, msgspec.Raw], MAX_MONITOR)
        try:
            return of_json(answer)
        except BadAnswer as odd:
            raise NotTold(f"the service on port {port} is not AdminServer: {odd}") from None

    async def last_snapshot(self, host: str, port: int) -> tuple[int, float] | None:
        """The zxid of the last snapshot and its time, in ms by the server's clock; None if there is none. Raise
        `NotTold`."""
        answer: LastSnapshot = await self._get(host, port, "last_snapshot", LastSnapshot, MAX_SNAPSHOT)
        if answer.error:
            raise NotTold(f"AdminServer on port {port} does not support last_snapshot")
        if answer.timestamp <= 0:
            return None
        try:
            zxid = int(answer.zxid[:20], 16)
        except ValueError:
            raise NotTold(f"AdminServer on port {port} returned a non-numeric zxid") from None
        if not (0 <= zxid < 1 << 64 and answer.timestamp < 1 << 40):
            raise NotTold(f"AdminServer on port {port} returned invalid snapshot information")
        return zxid, answer.timestamp * 1000.0

    async def tell(self, host: str, port: int, command: str, kind: type[T]) -> T:
        """The answer to another command. Raise `NotTold`."""
        answer: T = await self._get(host, port, command, kind)
        return answer

    async def close(self) -> None:
        if self._client is not None:
            await self._client.close()
            self._client = None

    async def _get(self, host: str, port: int, command: str, kind: Any, most: int = MAX_BODY) -> Any:
        if self._client is None:
            self._client = aiohttp.ClientSession(
                timeout=self._deadline, auto_decompress=False, cookie_jar=aiohttp.DummyCookieJar()
            )
        url = f"http://{format_address(host, port)}/commands/{command}"
        plain = {"Accept-Encoding": "identity"}
        try:
            async with self._client.get(url, allow_redirects=False, headers=plain) as response:
                if response.status != 200:
                    raise NotTold(f"AdminServer on port {port} returned HTTP {response.status}")
                if response.headers.get("Content-Encoding", "identity").lower() != "identity":
                    raise NotTold(f"the service on port {port} is not AdminServer: it returned compressed data")
                body = await _read(response, port, most)
        except TimeoutError:
            raise NotTold(f"AdminServer on port {port} timed out") from None
        except (aiohttp.ClientError, OSError, ValueError) as error:
            raise NotTold(f"cannot query AdminServer on port {port}: {_admin_words(error)}") from None
        try:
            return msgspec.json.decode(body, type=kind)
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError):
            said = "it returned a web page" if body.lstrip()[:1] == b"<" else "it returned an unrecognized response"
            raise NotTold(f"the service on port {port} is not AdminServer: {said}") from None


def _admin_words(error: Exception) -> str:
    if isinstance(error, aiohttp.ClientConnectorError):
        refused = isinstance(error.os_error, ConnectionRefusedError)
        return "connection refused" if refused else (error.os_error.strerror or "connection failed").lower()
    if isinstance(error, aiohttp.ServerDisconnectedError | ConnectionResetError):
        return "connection closed without a response"
    if isinstance(error, aiohttp.ClientPayloadError):
        return "truncated response"
    if isinstance(error, UnicodeError | aiohttp.InvalidURL):
        return "invalid host name"
    return "the response is not HTTP"


async def _read(response: aiohttp.ClientResponse, port: int, most: int) -> bytes:
    body = bytearray()
    async for chunk in response.content.iter_chunked(65_536):
        body += chunk
        if len(body) > most:
            raise NotTold(f"the response of AdminServer on port {port} exceeds {_size(most)}")
    return bytes(body)


def _size(most: int) -> str:
    return f"{most // 1024 // 1024} MiB" if most >= 1024 * 1024 else f"{most // 1024} KiB"
