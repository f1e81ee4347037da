"""Measure failovers from the event log, with detection and election reported separately."""

from __future__ import annotations

from zkbridge.events import types as ev
from zkbridge.events.correlator import CLEAN_CLOSE_WINDOW_MS, EventCorrelator
from zkbridge.events.log import iter_causes
from zkbridge.events.types import Event
from zkbridge.protocol.base import Path
from zkbridge.protocol.groups import Failover, FailoverTiming, FailureCause

_FAILOVER_CAUSES: dict[type[Event], FailureCause] = {
    ev.ProcessKilled: "killed",
    ev.ProcessExited: "killed",
    ev.ProcessStopping: "stopped",
    ev.ProcessPaused: "paused",
    ev.LinkPartitioned: "partitioned",
    ev.ExpiryRequested: "ended",
}


def last_failover(correlator: EventCorrelator, group: Path) -> Failover | None:
    """Return the last change of a group's leader, or None if none was observed."""
    current = correlator.groups.get(group)
    election = correlator.log.get(("elected", current.leader)) if current is not None else None
    return _trace_failover(election) if isinstance(election, ev.LeaderElected) else None


def measure_failover(election: ev.LeaderElected) -> FailoverTiming | None:
    """Return the timing of the failover that ended with this election, or None if its start was not observed."""
    traced = _trace_failover(election)
    if traced is not None and traced.detection_ms is not None:
        election_ms = round(election.at - traced.at, 1)
        if traced.cause in ("stopped", "ended"):
            return FailoverTiming(election_ms, "released")
        return FailoverTiming(election_ms, "expired", detection_ms=traced.detection_ms)
    loss = election.previous_loss
    if loss is None:
        return None
    timeout_ms = None if loss.reason == "released" else loss.session_timeout_ms
    return FailoverTiming(round(max(0.0, election.at - loss.at), 1), loss.reason, session_timeout_ms=timeout_ms)


def _trace_failover(election: ev.LeaderElected) -> Failover | None:
    """Follow the causes of an election back to the fault that started it. Only the lab records faults."""
    deletion = next((event for event in iter_causes(election) if isinstance(event, ev.EphemeralDeleted)), None)
    if deletion is None:
        return None
    election_ms = round(election.at - deletion.at, 1) if election.is_confirmed else None
    faults = [event for event in iter_causes(deletion) if type(event) in _FAILOVER_CAUSES]
    if not faults or deletion.is_inferred:
        return Failover(deletion.at, deletion.subject, election.subject, election_ms=election_ms)
    fault = faults[-1]  # The root cause.
    is_clean_exit = isinstance(fault, ev.ProcessExited) and fault.reason is ev.ExitReason.STOPPED
    was_closed = is_clean_exit and deletion.at - fault.at < CLEAN_CLOSE_WINDOW_MS
    cause: FailureCause = "stopped" if was_closed else _FAILOVER_CAUSES[type(fault)]
    detection_ms = round(deletion.at - fault.at, 1)
    return Failover(deletion.at, deletion.subject, election.subject, detection_ms, election_ms, cause)
