"""A stretch of the past as one file: a page that plays it by itself, without a server.

The build makes the page (static/recording.html). At `PLACE` it gets the data, in lines: first a `Head`, then what
`zkbridge.protocol.tree_playback.RecordedTree` has as ``body``, then the stretches, each as GET /api/recording
answers it,
and at last `END`. All but that are JSON, packed with gzip, in base64. Before a stretch are its begin and its end.
"""

from __future__ import annotations

import base64
import gzip
from importlib import metadata
from pathlib import Path
from typing import Any

import msgspec

from dashboard.core.assets import NotBuilt
from zkbridge.protocol.recording import Overview
from zkbridge.protocol.recording_export import TopicExporter, export_frames
from zkbridge.protocol.tree_playback import ExportScope

VERSION = metadata.version("zooscope")
"""Topics have other values in other versions, so the page and the data must be of the same one."""

PLACE = "@recording@"

END = "end"


class Head(msgspec.Struct, frozen=True, rename={"since": "from", "until": "to"}):
    """What the page must know at once. Times are in ms since 1970."""

    version: str
    cluster: str
    """Its title."""
    label: str
    since: float
    until: float
    at: float | None
    """Where it opens, if somebody has chosen that."""
    overview: Overview
    changes: list[dict[str, Any]]
    """As GET /api/history answers them, also those from before that made each znode what it was."""


def page(dist: Path) -> tuple[str, str]:
    """What comes before the data, and after them. Raise `NotBuilt`."""
    try:
        before, _, after = (dist / "recording.html").read_text("utf-8").partition(PLACE)
    except FileNotFoundError:
        raise NotBuilt("The recording viewer has not been built.") from None
    return before, after


def line(body: bytes) -> str:
    """``body``: packed JSON."""
    return base64.b64encode(body).decode() + "\n"


def head_line(head: Head) -> str:
    return line(gzip.compress(msgspec.json.encode(head), mtime=0))


def export_overview(overview: Overview, scope: ExportScope) -> Overview:
    """Return the overview with only the marks that the file may contain."""
    marks = [msgspec.structs.replace(mark, sources=None) for mark in overview.marks if scope.allows(mark.sources)]
    return Overview(overview.first, overview.last, overview.parts, overview.gaps, marks)


def export_segment(body: bytes, since: float, until: float, scope: ExportScope) -> str:
    """Return the file's line for a gzipped segment, or an empty string if it is outside the time range."""
    segment = msgspec.json.decode(gzip.decompress(body))
    begin = max(segment["begin"], since)
    end = min(segment["end"], until)
    if begin > end:
        return ""
    exported = {
        "begin": begin,
        "end": end,
        "complete": segment["complete"],
        "gap": segment.get("gap", False),
        "frames": list(export_frames(segment["frames"], begin, end, TopicExporter(scope))),
    }
    return f"{begin:.0f},{end:.0f},{line(gzip.compress(msgspec.json.encode(exported), mtime=0))}"
