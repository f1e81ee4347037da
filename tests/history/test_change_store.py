"""`zkbridge.history.change_store`: what was kept is found again, whatever is sorted, forgotten or missed."""

from __future__ import annotations

import random
from collections.abc import Iterator
from pathlib import Path

import pytest

from zkbridge.history import change_store as module
from zkbridge.history.change_store import DAY_MS, ChangeStore
from zkbridge.history.messages import (
    FillMetadata,
    Opened,
    PastSubtree,
    ReadChanges,
    ReadSubtree,
    Reconcile,
    Row,
    SnapshotChunk,
    ZnodeMetadata,
)
from zkbridge.history.time_series_store import StorageError
from zkbridge.model.znode import CONTAINER_OWNER, TTL_OWNER, Znode, join, name_of, pack, parent_of

NOW = 1_800_000_000_000


@pytest.fixture
def store(tmp_path: Path) -> Iterator[ChangeStore]:
    found = ChangeStore(tmp_path, 1 << 30, 30, lambda: NOW / 1000)
    found.open()
    yield found
    found.close()


def row(zxid: int, kind: str, path: str, data: bytes | None = None, number: int = 0, **more: object) -> Row:
    return Row(zxid, number, NOW + zxid, kind, parent_of(path), name_of(path), data=data, **more)  # type: ignore[arg-type]


class Ensemble:
    """A tree that changes at random, and what is to be found of that."""

    def __init__(self, seed: int) -> None:
        self.random, self.zxid = random.Random(seed), 0
        self.tree: dict[str, Znode] = {}

    def change(self) -> Row:
        self.zxid += 1
        path = f"/{self.random.choice('abc')}{self.random.choice(['', 'é', ' %_'])}"
        path += f"/{self.random.choice('xy')}" if self.random.random() < 0.5 else ""
        znode, data = self.tree.get(path), self.random.randbytes(self.random.randrange(20))
        if znode is None:
            self.tree[path] = Znode(self.zxid, self.zxid, 0, NOW + self.zxid, NOW + self.zxid, data=data)
            return row(self.zxid, "created", path, data, version=0, readable=True)
        if self.random.random() < 0.3:
            del self.tree[path]
            return row(self.zxid, "deleted", path)
        version = znode.version + 1
        self.tree[path] = Znode(znode.czxid, self.zxid, 0, znode.ctime, NOW + self.zxid, version, data=data)
        return row(self.zxid, "data", path, data, version=version, readable=True)

    def list(self, store: ChangeStore) -> None:
        store.stage_snapshot(SnapshotChunk({path: pack(znode) for path, znode in self.tree.items()}))
        store.reconcile(Reconcile(self.zxid, NOW + self.zxid))


def state(rows: list[Row]) -> dict[str, tuple[int, bytes | None]]:
    """The tree that the rows lead to."""
    tree: dict[str, tuple[int, bytes | None]] = {}
    for one in rows:
        path = join(one.parent, one.name)
        if one.kind == "deleted":
            del tree[path]
        elif one.kind != "gap":
            tree[path] = one.version, one.data
    return tree


@pytest.mark.parametrize("seed", range(3))
def test_a_random_history_is_kept_as_it_was_and_gaps_end_in_the_same_tree(
    store: ChangeStore, seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "SORT_THRESHOLD_ROWS", 25)
    ensemble, heard = Ensemble(seed), list[Row]()
    for _ in range(10):
        rows = [ensemble.change() for _ in range(ensemble.random.randrange(1, 12))]
        if ensemble.random.random() < 0.3:
            ensemble.list(store)  # nobody heard these rows
        else:
            store.append(rows, NOW + ensemble.zxid)
            heard += rows
        store.run_maintenance()
    everything = store.read(ReadChanges("/", recursive=True, limit=10_000, include_gaps=True)).rows
    kept = [one for one in everything if one in heard]
    assert kept == heard
    assert state(everything) == {path: (znode.version, znode.data) for path, znode in ensemble.tree.items()}
    for path in {join(one.parent, one.name) for one in heard}:
        mine = [one for one in everything if one.kind == "gap" or join(one.parent, one.name) == path]
        assert store.read(ReadChanges(path, limit=10_000, include_gaps=True)).rows == mine
        below = [
            one for one in everything if one.kind == "gap" or f"{join(one.parent, one.name)}/".startswith(path + "/")
        ]
        assert store.read(ReadChanges(path, recursive=True, limit=10_000, include_gaps=True)).rows == below


