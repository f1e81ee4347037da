"""The phones of a class, which answer what a scenario asks."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Coroutine
from string import ascii_lowercase
from typing import Any

from zkbridge.protocol.base import Message, Ms
from zkbridge.protocol.classroom import Classroom, Question
from zkbridge.protocol.frames import Call, Result
from zkbridge.protocol.scenarios import ScenarioQuestion, ScenarioRun
from zkbridge.protocol.topics import Topic, parse_topic

LOOK = 0.05
"""Seconds between two checks whether the lecturer wants to go on."""

SOON = 5.0
"""Seconds within which a question must be in the topic."""

LONGEST = 600.0
"""Seconds after which a scenario goes on by itself. The lecturer may have forgotten it."""


class Audience:
    """``value`` gives a topic, and ``answer`` carries out a call."""

    def __init__(self, value: Callable[[Topic, Ms], Message], answer: Callable[[Call], Awaitable[Result]]) -> None:
        self._value, self._answer = value, answer
        self._asked = ""
        """The id of the question that the scenario has asked, until it is removed."""
        self._told = False
        """Whether the class was told what was right."""
        self._tasks: set[asyncio.Task[Any]] = set()

    async def answers(self, asked: ScenarioQuestion) -> None:
        """Ask the class. Returns when the lecturer goes on, or at once if no phone is awake."""
        if not _is_awake(self._class()):
            return
        told = await self._call("classroom.question", text=asked.text, options=asked.options, source="scenario")
        self._asked, self._told = str(told.get("id", "")), False

        def is_open() -> bool:
            question = self._question()
            return question is not None and question.open

        await self._until(is_open, SOON)
        await self._until(lambda: not is_open(), LONGEST)
        if is_open():
            await self._call("classroom.question.close")

    async def seen(self) -> bool:
        """Wait until the lecturer has closed the question whose answer the class was told. Returns whether there was
        one. So what the class sees stays as it is while they talk about it."""
        if not self._told or self._question() is None:
            return False
        await self._until(lambda: self._question() is None, LONGEST)
        await self._remove()
        return True

    def hear(self, play: ScenarioRun | None) -> None:
        """The run has changed. Tell the class what was right, as soon as the scenario has found it. When the run ends,
        remove the question."""
        if play is None or self._question() is None:
            return
        if play.state != "running":
            self._begin(self._remove())
        elif play.questions and play.questions[-1].correct is not None and not self._told:
            last, self._told = play.questions[-1], True
            self._begin(
                self._call(
                    "classroom.question.close", correct=ascii_lowercase[last.correct or 0], explanation=last.explanation
                )
            )

    async def _remove(self) -> None:
        if self._question() is not None:
            self._asked = ""
            await self._call("classroom.question.skip")

    def _question(self) -> Question | None:
        """What the scenario has asked, if the class still sees it."""
        question = self._class().question
        return question if question is not None and question.id == self._asked else None

    def _class(self) -> Classroom:
        value = self._value(parse_topic("classroom"), time.time() * 1000)
        assert isinstance(value, Classroom)
        return value

    async def _until(self, question: Callable[[], bool], seconds: float) -> None:
        """Wait until the answer is true, at most for so long, and only while a phone is awake."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            if question() or not _is_awake(self._class()):
                return
            await asyncio.sleep(LOOK)

    def _begin(self, work: Coroutine[Any, Any, Any]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _call(self, method: str, **params: Any) -> dict[str, Any]:
        """Its value. It is empty if the call was refused: a scenario goes on without its class."""
        return (await self._answer(Call(0, method, params, "scenario"))).value or {}


def _is_awake(value: Classroom) -> bool:
    """Whether there is anybody to answer."""
    return any(phone.state == "in" for phone in value.phones.values())
