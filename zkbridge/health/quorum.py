"""Check that the ensemble has a quorum, and that it can survive the failure of a server."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec.structs import replace

from zkbridge.ensemble.state import EnsembleState
from zkbridge.health.check import ENSEMBLE, Check, CheckResult
from zkbridge.health.server_reports import NO_SERVERS, format_servers
from zkbridge.model.text import capitalize_name, format_count
from zkbridge.protocol.base import Ms
from zkbridge.protocol.ensemble import NOT_SERVING_ROLES, SERVING_ROLES, Quorum
from zkbridge.protocol.problems import Problem, Severity

# How long a fault must last before it is reported, so that a leader election or one slow probe is not reported.
GRACE_MS = 5_000

QUORUM_LOST = Check(
    "quorum-lost",
    "Quorum",
    "ensemble",
    impact="The ensemble accepts neither writes nor new sessions, and clients are disconnected.",
    remedy="Start the servers that are down, and check the network between them. If one does not start, read its log "
    "before you change its data directory.",
)
FAULT_TOLERANCE = Check(
    "fault-tolerance",
    "Fault tolerance",
    "ensemble",
    impact="If one more server fails or restarts, the ensemble can lose its quorum.",
    remedy="Bring the missing servers back before you restart any other.",
)
EVEN_VOTERS = Check(
    "even-voters",
    "Number of voters",
    "ensemble",
    impact="The extra voter adds no fault tolerance, and a split into equal halves leaves neither with a quorum.",
    remedy="Add a voter, or turn one into an observer.",
)

_TOO_FEW_VOTERS_REMEDY = "In production, run three or five voters on separate hosts."
_UNKNOWN_VOTERS = "The voters are unknown. Zooscope needs a session and read access to `/zookeeper/config`."


class _Outage:
    """Decide whether a fault has lasted long enough to report. Brief recoveries do not restart the grace period."""

    def __init__(self, expects_startup: bool) -> None:
        self._expects_startup = expects_startup
        self.started_at_ms: Ms | None = None
        self.was_ever_healthy = False
        self._last_faulty_at_ms: Ms = 0

    def update(self, is_faulty: bool, now_ms: Ms) -> bool:
        """Record an observation, and return whether to report the fault.

        A fault that was already present at the first observation is reported immediately. If the servers start together
        with the bridge, the grace period applies to such a fault too.
        """
        if not is_faulty:
            self.was_ever_healthy = True
            if now_ms - self._last_faulty_at_ms >= GRACE_MS:
                self.started_at_ms = None
            return False
        self._last_faulty_at_ms = now_ms
        if self.started_at_ms is None:
            self.started_at_ms = now_ms
        predates_observation = not self.was_ever_healthy and not self._expects_startup
        return predates_observation or now_ms - self.started_at_ms >= GRACE_MS


class QuorumMonitor:
    """Evaluate the health checks for quorum loss, fault tolerance and the number of voters.

    Args:
        expects_startup: Whether the servers start together with the bridge, as in the lab.

    Attributes:
        lost_at_ms: When the quorum was lost. None if no loss is being reported, or if the loss predates monitoring.
    """

    def __init__(self, ensemble: EnsembleState, *, expects_startup: bool) -> None:
        self.lost_at_ms: Ms | None = None
        self._ensemble = ensemble
        self._quorum_outage = _Outage(expects_startup)
        self._server_outage = _Outage(expects_startup)
        self._quorum_problems: list[Problem] = []
        self._tolerance_problems: list[Problem] = []

    def evaluate(self, now_ms: Ms) -> Iterator[CheckResult]:
        quorum = self._ensemble.quorum()
        yield self._check_quorum(quorum, now_ms)
        yield self._check_fault_tolerance(quorum, now_ms)
        yield self._check_voter_count(quorum)

    def _check_quorum(self, quorum: Quorum, now_ms: Ms) -> CheckResult:
        ensemble = self._ensemble
        roles = {ensemble.role(probe.member.id) for probe in ensemble.probes}
        if ensemble.quorum_lost_at is not None:
            message = f"The ensemble has no quorum: it {quorum.message}."
        elif quorum.has_quorum:
            message = ""
        elif roles & NOT_SERVING_ROLES and not roles & SERVING_ROLES:
            message = "The ensemble appears to have no quorum: no server that Zooscope can reach has a leader."
        else:
            reason = "Too few servers respond to determine whether there is a quorum."
            return CheckResult(QUORUM_LOST, self._quorum_problems, reason if ensemble.has_responded else NO_SERVERS)
        outage = self._quorum_outage
        if not outage.update(bool(message), now_ms):
            self.lost_at_ms = None
            self._quorum_problems = []
            return CheckResult(QUORUM_LOST, skip_reason="A leader election may be in progress." if message else "")
        self.lost_at_ms = outage.started_at_ms if outage.was_ever_healthy else None
        message = f"{message} {self._describe_missing_voters()}".strip()
        self._quorum_problems = [QUORUM_LOST.build_problem("critical", ENSEMBLE, message)]
        return CheckResult(QUORUM_LOST, self._quorum_problems)

    def _check_fault_tolerance(self, quorum: Quorum, now_ms: Ms) -> CheckResult:
        if not self._are_voters_known(quorum):
            return CheckResult(FAULT_TOLERANCE, self._tolerance_problems, _UNKNOWN_VOTERS)
        rule = self._ensemble.rule
        if not rule.fault_tolerance(rule.voters):
            self._tolerance_problems = [_build_too_few_voters_problem(len(rule.voters))]
            return CheckResult(FAULT_TOLERANCE, self._tolerance_problems)
        if not quorum.has_quorum:
            return CheckResult(FAULT_TOLERANCE, self._tolerance_problems, "No quorum is confirmed.")
        missing = self._describe_missing_voters()
        if not self._server_outage.update(bool(missing), now_ms):
            self._tolerance_problems = []
            return CheckResult(FAULT_TOLERANCE, skip_reason=missing)
        tolerance = rule.fault_tolerance(self._ensemble.serving())
        if tolerance:
            verdict = f"The ensemble can still lose {format_count(tolerance, 'server')}."
        else:
            verdict = f"The ensemble {'may have' if quorum.lower_bound else 'has'} no fault tolerance left."
        problem = FAULT_TOLERANCE.build_problem("advice" if tolerance else "warning", ENSEMBLE, f"{missing} {verdict}")
        if tolerance:
            problem = replace(problem, impact="The ensemble survives fewer failures than it was designed for.")
        self._tolerance_problems = [problem]
        return CheckResult(FAULT_TOLERANCE, self._tolerance_problems)

    def _check_voter_count(self, quorum: Quorum) -> CheckResult:
        if not self._are_voters_known(quorum):
            return CheckResult(EVEN_VOTERS, skip_reason=_UNKNOWN_VOTERS)
        rule = self._ensemble.rule
        count = len(rule.voters)
        if rule.groups or count % 2:  # A hierarchical quorum depends on weights, not on the number of voters.
            return CheckResult(EVEN_VOTERS)
        message = f"The ensemble has {count} voters, which tolerate no more failures than {count - 1}."
        return CheckResult(EVEN_VOTERS, [EVEN_VOTERS.build_problem("warning", ENSEMBLE, message)])

    def _are_voters_known(self, quorum: Quorum) -> bool:
        """Return whether the voters are known for certain, rather than guessed from the connect string."""
        probes = self._ensemble.probes
        is_standalone = [probe.mode for probe in probes] == ["standalone"]
        return is_standalone or (quorum.membership_known and not self._ensemble.provisional_ids)

    def _describe_missing_voters(self) -> str:
        """Return sentences such as 'Server 3 is down.', or '' if all voters are serving."""
        ensemble = self._ensemble
        sentences = []
        states = (({"down"}, "down"), (NOT_SERVING_ROLES, "not serving"), ({"unknown"}, "in an unknown state"))
        for roles, state in states:
            if server_ids := [server_id for server_id in ensemble.voters() if ensemble.role(server_id) in roles]:
                subject = capitalize_name(format_servers(server_ids))
                sentences.append(f"{subject} {'are' if len(server_ids) > 1 else 'is'} {state}.")
        return " ".join(sentences)


def _build_too_few_voters_problem(voter_count: int) -> Problem:
    # A single server is usually a deliberate choice for development.
    severity: Severity = "advice" if voter_count == 1 else "warning"
    message = f"With {format_count(voter_count, 'voter')}, this configuration has no fault tolerance."
    problem = FAULT_TOLERANCE.build_problem(severity, ENSEMBLE, message)
    return replace(problem, impact="The failure or restart of one server is an outage.", remedy=_TOO_FEW_VOTERS_REMEDY)
