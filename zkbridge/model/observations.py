"""Plain values with what was observed, from the rooms with I/O for the pure rooms. Pure.

Session ids and zxids are Python ints here, like ZooKeeper's signed 64-bit numbers. Only messages have them as text
(`hexadecimal`).
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Literal

import msgspec

from zkbridge.protocol.base import Ms, Problem
from zkbridge.protocol.ensemble import MissingMetrics
from zkbridge.protocol.status import SERVED_STATES

_HEXADECIMAL = re.compile(r"0x[0-9a-fA-F]{1,16}")


def hexadecimal(number: int) -> str:
    """A 64-bit number as in messages: '0x…', with the two's complement for negative numbers."""
    return f"0x{number & 0xFFFFFFFFFFFFFFFF:x}"


def signed(text: str) -> int:
    """The reverse of `hexadecimal`, as a signed 64-bit number; 0 if the text is not valid."""
    if not _HEXADECIMAL.fullmatch(text):
        return 0
    number = int(text, 16)
    return number - (1 << 64) if number >> 63 else number


def spell_address(host: str, port: int) -> str:
    """host:port for a connect string. An IPv6 address gets brackets."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


class SessionFacts(msgspec.Struct, frozen=True):
    """The state of the bridge's own session. ``epoch`` rises with each connection. ``state``: 'connecting' until the
    first tree is complete; 'live' if the tree is up to date; 'catching-up' if there is a connection but the tree is
    behind; 'stale' without a connection; 'read-only' on a server that has no quorum but allows reads. (The probes
    decide whether there is a quorum.)"""

    state: Literal["connecting", "live", "catching-up", "stale", "read-only"]
    since: Ms
    epoch: int = 0
    zxid: int = 0
    server: str = ""
    session: int = 0
    timeout: int = 0
    read: int = 0
    problem: Problem | None = None
    transactions: bool = False
    """Whether the tree follows the leader's transactions. Otherwise watches tell what has changed."""

    @property
    def served(self) -> bool:
        """Whether a server answers and a complete tree is shown."""
        return self.state in SERVED_STATES


class Costs(msgspec.Struct, frozen=True):
    """What the bridge's session has cost the ensemble so far, and the results of the self-check."""

    watches: int = 0
    """Watches that are set now."""
    requests: int = 0
    """Requests sent, with pings."""
    received: int = 0
    """Bytes."""
    checked: int = 0
    """Znodes that the self-check compared."""
    mismatches: int = 0
    """Of these, the ones that the tree had wrong. They were put right at once."""
    last_mismatch: Ms | None = None
    """When the last of them was found."""


Where = Literal["known", "guess", "nowhere"]
"""How certain a member's address is. 'known': it was given, or the server answered there. 'guess': it may answer there,
so a missing answer means nothing. 'nowhere': there is no address, so the server cannot be asked."""


class Member(msgspec.Struct, frozen=True):
    """A server from ``/zookeeper/config``, or from the connect string until the configuration is known."""

    id: str
    host: str
    port: int
    voter: bool = True
    admin_port: int | None = None
    """The port of its AdminServer, if known from the lab or the configuration."""
    group: str = ""
    """Of a hierarchical quorum, where the ensemble has one."""
    weight: int = 1
    """In its group."""
    where: Where = "known"
    named: bool = True
    """False until the configuration was read. Until then its address is used as id, and the id will change."""

    @property
    def address(self) -> str:
        return spell_address(self.host, self.port)


class SessionSeen(msgspec.Struct, frozen=True):
    """A client connection from a server's list (AdminServer ``connections``)."""

    session: int
    client: str
    timeout: int = 0
    heard: Ms | None = None
    requests: int | None = None
    """How many it has sent on this connection, with heartbeats."""


