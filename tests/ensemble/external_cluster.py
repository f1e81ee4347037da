"""A simulated cluster that Zooscope monitors but does not manage."""

from __future__ import annotations

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.observations import Member, Probe, SessionStatus
from zkbridge.protocol.alerts import Alerts
from zkbridge.protocol.ensemble import Ensemble, Servers

PORTS = {"1": 23181, "2": 23182, "3": 23183}


class ExternalCluster(SimulatedCluster):
    """A simulated cluster that is not part of the demo lab. ``members`` holds the servers that `poll` probes."""

    def __init__(self, **options: bool) -> None:
        super().__init__(lab=False, **options)
        self.members = {server_id: Member(server_id, "127.0.0.1", port) for server_id, port in PORTS.items()}
        self.times_out = False  # Whether unresponsive servers time out instead of refusing connections.

    def poll(self, epoch: int = 10, **modes: str) -> None:
        """Simulate one probe of each server.

        ``modes`` gives the mode that each server reports, for example ``s1="leader"``. Omitted servers do not respond.
        """
        failure_reason = "no response within 1 s" if self.times_out else "connection refused"
        probes = []
        for server_id, member in self.members.items():
            mode = modes.get(f"s{server_id}", "")
            if mode:
                probes.append(Probe(member, self.now, mode, zxid=(epoch << 32) + 7))  # type: ignore[arg-type]
            else:
                probes.append(Probe(member, self.now, "", reason=failure_reason, timed_out=self.times_out))
        self.inputs.probes.send(tuple(probes), self.now)

    def poll_for(self, count: int, epoch: int = 10, **modes: str) -> None:
        for _ in range(count):
            self.now += 1_000
            self.poll(epoch, **modes)
            self.inputs.tick.send(self.now)

    def set_session_state(self, state: str) -> None:
        self.inputs.session.send(SessionStatus(state, self.now, 1), self.now)  # type: ignore[arg-type]

    @property
    def ensemble(self) -> Ensemble:
        value = self.value("ensemble")
        assert isinstance(value, Ensemble)
        return value

    @property
    def alert_messages(self) -> list[str]:
        value = self.value("alerts")
        assert isinstance(value, Alerts)
        return [alert.message for alert in value.firing.values()]

    def displayed_text(self) -> str:
        """Return all text that the UI shows about the quorum."""
        servers = self.value("servers")
        assert isinstance(servers, Servers)
        return " ".join(
            [
                self.value("status").state,
                self.ensemble.quorum.message,
                f"{servers.quorum.status}: {servers.quorum.verdict}",
                *servers.quorum.sentences,
                *self.summary,
                *self.alert_messages,
            ]
        )


UP = {"s1": "follower", "s2": "leader", "s3": "follower"}
