"""How many of 3, 4 and 5 servers can fail before nothing can be written. Measured."""

from __future__ import annotations

import asyncio

from zkbridge.lab.scenarios.restore import ROOT
from zkbridge.lab.scenarios.script import LOOK, PATIENCE, NotSo, Question, Scenario, Script, World, count, seconds

SIZES = (3, 4, 5)

FIRST, SECOND = 3, 4
"""The ensembles about which the class is asked: while it can lose the servers, and with one more lost."""

NO_WRITES = ("not-live", "no-quorum", "read-only")

STARTING = 40.0
"""Seconds that servers may need to start, catch up and elect a leader."""


async def play(script: Script) -> None:
    world = script.world
    await world.create(ROOT)
    rows = [await _measured(script, size) for size in SIZES]
    lost = [row[3] for row in rows]
    async with script.step("Compare the three ensembles") as told:
        told.words = (
            f"An ensemble of 3 tolerates {count(int(lost[0]), 'failure')}, an ensemble of 4 tolerates {lost[1]}, and "
            f"an ensemble of 5 tolerates {lost[2]}."
        )
    head = ["Servers", "Quorum", "Tolerates", "Down, writes succeed", "One more down"]
    script.table("Fault tolerance by ensemble size", head, rows, shown=True)
    script.fact("Failures that four servers tolerate", lost[0], lost[1])
    script.fact("Failures that five servers tolerate", int(lost[0]) + 1, int(lost[2]))


async def _measured(script: Script, size: int) -> list[str]:
    world = script.world
    if len(world.ensemble().servers) < size:
        async with script.step("Add a server to the ensemble") as told:
            await world.act("server.add")
            await _all_serve(world, size)
            told.words = f"A server joined, bringing the ensemble to {size}."
    needs = size // 2 + 1
    spare = size - needs
    victims = (await world.until("the ensemble's leader is known", lambda: _followers(world), PATIENCE))[: spare + 1]
    named = f"server {victims[0]}" if spare == 1 else f"servers {' and '.join(victims[:spare])}"
    if size == FIRST:
        await script.ask()
    async with script.step(f"Kill {named}, {'one' if spare == 1 else spare} of {size}") as told:
        await asyncio.gather(*(world.act("server.kill", id=victim, force=True) for victim in victims[:spare]))
        await world.until(f"{needs} servers are up", lambda: world.ensemble().quorum.up == needs, PATIENCE)
        written = "accepted" if await _written(world) else "rejected"
        told.words = f"With {spare} of {size} servers down{_killed(victims[:spare])}, a write was {written}."
    answer = written if size == FIRST else None
    script.fact(f"Write with {spare} of {size} servers down", "accepted", written, answer=answer)
    last = victims[spare]
    if size == SECOND:
        await script.ask()
    async with script.step(f"Kill one more, server {last}") as told:
        await world.act("server.kill", id=last, force=True)
        await world.until(
            "the ensemble loses its quorum",
            lambda: not world.ensemble().quorum.has_quorum and world.status().state == "no-quorum",
            PATIENCE,
        )
        code = await world.refusal("znode.set", path=ROOT, data="", version=-1)
        told.words = (
            f"With {spare + 1} of {size} servers down{_killed(victims)}, a write was "
            f"{'rejected' if code else 'accepted'}. Consensus needs a quorum of {needs}."
        )
    refused = "rejected" if code in NO_WRITES else code or "accepted"
    answer = refused if size == SECOND else None
    script.fact(f"Write with {spare + 1} of {size} servers down", "rejected", refused, answer=answer)
    async with script.step(f"Restart {count(spare + 1, 'server')}") as told:
        began = world.now
        await asyncio.gather(*(world.act("server.start", id=victim) for victim in victims))
        await _all_serve(world, size)
        again = await _written(world)
        told.words = (
            f"{seconds(world.now - began)} after the restart [process_started server-{last}], all {size} servers were "
            f"up, and a write was {'accepted' if again else 'rejected'}."
        )
    script.fact(f"Write with all {size} servers up", "accepted", "accepted" if again else "rejected")
    return [str(size), str(needs), str(spare), str(spare) if written == "accepted" else "fewer", refused]


def _killed(victims: list[str]) -> str:
    """The events of their ends, for the result of a step."""
    return "".join(f" [process_killed server-{victim}]" for victim in victims)


def _followers(world: World) -> list[str]:
    """The servers that do not lead, the latest first, because the nodes know only the first three. Empty while no
    leader is known."""
    ensemble = world.ensemble()
    found = [server.id for server in ensemble.servers.values() if server.voter and server.id != ensemble.leader]
    if not all(ident.isdigit() for ident in found):
        raise NotSo("The server IDs are unknown.")
    return sorted(found, key=int, reverse=True) if ensemble.leader else []


async def _all_serve(world: World, size: int) -> None:
    def serve() -> bool:
        quorum = world.ensemble().quorum
        return quorum.size == quorum.up == size and quorum.has_quorum and world.status().state == "live"

    await world.until(f"all {size} servers are up and Zooscope is connected", serve, STARTING)


async def _written(world: World) -> bool:
    """Whether a write succeeds soon. Clients of a lost server need a moment to find another one."""
    deadline = world.now + PATIENCE * 1000 * world.scale
    while world.now < deadline:
        if not await world.refusal("znode.set", path=ROOT, data="", version=-1):
            return True
        await asyncio.sleep(LOOK)
    return False


SCENARIO = Scenario(
    "quorum",
    "Quorum and consensus",
    "Servers are killed one at a time in ensembles of three, four and five. How many failures can each tolerate "
    "before it cannot reach consensus on a write?",
    play,
    questions=(
        Question(
            "What happens to a write while 1 of 3 servers is down?",
            ("accepted", "rejected", "accepted, but lost later"),
            "2 of 3 servers are a majority. Any two majorities overlap, so a committed write survives.",
        ),
        Question(
            "1 of 4 servers is down, and a second one will be killed. What happens to a write while 2 of 4 servers "
            "are down?",
            ("accepted", "rejected", "accepted, but only by the leader"),
            "Consensus needs more than half of the servers. If half were enough, a network partition could cause "
            "split brain.",
        ),
    ),
    sizes=(3,),
)
