"""Topics ``summary`` and ``timeline``: what happened, told and drawn. Both come from one chronicle."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Hex, Message, Ms, Path, Sources

MarkOn = Literal["node", "server", "znode", "session", "storage"]


class Part(Message, frozen=True):
    """A run of the sentence. ``numeral`` parts are drawn as the disc that recurs on the figure."""

    text: str
    kind: Literal["text", "node", "server", "system", "znode", "numeral"] = "text"
    ref: str = ""
    """The id of the node or server, or the path of the system or znode."""


class Mark(Message, frozen=True):
    """Where a numeral stands. ``event`` is its place on the timeline."""

    n: int
    at: Ms
    on: MarkOn
    ref: str
    event: str = ""
    path: Path = ""
    """The znode whose row in the tree shows it."""
    label: str = ""
    """In words: 'session expired'"""
    also: list[str] = []
    """Ids of further nodes or servers to which the same happened. The numeral stands at each of them."""


class SummaryEntry(Message, frozen=True):
    """One happening. ``open`` while more of it is expected (a session that is dying)."""

    id: str
    at: Ms
    parts: list[Part]
    marks: list[Mark] = []
    open: bool = False
    end: Ms | None = None
    sources: Sources | None = None


class Summary(Message, frozen=True):
    """``order`` holds the ids of ``entries``, oldest first; the last 50. The headline is last: that there is no
    quorum, that a system has no leader, or else the worst of what happened at the same time."""

    entries: dict[str, SummaryEntry]
    order: list[str]


MomentKind = Literal[
    "session",
    "created",
    "deleted",
    "data",
    "watch",
    "leads",
    "acknowledged",
    "expired",
    "started",
    "stopped",
    "killed",
    "exited",
    "paused",
    "resumed",
    "suspended",
    "reconnected",
    "cut",
    "healed",
    "looking",
    "leading",
    "following",
    "down",
    "gap",
    "other",
]


class TimelineEvent(Message, frozen=True):
    """A point on a lane. ``delta`` is ms since the cause that ``cause`` names, or since the burst began."""

    id: str
    lane: str
    at: Ms
    kind: MomentKind
    label: str
    zxid: Hex = ""
    delta: float | None = None
    cause: str = ""
    """The id of the moment that caused it."""
    path: Path = ""
    short_label: str = ""
    """A shorter form of ``label``, if there is one."""
    sources: Sources | None = None


SpanKind = Literal["alive", "leading", "silent", "paused", "gap", "down"]


class Span(Message, frozen=True):
    """A stretch of a lane; without ``end`` it goes on."""

    id: str
    lane: str
    start: Ms
    kind: SpanKind
    end: Ms | None = None


class Lane(Message, frozen=True):
    id: str
    """The id of a node, ``ensemble`` or ``znodes``."""
    name: str
    sources: Sources | None = None


class Timeline(Message, frozen=True):
    """The last ten minutes, at most 600 moments; what was cut is counted in ``omitted_count``."""

    lanes: list[Lane]
    events: dict[str, TimelineEvent]
    spans: dict[str, Span]
    start: Ms
    omitted_count: int = 0
