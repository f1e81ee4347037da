"""The ``previous`` value of a change."""

from pathlib import Path

from tests.unit.zkbridge.features.history.past_topics import PastTopics, row
from zkbridge.protocol.history import PreviousValue, ReadHistory

LARGE = b"x" * 10_000


async def test_previous_value_ignores_the_filters_and_has_the_access_checks(tmp_path: Path) -> None:
    history = PastTopics(tmp_path)
    rows = [
        row(1, "created", "/a", LARGE, version=0),
        row(2, "created", "/secret", b"old", version=0),
        row(3, "created", "/b", b"of the deleted znode", version=0),
        row(4, "deleted", "/b", readable=False),
        row(5, "created", "/b", b"b0", version=0),
        row(6, "created", "/unreadable", b"old", version=0),
        row(11, "data", "/a", b"a1", version=1),
        row(12, "data", "/b", b"b3", version=3),
        row(13, "data", "/a", b"a2", version=2),
        row(14, "data", "/secret", b"new", version=1),
        row(15, "data", "/unreadable", b"new", version=1),
    ]
    history.store.writer.append(rows, 20)
    page = await history.commands.read(ReadHistory("/", recursive=True, since=10, previous=True))
    assert [change.previous for change in page.changes] == [
        PreviousValue(0, LARGE, ""),
        PreviousValue(0, b"b0", ""),
        PreviousValue(1, b"a1", ""),
        PreviousValue(0, None, "redacted"),
        PreviousValue(0, None, "acl-denied"),
    ]
