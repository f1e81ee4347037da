"""Test how two bridges for the same cluster elect one of them to send alerts, and how the other takes over.

The elected bridge is called the sender. It shares its alert state with the other bridge as an `AlertSnapshot`.
"""

from __future__ import annotations

from typing import Any
from unittest.mock import Mock

import msgspec
import pytest

from zkbridge.alerts.deduplication import AlertSnapshot
from zkbridge.alerts.notifier import MonitoringConfig, MonitoringService
from zkbridge.alerts.sender_election import SenderElection
from zkbridge.bridge import Features
from zkbridge.mirror.tree import Tree
from zkbridge.model.connect_string import parse_connect_string
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.observations import SessionStatus
from zkbridge.model.znode import Znode
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.topics import parse_topic
from zkbridge.runtime.context import Context
from zkbridge.zookeeper.connection import ReplyCallback
from zkbridge.zookeeper.requests import ZooKeeperRequest
from zkbridge.zookeeper.session import Session

RULES = {"stale": Rule("stale", for_seconds=0, clear_for=0)}


class FakeEnsemble:
    """The state that the bridges share."""

    def __init__(self) -> None:
        self.snapshot = AlertSnapshot()
        self.elected: Bridge | None = None
        self.has_quorum = True


class FakeElection(SenderElection):
    """An election in which the test decides who leads."""

    def __init__(self, ensemble: FakeEnsemble, bridge: Bridge) -> None:
        self._ensemble = ensemble
        self._bridge = bridge
        self.elected_znode = f"/zooscope/{id(bridge)}"
        self.last_read = ensemble.snapshot

    @property
    def is_writable(self) -> bool:
        return self._ensemble.has_quorum

    is_current = is_writable

    @property
    def is_sender(self) -> bool:
        return self._ensemble.elected is self._bridge

    @property
    def sender(self) -> Any:
        return "this" if self.is_sender else "another"

    async def read_if_changed(self) -> AlertSnapshot | None:
        return (
            await self.read() if self._ensemble.has_quorum and self.last_read is not self._ensemble.snapshot else None
        )

    async def read(self) -> AlertSnapshot | None:
        self.last_read = self._ensemble.snapshot
        return self.last_read

    async def write(self, snapshot: AlertSnapshot) -> bool:
        self._ensemble.snapshot = msgspec.json.decode(msgspec.json.encode(snapshot), type=AlertSnapshot)
        return True


class Bridge:
    """The alerting components of one bridge. The webhook is never started, so messages stay in its queue."""

    def __init__(self, ensemble: FakeEnsemble, now: float = 1_000_000.0) -> None:
        self.now = now
        context = Context("x", now)
        self.inputs = context.inputs
        self.topics = context.topics
        self.features = Features(context, RULES)
        config = MonitoringConfig("zoo", RULES, webhook="http://127.0.0.1:1/")
        self.election = FakeElection(ensemble, self)
        self.service = MonitoringService(
            config, self.features.alerts.monitor, NO_FILTER, lambda: self.now, self.election
        )

    async def observe(self, *states: Any) -> None:
        for state in states:
            self.inputs.session.send(SessionStatus(state, self.now, 1), self.now)
            self.now += 1_500
            self.inputs.tick.send(self.now)
            await self.service.process()

    @property
    def messages(self) -> list[tuple[str, str]]:
        assert self.service._webhook is not None
        return [(message["id"], message["state"]) for message in self.service._webhook.queued]

    @property
    def states(self) -> list[str]:
        return [state for _, state in self.messages]


async def start_bridges(ensemble: FakeEnsemble) -> tuple[Bridge, Bridge]:
    """Return two bridges that have seen a healthy cluster. The first one is elected."""
    first = Bridge(ensemble)
    second = Bridge(ensemble)
    ensemble.elected = first
    for bridge in (first, second):
        await bridge.observe("live")
    return first, second


async def test_only_the_sender_sends_and_its_successor_resends_the_queue() -> None:
    ensemble = FakeEnsemble()
    first, second = await start_bridges(ensemble)
    await first.observe("stale")
    await second.observe("stale")
    assert first.states == ["firing"] and second.states == []
    ensemble.elected = second
    await second.observe("stale", "live")
    assert second.messages[:1] == first.messages and second.states == ["firing", "resolved"]


async def test_both_bridges_assign_the_same_message_ids_during_a_quorum_loss() -> None:
    ensemble = FakeEnsemble()
    first, second = await start_bridges(ensemble)
    ensemble.has_quorum = False
    for bridge in (first, second):
        await bridge.observe("stale", "live", "stale", "live")
    assert first.states == ["firing", "resolved"] * 2 and second.states == []
    ensemble.has_quorum = True
    ensemble.elected = second
    await second.observe("live")
    assert second.messages == first.messages and len(dict(first.messages)) == 4


