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
from dashboard.models import AuditEntry
from tests.web.support import FakeHub, SignedInUser, problem
from zkbridge.protocol.base import Sources
from zkbridge.protocol.events import Part, Summary, SummaryEntry
from zkbridge.protocol.groups import Diagram, Group, Groups, Leadership, Member, Node
from zkbridge.protocol.recording import EncodedSegment, Overview, RecordedMark
from zkbridge.protocol.recording_export import FIELDS, TopicExporter
from zkbridge.protocol.tree_playback import ExportScope, RecordedTree

SCOPE = ExportScope(
    paths=frozenset({"/", "/app", "/app/1", "/app/deleted"}),
    readable_paths=frozenset({"/", "/app", "/app/1"}),
    sessions=frozenset({"0x1"}),
    excluded_roots=frozenset({"/secret"}),
)


def node(session: str, path: str, name: str) -> Node:
    return Node(session, name, 0, "", "alive", 0, znode=path, sources=Sources([path], [path], [session]))


def chapter(key: str, sources: Sources | None) -> SummaryEntry:
    return SummaryEntry(key, 0, [Part(key)], sources=sources)


NODES = {"0x1": node("0x1", "/app/1", "a"), "0x2": node("0x2", "/secret/2", "b")}
FRAMES = [
    {"at": 10, "topic": "diagram", "data": Diagram(NODES, leader="0x2")},
    {"at": 10, "topic": "diagram?group=%2Fsecret", "data": Diagram({})},
    {"at": 10, "topic": "future-topic", "data": {"text": "secret"}},
    {"at": 12, "topic": "diagram", "patch": {"leader": "0x1", "future_field": "secret"}},
    {"at": 14, "topic": "diagram", "patch": {"nodes": {"0x2": {"state": "dead"}, "0x1": {"state": "dead"}}}},
]
PAGE = f'<script type="text/plain" id="recording">{recording_file.DATA_PLACEHOLDER}</script>'


def packed(value: Any) -> bytes:
    return gzip.compress(msgspec.json.encode(value))


def unpacked(line: str) -> Any:
    return msgspec.json.decode(gzip.decompress(base64.b64decode(line.rpartition(",")[2])))


@pytest.fixture
def recorded(hub: FakeHub, tmp_path: Path, settings: Any) -> FakeHub:
    settings.STATIC_ROOT = tmp_path
    (tmp_path / "recording.html").write_text(PAGE)
    told = {"begin": 10, "end": 20, "complete": False, "frames": FRAMES}
    marks = [RecordedMark(11, "leader", "a leads", path, Sources([path])) for path in ("/secret", "/app")]
    hub.outcomes = {
        "recording.read": msgspec.to_builtins(EncodedSegment(10, 20, False, packed(told))),
        "recording.overview": msgspec.to_builtins(Overview(-1_000, 20, [1], [], marks, 1_000)),
        "recording.tree": msgspec.to_builtins(RecordedTree(packed({"frames": []}), [], SCOPE)),
    }
    return hub


async def test_file_contains_only_allowed_topics_fields_and_records(recorded: FakeHub, operator: SignedInUser) -> None:
    answer = await operator.browser.get("/api/recording/file?from=13&to=20")
    assert isinstance(answer.streaming_content, AsyncIterator)
    text = b"".join([part async for part in answer.streaming_content]).decode()
    head, tree, stretch, end = text.partition(">")[2].removesuffix("</script>").split()
    assert (
        answer["Zooscope-Omitted-Count"] == "1"
        and end == recording_file.END_MARKER
        and unpacked(tree) == {"frames": []}
    )
    assert [mark["group"] for mark in unpacked(head)["overview"]["marks"]] == ["/app"]
    snapshot, patch = unpacked(stretch)["frames"]
    assert stretch.startswith("13,20,") and (snapshot["at"], snapshot["topic"]) == (13, "diagram")
    assert snapshot["data"].keys() == {"nodes", "leader"} and snapshot["data"]["nodes"].keys() == {"0x1"}
    assert patch == {"at": 14, "topic": "diagram", "patch": {"nodes": {"0x1": {"state": "dead"}}}}
    row = await AuditEntry.objects.alatest("pk")
    assert (row.action, row.target, row.result) == ("subtree.export", "/", "ok")


async def test_who_may_not_export_gets_none_and_a_long_time_is_refused(
    recorded: FakeHub, operator: SignedInUser, viewer: SignedInUser
) -> None:
    address = "/api/recording/file?from=0&to=20"
    assert problem(await viewer.browser.get(address)) == "not-permitted"
    assert not recorded.calls
    recorded.outcomes["recording.overview"] = msgspec.to_builtins(Overview(0, 36_000_000, [1], [], [], 300_000_000))
    refused = await operator.browser.get("/api/recording/file?from=0&to=36000000")
    assert problem(refused) == "too-large" and "About 60 minutes would fit." in refused.json()["problem"]["hint"]


def export(topic: str, value: object) -> Any:
    return TopicExporter(SCOPE).export(topic, msgspec.to_builtins(value))


def test_summary_entry_is_exported_only_if_all_its_sources_are_public() -> None:
    entries = [
        chapter("public", Sources(["/app/deleted"], ["/app/1"], ["0x1"])),
        chapter("undeclared", None),
        chapter("protected path", Sources(["/secret"])),
        chapter("unknown ACL", Sources(data=["/app/deleted"])),
        chapter("earlier znode at the same path", Sources(data=["/app/1"], sessions=["0x9"])),
    ]
    story = export("summary", Summary({entry.id: entry for entry in entries}, [entry.id for entry in entries]))
    assert story["order"] == list(story["entries"]) == ["public"]


def test_names_from_data_with_an_unknown_acl_are_removed() -> None:
    sources = Sources(data=["/app/deleted"])
    member = Member("/app/deleted", "0x3", label="secret", note="secret")
    group = Group(
        "/app", "registry", "", [member], name="secret", message="secret", problems=["secret"], sources=sources
    )
    groups = export("groups", Groups({"/app": group}, {"/app": [Leadership("secret", 0, None, "0x3", False, sources)]}))
    stage = export("diagram", Diagram({"0x3": node("0x3", "/app/deleted", "secret")}))
    assert groups["groups"]["/app"]["members"] == [{"path": "/app/deleted", "session": "0x3"}]
    assert stage["nodes"]["0x3"]["name"] == "session 0x3"
    assert "secret" not in repr((groups, stage))


def test_every_protocol_field_is_exported_or_deliberately_omitted() -> None:
    """A new field is omitted from files by default. Add it to `FIELDS` if it is safe, and otherwise to this list."""
    omitted = {
        f"{record_type.__name__}.{field.encode_name}"
        for record_type, allowed in FIELDS.items()
        for field in msgspec.structs.fields(record_type)
        if field.encode_name not in (*allowed.split(), "sources")
    }
    assert omitted == {
        "Status.chroot",
        "Status.problem",
        "Alerts.webhook",
        "Alerts.notifications",
        "Diagram.followed_leader",
        "Node.problem",
        "Classroom.follow_url",
    }
