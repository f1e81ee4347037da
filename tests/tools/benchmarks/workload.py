"""Measure the throughput of the demo lab's task workload.

The benchmark uses three ZooKeeper servers and five client processes (*nodes*). The tasks themselves do no work.
"""

from __future__ import annotations

import asyncio
import tempfile
import time
from pathlib import Path

from tests.support.ensemble import RunningEnsemble
from tests.support.workload_lab import workload_lab
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds
from zkbridge.protocol.workload import StartWorkload

NODE_COUNT = 5
TASK_COUNT = 5_000


def run_rounds() -> Rounds:
    with (
        tempfile.TemporaryDirectory(prefix="zs") as directory,
        RunningEnsemble(Path(directory) / "ensemble", 3) as ensemble,
    ):
        for number in range(1_000):
            ensemble.clear()
            home = Path(directory) / f"round-{number}"
            home.mkdir()
            seconds = asyncio.run(run_workload(ensemble, home))
            yield [Metric("workload throughput, 4 workers", TASK_COUNT / seconds, "tasks/s")]


async def run_workload(ensemble: RunningEnsemble, home: Path) -> float:
    """Run the workload, and return the number of seconds until Zooscope has seen the last result.

    Also assert that no task violated the workload's guarantees.
    """
    async with workload_lab(ensemble, home, NODE_COUNT) as lab:
        start = time.monotonic()
        await lab.commands.start(StartWorkload(tasks=TASK_COUNT, work=0))
        await lab.mirrored.wait_until("all tasks are done", lambda: lab.workload.done == TASK_COUNT, 120)
        elapsed = time.monotonic() - start
        await lab.mirrored.wait_until("all tasks are checked", lambda: lab.workload.checked == TASK_COUNT)
        assert lab.workload.violation_count == 0
        return elapsed
