"""Message types for the ``alerts`` topic and the alert commands.

Browsers subscribe to the topic to get the firing and resolved alerts, and the delivery state of their notifications.
"""

from __future__ import annotations

from typing import Any, Literal

from zkbridge.protocol.base import Message, Ms, Request, Sources

Severity = Literal["info", "warning", "critical"]
RuleKind = Literal[
    "no-quorum",
    "no-fault-tolerance",
    "server-down",
    "lag",
    "latency",
    "members",
    "sessions",
    "stale",
    "application",
    "outside-quorum",
    "separate-installations",
    "health",
]

Sender = Literal["", "this", "another", "nobody", "unknown"]


class AlertRule(Message, frozen=True):
    """The current state of an alert rule. The rule's settings are in `zkbridge.protocol.alert_rules.Rule`."""

    kind: RuleKind
    severity: Severity
    description: str
    """A description of the rule's condition."""
    state: Literal["inactive", "pending", "firing", "unknown"] = "inactive"
    """``pending`` means that the condition is true, but has not been true for long enough to fire an alert.

    ``unknown`` means that the rule has no data, so none of its alerts can fire or resolve.
    """


class Alert(Message, frozen=True):
    """A firing alert."""

    rule: str
    severity: Severity
    since: Ms
    """When the condition became true."""
    fired_at: Ms
    message: str
    subject: str = ""
    """What the alert is about: a server ID, a path or a finding ID. Empty for ensemble-wide alerts."""
    value: float | None = None
    """The measured value that the rule compares with its threshold, if the rule has one."""
    unknown: bool = False
    """True if the rule currently has no data. It is then unknown whether the condition still holds."""
    recovering: bool = False
    """True if the condition cleared less than ``clear_for`` seconds ago, so the alert has not resolved yet."""
    sources: Sources = Sources()
    """For a ``health`` alert, the znodes from which the message is derived."""


class ResolvedAlert(Message, frozen=True):
    rule: str
    severity: Severity
    since: Ms
    fired_at: Ms
    ended_at: Ms
    message: str
    """The alert's last message before it resolved."""
    subject: str = ""
    sources: Sources = Sources()


class Delivery(Message, frozen=True):
    """The delivery state of the webhook, or of all Apprise receivers combined."""

    state: Literal["ok", "failing", "unknown"]
    """The result of the last delivery attempt, or ``unknown`` if there has been none since the bridge started."""
    queued: int = 0
    """The number of notifications that have not been delivered yet."""
    dropped: int = 0
    """The number of notifications that were dropped because the queue was full."""
    since: Ms | None = None
    """When deliveries started to fail."""
    reason: str = ""
    """Why the last attempt failed."""


class Alerts(Message, frozen=True):
    rules: dict[str, AlertRule] = {}
    firing: dict[str, Alert] = {}
    """Firing alerts by ID."""
    resolved: dict[str, ResolvedAlert] = {}
    """The last 50 resolved alerts, keyed by an increasing number."""
    webhook: Delivery | None = None
    notifications: Delivery | None = None
    """The combined state of all Apprise receivers."""
    changed_at: Ms | None = None
    """When the rules were edited in the dashboard. None if the configured rules apply."""
    sender: Sender = ""
    """Which bridge process sends the alerts. This applies only if several bridges elect one of them as the sender.

    Only the sender reports ``webhook`` and ``notifications``.
    """


# Parameters and results of the commands that read, change and test the rules.

RuleTable = dict[str, Any]
"""A rule in the same format as in the configuration file. See `zkbridge.protocol.alert_rules.parse_rules`."""


class ChangeRules(Request, frozen=True):
    """``alerts.change``: replace all rules. If ``rules`` is None, restore the rules from the configuration."""

    rules: dict[str, RuleTable] | None
    actor: str = ""


class AlertRules(Message, frozen=True):
    """The rules in effect."""

    rules: dict[str, RuleTable]
    receivers: list[str]
    """The receiver names that can be used in a rule's ``to`` field."""
    user: str = ""
    """The user who last edited the rules."""
    changed_at: Ms | None = None


class EvaluateRule(Request, frozen=True):
    """``alerts.test``: evaluate a rule without saving it. With ``send``, also send a test notification."""

    name: str
    rule: RuleTable
    send: bool = False
    actor: str = ""


class RuleTestResult(Message, frozen=True):
    description: str
    """A description of the rule's condition."""
    has_data: bool
    """Whether the rule could be evaluated."""
    messages: list[str] = []
    """The message of each alert whose condition holds now."""
    deliveries: dict[str, str] = {}
    """Maps each receiver to an error message, or to '' if the test notification was sent successfully."""
