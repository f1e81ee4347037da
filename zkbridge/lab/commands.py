"""The commands of the demo lab's supervisor, which other processes send with `zkbridge.lab.client.LabClient`."""

import contextlib
import signal
from collections.abc import Iterator
from functools import partial
from typing import Literal

from zkbridge.lab import rpc
from zkbridge.lab.links import LinkState, parse_server_number
from zkbridge.lab.network import Network, RelayError
from zkbridge.lab.process_log import ProcessLogWriter
from zkbridge.lab.servers import LabServers
from zkbridge.lab.supervisor import LabSupervisor
from zkbridge.launcher.run_dir import RunDirectory
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, Message
from zkbridge.protocol.lab import (
    AddedNodes,
    AddNodes,
    HealAll,
    HealedFaults,
    InjectedFault,
    LinkTarget,
    PartitionLink,
    PauseNode,
    SlowLink,
    TakeDownServer,
    Target,
)


def create_supervisor(
    run_dir: RunDirectory, records: ProcessLogWriter, network: Network | None = None
) -> LabSupervisor:
    """Return a supervisor that serves the lab's commands."""
    supervisor = LabSupervisor(run_dir, records, network)
    SupervisorCommands(supervisor).register(supervisor.responder)
    return supervisor


class ServerProvisioner:
    """Add, remove and wipe lab servers.

    This class manages the servers' files, processes and network links. It does not change the ensemble's membership.
    """

    def __init__(self, supervisor: LabSupervisor) -> None:
        self._supervisor = supervisor

    async def add(self, request: rpc.ProvisionServer) -> rpc.ProvisionedServer:
        """Start a server that syncs with the ensemble formed by ``members``, without adding it to the membership."""
        supervisor = self._supervisor
        lab_servers = self._require_lab_servers()
        number, spec = lab_servers.add(request.role, request.members)
        name = f"server-{number}"
        try:
            if supervisor.network is not None:
                await supervisor.network.add_server(number, lab_servers.ensemble.ports[number - 1])
                await supervisor.faults.on_server_added()
            supervisor.launch(lab_servers.program(number))
        except RelayError as error:
            await self._discard(name)
            raise CommandError("failed", f"{error} No server was started.", "See relay.log.") from None
        except CommandError:
            await self._discard(name)
            raise
        return rpc.ProvisionedServer(name, spec)

    async def remove(self, request: Target) -> Message:
        """Stop a server's process and delete its files."""
        name = _get_process_name(request)
        self._require_lab_servers()
        self._require_server(name)
        with self._reserve(name):
            await self._supervisor.terminate(name)
            self._supervisor.forget(name)
            await self._discard(name)
        return Message()

    async def wipe(self, request: Target) -> Message:
        """Stop a server, delete its data and restart it."""
        name = _get_process_name(request)
        supervisor = self._supervisor
        lab_servers = self._require_lab_servers()
        self._require_server(name)
        with self._reserve(name):
            await supervisor.terminate(name)
            lab_servers.wipe(parse_server_number(name))
            supervisor.restart(name)
        return Message()

    @contextlib.contextmanager
    def _reserve(self, name: str) -> Iterator[None]:
        """Reserve a server for a wipe or a removal, so that reverting a fault cannot restart the server meanwhile."""
        reserved = self._supervisor.reserved_servers
        if name in reserved:
            raise CommandError("invalid-state", f"{name} is being wiped or removed.", "Try again in a moment.")
        reserved.add(name)
        try:
            yield
        finally:
            reserved.discard(name)

    async def _discard(self, name: str) -> None:
        supervisor = self._supervisor
        supervisor.faults.on_removed(name)
        self._require_lab_servers().discard(parse_server_number(name))
        if supervisor.network is not None:
            try:
                await supervisor.network.remove_server(parse_server_number(name))
            except RelayError:
                # The error is harmless, because the network relay loads the current configuration when it restarts.
                return

    def _require_server(self, name: str) -> None:
        if self._supervisor.find(name).kind != "server":
            raise CommandError("no-such-server", f"{name} is not a server.")

    def _require_lab_servers(self) -> LabServers:
        if self._supervisor.servers is None:
            raise CommandError("no-lab", "This supervisor has no servers.")
        return self._supervisor.servers


