"""The routes in effect."""

from typing import Literal

from hypothesis import given
from hypothesis import strategies as st

from zkbridge.common.alert_rules import Rule, resolve_routes
from zkbridge.features.notifications.notifier import NotificationConfig
from zkbridge.features.notifications.receivers import Webhook
from zkbridge.protocol.alerts import Route
from zkbridge.protocol.problems import SEVERITIES, Severity

Receivers = dict[str, Severity | Literal[""]]

severities = st.sampled_from(SEVERITIES)
own_severities = severities | st.just("")


def list_deliveries(routes: list[Route], receivers: Receivers) -> set[tuple[str, Severity]]:
    config = NotificationConfig(
        routes=resolve_routes(routes, receivers), receivers=tuple(Webhook("", name) for name in receivers)
    )
    return {(name, severity) for severity in SEVERITIES for name in config.route("quota", severity, None)}


def test_each_receiver_has_its_route_or_its_severity_or_the_default() -> None:
    assert list_deliveries([Route(("a",), "critical")], {"a": "", "b": "", "c": "critical"}) == {
        ("a", "critical"),
        ("b", "warning"),
        ("b", "critical"),
        ("c", "critical"),
    }
    assert list_deliveries([Route(severity="advice")], {"c": "critical"}) == {("c", "critical")}


@given(
    st.lists(st.builds(Route, st.sampled_from([(), ("a",), ("b",), ("a", "b")]), severities), max_size=3),
    st.fixed_dictionaries({"a": own_severities, "b": own_severities}),
    own_severities,
    st.lists(st.builds(Route, st.just(("new",)), severities), max_size=1),
)
def test_new_receiver_changes_nothing_for_the_others(
    routes: list[Route], receivers: Receivers, severity: Severity | Literal[""], its_routes: list[Route]
) -> None:
    after = list_deliveries(routes + its_routes, receivers | {"new": severity})
    assert {delivery for delivery in after if delivery[0] != "new"} == list_deliveries(routes, receivers)


def test_rule_falls_back_to_the_routes_once_all_of_its_receivers_are_removed() -> None:
    config = NotificationConfig(receivers=(Webhook("", "chat"), Webhook("", "pager")))
    rules = (Rule("lag", to=to) for to in (("removed", "chat"), ("removed",)))
    outcomes = [(list(config.route("slow", "warning", rule)), config.has_lost_receivers(rule)) for rule in rules]
    assert outcomes == [(["chat"], False), (["chat", "pager"], True)]
