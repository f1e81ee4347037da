"""Kinds of znodes: who owns them, which can have children, and how to predict the next sequence number."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from zkbridge.lab.scenarios.restore import ROOT
from zkbridge.lab.scenarios.script import NotSo, Question, Scenario, Script, World
from zkbridge.protocol.znodes import Stat, get_sequence_number


async def play(script: Script) -> None:
    world = script.world
    async with script.step(f"Create the persistent znode {ROOT} and the ephemeral znode {ROOT}/e") as told:
        await world.create(ROOT)
        await world.create(f"{ROOT}/e", kind="ephemeral")
        top, ephemeral = await _stat(world, ROOT), await _stat(world, f"{ROOT}/e")
        told.words = (
            f"<{ROOT}/e> is ephemeral and owned by Zooscope's session, {ephemeral.owner}. <{ROOT}> is persistent, so "
            f"it has no owner ({top.owner})."
        )
    _show(script, top, ephemeral, "", "")
    script.fact("Owner of a persistent znode", "0x0", top.owner)
    script.fact("Owner of an ephemeral znode", world.status().session, ephemeral.owner)
    await script.ask()
    async with script.step("Create a child under each") as told:
        below = await world.refusal("znode.create", path=f"{ROOT}/e/child")
        beside = await world.refusal("znode.create", path=f"{ROOT}/child")
        told.words = (
            f"A child of the ephemeral znode was {'rejected' if below else 'created'}. A child of the persistent one "
            f"was {'rejected' if beside else 'created'}."
        )
    _show(script, top, ephemeral, "rejected" if beside else "created", "rejected" if below else "created")
    script.fact(
        "Child of an ephemeral znode",
        "rejected: ephemeral-parent",
        f"rejected: {below}" if below else "created",
        answer="no" if below else "yes",
    )
    script.fact("Child of a persistent znode", "created", f"rejected: {beside}" if beside else "created")
    predictions: list[list[str]] = []
    for when, first in (
        ("initially", None),
        ("a second time", None),
        ("after deleting a child", _delete),
        ("after creating a non-sequential child", _plain),
        ("after changing a child's data", _data),
    ):
        predictions.append(await _predict(script, when, first))
        script.table(
            f"Next sequence number under {ROOT}: (cversion + children) / 2",
            ["When", "cversion", "Children", "Predicted", "Actual"],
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
    script.table("Znode types", ["Znode", "Type", "Owner", "Child"], rows, shown=True)


async def _predict(script: Script, when: str, first: Callable[[World], Awaitable[None]] | None) -> list[str]:
    world = script.world
    async with script.step(f"Predict the next sequence number {when}") as told:
        if first is not None:
            await first(world)
        stat = await _stat(world, ROOT)
        expected = (stat.cversion + stat.children) // 2
        made = await world.create(f"{ROOT}/n_", sequential=True)
        number = get_sequence_number(made.path)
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
    "Znode types",
    "Persistent, ephemeral and sequential znodes are created. Which can have children, and what number does the next "
    "sequential znode get?",
    play,
    questions=(
        Question(
            "Can an ephemeral znode have children?",
            ("yes", "no", "only ephemeral ones"),
            "An ephemeral znode must be deleted when its session ends, and a znode with children cannot be deleted.",
        ),
    ),
)
