"""A scenario that shows that a single server is a single point of failure."""

from __future__ import annotations

from zkbridge.lab.records import RecordKind
from zkbridge.lab.scenarios.clients import LOST, LOST_DEFINITION, OK, Client, open_client
from zkbridge.lab.scenarios.driver import LabDriver
from zkbridge.lab.scenarios.elections import EXPIRY_TIMEOUT_SECONDS, SHORT_TIMEOUT_SECONDS, get_candidates
from zkbridge.lab.scenarios.restore import SCENARIO_ROOT
from zkbridge.lab.scenarios.script import Question, Scenario, Script
from zkbridge.model.text import format_duration
from zkbridge.protocol.base import Ms


async def play(script: Script) -> None:
    (server,) = script.driver.ensemble().servers
    async with open_client(script.driver, server) as client:
        await _kill_and_restart(script, server, client)


async def _kill_and_restart(script: Script, server: str, client: Client) -> None:
    driver = script.driver
    before = get_candidates(driver, minimum=2)
    node_ids = {node.id for node in before.nodes}
    await driver.create(SCENARIO_ROOT)
    script.show(
        f"All {len(before.nodes)} nodes are connected to server {server}, the only one.",
        driver.draw_nodes(with_servers=True),
    )
    script.ask(nodes=len(before.nodes))
    await script.proceed(f"Killing server {server}")
    await driver.call("server.kill", id=server, force=True)
    exit_records = await driver.wait_until(
        "the server process exits", lambda: driver.find_records("exited", f"server-{server}"), SHORT_TIMEOUT_SECONDS
    )
    exited = exit_records[-1]
    await driver.wait_until(
        "all nodes report that they are suspended",
        lambda: _find_processes_that_logged(driver, "suspended") >= node_ids,
        EXPIRY_TIMEOUT_SECONDS,
    )
    await driver.wait_until("all servers are down", lambda: driver.ensemble().quorum.up == 0, EXPIRY_TIMEOUT_SECONDS)
    response = await client.set("first")
    script.show(
        f"With the only server down, all nodes lose their connections, and a write gets {response}.",
        driver.draw_nodes(with_servers=True),
    )
    script.define(LOST_DEFINITION)
    script.check("Suspended nodes", len(before.nodes), len(_find_processes_that_logged(driver, "suspended")))
    script.check("Write during the outage", LOST, response)
    script.check("Servers up", 0, driver.ensemble().quorum.up)
    script.check("Elections", 0, len(driver.find_records("elected")))
    script.report(f"Restarting server {server}")
    restarted_at = driver.now
    await driver.call("server.start", id=server)
    await driver.wait_until("Zooscope reconnects", lambda: driver.status().state == "live", EXPIRY_TIMEOUT_SECONDS * 2)
    await driver.wait_until(
        "all nodes reconnect",
        lambda: _find_processes_that_logged(driver, "connected", since=exited.at) >= node_ids,
        EXPIRY_TIMEOUT_SECONDS,
    )
    downtime = format_duration(driver.now - restarted_at)
    await driver.wait_for_roles()
    await client.catch_up()
    response = await client.set("second")
    sessions = {node.id: node.session for node in before.nodes}
    survivors = [node for node in driver.nodes("alive") if sessions.get(node.id) == node.session]
    script.show(
        f"{downtime} after the restart, {len(survivors)} of {len(sessions)} nodes are back with the same session.",
        driver.draw_nodes(with_servers=True),
    )
    script.check("Write after the restart", OK, response)
    # The sessions survive because a restarted server resets the timeout of every session that it recovers from disk.
    script.check("Sessions that survived the outage", len(before.nodes), len(survivors), answer=len(survivors))
    script.check("Leader", before.leader.name, driver.diagram().leader)


def _find_processes_that_logged(driver: LabDriver, kind: RecordKind, since: Ms = 0.0) -> set[str]:
    """Return the IDs of the processes that have written a record of this kind."""
    return {record.process_id for record in driver.find_records(kind, since=since)}


SCENARIO = Scenario(
    "single-point",
    "A single server",
    "The only server is killed and restarted. What happens to the clients, their sessions and the data?",
    play,
    questions=(
        Question(
            "How many of the {nodes} sessions survive?",
            ("0", "1", "{nodes}"),
            "Sessions are stored on disk, and each one gets a full timeout to reconnect after the restart.",
            introduction="The only server will be killed and restarted a few seconds later.",
        ),
    ),
    conclusion="One server is a single point of failure: while it is down, no client can read or write. Data and "
    "sessions are on disk, so they survive a restart.",
    sizes=(1,),
    min_nodes=2,
)
