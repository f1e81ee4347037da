"""Test a person's own client: among others that were started for it, it meets what can happen in an election.

The others are plain sessions of this process, in the client's own group. So the nodes of the lab take no part in it.
"""

from __future__ import annotations

import asyncio
from contextlib import AsyncExitStack

from zkbridge.lab.scenarios.script import PATIENCE, NotSo, Scenario, Script, World, watcher
from zkbridge.model.znode import join, name_of
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.editing import OPEN_ACL
from zkbridge.protocol.tracing import TracedClient, Tracing
from zkbridge.zookeeper.requests import CreateRequest

OTHERS = 4

AGAIN = 60.0
"""Seconds to wait for a client that a person has to start again."""

WOKEN = 1.0
"""Seconds in which a client would be woken. It takes some ms."""


async def play(script: Script) -> None:
    world = script.world
    async with script.step("Find the client") as told:
        client = _latest(world)
        group = client.group
        script.show(group)
        told.words = _told(client)
    async with AsyncExitStack() as ending:
        others: list[tuple[Path, AsyncExitStack]] = []
        async with script.step(f"Add {OTHERS} candidates and expire the client's session") as told:
            for number in range(1, OTHERS + 1):
                others.append(await _join(world, group, f"other-{number}", ending))
            began = world.now
            await world.act("session.expire", id=client.session)
            told.words = "If the client rejoins, it will be last in line."
        client = await _back(script, group, began)

        async with script.step("Remove its predecessor") as told:
            at = await _leave(world, others, -1)
            client = await _settled(world, client, at)
            told.words = _told(client)
        ahead = name_of(others[-1][0])
        script.fact("Watch after its predecessor left", ahead, _watched(client))

        async with script.step("Remove a candidate in the middle") as told:
            at = await _leave(world, others, 1)
            await asyncio.sleep(WOKEN)
            woken = [
                step for step in _now(world, client).steps if step.at >= at and step.operation.startswith("event:")
            ]
            found = "was notified" if woken else "was not notified"
            told.words = f"A candidate in the middle left, and {_called(client)} {found}."
        script.fact("When an unrelated candidate left", "was not notified", found)

        async with script.step("Drop its connection") as told:
            at = world.now
            await world.around.cut_off(client.session)
            await world.until("the client reconnects", lambda: _connected(_now(world, client), at), PATIENCE)
            client = await _settled(world, client, at)
            told.words = _told(client)
        script.fact("Watch after reconnecting", ahead, _watched(client))

        async with script.step("Remove all other candidates") as told:
            while others:
                at = await _leave(world, others, -1)
            client = await _settled(world, client, at)
            told.words = _told(client)
        script.fact("Position as the only candidate", 1, client.position)
        script.fact("Final verdict", "right", client.verdict)


def _latest(world: World) -> TracedClient:
    """The client that connected last, of those in an election."""
    lens = world.topic(Tracing, "tracing")
    found = next((one for one in lens.clients if one.group and one.disconnected_at is None), None)
    if found is None:
        raise NotSo(f"No traced client is in an election. Connect yours to {lens.address} and join one.")
    return found


def _now(world: World, client: TracedClient) -> TracedClient:
    for one in world.topic(Tracing, "tracing").clients:
        if one.session == client.session:
            return one
    raise NotSo("The client is no longer traced.")


async def _join(world: World, group: Path, name: str, ending: AsyncExitStack) -> tuple[Path, AsyncExitStack]:
    """One more candidate, with a session of its own, whose znode has its name. It leaves when the second value is
    closed."""
    own = await ending.enter_async_context(AsyncExitStack())
    other = await own.enter_async_context(watcher(world))
    wanted = other.session.hosts.to_absolute(join(group, "c_"))
    path, _ = await other.session.request(CreateRequest(wanted, name.encode(), OPEN_ACL, "ephemeral", sequential=True))
    return other.session.hosts.to_relative(path) or path, own


async def _leave(world: World, others: list[tuple[Path, AsyncExitStack]], number: int) -> Ms:
    """End the session of one of them. Returns when that began."""
    at = world.now
    _, own = others.pop(number)
    await own.aclose()
    return at


async def _back(script: Script, group: Path, began: Ms) -> TracedClient:
    """The client after its session was ended: with a new one, and a new znode in the same group."""
    world = script.world

    def joined() -> TracedClient | None:
        clients = world.topic(Tracing, "tracing").clients
        return next((one for one in clients if one.group == group and one.since >= began and one.position), None)

    async with script.step("Wait for the client to rejoin") as told:
        try:
            client = await world.until("the client rejoins", joined, PATIENCE)
            itself = "rejoined"
        except NotSo:
            told.words = "The client did not rejoin. Restart it now."
            client = await world.until("the client is restarted", joined, AGAIN)
            itself = "needed a restart"
        told.words = _told(client)
    script.fact("After its session expired", "rejoined", itself)
    return client


async def _settled(world: World, client: TracedClient, since: Ms) -> TracedClient:
    """The client when there is a verdict on what it did since then; if it does nothing, as it is."""

    def judged() -> TracedClient | None:
        now = _now(world, client)
        return now if now.judged_at >= since and now.verdict != "unknown" else None

    try:
        return await world.until("the client reacts", judged, PATIENCE)
    except NotSo:
        return _now(world, client)


def _connected(client: TracedClient, since: Ms) -> bool:
    return client.disconnected_at is None and any(
        step.operation == "connected" and step.at >= since for step in client.steps
    )


def _watched(client: TracedClient) -> str:
    return " and ".join(map(name_of, client.watches)) or "nothing"


def _told(client: TracedClient) -> str:
    """What the client does now. A verdict begins with a verb: 'Watches c_1, which is ahead of it.'"""
    return f"{_called(client)} {client.message[:1].lower()}{client.message[1:]}"


def _called(client: TracedClient) -> str:
    return client.name or f"Session {client.session}"


SCENARIO = Scenario(
    "my-client",
    "Test my client",
    "Connect your own client and join an election. Other candidates come and go, and your client loses its session "
    "and its connection. See how it handles each failure.",
    play,
    questions=(),
)
