"""The supervisor of a lab. It adds nodes, servers and faults to `zkbridge.launcher.supervisor`."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from typing import Any

import msgspec

from zkbridge.lab.commands import SupervisorCommands
from zkbridge.lab.faults import Faults
from zkbridge.lab.links import number_of
from zkbridge.lab.network import Network, NoNetwork
from zkbridge.lab.node_programs import NodeMaker
from zkbridge.lab.servers import LabServers
from zkbridge.lab.variants import CHAIN
from zkbridge.launcher.process_log import Writer
from zkbridge.launcher.run_dir import RunDirectory
from zkbridge.launcher.supervisor import Program, Supervisor
from zkbridge.protocol.base import CommandError, Problem

logger = logging.getLogger(__name__)

ENDING = 3.0
"""Seconds to wait for the end of a server before it is started again."""


class Question(msgspec.Struct):
    """What another process asks. ``params`` are checked by whatever the ``method`` is."""

    method: str
    params: dict[str, Any] = {}


class LabSupervisor(Supervisor):
    """``network`` is the network between the lab's processes, or None."""

    def __init__(self, run: RunDirectory, records: Writer, network: Network | None = None) -> None:
        super().__init__(run, records)
        self.endpoint = str(run.sockets / "supervisor.sock")
        """The Unix socket at which it takes commands."""
        self.network = network
        self.nodes: NodeMaker | None = None
        self.servers: LabServers | None = None
        self.faults = Faults(self, network)
        self.held: set[str] = set()
        """Servers that are being wiped or removed. Nobody else may start them."""
        self._adding = asyncio.Lock()
        """Held while nodes are counted and started. Otherwise two requests could both find room for the last node."""
        self._commands = SupervisorCommands(self)
        self._listener: asyncio.Server | None = None

    async def start(self) -> None:
        await super().start()
        self._listener = await asyncio.start_unix_server(self._answer, self.endpoint)

    async def stop(self) -> None:
        await super().stop()
        if self._listener is not None:
            self._listener.close()

    async def _answer(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """One question on each connection: a line of JSON, and another one as its answer."""
        try:
            question = msgspec.json.decode(await reader.readline(), type=Question)
            answer = await self._commands.execute(question.method, question.params)
        except (msgspec.DecodeError, ValueError, OSError) as error:
            answer = {"problem": Problem("bad-request", f"Invalid supervisor request: {error}.")}
        except Exception as error:
            logger.exception("A command failed")
            answer = {"problem": Problem("failed", f"The lab's supervisor failed: {error}.")}
        with contextlib.suppress(OSError):  # nobody waits for it any more
            writer.write(msgspec.json.encode(answer) + b"\n")
            await writer.drain()
        writer.close()

    def exited(self, name: str) -> None:
        self.faults.exited(name)

    async def add_nodes(self, count: int, variant: str = CHAIN.name) -> list[str]:
        """Start ``count`` more nodes. Returns the ids of the started ones, which are all unless something failed. Raise
        `CommandError` if that would be too many, if none could be started, or if there is no such variant."""
        async with self._adding:
            programs = self._maker.next(len(self.names("node")), count, self.network, variant)
            await self._let_in(programs)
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
                    self._shut_out(program.name)
            return started

    async def start_node(self, name: str) -> str:
        """Start a node that has ended, with the same name. Raise `CommandError` if it runs, or if there are too many."""
        async with self._adding:
            program = self._ended(name, "node")
            program = self._maker.again(program, len(self.names("node")), self.network)
            await self._let_in([program])
            try:
                self.launch(program)
            except CommandError:
                self._shut_out(name)
                raise
            return name

    async def start_server(self, name: str) -> str:
        """Start a server again."""
        if name in self.held:
            raise CommandError("invalid-state", f"{name} is being wiped or removed.", "Try again in a moment.")
        if self.faults.ends(name):
            # A process that was just killed may still be there. Wait until it has ended.
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(ENDING):
                    await self.ended(name)
        return self.restart(name)

    def restart(self, name: str) -> str:
        """Start a server for somebody who has reserved it in `held`."""
        self.launch(self._ended(name, "server"))
        self.faults.started(name)
        return name

    def _ended(self, name: str, kind: str) -> Program:
        """The program of a process that has ended."""
        program = self.find(name)
        if program.kind != kind:
            raise CommandError(f"no-such-{kind}", f"{name} is not a {kind}.")
        # the process may just have ended
        self.reap()
        if self.is_running(name):
            raise CommandError("invalid-state", f"{name} is running.")
        return program

    @property
    def _maker(self) -> NodeMaker:
        if self.nodes is None:
            raise CommandError("no-lab", "This supervisor has no nodes.")
        return self.nodes

    async def _let_in(self, programs: list[Program]) -> None:
        if self.network is not None:
            try:
                await self.network.add_nodes(number_of(program.name) for program in programs)
            except NoNetwork as error:
                raise CommandError("failed", f"{error} No node was started.", "See relay.log.") from None

    def _shut_out(self, name: str) -> None:
        if self.network is not None:
            self.network.forget_node(number_of(name))
