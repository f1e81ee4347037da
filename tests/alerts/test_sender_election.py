"""Two bridges for one cluster: which one sends, and what the next one says when it takes over."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest

from zkbridge.alerts.deduplication import AlertSnapshot
from zkbridge.alerts.notifier import MonitoringConfig, MonitoringService
from zkbridge.alerts.sender_election import SenderElection
from zkbridge.cluster_state import ClusterState
from zkbridge.mirror.change_log import ChangeLog
from zkbridge.mirror.tree import Tree
from zkbridge.model.connect_string import parse_connect_string
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.observations import SessionStatus
from zkbridge.model.znode import Znode
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.topics import parse_topic as parse_topic
from zkbridge.zookeeper.connection import ReplyCallback
from zkbridge.zookeeper.requests import ZooKeeperRequest
from zkbridge.zookeeper.session import Session

RULES = {"stale": Rule("stale", for_seconds=0, clear_for=0)}


class Ensemble:
    """What the bridges have in common."""

    def __init__(self) -> None:
        self.book = AlertSnapshot()
        self.elected: Bridge | None = None
        self.quorum = True


class Elected(SenderElection):
    """An election in which the test decides who leads."""

    def __init__(self, ensemble: Ensemble, bridge: Bridge) -> None:
        self._ensemble, self._bridge = ensemble, bridge
        self.elected_znode = f"/zooscope/{id(bridge)}"
        self.seen = ensemble.book

    @property
    def is_writable(self) -> bool:
        return self._ensemble.quorum

    is_current = is_writable

    @property
    def is_sender(self) -> bool:
        return self._ensemble.elected is self._bridge

    @property
    def sender(self) -> Any:
        return "this" if self.is_sender else "another"

    async def read_if_changed(self) -> AlertSnapshot | None:
        return await self.read() if self._ensemble.quorum and self.seen is not self._ensemble.book else None

    async def read(self) -> AlertSnapshot | None:
        self.seen = self._ensemble.book
        return self.seen

    async def write(self, book: AlertSnapshot) -> bool:
        self._ensemble.book = msgspec.json.decode(msgspec.json.encode(book), type=AlertSnapshot)
        return True


class Bridge:
    """The monitoring of one bridge. Nobody runs its webhook, so what is to be posted waits."""

    def __init__(self, ensemble: Ensemble, now: float = 1_000_000.0) -> None:
        self.now = now
        self.cluster_state = ClusterState(Tree(), ChangeLog(), "x", None, now, RULES)
        monitoring = MonitoringConfig("zoo", RULES, webhook="http://127.0.0.1:1/")
        self.election = Elected(ensemble, self)
        self.service = MonitoringService(monitoring, self.cluster_state, NO_FILTER, lambda: self.now, self.election)

    async def sees(self, *states: Any) -> None:
        for state in states:
            self.cluster_state.on_session(SessionStatus(state, self.now, 1), self.now)
            self.now += 1_500
            self.cluster_state.tick(self.now)
            await self.service.process()

    @property
    def messages(self) -> list[tuple[str, str]]:
        assert self.service._webhook is not None
        return [(one["id"], one["state"]) for one in self.service._webhook.queued]

    @property
    def states(self) -> list[str]:
        return [state for _, state in self.messages]


async def two(ensemble: Ensemble) -> tuple[Bridge, Bridge]:
    """The first one is elected, and both have seen a cluster that is well."""
    first, second = Bridge(ensemble), Bridge(ensemble)
    ensemble.elected = first
    for one in (first, second):
        await one.sees("live")
    return first, second


async def test_only_the_elected_one_sends_and_the_next_one_sends_what_it_may_not_have_sent() -> None:
    ensemble = Ensemble()
    first, second = await two(ensemble)
    await first.sees("stale")
    await second.sees("stale")
    assert first.states == ["firing"] and second.states == []
    ensemble.elected = second
    await second.sees("stale", "live")
    assert second.messages[:1] == first.messages and second.states == ["firing", "resolved"]


async def test_what_came_and_went_without_a_quorum_has_the_same_ids_from_both() -> None:
    ensemble = Ensemble()
    first, second = await two(ensemble)
    ensemble.quorum = False
    for one in (first, second):
        await one.sees("stale", "live", "stale", "live")
    assert first.states == ["firing", "resolved"] * 2 and second.states == []
    ensemble.quorum, ensemble.elected = True, second
    await second.sees("live")
    assert second.messages == first.messages and len(dict(first.messages)) == 4


async def test_what_the_one_before_did_not_see_is_said_and_what_it_saw_alone_ends() -> None:
    for sees_first, sees_second, said in (("live", "stale", ["firing"]), ("stale", "live", ["firing", "resolved"])):
        ensemble = Ensemble()
        first, second = await two(ensemble)
        await first.sees(sees_first)
        await second.sees(sees_second)
        second.now += 120_000  # nobody remembers single events for so long
        await second.sees(sees_second)
        ensemble.elected = second
        await second.sees(sees_second, sees_second)
        assert second.states == said


async def test_one_that_comes_back_drops_what_it_had_to_send_and_reuses_no_id() -> None:
    ensemble = Ensemble()
    first, second = await two(ensemble)
    ensemble.quorum = False
    await first.sees("stale", "live")  # which it sees alone
    alone = first.messages
    ensemble.quorum, ensemble.elected = True, second
    await second.sees("live")
    await first.sees("live")
    assert first.states == []
    await second.sees("stale", "live")
    assert second.states == ["firing", "resolved"] and not dict(alone).keys() & dict(second.messages).keys()


async def test_the_end_of_an_alert_is_sent_though_the_book_was_lost() -> None:
    ensemble = Ensemble()
    first, second = await two(ensemble)
    await first.sees("stale")
    await second.sees("stale")
    ensemble.book = AlertSnapshot()
    await second.sees("stale", "live")
    ensemble.elected = second
    await second.sees("live")
    assert second.states == ["resolved"]


async def test_the_page_says_who_sends() -> None:
    ensemble = Ensemble()
    first, second = await two(ensemble)
    await first.sees("stale")  # something to send
    for one, sender in ((first, "this"), (second, "another")):
        value = msgspec.to_builtins(one.cluster_state.value(parse_topic("alerts"), one.now))
        assert value["sender"] == sender and ("webhook" in value) == (sender == "this")


class Clocked(Session):
    """A session without servers."""

    def __init__(self) -> None:
        self.now = 1_000_000.0
        super().__init__(parse_connect_string("host"), lambda: self.now)
        self.id, self.up, self.last = 7, True, self.now

    @property
    def connected(self) -> bool:
        return self.up

    @property
    def last_received_at(self) -> float:
        return self.last

    def send(self, request: ZooKeeperRequest, done: ReplyCallback) -> None:
        done(None, 0)


class Caught:
    """A mirror that has always caught up."""

    live = True

    async def catch_up(self) -> None:
        pass


@pytest.fixture
def session() -> Clocked:
    return Clocked()


@pytest.fixture
def tree() -> Tree:
    tree = Tree()
    tree.apply(
        {
            "/": Znode(),
            "/z": Znode(),
            "/z/zooscope-0000000009": Znode(owner=7),
            "/z/zooscope-0000000010": Znode(owner=8),
        }
    )
    return tree


async def elected(session: Clocked, tree: Tree) -> SenderElection:
    election = SenderElection("/z", session, Caught(), tree, lambda: session.now)  # type: ignore[arg-type]
    session.now += 200
    await look(election)
    return election


async def look(election: SenderElection) -> None:
    election.poll()
    if election._task is not None:
        await election._task


async def test_the_lowest_number_is_elected(session: Clocked, tree: Tree) -> None:
    election = await elected(session, tree)
    assert election.is_sender and election.sender == "this"
    session.id = 8
    assert not election.is_sender
    await look(election)
    assert not election.is_sender and election.sender == "another"
    tree.apply({"/z/zooscope-0000000009": None})
    await look(election)
    assert election.is_sender


async def test_without_a_quorum_the_last_one_goes_on(session: Clocked, tree: Tree) -> None:
    election = await elected(session, tree)
    session.up = False
    assert not election.is_sender, "another server may still take this session"
    session.failed_round_started_at = session.now
    assert election.is_sender
    session.id, session.up, session.failed_round_started_at, session.last = 9, True, 0, session.now
    assert not election.is_sender, "its session has expired, so another one may be elected"
    election._mirror.live = False  # type: ignore[misc]
    election.poll()
    session.up, session.failed_round_started_at = False, session.now
    assert not election.is_sender, "nor after the quorum was lost again before the tree was read"


@pytest.mark.parametrize("connected", [True, False])
async def test_after_a_pause_it_sends_nothing_before_it_has_asked(
    session: Clocked, tree: Tree, connected: bool
) -> None:
    election = await elected(session, tree)
    if not connected:
        session.up, session.failed_round_started_at = False, session.now
    assert election.is_sender
    session.now += 20_000
    session.last = session.now  # what had arrived before the pause is read only now
    assert not election.is_sender
    election.poll()
    assert not election.is_sender
    session.now += 200
    session.failed_round_started_at = session.now * (not connected)
    await look(election)
    assert election.is_sender
