"""Two bridges for one ensemble, of which one sends the alerts."""

from __future__ import annotations

import contextlib
import functools
import json
import signal
from collections.abc import Iterator

import pytest

from tests.integration.conftest import Factory
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.receiver import Receiver
from tests.support.stack import Stack
from zkbridge.applications.zooscope import CANDIDATE_PREFIX

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(240 * TIMEOUT_SCALE)]

ELECTION, WORKERS = "/zooscope", "/workers"

CONFIGURATION = """
[clusters.tested]
zookeeper = "{hosts}"
history_dir = "kept"
election_path = "{election}"
webhook.url = "{url}"

[clusters.tested.alerts]
no-quorum = {{kind = "no-quorum", for = 1, clear_for = 1}}
server-down = {{kind = "server-down", for = 2, clear_for = 2}}
workers = {{kind = "members", path = "{workers}", below = 1, for = 0, clear_for = 0}}
"""
"""An alert may be over before another bridge can be elected."""

MISSING = ("workers", WORKERS, "firing")
"""Is said at the start, where there are no workers."""


class Bridge:
    """A bridge without a web process, and with a webhook of its own."""

    def __init__(self, hosts: str) -> None:
        self._stack, self.receiver = Stack(hosts), Receiver()
        (self._stack.directory / "web").mkdir(mode=0o700)
        file = self._stack.directory / "zooscope.toml"
        file.write_text(CONFIGURATION.format(hosts=hosts, election=ELECTION, url=self.receiver.url, workers=WORKERS))
        del self._stack.environment["ZOOSCOPE_ALLOW_CHANGES"]
        self._stack.environment["ZOOSCOPE_CONFIG"] = str(file)
        self.start()

    def start(self) -> None:
        self.process = self._stack.launch_bridge("tested")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def stop(self) -> None:
        self._stack.stop()
        self.receiver.server.shutdown()
        self.receiver.server.server_close()

    def fires(self) -> set[tuple[str, str]]:
        """Rules and subjects of the alerts that this bridge sees itself."""
        (book,) = (self._stack.directory / "kept").rglob("alerts.json")
        return {(alert["rule"], alert.get("subject", "")) for alert in json.loads(book.read_bytes())["firing"]}


@contextlib.contextmanager
def two(ensemble: RunningEnsemble) -> Iterator[tuple[Bridge, Bridge]]:
    """The first one is elected."""
    started: list[Bridge] = []
    try:
        for _ in range(2):
            started.append(Bridge(ensemble.hosts))
            wait_for("it takes part", lambda: len(candidates(ensemble)) == len(started))
        yield started[0], started[1]
    finally:
        for one in started:
            one.stop()


@pytest.fixture
def broken(make_ensemble: Factory) -> RunningEnsemble:
    return make_ensemble(3)


@pytest.fixture
def bridges(broken: RunningEnsemble) -> Iterator[tuple[Bridge, Bridge]]:
    with two(broken) as both:
        yield both


def candidates(ensemble: RunningEnsemble) -> list[str]:
    with ensemble.client() as client:
        if client.exists(ELECTION) is None:
            return []
        return sorted(name for name in client.get_children(ELECTION) if name.startswith(CANDIDATE_PREFIX))


def told(*bridges: Bridge) -> list[tuple[str, str, str]]:
    """What was said, each message once. Fails if an id stands for two things."""
    found: dict[str, tuple[str, str, str]] = {}
    for bridge in bridges:
        for _, body in bridge.receiver.received:
            what = body["alert"], body["subject"], body["state"]
            assert found.setdefault(body["id"], what) == what
    return sorted(found.values())


