"""Test quotas and fair scheduling.

No user may lock out others, even by signing in many times or by connecting from the same IP address as the others.
"""

from __future__ import annotations

import asyncio
import contextlib

import pytest

from dashboard.accounts import viewers
from dashboard.core.sharing import CapacityError, Claimant, FairPool, FairQueue, Ticket

LOCAL_ADDRESS = "192.0.2.1"
OTHER_ADDRESS = "198.51.100.7"


def fill(pool: FairPool[str], *claimants: Claimant, slots_each: int = 1) -> None:
    """Acquire ``slots_each`` more slots for each claimant, in round-robin order."""
    for n in range(slots_each):
        for claimant in claimants:
            pool.acquire(f"{claimant.name}-{n}-{pool.count_held(claimant)}", claimant)


def test_pool_evicts_from_largest_holder_until_shares_are_equal() -> None:
    pool = FairPool[str](40, max_per_user=40)
    greedy, *others = (Claimant(name, LOCAL_ADDRESS) for name in ("greedy", "ann", "bob"))
    fill(pool, greedy, slots_each=30)
    assert pool.acquire("first", others[0]) == "greedy-29-29"
    with pytest.raises(CapacityError):
        fill(pool, *others, slots_each=30)
    assert {pool.count_held(claimant) for claimant in (greedy, *others)} <= {9, 10, 11}


@pytest.mark.parametrize("address", [LOCAL_ADDRESS, OTHER_ADDRESS])
def test_greedy_user_does_not_starve_300_users_at_one_address(address: str) -> None:
    pool = FairPool[str](4_000, max_per_user=4_000)
    fill(pool, Claimant("greedy", address), slots_each=3_000)
    students = [Claimant(f"student-{n}", LOCAL_ADDRESS) for n in range(300)]
    fill(pool, *students, slots_each=9)
    assert all(pool.count_held(student) == 9 for student in students)


def test_address_with_many_logins_is_evicted_in_favor_of_other_addresses() -> None:
    pool = FairPool[str](100, max_per_user=100)
    fill(pool, *(Claimant(f"repeat-login-{n}", OTHER_ADDRESS) for n in range(75)))
    students = [Claimant(f"student-{n}", LOCAL_ADDRESS) for n in range(37)]
    fill(pool, *students)
    assert all(pool.count_held(student) for student in students)
    with pytest.raises(CapacityError):
        pool.acquire("more", Claimant("another-login", OTHER_ADDRESS))


def test_quarter_of_pool_is_reserved_for_writers() -> None:
    pool = FairPool[str](8, max_per_user=8)
    admin = Claimant("admin", LOCAL_ADDRESS, can_write=True)
    viewer = Claimant("viewer", LOCAL_ADDRESS)
    fill(pool, *(Claimant(f"viewer-{n}", LOCAL_ADDRESS) for n in range(6)))
    with pytest.raises(CapacityError):
        pool.acquire("more", viewer)
    fill(pool, admin, slots_each=2)
    with pytest.raises(CapacityError):
        pool.acquire("more", viewer)
    assert pool.count_held(admin) == 2


def test_pool_enforces_per_user_limit() -> None:
    pool = FairPool[str](10, max_per_user=2)
    fill(pool, Claimant("ann"), slots_each=2)
    with pytest.raises(CapacityError) as raised:
        pool.acquire("third", Claimant("ann"))
    assert raised.value.user_limit_reached
    for _ in range(2):
        pool.release("ann-0-0")
    assert pool.acquire("third", Claimant("ann")) is None


def test_trim_evicts_slots_above_lowered_user_limit() -> None:
    pool = FairPool[str](100, max_per_user=10)
    ann = Claimant("ann")
    bob = Claimant("bob")
    fill(pool, ann, bob, slots_each=8)
    pool.user_limits = {"ann": 5}
    assert pool.trim() == ["ann-7-7", "ann-6-6", "ann-5-5"] and (pool.count_held(ann), pool.count_held(bob)) == (5, 8)
    with pytest.raises(CapacityError) as raised:
        pool.acquire("more", ann)
    assert raised.value.user_limit_reached
    pool.user_limits = {"carl": 0}
    assert pool.trim() == [] and pool.acquire("more", ann) is None


