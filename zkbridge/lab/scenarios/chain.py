"""Build the chain: each new node watches the one just ahead. The servers' own lists of watches confirm this."""

from __future__ import annotations

import msgspec

from zkbridge.lab.scenarios.script import PATIENCE, SOON, Line, NotSo, Question, Scenario, Script, World, count, line
from zkbridge.model.observations import hexadecimal
from zkbridge.protocol.groups import Node
from zkbridge.zookeeper.admin_server import AdminServers, NotTold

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
            node = await world.until(f"{new} is in its place", lambda new=new: _placed(world, new), PATIENCE)  # type: ignore[misc]
            said = (
                await world.until(
                    f"{new} says which node it watches",
                    lambda new=new: world.said("watching", new),  # type: ignore[misc]
                    SOON,
                )
            )[-1]
            told.words = (
                f"<{new}> joined as number {node.place} in line [member_joined {node.znode}]. It watches only "
                f"{' and '.join(map('<{}>'.format, node.watches))} [watch_set {new}]."
            )
        watched = " and ".join(node.watches)
        answer = None if number else watched
        script.fact(f"Whom {new} watches, according to the figure", last.name, watched, answer=answer)
        script.fact(f"Whom {new} watches, according to itself", last.znode, said.path)
    whole = line(world, least=JOIN + 1)
    script.fact("Nodes in line", len(before.nodes) + JOIN, len(whole.nodes))
    async with script.step("Ask every server for its list of watches") as told:
        held = await _watches(world)
        mine = {node.session: node.name for node in whole.nodes}
        rows = []
        for node in whole.nodes:
            drawn = sorted(other.name for other in whole.nodes if node.id in other.watches)
            watching = sorted(mine[session] for session in held.get(node.znode, ()) if session in mine)
            rows.append([node.znode, node.name, " and ".join(drawn) or "nobody", " and ".join(watching) or "nobody"])
        most = max(len(held.get(node.znode, set()) & mine.keys()) for node in whole.nodes)
        told.words = (
            f"With {len(whole.nodes)} nodes in line, the servers' own lists showed that each was watched by at most "
            f"{count(most, 'other node')}."
        )
    script.table(
        "Who watches whom", ["znode", "of", "arrow in the figure from", "watched by, according to the servers"], rows
    )
    script.fact("Arrows that the servers' lists confirm", len(rows), sum(row[2] == row[3] for row in rows))
    script.fact("Arrows", f"{len(whole.nodes) - 1}, one for each node except the leader", _arrows(whole))


def _placed(world: World, ident: str) -> Node | None:
    node = world.stage().nodes.get(ident)
    return node if node is not None and node.state == "alive" and node.place is not None and node.watches else None


def _arrows(whole: Line) -> str:
    arrows = sum(node.watches == [ahead.id] for ahead, node in zip(whole.nodes, whole.nodes[1:], strict=False))
    return f"{arrows}, one for each node except the leader" if arrows == len(whole.nodes) - 1 else str(arrows)


async def _watches(world: World) -> dict[str, set[str]]:
    """Path to the sessions that watch it, of all servers together."""
    admin = AdminServers()
    held: dict[str, set[str]] = {}
    try:
        for member in world.around.members():
            if member.admin_port is None:
                raise NotSo(f"The AdminServer address of server {member.id} is not known.")
            told = await admin.tell(member.host, member.admin_port, "watches_by_path", ByPath)
            for path, sessions in told.path_to_session_ids.items():
                held.setdefault(path, set()).update(map(hexadecimal, sessions))
    except NotTold as error:
        raise NotSo(f"The servers do not list their watches: {error}.") from None
    finally:
        await admin.close()
    return held


SCENARIO = Scenario(
    "chain",
    "Build the chain",
    "Three nodes join, one after another. Whom does each of them watch? The figure, the nodes themselves and the "
    "servers' lists of watches tell it.",
    play,
    questions=(
        Question(
            "{leader} leads, and {last} is the last in line. A new node joins. Whom does the new node watch?",
            ("{leader}", "{last}", "all nodes ahead of it"),
            "It can lead only when the node just ahead of it is gone, so it needs to know only that.",
        ),
    ),
    nodes=1,
)
