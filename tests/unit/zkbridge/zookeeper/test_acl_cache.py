"""When a job may reuse an ACL."""

import pytest

from zkbridge.model.znode import Znode
from zkbridge.protocol.editing import OPEN_ACL
from zkbridge.zookeeper import acl_cache
from zkbridge.zookeeper.acl_cache import AclCache

ZNODE = Znode(czxid=5, aversion=1)


async def test_acl_is_reused_only_by_its_job_and_connection() -> None:
    cache = AclCache()
    cache.open("job", 1).add("/a", ZNODE, OPEN_ACL)
    assert cache.open("job", 1).get("/a", ZNODE) == list(OPEN_ACL)
    assert cache.open("other", 1).get("/a", ZNODE) is None
    assert cache.open("job", 2).get("/a", ZNODE) is None


async def test_full_cache_drops_other_jobs_and_then_stops_growing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(acl_cache, "MAX_CACHE_BYTES", 100)
    cache = AclCache()
    cache.open("old", 1).add("/a", ZNODE, OPEN_ACL)
    new = cache.open("new", 1)
    assert cache.ensure_capacity(new)
    assert cache.open("old", 1).get("/a", ZNODE) is None
    new.add("/a", ZNODE, OPEN_ACL)
    assert not cache.ensure_capacity(new)
    assert new.get("/a", ZNODE) == list(OPEN_ACL)
