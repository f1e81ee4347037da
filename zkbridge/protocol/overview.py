"""The responses of ``GET /api/overview`` and ``GET /api/clusters``, which the web process derives from topics."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Message, Ms
from zkbridge.protocol.ensemble import Quorum, Server
from zkbridge.protocol.events import Burst
from zkbridge.protocol.frames import ClusterCondition

ClusterHealth = Literal["healthy", "warning", "critical", "unknown"]


class ClusterProblem(Message, frozen=True):
    """Something that needs attention. ``subject`` is a server ID, an application's path or a finding's ID."""

    severity: Literal["critical", "warning"]
    kind: Literal["connection", "server", "application", "finding", "alert"]
    subject: str
    message: str


class KeyMetrics(Message, frozen=True):
    """Current values. Unknown ones are omitted. ``sessions`` is a lower bound if ``sessions_incomplete`` is set."""

    latency_ms: float | None = None
    writes_per_second: float | None = None
    sessions: int | None = None
    sessions_incomplete: bool = False
    ephemerals: int | None = None
    znodes: int | None = None
    data_size_bytes: int | None = None


class ClusterStatus(Message, frozen=True):
    """The health of a cluster, and its problems, the most severe first."""

    name: str
    title: str
    label: str
    health: ClusterHealth
    connection: ClusterCondition
    problems: list[ClusterProblem]
    metrics: KeyMetrics
    quorum: Quorum | None = None
    application_count: int | None = None
    unknown_application_count: int = 0


class ClusterList(Message, frozen=True):
    clusters: list[ClusterStatus]


class RecentEvent(Message, frozen=True):
    at: Ms
    message: str


class ClusterOverview(Message, frozen=True):
    """The content of the Overview page. Events and bursts are sorted newest first."""

    cluster: ClusterStatus
    servers: list[Server]
    events: list[RecentEvent]
    bursts: list[Burst]
