"""How many pages this machine carries at 20 frames a second, with 1, 2 and 3 web processes at one bridge.

All pages are open from the start. In steps, more of them follow a topic, until too many frames are late. Beside it, in
the same round, one bare asyncio process sends the same frames to such pages, without people, rights or topics.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import struct
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import ClassVar

import msgspec
import psutil

from dashboard.live.hub import MAX_USER_CONNECTIONS
from tests.benchmarks.crowd import RATE, Crowd, sent
from tests.benchmarks.figures import Figure, percentile
from tests.benchmarks.running import Part, Rounds, main
from tests.benchmarks.viewers import feed, fresh, sessions
from tests.live.support import FakeBridge
from tests.support.ensemble import wait_for
from tests.support.stack import ROOT, Stack
from zkbridge.launcher.readiness import free_ports

STEPS = (200, 400, 600, 800, 1_000, 1_250, 1_500)
LATE = 250.0
"""Milliseconds that 99 of 100 frames need at most, as long as the machine carries its pages."""

SETTLING, SECONDS = 0.5, 1.5
"""After the opening of a step's last page, before frames count, and how long they count."""


class Step(msgspec.Struct):
    """What ``pages`` pages saw, in ms, and what all web processes needed: ``cores``, and bytes of memory for an open
    page."""

    pages: int
    p50: float
    p99: float
    cores: float
    memory: float


def climb(origins: list[str], servers: list[int], cookies: list[str]) -> list[Step]:
    """Let more pages follow until frames are late. The last step was too much, unless all were carried."""
    crowd, steps = Crowd(sent, []), list[Step]()
    processes = [psutil.Process(server) for server in servers]

    def used() -> float:
        return sum(times.user + times.system for times in (process.cpu_times() for process in processes))

    def memory() -> int:
        return sum(int(process.memory_info().rss) for process in processes)

    empty = memory()
    crowd.open(origins, cookies, STEPS[-1])
    page = (memory() - empty) / STEPS[-1]
    for pages in STEPS:
        crowd.follow("status", pages)
        crowd.read(SETTLING)
        crowd.ages.clear()
        began, before = time.monotonic(), used()
        crowd.read(SECONDS)
        cores = (used() - before) / (time.monotonic() - began)
        ages = crowd.ages["sent"]
        steps.append(Step(pages, percentile(ages, 0.5), percentile(ages, 0.99), cores, page))
        if steps[-1].p99 >= LATE:
            break
    assert not crowd.lost(), f"{crowd.lost()} pages were closed"
    return steps


def climbed(origins: list[str], servers: list[int], cookies: list[str]) -> list[Step]:
    """`climb` in a process of its own."""
    asked = json.dumps([origins, servers, cookies])
    command = [sys.executable, "-m", "tests.benchmarks.capacity", "climb"]
    told = subprocess.run(command, cwd=ROOT, input=asked.encode(), stdout=subprocess.PIPE, check=True).stdout
    return msgspec.json.decode(told, type=list[Step])


def carried(web_processes: int) -> list[Step]:
    stack = Stack("")
    ports = [stack.port, *free_ports(web_processes - 1)]
    origins = [f"http://127.0.0.1:{port}" for port in ports]
    stack.environment["ZOOSCOPE_ORIGINS"] = ",".join(origins)
    try:
        stack.start(bridge=False)
        servers = [stack.process("web").pid]
        for port in ports[1:]:
            servers.append(stack.launch_web(port).pid)
            wait_listening(servers[-1])
        cookies = sessions(stack, STEPS[-1] // MAX_USER_CONNECTIONS)

        async def fed() -> list[Step]:
            bridge = FakeBridge(stack.directory / "bridge.sock")
            await bridge.start()
            feeding = asyncio.create_task(feed(bridge, web_processes))
            try:
                return await asyncio.to_thread(climbed, origins, servers, cookies)
            finally:
                feeding.cancel()
                await bridge.stop()

        return asyncio.run(fed())
    finally:
        stack.stop()


def wait_listening(process: int) -> None:
    wait_for("it listens", lambda: psutil.Process(process).net_connections("tcp"))


class Bare(asyncio.Protocol):
    """The socket of a page that gets all frames."""

    pages: ClassVar[set[asyncio.Transport]] = set()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        if data.startswith(b"GET"):
            self.transport.write(b"HTTP/1.1 101 Switching Protocols\r\n\r\n\x81\x02{}")
        elif b'"subscribe"' in data:  # all else are acknowledgements
            self.pages.add(self.transport)

    def connection_lost(self, error: Exception | None) -> None:
        self.pages.discard(self.transport)


async def send_bare(port: int) -> None:
    await asyncio.get_running_loop().create_server(Bare, "127.0.0.1", port)
    seq, due = 0, time.monotonic()
    while True:
        seq, due = seq + 1, due + 1 / RATE
        text = msgspec.json.encode(fresh(seq))
        raw = struct.pack("!BBH", 0x81, 126, len(text)) + text
        for page in Bare.pages:
            page.write(raw)
        await asyncio.sleep(max(0.0, due - time.monotonic()))


@contextlib.contextmanager
def bare() -> Iterator[tuple[str, int]]:
    (port,) = free_ports(1)
    with subprocess.Popen([sys.executable, "-m", "tests.benchmarks.capacity", "bare", str(port)], cwd=ROOT) as process:
        try:
            wait_listening(process.pid)
            yield f"http://127.0.0.1:{port}", process.pid
        finally:
            process.kill()


def most(steps: list[Step]) -> Step:
    """The last step that was carried."""
    found = [step for step in steps if step.p99 < LATE]
    assert found, f"not even {steps[0].pages} pages: 99 of 100 frames need {steps[0].p99:.0f} ms"
    return found[-1]


def rounds(web_processes: int) -> Rounds:
    name = f"{web_processes} web process{'es' * (web_processes > 1)}"
    while True:
        with bare() as (origin, server):
            beside = most(climbed([origin], [server], [""]))
        ours = most(carried(web_processes))

        def figure(what: str, unit: str, take: Callable[[Step], float]) -> Figure:
            return Figure(f"{name}, {what}", take(ours), unit, None, take(beside), "bare asyncio")  # noqa: B023

        yield [
            figure(f"pages with p99 below {LATE:g} ms", "", lambda step: step.pages),
            figure("frame p50 with so many", "ms", lambda step: step.p50),
            figure("frame p99 with so many", "ms", lambda step: step.p99),
            figure("one frame for one page", "µs of a core", lambda step: step.cores / step.pages / RATE * 1e6),
            figure("memory for an open page", "kB", lambda step: step.memory / 1000),
        ]


PARTS: dict[str, Part] = {f"capacity, web processes: {count}": partial(rounds, count) for count in (1, 2, 3)}


if __name__ == "__main__":
    if sys.argv[1:2] == ["climb"]:
        print(msgspec.json.encode(climb(*json.load(sys.stdin))).decode())
    elif sys.argv[1:2] == ["bare"]:
        asyncio.run(send_bare(int(sys.argv[2])))
    else:
        main(PARTS)
