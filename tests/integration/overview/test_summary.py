"""The cluster state on a real ensemble with real nodes: what happens is told in these words."""

from __future__ import annotations

import asyncio
import contextlib
import re
import signal
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from tests.support.ensemble import RunningEnsemble
from tests.support.mirroring import Mirroring, clock, mirroring
from tests.support.nodes import Nodes
from zkbridge.cluster_state import ClusterState
from zkbridge.events.sentence import format_plain
from zkbridge.lab.servers import TICK_TIME_MS
from zkbridge.launcher.process_log import ProcessLogReader, ProcessLogWriter
from zkbridge.model.observations import LabInfo
from zkbridge.model.process_log import ProcessRecord
from zkbridge.protocol.events import Summary, Timeline
from zkbridge.protocol.status import Status
from zkbridge.protocol.topics import parse_topic
from zkbridge.zookeeper.probes import ServerProbes

pytestmark = pytest.mark.ensemble


class Watching:
    """A cluster state that is fed as the bridge feeds it."""

    def __init__(self, made: Mirroring, ensemble: RunningEnsemble, nodes: Nodes) -> None:
        self.made, self.nodes = made, nodes
        self.cluster_state = ClusterState(made.tree, made.log, "demo", LabInfo(TICK_TIME_MS), clock())
        self._tail, self._writer = ProcessLogReader(nodes.records), ProcessLogWriter(nodes.records)
        self._ended: set[str] = set()
        made.mirror.on_session = lambda facts: self.cluster_state.on_session(facts, clock())
        made.mirror.on_changes = self._changed
        members = {(member.host, member.port): member for member in ensemble.plan.members}
        self.server_probes = ServerProbes(
            lambda: tuple(members.get((one.host, one.port), one) for one in made.mirror.members), clock
        )

    def _changed(self, changes: list) -> None:  # type: ignore[type-arg]
        self.follow()
        self.cluster_state.on_changes(changes, clock())

    def follow(self) -> None:
        for record in self._tail.read_new():
            self.cluster_state.on_record(record, clock())

    async def run(self) -> None:
        while True:
            for name, process in self.nodes.processes.items():
                if name not in self._ended and process.poll() is not None:
                    self._ended.add(name)
                    code = process.returncode
                    self._writer.write(
                        ProcessRecord(
                            clock(),
                            name,
                            "exited",
                            code=code if code >= 0 else None,
                            signal=-code if code < 0 else None,
                        )
                    )
            self.follow()
            self.cluster_state.tick(clock())
            await asyncio.sleep(0.02)

    def act(self, name: str, action: str, number: signal.Signals) -> None:
        self._writer.write(ProcessRecord(clock(), name, "asked", action=f"node.{action}"))
        self.nodes.signal(name, number)

    @property
    def told(self) -> list[str]:
        story = self.cluster_state.value(parse_topic("summary"), clock())
        assert isinstance(story, Summary)
        return [format_plain(story.entries[ident].parts) for ident in story.order]

    async def tells(self, pattern: str) -> None:
        try:
            await self.made.until(f"{pattern!r} is told", lambda: re.fullmatch(pattern, self.told[-1]), 15)
        except AssertionError as late:
            late.add_note("\n".join(["Told is:", *self.told]))
            raise


@pytest.fixture
async def watching(ensemble: RunningEnsemble, nodes: Nodes) -> AsyncIterator[Watching]:
    # First of all: a node that is slow to start would be an arrival, and no part of how things stood.
    await asyncio.to_thread(nodes.start_in_turn, 4)
    async with watched(ensemble, nodes) as watching:
        yield watching


@contextlib.asynccontextmanager
async def watched(ensemble: RunningEnsemble, nodes: Nodes) -> AsyncIterator[Watching]:
    async with mirroring(ensemble.hosts) as made:
        watching = Watching(made, ensemble, nodes)
        running = [
            asyncio.create_task(watching.run()),
            asyncio.create_task(
                watching.server_probes.run(lambda probes: watching.cluster_state.on_probes(probes, clock()))
            ),
        ]
        await made.live()
        try:
            yield watching
        finally:
            for task in running:
                task.cancel()
            outcomes = await asyncio.gather(*running, return_exceptions=True)
            assert not [error for error in outcomes if isinstance(error, Exception)], outcomes


