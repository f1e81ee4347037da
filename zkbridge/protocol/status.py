"""Topic ``status``: how far what is shown can be believed."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol import COMMAND
from zkbridge.protocol.base import Hex, Message, Ms, Problem

State = Literal["connecting", "live", "catching-up", "stale", "read-only", "no-quorum"]
"""'live': what is shown is no more than a second old. 'catching-up': it is, though the connection stands."""

CURRENT: frozenset[str] = frozenset({"live", "read-only"})
"""States in which the tree is as the server has it."""

SERVED = CURRENT | {"catching-up"}
"""States in which a server answers, and a whole tree of it is shown."""

REWOUND: frozenset[str] = frozenset({"restored", "moved-backwards"})
"""Codes of problems that ``ensemble.accept`` ends: the ensemble has lost changes that were shown."""

ACCEPT = f"If this was intended, accept the current state in the dashboard or with '{COMMAND} accept'."
"""The hint of these."""

SEPARATE_INSTALLATIONS_HINT = (
    "Clients that use the same addresses see different data on different connections. Give the servers the same "
    "server.N lines in zoo.cfg, or configure each installation as its own cluster and restart Zooscope."
)


class Overhead(Message, frozen=True):
    """What the bridge's session asks of the ensemble, and what its self-check found."""

    watches: int = 0
    """Watches that it has set: one for the whole tree, and a second one if there is a chroot."""
    requests: float = 0.0
    """Requests a second, with pings."""
    received_bytes: int = 0
    """Bytes received a second."""
    checked: int = 0
    """Znodes that Zooscope has read again and compared with its tree since it started."""
    mismatches: int = 0
    """Znodes that were wrong in the tree and were corrected at once. More than 0 means a bug."""
    last_mismatch_at: Ms | None = None
    """When the last of them was found."""


class Status(Message, frozen=True):
    """``since`` is when ``state`` began; for ``stale`` and ``catching-up`` also how old the tree is."""

    state: State
    since: Ms
    cluster: str
    epoch: int
    lab: bool = False
    chroot: str = ""
    """The chroot of the connect string. All paths are relative to it."""
    zxid: Hex = ""
    """The highest zxid in this epoch."""
    server: str = ""
    """host:port of the server to which Zooscope is connected."""
    session: Hex = ""
    timeout: int = 0
    """The negotiated timeout of this session, in ms."""
    znodes: int = 0
    rate: float = 0.0
    """Changes in the last second."""
    rates: list[int] = []
    """Changes in each of the last 60 seconds, oldest first; empty if there were none."""
    read: int = 0
    """Znodes read so far, while Zooscope reads the tree."""
    transactions: bool = False
    """Whether the leader tells Zooscope every transaction. Otherwise watches tell which znodes have changed."""
    overhead: Overhead | None = None
    """What Zooscope costs the ensemble, over the last second."""
    problem: Problem | None = None
