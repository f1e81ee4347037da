"""The question of a class: who can answer when, and what everybody learns of it."""

from __future__ import annotations

from unittest.mock import AsyncMock, Mock

import msgspec
import pytest

from zkbridge.lab.classroom import participants
from zkbridge.lab.classroom.poll import Poll
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.classroom import AnswerQuestion, AskQuestion, CloseVoting, Question


def asked(poll: Poll) -> Question:
    question = poll.value(["ann", "ben", "cem"])
    assert question is not None
    return question


def test_an_answer_can_be_changed_until_it_happens_and_only_then_the_right_one_is_told() -> None:
    poll = Poll()
    poll.ask(AskQuestion("Who is the next leader?", ["The newest", "The next lowest number"]))
    ident = asked(poll).id
    for login, option in (("ann", "a"), ("ann", "b"), ("ben", "a"), ("a viewer without a phone", "b")):
        poll.answer(AnswerQuestion(login, ident, option))
    question = asked(poll)
    assert (question.answers, question.participant_count, question.open) == ({"a": 1, "b": 2}, 4, True)
    assert poll.get_answer("ann") == (ident, "b") and poll.get_answer("cem") == ("", "")

    poll.close(CloseVoting())
    with pytest.raises(CommandError, match="closed"):
        poll.answer(AnswerQuestion("ben", ident, "b"))
    assert not asked(poll).correct
    poll.close(CloseVoting("b", "Nobody votes."))
    assert (asked(poll).correct, asked(poll).explanation, asked(poll).answers) == (
        "b",
        "Nobody votes.",
        {"a": 1, "b": 2},
    )

    poll.ask(AskQuestion("And now?", ["Yes", "No"]))
    assert not asked(poll).answers and not asked(poll).correct
    with pytest.raises(CommandError, match="closed"):
        poll.answer(AnswerQuestion("ben", ident, "a"))
    poll.skip()
    assert poll.value([]) is None


@pytest.mark.parametrize("options", [["One"], ["Yes", " "], ["x"] * 7, ["Yes", "N" * 200]])
def test_a_question_needs_a_few_short_answers(options: list[str]) -> None:
    with pytest.raises(CommandError):
        Poll().ask(AskQuestion("Which?", options))


def test_no_field_of_an_open_question_could_tell_the_answer() -> None:
    poll = Poll()
    poll.ask(AskQuestion("Which?", ["Yes", "No"], source="scenario"))
    assert set(msgspec.to_builtins(asked(poll))) == {"id", "text", "options", "participant_count", "open", "source"}


async def test_closed_class_accepts_votes_only_from_admitted_participants(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(participants, "MIN_REJOIN_INTERVAL_MS", 0)
    line = participants.ClassroomElection(Mock(create_session=lambda: Mock(run=AsyncMock(), close=AsyncMock())))
    question_id = line.poll.ask(AskQuestion("Which?", ["Yes", "No"]))

    def can_vote(login: str) -> bool:
        try:
            line.vote(AnswerQuestion(login, question_id, "a"))
        except CommandError:
            return False
        return True

    line.join("ann")
    line.join("ben")
    await line.get_participant("ben").leave("left")
    assert can_vote("visitor")

    line.is_open = False
    assert can_vote("ann") and can_vote("ben")
    assert not can_vote("visitor") and not can_vote("newcomer")

    await line.end()
    assert not can_vote("ann")

    line.is_open = True
    line.join("ann")
    line.is_open = False
    assert can_vote("ann") and not can_vote("ben")
    await line.close()
