"""Sample the cluster's metrics once a second to update the charts and evaluate the alert rules."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Container, Iterable, Mapping, Sequence

from zkbridge.alerts.rules import RuleInputs
from zkbridge.alerts.topic import AlertsTopic
from zkbridge.ensemble.time_series import SPANS, ReportSampler, SeriesKey, TimeSeries, server_samples
from zkbridge.health.check import CheckResult
from zkbridge.model.observations import SessionStatus
from zkbridge.protocol import topics
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Alert, Delivery, Sender
from zkbridge.protocol.base import ErrorInfo, Ms
from zkbridge.protocol.ensemble import Ensemble
from zkbridge.protocol.groups import Group
from zkbridge.protocol.health import Finding
from zkbridge.protocol.sessions import SessionChurn
from zkbridge.protocol.status import CURRENT_STATES
from zkbridge.protocol.topics import Topic
from zkbridge.runtime.signals import Signal

CHANGE_RATE_SERIES = ("rate", "")


class AlertMonitor:
    """Feed measurements to the charts and the alert rules.

    See `zkbridge.alerts.rules.RuleInputs` for the arguments.

    Attributes:
        restored: A signal that `restore` sends with the alerts that were firing when the bridge last stopped.
    """

    def __init__(
        self,
        rules: Mapping[str, Rule],
        count_members: Callable[[str], int | None],
        list_groups: Callable[[], Iterable[Group]],
        lifetime_latency_servers: Container[str] = (),
        unidentified_servers: Container[str] = (),
        restarting_servers: Collection[str] = (),
    ) -> None:
        self.charts = TimeSeries()
        self.reports = ReportSampler()
        self.alerts = AlertsTopic(rules)
        self.alerts_changed: Signal[[]] = Signal()
        self.charts_changed: Signal[[]] = Signal()
        self.restored: Signal[[Sequence[Alert]]] = Signal()
        self._chart_versions: Counter[str] = Counter()
        self._list_groups = list_groups
        self._count_members = count_members
        self._lifetime_latency_servers = lifetime_latency_servers
        self._restarting_servers = restarting_servers
        self._unidentified_servers = unidentified_servers

    def on_probe_round(self, ensemble: Ensemble, now_ms: Ms) -> None:
        """Add the results of a round of probes to the charts."""
        self._invalidate_charts(self.charts.add(self._sample_servers(ensemble, now_ms), now_ms))

    def on_tick(
        self,
        session: SessionStatus,
        ensemble: Ensemble | None,
        no_quorum: bool,
        rate: int,
        session_count: int | None,
        churn: SessionChurn | None,
        findings: Collection[Finding],
        check_results: Collection[CheckResult],
        now_ms: Ms,
    ) -> None:
        """Sample the charts and evaluate the rules. ``rate`` is the number of changes in the past second."""
        samples = self._sample_servers(ensemble, now_ms)
        if session.state in CURRENT_STATES:
            samples[CHANGE_RATE_SERIES] = float(rate)
            if session_count is not None:
                samples["session_count", ""] = float(session_count)
        if churn is not None and churn.complete:
            samples["sessions", ""] = float(churn.ended)
        self._invalidate_charts(self.charts.add(samples, now_ms))
        inputs = RuleInputs(
            session,
            ensemble,
            no_quorum,
            self._count_members,
            self._list_groups(),
            churn,
            self._lifetime_latency_servers,
            self._unidentified_servers,
            self._restarting_servers,
            findings,
            check_results,
        )
        if self.alerts.evaluate(inputs, now_ms):
            self.alerts_changed.send()

    def set_storage_problem(self, problem: ErrorInfo | None) -> None:
        """Set the reason why chart data cannot be saved, or None if it can."""
        self.charts.problem = problem
        self._invalidate_charts(SPANS)

    def set_webhook_delivery(self, delivery: Delivery) -> None:
        if self.alerts.set_webhook_delivery(delivery):
            self.alerts_changed.send()

    def set_apprise_delivery(self, delivery: Delivery) -> None:
        if self.alerts.set_apprise_delivery(delivery):
            self.alerts_changed.send()

    def set_sender(self, sender: Sender) -> None:
        if self.alerts.set_sender(sender):
            self.alerts_changed.send()

    def set_rules(self, rules: Mapping[str, Rule], edited_at: Ms | None, now_ms: Ms) -> None:
        """Replace the rules. ``edited_at`` is when a user saved the rules, or None for the configured rules."""
        self.alerts.set_rules(rules, now_ms, edited_at)
        self.alerts_changed.send()

    def restore(self, alerts: Sequence[Alert], now_ms: Ms) -> None:
        """Restore the alerts that were firing when the bridge last stopped."""
        self.alerts.restore(alerts, now_ms)
        self.restored.send(alerts)
        self.alerts_changed.send()

    def get_chart_version(self, topic: Topic) -> int:
        """Return a counter that increases whenever the charts for the topic's time span change."""
        return self._chart_versions[topic.parameters.get("span", SPANS[0])]

    def _sample_servers(self, ensemble: Ensemble | None, now_ms: Ms) -> dict[SeriesKey, float]:
        servers = ensemble.servers.values() if ensemble is not None else ()
        return server_samples(servers, self.reports, now_ms, self._lifetime_latency_servers, self._unidentified_servers)

    def _invalidate_charts(self, spans: Collection[str]) -> None:
        if spans:
            self._chart_versions.update(spans)
            self.charts_changed.send()


def parse_span(topic: Topic) -> str:
    return topics.get_choice_parameter(topic, "span", SPANS)
