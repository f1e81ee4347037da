"""From the cluster state to disk and webhook: written down before it is posted, and gone on with after an end."""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import msgspec
import pytest

from zkbridge.alerts.deduplication import AlertSnapshot
from zkbridge.alerts.notifier import MonitoringConfig, MonitoringService
from zkbridge.alerts.store import AlertStore, get_alert_directory
from zkbridge.cluster_state import ClusterState
from zkbridge.mirror.change_log import ChangeLog
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.model.observations import SessionStatus
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Alert
from zkbridge.protocol.topics import parse_topic

RULES = {"stale": Rule("stale", for_seconds=0, clear_for=0)}


class Life:
    """One life of a bridge's monitoring; nobody runs its webhook, so that what is posted waits."""

    def __init__(
        self, folder: Path, hidden: PathFilter = NO_FILTER, now: float = 1_000_000.0, history: bool = True
    ) -> None:
        self.now = now
        self.cluster_state = ClusterState(Tree(), ChangeLog(), "x", None, self.now, RULES)
        kept = {"history": str(folder)} if history else {"book": str(folder / "book")}
        monitoring = MonitoringConfig("zoo", RULES, webhook="http://127.0.0.1:1/", **kept)
        self.service = MonitoringService(monitoring, self.cluster_state, hidden, lambda: self.now)
        self.service.open()

    async def session(self, state: Any) -> None:
        self.cluster_state.on_session(SessionStatus(state, self.now, 1), self.now)
        self.now += 1_500
        self.cluster_state.tick(self.now)
        await self.service.process()

    @property
    def messages(self) -> list[dict[str, Any]]:
        webhook = self.service._webhook
        assert webhook is not None
        return webhook.queued

    @property
    def waiting(self) -> list[str]:
        assert len({one["id"] for one in self.messages}) == len(self.messages)
        return [one["state"] for one in self.messages]

    def end(self) -> None:
        self.service.close()


@pytest.mark.parametrize("history", [True, False])
async def test_a_message_is_on_disk_before_it_is_posted_and_survives_the_bridge(tmp_path: Path, history: bool) -> None:
    """Where plots are kept, and where they are not."""
    first = Life(tmp_path, history=history)
    await first.session("live")
    await first.session("stale")
    assert first.waiting == ["firing"]
    first.end()
    second = Life(tmp_path, history=history)
    assert second.messages == first.messages
    value = msgspec.to_builtins(second.cluster_state.value(parse_topic("alerts"), second.now))
    assert value["firing"]["stale:"]["unknown"]
    await second.session("live")
    assert second.waiting == ["firing", "resolved"]
    second.end()
    third = Life(tmp_path, history=history)
    assert not msgspec.to_builtins(third.cluster_state.value(parse_topic("alerts"), third.now)).get("firing")
    assert third.messages == second.messages
    third.end()


async def test_an_alert_of_a_bridge_that_had_not_ended_yet_is_gone_on_with_once_it_has(tmp_path: Path) -> None:
    first = Life(tmp_path, history=False)
    await first.session("stale")
    second = Life(tmp_path, history=False)
    await second.session("connecting")
    assert second.waiting == []
    first.end()
    await second.session("connecting")
    assert second.messages == first.messages
    await second.session("stale")
    assert second.messages == first.messages, "it is told but once"
    await second.session("live")
    assert second.waiting == ["firing", "resolved"]
    second.end()


def test_the_alerts_of_another_cluster_are_not_taken_for_ones_own() -> None:
    one = get_alert_directory("/f", "a/b", "zk1:2181, zk2:2181/app")
    assert one == get_alert_directory("/f", "a/b", "zk2:2181,zk1:2181/app") and one.parent == Path("/f")
    assert (
        len(
            {
                one,
                get_alert_directory("/f", "c", "zk1:2181,zk2:2181/app"),
                get_alert_directory("/f", "a/b", "zk1:2181,zk2:2181"),
            }
        )
        == 3
    )


async def test_plots_of_a_time_in_which_nothing_was_hidden_are_not_shown(tmp_path: Path) -> None:
    now = 1_000_000.0
    for hidden in (NO_FILTER, PathFilter(["/secret"]), NO_FILTER):
        life = Life(tmp_path, hidden, now)
        assert bool(life.cluster_state.alert_monitor.charts.value("10m").rows) == (now > 1_000_000.0 and not hidden)
        for _ in range(5):
            await life.session("live")
        assert life.service._time_series_store is not None
        await life.service._time_series_store.flush()
        life.end()
        now = life.now


