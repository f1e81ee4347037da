"""Finds the client addresses of the servers in a configuration. Pure.

A configuration often has no client address (``server.1=host:2888:3888``), or has one for another network, such as that
of containers. The connect string has addresses that work here, but does not say which server is at which.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence

import msgspec

from zkbridge.model.observations import Where

Address = tuple[str, int]
Placed = dict[str, tuple[Address, Where]]

# What can be found at an address instead of a single server of the ensemble.
SEVERAL = -1
FOREIGN = -2


class Endpoint(msgspec.Struct, frozen=True):
    """A server in the configuration: its host for clients, its host for other servers, and its client port, if the
    configuration has one."""

    id: str
    host: str
    peer: str
    port: int | None
    voter: bool

    @property
    def mark(self) -> int:
        """The lowest byte of its id, which is also in the ids of the sessions that it opens."""
        return int(self.id) & 0xFF

    def strange(self, address: Address) -> bool:
        return address[0] not in (self.host, self.peer)

    def at(self, address: Address) -> bool:
        return self.port == address[1] and not self.strange(address)


def placed(servers: Sequence[Endpoint], connect: Sequence[Address], found: Mapping[Address, int]) -> Placed:
    """The address of each server by id, and how certain it is. ``found``: the `Endpoint.mark` that answered at each
    address, or `SEVERAL` or `FOREIGN`. An address that only the configuration names is a guess until it is found."""
    at: Placed = {}
    free = dict.fromkeys(connect)

    def put(server: Endpoint, address: Address, where: Where = "known") -> None:
        at[server.id] = (address, where)
        free.pop(address, None)

    marks = Counter(server.mark for server in servers)
    for server in servers:
        # By its own name rather than by one that may stand for several, such as that of a load balancer.
        for address in sorted((one for one, mark in found.items() if mark == server.mark), key=server.strange):
            if marks[server.mark] == 1 and server.id not in at:
                put(server, address)
    translated = any(
        server.port is not None and server.id in at and not server.at(at[server.id][0]) for server in servers
    )
    for server in _without(servers, at):
        for address in [one for one in free if server.at(one) and one not in found]:
            if server.id not in at:
                put(server, address)
    for server in _without(servers, at):
        alone = _alone(server, servers, connect) if server.port is None else None
        if alone is not None and alone in free and alone not in found:
            put(server, alone)
    rest, left = _without(servers, at), [one for one in free if one not in found]
    if len(rest) == len(left) == 1 and len(servers) == len(connect) and (rest[0].port is None or translated):
        put(rest[0], left[0])
    for server in _without(servers, at):
        guess = _guessed(server, servers, connect)
        if guess is not None and guess not in found:
            put(server, guess, "guess")
        else:
            put(server, (server.host, 0), "nowhere")
    return at


def _without(servers: Sequence[Endpoint], at: Placed) -> list[Endpoint]:
    return [server for server in servers if server.id not in at]


def _alone(server: Endpoint, servers: Sequence[Endpoint], connect: Sequence[Address]) -> Address | None:
    """The one address at its host, where it is the only server there."""
    names = {server.host, server.peer}
    there = [address for address in connect if address[0] in names]
    others = [one for one in servers if names & {one.host, one.peer}]
    return there[0] if len(there) == len(others) == 1 else None


def _guessed(server: Endpoint, servers: Sequence[Endpoint], connect: Sequence[Address]) -> Address | None:
    """What the configuration says, which holds elsewhere; or else the one port that all of the connect string shares,
    on a host that no other server has."""
    if server.port is not None:
        return server.host, server.port
    ports = {port for _, port in connect}
    if len(ports) == 1 and sum(one.host == server.host for one in servers) == 1:
        return server.host, ports.pop()
    return None
