"""Verdicts on whole clients: their frames, and the tree, over some seconds. Each client asks as a real one does."""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator
from random import Random

import msgspec
import pytest
from kazoo.protocol.serialization import Connect, Create, Delete, Exists, GetChildren, int_struct, write_string
from kazoo.security import OPEN_ACL_UNSAFE

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.seen_clients import ClientTrace
from zkbridge.model.znode import join, name_of, parent_of
from zkbridge.protocol.tracing import TracedClient
from zkbridge.tracing.client import ConnectionTracer, SessionTracker

EPHEMERAL, PERSISTENT, TTL = 3, 2, 6
PING = 2_000
"""ms between two pings of a client that asks for nothing."""


class Ensemble:
    """Answers clients, and keeps their watches."""

    def __init__(self) -> None:
        self.world = SimulatedCluster(lab=False)
        self.clients: list[Client] = []
        self.blamed: list[str] = []
        """Whatever any client was blamed for at any moment."""

    def wait(self, seconds: float) -> None:
        """Clients send pings meanwhile."""
        for _ in range(int(seconds * 1000 / PING)):
            for client in self.clients:
                if client.connected:
                    client.send(-2, struct.pack("!i", 11))
                    client.answer(-2)
            self.world.advance(PING)
            self.tell()

    def tell(self) -> None:
        for client in self.clients:
            seen = msgspec.json.decode(msgspec.json.encode(client.session.state), type=ClientTrace)
            self.world.cluster_state.on_client(seen)
        self.world.advance(1)
        self.blamed += [one.message for one in self.world.value("tracing").clients if one.verdict == "wrong"]

    def delete(self, path: str) -> None:
        self.world.delete(path)
        for client in self.clients:
            for watches, kind, watched in ((client.single, 2, path), (client.all, 4, parent_of(path))):
                if watched in watches:
                    watches.remove(watched)
                    client.back(struct.pack("!iqi", -1, -1, 0) + struct.pack("!ii", kind, 3) + write_string(watched))
        self.tell()


class Client:
    """One session. What it asks is answered at once."""

    def __init__(self, ensemble: Ensemble, path: str = "/election", prefix: str = "c_", host: str = "10.0.0.1") -> None:
        self.ensemble, self.path, self.prefix, self.host = ensemble, path, prefix, host
        self.number = len(ensemble.clients) + 1
        self.session = SessionTracker(self.number, f"{host}:{self.number}", ensemble.world.now)
        self.single, self.all = set[str](), set[str]()
        ensemble.clients.append(self)
        self.connect()

    def connect(self) -> None:
        """Also again, with the same session and without its watches."""
        self.single, self.all, self.connected = set[str](), set[str](), True
        self.reader = ConnectionTracer(
            f"{self.host}:{self.number}", lambda *_: self.session, lambda: self.ensemble.world.now
        )
        greeting = Connect(0, 0, 6000, 0, b"\0" * 16, False).serialize()
        self.reader.on_client_data(int_struct.pack(len(greeting)) + greeting)
        self.back(struct.pack("!iiq", 0, 6000, self.number) + write_string("x" * 16))

    def crash(self) -> None:
        self.connected = False
        self.reader.on_closed()
        self.single, self.all = set(), set()
        self.ensemble.tell()

    def send(self, xid: int, body: bytes) -> None:
        self.reader.on_client_data(int_struct.pack(len(body) + 4) + int_struct.pack(xid) + body)

    def back(self, body: bytes) -> None:
        self.reader.on_server_data(int_struct.pack(len(body)) + body)

    def answer(self, xid: int, body: bytes = b"", error: int = 0) -> None:
        self.back(struct.pack("!iqi", xid, 7, error) + body)

    def ask(self, request: Create | Delete | Exists | GetChildren, body: bytes = b"", error: int = 0) -> None:
        self.send(1, int_struct.pack(request.type) + request.serialize())
        self.ensemble.world.now += 1
        self.answer(1, body, error)
        self.ensemble.tell()

    def join(self, data: bytes = b"", flags: int = EPHEMERAL) -> str:
        """Create a znode in line. Returns its name."""
        owner = self.number if flags == EPHEMERAL else 0
        path = self.ensemble.world.create_sequential(self.path, self.prefix, data, owner)
        request = Create(f"{self.path}/{self.prefix}", data, OPEN_ACL_UNSAFE, flags)
        if flags == TTL:
            body = int_struct.pack(21) + request.serialize() + struct.pack("!q", 60_000)
            self.send(1, body)
            self.answer(1, write_string(path) + bytes(68))
        else:
            self.ask(request, write_string(path))
        return name_of(path)

    def line(self, *, watch: bool = False) -> list[str]:
        """Who stands in line, by number."""
        names = sorted(self.ensemble.world.tree.names(self.path), key=lambda name: name[-10:])
        if watch:
            self.all.add(self.path)
        body = int_struct.pack(len(names)) + b"".join(map(write_string, names))
        self.ask(GetChildren(self.path, print if watch else None), body)
        return names

    def exists(self, name: str, *, watch: bool = True) -> bool:
        path = join(self.path, name)
        there = self.ensemble.world.tree.get(path) is not None
        if watch and there:
            self.single.add(path)
        self.ask(Exists(path, print if watch else None), bytes(68) if there else b"", 0 if there else -101)
        return there

    def leave(self, name: str) -> None:
        self.ensemble.delete(join(self.path, name))

    def chain(self, own: str) -> None:
        """Look who is in line, and watch the one just ahead."""
        line = self.line()
        if at := line.index(own):
            self.exists(line[at - 1])

    @property
    def judged(self) -> TracedClient:
        clients = self.ensemble.world.value("tracing").clients
        return next(one for one in clients if one.session == f"0x{self.number:x}")

    def says(self, verdict: str, words: str = "") -> None:
        judged = self.judged
        assert (judged.verdict, words in judged.message) == (verdict, True), judged.message