async def test_a_bridge_that_ends_in_order_leaves_neither_what_was_taken_nor_less_than_what_was_not(
    tmp_path: Path,
) -> None:
    first = Life(tmp_path, history=False)
    await first.session("live")
    await first.session("stale")
    assert first.service._webhook is not None
    first.service._webhook._queue.clear()  # as when it was taken since the last look
    first.cluster_state.on_session(SessionStatus("live", first.now, 1), first.now)
    first.now += 1_500
    first.cluster_state.tick(first.now)
    first.end()
    second = Life(tmp_path, history=False)
    assert second.waiting == ["resolved"]
    second.end()


async def test_names_that_are_looked_up_for_long_keep_nothing_from_the_disk(tmp_path: Path) -> None:
    """Lookups have the threads that asyncio uses by itself; each may hang for many seconds."""
    over, threads = threading.Event(), ThreadPoolExecutor(1)
    loop = asyncio.get_running_loop()
    loop.set_default_executor(threads)
    hanging = loop.run_in_executor(None, over.wait)
    try:
        life = Life(tmp_path)
        async with asyncio.timeout(10):
            await life.session("live")
            await life.session("stale")
            assert life.service._time_series_store is not None
            await life.service._time_series_store.flush()
        assert life.waiting == ["firing"] and (tmp_path / "zoo" / "all" / "10m.0").exists()
        life.end()
    finally:
        over.set()
        await hanging


@pytest.mark.parametrize("content", [b"", b"{", b"[]", b'{"firing": 1}', b"\xff" * 100])
def test_a_spoilt_book_is_an_empty_one(tmp_path: Path, content: bytes) -> None:
    (tmp_path / "alerts.json").write_bytes(content)
    book = AlertStore(tmp_path)
    assert book.open() == AlertSnapshot()
    told = AlertSnapshot([Alert("a", "info", 1, 2, "w")], [{"id": "1"}])
    book.write(told)
    book.close()
    assert AlertStore(tmp_path).open() == told
    assert {path.name for path in tmp_path.iterdir()} == {"alerts.json", "alerts.lock"}


def test_a_book_that_cannot_be_written_harms_nobody(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    (tmp_path / "none").write_text("a file")
    book = AlertStore(tmp_path / "none")
    for number in range(3):
        assert book.open() is None
        book.write(AlertSnapshot(waiting=[{"id": number}]))
    assert len(caplog.records) == 1 and "in memory" in caplog.text


async def test_rules_that_somebody_changed_go_on_after_a_restart_until_the_configuration_counts_again(
    tmp_path: Path,
) -> None:
    """What fired by a rule that is gone is over, and each message says the rule's own text."""
    first = Life(tmp_path)
    await first.session("stale")
    await first.service.change_rules({"lost": Rule("stale", for_seconds=0, clear_for=0, text="Call Ann.")}, "bob")
    await first.session("stale")
    assert [(one["alert"], one["state"]) for one in first.messages] == [
        ("stale", "firing"),
        ("stale", "resolved"),
        ("lost", "firing"),
    ]
    assert first.messages[-1]["message"].endswith("Call Ann.")
    first.end()
    second = Life(tmp_path)
    assert second.service.edited_rules is not None and second.service.edited_rules.by == "bob"
    assert list(second.cluster_state.alert_monitor.alerts.rules) == ["lost"]
    assert second.messages == first.messages
    await second.service.change_rules(None, "bob")
    assert list(second.cluster_state.alert_monitor.alerts.rules) == ["stale"]
    second.end()


async def test_changed_rules_are_on_disk_before_anybody_is_told_so(tmp_path: Path) -> None:
    life = Life(tmp_path)
    await life.service.change_rules({"lost": Rule("stale")}, "bob")
    [book] = [file.read_bytes() for file in await asyncio.to_thread(lambda: list(tmp_path.rglob("alerts.json")))]
    kept = msgspec.json.decode(book, type=AlertSnapshot).changed
    assert kept is not None and list(kept.rules) == ["lost"]
    life.end()


async def test_alerts_go_to_the_receivers_of_their_rule_alone(tmp_path: Path) -> None:
    life = Life(tmp_path)
    await life.service.change_rules({"stale": Rule("stale", for_seconds=0, to=("oncall",))}, "bob")
    await life.session("stale")
    assert life.service.receivers == ["webhook"] and not life.messages
    life.end()


async def test_stored_alerts_about_a_newly_hidden_path_are_dropped(tmp_path: Path) -> None:
    first = Life(tmp_path)
    await first.service.change_rules({"few": Rule("members", path="/secret/workers", below=1, for_seconds=0)}, "ann")
    for _ in range(2):
        await first.session("live")
    first.end()
    file = tmp_path / "zoo" / "all" / "alerts.json"
    assert first.waiting == ["firing"]
    assert "/secret" in file.read_text()

    second = Life(tmp_path, PathFilter(["/secret"]))
    await second.session("live")
    second.end()
    assert "/secret" not in file.read_text()
