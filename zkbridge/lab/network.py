"""The lab's network: the addresses of all processes, and the relay that is told about each change."""

from __future__ import annotations

import asyncio
import contextlib
import os
import socket
from collections.abc import Iterable, Mapping
from pathlib import Path

import msgspec

from zkbridge.lab.links import Door, LinkState, RelayPlan, node_address, node_door, server_doors
from zkbridge.lab.servers import EnsemblePlan, ServerPorts

START = 30.0
"""Seconds that the relay may take to start, on a machine that is busy."""

WITHIN = 3.0
"""Seconds that the relay may take. If it has just ended, it is started again in this time."""

PLAN, SOCKET, SEEN = "links.json", "relay.sock", "seen.sock"


class NoNetwork(Exception):
    """Raised if the relay cannot do something. The text says what."""


def possible() -> bool:
    """Whether processes can listen on any address in 127.0.0.0/8, as on Linux."""
    with socket.socket(socket.AF_INET) as probe, contextlib.suppress(OSError):
        probe.bind((node_address(1, 1), 0))
        return True
    return False


class Network:
    """``folder`` is for the plan, and ``sockets`` is for the relay's Unix socket. Call `begin` first."""

    def __init__(self, folder: Path, sockets: Path) -> None:
        self.plan, self.socket = folder / PLAN, sockets / SOCKET
        self.seen = sockets / SEEN
        """Where the relay tells what clients ask of the servers (`zkbridge.tracing.feed`)."""
        self.servers: dict[int, ServerPorts] = {}
        self.nodes: set[int] = set()
        self._states: Mapping[str, LinkState] = {}
        self._telling = asyncio.Lock()

    @property
    def names(self) -> list[str]:
        """The names of the servers in links."""
        return [f"server-{number}" for number in sorted(self.servers)]

    def begin(self, ensemble: EnsemblePlan) -> list[str]:
        """Write the first plan, and return the arguments for the relay."""
        self.servers = dict(enumerate(ensemble.ports, 1))
        self._write()
        return ["--plan", str(self.plan), "--socket", str(self.socket), "--seen", str(self.seen)]

    async def ready(self) -> None:
        """Wait until the relay listens."""
        await self._tell(START)

    async def add_server(self, number: int, ports: ServerPorts) -> None:
        """Add the addresses of a new server, before it is started. Raise `NoNetwork` if that is not possible."""
        self.servers[number] = ports
        await self._tell()

    async def remove_server(self, number: int) -> None:
        self.servers.pop(number, None)
        await self._tell()

    async def add_nodes(self, numbers: Iterable[int]) -> None:
        """Add the addresses of new nodes, before they are started. Raise `NoNetwork` if that is not possible. Then none
        of them is added, because one wrong address would break every later plan."""
        new = set(numbers) - self.nodes
        self.nodes |= new
        try:
            await self._tell()
        except NoNetwork:
            self.nodes -= new
            self._write()
            raise

    def forget_node(self, number: int) -> None:
        """Remove a node's addresses with the next plan. Its open connections stay as they are."""
        self.nodes.discard(number)

    async def tell(self) -> None:
        """Send the current plan to the relay. If it does not answer, it reads the plan later."""
        with contextlib.suppress(NoNetwork):
            await self._tell()

    async def set(self, states: Mapping[str, LinkState]) -> None:
        """Set the state of the links in ``states``; all others become normal. Raise `NoNetwork` if this is not
        certain."""
        self._states = dict(states)
        await self._tell()

    def hosts(self, node: int) -> str:
        """The connect string for a node."""
        servers = sorted(self.servers.items())
        return ",".join(f"{node_address(node, number)}:{ports.client}" for number, ports in servers)

    def _doors(self) -> tuple[Door, ...]:
        doors: list[Door] = []
        for target, ports in self.servers.items():
            for origin in self.servers if len(self.servers) > 1 else ():
                if origin != target:
                    doors += server_doors(origin, target, ports.quorum, ports.election)
            doors += [node_door(node, target, ports.client) for node in sorted(self.nodes)]
        return tuple(doors)

    def _write(self) -> None:
        draft = self.plan.with_suffix(".new")
        draft.write_bytes(msgspec.json.encode(RelayPlan(self._doors(), dict(self._states))))
        os.replace(draft, self.plan)

    async def _tell(self, within: float = WITHIN) -> None:
        """Write the plan, and tell the relay to read it. If the relay is not running, it reads the plan when it
        starts."""
        async with self._telling:
            self._write()
            try:
                async with asyncio.timeout(within):
                    answer = await self._ask()
            except TimeoutError:
                raise NoNetwork(f"The lab's relay did not respond within {within:g} s.") from None
        if answer["failures"]:
            raise NoNetwork(f"The lab's relay cannot listen: {'; '.join(answer['failures'][:3])}.")

    async def _ask(self) -> dict[str, list[str]]:
        while True:
            with contextlib.suppress(OSError, asyncio.IncompleteReadError, msgspec.DecodeError):
                reader, writer = await asyncio.open_unix_connection(str(self.socket))
                try:
                    writer.write(b"\n")
                    return msgspec.json.decode(await reader.readuntil(b"\n"), type=dict[str, list[str]])
                finally:
                    writer.close()
            await asyncio.sleep(0.02)
