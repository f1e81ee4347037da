"""Finds the systems that are declared, wherever they are in the tree, and follows them. Pure.

Each znode that a session holds is looked up in an index of marks, so the cost is bounded by their number and not by the
tree's. A system is read again only when something changed that its declaration had looked at.
"""

from __future__ import annotations

import logging
import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping
from functools import lru_cache
from typing import Any

import msgspec

from zkbridge.applications.budget import CpuBudget
from zkbridge.applications.declarations import HEX, UUID, Index, Look, Place, State, System, expand
from zkbridge.applications.decoding import MAX_DECODED_BYTES
from zkbridge.applications.reading import MAX_TALLY_KEYS, MAX_TOTAL_TALLY_BYTES, Reading, Tally, estimate_charge_bytes
from zkbridge.applications.registry import KNOWN
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.observations import format_hex, parse_hex
from zkbridge.model.text import capitalize_name, format_count, format_list, sanitize_name
from zkbridge.model.znode import join, name_of, parent_of
from zkbridge.protocol.base import Ms, Sources
from zkbridge.protocol.groups import Group, GroupHealth, Groups, Member, MissingMember
from zkbridge.protocol.znodes import Change, get_sequence_number

MOST_MEMBERS = 1_000
"""Members of one group that are listed."""

_LARGE = 200
"""Znodes to look at, from which on a group is not read again at each change."""

MOST_COUNTED = 2_000
"""Znodes that are counted in one `refresh`: about a fifth of a second. The others are counted in the next ones."""

# How long an application may wait for CPU time before its status is marked as incomplete.
MAX_DEFERRAL_MS = 1_000

# Applications are not detected below this level. Finding the application around a znode visits each ancestor, so
# without a limit a chain of nested locks would take quadratic time.
MAX_DEPTH_LEVELS = 64

_SENTENCE, _WRONG = 400, 20
"""Letters of a sentence, and how many sentences tell what is wrong: names in them are from outside."""

_SEARCHED = 200
"""Letters of a znode's name in which an id is looked for: it can have a million."""

FORGET = 60_000
"""ms without a member after which a group is forgotten that no declaration knows."""

REMEMBER = 24 * 3_600_000
"""The same of a system of which nothing else is in the tree."""

_COMMON = frozenset({"election", "latch", "leader", "leaders", "leadership", "lock", "locks", "master", "mutex"})
"""Names that tell nothing without the one above them."""

_SYSTEM = "/zookeeper/"
_NAMELESS = System("", "", "")
_NOTHING = Tally()

_UNREAD = "Some of its data has not been read yet."
_REJECTED = "The status is incomplete: some znode data is malformed or too large to analyze."
_DENIED = "The status is incomplete: an ACL keeps Zooscope from reading some of its znodes."
_DEFERRED = "The status may be out of date: Zooscope is still analyzing recent changes."
_BROKE = "Analyzing this application failed. See the bridge's log."

_index = lru_cache(4)(Index)

logger = logging.getLogger(__name__)


