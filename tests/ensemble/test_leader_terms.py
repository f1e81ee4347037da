"""Test the history of the ensemble's leaders.

A "term" is the period during which one server leads in one epoch. A "gap" is the time without a leader between two
terms. The servers are probed in periodic rounds, so usually only a lower and an upper bound of a gap are known.
"""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zkbridge.ensemble.servers_topic import MAX_LEADER_TERMS, LeaderHistory
from zkbridge.model.observations import Member, MetricSummary, Probe, ServerMetricsReport
from zkbridge.protocol.ensemble import LeaderTerm


def make_probe(server_id: str, at: float, epoch: int = 5, mode: str = "leader") -> Probe:
    return Probe(Member(server_id, f"host-{server_id}", 2181), at, mode, zxid=epoch << 32)  # type: ignore[arg-type]


class ProbeRounds:
    """Feed probe rounds to a `LeaderHistory`, one second apart by default."""

    def __init__(self) -> None:
        self.now = 1_000.0
        self.history = LeaderHistory(0.0)

    def with_leader(
        self, server_id: str, epoch: int, reason: str = "", exited_at: float | None = None, after_ms: float = 1_000
    ) -> ProbeRounds:
        self.now += after_ms
        before = make_probe(self.history.leader, self.now, mode="follower") if self.history.leader else None
        self.history.add_round(make_probe(server_id, self.now, epoch), before, self.now, reason, exited_at)
        return self

    def without_leader(self, reason: str = "", exited_at: float | None = None, after_ms: float = 1_000) -> ProbeRounds:
        self.now += after_ms
        self.history.add_round(None, make_probe(self.history.leader, self.now, mode=""), self.now, reason, exited_at)
        return self

    @property
    def terms(self) -> list[LeaderTerm]:
        return list(self.history.value().values())


def test_initial_leader_has_no_gap() -> None:
    rounds = ProbeRounds().with_leader("2", 5).with_leader("2", 5)
    (term,) = rounds.terms
    assert (term.leader, term.epoch, term.since, term.until) == ("2", 5, 2_000, None)
    assert term.first_observed and term.gap_low is None and term.gap_high is None


def test_gap_bounds_for_an_election_that_spans_several_rounds() -> None:
    rounds = (
        ProbeRounds()
        .with_leader("2", 5)
        .with_leader("2", 5)
        .without_leader("connection refused")
        .without_leader("connection refused")
        .with_leader("3", 6)
    )
    old, new = rounds.terms
    assert (old.until, old.reason) == (4_000, "connection refused")
    assert (new.leader, new.epoch, new.since, new.first_observed, new.exact) == ("3", 6, 6_000, False, False)
    # The leader was lost between 3,000 and 4,000 ms, and its successor was elected between 5,000 and 6,000 ms.
    assert (new.gap_low, new.gap_high) == (1_000, 3_000)


def test_gap_bounds_for_an_election_between_two_rounds() -> None:
    _, new = ProbeRounds().with_leader("2", 5).with_leader("3", 6).terms
    assert (new.gap_low, new.gap_high) == (0, 1_000)


def test_reelection_starts_a_new_term() -> None:
    old, new = ProbeRounds().with_leader("2", 5).with_leader("2", 6).terms
    assert (old.reason, new.leader, new.epoch) == ("it was reelected", "2", 6)


def test_term_continues_when_the_server_id_becomes_known() -> None:
    rounds = ProbeRounds()
    rounds.history.add_round(Probe(Member("h:2182", "h", 2182), 2_000.0, "leader", zxid=5 << 32), None, 2_000.0)
    rounds.history.add_round(Probe(Member("2", "h", 2182), 3_000.0, "leader", zxid=5 << 32), None, 3_000.0)
    (term,) = rounds.terms
    assert (term.leader, term.until, term.since) == ("2", None, 2_000)


def test_term_continues_after_one_missed_probe() -> None:
    rounds = ProbeRounds().with_leader("2", 5).without_leader("no response within 1 s")
    assert rounds.terms[0].until == 3_000
    rounds.with_leader("2", 5)
    (term,) = rounds.terms
    assert (term.until, term.reason) == (None, "")


