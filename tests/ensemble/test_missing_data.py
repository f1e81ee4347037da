"""Test that Zooscope does not draw conclusions about a cluster from missing data."""

from __future__ import annotations

import pytest

from tests.ensemble.external_cluster import ExternalCluster
from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.observations import Member, Probe
from zkbridge.model.znode import Znode
from zkbridge.znodes.stat_descriptions import OVERFLOWED, describe_stat


def test_session_on_an_unreachable_server_is_not_reported_as_disconnected() -> None:
    cluster = SimulatedCluster(lab=False)
    cluster.put("/app/worker", owner=7)
    reachable = Probe(Member("1", "a", 2181), cluster.now, "leader", zxid=1 << 32, sessions=())
    unreachable = Probe(Member("2", "b", 2181, address_certainty="guess"), cluster.now, timed_out=True)
    cluster.inputs.probes.send((reachable, unreachable), cluster.now)
    sessions = cluster.value("sessions")
    assert not sessions.connections
    assert sessions.sessions["0x7"].connected is None


@pytest.mark.parametrize(
    ("path", "znode"),
    [
        ("/", Znode()),
        ("/", Znode(mzxid=5, mtime=1_800_000_000_000, version=1)),
        ("/zookeeper/config", Znode(mtime=1_800_000_000_000, version=-1, aversion=-1)),
    ],
)
def test_placeholder_stat_fields_are_not_interpreted(path: str, znode: Znode) -> None:
    text = str(describe_stat(path, znode, "", "unknown"))
    assert "1970" not in text
    assert "days after" not in text
    assert OVERFLOWED not in text


@pytest.mark.parametrize(
    ("mode", "phrase"), [("follower", "followers were seen again"), ("observer", "servers were seen serving again")]
)
def test_probe_timeouts_are_not_reported_as_rejoins(mode: str, phrase: str) -> None:
    cluster = ExternalCluster()
    cluster.times_out = True
    cluster.poll_for(20, s1=mode, s2="leader", s3="follower")
    for _ in range(6):
        cluster.poll_for(1, s2="leader", s3="follower")
        cluster.poll_for(1, s1=mode, s2="leader", s3="follower")
    assert f"Servers stopped responding 6 times (1) and {phrase} 6 times (2)." in cluster.headline
