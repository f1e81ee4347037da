"""The programs of a lab's nodes: their names, their servers, and how many can run."""

from __future__ import annotations

from collections.abc import Callable

import msgspec

from zkbridge.lab.links import parse_process_number
from zkbridge.lab.network import Network
from zkbridge.lab.variants import CHAIN, VARIANTS
from zkbridge.launcher.supervisor import Program
from zkbridge.protocol.base import CommandError

HOSTS = "--zookeeper"
"""The option with the connect string."""


class NodeMaker:
    """Makes the programs of new nodes. Their ids count up from node-1 and are never used again. ``template`` has
    neither a name nor a connect string. If the lab has no network, the connect string is ``hosts``."""

    def __init__(self, template: Program, most: int, hosts: Callable[[], str]) -> None:
        self._template = template
        self.most = most
        self._hosts = hosts
        self._last = 0

    def next(self, running: int, count: int, network: Network | None, variant: str = CHAIN.name) -> list[Program]:
        """The next ``count`` programs, while ``running`` nodes are running. Raise `CommandError` if that would be too
        many."""
        if variant not in VARIANTS:
            known = ", ".join(VARIANTS)
            raise CommandError("bad-request", f"Unknown node variant {variant[:40]!r}.", f"Available: {known}.")
        own, group = ([], "") if variant == CHAIN.name else (["--variant", variant], VARIANTS[variant].election)
        self._check(running, count)
        programs = []
        for _ in range(count):
            self._last += 1
            name = f"node-{self._last}"
            command = [*self._template.command, HOSTS, self._hosts_of(self._last, network), "--name", name, *own]
            log = self._template.log / f"{name}.log"
            programs.append(msgspec.structs.replace(self._template, name=name, command=command, log=log, group=group))
        return programs

    def again(self, program: Program, running: int, network: Network | None) -> Program:
        """``program`` of a node that has ended, with the current servers. Raises like `next`."""
        self._check(running, 1)
        at = program.command.index(HOSTS) + 1
        hosts = self._hosts_of(parse_process_number(program.name), network)
        return msgspec.structs.replace(program, command=[*program.command[:at], hosts, *program.command[at + 1 :]])

    def _check(self, running: int, count: int) -> None:
        room = self.most - running
        if count > room:
            hint = "Stop one first." if room <= 0 else f"Add at most {room}, or stop some first."
            raise CommandError("too-many", f"{running} nodes are running, and the limit is {self.most}.", hint)

    def _hosts_of(self, number: int, network: Network | None) -> str:
        return network.hosts(number) if network is not None else self._hosts()
