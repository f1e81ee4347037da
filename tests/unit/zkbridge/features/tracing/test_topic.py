"""Test how the ``tracing`` topic judges implementations of leader election.

Simulated clients send real ZooKeeper requests. Each client gets one of the verdicts 'right', 'wrong' or 'unknown'.
"""

import struct
from collections.abc import Callable, Iterator
from random import Random

import msgspec
import pytest
from kazoo.protocol.serialization import Connect, Create, Delete, Exists, GetChildren, int_struct, write_string
from kazoo.security import OPEN_ACL_UNSAFE

from tests.support.simulated_cluster import SimulatedCluster
from tests.unit.zkbridge.zookeeper.wire import STAT_BYTES, EventType, OpCode, event_frame, framed, reply_frame
from zkbridge.features.tracing.client import ConnectionTracer, SessionTracker
from zkbridge.model.seen_clients import ClientTrace
from zkbridge.model.znode import join, name_of, parent_of
from zkbridge.protocol.tracing import ClientStep, TracedClient
from zkbridge.zookeeper.errors import NO_NODE

# The CreateMode flags of sequential znodes.
EPHEMERAL = 3
PERSISTENT = 2
TTL = 6

PING_XID = -2
PING_INTERVAL_MS = 2_000


class FakeEnsemble:
    """Reply to clients and fire their watches."""

    def __init__(self) -> None:
        self.cluster = SimulatedCluster(lab=False)
        self.clients: list[Client] = []
        # The messages of all 'wrong' verdicts so far, including verdicts that have since changed.
        self.reported_mistakes: list[str] = []

    def wait(self, seconds: float) -> None:
        """Advance the clock while the clients send pings."""
        for _ in range(int(seconds * 1000 / PING_INTERVAL_MS)):
            for client in self.clients:
                if client.connected:
                    client.send(PING_XID, int_struct.pack(OpCode.PING))
                    client.reply(PING_XID)
            self.cluster.advance(PING_INTERVAL_MS)
            self.publish()

    def publish(self) -> None:
        for client in self.clients:
            trace = msgspec.json.decode(msgspec.json.encode(client.session.state), type=ClientTrace)
            self.cluster.features.tracing.client_traced.send(trace)
        self.cluster.advance(1)
        self.reported_mistakes += [
            client.message for client in self.cluster.value("tracing").clients.values() if client.verdict == "wrong"
        ]

    def delete(self, path: str) -> None:
        self.cluster.delete(path)
        for client in self.clients:
            for watches, event_type, watched_path in (
                (client.data_watches, EventType.DELETED, path),
                (client.child_watches, EventType.CHILDREN_CHANGED, parent_of(path)),
            ):
                if watched_path in watches:
                    watches.remove(watched_path)
                    client.tracer.on_server_data(event_frame(watched_path, event_type))
        self.publish()


