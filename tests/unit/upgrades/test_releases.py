"""This release must read the saved state of every release, and add to it. Clocks are set to when it was saved."""

from __future__ import annotations

import gzip
import json
import os
import random
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from typing import Any

import duckdb
import msgspec
import pytest

from tests import ROOT
from tests.support.busy_workload import Operation
from tests.support.rare_changes import RareChanges
from tests.support.simulated_history import START_MS, SimulatedHistory
from tests.unit.upgrades import support
from zkbridge.bridge import Bridge, BridgeConfig
from zkbridge.features.history.change_tables import CHANGES_FILE
from zkbridge.features.history.frame_recorder import RECORDED_TOPICS
from zkbridge.features.history.messages import ReadChanges, Reconcile
from zkbridge.features.history.retention import ROWS_FILL_RATIO
from zkbridge.features.history.values import VALUES_FILE
from zkbridge.model.connect_string import parse_connect_string
from zkbridge.protocol.patch import apply_patch
from zkbridge.protocol.schema import TOPIC_VALUES
from zkbridge.runtime.connection import ConnectionConfig
from zkbridge.storage.config import DAY_MS, HistoryConfig

for_each_release = pytest.mark.parametrize("archive", support.RELEASES, ids=lambda archive: archive.name)

RC3 = Path(__file__).parent / "releases/1.0.0rc3.tar.xz"

READ_DATABASE_SCRIPT = """
import datetime, json, sys
from unittest import mock

import django
from django.core.management import call_command

django.setup()
from django.contrib.auth.models import User
from django.test import Client

facts = json.loads(sys.argv[1])
call_command("migrate", verbosity=0)
user = User.objects.get(username=facts["username"])
client = Client(headers={"Authorization": "Bearer " + facts["token"], "Host": "127.0.0.1"})
with mock.patch("django.utils.timezone.now") as now:
    now.return_value = datetime.datetime.fromtimestamp(facts["stopped_at"] / 1000, datetime.UTC)
    print(json.dumps({
        "has_password": user.check_password(facts["password"]),
        "groups": [group.name for group in user.groups.all()],
        "audit": client.get("/api/audit").json(),
        "job": client.get("/api/jobs/" + facts["job"]).json(),
    }))
"""


@for_each_release
def test_users_tokens_jobs_and_the_audit_log_are_readable(archive: Path, tmp_path: Path) -> None:
    facts = support.unpack(archive, tmp_path) | {"username": support.USERNAME, "password": support.PASSWORD}
    environment = {"ZOOSCOPE_STATE_DIR": str(tmp_path / "web"), "ZOOSCOPE_NAME": "saved", "DATABASE_URL": ""}
    command = [sys.executable, "-c", READ_DATABASE_SCRIPT, json.dumps(facts)]
    process = subprocess.run(command, cwd=ROOT, env=os.environ | environment, capture_output=True, text=True)
    assert process.returncode == 0, process.stderr
    result = json.loads(process.stdout)
    assert result["has_password"]
    assert result["groups"] == ["admins"]
    actions = {entry["action"] for entry in result["audit"]["entries"]}
    assert actions >= {"subtree.delete", "alerts.change", "token.create", "health.silence"}
    assert result["job"]["job"]["state"] == "done"


@for_each_release
def test_changes_are_readable_and_outlast_the_complete_history(archive: Path, tmp_path: Path) -> None:
    now_ms = int(support.unpack(archive, tmp_path)["stopped_at"])
    with closing(SimulatedHistory(tmp_path / "history/saved")) as history:
        history.clock_error_ms = now_ms - START_MS
        history.zxid = 1 << 40
        history.write("data", "/app/config", b"new" * 100)
        history.run()
        values = history.list_values("/app/config")
        history.evict()
        assert history.list_values("/app/config") == values
    assert values == [*support.SMALL_VALUES, support.LARGE_VALUE, b"new" * 100]


def test_downtime_is_a_gap_although_rc3_once_saw_a_clock_that_was_ahead(tmp_path: Path) -> None:
    stopped_ms = int(support.unpack(RC3, tmp_path)["stopped_at"])
    with duckdb.connect(tmp_path / "history/saved" / CHANGES_FILE) as database:
        database.execute("UPDATE watermark SET until_ms = until_ms + ?", [365 * DAY_MS])
    with closing(SimulatedHistory(tmp_path / "history/saved")) as history:
        history.store.reconciler.reconcile(Reconcile(1 << 40, stopped_ms + DAY_MS))
        *_, gap = history.store.reader.read(ReadChanges("/absent", include_gaps=True)).rows
    assert stopped_ms - DAY_MS < gap.since_ms <= stopped_ms
    assert gap.time_ms == stopped_ms + DAY_MS


