"""Topic ``ensemble``: the ZooKeeper servers and their quorum."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Hex, Message, Ms, Problem, Request

Role = Literal["leading", "following", "observing", "standalone", "looking", "read-only", "down", "unknown"]

VOTING: frozenset[Role] = frozenset({"leading", "following", "standalone"})
"""Roles in which a server counts for the quorum."""

SERVING = VOTING | {"observing"}
"""Roles in which a server accepts changes from clients."""

NOT_SERVING: frozenset[Role] = frozenset({"looking", "read-only"})
"""Roles in which a server is running, but outside the quorum."""

Contact = Literal["answers", "lost", "never"]

ProcessState = Literal["running", "stopped", "killed", "exited", "paused"]


class Server(Message, frozen=True):
    """One server. ``looking``: it answers but serves nobody (no leader known to it). ``down``: it does not answer, and
    there is evidence that it failed. ``unknown``: there is no evidence either way."""

    id: str
    """Its number in the configuration, or host:port if that is not known."""
    address: str
    """host:port for clients; empty if it is not known."""
    role: Role
    since: Ms
    """When it was first seen in this role."""
    voter: bool = True
    decisive: bool = False
    """Whether the quorum is lost if this server alone fails."""
    group: str = ""
    """The number of its group, if the quorum has groups."""
    weight: int = 1
    """The weight of its vote in the group."""
    version: str = ""
    zxid: Hex = ""
    behind: int | None = None
    """Transactions behind the leader. If its zxid is from an earlier epoch, this is known only if another server had
    the same zxid and none had a higher one."""
    latency: float | None = None
    """Average latency in ms of all requests since it got its role, as it reports it."""
    connections: int | None = None
    outstanding: int | None = None
    znodes: int | None = None
    process: Literal["", "running", "stopped", "killed", "exited", "paused"] = ""
    """In a lab: the state of its process."""
    pid: int | None = None
    reason: str = ""
    """Why it is down or unknown. For a server that serves: why it does not answer Zooscope as the others do."""
    guessed: bool = False
    """Whether ``address`` is a guess. Then a missing answer says nothing about the server."""
    recent: float | None = None
    """Average latency in ms of recent requests: those between its last two answers to ``mntr`` or ``monitor``."""
    requests: int | None = None
    """The number of these recent requests."""
    link: str = ""
    """In a lab: the state of its links to other servers, if they are broken: 'cut off', 'cut one way', 'partly cut
    off', 'slow'"""
    link_since: Ms | None = None
    """When the first of these faults began."""
    actions: list[str] = []
    """The actions that are possible now: ``stop``, ``kill``, ``pause``, ``resume``, ``start``, ``remove``, ``wipe``."""
    since_or_earlier: bool = False
    """Whether it may have had this role before ``since``, because Zooscope did not see the change."""
    contact: Contact = "answers"
    """Whether it answers Zooscope, has stopped answering, or has never answered at its current address."""


class Quorum(Message, frozen=True):
    """The state of the quorum.

    ``has_quorum`` is true while Zooscope's own session works, unless a test shows that writes are not committed.
    Otherwise it requires enough responding servers, one of which is the leader or follows one. ``size``, ``required``
    and ``up`` count ``unit``: servers, the groups of a hierarchical quorum, or the weighted votes of its only group.
    """

    size: int
    required: int
    up: int
    fault_tolerance: int
    """How many more servers can fail, whichever they are."""
    has_quorum: bool
    message: str
    """The same in words: 'needs 2 of 3, can lose 1'"""
    unit: Literal["servers", "groups", "votes"] = "servers"
    uncertain: bool = False
    """Whether it is not known if there is a quorum. Then ``has_quorum`` is false."""
    unknown: int = 0
    """The number of voters whose role is ``unknown``."""
    lower_bound: bool = False
    """Whether ``up`` and ``fault_tolerance`` may be too low, because Zooscope cannot see every voter."""
    membership_known: bool = True
    """Whether the voters are known. If not, ``size`` and ``required`` describe only the known addresses."""


