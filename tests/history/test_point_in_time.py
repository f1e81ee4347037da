"""The call on a past moment: values as live topics have them, with data only where today's rights allow it."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from pathlib import Path
from typing import Any

import pytest

from zkbridge.applications.detector import OrderedGroupDetector
from zkbridge.history.change_store import ChangeStore
from zkbridge.history.messages import GAP_NUMBER, PastDirectory, PastLog, ReadDirectory, ReadLog, Row
from zkbridge.history.point_in_time import PointInTimeCommands
from zkbridge.history.queries import ValueAccess
from zkbridge.mirror.tree import FreshTree, Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.znode import Znode, name_of, pack, parent_of
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.history import ReadTopic
from zkbridge.protocol.topics import format_topic


def row(ms: int, kind: str, path: str, data: bytes | None = None, **more: Any) -> Row:
    return Row(ms, 0, ms, kind, parent_of(path), name_of(path), data=data, **more)  # type: ignore[arg-type]


class Past:
    """``live``: whether the rights can be checked."""

    def __init__(self, folder: Path) -> None:
        self.live = True
        self.store = store = ChangeStore(folder, 1 << 30, 30, lambda: 0.0)
        store.open()

        class Recorder:
            async def read_directory(_, wanted: ReadDirectory) -> PastDirectory:  # noqa: N805
                return store.read_directory(wanted)

            async def read_log(_, wanted: ReadLog) -> PastLog:  # noqa: N805
                return store.read_log(wanted)

        async def look(paths: Collection[str]) -> bool:
            return self.live

        tree = Tree()
        tree.adopt(FreshTree(pack(Znode()), {"/": {"locked": pack(Znode())}}, {"/locked"}), 1, 1)
        rights = ValueAccess(tree, PathFilter(["/hidden"], ["/secret"]), look)
        self.command = PointInTimeCommands(Recorder(), rights, OrderedGroupDetector, lambda session: "")  # type: ignore[arg-type]

    async def ask(self, topic: str, at: int, **parameters: str | int) -> Any:
        found: Any = await self.command.topic(ReadTopic(topic=format_topic(topic, **parameters), at=at))
        return found.value


@pytest.fixture
def past(tmp_path: Path) -> Iterator[Past]:
    found = Past(tmp_path)
    found.store.append([Row(0, GAP_NUMBER, 5, "gap")], 1)
    yield found
    found.store.close()


async def test_data_of_a_moment_are_shown_only_where_they_may_be_read_today(past: Past) -> None:
    names = ("open", "locked", "secret", "closed", "hidden")
    rows = [row(10 + at, "created", f"/{name}", b"old", readable=True) for at, name in enumerate(names)]
    past.store.append(
        [*rows, row(20, "created", "/long", missing="over-budget", size=9), row(30, "deleted", "/open")], 1
    )
    past.store.append([row(31, "acl", "/closed", readable=False), row(32, "deleted", "/closed")], 1)
    found = {name: await past.ask("znode", 25, path=f"/{name}") for name in (*names, "long")}
    assert {name for name, value in found.items() if value.data} == {"open"}
    assert {name for name, value in found.items() if value.locked} == {"locked", "closed"}
    assert found["secret"].redacted and not found["hidden"].exists
    assert (found["long"].missing_reason, found["long"].stat.data_length) == ("over-budget", 9)
    rows_then = (await past.ask("children", 25, path="/")).rows
    assert "hidden" not in rows_then and rows_then["secret"].redacted and rows_then["closed"].locked
    past.live = False
    unchecked = await past.ask("znode", 25, path="/open")
    assert (unchecked.data, unchecked.missing_reason) == ("", "not-live")


async def test_a_moment_before_the_record_and_other_topics_are_refused(past: Past) -> None:
    for topic, at, code in (
        ("children", 4, "no-recording"),
        ("diagram", 9, "bad-request"),
        ("znode", 9, "bad-request"),
    ):
        with pytest.raises(CommandError) as refused:
            await past.ask(topic, at, **({"path": "/"} if topic == "children" else {}))
        assert refused.value.problem.code == code


async def test_numbers_of_changes_stay_the_same_from_one_moment_to_the_next(past: Past) -> None:
    past.store.append([row(at, "data", "/a", version=at) for at in range(10, 40)], 1)
    earlier, later = [await past.ask("changes", at, limit=5) for at in (20, 22)]
    assert [change.at for change in earlier.changes.values()] == [16, 17, 18, 19, 20]
    same = earlier.changes.keys() & later.changes.keys()
    assert len(same) == 3 and all(earlier.changes[one].at == later.changes[one].at for one in same)
