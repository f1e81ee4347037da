"""Test the demo lab's process supervisor with real child processes.

The supervisor runs in a subprocess because it needs the main thread.
"""

import asyncio
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest

from tests.support.nodes import ProcessRecords
from tests.support.polling import wait_for
from tests.support.timeouts import TIMEOUT_SECONDS
from zkbridge.lab.client import LabClient, LabError
from zkbridge.launcher import run_dir
from zkbridge.launcher.run_dir import ProcessRegistry, read_start_time, signal_processes
from zkbridge.protocol import calls
from zkbridge.protocol.lab import AddNodes, PauseNode, TakeDownServer, Target

SUPERVISOR_SCRIPT = """
import asyncio, signal, sys
from pathlib import Path
from zkbridge.lab.node_programs import NodeFactory
from zkbridge.lab.commands import create_supervisor
from zkbridge.lab.supervisor import LabSupervisor
from zkbridge.launcher import run_dir
from zkbridge.lab.process_log import ProcessLogWriter
from zkbridge.launcher.supervisor import Program

async def main():
    run, killed = run_dir.create(Path(sys.argv[1]), "test")
    print(len(killed), flush=True)
    supervisor = create_supervisor(run, ProcessLogWriter(run.path / "records.jsonl"))
    await supervisor.start()
    sleep = [sys.executable, "-c", "import time; time.sleep(600)"]
    supervisor.nodes = NodeFactory(Program("node", "node", sleep, run.logs), 3, lambda: "127.0.0.1:1")
    supervisor.launch(Program("server-1", "server", sleep, run.logs / "server-1.log"))
    supervisor.launch(Program("bridge", "helper", sleep, run.logs / "bridge.log", respawn=True))
    print(run.path, supervisor.endpoint, flush=True)
    quit = asyncio.Event()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        asyncio.get_running_loop().add_signal_handler(number, quit.set)
    await quit.wait()
    await supervisor.stop()
    run.remove()

asyncio.run(main())
"""


class RunningSupervisor:
    """A supervisor with a dummy server, a dummy bridge and a limit of three nodes."""

    def __init__(self, home: Path) -> None:
        self.process = subprocess.Popen(
            [sys.executable, "-c", SUPERVISOR_SCRIPT, str(home)],
            stdout=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )
        assert self.process.stdout is not None
        self.leftover_count = int(self.process.stdout.readline())
        path, endpoint = self.process.stdout.readline().split()
        self.path = Path(path)
        self.client = LabClient(endpoint)
        self.find_records = ProcessRecords(self.path / "records.jsonl").find

    async def add_nodes(self, count: int = 1) -> list[str]:
        return (await self.client.call(calls.NODE_ADD, AddNodes(count))).ids

    def pids(self) -> set[int]:
        return {identity.pid for identity in ProcessRegistry(self.path / "processes").list_alive()}

    def kill_all(self) -> None:
        self.process.kill()
        self.process.wait()
        signal_processes(ProcessRegistry(self.path / "processes").list_alive())
        if self.path.exists():
            run_dir.remove_abandoned(self.path.parent)


@pytest.fixture
def lab(tmp_path: Path) -> Iterator[RunningSupervisor]:
    lab = RunningSupervisor(tmp_path)
    yield lab
    lab.kill_all()


async def test_nodes_are_added_and_their_exits_recorded(lab: RunningSupervisor) -> None:
    assert await lab.add_nodes(2) == ["atlas", "boreas"]
    assert lab.find_records("atlas", "spawned")[0].pid in lab.pids()
    await lab.client.call(calls.NODE_KILL, Target("atlas"))
    wait_for("the exit is recorded", lambda: lab.find_records("atlas", "exited"))
    assert lab.find_records("atlas", "exited")[0].signal == signal.SIGKILL
    assert await lab.add_nodes() == ["ceres"], "node IDs must not be reused"


async def test_external_kill_is_recorded(lab: RunningSupervisor) -> None:
    await lab.add_nodes()
    (spawned,) = lab.find_records("atlas", "spawned")
    assert spawned.pid is not None
    os.kill(spawned.pid, signal.SIGTERM)
    wait_for("the exit is recorded", lambda: lab.find_records("atlas", "exited"))
    (exit_record,) = lab.find_records("atlas", "exited")
    assert exit_record.signal == signal.SIGTERM
    assert exit_record.pid == spawned.pid


