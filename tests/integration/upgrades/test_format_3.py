"""The upgrade of a change history that holds what only the reader of 1.0.0rc6 could withhold."""

from __future__ import annotations

import shutil
from contextlib import closing
from pathlib import Path

import duckdb
import pytest

from tests.integration.upgrades import support
from tests.support.simulated_history import START_MS, SimulatedHistory
from zkbridge.features.history import migration
from zkbridge.features.history.change_tables import CHANGES_FILE, HASHES
from zkbridge.features.history.format_3 import COPY_DIRECTORY
from zkbridge.features.history.messages import ReadChanges, ReadSubtree, Reconcile, SnapshotChunk
from zkbridge.model.znode import Znode, join, name_of, pack, parent_of
from zkbridge.storage.file_format import FormatError

FIRST_ZXID = 1 << 40
VALUES = [*support.SMALL_VALUES, support.LARGE_VALUE]

# As the learner recorded them: /vault is unreadable for a while, and /vault-2 never is.
ROWS = [
    ("sorted", "created", "/vault", True),
    ("sorted", "created", "/vault-2", True),
    ("sorted", "acl", "/vault", False),
    ("sorted", "created", "/vault/unlisted", True),
    ("recent", "created", "/vault/unlisted/deep", True),
    ("archive", "data", "/vault/archived", None),
    ("archive", "data", "/vault-2", None),
    ("recent", "acl", "/vault", True),
]


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    support.unpack(next(archive for archive in support.RELEASES if "rc6" in archive.name), tmp_path)
    return tmp_path / "history/saved"


def add_rows(directory: Path) -> None:
    with duckdb.connect(directory / CHANGES_FILE) as database:
        for zxid, (table, kind, path, readable) in enumerate(ROWS, FIRST_ZXID):
            database.execute(
                f"""INSERT INTO {table} BY NAME SELECT {HASHES}, * FROM (
                    SELECT zxid: ?, number: 0, time_ms: {START_MS}, kind: ?, parent: ?, name: ?, readable: ?,
                        data: 'value'::BLOB, acl: ''
                )""",
                [zxid, kind, parent_of(path), name_of(path), readable],
            )
        database.execute(f"UPDATE watermark SET zxid = {FIRST_ZXID + len(ROWS)}")


def list_stored_paths(directory: Path) -> set[str]:
    with duckdb.connect(directory / CHANGES_FILE, read_only=True) as database:
        tables = ("sorted", "recent", "archive")
        query = " UNION ".join(f"SELECT parent, name FROM {table} WHERE zxid >= {FIRST_ZXID}" for table in tables)
        return {join(*record) for record in database.execute(query).fetchall()}


def test_history_without_unreadable_znodes_loses_nothing_and_needs_no_copy(directory: Path) -> None:
    def read_rows() -> object:
        with duckdb.connect(directory / CHANGES_FILE, read_only=True) as database:
            return database.execute("SELECT COLUMNS(lambda name: name <> 'access') FROM recent ORDER BY ALL").fetchall()

    rows = read_rows()
    migration.migrate_directory(directory, is_dry_run=False)
    assert read_rows() == rows
    assert not (directory / COPY_DIRECTORY).exists()


def test_unreadable_subtree_is_erased_after_a_copy(directory: Path, caplog: pytest.LogCaptureFixture) -> None:
    add_rows(directory)
    paths = list_stored_paths(directory)
    migration.migrate_directory(directory, is_dry_run=False)
    assert list_stored_paths(directory) == {"/vault", "/vault-2"}
    copy = directory / COPY_DIRECTORY
    assert str(copy) in caplog.text
    assert list_stored_paths(copy) == paths
    assert (copy / "values.sqlite").read_bytes() == (directory / "values.sqlite").read_bytes()
    with duckdb.connect(copy / CHANGES_FILE, read_only=True) as database:
        assert database.execute("FROM format").fetchall() == [(2,)]


def test_erased_past_is_unknown_and_is_recorded_again_without_creations(directory: Path) -> None:
    add_rows(directory)
    with closing(SimulatedHistory(directory)) as history:
        store, end_zxid = history.store, FIRST_ZXID + 100
        assert history.list_values("/app/config") == VALUES
        znodes = {"/vault": Znode(FIRST_ZXID, FIRST_ZXID), "/vault/unlisted": Znode(FIRST_ZXID + 3, FIRST_ZXID + 3)}
        store.reconciler.stage_snapshot(SnapshotChunk({path: pack(znode) for path, znode in znodes.items()}))
        store.reconciler.reconcile(Reconcile(end_zxid, START_MS + 1))
        assert [row.access or row.kind for row in store.reader.read(ReadChanges("/vault", recursive=True)).rows] == [
            "created",
            "regained",
        ]
        for zxid, expected in ((end_zxid, ["was-unreadable"]), (end_zxid + 1, ["", ""])):
            past = store.reader.read_subtree(ReadSubtree("/vault", (zxid, 0)))
            assert [znode.missing for znode in past.znodes] == expected


def test_nothing_is_erased_if_the_copy_fails(directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*arguments: object) -> None:
        raise OSError("No space left on device")

    add_rows(directory)
    paths = list_stored_paths(directory)
    monkeypatch.setattr(shutil, "copy", fail)
    with pytest.raises(FormatError):
        migration.migrate_directory(directory, is_dry_run=False)
    assert list_stored_paths(directory) == paths
    assert not list(directory.glob(f"{COPY_DIRECTORY}*"))


def test_copy_is_not_started_without_room_for_it(directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    add_rows(directory)
    disk = shutil.disk_usage(directory)._replace(free=1000)
    monkeypatch.setattr(shutil, "disk_usage", lambda path: disk)
    with pytest.raises(FormatError, match="free space"):
        migration.migrate_directory(directory, is_dry_run=False)
    assert not list(directory.glob(f"{COPY_DIRECTORY}*"))


def test_copy_is_never_opened(directory: Path) -> None:
    add_rows(directory)
    migration.migrate_directory(directory, is_dry_run=False)
    with pytest.raises(FormatError, match="rc6"):
        migration.migrate_directory(directory / COPY_DIRECTORY, is_dry_run=False)
