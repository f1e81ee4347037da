"""Topic ``alerts``: which alerts fire, and what has to be sent. Pure."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Mapping

import msgspec

from zkbridge.alerts.rules import KINDS, Figures, describe, ended
from zkbridge.alerts.state import GONE, UNKNOWN, Alarm, Finding
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Alert, AlertRule, Delivery, ResolvedAlert, Sender, Severity
from zkbridge.protocol.alerts import Alerts as Value
from zkbridge.protocol.base import Ms, Sources

PAST = 50
"""Alerts that ended, and are remembered."""

MOST_SUBJECTS = 200
"""Alarms of one rule."""

CALM = 5_000.0
"""ms for which the words of an alert that fires stay as they are, though its value changes all the time."""


class AlertEvent(msgspec.Struct, frozen=True):
    """An alert began to fire, or ended, at ``at``."""

    state: str
    """'firing' or 'resolved'."""
    rule: str
    severity: Severity
    subject: str
    since: Ms
    at: Ms
    message: str
    value: float | None


class FiringAlert(msgspec.Struct, frozen=True):
    """Of an alarm that fires: what is told of it, as of ``at``. ``cause``: what was wrong, as it was last seen."""

    alert: Alert
    at: Ms
    cause: str
    wrong: bool | None = None
    """What was seen of it, since ``turned``."""
    turned: Ms = 0


class Alerts:
    """`step` each second. ``rules`` by their names."""

    def __init__(self, rules: Mapping[str, Rule]) -> None:
        self._rules: dict[str, Rule] = {}
        self._alarms: dict[str, dict[str, Alarm]] = {}
        self._known: dict[str, bool] = {}
        self._firing: dict[tuple[str, str], FiringAlert] = {}
        self._past: dict[int, ResolvedAlert] = {}
        self._ended = 0
        self._events: deque[AlertEvent] = deque(maxlen=1_000)
        self.readers: list[Callable[[AlertEvent], None]] = []
        """Are told of each event as it comes."""
        self.delivery: Delivery | None = None
        self.notices: Delivery | None = None
        self.sender: Sender = ""
        self.changed: Ms | None = None
        """When somebody changed the rules on the page."""
        self._to: dict[str, tuple[str, ...]] = {}
        """The receivers of each rule, also of those that were removed."""
        self._figures: Figures | None = None
        self._value = Value()
        self.use(rules, 0, None)

    @property
    def rules(self) -> Mapping[str, Rule]:
        return self._rules

    def use(self, rules: Mapping[str, Rule], now: Ms, changed: Ms | None) -> None:
        """Go on with other ``rules``. What fires goes on until it is seen to be over. ``changed``: when somebody
        changed them on the page."""
        firing = self.firing()
        self._rules, self.changed = dict(rules), changed
        self._to |= {name: rule.to for name, rule in rules.items()}
        self._alarms = {name: {} for name in rules}
        self._known = dict.fromkeys(rules, False)
        self._firing = {}
        self.restore(firing, now)

    def receivers(self, rule: str) -> tuple[str, ...]:
        """Who gets the alerts of a rule, which may have been removed; () for everybody."""
        return self._to.get(rule, ())

    def text(self, rule: str) -> str:
        """The text of its own that a rule has, or ''."""
        return self._rules[rule].text if rule in self._rules else ""

    def look(self, rule: Rule) -> list[str] | None:
        """What is wrong now by this rule, in sentences. None if that is not known."""
        findings = KINDS[rule.kind].read(rule, self._figures) if self._figures is not None else None
        if findings is None or not any(finding.known for finding in findings.values()):
            return None
        return [finding.words for finding in findings.values() if finding.wrong]

    def step(self, figures: Figures, now: Ms) -> bool:
        """Look at ``now``; True when the value is another."""
        self._figures = figures
        for name, rule in self._rules.items():
            self._look(name, rule, figures, now)
        return self._tell()

    def firing(self) -> list[Alert]:
        """With what is or was wrong, for a later life."""
        return [
            msgspec.structs.replace(told.alert, message=told.cause, recovering=False) for told in self._firing.values()
        ]

    def restore(self, alerts: Iterable[Alert], now: Ms) -> None:
        """Take in what fired in an earlier life: it goes on until it is seen to be over. Of a rule that there is no
        more it is over now."""
        for alert in alerts:
            rule = self._rules.get(alert.rule)
            if rule is None:
                self._note("resolved", alert, now, None, ended(None, alert.subject, None, now - alert.since))
                continue
            if (alert.rule, alert.subject) in self._firing:
                continue
            alarm = self._alarms[alert.rule][alert.subject] = Alarm(rule.for_seconds * 1000, rule.clear_for * 1000)
            alarm.resume(alert.since, alert.fired_at)
            known = msgspec.structs.replace(alert, severity=rule.severity, unknown=True)
            self._firing[alert.rule, alert.subject] = FiringAlert(known, now, known.message)
        self._tell()

    def retain(self, is_allowed: Callable[[Sources], bool], now: Ms) -> None:
        """End and forget the alerts about paths that may no longer be shown, unless a user entered the path."""
        entered_paths = {rule.path for rule in self._rules.values()}

        def is_visible(subject: str) -> bool:
            return not subject.startswith("/") or subject in entered_paths or is_allowed(Sources([subject]))

        for name, subject in [key for key in self._firing if not is_visible(key[1])]:
            del self._alarms[name][subject]
            alert = self._firing.pop((name, subject)).alert
            self._note("resolved", alert, now, None, "Zooscope lost read access, so this alert is no longer evaluated.")
        self._past = {number: past for number, past in self._past.items() if is_visible(past.subject)}
        self._tell()

    def take(self) -> list[AlertEvent]:
        """What happened since the last time, in its order."""
        events = list(self._events)
        self._events.clear()
        return events

    def delivers(self, delivery: Delivery | None) -> bool:
        """Take in how the webhook does; True when that is news."""
        differs, self.delivery = delivery != self.delivery, delivery
        return self._tell() or differs

    def notifies(self, delivery: Delivery) -> bool:
        """The same of notices."""
        self.notices = delivery
        return self._tell()

    def sent_by(self, sender: Sender) -> bool:
        """The same of which Zooscope sends alerts."""
        self.sender = sender
        return self._tell()

    def value(self) -> Value:
        return self._value

    def _look(self, name: str, rule: Rule, figures: Figures, now: Ms) -> None:
        findings, alarms = KINDS[rule.kind].read(rule, figures), self._alarms[name]
        self._known[name] = findings is not None and (not findings or any(one.known for one in findings.values()))
        for subject in findings or ():
            if subject not in alarms and len(alarms) < MOST_SUBJECTS:
                alarms[subject] = Alarm(rule.for_seconds * 1000, rule.clear_for * 1000)
        for subject, alarm in list(alarms.items()):
            finding = UNKNOWN if findings is None else findings.get(subject, GONE)
            happened = alarm.step(finding, now)
            self._follow(name, rule, subject, alarm, finding, happened, now)
            if findings is not None and subject not in findings and alarm.state == "quiet":
                del alarms[subject]

    def _follow(
        self, name: str, rule: Rule, subject: str, alarm: Alarm, finding: Finding, happened: str, now: Ms
    ) -> None:
        key = (name, subject)
        if happened == "firing":
            alert = Alert(name, rule.severity, alarm.since, alarm.fired, finding.words, subject, finding.value)
            self._firing[key] = FiringAlert(alert, now, alert.message, True, now)
            self._note("firing", alert, now, finding.value)
        elif happened == "resolved":
            told = self._firing.pop(key)
            alert = told.alert
            self._ended += 1
            # It was seen to be over for a while before this is told.
            end = max(alert.since, told.turned if told.wrong is False else now)
            self._past[self._ended] = ResolvedAlert(
                name, alert.severity, alert.since, alert.fired_at, end, told.cause, subject
            )
            self._past.pop(self._ended - PAST, None)
            over = ended(rule, subject, finding.value, end - alert.since, finding.gone)
            self._note("resolved", alert, now, finding.value, over)
        elif alarm.state == "firing":
            self._firing[key] = self._now(rule, subject, self._firing[key], finding, now)

    @staticmethod
    def _now(rule: Rule, subject: str, told: FiringAlert, finding: Finding, now: Ms) -> FiringAlert:
        """What is told of an alert that fires, also for the while that it does so after what was wrong is over."""
        turned = now if finding.wrong is not told.wrong else told.turned
        if finding.wrong is told.wrong and 0 <= now - told.at < CALM:
            return told
        if not finding.known:
            alert = msgspec.structs.replace(told.alert, unknown=True)
            return FiringAlert(alert, now, told.cause, None, turned)
        cause = finding.words if finding.wrong else told.cause
        words = cause
        if not finding.wrong:
            words = ended(rule, subject, finding.value, max(0.0, turned - told.alert.since), finding.gone)
        alert = msgspec.structs.replace(
            told.alert, message=words, value=finding.value, unknown=False, recovering=not finding.wrong
        )
        return FiringAlert(alert, now, cause, finding.wrong, turned)

    def _note(self, state: str, alert: Alert, now: Ms, value: float | None, words: str = "") -> None:
        event = AlertEvent(
            state, alert.rule, alert.severity, alert.subject, alert.since, now, words or alert.message, value
        )
        self._events.append(event)
        for reader in self.readers:
            reader(event)

    def _tell(self) -> bool:
        before, sends = self._value, self.sender in ("", "this")
        self._value = Value(
            {name: self._rule(name, rule) for name, rule in self._rules.items()},
            {f"{name}:{subject}": told.alert for (name, subject), told in self._firing.items()},
            {str(number): past for number, past in self._past.items()},
            self.delivery if sends else None,
            self.notices if sends else None,
            self.changed,
            self.sender,
        )
        return self._value != before

    def _rule(self, name: str, rule: Rule) -> AlertRule:
        states = {alarm.state for alarm in self._alarms[name].values()}
        known = self._known[name]
        state = "firing" if "firing" in states else "unknown" if not known else "pending" if "pending" in states else ""
        return AlertRule(rule.kind, rule.severity, describe(rule), state or "inactive")  # type: ignore[arg-type]
