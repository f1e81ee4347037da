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
        told.words = f"3 servers can lose {lost[0]}, 4 servers can lose {lost[1]}, and 5 servers can lose {lost[2]}."
    head = ["servers", "a quorum needs", "can be lost", "lost, and writes still succeed", "with one more lost"]
    script.table("How many servers can be lost", head, rows, shown=True)
    script.fact("Four servers can lose no more than three", lost[0], lost[1])
    script.fact("Five servers can lose one more", int(lost[0]) + 1, int(lost[2]))


async def _measured(script: Script, size: int) -> list[str]:
    world = script.world
    if len(world.ensemble().servers) < size:
        async with script.step("Add a server to the ensemble") as told:
            await world.act("server.add")
            await _all_serve(world, size)
            told.words = f"A server joined the ensemble, which then had {size}."
    needs = size // 2 + 1
    spare = size - needs
    victims = (await world.until("it is known which server leads", lambda: _followers(world), PATIENCE))[: spare + 1]
    named = f"server {victims[0]}" if spare == 1 else f"servers {' and '.join(victims[:spare])}"
    if size == FIRST:
        await script.ask()
    async with script.step(f"Kill {named}, {'one' if spare == 1 else spare} of {size}") as told:
        await asyncio.gather(*(world.act("server.kill", id=victim, force=True) for victim in victims[:spare]))
        await world.until(f"{needs} servers are up", lambda: world.ensemble().quorum.up == needs, PATIENCE)
        written = "accepted" if await _written(world) else "refused"
        told.words = f"With {spare} of {size} servers lost{_killed(victims[:spare])}, a write was {written}."
    answer = written if size == FIRST else None
    script.fact(f"{size} servers, {spare} lost: a write", "accepted", written, answer=answer)
    last = victims[spare]
    if size == SECOND:
        await script.ask()
    async with script.step(f"Kill one more, server {last}") as told:
        await world.act("server.kill", id=last, force=True)
        await world.until(
            "the page says that there is no quorum",
            lambda: not world.ensemble().quorum.held and world.status().state == "no-quorum",
            PATIENCE,
        )
        code = await world.refusal("znode.set", path=ROOT, data="", version=-1)
        told.words = (
            f"With {spare + 1} of {size} servers lost{_killed(victims)}, a write was "
            f"{'refused' if code else 'accepted'}. {needs} are needed."
        )
    refused = "refused" if code in NO_WRITES else code or "accepted"
    answer = refused if size == SECOND else None
    script.fact(f"{size} servers, {spare + 1} lost: a write", "refused", refused, answer=answer)
    async with script.step(f"Start {count(spare + 1, 'server')} again") as told:
        began = world.now
        await asyncio.gather(*(world.act("server.start", id=victim) for victim in victims))
        await _all_serve(world, size)
        again = await _written(world)
        told.words = (
            f"{seconds(world.now - began)} after the start of the lost servers [process_started server-{last}], all "
            f"{size} were up, and a write was {'accepted' if again else 'refused'}."
        )
    script.fact(f"{size} servers, all back: a write", "accepted", "accepted" if again else "refused")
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
        raise NotSo("The ids of the servers are not known.")
    return sorted(found, key=int, reverse=True) if ensemble.leader else []


async def _all_serve(world: World, size: int) -> None:
    def serve() -> bool:
        quorum = world.ensemble().quorum
        return quorum.size == quorum.up == size and quorum.held and world.status().state == "live"

    await world.until(f"all {size} servers serve, and the page is live", serve, STARTING)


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
    "Quorum arithmetic",
    "Servers of ensembles of three, four and five are killed, one after another. How many can each lose before "
    "nothing can be written?",
    play,
    questions=(
        Question(
            "What happens to a write while 1 of 3 servers is down?",
            ("accepted", "refused", "accepted, but lost later"),
            "2 of 3 servers are more than half, so at least one of them has every accepted write.",
        ),
        Question(
            "1 of 4 servers is down. A second one will be killed. What happens to a write while 2 of 4 "
            "servers are down?",
            ("accepted", "refused", "accepted, but only by the leader"),
            "More than half of the servers must be up, and 2 are only half of 4.",
        ),
    ),
    sizes=(3,),
)
