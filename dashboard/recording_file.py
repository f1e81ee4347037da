"""A stretch of the past as one file: a page that plays it by itself, without a server.

The build makes the page (static/recording.html). At `PLACE` it gets the data, in lines: first a `Head`, then what
`zkbridge.protocol.past_tree.RecordedTree` has as ``body``, then the stretches, each as GET /api/recording answers it,
and at last `END`. All but that are JSON, packed with gzip, in base64. Before a stretch are its begin and its end.
"""

from __future__ import annotations

import base64
import gzip
from collections.abc import Callable, Iterator
from importlib import metadata
from pathlib import Path
from typing import Any

import msgspec
import re2

from dashboard.assets import NotBuilt
from zkbridge.protocol.past_tree import RecordedTree
from zkbridge.protocol.patch import Json, apply, difference
from zkbridge.protocol.recording import Overview

VERSION = metadata.version("zooscope")
"""Topics have other values in other versions, so the page and the data must be of the same one."""

PLACE = "@recording@"

END = "end"

MEMORY = 256_000_000
"""Bytes to look for paths in texts."""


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
        raise NotBuilt("The page for files has not been built.") from None
    return before, after


def line(body: bytes) -> str:
    """``body``: packed JSON."""
    return base64.b64encode(body).decode() + "\n"


def head_line(head: Head) -> str:
    return line(gzip.compress(msgspec.json.encode(head), mtime=0))


def shown(overview: Overview, tree: RecordedTree) -> Overview:
    """Without marks that name what ``tree`` leaves out."""
    kept = _without(tree)
    marks = [mark for mark in overview.marks if kept(msgspec.to_builtins(mark)) is not None]
    return msgspec.structs.replace(overview, marks=marks)


def cut(body: bytes, since: float, until: float, tree: RecordedTree) -> str:
    """The line of a packed stretch, from ``since`` to ``until``, without what names something that ``tree`` leaves out.
    Empty if nothing of it is in this time."""
    told = msgspec.json.decode(gzip.decompress(body))
    begin, end = max(told["begin"], since), min(told["end"], until)
    if begin > end:
        return ""
    if (begin, end) == (told["begin"], told["end"]) and not tree.closed:
        return f"{begin:.0f},{end:.0f},{line(body)}"
    frames = list(_frames(told["frames"], begin, end, _without(tree)))
    body = gzip.compress(msgspec.json.encode({**told, "begin": begin, "end": end, "frames": frames}), mtime=0)
    return f"{begin:.0f},{end:.0f},{line(body)}"


def _frames(frames: list[Json], begin: float, end: float, shown: Callable[[Any], Any]) -> Iterator[Json]:
    """The frames of this time. The first ones have the whole values of all topics."""
    values, told = dict[str, Json](), dict[str, Json]()
    later = [frame for frame in frames if begin < frame["at"] <= end]
    for frame in frames:
        if frame["at"] <= begin:
            values[frame["topic"]] = _after(values, frame)
    for topic, value in values.items():
        told[topic] = shown(value) or {}
        yield {"at": begin, "topic": topic, "data": told[topic]}
    for frame in later:
        topic = frame["topic"]
        values[topic] = _after(values, frame)
        value = shown(values[topic]) or {}
        if topic not in told:
            yield {"at": frame["at"], "topic": topic, "data": value}
        elif patch := difference(told[topic], value):
            yield {"at": frame["at"], "topic": topic, "patch": patch}
        told[topic] = value


def _after(values: dict[str, Json], frame: Json) -> Json:
    data: Json | None = frame.get("data")
    return data if data is not None else apply(values[frame["topic"]], frame["patch"])


def _without(tree: RecordedTree) -> Callable[[Any], Any]:
    """A function that removes from a value what names one of the closed paths, or one below, or has one of the secret
    names: the whole object, because the rest would tell of it too. It answers None if nothing is left."""
    if not tree.closed:
        return lambda value: value
    options = re2.Options()
    options.max_mem = MEMORY
    paths, names = ("|".join(map(re2.escape, words)) for words in (tree.closed, tree.names))
    either = rf"(?:^|[^\w./-])(?:{paths})(?:[^\w-]|$)" + (rf"|(?:^|\W)(?:{names})(?:\W|$)" if names else "")
    named = re2.compile(either, options).search

    def shown(value: Any) -> Any:
        if isinstance(value, str):
            return None if named(value) else value
        if isinstance(value, list):
            return [left for one in value if (left := shown(one)) is not None]
        if not isinstance(value, dict):
            return value
        if any(isinstance(one, str) and shown(one) is None for one in value.values()):
            return None
        return {
            name: left for name, one in value.items() if shown(name) is not None and (left := shown(one)) is not None
        }

    return shown
