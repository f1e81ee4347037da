"""The layout of the state in a home, and the upgrade from the layouts of 1.0.0rc2.

    <home>/state/  web/  history/  clusters/

Only ``serve`` used it in that release. The systemd units kept the files of ``web`` in the home itself, and the Helm
chart in ``zooscope``. Both had ``history`` in the home.
"""

from __future__ import annotations

import contextlib
import os
import sqlite3
from collections.abc import Collection
from pathlib import Path

from zkbridge.common import RC1_HINT, is_rc1_schema
from zkbridge.launcher.run_dir import STATE_DIRECTORY, HomeDirectoryError, hold_lock
from zkbridge.storage.directory import StorageError, wait_until_unused

DATABASE_FILE = "zooscope.sqlite3"

# These files mark the directory of a web process. They move last, so that an interrupted upgrade resumes.
_MARKERS = ("secret-key", DATABASE_FILE)
_WEB_FILES = ("origin", "connection.toml", *(DATABASE_FILE + end for end in ("-wal", "-shm", "-journal")), *_MARKERS)

_RC2_WEB_DIRECTORIES = (".", "zooscope")
# Where the directory ends up if the state is copied one level too high or too low.
_MISPLACED_WEB_DIRECTORIES = ("web", "state/state/web", "zooscope/web", "zooscope/state/web")


def get_web_dir(home: Path) -> Path:
    return home / STATE_DIRECTORY / "web"


def upgrade(home: Path, pinned: Collection[Path] = (), *, is_dry_run: bool = False) -> bool:
    """Move the state of 1.0.0rc2 into place, and return whether there was any.

    Args:
        pinned: The files that a setting names. They stay where they are.

    Raises:
        HomeDirectoryError: The home has two states, a misplaced one or that of 1.0.0rc1, or its files cannot be moved.
    """
    try:
        if not _list_moves(home, pinned):
            return False
        with hold_lock(home / ".lock"):
            for source, target in () if is_dry_run else _list_moves(home, pinned):
                for directory in source.iterdir() if source.is_dir() else ():
                    wait_until_unused(directory)
                for parent in (home / STATE_DIRECTORY, target.parent):
                    parent.mkdir(mode=0o700, exist_ok=True)
                source.rename(target)
    except (OSError, StorageError) as error:
        raise HomeDirectoryError(f"Cannot move the state in {home} to {home / STATE_DIRECTORY}: {error}") from None
    return True


def reject_rc1_home(home: Path) -> None:
    """Raise `HomeDirectoryError` if the only state in ``home`` is where 1.0.0rc1 kept it, for each port."""
    if not os.path.exists(state := home / STATE_DIRECTORY) and (webs := sorted(home.glob("kept-*/web"))):
        raise HomeDirectoryError(
            f"1.0.0rc1 kept its state in {webs[0].parent}. If 1.0.0rc2 has already used that directory, rename it to "
            f"{state}. Otherwise, run 'zooscope serve' of 1.0.0rc2 once, and then this release."
        )


def reject_home_as_state_dir(state_dir: Path) -> None:
    """Raise `HomeDirectoryError` if a database in ``state_dir`` would be beside the real one."""
    # A home, its state directory, and the directory that the chart of 1.0.0rc2 used in the home.
    homes = [state_dir, *([state_dir.parent] if state_dir.name == "zooscope" else [])]
    for web in (state_dir / "web", *map(get_web_dir, homes)):
        if _find_markers(web):
            raise HomeDirectoryError(
                f"ZOOSCOPE_STATE_DIR is {state_dir}, but the users are stored in {web}. Remove that variable, and set "
                "ZOOSCOPE_HOME instead, as the current systemd units do. See 'zooscope docs upgrades'."
            )


def _list_moves(home: Path, pinned: Collection[Path]) -> list[tuple[Path, Path]]:
    web = get_web_dir(home)
    old = [marker for name in _RC2_WEB_DIRECTORIES for marker in _find_markers(home / name) if marker not in pinned]
    misplaced = [marker for name in _MISPLACED_WEB_DIRECTORIES for marker in _find_markers(home / name)]
    for name in reversed(_MARKERS):
        _reject_two([marker for marker in (*old, *misplaced, *_find_markers(web)) if marker.name == name])
    _reject_two(sorted({marker.parent for marker in old}))
    if misplaced:
        raise HomeDirectoryError(
            f"Found Zooscope's users in {misplaced[0].parent}, but they belong in {web}. Move that directory, and the "
            f"directories 'history' and 'clusters' next to it, to {web.parent}."
        )
    for directory in {web, *(marker.parent for marker in old)}:
        _reject_rc1_database(directory / DATABASE_FILE)
    moves = []
    # With PostgreSQL, there may be only the history. In the current layout, this can be a cluster's history_dir.
    if os.path.isdir(history := home / "history") and (old or not os.path.exists(web)):
        _reject_two([path for path in (history, web.with_name("history")) if any(path.glob("*"))])
        if any(history.glob("*")):
            moves.append((history, web.with_name("history")))
    for file in (old[0].with_name(name) for name in _WEB_FILES) if old else ():
        if os.path.exists(file) and not any(str(file).startswith(str(path)) for path in pinned):
            moves.append((file, web / file.name))
    return moves


def _reject_rc1_database(file: Path) -> None:
    # Otherwise SQLite would create a write-ahead log, and an interrupted upgrade has already moved the real one.
    uri = f"{file.as_uri()}?mode=ro&immutable=1"
    with contextlib.suppress(sqlite3.Error), contextlib.closing(sqlite3.connect(uri, uri=True)) as database:
        if is_rc1_schema(database.execute("SELECT app, name FROM django_migrations").fetchall()):
            raise HomeDirectoryError(f"The database {file} was written by 1.0.0rc1. {RC1_HINT}")


def _find_markers(directory: Path) -> list[Path]:
    return [directory / name for name in _MARKERS if os.path.exists(directory / name)]


def _reject_two(paths: list[Path]) -> None:
    if len(paths) > 1:
        raise HomeDirectoryError(
            f"Found the state of two installations: {paths[0]} and {paths[1]}. Zooscope never merges them. Move one "
            "installation's files elsewhere, and start again. See 'zooscope docs upgrades'."
        )
