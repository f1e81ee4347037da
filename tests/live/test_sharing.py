"""Who gets a place once there are too few: nobody shuts others out, wherever they come from."""

from __future__ import annotations

import asyncio
import contextlib

import pytest

from dashboard.accounts import viewers
from dashboard.core.sharing import CapacityError, Claimant, FairPool, FairQueue, Ticket

HERE, ELSEWHERE = "192.0.2.1", "198.51.100.7"


def fill(pool: FairPool[str], *people: Claimant, each: int = 1) -> None:
    """Give them places in turn, until they have so many more."""
    for n in range(each):
        for person in people:
            pool.acquire(f"{person.name}-{n}-{pool.count_held(person)}", person)


def test_whoever_has_the_most_makes_room_until_all_have_as_many() -> None:
    pool = FairPool[str](40, max_per_user=40)
    greedy, *others = (Claimant(name, HERE) for name in ("greedy", "ann", "bob"))
    fill(pool, greedy, each=30)
    assert pool.acquire("first", others[0]) == "greedy-29-29"
    with pytest.raises(CapacityError):
        fill(pool, *others, each=30)
    assert {pool.count_held(one) for one in (greedy, *others)} <= {9, 10, 11}


@pytest.mark.parametrize("address", [HERE, ELSEWHERE])
def test_three_hundred_behind_one_address_beside_one_who_wants_all(address: str) -> None:
    pool = FairPool[str](4_000, max_per_user=4_000)
    fill(pool, Claimant("greedy", address), each=3_000)
    students = [Claimant(f"student-{n}", HERE) for n in range(300)]
    fill(pool, *students, each=9)
    assert all(pool.count_held(student) == 9 for student in students)


def test_who_joins_many_times_makes_room_for_other_addresses() -> None:
    pool = FairPool[str](100, max_per_user=100)
    fill(pool, *(Claimant(f"again-{n}", ELSEWHERE) for n in range(75)))
    students = [Claimant(f"student-{n}", HERE) for n in range(37)]
    fill(pool, *students)
    assert all(pool.count_held(student) for student in students)
    with pytest.raises(CapacityError):
        pool.acquire("again", Claimant("again", ELSEWHERE))


def test_a_quarter_is_kept_for_who_may_act_and_they_give_way_to_nobody_else() -> None:
    pool = FairPool[str](8, max_per_user=8)
    admin, viewer = Claimant("admin", HERE, can_write=True), Claimant("viewer", HERE)
    fill(pool, *(Claimant(f"viewer-{n}", HERE) for n in range(6)))
    with pytest.raises(CapacityError):
        pool.acquire("more", viewer)
    fill(pool, admin, each=2)
    with pytest.raises(CapacityError):
        pool.acquire("more", viewer)
    assert pool.count_held(admin) == 2


def test_nobody_has_more_than_one_person_may() -> None:
    pool = FairPool[str](10, max_per_user=2)
    fill(pool, Claimant("ann"), each=2)
    with pytest.raises(CapacityError) as full:
        pool.acquire("third", Claimant("ann"))
    assert full.value.user_limit_reached
    for _ in range(2):
        pool.release("ann-0-0")
    assert pool.acquire("third", Claimant("ann")) is None


def test_who_has_places_elsewhere_gives_back_what_is_too_much() -> None:
    pool = FairPool[str](100, max_per_user=10)
    ann, bob = Claimant("ann"), Claimant("bob")
    fill(pool, ann, bob, each=8)
    pool.user_limits = {"ann": 5}
    assert pool.trim() == ["ann-7-7", "ann-6-6", "ann-5-5"] and (pool.count_held(ann), pool.count_held(bob)) == (5, 8)
    with pytest.raises(CapacityError) as full:
        pool.acquire("more", ann)
    assert full.value.user_limit_reached
    pool.user_limits = {"carl": 0}
    assert pool.trim() == [] and pool.acquire("more", ann) is None


def test_a_greedy_login_makes_room_for_another_that_counts_as_the_same_person() -> None:
    pool = FairPool[str](1_000, max_per_user=400)
    greedy, student = (Claimant("viewer-0a1b2c", HERE, login=name) for name in ("greedy", "student"))
    fill(pool, greedy, each=400)
    assert pool.acquire("znode", student) == "viewer-0a1b2c-399-399"
    assert "znode" in [*pool] and pool.count_held(student) == 400


async def test_turns_go_by_person_then_by_address_and_some_are_kept_for_who_may_act() -> None:
    turns, order, gate = FairQueue(4, 40), list[str](), asyncio.Event()

    async def work(person: Claimant) -> None:
        async with turns.enqueue(person):
            await gate.wait()
            order.append(person.name)

    greedy, again = Claimant("greedy", HERE), [Claimant(f"again-{n}", HERE) for n in range(3)]
    people = [*[greedy] * 5, *again, Claimant("ann", ELSEWHERE), Claimant("admin", ELSEWHERE, can_write=True)]
    tasks = []
    for person in people:
        tasks.append(asyncio.create_task(work(person)))
        await asyncio.sleep(0)
    gate.set()
    await asyncio.gather(*tasks)
    assert order[:4] == ["greedy", "greedy", "again-0", "admin"]
    assert order[4] == "ann" and order[-3:] == ["greedy"] * 3


async def test_a_queue_that_is_full_lets_others_in_and_forgets_who_left() -> None:
    turns, gate = FairQueue(1, 4), asyncio.Event()
    turns._waiting = FairPool(4, max_per_user=4)

    async def work(name: str) -> str:
        async with turns.enqueue(Claimant(name)):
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
    found = await asyncio.gather(*greedy, return_exceptions=True)
    assert [type(one).__name__ for one in found] == ["CancelledError", "CancelledError", "str", "CapacityError"]
    assert await work("greedy") == "greedy" and not [*turns._waiting, *turns._running]


def joined(times: int, since: float, rate: float) -> list[Claimant]:
    """So many who open the viewers' link at one address, ``rate`` a second."""
    return [viewers.get_quota_identity(viewers.generate_name(HERE, since + n / rate), HERE) for n in range(times)]


def test_who_joins_two_thousand_times_leaves_room_for_a_class_at_the_same_address() -> None:
    """Each time with two topics, which is more than there are. Each student needs two: a znode and its children."""
    pool, again, students = (
        FairPool[tuple[str, int, int]](4_000, max_per_user=400),
        joined(2_000, 0, 100),
        joined(300, 60, 10),
    )
    for topic in range(2):
        for number, person in enumerate(again):
            with contextlib.suppress(CapacityError):
                pool.acquire(("again", number, topic), person)
    wanted = [("student", number, topic) for topic in range(2) for number in range(len(students))]
    for place in wanted:
        pool.acquire(place, students[place[1]])
    assert {*wanted} <= {*pool}


async def test_who_joins_two_thousand_times_does_not_keep_a_student_waiting() -> None:
    """Who has joined so often asks with each cookie at once; 1,000 may wait."""
    turns, asked = FairQueue(24, 1_000), list[Ticket]()
    for person in joined(2_000, 0, 100):
        with contextlib.suppress(CapacityError):
            asked.append(turns.enqueue(person))
    student = turns.enqueue(*joined(1, 60, 1))
    ended = 0
    while not student.admitted.done():
        next(iter(turns._running)).release()
        ended += 1
    assert ended < 250
    assert any(turn.admitted.done() and turn.admitted.exception() for turn in asked), "somebody gave way"
