"""The real bridge, with additions for the battery. It can write down its tree, and can be made to lose events.

    python -m tests.soak.bridge HOSTS SOCKET DUMP [--drop N] [--no-self-check] [--history-dir FOLDER]

After SIGUSR1, it writes its state to DUMP. SIGUSR2 switches the self-check on. SIGHUP sets its clock: first an hour
forwards, then two back, then to the right time. With ``--drop N``, the mirror does not get every N-th watch event.
With ``--history-dir``, it records the leader's transactions in this folder, and ``--drop N`` means these.
"""

from __future__ import annotations

import argparse
import asyncio
import gc
import math
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Sequence
from itertools import cycle
from pathlib import Path
from typing import Any

import msgspec

import zkbridge.bridge
from zkbridge.bridge import Bridge
from zkbridge.history.change_recorder import HistoryConfig
from zkbridge.model import connect_string
from zkbridge.model.observations import WatchEvent
from zkbridge.protocol.base import Ms
from zkbridge.zookeeper.learner import StreamItem
from zkbridge.zookeeper.session import SessionListener


class Dump(msgspec.Struct):
    """The state of a bridge, and the resources that it uses."""

    settled: bool
    transactions: bool
    """Whether the tree and the history follow the leader."""
    last: int
    """The number of the latest change."""
    checked: int
    mismatches: int
    dropped: int
    descriptors: int
    threads: int
    blocks: int
    """Bytes of memory that Python has allocated and still uses."""
    znodes: dict[str, list[Any]]
    """The fields of `zkbridge.model.znode.Znode` by path."""


class Deaf:
    """Passes events to the mirror, but loses every ``every``-th event."""

    def __init__(self, listener: SessionListener, every: int) -> None:
        self.dropped = 0
        self._listener, self._every, self._heard = listener, every, 0
        self.on_connected = listener.on_connected
        self.on_disconnected = listener.on_disconnected
        self.on_problem_changed = listener.on_problem_changed

    def event(self, event: WatchEvent) -> None:
        self._heard += 1
        if self._heard % self._every == 0:
            self.dropped += 1
        else:
            self._listener.event(event)


class DeafLearner:
    """Passes on what the leader tells, but loses every ``every``-th transaction."""

    def __init__(self, tell: Callable[[Sequence[StreamItem]], None], every: int) -> None:
        self.dropped = 0
        self._tell, self._every, self._heard = tell, every, 0

    def __call__(self, heard: Sequence[StreamItem]) -> None:
        kept = []
        for one in heard:
            self._heard += 1
            if self._heard % self._every:
                kept.append(one)
            else:
                self.dropped += 1
        self._tell(kept)


class Clock:
    """The bridge's clock, which can be set."""

    def __init__(self) -> None:
        self._offsets = cycle((3_600_000.0, -3_600_000.0, 0.0))
        self._offset = 0.0

    def __call__(self) -> Ms:
        return time.time() * 1000 + self._offset

    def set(self) -> None:
        self._offset = next(self._offsets)


class Watched:
    """A bridge whose state the battery can read."""

    def __init__(self, bridge: Bridge, dump: Path, drop: int, self_check: bool) -> None:
        self._mirror, self._tree, self._log = bridge._mirror, bridge._tree, bridge._log
        self._recorder = bridge._recorder
        self._dump, self._checking = dump, asyncio.Event()
        if self_check:
            self._checking.set()
        self._deaf: Deaf | DeafLearner | None = None
        learner = bridge._learner
        if drop and learner is not None:
            learner._on_items = self._deaf = DeafLearner(learner._on_items, drop)
        elif drop:
            assert bridge._session.listener is not None
            bridge._session.listener = self._deaf = Deaf(bridge._session.listener, drop)
        step = self._mirror.run_self_check_step
        self._mirror.run_self_check_step = lambda: step() if self._checking.is_set() else None  # type: ignore[method-assign]
        reading = self._mirror.check_requested

        async def check(paths: set[str]) -> bool:
            # Pages have their znodes read again every few seconds, and this would find lost events.
            return await reading(paths) if self._checking.is_set() else True

        self._mirror.check_requested = check  # type: ignore[method-assign]

    def listen(self) -> None:
        loop = asyncio.get_running_loop()
        loop.add_signal_handler(signal.SIGUSR1, self.dump)
        loop.add_signal_handler(signal.SIGUSR2, self._checking.set)

    def dump(self) -> None:
        gc.collect()
        blocks = sys.getallocatedblocks()
        self_check = self._mirror.self_check
        known = Dump(
            settled=self._mirror.is_settled,
            transactions=self._mirror.status.uses_transaction_stream and self._recorder._is_complete,
            last=self._log.last_id,
            checked=self_check.checked,
            mismatches=self_check.mismatches,
            dropped=self._deaf.dropped if self._deaf is not None else 0,
            descriptors=len(os.listdir("/proc/self/fd")),
            threads=threading.active_count(),
            blocks=blocks,
            znodes={path: list(msgspec.structs.astuple(znode)) for path, znode in self._tree.walk()},
        )
        fresh = self._dump.with_suffix(".new")
        fresh.write_bytes(msgspec.msgpack.encode(known))
        fresh.rename(self._dump)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("hosts", type=connect_string.parse_connect_string)
    parser.add_argument("socket", type=Path)
    parser.add_argument("dump", type=Path)
    parser.add_argument("--drop", type=int, default=0)
    parser.add_argument("--no-self-check", action="store_true")
    parser.add_argument("--history-dir", dest="history", default="")
    given = parser.parse_args()

    async def run() -> None:
        zkbridge.bridge.clock = clock = Clock()
        asyncio.get_running_loop().add_signal_handler(signal.SIGHUP, clock.set)
        bridge = Bridge(
            given.hosts,
            given.socket,
            "battery",
            None,
            kept=HistoryConfig(given.history, 1 << 30),
            learner="plain" if given.history else "",
        )
        bridge._resumes = True  # as in a lab
        if bridge._learner is not None:
            bridge._learner._max_replay_seconds = math.inf  # the same
        Watched(bridge, given.dump, given.drop, not given.no_self_check).listen()
        await bridge.run()

    asyncio.run(run())


if __name__ == "__main__":
    main()
