"""Topic ``groups``: the systems, elections, locks and registries found anywhere in the tree."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Hex, Message, Ms, Path, Sources

Kind = Literal["", "election", "lock", "membership", "registry"]
"""'': sessions hold ephemerals there, and no known system has that layout."""

Condition = Literal["ok", "attention", "broken", "unknown"]
"""``broken``: a required leader is missing, or data is unavailable. ``unknown``: not enough is known to call it ok."""


_LONG = 24
"""Letters of a name that a person still reads: '_c_<UUID>-latch-0000000001' is longer."""


class Member(Message, frozen=True):
    path: Path
    session: Hex = ""
    """Its ephemeral owner; '' where its znode is persistent: a service, or a place in line that no session holds."""
    number: int | None = None
    label: str = ""
    """What its system calls it; at most 200 characters."""
    shares: bool = False
    """A reader: it holds the lock together with others, and waits only for a writer."""
    note: str = ""
    """What its system tells of it, in a few words: 'replica, 0 bytes behind'."""

    @property
    def called(self) -> str:
        """Its label, or else the name of its znode if that is short and sequential, or else its session.

        A fixed name such as 'leader' describes a role and does not identify a member.
        """
        own = self.path.rpartition("/")[2]
        if self.label or not self.session or (len(own) <= _LONG and own[-9:].isdigit()):
            return self.label or own
        return f"session {self.session}"


class MissingMember(Message, frozen=True):
    """A member that went away in the last 24 hours and has not come back."""

    name: str
    since: Ms | None = None
    """None where it went while Zooscope saw nothing."""


class Group(Message, frozen=True):
    path: Path
    kind: Kind
    layout: str
    """The system or recipe; '' where no known one has this layout."""
    members: list[Member]
    """In the group's own order: by sequence number, else by name."""
    leader: Path = ""
    """'' also where the first in line is persistent."""
    leader_session: Hex = ""
    """The session of that. Where a znode is deleted and made again, another one may lead under the same path."""
    since: Ms | None = None
    """When the leader made the znode that only who leads has, on the ensemble's clock. None where no znode tells since
    when it leads."""
    certain: bool = True
    """False where two readings are possible (election or lock)."""
    reason: str = ""
    """How it was recognised, in words."""
    line: bool = False
    """Its members stand in line by number: the first leads or holds the lock, each other waits for one before it."""
    role: str = ""
    """What its system calls who leads: 'primary', 'controller', 'holder'; '' where it has no word for it."""
    name: str = ""
    """Its name in its own configuration, such as that of a database cluster."""
    state: Condition = "unknown"
    message: str = ""
    """How it is, in one or two plain sentences."""
    problems: list[str] = []
    """What needs attention, a sentence each."""
    critical: list[str] = []
    """The problems in ``problems`` that make data unavailable, such as shards without a leader."""
    next: Path = ""
    """Who leads when the leader is lost, where that is known."""
    no_failover: str = ""
    """Why nobody would, a sentence; '' where somebody may."""
    stable_names: bool = False
    """Its members keep their names: one that comes back has the name that it had."""
    missing: list[MissingMember] = []
    """Those that are missing, where names are ``stable_names``. ``state`` and ``message`` tell of them too."""
    failed: bool = False
    """Its declaration failed: who leads it is not known."""
    incomplete: bool = False
    """Some of its data is unread, malformed or too large to analyze, so it may have problems that are not listed."""
    sources: Sources | None = None

    @property
    def leads(self) -> str:
        """What the leader is called; '' while nobody leads."""
        return next((member.called for member in self.members if self.leader and member.path == self.leader), "")


LossReason = Literal["unknown", "expired", "released"]
"""``released``: the leader resigned or closed its session, or a user ended it, so no session timeout was involved."""


class FailoverTiming(Message, frozen=True):
    """How long a change of leader took. The outage is the detection time plus the election time."""

    election_ms: float
    """From the deletion of the previous leader's znode until the new leader took over."""
    reason: LossReason
    detection_ms: float | None = None
    """From the failure until that deletion. It is known only in the lab, which records when a process fails."""
    session_timeout_ms: int | None = None
    """The previous leader's. Detection takes at most this long, rounded up to the servers' next tick."""


class Leadership(Message, frozen=True):
    """A time in which one session led a group, or nobody."""

    leader: str
    """What the leader is called; '' while nobody led."""
    since: Ms
    until: Ms | None = None
    """None while it lasts."""
    session: Hex = ""
    since_or_earlier: bool = False
    """It was so already when Zooscope looked, at ``since``: it may have begun earlier."""
    sources: Sources | None = None
    failover: FailoverTiming | None = None
    """The failover that started this term, if Zooscope observed all of it."""


class Groups(Message, frozen=True):
    groups: dict[Path, Group]
    leader_history: dict[Path, list[Leadership]] = {}
    """Who led each group in the last 24 hours, the first first. What was before the first is not known."""
    omitted_count: int = 0
    """Groups that are left out, because there are too many to send. Those that need attention are sent first."""


