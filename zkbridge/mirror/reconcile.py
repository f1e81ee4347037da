"""Makes entries of the change log from watch events and from the znodes that were read after them. Pure.

The events are complete and in order, but they only say that something has happened. A znode that is read later shows
what has happened, but not the states between. So the log has an entry for each event. Its zxid, version and owner come
from the znode if the znode certainly shows this event.

ZooKeeper before 3.9 sends no zxid with an event. Then the zxid of a creation is the znode's czxid, that of a write is
its mzxid, and that of a deletion is its parent's pzxid. If a later change has overwritten this value, the entry is not
``sure``. It then has the highest zxid that is possible, which is that of the next entry with a known zxid.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Container, Iterable, Mapping, Sequence

import msgspec

from zkbridge.mirror.change_log import Entry
from zkbridge.mirror.tree import Difference, Tree
from zkbridge.model.observations import WatchEvent, WatchEventKind, format_hex
from zkbridge.model.znode import Znode, parent_of, version_distance
from zkbridge.protocol.base import Ms, Problem
from zkbridge.protocol.status import ACCEPT_HINT

MOST = 2_000
"""Events in one batch, at most."""


class Waiting:
    """Events that wait to be handled, in their order. It also counts them by path, so that a question about one path
    takes the same time however many there are."""

    def __init__(self, events: Iterable[WatchEvent] = ()) -> None:
        self.events: deque[WatchEvent] = deque()
        self._at = Counter[str]()
        self._moved = Counter[str]()
        self._below = Counter[str]()
        for event in events:
            self.add(event)

    def __contains__(self, path: object) -> bool:
        """Whether ``path`` must be read again."""
        return path in self._at or path in self._below

    def at(self, path: str) -> bool:
        """Whether the znode itself has an event."""
        return path in self._at

    def moved(self, path: str) -> bool:
        """Whether it was created or deleted."""
        return path in self._moved

    def below(self, path: str) -> bool:
        """Whether a child was created or deleted."""
        return path in self._below

    def add(self, event: WatchEvent) -> None:
        self.events.append(event)
        self._at[event.path] += 1
        if event.kind in ("created", "deleted"):
            self._moved[event.path] += 1
            self._below[parent_of(event.path)] += 1

    def take(self) -> WatchEvent:
        """Remove and return the oldest event."""
        event = self.events.popleft()
        _less(self._at, event.path)
        if event.kind in ("created", "deleted"):
            _less(self._moved, event.path)
            _less(self._below, parent_of(event.path))
        return event


def _less(counts: Counter[str], path: str) -> None:
    counts[path] -= 1
    if not counts[path]:
        del counts[path]


class Backlog:
    """``waiting`` has the events that are still to be handled. While the tree follows the leader, it has changes that
    reads may not show yet."""

    def __init__(self) -> None:
        self.waiting = Waiting()
        self.last = 0
        """The zxid up to which events are handled, after `stop`."""
        self._stop: int | None = None
        self._named = 0
        self._received = self._answered = 0
        self._asked: list[tuple[int, Callable[[], None]]] = []

    def add(self, event: WatchEvent, named: int) -> None:
        """Add an event. ``named``: the highest zxid that the server has sent until now."""
        if not self.waiting.events:
            self._named = named
        self.waiting.add(event)
        self._received += 1

    def take(self) -> list[WatchEvent]:
        """The oldest events, to handle them now."""
        left = len(self.waiting.events)
        if self._stop is not None:
            left = self._stop - self._taken
        return [self.waiting.take() for _ in range(min(MOST, left))]

    @property
    def _taken(self) -> int:
        return self._received - len(self.waiting.events)

    def clear(self) -> None:
        """Remove all events, because the whole tree is being read."""
        self.waiting, self._stop = Waiting(), None
        self._received += 1

    def stop(self, zxid: int) -> None:
        """Handle only the events until now. A reply with this ``zxid`` has just come."""
        if self._stop is None:
            self._stop, self.last = self._received, zxid

    @property
    def stopped(self) -> bool:
        """Whether all events until then were taken."""
        return self._stop is not None and self._taken >= self._stop

    def go_on(self) -> None:
        """Handle later events too."""
        self._stop = None

    def leave(self) -> list[Callable[[], None]]:
        """Remove all events, because the leader tells of these changes. Returns what `once_answered` was to call."""
        self.clear()
        asked, self._asked = self._asked, []
        return [then for _, then in asked]

    def forget(self, zxid: int) -> None:
        """Remove changes up to ``zxid``, which reads show from now on."""
        while self.waiting.events and self.waiting.events[0].zxid <= zxid:
            self.waiting.take()

    def reflected(self, named: int) -> int:
        """The highest transaction that the tree certainly includes, after replies with zxids up to ``named``.

        A reply can have a higher zxid than its data show, because the server applies more transactions while it
        answers. But the server has sent their events by then. So the tree includes everything up to the zxid before the
        first event that still waits.
        """
        return self._named if self.waiting.events else named

    def answered(self) -> None:
        """The tree now has everything that the events reported, except those that still wait."""
        self._answered = self._received - len(self.waiting.events)
        due = [then for until, then in self._asked if until <= self._answered]
        self._asked = [(until, then) for until, then in self._asked if until > self._answered]
        for then in due:
            then()

    def once_answered(self, then: Callable[[], None]) -> None:
        """Call ``then`` when the tree has everything from all events until now."""
        if self._received <= self._answered:
            then()
        else:
            self._asked.append((self._received, then))


class Reconciler:
    """Turns events into entries. It remembers the last logged state of znodes that were read before their events were
    handled.

    The state is not exact if a gap may have hidden later writes. ``parents``: as in `Mirror`.
    """

    def __init__(self, parents: Container[str] = ()) -> None:
        self._parents = parents
        self._logged: dict[str, tuple[Znode | None, bool]] = {}

    def entries(
        self,
        events: Sequence[WatchEvent],
        later: Waiting,
        differences: Sequence[Difference],
        tree: Tree,
        zxid: int,
        now: Ms,
    ) -> list[Entry]:
        """Entries for ``events``. All their paths and the parents of these paths must have been read.

        ``later``: events that came before the last of these reads, but are not in ``events``. ``differences``: the
        changes of ``tree`` by the reads. ``zxid``: the highest transaction that the reads can show.
        """
        changed = {difference.path: difference for difference in differences}
        own: dict[str, list[int]] = {}
        reborn: dict[str, int] = {}
        last_child: dict[str, int] = {}
        for index, event in enumerate(events):
            if event.kind == "children":
                continue
            own.setdefault(event.path, []).append(index)
            if event.kind != "data":
                reborn[event.path] = index
                if event.path != "/":
                    last_child[parent_of(event.path)] = index

        placed: list[tuple[int, Entry]] = []
        for path, indexes in own.items():
            before = self._before(path, changed, tree)
            after = self._follow(path, indexes, events, later, *before, tree, reborn, last_child, placed)
            self._keep(path, after, later, tree)
        for path in changed.keys() - own.keys():
            if later.at(path):
                self._keep(path, self._before(path, changed, tree), later, tree)
        placed.sort(key=lambda item: item[0])
        result = [entry for _, entry in placed]
        result += _unexplained(changed, own, last_child, later, now)
        _bound(result, zxid)
        return result

    def resume(self, differences: Sequence[Difference], later: Iterable[WatchEvent]) -> list[Difference]:
        """The part of ``differences`` after a gap that the log must have now.

        ``later``: events of the new connection that are not handled yet. A difference at the path of such an event may
        come from this event. Then it is left out here, and is logged with the event.
        """
        first: dict[str, WatchEventKind] = {}
        for event in later:
            first.setdefault(event.path, event.kind)
        told = []
        for difference in differences:
            path, old, new = difference.path, difference.old, difference.new
            kind = first.get(path, "children")
            if kind == "created":  # it did not exist before this event
                self._logged[path] = None, True
                if old is not None:
                    told.append(Difference(path, old, None))
            elif kind == "deleted" or (kind == "data" and old is not None and (new is None or old.czxid == new.czxid)):
                if old is not None:
                    self._logged[path] = old, False
            else:
                told.append(difference)
                if kind == "data":
                    self._logged[path] = new, False
        return told

    def begin(self, tree: Tree, later: Iterable[WatchEvent]) -> None:
        """The first tree was read. ``later``: as in `resume`."""
        self.resume([Difference(event.path, None, tree.get(event.path)) for event in later], later)

    def forget(self) -> None:
        """A new connection begins: forget the logged states."""
        self._logged.clear()

    def _before(self, path: str, changed: Mapping[str, Difference], tree: Tree) -> tuple[Znode | None, bool]:
        if path in self._logged:
            return self._logged.pop(path)
        return changed[path].old if path in changed else tree.get(path), True

    def _keep(self, path: str, after: tuple[Znode | None, bool], later: Waiting, tree: Tree) -> None:
        """Remember the state ``after`` the last entry of ``path`` if the tree already has a newer one."""
        if later.at(path) and after[0] != tree.get(path):
            self._logged[path] = after

    def _follow(
        self,
        path: str,
        indexes: Sequence[int],
        events: Sequence[WatchEvent],
        later: Waiting,
        state: Znode | None,
        exact: bool,
        tree: Tree,
        reborn: Mapping[str, int],
        last_child: Mapping[str, int],
        placed: list[tuple[int, Entry]],
    ) -> tuple[Znode | None, bool]:
        """Add an entry to ``placed`` for each event of one path. Returns the state after the last entry, and whether it
        is exact."""
        final, parent = tree.get(path), parent_of(path)
        run = 0
        for position, index in enumerate(indexes):
            event, following = events[index], indexes[position + 1] if position + 1 < len(indexes) else None
            last = following is None and not later.at(path)
            if event.kind == "data":
                run += 1
                if following is not None and events[following].kind == "data":
                    continue
                shown = final if last else None
                entry, state = _written(event, run, state, exact, shown)
                exact, run = exact or (shown is not None and not shown.is_unreadable), 0
            elif event.kind == "created":
                only_writes_follow = reborn[path] == index and not later.moved(path)
                entry, state = _created(event, final if only_writes_follow else None)
                exact = True
            else:
                telling = last_child.get(parent) == index and reborn.get(parent, -1) < index
                telling = telling and not later.below(parent) and not later.moved(parent)
                telling = telling and parent not in self._parents
                entry = _deleted(event, state, tree.get(parent) if telling else None, final, again=not last)
                state = None
            if not exact:
                entry.version = None
            placed.append((index, entry))
        return state, exact


def _written(
    event: WatchEvent, run: int, state: Znode | None, exact: bool, final: Znode | None
) -> tuple[Entry, Znode | None]:
    """The entry for ``run`` writes in a row. ``final``: the znode that was read, if it shows the last of these
    writes. If ``state`` is not ``exact``, it may already have some of them, or lack some that a gap hid."""
    entry = Entry("data", event.path, event.at, event.zxid, sure=event.zxid != 0, writes=run)
    if final is None or final.is_unreadable:
        if state is not None:
            entry.version = version_distance(state.version + run, 0)
            entry.owner = state.session
            state = msgspec.structs.replace(state, version=entry.version)
        return entry, state
    if (
        state is not None
        and state.czxid == final.czxid
        and (writes := version_distance(final.version, state.version)) > 0
    ):
        entry.writes = writes if exact else max(run, writes)
    entry.zxid, entry.sure = final.mzxid, True
    entry.version, entry.owner = final.version, final.session
    return entry, final


def _created(event: WatchEvent, final: Znode | None) -> tuple[Entry, Znode | None]:
    """The entry for a creation. ``final``: the znode that was read, if it is the one that was created. Later writes do
    not matter."""
    entry = Entry("created", event.path, event.at, event.zxid, sure=event.zxid != 0, version=0)
    if final is None or final.is_unreadable:
        return entry, final
    entry.zxid, entry.sure, entry.owner = final.czxid, True, final.session
    return entry, msgspec.structs.replace(final, version=0)


def _deleted(event: WatchEvent, state: Znode | None, parent: Znode | None, final: Znode | None, again: bool) -> Entry:
    """The entry for a deletion. ``parent``: the parent that was read, if its pzxid shows this deletion."""
    entry = Entry("deleted", event.path, event.at, event.zxid, sure=event.zxid != 0)
    unseen = again and state is not None and final is not None and state.czxid == final.czxid
    if state is not None and not unseen:
        entry.owner, entry.version = state.session, state.version
    if not event.zxid and parent is not None and not parent.is_unreadable:
        entry.zxid, entry.sure = parent.pzxid, True
    return entry


def found(gap: Entry, differences: Sequence[Difference]) -> list[Entry]:
    """The entry for a ``gap`` and the entries for the differences after it, in the order of their zxids. If a
    difference is later than ``gap.until``, this value is raised."""
    result: list[Entry] = []
    moved = {parent_of(d.path) for d in differences if d.old is None or d.new is None or d.old.czxid != d.new.czxid}
    for difference in differences:
        old, new = difference.old, difference.new
        if old is not None and (new is None or new.czxid != old.czxid and not new.is_unreadable):
            result.append(Entry("deleted", difference.path, gap.at, sure=False, owner=old.session, lost=gap.lost))
        entry = _explain(difference, gap.at, children=difference.path not in moved)
        if entry is not None and entry.kind != "deleted":
            result.append(entry)
    result.sort(key=lambda entry: (entry.zxid or 0, entry.path.count("/")))
    gap.until = max([gap.until, *(entry.zxid for entry in result)])
    for entry in result:
        entry.found = True
        entry.zxid = entry.zxid or gap.until
    return [gap, *result]


def _unexplained(
    changed: Mapping[str, Difference],
    own: Mapping[str, list[int]],
    last_child: Mapping[str, int],
    later: Waiting,
    now: Ms,
) -> list[Entry]:
    """Entries for differences without an event, such as a changed ACL, or a znode that the session may not read."""
    result = []
    for path, difference in changed.items():
        if path in own or later.at(path):
            continue
        entry = _explain(difference, now, children=path not in last_child and not later.below(path))
        if entry is not None:
            entry.found = difference.old is None  # it may have existed for a long time
            result.append(entry)
    return result


def _explain(difference: Difference, now: Ms, *, children: bool) -> Entry | None:
    """The entry for the most important difference between two states. Changes among the children count only with
    ``children``. None if there is nothing to log."""
    path, old, new = difference.path, difference.old, difference.new
    if new is None:
        gone = old or Znode()
        return Entry("deleted", path, now, sure=False, version=gone.version, owner=gone.session)
    owner = new.session
    if old is None or (old.czxid != new.czxid and not old.is_unreadable and not new.is_unreadable):
        return Entry("created", path, now, new.czxid, sure=new.czxid != 0, version=new.version, owner=owner)
    if old.is_unreadable != new.is_unreadable or old.aversion != new.aversion:
        return Entry("acl", path, now, sure=False, owner=owner)
    if old.mzxid != new.mzxid:
        writes = max(1, version_distance(new.version, old.version))
        return Entry("data", path, now, new.mzxid, version=new.version, writes=writes, owner=owner)
    if children and old.pzxid != new.pzxid:
        return Entry("children", path, now, new.pzxid)
    return None


def _bound(entries: Sequence[Entry], zxid: int) -> None:
    """If the zxid of an entry is not known, set it to the highest possible one."""
    highest = zxid
    for entry in reversed(entries):
        if entry.sure and entry.zxid:
            highest = min(highest, entry.zxid)
        elif not entry.zxid:
            entry.zxid, entry.sure = highest, False


OWN = "/zookeeper"
"""Each server writes to this path and below it by itself."""

HINT = f"The ensemble was restored from a backup, rebuilt, or lost its disks. Zooscope shows its current state. {ACCEPT_HINT}"


def rewound(differences: Sequence[Difference], get: Callable[[str], Znode | None]) -> Problem | None:
    """Returns a problem if the ensemble has lost changes, because it was restored from a backup or set up again.

    ``differences``: what was different after a gap. Some differences are impossible in an ensemble that keeps its data.
    If there are none of these, the result is None. ``get`` gives a znode of the new tree.

    Zxids alone do not show a loss. A restored ensemble continues to count, and soon reaches the old zxid with other
    transactions. But the zxids in the Stat of a znode never decrease.
    """
    lost = [each for each in differences if not _own(each.path) and _is_lost(each, get)]
    if not lost:
        return None
    first = min(lost, key=lambda each: (each.path.count("/"), each.path))
    old, new = first.old, first.new
    assert old is not None
    more = f" ({len(lost) - 1:,} more affected)" if len(lost) > 1 else ""
    was = f"written at zxid {format_hex(old.mzxid)}"
    now = (
        "missing, with no evidence of a deletion"
        if new is None
        else f"a different znode at zxid {format_hex(new.mzxid)}"
    )
    text = (
        f"The ensemble has lost changes that Zooscope had already seen: {first.path[:200]} was {was}, and is "
        f"now {now}{more}."
    )
    return Problem("restored", text, HINT)


def _own(path: str) -> bool:
    return path == OWN or path.startswith(f"{OWN}/")


def _is_lost(difference: Difference, get: Callable[[str], Znode | None]) -> bool:
    old, new = difference.old, difference.new
    if old is None:
        return False
    if new is None:
        # A deletion changes the parent's pzxid, which is then higher than the czxid of the deleted znode.
        parent = get(parent_of(difference.path))
        return parent is not None and parent.pzxid < old.czxid
    if new.czxid != old.czxid:
        return new.czxid < old.czxid
    if new.mzxid != old.mzxid:
        return new.mzxid < old.mzxid
    return (new.ctime, new.mtime, new.version) != (old.ctime, old.mtime, old.version)
