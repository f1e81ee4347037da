"""Topics ``children``, ``znode`` and ``changes``."""

from __future__ import annotations

import re
from typing import Literal

from zkbridge.protocol.base import Hex, Message, Ms, Path, Problem

Kind = Literal["persistent", "ephemeral", "container", "ttl"]

ShownKind = Literal[Kind, "unknown"]
"""'unknown': not ephemeral. ZooKeeper does not tell its clients more."""

MissingValue = Literal[
    "", "pending", "overwritten", "over-budget", "expired", "dropped", "was-redacted", "was-unreadable", "not-in-file"
]
"""Why the history has no value for a write; '' if it has one. docs/reference/api.md describes each reason."""

Unseen = Literal[MissingValue, "acl-denied", "redacted", "not-live"]
"""Why a past value is not shown: it is missing, or the user is not allowed to see it now."""


class Row(Message, frozen=True):
    """A child in a list. Lists carry no data."""

    name: str
    kind: ShownKind
    children: int = 0
    size: int = 0
    """The size of its data in bytes."""
    version: int = 0
    czxid: Hex = ""
    """The transaction that created it."""
    sequential: bool = False
    """Whether its name ends with ten digits."""
    owner: Hex = ""
    owner_name: str = ""
    """The name of the node that owns it."""
    is_leader: bool = False
    changed_at: Ms | None = None
    """When Zooscope last saw it change."""
    change: Literal["", "created", "data", "children"] = ""
    locked: bool = False
    """Whether Zooscope may not read it."""
    redacted: bool = False
    """Whether its data are hidden on this cluster."""


class DeletedChild(Message, frozen=True):
    """A child that was deleted within the last 10 s, still shown struck through."""

    name: str
    kind: ShownKind
    at: Ms
    owner_name: str = ""


class Children(Message, frozen=True):
    """A window on the children of ``path``: ``order[i]`` is the child at ``offset + i``.

    Parameters: ``path``; ``offset`` (0), ``limit`` (200, at most 500), ``order`` (``name``, ``number``,
    ``newest``, ``size``), ``filter`` (a substring of the name).
    """

    path: Path
    exists: bool
    total: int
    """The number of children that match the filter."""
    offset: int
    order: list[str]
    rows: dict[str, Row]
    deleted: dict[str, DeletedChild] = {}
    unlisted: int = 0
    """The number of children that Zooscope may not list. Such a child appears when somebody has opened its path."""


class Stat(Message, frozen=True):
    """ZooKeeper's Stat, with 64-bit values as hex and times as ms since 1970."""

    czxid: Hex
    mzxid: Hex
    pzxid: Hex
    ctime: int
    mtime: int
    version: int
    cversion: int
    aversion: int
    owner: Hex
    data_length: int
    children: int


class StatField(Message, frozen=True):
    """A field of the stat, in words: what it is here, not what it is in general."""

    field: str
    value: str
    description: str


class Znode(Message, frozen=True):
    """One znode in full. ``exists`` false: it is gone, or never was; then only ``path`` is meant."""

    path: Path
    exists: bool
    kind: ShownKind = "persistent"
    sequential: bool = False
    locked: bool = False
    redacted: bool = False
    """Whether its data are hidden on this cluster."""
    data: str = ""
    """The first ``preview`` bytes of its data in base64; at most 65,536. The cached bytes (``--preview-bytes``,
    1,024) come at once, and the others when they have been read."""
    preview: int = 0
    missing_reason: Unseen = ""
    """Only at a past point in time: why the value is missing."""
    stat: Stat | None = None
    stat_fields: list[StatField] = []
    owner_name: str = ""
    group: Path = ""
    is_leader: bool = False
    summary: str = ""
    """What it is for, if the tree shows that."""


class Change(Message, frozen=True):
    """One entry of the change log, numbered without holes from the start of the bridge."""

    id: int
    at: Ms
    """When Zooscope received it."""
    kind: Literal["created", "data", "deleted", "children", "acl", "gap"]
    path: Path
    zxid: Hex = ""
    certain: bool = True
    """False if ``zxid`` is only the highest possible one."""
    version: int | None = None
    writes: int = 1
    """The number of writes in this row. Only the last value is shown."""
    owner: Hex = ""
    owner_name: str = ""
    """What the owner is called, where that is known."""
    session: Hex = ""
    """Who made the change. Only the leader tells this (``learner`` in the configuration)."""
    session_name: str = ""
    """What this session is called, where that is known."""
    delta: float | None = None
    """ms since the change before it."""
    inferred: bool = False
    """Zooscope found the difference later and did not see the change itself: after a gap, or because the server sends
    no event."""
    gap_ms: float | None = None
    """For a gap: how long it lasted, in ms. For a deletion that was found after it: it happened in this time before
    ``at``."""
    until: Hex = ""
    """For a gap: everything up to ``zxid`` is listed before it, and everything after ``until`` is listed after it."""
    overloaded: bool = False
    """For a gap: there was a connection, but so much changed at once that Zooscope read the tree again. Some changes
    are missing."""


class Changes(Message, frozen=True):
    """The newest ``limit`` (200, at most 1,000) changes by id. Parameter: ``prefix``, a path prefix."""

    changes: dict[str, Change]
    last: int
    writes: int = 0
    """The number of writes since Zooscope started: the sum of all ``writes``."""
    earlier: list[Change] = []
    """While there are fewer than 50 changes: when other znodes were last written, newest first. These come from the
    znodes themselves, have the ``id`` 0, and use the ensemble's clock. Empty if the tree has more than 10,000
    znodes."""
    problem: Problem | None = None
    """Why it is not known who makes the changes, although Zooscope was told to ask the leader."""


_SEQUENCE = re.compile(r"(?<![^\W_])-(?:[12]\d{9}|\d{9})$|(?<!(?<!\d)1[5-9]\d)\d{10}$")
"""A time in ms, as HBase and others write it at the end of names, has 13 digits and is no such number."""


def sequence_of(name: str) -> int | None:
    """The number at the end of a sequential znode's name; None for other names.

    It is a signed 32-bit number, written with `%010d`: a negative one has a sign and nine or ten digits. A '-' after a
    letter or a digit is part of the name: 'lock-0000000003' is 3, and 'c_-2147483648' is negative.
    """
    found = _SEQUENCE.search(name, len(name) - 12)  # a name can have a million letters
    return int(found.group()) if found else None
