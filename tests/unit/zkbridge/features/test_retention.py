"""The features must not keep the names of znodes that no longer exist."""

from __future__ import annotations

import gc
import tracemalloc
from collections.abc import Iterable

import pytest

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.znode import parent_of
from zkbridge.protocol.topics import format_topic

HUGE_NAME_CHARS = 200_000


def measure_retained_bytes(cluster: SimulatedCluster, paths: Iterable[str]) -> int:
    """Create, write and delete each znode, and return how much of the memory allocated for that is still in use."""
    tracemalloc.start()
    try:
        for path in paths:
            cluster.put(path)
            cluster.put(path, b"changed")
            cluster.delete(path)
            if path.endswith("/child"):
                cluster.delete(parent_of(path))
        cluster.advance(2_000)
        gc.collect()
        return tracemalloc.get_traced_memory()[0]
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("template", ["/{}", "/app/{}", "/app/{}/child"])
def test_huge_names_of_deleted_znodes_are_not_retained(template: str) -> None:
    cluster = SimulatedCluster(lab=False)
    cluster.put("/app")
    for parent in ("/", "/app"):
        cluster.value(format_topic("children", path=parent))
    paths = (template.format(f"{number}{'x' * HUGE_NAME_CHARS}") for number in range(20))
    assert measure_retained_bytes(cluster, paths) < 4 * HUGE_NAME_CHARS
