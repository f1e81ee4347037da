"""Display names for clients, derived from each client's membership in an application."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from itertools import islice
from typing import NamedTuple, TypeVar, get_args

from zkbridge.model.observations import format_hex
from zkbridge.model.text import sanitize_name
from zkbridge.protocol.base import Hex, Ms, Path
from zkbridge.protocol.groups import Group, GroupKind, Member
from zkbridge.protocol.sessions import SessionEndCause
from zkbridge.protocol.topics import MAX_PATH_BYTES
from zkbridge.runtime.signals import Signal

# The number of names to keep. The names of live sessions are never evicted, so the limit can be exceeded.
MAX_NAMES = 20_000

# An insertion examines only this many of the oldest entries, so that its cost is constant.
_EVICTION_BATCH_SIZE = 3

_KIND_PRECEDENCE: tuple[GroupKind, ...] = ("election", "membership", "registry", "lock", "")
assert set(_KIND_PRECEDENCE) == set(get_args(GroupKind))


Value = TypeVar("Value")


def put_bounded(
    store: dict[str, Value], key: str, value: Value, max_size: int, is_live: Callable[[str], object] = lambda key: None
) -> None:
    """Store a value. If the store exceeds ``max_size``, evict the oldest entries that are not live."""
    store.pop(key, None)
    store[key] = value
    if len(store) <= max_size:
        return
    for oldest in list(islice(store, _EVICTION_BATCH_SIZE)):
        old_value = store.pop(oldest)
        if is_live(oldest):
            store[oldest] = old_value


class _Name(NamedTuple):
    # If a session has several names, the one with the lowest rank is used.
    rank: tuple[bool, int, Path]
    text: str
    application: Path
    member_path: Path


class ManagedClient(NamedTuple):
    """What is known about a client because Zooscope started its process, as it does in the lab."""

    name: str = ""
    timeout_ms: int = 0
    requested_timeout_ms: int = 0
    # When the process was paused or exited.
    stopped_at: Ms | None = None
    end_cause: SessionEndCause = ""


class ClientNames:
    """Map sessions to display names, which remain available after the session ends.

    A session can have a name in several applications. Names that stay the same when a member rejoins (stable names) are
    preferred. Ties are broken by the group's kind and then by its path, so the order of updates does not matter.

    Args:
        get_ephemerals: Returns the ephemerals that a session owns now.

    Attributes:
        managed_changed: Sent with a session when its `ManagedClient` has changed.
    """

    def __init__(self, get_ephemerals: Callable[[Hex], Collection[Path]]) -> None:
        self._get_ephemerals = get_ephemerals
        self._names: dict[Hex, _Name] = {}
        # Incremented when a client is renamed, or loses its name.
        self.version = 0
        self._managed: dict[Hex, ManagedClient] = {}
        self.managed_changed: Signal[[Hex]] = Signal()

    def set_managed(self, session: Hex, client: ManagedClient) -> None:
        if self._managed.get(session) != client:
            put_bounded(self._managed, session, client, MAX_NAMES, self._get_ephemerals)
            self.managed_changed.send(session)

    def get_managed(self, session: Hex) -> ManagedClient:
        """Return what is known about the session's process. The fields are empty for an external client."""
        return self._managed.get(session) or ManagedClient()

    def update(self, group: Group, members: Iterable[Member]) -> None:
        """Update the names of these members."""
        rank = (not group.stable_names, _KIND_PRECEDENCE.index(group.kind), group.path)
        for member in members:
            current = self._names.get(member.session)
            if current is not None and current.rank < rank:
                continue
            # A name outlives its znode, so it must not hold on to a huge path.
            if member.session and member.label and len(member.path) <= MAX_PATH_BYTES:
                name = _Name(rank, sanitize_name(member.label), group.path, member.path)
                if current is not None and current.text != name.text:
                    self.version += 1
                put_bounded(self._names, member.session, name, MAX_NAMES, self._get_ephemerals)
            elif current is not None and current.rank == rank:
                del self._names[member.session]
                self.version += 1

    def get(self, session: Hex) -> str:
        """Return the session's name, or '' if it has none."""
        name = self._names.get(session)
        return self.get_managed(session).name or (name.text if name is not None else "")

    def get_last_label(self, member: Member) -> str:
        """Return the session's name if it came from this member's znode, and otherwise ''."""
        name = self._names.get(member.session)
        return name.text if name is not None and name.member_path == member.path else ""

    def get_by_id(self, session: int) -> str:
        return self.get(format_hex(session))


def find_changed_members(old: Group | None, new: Group) -> list[Member]:
    """Return the members of ``new`` that were added or changed in comparison with ``old``."""
    if old is None or (old.kind, old.stable_names) != (new.kind, new.stable_names):
        return new.members
    old_members = {member.path: member for member in old.members}
    return [member for member in new.members if old_members.get(member.path) != member]