class Client:
    """A simulated client with one session. Its requests are answered immediately."""

    def __init__(
        self, ensemble: FakeEnsemble, path: str = "/election", prefix: str = "c_", host: str = "10.0.0.1"
    ) -> None:
        self.ensemble = ensemble
        self.path = path
        self.prefix = prefix
        self.host = host
        self.number = len(ensemble.clients) + 1
        self.session = SessionTracker(self.number, f"{host}:{self.number}", ensemble.cluster.now)
        self.data_watches = set[str]()
        self.child_watches = set[str]()
        ensemble.clients.append(self)
        self.connect()

    def connect(self) -> None:
        """Connect or reconnect. The client keeps its session but loses its watches."""
        self.data_watches = set[str]()
        self.child_watches = set[str]()
        self.connected = True
        self.tracer = ConnectionTracer(
            f"{self.host}:{self.number}", lambda *_: self.session, lambda: self.ensemble.cluster.now
        )
        connect_request = Connect(0, 0, 6000, 0, b"\0" * 16, False).serialize()
        self.tracer.on_client_data(framed(connect_request))
        self.tracer.on_server_data(framed(struct.pack("!iiq", 0, 6000, self.number) + write_string("x" * 16)))

    def crash(self) -> None:
        self.connected = False
        self.tracer.on_closed()
        self.data_watches = set()
        self.child_watches = set()
        self.ensemble.publish()

    def send(self, xid: int, body: bytes) -> None:
        self.tracer.on_client_data(framed(int_struct.pack(xid) + body))

    def reply(self, xid: int, body: bytes = b"", error: int = 0) -> None:
        self.tracer.on_server_data(reply_frame(xid, body, error))

    def request_and_reply(
        self, request: Create | Delete | Exists | GetChildren, body: bytes = b"", error: int = 0
    ) -> None:
        self.send(1, int_struct.pack(request.type) + request.serialize())
        self.ensemble.cluster.now += 1
        self.reply(1, body, error)
        self.ensemble.publish()

    def join(self, data: bytes = b"", flags: int = EPHEMERAL) -> str:
        """Create a candidate and return its name."""
        owner = self.number if flags == EPHEMERAL else 0
        path = self.ensemble.cluster.create_sequential(self.path, self.prefix, data, owner)
        request = Create(f"{self.path}/{self.prefix}", data, OPEN_ACL_UNSAFE, flags)
        if flags == TTL:
            body = int_struct.pack(OpCode.CREATE_TTL) + request.serialize() + struct.pack("!q", 60_000)
            self.send(1, body)
            self.reply(1, write_string(path) + bytes(STAT_BYTES))
        else:
            self.request_and_reply(request, write_string(path))
        return name_of(path)

    def list_candidates(self, *, watch: bool = False) -> list[str]:
        """Return the candidates' names in sequence order."""
        names = sorted(self.ensemble.cluster.tree.names(self.path), key=lambda name: name[-10:])
        if watch:
            self.child_watches.add(self.path)
        body = int_struct.pack(len(names)) + b"".join(map(write_string, names))
        self.request_and_reply(GetChildren(self.path, print if watch else None), body)
        return names

    def exists(self, name: str, *, watch: bool = True) -> bool:
        path = join(self.path, name)
        is_present = self.ensemble.cluster.tree.get(path) is not None
        if watch and is_present:
            self.data_watches.add(path)
        request = Exists(path, print if watch else None)  # kazoo sets the watch flag for any callable.
        if is_present:
            self.request_and_reply(request, bytes(STAT_BYTES))
        else:
            self.request_and_reply(request, error=NO_NODE)
        return is_present

    def leave(self, name: str) -> None:
        self.ensemble.delete(join(self.path, name))

    def watch_predecessor(self, own_name: str) -> None:
        """List the candidates and watch the predecessor."""
        names = self.list_candidates()
        if position := names.index(own_name):
            self.exists(names[position - 1])

    @property
    def traced(self) -> TracedClient:
        client: TracedClient = self.ensemble.cluster.value("tracing").clients[f"0x{self.number:x}"]
        return client

    def assert_verdict(self, verdict: str, message: str = "") -> None:
        traced = self.traced
        assert (traced.verdict, message in traced.message) == (verdict, True), traced.message


@pytest.fixture
def ensemble() -> FakeEnsemble:
    return FakeEnsemble()


@pytest.fixture
def strict_ensemble(ensemble: FakeEnsemble) -> Iterator[FakeEnsemble]:
    """An ensemble that fails the test if any client ever gets a 'wrong' verdict."""
    yield ensemble
    assert not ensemble.reported_mistakes


def create_candidates(
    ensemble: FakeEnsemble, count: int, path: str = "/election", prefix: str = "c_"
) -> list[tuple[Client, str]]:
    """Create correct clients, and return each with the name of its candidate."""
    candidates = []
    for _ in range(count):
        client = Client(ensemble, path, prefix, host="10.0.0.9")
        candidates.append((client, client.join()))
        client.watch_predecessor(candidates[-1][1])
    return candidates


# Correct clients


