"""Send users' requests over the bridge's session. Reads may be retried, but a write is sent at most once.

The timeouts in this module add up to less than the time that the web process waits for a command. The web process
therefore learns whether a write was sent, unless a slow link extends them too far (see `Session.deadline`).
"""

import asyncio
import contextlib
from collections.abc import Callable, Iterable, Sequence
from contextvars import ContextVar
from functools import partial
from typing import Any, NamedTuple, Protocol

from zkbridge.model.observations import format_address
from zkbridge.model.transaction_size import expanded_auth_bytes
from zkbridge.model.znode import QUOTA_ROOT
from zkbridge.protocol import prefixes
from zkbridge.protocol.base import CommandError, Ms
from zkbridge.protocol.status import ACCEPT_HINT, DATA_LOSS_CODES, READABLE_STATES, RELOADING, Status
from zkbridge.zookeeper import job_identity
from zkbridge.zookeeper.acl_cache import AclCache
from zkbridge.zookeeper.bulk_read import BulkRead, BulkReader, ReadBudget, Share
from zkbridge.zookeeper.created_acls import CreatedAcls
from zkbridge.zookeeper.errors import (
    CONNECTION_LOSS,
    OPERATION_TIMEOUT,
    REPLY_TOO_LARGE,
    REQUEST_TIMEOUT,
    UNIMPLEMENTED,
    format_error_code,
)
from zkbridge.zookeeper.limits import accepts_request_size
from zkbridge.zookeeper.requests import (
    DEFAULT_MAX_REQUEST_BYTES,
    REQUEST_HEADER_BYTES,
    CreateRequest,
    DeleteRequest,
    Multi,
    SetAclRequest,
    SetDataRequest,
    WhoAmI,
    ZooKeeperRequest,
)
from zkbridge.zookeeper.session import DEADLINE_ROUND_TRIPS, Session, ZooKeeperError
from zkbridge.zookeeper.tls import TlsContext

READ_TIMEOUT_SECONDS = 2.5
WRITE_TIMEOUT_SECONDS = 4.5
FOLLOW_UP_TIMEOUT_SECONDS = 1.0  # The timeout for reads that determine why a write failed.
SIZE_PROBE_TIMEOUT_SECONDS = 1.5

# Requests up to this size are sent without checking jute.maxbuffer. The bridge already relies on the servers accepting
# this size when it mirrors the tree.
ALWAYS_ACCEPTED_BYTES = 65_536

# The size assumed for an expanded "auth" ACL entry on ZooKeeper 3.6, which does not report identities.
ASSUMED_AUTH_ENTRY_BYTES = 1_024


Address = tuple[str, int]

WRITABLE_STATES = READABLE_STATES - {"read-only", "data-directory"}

# The user on whose behalf the current task runs, or "".
CURRENT_USER = ContextVar("CURRENT_USER", default="")

# After these errors, the write may have been applied already, or may be applied later.
UNKNOWN_OUTCOME_ERRORS = frozenset({CONNECTION_LOSS, OPERATION_TIMEOUT, REQUEST_TIMEOUT})


class Reply:
    """The value of a reply and the zxid in its header. For a write, the zxid identifies the write's transaction."""

    __slots__ = ("value", "zxid")

    def __init__(self, value: Any, zxid: int) -> None:
        self.value = value
        self.zxid = zxid


class UserWrite(NamedTuple):
    """A transaction that Zooscope has made on behalf of a user.

    Attributes:
        changes: The kind of each change, as the history names it, and its path, which includes the chroot. The path of
            a new sequential znode lacks its number.
    """

    user: str
    zxid: int
    changes: Sequence[tuple[str, str]]


class Pacer(Protocol):
    """Limit the rate of reads."""

    async def wait(self, read_count: int) -> None: ...

    def count_bytes(self, size_bytes: int) -> None: ...


