"""Test that the summary, the timeline and the session list agree on why a node's session ended."""

from __future__ import annotations

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.observations import format_hex


def test_summary_names_the_user_who_expired_a_session() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    cluster.report(
        "lab", "requested", action="session.expire", actor="ann", session=format_hex(cluster.sessions["node-1"])
    )
    # The client notices before the bridge does.
    cluster.report("node-1", "suspended")
    cluster.report("node-1", "lost")
    cluster.expire("node-1")
    cluster.advance(200)
    cluster.connect("node-1", is_new_session=True)
    cluster.join("node-1")
    cluster.advance(3_000)
    assert cluster.headline.startswith("node-1's session was expired by ann"), cluster.headline
    assert "session expired" not in cluster.headline and "joined /election as" in cluster.headline
    labels = [event.label for event in cluster.timeline.events.values()]
    assert any("session was expired by ann" in label for label in labels), labels
    assert cluster.value("sessions").ended[format_hex(0x200000000001000)].user == "ann"


def test_expiry_of_a_paused_node_is_attributed_to_the_user() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    cluster.report("node-2", "requested", action="node.pause", actor="ann")
    cluster.advance(1_000)
    cluster.report(
        "lab", "requested", action="session.expire", actor="bob", session=format_hex(cluster.sessions["node-2"])
    )
    cluster.expire("node-2")
    cluster.advance(3_000)
    assert "its session was expired by bob" in cluster.headline and "session expired" not in cluster.headline, (
        cluster.headline
    )


def test_expiry_long_after_the_request_is_not_attributed_to_the_user() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    cluster.report(
        "lab", "requested", action="session.expire", actor="ann", session=format_hex(cluster.sessions["node-1"])
    )
    cluster.advance(60_000)
    cluster.expire("node-1")
    cluster.advance(3_000)
    assert "ann" not in cluster.headline


def test_list_and_timeline_agree_on_the_end_cause() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    cluster.report("node-2", "stopping")
    cluster.report("node-3", "requested", action="node.pause", actor="ada")
    for node, delay_ms, cause, label in (
        ("node-2", 5, "closed", "closed its session"),
        ("node-3", 4_500, "expired", "session expired"),
    ):
        cluster.advance(delay_ms)
        cluster.expire(node)
        cluster.probe()
        assert cluster.value("sessions").ended[format_hex(cluster.sessions[node])].cause == cause
        assert label in {event.label for event in cluster.timeline.events.values() if event.lane == node}


def test_request_rate_is_averaged_over_a_window() -> None:
    """``cons`` is polled only every 2.5 s, so some samples repeat the previous count."""
    rate = RequestRate("1", since=START_MS, start_count=1_000, last_count=1_000)
    for second, count in ((1, 1_000), (2, 1_250), (5, 1_250)):
        rate.update(count, START_MS + second * 1_000)
        assert rate.per_second is None
    rate.update(1_600, START_MS + 6_000)
    assert rate.per_second == 100
    rate.update(1_600, START_MS + 12_000)
    assert rate.per_second == 100, "the rate must not drop to zero while the sample could still be a repeat"
    rate.update(1_600, START_MS + 16_000)
    assert rate.per_second == 0


def test_watch_count_is_known_only_for_sessions_that_were_included_in_the_count() -> None:
    counts = WatchCounts(START_MS, frozenset("1"), {A: 3})
    tracked = [
        TrackedSession(A, server="1"),
        TrackedSession(B, server="1"),
        TrackedSession(A, server="2"),
        TrackedSession(A, START_MS + 1, server="1"),
    ]
    assert [counts.count_for(session) for session in tracked] == [3, 0, None, None]
    assert WatchCounts().count_for(tracked[0]) is None
