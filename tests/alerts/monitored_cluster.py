"""A simulated cluster for testing alert rules."""

from __future__ import annotations

from typing import Any

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.alerts.topic import AlertEvent
from zkbridge.model.observations import Member, Probe
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Alerts


class MonitoredCluster(SimulatedCluster):
    """A simulated cluster with custom alert rules."""

    def __init__(self, rules: dict[str, Rule], **options: Any) -> None:
        super().__init__(rules=rules, **options)

    @property
    def alerts(self) -> Alerts:
        value = self.value("alerts")
        assert isinstance(value, Alerts)
        return value

    @property
    def messages(self) -> list[str]:
        return [alert.message for alert in self.alerts.firing.values()]

    def events(self) -> list[AlertEvent]:
        return self.features.alerts.monitor.alerts.drain_events()

    def report_probes(self, **fields: Any) -> None:
        """Report one probe result for each server, with the metrics given in ``fields``."""
        probes = [
            Probe(
                Member(server_id, "h", 1),
                self.now,
                "leader" if server_id == "2" else "follower",
                zxid=(5 << 32) + fields.get("zxid", {}).get(server_id, 1_000),
                latency=fields.get("latency"),
                outstanding=fields.get("outstanding", 0),
                sessions=fields.get("sessions"),
            )
            for server_id in ("1", "2", "3")
        ]
        self.inputs.probes.send(tuple(probes), self.now)

    def run_seconds(self, count: int, **fields: Any) -> None:
        for _ in range(count):
            self.now += 1_000
            self.report_probes(**fields)
            self.inputs.tick.send(self.now)
