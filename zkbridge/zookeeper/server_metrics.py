"""Asks servers for more than ``srvr``: ``mntr`` or AdminServer's ``monitor``, and the last snapshot.

This happens rarely, and for each server by itself, so that none waits for another.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable

import msgspec

from zkbridge.model.observations import Member, ServerMetricsReport
from zkbridge.protocol.base import Ms
from zkbridge.protocol.ensemble import MissingMetrics
from zkbridge.zookeeper import mntr
from zkbridge.zookeeper.admin_server import AdminServerClient, AdminServerError
from zkbridge.zookeeper.four_letter_words import (
    FourLetterWordError,
    format_not_whitelisted,
    rejection_reason,
    send_word,
)
from zkbridge.zookeeper.tls import TlsContext

PERIOD = 5.0
"""Seconds between the starts of two rounds."""

SOONEST = 2.0
"""The same after a server got another role."""

DEADLINE = 2.0
"""Seconds for each question. At most two follow each other, so a server takes at most twice as long."""

AGAIN = 60.0
"""Seconds until a refused question is asked again, because the server logs each refusal."""

MAX_ANSWER = 512 * 1024

_LOOK = 0.25
_SERVES = frozenset({"leader", "follower", "observer", "standalone", "read-only", "mute"})

_WHITELIST = "mntr in 4lw.commands.whitelist in zoo.cfg"
_ADMIN = "admin.enableServer=true and a reachable admin.serverPort={} in zoo.cfg"
_PORT = "admin_port in Zooscope's cluster settings (ZooKeeper's default is 8080)"

Serving = Callable[[], dict[Member, str]]


class _NotServing(Exception):
    """It lost its leader meanwhile."""


class MetricsReader:
    """``serving`` gives the members that answer ``srvr``, with their modes. Nobody else is asked."""

    def __init__(
        self,
        serving: Serving,
        clock: Callable[[], Ms],
        *,
        monotonic: Callable[[], float] = time.monotonic,
        tls: TlsContext | None = None,
        deadline: float = DEADLINE,
    ) -> None:
        self._serving, self._clock, self._monotonic, self._tls = serving, clock, monotonic, tls
        self._deadline = deadline
        self._admin = AdminServerClient(deadline)
        self._refused: dict[str, tuple[float, MissingMetrics]] = {}

    async def run(self, on_details: Callable[[ServerMetricsReport], None]) -> None:
        """Ask in rounds, until cancelled."""
        try:
            while True:
                begun, asked = self._monotonic(), self._modes()
                await self.round(on_details)
                while (since := self._monotonic() - begun) < PERIOD:
                    if since >= SOONEST and self._modes() != asked:
                        break
                    await asyncio.sleep(_LOOK)
        finally:
            await self.close()

    async def round(self, on_details: Callable[[ServerMetricsReport], None]) -> None:
        """Ask every server that serves, once. Each answer is passed on at once."""
        members = [member for member, mode in self._serving().items() if mode in _SERVES]
        for gone in self._refused.keys() - {member.id for member in members}:
            # It may come back with another configuration.
            del self._refused[gone]

        async def ask(member: Member) -> None:
            found = await self.inspect(member)
            if found is not None:
                on_details(found)

        await asyncio.gather(*map(ask, members))

    async def close(self) -> None:
        await self._admin.close()

    def _modes(self) -> dict[str, str]:
        return {member.id: mode for member, mode in self._serving().items()}

    async def inspect(self, member: Member) -> ServerMetricsReport | None:
        """The report of one server; None if it no longer serves."""
        try:
            found, (snapshot, lack) = await asyncio.gather(self._monitored(member), self._snapshot(member))
        except _NotServing:
            return None
        lacks = dict.fromkeys((*found.missing_metrics, *([lack] if lack is not None else ())))
        zxid, at = snapshot if snapshot is not None else (None, None)
        return msgspec.structs.replace(found, snapshot_zxid=zxid, snapshot_at=at, missing_metrics=tuple(lacks))

    async def _monitored(self, member: Member) -> ServerMetricsReport:
        """By ``mntr``, or else by AdminServer."""
        try:
            told, at = await self._mntr(member)
            return mntr.details(member.id, at, "mntr", told)
        except AdminServerError as told:
            lack = MissingMetrics("mntr", str(told), _WHITELIST if "whitelist" in str(told) else "")
        if member.admin_port is not None:
            try:
                begun = self._clock()
                answer = await self._admin.get_metrics(member.host, member.admin_port)
                return mntr.details(member.id, self._between(begun), "AdminServer", answer)
            except AdminServerError:
                pass  # Its last snapshot is asked for too, and says why.
        return ServerMetricsReport(member.id, self._clock(), missing_metrics=(lack,))

    def _between(self, begun: Ms) -> Ms:
        """When a server reckoned what it says, as near as can be told: halfway from the question to its answer."""
        return (begun + self._clock()) / 2

    async def _mntr(self, member: Member) -> tuple[dict[str, str], Ms]:
        begun = self._clock()
        if member.id in self._refused:
            at, lack = self._refused[member.id]
            if self._monotonic() - at < AGAIN:
                raise AdminServerError(lack.reason)
        try:
            answer = await send_word(member.host, member.port, b"mntr", self._deadline, MAX_ANSWER, tls=self._tls)
            refused = rejection_reason(answer)
            if refused == "not serving":
                raise _NotServing
            if refused:
                why = format_not_whitelisted("mntr")
                self._refused[member.id] = (self._monotonic(), MissingMetrics("mntr", why))
                raise AdminServerError(why)
            return mntr.of_mntr(answer), self._between(begun)
        except FourLetterWordError as error:
            raise AdminServerError(f"mntr: {error}") from None
        except mntr.BadAnswer as odd:
            kind = "the response is a web page" if answer.lstrip()[:1] == b"<" else f"invalid response ({odd})"
            raise AdminServerError(f"mntr: {kind}") from None

    async def _snapshot(self, member: Member) -> tuple[tuple[int, Ms] | None, MissingMetrics | None]:
        if member.admin_port is None:
            return None, MissingMetrics("AdminServer", "the AdminServer port is not configured", _PORT)
        try:
            return await self._admin.get_last_snapshot(member.host, member.admin_port), None
        except AdminServerError as told:
            return None, MissingMetrics("AdminServer", str(told), _ADMIN.format(member.admin_port))
