"""A lab's ensemble grows, shrinks, and lets a server begin anew, while nodes use it."""

from __future__ import annotations

import asyncio
import os
import signal
import time
from typing import Any

import pytest

from tests.support import latency_targets
from tests.support.cli import Command
from tests.support.ensemble import TIMEOUT_SCALE, connected
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import LiveClient
from zkbridge.ensemble.restart_commands import AUTO_START_AFTER_SECONDS
from zkbridge.lab import description
from zkbridge.zookeeper.srvr import query_mode

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(240 * TIMEOUT_SCALE)]


async def post(person: SignedInUser, path: str, body: dict[str, Any] | None = None) -> tuple[int, Any]:
    return await asyncio.to_thread(lambda: person.post(path, body))


def members(demo: Command) -> set[str]:
    """Ids in /zookeeper/config, from the servers that the lab has."""
    with connected(description.read(demo.path).hosts) as client:
        lines = client.get("/zookeeper/config")[0].decode().splitlines()
    return {line[len("server.") : line.index("=")] for line in lines if line.startswith("server.")}


def shown(page: LiveClient) -> dict[str, Any]:
    return dict(page.values.get("ensemble", {}).get("servers", {}))


def three_serve(page: LiveClient) -> bool:
    roles = [server["role"] for server in shown(page).values()]
    return len(roles) == 3 and {"leading", "following"} == set(roles)


async def test_a_server_is_added_told_of_and_removed(demo: Command, operator: SignedInUser) -> None:
    async with LiveClient(operator, "status", "ensemble", "summary") as page:
        await page.until("three serve", lambda: three_serve(page))
        status, answer = await post(operator, "/api/servers", {})
        assert status == 201, answer
        assert answer["id"] == "4" and answer["message"] == "4 voters, quorum of 3, fault tolerance stays at 1"
        began = time.monotonic()
        assert members(demo) == {"1", "2", "3", "4"}
        await page.until("it is a member", lambda: shown(page).get("4", {}).get("role") == "following", 5)
        latency_targets.assert_within("A server that joined, until the page has it", time.monotonic() - began, 2.0)
        assert page.values["ensemble"]["quorum"]["message"] == "needs 3 of 4, can lose 1"
        assert shown(page)["4"]["pid"] == demo.running()["server-4"] and "wipe" in shown(page)["4"]["actions"]
        lab = description.read(demo.path)
        assert [member.id for member in lab.members] == ["1", "2", "3", "4"] and len(lab.hosts.split(",")) == 4
        folder = demo.path / "server-4"
        assert folder.exists()
        status, answer = await post(operator, "/api/servers/4/remove")
        assert status == 200, answer
        began = time.monotonic()
        await page.until("it is no member", lambda: "4" not in shown(page), 5)
        latency_targets.assert_within("A server that left, until the page has it", time.monotonic() - began, 2.0)
        assert members(demo) == {"1", "2", "3"} and "server-4" not in demo.running() and not folder.exists()
        assert page.values["ensemble"].get("processes", {}) == {}


@pytest.mark.thorough
async def test_an_observer_is_added_and_the_leader_removed(demo: Command, operator: SignedInUser) -> None:
    async with LiveClient(operator, "status", "ensemble", "summary") as page:
        await page.until("three serve", lambda: three_serve(page))
        status, answer = await post(operator, "/api/servers", {"role": "observer"})
        observer = answer["id"]
        assert status == 201 and int(observer) > 4, "ids are not used again"
        await page.until("it became an observer", lambda: shown(page).get(observer, {}).get("role") == "observing", 5)
        assert page.values["ensemble"]["quorum"]["size"] == 3
        old = page.values["ensemble"]["leader"]
        assert (await post(operator, f"/api/servers/{old}/remove"))[0] == 200
        await page.until("another leads", lambda: page.values["ensemble"].get("leader", "") not in ("", old), 15)
        await page.until("live", lambda: page.values["status"]["state"] == "live", 15)
        assert page.values["ensemble"]["quorum"]["message"] == "needs 2 of 2, can lose none"
        left = next(ident for ident in shown(page) if ident != observer)
        status, answer = await post(operator, f"/api/servers/{left}/wipe")
        assert status == 409 and answer["problem"]["code"] == "would-lose-quorum"
        assert (await post(operator, "/api/servers", {"role": "participant"}))[0] == 201
        assert (await post(operator, f"/api/servers/{observer}/remove"))[0] == 200
        await page.until("three serve", lambda: page.values["ensemble"]["quorum"].get("up") == 3, 10)


