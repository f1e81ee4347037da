"""Topic ``tracing``: clients that connect through Zooscope, and how each takes part in elections."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Hex, Message, Ms, Path

Verdict = Literal["right", "wrong", "unknown"]
"""``unknown``: the facts carry no verdict."""


class ClientStep(Message, frozen=True):
    """A request that a client sent, or an event that it received."""

    at: Ms
    operation: str
    """'create', 'exists', 'getData' …, 'event: NodeDeleted' …, 'connected' or 'connection lost'."""
    path: Path = ""
    watch: bool = False
    """Whether it asked to be told of the next change."""
    error: str = ""
    """Why it was refused."""


class TracedClient(Message, frozen=True):
    session: Hex
    """'' where the client cannot be read."""
    znodes: list[Path]
    """Its ephemeral znodes, and persistent ones with which it takes part in an election."""
    watches: list[Path]
    """Znodes of which a change would wake it, 100 at the most."""
    verdict: Verdict
    message: str
    """The verdict in words."""
    children: list[Path] = []
    """Those of ``watches`` of which each new or deleted child wakes it."""
    name: str = ""
    """What pages call it; '' where nothing names it."""
    address: str = ""
    """host:port that it connects from."""
    since: Ms = 0
    """When it first connected."""
    timeout: int = 0
    """Of its session, ms."""
    disconnected_at: Ms | None = None
    """When its connection ended."""
    ended: bool = False
    """Whether its session has ended."""
    group: Path = ""
    """The election that the verdict is about."""
    position: int | None = None
    """There; 1 leads."""
    judged_at: Ms = 0
    """When it did the last thing in that election that the verdict counts."""
    steps: list[ClientStep] = []
    """What it did last, the oldest first."""


class Tracing(Message, frozen=True):
    address: str
    """Where clients connect, as a connect string; '' where Zooscope offers no address."""
    clients: list[TracedClient]
    """The latest first, and 200 at the most."""
    omitted_count: int = 0
    """Clients that are left out."""