class Finder:
    """Track the applications in ``tree``.

    Args:
        pinned: Applications known to be at a path, even while they have no members.
        cpu_clock: Returns the thread's CPU time in seconds. With it, `refresh` defers work that exceeds its time slice.
    """

    _decode_budget_bytes = MAX_DECODED_BYTES

    def __init__(
        self,
        tree: TreeReader,
        pinned: Mapping[str, System] | None = None,
        systems: tuple[System, ...] = KNOWN,
        cpu_clock: Callable[[], float] | None = None,
    ) -> None:
        self._budget = CpuBudget(cpu_clock or (lambda: 0.0))
        self._deferred_since: dict[str, Ms] = {}
        self._tree = tree
        self._index = _index(systems)
        self._pinned = dict(pinned or {})
        self._systems = dict(self._pinned)
        """What was found at each path, which it stays while that exists."""
        self._groups: dict[str, Group] = {}
        self._held: dict[str, dict[str, int]] = {}
        """Paths of znodes that sessions hold, and of services, with their owners, by their parent."""
        self._marks: dict[str, list[tuple[str, System]]] = {}
        """Where each of them may belong, and znodes that stay."""
        self._marked: dict[str, dict[System, set[str]]] = {}
        """The same, by the path of the system."""
        self._denied: dict[tuple[str, System, bool], set[str]] = {}
        """Unreadable znodes, by the results of `Index.conceals`."""
        self._reading = Reading(tree, self._held)
        self._tallies: dict[str, tuple[System, Tally]] = {}
        self._uncounted: dict[str, dict[str, None]] = {}
        """By path of a system: znodes that it counts, and that changed or were not counted yet. The order keeps
        siblings together, because they share cached documents."""
        self._left = 0
        """How many of them may still be counted in this `refresh`."""
        self._dirty: set[str] = set()
        self._read_at: dict[str, Ms] = {}
        self._empty: dict[str, Ms] = {}
        """Groups that have no member, nor anything else to know them by, and since when."""
        self._failed: set[System] = set()
        self._nameless: dict[str, set[int]] = {}
        """Sessions by path of their group, where nothing in the tree names them."""
        self._hosts: dict[int, str] = {}
        """What these are called instead, once that is known; '' where another member is on the same host."""
        self._used: dict[str, set[str]] = {}
        """Znodes whose data each group is told from."""

    # ---- changes in ----

    def rescan(self) -> None:
        """Forget what was read and look at every ephemeral and service: after a new reading of the whole tree."""
        self._dirty = set(self._groups) | set(self._pinned)
        for one in (self._held, self._marks, self._marked, self._read_at, self._tallies, self._uncounted):
            one.clear()
        self._denied.clear()
        for path in self._tree.unreadable:
            self._track_access(path)
        self._reading.restart()
        self._budget.extend_next_slice()
        for paths in (*self._tree.owners.values(), self._tree.services, self._tree.named(self._index.staying)):
            for path in paths:
                self._place(path)

    def note(self, changes: Iterable[Change]) -> None:
        """Take in changes that the tree has already applied."""
        for change in changes:
            if change.kind not in ("gap", "children"):
                self._note(change.path, written=change.kind == "data")

    def arrived(self, path: str, mzxid: int, data: bytes) -> None:
        """The data of one of the znodes that are `wanted` were read, as the transaction ``mzxid`` left them."""
        self._reading.arrived(path, mzxid, data)
        self._changed(path)

    def locate(self, host: Callable[[int], str]) -> None:
        """Call members that nothing in the tree names by the ``host`` that a session comes from, '' where that is not
        known. Each keeps the name that it gets."""
        there = self._tree.owners
        self._hosts = {session: name for session, name in self._hosts.items() if session in there}
        for path, sessions in self._nameless.items():
            found = {session: host(session) for session in sessions - self._hosts.keys()}
            others = Counter([*found.values(), *(self._hosts.get(session, "") for session in sessions)])
            if fresh := {session: name if others[name] == 1 else "" for session, name in found.items() if name}:
                self._hosts |= fresh
                self._dirty.add(path)

    def wanted(self, now: Ms, most: int) -> list[str]:
        """Znodes whose data a system needs whole: so many at the most. `arrived` must follow for each, or nothing."""
        return self._reading.wanted(now, most)

    def sources(self, group: Group) -> set[str]:
        """Its members, and the znodes whose data it is told from."""
        return {member.path for member in group.members} | self._used.get(group.path, set())

    @property
    def used(self) -> set[str]:
        """Znodes whose data names and sentences are made of. Very many that are only counted are not among them."""
        return set().union(*(used for path, used in self._used.items() if path in self._groups))

    @property
    def member_parents(self) -> Collection[str]:
        """The parents of all ephemerals and services."""
        return self._held.keys()

    def _note(self, path: str, *, written: bool) -> None:
        """``written``: only its data differ. Many members write theirs every few seconds and nobody is told."""
        self._reading.drop(path)
        self._track_access(path)
        self._changed(path, written=written)
        if not written:
            self._changed(parent_of(path) + "/")
            if path in self._systems or path in self._groups:
                self._dirty.add(path)
        self._place(path, written=written)

    def _track_access(self, path: str) -> None:
        # An ephemeral has no children, and its owner is all that most declarations need.
        znode = self._tree.get(path)
        is_denied = znode is not None and znode.is_unreadable and znode.kind != "ephemeral"
        for key in self._index.conceals(path) if is_denied or self._denied else ():
            paths = self._denied.setdefault(key, set())
            if is_denied != (path in paths):
                paths ^= {path}
                self._dirty.add(key[0])
            if not paths:
                del self._denied[key]

    def _changed(self, path: str, *, written: bool = False) -> None:
        """What had looked at ``path`` is to be read again; where it was only ``written``, what had read its data."""
        for place, system, _ in self._index.counts(path):
            if self._tallies.get(place, (None,))[0] is system:
                self._uncounted.setdefault(place, {})[path] = None
            elif place not in self._tallies and system in self._marked.get(place, ()):
                self._dirty.add(place)  # it may have been none only because there was nothing to count
        for place, part in self._reading.readers(path):
            if part:
                self._uncounted.setdefault(place, {})[part] = None
            elif not written or path in self._used.get(place, ()):
                self._dirty.add(place)

    def _place(self, path: str, *, written: bool = False) -> None:
        """Remember whether a session holds a znode, and where it may belong: the same however we came to know of it."""
        parent, znode = parent_of(path), self._tree.get(path)
        if znode is not None and (znode.kind == "ephemeral" or path in self._tree.services):
            marks = self._index.held(path, znode.data)
            held = self._held.setdefault(parent, {})
            same = written and held.get(path) == znode.owner
            places = {parent, *(place for place, _ in marks)}
            self._dirty.update(place for place in places if not same or path in self._used.get(place, ()))
            held[path] = znode.owner
        else:
            stays = znode is not None and name_of(path) in self._index.staying
            marks = self._index.stays(path) if stays else []
            if path in self._held.get(parent, ()):
                self._dirty.add(parent)
                del self._held[parent][path]
                if not self._held[parent]:
                    del self._held[parent]
        self._mark(path, marks)

    def _mark(self, path: str, marks: list[tuple[str, System]]) -> None:
        """Remember where a znode may belong, instead of where it did."""
        if marks == self._marks.get(path, []):
            return
        for place, system in self._marks.pop(path, ()):
            self._dirty.add(place)
            marked = self._marked[place]
            marked[system].discard(path)
            if not marked[system]:
                del marked[system]
            if not marked:
                del self._marked[place]
        for place, system in marks:
            self._marks[path] = marks
            self._dirty.add(place)
            self._marked.setdefault(place, {}).setdefault(system, set()).add(path)

    # ---- groups out ----

    def refresh(self, now: Ms) -> dict[str, tuple[Group | None, Group | None]]:
        """Evaluate the applications that changed, and return the groups that differ as (before, after).

        Work that exceeds the CPU budget is left for later calls. An application with very many znodes is also
        evaluated less often. In both cases `waits` is true in the meantime.
        """
        previous: dict[str, Group | None] = {}
        expired = {
            path
            for path, since in self._empty.items()
            if now - since >= (REMEMBER if self._groups[path].kind else FORGET)
        }
        self._left = MOST_COUNTED
        self._dirty |= expired
        due = self._dirty | self._uncounted.keys()
        with self._budget.run_slice(now):
            while due:
                changed_roots = self._evaluate(due, expired, previous, now)
                # An application that appears claims the znodes under it, and one that disappears releases them.
                candidates = {*self._held, *self._groups} if changed_roots else set()
                due = {path for path in candidates if not _is_too_deep(path) and _below(path, changed_roots)}
                self._dirty |= due
                for path in due:
                    self._read_at.pop(path, None)
        if not self._uncounted:
            self._reading.decoder.clear()
        return {path: (before, after) for path, before in previous.items() if before != (after := self.get(path))}

    def _evaluate(self, paths: set[str], expired: set[str], previous: dict[str, Group | None], now: Ms) -> set[str]:
        """Evaluate as many of ``paths`` as the budget admits, saving their groups in ``previous`` first.

        Returns:
            The top znodes of the applications that appeared or disappeared.
        """
        changed_roots = set()
        known = {path for path in paths if path in self._groups or path in self._index.root_children}
        expensive = {path for path in known if self._budget.rank(path)}
        # Applications precede the paths under them, so that those are not briefly reported as groups of their own.
        # Expensive ones come last because they use up the slice.
        for batch in (sorted(known - expensive), sorted(paths - known), sorted(expensive, key=self._budget.rank)):
            for path in batch:
                if not self._budget.admits(path):
                    if path not in known:
                        break
                    self._defer(path, previous, now)
                    continue
                self._deferred_since.pop(path, None)
                previous.setdefault(path, self._groups.get(path))
                old_system = self._spans(path)
                with self._budget.measure(path):
                    self._update(path, now, has_expired=path in expired)
                expired.discard(path)
                if path not in self._groups:
                    self._budget.forget(path)
                if old_system != (new_system := self._spans(path)):
                    changed_roots.add((new_system or old_system or _NAMELESS).place(path))
        return changed_roots

    def _update(self, path: str, now: Ms, *, has_expired: bool) -> None:
        if path in self._uncounted and self._catch_up(path):
            self._dirty.add(path)
        if has_expired:
            del self._empty[path]
            if path not in self._pinned:
                self._systems.pop(path, None)
        elif path not in self._dirty or self._rests(path, now):
            return
        self._dirty.discard(path)
        group = self._read(path, None if has_expired else self._groups.get(path))
        if group is not None:
            self._groups[path] = group
        else:
            self._groups.pop(path, None)
        if group is None or path in self._pinned or (path in self._marked if group.kind else _several(group)):
            self._empty.pop(path, None)
        else:
            self._empty.setdefault(path, now)

    def _defer(self, path: str, previous: dict[str, Group | None], now: Ms) -> None:
        group = self._groups.get(path)
        if group is None or group.incomplete or now - self._deferred_since.setdefault(path, now) < MAX_DEFERRAL_MS:
            return
        previous.setdefault(path, group)
        self._dirty.add(path)
        state = "unknown" if group.state == "ok" else group.state
        says = sanitize_name(" ".join([_DEFERRED, *group.problems]), _SENTENCE * 2)
        self._groups[path] = msgspec.structs.replace(group, state=state, message=says, incomplete=True)

    def waits(self, path: str) -> bool:
        """Whether a znode may belong to a group that is not read again yet."""
        if not self._dirty:
            return False
        places = {parent_of(path), *(place for place, _ in self._index.held(path, b""))}
        return not places.isdisjoint(self._dirty)

    def get(self, path: str) -> Group | None:
        return self._groups.get(path)

    def of(self, parent: str) -> Group | None:
        """The group that children of ``parent`` may take part in: there, or of a system around it."""
        return self._groups.get(parent) or self._groups.get(self._around(parent))

    def around(self, path: str) -> str:
        """Path of the system that has ``path`` further down; '' for none."""
        return self._around(path)

    def all(self) -> Iterable[Group]:
        return self._groups.values()

    def value(self) -> Groups:
        return Groups(dict(sorted(self._groups.items())))

    def count(self, path: str) -> int:
        """Members of the group at ``path``; where none is known, its ephemerals and services."""
        group = self._groups.get(path)
        if group is None or len(group.members) >= MOST_MEMBERS:
            return len(self._held.get(path, ()))
        return sum(bool(member.session) for member in group.members) if group.line else len(group.members)

    def main(self) -> str:
        """The group for the stage when nobody chose one: the best election, '' for none."""
        order = {"election": 0, "lock": 1, "membership": 2, "registry": 3, "": 4}
        ranked = sorted(
            self._groups.values(),
            key=lambda group: (
                order[group.kind],
                not group.certain,
                not group.members,
                -len(group.members),
                group.path,
            ),
        )
        return ranked[0].path if ranked else ""

    # ---- inside ----

    def _rests(self, path: str, now: Ms) -> bool:
        marked = sum(map(len, self._marked.get(path, {}).values()))
        size = max(marked, len(self._held.get(path, ())), self._reading.listed(path))
        if size < _LARGE:
            return False
        if path in self._read_at and now - self._read_at[path] < size / 4:
            return True
        self._read_at[path] = now
        return False

    def _spans(self, path: str) -> System | None:
        """The system at ``path``, if it has znodes further down."""
        system = self._systems.get(path)
        return system if system is not None and path in self._groups and system.deep else None

    def _around(self, path: str) -> str:
        """Path of the system that has ``path`` below it; '' for none."""
        above = "/"
        for name in path.split("/", MAX_DEPTH_LEVELS + 1)[1:]:
            for group in (above, *self._index.root_children) if above == "/" else (above,):
                system = self._spans(group)
                if system is None or group == path or system.place(group) != above:
                    continue
                if system.has(path[len(above.rstrip("/")) + 1 :]):
                    return group
            above = join(above, name)
        return ""

    def _read(self, path: str, before: Group | None) -> Group | None:
        look, group, found = self._reading.look(self._decode_budget_bytes), None, None
        is_excluded = f"{path}/".startswith(_SYSTEM) or _is_too_deep(path)
        if not (is_excluded or self._tree.get(path) is None or self._around(path)):
            systems = self._candidates(path)
            for found in systems:
                group = self._group(path, found, look)
                if group is not None:
                    break
            else:
                found, group = None, self._unknown(path, before, look.used)
        self._reading.took(path, "", look)
        self._used.pop(path, None)
        self._nameless.pop(path, None)
        sessions = {parse_hex(one.session): one.label for one in group.members} if group is not None else {}
        if nameless := {one for one, label in sessions.items() if one and (not label or one in self._hosts)}:
            self._nameless[path] = nameless
        if look.used:
            self._used[path] = look.used
        if found is not None:
            self._systems[path] = found
        elif path not in self._pinned:
            self._systems.pop(path, None)
        if path in self._tallies and self._tallies[path][0] is not found:
            del self._tallies[path]
            self._uncounted.pop(path, None)
            self._reading.forget_parts(path)
        # A declaration also reads optional znodes. One that does not exist has no ACL that could allow an export.
        sources = Sources.of(data=(source for source in look.used if self._tree.get(source) is not None))
        return msgspec.structs.replace(group, sources=sources) if group is not None else None

    def _candidates(self, path: str) -> list[System]:
        """Systems that may be at ``path``, the best first. Anybody may put a znode beside those of a system: one that
        fits a recipe, or that no session holds, does not take its place."""

        def rank(system: System) -> tuple[bool, bool, int]:
            held = any(one in self._held.get(parent_of(one), ()) for one in marked[system])
            return not system.deep, not held, self._index.order[system]

        marked = self._marked.get(path, {})
        found = sorted(marked, key=rank)
        known = self._systems.get(path)
        # What stays tells whether such a system is still there; of others nothing is left while nobody takes part.
        if known is not None and path != "/" and (path in self._pinned or not known.stays):
            found.append(known)
        return found

    def _unknown(self, path: str, before: Group | None, used: set[str]) -> Group | None:
        """Who holds ephemerals there, where no declaration knows more."""
        held = self._held.get(path, ())
        look = self._reading.look(self._decode_budget_bytes)
        places = [Place(look, one) for one in sorted(held)]
        sessions = len({place.owner for place in places} - {0})
        # Anybody may put an ephemeral anywhere: by itself it makes no group.
        if sessions < 2 and (before is None or before.kind or path == "/"):
            return None
        members = [_member(place, _said(place), _NAMELESS) for place in places[:MOST_MEMBERS]]
        used |= look.used
        holds = "1 session owns" if sessions == 1 else f"{sessions:,} sessions own"
        why = f"{holds} ephemeral znodes here. No known application uses this layout."
        return Group(path, "", "", members, reason=why, name=name_of(path), message=f"{holds} ephemeral znodes here.")

    def _group(self, path: str, system: System, look: Look) -> Group | None:
        marked = self._marked.get(path, {}).get(system, ())
        found = [one for one in marked if one in self._held.get(parent_of(one), ())]
        if system.line and not system.deep:
            # A persistent znode has its place in line too, though no session holds it.
            mark = re.compile(system.marks)
            found = [join(path, name) for name in self._tree.names(path) if mark.fullmatch(name)]
            look.seen.add(path + "/")
        found.sort(key=_place if system.numbered else None)
        # Each child that fits is a member, and needs no look beyond those that are listed.
        places = [Place(look, one) for one in (look.truncate(found) if system.deep else found[:MOST_MEMBERS])]
        look.counted = lambda: self._tally(path, system)
        try:
            state = system.read(Place(look, system.place(path)), places)
            if state is None:
                return None
            if isinstance(state.problems, str) or isinstance(state.critical, str):
                raise TypeError("'problems' and 'critical' must be lists of sentences")
            return self._told(path, system, state, len(found), look)
        except Exception:  # also where it gave something of a wrong type
            self._fails(system)
            members = [
                _member(place, "", system) for place in places[:MOST_MEMBERS] if not system.has_fixed_name(place)
            ]
            name = sanitize_name(_own_name(path) or system.title)
            return Group(
                path, system.kind, system.title, members, name=name, message=_BROKE, failed=True, incomplete=True
            )

    def _told(self, path: str, system: System, state: State, total: int, look: Look) -> Group:
        """What a declaration read, as a group. ``total``: znodes that fit a mark, of which not all may be listed."""
        members = [
            _member(place, name or self._host_name(place, system), system, state.notes) for place, name in state.members
        ]
        counting = path in self._uncounted
        has_all_members = not look.is_truncated and (path, system, True) not in self._denied
        if counting or not has_all_members:
            state = state._replace(message="", problems=(), critical=(), expected_members=())
        state = state._replace(problems=[*state.critical, *state.problems])
        absent = {*state.expected_members} - {member.label for member in members}
        if system.deep:  # a session may have several znodes in it
            first: dict[str, Member] = {}
            for one in members:
                first.setdefault(one.session or one.path, one)
            members = [*first.values()]
        leader = _leader(system, state, members)
        if leader is not None and leader not in members:
            members.insert(0, leader)
            absent.discard(leader.label)
        why = "Recognized by its znode names."
        if system.line:
            why += f" The lowest sequence number {'holds the lock' if system.kind == 'lock' else 'leads'}."
        total = len(members) if system.deep else total
        if total > MOST_MEMBERS:
            why += f" The first {MOST_MEMBERS:,} of {total:,} members are listed."
        waiting = _waiting(system, state, leader, members)
        group = Group(
            path=path,
            kind=system.kind,
            layout=system.title,
            members=members[:MOST_MEMBERS],
            leader=leader.path if leader is not None else "",
            leader_session=leader.session if leader is not None else "",
            since=_since(state.leader),
            certain=system.certain,
            reason=why,
            line=system.line,
            role=system.role or ("holder" if system.kind == "lock" else ""),
            name=sanitize_name(state.name or _own_name(path) or system.title),
            problems=[sanitize_name(one, _SENTENCE) for one in state.problems[:_WRONG]],
            next=waiting[0].path if len(waiting) == 1 else "",
            no_failover=sanitize_name(state.no_failover, _SENTENCE),
            stable_names=system.stable_names,
            missing=[MissingMember(sanitize_name(name)) for name in sorted(absent)[:MOST_MEMBERS]],
            critical=[sanitize_name(problem, _SENTENCE) for problem in state.critical[:_WRONG]],
        )
        gap = self._explain_incomplete(path, system, look)
        condition, says = describe(system, state, leader, members, waiting, gap, has_all_members=has_all_members)
        return msgspec.structs.replace(
            group, state=condition, message=sanitize_name(says, _SENTENCE * 2), incomplete=bool(gap)
        )

    def _host_name(self, znode: Place, system: System) -> str:
        # A leader that is briefly named after its host would later be reported as a missing member.
        return "" if system.has_fixed_name(znode) else self._hosts.get(znode.owner, "")

    def _explain_incomplete(self, path: str, system: System, look: Look) -> str:
        """Return why the application's status is incomplete, or '' if it is complete."""
        _, tally = self._tallies.get(path, (system, _NOTHING))
        if tally.failed:
            return _BROKE
        if (path, system, True) in self._denied or (path, system, False) in self._denied:
            return _DENIED
        if tally.rejected or look.has_rejected_data:
            return _REJECTED
        if path in self._uncounted or look.lacks or self._reading.lacks(path):
            return _UNREAD
        return ""

    def _tally(self, path: str, system: System) -> Mapping[Any, int]:
        """What the many znodes of a system come to. Each is counted once, and then as it changes."""
        if path not in self._tallies or self._tallies[path][0] is not system:
            self._reading.forget_parts(path)
            self._tallies[path] = system, Tally()
            at = system.place(path)
            if parts := dict.fromkeys(part for mark in system.counts for part in expand(self._tree, at, mark)):
                self._uncounted[path] = parts
                self._left = max(self._left, 1)  # a declaration may ask whether there are any
                self._catch_up(path)
        return self._tallies[path][1].sums

    def _catch_up(self, path: str) -> bool:
        """Count pending znodes until the budget runs out. Return whether the group has to be evaluated again."""
        pending = self._uncounted[path]
        has_changed = False
        while pending and self._left:
            self._left -= 1
            has_changed |= self._count(path, pending.popitem()[0])
            if self._budget.is_exhausted:
                break
        if not pending:
            del self._uncounted[path]
        group = self._groups.get(path)
        return has_changed or not pending or group is None or not group.incomplete

    def _count(self, path: str, part: str) -> bool:
        """Count the znode ``part`` of the application at ``path``. Return whether that affects its status."""
        system, tally = self._tallies[path]
        look = self._reading.look(self._decode_budget_bytes)
        znode = Place(look, part)
        gaps_before = (part in tally.failed, part in tally.rejected, self._reading.lacks(path))
        tally.failed.discard(part)
        tally.rejected.discard(part)
        counts: dict[Any, int] = {}
        for place, counting_system, mark in self._index.counts(part):
            if place == path and counting_system is system and znode:
                try:
                    result = dict(system.counts[mark](znode))
                    sum(result.values())  # Raises unless all values are numbers.
                    counts = result
                except Exception:
                    self._fails(system)
                    tally.failed.add(part)
        if look.has_rejected_data or not self._can_retain(tally, counts):
            tally.rejected.add(part)
            counts = {}
        self._reading.took(path, part, look)
        gaps_after = (part in tally.failed, part in tally.rejected, self._reading.lacks(path))
        return tally.put(part, counts) or gaps_before != gaps_after

    def _can_retain(self, tally: Tally, counts: Mapping[Any, int]) -> bool:
        if len(counts) > MAX_TALLY_KEYS:
            return False
        size_bytes = estimate_charge_bytes(counts)
        total_bytes = sum(other.charged_bytes for _, other in self._tallies.values()) if size_bytes else 0
        return tally.has_capacity(counts, size_bytes) and total_bytes + size_bytes <= MAX_TOTAL_TALLY_BYTES

    def _fails(self, system: System) -> None:
        if system not in self._failed:
            self._failed.add(system)
            logger.exception(
                "The declaration of %s raised an error. Its status is reported as 'unknown'.", system.title
            )


