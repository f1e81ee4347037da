"""The ``servers`` topic: detailed server metrics, an explanation of the quorum, and the history of leader elections."""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping

import msgspec

from zkbridge.ensemble.state import EnsembleState
from zkbridge.model.observations import MetricSummary, Probe, ServerMetricsReport, format_hex
from zkbridge.model.quorum import summarize_quorum
from zkbridge.protocol.base import Ms
from zkbridge.protocol.ensemble import (
    SERVING_ROLES,
    LeaderTerm,
    MissingMetrics,
    ServerConfiguration,
    ServerDetail,
    Servers,
)
from zkbridge.storage.records import Record

MAX_LEADER_TERMS = 50

# Polling yields a time range for the start and the end of each leader's term. An exact time from another source is
# accepted only if it falls within that range, give or take this tolerance.
CLOCK_TOLERANCE_MS = 2_000.0

MAX_DETAILS_AGE_MS = 20_000

# A server's start time is derived from its uptime, so it varies between replies.
START_TIME_JITTER_MS = 1_500

_ROLES_WITH_DETAILS = frozenset({*SERVING_ROLES, "read-only", "unknown"})


class _TermRecord(msgspec.Struct):
    number: int
    epoch: int
    leader: str
    address: tuple[str, int]  # Identifies the leader while the server IDs are still unknown.
    start_bounds: tuple[Ms, Ms]  # The earliest and latest time at which the term could have started.
    last_seen_at: Ms
    loss_bounds: tuple[Ms, Ms] | None = None  # The range in which the previous term ended, if it was observed.
    is_start_exact: bool = False
    until: Ms | None = None
    process_ended_at: Ms | None = None  # When the leader's process exited, if the lab recorded the exit.
    end_reason: str = ""
    election_ms: float | None = None
    outage_ms: float | None = None
    is_measured: bool = False  # Whether the leader's election metrics have been read.