@pytest.mark.thorough
async def test_a_stand_alone_server_is_said_neither_to_elect_nor_to_lead(tmp_path: Path) -> None:
    alone = RunningEnsemble(tmp_path, 1, standaloneEnabled="true")
    try:
        await asyncio.to_thread(alone.start)
        assert alone.mode("1") == "standalone"
        async with watched(alone, Nodes(alone.hosts, tmp_path)) as watching:
            alone.kill("1")
            await watching.tells(r".* Nothing can be read or written \(2\)\.")
            status = watching.cluster_state.value(parse_topic("status"), clock())
            assert isinstance(status, Status) and status.problem is not None
            assert status.problem.message == "The only server is not serving requests."
            alone.launch("1")
            await watching.tells(r".* resumed serving.*")
            timeline = watching.cluster_state.value(parse_topic("timeline"), clock())
            assert isinstance(timeline, Timeline)
            said = [*watching.told[1:], *(moment.label for moment in timeline.events.values())]
            assert not [words for words in said if re.search("lead|elect", words)], said
    finally:
        alone.stop()


async def test_a_life_of_four_nodes_is_told(watching: Watching) -> None:
    await watching.tells(
        r"node-1 leads /election \(1\); 3 more are in line\. 3 members are in /service_registry\. The ensemble of 3 "
        r"servers is led by server \d \(2\)\."
    )
    watching.act("node-1", "kill", signal.SIGKILL)
    await watching.tells(
        r"node-1 was killed \(1\), its session expired \d\.\d s later \(2\), node-2's watch fired \(3\), and it leads "
        r"/election \(4\)\."
    )
    watching.act("node-3", "pause", signal.SIGSTOP)
    await asyncio.sleep(1)
    watching.act("node-3", "resume", signal.SIGCONT)
    await watching.tells(
        r"node-3 was paused \(1\) and was resumed \d\.\d s later \(2\)\. node-3's session is still alive\."
    )
    watching.act("node-3", "stop", signal.SIGTERM)
    await watching.tells(
        r"node-3 was stopped \(1\), closed its session \(2\), node-4's watch fired \(3\), and it now watches node-2 "
        r"\(4\)\. node-2 still leads /election\."
    )
    watching.act("node-2", "pause", signal.SIGSTOP)
    zombie = r"node-2 was paused \(1\), its session expired \d\.\d s later \(2\), "
    await watching.tells(zombie + r"node-4's watch fired \(3\), and it leads /election \(4\)\.")
    watching.act("node-2", "resume", signal.SIGCONT)
    await watching.tells(zombie + r"node-4 leads /election \(3\), and node-2 was resumed .* later \(4\)\.")
    assert len(watching.told) == 5, watching.told


@pytest.mark.thorough
async def test_a_leader_and_its_heir_that_die_together_are_never_said_to_lead(watching: Watching) -> None:
    await watching.tells(r"node-1 leads .* is led by server .*")
    # The nodes join one after the other, so whose session ends first depends on when each was heard last.
    watching.act("node-1", "kill", signal.SIGKILL)
    watching.act("node-2", "kill", signal.SIGKILL)
    await watching.made.until(
        "both chapters say who leads",
        lambda: len(watching.told) == 3 and all("node-3" in told for told in watching.told[1:]),
        20,
    )
    await asyncio.sleep(1)
    first, second = sorted(watching.told[1:])
    for told, name in ((first, "node-1"), (second, "node-2")):
        assert told.startswith(f"{name} was killed (1), its session expired "), told
        assert not re.search(r"node-[12] (now |still )?leads|nobody leads", told), told
        assert re.search(r"(node-3's watch fired \(3\), and it|node-3( now)?) leads /election", told), told
