"""The commands that read, change and test alert rules."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec

from zkbridge.alerts.notifier import MonitoringService
from zkbridge.alerts.rules import describe_rule
from zkbridge.alerts.topic import AlertsTopic
from zkbridge.model.hidden import PathFilter
from zkbridge.protocol import calls
from zkbridge.protocol.alert_rules import InvalidRuleError, Rule, parse_rules
from zkbridge.protocol.alerts import AlertRules, ChangeRules, EvaluateRule, RuleTestResult
from zkbridge.protocol.base import CommandError, Request
from zkbridge.runtime.dispatcher import Dispatcher


class AlertCommands:
    def __init__(self, monitoring: MonitoringService, alerts: AlertsTopic, hidden: PathFilter) -> None:
        self._monitoring = monitoring
        self._alerts = alerts
        self._hidden = hidden

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.ALERTS_READ, self.read)
        dispatcher.register(calls.ALERTS_CHANGE, self.change)
        dispatcher.register(calls.ALERTS_TEST, self.test)

    async def read(self, request: Request) -> AlertRules:
        edited = self._monitoring.edited_rules
        rules = {name: msgspec.to_builtins(rule) for name, rule in self._alerts.rules.items()}
        if edited is None:
            return AlertRules(rules, self._monitoring.receivers)
        return AlertRules(rules, self._monitoring.receivers, edited.actor, edited.at)

    async def change(self, request: ChangeRules) -> AlertRules:
        rules = self._parse_rules(request.rules) if request.rules is not None else None
        await self._monitoring.change_rules(rules, request.actor)
        return await self.read(Request())

    async def test(self, request: EvaluateRule) -> RuleTestResult:
        (rule,) = self._parse_rules({request.name: request.rule}).values()
        breaches = self._alerts.preview(rule)
        delivery_errors = await self._monitoring.send_test(request.name, rule, request.actor) if request.send else {}
        return RuleTestResult(describe_rule(rule), breaches is not None, breaches or [], delivery_errors)

    def _parse_rules(self, tables: Mapping[str, Any]) -> dict[str, Rule]:
        """Parse the rules. Raise `CommandError` if a rule is invalid or cannot be used on this cluster."""
        try:
            rules = parse_rules(tables)
        except InvalidRuleError as error:
            location = "Rules"
            if error.name:
                location = f"Rule {error.name!r}, {error.key}" if error.key else f"Rule {error.name!r}"
            raise CommandError("bad-request", f"{location}: {error.message}") from None
        for name, rule in rules.items():
            unknown = [receiver for receiver in rule.to if receiver not in self._monitoring.receivers]
            if unknown:
                configured = ", ".join(self._monitoring.receivers) or "none"
                message = f"Rule {name!r}, to: unknown receiver {unknown[0]!r}."
                raise CommandError("bad-request", message, f"Configured receivers: {configured}.")
            if rule.path and self._hidden.hides(rule.path):
                message = f"Rule {name!r}, path: is hidden on this cluster, so its members cannot be counted."
                raise CommandError("bad-request", message)
        return rules