def test_pages_of_rows_join_without_a_hole(store: ChangeStore) -> None:
    rows = [row(1 + number // 4, "data", f"/a/{number % 3}", number=number % 4) for number in range(40)]
    store.append(rows, NOW)
    found: list[Row] = []
    while page := store.read(
        ReadChanges("/a", True, after=(found[-1].zxid, found[-1].number) if found else None, limit=7, include_gaps=True)
    ).rows:
        found += page
    assert found == rows
    last = store.read(ReadChanges("/a", True, limit=7, latest=True, include_gaps=True)).rows
    before = store.read(
        ReadChanges("/a", True, before=(last[0].zxid, last[0].number), limit=7, latest=True, include_gaps=True)
    ).rows
    assert before + last == rows[-14:]


def test_what_was_deleted_is_found_by_a_part_of_its_path(store: ChangeStore) -> None:
    store.append([row(1, "created", "/app/Orders"), row(2, "deleted", "/app/Orders"), row(3, "deleted", "/other")], NOW)
    found = store.read(ReadChanges("/", recursive=True, kind="deleted", text="p/order")).rows
    assert [(one.zxid, one.kind) for one in found] == [(2, "deleted")]


def test_what_the_leader_tells_later_replaces_what_watches_told(store: ChangeStore) -> None:
    store.append([row(1, "created", "/a"), row(5, "data", "/a", b"5", writes=4)], NOW)
    exact = [row(zxid, "data", "/a", str(zxid).encode()) for zxid in range(2, 6)]
    store.append(exact, NOW, overwrite_from_zxid=2)
    assert store.read(ReadChanges("/a")).rows == [row(1, "created", "/a"), *exact]


def test_a_comparison_finds_that_a_znode_may_not_be_read_any_more(store: ChangeStore) -> None:
    store.append([row(5, "created", "/a", b"0", version=0, readable=True)], NOW)
    store.stage_snapshot(SnapshotChunk({"/a": pack(Znode(5, 5))}, frozenset(["/a"])))
    store.reconcile(Reconcile(9, NOW))
    found = store.read(ReadChanges("/a"))
    assert (found.rows[-1].kind, found.rows[-1].readable, [*found.protected_until]) == ("acl", False, ["/a"])


def test_a_deletion_that_was_found_has_the_time_in_which_it_happened(store: ChangeStore) -> None:
    store.append([row(1, "created", "/a", b"0", version=0), row(2, "created", "/config", version=-1)], NOW + 10)
    # ZooKeeper's own configuration has the version -1.
    store.stage_snapshot(SnapshotChunk({"/config": pack(Znode(2, 2, version=-1))}))
    store.reconcile(Reconcile(9, NOW + 60_000))
    found = store.read(ReadChanges("/", recursive=True, after=(2, 0))).rows
    assert [(one.kind, one.name, one.since_ms, one.time_ms) for one in found] == [
        ("deleted", "a", NOW + 10, NOW + 60_000)
    ]


def test_what_was_heard_before_the_comparison_counts_once(store: ChangeStore) -> None:
    """The tree that was read has a write already whose event came later, with one that the tree has not."""
    store.append([row(1, "created", "/a", b"0", version=0), row(2, "data", "/a", b"1", version=1)], NOW)
    store.append([row(9, "data", "/a", b"6", version=6, writes=2), row(7, "created", "/b", b"", version=0)], 0)
    store.stage_snapshot(SnapshotChunk({"/a": pack(Znode(1, 7, version=5)), "/b": pack(Znode(7, 7))}))
    store.reconcile(Reconcile(6, NOW + 6))
    found = store.read(ReadChanges("/", recursive=True, include_gaps=True)).rows
    assert [(one.zxid, one.kind, one.version, one.writes, one.is_exact) for one in found] == [
        (1, "created", 0, 1, True),
        (2, "data", 1, 1, True),
        (2, "gap", -1, 1, True),
        (7, "created", 0, 1, True),
        (8, "data", 4, 3, False),
        (9, "data", 6, 2, True),
    ]


def test_an_ensemble_that_was_restored_has_its_old_versions_again(store: ChangeStore) -> None:
    store.append([row(5, "created", "/a", b"0", version=0), row(8, "data", "/a", b"1", version=1)], NOW)
    old = Znode(5, 5, ctime=NOW, mtime=NOW, data_length=1, data=b"0")
    store.stage_snapshot(SnapshotChunk({"/a": pack(old)}))
    store.reconcile(Reconcile(9, NOW))
    last = store.read(ReadChanges("/a")).rows[-1]
    assert (last.kind, last.version, last.data, last.is_exact) == ("data", 0, b"0", False)
    store.append([], 0, overwrite_from_zxid=6)
    assert [one.zxid for one in store.read(ReadChanges("/a")).rows] == [5]


def test_what_was_replaced_goes_when_its_days_are_over_and_the_last_state_stays(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "SORT_THRESHOLD_ROWS", 1)
    now = [NOW]
    store = ChangeStore(tmp_path, 1 << 30, 30, lambda: now[0] / 1000)
    store.open()
    store.append(
        [row(1, "created", "/a", b"1"), row(2, "data", "/a", b"2"), row(3, "created", "/b"), row(4, "deleted", "/b")], 1
    )
    store.run_maintenance()
    now[0] += 31 * DAY_MS
    store.append([Row(9, 0, now[0], "data", "/", "a", data=b"9"), Row(10, 0, now[0], "created", "/", "c")], 1)
    store.run_maintenance()
    found = store.read(ReadChanges("/", recursive=True, include_gaps=True)).rows
    kinds = [(1, "created"), (2, "data"), (4, "gap"), (9, "data"), (10, "created")]
    assert [(one.zxid, one.kind) for one in found] == kinds
    store.close()


def test_the_file_stays_below_its_size(tmp_path: Path) -> None:
    size, each, times = 64 << 20, 2_000, 16
    store = ChangeStore(tmp_path, size, 30, lambda: NOW / 1000)
    store.open()
    made = random.Random(1)
    for turn in range(times):
        store.append(
            [row(turn * each + one, "data", f"/{one % 50}", made.randbytes(1_500)) for one in range(each)], NOW
        )
        store.run_maintenance()
        assert sum(file.stat().st_size for file in tmp_path.iterdir()) < size
    found = store.read(ReadChanges("/7", limit=10_000, include_gaps=True)).rows
    assert found[-1].zxid == times * each - 43
    assert each // 50 < sum(one.data is not None for one in found) < times * each // 50
    store.close()


def test_a_folder_has_one_user_and_a_broken_file_is_said_in_words(store: ChangeStore, tmp_path: Path) -> None:
    other = ChangeStore(tmp_path, 1 << 30, 30)
    with pytest.raises(StorageError, match="another Zooscope"):
        other.open()
    broken = tmp_path / "broken"
    broken.mkdir()
    (broken / module.CHANGES_FILE).write_bytes(b"no database" * 1_000)
    with pytest.raises(StorageError, match=f"the file {module.CHANGES_FILE} cannot be used"):
        ChangeStore(broken, 1 << 30, 30).open()


def test_what_is_hidden_or_redacted_later_is_removed(tmp_path: Path) -> None:
    store = ChangeStore(tmp_path, 1 << 30, 30)
    store.open()
    store.append(
        [row(1, "created", "/a/b", b"1"), row(2, "created", "/ab", b"2"), row(3, "created", "/c/d", b"3")], NOW
    )
    store.close()
    store.open(hidden=["/a"], redacted=["/c"])
    found = store.read(ReadChanges("/", recursive=True, include_gaps=True)).rows
    assert [(one.name, one.data, one.missing) for one in found] == [("ab", b"2", ""), ("d", None, "was-redacted")]
    store.close()


def test_it_tells_what_could_not_be_read_in_the_end(store: ChangeStore) -> None:
    store.append([row(1, "created", "/a", b"1", readable=True), row(2, "created", "/b", b"1", readable=True)], NOW)
    store.append(
        [row(3, "acl", "/a", readable=False), row(4, "acl", "/b", readable=False), row(5, "deleted", "/a")], NOW
    )
    store.append([row(6, "acl", "/b", readable=True)], NOW)
    store.append([row(7, "created", "/a", b"2", readable=True)], NOW)  # another one, perhaps of somebody else
    assert store.read(ReadChanges("/", recursive=True)).protected_until == {"/a": 6}


def subtree(store: ChangeStore, path: str, zxid: int, number: int = 0, limit: int = 2) -> dict[str, bytes | None]:
    """All pages of what existed before then."""
    found: dict[str, bytes | None] = {}
    page = PastSubtree([], (zxid, number), True)
    while page.has_more:
        page = store.read_subtree(ReadSubtree(path, page.before, next(reversed(found), ""), limit))
        found |= {znode.path: znode.data for znode in page.znodes}
    return found


def test_any_moment_of_a_random_history_is_read_as_it_was(store: ChangeStore, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "SORT_THRESHOLD_ROWS", 25)
    monkeypatch.setattr(module, "MAX_DELETION_PAUSE_MS", -1)  # each deletion is a moment of its own
    ensemble = Ensemble(1)
    moments = [dict(ensemble.tree)]
    for _ in range(60):
        store.append([ensemble.change()], NOW)
        store.run_maintenance()
        moments.append(dict(ensemble.tree))
    for zxid in range(1, 61, 7):
        tree = {path: znode.data for path, znode in moments[zxid - 1].items()}
        assert subtree(store, "/", zxid) == tree
        assert subtree(store, "/a", zxid) == {path: tree[path] for path in tree if f"{path}/".startswith("/a/")}


def test_before_its_deletion_a_subtree_has_everything_that_went_with_it(store: ChangeStore) -> None:
    paths = ["/a", "/a/b", "/a/b/c", "/a-b", "/a/b-c"]
    store.append([row(at, "created", path, path.encode()) for at, path in enumerate(paths, 1)], NOW)
    # Long before, one child alone was deleted; then, after the last write, everything from below.
    store.append(
        [row(10, "deleted", "/a/b-c"), row(20_000, "data", "/a/b", b"last"), row(20_001, "deleted", "/a/b/c")], NOW
    )
    store.append(
        [row(20_002, "deleted", "/other"), row(20_003, "deleted", "/a/b"), row(20_003, "deleted", "/a", number=1)], NOW
    )
    whole = {"/a": b"/a", "/a/b": b"last", "/a/b/c": b"/a/b/c"}
    assert subtree(store, "/a", 20_003) == subtree(store, "/a", 20_003, 1) == whole
    assert subtree(store, "/a/b", 20_003) == {"/a/b": b"last", "/a/b/c": b"/a/b/c"}
    assert subtree(store, "/a", 20_000)["/a/b"] == b"/a/b", "no deletion: just before this write"
    assert subtree(store, "/a", 20_004) == {}


def test_the_acl_is_that_of_the_same_znode_and_unknown_after_a_change_that_was_not_heard(store: ChangeStore) -> None:
    def acl() -> str:
        (znode,) = store.read_subtree(ReadSubtree("/a", (99, 0))).znodes
        return znode.acl

    store.append(
        [row(1, "created", "/a", acl="first", znode_kind="container"), row(2, "acl", "/a", version=1, acl="second")],
        NOW,
    )
    assert acl() == "second"
    store.stage_snapshot(SnapshotChunk({"/a": pack(Znode(1, 1, aversion=1))}))
    store.reconcile(Reconcile(3, NOW))
    assert acl() == "second"
    store.stage_snapshot(SnapshotChunk({"/a": pack(Znode(1, 1, aversion=2))}))
    store.reconcile(Reconcile(4, NOW))
    assert acl() == ""
    store.append([row(5, "acl", "/a", acl="third"), row(6, "deleted", "/a"), row(7, "created", "/a")], NOW)
    assert acl() == ""


def test_containers_and_ttl_znodes_are_known_to_whoever_begins_again(store: ChangeStore) -> None:
    rows = [
        row(1, "created", "/c", znode_kind="container"),
        row(2, "created", "/t", znode_kind="ttl", ttl_ms=500),
        row(3, "created", "/gone", znode_kind="container"),
        row(4, "deleted", "/gone"),
        row(5, "created", "/again", znode_kind="container"),
        row(6, "deleted", "/again"),
        row(7, "created", "/again", znode_kind="persistent"),
    ]
    store.append(rows, NOW)
    assert store.resume_info == Opened(), "nobody continues there"
    store.append([], NOW, resume_state=b"7")
    assert store.resume_info == Opened(b"7", {"/c": CONTAINER_OWNER, "/t": TTL_OWNER | 500})


def test_a_snapshot_of_the_leader_tells_acls_and_kinds_of_before(store: ChangeStore) -> None:
    def rule(acl: str = '[{"scheme": "ip"}]', aversion: int = 0, kind: str = "", ttl: int = 0) -> ZnodeMetadata:
        return ZnodeMetadata(acl, aversion, kind, ttl)  # type: ignore[arg-type]

    store.append([row(1, "created", "/gone"), row(2, "deleted", "/gone"), row(3, "created", "/heard", acl="told")], NOW)
    store.stage_snapshot(SnapshotChunk({f"/{name}": pack(Znode(4, 4)) for name in ("plain", "mine", "ttl")}))
    store.stage_snapshot(SnapshotChunk({"/set": pack(Znode(4, 4, aversion=2)), "/heard": pack(Znode(3, 3))}))
    store.reconcile(Reconcile(5, NOW))
    store.append([row(7, "created", "/later")], NOW)
    rules = {"/mine": rule(), "/ttl": rule("[]", 0, "ttl", 500), "/set": rule("[]", 2), "/heard": rule("[]")}
    store.fill_metadata(FillMetadata(6, NOW, rules))
    past = store.read_subtree(ReadSubtree("/", (9, 0))).znodes
    assert {znode.path: (znode.acl, znode.kind, znode.ttl_ms) for znode in past} == {
        "/heard": ("told", "", 0),
        "/later": ("", "", 0),
        "/mine": ('[{"scheme": "ip"}]', "persistent", 0),
        "/plain": ('[{"scheme":"world","id":"anyone","perms":"cdrwa"}]', "persistent", 0),
        "/set": ("[]", "persistent", 0),
        "/ttl": ("[]", "ttl", 500),
    }
    assert store.read_subtree(ReadSubtree("/gone", (2, 0))).znodes[0].acl == ""


def test_builtin_znodes_are_not_listed_as_changes_in_1970(store: ChangeStore) -> None:
    znodes = {"/": Znode(), "/zookeeper": Znode(), "/app": Znode(1, 1, 0, NOW, NOW)}
    store.stage_snapshot(SnapshotChunk({path: pack(znode) for path, znode in znodes.items()}))
    store.reconcile(Reconcile(1, NOW + 1))
    assert [(change.name, change.time_ms) for change in store.read(ReadChanges("/", recursive=True)).rows] == [
        ("app", NOW)
    ]


def test_past_subtree_has_the_sequence_counter_of_a_drained_queue(store: ChangeStore) -> None:
    child = "/q/e-0000000049"
    rows = [row(1, "created", "/q"), row(2, "created", child), row(3, "deleted", child)]
    store.append([*rows, row(4, "created", "/q/config"), row(9, "created", "/q/e-0000000050")], NOW)
    znodes = store.read_subtree(ReadSubtree("/q", (5, 0))).znodes
    assert {znode.path: znode.sequence_counter for znode in znodes} == {"/q": 50, "/q/config": 0}