class LeaderHistory:
    """Record leader terms and the duration of the elections between them.

    `EnsembleState` determines the leader. Polling shows only that the leader changed at some point between two polling
    rounds, so this class keeps a lower and an upper bound for the start and the end of each term. The end is exact if
    the lab recorded the exit of the leader's process. The start is exact if the new leader reports its uptime.
    Election durations come from the servers' own metrics.
    """

    def __init__(self, now: Ms) -> None:
        self.observed_since = now
        self._terms: deque[_TermRecord] = deque(maxlen=MAX_LEADER_TERMS)
        self._term_count = 0
        self._first_seen_at: Ms = 0
        # The terms that were recorded before Zooscope last started, keyed by term number.
        self._restored: dict[int, LeaderTerm] = {}
        self._last_round_at = now
        # Maps each server ID to its latest cumulative metrics, as (elections, outages).
        self._election_metrics: dict[str, tuple[MetricSummary | None, MetricSummary | None]] = {}

    @property
    def leader(self) -> str:
        """The ID of the current or most recent leader."""
        return self._terms[-1].leader if self._terms else ""

    def add_round(
        self,
        leader: Probe | None,
        previous_leader: Probe | None,
        now: Ms,
        end_reason: str = "",
        process_ended_at: Ms | None = None,
        inferred_epoch: int | None = None,
    ) -> None:
        """Update the terms with the results of one polling round.

        Args:
            leader: This round's result for the current leader, or None if there is no leader.
            previous_leader: This round's result for the server that was the most recent leader before this round.
            now: The time of the round.
            end_reason: Why the previous leader no longer leads.
            process_ended_at: When the previous leader's process exited, if that is known.
            inferred_epoch: The epoch to use if the leader reports no zxid.
        """
        last = self._terms[-1] if self._terms else None
        epoch = last.epoch if last is not None else 0
        if leader is not None and leader.zxid is not None and leader.mode != "looking":
            epoch = leader.zxid >> 32
        elif leader is not None and inferred_epoch is not None:
            epoch = inferred_epoch
            if last is not None and last.until is None and _is_same_leader(last, leader):
                # Correct the epoch, because followers report a new epoch only once it contains a transaction.
                last.epoch = epoch
        if leader is None:
            if last is not None and last.until is None:
                last.until = previous_leader.at if previous_leader is not None else now
            if last is not None:
                self._record_end(last, end_reason, process_ended_at)
        elif last is not None and last.epoch == epoch and _is_same_leader(last, leader):
            # The epoch is unchanged, so the term continues even if the leader was unreachable for a while.
            last.leader = leader.member.id
            last.last_seen_at = leader.at
            last.until = None
            last.end_reason = ""
            last.process_ended_at = None
        else:
            self._start_term(leader, epoch, last, end_reason, process_ended_at)
        self._last_round_at = leader.at if leader is not None else now

    def _start_term(
        self, leader: Probe, epoch: int, last: _TermRecord | None, end_reason: str, process_ended_at: Ms | None
    ) -> None:
        loss_bounds = None
        if last is None:
            self._first_seen_at = leader.at
            start_bounds = (0.0, leader.at)
        else:
            if last.until is None:
                last.until = leader.at
            if not end_reason and last.leader == leader.member.id:
                end_reason = "it was reelected"
            self._record_end(last, end_reason, process_ended_at)
            if last.process_ended_at is not None:
                loss_bounds = (last.process_ended_at, last.process_ended_at)
            else:
                loss_bounds = (last.last_seen_at, last.until)
            start_bounds = (min(self._last_round_at, leader.at), leader.at)
        self._term_count += 1
        address = (leader.member.host, leader.member.port)
        self._terms.append(
            _TermRecord(self._term_count, epoch, leader.member.id, address, start_bounds, leader.at, loss_bounds)
        )

    def _record_end(self, term: _TermRecord, end_reason: str, process_ended_at: Ms | None) -> None:
        term.end_reason = end_reason or term.end_reason
        if (
            process_ended_at is not None
            and term.until is not None
            and term.last_seen_at - CLOCK_TOLERANCE_MS <= process_ended_at <= term.until
        ):
            term.process_ended_at = process_ended_at

    def add_details(self, details: ServerMetricsReport) -> None:
        """Refine the current term with the uptime and election metrics that its leader reports."""
        term = self._terms[-1] if self._terms else None
        previous_elections, previous_outages = self._election_metrics.get(details.server, (None, None))
        is_leader = term is not None and term.leader == details.server and term.until is None
        if term is not None and is_leader and details.at >= term.start_bounds[1]:
            self._refine_start(term, details.leading_since)
            if not term.is_measured and details.elections is not None:
                term.is_measured = True
                if term.loss_bounds is not None:
                    term.election_ms = _last_duration_ms(previous_elections, details.elections)
                    term.outage_ms = _last_duration_ms(previous_outages, details.outages)
        self._election_metrics[details.server] = (details.elections, details.outages)

    def _refine_start(self, term: _TermRecord, leading_since: Ms | None) -> None:
        if leading_since is None or term.is_start_exact:
            return
        low, high = term.start_bounds
        if low - CLOCK_TOLERANCE_MS <= leading_since <= high + CLOCK_TOLERANCE_MS:
            term.start_bounds = (leading_since, leading_since)
            term.is_start_exact = True

    def restore(self, terms: Mapping[str, LeaderTerm], ended_at: Ms) -> None:
        """Add the terms that were recorded before Zooscope last started.

        A term that was still in progress when Zooscope stopped is treated as ending at ``ended_at``.
        """
        for key in sorted(terms, key=int):
            term = terms[key]
            if term.until is None:
                term = msgspec.structs.replace(term, until=max(term.since, ended_at), last_observed=True)
            self._restored[int(key)] = term
            self.observed_since = min(self.observed_since, term.since)

    def list_records(self) -> dict[str, Record[LeaderTerm]]:
        return {key: Record(term.until, term) for key, term in self.value().items()}

    def value(self) -> dict[str, LeaderTerm]:
        terms = dict(self._restored)
        last_restored = max(self._restored, default=0)
        for record in self._terms:
            term = _to_leader_term(record)
            if self._restored and term.first_observed:
                # The term may have started while Zooscope was not running. Show only the part that was observed.
                term = msgspec.structs.replace(term, since=self._first_seen_at, exact=False)
            terms[last_restored + record.number] = term
        return {str(number): terms[number] for number in list(terms)[-MAX_LEADER_TERMS:]}


def _is_same_leader(term: _TermRecord, leader: Probe) -> bool:
    """Return whether ``leader`` is the server that leads ``term``, assuming that both have the same epoch.

    A server has a provisional ID until Zooscope has read the ensemble's configuration. At that point, both its ID and
    its address can change.
    """
    is_same = term.leader == leader.member.id or term.address == (leader.member.host, leader.member.port)
    return is_same or (leader.member.has_final_id and not term.leader.isdigit())


