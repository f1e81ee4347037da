"""Events, what caused them, and the timeline that is read off them."""

from __future__ import annotations

from zkbridge.events import types as ev
from zkbridge.events.correlator import EventCorrelator
from zkbridge.events.log import MAX_EVENTS, EventLog
from zkbridge.events.names import ClientNames
from zkbridge.overview.timeline import WINDOW_MS, TimelineBuilder
from zkbridge.protocol.events import Lane, Timeline


class Reading:
    """A log whose timeline has a lane for ``a`` and one for ``b``, members of /group."""

    def __init__(self) -> None:
        self.log = EventLog()
        self.lanes = TimelineBuilder(
            EventCorrelator(self.log, 0.0, lambda session: (), ClientNames(lambda session: ()))
        )

    def value(self, now: float) -> Timeline:
        return self.lanes.value([Lane("node-a", "a"), Lane("node-b", "b")], "/group", (), now)


def test_cause_and_effect_meet_in_either_order_and_keep_their_order() -> None:
    log = EventLog()
    killed = log.add(ev.ProcessKilled(1.0, "node-a"), key=("expiry_cause", "a"))
    fired = log.add(ev.WatchFired(10.0, "node-b"), ("deleted", "/x"))
    assert fired.awaits_cause and fired.cause is None
    ended = log.add(ev.SessionEnded(13.0, "node-a"), ("expiry_cause", "a"), ("session_ended", "a"))
    went = log.add(ev.EphemeralDeleted(13.0, "node-a", "/x"), ("session_ended", "a"), ("deleted", "/x"))
    # A client cannot hear of a deletion before it: what the bridge heard of later is moved back, with its causes.
    assert (fired.cause, went.cause, ended.cause) == (went, ended, killed) and not fired.awaits_cause
    assert [event.at for event in (killed, ended, went, fired)] == [1.0, 10.0, 10.0, 10.0]
    assert log.sorted_events() == [killed, ended, went, fired]


def test_nothing_causes_itself() -> None:
    log = EventLog()
    first = log.add(ev.ProcessPaused(1.0), ("b", ""), ("a", ""))
    second = log.add(ev.ProcessResumed(1.0), ("a", ""), ("b", ""))
    assert (first.cause, second.cause) == (second, None)


def test_spans_end_when_what_ended_them_is_known_to_have_been_earlier() -> None:
    reading = Reading()
    log = reading.log
    log.add(ev.MemberJoined(1.0, "node-a", "/group/x", "/group"))
    log.add(ev.ProcessKilled(2.0, "node-a"), key=("expiry_cause", "a"))
    log.add(ev.SessionEnded(13.0, "node-a"), ("expiry_cause", "a"), ("session_ended", "a"))
    log.add(ev.EphemeralDeleted(13.0, "node-a", "/group/x", "/group"), ("session_ended", "a"), ("deleted", "/group/x"))
    log.add(ev.WatchFired(10.0, "node-b", "/group/x"), ("deleted", "/group/x"))
    spans = {span.kind: (span.start, span.end) for span in reading.value(20.0).spans.values()}
    assert spans == {"alive": (1.0, 2.0), "silent": (2.0, 10.0)}


def test_a_burst_counts_from_its_beginning() -> None:
    reading = Reading()
    for at in (1000.0, 1030.0, 1070.0, 2000.0):
        reading.log.add(ev.ZnodeChanged(at, path="/x"))
    assert [moment.delta for moment in reading.value(3000.0).events.values()] == [None, 30.0, 70.0, None]


def test_it_is_bounded_says_what_it_cut_and_keeps_what_goes_on() -> None:
    reading = Reading()
    reading.log.add(ev.MemberJoined(0.0, "node-a", "/group/x", "/group"))
    for number in range(1000):
        reading.log.add(ev.ClientReconnected(float(number), "node-a"))
        reading.log.add(ev.ZnodeChanged(float(number), path="/x"))
    value = reading.value(1000.0)
    assert len(value.events) == 2 * MAX_EVENTS and value.omitted_count == 2001 - 2 * MAX_EVENTS
    assert [(span.kind, span.start, span.end) for span in value.spans.values()] == [("alive", 0.0, None)]


def test_it_goes_back_ten_minutes() -> None:
    reading = Reading()
    reading.log.add(ev.ZnodeChanged(5.0, path="/old"))
    reading.log.add(ev.ZnodeChanged(WINDOW_MS + 100_000, path="/new"))
    value = reading.value(WINDOW_MS + 105_000)
    assert ([moment.path for moment in value.events.values()], value.start) == (["/new"], 100_000)
