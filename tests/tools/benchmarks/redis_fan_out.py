"""Compare the bridge's CPU usage when it updates many web processes through Redis and over direct connections.

This process acts as the bridge. A single subprocess simulates all the web processes by opening one connection for each.
"""

from __future__ import annotations

import asyncio
import logging
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from dashboard.live.bridge_connection import BridgeConnection
from tests.live.redis_server import RedisServer
from tests.live.support import until
from tests.runtime.support import FakeTopicSource
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds
from zkbridge.protocol.clusters import Bridges, Cluster
from zkbridge.protocol.frames import Call, Hello, Result
from zkbridge.runtime.server import StreamServer
from zkbridge.runtime.subscriptions import TopicCache

WEB_PROCESS_COUNT = 50
TOPICS = ("status", "ensemble", "groups", "summary", "timeline")
# The value of each topic. Each update changes one key.
VALUES = dict.fromkeys(map(str, range(100)), 0)

DURATION_SECONDS = 5.0
# This is half of the bridge's frame rate, so that each change gets its own frame.
CHANGES_PER_SECOND = 10


def run_rounds() -> Rounds:
    redis = RedisServer()
    try:
        while True:
            direct_cpu = asyncio.run(measure_cpu_fraction(""))
            redis_cpu = asyncio.run(measure_cpu_fraction(redis.address))
            name = f"bridge CPU with {WEB_PROCESS_COUNT} web processes, through Redis"
            yield [Metric(name, redis_cpu * 100, "% of a core", direct_cpu * 100, "direct connections", max_ratio=0.5)]
    finally:
        redis.stop()


async def measure_cpu_fraction(redis_url: str) -> float:
    """Return the fraction of a core that this process uses while all topics change."""
    state = FakeTopicSource()

    def update_topics(number: int, note: str = "") -> None:
        for topic in TOPICS:
            state.put(topic, note, **VALUES | {"0": number})

    update_topics(0)

    async def answer(call: Call) -> Result:
        return Result(call.id, {})

    with tempfile.TemporaryDirectory(prefix="zs") as directory:
        server = StreamServer(
            Path(directory, "run", "bridge.sock"),
            TopicCache(state),
            hello=lambda: Hello("run", "here", time.time() * 1000),
            tree_epoch=lambda: 1,
            answer=answer,
            clock=lambda: time.time() * 1000,
            remote_settings=Bridges("", "", "", redis_url=redis_url),
        )
        await server.open()
        command = (sys.executable, "-m", "tests.tools.benchmarks.redis_fan_out", str(server.path), redis_url)
        subscribers = await asyncio.create_subprocess_exec(*command, stdout=subprocess.PIPE)
        assert subscribers.stdout is not None
        try:
            assert await asyncio.wait_for(subscribers.stdout.readline(), 60) == b"ready\n"
            start = time.monotonic()
            initial_cpu_seconds = time.process_time()
            number = 0
            while (elapsed := time.monotonic() - start) < DURATION_SECONDS:
                number += 1
                update_topics(number)
                server.wake()
                await asyncio.sleep(max(0.0, number / CHANGES_PER_SECOND - elapsed))
            cpu_seconds = time.process_time() - initial_cpu_seconds
            update_topics(0, "the end")
            server.wake()
            delta_count = int(await asyncio.wait_for(subscribers.stdout.readline(), 60))
            expected_count = WEB_PROCESS_COUNT * len(TOPICS) * number
            assert delta_count > 0.8 * expected_count, f"expected about {expected_count} deltas, got {delta_count}"
        finally:
            if subscribers.returncode is None:
                subscribers.kill()
            await subscribers.wait()
            await server.close()
        return cpu_seconds / elapsed


async def run_subscribers(socket: str, redis_url: str) -> None:
    """Simulate the web processes.

    Print 'ready' once all of them have subscribed. After the last update, print the number of deltas received.
    """
    logging.disable()
    delta_count = 0
    finished_count = 0

    def on_frame(frame: object, text: str) -> None:
        nonlocal delta_count, finished_count
        delta_count += '"delta"' in text
        finished_count += "the end" in text

    cluster = Cluster("here", socket=socket, bridges=Bridges("", "", "", redis_url=redis_url))
    connections = [BridgeConnection(cluster, on_frame, lambda state: None) for _ in range(WEB_PROCESS_COUNT)]
    tasks = [asyncio.create_task(connection.run()) for connection in connections]
    for connection in connections:
        for topic in TOPICS:
            connection.subscribe(topic)
    await until(
        "all connections are subscribed",
        lambda: all(is_subscribed(connection, bool(redis_url)) for connection in connections),
        30,
    )
    await asyncio.sleep(1)
    delta_count = 0
    print("ready", flush=True)
    await until("all connections have the last frame", lambda: finished_count == WEB_PROCESS_COUNT * len(TOPICS), 60)
    print(delta_count, flush=True)
    for task in tasks:
        task.cancel()


def is_subscribed(connection: BridgeConnection, uses_redis: bool) -> bool:
    if connection.state != "up":
        return False
    if not uses_redis:
        return True
    subscriber = connection._redis_subscriber
    return subscriber is not None and all(map(subscriber.has_snapshot, TOPICS))


if __name__ == "__main__":
    asyncio.run(run_subscribers(*sys.argv[1:]))
