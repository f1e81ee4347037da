"""Servers that cannot be asked, or do not answer, beside a session that is served: what is claimed of the quorum."""

from __future__ import annotations

import pytest

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.observations import Member, Probe, SessionStatus
from zkbridge.protocol.alerts import Alerts
from zkbridge.protocol.charts import Charts
from zkbridge.protocol.ensemble import Ensemble, Servers
from zkbridge.protocol.topics import parse_topic

PORTS = {"1": 23181, "2": 23182, "3": 23183}


class Foreign(SimulatedCluster):
    """A cluster of nobody's lab, whose servers are probed as ``members`` have them."""

    def __init__(self, **options: bool) -> None:
        super().__init__(lab=False, **options)
        self.members = {ident: Member(ident, "127.0.0.1", port) for ident, port in PORTS.items()}
        self.late = False
        """Whether those without a mode did not answer in time."""

    def answers(self, epoch: int = 10, **modes: str) -> None:
        self.cluster_state.on_probes(
            tuple(
                Probe(
                    one,
                    self.now,
                    mode := modes.get(f"s{ident}", ""),  # type: ignore[arg-type]
                    reason="" if mode else "no response within 1 s" if self.late else "connection refused",
                    zxid=(epoch << 32) + 7 if mode else None,
                    timed_out=self.late and not mode,
                )
                for ident, one in self.members.items()
            ),
            self.now,
        )

    def seconds(self, count: int, epoch: int = 10, **modes: str) -> None:
        for _ in range(count):
            self.now += 1_000
            self.answers(epoch, **modes)
            self.cluster_state.tick(self.now)

    def session(self, state: str) -> None:
        self.cluster_state.on_session(SessionStatus(state, self.now, 1), self.now)  # type: ignore[arg-type]

    @property
    def ensemble(self) -> Ensemble:
        value = self.value("ensemble")
        assert isinstance(value, Ensemble)
        return value

    @property
    def alarms(self) -> list[str]:
        value = self.value("alerts")
        assert isinstance(value, Alerts)
        return [alert.message for alert in value.firing.values()]

    def told(self) -> str:
        """All words that a page shows of it."""
        servers = self.value("servers")
        assert isinstance(servers, Servers)
        return " ".join(
            [
                self.value("status").state,
                self.ensemble.quorum.message,
                servers.quorum.headline,
                *servers.quorum.sentences,
                *self.summary,
                *self.alarms,
            ]
        )


UP = {"s1": "follower", "s2": "leader", "s3": "follower"}


def test_servers_that_are_nowhere_are_neither_up_nor_down_and_alarm_nobody() -> None:
    world = Foreign()
    world.members = {ident: Member(ident, "127.0.0.1", 0, address_certainty="nowhere") for ident in PORTS}
    world.seconds(20)
    assert {one.role for one in world.ensemble.servers.values()} == {"unknown"}
    assert {one.address for one in world.ensemble.servers.values()} == {""}
    assert world.alarms == [] and world.value("status").state == "live"
    assert (
        world.ensemble.quorum.has_quorum
        and world.ensemble.quorum.message == "needs 2 of 3, confirmed by Zooscope's session"
    )
    assert "no quorum" not in world.told() and "lost its quorum" not in world.told()


def test_an_address_that_is_a_guess_is_called_one_and_its_silence_says_nothing() -> None:
    world = Foreign()
    world.members["3"] = Member("3", "zoo3", 2181, address_certainty="guess")
    world.seconds(20, s1="follower", s2="leader")
    third = world.ensemble.servers["3"]
    assert (third.role, third.address, third.guessed) == ("unknown", "zoo3:2181", True)
    assert third.reason == "Zooscope has never reached it at this address: connection refused"
    assert world.alarms == []
    world.seconds(1, **UP)
    assert world.ensemble.servers["3"].role == "following"


def test_a_session_that_is_served_disproves_that_there_is_no_quorum_whatever_servers_answer() -> None:
    world = Foreign()
    world.seconds(2, **UP)
    world.seconds(20)
    assert {one.role for one in world.ensemble.servers.values()} == {"down"}
    assert world.ensemble.quorum.has_quorum and world.value("status").state == "live"
    assert "no quorum" not in world.told() and "lost its quorum" not in world.told()
    assert not any("quorum" in words for words in world.alarms)
    world.session("stale")
    world.seconds(10)
    assert world.value("status").state == "no-quorum" and any("no quorum" in words for words in world.alarms)


def test_without_a_session_it_is_said_of_how_many_servers_nothing_is_known() -> None:
    world = Foreign()
    world.seconds(2, **UP)
    world.session("stale")
    world.members |= {ident: Member(ident, "127.0.0.1", 0, address_certainty="nowhere") for ident in "12"}
    world.seconds(10, s3="looking")
    assert world.ensemble.quorum.message == "needs 2 of 3, has 1 confirmed and 2 servers unreachable"
    assert world.value("status").state == "stale" and not any("quorum" in words for words in world.alarms)