def _last_duration_ms(before: MetricSummary | None, after: MetricSummary | None) -> float | None:
    """Return the duration of the event that occurred between two readings of a cumulative metric.

    Return None unless exactly one event occurred.
    """
    if after is None:
        return None
    if before is None or after.count < before.count:
        # There is no earlier reading, or the server has restarted and reset its metrics.
        before = MetricSummary(0, 0.0)
    return max(0.0, after.total_ms - before.total_ms) if after.count == before.count + 1 else None


def _to_leader_term(term: _TermRecord) -> LeaderTerm:
    # The shortest and the longest time that the ensemble could have been without a leader before this term.
    min_gap_ms = None
    max_gap_ms = None
    earliest_start, latest_start = term.start_bounds
    if term.loss_bounds is not None:
        earliest_loss, latest_loss = term.loss_bounds
        min_gap_ms = max(0.0, earliest_start - latest_loss)
        max_gap_ms = max(min_gap_ms, latest_start - earliest_loss)
    return LeaderTerm(
        term.epoch,
        term.leader,
        latest_start,
        term.is_start_exact,
        term.loss_bounds is None,
        term.until,
        term.end_reason,
        min_gap_ms,
        max_gap_ms,
        term.election_ms,
        term.outage_ms,
    )


class ServerDetails:
    """The latest metrics of each server, and the leader history."""

    def __init__(self, ensemble_state: EnsembleState, now: Ms) -> None:
        self._ensemble_state = ensemble_state
        self._details: dict[str, ServerMetricsReport] = {}
        self.leader_history = LeaderHistory(now)

    def add_details(self, details: ServerMetricsReport) -> None:
        previous = self._details.get(details.server)
        if (
            previous is not None
            and previous.serving_since is not None
            and details.serving_since is not None
            and abs(previous.serving_since - details.serving_since) < START_TIME_JITTER_MS
        ):
            details = msgspec.structs.replace(details, serving_since=previous.serving_since)
        self._details[details.server] = details
        self._ensemble_state.latencies.add_details(details)
        self.leader_history.add_details(details)

    def on_round(self, now: Ms) -> None:
        """Update the leader history after `EnsembleState` has processed a polling round."""
        probes = {probe.member.id: probe for probe in self._ensemble_state.probes}
        self._details = {server_id: details for server_id, details in self._details.items() if server_id in probes}
        last_leader = self.leader_history.leader
        last_leader_probe = probes.get(last_leader)
        process_ended_at = self._ensemble_state.process_ended_at(last_leader)
        self.leader_history.add_round(
            probes.get(self._ensemble_state.leader),
            last_leader_probe,
            now,
            self._ensemble_state.leader_loss_reason(last_leader, now),
            process_ended_at,
            self._ensemble_state.epoch(),
        )

    def value(self, now: Ms) -> Servers:
        ensemble_state = self._ensemble_state
        quorum = ensemble_state.quorum()
        observers = [probe.member.id for probe in ensemble_state.probes if not probe.member.voter]
        return Servers(
            {
                probe.member.id: self._detail(probe.member.id, probe.latency_min, probe.latency_max, now)
                for probe in ensemble_state.probes
                if ensemble_state.role(probe.member.id) in _ROLES_WITH_DETAILS
            },
            summarize_quorum(
                ensemble_state.rule,
                quorum,
                ensemble_state.up(),
                ensemble_state.serving(),
                observers,
                bool(ensemble_state.foreign_addresses),
            ),
            self.leader_history.value(),
            self.leader_history.observed_since,
            ensemble_state.quorum_lost_at,
            configurations={
                server_id: ServerConfiguration(settings.configuration, settings.at, list(settings.missing))
                for server_id, details in self._details.items()
                if (settings := details.settings) is not None
            },
        )

    def _detail(self, server_id: str, latency_min: float | None, latency_max: float | None, now: Ms) -> ServerDetail:
        details = self._details.get(server_id)
        if details is None or now - details.at > MAX_DETAILS_AGE_MS:
            return ServerDetail(latency_min, latency_max)
        return ServerDetail(
            latency_min,
            latency_max,
            details.source,
            details.watches,
            details.ephemerals,
            details.data_size,
            details.serving_since,
            details.open_files,
            details.max_files,
            details.followers,
            details.observers,
            format_hex(details.snapshot_zxid) if details.snapshot_zxid is not None else "",
            details.snapshot_at,
            [MissingMetrics(missing.source, missing.reason, missing.setting) for missing in details.missing_metrics],
        )
