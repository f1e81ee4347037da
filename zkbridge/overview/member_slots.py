"""Give each member of a group, such as an election or a lock, a stable position (a *slot*) in the diagram.

A member is either a node, which is a client process of the lab, or an external client.
"""

from __future__ import annotations

import msgspec

from zkbridge.lab.narrative import types as ev
from zkbridge.lab.narrative.correlator import EventCorrelator
from zkbridge.lab.narrative.log import iter_causes
from zkbridge.lab.narrative.types import Event
from zkbridge.lab.records import is_node
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.groups import Group, Member
from zkbridge.protocol.znodes import get_sequence_number

# The maximum number of departed external clients that stay in the diagram. Nodes stay until they are dismissed.
MAX_TOMBSTONES = 24


class Slot(msgspec.Struct):
    """The position of one current or former member."""

    number: int
    # The current or last membership, or None for a node that has not joined yet.
    member: Member | None = None
    # The event that ended the membership, or None if the member has not left.
    departure: Event | None = None

    @property
    def is_present(self) -> bool:
        return self.member is not None and self.departure is None

    @property
    def is_persistent(self) -> bool:
        """Whether the member is a persistent znode, which no session owns."""
        return self.is_present and self.member is not None and not self.member.session

    @property
    def has_unregistered(self) -> bool:
        """Whether the node left the group by deleting its own znode. Such a node is still running."""
        return self.departure is not None and any(
            isinstance(event, ev.MemberUnregistered) for event in iter_causes(self.departure)
        )

    @property
    def path(self) -> Path:
        """The path of the member's znode."""
        return self.member.path if self.member is not None else ""

    @property
    def departed_at(self) -> Ms | None:
        return self.departure.at if self.departure is not None else None


class GroupSlots:
    """The slots of one group, by member ID.

    Members are ordered by when they joined and keep their slot afterward. Nodes that have not joined yet come last.
    The slot of a dismissed member can be reused.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.slots: dict[str, Slot] = {}

    @property
    def width(self) -> int:
        return max((slot.number for slot in self.slots.values()), default=-1) + 1

    def get_or_create(self, member_id: str) -> Slot:
        """Return the member's slot, assigning the lowest free one if necessary."""
        if member_id not in self.slots:
            used_numbers = {slot.number for slot in self.slots.values()}
            free_numbers = set(range(len(used_numbers) + 1)) - used_numbers
            self.slots[member_id] = Slot(min(free_numbers))
        return self.slots[member_id]

    def dismiss(self, member_id: str) -> None:
        self.slots.pop(member_id, None)

    def rename(self, old: str, new: str) -> None:
        """Transfer a slot from a session to the node that owns the session.

        If the node was a member before, it keeps its earlier position.
        """
        slot = self.slots.pop(old, None)
        existing = self.slots.get(new)
        if slot is not None:
            if existing is not None and existing.member:
                slot.number = existing.number
            self.slots[new] = slot

    def update(self, group: Group | None, correlator: EventCorrelator, now: Ms) -> None:
        """Assign slots to the group's members. Members that have left keep their slots."""
        present: dict[str, Member] = {}
        for member in group.members if group is not None else ():
            if member.session:
                present.setdefault(correlator.subject_of(member.session), member)
            elif group is not None and group.line:
                # A persistent znode gets a slot only in a queue, where it blocks the members behind it.
                present[member.path] = member
        for member_id, member in present.items():
            slot = self.get_or_create(member_id)
            if slot.member is None:
                # A member that joins for the first time moves ahead of the nodes that have not joined yet.
                waiting_slots = (other for other in self.slots.values() if other.member is None)
                first_waiting = min(waiting_slots, key=lambda other: other.number)
                first_waiting.number, slot.number = slot.number, first_waiting.number
            slot.member = member
            slot.departure = None
        for member_id, slot in list(self.slots.items()):
            if slot.is_persistent and member_id not in present:
                self.dismiss(member_id)
            elif slot.is_present and member_id not in present:
                # Use an inferred event for now. `on_event` replaces it if the real deletion event arrives.
                slot.departure = ev.EphemeralDeleted(now, member_id, slot.path, is_inferred=True)
        tombstones = [
            (slot.departed_at, member_id)
            for member_id, slot in self.slots.items()
            if slot.departed_at and not is_node(member_id)
        ]
        for _, member_id in sorted(tombstones)[:-MAX_TOMBSTONES]:
            self.dismiss(member_id)

    def on_event(self, event: Event) -> None:
        slot = self.slots.get(event.subject) if isinstance(event, ev.EphemeralDeleted) else None
        if slot is not None and slot.member is None and event.group == self.path:
            # The member left before the group was first read.
            slot.member = Member(event.path, number=get_sequence_number(event.path))
            slot.departure = event
        elif slot is not None and slot.departure is not None and slot.path == event.path:
            slot.departure = event
