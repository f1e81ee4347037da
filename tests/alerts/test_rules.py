"""Rules over a whole cluster state: what fires, what is not known, and who hears of it."""

from __future__ import annotations

from typing import Any

import msgspec

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.alerts.topic import AlertEvent
from zkbridge.cluster_state import ClusterState
from zkbridge.model.observations import Member, MetricSummary, Probe, ServerMetricsReport, SessionStatus
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Alerts
from zkbridge.protocol.base import Problem
from zkbridge.protocol.topics import parse_topic


class Watched(SimulatedCluster):
    """A world whose cluster state keeps to ``rules``."""

    def __init__(self, rules: dict[str, Rule], **options: Any) -> None:
        super().__init__(**options)
        self.cluster_state = ClusterState(self.tree, self.log, "demo", self.lab, self.now, rules)
        if options.get("live", True):
            self.cluster_state.on_session(SessionStatus("live", self.now, 1), self.now)

    @property
    def alerts(self) -> Alerts:
        value = self.value("alerts")
        assert isinstance(value, Alerts)
        return value

    @property
    def said(self) -> list[str]:
        return [alert.message for alert in self.alerts.firing.values()]

    def events(self) -> list[AlertEvent]:
        return self.cluster_state.alert_monitor.alerts.drain_events()

    def answer(self, **fields: Any) -> None:
        """Servers that tell more than their mode."""
        probes = [
            Probe(
                Member(ident, "h", 1),
                self.now,
                "leader" if ident == "2" else "follower",
                zxid=(5 << 32) + fields.get("zxid", {}).get(ident, 1_000),
                latency=fields.get("latency"),
                outstanding=fields.get("outstanding", 0),
                sessions=fields.get("sessions"),
            )
            for ident in ("1", "2", "3")
        ]
        self.cluster_state.on_probes(tuple(probes), self.now)

    def seconds(self, count: int, **fields: Any) -> None:
        for _ in range(count):
            self.now += 1_000
            self.answer(**fields)
            self.cluster_state.tick(self.now)


def test_no_quorum_with_when_it_began_and_its_end() -> None:
    world = Watched({"quorum": Rule("no-quorum", "critical", for_seconds=3, clear_for=2)}).start_nodes(0)
    world.probe(s1="", s3="")
    world.cluster_state.on_session(SessionStatus("stale", world.now, 1), world.now)
    began = world.now
    world.advance(2_000)
    assert world.said == [] and world.alerts.rules["quorum"].state == "pending"
    world.advance(3_000)
    assert world.said == ["The ensemble has no quorum: it needs 2 of 3, has 1."]
    (alert,) = world.alerts.firing.values()
    assert alert.severity == "critical" and alert.since == began and 3_000 <= alert.fired_at - began <= 4_000
    world.probe(s1="follower", s3="follower")
    world.advance(5_000)
    assert world.said == [] and world.alerts.resolved["1"].message.startswith("The ensemble has no quorum")
    fired, over = world.events()
    assert (fired.state, over.state) == ("firing", "resolved")
    assert over.message == "The ensemble has a quorum and a leader again, after 6.0 s."
    assert world.alerts.resolved["1"].ended_at - alert.since == 6_000, "not when it had been over for a while"
    assert world.events() == []


def test_each_server_that_is_down_has_an_alert_of_its_own() -> None:
    world = Watched({"down": Rule("server-down", for_seconds=2, clear_for=2)}).start_nodes(0)
    world.probe(s1="")
    world.advance(4_000)
    world.probe(s3="")
    world.advance(4_000)
    assert world.said == ["Server 1 is down: connection refused.", "Server 3 is down: connection refused."]
    world.probe(s1="follower")
    world.advance(4_000)
    assert world.said == ["Server 3 is down: connection refused."]


def test_an_alert_says_that_it_is_over_though_it_has_to_stay_so_for_a_while() -> None:
    world = Watched({"down": Rule("server-down", for_seconds=2, clear_for=20)}).start_nodes(0)
    world.probe(s1="")
    world.advance(4_000)
    world.probe(s1="follower")
    world.advance(2_000)
    (alert,) = world.alerts.firing.values()
    assert alert.recovering and alert.message.startswith("Server 1 is up again, after ")
    world.advance(20_000)
    assert world.said == []
    assert [past.message for past in world.alerts.resolved.values()] == ["Server 1 is down: connection refused."]


def test_a_server_that_is_no_member_any_more_is_not_down_for_ever() -> None:
    world = Watched({"down": Rule("server-down", for_seconds=2, clear_for=2)}).start_nodes(0)
    world.probe(s1="")
    world.advance(4_000)
    assert len(world.said) == 1
    del world.modes["1"]
    world.probe()
    world.advance(4_000)
    assert world.said == []


def test_lag_with_a_lower_threshold_for_its_end() -> None:
    world = Watched({"lag": Rule("lag", for_seconds=2, clear_for=2, above=100, clear=10)})
    world.seconds(5, zxid={"1": 850})
    assert world.said == ["Server 1 is 150 transactions behind the leader, more than 100."]
    world.seconds(10, zxid={"1": 950})
    assert len(world.said) == 1, "50 is below the first threshold, and above the second"
    world.seconds(4, zxid={"1": 995})
    assert world.said == []


