"""One znode in words."""

from __future__ import annotations

from base64 import b64decode

import pytest

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.hidden import PathFilter
from zkbridge.model.znode import CONTAINER_OWNER, displayed_kind
from zkbridge.model.znode import Znode as Kept
from zkbridge.protocol.topics import format_topic, parse_topic
from zkbridge.protocol.znodes import Children, Znode
from zkbridge.znodes.stat_descriptions import describe_stat
from zkbridge.znodes.znode_topic import RedactionMarker


def look(world: SimulatedCluster, path: str) -> Znode:
    value = world.value(format_topic("znode", path=path))
    assert isinstance(value, Znode)
    return value


def words(znode: Kept, holder: str = "") -> dict[str, str]:
    return {one.field: one.description for one in describe_stat("/x", znode, holder, displayed_kind(znode, 0))}


def test_a_candidate_says_whose_it_is_and_where_it_stands() -> None:
    world = SimulatedCluster().start_nodes(4)
    third = look(world, "/election/c_0000000002")
    assert third.summary == "node-3's candidacy in the election at /election; 3rd in line."
    assert (third.owner_name, third.group, third.is_leader, third.sequential) == ("node-3", "/election", False, True)
    first = look(world, "/election/c_0000000000")
    assert first.summary == "node-1's candidacy in the election at /election; it is the leader."
    assert first.is_leader
    entry = look(world, world.registry_entries["node-2"])
    assert entry.summary == (
        "node-2's entry in the registry at /service_registry, with the address http://127.0.0.1:9000."
    )
    assert look(world, "/election").summary == (
        "An election (course) with 4 candidates. Recognized by its znode names. The lowest sequence number leads."
    )


def test_plain_znodes_are_described() -> None:
    world = SimulatedCluster(lab=False)
    world.put("/config/limits", b"12")
    assert look(world, "/config/limits").summary == "A znode with 2 bytes of data."
    assert look(world, "/").summary.startswith("The root of the tree")
    assert look(world, "/gone") == Znode("/gone", False)


def test_the_fields_in_words() -> None:
    said = words(
        Kept(
            czxid=(5 << 32) + 3,
            mzxid=(6 << 32) + 1,
            pzxid=(6 << 32) + 9,
            ctime=1000,
            mtime=3_601_000,
            version=7,
            cversion=5,
            aversion=1,
            num_children=3,
            data_length=1234,
        )
    )
    assert said == {
        "czxid": "Transaction 3 of epoch 5 created this znode.",
        "ctime": "Creation time, by the leader's clock.",
        "mzxid": "Transaction 1 of epoch 6 last modified the data.",
        "mtime": "Time of the last data change, 1 hour after creation.",
        "pzxid": "Transaction 9 of epoch 6 last created or deleted a child.",
        "version": "The data has been written 7 times since creation.",
        "cversion": "Children have been created or deleted 5 times: 4 created, 1 deleted.",
        "aversion": "The ACL has been set once since creation.",
        "ephemeralOwner": "0: not owned by a session. It is a persistent, container or TTL znode; ZooKeeper does "
        "not report which.",
        "dataLength": "It has 1,234 bytes.",
        "numChildren": "It has 3 children.",
    }


@pytest.mark.parametrize(
    ("owner", "holder", "said"),
    [
        (0x2A, "node-4", "Ephemeral: owned by session 0x2a (node-4), and deleted when that session closes or expires."),
        (
            0x2A,
            "",
            "Ephemeral: owned by session 0x2a (unknown client), and deleted when that session closes or expires.",
        ),
        (CONTAINER_OWNER, "", "Container: ZooKeeper deletes it some time after its last child is deleted."),
        (
            -(1 << 56) | 48_000,
            "",
            "TTL: ZooKeeper deletes it after 48 s without children or writes.",
        ),
    ],
)
def test_each_kind_of_owner(owner: int, holder: str, said: str) -> None:
    assert words(Kept(owner=owner), holder)["ephemeralOwner"] == said


def test_a_locked_znode_says_so_and_nothing_else() -> None:
    world = SimulatedCluster(lab=False)
    world.tree.apply({"/secret": Kept(is_unreadable=True)})
    locked = look(world, "/secret")
    assert locked.locked and locked.stat is None and locked.data == ""
    assert "no read access" in locked.summary


def test_data_that_was_read_on_demand_is_shown() -> None:
    world = SimulatedCluster(lab=False)
    world.put("/big", b"ab")
    from zkbridge.protocol.topics import parse_topic

    value = world.cluster_state.value(parse_topic("znode?path=%2Fbig"), world.now, b"x" * 70_000)
    assert isinstance(value, Znode)
    assert (value.preview, len(b64decode(value.data))) == (65_536, 65_536)


def test_hostile_times_do_not_break_it() -> None:
    assert describe_stat("/x", Kept(ctime=1 << 62, mtime=-(1 << 62), version=-5, cversion=-1), "", "unknown")


def test_znodes_and_rows_say_where_data_are_kept_back() -> None:
    world = SimulatedCluster(lab=False)
    world.put("/app/keys/one", b"")
    world.put("/app/open", b"x")
    source = RedactionMarker(world.cluster_state, PathFilter([], ["/app/keys"]))
    for path, redacted in (("/app", False), ("/app/keys", True), ("/app/keys/one", True)):
        znode = source.value(parse_topic(format_topic("znode", path=path)), world.now)
        assert isinstance(znode, Znode) and znode.redacted is redacted
    rows = source.value(parse_topic(format_topic("children", path="/app")), world.now)
    assert isinstance(rows, Children) and {name for name, row in rows.rows.items() if row.redacted} == {"keys"}
