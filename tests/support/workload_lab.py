"""Run the lab's nodes and the parts of the bridge that workload tests need."""

import asyncio
import contextlib
import json
import os
import signal
import subprocess
import sys
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from tests.support.ensemble import RunningEnsemble
from tests.support.mirror_harness import MirrorHarness, cancel_all, clock, running_mirror
from zkbridge.bridge import Features
from zkbridge.lab.client import LabClient
from zkbridge.lab.description import LabInfo
from zkbridge.lab.feature import LabFeature
from zkbridge.lab.narrative.sentence import format_plain
from zkbridge.lab.process_log import ProcessLogReader
from zkbridge.lab.servers import TICK_TIME_MS
from zkbridge.lab.workload.commands import WorkloadCommands
from zkbridge.launcher import run_dir
from zkbridge.launcher.run_dir import ProcessRegistry, signal_processes
from zkbridge.protocol import calls
from zkbridge.protocol.groups import Diagram
from zkbridge.protocol.lab import AddNodes
from zkbridge.protocol.narrative import Summary
from zkbridge.protocol.status import Status
from zkbridge.protocol.topics import parse_topic
from zkbridge.protocol.workload import Workload
from zkbridge.runtime.context import Context
from zkbridge.zookeeper.command_client import CommandClient

SUPERVISOR_SCRIPT = """
import asyncio, sys
from pathlib import Path
from zkbridge.lab.node_programs import NodeFactory
from zkbridge.lab.commands import create_supervisor
from zkbridge.lab.supervisor import LabSupervisor
from zkbridge.launcher import run_dir
from zkbridge.lab.process_log import ProcessLogWriter
from zkbridge.launcher.supervisor import Program

async def main(home, hosts, *program):
    run, _ = run_dir.create(Path(home), "test")
    records = run.path / "records.jsonl"
    supervisor = create_supervisor(run, ProcessLogWriter(records))
    await supervisor.start()
    command = [sys.executable, *program, "--records", str(records), "--journal", str(run.path / "journal.jsonl")]
    supervisor.nodes = NodeFactory(Program("node", "node", command, run.logs), 40, lambda: hosts)
    print(run.path, supervisor.endpoint, flush=True)
    await asyncio.Event().wait()

asyncio.run(main(*sys.argv[1:]))
"""


class LabFeatures:
    """Run the bridge's lab features in the test process, with inputs from a mirror and the process log ``records``."""

    def __init__(self, mirrored: MirrorHarness, records: Path) -> None:
        self.mirrored = mirrored
        lab_info = LabInfo(TICK_TIME_MS)
        context = Context("demo", clock(), mirrored.tree, mirrored.log, lab_info.to_profile())
        self.inputs = context.inputs
        self.topics = context.topics
        self.lab = LabFeature(Features(context), lab_info)
        self._tail = ProcessLogReader(records)
        mirrored.mirror.on_session = lambda status: self.inputs.session.send(status, clock())
        mirrored.mirror.on_changes = self._on_changes

    def _on_changes(self, changes: list[Any]) -> None:
        self.read_records()
        self.inputs.changes.send(changes, clock())

    def read_records(self) -> None:
        for record in self._tail.read_new():
            self.lab.record_read.send(record, clock())

    @property
    def summary_lines(self) -> list[str]:
        summary = self.topics.value(parse_topic("summary"), clock())
        assert isinstance(summary, Summary)
        return [format_plain(summary.entries[entry_id].parts) for entry_id in summary.order]


class WorkloadLab(LabFeatures):
    """Run the lab's supervisor in a subprocess, and the bridge's lab features in the test process.

    Args:
        program: The arguments for each node's Python interpreter. Defaults to ``-m zkbridge.lab.node``.
    """

    def __init__(self, mirrored: MirrorHarness, ensemble: RunningEnsemble, home: Path, *program: str) -> None:
        self.ensemble = ensemble
        self.process = subprocess.Popen(
            [
                sys.executable,
                "-c",
                SUPERVISOR_SCRIPT,
                str(home),
                ensemble.hosts,
                *(program or ("-m", "zkbridge.lab.node")),
            ],
            stdout=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )
        assert self.process.stdout is not None
        path, endpoint = self.process.stdout.readline().split()
        self.path = Path(path)
        self.supervisor = LabClient(endpoint)
        super().__init__(mirrored, self.path / "records.jsonl")
        self.injected_faults: list[tuple[str, str, str]] = []
        client = CommandClient(
            mirrored.session, lambda: Status("live" if mirrored.mirror.is_live else "stale", 0, "tested", 1), clock
        )
        self.commands = WorkloadCommands(client)

    async def run(self) -> None:
        while True:
            self.read_records()
            self.inputs.tick.send(clock())
            await asyncio.sleep(0.05)

    @property
    def diagram(self) -> Diagram:
        value = self.topics.value(parse_topic("diagram"), clock())
        assert isinstance(value, Diagram)
        return value

    @property
    def workload(self) -> Workload:
        value = self.topics.value(parse_topic("workload"), clock())
        assert isinstance(value, Workload)
        return value

    @property
    def journal(self) -> list[dict[str, Any]]:
        """The task results that the nodes have appended to their shared journal file."""
        file = self.path / "journal.jsonl"
        return [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []

    def list_alive(self) -> list[str]:
        """Return the IDs of the nodes that are neither unresponsive nor paused, in the diagram's order."""
        return [node.id for node in self.diagram.nodes.values() if node.state == "alive"]

    async def add_nodes(self, count: int) -> None:
        """Add nodes, and wait until there is a leader and at least ``count`` nodes are alive."""
        for _ in range(count):
            await self.supervisor.call(calls.NODE_ADD, AddNodes())
        await self.mirrored.wait_until(
            f"{count} nodes have joined", lambda: self.diagram.leader and len(self.list_alive()) >= count
        )

    def pause(self, node: str) -> int:
        """Pause a node and return its PID. This bypasses the supervisor, which would resume the node automatically."""
        lab = self.diagram.nodes[node].lab
        assert lab is not None
        assert lab.pid is not None
        os.kill(lab.pid, signal.SIGSTOP)
        return lab.pid

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        signal_processes(ProcessRegistry(self.path / "processes").list_alive())
        if self.path.exists():
            run_dir.remove_abandoned(self.path.parent)


@contextlib.asynccontextmanager
async def workload_lab(ensemble: RunningEnsemble, home: Path, nodes: int, *program: str) -> AsyncIterator[WorkloadLab]:
    """Start a lab with the given number of nodes, and wait until the mirror is live and all nodes have joined."""
    async with running_mirror(ensemble.hosts) as mirrored:
        lab = WorkloadLab(mirrored, ensemble, home, *program)
        tasks = [asyncio.create_task(lab.run()), asyncio.create_task(lab.commands.run())]
        try:
            await mirrored.wait_until_live()
            await lab.add_nodes(nodes)
            yield lab
        finally:
            lab.close()
            await cancel_all(tasks)
