"""Herd against chain: the same kill wakes all other nodes, or only one."""

from __future__ import annotations

from zkbridge.lab.scenarios.script import (
    PATIENCE,
    Line,
    Question,
    Scenario,
    Script,
    Succession,
    count,
    exit_of,
    line,
    seconds,
    succession,
)
from zkbridge.lab.variants import HERD
from zkbridge.protocol.base import Ms

SIZE = 5
"""Nodes of the herd."""


async def play(script: Script) -> None:
    world = script.world
    async with script.step("See whom each node of the chain watches") as told:
        chain = line(world, least=3)
        behind = sum(node.watches == [ahead.id] for ahead, node in zip(chain.nodes, chain.nodes[1:], strict=False))
        told.words = f"<{chain.leader.name}> leads the chain. {behind} others each watch the one just ahead."
    script.fact("Arrows in the chain that point to the node just ahead", len(chain.nodes) - 1, behind)
    await script.ask(waiting=len(chain.nodes) - 1)
    in_chain = await _killed(script, chain, "chain", 1, "Only one is needed")
    script.fact("Clients woken in the chain", 1, len(in_chain.woken), answer=len(in_chain.woken))

    size = SIZE + len(world.nodes("alive", group=HERD.election))
    async with script.step(f"Start {SIZE} nodes that all watch the leader, in {HERD.election}") as told:
        script.show(HERD.election)
        for _ in range(SIZE):
            await world.act("node.add", variant=HERD.name)
        herd = await world.until(
            "all of them stand in line and know who leads", lambda: _settled(script, size), PATIENCE
        )
        pointing = [node for node in herd.but(herd.leader) if node.watches == [herd.leader.id]]
        told.words = f"<{herd.leader.name}> leads the herd, and {len(pointing)} other nodes all watch it."
    script.fact("Arrows in the herd that point to its leader", size - 1, len(pointing))
    await script.ask(waiting=size - 1)
    in_herd = await _killed(script, herd, "herd", size - 1, f"In the chain, it was {len(in_chain.woken)}")
    script.brief(min(record.at for record in in_herd.woken))
    script.table(
        "The same kill",
        ["", "waiting", "woken", "woken for nothing", "woken within", "new leader after"],
        [
            [
                name,
                len(one.nodes) - 1,
                len(after.woken),
                len(after.woken) - 1,
                seconds(max(record.at for record in after.woken) - min(record.at for record in after.woken)),
                after.leader,
            ]
            for name, one, after in (("chain", chain, in_chain), ("herd", herd, in_herd))
        ],
    )
    woken = len({record.who for record in in_herd.woken})
    script.fact("Clients woken in the herd", size - 1, woken, answer=woken)


async def _killed(script: Script, before: Line, name: str, woken: int, more: str) -> Succession:
    """Kill the leader of a group, and wait until another node leads it, and ``woken`` nodes have woken up. ``more`` is
    told of that."""
    world, leader = script.world, before.leader
    async with script.step(f"Kill {leader.name}, which leads the {name}") as told:
        await world.act("node.kill", id=leader.id)
        end: Ms = await exit_of(world, leader)
        told.words = f"<{leader.name}> was killed [process_killed {leader.id}]. Its znode stays until its session ends."
    async with script.step(f"Wait until the {name} has a new leader") as told:
        after = await succession(world, before, end, woken=woken)
        told.words = (
            f"In the {name}, the end of <{leader.name}> [process_killed {leader.id}] woke up "
            f"{count(len(after.woken), 'node')} [watch_fired {leader.znode}]. {more}."
        )
    return after


def _settled(script: Script, size: int) -> Line | None:
    world = script.world
    nodes = world.nodes("alive", group=HERD.election)
    if len(nodes) < size or not nodes[0].leads:
        return None
    leader = nodes[0]
    ready = all(node.acknowledges == leader.id and (node is leader or node.watches) for node in nodes)
    return line(world, HERD.election, size) if ready else None


SCENARIO = Scenario(
    "herd-chain",
    "Herd against chain",
    "In a chain, each node watches the one just ahead. In a herd, all watch the leader. The leader of each is killed. "
    "How many nodes wake up?",
    play,
    questions=(
        Question(
            "In the chain, {waiting} nodes wait, and each watches the one just ahead. The leader will be killed. "
            "How many of the {waiting} nodes wake up?",
            ("0", "1", "{waiting}"),
            "Only the next in line watches the leader.",
        ),
        Question(
            "In the herd, {waiting} nodes watch the leader. It will be killed. How many of the {waiting} "
            "nodes wake up?",
            ("0", "1", "{waiting}"),
            "A watch fires for each client that has set it, though only one of them can lead.",
        ),
    ),
    nodes=3,
)
