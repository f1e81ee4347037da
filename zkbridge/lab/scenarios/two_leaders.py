"""A scenario that kills the quorum leader to show that the application's leader is unaffected."""

from __future__ import annotations

from zkbridge.lab.scenarios.clients import draw_messages
from zkbridge.lab.scenarios.elections import EXPIRY_TIMEOUT_SECONDS, get_candidates
from zkbridge.lab.scenarios.script import Question, Scenario, Script
from zkbridge.protocol.ensemble import SERVING_ROLES, Ensemble
from zkbridge.protocol.groups import Node


async def play(script: Script) -> None:
    driver = script.driver
    before = await driver.wait_until(
        "the ensemble has a leader with a known epoch",
        lambda: _with_known_leader(driver.ensemble()),
        EXPIRY_TIMEOUT_SECONDS,
    )
    nodes = get_candidates(driver, minimum=2).nodes
    leader = nodes[0]
    server = before.leader
    script.show(
        f"{leader.name} leads the application, and server {server} is the quorum leader.",
        driver.draw_nodes(with_servers=True),
    )
    script.ask(server=server, leader=leader.name, successor=nodes[1].name)

    def find_new_epoch() -> Ensemble | None:
        current = _with_known_leader(driver.ensemble())
        return current if current is not None and current.leader != server and current.epoch != before.epoch else None

    def has_reconnected(node: Node) -> bool:
        return node.lab.connection == "connected" and node.server != server

    await script.proceed(f"Killing server {server}")
    killed_at = driver.now
    await driver.call("server.kill", id=server)
    after = await driver.wait_until("another server is elected in a new epoch", find_new_epoch, EXPIRY_TIMEOUT_SECONDS)
    script.show(
        f"The remaining servers vote for the highest epoch, then zxid, then ID, so server {after.leader} wins and "
        f"starts epoch {after.epoch}.",
        await draw_messages(driver, killed_at, elections=True),
    )
    script.check("Epoch", f"higher than {before.epoch}", after.epoch, (after.epoch or 0) > (before.epoch or 0))
    script.report("Waiting for the nodes")
    await driver.wait_until(
        "every node reconnects",
        lambda: not driver.diagram().leaderless and all(has_reconnected(driver.node(node.id)) for node in nodes),
        EXPIRY_TIMEOUT_SECONDS,
    )
    await driver.wait_until(
        "the remaining servers report their roles",
        lambda: all(other.role in SERVING_ROLES for other in driver.ensemble().servers.values() if other.id != server),
        EXPIRY_TIMEOUT_SECONDS,
    )
    leader_now = driver.node(leader.id)
    application_leader = driver.node(driver.diagram().leader)
    script.show(
        f"The nodes have reconnected, and {application_leader.name} leads the application.",
        driver.draw_nodes(with_servers=True),
    )
    script.check("Application leader", leader.id, application_leader.id, answer=application_leader.name)
    script.check("Its session", leader.session, leader_now.session)
    script.check("Its candidate znode", leader.znode, leader_now.znode)
    script.check("Elections in the application", 0, len(driver.find_records("elected")))


def _with_known_leader(ensemble: Ensemble) -> Ensemble | None:
    return ensemble if ensemble.leader and ensemble.epoch is not None else None


SCENARIO = Scenario(
    "two-leaders",
    "Kill the quorum leader",
    "The server that orders all writes is killed. Which one takes over, and what happens to the application?",
    play,
    questions=(
        Question(
            "Who leads the application once server {server} is down?",
            ("{leader}", "{successor}", "no one"),
            "The application's leader is just a client. It reconnects to another server and keeps its session and "
            "its znode.",
            introduction="Server {server}, the quorum leader, will be killed.",
        ),
    ),
    conclusion="There are two independent elections. The servers elect a quorum leader to order writes, and the "
    "application elects its own leader through znodes. Either can change without the other.",
    sizes=(3, 5, 7),
    min_nodes=2,
)
