"""Nodes that do a workload, and the part of the bridge for it: the cluster state and the orders."""

from __future__ import annotations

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
from tests.support.mirror_harness import MirrorHarness, clock, running_mirror
from zkbridge.cluster_state import ClusterState
from zkbridge.events.sentence import format_plain
from zkbridge.lab.client import LabClient
from zkbridge.lab.servers import TICK_TIME_MS
from zkbridge.lab.workload.commands import WorkloadCommands
from zkbridge.launcher import run_dir
from zkbridge.launcher.process_log import ProcessLogReader
from zkbridge.launcher.run_dir import ProcessRegistry, signal_processes
from zkbridge.model.observations import LabInfo
from zkbridge.protocol.events import Summary
from zkbridge.protocol.groups import Diagram
from zkbridge.protocol.status import Status
from zkbridge.protocol.topics import parse_topic
from zkbridge.protocol.workload import Workload
from zkbridge.zookeeper.command_client import CommandClient

SCRIPT = """
import asyncio, sys
from pathlib import Path
from zkbridge.launcher import run_dir as rundir
from zkbridge.lab.node_programs import NodeMaker
from zkbridge.launcher.supervisor import Program
from zkbridge.launcher.process_log import Writer
from zkbridge.lab.supervisor import LabSupervisor

async def main(home, hosts, *program):
    run, _ = rundir.create(Path(home), "test")
    records = run.path / "records.jsonl"
    supervisor = LabSupervisor(run, Writer(records))
    await supervisor.start()
    command = [sys.executable, *program, "--records", str(records), "--journal", str(run.path / "journal.jsonl")]
    supervisor.nodes = NodeMaker(Program("node", "node", command, run.logs), 40, lambda: hosts)
    print(run.path, supervisor.endpoint, flush=True)
    await asyncio.Event().wait()

asyncio.run(main(*sys.argv[1:]))
"""


class Labour:
    """``program``: the program of each node."""

    def __init__(self, made: MirrorHarness, ensemble: RunningEnsemble, home: Path, *program: str) -> None:
        self.made, self.ensemble = made, ensemble
        self.process = subprocess.Popen(
            [sys.executable, "-c", SCRIPT, str(home), ensemble.hosts, *(program or ("-m", "zkbridge.lab.node"))],
            stdout=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )
        assert self.process.stdout is not None
        path, endpoint = self.process.stdout.readline().split()
        self.path, self.lab = Path(path), LabClient(endpoint)
        self.cluster_state = ClusterState(made.tree, made.log, "demo", LabInfo(TICK_TIME_MS), clock())
        self.broken: list[tuple[str, str, str]] = []
        """The actions so far, each with its node."""
        self._tail = ProcessLogReader(self.path / "records.jsonl")
        made.mirror.on_session = lambda facts: self.cluster_state.on_session(facts, clock())
        made.mirror.on_changes = self._changed
        asker = CommandClient(
            made.session, lambda: Status("live" if made.mirror.is_live else "stale", 0, "tested", 1), clock
        )
        self.ordering = WorkloadCommands(asker)

    def _changed(self, changes: list[Any]) -> None:
        self.follow()
        self.cluster_state.on_changes(changes, clock())

    def follow(self) -> None:
        for record in self._tail.read_new():
            self.cluster_state.on_record(record, clock())

    async def run(self) -> None:
        while True:
            self.follow()
            self.cluster_state.tick(clock())
            await asyncio.sleep(0.05)

    @property
    def stage(self) -> Diagram:
        value = self.cluster_state.value(parse_topic("diagram"), clock())
        assert isinstance(value, Diagram)
        return value

    @property
    def workload(self) -> Workload:
        value = self.cluster_state.value(parse_topic("workload"), clock())
        assert isinstance(value, Workload)
        return value

    @property
    def told(self) -> list[str]:
        story = self.cluster_state.value(parse_topic("summary"), clock())
        assert isinstance(story, Summary)
        return [format_plain(story.entries[ident].parts) for ident in story.order]

    @property
    def journal(self) -> list[dict[str, Any]]:
        """What the workers themselves recorded."""
        file = self.path / "journal.jsonl"
        return [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []

    def alive(self) -> list[str]:
        """Ids of the nodes in line that are neither silent nor paused, in the order of their slots."""
        return [node.id for node in self.stage.nodes.values() if node.state == "alive"]

    async def add(self, count: int) -> None:
        """Add nodes, and wait until all living nodes are in line."""
        for _ in range(count):
            await self.lab.add_nodes()
        await self.made.wait_until(
            f"{count} more nodes stand", lambda: self.stage.leader and len(self.alive()) >= count
        )

    def freeze(self, node: str) -> int:
        """Pause the process without the supervisor, which would resume it after some time. Returns its pid."""
        pid = self.stage.nodes[node].pid
        assert pid is not None
        os.kill(pid, signal.SIGSTOP)
        return pid

    def end(self) -> None:
        self.process.kill()
        self.process.wait()
        signal_processes(ProcessRegistry(self.path / "processes").list_alive())
        if self.path.exists():
            run_dir.remove_abandoned(self.path.parent)


@contextlib.asynccontextmanager
async def labour(ensemble: RunningEnsemble, home: Path, nodes: int, *program: str) -> AsyncIterator[Labour]:
    """Start nodes, and wait until they are in line and the cluster state is live."""
    async with running_mirror(ensemble.hosts) as made:
        working = Labour(made, ensemble, home, *program)
        running = [asyncio.create_task(working.run()), asyncio.create_task(working.ordering.run())]
        try:
            await made.wait_until_live()
            await working.add(nodes)
            yield working
        finally:
            working.end()
            for task in running:
                task.cancel()
            outcomes = await asyncio.gather(*running, return_exceptions=True)
            assert not [error for error in outcomes if isinstance(error, Exception)], outcomes
