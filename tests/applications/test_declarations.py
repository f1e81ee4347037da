"""Each system that is declared, as it lays out its znodes, before and after a failover."""

from __future__ import annotations

import gzip
import json
import sys
import time
from collections.abc import Callable, Mapping
from importlib.metadata import EntryPoint
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple
from urllib.parse import quote

import msgspec
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from tests.applications.test_detector import build, find, grow, grown
from zkbridge.applications import registry as known
from zkbridge.applications.declarations import ApplicationStatus, Declaration, ZnodeView
from zkbridge.applications.detector import EMPTY_RETENTION_MS, MAX_COUNTED_PER_REFRESH, ApplicationDetector
from zkbridge.mirror.tree import Tree
from zkbridge.model.observations import format_hex
from zkbridge.model.znode import Znode
from zkbridge.protocol.groups import Group
from zkbridge.protocol.znodes import Change

A, B, C = 0x100000000000001, 0x100000000000002, 0x100000000000003

Layout = Mapping[str, tuple[int, bytes]]
"""Path to the session that holds it, 0 for none, and its data."""


class Case(NamedTuple):
    title: str
    path: str
    before: Layout
    members: tuple[str, ...]
    """With a star before who leads."""
    says: str
    after: Layout
    """What the next leader makes or deletes (session -1), after the session of the first one ended."""
    then: str
    """What is said after that."""


def json_of(**said: object) -> bytes:
    return json.dumps(said).encode()


def message(*fields: bytes | int) -> bytes:
    """A protobuf message; its fields are numbered from 1."""
    found = b""
    for number, field in enumerate(fields, 1):
        text = field if isinstance(field, bytes) else b""
        found += bytes([number << 3 | 2, len(text)]) + text if text else bytes([number << 3, int(field)])
    return found


def master(host: bytes) -> bytes:
    return b"\xff\0\0\0\x14master:16000ABCDEFGHPBUF" + message(message(host, 16, 1), 0, 17)


LONG = "ip-10-0-0-12.eu-central-1.compute.internal.example"
"""Longer than 48 letters, so that the byte for its length is a digit or a letter too."""

UUID = "c9c0fe03-1e4d-4f2b-9d3c-0a3b5f1d2e4f"


def latch(number: int, what: str = "latch") -> str:
    return f"_c_{UUID}-{what}-{number:010d}"


def java(text: str) -> bytes:
    """As an ObjectOutputStream begins."""
    written = len(text).to_bytes(2) + text.encode()
    return b"\xac\xed\0\5w" + bytes([len(written)]) + written + b"sr\0\x0ejava.util.UUID"


def supervisor(host: str) -> bytes:
    return gzip.compress(b"\x0a\0\x01" + bytes(8) + b"\x0b\0\x02" + len(host).to_bytes(4) + host.encode() + b"\0")


def replicas(states: Mapping[str, str]) -> bytes:
    """Return a state.json with one shard. Every replica claims to lead it, so any active one will do."""
    found = {
        f"core_{node}": {"node_name": f"{node}:8983_solr", "state": state, "leader": "true"}
        for node, state in states.items()
    }
    return json_of(products={"shards": {"shard1": {"replicas": found}}})


