"""Clients that connect through Zooscope: each mistake in an election is told, and whoever makes none is not blamed."""

from __future__ import annotations

import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from itertools import chain
from typing import Any

import pytest

from tests.support import students
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble
from tests.support.students import Student
from tests.support.tracing import Lens, running
from zkbridge.tracing.verdict import SETTLE_MS

pytestmark = pytest.mark.timeout(180 * TIMEOUT_SCALE)

PATH = "/election"


@pytest.fixture(scope="module")
def lens(shared_ensemble: RunningEnsemble, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lens]:
    with running(tmp_path_factory.mktemp("tracing"), shared_ensemble.hosts) as lens:
        yield lens


@pytest.fixture
def join(lens: Lens, ensemble: RunningEnsemble) -> Iterator[Callable[..., Student]]:
    """``join(students.chain)`` adds such a client to the line."""
    with ExitStack() as ending:

        def join(how: Callable[[Student], None], name: str = "") -> Student:
            one = Student(lens.address, PATH, name)
            ending.callback(one.close)
            how(one)
            return one

        yield join


Join = Callable[..., Student]


@pytest.mark.thorough
def test_a_chain_is_right_also_when_who_leads_goes(lens: Lens, join: Join) -> None:
    line = [join(students.chain) for _ in range(3)]
    lens.says(line[0], "right", "leads")
    lens.says(line[2], "right", f"Watches its predecessor, {line[1].own}")
    line[0].close()
    lens.says(line[1], "right", "leads")
    line[1].close()
    lens.says(line[2], "right", "leads")


@pytest.mark.parametrize("how", [students.children, pytest.param(students.curious, marks=pytest.mark.thorough)])
def test_there_are_several_ways_to_watch_the_one_just_ahead(
    lens: Lens, join: Join, how: Callable[[Student], None]
) -> None:
    leader, middle, last = join(students.chain), join(students.chain), join(how)
    lens.says(last, "right", f"Watches its predecessor, {middle.own}")
    leader.close()
    lens.says(middle, "right", "leads")
    last.client.exists("/elsewhere")
    time.sleep(SETTLE_MS / 1000)  # the time after which it would be blamed
    last.client.exists("/elsewhere")
    lens.says(last, "right", f"Watches its predecessor, {middle.own}")
    middle.close()
    lens.says(last, "right", "leads")


def test_right_clients_with_unusual_ways_are_not_blamed(lens: Lens, ensemble: RunningEnsemble) -> None:
    """Each in an election of its own, behind one that leads."""
    ways = [students.slow, students.polling, students.shared]
    with ExitStack() as ending:
        lines = [[Student(lens.address, f"/election-{how.__name__}") for _ in range(2)] for how in ways]
        for one in chain.from_iterable(lines):
            ending.callback(one.close)
        for leader, _ in lines:
            students.chain(leader)
        works = [threading.Thread(target=how, args=(one,)) for how, (_, one) in zip(ways, lines, strict=True)]
        for work in works:
            work.start()
        while any(work.is_alive() for work in works):
            verdicts = {
                one["message"]
                for one in lens.ask()["clients"]
                if one["verdict"] == "wrong" and not one.get("disconnected_at")
            }
            assert not verdicts
            time.sleep(0.1)
        for _, one in lines:
            lens.says(one, "right", "Watches")


def test_who_has_lost_a_znode_does_not_get_that_of_another_with_the_same_name(
    lens: Lens, join: Join, ensemble: RunningEnsemble
) -> None:
    before = join(students.chain)
    lens.says(before, "right", "leads")
    with ensemble.client() as client:
        client.delete(PATH, recursive=True)
    after = Student(lens.address, PATH)
    students.chain(after)
    assert after.own == before.own
    lens.says(after, "right", "leads")
    lens.says(before, "unknown", "not in an election")
    after.close()


@pytest.mark.parametrize(
    ("mistake", "words"),
    [
        (students.herd, "Watches all children, which causes a herd effect"),
        (students.persistent, "Created a persistent znode"),
        *(
            pytest.param(mistake, words, marks=pytest.mark.thorough)
            for mistake, words in (
                (students.first, "instead of its predecessor, {}"),
                (students.nobody, "Has no watch, so it will never notice when {} is deleted"),
            )
        ),
    ],
)
def test_a_mistake_is_told(lens: Lens, join: Join, mistake: Callable[[Student], None], words: str) -> None:
    line = [join(students.chain), join(students.chain)]
    wrong = join(mistake)
    lens.says(wrong, "wrong", words.format(line[1].own))
    assert [lens.client(one.session)["verdict"] for one in line] == ["right", "right"]
    wrong.close()


@pytest.mark.thorough
def test_who_does_not_look_before_it_leads_is_told(lens: Lens, join: Join) -> None:
    leader, middle, last = join(students.chain), join(students.chain), join(students.blind)
    lens.says(last, "right", f"Watches its predecessor, {middle.own}")
    middle.close()
    assert last.leads.wait(20)
    lens.says(last, "wrong", f"{middle.own} was deleted, without listing the candidates again")
    lens.says(leader, "right", "leads")


def test_an_old_znode_in_line_is_told(lens: Lens, join: Join) -> None:
    """After the connection broke, and after the whole process did."""
    one = join(students.again)
    lens.says(one, "wrong", "restarted, and left its stale znode")
    command = [sys.executable, "-m", "tests.support.students", "chain", lens.address, PATH, "ann"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as ann:
        assert ann.stdout is not None and ann.stdout.readline() == b"joined\n"
        ann.kill()
    lens.says(join(students.chain, "ann"), "wrong", "restarted, and left its stale znode")


def test_kazoos_recipes_are_not_blamed(lens: Lens, ensemble: RunningEnsemble) -> None:
    """While each waits, when it is its turn, and after that."""
    recipes = {
        "Election": lambda client, work: client.Election("/kazoo/election", "x").run(work),
        "Lock": lambda client, work: _held(client.Lock("/kazoo/lock", "x"), work),
        "ReadLock": lambda client, work: _held(client.ReadLock("/kazoo/readers", "x"), work),
        "WriteLock": lambda client, work: _held(client.WriteLock("/kazoo/readers", "x"), work),
        "Semaphore": lambda client, work: _held(client.Semaphore("/kazoo/semaphore", "x"), work),
    }
    ended, blamed = threading.Event(), list[Any]()

    def look() -> None:
        while not ended.wait(0.1):
            blamed.extend(one for one in lens.ask()["clients"] if one["verdict"] == "wrong" and one["session"] in own)

    with ExitStack() as ending:
        people = [Student(lens.address, "/kazoo") for _ in range(3)]
        own = {one.session for one in people}
        for one in people:
            ending.callback(one.close)
        looks = threading.Thread(target=look)
        looks.start()
        ending.callback(looks.join)
        ending.callback(ended.set)
        for name, recipe in recipes.items():
            go = threading.Event()
            works = [threading.Thread(target=recipe, args=(one.client, partial(go.wait, 60))) for one in people]
            for work in works:
                work.start()
            if name in ("Election", "Lock"):
                for one in people:
                    lens.says(one, "right", "")
            go.set()
            for work in works:
                work.join()
    assert not blamed, blamed[0]


def _held(lock: Any, work: Callable[[], object]) -> None:
    with lock:
        work()
