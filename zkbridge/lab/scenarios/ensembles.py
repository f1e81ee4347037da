"""A single server is a single point of failure."""

from __future__ import annotations

from zkbridge.lab.scenarios.restore import ROOT
from zkbridge.lab.scenarios.script import PATIENCE, SOON, Question, Scenario, Script, line, seconds
from zkbridge.protocol.status import SERVED_STATES

NO_WRITES = ("not-live", "no-quorum", "read-only")


async def play(script: Script) -> None:
    world = script.world
    async with script.step("Check that all clients are connected and that writes succeed") as told:
        before = line(world, least=2)
        (server,) = world.ensemble().servers
        await world.create(ROOT)
        told.words = f"All {len(before.nodes)} nodes are connected to <server {server}>, and writes succeed."
    await script.ask(nodes=len(before.nodes))
    async with script.step(f"Kill server {server}, the only server") as told:
        await world.act("server.kill", id=server, force=True)
        ends = await world.until("the server process exits", lambda: world.said("exited", f"server-{server}"), SOON)
        exited = ends[-1]
        await world.until(
            "all nodes report that they are suspended",
            lambda: {record.who for record in world.said("suspended")} >= {node.id for node in before.nodes},
            PATIENCE,
        )
        told.words = (
            f"<Server {server}> was killed [process_killed server-{server}]. All {len(before.nodes)} nodes lost their "
            "connections [client_suspended *]."
        )
    async with script.step("Try to write") as told:
        await world.until("Zooscope loses its connection", lambda: world.status().state not in SERVED_STATES, PATIENCE)
        await world.until("all servers are down", lambda: world.ensemble().quorum.up == 0, PATIENCE)
        refused = await world.refusal("znode.set", path=ROOT, data="eA==", version=-1)
        told.words = f"With the only server down [process_killed server-{server}], a write was {_told(refused)}."
    script.fact("Suspended nodes", len(before.nodes), len({record.who for record in world.said("suspended")}))
    script.fact("Write during the outage", "rejected", "rejected" if refused in NO_WRITES else refused or "accepted")
    script.fact("Servers up", 0, world.ensemble().quorum.up)
    script.fact("Elections", 0, len(world.said("elected")))
    async with script.step(f"Restart server {server}") as told:
        back = world.now
        await world.act("server.start", id=server)
        await world.until("Zooscope reconnects", lambda: world.status().state == "live", PATIENCE * 2)
        await world.until(
            "all nodes reconnect",
            lambda: {record.who for record in world.said("connected", since=exited.at)} >= {n.id for n in before.nodes},
            PATIENCE,
        )
        took = seconds(world.now - back)
        taken = await world.refusal("znode.set", path=ROOT, data="eQ==", version=-1)
        ids = {node.id: node.session for node in before.nodes}
        same = [node for node in world.nodes("alive") if ids.get(node.id) == node.session]
        told.words = (
            f"<Server {server}> restarted [process_started server-{server}]. After {took}, {len(same)} of {len(ids)} "
            f"nodes had reconnected with the same session [client_reconnected *], and a write was {_told(taken)}."
        )
    script.fact("Write after the restart", "accepted", f"rejected: {taken}" if taken else "accepted")
    # A server that starts again gives each session that it knows its whole timeout anew.
    script.fact("Sessions that survived the outage", len(before.nodes), len(same), answer=len(same))
    script.fact("Leader", before.leader.name, world.stage().leader)


def _told(refused: str) -> str:
    """What became of a write. ``refused``: the code of the refusal, if there was one."""
    return "rejected" if refused else "accepted"


SCENARIO = Scenario(
    "single-point",
    "Single point of failure",
    "The only server is killed and restarted. What happens to the clients, their sessions and the data?",
    play,
    questions=(
        Question(
            "The only server will be killed and restarted a few seconds later. How many of the {nodes} sessions "
            "survive?",
            ("0", "1", "{nodes}"),
            "Sessions are stored on disk, and each one gets a full timeout to reconnect after the restart.",
        ),
    ),
    sizes=(1,),
    nodes=2,
)
