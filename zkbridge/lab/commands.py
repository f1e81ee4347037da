"""The commands of the demo lab's supervisor, which other processes send with `zkbridge.lab.client.LabClient`."""

from __future__ import annotations

import contextlib
import signal
from collections.abc import Awaitable, Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any

import msgspec

from zkbridge.lab.links import LinkState, parse_process_number
from zkbridge.lab.network import RelayError
from zkbridge.lab.servers import LabServers
from zkbridge.lab.variants import CHAIN
from zkbridge.protocol.base import CommandError

if TYPE_CHECKING:
    from zkbridge.lab.supervisor import LabSupervisor


class ServerProvisioner:
    """Add, remove and wipe lab servers.

    This class manages the servers' files, processes and network links. It does not change the ensemble's membership.
    """

    def __init__(self, supervisor: LabSupervisor) -> None:
        self._supervisor = supervisor

    async def add(self, role: str, members: Iterable[str]) -> dict[str, str]:
        """Start a server that syncs with the ensemble formed by ``members``, without adding it to the membership."""
        supervisor = self._supervisor
        lab_servers = self._require_lab_servers()
        number, spec = lab_servers.add(role, members)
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
        return {"name": name, "spec": spec}

    async def remove(self, name: str) -> str:
        """Stop a server's process and delete its files."""
        self._require_lab_servers()
        self._require_server(name)
        with self._reserve(name):
            await self._supervisor.terminate(name)
            self._supervisor.forget(name)
            await self._discard(name)
        return name

    async def wipe(self, name: str) -> str:
        """Stop a server, delete its data and restart it."""
        supervisor = self._supervisor
        lab_servers = self._require_lab_servers()
        self._require_server(name)
        with self._reserve(name):
            await supervisor.terminate(name)
            lab_servers.wipe(parse_process_number(name))
            supervisor.restart(name)
        return name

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
        self._require_lab_servers().discard(parse_process_number(name))
        if supervisor.network is not None:
            try:
                await supervisor.network.remove_server(parse_process_number(name))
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


SIGNALS = ("TERM", "KILL", "STOP", "CONT")

Command = Callable[[dict[str, Any]], Awaitable[dict[str, Any]]]


class SupervisorCommands:
    """Dispatch the supervisor's commands. Each handler returns a result or raises `CommandError`."""

    def __init__(self, supervisor: LabSupervisor) -> None:
        self._supervisor = supervisor
        self._provisioner = ServerProvisioner(supervisor)
        self.handlers: dict[str, Command] = {
            "add-nodes": self._add_nodes,
            "start-server": self._start_server,
            "start-node": self._start_node,
            "signal": self._signal,
            "add-server": self._add_server,
            "remove-server": self._remove_server,
            "wipe-server": self._wipe_server,
            "cut": self._cut,
            "slow": self._slow,
            "heal": self._heal,
            "heal-all": self._heal_all,
        }

    async def execute(self, method: str, params: dict[str, Any]) -> dict[str, Any]:
        if method not in self.handlers:
            raise CommandError("no-such-method", f"Unknown supervisor method {method[:40]!r}.")
        return await self.handlers[method](params)

    async def _add_nodes(self, params: dict[str, Any]) -> dict[str, Any]:
        variant = _read_string(params, "variant") or CHAIN.name
        return {"names": await self._supervisor.add_nodes(_read_positive_int(params, "count", 1), variant)}

    async def _start_server(self, params: dict[str, Any]) -> dict[str, Any]:
        return {"name": await self._supervisor.start_server(_read_string(params, "name"))}

    async def _start_node(self, params: dict[str, Any]) -> dict[str, Any]:
        return {"name": await self._supervisor.start_node(_read_string(params, "name"))}

    async def _add_server(self, params: dict[str, Any]) -> dict[str, Any]:
        members = params.get("members", [])
        if not isinstance(members, list) or not all(isinstance(line, str) for line in members):
            raise CommandError("bad-request", "The parameter 'members' must be a list of strings.")
        return dict(await self._provisioner.add(_read_string(params, "role"), members))

    async def _remove_server(self, params: dict[str, Any]) -> dict[str, Any]:
        return {"name": await self._provisioner.remove(_read_string(params, "name"))}

    async def _wipe_server(self, params: dict[str, Any]) -> dict[str, Any]:
        return {"name": await self._provisioner.wipe(_read_string(params, "name"))}

    async def _signal(self, params: dict[str, Any]) -> dict[str, Any]:
        name = _read_string(params, "name")
        signal_name = _read_string(params, "signal")
        if signal_name not in SIGNALS:
            raise CommandError("bad-request", f"Unsupported signal {signal_name[:40]!r}.")
        supervisor = self._supervisor
        seconds = _read_seconds(params)
        actor = _read_string(params, "actor")
        program = supervisor.find(name)
        if signal_name == "CONT":
            supervisor.faults.on_resumed(name, actor)
        elif signal_name == "STOP" and supervisor.is_running(name):
            # Record the pause and its time limit first, so that no process can stay paused forever.
            supervisor.faults.on_paused(name, seconds, actor)
        elif program.kind == "server" and supervisor.is_running(name):
            supervisor.faults.on_shut_down(
                name, "server.kill" if signal_name == "KILL" else "server.stop", seconds, actor
            )
        return {"pid": supervisor.signal(name, signal.Signals[f"SIG{signal_name}"])}

    async def _cut(self, params: dict[str, Any]) -> dict[str, Any]:
        faults = self._supervisor.faults
        return {"fault": await faults.cut(*_read_link(params), _read_seconds(params), _read_string(params, "actor"))}

    async def _slow(self, params: dict[str, Any]) -> dict[str, Any]:
        try:
            link_state = msgspec.convert(params.get("link_state", {}), LinkState)
        except msgspec.ValidationError as error:
            raise CommandError("bad-request", f"Invalid settings for a slow link: {error}.") from None
        origin, target, both = _read_link(params)
        seconds = _read_seconds(params)
        actor = _read_string(params, "actor")
        return {"fault": await self._supervisor.faults.slow(origin, target, both, seconds, actor, link_state)}

    async def _heal(self, params: dict[str, Any]) -> dict[str, Any]:
        await self._supervisor.faults.heal(*_read_link(params), _read_string(params, "actor"))
        return {}

    async def _heal_all(self, params: dict[str, Any]) -> dict[str, Any]:
        return dict(await self._supervisor.faults.heal_all(_read_string(params, "actor")))


def _read_string(params: dict[str, Any], key: str) -> str:
    value = params.get(key, "")
    if not isinstance(value, str):
        raise CommandError("bad-request", f"The parameter {key!r} must be a string.")
    return value


def _read_positive_int(params: dict[str, Any], key: str, default: int) -> int:
    value = params.get(key, default)
    if not isinstance(value, int) or isinstance(value, bool) or value < 1:
        raise CommandError("bad-request", f"The parameter {key!r} must be a positive integer.")
    return value


def _read_seconds(params: dict[str, Any]) -> float | None:
    value = params.get("seconds")
    if value is not None and (not isinstance(value, int | float) or isinstance(value, bool)):
        raise CommandError("bad-request", "The parameter 'seconds' must be a number.")
    return value


def _read_link(params: dict[str, Any]) -> tuple[str, str, bool]:
    both = params.get("both", True)
    if not isinstance(both, bool):
        raise CommandError("bad-request", "The parameter 'both' must be true or false.")
    return _read_string(params, "from"), _read_string(params, "to"), both