class Lines(Finder):
    """Tells only of groups whose members stand in line: for these, all children of one znode are enough to know. Other
    systems have znodes elsewhere, which a small tree may lack."""

    # Callers need the result of a single `refresh`, which has no time limit, so only small documents are decoded.
    _decode_budget_bytes = 0

    def get(self, path: str) -> Group | None:
        found = super().get(path)
        return found if found is not None and found.line else None

    def of(self, parent: str) -> Group | None:
        return self.get(parent)


def _is_too_deep(path: str) -> bool:
    return path.count("/") > MAX_DEPTH_LEVELS


def _below(path: str, places: set[str]) -> bool:
    """Whether one of the places is above it."""
    end = path.rfind("/")
    while end > 0 and path[:end] not in places:
        end = path.rfind("/", 0, end)
    return end > 0 or (path != "/" and "/" in places)


def _several(group: Group) -> bool:
    """Whether several sessions take part."""
    return len({one.session for one in group.members}) > 1


def _leader(system: System, state: State, members: list[Member]) -> Member | None:
    """The member whose session leads; it need not be among the members that the declaration gave."""
    if state.leader is None:
        first = members[0] if system.line and members else None
        return first if first is not None and first.session and not first.shares else None
    if not state.leader.owner:
        return None
    session = format_hex(state.leader.owner)
    if member := next((member for member in members if member.session == session), None):
        return member
    name = system.leader_name(state.leader)
    return _member(state.leader, name, system, state.notes) if name else Member(state.leader.path, session)


