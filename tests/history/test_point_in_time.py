"""``history.topic``: past topic values, filtered by the current ACLs."""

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


def row(ms: int, kind: str, path: str, data: bytes | None = None, **fields: Any) -> Row:
    return Row(ms, 0, ms, kind, parent_of(path), name_of(path), data=data, **fields)  # type: ignore[arg-type]


class PastTopics:
    """The command on a real store. ``is_live`` controls whether ACLs can be rechecked."""

    def __init__(self, directory: Path) -> None:
        self.is_live = True
        self.store = store = ChangeStore(directory, 1 << 30, 30, lambda: 0.0)
        store.open()

        class FakeRecorder:
            async def read_directory(_, request: ReadDirectory) -> PastDirectory:  # noqa: N805
                return store.read_directory(request)

            async def read_log(_, request: ReadLog) -> PastLog:  # noqa: N805
                return store.read_log(request)

        async def recheck(paths: Collection[str]) -> bool:
            return self.is_live

        tree = Tree()
        tree.adopt(FreshTree(pack(Znode()), {"/": {"unreadable": pack(Znode())}}, {"/unreadable"}), 1, 1)
        access = ValueAccess(tree, PathFilter(["/hidden"], ["/secret"]), recheck)
        self.command = PointInTimeCommands(FakeRecorder(), access, OrderedGroupDetector, lambda session: "")  # type: ignore[arg-type]

    async def read_topic(self, topic: str, at: int, **parameters: str | int) -> Any:
        result: Any = await self.command.topic(ReadTopic(topic=format_topic(topic, **parameters), at=at))
        return result.value


@pytest.fixture
def past(tmp_path: Path) -> Iterator[PastTopics]:
    past = PastTopics(tmp_path)
    past.store.append([Row(0, GAP_NUMBER, 5, "gap")], 1)
    yield past
    past.store.close()


async def test_past_values_are_shown_only_if_currently_readable(past: PastTopics) -> None:
    names = ("open", "unreadable", "secret", "closed", "hidden")
    rows = [row(10 + index, "created", f"/{name}", b"old", readable=True) for index, name in enumerate(names)]
    past.store.append(
        [*rows, row(20, "created", "/long", missing="over-budget", size=9), row(30, "deleted", "/open")], 1
    )
    past.store.append([row(31, "acl", "/closed", readable=False), row(32, "deleted", "/closed")], 1)
    result = {name: await past.read_topic("znode", 25, path=f"/{name}") for name in (*names, "long")}
    assert {name for name, value in result.items() if value.data} == {"open"}
    assert {name for name, value in result.items() if value.unreadable} == {"unreadable", "closed"}
    assert result["secret"].redacted and not result["hidden"].exists
    assert (result["long"].missing_reason, result["long"].stat.data_length) == ("over-budget", 9)
    past_rows = (await past.read_topic("children", 25, path="/")).rows
    assert "hidden" not in past_rows and past_rows["secret"].redacted and past_rows["closed"].unreadable
    past.is_live = False
    unchecked = await past.read_topic("znode", 25, path="/open")
    assert (unchecked.data, unchecked.missing_reason) == ("", "not-live")


async def test_times_before_the_history_and_invalid_topics_are_rejected(past: PastTopics) -> None:
    for topic, at, code in (
        ("children", 4, "no-recording"),
        ("diagram", 9, "bad-request"),
        ("znode", 9, "bad-request"),
    ):
        with pytest.raises(CommandError) as error:
            await past.read_topic(topic, at, **({"path": "/"} if topic == "children" else {}))
        assert error.value.problem.code == code


async def test_change_ids_are_stable_across_points_in_time(past: PastTopics) -> None:
    past.store.append([row(at, "data", "/a", version=at) for at in range(10, 40)], 1)
    earlier, later = [await past.read_topic("changes", at, limit=5) for at in (20, 22)]
    assert [change.at for change in earlier.changes.values()] == [16, 17, 18, 19, 20]
    common_ids = earlier.changes.keys() & later.changes.keys()
    assert len(common_ids) == 3 and all(
        earlier.changes[change_id].at == later.changes[change_id].at for change_id in common_ids
    )