def test_client_may_delay_listing_the_candidates(strict_ensemble: FakeEnsemble) -> None:
    """The client may wait after joining, after receiving a watch event, or after reconnecting."""
    (first, candidate), (second, second_candidate) = create_candidates(strict_ensemble, 2)
    slow_client = Client(strict_ensemble)
    own_name = slow_client.join()
    strict_ensemble.wait(6)
    slow_client.assert_verdict("unknown", f"Unless it polls, it will not notice when {second_candidate} is deleted")
    slow_client.watch_predecessor(own_name)
    slow_client.assert_verdict("right", second_candidate)
    second.leave(second_candidate)
    strict_ensemble.wait(6)
    slow_client.assert_verdict("unknown", "has not listed the candidates yet")
    slow_client.watch_predecessor(own_name)
    slow_client.assert_verdict("right", candidate)
    slow_client.connect()
    strict_ensemble.wait(6)
    slow_client.watch_predecessor(own_name)
    first.leave(candidate)
    strict_ensemble.wait(6)
    slow_client.watch_predecessor(own_name)
    slow_client.assert_verdict("right", "leads")


@pytest.mark.parametrize("pause", [2, 10, 14])
def test_polling_client_is_not_reported_as_wrong(ensemble: FakeEnsemble, pause: int) -> None:
    ((first, candidate),) = create_candidates(ensemble, 1)
    client = Client(ensemble)
    client.join()
    for _ in range(3):
        client.list_candidates()
        ensemble.wait(pause)
    if pause > 10:
        ensemble.reported_mistakes.clear()  # Until its second poll, such a slow client seems to be wrong.
    for _ in range(5):
        client.list_candidates()
        client.assert_verdict(
            "unknown", f"Polls instead of watching, so it will be slow to notice when {candidate} is deleted"
        )
        ensemble.wait(pause)
    first.leave(candidate)
    client.list_candidates()
    client.assert_verdict("right", "leads")
    assert not ensemble.reported_mistakes


def test_session_may_have_several_candidates(strict_ensemble: FakeEnsemble) -> None:
    """Threads that share a client each create a candidate. The verdict must also stay correct after a reconnection."""
    create_candidates(strict_ensemble, 1)
    client = Client(strict_ensemble)
    names = [client.join(), client.join()]
    for _ in range(2):
        for own_name in names:
            client.watch_predecessor(own_name)
        strict_ensemble.wait(10)
        client.assert_verdict("right")
        client.connect()
        names.append(client.join())
    strict_ensemble.wait(4)


def test_another_session_may_watch_on_behalf_of_a_candidate(strict_ensemble: FakeEnsemble) -> None:
    ((first, candidate),) = create_candidates(strict_ensemble, 1)
    holder = Client(strict_ensemble)
    watcher = Client(strict_ensemble)
    own_name = holder.join()
    holder.list_candidates()
    watcher.watch_predecessor(own_name)
    strict_ensemble.wait(20)
    holder.assert_verdict("unknown", f"another session from the same host watches {candidate}")
    first.leave(candidate)
    watcher.list_candidates()
    strict_ensemble.wait(20)


@pytest.mark.parametrize(
    ("path", "write_prefix", "read_prefix"), [("/a/lock", "w_", "r_"), ("/x", "write-", "read-"), ("/x", "W", "S")]
)
def test_readers_wait_only_for_a_writer(
    strict_ensemble: FakeEnsemble, path: str, write_prefix: str, read_prefix: str
) -> None:
    """Only the znode names show that this is a read-write lock."""
    ((writer, candidate),) = create_candidates(strict_ensemble, 1, path, write_prefix)
    readers = [Client(strict_ensemble, path, read_prefix) for _ in range(3)]
    for reader in readers:
        reader.join()
        reader.list_candidates()
        reader.exists(candidate)
    strict_ensemble.wait(20)


def test_additional_child_watch_for_membership_is_correct(strict_ensemble: FakeEnsemble) -> None:
    """The client's election code lists the children without a watch, so the child watch must serve another purpose."""
    for client, _ in create_candidates(strict_ensemble, 3):
        client.list_candidates(watch=True)
        strict_ensemble.wait(4)
        client.assert_verdict("right", "It also watches all children")


def test_registry_is_not_an_election(strict_ensemble: FakeEnsemble) -> None:
    """A service registry must not be mistaken for an election, even if one member watches all the others."""
    clients = [Client(strict_ensemble, "/app/workers", "worker-") for _ in range(3)]
    names = [client.join() for client in clients]
    for name in clients[2].list_candidates(watch=True):
        clients[2].exists(name)
    strict_ensemble.wait(20)
    clients[0].assert_verdict("unknown", "do not look like an election")
    clients[2].assert_verdict("unknown", "That is a mistake in an election")
    assert len(names) == 3


