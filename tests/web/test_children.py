"""Tests for listing a znode's children with /api/children."""

from __future__ import annotations

import pytest

from tests.web.support import FakeHub, SignedInUser, problem


async def test_children_are_listed(viewer: SignedInUser, hub: FakeHub) -> None:
    hub.outcome = {
        "path": "/a",
        "exists": True,
        "names": ["b", "\u202ec"],
        "next": "\u202ec",
        "zxid": "0x9",
        "unlisted": 2,
    }
    response = await viewer.browser.get("/api/children?path=%2Fa&after=aa&limit=2")
    assert response.status_code == 200
    expected = {"path": "/a", "children": ["b", "\u202ec"], "next": "\u202ec", "unlisted": 2, "zxid": "0x9"}
    assert response.json() == expected
    assert hub.get_calls("subtree.names") == [{"path": "/a", "after": "aa", "limit": 2, "allow_stale": True}]


async def test_missing_znode_returns_404(viewer: SignedInUser, hub: FakeHub) -> None:
    hub.outcome = {"path": "/a", "exists": False, "zxid": "0x9"}
    response = await viewer.browser.get("/api/children?path=%2Fa")
    assert response.status_code == 404 and problem(response) == "no-znode"


@pytest.mark.parametrize("query", ["path=a", "path=%2Fa%2F", "path=%2Fa&limit=0", "path=%2Fa&limit=10001", ""])
async def test_invalid_query_is_rejected(viewer: SignedInUser, hub: FakeHub, query: str) -> None:
    response = await viewer.browser.get(f"/api/children?{query}")
    assert response.status_code == 400 and not hub.calls


async def test_unresponsive_bridge_returns_503(viewer: SignedInUser, hub: FakeHub) -> None:
    hub.fail_with("unknown")
    response = await viewer.browser.get("/api/children?path=%2Fa")
    assert response.status_code == 503 and problem(response) == "bridge-unavailable"
