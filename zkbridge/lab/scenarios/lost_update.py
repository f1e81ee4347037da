"""Scenario: two clients increment a counter at the same time, without and then with a version check."""

from __future__ import annotations

from zkbridge.lab.scenarios.clients import OK, Client, draw_messages, open_two_clients, read_all_servers
from zkbridge.lab.scenarios.driver import ScenarioError
from zkbridge.lab.scenarios.script import Question, Scenario, Script

REJECTED = "Client B's write is rejected"


async def play(script: Script) -> None:
    driver = script.driver
    async with open_two_clients(script, "0") as (a, b):
        script.ask()
        await script.proceed("Incrementing the counter")
        since = driver.now
        responses = await _increment(a, b, checks_version=False)
        counter = await b.get()
        if counter != "2":
            b.calls[-1].is_problem = True
            b.calls[-1].response += ", not 2"
        script.show(
            f"Both clients read 0 and write 1, so after two successful increments the counter is {counter}.",
            await draw_messages(driver, since, a, b),
        )
        script.check("Responses without a version check", f"{OK} and {OK}", responses)
        script.check("Counter after two increments", "1", counter, answer="1")
        script.ask()

        await script.proceed("Starting again from 0")
        a.calls.clear()
        b.calls.clear()
        await a.set("0")
        await b.catch_up()
        since = driver.now
        responses = await _increment(a, b, checks_version=True)
        script.show(
            f"Both clients write on the condition that the version is still {a.version}, and they get {responses}.",
            await draw_messages(driver, since, a, b),
        )
        script.check("Responses with a version check", f"{OK} and BadVersion", responses, answer=REJECTED)

        await script.proceed("Retrying")
        since = driver.now
        await _increment(b, checks_version=True)
        picture = await draw_messages(driver, since, a, b)
        counter = await read_all_servers(driver)
        script.show(f"Client B reads again and retries, which brings the counter to {counter}.", picture)
        script.check("Counter on every server after the retry", "2", counter)


async def _increment(*clients: Client, checks_version: bool) -> str:
    """Let all clients read before any writes, and return the responses to the writes."""
    values = {}
    for client in clients:
        response = await client.get(shows_version=checks_version)
        if not response.isdecimal():
            raise ScenarioError(f"{client.name} could not read the counter: {response[:40]}.")
        values[client] = int(response)
    responses = []
    for client, value in values.items():
        responses.append(await client.set(str(value + 1), client.version if checks_version else -1, label=f"{value}+1"))
    return " and ".join(responses)


SCENARIO = Scenario(
    "lost-update",
    "Two clients, one counter",
    "Two clients increment a counter at the same time, in two different ways. What does it hold afterward?",
    play,
    questions=(
        Question(
            "Both clients read 0 before either writes, and each adds one. What is the counter?",
            ("1", "2", "It differs between the servers"),
            "ZooKeeper orders the two writes, but does not know what they were based on. The later one wins.",
        ),
        Question(
            "Both writes carry the version that was read. Client A writes first. What happens?",
            (REJECTED, "Both writes succeed", "Client B waits for a lock"),
            "Client A's write raises the version, so client B's no longer matches, and fails with BadVersion.",
            introduction="The clients start again from 0.",
        ),
    ),
    conclusion="A read followed by a write is not atomic, which causes a lost update. Send the version that you read "
    "with the write, and start over on BadVersion: this is compare-and-set.",
    sizes=(3, 5, 7),
)
