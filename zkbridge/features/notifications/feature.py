"""Set up notifications, the ``alerts`` topic, and the commands that edit rules and send test notifications."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Mapping, Sequence
from typing import Any

import msgspec

from zkbridge.common.alert_rules import InvalidRuleError, Rule, parse_rules
from zkbridge.features.health.feature import HealthFeature
from zkbridge.features.health.rules import describe_rule
from zkbridge.features.notifications.election import SenderElection
from zkbridge.features.notifications.heartbeat import Heartbeat
from zkbridge.features.notifications.messages import build_test_notification
from zkbridge.features.notifications.notifier import NotificationConfig, Notifier
from zkbridge.features.notifications.outbox import Outbox
from zkbridge.model.hidden import PathFilter
from zkbridge.protocol import calls
from zkbridge.protocol.alerts import (
    AlertRule,
    AlertRules,
    Alerts,
    ChangeRules,
    EvaluateRule,
    NotifyReceiver,
    ReceiverTestResult,
    RuleTestResult,
)
from zkbridge.protocol.base import CommandError, ErrorInfo, Ms, Request
from zkbridge.protocol.problems import Problem, Severity
from zkbridge.protocol.topics import Topic
from zkbridge.runtime.context import Context
from zkbridge.runtime.services import Services
from zkbridge.runtime.signals import Signal
from zkbridge.storage.database import Database, read_state, write_state
from zkbridge.storage.directory import STORAGE_HINT, StorageError
from zkbridge.storage.records import PROBLEM_CODE, RecordStore

STATE_NAME = "rules"

logger = logging.getLogger(__name__)


LOAD_RETRY_SECONDS = 0.5


class EditedRules(msgspec.Struct, frozen=True):
    """The rules that a user saved in the dashboard.

    They are configuration, so unlike `zkbridge.storage.records`, they do not expire and are kept when the history is
    erased or disabled.
    """

    rules: dict[str, Rule]
    user: str
    at: Ms


def read_rules(database: Database, hidden: PathFilter) -> EditedRules | None:
    """Return the saved rules, if any, and erase those about paths that are now hidden. Call it with `Database.call`."""
    with database.transaction() as connection:
        content = read_state(connection, STATE_NAME)
        try:
            stored: EditedRules | None = msgspec.json.decode(content or b"null", type=EditedRules | None)
        except (msgspec.DecodeError, UnicodeDecodeError) as error:
            logger.warning("Cannot read the saved rules: %s. Using the configured rules.", error)
            database.set_aside(connection, "state", STATE_NAME, content)
            write_state(connection, STATE_NAME, b"null")
            return None
    if stored is None:
        return None
    rules = {name: rule for name, rule in stored.rules.items() if not (rule.path and hidden.hides(rule.path))}
    visible = msgspec.structs.replace(stored, rules=rules)
    if visible != stored:
        write_rules(database, visible)
        with database.transaction() as connection:  # Remove the paths from the write-ahead log too.
            connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()
    return visible


def write_rules(database: Database, edited: EditedRules | None) -> None:
    """Save the rules, or None to use the configured ones. Call it with `Database.call`."""
    with database.transaction() as connection:
        write_state(connection, STATE_NAME, msgspec.json.encode(edited))


class NotificationsFeature:
    """Give the rules to the health checks, and their problems to the notifier."""

    _services: Services
    _database: Database

    def __init__(self, context: Context, health: HealthFeature, config: NotificationConfig) -> None:
        self.notifier = Notifier(config)
        self._context = context
        self._config = config
        self._monitor = health.rule_monitor
        self._monitor.rules = config.rules
        self._edited: EditedRules | None = None
        self._is_loaded = False
        self._election: SenderElection | None = None
        self._changed: Signal[[]] = Signal()
        self._heartbeat = self._create_heartbeat(config.heartbeat_url)
        self._is_reconfigured = asyncio.Event()

        context.inputs.clock_stepped.connect(self.notifier.on_clock_step)
        health.evaluated.connect(self._on_evaluated)
        context.topics.register("alerts", self._build_topic, depends_on=[self._changed, self.notifier.changed])

    def attach(self, services: Services, database: Database, records: RecordStore) -> None:
        self._services = services
        self._database = database
        self.notifier.persist(records)
        services.tasks.append(self._run_senders)
        if path := self._config.election_path:
            connection = services.connection
            self._election = SenderElection(
                path, connection.session, connection.mirror, self._context.tree, connection.read_monotonic_clock()
            )
            services.tasks.append(self._election.run)
        if database.config.directory:
            services.on_startup.append(self._load_rules)
            services.tasks.append(self._keep_loading_rules)
        services.dispatcher.register(calls.ALERTS_READ, self._read)
        services.dispatcher.register(calls.ALERTS_CHANGE, self._change)
        services.dispatcher.register(calls.ALERTS_TEST, self._test_rule)
        services.dispatcher.register(calls.ALERTS_NOTIFY, self._test_receiver)
        services.dispatcher.register(calls.ALERTS_RELOAD, self._reload)

    def _create_heartbeat(self, url: str) -> Heartbeat | None:
        if not url:
            return None
        heartbeat = Heartbeat(url)
        heartbeat.changed.connect(self._changed.send)
        return heartbeat

    async def _run_senders(self) -> None:
        """Keep one task running for each outbox and for the heartbeat."""
        tasks: dict[Outbox | Heartbeat, asyncio.Task[None]] = {}
        async with asyncio.TaskGroup() as group:
            while True:
                self._is_reconfigured.clear()
                senders: set[Outbox | Heartbeat] = {*self.notifier.outboxes.values(), *filter(None, [self._heartbeat])}
                for sender in tasks.keys() - senders:
                    tasks.pop(sender).cancel()
                for sender in senders - tasks.keys():
                    tasks[sender] = group.create_task(sender.run(self._services.clock))
                await self._is_reconfigured.wait()

    async def _reload(self, request: Request) -> AlertRules:
        """Read the receivers, the routes and the heartbeat URL again."""
        try:
            loaded = self._config.reload() if self._config.reload else self._config
        except ValueError as error:
            raise CommandError("invalid-state", str(error)) from None
        if loaded.heartbeat_url != self._config.heartbeat_url:
            self._heartbeat = self._create_heartbeat(loaded.heartbeat_url)
        self._config = msgspec.structs.replace(
            self._config, receivers=loaded.receivers, routes=loaded.routes, heartbeat_url=loaded.heartbeat_url
        )
        self.notifier.configure(self._config)
        self._is_reconfigured.set()
        self._changed.send()
        return await self._read(request)

    def _on_evaluated(self, problems: Sequence[Problem], now_ms: Ms) -> None:
        election = self._election
        if election is not None and election.update(self._context.to_monotonic(now_ms)):
            self._changed.send()
        self.notifier.update(problems, self._monitor.rules, election is not None and not election.role.sends, now_ms)
        if self._heartbeat is not None:
            self._heartbeat.note_evaluation(self._context.to_monotonic(now_ms))

    def _build_topic(self, topic: Topic, now_ms: Ms) -> Alerts:
        return Alerts(
            rules={
                name: AlertRule(
                    rule.kind,
                    rule.severity,
                    describe_rule(rule),
                    [*self._config.route(name, rule.severity, rule)],
                    self._config.has_lost_receivers(rule),
                )
                for name, rule in self._monitor.rules.items()
            },
            routes=list(self._config.routes),
            receivers={name: outbox.delivery for name, outbox in self.notifier.outboxes.items()},
            changed_at=self._edited.at if self._edited is not None else None,
            sender=self._election.role.sender if self._election is not None else "",
            heartbeat=self._heartbeat.delivery if self._heartbeat is not None else None,
        )

    async def _load_rules(self) -> None:
        error_info = None
        try:
            self._apply(await self._database.call(read_rules, self._database, self._context.hidden))
        except StorageError as error:
            error_info = ErrorInfo(PROBLEM_CODE, f"Cannot read the edited rules: {error}.", STORAGE_HINT)
        if not self._database.config:  # Otherwise, the record store reports the same failure.
            self._context.inputs.storage_error.send("rules", error_info)

    async def _keep_loading_rules(self) -> None:
        """Retry until the rules are loaded. The previous bridge may still have had the database locked."""
        while not self._is_loaded:
            await asyncio.sleep(LOAD_RETRY_SECONDS)
            await self._load_rules()

    def _apply(self, edited: EditedRules | None) -> None:
        self._is_loaded = True
        self._edited = edited
        self._monitor.rules = self._config.rules if edited is None else edited.rules
        self._changed.send()

    async def _read(self, request: Request) -> AlertRules:
        rules = {name: msgspec.to_builtins(rule) for name, rule in self._monitor.rules.items()}
        if self._edited is None:
            return AlertRules(rules, list(self.notifier.outboxes))
        return AlertRules(rules, list(self.notifier.outboxes), self._edited.user, self._edited.at)

    async def _change(self, request: ChangeRules) -> AlertRules:
        edited = None
        if request.rules is not None:
            edited = EditedRules(self._parse_rules(request.rules), request.actor, self._services.clock())
        if self._database.config.directory:
            try:
                await self._database.call(write_rules, self._database, edited)
            except StorageError as error:
                raise CommandError("invalid-state", f"Cannot save the rules: {error}.", STORAGE_HINT) from None
        self._apply(edited)
        return await self._read(Request())

    async def _test_rule(self, request: EvaluateRule) -> RuleTestResult:
        name = request.name
        rule = self._parse_rules({name: request.rule})[name]
        result = self._monitor.evaluate_rule(name, rule, self._services.clock())
        texts = self._config.route(name, rule.severity, rule) if request.send else {}
        errors = await asyncio.gather(
            *(self._send_test(receiver, name, rule.severity, text, request.actor) for receiver, text in texts.items())
        )
        messages = [problem.message for problem in result.problems]
        return RuleTestResult(describe_rule(rule), result.is_current, messages, dict(zip(texts, errors, strict=True)))

    async def _test_receiver(self, request: NotifyReceiver) -> ReceiverTestResult:
        self._check_receiver(request.receiver, "Unknown receiver")
        return ReceiverTestResult(await self._send_test(request.receiver, "test", "warning", "", request.actor))

    async def _send_test(self, receiver: str, alert: str, severity: Severity, text: str, user: str) -> str:
        """Send a test notification. Return the error, or '' if it was delivered."""
        now_ms = self._services.clock()
        notification = build_test_notification(alert, severity, text, self._config.cluster, user, now_ms)
        failure = await self.notifier.outboxes[receiver].send_test(notification, now_ms)
        return failure.error if failure is not None else ""

    def _parse_rules(self, tables: Mapping[str, Any]) -> dict[str, Rule]:
        """Parse the rules. Raise `CommandError` if a rule is invalid or cannot be used on this cluster."""
        try:
            rules = parse_rules(tables)
        except InvalidRuleError as error:
            location = ", ".join(filter(None, (f"Rule {error.name!r}" if error.name else "Rules", error.key)))
            raise CommandError("bad-request", f"{location}: {error.message}") from None
        # A receiver that has been removed must not keep the user from saving the other rules.
        in_use = {receiver for rule in self._monitor.rules.values() for receiver in rule.to}
        for name, rule in rules.items():
            for receiver in sorted(set(rule.to) - in_use):
                self._check_receiver(receiver, f"Rule {name!r}, to: unknown receiver")
            if rule.path and self._context.hidden.hides(rule.path):
                message = f"Rule {name!r}, path: is hidden on this cluster, so it cannot be monitored."
                raise CommandError("bad-request", message)
        return rules

    def _check_receiver(self, name: str, complaint: str) -> None:
        if name not in self.notifier.outboxes:
            configured = ", ".join(self.notifier.outboxes) or "none"
            raise CommandError("bad-request", f"{complaint} {name!r}.", f"Configured receivers: {configured}.")
