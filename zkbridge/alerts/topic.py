"""The ``alerts`` topic: evaluate the alert rules, and emit an event whenever an alert fires or resolves.

A rule has a separate alert for each *subject*, such as a server, a path or a health finding. A *breach* is an
evaluation in which the rule's condition is met.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Mapping

import msgspec

from zkbridge.alerts.rules import RULE_KINDS, RuleInputs, describe_resolution, describe_rule
from zkbridge.alerts.state import NO_DATA, AlertState, Evaluation
from zkbridge.model.text import sanitize_name
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Alert, AlertRule, Delivery, ResolvedAlert, Sender, Severity
from zkbridge.protocol.alerts import Alerts as Value
from zkbridge.protocol.base import Ms, Sources

MAX_RESOLVED_ALERTS = 50
MAX_UNDRAINED_EVENTS = 1_000

MAX_SUBJECTS_PER_RULE = 200

# The alert for a health finding ends once the health check has been unable to evaluate the finding for this long.
# Without this limit, the alert would fire forever, because users cannot silence a finding that is no longer listed.
MAX_INPUT_MISSING_MS = 3_600_000

# The measured value of a firing alert can change constantly, so the alert's message is updated at most this often.
MESSAGE_REFRESH_MS = 5_000.0


class AlertEvent(msgspec.Struct, frozen=True):
    """A transition: an alert fired or resolved at the time ``at``."""

    # 'firing' or 'resolved'.
    state: str
    rule: str
    severity: Severity
    subject: str
    since: Ms
    at: Ms
    message: str
    value: float | None
    sources: Sources = Sources()
    # True if the alert ended because it was silenced or can no longer be evaluated. Receivers are not notified in that
    # case, because the problem may still exist.
    is_silenced: bool = False


class FiringAlert(msgspec.Struct, frozen=True):
    """A firing alert as it is displayed. ``cause`` is the message of the last breach."""

    alert: Alert
    updated_at_ms: Ms
    cause: str
    # The result of the last evaluation, or None if it had no data.
    is_breached: bool | None = None
    # When `is_breached` last changed.
    flipped_at_ms: Ms = 0


class AlertsTopic:
    """The state of all alerts. Call `evaluate` once a second."""

    def __init__(self, rules: Mapping[str, Rule]) -> None:
        self._rules: dict[str, Rule] = {}
        self._states: dict[str, dict[str, AlertState]] = {}
        self._has_data: dict[str, bool] = {}
        self._firing: dict[tuple[str, str], FiringAlert] = {}
        self._resolved: dict[int, ResolvedAlert] = {}
        self._resolved_count = 0
        self._events: deque[AlertEvent] = deque(maxlen=MAX_UNDRAINED_EVENTS)
        self.listeners: list[Callable[[AlertEvent], None]] = []
        self.webhook_delivery: Delivery | None = None
        self.apprise_delivery: Delivery | None = None
        self.sender: Sender = ""
        # When a user last saved the rules in the dashboard.
        self.rules_edited_at: Ms | None = None
        # Maps each rule name to its receivers. The entries of deleted rules are kept, because their receivers must
        # still be notified that the alerts have resolved.
        self._receivers: dict[str, tuple[str, ...]] = {}
        self._inputs: RuleInputs | None = None
        self._value = Value()
        self.set_rules(rules, now_ms=0, rules_edited_at=None)

    @property
    def rules(self) -> Mapping[str, Rule]:
        return self._rules

    def set_rules(self, rules: Mapping[str, Rule], now_ms: Ms, rules_edited_at: Ms | None) -> None:
        """Replace the rules. Firing alerts continue until an evaluation resolves them."""
        firing = self.list_firing()
        self._rules = dict(rules)
        self.rules_edited_at = rules_edited_at
        self._receivers |= {name: rule.to for name, rule in rules.items()}
        self._states = {name: {} for name in rules}
        self._has_data = dict.fromkeys(rules, False)
        self._firing = {}
        self.restore(firing, now_ms)

    def get_receivers(self, rule: str) -> tuple[str, ...]:
        """Return the receivers of a current or deleted rule. An empty tuple means all receivers."""
        return self._receivers.get(rule, ())

    def get_custom_text(self, rule: str) -> str:
        return self._rules[rule].text if rule in self._rules else ""

    def preview(self, rule: Rule) -> list[str] | None:
        """Evaluate a rule without firing alerts. Return the message of each breach, or None if there is no data."""
        evaluations = RULE_KINDS[rule.kind].evaluate(rule, self._inputs) if self._inputs is not None else None
        if evaluations is None or not any(evaluation.has_data for evaluation in evaluations.values()):
            return None
        return [evaluation.message for evaluation in evaluations.values() if evaluation.is_breached]

    def evaluate(self, inputs: RuleInputs, now_ms: Ms) -> bool:
        """Evaluate all rules, and return whether the topic's value has changed."""
        self._inputs = inputs
        for name, rule in self._rules.items():
            self._evaluate_rule(name, rule, inputs, now_ms)
        return self._rebuild()

    def list_firing(self) -> list[Alert]:
        """Return the firing alerts in the form that `restore` expects. Each has the message of its last breach."""
        return [
            msgspec.structs.replace(firing_alert.alert, message=firing_alert.cause, recovering=False)
            for firing_alert in self._firing.values()
        ]

    def restore(self, alerts: Iterable[Alert], now_ms: Ms) -> None:
        """Restore firing alerts. If an alert's rule no longer exists, resolve the alert immediately."""
        for alert in alerts:
            rule = self._rules.get(alert.rule)
            if rule is None:
                message = describe_resolution(None, alert.subject, value=None, duration_ms=now_ms - alert.since)
                self._emit("resolved", alert, now_ms, value=None, message=message)
                continue
            if (alert.rule, alert.subject) in self._firing:
                continue
            state = AlertState(rule.for_seconds * 1000, rule.clear_for * 1000)
            self._states[alert.rule][alert.subject] = state
            state.restore(alert.since, alert.fired_at)
            restored = msgspec.structs.replace(alert, severity=rule.severity, unknown=True)
            self._firing[alert.rule, alert.subject] = FiringAlert(restored, now_ms, restored.message)
        self._rebuild()

    def retain(self, is_allowed: Callable[[Sources], bool], now_ms: Ms) -> None:
        """Resolve and drop the alerts about paths that ``is_allowed`` rejects.

        An alert is kept if its subject is a path that a rule specifies. A user entered that path, so showing it reveals
        nothing from the tree.
        """
        rule_paths = {rule.path for rule in self._rules.values()}

        def is_visible(alert: Alert | ResolvedAlert) -> bool:
            if alert.subject.startswith("/"):
                return alert.subject in rule_paths or is_allowed(Sources([alert.subject]))
            return is_allowed(alert.sources)

        for (name, subject), firing_alert in list(self._firing.items()):
            if is_visible(firing_alert.alert):
                continue
            del self._states[name][subject]
            alert = self._firing.pop((name, subject)).alert
            message = "Zooscope lost read access, so this alert is no longer evaluated."
            self._emit("resolved", alert, now_ms, value=None, message=message)
        self._resolved = {number: resolved for number, resolved in self._resolved.items() if is_visible(resolved)}
        self._rebuild()

    def drain_events(self) -> list[AlertEvent]:
        """Remove and return the transitions since the last call, oldest first."""
        events = list(self._events)
        self._events.clear()
        return events

    def set_webhook_delivery(self, delivery: Delivery | None) -> bool:
        """Set the webhook's delivery status, and return whether anything has changed."""
        has_changed = delivery != self.webhook_delivery
        self.webhook_delivery = delivery
        return self._rebuild() or has_changed

    def set_apprise_delivery(self, delivery: Delivery) -> bool:
        """Set the Apprise delivery status, and return whether the topic's value has changed."""
        self.apprise_delivery = delivery
        return self._rebuild()

    def set_sender(self, sender: Sender) -> bool:
        """Set which Zooscope instance sends notifications, and return whether the topic's value has changed."""
        self.sender = sender
        return self._rebuild()

    def value(self) -> Value:
        return self._value

    def _evaluate_rule(self, name: str, rule: Rule, inputs: RuleInputs, now_ms: Ms) -> None:
        kind = RULE_KINDS[rule.kind]
        evaluations = kind.evaluate(rule, inputs)
        states = self._states[name]
        self._has_data[name] = evaluations is not None and (
            not evaluations or any(result.has_data for result in evaluations.values())
        )
        for subject in evaluations or ():
            if subject not in states and len(states) < MAX_SUBJECTS_PER_RULE:
                states[subject] = AlertState(rule.for_seconds * 1000, rule.clear_for * 1000)
        for subject, state in list(states.items()):
            if evaluations is None:
                evaluation = NO_DATA
            else:
                evaluation = evaluations.get(subject) or kind.evaluate_missing(subject, inputs)
            if evaluation.is_silenced:
                self._end_silently(name, subject, f"The finding {sanitize_name(subject)} was silenced.", now_ms)
                continue
            transition = state.update(evaluation, now_ms)
            if state.input_missing_ms >= MAX_INPUT_MISSING_MS:
                message = f"The finding {sanitize_name(subject)} can no longer be checked. The problem may remain."
                self._end_silently(name, subject, message, now_ms)
                continue
            self._apply_transition(name, rule, subject, state, evaluation, transition, now_ms)
            if evaluations is not None and subject not in evaluations and state.status == "inactive":
                del states[subject]

    def _end_silently(self, name: str, subject: str, message: str, now_ms: Ms) -> None:
        """End an alert without listing it as resolved. It fires again at the next breach."""
        del self._states[name][subject]
        if (firing_alert := self._firing.pop((name, subject), None)) is not None:
            self._emit("resolved", firing_alert.alert, now_ms, value=None, message=message, is_silenced=True)

    def _apply_transition(
        self,
        name: str,
        rule: Rule,
        subject: str,
        state: AlertState,
        evaluation: Evaluation,
        transition: str,
        now_ms: Ms,
    ) -> None:
        key = (name, subject)
        if transition == "firing":
            alert = Alert(
                name,
                rule.severity,
                state.active_since_ms,
                state.fired_at_ms,
                evaluation.message,
                subject,
                evaluation.value,
                sources=evaluation.sources,
            )
            self._firing[key] = FiringAlert(alert, now_ms, alert.message, is_breached=True, flipped_at_ms=now_ms)
            self._emit("firing", alert, now_ms, evaluation.value)
        elif transition == "resolved":
            firing_alert = self._firing.pop(key)
            alert = firing_alert.alert
            self._resolved_count += 1
            # Report the time at which the breach ended. The alert itself resolves only `rule.clear_for` seconds later.
            ended_at_ms = max(alert.since, firing_alert.flipped_at_ms if firing_alert.is_breached is False else now_ms)
            self._resolved[self._resolved_count] = ResolvedAlert(
                name,
                alert.severity,
                alert.since,
                alert.fired_at,
                ended_at_ms,
                firing_alert.cause,
                subject,
                alert.sources,
            )
            self._resolved.pop(self._resolved_count - MAX_RESOLVED_ALERTS, None)
            message = describe_resolution(
                rule, subject, evaluation.value, ended_at_ms - alert.since, evaluation.is_subject_gone
            )
            self._emit("resolved", alert, now_ms, evaluation.value, message)
        elif state.status == "firing":
            self._firing[key] = self._refresh(rule, subject, self._firing[key], evaluation, now_ms)

    @staticmethod
    def _refresh(
        rule: Rule, subject: str, firing_alert: FiringAlert, evaluation: Evaluation, now_ms: Ms
    ) -> FiringAlert:
        """Return a firing alert with its message and value updated from the latest evaluation."""
        has_flipped = evaluation.is_breached is not firing_alert.is_breached
        if not has_flipped and 0 <= now_ms - firing_alert.updated_at_ms < MESSAGE_REFRESH_MS:
            return firing_alert
        flipped_at_ms = now_ms if has_flipped else firing_alert.flipped_at_ms
        if not evaluation.has_data:
            alert = msgspec.structs.replace(firing_alert.alert, unknown=True)
            return FiringAlert(alert, now_ms, firing_alert.cause, is_breached=None, flipped_at_ms=flipped_at_ms)
        cause = evaluation.message if evaluation.is_breached else firing_alert.cause
        message = cause
        if not evaluation.is_breached:
            message = describe_resolution(
                rule,
                subject,
                evaluation.value,
                max(0.0, flipped_at_ms - firing_alert.alert.since),
                evaluation.is_subject_gone,
            )
        alert = msgspec.structs.replace(
            firing_alert.alert,
            message=message,
            value=evaluation.value,
            unknown=False,
            recovering=not evaluation.is_breached,
            sources=evaluation.sources if evaluation.is_breached else firing_alert.alert.sources,
        )
        return FiringAlert(alert, now_ms, cause, evaluation.is_breached, flipped_at_ms)

    def _emit(
        self, state: str, alert: Alert, now_ms: Ms, value: float | None, message: str = "", *, is_silenced: bool = False
    ) -> None:
        event = AlertEvent(
            state,
            alert.rule,
            alert.severity,
            alert.subject,
            alert.since,
            now_ms,
            message or alert.message,
            value,
            alert.sources,
            is_silenced,
        )
        self._events.append(event)
        for listener in self.listeners:
            listener(event)

    def _rebuild(self) -> bool:
        previous = self._value
        is_sender = self.sender in ("", "this")
        self._value = Value(
            {name: self._describe_rule(name, rule) for name, rule in self._rules.items()},
            {f"{name}:{subject}": firing_alert.alert for (name, subject), firing_alert in self._firing.items()},
            {str(number): resolved for number, resolved in self._resolved.items()},
            self.webhook_delivery if is_sender else None,
            self.apprise_delivery if is_sender else None,
            self.rules_edited_at,
            self.sender,
        )
        return self._value != previous

    def _describe_rule(self, name: str, rule: Rule) -> AlertRule:
        statuses = {state.status for state in self._states[name].values()}
        description = describe_rule(rule)
        if "firing" in statuses:
            return AlertRule(rule.kind, rule.severity, description, "firing")
        if not self._has_data[name]:
            return AlertRule(rule.kind, rule.severity, description, "unknown")
        return AlertRule(rule.kind, rule.severity, description, "pending" if "pending" in statuses else "inactive")