def test_latency_that_no_server_tells_is_not_known() -> None:
    world = Watched({"slow": Rule("latency", for_seconds=0, clear_for=0, above=50)})
    world.seconds(2)
    assert world.alerts.rules["slow"].state == "unknown" and world.said == []
    world.seconds(2, latency=80.5)
    assert world.said == [], "whether the servers tell of later requests is not known yet"
    for ident in ("1", "2", "3"):
        world.cluster_state.on_details(ServerMetricsReport(ident, world.now), world.now)
    world.seconds(2, latency=80.5)
    assert "Server 1 has a latency of 80.5 ms on average since its role last changed, more than 50 ms." in world.said
    world.seconds(3)
    assert len(world.said) == 3 and all(alert.unknown for alert in world.alerts.firing.values())
    world.seconds(2, latency=3.0)
    assert world.said == []


def test_latency_of_late_goes_before_the_average_since_the_server_began() -> None:
    world = Watched({"slow": Rule("latency", for_seconds=0, clear_for=0, above=50)})
    count, total = 1_000_000, 400_000.0

    def asked(requests: int, each: float, outstanding: int = 0) -> None:
        """Five seconds, at whose end server 1 says what it was asked meanwhile."""
        nonlocal count, total
        count, total = count + requests, total + requests * each
        world.seconds(5, latency=0.4, outstanding=outstanding)
        world.cluster_state.on_details(
            ServerMetricsReport("1", world.now, "mntr", requests=MetricSummary(count, total)), world.now
        )
        world.seconds(1, latency=0.4, outstanding=outstanding)

    asked(100, 0.4)
    asked(20, 500)
    assert world.said == ["Server 1 has a latency of 500 ms on average, more than 50 ms."]
    assert world.ensemble.servers["1"].recent == 500 and world.ensemble.servers["1"].requests == 20
    asked(0, 0, outstanding=3)
    assert len(world.said) == 1, "some wait still: nothing is known to be over"
    asked(0, 0)
    assert world.said == [], "nobody asks it for anything"
    assert world.events()[-1].message.startswith("Server 1 is no longer slow")
    asked(50, 500)
    asked(50, 1)
    assert world.said == []
    asked(50, 500)
    count, total = 0, 0.0
    asked(10, 2)
    assert world.said == [] and world.ensemble.servers["1"].recent == 2, "its process is another"
    world.seconds(15, latency=0.4)
    assert (world.ensemble.servers["1"].recent, world.ensemble.servers["1"].requests) == (None, None), "too long ago"


def test_members_of_a_group() -> None:
    world = Watched({"workers": Rule("members", for_seconds=0, clear_for=0, path="/workers", below=2)})
    world.advance(1_000)
    assert world.said == ["/workers has 0 members, fewer than 2."]
    world.put("/workers/a", owner=1)
    world.put("/workers/b", owner=2)
    world.advance(6_000)
    assert world.said == []
    world.delete("/workers/b")
    world.advance(1_500)
    assert world.said == ["/workers has 1 member, fewer than 2."]
    world.cluster_state.on_session(SessionStatus("stale", world.now, 1), world.now)
    world.advance(2_000)
    (alert,) = world.alerts.firing.values()
    assert alert.unknown and world.alerts.rules["workers"].state == "firing"


def test_the_bridges_own_connection() -> None:
    world = Watched({"stale": Rule("stale", for_seconds=2, clear_for=0)})
    world.cluster_state.on_session(SessionStatus("stale", world.now, 1), world.now)
    world.advance(4_000)
    assert world.said == ["Zooscope has lost its connection to the ensemble, so its data is stale."]
    world.cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)
    world.advance(1_500)
    assert world.said == []
    fresh = Watched({"stale": Rule("stale", for_seconds=2, clear_for=0)}, live=False)
    fresh.advance(5_000)
    assert fresh.said == [] and fresh.alerts.rules["stale"].state == "unknown"
    fresh.cluster_state.on_session(
        SessionStatus("connecting", fresh.now, problem=Problem("x", "No such host.")), fresh.now
    )
    fresh.advance(4_000)
    assert fresh.said == ["Zooscope has not connected to the ensemble yet."]


def test_without_rules_nothing_is_said() -> None:
    world = Watched({}).start_nodes(0)
    world.probe(s1="", s2="", s3="")
    world.advance(60_000)
    assert world.alerts == Alerts()


def test_at_rest_nothing_changes() -> None:
    world = SimulatedCluster().start_nodes(2)
    world.advance(10_000)
    assert set(world.value("alerts").rules) == {
        "no-quorum",
        "server-down",
        "lag",
        "stale",
        "application",
        "outside-quorum",
        "separate-installations",
    }
    before = world.cluster_state.stamp(parse_topic("alerts"))
    world.advance(20_000)
    assert world.cluster_state.stamp(parse_topic("alerts")) == before


def test_what_fired_in_an_earlier_life_goes_on_and_ends_when_it_is_seen_to_be_over() -> None:
    rules = {"down": Rule("server-down", for_seconds=2, clear_for=2)}
    before = Watched(rules).start_nodes(0)
    before.probe(s1="")
    before.advance(4_000)
    kept = before.cluster_state.alert_monitor.alerts.list_firing()
    gone = msgspec.structs.replace(kept[0], rule="removed")
    after = Watched(rules, live=False)
    after.cluster_state.restore([*kept, gone], after.now)
    assert after.said == ["Server 1 is down: connection refused."]
    after.advance(5_000)
    (alert,) = after.alerts.firing.values()
    assert alert.unknown and alert.since == kept[0].since
    assert [(event.state, event.rule) for event in after.events()] == [("resolved", "removed")]
    after.probe()
    after.advance(5_000)
    (over,) = after.events()
    assert after.said == [] and over.state == "resolved"
    assert over.message.startswith("Server 1 is up again, after ")
