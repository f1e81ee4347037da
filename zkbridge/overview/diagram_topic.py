"""Topic ``diagram``: the nodes of a group, with what the tree shows and what each node reports. Pure."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable

import msgspec

from zkbridge.applications.detector import Finder
from zkbridge.events import types as ev
from zkbridge.events.correlator import Chronicle, why_ended
from zkbridge.events.log import causes
from zkbridge.events.member_slots import GroupSlots, Slot, ranked
from zkbridge.events.process import Process
from zkbridge.events.types import Event
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.observations import LabFacts, ListedWatches, hexadecimal, signed
from zkbridge.model.process_log import Record, is_node
from zkbridge.model.znode import name_of, parent_of
from zkbridge.overview.failover import failover
from zkbridge.protocol.base import Hex, Ms, Path, Sources
from zkbridge.protocol.classroom import CLASSROOM_PATH, Classroom, Phone
from zkbridge.protocol.events import Lane
from zkbridge.protocol.groups import Diagram, Failover, Fired, Group, Node, NodeState
from zkbridge.sessions.registry import FRESH, Known, SessionRegistry
from zkbridge.tracing.topic import LensView

FADE = 10_000
"""ms for which a fired watch stays on the stage."""

LISTED = 60_000
"""ms for which the servers' lists of watches are shown. Clients may set other watches, and nobody reports this."""

_MOST_WATCHED = 8
"""Nodes that one is shown to watch."""


