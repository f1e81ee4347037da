"""The quorum in words."""

from __future__ import annotations

import pytest
from hypothesis import given

from tests.model.test_quorum import ensembles, is_quorum
from zkbridge.model.observations import Member
from zkbridge.model.quorum import QuorumRule, compute_quorum, summarize_quorum
from zkbridge.protocol.ensemble import QuorumSummary


def told(members: list[Member], up: str, *, led: bool = True, serving: str | None = None) -> QuorumSummary:
    rule, serves = QuorumRule.from_members(members), up if serving is None else serving
    observers = [member.id for member in members if not member.voter]
    return summarize_quorum(rule, compute_quorum(rule, up, led, serves), up, serves, observers)


def plain(size: int, observers: int = 0) -> list[Member]:
    return [Member(str(n), "h", n, voter=n <= size) for n in range(1, size + observers + 1)]


@pytest.mark.parametrize(
    ("size", "up", "headline", "sentence"),
    [
        (5, "123", "3 of 5 up: can lose none", "If one more server fails, the quorum is lost"),
        (5, "12345", "5 of 5 up: can lose 2", "The quorum survives the failure of any 2 servers."),
        (5, "1234", "4 of 5 up: can lose 1", "survives the failure of any one server"),
        (5, "12", "2 of 5 up: no quorum", "1 more server must come up"),
        (5, "", "0 of 5 up: no quorum", "3 more servers must come up"),
        (3, "123", "3 of 3 up: can lose 1", "A quorum is 2 of 3: more than half of the voters."),
        (4, "1234", "4 of 4 up: can lose 1", "4 voters tolerate no more failures than 3."),
        (1, "1", "1 of 1 up: can lose none", "This is a single server, with no fault tolerance."),
        (0, "", "No servers are known", ""),
    ],
)
def test_of_a_majority(size: int, up: str, headline: str, sentence: str) -> None:
    found = told(plain(size), up)
    assert found.headline == headline
    assert sentence in " ".join(found.sentences)


def test_who_does_not_count_is_said() -> None:
    found = told(plain(3, observers=2), "123", serving="12")
    assert "Servers 4 and 5 are observers and have no vote." in found.sentences
    assert "Server 3 is up but not serving." in found.sentences
    assert found.headline == "3 of 3 up: can lose none"
    assert [group.weights for group in found.groups] == [{"1": 1, "2": 1, "3": 1}]


def test_enough_without_a_leader() -> None:
    found = told(plain(3), "123", led=False, serving="")
    assert found.headline == "3 of 3 up: no quorum"
    assert "Enough servers are up, but there is no leader. Writes fail until one is elected." in found.sentences


def grouped(*groups: str, **weights: int) -> list[Member]:
    return [
        Member(ident, "h", 1, group=str(number), weight=weights.get(f"s{ident}", 1))
        for number, group in enumerate(groups, 1)
        for ident in group
    ]


def test_of_groups() -> None:
    found = told(grouped("123", "456", "789"), "123456789")
    assert found.headline == "9 of 9 up: can lose 3"
    assert found.sentences == [
        "A quorum is 2 of 3 groups. A group counts if it has more than half of its weight.",
        "The quorum survives the failure of any 3 servers.",
        "If servers 1, 2, 4 and 5 fail together, the quorum is lost.",
        "In the best case, the quorum survives 5 failures.",
    ]
    assert found.required == 2
    assert [(group.name, group.required, group.up_weight) for group in found.groups] == [
        ("1", 2, 3),
        ("2", 2, 3),
        ("3", 2, 3),
    ]


def test_a_group_that_lacks_weight_is_named() -> None:
    found = told(grouped("123", "456", "789"), "1234")
    assert found.headline == "4 of 9 up: no quorum"
    lacks = "group 2 has weight 1 but needs 2 and group 3 has weight 0 but needs 2"
    assert f"Writes fail: {lacks}." in found.sentences


def test_a_heavy_server_is_named() -> None:
    found = told(grouped("123", s1=5, s3=0), "123")
    assert found.headline == "3 of 3 up: can lose none"
    assert found.sentences[0] == "A quorum is 4 of 6 votes: more than half of the weight."
    assert "The quorum depends on server 1 and is lost if it fails." in found.sentences
    assert "Server 3 has weight 0." in found.sentences
    assert found.worst == ["1"]


@given(ensembles())
def test_words_agree_with_the_rule(everyone: tuple[Member, ...]) -> None:
    voters = [member.id for member in everyone if member.voter]
    found = told(list(everyone), "".join(voters))
    assert ("no quorum" in found.headline or not voters) == (not is_quorum(everyone, frozenset(voters)))
    assert all(sentence.endswith(".") and not sentence[0].islower() for sentence in found.sentences)
    if found.worst:
        assert not is_quorum(everyone, frozenset(voters) - set(found.worst))
