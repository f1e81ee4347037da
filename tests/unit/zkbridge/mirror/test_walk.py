"""Test that `Walk` reads every znode in the tree once and keeps the size of each reply bounded."""

from __future__ import annotations

import random
from collections import deque

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from zkbridge.mirror.reader import MAX_REQUESTS_IN_FLIGHT
from zkbridge.mirror.tree import Tree
from zkbridge.mirror.walk import MAX_PATH_CHARACTERS, MAX_PATHS_PER_REQUEST, TARGET_REPLY_BYTES, ReadPlan, Walk
from zkbridge.model.znode import Znode, name_of, pack, parent_of
from zkbridge.zookeeper.errors import NO_AUTH, NO_NODE

Model = dict[str, Znode]

# The number of bytes that a znode takes up in a reply, excluding its data.
REPLY_OVERHEAD_BYTES = 85


def build_model(sizes: dict[str, int]) -> Model:
    """Return a tree that contains the paths in ``sizes`` and their ancestors. ``sizes`` maps paths to data lengths."""
    states: Model = {"/": Znode()}
    for path in sizes:
        while path != "/":
            states.setdefault(path, Znode(data_length=sizes.get(path, 0)))
            path = parent_of(path)
    counts: dict[str, int] = {}
    for path in states:
        if path != "/":
            counts[parent_of(path)] = counts.get(parent_of(path), 0) + 1
    return {
        path: Znode(czxid=1, data_length=znode.data_length, num_children=counts.get(path, 0))
        for path, znode in states.items()
    }


def run_walk(walk: Walk, states: Model) -> list[int]:
    """Run the walk with the maximum number of requests in flight. Return the size of each reply that has znodes."""
    reply_sizes = []
    children: dict[str, list[str]] = {}
    for path in states:
        if path != "/":
            children.setdefault(parent_of(path), []).append(name_of(path))
    in_flight = deque[ReadPlan]()
    while True:
        while len(in_flight) < MAX_REQUESTS_IN_FLIGHT and (plan := walk.plan()) is not None:
            in_flight.append(plan)
        if not in_flight:
            break
        plan = in_flight.popleft()
        assert len(plan.data) + len(plan.children) <= MAX_PATHS_PER_REQUEST
        reply_sizes.append(sum(states[path].data_length + REPLY_OVERHEAD_BYTES for path in plan.data))
        results = [pack(states[path]) for path in plan.data]
        assert not walk.add_reply(plan, results + [children.get(path, []) for path in plan.children])
    assert not walk.has_remaining
    return [size for size in reply_sizes if size]


paths = st.lists(st.sampled_from("abcde"), min_size=1, max_size=4).map(lambda names: "/" + "/".join(names))


@settings(max_examples=2 * settings().max_examples)
@given(st.dictionaries(paths, st.integers(0, 1_000_000), max_size=40))
def test_every_znode_is_read_once(sizes: dict[str, int]) -> None:
    states = build_model(sizes)
    walk = Walk()
    tree = Tree()
    run_walk(walk, states)
    assert walk.read_count == len(states)
    tree.replace(walk.fresh_tree, 1, 1)
    assert dict(tree.walk()) == states


LARGE_ZNODE_TREES = {
    "2,000 znodes of 100 KB": {f"/heavy/{n:04}": 100_000 for n in range(2_000)},
    "50 znodes of 1 MB": {f"/heavy/{n:04}": 1_000_000 for n in range(50)},
    "300 directories with one 1 MB znode each": {f"/d{n:03}/blob": 1_000_000 for n in range(300)},
}


