"""Kinds of znodes: who owns them, which can have children, and how to predict the next sequence number."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from zkbridge.lab.scenarios.restore import ROOT
from zkbridge.lab.scenarios.script import NotSo, Question, Scenario, Script, World
from zkbridge.model.znode import sequence_of
from zkbridge.protocol.znodes import Stat


async def play(script: Script) -> None:
    world = script.world
    async with script.step(
        f"Create {ROOT}, which is persistent, and {ROOT}/e, which is ephemeral and belongs to Zooscope's session"
    ) as told:
        await world.create(ROOT)
        await world.create(f"{ROOT}/e", kind="ephemeral")
        top, ephemeral = await _stat(world, ROOT), await _stat(world, f"{ROOT}/e")
        told.words = (
            f"<{ROOT}/e> is ephemeral, and its owner is the session {ephemeral.owner}. <{ROOT}> is persistent, and its "
            f"owner is {top.owner}, which means none."
        )
    _show(script, top, ephemeral, "", "")
    script.fact("Owner of a persistent znode", "0x0", top.owner)
    script.fact("Owner of an ephemeral znode", world.status().session, ephemeral.owner)
    await script.ask()
    async with script.step("Create a child of each") as told:
        below = await world.refusal("znode.create", path=f"{ROOT}/e/child")
        beside = await world.refusal("znode.create", path=f"{ROOT}/child")
        told.words = (
            f"A child of the ephemeral znode was {'refused' if below else 'created'}. A child of the persistent one "
            f"was {'refused' if beside else 'created'}."
        )
    _show(script, top, ephemeral, "refused" if beside else "created", "refused" if below else "created")
    script.fact(
        "A child below an ephemeral znode",
        "refused: ephemeral-parent",
        f"refused: {below}" if below else "made",
        answer="no" if below else "yes",
    )
    script.fact("A child below a persistent znode", "made", f"refused: {beside}" if beside else "made")
    predictions: list[list[str]] = []
    for when, first in (
        ("as it is", None),
        ("once more", None),
        ("after a child was deleted", _delete),
        ("after a plain child was created", _plain),
        ("after the data of a child was changed", _data),
    ):
        predictions.append(await _predict(script, when, first))
        script.table(
            f"The next number below {ROOT}: (cversion + children) / 2",
            ["", "cversion", "children", "predicted", "made"],
            predictions,
            shown=True,
        )
    script.fact(
        "Sequence numbers predicted",
        f"{len(predictions)} of {len(predictions)}",
        f"{sum(row[3] == row[4] for row in predictions)} of {len(predictions)}",
    )


def _show(script: Script, top: Stat, ephemeral: Stat, below_top: str, below_ephemeral: str) -> None:
    """Both kinds, and what became of a child of each; '' if that is not known yet."""
    rows = [
        [ROOT, "persistent", f"{top.owner} (none)", below_top],
        [f"{ROOT}/e", "ephemeral", ephemeral.owner, below_ephemeral],
    ]
    script.table("Kinds of znode", ["znode", "kind", "owner", "a child"], rows, shown=True)


async def _predict(script: Script, when: str, first: Callable[[World], Awaitable[None]] | None) -> list[str]:
    world = script.world
    async with script.step(f"Predict the next sequence number, {when}") as told:
        if first is not None:
            await first(world)
        stat = await _stat(world, ROOT)
        expected = (stat.cversion + stat.children) // 2
        made = await world.create(f"{ROOT}/n_", sequential=True)
        number = sequence_of(made.path)
        told.words = (
            f"Add cversion and children, and divide by 2: ({stat.cversion} + {stat.children}) / 2 = {expected}. The "
            f"server created <{made.path}>."
        )
    return [when, str(stat.cversion), str(stat.children), f"{expected:010d}", f"{number:010d}"]


async def _delete(world: World) -> None:
    await world.delete(f"{ROOT}/child")


async def _plain(world: World) -> None:
    await world.create(f"{ROOT}/plain")


async def _data(world: World) -> None:
    await world.set(f"{ROOT}/plain", b"x")


async def _stat(world: World, path: str) -> Stat:
    stat = (await world.read(path)).stat
    if stat is None:
        raise NotSo(f"{path} does not exist.")
    return stat


SCENARIO = Scenario(
    "kinds",
    "Kinds of znode",
    "Znodes of several kinds are created. Which of them can have children, and which number does the next sequential "
    "znode get?",
    play,
    questions=(
        Question(
            "Can an ephemeral znode have children?",
            ("yes", "no", "only ephemeral ones"),
            "It is deleted when its session ends, and a znode with children cannot be deleted.",
        ),
    ),
)
