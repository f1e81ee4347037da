"""Topic ``tracing``: clients whose requests Zooscope reads along, each with a verdict. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import partial

import msgspec

from zkbridge.applications.detector import Finder
from zkbridge.events.correlator import EventCorrelator
from zkbridge.events.names import put_bounded
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.observations import format_hex
from zkbridge.model.seen_clients import ClientTrace
from zkbridge.model.visibility import ANY_ZXID, Visibility
from zkbridge.model.znode import join, name_of, parent_of
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.tracing import TracedClient, Tracing
from zkbridge.protocol.znodes import get_sequence_number
from zkbridge.tracing import verdict
from zkbridge.tracing.client import NO_SUCH_ZNODE
from zkbridge.tracing.verdict import Judged

MOST_SHOWN = 200
MOST_WATCHES = 100
MOST_REMEMBERED = 1_000

MAX_CONCEALED_PATHS = 50_000

LONGEST_LINE = 5_000
"""Znodes in a line that is still judged."""

_NOWHERE = Judged("unknown", "Is not in an election.")
_OTHER = Judged("unknown", "Has sequential znodes, but they do not look like an election.")
_MAYBE_HERD = Judged("unknown", f"{verdict.HERD} That is a mistake in an election, but this may not be one.")
_NEW = Judged("unknown", "Has just connected.")
_SOON = Judged("unknown", "Has just joined.")


class _Last(msgspec.Struct):
    """The last verdict on a client."""

    judged: Judged
    group: Path = ""
    place: int | None = None
    moved: Ms = 0
    """When it did the last thing there that the verdict counts."""
    path: Path = ""
    """The znode that the verdict is about."""


class LensView:
    """`take` whatever is new of a client; `judge` when anything has changed."""

    def __init__(self, tree: TreeReader, chronicle: EventCorrelator, finder: Finder, visibility: Visibility) -> None:
        self._tree, self._chronicle, self._finder = tree, chronicle, finder
        self._visibility = visibility
        self._concealed: dict[Path, None] = {}
        """Traced paths that were unlistable. Deleting and recreating their parent must not reveal them."""
        self.address = ""
        self.clients: dict[tuple[int, str], ClientTrace] = {}
        self._last: dict[tuple[int, str], _Last] = {}
        self.nodes: dict[int, ClientTrace] = {}
        """The same facts of the lab's nodes, by their sessions. They are on the stage, and not judged."""
        self._elections: set[Path] = set()
        """Znodes below which somebody has watched the one ahead."""
        self._silent: dict[int, Ms] = {}
        """Sessions that still have znodes though their connections have ended, and when that was."""
        self._helped: dict[int, None] = {}
        """Sessions for which another one has watched."""

    def begin(self, address: str) -> None:
        """Clients connect to ``address``. All will be told again."""
        self.address, self.clients = address, {}

    def take(self, client: ClientTrace) -> None:
        key = (client.session, "" if client.session else client.address)
        self.clients.pop(key, None)
        self.clients[key] = client
        self._conceal(client, {})
        if len(self.clients) > MOST_REMEMBERED:
            first = next(iter(self.clients))
            del self.clients[first]
            self._last.pop(first, None)

    def on_protected(self, protected_until: Mapping[Path, int]) -> None:
        """These znodes have become unreadable. See `Visibility.access`."""
        for client in self.clients.values():
            self._conceal(client, protected_until)

    def _conceal(self, client: ClientTrace, protected_until: Mapping[Path, int]) -> None:
        for step in client.steps:
            # The proxy outlives the bridge, which does not know the ACLs from before its start.
            is_older = step.at < self._chronicle.started_at
            if step.path and (is_older or self._visibility.unlistable_ancestor(step.path, ANY_ZXID, protected_until)):
                put_bounded(self._concealed, step.path, None, MAX_CONCEALED_PATHS)

    def take_node(self, client: ClientTrace) -> None:
        self.nodes.pop(client.session, None)
        self.nodes[client.session] = client
        if len(self.nodes) > MOST_REMEMBERED:
            del self.nodes[next(iter(self.nodes))]

    def watched(self, session: int, paths: Collection[Path]) -> Collection[Path] | None:
        """Which of these znodes it watches; None if that is not known. Whoever watches all children of a znode is woken
        when one of them goes. A connection that has ended has no watches."""
        client = self.clients.get((session, "")) or self.nodes.get(session)
        if client is None or client.untraceable_reason:
            return None
        return [] if client.disconnected_at else [path for path in paths if verdict.woken_by(client, path)]

    def wrong(self, session: int, group: Path) -> str:
        """What its client does wrong in the election ``group``; '' if nothing is known to be wrong."""
        last = self._last.get((session, ""))
        return last.judged.says if last and last.group == group and last.judged.verdict == "wrong" else ""

    def judge(self) -> bool:
        """Judge all clients by what the tree holds now, which must be live. Returns whether anything is new."""
        lines: dict[Path, verdict.Line | None] = {}
        self._silent = {
            one.session: one.disconnected_at
            for one in self.clients.values()
            if one.disconnected_at and not one.is_closed and self._tree.owners.get(one.session)
        }
        self._elections = {parent for parent in self._elections if self._tree.get(parent) is not None}
        before = {key: msgspec.structs.astuple(last) for key, last in self._last.items()}
        self._last = {key: last for key, last in self._last.items() if key in self.clients}
        for key, client in self.clients.items():
            if not client.disconnected_at:
                self._last[key] = self._judge(client, self._last.get(key), lines)
        return before != {key: msgspec.structs.astuple(last) for key, last in self._last.items()}

    @property
    def parents(self) -> set[Path]:
        """The znodes whose ACLs decide whether the paths in the clients' requests may be shown."""
        paths = {step.path for client in self.clients.values() for step in client.steps if step.path}
        return {parent for parent in set(map(parent_of, paths)) if self._tree.get(parent) is not None}

    def value(self) -> Tracing:
        latest = sorted(self.clients.items(), key=lambda item: item[1].first_connected_at, reverse=True)
        shown = [self._client(client, self._last.get(key, _Last(_NEW))) for key, client in latest[:MOST_SHOWN]]
        return Tracing(self.address, shown, len(latest) - len(shown))

    def _client(self, client: ClientTrace, last: _Last) -> TracedClient:
        session = format_hex(client.session) if client.session else ""
        client = self._visible(client)
        children = client.child_watches | client.persistent_watches | client.recursive_watches
        if last.path and not self._visibility.access(last.path).shows_name:
            last = _Last(_NOWHERE)
        return TracedClient(
            session,
            sorted(self._own(client))[:MOST_WATCHES],
            sorted(client.data_watches | client.exists_watches | children)[:MOST_WATCHES],
            last.judged.verdict,
            last.judged.says,
            sorted(children)[:MOST_WATCHES],
            self._chronicle.name_of_subject(self._chronicle.subject_of(session)) if session else "",
            client.address,
            client.first_connected_at,
            client.timeout_ms,
            client.disconnected_at or None,
            bool(client.disconnected_at) and (client.is_closed or not self._tree.owners.get(client.session)),
            last.group,
            last.place,
            last.moved,
            client.steps,
        )

    def _visible(self, client: ClientTrace) -> ClientTrace:
        """Drop paths that Zooscope's credentials cannot list. ACLs change, so this cannot be done on arrival."""
        # A request that failed for a missing parent is a common mistake, and names no znode.
        absent = client.exists_watches | {step.path for step in client.steps if step.error == NO_SUCH_ZNODE}
        visibility = self._visibility

        def show(path: Path) -> Path | None:
            if path in self._concealed and self._tree.get(path) is None:
                return None
            is_visible = visibility.access(path).shows_name if path in absent else visibility.shows_observed(path)
            return path if is_visible else None

        return client.map_paths(show)

    def _judge(self, client: ClientTrace, before: _Last | None, lines: dict[Path, verdict.Line | None]) -> _Last:
        if client.untraceable_reason:
            return _Last(Judged("unknown", f"It {client.untraceable_reason}."))
        own = [path for path in self._own(client) if get_sequence_number(name_of(path)) is not None]
        found: list[_Last] = []
        for path in sorted(own, key=_number, reverse=True):
            parent = parent_of(path)
            if parent not in lines:
                lines[parent] = self._line(parent)
            line = lines[parent]
            if line is None or path not in line.at:
                found.append(_Last(_MAYBE_HERD if parent in client.child_watches else _OTHER))
                continue
            seen = client.queues.get(parent)
            moved = seen.last_activity_at if seen is not None else 0.0
            left, maybe = self._left(client, path, line)
            waited, helped = parent in self._elections, partial(self._is_helped, client)
            judged = verdict.judge(client, path, line, left, waited=waited, helped=helped)
            judged = verdict.doubt(judged, maybe)
            if (
                before is not None
                and before.path == path
                and (judged is None or (before.judged.stays and before.moved == moved))
            ):
                judged, moved = before.judged, before.moved
            found.append(_Last(judged or _SOON, parent, line.at[path] + 1, moved, path))
        for wanted in ("wrong", "right"):
            for one in found:
                if one.judged.verdict == wanted:
                    return one
        return found[0] if found else _Last(_NOWHERE)

    def _own(self, client: ClientTrace) -> set[Path]:
        """The ephemeral znodes of its session, and persistent ones in line that it made. Somebody else may have an
        ephemeral one that is called as its own was."""
        own = set(self._tree.owners.get(client.session, ())) if client.session else set[Path]()
        for line in client.queues.values():
            for path, kind in line.own_znodes.items():
                if kind != "ephemeral" and self._tree.get(path) is not None and not self._owner(path):
                    own.add(path)
        return own

    def _line(self, parent: Path) -> verdict.Line | None:
        """Who stands in line there; None if it is no election or lock, or if nobody knows."""
        names = self._tree.names(parent)
        if len(names) > LONGEST_LINE:
            return None
        group = self._finder.get(parent)
        shares = {member.path for member in group.members if member.shares} if group is not None else set[Path]()
        paths = sorted((join(parent, name) for name in names if get_sequence_number(name) is not None), key=_number)
        places = [verdict.Place(path, self._owner(path), path in shares) for path in paths]
        if parent not in self._elections and any(verdict.waits(*standing) for standing in self._standing(places)):
            self._elections.add(parent)
        if group is not None and group.line:
            return verdict.Line(places) if group.kind in ("election", "lock") else None
        told = verdict.named(parent, [name_of(path) for path in paths]) if group is None or not group.kind else None
        if told is False or (told is None and parent not in self._elections):
            return None
        return verdict.Line([place._replace(shares=verdict.reads(place.path)) for place in places])

    def _owner(self, path: Path) -> int:
        znode = self._tree.get(path)
        return znode.owner if znode is not None and znode.kind == "ephemeral" else 0

    def _standing(self, places: Sequence[verdict.Place]) -> Iterable[tuple[ClientTrace, Path]]:
        for place in places:
            client = self.clients.get((place.session, "")) if place.session else None
            if client is not None:
                yield client, place.path

    def _is_helped(self, client: ClientTrace, ahead: Path) -> bool:
        """Whether another session from the same host, which has no znode there itself, watches the one ahead."""
        if client.session in self._helped:
            return True
        parent, host = parent_of(ahead), _host(client)
        for other in self.clients.values():
            if (
                ahead in other.data_watches
                and not other.disconnected_at
                and parent not in other.queues
                and _host(other) == host
            ):
                self._helped[client.session] = None
                if len(self._helped) > MOST_REMEMBERED:
                    del self._helped[next(iter(self._helped))]
                return True
        return False

    def _left(self, client: ClientTrace, path: Path, line: verdict.Line) -> tuple[list[Path], list[Path]]:
        """Znodes ahead that it had before its connection broke or before it crashed, and others of which that is not
        sure. A new session is known to be the same client only by what it alone writes about itself."""
        if verdict.LIBRARY.match(name_of(path)):
            return [], []
        seen = client.queues.get(parent_of(path))
        found = list[Path]()
        if seen is not None and seen.created_after_reconnect and not seen.has_multiple_znodes:
            found = [one for one in self._before(client.session, path, line) if not self._minds(client, one, line)]
        maybe = [
            one
            for session, lost in self._silent.items()
            if lost <= client.first_connected_at
            for one in self._before(session, path, line)
            if self._is_like(client, path, line.places[line.at[one]])
        ]
        own = self._tree.get(path)
        if not maybe or own is None or not own.data:
            return found, maybe
        others = any(place.path not in maybe and self._is_like(client, path, place) for place in line.places)
        return (found, maybe) if others else (found + maybe, [])

    def _before(self, session: int, path: Path, line: verdict.Line) -> list[Path]:
        """The znodes of a session that stand in line before this one."""
        return [one for one in self._tree.owners.get(session, ()) if line.at.get(one, line.at[path]) < line.at[path]]

    def _minds(self, client: ClientTrace, own: Path, line: verdict.Line) -> bool:
        """Whether it still watches for this znode of its own. Then it has it on purpose."""
        at = line.at[own]
        return at > 0 and verdict.woken_by(client, line.places[at - 1].path)

    def _is_like(self, client: ClientTrace, path: Path, place: verdict.Place) -> bool:
        """Whether this znode of another session has the same data and name, and comes from the same host."""
        other = self.clients.get((place.session, "")) if place.session else None
        own, there = self._tree.get(path), self._tree.get(place.path)
        return (
            other is not None
            and own is not None
            and there is not None
            and place.session != client.session
            and _host(other) == _host(client)
            and name_of(place.path)[:-10] == name_of(path)[:-10]
            and there.data == own.data
        )


def _host(client: ClientTrace) -> str:
    return client.address.rpartition(":")[0]


def _number(path: Path) -> tuple[int, str]:
    return get_sequence_number(name_of(path)) or 0, path
