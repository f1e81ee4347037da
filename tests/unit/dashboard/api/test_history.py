"""Tests for /api/history, /api/usage, and exporting past states of the tree."""

import asyncio
from typing import Any

import msgspec
import pytest
from msgspec.structs import replace

from dashboard.api import history
from dashboard.api.history import open_streams
from dashboard.core.limits import Slots
from dashboard.jobs.formats.export_file import ExportReader
from tests.unit.dashboard.support import Browser, FakeHub, SignedInUser, configure_cluster, problem
from zkbridge.protocol.editing import OPEN_ACL, UNKNOWN_ACL, AclEntry, SubtreeEntry
from zkbridge.protocol.history import DiffPage, History, PastChange, PastSubtreePage, ZnodeDiff

CHANGES = [
    PastChange("0-ffffffff", "0x0", 9.0, "gap", since=0.0),
    PastChange(
        id="12-0",
        zxid="0x12",
        at=10.0,
        kind="created",
        path="/a",
        session="0x1",
        author="ann",
        version=0,
        data=b"\0",
        client="10.0.0.7:5",
    ),
    PastChange("13-1", "0x13", 11.0, "acl", "/a", version=1, acl=[AclEntry("digest", "bob:c2VjcmV0", "r")]),
]


async def test_changes_are_serialized_with_all_fields(viewer: SignedInUser, hub: FakeHub) -> None:
    hub.outcome = msgspec.to_builtins(History(CHANGES))
    response = await viewer.browser.get(
        "/api/history?path=/a&from=5&to=20&after=1-0&latest=true&recursive=true&kind=deleted&q=conf&gaps=true"
    )
    assert response.status_code == 200
    ((method, params, username),) = hub.calls
    assert method == "history.read"
    assert username
    assert params == {
        "include_archive": True,
        "sync": True,
        "readable": ("/",),
        "path": "/a",
        "recursive": True,
        "kind": "deleted",
        "text": "conf",
        "since": 5.0,
        "until": 20.0,
        "after": "1-0",
        "latest": True,
        "gaps": True,
    }
    gap, created, acl = response.json()
    assert (gap["kind"], gap["from"], gap["at"], gap["path"]) == ("gap", 0.0, 9.0, "")
    assert created == {
        "id": "12-0",
        "zxid": "0x12",
        "at": 10.0,
        "kind": "created",
        "path": "/a",
        "session": "0x1",
        "author": "ann",
        "client": "10.0.0.7:5",
        "version": 0,
        "writes": 1,
        "is_zxid_exact": True,
        "is_archived": False,
        "access": "",
        "via_zooscope": False,
        "data": "AA==",
        "missing_reason": "",
        "acl": None,
        "from": None,
        "owner": "",
        "removal_cause": "",
        "job": "",
        "can_undo": False,
        "message": "",
    }
    assert acl["acl"][0]["id"] == "bob:•••", "digests must be masked"


async def test_history_rejects_anonymous_and_invalid_requests(
    viewer: SignedInUser, anonymous: Browser, hub: FakeHub
) -> None:
    assert problem(await anonymous.get("/api/history?path=/a")) == "not-authenticated"
    assert problem(await viewer.browser.get("/api/history?path=a")) == "bad-path"
    for invalid in ("limit=0", "limit=1001", "from=yesterday", "after=x", "recursive=perhaps", "kind=gap"):
        assert problem(await viewer.browser.get(f"/api/history?path=/a&{invalid}")) == "bad-request"
    assert not hub.calls
    hub.fail_with("not-recorded")
    assert problem(await viewer.browser.get("/api/history?path=/a")) == "not-recorded"


async def test_history_of_private_cluster_requires_access(
    viewer: SignedInUser, hub: FakeHub, monkeypatch: pytest.MonkeyPatch
) -> None:
    configure_cluster(monkeypatch, private=True)
    assert (await viewer.browser.get("/api/history?path=/a")).status_code in (403, 404)
    assert not hub.calls


async def test_stream_resumes_from_last_event_id_and_ends_on_bridge_error(
    viewer: SignedInUser, hub: FakeHub, monkeypatch: pytest.MonkeyPatch
) -> None:
    hub.outcome = msgspec.to_builtins(History(CHANGES[1:2]))
    response = await viewer.browser.get("/api/history/stream?path=/a&after=1-0", headers={"Last-Event-ID": "2-0"})
    assert response.status_code == 200
    assert response["Content-Type"] == "text/event-stream"
    events = aiter(response.streaming_content)
    assert await anext(events) == b": changes\n\n"
    event_id, data, *_ = (await anext(events)).decode().splitlines()
    assert event_id == "id: 12-0"
    assert msgspec.json.decode(data.removeprefix("data: "))["data"] == "AA=="
    await anext(events)
    assert [params["after"] for params in hub.get_calls("history.read")] == ["2-0", "12-0"]
    hub.fail_with("bridge-unavailable")
    assert [event async for event in events] == []
    assert open_streams.total == 0


