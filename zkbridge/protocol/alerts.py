"""Topic ``alerts``: which alerts fire, which have ended, and whether notices are delivered."""

from __future__ import annotations

from typing import Any, Literal

from zkbridge.protocol.base import Message, Ms, Request

Severity = Literal["info", "warning", "critical"]
RuleKind = Literal[
    "no-quorum",
    "no-spare",
    "server-down",
    "lag",
    "latency",
    "members",
    "sessions",
    "stale",
    "application",
    "outside-quorum",
    "separate-installations",
]

Sender = Literal["", "this", "another", "nobody", "unknown"]


class AlertRule(Message, frozen=True):
    """A rule and its state. ``zkbridge.protocol.alert_rules.Rule`` has its settings."""

    kind: RuleKind
    severity: Severity
    words: str
    """When it fires."""
    state: Literal["quiet", "pending", "firing", "unknown"] = "quiet"
    """``pending``: the condition is true, but not for long enough yet; ``unknown``: the necessary data are not known,
    so no alert begins or ends."""


class Alert(Message, frozen=True):
    """One that fires."""

    rule: str
    severity: Severity
    since: Ms
    """When the condition became true."""
    fired: Ms
    words: str
    """What is wrong now."""
    subject: str = ""
    """The server or path; empty for the ensemble."""
    value: float | None = None
    unknown: bool = False
    """Whether the current state is unknown."""
    over: bool = False
    """Nothing is wrong any more, as ``words`` says, but not for long enough yet."""


class PastAlert(Message, frozen=True):
    rule: str
    severity: Severity
    since: Ms
    fired: Ms
    ended: Ms
    words: str
    """What was wrong."""
    subject: str = ""


class Delivery(Message, frozen=True):
    """How the webhook does, or the addresses for notices."""

    state: Literal["ok", "failing", "unknown"]
    """Of the last attempt. It is unknown until the first one since the bridge began."""
    waiting: int = 0
    """Messages that it has not accepted yet."""
    lost: int = 0
    """Messages that were dropped because more than 200 waited."""
    since: Ms | None = None
    """Since when it has failed."""
    words: str = ""
    """Why it fails."""


class Alerts(Message, frozen=True):
    rules: dict[str, AlertRule] = {}
    firing: dict[str, Alert] = {}
    """The alerts that fire now, by id."""
    past: dict[str, PastAlert] = {}
    """The last 50 that ended, by number. Later ones have higher numbers."""
    delivery: Delivery | None = None
    """The state of the webhook, if there is one."""
    notices: Delivery | None = None
    """The state of all addresses for notices together, if there are any."""
    changed: Ms | None = None
    """When somebody changed the rules on the page. None if they are those of the configuration."""
    sender: Sender = ""
    """Which Zooscope sends the alerts, if several elect one of them. Only this one has ``delivery`` and ``notices``."""


# Parameters and values of the calls that read, change and test the rules.

RuleTable = dict[str, Any]
"""A rule as in the configuration: see `zkbridge.protocol.alert_rules.parse`."""


class ChangeRules(Request, frozen=True):
    """``alerts.change``: use these ``rules``, by name. None: those of the configuration. Answered with `KnownRules`."""

    rules: dict[str, RuleTable] | None
    by: str = ""


class KnownRules(Message, frozen=True):
    """The answer to ``alerts.read``, which has no parameters."""

    rules: dict[str, RuleTable]
    receivers: list[str]
    """The names that ``to`` of a rule can have."""
    by: str = ""
    """Who changed them on the page."""
    at: Ms | None = None
    """When."""


class TryRule(Request, frozen=True):
    """``alerts.test``: check a rule, which need not be in use. With ``send``, its receivers get a message that says
    that it is a test. Answered with `TriedRule`."""

    name: str
    rule: RuleTable
    send: bool = False
    by: str = ""


class TriedRule(Message, frozen=True):
    words: str
    """When it fires."""
    known: bool
    """Whether it is known if the condition is true now."""
    now: list[str] = []
    """What is wrong now, one sentence for each alert that would fire."""
    sent: dict[str, str] = {}
    """By receiver: why the message was not accepted, or '' if it was."""
