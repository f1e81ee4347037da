"""Decide which receivers to notify of which problems.

A receiver is notified when a problem that is routed to it becomes active or more severe, and when the tracker resolves
that problem. Nothing else counts as a resolution: not a silence, a cause, a restart or a change to the routes.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import msgspec

from zkbridge.notifications.messages import Notification, build_notification
from zkbridge.notifications.outbox import Outbox
from zkbridge.notifications.receivers import Receiver
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Route
from zkbridge.protocol.base import Ms
from zkbridge.protocol.problems import SEVERITIES, Problem, Severity
from zkbridge.storage.records import Collection, Record, RecordStore

# How long after startup the checks have to confirm a restored problem. After that, it is sent as unconfirmed.
CONFIRMATION_PERIOD_MS = 10_000


class NotificationConfig(msgspec.Struct, frozen=True):
    """A cluster's rules, routes and receivers.

    Attributes:
        cluster: The cluster's name in URLs.
        public_url: Zooscope's URL, or '' if it is not known.
        election_path: The znode under which the bridges elect the sender, or '' if every bridge sends.
    """

    cluster: str = ""
    public_url: str = ""
    rules: Mapping[str, Rule] = {}
    routes: tuple[Route, ...] = (Route(),)
    receivers: tuple[Receiver, ...] = ()
    election_path: str = ""

    def route(self, check: str, severity: Severity, rule: Rule | None) -> dict[str, str]:
        """Return the names of the receivers of a check's problems, each with the text to add for it."""
        routes = [
            route
            for route in self.routes
            if SEVERITIES.index(severity) >= SEVERITIES.index(route.severity)
            and (not route.checks or check in route.checks)
        ]
        if rule is not None and rule.to:
            routes = [Route(rule.to)]
        texts_by_receiver = {}
        for receiver in self.receivers:
            if texts := [route.text for route in routes if not route.to or receiver.name in route.to]:
                unique_texts = dict.fromkeys([rule.text if rule is not None else "", *texts])
                texts_by_receiver[receiver.name] = " ".join(filter(None, unique_texts))
        return texts_by_receiver


class Notifier:
    """Compare each evaluation's problems with what each receiver was told, and queue the differences."""

    def __init__(self, config: NotificationConfig) -> None:
        self.outboxes = {receiver.name: Outbox(receiver) for receiver in config.receivers}
        self._config = config
        self._is_standby = False
        self._started_at_ms: Ms | None = None
        # By receiver and problem ID, the severity that the receiver knows of. None if it must be told again.
        self._told: dict[str, dict[str, Severity | None]] = {name: {} for name in self.outboxes}

    def persist(self, records: RecordStore) -> None:
        """Remember across restarts which resolutions each receiver is waiting for."""
        for outbox in self.outboxes.values():
            records.register(_create_collection(outbox))

    def update(self, problems: Sequence[Problem], rules: Mapping[str, Rule], is_standby: bool, now_ms: Ms) -> None:
        """Handle an evaluation. ``problems`` has all active problems, and those that have just been resolved.

        A standby bridge does the same as the sender, but its outboxes hold the notifications back.
        """
        if self._is_standby and not is_standby:
            # There is no telling what the previous sender has delivered.
            self._told = {name: dict.fromkeys(told) for name, told in self._told.items()}
        self._is_standby = is_standby
        self._started_at_ms = self._started_at_ms or now_ms
        is_starting = now_ms - self._started_at_ms < CONFIRMATION_PERIOD_MS
        kinds = {(problem.check, problem.severity) for problem in problems}
        routing = {kind: self._config.route(*kind, rules.get(kind[0])) for kind in kinds}
        active_ids = {problem.id for problem in problems if problem.state != "resolved"}
        for name, outbox in self.outboxes.items():
            told = self._told[name]
            notifications = []
            for problem in problems:
                text = routing[problem.check, problem.severity].get(name)
                if problem.state == "resolved":
                    is_due = problem.id in told or problem.id in outbox.announced
                else:
                    is_due = text is not None and _note_active(problem, told, is_starting)
                if is_due:
                    config = self._config
                    notifications.append(
                        build_notification(problem, text or "", config.cluster, config.public_url, now_ms)
                    )
            self._told[name] = {key: severity for key, severity in told.items() if key in active_ids}
            outbox.update(notifications, active_ids, is_standby, now_ms)


def _note_active(problem: Problem, told: dict[str, Severity | None], is_starting: bool) -> bool:
    """Update ``told`` for an active problem that is routed to the receiver. Return whether a notification is due."""
    if problem.silence is not None and problem.id in told:
        told[problem.id] = None  # Remind the receiver when the silence ends.
    if problem.silence is not None or problem.caused_by:
        return False
    # The receiver may know the problem from an earlier run, so it gets the resolution even if nothing is sent now.
    previous = told.setdefault(problem.id, None)
    if problem.resolved_at is not None or (is_starting and problem.unconfirmed_since is not None):
        return False
    told[problem.id] = problem.severity
    return previous is None or SEVERITIES.index(problem.severity) > SEVERITIES.index(previous)


def _create_collection(outbox: Outbox) -> Collection[Notification]:
    return Collection(
        f"notified-{outbox.receiver.name}",
        Notification,
        list_records=lambda: {key: Record(None, item) for key, item in outbox.list_unresolved().items()},
        restore=lambda unresolved, saved_at_ms: outbox.restore(unresolved),
        get_version=lambda: outbox.changed.count,
    )