class CommandClient:
    """Run reads and writes with timeouts, and translate failures into `CommandError`.

    Args:
        get_status: Returns the connection status that the UI shows.
        servers: Returns the addresses of additional servers that the connect string may not list.
        tls: The TLS settings for connecting to any of the servers.
        on_write: Called after each write on behalf of a user.

    Attributes:
        bulk: Reads many znodes, and raises `CommandError` on failure.
    """

    def __init__(
        self,
        session: Session,
        get_status: Callable[[], Status],
        clock: Callable[[], Ms],
        servers: Callable[[], Iterable[Address]] = tuple,
        tls: TlsContext | None = None,
        on_write: Callable[[UserWrite], None] = lambda write: None,
        *,
        budget: ReadBudget | None = None,
        share: Share = Share.COMMON,
        pacer: Pacer | None = None,
    ) -> None:
        self.session = session
        self.clock = clock
        self._on_write = on_write
        self._get_status = get_status
        self._servers = servers
        self._tls = tls
        # The largest request size that all servers are known to accept. The size must be probed again after a
        # reconnection or a change in the set of servers. `_size_probe_key` detects both: it includes
        # `Session.generation`, which counts the session's connections.
        self._accepted_bytes = ALWAYS_ACCEPTED_BYTES
        self._size_probe_key: tuple[int, frozenset[Address]] = (0, frozenset())
        self._auth_entry_bytes = 0
        self._auth_entry_generation: int | None = None
        self._pacer = pacer
        self.acl_cache = AclCache()
        self.created_acls = CreatedAcls(lambda: session.generation)
        self.bulk: BulkReader = _CommandBulkReader(self, budget or ReadBudget(), share, pacer)

    def paced_by(self, pacer: Pacer, share: Share = Share.COMMON) -> CommandClient:
        """Return a client that waits for ``pacer`` before it reads."""
        return CommandClient(
            session=self.session,
            get_status=self._get_status,
            clock=self.clock,
            servers=self._servers,
            tls=self._tls,
            on_write=self._on_write,
            budget=self.bulk.budget,
            share=share,
            pacer=pacer,
        )

    def with_session(self, session: Session) -> CommandClient:
        """Return a client that reads through ``session``, which must be connected to the same ensemble."""
        return CommandClient(session, self._get_status, self.clock, budget=self.bulk.budget)

    def require_connection(self, *, reading: bool = False) -> None:
        """Raise `CommandError` unless the ensemble accepts writes. If ``reading`` is true, require only reads."""
        status = self._get_status()
        if self.session.connected and status.state in (READABLE_STATES if reading else WRITABLE_STATES):
            return
        server = status.server or "the ensemble"
        cause = f" {status.problem.message}" if status.problem is not None else ""
        outcome = "nothing could be read" if reading else "nothing was done"
        if status.data_directory is not None:
            reason = "is still loading" if reading else "has no servers and cannot be changed"
            raise CommandError("not-live" if reading else "unsupported", f"The data directory {reason}, so {outcome}.")
        if status.state == "no-quorum":
            limitation = "cannot serve reads" if reading else "cannot accept writes"
            raise CommandError(
                "no-quorum",
                f"The ensemble {limitation} now, so {outcome}.{cause}",
                status.problem.hint if status.problem is not None else "",
            )
        if status.state == "read-only":
            text = f"Zooscope is connected to {server}, which has no quorum and is read-only, so nothing was done."
            raise CommandError("read-only", text, "Try again when the ensemble has a quorum.")
        if status.problem is not None and status.problem.code == RELOADING:
            raise CommandError(
                "not-live", f"Zooscope is reloading the tree, so {outcome}.", "Try again when it is live."
            )
        hint = "Try again when Zooscope has reconnected."
        if status.problem is not None and status.problem.code in DATA_LOSS_CODES:  # Waiting would not help.
            hint = ACCEPT_HINT
        raise CommandError("not-live", f"Zooscope is not connected to {server}, so {outcome}.{cause}", hint)

    async def read(
        self, *requests: ZooKeeperRequest, timeout_seconds: float = READ_TIMEOUT_SECONDS
    ) -> list[Reply | ZooKeeperError]:
        """Send a few requests together, and return a reply or an error for each, in order.

        Raises:
            CommandError: If there is no connection, the connection is lost, or the requests time out.
        """
        if self._pacer is not None:
            await self._pacer.wait(len(requests))
        self.require_connection(reading=True)
        by_index: dict[int, Reply | ZooKeeperError] = {}
        try:
            async with self.session.deadline(timeout_seconds):
                await self._send_all(requests, by_index)
        except TimeoutError:
            raise CommandError(
                "not-live",
                f"{self.session.server} did not respond within {timeout_seconds:g} s: nothing was done.",
                "Try again when Zooscope has reconnected.",
            ) from None
        replies = [by_index[index] for index in range(len(requests))]
        if any(isinstance(reply, ZooKeeperError) and reply.code in UNKNOWN_OUTCOME_ERRORS for reply in replies):
            raise explain_failed_read(self.session.server, CONNECTION_LOSS)
        return replies

    async def write(self, request: ZooKeeperRequest) -> Reply:
        """Send a write exactly once.

        Raises:
            ZooKeeperError: If the ensemble rejected the write.
            CommandError: If the write was not sent, or its outcome is unknown.
        """
        (result,) = await self.write_all([request])
        if not isinstance(result, Reply):
            raise result
        return result

    async def write_all(self, requests: Sequence[ZooKeeperRequest]) -> list[Reply | ZooKeeperError | CommandError]:
        """Send independent writes together and in order, and return for each what `write` would return or raise."""
        results: dict[int, Reply | ZooKeeperError | CommandError] = {}
        accepted: dict[int, ZooKeeperRequest] = {}
        for index, request in enumerate(requests):
            try:
                _reject_quota_write(request)
                await self.check_request_size(request)
            except CommandError as error:
                results[index] = error
            else:
                accepted[index] = request
        try:
            self.require_connection()
        except CommandError as error:
            return [results.get(index, error) for index in range(len(requests))]
        server = self.session.server
        replies: dict[int, Reply | ZooKeeperError] = {}
        with contextlib.suppress(TimeoutError):
            async with self.session.deadline(WRITE_TIMEOUT_SECONDS):
                await self._send_all(list(accepted.values()), replies)
        user = CURRENT_USER.get()
        for position, (index, request) in enumerate(accepted.items()):
            reply = replies.get(position)
            if reply is None:
                results[index] = _unknown_outcome_error(f"{server} did not respond within {WRITE_TIMEOUT_SECONDS:g} s")
            elif isinstance(reply, ZooKeeperError) and reply.code in UNKNOWN_OUTCOME_ERRORS:
                results[index] = _unknown_outcome_error(f"The connection to {server} was lost before it responded")
            else:
                results[index] = reply
            if user and isinstance(reply, Reply):
                self._on_write(UserWrite(user, reply.zxid, _list_changes(request, reply)))
        return [results[index] for index in range(len(requests))]

    async def check_request_size(self, request: ZooKeeperRequest) -> None:
        """Raise `CommandError` if the request, or the transaction it expands to, is too large for any server."""
        await self.check_size(
            REQUEST_HEADER_BYTES + len(request.serialize()) + await self._auth_expansion_bytes(request)
        )

    async def _auth_expansion_bytes(self, request: ZooKeeperRequest) -> int:
        """Return how many bytes the server adds when it replaces "auth" ACL entries with the session's identities."""
        acls = (
            operation.acl for operation in _operations(request) if isinstance(operation, CreateRequest | SetAclRequest)
        )
        auth_entries = sum(entry.scheme == "auth" for acl in acls for entry in acl)
        if not auth_entries:
            return 0
        if self._auth_entry_generation != self.session.generation:
            self.require_connection()
            generation = self.session.generation
            (reply,) = await self.read(WhoAmI())
            self._auth_entry_bytes = ASSUMED_AUTH_ENTRY_BYTES
            if isinstance(reply, Reply):
                # Without credentials, only the temporary entry of a job expands.
                self._auth_entry_bytes = expanded_auth_bytes(reply.value) or expanded_auth_bytes(
                    [("digest", job_identity.USER)]
                )
            self._auth_entry_generation = generation
        return auth_entries * self._auth_entry_bytes

    async def check_size(self, length: int) -> None:
        """Raise `CommandError` if ``length`` exceeds ``jute.maxbuffer`` on any server.

        All servers are checked, because each write is replicated to all of them.
        """
        if length <= ALWAYS_ACCEPTED_BYTES:
            return
        servers = frozenset({*self.session.hosts.servers, *self._servers()})
        probe_key = (self.session.generation, servers)
        if self._size_probe_key == probe_key and length <= self._accepted_bytes:
            return
        self.require_connection()
        # Try the default limit first, so that the cached result also covers later, larger requests.
        for size in dict.fromkeys((max(length, DEFAULT_MAX_REQUEST_BYTES), length)):
            timeout_seconds = SIZE_PROBE_TIMEOUT_SECONDS + DEADLINE_ROUND_TRIPS * self.session.round_trip_seconds
            results = await asyncio.gather(
                *(accepts_request_size(*server, size, timeout_seconds, self._tls) for server in servers)
            )
            is_rejected = False in results
            is_confirmed = True in results  # A result is None if the server did not answer.
            if not is_rejected and (is_confirmed or size <= DEFAULT_MAX_REQUEST_BYTES):
                self._size_probe_key = probe_key
                self._accepted_bytes = size
                return
        rejecting_servers = [
            format_address(*server)
            for server, is_accepted in zip(servers, results, strict=True)
            if is_accepted is False
        ]
        raise request_too_large_error(length, rejecting_servers)

    async def _send_all(self, requests: Sequence[ZooKeeperRequest], replies: dict[int, Reply | ZooKeeperError]) -> None:
        """Wait until ``replies`` has a reply for each index. A read that is retried completes after later requests."""
        if not requests:
            return
        finished: asyncio.Future[None] = asyncio.get_running_loop().create_future()

        def on_reply(index: int, value: Any, error: int) -> None:
            if not error and self.session.has_job_identity and isinstance(requests[index], WhoAmI):
                value = job_identity.hide(value)
            replies[index] = ZooKeeperError(error) if error else Reply(value, self.session.zxid)
            if len(replies) == len(requests) and not finished.done():
                finished.set_result(None)

        if self.session.has_job_identity:
            requests = list(map(self.session.job_identity.confine, requests))
        self.session.send_all([(request, partial(on_reply, index)) for index, request in enumerate(requests)])
        await finished


