"""Keeps the recording on disk, in an SQLite file.

A stretch is a piece of the recording that begins with the whole values of all topics. While it grows, its frames are
rows of their own, so that they are safe at once. When it is over, it is packed as one row. (DuckDB, which has the
history of changes, gives no room back when such rows are deleted, and needs 300 ms to find one.)
"""

from __future__ import annotations

import contextlib
import gzip
import os
import sqlite3
import time
from collections.abc import Collection, Iterable, Iterator, Sequence
from pathlib import Path
from typing import get_args

import msgspec

from zkbridge.history.time_series_store import Folder, UnusableFolder
from zkbridge.model.visibility import ancestors
from zkbridge.protocol.base import Sources
from zkbridge.protocol.recording import (
    MAX_OVERVIEW_GAPS,
    MAX_OVERVIEW_MARKERS,
    EncodedSegment,
    MarkerKind,
    Overview,
    ReadOverview,
    RecordedMark,
)
from zkbridge.protocol.recording_export import TopicExporter, export_frames

FILE = "recording.sqlite"

FORMAT = 5
"""Of the tables, and of what is in them. A recording with another one is deleted."""

DAY = 86_400_000

STEPS = (1_000, 30_000, 900_000)
"""ms for which changes are counted together. An overview takes the longest of these that its parts allow."""

ROOM = 0.95
"""The part of the allowed size that is left when old stretches are removed."""

GRAVITY = get_args(MarkerKind)

PATIENCE = 5.0
"""Seconds in which the bridge of before may still write."""

_SCHEMA = """
PRAGMA locking_mode = EXCLUSIVE;
PRAGMA auto_vacuum = INCREMENTAL;
PRAGMA journal_mode = WAL;
CREATE TABLE IF NOT EXISTS rules (text TEXT);
CREATE TABLE IF NOT EXISTS stretches (number INTEGER PRIMARY KEY, begin INTEGER, until INTEGER, gap INTEGER, body BLOB);
CREATE INDEX IF NOT EXISTS moments ON stretches (begin, until);
CREATE INDEX IF NOT EXISTS gaps ON stretches (begin, gap) WHERE gap IS NOT NULL;
CREATE TABLE IF NOT EXISTS pieces (number INTEGER PRIMARY KEY, frames BLOB);
CREATE TABLE IF NOT EXISTS counts (step INTEGER, at INTEGER, changes INTEGER, PRIMARY KEY (step, at)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS marks (at REAL, gravity INTEGER, mark TEXT);
CREATE INDEX IF NOT EXISTS gravest ON marks (gravity, at);
CREATE TABLE IF NOT EXISTS sources (path TEXT PRIMARY KEY, first INTEGER, last INTEGER) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS protected (path TEXT, since INTEGER, last_number INTEGER);
"""
"""``gap``: the end of the stretch before, if nothing was recorded between that and ``begin``. ``sources``: when frames
were derived from the data or the child names of a znode. ``protected``: znodes that have become unreadable, and the
stretches that may show them."""

_IN_SUBTREE = "path = :path OR (path >= rtrim(:path, '/') || '/' AND path < rtrim(:path, '/') || '0')"
"""The character '0' follows '/'."""

_SIZE = """
SELECT sum(
    coalesce(length(body), (SELECT sum(length(frames)) / 10 FROM pieces), 0)
    * (min(until, :until) - max(begin, :since)) / max(until - begin, 1)
) FROM stretches WHERE begin < :until AND until > :since
"""
"""What is not packed yet takes a tenth then."""


class Piece(msgspec.Struct, frozen=True):
    """What is new. Times are ms since 1970."""

    begin: int
    """Of its stretch."""
    until: int
    """Until when everything is known."""
    frames: bytes
    """JSON, separated by commas."""
    first: bool = False
    """Whether it begins a stretch."""
    follows: bool = False
    """Whether this stretch follows the one before without a gap."""
    changes: dict[int, int] = {}
    """How many changes of znodes there were, by the second (in ms) in which they were made."""
    marks: Sequence[RecordedMark] = ()
    sources: Collection[str] = ()
    """Znodes whose data or child names the frames may show."""