async def test_sigterm_stops_a_paused_node(lab: RunningSupervisor) -> None:
    await lab.add_nodes()
    await lab.client.call(calls.NODE_PAUSE, PauseNode("atlas"))
    (spawned,) = lab.find_records("atlas", "spawned")
    wait_for("the node is paused", lambda: psutil.Process(spawned.pid).status() == psutil.STATUS_STOPPED)
    await lab.client.call(calls.NODE_STOP, Target("atlas"))
    wait_for("the process exits", lambda: lab.find_records("atlas", "exited"))


async def test_invalid_commands_are_refused(lab: RunningSupervisor) -> None:
    async def code(call) -> str:  # type: ignore[no-untyped-def]
        with pytest.raises(LabError) as refused:
            await call
        return refused.value.info.code

    assert await code(lab.client.call(calls.NODE_STOP, Target("icarus"))) == "no-such-node"
    assert await code(lab.client.call(calls.NODE_KILL, Target("bridge"))) == "no-such-node"
    assert await code(lab.client.call(calls.SERVER_KILL, TakeDownServer("9"))) == "no-such-server"
    assert await code(lab.client.call(calls.SERVER_START, Target("1"))) == "invalid-state"
    assert await code(lab.client.call(calls.SERVER_START, Target("9"))) == "no-such-server"
    await lab.add_nodes(3)
    assert await code(lab.add_nodes()) == "too-many"
    await lab.client.call(calls.NODE_KILL, Target("atlas"))
    wait_for("the process exits", lambda: lab.find_records("atlas", "exited"))
    assert await code(lab.client.call(calls.NODE_KILL, Target("atlas"))) == "invalid-state"
    assert await lab.add_nodes() == ["draco"]


async def test_concurrent_commands_are_all_executed(lab: RunningSupervisor) -> None:
    ids = [id for [id] in await asyncio.gather(*(lab.add_nodes() for _ in range(3)))]
    assert sorted(ids) == ["atlas", "boreas", "ceres"]
    await asyncio.gather(
        *(lab.client.call(calls.NODE_KILL, Target(id)) for id in ids),
        lab.client.call(calls.SERVER_KILL, TakeDownServer("1")),
    )
    wait_for("all processes exit", lambda: all(lab.find_records(id, "exited") for id in [*ids, "server-1"]))
    await lab.client.call(calls.SERVER_START, Target("1"))
    assert len(lab.find_records("server-1", "spawned")) == 2


async def test_node_limit_holds_under_concurrent_requests(lab: RunningSupervisor) -> None:
    results = await asyncio.gather(*(lab.add_nodes(2) for _ in range(3)), return_exceptions=True)
    errors = [result.info for result in results if isinstance(result, LabError)]
    assert [error.code for error in errors] == ["too-many"] * 2
    assert await lab.add_nodes() == ["ceres"]
    assert len(lab.pids()) == 2 + 3


async def test_concurrent_starts_launch_a_server_once(lab: RunningSupervisor) -> None:
    await lab.client.call(calls.SERVER_KILL, TakeDownServer("1"))
    wait_for("the process exits", lambda: lab.find_records("server-1", "exited"))
    results = await asyncio.gather(
        *(lab.client.call(calls.SERVER_START, Target("1")) for _ in range(3)), return_exceptions=True
    )
    assert sorted(result.info.code if isinstance(result, LabError) else "" for result in results) == [
        "",
        "invalid-state",
        "invalid-state",
    ]
    assert len(lab.find_records("server-1", "spawned")) == 2
    assert len(lab.find_records("server-1", "exited")) == 1
    assert lab.find_records("server-1", "spawned")[-1].pid in lab.pids()


async def test_exited_node_can_be_restarted_with_the_same_name(lab: RunningSupervisor) -> None:
    await lab.add_nodes(3)
    for command in (calls.NODE_KILL, calls.NODE_STOP):
        exit_count = len(lab.find_records("boreas", "exited"))
        with pytest.raises(LabError) as refused:
            await lab.client.call(calls.NODE_START, Target("boreas"))
        assert refused.value.info.code == "invalid-state"
        await lab.client.call(command, Target("boreas"))
        wait_for(
            "the process exits", lambda exit_count=exit_count: len(lab.find_records("boreas", "exited")) > exit_count
        )  # type: ignore[misc]
        await lab.client.call(calls.NODE_START, Target("boreas"))
    assert len(lab.find_records("boreas", "spawned")) == 3
    assert lab.find_records("boreas", "spawned")[-1].pid in lab.pids()
    await lab.client.call(calls.NODE_KILL, Target("boreas"))
    wait_for("the process exits", lambda: len(lab.find_records("boreas", "exited")) == 3)
    assert await lab.add_nodes() == ["draco"]
    for name, code in (("boreas", "too-many"), ("icarus", "no-such-node"), ("server-1", "no-such-node")):
        with pytest.raises(LabError) as refused:
            await lab.client.call(calls.NODE_START, Target(name))
        assert refused.value.info.code == code


