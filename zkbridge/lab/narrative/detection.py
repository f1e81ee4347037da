"""Determine whether an application's leader crashed or gave up its leadership voluntarily.

After a crash, nothing changes in ZooKeeper until the session expires. The failover therefore takes longer than the
changes in the tree suggest.

There are three kinds of evidence: the transaction stream, the servers' connection lists, and any ephemeral znodes that
the former leader still owns. Evidence can arrive before or after the leadership change appears in the tree.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass

from zkbridge.model.observations import Probe, format_hex, parse_hex
from zkbridge.model.transactions import Transaction, TransactionGap
from zkbridge.protocol.base import Hex, Ms, Path
from zkbridge.protocol.groups import LossReason

# All reports of one transaction arrive within this time, even if they come from different sources.
CORRELATION_WINDOW_MS = 1_500
# A server's connection list can show the end of a session this much later than the tree does.
MAX_EVIDENCE_DELAY_MS = 10_000
MAX_PENDING_LOSSES = 1_000
MAX_TRACKED_SESSIONS = 20_000


@dataclass
class LeadershipLoss:
    """The end of a session's leadership. ``reason`` is updated as evidence arrives."""

    session: Hex
    at: Ms
    # The longest that a crash could have gone unnoticed. None if the timeout is unknown, or if the session's timer was
    # restarted recently.
    session_timeout_ms: int | None
    reason: LossReason = "unknown"


class LossTracker:
    """Collect evidence about the sessions of leaders.

    Args:
        get_ephemerals: Returns the ephemerals that a session owns now.
    """

    def __init__(self, get_ephemerals: Callable[[Hex], Collection[Path]]) -> None:
        self._get_ephemerals = get_ephemerals
        self._timeouts_ms: dict[int, int] = {}
        self._earliest_expiries: dict[int, Ms] = {}
        self._closures: dict[int, LossReason] = {}
        self._pending: deque[LeadershipLoss] = deque(maxlen=MAX_PENDING_LOSSES)
        self._timers_reset_at: Ms = 0
        self._has_changed = False

    def record_loss(self, session: Hex, at: Ms) -> LeadershipLoss:
        session_id = parse_hex(session)
        timeout_ms = self._timeouts_ms.get(session_id)
        if timeout_ms is not None and at - self._timers_reset_at < timeout_ms + MAX_EVIDENCE_DELAY_MS:
            timeout_ms = None  # The session's timer was restarted, so detection may have taken longer than the timeout.
        loss = LeadershipLoss(session, at, timeout_ms)
        if session_id in self._closures:
            loss.reason = self._closures[session_id]
        elif at < self._earliest_expiries.get(session_id, 0) - CORRELATION_WINDOW_MS:
            loss.reason = "released"  # The session was active too recently to have expired.
        else:
            self._pending.append(loss)
        return loss

    def record_timer_reset(self, at: Ms) -> None:
        """Record that every session's timer was restarted, which happens when the ensemble elects a new leader."""
        self._timers_reset_at = at

    def record_closure(self, session: Hex, reason: LossReason) -> None:
        """Record that a session has ended.

        If this is called several times for one session, the first reason is kept. The first call usually comes from
        the transaction stream, which is the most accurate source.
        """
        self._closures.setdefault(parse_hex(session), reason)
        _evict_oldest(self._closures)
        for loss in self._pending:
            if loss.session == session and loss.reason == "unknown":
                self._resolve(loss, reason)

    def add_transactions(self, transactions: Iterable[Transaction | TransactionGap]) -> None:
        for transaction in transactions:
            if isinstance(transaction, TransactionGap):
                continue
            if transaction.opened_timeout_ms:
                self._timeouts_ms[transaction.session] = transaction.opened_timeout_ms
                _evict_oldest(self._timeouts_ms)
            elif transaction.closes_session:
                self.record_closure(format_hex(transaction.session), "expired" if transaction.is_expiry else "released")

    def add_probes(self, probes: Iterable[Probe], leader_sessions: Iterable[Hex]) -> None:
        """Record the timeouts of current leaders, and detect former leaders that are still connected."""
        leaders = {parse_hex(session) for session in leader_sessions}
        self._earliest_expiries = {key: at for key, at in self._earliest_expiries.items() if key in leaders}
        losses = {parse_hex(loss.session): loss for loss in self._pending if loss.reason == "unknown"}
        for probe in probes:
            for connection in probe.sessions or ():
                if connection.session in leaders and connection.timeout_ms:
                    self._timeouts_ms.pop(connection.session, None)
                    self._timeouts_ms[connection.session] = connection.timeout_ms
                    _evict_oldest(self._timeouts_ms)
                    if connection.last_seen is not None:
                        self._earliest_expiries[connection.session] = connection.last_seen + connection.timeout_ms
                loss = losses.get(connection.session)
                if loss is not None and probe.at - loss.at > CORRELATION_WINDOW_MS:
                    self._resolve(loss, "released")

    def update(self, now: Ms) -> bool:
        """Update the leadership losses that are still waiting for evidence.

        If a former leader's session still owns ephemeral znodes, the leader stepped down voluntarily. A loss that is
        older than `MAX_EVIDENCE_DELAY_MS` is no longer tracked.

        Returns:
            Whether the reason of any loss has changed since the last call.
        """
        for loss in self._pending:
            is_past_correlation_window = now - loss.at > CORRELATION_WINDOW_MS
            if loss.reason == "unknown" and is_past_correlation_window and self._get_ephemerals(loss.session):
                self._resolve(loss, "released")
        while self._pending and now - self._pending[0].at > MAX_EVIDENCE_DELAY_MS:
            self._pending.popleft()
        has_changed = self._has_changed
        self._has_changed = False
        return has_changed

    def _resolve(self, loss: LeadershipLoss, reason: LossReason) -> None:
        loss.reason = reason
        self._has_changed = True


def _evict_oldest(by_session: dict[int, int] | dict[int, LossReason]) -> None:
    if len(by_session) > MAX_TRACKED_SESSIONS:
        del by_session[next(iter(by_session))]