@pytest.mark.parametrize(("path", "prefix"), [("/chat", "n_"), ("/master/tasks", "task-"), ("/leaderboard", "n_")])
def test_queue_is_not_an_election(strict_ensemble: FakeEnsemble, path: str, prefix: str) -> None:
    client = Client(strict_ensemble, path, prefix)
    for _ in range(3):
        client.join(flags=PERSISTENT)
    client.list_candidates(watch=True)
    strict_ensemble.wait(12)
    client.assert_verdict("unknown")


def test_ttl_znode_is_not_reported_as_persistent(strict_ensemble: FakeEnsemble) -> None:
    create_candidates(strict_ensemble, 1)
    client = Client(strict_ensemble)
    client.watch_predecessor(client.join(flags=TTL))
    strict_ensemble.wait(4)
    client.assert_verdict("right")


def test_stale_znode_is_not_attributed_if_several_clients_use_the_same_data(strict_ensemble: FakeEnsemble) -> None:
    clients = [Client(strict_ensemble) for _ in range(3)]
    for client in clients:
        client.watch_predecessor(client.join(b"host-7"))
    clients[1].crash()
    late = Client(strict_ensemble)
    late.watch_predecessor(late.join(b"host-7"))
    strict_ensemble.wait(4)
    late.assert_verdict("unknown", "may be its own stale znode")


def test_deleting_the_stale_znode_after_a_restart_is_correct(strict_ensemble: FakeEnsemble) -> None:
    create_candidates(strict_ensemble, 1)
    crashed = Client(strict_ensemble)
    stale_name = crashed.join(b"ann")
    crashed.crash()
    restarted = Client(strict_ensemble)
    own_name = restarted.join(b"ann")
    restarted.leave(stale_name)
    restarted.watch_predecessor(own_name)
    strict_ensemble.wait(4)
    restarted.assert_verdict("right")


def test_client_may_reuse_its_original_list_of_candidates(strict_ensemble: FakeEnsemble) -> None:
    candidates = create_candidates(strict_ensemble, 3)
    client = Client(strict_ensemble)
    client.join()
    client.list_candidates()
    for other, name in reversed(candidates):
        client.exists(name)
        strict_ensemble.wait(4)
        client.assert_verdict("right", name)
        other.leave(name)
    strict_ensemble.wait(20)
    client.assert_verdict("unknown", "That is correct if it had seen no other candidate ahead")


class SlowClient:
    """A correct client that waits for a random time before each step."""

    def __init__(self, ensemble: FakeEnsemble, path: str, random: Random) -> None:
        self.client = Client(ensemble, path, host=f"10.0.0.{random.randint(1, 2)}")
        self.random = random
        self.max_delay_seconds = random.choice([0, 3, 9])
        self.watches_children = random.random() < 0.3
        self.own_name = ""
        self.predecessor = ""
        self.step = self.join
        self.next_step_at = 0.0

    def join(self) -> None:
        self.own_name = self.client.join(b"the same")
        self.step = self.list_candidates

    def list_candidates(self) -> None:
        names = self.client.list_candidates()
        position = names.index(self.own_name)
        self.predecessor = names[position - 1] if position else ""
        self.step = self.watch if position else self.idle
        if self.watches_children:
            self.client.list_candidates(watch=True)

    def watch(self) -> None:
        self.step = self.idle if self.client.exists(self.predecessor) else self.list_candidates

    def idle(self) -> None:
        pass

    def act(self, now: float) -> None:
        """Run the steps that are due."""
        is_watching = join(self.client.path, self.predecessor) in self.client.data_watches
        if self.step == self.idle and self.predecessor and not is_watching:
            self.schedule(self.list_candidates, now)
        while self.step != self.idle and self.next_step_at <= now:
            self.step()
            self.schedule(self.step, now)

    def schedule(self, step: Callable[[], None], now: float) -> None:
        self.step = step
        self.next_step_at = now + self.random.random() * self.max_delay_seconds

    def maybe_inject_fault(self, now: float) -> None:
        """Occasionally inject one of three faults: reconnecting, rejoining, or restarting with a new session."""
        roll = self.random.random()
        if self.own_name and roll < 0.02:
            self.client.connect()
            self.schedule(self.list_candidates, now)
        elif self.own_name and roll < 0.06:
            if roll > 0.04:
                self.client.crash()
                self.client = Client(self.client.ensemble, self.client.path, host=self.client.host)
            self.client.leave(self.own_name)
            self.own_name = ""
            self.predecessor = ""
            self.schedule(self.join, now)


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=[pytest.mark.thorough] * (seed > 2)) for seed in range(12)])
def test_correct_clients_are_never_reported_as_wrong_under_random_faults(
    strict_ensemble: FakeEnsemble, seed: int
) -> None:
    random = Random(seed)
    slow_clients = [SlowClient(strict_ensemble, random.choice(["/election", "/app/x"]), random) for _ in range(4)]
    for now in range(0, 60, 2):
        for slow_client in slow_clients:
            slow_client.act(now)
            slow_client.maybe_inject_fault(now)
        strict_ensemble.wait(2)
    for now in range(60, 120, 2):
        for slow_client in slow_clients:
            slow_client.act(now)
        strict_ensemble.wait(2)
    for slow_client in slow_clients:
        slow_client.client.assert_verdict("right")


