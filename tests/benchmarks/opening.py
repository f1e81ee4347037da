"""How long it takes until 800 people who are logged in have opened a page each.

First only the sockets are opened. Beside them, in the same round, as many processes with plain Channels read the user
and one permission for each socket. Then whole pages are opened.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Sequence
from functools import partial
from urllib.request import urlopen

import msgspec
import psutil

from tests.benchmarks.crowd import Crowd, sent
from tests.benchmarks.figures import Figure
from tests.benchmarks.running import Part, Rounds, main
from tests.benchmarks.viewers import sessions
from tests.live.support import FakeBridge
from tests.support.ensemble import wait_for
from tests.support.stack import Stack
from zkbridge.launcher.readiness import free_ports
from zkbridge.protocol.frames import Result
from zkbridge.protocol.recording import Overview

PEOPLE = 800
WHOLE = ("/", "/api/recording/overview?parts=145")
"""What the browser of a viewer asks for, besides the socket and files that it has kept."""

OVERVIEW = msgspec.to_builtins(Overview(first=0, last=1, parts=[0] * 145, gaps=[], marks=[]))


class Processes:
    """Web processes, each on a port of its own."""

    def __init__(self, stack: Stack, ports: Sequence[int]) -> None:
        self._origins = [f"http://127.0.0.1:{port}" for port in ports]
        self._running = [psutil.Process(stack.launch_web(port).pid) for port in ports]
        for process in self._running:
            wait_for("it listens", lambda process=process: process.net_connections("tcp"))

    def find_bridge(self) -> None:
        """Wait until each of them uses the bridge. They look for one every few seconds."""

        def used(origin: str) -> bool:
            with urlopen(f"{origin}/readyz", timeout=10) as answer:
                return "up" in json.load(answer)["bridges"].values()

        wait_for("the bridge is found", lambda: all(map(used, self._origins)))

    def open(self, cookies: list[str], before: Sequence[str] = ()) -> tuple[float, float]:
        """The seconds until all have a page, and the ms of a core that the processes needed for each."""
        crowd, used = Crowd(sent, [], before), self._used()
        seconds = crowd.open(self._origins, cookies, len(cookies))
        assert not crowd.lost(), f"{crowd.lost()} pages were closed"
        return seconds, (self._used() - used) / len(cookies) * 1000

    def _used(self) -> float:
        times = [process.cpu_times() for process in self._running]
        return sum(one.user + one.system for one in times)


def open_whole(processes: Processes, cookies: list[str]) -> tuple[float, float]:
    processes.find_bridge()
    return processes.open(cookies, WHOLE)


async def beside_bridge(stack: Stack, measure: Callable[[], tuple[float, float]]) -> tuple[float, float]:
    """``measure`` while a bridge answers."""
    bridge = FakeBridge(stack.directory / "bridge.sock")
    bridge.handle_call = lambda call: Result(call.id, OVERVIEW)
    await bridge.start()
    try:
        return await asyncio.to_thread(measure)
    finally:
        await bridge.stop()


def rounds(web_processes: int) -> Rounds:
    name = f"{PEOPLE} people, {web_processes} web process{'es' * (web_processes > 1)}"
    while True:
        stack, ports = Stack(""), free_ports(2 * web_processes)
        stack.environment["ZOOSCOPE_ORIGINS"] = ",".join(f"http://127.0.0.1:{port}" for port in (stack.port, *ports))
        try:
            stack.start(bridge=False)
            cookies = sessions(stack, PEOPLE)
            ours = Processes(stack, ports[:web_processes])
            stack.server_module = "tests.benchmarks.entry"
            theirs = Processes(stack, ports[web_processes:])
            (seconds, each), (beside, each_beside) = ours.open(cookies), theirs.open(cookies)
            whole, each_whole = asyncio.run(beside_bridge(stack, partial(open_whole, ours, cookies)))
        finally:
            stack.stop()
        yield [
            Figure(f"{name}, all sockets open", seconds, "s", 5.0, beside, "plain Channels"),
            Figure(f"{name}, one socket", each, "ms of a core", None, each_beside, "plain Channels"),
            Figure(f"{name}, all pages open", whole, "s", 5.0 if web_processes > 1 else None),
            Figure(f"{name}, one page", each_whole, "ms of a core"),
        ]


PARTS: dict[str, Part] = {f"opening pages, web processes: {count}": partial(rounds, count) for count in (1, 3)}


if __name__ == "__main__":
    main(PARTS)
