"""Who led each group, and when, also where a leader's znode is made again and where Zooscope saw nothing."""

from __future__ import annotations

from itertools import permutations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.support.simulated_cluster import START_MS, SimulatedCluster
from zkbridge.model.observations import SessionStatus
from zkbridge.model.znode import Znode
from zkbridge.overview.leader_history import MAX_TERMS_PER_GROUP, RETENTION_MS

DB = "/service/db"
MEMBERS = {f"{DB}/members/pg{number}": number for number in (1, 2)}


def led(world: SimulatedCluster, path: str = DB) -> list[tuple[str, float, float | None]]:
    """Who, and from when to when in seconds since Zooscope's start."""
    known = world.value("groups").leader_history.get(path, [])
    return [(one.leader, one.since - START_MS, one.until and one.until - START_MS) for one in known]


def patroni(world: SimulatedCluster) -> SimulatedCluster:
    world.put(f"{DB}/initialize", b"7")
    for path, session in MEMBERS.items():
        world.put(path, b"{}", owner=session)
    return world


def test_a_time_without_a_leader_is_between_two_leaders() -> None:
    world = patroni(SimulatedCluster(lab=False))
    world.put(f"{DB}/leader", b"pg1", owner=1)
    world.advance(10_000).delete(f"{DB}/leader", f"{DB}/members/pg1")
    world.advance(1_250).put(f"{DB}/leader", b"pg2", owner=2)
    # Back within the same session, and by the same paths.
    world.advance(5_000).delete(f"{DB}/leader")
    world.put(f"{DB}/members/pg1", b"{}", owner=3)
    world.put(f"{DB}/leader", b"pg1", owner=3)
    assert led(world) == [
        ("pg1", 0, 10_000),
        ("", 10_000, 11_250),
        ("pg2", 11_250, 16_250),
        ("pg1", 16_250, None),
    ]


@pytest.mark.parametrize("order", list(permutations(("members", "leader", "start"))))
def test_it_does_not_matter_what_comes_first(order: tuple[str, ...]) -> None:
    """Members, their leader, and Zooscope itself."""
    world = SimulatedCluster(lab=False, live=False)
    for what in order:
        if what == "members":
            patroni(world)
        elif what == "leader":
            world.put(f"{DB}/leader", b"pg1", owner=1)
        else:
            world.cluster_state.on_session(SessionStatus("live", world.now, 1), world.now)
    assert led(world)[-1] == ("pg1", 0, None)


def test_another_session_under_the_same_path_is_another_leader() -> None:
    """Deleted and made again in one transaction: no time lies between."""
    world, lock = SimulatedCluster(lab=False), "/hadoop-ha/ns/ActiveStandbyElectorLock"
    world.put(lock, b"\x0a\x03nn1", owner=7)
    world.advance(1_000)
    gone = world.delete(lock, notify=False)
    world.notify_changes([*gone, world.put(lock, b"\x0a\x03nn2", owner=8, notify=False)])
    assert led(world, "/hadoop-ha/ns") == [("nn1", 0, 1_000), ("nn2", 1_000, None)]


@pytest.mark.parametrize("same", [True, False])
def test_the_leaders_znode_tells_of_a_time_that_nobody_saw(same: bool) -> None:
    world = patroni(SimulatedCluster(lab=False))
    world.put(f"{DB}/leader", b"pg1", owner=1)
    world.advance(1_000).cluster_state.on_session(SessionStatus("stale", world.now, 1), world.now)
    world.advance(1_000)
    if not same:
        world.tree.apply({f"{DB}/leader": None})
        world.tree.apply({f"{DB}/leader": Znode(owner=2, data=b"pg2", ctime=int(START_MS) + 1_500)})
    world.cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)
    assert led(world) == ([("pg1", 0, None)] if same else [("pg1", 0, 1_000), ("pg2", 1_500, None)])


