"""Names of topics: ``name`` or ``name?key=value&key=value``, values percent-encoded."""

from __future__ import annotations

import re
from urllib.parse import parse_qsl, quote

import msgspec

from zkbridge.protocol.base import Problem

PARAMETERS: dict[str, frozenset[str]] = {
    "status": frozenset(),
    "ensemble": frozenset(),
    "servers": frozenset(),
    "lab": frozenset(),
    "diagram": frozenset({"group"}),
    "groups": frozenset(),
    "summary": frozenset(),
    "timeline": frozenset({"group"}),
    "workload": frozenset(),
    "classroom": frozenset(),
    "changes": frozenset({"limit", "prefix"}),
    "children": frozenset({"path", "offset", "limit", "order", "filter"}),
    "znode": frozenset({"path"}),
    "charts": frozenset({"span"}),
    "alerts": frozenset(),
    "sessions": frozenset({"offset", "limit", "order", "reverse", "filter", "show"}),
    "session": frozenset({"id"}),
    "search": frozenset({"q", "in", "mode", "limit"}),
    "scenario": frozenset(),
    "tracing": frozenset(),
}
"""Every topic with the parameters that it takes."""

MAX_PATH = 16_000
"""Bytes of the longest path that is made, percent-encoded as an address has it: a longer one fits in none, so that
nobody could read or delete it."""

MAX_DEPTH = 500
"""Levels in the path of a new znode. Servers write snapshots recursively, and cannot start once that overflows their
stack (CVE-2026-115448). Measured on 3.8.0: 3,950 levels overflow the default stack, and 500 fit into 256 kB."""

MAX_NAME = MAX_PATH + 4_000
"""Characters of the longest topic name: of such a path, with all else that a topic takes. A longer one is refused."""

_BAD_CHARACTER = re.compile("[\u0000-\u001f\u007f-\u009f\ud800-\uf8ff\ufff0-\U0010ffff]")
"""ZooKeeper looks at 16 bits at a time and takes no surrogate, so nothing beyond U+FFEF can be in a name."""

_BAD_SEGMENT = re.compile(r"/(\.{0,2})(?=/|\Z)")


class BadTopic(ValueError):
    """Raised for a topic that cannot be served; ``problem`` says why."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.message)
        self.problem = problem


class Topic(msgspec.Struct, frozen=True):
    """A parsed topic. ``key`` is the name exactly as the client wrote it."""

    key: str
    name: str
    parameters: dict[str, str]


def parse(key: str) -> Topic:
    """Read a topic's name; raise `BadTopic` for one that is unknown or malformed."""
    if len(key) > MAX_NAME:
        raise _bad("bad-topic", f"The topic name has {len(key):,} characters. The limit is {MAX_NAME:,}.")
    name, mark, query = key.partition("?")
    if name not in PARAMETERS:
        raise _bad("unknown-topic", f"Unknown topic {name[:80]!r}.", "Topics: " + ", ".join(PARAMETERS) + ".")
    try:
        pairs = parse_qsl(query, keep_blank_values=True, strict_parsing=bool(mark), errors="strict")
    except ValueError as error:
        raise _bad("bad-topic", f"The parameters of topic {name!r} are not valid: {error}.") from None
    parameters = dict(pairs)
    if len(parameters) != len(pairs):
        raise _bad("bad-topic", f"Topic {name!r} has a duplicate parameter.")
    for unknown in parameters.keys() - PARAMETERS[name]:
        allowed = ", ".join(sorted(PARAMETERS[name])) or "none"
        raise _bad("bad-topic", f"Topic {name!r} has no parameter {unknown[:80]!r}.", f"Allowed: {allowed}.")
    for field in ("path", "group", "prefix"):
        if field in parameters:
            check_path(parameters[field])
    if "path" in PARAMETERS[name] and "path" not in parameters:
        raise _bad("bad-topic", f"Topic {name!r} needs the parameter 'path'.", f"For example {name}?path=%2F")
    if "id" in PARAMETERS[name] and "id" not in parameters:
        raise _bad("bad-topic", f"Topic {name!r} needs the parameter 'id'.", f"For example {name}?id=0x100a2b3c4d50001")
    if "q" in PARAMETERS[name] and not parameters.get("q"):
        raise _bad("bad-topic", f"Topic {name!r} needs the parameter 'q', the text to search for.")
    return Topic(key, name, parameters)


def check_path(path: str) -> None:
    """Raise `BadTopic` unless ``path`` is spelled as ZooKeeper itself accepts it (PathUtils.validatePath)."""
    if not path.startswith("/"):
        raise _bad("bad-path", f"The path {path[:80]!r} does not start with '/'.")
    segment = _BAD_SEGMENT.search(path) if path != "/" else None
    if segment and not segment[1]:
        raise _bad("bad-path", f"The path {path[:80]!r} has an empty segment ('//' or a '/' at its end).")
    if segment:
        raise _bad("bad-path", f"The path {path[:80]!r} has the relative segment {segment[1]!r}.")
    bad = _BAD_CHARACTER.search(path)
    if bad:
        raise _bad("bad-path", f"The path has the character U+{ord(bad.group()):04X} at position {bad.start()}.")


def check_new(path: str) -> None:
    """Raise `BadTopic` unless a znode may be made at ``path``, as far as its spelling goes."""
    if len(path) <= MAX_PATH:
        check_path(path)
        if (depth := path.count("/")) > MAX_DEPTH:
            text = (
                f"The path {path[:40]!r}… has {depth:,} levels, and the limit is {MAX_DEPTH}. "
                "A very deep tree can prevent servers from writing snapshots and from restarting."
            )
            raise _bad("bad-path", text, "Choose a path with fewer levels.")
        # No character takes more than 9 bytes, and most paths are short.
        if 9 * len(path) <= MAX_PATH or len(quote(path, safe="")) <= MAX_PATH:
            return
    words = f"The path {path[:40]!r}… has {len(path):,} characters. "
    raise _bad("bad-path", f"{words}The limit is {MAX_PATH:,} after percent-encoding.", "Choose a shorter path.")


def spell(name: str, **parameters: str | int) -> str:
    """Write a topic's name, the counterpart of `parse`."""
    if not parameters:
        return name
    return name + "?" + "&".join(f"{key}={quote(str(value), safe='')}" for key, value in parameters.items())


def _bad(code: str, text: str, hint: str = "") -> BadTopic:
    return BadTopic(Problem(code, text, hint))


def number(topic: Topic, name: str, default: int, low: int, high: int) -> int:
    """A whole number from ``low`` to ``high``; raise `BadTopic` for anything else."""
    text = topic.parameters.get(name)
    if text is None:
        return default
    digits = text.isascii() and text.isdigit() and len(text) <= 12
    if not digits or not low <= int(text) <= high:
        raise BadTopic(
            Problem(
                "bad-topic",
                f"The parameter {name!r} of topic {topic.name!r} is {text[:80]!r}, but it must be a whole "
                f"number from {low} to {high}.",
            )
        )
    return int(text)


def choice(topic: Topic, name: str, allowed: tuple[str, ...]) -> str:
    """One of ``allowed``, the first by default; raise `BadTopic` for anything else."""
    text = topic.parameters.get(name, allowed[0])
    if text not in allowed:
        raise BadTopic(
            Problem(
                "bad-topic",
                f"The parameter {name!r} of topic {topic.name!r} cannot be {text[:80]!r}.",
                "Allowed: " + ", ".join(allowed) + ".",
            )
        )
    return text
