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
    async with script.step("Identify the leader") as told:
        before = line(world, least=3)
        told.words = f"<{before.leader.name}> is the leader. {len(before.nodes) - 1} other nodes are waiting in line."
    leader = before.leader
    await script.ask(leader=leader.name, heir=before.heir.name, last=before.nodes[-1].name)
    async with script.step(f"Stop {leader.name} with SIGTERM, so that it closes its session") as told:
        await world.act("node.stop", id=leader.id)
        closing = await world.until("the leader closes its session", lambda: world.said("stopping", leader.id), 5.0)
        closed = await succession(world, before, closing[-1].at)
        took = closed.detect + closed.elect
        told.words = (
            f"<{leader.name}> closed its session [process_stopping {leader.id}]. {seconds(took)} later, "
            f"<{closed.leader}> took over [leader_elected {closed.leader}]. {count(len(closed.woken), 'client')} got "
            "a notification."
        )
    script.brief(closing[-1].at)
    script.fact("Leader after the graceful stop", before.heir.name, closed.leader, answer=closed.leader)
    script.fact(
        "Failover time after the graceful stop",
        f"under {seconds(AT_ONCE * world.scale)}",
        seconds(took),
        took < AT_ONCE * world.scale,
    )
    script.fact("Clients notified after the graceful stop", 1, len(closed.woken))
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
        await world.until("its session stays open without heartbeats", lambda: world.in_state(leader.id, "silent"), 5.0)
        told.words = (
            f"<{leader.name}> was killed [process_killed {leader.id}]. Its session expires only after "
            f"{leader.timeout / 1000:g} s without a heartbeat, so <{before.heir.name}> has to wait."
        )
    script.fact("Leader until the session expires", leader.name, world.stage().leader)
    async with script.step("Wait for its session to expire") as told:
        killed = await succession(world, before, end)
        told.words = (
            f"{seconds(killed.detect + killed.elect)} after the kill [process_killed {leader.id}], <{killed.leader}> "
            f"took over [leader_elected {killed.leader}]. After a graceful stop, the failover took only "
            f"{seconds(closed)}."
        )
    script.fact("Leader after the kill", before.heir.name, killed.leader)
    script.fact(
        "Time from the kill to the watch event",
        spelled(bounds),
        seconds(killed.detect),
        in_window(world, leader, killed.detect),
        answer=EXPIRED.format(leader=leader.name),
    )
    script.fact("Clients notified after the kill", 1, len(killed.woken))


EXPIRED = "when {leader}'s session expires"

SCENARIO = Scenario(
    "kill-leader",
    "Kill the leader",
    "One leader stops gracefully and closes its session. The next one is killed and cannot. How long does each "
    "failover take, and how many clients are notified?",
    play,
    questions=(
        Question(
            "{leader} is the leader and is about to close its session. Who takes over from {leader}?",
            ("{heir}", "{last}", "no one, until a new node starts"),
            "The lowest sequence number wins, and the next in line had the second lowest.",
        ),
        Question(
            "Now {leader} is the leader. It will be killed, so it cannot close its session. When does another node "
            "take over from {leader}?",
            ("immediately", EXPIRED, "when {leader} restarts"),
            "ZooKeeper cannot distinguish a crashed client from a slow one. It waits for the session timeout before "
            "it deletes the client's ephemeral znodes.",
        ),
    ),
    nodes=3,
)
