"""What clients are called, everywhere: by the systems that they take part in. Pure."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from itertools import islice
from typing import NamedTuple, TypeVar, get_args

from zkbridge.model.text import clean
from zkbridge.protocol.base import Hex, Path, Sources
from zkbridge.protocol.groups import Group, GroupKind, Member

MOST = 20_000
"""Names that are remembered beside those of sessions that live."""

_KINDS: tuple[GroupKind, ...] = ("election", "membership", "registry", "lock", "")
assert set(_KINDS) == set(get_args(GroupKind))


Value = TypeVar("Value")


def keep(
    store: dict[str, Value], key: str, value: Value, most: int, lives: Callable[[str], object] = lambda key: None
) -> None:
    """Remember it. Beyond ``most`` the oldest make room, but none that ``lives``."""
    store.pop(key, None)
    store[key] = value
    for oldest in list(islice(store, 3 if len(store) > most else 0)):
        before = store.pop(oldest)
        if lives(oldest):
            store[oldest] = before


class _Name(NamedTuple):
    rank: tuple[bool, int, Path]
    """The lowest rank wins."""
    text: str
    member_path: Path
    own_data: tuple[Path, ...]
    group_data: tuple[Path, ...]


class Names:
    """Where several systems name a session, one whose names last decides, then elections, memberships, and so on. So it
    has the same name whatever came first, and keeps it after its end."""

    def __init__(self, owned: Callable[[Hex], Collection[Path]]) -> None:
        """``owned``: the ephemerals of a session as of now."""
        self._owned = owned
        self._names: dict[Hex, _Name] = {}
        self.changes = 0
        """How often a client got another name, or lost it, for the data that it came from may not be read any more."""

    def read(self, group: Group, members: Iterable[Member]) -> None:
        """Update the names of these members."""
        rank = (not group.stable_names, _KINDS.index(group.kind), group.path)
        data_sources = set(group.sources.data if group.sources else ())
        # A name can come from the member's own znode or from a shared one, but not from another member's.
        group_data = tuple(data_sources.difference(member.path for member in group.members))
        for member in members:
            current = self._names.get(member.session)
            if current is not None and current.rank < rank:
                continue
            if member.session and member.label:
                own_data = (member.path,) if member.path in data_sources else ()
                name = _Name(rank, clean(member.label), member.path, own_data, group_data)
                self.changes += current is not None and current.text != name.text
                keep(self._names, member.session, name, MOST, self._owned)
            elif current is not None and current.rank == rank:
                del self._names[member.session]
                self.changes += 1

    def retain(self, is_allowed: Callable[[Sources], bool]) -> None:
        """Forget the names whose sources may no longer be shown."""
        for session in [session for session in self._names if not is_allowed(self.sources(session))]:
            del self._names[session]
            self.changes += 1

    def of(self, session: Hex) -> str:
        """'' where nothing names it."""
        name = self._names.get(session)
        return name.text if name is not None else ""

    def sources(self, session: Hex) -> Sources:
        """Return the znodes that the session's name is derived from."""
        name = self._names.get(session)
        if name is None:
            return Sources()
        return Sources.of([name.member_path], name.own_data + name.group_data, [session] if name.own_data else [])
