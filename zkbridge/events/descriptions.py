"""Renders typed events as structured spans, for the summary, the timeline and the playback marks."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from zkbridge.events import types as ev
from zkbridge.events.correlator import IMMEDIATE_REJOIN_MS, Chronicle, why_ended
from zkbridge.events.sentence import Sentence, plain
from zkbridge.events.types import Event
from zkbridge.model.dynamic_config import told as format_quorum_change
from zkbridge.model.members import Shift
from zkbridge.model.process_log import format_slowdown, is_node
from zkbridge.model.quorum import ENSEMBLE
from zkbridge.model.text import clean, count, duration, listing, timeout
from zkbridge.protocol.base import Ms, Path, Sources
from zkbridge.protocol.events import Part, TimelineEventKind
from zkbridge.protocol.groups import FailoverTiming, Group


class Phrase(NamedTuple):
    """``told``: of one event; ``many``: of several at once. ``silent``: it is drawn, and not told."""

    moment: TimelineEventKind
    told: str
    many: str = ""
    silent: bool = False


PHRASES: dict[type[Event], Phrase] = {
    ev.ProcessStarted: Phrase("started", "{who} was started{detail}{later}", "{who} were started{detail}{later}"),
    ev.ProcessStopping: Phrase("stopped", "{who} was stopped{by}"),
    ev.ProcessKilled: Phrase("killed", "{who} was killed{by}{detail}{later}", "{who} were killed{by}{detail}{later}"),
    ev.ProcessPaused: Phrase("paused", "{who} was paused{by}", "{who} were paused{by}"),
    ev.ProcessResumed: Phrase("resumed", "{who} was resumed{by}{later}", "{who} were resumed{by}{later}"),
    ev.LinkCut: Phrase("cut", "{who} was partitioned from {peer}{by}{detail}"),
    ev.LinkSlowed: Phrase("cut", "{whose} link to {peer} was slowed down{by}{detail}"),
    ev.LinkHealed: Phrase("healed", "{whose} link was healed{by}{later}"),
    ev.SessionOpened: Phrase("session", "{who} opened a session", silent=True),
    ev.ClientSuspended: Phrase("suspended", "{who} lost its connection", "{who} lost their connections"),
    ev.ClientReconnected: Phrase(
        "reconnected", "{who} reconnected with the same session", "{who} reconnected with the same sessions"
    ),
    ev.ExpiryRequested: Phrase("other", "expiry of {whose} session was requested{by}", silent=True),
    ev.SessionEnded: Phrase("expired", "{whose} session ended"),
    ev.SessionLossNoticed: Phrase("other", "{who} learned that its session had expired{later}"),
    ev.WatchSet: Phrase("other", "{who} now watches {whom}", "{who} now watch {whom}"),
    ev.WatchFired: Phrase("watch", "{whose} watch fired", "the watches of {who} fired"),
    ev.LeaderAcknowledged: Phrase("acknowledged", "{who} acknowledges {whom}", silent=True),
    ev.WriteRefused: Phrase("other", "the storage rejected {whose} write: {detail}"),
    ev.TasksInherited: Phrase("other", "{who} took over {detail}"),
    ev.TasksReassigned: Phrase("other", "{n} unfinished tasks were reassigned"),
    ev.MemberJoined: Phrase("created", "{who} joined {group} as {znode}", "{n} members joined {group}"),
    ev.MemberUnregistered: Phrase("other", "{who} left {group}", silent=True),
    ev.JoinReported: Phrase("other", "{who} joined as {znode}"),
    ev.EphemeralDeleted: Phrase("deleted", "{znode} of {who} was deleted", "{n} members left {group}"),
    ev.LeaderElected: Phrase("leads", "{who} leads {group}", "{group} changed leaders {n} times"),
    ev.LeaderLost: Phrase("other", "{group} has no leader"),
    ev.MemberAbsent: Phrase("other", "{detail} is missing", silent=True),
    ev.GroupRemoved: Phrase("other", "{group} was removed", silent=True),
    ev.ZnodeCreated: Phrase("created", "{path} was created{detail}", "{n} znodes were created {scope} {path}{detail}"),
    ev.ZnodeChanged: Phrase("data", "{path} was changed", "{n} writes were made at {path}"),
    ev.ZnodeDeleted: Phrase("deleted", "{path} was deleted", "{n} znodes were deleted {scope} {path}"),
    ev.AclChanged: Phrase("other", "the ACL of {path} was changed", "{n} ACLs were changed {scope} {path}"),
    ev.ServerDown: Phrase("down", "{who} stopped responding{detail}", "servers stopped responding {n} times"),
    ev.ServerLooking: Phrase("looking", "{who} is looking for a leader", silent=True),
    ev.ServerLeading: Phrase(
        "leading", "{who} was seen leading the ensemble{later}{detail}", "the ensemble elected a leader {n} times"
    ),
    ev.ServerFollowing: Phrase("following", "{who} was seen following{later}", "followers rejoined {n} times"),
    ev.ServerServing: Phrase("following", "{who} resumed serving{later}", "it resumed serving {n} times"),
    ev.EnsembleReconfigured: Phrase("other", "{detail}"),
    ev.ReconfigRolledBack: Phrase("other", "{who} failed to join the ensemble, so the change was rolled back"),
    ev.RollingRestartFinished: Phrase("other", "{detail}{by}"),
    ev.QuorumLost: Phrase("other", "the ensemble lost its quorum"),
    ev.QuorumRestored: Phrase("other", "the quorum was restored after {since}"),
    ev.EnsembleReached: Phrase("other", "the ensemble is reachable", silent=True),
    ev.BridgeDisconnected: Phrase("gap", "{who} lost its connection", "{who} lost its connection {n} times"),
    ev.BridgeReconnected: Phrase("reconnected", "{who} reconnected{later}"),
    ev.WorkloadUpdated: Phrase("other", "{detail}"),
}

SYSTEMS: dict[type[Event], Phrase] = {
    ev.MemberJoined: Phrase("created", "{who} joined {group}{detail}", "{n} members joined {group}"),
    ev.EphemeralDeleted: Phrase("deleted", "{who} left {group}", "{n} members left {group}"),
    ev.LeaderElected: Phrase(
        "leads", "{who} {became} {group}{detail}{after}{later}", "{group} changed {leaders} {n} times"
    ),
    ev.LeaderLost: Phrase("other", "{who} {lost} {group}", "{group} lost its leader {n} times"),
}
"""The same of what is known by its declaration, in its own words."""

_DELETION_DISCOVERED = Phrase("deleted", "Zooscope found {znode} of {who} deleted")
_DEPARTURE_DISCOVERED = Phrase(
    "deleted",
    "{who} left {group} while Zooscope was disconnected",
    "{n} members left {group} while Zooscope was disconnected",
)
_DELETED_WITH_SESSION = Phrase("deleted", "ZooKeeper deleted {znode}", "{n} members left {group}")
_LOCK_ACQUIRED = Phrase("leads", "{who} holds {group}", "{group} changed holders {n} times")
_QUORUM_UNREACHABLE = Phrase("other", "no quorum was seen")
_QUORUM_REACHABLE = Phrase("other", "the same leader was seen again after {since}")

_EXITS = {
    ev.ExitReason.STOPPED: Phrase("exited", "{who} was stopped{by}"),
    ev.ExitReason.WIPED: Phrase("exited", "{who} was stopped and wiped{by}"),
    ev.ExitReason.CRASHED: Phrase("exited", "{who} exited unexpectedly with {detail}{by}"),
}
_SIGNALED = Phrase("exited", "{who} was terminated by {detail}{by}")

_START_MODES = {ev.StartMode.FIRST: "", ev.StartMode.RESTART: " again", ev.StartMode.WIPED: ", without data"}

_DIRECTIONS = {
    ev.Direction.BOTH: "",
    ev.Direction.INBOUND: " (inbound only)",
    ev.Direction.OUTBOUND: " (outbound only)",
}

_CREATE_MODES = {
    ev.CreateMode.PERSISTENT_SEQUENTIAL: " as sequential",
    ev.CreateMode.EPHEMERAL: " as ephemeral",
    ev.CreateMode.EPHEMERAL_SEQUENTIAL: " as ephemeral and sequential",
}

ENDINGS = {
    "": PHRASES[ev.SessionEnded],
    "expired": Phrase("expired", "{whose} session expired{later}"),
    "closed": Phrase("expired", "{who} closed its session"),
    "ended": Phrase("expired", "{whose} session was expired{by}"),
    "unseen": Phrase("expired", "{whose} session ended while Zooscope was disconnected"),
}
"""The end of a session, by its cause."""

_OURS = {"bridge": "the bridge", "zooscope": "Zooscope"}

_BEGAN: dict[type[Event], str] = {ev.ProcessPaused: "paused", ev.LinkCut: "partitioned", ev.LinkSlowed: "slowed down"}

_NAMED = 4
"""So many clients are named, at the most."""


def phrase(event: Event, chronicle: Chronicle) -> Phrase:
    """Return the template for an event. A recognized application has its own terms."""
    is_application = chronicle.system(event.group) is not None
    group = chronicle.groups.get(event.group)
    match event:
        case ev.SessionEnded():
            return ENDINGS["unseen" if event.found else why_ended(event)]
        case ev.ProcessExited(reason=ev.ExitReason.CRASHED, signal=int()):
            return _SIGNALED
        case ev.ProcessExited():
            return _EXITS[event.reason]
        case ev.EphemeralDeleted(found=True) if is_application:
            return _DEPARTURE_DISCOVERED
        case _ if is_application and type(event) in SYSTEMS:
            return SYSTEMS[type(event)]
        case ev.EphemeralDeleted(cause=Event()):
            return _DELETED_WITH_SESSION
        case ev.EphemeralDeleted(found=True):
            return _DELETION_DISCOVERED
        case ev.LeaderElected() if group is not None and group.kind == "lock":
            return _LOCK_ACQUIRED
        case ev.QuorumLost(is_unconfirmed=True):
            return _QUORUM_UNREACHABLE
        case ev.QuorumRestored(is_unconfirmed=True):
            return _QUORUM_REACHABLE
    return PHRASES[type(event)]


def silent(event: Event, chronicle: Chronicle) -> bool:
    """Return whether the summary omits an event because it is implied. The timeline still draws it."""
    cause = event.cause
    match event:
        case ev.EphemeralDeleted():
            # Outside the lab, the summary reports the end of the session and its effects, not each deletion.
            is_implied = isinstance(cause, ev.MemberUnregistered) or (cause is not None and not chronicle.lab)
            return event.was_replaced or is_implied
        case ev.LeaderLost():
            return chronicle.system(event.group) is None or cause is not None or event.found or not event.who
        case ev.ServerFollowing():
            return not event.was_down and cause is None
        case ev.WatchSet():
            return cause is None
        case ev.ClientSuspended():
            return cause is not None
        case ev.LeaderElected():
            # Until a lab node confirms its election, the tree only shows that it is first in line.
            return is_node(event.who) and not event.is_confirmed
        case ev.ProcessExited():
            return isinstance(cause, ev.ProcessStopping)
    return PHRASES[type(event)].silent


def label(event: Event, chronicle: Chronicle) -> str:
    """Return the timeline label. A lab node has its own lane, so its label omits the subject."""
    template = phrase(event, chronicle).told.replace("{later}", "")
    if is_node(event.who):
        template = re.sub(r"^\{(who|whose)\} (was )?", "", template)
    return clean(plain(_render(template, event, chronicle)), 200)


def short_label(event: Event) -> str:
    """Return a label without the user for narrow lanes, or '' if `label` cannot be shortened."""
    return "killed" if isinstance(event, ev.ProcessKilled) and event.user and is_node(event.who) else ""


def _render(template: str, event: Event, chronicle: Chronicle) -> list[Part]:
    fragment = Sentence(whole=False)
    Teller(fragment, chronicle).say(template, [event])
    return fragment.parts


def event_sources(event: Event, chronicle: Chronicle) -> Sources:
    """Return the znodes that an event and its label are derived from."""
    parts = _render(phrase(event, chronicle).told, event, chronicle)
    return Sources.of([event.path, event.group]) | part_sources(parts, chronicle)


def part_sources(parts: Iterable[Part], chronicle: Chronicle) -> Sources:
    """Return the znodes that rendered spans refer to, or take names from."""
    sources = Sources()
    for part in parts:
        if part.kind == "znode":
            sources |= Sources([part.ref])
        elif part.kind == "node":
            sources |= chronicle.names.sources(part.ref)
        elif part.kind == "system":
            sources |= Sources([part.ref])
            group = chronicle.groups.get(part.ref)
            if group is not None and group.sources and group.name not in (group.layout, *group.path.split("/")):
                sources |= group.sources  # The name is not part of the path, so it comes from data.
    return sources


def format_detail(event: Event) -> str:
    """Render the fields that are specific to an event's type. Templates include the result as ``{detail}``."""
    match event:
        case ev.ProcessStarted():
            return _START_MODES[event.mode]
        case ev.ProcessKilled(is_external=True):
            return " from outside Zooscope"
        case ev.ProcessExited():
            return f"exit code {event.exit_code}" if event.signal is None else f"signal {event.signal}"
        case ev.LinkCut():
            return _DIRECTIONS[event.direction]
        case ev.LinkSlowed():
            slowdown = format_slowdown(event.latency_ms, event.jitter_ms, event.rate_kb_per_second, event.loss_percent)
            return f"{_DIRECTIONS[event.direction]}: {slowdown}"
        case ev.WriteRefused():
            holder = f"{event.current_holder}'s" if event.current_holder else "the highest accepted token"
            return f"fencing token {event.token[:18]} is lower than {holder}, {event.current_token[:18]}"
        case ev.TasksInherited():
            return count(event.task_count, "unfinished task")
        case ev.MemberJoined() if event.absence_ms is not None:
            return " again" if event.absence_ms < IMMEDIATE_REJOIN_MS else f" again after {duration(event.absence_ms)}"
        case ev.LeaderElected() if event.vacancy_ms is not None:
            return f", which had none for {duration(event.vacancy_ms)}"
        case ev.MemberAbsent():
            return event.name
        case ev.ZnodeCreated():
            return "".join(
                (f", {total:,}" if event.count > 1 else "") + _CREATE_MODES[mode]
                for mode, total in event.modes.items()
                if mode in _CREATE_MODES
            )
        case ev.ServerDown() if event.error:
            return f": {clean(event.error)}"
        case ev.ServerLeading() if event.epoch is not None:
            return f", in epoch {event.epoch}"
        case ev.EnsembleReconfigured():
            return _format_reconfiguration(event.change)
        case ev.RollingRestartFinished():
            return _format_rolling_restart(event.server_ids)
        case ev.QuorumLost() if event.duration_ms is not None:
            if event.is_unconfirmed:
                return f"No quorum was seen for {duration(event.duration_ms)}, but the leader did not change."
            return f"There was no quorum for {duration(event.duration_ms)}."
        case ev.WorkloadUpdated():
            return _format_workload(event)
    return ""


