"""A scenario waits for the answers of its class, and for nobody if no phone is there."""

from __future__ import annotations

import asyncio
from typing import Any

import msgspec

from zkbridge.lab.classroom.poll import Poll
from zkbridge.lab.scenarios.audience import Audience
from zkbridge.protocol.base import Message, Ms
from zkbridge.protocol.classroom import AnswerQuestion, AskQuestion, Classroom, CloseVoting, Phone, Question
from zkbridge.protocol.frames import Call, Result
from zkbridge.protocol.scenarios import ScenarioQuestion, ScenarioRun
from zkbridge.protocol.topics import Topic

ASKED = ScenarioQuestion("Who is the next leader?", ["node-5", "node-2"], 0.0, 1)


class Room:
    """A class with one phone, and its poll."""

    def __init__(self, state: str = "in") -> None:
        self.poll = Poll()
        self._phones = {"maple": Phone(state, 0.0, 1)} if state else {}  # type: ignore[arg-type]
        self.audience = Audience(self._value, self._answer)

    @property
    def question(self) -> Question | None:
        return self.poll.value(["ann"])

    def _value(self, topic: Topic, now: Ms) -> Message:
        return Classroom("open", 4_000, self._phones, question=self.question)

    async def _answer(self, call: Call) -> Result:
        value: dict[str, Any] = {}
        if call.method == "classroom.question":
            value = {"id": self.poll.ask(msgspec.convert(call.params, AskQuestion))}
        elif call.method == "classroom.question.close":
            self.poll.close(msgspec.convert(call.params, CloseVoting))
        else:
            self.poll.skip()
        return Result(call.id, value)

    async def asked(self) -> tuple[asyncio.Task[None], Question]:
        """The waiting scenario, and what the class sees."""
        waiting = asyncio.create_task(self.audience.wait_for_votes(ASKED))
        await asyncio.sleep(0.01)
        assert self.question is not None
        return waiting, self.question

    async def hear(self, **what: Any) -> Question | None:
        """What the class sees after the run has changed."""
        asked = msgspec.structs.replace(ASKED, **what)
        state = "running" if what else "failed"
        self.audience.on_run_changed(ScenarioRun("run", "one", "One", state, "ann", 0.0, questions=[asked]))
        await asyncio.sleep(0.01)
        return self.question


async def test_a_scenario_goes_on_when_the_lecturer_does_and_tells_what_was_right() -> None:
    room = Room()
    waiting, question = await room.asked()
    room.poll.answer(AnswerQuestion("ann", question.id, "b"))
    await asyncio.sleep(0.1)
    assert not waiting.done() and (question.text, question.options) == (ASKED.text, {"a": "node-5", "b": "node-2"})
    room.poll.close(CloseVoting())
    await asyncio.wait_for(waiting, 5)
    told = await room.hear(correct=1, explanation="It was next in line.")
    assert told is not None
    assert (told.correct, told.explanation, told.answers) == ("b", "It was next in line.", {"b": 1})


async def test_an_answer_stays_until_the_lecturer_goes_on() -> None:
    room = Room()
    waiting, _ = await room.asked()
    assert not await asyncio.wait_for(room.audience.wait_for_discussion(), 5), "nothing is known yet"
    room.poll.close(CloseVoting())
    await asyncio.wait_for(waiting, 5)
    await room.hear(correct=1, explanation="It was next in line.")
    seeing = asyncio.create_task(room.audience.wait_for_discussion())
    await asyncio.sleep(0.2)
    assert not seeing.done(), "the class still talks about it"
    room.poll.skip()
    assert await asyncio.wait_for(seeing, 5)
    assert not await asyncio.wait_for(room.audience.wait_for_discussion(), 5), "once is enough"


async def test_no_answer_stays_when_the_run_is_over() -> None:
    """It would stand above what the next scenario shows."""
    room = Room()
    waiting, _ = await room.asked()
    room.poll.close(CloseVoting())
    await asyncio.wait_for(waiting, 5)
    assert await room.hear(correct=1, explanation="It was next in line.") is not None
    assert await room.hear() is None


async def test_a_question_without_an_answer_is_removed_when_the_run_ends() -> None:
    room = Room()
    waiting, _ = await room.asked()
    room.poll.close(CloseVoting())
    await asyncio.wait_for(waiting, 5)
    assert await room.hear() is None


async def test_nothing_waits_where_no_phone_is_awake() -> None:
    for state in ("", "silent", "gone"):
        room = Room(state)
        await asyncio.wait_for(room.audience.wait_for_votes(ASKED), 1)
        assert room.question is None