def _since(leads: Place | None) -> Ms | None:
    """When the leader's znode was made. One with a number was made when its owner got in line."""
    return leads.znode.ctime if leads is not None and leads.owner and get_sequence_number(leads.name) is None else None


def _waiting(system: System, state: State, leader: Member | None, members: list[Member]) -> list[Member]:
    """Who takes over from the leader: whoever stands next in line, or all that stand by."""
    if leader is None:
        return []
    if system.line:
        after = members[1:2] if members[0] is leader else []
        return [one for one in after if one.session and not one.shares]
    stand_by = {format_hex(place.owner) for place in state.waiting} - {leader.session}
    return [one for one in members if one.session in stand_by]


def describe(
    system: System,
    state: State,
    leader: Member | None,
    members: list[Member],
    waiting: list[Member],
    unread: str,
    *,
    has_all_members: bool,
) -> tuple[GroupHealth, str]:
    """How a system is, and that in words. ``unread``: why not all is known of it."""
    if leader is None and not has_all_members:
        return "unknown", unread
    must = system.kind == "election" and bool(members or system.stays)
    if leader is not None:
        name, after = leader.display_name, [one.display_name for one in waiting]
        says = capitalize_name(name) + (
            " holds the lock" if system.kind == "lock" else f" is the {system.role}" if system.role else " leads"
        )
        if after and system.line:
            says += f", {after[0]} is next in line"
        elif after:
            who = format_list(after) if len(after) < 4 else f"{len(after)} others"
            says += f", {who} {'is' if len(after) == 1 else 'are'} on standby"
        says += "."
    elif must:
        says = f"There is no {system.role or 'leader'}."
    elif not members:
        says = "There are no members."
    else:
        says = "" if state.message else format_count(len(members), "member") + "."
    empty = not members and system.kind != "lock"
    condition: GroupHealth = "ok"
    if state.critical or (must and leader is None) or (empty and (system.stays or system.kind == "registry")):
        condition = "broken"
    elif state.problems:
        condition = "attention"
    elif unread or empty:
        condition = "unknown"
    return condition, " ".join(filter(None, [says, unread or state.message, *state.problems]))