class StageView:
    """Combines the places of `GroupSlots` with what is known of the processes, the tree and the servers' answers."""

    def __init__(
        self,
        tree: TreeReader,
        chronicle: Chronicle,
        finder: Finder,
        sessions: SessionRegistry,
        link_of: Callable[[str], str],
        lens: LensView,
    ) -> None:
        self._tree, self._chronicle, self._finder = tree, chronicle, finder
        self._sessions, self._link_of, self.lens = sessions, link_of, lens
        self.lists = ListedWatches()
        self.phones: dict[Path, Phone] = {}
        """The phones of a class, by their znodes. Only the process with their sessions knows who is silent."""

    def value(self, places: GroupSlots, failover: Failover | None, now: Ms) -> Diagram:
        group = self._finder.get(places.path)
        watches = self._watches(places, now)
        ranks = group is not None and group.line and ranked(group.members, group.leader)
        line = [member.path for member in group.members] if group is not None and ranks else []
        leader = self.leader(places.path)
        nodes = {
            ident: self.node(ident, slot, places.path, line, ident == leader, watches.get(ident, []), now)
            for ident, slot in sorted(places.slots.items(), key=lambda item: item[1].number)
            if not slot.left
        }
        timeout = max((node.timeout for node in nodes.values() if node.state != "dead"), default=0)
        after = group.next if group else ""
        follower = next((ident for ident, slot in places.slots.items() if after and slot.path == after), "")
        unheld = bool(line) and group is not None and not (group.members[0].session or group.leader)
        listed = any(node.watches and not node.lab and not node.traced for node in nodes.values())
        return Diagram(
            nodes,
            group=places.path,
            layout=group.layout if group else "",
            leader=leader if leader in nodes else "",
            role=group.role if group else "",
            next=follower,
            slots=places.width,
            failover=failover,
            expiry_low=round(timeout * 2 / 3),
            expiry_high=round(timeout + 1.5 * self._sessions.tick) if timeout else 0,
            blocked_by=line[0] if unheld else "",
            watches_listed_at=self.lists.at if listed and now - self.lists.at > FRESH else None,
            leaderless=not self._sessions.held,
        )

    def leader(self, path: Path) -> str:
        """Who leads a group; '' for nobody."""
        group = self._finder.get(path)
        return self._chronicle.who(group.leader_session) if group is not None else ""

    def called(self, ident: str, slot: Slot) -> str:
        """Its name, else that of its znode: who wrote a client knows this, and not its session."""
        return "no session" if slot.unheld else self._chronicle.name(ident) or name_of(slot.path)

    def sources(self, ident: str, slot: Slot) -> Sources:
        """Return the znodes that a node's name and membership are derived from."""
        return Sources.of([slot.path]) | self._chronicle.names.sources(ident)

    def node(
        self, ident: str, slot: Slot, group: Path, line: list[Path], leads: bool, watches: list[str], now: Ms
    ) -> Node:
        """``line``: the members' znodes, where their order says who is next."""
        process = self._chronicle.process(ident)
        session = signed(process.session)
        owned = sorted(self._tree.owners.get(session, ())) if session else []
        known = self._sessions.sessions.get(session) or Known(session)
        timeout = process.timeout or known.timeout
        joined = self._joined(slot)
        state, since = self._state(process, slot, joined, bool(owned), known, timeout, now)
        expires, sure = self._sessions.expiry(known) if state in ("silent", "paused") else (None, False)
        return Node(
            id=ident,
            name=self.called(ident, slot),
            slot=slot.number,
            numeral=process.numeral,
            state=state,
            since=since,
            joined_at=joined,
            session=process.session,
            timeout=timeout,
            requested_timeout=process.timeout_asked,
            server=""
            if state == "dead"
            else (known.server if known.connected else "") or self._sessions.addresses.get(process.server, ""),
            last_seen_at=known.heard if state != "dead" else None,
            group=group,
            znode=slot.path,
            number=slot.member.number if slot.member is not None else None,
            place=line.index(slot.path) + 1 if slot.here and slot.path in line else None,
            leads=leads,
            leads_since=self._chronicle.leads_since(group) if leads else None,
            watches=watches,
            traced=self.lens.watched(session, ()) is not None,
            problem=self.lens.wrong(session, group) if slot.here else "",
            elected_at=process.elected_at if process.elected and process.elected == slot.path else None,
            acknowledges=self._chronicle.owner(process.acknowledged),
            connection=process.connection,
            owns=list(owned),
            expires_at=expires,
            expiry="" if expires is None else "server" if sure else "estimated",
            cause=_cause(process, slot, state, self._link_of(ident), self.phones.get(slot.path)),
            ended_at=process.ended,
            detection_ms=_detected(process, slot),
            fired=self._fired(process, group, now),
            link=self._link_of(ident) if process.runs else "",
            pid=process.pid if process.runs else None,
            lab=process.node,
            actions=_actions(process, state),
            sources=self.sources(ident, slot),
        )

    def _joined(self, slot: Slot) -> Ms | None:
        """When its znode was created. Where nobody saw that, it is on the ensemble's clock."""
        came, znode = self._chronicle.log.get(("came", slot.path)), self._tree.get(slot.path) if slot.here else None
        if came is not None and not came.found:
            return came.at
        return float(znode.ctime) if znode is not None and znode.ctime else None

    def _state(
        self,
        process: Process,
        slot: Slot,
        joined: Ms | None,
        owns: bool,
        known: Known,
        timeout: int,
        now: Ms,
    ) -> tuple[NodeState, Ms]:
        began = joined or process.joined or process.connected or process.started
        if slot.unheld:
            return "unheld", began
        died = dead_since(process, slot, owns=slot.here or (owns and process.node))
        if died is not None:
            return "dead", died
        if process.ended is not None:
            return "silent", process.ended
        if process.paused is not None:
            return "paused", process.paused
        if slot.here:
            phone = self.phones.get(slot.path)
            if phone is not None:
                return ("silent", phone.since) if phone.state == "silent" else ("alive", began)
            if self._sessions.held and known.heard is not None and timeout and known.silence > timeout * 2 / 3:
                return "silent", known.heard
            return "alive", began
        if slot.gone is None or _began_again(process, slot):
            return "starting", process.started or began
        return "alive", began

    def _watches(self, places: GroupSlots, now: Ms) -> dict[str, list[str]]:
        """Whom each node of the group watches there: as its requests show where they are read; else the lab's say so
        themselves, and of others, servers listed it."""
        standing = {slot.path: ident for ident, slot in places.slots.items() if slot.here}
        listed = self._listed(standing) if now - self.lists.at < LISTED else {}
        found = {}
        for ident in standing.values():
            process = self._chronicle.process(ident)
            seen = self.lens.watched(signed(process.session), standing)
            if seen is not None:
                watched = [standing[path] for path in seen]
            else:
                watched = [standing.get(process.watching, "")] if process.node else listed.get(process.session, [])
            found[ident] = [other for other in watched if other not in ("", ident)][:_MOST_WATCHED]
        return found

    def _listed(self, standing: dict[Path, str]) -> dict[Hex, list[str]]:
        """Session to the nodes whose znodes it watches."""
        found: dict[Hex, list[str]] = {}
        for path, ident in standing.items():
            znode = self._tree.get(path)
            if znode is not None and znode.mzxid <= self.lists.zxid:
                for session in self.lists.watchers(path):
                    found.setdefault(hexadecimal(session), []).append(ident)
        return found

    def _fired(self, process: Process, group: Path, now: Ms) -> Fired | None:
        if now - process.fired_at > FADE or parent_of(process.fired) != group:
            return None
        on = self._chronicle.owner(process.fired)
        return Fired(on, process.fired, process.fired_at) if on else None


