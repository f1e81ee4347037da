"""A paused leader continues after its session has expired, and believes that it still leads. Its write is refused."""

from __future__ import annotations

from zkbridge.lab.scenarios.script import (
    PATIENCE,
    SOON,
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


async def play(script: Script) -> None:
    world = script.world
    async with script.step("See who leads, and with which candidate znode") as told:
        before = line(world, least=3)
        leader = before.leader
        old = await _token(script, leader.znode)
        script.wrote(leader.id, old)
        told.words = f"<{leader.name}> leads. With each write to a storage outside ZooKeeper, it sends a fencing token."
    await script.ask(leader=leader.name, heir=before.heir.name)
    async with script.step(f"Pause {leader.name} with SIGSTOP, in the middle of its work") as told:
        # Measure this before the pause, because the time for the answer does not belong to the pause.
        paused = world.now
        await world.act("node.pause", id=leader.id)
        told.words = f"<{leader.name}> was paused [process_paused {leader.id}]. ZooKeeper hears nothing from it now."
    async with script.step("Wait until its session ends") as told:
        after = await succession(world, before, paused)
        told.words = (
            f"{seconds(after.detect + after.elect)} after <{leader.name}> was paused, <{after.leader}> led "
            f"[leader_elected {after.leader}]."
        )
    script.fact("Who leads now", before.heir.name, after.leader, answer=after.leader)
    script.fact(
        "Time from the pause to the watch event",
        spelled(window(world, leader)),
        seconds(after.detect),
        in_window(world, leader, after.detect),
    )
    async with script.step(f"Wait until {after.leader} has written to the storage") as told:
        stored = (
            await world.until("the storage accepted its write", lambda: world.said("stored", since=paused), SOON)
        )[-1]
        script.wrote(stored.by, stored.token, "accepted")
        told.words = f"<{stored.by}> wrote to the storage with its own, higher token. The storage accepted this."
    script.fact("Who wrote", after.leader, stored.by)
    script.fact("The new token is the czxid of its candidate", await _token(script, stored.path), stored.token)
    script.fact("The new token is higher", f"higher than {old}", stored.token, int(stored.token, 16) > int(old, 16))
    await script.ask(old=leader.name, new=after.leader)
    async with script.step(f"Resume {leader.name} with SIGCONT: it continues where it was") as told:
        woke = world.now
        await world.act("node.resume", id=leader.id)
        refused = (
            await world.until(f"the storage refuses {leader.name}", lambda: world.said("refused", since=woke), PATIENCE)
        )[0]
        script.wrote(refused.by, refused.token, "refused")
        told.words = (
            f"<{refused.by}> continued [process_resumed {leader.id}], and wrote as if it still led. The storage "
            f"refused this [write_refused {refused.by}], because its token is lower than that of <{after.leader}>."
        )
    script.brief(woke)
    script.fact("Whose write was refused", leader.name, refused.by, answer="The storage refuses it")
    script.fact("The token of this write", old, refused.token)
    script.fact("The token that the storage knew", stored.token, refused.held)
    async with script.step(f"Wait until {leader.name} notices, and stands in line again") as told:
        await world.until("it says that it was fenced off", lambda: world.said("fenced", leader.id), SOON)
        back = await world.until("it has joined again", lambda: world.in_state(leader.id, "alive"), PATIENCE)
        told.words = (
            f"The storage refused the write of <{leader.name}> [write_refused {leader.id}]. So it noticed that it no "
            f"longer led, and joined again as number {back.place} in line."
        )
    script.fact("Its session", f"not {leader.session}", back.session, back.session != leader.session)
    script.fact("Who leads at the end", after.leader, world.stage().leader)
    taken = {record.by for record in world.said("stored", since=woke)}
    script.fact("Writes by others that the storage accepted since then", "none", ", ".join(sorted(taken)) or "none")


async def _token(script: Script, znode: str) -> str:
    """The czxid of a candidate, as the ensemble has it."""
    stat = (await script.world.read(znode)).stat
    return stat.czxid if stat is not None else "none"


SCENARIO = Scenario(
    "zombie",
    "The zombie leader",
    "The leader is paused until another node leads, and then continues. What becomes of its next write to the storage?",
    play,
    questions=(
        Question(
            "{leader} leads. It will be paused for longer than its session timeout. Who leads after the timeout?",
            ("{leader}", "{heir}", "nobody"),
            "ZooKeeper hears nothing from a paused node, so its session expires as if it had been killed.",
        ),
        Question(
            "Now {new} leads, but {old} will continue. What happens to the next write "
            "of {old} to the storage outside ZooKeeper?",
            ("The storage accepts it", "The storage refuses it", "There is none: {old} knows that it no longer leads"),
            "The paused node cannot know that time has passed, but the storage has already seen the higher token of "
            "the new leader.",
        ),
    ),
    nodes=3,
)