@pytest.fixture
def ensemble() -> Ensemble:
    return Ensemble()


@pytest.fixture
def right(ensemble: Ensemble) -> Iterator[Ensemble]:
    """Where nobody may ever be blamed."""
    yield ensemble
    assert not ensemble.blamed


def queue(ensemble: Ensemble, count: int, path: str = "/election", prefix: str = "c_") -> list[tuple[Client, str]]:
    """Right clients in line, and their znodes."""
    found = []
    for _ in range(count):
        client = Client(ensemble, path, prefix, host="10.0.0.9")
        found.append((client, client.join()))
        client.chain(found[-1][1])
    return found


# Right


def test_a_client_may_wait_before_it_looks(right: Ensemble) -> None:
    """After it has joined, after it was woken, and after its connection broke."""
    (first, one), (second, two) = queue(right, 2)
    slow = Client(right)
    own = slow.join()
    right.wait(6)
    slow.says("unknown", f"Unless it polls, it will not notice when {two} is deleted")
    slow.chain(own)
    slow.says("right", two)
    second.leave(two)
    right.wait(6)
    slow.says("unknown", "has not listed the candidates yet")
    slow.chain(own)
    slow.says("right", one)
    slow.connect()
    right.wait(6)
    slow.chain(own)
    first.leave(one)
    right.wait(6)
    slow.chain(own)
    slow.says("right", "leads")


@pytest.mark.parametrize("pause", [2, 10, 14])
def test_who_asks_again_and_again_is_not_said_to_learn_nothing(ensemble: Ensemble, pause: int) -> None:
    ((first, one),) = queue(ensemble, 1)
    client = Client(ensemble)
    client.join()
    for _ in range(3):
        client.line()
        ensemble.wait(pause)
    if pause > 10:
        ensemble.blamed.clear()  # before its second look, nobody knows that one who looks so rarely will look again
    for _ in range(5):
        client.line()
        client.says("unknown", f"Polls instead of watching, so it will be slow to notice when {one} is deleted")
        ensemble.wait(pause)
    first.leave(one)
    client.line()
    client.says("right", "leads")
    assert not ensemble.blamed


def test_a_session_may_have_several_znodes_in_line(right: Ensemble) -> None:
    """As threads have that share a client: also after their connection broke."""
    queue(right, 1)
    client = Client(right)
    names = [client.join(), client.join()]
    for _ in range(2):
        for own in names:
            client.chain(own)
        right.wait(10)
        client.says("right")
        client.connect()
        names.append(client.join())
    right.wait(4)


def test_another_session_may_watch_for_it(right: Ensemble) -> None:
    ((first, one),) = queue(right, 1)
    holder, watcher = Client(right), Client(right)
    own = holder.join()
    holder.line()
    watcher.chain(own)
    right.wait(20)
    holder.says("unknown", f"another session from the same host watches {one}")
    first.leave(one)
    watcher.line()
    right.wait(20)


@pytest.mark.parametrize(
    ("path", "write", "read"), [("/a/lock", "w_", "r_"), ("/x", "write-", "read-"), ("/x", "W", "S")]
)
def test_readers_wait_only_for_a_writer(right: Ensemble, path: str, write: str, read: str) -> None:
    """Also where nothing but their names tells that they share a lock."""
    ((writer, one),) = queue(right, 1, path, write)
    readers = [Client(right, path, read) for _ in range(3)]
    for reader in readers:
        reader.join()
        reader.line()
        reader.exists(one)
    right.wait(20)


def test_who_also_wants_to_know_who_is_there_is_right(right: Ensemble) -> None:
    """The chain has requests of its own."""
    for client, _ in queue(right, 3):
        client.line(watch=True)
        right.wait(4)
        client.says("right", "It also watches all children")