def format_failover(timing: FailoverTiming) -> str:
    """Return the sentences that separate detection from election, or '' if the election time needs no qualification."""
    if timing.reason == "released" or (timing.reason == "unknown" and timing.election_ms < 1):
        return ""
    election = f"The election took {duration(timing.election_ms)}. " if timing.election_ms >= 1 else ""
    subject = "Detecting the failure" if timing.reason == "expired" else "If the previous leader crashed, detection"
    if timing.session_timeout_ms is None:
        return f"{election}{subject} took additional time, which is unknown and not included."
    return (
        f"{election}{subject} took up to about {timeout(timing.session_timeout_ms)} before that (the session timeout)."
    )


def _format_reconfiguration(change: Shift) -> str:
    are_observers = change.observers and set(change.joined) == change.observers
    demoted = "became an observer" if len(change.lost) == 1 else "became observers"
    clauses = (
        (change.joined, "joined without a vote" if are_observers else "joined"),
        (change.left, "left the ensemble"),
        (change.gained, "became a voter" if len(change.gained) == 1 else "became voters"),
        (change.lost, demoted),
    )
    text = "; ".join(f"{listing([f'server {sid}' for sid in ids])} {verb}" for ids, verb in clauses if ids)
    if change.before == change.after:
        return f"{text}; {count(change.after, 'server')} still vote"
    return f"{text}: {format_quorum_change(change.before, change.after)}"


