"""Apply ``znode.read`` to the commands that return values. `zkbridge.protocol.topics.list_value_paths` covers topics.

Each function takes the subtrees in which the user may read. `dashboard.live.access.AuthorizedHub` calls them.
"""

from __future__ import annotations

from typing import Any

from msgspec.structs import replace

from zkbridge.protocol.application_tables import ReadTable
from zkbridge.protocol.editing import ReadSubtreePage, SubtreeEntry, SubtreePage, UseIdentity, ZnodeContents
from zkbridge.protocol.groups import get_application_root
from zkbridge.protocol.history import (
    History,
    PastChange,
    PastSubtreePage,
    PastValues,
    ReadDiff,
    ReadPastSubtree,
    ReadTopic,
)
from zkbridge.protocol.prefixes import is_covered
from zkbridge.protocol.search import ReadSearch, SearchResults
from zkbridge.protocol.topics import list_value_paths, parse_topic
from zkbridge.protocol.tree_playback import ReadTree


def limit_request[T](params: T, readable: tuple[str, ...]) -> T:
    """Keep a search from looking at other values. Removing its hits would not do: their number confirms a guess."""
    return replace(params, data_paths=readable) if isinstance(params, ReadSearch) else params


def list_required_paths(params: object, *, allows_partial: bool) -> list[str]:
    """Return the subtrees that the user must be allowed to read. Raise `InvalidTopicError` for a malformed topic.

    Args:
        allows_partial: Whether the caller of a subtree's page expects that `withhold` removes values from it. A job
            does not, and would take them for empty ones.
    """
    match params:
        case ReadSubtreePage(data=True) | ReadPastSubtree():
            return [] if allows_partial else [params.path]
        case ReadDiff() | UseIdentity():
            return [params.path]
        case ReadSearch():
            return list(params.data_paths)
        case ReadTable():
            return [get_application_root(params.path)]
        case ReadTopic():
            return list_value_paths(parse_topic(params.topic))
        case ReadTree(include_data=True):
            return ["/"]
    return []


def withhold[T](result: T, readable: tuple[str, ...]) -> T:
    """Remove the values that the user may not read from a result that has other uses too."""
    if readable == ("/",):
        return result
    changes: dict[str, Any] = {}
    match result:
        case ZnodeContents(exists=True) if not is_covered(readable, result.path):
            changes = {"data": b"", "missing_reason": "not-permitted"}
        case History():
            changes = {"changes": [_withhold_change(change, readable) for change in result.changes]}
        case SubtreePage() | PastSubtreePage():
            changes = {"entries": [_withhold_entry(entry, readable) for entry in result.entries]}
        case SearchResults():
            changes = {"data_paths": list(readable)}
    if isinstance(result, PastValues):
        changes["restricted"] = [path for path in result.restricted if is_covered(readable, path)]
    return replace(result, **changes) if changes else result  # type: ignore[type-var]


def _withhold_change(change: PastChange, readable: tuple[str, ...]) -> PastChange:
    if change.kind not in ("created", "data") or is_covered(readable, change.path):
        return change
    previous = change.previous and replace(change.previous, data=None, missing_reason="not-permitted")
    return replace(change, data=None, missing_reason="not-permitted", previous=previous)


def _withhold_entry(entry: SubtreeEntry, readable: tuple[str, ...]) -> SubtreeEntry:
    if entry.data is None or is_covered(readable, entry.path):
        return entry
    return replace(entry, data=None, length=len(entry.data))