def _own_name(path: str) -> str:
    """'orders' of '/apps/orders', and 'payments/leader' of '/apps/payments/leader'."""
    name, above = name_of(path), name_of(parent_of(path))
    return f"{above}/{name}" if above and name in _COMMON else name


def _place(path: str) -> tuple[int, str]:
    """In line: by number."""
    return get_sequence_number(path) or 0, path


def _said(place: Place) -> str:
    """What its data call a member of an unknown layout, where its znode's name has a number or is random. Elsewhere '',
    for data may be anything: Curator writes the client's address if it is given none."""
    random = re.search(f"{UUID}|{HEX}", place.name[:_SEARCHED]) or get_sequence_number(place.name) is not None
    return place.text if random else ""


def _member(place: Place, name: str, system: System, notes: Mapping[str, str] = {}) -> Member:
    session = format_hex(place.owner) if place.owner else ""
    shares = bool(system.shared) and system.shared in place.name
    number = get_sequence_number(place.name) if system.numbered else None
    default_name = "" if system.numbered or system.has_fixed_name(place) else place.name
    # JSON can have halves of characters in it, which could not be sent.
    label = (name or default_name)[:200].encode(errors="replace").decode()
    return Member(place.path, session, number, label, shares, sanitize_name(notes.get(place.path, "")))
