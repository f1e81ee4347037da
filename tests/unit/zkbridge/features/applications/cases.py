"""Sample znodes of each supported application, before and after a failover, with helpers that encode znode data."""

from __future__ import annotations

import gzip
import json
from collections.abc import Mapping
from typing import NamedTuple

from zkbridge.model.observations import format_hex

# Three session IDs. In each case, session A is the one that ends.
A = 0x100000000000001
B = 0x100000000000002
C = 0x100000000000003

# A set of znodes. Maps each path to (owner's session ID, data). The session ID of a persistent znode is 0.
Layout = Mapping[str, tuple[int, bytes]]


class Case(NamedTuple):
    title: str
    path: str
    before: Layout
    # The expected name and note of each member before the failover. The leader is prefixed with '*'.
    members: tuple[str, ...]
    message: str
    # The znodes that change after session A has ended. A session ID of -1 means that the znode is deleted.
    after: Layout
    message_after: str


def to_json(**document: object) -> bytes:
    return json.dumps(document).encode()


def _varint(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + _varint(value >> 7)


def protobuf(*fields: bytes | int) -> bytes:
    """Encode a protobuf message whose fields are numbered from 1."""
    encoded = b""
    for number, field in enumerate(fields, 1):
        if isinstance(field, bytes):
            encoded += _varint(number << 3 | 2) + _varint(len(field)) + field
        else:
            encoded += _varint(number << 3) + _varint(field)
    return encoded


def hbase_master(host: bytes, state: int = 3, port: int = 16000) -> bytes:
    """Encode a Master or a MetaRegionServer. Its ServerName has a host, a port and a start code (HBase.proto)."""
    return b"\xff\0\0\0\x14master:16000ABCDEFGHPBUF" + protobuf(protobuf(host, port, 1), 0, state)


def hbase_meta(host: bytes, state: int = 3) -> bytes:
    return hbase_master(host, state, 16020)


# This name is so long that its protobuf length prefix is a printable character, which could be mistaken for text.
LONG_HOSTNAME = "ip-10-0-0-12.eu-central-1.compute.internal.example"

UUID = "c9c0fe03-1e4d-4f2b-9d3c-0a3b5f1d2e4f"


def latch(number: int, kind: str = "latch") -> str:
    """Return the name that Curator gives to a sequential znode of a recipe such as LeaderLatch."""
    return f"_c_{UUID}-{kind}-{number:010d}"


def java_utf(text: str) -> bytes:
    """Encode a string as the start of a Java ObjectOutputStream."""
    payload = len(text).to_bytes(2) + text.encode()
    return b"\xac\xed\0\5w" + bytes([len(payload)]) + payload + b"sr\0\x0ejava.util.UUID"


def supervisor(host: str) -> bytes:
    """Return the data of a Storm supervisor's znode."""
    return gzip.compress(b"\x0a\0\x01" + bytes(8) + b"\x0b\0\x02" + len(host).to_bytes(4) + host.encode() + b"\0")


def solr_state(states: Mapping[str, str]) -> bytes:
    """Return a state.json with one shard.

    Every replica is marked as the leader, so the shard has a leader as long as any replica is active.
    """
    cores = {
        f"core_{node}": {"node_name": f"{node}:8983_solr", "state": state, "leader": "true"}
        for node, state in states.items()
    }
    return to_json(products={"shards": {"shard1": {"replicas": cores}}})


CLICKHOUSE_TABLE_ZNODES = ("metadata", "columns", "log", "blocks", "block_numbers")
CLICKHOUSE_REPLICA_ZNODES = ("host", "log_pointer", "queue", "parts", "columns")

CASES = [
    Case(
        title="Patroni",
        path="/service/orders-db",
        before={
            "/service/orders-db/initialize": (0, b"7"),
            "/service/orders-db/config": (0, b"{}"),
            "/service/orders-db/status": (0, to_json(optime=5_000_000)),
            "/service/orders-db/members/pg1": (A, to_json(role="primary", state="running", timeline=7)),
            "/service/orders-db/members/pg2": (B, to_json(state="running", timeline=7, xlog_location=4_999_000)),
            "/service/orders-db/leader": (A, b"pg1"),
        },
        members=("*pg1 primary, timeline 7", "pg2 replica, 1,000 bytes behind"),
        message="pg1 is the primary.",
        after={"/service/orders-db/leader": (B, b"pg2")},
        message_after="pg2 is the primary.",
    ),
    Case(
        title="Kafka",
        path="/kafka",
        before={
            "/kafka/brokers/ids/1": (A, to_json(host="k1", port=9092)),
            "/kafka/brokers/ids/2": (B, to_json(host=None, endpoints=["SSL://k2:9093"])),
            "/kafka/brokers/topics/t": (0, to_json(partitions={"0": [1, 2], "1": [2], "2": [2]})),
            "/kafka/brokers/topics/t/partitions/0/state": (0, to_json(leader=1, isr=[1, 2])),
            "/kafka/brokers/topics/t/partitions/1/state": (0, to_json(leader=2, isr=[2])),
            "/kafka/brokers/topics/t/partitions/2/state": (0, to_json(leader=2, isr=[2])),
            "/kafka/controller": (A, to_json(brokerid=1)),
            "/kafka/controller_epoch": (0, b"12"),
            "/kafka/cluster/id": (0, b"{}"),
            "/kafka/config/changes": (0, b""),
            "/kafka/consumers/old/ids/c": (C, b"{}"),
        },
        members=("*broker 1 k1:9092, epoch 12", "broker 2 k2:9093"),
        message="Broker 1 is the controller. All 3 partitions are fully replicated.",
        after={
            "/kafka/controller": (B, to_json(brokerid=2)),
            "/kafka/brokers/topics/t/partitions/0/state": (0, to_json(leader=2, isr=[2])),
        },
        message_after="Broker 2 is the controller. 1 partition is under-replicated.",
    ),
    Case(
        title="SolrCloud",
        path="/solr",
        before={
            "/solr/live_nodes/solr-1:8983_solr": (A, b""),
            "/solr/live_nodes/solr-2:8983_solr": (B, b""),
            "/solr/live_nodes/solr-3:8983_solr": (C, b""),
            f"/solr/overseer_elect/election/{A}-solr-1:8983_solr-n_0000000001": (A, b""),
            f"/solr/overseer_elect/election/{B}-solr-2:8983_solr-n_0000000002": (B, b""),
            "/solr/overseer_elect/leader": (A, b"{}"),
            "/solr/collections/products/leaders/shard1/leader": (B, b"{}"),
            f"/solr/collections/products/leader_elect/shard1/election/{A}-core_1-n_0000000001": (A, b""),
            "/solr/collections/products/state.json": (
                0,
                solr_state(dict.fromkeys(("solr-1", "solr-2", "solr-3"), "active")),
            ),
        },
        members=("*solr-1", "solr-2", "solr-3"),
        message="solr-1 is the overseer, solr-2 is on standby. All 3 replicas are active.",
        after={"/solr/overseer_elect/leader": (B, b"{}")},
        message_after="solr-2 is the overseer. 1 replica of collection products is on a node that is not live.",
    ),
    Case(
        title="HBase",
        path="/hbase",
        before={
            "/hbase/master": (A, hbase_master(LONG_HOSTNAME.encode())),
            "/hbase/meta-region-server": (0, hbase_meta(b"rs1")),
            "/hbase/backup-masters/hm2,16000,1797639612040": (B, hbase_master(b"hm2")),
            "/hbase/rs/rs1,16020,1": (C, b""),
            "/hbase/hbaseid": (0, b""),
        },
        members=(f"*{LONG_HOSTNAME}:16000", "hm2:16000 backup master", "rs1:16020 region server, has hbase:meta"),
        message=f"{LONG_HOSTNAME}:16000 is the active master, hm2:16000 is on standby. 1 region server.",
        after={"/hbase/master": (B, hbase_master(b"hm2")), "/hbase/backup-masters/hm2,16000,1797639612040": (-1, b"")},
        message_after="hm2:16000 is the active master. 1 region server.",
    ),
    Case(
        title="HDFS",
        path="/hadoop-ha/ns",
        before={
            "/hadoop-ha/ns/ActiveStandbyElectorLock": (A, protobuf(b"ns", b"nn1", LONG_HOSTNAME.encode(), 80, 81)),
            "/hadoop-ha/ns/ActiveBreadCrumb": (0, protobuf(b"ns", b"nn1", LONG_HOSTNAME.encode(), 80, 81)),
        },
        members=(f"*{LONG_HOSTNAME} nn1",),
        message=f"{LONG_HOSTNAME} is the active NameNode.",
        after={
            "/hadoop-ha/ns/ActiveStandbyElectorLock": (B, protobuf(b"ns", b"nn2", b"h2", 80, 81)),
            "/hadoop-ha/ns/ActiveBreadCrumb": (0, protobuf(b"ns", b"nn2", b"h2", 80, 81)),
        },
        message_after="h2 is the active NameNode.",
    ),
    Case(
        title="YARN",
        path="/yarn-leader-election/c",
        before={
            "/yarn-leader-election/c/ActiveStandbyElectorLock": (A, protobuf(b"c", b"rm1")),
            "/yarn-leader-election/c/ActiveBreadCrumb": (0, protobuf(b"c", b"rm1")),
        },
        members=("*rm1",),
        message="rm1 is the active ResourceManager.",
        after={
            "/yarn-leader-election/c/ActiveStandbyElectorLock": (B, protobuf(b"c", b"rm2")),
            "/yarn-leader-election/c/ActiveBreadCrumb": (0, protobuf(b"c", b"rm2")),
        },
        message_after="rm2 is the active ResourceManager.",
    ),
    Case(
        title="Pulsar",
        path="/loadbalance",
        before={
            "/loadbalance/brokers/b1:8080": (A, b"{}"),
            "/loadbalance/brokers/b2:8080": (B, b"{}"),
            "/loadbalance/leader": (A, to_json(serviceUrl="http://b1:8080")),
        },
        members=("*b1:8080", "b2:8080"),
        message="b1:8080 is the leader.",
        after={"/loadbalance/leader": (B, b"{}")},
        message_after="b2:8080 is the leader.",
    ),
    Case(
        title="Pinot",
        path="/pinot",
        before={
            "/pinot/PROPERTYSTORE/CONFIGS/TABLE/t_OFFLINE": (0, b"{}"),
            "/pinot/IDEALSTATES/t_OFFLINE": (0, to_json(mapFields={"s1": {"Server_1": "ONLINE"}, "s2": {}, "s3": {}})),
            "/pinot/EXTERNALVIEW/t_OFFLINE": (0, to_json(mapFields={"s1": {"Server_1": "ONLINE"}})),
            "/pinot/LIVEINSTANCES/Server_1": (C, b"{}"),
            "/pinot/INSTANCES/Server_1": (0, b""),
            "/pinot/CONFIGS/PARTICIPANT/Server_1": (0, b"{}"),
            "/pinot/CONTROLLER/LEADER": (A, to_json(id="Controller_1")),
        },
        members=("Server_1", "*Controller_1"),
        message="Controller_1 is the controller.",
        after={
            "/pinot/CONTROLLER/LEADER": (B, to_json(id="Controller_2")),
            "/pinot/EXTERNALVIEW/t_OFFLINE": (0, to_json(mapFields={"s1": {"Server_1": "ERROR"}})),
        },
        message_after="Controller_2 is the controller. 1 segment is unavailable.",
    ),
    Case(
        title="Helix",
        path="/helix",
        before={
            "/helix/LIVEINSTANCES/node_1": (A, b"{}"),
            "/helix/LIVEINSTANCES/node_2": (B, b"{}"),
            **{
                f"/helix/{parent}/node_{n}": (0, b"") for parent in ("INSTANCES", "CONFIGS/PARTICIPANT") for n in (1, 2)
            },
            "/helix/CONTROLLER/LEADER": (A, b"{}"),
        },
        members=("*node_1", "node_2"),
        message="node_1 is the controller.",
        after={"/helix/CONTROLLER/LEADER": (B, b"{}")},
        message_after="node_2 is the controller.",
    ),
    Case(
        title="Mesos",
        path="/mesos",
        before={f"/mesos/json.info_000000000{n}": (s, to_json(hostname=f"m{n}")) for n, s in ((1, A), (2, B))},
        members=("*m1", "m2"),
        message="m1 is the leading master, m2 is next in line.",
        after={},
        message_after="m2 is the leading master.",
    ),
    Case(
        title="Zooscope",
        path="/zooscope",
        before={
            "/zooscope/zooscope-0000000001": (A, b"host-1"),
            "/zooscope/zooscope-0000000002": (B, b"host-2"),
        },
        members=("*host-1", "host-2"),
        message="host-1 is the alert sender, host-2 is next in line.",
        after={},
        message_after="host-2 is the alert sender.",
    ),
    Case(
        title="BookKeeper auditor",
        path="/ledgers/underreplication/auditorelection",
        before={
            f"/ledgers/underreplication/auditorelection/V_000000000{n}": (s, b'bookieId: "b%d:3181"' % n)
            for n, s in ((1, A), (2, B))
        },
        members=("*b1:3181", "b2:3181"),
        message="b1:3181 is the auditor, b2:3181 is next in line.",
        after={},
        message_after="b2:3181 is the auditor.",
    ),
    Case(
        title="BookKeeper",
        path="/ledgers",
        before={
            "/ledgers/LAYOUT": (0, b"2"),
            "/ledgers/available/b1:3181": (A, b""),
            "/ledgers/available/readonly/b2:3181": (B, b""),
            "/ledgers/cookies/b1:3181": (0, b""),
            "/ledgers/cookies/b2:3181": (0, b""),
        },
        members=("b1:3181", "b2:3181 read-only"),
        message="2 members. b2:3181 is read-only.",
        after={"/ledgers/underreplication/ledgers/0000/0000/0000/0007/urL0000000007": (0, b"")},
        message_after="1 member. No bookie accepts writes. b2:3181 is read-only. b1:3181 is unavailable. "
        "1 ledger is under-replicated.",
    ),
    Case(
        title="ClickHouse",
        path="/clickhouse",
        before={
            f"/clickhouse/tables/{table}/01/replicas/ch-{n}/{child}": (owner, b"id")
            for table in ("hits", "visits")
            for n, s in ((1, A), (2, B))
            for child, owner in {**dict.fromkeys(CLICKHOUSE_REPLICA_ZNODES, 0), "is_active": s}.items()
        }
        | {
            f"/clickhouse/tables/{table}/01/{child}": (0, b"")
            for table in ("hits", "visits")
            for child in CLICKHOUSE_TABLE_ZNODES
        },
        members=("ch-1", "ch-2"),
        message="Found 2 tables with 4 active replicas.",
        after={},
        message_after="Found 2 tables with 2 active replicas. 2 replicas of ch-1 are not active.",
    ),
    Case(
        title="HiveServer2",
        path="/hiveserver2",
        before={
            f"/hiveserver2/serverUri=h{n}:10000;version=3;sequence=000000000{n}": (s, b"x=y")
            for n, s in ((1, A), (2, B))
        },
        members=("h1:10000", "h2:10000"),
        message="2 members.",
        after={},
        message_after="1 member.",
    ),
    Case(
        title="Kyuubi",
        path="/gateway",
        before={
            f"/gateway/serverUri=h{n}:10009;version=1.9.0;sequence=000000000{n}": (s, b"h%d:10009" % n)
            for n, s in ((1, A), (2, B))
        },
        members=("h1:10009", "h2:10009"),
        message="2 members.",
        after={},
        message_after="1 member.",
    ),
    Case(
        title="Dubbo",
        path="/dubbo",
        before={
            f"/dubbo/org.{name}/providers/dubbo%3A%2F%2Fh{n}%3A20880%2Forg.{name}%3Ftimestamp%3D1797639612040": (
                s,
                b"h",
            )
            for name in ("Cart", "Shop")
            for n, s in ((1, A), (2, B))
        }
        | {
            f"/dubbo/org.Shop/consumers/consumer%3A%2F%2Fh{n}%2Forg.Shop%3Ftimestamp%3D1797639612041": (s, b"h")
            for n, s in ((2, B), (3, C))
        },
        members=("h1:20880", "h2:20880", "h3"),
        message="4 ephemeral providers on 2 hosts.",
        after={},
        message_after="2 ephemeral providers on 1 host.",
    ),
    Case(
        title="DolphinScheduler",
        path="/dolphinscheduler",
        before={
            "/dolphinscheduler/nodes/master/m1:5678": (A, b"{}"),
            "/dolphinscheduler/nodes/worker/w1:1234": (B, b"{}"),
        },
        members=("m1:5678 master", "w1:1234 worker"),
        message="1 master, 1 worker.",
        after={},
        message_after="0 masters, 1 worker. There is no master.",
    ),
    Case(
        title="Druid",
        path="/druid",
        before={
            f"/druid/coordinator/_COORDINATOR/{latch(1)}": (A, b"http://h1:8081"),
            f"/druid/coordinator/_COORDINATOR/{latch(2)}": (B, b"http://h2:8081"),
            f"/druid/overlord/_OVERLORD/{latch(1)}": (B, b"http://h2:8081"),
            "/druid/internal-discovery/COORDINATOR/h1:8081": (A, b"{}"),
            "/druid/internal-discovery/COORDINATOR/h2:8081": (B, b"{}"),
            "/druid/internal-discovery/OVERLORD/h2:8081": (B, b"{}"),
            "/druid/internal-discovery/BROKER/h3:8082": (C, b"{}"),
        },
        members=("h3:8082 broker", "*h1:8081 coordinator", "h2:8081 coordinator, leading overlord"),
        message="h1:8081 is the leading coordinator, h2:8081 is on standby.",
        after={},
        message_after="h2:8081 is the leading coordinator.",
    ),
    Case(
        title="Flink",
        path="/flink/prod",
        before={
            f"/flink/prod/leader/latch/{latch(1)}": (A, b""),
            f"/flink/prod/leader/latch/{latch(2)}": (B, b""),
            "/flink/prod/leader/rest_server/connection_info": (A, java_utf("http://jm1:8081")),
            "/flink/prod/execution-plans/1f": (0, b""),
            **{f"/flink/prod/leader/{name}/connection_info": (A, b"") for name in ("dispatcher", "resource_manager")},
        },
        members=("*jm1:8081", ""),
        message=f"jm1:8081 is the leading JobManager, session {format_hex(B)} is next in line. 1 job.",
        after={"/flink/prod/leader/rest_server/connection_info": (B, java_utf("http://jm2:8081"))},
        message_after="jm2:8081 is the leading JobManager. 1 job.",
    ),
    Case(
        title="Spark",
        path="/spark",
        before={
            f"/spark/leader_election/{latch(1)}": (A, b""),
            f"/spark/leader_election/{latch(2)}": (B, b""),
            "/spark/master_status/worker_worker-20261223101112-10.0.0.7-7078": (0, b""),
        },
        members=("*", ""),
        message=f"Session {format_hex(A)} is the leading master, session {format_hex(B)} is next in line. 1 worker.",
        after={},
        message_after=f"Session {format_hex(B)} is the leading master. 1 worker.",
    ),
    Case(
        title="NiFi",
        path="/nifi",
        before={
            f"/nifi/leaders/Cluster Coordinator/{latch(1, 'lock')}": (A, b"n1:8443"),
            f"/nifi/leaders/Cluster Coordinator/{latch(2, 'lock')}": (B, b"n2:8443"),
            f"/nifi/leaders/Primary Node/{latch(1, 'lock')}": (B, b"n2:8443"),
            f"/nifi/leaders/Primary Node/{latch(2, 'lock')}": (A, b"n1:8443"),
        },
        members=("*n1:8443", "n2:8443 primary node"),
        message="n1:8443 is the cluster coordinator.",
        after={},
        message_after="n2:8443 is the cluster coordinator.",
    ),
    Case(
        title="Storm",
        path="/storm",
        before={
            f"/storm/leader-lock/{latch(1)}": (A, b"n1:6627"),
            f"/storm/leader-lock/{latch(2)}": (B, b"n2:6627"),
            "/storm/nimbuses/n1:6627": (A, b""),
            "/storm/nimbuses/n2:6627": (B, b""),
            f"/storm/supervisors/{UUID}": (C, supervisor("s1")),
            "/storm/storms/words-1-1797639612": (0, b""),
        },
        members=("*n1:6627", "n2:6627", "s1 supervisor"),
        message="n1:6627 is the leading Nimbus, n2:6627 is on standby. 1 supervisor, 1 topology.",
        after={},
        message_after="n2:6627 is the leading Nimbus. 1 supervisor, 1 topology.",
    ),
]


DUBBO_URL = "dubbo%3A%2F%2Fh{0}%3A20880%2Forg.Shop%3Ftimestamp%3D179763961204{0}"


def make_state(leader: str, shard_state: str = "active", **options: object) -> bytes:
    """Return the state.json of a Solr collection whose one shard has active replicas on nodes "a" and "b"."""
    replicas = {
        f"core_{node}": {"node_name": f"{node}:8983_solr", "state": "active", "leader": str(node == leader).lower()}
        for node in "ab"
    }
    return to_json(products={"shards": {"shard1": {"state": shard_state, "replicas": replicas}}, **options})
