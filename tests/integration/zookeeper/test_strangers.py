"""What people can do to others who use the same web process: keep connections, and send what nobody asked for."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from tests.support.api_client import ApiClient
from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.stack import Stack
from tests.support.unfinished_requests import unfinished_requests, upload_request_head

pytestmark = pytest.mark.timeout(180 * TIMEOUT_SCALE)

LARGEST = 2_000_000
"""Bytes of the largest file that this web process takes."""

MANY = 2_500
STUDENTS = 100


@pytest.fixture(scope="module")
def stack() -> Iterator[Stack]:
    stack = Stack("")
    stack.environment["ZOOSCOPE_MAX_UPLOAD_BYTES"] = str(LARGEST)
    try:
        stack.start(bridge=False)
        yield stack
    finally:
        stack.stop()


@pytest.fixture(scope="module")
def operator(stack: Stack) -> ApiClient:
    return ApiClient(stack)


async def answered(stack: Stack, path: str) -> tuple[int, float]:
    """Status and seconds of a GET of somebody at the same address; 0 where no answer came."""
    begun = time.monotonic()
    with contextlib.suppress(OSError, TimeoutError):
        async with asyncio.timeout(15 * TIMEOUT_SCALE):
            reader, writer = await asyncio.open_connection("127.0.0.1", stack.port)
            writer.write(f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1:{stack.port}\r\nConnection: close\r\n\r\n".encode())
            head = await reader.readline()
            writer.close()
            return int(head.split()[1]) if head else 0, time.monotonic() - begun
    return 0, time.monotonic() - begun


@pytest.mark.thorough
async def test_unfinished_requests_shut_nobody_out(stack: Stack) -> None:
    link = urlsplit(stack.links["viewer"]).path
    async with unfinished_requests(stack.origin, MANY):
        found = await asyncio.gather(*(answered(stack, link) for _ in range(STUDENTS)))
    refused = sum(status != 200 for status, _ in found)
    assert not refused, f"{refused} of {STUDENTS} did not get in; the last after {max(late for _, late in found):.1f} s"


@pytest.mark.parametrize("joined", [False, True])
async def test_files_that_never_end_keep_nobody_from_sending_one(stack: Stack, tmp_path: Path, joined: bool) -> None:
    """Strangers' are not kept at all; one person has half of the room at the most."""
    file = tmp_path / "export"
    file.write_bytes(b"x" * LARGEST)
    greedy, other = [await asyncio.to_thread(ApiClient, stack, "viewer") for _ in range(2)]
    begun = upload_request_head(stack.origin, LARGEST, _known(stack, greedy) if joined else "") + b"x" * (LARGEST - 1)
    async with unfinished_requests(stack.origin, 3, begun):
        said = await asyncio.to_thread(other.upload, "/api/jobs/diff-file", file, path="/a")
    assert "job" in said, said


def _known(stack: Stack, caller: ApiClient) -> str:
    """Headers that tell who it is."""
    return f"Cookie: {caller.cookie}\r\nX-CSRFToken: {caller.csrf}\r\nOrigin: {stack.origin}\r\n"


async def test_a_large_body_is_wanted_once_it_is_known_whose_it_is(stack: Stack, operator: ApiClient) -> None:
    for more, status in (("", b"401"), (_known(stack, operator), b"100")):
        reader, writer = await asyncio.open_connection("127.0.0.1", stack.port)
        writer.write(upload_request_head(stack.origin, LARGEST, f"{more}Expect: 100-continue\r\n"))
        async with asyncio.timeout(20 * TIMEOUT_SCALE):
            assert (await reader.readline()).split()[1] == status
        writer.close()
    data = {"encoding": "text", "value": "x" * 1_000_000}
    assert (await asyncio.to_thread(operator.post, "/api/decode", {"data": data}))["length"] == 1_000_000