async def test_all_servers_are_restarted_one_after_the_other_and_no_session_ends(
    demo: Command, operator: SignedInUser
) -> None:
    async with LiveClient(operator, "status", "ensemble", "servers", "diagram", "summary") as page:
        await page.until("three serve", lambda: three_serve(page))
        await page.until("the nodes", lambda: page.values.get("diagram", {}).get("nodes"))
        before = {who: pid for who, pid in demo.running().items() if who.startswith("server-")}
        sessions = {node["session"] for node in page.values["diagram"]["nodes"].values() if node["state"] == "alive"}
        leader = page.values["ensemble"]["leader"]
        status, answer = await post(operator, "/api/ensemble/restart")
        assert status == 200 and answer["next"] != leader, answer
        assert (await post(operator, "/api/ensemble/restart"))[0] == 409
        lost = set[bool]()

        def ended() -> bool:
            lost.add(page.values["ensemble"]["quorum"].get("up", 0) < 2)
            return "ended_at" in page.values["servers"].get("restart", {})

        await page.until("all were restarted", ended, 60)
        restart = page.values["servers"]["restart"]
        assert {one["state"] for one in restart["servers"].values()} == {"restarted"}, restart
        assert restart["servers"][leader]["down_at"] == max(one["down_at"] for one in restart["servers"].values())
        assert lost == {False}, "there were always two"

        def headline() -> str:
            story = page.values["summary"]
            return "".join(part["text"] for part in story["entries"][story["order"][-1]]["parts"])

        await page.until("it is the headline", lambda: headline().startswith("Servers 1, 2 and 3 were restarted by"))
        assert not before.items() & demo.running().items()
        now = {node["session"] for node in page.values["diagram"]["nodes"].values() if node["state"] == "alive"}
        assert sessions and sessions == now


async def test_no_server_stays_down_if_the_bridge_is_killed_while_all_are_restarted(
    demo: Command, operator: SignedInUser
) -> None:
    def servers() -> set[str]:
        return {name for name in demo.running() if name.startswith("server-")}

    async with LiveClient(operator, "status", "ensemble") as page:
        await page.until("three serve", lambda: three_serve(page))
        before = servers()
        assert (await post(operator, "/api/ensemble/restart"))[0] == 200
        await page.until("one was stopped", lambda: servers() < before, 20)
        os.kill(demo.running()["bridge"], signal.SIGKILL)
        await page.until("it was started again", lambda: servers() == before, 1.5 * AUTO_START_AFTER_SECONDS)
        await page.until("three serve again", lambda: page.values["ensemble"]["quorum"].get("up") == 3, 20)


async def test_a_server_that_is_wiped_comes_back_with_the_same_tree(demo: Command, operator: SignedInUser) -> None:
    async with LiveClient(operator, "status", "ensemble") as page:
        await page.until("three serve", lambda: three_serve(page))
        ident = next(i for i, server in shown(page).items() if server["role"] == "following")
        member = next(member for member in description.read(demo.path).members if member.id == ident)
        before = demo.running()[f"server-{ident}"]
        data = demo.path / f"server-{ident}" / "data/version-2"
        logs = {file.name for file in data.iterdir()}
        status, answer = await post(operator, f"/api/servers/{ident}/wipe")
        assert (status, answer.get("serving")) == (200, True), answer
        assert demo.running()[f"server-{ident}"] != before and await query_mode(member.host, member.port) == "follower"
        assert any(file.name.startswith("snapshot.") for file in data.iterdir()) and logs
        assert _tree(f"{member.host}:{member.port}") == _tree(description.read(demo.path).hosts)
        await page.until("it follows", lambda: shown(page)[ident]["role"] == "following", 10)


@pytest.mark.thorough
async def test_the_bridge_goes_along_when_none_of_the_first_servers_is_left(
    demo: Command, operator: SignedInUser
) -> None:
    async with LiveClient(operator, "status", "ensemble") as page:
        await page.until("three serve", lambda: three_serve(page))
        first = [ident for ident in shown(page) if int(ident) <= 3]
        for ident in first:
            assert (await post(operator, "/api/servers", {}))[0] == 201
            status, answer = await post(operator, f"/api/servers/{ident}/remove")
            assert status == 200, answer
            await page.until("live", lambda: page.values["status"]["state"] == "live", 20)
        await page.until("none of them is a member", lambda: not set(first) & set(shown(page)), 5)
        addresses = {f"{member.host}:{member.port}" for member in description.read(demo.path).members}
        await page.until("it is on one of the new ones", lambda: page.values["status"]["server"] in addresses, 10)
        assert members(demo) == set(shown(page)) and len(shown(page)) == 3


def _tree(hosts: str) -> dict[str, tuple[bytes, int]]:
    """Every znode with its data and the transaction that made it, as the server there has it."""
    found: dict[str, tuple[bytes, int]] = {}
    with connected(hosts) as client:
        client.sync("/")
        waiting = ["/"]
        while waiting:
            path = waiting.pop()
            data, stat = client.get(path)
            found[path] = (data, stat.czxid)
            waiting += [f"{path.rstrip('/')}/{name}" for name in client.get_children(path)]
    return found
