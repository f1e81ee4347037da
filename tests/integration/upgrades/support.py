"""The saved state of each release, and what `tests.integration.upgrades.generate` put in it."""

from __future__ import annotations

import json
import sqlite3
import tarfile
from contextlib import closing
from pathlib import Path
from typing import Any

from packaging.version import Version


def _parse_version(archive: Path) -> Version:
    return Version(archive.name.removesuffix(".tar.xz").partition("-")[0])


# The first archive began earlier, and only `migrate` of 1.0.0rc4 has run on it. That differs most from a new state.
RELEASES = sorted((Path(__file__).parent / "releases").glob("*.tar.xz"), key=_parse_version)
assert RELEASES, "Without an archive, pytest would skip the tests of the releases."

SMALL_VALUES = [b"first", b"second"]
LARGE_VALUE = bytes(range(256)) * 4
RULE = {"kind": "lag", "above": 123_456}
SILENCE_REASON = "planned maintenance"
USERNAME = "ann"
PASSWORD = "a long sentence for ann"  # noqa: S105


def unpack(archive: Path, directory: Path) -> dict[str, Any]:
    """Unpack ``web/`` and ``history/saved/``. Return the times, IDs and secrets that the generator noted."""
    with tarfile.open(archive) as tar:
        for member in tar:
            content = tar.extractfile(member)
            assert content is not None
            (directory / member.name).parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            (directory / member.name).write_bytes(content.read())
    facts: dict[str, Any] = json.loads((directory / "facts.json").read_text())
    return facts


def read_tree(directory: Path) -> dict[Path, bytes | None]:
    """Return the content of each file under ``directory``, and None for each subdirectory."""
    return {path: path.read_bytes() if path.is_file() else None for path in directory.rglob("*")}


def unpack_as_home(home: Path) -> None:
    """Lay out the newest release's users, and its edited rules as those of a cluster ``prod``."""
    unpack(RELEASES[-1], home / "state")
    directory = (home / "state/history/saved").rename(home / "state/history/prod")
    for name in ("changes.duckdb", "values.sqlite"):  # They have the zxids of another ensemble.
        (directory / name).unlink()


def unpack_as_too_old(directory: Path) -> None:
    """Unpack a state whose user database and history have the versions of a release before 1.0.0rc4."""
    unpack(RELEASES[0], directory)
    for file, statement in (
        ("web/zooscope.sqlite3", "DELETE FROM django_migrations WHERE name = '0004_link_credentials'"),
        ("history/saved/state.sqlite", "UPDATE format SET version = 3"),
    ):
        with closing(sqlite3.connect(directory / file)) as connection, connection:
            connection.execute(statement)
