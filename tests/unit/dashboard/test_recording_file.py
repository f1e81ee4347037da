"""Tests for the contents of recording files and the permission to download them."""

from __future__ import annotations

import base64
import gzip
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import msgspec
import pytest

from dashboard import recording_file
from dashboard.audit.models import AuditEntry
from dashboard.recording_export import TopicExporter
from tests.unit.dashboard.support import FakeHub, SignedInUser, problem
from tests.unit.zkbridge.features.health.fake_monitor import make_problem, make_session_problem
from zkbridge.protocol.events import Event, Events
from zkbridge.protocol.groups import Diagram, Group, Groups, Leadership, Member, Node
from zkbridge.protocol.narrative import SentencePart, Summary, SummaryEntry
from zkbridge.protocol.problems import Health, Silence
from zkbridge.protocol.recording import EncodedSegment, RecordedMarker, RecordingOverview
from zkbridge.protocol.scenarios import FinishedRun, Picture, ScenarioRun, Scenarios, Step
from zkbridge.protocol.tree_playback import ExportScope, RecordedTree

SCOPE = ExportScope(
    paths=frozenset({"/", "/app", "/app/1", "/app/deleted"}),
    public_subtrees=frozenset({"/app/1"}),
    names=frozenset({"a"}),
    excluded_roots=frozenset({"/secret"}),
)


def make_node(session: str, path: str, name: str) -> Node:
    return Node(session, name, 0, "alive", 0, znode=path)


NODES = {"0x1": make_node("0x1", "/app/1", "a"), "0x2": make_node("0x2", "/secret/2", "b")}
FRAMES = [
    {"at": 10, "topic": "diagram", "data": Diagram(NODES, leader="0x2")},
    {"at": 10, "topic": "diagram?group=%2Fsecret", "data": Diagram({})},
    {"at": 10, "topic": "future-topic", "data": {"text": "secret"}},
    {"at": 12, "topic": "diagram", "patch": {"leader": "0x1", "future_field": "secret"}},
    {"at": 14, "topic": "diagram", "patch": {"nodes": {"0x2": {"state": "dead"}, "0x1": {"state": "dead"}}}},
]
PAGE = f'<script type="text/plain" id="recording">{recording_file.DATA_PLACEHOLDER}</script>'


def compress(value: Any) -> bytes:
    return gzip.compress(msgspec.json.encode(value))


def decode_line(line: str) -> Any:
    return msgspec.json.decode(gzip.decompress(base64.b64decode(line.rpartition(",")[2])))


@pytest.fixture
def recording_hub(hub: FakeHub, tmp_path: Path, settings: Any) -> FakeHub:
    settings.STATIC_ROOT = tmp_path
    (tmp_path / "recording.html").write_text(PAGE)
    segment = {"begin": 10, "end": 20, "complete": False, "frames": FRAMES}
    marks = [RecordedMarker(11, "leader", "a leads", path) for path in ("/secret", "/app")]
    hub.outcomes = {
        "recording.read": msgspec.to_builtins(EncodedSegment(10, 20, False, compress(segment))),
        "recording.overview": msgspec.to_builtins(RecordingOverview(-1_000, 20, [1], [], marks, 1_000)),
        "recording.tree": msgspec.to_builtins(RecordedTree(compress({"frames": []}), [], SCOPE)),
    }
    return hub


async def test_file_contains_only_allowed_topics_fields_and_records(
    recording_hub: FakeHub, operator: SignedInUser
) -> None:
    response = await operator.browser.get("/api/recording/file?from=13&to=20")
    assert isinstance(response.streaming_content, AsyncIterator)
    text = b"".join([part async for part in response.streaming_content]).decode()
    header_line, tree, segment_line, end = text.partition(">")[2].removesuffix("</script>").split()
    assert response["Zooscope-Omitted-Count"] == "1"
    assert end == recording_file.END_MARKER
    assert decode_line(tree) == {"frames": []}
    assert [(mark["group"], mark["message"]) for mark in decode_line(header_line)["overview"]["markers"]] == [
        ("/app", recording_file.OMITTED_TEXT)
    ]
    snapshot, patch = decode_line(segment_line)["frames"]
    assert segment_line.startswith("13,20,")
    assert (snapshot["at"], snapshot["topic"]) == (13, "diagram")
    assert snapshot["data"].keys() == {"nodes", "leader"}
    assert snapshot["data"]["nodes"].keys() == {"0x1"}
    assert patch == {"at": 14, "topic": "diagram", "patch": {"nodes": {"0x1": {"state": "dead"}}}}
    row = await AuditEntry.objects.alatest("pk")
    assert (row.action, row.target, row.result) == ("subtree.export", "/", "ok")


