"""Makes events of all that is known: transactions, groups, records of processes, roles of servers, gaps. Keeps what is
known of each process, and decides why a session ended. Pure.

Each kind of observation comes in by one method. What different sources tell comes in any order; which event caused
which follows from whom and which path they name.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from math import inf
from typing import Any, TypeVar

import msgspec

from zkbridge.applications.detector import MOST_MEMBERS
from zkbridge.events import types as ev
from zkbridge.events.detection import LeadershipLoss, LossTracker
from zkbridge.events.log import Key, Log, causes, follow
from zkbridge.events.names import Names, keep
from zkbridge.events.process import Process
from zkbridge.events.types import Event
from zkbridge.model.members import Shift
from zkbridge.model.observations import Probe, hexadecimal
from zkbridge.model.process_log import TIME_LIMIT, Record, is_node
from zkbridge.model.text import clean
from zkbridge.model.znode import name_of, parent_of
from zkbridge.protocol.base import Hex, Ms, Path, Sources
from zkbridge.protocol.ensemble import SERVING_ROLES, Quorum, Role
from zkbridge.protocol.groups import Group, Member
from zkbridge.protocol.sessions import SessionEndCause
from zkbridge.protocol.znodes import Change, get_sequence_number

AT_ONCE = 500
"""ms from the end of a process within which it may have closed its session itself."""

IMMEDIATE_REJOIN_MS = 2_000
"""A member that rejoins within this time is not reported as having left."""

_AFTER = 2_000
"""ms within which what a node does follows from its watch, or from its joining."""

_ASIDE, _ASKED = 1_000, 30_000
"""In ms: how far clocks may differ; and how soon after the request to end it a session has to end, so that the request
counts as the cause."""

_UNLED = 5_000
"""If enough servers answer and none leads for this many ms, it is more than a normal election."""

_RESTARTS = 60_000
"""If a member comes back later than this many ms after it left, this is a new event, not the end of a restart."""

_VACANT = 60_000
"""ms without a leader after which the next one is news of its own."""

_MOST = 5_000
"""Sessions and paths that are remembered beside those that live."""

_ZNODE_EVENTS: dict[str, type[ev.ZnodeEvent]] = {
    "data": ev.ZnodeChanged,
    "deleted": ev.ZnodeDeleted,
    "acl": ev.AclChanged,
}

EventT = TypeVar("EventT", bound=Event)


def about_node(record: Record) -> Record:
    """A record of a link, told from the node's side: its action then ends in '-back' where only what goes to it is
    meant. Other records are as they were."""
    if record.kind not in ("fault", "healed") or not is_node(record.to):
        return record
    action = record.action if record.both else f"{record.action}-back"
    return msgspec.structs.replace(record, who=record.to, to=record.who, action=action)


class Chronicle:
    """``owned``: the ephemerals of a session as of now. What is older than ``start`` was read from old records.
    ``around``: path of the system that a znode is part of, '' for none. None for a lab: that is told of by its znodes,
    and other ensembles by the systems that run on them."""

    def __init__(
        self,
        log: Log,
        start: Ms,
        owned: Callable[[Hex], Collection[Path]],
        names: Names,
        around: Callable[[Path], Path] | None = None,
    ) -> None:
        self.log, self.start, self.owned = log, start, owned
        self.lab, self._around = around is None, around or (lambda path: "")
        self.processes: dict[str, Process] = {}
        """What is known of each node and server of a lab, by their ids."""
        self.groups: dict[Path, Group] = {}
        self.names = names
        self.quorum: Quorum | None = None
        self.leader = ""
        """Id of the server that leads."""
        self.led = ""
        """Who leads, or led last."""
        self.led_since = start
        """Since when it does."""
        self.lost: ev.QuorumLost | None = None
        """The loss of the quorum, while it lasts."""
        self._regained: ev.QuorumRestored | None = None
        """Its end, until it is known in which epoch the ensemble is led."""
        self._epoch = 0
        """The last one in which it was seen to be led."""
        self.gap: Event | None = None
        """The loss of Zooscope's own connection, while it lasts."""
        self.ended: Event | None = None
        """How the bridge before this one ended."""
        self._back: Event | None = None
        self._leading: dict[Path, tuple[Path, str, bool]] = {}
        """Of each group, the member that leads, whose it is, and `led_by_one`, as the log tells it."""
        self._began: dict[Path, Event] = {}
        """The event by which that began."""
        self.losses = LossTracker(owned)
        self._vacancies: dict[Path, LeadershipLoss] = {}
        """For each leaderless group, how its last term ended."""
        self._again = False
        self._whose: dict[Hex, str] = {}
        self._owners: dict[Path, str] = {}
        self._groups: dict[Path, Path] = {}
        """Members, those that are gone too, and their groups."""
        self._entries: dict[Path, str] = {}
        """Nodes' entries in a registry, and their names."""
        self._stored: dict[Hex, str] = {}
        self._deleted: dict[Hex, Hex] = {}
        """The transaction in which a session last lost a znode that is not told of."""
        self._servers: set[str] = set()
        """Those that were seen serving."""
        self._down: set[str] = set()
        """Servers that have not served since they were down."""
        self._unseen: dict[Path, Event] = {}
        """See `unseen`."""
        self._held = False
        self._looked: Ms = inf
        """When the tree was read for the first time."""

    # ---- who is who ----

    def who(self, session: Hex) -> str:
        """The node that has a session; where none is known, the session itself."""
        return self._whose.get(session, session)

    def owner(self, path: Path) -> str:
        """Whose ephemeral is, or was, at ``path``; '' where it is not known."""
        return self.who(self._owners.get(path, ""))

    def process(self, who: str) -> Process:
        """What is known of a node or server. Of a client that is neither, that is its session."""
        return self.processes.get(who) or Process(who, session=who if who.startswith("0x") else "")

    def leads(self, group: Path) -> str:
        """Who is first in line in the tree; '' for nobody."""
        known = self.groups.get(group)
        return self.owner(known.leader) if known is not None and known.leader else ""

    def leads_since(self, group: Path) -> Ms | None:
        """When its leader began to lead; None where nobody saw that."""
        event = self._began.get(group)
        return event.at if isinstance(event, ev.LeaderElected) and not event.found else None

    def name(self, who: str) -> str:
        """What a node or a client is called; '' where that is not known."""
        return who if is_node(who) else self.names.of(who)

    def holder(self, session: int) -> str:
        """The name of who has a session; '' where that is not known."""
        return self.name(self.who(hexadecimal(session)))

    def called(self, who: str) -> str:
        """Its name, else its session."""
        return self.name(who) or (f"session {who}" if who else "an unknown session")

    def led_by_one(self, group: Path) -> bool:
        """Whether one member leads it, or should. Readers hold a lock together, and members may be equals."""
        known = self.groups.get(group)
        if known is None or any(member.shares for member in known.members):
            return False
        return known.kind == "election" or (known.kind == "lock" and known.line)

    def system(self, group: Path) -> Group | None:
        """What is known by its declaration, and told of in its own words."""
        known = self.groups.get(group)
        return None if self.lab or known is None or not known.kind else known

    def _known(self, path: Path) -> bool:
        """Whether it is a member of a group whose layout is known."""
        group = self.groups.get(self._groups.get(path, ""))
        return group is not None and bool(group.kind)

    # ---- the tree ----

    def tree(
        self, changes: Sequence[Change], groups: Mapping[Path, Group | None], now: Ms, *, first: bool = False
    ) -> None:
        """Changes that the tree has taken in, and the groups that differ since, None for one that is no more.
        ``first``: it was read for the first time, so nobody came."""
        if first:
            self._looked = now
        # Where a declaration failed, it is not known who leads and who is missing: no event says that anybody went.
        groups = {path: group for path, group in groups.items() if group is None or not group.failed}
        before = {path: self.groups.get(path) for path in groups}
        self._know(groups, before)
        if self._back is not None:
            self._back.count += sum(change.inferred for change in changes)
        together = Counter(change.owner for change in changes if change.kind == "deleted" and change.owner)
        for change in changes:
            self._change(change, before, together)
        at = max((change.at for change in changes if not change.inferred), default=now)
        for path, old in before.items():
            new = self.groups.get(path)
            if new is None and old is not None:
                self._add(ev.GroupRemoved, at, group=path)
            elif new is not None:
                self._leads(new, old, at, first)
                if old is not None and new.stable_names and max(len(new.members), len(old.members)) < MOST_MEMBERS:
                    self._missing(new, _differ(new, old), at)

    def _know(self, groups: Mapping[Path, Group | None], before: Mapping[Path, Group | None]) -> None:
        """Take in the groups, with their members and names."""
        for path, group in groups.items():
            if group is None:
                self.groups.pop(path, None)
                self._leading.pop(path, None)
                self._began.pop(path, None)
                self._vacancies.pop(path, None)
                continue
            self.groups[path] = group
            differ = _differ(before[path], group)
            for member in differ:
                self._keep(self._groups, member.path, path)
                self._keep(self._owners, member.path, member.session)
            self.names.read(group, differ)

    def _change(self, change: Change, before: Mapping[Path, Group | None], together: Counter[Hex]) -> None:
        """``before``: how the groups were that differ. ``together``: how many znodes each session lost, until that is
        told."""
        path, kind = change.path, change.kind
        if change.owner and kind in ("created", "deleted"):
            self._keep(self._owners, path, change.owner)
        silent = self._inside(change, before)
        if kind == "deleted" and change.owner:
            self._went(change, together.pop(change.owner, 0), silent=silent)
        elif silent:
            return  # how a system goes about its work is its own matter
        elif kind == "created" and change.owner and self._known(path):
            cause = ("session", change.owner) if is_node(self.who(change.owner)) else None
            self._returns(self._see(ev.MemberJoined, change, cause, ("came", path)))
        elif change.inferred or path in before:
            return
        elif kind == "created":
            self._see(ev.ZnodeCreated, change, count=change.writes, modes={_create_mode(change): change.writes})
        elif kind in _ZNODE_EVENTS:
            self._see(_ZNODE_EVENTS[kind], change, key=(kind, path) if kind == "deleted" else None, count=change.writes)

    def _inside(self, change: Change, before: Mapping[Path, Group | None]) -> bool:
        """Whether it is how a system goes about its work, and not that somebody comes, goes or leads."""
        path, kind = change.path, change.kind
        known = self.system(self._groups.get(path, ""))
        if known is None:
            return bool(self._around(path)) or (parent_of(path) != "/" and self.system(parent_of(path)) is not None)
        if kind not in ("created", "deleted"):
            return True
        if known.line:
            return False
        # Who has another znode there stays, and who came to lead is told to lead.
        old = before.get(known.path, known) if kind == "created" else known
        leads = kind == "created" and (path, change.owner) == (known.leader, known.leader_session)
        return leads or (old is not None and any(member.session == change.owner for member in old.members))

    def _went(self, change: Change, together: int, *, silent: bool) -> None:
        """An ephemeral is gone. ``together``: with so many of its session; 0 where their end was noted already.
        ``silent``: only their end is told."""
        session, who, path = change.owner, self.who(change.owner), change.path
        process = self.process(who)
        trouble = process.trouble if process.session == session else None
        asked = self._asked(session, change.at)
        # One transaction that takes all that a session owned is its end. Of a single znode that is not known. Its
        # deletions may come one by one.
        before = [
            one for one in self.log.shelves[0].values() if isinstance(one, ev.EphemeralDeleted) and one.who == who
        ]
        before = [one for one in before if one.zxid == change.zxid != ""]
        unseen = self._deleted.get(session) == change.zxid != ""
        all_at_once = together + len(before) + unseen > 1 and not change.inferred
        if together and not self.owned(session) and (all_at_once or trouble is not None or asked is not None):
            end = self._see(ev.SessionEnded, change, ("end", session) if is_node(who) else None, ("ended", session))
            if asked is not None:
                follow(end, asked)
            self.log.know(end, ("zombie", who))
            for one in before:
                follow(one, end)
        if silent:
            self._keep(self._deleted, session, change.zxid)
            return
        ended = self.log.get(("ended", session)) is not None
        cause = ("ended", session) if ended else ("left", path) if path in self._entries else None
        went = self._see(ev.EphemeralDeleted, change, cause, ("deleted", path))
        self.log.know(went, ("left", session))
        self.log.know(went, self._member(went))
        went.waits = went.waits or (went.cause is None and bool(self.owned(session)))

    def _member(self, event: Event) -> Key:
        """What a member is known by, whatever its session, where it keeps its name."""
        group = self.groups.get(event.group)
        named = group is not None and group.stable_names
        return ("member", f"{event.group} {lasting(self.name(event.who))}" if named else "")

    def _returns(self, came: ev.MemberJoined) -> None:
        """Treat a leave followed by a rejoin as a single restart."""
        known = self._member(came)
        went = self.log.get(known) if known[1] else None
        if not isinstance(went, ev.EphemeralDeleted) or went.found or came.found or came.at - went.at > _RESTARTS:
            return
        came.absence_ms = came.at - went.at
        went.was_replaced = came.absence_ms < IMMEDIATE_REJOIN_MS

    def _leads(self, new: Group, old: Group | None, now: Ms, first: bool) -> None:
        """The tree's word on who leads. Who cannot know it yet does not lead."""
        group, path, who = new.path, new.leader, self.who(new.leader_session)
        known = self._leading.get(group, ("", "", False))
        if not path or ((path, who) != known[:2] and self.process(who).trouble is not None):
            path, who = "", ""
        leading = (path, who, bool(path) or self.led_by_one(group))
        if leading == known:
            return
        self._leading[group] = leading
        if who and who == known[1] and not new.line:
            return  # its member's znode was made anew, as Patroni does; it leads by another one
        cause: Key | None = None
        vacancy_ms = None
        if first:
            pass
        elif old is not None and old.leader:
            cause, end = ("deleted", old.leader), ("ended", old.leader_session)
            ended = self.log.get(end) is not None
            if self.system(group) and any(member.session == old.leader_session for member in new.members):
                # It takes part still. If nobody leads now, its session may be seen to end in a moment.
                cause = None if path or ended else end
            elif self.system(group) and ended:
                cause = end
        elif path:
            vacant = self.log.get(("vacant", group)) if self.system(group) else None
            if vacant is not None and vacant.who and now - vacant.at < _VACANT:
                cause = ("vacant", group)
            elif vacant is not None and vacant.who:
                vacancy_ms = now - vacant.at
            elif new.line:
                cause = ("came", path)
        event = self.log.get(cause) if cause is not None and cause[0] != "vacant" else None
        at = event.at if event is not None and now - event.at < _AFTER else now
        previous = self.who(old.leader_session) if old is not None and old.leader else ""
        if old is not None and old.leader_session and known[0] and self.gap is None:
            if self._asked(old.leader_session, at) is not None:
                self.losses.record_closure(old.leader_session, "released")
            self._vacancies[group] = self.losses.record_loss(old.leader_session, at)
        if path:
            elected = ev.LeaderElected(
                at, who, path, group, found=first, previous_leader=previous, vacancy_ms=vacancy_ms
            )
            elected.previous_loss = self._vacancies.pop(group, None)
            self._began[group] = self.log.add(elected, cause, ("leads", path))
        else:
            lost = ev.LeaderLost(at, previous, group=group, found=first)
            self._began[group] = self.log.add(lost, cause, ("vacant", group))

    def _missing(self, group: Group, left: Sequence[Member], now: Ms) -> None:
        """Those who ``left``, unless somebody has their names now, or they take part by another znode."""
        here = {lasting(member.label) for member in group.members} if left else set()
        sessions = {member.session for member in group.members if member.label} if left else set()
        for member in left:
            if member.label and lasting(member.label) not in here and member.session not in sessions:
                went = self.log.get(("deleted", member.path))
                seen = went is not None and not went.found and now - went.at < _AFTER
                at = went.at if went is not None and seen else now
                sources = Sources.of([member.path]) | self.names.sources(member.session)
                self._add(
                    ev.MemberAbsent,
                    at,
                    path=member.path,
                    group=group.path,
                    name=member.label,
                    sources=sources,
                    found=not seen,
                )

    # ---- what processes say, and what is said of them ----

    def record(self, record: Record) -> None:
        """A line of the lab's records, in the order of the file."""
        record = about_node(record)
        who = record.who
        if record.kind == "asked" and record.action == "session.expire":
            self._add(
                ev.ExpiryRequested,
                record.at,
                self.who(record.session),
                key=("asked", record.session),
                **_actor(record.by),
            )
        elif record.kind in ("fault", "healed"):
            self._link(record, self._process(who))
        elif is_node(who):
            self._node(record, self._process(who))
        elif who.startswith("server-"):
            self._server(record, self._process(who))
        elif who == "bridge":
            self._bridge(record)
        elif record.kind == "stored":
            self._keep(self._stored, record.token, record.by)
        elif record.kind == "refused" and self.log.get(("refused", record.path)) is None:
            holder = self._stored.get(record.held, "")
            tokens = {"token": record.token, "current_token": record.held, "current_holder": holder}
            cause, key = ("zombie", record.by), ("refused", record.path)
            self._add(ev.WriteRefused, record.at, record.by, record.path, cause, key, **tokens)

    def _process(self, who: str) -> Process:
        return self.processes.setdefault(who, Process(who))

    def _node(self, record: Record, process: Process) -> None:
        who, at, path = record.who, record.at, record.path
        match record.kind:
            # What the supervisor says of it, and people ask for.
            case "spawned":
                process = self._begin(record, process)
                mode = ev.StartMode.RESTART if process.again else ev.StartMode.FIRST
                self._say(ev.ProcessStarted, record, key=("started", who), mode=mode)
            case "exited" if record.pid is None or process.pid in (None, record.pid):
                cause = ("started", who) if not process.candidate else None
                if process.trouble is not None and not isinstance(process.trouble, ev.ClientSuspended):
                    cause = ("trouble", who)
                self._trouble(self._end(record, process, cause), process)
            case "asked":
                action = self._ask(record, process)
                if action == "pause":
                    self._trouble(self._say(ev.ProcessPaused, record, **_actor(record.by)), process)
                elif action == "resume":
                    self._well(self._say(ev.ProcessResumed, record, ("trouble", who), **_actor(record.by)), process)
            # What it says itself.
            case "starting":
                self._begin(record, process)
            case "connected":
                self._connected(record, process)
            case "suspended":
                process.connection = "suspended"
                event = self._say(ev.ClientSuspended, record, self._lately(record, process))
                if process.trouble is None:
                    self._trouble(event, process)
            case "lost":
                process.connection = "lost"
                self._say(ev.SessionLossNoticed, record, ("zombie", who), ("learnt", who))
            case "joined":
                self._keep(self._owners, path, process.session)
                process.candidate, process.joined, process.watching = path, at, ""
                # Of who joins later, the tree tells. The first look at it says of nobody that he came.
                if at < self._looked and self.log.get(("came", path)) is None:
                    self._say(ev.JoinReported, record, found=at >= self.start)
            case "watching":
                process.watching = path
                self._say(ev.WatchSet, record, self._recent(record, process))
            case "fired":
                process.fired, process.fired_at = path, at
                if process.watching == path:
                    process.watching = ""
                self._say(ev.WatchFired, record, ("deleted", path), ("fired", who))
            case "elected":
                process.elected, process.elected_at, process.watching = path or process.candidate, at, ""
                self._elected(record, process)
            case "acknowledged":
                process.acknowledged = path
                leads = self.log.get(("leads", path))
                if path != process.candidate:
                    fresh = leads is not None and at - leads.at <= _AFTER
                    self._say(ev.LeaderAcknowledged, record, ("leads", path) if fresh else None)
            case "registered":
                self._keep(self._entries, path, name_of(path))
                self._keep(self._owners, path, process.session)
            case "unregistered":
                self._say(ev.MemberUnregistered, record, ("leads", process.candidate), ("left", path))
            case "inherited" if record.count:
                self._say(ev.TasksInherited, record, ("leads", path), task_count=record.count)
            case "reassigned" if record.count:
                name = name_of(path)
                entry = next((path for path in reversed(self._entries) if self._entries[path] == name), None)
                if entry is not None:
                    self._say(ev.TasksReassigned, record, ("deleted", entry), count=record.count)
            case "stopping":
                user = process.by if process.asked == "stop" else ""
                self._trouble(self._say(ev.ProcessStopping, record, user=user), process)

    def _begin(self, record: Record, process: Process) -> Process:
        """It was started. Its own first words may come before the supervisor's."""
        if not process.runs or process.pid not in (None, record.pid):
            process = self.processes[record.who] = Process(record.who, again=bool(process.state))
            process.become("running", record.at)
        process.pid = record.pid
        if record.kind == "spawned":
            process.started, process.election = record.at, record.group
        return process

    def _ask(self, record: Record, process: Process) -> str:
        """A person asked for something, and it will be done. Returns what: 'stop', 'kill', 'pause' …"""
        action = record.action.rpartition(".")[2]
        if action == "dismiss":
            process.dismissed = True
            return action
        process.asked, process.by = action, record.by
        if action == "pause" and process.ended is None:
            process.become("paused", record.at)
        elif action == "resume" and process.paused is not None:
            process.become("running", record.at)
        return action

    def _connected(self, record: Record, process: Process) -> None:
        who, before, lately = record.who, process.trouble, self._lately(record, process)
        process.server, process.timeout = record.server or process.server, record.timeout or process.timeout
        process.timeout_asked = record.asked or process.timeout_asked
        process.connection, process.connected = "connected", record.at
        if not process.state:
            process.become("running", record.at)
        if isinstance(before, (ev.ClientSuspended, ev.LinkCut)):
            process.trouble = None
        if record.session and record.session == process.session:
            self._say(ev.ClientReconnected, record, lately)
            return
        process.session = record.session
        self._keep(self._whose, record.session, who)
        for event in self.log.events():
            # The tree may have told of the session before its node did.
            event.who = who if event.who == record.session else event.who
        self._say(ev.SessionOpened, record, ("learnt" if record.again else "started", who), ("session", record.session))

    def _lately(self, record: Record, process: Process) -> Key | None:
        """What its connection suffers from, or has suffered from until just now."""
        woke, asked = self.log.get(("zombie", record.who)), self.log.get(("asked", process.session))
        if asked is not None and 0 <= record.at - asked.at <= _AFTER:
            return ("asked", process.session)
        if process.trouble is not None:
            return ("trouble", record.who)
        return ("zombie", record.who) if woke is not None and record.at - woke.at <= _AFTER else None

    def _recent(self, record: Record, process: Process) -> Key | None:
        if record.at - process.fired_at <= _AFTER:
            return ("fired", record.who)
        return ("came", process.candidate) if record.at - process.joined <= _AFTER else None

    def _elected(self, record: Record, process: Process) -> None:
        """Its own word. The tree may have said so before."""
        cause, known = self._recent(record, process), self.log.get(("leads", record.path))
        if not isinstance(known, ev.LeaderElected) or known.who != record.who:
            leads = self._say(ev.LeaderElected, record, cause, ("leads", record.path), is_confirmed=True)
            self._leading[leads.group], self._began[leads.group] = (record.path, record.who, True), leads
            return
        known.at = record.at
        known.is_confirmed = True
        if cause is not None and (event := self.log.get(cause)) is not None:
            follow(known, event)

    def _trouble(self, event: Event, process: Process) -> None:
        """Its session may end now, and that follows from ``event``."""
        process.trouble = event
        self.log.know(event, ("trouble", event.who))
        ended = self.log.get(("ended", process.session))
        if ended is None or ended.waits or self.owned(process.session):
            self.log.know(event, ("end", process.session))
        if isinstance(event, (ev.ProcessPaused, ev.LinkCut, ev.ClientSuspended)):
            self.log.know(event, ("zombie", event.who))

    def _well(self, event: Event, process: Process) -> None:
        process.trouble = None
        self.log.know(event, ("zombie", event.who))

    def _link(self, record: Record, process: Process) -> None:
        """Log that a link was cut, slowed down or healed."""
        if not record.action.startswith("link."):
            return
        key = ("link", record.fault)
        if record.kind == "healed":
            healed = self._say(ev.LinkHealed, record, key, **_actor(record.by))
            if isinstance(process.trouble, (ev.LinkCut, ev.ClientSuspended)):
                self._well(healed, process)
            return
        one_way = ev.Direction.INBOUND if record.action.endswith("-back") else ev.Direction.OUTBOUND
        fields = {"peer": record.to, "direction": ev.Direction.BOTH if record.both else one_way, **_actor(record.by)}
        if record.action.startswith("link.slow"):
            self._say(
                ev.LinkSlowed,
                record,
                key=key,
                latency_ms=record.latency,
                jitter_ms=record.jitter,
                rate_kb_per_second=record.rate,
                loss_percent=record.loss,
                **fields,
            )
            return
        cut = self._say(ev.LinkCut, record, key=key, **fields)
        if process.node and process.trouble is None:
            self._trouble(cut, process)

    def _server(self, record: Record, process: Process) -> None:
        match record.kind:
            case "asked":
                action = self._ask(record, process)
                if action == "pause":
                    self._say(ev.ProcessPaused, record, key=("fall", record.who), **_actor(record.by))
                elif action == "resume":
                    self._say(ev.ProcessResumed, record, **_actor(record.by))
            case "shaped" if record.action in ("left", "undone"):
                process.dismissed = True
                if record.action == "undone":
                    self._say(ev.ReconfigRolledBack, record)
            case "spawned":
                wiped, process = process.asked == "wipe", self._begin(record, process)
                mode = ev.StartMode.RESTART if process.again or record.who in self._servers else ev.StartMode.FIRST
                self._say(ev.ProcessStarted, record, mode=ev.StartMode.WIPED if wiped else mode)
            case "exited" if record.pid is None or process.pid in (None, record.pid):
                self.log.know(self._end(record, process), ("fall", record.who))

    def _bridge(self, record: Record) -> None:
        """The one before this ended, and this one was started."""
        if record.kind == "exited" and record.at < self.start:
            self.ended, self._again = self._end(record, Process("bridge")), False
            self.log.know(self.ended, ("gap", ""))
        elif record.kind == "spawned" and self.ended is not None and not self._again:
            self._again = True
            self._say(ev.ProcessStarted, record, ("gap", ""), mode=ev.StartMode.RESTART)

    def _end(self, record: Record, process: Process, cause: Key | None = None) -> Event:
        """A process ended: whose doing it was, or how it went."""
        process.end(record)
        asked = process.asked if process.asked in ("kill", "stop", "wipe") else ""
        actor = _actor(process.by if asked else "")
        if process.state == "killed":
            return self._say(ev.ProcessKilled, record, cause, is_external=not asked and record.who != "bridge", **actor)
        reason = ev.ExitReason.STOPPED if process.state == "stopped" else ev.ExitReason.CRASHED
        if asked == "wipe":
            reason = ev.ExitReason.WIPED
        return self._say(
            ev.ProcessExited, record, cause, reason=reason, signal=record.signal, exit_code=record.code, **actor
        )

    # ---- the ensemble ----

    def roles(
        self, differ: Iterable[tuple[str, Role, Role]], probes: Iterable[Probe], epoch: int | None, now: Ms
    ) -> None:
        """Roles in which servers were seen: (id, before, after). ``epoch``: of the one that leads."""
        seen = {probe.member.id: probe for probe in probes}
        for ident, before, after in differ:
            who, probe = f"server-{ident}", seen.get(ident)
            first = before == "unknown" and (after != "down" or who not in self._servers)
            back = after in SERVING_ROLES and who in self._down
            if after in SERVING_ROLES:
                self._servers.add(who)
                self._down.discard(who)
            elif after == "down":
                self._down.add(who)
            changed = before != "unknown" and after != "observing"
            if not (back or changed or after in ("leading", "looking", "down")):
                continue
            at = probe.at if probe is not None else now
            match after:
                case "leading":
                    self._add(ev.ServerLeading, at, who, found=first, epoch=epoch)
                case "following":
                    self._add(ev.ServerFollowing, at, who, found=first, was_down=back)
                case "observing" | "standalone":
                    self._add(ev.ServerServing, at, who, found=first)
                case "looking":
                    self._add(ev.ServerLooking, at, who, found=first)
                case "down":
                    cause = ("fall", who) if self.log.get(("fall", who)) else None
                    self._add(ev.ServerDown, at, who, cause=cause, found=first, error=probe.reason if probe else "")

    def stands(self, quorum: Quorum, leader: str, epoch: int | None, lost: Ms | None, now: Ms) -> None:
        """``epoch``: in which ``leader`` leads. ``lost``: since when there is no quorum, None while there is one."""
        if leader and leader != self.led:
            self.led, self.led_since = leader, now
        self.quorum, self.leader = quorum, leader
        if quorum.has_quorum:
            self._held = True
            if self.lost is not None:
                self._regained = self._add(ev.QuorumRestored, now, cause=("quorum", ""))
                self.lost.duration_ms = self._regained.since
                self.lost = None
        elif self._held and lost is not None and quorum.size and (quorum.up < quorum.required or now - lost > _UNLED):
            self._held = False
            self.lost = self._add(ev.QuorumLost, lost, key=("quorum", ""))
        if epoch is not None:
            back, self._regained = self._regained, None
            # A leader that loses its quorum steps down, and the next one begins an epoch. A single server has only one.
            if back is not None and isinstance(back.cause, ev.QuorumLost) and epoch == self._epoch and quorum.size > 1:
                back.is_unconfirmed = True
                back.cause.is_unconfirmed = True
            if self._epoch and epoch != self._epoch:
                self.losses.record_timer_reset(now)
            self._epoch = epoch

    def members(self, change: Shift, at: Ms) -> None:
        """Log a reconfiguration of the ensemble."""
        self._add(ev.EnsembleReconfigured, at, change=change)

    def restarted(self, server_ids: Iterable[str], user: str, at: Ms) -> None:
        """Log the end of a rolling restart."""
        self._add(ev.RollingRestartFinished, at, server_ids=tuple(server_ids), user=user)

    def parted(self, session: Hex, seen: SessionEndCause, at: Ms) -> tuple[SessionEndCause, str]:
        """The servers list a session no more. ``seen``: why, as far as their lists tell. Returns why it ended, and the
        person who ended it."""
        ended, went = self.log.get(("ended", session)), self.log.get(("left", session))
        if seen in ("closed", "expired"):
            self.losses.record_closure(session, "expired" if seen == "expired" else "released")
        if seen in ("closed", "expired") and not self.lab:  # a lab's nodes tell more themselves
            if ended is None and went is not None:
                ended = self._add(
                    ev.SessionEnded, went.at, session, went.path, key=("ended", session), group=went.group
                )
                follow(went, ended)
            if isinstance(ended, ev.SessionEnded):
                ended.reported_cause = seen
        asked = self._asked(session, at)
        if asked is not None:
            return "ended", clean(asked.user, 40)
        return (why_ended(ended) if ended is not None else "") or seen, ""

    def ended_by(self, session: Hex) -> str:
        """The person who asked for the end of a session; '' if nobody did."""
        asked = self.log.get(("asked", session))
        return asked.user if isinstance(asked, ev.ExpiryRequested) else ""

    def _asked(self, session: Hex, at: Ms) -> ev.ExpiryRequested | None:
        """The request to end a session that ended at ``at``; None where nobody here ended it."""
        asked = self.log.get(("asked", session))
        return asked if isinstance(asked, ev.ExpiryRequested) and -_ASIDE <= at - asked.at <= _ASKED else None

    # ---- Zooscope itself ----

    def disconnected(self, at: Ms) -> None:
        self._vacancies.clear()
        if self.gap is None:
            self.gap = self._add(ev.BridgeDisconnected, at, "zooscope", key=("gap", ""))

    def connected(self, at: Ms, standing: Collection[str], *, first: bool) -> None:
        """The tree is as the ensemble's again. ``standing``: who has a znode in it."""
        if first and self.ended is not None:
            for who, process in self.processes.items():
                if process.candidate and who not in standing and process.ended is None:
                    self._add(ev.EphemeralDeleted, self.ended.at, who, process.candidate, found=True)
                elif process.candidate and process.ended is not None and not self.owned(process.session):
                    cause, ended = ("end", process.session), ("ended", process.session)
                    self._add(ev.SessionEnded, process.ended, who, process.candidate, cause, ended, found=True)
                    key = ("deleted", process.candidate)
                    self._unseen[process.candidate] = self._add(
                        ev.EphemeralDeleted, process.ended, who, process.candidate, ended, key, found=True
                    )
        if self.gap is not None or (first and self.ended is not None):
            self._back = self._add(ev.BridgeReconnected, at, "zooscope", cause=("gap", ""), count=0)
            self.gap = None
            self.losses.record_timer_reset(at)  # The ensemble may have restarted during the gap.

    @property
    def unseen(self) -> Collection[Path]:
        """Znodes of nodes that ended before this bridge began. When these went, only the history knows."""
        return list(self._unseen)

    def recalled(self, path: Path, at: Ms, zxid: Hex) -> None:
        """The history says when one of `unseen` went."""
        went = self._unseen.pop(path)
        for event in (went, went.cause):
            if event is not None and event.found and at >= event.at:
                event.at, event.zxid, event.found = at, zxid, False

    def answered(self, at: Ms) -> None:
        """Somebody answered as ZooKeeper. Only the first time counts."""
        if self.log.get(("answered", "")) is None:
            self._add(ev.EnsembleReached, at, key=("answered", ""), found=True)

    def workload(self, report: ev.WorkloadReport, leader: str, worker_count: int) -> None:
        self._add(ev.WorkloadUpdated, report.at, report=report, leader=leader, worker_count=worker_count)

    # ---- into the log ----

    def _say(
        self, event_type: type[EventT], record: Record, cause: Key | None = None, key: Key | None = None, **fields: Any
    ) -> EventT:
        """Log an event that a lab record reports."""
        return self._add(event_type, record.at, record.who, record.path, cause, key, **fields)

    def _see(
        self, event_type: type[EventT], change: Change, cause: Key | None = None, key: Key | None = None, **fields: Any
    ) -> EventT:
        """Log an event that a znode change shows."""
        who = self.who(change.owner)
        return self._add(
            event_type, change.at, who, change.path, cause, key, zxid=change.zxid, found=change.inferred, **fields
        )

    def _keep(self, store: dict[str, str], key: str, value: str) -> None:
        if key and value:
            keep(store, key, value, _MOST, self._lives)

    def _lives(self, key: str) -> bool:
        """Whether a session, or the one that holds a znode, is there."""
        return key in self.owned(self._owners.get(key, "")) if key.startswith("/") else bool(self.owned(key))

    def _add(
        self,
        event_type: type[EventT],
        at: Ms,
        who: str = "",
        path: Path = "",
        cause: Key | None = None,
        key: Key | None = None,
        **fields: Any,
    ) -> EventT:
        fields.setdefault("group", self._groups.get(path) or (parent_of(path) if path else ""))
        event = event_type(at, who, path, **fields)
        self.log.add(event, cause, key)
        return event


