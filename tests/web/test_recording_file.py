"""A file of the recording: what is in it, and who gets it."""

from __future__ import annotations

import base64
import gzip
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import msgspec
import pytest

from dashboard import recording_file
from dashboard.models import AuditRow
from tests.web.support import FakeHub, Person, problem
from zkbridge.protocol.past_tree import RecordedTree
from zkbridge.protocol.recording import Overview, RecordedMark, Stretch

NODES = {"1": {"znode": "/app/1"}, "2": {"znode": "/keys/2"}}
FRAMES = [
    {
        "at": 10,
        "topic": "stage",
        "data": {"leader": "a", "nodes": NODES},
    },
    {"at": 12, "topic": "stage", "patch": {"leader": "b"}},
    {"at": 14, "topic": "stage", "patch": {"nodes": {"2": {"state": "dead"}, "1": {"state": "dead"}}}},
    {
        "at": 18,
        "topic": "story",
        "data": {"1": {"text": "c leads /keys."}, "2": {"text": "/keystone is new"}},
    },
]
PAGE = f'<script type="text/plain" id="recording">{recording_file.PLACE}</script>'


def packed(value: Any) -> bytes:
    return gzip.compress(msgspec.json.encode(value))


def unpacked(line: str) -> Any:
    return msgspec.json.decode(gzip.decompress(base64.b64decode(line.rpartition(",")[2])))


@pytest.fixture
def recorded(hub: FakeHub, tmp_path: Path, settings: Any) -> FakeHub:
    settings.STATIC_ROOT = tmp_path
    (tmp_path / "recording.html").write_text(PAGE)
    told = {"begin": 10, "end": 20, "complete": False, "frames": FRAMES}
    marks = [RecordedMark(11, "leader", "a leads /keys", "/keys"), RecordedMark(12, "leader", "b leads /app", "/app")]
    hub.outcomes = {
        "recording.read": msgspec.to_builtins(Stretch(10, 20, False, packed(told))),
        "recording.overview": msgspec.to_builtins(Overview(-1_000, 20, [1], [], marks, 1_000)),
        "recording.tree": msgspec.to_builtins(RecordedTree(packed({"frames": []}), [], ["/keys"], ["key-db"])),
    }
    return hub


async def test_a_file_has_this_time_and_nothing_that_names_a_closed_znode(recorded: FakeHub, operator: Person) -> None:
    answer = await operator.browser.get("/api/recording/file?from=13&to=20")
    assert isinstance(answer.streaming_content, AsyncIterator)
    text = b"".join([part async for part in answer.streaming_content]).decode()
    head, tree, stretch, end = text.partition(">")[2].removesuffix("</script>").split()
    assert answer["Zooscope-Left-Out"] == "1" and end == recording_file.END and unpacked(tree) == {"frames": []}
    assert [mark["group"] for mark in unpacked(head)["overview"]["marks"]] == ["/app"]
    assert stretch.startswith("13,20,") and unpacked(stretch)["frames"] == [
        {"at": 13, "topic": "stage", "data": {"leader": "b", "nodes": {"1": {"znode": "/app/1"}}}},
        {"at": 14, "topic": "stage", "patch": {"nodes": {"1": {"state": "dead"}}}},
        {"at": 18, "topic": "story", "data": {"2": {"text": "/keystone is new"}}},
    ]
    row = await AuditRow.objects.alatest("pk")
    assert (row.method, row.target, row.result) == ("subtree.export", "/", "ok")


async def test_who_may_not_export_gets_none_and_a_long_time_is_refused(
    recorded: FakeHub, operator: Person, viewer: Person
) -> None:
    address = "/api/recording/file?from=0&to=20"
    assert problem(await viewer.browser.get(address)) == "not-permitted"
    assert not recorded.calls
    recorded.outcomes["recording.overview"] = msgspec.to_builtins(Overview(0, 36_000_000, [1], [], [], 300_000_000))
    refused = await operator.browser.get("/api/recording/file?from=0&to=36000000")
    assert problem(refused) == "too-large" and "About 60 minutes would fit." in refused.json()["problem"]["hint"]