class _CommandBulkReader(BulkReader):
    def __init__(self, client: CommandClient, budget: ReadBudget, share: Share, pacer: Pacer | None) -> None:
        super().__init__(client.session, budget, share)
        self._client = client
        self._pacer = pacer

    async def read(self, read: BulkRead) -> list[Any]:
        if not read.paths:
            return []
        if self._pacer is not None:
            await self._pacer.wait(len(read.paths))
        if not self.session.is_silent:  # A pause must not discard the earlier steps of an operation.
            self._client.require_connection(reading=True)
        try:
            return await super().read(read)
        except ZooKeeperError as error:
            raise explain_failed_read(self.session.server, error.code) from None
        finally:
            if self._pacer is not None:
                self._pacer.count_bytes(read.received_bytes)


def _unknown_outcome_error(cause: str) -> CommandError:
    message = f"{cause}: the change may or may not have happened."
    return CommandError("unknown", message, "Check the current state before you try again.")


def explain_failed_read(server: str, code: int) -> CommandError:
    hint = "Try again when Zooscope has reconnected."
    if code in UNKNOWN_OUTCOME_ERRORS:
        return CommandError("not-live", f"The connection to {server} was lost: nothing was done.", hint)
    if code == UNIMPLEMENTED:
        return CommandError(
            "not-live", f"{server} is older than Zooscope assumed, and has closed the connection.", hint
        )
    message = f"A read from {server} failed with {format_error_code(code)}."
    return CommandError("too-large" if code == REPLY_TOO_LARGE else "failed", message, "Check the server's log.")


