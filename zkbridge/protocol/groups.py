"""The ``groups`` and ``diagram`` topics: the applications, elections, locks and registries detected in the tree."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Hex, Message, Ms, Path, Sources
from zkbridge.protocol.ensemble import LinkFault

GroupKind = Literal["", "election", "lock", "membership", "registry"]
"""The type of a group. Empty if sessions own ephemeral znodes under its path, but the layout is not recognized."""

GroupHealth = Literal["ok", "attention", "broken", "unknown"]
"""The health of a group.

``broken`` means that a required leader is missing or that data is unavailable. ``unknown`` means that there is too
little information to call the group healthy.
"""


# Longer znode names, such as Curator's "_c_<UUID>-latch-0000000001", are not shown as member names.
_MAX_READABLE_NAME_LENGTH = 24


class Member(Message, frozen=True):
    path: Path
    session: Hex = ""
    """The ephemeral owner. Empty if the znode is persistent, such as a service entry or an orphaned candidate."""
    number: int | None = None
    """The sequence number of the member's znode, if it has one."""
    label: str = ""
    """The application's name for the member, at most 200 characters."""
    shares: bool = False
    """Whether the member is a reader in a read-write lock. Readers share the lock, and wait only for writers."""
    note: str = ""
    """A short status from the application, such as "replica, 0 bytes behind"."""

    @property
    def display_name(self) -> str:
        """The label, or else the znode's name if it is short and sequential, or else the session.

        A fixed name such as "leader" describes a role and does not identify a member.
        """
        znode_name = self.path.rpartition("/")[2]
        if self.label:
            return self.label
        is_sequential = znode_name[-9:].isdigit()  # A negative sequence number can have as few as nine digits.
        if not self.session or (is_sequential and len(znode_name) <= _MAX_READABLE_NAME_LENGTH):
            return znode_name
        return f"session {self.session}"


class MissingMember(Message, frozen=True):
    """A member that left in the last 24 hours and has not returned."""

    name: str
    since: Ms | None = None
    """When the member left. None if it left while Zooscope was not connected."""


class Group(Message, frozen=True):
    """An application, election, lock or registry that was detected in the tree."""

    path: Path
    kind: GroupKind
    layout: str
    """The name of the application or recipe. Empty if the layout is not recognized."""
    members: list[Member]
    """The members, sorted by sequence number if they have one, and otherwise by name."""
    leader: Path = ""
    """The path of the leader's znode. Empty if there is no leader, for example if the first candidate is persistent."""
    leader_session: Hex = ""
    """The leader's session. It distinguishes successive leaders that use the same path."""
    since: Ms | None = None
    """When the leader took over: the ``ctime`` of its dedicated leader znode. None if the layout has no such znode."""
    certain: bool = True
    """False if the layout is ambiguous, such as one that both elections and locks use."""
    reason: str = ""
    """How the layout was recognized."""
    line: bool = False
    """Whether the members form a queue ordered by sequence number.

    In such a queue, the first member is the leader or holds the lock, and the others wait.
    """
    role: str = ""
    """The application's term for its leader, such as "primary", "controller" or "holder". Can be empty."""
    name: str = ""
    """The name from the application's own configuration, such as that of a database cluster."""
    state: GroupHealth = "unknown"
    message: str = ""
    """The state as plain text: ``subject``, ``description`` and ``problems``, limited in length."""
    subject: str = ""
    """The leader's name, if ``message`` starts with it. Otherwise empty."""
    description: str = ""
    """The part of ``message`` between ``subject`` and ``problems``."""
    problems: list[str] = []
    """One sentence per problem."""
    critical: list[str] = []
    """The problems in ``problems`` that make data unavailable, such as shards without a leader."""
    next: Path = ""
    """The path of the member that would become the next leader, if that is known."""
    no_failover: str = ""
    """Why no member could take over from the leader. Empty if a member can."""
    stable_names: bool = False
    """Whether members keep their names when they rejoin."""
    missing: list[MissingMember] = []
    """The members that left and have not returned. They also affect ``state`` and ``message``.

    They are tracked only if ``stable_names`` is set.
    """
    failed: bool = False
    """Whether Zooscope's code for this application raised an error, so that the leader is unknown."""
    incomplete: bool = False
    """Whether some data is unread, malformed or too large to analyze, so that ``problems`` may be incomplete."""
    has_tables: bool = False
    """Whether the ``application.table`` command has details about this group."""
    sources: Sources | None = None

    @property
    def leader_name(self) -> str:
        """The leader's display name, or an empty string if there is no leader."""
        return next((member.display_name for member in self.members if self.leader and member.path == self.leader), "")


LossReason = Literal["unknown", "expired", "released"]
"""Why a leader lost its role.

``released`` means that the leader resigned or closed its session, or that a user ended the session. No session timeout
was involved.
"""


class FailoverTiming(Message, frozen=True):
    """How long a change of leader took. The outage is the detection time plus the election time."""

    election_ms: float
    """The time from the deletion of the previous leader's znode until the new leader took over."""
    reason: LossReason
    detection_ms: float | None = None
    """The time from the leader's failure until its znode was deleted. Only the lab records when a process fails."""
    session_timeout_ms: int | None = None
    """The previous leader's session timeout. Detection takes at most this long, rounded up to the next server tick."""


class Leadership(Message, frozen=True):
    """A period in which one session led a group, or in which it had no leader."""

    leader: str
    """The leader's display name. Empty for a period without a leader."""
    since: Ms
    until: Ms | None = None
    """When the period ended. None if it has not ended."""
    session: Hex = ""
    since_or_earlier: bool = False
    """Whether ``since`` is only the first observation, so that the period may have started earlier."""
    sources: Sources | None = None
    failover: FailoverTiming | None = None
    """The failover that started this term, if Zooscope observed all of it."""


