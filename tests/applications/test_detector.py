"""Systems and recipes, wherever they are: who takes part, who leads, and what is claimed of nothing else."""

from __future__ import annotations

import json
import random
import time

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zkbridge.applications.detector import MAX_MEMBERS, ApplicationDetector, DeclarationIndex
from zkbridge.applications.registry import DECLARATIONS
from zkbridge.mirror.tree import Tree
from zkbridge.model.znode import CONTAINER_OWNER, Znode, parent_of
from zkbridge.protocol.groups import Group
from zkbridge.protocol.znodes import Change, get_sequence_number

HEX = "0123456789abcdef0123456789abcdef"
UUID = "c9c0fe03-1e4d-4f2b-9d3c-0a3b5f1d2e4f"


def build(*ephemerals: tuple[str, int, bytes], container: str = "", persistent: tuple[str, ...] = ()) -> Tree:
    tree = Tree()
    tree.apply({"/": Znode()})
    for path in persistent:
        grow(tree, path, Znode())
    for path, owner, data in ephemerals:
        grow(tree, path, Znode(owner=owner, data=data, data_length=len(data)))
    if container:
        tree.apply({container: Znode(owner=CONTAINER_OWNER)})
    return tree


def grow(tree: Tree, path: str, znode: Znode) -> None:
    if tree.get(parent_of(path)) is None:
        grow(tree, parent_of(path), Znode())
    tree.apply({path: znode})


def grown(tree: Tree, path: str, owner: int) -> Change:
    grow(tree, path, Znode(owner=owner))
    return Change(1, 0.0, "created", path)


def find(tree: Tree) -> ApplicationDetector:
    finder = ApplicationDetector(tree)
    finder.rescan()
    finder.refresh(0.0)
    return finder


def read(tree: Tree, path: str) -> Group:
    group = find(tree).get(path)
    assert group is not None
    return group


SERVICE = json.dumps({"name": "web", "id": "a1", "address": "10.0.0.7", "port": 80}).encode()

LAYOUTS = [
    ("course", "/election", ["c_0000000003", "c_0000000011"], b"", "election", 0),
    ("course", "/service_registry", ["n_0000000001", "n_0000000002"], b"http://h:8081", "registry", None),
    ("ZooKeeper election recipe", "/vote", [f"{UUID}-n_0000000001", f"{UUID}-n_0000000002"], b"a", "election", 0),
    ("ZooKeeper lock recipe", "/l", [f"{UUID}-lock-0000000001"], b"", "lock", 0),
    ("ZooKeeper lock recipe", "/l", ["x-72057594037927940-0000000001"], b"", "lock", 0),
    ("Curator LeaderLatch", "/l", [f"_c_{UUID}-latch-0000000009", f"_c_{UUID}-latch-0000000010"], b"a", "election", 0),
    ("Curator LeaderSelector or InterProcessMutex", "/leader", [f"_c_{UUID}-lock-0000000000"], b"h", "lock", 0),
    (
        "Curator read-write lock",
        "/rw",
        [f"_c_{UUID}-__READ__0000000001", f"_c_{UUID}-__WRIT__0000000002"],
        b"",
        "lock",
        None,
    ),
    ("kazoo Lock or Election", "/kz", [f"{HEX}__lock__0000000001", f"{HEX}__lock__0000000002"], b"me", "lock", 0),
    ("kazoo Lock or Election", "/kz", [f"{HEX}__rlock__0000000001"], b"me", "lock", None),
    ("kazoo Party", "/party", [f"{HEX}__party__"], b"me", "membership", None),
    ("kazoo ShallowParty", "/party", [f"{HEX}-me"], b"", "membership", None),
    ("Curator ServiceDiscovery", "/svc/web", ["a1", "a2"], SERVICE, "registry", None),
]


@pytest.mark.parametrize("case", LAYOUTS, ids=[f"{case[0]} {case[1]}" for case in LAYOUTS])
def test_each_recipe_is_recognised(case: tuple[str, str, list[str], bytes, str, int | None]) -> None:
    layout, path, names, data, kind, first = case
    group = read(build(*((f"{path}/{name}", 1 + i, data) for i, name in enumerate(names))), path)
    assert (group.kind, group.layout) == (kind, layout)
    assert [member.path for member in group.members] == [f"{path}/{name}" for name in names]
    assert group.leader == ("" if first is None else f"{path}/{names[first]}")
    assert group.certain == (layout not in ("kazoo Lock or Election", "Curator LeaderSelector or InterProcessMutex"))


