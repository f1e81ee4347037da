"""Workers are few, are asked one thing at a time, and are never left behind."""

from __future__ import annotations

import asyncio
import gzip
import signal
import subprocess
import sys
from pathlib import Path

import psutil
import pytest

from dashboard.core.sharing import CapacityError, Claimant
from dashboard.decoding import messages, worker_pool
from dashboard.decoding.decoders import DecodingService
from tests.decoding.samples import GZIP, PLAIN


def workers() -> list[psutil.Process]:
    return [
        child
        for child in psutil.Process().children()
        if child.status() != psutil.STATUS_ZOMBIE and "dashboard.decoding.worker_process" in child.cmdline()
    ]


async def test_small_plain_data_needs_no_process(decoders: DecodingService) -> None:
    for data in (PLAIN, b"text", b"42", b"a=b", PLAIN.hex().encode(), b"\x00\xff\x13", b""):
        await decoders.decode(data, "/a")
    assert workers() == []
    await decoders.decode(b" " * worker_pool.SMALL_VALUE_BYTES + b" ", "/a")
    assert len(workers()) == 1


async def test_workers_are_few_and_used_again(decoders: DecodingService) -> None:
    found = await asyncio.gather(*(decoders.decode(gzip.compress(b'{"n": %d}' % n), "/a") for n in range(20)))
    assert [one.text for one in found] == [f'{{\n  "n": {n}\n}}' for n in range(20)]
    before = {worker.pid for worker in workers()}
    assert len(before) <= worker_pool.MAX_WORKERS
    await decoders.decode(GZIP, "/a")
    assert {worker.pid for worker in workers()} == before
    await decoders.stop()
    assert workers() == []


async def test_too_many_are_refused(decoders: DecodingService) -> None:
    """Of one person; somebody else is served all the same."""
    most = worker_pool.MAX_WORKERS // 2 + worker_pool.MAX_QUEUED_REQUESTS // 10
    ann, bob = Claimant("ann"), Claimant("bob")
    await decoders.decode(GZIP, "/a")
    many = [asyncio.create_task(decoders.decode(GZIP, "/a", claimant=ann)) for _ in range(most + 3)]
    await asyncio.sleep(0)
    assert (await decoders.decode(GZIP, "/a", claimant=bob)).decoder == "json"
    found = await asyncio.gather(*many, return_exceptions=True)
    assert sum(isinstance(one, CapacityError) for one in found) == 3
    assert sum(not isinstance(one, BaseException) and one.decoder == "json" for one in found) == most


async def test_small_data_go_before_large_ones_whoever_asks(decoders: DecodingService) -> None:
    """For somebody who has joined twenty times looks like twenty people."""
    large = b"".join(b"k%d: [a, b]\n" % n for n in range(4_000))
    await decoders.decode(GZIP, "/a")
    many = [asyncio.create_task(decoders.decode(large, "/a", "yaml", Claimant(f"again-{n}"))) for n in range(20)]
    await asyncio.sleep(0)
    assert (await decoders.decode(GZIP, "/a", claimant=Claimant("ann"))).decoder == "json"
    assert sum(one.done() for one in many) <= 2 * worker_pool.MAX_WORKERS
    assert all(found.language == "yaml" for found in await asyncio.gather(*many))


async def test_a_worker_that_was_killed_is_replaced(decoders: DecodingService) -> None:
    await decoders.decode(GZIP, "/a")
    [worker] = workers()
    worker.kill()
    worker.wait(10)
    found = await decoders.decode(GZIP, "/a")
    assert (found.decoder, found.warning) == ("json", "")


async def test_what_takes_too_long_comes_as_it_is() -> None:
    hasty = DecodingService(timeout_seconds=0.0)
    found = await hasty.decode(GZIP, "/a")
    assert (found.decoder, found.hex) == ("raw", GZIP.hex())
    assert found.warning == "Decoding timed out after 0 s."
    assert workers() == []


async def test_an_idle_worker_is_ended(decoders: DecodingService, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(worker_pool, "IDLE_TIMEOUT_SECONDS", 0.05)
    await decoders.decode(GZIP, "/a")
    [worker] = workers()
    await asyncio.to_thread(worker.wait, 30)
    monkeypatch.undo()
    assert (await decoders.decode(GZIP, "/a")).decoder == "json"


def test_a_worker_ends_with_its_input() -> None:
    worker = begun()
    assert worker.stdin
    worker.stdin.close()
    assert worker.wait(30) == 0


def test_a_worker_that_is_forgotten_ends_itself() -> None:
    """Its web process was killed in the middle: no one will end it but itself."""
    code = (
        "import signal; from dashboard.decoding import worker_process as worker; worker.WATCHDOG_SECONDS = 0.3; "
        "worker.LayeredDecoder.decode = lambda *_: signal.pause(); worker.main()"
    )
    worker = begun("-c", code)
    assert worker.stdin
    worker.stdin.write(messages.encode(messages.Decode(GZIP, "/a", "auto", [])))
    worker.stdin.flush()
    assert worker.wait(30) == -signal.SIGALRM


def begun(*arguments: str) -> subprocess.Popen[bytes]:
    worker = subprocess.Popen(  # noqa: S603
        [sys.executable, *(arguments or ("-m", "dashboard.decoding.worker_process"))],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        cwd=Path(__file__).resolve().parents[2],
    )
    assert worker.stdout
    length = int.from_bytes(worker.stdout.read(messages.LENGTH_PREFIX_BYTES), "big")
    assert isinstance(messages.response_decoder.decode(worker.stdout.read(length)), messages.Ready)
    return worker
