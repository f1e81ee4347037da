"""Build the chain: each new node watches the one just ahead. The servers' own lists of watches confirm this."""

from __future__ import annotations

import msgspec

from zkbridge.lab.scenarios.script import PATIENCE, SOON, Line, NotSo, Question, Scenario, Script, World, count, line
from zkbridge.model.observations import format_hex
from zkbridge.protocol.groups import Node
from zkbridge.zookeeper.admin_server import AdminServerClient, AdminServerError

JOIN = 3
"""Nodes that join."""


class ByPath(msgspec.Struct, frozen=True):
    """What AdminServer answers."""

    path_to_session_ids: dict[str, list[int]] = {}


async def play(script: Script) -> None:
    world = script.world
    before = line(world, least=1)
    await script.ask(leader=before.leader.name, last=before.nodes[-1].name)
    for number in range(JOIN):
        last = line(world, least=1).nodes[-1]
        async with script.step("Start a node") as told:
            new = str((await world.act("node.add"))["id"])
            node = await world.until(f"{new} joins the election", lambda new=new: _placed(world, new), PATIENCE)  # type: ignore[misc]
            said = (
                await world.until(
                    f"{new} reports which znode it watches",
                    lambda new=new: world.said("watching", new),  # type: ignore[misc]
                    SOON,
                )
            )[-1]
            told.words = (
                f"<{new}> joined at position {node.place} [member_joined {node.znode}]. It watches only its "
                f"predecessor, {' and '.join(map('<{}>'.format, node.watches))} [watch_set {new}]."
            )
        watched = " and ".join(node.watches)
        answer = None if number else watched
        script.fact(f"Node that {new} watches, in the diagram", last.name, watched, answer=answer)
        script.fact(f"Znode that {new} reports watching", last.znode, said.path)
    whole = line(world, least=JOIN + 1)
    script.fact("Candidates", len(before.nodes) + JOIN, len(whole.nodes))
    async with script.step("List the watches on every server") as told:
        held = await _watches(world)
        mine = {node.session: node.name for node in whole.nodes}
        rows = []
        for node in whole.nodes:
            drawn = sorted(other.name for other in whole.nodes if node.id in other.watches)
            watching = sorted(mine[session] for session in held.get(node.znode, ()) if session in mine)
            rows.append([node.znode, node.name, " and ".join(drawn) or "none", " and ".join(watching) or "none"])
        most = max(len(held.get(node.znode, set()) & mine.keys()) for node in whole.nodes)
        told.words = (
            f"The servers confirmed that each of the {len(whole.nodes)} candidates was watched by at most "
            f"{count(most, 'other node')}."
        )
    script.table(
        "Watches on each candidate", ["Znode", "Owner", "Watcher in the diagram", "Watcher on the servers"], rows
    )
    script.fact("Watches confirmed by the servers", len(rows), sum(row[2] == row[3] for row in rows))
    script.fact(
        "Watches on a predecessor", f"{len(whole.nodes) - 1}, one for each node except the leader", _arrows(whole)
    )


def _placed(world: World, ident: str) -> Node | None:
    node = world.stage().nodes.get(ident)
    return node if node is not None and node.state == "alive" and node.place is not None and node.watches else None


def _arrows(whole: Line) -> str:
    arrows = sum(node.watches == [ahead.id] for ahead, node in zip(whole.nodes, whole.nodes[1:], strict=False))
    return f"{arrows}, one for each node except the leader" if arrows == len(whole.nodes) - 1 else str(arrows)


async def _watches(world: World) -> dict[str, set[str]]:
    """Path to the sessions that watch it, of all servers together."""
    admin = AdminServerClient()
    held: dict[str, set[str]] = {}
    try:
        for member in world.around.members():
            if member.admin_port is None:
                raise NotSo(f"The AdminServer address of server {member.id} is unknown.")
            told = await admin.run_command(member.host, member.admin_port, "watches_by_path", ByPath)
            for path, sessions in told.path_to_session_ids.items():
                held.setdefault(path, set()).update(map(format_hex, sessions))
    except AdminServerError as error:
        raise NotSo(f"Cannot list the servers' watches: {error}.") from None
    finally:
        await admin.close()
    return held


SCENARIO = Scenario(
    "chain",
    "Joining the election",
    "Three nodes join the election, one at a time. Which znode does each one watch? The servers' own watch lists "
    "confirm the answer.",
    play,
    questions=(
        Question(
            "{leader} is the leader, and {last} is last in line. A new node joins. Which node does the new one watch?",
            ("{leader}", "{last}", "every node ahead of it"),
            "A node cannot become the leader before its predecessor is gone, so that is the only znode it needs to "
            "watch.",
        ),
    ),
    nodes=1,
)
