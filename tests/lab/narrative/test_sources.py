"""Test that summary entries, timeline records and groups list their sources: the znodes they are derived from."""

from __future__ import annotations

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.protocol.base import Sources

BROKER = "/kafka/brokers/ids/1"


def test_sources_of_lab_records_include_paths_but_no_data() -> None:
    cluster = SimulatedCluster().start_nodes(2)
    cluster.put("/config")
    cluster.advance(4_000)
    assert cluster.summary_entries[-1].sources == Sources(["/", "/config"])
    timeline = cluster.value("timeline")
    assert timeline.lanes[0].sources == Sources([cluster.candidates["node-1"]])
    assert all(record.sources and not record.sources.data for record in timeline.events.values())


def test_records_that_name_a_member_list_its_znode_as_a_source() -> None:
    cluster = SimulatedCluster()
    cluster.put("/kafka/controller_epoch", b"1")
    cluster.put("/kafka/brokers/topics")
    cluster.put("/kafka/brokers/ids")
    cluster.advance(5_000)
    cluster.put(BROKER, b'{"host": "kafka-1", "port": 9092}', 0x1001)
    cluster.advance(5_000)
    timeline = cluster.value("timeline?group=%2Fkafka")
    records = [*cluster.summary_entries, *timeline.lanes, *timeline.events.values()]
    records_with_name = [record for record in records if "broker 1" in repr(record).lower()]
    assert len(records_with_name) >= 3
    assert all(BROKER in record.sources.data for record in records_with_name)


def test_missing_optional_znodes_are_not_sources() -> None:
    cluster = SimulatedCluster()
    cluster.put("/service/db/initialize", b"7")
    cluster.put("/service/db/members/pg1", b"{}", 0x1001)
    sources = cluster.advance(1_000).value("groups").groups["/service/db"].sources
    assert "/service/db/members/pg1" in sources.data and "/service/db/config" not in sources.data