async def test_download_requires_export_permission_and_limits_size(
    recording_hub: FakeHub, operator: SignedInUser, viewer: SignedInUser
) -> None:
    url = "/api/recording/file?from=0&to=20"
    assert problem(await viewer.browser.get(url)) == "not-permitted"
    assert not recording_hub.calls
    recording_hub.outcomes["recording.overview"] = msgspec.to_builtins(
        RecordingOverview(0, 36_000_000, [1], [], [], 300_000_000)
    )
    rejected = await operator.browser.get("/api/recording/file?from=0&to=36000000")
    assert problem(rejected) == "too-large"
    assert "60 minutes" in rejected.json()["problem"]["hint"]


def export(topic: str, value: object) -> Any:
    return TopicExporter(SCOPE).export(topic, msgspec.to_builtins(value))


def test_summary_entry_is_exported_only_if_its_parts_and_the_whole_tree_are_public() -> None:
    parts = {
        "path": SentencePart("1", "znode", "/app/1"),
        "name": SentencePart("A", "node", "0x1"),
        "lab node": SentencePart("atlas", "node", "atlas"),
        "unknown path": SentencePart("earlier", "znode", "/earlier"),
        "unknown name": SentencePart("b", "node", "0x2"),
    }
    summary = Summary({key: SummaryEntry(key, 0, [part]) for key, part in parts.items()}, list(parts))
    exporter = TopicExporter(msgspec.structs.replace(SCOPE, excluded_roots=frozenset()))
    exported: Any = exporter.export("summary", msgspec.to_builtins(summary))
    assert exported["order"] == list(exported["entries"]) == ["path", "name", "lab node"]
    assert not export("summary", summary)["entries"]


def test_scenario_text_is_omitted_unless_the_whole_tree_is_public() -> None:
    step = Step(1, "failure", "secret", Picture(0))
    run = ScenarioRun(
        run="1",
        name="one",
        title="One",
        state="failed",
        user="ann",
        started_at=0,
        step=step,
        activity="secret",
        message="secret",
    )
    finished = FinishedRun(
        run="1", name="one", title="One", state="failed", user="ann", started_at=0, ended_at=1, message="secret"
    )
    exported = export("scenario", Scenarios({}, [], run, [finished]))
    assert exported["past"]
    assert "secret" not in str(exported)


def test_text_from_before_the_time_range_is_omitted_although_its_subtree_is_public() -> None:
    events = [Event("member-left", at, "tree", name="b", application="/app/1") for at in (5, 15)]
    exported: Any = TopicExporter(msgspec.structs.replace(SCOPE, since=10)).export(
        "events", msgspec.to_builtins(Events(events))
    )
    assert [event["at"] for event in exported["events"]] == [15]


def test_names_are_removed_if_their_source_znode_has_an_unknown_acl() -> None:
    member = Member("/app/deleted", "0x3", label="secret", note="secret")
    group = Group(
        "/app",
        "registry",
        "",
        [member],
        name="secret",
        message="secret",
        message_subject="secret",
        description="secret",
        problems=["secret"],
    )
    groups = export("groups", Groups({"/app": group}, {"/app": [Leadership("secret", 0, None, "0x3", False)]}))
    diagram = export("diagram", Diagram({"0x3": make_node("0x3", "/app/deleted", "secret")}))
    assert groups["groups"]["/app"]["members"] == [{"path": "/app/deleted", "session": "0x3"}]
    assert diagram["nodes"]["0x3"]["name"] == "session 0x3"
    assert "secret" not in repr((groups, diagram))


def test_problems_are_exported_only_if_their_sources_are_public() -> None:
    secret = make_session_problem("/secret/2")
    cause = make_problem("/secret")
    public = msgspec.structs.replace(make_problem("/app"), caused_by=cause.id, silence=Silence("/secret", "ada", 1))
    health = Health("critical", secret.message, [secret, cause, public], advice=[make_problem("/secret/3", "advice")])
    exported = export("health", health)
    assert (exported["status"], [problem["id"] for problem in exported["problems"]]) == ("critical", [public.id])
    assert "secret" not in repr(exported)
    assert export("health", Health("critical", public.message, [public]))["summary"] == public.message
    assert export("security", health) is None


def test_fields_and_topics_are_omitted_unless_declared_as_exported() -> None:
    exporter = TopicExporter(SCOPE)
    public = {"state": "live", "data_directory": {"zxid": "0x1"}}
    status = {**public, "chroot": "/secret", "data_directory": {"zxid": "0x1", "path": "/secret"}}
    assert exporter.export("status", status) == public
    assert exporter.export("tracing", {"address": "secret"}) is None
