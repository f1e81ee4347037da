"""Kill a node in the middle of the line: the leader stays, and one arrow moves."""

from __future__ import annotations

from zkbridge.lab.scenarios.script import (
    PATIENCE,
    SOON,
    Question,
    Scenario,
    Script,
    exit_of,
    in_window,
    line,
    seconds,
    spelled,
    window,
)


async def play(script: Script) -> None:
    world = script.world
    async with script.step("Choose a node in the middle of the line") as told:
        before = line(world, least=4)
        place = len(before.nodes) // 2
        ahead, middle, behind = before.nodes[place - 1 : place + 2]
        told.words = f"<{middle.name}> watches <{ahead.name}>, and <{behind.name}> watches <{middle.name}>."
    script.fact(f"Node that {behind.name} watches", middle.name, " and ".join(behind.watches))
    await script.ask(middle=middle.name, behind=behind.name, ahead=ahead.name, leader=before.leader.name)
    async with script.step(f"Kill {middle.name}") as told:
        await world.act("node.kill", id=middle.id)
        end = await exit_of(world, middle)
        told.words = (
            f"<{middle.name}> was killed [process_killed {middle.id}]. Its znode stays until its session expires."
        )
    async with script.step("Wait for its session to expire") as told:
        fired = (
            await world.until(f"{behind.name}'s watch fires", lambda: world.said("fired", path=middle.znode), PATIENCE)
        )[0]
        told.words = (
            f"{seconds(fired.at - end)} after the kill, <{middle.name}>'s session expired [session_ended {middle.id}] "
            f"and <{fired.who}>'s watch fired [watch_fired {fired.who}]."
        )
    async with script.step("Wait for the new watch") as told:
        await world.until(
            f"{behind.name} watches {ahead.name}", lambda: world.said("watching", behind.id, ahead.znode, end), SOON
        )
        await world.until("the diagram shows the new watch", lambda: world.node(behind.id).watches == [ahead.id], SOON)
        after, elections = line(world), len(world.said("elected"))
        told.words = (
            f"With <{middle.name}> gone, <{behind.name}> watched its new predecessor, <{ahead.name}> [watch_set "
            f"{behind.id}]. There was {elections or 'no'} election, and <{after.leader.name}> stayed the leader."
        )
    kept = {node.id: node.watches for node in before.but(middle, behind)}
    moved = [node.name for node in after.nodes if node.id in kept and node.watches != kept[node.id]]
    script.brief(fired.at)
    script.fact("Leader", before.leader.name, after.leader.name)
    script.fact("Elections", 0, elections)
    script.fact("Clients notified", behind.name, " and ".join(record.who for record in world.said("fired")))
    watched = " and ".join(world.node(behind.id).watches)
    script.fact(f"Node that {behind.name} watches now", ahead.name, watched, answer=watched)
    script.fact("Other watches that changed", "none", ", ".join(moved) or "none")
    script.fact(
        "Time from the kill to the watch event",
        spelled(window(world, middle)),
        seconds(fired.at - end),
        in_window(world, middle, fired.at - end),
    )


SCENARIO = Scenario(
    "middle",
    "Kill a node in the middle",
    "A waiting node is killed. Is there an election, and which watches change?",
    play,
    questions=(
        Question(
            "{behind} watches {middle}, which will be killed. Which node does {behind} watch once {middle} is gone?",
            ("{ahead}", "{leader}", "none"),
            "Each node watches its predecessor. When the predecessor fails, the node lists the candidates again and "
            "watches the new one.",
        ),
    ),
    nodes=4,
)
