"""Expire another client's session: the commands ``session.preview`` and ``session.expire``.

The request moves on to another server only if it is certain that the previous server did not close the session.
A server that does not acknowledge the close is asked once more. That is safe, because a session ID is never reused.
"""

import asyncio
import time
from collections.abc import Callable

from zkbridge.features.sessions.topics import (
    HIDDEN_PATHS_ERROR,
    OWN_SESSION_ERROR,
    SessionTopics,
    describe_fingerprint_change,
    find_protected_error,
    too_large_to_close,
)
from zkbridge.features.znodes.subtree_reader import CatchUp
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.model.observations import Member, format_address, format_hex, parse_hex
from zkbridge.model.transaction_size import close_session_bytes
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, Ms
from zkbridge.protocol.sessions import (
    ExpiredSession,
    ExpireSession,
    ExpiryPreview,
    PreviewExpiry,
    Session,
)
from zkbridge.runtime.dispatcher import Dispatcher
from zkbridge.runtime.signals import Signal
from zkbridge.zookeeper.auth import ClusterCredentials
from zkbridge.zookeeper.close_session import (
    CloseResult,
    CloseUnconfirmedError,
    NoSuchSessionError,
    SessionNotClosedError,
    close_other_session,
)
from zkbridge.zookeeper.command_client import READ_TIMEOUT_SECONDS, CommandClient
from zkbridge.zookeeper.session import ZooKeeperError
from zkbridge.zookeeper.tls import TlsContext

MAX_SERVERS_TRIED = 3

# If a server does not acknowledge a close, the bridge polls to see whether the session has disappeared.
MAX_EXPIRY_POLLS = 20
EXPIRY_POLL_INTERVAL_SECONDS = 0.1


