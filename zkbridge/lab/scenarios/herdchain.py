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
    async with script.step("Inspect the watches in the chain") as told:
        chain = line(world, least=3)
        behind = sum(node.watches == [ahead.id] for ahead, node in zip(chain.nodes, chain.nodes[1:], strict=False))
        told.words = f"<{chain.leader.name}> leads the chain. Each of the other {behind} nodes watches its predecessor."
    script.fact("Nodes that watch their predecessor", len(chain.nodes) - 1, behind)
    await script.ask(waiting=len(chain.nodes) - 1)
    in_chain = await _killed(script, chain, "chain", 1, "One is enough")
    script.fact("Clients notified in the chain", 1, len(in_chain.woken), answer=len(in_chain.woken))

    size = SIZE + len(world.nodes("alive", group=HERD.election))
    async with script.step(f"Start {SIZE} nodes that all watch the leader, in {HERD.election}") as told:
        script.show(HERD.election)
        for _ in range(SIZE):
            await world.act("node.add", variant=HERD.name)
        herd = await world.until(
            "all of them join and acknowledge the leader", lambda: _settled(script, size), PATIENCE
        )
        pointing = [node for node in herd.but(herd.leader) if node.watches == [herd.leader.id]]
        told.words = f"<{herd.leader.name}> leads the herd, and all {len(pointing)} other nodes watch it."
    script.fact("Nodes that watch the herd's leader", size - 1, len(pointing))
    await script.ask(waiting=size - 1)
    in_herd = await _killed(
        script, herd, "herd", size - 1, f"This is the herd effect: the chain needed only {len(in_chain.woken)}"
    )
    script.brief(min(record.at for record in in_herd.woken))
    script.table(
        "Cost of one failover",
        ["Election", "Waiting", "Notified", "Notified needlessly", "Notified within", "New leader"],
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
    script.fact("Clients notified in the herd", size - 1, woken, answer=woken)


async def _killed(script: Script, before: Line, name: str, woken: int, more: str) -> Succession:
    """Kill the leader of a group, and wait until another node leads it, and ``woken`` nodes have woken up. ``more`` is
    told of that."""
    world, leader = script.world, before.leader
    async with script.step(f"Kill {leader.name}, the leader of the {name}") as told:
        await world.act("node.kill", id=leader.id)
        end: Ms = await exit_of(world, leader)
        told.words = (
            f"<{leader.name}> was killed [process_killed {leader.id}]. Its znode stays until its session expires."
        )
    async with script.step(f"Wait for the {name} to elect a new leader") as told:
        after = await succession(world, before, end, woken=woken)
        told.words = (
            f"In the {name}, killing <{leader.name}> [process_killed {leader.id}] woke up "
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
    "The herd effect",
    "In a chain, each node watches its predecessor. In a herd, every node watches the leader. Both leaders are "
    "killed. How many nodes wake up?",
    play,
    questions=(
        Question(
            "In the chain, {waiting} nodes are waiting, and each watches its predecessor. The leader will be killed. "
            "How many of the {waiting} nodes wake up?",
            ("0", "1", "{waiting}"),
            "Only the leader's successor watches the leader.",
        ),
        Question(
            "In the herd, {waiting} nodes watch the leader. It will be killed. How many of the {waiting} "
            "nodes wake up?",
            ("0", "1", "{waiting}"),
            "Every watcher is notified, although only one can become the leader. This is the herd effect.",
        ),
    ),
    nodes=3,
)
