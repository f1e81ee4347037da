"""Test that a ZooKeeper client has the same display name in all topics."""

from itertools import permutations

import pytest

from tests.support.simulated_cluster import SimulatedCluster
from tests.unit.zkbridge.features.events.support import read_events
from zkbridge.features.applications.brief_locks import LOCK_WAIT_MS
from zkbridge.features.applications.names import MAX_NAMES, ClientNames
from zkbridge.model.text import remove_credentials
from zkbridge.protocol.groups import Group, GroupKind, Member


def make_group(path: str, kind: GroupKind, name: str, *, stable_names: bool = False) -> Group:
    return Group(path, kind, "", [Member(f"{path}/m", "0x1", label=name)], stable_names=stable_names)


GROUPS = [
    make_group("/service/db", "election", "pg1", stable_names=True),
    make_group("/jobs", "election", "worker at 10.0.0.1"),
    make_group("/services", "registry", "10.0.0.1:80"),
    make_group("/x", "", "something"),
]


@pytest.mark.parametrize("order", [*permutations(GROUPS)])
def test_name_is_independent_of_update_order(order: tuple[Group, ...]) -> None:
    names = ClientNames(lambda session: ())
    for group in order:
        names.update(group, group.members)
    assert names.get("0x1") == "pg1"


def test_name_is_dropped_when_its_member_loses_its_label() -> None:
    names = ClientNames(lambda session: ())
    names.update(GROUPS[1], GROUPS[1].members)
    hidden = make_group("/jobs", "election", "")
    names.update(hidden, hidden.members)
    assert names.get("0x1") == ""


def test_all_topics_use_the_same_name_after_the_session_ends() -> None:
    cluster = SimulatedCluster(lab=False)
    db = "/service/db"
    cluster.put(f"{db}/initialize")
    cluster.put(f"{db}/members/pg1", b'{"role":"primary"}', owner=1)
    cluster.put(f"{db}/leader", b"pg1", owner=1)
    cluster.put("/locks/0123456789abcdef0123456789abcdef__lock__0000000000", b"10.0.0.1", owner=1)
    cluster.advance(LOCK_WAIT_MS).probe()
    assert cluster.value("children?path=/service/db").rows["leader"].owner_name == "pg1"
    assert [item.name for item in cluster.value("sessions").sessions.values()] == ["pg1"]
    assert cluster.value("diagram?group=/locks").nodes["0x1"].name == "pg1"
    cluster.advance(10_000).delete(*sorted(cluster.tree.owners[1]))
    cluster.advance(1_000)
    assert {event.name for event in read_events(cluster, "member-left", "application-leader-lost")} == {"pg1"}
    assert [item.name for item in cluster.value("sessions").ended.values()] == ["pg1"]
    assert [node.name for node in cluster.diagram.nodes.values()] == ["pg1"]
    assert [item.leader for item in cluster.value("groups").leader_history[db]] == ["pg1", ""]
    assert {item.owner_name for item in cluster.value("changes").changes.values() if item.owner} == {"pg1"}


def test_names_of_live_sessions_are_not_evicted() -> None:
    names = ClientNames(lambda session: ("/m",) if session == "0x1" else ())
    names.update(GROUPS[0], GROUPS[0].members)
    for number in range(2, 2 * MAX_NAMES):
        names.update(GROUPS[1], [Member("/jobs/m", f"{number:#x}", label="x")])
    assert (names.get("0x1"), names.get("0x2")) == ("pg1", "")


@pytest.mark.parametrize(
    ("value", "name"),
    [
        ("redis://u:CANARY@host", "redis://host"),
        ("redis://:a@b/c CANARY#@[::1]:6379/0", "redis://[::1]:6379/0"),
        ("https://CANARY@a,https://u:CANARY@b", "https://a,https://b"),
        ("u:CANARY@tcp(host:3306)/db", "tcp(host:3306)/db"),
        ("jdbc:mysql://host:1/db?password=a@CANARY&ssl=1", "jdbc:mysql://host:1/db?password=…&ssl=1"),
        ("redis%3A%2F%2Fu%3ACANARY%40host", "redis%3A%2F%2Fhost"),
        ("worker me%40corp:CANARY//b@host", "worker host"),
        ("host=h password = CANARY", "host=h password = …"),
        ("worker password: CANARY", "worker password: …"),
        ("worker token: Bearer CANARY", "worker token: Bearer …"),
        ("user=a db_pass: CANARY", "user=a db_pass: …"),
        ("worker credentials: CANARY", "worker credentials: …"),
        ("svc-auth: 10.0.0.1:8080", "svc-auth: 10.0.0.1:8080"),
        ("compass: node-1", "compass: node-1"),
        ("amqp://h?credentials=CANARY", "amqp://h?credentials=…"),
        ("jdbc:oracle:thin:u/CANARY@host:1521", "host:1521"),
        ("Server=h;Pwd={a;CANARY}", "Server=h;Pwd=…"),
        ("redis://h?auth=CANARY", "redis://h?auth=…"),
        pytest.param(f"redis://u:{'CANARY' * 50}@host", "redis://host", id="long"),
        pytest.param(f"redis://u:{'CANARY' * 500}@host", "redis://…", id="truncated"),
    ],
)
@pytest.mark.parametrize("path", ["/election/c_0000000000", f"/locks/{'a' * 32}__lock__0000000000"])
def test_credentials_are_removed_from_names(path: str, value: str, name: str) -> None:
    cluster = SimulatedCluster(lab=False)
    cluster.put(path, value.encode(), owner=1)
    cluster.advance(LOCK_WAIT_MS).probe()
    assert [item.name for item in cluster.value("sessions").sessions.values()] == [name]
    shown = [cluster.value(topic) for topic in ("groups", "diagram")]
    cluster.advance(10_000).delete(path)
    cluster.advance(60_000)
    shown += [cluster.value(topic) for topic in ("groups", "sessions", "health", "events")]
    assert "CANARY" not in repr(shown)


@pytest.mark.parametrize(
    "name", ["4711@host", "rabbit@host:5672", "http://host/@ann", "[::1]:80", "bypass=7", "worker:1@host"]
)
def test_name_without_credentials_is_unchanged(name: str) -> None:
    assert remove_credentials(name) == name