class Ensemble(Message, frozen=True):
    servers: dict[str, Server]
    quorum: Quorum
    leader: str = ""
    """The id of the server that leads."""
    epoch: int | None = None
    """The epoch of the ensemble's leader, which is the high half of its zxid. It is not the epoch of frames."""
    tick: int = 0
    """tickTime in ms; 0 if it is not known."""
    missing: str = ""
    """What the servers do not report, and the setting that would help."""
    processes: dict[str, ProcessState] = {}
    """In a lab: processes of servers that are not members, because they have not joined yet or were removed. By id."""
    answered: bool = True
    """Whether any server has ever answered. Until then, nothing is known about the quorum."""
    lost_since: Ms | None = None
    """Since when there has been no quorum. Every page and alert uses this time."""
    unidentified_outside: int = 0
    """How many of the voters whose role is ``unknown`` are known to be outside the quorum, though not which ones."""
    foreign: list[str] = []
    """Addresses of the connect string that lead to another ensemble or standalone server than the one shown."""


# Topic ``servers``: what servers tell beyond topic ``ensemble``, their quorum in words, and who has led them.


class MissingMetrics(Message, frozen=True):
    """Something that a server did not tell."""

    source: Literal["mntr", "AdminServer", "hidden"]
    """Where it would come from; ``hidden``: it is left out because some znodes are hidden on this cluster."""
    reason: str
    setting: str = ""
    """Which setting would help."""


class ServerDetail(Message, frozen=True):
    """What one server told beyond `Server`."""

    latency_min: float | None = None
    latency_max: float | None = None
    """The shortest and the longest latency in ms since it got its role."""
    source: Literal["", "mntr", "AdminServer"] = ""
    """Where the fields from ``watches`` to ``observers`` come from."""
    watches: int | None = None
    ephemerals: int | None = None
    data_size: int | None = None
    """The approximate size of all paths and data, in bytes."""
    serving: Ms | None = None
    """When it began to serve in its role. Each election begins this again."""
    open_files: int | None = None
    max_files: int | None = None
    followers: int | None = None
    """If it leads: voters that follow it and are in sync."""
    observers: int | None = None
    """If it leads: observers that are in sync."""
    snapshot_zxid: Hex = ""
    snapshot_at: Ms | None = None
    """When that snapshot was written, by the server's clock."""
    missing: list[MissingMetrics] = []


class QuorumGroup(Message, frozen=True):
    """Voters that need more than half of their weight. A quorum by majority is one group, in which each weighs 1."""

    name: str
    """Its number in the configuration; empty if there are no groups."""
    weight: int
    required: int
    up_weight: int
    """The weight of the servers that answer."""
    weights: dict[str, int]
    """The weight of each voter, by id."""


class QuorumSummary(Message, frozen=True):
    """The quorum in words and numbers."""

    headline: str
    """Such as '3 of 5 up: can lose none'"""
    sentences: list[str]
    groups: list[QuorumGroup]
    required: int
    """How many groups need their majority."""
    worst: list[str] = []
    """The smallest set of servers whose failure would end the quorum; empty if there is none."""


class LeaderTerm(Message, frozen=True):
    """For how long one server led. A new election makes a new one, be it of the same server."""

    epoch: int
    leader: str
    since: Ms
    """When it began to lead."""
    exact: bool = False
    """Whether ``since`` is from the leader itself. Otherwise it is when Zooscope first saw it lead."""
    first_observed: bool = False
    """Whether it is the first leader that Zooscope saw. It may have led before that."""
    until: Ms | None = None
    """When Zooscope first saw that it no longer led."""
    reason: str = ""
    """Why it ended, if that is known."""
    gap_low: float | None = None
    """How long nobody led before it, in ms: at least."""
    gap_high: float | None = None
    """And at most."""
    election: float | None = None
    """How long the vote took, in ms, as the leader measured it."""
    outage: float | None = None
    """How long the leader itself had no leader, in ms, as it measured it."""


class RestartedServer(Message, frozen=True):
    """One server of a `RollingRestart`."""

    state: Literal["pending", "restarting", "restarted", "skipped"] = "pending"
    """``restarting``: the server is down. ``restarted``: it is serving again. ``skipped``: a user skipped it."""
    down_at: Ms | None = None
    """Since when it did not answer."""
    up_at: Ms | None = None
    """When it served again."""


