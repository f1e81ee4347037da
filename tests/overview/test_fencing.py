"""Writes that the storage rejected because another led already: told where, and by which token."""

from __future__ import annotations

import pytest

from tests.overview.test_summary import inherit, pause_leader_too_long
from tests.support.simulated_cluster import SimulatedCluster

OLD, NEW = "0x500000003", "0x500000009"


def store(world: SimulatedCluster, who: str, token: str) -> None:
    world.report("storage", "stored", path=world.candidates[who], by=who, token=token, held=token)


def refuse(world: SimulatedCluster, who: str, at: float | None = None) -> None:
    world.report("storage", "refused", at, path=world.candidates[who], by=who, token=OLD, held=NEW)


def zombie() -> SimulatedCluster:
    world = SimulatedCluster()
    pause_leader_too_long(world)
    store(world, "node-2", NEW)
    world.report("node-1", "asked", action="node.resume")
    world.advance(5)
    return world


def lose(world: SimulatedCluster) -> None:
    world.report("node-1", "lost")
    world.advance(20)
    world.connect("node-1", is_new_session=True)
    world.join("node-1")


REFUSED = f"The storage rejected node-1's write: fencing token {OLD} is lower than node-2's, {NEW}"


def test_a_zombie_that_writes_before_it_knows() -> None:
    world = zombie()
    refuse(world, "node-1")
    world.advance(7)
    lose(world)
    world.advance(20_000)
    assert world.headline == (
        f"node-1 was paused by ada (1), node-2 leads /election (2), node-1 was resumed 3.0 s later (3). {REFUSED} (4)."
    )
    at = [mark.at for mark in world.summary_entries[-1].marks]
    assert at == sorted(at), "numerals are in the order of time"


@pytest.mark.parametrize("first", ["lost", "refused"])
def test_a_zombie_whose_write_comes_after_it_knows(first: str) -> None:
    """Whichever the bridge reads first: what counts is when it was."""
    world = zombie()
    old, now = world.candidates["node-1"], world.now
    if first == "refused":
        world.report("storage", "refused", now + 30, path=old, by="node-1", token=OLD, held=NEW)
    lose(world)
    if first == "lost":
        world.report("storage", "refused", now + 30, path=old, by="node-1", token=OLD, held=NEW)
    world.advance(20_000)
    assert world.headline.endswith(f"node-1 was resumed 3.0 s later (3). {REFUSED} (4).")


def test_whose_token_is_held_is_left_out_where_it_is_not_known() -> None:
    world = SimulatedCluster()
    pause_leader_too_long(world)
    world.report("node-1", "asked", action="node.resume")
    refuse(world, "node-1")
    assert world.advance(500).headline.endswith(
        f" The storage rejected node-1's write: fencing token {OLD} is lower than the highest accepted token, {NEW} "
        "(4)."
    )


def test_a_leader_that_is_cut_off_is_refused_before_its_link_is_healed() -> None:
    """The storage is not behind the link: that leader's writes go on arriving."""
    world = SimulatedCluster().start_nodes(3)
    world.report("node-1", "fault", fault="f1", action="link.cut", to="ensemble", by="ada")
    world.advance(4_300)
    world.expire("node-1")
    inherit(world, "node-2", "node-1")
    store(world, "node-2", NEW)
    world.advance(400)
    refuse(world, "node-1")
    world.advance(2_000)
    assert world.headline.endswith(f"node-2 leads /election (3). {REFUSED} (4).")
    world.report("node-1", "healed", fault="f1", action="link.cut", to="ensemble", by="ada")
    assert f"{REFUSED} (3). node-1's link was healed by ada 2.0 s later (4)" in world.headline


def test_it_is_on_the_lane_of_whose_write_it_was() -> None:
    world = zombie()
    refuse(world, "node-1")
    found = next(one for one in world.timeline.events.values() if "rejected" in one.label)
    assert (found.lane, found.label) == ("node-1", REFUSED.replace("The", "the"))
    assert found.id in [mark.event for mark in world.summary_entries[-1].marks]
