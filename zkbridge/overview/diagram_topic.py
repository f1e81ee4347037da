"""The ``diagram`` topic, which shows the members of a group and their states.

A group is an application, election, lock or registry that was detected in the tree. The diagram combines the group's
znodes with information from the servers and with the reports of the lab's nodes.

Each member has a slot, which is a position in the diagram that does not change when other members join or leave.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Collection
from typing import Literal

import msgspec

from zkbridge.applications.detector import ApplicationDetector, is_succession_order
from zkbridge.lab.narrative import types as ev
from zkbridge.lab.narrative.correlator import EventCorrelator, session_end_cause
from zkbridge.lab.narrative.failover import last_failover
from zkbridge.lab.narrative.log import iter_causes
from zkbridge.lab.narrative.process import Process
from zkbridge.lab.narrative.types import Event
from zkbridge.lab.records import ProcessRecord, is_node
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.observations import ListedWatches, format_hex, parse_hex
from zkbridge.model.znode import name_of, parent_of
from zkbridge.overview.member_slots import GroupSlots, Slot
from zkbridge.protocol.base import Hex, Ms, Path, Sources
from zkbridge.protocol.classroom import CLASSROOM_PATH, Classroom, Phone
from zkbridge.protocol.ensemble import LinkFault
from zkbridge.protocol.groups import Diagram, Failover, Fired, Node, NodeState
from zkbridge.protocol.narrative import Lane
from zkbridge.sessions.registry import MAX_REPORT_AGE_MS, SessionRegistry, TrackedSession
from zkbridge.tracing.topic import TracingTopic

FIRED_WATCH_VISIBLE_MS = 10_000

# A server's watch list is ignored after this long, because clients may have changed their watches since.
WATCH_LIST_TTL_MS = 60_000

_MAX_WATCHES_PER_NODE = 8

# A session counts as unresponsive after this fraction of its timeout without a heartbeat. An idle client pings after
# a third of its timeout, and abandons a silent connection after two thirds.
_SILENCE_TIMEOUT_FRACTION = 2 / 3

# Some elements, such as fired watches, are shown only for a limited time. Keep refreshing the diagram for this long
# after such an element expires, so that browsers receive a diagram without it.
_REFRESH_MARGIN_MS = 1_000


class DiagramRenderer:
    """Build a group's diagram from the state of its members' processes, the tree, and the servers' responses."""

    def __init__(
        self,
        tree: TreeReader,
        correlator: EventCorrelator,
        detector: ApplicationDetector,
        sessions: SessionRegistry,
        describe_link: Callable[[str], LinkFault],
        tracing: TracingTopic,
    ) -> None:
        self._tree = tree
        self._correlator = correlator
        self._detector = detector
        self._sessions = sessions
        self._describe_link = describe_link
        self.tracing = tracing
        self.listed_watches = ListedWatches()
        # Maps znode paths to classroom participants. Their state comes from the classroom process, not the servers.
        self.participants: dict[Path, Phone] = {}

    def value(self, group_slots: GroupSlots, failover: Failover | None, now: Ms) -> Diagram:
        group = self._detector.get(group_slots.path)
        watches = self._watch_targets(group_slots, now)
        is_ordered = group is not None and group.line and is_succession_order(group.members, group.leader)
        queue = [member.path for member in group.members] if group is not None and is_ordered else []
        leader = self.leader(group_slots.path)
        nodes = {
            member_id: self._render_node(
                member_id, slot, group_slots.path, queue, member_id == leader, watches.get(member_id, []), now
            )
            for member_id, slot in sorted(group_slots.slots.items(), key=lambda item: item[1].number)
            if not slot.has_unregistered
        }
        timeout_ms = max((node.timeout for node in nodes.values() if node.state != "dead"), default=0)
        successor_path = group.next if group else ""
        successors = (member_id for member_id, slot in group_slots.slots.items() if slot.path == successor_path)
        successor = next(successors, "") if successor_path else ""
        # A persistent znode at the head of the queue has no session, so nothing will ever delete it.
        is_blocked = bool(queue) and group is not None and not (group.members[0].session or group.leader)
        uses_listed_watches = any(node.watches and not node.lab and not node.traced for node in nodes.values())
        shows_stale_watches = uses_listed_watches and now - self.listed_watches.at > MAX_REPORT_AGE_MS
        return Diagram(
            nodes,
            group=group_slots.path,
            layout=group.layout if group else "",
            leader=leader if leader in nodes else "",
            role=group.role if group else "",
            next=successor,
            slots=group_slots.width,
            failover=failover,
            expiry_low=round(timeout_ms * _SILENCE_TIMEOUT_FRACTION),
            expiry_high=round(timeout_ms + 1.5 * self._sessions.tick) if timeout_ms else 0,
            blocked_by=queue[0] if is_blocked else "",
            watches_listed_at=self.listed_watches.at if shows_stale_watches else None,
            leaderless=not self._sessions.has_quorum,
        )

    def leader(self, path: Path) -> str:
        """Return the member ID of a group's leader, or '' if there is none."""
        group = self._detector.get(path)
        return self._correlator.subject_of(group.leader_session) if group is not None else ""

    def display_name(self, member_id: str, slot: Slot) -> str:
        """Return the member's name. An unnamed member is labeled with the name of its znode."""
        if slot.is_persistent:
            return "no session"
        return self._correlator.name_of_subject(member_id) or name_of(slot.path)

    def sources(self, member_id: str, slot: Slot) -> Sources:
        """Return the znodes that a node's name and membership are derived from."""
        return Sources.of([slot.path]) | self._correlator.names.sources(member_id)

    def _render_node(
        self, member_id: str, slot: Slot, group: Path, queue: list[Path], is_leader: bool, watches: list[str], now: Ms
    ) -> Node:
        """Render one member.

        ``queue`` lists the members' znodes in the order in which they will become the leader. It is empty if the group
        has no such order.
        """
        process = self._correlator.get_process(member_id)
        session = parse_hex(process.session)
        ephemerals = sorted(self._tree.owners.get(session, ())) if session else []
        session_info = self._sessions.sessions.get(session) or TrackedSession(session)
        timeout_ms = process.timeout_ms or session_info.timeout
        joined_at = self._joined_at(slot)
        state, since = self._node_state(process, slot, joined_at, bool(ephemerals), session_info, timeout_ms, now)
        expires_at: Ms | None = None
        expiry: Literal["", "server", "estimated"] = ""
        if state in ("unresponsive", "paused"):
            expires_at, is_exact = self._sessions.expiry(session_info)
            if expires_at is not None:
                expiry = "server" if is_exact else "estimated"
        return Node(
            id=member_id,
            name=self.display_name(member_id, slot),
            slot=slot.number,
            numeral=process.numeral,
            state=state,
            since=since,
            joined_at=joined_at,
            session=process.session,
            timeout=timeout_ms,
            requested_timeout=process.requested_timeout_ms,
            server=self._find_server(process, session_info) if state != "dead" else "",
            last_seen_at=session_info.last_seen_at if state != "dead" else None,
            group=group,
            znode=slot.path,
            number=slot.member.number if slot.member is not None else None,
            position=queue.index(slot.path) + 1 if slot.is_present and slot.path in queue else None,
            leads=is_leader,
            leads_since=self._correlator.leader_since(group) if is_leader else None,
            watches=watches,
            traced=self.tracing.watched_among(session, ()) is not None,
            problem=self.tracing.describe_mistake(session, group) if slot.is_present else "",
            elected_at=process.elected_at if process.elected_path and process.elected_path == slot.path else None,
            acknowledges=self._correlator.owner_of(process.acknowledged_path),
            connection=process.connection,
            ephemerals=list(ephemerals),
            expires_at=expires_at,
            expiry=expiry,
            cause=_format_cause(process, slot, state, self._describe_link(member_id), self.participants.get(slot.path)),
            ended_at=process.exited_at,
            detection_ms=_detection_ms(process, slot),
            fired=self._recently_fired_watch(process, group, now),
            link=self._describe_link(member_id) if process.is_running else "",
            pid=process.pid if process.is_running else None,
            lab=process.is_node,
            actions=_available_actions(process, state),
            sources=self.sources(member_id, slot),
        )

    def _find_server(self, process: Process, session_info: TrackedSession) -> str:
        """Return the ID of the server that the member is connected to.

        Prefer the server that lists the member's session. If there is none, use the address that the node reports.
        """
        if session_info.connected and session_info.server:
            return session_info.server
        return self._sessions.server_ids_by_address.get(process.server, "")

    def _joined_at(self, slot: Slot) -> Ms | None:
        """Return when the member's znode was created.

        If Zooscope did not observe the creation, use the znode's ctime, which comes from the ensemble's clock.
        """
        join_event = self._correlator.log.get(("joined", slot.path))
        znode = self._tree.get(slot.path) if slot.is_present else None
        if join_event is not None and not join_event.is_inferred:
            return join_event.at
        return float(znode.ctime) if znode is not None and znode.ctime else None

    def _node_state(
        self,
        process: Process,
        slot: Slot,
        joined_at: Ms | None,
        owns_ephemerals: bool,
        session_info: TrackedSession,
        timeout_ms: int,
        now: Ms,
    ) -> tuple[NodeState, Ms]:
        """Return the member's state and when it entered that state."""
        started_at = joined_at or process.joined_at or process.connected_at or process.started_at
        if slot.is_persistent:
            return "orphaned", started_at
        died_at = dead_since(process, slot, owns_ephemerals=slot.is_present or (owns_ephemerals and process.is_node))
        if died_at is not None:
            return "dead", died_at
        if process.exited_at is not None:
            return "unresponsive", process.exited_at
        if process.paused_at is not None:
            return "paused", process.paused_at
        if slot.is_present:
            participant = self.participants.get(slot.path)
            if participant is not None:
                if participant.state == "unresponsive":
                    return "unresponsive", participant.since
                return "alive", started_at
            if (
                self._sessions.has_quorum
                and session_info.last_seen_at is not None
                and timeout_ms
                and session_info.silence_ms > timeout_ms * _SILENCE_TIMEOUT_FRACTION
            ):
                return "unresponsive", session_info.last_seen_at
            return "alive", started_at
        if slot.departed_at is None or _has_restarted(process, slot):
            return "starting", process.started_at or started_at
        return "alive", started_at

    def _watch_targets(self, group_slots: GroupSlots, now: Ms) -> dict[str, list[str]]:
        """Return the members that each member watches.

        If a client connects through the tracing proxy, its watches are derived from its requests. Otherwise, a lab node
        reports its own watches, and the watches of any other client come from the servers' watch lists.
        """
        members_by_path = {slot.path: member_id for member_id, slot in group_slots.slots.items() if slot.is_present}
        listed = self._listed_watch_targets(members_by_path) if now - self.listed_watches.at < WATCH_LIST_TTL_MS else {}
        targets = {}
        for member_id in members_by_path.values():
            process = self._correlator.get_process(member_id)
            traced_paths = self.tracing.watched_among(parse_hex(process.session), members_by_path)
            if traced_paths is not None:
                watched = [members_by_path[path] for path in traced_paths]
            elif process.is_node:
                watched = [members_by_path.get(process.watched_path, "")]
            else:
                watched = listed.get(process.session, [])
            targets[member_id] = [other for other in watched if other not in ("", member_id)][:_MAX_WATCHES_PER_NODE]
        return targets

    def _listed_watch_targets(self, members_by_path: dict[Path, str]) -> dict[Hex, list[str]]:
        """Map each session to the members whose znodes it watches, according to the servers' lists."""
        targets: dict[Hex, list[str]] = {}
        for path, member_id in members_by_path.items():
            znode = self._tree.get(path)
            if znode is not None and znode.mzxid <= self.listed_watches.zxid:
                for session in self.listed_watches.watchers(path):
                    targets.setdefault(format_hex(session), []).append(member_id)
        return targets

    def _recently_fired_watch(self, process: Process, group: Path, now: Ms) -> Fired | None:
        if now - process.fired_at > FIRED_WATCH_VISIBLE_MS or parent_of(process.fired_path) != group:
            return None
        owner = self._correlator.owner_of(process.fired_path)
        return Fired(owner, process.fired_path, process.fired_at) if owner else None