def _operations(request: ZooKeeperRequest) -> Sequence[ZooKeeperRequest]:
    return request.ops if isinstance(request, Multi) else (request,)


def _list_changes(request: ZooKeeperRequest, reply: Reply) -> list[tuple[str, str]]:
    """Return `UserWrite.changes`. A multi that has failed has a zxid too, but has changed nothing."""
    if isinstance(request, Multi) and any(reply.value):
        return []
    kinds = {CreateRequest: "created", SetDataRequest: "data", DeleteRequest: "deleted", SetAclRequest: "acl"}
    return [
        (kinds[type(operation)], operation.path)
        for operation in _operations(request)
        if isinstance(operation, CreateRequest | SetDataRequest | DeleteRequest | SetAclRequest)
    ]


def _reject_quota_write(request: ZooKeeperRequest) -> None:
    """Raise `CommandError` if the request writes under `QUOTA_ROOT`.

    Servers parse quota znodes while they apply transactions, and malformed data stops the servers (CVE-2026-100300).
    The web process also protects /zookeeper, but that check is not enough, because it sees paths without the chroot.
    """
    for operation in _operations(request):
        if isinstance(operation, CreateRequest | SetDataRequest) and prefixes.covers(QUOTA_ROOT, operation.path):
            raise CommandError(
                "protected",
                f"Zooscope does not write under {QUOTA_ROOT}, because malformed quota data can stop the servers.",
                "Use setquota and delquota in zkCli.sh.",
            )


def request_too_large_error(length: int, rejecting_servers: Sequence[str]) -> CommandError:
    """Build the error for an oversized request. ``rejecting_servers`` is empty if no server answered."""
    cause = (
        f"{' and '.join(sorted(rejecting_servers))} would reject it"
        if rejecting_servers
        else "no server confirmed that it accepts this size"
    )
    return CommandError(
        "too-large",
        f"The request would be {length:,} bytes, and {cause} (jute.maxbuffer). It was not sent.",
        "Split the data over several znodes, or add a higher -Djute.maxbuffer=BYTES to SERVER_JVMFLAGS (not zoo.cfg) "
        "on every server, and to the JVM options of every Java client.",
    )
