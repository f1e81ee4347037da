"""The ``search`` topic, which updates live, and the one-time ``search.read`` command."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Message, Ms, Path, Request
from zkbridge.protocol.znodes import ReportedZnodeKind


class Hit(Message, frozen=True):
    """A matching znode. Its first match extends from character ``start`` to ``end`` (exclusive)."""

    path: Path
    kind: ReportedZnodeKind
    start: int
    end: int
    text: str = ""
    """An excerpt of the data that contains the match. Set only in data searches. Undecodable bytes are U+FFFD."""


class Search(Message, frozen=True):
    """The results so far. They are updated as znodes are created, changed and deleted.

    Parameters: ``q``, ``in`` (``path`` or ``data``), ``mode`` (``substring``, ``glob`` or ``regex``) and ``limit`` (200
    by default, at most 1,000).
    """

    hits: dict[str, Hit]
    """The hits, keyed by an increasing number. A hit is removed when its znode no longer matches."""
    searched: int = 0
    """How many znodes have been searched."""
    total: int = 0
    """How many znodes there are to search."""
    done: bool = False
    """Whether every znode was searched, or there are more hits than ``limit``."""
    truncated: bool = False
    """Whether there are more hits than ``limit``."""
    preview: int = 0
    """The number of bytes searched at the beginning of each znode's data. Set only in data searches."""
    omitted_count: int = 0
    """The number of znodes, up to 1,000, that could not be searched. Set once the search is done.

    A data search counts unreadable znodes. A path search counts znodes whose children Zooscope cannot list.
    """


MAX_SEARCH_LIMIT = 1_000


class ReadSearch(Request, frozen=True):
    """``search.read``: search paths and data once. ``limit`` applies separately to path matches and data matches."""

    q: str
    mode: Literal["substring", "glob", "regex"] = "substring"
    limit: int = 200
    full_data: bool = False
    """Search each znode's complete data instead of its cached preview."""
    allow_stale: bool = False
    """Whether to answer from the last known state if the ensemble is unavailable."""


class SearchResult(Message, frozen=True):
    """The first match in a znode's path or data. ``start`` and ``end`` (exclusive) index ``path`` or ``text``."""

    path: Path
    kind: ReportedZnodeKind
    matched_in: Literal["name", "data"]
    start: int
    end: int
    text: str = ""
    """An excerpt of the data that contains the match."""


class SearchResults(Message, frozen=True):
    """The result of ``search.read``. A znode that matches in both its path and its data is listed twice."""

    hits: list[SearchResult]
    """The matches in paths, followed by the matches in data."""
    truncated: bool
    """Whether there are more path matches or more data matches than ``limit``."""
    preview: int
    """How many bytes of each znode's data the bridge caches."""
    partial_count: int
    """The number of znodes for which only the first ``preview`` bytes were searched."""
    omitted_count: int
    """The number of unreadable znodes, up to 1,000."""
    stale_since: Ms | None = None
    """When the data was last current. Set only if the answer comes from the last known state."""
