"""Sample the cluster once a second for the ``alerts`` and ``charts`` topics."""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Iterable, Mapping

from zkbridge.alerts.rules import RuleInputs
from zkbridge.alerts.topic import AlertsTopic
from zkbridge.ensemble.time_series import SPANS, TimeSeries, server_samples
from zkbridge.model.observations import SessionStatus
from zkbridge.protocol import topics
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.base import Message, Ms, Problem
from zkbridge.protocol.ensemble import Ensemble
from zkbridge.protocol.groups import Group
from zkbridge.protocol.sessions import SessionChurn
from zkbridge.protocol.status import CURRENT_STATES
from zkbridge.protocol.topics import Topic

CHANGE_RATE_SERIES = ("rate", "")


class AlertMonitor:
    """Feed measurements to the charts and the alert rules.

    Methods that return a list return the invalidation keys of the topics that changed. See
    `zkbridge.alerts.rules.RuleInputs` for the arguments.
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
        self.alerts = AlertsTopic(rules)
        self._list_groups = list_groups
        self._count_members = count_members
        self._lifetime_latency_servers = lifetime_latency_servers
        self._restarting_servers = restarting_servers
        self._unidentified_servers = unidentified_servers

    def on_probe_round(self, ensemble: Ensemble, now_ms: Ms) -> list[str]:
        """Add the results of a round of probes to the charts."""
        return self._chart_keys(
            self.charts.add(
                server_samples(ensemble.servers.values(), self._lifetime_latency_servers, self._unidentified_servers),
                now_ms,
            )
        )

    def on_tick(
        self,
        session: SessionStatus,
        ensemble: Ensemble | None,
        no_quorum: bool,
        rate: int,
        churn: SessionChurn | None,
        now_ms: Ms,
    ) -> list[str]:
        """Sample the charts and evaluate the rules. ``rate`` is the number of changes in the past second."""
        servers = ensemble.servers.values() if ensemble is not None else ()
        samples = server_samples(servers, self._lifetime_latency_servers, self._unidentified_servers)
        if session.state in CURRENT_STATES:
            samples[CHANGE_RATE_SERIES] = float(rate)
        if churn is not None and churn.complete:
            samples["sessions", ""] = float(churn.ended)
        changed_topics = self._chart_keys(self.charts.add(samples, now_ms))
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
        )
        return [*changed_topics, "alerts"] if self.alerts.evaluate(inputs, now_ms) else changed_topics

    def set_storage_problem(self, problem: Problem | None) -> list[str]:
        """Set the reason why chart data cannot be saved, or None if it can."""
        self.charts.problem = problem
        return self._chart_keys(list(SPANS))

    def value(self, topic: Topic) -> Message:
        """Return the value of ``alerts`` or ``charts``. An unknown span raises a topic error."""
        return self.alerts.value() if topic.name == "alerts" else self.charts.value(parse_span(topic))

    @staticmethod
    def _chart_keys(spans: list[str]) -> list[str]:
        return [f"charts {span_name}" for span_name in spans]


def parse_span(topic: Topic) -> str:
    return topics.get_choice_parameter(topic, "span", SPANS)


def get_invalidation_key(topic: Topic) -> str:
    """Return the key under which a topic is invalidated. Each span of ``charts`` has its own."""
    return f"charts {topic.parameters.get('span', SPANS[0])}" if topic.name == "charts" else topic.name
