"""An ensemble for tests of the mirror. The test decides when it answers."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

import msgspec

from zkbridge.model.connect_string import parse_connect_string
from zkbridge.model.observations import WatchEvent
from zkbridge.model.znode import STAT, Znode, name_of, pack, parent_of
from zkbridge.zookeeper.connection import CONNECTION_LOST, ReplyCallback
from zkbridge.zookeeper.requests import NO_AUTH, NO_NODE, AddWatch, ExistsRequest, MultiRead, Sync, ZooKeeperRequest
from zkbridge.zookeeper.session import Session


class Ensemble(Session):
    """A session with a tree that the test changes. Replies come when the test says so."""

    def __init__(self) -> None:
        super().__init__(parse_connect_string("host"), lambda: 1_000.0)
        self.states: dict[str, Znode] = {"/": Znode()}
        self.closed: set[str] = set()
        """Znodes that the session may not read."""
        self.sent: list[tuple[ZooKeeperRequest, ReplyCallback]] = []
        self.up = False
        self.seen = self.named = 1

    @property
    def connected(self) -> bool:
        return self.up

    @property
    def zxid(self) -> int:
        return self.named

    def send(self, request: ZooKeeperRequest, done: ReplyCallback) -> None:
        self.sent.append((request, done))

    def open(self) -> None:
        self.epoch, self.up = self.epoch + 1, True
        assert self.listener is not None
        self.listener.on_connected()

    def lose(self) -> None:
        self.up = False
        sent, self.sent = self.sent, []
        for _, done in sent:
            done(None, CONNECTION_LOST)
        assert self.listener is not None
        self.listener.on_disconnected("test")

    def value(self, request: ZooKeeperRequest) -> Any:
        """The current answer of the ensemble to a request."""
        self.named = self.seen
        if isinstance(request, AddWatch | Sync):
            return None
        if not isinstance(request, MultiRead):
            return bytes(STAT.size)
        data = [self.refusal(p) or pack(self.states[p]) for p in request.data]
        return [*data, *(self.refusal(p) or self.names(p) for p in request.children)]

    def refusal(self, path: str) -> int:
        """ZooKeeper's error for a read; 0 if there is none."""
        return NO_NODE if path not in self.states else NO_AUTH if path in self.closed else 0

    def names(self, path: str) -> list[str]:
        return [name_of(p) for p in self.states if parent_of(p) == path != p]

    def answer(self, most: int = 1_000) -> None:
        """Answer the waiting requests in their order."""
        while self.sent and most:
            request, done = self.sent.pop(0)
            most -= 1
            error = self.refusal(request.path) if isinstance(request, ExistsRequest) else 0
            done(None if error else self.value(request), error)

    def put(self, path: str, znode: Znode | None) -> WatchEvent:
        """Change a znode. Returns the event, which is not delivered yet."""
        self.seen += 1
        kind = "deleted" if znode is None else "data" if path in self.states else "created"
        if znode is None:
            del self.states[path]
        else:
            self.states[path] = znode
        if kind != "data":
            parent = self.states[parent_of(path)]
            count = parent.num_children + (1 if kind == "created" else -1)
            self.states[parent_of(path)] = msgspec.structs.replace(parent, pzxid=self.seen, num_children=count)
        return WatchEvent(kind, path, 1_000.0)

    def toggle(self, path: str) -> None:
        """Create the znode. If it exists, write to it if it has children, and delete it otherwise. The event is
        delivered. Nothing happens if the parent is missing."""
        old = self.states.get(path)
        if parent_of(path) not in self.states:
            return
        fresh = Znode(czxid=self.seen + 1, mzxid=self.seen + 1)
        if old is not None and old.num_children:
            self.tell(self.put(path, msgspec.structs.replace(old, mzxid=self.seen + 1, version=old.version + 1)))
        else:
            self.tell(self.put(path, fresh if old is None else None))

    def tell(self, event: WatchEvent) -> None:
        assert self.listener is not None
        self.listener.event(event)


async def until(condition: Callable[[], object]) -> None:
    async with asyncio.timeout(5):
        while not condition():  # noqa: ASYNC110
            await asyncio.sleep(0.001)


async def flushed(session: Ensemble) -> None:
    """Wait until the mirror has sent the requests that follow from events."""
    await until(lambda: session.sent)