def dead_since(process: Process, slot: Slot, *, owns_ephemerals: bool) -> Ms | None:
    """Return when a member died, or None if it is not dead.

    A member is dead once its znodes are deleted. A lab node stops being dead as soon as its process is restarted.
    """
    if owns_ephemerals:
        return None
    if process.exited_at is not None:
        return max(process.exited_at, slot.departed_at or 0.0)
    if process.paused_at is not None:
        return slot.departed_at or process.paused_at
    return None if _has_restarted(process, slot) else slot.departed_at


def _has_restarted(process: Process, slot: Slot) -> bool:
    return process.is_running and slot.departed_at is not None and process.started_at > slot.departed_at


_SESSION_END_LABELS = {
    "": "session ended",
    "expired": "session expired",
    "closed": "session closed",
    "ended": "session expired by a user",
}


def _format_cause(process: Process, slot: Slot, state: NodeState, link: str, participant: Phone | None) -> str:
    if state not in ("dead", "unresponsive"):
        return ""
    if process.exited_at is not None:
        return process.exit_description
    if state == "unresponsive":
        if participant is not None:
            return participant.reason
        return link if link in ("partitioned", "one-way partition") else "unresponsive"
    causes = iter_causes(slot.departure) if slot.departure is not None else ()
    session_end = next((event for event in causes if isinstance(event, ev.SessionEnded)), None)
    if session_end is None:
        return "znode deleted"
    if isinstance(session_end.cause, ev.ProcessPaused):
        return "paused too long"
    if isinstance(session_end.cause, ev.LinkPartitioned):
        return "partitioned too long"
    return _SESSION_END_LABELS[session_end_cause(session_end)]


