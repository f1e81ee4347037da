"""Measure the latency from a commit to a WebSocket client, with kazoo's DataWatch as the baseline.

A writer process sets a znode to increasing numbers and records when ZooKeeper acknowledges each write. Two readers
record when each number arrives: a WebSocket client of Zooscope, and a DataWatch that connects directly to ZooKeeper.
All timestamps come from the monotonic clock. If a number arrives before its write is acknowledged, its latency is 0.

The benchmark measures two Zooscope instances. One uses watches, and the other follows the leader's transaction stream.
"""

from __future__ import annotations

import asyncio
import base64
import contextlib
import subprocess
import sys
import time

from kazoo.client import KazooClient

from tests.support.stack import LiveClient, Stack
from tests.tools.benchmarks.ensemble import temporary_ensemble
from tests.tools.benchmarks.metrics import Metric, percentile
from tests.tools.benchmarks.runner import Rounds

PATH = "/latency"
TOPIC = "znode?path=%2Flatency"
CHANGE_COUNT = 300
PAUSE_SECONDS = 0.08
WARMUP_CHANGES = 20


def run_writer(hosts: str) -> None:
    """Set the znode to 0, 1, 2 and so on, and print each number with the time of its acknowledgment."""
    client = KazooClient(hosts)
    client.start()
    for n in range(CHANGE_COUNT):
        client.set(PATH, str(n).encode())
        print(n, time.monotonic(), flush=True)
        time.sleep(PAUSE_SECONDS)
    client.stop()


def run_watcher(hosts: str) -> None:
    """Print each value that a DataWatch receives, with its arrival time."""
    client = KazooClient(hosts)
    client.start()

    def on_change(data: bytes | None, stat: object) -> None:
        print((data or b"-1").decode(), time.monotonic(), flush=True)

    client.DataWatch(PATH, on_change)
    time.sleep(3_600)


def start_subprocess(role: str, hosts: str) -> subprocess.Popen[str]:
    return subprocess.Popen([sys.executable, "-m", __spec__.name, role, hosts], stdout=subprocess.PIPE, text=True)


async def record_arrivals(stack: Stack, hosts: str, transactions: bool) -> tuple[dict[int, float], str]:
    """Run the writer. Return the time at which each number reached the WebSocket client, and the writer's output."""
    async with LiveClient(stack, "status", TOPIC) as client:
        status = {"state": "live", **({"transactions": True} if transactions else {})}
        await client.until("live", lambda: status.items() <= client.values.get("status", {}).items(), 40)
        await client.until("the znode", lambda: client.values.get(TOPIC, {}).get("exists"))
        writer = start_subprocess("write", hosts)
        output, _ = await asyncio.to_thread(writer.communicate)
        await client.until("the last value", lambda: decode_data(client.values[TOPIC]) == str(CHANGE_COUNT - 1))
        arrival_times: dict[int, float] = {}
        for timestamp, frame in zip(client.arrival_times, client.frames, strict=True):
            data = decode_data(frame.get("patch") or {}) if frame.get("topic") == TOPIC else ""
            if data:
                arrival_times.setdefault(int(data), timestamp)
        return arrival_times, output


def decode_data(value: dict[str, str]) -> str:
    return base64.b64decode(value.get("data", "")).decode()


def parse_timestamps(output: str) -> dict[int, float]:
    return {int(n): float(timestamp) for n, timestamp in (line.split() for line in output.splitlines())}


def run_rounds() -> Rounds:
    with temporary_ensemble(3) as ensemble, contextlib.ExitStack() as cleanup:
        with ensemble.client() as client:
            client.create(PATH, b"")
        stacks = {"watches": Stack(ensemble.hosts), "transaction stream": Stack(ensemble.hosts)}
        stacks["transaction stream"].environment["ZOOSCOPE_LEARNER"] = "plain"
        for stack in stacks.values():
            cleanup.callback(stack.stop)
            stack.start()
        while True:
            yield [metric for source, stack in stacks.items() for metric in measure(source, stack, ensemble.hosts)]


def measure(source: str, stack: Stack, hosts: str) -> list[Metric]:
    watcher = start_subprocess("watch", hosts)
    try:
        arrival_times, output = asyncio.run(record_arrivals(stack, hosts, source == "transaction stream"))
        time.sleep(0.5)
        watcher.terminate()
        # The watcher prints -1 while the znode is empty.
        watch_lines = [line for line in watcher.communicate()[0].splitlines() if not line.startswith("-")]
        watch_times = parse_timestamps("\n".join(watch_lines))
    finally:
        watcher.kill()
        watcher.wait()
    return make_metrics(source, parse_timestamps(output), arrival_times, watch_times)


def make_metrics(
    source: str, commit_times: dict[int, float], arrival_times: dict[int, float], watch_times: dict[int, float]
) -> list[Metric]:
    def compute_latencies_ms(receive_times: dict[int, float]) -> list[float]:
        return [
            max(0.0, receive_times[n] - timestamp) * 1000
            for n, timestamp in commit_times.items()
            if n >= WARMUP_CHANGES and n in receive_times
        ]

    latencies = compute_latencies_ms(arrival_times)
    baseline = compute_latencies_ms(watch_times)
    assert len(latencies) > (CHANGE_COUNT - WARMUP_CHANGES) * 0.9, (
        f"over 90% of the {CHANGE_COUNT - WARMUP_CHANGES} changes must arrive in separate frames, got {len(latencies)}"
    )
    return [
        Metric(
            f"commit to client, via {source}, p{fraction * 100:.0f}",
            percentile(latencies, fraction),
            "ms",
            percentile(baseline, fraction),
            "kazoo DataWatch",
        )
        for fraction in (0.5, 0.99)
    ]


if __name__ == "__main__":
    {"write": run_writer, "watch": run_watcher}[sys.argv[1]](sys.argv[2])
