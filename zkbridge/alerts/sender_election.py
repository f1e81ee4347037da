"""Elects which one of several bridges for the same cluster sends alerts.

It is the recipe that the course teaches: each bridge has an ephemeral sequential znode below one path, and the lowest
number leads. Nobody needs another watch for this, because the mirror has the whole tree.

Beside these znodes is one with the `Book`. The elected bridge writes it in one transaction with a check that its own
znode still exists. So no bridge can write there after its session has ended.

While there is no quorum, nobody can be elected. Then the last one that was elected goes on.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import socket
from collections.abc import Callable, Iterator

import msgspec

from zkbridge.alerts.deduplication import Book
from zkbridge.applications.zooscope import ALERTS_ZNODE, CANDIDATE_PREFIX
from zkbridge.mirror.mirror import Mirror
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.znode import join, unpack
from zkbridge.protocol.alerts import Sender
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.editing import OPEN_ACL, AclEntry
from zkbridge.protocol.znodes import ZnodeKind, get_sequence_number
from zkbridge.zookeeper.connection import CONNECTION_LOST
from zkbridge.zookeeper.errors import INVALID_ACL, NODE_EXISTS, format_error_code
from zkbridge.zookeeper.requests import (
    NO_NODE,
    CheckVersion,
    CreateRequest,
    GetDataRequest,
    Multi,
    SetDataRequest,
    Sync,
    find_failed_operation,
)
from zkbridge.zookeeper.session import Session, ZooKeeperError

PERIOD = 0.2
"""Seconds between two looks at the tree."""

AGAIN = 1.0
"""Seconds until something is tried again that failed."""

ASLEEP: Ms = 2_000.0
"""ms between two looks after which this process may have slept, and another one may have been elected."""

LONGEST = 500_000
"""Bytes of a book that is read. No bridge writes so many. After a longer one, the next could be too long for the
servers, which would end the connection each time."""

OWN = (AclEntry("auth", "", "cdrwa"),)
"""Only for the identity of this session."""

logger = logging.getLogger(__name__)


class Election:
    """Run `run`. ``path`` is created if it does not exist; its parent must exist."""

    def __init__(self, path: Path, session: Session, mirror: Mirror, tree: TreeReader, clock: Callable[[], Ms]) -> None:
        self._path, self._book = path, join(path, ALERTS_ZNODE)
        self._session, self._mirror, self._tree, self._clock = session, mirror, tree, clock
        self.place: Path = ""
        """This bridge's znode, if it was elected when that was last known."""
        self._owner = 0
        """The session that was elected."""
        self._known: Sender = "unknown"
        """Who was elected when that was last known."""
        self._looked = self._woke = clock()
        self._confirmed: Ms = 0
        """When a question was sent that the ensemble has answered to this session."""
        self._acl = OWN
        self._task: asyncio.Task[None] | None = None
        self._read = 0
        """The transaction that wrote the book that was read last."""
        self._refused: dict[str, int] = {}
        """The last errors that were logged, by what could not be done."""

    @property
    def current(self) -> bool:
        """Whether the tree tells now who is elected."""
        return self._mirror.is_live and self.connected and self._heard()

    @property
    def connected(self) -> bool:
        """Whether the book can be read and written."""
        return self._session.connected and not self._session.read_only

    @property
    def sends(self) -> bool:
        """Whether this bridge must send alerts now. False while that is not certain."""
        if not self.place or self._clock() - self._looked > ASLEEP:
            return False
        if not self._session.connected:
            return self._session.failed_round_started_at > self._woke
        if self._session.read_only:
            return self._heard()
        return self._heard() and self._session.id == self._owner and self._confirmed > self._woke

    @property
    def sender(self) -> Sender:
        if self.sends:
            return "this"
        return self._known if self._known != "this" and self.current else "unknown"

    def _heard(self) -> bool:
        """Whether the server answered so recently that the session cannot have expired."""
        return (
            self._session.connected
            and self._clock() - self._session.last_received_at < self._session.timeout_ms * 2 / 3
        )

    async def run(self) -> None:
        """Take part, until cancelled."""
        try:
            while True:
                self.look()
                await asyncio.sleep(PERIOD)
        finally:
            if self._task is not None:
                self._task.cancel()

    def look(self) -> None:
        """Find out who is elected. While the tree does not tell, the last word counts."""
        now = self._clock()
        if now - self._looked > ASLEEP:
            self._woke = now
        self._looked = now
        if self.connected and self._session.id != self._owner:
            self.place = ""  # the session that was elected has ended
        if not self.current:
            return
        line, own = self._line(), self._own()
        self.place = own if line[:1] == [own] else ""
        self._owner = self._session.id
        self._known = "this" if self.place else "another" if line else "nobody" if self._refused else "unknown"
        if (not own or self._confirmed <= self._woke) and (self._task is None or self._task.done()):
            self._task = asyncio.create_task(self._take_part())

    def _line(self) -> list[Path]:
        """The znodes of all bridges, lowest number first. Copies of them, which belong to no session, are left
        out."""
        names = [name for name in self._tree.names(self._path) if name.startswith(CANDIDATE_PREFIX)]
        line = [join(self._path, name) for name in sorted(names, key=lambda name: get_sequence_number(name) or 0)]
        return [path for path in line if (znode := self._tree.get(path)) is not None and znode.kind == "ephemeral"]

    def _own(self) -> Path:
        """This session's znode, or ''."""
        owned = self._tree.owners.get(self._session.id, ())
        return next((path for path in self._line() if path in owned), "")

    async def _take_part(self) -> None:
        """Ask whether this session still exists, and create its znode if there is none. There may be one though the
        answer was lost; after `Mirror.catch_up` the tree has it."""
        with self._refusing("join the alert sender election"):
            began = self._clock()
            await self._sync()
            self._confirmed = began
            if self._own():
                return
            await self._mirror.catch_up()
            if self._tree.get(self._path) is None:
                await self._make(self._path, b"", "persistent")
            if not self._own():
                await self._make(join(self._path, CANDIDATE_PREFIX), socket.gethostname().encode(), "ephemeral")
                await self._mirror.catch_up()
            return
        await asyncio.sleep(AGAIN)

    async def _sync(self) -> None:
        """Wait until the server knows all changes until now, also whether this session has ended."""
        await self._session.request(Sync(self._session.hosts.to_absolute(self._path)))

    async def _make(self, path: Path, data: bytes, kind: ZnodeKind) -> None:
        absolute, sequential = self._session.hosts.to_absolute(path), kind == "ephemeral"
        try:
            await self._session.request(CreateRequest(absolute, data, self._acl, kind, sequential=sequential))
        except ZooKeeperError as error:
            if error.code == INVALID_ACL and self._acl is OWN:
                self._acl = OPEN_ACL  # this session has no identity
                await self._make(path, data, kind)
            elif error.code != NODE_EXISTS:
                raise

    async def news(self) -> Book | None:
        """The book, if another bridge has written it since it was read last. None also if it cannot be read."""
        znode = self._tree.get(self._book) if self.current else None
        return await self.read() if znode is not None and znode.mzxid != self._read else None

    async def read(self) -> Book | None:
        """The book as it is now; None if it cannot be read."""
        with self._refusing("read the shared alert state"):
            await self._sync()
            try:
                znode = unpack(await self._session.request(GetDataRequest(self._session.hosts.to_absolute(self._book))))
            except ZooKeeperError as error:
                if error.code != NO_NODE:
                    raise
                return Book()
            self._read = znode.mzxid
            try:
                if len(znode.data) > LONGEST:
                    raise ValueError("the data is too large")
                return msgspec.json.decode(znode.data, type=Book)
            except (ValueError, RecursionError) as error:
                logger.warning("Cannot parse the shared alert state at %s: %s", self._book, error)
                return Book()
        return None

    async def write(self, book: Book) -> bool:
        """Write the book if this bridge is still elected. Returns False if it is not, or if that is not known."""
        absolute, data = self._session.hosts.to_absolute, msgspec.json.encode(book)
        there = self._tree.get(self._book) is not None
        write = (
            SetDataRequest(absolute(self._book), data, -1)
            if there
            else CreateRequest(absolute(self._book), data, self._acl)
        )
        with self._refusing("write the shared alert state"):
            codes = await self._session.request(Multi([CheckVersion(absolute(self.place), -1), write]))
            wrong = find_failed_operation(codes)
            if wrong == 1 and codes[1] not in (NO_NODE, NODE_EXISTS):
                self._refuse("write the shared alert state", codes[1])
                return True
            return wrong is None
        return False

    @contextlib.contextmanager
    def _refusing(self, what: str) -> Iterator[None]:
        """Log an error once, and go on after the block. If the connection broke, that is no error."""
        try:
            yield
            self._refused.pop(what, None)
        except ZooKeeperError as error:
            if error.code != CONNECTION_LOST:
                self._refuse(what, error.code)
        except TimeoutError:
            pass

    def _refuse(self, what: str, code: int) -> None:
        if code != self._refused.get(what):
            logger.warning("Cannot %s at %s: %s", what, self._path, format_error_code(code))
        self._refused[what] = code
