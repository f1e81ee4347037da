"""The question that a class is asked, and its answers."""

from __future__ import annotations

import uuid
from collections import Counter
from collections.abc import Collection
from string import ascii_lowercase

import msgspec

from zkbridge.protocol.base import CommandError
from zkbridge.protocol.classroom import AnswerQuestion, AskQuestion, CloseVoting, Question

LONGEST = 400
"""Characters of a question, and of its explanation."""

LONGEST_OPTION = 160

MOST_ANSWERS = 2_000
"""People who can answer one question. Nobody needs a phone for it, so others than the class could do so."""


class Poll(msgspec.Struct):
    """One question at a time. What was right is told to it only after it has happened."""

    question: Question | None = None
    answers: dict[str, str] = {}
    """The letters that people have chosen, by login."""

    def value(self, logins: Collection[str]) -> Question | None:
        """As everybody sees it. ``logins``: whose phones are in line."""
        if self.question is None:
            return None
        answers = dict(sorted(Counter(self.answers.values()).items()))
        return msgspec.structs.replace(self.question, answers=answers, participant_count=len({*logins, *self.answers}))

    def ask(self, asked: AskQuestion) -> str:
        """Returns the id of the question. Raise `CommandError` if it is too long, or has too few or too many options."""
        text, options = asked.text.strip(), [option.strip() for option in asked.options]
        if not 0 < len(text) <= LONGEST:
            raise CommandError("bad-request", f"A question must have 1 to {LONGEST} characters.")
        if not 2 <= len(options) <= 6 or not all(0 < len(option) <= LONGEST_OPTION for option in options):
            raise CommandError(
                "bad-request", f"A question needs 2 to 6 options of 1 to {LONGEST_OPTION} characters each."
            )
        letters = dict(zip(ascii_lowercase, options, strict=False))
        self.question = Question(uuid.uuid4().hex[:12], text, letters, open=True, source=asked.source)
        self.answers = {}
        return self.question.id

    def answer(self, given: AnswerQuestion) -> None:
        question = self.question
        if question is None or question.id != given.question or not question.open:
            raise CommandError("invalid-state", "This question is closed.")
        if given.option not in question.options:
            raise CommandError("bad-request", "This question has no such option.")
        if given.by not in self.answers and len(self.answers) >= MOST_ANSWERS:
            raise CommandError("too-many", f"This question has reached the limit of {MOST_ANSWERS} votes.")
        self.answers[given.by] = given.option

    def answer_of(self, login: str) -> tuple[str, str]:
        """The question and the letter that this login has chosen; both '' if it has not answered."""
        if self.question is None or login not in self.answers:
            return "", ""
        return self.question.id, self.answers[login]

    def close(self, closed: CloseVoting) -> None:
        if self.question is None:
            raise CommandError("invalid-state", "There is no question.")
        self.question = msgspec.structs.replace(self.question, open=False)
        if closed.correct:
            if closed.correct not in self.question.options:
                raise CommandError("bad-request", "This question has no such option.")
            why = closed.explanation.strip()[:LONGEST]
            self.question = msgspec.structs.replace(self.question, correct=closed.correct, explanation=why)

    def skip(self) -> None:
        self.question, self.answers = None, {}
