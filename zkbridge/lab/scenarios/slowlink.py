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
        raise NotSo("Links cannot be cut on this system.")
    before = line(world, least=3)
    leader = before.leader
    async with script.step(f"Slow down the link of the leader, {leader.name}, by {DELAY} ms each way") as told:
        await world.act("link.slow", **{"from": leader.id, "to": "ensemble", "latency": DELAY})
        await asyncio.sleep(SLOW_FOR)
        await world.act("link.heal", **{"from": leader.id, "to": "ensemble"})
        same = world.node(leader.id).session == leader.session
        told.words = (
            f"For {SLOW_FOR:g} s, the link of <{leader.name}> was {DELAY} ms slower [link_slowed {leader.id}]. Its "
            f"session {'stayed open' if same else 'ended'}."
        )
    script.fact("Its session after the slow link", leader.session, world.node(leader.id).session)
    script.fact("Elections", 0, len(world.said("elected")))

    outage = leader.timeout * SHARE
    await script.ask(leader=leader.name, heir=before.heir.name)
    async with script.step(f"Cut the link for {seconds(outage)}, which is half of the session timeout") as told:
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
            f"The link of <{leader.name}> was cut for {seconds(healed - cut)} [link_cut {leader.id}]. Its session "
            f"{'stayed open' if same else 'ended'}, and <{world.node(world.stage().leader).name}> led."
        )
    script.fact("Its session after the short cut", leader.session, world.node(leader.id).session)
    leads = world.node(world.stage().leader).name
    script.fact("Who leads", leader.name, leads, answer=leads)
    script.fact("Elections", 0, len(world.said("elected")))
    await _long(script)


async def _long(script: Script) -> None:
    world = script.world
    before = line(world, least=3)
    leader = before.leader
    async with script.step(f"Cut the link of {leader.name} for longer than the session timeout") as told:
        cut = world.now
        await world.act("link.cut", **{"from": leader.id, "to": "ensemble"})
        after = await succession(world, before, cut)
        took = seconds(after.detect + after.elect)
        told.words = (
            f"The link of <{leader.name}> was cut [link_cut {leader.id}]. {took} later, <{after.leader}> led "
            f"[leader_elected {after.leader}]."
        )
    script.fact("Who leads now", before.heir.name, after.leader)
    script.fact(
        "Time from the cut to the watch event",
        spelled(window(world, leader)),
        seconds(after.detect),
        in_window(world, leader, after.detect),
    )
    with contextlib.suppress(NotSo):
        await world.until("it says so", lambda: world.node(leader.id).connection != "connected", SOON)
    word = world.node(leader.id).connection
    script.fact(
        f"What {leader.name} says while it is cut off",
        "suspended: it cannot know that its session is gone",
        f"{word}: it cannot know that its session is gone" if word == "suspended" else word,
    )
    async with script.step("Heal the link") as told:
        healed = world.now
        await world.act("link.heal", **{"from": leader.id, "to": "ensemble"})
        lost = (
            await world.until(f"{leader.name} says LOST", lambda: world.said("lost", leader.id, since=healed), PATIENCE)
        )[0]
        back = await world.until(
            f"{leader.name} has joined again",
            lambda: node if (node := world.in_state(leader.id, "alive")) and node.znode != leader.znode else None,
            PATIENCE,
        )
        told.words = (
            f"Only {seconds(lost.at - healed)} after the repair, <{leader.name}> learnt that its session had ended "
            f"[session_loss_noticed {leader.id}]. It got a new session, and joined again as number {back.place} in "
            "line."
        )
    script.fact("Its session", f"not {leader.session}", back.session, back.session != leader.session)
    await world.until("it knows who leads", lambda: world.node(leader.id).acknowledges == after.leader, SOON)
    script.fact("Who leads at the end", after.leader, world.stage().leader)


SCENARIO = Scenario(
    "slow-link",
    "A slow or cut link",
    "The link of the leader gets slow, then it is cut for a short time, and then for a long one. When does the "
    "leader lose its session, and when does it learn of that?",
    play,
    questions=(
        Question(
            "{leader} leads. Its link will be cut for half of the session timeout. Who leads after the cut?",
            ("{leader}", "{heir}", "nobody"),
            "The session ends only after a whole timeout without a sign of life.",
        ),
    ),
    nodes=3,
)
