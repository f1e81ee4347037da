"""`zkbridge.history.aggregates`: who wrote what, and where, in a span of time."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from zkbridge.history.change_store import ChangeStore
from zkbridge.history.messages import (
    GAP_NUMBER,
    ReadChanges,
    ReadDifferences,
    ReadSessions,
    ReadWriteStats,
    Row,
    SessionEvent,
    SessionWrites,
)
from zkbridge.model.znode import name_of, parent_of

NOW = 1_800_000_000_000


@pytest.fixture
def store(tmp_path: Path) -> Iterator[ChangeStore]:
    found = ChangeStore(tmp_path, 1 << 30, 30, lambda: NOW / 1000)
    found.open()
    yield found
    found.close()


def row(zxid: int, kind: str, path: str, session: int = 0, **more: object) -> Row:
    return Row(zxid, 0, NOW + zxid, kind, parent_of(path), name_of(path), session=session, **more)  # type: ignore[arg-type]


def test_it_finds_what_is_written_most_what_grows_and_who_did_it(store: ChangeStore) -> None:
    beats = [row(number, "data", "/app/beat", 7, author="node-7") for number in range(100, 300)]
    jobs = [row(number, "created", f"/jobs/{number}", 8) for number in range(300, 400)]
    queue = [
        row(400 + at, kind, f"/queue/{at // 2}", 9) for at in range(100) for kind in [("created", "deleted")[at % 2]]
    ]
    store.append([*beats, *jobs, *queue], NOW)
    found = store.read_write_stats(ReadWriteStats(paths=["/app"]))
    places = {place.path: place for place in found.subtrees}
    assert set(places) == {"/app", "/app/beat", "/jobs", "/queue"}
    beat, grown, still = places["/app/beat"], places["/jobs"], places["/queue"]
    assert (beat.writes, beat.created, beat.writers) == (200, 0, [SessionWrites(7, "node-7", 200)])
    assert (grown.created, grown.deleted) == (100, 0) and (still.created, still.deleted) == (50, 50)
    assert found.total.writes == 400 and found.total.writers[0].session == 7
    later = store.read_write_stats(ReadWriteStats(first_ms=NOW + 350))
    assert {place.path: place.writes for place in later.subtrees} == {"/jobs": 50, "/queue": 100}


def test_the_state_that_was_found_at_the_start_is_not_what_was_written(store: ChangeStore) -> None:
    gap = Row(50, GAP_NUMBER, NOW + 50, "gap")
    store.append([row(10, "created", "/old"), gap, row(60, "created", "/new")], NOW)
    found = store.read_write_stats(ReadWriteStats())
    assert (found.since_ms, found.total.created) == (NOW + 50, 1)


def test_growth_is_told_in_bytes_for_any_span(store: ChangeStore) -> None:
    gap = Row(50, GAP_NUMBER, NOW + 50, "gap")
    rows = [
        row(10, "created", "/old", data=b"1" * 100),
        row(11, "created", "/log"),
        gap,
        row(60, "data", "/old", data=b"1" * 70),
        *(row(100 + number, "created", f"/log/{number}", data=b"1" * 1_000) for number in range(10)),
        row(200, "data", "/log/3", missing="expired", size=5_000),
        row(210, "deleted", "/log/4"),
        row(220, "created", "/short", data=b"1" * 9_000),
        row(221, "deleted", "/short"),
    ]
    store.append(rows, NOW)

    def grown(first: int) -> dict[str, int]:
        found = store.read_write_stats(ReadWriteStats(first_ms=first, paths=["/old"], znode_overhead_bytes=76))
        places = {place.path: place.growth_bytes for place in (found.total, *found.subtrees)}
        return {path: places[path] for path in ("/", "/log", "/old")}

    one = 76 + len("/log/0") + 1_000
    assert grown(0) == {"/": 9 * one + 4_000 - 30, "/log": 9 * one + 4_000, "/old": -30}
    assert grown(NOW + 150) == {"/": 4_000 - one, "/log": 4_000 - one, "/old": 0}


def test_a_session_is_told_with_its_own_writes_and_its_end(store: ChangeStore) -> None:
    rows = [
        row(1, "created", "/members/a", 7),
        row(2, "data", "/app", 7, writes=3),
        row(3, "data", "/app", 8),
        row(4, "data", "/app"),
        row(9, "deleted", "/members/a", 7),
    ]
    turns = [
        SessionEvent(7, 0, NOW, False, timeout_ms=4_000),
        SessionEvent(7, 9, NOW + 9, True, expired=True, name="node-7", client="10.0.0.7:5"),
        SessionEvent(6, 5, NOW + 5, False, timeout_ms=4_000),
    ]
    store.append(rows, NOW, session_events=turns)
    found = store.read_sessions(ReadSessions())
    assert [one.session for one in found.sessions] == [7, 8, 6]
    seven = found.sessions[0]
    assert (seven.writes, seven.created, seven.deleted) == (4, 1, 0), "the end deletes what it owned, and is no write"
    assert (seven.opened_ms, seven.closed_ms, seven.expired, seven.client) == (NOW, NOW + 9, True, "10.0.0.7:5")
    assert (found.writes, found.unattributed_writes) == (6, 1)
    assert store.read(ReadChanges("/", recursive=True)).clients == {7: "10.0.0.7:5"}
    whole = store.read_write_stats(ReadWriteStats()).total
    assert (whole.writes, whole.deleted, [one.writes for one in whole.writers]) == (6, 1, [4, 1, 1]), "counted as above"
    assert [one.session for one in store.read_sessions(ReadSessions(path="/members")).sessions] == [7]
    assert [one.session for one in store.read_sessions(ReadSessions(text="NODE-7")).sessions] == [7]
    assert [one.session for one in store.read_sessions(ReadSessions(session=6)).sessions] == [6]
    assert [one.session for one in store.read_sessions(ReadSessions(first_ms=NOW + 10)).sessions] == [6]


def test_two_moments_are_compared_by_what_changed_between_them(store: ChangeStore) -> None:
    rows = [
        row(1, "created", "/a", data=b"1", znode_kind="persistent"),
        row(2, "created", "/a/old", data=b"o"),
        row(3, "created", "/a/still", data=b"s"),
        row(4, "created", "/b", data=b"b"),
        row(11, "data", "/a", data=b"2"),
        row(12, "deleted", "/a/old"),
        row(13, "created", "/a/new", data=b"n"),
        row(14, "created", "/a/short"),
        row(15, "deleted", "/a/short"),
        row(16, "data", "/b", data=b"c"),
        row(21, "data", "/a", data=b"3"),
    ]
    store.append(rows, NOW)

    def compared(path: str, first: int, last: int, **more: object) -> list[tuple[bytes | None, bytes | None]]:
        found = store.read_differences(ReadDifferences(path, NOW + first, NOW + last, **more))  # type: ignore[arg-type]
        return [(then and then.data, now and now.data) for then, now in found.pairs]  # type: ignore[misc]

    assert compared("/a", 10, 20) == [(b"1", b"2"), (None, b"n"), (b"o", None)]
    assert compared("/", 10, 30) == [(b"1", b"3"), (None, b"n"), (b"o", None), (b"b", b"c")]
    assert compared("/a", 10, 20, limit=1, after="/a") == [(None, b"n")]
    assert compared("/a", 20, 20) == []


def test_a_moment_in_a_gap_is_told(store: ChangeStore) -> None:
    start, gap = Row(0, GAP_NUMBER, NOW, "gap"), Row(5, GAP_NUMBER, NOW + 50, "gap", since_ms=NOW + 5)
    store.append([start, row(1, "created", "/a"), gap, row(60, "data", "/a")], NOW)
    assert store.read_differences(ReadDifferences("/a", NOW + 2, NOW + 70)).gaps == []
    found = store.read_differences(ReadDifferences("/a", NOW + 20, NOW + 70))
    assert (found.gaps, found.since_ms) == ([(NOW + 5, NOW + 50)], NOW)