def dead_since(process: Process, slot: Slot, *, owns: bool) -> Ms | None:
    """Since when a node is dead, or None if it is not. Only this function decides it.

    A node of the lab is dead if its znodes are gone and its process has not started again. For other clients, only the
    znodes count.
    """
    if owns:
        return None
    if process.ended is not None:
        return max(process.ended, slot.gone or 0.0)
    if process.paused is not None:
        return slot.gone or process.paused
    return None if _began_again(process, slot) else slot.gone


def _began_again(process: Process, slot: Slot) -> bool:
    return process.runs and slot.gone is not None and process.started > slot.gone


_ENDED = {
    "": "session ended",
    "expired": "session expired",
    "closed": "session closed",
    "ended": "session expired by a user",
}


def _cause(process: Process, slot: Slot, state: NodeState, link: str, phone: Phone | None) -> str:
    if state not in ("dead", "silent"):
        return ""
    if process.ended is not None:
        return process.how
    if state == "silent":
        if phone is not None:
            return phone.reason
        return link if link.endswith(("off", "way")) else "unresponsive"
    ended = (
        next((one for one in causes(slot.went) if isinstance(one, ev.SessionEnded)), None)
        if slot.went is not None
        else None
    )
    if ended is None:
        return "znode deleted"
    if isinstance(ended.cause, (ev.ProcessPaused, ev.LinkCut)):
        return "paused too long" if isinstance(ended.cause, ev.ProcessPaused) else "cut off too long"
    return _ENDED[why_ended(ended)]


def _detected(process: Process, slot: Slot) -> float | None:
    if process.ended is None or slot.went is None or slot.went.found or slot.gone is None or slot.gone < process.ended:
        return None
    return round(slot.gone - process.ended, 1)


def _actions(process: Process, state: NodeState) -> list[str]:
    if not process.node:
        return ["dismiss"] if state == "dead" else []
    if process.ended is not None:
        return ["start", "dismiss"] if state == "dead" else []
    if process.paused is not None:
        return ["kill", "resume"]
    return ["stop", "kill"] if state == "starting" else ["stop", "kill", "pause"]


def _silent(phones: dict[Path, Phone]) -> set[Path]:
    return {path for path, phone in phones.items() if phone.state == "silent"}


_MOST = 16
"""Groups beside the main one whose places are remembered."""