class SessionExpiryCommands:
    """Expire the sessions of other clients.

    Args:
        report_request: Called just before a session is closed. If it raises an exception, the session is not closed.
        hidden: If this filter hides any znodes, no session can be expired, because the session might own hidden znodes.

    Attributes:
        expired: Sent with each session that has been closed.
    """

    def __init__(
        self,
        client: CommandClient,
        registry: SessionTopics,
        tree: TreeReader,
        report_request: Callable[[int, str, Ms], None],
        catch_up: CatchUp,
        members: Callable[[], tuple[Member, ...]],
        *,
        hidden: PathFilter = NO_FILTER,
        tls: TlsContext | None = None,
        identity: ClusterCredentials | None = None,
    ) -> None:
        self.expired: Signal[[int]] = Signal()
        self._client = client
        self._registry = registry
        self._tree = tree
        self._report_request = report_request
        self._hidden = hidden
        self._catch_up = catch_up
        self._members = members
        self._tls = tls
        self._identity = identity
        self._expiring: set[int] = set()

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.SESSION_PREVIEW, self.preview)
        dispatcher.register(calls.SESSION_EXPIRE, self.expire)

    async def preview(self, request: PreviewExpiry) -> ExpiryPreview:
        return self._registry.expiry_preview(format_hex(parse_session_id(request.id)))

    async def expire(self, request: ExpireSession) -> ExpiredSession:
        """Expire another client's session.

        Raises:
            CommandError: The session may own hidden znodes, or could not be expired.
        """
        session = parse_session_id(request.id)
        if self._hidden.hidden:
            raise CommandError(HIDDEN_PATHS_ERROR.code, HIDDEN_PATHS_ERROR.message, HIDDEN_PATHS_ERROR.hint)
        self._client.require_connection()
        # Catch up first, so that the checks include ephemeral znodes that the session has just created.
        await self._sync_mirror()
        preview = self._registry.expiry_preview(format_hex(session))
        self._validate_expiry(request, session, preview)
        ephemeral_count = len(self._tree.owners.get(session, ()))
        self._expiring.add(session)
        try:
            # Closing a session requires attaching to it, which disconnects its client. To avoid a needless disconnect,
            # first check that the estimated size of the closeSession transaction is within the limit.
            await self._check_close_size(preview.close_bytes, is_lower_bound=preview.close_bytes_is_lower_bound)
            details = preview.session or Session(request.id)
            closed = await self._close_session(session, details.server, details.timeout_ms, request.actor)
        finally:
            self._expiring.discard(session)
        self.expired.send(session)
        return ExpiredSession(format_hex(session), closed.server, closed.duration_ms, ephemeral_count, details.name)

    def _exists(self, session: int) -> bool:
        return self._registry.expiry_preview(format_hex(session)).exists or session in self._tree.owners

    async def _wait_until_gone(self, session: int, had_ephemerals: bool) -> bool:
        """Wait briefly for the session to disappear, and return whether it did.

        This is needed because a server may close the session but disconnect before acknowledging the request.
        """
        if not had_ephemerals and self._registry.coverage != "all":
            return False
        for _ in range(MAX_EXPIRY_POLLS):
            if not self._exists(session):
                return True
            await asyncio.sleep(EXPIRY_POLL_INTERVAL_SECONDS)
        return False

    async def _sync_mirror(self) -> None:
        try:
            async with self._client.session.deadline(READ_TIMEOUT_SECONDS):
                await self._catch_up()
        except ZooKeeperError, TimeoutError:
            message = "The ensemble is not responding, so the session was not expired."
            raise CommandError("invalid-state", message, "Try again in a few seconds.") from None

    def _validate_expiry(self, request: ExpireSession, session: int, preview: ExpiryPreview) -> None:
        refusal = OWN_SESSION_ERROR if session == self._client.session.id else preview.refusal
        if refusal is not None:
            raise CommandError(refusal.code, refusal.message, refusal.hint)
        if session in self._expiring:
            raise CommandError(
                "invalid-state", "Another request is already expiring this session.", "Check whether it still exists."
            )
        ephemeral_paths = self._tree.owners.get(session, ())
        # The web process sends its own list of protected paths with the request: /zookeeper, and the protected paths in
        # its configuration. That list applies even if the bridge is configured with different protected paths.
        if error := find_protected_error(ephemeral_paths, request.protected_paths):
            raise CommandError(error.code, error.message, error.hint)
        change_description = (
            describe_fingerprint_change(request.fingerprint, preview.fingerprint)
            if request.fingerprint and preview.exists
            else ""
        )
        if change_description:
            raise CommandError(
                "wrong-version",
                f"{change_description}. The session was not expired.",
                "Review the session and try again.",
            )
        if request.ephemeral_count is not None and len(ephemeral_paths) > request.ephemeral_count:
            raise CommandError(
                "invalid-state",
                f"The session now owns {len(ephemeral_paths):,} ephemeral znodes, up from {request.ephemeral_count:,} "
                "in the preview. It was not expired.",
                "Review the session and try again.",
            )

    async def _check_close_size(self, size_bytes: int, *, is_lower_bound: bool = False) -> None:
        error_info = too_large_to_close(size_bytes, is_lower_bound=is_lower_bound)
        refusal = CommandError(error_info.code, error_info.message, error_info.hint)
        if size_bytes > self._registry.max_close_bytes:
            raise refusal
        try:
            await self._client.check_size(size_bytes)  # jute.maxbuffer may be below its default.
        except CommandError as error:
            raise (refusal if error.info.code == "too-large" else error) from None

    async def _close_on_server(self, session: int, host: str, port: int, timeout_ms: int, user: str) -> CloseResult:
        """Close a session through one server.

        Raises:
            SessionNotClosedError: The session was definitely not closed.
            CommandError: The outcome is unknown, or the close was refused or could not be recorded.
        """
        first_paths: set[str] | None = None

        async def before_close(ephemeral_paths: list[str]) -> None:
            nonlocal first_paths
            if first_paths is None:
                first_paths = set(ephemeral_paths)
            elif not first_paths.issuperset(ephemeral_paths):
                # The client has reconnected and created znodes that nobody has reviewed, and that may be protected.
                raise SessionNotClosedError("the session has new ephemeral znodes")
            # Unlike the mirror, the server's list includes unreadable znodes and those outside the chroot.
            await self._check_close_size(close_session_bytes(ephemeral_paths))
            self._report_request(session, user, self._client.clock())

        async def close() -> CloseResult:
            return await close_other_session(
                session=session,
                host=host,
                port=port,
                timeout_ms=timeout_ms,
                clock=self._client.clock,
                before_close=before_close,
                tls=self._tls,
                credentials=self._identity,
            )

        address = format_address(host, port)
        had_ephemerals = session in self._tree.owners
        started_at = time.monotonic()
        try:
            return await close()
        except CloseUnconfirmedError as error:
            message = f"{address}: {error}. The session may or may not have been expired."
        if not await self._wait_until_gone(session, had_ephemerals):
            # Either the client has reconnected and displaced the request, or the bridge has not seen the session end.
            try:
                await close()
            except NoSuchSessionError:
                pass  # This server knew the session a moment ago, so it has ended even if it was a local one.
            except SessionNotClosedError, CloseUnconfirmedError, CommandError:
                raise CommandError("unknown", message, "Check whether it still exists.") from None
        return CloseResult(address, round((time.monotonic() - started_at) * 1000, 1))

    async def _close_session(self, session: int, server_id: str, timeout_ms: int, user: str) -> CloseResult:
        problems: list[str] = []
        is_unknown_to_a_server = False
        unchecked_home_servers = self._home_servers(session, server_id)
        for host, port in dict.fromkeys([*self._servers_to_try(session, server_id), *unchecked_home_servers]):
            if is_unknown_to_a_server and (host, port) not in unchecked_home_servers:
                continue
            try:
                return await self._close_on_server(session, host, port, timeout_ms, user)
            except NoSuchSessionError:
                # If the session is global, it has ended. If it is local (localSessionsEnabled), it may still exist,
                # because only its home server knows about it.
                is_unknown_to_a_server = True
                unchecked_home_servers = [server for server in unchecked_home_servers if server != (host, port)]
            except SessionNotClosedError as error:
                problems.append(f"{format_address(host, port)}: {error}")
        if is_unknown_to_a_server and unchecked_home_servers:
            raise CommandError(
                "not-live",
                "The session was not expired. It has either ended, or is a local session of a server on which the "
                f"request failed. {'; '.join(problems)}.",
                "Check that Zooscope can reach the client port of the session's server, and try again.",
            )
        if is_unknown_to_a_server:
            raise CommandError(
                "no-such-session",
                "This session has already ended.",
                "Its client may have opened a new session. Check the session list.",
            )
        raise CommandError(
            "not-live",
            f"No server accepted the request, so the session was not expired. {'; '.join(problems)}.",
            "Try again in a few seconds.",
        )

    def _home_servers(self, session: int, server_id: str) -> list[tuple[str, int]]:
        """Return the address of the session's home server, which is the server that its client connected to.

        A local session is known only to its home server. If that server cannot be determined, return all addresses.
        """
        server_id = server_id or _creating_server_id(session)
        home = [(member.host, member.port) for member in self._members() if member.id == server_id]
        return home or list(self._client.session.hosts.servers)

    def _servers_to_try(self, session: int, server_id: str) -> list[tuple[str, int]]:
        """Return the servers through which to close the session, in order of preference.

        The bridge's own server comes first, because it is known to be serving. The client's server comes last.
        On the client's server, attaching to the session closes the client's connection. The client could then reconnect
        and displace our connection before the close is acknowledged.
        """
        server_id = server_id or _creating_server_id(session)
        client_server_addresses = {member.address for member in self._members() if member.id == server_id}
        bridge_session = self._client.session

        def rank(server: tuple[str, int]) -> tuple[bool, bool]:
            address = format_address(*server)
            return address in client_server_addresses, address != bridge_session.server

        return sorted(bridge_session.hosts.servers, key=rank)[:MAX_SERVERS_TRIED]


def _creating_server_id(session: int) -> str:
    """Return the ID of the server that created a session. The server ID is the top byte of the session ID."""
    return str(session >> 56 & 0xFF)


def parse_session_id(hex_id: str) -> int:
    """Parse a hexadecimal session ID into ZooKeeper's signed form. Raise `CommandError` if it is invalid."""
    session = parse_hex(hex_id)
    if not session:
        raise CommandError(
            "bad-request", f"{hex_id[:40]!r} is not a valid session ID.", "A session ID looks like 0x100a2b3c4d50001."
        )
    return session
