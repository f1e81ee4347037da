"""Kill the leader: a session that is closed ends at once, and the session of a killed process only after its
timeout."""

from __future__ import annotations

from zkbridge.lab.scenarios.script import (
    AT_ONCE,
    Question,
    Scenario,
    Script,
    count,
    exit_of,
    in_window,
    line,
    seconds,
    spelled,
    succession,
    window,
)


async def play(script: Script) -> None:
    await _kill(script, await _stop(script))


async def _stop(script: Script) -> float:
    """Returns after how many ms the next node led."""
    world = script.world
    async with script.step("See who leads") as told:
        before = line(world, least=3)
        told.words = f"<{before.leader.name}> leads. {len(before.nodes) - 1} other nodes stand in line behind it."
    leader = before.leader
    await script.ask(leader=leader.name, heir=before.heir.name, last=before.nodes[-1].name)
    async with script.step(f"Stop {leader.name} with SIGTERM, so that it closes its session") as told:
        await world.act("node.stop", id=leader.id)
        closing = await world.until("it closes its session", lambda: world.said("stopping", leader.id), 5.0)
        closed = await succession(world, before, closing[-1].at)
        took = closed.detect + closed.elect
        told.words = (
            f"<{leader.name}> closed its session [process_stopping {leader.id}]. {seconds(took)} later, "
            f"<{closed.leader}> led [leader_elected {closed.leader}]. {count(len(closed.woken), 'client')} woke up."
        )
    script.brief(closing[-1].at)
    script.fact("Who leads after the close", before.heir.name, closed.leader, answer=closed.leader)
    script.fact(
        "Time from the close to the new leader",
        f"under {seconds(AT_ONCE * world.scale)}",
        seconds(took),
        took < AT_ONCE * world.scale,
    )
    script.fact("Clients woken by the close", 1, len(closed.woken))
    return took


async def _kill(script: Script, closed: float) -> None:
    """``closed``: after how many ms the next node led when the session was closed."""
    world = script.world
    before = line(world)
    leader = before.leader
    bounds = window(world, leader)
    await script.ask(leader=leader.name)
    async with script.step(f"Kill {leader.name} with SIGKILL, so that its session stays open") as told:
        await world.act("node.kill", id=leader.id)
        end = await exit_of(world, leader)
        await world.until("its session is seen to stay open", lambda: world.in_state(leader.id, "silent"), 5.0)
        told.words = (
            f"<{leader.name}> was killed [process_killed {leader.id}], so its session ends only after "
            f"{leader.timeout / 1000:g} s without a ping. Until then, <{before.heir.name}> has to wait."
        )
    script.fact("Who leads while the countdown runs", leader.name, world.stage().leader)
    async with script.step("Wait until its session ends") as told:
        killed = await succession(world, before, end)
        told.words = (
            f"{seconds(killed.detect + killed.elect)} after the kill [process_killed {leader.id}], <{killed.leader}> "
            f"led [leader_elected {killed.leader}]. When the leader closed its session, this took only "
            f"{seconds(closed)}."
        )
    script.fact("Who leads after the kill", before.heir.name, killed.leader)
    script.fact(
        "Time from the kill to the watch event",
        spelled(bounds),
        seconds(killed.detect),
        in_window(world, leader, killed.detect),
        answer=EXPIRED.format(leader=leader.name),
    )
    script.fact("Clients woken by the kill", 1, len(killed.woken))


EXPIRED = "when the session of {leader} has expired"

SCENARIO = Scenario(
    "kill-leader",
    "Kill the leader",
    "The leader is stopped, and closes its session. Then the next leader is killed, and cannot do that. When does "
    "another node lead, and how many clients wake up?",
    play,
    questions=(
        Question(
            "{leader} leads, and will close its session. Who leads after {leader}?",
            ("{heir}", "{last}", "nobody, until a node is started"),
            "The lowest number leads, and the next in line had the second lowest.",
        ),
        Question(
            "Now {leader} leads. It will be killed, so it cannot close its session. When does another node lead "
            "instead of {leader}?",
            ("at once", EXPIRED, "when {leader} is started again"),
            "ZooKeeper hears nothing from it any more, but waits for the whole session timeout before it deletes "
            "its znodes.",
        ),
    ),
    nodes=3,
)
