"""/api/recording/topic: one question for all who look at the same moment."""

from __future__ import annotations

import asyncio

from tests.web.support import Browser, FakeHub, SignedInUser, problem

TOPIC = "children%3Fpath%3D%252Fapp"


async def test_many_who_look_at_the_same_moment_ask_once(
    viewer: SignedInUser, operator: SignedInUser, hub: FakeHub
) -> None:
    hub.outcome = {"value": {"path": "/app", "exists": True}}
    address = f"/api/recording/topic?topic={TOPIC}&at=1000.7"
    answers = await asyncio.gather(*(person.browser.get(address) for person in (viewer, operator, viewer)))
    assert [answer.json() for answer in answers] == [hub.outcome] * 3
    assert [(method, asked) for method, asked, _ in hub.calls] == [
        ("history.topic", {"topic": "children?path=%2Fapp", "at": 1000})
    ]


async def test_who_may_not_look_gets_no_kept_answer(viewer: SignedInUser, stranger: Browser, hub: FakeHub) -> None:
    hub.outcome = {"value": {}}
    address = f"/api/recording/topic?topic={TOPIC}&at=2000"
    assert (await viewer.browser.get(address)).status_code == 200
    assert problem(await stranger.get(address)) == "not-authenticated"
    assert problem(await viewer.browser.get("/api/recording/topic?topic=changes&at=now")) == "bad-request"
