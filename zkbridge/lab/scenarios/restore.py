"""The state before a run, and the way back to it.

This uses only the current state and the state before the run, and nothing that the run remembers. So a new bridge can
also do it.
"""

from __future__ import annotations

import asyncio
from typing import Any

from zkbridge.lab.scenarios.script import LOOK, NotSo, World
from zkbridge.lab.variants import CHAIN, HERD
from zkbridge.model.process_log import LabState
from zkbridge.protocol.base import Path
from zkbridge.protocol.ensemble import SERVING_ROLES, Server
from zkbridge.protocol.groups import Node

ROOT: Path = "/scenario"
"""Scenarios create their znodes below this path. It exists neither before nor after a run."""

MADE: tuple[Path, ...] = (ROOT, HERD.election, HERD.registry)
"""Znodes that scenarios create. Those that existed before stay."""

LIVING = ("alive", "starting", "silent", "paused")

MOST_ROUNDS = 100
"""Attempts to delete a znode that gets new children meanwhile."""

SEEN = 0.2
"""Seconds after which an action is visible on the stage."""

PATIENCE = 20.0
"""Seconds in which servers must serve again and nodes must be in their places."""


def lab_state(world: World) -> LabState:
    """The current state."""
    kept = [path for path in MADE if world.children(path).exists]
    herd = len(_own(world, "alive", group=HERD.election))
    return LabState(sorted(world.ensemble().servers), len(_own(world, "alive")), herd, kept)


def broken(world: World) -> str:
    """What must be repaired before a run, in words; '' if there is nothing."""
    faults = world.lab().faults.values()
    if faults:
        names = ", ".join(sorted({fault.subject for fault in faults})[:3])
        return f"The lab has active faults on {names}. Heal everything first."
    if world.workload().state in ("creating", "finishing"):
        return "A workload is running. Wait for it to finish, or stop it."
    ensemble = world.ensemble()
    down = [server.id for server in ensemble.servers.values() if not _serves(server)]
    if down:
        return f"Server {' and '.join(down)} is not serving requests. Start it, or heal everything."
    off = [node.name for node in world.nodes("silent", "paused", "starting")]
    if off:
        return f"Not ready: {', '.join(off[:3])}. Wait for starting nodes, and resume or stop the others."
    if ROOT.strip("/") in world.children("/").order:
        return f"The znode {ROOT} is reserved for scenarios but already exists. Delete or move it."
    return ""


async def put_back(world: World, before: LabState) -> list[str]:
    """Undo everything that a run may have done. Returns what could not be undone, in words. If one thing fails, the
    others are still tried."""
    troubles: list[str] = []
    for work in (_faults, _servers, _nodes, _znodes, _stones):
        try:
            await work(world, before)
        except NotSo as error:
            troubles.append(str(error))
    return troubles


async def _gently(world: World, method: str, /, **params: Any) -> None:
    """Call ``method``, and ignore a refusal. Somebody else may have done it already. The caller then waits for the
    result, so a refusal that matters is reported there."""
    await world.refusal(method, **params)


def _own(world: World, *states: str, group: Path = CHAIN.election) -> list[Node]:
    """The lab's own nodes. Other clients in the same election cannot be put back."""
    return [node for node in world.nodes(*states, group=group) if node.lab]


async def _faults(world: World, before: LabState) -> None:
    """Repair links, resume paused processes, and start stopped servers."""
    if world.lab().faults:
        await world.act("lab.heal")


async def _servers(world: World, before: LabState) -> None:
    for server in world.ensemble().servers.values():
        if "resume" in server.actions:
            await _gently(world, "server.resume", id=server.id)
        elif "start" in server.actions:
            await _gently(world, "server.start", id=server.id)

    def all_serve() -> bool:
        servers = world.ensemble().servers
        return set(before.servers) <= servers.keys() and all(_serves(server) for server in servers.values())

    try:
        await world.until("all servers are up", all_serve, PATIENCE)
    except NotSo:
        await _restart(world)
        await world.until("all servers are up", all_serve, PATIENCE)
    await world.until("Zooscope reconnects", lambda: world.status().state == "live", PATIENCE)
    for ident in sorted(_members(world) - set(before.servers), reverse=True):
        # If the last one was the leader, there is an election now.
        await world.until("Zooscope is connected", lambda: world.status().state == "live", PATIENCE)
        await world.act("server.remove", id=ident)
        await world.until(
            f"server {ident} has left the ensemble",
            lambda ident=ident: ident not in _members(world),  # type: ignore[misc]
            PATIENCE,
        )