def why_ended(ended: Event) -> SessionEndCause:
    """Why a session did, by the event of its end; '' where that is not known."""
    cause = ended.cause
    if cause is None:
        return ended.reported_cause if isinstance(ended, ev.SessionEnded) else ""
    if isinstance(cause, ev.ExpiryRequested):
        return "ended"
    at_once = ended.since < AT_ONCE and any(isinstance(one, ev.ProcessStopping) for one in causes(cause))
    return "closed" if isinstance(cause, ev.ProcessStopping) or at_once else "expired"


def _differ(before: Group | None, after: Group) -> list[Member]:
    """Members of ``after`` that were not in ``before`` just so."""
    if before is None or (before.kind, before.stable_names) != (after.kind, after.stable_names):
        return after.members
    known = {member.path: member for member in before.members}
    return [member for member in after.members if known.get(member.path) != member]


def lasting(name: str) -> str:
    """What stays of a member's name: 'broker 1 (10.0.0.7)' may come back on another host."""
    return name.partition(" (")[0]


def _create_mode(change: Change) -> ev.CreateMode:
    if get_sequence_number(change.path) is None:
        return ev.CreateMode.EPHEMERAL if change.owner else ev.CreateMode.PERSISTENT
    return ev.CreateMode.EPHEMERAL_SEQUENTIAL if change.owner else ev.CreateMode.PERSISTENT_SEQUENTIAL


def _actor(requested_by: str) -> dict[str, Any]:
    """Convert the ``by`` field of a lab record to the fields of an `ev.Action`."""
    return {"is_automatic": True} if requested_by == TIME_LIMIT else {"user": requested_by}
