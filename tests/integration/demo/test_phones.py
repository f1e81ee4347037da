"""Phones of a class on real servers: what ZooKeeper sees of them, and what they learn."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import pytest

from tests.integration.conftest import Factory
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, list_children
from zkbridge.lab import description
from zkbridge.lab.classroom import participants as phones
from zkbridge.lab.classroom.participants import (
    FIRST_HEARTBEAT_GRACE_MS,
    HEARTBEAT_TIMEOUT_MS,
    SESSION_TIMEOUT_SECONDS,
    ClassroomElection,
    SessionFactory,
    clock,
)
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.classroom import CLASSROOM_PATH, AnswerQuestion, AskQuestion

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(90 * TIMEOUT_SCALE)]

LOGINS = [f"viewer-{number:012x}" for number in range(8)]


@pytest.fixture
async def line(ensemble: RunningEnsemble, tmp_path: Path) -> AsyncIterator[ClassroomElection]:
    description.write(tmp_path, description.LabDescription("tested", 1_000, ensemble.hosts, (), "", ""))
    line = ClassroomElection(SessionFactory(tmp_path))
    yield line
    await line.close()


async def until(what: str, question: Callable[[], object], seconds: float = 20.0) -> None:
    deadline = time.monotonic() + seconds * TIMEOUT_SCALE
    while not question():
        assert time.monotonic() < deadline, f"{what}: not so within {seconds * TIMEOUT_SCALE:g} s"
        await asyncio.sleep(0.005)


def in_order(line: ClassroomElection) -> list[str]:
    """The names of the phones in line."""
    phones = line.value().phones
    return sorted((name for name in phones if phones[name].state == "in"), key=lambda name: phones[name].number)


def is_chain(line: ClassroomElection, length: int) -> bool:
    """Whether so many phones stand in line, the first leads, and each other one watches the one just ahead."""
    value, names = line.value(), in_order(line)
    return len(names) == length and [value.phones[name].watches for name in names] == ["", *names[:-1]]


async def joined(line: ClassroomElection, count: int = len(LOGINS)) -> dict[str, str]:
    """The logins by the names of their phones, in a chain. All pages answer."""
    names = {line.join(login): login for login in LOGINS[:count]}
    await until("a chain", lambda: is_chain(line, count))
    return names


async def test_a_crash_wakes_only_the_next_and_a_phone_that_leaves_is_gone_at_once(
    line: ClassroomElection, ensemble: RunningEnsemble
) -> None:
    names = await joined(line)
    first, second, third, *_, last = in_order(line)
    assert line.value().leader == first

    line.get_participant(names[first]).fall_silent("crashed")
    assert line.value().phones[first].state == "silent"
    assert line.value().leader == first, "its znode is still there, so nobody else leads"
    await until("the next one leads", lambda: line.value().leader == second)
    gone = line.value().last
    assert gone is not None and gone.silent_since is not None
    assert (gone.name, gone.reason, gone.was_leader, gone.notified) == (first, "crashed", True, [second])
    assert gone.at - gone.silent_since > SESSION_TIMEOUT_SECONDS * 1_000 / 3, "ZooKeeper waited for pings"
    woken = {name: phone.fired_by for name, phone in line.value().phones.items() if phone.fired_at is not None}
    assert woken == {second: first}, "all others slept through it"

    await line.get_participant(names[third]).leave("left")
    await until("the chain is closed", lambda: is_chain(line, len(LOGINS) - 2), 5)
    gone = line.value().last
    assert gone is not None and (gone.name, gone.reason, gone.silent_since) == (third, "left", None)

    with ensemble.client() as client:
        ((_, there),) = list_children(client, [CLASSROOM_PATH])
        assert len(there) == len(LOGINS) - 2
        data = {client.get(f"{CLASSROOM_PATH}/{name}")[0].decode() for name in there}
    assert data == set(in_order(line)) and last in data


@pytest.mark.thorough
async def test_a_phone_that_sleeps_keeps_its_session_or_finds_itself_at_the_end_of_the_line(
    line: ClassroomElection,
) -> None:
    names = await joined(line, 4)
    sleeper, *others = in_order(line)
    before = line.value().phones[sleeper]

    def answer(*logins: str) -> None:
        """A moment later than a phone may take to open its page, only these pages answer."""
        for phone in map(line.get_participant, names.values()):
            phone.join_requested_at = phone.last_heartbeat_at = (
                clock() - FIRST_HEARTBEAT_GRACE_MS - HEARTBEAT_TIMEOUT_MS - 1
            )
        line.record_heartbeats(logins)

    answer(*(names[name] for name in others))
    assert (line.value().phones[sleeper].state, line.value().phones[sleeper].reason) == ("silent", "asleep")
    line.record_heartbeats([names[sleeper]])
    await until("it is awake", lambda: line.value().phones[sleeper].state == "in")
    assert line.value().phones[sleeper].number == before.number and line.value().last is None

    answer(*(names[name] for name in others))
    await until("its session has expired", lambda: line.value().phones[sleeper].state == "gone")
    line.record_heartbeats(names.values())
    await until("it is back", lambda: is_chain(line, 4))
    after = line.value().phones[sleeper]
    assert in_order(line) == [*others, sleeper] and after.number > before.number and after.reason == "asleep"


async def test_a_phone_whose_session_somebody_ends_gets_a_new_one(
    line: ClassroomElection, ensemble: RunningEnsemble
) -> None:
    await joined(line, 3)
    first, second, third = in_order(line)
    with ensemble.client() as client:
        client.delete(f"{CLASSROOM_PATH}/c_{line.value().phones[first].number:010d}")
    await until("it stands at the end", lambda: in_order(line) == [second, third, first] and is_chain(line, 3))
    assert line.value().phones[first].reason == "lost"


async def test_a_closed_class_lets_nobody_new_in_and_all_can_be_sent_away(line: ClassroomElection) -> None:
    names = await joined(line, 3)
    line.is_open = False
    with pytest.raises(CommandError, match="closed"):
        line.join(LOGINS[3])
    assert line.join(LOGINS[0]) in names, "who has taken part can return"
    await line.get_participant(LOGINS[1]).leave("left")
    line.is_open = True
    await line.end()
    await until("nobody is in line", lambda: not in_order(line))
    assert {phone.reason for phone in line.value().phones.values()} == {"dismissed"}
    with pytest.raises(CommandError, match="closed"):
        line.join(LOGINS[0])
    line.is_open = True
    for phone in line._by_login.values():
        phone.join_requested_at = 0  # more than a second ago
    assert line.join(LOGINS[0]) in names
    await until("it is in line", lambda: len(in_order(line)) == 1)


async def test_a_class_that_begins_again_tells_of_its_own_phones(
    line: ClassroomElection, ensemble: RunningEnsemble
) -> None:
    await joined(line, 5)
    await line.end()
    await until("all have gone", lambda: not in_order(line))
    together = line.value().wave
    assert together is not None and (together.departed_count, together.notified_count, together.reason) == (
        5,
        0,
        "dismissed",
    )
    with ensemble.client() as client:
        client.delete(CLASSROOM_PATH)  # as ZooKeeper does with an empty container, a minute later
    line.is_open = True
    for phone in line._by_login.values():
        phone.join_requested_at = 0  # more than a second ago
    names = await joined(line, 2)
    first, second = in_order(line)
    assert line.value().phones[first].number == 0, "the numbers begin again"
    await line.get_participant(names[first]).leave("left")
    await until("the second one leads", lambda: line.value().leader == second)
    last = line.value().last
    assert last is not None and (last.name, last.reason) == (first, "left")


async def test_a_full_class_gives_places_of_closed_pages_to_others(
    line: ClassroomElection, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(phones, "MAX_PARTICIPANTS", 3)
    names = await joined(line, 3)
    with pytest.raises(CommandError, match="class is full"):
        line.join(LOGINS[3])
    closed, *others = in_order(line)
    line.get_participant(names[closed]).join_requested_at = clock() - HEARTBEAT_TIMEOUT_MS - 1
    new = line.join(LOGINS[3])
    await until("the new one has the place", lambda: in_order(line) == [*others, new] and is_chain(line, 3))
    with pytest.raises(CommandError, match="class is full"):
        line.join(LOGINS[4])
    line.get_participant(names[others[0]]).join_requested_at = clock() - HEARTBEAT_TIMEOUT_MS - 1
    line.get_participant(names[others[0]]).fall_silent("asleep")
    line.join(LOGINS[4])
    line.record_heartbeats([names[others[0]]])
    assert line.value().phones[others[0]].reason == "asleep"


async def test_one_tab_joins_while_another_one_leaves(line: ClassroomElection) -> None:
    await joined(line, 2)
    phone = line.get_participant(LOGINS[0])
    leaving = asyncio.create_task(phone.leave("left"))
    await asyncio.sleep(0)
    phone.join_requested_at = 0  # more than a second ago
    line.join(LOGINS[0])
    await leaving
    await until("both are in line", lambda: is_chain(line, 2))


async def test_a_class_goes_on_after_its_process_was_killed(line: ClassroomElection) -> None:
    names = await joined(line, 3)
    line.poll.ask(AskQuestion("Who is the next leader?", ["maple", "otter"]))
    question = line.value().question
    assert question is not None
    line.poll.answer(AnswerQuestion(LOGINS[0], question.id, "b"))
    line.is_open = False
    line.tick()
    after = ClassroomElection(line.session_factory)
    after.restore()
    await until("they are back", lambda: len(in_order(after)) == 3)
    assert set(in_order(after)) == set(names) and after.get_identity(LOGINS[0]) == line.get_identity(LOGINS[0])
    assert after.value().question == line.value().question and after.get_identity(LOGINS[0]).answer == "b"
    with pytest.raises(CommandError, match="closed"):
        after.join(LOGINS[3])
    await after.close()


@pytest.mark.thorough
async def test_phones_outlast_the_loss_of_a_quorum(make_ensemble: Factory, tmp_path: Path) -> None:
    """Nobody falls asleep because of it, and hundreds do not all try to connect meanwhile."""
    ensemble = make_ensemble(3)
    description.write(tmp_path, description.LabDescription("tested", 1_000, ensemble.hosts, (), "", ""))
    line = ClassroomElection(SessionFactory(tmp_path))
    names = await joined(line, 5)
    before = in_order(line)
    for server in ("1", "2"):
        ensemble.kill(server)
    await until("no server answers", lambda: not line.connected.is_set())
    await asyncio.sleep(1)
    assert not any(line.get_participant(login).session.connected for login in names.values())  # type: ignore[union-attr]
    await until("the class is told", lambda: line.value().unreachable)
    for server in ("1", "2"):
        ensemble.launch(server)
    await until("all are back", lambda: not line.value().unreachable and is_chain(line, 5), 60)
    assert set(in_order(line)) == set(before)
    await line.close()
