"""Upgrade while every kind of absence has an open alert. The records are those that 844e9ae19's code wrote."""

import json
from contextlib import closing
from pathlib import Path

import msgspec

from tests.integration.capacity.test_day_on_call import Day
from tests.unit.zkbridge.features.health.simulated_registry import HOUR_MS, MINUTE_MS, SimulatedRegistry
from zkbridge.model.znode import Znode
from zkbridge.protocol.alerts import Route
from zkbridge.storage.database import DATABASE_FORMAT
from zkbridge.upgrades import state_6, state_7
from zkbridge.upgrades.stored_json import write_record, write_value

SAVED = json.loads(Path(__file__).with_name("open_alerts_844e9ae19.json").read_text())


def upgrade(directory: Path) -> dict[str, bytes]:
    collections = {}
    with closing(DATABASE_FORMAT.open(directory)) as connection:
        write_value(connection, "saved_at", SAVED["saved_at"])
        for collection, records in SAVED["records"].items():
            for key, value in records.items():
                write_record(connection, collection, key, None, value)
        state_6.migrate(connection)
        state_7.migrate(connection)
        assert not connection.execute("SELECT * FROM set_aside").fetchall()
        for collection, key, content in connection.execute("SELECT collection, key, value FROM records"):
            collections.setdefault(collection, {})[key] = json.loads(content)
    return {name: json.dumps(records).encode() for name, records in collections.items()}


async def test_upgrade_sends_no_second_page_and_resolves_the_first(tmp_path: Path) -> None:
    previous = SimulatedRegistry()
    previous.now = previous.saved_at = SAVED["saved_at"]
    previous.zxid = SAVED["zxid"]
    previous.tree.apply(msgspec.convert(SAVED["tree"], dict[str, Znode]))
    previous.disk.saved = upgrade(tmp_path)
    day = Day()
    day.config = msgspec.structs.replace(day.config, receivers=(day.chat,), routes=(Route(checks=("application",)),))
    day.receivers = [day.chat]
    day.chat.open = set(SAVED["open"])
    day.registry = SimulatedRegistry(previous, day.config)
    await day.idle(HOUR_MS)
    assert not day.chat.select("page")
    assert {message["key"] for message in day.chat.messages} == set(SAVED["open"])
    assert not any(problem.unconfirmed_since for problem in day.registry.health.problems)

    day.registry.start_provider("shop", ["org.Shop"])
    await day.wait(3 * MINUTE_MS)
    assert [(end["subject"], end["message"][:8]) for end in day.chat.select("end")] == [("/dubbo/shop", "Resolved")]
    await day.wait(24 * HOUR_MS, 30 * MINUTE_MS)
    assert not day.chat.open & set(SAVED["open"])
    assert all(end["message"].startswith("No longer observed") for end in day.chat.select("end")[1:])