CASES = [
    Case(
        "Patroni",
        "/service/orders-db",
        {
            "/service/orders-db/initialize": (0, b"7"),
            "/service/orders-db/status": (0, json_of(optime=5_000_000)),
            "/service/orders-db/members/pg1": (A, json_of(role="primary", state="running", timeline=7)),
            "/service/orders-db/members/pg2": (B, json_of(state="running", timeline=7, xlog_location=4_999_000)),
            "/service/orders-db/leader": (A, b"pg1"),
        },
        ("*pg1 primary, timeline 7", "pg2 replica, 1,000 bytes behind"),
        "pg1 is the primary.",
        {"/service/orders-db/leader": (B, b"pg2")},
        "pg2 is the primary.",
    ),
    Case(
        "Kafka",
        "/kafka",
        {
            "/kafka/brokers/ids/1": (A, json_of(host="k1", port=9092)),
            "/kafka/brokers/ids/2": (B, json_of(host=None, endpoints=["SSL://k2:9093"])),
            "/kafka/brokers/topics/t": (0, json_of(partitions={"0": [1, 2], "1": [2], "2": [2]})),
            "/kafka/brokers/topics/t/partitions/0/state": (0, json_of(leader=1, isr=[1, 2])),
            "/kafka/brokers/topics/t/partitions/1/state": (0, json_of(leader=2, isr=[2])),
            "/kafka/brokers/topics/t/partitions/2/state": (0, json_of(leader=2, isr=[2])),
            "/kafka/controller": (A, json_of(brokerid=1)),
            "/kafka/controller_epoch": (0, b"12"),
            "/kafka/consumers/old/ids/c": (C, b"{}"),
        },
        ("*broker 1 k1:9092, epoch 12", "broker 2 k2:9093"),
        "Broker 1 is the controller. All 3 partitions are fully replicated.",
        {
            "/kafka/controller": (B, json_of(brokerid=2)),
            "/kafka/brokers/topics/t/partitions/0/state": (0, json_of(leader=2, isr=[2])),
        },
        "Broker 2 is the controller. 1 partition is under-replicated.",
    ),
    Case(
        "SolrCloud",
        "/solr",
        {
            "/solr/live_nodes/solr-1:8983_solr": (A, b""),
            "/solr/live_nodes/solr-2:8983_solr": (B, b""),
            "/solr/live_nodes/solr-3:8983_solr": (C, b""),
            f"/solr/overseer_elect/election/{A}-solr-1:8983_solr-n_0000000001": (A, b""),
            f"/solr/overseer_elect/election/{B}-solr-2:8983_solr-n_0000000002": (B, b""),
            "/solr/overseer_elect/leader": (A, b"{}"),
            f"/solr/collections/products/leader_elect/shard1/election/{A}-core_1-n_0000000001": (A, b""),
            "/solr/collections/products/state.json": (
                0,
                replicas(dict.fromkeys(("solr-1", "solr-2", "solr-3"), "active")),
            ),
        },
        ("*solr-1", "solr-2", "solr-3"),
        "solr-1 is the overseer, solr-2 is on standby. All 3 replicas are active.",
        {"/solr/overseer_elect/leader": (B, b"{}")},
        "solr-2 is the overseer. 1 replica is on a node that is not live.",
    ),
    Case(
        "HBase",
        "/hbase",
        {
            "/hbase/master": (A, master(LONG.encode())),
            "/hbase/meta-region-server": (0, master(b"rs1")),
            "/hbase/backup-masters/hm2,16000,1797639612040": (B, master(b"hm2")),
            "/hbase/rs/rs1,16020,1797639612041": (C, b""),
        },
        (f"*{LONG}", "hm2", "rs1 region server, has hbase:meta"),
        f"{LONG} is the active master, hm2 is on standby. 1 region server.",
        {"/hbase/master": (B, master(b"hm2")), "/hbase/backup-masters/hm2,16000,1797639612040": (-1, b"")},
        "hm2 is the active master. 1 region server.",
    ),
    Case(
        "HDFS",
        "/hadoop-ha/ns",
        {
            "/hadoop-ha/ns/ActiveStandbyElectorLock": (A, message(b"ns", b"nn1", LONG.encode(), 80, 81)),
            "/hadoop-ha/ns/ActiveBreadCrumb": (0, message(b"ns", b"nn1", LONG.encode(), 80, 81)),
        },
        (f"*{LONG} nn1",),
        f"{LONG} is the active NameNode.",
        {"/hadoop-ha/ns/ActiveStandbyElectorLock": (B, message(b"ns", b"nn2", b"h2", 80, 81))},
        f"h2 is the active NameNode. {LONG}, which was previously active, has not been fenced yet.",
    ),
    Case(
        "YARN",
        "/yarn-leader-election/c",
        {
            "/yarn-leader-election/c/ActiveStandbyElectorLock": (A, message(b"c", b"rm1")),
            "/yarn-leader-election/c/ActiveBreadCrumb": (0, message(b"c", b"rm1")),
        },
        ("*rm1",),
        "rm1 is the active ResourceManager.",
        {
            "/yarn-leader-election/c/ActiveStandbyElectorLock": (B, message(b"c", b"rm2")),
            "/yarn-leader-election/c/ActiveBreadCrumb": (0, message(b"c", b"rm2")),
        },
        "rm2 is the active ResourceManager.",
    ),
    Case(
        "Pulsar",
        "/loadbalance",
        {
            "/loadbalance/brokers/b1:8080": (A, b"{}"),
            "/loadbalance/brokers/b2:8080": (B, b"{}"),
            "/loadbalance/leader": (A, json_of(serviceUrl="http://b1:8080")),
        },
        ("*b1:8080", "b2:8080"),
        "b1:8080 is the leader.",
        {"/loadbalance/leader": (B, b"{}")},
        "b2:8080 is the leader.",
    ),
    Case(
        "Pinot",
        "/pinot",
        {
            "/pinot/PROPERTYSTORE/CONFIGS/TABLE/t_OFFLINE": (0, b"{}"),
            "/pinot/IDEALSTATES/t_OFFLINE": (0, json_of(mapFields={"s1": {"Server_1": "ONLINE"}, "s2": {}, "s3": {}})),
            "/pinot/EXTERNALVIEW/t_OFFLINE": (0, json_of(mapFields={"s1": {"Server_1": "ONLINE"}})),
            "/pinot/LIVEINSTANCES/Server_1": (C, b"{}"),
            "/pinot/CONTROLLER/LEADER": (A, json_of(id="Controller_1")),
        },
        ("Server_1", "*Controller_1"),
        "Controller_1 is the controller. All 3 segments match the ideal state.",
        {
            "/pinot/CONTROLLER/LEADER": (B, json_of(id="Controller_2")),
            "/pinot/EXTERNALVIEW/t_OFFLINE": (0, json_of(mapFields={"s1": {"Server_1": "ERROR"}})),
        },
        "Controller_2 is the controller. 1 segment differs from the ideal state.",
    ),
    Case(
        "Helix",
        "/helix",
        {
            "/helix/LIVEINSTANCES/node_1": (A, b"{}"),
            "/helix/LIVEINSTANCES/node_2": (B, b"{}"),
            "/helix/CONTROLLER/LEADER": (A, b"{}"),
        },
        ("*node_1", "node_2"),
        "node_1 is the controller.",
        {"/helix/CONTROLLER/LEADER": (B, b"{}")},
        "node_2 is the controller.",
    ),
    Case(
        "Mesos",
        "/mesos",
        {f"/mesos/json.info_000000000{n}": (s, json_of(hostname=f"m{n}")) for n, s in ((1, A), (2, B))},
        ("*m1", "m2"),
        "m1 is the leading master, m2 is next in line.",
        {},
        "m2 is the leading master.",
    ),
    Case(
        "Zooscope",
        "/zooscope",
        {
            "/zooscope/zooscope-0000000001": (A, b"host-1"),
            "/zooscope/zooscope-0000000002": (B, b"host-2"),
            "/zooscope/alerts": (0, b"{}"),
        },
        ("*host-1", "host-2"),
        "host-1 is the alert sender, host-2 is next in line.",
        {},
        "host-2 is the alert sender.",
    ),
    Case(
        "BookKeeper auditor",
        "/ledgers/underreplication/auditorelection",
        {
            f"/ledgers/underreplication/auditorelection/V_000000000{n}": (s, b'bookieId: "b%d:3181"' % n)
            for n, s in ((1, A), (2, B))
        },
        ("*b1:3181", "b2:3181"),
        "b1:3181 is the auditor, b2:3181 is next in line.",
        {},
        "b2:3181 is the auditor.",
    ),
    Case(
        "BookKeeper",
        "/ledgers",
        {
            "/ledgers/LAYOUT": (0, b"2"),
            "/ledgers/available/b1:3181": (A, b""),
            "/ledgers/available/readonly/b2:3181": (B, b""),
            "/ledgers/cookies/b1:3181": (0, b""),
            "/ledgers/cookies/b2:3181": (0, b""),
        },
        ("b1:3181", "b2:3181 read-only"),
        "2 members. b2:3181 is read-only.",
        {"/ledgers/underreplication/ledgers/0000/0000/0000/0007/urL0000000007": (0, b"")},
        "1 member. b2:3181 is read-only. b1:3181 is unavailable. 1 ledger is under-replicated.",
    ),
    Case(
        "ClickHouse",
        "/clickhouse",
        {
            f"/clickhouse/tables/{table}/01/replicas/ch-{n}/is_active": (s, b"id")
            for table in ("hits", "visits")
            for n, s in ((1, A), (2, B))
        },
        ("ch-1", "ch-2"),
        "2 tables, all 4 replicas active.",
        {},
        "2 tables. 2 replicas of ch-1 are not active.",
    ),
    Case(
        "HiveServer2",
        "/hiveserver2",
        {
            f"/hiveserver2/serverUri=h{n}:10000;version=3;sequence=000000000{n}": (s, b"x=y")
            for n, s in ((1, A), (2, B))
        },
        ("h1:10000", "h2:10000"),
        "2 members.",
        {},
        "1 member.",
    ),
    Case(
        "Kyuubi",
        "/gateway",
        {
            f"/gateway/serverUri=h{n}:10009;version=1.9.0;sequence=000000000{n}": (s, b"h%d:10009" % n)
            for n, s in ((1, A), (2, B))
        },
        ("h1:10009", "h2:10009"),
        "2 members.",
        {},
        "1 member.",
    ),
    Case(
        "Dubbo",
        "/dubbo",
        {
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
        ("h1:20880", "h2:20880", "h3"),
        "4 providers on 2 hosts.",
        {},
        "2 providers on 1 host.",
    ),
    Case(
        "DolphinScheduler",
        "/dolphinscheduler",
        {
            "/dolphinscheduler/nodes/master/m1:5678": (A, b"{}"),
            "/dolphinscheduler/nodes/worker/w1:1234": (B, b"{}"),
        },
        ("m1:5678 master", "w1:1234 worker"),
        "1 master, 1 worker.",
        {},
        "0 masters, 1 worker. There is no master.",
    ),
    Case(
        "Druid",
        "/druid",
        {
            f"/druid/coordinator/_COORDINATOR/{latch(1)}": (A, b"http://h1:8081"),
            f"/druid/coordinator/_COORDINATOR/{latch(2)}": (B, b"http://h2:8081"),
            f"/druid/overlord/_OVERLORD/{latch(1)}": (B, b"http://h2:8081"),
            "/druid/internal-discovery/COORDINATOR/h1:8081": (A, b"{}"),
            "/druid/internal-discovery/COORDINATOR/h2:8081": (B, b"{}"),
            "/druid/internal-discovery/OVERLORD/h2:8081": (B, b"{}"),
            "/druid/internal-discovery/BROKER/h3:8082": (C, b"{}"),
        },
        ("h3:8082 broker", "*h1:8081 coordinator", "h2:8081 coordinator, leading overlord"),
        "h1:8081 is the leading coordinator, h2:8081 is on standby.",
        {},
        "h2:8081 is the leading coordinator.",
    ),
    Case(
        "Flink",
        "/flink/prod",
        {
            f"/flink/prod/leader/latch/{latch(1)}": (A, b""),
            f"/flink/prod/leader/latch/{latch(2)}": (B, b""),
            "/flink/prod/leader/rest_server/connection_info": (A, java("http://jm1:8081")),
            "/flink/prod/execution-plans/1f": (0, b""),
        },
        ("*jm1:8081", ""),
        f"jm1:8081 is the leading JobManager, session {format_hex(B)} is next in line. 1 job.",
        {"/flink/prod/leader/rest_server/connection_info": (B, java("http://jm2:8081"))},
        "jm2:8081 is the leading JobManager. 1 job.",
    ),
    Case(
        "Spark",
        "/spark",
        {
            f"/spark/leader_election/{latch(1)}": (A, b""),
            f"/spark/leader_election/{latch(2)}": (B, b""),
            "/spark/master_status/worker_worker-20261223101112-10.0.0.7-7078": (0, b""),
        },
        ("*", ""),
        f"Session {format_hex(A)} is the leading master, session {format_hex(B)} is next in line. 1 worker.",
        {},
        f"Session {format_hex(B)} is the leading master. 1 worker.",
    ),
    Case(
        "NiFi",
        "/nifi",
        {
            f"/nifi/leaders/Cluster Coordinator/{latch(1, 'lock')}": (A, b"n1:8443"),
            f"/nifi/leaders/Cluster Coordinator/{latch(2, 'lock')}": (B, b"n2:8443"),
            f"/nifi/leaders/Primary Node/{latch(1, 'lock')}": (B, b"n2:8443"),
            f"/nifi/leaders/Primary Node/{latch(2, 'lock')}": (A, b"n1:8443"),
        },
        ("*n1:8443", "n2:8443 primary node"),
        "n1:8443 is the cluster coordinator.",
        {},
        "n2:8443 is the cluster coordinator.",
    ),
    Case(
        "Storm",
        "/storm",
        {
            f"/storm/leader-lock/{latch(1)}": (A, b"n1:6627"),
            f"/storm/leader-lock/{latch(2)}": (B, b"n2:6627"),
            "/storm/nimbuses/n1:6627": (A, b""),
            f"/storm/supervisors/{UUID}": (C, supervisor("s1")),
            "/storm/storms/words-1-1797639612": (0, b""),
        },
        ("*n1:6627", "n2:6627", "s1 supervisor"),
        "n1:6627 is the leading Nimbus, n2:6627 is on standby. 1 supervisor, 1 topology.",
        {},
        "n2:6627 is the leading Nimbus. 1 supervisor, 1 topology.",
    ),
]


def told(group: Group | None) -> tuple[str, ...]:
    """Names and notes of the members, with a star before who leads."""
    assert group is not None
    return tuple(f"{'*' * (one.path == group.leader)}{one.label} {one.note}".strip() for one in group.members)


def lay(case: Case) -> Tree:
    return build(*((path, owner, data) for path, (owner, data) in case.before.items()))


def above(path: str) -> list[str]:
    """Its parents, the highest first."""
    names = path.split("/")[1:-1]
    return ["/" + "/".join(names[: n + 1]) for n in range(len(names))]


def fail_over(tree: Tree, case: Case) -> list[Change]:
    """The first one's session ends, and before that is looked at the next one has taken over."""
    changes: dict[str, Znode | None] = dict.fromkeys(tree.owners[A])
    tree.apply(changes)
    for path, (owner, data) in case.after.items():
        changes[path] = None if owner < 0 else Znode(owner=owner, data=data, data_length=len(data))
        grow(tree, path, Znode())
        tree.apply({path: changes[path]})
    return [Change(1, 0.0, "created" if znode else "deleted", path) for path, znode in changes.items()]


@pytest.mark.parametrize("case", CASES, ids=[case.title for case in CASES])
def test_who_takes_part_who_leads_and_what_is_said_of_it(case: Case) -> None:
    tree = lay(case)
    finder = find(tree)
    group = finder.get(case.path)
    assert [(one.path, one.layout) for one in finder.groups()] == [(case.path, case.title)], "it has its whole subtree"
    assert group is not None
    assert (told(group), group.message) == (case.members, case.says)
    finder.on_changes(fail_over(tree, case))
    finder.refresh(1.0)
    group = finder.get(case.path)
    assert group is not None and group.message == case.then
    assert format_hex(A) not in {one.session for one in group.members}
    if group.kind == "election":
        leader = next(one for one in group.members if one.path == group.leader)
        assert leader.session == group.leader_session == format_hex(B)
    assert group == find(tree).get(case.path), "a restart changes nothing"


RS, URL = "rs{0},16020,179763961204{0}", "dubbo%3A%2F%2Fh{0}%3A20880%2Forg.Shop%3Ftimestamp%3D179763961204{0}"

ONCE_WRONG: dict[str, tuple[Layout, dict[str, tuple[str, ...]]]] = {
    "region servers are no queue, though their names end in digits": (
        {f"/h/rs/{RS.format(n)}": (n, b"") for n in (1, 2)} | {"/h/backup-masters": (0, b"")},
        {"/h": ("rs1 region server", "rs2 region server")},
    ),
    "providers of Dubbo are no queue": (
        {f"/dubbo/org.Shop/providers/{URL.format(n)}": (n, b"") for n in (1, 2)},
        {"/dubbo": ("h1:20880", "h2:20880")},
    ),
    "servers of Hive elect nobody, though they have numbers": (
        {f"/hs2/serverUri=h:1000{n};version=3;sequence=000000000{n}": (n, b"a=b") for n in (1, 2)},
        {"/hs2": ("h:10001", "h:10002")},
    ),
    "a queue of kazoo is no election": (
        {f"/q/taken/entry-100-000000000{n}": (n, b"") for n in (1, 2)},
        {"/q/taken": ("entry-100-0000000001", "entry-100-0000000002")},
    ),
    "what ClickHouse locks for a moment is no election": (
        {f"/t/temp/abandonable_lock-000000000{n}": (n, b"") for n in (1, 2)},
        {"/t/temp": ("abandonable_lock-0000000001", "abandonable_lock-0000000002")},
    ),
    "all who have a lease of a semaphore hold it": (
        {f"/s/leases/{latch(n, 'lease')}": (n, b"h%d" % n) for n in (1, 2, 3)},
        {"/s": ("h1", "h2", "h3")},
    ),
    "nobody leads at a double barrier": (
        {f"/b/{n}{'0123456789abcdef' * 2}"[:35]: (n, b"p%d" % n) for n in (1, 2)},
        {"/b": ("p1", "p2")},
    ),
    "a lease that is no ephemeral makes no group": ({"/lease/lease_holder": (0, json_of(holder="w"))}, {}),
    "brokers are called by their ids, not by their JSON": (
        {"/brokers/ids/1": (A, json_of(host="k1", port=9092)), "/controller": (A, json_of(brokerid=1))},
        {"/": ("*broker 1 k1:9092",)},
    ),
    "nodes of Solr are called by their hosts": (
        {"/solr/live_nodes/10.0.0.11:8983_solr": (A, b""), "/solr/overseer_elect/leader": (A, b"{}")},
        {"/solr": ("*10.0.0.11",)},
    ),
}
"""Layouts of which the page once told something else. See below for those that depend on what came when."""


@pytest.mark.parametrize("known", ONCE_WRONG)
def test_what_was_told_wrongly_once(known: str) -> None:
    layout, groups = ONCE_WRONG[known]
    tree = build(*((path, owner, data) for path, (owner, data) in layout.items()))
    assert {group.path: told(group) for group in find(tree).groups()} == groups


def test_all_systems_run_side_by_side() -> None:
    """Kafka and Solr both in the root, where they are unless they are told otherwise."""
    homes = {"Kafka": "/", "SolrCloud": "/live_nodes"}
    tree, said = build(), {}
    for case in CASES:
        top = case.path if case.title in homes else ""
        for path, (owner, data) in case.before.items():
            grow(tree, path.removeprefix(top), Znode(owner=owner, data=data, data_length=len(data)))
        said[homes.get(case.title, case.path)] = case.title, case.says
    assert {group.path: (group.layout, group.message) for group in find(tree).groups()} == said


STRAYS = {
    "/mine/providers/x%3A%2F%2Fy": C,
    "/service/master_status": 0,
    "/service/leader-lock": 0,
    "/service/nodes/master": 0,
    "/c_0000000001": C,
    "/master_status": 0,
}


@pytest.mark.parametrize("stray", STRAYS)
def test_a_strangers_znode_hides_no_system(stray: str) -> None:
    """Neither those below it, nor one that has its znodes in the root, where anybody may create some."""
    held = {"/controller": A, "/brokers/ids/1": A, "/service/db/leader": B, "/service/db/members/b": B}
    stays = ("/controller_epoch", "/brokers/topics", "/service/db/initialize")
    tree = build(*((path, owner, b"{}") for path, owner in held.items()), persistent=stays)
    known = find(tree)
    before = {path: known.get(path) for path in ("/", "/service/db")}
    assert None not in before.values()
    known.on_changes([grown(tree, stray, STRAYS[stray])])
    known.refresh(0.0)
    assert {path: known.get(path) for path in before} == before == {path: find(tree).get(path) for path in before}


@pytest.mark.parametrize("stray", [stray for stray, owner in STRAYS.items() if not owner])
def test_one_znode_that_anybody_may_have_is_no_system(stray: str) -> None:
    """Each of them was a system that was broken."""
    assert not [*find(build(persistent=(stray,))).groups()]


def test_consumers_without_a_provider_need_attention() -> None:
    consumer = "/dubbo/org.{0}/consumers/consumer%3A%2F%2Fh1%2Forg.{0}%3Ftimestamp%3D1797639612041"
    tree = build((consumer.format("Shop"), A, b""), (consumer.format("Cart"), A, b""))
    assert find(tree).main_group() == "/dubbo"
    group = find(tree).get("/dubbo")
    assert group is not None and (group.state, group.problems) == (
        "attention",
        ["2 interfaces have consumers, but no provider."],
    )
    grow(tree, "/dubbo/mapping/org.Cart", Znode(data=b"shop", data_length=4))
    group = find(tree).get("/dubbo")
    assert group is not None and group.problems == ["org.Shop has consumers, but no provider."]


def test_a_system_that_left_nothing_is_gone_at_once() -> None:
    tree = build(persistent=("/service/master_status/app_1",))
    known = find(tree)
    assert known.get("/service") is not None
    tree.apply({"/service/master_status": None})
    known.on_changes([Change(1, 0.0, "deleted", f"/service/{one}") for one in ("master_status/app_1", "master_status")])
    known.refresh(0.0)
    assert known.get("/service") is None


def test_a_system_is_recognised_by_the_first_znode_that_it_counts() -> None:
    tree = build(persistent=("/ch/tables/a/b/replicas",))
    known = find(tree)
    assert known.get("/ch") is None
    known.on_changes([grown(tree, "/ch/tables/a/b/replicas/y", 0)])
    known.refresh(0.0)
    assert known.get("/ch") == find(tree).get("/ch") is not None


def test_an_ephemeral_is_no_sign_of_what_stays_however_it_is_found() -> None:
    tree = build(persistent=("/service",))
    known = find(tree)
    known.on_changes([grown(tree, "/service/master_status", C)])
    known.refresh(0.0)
    assert [*known.groups()] == [*find(tree).groups()] == []


def test_the_leader_of_patroni_may_come_after_the_members() -> None:
    tree = build(("/svc/db/members/a", A, b"{}"), ("/svc/db/members/b", B, b"{}"), persistent=("/svc/db/initialize",))
    finder = find(tree)
    group = finder.get("/svc/db")
    assert group is not None and (group.leader, group.message, group.state) == ("", "There is no primary.", "broken")
    finder.on_changes([grown(tree, "/svc/db/leader", A)])
    finder.refresh(0.0)
    group = finder.get("/svc/db")
    assert group is not None and group.message == "a is the primary."


def test_a_system_that_is_down_is_told_after_a_restart_too() -> None:
    """All of its sessions are gone. What they left tells what it is, and that somebody must lead it."""
    for case in CASES:
        tree = lay(case)
        system = next(one for one in known.DECLARATIONS if one.title == case.title)
        for session in list(tree.owners):
            tree.apply(dict.fromkeys(tree.owners[session]))
        group = find(tree).get(case.path)
        assert (group is not None) == bool(system.anchors), case.title
        if group is not None:
            assert group.state == "broken", case.title


JSON = st.recursive(st.none() | st.integers() | st.text(), lambda one: st.lists(one) | st.dictionaries(st.text(), one))
SAID = st.fixed_dictionaries(dict.fromkeys(("host", "endpoints", "hostname", "id", "name", "address", "port"), JSON))


def nested(levels: int) -> bytes:
    """A protobuf message in a message in a message …"""
    data = b"\xff"
    for _ in range(levels):
        data = bytes([10, len(data) & 127 | 128, len(data) >> 7 & 127 | 128, len(data) >> 14]) + data
    return data


def read(data: bytes, name: str = "h") -> None:
    """Every declared system, with these data in all of its znodes."""
    held = [(path, owner, data) for case in CASES for path, (owner, _) in case.before.items()]
    dubbo = f"/dubbo/org.Other/providers/dubbo%3A%2F%2F{quote(name, safe='')}"
    finder = find(build(*held, (dubbo, A, data)))
    assert {case.path for case in CASES} <= {group.path for group in finder.groups()}
    assert msgspec.json.encode(finder.value()), "it can be sent"


@settings(max_examples=15)
@given(st.binary() | SAID.map(lambda said: json.dumps(said).encode()), st.text(min_size=1))
@example(b"", "[")
def test_systems_are_read_whatever_their_znodes_say(data: bytes, name: str) -> None:
    read(data, name)


HURTING = {
    "deep": nested(10_000),
    "long": b"\x0a" + b"\xff" * 60_000,
    "deep JSON": b'{"id":' * 10_000,
    "no character": rb'{"host":"\ud800","hostname":"\ud800","id":"\ud800","name":"","address":"\ud800"}',
}


@pytest.mark.parametrize("data", HURTING.values(), ids=HURTING)
def test_data_that_are_made_to_hurt_do_not(data: bytes) -> None:
    read(data)


def test_a_system_is_declared_by_another_package(monkeypatch: pytest.MonkeyPatch) -> None:
    """The one in the documentation, as it stands there."""
    text = (Path(__file__).parents[2] / "docs/guide/applications.md").read_text()
    code = text.split("```python\n")[1].split("```")[0]
    assert len(code.splitlines()) <= 30
    monkeypatch.setitem(sys.modules, "acme_zooscope", module := ModuleType("acme_zooscope"))
    exec(code, module.__dict__)  # noqa: S102
    points = [
        EntryPoint("acme-scheduler", "acme_zooscope:SCHEDULER", known.ENTRY_POINT_GROUP),
        EntryPoint("broken", "acme_zooscope:NOTHING", known.ENTRY_POINT_GROUP),
        EntryPoint("no-system", "acme_zooscope:read", known.ENTRY_POINT_GROUP),
    ]
    monkeypatch.setattr(known, "entry_points", lambda group: points)
    systems = (*known.load_plugins(), *known.DECLARATIONS)
    assert len(systems) == len(known.DECLARATIONS) + 1
    node = json_of(host="n1", version=3)
    tree = build(("/acme/nodes/a", A, node), ("/acme/nodes/b", B, b"{}"), ("/acme/master", A, b""))
    grow(tree, "/acme/queue/job-1", Znode())
    finder = ApplicationDetector(tree, declarations=systems)
    finder.rescan()
    finder.refresh(0.0)
    group = finder.get("/acme")
    assert group is not None and told(group) == ("*n1 version 3", "b version ?")
    assert (group.layout, group.message) == ("Acme scheduler", "n1 is the master. Queued jobs: 1.")


def test_a_declaration_that_fails_is_told_once_and_harms_nothing(caplog: pytest.LogCaptureFixture) -> None:
    def fail(at: ZnodeView, found: list[ZnodeView]) -> ApplicationStatus:
        raise KeyError("what it expected")

    systems = (Declaration("Acme", "acme/.+", "membership", fail), *known.DECLARATIONS)
    tree = build(("/a/acme/1", A, b""), ("/b/acme/1", B, b""), ("/e/c_0000000001", A, b""))
    finder = ApplicationDetector(tree, declarations=systems)
    finder.rescan()
    finder.refresh(0.0)
    assert {one.path: one.state for one in finder.groups()} == {"/a": "unknown", "/b": "unknown", "/e": "ok"}
    assert [record.message for record in caplog.records] == [
        "The declaration of Acme raised an error. Its status is reported as 'unknown'."
    ]


def test_a_collection_that_cannot_be_read_says_nothing_of_the_overseer() -> None:
    """It said that there was no overseer."""
    tree = build(("/solr/live_nodes/a", A, b""), ("/solr/overseer_elect/leader", A, b""))
    grow(tree, "/solr/collections/c/state.json", Znode(data=b'{"c":1}', data_length=7))
    finder = find(tree)
    group = finder.get("/solr")
    assert group is not None and (group.state, group.leader_name) == ("unknown", "a")
    assert group.message == "a is the overseer. Analyzing this application failed. See the bridge's log."
    tree.apply({"/solr/collections/c/state.json": None})
    finder.on_changes([Change(1, 0.0, "deleted", "/solr/collections/c/state.json")])
    finder.refresh(0.0)
    group = finder.get("/solr")
    assert group is not None and group.state == "ok"


def test_a_znode_that_no_session_holds_is_no_member_and_no_session() -> None:
    """While nobody led it was the primary, for no session held that either."""
    service = b'{"name":1,"id":2,"address":3}'
    tree = build(("/db/initialize", 0, b"7"), ("/db/members/pg1", A, b"{}"), ("/db/members/x", 0, service))
    nested = b'{"x":' + service + b"}"
    for path, owner, data in (
        ("/x/a", A, b""),
        ("/x/b", 0, nested),
        ("/y/a", A, b""),
        ("/y/b", B, b""),
        ("/y/c", 0, nested),
    ):
        grow(tree, path, Znode(owner=owner, data=data, data_length=len(data)))
    finder = find(tree)
    group = finder.get("/db")
    assert group is not None and [(one.display_name, one.note) for one in group.members] == [("pg1", "replica")]
    group = finder.get("/y")
    assert finder.get("/x") is None and group is not None and group.message == "2 sessions own ephemeral znodes here."


def test_the_data_of_one_system_leave_room_for_those_of_others(monkeypatch: pytest.MonkeyPatch) -> None:
    """One stranger's data left every other system 'unknown', even after they were deleted."""
    monkeypatch.setattr("zkbridge.applications.dependencies.MAX_FULL_DATA_BYTES", 10_000)
    tree = build(("/mine/controller", A, b"{}"), ("/db/initialize", 0, b"7"), ("/db/leader", B, b"pg1"))
    grow(tree, "/db/members/pg1", Znode(owner=B, data=b"{}", data_length=2))
    large = {f"/mine/brokers/ids/{number}": b"{" + b" " * 998 + b"}" for number in range(20)}
    for path, data in large.items():
        grow(tree, path, Znode(owner=A, data=data[:9], data_length=len(data)))
    finder = find(tree)

    def feed(now: float) -> None:
        for path in finder.next_fetches(now, 99):
            finder.on_full_data(path, 0, (large | config)[path])
        finder.refresh(now)

    config = {"/db/config": b"{" + b" " * 2_000 + b"}"}
    feed(0.0)
    grow(tree, "/db/config", Znode(data=b"{", data_length=2_002))
    finder.on_changes([Change(1, 0.0, "created", "/db/config")])
    finder.refresh(0.0)
    states = {group.path: group.state for group in finder.groups()}
    assert states == {"/mine": "unknown", "/db": "unknown"}
    feed(1.0)
    states = {group.path: group.state for group in finder.groups()}
    assert states == {"/mine": "unknown", "/db": "ok"}


@pytest.mark.parametrize(
    "wrong",
    [{"message": 5}, {"problems": [5]}, {"problems": "text"}, {"name": 5}, {"leader": "a"}, {"notes": None}],
    ids=str,
)
def test_what_a_declaration_gives_of_a_wrong_type_harms_nothing(wrong: dict[str, Any]) -> None:
    mine = Declaration(
        "Acme", "acme/.+", "membership", lambda at, found: ApplicationStatus([(one, "") for one in found], **wrong)
    )
    finder = ApplicationDetector(
        build(("/a/acme/1", A, b""), ("/e/c_0000000001", A, b"")), declarations=(mine, *known.DECLARATIONS)
    )
    finder.rescan()
    finder.refresh(0.0)
    assert {one.path: one.state for one in finder.groups()} == {"/a": "unknown", "/e": "ok"}


@pytest.mark.parametrize("mark", ["job-(a|b)-.+", "(?i)job-.+", "(?P<x>j)ob-.+"])
def test_a_declared_mark_is_any_regular_expression(mark: str) -> None:
    held = {"/j/job-a-1": A, f"/l/{latch(1)}": B, f"/k/{'0' * 32}__lock__0000000001": C}
    tree = build(*((path, owner, b"") for path, owner in held.items()))
    finder = ApplicationDetector(tree, declarations=(Declaration("mine", mark, "membership"), *known.DECLARATIONS))
    finder.rescan()
    finder.refresh(0.0)
    layouts = {"/j": "mine", "/k": "kazoo Lock or Election", "/l": "Curator LeaderLatch"}
    assert {one.path: one.layout for one in finder.groups()} == layouts


def test_a_system_is_unknown_until_all_data_are_read_that_it_needs() -> None:
    """The tree keeps the first bytes of each znode only, and Solr's replicas are in one."""
    path, data = "/solr/collections/products/state.json", replicas(dict.fromkeys("abcdefgh", "down"))
    tree = build(("/solr/live_nodes/a:8983_solr", A, b""), ("/solr/overseer_elect/leader", A, b""))

    def write(mzxid: int) -> None:
        grow(tree, path, Znode(mzxid=mzxid, data=data[:100], data_length=len(data)))

    def said() -> tuple[str, str]:
        finder.refresh(0.0)
        group = finder.get("/solr")
        assert group is not None
        return group.state, group.message.removeprefix("a is the overseer. ")

    write(7)
    finder = find(tree)
    unread = "unknown", "Some of its data has not been read yet."
    down = "1 shard has no leader. 1 replica is not active, though its node is live."
    down += " 7 replicas are on nodes that are not live."
    assert said() == unread
    assert finder.next_fetches(0.0, 0) == [] and finder.next_fetches(0.0, 8) == [path]
    assert finder.next_fetches(900.0, 8) == [], "it is on its way"
    finder.on_full_data(path, 6, data)
    assert said() == unread, "that was before the last change"
    finder.on_full_data(path, 7, b"")
    assert said() == unread, "the data are kept back"
    finder.on_full_data(path, 7, data)
    assert said() == ("broken", down)
    write(8)
    finder.on_changes([Change(1, 0.0, "data", path)])
    assert said() == unread
    assert finder.next_fetches(900.0, 8) == [], "one that is written all the time is read once a second"
    assert finder.next_fetches(1_000.0, 8) == [path]
    finder.rescan()
    finder.on_full_data(path, 8, data)
    assert said() == ("broken", down)


@pytest.mark.parametrize("path", [f"/dubbo/org.{{0}}/providers/{URL}", "/ch/tables/{0}/1/replicas/r{1}/is_active"])
def test_a_large_system_is_read_in_time_that_grows_with_it(path: str) -> None:
    """And not with the square of that."""

    def took(size: int) -> float:
        finder = ApplicationDetector(build(*((path.format(n, n % 9), 1 + n % 99, b"") for n in range(size))))
        found = []
        for _ in range(3):
            began = time.process_time()
            finder.rescan()
            finder.refresh(0.0)
            found.append(time.process_time() - began)
        return min(found)

    assert took(4_000) < 0.02 + 16 * took(500)


def test_many_systems_are_found_in_time_that_grows_with_them() -> None:
    def took(number: int) -> float:
        tree = build(persistent=tuple(f"/t/{one}/master_status/app_1" for one in range(number)))
        finder = ApplicationDetector(tree)
        finder.rescan()
        began = time.process_time()
        finder.refresh(0.0)
        assert len([*finder.groups()]) == number
        return time.process_time() - began

    assert took(4_000) < 20 * min(took(500) for _ in range(3))


def test_names_that_were_listed_are_not_listed_again_for_each_that_comes() -> None:
    tree = build(persistent=("/flink/jobgraphs",))
    tree.apply({f"/flink/jobgraphs/{one}": Znode() for one in range(5_000)})
    finder, said = find(tree), []
    for now in (100.0, 200.0, 1_500.0, 1_600.0):
        finder.on_changes([grown(tree, f"/flink/jobgraphs/at-{now}", 0)])
        finder.refresh(now)
        group = finder.get("/flink")
        assert group is not None
        said.append(group.message.partition(". ")[2])
    assert said == ["5,001 jobs.", "5,001 jobs.", "5,003 jobs.", "5,003 jobs."]


def test_a_long_name_costs_no_more_than_a_short_one() -> None:
    def took(length: int) -> float:
        tree = build(*((f"/m/{one}{'x' * length}", one, b"") for one in range(1, 5)))
        began = time.process_time()
        find(tree)
        return time.process_time() - began

    assert min(took(400_000) for _ in range(2)) < 0.05 + 4 * min(took(100) for _ in range(3))


def test_of_ten_thousand_partitions_a_change_costs_what_it_touches() -> None:
    topics = {f"t{number}": {str(part): [1, 2] for part in range(100)} for number in range(100)}
    tree = build(("/brokers/ids/1", A, b"{}"), ("/brokers/ids/2", B, b"{}"), ("/controller", A, b"{}"))
    states = {"/brokers/topics": Znode()}
    for topic, partitions in topics.items():
        path = f"/brokers/topics/{topic}"
        states |= {path: Znode(data=json_of(partitions=partitions)), f"{path}/partitions": Znode()}
        for part in partitions:
            states[f"{path}/partitions/{part}"] = Znode()
            states[f"{path}/partitions/{part}/state"] = Znode(data=json_of(leader=1, isr=[1, 2]))
    tree.apply(states)
    finder = ApplicationDetector(tree)

    def took(work: Callable[[], object]) -> float:
        began = time.process_time()
        work()
        finder.refresh(0.0)
        return time.process_time() - began

    def fail(number: int) -> None:
        path = f"/brokers/topics/t{number}/partitions/7/state"
        tree.apply({path: Znode(mzxid=number + 1, data=json_of(leader=-1, isr=[1]))})
        finder.on_changes([Change(1, 0.0, "data", path)])

    whole = took(finder.rescan)
    group = finder.get("/")
    assert group is not None and (group.state, group.problems) == ("unknown", []), "they are not all counted in one go"
    whole += sum(took(lambda: None) for _ in range(10_000 // MAX_COUNTED_PER_REFRESH))
    single = sorted(took(lambda number=number: fail(number)) for number in range(50))[25]  # type: ignore[misc]
    group = finder.get("/")
    assert group is not None and group.problems == [
        "50 partitions have no leader.",
        "50 partitions are under-replicated.",
    ]
    assert single < whole / 500, f"{single * 1000:.2f} ms of {whole * 1000:.0f} ms"
    tree.apply({"/brokers/topics/t1": Znode(data=json_of(partitions=dict.fromkeys(topics["t1"], [1, 2, 3])))})
    finder.on_changes([Change(1, 0.0, "data", "/brokers/topics/t1")])
    finder.refresh(0.0)
    group = finder.get("/")
    assert group is not None and group.problems[1] == "149 partitions are under-replicated.", (
        "they should be on a third"
    )


@settings(max_examples=50)
@given(st.data())
def test_the_same_znodes_are_told_the_same_way_whatever_came_first(data: st.DataObject) -> None:
    """Live, and after a restart: what is left of the tree decides. A day later what left nothing is forgotten."""
    cases = [CASES[number] for number in data.draw(st.sets(st.integers(0, len(CASES) - 1), min_size=1, max_size=2))]
    states = [(path, state) for case in cases for path, state in (*case.before.items(), *case.after.items())]
    steps = data.draw(st.permutations(states)) + data.draw(st.lists(st.sampled_from(states), max_size=8))
    tree = build()
    followed = find(tree)
    for path, (owner, said) in steps:
        there = tree.get(path) is not None
        if there and data.draw(st.booleans()):
            if tree.names(path):
                continue
            tree.apply({path: None})
            followed.on_changes([Change(1, 0.0, "deleted", path)])
        else:
            missing = [one for one in above(path) if one not in tree]
            grow(tree, path, Znode(owner=max(owner, 0), data=said, data_length=len(said), mzxid=7))
            followed.on_changes([Change(1, 0.0, "created", one) for one in missing])
            followed.on_changes([Change(1, 0.0, "data" if there else "created", path)])
        if data.draw(st.booleans()):
            followed.refresh(0.0)
    followed.refresh(0.0)
    followed.refresh(EMPTY_RETENTION_MS)
    live = {group.path: group for group in followed.groups()}
    assert live == {group.path: group for group in find(tree).groups()}