@pytest.mark.parametrize("sizes", LARGE_ZNODE_TREES.values(), ids=LARGE_ZNODE_TREES)
def test_replies_stay_near_target_size(sizes: dict[str, int]) -> None:
    reply_sizes = run_walk(Walk(), build_model(sizes))
    assert max(reply_sizes) <= 1.1 * TARGET_REPLY_BYTES
    assert len(reply_sizes) <= 2.5 * sum(reply_sizes) / TARGET_REPLY_BYTES + 40, (
        "most replies must be near the target size"
    )


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("directories", [7, 1_000])
def test_scattered_large_znodes_cause_few_large_replies(directories: int, seed: int) -> None:
    """The znodes are shuffled, because ZooKeeper lists children in arbitrary order."""
    rng = random.Random(seed)
    states = build_model(
        {f"/d{n % directories}/{n:05}": 1_000_000 if rng.random() < 0.01 else 100 for n in range(20_000)}
    )
    items = list(states.items())
    rng.shuffle(items)
    reply_sizes = sorted(run_walk(Walk(), dict(items)))
    assert reply_sizes[-1] <= 25 * TARGET_REPLY_BYTES
    assert reply_sizes[len(reply_sizes) * 9 // 10] <= 4 * TARGET_REPLY_BYTES


def test_reply_size_is_bounded_if_small_znodes_precede_large_ones() -> None:
    states = build_model({f"/d/{n:05}": 10 if n < 20 else 1_000_000 for n in range(400)})
    assert max(run_walk(Walk(), states)) <= 20 * 8 * TARGET_REPLY_BYTES


def test_requests_with_long_names_stay_below_jute_maxbuffer() -> None:
    chroot_length = 500
    states = build_model({f"/{'p' * 100}/{n:04}{'n' * 900}": 1 for n in range(3_000)} | {f"/{'q' * 300_000}/x": 1})
    # A character takes up to 4 bytes, and jute.maxbuffer is 1,048,575 bytes by default.
    assert MAX_PATH_CHARACTERS * 4 + MAX_PATHS_PER_REQUEST * 18 + 100 < 1_048_575
    walk = Walk()
    children: dict[str, list[str]] = {}
    for path in states:
        if path != "/":
            children.setdefault(parent_of(path), []).append(name_of(path))
    sizes: list[int] = []
    while (plan := walk.plan(chroot_length)) is not None:
        paths = plan.data + plan.children
        sizes.append(sum(len(path) + chroot_length for path in paths))
        assert sizes[-1] <= MAX_PATH_CHARACTERS or len(paths) == 1
        walk.add_reply(plan, [pack(states[path]) for path in plan.data] + [children[path] for path in plan.children])
    assert walk.read_count == len(states)
    assert not walk.has_remaining
    assert len(sizes) < 1.2 * sum(sizes) / MAX_PATH_CHARACTERS + 20


def test_small_znodes_are_read_in_large_batches() -> None:
    states = build_model({f"/d{d}/{n:04}": 50 for d in range(10) for n in range(2_000)})
    assert len(run_walk(Walk(), states)) < 2 * len(states) / MAX_PATHS_PER_REQUEST


def test_znodes_deleted_during_walk_are_omitted() -> None:
    walk = Walk()
    tree = Tree()
    for reply in (
        [pack(Znode(num_children=2))],
        [["a", "b"]],
        [NO_NODE],
        [pack(Znode(num_children=1))],
        [["c"]],
        [NO_NODE],
    ):
        plan = walk.plan()
        assert plan is not None
        assert not walk.add_reply(plan, reply)
    walk.add_states({"/b": None, "/b/c": None})
    while walk.plan() is not None:
        pass
    tree.replace(walk.fresh_tree, 1, 1)
    assert [path for path, _ in tree.walk()] == ["/"]


def test_unreadable_znode_is_stored_with_only_its_stat() -> None:
    walk = Walk()
    tree = Tree()
    for reply in ([pack(Znode(num_children=2))], [["a", "b"]], [pack(Znode(czxid=1))]):
        plan = walk.plan()
        assert plan is not None
        assert walk.add_reply(plan, reply) == []
    plan = walk.plan()
    assert plan is not None
    assert walk.add_reply(plan, [NO_AUTH]) == ["/b"]
    walk.add_unreadable("/b", pack(Znode(czxid=2)))
    tree.replace(walk.fresh_tree, 1, 1)
    assert walk.read_count == len(tree) == 3
    assert tree.unreadable == {"/b"}


def test_unchanged_znodes_are_shared_with_old_tree() -> None:
    old_tree = Tree()
    new_tree = Tree()
    states = build_model({f"/d/{n}": n for n in range(50)})
    for tree in (old_tree, new_tree):
        walk = Walk(old_tree.children)
        run_walk(walk, states | {"/d/7": Znode(czxid=2 if tree is new_tree else 1)})
        tree.replace(walk.fresh_tree, 1, 1)
    old = old_tree.children("/d")
    new = new_tree.children("/d")
    assert {name for name in new if new[name] is not old[name]} == {"7"}
    assert new_tree.get("/d/7") == Znode(czxid=2)