@pytest.mark.parametrize(
    "names",
    [
        ["w_0000000003", "w_0000000004"],
        ["rs-1,16020,1797639612040", "rs-2,16020,1797639612041"],
        ["entry-100-0000000000", "entry-100-0000000001"],
        ["thread-0000000001", "thread-0000000002"],
        ["n_0000000001", "n_0000000002"],
        [HEX, HEX[::-1]],
        ["leader", "w-1"],
        ["a", "b"],
    ],
)
def test_of_a_layout_that_nobody_declared_only_the_sessions_are_counted(names: list[str]) -> None:
    for path in ("/election", "/app/members"):
        group = read(build(*((f"{path}/{name}", 1 + i, b"{}") for i, name in enumerate(names))), path)
        assert (group.kind, group.layout, group.leader, group.line) == ("", "", "", False)
        assert group.reason == "2 sessions own ephemeral znodes here. No known application uses this layout."


def test_a_semaphore_is_known_by_the_lock_beside_it() -> None:
    inner, other = (f"/{name}-__lock__/{HEX}__lock__0000000001" for name in ("sem", "my"))
    tree = build((f"/sem/{HEX}", 7, b"me"), (f"/sem/{HEX[::-1]}", 8, b"you"), (inner, 8, b""), (other, 8, b""))
    assert {group.path for group in find(tree).groups()} == {"/sem", "/my-__lock__"}
    group = read(tree, "/sem")
    assert (group.layout, group.leader, [one.label for one in group.members]) == ("kazoo Semaphore", "", ["me", "you"])


def test_a_system_has_what_is_below_it() -> None:
    """Those who wait for a lease of Curator's semaphore stand in a lock of their own, which is no group beside it."""
    tree = build(
        (f"/sem/leases/_c_{UUID}-lease-0000000000", 7, b""),
        (f"/sem/locks/_c_{UUID}-lock-0000000000", 8, b""),
        (f"/sem/other/_c_{UUID}-lock-0000000000", 8, b""),
    )
    finder = find(tree)
    assert {group.path: group.layout for group in finder.groups()} == {
        "/sem": "Curator semaphore",
        "/sem/other": "Curator LeaderSelector or InterProcessMutex",
    }
    assert finder.group_for_children("/sem/locks") == finder.group_for_children("/sem/leases") == finder.get("/sem")


def test_the_owner_of_the_leaders_znode_leads_whatever_the_order() -> None:
    tree = build(
        ("/solr/live_nodes/a:8983_solr", 7, b""),
        ("/solr/live_nodes/b:8983_solr", 8, b""),
        ("/solr/overseer_elect/election/7-a:8983_solr-n_0000000001", 7, b""),
        ("/solr/overseer_elect/election/8-b:8983_solr-n_0000000002", 8, b""),
    )
    finder = find(tree)
    group = finder.get("/solr")
    assert group is not None and group.leader == "", "the first in line has yet to take over"
    change(tree, finder, "/solr/overseer_elect/leader", 8, 1.0)
    group = finder.get("/solr")
    assert group is not None and group.leader == "/solr/live_nodes/b:8983_solr"
    assert [one.label for one in group.members] == ["a", "b"]


def test_a_system_is_recognised_when_the_last_of_its_znodes_comes() -> None:
    tree = build(("/app/workers/w-1", 7, b""), ("/app/workers/w-2", 8, b""), ("/app/master", 9, b"m"))
    finder = find(tree)
    assert {group.path: group.kind for group in finder.groups()} == {"/app/workers": ""}
    for path in ("/app/tasks", "/app/assign"):
        tree.apply({path: Znode()})
        finder.on_changes([Change(1, 0.0, "created", path)])
    differ = finder.refresh(1.0)
    assert {path: after is not None for path, (_, after) in differ.items()} == {"/app": True, "/app/workers": False}
    group = finder.get("/app")
    assert group is not None and (group.leader, group.role) == ("/app/master", "master")


PERMANENT = b'{"name":"db","id":"%s","address":"10.0.0.9","port":5432,"serviceType":"PERMANENT"}'


def test_persistent_services_are_found_at_once_and_as_they_come_and_go() -> None:
    tree = build()
    grow(tree, "/base/db/one", Znode(data=PERMANENT % b"one"))
    finder = find(tree)
    group = finder.get("/base/db")
    assert group is not None
    assert (group.kind, group.layout, group.leader) == ("registry", "Curator ServiceDiscovery", "")
    assert [(member.path, member.session, member.label) for member in group.members] == [
        ("/base/db/one", "", "10.0.0.9:5432")
    ]
    for kind, znode, members in (
        ("created", Znode(), ["one"]),
        ("data", Znode(data=PERMANENT % b"two"), ["one", "two"]),
        ("data", Znode(data=b"{}"), ["one"]),
        ("data", Znode(data=PERMANENT % b"two"), ["one", "two"]),
        ("deleted", None, ["one"]),
    ):
        tree.apply({"/base/db/two": znode})
        finder.on_changes([Change(1, 0.0, kind, "/base/db/two")])  # type: ignore[arg-type]
        finder.refresh(0.0)
        group = finder.get("/base/db")
        assert group is not None
        assert [member.path.rpartition("/")[2] for member in group.members] == members


