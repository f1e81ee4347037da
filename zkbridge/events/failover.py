"""How the last change of a group's leader went, read off the log. Pure."""

from __future__ import annotations

from zkbridge.events import types as ev
from zkbridge.events.chronicle import Chronicle
from zkbridge.events.log import causes
from zkbridge.events.types import Event
from zkbridge.protocol.base import Path
from zkbridge.protocol.groups import Failover, Way

_WAYS: dict[type[Event], Way] = {
    ev.ProcessKilled: "killed",
    ev.ProcessExited: "killed",
    ev.ProcessStopping: "stopped",
    ev.ProcessPaused: "paused",
    ev.LinkCut: "cut off",
    ev.ExpiryRequested: "ended",
}


def failover(chronicle: Chronicle, group: Path) -> Failover | None:
    """None where nobody was seen to lead after another."""
    known = chronicle.groups.get(group)
    leads = chronicle.log.get(("leads", known.leader)) if known is not None else None
    gone = (
        next((one for one in causes(leads) if isinstance(one, ev.EphemeralDeleted)), None)
        if leads is not None
        else None
    )
    if not isinstance(leads, ev.LeaderElected) or gone is None:
        return None
    began: list[Event] = [one for one in causes(gone) if type(one) in _WAYS and not gone.found]
    detect = round(gone.at - began[-1].at, 1) if began else None
    elect = round(leads.at - gone.at, 1) if leads.is_confirmed else None
    return Failover(gone.at, gone.who, leads.who, detect, elect, _WAYS[type(began[-1])] if began else "")
