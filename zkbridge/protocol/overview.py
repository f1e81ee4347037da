"""The response types of ``GET /api/overview`` and ``GET /api/clusters``.

The web process builds these responses from the topics that browsers subscribe to.
"""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Message, Ms
from zkbridge.protocol.ensemble import Quorum, Server
from zkbridge.protocol.frames import ClusterCondition
from zkbridge.protocol.narrative import Burst

ClusterHealth = Literal["healthy", "warning", "critical", "unknown"]


class ClusterProblem(Message, frozen=True):
    """Something that needs attention. ``subject`` is a server ID, an application's path or a finding's ID."""

    severity: Literal["critical", "warning"]
    kind: Literal["connection", "server", "application", "finding", "alert"]
    subject: str
    message: str


class KeyMetrics(Message, frozen=True):
    """The current values of a cluster's main metrics.

    Unknown values are omitted. If ``sessions_incomplete`` is set, ``sessions`` is a lower bound.
    """

    latency_ms: float | None = None
    writes_per_second: float | None = None
    sessions: int | None = None
    sessions_incomplete: bool = False
    ephemerals: int | None = None
    znodes: int | None = None
    data_size_bytes: int | None = None


class ClusterStatus(Message, frozen=True):
    """The health and problems of a cluster. The most severe problems are listed first."""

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
    """The content of the Overview page. Events and bursts of znode changes are sorted newest first."""

    cluster: ClusterStatus
    servers: list[Server]
    events: list[RecentEvent]
    bursts: list[Burst]
