"""The slide that follows the election."""

import pytest
from msgspec.structs import replace

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.lab.scenarios.two_leaders import describe_new_epoch


@pytest.mark.parametrize(("leader", "epoch", "is_repeated"), [("1", 6, False), ("3", 7, True), ("1", 7, True)])
def test_slide_says_if_the_election_was_repeated(leader: str, epoch: int, is_repeated: bool) -> None:
    cluster = SimulatedCluster()
    cluster.probe(epoch=5)
    after = replace(cluster.ensemble, leader=leader, epoch=epoch)
    text = describe_new_epoch(cluster.ensemble, "1", after, lagging=["3"])
    assert ("repeated" in text, "since" in text) == (is_repeated, leader == "3")
