"""Set up notifications, the ``alerts`` topic, and the commands that edit and test rules."""

from __future__ import annotations

from collections.abc import Mapping

import msgspec

from zkbridge.health.feature import HealthFeature
from zkbridge.notifications.receivers import AppriseTarget
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Alerts, Route
from zkbridge.runtime.context import Context


class NotificationConfig(msgspec.Struct, frozen=True):
    cluster: str = ""
    rules: Mapping[str, Rule] = {}
    routes: tuple[Route, ...] = ()
    webhook: str = ""
    apprise_targets: tuple[AppriseTarget, ...] = ()
    election_path: str = ""


class NotificationsFeature:
    def __init__(self, context: Context, health: HealthFeature) -> None:
        context.topics.register("alerts", lambda topic, now_ms: Alerts(), depends_on=[])