# Incorrect clients


def watch_all_children(client: Client, own_name: str, names: list[str]) -> None:
    client.list_candidates(watch=True)


def watch_all_children_and_predecessor(client: Client, own_name: str, names: list[str]) -> None:
    """Watch the predecessor, but also set a child watch that fires on every change to the election."""
    client.exists(client.list_candidates(watch=True)[-2])


def watch_first_candidate(client: Client, own_name: str, names: list[str]) -> None:
    client.exists(client.list_candidates()[0])


def set_no_watch(client: Client, own_name: str, names: list[str]) -> None:
    client.list_candidates()


def watch_own_znode(client: Client, own_name: str, names: list[str]) -> None:
    client.list_candidates()
    client.exists(own_name)


def never_list(client: Client, own_name: str, names: list[str]) -> None:
    pass


def watch_deleted_predecessor(client: Client, own_name: str, names: list[str]) -> None:
    """List the candidates, and then watch a predecessor that has since been deleted. The watch never fires."""
    client.list_candidates()
    client.leave(names[-1])
    client.exists(names[-1])


def ignore_watch_event(client: Client, own_name: str, names: list[str]) -> None:
    client.watch_predecessor(own_name)
    client.leave(names[-1])


def assume_leadership(client: Client, own_name: str, names: list[str]) -> None:
    """Become the first candidate, but never list the candidates again to confirm it."""
    client.watch_predecessor(own_name)
    for name in names:
        client.leave(name)


def join_again_after_reconnecting(client: Client, own_name: str, names: list[str]) -> None:
    client.watch_predecessor(own_name)
    client.connect()
    client.watch_predecessor(client.join())


@pytest.mark.parametrize(
    ("mistake", "message"),
    [
        (watch_all_children, "Watches all children, which causes a herd effect. Watch only the predecessor."),
        (watch_all_children_and_predecessor, "Watches all children, which causes a herd effect."),
        (
            watch_first_candidate,
            "Watches c_0000000000 instead of its predecessor, c_0000000002. Watch only the predecessor.",
        ),
        (
            set_no_watch,
            "Has no watch, so it will never notice when c_0000000002 is deleted. "
            "It must not act as the leader: c_0000000000",
        ),
        (watch_own_znode, "Watches only c_0000000003, so it will never notice when c_0000000002 is deleted."),
        (never_list, "Has no watch, so it will never notice when c_0000000002 is deleted."),
        (
            watch_deleted_predecessor,
            "c_0000000002 was deleted, without listing the candidates again, although c_0000000000 is still ahead",
        ),
        (
            ignore_watch_event,
            "c_0000000002 was deleted, without listing the candidates again, although c_0000000000 is still ahead",
        ),
        (
            assume_leadership,
            "c_0000000002 was deleted, without listing the candidates again, although it had seen others ahead. List",
        ),
        (
            join_again_after_reconnecting,
            "Reconnected or restarted, and left its stale znode c_0000000003 in the election. Check for",
        ),
    ],
)
def test_mistake_is_reported(
    ensemble: FakeEnsemble, mistake: Callable[[Client, str, list[str]], None], message: str
) -> None:
    candidates = create_candidates(ensemble, 3)
    client = Client(ensemble)
    mistake(client, client.join(), [name for _, name in candidates])
    ensemble.wait(14)
    client.assert_verdict("wrong", message)
    assert {client.traced.message} >= set(ensemble.reported_mistakes), "no other client may be flagged"
    problems = [
        node.problem for node in ensemble.cluster.value("diagram?group=%2Felection").nodes.values() if node.problem
    ]
    assert problems == [client.traced.message]


