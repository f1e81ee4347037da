"""Compute the ``ensemble`` topic, which tells browsers the role of each server and the state of the quorum.

The main input is a series of probes. A probe is the result of polling one server. In the demo lab, the state of each
server's process is also taken into account.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping

import msgspec

from zkbridge.ensemble.last_seen import LastSeenZxids
from zkbridge.model.members import MembershipChange, diff_membership, voter_flags
from zkbridge.model.observations import Member, MetricSummary, Probe, ServerMetricsReport, format_hex
from zkbridge.model.process_log import server_id_of
from zkbridge.model.quorum import QuorumEvidence, QuorumRule, evaluate_quorum
from zkbridge.model.server_evidence import ServerEvidence
from zkbridge.model.text import format_duration
from zkbridge.narrative.process import Process
from zkbridge.protocol.base import Ms
from zkbridge.protocol.ensemble import (
    NOT_SERVING_ROLES,
    VOTING_ROLES,
    Ensemble,
    LinkFault,
    ProcessState,
    Quorum,
    Role,
    Server,
)

MAX_LATENCY_AGE_MS = 12_000.0  # Two polling intervals plus the timeout.
MAX_REPORT_GAP_MS = 20_000.0  # Two metrics reports that are further apart than this are not compared.


class RecentLatency(msgspec.Struct, frozen=True):
    """The number and mean latency of the requests that a server handled between two polls.

    ``mean`` is in ms. It is None if there were no requests.
    """

    at: Ms
    requests: int
    mean: float | None


class LatencyTracker:
    """Derive the recent request latency of each server from its cumulative totals.

    ``srvr`` reports only the average since startup, which hides spikes on a long-running server. The recent latency
    cannot be computed from two such averages, because the averages are rounded and have no request count.
    """

    def __init__(self) -> None:
        self._totals: dict[str, tuple[Ms, MetricSummary]] = {}
        self._latencies: dict[str, RecentLatency] = {}
        self.without_totals: set[str] = set()  # Servers that report only the average since startup.

    def add_details(self, details: ServerMetricsReport) -> None:
        server = details.server
        now = details.at
        totals = details.requests
        previous_at, previous = self._totals.get(server, (now, None))
        elapsed_ms = now - previous_at
        if totals is None:
            if previous is None or elapsed_ms > MAX_REPORT_GAP_MS:
                self.without_totals.add(server)
            return
        self.without_totals.discard(server)
        self._totals[server] = (now, totals)
        if previous is None or not 0 < elapsed_ms <= MAX_REPORT_GAP_MS:
            self._latencies.pop(server, None)
            return
        count = totals.count - previous.count
        total_ms = totals.total_ms - previous.total_ms
        if count < 0 or total_ms < 0:
            # The server restarted or its statistics were reset, so everything it has counted is recent.
            count = totals.count
            total_ms = totals.total_ms
        self._latencies[server] = RecentLatency(now, count, total_ms / count if count else None)

    def retain(self, servers: Iterable[str]) -> None:
        """Discard the data of all servers except ``servers``."""
        retained = set(servers)
        self._totals = {server: totals for server, totals in self._totals.items() if server in retained}
        self._latencies = {server: latency for server, latency in self._latencies.items() if server in retained}
        self.without_totals.intersection_update(retained)

    def recent(self, server: str, now: Ms) -> RecentLatency | None:
        """Return the recent latency of a server, or None if it is unknown or outdated."""
        latency = self._latencies.get(server)
        return latency if latency is not None and 0 <= now - latency.at <= MAX_LATENCY_AGE_MS else None


# A server that claims to lead an earlier epoch than the last known one is believed only after this long.
EARLIER_EPOCH_CONFIRMATION_MS = 10_000

MAX_TRACKED_EPOCHS = 16

# Probes older than this are ignored. A role must also last this long to count as stable, because a single slow reply
# can briefly change the role that a server appears to have.
MAX_PROBE_AGE_MS = 5_000

_PROCESS_END_REASONS = {
    "killed": "its process was killed",
    "stopped": "its process was stopped",
    "exited": "its process exited",
}

_LEADER_LOSS_REASONS: dict[Role, str] = {
    "looking": "it lost its quorum",
    "following": "it became a follower",
    "observing": "it became an observer",
    "read-only": "it lost its quorum",
    "unknown": "it was not polled",
}

_UNRESPONSIVE_ROLES = frozenset({"down", "unknown"})
_STEADY_MODES = frozenset({"leader", "follower", "observer", "standalone"})


class EnsembleState:
    """Track the latest probe and the role of each server, and derive the leader and the quorum.

    Args:
        tick: The servers' tickTime in ms, or 0 if it is unknown.
        processes: The demo lab's processes, keyed by name (for example, 'server-1').

    Attributes:
        rule: The quorum rule for the known members.
        quorum_lost_at: When the quorum was lost. None unless the quorum is currently known to be lost.
        quorum_regained_at: When the most recent quorum loss ended.
        has_writable_session: Whether the bridge has a read-write session, which proves that there is a quorum.
        is_leaderless: True if enough servers are up to form a quorum, but they still follow a leader that has failed.
        has_responded: Whether any server has ever responded to a probe or to the bridge's session.
        membership_change: The membership change detected by the latest polling round.
        provisional_ids: Servers that have a temporary ID because the configuration has not been read yet.
        foreign_addresses: Addresses in the connect string that belong to other ZooKeeper installations.
    """

    def __init__(self, tick: int, processes: Mapping[str, Process] = {}) -> None:
        self.tick = tick
        self.leader = ""
        self.rule = QuorumRule(())
        self.quorum_lost_at: Ms | None = None
        self.quorum_regained_at: Ms | None = None
        self.has_writable_session = False
        self.is_leaderless = False
        self.has_responded = False
        self.membership_change: MembershipChange | None = None
        self.provisional_ids: set[str] = set()
        self.foreign_addresses: list[str] = []
        self.latencies = LatencyTracker()
        self.last_seen = LastSeenZxids()
        self._processes = processes
        self._probes: dict[str, Probe] = {}
        self._roles: dict[str, tuple[Role, Ms]] = {}  # The role of each server, and the time when that role began.
        self._evidence = ServerEvidence()
        self._last_leader = ""
        # The latest epoch in which a leader was seen.
        self._last_epoch = 0
        # How long a server has continuously claimed to lead an earlier epoch, and when the roles were last updated.
        self._earlier_epoch_claim_ms: float | None = None
        self._roles_updated_at = 0.0
        # The latest epoch that is known to be over.
        self._ended_epoch = -1
        # When the leader does not respond, a "commit test" checks whether its followers can still commit a transaction.
        # This is the result of that test, or None if no test has run.
        self._commit_test_passed: bool | None = None
        # Voters that do not respond to Zooscope but may be serving clients.
        self._possibly_serving: list[str] = []
        # The voters that may be the leader. This is used when the leader is unreachable or runs with leaderServes=no.
        self._possible_leaders: list[str] = []
        # Maps each recent epoch to (highest zxid, servers that reported that zxid).
        self._highest_zxid_by_epoch: dict[int, tuple[int, set[str]]] = {}
        # Servers whose change to their current role was not observed, so the role may have begun earlier than recorded.
        self._unobserved_role_changes: set[str] = set()
        # When the quorum was lost. Unlike quorum_lost_at, this is kept while the state of the quorum is unknown.
        self._loss_started_at: Ms | None = None
        self._quorum = self._evaluate_quorum()

    @property
    def has_probes(self) -> bool:
        return bool(self._probes)

    @property
    def probes(self) -> tuple[Probe, ...]:
        return tuple(self._probes.values())

    def add_probes(self, probes: tuple[Probe, ...], now: Ms) -> list[tuple[str, Role, Role]]:
        """Apply the results of one polling round. A server that has no probe is assumed to have left the ensemble.

        Returns:
            A ``(server ID, old role, new role)`` tuple for each role change.
        """
        previous_voters = voter_flags(probe.member for probe in self.probes)
        self._probes = {probe.member.id: probe for probe in probes}
        self.rule = QuorumRule.from_members(probe.member for probe in self._probes.values())
        self._evidence.add_round(self._probes, now)
        self.latencies.retain(self._probes)
        self.last_seen.add_round(probes)
        self.provisional_ids.clear()
        self.provisional_ids.update(probe.member.id for probe in probes if not probe.member.has_final_id)
        self._track_highest_zxids(probes)
        self.membership_change = diff_membership(previous_voters, voter_flags(probe.member for probe in probes))
        self.has_responded = self.has_responded or any(probe.mode for probe in probes)
        return self.update_roles(now)

    def add_leader_report(self, details: ServerMetricsReport) -> None:
        """Use the leader's count of its followers as evidence about voters that do not answer."""
        if details.server == self.leader and details.followers is not None:
            roles = {server: self.role(server) for server in self.voters()}
            self._evidence.add_leader_report(details.server, details.followers, roles, details.at)

    def restore_quorum_loss(self, since: Ms) -> None:
        """Restore the start time of a quorum loss that began before the bridge restarted.

        The time is discarded as soon as a quorum is observed.
        """
        self._loss_started_at = since

    def _track_highest_zxids(self, probes: tuple[Probe, ...]) -> None:
        for probe in probes:
            if probe.zxid is None:
                continue
            epoch = probe.zxid >> 32
            highest, reporters = self._highest_zxid_by_epoch.get(epoch, (-1, set[str]()))
            if probe.zxid > highest:
                self._highest_zxid_by_epoch[epoch] = (probe.zxid, {probe.member.id})
            elif probe.zxid == highest:
                reporters.add(probe.member.id)
        self._highest_zxid_by_epoch = dict(sorted(self._highest_zxid_by_epoch.items())[-MAX_TRACKED_EPOCHS:])

    def update_roles(self, now: Ms) -> list[tuple[str, Role, Role]]:
        """Recompute the roles at ``now``, ignoring outdated probes. Return the role changes, like `add_probes`."""
        roles = {server_id: self._current_role(probe, now) for server_id, probe in self._probes.items()}
        self._infer_leader(roles, now)
        self.leader = self._resolve_leader(roles, now)
        transitions: list[tuple[str, Role, Role]] = []
        for server_id, role in roles.items():
            previous_role = self.role(server_id)
            if server_id in self._roles and previous_role == role:
                continue
            transitions.append((server_id, previous_role, role))
            self._roles[server_id] = (role, self._probes[server_id].at if role != "unknown" else now)
            if previous_role == "unknown":
                self._unobserved_role_changes.add(server_id)
            else:
                self._unobserved_role_changes.discard(server_id)
        self._roles = {server_id: entry for server_id, entry in self._roles.items() if server_id in roles}
        self._unobserved_role_changes &= roles.keys()
        self._last_leader = self.leader or self._last_leader
        if not self.followers_of_unresponsive_leader():
            self._commit_test_passed = None
        self.is_leaderless = self._commit_test_passed is False and (
            not self._only_timed_out(self._last_leader) or self._is_role_stable(self._last_leader, now)
        )
        self._possibly_serving = self._find_possibly_serving(now)
        self._quorum = self._evaluate_quorum()
        self._track_loss(self._quorum, now)
        return transitions

    def is_steady(self, now: Ms) -> bool:
        """Return whether there is a leader and every server has recently reported that it is serving.

        In that case, the roles do not need to be updated.
        """
        return bool(self.leader) and all(
            probe.mode in _STEADY_MODES and now - probe.at <= MAX_PROBE_AGE_MS for probe in self._probes.values()
        )

    def note_response(self) -> None:
        """Record that a server has responded to the bridge's session."""
        self.has_responded = True
        self._quorum = self._evaluate_quorum()

    def _infer_leader(self, roles: dict[str, Role], now: Ms) -> None:
        """If there are followers but no server claims to lead, infer the leader and update ``roles`` in place."""
        voters = {server: roles[server] for server in self.voters()}
        if "looking" in voters.values() and not VOTING_ROLES.intersection(voters.values()):
            self._ended_epoch = self._last_epoch
        superseded = [self._last_leader] if self._is_superseded() else []
        candidates = self._evidence.leader_candidates(voters, superseded, now)
        last_leader_may_still_lead = not superseded and self._ended_epoch != self._last_epoch
        if self._last_leader in candidates and last_leader_may_still_lead:
            # A leader with leaderServes=no responds as if it were looking, so assume that such a server still leads.
            # If the last leader does not respond at all, it counts as leading only after a successful commit test.
            candidates = [self._last_leader] if roles[self._last_leader] == "looking" else []
        self._possible_leaders = candidates
        if len(candidates) == 1:
            roles[candidates[0]] = "leading"
            if candidates[0] != self._last_leader:
                self._ended_epoch = self._last_epoch
        elif candidates:
            roles.update({server: "unknown" for server in candidates if roles[server] == "looking"})
        elif (
            self._commit_test_passed
            and not superseded
            and roles.get(self._last_leader) in _UNRESPONSIVE_ROLES
            and "following" in roles.values()
        ):
            # The followers can commit, so their leader is alive even though Zooscope cannot reach it.
            roles[self._last_leader] = "leading"

    def _follower_epoch(self) -> int:
        return max(((probe.zxid or 0) >> 32 for probe in self.probes if probe.mode == "follower"), default=0)

    def _is_superseded(self) -> bool:
        """Return whether followers are in a later epoch than the last known leader."""
        return self._follower_epoch() > self._last_epoch

    def _track_loss(self, quorum: Quorum, now: Ms) -> None:
        if self.is_leaderless or not (quorum.has_quorum or quorum.uncertain):
            if self._loss_started_at is None:
                self._loss_started_at = self._role_since(self._last_leader) if self.is_leaderless else now
            self.quorum_lost_at = self._loss_started_at
            return
        if quorum.has_quorum:
            if self.quorum_lost_at is not None:
                self.quorum_regained_at = now
            self._loss_started_at = None
        self.quorum_lost_at = None

    def followers_of_unresponsive_leader(self) -> list[Member]:
        """Return the voters whose leader does not respond. That leader may have failed or may only be unreachable."""
        leader_probe = self._probes.get(self._last_leader)
        if leader_probe is None or self.leader not in ("", self._last_leader):
            return []
        leader_responds = bool(leader_probe.mode) and self.role(self._last_leader) not in _UNRESPONSIVE_ROLES
        if leader_responds or self._is_superseded():
            return []
        return [probe.member for probe in self.probes if probe.member.voter and probe.mode == "follower"]

    def record_commit_test(self, passed: bool) -> None:
        """Record whether the followers of an unresponsive leader were able to commit a transaction."""
        self._commit_test_passed = passed

    def is_outage_confirmed(self, server_id: str, now: Ms) -> bool:
        """Return whether it is certain that a server is not serving clients.

        A timeout alone is not proof, because the bridge itself may be overloaded.
        """
        role = self.role(server_id)
        if role != "down":
            return role in NOT_SERVING_ROLES
        return not self._only_timed_out(server_id) or self._evidence.leader_counts(server_id, now) is False

    def _only_timed_out(self, server_id: str) -> bool:
        """Return whether a server's probe timed out, and there is no other evidence that the server stopped."""
        process = self._processes.get(f"server-{server_id}")
        is_stopped = process is not None and (process.exited_at is not None or process.state == "paused")
        return self.role(server_id) == "down" and self._probes[server_id].timed_out and not is_stopped

    def _is_role_stable(self, server_id: str, now: Ms) -> bool:
        """Return whether a server's role has lasted long enough to rule out a slow reply as the cause."""
        return now - self._role_since(server_id) > MAX_PROBE_AGE_MS

    def _role_since(self, server_id: str) -> Ms:
        _, since = self._roles[server_id]
        return since

    def _find_possibly_serving(self, now: Ms) -> list[str]:
        """Return the voters that do not respond to Zooscope but may be serving clients.

        A server whose probe only timed out is assumed to be serving, with two exceptions:

        - The quorum is already known to be lost.
        - The server has been down for longer than `MAX_PROBE_AGE_MS`, and another voter has been up but not serving
          for at least that long.
        """
        voters = self.voters()
        has_stuck_voter = any(
            self.role(server_id) in NOT_SERVING_ROLES
            and (server_id in self.provisional_ids or self._is_role_stable(server_id, now))
            for server_id in voters
        )

        def may_serve(server: str) -> bool:
            probe = self._probes[server]
            if self.role(server) == "unknown":
                # Assume that a server in an unknown state may be serving. Rule that out only if its address is known,
                # it refuses connections, and the other voters confirm that there is no quorum.
                may_be_listening = probe.mode or probe.timed_out or probe.at_connection_limit
                refuses_connections = probe.member.address_certainty == "known" and not may_be_listening
                return not (refuses_connections and has_stuck_voter and not self.serving())
            return (
                self._only_timed_out(server)
                and self.quorum_lost_at is None
                and not (has_stuck_voter and self._is_role_stable(server, now))
            )

        return [server for server in voters if may_serve(server)]

    def role(self, server_id: str) -> Role:
        return self._roles[server_id][0] if server_id in self._roles else "unknown"

    def process_ended_at(self, server_id: str) -> Ms | None:
        """Return when a server's process ended, or None if the process is running or unknown."""
        process = self._processes.get(f"server-{server_id}")
        return process.exited_at if process is not None else None

    def leader_loss_reason(self, server_id: str, now: Ms) -> str:
        """Return why a former leader no longer leads, or '' if it still does."""
        probe = self._probes.get(server_id)
        role = self.role(server_id)
        if server_id == self.leader:
            return ""
        if probe is None:
            return "it was removed from the ensemble" if self.has_probes else ""
        return self._describe_status(server_id, probe, now) or _LEADER_LOSS_REASONS.get(role, "")

    def epoch(self) -> int | None:
        """Return the epoch of the current leader, if it is known."""
        if not self.leader:
            return None
        epoch = self._epoch_of(self.leader)
        # Until the first transaction of a new epoch, followers still report a zxid from the previous epoch.
        is_outdated = self.leader in self._possible_leaders and epoch <= self._ended_epoch
        return epoch if epoch and not is_outdated else None

    def voters(self) -> list[str]:
        return [server_id for server_id, probe in self._probes.items() if probe.member.voter]

    def serving(self) -> list[str]:
        """Return the voters that are serving."""
        return [server_id for server_id in self.voters() if self.role(server_id) in VOTING_ROLES]

    def up(self) -> list[str]:
        """Return the voters that respond, even if they are not serving."""
        return [server_id for server_id in self.voters() if self.role(server_id) not in _UNRESPONSIVE_ROLES]

    def quorum(self) -> Quorum:
        """Return the quorum as of the last call to `update_roles`."""
        return self._quorum

    def _evaluate_quorum(self) -> Quorum:
        voters = self.voters()
        up = self.up()
        rule = self.rule
        # If any server is following or observing, there must be a leader, although it may be unreachable or missing
        # from the connect string. The voters include observers until the configuration has been read.
        has_follower = any(self.role(server_id) in ("following", "observing") for server_id in voters)
        is_config_known = any(probe.member.has_final_id for probe in self._probes.values())
        roles = [self.role(server_id) for server_id in voters]
        unknown = roles.count("unknown")
        reason = "" if self.has_responded else "no server has responded yet"
        has_several_standalone = "standalone" in roles and len(roles) > 1
        if not is_config_known and (has_several_standalone or roles == ["looking"]):
            # The addresses may be aliases of one server, separate installations, or just a part of a larger ensemble.
            reason = "the configuration has not been read yet"
        if voters and reason:
            message = f"is not known, because {reason}"
            return Quorum(
                rule.size,
                rule.required,
                up=0,
                fault_tolerance=0,
                has_quorum=False,
                message=message,
                unit=rule.unit,
                uncertain=True,
                unknown=unknown,
                lower_bound=True,
                membership_known=False,
            )
        has_leader = self.leader in voters or has_follower
        is_leader_in_doubt = bool(self.followers_of_unresponsive_leader()) and not self._commit_test_passed
        evidence = QuorumEvidence(
            up,
            self.serving(),
            self._possibly_serving,
            has_leader,
            self.has_writable_session,
            is_leader_in_doubt,
            self.is_leaderless,
            unknown,
        )
        quorum = evaluate_quorum(rule, evidence)
        # In the two cases below, the connect string may list only part of the ensemble. Counting its servers would be
        # misleading, but the existence of a leader proves that there is a quorum.
        is_leader_unlisted = len(up) == len(voters) or not (is_config_known or self.followers_of_unresponsive_leader())
        if has_follower and not self.leader and is_leader_unlisted:
            message = "follows a leader that Zooscope does not know"
        elif not is_config_known and roles == ["leading"]:
            message = "has a leader, but the configuration has not been read"
        else:
            return quorum
        return msgspec.structs.replace(
            quorum,
            has_quorum=True,
            uncertain=False,
            fault_tolerance=0,
            message=message,
            lower_bound=True,
            membership_known=False,
        )

    def value(
        self,
        now: Ms,
        link_of: Callable[[str], LinkFault] = lambda name: "",
        link_since_of: Callable[[str], Ms | None] = lambda name: None,
    ) -> Ensemble:
        """Compute the topic's value.

        Args:
            link_of: Takes a server's process name and returns the fault, if any, on its network links to other servers.
            link_since_of: Takes a server's process name and returns the time when that fault began.
        """
        leader_probe = self._probes.get(self.leader)
        quorum = self.quorum()
        critical_servers: frozenset[str] = frozenset()
        if quorum.has_quorum and not quorum.lower_bound and not quorum.fault_tolerance:
            critical_servers = frozenset(self.rule.critical_servers(self.serving()))
        return Ensemble(
            {
                server_id: self._build_server(
                    server_id,
                    probe,
                    leader_probe,
                    is_quorum_critical=server_id in critical_servers,
                    link=link_of(f"server-{server_id}"),
                    link_since=link_since_of(f"server-{server_id}"),
                    now=now,
                )
                for server_id, probe in self._probes.items()
            },
            quorum,
            self.leader,
            self.epoch(),
            self.tick,
            next((probe.missing_hint for probe in self._probes.values() if probe.missing_hint), ""),
            self._non_member_processes(),
            self.has_responded,
            self.quorum_lost_at,
            self._count_unidentified_outside(now),
            self.foreign_addresses,
        )

    def _count_unidentified_outside(self, now: Ms) -> int:
        """Return the number of voters that must be outside the quorum but cannot be identified individually."""
        if (report := self._evidence.current_report(now)) is not None:
            return report.unidentified_outside
        # At most one of the looking servers can be a leader with leaderServes=no. The rest are outside the quorum.
        return max(0, sum(self._probes[server].mode == "looking" for server in self._possible_leaders) - 1)

    def _non_member_processes(self) -> dict[str, ProcessState]:
        """Return the states of the lab's server processes that are not members of the ensemble."""
        states: dict[str, ProcessState] = {}
        for name, process in self._processes.items():
            server_id = server_id_of(name)
            if server_id and server_id not in self._probes and process.state and not process.is_dismissed:
                states[server_id] = process.state
        return states

    def _describe_status(self, server_id: str, probe: Probe, now: Ms) -> str:
        """Explain why a server is down, unreachable or in an unknown state."""
        role = self.role(server_id)
        process = self._processes.get(f"server-{server_id}")
        if probe.mode == "looking" and server_id in self._possible_leaders:
            if role == "leading":
                return "it is the leader but serves no clients (leaderServes=no)"
            return "it serves no clients: it is either outside the quorum, or the leader with leaderServes=no"
        if role == "following" and not probe.mode:
            return f"the leader reports it in sync, but Zooscope cannot reach it: {probe.reason}"
        if role == "leading" and not probe.mode:
            return f"the other servers follow it, but it does not respond to Zooscope: {probe.reason}"
        if process is not None and process.state == "paused" and role in _UNRESPONSIVE_ROLES:
            return "its process is paused"
        if process is not None and process.exited_at is not None and role in _UNRESPONSIVE_ROLES:
            other_service_note = f"; {probe.reason}" if probe.is_foreign_service else ""
            return _PROCESS_END_REASONS[process.state] + other_service_note
        if role == "down" and probe.mode:
            return "it responds but is not serving yet"
        if role == "unknown" and now - probe.at > MAX_PROBE_AGE_MS:
            now_in_whole_seconds_ms = now // 1000 * 1000
            return f"not polled for {format_duration(now_in_whole_seconds_ms - probe.at)}"
        if role not in _UNRESPONSIVE_ROLES or self._evidence.contact(server_id) != "never":
            return probe.reason
        if role == "down" and self._evidence.leader_counts(server_id, now) is False:
            return f"the leader reports it outside the quorum, and Zooscope cannot reach it: {probe.reason}"
        if role == "unknown" and probe.member.address_certainty != "nowhere":
            return f"Zooscope has never reached it at this address: {probe.reason}"
        return probe.reason

    def _current_role(self, probe: Probe, now: Ms) -> Role:
        if now - probe.at > MAX_PROBE_AGE_MS:
            return "unknown"
        role = self._evidence.role(probe.member.id, now)
        process = self._processes.get(f"server-{probe.member.id}")
        if probe.mode or process is None or not process.state:
            return role
        # The lab knows the addresses of its processes, so a server that does not respond is not merely unreachable.
        return role if role == "following" and process.state == "running" else "down"

    def _resolve_leader(self, roles: dict[str, Role], now: Ms) -> str:
        """Return the leader. If another server wrongly claims to lead, set its entry in ``roles`` to 'looking'.

        If two servers claim to lead, the one with the higher epoch is the leader. The other has not yet noticed that it
        was replaced. A claim to lead an earlier epoch is rejected even if the newer leader has stopped responding.
        However, a claim that persists for `EARLIER_EPOCH_CONFIRMATION_MS` is accepted, on the assumption that the
        ensemble was restored from a backup.
        """
        claimants = [server_id for server_id, role in roles.items() if role in ("leading", "standalone")]
        leader = max(claimants, key=self._epoch_of, default="")
        elapsed_ms = now - self._roles_updated_at
        self._roles_updated_at = now
        if not leader or roles[leader] != "leading" or self._epoch_of(leader) >= self._last_epoch:
            self._earlier_epoch_claim_ms = None
        elif self._earlier_epoch_claim_ms is None:
            self._earlier_epoch_claim_ms = 0.0
        elif 0 <= elapsed_ms <= MAX_PROBE_AGE_MS:  # A larger step means that the clock jumped or the bridge was paused.
            self._earlier_epoch_claim_ms += elapsed_ms
        if self._earlier_epoch_claim_ms is not None and self._earlier_epoch_claim_ms < EARLIER_EPOCH_CONFIRMATION_MS:
            leader = ""
        elif leader:
            self._last_epoch = self._epoch_of(leader)
        for server_id in claimants:
            if server_id != leader and roles[server_id] == "leading":
                roles[server_id] = "looking"
        return leader

    def _lag(self, probe: Probe, leader_probe: Probe | None) -> int | None:
        """Return how many transactions a learner is behind the leader, or None if that is unknown.

        After an election, a follower reports a zxid from the previous epoch until the next write. If that zxid is the
        highest seen in its epoch and another server has also reported it, the follower is missing only the transactions
        of the new epoch.
        """
        if leader_probe is None or leader_probe.zxid is None or probe.zxid is None:
            return None
        epoch = leader_probe.zxid >> 32
        counter = leader_probe.zxid & 0xFFFFFFFF
        if probe.zxid >> 32 == epoch:
            return max(0, counter - (probe.zxid & 0xFFFFFFFF))
        last_zxid, reporters = max(
            (entry for earlier_epoch, entry in self._highest_zxid_by_epoch.items() if earlier_epoch < epoch),
            default=(-1, set[str]()),
        )
        is_confirmed = bool(reporters - {probe.member.id})
        return counter if probe.zxid == last_zxid and is_confirmed else None

    def _epoch_of(self, server_id: str) -> int:
        """Return the epoch of a leader. If the leader reports no zxid, assume the last known epoch."""
        zxid = self._probes[server_id].zxid
        if server_id in self._possible_leaders:
            return max(self._last_epoch, self._follower_epoch())
        return zxid >> 32 if zxid is not None else self._last_epoch

    def _build_server(
        self,
        server_id: str,
        probe: Probe,
        leader_probe: Probe | None,
        *,
        is_quorum_critical: bool,
        link: LinkFault,
        link_since: Ms | None,
        now: Ms,
    ) -> Server:
        role, since = self._roles[server_id]
        process = self._processes.get(f"server-{server_id}")
        latency = self.latencies.recent(server_id, now) if role not in {*_UNRESPONSIVE_ROLES, "looking"} else None
        zxid = format_hex(probe.zxid) if probe.zxid is not None and role != "down" else ""
        return Server(
            id=server_id,
            address=_address(probe.member),
            guessed=probe.member.address_certainty == "guess",
            role=role,
            since=since,
            voter=probe.member.voter,
            quorum_critical=is_quorum_critical,
            group=probe.member.group,
            weight=probe.member.weight,
            version=probe.version,
            zxid=zxid,
            lag=self._lag(probe, leader_probe) if role in ("following", "observing") else None,
            latency=probe.latency,
            connections=probe.connections,
            outstanding=probe.outstanding,
            znodes=probe.znodes,
            process=process.state if process else "",
            pid=process.pid if process and process.is_running else None,
            recent_latency=latency.mean if latency is not None else None,
            requests=latency.requests if latency is not None else None,
            reason=self._describe_status(server_id, probe, now),
            link=link,
            link_since=link_since if link else None,
            actions=_available_actions(process),
            since_or_earlier=server_id in self._unobserved_role_changes,
            contact=self._evidence.contact(server_id),
            last_seen=None if zxid else self.last_seen.get(probe.member),
        )


def _address(member: Member) -> str:
    return member.address if member.address_certainty != "nowhere" else ""


def _available_actions(process: Process | None) -> list[str]:
    if process is None or not process.state:
        return []
    actions = {"running": ["stop", "kill", "pause"], "paused": ["kill", "resume"]}.get(process.state, ["start"])
    return [*actions, "remove", "wipe"]
