"""kazoo's recipes, in which two clients take part; the session of who leads is ended."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import Callable, Iterator
from functools import partial

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

from tests.integration.real.comparison import Told, agree, tells
from tests.support.ensemble import RunningEnsemble
from tests.support.stack import LiveClient, Stack

NAMES = ("ann", "bob")
RECIPES = {
    "party": "kazoo Party",
    "readers": "kazoo Lock or Election",
    "semaphore": "kazoo Semaphore",
    "lock": "kazoo Lock or Election",
    "election": "kazoo Lock or Election",
}
"""What Zooscope calls each: an election and a lock write the same names."""


@pytest.fixture
def clients(ensemble: RunningEnsemble) -> Iterator[dict[str, KazooClient]]:
    with contextlib.ExitStack() as ending:
        yield {name: ending.enter_context(ensemble.client()) for name in NAMES}


def take_part(client: KazooClient, name: str) -> None:
    """In each recipe, in a thread where taking part blocks."""

    def wait(*blocking: Callable[[], object]) -> None:
        with contextlib.suppress(KazooException):  # in the end its client is stopped
            for step in blocking:
                step()

    election = client.Election("/kazoo/election", name)
    lock = client.Lock("/kazoo/lock", name)
    barrier = client.DoubleBarrier("/kazoo/barrier", len(NAMES), name)
    for steps in ([lambda: election.run(threading.Event().wait)], [lock.acquire], [barrier.enter]):
        threading.Thread(target=wait, args=steps, daemon=True).start()
    client.Party("/kazoo/party", name).join()
    client.ReadLock("/kazoo/readers", name).acquire()
    client.Semaphore("/kazoo/semaphore", name, max_leases=5).acquire()
    queue = client.LockingQueue("/kazoo/queue")
    queue.put(name.encode())
    queue.get()


def said(client: KazooClient, recipe: str, members: int) -> Told | None:
    """What kazoo says of a recipe, once it has so many members."""
    path = f"/kazoo/{recipe}"
    ask = {
        "party": lambda: client.Party(path),
        "readers": client.ReadLock(path).contenders,
        "semaphore": client.Semaphore(path, max_leases=5).lease_holders,
    }.get(recipe, client.Lock(path).contenders)
    names = list(ask())
    leader = names[0] if names and recipe in ("election", "lock") else ""
    return Told(RECIPES[recipe], recipe, leader, frozenset(names)) if len(names) == members else None


async def test_kazoo(stack: Stack, clients: dict[str, KazooClient]) -> None:
    for name, client in clients.items():
        await asyncio.to_thread(take_part, client, name)
    async with LiveClient(stack, "groups", "summary") as page:
        for recipe in RECIPES:
            election = await agree(page, f"/kazoo/{recipe}", partial(said, clients["ann"], recipe, members=2))
        groups = page.values["groups"]["groups"]
        for path in ("/kazoo/barrier", "/kazoo/queue/taken"):
            assert not groups[path]["layout"] and not groups[path].get("leader"), "nobody leads there"
        (other,) = clients.keys() - {election.leader}
        await asyncio.to_thread(clients[election.leader].stop)
        for recipe in RECIPES:
            await agree(page, f"/kazoo/{recipe}", partial(said, clients[other], recipe, members=1))
        await tells(page, rf".*{election.leader}'s session .*{other} holds /kazoo/election.*")
