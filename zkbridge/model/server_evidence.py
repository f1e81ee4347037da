"""Determine the role of each server from all available evidence.

The UI, alerts, metrics and events all use these roles. A server is in one of four states:

- In the quorum (leading, following, observing, standalone): the server reports one of these roles, or the role can be
  inferred from the other servers' reports.
- Outside the quorum (looking, read-only): the server answers, but is not part of a quorum.
- Down: the server does not answer, and there is evidence that it has failed.
- Unknown: there is not enough evidence. If Zooscope has never reached a server at its address, the lack of an answer
  does not prove that the server is down.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

import msgspec

from zkbridge.model.observations import Probe
from zkbridge.protocol.base import Ms
from zkbridge.protocol.ensemble import NOT_SERVING_ROLES, Contact, Role

# A leader's report is ignored once it is this old. This allows for two mntr polling intervals plus the query timeout.
MAX_REPORT_AGE_MS = 12_000.0

# How long a crashed follower may still be included in the leader's synced_followers.
CRASH_DETECTION_MS = 1_000.0
# How long a hung follower may still be included in the leader's synced_followers. The actual time depends on
# syncLimit * tickTime, which is 10 s in ZooKeeper's sample configuration.
HANG_DETECTION_MS = 15_000.0

# If one server reports looking while the others report following, that server may be a leader with leaderServes=no.
# The same pattern occurs briefly during an election, so the modes must first remain unchanged for this long.
ELECTION_SETTLE_MS = 5_000.0

_REPORTED_ROLES: dict[str, Role] = {
    "leader": "leading",
    "follower": "following",
    "observer": "observing",
    "standalone": "standalone",
    "read-only": "read-only",
    "looking": "looking",
    "mute": "unknown",
}


class LeaderReport(msgspec.Struct, frozen=True):
    """What the leader's ``synced_followers`` implies about the voters that do not answer Zooscope.

    Attributes:
        is_complete: True if the count includes all expected followers. Voters that are known to be outside the quorum
            are not expected.
        inside: The unresponsive voters that must be in the quorum.
        outside: The unresponsive voters that must be outside the quorum.
        unidentified_outside: The number of voters that must be outside the quorum in addition to those known to be
            down.
    """

    leader: str
    at: Ms
    is_complete: bool
    inside: frozenset[str] = frozenset()
    outside: frozenset[str] = frozenset()
    unidentified_outside: int = 0


class ServerEvidence:
    """Accumulate evidence across polling rounds. Each round produces one `Probe` per server."""

    def __init__(self) -> None:
        self._reached: set[str] = set()
        self._unresponsive_since: dict[str, Ms] = {}
        self._report: LeaderReport | None = None
        self._probes: Mapping[str, Probe] = {}
        # True if the last known leader reported its role through srvr. That makes leaderServes=no unlikely.
        self._leaders_serve = False
        self._modes_changed_at: Ms = 0
        # Servers that answered srvr as the leader and have not restarted since. They cannot have leaderServes=no.
        self._serving_leaders: set[str] = set()

    def add_round(self, probes: Mapping[str, Probe], now: Ms) -> None:
        if [probe.mode for probe in probes.values()] != [probe.mode for probe in self._probes.values()]:
            self._modes_changed_at = now
        self._probes = probes
        # Track reachability by address, because server IDs change when the configuration is first read. A server with
        # a new address counts as never reached.
        self._reached &= {probe.member.address for probe in probes.values()}
        self._reached |= {probe.member.address for probe in probes.values() if probe.mode}
        self._unresponsive_since = {
            server: self._unresponsive_since.get(server, probe.at) for server, probe in probes.items() if not probe.mode
        }
        self._serving_leaders = {
            server
            for server, probe in probes.items()
            if probe.mode == "leader" or (probe.mode and server in self._serving_leaders)
        }
        self._leaders_serve |= any(probe.mode == "leader" for probe in probes.values())

    def add_leader_report(self, leader: str, synced_followers: int, roles: Mapping[str, Role], at: Ms) -> None:
        """Compare the leader's count of its followers with the current ``roles`` of the voters."""
        unresponsive = frozenset(server for server in roles if server in self._unresponsive_since and server != leader)
        expected_followers = len(roles) - 1 - sum(role in NOT_SERVING_ROLES for role in roles.values())
        missing = expected_followers - synced_followers
        previous = self.current_report(at)
        if missing <= 0:
            self._report = LeaderReport(leader, at, is_complete=True, inside=unresponsive)
        elif previous is None or previous.is_complete:
            # Followers join one by one after an election, so a single low count proves nothing.
            self._report = LeaderReport(leader, at, is_complete=False)
        elif missing >= len(unresponsive):
            self._report = LeaderReport(leader, at, is_complete=False, outside=unresponsive)
        else:
            down_count = sum(self._probes[server].member.address in self._reached for server in unresponsive)
            self._report = LeaderReport(
                leader, at, is_complete=False, unidentified_outside=max(0, missing - down_count)
            )

    def current_report(self, now: Ms) -> LeaderReport | None:
        report = self._report
        if report is None or now - report.at > MAX_REPORT_AGE_MS:
            return None
        leader = self._probes.get(report.leader)
        return report if leader is not None and leader.mode == "leader" else None

    def contact(self, server: str) -> Contact:
        probe = self._probes[server]
        if probe.mode:
            return "responding"
        was_reached = probe.member.address_certainty == "known" and probe.member.address in self._reached
        return "lost" if was_reached else "never"

    def role(self, server: str, now: Ms) -> Role:
        """Return the role of a server, without considering `leader_candidates`."""
        probe = self._probes[server]
        if probe.mode == "looking" and len(self._probes) == 1 and probe.member.has_final_id:
            # A single server holds no election, so it must still be starting.
            return "down"
        if probe.mode:
            return _REPORTED_ROLES[probe.mode]
        if (is_inside := self.leader_counts(server, now)) is not None:
            return "following" if is_inside else "down"
        # If only one server was ever reachable, the network path may have failed rather than the server.
        is_only_reachable_server = len(self._probes) > 1 and len(self._reached) == 1
        if self.contact(server) == "lost" and not probe.at_connection_limit and not is_only_reachable_server:
            return "down"
        return "unknown"

    def leader_counts(self, server: str, now: Ms) -> bool | None:
        """Return whether the leader counts an unresponsive server as a follower, or None if that is unknown."""
        report = self.current_report(now)
        if report is None or server not in self._unresponsive_since:
            return None
        silence_ms = report.at - self._unresponsive_since[server]
        if server in report.outside:
            return False if silence_ms >= 0 else None
        detection_ms = HANG_DETECTION_MS if self._probes[server].timed_out else CRASH_DETECTION_MS
        if self.contact(server) == "never":
            detection_ms = 0
        return True if server in report.inside and silence_ms >= detection_ms else None

    def leader_candidates(self, roles: Mapping[str, Role], excluded: Collection[str], now: Ms) -> list[str]:
        """Return the voters that may be the leader when some servers are following but none claims to lead.

        With ``leaderServes=no``, a healthy leader gives the same reply to every four-letter word as a server that is
        looking for a leader (Leader.lead does not call setZooKeeperServer). The result is empty unless at least one
        candidate appears to be looking.

        Args:
            roles: The roles of the voters.
            excluded: Voters that are known not to lead.
        """
        if "following" not in roles.values() or "leading" in roles.values():
            return []
        others = [server for server, role in roles.items() if role != "following"]
        if self._leaders_serve and (len(others) > 1 or now - self._modes_changed_at < ELECTION_SETTLE_MS):
            return []

        def may_lead(server: str) -> bool:
            probe = self._probes[server]
            if probe.mode == "looking" and server not in self._serving_leaders:
                return True
            return server not in excluded and (roles[server] == "unknown" or probe.timed_out)

        candidates = [server for server in others if may_lead(server)]
        if not any(self._probes[server].mode == "looking" for server in candidates):
            return []
        self._leaders_serve = False
        return candidates
