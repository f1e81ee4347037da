"""Test that events and leader terms are restored from a real database when a simulated bridge restarts.

A "term" is the period during which one leader is in charge. The "downtime" is the time between two runs of the bridge.
"""

from __future__ import annotations

from pathlib import Path

from tests.support.simulated_cluster import START_MS, SimulatedCluster
from tests.support.stored_state import read_files
from zkbridge.lab.narrative.summary import MAX_ENTRIES
from zkbridge.mirror.unlisted import Revocation
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.observations import SessionStatus
from zkbridge.model.znode import Znode
from zkbridge.overview.leader_history import RETENTION_MS
from zkbridge.protocol.groups import Leadership
from zkbridge.storage.config import HistoryConfig
from zkbridge.storage.database import Database
from zkbridge.storage.records import RecordStore

GROUP = "/service/db"
LOCK = f"{GROUP}/leader"
SESSIONS = {"pg1": 1, "pg2": 2}
DOWNTIME_MS = 60_000
TOPICS = ("summary", "timeline", "groups")


class Run(SimulatedCluster):
    """One run of a simulated bridge that stores its records in ``directory``. Call `go_live` to connect it."""

    def __init__(self, directory: Path, now: float = START_MS) -> None:
        super().__init__(lab=False, live=False, now=now)
        self.directory = directory
        self.database = Database(HistoryConfig(str(directory), 1 << 30), NO_FILTER)
        self.records = RecordStore(self.database, lambda: self.now)
        self.features.ensemble.persist(self.records)
        self.features.overview.persist(self.records, lambda: self.now)

    def go_live(self, leader: str = "", elected_at: float = START_MS) -> None:
        """Simulate connecting to ZooKeeper. If ``leader`` is given, the tree has a Patroni cluster with that leader."""
        if leader:
            self.put(f"{GROUP}/initialize", b"7", notify=False)
            for name, session in SESSIONS.items():
                self.put(f"{GROUP}/members/{name}", b"{}", owner=session, notify=False)
            self.tree.apply({LOCK: Znode(owner=SESSIONS[leader], data=leader.encode(), ctime=int(elected_at))})
        self.inputs.session.send(SessionStatus("live", self.now, 1), self.now)
        self.probe()
        self.advance(5_000)

    def fail_over(self, successor: str) -> None:
        self.delete(LOCK)
        self.advance(500).put(LOCK, successor.encode(), owner=SESSIONS[successor])
        self.advance(5_000)

    async def restart(self, downtime_ms: float = DOWNTIME_MS) -> Run:
        self.records.save_in_background()
        self.database.close().result()
        run = Run(self.directory, self.now + downtime_ms)
        await run.records.synchronize()
        return run

    @property
    def terms(self) -> list[Leadership]:
        return list(self.value("groups").leader_history.get(GROUP, []))

    def dump_topics(self) -> str:
        return repr([self.value(topic) for topic in TOPICS])


async def run_with_failover(directory: Path) -> Run:
    run = Run(directory)
    await run.records.synchronize()
    run.go_live("pg1")
    run.fail_over("pg2")
    return run


async def test_term_does_not_span_the_downtime_even_if_the_leader_is_unchanged(tmp_path: Path) -> None:
    first = await run_with_failover(tmp_path)
    *finished, interrupted = first.terms
    second = await first.restart()
    second.go_live("pg2", elected_at=interrupted.since)
    *restored, before, after = second.terms
    assert restored == finished
    assert (before.leader, before.since, before.until) == ("pg2", interrupted.since, first.now)
    assert before.failover == interrupted.failover is not None
    assert (after.leader, after.since, after.since_or_earlier) == ("pg2", first.now + DOWNTIME_MS, True)


async def test_ensemble_term_does_not_span_the_downtime(tmp_path: Path) -> None:
    first = await run_with_failover(tmp_path)
    second = await first.restart()
    second.go_live()
    servers = second.value("servers")
    before, after = servers.terms.values()
    assert (before.until, before.last_observed) == (first.now, True)
    assert (after.epoch, after.since, after.first_observed) == (before.epoch, first.now + DOWNTIME_MS, True)
    assert servers.observed_since == START_MS


async def test_summary_and_timeline_survive_two_restarts_and_show_the_downtime(tmp_path: Path) -> None:
    first = await run_with_failover(tmp_path)
    failover = first.headline
    labels = {(event.at, event.label) for event in first.timeline.events.values()}
    second = await first.restart()
    second.go_live("pg2")
    third = await second.restart()
    third.go_live("pg2")
    downtime = third.summary[1]
    assert third.summary[:-1] == [failover, downtime, downtime]
    assert downtime.startswith("Zooscope was not running for 1 min")
    timeline = third.timeline
    assert labels and labels <= {(event.at, event.label) for event in timeline.events.values()}
    assert {mark.event for mark in third.summary_entries[0].marks} <= timeline.events.keys()
    gaps = sorted((span.start, span.end) for span in timeline.spans.values() if span.kind == "gap")
    assert gaps == [(first.now, first.now + DOWNTIME_MS), (second.now, second.now + DOWNTIME_MS)]
    for span in timeline.spans.values():
        assert span.kind == "gap" or not span.start < first.now + 1 < (span.end or third.now), span


async def test_records_about_znodes_are_not_shown_until_the_tree_is_read(tmp_path: Path) -> None:
    first = await run_with_failover(tmp_path)
    second = await first.restart()
    second.advance(1_000)
    assert "pg2" not in second.dump_topics()
    assert second.summary[0].startswith("Zooscope was not running")
    third = await second.restart()
    third.go_live("pg2")
    assert first.headline in third.summary
    assert third.terms[0] == first.terms[0]


async def test_records_are_erased_if_their_znodes_became_unreadable_during_the_downtime(tmp_path: Path) -> None:
    second = await (await run_with_failover(tmp_path)).restart()
    second.tree.apply({"/service": Znode(is_unreadable=True)})
    second.go_live()
    assert "pg2" not in second.dump_topics() and GROUP not in second.dump_topics()
    await second.restart()
    assert b"pg2" not in read_files(tmp_path) and GROUP.encode() not in read_files(tmp_path)


async def test_records_are_removed_if_their_znodes_become_unreadable_after_the_restart(tmp_path: Path) -> None:
    second = await (await run_with_failover(tmp_path)).restart()
    second.go_live()
    assert "pg2" in second.dump_topics()
    second.inputs.revocation.send(Revocation(["/service"], []), second.now)
    assert "pg2" not in second.dump_topics()


async def test_old_terms_and_timeline_items_are_not_shown(tmp_path: Path) -> None:
    second = await (await run_with_failover(tmp_path)).restart(RETENTION_MS)
    second.go_live("pg2")
    assert len(second.terms) == 1
    assert all(event.at > START_MS + RETENTION_MS for event in second.timeline.events.values())


async def test_summary_stays_bounded(tmp_path: Path) -> None:
    run = await run_with_failover(tmp_path)
    for number in range(MAX_ENTRIES):
        run.fail_over(("pg1", "pg2")[number % 2])
    run = await run.restart()
    run.go_live("pg2")
    assert len(run.summary) == MAX_ENTRIES
