"""Extend `zkbridge.launcher.supervisor` to manage the lab's nodes and servers, and to inject faults."""

import asyncio
import contextlib
import logging
import time
from collections.abc import Callable

from zkbridge import ipc
from zkbridge.lab import rpc
from zkbridge.lab.faults import FaultInjector
from zkbridge.lab.network import Network, RelayError
from zkbridge.lab.node_names import get_node_number
from zkbridge.lab.node_programs import NodeFactory
from zkbridge.lab.process_log import ProcessLogWriter
from zkbridge.lab.records import ProcessRecord
from zkbridge.lab.servers import LabServers
from zkbridge.lab.variants import CHAIN
from zkbridge.launcher.run_dir import RunDirectory
from zkbridge.launcher.supervisor import ExitStatus, Program, Supervisor
from zkbridge.protocol.base import CommandError

# How long to wait for a stopped or killed server to exit before restarting it.
EXIT_TIMEOUT_SECONDS = 3.0

logger = logging.getLogger(__name__)


class LabSupervisor(Supervisor):
    """Supervise the lab's processes and accept commands on a Unix socket.

    ``network`` is None if the platform does not support network faults. `commands.create_supervisor` returns one whose
    ``responder`` has the commands' handlers.
    """

    def __init__(self, run_dir: RunDirectory, records: ProcessLogWriter, network: Network | None = None) -> None:
        super().__init__(run_dir)
        self.records = records
        self.endpoint = str(run_dir.sockets / "supervisor.sock")
        self.network = network
        self.nodes: NodeFactory | None = None
        self.servers: LabServers | None = None
        self.faults = FaultInjector(self, network)
        # Servers that are being wiped or removed. `start_server` refuses to start them in the meantime.
        self.reserved_servers: set[str] = set()
        # Held while nodes are counted and started, so that concurrent requests cannot exceed the node limit.
        self._node_lock = asyncio.Lock()
        self.responder = rpc.Responder("supervisor")
        self._listener: asyncio.Server | None = None

    def find(self, name: str) -> Program:
        """Return the `Program` of a server or a node.

        Raise `CommandError` for any other name, because users are not allowed to control other kinds of processes.
        """
        program = self._programs.get(name)
        if program is None or program.kind not in ("server", "node"):
            kind = "server" if name.startswith("server-") else "node"
            raise CommandError(f"no-such-{kind}", f"The lab has no {kind} {name[:40]!r}.")
        return program

    async def start(self) -> None:
        await super().start()
        self._listener = await ipc.listen(self.endpoint, self._handle_connection)

    async def stop(self, report: Callable[[str], None] = logger.warning) -> None:
        await super().stop(report)
        if self._listener is not None:
            self._listener.close()

    async def _handle_connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        request = await ipc.receive(reader, rpc.request_decoder)
        await self.responder.respond(writer, request)

    def write(self, record: ProcessRecord) -> None:
        """Append a record to the process log. Errors are only logged, so that a full disk does not block actions."""
        try:
            self.records.write(record)
        except OSError as error:
            logger.warning("%s of %s could not be recorded: %s", record.kind, record.process_id, error)

    def process_started(self, program: Program, pid: int) -> None:
        self.write(ProcessRecord(time.time() * 1000, program.name, "spawned", pid, group=program.group))

    def process_exited(self, status: ExitStatus, pid: int) -> None:
        self.write(ProcessRecord(time.time() * 1000, status.name, "exited", pid, status.code, status.signal))
        if not self._stopping:
            self.faults.on_exited(status.name)

    async def add_nodes(self, count: int, variant: str = CHAIN.name) -> list[str]:
        """Start ``count`` more nodes and return the names of those that started.

        Raises:
            CommandError: The node limit would be exceeded, the variant is unknown, or no node could be started.
        """
        async with self._node_lock:
            programs = self._node_factory.create(len(self.names("node")), count, self.network, variant)
            await self._add_to_network(programs)
            started: list[str] = []
            try:
                for program in programs:
                    self.launch(program)
                    started.append(program.name)
            except CommandError:
                if not started:
                    raise
            finally:
                for program in programs[len(started) :]:
                    self._remove_from_network(program.name)
            return started

    async def start_node(self, name: str) -> str:
        """Restart an exited node under the same name.

        Raises:
            CommandError: The node is still running, or the node limit has been reached.
        """
        async with self._node_lock:
            program = self._find_exited(name, "node")
            program = self._node_factory.recreate(program, len(self.names("node")), self.network)
            await self._add_to_network([program])
            try:
                self.launch(program)
            except CommandError:
                self._remove_from_network(name)
                raise
            return name

    async def start_server(self, name: str) -> str:
        """Restart an exited server."""
        if name in self.reserved_servers:
            raise CommandError("invalid-state", f"{name} is being wiped or removed.", "Try again in a moment.")
        if self.faults.is_shut_down(name):
            # A process that was just killed may not have exited yet.
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(EXIT_TIMEOUT_SECONDS):
                    await self.wait_for_exit(name)
        return self.restart(name)

    def restart(self, name: str) -> str:
        """Restart an exited server, even if it is in `reserved_servers`."""
        self.launch(self._find_exited(name, "server"))
        self.faults.on_started(name)
        return name

    def _find_exited(self, name: str, kind: str) -> Program:
        """Return the program of an exited process. Raise `CommandError` if it is still running."""
        program = self.find(name)
        if program.kind != kind:
            raise CommandError(f"no-such-{kind}", f"{name} is not a {kind}.")
        # The process may have exited without its SIGCHLD having been handled yet.
        self.reap()
        if self.is_running(name):
            raise CommandError("invalid-state", f"{name} is running.")
        return program

    @property
    def _node_factory(self) -> NodeFactory:
        if self.nodes is None:
            raise CommandError("no-lab", "This supervisor has no nodes.")
        return self.nodes

    async def _add_to_network(self, programs: list[Program]) -> None:
        if self.network is not None:
            try:
                await self.network.add_nodes(get_node_number(program.name) for program in programs)
            except RelayError as error:
                raise CommandError("failed", f"{error} No node was started.", "See relay.log.") from None

    def _remove_from_network(self, name: str) -> None:
        if self.network is not None:
            self.network.forget_node(get_node_number(name))
