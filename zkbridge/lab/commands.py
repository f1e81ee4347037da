"""The commands that other processes can send to the supervisor with `zkbridge.lab.client.LabClient`."""

from __future__ import annotations

import contextlib
import signal
from collections.abc import Awaitable, Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any

import msgspec

from zkbridge.lab.links import LinkState, number_of
from zkbridge.lab.network import NoNetwork
from zkbridge.lab.servers import LabServers
from zkbridge.lab.variants import CHAIN
from zkbridge.protocol.base import CommandError

if TYPE_CHECKING:
    from zkbridge.lab.supervisor import LabSupervisor


class ServerEnrolment:
    """Adds, removes and wipes the servers of a lab: their files, their processes and their links.

    It does not change who belongs to the ensemble.
    """

    def __init__(self, supervisor: LabSupervisor) -> None:
        self._supervisor = supervisor

    async def add(self, role: str, members: Iterable[str]) -> dict[str, str]:
        """Start one more server, which knows ``members`` and follows them. It does not become a member."""
        lab, lab_servers = self._supervisor, self._lab_servers()
        number, spec = lab_servers.add(role, members)
        name = f"server-{number}"
        try:
            if lab.network is not None:
                await lab.network.add_server(number, lab_servers.ensemble.ports[number - 1])
                await lab.faults.joined()
            lab.launch(lab_servers.program(number))
        except NoNetwork as error:
            await self._drop(name)
            raise CommandError("failed", f"{error} No server was started.", "See relay.log.") from None
        except CommandError:
            await self._drop(name)
            raise
        return {"name": name, "spec": spec}

    async def remove(self, name: str) -> str:
        """End a server's process, and delete its files."""
        self._lab_servers()
        self._check(name)
        with self._held(name):
            await self._supervisor.end(name)
            self._supervisor.forget(name)
            await self._drop(name)
        return name

    async def wipe(self, name: str) -> str:
        """Delete the data of a server, and start it again."""
        lab, lab_servers = self._supervisor, self._lab_servers()
        self._check(name)
        with self._held(name):
            await lab.end(name)
            lab_servers.wipe(number_of(name))
            lab.restart(name)
        return name

    @contextlib.contextmanager
    def _held(self, name: str) -> Iterator[None]:
        """During this, nobody else starts the server: no fault whose time is up, and nobody who repairs everything."""
        held = self._supervisor.held
        if name in held:
            raise CommandError("invalid-state", f"{name} is being wiped or removed.", "Try again in a moment.")
        held.add(name)
        try:
            yield
        finally:
            held.discard(name)

    async def _drop(self, name: str) -> None:
        lab = self._supervisor
        lab.faults.left(name)
        self._lab_servers().drop(number_of(name))
        if lab.network is not None:
            try:
                await lab.network.remove_server(number_of(name))
            except NoNetwork:
                # The relay reads its plan when it is started again.
                return

    def _check(self, name: str) -> None:
        if self._supervisor.find(name).kind != "server":
            raise CommandError("no-such-server", f"{name} is not a server.")

    def _lab_servers(self) -> LabServers:
        if self._supervisor.servers is None:
            raise CommandError("no-lab", "This supervisor has no servers.")
        return self._supervisor.servers


if TYPE_CHECKING:
    from zkbridge.lab.supervisor import LabSupervisor

SIGNALS = ("TERM", "KILL", "STOP", "CONT")

Command = Callable[[dict[str, Any]], Awaitable[dict[str, Any]]]


