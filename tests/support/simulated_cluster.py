"""A cluster state with plain values: znodes, records, probes, and a clock that the test sets."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from zkbridge.cluster_state import ClusterState
from zkbridge.events.sentence import plain
from zkbridge.lab.scenarios.script import result_of
from zkbridge.mirror.change_log import ChangeLog, Entry
from zkbridge.mirror.tree import Tree
from zkbridge.model.observations import LabFacts, Member, Probe, SessionFacts, SessionSeen, hexadecimal
from zkbridge.model.process_log import Record
from zkbridge.model.znode import Znode, join, parent_of
from zkbridge.protocol.ensemble import Ensemble
from zkbridge.protocol.events import Summary, SummaryEntry, Timeline
from zkbridge.protocol.groups import Diagram
from zkbridge.protocol.scenarios import RunState, Scenario, ScenarioRun, Scenarios, Step
from zkbridge.protocol.topics import parse_topic

START = 1_000_000_000_000.0
TIMEOUT = 4_000
TICK = 1_000


class World:
    def __init__(self, *, lab: bool = True, live: bool = True) -> None:
        self.now = START
        self.zxid = 0x500000000
        self.probed, self.epoch = 0.0, 5
        self.tree, self.log = Tree(), ChangeLog()
        self.tree.apply({"/": Znode()})
        self.lab = LabFacts(TICK) if lab else None
        self.cluster_state = ClusterState(self.tree, self.log, "demo", self.lab, self.now)
        self.scenarios = Scenarios({}, [])
        self.connections = 0
        self.sessions: dict[str, int] = {}
        self.candidates: dict[str, str] = {}
        self.entries: dict[str, str] = {}
        self.numbers: dict[str, int] = {}
        self.modes = {"1": "follower", "2": "leader", "3": "follower"}
        if live:
            self.cluster_state.on_session(SessionFacts("live", self.now, 1), self.now)

    # time

    def wait(self, ms: float) -> World:
        end = self.now + ms
        while self.now < end:
            self.now = min(end, self.now + 250)
            if self.now - self.probed >= 1_000 and self.probed:
                self.probe(self.epoch)
            self.cluster_state.tick(self.now)
        return self

    # the tree

    def put(self, path: str, data: bytes = b"", owner: int = 0, *, at: float | None = None, tell: bool = True) -> Entry:
        self.zxid += 1
        if self.tree.get(parent_of(path)) is None and path != "/":
            self.put(parent_of(path), at=at, tell=tell)
        old = self.tree.get(path)
        znode = Znode(
            czxid=old.czxid if old else self.zxid,
            mzxid=self.zxid,
            pzxid=self.zxid,
            ctime=int(self.now),
            mtime=int(self.now),
            version=old.version + 1 if old else 0,
            owner=owner,
            data=data,
            data_length=len(data),
        )
        self.tree.apply({path: znode}, self.zxid)
        kind = "data" if old else "created"
        entry = Entry(kind, path, at or self.now, self.zxid, version=znode.version, owner=owner)
        if tell:
            self.tell([entry])
        return entry

    def delete(self, *paths: str, at: float | None = None, tell: bool = True, found: bool = False) -> list[Entry]:
        """Apply all changes in one transaction."""
        self.zxid += 1
        entries = []
        for path in paths:
            znode = self.tree.get(path)
            assert znode is not None
            self.tree.apply({path: None}, self.zxid)
            entries.append(Entry("deleted", path, at or self.now, self.zxid, owner=znode.owner, found=found))
        if tell:
            self.tell(entries)
        return entries

    def tell(self, entries: Sequence[Entry]) -> None:
        self.cluster_state.on_changes([self.log.append(entry) for entry in entries], self.now)

    def sequential(self, parent: str, prefix: str, data: bytes, owner: int) -> str:
        number = self.numbers.get(parent, 0)
        self.numbers[parent] = number + 1
        path = join(parent, f"{prefix}{number:010d}")
        self.put(path, data, owner)
        return path

    # the lab

    def say(self, who: str, kind: str, at: float | None = None, **fields: Any) -> None:
        self.cluster_state.on_record(Record(at or self.now, who, kind, **fields), self.now)  # type: ignore[arg-type]

    def start(self, who: str) -> None:
        self.say(who, "spawned", pid=1000 + len(self.sessions))
        self.wait(100)
        self.say(who, "starting", pid=1000 + len(self.sessions))
        self.connect(who)

    def connect(self, who: str, *, again: bool = False) -> None:
        session = 0x100000000000000 * 2 + 0x1000 + self.connections
        self.connections += 1
        self.sessions[who] = session
        self.say(
            who,
            "connected",
            session=hexadecimal(session),
            server="127.0.0.1:2182",
            timeout=TIMEOUT,
            asked=TIMEOUT,
            again=again,
        )

    def join(self, who: str, *, quiet: bool = False) -> str:
        """Create the node's candidate, let it watch or lead, and create its entry in the registry."""
        queue = self.queue()
        path = self.candidates[who] = self.sequential("/election", "c_", b"", self.sessions[who])
        self.say(who, "joined", path=path)
        if quiet:
            return path
        if queue:
            self.say(who, "watching", path=queue[-1])
            entry = self.sequential("/service_registry", "n_", b"http://127.0.0.1:9000", self.sessions[who])
            self.entries[who] = entry
            self.say(who, "registered", path=entry)
        else:
            self.say(who, "elected", path=path)
        return path

    def queue(self) -> list[str]:
        return [join("/election", name) for name in sorted(self.tree.names("/election"))]

    def expire(self, who: str, at: float | None = None, **options: Any) -> list[Entry]:
        """End the session. Its znodes are deleted in one transaction."""
        return self.delete(*sorted(self.tree.owners[self.sessions[who]]), at=at, **options)

    def nodes(self, count: int) -> World:
        """Three servers and ``count`` nodes. The story has already reported their start."""
        self.probe()
        for number in range(1, count + 1):
            self.start(f"node-{number}")
            self.join(f"node-{number}")
        self.wait(5_000)
        return self

    # the ensemble

    def probe(self, epoch: int = 5, **modes: str) -> None:
        self.probed, self.epoch = self.now, epoch
        self.modes.update({server.removeprefix("s"): mode for server, mode in modes.items()})
        self.cluster_state.on_probes(
            tuple(
                Probe(
                    Member(ident, "127.0.0.1", 2180 + int(ident)),
                    self.now,
                    mode,  # type: ignore[arg-type]
                    reason="" if mode else "connection refused",
                    zxid=(epoch << 32) + 7 if mode else None,
                )
                for ident, mode in self.modes.items()
            ),
            self.now,
        )

    # a scenario

    def play(self, state: RunState, *words: str, group: str = "") -> None:
        """Record the ``state`` of a scenario's run, and the results of its steps. ``group``: what it is about."""
        known = Scenario("shown", "Shown", "", "")
        began = self.scenarios.current.started_at if self.scenarios.current is not None else self.now
        steps = []
        for result in words:
            text, spans = result_of(result)
            steps.append(Step("Do it", self.now, "done", 0.0, text, spans))
        play = ScenarioRun("run", "shown", "Shown", state, "ada", began, steps, group=group)
        self.scenarios = Scenarios({"shown": known}, ["shown"], play)
        self.cluster_state.on_scenarios(self.scenarios, self.now)

    # what is shown

    def value(self, topic: str) -> Any:
        return self.cluster_state.value(parse_topic(topic), self.now)

    @property
    def stage(self) -> Diagram:
        value = self.value("diagram")
        assert isinstance(value, Diagram)
        return value

    @property
    def ensemble(self) -> Ensemble:
        value = self.value("ensemble")
        assert isinstance(value, Ensemble)
        return value

    @property
    def timeline(self) -> Timeline:
        value = self.value("timeline")
        assert isinstance(value, Timeline)
        return value

    @property
    def chapters(self) -> list[SummaryEntry]:
        value = self.value("summary")
        assert isinstance(value, Summary)
        return [value.entries[ident] for ident in value.order]

    @property
    def story(self) -> list[str]:
        return [plain(chapter.parts) for chapter in self.chapters]

    @property
    def last(self) -> str:
        return self.story[-1]


def seen(session: int, heard: float) -> SessionSeen:
    return SessionSeen(session, "127.0.0.1:5000", TIMEOUT, heard)
