"""What was there at a moment is shown exactly as live pages showed it then."""

from __future__ import annotations

import asyncio
import copy
import time
from typing import Any
from urllib.parse import urlencode

import pytest

from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import LiveClient, Stack
from zkbridge.protocol.topics import format_topic

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]

CHILDREN, NEWEST = format_topic("children", path="/app"), format_topic("children", path="/app", order="newest", limit=2)
ELECTION, LEADER = (
    format_topic("children", path="/app/election"),
    format_topic("znode", path="/app/election/n_0000000000"),
)
ONE, PARENT = format_topic("znode", path="/app/a"), format_topic("znode", path="/app")
CHANGES = "changes?limit=100"
TOPICS = (CHILDREN, NEWEST, ELECTION, LEADER, ONE, PARENT, CHANGES)


def past(person: SignedInUser, topic: str, at: float) -> Any:
    return person.get(f"/api/recording/topic?{urlencode({'topic': topic, 'at': at})}")["value"]


def known(answer: tuple[int, Any]) -> bool:
    """Whether it has changes. Until the history is open, the answer is an error."""
    return answer[0] == 200 and answer[1] != []


def plain(value: Any) -> Any:
    """Times in whole ms, as the history has them."""
    if isinstance(value, dict):
        return {name: plain(one) for name, one in value.items()}
    if isinstance(value, list):
        return [plain(one) for one in value]
    return int(value) if isinstance(value, float) else value


def listed(changes: Any) -> list[Any]:
    """The entries of a change list. Their numbers begin anew with each start of the bridge."""
    left_out = {"id", "delta", "session", "by"}
    found = sorted(changes["changes"].values(), key=lambda one: one["id"])
    return [{name: one for name, one in plain(change).items() if name not in left_out} for change in found]


@pytest.mark.thorough
async def test_a_moment_is_shown_as_live_pages_showed_it(ensemble: RunningEnsemble) -> None:
    stack = Stack(ensemble.hosts)
    stack.environment |= {"ZOOSCOPE_HISTORY_DIR": str(stack.directory / "kept")}
    moments: list[tuple[float, dict[str, Any]]] = []
    try:
        with ensemble.client() as client:
            client.create("/app")
            client.create("/app/old", b"old")
            client.set("/app/old", b"older")
            stack.start()
            person = SignedInUser(stack.links["viewer"])
            recorded = "/api/history?path=/app/old"
            wait_for("the history has the tree", lambda: known(person.send("GET", recorded)), 60 * TIMEOUT_SCALE)
            steps = (
                lambda: client.create("/app/a", b"1"),
                lambda: client.create("/app/election"),
                lambda: client.create("/app/election/n_", b"", ephemeral=True, sequence=True),
                lambda: client.create("/app/election/n_", b"", ephemeral=True, sequence=True),
                lambda: client.set("/app/a", b"22"),
                lambda: client.create("/app/a/below", b"x" * 5_000),
                lambda: client.set("/app/old", b""),
                lambda: client.delete("/app/a/below"),
                lambda: client.delete("/app/election/n_0000000000"),
                lambda: client.delete("/app/a"),
                lambda: client.create("/app/a", b"again"),
            )
            async with LiveClient(stack, *TOPICS) as page:
                await page.until("all topics are there", lambda: len(page.values) == len(TOPICS))
                for step in steps:
                    writes = page.values[CHANGES].get("writes", 0)
                    await asyncio.to_thread(step)
                    await page.until("it is heard", lambda: page.values[CHANGES].get("writes", 0) > writes)  # noqa: B023
                    await asyncio.sleep(0.3)  # so that every topic has come, and the moments differ
                    moments.append((time.time() * 1000, copy.deepcopy(page.values)))
            before: dict[str, Any] = {}
            for at, live in moments:
                for topic in TOPICS[:-1]:
                    if live[topic] != before.get(topic):
                        assert plain(past(person, topic, at)) == plain(live[topic]), topic
                before = live
                then = past(person, CHANGES, at)
                assert listed(then) == listed(live[CHANGES])
                assert then["earlier"] == live[CHANGES]["earlier"]
    finally:
        stack.stop()
