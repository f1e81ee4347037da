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
    async with script.step("Identify the leader and its fencing token") as told:
        before = line(world, least=3)
        leader = before.leader
        old = await _token(script, leader.znode)
        script.wrote(leader.id, old)
        told.words = (
            f"<{leader.name}> is the leader. It sends a fencing token with every write to the external storage."
        )
    await script.ask(leader=leader.name, heir=before.heir.name)
    async with script.step(f"Pause {leader.name} with SIGSTOP, in the middle of its work") as told:
        # Measure this before the pause, because the time for the answer does not belong to the pause.
        paused = world.now
        await world.act("node.pause", id=leader.id)
        told.words = (
            f"<{leader.name}> was paused [process_paused {leader.id}], as if by a long garbage collection. Its "
            "heartbeats stopped."
        )
    async with script.step("Wait for its session to expire") as told:
        after = await succession(world, before, paused)
        told.words = (
            f"{seconds(after.detect + after.elect)} after <{leader.name}> was paused, <{after.leader}> took over "
            f"[leader_elected {after.leader}]."
        )
    script.fact("New leader", before.heir.name, after.leader, answer=after.leader)
    script.fact(
        "Time from the pause to the watch event",
        spelled(window(world, leader)),
        seconds(after.detect),
        in_window(world, leader, after.detect),
    )
    async with script.step(f"Wait for {after.leader} to write to the storage") as told:
        stored = (await world.until("the storage accepts its write", lambda: world.said("stored", since=paused), SOON))[
            -1
        ]
        script.wrote(stored.by, stored.token, "accepted")
        told.words = f"The storage accepted a write from <{stored.by}>, which has a higher fencing token."
    script.fact("Author of the accepted write", after.leader, stored.by)
    script.fact("New token, the czxid of its candidate znode", await _token(script, stored.path), stored.token)
    script.fact(
        "New token compared with the old one", f"higher than {old}", stored.token, int(stored.token, 16) > int(old, 16)
    )
    await script.ask(old=leader.name, new=after.leader)
    async with script.step(f"Resume {leader.name} with SIGCONT, risking split brain") as told:
        woke = world.now
        await world.act("node.resume", id=leader.id)
        refused = (
            await world.until(
                f"the storage rejects {leader.name}'s write", lambda: world.said("refused", since=woke), PATIENCE
            )
        )[0]
        script.wrote(refused.by, refused.token, "refused")
        told.words = (
            f"<{refused.by}> resumed [process_resumed {leader.id}] and wrote as if it were still the leader. The "
            f"storage rejected the write [write_refused {refused.by}], because its fencing token is lower than "
            f"<{after.leader}>'s."
        )
    script.brief(woke)
    script.fact("Author of the rejected write", leader.name, refused.by, answer="The storage rejects it")
    script.fact("Token of the rejected write", old, refused.token)
    script.fact("Highest token known to the storage", stored.token, refused.held)
    async with script.step(f"Wait for {leader.name} to step down and rejoin") as told:
        await world.until("it reports that it was fenced", lambda: world.said("fenced", leader.id), SOON)
        back = await world.until("it rejoins", lambda: world.in_state(leader.id, "alive"), PATIENCE)
        told.words = (
            f"The fencing token stopped <{leader.name}>'s write [write_refused {leader.id}]. It stepped down and "
            f"rejoined at position {back.place}."
        )
    script.fact("Session after rejoining", f"not {leader.session}", back.session, back.session != leader.session)
    script.fact("Final leader", after.leader, world.stage().leader)
    taken = {record.by for record in world.said("stored", since=woke)}
    script.fact("Writes accepted after the resume", "none", ", ".join(sorted(taken)) or "none")


async def _token(script: Script, znode: str) -> str:
    """The czxid of a candidate, as the ensemble has it."""
    stat = (await script.world.read(znode)).stat
    return stat.czxid if stat is not None else "none"


SCENARIO = Scenario(
    "zombie",
    "Split brain and fencing tokens",
    "The leader is paused until another node takes over, then resumes as a zombie. Both now believe that they lead. "
    "What happens to the zombie's next write?",
    play,
    questions=(
        Question(
            "{leader} is the leader. It will be paused for longer than its session timeout. Who is the leader after "
            "the timeout?",
            ("{leader}", "{heir}", "no one"),
            "A paused node sends no heartbeats, so its session expires as if it had crashed.",
        ),
        Question(
            "Now {new} is the leader, but {old} is about to resume. What happens to {old}'s next write to the "
            "external storage?",
            ("The storage accepts it", "The storage rejects it", "There is none: {old} knows that it was replaced"),
            "The old leader does not know that it was replaced: this is split brain. The storage rejects its write "
            "because it has already seen a higher fencing token.",
        ),
    ),
    nodes=3,
)
