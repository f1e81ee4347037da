"""Sends commands to the lab's supervisor, over a Unix socket in a folder that only this user can open."""

from __future__ import annotations

import asyncio
import fcntl
import logging
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import IO, Any, Literal

import msgspec
import psutil

from zkbridge.lab import credentials, description
from zkbridge.lab.description import LabDescription
from zkbridge.launcher.process_log import Tail, Writer
from zkbridge.model.connect_string import BadHosts, Hosts, parse
from zkbridge.model.observations import LabFacts, Member, Usage
from zkbridge.model.process_log import Record
from zkbridge.protocol.base import Problem
from zkbridge.protocol.classroom import Classroom
from zkbridge.zookeeper.sasl import DigestMd5

DEADLINE = 8.0
"""Seconds to wait for an answer. A web process waits longer for the bridge."""


class LabError(Exception):
    """Raised if the supervisor refused, or did not answer. With ``unknown`` it may or may not have acted."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.message)
        self.problem = problem


class LabClient:
    """``endpoint`` is in the lab's description. Calls may overlap, and nothing blocks the event loop. Ids are those in
    the records ('node-2', 'server-1'); a plain number is the id of a server. ``who`` answers there, for messages."""

    def __init__(self, endpoint: str, deadline: float = DEADLINE, who: str = "The lab's supervisor") -> None:
        self._endpoint, self._who = endpoint, who
        self._deadline = deadline

    async def add_nodes(self, count: int = 1, variant: str = "") -> list[str]:
        """Start more nodes, and return their new ids. ``variant`` is 'herd', or '' for the chain. ``too-many`` if the
        lab is full."""
        return list((await self.ask("add-nodes", count=count, variant=variant))["names"])

    async def signal(
        self, id: str, signal: Literal["TERM", "KILL", "STOP", "CONT"], seconds: float | None = None, by: str = ""
    ) -> None:
        """Send a signal to a node or a server. ``no-such-node``, ``no-such-server``; ``invalid-state`` if stopped.
        ``by`` is who asked. A paused process is resumed after ``seconds``, or after a minute. A server that was ended
        is started again after ``seconds``, if they are given."""
        await self.ask("signal", name=_process(id), signal=signal, seconds=seconds, by=by)

    async def start_server(self, id: str) -> None:
        """Start a server again. ``invalid-state`` when it runs."""
        await self.ask("start-server", name=_process(id))

    async def start_node(self, id: str) -> None:
        """Start an exited node with the same name. ``invalid-state`` if it runs, ``too-many`` if the lab is full."""
        await self.ask("start-node", name=id)

    async def add_server(self, role: str, members: Sequence[str]) -> tuple[str, str]:
        """Start one more server, which knows ``members`` (``server.1=…``) and follows them. Returns its id, such as
        'server-4', and its own line. It is not a member of the ensemble yet. ``too-many`` if the lab is full."""
        done = await self.ask("add-server", role=role, members=list(members))
        return str(done["name"]), str(done["spec"])

    async def remove_server(self, id: str) -> None:
        """End a server's process and delete its files. The caller must have removed it from the ensemble."""
        await self.ask("remove-server", name=_process(id))

    async def wipe_server(self, id: str) -> None:
        """End a server's process, if it runs, delete its data and start it again."""
        await self.ask("wipe-server", name=_process(id))

    async def cut(self, origin: str, to: str, both: bool, seconds: float | None, by: str) -> str:
        """Cut a link, and return the id of the fault. An end of a link is 'server-1', 'node-2' or 'ensemble'."""
        return str((await self.ask("cut", **{"from": origin}, to=to, both=both, seconds=seconds, by=by))["fault"])

    async def slow(
        self, origin: str, to: str, both: bool, seconds: float | None, by: str, how: dict[str, float]
    ) -> str:
        """Slow a link down, and return the id of the fault. ``how`` has latency, jitter, rate and loss."""
        params = {"from": origin, "to": to, "both": both, "seconds": seconds, "by": by, "how": how}
        return str((await self.ask("slow", **params))["fault"])

    async def heal(self, origin: str, to: str, both: bool, by: str) -> None:
        """Repair a link. ``invalid-state`` if it is not broken."""
        await self.ask("heal", **{"from": origin}, to=to, both=both, by=by)

    async def heal_all(self, by: str) -> dict[str, int]:
        """Repair everything. Returns how many links were repaired, processes resumed and servers started."""
        answer = await self.ask("heal-all", by=by)
        return {key: int(answer[key]) for key in ("links", "resumed", "started")}

    async def ask(self, method: str, **params: Any) -> dict[str, Any]:
        """Send one question on a connection of its own."""
        try:
            async with asyncio.timeout(self._deadline):
                try:
                    reader, writer = await asyncio.open_unix_connection(self._endpoint)
                except OSError:
                    gone = Problem("no-lab", f"{self._who} is unreachable, so nothing was done.")
                    raise LabError(gone) from None
                try:
                    writer.write(msgspec.json.encode({"method": method, "params": params}) + b"\n")
                    answer: dict[str, Any] = msgspec.json.decode(await reader.readline())
                finally:
                    writer.close()
        except (TimeoutError, OSError, msgspec.DecodeError):
            raise LabError(
                Problem(
                    "unknown",
                    f"{self._who} did not respond.",
                    "The action may still complete. Check the Lab page before retrying.",
                )
            ) from None
        if "problem" in answer:
            raise LabError(msgspec.convert(answer["problem"], Problem))
        return answer


