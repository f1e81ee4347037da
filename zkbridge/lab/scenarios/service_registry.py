"""Registry and discovery: a dead address stays until its session expires. After a quick restart there are two
entries."""

from __future__ import annotations

import base64

from zkbridge.lab.scenarios.script import (
    PATIENCE,
    SOON,
    NotSo,
    Question,
    Scenario,
    Script,
    World,
    count,
    exit_of,
    in_window,
    line,
    seconds,
    spelled,
    window,
)
from zkbridge.lab.variants import CHAIN
from zkbridge.protocol.groups import Node
from zkbridge.protocol.znodes import Children, Row


async def play(script: Script) -> None:
    world = script.world
    script.show(CHAIN.registry)
    async with script.step(f"Look up the workers in {CHAIN.registry}") as told:
        before = line(world, least=3)
        workers = before.but(before.leader)
        entries = await world.until("every worker is registered", lambda: _entries(world, workers), SOON)
        worker = workers[-1]
        entry = entries[worker.id]
        address = await _address(world, entry)
        told.words = f"{count(len(workers), 'worker')} are registered. Clients find <{worker.name}> at {address}."
    script.fact("Registry entries owned by the leader", 0, len(_of(world, before.leader)))
    await script.ask(worker=worker.name, fewer=len(workers) - 1, same=len(workers), more=len(workers) + 1)
    async with script.step(f"Kill {worker.name} and immediately start a new node") as told:
        await world.act("node.kill", id=worker.id)
        end = await exit_of(world, worker)
        new = str((await world.act("node.add"))["id"])
        registered = (await world.until(f"{new} is registered", lambda: world.said("registered", new), PATIENCE))[-1]
        both = await world.until("its entry appears in the tree", lambda: _both(world, entry, registered.path), SOON)
        listed = len(_rows(world))
        young = await _address(world, registered.path.rpartition("/")[2])
        told.words = (
            f"<{worker.name}> was killed [process_killed {worker.id}], but clients still find its address, {address}, "
            f"until its session expires. <{new}> registered at {young} [member_joined {registered.path}]."
        )
    script.fact("Entries before the old session expires", "the old and the new one", both)
    script.fact("Address of the new worker", f"not {address}", young, young != address)
    async with script.step("Wait for the old session to expire") as told:
        await world.until("the old entry is deleted", lambda: entry not in _rows(world), PATIENCE)
        gone = _deleted(world, entry)
        told.words = (
            f"<{worker.name}> was killed [process_killed {worker.id}], and its stale address stayed in the registry "
            f"for {seconds(gone - end)}, until its session expired [ephemeral_deleted {CHAIN.registry}/{entry}]."
        )
    script.fact(
        "Time from the kill to the deletion of the entry",
        spelled(window(world, worker)),
        seconds(gone - end),
        in_window(world, worker, gone - end),
    )
    # Not before: the class may talk for long about the answer.
    script.fact("Entries during the overlap", len(workers) + 1, listed, answer=listed)
    script.fact("Entries at the end", len(workers), len(_rows(world)))
    overlap = gone - registered.at
    script.fact("Time with both entries", "more than 0 ms", seconds(overlap), overlap > 0)


def _rows(world: World) -> dict[str, Row]:
    return world.children(CHAIN.registry).rows


def _of(world: World, node: Node) -> list[str]:
    return [name for name, row in _rows(world).items() if row.owner == node.session]


def _entries(world: World, workers: list[Node]) -> dict[str, str] | None:
    """The name of each worker's entry; None until all have one."""
    found = {node.id: names[0] for node in workers if (names := _of(world, node))}
    return found if len(found) == len(workers) else None


def _both(world: World, old: str, new: str) -> str:
    names = _rows(world)
    if new.rpartition("/")[2] not in names:
        return ""
    return "the old and the new one" if old in names else "only the new one"


def _deleted(world: World, entry: str) -> float:
    children: Children = world.children(CHAIN.registry)
    ghost = children.deleted.get(entry)
    if ghost is None:
        raise NotSo(f"The deletion time of {entry} is unknown.")
    return ghost.at


async def _address(world: World, entry: str) -> str:
    data = (await world.read(f"{CHAIN.registry}/{entry}")).data
    return data.decode("utf-8", "replace") if isinstance(data, bytes) else base64.b64decode(data).decode()


SCENARIO = Scenario(
    "registry",
    "Service discovery",
    "A worker is killed and immediately replaced. Which addresses do clients find in the service registry?",
    play,
    questions=(
        Question(
            "{same} workers are registered. {worker} will be killed and immediately replaced. How many entries are "
            "there just after the new node starts?",
            ("{fewer}", "{same}", "{more}"),
            "The dead worker's ephemeral znode stays until its session expires. Until then, clients can discover a "
            "stale address.",
        ),
    ),
    nodes=3,
)
