"""The ``lab`` topic: injected faults, and the resource usage of the lab's processes."""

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
    """An active fault."""

    id: str
    kind: FaultKind
    """The action that caused it. ``server.exit`` means that a server exited without an action in Zooscope."""
    subject: str
    """A process, such as ``node-3`` or ``server-1``. For a link, one of its ends, which can be ``ensemble``."""
    since: Ms
    undo: str
    """The command that reverts it."""
    to: str = ""
    """The other end of a link."""
    both: bool = True
    """For a link: whether both directions are affected, or only the one from ``subject`` to ``to``."""
    until: Ms | None = None
    """When the lab reverts it automatically."""
    user: str = ""
    """The user who injected it."""
    message: str = ""
    """The settings of a slow link, such as "+200 ms ± 50, 64 kB/s, 10% loss"."""


class Link(Message, frozen=True):
    """One direction of a faulty link."""

    origin: str
    to: str
    state: Literal["cut", "slow"]
    message: str = ""
    """The settings of a slow link."""


class Process(Message, frozen=True):
    """The resource usage of a process."""

    memory: int
    """Memory in bytes."""
    cpu: float = 0.0
    """CPU usage as a fraction of one core."""


class EndedNode(Message, frozen=True):
    """A node whose process has exited. ``node.start`` restarts it once its znodes are deleted."""

    at: Ms
    reason: str
    """Such as "kill -9", "stopped" or "exit code 1"."""


class Machine(Message, frozen=True):
    total: int
    """Memory in bytes."""
    free: int
    """Available memory in bytes."""
    cores: int


class Lab(Message, frozen=True):
    faults: dict[str, Fault]
    """Active faults by ID, oldest first."""
    links: dict[str, Link]
    """Faulty links by direction, such as ``node-3>server-1``."""
    processes: dict[str, Process]
    """The running processes by name, measured every 2 s."""
    nodes: int = 0
    """The number of running nodes."""
    max_nodes: int = 0
    network: bool = False
    """Whether this operating system supports network fault injection."""
    machine: Machine | None = None
    ended: dict[str, EndedNode] = {}
    """Up to 40 exited nodes, by name, that were neither restarted nor dismissed. ``lab.heal`` does not start them."""
    quorum_warnings: dict[str, str] = {}
    """A warning for each link between servers whose partition would lose the quorum. The keys are as in ``links``, and
    the second end can be ``ensemble``.
    """
