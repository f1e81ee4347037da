"""The ensemble's leader is not the application's leader."""

from __future__ import annotations

from collections.abc import Iterable

from zkbridge.lab.scenarios.script import PATIENCE, NotSo, Question, Scenario, Script, World, line, seconds
from zkbridge.protocol.ensemble import Ensemble
from zkbridge.protocol.groups import Node

REST = 3.0
"""Seconds that the last probes may take to show that the followers have caught up."""


async def play(script: Script) -> None:
    world = script.world
    async with script.step("Identify the application leader and the ZAB leader") as told:
        ensemble = await world.until(
            "the ensemble has a leader with a known epoch", lambda: _led(world.ensemble()), PATIENCE
        )
        nodes = line(world, least=2).nodes
        leader, server, epoch = nodes[0], ensemble.leader, ensemble.epoch or 0
        told.words = f"<{leader.name}> leads the application. <Server {server}> leads the ensemble, in epoch {epoch}."
    async with script.step(
        "Predict the next ZAB leader: the highest epoch wins, then the highest zxid, then the highest ID"
    ) as told:
        votes = await world.until("the zxids of all servers are known", lambda: _votes(world.ensemble()), REST)
        left = {ident: vote for ident, vote in votes.items() if ident != server}
        predicted = max(left, key=left.__getitem__)
        latest = max(vote[1] for vote in left.values())
        by = (
            "it has the highest zxid"
            if sum(vote[1] == latest for vote in left.values()) == 1
            else ("the zxids are equal and it has the highest ID")
        )
        told.words = f"Prediction: <server {predicted}> will win, because {by}."
    await script.ask(server=server, leader=leader.name, heir=nodes[1].name)
    async with script.step(f"Kill server {server}, the ZAB leader") as told:
        began = world.now
        await world.act("server.kill", id=server)
        after = await world.until(
            "another server is elected in a new epoch",
            lambda: e if (e := _led(world.ensemble())) and e.leader != server and e.epoch != epoch else None,
            PATIENCE,
        )
        told.words = (
            f"<Server {server}> was killed [process_killed server-{server}]. After {seconds(world.now - began)}, "
            f"<server {after.leader}> was elected [server_leading server-{after.leader}] in epoch {after.epoch}."
        )
    async with script.step("Wait for all clients to reconnect") as told:
        await world.until(
            "every node reconnects",
            lambda: all(node.connection == "connected" and node.server != server for node in _same(world, nodes)),
            PATIENCE,
        )
        now, leads = world.node(leader.id), world.node(world.stage().leader)
        led = "still led" if leads.id == leader.id else "led"
        connected = world.said("connected", leads.id, since=began)
        again = f" It only had to reconnect [client_reconnected {leads.id}]." if connected else ""
        told.words = (
            f"<Server {after.leader}> replaced <server {server}> as the ZAB leader [server_leading "
            f"server-{after.leader}], but <{leads.name}> {led} the application.{again}"
        )
    script.table(
        "Votes in the leader election",
        ["Server", "Epoch", "Zxid", "ID", "Outcome"],
        [
            [
                ident,
                vote[0],
                f"0x{vote[1]:x}",
                vote[2],
                "killed"
                if ident == server
                else "predicted and elected"
                if ident == predicted == after.leader
                else "predicted"
                if ident == predicted
                else "elected"
                if ident == after.leader
                else "",
            ]
            for ident, vote in votes.items()
        ],
    )
    script.fact("New ZAB leader", f"server {predicted}", f"server {after.leader}")
    script.fact("Epoch", f"higher than {epoch}", after.epoch, (after.epoch or 0) > epoch)
    script.fact("Application leader", leader.id, leads.id, answer=leads.name)
    script.fact("Its session", leader.session, now.session)
    script.fact("Its candidate znode", leader.znode, now.znode)
    script.fact("Elections in the application", 0, len(world.said("elected")))


def _same(world: World, nodes: Iterable[Node]) -> list[Node]:
    """The current state of ``nodes``."""
    return [world.node(node.id) for node in nodes]


def _led(ensemble: Ensemble) -> Ensemble | None:
    return ensemble if ensemble.leader and ensemble.epoch is not None else None


def _votes(ensemble: Ensemble) -> dict[str, tuple[int, int, int]] | None:
    """(epoch, zxid, id) of each server that votes; None until all are known, and the followers have caught up."""
    voters = [server for server in ensemble.servers.values() if server.voter]
    if not all(server.zxid for server in voters) or any(server.behind for server in voters):
        return None
    try:
        return {
            server.id: (int(server.zxid, 16) >> 32, int(server.zxid, 16), int(server.id))
            for server in sorted(voters, key=lambda server: server.id)
        }
    except ValueError:
        raise NotSo("The server IDs are unknown.") from None


SCENARIO = Scenario(
    "two-leaders",
    "ZAB leader and application leader",
    "The servers elect a leader of their own for ZAB, their atomic broadcast protocol. That server is killed. Which "
    "one takes over, and does the application's leader change?",
    play,
    questions=(
        Question(
            "Server {server}, the ensemble's ZAB leader, will be killed. Who leads the application once server "
            "{server} is down?",
            ("{leader}", "{heir}", "no one"),
            "The application's leader is just a client. It reconnects to another server and keeps its session and "
            "its znode.",
        ),
    ),
    sizes=(3, 5, 7),
    nodes=2,
)
