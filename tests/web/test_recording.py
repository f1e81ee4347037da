"""/api/recording: a class that looks at the same moment asks the bridge once."""

from __future__ import annotations

import asyncio
import gzip
import json

import msgspec

from tests.web.support import Browser, FakeHub, SignedInUser, problem
from zkbridge.protocol.recording import EncodedSegment, Overview, RecordedMark

BODY = json.dumps({"begin": 10, "end": 20, "complete": True, "frames": []}).encode()


async def test_a_class_asks_once(viewer: SignedInUser, hub: FakeHub) -> None:
    hub.outcome = msgspec.to_builtins(EncodedSegment(10, 20, True, gzip.compress(BODY)))
    hub.gate.clear()
    asking = [asyncio.create_task(viewer.browser.get("/api/recording?at=12")) for _ in range(30)]
    await hub.wait_for_call()
    hub.gate.set()
    assert all(answer.content == BODY for answer in await asyncio.gather(*asking))
    packed = await viewer.browser.get("/api/recording?at=19", headers={"Accept-Encoding": "br, gzip"})
    assert packed["Content-Encoding"] == "gzip" and gzip.decompress(packed.content) == BODY
    assert len(hub.calls) == 1
    await viewer.browser.get("/api/recording?at=20")
    hub.run_id = "another"  # which may hide more
    await viewer.browser.get("/api/recording?at=12")
    assert [asked["at"] for asked in hub.get_calls("recording.read")] == [12, 20, 12]


async def test_an_overview_is_passed_on(viewer: SignedInUser, hub: FakeHub) -> None:
    found = Overview(1, 9, [0, 3], [(2, 4)], [RecordedMark(5, "leader", "node-1 leads /election", "/election")])
    hub.outcome = msgspec.to_builtins(found)
    answer = await viewer.browser.get("/api/recording/overview?from=1&to=9&parts=2")
    assert msgspec.convert(answer.json(), Overview) == found
    await viewer.browser.get("/api/recording/overview?from=1&to=9&parts=2")
    assert hub.get_calls("recording.overview") == [{"since": 1, "until": 9, "parts": 2}]


async def test_who_may_not_look_and_what_cannot_be_meant_is_refused(
    viewer: SignedInUser, stranger: Browser, hub: FakeHub
) -> None:
    assert problem(await stranger.get("/api/recording?at=1")) == "not-authenticated"
    assert problem(await stranger.get("/api/recording/overview")) == "not-authenticated"
    for wrong in ("", "?at=-1", "?at=noon", "/overview?parts=0", "/overview?parts=1001", "/overview?from=x"):
        assert problem(await viewer.browser.get(f"/api/recording{wrong}")) == "bad-request"
    assert not hub.calls
    hub.fail_with("no-recording")
    assert (await viewer.browser.get("/api/recording?at=1")).status_code == 404
