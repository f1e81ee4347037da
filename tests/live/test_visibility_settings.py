"""A web process uses a bridge only if that bridge enforces the web process's hidden and redacted paths."""

from __future__ import annotations

import pytest

from dashboard.live.hub import Hub
from tests.live.support import FakeBridge, Page, until
from zkbridge.protocol.clusters import Cluster


@pytest.mark.parametrize(
    ("hidden", "redacted", "state"),
    [((), (), "down"), (("/a",), (), "down"), ((), ("/a", "/b"), "down"), (("/a", "/c"), ("/b",), "up")],
)
async def test_bridge_must_enforce_the_configured_paths(
    bridge: FakeBridge, hidden: tuple[str, ...], redacted: tuple[str, ...], state: str
) -> None:
    bridge.hidden = list(hidden)
    bridge.redacted = list(redacted)
    hub = Hub(Cluster("here", socket=str(bridge.path), hidden=("/a/secret",), redacted=("/b",)))
    hub.start()
    page = Page()
    try:
        assert await hub.wait_for_bridge_state(5) == state
        hub.join(page.opened)
        await until("the browser is greeted", lambda: page.of("hello"))
        assert not {"hidden", "redacted"} & page.of("hello")[0].keys()
    finally:
        page.task.cancel()
        await hub.stop()
