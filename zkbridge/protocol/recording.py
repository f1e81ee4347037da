"""The calls ``recording.read`` and ``recording.overview``: what pages showed at earlier moments."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Message, Ms, Path, Request, Sources

MOST_PARTS = 1_000
"""Parts of the span of one overview."""

MOST_MARKS = 200
"""Marks of one overview."""

MOST_GAPS = 500
"""Gaps of one overview."""


class ReadStretch(Request, frozen=True):
    """The stretch that has the moment ``at``; or else the first one after it, or the last one."""

    at: Ms


class Stretch(Message, frozen=True):
    """One stretch of the recording. ``body`` is its JSON, packed with gzip (see the API reference). It tells what was
    so from ``begin`` until just before ``end``. It does not change any more if it is ``complete``."""

    begin: Ms
    end: Ms
    complete: bool
    body: bytes


class ReadOverview(Request, frozen=True):
    """A span of time, which is divided into ``parts`` of equal length."""

    since: Ms | None = None
    """None: the first moment of the recording."""
    until: Ms | None = None
    """None: now."""
    parts: int = 200


MarkKind = Literal["session", "fault", "server", "leader", "gap", "alert", "quorum"]
"""The gravest last."""


class RecordedMark(Message, frozen=True):
    """A notable event in the recording."""

    at: Ms
    kind: MarkKind
    message: str
    group: Path
    """Path of the group that it is about, or ''."""
    sources: Sources | None = None


class Overview(Message, frozen=True):
    """Activity in a time range. ``first`` is the start of the whole recording, and ``last`` is the current time.
    ``parts`` is a histogram of znode changes. ``size`` is the approximate compressed size of the range in bytes.
    ``enabled`` is whether recording is enabled."""

    first: Ms
    last: Ms
    parts: list[int]
    gaps: list[tuple[Ms, Ms]]
    marks: list[RecordedMark]
    size: int = 0
    enabled: bool = True
