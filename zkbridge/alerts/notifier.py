"""Sends plots to the disk, and alerts to a webhook and to people."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Collection, Coroutine, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, TypeVar

import msgspec

from zkbridge.alerts.apprise import Address, notices
from zkbridge.alerts.deduplication import Book, ChangedRules, Ledger, began, key_of, message, new_run, without_hidden
from zkbridge.alerts.sender_election import Election
from zkbridge.alerts.store import AlertFile
from zkbridge.alerts.topic import AlertEvent
from zkbridge.alerts.webhook import Outbox, Webhook
from zkbridge.cluster_state import ClusterState
from zkbridge.history.time_series_store import TimeSeriesStore, get_time_series_directory
from zkbridge.model.hidden import PathFilter
from zkbridge.protocol.alert_rules import DEFAULT_RULES, WEBHOOK_RECEIVER, Rule
from zkbridge.protocol.base import CommandError, Ms

Done = TypeVar("Done")

logger = logging.getLogger(__name__)

PERIOD = 0.5
"""Seconds between two checks for something to send."""

REMEMBERED: Ms = 60_000.0
"""ms for which a bridge that does not send remembers what the one that sends may not have sent. After its end, another
one is elected within the session timeout."""


class Monitoring(msgspec.Struct, frozen=True):
    """The configuration of plots and alerts. ``history``: a folder, or '' to keep plots in memory only. ``book``: where
    alerts are remembered if there is no ``history``, or ''. ``webhook``: a secret address, or ''."""

    cluster: str = ""
    """Its name in addresses."""
    rules: Mapping[str, Rule] = msgspec.field(default_factory=lambda: DEFAULT_RULES)
    history: str = ""
    book: str = ""
    webhook: str = ""
    notices: tuple[Address, ...] = ()
    election: str = ""
    """That of `zkbridge.protocol.clusters.Cluster`."""


class MonitoringService:
    """Call `open` once, then run all `works`. Without an ``election``, this bridge always sends."""

    def __init__(
        self,
        monitoring: Monitoring,
        cluster_state: ClusterState,
        hidden: PathFilter,
        clock: Callable[[], Ms],
        election: Election | None = None,
    ) -> None:
        self._cluster, self._cluster_state, self._clock = monitoring.cluster, cluster_state, clock
        self._alerts = cluster_state.alert_monitor.alerts
        self._keeper: TimeSeriesStore | None = None
        self._file: AlertFile | None = None
        self._webhook: Webhook | None = None
        self._configured = monitoring.rules
        self._hidden = hidden
        self._changed: ChangedRules | None = None
        self._ledger = Ledger()
        self._election = election
        self._place = ""
        """With which znode this bridge was elected when it last took over."""
        self._shared: tuple[object, ...] = ()
        """What of the book in the ensemble was written last."""
        self._turn = asyncio.Lock()
        self._apart_at: Ms = clock()
        """When it was last not known who is elected."""
        # Of its own: names of servers are looked up in the usual threads, where each may hang for many seconds.
        self._thread = ThreadPoolExecutor(1, "alerts")
        if monitoring.history:
            plots = cluster_state.alert_monitor.plots
            place = get_time_series_directory(
                monitoring.history, monitoring.cluster, has_hidden_paths=bool(hidden.hidden)
            )
            self._keeper = TimeSeriesStore(
                place, plots.take_pending_rows, cluster_state.kept, lambda rows: plots.load(rows, clock())
            )
            self._file = AlertFile(get_time_series_directory(monitoring.history, monitoring.cluster))
        elif monitoring.book:
            self._file = AlertFile(Path(monitoring.book))
        if monitoring.webhook:
            self._webhook = Webhook(monitoring.webhook, cluster_state.delivers, clock)
        self._outboxes: list[Outbox] = [self._webhook] if self._webhook is not None else []
        self._outboxes += notices(monitoring.notices, cluster_state.notifies, clock)
        if election is not None:
            for outbox in self._outboxes:
                outbox.may_send = lambda: election.sends and election.place == self._place

    def open(self) -> None:
        """Read what an earlier run has kept."""
        if self._keeper is not None:
            self._cluster_state.alert_monitor.plots.is_persisted = True
            self._keeper.load()
        if self._file is not None:
            self._go_on(self._file.open())

    def close(self) -> None:
        """Write what was sent and what was not, and release the files."""
        self._thread.shutdown(cancel_futures=True)
        if self._keeper is not None:
            self._keeper.close()
        if self._file is not None:
            self._note()
            self._file.write(self._book(self._ledger.messages(self._cluster) if self._election is None else []))
            self._file.close()

    @property
    def receivers(self) -> list[str]:
        """The names that ``to`` of a rule can have."""
        return sorted(
            {outbox.receiver for outbox in self._outboxes} - {""}, key=lambda name: (name != WEBHOOK_RECEIVER, name)
        )

    @property
    def changed(self) -> ChangedRules | None:
        """The rules, if somebody changed them on the page."""
        return self._changed

    async def change(self, rules: Mapping[str, Rule] | None, by: str) -> None:
        """Use these rules from now on, or those of the configuration. They are kept when this returns. Raise `CommandError`
        if another bridge sends the alerts: it has the rules for all of them."""
        await self.step()  # which takes over the rules of the bridge before, if this one has just been elected
        if self._election is not None and not (self._election.sends and self._election.place == self._place):
            words = "Only the instance that sends this cluster's alerts can change the rules."
            raise CommandError("invalid-state", words, "Edit them in the other Zooscope instance.")
        self._adopt(ChangedRules(dict(rules), by, self._clock()) if rules is not None else None)
        await self.step()

    async def test(self, name: str, rule: Rule, by: str) -> dict[str, str]:
        """Send a message that says that it is a test, to the receivers of the rule. Returns why each did not accept it,
        or ''."""
        now = self._clock()
        words = f"Test notification for the rule {name}, sent by {by}. {rule.text}".strip()
        event = AlertEvent("firing", name, rule.severity, "", now, now, words, None)
        sent = message(event, self._cluster, f"test-{new_run()}")
        outboxes = self._outboxes_of(rule.to)
        answers = await asyncio.gather(*(outbox.send(sent) for outbox in outboxes))
        said: dict[str, str] = {}
        for outbox, why in zip(outboxes, answers, strict=True):  # of which several may have one name
            said[outbox.label] = said.get(outbox.label) or why
        return said

    def _outboxes_of(self, receivers: Collection[str]) -> list[Outbox]:
        """Those of these receivers; all of them for ()."""
        return [outbox for outbox in self._outboxes if not receivers or outbox.receiver in receivers]

    def _adopt(self, changed: ChangedRules | None) -> None:
        if changed != self._changed:
            self._changed = changed
            rules, at = (changed.rules, changed.at) if changed is not None else (self._configured, None)
            self._cluster_state.use_rules(rules, at, self._clock())

    def _go_on(self, book: Book | None) -> None:
        """Where an earlier life was when it wrote ``book``."""
        if book is None:
            return
        book = without_hidden(book, self._hidden)
        self._adopt(book.changed)
        if self._election is None:
            self._ledger.told = dict.fromkeys(map(key_of, book.firing), 1) | self._ledger.told
        else:
            self._ledger.take(book)
        self._take_in(book)

    def _take_in(self, book: Book) -> None:
        """Go on with the alerts that fire, and with the messages that wait."""
        self._cluster_state.restore([one for one in book.firing if self._ledger.fires(key_of(one))], self._clock())
        if self._webhook is not None:
            known = [one.get("id") for one in self._webhook.waiting]
            for waiting in book.waiting:
                if waiting.get("id") not in known:
                    self._webhook.post(waiting)

    def works(self) -> list[Coroutine[Any, Any, None]]:
        """Run each of these until it is cancelled."""
        works = [self._keeper.run()] if self._keeper is not None else []
        works += [self._election.run()] if self._election is not None else []
        return [*works, *(outbox.run() for outbox in self._outboxes), self._telling()]

    async def step(self) -> None:
        """Send what happened. It is first written to disk, and if bridges elect who sends, into the ensemble. So no
        message is lost when this process ends."""
        async with self._turn:
            await self._step()

    async def _step(self) -> None:
        if self._file is not None and not self._file.held:
            # An earlier life of the bridge may still be about to end.
            self._go_on(await self._apart(self._file.open))
        self._note()
        if self._election is not None:
            self._cluster_state.sent_by(self._election.sender)
            if not self._election.sends:
                await self._stand_by(self._election)
                return
            if self._election.place != self._place and not await self._take_over(self._election):
                return
        await self._send(self._ledger.run)

    async def _send(self, run: str) -> bool:
        """Write the book for ``run``, then send what is new in it. Returns False if another bridge may have to do
        that."""
        for alert in self._alerts.value().firing.values():
            if not (alert.unknown or alert.recovering):
                self._ledger.note(began(alert))  # the bridge that sent before may not have seen it
        messages = self._ledger.messages(self._cluster)
        for one in messages:
            if one["state"] == "firing":
                one["message"] = f"{one['message']} {self._alerts.text(one['alert'])}".strip()
        book = self._book(messages, run)
        if self._election is not None and self._election.connected:
            shared = run, book.told, [waiting.get("id") for waiting in book.waiting], book.changed
            if shared != self._shared:
                if not await self._election.write(book):
                    return False
                self._shared = shared
        if self._file is not None:
            await self._apart(self._file.write, book)
        self._ledger.told_all(run)
        for one in messages:
            for outbox in self._outboxes_of(self._alerts.receivers(one["alert"])):
                outbox.post(one)
        return True

    async def _stand_by(self, election: Election) -> None:
        """Another bridge sends, or it is not known which one. Follow what it has sent, and remember what it may not
        have sent."""
        now = self._clock()
        if not election.current:
            self._apart_at = now
        elif now - self._apart_at > REMEMBERED:
            self._ledger.forget(now - REMEMBERED)
        book = await election.news()
        if book is not None:
            book = without_hidden(book, self._hidden)
            self._adopt(book.changed)
            if not self._ledger.take(book):
                for outbox in self._outboxes:
                    outbox.clear()
        if self._file is not None:
            await self._apart(self._file.write, self._book([]))

    async def _take_over(self, election: Election) -> bool:
        """This bridge was elected: go on where the one before has ended. Returns False if that must be tried again."""
        place, book = election.place, await election.read()
        if book is None or not election.connected:
            return False
        book = without_hidden(book, self._hidden)
        self._adopt(book.changed)
        if not self._ledger.take(book):
            for outbox in self._outboxes:
                outbox.clear()
        self._take_in(book)
        self._note()
        if not await self._send(new_run()):
            return False
        self._place = place
        return True

    def _note(self) -> None:
        """Take in what happened since the last time."""
        for event in self._alerts.take():
            self._ledger.note(event)

    def _book(self, messages: list[dict[str, Any]], run: str = "") -> Book:
        """As it is with ``messages`` waiting too."""
        waiting = [*self._webhook.waiting, *messages] if self._webhook is not None else []
        told = self._ledger.counts() if messages else self._ledger.told
        return Book(self._alerts.firing(), waiting, run or self._ledger.run, told, self._changed)

    def _apart(self, work: Callable[..., Done], *arguments: Any) -> asyncio.Future[Done]:
        """Have it done in a thread."""
        return asyncio.get_running_loop().run_in_executor(self._thread, work, *arguments)

    async def _telling(self) -> None:
        while True:
            await asyncio.sleep(PERIOD)
            try:
                await self.step()
            except Exception:
                logger.exception("Failed to send alerts")
