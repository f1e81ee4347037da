"""Elect one bridge to send alerts when several bridges monitor the same cluster.

This is ZooKeeper's standard leader election recipe: each bridge creates an ephemeral sequential znode, and the lowest
number wins. No extra watch is needed, because the mirror has the whole tree.

The bridges share their alert state, an `AlertSnapshot`, in a znode next to the candidate znodes. The sender writes that
state in a transaction that also checks that the sender's candidate znode exists. A bridge whose session has expired
therefore cannot overwrite the state.

No election is possible without a quorum, so the last elected bridge keeps sending during an outage.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import socket
from collections.abc import Callable, Iterator

import msgspec

from zkbridge.alerts.deduplication import AlertSnapshot
from zkbridge.applications.zooscope import ALERTS_ZNODE, CANDIDATE_PREFIX
from zkbridge.mirror.mirror import Mirror
from zkbridge.mirror.tree import TreeReader
from zkbridge.model.znode import join, unpack
from zkbridge.protocol.alerts import Sender
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.editing import OPEN_ACL, AclEntry
from zkbridge.protocol.znodes import ZnodeKind, get_sequence_number
from zkbridge.zookeeper.errors import CONNECTION_LOSS, INVALID_ACL, NO_NODE, NODE_EXISTS, format_error_code
from zkbridge.zookeeper.requests import (
    CheckVersion,
    CreateRequest,
    GetDataRequest,
    Multi,
    SetDataRequest,
    Sync,
    find_failed_operation,
)
from zkbridge.zookeeper.session import Session, ZooKeeperError

POLL_INTERVAL_SECONDS = 0.2

RETRY_DELAY_SECONDS = 1.0

# If polls are further apart than this, the process may have been suspended, and another bridge may have been elected.
SUSPEND_THRESHOLD_MS: Ms = 2_000.0

# An `AlertSnapshot` larger than this is ignored, because no bridge would have written it. Writing it back could exceed
# the request size limit, and the server would then drop the connection on every attempt.
MAX_SNAPSHOT_BYTES = 500_000

CREATOR_ONLY_ACL = (AclEntry("auth", "", "cdrwa"),)

logger = logging.getLogger(__name__)


class SenderElection:
    """Take part in the election under the znode ``path``. The znode is created if needed, but its parent is not."""

    def __init__(self, path: Path, session: Session, mirror: Mirror, tree: TreeReader, clock: Callable[[], Ms]) -> None:
        self._path = path
        self._snapshot_path = join(path, ALERTS_ZNODE)
        self._session = session
        self._mirror = mirror
        self._tree = tree
        self._clock = clock
        # This bridge's candidate znode if it won the last known election, otherwise ''.
        self.elected_znode: Path = ""
        self._elected_session = 0
        self._last_sender: Sender = "unknown"
        self._polled_at_ms = clock()
        # When the process started, or last resumed from a suspension.
        self._resumed_at_ms = self._polled_at_ms
        # When the last successful sync request was sent. The session is known to have been alive at that time.
        self._confirmed_at_ms: Ms = 0
        self._acl = CREATOR_ONLY_ACL
        self._task: asyncio.Task[None] | None = None
        self._last_read_zxid = 0
        # The last logged error code for each action.
        self._logged_errors: dict[str, int] = {}

    @property
    def is_current(self) -> bool:
        """Whether the tree is recent enough to show who is elected."""
        return self._mirror.is_live and self.is_writable and self._is_session_fresh()

    @property
    def is_writable(self) -> bool:
        """Whether the session is connected to a server that accepts writes."""
        return self._session.connected and not self._session.read_only

    @property
    def is_sender(self) -> bool:
        """Whether this bridge is responsible for sending alerts. False if the bridge is not sure that it is elected."""
        if not self.elected_znode or self._clock() - self._polled_at_ms > SUSPEND_THRESHOLD_MS:
            return False
        if not self._session.connected:
            # Keep sending only if the whole ensemble is unreachable: every server must have been tried without success
            # since the process last started or resumed.
            return self._session.failed_round_started_at > self._resumed_at_ms
        if self._session.read_only:
            return self._is_session_fresh()
        return (
            self._is_session_fresh()
            and self._session.id == self._elected_session
            and self._confirmed_at_ms > self._resumed_at_ms
        )

    @property
    def sender(self) -> Sender:
        if self.is_sender:
            return "this"
        return self._last_sender if self._last_sender != "this" and self.is_current else "unknown"

    def _is_session_fresh(self) -> bool:
        """Return whether the server responded so recently that the session cannot have expired."""
        return (
            self._session.connected
            # ZooKeeper's own clients also treat a connection as lost after two thirds of the session timeout.
            and self._clock() - self._session.last_received_at < self._session.timeout_ms * 2 / 3
        )

    async def run(self) -> None:
        """Take part in the election until canceled."""
        try:
            while True:
                self.poll()
                await asyncio.sleep(POLL_INTERVAL_SECONDS)
        finally:
            if self._task is not None:
                self._task.cancel()

    def poll(self) -> None:
        """Update the election result from the tree. If the tree is out of date, keep the last known result."""
        now = self._clock()
        if now - self._polled_at_ms > SUSPEND_THRESHOLD_MS:
            self._resumed_at_ms = now
        self._polled_at_ms = now
        if self.is_writable and self._session.id != self._elected_session:
            self.elected_znode = ""  # The elected session has ended.
        if not self.is_current:
            return
        candidates = self._list_candidates()
        own_znode = self._find_own_znode()
        self.elected_znode = own_znode if candidates[:1] == [own_znode] else ""
        self._elected_session = self._session.id
        if self.elected_znode:
            self._last_sender = "this"
        elif candidates:
            self._last_sender = "another"
        else:
            self._last_sender = "nobody" if self._logged_errors else "unknown"
        needs_join = not own_znode or self._confirmed_at_ms <= self._resumed_at_ms
        is_joining = self._task is not None and not self._task.done()
        if needs_join and not is_joining:
            self._task = asyncio.create_task(self._join())

    def _list_candidates(self) -> list[Path]:
        """Return the candidate znodes in sequence order. Only ephemeral znodes count as candidates."""
        names = [name for name in self._tree.names(self._path) if name.startswith(CANDIDATE_PREFIX)]
        candidates = [join(self._path, name) for name in sorted(names, key=lambda name: get_sequence_number(name) or 0)]
        return [
            path for path in candidates if (znode := self._tree.get(path)) is not None and znode.kind == "ephemeral"
        ]

    def _find_own_znode(self) -> Path:
        """Return this session's candidate znode, or ''."""
        owned = self._tree.owners.get(self._session.id, ())
        return next((path for path in self._list_candidates() if path in owned), "")

    async def _join(self) -> None:
        """Confirm that the session is alive, and create its candidate znode if there is none.

        An earlier create request may have succeeded even though its response was lost. To avoid a duplicate znode, this
        method waits for the mirror to catch up before it creates one.
        """
        with self._logging_errors("join the alert sender election"):
            started_at_ms = self._clock()
            await self._sync()
            self._confirmed_at_ms = started_at_ms
            if self._find_own_znode():
                return
            await self._mirror.catch_up()
            if self._tree.get(self._path) is None:
                await self._create(self._path, b"", "persistent")
            if not self._find_own_znode():
                await self._create(join(self._path, CANDIDATE_PREFIX), socket.gethostname().encode(), "ephemeral")
                await self._mirror.catch_up()
            return
        await asyncio.sleep(RETRY_DELAY_SECONDS)  # Reached only after a suppressed error.

    async def _sync(self) -> None:
        """Wait until the server has applied all earlier transactions, including any expiry of this session."""
        await self._session.request(Sync(self._session.hosts.to_absolute(self._path)))

    async def _create(self, path: Path, data: bytes, kind: ZnodeKind) -> None:
        absolute_path = self._session.hosts.to_absolute(path)
        sequential = kind == "ephemeral"
        try:
            await self._session.request(CreateRequest(absolute_path, data, self._acl, kind, sequential=sequential))
        except ZooKeeperError as error:
            if error.code == INVALID_ACL and self._acl is CREATOR_ONLY_ACL:
                self._acl = OPEN_ACL  # The session is not authenticated.
                await self._create(path, data, kind)
            elif error.code != NODE_EXISTS:
                raise

    async def read_if_changed(self) -> AlertSnapshot | None:
        """Return the shared alert state. Return None if it is unchanged since the last read or cannot be read."""
        znode = self._tree.get(self._snapshot_path) if self.is_current else None
        return await self.read() if znode is not None and znode.mzxid != self._last_read_zxid else None

    async def read(self) -> AlertSnapshot | None:
        """Return the shared alert state, or None if it cannot be read."""
        with self._logging_errors("read the shared alert state"):
            await self._sync()
            try:
                request = GetDataRequest(self._session.hosts.to_absolute(self._snapshot_path))
                znode = unpack(await self._session.request(request))
            except ZooKeeperError as error:
                if error.code != NO_NODE:
                    raise
                return AlertSnapshot()
            self._last_read_zxid = znode.mzxid
            try:
                if len(znode.data) > MAX_SNAPSHOT_BYTES:
                    raise ValueError("the data is too large")
                return msgspec.json.decode(znode.data, type=AlertSnapshot)
            except (ValueError, RecursionError) as error:
                logger.warning("Cannot parse the shared alert state at %s: %s", self._snapshot_path, error)
                return AlertSnapshot()
        return None

    async def write(self, snapshot: AlertSnapshot) -> bool:
        """Write the shared alert state if this bridge is still elected.

        Returns:
            Whether the bridge may send alerts. False if it is no longer elected or if the outcome is unknown.
        """
        if not self.elected_znode:
            return False
        to_absolute = self._session.hosts.to_absolute
        data = msgspec.json.encode(snapshot)
        exists = self._tree.get(self._snapshot_path) is not None
        write = (
            SetDataRequest(to_absolute(self._snapshot_path), data, -1)
            if exists
            else CreateRequest(to_absolute(self._snapshot_path), data, self._acl)
        )
        with self._logging_errors("write the shared alert state"):
            codes = await self._session.request(Multi([CheckVersion(to_absolute(self.elected_znode), -1), write]))
            failed_index = find_failed_operation(codes)
            if failed_index == 1 and codes[1] not in (NO_NODE, NODE_EXISTS):
                # The election check passed, so this bridge may send alerts although it cannot share its state.
                self._log_error("write the shared alert state", codes[1])
                return True
            return failed_index is None
        return False

    @contextlib.contextmanager
    def _logging_errors(self, action: str) -> Iterator[None]:
        """Suppress ZooKeeper errors, logging each one once. Connection loss and timeouts are not logged."""
        try:
            yield
            self._logged_errors.pop(action, None)
        except ZooKeeperError as error:
            if error.code != CONNECTION_LOSS:
                self._log_error(action, error.code)
        except TimeoutError:
            pass

    def _log_error(self, action: str, code: int) -> None:
        if code != self._logged_errors.get(action):
            logger.warning("Cannot %s at %s: %s", action, self._path, format_error_code(code))
        self._logged_errors[action] = code