def test_mistake_stays_reported_when_other_clients_leave(ensemble: FakeEnsemble) -> None:
    """The client wrongly watches the first candidate, which becomes its predecessor once the other candidates leave."""
    candidates = create_candidates(ensemble, 3)
    client = Client(ensemble)
    watch_first_candidate(client, client.join(), [])
    ensemble.wait(6)
    assert not client.traced.is_outdated
    for other, name in candidates[1:]:
        other.leave(name)
    ensemble.wait(4)
    client.assert_verdict("wrong", "instead of its predecessor, c_0000000002")
    assert client.traced.is_outdated, "the verdict names a znode that is gone"


@pytest.mark.parametrize(
    ("prefixes", "deleted_count", "message"),
    [
        (
            ["m_", "z_", "n_"],
            0,
            "Sorts names as text, not by sequence number: "
            "watches m_0000000000 instead of its predecessor, z_0000000001",
        ),
        (["m_", "z_", "a_"], 0, "It may be sorting names as text, which would put it first."),
        (
            ["c_"] * 11,
            0,
            "Sorts names as text, not by sequence number: "
            "watches c_0000000001 instead of its predecessor, c_0000000009",
        ),
        (["c_"] * 11, 9, "It may be sorting names as text, which would put it first."),
    ],
)
def test_sorting_names_as_text_is_reported(
    ensemble: FakeEnsemble, prefixes: list[str], deleted_count: int, message: str
) -> None:
    """The client sorts either by full name or by unpadded sequence number."""
    others = [name for prefix in prefixes[:-1] for _, name in create_candidates(ensemble, 1, prefix=prefix)]
    client = Client(ensemble, prefix=prefixes[-1])
    own_name = client.join()
    for name in others[:deleted_count]:
        client.leave(name)
    sorts_full_names = len(set(prefixes)) > 1
    names = sorted(client.list_candidates(), key=lambda name: name if sorts_full_names else str(int(name[-10:])))
    if position := names.index(own_name):
        client.exists(names[position - 1])
    ensemble.wait(14)
    client.assert_verdict("wrong", message)
    client.assert_verdict("wrong", "Sort by the ten-digit sequence number.")


def test_stale_znode_is_attributed_by_unique_data(ensemble: FakeEnsemble) -> None:
    candidates = create_candidates(ensemble, 1)
    crashed = Client(ensemble)
    stale_name = crashed.join(b"ann")
    crashed.watch_predecessor(stale_name)
    crashed.crash()
    restarted = Client(ensemble)
    restarted.watch_predecessor(restarted.join(b"ann"))
    ensemble.wait(4)
    restarted.assert_verdict("wrong", f"left its stale znode {stale_name} in the election")
    crashed.leave(stale_name)
    restarted.list_candidates()
    restarted.exists(candidates[0][1])
    restarted.assert_verdict("right", candidates[0][1])


def test_late_trace_does_not_reveal_a_name_under_an_unreadable_znode_that_was_recreated() -> None:
    cluster = SimulatedCluster(lab=False)
    cluster.features.tracing.topic.reset("localhost:2182")
    cluster.put("/app")
    cluster.protect("/app")
    steps = [ClientStep(cluster.advance(10).now, "delete", "/app/secret")]
    cluster.advance(10).delete("/app")
    cluster.put("/app")
    steps.append(ClientStep(cluster.advance(10).now, "delete", "/app/public"))

    cluster.features.tracing.client_traced.send(ClientTrace(1, "h:1", cluster.now, cluster.now, steps=steps))

    (client,) = cluster.value("tracing").clients.values()
    assert [step.path for step in client.steps] == ["/app/public"]