def test_gap_is_measured_from_the_exit_of_the_leader_process() -> None:
    rounds = (
        ProbeRounds()
        .with_leader("2", 5)
        .without_leader("its process was killed", exited_at=2_100.0)
        .with_leader("3", 6)
    )
    old, new = rounds.terms
    assert old.reason == "its process was killed"
    assert (new.gap_low, new.gap_high) == (3_000 - 2_100, 4_000 - 2_100)


def test_exit_of_an_earlier_process_is_ignored() -> None:
    rounds = ProbeRounds().with_leader("2", 5, after_ms=60_000).without_leader("", exited_at=500.0).with_leader("3", 6)
    assert rounds.terms[1].gap_high == 2_000


def make_report(
    server_id: str,
    at: float,
    leading_since: float | None,
    elections: MetricSummary,
    outages: MetricSummary | None = None,
) -> ServerMetricsReport:
    return ServerMetricsReport(server_id, at, "mntr", leading_since=leading_since, elections=elections, outages=outages)


def test_leader_metrics_provide_the_exact_start_of_the_term() -> None:
    rounds = ProbeRounds().with_leader("2", 5)
    rounds.history.add_details(make_report("3", rounds.now, None, MetricSummary(2, 700.0), MetricSummary(1, 500.0)))
    rounds.without_leader("its process was killed", exited_at=2_100.0).with_leader("3", 6)
    rounds.history.add_details(
        make_report("3", rounds.now + 200, 3_450.0, MetricSummary(3, 960.0), MetricSummary(2, 1_100.0))
    )
    new = rounds.terms[1]
    assert (new.exact, new.since, new.election, new.outage) == (True, 3_450, 260, 600)
    assert (new.gap_low, new.gap_high) == (1_350, 1_350)


@pytest.mark.parametrize(
    ("before", "after", "election"),
    [
        (None, MetricSummary(1, 250.0), 250),
        (None, MetricSummary(4, 900.0), None),
        (MetricSummary(1, 200.0), MetricSummary(3, 700.0), None),
        (MetricSummary(7, 900.0), MetricSummary(1, 310.0), 310),
        (MetricSummary(2, 500.0), MetricSummary(2, 500.0), None),
    ],
)
def test_election_time_is_derived_from_cumulative_metrics(
    before: MetricSummary | None, after: MetricSummary, election: float | None
) -> None:
    rounds = ProbeRounds().with_leader("2", 5)
    if before is not None:
        rounds.history.add_details(make_report("3", rounds.now, None, before))
    rounds.with_leader("3", 6)
    rounds.history.add_details(make_report("3", rounds.now, None, after))
    assert rounds.terms[1].election == election


def test_implausible_leader_uptime_is_ignored() -> None:
    rounds = ProbeRounds().with_leader("2", 5).without_leader().with_leader("3", 6)
    rounds.history.add_details(make_report("3", rounds.now, rounds.now - 60_000, MetricSummary(1, 1.0)))
    assert not rounds.terms[1].exact and rounds.terms[1].since == rounds.now


ROUNDS = st.lists(st.tuples(st.sampled_from(["", "1", "2", "3"]), st.booleans(), st.integers(50, 5_000)), max_size=120)


@given(ROUNDS)
def test_arbitrary_rounds_yield_consistent_and_bounded_terms(history: list[tuple[str, bool, int]]) -> None:
    rounds = ProbeRounds()
    epoch = 1
    leader = ""
    for server_id, is_reelected, after_ms in history:
        if not server_id:
            rounds.without_leader("no response", after_ms=after_ms)
        else:
            epoch += bool(leader) and (is_reelected or server_id != leader)
            leader = server_id
            rounds.with_leader(server_id, epoch, after_ms=after_ms)
    terms = rounds.terms
    assert len(terms) <= MAX_LEADER_TERMS
    assert [term.epoch for term in terms] == sorted({term.epoch for term in terms}), (
        "the epochs must be strictly increasing"
    )
    for term, following in zip(terms, terms[1:], strict=False):
        assert term.until is not None and term.since <= term.until <= following.since
        assert following.gap_low is not None and following.gap_high is not None
        assert 0 <= following.gap_low <= following.gap_high <= following.since - term.since
