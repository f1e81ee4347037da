"""Verdicts on clients that take part in an unusual way."""

from __future__ import annotations

import pytest

from zkbridge.model.seen_clients import ClientTrace, QueueActivity
from zkbridge.tracing.verdict import Candidate, CandidateQueue, assess

FIRST, MIDDLE, OWN = (f"/election/c_000000000{number}" for number in range(3))
LINE = [Candidate(FIRST, 1), Candidate(MIDDLE, 2), Candidate(OWN, 3)]


def seen(line: QueueActivity, **watches: set[str]) -> ClientTrace:
    """A client that has asked for nothing in its line for a minute, but is alive."""
    return ClientTrace(3, "10.0.0.1:5", 1, 1, last_seen=60_000, queues={"/election": line}, **watches)  # type: ignore[arg-type]


@pytest.mark.parametrize("kind", ["data", "children", "always", "below"])
@pytest.mark.parametrize("gone", ["", "/election/c_0000000000"])
def test_each_watch_that_tells_of_the_deletion_is_right(kind: str, gone: str) -> None:
    """Also if another one woke it: the one just ahead still stands, so there is nothing to look for."""
    client = seen(QueueActivity({OWN: "ephemeral"}, last_read_at=1, deleted_sibling=gone), **{kind: {MIDDLE}})
    judged = assess(client, OWN, CandidateQueue(LINE[1:] if gone else LINE))
    assert judged is not None and judged.verdict == "right", judged


def test_who_saw_only_one_ahead_need_not_look_again() -> None:
    client = seen(QueueActivity({OWN: "ephemeral"}, last_read_at=1, deleted_sibling=MIDDLE))
    judged = assess(client, OWN, CandidateQueue(LINE[2:]))
    assert judged is not None and judged.verdict != "wrong", judged
    judged = assess(client, OWN, CandidateQueue([LINE[0], LINE[2]]))
    assert judged is not None and judged.verdict == "wrong", judged


def test_who_waits_for_a_persistent_znode_is_told_so() -> None:
    client = seen(QueueActivity({OWN: "ephemeral"}, last_read_at=1), data_watches={MIDDLE})
    judged = assess(client, OWN, CandidateQueue([LINE[0], Candidate(MIDDLE, 0), LINE[2]]))
    assert judged is not None and judged.verdict == "right" and "until it is deleted" in judged.message