def test_a_registry_is_no_election(right: Ensemble) -> None:
    """Nor if somebody watches the data of all others there."""
    clients = [Client(right, "/app/workers", "worker-") for _ in range(3)]
    names = [client.join() for client in clients]
    for name in clients[2].line(watch=True):
        clients[2].exists(name)
    right.wait(20)
    clients[0].says("unknown", "do not look like an election")
    clients[2].says("unknown", "That is a mistake in an election")
    assert len(names) == 3


@pytest.mark.parametrize(("path", "prefix"), [("/chat", "n_"), ("/master/tasks", "task-"), ("/leaderboard", "n_")])
def test_a_queue_is_no_election(right: Ensemble, path: str, prefix: str) -> None:
    client = Client(right, path, prefix)
    for _ in range(3):
        client.join(flags=PERSISTENT)
    client.line(watch=True)
    right.wait(12)
    client.says("unknown")


def test_a_znode_with_a_time_to_live_is_not_persistent(right: Ensemble) -> None:
    queue(right, 1)
    client = Client(right)
    client.chain(client.join(flags=TTL))
    right.wait(4)
    client.says("right")


def test_who_writes_the_same_as_others_is_not_taken_for_one_that_crashed(right: Ensemble) -> None:
    clients = [Client(right) for _ in range(3)]
    for client in clients:
        client.chain(client.join(b"host-7"))
    clients[1].crash()
    late = Client(right)
    late.chain(late.join(b"host-7"))
    right.wait(4)
    late.says("unknown", "may be its own stale znode")


def test_who_deletes_its_old_znode_after_it_came_back_is_right(right: Ensemble) -> None:
    queue(right, 1)
    before = Client(right)
    old = before.join(b"ann")
    before.crash()
    after = Client(right)
    own = after.join(b"ann")
    after.leave(old)
    after.chain(own)
    right.wait(4)
    after.says("right")


def test_who_counts_down_its_own_list_knows_that_it_leads(right: Ensemble) -> None:
    line = queue(right, 3)
    client = Client(right)
    client.join()
    client.line()
    for other, name in reversed(line):
        client.exists(name)
        right.wait(4)
        client.says("right", name)
        other.leave(name)
    right.wait(20)
    client.says("unknown", "That is correct if it had seen no other candidate ahead")


class Person:
    """A right client that takes its time for each step, up to ``slow`` seconds. It is woken by the znode just ahead."""

    def __init__(self, ensemble: Ensemble, path: str, random: Random) -> None:
        self.client = Client(ensemble, path, host=f"10.0.0.{random.randint(1, 2)}")
        self.random, self.slow, self.curious = random, random.choice([0, 3, 9]), random.random() < 0.3
        self.own, self.ahead, self.step = "", "", self.join
        self.at = 0.0

    def join(self) -> None:
        self.own, self.step = self.client.join(b"the same"), self.look

    def look(self) -> None:
        line = self.client.line()
        at = line.index(self.own)
        self.ahead, self.step = (line[at - 1], self.watch) if at else ("", self.rest)
        if self.curious:
            self.client.line(watch=True)

    def watch(self) -> None:
        self.step = self.rest if self.client.exists(self.ahead) else self.look

    def rest(self) -> None:
        pass

    def act(self, now: float) -> None:
        """Do whatever it does by now."""
        if self.step == self.rest and self.ahead and join(self.client.path, self.ahead) not in self.client.single:
            self.wait(self.look, now)
        while self.step != self.rest and self.at <= now:
            self.step()
            self.wait(self.step, now)

    def wait(self, step: Callable[[], None], now: float) -> None:
        self.step, self.at = step, now + self.random.random() * self.slow

    def suffer(self, now: float) -> None:
        """Perhaps lose the connection, leave and join again, or crash and come back with a new session."""
        fate = self.random.random()
        if self.own and fate < 0.02:
            self.client.connect()
            self.wait(self.look, now)
        elif self.own and fate < 0.06:
            if fate > 0.04:
                self.client.crash()
                self.client = Client(self.client.ensemble, self.client.path, host=self.client.host)
            self.client.leave(self.own)
            self.own, self.ahead = "", ""
            self.wait(self.join, now)


@pytest.mark.parametrize("seed", range(12))
def test_right_clients_are_never_blamed_whatever_happens(right: Ensemble, seed: int) -> None:
    random = Random(seed)
    people = [Person(right, random.choice(["/election", "/app/x"]), random) for _ in range(4)]
    for now in range(0, 60, 2):
        for person in people:
            person.act(now)
            person.suffer(now)
        right.wait(2)
    for now in range(60, 120, 2):
        for person in people:
            person.act(now)
        right.wait(2)
    for person in people:
        person.client.says("right")