def _format_rolling_restart(server_ids: Sequence[str]) -> str:
    if not server_ids:
        return "No server was restarted"
    names = listing(sorted(server_ids, key=lambda sid: (len(sid), sid)))
    return f"Server {names} was restarted" if len(server_ids) == 1 else f"Servers {names} were restarted"


def _format_workload(event: ev.WorkloadUpdated) -> str:
    report = event.report
    created = count(report.created_tasks, "task")
    if event.leader and event.worker_count:
        assignment = f"{event.leader} assigns them to {count(event.worker_count, 'worker')}"
    elif event.leader:
        assignment = f"{event.leader} leads, but has no workers"
    else:
        assignment = "there is no leader to assign them"
    cost = f" of {report.task_duration_ms:,} ms each" if report.task_duration_ms else ""
    rate = f", {report.tasks_per_second:,} per second," if report.tasks_per_second else ""
    subject = f"A workload of {count(report.requested_tasks, 'task')}{cost}{rate}"
    match report.phase:
        case "ordered":
            return f"{subject} was requested: {assignment}"
        case "found":
            progress = (
                f"{created} {_was(report.created_tasks)} created so far, and {report.completed_tasks:,} of them done"
            )
            return f"{subject} is running: {progress}; {assignment}"
        case "stopped":
            backlog = f"the {report.created_tasks:,} of {report.requested_tasks:,} tasks that exist will still be done"
            return f"The workload was stopped: no new tasks are created, and {backlog}"
        case "cleared":
            progress = f"{report.completed_tasks:,} of its {created} were done"
            return f"The workload was cleared. At the last count, {progress}"
    text = f"All {created} of the workload are done"
    if report.requested_at is not None:
        text += f", {duration(report.at - report.requested_at)} after the workload was requested"
    if report.created_tasks < report.requested_tasks:
        text += f"; it was stopped before all {report.requested_tasks:,} were created"
    if reassigned := report.reassigned_tasks:
        text += f"; {reassigned:,} {_was(reassigned)} reassigned after a worker failed"
    if report.violations:
        text += f"; {count(report.violations, 'task')} {_was(report.violations)} lost, duplicated or run twice"
    elif report.verified_tasks >= report.created_tasks:
        text += "; each has one result"
    return text


