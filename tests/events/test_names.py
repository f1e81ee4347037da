"""One member has one name on all pages."""

from __future__ import annotations

from itertools import permutations

import pytest

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.events.names import MAX_NAMES, ClientNames
from zkbridge.protocol.groups import Group, GroupKind, Member


def group(path: str, kind: GroupKind, name: str, *, lasting: bool = False) -> Group:
    return Group(path, kind, "", [Member(f"{path}/m", "0x1", label=name)], stable_names=lasting)


GROUPS = [
    group("/service/db", "election", "pg1", lasting=True),
    group("/jobs", "election", "worker at 10.0.0.1"),
    group("/services", "registry", "10.0.0.1:80"),
    group("/x", "", "something"),
]


@pytest.mark.parametrize("order", [*permutations(GROUPS)])
def test_a_name_does_not_depend_on_which_group_came_first(order: tuple[Group, ...]) -> None:
    names = ClientNames(lambda session: ())
    for one in order:
        names.update(one, one.members)
    assert names.get("0x1") == "pg1"


def test_who_may_not_be_read_any_more_loses_the_name_that_came_from_there() -> None:
    names = ClientNames(lambda session: ())
    names.update(GROUPS[1], GROUPS[1].members)
    hidden = group("/jobs", "election", "")
    names.update(hidden, hidden.members)
    assert names.get("0x1") == ""


def test_a_member_has_one_name_on_all_pages_also_after_its_end() -> None:
    world, db = SimulatedCluster(lab=False), "/service/db"
    world.put(f"{db}/initialize")
    world.put(f"{db}/members/pg1", b'{"role":"primary"}', owner=1)
    world.put(f"{db}/leader", b"pg1", owner=1)
    world.put("/locks/0123456789abcdef0123456789abcdef__lock__0000000000", b"10.0.0.1", owner=1)
    world.probe()
    assert world.value("children?path=/service/db").rows["leader"].owner_name == "pg1"
    assert [one.name for one in world.value("sessions").sessions.values()] == ["pg1"]
    assert world.value("diagram?group=/locks").nodes["0x1"].name == "pg1"
    world.advance(10_000).delete(*sorted(world.tree.owners[1]))
    world.advance(1_000)
    assert world.headline.startswith("pg1's session ended")
    assert [one.name for one in world.value("sessions").ended.values()] == ["pg1"]
    assert [node.name for node in world.diagram.nodes.values()] == ["pg1"]
    assert [one.leader for one in world.value("groups").leader_history[db]] == ["pg1", ""]
    assert "pg1" in [lane.name for lane in world.timeline.lanes]
    assert {one.owner_name for one in world.value("changes").changes.values() if one.owner} == {"pg1"}


def test_names_of_the_living_are_not_forgotten() -> None:
    names = ClientNames(lambda session: ("/m",) if session == "0x1" else ())
    names.update(GROUPS[0], GROUPS[0].members)
    for number in range(2, 2 * MAX_NAMES):
        names.update(GROUPS[1], [Member("/jobs/m", f"{number:#x}", label="x")])
    assert (names.get("0x1"), names.get("0x2")) == ("pg1", "")