def _process(id: str) -> str:
    return f"server-{id}" if id.isdigit() else id


GRAIN = 1 << 17
"""Memory is rounded to this many bytes, so that small changes are not shown."""


class UsageMeter:
    """Measures the memory and processor time of the lab's processes. It knows them from the records, and measures them
    with `read`. A process that has just ended is left out."""

    def __init__(self) -> None:
        self._processes: dict[str, psutil.Process] = {}
        self._pids: dict[str, int] = {}
        self._spent: dict[str, tuple[float, float]] = {}

    def note(self, record: Record) -> None:
        if record.kind == "spawned" and record.pid is not None:
            self._pids[record.who] = record.pid
        elif record.kind == "exited" and self._pids.get(record.who) == record.pid:
            del self._pids[record.who]

    def read(self) -> Usage:
        """Measure all processes. This takes about 0.1 ms for each."""
        found: dict[str, tuple[int, float]] = {}
        for name in self._spent.keys() - self._pids.keys():
            del self._spent[name]
            self._processes.pop(name, None)
        for name, pid in self._pids.items():
            try:
                process = self._processes.get(name)
                if process is None or process.pid != pid:
                    process = self._processes[name] = psutil.Process(pid)
                    self._spent.pop(name, None)
                with process.oneshot():
                    memory, times = process.memory_info().rss // GRAIN * GRAIN, process.cpu_times()
            except psutil.Error:
                continue
            now, spent = time.monotonic(), times.user + times.system
            at, before = self._spent.get(name, (now, spent))
            self._spent[name] = (now, spent)
            found[name] = (memory, (spent - before) / (now - at) if now > at else 0.0)
        memory_now = psutil.virtual_memory()
        return Usage(found, memory_now.total, memory_now.available, psutil.cpu_count() or 1)


PAUSE = 0.5
"""Seconds until the phones of the class are asked again when they did not answer."""

LONGEST_CLASS = 1 << 20
"""Bytes of the topic ``classroom``, at the most."""

logger = logging.getLogger(__name__)


class BridgeLab:
    """The lab of a bridge's cluster: its servers, the records of its processes, and what these need. ``on_hosts`` is
    called when the servers may have changed. Call `close` at the end."""

    def __init__(self, lab: LabDescription, on_hosts: Callable[[Hosts], None]) -> None:
        self.client = LabClient(lab.endpoint)
        self.facts = LabFacts(lab.tick, most=lab.most, network=lab.network)
        self._records, self._members, self._on_hosts = lab.records, lab.members, on_hosts
        self._guarded = lab.guarded
        self.seen = Path(lab.seen) if lab.seen else None
        self._tail, self._usage_meter = Tail(lab.records), UsageMeter()
        self.phones = LabClient(lab.phones, who="The classroom")
        """Takes the calls of `zkbridge.protocol.classroom`."""
        self._phones = lab.phones

    def server_login(self) -> DigestMd5 | None:
        """How its servers log in at each other; None if they do not."""
        return credentials.server_login(Path(self._records).with_name(credentials.NAME)) if self._guarded else None

    def read_new(self) -> list[Record]:
        """The records since the last call."""
        records = self._tail.read_new()
        for record in records:
            if record.who.startswith("server-") and record.kind in ("spawned", "exited", "shaped"):
                self._look()
            self._usage_meter.note(record)
        return records

    def write(self, record: Record) -> None:
        """Append to the lab's records. Raise `OSError` where that cannot be done."""
        writer = Writer(self._records)
        try:
            writer.write(record)
        finally:
            writer.close()

    def lock_scenarios(self) -> IO[bytes] | None:
        """Take the lock that a bridge has while it plays a scenario. It ends when it is closed, or with the process.
        None if another bridge has it."""
        lock = Path(self._records).with_name("scenario.lock").open("ab")
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            lock.close()
            return None
        return lock

    async def follow_class(self, changed: Callable[[Classroom], None]) -> None:
        """Call ``changed`` with each value of the topic ``classroom``. Runs until it is cancelled."""
        while self._phones:
            try:
                reader, writer = await asyncio.open_unix_connection(self._phones, limit=LONGEST_CLASS)
                try:
                    writer.write(msgspec.json.encode({"method": "follow"}) + b"\n")
                    while line := await reader.readline():
                        changed(msgspec.json.decode(line, type=Classroom))
                finally:
                    writer.close()
            except (OSError, ValueError) as error:  # the process may still be starting
                logger.info("The classroom process is not responding: %r", error)
            changed(Classroom())
            await asyncio.sleep(PAUSE)
        await asyncio.Event().wait()

    def usage(self) -> Usage:
        """What the lab's processes need now."""
        return self._usage_meter.read()

    def known(self, members: Iterable[Member]) -> tuple[Member, ...]:
        """``members`` of the ensemble, with what only the lab knows about them."""
        own = {(member.host, member.port): member for member in self._members}
        return tuple(_joined(member, own.get((member.host, member.port))) for member in members)

    def close(self) -> None:
        self._tail.close()

    def _look(self) -> None:
        try:
            lab = description.read(Path(self._records).parent)
            hosts = parse(lab.hosts)
        except (description.NoLab, BadHosts) as error:
            logger.warning("%s", error)
            return
        self._members = lab.members
        self._on_hosts(hosts)


def _joined(member: Member, own: Member | None) -> Member:
    if own is None:
        return member
    return msgspec.structs.replace(own, voter=member.voter, group=member.group, weight=member.weight)