async def test_streams_per_user_are_limited(
    viewer: SignedInUser, hub: FakeHub, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(history, "open_streams", Slots(4, 1))
    hub.outcome = msgspec.to_builtins(History([]))
    first = await viewer.browser.get("/api/history/stream?path=/a")
    assert first.status_code == 200

    async def follow() -> None:
        async for _ in first.streaming_content:
            is_streaming.set()

    is_streaming = asyncio.Event()
    client = asyncio.create_task(follow())
    await is_streaming.wait()
    assert problem(await viewer.browser.get("/api/history/stream?path=/a")) == "too-many"
    client.cancel()
    await asyncio.wait([client])
    assert (await viewer.browser.get("/api/history/stream?path=/a")).status_code == 200


async def test_concurrent_requests_cannot_exceed_the_stream_limit(
    viewer: SignedInUser, hub: FakeHub, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(history, "open_streams", Slots(4, 1))
    hub.outcome = msgspec.to_builtins(History([]))
    # Both requests are accepted, because a stream takes its slot only when the response starts.
    first, second = [(await viewer.browser.get("/api/history/stream?path=/a")).streaming_content for _ in range(2)]
    assert await anext(first) == b": changes\n\n"
    assert await anext(second, None) is None


def past_entry(path: str, **fields: Any) -> SubtreeEntry:
    return SubtreeEntry(
        path, "persistent", 0, -1, "", "0x5", **{"data": path.encode(), "acl": list(OPEN_ACL), **fields}
    )


async def test_history_export_has_the_same_format_as_a_live_export(
    operator: SignedInUser, hub: FakeHub, monkeypatch: pytest.MonkeyPatch
) -> None:
    pages = [
        PastSubtreePage([past_entry("/a"), past_entry("/a/b", acl=list(UNKNOWN_ACL))], "12-3", "/a/b"),
        PastSubtreePage([past_entry("/a/b/c", unreadable=True, data=None, acl=None), past_entry("/a/gone/d")], "12-3"),
    ]
    respond = hub.respond

    async def respond_with_page(method: str, params: dict[str, Any], username: str) -> dict[str, Any]:
        hub.outcomes["history.subtree"] = msgspec.to_builtins(pages[1 if params.get("after") else 0])
        return await respond(method, params, username)

    monkeypatch.setattr(hub, "respond", respond_with_page)
    response = await operator.browser.get("/api/export?path=/a&before=15-0")
    assert response.status_code == 200, response.content
    text = b"".join([chunk async for chunk in response.streaming_content])
    reader = ExportReader(text.splitlines(keepends=True))
    assert [(item.path, item.unreadable) for item in reader] == [("", False), ("b", False), ("b/c", True)]
    assert reader.header.zxid == "0x11"
    assert reader.header.partial
    assert msgspec.json.decode(text.splitlines()[-1])["missing_acls"] == 1, "an unknown ACL must count as missing"
    params = [(call["before"], call.get("after", "")) for call in hub.get_calls("history.subtree")]
    assert params == [("15-0", ""), ("15-0", "/a/b")]


async def test_history_export_requires_export_permission(
    viewer: SignedInUser, operator: SignedInUser, hub: FakeHub
) -> None:
    assert problem(await viewer.browser.get("/api/export?path=/a&before=15-0")) == "not-permitted"
    assert problem(await operator.browser.get("/api/export?path=/a&before=now")) == "bad-request"
    assert not hub.calls
    hub.outcomes["history.subtree"] = msgspec.to_builtins(PastSubtreePage([], "15-0"))
    assert problem(await operator.browser.get("/api/export?path=/a&before=15-0")) == "no-znode"


async def test_history_diff_download_requires_export_permission(
    viewer: SignedInUser, operator: SignedInUser, hub: FakeHub
) -> None:
    url = "/api/history/diff?path=/a&from=5&to=2000"
    assert problem(await viewer.browser.get(url)) == "not-permitted"
    assert problem(await operator.browser.get("/api/history/diff?path=/a&from=5")) == "bad-request"
    assert not hub.calls
    pairs = [
        ZnodeDiff("/a", past_entry("/a"), replace(past_entry("/a"), mzxid="0x6", data=b"\0")),
        ZnodeDiff("/a/b", past_entry("/a/b")),
    ]
    hub.outcome = msgspec.to_builtins(DiffPage(pairs))
    response = await operator.browser.get(url)
    lines = b"".join([chunk async for chunk in response.streaming_content]).splitlines()
    header, changed, deleted, trailer = map(msgspec.json.decode, lines)
    assert (header["from"], header["to"]) == ("1970-01-01T00:00:00.005Z", "1970-01-01T00:00:02.000Z")
    assert (changed["path"], changed["differs"], changed["after"]["base64"]) == ("", ["data"], "AA==")
    assert (deleted["path"], deleted["status"], deleted["before"]["text"]) == ("b", "deleted", "/a/b")
    assert "after" not in deleted
    assert trailer == {"end": True, "znodes": 2}


async def test_viewer_can_read_usage_and_session_activity(
    viewer: SignedInUser, anonymous: Browser, hub: FakeHub
) -> None:
    for url in ("/api/usage?hours=1", "/api/history/sessions?q=node&path=/a", "/api/history/sessions/0x7"):
        assert problem(await anonymous.get(url)) == "not-authenticated"
        assert (await viewer.browser.get(url)).status_code == 200
    for invalid in ("/api/usage?hours=-1", "/api/history/sessions?limit=0", "/api/history/sessions/7"):
        assert problem(await viewer.browser.get(invalid)) == "bad-request"
    assert [method for method, *_ in hub.calls] == ["usage.read", "session.activity.list", "session.activity.read"]
    assert hub.get_calls("session.activity.list") == [{"path": "/a", "text": "node"}]
