"""Deduplicate alert notifications across restarts and across bridges.

A *transition* occurs when an alert fires or resolves. The transitions of each alert are counted, and the ID of a
message is derived from that count. When several bridges watch one cluster, all of them count transitions, but only one
sends notifications. That bridge is called the *sender*. All bridges start from the same saved state (`AlertSnapshot`),
so they derive the same ID for each message.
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

MAX_PENDING_TRANSITIONS = 1_000


class EditedRules(msgspec.Struct, frozen=True):
    """Rules that a user saved in the dashboard. They override the configured ones."""

    rules: dict[str, Rule]
    actor: str
    at: Ms


class AlertSnapshot(msgspec.Struct, frozen=True):
    """The saved alert state. A restarted bridge or a newly elected sender continues from it."""

    firing: list[Alert] = []
    # Undelivered webhook messages, oldest first.
    undelivered: list[dict[str, Any]] = []
    # Changes whenever a bridge becomes the sender, so that no message ID is reused even if a count was lost.
    run_id: str = ""
    # The number of handled transitions, by alert key. An odd count means that the alert is firing.
    transition_counts: dict[str, int] = {}
    edited_rules: EditedRules | None = None


class PendingTransition(msgspec.Struct, frozen=True):
    """A transition that has not been saved in the snapshot yet. ``number`` is 1 for an alert's first transition."""

    key: str
    number: int
    event: AlertEvent


class Deduplicator:
    """Count the transitions of each alert, and ignore those for which a notification has already been sent."""

    def __init__(self) -> None:
        self.run_id = new_run_id()
        self.committed_counts: dict[str, int] = {}
        self.pending: list[PendingTransition] = []

    def merge(self, snapshot: AlertSnapshot) -> bool:
        """Update the transition counts from a snapshot, and return whether the sender is unchanged.

        If the sender is unchanged, the higher count of each alert is kept. If another bridge has become the sender,
        the snapshot's counts replace the local ones. An empty ``run_id`` means that the saved snapshot was lost, which
        does not count as a change of sender.
        """
        is_same_run = snapshot.run_id in ("", self.run_id)
        counts = snapshot.transition_counts
        if is_same_run:
            counts = {
                key: max(counts.get(key, 0), self.committed_counts.get(key, 0))
                for key in counts | self.committed_counts
            }
        self.run_id = snapshot.run_id or self.run_id
        self.committed_counts = counts
        self.pending = [transition for transition in self.pending if transition.number > counts.get(transition.key, 0)]
        return is_same_run

    def observe(self, event: AlertEvent) -> None:
        """Add a pending transition, unless the alert is already in that state."""
        key = get_alert_key(event)
        if self.is_firing(key) != (event.state == "firing"):
            self.pending.append(PendingTransition(key, self._get_count(key) + 1, event))
            del self.pending[:-MAX_PENDING_TRANSITIONS]

    def is_firing(self, key: str) -> bool:
        return self._get_count(key) % 2 == 1

    def discard_pending(self, before_ms: Ms) -> None:
        """Discard the transitions before ``before_ms``. The sender has either reported them or never observed them."""
        self.pending = [transition for transition in self.pending if transition.event.at >= before_ms]

    def build_messages(self, cluster: str) -> list[dict[str, Any]]:
        """Return a message for each pending transition. An alert that ended because it was silenced gets no message."""
        return [
            build_message(transition.event, cluster, self._message_id(transition))
            for transition in self.pending
            if not transition.event.is_silenced
        ]

    def commit(self, run_id: str) -> None:
        """Mark all pending transitions as saved in the snapshot for ``run_id``."""
        self.committed_counts = self.get_counts_with_pending()
        self.pending = []
        self.run_id = run_id

    def get_counts_with_pending(self) -> dict[str, int]:
        return self.committed_counts | {transition.key: transition.number for transition in self.pending}

    def _get_count(self, key: str) -> int:
        for transition in reversed(self.pending):
            if transition.key == key:
                return transition.number
        return self.committed_counts.get(key, 0)

    def _message_id(self, transition: PendingTransition) -> str:
        return hashlib.sha256(f"{self.run_id} {transition.number} {transition.key}".encode()).hexdigest()[:24]


def without_hidden(snapshot: AlertSnapshot, hidden: PathFilter) -> AlertSnapshot:
    """Drop the rules, alerts and messages about paths that were hidden after the snapshot was written."""
    edited_rules = snapshot.edited_rules
    if edited_rules is not None:
        rules = {name: rule for name, rule in edited_rules.rules.items() if not hidden.hides(rule.path)}
        edited_rules = msgspec.structs.replace(edited_rules, rules=rules)
    concealed_keys = {get_alert_key(alert) for alert in snapshot.firing if hidden.conceals(alert.sources)}

    def is_visible(key: str) -> bool:
        return key not in concealed_keys and not hidden.hides(_path_in_key(key))

    return msgspec.structs.replace(
        snapshot,
        firing=[alert for alert in snapshot.firing if is_visible(get_alert_key(alert))],
        undelivered=[
            message
            for message in snapshot.undelivered
            if is_visible(f"{message.get('alert')}:{message.get('subject')}")
        ],
        transition_counts={key: count for key, count in snapshot.transition_counts.items() if is_visible(key)},
        edited_rules=edited_rules,
    )


def new_run_id() -> str:
    return uuid.uuid4().hex[:12]


def get_alert_key(alert: Alert | AlertEvent) -> str:
    return f"{alert.rule}:{alert.subject}"


def _path_in_key(key: str) -> str:
    """Return the path in an alert key such as 'members:/a' or 'health:size:/a'. Return '/' if the key has no path."""
    return "/" + key.partition(":/")[2]


def to_firing_event(alert: Alert) -> AlertEvent:
    """Return the event with which the alert started firing."""
    return AlertEvent(
        "firing", alert.rule, alert.severity, alert.subject, alert.since, alert.fired_at, alert.message, alert.value
    )


def build_message(event: AlertEvent, cluster: str, message_id: str) -> dict[str, Any]:
    """Build the webhook payload. A message keeps its ``id`` when it is resent, so receivers can deduplicate it."""
    return {
        "id": message_id,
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
