"""Tests the mirror on a real ensemble. Its tree is compared with one that was read by kazoo."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Callable
from typing import Any

import msgspec
from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError

from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.listening import Listening
from zkbridge.mirror.change_log import ChangeLog
from zkbridge.mirror.mirror import Mirror
from zkbridge.mirror.tree import Tree
from zkbridge.model.connect_string import parse_connect_string
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.observations import SessionStatus
from zkbridge.model.znode import Znode, join
from zkbridge.protocol.clusters import DEFAULT_PREVIEW_BYTES
from zkbridge.protocol.znodes import Change
from zkbridge.zookeeper.session import Session


def clock() -> float:
    return time.time() * 1000


class Mirroring:
    """All parts together, and their reports. With ``listening``, the mirror hears the leader."""

    def __init__(
        self,
        hosts: str,
        session: float,
        preview: int,
        clock: Callable[[], float],
        listening: Listening | None = None,
        **coming: Any,
    ) -> None:
        self.tree, self.log = Tree(), ChangeLog()
        self.session = Session(parse_connect_string(hosts), clock, timeout_seconds=session, **coming)
        self.changes: list[Change] = []
        self.facts: list[SessionStatus] = []
        self.mirror = Mirror(
            self.session,
            self.tree,
            self.log,
            clock,
            preview_bytes=preview,
            hidden_parents=coming.get("hidden", NO_FILTER).parents,
            is_stream_available=lambda: listening is not None and listening.learner.is_streaming,
            may_read=Listening.may_read,
            on_changes=self.changes.extend,
            on_session=self.facts.append,
        )
        if listening is not None:
            learner = listening.learner
            listening.tell = lambda heard: self.mirror.on_transactions(heard, learner.complete_zxid)

    async def until(self, what: str, question: Callable[[], object], within: float = 20.0) -> None:
        deadline = time.monotonic() + within * TIMEOUT_SCALE
        while not question():
            assert time.monotonic() < deadline, (
                f"{what}: not so within {within * TIMEOUT_SCALE:g} s; {self.mirror.status}"
            )
            await asyncio.sleep(0.005)

    async def live(self, epoch: int = 1) -> None:
        await self.until("live", lambda: self.mirror.is_live and self.tree.epoch >= epoch)

    async def equal(self, client: KazooClient, within: float = 10.0) -> None:
        """Wait until the tree equals a new read in every field. If it never does, fail and name the differences."""
        deadline = time.monotonic() + within * TIMEOUT_SCALE
        while True:
            try:
                truth = await asyncio.to_thread(fresh, client)
            except NoNodeError:  # a session has just ended
                assert time.monotonic() < deadline, "the tree changes all the time"
                continue
            mine = dict(self.tree.walk())
            for states in (truth, mine):
                _forget_what_servers_differ_in(states)
            for path in truth.keys() & mine.keys():
                truth[path] = _as_shown(truth[path], mine[path])
            if self.mirror.is_settled and truth == mine:
                return
            if time.monotonic() > deadline:
                wrong = [p for p in truth.keys() | mine.keys() if truth.get(p) != mine.get(p)]
                first = sorted(wrong)[0] if wrong else ""
                raise AssertionError(
                    f"{len(wrong)} znodes differ, {first!r}: {truth.get(first)} is shown as {mine.get(first)}; "
                    f"{self.mirror.status}"
                )
            await asyncio.sleep(0.1)


@contextlib.asynccontextmanager
async def mirroring(
    hosts: str,
    session: float = 6.0,
    preview: int = DEFAULT_PREVIEW_BYTES,
    clock: Callable[[], float] = clock,
    **coming: Any,
) -> AsyncIterator[Mirroring]:
    """A running mirror, whose session is closed at the end. ``coming``: how the session connects and authenticates
    itself."""
    made = Mirroring(hosts, session, preview, clock, **coming)
    running = [asyncio.create_task(made.session.run()), asyncio.create_task(made.mirror.run())]
    try:
        yield made
    finally:
        await made.session.close()
        for task in running:
            task.cancel()
        outcomes = await asyncio.gather(*running, return_exceptions=True)
        assert not [error for error in outcomes if isinstance(error, Exception)], outcomes


def _forget_what_servers_differ_in(states: dict[str, Znode]) -> None:
    """Each server writes /zookeeper/config by itself some time after its start."""
    config = states.get("/zookeeper/config")
    if config is not None:
        states["/zookeeper/config"] = msgspec.structs.replace(config, mtime=0)


def _as_shown(real: Znode, znode: Znode) -> Znode:
    """A znode as the mirror knows it: without data that Zooscope may not read, and with the kind that only the leader
    tells."""
    if znode.is_unreadable:
        real = msgspec.structs.replace(real, data=b"", is_unreadable=True)
    if znode.owner and not znode.session:
        real = msgspec.structs.replace(real, owner=znode.owner)
    return real


def fresh(client: KazooClient, top: str = "/") -> dict[str, Znode]:
    """All znodes, read by kazoo after a sync. The tree is read level by level, so nothing may change meanwhile."""
    client.sync(top)
    found: dict[str, Znode] = {}
    level = [top]
    while level:
        answers = [client.get_async(path) for path in level]
        for path, answer in zip(level, answers, strict=True):
            data, stat = answer.get()
            found[path] = Znode(
                stat.czxid,
                stat.mzxid,
                stat.pzxid,
                stat.ctime,
                stat.mtime,
                stat.version,
                stat.cversion,
                stat.aversion,
                stat.ephemeralOwner,
                stat.dataLength,
                stat.numChildren,
                data[:DEFAULT_PREVIEW_BYTES],
            )
        lists = [(path, client.get_children_async(path)) for path in level if found[path].num_children]
        level = [join(path, name) for path, names in lists for name in names.get()]
    return found
