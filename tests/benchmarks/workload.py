"""Tasks per second of the workload: five nodes on three servers, tasks that take no time, all of them checked."""

from __future__ import annotations

import asyncio
import tempfile
import time
from pathlib import Path

from tests.benchmarks.figures import Figure
from tests.benchmarks.running import Rounds, main
from tests.support.ensemble import RunningEnsemble
from tests.support.workload_lab import workload_lab
from zkbridge.protocol.workload import StartWorkload

NODES, TASKS = 5, 5_000


def rounds() -> Rounds:
    with (
        tempfile.TemporaryDirectory(prefix="zs") as folder,
        RunningEnsemble(Path(folder) / "ensemble", 3) as ensemble,
    ):
        for number in range(1_000):
            ensemble.clear()
            home = Path(folder) / f"round-{number}"
            home.mkdir()
            seconds = asyncio.run(work(ensemble, home))
            yield [Figure("tasks done, 4 workers", TASKS / seconds, "tasks/s", floor=200)]


async def work(ensemble: RunningEnsemble, home: Path) -> float:
    """Seconds from the order until the last result is in the mirrored tree, and every task has been checked."""
    async with workload_lab(ensemble, home, NODES) as working:
        began = time.monotonic()
        await working.commands.start(StartWorkload(tasks=TASKS, work=0))
        await working.mirrored.wait_until("all is done", lambda: working.workload.done == TASKS, 120)
        took = time.monotonic() - began
        await working.mirrored.wait_until("all is checked", lambda: working.workload.checked == TASKS)
        assert working.workload.violation_count == 0
        return took


if __name__ == "__main__":
    main({"tasks of the workload": rounds})
