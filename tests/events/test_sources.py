"""Rendered records declare the znodes that they are derived from."""

from __future__ import annotations

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.protocol.base import Sources

BROKER = "/kafka/brokers/ids/1"


def test_lab_records_declare_paths_and_no_data() -> None:
    world = SimulatedCluster().start_nodes(2)
    world.put("/config")
    world.advance(4_000)
    assert world.summary_entries[-1].sources == Sources(["/", "/config"])
    timeline = world.value("timeline")
    assert timeline.lanes[0].sources == Sources([world.candidates["node-1"]])
    assert all(record.sources and not record.sources.data for record in timeline.events.values())


def test_member_name_declares_the_znode_it_was_read_from() -> None:
    world = SimulatedCluster(lab=False)
    world.put("/kafka/controller_epoch", b"1")
    world.put("/kafka/brokers/topics")
    world.put("/kafka/brokers/ids")
    world.advance(5_000)
    world.put(BROKER, b'{"host": "kafka-1", "port": 9092}', 0x1001)
    world.advance(5_000)
    timeline = world.value("timeline")
    records = [*world.summary_entries, *timeline.lanes, *timeline.events.values()]
    named = [record for record in records if "broker 1" in repr(record).lower()]
    assert len(named) >= 3
    assert all(BROKER in record.sources.data for record in named)


def test_missing_optional_znodes_are_not_sources() -> None:
    world = SimulatedCluster(lab=False)
    world.put("/service/db/initialize", b"7")
    world.put("/service/db/members/pg1", b"{}", 0x1001)
    sources = world.advance(1_000).value("groups").groups["/service/db"].sources
    assert "/service/db/members/pg1" in sources.data and "/service/db/config" not in sources.data
