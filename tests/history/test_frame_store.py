"""`zkbridge.history.frame_store`: what was recorded is read as it was, whatever happens to the bridge, disk and
clock."""

from __future__ import annotations

import gzip
import random
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import msgspec
import pytest

from zkbridge.history.frame_store import FRAMES_FILE, Chunk, FrameStore
from zkbridge.history.time_series_store import StorageError
from zkbridge.protocol.recording import ReadOverview

NOW = 1_800_000_000_000

MB = 1_000_000


@pytest.fixture
def stretches(tmp_path: Path) -> Iterator[FrameStore]:
    found = FrameStore(tmp_path, MB, 30, "")
    yield found
    found.close()


def frame(at: int, size: int = 1) -> bytes:
    return msgspec.json.encode({"at": at, "topic": "status", "data": {"note": "x" * size}})


def told(stretches: FrameStore, at: int) -> dict[str, Any]:
    found = stretches.read(at)
    assert found is not None
    body: dict[str, Any] = msgspec.json.decode(gzip.decompress(found.body))
    assert (body["begin"], body["end"], body["complete"]) == (found.begin, found.end, found.complete)
    return {**body, "frames": [frame["at"] for frame in body["frames"]]}


def test_a_stretch_grows_until_the_next_one_follows(stretches: FrameStore) -> None:
    assert stretches.read(5) is None
    stretches.append([Chunk(10, 15, frame(10), is_first=True)])
    stretches.append([Chunk(10, 20, b",".join([frame(16), frame(17)]))])
    first = {"begin": 10, "end": 20, "complete": False, "gap": True, "frames": [10, 16, 17]}
    assert told(stretches, 12) == told(stretches, 5) == told(stretches, 99) == first
    stretches.append([Chunk(10, 22, frame(21)), Chunk(25, 30, frame(25), is_first=True, is_contiguous=True)])
    assert told(stretches, 24) == {**first, "end": 25, "complete": True, "frames": [10, 16, 17, 21]}
    assert told(stretches, 25) == {"begin": 25, "end": 30, "complete": False, "frames": [25]}


def test_after_a_kill_there_is_a_gap(stretches: FrameStore, tmp_path: Path) -> None:
    stretches.append([Chunk(10, 20, frame(10), is_first=True)])
    stretches.close()
    again = FrameStore(tmp_path, MB, 30, "")
    again.append([Chunk(50, 60, frame(50), is_first=True, is_contiguous=True)])
    assert told(again, 15)["complete"] and told(again, 15)["end"] == 20
    assert told(again, 30)["begin"] == 50 and told(again, 30)["gap"]
    assert again.overview(ReadOverview(0, 100, 10), 100).gaps == [(20, 50)]
    again.close()


def test_if_the_clock_is_set_back_everything_stays_readable(stretches: FrameStore) -> None:
    stretches.append([Chunk(1_000, 2_000, frame(1_000), is_first=True)])
    stretches.append([Chunk(1_500, 1_600, frame(1_500), is_first=True)])
    assert [told(stretches, at)["begin"] for at in (1_200, 1_550, 1_700)] == [1_000, 1_500, 1_000]
    assert told(stretches, 1_550)["gap"]


def test_what_other_rules_let_in_is_deleted(stretches: FrameStore, tmp_path: Path) -> None:
    stretches.append([Chunk(10, 20, frame(10).replace(b"x", b"sesame"), is_first=True)])
    stretches.close()
    assert b"sesame" in b"".join(file.read_bytes() for file in tmp_path.iterdir())
    again = FrameStore(tmp_path, MB, 30, '["/secret"]')
    assert again.read(10) is None
    assert b"sesame" not in b"".join(file.read_bytes() for file in tmp_path.iterdir())
    again.close()


def test_old_stretches_make_room(stretches: FrameStore, tmp_path: Path) -> None:
    for number in range(100):
        body = msgspec.json.encode({"at": number, "data": random.randbytes(15_000)})
        stretches.append(
            [Chunk(NOW + 1_000 * number, NOW + 1_000 * number, body, True, True, {NOW + 1_000 * number: 1})]
        )
    first = told(stretches, 0)["begin"]
    assert NOW < first < NOW + 99_000
    assert (tmp_path / FRAMES_FILE).stat().st_size < 1.2 * MB
    seconds = (NOW + 100_000 - first) // 1_000
    overview = stretches.overview(ReadOverview(None, None, seconds), NOW + 100_000)
    assert overview.first == first and overview.parts == [1] * seconds


def test_an_overview_counts_changes_at_every_zoom(stretches: FrameStore) -> None:
    changes = {NOW + 1_000 * second: second % 7 for second in range(7_200)}
    stretches.append([Chunk(NOW, NOW + 7_200_000, b"", is_first=True, change_counts=changes)])
    for span, parts in ((10_000, 10), (100_000, 20), (7_200_000, 8)):
        since = NOW + 900_000 if span < 7_200_000 else NOW
        found = stretches.overview(ReadOverview(since, since + span, parts), NOW + 7_200_000).parts
        length = span // parts
        expected = [
            sum(n for at, n in changes.items() if since + length * part <= at < since + length * (part + 1))
            for part in range(parts)
        ]
        assert found == expected, (span, parts)


def test_on_a_full_disk_everything_stays_readable_and_a_gap_is_said(stretches: FrameStore) -> None:
    stretches.append([Chunk(10, 20, frame(10), is_first=True)])
    assert stretches._database is not None
    pages = stretches._database.execute("PRAGMA page_count").fetchone()[0]
    stretches._database.execute(f"PRAGMA max_page_count = {pages}").fetchone()
    with pytest.raises(StorageError, match="disk is full"):
        stretches.append([Chunk(10, 30, frame(25, 50_000))])
    assert told(stretches, 15)["end"] == 20
    stretches._database.execute(f"PRAGMA max_page_count = {pages + 100}").fetchone()
    stretches.append([Chunk(10, 35, frame(31))])
    assert told(stretches, 33)["end"] == 20, "changes alone tell nothing"
    stretches.append([Chunk(40, 50, frame(40), is_first=True, is_contiguous=True)])
    assert told(stretches, 33)["gap"] and stretches.overview(ReadOverview(0, 100), 100).gaps == [(20, 40)]
