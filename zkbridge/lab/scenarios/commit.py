"""Scenario: follow one write through ZAB's broadcast, and compare it with a read."""

from __future__ import annotations

from zkbridge.lab.scenarios.clients import OK, draw_messages, open_client
from zkbridge.lab.scenarios.driver import ScenarioError
from zkbridge.lab.scenarios.restore import SCENARIO_ROOT
from zkbridge.lab.scenarios.script import Question, Scenario, Script

MAJORITY = "A majority of the servers"
OWN_SERVER = "Only the client's server"


async def play(script: Script) -> None:
    driver = script.driver
    await driver.create(SCENARIO_ROOT)
    leader, followers = await driver.wait_for_roles()
    async with open_client(driver, followers[0]) as client:
        since = driver.now
        response = await client.set("hello")
        written = await draw_messages(driver, since, client)
        assert written.messages is not None
        arrows = written.messages.arrows
        request = next((arrow for arrow in arrows if arrow.name == "REQUEST"), None)
        majority = next((note for note in written.messages.notes if note.kind == "majority"), None)
        if request is None or majority is None:
            raise ScenarioError(f"The write's messages were not captured. {written.messages.notice}".rstrip())
        script.show(
            f"A client sends a write to server {client.server}, a follower, which forwards it to the quorum leader, "
            f"server {leader}.",
            await draw_messages(driver, since, client, until=request.delivered_at),
        )
        script.ask()
        script.show(
            f"The quorum leader numbers the write {majority.zxid} and proposes it, and each follower that has logged "
            "it answers with an ACK.",
            await draw_messages(driver, since, client, until=majority.at),
        )
        commits = [arrow for arrow in arrows if arrow.name == "COMMIT"]
        early_commits = sum(arrow.sent_at < majority.at for arrow in commits)
        script.check("COMMIT messages before the majority", 0, early_commits, answer=MAJORITY)
        script.show(
            f'The quorum leader sends COMMIT, and server {client.server} applies the write and answers "{response}".',
            written,
        )
        script.check("Response to the write", OK, response)
        script.check(
            "The client's server got a COMMIT", True, any(arrow.receiver == client.server for arrow in commits)
        )
        script.ask()
        value = await client.get()
        script.show(
            f'Server {client.server} answers the read with "{value}" from its own copy.',
            await draw_messages(driver, since, client),
        )
        script.check("Value that the client read", "hello", value, answer=OWN_SERVER)


SCENARIO = Scenario(
    "commit",
    "How a write is committed",
    "A client writes a znode and reads it back. Which messages do the servers exchange?",
    play,
    questions=(
        Question(
            'Who must have logged the write before the client gets "ok"?',
            (MAJORITY, "Every server of the ensemble", "Only the quorum leader"),
            "The quorum leader counts itself, and does not wait for the slowest follower.",
        ),
        Question(
            "Which servers take part when the client reads the znode?",
            (OWN_SERVER, "Its server and the quorum leader", MAJORITY),
            "A read never leaves its server, so more servers can answer more reads.",
        ),
    ),
    conclusion="Every write goes through the quorum leader, and is committed once a majority has logged it. This "
    "protocol is ZAB, ZooKeeper Atomic Broadcast. Reads do not use it.",
    sizes=(3, 5, 7),
    needs_network_faults=True,
)
