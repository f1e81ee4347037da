"""Test that `MonitoringService` saves alert state before it sends notifications, and restores it after a restart."""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import msgspec
import pytest

from tests.support.stored_state import read_alert_state, read_files
from zkbridge.alerts.deduplication import AlertSnapshot
from zkbridge.alerts.notifier import MonitoringConfig, MonitoringService
from zkbridge.alerts.store import STATE_NAME, AlertStore
from zkbridge.bridge import Features
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.model.observations import SessionStatus
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Alert
from zkbridge.protocol.topics import parse_topic
from zkbridge.runtime.context import Context
from zkbridge.storage import database as database_module
from zkbridge.storage.config import HistoryConfig
from zkbridge.storage.database import Database, write_state
from zkbridge.storage.records import RecordStore

RULES = {"stale": Rule("stale", for_seconds=0, clear_for=0)}


class BridgeRun:
    """The monitoring service of one bridge process. The webhook sender is never started, so messages stay queued."""

    def __init__(self, directory: Path, hidden: PathFilter, now: float, has_history: bool) -> None:
        self.now = now
        context = Context("x", self.now)
        self.inputs = context.inputs
        self.topics = context.topics
        self.features = Features(context, RULES)
        self.database = Database(HistoryConfig(str(directory), 1 << 30 if has_history else 0), hidden)
        self.records = RecordStore(self.database, lambda: self.now)
        monitor = self.features.alerts.monitor
        monitor.charts.persist(self.records, lambda: self.now)
        config = MonitoringConfig("zoo", RULES, webhook="http://127.0.0.1:1/")
        self.service = MonitoringService(config, monitor, hidden, lambda: self.now, store=AlertStore(self.database))

    async def set_session_state(self, state: Any) -> None:
        self.inputs.session.send(SessionStatus(state, self.now, 1), self.now)
        self.now += 1_500
        self.inputs.tick.send(self.now)
        await self.service.process()

    @property
    def messages(self) -> list[dict[str, Any]]:
        webhook = self.service._webhook
        assert webhook is not None
        return webhook.queued

    @property
    def queued_states(self) -> list[str]:
        assert len({message["id"] for message in self.messages}) == len(self.messages)
        return [message["state"] for message in self.messages]

    def stop(self) -> None:
        self.service.close()
        self.records.save_in_background()
        self.database.close().result()


async def start_bridge(
    directory: Path, hidden: PathFilter = NO_FILTER, now: float = 1_000_000.0, has_history: bool = True
) -> BridgeRun:
    run = BridgeRun(directory, hidden, now, has_history)
    await run.records.synchronize()
    await run.service.open()
    return run


@pytest.mark.parametrize("has_history", [True, False])
async def test_queued_messages_survive_a_restart(tmp_path: Path, has_history: bool) -> None:
    first = await start_bridge(tmp_path, has_history=has_history)
    await first.set_session_state("live")
    await first.set_session_state("stale")
    assert first.queued_states == ["firing"]
    first.stop()
    second = await start_bridge(tmp_path, has_history=has_history)
    assert second.messages == first.messages
    value = msgspec.to_builtins(second.topics.value(parse_topic("alerts"), second.now))
    assert value["firing"]["stale:"]["unknown"]
    await second.set_session_state("live")
    assert second.queued_states == ["firing", "resolved"]
    second.stop()
    third = await start_bridge(tmp_path, has_history=has_history)
    assert not msgspec.to_builtins(third.topics.value(parse_topic("alerts"), third.now)).get("firing")
    assert third.messages == second.messages
    third.stop()


async def test_state_is_restored_once_the_previous_bridge_releases_the_lock(tmp_path: Path) -> None:
    first = await start_bridge(tmp_path, has_history=False)
    await first.set_session_state("stale")
    second = await start_bridge(tmp_path, has_history=False)
    await second.set_session_state("connecting")
    assert second.queued_states == []
    first.stop()
    await second.set_session_state("connecting")
    assert second.messages == first.messages
    await second.set_session_state("stale")
    assert second.messages == first.messages, "the alert must not be sent twice"
    await second.set_session_state("live")
    assert second.queued_states == ["firing", "resolved"]
    second.stop()


async def test_charts_survive_a_restart_unless_the_hidden_paths_change(tmp_path: Path) -> None:
    now = 1_000_000.0
    secret = PathFilter(["/secret"])
    for hidden, has_rows in ((NO_FILTER, False), (NO_FILTER, True), (secret, False), (secret, True)):
        run = await start_bridge(tmp_path, hidden, now)
        assert bool(run.features.alerts.monitor.charts.value("10m").rows) == has_rows
        for _ in range(5):
            await run.set_session_state("live")
        run.stop()
        now = run.now


async def test_shutdown_saves_exactly_the_undelivered_messages(
    tmp_path: Path,
) -> None:
    first = await start_bridge(tmp_path, has_history=False)
    await first.set_session_state("live")
    await first.set_session_state("stale")
    assert first.service._webhook is not None
    first.service._webhook._queue.clear()  # Pretend that the queued message was delivered after the last save.
    first.inputs.session.send(SessionStatus("live", first.now, 1), first.now)
    first.now += 1_500
    first.inputs.tick.send(first.now)
    first.stop()
    second = await start_bridge(tmp_path, has_history=False)
    assert second.queued_states == ["resolved"]
    second.stop()


