"""The files and layouts from before 1.0.0rc4 are refused, and left as they are."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from dashboard.cli import state
from dashboard.cli.startup import check_layout
from tests.integration.upgrades import support
from zkbridge.common.clusters import Cluster, ConfigError
from zkbridge.features.history.change_tables import CHANGES_FORMAT
from zkbridge.features.history.migration import migrate_directory
from zkbridge.storage.database import DATABASE_FILE, DATABASE_FORMAT
from zkbridge.storage.directory import StorageError
from zkbridge.storage.ownership import OWNER_FILE, OwnerKind


@contextmanager
def refused_untouched(directory: Path) -> Iterator[None]:
    before = support.read_tree(directory)
    with pytest.raises((ConfigError, StorageError), match="8799b745"):
        yield
    assert support.read_tree(directory) == before


def claim(directory: Path, kind: OwnerKind = "entry") -> None:
    state.prepare_run(directory / "web", [Cluster("saved", "zk1")], kind, "", lambda message: None)


@pytest.mark.parametrize(
    ("source", "target"),
    [("web", "state/web"), ("web", "."), ("web", "zooscope"), ("web", "kept-8000/web"), ("history", "history")],
)
def test_home_is_refused(tmp_path: Path, source: str, target: str) -> None:
    support.unpack_as_too_old(tmp_path)
    shutil.copytree(tmp_path / source, tmp_path / "home" / target)
    with refused_untouched(tmp_path):
        check_layout({"ZOOSCOPE_HOME": str(tmp_path / "home")})


@pytest.mark.parametrize(("name", "kind"), [("saved", "entry"), ("saved", "named-run"), ("saved-0123abcd", "entry")])
def test_cluster_directory_is_refused(tmp_path: Path, name: str, kind: OwnerKind) -> None:
    support.unpack_as_too_old(tmp_path)
    directory = (tmp_path / "history/saved").rename(tmp_path / "history" / name)
    with refused_untouched(tmp_path):
        claim(tmp_path, kind)
    with refused_untouched(tmp_path):
        migrate_directory(directory, is_dry_run=False)


@pytest.mark.parametrize("host", ["zk1", "another"])
def test_directory_that_rc4_migrated_but_never_used_opens_for_its_own_ensemble(tmp_path: Path, host: str) -> None:
    support.unpack(support.RELEASES[0], tmp_path)
    (tmp_path / "history/saved/connect-string").write_text(f"{host}:2181\n")
    claim(tmp_path)
    assert (tmp_path / "history/saved~1").exists() == (host == "another")


def test_single_file_is_refused(tmp_path: Path) -> None:
    with closing(CHANGES_FORMAT.open(tmp_path)) as connection:
        connection.execute("UPDATE format SET version = 1")
    with refused_untouched(tmp_path):
        CHANGES_FORMAT.open(tmp_path)


def test_write_ahead_log_of_a_killed_bridge_is_read_but_not_applied(tmp_path: Path) -> None:
    directory = tmp_path / "history/saved"
    (tmp_path / "running").mkdir()
    with closing(DATABASE_FORMAT.open(tmp_path / "running")) as connection:
        connection.executescript("UPDATE format SET version = 3")
        shutil.copytree(tmp_path / "running", directory)
    before = support.read_tree(directory)
    with pytest.raises(StorageError, match="8799b745"):
        claim(tmp_path)
    (directory / f"{DATABASE_FILE}-shm").unlink()  # SQLite's temporary index of the log.
    assert support.read_tree(directory) == before


def test_what_rc4_has_left_behind_does_not_prevent_a_start(tmp_path: Path) -> None:
    support.unpack(support.RELEASES[0], tmp_path / "state")
    support.unpack_as_too_old(tmp_path / "kept-8001")
    for unused in ("state/history/saved-0123abcd", "state/history/saved~1", "history/other"):
        shutil.copytree(tmp_path / "kept-8001/history/saved", tmp_path / unused)
    key = (tmp_path / "state/web/secret-key").rename(tmp_path / "secret-key")
    home = str(tmp_path)
    check_layout({"ZOOSCOPE_HOME": home, "ZOOSCOPE_STATE_DIR": home, "ZOOSCOPE_SECRET_KEY_FILE": str(key)})
    claim(tmp_path / "state")
    assert {OWNER_FILE, DATABASE_FILE} <= {file.name for file in (tmp_path / "state/history/saved").iterdir()}