# Topic ``diagram`` (or ``diagram?group=PATH``): the nodes of the application, in fixed slots.

NodeState = Literal["starting", "alive", "silent", "paused", "dead", "unheld"]


class Fired(Message, frozen=True):
    """A watch that fired: drawn as a fading arc for 10 s."""

    on: str
    """Id of the node whose znode was watched."""
    path: Path
    at: Ms


class Node(Message, frozen=True):
    """A process of the application: one of the lab's, or a session seen in a group of the tree.

    ``silent``: its process is gone or unheard while its session still lives.
    ``dead``: its znodes are gone; it stays as a tombstone until dismissed.
    ``unheld``: no process, but a persistent znode in line. Its id is the path. Everybody behind it waits until somebody
    deletes it.
    What the tree says: ``znode``, ``place``, ``leads``.
    What the node itself says: ``elected_at``, ``acknowledges``, ``connection``.
    """

    id: str
    name: str
    slot: int
    numeral: str
    """The number of a lab's node; '' for others."""
    state: NodeState
    since: Ms
    joined_at: Ms | None = None
    session: Hex = ""
    timeout: int = 0
    """Negotiated, ms."""
    requested_timeout: int = 0
    """Asked for, ms."""
    server: str = ""
    """Id of the server that its session is on."""
    last_seen_at: Ms | None = None
    """Last sign of life that its server reports."""
    group: Path = ""
    znode: Path = ""
    """Its candidate or member in the group on the stage; of a dead node, the last one."""
    number: int | None = None
    place: int | None = None
    """1 leads, 2 is next. None where the order does not say who leads: several may hold a read lock at once, and an
    explicit leader need not have the lowest number."""
    leads: bool = False
    leads_since: Ms | None = None
    watches: list[str] = []
    """Ids of the nodes whose znodes it watches, 8 at the most: as its own requests show; where nobody reads these, of a
    lab's node as it says itself, and of others as servers listed it. Then an empty list means that it is not known whom
    they watch."""
    traced: bool = False
    """Whether its requests are read."""
    problem: str = ""
    """What its requests show that it does wrong in the group's election: one or two sentences."""
    elected_at: Ms | None = None
    """When the node itself learnt that it leads."""
    acknowledges: str = ""
    """Id of the node that this node says leads."""
    connection: Literal["", "connected", "suspended", "lost"] = ""
    owns: list[Path] = []
    expires_at: Ms | None = None
    """While silent or paused: when its session will expire."""
    expiry: Literal["", "server", "estimated"] = ""
    """Where ``expires_at`` comes from: the ensemble's leader, or our own reckoning."""
    cause: str = ""
    """Of a dead or silent one: 'kill -9', 'stopped', 'paused too long', 'its session expired'."""
    ended_at: Ms | None = None
    """When its process ended."""
    detection_ms: float | None = None
    """ms from the end of the process to the deletion of its znodes."""
    fired: Fired | None = None
    link: str = ""
    """How its links to servers are, where a lab cut them or slowed them down: 'cut off', 'cut one way', 'partly cut
    off', 'slow'."""
    pid: int | None = None
    lab: bool = False
    actions: list[str] = []
    """What makes sense now: of ``stop``, ``kill``, ``pause``, ``resume``, ``start``, ``dismiss``."""
    sources: Sources | None = None


Way = Literal["", "killed", "stopped", "paused", "cut off", "ended"]


class Failover(Message, frozen=True):
    """The last change of the application's leader."""

    at: Ms
    before: str
    after: str
    detection_ms: float | None = None
    """ms from when the old leader was killed, paused, cut off …, as ``cause`` says, to the deletion of its znode."""
    election_ms: float | None = None
    """ms from that deletion to the new leader's own word."""
    cause: Way = ""
    """How the old leader was lost; '' where that is not known. 'ended': a person ended its session."""


class Diagram(Message, frozen=True):
    nodes: dict[str, Node]
    group: Path = ""
    layout: str = ""
    """How the group is laid out: 'course', 'kazoo Lock or Election', 'Curator LeaderLatch' …"""
    leader: str = ""
    role: str = ""
    """What its system calls the leader; '' where it has no word for it."""
    next: str = ""
    slots: int = 0
    """Highest slot in use + 1."""
    failover: Failover | None = None
    expiry_low: int = 0
    expiry_high: int = 0
    """Of a killed node: its znodes go between these, ms after the kill."""
    blocked_by: Path = ""
    """The first znode in line, where it is persistent: then nobody leads until it is deleted."""
    watches_listed_at: Ms | None = None
    """When servers listed the watches that are shown, where that was more than 5 s ago."""
    leaderless: bool = False
    """Nobody leads the ensemble: until somebody does, no session expires, and none can be closed."""
    followed: Path = ""
    """The group whose members have lanes on the timeline."""
    followed_leader: str = ""
    """Name of who leads that."""