class Stages:
    """The places of the main group are always kept. Other groups have places only while somebody looks at them."""

    def __init__(
        self,
        tree: TreeReader,
        chronicle: Chronicle,
        finder: Finder,
        lab: LabFacts | None,
        sessions: SessionRegistry,
        link_of: Callable[[str], str],
        lens: LensView,
    ) -> None:
        """``link_of``: how the links of a process are."""
        self._tree, self._chronicle, self._finder, self._lab = tree, chronicle, finder, lab
        self._view = StageView(tree, chronicle, finder, sessions, link_of, lens)
        self._main = GroupSlots(lab.election if lab else "")
        self._others: OrderedDict[str, GroupSlots] = OrderedDict()
        self._played: Path = ""
        """The group that the current scenario is about, if it is not the main one."""
        self._began: Ms = 0
        """When the latest scenario began. Earlier failovers are not its own."""
        chronicle.log.readers.append(self._take)

    def _take(self, event: Event) -> None:
        for places in self._places():
            places.take(event)

    def record(self, record: Record) -> None:
        """A node's record, which the log has."""
        process = self._chronicle.process(record.who)
        for places in self._places():
            if record.session:  # it may have been seen in the tree before its node said that it is its own
                places.rename(record.session, record.who)
            if process.dismissed:
                places.dismiss(record.who)
        if self._lab is not None and not process.dismissed and process.election in ("", self._main.path):
            self._main.slot(record.who)

    def _places(self) -> tuple[GroupSlots, ...]:
        return (self._main, *self._others.values())

    def refresh(self, now: Ms) -> dict[Path, Group | None]:
        """Read groups that have changed, and give new members a place. Returns the groups that differ, with None for
        one that is gone."""
        differ = {path: after for path, (_, after) in self._finder.refresh(now).items()}
        chosen = self._choose()
        if chosen != self._main.path:
            self._others.pop(chosen, None)
            self._main = GroupSlots(chosen)
            differ.setdefault(chosen, self._finder.get(chosen))
        for places in self._places():
            if places.path in differ:
                places.update(self._finder.get(places.path), self._chronicle, now)
        return differ

    def rescan(self, now: Ms) -> dict[Path, Group | None]:
        """The whole tree was read again."""
        self._finder.rescan()
        return self.refresh(now)

    def retain(self, is_allowed: Callable[[Sources], bool]) -> None:
        """Remove the members whose znodes may no longer be named."""
        for places in self._places():
            for ident, slot in list(places.slots.items()):
                if not is_allowed(Sources.of([slot.path])):
                    places.dismiss(ident)

    def play(self, group: Path, began: Ms) -> None:
        """A scenario is about ``group``; '' for the main one. It ``began`` then."""
        self._played, self._began = group, began

    @property
    def main(self) -> Path:
        return self._main.path

    @property
    def followed(self) -> Path:
        """The group that the stage shows by default: the main one, or that of the current scenario once it exists."""
        return self._played if self._finder.get(self._played) is not None else self._main.path

    def lanes(self, group: Path, now: Ms) -> tuple[list[Lane], Path]:
        """The lanes of the nodes of ``group``, or of the followed group if it is '', in the order of their places; and
        that group."""
        group = group or self.followed
        slots = sorted(self._slots(group, now).slots.items(), key=lambda item: item[1].number)
        return [
            Lane(ident, self._view.called(ident, slot), self._view.sources(ident, slot))
            for ident, slot in slots
            if not slot.unheld
        ], group

    def standing(self) -> set[str]:
        """Who stands in the main group."""
        return {ident for ident, slot in self._main.slots.items() if slot.here and not slot.unheld}

    @property
    def leader(self) -> str:
        """The name of the main group's leader; '' if there is none."""
        leader = self._view.leader(self._main.path)
        return self._chronicle.called(leader) if leader else ""

    def dismiss(self, ident: str) -> bool:
        known = any(ident in places.slots for places in self._places())
        for places in self._places():
            places.dismiss(ident)
        self._chronicle.process(ident).dismissed = True
        return known

    def value(self, group: str, now: Ms) -> Diagram:
        """The stage for ``group``, or for the followed group if it is ''."""
        places, last = self._slots(group or self.followed, now), None
        if places is self._main:
            last = failover(self._chronicle, places.path)
        value = self._view.value(places, last if last is not None and last.at >= self._began else None, now)
        leader = self._view.leader(self.followed)
        return msgspec.structs.replace(
            value, followed=self.followed, followed_leader=self._chronicle.called(leader) if leader else ""
        )

    def _slots(self, group: Path, now: Ms) -> GroupSlots:
        if group == self._main.path:
            return self._main
        places = self._others.get(group)
        if places is None:
            self._others[group] = places = GroupSlots(group)
            places.update(self._finder.get(group), self._chronicle, now)
            while len(self._others) > _MOST:
                self._others.popitem(last=False)
        self._others.move_to_end(group)
        return places

    def on_class(self, value: Classroom) -> bool:
        """Returns whether other phones are silent than before, or some are gone for good."""
        before, phones = (
            self._view.phones,
            {f"{CLASSROOM_PATH}/c_{one.number:010d}": one for one in value.phones.values()},
        )
        self._view.phones = {path: one for path, one in phones.items() if one.state != "gone"}
        over = [
            (places, ident)
            for places in self._places()
            for ident, slot in places.slots.items()
            if places.path == CLASSROOM_PATH and slot.went is not None and slot.path not in phones
        ]
        for places, ident in over:
            places.dismiss(ident)
        return bool(over) or _silent(before) != _silent(phones)

    def watches(self, lists: ListedWatches) -> None:
        """Servers listed who watches what."""
        self._view.lists = lists

    @property
    def strangers(self) -> bool:
        """Whether the stage shows somebody who does not report its own watches."""

        def silent(ident: str, slot: Slot) -> bool:
            if not slot.here or slot.unheld or is_node(ident):
                return False
            return self._view.lens.watched(signed(self._chronicle.process(ident).session), ()) is None

        return any(silent(ident, slot) for places in self._places() for ident, slot in places.slots.items())

    def restless(self, now: Ms) -> bool:
        """Whether something on the stage changes with time alone."""
        return now - self._view.lists.at < LISTED + 1_000 or any(
            now - process.fired_at < FADE + 1_000 for process in self._chronicle.processes.values()
        )

    def _choose(self) -> str:
        if self._lab is not None:
            return self._lab.election
        if self._main.path and self._finder.get(self._main.path) is not None:
            return self._main.path
        return self._finder.main()