class SupervisorCommands:
    """The handlers of the supervisor's commands."""

    def __init__(self, supervisor: LabSupervisor) -> None:
        self._supervisor = supervisor

    def register(self, responder: rpc.Responder) -> None:
        provisioner = ServerProvisioner(self._supervisor)
        responder.register(calls.NODE_ADD, self._add_nodes)
        responder.register(calls.NODE_START, self._start_node)
        responder.register(calls.NODE_STOP, partial(self._signal, signal.SIGTERM))
        responder.register(calls.NODE_KILL, partial(self._signal, signal.SIGKILL))
        responder.register(calls.NODE_PAUSE, self._pause)
        responder.register(calls.NODE_RESUME, self._resume)
        responder.register(calls.SERVER_START, self._start_server)
        responder.register(calls.SERVER_STOP, partial(self._shut_down_server, "server.stop", signal.SIGTERM))
        responder.register(calls.SERVER_KILL, partial(self._shut_down_server, "server.kill", signal.SIGKILL))
        responder.register(calls.SERVER_PAUSE, self._pause)
        responder.register(calls.SERVER_RESUME, self._resume)
        responder.register(rpc.SERVER_PROVISION, provisioner.add)
        responder.register(rpc.SERVER_DISCARD, provisioner.remove)
        responder.register(rpc.SERVER_ERASE, provisioner.wipe)
        responder.register(calls.LINK_CUT, self._cut)
        responder.register(calls.LINK_SLOW, self._slow)
        responder.register(calls.LINK_HEAL, self._heal)
        responder.register(calls.LAB_HEAL, self._heal_all)

    async def _add_nodes(self, request: AddNodes) -> AddedNodes:
        ids = await self._supervisor.add_nodes(request.count, request.variant)
        warning = f"{len(ids)} of {request.count} nodes were started." if len(ids) < request.count else ""
        return AddedNodes(ids[0], ids, warning)

    async def _start_node(self, request: Target) -> Message:
        await self._supervisor.start_node(request.id)
        return Message()

    async def _start_server(self, request: Target) -> Message:
        await self._supervisor.start_server(_get_process_name(request))
        return Message()

    async def _signal(self, number: signal.Signals, request: Target) -> Message:
        program = self._supervisor.find(_get_process_name(request))
        self._supervisor.signal(program.name, number)
        return Message()

    async def _pause(self, request: PauseNode | TakeDownServer) -> Message:
        name = _get_process_name(request)
        if self._supervisor.is_running(name):
            # Record the pause and its time limit first, so that no process can stay paused forever.
            self._supervisor.faults.on_paused(name, request.seconds, request.actor)
        return await self._signal(signal.SIGSTOP, request)

    async def _resume(self, request: Target) -> Message:
        self._supervisor.faults.on_resumed(_get_process_name(request), request.actor)
        return await self._signal(signal.SIGCONT, request)

    async def _shut_down_server(
        self, kind: Literal["server.stop", "server.kill"], number: signal.Signals, request: TakeDownServer
    ) -> Message:
        name = _get_process_name(request)
        if self._supervisor.is_running(name):
            self._supervisor.faults.on_shut_down(name, kind, request.seconds, request.actor)
        return await self._signal(number, request)

    async def _cut(self, request: PartitionLink) -> InjectedFault:
        faults = self._supervisor.faults
        return InjectedFault(
            await faults.cut(request.origin, request.to, request.bidirectional, request.seconds, request.actor)
        )

    async def _slow(self, request: SlowLink) -> InjectedFault:
        state = LinkState(latency=request.latency, jitter=request.jitter, rate=request.rate, loss=request.loss)
        faults = self._supervisor.faults
        return InjectedFault(
            await faults.slow(request.origin, request.to, request.bidirectional, request.seconds, request.actor, state)
        )

    async def _heal(self, request: LinkTarget) -> Message:
        await self._supervisor.faults.heal(request.origin, request.to, request.bidirectional, request.actor)
        return Message()

    async def _heal_all(self, request: HealAll) -> HealedFaults:
        return HealedFaults(**await self._supervisor.faults.heal_all(request.actor))


def _get_process_name(target: Target) -> str:
    return f"server-{target.id}" if target.id.isdigit() else target.id
