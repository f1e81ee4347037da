"""Test alert failover between two bridges that monitor the same ensemble.

The bridges hold a leader election in ZooKeeper. The elected bridge sends the alerts, and the other is a standby.
"""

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
from tests.support.stored_state import read_alert_state
from zkbridge.applications.zooscope import CANDIDATE_PREFIX

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(240 * TIMEOUT_SCALE)]

ELECTION = "/zooscope"
WORKERS = "/workers"

# The durations are short, so that an alert can resolve before another bridge is elected.
CONFIGURATION = """
[clusters.tested]
zookeeper = "{hosts}"
history_dir = "history"
election_path = "{election}"
webhook.url = "{url}"

[clusters.tested.alerts]
no-quorum = {{kind = "no-quorum", for = 1, clear_for = 1}}
server-down = {{kind = "server-down", for = 2, clear_for = 2}}
workers = {{kind = "members", path = "{workers}", below = 1, for = 0, clear_for = 0}}
"""

# This alert fires at startup, because there are no workers yet.
NO_WORKERS_ALERT = ("workers", WORKERS, "firing")


class Bridge:
    """A bridge process with its own webhook receiver. No web process is started."""

    def __init__(self, hosts: str) -> None:
        self._stack = Stack(hosts)
        self.receiver = Receiver()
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

    def read_firing(self) -> set[tuple[str, str]]:
        """Return the rule and subject of each alert that is firing on this bridge."""
        alert_state = read_alert_state(self._stack.directory / "history" / "tested")
        return {(alert.rule, alert.subject) for alert in alert_state.firing}


@contextlib.contextmanager
def start_two_bridges(ensemble: RunningEnsemble) -> Iterator[tuple[Bridge, Bridge]]:
    """Start two bridges one after the other, so that the first one is elected to send the alerts."""
    started: list[Bridge] = []
    try:
        for _ in range(2):
            started.append(Bridge(ensemble.hosts))
            wait_for("the bridge joins the election", lambda: len(list_candidates(ensemble)) == len(started))
        yield started[0], started[1]
    finally:
        for bridge in started:
            bridge.stop()


@pytest.fixture
def own_ensemble(make_ensemble: Factory) -> RunningEnsemble:
    return make_ensemble(3)


@pytest.fixture
def bridges(own_ensemble: RunningEnsemble) -> Iterator[tuple[Bridge, Bridge]]:
    with start_two_bridges(own_ensemble) as both:
        yield both


def list_candidates(ensemble: RunningEnsemble) -> list[str]:
    with ensemble.client() as client:
        if client.exists(ELECTION) is None:
            return []
        return sorted(name for name in client.get_children(ELECTION) if name.startswith(CANDIDATE_PREFIX))


def list_notifications(*bridges: Bridge) -> list[tuple[str, str, str]]:
    """Return the delivered notifications, deduplicated by ID. Fail if two different notifications share an ID."""
    result: dict[str, tuple[str, str, str]] = {}
    for bridge in bridges:
        for _, body in bridge.receiver.received:
            notification = body["alert"], body["subject"], body["state"]
            assert result.setdefault(body["id"], notification) == notification
    return sorted(result.values())


@pytest.mark.thorough
def test_standby_takes_over_when_the_sender_is_killed(ensemble: RunningEnsemble) -> None:
    with ensemble.client() as client, start_two_bridges(ensemble) as (first, second):
        # Rules are evaluated once per second, so joining the election does not imply that the alert has fired.
        wait_for("the alert fires", lambda: first.receiver.find("workers", "firing"))
        client.create(f"{WORKERS}/a", ephemeral=True, makepath=True)
        wait_for("the first bridge resolves the alert", lambda: first.receiver.find("workers", "resolved"))
        client.delete(f"{WORKERS}/a")
        wait_for("the alert fires again", lambda: len(first.receiver.find("workers", "firing")) == 2)
        first.kill()  # This usually happens before the bridge has recorded the delivery.
        wait_for("the killed bridge's znode is deleted", lambda: len(list_candidates(ensemble)) == 1)
        client.create(f"{WORKERS}/b", ephemeral=True)
        wait_for("the second bridge resolves the alert", lambda: second.receiver.find("workers", "resolved"))
        assert list_notifications(first, second) == [
            ("workers", WORKERS, state) for state in ("firing", "firing", "resolved", "resolved")
        ]