class RollingRestart(Message, frozen=True):
    """The progress of a rolling restart."""

    user: str
    """Who began it."""
    started_at: Ms
    servers: dict[str, RestartedServer]
    message: str
    """What to do now, or what to wait for."""
    next: str = ""
    """The server that is to be restarted next."""
    safe: bool = False
    """Whether it can be restarted now."""
    ended_at: Ms | None = None
    forced: bool = False
    """Whether the quorum may be lost meanwhile."""


class Servers(Message, frozen=True):
    details: dict[str, ServerDetail]
    """The servers by id, without those that are down or know no leader."""
    quorum: QuorumSummary
    terms: dict[str, LeaderTerm]
    """The last 50, by number. The latest has the highest number."""
    observed_since: Ms
    """Since when Zooscope has watched who leads."""
    leaderless_since: Ms | None = None
    """Since when there has been no quorum, and so no leader."""
    restart: RollingRestart | None = None
    """The one that is under way, or else the last one."""


class RestartServers(Request, frozen=True):
    """``ensemble.restart``. ``skip`` continues without the server ``id``, and ``cancel`` stops. Answered with the
    `RollingRestart`. Refused with 'would-lose-quorum' if the quorum needs all servers, unless with ``force``."""

    action: Literal["start", "skip", "cancel"] = "start"
    id: str = ""
    force: bool = False
    by: str = ""


# Parameters and values of the calls that change who belongs to an ensemble.
#
# ``ensemble.preview`` (`Reconfigure` → `Preview`) tells what would become of it and changes nothing;
# ``ensemble.reconfig`` (`Reconfigure` → `Reconfigured`) changes it, once; ``ensemble.verdict`` (`JudgeMembers` →
# `zkbridge.protocol.editing.Verdict`) tells what became of a change whose result was lost.

Vote = Literal["participant", "observer"]


class ServerSpec(Request, frozen=True):
    """A ``server.N=…`` line of the configuration. An empty ``client_host`` means all interfaces."""

    id: str
    host: str
    quorum: int
    """Port on which it takes its followers, while it leads."""
    election: int
    client: int
    """Port for clients."""
    role: Vote = "participant"
    client_host: str = ""


class Reconfigure(Request, frozen=True):
    """What is wanted. ``version`` is that of the configuration that somebody has seen; '' for whatever there is."""

    version: Hex = ""
    add: list[ServerSpec] = []
    remove: list[str] = []
    roles: dict[str, Vote] = {}
    """Members that get or lose their vote, by id."""
    force: bool = False
    """Add a server although it does not answer, or has not caught up. A quorum is never lost by it."""


class MemberStatus(Message, frozen=True):
    """The current status of a server in the new configuration."""

    message: str
    """'is a follower, in sync'"""
    counts: bool = False
    """Whether it counts for the new configuration's quorum at once."""
    in_sync: bool = False
    """Whether it is a follower or an observer that has caught up with the leader."""


class Preview(Message, frozen=True):
    """The preview of a reconfiguration. ``refused`` is set if it would be rejected."""

    version: Hex
    before: list[ServerSpec]
    after: list[ServerSpec]
    quorum_before: Quorum
    quorum_after: Quorum
    message: str
    """'4 voters, quorum of 3, fault tolerance stays at 1'"""
    answers: dict[str, MemberStatus]
    notes: list[str] = []
    """What is to be known before it is done: a new election, processes that go on."""
    refused: Problem | None = None


class Reconfigured(Message, frozen=True):
    """The configuration after a reconfiguration. ``version`` is also the zxid of the change."""

    version: Hex
    members: list[ServerSpec]
    message: str
    reconciled: bool = False
    """The answer was lost, and the configuration read instead."""


class JudgeMembers(Request, frozen=True):
    """``wanted``: the change whose end is not known; requested at ``at``. Answered with problem ``invalid-state``
    while it may still take effect."""

    wanted: Reconfigure
    at: Ms