def test_verdict_of_a_disconnected_client_is_withheld_once_its_election_is_unreadable(ensemble: FakeEnsemble) -> None:
    ensemble.cluster.put("/app")
    ensemble.cluster.put("/app/secret-election")
    _, (client, _) = create_candidates(ensemble, 2, "/app/secret-election", "secret_")
    ensemble.wait(4)
    client.crash()
    assert client.traced.group == "/app/secret-election"

    ensemble.cluster.protect("/app")
    ensemble.wait(2)

    assert (client.traced.group, client.traced.verdict) == ("", "unknown")
    assert "secret" not in client.traced.message


def test_revocation_withholds_requests_from_before_the_clock_was_set_back() -> None:
    cluster = SimulatedCluster(lab=False)
    cluster.features.tracing.topic.reset("localhost:2182")
    cluster.put("/app")
    steps = [ClientStep(cluster.advance(10).now, "delete", "/app/secret")]
    cluster.features.tracing.client_traced.send(ClientTrace(1, "h:1", cluster.now, cluster.now, steps=steps))
    cluster.step_clock(-3_600_000)
    cluster.protect("/app")
    cluster.advance(10).delete("/app")
    cluster.put("/app")
    assert "secret" not in repr(cluster.value("tracing"))


def test_first_candidate_that_watches_a_later_name_is_not_called_the_leader(ensemble: FakeEnsemble) -> None:
    client = Client(ensemble, prefix="p_")
    client.join()
    [(_, later)] = create_candidates(ensemble, 1)
    client.list_candidates()
    client.exists(later)
    ensemble.wait(6)
    client.assert_verdict("unknown", "If it sorts by name")


@pytest.mark.parametrize(("other_prefix", "position"), [("c_", 1), ("lock-", 2)])
def test_library_recipe_is_ranked_only_behind_similar_names(
    strict_ensemble: FakeEnsemble, other_prefix: str, position: int
) -> None:
    Client(strict_ensemble, prefix=other_prefix).join()
    client = Client(strict_ensemble, prefix=f"_c_{'a' * 32}-lock-")
    client.join()
    client.list_candidates()
    strict_ensemble.wait(4)
    assert (client.traced.position, client.traced.verdict == "right") == (position, position == 1)


def test_candidate_without_a_prefix_is_judged(ensemble: FakeEnsemble) -> None:
    client = Client(ensemble, prefix="")
    client.join()
    client.list_candidates()
    ensemble.wait(4)
    assert (client.traced.position, client.traced.verdict) == (1, "right")


def test_watch_that_fired_is_listed_until_it_is_renewed_or_its_znode_is_deleted(ensemble: FakeEnsemble) -> None:
    ((other, name),) = create_candidates(ensemble, 1)
    path = join(other.path, name)
    client = Client(ensemble)

    def fire() -> list[str]:
        client.tracer.on_server_data(event_frame(path, EventType.DATA_CHANGED))
        ensemble.publish()
        return [watch.path for watch in client.traced.unrenewed_watches]

    client.exists(name)
    assert fire() == [path]
    client.exists(name, watch=False)
    assert client.traced.unrenewed_watches
    client.exists(name)
    assert not client.traced.unrenewed_watches
    assert fire() == [path]
    ensemble.cluster.delete(path)
    ensemble.publish()
    assert not client.traced.unrenewed_watches


def test_watches_have_their_kinds_and_a_cut_list_says_so(ensemble: FakeEnsemble) -> None:
    ensemble.cluster.put("/app")
    client = Client(ensemble)
    state = client.session.state
    state.data_watches.add("/app")
    state.child_watches.add("/app")
    state.persistent_watches.add("/")
    ensemble.publish()
    assert client.traced.watch_kinds == {"/": ["persistent"], "/app": ["data", "children"]}
    assert not client.traced.has_unlisted_watches
    state.exists_watches.update(f"/app/{number}" for number in range(100))
    ensemble.publish()
    assert (len(client.traced.watches), client.traced.has_unlisted_watches) == (100, True)
