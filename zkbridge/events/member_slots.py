"""The fixed places of a group's nodes on the stage. Pure."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from zkbridge.events import types as ev
from zkbridge.events.correlator import Chronicle
from zkbridge.events.log import causes
from zkbridge.events.types import Event
from zkbridge.model.process_log import is_node
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.groups import Group, Member
from zkbridge.protocol.znodes import get_sequence_number

MOST_TOMBSTONES = 24
"""Tombstones of sessions outside the lab. If there are more, the oldest are dropped. Nodes of a lab stay until a person
dismisses them."""


class Slot(msgspec.Struct):
    """The place of one node."""

    number: int
    member: Member | None = None
    """What it is in the group, or was last; None for a node that has not joined yet."""
    went: Event | None = None
    """The event by which that ended; None while it lasts."""

    @property
    def here(self) -> bool:
        return self.member is not None and self.went is None

    @property
    def unheld(self) -> bool:
        """Whether it is the place of a persistent znode, which no session holds."""
        return self.here and self.member is not None and not self.member.session

    @property
    def left(self) -> bool:
        """Whether its node deleted the znode itself: it lives, and is no member any more."""
        return self.went is not None and any(isinstance(event, ev.MemberUnregistered) for event in causes(self.went))

    @property
    def path(self) -> Path:
        """Of its znode in the group."""
        return self.member.path if self.member is not None else ""

    @property
    def gone(self) -> Ms | None:
        """When its znode went; None while it is there."""
        return self.went.at if self.went is not None else None


class GroupSlots:
    """The places of one group, by the ids of the nodes. A node gets its place when it joins, and keeps it: nodes stand
    in the order in which they joined, and those that have not joined yet stand behind them. The place of a dismissed
    node can be given to another one."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.slots: dict[str, Slot] = {}

    @property
    def width(self) -> int:
        return max((slot.number for slot in self.slots.values()), default=-1) + 1

    def slot(self, ident: str) -> Slot:
        """The place of ``ident``. If it has none, it gets the lowest free one."""
        if ident not in self.slots:
            taken = {slot.number for slot in self.slots.values()}
            self.slots[ident] = Slot(next(number for number in range(len(taken) + 1) if number not in taken))
        return self.slots[ident]

    def dismiss(self, ident: str) -> None:
        self.slots.pop(ident, None)

    def rename(self, old: str, new: str) -> None:
        """A session belongs to a known node. The node takes over its place, unless it has joined before."""
        slot, known = self.slots.pop(old, None), self.slots.get(new)
        if slot is not None:
            slot.number = known.number if known is not None and known.member else slot.number
            self.slots[new] = slot

    def update(self, group: Group | None, chronicle: Chronicle, now: Ms) -> None:
        """Give the group's members their places. Those that are gone keep theirs."""
        here: dict[str, Member] = {}
        for member in group.members if group is not None else ():
            if member.session:
                here.setdefault(chronicle.who(member.session), member)
            elif group is not None and group.line:  # elsewhere, a persistent one holds up nobody
                here[member.path] = member
        for ident, member in here.items():
            slot = self.slot(ident)
            if slot.member is None:
                first = min((one for one in self.slots.values() if one.member is None), key=lambda one: one.number)
                first.number, slot.number = slot.number, first.number
            slot.member, slot.went = member, None
        for ident, slot in list(self.slots.items()):
            if slot.unheld and ident not in here:
                self.dismiss(ident)
            elif slot.here and ident not in here:
                # Until the log tells more, which it does not of what it did not see.
                slot.went = ev.EphemeralDeleted(now, ident, slot.path, found=True)
        stones = [(slot.gone, ident) for ident, slot in self.slots.items() if slot.gone and not is_node(ident)]
        for _, ident in sorted(stones)[:-MOST_TOMBSTONES]:
            self.dismiss(ident)

    def take(self, event: Event) -> None:
        """An event of the log."""
        slot = self.slots.get(event.who) if isinstance(event, ev.EphemeralDeleted) else None
        if slot is not None and slot.member is None and event.group == self.path:
            # It went before anybody looked.
            slot.member, slot.went = Member(event.path, number=get_sequence_number(event.path)), event
        elif slot is not None and slot.went is not None and slot.path == event.path:
            slot.went = event


def ranked(line: Sequence[Member], leader: str) -> bool:
    """Whether the order of the members says who is next. It does not if several can hold a lock, or if somebody else
    leads."""
    return not any(member.shares for member in line) and leader in ("", line[0].path if line else "")
