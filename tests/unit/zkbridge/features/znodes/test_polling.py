"""``application.poll`` answers only what the current tree shows."""

import asyncio
from unittest import mock

import pytest

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.features.znodes import polling
from zkbridge.protocol.polling import PollLeader


async def has_leader(cluster: SimulatedCluster, path: str) -> bool | None:
    detector = cluster.features.applications.detector
    commands = polling.PollCommands(cluster.context, mock.Mock(), detector, mock.AsyncMock())
    return (await commands.poll_leader(PollLeader(path, sync=True))).has_leader


def start_kafka(broker_count: int) -> SimulatedCluster:
    cluster = SimulatedCluster(lab=False)
    cluster.put("/kafka/brokers/topics")
    cluster.put("/kafka/controller_epoch", b"1")
    for broker in range(1, broker_count + 1):
        cluster.put(f"/kafka/brokers/ids/{broker}", b"{}", owner=broker)
    cluster.put("/kafka/controller", b'{"brokerid":1}', owner=1)
    return cluster.advance(2_000)


async def test_only_an_application_or_a_possible_lock_can_lack_a_leader() -> None:
    cluster = start_kafka(1)
    cluster.put("/master", owner=7)
    cluster.put("/lock")
    expected = {
        "/kafka": True,
        "/kafka/controller": None,
        "/kafka/brokers/topics": None,
        "/master": None,
        "/lock": False,
        "/none": False,
    }
    assert {path: await has_leader(cluster, path) for path in expected} == expected


async def test_check_waits_for_a_postponed_evaluation(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = start_kafka(250)
    cluster.delete("/kafka/brokers/ids/250")
    cluster.delete("/kafka/controller")
    assert "/kafka" in cluster.features.applications.detector.pending_groups
    with monkeypatch.context() as patch:
        patch.setattr(polling, "EVALUATION_TIMEOUT_SECONDS", 0)
        assert await has_leader(cluster, "/kafka") is None

    check = asyncio.create_task(has_leader(cluster, "/kafka"))
    await asyncio.sleep(0)
    cluster.advance(250)
    for broker in (249, 248):  # A busy application is pending again at once.
        cluster.delete(f"/kafka/brokers/ids/{broker}")
    assert await check is False
