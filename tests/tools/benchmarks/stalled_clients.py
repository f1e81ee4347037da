"""Measure how much memory stalled WebSocket clients cost, and how much they delay other clients.

A stalled client is one that has stopped reading. The benchmark uses the production timeouts.
"""

from __future__ import annotations

import asyncio
import contextlib
import time

import psutil

from dashboard.live.hub import ACK_TIMEOUT_SECONDS
from tests.live.support import FakeBridge, until
from tests.support.stack import LiveClient, Stack
from tests.support.websocket_clients import RawClient
from tests.tools.benchmarks.metrics import Metric, percentile
from tests.tools.benchmarks.runner import Rounds
from zkbridge.protocol.frames import Delta, Snapshot

STALLED_COUNT = 20
TOPICS = ("status", "changes")
# With this padding in every frame, the server sends 400 kB per second to each client.
PADDING = "x" * 10_000

FRAME_INTERVAL_SECONDS = 0.05
# By this time, the buffers of a stalled client are full, and the server has stopped sending to that client.
BUFFER_FILL_SECONDS = 6.0

RECEIVE_BUFFER_BYTES = 4_096

CLOSE_TIMEOUT_SECONDS = 60.0


def run_rounds() -> Rounds:
    stack = Stack("")
    try:
        stack.start(bridge=False)
        while True:
            yield asyncio.run(measure_round(stack))
    finally:
        stack.stop()


async def measure_round(stack: Stack) -> list[Metric]:
    bridge = FakeBridge(stack.directory / "bridge.sock")
    await bridge.start()
    feed_task = asyncio.create_task(send_frames(bridge))
    try:
        return await measure_stalled_clients(stack, psutil.Process(stack.process("web").pid))
    finally:
        feed_task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await feed_task
        await bridge.stop()


async def measure_stalled_clients(stack: Stack, web: psutil.Process) -> list[Metric]:
    async with LiveClient(stack, *TOPICS) as reader:
        await reader.until("frames arrive", lambda: len(reader.frames_of_type("delta")) > 100, 60)
        baseline_frame_count = len(reader.frames)
        initial_memory = web.memory_info().rss
        initial_socket_count = len(web.net_connections("tcp"))
        stalled_clients = [await asyncio.to_thread(open_stalled_client, stack) for _ in range(STALLED_COUNT)]
        start = time.monotonic()
        await asyncio.sleep(BUFFER_FILL_SECONDS)
        bytes_per_client = (web.memory_info().rss - initial_memory) / STALLED_COUNT
        await reader.until(
            "the stalled clients are disconnected",
            lambda: len(web.net_connections("tcp")) <= initial_socket_count,
            CLOSE_TIMEOUT_SECONDS,
        )
        close_seconds = time.monotonic() - start
        for client in stalled_clients:
            client.socket.close()
        baseline = get_latencies_ms(reader, 0, baseline_frame_count)
        latencies = get_latencies_ms(reader, baseline_frame_count, len(reader.frames))
    return [
        Metric(f"memory per stalled client ({STALLED_COUNT} clients)", bytes_per_client / 1e6, "MB", limit=1),
        Metric("  time until disconnected", close_seconds, "s", ACK_TIMEOUT_SECONDS, "timeout", max_ratio=1.2),
        Metric(
            "  frame latency of a healthy client, p99",
            percentile(latencies, 0.99),
            "ms",
            percentile(baseline, 0.99),
            "no stalled clients",
        ),
    ]


async def send_frames(bridge: FakeBridge) -> None:
    await until("the web process has subscribed", lambda: set(TOPICS) <= set(bridge.subscribed), 60)
    seq = 1
    for topic in TOPICS:
        await bridge.send(Snapshot(topic, 1, 1, {"fill": PADDING}))
    while True:
        seq += 1
        for topic in TOPICS:
            await bridge.send(Delta(topic, 1, seq, {"fill": PADDING, "sent": time.monotonic()}))
        await asyncio.sleep(FRAME_INTERVAL_SECONDS)


def get_latencies_ms(client: LiveClient, first: int, last: int) -> list[float]:
    """Return the latency of each delta (incremental update) in ``client.frames[first:last]``."""
    pairs = zip(client.arrival_times[first:last], client.frames[first:last], strict=True)
    return [(arrival - frame["patch"]["sent"]) * 1000 for arrival, frame in pairs if frame["type"] == "delta"]


def open_stalled_client(stack: Stack) -> RawClient:
    """Open a client that stops reading once it has received the initial value of each topic."""
    client = RawClient(stack.origin, stack.cookie, receive_buffer_bytes=RECEIVE_BUFFER_BYTES)
    client.socket.settimeout(20)
    snapshot_count = 0
    while snapshot_count < len(TOPICS):
        snapshot_count += sum(b'"type":"snapshot"' in payload[:30] for payload in client.read(list(TOPICS)))
    return client