def test_ephemeral_and_persistent_services_are_one_registry() -> None:
    tree = build(("/base/db/two", 7, PERMANENT % b"two"))
    grow(tree, "/base/db/one", Znode(data=PERMANENT % b"one"))
    group = read(tree, "/base/db")
    assert [(member.path, member.session) for member in group.members] == [
        ("/base/db/one", ""),
        ("/base/db/two", "0x7"),
    ]


def test_other_persistent_json_is_no_service() -> None:
    tree = build()
    for number, data in enumerate((b"{}", b'{"id":1,"name":2}', b'"address" "id" "name"', b'{"address":"id":"name":')):
        grow(tree, f"/config/{number}", Znode(data=data))
    finder = find(tree)
    assert not list(finder.groups())


@given(st.lists(st.integers(-(2**31), 2**31 - 1), unique=True, min_size=1, max_size=12), st.randoms())
def test_the_lowest_number_leads_however_names_sort(numbers: list[int], shuffle: random.Random) -> None:
    paths = [(f"/e/_c_{UUID[:-2]}{shuffle.randrange(10, 99)}-latch-{number:010d}", number) for number in numbers]
    shuffle.shuffle(paths)
    group = read(build(*((path, 1 + i, b"") for i, (path, _) in enumerate(paths))), "/e")
    by_number = [path for path, _ in sorted(paths, key=lambda item: item[1])]
    if all(number > -(10**9) for number in numbers):
        assert [member.path for member in group.members] == by_number
        assert group.leader == by_number[0]


@given(st.integers(-(2**31), 2**31 - 1))
def test_a_number_is_read_back_as_zookeeper_writes_it(number: int) -> None:
    assert get_sequence_number(f"c_{number:010d}") == number
    if number >= 0:
        assert get_sequence_number(f"lock-{number:010d}") == number


def test_names_without_a_sequence_have_no_number() -> None:
    assert [get_sequence_number(name) for name in ("host-123456789", "c_", "rs,1797639612040", "")] == [None] * 4


def test_nobody_leads_behind_a_znode_that_no_session_holds() -> None:
    tree = build(("/e/c_0000000002", 7, b""), persistent=("/e/c_0000000001", "/e/notes", "/e/task-0000000000"))
    group = read(tree, "/e")
    assert (group.leader, [member.path for member in group.members]) == ("", ["/e/c_0000000001", "/e/c_0000000002"])
    behind = build(("/e/c_0000000002", 7, b""), persistent=("/e/c_0000000003",))
    assert read(behind, "/e").leader == "/e/c_0000000002"


def test_a_stray_ephemeral_is_no_candidate() -> None:
    tree = build(("/e/c_0000000001", 1, b""), ("/e/c_0000000002", 2, b""), ("/e/hello", 3, b""))
    assert [member.number for member in read(tree, "/e").members] == [1, 2]


def test_an_election_is_remembered_while_its_parent_exists() -> None:
    tree = build(("/e/c_0000000001", 1, b""))
    finder = find(tree)
    for path, still in (("/e/c_0000000001", True), ("/e", False)):
        tree.apply({path: None})
        finder.on_changes([Change(1, 0.0, "deleted", path)])
        finder.refresh(0.0)
        assert (finder.get("/e") is not None) is still
        if still:
            empty = finder.get("/e")
            assert empty is not None and (empty.layout, empty.members) == ("course", [])
            assert empty.message == "There are no members."


def change(tree: Tree, finder: ApplicationDetector, path: str, owner: int | None, now: float) -> None:
    """Create an ephemeral, or delete a znode (``owner`` None)."""
    tree.apply({path: None if owner is None else Znode(owner=owner)})
    finder.on_changes([Change(1, now, "deleted" if owner is None else "created", path)])
    finder.refresh(now)


def test_a_lone_scratch_ephemeral_makes_no_group() -> None:
    tree = build(("/lab/eph", 1, b"x"))
    finder = find(tree)
    assert finder.get("/lab") is None
    change(tree, finder, "/lab/eph-of-the-same-session", 1, 1.0)
    assert finder.get("/lab") is None
    change(tree, finder, "/lab/another", 2, 2.0)
    group = finder.get("/lab")
    assert group is not None
    assert (group.kind, len(group.members)) == ("", 3)
    change(tree, finder, "/lab/another", None, 3.0)
    assert finder.get("/lab") is not None, "what has been a group remains one"