def _detection_ms(process: Process, slot: Slot) -> float | None:
    """Return the time from a process's exit to the deletion of its znode, or None if it was not observed."""
    if (
        process.exited_at is None
        or slot.departure is None
        or slot.departure.is_inferred
        or slot.departed_at is None
        or slot.departed_at < process.exited_at
    ):
        return None
    return round(slot.departed_at - process.exited_at, 1)


def _available_actions(process: Process, state: NodeState) -> list[str]:
    if not process.is_node:
        return ["dismiss"] if state == "dead" else []
    if process.exited_at is not None:
        return ["start", "dismiss"] if state == "dead" else []
    if process.paused_at is not None:
        return ["kill", "resume"]
    return ["stop", "kill"] if state == "starting" else ["stop", "kill", "pause"]


def _unresponsive_paths(participants: dict[Path, Phone]) -> set[Path]:
    return {path for path, participant in participants.items() if participant.state == "unresponsive"}


_MAX_OTHER_GROUPS = 16


class DiagramTopic:
    """Build the diagrams of the main group and of any other groups that were viewed recently.

    The main group is ``fixed_main_group`` if that is given. Otherwise, `ApplicationDetector.main_group` chooses it.

    Args:
        describe_link: Returns the state of a process's network links.
    """

    def __init__(
        self,
        tree: TreeReader,
        correlator: EventCorrelator,
        detector: ApplicationDetector,
        fixed_main_group: Path | None,
        sessions: SessionRegistry,
        describe_link: Callable[[str], LinkFault],
        tracing: TracingTopic,
    ) -> None:
        self._tree = tree
        self._correlator = correlator
        self._detector = detector
        self._fixed_main_group = fixed_main_group
        self._renderer = DiagramRenderer(tree, correlator, detector, sessions, describe_link, tracing)
        self._main = GroupSlots(fixed_main_group or "")
        self._others: OrderedDict[str, GroupSlots] = OrderedDict()
        # The group that the current scenario acts on, or '' for the main group.
        self._scenario_group: Path = ""
        # When the latest scenario started. The diagram omits failovers from before that time.
        self._scenario_started_at: Ms = 0
        correlator.log.listeners.append(self._on_event)

    def _on_event(self, event: Event) -> None:
        for group_slots in self._all_group_slots():
            group_slots.on_event(event)

    def on_record(self, record: ProcessRecord) -> None:
        """Update the slots after the correlator has processed a node's record."""
        process = self._correlator.get_process(record.process_id)
        for group_slots in self._all_group_slots():
            if record.session:  # The session can appear in the tree before the node reports it.
                group_slots.rename(record.session, record.process_id)
            if process.is_dismissed:
                group_slots.dismiss(record.process_id)
        is_in_main_group = self._fixed_main_group is not None and process.election in ("", self._main.path)
        if is_in_main_group and not process.is_dismissed:
            self._main.get_or_create(record.process_id)

    def _all_group_slots(self) -> tuple[GroupSlots, ...]:
        return (self._main, *self._others.values())

    def on_groups(self, changed_groups: Collection[Path], now: Ms) -> None:
        """Choose the main group, and assign slots to the new members of the changed groups."""
        changed_paths = set(changed_groups)
        main_path = self._choose_main_group()
        if main_path != self._main.path:
            self._others.pop(main_path, None)
            self._main = GroupSlots(main_path)
            changed_paths.add(main_path)
        for group_slots in self._all_group_slots():
            if group_slots.path in changed_paths:
                group_slots.update(self._detector.get(group_slots.path), self._correlator, now)

    def retain(self, is_allowed: Callable[[Sources], bool]) -> None:
        """Remove the members whose znodes ``is_allowed`` rejects."""
        for group_slots in self._all_group_slots():
            for member_id, slot in list(group_slots.slots.items()):
                if not is_allowed(Sources.of([slot.path])):
                    group_slots.dismiss(member_id)

    def on_scenario(self, group: Path, started_at: Ms) -> None:
        """Record the start of a scenario that acts on ``group``, which is '' for the main group."""
        self._scenario_group = group
        self._scenario_started_at = started_at

    @property
    def main_group(self) -> Path:
        return self._main.path

    @property
    def followed_group(self) -> Path:
        """The group that is shown by default.

        This is the group that the current scenario acts on, if that group exists. Otherwise, it is the main group.
        """
        return self._scenario_group if self._detector.get(self._scenario_group) is not None else self._main.path

    def lanes(self, group: Path, now: Ms) -> tuple[list[Lane], Path]:
        """Return a group's timeline lanes in slot order, and the group's path.

        If ``group`` is '', `followed_group` is used.
        """
        group = group or self.followed_group
        slots = sorted(self._get_group_slots(group, now).slots.items(), key=lambda item: item[1].number)
        lanes = [
            Lane(member_id, self._renderer.display_name(member_id, slot), self._renderer.sources(member_id, slot))
            for member_id, slot in slots
            if not slot.is_persistent
        ]
        return lanes, group

    def present_members(self) -> set[str]:
        """Return the IDs of the main group's current members."""
        return {member_id for member_id, slot in self._main.slots.items() if slot.is_present and not slot.is_persistent}

    @property
    def leader(self) -> str:
        """The name of the main group's leader; '' if there is none."""
        leader = self._renderer.leader(self._main.path)
        return self._correlator.display_name(leader) if leader else ""

    def dismiss(self, member_id: str) -> bool:
        was_present = any(member_id in group_slots.slots for group_slots in self._all_group_slots())
        for group_slots in self._all_group_slots():
            group_slots.dismiss(member_id)
        self._correlator.get_process(member_id).is_dismissed = True
        return was_present

    def value(self, group: str, now: Ms) -> Diagram:
        """Return the diagram of ``group``, or of `followed_group` if ``group`` is ''."""
        group_slots = self._get_group_slots(group or self.followed_group, now)
        failover = last_failover(self._correlator, group_slots.path) if group_slots is self._main else None
        if failover is not None and failover.at < self._scenario_started_at:
            failover = None
        value = self._renderer.value(group_slots, failover, now)
        leader = self._renderer.leader(self.followed_group)
        return msgspec.structs.replace(
            value, followed=self.followed_group, followed_leader=self._correlator.display_name(leader) if leader else ""
        )

    def _get_group_slots(self, group: Path, now: Ms) -> GroupSlots:
        if group == self._main.path:
            return self._main
        group_slots = self._others.get(group)
        if group_slots is None:
            group_slots = GroupSlots(group)
            self._others[group] = group_slots
            group_slots.update(self._detector.get(group), self._correlator, now)
            while len(self._others) > _MAX_OTHER_GROUPS:
                self._others.popitem(last=False)
        self._others.move_to_end(group)
        return group_slots

    def on_classroom(self, value: Classroom) -> bool:
        """Update the classroom participants.

        Return True if a participant was removed from the diagram, or if the set of unresponsive participants changed.
        """
        previous = self._renderer.participants
        participants = {
            f"{CLASSROOM_PATH}/c_{participant.number:010d}": participant for participant in value.phones.values()
        }
        self._renderer.participants = {
            path: participant for path, participant in participants.items() if participant.state != "gone"
        }
        removed = [
            (group_slots, member_id)
            for group_slots in self._all_group_slots()
            for member_id, slot in group_slots.slots.items()
            if group_slots.path == CLASSROOM_PATH and slot.departure is not None and slot.path not in participants
        ]
        for group_slots, member_id in removed:
            group_slots.dismiss(member_id)
        return bool(removed) or _unresponsive_paths(previous) != _unresponsive_paths(participants)

    def on_listed_watches(self, listed_watches: ListedWatches) -> None:
        self._renderer.listed_watches = listed_watches

    @property
    def needs_watch_lists(self) -> bool:
        """Whether any member's watches can only be obtained from the servers."""

        def has_unknown_watches(member_id: str, slot: Slot) -> bool:
            if not slot.is_present or slot.is_persistent or is_node(member_id):
                return False
            session = parse_hex(self._correlator.get_process(member_id).session)
            is_traced = self._renderer.tracing.watched_among(session, ()) is not None
            return not is_traced

        return any(
            has_unknown_watches(member_id, slot)
            for group_slots in self._all_group_slots()
            for member_id, slot in group_slots.slots.items()
        )

    def is_time_dependent(self, now: Ms) -> bool:
        """Return whether the diagram can change without any new event."""
        if now - self._renderer.listed_watches.at < WATCH_LIST_TTL_MS + _REFRESH_MARGIN_MS:
            return True
        processes = self._correlator.processes.values()
        return any(now - process.fired_at < FIRED_WATCH_VISIBLE_MS + _REFRESH_MARGIN_MS for process in processes)

    def _choose_main_group(self) -> str:
        if self._fixed_main_group is not None:
            return self._fixed_main_group
        if self._main.path and self._detector.get(self._main.path) is not None:
            return self._main.path
        return self._detector.main_group()