async def test_supervisor_recovers_from_a_failed_launch(lab: RunningSupervisor) -> None:
    assert await lab.add_nodes() == ["atlas"]
    await lab.client.call(calls.SERVER_KILL, TakeDownServer("1"))
    wait_for("the process exits", lambda: lab.find_records("server-1", "exited"))
    (lab.path / "logs").rename(lab.path / "gone")
    for _ in range(2):
        with pytest.raises(LabError) as refused:
            await lab.client.call(calls.SERVER_START, Target("1"))
        assert refused.value.info.code == "failed"
    (lab.path / "gone").rename(lab.path / "logs")
    await lab.client.call(calls.SERVER_START, Target("1"))
    assert await lab.add_nodes() == ["boreas"]


async def test_hanging_and_unreachable_supervisors_have_different_error_codes(lab: RunningSupervisor) -> None:
    async def code() -> str:
        with pytest.raises(LabError) as error:
            await LabClient(str(run_dir.get_socket_dir(lab.path) / "supervisor.sock"), timeout_seconds=0.2).call(
                calls.NODE_ADD, AddNodes()
            )
        return error.value.info.code

    lab.process.send_signal(signal.SIGSTOP)
    assert await code() == "unknown"
    lab.process.kill()
    lab.process.wait()
    assert await code() == "no-lab"


def test_bridge_is_respawned_but_server_is_not(lab: RunningSupervisor) -> None:
    (server,) = lab.find_records("server-1", "spawned")
    (bridge,) = lab.find_records("bridge", "spawned")
    assert bridge.pid is not None
    os.kill(bridge.pid, signal.SIGKILL)
    wait_for("the bridge is restarted", lambda: len(lab.find_records("bridge", "spawned")) == 2)
    assert server.pid in lab.pids()
    assert not lab.find_records("server-1", "exited")
    assert server.pid is not None
    os.kill(server.pid, signal.SIGKILL)
    wait_for("the server's exit is recorded", lambda: lab.find_records("server-1", "exited"))
    os.kill(lab.find_records("bridge", "spawned")[1].pid or 0, signal.SIGKILL)
    wait_for("the bridge is restarted again", lambda: len(lab.find_records("bridge", "spawned")) == 3)
    assert len(lab.find_records("server-1", "spawned")) == 1


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
async def test_signal_stops_all_processes(lab: RunningSupervisor, number: signal.Signals) -> None:
    await lab.add_nodes()
    await lab.client.call(calls.NODE_PAUSE, PauseNode((await lab.add_nodes())[0]))
    pids = lab.pids()
    assert len(pids) == 4
    lab.process.send_signal(number)
    assert lab.process.wait(TIMEOUT_SECONDS) == 0
    assert not any(psutil.pid_exists(pid) for pid in pids)
    assert not lab.path.exists()


async def test_cleanup_kills_only_the_processes_of_a_dead_supervisor(lab: RunningSupervisor, tmp_path: Path) -> None:
    await lab.add_nodes()
    leftover_pids = lab.pids()
    other = RunningSupervisor(tmp_path)
    unrelated = subprocess.Popen([sys.executable, "-c", "import time; time.sleep(600)"])  # noqa: ASYNC220
    try:
        # Simulate pid reuse: an unrelated process has a registered pid, but a different start time.
        with (lab.path / "processes").open("ab") as file:
            file.write(b'{"name":"gaia","pid":%d,"start":"some other time"}\nnot json\n' % unrelated.pid)
        assert other.leftover_count == 0, "a running supervisor's processes must not be killed"
        assert lab.pids() == leftover_pids, "a running supervisor's processes must not be killed"
        lab.process.kill()
        lab.process.wait()
        assert lab.pids() == leftover_pids, "the processes must keep running after their supervisor is killed"
        third = RunningSupervisor(tmp_path)
        try:
            assert third.leftover_count == len(leftover_pids)
            assert not any(read_start_time(pid) for pid in leftover_pids)
            assert not lab.path.exists()
            assert unrelated.poll() is None
            assert len(other.pids()) == 2
            assert other.path.exists()
        finally:
            third.kill_all()
    finally:
        unrelated.kill()
        unrelated.wait()
        other.kill_all()
