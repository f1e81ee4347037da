"""Measures the cluster once a second, for the topics ``alerts`` and ``plots``. Pure."""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Iterable, Mapping

from zkbridge.alerts.rules import Figures
from zkbridge.alerts.topic import Alerts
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

WHOLE = ("rate", "")


class AlertMonitor:
    """Measures and checks once a second, for the plots and the alerts.

    Methods that return a list return the topics whose values have changed, by the names that `stamped` gives.
    """

    def __init__(
        self,
        rules: Mapping[str, Rule],
        members: Callable[[str], int | None],
        list_groups: Callable[[], Iterable[Group]],
        untold: Container[str] = (),
        passing: Container[str] = (),
        restarting: Collection[str] = (),
    ) -> None:
        self.plots, self.alerts = TimeSeries(), Alerts(rules)
        self._list_groups = list_groups
        self._members = members
        self._untold = untold
        """Servers that tell no more of latency than the average since they began."""
        self._restarting = restarting
        """Servers that are away because somebody restarts them."""
        self._passing = passing
        """Servers that have only a temporary name, because the configuration is not read yet."""

    def probed(self, ensemble: Ensemble, now: Ms) -> list[str]:
        """What a round of probes has shown."""
        return self._stamped(
            self.plots.add(server_samples(ensemble.servers.values(), self._untold, self._passing), now)
        )

    def second(
        self,
        facts: SessionStatus,
        ensemble: Ensemble | None,
        no_quorum: bool,
        rate: int,
        churn: SessionChurn | None,
        now: Ms,
    ) -> list[str]:
        """A second is over, in which there were ``rate`` changes."""
        servers = ensemble.servers.values() if ensemble is not None else ()
        samples = server_samples(servers, self._untold, self._passing)
        if facts.state in CURRENT_STATES:
            samples[WHOLE] = float(rate)
        if churn is not None and churn.complete:
            samples["sessions", ""] = float(churn.ended)
        differ = self._stamped(self.plots.add(samples, now))
        figures = Figures(
            facts,
            ensemble,
            no_quorum,
            self._members,
            self._list_groups(),
            churn,
            self._untold,
            self._passing,
            self._restarting,
        )
        return [*differ, "alerts"] if self.alerts.step(figures, now) else differ

    def kept(self, problem: Problem | None) -> list[str]:
        """Why plots cannot be kept on disk, None while they are."""
        self.plots.problem = problem
        return self._stamped(list(SPANS))

    def value(self, topic: Topic) -> Message:
        """Of ``alerts`` or ``plots``; raise `BadTopic` for a span that there is not."""
        return self.alerts.value() if topic.name == "alerts" else self.plots.value(span(topic))

    @staticmethod
    def _stamped(spans: list[str]) -> list[str]:
        return [f"charts {one}" for one in spans]


def span(topic: Topic) -> str:
    return topics.get_choice_parameter(topic, "span", SPANS)


def stamped(topic: Topic) -> str:
    """What a topic is called where its stamp is kept: each span of ``plots`` has its own."""
    return f"charts {topic.parameters.get('span', SPANS[0])}" if topic.name == "charts" else topic.name