class Groups(Message, frozen=True):
    groups: dict[Path, Group]
    leader_history: dict[Path, list[Leadership]] = {}
    """Each group's leader terms of the last 24 hours, oldest first. Nothing is known about earlier times."""
    omitted_count: int = 0
    """The number of groups beyond the size limit. Groups with problems are sent first."""


# The ``diagram`` topic (or ``diagram?group=PATH``): an application's nodes, in fixed slots.

NodeState = Literal["starting", "alive", "unresponsive", "paused", "dead", "orphaned"]


class Fired(Message, frozen=True):
    """A watch that fired. The diagram draws it as an arc that fades over 10 s."""

    on: str
    """The ID of the node that owned the watched znode."""
    path: Path
    at: Ms


class Node(Message, frozen=True):
    """An application process: a lab node, or a session that owns a member of a group.

    States:

    - ``unresponsive``: the process has exited or stopped responding, but its session has not expired yet.
    - ``dead``: its znodes were deleted. It remains as a tombstone until it is dismissed.
    - ``orphaned``: a persistent candidate without a process, whose ID is its path. It blocks all later candidates.

    ``znode``, ``position`` and ``leads`` are derived from the tree. ``elected_at``, ``acknowledges`` and ``connection``
    are reported by the node itself.
    """

    id: str
    name: str
    slot: int
    """The node's fixed position in the diagram, starting at 0."""
    numeral: str
    """The number that labels a lab node in the diagram, such as "3" for ``node-3``. Empty for other nodes."""
    state: NodeState
    since: Ms
    """When the node entered its current state."""
    joined_at: Ms | None = None
    session: Hex = ""
    timeout: int = 0
    """The negotiated session timeout in ms."""
    requested_timeout: int = 0
    """The requested session timeout in ms."""
    server: str = ""
    """The ID of the server that the node is connected to."""
    last_seen_at: Ms | None = None
    """The session's last activity, as its server reports it."""
    group: Path = ""
    znode: Path = ""
    """The node's znode in the displayed group. A dead node keeps the path of its last znode."""
    number: int | None = None
    """The sequence number of ``znode``."""
    position: int | None = None
    """The node's position in the election, where 1 is the leader.

    None if the order does not determine the leader, as with read locks or a dedicated leader znode.
    """
    leads: bool = False
    leads_since: Ms | None = None
    watches: list[str] = []
    """The IDs of up to 8 nodes whose znodes this node watches.

    They come from the first available source: the node's traced requests, a lab node's own report, or the servers'
    watch lists. If the source is the servers' lists, an empty list means that the watches are unknown.
    """
    traced: bool = False
    """Whether the node's requests pass through the tracing proxy."""
    problem: str = ""
    """A mistake that tracing has found in the node's election logic, in one or two sentences."""
    elected_at: Ms | None = None
    """When the node learned that it is the leader."""
    acknowledges: str = ""
    """The ID of the node that this node considers the leader."""
    connection: Literal["", "connected", "suspended", "lost"] = ""
    ephemerals: list[Path] = []
    expires_at: Ms | None = None
    """When the session of an unresponsive or paused node will expire."""
    expiry: Literal["", "server", "estimated"] = ""
    """Whether the ensemble's leader reported ``expires_at``, or Zooscope estimated it."""
    cause: str = ""
    """Why the node is dead or unresponsive, such as "kill -9" or "its session expired"."""
    ended_at: Ms | None = None
    """When the node's process ended."""
    detection_ms: float | None = None
    """The time from the end of the process until the deletion of its znodes."""
    fired: Fired | None = None
    """The node's most recently fired watch."""
    link: LinkFault = ""
    """The fault on the node's links to the servers, if any."""
    pid: int | None = None
    lab: bool = False
    actions: list[str] = []
    """The actions that are possible now: ``stop``, ``kill``, ``pause``, ``resume``, ``start``, ``dismiss``."""
    sources: Sources | None = None


FailureCause = Literal["", "killed", "stopped", "paused", "partitioned", "ended"]


class Failover(Message, frozen=True):
    """The last change of the application's leader."""

    at: Ms
    before: str
    after: str
    detection_ms: float | None = None
    """The time from the previous leader's failure until the deletion of its znode."""
    election_ms: float | None = None
    """The time from the deletion of the previous leader's znode until the new leader reported its election."""
    cause: FailureCause = ""
    """How the previous leader failed, or empty if that is unknown. ``ended`` means that a user expired its session."""


class Diagram(Message, frozen=True):
    nodes: dict[str, Node]
    group: Path = ""
    layout: str = ""
    """The name of the group's layout, such as "course" or "Curator LeaderLatch"."""
    leader: str = ""
    role: str = ""
    """The application's term for its leader. Can be empty."""
    next: str = ""
    slots: int = 0
    """The highest slot in use, plus one."""
    failover: Failover | None = None
    expiry_low: int = 0
    """The shortest time, in ms, from killing a node until the deletion of its znodes."""
    expiry_high: int = 0
    """The longest time, in ms, from killing a node until the deletion of its znodes."""
    blocked_by: Path = ""
    """The path of the first candidate, if that znode is persistent. There is no leader until it is deleted."""
    watches_listed_at: Ms | None = None
    """When the servers listed the displayed watches, if that was more than 5 s ago."""
    leaderless: bool = False
    """Whether the ensemble has no leader. Without a leader, sessions neither expire nor close."""
    followed: Path = ""
    """The group whose members have lanes on the timeline."""
    followed_leader: str = ""
    """The name of the leader of the ``followed`` group."""