def test_since_when_it_leads_is_known_after_a_start_where_a_znode_tells() -> None:
    """A place in line was taken before its owner led."""
    world = SimulatedCluster(lab=False, live=False)
    held = {**MEMBERS, f"{DB}/leader": 1, "/app/leader/c_0000000001": 3}
    for path, session in {f"{DB}/initialize": 0, **held}.items():
        world.put(path, owner=session, notify=False)
    world.now += 60_000
    world.cluster_state.on_session(SessionStatus("live", world.now, 1), world.now)
    assert led(world) == [("pg1", 0, None)]
    assert [since for _, since, _ in led(world, "/app/leader")] == [60_000]
    known = world.value("groups").leader_history
    assert (known[DB][0].since_or_earlier, known["/app/leader"][0].since_or_earlier) == (False, True)


def test_who_is_still_first_in_line_after_a_gap_may_have_led_before() -> None:
    world = SimulatedCluster(lab=False)
    world.put("/app/leader/c_0000000001", b"first", owner=3)
    world.advance(1_000).cluster_state.on_session(SessionStatus("stale", world.now, 1), world.now)
    world.advance(1_000).cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)
    assert led(world, "/app/leader") == [("first", 0, 1_000), ("first", 2_000, None)]
    assert [one.since_or_earlier for one in world.value("groups").leader_history["/app/leader"]] == [False, True]


def test_it_is_bounded_by_changes_and_by_time() -> None:
    world = patroni(SimulatedCluster(lab=False))
    for number in range(MAX_TERMS_PER_GROUP):
        world.put(f"{DB}/leader", b"", owner=1 + number % 2)
        world.now += 1_000
        world.delete(f"{DB}/leader")
    assert len(led(world)) == MAX_TERMS_PER_GROUP
    world.now += RETENTION_MS + 1
    assert [who for who, _, _ in led(world)] == [""], "nobody leads since then"


def test_a_node_that_is_dead_does_not_lead_though_it_is_first_in_line() -> None:
    world = SimulatedCluster().start_nodes(3)
    for who in ("node-2", "node-1"):
        world.report(who, "exited", signal=9)
    world.advance(4_000).expire("node-1")
    world.advance(1_000).expire("node-2")
    assert [who for who, _, _ in led(world, "/election")] == ["node-1", "", "node-3"]


def test_readers_hold_a_lock_together_and_nobody_is_said_to_hold_it() -> None:
    world, lock = SimulatedCluster(lab=False), "/lock/0123456789abcdef0123456789abcdef__"
    world.put(f"{lock}lock__0000000001", b"writer", owner=1)
    world.advance(1_000).delete(f"{lock}lock__0000000001")
    world.advance(1_000).put(f"{lock}rlock__0000000002", b"reader", owner=2)
    world.advance(1_000)
    assert led(world, "/lock") == [("writer", 0, 1_000), ("", 1_000, 2_000)]


def missing(world: SimulatedCluster) -> list[tuple[str, float | None]]:
    return [(one.name, one.since and one.since - START_MS) for one in world.value("groups").groups[DB].missing]


def test_a_member_that_does_not_come_back_is_away_under_its_name() -> None:
    world = patroni(SimulatedCluster(lab=False))
    world.put(f"{DB}/leader", b"pg2", owner=2)
    world.advance(1_000).delete(f"{DB}/members/pg1")
    world.advance(5_000)
    assert missing(world) == [("pg1", 1_000)]
    group = world.value("groups").groups[DB]
    assert (group.state, group.message, group.problems) == (
        "attention",
        "pg2 is the primary. pg1 is missing.",
        ["pg1 is missing."],
    )
    world.put(f"{DB}/members/pg1", b"{}", owner=3)
    assert missing(world) == [], "another session under its name is its return"
    world.delete(f"{DB}/members/pg1")
    world.now += RETENTION_MS + 1
    assert missing(world) == []


def test_when_a_member_went_is_not_known_where_nobody_saw_it() -> None:
    world = patroni(SimulatedCluster(lab=False))
    world.cluster_state.on_session(SessionStatus("stale", world.now, 1), world.now)
    world.tree.apply({f"{DB}/members/pg1": None})
    world.cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)
    assert missing(world) == [("pg1", None)]


