"""Test the per-user limits."""

import asyncio

import pytest

from dashboard.core.limits import CapacityError, Slots, WorkQueue
from tests.support.timeouts import TIMEOUT_SECONDS


def test_slots_are_limited_per_user_and_in_total() -> None:
    slots = Slots(3, max_per_user=2)
    for user in ("ann", "ann", "bob"):
        slots.acquire(user)
    for user, user_limit_reached in (("ann", True), ("eve", False)):
        with pytest.raises(CapacityError) as raised:
            slots.acquire(user)
        assert raised.value.user_limit_reached is user_limit_reached
    slots.release("ann")
    slots.acquire("eve")


async def test_one_user_can_fill_neither_the_slots_nor_the_queue() -> None:
    queue = WorkQueue(4, 30)
    greedy = [queue.enqueue("greedy") for _ in range(5)]
    assert [ticket.admitted.done() for ticket in greedy] == [True, True, False, False, False]
    with pytest.raises(CapacityError):
        queue.enqueue("greedy")
    assert queue.enqueue("ann").admitted.done()


async def test_free_slot_goes_to_the_user_with_the_least_work_running() -> None:
    queue = WorkQueue(4, 30)
    first, *_, waiting = [queue.enqueue(user) for user in ("ann", "ann", "bob", "bob", "ann")]
    newcomer = queue.enqueue("eve")
    queue.release(first)
    assert newcomer.admitted.done()
    assert not waiting.admitted.done()


async def test_canceled_wait_frees_its_place() -> None:
    queue = WorkQueue(1, 1)

    async def work() -> None:
        async with queue.enqueue("bob"):
            pass

    async with queue.enqueue("ann"):
        waiting = asyncio.create_task(work())
        await asyncio.sleep(0)
        waiting.cancel()
    await asyncio.wait([waiting])
    await asyncio.wait_for(work(), TIMEOUT_SECONDS)
