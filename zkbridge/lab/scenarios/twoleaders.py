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
    async with script.step("See who leads the application and who leads the ensemble") as told:
        ensemble = await world.until("a server leads, and its epoch is known", lambda: _led(world.ensemble()), PATIENCE)
        nodes = line(world, least=2).nodes
        leader, server, epoch = nodes[0], ensemble.leader, ensemble.epoch or 0
        told.words = f"<{leader.name}> leads the application. <Server {server}> leads the ensemble, in epoch {epoch}."
    async with script.step(
        "Predict which server will win: servers compare the epoch, then the zxid, then the id"
    ) as told:
        votes = await world.until("the zxids of all servers are known", lambda: _votes(world.ensemble()), REST)
        left = {ident: vote for ident, vote in votes.items() if ident != server}
        predicted = max(left, key=left.__getitem__)
        latest = max(vote[1] for vote in left.values())
        by = "its zxid" if sum(vote[1] == latest for vote in left.values()) == 1 else "its id: the zxids are equal"
        told.words = f"The prediction: <server {predicted}> will win, because of {by}."
    await script.ask(server=server, leader=leader.name, heir=nodes[1].name)
    async with script.step(f"Kill server {server}, which leads the ensemble") as told:
        began = world.now
        await world.act("server.kill", id=server)
        after = await world.until(
            "another server leads, in a new epoch",
            lambda: e if (e := _led(world.ensemble())) and e.leader != server and e.epoch != epoch else None,
            PATIENCE,
        )
        told.words = (
            f"<Server {server}> was killed [process_killed server-{server}]. <Server {after.leader}> led the ensemble "
            f"[server_leading server-{after.leader}] in epoch {after.epoch}, after {seconds(world.now - began)}."
        )
    async with script.step("Wait until all clients are connected to another server") as told:
        await world.until(
            "every node is connected again",
            lambda: all(node.connection == "connected" and node.server != server for node in _same(world, nodes)),
            PATIENCE,
        )
        now, leads = world.node(leader.id), world.node(world.stage().leader)
        led = "still led" if leads.id == leader.id else "led"
        connected = world.said("connected", leads.id, since=began)
        again = f" It only had to connect again [client_reconnected {leads.id}]." if connected else ""
        told.words = (
            f"After the end of <server {server}>, <server {after.leader}> led the ensemble "
            f"[server_leading server-{after.leader}], but <{leads.name}> {led} the application.{again}"
        )
    script.table(
        "The votes",
        ["server", "epoch", "zxid", "id", ""],
        [
            [
                ident,
                vote[0],
                f"0x{vote[1]:x}",
                vote[2],
                "was killed"
                if ident == server
                else "predicted, and leads"
                if ident == predicted == after.leader
                else "predicted"
                if ident == predicted
                else "leads"
                if ident == after.leader
                else "",
            ]
            for ident, vote in votes.items()
        ],
    )
    script.fact("Which server leads now", f"server {predicted}", f"server {after.leader}")
    script.fact("The epoch", f"higher than {epoch}", after.epoch, (after.epoch or 0) > epoch)
    script.fact("Who leads the application", leader.id, leads.id, answer=leads.name)
    script.fact("Its session", leader.session, now.session)
    script.fact("Its candidate", leader.znode, now.znode)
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
        raise NotSo("The ids of the servers are not known.") from None


SCENARIO = Scenario(
    "two-leaders",
    "Two kinds of leader",
    "The server that leads the ensemble is killed. Which server leads next, and who leads the application then?",
    play,
    questions=(
        Question(
            "Server {server}, which leads the ensemble, will be killed. Who leads the application "
            "after the end of server {server}?",
            ("{leader}", "{heir}", "nobody"),
            "The leader of the application is a client. It keeps its session and its znode, and only has to connect "
            "again.",
        ),
    ),
    sizes=(3, 5, 7),
    nodes=2,
)