def test_a_declaration_that_fails_tells_nobody_gone(monkeypatch: pytest.MonkeyPatch) -> None:
    world = patroni(SimulatedCluster(lab=False))
    world.put(f"{DB}/leader", b"pg1", owner=1)
    world.advance(5_000)
    before = led(world), world.summary
    with monkeypatch.context() as patch:
        patch.setattr("zkbridge.applications.patroni._HEALTHY_STATES", None)
        world.put(f"{DB}/members/pg2", b"{}", owner=2)
    group = world.value("groups").groups[DB]
    assert (group.state, group.leader, group.missing, group.message) == (
        "unknown",
        "",
        [],
        "Analyzing this application failed. See the bridge's log.",
    )
    assert DB not in world.value("groups").leader_history
    world.put(f"{DB}/members/pg1", b"{}", owner=1)  # it had read this before it failed
    world.advance(5_000)
    assert (led(world), world.summary) == before and missing(world) == []


MADE = [f"{DB}/leader", *MEMBERS, f"{DB}/members", f"{DB}/initialize", DB]


@pytest.mark.parametrize("how", ["one by one", "at once", "unseen"])
def test_a_cluster_made_at_the_path_of_another_has_no_part_in_its_past(how: str) -> None:
    """Its predecessor was said to lead until then, and members of that to be away."""
    world = patroni(SimulatedCluster(lab=False))
    world.put(f"{DB}/leader", b"pg1", owner=1)
    world.advance(60_000)
    if how == "unseen":
        world.cluster_state.on_session(SessionStatus("connecting", world.now, 1), world.now)
        world.delete(*MADE, notify=False)
        world.cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)
    else:
        for paths in [MADE] if how == "at once" else [[path] for path in MADE]:
            world.delete(*paths)
    world.advance(1_000)
    world.put(f"{DB}/initialize", b"8")
    world.put(f"{DB}/members/db-a", b"{}", owner=5)
    world.put(f"{DB}/leader", b"db-a", owner=5)
    assert led(world) == [("db-a", 61_000, None)] and missing(world) == []


def test_all_members_that_are_away_are_counted() -> None:
    """Of 60 brokers it said that 50 were away, and that a leader was who was seen before its member."""
    world = SimulatedCluster(lab=False)
    world.put(f"{DB}/initialize", b"7")
    world.put(f"{DB}/members")
    world.put(f"{DB}/leader", b"", owner=1)
    patroni(world)
    for number in range(3, 63):
        world.put(f"{DB}/members/pg{number}", b"{}", owner=number)
    world.delete(*(f"{DB}/members/pg{number}" for number in range(3, 63)))
    assert world.value("groups").groups[DB].problems == ["60 members are missing."]


STEPS = ("take 1", "take 2", "lose", "expire 1", "expire 2", "join 1", "join 2", "cut", "mend")


@settings(max_examples=60, deadline=None)
@given(st.lists(st.sampled_from(STEPS)))
def test_it_says_who_led_at_each_moment_that_was_seen(steps: list[str]) -> None:
    world, seen, truth = patroni(SimulatedCluster(lab=False)), True, []
    leader, key = "", f"{DB}/leader"
    for step in steps:
        what, _, number = step.partition(" ")
        member = f"{DB}/members/pg{number}"
        changed = []
        if what in ("lose", "take") and leader:
            changed += world.delete(key, notify=False)
            leader = ""
        if what == "take" and world.tree.get(member) is not None:
            changed.append(world.put(key, f"pg{number}".encode(), owner=int(number), notify=False))
            leader = f"pg{number}"
        elif what == "expire" and world.tree.get(member) is not None:
            changed += world.delete(*sorted(world.tree.owners[int(number)]), notify=False)
            leader = "" if leader == f"pg{number}" else leader
        elif what == "join" and world.tree.get(member) is None:
            changed.append(world.put(member, b"{}", owner=int(number), notify=False))
        elif what in ("cut", "mend") and seen is (what == "cut"):
            seen = what == "mend"
            state = "live" if seen else "stale"
            world.cluster_state.on_session(SessionStatus(state, world.now, 1 + seen), world.now)  # type: ignore[arg-type]
        if changed and seen:
            world.notify_changes(changed)
        world.advance(500)
        truth.append((world.now - START_MS - 250, leader, seen))
    for at, who, known in truth:
        said = [one for one, since, until in led(world) if since <= at and (until is None or at < until)]
        assert said == [who] or not (said or known), (at, steps)
