"""The faults of a lab: what is cut, slow, paused or ended, until when, and how it is repaired.

The supervisor keeps them, so that each ends in time even if the bridge and the web process are gone. It records what it
does, and everybody else learns it from the records.
"""

from __future__ import annotations

import asyncio
import logging
import signal
import time
from collections.abc import Awaitable
from typing import Any, Literal, Protocol

import msgspec

from zkbridge.lab.links import MOST, LinkState, number_of, way
from zkbridge.lab.network import Network, NoNetwork
from zkbridge.model.process_log import TIME_LIMIT, Record
from zkbridge.protocol.base import CommandError

SECONDS = 60.0
"""How long a cut or slow link, or a pause, lasts by default."""

LONGEST = 3_600.0

Kind = Literal["link.cut", "link.slow", "node.pause", "server.pause", "server.stop", "server.kill"]

TIMED: tuple[Kind, ...] = ("link.cut", "link.slow", "node.pause", "server.pause")
"""These end after `SECONDS` if nobody says when. The others last until somebody starts the server again."""


class Fault(msgspec.Struct, frozen=True):
    """One fault of a lab: what was cut, slowed down, paused or ended, until when, and by whom.

    ``who`` is the process, or the end of the link from which bytes come.
    """

    id: str
    kind: Kind
    who: str
    since: float
    """ms."""
    until: float | None
    by: str
    to: str = ""
    both: bool = True
    state: LinkState = LinkState()

    @property
    def on_link(self) -> bool:
        return self.kind.startswith("link.")

    @property
    def verb(self) -> str:
        """'pause' of 'node.pause'."""
        return self.kind.partition(".")[2]


def lasts(seconds: float | None) -> float:
    """The duration of a fault in seconds. Raise `CommandError` if it is not possible."""
    if seconds is None:
        return SECONDS
    if not 1 <= seconds <= LONGEST:
        raise CommandError("bad-request", f"The parameter 'seconds' must be a number from 1 to {LONGEST:g}.")
    return float(seconds)


ENSEMBLE = "ensemble"
ENDS = ("stop", "kill")

AGAIN = 5.0
"""Seconds until the next attempt to repair a fault whose time is up."""

log = logging.getLogger(__name__)


class ProcessControl(Protocol):
    """What the faults need from the supervisor."""

    def signal(self, name: str, number: signal.Signals) -> int: ...
    def is_running(self, name: str) -> bool: ...
    def names(self, kind: str) -> list[str]: ...
    def write(self, record: Record) -> None: ...
    async def start_server(self, name: str) -> str: ...