async def test_successor_reconciles_its_state_with_the_previous_sender() -> None:
    for first_state, second_state, expected in (
        ("live", "stale", ["firing"]),
        ("stale", "live", ["firing", "resolved"]),
    ):
        ensemble = FakeEnsemble()
        first, second = await start_bridges(ensemble)
        await first.observe(first_state)
        await second.observe(second_state)
        second.now += 120_000  # Advance time until the standby bridge discards the alert transitions that it observed.
        await second.observe(second_state)
        ensemble.elected = second
        await second.observe(second_state, second_state)
        assert second.states == expected


async def test_deposed_sender_drops_its_queue_and_no_id_is_reused() -> None:
    ensemble = FakeEnsemble()
    first, second = await start_bridges(ensemble)
    ensemble.has_quorum = False
    await first.observe("stale", "live")  # The second bridge does not observe this outage.
    isolated_messages = first.messages
    ensemble.has_quorum = True
    ensemble.elected = second
    await second.observe("live")
    await first.observe("live")
    assert first.states == []
    await second.observe("stale", "live")
    assert second.states == ["firing", "resolved"]
    assert dict(isolated_messages).keys().isdisjoint(dict(second.messages))


async def test_resolution_is_sent_even_if_the_shared_alert_state_was_lost() -> None:
    ensemble = FakeEnsemble()
    first, second = await start_bridges(ensemble)
    await first.observe("stale")
    await second.observe("stale")
    ensemble.snapshot = AlertSnapshot()
    await second.observe("stale", "live")
    ensemble.elected = second
    await second.observe("live")
    assert second.states == ["resolved"]


async def test_alerts_topic_reports_which_bridge_is_the_sender() -> None:
    ensemble = FakeEnsemble()
    first, second = await start_bridges(ensemble)
    await first.observe("stale")
    for bridge, sender in ((first, "this"), (second, "another")):
        value = msgspec.to_builtins(bridge.topics.value(parse_topic("alerts"), bridge.now))
        assert value["sender"] == sender and ("webhook" in value) == (sender == "this")


class FakeSession(Session):
    """A session that never contacts a server. Every request succeeds immediately."""

    def __init__(self) -> None:
        self.now = 1_000_000.0
        super().__init__(parse_connect_string("host"), lambda: self.now)
        self.id = 7
        self.is_up = True
        self.received_at = self.now

    @property
    def connected(self) -> bool:
        return self.is_up

    @property
    def last_received_at(self) -> float:
        return self.received_at

    def send(self, request: ZooKeeperRequest, done: ReplyCallback) -> None:
        done(None, 0)


class FakeMirror:
    """A mirror that is always up to date."""

    is_live = True

    async def catch_up(self) -> None:
        pass


@pytest.fixture
def session() -> FakeSession:
    return FakeSession()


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


async def start_election(session: FakeSession, tree: Tree) -> SenderElection:
    election = SenderElection("/z", session, FakeMirror(), tree, lambda: session.now)  # type: ignore[arg-type]
    session.now += 200
    await poll(election)
    return election


async def poll(election: SenderElection) -> None:
    election.poll()
    if election._task is not None:
        await election._task


async def test_lowest_sequence_number_is_elected(session: FakeSession, tree: Tree) -> None:
    election = await start_election(session, tree)
    assert election.is_sender and election.sender == "this"
    session.id = 8
    assert not election.is_sender
    await poll(election)
    assert not election.is_sender and election.sender == "another"
    tree.apply({"/z/zooscope-0000000009": None})
    await poll(election)
    assert election.is_sender


async def test_last_sender_continues_without_a_quorum(session: FakeSession, tree: Tree) -> None:
    election = await start_election(session, tree)
    session.is_up = False
    assert not election.is_sender, "a disconnected bridge must not send until it has tried every server"
    session.failed_round_started_at = session.now
    assert election.is_sender
    session.id = 9
    session.is_up = True
    session.failed_round_started_at = 0
    session.received_at = session.now
    assert not election.is_sender, "a bridge must stop sending after its session has expired"
    election._mirror.is_live = False  # type: ignore[misc]
    election.poll()
    session.is_up = False
    session.failed_round_started_at = session.now
    assert not election.is_sender, "the bridge must not resume sending without a new election"


@pytest.mark.parametrize("connected", [True, False])
async def test_suspended_sender_confirms_its_session_before_sending(
    session: FakeSession, tree: Tree, connected: bool
) -> None:
    election = await start_election(session, tree)
    if not connected:
        session.is_up = False
        session.failed_round_started_at = session.now
    assert election.is_sender
    # Simulate a suspended process. When it resumes, it reads buffered replies, so the session looks recently active.
    session.now += 20_000
    session.received_at = session.now
    assert not election.is_sender
    election.poll()
    assert not election.is_sender
    session.now += 200
    session.failed_round_started_at = 0.0 if connected else session.now
    await poll(election)
    assert election.is_sender


async def test_alert_state_is_not_written_by_a_bridge_that_lost_the_election() -> None:
    """Each write includes a version check on the znode that won the election. A bridge that lost owns no such znode."""
    session = Mock(spec=Session, hosts=parse_connect_string("127.0.0.1:2181"))
    election = SenderElection("/zooscope", session, Mock(), Tree(), lambda: 0.0)
    assert not await election.write(AlertSnapshot())
    session.request.assert_not_called()
