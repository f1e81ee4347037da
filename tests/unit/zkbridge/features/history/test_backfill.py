"""Test the backfill, which stores the data of the znodes that existed when history recording began (the baseline).

The tests check which values are stored, and which reason is recorded for each value that is not.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing
from pathlib import Path

import msgspec

from tests.unit.zkbridge.features.history.support import NOW, open_store
from zkbridge.features.history.backfill import BASELINE_RATIO, RevealedValues, fetch_values
from zkbridge.features.history.change_store import ChangeStore
from zkbridge.features.history.messages import ReadChanges, Reconcile, Row, SnapshotChunk
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.model.znode import Znode, pack

PREVIEW_BYTES = 1_024


class FakeServer:
    def __init__(self, sizes: dict[str, int]) -> None:
        self.znodes = {
            path: Znode(zxid, zxid, ctime=NOW, mtime=NOW, data_length=size, data=bytes([zxid]) * size)
            for zxid, (path, size) in enumerate(sizes.items(), 1)
        }
        self.fetched: list[str] = []

    def get_complete(self, path: str) -> Znode | None:
        return None

    async def fetch_complete(self, paths: Sequence[str]) -> dict[str, Znode | None]:
        self.fetched += paths
        return {path: self.znodes.get(path) for path in paths}

    def reconcile(self, store: ChangeStore, unreadable: Sequence[str] = (), redacted: Sequence[str] = ()) -> None:
        previews = {
            path: pack(msgspec.structs.replace(znode, data=znode.data[:PREVIEW_BYTES]))
            for path, znode in self.znodes.items()
        }
        store.reconciler.stage_snapshot(
            SnapshotChunk(previews, frozenset(unreadable), is_first=True, redacted=frozenset(redacted))
        )
        store.reconciler.reconcile(Reconcile(len(self.znodes), NOW))

    async def backfill(self, store: ChangeStore) -> None:
        while rows := store.writer.read_rows_to_backfill().rows:
            store.writer.fill_values(await fetch_values(rows, Tree(), self, NO_FILTER))


def read_reasons(store: ChangeStore) -> dict[str, str]:
    return {
        row.name: row.missing for row in store.reader.read(ReadChanges("/", recursive=True, include_data=False)).rows
    }


async def test_baseline_stores_the_smallest_values_and_is_not_refetched_after_a_restart(tmp_path: Path) -> None:
    server = FakeServer({"/huge": 90_000, "/large": 50_000, "/medium": 42_000, "/small": 500, "/tiny": 5})
    for _ in range(2):
        store = open_store(tmp_path, int(100_000 / BASELINE_RATIO))
        server.reconcile(store)
        await server.backfill(store)
        assert read_reasons(store) == {"huge": "over-budget", "large": "", "medium": "", "small": "", "tiny": ""}
        assert [row.data for row in store.reader.read(ReadChanges("/medium")).rows] == [server.znodes["/medium"].data]
        store.close()
    assert sorted(server.fetched) == ["/large", "/medium", "/small"]


async def test_backfill_records_why_each_value_is_missing(tmp_path: Path) -> None:
    server = FakeServer(dict.fromkeys(["/unreadable", "/redacted", "/changed", "/deleted", "/protected"], 2_000))
    store = open_store(tmp_path)
    server.reconcile(store, unreadable=["/unreadable"], redacted=["/redacted"])
    assert read_reasons(store)["changed"] == "pending"
    server.znodes["/changed"] = Znode(3, 9, data_length=1, data=b"x")
    server.znodes["/protected"] = Znode(5, 5, is_unreadable=True)
    del server.znodes["/deleted"]
    await server.backfill(store)
    assert read_reasons(store) == {
        "unreadable": "was-unreadable",
        "redacted": "was-redacted",
        "changed": "overwritten",
        "deleted": "overwritten",
        "protected": "was-unreadable",
    }
    store.close()


async def test_values_are_fetched_again_after_their_file_was_lost(tmp_path: Path) -> None:
    server = FakeServer({"/large": 50_000, "/small": 500, "/written": 600})
    store = open_store(tmp_path)
    server.reconcile(store)
    await server.backfill(store)
    store.close()
    (tmp_path / "values.sqlite").unlink()
    server.znodes["/written"] = msgspec.structs.replace(server.znodes["/written"], mzxid=9)
    store = open_store(tmp_path, int(10_000 / BASELINE_RATIO))
    await server.backfill(store)
    assert read_reasons(store) == {"large": "over-budget", "small": "", "written": "overwritten"}
    assert [row.data for row in store.reader.read(ReadChanges("/small")).rows] == [server.znodes["/small"].data]
    store.close()


async def test_unreadable_value_is_fetched_only_for_the_same_write_and_within_the_budget(tmp_path: Path) -> None:
    server = FakeServer({"/same": 500, "/large": 50_000, "/redacted": 5, "/recreated": 5, "/written": 5})
    store = open_store(tmp_path)
    server.reconcile(store, unreadable=list(server.znodes))
    tree = Tree()
    tree.apply({"/": Znode()} | server.znodes | {"/recreated": Znode(8, 8), "/written": Znode(5, 9)}, 9)
    revealed = RevealedValues(tree, PathFilter(redacted=("/redacted",)), 10_000 / BASELINE_RATIO)
    updated, added = revealed.find(store.writer.read_unreadable_writes((-1, 0)).rows, lambda zxid: True)
    store.writer.fill_values(updated)
    await server.backfill(store)
    assert server.fetched == ["/same"]
    assert list(read_reasons(store).values()) == [
        "",
        "was-unreadable",
        "was-redacted",
        "was-unreadable",
        "was-unreadable",
    ]
    replacement = [("recreated", kind, 8) for kind in ("deleted", "created", "data")]
    assert [(row.name, row.kind, row.zxid) for row in added] == [*replacement, ("written", "data", 9)]
    store.close()


def test_replacement_that_has_children_is_recorded_once_and_as_a_write(tmp_path: Path) -> None:
    with closing(open_store(tmp_path)) as store:
        FakeServer({"/vault": 5}).reconcile(store, unreadable=["/vault"])
        tree = Tree()
        tree.apply({"/": Znode(), "/vault": Znode(8, 8), "/vault/key": Znode(9, 9)}, 9)
        _, added = RevealedValues(tree, NO_FILTER, 10_000).find(
            store.writer.read_last_writes(["/vault"]).rows, lambda zxid: True
        )
        assert [row.kind for row in added] == ["data"]
        store.writer.append(added, NOW)
        found_again = Row(20, 1, NOW, "created", "/", "vault", is_exact=False, readable=True)
        assert [row.kind for row in store.writer.omit_known_creations([found_again], {1: 8})] == ["acl"]


async def test_revealed_value_that_does_not_fit_is_retried_with_the_next_budget(tmp_path: Path) -> None:
    server = FakeServer({"/a": 6_000, "/b": 7_000})
    store = open_store(tmp_path)
    server.reconcile(store, unreadable=list(server.znodes))
    tree = Tree()
    tree.apply({"/": Znode()} | server.znodes, 9)
    revealed = RevealedValues(tree, NO_FILTER, 10_000 / BASELINE_RATIO)
    for expected in (["/a"], ["/a", "/b"]):
        updated, _ = revealed.find(store.writer.read_unreadable_writes((-1, 0)).rows, lambda zxid: True)
        store.writer.fill_values(updated)
        await server.backfill(store)
        assert server.fetched == expected
        revealed.reset_budget()
    store.close()
