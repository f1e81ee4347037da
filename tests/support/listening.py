"""A learner of an ensemble, as the bridge has one, and what it heard."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Sequence

from tests.support.ensemble import RunningEnsemble, wait_for
from zkbridge.lab.links import HOST
from zkbridge.model.transactions import Transaction, TransactionGap
from zkbridge.protocol.base import Problem
from zkbridge.zookeeper.learner import LeaderAddress, Learner, LearnerError
from zkbridge.zookeeper.tls import TlsContext


class Listening:
    """A learner of an ensemble, and what it heard. ``tell`` gets it too."""

    def __init__(
        self,
        ensemble: RunningEnsemble,
        *,
        replays: float = float("inf"),
        tls: TlsContext | None = None,
        tell: Callable[[Sequence[Transaction | TransactionGap]], None] = lambda heard: None,
    ) -> None:
        self.heard: list[Transaction | TransactionGap] = []
        self.problems: list[Problem | None] = []
        self._ensemble = ensemble
        self._leader = ""
        self.tell = tell
        self.learner = Learner(
            self._where, self._hear, self.may_read, on_problem=self.problems.append, tls=tls, max_replay_seconds=replays
        )

    @property
    def transactions(self) -> list[Transaction]:
        return [one for one in self.heard if isinstance(one, Transaction)]

    @property
    def missed(self) -> list[TransactionGap]:
        return [one for one in self.heard if isinstance(one, TransactionGap)]

    @contextlib.asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        tasks = [asyncio.create_task(self.learner.run()), asyncio.create_task(self._look())]
        try:
            yield
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    async def hears(self, path: str) -> None:
        """Wait until it has heard that this znode was created."""
        await until(f"{path} is heard", lambda: any(w.path == path for t in self.transactions[-50:] for w in t.writes))

    def _hear(self, heard: Sequence[Transaction | TransactionGap]) -> None:
        self.heard.extend(heard)
        self.tell(heard)

    def _where(self) -> LeaderAddress:
        if not self._leader:
            raise LearnerError("no-leader", "Nobody leads.")
        return LeaderAddress(HOST, self._ensemble.plan.ports[int(self._leader) - 1].quorum)

    async def _look(self) -> None:
        while True:
            self._leader = await asyncio.to_thread(self._ensemble.leader)
            await asyncio.sleep(0.1)

    @staticmethod
    def may_read(acl: Sequence[object]) -> bool:
        return any(getattr(ace, "scheme", "") == "world" for ace in acl)


async def until(what: str, question: Callable[[], object]) -> None:
    await asyncio.to_thread(wait_for, what, question, 40.0)
