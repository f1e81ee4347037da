"""Measure how long 800 signed-in users take to open one page each.

The first measurement opens only the WebSockets. The baseline is a plain Django Channels application with the same
number of processes. For each connection, the baseline loads the user and checks one permission.

The second measurement also makes the HTTP requests that a browser makes when it loads a page.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Sequence
from functools import partial
from urllib.request import urlopen

import msgspec
import psutil

from tests.live.support import FakeBridge
from tests.support.ensemble import wait_for
from tests.support.stack import Stack
from tests.support.websocket_clients import ClientPool, get_send_latency
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Part, Rounds
from tests.tools.benchmarks.viewers import create_user_cookies
from zkbridge.launcher.readiness import free_ports
from zkbridge.protocol.frames import Result
from zkbridge.protocol.recording import Overview

USER_COUNT = 800
# The paths that a browser requests when it loads a page. The WebSocket and cached files are not included.
PAGE_LOAD_PATHS = ("/", "/api/recording/overview?parts=145")

OVERVIEW = msgspec.to_builtins(Overview(first=0, last=1, parts=[0] * 145, gaps=[], marks=[]))


class WebProcesses:
    """A group of web processes with one port each."""

    def __init__(self, stack: Stack, ports: Sequence[int]) -> None:
        self._origins = [f"http://127.0.0.1:{port}" for port in ports]
        self._processes = [psutil.Process(stack.launch_web(port).pid) for port in ports]
        for process in self._processes:
            wait_for("the web process listens", lambda process=process: process.net_connections("tcp"))

    def wait_for_bridge(self) -> None:
        """Wait until all web processes are connected to the bridge. They try to connect every few seconds."""

        def is_bridge_up(origin: str) -> bool:
            with urlopen(f"{origin}/readyz", timeout=10) as response:
                return "up" in json.load(response)["bridges"].values()

        wait_for("all web processes are connected to the bridge", lambda: all(map(is_bridge_up, self._origins)))

    def connect_clients(self, cookies: list[str], preload_paths: Sequence[str] = ()) -> tuple[float, float]:
        """Connect one client per cookie. Return the duration in seconds and the server's CPU time per client in ms."""
        pool = ClientPool(get_send_latency, [], preload_paths)
        initial_cpu_seconds = self._get_cpu_seconds()
        seconds = pool.open(self._origins, cookies, len(cookies))
        assert not pool.count_closed(), f"all clients must stay connected, but {pool.count_closed()} were disconnected"
        return seconds, (self._get_cpu_seconds() - initial_cpu_seconds) / len(cookies) * 1000

    def _get_cpu_seconds(self) -> float:
        times = [process.cpu_times() for process in self._processes]
        return sum(cpu.user + cpu.system for cpu in times)


def load_pages(processes: WebProcesses, cookies: list[str]) -> tuple[float, float]:
    processes.wait_for_bridge()
    return processes.connect_clients(cookies, PAGE_LOAD_PATHS)


async def run_with_bridge(stack: Stack, measure: Callable[[], tuple[float, float]]) -> tuple[float, float]:
    """Call ``measure`` while a fake bridge is running."""
    bridge = FakeBridge(stack.directory / "bridge.sock")
    bridge.handle_call = lambda call: Result(call.id, OVERVIEW)
    await bridge.start()
    try:
        return await asyncio.to_thread(measure)
    finally:
        await bridge.stop()


def run_rounds(web_processes: int) -> Rounds:
    name = f"{USER_COUNT} users, {web_processes} web process{'es' * (web_processes > 1)}"
    while True:
        stack = Stack("")
        ports = free_ports(2 * web_processes)
        stack.environment["ZOOSCOPE_ORIGINS"] = ",".join(f"http://127.0.0.1:{port}" for port in (stack.port, *ports))
        try:
            stack.start(bridge=False)
            cookies = create_user_cookies(stack, USER_COUNT)
            zooscope = WebProcesses(stack, ports[:web_processes])
            stack.server_module = "tests.tools.benchmarks.channels_auth_baseline"
            baseline = WebProcesses(stack, ports[web_processes:])
            socket_seconds, socket_cpu_ms = zooscope.connect_clients(cookies)
            baseline_seconds, baseline_cpu_ms = baseline.connect_clients(cookies)
            page_seconds, page_cpu_ms = asyncio.run(run_with_bridge(stack, partial(load_pages, zooscope, cookies)))
        finally:
            stack.stop()
        yield [
            Metric(f"{name}, all sockets open", socket_seconds, "s", baseline_seconds, "plain Channels"),
            Metric(f"{name}, CPU time per socket", socket_cpu_ms, "ms", baseline_cpu_ms, "plain Channels"),
            Metric(f"{name}, all pages loaded", page_seconds, "s"),
            Metric(f"{name}, CPU time per page load", page_cpu_ms, "ms"),
        ]


PARTS: dict[str, Part] = {f"page load, web processes: {count}": partial(run_rounds, count) for count in (1, 3)}
