"""Topic ``servers``: what servers report besides ``srvr``, the quorum in words, and who has led. Pure."""

from __future__ import annotations

from collections import deque

import msgspec

from zkbridge.ensemble.state import EnsembleState
from zkbridge.model.observations import MetricSummary, Probe, ServerMetricsReport, format_hex
from zkbridge.model.quorum import summarize_quorum
from zkbridge.protocol.base import Ms
from zkbridge.protocol.ensemble import SERVING_ROLES, LeaderTerm, MissingMetrics, ServerDetail, Servers

MOST = 50

_CLOSE = 2_000.0
"""ms by which what a leader says of its beginning may differ from what was seen, before it is not believed."""


class _Leadership(msgspec.Struct):
    number: int
    epoch: int
    leader: str
    place: tuple[str, int]
    """Its host and port: before the configuration is known it has no other name."""
    begun: tuple[Ms, Ms]
    """Bounds of its beginning."""
    seen: Ms
    """When it was last seen to lead."""
    lost: tuple[Ms, Ms] | None = None
    """Bounds of the loss before it; None where nothing was seen before it."""
    exact: bool = False
    until: Ms | None = None
    ended: Ms | None = None
    """The end of its process, where that ended it and a record tells."""
    why: str = ""
    election: float | None = None
    outage: float | None = None
    measured: bool = False


class LeaderHistory:
    """Measures when servers led the ensemble, and how long elections took.

    `EnsembleState` decides who leads, and why another server no longer does. The log of events has one moment for each
    change, and that is too little here: servers are asked in rounds, so a leader was lost between the last round in
    which it led and the next one. This class keeps both bounds. They become exact if the lab's records have the end of
    the process, or if the new leader says since when it leads. Servers measure themselves how long an election took.
    """

    def __init__(self, now: Ms) -> None:
        self.began = now
        self._reigns: deque[_Leadership] = deque(maxlen=MOST)
        self._count = 0
        self._round = now
        self._tallies: dict[str, tuple[MetricSummary | None, MetricSummary | None]] = {}

    @property
    def leader(self) -> str:
        """The server that leads, or led last."""
        return self._reigns[-1].leader if self._reigns else ""

    def take(
        self,
        leader: Probe | None,
        before: Probe | None,
        now: Ms,
        why: str = "",
        ended: Ms | None = None,
        inferred_epoch: int | None = None,
    ) -> None:
        """The answers of one round. ``leader``: the answer of the server that leads. ``before``: the current answer of
        the server that led last, with ``why`` it no longer leads and when its process ``ended``, if that is known.
        ``inferred_epoch`` applies if the leader reports no zxid."""
        last = self._reigns[-1] if self._reigns else None
        epoch = last.epoch if last is not None else 0
        if leader is not None and leader.zxid is not None and leader.mode != "looking":
            epoch = leader.zxid >> 32
        elif leader is not None and inferred_epoch is not None:
            epoch = inferred_epoch
            if last is not None and last.until is None and _same(last, leader):
                # Followers reveal the epoch only after its first transaction.
                last.epoch = epoch
        if leader is None:
            if last is not None and last.until is None:
                last.until = before.at if before is not None else now
            if last is not None:
                self._explain(last, why, ended)
        elif last is not None and last.epoch == epoch and _same(last, leader):
            # One that was not heard for a while leads still: its epoch is the same.
            last.leader = leader.member.id
            last.seen, last.until, last.why, last.ended = leader.at, None, "", None
        else:
            self._begin(leader, epoch, last, why, ended)
        self._round = leader.at if leader is not None else now

    def _begin(self, leader: Probe, epoch: int, last: _Leadership | None, why: str, ended: Ms | None) -> None:
        lost = None
        if last is not None:
            if last.until is None:
                last.until = leader.at
            self._explain(last, why or ("it was reelected" if last.leader == leader.member.id else ""), ended)
            lost = (last.ended, last.ended) if last.ended is not None else (last.seen, last.until)
        self._count += 1
        begun = (min(self._round, leader.at), leader.at) if last is not None else (0.0, leader.at)
        place = (leader.member.host, leader.member.port)
        self._reigns.append(_Leadership(self._count, epoch, leader.member.id, place, begun, leader.at, lost))

    def _explain(self, reign: _Leadership, why: str, ended: Ms | None) -> None:
        reign.why = why or reign.why
        if ended is not None and reign.until is not None and reign.seen - _CLOSE <= ended <= reign.until:
            reign.ended = ended

    def measure(self, details: ServerMetricsReport) -> None:
        """What a server has measured itself."""
        reign = self._reigns[-1] if self._reigns else None
        before = self._tallies.get(details.server)
        leads = reign is not None and reign.leader == details.server and reign.until is None
        if reign is not None and leads and details.at >= reign.begun[1]:
            self._date(reign, details.leading_since)
            if not reign.measured and details.elections is not None:
                reign.measured = True
                if reign.lost is not None:
                    reign.election = _latest(before[0] if before else None, details.elections)
                    reign.outage = _latest(before[1] if before else None, details.outages)
        self._tallies[details.server] = (details.elections, details.outages)

    def _date(self, reign: _Leadership, leading: Ms | None) -> None:
        if leading is None or reign.exact:
            return
        low, high = reign.begun
        if low - _CLOSE <= leading <= high + _CLOSE:
            reign.begun, reign.exact = (leading, leading), True

    def value(self) -> dict[str, LeaderTerm]:
        return {str(reign.number): _told(reign) for reign in self._reigns}