def before_the_configuration(world: Foreign) -> None:
    named = world.members
    world.members = {
        ident: Member(f"127.0.0.1:{port}", "127.0.0.1", port, has_final_id=False) for ident, port in PORTS.items()
    }
    world.seconds(1, **UP)
    world.members = named


def test_a_bridge_that_starts_tells_of_no_election_for_names_that_it_learnt() -> None:
    world = Foreign()
    before_the_configuration(world)
    assert "is led by server 127.0.0.1:23182" in world.summary[0]
    world.seconds(3, **UP)
    assert len(world.summary) == 1 and "is led by server 2" in world.summary[0]
    reigns = world.value("servers").terms
    assert [(reign.leader, reign.epoch) for reign in reigns.values()] == [("2", 10)]
    world.seconds(3, 11, s1="leader", s2="follower", s3="follower")
    assert world.headline.startswith("Server 1 was seen leading the ensemble, in epoch 11 (1).")


def test_the_same_where_servers_turn_out_to_be_at_other_addresses() -> None:
    world = Foreign()
    before_the_configuration(world)
    world.members = {ident: Member(ident, f"zoo{ident}", 2181) for ident in PORTS}
    world.seconds(3, **UP)
    assert len(world.summary) == 1
    assert [reign.leader for reign in world.value("servers").terms.values()] == ["2"]


def test_plots_have_no_line_of_a_name_that_lasts_until_the_configuration_is_read() -> None:
    world = Foreign()
    before_the_configuration(world)
    world.seconds(3, **UP)
    plots = world.cluster_state.value(parse_topic("charts?span=10m"), world.now)
    assert isinstance(plots, Charts)
    assert {line.server for line in plots.lines} == {"", "1", "2", "3"}


def stopped(world: Foreign) -> None:
    """The leader is stopped: it answers no more, and the others have not noticed yet."""
    world.seconds(3, **UP)
    world.seconds(1, s1="follower", s3="follower")


def test_a_leader_that_is_stopped_leads_nobody_though_the_others_follow_it_still() -> None:
    world = Foreign()
    stopped(world)
    silent = world.now
    assert [one.id for one in world.cluster_state.doubted] == ["1", "3"]
    assert world.headline == "Server 2 stopped responding: connection refused (1)."
    assert world.value("status").state == "live"
    world.cluster_state.on_pulse(False, world.now)
    status = world.value("status")
    assert (status.state, status.since) == ("no-quorum", silent)
    assert status.problem.message == "Enough servers are up, but there is no leader. Writes fail until one is elected."
    assert world.headline.endswith("Writes are blocked until the ensemble elects a new leader.")
    for _ in range(7):
        world.seconds(1, s1="follower", s3="follower")
        world.cluster_state.on_pulse(False, world.now)
    assert world.alarms[0] == (
        "The ensemble has no leader: enough servers are up, but writes fail until one is elected."
    )
    assert world.headline.endswith("There is no quorum (2): 2 of 3 servers respond, but there is no leader.")
    world.session("stale")
    world.seconds(1, s1="looking", s3="looking")
    assert world.value("status").state == "no-quorum"
    world.seconds(1, 11, s1="leader", s3="follower")
    world.session("live")
    world.seconds(1, 11, s1="leader", s3="follower")
    assert world.value("status").state == "live"
    told = " ".join(world.summary)
    assert "server 1 was seen leading the ensemble" in told
    assert "the quorum was restored after 9.0 s" in told


def test_a_leader_that_zooscope_alone_cannot_reach_leads_all_the_same() -> None:
    world = Foreign()
    stopped(world)
    world.cluster_state.on_pulse(True, world.now)
    for _ in range(10):
        world.seconds(1, s1="follower", s3="follower")
        world.cluster_state.on_pulse(True, world.now)
    assert world.value("status").state == "live" and world.ensemble.quorum.has_quorum
    second = world.ensemble.servers["2"]
    assert world.ensemble.leader == "2" and second.role == "leading" and world.ensemble.epoch == 10
    assert second.reason == "the other servers follow it, but it does not respond to Zooscope: connection refused"
    assert world.alarms == [] and [reign.leader for reign in world.value("servers").terms.values()] == ["2"]
    world.cluster_state.on_pulse(False, world.now)
    assert world.ensemble.leader == "" and world.ensemble.servers["2"].role == "down"
    world.seconds(3, 11, s1="leader", s3="follower")
    assert world.ensemble.leader == "1"


