"""A slow or cut link. A cut that is shorter than the session timeout does no harm. A longer one ends the session."""

from __future__ import annotations

import asyncio
import contextlib

from zkbridge.lab.scenarios.script import (
    PATIENCE,
    SOON,
    NotSo,
    Question,
    Scenario,
    Script,
    in_window,
    line,
    seconds,
    spelled,
    succession,
    window,
)

DELAY = 300
"""ms that each way of a slow link takes."""

SLOW_FOR = 2.0
"""Seconds for which it is slow."""

SHARE = 0.5
"""The short cut lasts this share of the session timeout. A client was heard at most a third of the timeout ago, so a
cut of less than two thirds ends no session."""


async def play(script: Script) -> None:
    world = script.world
    if not world.lab().network:
        raise NotSo("Network faults are not supported on this operating system.")
    before = line(world, least=3)
    leader = before.leader
    async with script.step(f"Add {DELAY} ms of latency each way to the leader, {leader.name}") as told:
        await world.act("link.slow", **{"from": leader.id, "to": "ensemble", "latency": DELAY})
        await asyncio.sleep(SLOW_FOR)
        await world.act("link.heal", **{"from": leader.id, "to": "ensemble"})
        same = world.node(leader.id).session == leader.session
        told.words = (
            f"For {SLOW_FOR:g} s, <{leader.name}> had {DELAY} ms of extra latency [link_slowed {leader.id}]. Its "
            f"session {'survived' if same else 'expired'}."
        )
    script.fact("Session after the added latency", leader.session, world.node(leader.id).session)
    script.fact("Elections", 0, len(world.said("elected")))

    outage = leader.timeout * SHARE
    await script.ask(leader=leader.name, heir=before.heir.name)
    async with script.step(f"Partition the leader for {seconds(outage)}, half of its session timeout") as told:
        cut = world.now
        await world.act("link.cut", **{"from": leader.id, "to": "ensemble"})
        await asyncio.sleep(outage / 1000)
        await world.act("link.heal", **{"from": leader.id, "to": "ensemble"})
        healed = world.now
        await world.until(
            f"{leader.name} is connected",
            lambda: world.node(leader.id).connection == "connected" and world.in_state(leader.id, "alive"),
            PATIENCE,
        )
        # Wait until the session could have expired. Then every effect of the cut is visible.
        await asyncio.sleep(max(0.0, (window(world, leader)[1] - (world.now - cut)) / 1000))
        same = world.node(leader.id).session == leader.session
        told.words = (
            f"<{leader.name}> was partitioned for {seconds(healed - cut)} [link_cut {leader.id}]. Its session "
            f"{'survived' if same else 'expired'}, and <{world.node(world.stage().leader).name}> was the leader."
        )
    script.fact("Session after the short partition", leader.session, world.node(leader.id).session)
    leads = world.node(world.stage().leader).name
    script.fact("Leader after the short partition", leader.name, leads, answer=leads)
    script.fact("Elections", 0, len(world.said("elected")))
    await _long(script)


async def _long(script: Script) -> None:
    world = script.world
    before = line(world, least=3)
    leader = before.leader
    async with script.step(f"Partition {leader.name} for longer than its session timeout") as told:
        cut = world.now
        await world.act("link.cut", **{"from": leader.id, "to": "ensemble"})
        after = await succession(world, before, cut)
        took = seconds(after.detect + after.elect)
        told.words = (
            f"<{leader.name}> was partitioned from the ensemble [link_cut {leader.id}]. {took} later, "
            f"<{after.leader}> took over [leader_elected {after.leader}]."
        )
    script.fact("Leader after the long partition", before.heir.name, after.leader)
    script.fact(
        "Time from the partition to the watch event",
        spelled(window(world, leader)),
        seconds(after.detect),
        in_window(world, leader, after.detect),
    )
    with contextlib.suppress(NotSo):
        await world.until(
            "the node reports a lost connection", lambda: world.node(leader.id).connection != "connected", SOON
        )
    word = world.node(leader.id).connection
    script.fact(
        f"State of {leader.name} during the partition",
        "suspended: it cannot know that its session has expired",
        f"{word}: it cannot know that its session has expired" if word == "suspended" else word,
    )
    async with script.step("Heal the partition") as told:
        healed = world.now
        await world.act("link.heal", **{"from": leader.id, "to": "ensemble"})
        lost = (
            await world.until(
                f"{leader.name} reports LOST", lambda: world.said("lost", leader.id, since=healed), PATIENCE
            )
        )[0]
        back = await world.until(
            f"{leader.name} rejoins",
            lambda: node if (node := world.in_state(leader.id, "alive")) and node.znode != leader.znode else None,
            PATIENCE,
        )
        told.words = (
            f"{seconds(lost.at - healed)} after the partition healed, <{leader.name}> finally learned that its "
            f"session had expired [session_loss_noticed {leader.id}]. It rejoined with a new session, at position "
            f"{back.place}."
        )
    script.fact("Session after rejoining", f"not {leader.session}", back.session, back.session != leader.session)
    await world.until(
        "it acknowledges the new leader", lambda: world.node(leader.id).acknowledges == after.leader, SOON
    )
    script.fact("Final leader", after.leader, world.stage().leader)


SCENARIO = Scenario(
    "slow-link",
    "Network partition",
    "The leader suffers high latency, then a short network partition, then a long one. When does its session expire, "
    "and when does it find out?",
    play,
    questions=(
        Question(
            "{leader} is the leader. A network partition will isolate it for half of its session timeout. Who is the "
            "leader after the partition?",
            ("{leader}", "{heir}", "no one"),
            "A session expires only after a full timeout without a heartbeat, so it survives a short partition.",
        ),
    ),
    nodes=3,
)
