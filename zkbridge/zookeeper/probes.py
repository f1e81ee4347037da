"""Asks all servers of the ensemble for their state, at the same time and with a deadline."""

from __future__ import annotations

import asyncio
import ipaddress
import socket
import time
from collections.abc import Awaitable, Callable
from typing import Protocol

import msgspec

from zkbridge.model.observations import ClientConnection, Member, Probe
from zkbridge.protocol.base import Ms
from zkbridge.zookeeper.admin_server import AdminServerClient, AdminServerError, ConnectionInfo
from zkbridge.zookeeper.cons import ConsCache
from zkbridge.zookeeper.four_letter_words import FourLetterWordError
from zkbridge.zookeeper.srvr import Srvr, ask
from zkbridge.zookeeper.tls import TlsContext

PERIOD = 1.0
"""Seconds between the starts of two rounds, if everything is well."""

HASTE = 0.5
"""The same if something is wrong: a session is silent, or the bridge has no live connection."""

DEADLINE = 1.0

GRACE = 0.25
"""Seconds after which the answers so far are passed on, if some servers have not answered."""

RESET_WAIT_SECONDS = 0.05

LATE = 1_500.0
"""ms after a third of its timeout from which a client counts as silent."""

_MUTE = "srvr is not allowed: add it to 4lw.commands.whitelist"
_UNASKED = "the AdminServer port is not configured (admin_port in Zooscope's cluster settings)"
_UNTOLD = (
    "Sessions without ephemeral znodes are missing, and expiry times are unknown: {}. Set admin.enableServer=true "
    "and make admin.serverPort reachable from Zooscope. To list only the missing sessions, add cons to "
    "4lw.commands.whitelist."
)
_COUNTDOWNS = (
    "Exact expiry times are unavailable: {}. Set admin.enableServer=true and make admin.serverPort reachable from "
    "Zooscope."
)

_FULL = "it has reached its connection limit (maxClientCnxns in zoo.cfg)"
_RESETS = "it resets connections, as a server at its maxClientCnxns limit or a load balancer without backends does"
_CLOSES = "it closes connections without a response, as a proxy does when the server behind it is down"
_NOWHERE = "its client address is unknown: add its direct address to the connect string"
_UNCONFIRMED = "the server at {} could not be identified as this one"

# See `zkbridge.zookeeper.discovery.Discovery.confirm`.
Confirm = Callable[[Member, Srvr | None], Awaitable[Member | None]]


class Own(Protocol):
    """The bridge's own session. ``epoch`` is new for each connection, and ``zxid`` is the highest one on this
    connection."""

    @property
    def epoch(self) -> int: ...
    @property
    def zxid(self) -> int: ...
    async def is_responsive_at(self, host: str, port: int, timeout_seconds: float) -> bool: ...


