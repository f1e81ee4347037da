"""Versions are signed 32-bit integers that run over."""

from __future__ import annotations

import pytest

from tests.integration.conftest import Factory
from tests.support.api_client import ApiClient
from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.snapshots import set_version
from tests.support.stack import Stack

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]


@pytest.mark.thorough
def test_znodes_are_saved_and_deleted_whatever_their_version(
    make_ensemble: Factory, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("JDK_JAVA_OPTIONS", "-Dzookeeper.digest.enabled=false")
    ensemble = make_ensemble(1)
    versions = {"/last": (1 << 31) - 1, "/first": -(1 << 31), "/any": -1}
    with ensemble.client() as client:
        for path in versions:
            client.create(path, b"old")
    for _ in range(2):  # it writes a snapshot when it starts
        ensemble.kill("1")
        ensemble.launch("1")
        ensemble.wait_until_serving()
    ensemble.kill("1")
    for path, version in versions.items():
        set_version(ensemble.home("1"), path, version)
    ensemble.launch("1")
    ensemble.wait_until_serving()
    with Stack(ensemble.hosts) as stack:
        caller = ApiClient(stack)
        for path, version in versions.items():
            address = f"/api/znodes?path={path}"
            stat = caller.get(address)["stat"]
            assert stat["version"] == version
            new = {"data": {"encoding": "text", "value": "new"}, "version": version, "mzxid": stat["mzxid"]}
            saved = caller.put(address, new)
            assert saved["stat"]["version"] == (-(1 << 31) if path == "/last" else version + 1)
            assert caller.put(address, new)["problem"]["code"] == "wrong-version"
            stat = saved["stat"]
            deletion = f"{address}&version={stat['version']}&mzxid={stat['mzxid']}"
            assert (gone := caller.delete(deletion)).get("result") == "ok", (path, gone)
