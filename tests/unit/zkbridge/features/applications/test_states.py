"""Test what all recognizers have in common: when an application is detected, changing or has a problem."""

import pytest

from tests.unit.zkbridge.features.applications.cases import CASES, A, B, C, Layout, hbase_meta, protobuf, to_json
from tests.unit.zkbridge.features.applications.support import get_group, start_cluster
from zkbridge.features.applications.group_builder import ELECTION_MS

BY_TITLE = {case.title: case for case in CASES}
PATRONI = BY_TITLE["Patroni"].path


def test_application_without_a_problem_is_only_detected() -> None:
    groups = start_cluster(*CASES).value("groups").groups.values()
    assert [group.layout for group in groups if group.state != "detected"] == []


@pytest.mark.parametrize(
    ("title", "leader", "state"),
    [
        ("Kafka", "controller", "warning"),
        ("SolrCloud", "overseer_elect/leader", "warning"),
        ("HBase", "master", "warning"),
        ("Pulsar", "leader", "warning"),
        ("Helix", "CONTROLLER/LEADER", "warning"),
        ("Patroni", "leader", "critical"),
        ("YARN", "ActiveStandbyElectorLock", "critical"),
    ],
)
def test_overdue_election_is_critical_only_if_requests_need_the_leader(title: str, leader: str, state: str) -> None:
    case = BY_TITLE[title]
    cluster = start_cluster(case)
    cluster.delete(f"{case.path}/{leader}")
    group = get_group(cluster.advance(ELECTION_MS - 2_000), case.path)
    assert group.state in ("changing", "warning")
    assert len(group.problems) == bool(group.missing_members)
    group = get_group(cluster.advance(3_000), case.path)
    assert (group.state, len(group.problems)) == (state, 1 + bool(group.missing_members))


REASSIGNMENT = to_json(partitions={"0": [1, 2], "1": [2, 1], "2": [2]}, adding_replicas={"1": [1]})
TRANSITIONS: dict[str, tuple[str, Layout, int]] = {
    "restart": ("Patroni", {"members/pg2": (B, to_json(state="restarting"))}, 300_000),
    "new replica": ("Patroni", {"members/pg3": (C, to_json(state="creating replica"))}, 6 * 3_600_000),
    "new timeline": ("Patroni", {"leader": (-1, b""), "members/pg2": (B, to_json(timeline=6))}, 60_000),
    "reassignment": ("Kafka", {"brokers/topics/t": (0, REASSIGNMENT)}, 86_400_000 - 20_000),
    "topic deletion": ("Kafka", {"admin/delete_topics/t": (0, b"")}, 600_000),
    "fencing": ("YARN", {"ActiveStandbyElectorLock": (-1, b""), "ActiveBreadCrumb": (0, protobuf(b"c", b"x"))}, 60_000),
    "unclaimed queue": ("HBase", {"replication/rs/rs2,16020,1/peer": (0, b"")}, 120_000),
    "new bookie": ("BookKeeper", {"cookies/b4:3181": (0, b"")}, 60_000),
    "new segment": (
        "Pinot",
        {"IDEALSTATES/u": (0, to_json(mapFields={"s": {"Server_127.0.0.1_8097": "ONLINE"}}))},
        300_000,
    ),
}


@pytest.mark.parametrize("name", TRANSITIONS)
def test_transition_becomes_a_problem_without_a_further_change(name: str) -> None:
    title, changes, allowed_ms = TRANSITIONS[name]
    case = BY_TITLE[title]
    cluster = start_cluster(case)
    for relative_path, (owner, data) in changes.items():
        path = f"{case.path}/{relative_path}"
        if owner < 0:  # Create it anew.
            cluster.delete(path)
            owner, data = case.before[path]
        cluster.put(path, data, owner)
    cluster.advance(250).now += allowed_ms - 3_000
    assert get_group(cluster.advance(1_000), case.path).state == "changing"
    assert get_group(cluster.advance(3_000), case.path).state == ("critical" if name == "fencing" else "warning")


def test_patroni_needs_no_primary_while_it_sets_up_a_cluster() -> None:
    cluster = start_cluster()
    cluster.put(f"{PATRONI}/initialize")
    cluster.put(f"{PATRONI}/members/pg1", to_json(state="initializing new cluster"), A)
    assert get_group(cluster.advance(ELECTION_MS + 2_000), PATRONI).state == "changing"
    cluster.put(f"{PATRONI}/members/pg1", to_json(state="initdb failed"), A)
    assert get_group(cluster.advance(1_000), PATRONI).state == "critical"


FAULTS: dict[str, tuple[str, str, bytes, str]] = {
    "no replica is online": ("Kafka", "brokers/topics/u", to_json(partitions={"0": [7]}), "critical"),
    "new topic": ("Kafka", "brokers/topics/u", to_json(partitions={"0": [1]}), "changing"),
    "rollback": ("Kafka", "migration", to_json(kraft_metadata_offset=9), "warning"),
    "prepared migration": ("Kafka", "migration", to_json(kraft_metadata_offset=-1), "detected"),
    "old start code": (
        "HBase",
        "meta-region-server",
        hbase_meta(b"rs1").replace(b"\x18\x01", b"\x18\x02"),
        "critical",
    ),
    "meta failed to open": ("HBase", "meta-region-server", hbase_meta(b"rs1", 9), "critical"),
    "meta is opening": ("HBase", "meta-region-server", hbase_meta(b"rs1", 2), "changing"),
    "queue of a dead server": ("HBase", "replication/rs/rs2,16020,1/peer", b"", "changing"),
    "queue of a live server": ("HBase", "replication/rs/localhost,26021,1798988945059/peer", b"", "detected"),
}


@pytest.mark.parametrize("name", FAULTS)
def test_state_follows_the_znodes_of_kafka_and_hbase(name: str) -> None:
    title, path, data, state = FAULTS[name]
    case = BY_TITLE[title]
    cluster = start_cluster(case)
    cluster.put(f"{case.path}/{path}", data)
    assert get_group(cluster.advance(1_000), case.path).state == state


def test_kraft_controller_leads_and_brokers_that_have_moved_are_not_missing() -> None:
    cluster = start_cluster(BY_TITLE["Kafka"])
    cluster.delete("/kafka/controller")
    cluster.put("/kafka/controller", to_json(brokerid=3000, kraftControllerEpoch=1))
    cluster.put("/kafka/migration", to_json(kraft_metadata_offset=9))
    for broker in "12":
        cluster.delete(f"/kafka/brokers/ids/{broker}")
        group = get_group(cluster.advance(ELECTION_MS + 1_000), "/kafka")
        assert (group.state, group.leader_name) == ("detected", "KRaft node 3000")


def test_idle_kyuubi_engine_is_not_a_failure() -> None:
    cluster = start_cluster()
    engine = "/kyuubi_1.9.0_USER_SPARK_SQL/ann/default/serverUri=h:1;version=1.9.0;sequence=0000000001"
    cluster.put(engine, b"h:1", A)
    assert len(cluster.advance(1_000).value("groups").groups) == 1
    cluster.delete(engine)
    assert not cluster.advance(1_000).value("groups").groups