def test_the_sender_is_killed_and_the_other_one_goes_on(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client, two(ensemble) as (first, second):
        client.create(f"{WORKERS}/a", ephemeral=True, makepath=True)
        wait_for("the first one has seen it", lambda: first.receiver.find("workers", "resolved"))
        client.delete(f"{WORKERS}/a")
        wait_for("the first one says that it is gone", lambda: len(first.receiver.find("workers", "firing")) == 2)
        first.kill()  # most often before it can note that this was taken
        wait_for("its znode is gone", lambda: len(candidates(ensemble)) == 1)
        client.create(f"{WORKERS}/b", ephemeral=True)
        wait_for("the second one says that it is over", lambda: second.receiver.find("workers", "resolved"))
        assert told(first, second) == [
            ("workers", WORKERS, state) for state in ("firing", "firing", "resolved", "resolved")
        ]


@pytest.mark.thorough
def test_no_alert_is_lost_when_the_sender_is_killed_with_a_quorum_and_without(
    broken: RunningEnsemble, bridges: tuple[Bridge, Bridge]
) -> None:
    first, second = bridges
    leader = broken.leader()
    down, other = (server for server in broken.processes if server != leader)

    broken.kill(down)
    wait_for("the first one says that a server is down", lambda: first.receiver.find("server-down", "firing"))
    first.kill()  # most often before it can note that this was taken
    wait_for("its znode is gone", lambda: len(candidates(broken)) == 1)
    broken.launch(down)
    wait_for("the second one says that it is over", lambda: second.receiver.find("server-down", "resolved"))
    first.start()
    wait_for("both take part", lambda: len(candidates(broken)) == 2)

    lost = [("no-quorum", ""), ("server-down", leader), ("server-down", other)]
    for server in (other, leader):
        broken.kill(server)
    fires, over = ([(*one, state) for one in lost] for state in ("firing", "resolved"))
    wait_for("the second one goes on without a quorum", lambda: set(told(second)) >= set(fires))
    wait_for("the first one sees the same", lambda: first.fires() >= set(lost))
    second.kill()
    for server in (other, leader):
        broken.launch(server)
    wait_for("the first one says that it is over", lambda: set(told(first)) >= set(over), 60)

    expected = [*fires, *over, ("server-down", down, "firing"), ("server-down", down, "resolved"), MISSING]
    assert told(first, second) == sorted(expected)


@pytest.mark.thorough
def test_a_sender_that_was_paused_sends_nothing_while_another_one_is_elected(
    broken: RunningEnsemble, bridges: tuple[Bridge, Bridge]
) -> None:
    first, second = bridges
    wait_for("the first one sends", lambda: first.receiver.received)
    first.process.send_signal(signal.SIGSTOP)
    wait_for("its session has expired", lambda: len(candidates(broken)) == 1)
    down = next(server for server in broken.processes if server != broken.leader())
    broken.kill(down)
    wait_for("the second one says that a server is down", lambda: second.receiver.find("server-down", "firing"))
    first.process.send_signal(signal.SIGCONT)
    wait_for("both take part", lambda: len(candidates(broken)) == 2)
    wait_for("the first one sees the same", lambda: ("server-down", down) in first.fires())
    broken.launch(down)
    wait_for("the second one says that it is over", lambda: second.receiver.find("server-down", "resolved"))
    wait_for("the first one sees the same", lambda: ("server-down", down) not in first.fires())
    assert told(first, second) == [("server-down", down, "firing"), ("server-down", down, "resolved"), MISSING]
    assert told(first) == [MISSING]


def test_what_others_write_below_the_path_keeps_no_alert_back(ensemble: RunningEnsemble) -> None:
    """Not a copy of a bridge's znode, nor a book that nobody can read, or that would be too long to write again."""
    longest = json.dumps({"told": {"x" * 1_048_000: 2}}).encode()
    with ensemble.client() as client:
        client.create(f"{ELECTION}/{CANDIDATE_PREFIX}0000000000", makepath=True)
        bridge = Bridge(ensemble.hosts)

        def said(state: str, times: int) -> bool:
            return len(bridge.receiver.find("workers", state)) >= times

        try:
            wait_for("it sends", lambda: said("firing", 1))
            for number, book in enumerate((b'{"a":' + b"[" * 100_000, b'{"run":"\xff"}', longest), 1):
                client.set(f"{ELECTION}/alerts", book)
                client.delete(f"{ELECTION}/{candidates(ensemble)[-1]}")  # so it is elected again, and reads the book
                client.create(f"{WORKERS}/{number}", ephemeral=True, makepath=True)
                wait_for("it says that there is a worker", functools.partial(said, "resolved", number))
                client.delete(f"{WORKERS}/{number}")
                wait_for("it says that there is none", functools.partial(said, "firing", number + 1))
        finally:
            bridge.stop()