class ServerProbes:
    """``members`` gives the servers to ask. ``hurry`` says whether to use the faster rate. ``own`` gives a session. Its
    server counts as up while it answers there. ``confirm`` checks which server a reply came from."""

    def __init__(
        self,
        members: Callable[[], tuple[Member, ...]],
        clock: Callable[[], Ms],
        *,
        hurry: Callable[[], bool] = lambda: False,
        tls: TlsContext | None = None,
        own: Own | None = None,
        confirm: Confirm | None = None,
    ) -> None:
        self._members, self._clock, self._hurry = members, clock, hurry
        self._tls, self._own = tls, own
        self._confirm = confirm
        self._admin = AdminServerClient(DEADLINE)
        self._cons = ConsCache(DEADLINE, tls)
        self._skews: dict[str, float] = {}
        self._said: dict[str, tuple[int, Srvr]] = {}
        """By member: the epoch of the own session when it was asked last, and what it said."""
        self._uneasy = False
        self._last: tuple[Probe, ...] = ()

    @property
    def answering(self) -> dict[Member, str]:
        """The members that answered the last round, with their modes."""
        return {probe.member: probe.mode for probe in self._last if probe.mode}

    @property
    def leading(self) -> Member | None:
        """The member that led in the last round. A former leader that has not noticed has a lower zxid."""
        leaders = [probe for probe in self._last if probe.mode == "leader"]
        return max(leaders, key=lambda probe: probe.zxid or 0).member if leaders else None

    async def run(self, on_probes: Callable[[tuple[Probe, ...]], None]) -> None:
        """Ask in rounds, until cancelled."""
        try:
            while True:
                begun = time.monotonic()
                on_probes(await self.round(on_probes))
                period = HASTE if self._uneasy or self._hurry() else PERIOD
                await asyncio.sleep(max(0.05, begun + period - time.monotonic()))
        finally:
            await self.close()

    async def round(self, early: Callable[[tuple[Probe, ...]], None] | None = None) -> tuple[Probe, ...]:
        """Ask every member once. This takes little more than two deadlines. If some servers are late, ``early`` gets
        the answers so far, with the last known state of the others."""
        members = self._members()
        before = {probe.member: probe for probe in self._last}
        asked = [asyncio.create_task(self._probe(member)) for member in members]
        try:
            slow = (await asyncio.wait(asked, timeout=GRACE))[1] if asked else set()
            if early is not None and len(slow) in range(1, len(asked)) and before.keys() >= {*members}:
                told = zip(members, asked, strict=True)
                early(tuple(before[member] if task in slow else task.result() for member, task in told))
            probes = self._last = tuple(await asyncio.gather(*asked))
        finally:
            for task in asked:
                task.cancel()
        for gone in (self._skews.keys() | self._said.keys()) - {member.id for member in members}:
            self._skews.pop(gone, None)
            self._said.pop(gone, None)
        self._uneasy = any(not probe.mode or any(map(self._silent, probe.sessions or ())) for probe in probes)
        return probes

    async def close(self) -> None:
        await self._admin.close()

    async def _probe(self, member: Member) -> Probe:
        if member.address_certainty == "nowhere":
            return Probe(member, self._clock(), reason=_NOWHERE)
        epoch = self._own.epoch if self._own is not None else 0
        try:
            told = await ask(member.host, member.port, DEADLINE, tls=self._tls)
        except FourLetterWordError as silence:
            if self._confirm is not None:
                await self._confirm(member, None)
            return await self._elsewhere(member, silence)
        if self._confirm is not None:
            confirmed = await self._confirm(member, told)
            if confirmed is None:
                unplaced = msgspec.structs.replace(member, address_certainty="nowhere")
                return Probe(unplaced, self._clock(), reason=_UNCONFIRMED.format(member.address))
            member = confirmed
        self._said[member.id] = (epoch, told)
        return await self._told(member, told, _MUTE if told.mode == "mute" else "")

    async def _elsewhere(self, member: Member, silence: FourLetterWordError) -> Probe:
        """What is known of a server that left ``srvr`` unanswered: from AdminServer, or because the own session is on
        it."""
        reason = _FULL if silence.was_closed else f"srvr failed: {silence}"
        stats, own = await asyncio.gather(self._stats(member), self._serves_us(member))
        if stats is not None:
            return await self._told(member, stats, reason)
        if own is not None:
            # A server that takes another role closes all connections first (Learner.shutdown and Leader.shutdown).
            epoch, said = self._said.get(member.id, (0, Srvr("mute")))
            said = said if epoch == own.epoch else Srvr("mute")
            return Probe(member, self._clock(), said.mode, reason, said.version, own.zxid)
        self._skews.pop(member.id, None)
        if silence.was_closed:
            return await self._probe_closing(member)
        return Probe(member, self._clock(), reason=str(silence), timed_out=silence.timed_out)

    async def _probe_closing(self, member: Member) -> Probe:
        """Tell a server at its connection limit from a proxy without a backend, by connecting and sending nothing.

        ZooKeeper resets such a connection (NIOServerCnxnFactory.fastCloseSock), while most proxies close it normally.
        After a request, both would reset it.
        """
        writer: asyncio.StreamWriter | None = None
        try:
            async with asyncio.timeout(DEADLINE):
                reader, writer = await asyncio.open_connection(member.host, member.port)
                await reader.read(1)
            # ZooKeeper sends FIN before RST, so the reset shows only as a pending error of the socket.
            await asyncio.sleep(RESET_WAIT_SECONDS)
            if writer.get_extra_info("socket").getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                raise ConnectionResetError
        except ConnectionResetError:
            return Probe(member, self._clock(), reason=_RESETS, at_connection_limit=True)
        except ConnectionRefusedError:
            # A process that is exiting closes one connection and refuses the next.
            return Probe(member, self._clock(), reason="connection refused")
        except OSError:
            pass
        finally:
            if writer is not None:
                writer.transport.abort()
        return Probe(member, self._clock(), reason=_CLOSES)

    async def _stats(self, member: Member) -> Srvr | None:
        if member.admin_port is None or member.address_certainty == "guess":
            return None
        try:
            async with asyncio.timeout(DEADLINE):
                return await self._admin.get_srvr(member.host, member.admin_port)
        except (AdminServerError, TimeoutError):
            return None

    async def _serves_us(self, member: Member) -> Own | None:
        own = self._own
        return own if own is not None and await own.is_responsive_at(member.host, member.port, DEADLINE) else None

    async def _told(self, member: Member, told: Srvr, reason: str) -> Probe:
        """With who is connected: asked after ``srvr``, which counts whoever asks beside it."""
        connections, missing = await self._connections(member) if told.mode != "looking" else (None, "")
        sessions, expiries = None, None
        if connections is not None:
            skew = self._skew(member, connections)
            sessions = tuple(_seen(connection, skew) for connection in connections)
            if not missing and told.mode in ("leader", "standalone") and member.admin_port is not None:
                try:
                    raw = await self._admin.get_expiries(member.host, member.admin_port)
                    expiries = {session: at + skew for session, at in raw.items()}
                except AdminServerError as error:
                    missing = _COUNTDOWNS.format(error)
        return Probe(
            member,
            self._clock(),
            told.mode,
            reason,
            told.version,
            told.zxid,
            told.latency,
            _clients(told, sessions),
            told.outstanding,
            told.znodes,
            sessions,
            expiries,
            missing,
            told.least,
            told.most,
        )

    async def _connections(self, member: Member) -> tuple[list[ConnectionInfo] | None, str]:
        """Client connections, None where they are not told; and what AdminServer did not tell."""
        what = _UNASKED
        if member.admin_port is not None:
            try:
                return await self._admin.get_connections(member.host, member.admin_port), ""
            except AdminServerError as error:
                what = str(error)
        found = await self._cons.get_connections(member)
        if found is not None:
            return found, _COUNTDOWNS.format(what)
        return None, _UNTOLD.format(what)

    def _skew(self, member: Member, connections: list[ConnectionInfo]) -> float:
        """What to add to a moment on the server's own clock to have it on ours.

        A server on this machine shares our monotonic clock. Elsewhere no answer tells the server's time, but none of
        its moments lies in the future: so the smallest sum that any round allowed is the closest.
        """
        if _here(member.host):
            return self._clock() - time.monotonic() * 1000
        newest = max((c.last_response_time for c in connections), default=0.0)
        skew = min(self._skews.get(member.id, float("inf")), self._clock() - newest)
        if newest:
            self._skews[member.id] = skew
        return skew

    def _silent(self, session: ClientConnection) -> bool:
        if session.last_seen is None or not session.timeout_ms:
            return False
        return self._clock() - session.last_seen > session.timeout_ms / 3 + LATE


def _clients(told: Srvr, sessions: tuple[ClientConnection, ...] | None) -> int | None:
    """Connections of clients. Where they are told one by one, those that have a session. What ``srvr`` counts is all
    connections: the one that asked for it among them, which is taken off, and others that ask."""
    if sessions is not None:
        return len(sessions)
    return max(0, told.connections - 1) if told.connections is not None else None


def _seen(connection: ConnectionInfo, skew: float) -> ClientConnection:
    heard = connection.last_response_time + skew if connection.last_response_time else None
    client = (connection.remote_socket_address or "").lstrip("/")[:100]
    return ClientConnection(
        connection.session_id or 0, client, connection.session_timeout, heard, connection.packets_received
    )


def _here(host: str) -> bool:
    if host == "localhost":
        return True
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False
