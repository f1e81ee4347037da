"""Test that a job does not take the part of a subtree that it could read for the whole."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest
from kazoo.client import KazooClient

from dashboard.jobs.context import BridgeClient
from dashboard.live.bridge_connection import CallError
from tests.support.embedded_bridge import EmbeddedBridge, running_bridge
from tests.support.ensemble import BOB_ONLY_ACL, RunningEnsemble
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.editing import ReadSubtreePage
from zkbridge.znodes.on_demand.subtrees import OnDemandSubtrees

pytestmark = pytest.mark.ensemble

PATHS = ["/app", "/app/a", "/app/a/x", "/app/a/y", "/app/b"]


class LockingHub:
    """Serve pages of one znode, and make ``locked`` unreadable before the page that follows ``cursor``."""

    def __init__(self, bridge: EmbeddedBridge, zk: KazooClient, locked: str, cursor: str) -> None:
        self._bridge = bridge
        self._zk = zk
        self._locked = locked
        self._cursor = cursor

    async def call(self, command: Any, request: ReadSubtreePage) -> Any:
        if request.after == self._cursor:
            self._zk.set_acls(self._locked, BOB_ONLY_ACL)
            await self._bridge.call("subtree.count", path="/app")  # The mirror notices the ACL.
        try:
            return await self._bridge.call(command.name, **msgspec.structs.asdict(request) | {"znodes": 1})
        except CommandError as error:
            raise CallError(error.problem) from None


@pytest.mark.parametrize("on_demand", [False, True])
@pytest.mark.parametrize(("cursor", "outcome"), [("/app", "reported"), ("/app/a", "failed"), ("/app/a/x", "failed")])
async def test_parent_that_becomes_unreadable_between_pages_is_reported_or_fails_the_read(
    ensemble: RunningEnsemble, monkeypatch: pytest.MonkeyPatch, on_demand: bool, cursor: str, outcome: str
) -> None:
    monkeypatch.setattr(OnDemandSubtrees, "_pause", lambda *arguments: None)
    with ensemble.client() as zk:
        for path in PATHS:
            zk.create(path)
        async with running_bridge(ensemble.hosts, on_demand=on_demand) as bridge:
            await bridge.watch("status", lambda value: value["state"] in ("live", "on-demand"))
            hub: Any = LockingHub(bridge, zk, "/app/a", cursor)
            reading = BridgeClient(hub).iterate_items("/app", acl=False)
            if outcome == "failed":
                with pytest.raises(CallError) as raised:
                    [item async for item in reading]
                assert raised.value.problem.code == "acl-denied"
            else:
                items = [(item.path, item.unreadable) async for item in reading]
                assert items == [("", False), ("a", True), ("b", False)]
