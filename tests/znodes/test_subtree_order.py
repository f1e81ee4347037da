"""The order of a subtree: every znode once, parents first or leaves first, taken up anywhere, large ones in slices."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zkbridge.mirror.tree import Tree
from zkbridge.model.znode import Znode, parent_of
from zkbridge.znodes import subtree_order as room
from zkbridge.znodes.subtree_order import SubtreeOrder, path_sort_key

names = st.sampled_from(["a", "b", "aa", "a-b", "a b", "!", "é", "z"])
paths = st.lists(names, min_size=1, max_size=4).map(lambda segments: "/" + "/".join(segments))


def planted(paths: set[str]) -> Tree:
    whole = {"/"}
    for path in paths:
        while path != "/":
            whole.add(path)
            path = parent_of(path)
    tree = Tree()
    tree.apply({path: Znode(czxid=1) for path in whole})
    return tree


def listed(found: object) -> list[str]:
    return [path for path in found if path is not None]  # type: ignore[attr-defined]


def truth(tree: Tree, top: str) -> list[str]:
    return sorted((path for path, _ in tree.walk(top)), key=path_sort_key)


@given(st.sets(paths, max_size=30), st.just("") | names, st.integers(1, 4))
def test_children_are_named_in_order_and_taken_up_after_any_name(wanted: set[str], after: str, slice_: int) -> None:
    tree = planted(wanted)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(room, "CACHE_THRESHOLD_CHILDREN", 1)
        patch.setattr(room, "SORT_RUN_SIZE", slice_)
        found = listed(SubtreeOrder(tree).child_names("/", after))
    assert found == sorted(name for name in tree.children("/") if name > after)


@given(st.sets(paths, max_size=30), paths | st.just("/"))
def test_down_is_sorted_and_up_is_its_reverse(wanted: set[str], top: str) -> None:
    tree = planted(wanted | {top})
    order = SubtreeOrder(tree)
    assert listed(order.parents_first(top)) == truth(tree, top)
    assert listed(order.children_first(top)) == truth(tree, top)[::-1]


@given(st.sets(paths, max_size=30), paths | st.just("/"), st.data())
def test_it_is_taken_up_after_any_place_even_one_that_is_gone(wanted: set[str], top: str, data: st.DataObject) -> None:
    tree = planted(wanted | {top})
    after = data.draw(st.lists(names, max_size=3).map(lambda more: "/".join(["", *path_sort_key(top), *more]) or "/"))
    order = SubtreeOrder(tree)
    every = truth(tree, top)
    assert listed(order.parents_first(top, after)) == [
        path for path in every if path_sort_key(path) > path_sort_key(after)
    ]
    before = [path for path in every if path_sort_key(path) < path_sort_key(after)]
    assert listed(order.children_first(top, after)) == before[::-1]


def test_a_large_directory_is_sorted_in_slices_and_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(room, "CACHE_THRESHOLD_CHILDREN", 10)
    monkeypatch.setattr(room, "SORT_RUN_SIZE", 7)
    tree = planted({f"/a/{(number * 37) % 100:02}" for number in range(100)})
    order = SubtreeOrder(tree)
    pieces = list(order.parents_first("/a"))
    assert pieces.count(None) == 15
    assert listed(pieces) == truth(tree, "/a")
    assert listed(order.parents_first("/a", "/a/41")) == [f"/a/{number}" for number in range(42, 100)]
    assert listed(order.children_first("/a", "/a/03")) == ["/a/02", "/a/01", "/a/00", "/a"]
    assert None not in list(order.parents_first("/a", "/a/50")), "the next page sorted it again"
    tree.apply({"/a": Znode(czxid=1, pzxid=9), "/a/500": Znode(czxid=9)})
    pieces = list(order.parents_first("/a", "/a/50"))
    assert None in pieces and listed(pieces)[0] == "/a/500"


def test_what_comes_meanwhile_is_taken_if_its_place_is_still_to_come() -> None:
    tree = planted({"/a/b", "/a/d"})
    walk = SubtreeOrder(tree).parents_first("/a")
    assert [next(walk), next(walk)] == ["/a", "/a/b"]
    tree.apply({"/a/d/x": Znode(czxid=2), "/a/b": None})
    assert listed(walk) == ["/a/d", "/a/d/x"]


def test_a_subtree_that_is_not_there_has_no_znodes() -> None:
    order = SubtreeOrder(planted({"/a/c"}))
    assert listed(order.parents_first("/a/b")) == listed(order.children_first("/a/b")) == []