class Commands:
    """``known``: functions by method. Each gets the parameters and returns what was done, or raises `CommandError`."""

    def __init__(self, supervisor: LabSupervisor) -> None:
        self._supervisor, self._enrolment = supervisor, ServerEnrolment(supervisor)
        self.known: dict[str, Command] = {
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

    async def do(self, method: str, params: dict[str, Any]) -> dict[str, Any]:
        """What was done, or {'problem': …}."""
        try:
            if method not in self.known:
                raise CommandError("no-such-method", f"Unknown supervisor method {method[:40]!r}.")
            return await self.known[method](params)
        except CommandError as refused:
            return {"problem": msgspec.to_builtins(refused.problem)}

    async def _add_nodes(self, params: dict[str, Any]) -> dict[str, Any]:
        variant = _text(params, "variant") or CHAIN.name
        return {"names": await self._supervisor.add_nodes(_number(params, "count", 1), variant)}

    async def _start_server(self, params: dict[str, Any]) -> dict[str, Any]:
        return {"name": await self._supervisor.start_server(_text(params, "name"))}

    async def _start_node(self, params: dict[str, Any]) -> dict[str, Any]:
        return {"name": await self._supervisor.start_node(_text(params, "name"))}

    async def _add_server(self, params: dict[str, Any]) -> dict[str, Any]:
        members = params.get("members", [])
        if not isinstance(members, list) or not all(isinstance(line, str) for line in members):
            raise CommandError("bad-request", "The parameter 'members' must be a list of strings.")
        return dict(await self._enrolment.add(_text(params, "role"), members))

    async def _remove_server(self, params: dict[str, Any]) -> dict[str, Any]:
        return {"name": await self._enrolment.remove(_text(params, "name"))}

    async def _wipe_server(self, params: dict[str, Any]) -> dict[str, Any]:
        return {"name": await self._enrolment.wipe(_text(params, "name"))}

    async def _signal(self, params: dict[str, Any]) -> dict[str, Any]:
        name, number = _text(params, "name"), _text(params, "signal")
        if number not in SIGNALS:
            raise CommandError("bad-request", f"Unsupported signal {number[:40]!r}.")
        lab, seconds, by = self._supervisor, _seconds(params), _text(params, "by")
        program = lab.find(name)
        if number == "CONT":
            lab.faults.resumed(name, by)
        elif number == "STOP" and lab.is_running(name):
            # Record the pause with its time limit first. So no process can stay paused for ever.
            lab.faults.paused(name, seconds, by)
        elif program.kind == "server" and lab.is_running(name):
            lab.faults.ended(name, "server.kill" if number == "KILL" else "server.stop", seconds, by)
        return {"pid": lab.signal(name, signal.Signals[f"SIG{number}"])}

    async def _cut(self, params: dict[str, Any]) -> dict[str, Any]:
        faults = self._supervisor.faults
        return {"fault": await faults.cut(*_link(params), _seconds(params), _text(params, "by"))}

    async def _slow(self, params: dict[str, Any]) -> dict[str, Any]:
        try:
            how = msgspec.convert(params.get("how", {}), LinkState)
        except msgspec.ValidationError as error:
            raise CommandError("bad-request", f"Invalid settings for a slow link: {error}.") from None
        faults = self._supervisor.faults
        return {"fault": await faults.slow(*_link(params), _seconds(params), _text(params, "by"), how)}

    async def _heal(self, params: dict[str, Any]) -> dict[str, Any]:
        await self._supervisor.faults.heal(*_link(params), _text(params, "by"))
        return {}

    async def _heal_all(self, params: dict[str, Any]) -> dict[str, Any]:
        return dict(await self._supervisor.faults.heal_all(_text(params, "by")))


def _text(params: dict[str, Any], key: str) -> str:
    value = params.get(key, "")
    if not isinstance(value, str):
        raise CommandError("bad-request", f"The parameter {key!r} must be a string.")
    return value


def _number(params: dict[str, Any], key: str, default: int) -> int:
    value = params.get(key, default)
    if not isinstance(value, int) or isinstance(value, bool) or value < 1:
        raise CommandError("bad-request", f"The parameter {key!r} must be a positive integer.")
    return value


def _seconds(params: dict[str, Any]) -> float | None:
    value = params.get("seconds")
    if value is not None and (not isinstance(value, int | float) or isinstance(value, bool)):
        raise CommandError("bad-request", "The parameter 'seconds' must be a number.")
    return value


def _link(params: dict[str, Any]) -> tuple[str, str, bool]:
    both = params.get("both", True)
    if not isinstance(both, bool):
        raise CommandError("bad-request", "The parameter 'both' must be true or false.")
    return _text(params, "from"), _text(params, "to"), both
