"""Reads, changes and tests the rules of alerts, for the page."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec

from zkbridge.alerts.notifier import MonitoringService
from zkbridge.alerts.rules import describe
from zkbridge.alerts.topic import Alerts
from zkbridge.model.hidden import PathFilter
from zkbridge.protocol import calls
from zkbridge.protocol.alert_rules import InvalidRuleError, Rule, parse_rules
from zkbridge.protocol.alerts import AlertRules, ChangeRules, EvaluateRule, RuleTestResult
from zkbridge.protocol.base import CommandError, Request
from zkbridge.runtime.dispatcher import Dispatcher


class AlertCommands:
    """``alerts`` has the rules that are in use."""

    def __init__(self, monitoring: MonitoringService, alerts: Alerts, hidden: PathFilter) -> None:
        self._monitoring, self._alerts, self._hidden = monitoring, alerts, hidden

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.ALERTS_READ, self.read)
        dispatcher.register(calls.ALERTS_CHANGE, self.change)
        dispatcher.register(calls.ALERTS_TEST, self.test)

    async def read(self, request: Request) -> AlertRules:
        changed = self._monitoring.changed
        rules = {name: msgspec.to_builtins(rule) for name, rule in self._alerts.rules.items()}
        by, at = (changed.by, changed.at) if changed is not None else ("", None)
        return AlertRules(rules, self._monitoring.receivers, by, at)

    async def change(self, asked: ChangeRules) -> AlertRules:
        await self._monitoring.change(self._parsed(asked.rules) if asked.rules is not None else None, asked.by)
        return await self.read(Request())

    async def test(self, asked: EvaluateRule) -> RuleTestResult:
        (rule,) = self._parsed({asked.name: asked.rule}).values()
        now = self._alerts.look(rule)
        sent = await self._monitoring.test(asked.name, rule, asked.by) if asked.send else {}
        return RuleTestResult(describe(rule), now is not None, now or [], sent)

    def _parsed(self, tables: Mapping[str, Any]) -> dict[str, Rule]:
        """Raise `CommandError` if a rule cannot be used here."""
        try:
            rules = parse_rules(tables)
        except InvalidRuleError as bad:
            where = f"Rule {bad.name!r}{f', {bad.key}' if bad.key else ''}" if bad.name else "Rules"
            raise CommandError("bad-request", f"{where}: {bad.message}") from None
        for name, rule in rules.items():
            unknown = [one for one in rule.to if one not in self._monitoring.receivers]
            if unknown:
                known = ", ".join(self._monitoring.receivers) or "none"
                words = f"Rule {name!r}, to: unknown receiver {unknown[0]!r}."
                raise CommandError("bad-request", words, f"Configured receivers: {known}.")
            if rule.path and self._hidden.hides(rule.path):
                words = f"Rule {name!r}, path: is hidden on this cluster, so its members cannot be counted."
                raise CommandError("bad-request", words)
        return rules
