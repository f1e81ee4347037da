"""Topic ``ensemble``: servers and quorum, from rounds of probes and the lab's records. Pure."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping

import msgspec

from zkbridge.events.process import Process
from zkbridge.model.members import MembershipChange, diff_membership, voter_flags
from zkbridge.model.observations import Member, MetricSummary, Probe, ServerMetricsReport, format_hex
from zkbridge.model.process_log import server_id_of
from zkbridge.model.quorum import QuorumEvidence, QuorumRule, evaluate_quorum
from zkbridge.model.server_evidence import ServerEvidence
from zkbridge.model.text import format_duration
from zkbridge.protocol.base import Ms
from zkbridge.protocol.ensemble import NOT_SERVING_ROLES, VOTING_ROLES, Ensemble, ProcessState, Quorum, Role, Server

HOLD = 12_000.0
"""ms for which an average is of late: two rounds of questions, and their deadline."""

UNTOLD = 20_000.0
"""ms after which a server counts as one that reports no sums."""


class Pace(msgspec.Struct, frozen=True):
    """Of the ``requests`` that a server answered between two looks; ``mean`` in ms, None where there were none."""

    at: Ms
    requests: int
    mean: float | None


class Paces:
    """How long recent requests took on each server, from the sums and counts that it tells now and then.

    ``srvr`` has only the average since the server started. On a server that has run for long, no spike shows in it, and
    no shorter average can be computed from it: it is rounded, and has no count.
    """

    def __init__(self) -> None:
        self._tallies: dict[str, tuple[Ms, MetricSummary]] = {}
        self._paces: dict[str, Pace] = {}
        self.untold: set[str] = set()
        """Servers that were asked and tell no sums: nothing but their averages since they began is known."""

    def take(self, details: ServerMetricsReport) -> None:
        server, now, told = details.server, details.at, details.requests
        before = self._tallies.get(server)
        if told is None:
            if before is None or now - before[0] > UNTOLD:
                self.untold.add(server)
            return
        self.untold.discard(server)
        self._tallies[server] = (now, told)
        if before is None or not 0 < now - before[0] <= UNTOLD:
            self._paces.pop(server, None)
            return
        count, total = told.count - before[1].count, told.total_ms - before[1].total_ms
        if count < 0 or total < 0:
            # The process is another, or somebody reset its figures: all that it counts was since.
            count, total = told.count, told.total_ms
        self._paces[server] = Pace(now, count, total / count if count else None)

    def keep(self, servers: Iterable[str]) -> None:
        """Forget all others."""
        kept = set(servers)
        self._tallies = {server: one for server, one in self._tallies.items() if server in kept}
        self._paces = {server: one for server, one in self._paces.items() if server in kept}
        self.untold.intersection_update(kept)

    def of(self, server: str, now: Ms) -> Pace | None:
        """None where it is not known."""
        found = self._paces.get(server)
        return found if found is not None and 0 <= now - found.at <= HOLD else None


OVER = 10_000
"""ms for which a leader of an earlier epoch is not believed after one of a later epoch led."""

EPOCHS = 16
"""Of so many epochs the highest zxid is remembered."""

STALE = 5_000
"""ms after which a server's last answer says nothing any more, and after which a server that answers none counts as
lost if others miss it too."""

_ENDED = {
    "killed": "its process was killed",
    "stopped": "its process was stopped",
    "exited": "its process exited",
}

_WHY_NOT: dict[Role, str] = {
    "looking": "it lost its quorum",
    "following": "it became a follower",
    "observing": "it became an observer",
    "read-only": "it lost its quorum",
    "unknown": "it was not polled",
}

_SILENT = frozenset({"down", "unknown"})


class EnsembleState:
    """Keeps the last answer of each server, and since when it has its role. ``processes``: what is known of those of a
    lab, by names such as 'server-1'."""

    def __init__(self, tick: int, processes: Mapping[str, Process] = {}) -> None:
        self.tick, self._processes = tick, processes
        self.quorum_lost: Ms | None = None
        self.regained: Ms | None = None
        """When somebody was seen leading again, after nobody had."""
        self.leader = ""
        self.vouched = False
        """Whether the ensemble serves Zooscope's own session, changes included."""
        self._led = ""
        """Who led last."""
        self._agrees: bool | None = None
        """Whether a test showed that the servers can still agree on something. None if no test was needed."""
        self.unled = False
        """Whether enough servers are up, but follow a leader that no longer leads."""
        self._silent: list[str] = []
        """Voters that may serve clients, though they do not answer Zooscope."""
        self._reign, self._reigned = 0, 0.0
        """The latest epoch that was seen to be led, and when it last was."""
        self.answered = False
        """Whether any server ever answered as ZooKeeper, be it to the bridge's session."""
        self.shift: MembershipChange | None = None
        """What the latest round of probes found different about the members."""
        self.passing: set[str] = set()
        """Servers that have only a temporary name, because the configuration is not read yet."""
        self.paces = Paces()
        self._highest: dict[int, tuple[int, set[str]]] = {}
        """The highest zxid that any server showed, of each of the last epochs, and who showed it."""
        self._probes: dict[str, Probe] = {}
        self._roles: dict[str, tuple[Role, Ms]] = {}
        self.foreign: list[str] = []
        """Addresses of the connect string that lead to other installations."""
        self._evidence = ServerEvidence()
        self._unwitnessed: set[str] = set()
        """Servers whose change to the current role was not seen."""
        self._possible_leaders: list[str] = []
        """Voters of which one leads with ``leaderServes=no`` or out of reach."""
        self._ended_epoch = -1
        """The latest epoch that is known to be over."""
        self._loss_started: Ms | None = None
        """Like `quorum_lost`, but kept while it is unknown whether the loss continues."""

    @property
    def known(self) -> bool:
        return bool(self._probes)

    @property
    def probes(self) -> tuple[Probe, ...]:
        return tuple(self._probes.values())

    def take(self, probes: tuple[Probe, ...], now: Ms) -> list[tuple[str, Role, Role]]:
        """Take the answers of one round. A server that is not among them is no longer a member. Returns (id, before,
        after)."""
        before = voter_flags(probe.member for probe in self.probes)
        self._probes = {probe.member.id: probe for probe in probes}
        self._evidence.add_round(self._probes, now)
        self.paces.keep(self._probes)
        self.passing.clear()
        self.passing.update(probe.member.id for probe in probes if not probe.member.has_final_id)
        self._see(probes)
        self.shift = diff_membership(before, voter_flags(probe.member for probe in probes))
        self.answered = self.answered or any(probe.mode for probe in probes)
        return self.age(now)

    def take_leader_report(self, details: ServerMetricsReport) -> None:
        """Use the leader's count of its followers as evidence about voters that do not answer."""
        if details.server == self.leader and details.followers is not None:
            roles = {server: self.role(server) for server in self.voters()}
            self._evidence.add_leader_report(details.server, details.followers, roles, details.at)

    def resume_loss(self, since: Ms) -> None:
        """Keep the start of a loss of quorum from before a restart, unless a quorum is seen first."""
        self._loss_started = since

    def _see(self, probes: tuple[Probe, ...]) -> None:
        for probe in probes:
            if probe.zxid is None:
                continue
            highest, showed = self._highest.get(probe.zxid >> 32, (-1, set[str]()))
            if probe.zxid > highest:
                self._highest[probe.zxid >> 32] = (probe.zxid, {probe.member.id})
            elif probe.zxid == highest:
                showed.add(probe.member.id)
        self._highest = dict(sorted(self._highest.items())[-EPOCHS:])

    def age(self, now: Ms) -> list[tuple[str, Role, Role]]:
        """Update the roles for ``now``, because old answers no longer count. Returns the roles that have changed."""
        roles = {ident: self._role(probe, now) for ident, probe in self._probes.items()}
        self._infer_leader(roles, now)
        self.leader = self._leading(roles, now)
        differ: list[tuple[str, Role, Role]] = []
        for ident, role in roles.items():
            before = self._roles.get(ident)
            if before is None or before[0] != role:
                differ.append((ident, before[0] if before else "unknown", role))
                self._roles[ident] = (role, self._probes[ident].at if role != "unknown" else now)
                is_witnessed = before is not None and before[0] != "unknown"
                self._unwitnessed = self._unwitnessed - {ident} if is_witnessed else self._unwitnessed | {ident}
        self._roles = {ident: known for ident, known in self._roles.items() if ident in roles}
        self._unwitnessed &= roles.keys()
        self._led = self.leader or self._led
        if not self.doubted():
            self._agrees = None
        self.unled = self._agrees is False and (not self._late(self._led) or self._lasts(self._led, now))
        self._silent = self._may_serve(now)
        self._track_loss(self.quorum(), now)
        return differ

    def _infer_leader(self, roles: dict[str, Role], now: Ms) -> None:
        """Correct ``roles`` where the followers show that there is a leader, but no server says that it leads."""
        voters = {server: roles[server] for server in self.voters()}
        if "looking" in voters.values() and not VOTING_ROLES.intersection(voters.values()):
            self._ended_epoch = self._reign
        superseded = [self._led] if self._is_superseded() else []
        candidates = self._evidence.leader_candidates(voters, superseded, now)
        if self._led in candidates and not superseded and self._ended_epoch != self._reign:
            candidates = [self._led] if roles[self._led] == "looking" else []
        self._possible_leaders = candidates
        if len(candidates) == 1:
            roles[candidates[0]] = "leading"
            if candidates[0] != self._led:
                self._ended_epoch = self._reign
        elif candidates:
            roles.update({server: "unknown" for server in candidates if roles[server] == "looking"})
        elif self._agrees and not superseded and roles.get(self._led) in _SILENT and "following" in roles.values():
            roles[self._led] = "leading"

    def _follower_epoch(self) -> int:
        return max(((probe.zxid or 0) >> 32 for probe in self.probes if probe.mode == "follower"), default=0)

    def _is_superseded(self) -> bool:
        """Return whether followers are in a later epoch than the last known leader."""
        return self._follower_epoch() > self._reign

    def _track_loss(self, quorum: Quorum, now: Ms) -> None:
        if self.unled or not (quorum.has_quorum or quorum.uncertain):
            if self._loss_started is None:
                self._loss_started = self._roles[self._led][1] if self.unled else now
            self.quorum_lost = self._loss_started
            return
        if quorum.has_quorum:
            if self.quorum_lost is not None:
                self.regained = now
            self._loss_started = None
        self.quorum_lost = None

    def doubted(self) -> list[Member]:
        """Voters that follow a leader which does not answer. It may still lead them, or may have stopped."""
        led = self._probes.get(self._led)
        if led is None or self.leader not in ("", self._led) or (led.mode and self.role(self._led) not in _SILENT):
            return []
        if self._is_superseded():
            return []
        return [probe.member for probe in self.probes if probe.member.voter and probe.mode == "follower"]

    def tried(self, agrees: bool) -> None:
        """Whether the `doubted` servers can agree on something."""
        self._agrees = agrees

    def _late(self, ident: str) -> bool:
        """Whether a server did not answer in time, and nothing else shows that it does not run."""
        process = self._processes.get(f"server-{ident}")
        stands = process is not None and (process.exited_at is not None or process.state == "paused")
        return self.role(ident) == "down" and self._probes[ident].timed_out and not stands

    def _lasts(self, ident: str, now: Ms) -> bool:
        """Whether a server has had its role for so long that it is no mere delay."""
        return now - self._roles[ident][1] > STALE

    def _may_serve(self, now: Ms) -> list[str]:
        """Voters that may serve clients, though they do not answer Zooscope. One that only is late is among them, until
        another server has looked for a leader in vain for as long. After a loss, it has to answer first."""
        voters = self.voters()
        sought = any(
            self.role(ident) in NOT_SERVING_ROLES and (ident in self.passing or self._lasts(ident, now))
            for ident in voters
        )

        def may_serve(server: str) -> bool:
            probe = self._probes[server]
            if self.role(server) == "unknown":
                # An address that the user supplied refuses connections, and a voter confirms that it finds no quorum.
                refuses = probe.member.address_certainty == "known" and not (
                    probe.mode or probe.timed_out or probe.at_connection_limit
                )
                return not (refuses and sought and not self.serving())
            return self._late(server) and self.quorum_lost is None and not (sought and self._lasts(server, now))

        return [server for server in voters if may_serve(server)]

    def role(self, ident: str) -> Role:
        return self._roles[ident][0] if ident in self._roles else "unknown"

    def ended(self, ident: str) -> Ms | None:
        """When the process of a server ended, if that is known and it was not started again."""
        process = self._processes.get(f"server-{ident}")
        return process.exited_at if process is not None else None

    def why_not(self, ident: str, now: Ms) -> str:
        """Why a server that led no longer leads; '' while it does."""
        probe, role = self._probes.get(ident), self.role(ident)
        if ident == self.leader:
            return ""
        if probe is None:
            return "it was removed from the ensemble" if self.known else ""
        return self._reason(ident, probe, now) or _WHY_NOT.get(role, "")

    def epoch(self) -> int | None:
        """Epoch of the server that leads."""
        if not self.leader:
            return None
        epoch = self._epoch_of(self.leader)
        # Until the first transaction of a new epoch, followers still show the previous one.
        is_outdated = self.leader in self._possible_leaders and epoch <= self._ended_epoch
        return None if is_outdated else epoch or None

    @property
    def rule(self) -> QuorumRule:
        """The rule for a quorum, from the known members."""
        return QuorumRule.from_members(probe.member for probe in self._probes.values())

    def voters(self) -> list[str]:
        return [ident for ident, probe in self._probes.items() if probe.member.voter]

    def serving(self) -> list[str]:
        """Voters that serve."""
        return [ident for ident in self.voters() if self.role(ident) in VOTING_ROLES]

    def up(self) -> list[str]:
        """Voters that answer, even if they do not serve."""
        return [ident for ident in self.voters() if self.role(ident) not in _SILENT]

    def quorum(self) -> Quorum:
        voters, up, rule = self.voters(), self.up(), self.rule
        # A server that follows or observes has a leader, even if that one does not answer or is not in the list. Until
        # the configuration is read, observers are among these "voters".
        follows = any(self.role(ident) in ("following", "observing") for ident in voters)
        named = any(probe.member.has_final_id for probe in self._probes.values())
        roles = [self.role(ident) for ident in voters]
        unknown = roles.count("unknown")
        reason = "" if self.answered else "no server has responded yet"
        if not named and (("standalone" in roles and len(roles) > 1) or roles == ["looking"]):
            # The addresses may be aliases, separate installations, or the only way into a larger ensemble.
            reason = "the configuration has not been read yet"
        if voters and reason:
            text = f"is not known, because {reason}"
            return Quorum(
                rule.size,
                rule.required,
                0,
                0,
                False,
                text,
                rule.unit,
                True,
                unknown,
                lower_bound=True,
                membership_known=False,
            )
        led, doubted = self.leader in voters or follows, bool(self.doubted()) and not self._agrees
        evidence = QuorumEvidence(up, self.serving(), self._silent, led, self.vouched, doubted, self.unled, unknown)
        quorum = evaluate_quorum(rule, evidence)
        # Below, the connect string names only a part of the ensemble, so a majority of this list says nothing.
        if follows and not self.leader and (len(up) == len(voters) or not (named or self.doubted())):
            text = "follows a leader that Zooscope does not know"
        elif not named and roles == ["leading"]:
            text = "has a leader, but the configuration has not been read"
        else:
            return quorum
        return msgspec.structs.replace(
            quorum,
            has_quorum=True,
            uncertain=False,
            fault_tolerance=0,
            message=text,
            lower_bound=True,
            membership_known=False,
        )

    def value(
        self,
        now: Ms,
        link_of: Callable[[str], str] = lambda name: "",
        since: Callable[[str], Ms | None] = lambda name: None,
    ) -> Ensemble:
        """``link_of`` gives the state of a process' links to other servers, and ``since`` gives its beginning."""
        lead, found = self._probes.get(self.leader), self.quorum()
        decisive = frozenset(
            self.rule.critical_servers(self.serving()) if found.has_quorum and not found.lower_bound else ()
        )
        return Ensemble(
            {
                ident: self._server(
                    ident, probe, lead, ident in decisive, (link_of(f"server-{ident}"), since(f"server-{ident}")), now
                )
                for ident, probe in self._probes.items()
            },
            found,
            self.leader,
            self.epoch(),
            self.tick,
            next((probe.missing_hint for probe in self._probes.values() if probe.missing_hint), ""),
            self._beside(),
            self.answered,
            self.quorum_lost,
            self._count_unidentified_outside(now),
            self.foreign,
        )

    def _count_unidentified_outside(self, now: Ms) -> int:
        if (report := self._evidence.current_report(now)) is not None:
            return report.unidentified_outside
        # Only one of the servers that do not serve can be the leader.
        return max(0, sum(self._probes[server].mode == "looking" for server in self._possible_leaders) - 1)

    def _beside(self) -> dict[str, ProcessState]:
        """Processes of servers that are no members."""
        return {
            ident: process.state
            for who, process in self._processes.items()
            if (ident := server_id_of(who)) not in ("", *self._probes) and process.state and not process.is_dismissed
        }

    def _reason(self, ident: str, probe: Probe, now: Ms) -> str:
        """Why it is down or unknown, or cannot be asked, in words."""
        role, process = self.role(ident), self._processes.get(f"server-{ident}")
        if probe.mode == "looking" and ident in self._possible_leaders:
            if role == "leading":
                return "it is the leader but serves no clients (leaderServes=no)"
            return "it serves no clients: it is either outside the quorum, or the leader with leaderServes=no"
        if role == "following" and not probe.mode:
            return f"the leader reports it in sync, but Zooscope cannot reach it: {probe.reason}"
        if role == "leading" and not probe.mode:
            return f"the other servers follow it, but it does not respond to Zooscope: {probe.reason}"
        if process is not None and process.state == "paused" and role in _SILENT:
            return "its process is paused"
        if process is not None and process.exited_at is not None and role in _SILENT:
            stranger = f"; {probe.reason}" if "not ZooKeeper" in probe.reason else ""
            return _ENDED[process.state] + stranger
        if role == "down" and probe.mode:
            return "it responds but is not serving yet"
        if role == "unknown" and now - probe.at > STALE:
            return f"not polled for {format_duration(now // 1000 * 1000 - probe.at)}"
        if (
            role == "down"
            and self._evidence.contact(ident) == "never"
            and self._evidence.leader_counts(ident, now) is False
        ):
            return f"the leader reports it outside the quorum, and Zooscope cannot reach it: {probe.reason}"
        if (
            role == "unknown"
            and self._evidence.contact(ident) == "never"
            and probe.member.address_certainty != "nowhere"
        ):
            return f"Zooscope has never reached it at this address: {probe.reason}"
        return probe.reason

    def _role(self, probe: Probe, now: Ms) -> Role:
        if now - probe.at > STALE:
            return "unknown"
        role = self._evidence.role(probe.member.id, now)
        process = self._processes.get(f"server-{probe.member.id}")
        if probe.mode or process is None or not process.state:
            return role
        # A lab knows its processes and their addresses, so silence there is never a problem of reachability.
        return role if role == "following" and process.state == "running" else "down"

    def _leading(self, roles: dict[str, Role], now: Ms) -> str:
        """The one that leads. Where two say so, an old leader has not noticed yet: the higher epoch wins,
        and the other is 'looking' until it says otherwise. So is one of an epoch that was over lately, also while
        its successor does not answer; whoever goes on leading with it is of an ensemble that was restored."""
        claims = [ident for ident, role in roles.items() if role in ("leading", "standalone")]
        best = max(claims, key=self._epoch_of, default="")
        if best and roles[best] == "leading" and self._epoch_of(best) < self._reign and now - self._reigned < OVER:
            best = ""
        elif best:
            self._reign, self._reigned = self._epoch_of(best), now
        for ident in claims:
            if ident != best and roles[ident] == "leading":
                roles[ident] = "looking"
        return best

    def _behind(self, probe: Probe, lead: Probe | None) -> int | None:
        """Difference of the counters in the zxids. After an election a follower shows a zxid of before until something
        is changed: it has all of that, where it has the highest that others showed too, and lacks what came since."""
        if lead is None or lead.zxid is None or probe.zxid is None:
            return None
        epoch, counter = lead.zxid >> 32, lead.zxid & 0xFFFFFFFF
        if probe.zxid >> 32 == epoch:
            return max(0, counter - (probe.zxid & 0xFFFFFFFF))
        last, showed = max((one for before, one in self._highest.items() if before < epoch), default=(-1, set[str]()))
        return counter if probe.zxid == last and showed - {probe.member.id} else None

    def _epoch_of(self, ident: str) -> int:
        """Of one that leads. Where it tells none, it is the latest that was led: a later one has another leader."""
        zxid = self._probes[ident].zxid
        if ident in self._possible_leaders:
            return max(self._reign, self._follower_epoch())
        return zxid >> 32 if zxid is not None else self._reign

    def _server(
        self, ident: str, probe: Probe, lead: Probe | None, decisive: bool, link: tuple[str, Ms | None], now: Ms
    ) -> Server:
        role, since = self._roles[ident]
        process = self._processes.get(f"server-{ident}")
        pace = self.paces.of(ident, now) if role not in {*_SILENT, "looking"} else None
        return Server(
            id=ident,
            address=_address(probe.member),
            guessed=probe.member.address_certainty == "guess",
            role=role,
            since=since,
            voter=probe.member.voter,
            decisive=decisive,
            group=probe.member.group,
            weight=probe.member.weight,
            version=probe.version,
            zxid=format_hex(probe.zxid) if probe.zxid is not None and role != "down" else "",
            behind=self._behind(probe, lead) if role in ("following", "observing") else None,
            latency=probe.latency,
            connections=probe.connections,
            outstanding=probe.outstanding,
            znodes=probe.znodes,
            process=process.state if process else "",
            pid=process.pid if process and process.is_running else None,
            recent=pace.mean if pace is not None else None,
            requests=pace.requests if pace is not None else None,
            reason=self._reason(ident, probe, now),
            link=link[0],
            link_since=link[1] if link[0] else None,
            actions=_actions(process),
            since_or_earlier=ident in self._unwitnessed,
            contact=self._evidence.contact(ident),
        )


def _address(member: Member) -> str:
    return member.address if member.address_certainty != "nowhere" else ""


def _actions(process: Process | None) -> list[str]:
    if process is None or not process.state:
        return []
    now = {"running": ["stop", "kill", "pause"], "paused": ["kill", "resume"]}.get(process.state, ["start"])
    return [*now, "remove", "wipe"]