def test_all_servers_that_do_not_answer_are_named_when_the_quorum_is_lost() -> None:
    world = Foreign()
    world.seconds(3, **UP)
    world.session("stale")
    world.seconds(2, s1="looking")
    assert world.headline == (
        "Server 2 stopped responding: connection refused (1) and server 3 stopped responding: connection refused (2). "
        "There is no quorum (3): 1 of 3 servers responds, and 2 are needed."
    )


@pytest.mark.parametrize("up", [("s1",), ("s1", "s2", "s3")])
def test_an_observer_that_serves_shows_that_there_is_a_leader(up: tuple[str, ...]) -> None:
    """The connect string names only observers, and the configuration cannot be read: each counts as a voter."""
    world = Foreign()
    world.members = {ident: Member(ident, "127.0.0.1", port, has_final_id=False) for ident, port in PORTS.items()}
    world.session("stale")
    world.seconds(20, **dict.fromkeys(up, "observer"))
    assert world.ensemble.quorum.has_quorum
    assert world.ensemble.quorum.message == "follows a leader that Zooscope does not know"
    assert world.value("status").state == "stale" and "no quorum" not in world.told()


def test_a_session_that_is_served_disproves_that_nobody_leads() -> None:
    """Enough servers answer, and none of them is seen to have a leader."""
    world = Foreign()
    world.seconds(20, s1="looking", s2="looking")
    assert (
        world.ensemble.quorum.has_quorum
        and world.ensemble.quorum.message == "needs 2 of 3, confirmed by Zooscope's session"
    )
    assert world.value("status").state == "live" and not any("quorum" in words for words in world.alarms)
    assert "no quorum" not in world.told() and "none leads" not in world.told()
    assert "there is no leader" not in world.told()
    world.session("stale")
    world.seconds(10, s1="looking", s2="looking")
    assert world.value("status").state == "no-quorum"


@pytest.mark.parametrize("modes", [{"s2": "leader"}, {"s1": "follower"}, {"s1": "looking"}, {}])
def test_servers_that_only_answer_late_have_lost_no_quorum(modes: dict[str, str]) -> None:
    world = Foreign()
    world.seconds(3, **UP)
    world.late = True
    world.session("stale")
    world.seconds(4, **modes)
    assert not world.ensemble.quorum.has_quorum and world.ensemble.quorum.uncertain
    assert f"confirmed and {3 - len(modes)} servers unreachable" in world.ensemble.quorum.message
    assert world.value("status").state == "stale"
    world.session("live")
    world.seconds(1, **UP)
    assert "stopped responding: no response within 1 s" in world.headline
    assert "no quorum" not in world.told() and "lost its quorum" not in world.told() and "is back" not in world.headline


def test_servers_that_nobody_reaches_are_lost() -> None:
    """Their hosts are gone, so nothing refuses a connection. The server that is left finds no leader."""
    world = Foreign()
    world.seconds(3, **UP)
    world.late = True
    world.session("stale")
    world.seconds(7, s1="looking")
    assert world.value("status").state == "no-quorum" and "There is no quorum" in world.headline
    world.seconds(1, 11, s1="follower", s2="leader")
    assert "the quorum was restored after" in world.headline


def test_a_loss_is_taken_back_where_the_same_leader_leads_on() -> None:
    """The server that looks for a leader, and Zooscope, were cut off from the others."""
    world = Foreign()
    world.seconds(3, **UP)
    world.late = True
    world.session("stale")
    world.seconds(7, s1="looking")
    assert "There is no quorum" in world.headline
    world.session("live")
    world.seconds(1, **UP)
    assert "no quorum was seen" in world.headline and "the same leader was seen again after" in world.headline
    assert "lost its quorum" not in world.told() and "is back" not in world.headline


def test_a_slow_leader_leads_on_until_nothing_was_agreed_on_for_long() -> None:
    world = Foreign()
    world.late = True
    stopped(world)
    world.cluster_state.on_pulse(False, world.now)
    assert world.value("status").state == "live" and "no quorum" not in world.told()
    for _ in range(6):
        world.seconds(1, s1="follower", s3="follower")
        world.cluster_state.on_pulse(False, world.now)
    assert world.value("status").state == "no-quorum"


def test_a_lab_knows_that_servers_serve_nobody_while_they_are_paused() -> None:
    world = SimulatedCluster().start_nodes(1)
    world.cluster_state.on_session(SessionStatus("stale", world.now, 1), world.now)
    for server in "12":
        world.report(f"server-{server}", "spawned", pid=int(server))
        world.report(f"server-{server}", "asked", action="server.pause", by="ada")
    late = [Probe(Member(ident, "127.0.0.1", 2181), world.now, timed_out=True) for ident in "12"]
    world.cluster_state.on_probes((*late, Probe(Member("3", "127.0.0.1", 2183), world.now, "follower")), world.now)
    assert world.ensemble.quorum.message == "needs 2 of 3, has 1" and not world.ensemble.quorum.uncertain
