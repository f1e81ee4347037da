"""A leader znode with a fixed name never becomes a member, in any order of creation and deletion."""

from __future__ import annotations

from itertools import permutations

import pytest

from tests.applications.test_declarations import CASES, A, Case, json_of
from tests.support.simulated_cluster import SimulatedCluster, make_session_seen
from zkbridge.model.observations import Member, Probe, SessionStatus
from zkbridge.protocol.groups import Group

FIXED_NAMES = {"leader", "LEADER", "controller", "master", "ActiveStandbyElectorLock"}
SOLR_LEADER = json_of(id="-72057594037927937-solr-1:8983_solr-n_0000000001")


def is_leader_znode(path: str) -> bool:
    return path.rpartition("/")[2] in FIXED_NAMES


def start_world(case: Case) -> SimulatedCluster:
    """Return a world in which the application runs, except for the leader's session."""
    world = SimulatedCluster(lab=False, live=False)
    for path, (owner, data) in case.before.items():
        if owner != A:
            world.put(path, data, owner, notify=False)
        elif world.tree.get(parent := path.rpartition("/")[0]) is None:
            world.put(parent, b"", 0, notify=False)
    world.cluster_state.on_session(SessionStatus("live", world.now, 1), world.now)
    return world


def list_names(world: SimulatedCluster, case: Case) -> tuple[set[str], set[str]]:
    """Return the names of the present and of the missing members."""
    group: Group | None = world.value("groups").groups.get(case.path)
    if group is None:
        return set(), set()
    return {member.display_name for member in group.members}, {member.name for member in group.missing}


LEADER_CASES = [case for case in CASES if any(map(is_leader_znode, case.before))]


@pytest.mark.parametrize("has_data", [True, False], ids=["with data", "without data"])
@pytest.mark.parametrize("case", LEADER_CASES, ids=[case.title for case in LEADER_CASES])
def test_leader_znode_never_becomes_a_member(case: Case, has_data: bool) -> None:
    znodes = {path: data for path, (owner, data) in case.before.items() if owner == A and "/collections/" not in path}
    for path in filter(is_leader_znode, znodes):
        znodes[path] = b"" if not has_data else SOLR_LEADER if case.title == "SolrCloud" else znodes[path]
    real_names = {member.removeprefix("*") for member in case.members}
    for creation_order in permutations(znodes):
        world = start_world(case)
        for deletion_order in permutations(znodes):
            steps = [*((path, True) for path in creation_order), *((path, False) for path in deletion_order)]
            for path, is_creation in steps:
                if is_creation:
                    world.put(path, znodes[path], A)
                else:
                    world.delete(path)
                # Servers list the session's host, which is the fallback name for other members.
                probe = Probe(
                    Member("1", "127.0.0.1", 2181), world.now, "standalone", sessions=(make_session_seen(A, world.now),)
                )
                world.cluster_state.on_probes((probe,), world.now)
                world.advance(200)
                present, missing = list_names(world, case)
                assert not present & FIXED_NAMES, steps
                assert all(any(real.startswith(name) for real in real_names) for name in missing), (missing, steps)


@pytest.mark.parametrize(
    ("title", "name"),
    [("SolrCloud", "solr-1"), ("Kafka", "broker 1"), ("Pulsar", "b1:8080"), ("Patroni", "pg1"), ("Druid", "h1:8081")],
)
def test_leader_keeps_its_name_without_a_member_znode(title: str, name: str) -> None:
    case = next(case for case in CASES if case.title == title)
    world = start_world(case)
    path = next(
        path for path, (owner, _) in case.before.items() if owner == A and (is_leader_znode(path) or "latch" in path)
    )
    world.put(path, SOLR_LEADER if title == "SolrCloud" else case.before[path][1], A)
    assert world.value("groups").groups[case.path].leader_name == name
