"""Topics that a bridge publishes once for all web processes, through a real Redis."""

from __future__ import annotations

import tempfile
import time
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest
import pytest_asyncio

from dashboard.live.hub import Hub
from tests.live.redis_server import RedisServer
from tests.live.support import Page, until
from tests.runtime.test_subscriptions import ClusterState
from zkbridge.protocol.clusters import Bridges, Cluster
from zkbridge.protocol.frames import Call, Hello, Result
from zkbridge.runtime.server import StreamServer
from zkbridge.runtime.subscriptions import Values

pytestmark = pytest.mark.thorough


class Published:
    """A bridge, and web processes that hear it through Redis."""

    def __init__(self, folder: Path, redis: str, hubs: int) -> None:
        self.state = ClusterState()
        self.state.put("status", a=0)
        bridges = Bridges("", "", "", redis_url=redis)
        self.server = StreamServer(
            folder / "run" / "bridge.sock",
            Values(self.state),
            hello=lambda: Hello("run", "here", time.time() * 1000),
            epoch=lambda: 1,
            answer=self._answer,
            clock=lambda: time.time() * 1000,
            bridges=bridges,
        )
        cluster = Cluster("here", socket=str(self.server.path), bridges=bridges)
        self.hubs = [Hub(cluster) for _ in range(hubs)]

    async def _answer(self, call: Call) -> Result:
        return Result(call.id, {})

    async def open(self) -> list[Page]:
        """A page in each web process, which shows the topic 'status'."""
        await self.server.open()
        pages = [Page() for _ in self.hubs]
        for hub, page in zip(self.hubs, pages, strict=True):
            hub.join(page.opened)
            hub.subscribe(page.opened, "status")
        return pages

    async def close(self) -> None:
        for hub in self.hubs:
            await hub.stop()
        await self.server.close()

    def put(self, number: int) -> None:
        self.state.put("status", a=number)
        self.server.wake()

    @property
    def published(self) -> int:
        """How many web processes get the topic through Redis."""
        return sum(
            hub._bridge._redis_subscriber is not None and hub._bridge._redis_subscriber.has_snapshot("status")
            for hub in self.hubs
        )


@pytest.fixture
def redis() -> Iterator[RedisServer]:
    server = RedisServer()
    yield server
    server.stop()


async def comes_through_redis(both: Published) -> None:
    await until("it comes through Redis", lambda: both.published == len(both.hubs), 10)


@pytest_asyncio.fixture
async def both(redis: RedisServer) -> AsyncIterator[Published]:
    with tempfile.TemporaryDirectory(prefix="zs") as folder:
        both = Published(Path(folder), redis.address, 2)
        yield both
        await both.close()


def shows(pages: list[Page], number: int) -> bool:
    return all(page.values.get("status") == {"numbers": {"a": number}} for page in pages)


async def test_each_change_is_published_once_for_all_web_processes(both: Published) -> None:
    pages = await both.open()
    await comes_through_redis(both)
    sent = count(both)
    for number in range(1, 6):
        both.put(number)
        await until("both have it", lambda number=number: shows(pages, number))
    assert sent == [5]
    texts = [[text for text in page.texts if '"delta"' in text][-5:] for page in pages]
    assert len(texts[0]) == 5 and texts[0] == texts[1]


async def test_a_lost_message_is_healed_though_none_follows(both: Published) -> None:
    pages = await both.open()
    await comes_through_redis(both)
    lost = count(both, lose=True)
    both.put(7)
    await until("both have it all the same", lambda: shows(pages, 7))
    assert lost == [1]
    assert both.published == 2


async def test_pages_go_on_when_redis_is_killed_and_use_it_when_it_is_back(both: Published, redis: RedisServer) -> None:
    pages = await both.open()
    await comes_through_redis(both)
    redis.stop()
    both.put(8)
    await until("both have it from the bridge", lambda: shows(pages, 8))
    assert both.published == 0
    redis.start()
    await comes_through_redis(both)
    both.put(9)
    await until("both have it", lambda: shows(pages, 9))
    assert {frame["bridge"] for page in pages for frame in page.of("heartbeat") if "bridge" in frame} <= {"up"}


def count(both: Published, lose: bool = False) -> list[int]:
    """Counts the changes that are published, in the only item. Redis gets none of them if ``lose`` is true."""
    channel, found = both.server.channel, [0]
    assert channel is not None
    publish = channel._redis.publish

    async def counted(name: str, text: bytes) -> None:
        is_change = b'"delta"' in text
        found[0] += is_change
        if not (lose and is_change):
            await publish(name, text)

    channel._redis.publish = counted  # type: ignore[method-assign]
    return found
