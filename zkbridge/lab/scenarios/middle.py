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
    script.fact(f"Whom {behind.name} watches", middle.name, " and ".join(behind.watches))
    await script.ask(middle=middle.name, behind=behind.name, ahead=ahead.name, leader=before.leader.name)
    async with script.step(f"Kill {middle.name}") as told:
        await world.act("node.kill", id=middle.id)
        end = await exit_of(world, middle)
        told.words = f"<{middle.name}> was killed [process_killed {middle.id}]. Its znode stays until its session ends."
    async with script.step("Wait until its session ends") as told:
        fired = (
            await world.until(
                f"the watch of {behind.name} fires", lambda: world.said("fired", path=middle.znode), PATIENCE
            )
        )[0]
        told.words = (
            f"{seconds(fired.at - end)} after the kill, the session of <{middle.name}> ended "
            f"[session_ended {middle.id}], and the watch of <{fired.who}> fired [watch_fired {fired.who}]."
        )
    async with script.step("See the new arrow") as told:
        await world.until(
            f"{behind.name} watches {ahead.name}", lambda: world.said("watching", behind.id, ahead.znode, end), SOON
        )
        await world.until("the figure shows it", lambda: world.node(behind.id).watches == [ahead.id], SOON)
        after, elections = line(world), len(world.said("elected"))
        told.words = (
            f"After the end of <{middle.name}>, <{behind.name}> watched <{ahead.name}> [watch_set {behind.id}]. There "
            f"was {elections or 'no'} election, and <{after.leader.name}> led as before."
        )
    kept = {node.id: node.watches for node in before.but(middle, behind)}
    moved = [node.name for node in after.nodes if node.id in kept and node.watches != kept[node.id]]
    script.brief(fired.at)
    script.fact("Who leads", before.leader.name, after.leader.name)
    script.fact("Elections", 0, elections)
    script.fact("Clients woken", behind.name, " and ".join(record.who for record in world.said("fired")))
    watched = " and ".join(world.node(behind.id).watches)
    script.fact(f"Whom {behind.name} watches now", ahead.name, watched, answer=watched)
    script.fact("Other arrows that moved", "none", ", ".join(moved) or "none")
    script.fact(
        "Time from the kill to the watch event",
        spelled(window(world, middle)),
        seconds(fired.at - end),
        in_window(world, middle, fired.at - end),
    )


SCENARIO = Scenario(
    "middle",
    "Kill a node in the middle",
    "A node that does not lead is killed. Is there an election, and which arrows move?",
    play,
    questions=(
        Question(
            "{behind} watches {middle}, which will be killed. Whom does {behind} watch after the end of {middle}?",
            ("{ahead}", "{leader}", "nobody"),
            "Each node watches the one just ahead of it, and that is another one now.",
        ),
    ),
    nodes=4,
)
