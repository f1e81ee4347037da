"""Test that a step of the wall clock changes neither what the features report, nor how soon."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache

import pytest

from tests.support.busy_workload import BusyWorkload
from tests.support.simulated_cluster import SimulatedCluster

HOUR_MS = 3_600_000
FAULT_SECOND, RECOVERY_SECOND, END_SECOND = 3, 35, 55

Scenario = Callable[[SimulatedCluster, int], None]


def lose_kafka_controller(cluster: SimulatedCluster, second: int) -> None:
    if second == 0:
        for operation in BusyWorkload(1, 1, {"topics": 1}).setup:
            cluster.put(operation.path, operation.data, operation.session * operation.is_ephemeral)
        # With this many, the application is not evaluated after every change.
        brokers = [cluster.put(f"/kafka/brokers/ids/{number}", b"{}", 1, notify=False) for number in range(4, 250)]
        cluster.notify_changes(brokers)
    elif second == FAULT_SECOND:
        cluster.delete("/kafka/controller")
    elif second == RECOVERY_SECOND:
        cluster.put("/kafka/controller", b'{"brokerid": 2}', 2)


def lose_follower(cluster: SimulatedCluster, second: int) -> None:
    cluster.modes["1"] = "" if FAULT_SECOND <= second < RECOVERY_SECOND else "follower"


def lose_quorum(cluster: SimulatedCluster, second: int) -> None:
    if second == FAULT_SECOND:
        cluster.probe(s1="looking", s2="", s3="looking")
    elif second == RECOVERY_SECOND:
        cluster.probe(6, s1="leader", s2="follower", s3="follower")


@cache
def list_events(scenario: Scenario, step_second: int = -1, step_ms: int = 0) -> list[tuple[int, str, float | None]]:
    """Return the second in which each event was reported, its kind and its duration."""
    cluster = SimulatedCluster(lab=False)
    events: list[tuple[int, str, float | None]] = []
    second = 0
    cluster.context.event_observed.connect(lambda event: events.append((second, event.kind, event.duration_ms)))
    cluster.probe()
    for second in range(END_SECOND):
        if second == step_second:
            cluster.step_clock(step_ms)
        scenario(cluster, second)
        cluster.advance(1_000)
    return events


@pytest.mark.parametrize("step_ms", [-HOUR_MS, HOUR_MS])
@pytest.mark.parametrize("step_second", [FAULT_SECOND, FAULT_SECOND + 2, RECOVERY_SECOND + 2])
@pytest.mark.parametrize("scenario", [lose_kafka_controller, lose_follower, lose_quorum])
def test_fault_is_reported_as_without_the_step(scenario: Scenario, step_second: int, step_ms: int) -> None:
    expected = list_events(scenario)
    assert {"problem-started", "problem-resolved"} <= {kind for _, kind, _ in expected}
    assert list_events(scenario, step_second, step_ms) == expected
