"""Sends requests of people to the ensemble, over the bridge's session. A read may be repeated, but a change is sent
only once.

Each step has a deadline. Together, the deadlines are shorter than a web process waits. So if something goes wrong, it
is always known whether the change had been sent.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Sequence
from contextvars import ContextVar
from functools import partial
from typing import Any

from zkbridge.model.observations import format_address
from zkbridge.model.transaction_size import expanded_auth_bytes
from zkbridge.protocol import prefixes
from zkbridge.protocol.base import CommandError, Ms
from zkbridge.protocol.status import SERVED_STATES, Status
from zkbridge.zookeeper.errors import CONNECTION_LOSS, OPERATION_TIMEOUT, REQUEST_TIMEOUT
from zkbridge.zookeeper.limits import takes
from zkbridge.zookeeper.requests import BEFORE, USUAL_REQUEST, Make, Multi, Sent, WhoAmI, WriteAcl, WriteData
from zkbridge.zookeeper.session import Session, ZooKeeperError
from zkbridge.zookeeper.tls import TlsContext

PREPARE, CHANGE, AFTER = 2.5, 4.5, 1.0
"""Seconds for the reads before a change, for the change, and for the reads that explain why it failed."""

MEASURE = 1.5
"""Seconds in which a server must say whether it accepts a request of a certain length."""

SMALL_REQUEST = 65_536
"""Bytes that every server accepts, because the mirror sends requests of this size."""

ASSUMED_AUTH_ENTRY_BYTES = 1_024
"""The size assumed for an expanded ``auth`` ACL entry on ZooKeeper 3.6, which does not report identities."""

QUOTA_ROOT = "/zookeeper/quota"

Address = tuple[str, int]

TAKES = SERVED_STATES - {"read-only"}
"""States in which the ensemble accepts changes."""

ASKER = ContextVar("ASKER", default="")
"""The person for whom the current task works; '' for nobody."""

UNSURE = frozenset({CONNECTION_LOSS, OPERATION_TIMEOUT, REQUEST_TIMEOUT})
"""Errors after which the change may have happened, or may still happen."""


class Answer:
    """The ``value`` of a reply, and the ``zxid`` in its header. For a change, this is its own transaction."""

    __slots__ = ("value", "zxid")

    def __init__(self, value: Any, zxid: int) -> None:
        self.value, self.zxid = value, zxid


class CommandClient:
    """``standing`` gives the status that pages show. ``servers`` gives the servers that are not in the connect string.
    ``tls`` says how to connect to them. ``changed(who, zxid)`` is told of each change for a person."""

    def __init__(
        self,
        session: Session,
        standing: Callable[[], Status],
        clock: Callable[[], Ms],
        servers: Callable[[], Iterable[Address]] = tuple,
        tls: TlsContext | None = None,
        changed: Callable[[str, int], None] = lambda who, zxid: None,
    ) -> None:
        self.session, self.clock, self._changed = session, clock, changed
        self._standing, self._servers, self._tls = standing, servers, tls
        self._measured: tuple[int, frozenset[Address]] = (0, frozenset())
        self._taken = SMALL_REQUEST
        """Bytes of a request that all servers were found to take, in the epoch and by the servers that were asked."""
        self._auth_entry_bytes = 0
        self._auth_entry_epoch: int | None = None

    def on(self, session: Session) -> CommandClient:
        """A client that reads on another session with the same ensemble."""
        return CommandClient(session, self._standing, self.clock)

    def need_live(self, *, reading: bool = False) -> None:
        """Raise `CommandError` if the ensemble does not accept changes now. With ``reading``, it is enough that it
        answers."""
        status = self._standing()
        if self.session.connected and status.state in (SERVED_STATES if reading else TAKES):
            return
        where = status.server or "the ensemble"
        why = f" {status.problem.message}" if status.problem is not None else ""
        what = "nothing could be read" if reading else "nothing was done"
        if status.state == "no-quorum":
            does = "cannot serve reads" if reading else "cannot accept writes"
            raise CommandError(
                "no-quorum",
                f"The ensemble {does} now, so {what}.{why}",
                status.problem.hint if status.problem is not None else "",
            )
        if status.state == "read-only":
            text = f"Zooscope is connected to {where}, which has no quorum and is read-only, so nothing was done."
            raise CommandError("read-only", text, "Try again when the ensemble has a quorum.")
        raise CommandError(
            "not-live",
            f"Zooscope is not connected to {where}, so {what}.{why}",
            "Try again when Zooscope has reconnected.",
        )

    async def read(self, *requests: Sent, deadline: float = PREPARE) -> list[Answer | ZooKeeperError]:
        """Send all requests at once. The replies are in the same order, and each is an answer or an error. Raise
        `CommandError` if there is no answer."""
        self.need_live(reading=True)
        try:
            async with asyncio.timeout(deadline):
                replies = await self._send_all(requests)
        except TimeoutError:
            raise CommandError(
                "not-live",
                f"{self.session.server} did not respond within {deadline:g} s: nothing was done.",
                "Try again when Zooscope has reconnected.",
            ) from None
        if any(isinstance(reply, ZooKeeperError) and reply.code in UNSURE for reply in replies):
            raise CommandError(
                "not-live",
                f"The connection to {self.session.server} was lost: nothing was done.",
                "Try again when Zooscope has reconnected.",
            )
        return replies

    async def change(self, request: Sent) -> Answer:
        """Send a change, once. Raise `ZooKeeperError` if the ensemble refused it, and `CommandError` if nothing was sent or
        the result is not known."""
        _reject_quota_write(request)
        await self.need_room(request)
        self.need_live()
        server = self.session.server
        try:
            async with asyncio.timeout(CHANGE):
                answer = await self._send(request)
        except TimeoutError:
            raise CommandError(
                "unknown",
                f"{server} did not respond within {CHANGE:g} s: the change may or may not have happened.",
                "Check the current state before you try again.",
            ) from None
        except ZooKeeperError as refusal:
            if refusal.code not in UNSURE:
                raise
            raise CommandError(
                "unknown",
                f"The connection to {server} was lost before it responded: the change may or may not have happened.",
                "Check the current state before you try again.",
            ) from None
        if who := ASKER.get():
            self._changed(who, answer.zxid)
        return answer

    async def need_room(self, request: Sent) -> None:
        """Raise `CommandError` if the request, or the transaction it expands to, is too large for one of the servers."""
        await self.check_size(BEFORE + len(request.serialize()) + await self._auth_expansion_bytes(request))

    async def _auth_expansion_bytes(self, request: Sent) -> int:
        acls = (operation.acl for operation in _operations(request) if isinstance(operation, Make | WriteAcl))
        auth_entries = sum(entry.scheme == "auth" for acl in acls for entry in acl)
        if not auth_entries:
            return 0
        if self._auth_entry_epoch != self.session.epoch:
            self.need_live()
            epoch = self.session.epoch
            (reply,) = await self.read(WhoAmI())
            self._auth_entry_bytes = (
                expanded_auth_bytes(reply.value) if isinstance(reply, Answer) else ASSUMED_AUTH_ENTRY_BYTES
            )
            self._auth_entry_epoch = epoch
        return auth_entries * self._auth_entry_bytes

    async def check_size(self, length: int) -> None:
        """Raise `CommandError` if ``length`` bytes exceed ``jute.maxbuffer`` on any server, since each gets every change."""
        if length <= SMALL_REQUEST:
            return
        servers = frozenset({*self.session.hosts.servers, *self._servers()})
        asked = (self.session.epoch, servers)
        if self._measured == asked and length <= self._taken:
            return
        self.need_live()
        for enough in dict.fromkeys((max(length, USUAL_REQUEST), length)):
            told = await asyncio.gather(*(takes(*server, enough, MEASURE, self._tls) for server in servers))
            if False not in told and (True in told or enough <= USUAL_REQUEST):
                self._measured, self._taken = asked, enough
                return
        raise too_large(
            length, [format_address(*server) for server, taken in zip(servers, told, strict=True) if taken is False]
        )

    async def _send_all(self, requests: Sequence[Sent]) -> list[Answer | ZooKeeperError]:
        if not requests:
            return []
        # By position, because a MultiRead that is retried in parts ends after subsequent requests.
        replies: dict[int, Answer | ZooKeeperError] = {}
        whole: asyncio.Future[None] = asyncio.get_running_loop().create_future()

        def done(index: int, value: Any, error: int) -> None:
            replies[index] = ZooKeeperError(error) if error else Answer(value, self.session.zxid)
            if len(replies) == len(requests) and not whole.done():
                whole.set_result(None)

        self.session.send_all([(request, partial(done, index)) for index, request in enumerate(requests)])
        await whole
        return [replies[index] for index in range(len(requests))]

    def _send(self, request: Sent) -> asyncio.Future[Answer]:
        ended: asyncio.Future[Answer] = asyncio.get_running_loop().create_future()

        def done(value: Any, error: int) -> None:
            if ended.done():
                return
            if error:
                ended.set_exception(ZooKeeperError(error))
            else:
                ended.set_result(Answer(value, self.session.zxid))

        self.session.send(request, done)
        return ended


def _operations(request: Sent) -> Sequence[Sent]:
    return request.ops if isinstance(request, Multi) else (request,)


def _reject_quota_write(request: Sent) -> None:
    """Servers parse quota znodes while they apply transactions, and malformed ones stop them (CVE-2026-100300).

    The web process protects /zookeeper too, but it sees paths without the chroot.
    """
    for operation in _operations(request):
        if isinstance(operation, Make | WriteData) and prefixes.covers(QUOTA_ROOT, operation.path):
            raise CommandError(
                "protected",
                f"Zooscope does not write under {QUOTA_ROOT}, because malformed quota data can stop the servers.",
                "Use setquota and delquota in zkCli.sh.",
            )


def too_large(length: int, refusing: Sequence[str]) -> CommandError:
    """``refusing``: the servers that do not accept this length; empty if no server has answered."""
    why = (
        f"{' and '.join(sorted(refusing))} would reject it"
        if refusing
        else "no server confirmed that it accepts this size"
    )
    return CommandError(
        "too-large",
        f"The request would be {length:,} bytes, and {why} (jute.maxbuffer). It was not sent.",
        "Split the data over several znodes, or raise jute.maxbuffer on every server and client.",
    )
