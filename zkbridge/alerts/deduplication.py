"""Counts how often each alert was told, and names each message by this. Pure.

Of several bridges that watch one cluster, each counts what it sees itself, and only one sends. All count from the same
`Book`, so they have the same id for the same message.
"""

from __future__ import annotations

import hashlib
import uuid
from typing import Any

import msgspec

from zkbridge.alerts.topic import AlertEvent
from zkbridge.model.hidden import PathFilter
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Alert
from zkbridge.protocol.base import Ms

MOST = 1_000
"""Events that are remembered while they are not in the book."""


class ChangedRules(msgspec.Struct, frozen=True):
    rules: dict[str, Rule]
    by: str
    at: Ms


class Book(msgspec.Struct, frozen=True):
    """What is kept for whoever sends the next alerts."""

    firing: list[Alert] = []
    waiting: list[dict[str, Any]] = []
    """Messages, oldest first."""
    run: str = ""
    """Is another one each time that a bridge begins to send. So an id is never used again, even if a count was lost."""
    told: dict[str, int] = {}
    """How often each alert was said to begin or to end, by rule and subject. It fires if the number is odd."""
    changed: ChangedRules | None = None
    """The rules, if somebody changed them on the page."""


class Seen(msgspec.Struct, frozen=True):
    """An event that is not in the book yet. ``number``: what ``told`` will be with it."""

    key: str
    number: int
    event: AlertEvent


class Ledger:
    def __init__(self) -> None:
        self.run = new_run()
        self.told: dict[str, int] = {}
        self.seen: list[Seen] = []

    def take(self, book: Book) -> bool:
        """Go on from ``book``. Returns False if another bridge has begun to send since. Then only its counts are
        right. If the book was lost, its ``run`` is '', and what this bridge knows is the best there is."""
        ours, told = book.run in ("", self.run), book.told
        if ours:
            told = {key: max(told.get(key, 0), self.told.get(key, 0)) for key in told | self.told}
        self.run, self.told = book.run or self.run, told
        self.seen = [one for one in self.seen if one.number > told.get(one.key, 0)]
        return ours

    def note(self, event: AlertEvent) -> None:
        """Take in what was seen here, unless the book has it already."""
        key = key_of(event)
        if self.fires(key) != (event.state == "firing"):
            self.seen = [*self.seen[1 - MOST :], Seen(key, self._number(key) + 1, event)]

    def fires(self, key: str) -> bool:
        return self._number(key) % 2 == 1

    def forget(self, before: Ms) -> None:
        """Whoever sends has told what was seen ``before`` this time, or has not seen it so."""
        self.seen = [one for one in self.seen if one.event.at >= before]

    def messages(self, cluster: str) -> list[dict[str, Any]]:
        """For all events that are not in the book yet."""
        return [message(one.event, cluster, self._ident(one)) for one in self.seen]

    def told_all(self, run: str) -> None:
        """These events are in the book now, which is for ``run``."""
        self.told, self.seen, self.run = self.counts(), [], run

    def counts(self) -> dict[str, int]:
        """``told`` with these events."""
        return self.told | {one.key: one.number for one in self.seen}

    def _number(self, key: str) -> int:
        return next((one.number for one in reversed(self.seen) if one.key == key), self.told.get(key, 0))

    def _ident(self, one: Seen) -> str:
        return hashlib.sha256(f"{self.run} {one.number} {one.key}".encode()).hexdigest()[:24]


def without_hidden(book: Book, hidden: PathFilter) -> Book:
    """Drop the rules, alerts and messages about paths that were hidden after the book was written."""
    changed = book.changed
    if changed is not None:
        rules = {name: rule for name, rule in changed.rules.items() if not hidden.hides(rule.path)}
        changed = msgspec.structs.replace(changed, rules=rules)
    return msgspec.structs.replace(
        book,
        firing=[alert for alert in book.firing if not hidden.hides(alert.subject)],
        waiting=[waiting for waiting in book.waiting if not hidden.hides(waiting.get("subject", ""))],
        told={key: count for key, count in book.told.items() if not hidden.hides("/" + key.partition(":/")[2])},
        changed=changed,
    )


def new_run() -> str:
    return uuid.uuid4().hex[:12]


def key_of(one: Alert | AlertEvent) -> str:
    return f"{one.rule}:{one.subject}"


def began(alert: Alert) -> AlertEvent:
    """The event with which ``alert`` began to fire."""
    return AlertEvent(
        "firing", alert.rule, alert.severity, alert.subject, alert.since, alert.fired_at, alert.message, alert.value
    )


def message(event: AlertEvent, cluster: str, ident: str) -> dict[str, Any]:
    """The message for the webhook. ``id`` stays the same if it is sent again."""
    return {
        "id": ident,
        "alert": event.rule,
        "state": event.state,
        "severity": event.severity,
        "cluster": cluster,
        "subject": event.subject,
        "since": event.since,
        "at": event.at,
        "message": event.message,
        "value": event.value,
    }
