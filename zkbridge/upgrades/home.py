"""Move the state of an earlier release to ``state`` in its home. Each move is one rename, so a crash loses nothing.

kept-PORT/                  ``serve``, up to c2769996.
zooscope.sqlite3 and others The systemd units of f0c7a7e5. Its Helm chart had them in ``zooscope/``.
history/                    The bridges of both. `directories` moves these, because it knows the clusters.
"""

import contextlib
import os
import shlex
import sqlite3
from collections.abc import Collection
from pathlib import Path

from zkbridge import files
from zkbridge.launcher.run_dir import STATE_DIRECTORY, STATE_LOCK_FILE, HomeDirectoryError, hold_lock
from zkbridge.storage.directory import StorageError, is_locked, wait_until_unused
from zkbridge.upgrades.web_5 import explain_prototype, format_prototype

_DATABASE_FILE = "zooscope.sqlite3"
# These mark the directory of a web process. They move last, so that an interrupted upgrade resumes.
_MARKERS = ("secret-key", _DATABASE_FILE)
_WEB_FILES = ("origin", "connection.toml", *(_DATABASE_FILE + end for end in ("-wal", "-shm", "-journal")), *_MARKERS)

_PROTOTYPE_HINT = "Nothing was changed. To start from scratch, set ZOOSCOPE_HOME to another directory."


def upgrade(home: Path, pinned: Collection[Path], port: int | None, *, is_dry_run: bool = False) -> bool:
    """Move earlier state into place, and return whether there was any.

    Args:
        pinned: The files that a setting names. They stay where they are.
        port: The port of ``serve``, which chooses among the states of several ports.

    Raises:
        HomeDirectoryError: The state is ambiguous, in use or from a prototype, or it cannot be moved.
    """
    try:
        if not (moves := _list_moves(home, pinned, port)) or is_dry_run:
            return bool(moves)
        with hold_lock(home / ".lock"):
            moves = _list_moves(home, pinned, port)
            for source, target in moves:
                if is_locked(source / STATE_LOCK_FILE):
                    raise StorageError(f"Another Zooscope instance is using {source}. Stop it first.")
                for directory in source.glob("history/*"):
                    wait_until_unused(directory)
                files.make_directory(target.parent)
                files.move(source, target)
    except (OSError, StorageError) as error:
        raise HomeDirectoryError(f"Cannot move the earlier state in {home} to {STATE_DIRECTORY}/: {error}") from None
    return bool(moves)


def list_unused(home: Path) -> list[Path]:
    """Return the states of other ports, which remain beside the one in use."""
    return sorted(web.parent for web in home.glob("kept-*/web"))


def _list_moves(home: Path, pinned: Collection[Path], port: int | None) -> list[tuple[Path, Path]]:
    state = home / STATE_DIRECTORY
    markers = [path for name in _MARKERS for path in (home / name, home / "zooscope" / name) if os.path.exists(path)]
    if markers := [path for path in markers if path not in pinned]:
        for marker in markers:
            for other in (state / "web" / marker.name, *markers, *(path / "web" for path in list_unused(home))):
                if other.parent != marker.parent and os.path.exists(other):
                    raise HomeDirectoryError(
                        f"Found the state of two installations: {marker} and {other}. Zooscope never merges them. Move "
                        "one installation's files elsewhere, and start again."
                    )
        _reject_prototype(markers[0].parent)
        sources = (markers[0].with_name(name) for name in _WEB_FILES)
        return [
            (source, state / "web" / source.name)
            for source in sources
            if os.path.exists(source) and not any(str(source).startswith(str(path)) for path in pinned)
        ]
    if os.path.exists(state) or not (port_states := list_unused(home)):
        return []
    if home / f"kept-{port}" in port_states:
        port_states = [home / f"kept-{port}"]
    if len(port_states) > 1:
        choices = "".join(f"\n  {shlex.join(['mv', str(path), str(state)])}" for path in port_states)
        raise HomeDirectoryError(f"Found the users and the history of several ports. Choose one, and retry:{choices}")
    _reject_prototype(port_states[0] / "web")
    if os.path.exists(port_states[0] / "alerts"):  # Its database is in PostgreSQL.
        commit = "3a081ce" if any(port_states[0].glob("alerts/*/changes")) else "7f53c82"
        raise HomeDirectoryError(f"The state in {port_states[0]} {format_prototype(commit)}. {_PROTOTYPE_HINT}")
    return [(port_states[0], state)]


def _reject_prototype(web_dir: Path) -> None:
    file = web_dir / _DATABASE_FILE
    # Even a reader creates a write-ahead log unless the file is immutable, but then it ignores an existing one.
    uri = f"{file.absolute().as_uri()}?mode=ro&immutable={not os.path.exists(f'{file}-wal'):d}"
    # `migrate` reports a database that is missing or damaged.
    with contextlib.suppress(sqlite3.Error), contextlib.closing(sqlite3.connect(uri, uri=True)) as database:
        if reason := explain_prototype(database.execute("SELECT app, name FROM django_migrations").fetchall()):
            raise HomeDirectoryError(f"The database {file} {reason}. {_PROTOTYPE_HINT}")