@pytest.mark.thorough
def test_full_history_of_rc3_keeps_its_rare_changes_and_current_values(tmp_path: Path) -> None:
    source = tmp_path / "source"
    current = random.Random(1).randbytes(50_000)
    with closing(SimulatedHistory(source)) as history:
        rare = RareChanges(history, old_count=1_000, config_bytes=20_000)
        history.apply([Operation("create", "/current", current)], 1)
        history.running_ms += 2 * DAY_MS
        rare.make_mistakes()
        rare_zxid = history.zxid
        generate = random.Random(2).randbytes
        paths = (f"/queue/item-{generate(16).hex()}" for _ in range(50_000))
        items = ((Operation("create", path, generate(200)), Operation("delete", path)) for path in paths)
        history.apply((operation for item in items for operation in item), 10)

    # Move the rows into a file that rc3 has created, and choose the limit at which rc3 would consider it full.
    support.unpack(RC3, tmp_path)
    directory = tmp_path / "history/saved"
    (source / VALUES_FILE).replace(directory / VALUES_FILE)
    with duckdb.connect(directory / CHANGES_FILE, config={"threads": 1}) as database:
        database.execute(
            f"""ATTACH '{source / CHANGES_FILE}' AS source;
            DELETE FROM sorted; DELETE FROM recent; DELETE FROM watermark;
            INSERT INTO sorted SELECT * EXCLUDE (aversion) FROM (FROM source.sorted UNION ALL FROM source.recent)
                ORDER BY 1, 2, 3;
            INSERT INTO watermark FROM source.watermark; DETACH source; CHECKPOINT"""
        )
        assert database.execute("FROM format").fetchall() == [(1,)]
        ((used_bytes,),) = database.execute("SELECT used_blocks * block_size FROM pragma_database_size()").fetchall()
    max_bytes = int(used_bytes / ROWS_FILL_RATIO)

    with closing(SimulatedHistory(directory, max_bytes)) as upgraded:
        upgraded.running_ms = history.running_ms
        upgraded.run()
        assert upgraded.store.reader.read(ReadChanges("/")).horizon_zxid > rare_zxid
        history.store = upgraded.store
        rare.verify()
        assert upgraded.list_values("/current") == [current]
        assert sum(file.stat().st_size for file in directory.rglob("*")) <= max_bytes


def add_unknown_fields(file: Path) -> None:
    """Add a field to each record, to the problems in them, and to the rules, as a later release may."""
    add = "CAST(json_set(CAST(value AS TEXT), '$.later', 1, '$.{}.later', 1) AS BLOB)"
    with closing(sqlite3.connect(file)) as connection, connection:
        is_nested = "json_type(CAST(value AS TEXT), '$.problem') = 'object'"
        assert connection.execute(f"UPDATE records SET value = {add.format('problem')} WHERE {is_nested}").rowcount
        is_struct = "collection IN ('events', 'problems', 'silences') OR collection LIKE 'charts-%'"
        assert connection.execute(f"UPDATE records SET value = {add.format('later')} WHERE {is_struct}").rowcount
        connection.execute(f"UPDATE state SET value = {add.format('rules.edited')} WHERE name = 'rules'")


@for_each_release
@pytest.mark.parametrize("is_downgrade", [False, True])
async def test_time_travel_charts_events_incidents_silences_and_rules_are_readable(
    archive: Path, tmp_path: Path, is_downgrade: bool
) -> None:
    facts = support.unpack(archive, tmp_path)
    if is_downgrade:
        add_unknown_fields(tmp_path / "history/saved/state.sqlite")
    now_ms = facts["stopped_at"]
    connection = ConnectionConfig(parse_connect_string("host"))
    history = HistoryConfig(str(tmp_path / "history/saved"), 1 << 30)
    bridge = Bridge(BridgeConfig("saved", tmp_path / "socket", connection, history=history), clock=lambda: now_ms)
    errors = []
    bridge.features.context.inputs.storage_error.connect(lambda store, error: errors.append(error))

    async def call(method: str, **params: Any) -> Any:
        return await bridge.services.dispatcher.execute(method, params)

    try:
        for restore in bridge.services.on_startup:
            await restore()
        assert not any(errors), "every record must be decoded"

        segment = json.loads(gzip.decompress((await call("recording.read", at=facts["first_value_at"])).body))
        assert segment["begin"] <= facts["first_value_at"] < segment["end"]
        topics: dict[str, Any] = {}
        for frame in segment["frames"]:
            key = frame["topic"]
            topics[key] = frame["data"] if "data" in frame else apply_patch(topics[key], frame["patch"])
        for key in RECORDED_TOPICS:
            assert msgspec.convert(topics[key], TOPIC_VALUES[key.partition("?")[0]])
        assert topics["ensemble"]["servers"].keys() == {"1", "2", "3"}
        assert (await call("recording.overview")).markers

        charts = await call("charts.read", since=facts["first_value_at"], until=now_ms)
        assert charts.rows
        assert charts.series
        assert "server-unreachable" in {event.kind for event in (await call("events.read")).events}
        assert facts["incident"] in {incident.id for incident in (await call("incidents.read")).incidents}
        bridge.features.health.evaluate(now_ms)
        (silence,) = bridge.features.health.report.silences
        assert (silence.problem, silence.reason) == (facts["problem"], support.SILENCE_REASON)
        assert f"{silence.check}:{silence.subject}" == silence.problem
        await call("health.unsilence", id=silence.id)
        assert (await call("alerts.read")).rules == {"edited": support.RULE}
    finally:
        bridge.services.on_cleanup.send()
