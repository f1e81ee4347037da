"""Measure the throughput and the added latency of the relay, the TCP proxy that injects network faults in the lab."""

from __future__ import annotations

import asyncio
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import msgspec

from tests.support.ensemble import wait_for
from tests.tools.benchmarks.metrics import Metric, percentile
from tests.tools.benchmarks.runner import Rounds
from zkbridge.lab.links import HOST, RelayPlan, Route, node_address
from zkbridge.launcher.readiness import free_ports

TRANSFER_BYTES = 256 << 20
CHUNK_BYTES = 1 << 18
ROUND_TRIP_COUNT = 3_000
ECHO_MESSAGE = b"x" * 100


def run_rounds() -> Rounds:
    with tempfile.TemporaryDirectory(prefix="zs") as directory:
        plan = Path(directory, "links.json")
        socket = Path(directory, "relay.sock")
        trace_socket = Path(directory, "trace.sock")
        (port,) = free_ports(1)
        route = Route("node-1", "server-1", node_address(1, 1), port, "client")
        plan.write_bytes(msgspec.json.encode(RelayPlan((route,))))
        options = ["--plan", str(plan), "--socket", str(socket), "--trace-socket", str(trace_socket)]
        relay = subprocess.Popen([sys.executable, "-m", "zkbridge.lab.relay", *options])
        try:
            wait_for("the relay listens", socket.exists)
            while True:
                yield asyncio.run(measure_round(port, route.address))
        finally:
            relay.kill()
            relay.wait()


async def measure_round(port: int, address: str) -> list[Metric]:
    server = await asyncio.start_server(echo, HOST, port)
    async with server:
        direct_times = await measure_round_trips(HOST, port)
        relayed_times = await measure_round_trips(address, port)
        direct_rate = await measure_throughput(HOST, port)
        relayed_rate = await measure_throughput(address, port)

    def compute_added_ms(fraction: float) -> float:
        return (percentile(relayed_times, fraction) - percentile(direct_times, fraction)) * 1000

    return [
        Metric("relay, added round-trip latency, p50", compute_added_ms(0.5), "ms"),
        Metric("relay, added round-trip latency, p99", compute_added_ms(0.99), "ms"),
        Metric("relay, throughput", relayed_rate / 1e6, "MB/s", direct_rate / 1e6, "direct", min_ratio=0.2),
    ]


async def echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Echo the short messages of the latency measurement, and discard the bulk data of the throughput measurement."""
    while data := await reader.read(CHUNK_BYTES):
        if len(data) == len(ECHO_MESSAGE):
            writer.write(data)
    writer.close()


async def measure_round_trips(host: str, port: int) -> list[float]:
    """Make round trips one after another, and return the duration of each in seconds."""
    reader, writer = await asyncio.open_connection(host, port)
    times = []
    for _ in range(ROUND_TRIP_COUNT):
        start = time.perf_counter()
        writer.write(ECHO_MESSAGE)
        await reader.readexactly(len(ECHO_MESSAGE))
        times.append(time.perf_counter() - start)
    writer.close()
    return times


async def measure_throughput(host: str, port: int) -> float:
    """Return the one-way throughput in bytes per second."""
    reader, writer = await asyncio.open_connection(host, port)
    start = time.perf_counter()
    chunk = b"y" * CHUNK_BYTES
    for _ in range(TRANSFER_BYTES // CHUNK_BYTES):
        writer.write(chunk)
        await writer.drain()
    writer.write_eof()
    await reader.read()
    elapsed = time.perf_counter() - start
    writer.close()
    return TRANSFER_BYTES / elapsed
