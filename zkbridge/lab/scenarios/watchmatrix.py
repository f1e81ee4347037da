"""Which watch sees which change: exists, getData and getChildren with create, set and delete. Measured."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from zkbridge.lab.scenarios.restore import ROOT
from zkbridge.lab.scenarios.script import (
    Kind,
    Question,
    Scenario,
    Script,
    Watcher,
    Watching,
    World,
    count,
    version_of,
    watcher,
)
from zkbridge.model.observations import WatchEvent
from zkbridge.protocol.base import Path

KINDS: tuple[Kind, ...] = ("exists", "getData", "getChildren")
NONE, IMPOSSIBLE = "–", "(cannot be set)"
WORDS = {"created": "created", "deleted": "deleted", "data": "changed", "children": "children"}

CHANGES: tuple[str, ...] = ("create", "set", "create child", "set child", "delete child", "delete")

EXPECTED: dict[Kind, tuple[str, ...]] = {
    "exists": ("created", "changed", NONE, NONE, NONE, "deleted"),
    "getData": (IMPOSSIBLE, "changed", NONE, NONE, NONE, "deleted"),
    "getChildren": (IMPOSSIBLE, NONE, "children", NONE, "children", "deleted"),
}
"""The events according to ZooKeeper's documentation, by change."""

ASKED = ("set", "create child", "set child")
"""The changes of which the class says which one fires a watch with getChildren."""

PAIRS = 50
"""Pairs of quick writes."""


async def play(script: Script) -> None:
    world = script.world
    async with watcher(world) as client:
        await world.create(ROOT)
        found = await _matrix(script, client)
        wrong = [
            f"{kind} and {change}: {cell}"
            for kind in KINDS
            for change, cell, so in zip(CHANGES, found[kind], EXPECTED[kind], strict=True)
            if cell != so
        ]
        cells = len(KINDS) * len(CHANGES)
        script.fact(
            "Watches that behaved as documented",
            f"{cells} of {cells}",
            f"{cells - len(wrong)} of {cells}{': ' if wrong else ''}{'; '.join(wrong)}",
            not wrong,
            answer=" and ".join(one for one in ASKED if found["getChildren"][CHANGES.index(one)] != NONE),
        )
        await _once(script, client)
        await _again(script, client)


async def _matrix(script: Script, client: Watcher) -> dict[Kind, list[str]]:
    found: dict[Kind, list[str]] = {kind: [""] * len(CHANGES) for kind in KINDS}

    def show() -> None:
        rows = [[kind, *found[kind]] for kind in KINDS]
        script.table("Events by watch type and operation", ["Watch", *CHANGES], rows, shown=True)

    show()
    for kind in KINDS:
        if kind == "getChildren":
            await script.ask()
        async with script.step(f"Set a watch with {kind} and try each operation") as told:
            for place, change in enumerate(CHANGES):
                found[kind][place] = await _cell(script.world, client, kind, change)
                show()
            seen = [change for change, cell in zip(CHANGES, found[kind], strict=True) if cell in WORDS.values()]
            told.words = f"A watch set with {kind} fires on: {', '.join(seen)}."
    return found


async def _cell(world: World, client: Watcher, kind: Kind, change: str) -> str:
    """The events that a client gets for one change. Each change has its own znode."""
    path = f"{ROOT}/{kind}-{change.replace(' ', '-')}"
    if change != "create":
        await world.create(path)
    if change in ("set child", "delete child"):
        await world.create(f"{path}/child")
    await client.catch_up(path)
    client.heard.clear()
    if not await client.watch(kind, path):
        return IMPOSSIBLE
    await _changes(world, path)[change]()
    await client.catch_up(path)
    return " and ".join(WORDS[event.kind] for event in client.heard) or NONE


def _changes(world: World, path: Path) -> dict[str, Callable[[], Awaitable[object]]]:
    return {
        "create": lambda: world.create(path),
        "set": lambda: world.set(path, b"x"),
        "create child": lambda: world.create(f"{path}/child"),
        "set child": lambda: world.set(f"{path}/child", b"x"),
        "delete child": lambda: world.delete(f"{path}/child"),
        "delete": lambda: world.delete(path),
    }


async def _once(script: Script, client: Watcher) -> None:
    """A watch fires only once, even if there are several changes."""
    path = f"{ROOT}/once"
    await script.ask()
    async with script.step("Set a watch once and write twice") as told:
        await script.world.create(path)
        await client.catch_up(path)
        client.heard.clear()
        await client.watch("getData", path)
        for data in (b"1", b"2"):
            await script.world.set(path, data)
        await client.catch_up(path)
        got = count(len(client.heard), "event")
        told.words = f"After two writes, the client received {got}, because a watch is a one-time trigger."
    script.fact("Events for two writes and one watch", 1, len(client.heard), answer=len(client.heard))


async def _again(script: Script, client: Watcher) -> None:
    """A client that sets its watch again at each event gets one or two events for two fast writes. It always sees the
    last value."""
    world, path = script.world, f"{ROOT}/again"
    events: list[int] = []
    missed = 0
    async with script.step(f"Set the watch again after each event, and write twice quickly, {PAIRS} times") as told:
        await world.create(path)
        await client.catch_up(path)
        seen = 0

        def read(value: bytes | None, error: int) -> None:
            nonlocal seen
            if value is not None and not error:
                seen = version_of(value)

        def again(_: WatchEvent) -> None:
            client.session.send(Watching("getData", client.session.hosts.to_absolute(path)), read)

        client.on_event = again
        await client.watch("getData", path)
        for pair in range(1, PAIRS + 1):
            client.heard.clear()
            await asyncio.gather(world.set(path, b"a"), world.set(path, b"b"))
            # After the first call, all events are there. Each event starts another read, and the second call waits for
            # these.
            await client.catch_up(path)
            await client.catch_up(path)
            events.append(len(client.heard))
            missed += seen != 2 * pair
        client.on_event = Watcher.quiet
        told.words = (
            f"The client set its watch again after each event. It received two events for {events.count(2)} of "
            f"{PAIRS} pairs of quick writes, and only one for {events.count(1)}. It "
            f"{'did not always' if missed else 'always'} read the latest value."
        )
    counted = [[number, events.count(number)] for number in sorted({1, 2, *events})]
    script.table("Events for two quick writes", ["Events", "Pairs"], counted)
    script.fact(
        "Events per pair of writes", "1 or 2", " or ".join(map(str, sorted(set(events)))), set(events) <= {1, 2}
    )
    script.fact("Pairs that left the client with a stale value", 0, missed)


SCENARIO = Scenario(
    "watch-matrix",
    "Watch types",
    "A client sets watches with exists, getData and getChildren. Which operations trigger each one, and how often "
    "does it fire?",
    play,
    questions=(
        Question(
            "Which of these operations triggers a watch set with getChildren?",
            ASKED,
            "A child watch fires when a child is created or deleted, not when data changes.",
        ),
        Question(
            "How many events does a client receive if it sets a watch once and the znode is written twice?",
            ("0", "1", "2"),
            "A standard watch is a one-time trigger. The client has to set it again.",
        ),
    ),
)