class Probe(msgspec.Struct, frozen=True):
    """The answer of one server at ``at``. ``mode`` is '' if there was none."""

    member: Member
    at: Ms
    mode: Literal["", "leader", "follower", "observer", "standalone", "read-only", "looking", "mute"] = ""
    """'looking': it answers, but does not serve requests. 'mute': it is up, but says nothing else."""
    reason: str = ""
    """Why ``mode`` is '' or 'mute', or came from another source than ``srvr``."""
    version: str = ""
    zxid: int | None = None
    latency: float | None = None
    connections: int | None = None
    outstanding: int | None = None
    znodes: int | None = None
    sessions: tuple[SessionSeen, ...] | None = None
    """None if neither AdminServer nor `cons` tells of them."""
    expiries: dict[int, Ms] | None = None
    """When sessions expire unless they are heard, by session id. Only the ensemble's leader reports this."""
    missing: str = ""
    """What it does not report, and the setting that would help."""
    latency_min: float | None = None
    latency_max: float | None = None
    at_limit: bool = False
    """Without a mode: it resets each connection at once, as a running server does at ``maxClientCnxns``."""
    late: bool = False
    """Without a mode: it did not answer in time, or could not be reached, so it may serve others."""


class ListedWatches(msgspec.Struct, frozen=True):
    """The watches of clients, from the last lists of the servers."""

    at: Ms = 0
    zxid: int = 0
    """The highest known zxid before the servers were asked. If a znode changed later, its watches may have fired."""
    lists: tuple[Mapping[str, Collection[int]], ...] = ()
    """For each server that answered: the sessions that watch a znode, by its full path."""
    chroot: str = ""

    def watchers(self, path: str) -> set[int]:
        """The sessions that watch the znode at ``path``, which begins at the chroot."""
        return {session for listed in self.lists for session in listed.get(self.chroot + path, ())}


class Tally(msgspec.Struct, frozen=True):
    """How often a server measured something, and the sum in ms, since its process started."""

    count: int
    total: float


class SessionCounters(msgspec.Struct, frozen=True):
    """The session metrics of one server. ``opened`` and ``closed`` are cumulative; the counts are current values."""

    is_leader: bool
    """Whether it is the leader or a standalone server."""
    opened: int
    """Requests for a new session on this server. Reconnects and four-letter words are not included."""
    closed: int
    """Global sessions of the whole ensemble that were closed or expired. Only the leader counts them."""
    global_count: int
    local_count: int


class Details(msgspec.Struct, frozen=True):
    """What a server reports besides ``srvr``. None: it does not report this."""

    server: str
    at: Ms
    source: Literal["", "mntr", "AdminServer"] = ""
    watches: int | None = None
    ephemerals: int | None = None
    data_size: int | None = None
    """Bytes of data and paths, approximately."""
    serving: Ms | None = None
    """Since when it serves in its role."""
    open_files: int | None = None
    max_files: int | None = None
    followers: int | None = None
    """Of the leader: voters that follow it, in sync."""
    observers: int | None = None
    leading: Ms | None = None
    """Of the leader: since when it leads."""
    elections: Tally | None = None
    """The number of elections in which it took part."""
    outages: Tally | None = None
    """For the leader: how often it ended a time without a leader."""
    requests: Tally | None = None
    """The number of requests since its process started or its counters were reset, with their latencies in ms."""
    snapshot_zxid: int | None = None
    snapshot_at: Ms | None = None
    """By the server's own clock."""
    lacks: tuple[MissingMetrics, ...] = ()
    session_counters: SessionCounters | None = None


class LabFacts(msgspec.Struct, frozen=True):
    """The fixed facts about a lab."""

    tick: int
    """tickTime of its servers, ms."""
    election: str = "/election"
    registry: str = "/service_registry"
    most: int = 0
    """Nodes that may run at a time."""
    network: bool = False
    """Whether its links can be cut."""


class Usage(msgspec.Struct, frozen=True):
    """Memory and processor time of the lab's processes."""

    processes: dict[str, tuple[int, float]]
    """By name: bytes of memory, and share of a core."""
    total: int
    """Bytes of memory."""
    free: int
    cores: int


EventKind = Literal["created", "deleted", "data", "children"]


class WatchEvent(msgspec.Struct, frozen=True):
    """A watch event. ``zxid`` is 0 if the server did not send it."""

    kind: EventKind
    path: str
    at: Ms
    zxid: int = 0
