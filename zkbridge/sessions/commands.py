"""The calls ``session.preview``, ``session.expire`` and ``session.verdict``.

A session is ended once, on one server. Another server is tried only if it is certain that the first one has not ended
it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from zkbridge.mirror.tree import TreeReader
from zkbridge.model.hidden import NOTHING, Hidden
from zkbridge.model.observations import Member, hexadecimal, signed, spell_address
from zkbridge.model.process_log import Record
from zkbridge.model.transaction_size import MAX_CLOSE_SESSION_BYTES, close_session_bytes
from zkbridge.protocol import prefixes
from zkbridge.protocol.base import Message, Refused
from zkbridge.protocol.editing import Verdict
from zkbridge.protocol.sessions import Expire, ExpiredSession, ExpiryPreview, Lost, Preview, Session
from zkbridge.sessions.registry import OWN_SESSION, SessionTopics, since, too_large_to_close
from zkbridge.znodes.commands import Params, read_params
from zkbridge.znodes.subtree_reader import CatchUp
from zkbridge.zookeeper.auth import Identity
from zkbridge.zookeeper.close_session import Closed, Gone, NotEnded, Unsure, end
from zkbridge.zookeeper.command_client import PREPARE, CommandClient
from zkbridge.zookeeper.session import ZooKeeperError
from zkbridge.zookeeper.tls import TlsContext

SETTLED = 10_000.0
"""ms after which a close that was sent can no longer take effect."""

LOOKS = 20
"""How often to check, every 0.1 s, whether a session is gone when its end was not confirmed."""

MOST_SERVERS = 3
"""Servers that are tried for one session."""


class Expiring:
    """``note`` records what is about to be done. If it raises, nothing is done. If something is ``hidden``, no session
    is ended, because it might own hidden znodes."""

    def __init__(
        self,
        asker: CommandClient,
        shown: SessionTopics,
        tree: TreeReader,
        note: Callable[[Record], None],
        catch_up: CatchUp,
        members: Callable[[], tuple[Member, ...]],
        *,
        hidden: Hidden = NOTHING,
        tls: TlsContext | None = None,
        identity: Identity | None = None,
    ) -> None:
        self._asker, self._shown, self._tree, self._note, self._hidden = asker, shown, tree, note, hidden
        self._catch_up, self._members, self._tls, self._identity = catch_up, members, tls, identity
        self._under_way: set[int] = set()
        self.calls: dict[str, Callable[[Params], Awaitable[Message]]] = {
            "session.preview": self.preview,
            "session.expire": self.expire,
            "session.verdict": self.verdict,
        }

    async def preview(self, params: Params) -> ExpiryPreview:
        return self._shown.parting(hexadecimal(session_of(read_params(params, Preview).id)))

    async def expire(self, params: Params) -> ExpiredSession:
        wanted = read_params(params, Expire)
        session = session_of(wanted.id)
        if self._hidden.hidden:
            raise Refused(
                "not-permitted",
                "The session was not expired because it may own znodes that are hidden on this cluster.",
                "Expire it from a cluster entry that hides no znodes. See docs/operations/clusters.md.",
            )
        self._asker.need_live()
        await self._caught_up("so the session was not expired")  # what it has just made counts too
        parting = self._shown.parting(hexadecimal(session))
        self._check(wanted, session, parting)
        owned = len(self._tree.owners.get(session, ()))
        self._under_way.add(session)
        try:
            # Attaching disconnects the client, so reject what is already known to be too large before that.
            await self._check_close_size(parting.close_bytes, is_lower_bound=parting.close_bytes_is_lower_bound)
            known = parting.session or Session(wanted.id)
            closed = await self._end(session, known.server, known.timeout, wanted.by)
        finally:
            self._under_way.discard(session)
        return ExpiredSession(hexadecimal(session), closed.server, closed.took, owned, known.name)

    async def verdict(self, params: Params) -> Verdict:
        """Whether a session is gone whose end was not confirmed."""
        asked = read_params(params, Lost)
        session = session_of(asked.id)
        self._asker.need_live()
        await self._caught_up("so the result is not known yet")
        there, tells, settled = self._is_there(session), self._shown.tells, self._asker.clock() - asked.at >= SETTLED
        if not there and (asked.owned or tells == "all"):
            return Verdict(
                "applied", "The session no longer exists. Either this request expired it, or it ended independently."
            )
        if not settled:
            raise Refused(
                "invalid-state",
                "The session may still exist, and the request may still take effect.",
                "Try again in a few seconds.",
            )
        if there:
            return Verdict("not-applied", "The session still exists.")
        if tells == "connected":
            return Verdict("applied", "The session is no longer connected to any server.")
        return Verdict(
            "undetermined",
            "Zooscope cannot determine whether the session exists: the servers do not list sessions, and it owned no "
            "ephemeral znodes.",
        )

    def _is_there(self, session: int) -> bool:
        return self._shown.parting(hexadecimal(session)).exists or session in self._tree.owners

    async def _goes(self, session: int, owned: bool) -> bool:
        """Whether it is seen to be gone soon. A server may close the connection before its acknowledgement is sent."""
        if not owned and self._shown.tells != "all":
            return False
        for _ in range(LOOKS):
            if not self._is_there(session):
                return True
            await asyncio.sleep(0.1)
        return False

    async def _caught_up(self, so: str) -> None:
        try:
            async with asyncio.timeout(PREPARE):
                await self._catch_up()
        except (ZooKeeperError, TimeoutError):
            text = f"The ensemble is not responding, {so}."
            raise Refused("invalid-state", text, "Try again in a few seconds.") from None

    def _check(self, wanted: Expire, session: int, parting: ExpiryPreview) -> None:
        refusal = OWN_SESSION if session == self._asker.session.id else parting.refusal
        if refusal is not None:
            raise Refused(refusal.code, refusal.message, refusal.hint)
        if session in self._under_way:
            raise Refused(
                "invalid-state", "Another request is already expiring this session.", "Check whether it still exists."
            )
        owned = self._tree.owners.get(session, ())
        spared = next((path for path in owned if prefixes.at(wanted.spared, path)), "")
        if spared:
            raise Refused(
                "protected",
                f"This session owns {spared}, which is protected and would be deleted with the session.",
                "Use ZooKeeper's own tools.",
            )
        changed = since(wanted.mark, parting.mark) if wanted.mark and parting.exists else ""
        if changed:
            raise Refused(
                "wrong-version", f"{changed}. The session was not expired.", "Review the session and try again."
            )
        if wanted.owned is not None and len(owned) > wanted.owned:
            raise Refused(
                "invalid-state",
                f"The session now owns {len(owned):,} ephemeral znodes, up from {wanted.owned:,} in the preview. It "
                "was not expired.",
                "Review the session and try again.",
            )

    async def _check_close_size(self, size_bytes: int, *, is_lower_bound: bool = False) -> None:
        problem = too_large_to_close(size_bytes, is_lower_bound=is_lower_bound)
        refusal = Refused(problem.code, problem.message, problem.hint)
        if size_bytes > MAX_CLOSE_SESSION_BYTES:
            raise refusal
        try:
            await self._asker.check_size(size_bytes)  # jute.maxbuffer may be below its default.
        except Refused as error:
            raise (refusal if error.problem.code == "too-large" else error) from None

    async def _end(self, session: int, on: str, lasts: int, by: str) -> Closed:
        async def before(ephemeral_paths: list[str]) -> None:
            # Unlike the mirror, the server's list includes unreadable znodes and those outside the chroot.
            await self._check_close_size(close_session_bytes(ephemeral_paths))
            record = Record(
                self._asker.clock(), "lab", "asked", action="session.expire", by=by, session=hexadecimal(session)
            )
            try:
                self._note(record)
            except OSError as error:
                why = f"The session was not expired because the action cannot be recorded: {error.strerror}."
                raise Refused("failed", why) from error

        problems: list[str] = []
        owned = session in self._tree.owners
        began = self._asker.clock()
        is_unknown_somewhere = False
        unchecked_home_servers = self._home_servers(session, on)
        for host, port in dict.fromkeys([*self._servers(session, on), *unchecked_home_servers]):
            if is_unknown_somewhere and (host, port) not in unchecked_home_servers:
                continue
            try:
                return await end(session, host, port, lasts, self._asker.clock, before, self._tls, self._identity)
            except Gone:
                # A global session has ended. A local one (localSessionsEnabled) is known only to its own server.
                is_unknown_somewhere = True
                unchecked_home_servers = [server for server in unchecked_home_servers if server != (host, port)]
            except NotEnded as error:
                problems.append(f"{spell_address(host, port)}: {error}")
            except Unsure as unsure:
                if await self._goes(session, owned):
                    return Closed(spell_address(host, port), round(self._asker.clock() - began, 1))
                raise Refused(
                    "unknown",
                    f"{spell_address(host, port)}: {unsure}. The session may or may not have been expired.",
                    "Check whether it still exists.",
                ) from None
        if is_unknown_somewhere and unchecked_home_servers and self._is_there(session):
            raise Refused(
                "not-live",
                "The session is still listed, but the servers that responded do not know it, so it was not expired. "
                f"It may be a local session on an unreachable server. {'; '.join(problems)}.",
                "Check that Zooscope can reach the client port of the session's server.",
            )
        if is_unknown_somewhere:
            raise Refused(
                "no-such-session",
                "This session has already ended.",
                "Its client may have opened a new session. Check the session list.",
            )
        raise Refused(
            "not-live",
            f"No server accepted the request, so the session was not expired. {'; '.join(problems)}.",
            "Try again in a few seconds.",
        )

    def _home_servers(self, session: int, server_id: str) -> list[tuple[str, int]]:
        """Return the server that would hold ``session`` if it is local, or all servers if it is not known."""
        server_id = server_id or str(session >> 56 & 0xFF)
        home = [(member.host, member.port) for member in self._members() if member.id == server_id]
        return home or list(self._asker.session.hosts.servers)

    def _servers(self, session: int, on: str) -> list[tuple[str, int]]:
        """Where the bridge is first, for that one serves; last the one that the client is on, ``on`` (an id).

        There its own connection would be closed for ours, and it might come back, and have ours closed, before the end
        is acknowledged.
        """
        on = on or str(session >> 56 & 0xFF)  # the one that made it
        avoided = {member.address for member in self._members() if member.id == on}
        bridge = self._asker.session

        def rank(server: tuple[str, int]) -> tuple[bool, bool]:
            return spell_address(*server) in avoided, spell_address(*server) != bridge.server

        return sorted(bridge.hosts.servers, key=rank)[:MOST_SERVERS]


def session_of(ident: str) -> int:
    """ZooKeeper's signed number; raise `Refused` for what is no id."""
    session = signed(ident)
    if not session:
        raise Refused(
            "bad-request", f"{ident[:40]!r} is not a valid session ID.", "A session ID looks like 0x100a2b3c4d50001."
        )
    return session
