"""Topic ``groups`` is sent however many groups there are."""

from __future__ import annotations

import msgspec
import pytest

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.overview import groups_topic
from zkbridge.protocol.groups import Groups


def test_of_too_many_groups_those_that_need_attention_are_sent(monkeypatch: pytest.MonkeyPatch) -> None:
    world = SimulatedCluster(lab=False)
    for number in range(30):
        name = f"_c_c9c0fe03-1e4d-4f2b-9d3c-0a3b5f1d2e4f-latch-{number:010d}"
        world.put(f"/jobs-{number:02}/{name}", b"worker", owner=number + 1)
    world.put("/zz/backup-masters")
    world.put("/zz/rs")
    world.put("/zz/master", b"", owner=99)
    whole = world.value("groups")
    assert isinstance(whole, Groups) and (len(whole.groups), whole.omitted_count) == (31, 0)
    monkeypatch.setattr(groups_topic, "MAX_TOPIC_BYTES", len(msgspec.json.encode(whole)) // 3)
    cut = world.value("groups")
    assert "/zz" in cut.groups and cut.groups["/zz"].state == "attention"
    assert cut.omitted_count == 31 - len(cut.groups) > 15
    assert cut.leader_history.keys() <= cut.groups.keys()
    assert len(msgspec.json.encode(cut)) <= groups_topic.MAX_TOPIC_BYTES + 100
