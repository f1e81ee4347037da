"""People act on a real lab over HTTP, and everybody's page shows what came of it, and how soon."""

from __future__ import annotations

import asyncio
import os
import signal
import time
from typing import Any

import pytest
from kazoo.client import KazooClient

from tests.support import latency_targets
from tests.support.cli import Command
from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import LiveClient
from zkbridge.lab import description

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]


@pytest.fixture
def viewer(demo: Command) -> SignedInUser:
    return SignedInUser(demo.link("Viewers"))


async def look(page: LiveClient) -> dict[str, Any]:
    """The stage, once its nodes have a leader that knows so."""
    await page.until("the bridge is live", lambda: page.values.get("status", {}).get("state") == "live", 40)
    await page.until(
        "somebody leads", lambda: leader(page) and page.values["diagram"]["nodes"][leader(page)].get("elected_at")
    )
    return dict(page.values["diagram"])


def leader(page: LiveClient) -> str:
    return str(page.values.get("diagram", {}).get("leader", ""))


async def post(person: SignedInUser, path: str, body: dict[str, Any] | None = None, **more: Any) -> tuple[int, Any]:
    return await asyncio.to_thread(lambda: person.post(path, body, **more))


async def test_stopping_the_leader_is_shown_within_half_a_second(
    demo: Command, operator: SignedInUser, viewer: SignedInUser
) -> None:
    async with LiveClient(viewer, "status", "diagram", "summary") as page:
        old = (await look(page))["leader"]
        began = time.monotonic()
        assert await post(operator, f"/api/nodes/{old}/stop") == (200, {"result": "ok"})
        await page.until("another leads", lambda: leader(page) not in ("", old), 5)
        took = time.monotonic() - began
        latency_targets.assert_within("Stop, until the next leads in a frame", took, 0.5)
        status, answer = await post(operator, "/api/nodes")
        assert status == 201
        await page.until("the new node", lambda: page.values["diagram"]["nodes"].get(answer["id"], {}).get("znode"))


async def test_killing_the_leader_is_shown_when_its_session_has_expired(
    demo: Command, operator: SignedInUser, viewer: SignedInUser
) -> None:
    async with LiveClient(viewer, "status", "diagram", "ensemble") as page:
        stage = await look(page)
        await page.until("the ensemble", lambda: page.values.get("ensemble", {}).get("tick"))
        old = stage["leader"]
        limit = (stage["nodes"][old]["timeout"] + page.values["ensemble"]["tick"]) / 1000 + 1
        began = time.monotonic()
        assert (await post(operator, f"/api/nodes/{old}/kill"))[0] == 200
        await page.until("it is silent", lambda: page.values["diagram"]["nodes"][old]["state"] == "silent", 3)
        await page.until("another leads", lambda: leader(page) not in ("", old), limit + 5)
        took = time.monotonic() - began
        latency_targets.assert_within("Kill, until the next leads in a frame", took, limit)
        assert page.values["diagram"]["nodes"][old]["cause"] == "kill -9"
        assert (await post(operator, f"/api/nodes/{old}/kill"))[0] == 409
        assert (await post(operator, f"/api/nodes/{old}/dismiss"))[0] == 200
        await page.until("it is off the stage", lambda: old not in page.values["diagram"]["nodes"])
        assert (await post(operator, f"/api/nodes/{old}/dismiss"))[0] == 404
        assert (await post(operator, "/api/nodes"))[0] == 201


async def test_pausing_and_resuming(demo: Command, operator: SignedInUser, viewer: SignedInUser) -> None:
    async with LiveClient(viewer, "status", "diagram") as page:
        stage = await look(page)
        other = next(i for i, n in stage["nodes"].items() if n["state"] == "alive" and i != stage["leader"])
        assert (await post(operator, f"/api/nodes/{other}/pause"))[0] == 200
        await page.until("it is paused", lambda: page.values["diagram"]["nodes"][other]["state"] == "paused", 3)
        assert (await post(operator, f"/api/nodes/{other}/resume"))[0] == 200
        await page.until("it is alive", lambda: page.values["diagram"]["nodes"][other]["state"] == "alive", 5)


async def test_the_list_of_changes_names_the_node_that_made_them(
    demo: Command, operator: SignedInUser, viewer: SignedInUser
) -> None:
    async with LiveClient(viewer, "status", "diagram", "changes") as page:
        await look(page)
        status, answer = await post(operator, "/api/nodes")
        assert status == 201

        def made() -> list[tuple[str, str]]:
            changes = page.values["changes"]["changes"].values()
            return [(one["kind"], one["path"]) for one in changes if one.get("session_name") == answer["id"]]

        await page.until("it has joined the election", lambda: any("/election/" in path for _, path in made()))
        assert (await post(operator, f"/api/nodes/{answer['id']}/stop"))[0] == 200
        await page.until("it has left", lambda: any(kind == "deleted" for kind, _ in made()))


