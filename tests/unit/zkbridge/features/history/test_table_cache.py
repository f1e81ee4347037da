"""Readers that page through different past states at the same time."""

from pathlib import Path

import pytest

from tests.unit.zkbridge.features.history.past_topics import PastTopics, row
from zkbridge.features.history import lifetimes, table_cache
from zkbridge.features.history.change_tables import query_int
from zkbridge.features.history.messages import ReadReach, ReadSubtree


@pytest.mark.parametrize(("max_tables", "expected_build_count"), [(2, 2), (1, 7)])
def test_readers_do_not_evict_each_other(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, max_tables: int, expected_build_count: int
) -> None:
    monkeypatch.setattr(table_cache, "MAX_TABLES", max_tables)
    store = PastTopics(tmp_path).store
    paths = ["/a", "/a/b", "/a/c", "/a/d"]
    rows = [row(1 + number, "created", path, b"old") for number, path in enumerate(paths)]
    store.writer.append(rows + [row(11 + number, "data", path, b"new") for number, path in enumerate(paths)], 30)
    built_zxids = []
    select_existing = lifetimes.select_existing
    monkeypatch.setattr(lifetimes, "select_existing", lambda zxid: built_zxids.append(zxid) or select_existing(zxid))
    for after, path in zip(["", *paths], paths, strict=False):
        for zxid, data in ((10, b"old"), (20, b"new")):
            page = store.reader.read_subtree(ReadSubtree("/a", (zxid, 0), after, limit=1))
            assert [(znode.path, znode.data) for znode in page.znodes] == [(path, data)]
        assert len(store.reader.read_subtree(ReadSubtree("/a", (15, 0), depth=0)).znodes) == 1
    assert len(built_zxids) - built_zxids.count(15) == expected_build_count


def test_finished_and_abandoned_reads_release_their_tables(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    store = PastTopics(tmp_path).store
    store.writer.append([row(1, "created", "/a", b""), row(2, "created", "/a/b", b"")], 30)

    def count_tables() -> int:
        query = "SELECT count(*) FROM duckdb_tables() WHERE table_name ^@ 'past_subtree_'"
        return query_int(store.reader._database, query)

    for zxid, after in ((10, ""), (20, ""), (10, "/a")):
        store.reader.read_subtree(ReadSubtree("/a", (zxid, 0), after, limit=1))
    assert count_tables() == 1
    monkeypatch.setattr(table_cache, "IDLE_SECONDS", -1)
    store.reader.read_reach(ReadReach())
    assert count_tables() == 0