def test_a_stray_ephemeral_does_not_turn_an_empty_election_into_a_membership() -> None:
    tree = build(("/e/c_0000000001", 1, b""))
    finder = find(tree)
    change(tree, finder, "/e/c_0000000001", None, 1.0)
    change(tree, finder, "/e/scratch", 3, 2.0)
    group = finder.get("/e")
    assert group is not None
    assert (group.kind, group.members) == ("election", [])


def test_a_group_without_a_known_layout_is_forgotten_a_minute_after_its_last_member() -> None:
    tree = build(("/lab/a", 1, b""), ("/lab/b", 2, b""), ("/e/c_0000000001", 1, b""))
    finder = find(tree)
    for path in ("/lab/a", "/lab/b", "/e/c_0000000001"):
        change(tree, finder, path, None, 1_000.0)
    assert not finder.refresh(60_999.0)
    before = finder.get("/lab")
    assert before is not None
    assert finder.refresh(61_000.0) == {"/lab": (before, None)}
    assert {group.path for group in finder.groups()} == {"/e"}


def test_members_that_come_in_time_keep_the_group() -> None:
    tree = build(("/lab/a", 1, b""), ("/lab/b", 2, b""))
    finder = find(tree)
    change(tree, finder, "/lab/a", None, 1_000.0)
    change(tree, finder, "/lab/b", None, 1_000.0)
    change(tree, finder, "/lab/c", 3, 30_000.0)
    change(tree, finder, "/lab/d", 4, 30_000.0)
    finder.refresh(100_000.0)
    assert finder.get("/lab") is not None


def test_a_group_goes_with_its_parent() -> None:
    tree = build(("/lab/a", 1, b""), ("/lab/b", 2, b""))
    finder = find(tree)
    for path in ("/lab/a", "/lab/b", "/lab"):
        change(tree, finder, path, None, 1.0)
    assert finder.get("/lab") is None


def test_zookeepers_own_znodes_are_no_group() -> None:
    finder = find(build(("/zookeeper/x/a", 1, b"")))
    assert not list(finder.groups())


def test_members_of_an_unknown_layout_are_called_by_their_znodes() -> None:
    """By readable data only where the names say nothing. Without a payload, Curator's GroupMember writes an address."""
    tree = build(("/m/ann", 1, b"127.0.0.1"), ("/m/bob", 2, b"127.0.0.1"))
    assert [member.label for member in read(tree, "/m").members] == ["ann", "bob"]
    data = [b"\xff\xfe", b"x" * 500, b"a\nb", b" ok "]
    tree = build(*((f"/m/w-{number:010d}", 1 + number, said) for number, said in enumerate(data)))
    labels = [member.label for member in read(tree, "/m").members]
    assert labels == ["w-0000000000", "x" * 200, "w-0000000002", "ok"]


def test_a_crowd_is_cut_and_said_to_be() -> None:
    group = read(build(*((f"/m/c_{i:010d}", 1 + i, b"") for i in range(MAX_MEMBERS + 5))), "/m")
    assert len(group.members) == MAX_MEMBERS
    assert "The first 1,000 of 1,005 members are listed." in group.reason
    unknown = read(build(*((f"/m/x{i:05d}", 1 + i, b"") for i in range(MAX_MEMBERS + 5))), "/m")
    assert len(unknown.members) == MAX_MEMBERS
    assert unknown.reason.startswith("1,005 sessions own ephemeral znodes here.")


@given(st.lists(st.tuples(st.integers(0, 4), st.integers(0, 3)), max_size=30))
def test_following_changes_gives_what_reading_anew_gives(steps: list[tuple[int, int]]) -> None:
    """Each step creates a znode, or deletes it if it is there."""
    tree = build(persistent=("/e", "/app/workers", "/app/assign"))
    followed = find(tree)
    for number, where in steps:
        lock = f"/app/workers/{HEX}__lock__{number:010d}"
        path = [f"/e/c_{number:010d}", lock, "/app/master", "/app/tasks"][where]
        create = tree.get(path) is None
        tree.apply({path: Znode(owner=0 if where == 3 else number + 1) if create else None})
        followed.on_changes([Change(1, 0.0, "created" if create else "deleted", path)])
        followed.refresh(0.0)
    known = {group.path: group for group in followed.groups() if group.kind and group.members}
    assert known == {group.path: group for group in find(tree).groups() if group.kind and group.members}


def test_a_path_that_is_made_to_hurt_is_looked_up_at_once() -> None:
    """In time that grows with its length, not with the square of that."""
    marks = DeclarationIndex(DECLARATIONS)

    def took(names: int) -> float:
        began = time.process_time()
        marks.match_member("/rs" * names + "/" + ",1" * names + "x", b"")
        return time.process_time() - began

    assert min(took(8_000) for _ in range(3)) < 0.02 + 16 * min(took(1_000) for _ in range(3))
