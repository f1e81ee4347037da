"""Test the status that Spring Cloud adds to an instance of Curator's ServiceDiscovery."""

from __future__ import annotations

import json

import pytest

from tests.unit.zkbridge.features.applications.support import build_tree, run_detector

OUT_OF_SERVICE = {"metadata": {"instance_status": "OUT_OF_SERVICE"}}


@pytest.mark.parametrize(
    ("other_payload", "state"),
    [
        (OUT_OF_SERVICE, "critical"),
        ({"metadata": {"instance_status": "UP"}}, "detected"),
        ({"metadata": 1}, "detected"),
        (None, "detected"),
    ],
)
def test_service_is_critical_only_if_every_instance_is_out_of_service(other_payload: object, state: str) -> None:
    instances = [
        (
            f"/services/pay/{session}",
            session,
            json.dumps({"name": "pay", "id": "1", "address": "a", "payload": payload}).encode(),
        )
        for session, payload in enumerate([OUT_OF_SERVICE, other_payload], 1)
    ]
    assert [group.state for group in run_detector(build_tree(*instances)).groups()] == [state]
