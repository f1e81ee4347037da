"""What ``znode.read`` means for each kind of command. Every declaration in `zkbridge.protocol.calls` names its rule.

`dashboard.live.access.AuthorizedHub` applies the rules. The bridge does not know who may read a value.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from msgspec.structs import replace

from zkbridge.protocol.application_tables import ApplicationTable, ReadTable
from zkbridge.protocol.editing import ReadSubtreePage, ReadZnode, SubtreeEntry, SubtreePage, ZnodeContents
from zkbridge.protocol.groups import get_application_root
from zkbridge.protocol.history import (
    History,
    PastChange,
    PastSubtreePage,
    PastTopic,
    ReadHistory,
    ReadPastSubtree,
    ReadTopic,
)
from zkbridge.protocol.polling import PolledZnode, PollZnode
from zkbridge.protocol.prefixes import Readable, is_covered
from zkbridge.protocol.search import ReadSearch, SearchResults
from zkbridge.protocol.sessions import ListSessions, SessionList
from zkbridge.protocol.topics import add_limit, list_value_paths, parse_topic, remove_limit


@dataclass(frozen=True, kw_only=True)
class ValueRule[ParamsT, ResultT]:
    """How a command is kept from showing a value to a user who may read only some subtrees.

    Attributes:
        limit_request: Returns parameters with which the bridge looks at nothing else. A search needs this, because
            even the number of its hits would confirm a guess.
        list_required_paths: Returns the subtrees without which the command is refused. It can raise
            `zkbridge.protocol.topics.InvalidTopicError`.
        withhold: Returns the result without the other values. If a rule has required paths too, a caller can waive
            them and accept such a result. A job does not, because it would take the values for empty ones.
    """

    limit_request: Callable[[ParamsT, Readable], ParamsT] | None = None
    list_required_paths: Callable[[ParamsT], Sequence[str]] | None = None
    withhold: Callable[[ResultT, Readable], ResultT] | None = None


def _limit_page(params: ReadSubtreePage, readable: Readable) -> ReadSubtreePage:
    """Leave the pattern to the caller, who sees masked names. The bridge would match the secrets in them."""
    return params if is_covered(readable, params.path) else replace(params, name_pattern="")


def _withhold_contents(znode: ZnodeContents, readable: Readable) -> ZnodeContents:
    if not znode.exists or is_covered(readable, znode.path):
        return znode
    return replace(znode, data=b"", missing_reason="not-permitted")


def _withhold_changes(history: History, readable: Readable) -> History:
    return replace(history, changes=[_withhold_change(change, readable) for change in history.changes])


def _withhold_change(change: PastChange, readable: Readable) -> PastChange:
    if change.kind not in ("created", "data") or is_covered(readable, change.path):
        return change
    previous = change.previous and replace(change.previous, data=None, missing_reason="not-permitted")
    return replace(change, data=None, missing_reason="not-permitted", previous=previous)


def _withhold_entries[PageT: (SubtreePage, PastSubtreePage)](page: PageT, readable: Readable) -> PageT:
    return replace(page, entries=[_withhold_entry(entry, readable) for entry in page.entries])


def _withhold_entry(entry: SubtreeEntry, readable: Readable) -> SubtreeEntry:
    if entry.data is None or is_covered(readable, entry.path):
        return entry
    return replace(entry, data=None, length=len(entry.data))


# Neither the result nor the outcome depends on a znode's value.
NO_VALUES: ValueRule[Any, Any] = ValueRule()

# The result has values from the subtree at the parameter ``path``, and is of no use without them.
VALUES_AT_PATH: ValueRule[Any, Any] = ValueRule(list_required_paths=lambda params: [params.path])

ALL_VALUES: ValueRule[Any, Any] = ValueRule(list_required_paths=lambda params: ["/"])

ONE_ZNODE = ValueRule[ReadZnode, ZnodeContents](withhold=_withhold_contents)

POLLED_ZNODE = ValueRule[PollZnode, PolledZnode](
    list_required_paths=lambda params: [] if params.data_length is None else [params.path]
)

SESSION_LIST = ValueRule[ListSessions, SessionList](
    limit_request=lambda params, readable: replace(params, readable=readable)
)

CHANGES = ValueRule[ReadHistory, History](
    limit_request=lambda params, readable: replace(params, readable=readable), withhold=_withhold_changes
)

SEARCH = ValueRule[ReadSearch, SearchResults](
    limit_request=lambda params, readable: replace(params, data_paths=readable),
    list_required_paths=lambda params: params.data_paths,
    withhold=lambda results, readable: replace(results, data_paths=list(readable)),
)

PAGE = ValueRule[ReadSubtreePage, SubtreePage](
    limit_request=_limit_page,
    list_required_paths=lambda params: [params.path] if params.data else [],
    withhold=_withhold_entries,
)

PAST_PAGE = ValueRule[ReadPastSubtree, PastSubtreePage](
    list_required_paths=lambda params: [params.path], withhold=_withhold_entries
)

PAST_TOPIC = ValueRule[ReadTopic, PastTopic](
    limit_request=lambda params, readable: replace(params, topic=add_limit(remove_limit(params.topic), readable)),
    list_required_paths=lambda params: list_value_paths(parse_topic(params.topic)),
)

TABLE = ValueRule[ReadTable, ApplicationTable](list_required_paths=lambda params: [get_application_root(params.path)])