def _was(number: int) -> str:
    return "was" if number == 1 else "were"


def sentence(event: Event, chronicle: Chronicle) -> str:
    """An event by itself, in one line."""
    told = Sentence()
    Teller(told, chronicle).say(phrase(event, chronicle).told, [event])
    return clean(plain(told.parts), 200)


def has_role(group: Group) -> bool:
    """Whether its system has a word for who leads."""
    return group.kind == "election" and bool(group.role)


def leads(group: Group | None, how: str = "") -> str:
    """What its leader does. ``how``: 'still', 'now'."""
    if group is not None and has_role(group):
        return f"is {how} the {group.role} of".replace("  ", " ")
    return f"{how} {'holds' if group is not None and group.kind == 'lock' else 'leads'}".strip()


class Teller:
    """Puts events into a sentence, and remembers of whom the last clause was."""

    def __init__(self, told: Sentence, chronicle: Chronicle) -> None:
        self.told, self.chronicle = told, chronicle
        self._subject, self._named = "", False
        """Of whom the last clause was, and whether it began with their name."""
        self._first = True
        """Whether a clause begins."""
        self._at: Ms | None = None

    def begin(self) -> None:
        """A new sentence: whom it is of is named again."""
        self._subject = ""

    def say(self, template: str, events: Sequence[Event]) -> None:
        """``events``: one, or several that are told as one. `_FILL` has the words in braces."""
        who = " ".join(sorted({event.who for event in events}))
        elided = bool(who) and who == self._subject and self._named and template.startswith("{who} ")
        if elided:
            template = template.removeprefix("{who} ")
        for index, piece in enumerate(re.split(r"\{(\w+)\}", template)):
            self._first = index == 1 and template.startswith("{who")
            if index % 2:
                _FILL[piece](self, events)
            else:
                self.told.text(piece)
        self._subject, self._named = (
            who if elided or template.startswith("{who") else "",
            not template.startswith("{whose}"),
        )
        self._at = events[0].at

    def name(self, who: str) -> None:
        """A node, a server, or a client by what its data say."""
        if who.startswith("server-"):
            self.told.server(who.removeprefix("server-"))
        elif is_node(who):
            self.told.node(who, who)
        elif who in _OURS:
            self.told.text(_OURS[who])
        else:
            self.told.node(who, self.chronicle.called(who))

    def names(self, whose: Sequence[str]) -> None:
        if len(whose) > _NAMED:
            self.told.text(f"{len(whose)} nodes")
            return
        for index, who in enumerate(whose):
            self.told.text("" if not index else " and " if index == len(whose) - 1 else ", ")
            self.name(who)

    def _who(self, events: Sequence[Event]) -> None:
        whose = list(dict.fromkeys(event.who for event in events))
        if whose == [self._subject] and self._first:
            self.told.text("it")
        else:
            self.names(whose)

    def _whose(self, events: Sequence[Event]) -> None:
        if events[0].who == self._subject:
            self.told.text("its")
        else:
            self.name(events[0].who)
            self.told.text("'s")

    def _whom(self, events: Sequence[Event]) -> None:
        owner = self.chronicle.owner(events[0].path)
        if owner:
            self.name(owner)
        else:
            self.told.znode(events[0].path)

    def _znode(self, events: Sequence[Event]) -> None:
        self.told.znode(events[0].path)
        if len(events) == 2:
            self.told.text(" and ").znode(events[1].path)
        elif len(events) > 2:
            self.told.text(f" and {count(len(events) - 1, 'more znode')}")

    def _path(self, events: Sequence[Event]) -> None:
        self.told.znode(events[0].path, whole=True)

    def _group(self, events: Sequence[Event]) -> None:
        self.group(events[0].group)

    def group(self, path: Path) -> None:
        """A system by its name, and what has none by its path."""
        system = self.chronicle.system(path)
        if system is not None and has_role(system):
            self.told.system(path, system.name)
        else:
            self.told.znode(path, whole=True)

    def _became(self, events: Sequence[Event]) -> None:
        group = self.chronicle.groups.get(events[0].group)
        self.told.text(f"became the {group.role} of" if group is not None and has_role(group) else leads(group))

    def _leaders(self, events: Sequence[Event]) -> None:
        group = self.chronicle.groups.get(events[0].group)
        self.told.text("holders" if group is not None and group.kind == "lock" else "leaders")

    def _after(self, events: Sequence[Event]) -> None:
        """Whom it replaced, where nothing else was told of that."""
        event = events[0]
        if isinstance(event, ev.LeaderElected) and event.cause is None and event.previous_leader:
            self.told.text(" after ")
            self.name(event.previous_leader)

    def _lost(self, events: Sequence[Event]) -> None:
        group = self.chronicle.groups.get(events[0].group)
        self.told.text(leads(group, "no longer"))

    def _peer(self, events: Sequence[Event]) -> None:
        event = events[0]
        assert isinstance(event, ev.LinkFault)
        if event.peer == ENSEMBLE:
            self.told.text("the ensemble" if is_node(event.who) else "the other servers")
        else:
            self.told.text(event.peer.replace("server-", "server "))

    def _scope(self, events: Sequence[Event]) -> None:
        event = events[0]
        assert isinstance(event, ev.ZnodeEvent)
        self.told.text("at and under" if event.includes_path else "under")

    def _detail(self, events: Sequence[Event]) -> None:
        self.told.text(format_detail(events[0]))

    def _n(self, events: Sequence[Event]) -> None:
        self.told.text(f"{sum(event.count for event in events):,}")

    def _by(self, events: Sequence[Event]) -> None:
        action = events[0].cause if isinstance(events[0], ev.SessionEnded) else events[0]
        if isinstance(action, ev.Action) and action.is_automatic:
            self.told.text(" automatically")
        elif isinstance(action, ev.Action) and action.user:
            self.told.text(f" by {clean(action.user.partition(',')[0], 40)}")

    def _since(self, events: Sequence[Event]) -> None:
        self.told.text(duration(events[0].since))

    def _later(self, events: Sequence[Event]) -> None:
        """Later than what the clause before tells."""
        event = events[0]
        if event.found:
            return
        if self._at is not None and event.at - self._at >= 1:
            self.told.text(f" {duration(event.at - self._at)} later")
        elif self._at is None and event.cause is not None and type(event.cause) in _BEGAN:
            self.told.text(f" {duration(event.since)} after it was {_BEGAN[type(event.cause)]}")


_FILL: dict[str, Callable[[Teller, Sequence[Event]], None]] = {
    "who": Teller._who,
    "whose": Teller._whose,
    "whom": Teller._whom,
    "znode": Teller._znode,
    "path": Teller._path,
    "group": Teller._group,
    "became": Teller._became,
    "leaders": Teller._leaders,
    "after": Teller._after,
    "lost": Teller._lost,
    "peer": Teller._peer,
    "scope": Teller._scope,
    "detail": Teller._detail,
    "n": Teller._n,
    "by": Teller._by,
    "since": Teller._since,
    "later": Teller._later,
}
"""What each word in braces of a phrase stands for."""
