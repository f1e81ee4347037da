"""Deliver alert notifications, and persist the alert state.

A notification is sent for each transition, which means that an alert fires or resolves. If several bridges monitor one
cluster, they elect a "sender" to send the notifications, and the other bridges are on standby. In this module, a
"snapshot" is the saved alert state (`AlertSnapshot`), not a ZooKeeper snapshot.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Collection, Mapping
from typing import Any

import msgspec

from zkbridge.alerts.apprise import AppriseTarget, create_apprise_outboxes
from zkbridge.alerts.deduplication import (
    AlertSnapshot,
    Deduplicator,
    EditedRules,
    build_message,
    get_alert_key,
    new_run_id,
    to_firing_event,
    without_hidden,
)
from zkbridge.alerts.evaluator import AlertMonitor
from zkbridge.alerts.sender_election import SenderElection
from zkbridge.alerts.store import AlertStore
from zkbridge.alerts.topic import AlertEvent
from zkbridge.alerts.webhook import Outbox, Webhook
from zkbridge.model.hidden import PathFilter
from zkbridge.protocol.alert_rules import DEFAULT_RULES, WEBHOOK_RECEIVER, Rule
from zkbridge.protocol.base import CommandError, Ms
from zkbridge.zookeeper.timers import aligned_delay

logger = logging.getLogger(__name__)

POLL_INTERVAL_SECONDS = 0.5

# How long a standby bridge retains transitions that the sender may not have delivered. If the sender exits, another
# bridge is elected within the session timeout.
STANDBY_RETENTION_MS: Ms = 60_000.0


class MonitoringConfig(msgspec.Struct, frozen=True):
    """The configuration of alerts.

    Attributes:
        cluster: The cluster's name in URLs.
        webhook: The webhook URL, which is a secret, or '' if there is no webhook.
        apprise_targets: The email, chat and pager destinations.
        election: The path of the znode under which the bridges elect the sender, or '' to disable the election.
    """

    cluster: str = ""
    rules: Mapping[str, Rule] = msgspec.field(default_factory=lambda: DEFAULT_RULES)
    webhook: str = ""
    apprise_targets: tuple[AppriseTarget, ...] = ()
    election: str = ""


class MonitoringService:
    """Route alert transitions to their receivers.

    Call `open` once, and then `run`. Without an ``election``, this bridge is always the sender. Without a ``store``,
    the alert state is lost on restart.
    """

    def __init__(
        self,
        config: MonitoringConfig,
        monitor: AlertMonitor,
        hidden: PathFilter,
        clock: Callable[[], Ms],
        election: SenderElection | None = None,
        store: AlertStore | None = None,
    ) -> None:
        self._cluster = config.cluster
        self._monitor = monitor
        self._clock = clock
        self._alerts = monitor.alerts
        self._store = store
        self._webhook: Webhook | None = None
        self._configured_rules = config.rules
        self._hidden = hidden
        self._edited_rules: EditedRules | None = None
        self._deduplicator = Deduplicator()
        self._election = election
        # The candidate znode that this bridge had when it last became the sender.
        self._sender_znode = ""
        # A fingerprint of the snapshot that was last written to ZooKeeper, used to skip redundant writes.
        self._shared_fingerprint: tuple[object, ...] = ()
        self._lock = asyncio.Lock()
        # The last time at which the outcome of the election was unknown.
        self._out_of_sync_at_ms: Ms = clock()
        if config.webhook:
            self._webhook = Webhook(config.webhook, monitor.set_webhook_delivery, clock)
        self._outboxes: list[Outbox] = [self._webhook] if self._webhook is not None else []
        self._outboxes += create_apprise_outboxes(config.apprise_targets, monitor.set_apprise_delivery, clock)
        if election is not None:
            for outbox in self._outboxes:
                outbox.can_send = self._is_active_sender

    def _is_active_sender(self) -> bool:
        """Return whether this bridge is the sender, and has taken over the previous sender's state."""
        election = self._election
        return election is None or (election.is_sender and election.elected_znode == self._sender_znode)

    async def open(self) -> None:
        """Load the alert state that was saved before the bridge restarted. Do nothing if it is already loaded."""
        if self._store is not None and not self._store.is_loaded:
            self._resume(await self._store.load(self._hidden))

    def close(self) -> None:
        """Save the alert state, including undelivered messages."""
        if self._store is not None:
            self._collect_events()
            messages = self._deduplicator.build_messages(self._cluster) if self._election is None else []
            self._store.save_in_background(self._build_snapshot(messages))

    @property
    def receivers(self) -> list[str]:
        """The receiver names that rules can use in ``to``."""
        names = {outbox.receiver for outbox in self._outboxes if outbox.receiver}
        return sorted(names, key=lambda name: (name != WEBHOOK_RECEIVER, name))

    @property
    def edited_rules(self) -> EditedRules | None:
        """The rules that a user saved in the dashboard, if any."""
        return self._edited_rules

    async def change_rules(self, rules: Mapping[str, Rule] | None, user: str) -> None:
        """Apply and save new rules. If ``rules`` is None, restore the rules from the configuration.

        Raises:
            CommandError: Another bridge is the sender, and therefore owns the rules.
        """
        await self.process()  # If this bridge has just been elected, it must take over first.
        if not self._is_active_sender():
            message = "Only the instance that sends this cluster's alerts can change the rules."
            raise CommandError("invalid-state", message, "Edit them in the other Zooscope instance.")
        self._apply_rules(EditedRules(dict(rules), user, self._clock()) if rules is not None else None)
        await self.process()

    async def send_test(self, name: str, rule: Rule, user: str) -> dict[str, str]:
        """Send a test notification to the rule's receivers.

        Returns:
            An error message for each receiver, keyed by the receiver's label. The message is '' if delivery succeeded.
        """
        now = self._clock()
        text = f"Test notification for the rule {name}, sent by {user}. {rule.text}".strip()
        event = AlertEvent("firing", name, rule.severity, "", now, now, text, None)
        payload = build_message(event, self._cluster, f"test-{new_run_id()}")
        outboxes = self._select_outboxes(rule.to)
        errors = await asyncio.gather(*(outbox.send(payload) for outbox in outboxes))
        errors_by_label: dict[str, str] = {}
        for outbox, error in zip(outboxes, errors, strict=True):  # Several outboxes can share a label.
            errors_by_label[outbox.label] = errors_by_label.get(outbox.label) or error
        return errors_by_label

    def _select_outboxes(self, receivers: Collection[str]) -> list[Outbox]:
        """Return the outboxes of these receivers, or all outboxes if ``receivers`` is empty."""
        return [outbox for outbox in self._outboxes if not receivers or outbox.receiver in receivers]

    def _apply_rules(self, edited_rules: EditedRules | None) -> None:
        if edited_rules == self._edited_rules:
            return
        self._edited_rules = edited_rules
        if edited_rules is None:
            self._monitor.set_rules(self._configured_rules, None, self._clock())
        else:
            self._monitor.set_rules(edited_rules.rules, edited_rules.at, self._clock())

    def _resume(self, snapshot: AlertSnapshot | None) -> None:
        """Continue from the snapshot that was saved on disk before the bridge restarted."""
        if snapshot is None:
            return
        self._apply_rules(snapshot.edited_rules)
        if self._election is None:
            # A count of 1 marks each firing alert as already notified.
            firing_counts = {get_alert_key(alert): 1 for alert in snapshot.firing}
            self._deduplicator.committed_counts = firing_counts | self._deduplicator.committed_counts
        else:
            self._deduplicator.merge(snapshot)
        self._restore(snapshot)

    def _restore(self, snapshot: AlertSnapshot) -> None:
        """Restore the snapshot's firing alerts and queued webhook messages."""
        self._monitor.restore(
            [alert for alert in snapshot.firing if self._deduplicator.is_firing(get_alert_key(alert))], self._clock()
        )
        if self._webhook is not None:
            queued_ids = [payload.get("id") for payload in self._webhook.queued]
            for queued in snapshot.undelivered:
                if queued.get("id") not in queued_ids:
                    self._webhook.enqueue(queued)

    async def run(self) -> None:
        """Run the background jobs until canceled."""
        async with asyncio.TaskGroup() as group:
            for job in (self._election, *self._outboxes):
                if job is not None:
                    group.create_task(job.run())
            group.create_task(self._process_periodically())

    async def process(self) -> None:
        """Send notifications for new transitions.

        Messages are saved on disk before they are sent, so that they survive a crash. If the bridges hold an election,
        the messages are also saved in ZooKeeper.
        """
        async with self._lock:
            await self._process()

    async def _process(self) -> None:
        await self.open()  # Retry loading, because the previous bridge process may have had the database locked.
        self._collect_events()
        if self._election is not None:
            self._monitor.set_sender(self._election.sender)
            if not self._election.is_sender:
                await self._stand_by(self._election)
                return
            if self._election.elected_znode != self._sender_znode and not await self._take_over(self._election):
                return
        await self._send(self._deduplicator.run_id)

    async def _send(self, run_id: str) -> bool:
        """Save the snapshot, then queue its new messages. Return False if this bridge may no longer be the sender."""
        for alert in self._alerts.value().firing.values():
            if not (alert.unknown or alert.recovering):
                # The previous sender may have missed this alert. If a notification was already sent, the deduplicator
                # ignores the event.
                self._deduplicator.observe(to_firing_event(alert))
        messages = self._deduplicator.build_messages(self._cluster)
        for payload in messages:
            if payload["state"] == "firing":
                payload["message"] = f"{payload['message']} {self._alerts.get_custom_text(payload['alert'])}".strip()
        snapshot = self._build_snapshot(messages, run_id)
        if self._election is not None and self._election.is_writable:
            fingerprint = (
                run_id,
                snapshot.transition_counts,
                [queued.get("id") for queued in snapshot.undelivered],
                snapshot.edited_rules,
            )
            if fingerprint != self._shared_fingerprint:
                if not await self._election.write(snapshot):
                    return False
                self._shared_fingerprint = fingerprint
        if self._store is not None:
            await self._store.save(snapshot)
        self._deduplicator.commit(run_id)
        for payload in messages:
            for outbox in self._select_outboxes(self._alerts.get_receivers(payload["alert"])):
                outbox.enqueue(payload)
        return True

    async def _stand_by(self, election: SenderElection) -> None:
        """Apply the sender's latest snapshot, and retain recent transitions in case this bridge becomes the sender."""
        now = self._clock()
        if not election.is_current:
            self._out_of_sync_at_ms = now
        elif now - self._out_of_sync_at_ms > STANDBY_RETENTION_MS:
            self._deduplicator.discard_pending(now - STANDBY_RETENTION_MS)
        snapshot = await election.read_if_changed()
        if snapshot is not None:
            snapshot = without_hidden(snapshot, self._hidden)
            self._apply_rules(snapshot.edited_rules)
            if not self._deduplicator.merge(snapshot):
                for outbox in self._outboxes:
                    outbox.clear()
        if self._store is not None:
            await self._store.save(self._build_snapshot([]))

    async def _take_over(self, election: SenderElection) -> bool:
        """Become the sender, continuing from the previous sender's snapshot. Return False if the attempt failed."""
        sender_znode = election.elected_znode
        snapshot = await election.read()
        if snapshot is None or not election.is_writable:
            return False
        snapshot = without_hidden(snapshot, self._hidden)
        self._apply_rules(snapshot.edited_rules)
        if not self._deduplicator.merge(snapshot):
            for outbox in self._outboxes:
                outbox.clear()
        self._restore(snapshot)
        self._collect_events()
        if not await self._send(new_run_id()):
            return False
        self._sender_znode = sender_znode
        return True

    def _collect_events(self) -> None:
        for event in self._alerts.drain_events():
            self._deduplicator.observe(event)

    def _build_snapshot(self, messages: list[dict[str, Any]], run_id: str = "") -> AlertSnapshot:
        """Return a snapshot of the current state, in which ``messages`` are appended to the undelivered messages.

        Only the sender passes ``run_id``.
        """
        queued = [*self._webhook.queued, *messages] if self._webhook is not None else []
        is_committing = messages or run_id
        counts = self._deduplicator.get_counts_with_pending() if is_committing else self._deduplicator.committed_counts
        return AlertSnapshot(
            self._alerts.list_firing(), queued, run_id or self._deduplicator.run_id, counts, self._edited_rules
        )

    async def _process_periodically(self) -> None:
        while True:
            await asyncio.sleep(aligned_delay(POLL_INTERVAL_SECONDS))
            try:
                await self.process()
            except Exception:
                logger.exception("Failed to send alerts")
