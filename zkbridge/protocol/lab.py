"""Topic ``lab``: what is broken in a lab, and what its processes use."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Message, Ms

FaultKind = Literal[
    "link.cut",
    "link.slow",
    "node.pause",
    "server.pause",
    "server.stop",
    "server.kill",
    "server.exit",
]


class Fault(Message, frozen=True):
    """Something that was broken and not put right yet."""

    id: str
    kind: FaultKind
    """What was done. ``server.exit``: a server ended by itself, or from outside Zooscope."""
    subject: str
    """``node-3`` or ``server-1``. For a link: one end, which can be ``ensemble``."""
    since: Ms
    undo: str
    """The method that repairs it."""
    to: str = ""
    """The other end of a link."""
    both: bool = True
    """For a link: both ways, or only from ``subject`` to ``to``."""
    until: Ms | None = None
    """When the lab repairs it by itself."""
    user: str = ""
    """Who did it."""
    message: str = ""
    """How slow a link is: '+200 ms ± 50, 64 kB/s, 10% loss'"""


class Link(Message, frozen=True):
    """One direction of a link that is not open."""

    origin: str
    to: str
    state: Literal["cut", "slow"]
    message: str = ""
    """How slow it is."""


class Process(Message, frozen=True):
    """What a process takes of the machine."""

    memory: int
    """Its memory in bytes."""
    cpu: float = 0.0
    """Its share of one core."""


class EndedNode(Message, frozen=True):
    """A node whose process has ended; `node.start` starts it again once its znodes are gone."""

    at: Ms
    reason: str
    """Such as 'kill -9', 'stopped', 'exit code 1'"""


class Machine(Message, frozen=True):
    total: int
    """Memory in bytes."""
    free: int
    """Memory that processes can still get, in bytes."""
    cores: int


class Lab(Message, frozen=True):
    faults: dict[str, Fault]
    """What is broken now, by id, oldest first."""
    links: dict[str, Link]
    """Links that do not work normally, by direction, such as ``node-3>server-1``."""
    processes: dict[str, Process]
    """The running processes, by name; measured every 2 s."""
    nodes: int = 0
    """How many nodes run."""
    max_nodes: int = 0
    """How many can run."""
    network: bool = False
    """Whether links can be cut and slowed down. Not every system can do this."""
    machine: Machine | None = None
    ended: dict[str, EndedNode] = {}
    """Nodes that have ended and were neither started again nor dismissed, by name; at most 40. ``lab.heal`` does not
    start them."""
    quorum_warnings: dict[str, str] = {}
    """Links between servers that cannot be cut without losing the quorum, and why. Keys are as in ``links``, and the
    second end can be ``ensemble``."""
