"""Topic ``status``: how far people can trust a page, from the session and the quorum. Pure."""

from __future__ import annotations

from collections.abc import Sequence

from zkbridge.model.observations import MirrorOverhead, SessionStatus, format_hex
from zkbridge.model.text import format_list
from zkbridge.protocol.base import Ms, Problem
from zkbridge.protocol.ensemble import Quorum
from zkbridge.protocol.status import SEPARATE_INSTALLATIONS_HINT, Overhead, Status
from zkbridge.zookeeper.diagnosis import PRECISE_CODES

_WINDOW = 60


class Rates:
    """The number of changes in each of the last 60 full seconds."""

    def __init__(self) -> None:
        self._counts: dict[int, int] = {}

    def add(self, count: int, now: Ms) -> None:
        second = int(now // 1000)
        self._counts[second] = self._counts.get(second, 0) + count
        for old in [known for known in self._counts if known < second - _WINDOW]:
            del self._counts[old]

    def count(self, now: Ms) -> int:
        """The changes in the last full second."""
        return self._counts.get(int(now // 1000) - 1, 0)

    def last(self, now: Ms) -> list[int]:
        """The changes in each of the last 60 full seconds, oldest first; empty if there were none."""
        second = int(now // 1000)
        counts = [self._counts.get(known, 0) for known in range(second - _WINDOW, second)]
        return counts if any(counts) else []


def value(
    facts: SessionStatus,
    quorum: Quorum | None,
    quorum_lost: Ms | None,
    cluster: str,
    lab: bool,
    znodes: int,
    rates: Rates,
    cost: Overhead | None,
    now: Ms,
) -> Status:
    """``quorum``, and since when it is lost, come from the probes. They are None until a server was asked."""
    # Before the first connection the session knows better why there is none: a wrong port, no such host. Until it
    # knows, nothing is known.
    claimable = facts.epoch > 0 or (facts.problem is not None and facts.problem.code == "no-quorum")
    lost = (
        facts.state != "read-only"
        and claimable
        and quorum is not None
        and quorum.size > 0
        and not quorum.has_quorum
        and quorum_lost is not None
    )
    problem = facts.problem
    since = facts.since
    if lost and quorum is not None and quorum_lost is not None:
        since = quorum_lost
        text = f"The ensemble has no quorum: it {quorum.message}."
        hint = "It recovers once enough servers are running and have elected a leader."
        if quorum.size == 1:
            text, hint = "The only server is not serving requests.", "Reads and writes fail until it recovers."
        elif quorum.up >= quorum.required:
            text = "Enough servers are up, but there is no leader. Writes fail until one is elected."
        # An expired certificate, for example, also fails the probes, and is the more useful thing to report.
        if problem is None or problem.code not in PRECISE_CODES:
            problem = Problem("no-quorum", text, hint)
    seconds = rates.last(now)
    return Status(
        state="no-quorum" if lost else facts.state,
        since=since,
        cluster=cluster,
        epoch=facts.epoch,
        lab=lab,
        zxid=format_hex(facts.zxid) if facts.zxid else "",
        server=facts.server,
        session=format_hex(facts.session) if facts.session else "",
        timeout=facts.timeout_ms,
        znodes=znodes,
        rate=float(seconds[-1]) if seconds else 0.0,
        rates=seconds,
        read=facts.znodes_read,
        transactions=facts.uses_transaction_stream,
        overhead=cost,
        problem=problem,
    )


def describe_foreign_addresses(addresses: Sequence[str]) -> str:
    verb = "leads" if len(addresses) == 1 else "lead"
    return (
        f"The connect string names separate installations: {format_list(list(addresses))} "
        f"{verb} to servers that do not "
        "share the data shown here. Zooscope does not fail over to them."
    )


def add_foreign_addresses(problem: Problem | None, addresses: Sequence[str]) -> Problem | None:
    """Report separate installations. They also explain why there is no failover, so they extend any other problem."""
    if not addresses:
        return problem
    message = describe_foreign_addresses(addresses)
    if problem is None:
        return Problem("separate-installations", message, SEPARATE_INSTALLATIONS_HINT)
    return Problem(problem.code, f"{problem.message} {message}", problem.hint)


SECOND = 1_000.0


class Meter:
    """What Zooscope costs the ensemble: rates, computed once a second from counts.

    ``value`` belongs to the last full second.
    """

    def __init__(self) -> None:
        self.value: Overhead | None = None
        self._before: MirrorOverhead | None = None
        self._since: Ms = 0.0

    def take(self, costs: MirrorOverhead, now: Ms) -> bool:
        """Store the counts at ``now``, a few times a second. True if ``value`` has changed."""
        before, passed = self._before, now - self._since
        if before is not None and 0 <= passed < SECOND:
            return False
        self._before, self._since = costs, now
        if before is None or passed < 0:
            return False
        value = Overhead(
            watches=costs.watches,
            requests=round((costs.requests - before.requests) * SECOND / passed, 1),
            received_bytes=round((costs.received_bytes - before.received_bytes) * SECOND / passed),
            checked=costs.checked,
            mismatches=costs.mismatches,
            last_mismatch_at=costs.last_mismatch,
        )
        differs, self.value = value != self.value, value
        return differs