async def test_blocked_default_executor_does_not_delay_saving(tmp_path: Path) -> None:
    """DNS lookups run in asyncio's default executor, and can block it for many seconds."""
    release = threading.Event()
    threads = ThreadPoolExecutor(1)
    loop = asyncio.get_running_loop()
    loop.set_default_executor(threads)
    blocked_job = loop.run_in_executor(None, release.wait)
    try:
        run = await start_bridge(tmp_path)
        async with asyncio.timeout(10):
            await run.set_session_state("live")
            await run.set_session_state("stale")
            await run.records.synchronize()
        assert run.queued_states == ["firing"] and read_alert_state(tmp_path).firing
        run.stop()
    finally:
        release.set()
        await blocked_job


@pytest.mark.parametrize("content", [b"", b"{", b"[]", b'{"firing": 1}', b"\xff" * 100])
async def test_invalid_state_is_treated_as_empty(tmp_path: Path, content: bytes) -> None:
    database = Database(HistoryConfig(str(tmp_path)), NO_FILTER)
    with database.transaction() as connection:
        write_state(connection, STATE_NAME, content)
    store = AlertStore(database)
    assert await store.load(NO_FILTER) == AlertSnapshot()
    snapshot = AlertSnapshot([Alert("a", "info", 1, 2, "w")], [{"id": "1"}])
    await store.save(snapshot)
    assert await AlertStore(database).load(NO_FILTER) == snapshot


async def test_unwritable_state_directory_is_logged_once(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    (tmp_path / "none").write_text("a file")
    store = AlertStore(Database(HistoryConfig(str(tmp_path / "none")), NO_FILTER))
    for number in range(3):
        assert await store.load(NO_FILTER) is None
        await store.save(AlertSnapshot(undelivered=[{"id": number}]))
    assert len(caplog.records) == 1 and "in memory" in caplog.text


async def test_alerts_are_sent_while_the_disk_is_stalled(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    run = await start_bridge(tmp_path)
    monkeypatch.setattr(database_module, "STALL_TIMEOUT_SECONDS", 0.05)
    release = threading.Event()
    run.database.call_in_background(release.wait)
    try:
        await run.set_session_state("stale")
        assert run.queued_states == ["firing"]
    finally:
        release.set()
    run.stop()
    assert read_alert_state(tmp_path).firing


async def test_edited_rules_survive_a_restart_until_reset(
    tmp_path: Path,
) -> None:
    """This test also checks that deleting a rule resolves its alert and that a new rule's text appears in messages."""
    first = await start_bridge(tmp_path)
    await first.set_session_state("stale")
    await first.service.change_rules({"lost": Rule("stale", for_seconds=0, clear_for=0, text="Call Ann.")}, "bob")
    await first.set_session_state("stale")
    assert [(message["alert"], message["state"]) for message in first.messages] == [
        ("stale", "firing"),
        ("stale", "resolved"),
        ("lost", "firing"),
    ]
    assert first.messages[-1]["message"].endswith("Call Ann.")
    first.stop()
    second = await start_bridge(tmp_path)
    assert second.service.edited_rules is not None and second.service.edited_rules.actor == "bob"
    assert list(second.features.alerts.monitor.alerts.rules) == ["lost"]
    assert second.messages == first.messages
    await second.service.change_rules(None, "bob")
    assert list(second.features.alerts.monitor.alerts.rules) == ["stale"]
    second.stop()


async def test_edited_rules_are_saved_before_the_call_returns(tmp_path: Path) -> None:
    run = await start_bridge(tmp_path)
    await run.service.change_rules({"lost": Rule("stale")}, "bob")
    edited = read_alert_state(tmp_path).edited_rules
    assert edited is not None and list(edited.rules) == ["lost"]
    run.stop()


async def test_alerts_go_only_to_the_receivers_of_their_rule(tmp_path: Path) -> None:
    run = await start_bridge(tmp_path)
    await run.service.change_rules({"stale": Rule("stale", for_seconds=0, to=("oncall",))}, "bob")
    await run.set_session_state("stale")
    assert run.service.receivers == ["webhook"] and not run.messages
    run.stop()


async def test_stored_alerts_about_a_newly_hidden_path_are_dropped(tmp_path: Path) -> None:
    first = await start_bridge(tmp_path)
    await first.service.change_rules({"few": Rule("members", path="/secret/workers", below=1, for_seconds=0)}, "ann")
    for _ in range(2):
        await first.set_session_state("live")
    first.stop()
    assert first.queued_states == ["firing"]
    assert b"/secret" in read_files(tmp_path)

    second = await start_bridge(tmp_path, PathFilter(["/secret"]))
    await second.set_session_state("live")
    second.stop()
    assert b"/secret" not in read_files(tmp_path)
