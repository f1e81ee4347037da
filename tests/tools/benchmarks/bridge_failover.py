"""Measure the failover time between two bridges (the processes that talk to ZooKeeper) that hold a large tree.

The time runs from killing the active bridge until a client has received fresh data from the standby bridge.
"""

from __future__ import annotations

import asyncio
import tempfile
import time
from pathlib import Path

from tests.support.ensemble import wait_for
from tests.support.stack import LiveClient
from tests.support.trees import create_znodes, generate_tree
from tests.support.two_bridges import TwoBridges, run_stack
from tests.tools.benchmarks.ensemble import temporary_ensemble
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds

ZNODE_COUNT = 200_000


async def measure_failover(stack: TwoBridges, name: str) -> Metric:
    """Kill the active bridge ``name``, measure the failover time, and then restart the killed bridge."""
    async with LiveClient(stack, "status", "children?path=%2Fforest") as client:

        def is_live() -> bool:
            status = client.values.get("status", {})
            return status.get("state") == "live" and status.get("znodes", 0) >= ZNODE_COUNT

        await client.until("the tree is loaded", is_live, 120)
        client.values.clear()
        stack.process(name).kill()
        kill_time = time.monotonic()
        await client.until(
            "the other bridge serves all topics", lambda: is_live() and len(client.values) == len(client.topics)
        )
        failover_ms = (time.monotonic() - kill_time) * 1000
    stack.launch_named_bridge(name)
    wait_for("the restarted bridge listens", lambda: stack.is_listening(name))
    return Metric(f"{ZNODE_COUNT:,} znodes, bridge failover", failover_ms, "ms")


def run_rounds() -> Rounds:
    with temporary_ensemble(3) as ensemble, ensemble.client(20.0) as client, tempfile.TemporaryDirectory() as directory:
        create_znodes(client, generate_tree(ZNODE_COUNT))
        with run_stack(TwoBridges(ensemble.hosts, Path(directory))) as stack:
            while True:
                for name in ("first", "second"):
                    yield [asyncio.run(measure_failover(stack, name))]
