"""Guides people through a restart of all servers, one after the other. In a lab it restarts them itself."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from zkbridge.ensemble.rolling_restart import RestartPlan
from zkbridge.protocol.base import Message, Ms, Refused
from zkbridge.protocol.ensemble import Ensemble, RestartServers, RollingRestart
from zkbridge.protocol.frames import Call, Result
from zkbridge.znodes.commands import Handler, read_params

PAUSE = 0.25
"""Seconds between two looks whether a server of the lab can be restarted."""

AWAY = 30.0
"""Seconds after which the lab starts a server itself, because this process may have ended meanwhile."""


class RestartCommands:
    """``answer`` carries out a call as if a person had made it."""

    def __init__(
        self,
        plan: RestartPlan,
        ensemble: Callable[[], Ensemble],
        answer: Callable[[Call], Awaitable[Result]],
        clock: Callable[[], Ms],
    ) -> None:
        self._plan, self._ensemble, self._answer, self._clock = plan, ensemble, answer, clock
        self.calls: dict[str, Handler] = {"ensemble.restart": self.restart}

    async def restart(self, params: dict[str, Any]) -> Message:
        asked, ensemble, now = read_params(params, RestartServers), self._ensemble(), self._clock()
        if asked.action == "start":
            self._plan.begin(ensemble, asked.by, now, force=asked.force)
        elif asked.action == "skip":
            self._plan.leave_out(asked.id, ensemble, now)
        else:
            self._plan.end(now)
        assert self._plan.value is not None
        return self._plan.value

    async def run(self) -> None:
        """Restart the servers of the lab whenever a restart is under way."""
        stopped = ""
        while True:
            await asyncio.sleep(PAUSE)
            known = self._plan.value
            if known is None:
                continue
            try:
                # Nobody would know of its restart if it came back before it was missed.
                if stopped and (known.ended_at is not None or known.servers[stopped].state != "pending"):
                    ident, stopped = stopped, ""
                    await self._do("server.start", ident, known)
                elif not stopped and known.ended_at is None and known.safe:
                    await self._do("server.stop", known.next, known)
                    stopped = known.next
            except Refused as refused:
                if self._plan.under_way:
                    self._plan.end(self._clock(), refused.problem.message)

    async def _do(self, method: str, ident: str, known: RollingRestart) -> None:
        """Raise `Refused`."""
        how = {"force": known.forced, "seconds": AWAY} if method == "server.stop" else {}
        problem = (await self._answer(Call(0, method, {"id": ident, **how}, known.user))).problem
        if problem is not None:
            raise Refused(problem.code, problem.message, problem.hint)