def _same(reign: _Leadership, leader: Probe) -> bool:
    """Of one epoch. Until the configuration was read servers have other names, and maybe other addresses."""
    same = reign.leader == leader.member.id or reign.place == (leader.member.host, leader.member.port)
    return same or (leader.member.has_final_id and not reign.leader.isdigit())


def _latest(before: MetricSummary | None, after: MetricSummary | None) -> float | None:
    """The last of the things that were measured, where it can be told from those before it."""
    if after is None:
        return None
    if before is None or after.count < before.count:
        # The process is new.
        before = MetricSummary(0, 0.0)
    return max(0.0, after.total_ms - before.total_ms) if after.count == before.count + 1 else None


def _told(reign: _Leadership) -> LeaderTerm:
    low = high = None
    if reign.lost is not None:
        low = max(0.0, reign.begun[0] - reign.lost[1])
        high = max(low, reign.begun[1] - reign.lost[0])
    return LeaderTerm(
        reign.epoch,
        reign.leader,
        reign.begun[1],
        reign.exact,
        reign.lost is None,
        reign.until,
        reign.why,
        low,
        high,
        reign.election,
        reign.outage,
    )


STALE = 20_000
"""ms after which a server's report no longer counts."""

_JITTER = 1_500
"""ms by which two answers may differ on when it began to serve, and mean the same."""

_TOLD = frozenset({*SERVING_ROLES, "read-only", "unknown"})


class ServerDetails:
    """The last report of each server, and the history of leaders."""

    def __init__(self, ensemble_state: EnsembleState, now: Ms) -> None:
        self._ensemble_state = ensemble_state
        self._details: dict[str, ServerMetricsReport] = {}
        self.reigns = LeaderHistory(now)

    def take(self, details: ServerMetricsReport) -> None:
        known = self._details.get(details.server)
        before, now = known.serving_since if known is not None else None, details.serving_since
        if before is not None and now is not None and abs(before - now) < _JITTER:
            details = msgspec.structs.replace(details, serving_since=before)
        self._details[details.server] = details
        self._ensemble_state.paces.take(details)
        self.reigns.measure(details)

    def on_round(self, now: Ms) -> None:
        """The ensemble's state took in a round of probes."""
        probes = {probe.member.id: probe for probe in self._ensemble_state.probes}
        self._details = {ident: told for ident, told in self._details.items() if ident in probes}
        last = self.reigns.leader
        before = probes.get(last)
        ended = self._ensemble_state.ended(last)
        self.reigns.take(
            probes.get(self._ensemble_state.leader),
            before,
            now,
            self._ensemble_state.why_not(last, now),
            ended,
            self._ensemble_state.epoch(),
        )

    def value(self, now: Ms) -> Servers:
        ensemble_state, quorum = self._ensemble_state, self._ensemble_state.quorum()
        observers = [probe.member.id for probe in ensemble_state.probes if not probe.member.voter]
        return Servers(
            {
                probe.member.id: self._detail(probe.member.id, probe.latency_min, probe.latency_max, now)
                for probe in ensemble_state.probes
                if ensemble_state.role(probe.member.id) in _TOLD
            },
            summarize_quorum(
                ensemble_state.rule,
                quorum,
                ensemble_state.up(),
                ensemble_state.serving(),
                observers,
                bool(ensemble_state.foreign),
            ),
            self.reigns.value(),
            self.reigns.began,
            ensemble_state.quorum_lost,
        )

    def _detail(self, ident: str, least: float | None, most: float | None, now: Ms) -> ServerDetail:
        told = self._details.get(ident)
        if told is None or now - told.at > STALE:
            return ServerDetail(least, most)
        return ServerDetail(
            least,
            most,
            told.source,
            told.watches,
            told.ephemerals,
            told.data_size,
            told.serving_since,
            told.open_files,
            told.max_files,
            told.followers,
            told.observers,
            format_hex(told.snapshot_zxid) if told.snapshot_zxid is not None else "",
            told.snapshot_at,
            [MissingMetrics(lack.source, lack.reason, lack.setting) for lack in told.missing_metrics],
        )