class Stretches:
    """The file is in ``folder``, where ``size`` bytes are allowed; stretches are kept for ``days``. ``rules``: by which
    something is left out of values. Methods raise `UnusableFolder`. One thread at a time may call them."""

    def __init__(self, folder: Path, size: int, days: int, rules: str) -> None:
        self._folder, self._size, self._days, self._rules = Folder(folder), size, days, f"{FORMAT} {rules}"
        self._database: sqlite3.Connection | None = None
        self._current = 0
        """The number of the stretch that grows; 0 if there is none."""

    def close(self) -> None:
        if self._database is not None:
            self._database.close()
            self._database = None
        self._folder.close()

    def add(self, pieces: Sequence[Piece]) -> None:
        """Keep all of these, or nothing."""
        before = self._current
        try:
            with self._used() as database:
                for piece in pieces:
                    self._add(database, piece)
        except UnusableFolder:
            self._current = 0
            raise
        if self._current != before:
            self._forget(pieces[-1].until)

    def _add(self, database: sqlite3.Connection, piece: Piece) -> None:
        if piece.first:
            follows = piece.follows and self._current != 0
            self._pack(database, piece.begin if follows else None)
            words = """INSERT INTO stretches (begin, until, gap) VALUES (?, ?, CASE WHEN ? THEN NULL ELSE
                coalesce((SELECT until FROM stretches ORDER BY number DESC LIMIT 1), 0) END)"""
            self._current = database.execute(words, [piece.begin, piece.until, follows]).lastrowid or 0
        if not self._current:
            return  # the beginning of its stretch could not be written
        database.execute("UPDATE stretches SET until = ? WHERE number = ?", [piece.until, self._current])
        if piece.frames:
            database.execute("INSERT INTO pieces (frames) VALUES (?)", [piece.frames])
        words = "INSERT INTO counts VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET changes = changes + excluded.changes"
        rows = [(step, second // step, changes) for step in STEPS for second, changes in piece.changes.items()]
        database.executemany(words, rows)
        marks = [(one.at, GRAVITY.index(one.kind), msgspec.json.encode(one).decode()) for one in piece.marks]
        database.executemany("INSERT INTO marks VALUES (?, ?, ?)", marks)
        statement = "INSERT INTO sources VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET last = excluded.last"
        database.executemany(statement, [(path, piece.begin, piece.until) for path in piece.sources])

    def withhold(self, paths: Iterable[str]) -> bool:
        """Stop serving what was derived from these znodes or their descendants. Return whether there was any.

        This applies to every stretch since the first use, including the growing one: the caller must begin another.
        """
        with self._used() as database:
            first_uses: dict[str, int] = {}
            for path in paths:
                query = f"SELECT min(first) FROM sources WHERE {_IN_SUBTREE}"
                (first,) = database.execute(query, {"path": path}).fetchone()
                if first is not None:
                    first_uses[path] = first
            if not first_uses:
                return False
            database.executemany(f"DELETE FROM sources WHERE {_IN_SUBTREE}", [{"path": path} for path in first_uses])
            statement = "INSERT INTO protected VALUES (?, ?, (SELECT max(number) FROM stretches))"
            database.executemany(statement, first_uses.items())
            scope = _PlaybackScope(first_uses)
            marks = database.execute("SELECT rowid, mark FROM marks WHERE at >= ?", [min(first_uses.values())])
            withheld_marks = [
                (rowid,)
                for rowid, mark in marks.fetchall()
                if not scope.allows(msgspec.json.decode(mark, type=RecordedMark).sources)
            ]
            database.executemany("DELETE FROM marks WHERE rowid = ?", withheld_marks)
            return True

    def read(self, at: float) -> EncodedSegment | None:
        """The stretch that has this moment; or else the first one after it, or the last one. None if there is none."""
        with self._used() as database:
            # If the clock was set back, two have this moment, and the later one is wanted.
            for where, order in (
                ("begin <= :at AND until > :at", "number DESC"),
                ("begin > :at", "begin"),
                ("true", "until DESC"),
            ):
                words = f"""SELECT number, begin, until, gap, body FROM stretches
                    WHERE {where} ORDER BY {order} LIMIT 1"""
                found = database.execute(words, {"at": at}).fetchone()
                if found is not None:
                    number, begin, until, gap, body = found
                    complete = number != self._current
                    body = body or _packed(database, begin, until, gap=gap is not None, complete=complete)
                    query = "SELECT path FROM protected WHERE since <= ? AND last_number >= ?"
                    if protected := [path for (path,) in database.execute(query, [begin, number])]:
                        body = _without_znodes(body, protected)
                    return EncodedSegment(begin, until, complete, body)
        return None

    def overview(self, wanted: ReadOverview, now: float) -> Overview:
        with self._used() as database:
            (first,) = database.execute("SELECT coalesce(min(begin), ?) FROM stretches", [now]).fetchone()
            since = first if wanted.since is None else wanted.since
            until = max(now if wanted.until is None else wanted.until, since + 1)
            part, values = (until - since) / wanted.parts, {"first": first, "since": since, "until": until}
            step = max((step for step in STEPS if step <= part), default=STEPS[0])
            parts = [0] * wanted.parts
            # A step that began before the span counts in its first part.
            words = """SELECT max(0, CAST((at * :step - :since) / :part AS INTEGER)) AS part, sum(changes) FROM counts
                WHERE step = :step AND at >= CAST(:since / :step AS INTEGER) AND at * :step < :until GROUP BY 1"""
            for number, changes in database.execute(words, {**values, "step": step, "part": part}):
                parts[min(number, wanted.parts - 1)] += changes
            words = f"""SELECT gap, begin FROM stretches WHERE gap IS NOT NULL AND gap < begin
                AND begin > max(:since, :first) AND gap < :until ORDER BY begin - gap DESC LIMIT {MAX_OVERVIEW_GAPS}"""
            gaps = sorted(database.execute(words, values).fetchall())
            words = f"""SELECT mark FROM marks WHERE at BETWEEN :since AND :until
                ORDER BY gravity DESC, at DESC LIMIT {MAX_OVERVIEW_MARKERS}"""
            marks = [
                msgspec.json.decode(mark, type=RecordedMark) for (mark,) in database.execute(words, values).fetchall()
            ]
            (size,) = database.execute(_SIZE, values).fetchone()
        return Overview(first, now, parts, gaps, sorted(marks, key=lambda mark: mark.at), int(size or 0))

    @contextlib.contextmanager
    def _used(self) -> Iterator[sqlite3.Connection]:
        """The database, in a transaction."""
        try:
            if self._database is None:
                self._database = self._opened()
            with self._database:
                yield self._database
        except (sqlite3.Error, OSError) as error:
            raise UnusableFolder(str(error).lower()) from error

    def _opened(self) -> sqlite3.Connection:
        until = time.monotonic() + PATIENCE
        while True:
            try:
                self._folder.open()
                break
            except UnusableFolder:
                if time.monotonic() > until:
                    raise
                time.sleep(0.2)
        file = self._folder.path / FILE
        database = _connect(file)
        database.executescript(_SCHEMA)
        known = database.execute("SELECT text FROM rules").fetchone()
        if known is not None and known[0] != self._rules:
            # What is hidden now may be in there.
            database.close()
            for one in self._folder.path.glob(f"{FILE}*"):
                one.unlink()
            database = _connect(file)
            database.executescript(_SCHEMA)
            known = None
        if known is None:
            with database:
                database.execute("INSERT INTO rules VALUES (?)", [self._rules])
        return database

    @staticmethod
    def _pack(database: sqlite3.Connection, until: int | None) -> None:
        """Whatever grew is over. It tells what was so ``until`` then, or as long as is known."""
        words = "SELECT number, begin, until, gap FROM stretches WHERE body IS NULL"
        for number, begin, known, gap in database.execute(words).fetchall():
            end = known if until is None else until
            body = _packed(database, begin, end, gap=gap is not None, complete=True)
            database.execute("UPDATE stretches SET until = ?, body = ? WHERE number = ?", [end, body, number])
            database.execute("DELETE FROM pieces")

    def _forget(self, now: int) -> None:
        """Remove the oldest stretches if their days are over, or if there is no room."""
        with self._used() as database:
            oldest = database.execute("SELECT until FROM stretches ORDER BY number LIMIT 1").fetchone()
            first, used = now - self._days * DAY, _used_bytes(database)
            if oldest is None or (oldest[0] > first and used < self._size):
                return
            (packed,) = database.execute("SELECT coalesce(sum(length(body)), 0) FROM stretches").fetchone()
            values = {"first": first, "room": self._size * ROOM - used + packed}
            words = """DELETE FROM stretches WHERE body IS NOT NULL AND (until < :first OR number IN (
                SELECT number FROM (SELECT number, sum(length(body)) OVER (ORDER BY number DESC) AS size FROM stretches)
                WHERE size > :room))"""
            database.execute(words, values)
            (first,) = database.execute("SELECT min(begin) FROM stretches").fetchone()
            database.execute("DELETE FROM marks WHERE at < ?", [first])
            database.execute("DELETE FROM sources WHERE last < ?", [first])
            database.execute("DELETE FROM protected WHERE last_number < (SELECT min(number) FROM stretches)")
            for step in STEPS:
                database.execute("DELETE FROM counts WHERE step = ? AND at < ?", [step, first // step])
        with self._used() as database:
            database.execute("PRAGMA incremental_vacuum").fetchall()


def _connect(file: Path) -> sqlite3.Connection:
    os.close(os.open(file, os.O_CREAT | os.O_CLOEXEC, 0o600))  # SQLite gives its other files the same mode
    # Threads take turns.
    return sqlite3.connect(file, timeout=PATIENCE, check_same_thread=False)


def _used_bytes(database: sqlite3.Connection) -> int:
    pages, free, size = (
        database.execute(f"PRAGMA {name}").fetchone()[0] for name in ("page_count", "freelist_count", "page_size")
    )
    return int((pages - free) * size)


class _PlaybackScope:
    """Allow everything except the subtrees of the ``protected`` znodes."""

    def __init__(self, protected: Iterable[str]) -> None:
        self._protected = frozenset(protected)
        self._ancestors = {ancestor for path in self._protected for ancestor in ancestors(path)}

    def allows(self, sources: Sources | None) -> bool:
        return sources is not None and all(
            self._protected.isdisjoint((path, *ancestors(path))) for path in (*sources.paths, *sources.data)
        )

    def excludes_descendant_of(self, path: str) -> bool:
        return path in self._ancestors


def _without_znodes(body: bytes, protected: Iterable[str]) -> bytes:
    stretch = msgspec.json.decode(gzip.decompress(body))
    exporter = TopicExporter(_PlaybackScope(protected), keep_sources=True)
    stretch["frames"] = list(export_frames(stretch["frames"], stretch["begin"], stretch["end"], exporter))
    return gzip.compress(msgspec.json.encode(stretch), 1, mtime=0)


def _packed(database: sqlite3.Connection, begin: int, end: int, *, gap: bool, complete: bool) -> bytes:
    """As docs/reference/api.md describes it."""
    pieces = [frames for (frames,) in database.execute("SELECT frames FROM pieces ORDER BY number")]
    told = {"begin": begin, "end": end, "complete": complete, **({"gap": True} if gap else {})}
    head = msgspec.json.encode(told)[:-1] + b',"frames":['
    return gzip.compress(head + b",".join(pieces) + b"]}", 6 if complete else 1, mtime=0)
