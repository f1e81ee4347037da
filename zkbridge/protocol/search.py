"""What a search has found in the tree: the topic ``search``, which stays live, and the call ``search.read``."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Message, Path, Request
from zkbridge.protocol.znodes import ShownKind


class Hit(Message, frozen=True):
    """A znode that was found, with its first match: characters ``start`` up to, not with, ``end`` of ``text``."""

    path: Path
    kind: ShownKind
    start: int
    end: int
    text: str = ""
    """With ``in=data``: the part of the data with the match. Bytes that are not text are U+FFFD."""


class Search(Message, frozen=True):
    """What was found so far. It stays live: znodes that come, change and go are added and removed.

    Parameters: ``q``; ``in`` (``path``, ``data``), ``mode`` (``substring``, ``glob``, ``regex``), ``limit`` (200, at
    most 1,000).
    """

    hits: dict[str, Hit]
    """The matches, by number, in the order in which they were found. If a znode no longer matches, its number
    disappears."""
    searched: int = 0
    """How many znodes have been searched."""
    total: int = 0
    """How many znodes there are to search."""
    done: bool = False
    """Whether every znode was searched, or there are more hits than ``limit``."""
    truncated: bool = False
    """Whether there are more hits than ``limit``."""
    preview: int = 0
    """With ``in=data``: only this many bytes at the beginning of each znode's data are searched."""
    omitted_count: int = 0
    """When it is done: znodes whose data Zooscope may not read or, with ``in=path``, whose children it may not list; at
    most 1,000."""


MOST = 1_000
"""The highest ``limit``."""


class ReadSearch(Request, frozen=True):
    """``search.read``. ``limit`` is for names, and again for data."""

    q: str
    mode: Literal["substring", "glob", "regex"] = "substring"
    limit: int = 200
    full_data: bool = False
    """Read and search all data, not only their first bytes."""


class SearchResult(Message, frozen=True):
    """The first match in a znode's path (``name``) or ``data``. ``start`` and ``end`` (exclusive) index ``path`` or
    ``text``."""

    path: Path
    kind: ShownKind
    matched_in: Literal["name", "data"]
    start: int
    end: int
    text: str = ""
    """The part of the data with the match."""


class SearchResults(Message, frozen=True):
    """A znode that matches in both its path and its data is listed twice."""

    hits: list[SearchResult]
    """By name first."""
    truncated: bool
    """Whether there are more than ``limit``."""
    preview: int
    partial_count: int
    """Znodes of whose data only the first ``preview`` bytes were searched."""
    omitted_count: int
    """Znodes whose data Zooscope may not read; at most 1,000."""