def _members(world: World) -> set[str]:
    """Ids of the members, and of servers that run but are not members."""
    ensemble = world.ensemble()
    return {*ensemble.servers, *ensemble.processes}


async def _restart(world: World) -> None:
    """Restart the servers that do not serve. Some keep looking for a leader, and the others do not hear them."""
    for server in world.ensemble().servers.values():
        if not _serves(server) and "kill" in server.actions:
            await world.act("server.kill", id=server.id, force=True)
            await world.until(
                f"server {server.id} can be started",
                lambda ident=server.id: "start" in world.ensemble().servers[ident].actions,  # type: ignore[misc]
                10.0,
            )
            await world.act("server.start", id=server.id)


async def _nodes(world: World, before: LabState) -> None:
    for group in (CHAIN.election, HERD.election):
        for node in _own(world, "paused", group=group):
            await _gently(world, "node.resume", id=node.id)

    def settled() -> bool:
        # A killed node counts as gone, even if its session is still open.
        chain = _own(world, "starting", "paused", "silent")
        herd = _own(world, "starting", "paused", group=HERD.election)
        return not any(node.ended_at is None for node in (*chain, *herd))

    give_up, stopped, tried = world.now + PATIENCE * 1000 * world.scale, set[str](), False
    while True:
        # The last action may not be visible yet, for example a node that was just added.
        await asyncio.sleep(SEEN)
        await world.until("all nodes have joined the election", settled, PATIENCE)
        if len(_own(world, "alive")) == before.nodes and _at_rest(world) and _herd_as(world, before.herd):
            return
        if tried and world.now > give_up:
            raise NotSo("Fewer nodes are running than before, or a dead node's session has not expired.")
        await _as_many(world, before.nodes, stopped)
        await _as_many(world, before.herd, stopped, HERD.election, variant=HERD.name)
        tried = True


async def _as_many(world: World, wanted: int, stopped: set[str], group: Path = CHAIN.election, **more: str) -> None:
    """Add or stop nodes until ``wanted`` are alive. The last in line are stopped first. ``stopped``: nodes that were
    already told to stop."""
    alive = _own(world, "alive", group=group)
    here = [node for node in alive if node.ended_at is None and node.id not in stopped]
    for _ in range(len(here), wanted):
        await world.act("node.add", **more)
    for node in here[wanted:]:
        stopped.add(node.id)
        await _gently(world, "node.stop", id=node.id)


def _at_rest(world: World) -> bool:
    return not _own(world, "silent", "starting", "paused") and not any(node.pid for node in _own(world, "dead"))


def _herd_as(world: World, wanted: int) -> bool:
    """Whether the herd has as many nodes as before. The sessions of its dead nodes may still be open, because their
    candidates are deleted with the election."""
    running = [node for node in _own(world, *LIVING, "dead", group=HERD.election) if node.ended_at is None and node.pid]
    return len(running) == wanted == len(_own(world, "alive", group=HERD.election))


async def _znodes(world: World, before: LabState) -> None:
    for path in MADE:
        if path not in before.kept:
            await _clear(world, path)


async def _stones(world: World, before: LabState) -> None:
    """Remove the dead nodes of this run from the stage. Otherwise a candidate of a later herd could have the path of
    one of them."""
    if not before.herd:
        gone = "all herd nodes have exited"
        await world.until(gone, lambda: not _own(world, *LIVING, group=HERD.election), PATIENCE)
    for node in (*_own(world, "dead"), *_own(world, "dead", group=HERD.election)):
        if node.since >= world.began and "dismiss" in node.actions:
            await _gently(world, "node.dismiss", id=node.id)


async def _clear(world: World, path: Path) -> None:
    """Delete a znode with everything below it. This includes children that are created meanwhile, or that the bridge
    sees only later."""
    for _ in range(MOST_ROUNDS):
        children = world.children(path)
        if not children.exists:
            return
        for name in children.order:
            await _clear(world, f"{path}/{name}")
        code = await world.refusal("znode.delete", path=path, version=-1)
        if code in ("", "no-znode"):
            await world.until(f"{path} is gone", lambda: not world.children(path).exists, 5.0)
            return
        await asyncio.sleep(LOOK)
    raise NotSo(f"{path} could not be deleted.")


def _serves(server: Server) -> bool:
    return server.role in SERVING_ROLES and server.process in ("", "running")
