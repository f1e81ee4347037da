"""Test the upgrade from the state layouts of 1.0.0rc2."""

from __future__ import annotations

import contextlib
import itertools
from pathlib import Path
from unittest import mock

import pytest

from dashboard.cli.startup import upgrade_layout
from zkbridge.common.clusters import ConfigError
from zkbridge.storage.directory import DATABASE_LOCK_FILE, StorageDirectory

WEB_FILES = ("zooscope.sqlite3", "zooscope.sqlite3-wal", "secret-key", "origin")
UPGRADED = {f"state/web/{name}": name for name in WEB_FILES} | {"state/history/prod/state.sqlite": "state.sqlite"}


def create(home: Path, *names: str) -> None:
    for name in names:
        (home / name).parent.mkdir(parents=True, exist_ok=True)
        (home / name).write_text(Path(name).name)


def create_rc2(home: Path, web: str) -> None:
    create(home, "history/prod/state.sqlite", *(f"{web}/{name}" for name in WEB_FILES))


def read(home: Path) -> dict[str, str]:
    files = (file for file in home.rglob("*") if file.is_file() and not file.name.endswith("lock"))
    return {str(file.relative_to(home)): file.read_text() for file in files}


def upgrade(home: Path, **variables: str) -> bool:
    return upgrade_layout({"ZOOSCOPE_HOME": str(home), **variables})


@pytest.mark.parametrize("web", [".", "zooscope"], ids=["units", "chart"])
@pytest.mark.parametrize("completed_moves", range(len(UPGRADED)))
def test_upgrade_resumes_after_a_crash_at_any_step(tmp_path: Path, web: str, completed_moves: int) -> None:
    create_rc2(tmp_path, web)
    steps, rename = itertools.count(), Path.rename

    def rename_or_crash(source: Path, target: Path) -> None:
        if next(steps) == completed_moves:
            raise SystemExit
        rename(source, target)

    with mock.patch.object(Path, "rename", rename_or_crash), pytest.raises(SystemExit):
        upgrade(tmp_path)
    assert upgrade(tmp_path)
    assert read(tmp_path) == UPGRADED
    assert not upgrade(tmp_path)


def test_state_dir_of_the_old_units_means_the_home(tmp_path: Path) -> None:
    create_rc2(tmp_path, ".")
    assert upgrade(tmp_path, ZOOSCOPE_STATE_DIR=str(tmp_path))
    assert read(tmp_path) == UPGRADED


def test_history_moves_without_a_local_database_but_not_if_it_is_a_history_dir(tmp_path: Path) -> None:
    create(tmp_path, "postgres/history/prod/state.sqlite", "serve/history/prod/state.sqlite", "serve/state/web/origin")
    assert upgrade(tmp_path / "postgres")
    assert (tmp_path / "postgres/state/history/prod").exists()
    assert not upgrade(tmp_path / "serve")


def test_files_that_a_setting_names_stay(tmp_path: Path) -> None:
    create_rc2(tmp_path, ".")
    upgrade(tmp_path, DATABASE_URL=f"sqlite:///{tmp_path}/zooscope.sqlite3")
    assert {name for name in read(tmp_path) if "/" not in name} == {"zooscope.sqlite3", "zooscope.sqlite3-wal"}


@pytest.mark.parametrize("other", [".", "zooscope", "web", "state/state/web"])
def test_two_databases_are_refused_and_both_named(tmp_path: Path, other: str) -> None:
    create_rc2(tmp_path, other)
    create(tmp_path, "state/web/zooscope.sqlite3")
    before = read(tmp_path)
    with pytest.raises(ConfigError) as caught:
        upgrade(tmp_path)
    assert all(str(tmp_path / web / "zooscope.sqlite3") in str(caught.value) for web in (other, "state/web"))
    assert read(tmp_path) == before


@pytest.mark.parametrize(
    ("database", "state_dir"),
    [("web", ""), ("zooscope/state/web", ""), ("old/state/web", "old"), ("old/web", "old"), ("state/web", "zooscope")],
)
def test_no_empty_database_is_created_beside_a_copied_one(tmp_path: Path, database: str, state_dir: str) -> None:
    create(tmp_path, f"{database}/zooscope.sqlite3")
    with pytest.raises(ConfigError, match=str(tmp_path / database)):
        upgrade(tmp_path, ZOOSCOPE_STATE_DIR=state_dir and str(tmp_path / state_dir))


def test_nothing_moves_while_an_old_bridge_is_running(tmp_path: Path) -> None:
    create_rc2(tmp_path, ".")
    before = read(tmp_path)
    with contextlib.closing(StorageDirectory(tmp_path / "history/prod", DATABASE_LOCK_FILE)) as lock:
        lock.open()
        with pytest.raises(ConfigError, match="history/prod"):
            upgrade(tmp_path)
    assert read(tmp_path) == before