class Faults:
    """``network`` is None if links cannot be cut."""

    def __init__(self, keeper: ProcessControl, network: Network | None = None) -> None:
        self._keeper, self.network = keeper, network
        self._faults: dict[str, Fault] = {}
        self._timers: dict[str, asyncio.TimerHandle] = {}
        self._undoing: set[asyncio.Task[Any]] = set()
        self._due: dict[str, str] = {}
        """Servers whose processes are still ending. Each is started when it has ended. The value says who requested
        this."""
        self._count = 0

    @property
    def going(self) -> list[Fault]:
        return list(self._faults.values())

    def ends(self, name: str) -> bool:
        """Whether a server was ended here and has not been started again."""
        return any(fault.who == name and fault.verb in ENDS for fault in self.going)

    # links

    async def cut(self, origin: str, target: str, both: bool, seconds: float | None, by: str) -> str:
        """Cut the way from ``origin`` to ``target``, or with ``both`` the whole link. Returns the id of the fault."""
        return await self._link("link.cut", origin, target, both, seconds, by, LinkState(cut=True))

    async def slow(self, origin: str, target: str, both: bool, seconds: float | None, by: str, state: LinkState) -> str:
        """Slow down the way from ``origin`` to ``target``, or with ``both`` the whole link. Returns the id of the
        fault."""
        for name, most in MOST.items():
            if not 0 <= getattr(state, name) <= most:
                raise CommandError("bad-request", f"The parameter '{name}' must be a number from 0 to {most}.")
        if not state.delays:
            raise CommandError(
                "bad-request", "A slow link needs at least one nonzero setting.", "Set latency, jitter, rate or loss."
            )
        state = msgspec.structs.replace(state, cut=False)
        return await self._link("link.slow", origin, target, both, seconds, by, state)

    async def heal(self, origin: str, target: str, both: bool, by: str) -> None:
        """Repair a link. Other broken links stay as they are. ``invalid-state`` if it is not broken."""
        self._need(origin, target)
        ways = set(self.ways(origin, target, both))
        touched = [fault for fault in self._links() if ways & set(self._ways_of(fault))]
        if not touched:
            raise CommandError("invalid-state", f"The link from {origin} to {target} has no fault.")
        for fault in touched:
            self._close(fault, by)
            for rest in self._rest(fault, ways):
                self._begin(rest)
        await self._apply()

    def ways(self, origin: str, target: str, both: bool) -> list[str]:
        """The one-way links between two ends. Each end can be the whole ensemble."""
        pairs = [(a, b) for a in self._ends(origin) for b in self._ends(target) if a != b]
        if both:
            pairs += [(b, a) for a, b in pairs]
        return list(dict.fromkeys(way(a, b) for a, b in pairs))

    # processes

    def paused(self, name: str, seconds: float | None, by: str) -> None:
        """``name`` was paused. If it was paused before, the new time limit replaces the old one."""
        until = lasts(seconds)
        self._close_of(name, ("pause",), by)
        kind: Kind = "server.pause" if name.startswith("server-") else "node.pause"
        self._begin(self._new(kind, name, until, by))

    def ended(self, name: str, action: Literal["server.stop", "server.kill"], seconds: float | None, by: str) -> None:
        """A server was ended. With ``seconds``, it is started again after this time."""
        until = None if seconds is None else lasts(seconds)
        self._close_of(name, ENDS, by)
        self._begin(self._new(action, name, until, by))

    def resumed(self, name: str, by: str) -> None:
        self._close_of(name, ("pause",), by)

    def started(self, name: str) -> None:
        self._due.pop(name, None)
        self._close_of(name, ("pause", *ENDS), "")

    def exited(self, name: str) -> None:
        """A process has ended, so it is no longer paused, and its links no longer matter."""
        self._close_of(name, ("pause",), "")
        by = self._due.pop(name, None)
        if by is not None:
            self._run(self._start(name, by))
        if name.startswith("node-"):
            gone = [fault for fault in self._links() if name in (fault.who, fault.to)]
            for fault in gone:
                self._close(fault, "")
            if self.network is not None:
                # Remove its addresses now. A node that is started again with this name gets them again.
                self.network.forget_node(number_of(name))
                self._run(self._apply() if gone else self.network.tell())

    def left(self, name: str) -> None:
        """A server was removed: forget its faults and its links."""
        self._close_of(name, ("pause", *ENDS), "")
        for fault in [fault for fault in self._links() if name in (fault.who, fault.to)]:
            self._close(fault, "")

    async def joined(self) -> None:
        """A new server was added. If links with all servers are cut, its links are cut too."""
        if self._links():
            await self._apply()

    async def heal_all(self, by: str) -> dict[str, int]:
        """Repair all links, resume all paused processes, and start all servers. Returns how many of each. If one fails,
        the others are still tried, and then the first error is raised."""
        troubles: list[CommandError] = []
        links = self._links()
        for fault in links:
            self._close(fault, by)
        if links:
            await _tried(self._apply(), troubles)
        woken = started = 0
        for fault in [fault for fault in self.going if fault.verb == "pause"]:
            self._wake(fault, by)
            woken += 1
        for name in self._keeper.names("server"):
            if not self._keeper.is_running(name):
                started += await _tried(self._start(name, by), troubles)
            elif self.ends(name):
                self._due[name] = by
                started += 1
        if troubles:
            first = troubles[0].problem
            rest = f" {len(troubles) - 1} more could not be healed." if len(troubles) > 1 else ""
            raise CommandError(first.code, f"{first.message}{rest} Everything else was healed.", first.hint)
        return {"links": len(links), "resumed": woken, "started": started}

    # internal

    async def _link(
        self, kind: Kind, origin: str, target: str, both: bool, seconds: float | None, by: str, state: LinkState
    ) -> str:
        self._need(origin, target)
        fault = self._new(kind, origin, lasts(seconds), by, target, both, state)
        ways = set(self._ways_of(fault))
        if not ways:
            text = f"There is no link from {origin} to {target}."
            raise CommandError("bad-request", text, "A link needs at least two servers.")
        for other in self._links():
            # The latest fault of a kind on a link replaces the earlier ones.
            if other.kind == kind and set(self._ways_of(other)) <= ways:
                self._close(other, by)
        self._begin(fault)
        await self._apply()
        return fault.id

    def _need(self, origin: str, target: str) -> None:
        if self.network is None:
            raise CommandError(
                "unsupported",
                "This lab does not support network faults.",
                "They require Linux, where processes can listen on any address in 127.0.0.0/8.",
            )
        nodes, servers = self._keeper.names("node"), self.network.names
        for end in (origin, target):
            if end != ENSEMBLE and end not in servers and end not in nodes:
                kind = "node" if end.startswith("node-") else "server"
                raise CommandError(
                    f"no-such-{kind}",
                    f"The lab has no running {kind} {end[:40]!r}.",
                    "An endpoint looks like 'ensemble', 'server-2' or 'node-3'.",
                )
        if origin in nodes and target in nodes or origin == target != ENSEMBLE:
            raise CommandError(
                "bad-request",
                f"There is no link between {origin} and {target}.",
                "Links connect a node to a server, or two servers.",
            )

    def _ends(self, end: str) -> list[str]:
        return (self.network.names if self.network is not None else []) if end == ENSEMBLE else [end]

    def _links(self) -> list[Fault]:
        return [fault for fault in self.going if fault.on_link]

    def _ways_of(self, fault: Fault) -> list[str]:
        return self.ways(fault.who, fault.to, fault.both)

    def _rest(self, fault: Fault, healed: set[str]) -> list[Fault]:
        """The links of a fault that are still broken, each as a fault of its own."""
        left = [key for key in self._ways_of(fault) if key not in healed]
        rest = []
        while left:
            origin, _, target = left.pop(0).partition(">")
            both = way(target, origin) in left
            if both:
                left.remove(way(target, origin))
            rest.append(msgspec.structs.replace(fault, id=self._name(), who=origin, to=target, both=both))
        return rest

    async def _apply(self) -> None:
        """Send the state of all links to the network."""
        states: dict[str, LinkState] = {}
        for fault in sorted(self._links(), key=lambda fault: fault.since):
            for key in self._ways_of(fault):
                before = states.get(key)
                if before is None:
                    states[key] = fault.state
                elif fault.state.cut:
                    states[key] = msgspec.structs.replace(before, cut=True)
                else:
                    states[key] = msgspec.structs.replace(fault.state, cut=before.cut)
        assert self.network is not None
        try:
            await self.network.set(states)
        except NoNetwork as error:
            raise CommandError("unknown", str(error), "Check the Lab page and relay.log.") from None

    def _new(
        self,
        kind: Kind,
        who: str,
        seconds: float | None,
        by: str,
        to: str = "",
        both: bool = True,
        state: LinkState = LinkState(),  # noqa: B008 - frozen
    ) -> Fault:
        now = _now()
        until = None if seconds is None else now + seconds * 1000
        return Fault(self._name(), kind, who, now, until, by, to, both, state)

    def _name(self) -> str:
        self._count += 1
        return f"f{self._count}"

    def _begin(self, fault: Fault) -> None:
        self._faults[fault.id] = fault
        self._keeper.write(
            Record(
                at=_now(),
                who=fault.who,
                kind="fault",
                fault=fault.id,
                action=fault.kind,
                by=fault.by,
                to=fault.to,
                both=fault.both,
                since=fault.since,
                until=fault.until or 0,
                latency=fault.state.latency,
                jitter=fault.state.jitter,
                rate=fault.state.rate,
                loss=fault.state.loss,
            )
        )
        if fault.until is not None:
            wait = max(0.0, (fault.until - _now()) / 1000)
            self._timers[fault.id] = asyncio.get_running_loop().call_later(wait, self._over, fault)

    def _over(self, fault: Fault) -> None:
        """The time of a fault is up."""
        if fault.id in self._faults:
            self._run(self._undo(fault))

    async def _undo(self, fault: Fault) -> None:
        if fault.on_link:
            self._close(fault, TIME_LIMIT)
            await self._apply()
        elif fault.verb == "pause":
            self._wake(fault, TIME_LIMIT)
        elif self._keeper.is_running(fault.who):
            # The process needs some time to end.
            self._due[fault.who] = TIME_LIMIT
        else:
            try:
                await self._start(fault.who, TIME_LIMIT)
            except CommandError as refused:
                log.warning("Cannot restart %s on schedule: %s", fault.who, refused)
                self._timers[fault.id] = asyncio.get_running_loop().call_later(AGAIN, self._over, fault)

    def _wake(self, fault: Fault, by: str) -> None:
        """Resume a paused process. The records say that ``by`` requested it."""
        self._asked(fault.who, "resume", by)
        try:
            self._keeper.signal(fault.who, signal.SIGCONT)
        except CommandError:
            log.info("%s exited while paused", fault.who)
        self._close(fault, by)

    async def _start(self, name: str, by: str) -> None:
        self._asked(name, "start", by)
        await self._keeper.start_server(name)

    def _asked(self, who: str, verb: str, by: str) -> None:
        kind = "server" if who.startswith("server-") else "node"
        self._keeper.write(Record(at=_now(), who=who, kind="asked", action=f"{kind}.{verb}", by=by))

    def _close_of(self, name: str, verbs: tuple[str, ...], by: str) -> None:
        for fault in self.going:
            if fault.who == name and fault.verb in verbs:
                self._close(fault, by)

    def _close(self, fault: Fault, by: str) -> None:
        timer = self._timers.pop(fault.id, None)
        if timer is not None:
            timer.cancel()
        if self._faults.pop(fault.id, None) is not None:
            self._keeper.write(
                Record(
                    at=_now(),
                    who=fault.who,
                    kind="healed",
                    fault=fault.id,
                    action=fault.kind,
                    by=by,
                    to=fault.to,
                    both=fault.both,
                )
            )

    def _run(self, work: Any) -> None:
        task = asyncio.create_task(work)
        self._undoing.add(task)
        task.add_done_callback(self._done)

    def _done(self, task: asyncio.Task[Any]) -> None:
        self._undoing.discard(task)
        if not task.cancelled() and task.exception() is not None:
            log.error("Cannot heal a fault: %s", task.exception())


async def _tried(work: Awaitable[object], troubles: list[CommandError]) -> bool:
    try:
        await work
    except CommandError as refused:
        if refused.problem.code != "invalid-state":  # somebody else did it first
            troubles.append(refused)
        return False
    return True


def _now() -> float:
    return time.time() * 1000
