"""Requests that begin and never end, from people who are not signed in."""

from __future__ import annotations

import asyncio
import contextlib
import resource
from collections.abc import AsyncIterator
from urllib.parse import urlsplit

BEGUN = b"GET / HTTP/1.1\r\nHost: 127"


@contextlib.asynccontextmanager
async def unfinished(origin: str, count: int, begun: bytes = BEGUN) -> AsyncIterator[None]:
    """Open ``count`` connections. Each sends this text and then nothing."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    where = urlsplit(origin)
    writers: list[asyncio.StreamWriter] = []
    try:
        for _ in range(count):
            _, writer = await asyncio.open_connection(where.hostname, where.port)
            writers.append(writer)
            writer.write(begun)
        for writer in writers:
            with contextlib.suppress(ConnectionError):  # the connection was refused
                await writer.drain()
        yield
    finally:
        for writer in writers:
            writer.transport.abort()


def sending(origin: str, length: int, more: str = "") -> bytes:
    """The head of a request with a file of this length."""
    return (
        f"POST /api/jobs/diff-file?path=/a HTTP/1.1\r\nHost: {urlsplit(origin).netloc}\r\n{more}"
        f"Content-Type: application/x-ndjson\r\nContent-Length: {length}\r\n\r\n"
    ).encode()