def test_viewer_cannot_monopolize_a_shared_quota() -> None:
    """Two viewers count as one claimant. When one holds the whole quota, the other takes over its newest slot."""
    pool = FairPool[str](1_000, max_per_user=400)
    greedy, student = (Claimant("viewer-0a1b2c", LOCAL_ADDRESS, login=name) for name in ("greedy", "student"))
    fill(pool, greedy, slots_each=400)
    assert pool.acquire("znode", student) == "viewer-0a1b2c-399-399"
    assert "znode" in [*pool] and pool.count_held(student) == 400


async def test_queue_is_fair_by_user_then_address_and_reserves_slots_for_writers() -> None:
    queue = FairQueue(4, 40)
    order: list[str] = []
    gate = asyncio.Event()

    async def work(claimant: Claimant) -> None:
        async with queue.enqueue(claimant):
            await gate.wait()
            order.append(claimant.name)

    greedy = Claimant("greedy", LOCAL_ADDRESS)
    repeat_logins = [Claimant(f"repeat-login-{n}", LOCAL_ADDRESS) for n in range(3)]
    claimants = [
        *[greedy] * 5,
        *repeat_logins,
        Claimant("ann", OTHER_ADDRESS),
        Claimant("admin", OTHER_ADDRESS, can_write=True),
    ]
    tasks = []
    for claimant in claimants:
        tasks.append(asyncio.create_task(work(claimant)))
        await asyncio.sleep(0)
    gate.set()
    await asyncio.gather(*tasks)
    assert order[:4] == ["greedy", "greedy", "repeat-login-0", "admin"]
    assert order[4] == "ann" and order[-3:] == ["greedy"] * 3


async def test_full_queue_admits_other_users_and_drops_canceled_tickets() -> None:
    queue = FairQueue(1, 4)
    gate = asyncio.Event()
    queue._waiting = FairPool(4, max_per_user=4)

    async def work(name: str) -> str:
        async with queue.enqueue(Claimant(name)):
            await gate.wait()
            return name

    greedy = [asyncio.create_task(work("greedy")) for _ in range(4)]
    await asyncio.sleep(0)
    with pytest.raises(CapacityError):
        await work("greedy")
    other = asyncio.create_task(work("ann"))
    await asyncio.sleep(0)
    greedy[1].cancel()
    greedy[0].cancel()
    gate.set()
    assert await other == "ann"
    outcomes = await asyncio.gather(*greedy, return_exceptions=True)
    assert [type(outcome).__name__ for outcome in outcomes] == [
        "CancelledError",
        "CancelledError",
        "str",
        "CapacityError",
    ]
    assert await work("greedy") == "greedy" and not [*queue._waiting, *queue._running]


def create_viewers(count: int, start_seconds: float, per_second: float) -> list[Claimant]:
    """Return a `Claimant` for each of ``count`` viewers who sign in from one address at a constant rate."""
    return [
        viewers.get_quota_identity(viewers.generate_name(LOCAL_ADDRESS, start_seconds + n / per_second), LOCAL_ADDRESS)
        for n in range(count)
    ]


def test_repeated_logins_do_not_evict_the_topics_of_students_at_the_same_address() -> None:
    """One client signs in 2,000 times and fills the pool. Each of 300 students must still get two topics."""
    pool = FairPool[tuple[str, int, int]](4_000, max_per_user=400)
    repeat_logins = create_viewers(2_000, 0, 100)
    students = create_viewers(300, 60, 10)
    for topic in range(2):
        for number, claimant in enumerate(repeat_logins):
            with contextlib.suppress(CapacityError):
                pool.acquire(("repeat-login", number, topic), claimant)
    student_topics = [("student", number, topic) for topic in range(2) for number in range(len(students))]
    for slot in student_topics:
        pool.acquire(slot, students[slot[1]])
    assert {*student_topics} <= {*pool}


async def test_repeated_logins_do_not_starve_student_in_queue() -> None:
    """One client signs in 2,000 times and sends one request per login. The queue has room for only 1,000 requests."""
    queue = FairQueue(24, 1_000)
    tickets: list[Ticket] = []
    for claimant in create_viewers(2_000, 0, 100):
        with contextlib.suppress(CapacityError):
            tickets.append(queue.enqueue(claimant))
    student = queue.enqueue(*create_viewers(1, 60, 1))
    released_count = 0
    while not student.admitted.done():
        next(iter(queue._running)).release()
        released_count += 1
    assert released_count < 250
    assert any(ticket.admitted.done() and ticket.admitted.exception() for ticket in tickets), (
        "at least one request from the repeated logins must be evicted"
    )
