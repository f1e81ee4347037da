"""Windows on children: order, filter, limits; and that 100,000 of them are not sorted for each change."""

from __future__ import annotations

import json
import time
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.simulated_cluster import SimulatedCluster
from tests.znodes import windows
from zkbridge.mirror.tree import Tree
from zkbridge.model.znode import Znode
from zkbridge.protocol.topics import InvalidTopicError, format_topic, parse_topic
from zkbridge.protocol.znodes import Children, get_sequence_number
from zkbridge.znodes.children_topic import ORDERS, SortedChildren, SortedChildrenCache


def window(world: SimulatedCluster, **parameters: str | int) -> Children:
    value = world.value(format_topic("children", **parameters))
    assert isinstance(value, Children)
    return value


def test_rows_say_kind_holder_and_leader() -> None:
    world = SimulatedCluster().start_nodes(2)
    children = window(world, path="/election")
    assert (children.exists, children.total, children.offset) == (True, 2, 0)
    assert children.order == ["c_0000000000", "c_0000000001"]
    first, second = (children.rows[name] for name in children.order)
    assert (first.kind, first.sequential, first.owner_name, first.is_leader) == ("ephemeral", True, "node-1", True)
    assert (second.owner_name, second.is_leader, second.change) == ("node-2", False, "created")


def test_orders() -> None:
    world = SimulatedCluster(lab=False)
    world.put("/p/b_0000000002", b"xx")
    world.put("/p/a_0000000010", b"x")
    world.put("/p/c", b"xxx")
    assert window(world, path="/p").order == ["a_0000000010", "b_0000000002", "c"]
    assert window(world, path="/p", order="number").order == ["b_0000000002", "a_0000000010", "c"]
    assert window(world, path="/p", order="newest").order == ["c", "a_0000000010", "b_0000000002"]
    assert window(world, path="/p", order="size").order == ["c", "b_0000000002", "a_0000000010"]


def test_a_window_and_a_filter() -> None:
    world = SimulatedCluster(lab=False)
    for number in range(30):
        world.put(f"/p/n{number:02d}")
    children = window(world, path="/p", offset=10, limit=5)
    assert children.order == ["n10", "n11", "n12", "n13", "n14"]
    assert (children.total, children.offset) == (30, 10)
    some = window(world, path="/p", filter="2")
    assert (some.total, some.order[:3]) == (12, ["n02", "n12", "n20"])
    assert window(world, path="/p", offset=100).order == []


def test_what_is_not_there_is_said_not_to_be() -> None:
    assert window(SimulatedCluster(), path="/nowhere") == Children("/nowhere", False, 0, 0, [], {})


def test_a_deleted_child_is_a_ghost_for_ten_seconds() -> None:
    world = SimulatedCluster().start_nodes(2)
    topic = parse_topic("children?path=%2Felection")
    world.expire("node-2")
    ghosts = window(world, path="/election").deleted
    assert [(ghost.name, ghost.kind, ghost.owner_name) for ghost in ghosts.values()] == [
        ("c_0000000001", "ephemeral", "node-2")
    ]
    before = world.cluster_state.stamp(topic)
    assert world.advance(9_500).cluster_state.stamp(topic) == before
    assert world.advance(1_000).cluster_state.stamp(topic) > before
    assert window(world, path="/election").deleted == {}


def test_a_child_that_comes_back_is_no_ghost() -> None:
    world = SimulatedCluster(lab=False)
    world.put("/p/a")
    world.delete("/p/a")
    world.put("/p/a")
    assert window(world, path="/p").deleted == {}


@pytest.mark.parametrize(
    "query",
    [
        "limit=0",
        "limit=501",
        "limit=x",
        "limit=-1",
        "limit=1e2",
        "limit=",
        "limit=٣",
        "offset=-1",
        "offset=x",
        "offset=99999999999999",
        "order=colour",
    ],
)
def test_bad_parameters_are_refused_with_a_reason(query: str) -> None:
    with pytest.raises(InvalidTopicError) as refusal:
        SimulatedCluster().value(f"children?path=%2F&{query.replace('٣', '%D9%A3')}")
    problem = refusal.value.problem
    assert problem.code == "bad-topic"
    assert repr(query.partition("=")[0]) in problem.message


@given(
    st.sampled_from(ORDERS),
    st.sampled_from(["", "1", "a"]),
    st.lists(st.tuples(st.sampled_from(["put", "delete", "look"]), st.integers(0, 12)), max_size=40),
)
def test_a_followed_listing_equals_one_made_anew(order: str, wanted: str, steps: list[tuple[str, int]]) -> None:
    tree = Tree()
    tree.apply({"/": Znode()})
    lists = SortedChildrenCache(tree)
    for zxid, (step, number) in enumerate(steps):
        name = f"a{number:010d}" if number % 2 else f"b{number}"
        if step == "put":
            tree.apply({f"/{name}": Znode(czxid=zxid, data_length=zxid * 7 % 5)})
        elif step == "delete":
            tree.apply({f"/{name}": None})
        lists.invalidate("/", name)
        followed = lists.get("/", order, wanted)
        if step == "look":
            assert followed.window(0, 100) == SortedChildren(tree, "/", order, wanted).window(0, 100)
    anew = SortedChildren(tree, "/", order, wanted)
    assert lists.get("/", order, wanted).window(0, 100) == anew.window(0, 100)
    if order == "number":
        numbers = [get_sequence_number(name) for name in anew.window(0, 100)]
        kept = [number for number in numbers if number is not None]
        assert kept == sorted(kept)


def test_a_hundred_thousand_children_are_sorted_once() -> None:
    tree = Tree()
    tree.apply({"/": Znode(), "/p": Znode()})
    tree.apply({f"/p/t-{number:06d}": Znode() for number in range(100_000)})
    lists = SortedChildrenCache(tree)
    assert lists.get("/p", "name", "").total == 100_000
    began = time.perf_counter()
    for number in range(200):
        tree.apply({f"/p/t-{number:06d}x": Znode()})
        lists.invalidate("/p", f"t-{number:06d}x")
        assert lists.get("/p", "name", "").window(2 * number, 2)[1].endswith("x")
    spent = time.perf_counter() - began
    # Sorting anew takes about 100 ms each time.
    assert spent < 5, f"200 changes took {spent:.1f} s"


def test_the_page_of_a_file_is_tested_with_the_windows_of_today() -> None:
    file = Path(__file__).parents[2] / "static/test/lib/windows.json"
    assert json.loads(file.read_text()) == windows.made(), f"write it anew: {windows.__doc__}"