@pytest.mark.thorough
def test_no_alert_is_lost_in_a_failover_with_or_without_a_quorum(
    own_ensemble: RunningEnsemble, bridges: tuple[Bridge, Bridge]
) -> None:
    first, second = bridges
    leader = own_ensemble.leader()
    down, other = (server for server in own_ensemble.processes if server != leader)

    own_ensemble.kill(down)
    wait_for("the first bridge reports the down server", lambda: first.receiver.find("server-down", "firing"))
    first.kill()  # This usually happens before the bridge has recorded the delivery.
    wait_for("the killed bridge's znode is deleted", lambda: len(list_candidates(own_ensemble)) == 1)
    own_ensemble.launch(down)
    wait_for("the second bridge resolves the alert", lambda: second.receiver.find("server-down", "resolved"))
    first.start()
    wait_for("both bridges are candidates", lambda: len(list_candidates(own_ensemble)) == 2)

    outage_alerts = [("no-quorum", ""), ("server-down", leader), ("server-down", other)]
    for server in (other, leader):
        own_ensemble.kill(server)
    firing, resolved = ([(*alert, state) for alert in outage_alerts] for state in ("firing", "resolved"))
    wait_for("the second bridge sends without a quorum", lambda: set(list_notifications(second)) >= set(firing))
    wait_for("the first bridge has the same state", lambda: first.read_firing() >= set(outage_alerts))
    second.kill()
    for server in (other, leader):
        own_ensemble.launch(server)
    wait_for("the first bridge resolves the alert", lambda: set(list_notifications(first)) >= set(resolved), 60)

    expected = [
        *firing,
        *resolved,
        ("server-down", down, "firing"),
        ("server-down", down, "resolved"),
        NO_WORKERS_ALERT,
    ]
    assert list_notifications(first, second) == sorted(expected)


@pytest.mark.thorough
def test_paused_sender_sends_nothing_after_the_standby_is_elected(
    own_ensemble: RunningEnsemble, bridges: tuple[Bridge, Bridge]
) -> None:
    first, second = bridges
    wait_for("the first bridge sends an alert", lambda: first.receiver.received)
    first.process.send_signal(signal.SIGSTOP)
    wait_for("the paused bridge's session has expired", lambda: len(list_candidates(own_ensemble)) == 1)
    down = next(server for server in own_ensemble.processes if server != own_ensemble.leader())
    own_ensemble.kill(down)
    wait_for("the second bridge reports the down server", lambda: second.receiver.find("server-down", "firing"))
    first.process.send_signal(signal.SIGCONT)
    wait_for("both bridges are candidates", lambda: len(list_candidates(own_ensemble)) == 2)
    wait_for("the first bridge has the same state", lambda: ("server-down", down) in first.read_firing())
    own_ensemble.launch(down)
    wait_for("the second bridge resolves the alert", lambda: second.receiver.find("server-down", "resolved"))
    wait_for("the first bridge has the same state", lambda: ("server-down", down) not in first.read_firing())
    assert list_notifications(first, second) == [
        ("server-down", down, "firing"),
        ("server-down", down, "resolved"),
        NO_WORKERS_ALERT,
    ]
    assert list_notifications(first) == [NO_WORKERS_ALERT]


@pytest.mark.thorough
def test_foreign_znodes_under_the_election_path_do_not_block_alerts(ensemble: RunningEnsemble) -> None:
    """The bridge must tolerate a persistent candidate znode, and corrupt or oversized data in the ``alerts`` znode."""
    oversized = json.dumps({"transition_counts": {"x" * 1_048_000: 2}}).encode()
    with ensemble.client() as client:
        client.create(f"{ELECTION}/{CANDIDATE_PREFIX}0000000000", makepath=True)
        bridge = Bridge(ensemble.hosts)

        def has_received(state: str, times: int) -> bool:
            return len(bridge.receiver.find("workers", state)) >= times

        try:
            wait_for("the alert fires", lambda: has_received("firing", 1))
            for number, bad_state in enumerate((b'{"a":' + b"[" * 100_000, b'{"run_id":"\xff"}', oversized), 1):
                client.set(f"{ELECTION}/alerts", bad_state)
                # Force a new election. The bridge reads the saved alert state when it is reelected.
                client.delete(f"{ELECTION}/{list_candidates(ensemble)[-1]}")
                client.create(f"{WORKERS}/{number}", ephemeral=True, makepath=True)
                wait_for("the alert resolves", functools.partial(has_received, "resolved", number))
                client.delete(f"{WORKERS}/{number}")
                wait_for("the alert fires again", functools.partial(has_received, "firing", number + 1))
        finally:
            bridge.stop()
