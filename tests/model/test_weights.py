"""`zkbridge.model.subtree_sizes`: the places that hold most of a tree."""

from __future__ import annotations

from zkbridge.model.subtree_sizes import SubtreeSizes


def folded(own: dict[str, int]) -> SubtreeSizes:
    weights = SubtreeSizes()
    for path, weight in own.items():
        weights.add(path, weight)
    for _ in weights.aggregate():
        pass
    return weights


def test_a_place_is_heavy_by_what_is_not_in_heavier_places_below_it() -> None:
    small = {f"/jobs/{day}": 5 for day in range(100)}
    weights = folded({"/": 1, "/config/app": 300, "/config": 2, **small})
    assert set(weights.heavy_paths) == {"/config/app", "/jobs"}
    assert weights.totals["/"] == 803 and weights.totals["/jobs"] == 500 and weights.totals["/config"] == 302


def test_what_went_here_and_came_there_is_no_growth_above_both() -> None:
    weights = folded({"/queue/done": 500, "/queue/todo": -500})
    assert weights.heavy_paths == ["/queue/done"] and weights.totals["/queue"] == 0


def test_there_are_at_most_a_hundred_and_nothing_is_heavy_in_an_empty_tree() -> None:
    assert len(folded({f"/{number}": 1 for number in range(100)}).heavy_paths) == 100
    assert folded({f"/{number}": 1 for number in range(101)}).heavy_paths == ["/"]
    assert folded({}).heavy_paths == []