# Wrong


def herd(client: Client, own: str, line: list[str]) -> None:
    client.line(watch=True)


def herd_in_chain(client: Client, own: str, line: list[str]) -> None:
    """Its election is woken by each change, though it also watches the one ahead."""
    client.exists(client.line(watch=True)[-2])


def first(client: Client, own: str, line: list[str]) -> None:
    client.exists(client.line()[0])


def nobody(client: Client, own: str, line: list[str]) -> None:
    client.line()


def itself(client: Client, own: str, line: list[str]) -> None:
    client.line()
    client.exists(own)


def never_looks(client: Client, own: str, line: list[str]) -> None:
    pass


def too_late(client: Client, own: str, line: list[str]) -> None:
    """The one ahead went after it had listed all: it waits for what is gone."""
    client.line()
    client.leave(line[-1])
    client.exists(line[-1])


def blind(client: Client, own: str, line: list[str]) -> None:
    client.chain(own)
    client.leave(line[-1])


def lucky(client: Client, own: str, line: list[str]) -> None:
    """It did not look, though the other one had gone before."""
    client.chain(own)
    for name in line:
        client.leave(name)


def joins_again(client: Client, own: str, line: list[str]) -> None:
    client.chain(own)
    client.connect()
    client.chain(client.join())


@pytest.mark.parametrize(
    ("mistake", "words"),
    [
        (herd, "Watches all children, which causes a herd effect. Watch only the predecessor."),
        (herd_in_chain, "Watches all children, which causes a herd effect."),
        (first, "Watches c_0000000000 instead of its predecessor, c_0000000002. Watch only the predecessor."),
        (
            nobody,
            "Has no watch, so it will never notice when c_0000000002 is deleted. "
            "It must not act as the leader: c_0000000000",
        ),
        (itself, "Watches only c_0000000003, so it will never notice when c_0000000002 is deleted."),
        (never_looks, "Has no watch, so it will never notice when c_0000000002 is deleted."),
        (
            too_late,
            "c_0000000002 was deleted, without listing the candidates again, although c_0000000000 is still ahead",
        ),
        (blind, "c_0000000002 was deleted, without listing the candidates again, although c_0000000000 is still ahead"),
        (
            lucky,
            "c_0000000002 was deleted, without listing the candidates again, although it had seen others ahead. List",
        ),
        (joins_again, "Reconnected or restarted, and left its stale znode c_0000000003 in the election. Check for"),
    ],
)
def test_a_mistake_is_told(ensemble: Ensemble, mistake: Callable[[Client, str, list[str]], None], words: str) -> None:
    line = queue(ensemble, 3)
    client = Client(ensemble)
    mistake(client, client.join(), [name for _, name in line])
    ensemble.wait(14)
    client.says("wrong", words)
    assert {client.judged.message} >= set(ensemble.blamed), "the others are right"
    marked = [node.problem for node in ensemble.world.value("diagram?group=%2Felection").nodes.values() if node.problem]
    assert marked == [client.judged.message]


def test_a_mistake_is_not_mended_by_others(ensemble: Ensemble) -> None:
    """It watches the first, which becomes the one just ahead when all between them go."""
    line = queue(ensemble, 3)
    client = Client(ensemble)
    first(client, client.join(), [])
    ensemble.wait(6)
    for other, name in line[1:]:
        other.leave(name)
    ensemble.wait(4)
    client.says("wrong", "instead of its predecessor, c_0000000002")


@pytest.mark.parametrize(
    ("prefixes", "gone", "words"),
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
def test_who_compares_names_as_text_is_told(ensemble: Ensemble, prefixes: list[str], gone: int, words: str) -> None:
    """Whole names, or numbers without their zeros."""
    line = [name for prefix in prefixes[:-1] for _, name in queue(ensemble, 1, prefix=prefix)]
    client = Client(ensemble, prefix=prefixes[-1])
    own = client.join()
    for name in line[:gone]:
        client.leave(name)
    whole = len(set(prefixes)) > 1
    names = sorted(client.line(), key=lambda name: name if whole else str(int(name[-10:])))
    if at := names.index(own):
        client.exists(names[at - 1])
    ensemble.wait(14)
    client.says("wrong", words)
    client.says("wrong", "Sort by the ten-digit sequence number.")


def test_a_client_that_was_killed_is_known_by_what_it_alone_writes(ensemble: Ensemble) -> None:
    line = queue(ensemble, 1)
    before = Client(ensemble)
    old = before.join(b"ann")
    before.chain(old)
    before.crash()
    after = Client(ensemble)
    after.chain(after.join(b"ann"))
    ensemble.wait(4)
    after.says("wrong", f"left its stale znode {old} in the election")
    before.leave(old)
    after.line()
    after.exists(line[0][1])
    after.says("right", line[0][1])
