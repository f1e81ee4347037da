"""Sends the requests of a walk or a batch, with a limited number at a time.

Answers come in the order of the session. Answers to a read that was given up are ignored.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

import msgspec

from zkbridge.mirror.batch import Batch
from zkbridge.mirror.walk import Plan, Walk
from zkbridge.model.znode import PackedZnode, Znode, pack, unpack
from zkbridge.protocol.editing import MAX_DATA_BYTES
from zkbridge.zookeeper.requests import NO_AUTH, NO_NODE, ExistsRequest, GetDataRequest, MultiRead
from zkbridge.zookeeper.session import Session, ZooKeeperError

NEAR, FAR = 2, 8
"""Requests at a time: for a server without delay, and at most."""

EACH = 0.004
"""Seconds of delay for which one more request is sent at a time."""


def window(distance: float) -> int:
    """How many requests to send at a time to a server with this delay in seconds. Requests of other clients wait behind
    them, so there are only as many as are necessary to keep the server busy."""
    return min(FAR, NEAR + int(distance / EACH))


class Reader:
    """``fine(error, *but)`` checks a reply: False if the connection is gone or must be closed. ``preview``: bytes of
    each znode's data that are kept, one of `zkbridge.protocol.clusters.PREVIEWS`. ``get`` gives a znode from the
    tree."""

    def __init__(
        self, session: Session, fine: Callable[..., bool], preview: int, get: Callable[[str], Znode | None]
    ) -> None:
        self._session, self._fine, self._preview, self._get = session, fine, preview, get
        self._absolute = session.hosts.to_absolute
        self._prefix = len(session.hosts.chroot)
        self._reading: Walk | Batch | None = None
        self._in_flight = 0

    def give_up(self) -> None:
        """Ignore all answers that are still to come."""
        self._reading, self._in_flight = None, 0

    async def read(self, path: str) -> tuple[Znode, bytes] | None:
        """The current state of one znode with all of its data; None if it does not exist. A locked one has the data
        b''. Raises `session.ZooKeeperError` and TimeoutError."""
        name = self._absolute(path)
        try:
            packed: bytes = await self._session.request(GetDataRequest(name))
        except ZooKeeperError as refusal:
            if refusal.code == NO_NODE:
                return None
            if refusal.code != NO_AUTH:
                raise
        else:
            znode = unpack(packed)
            return znode, znode.data
        try:
            return unpack(await self._session.request(ExistsRequest(name)), is_unreadable=True), b""
        except ZooKeeperError as refusal:
            if refusal.code == NO_NODE:
                return None
            if refusal.code != NO_AUTH:
                raise
            return unpack(self._known(path), is_unreadable=True), b""

    def _known(self, path: str) -> PackedZnode:
        """What was last known of a locked znode, without its data. Servers since 3.8.4 tell only that it exists."""
        return pack(msgspec.structs.replace(self._get(path) or Znode(), data=b"", is_null=False))

    # ── a walk ──────────────────────────────────────────────────────────────

    def walk(self, walk: Walk, progress: Callable[[], None], done: Callable[[], None]) -> None:
        """Read everything that the walk needs. ``done`` may be called at once."""
        self._reading = walk
        while (
            self._in_flight < window(self._session.round_trip_seconds) and (plan := walk.plan(self._prefix)) is not None
        ):
            self._in_flight += 1
            self._ask_plan(walk, plan, progress, done)
        if not self._in_flight and not walk.left:
            self._reading = None
            done()

    def _ask_plan(self, walk: Walk, plan: Plan, progress: Callable[[], None], done: Callable[[], None]) -> None:
        def answered(value: Any, error: int) -> None:
            if not self._fine(error) or walk is not self._reading:
                return
            for path in walk.answered(plan, value):
                self._in_flight += 1
                self._session.send(ExistsRequest(self._absolute(path)), partial(locked, path))
            self._in_flight -= 1
            progress()
            self.walk(walk, progress, done)

        def locked(path: str, packed: Any, error: int) -> None:
            if self._fine(error, NO_NODE, NO_AUTH) and walk is self._reading:
                walk.locked(path, self._known(path) if error == NO_AUTH else packed)
                self._in_flight -= 1
                self.walk(walk, progress, done)

        self._ask(plan.data, plan.children, self._preview, answered)

    # ── a batch ─────────────────────────────────────────────────────────────

    def batch(self, batch: Batch, done: Callable[[Batch], None]) -> None:
        """Read everything that the batch needs. ``done`` is called at the end, which may be at once."""
        self._reading = batch
        while (
            batch.asked < window(self._session.round_trip_seconds)
            and (part := batch.part(self._get, self._prefix)) is not None
        ):
            self._ask_part(batch, *part, partial(self.batch, batch, done))
        if batch.whole:
            self._reading = None
            done(batch)

    def _ask_part(self, batch: Batch, data: list[str], children: list[str], go_on: Callable[[], None]) -> None:
        def answered(value: Any, error: int) -> None:
            if not self._fine(error) or batch is not self._reading:
                return
            for path in batch.took(data, children, value):
                self._session.send(ExistsRequest(self._absolute(path)), partial(locked, path))
            batch.truncate(data, self._preview)
            go_on()

        def locked(path: str, packed: Any, error: int) -> None:
            if self._fine(error, NO_NODE, NO_AUTH) and batch is self._reading:
                batch.locked(path, self._known(path) if error == NO_AUTH else packed)
                go_on()

        self._ask(data, children, MAX_DATA_BYTES, answered)

    def _ask(
        self, data: Sequence[str], children: Sequence[str], max_value_bytes: int, answered: Callable[[Any, int], None]
    ) -> None:
        if self._session.hosts.chroot:
            data, children = [self._absolute(p) for p in data], [self._absolute(p) for p in children]
        self._session.send(MultiRead(data, children, max_value_bytes), answered)