async def test_a_client_in_the_labs_election_is_drawn_as_it_watches(demo: Command, viewer: SignedInUser) -> None:
    """It stands behind all nodes, and watches the leader."""
    client = KazooClient(description.read(demo.path).hosts)
    async with LiveClient(viewer, "status", "diagram") as page:
        first = (await look(page))["leader"]
        await asyncio.to_thread(client.start, 20 * TIMEOUT_SCALE)
        try:
            path = await asyncio.to_thread(client.create, "/election/c_", ephemeral=True, sequence=True)

            def own() -> dict[str, Any]:
                nodes = page.values["diagram"]["nodes"].values()
                return next((node for node in nodes if node.get("znode") == path), {})

            await page.until("it is in line", lambda: own().get("place", 0) > 2)
            assert "watches" not in own()
            await asyncio.to_thread(client.exists, page.values["diagram"]["nodes"][first]["znode"], watch=print)
            await page.until("its watch is drawn", lambda: own().get("watches") == [first])
        finally:
            await asyncio.to_thread(client.stop)


@pytest.mark.thorough
async def test_the_quorum_is_kept_unless_one_insists(
    demo: Command, operator: SignedInUser, viewer: SignedInUser
) -> None:
    async with LiveClient(viewer, "status", "ensemble") as page:
        await page.until("three serve", lambda: page.values.get("ensemble", {}).get("quorum", {}).get("up") == 3)
        one, two = [i for i in page.values["ensemble"]["servers"] if i != page.values["ensemble"]["leader"]]
        assert (await post(operator, f"/api/servers/{one}/kill"))[0] == 200
        status, answer = await post(operator, f"/api/servers/{two}/kill")
        assert status == 409 and answer["problem"]["code"] == "would-lose-quorum"
        assert (await post(operator, f"/api/servers/{two}/kill", {"force": True}))[0] == 200
        await page.until("no quorum", lambda: page.values["status"]["state"] == "no-quorum", 15)
        for server in (one, two):
            assert (await post(operator, f"/api/servers/{server}/start"))[0] == 200
        await page.until("live again", lambda: page.values["status"]["state"] == "live", 40)
        await page.until("three serve", lambda: page.values["ensemble"]["quorum"]["up"] == 3)


async def test_who_may_not_act_does_not(demo: Command, operator: SignedInUser, viewer: SignedInUser) -> None:
    async with LiveClient(viewer, "status", "diagram") as page:
        stage = await look(page)
        ident = stage["leader"]
        hello = page.frames_of_type("hello")[0]
        assert hello["role"] == "viewer" and "permissions" not in hello and "read_only" not in hello
        assert (await post(viewer, f"/api/nodes/{ident}/kill"))[0] == 403
        assert (await post(operator, f"/api/nodes/{ident}/kill", csrf=False))[0] == 403
        assert (await post(operator, "/api/nodes/node-99/kill"))[0] == 404
        assert (await post(operator, f"/api/nodes/{ident}/dance"))[0] == 404
        await asyncio.sleep(0.5)
        assert page.values["diagram"]["nodes"][ident]["state"] == "alive"


@pytest.mark.thorough
async def test_an_action_without_a_bridge_says_that_nothing_was_done(demo: Command, operator: SignedInUser) -> None:
    bridge = demo.running()["bridge"]
    async with LiveClient(operator, "status", "diagram") as page:
        stage = await look(page)
        os.kill(bridge, signal.SIGSTOP)
        began = time.monotonic()
        status, answer = await post(operator, f"/api/nodes/{stage['leader']}/pause")
        assert status == 504 and answer["problem"]["code"] == "unknown"
        assert 8 < time.monotonic() - began < 14 * TIMEOUT_SCALE
        os.kill(bridge, signal.SIGKILL)
        await page.until("it is back", lambda: page.bridge_state() == "up" and len(page.frames_of_type("hello")) > 1)
        await look(page)


async def test_a_bridge_that_begins_again_knows_containers_and_ttl_znodes(
    demo: Command, operator: SignedInUser
) -> None:
    """ZooKeeper shows clients all of them as persistent."""
    wanted = {"plain": "persistent", "container": "container", "ttl": "ttl"}
    for name, kind in wanted.items():
        more = {"ttl": 3_600_000} if kind == "ttl" else {}
        assert (await post(operator, "/api/znodes", {"path": f"/{name}", "kind": kind, **more}))[0] == 201
    topic = "children?path=%2F"
    async with LiveClient(operator, "status", topic) as page:

        def kinds() -> dict[str, str]:
            rows = page.values.get(topic, {}).get("rows", {})
            return {name: rows.get(name, {}).get("kind") for name in wanted}

        await page.until("all kinds are shown", lambda: kinds() == wanted)
        await asyncio.to_thread(operator.get, "/api/history?path=/ttl")  # so this is written
        os.kill(demo.running()["bridge"], signal.SIGKILL)
        await page.until("another begins", lambda: len(page.frames_of_type("hello")) > 1)
        await page.until("it follows the leader", lambda: page.values["status"].get("transactions"), 40)
        await page.until("the same kinds are shown", lambda: kinds() == wanted)
