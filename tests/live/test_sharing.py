"""Who gets a place once there are too few: nobody shuts others out, wherever they come from."""

from __future__ import annotations

import asyncio
import contextlib

import pytest

from dashboard.accounts import viewers
from dashboard.core.sharing import Full, Person, Pool, Turn, Turns

HERE, ELSEWHERE = "192.0.2.1", "198.51.100.7"


def fill(pool: Pool[str], *people: Person, each: int = 1) -> None:
    """Give them places in turn, until they have so many more."""
    for n in range(each):
        for person in people:
            pool.take(f"{person.name}-{n}-{pool.held(person)}", person)


def test_whoever_has_the_most_makes_room_until_all_have_as_many() -> None:
    pool = Pool[str](40, each=40)
    greedy, *others = (Person(name, HERE) for name in ("greedy", "ann", "bob"))
    fill(pool, greedy, each=30)
    assert pool.take("first", others[0]) == "greedy-29-29"
    with pytest.raises(Full):
        fill(pool, *others, each=30)
    assert {pool.held(one) for one in (greedy, *others)} <= {9, 10, 11}


@pytest.mark.parametrize("address", [HERE, ELSEWHERE])
def test_three_hundred_behind_one_address_beside_one_who_wants_all(address: str) -> None:
    pool = Pool[str](4_000, each=4_000)
    fill(pool, Person("greedy", address), each=3_000)
    students = [Person(f"student-{n}", HERE) for n in range(300)]
    fill(pool, *students, each=9)
    assert all(pool.held(student) == 9 for student in students)


def test_who_joins_many_times_makes_room_for_other_addresses() -> None:
    pool = Pool[str](100, each=100)
    fill(pool, *(Person(f"again-{n}", ELSEWHERE) for n in range(75)))
    students = [Person(f"student-{n}", HERE) for n in range(37)]
    fill(pool, *students)
    assert all(pool.held(student) for student in students)
    with pytest.raises(Full):
        pool.take("again", Person("again", ELSEWHERE))


def test_a_quarter_is_kept_for_who_may_act_and_they_give_way_to_nobody_else() -> None:
    pool = Pool[str](8, each=8)
    admin, viewer = Person("admin", HERE, acts=True), Person("viewer", HERE)
    fill(pool, *(Person(f"viewer-{n}", HERE) for n in range(6)))
    with pytest.raises(Full):
        pool.take("more", viewer)
    fill(pool, admin, each=2)
    with pytest.raises(Full):
        pool.take("more", viewer)
    assert pool.held(admin) == 2


def test_nobody_has_more_than_one_person_may() -> None:
    pool = Pool[str](10, each=2)
    fill(pool, Person("ann"), each=2)
    with pytest.raises(Full) as full:
        pool.take("third", Person("ann"))
    assert full.value.own
    for _ in range(2):
        pool.leave("ann-0-0")
    assert pool.take("third", Person("ann")) is None


def test_who_has_places_elsewhere_gives_back_what_is_too_much() -> None:
    pool = Pool[str](100, each=10)
    ann, bob = Person("ann"), Person("bob")
    fill(pool, ann, bob, each=8)
    pool.limits = {"ann": 5}
    assert pool.trim() == ["ann-7-7", "ann-6-6", "ann-5-5"] and (pool.held(ann), pool.held(bob)) == (5, 8)
    with pytest.raises(Full) as full:
        pool.take("more", ann)
    assert full.value.own
    pool.limits = {"carl": 0}
    assert pool.trim() == [] and pool.take("more", ann) is None


def test_a_greedy_login_makes_room_for_another_that_counts_as_the_same_person() -> None:
    pool = Pool[str](1_000, each=400)
    greedy, student = (Person("viewer-0a1b2c", HERE, login=name) for name in ("greedy", "student"))
    fill(pool, greedy, each=400)
    assert pool.take("znode", student) == "viewer-0a1b2c-399-399"
    assert "znode" in [*pool] and pool.held(student) == 400


async def test_turns_go_by_person_then_by_address_and_some_are_kept_for_who_may_act() -> None:
    turns, order, gate = Turns(4, 40), list[str](), asyncio.Event()

    async def work(person: Person) -> None:
        async with turns.take(person):
            await gate.wait()
            order.append(person.name)

    greedy, again = Person("greedy", HERE), [Person(f"again-{n}", HERE) for n in range(3)]
    people = [*[greedy] * 5, *again, Person("ann", ELSEWHERE), Person("admin", ELSEWHERE, acts=True)]
    tasks = []
    for person in people:
        tasks.append(asyncio.create_task(work(person)))
        await asyncio.sleep(0)
    gate.set()
    await asyncio.gather(*tasks)
    assert order[:4] == ["greedy", "greedy", "again-0", "admin"]
    assert order[4] == "ann" and order[-3:] == ["greedy"] * 3


async def test_a_queue_that_is_full_lets_others_in_and_forgets_who_left() -> None:
    turns, gate = Turns(1, 4), asyncio.Event()
    turns._waiting = Pool(4, each=4)

    async def work(name: str) -> str:
        async with turns.take(Person(name)):
            await gate.wait()
            return name

    greedy = [asyncio.create_task(work("greedy")) for _ in range(4)]
    await asyncio.sleep(0)
    with pytest.raises(Full):
        await work("greedy")
    other = asyncio.create_task(work("ann"))
    await asyncio.sleep(0)
    greedy[1].cancel()
    greedy[0].cancel()
    gate.set()
    assert await other == "ann"
    found = await asyncio.gather(*greedy, return_exceptions=True)
    assert [type(one).__name__ for one in found] == ["CancelledError", "CancelledError", "str", "Full"]
    assert await work("greedy") == "greedy" and not [*turns._waiting, *turns._busy]


def joined(times: int, since: float, rate: float) -> list[Person]:
    """So many who open the viewers' link at one address, ``rate`` a second."""
    return [viewers.get_quota_identity(viewers.generate_name(HERE, since + n / rate), HERE) for n in range(times)]


def test_who_joins_two_thousand_times_leaves_room_for_a_class_at_the_same_address() -> None:
    """Each time with two topics, which is more than there are. Each student needs two: a znode and its children."""
    pool, again, students = Pool[tuple[str, int, int]](4_000, each=400), joined(2_000, 0, 100), joined(300, 60, 10)
    for topic in range(2):
        for number, person in enumerate(again):
            with contextlib.suppress(Full):
                pool.take(("again", number, topic), person)
    wanted = [("student", number, topic) for topic in range(2) for number in range(len(students))]
    for place in wanted:
        pool.take(place, students[place[1]])
    assert {*wanted} <= {*pool}


async def test_who_joins_two_thousand_times_does_not_keep_a_student_waiting() -> None:
    """Who has joined so often asks with each cookie at once; 1,000 may wait."""
    turns, asked = Turns(24, 1_000), list[Turn]()
    for person in joined(2_000, 0, 100):
        with contextlib.suppress(Full):
            asked.append(turns.take(person))
    student = turns.take(*joined(1, 60, 1))
    ended = 0
    while not student.begun.done():
        next(iter(turns._busy)).leave()
        ended += 1
    assert ended < 250
    assert any(turn.begun.done() and turn.begun.exception() for turn in asked), "somebody gave way"
