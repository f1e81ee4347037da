"""Asks all servers who watches what, with AdminServer or the four-letter word ``wchp``.

A server must look at all of its watches to answer. So only the servers of a lab are asked in a loop. There is one
question at a time, and its answer is also used for people who ask soon afterwards.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable

import msgspec

from zkbridge.model.observations import Member
from zkbridge.protocol.base import Ms
from zkbridge.zookeeper import client_lists
from zkbridge.zookeeper.admin_server import AdminServerClient, AdminServerError
from zkbridge.zookeeper.client_lists import ListingError
from zkbridge.zookeeper.tls import TlsContext

DEADLINE = 3.0
"""Seconds for each of the two answers of a server."""

REST = 3_000.0
"""ms for which an answer is used again."""

MOST_WATCHES = 100_000
"""If a server has more watches, it is not asked for the list, which would slow down its clients."""

_ADMIN = "Listing watches requires AdminServer (admin.enableServer=true and a reachable admin_port)"
_WORDS = "wchs and wchp in 4lw.commands.whitelist"


class ServerWatches(msgspec.Struct, frozen=True):
    """The list of one server: the sessions that watch each znode, by full path. If it is None, ``problem`` says why."""

    member: Member
    watchers: dict[str, list[int]] | None = None
    how: str = ""
    problem: str = ""


class Round(msgspec.Struct, frozen=True):
    """``took`` is in ms. ``zxid`` was the highest known one before the servers were asked."""

    at: Ms
    took: float
    told: tuple[ServerWatches, ...]
    zxid: int = 0


class Summary(msgspec.Struct, frozen=True):
    num_total_watches: int = 0


class ByPath(msgspec.Struct, frozen=True):
    path_to_session_ids: dict[str, list[int]] = {}


class WatchReader:
    """``members`` gives the servers to ask, and ``zxid`` the highest known zxid. ``tell`` gets each answer."""

    def __init__(
        self,
        members: Callable[[], tuple[Member, ...]],
        clock: Callable[[], Ms],
        tls: TlsContext | None = None,
        zxid: Callable[[], int] = lambda: 0,
        tell: Callable[[Round], None] = lambda told: None,
    ) -> None:
        self._members, self._clock, self._tls, self._zxid, self._tell = members, clock, tls, zxid, tell
        self._latest: Round | None = None
        self._asking: asyncio.Task[Round] | None = None

    async def ask(self, rest: Ms = REST) -> Round:
        """The last answer if it is not older than ``rest``, the answer to the question that is already running, or a
        new one."""
        latest = self._latest
        if latest is not None and 0 <= self._clock() - latest.at < rest:
            return latest
        if self._asking is None or self._asking.done():
            self._asking = asyncio.create_task(self._round())
        return await asyncio.shield(self._asking)

    async def _round(self) -> Round:
        at, zxid, began = self._clock(), self._zxid(), time.monotonic()
        admin = AdminServerClient(DEADLINE)
        try:
            told = await asyncio.gather(*(self._member(admin, member) for member in self._members()))
        finally:
            await admin.close()
        self._latest = Round(at, round((time.monotonic() - began) * 1000, 1), tuple(told), zxid)
        self._tell(self._latest)
        return self._latest

    async def _member(self, admin: AdminServerClient, member: Member) -> ServerWatches:
        problems = []
        if member.admin_port is not None:
            try:
                return ServerWatches(member, await self._by_admin(admin, member.host, member.admin_port), "AdminServer")
            except AdminServerError as error:
                problems.append(str(error))
        try:
            return ServerWatches(member, await self._by_word(member), "wchp")
        except ListingError as error:
            problems.append(str(error))
        return ServerWatches(member, problem=f"{'; '.join(problems)}. {_ADMIN}, or {_WORDS}.")

    async def _by_admin(self, admin: AdminServerClient, host: str, port: int) -> dict[str, list[int]]:
        summary: Summary = await admin.run_command(host, port, "watch_summary", Summary)
        if summary.num_total_watches > MOST_WATCHES:
            raise AdminServerError(_too_many(summary.num_total_watches))
        told: ByPath = await admin.run_command(host, port, "watches_by_path", ByPath)
        return told.path_to_session_ids

    async def _by_word(self, member: Member) -> dict[str, list[int]]:
        summary = await client_lists.fetch_listing(member.host, member.port, "wchs", DEADLINE, self._tls)
        count = summary.rpartition("Total watches:")[2].strip()
        if count.isascii() and count.isdigit() and int(count[:12]) > MOST_WATCHES:
            raise ListingError(_too_many(int(count[:12])))
        if count == "0":
            return {}
        return client_lists.parse_wchp(
            await client_lists.fetch_listing(member.host, member.port, "wchp", DEADLINE, self._tls)
        )


def _too_many(count: int) -> str:
    return f"the server has {count:,} watches, and listing more than {MOST_WATCHES:,} would slow down its clients"
