"""The network between a lab's processes as plain values: addresses, and the state of each link.

On Linux, a process can listen on any address in 127.0.0.0/8. So each process reaches each server at an address that
only these two use. There the relay (`zkbridge.lab.relay`) listens on the server's ports. The server itself listens on
127.0.0.1. The configuration of the servers has names instead of addresses. So it is the same for all, and each server
has its own table of names.
"""

from __future__ import annotations

from typing import Literal

import msgspec

HOST = "127.0.0.1"
HIGHEST_SERVER = 60
"""The highest number of a server. Numbers are not used again, and the addresses end at 127.199."""
MOST_NODE_NUMBERS = 55 * 250
"""Nodes that can have addresses of their own: 127.200.1.x to 127.254.250.x."""

MOST = {"latency": 60_000, "jitter": 60_000, "rate": 1_000_000, "loss": 90}
"""The highest values for a slow link, in the units of `LinkState`."""


class LinkState(msgspec.Struct, frozen=True, omit_defaults=True):
    """What happens to bytes that go one way. By default the link is normal."""

    cut: bool = False
    """Nothing arrives. Data and new connections wait."""
    latency: float = 0
    """ms that everything is delayed."""
    jitter: float = 0
    """ms by which the delay varies, up and down."""
    rate: float = 0
    """Kilobytes a second; 0 for no limit."""
    loss: float = 0
    """Percent of the data that must be sent again."""

    @property
    def delays(self) -> bool:
        return bool(self.latency or self.jitter or self.rate or self.loss)

    @property
    def is_open(self) -> bool:
        return not self.cut and not self.delays


OPEN = LinkState()


class Door(msgspec.Struct, frozen=True):
    """The address at which the relay listens for ``origin``, for connections to port ``port`` of ``target``."""

    origin: str
    """'server-2', 'node-11'."""
    target: str
    """'server-1'."""
    address: str
    port: int
    use: Literal["client", "quorum", "election"]
    back: str = ""
    """For elections: the address at which ``target`` can reach ``origin``."""


class RelayPlan(msgspec.Struct, frozen=True):
    """Everything that the relay knows. ``states`` has the links that are not normal, by `way`."""

    doors: tuple[Door, ...] = ()
    states: dict[str, LinkState] = {}


def way(origin: str, target: str) -> str:
    """The key for one direction of a link."""
    return f"{origin}>{target}"


def peer_address(origin: int, target: int) -> str:
    """The address at which server ``origin`` reaches server ``target``."""
    return f"127.{100 + origin}.{target}.1"


def node_address(node: int, server: int) -> str:
    """The address at which node ``node`` (from 1) reaches server ``server``."""
    if not 1 <= node <= MOST_NODE_NUMBERS:
        raise ValueError(f"node {node}: no loopback address is available; the limit is {MOST_NODE_NUMBERS} nodes")
    return f"127.{200 + (node - 1) // 250}.{(node - 1) % 250 + 1}.{server}"


def number_of(name: str) -> int:
    """3 of 'node-3' and of 'server-3'."""
    return int(name.rpartition("-")[2])


def server_doors(origin: int, target: int, quorum: int, election: int) -> tuple[Door, Door]:
    """The addresses at which server ``origin`` reaches the ports of server ``target``."""
    names, address = (f"server-{origin}", f"server-{target}"), peer_address(origin, target)
    return (
        Door(*names, address, quorum, "quorum"),
        Door(*names, address, election, "election", peer_address(target, origin)),
    )


def node_door(node: int, server: int, port: int) -> Door:
    return Door(f"node-{node}", f"server-{server}", node_address(node, server), port, "client")


def names_file(server: int) -> str:
    """The table of names for the Java process of ``server`` (``jdk.net.hosts.file``), with all servers that the lab can
    ever have. Java then asks nobody else for names, so the machine's own name is there too."""
    lines = [f"{HOST} localhost server-{server}"]
    others = (other for other in range(1, HIGHEST_SERVER + 1) if other != server)
    lines += [f"{peer_address(server, other)} server-{other}" for other in others]
    return "".join(f"{line}\n" for line in lines)
