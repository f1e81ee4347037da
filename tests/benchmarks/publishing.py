"""What many web processes cost a bridge: through Redis, and beside it on a connection for each.

This process is the bridge, and another one has all connections of web processes.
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
from tests.benchmarks.figures import Figure
from tests.benchmarks.running import Rounds, main
from tests.live.redis_server import RedisServer
from tests.live.support import until
from tests.runtime.test_subscriptions import ClusterState
from zkbridge.protocol.clusters import Bridges, Cluster
from zkbridge.protocol.frames import Call, Hello, Result
from zkbridge.runtime.server import StreamServer
from zkbridge.runtime.subscriptions import Values

HUBS = 50
TOPICS = ("status", "ensemble", "groups", "summary", "timeline")
VALUES = dict.fromkeys(map(str, range(100)), 0)
"""What a page shows at a time, and the value of each topic. One part of it changes at a time."""

SECONDS = 5.0
RATE = 10
"""Changes a second: half of what a bridge sends, so that each change is a frame of its own."""


def rounds() -> Rounds:
    redis = RedisServer()
    try:
        while True:
            direct, published = asyncio.run(measured("")), asyncio.run(measured(redis.address))
            name = f"the bridge for {HUBS} web processes, through Redis"
            yield [Figure(name, published * 100, "% of a core", None, direct * 100, "on their own connections")]
    finally:
        redis.stop()


async def measured(redis: str) -> float:
    """The share of a core that this process uses while all topics change `RATE` times a second."""
    state = ClusterState()

    def put(number: int, note: str = "") -> None:
        for topic in TOPICS:
            state.put(topic, note, **VALUES | {"0": number})

    put(0)

    async def answer(call: Call) -> Result:
        return Result(call.id, {})

    with tempfile.TemporaryDirectory(prefix="zs") as folder:
        server = StreamServer(
            Path(folder, "run", "bridge.sock"),
            Values(state),
            hello=lambda: Hello("run", "here", time.time() * 1000),
            epoch=lambda: 1,
            answer=answer,
            clock=lambda: time.time() * 1000,
            bridges=Bridges("", "", "", redis_url=redis),
        )
        await server.open()
        command = (sys.executable, "-m", "tests.benchmarks.publishing", str(server.path), redis)
        hubs = await asyncio.create_subprocess_exec(*command, stdout=subprocess.PIPE)
        assert hubs.stdout is not None
        try:
            assert await asyncio.wait_for(hubs.stdout.readline(), 60) == b"ready\n"
            began, used, number = time.monotonic(), time.process_time(), 0
            while (passed := time.monotonic() - began) < SECONDS:
                number += 1
                put(number)
                server.wake()
                await asyncio.sleep(max(0.0, number / RATE - passed))
            used = time.process_time() - used
            put(0, "the end")
            server.wake()
            taken = int(await asyncio.wait_for(hubs.stdout.readline(), 60))
            assert taken > 0.8 * (due := HUBS * len(TOPICS) * number), f"only {taken} of {due} frames came"
        finally:
            if hubs.returncode is None:
                hubs.kill()
            await hubs.wait()
            await server.close()
        return used / passed


async def follow(socket: str, redis: str) -> None:
    """Be `HUBS` web processes. Print 'ready' when all get their topics, and how many frames came until the last."""
    logging.disable()
    taken, ended = 0, 0

    def take(frame: object, text: str) -> None:
        nonlocal taken, ended
        taken += '"delta"' in text
        ended += "the end" in text

    cluster = Cluster("here", socket=socket, bridges=Bridges("", "", "", redis_url=redis))
    connections = [BridgeConnection(cluster, take, lambda state: None) for _ in range(HUBS)]
    running = [asyncio.create_task(connection.run()) for connection in connections]
    for connection in connections:
        for topic in TOPICS:
            connection.subscribe(topic)
    await until("all get their topics", lambda: all(gets(connection, bool(redis)) for connection in connections), 30)
    await asyncio.sleep(1)
    taken = 0
    print("ready", flush=True)
    await until("all have the last frame", lambda: ended == HUBS * len(TOPICS), 60)
    print(taken, flush=True)
    for task in running:
        task.cancel()


def gets(connection: BridgeConnection, published: bool) -> bool:
    channel = connection._redis_subscriber
    return connection.state == "up" and (
        not published or (channel is not None and all(map(channel.has_snapshot, TOPICS)))
    )


if __name__ == "__main__":
    if len(sys.argv) == 3:
        asyncio.run(follow(*sys.argv[1:]))
    else:
        main({"many web processes": rounds})
