"""Hears every transaction from the leader, as an observer does: a learner without a vote, which serves no clients.

The leader sends each commit to its learners, and what one has missed when it comes back: a DIFF has the missed
transactions one by one, and a SNAP has the whole tree instead. After a SNAP, the learner reports a `TransactionGap`.

The port between servers is trusted: whoever reaches it can read everything, whatever the ACLs say. So the learner
itself leaves out the data that Zooscope may not read.
"""

from __future__ import annotations

import asyncio
import logging
import ssl
import struct
import time
from collections import defaultdict, deque
from collections.abc import Callable, Sequence
from typing import Any

import msgspec

from zkbridge.model.observations import format_address
from zkbridge.model.transactions import AclState, Transaction, TransactionGap
from zkbridge.model.znode import CONTAINER_OWNER, TTL_MASK
from zkbridge.protocol.base import Path, Problem
from zkbridge.protocol.editing import OPEN_ACL, UNKNOWN_ACL, AclEntry
from zkbridge.zookeeper.requests import MalformedReplyError, read_acl
from zkbridge.zookeeper.sasl import DigestMd5Exchange, SaslError
from zkbridge.zookeeper.tls import TlsContext
from zkbridge.zookeeper.transactions import HEADER, Znodes, read, zxid_of

LARGEST = 64 * 1024 * 1024
"""Bytes of the longest record that is accepted. Requests have about 1 MB, but one end of a session can list many
ephemerals."""

HELD = 256 * 1024 * 1024
"""Bytes of transactions that may wait to be read. Above this, a snapshot is asked for."""

STEP = 0.005
"""Seconds for which transactions are read before other work has its turn."""

PATIENCE = 5.0
"""Seconds without the leader before anybody is told: an election takes as long."""

SILENCE = 30.0
"""Seconds without a byte after which the connection is given up. A leader sends a ping in each half of its tickTime."""

UNUSUAL = 200_000
"""Znodes of a snapshot whose ACL is told. If there are more, nothing is told of any."""

LOOK = 0.25
"""Seconds between two checks who leads."""

SOONEST, LATEST = 0.1, 30.0
"""Seconds until the next attempt with the same leader. They double each time, for each can cost it a snapshot."""

DOUBTS = 5
"""How often a leader may say that it does not have what it sent. It sends a commit before it has applied it itself, and
under load it can need seconds. After that, the ensemble has lost transactions."""

Heard = Transaction | TransactionGap

_PROPOSAL, _ACK, _COMMIT, _PING, _INFORM, _NEWLEADER, _UPTODATE = 2, 3, 4, 5, 8, 10, 12
_DIFF, _TRUNC, _SNAP, _OBSERVERINFO, _LEADERINFO, _ACKEPOCH, _INFORMANDACTIVATE = 13, 14, 15, 16, 17, 18, 19

_INT, _LONG = struct.Struct("!i"), struct.Struct("!q")
_PACKET = struct.Struct("!iqi")
"""Type, zxid, and the length of the data."""
_SESSION = struct.Struct("!qi")
_STAT = struct.Struct("!qqqqiiiqq")
_OWNER = struct.Struct("!iq")
_OWNER_AT = 40
"""Of the version of the ACL, and the owner after it."""
_LOGIN = struct.Struct("!qii")
_MAGIC = 0x5F2435013501EDCC
"""Begins each message of a login between servers."""
_GOING_ON, _ADMITTED = 0, 1
_SIGNATURE = _INT.pack(10) + b"BenWasHere"
_VERSION = 0x10000
_PLACE = struct.Struct("!qq")
"""The last two transactions. The header of the last one follows."""

logger = logging.getLogger(__name__)


class Leader(msgspec.Struct, frozen=True):
    """Where other servers reach the leader: its quorum port."""

    host: str
    port: int

    def __str__(self) -> str:
        return format_address(self.host, self.port)


class Refusal(Exception):
    """Raised if the leader does not let the learner in, or lets it go. ``problem`` says why."""

    def __init__(self, code: str, text: str, hint: str = "") -> None:
        super().__init__(text)
        self.problem = Problem(code, text, hint)


class _Short(Exception):
    """The rest of what is being read has not arrived yet."""


class Learner:
    """``leader`` says where the leader is now, or raises `Refusal`. ``tell`` gets what was heard, in the order of the
    zxids; it is called in the event loop and must not block. ``troubled`` gets the reason when nothing can be heard,
    and None when transactions are heard again.

    ``replays`` is for how many seconds of absence the leader may replay. For more than its last 500 transactions it
    reads its log files, and no commit ends before it has read them all: for a minute with 1,000 transactions a second,
    clients waited up to 1.2 s (`make bench`). So after a longer absence the learner asks for a snapshot, which holds up
    nobody.
    """

    def __init__(
        self,
        leader: Callable[[], Leader],
        tell: Callable[[Sequence[Heard]], None],
        may_read: Callable[[tuple[AclEntry, ...]], bool],
        *,
        troubled: Callable[[Problem | None], None] = lambda problem: None,
        tls: TlsContext | None = None,
        login: Callable[[], DigestMd5Exchange | None] = lambda: None,
        replays: float = 60.0,
    ) -> None:
        self._leader, self._tell, self._troubled = leader, tell, troubled
        self._tls, self._login, self._replays = tls, login, replays
        self.last = 0
        """The last transaction that was told; 0 before the first."""
        self.listening = False
        """Whether a leader tells now what is committed. It counts the learner as an observer."""
        self.znodes = Znodes(may_read)
        self.until = 0
        """Everything up to here was told. After an election this is the beginning of an epoch, which is no
        transaction."""
        self._before = 0
        """The one before it. The leader is asked for what comes after this one. So it sends the last one again, and its
        header shows whether this is still the same history."""
        self._header = b""
        """Of the last transaction; empty if a snapshot had it."""
        self._due = False
        """Whether the next record must be the last one again."""
        self._doubts = 0
        self._heard = time.monotonic()
        self._restored = False
        """Whether the ensemble has lost transactions that were told."""
        self._whole = False
        """Whether the next leader is asked for a snapshot in any case."""
        self._earlier: TransactionGap | None = None
        """To tell once the leader continues an earlier run."""
        self._problem: Problem | None = None

    @property
    def place(self) -> bytes:
        """How far it has told, for `resume`; empty if it has told nothing."""
        return _PLACE.pack(self._before, self.last) + self._header if self.last else b""

    def resume(self, place: bytes, owners: dict[Path, int]) -> None:
        """Continue after an earlier run. ``owners``: as in `TransactionGap`. Without a snapshot,
        it is not known which data Zooscope may not read. So this is only for a Zooscope that may read everything."""
        self._before, self.last = _PLACE.unpack_from(place)
        self._header = place[_PLACE.size :]
        self.until, self._earlier = self.last, TransactionGap(self.last, self.last, owners=owners)

    async def run(self) -> None:
        """Listen to whoever leads, until cancelled."""
        wait, last = SOONEST, None
        while True:
            began = time.monotonic()
            try:
                leader = self._leader()
            except Refusal as refusal:
                self._say(refusal.problem)
                await asyncio.sleep(LOOK)
                continue
            if leader != last:
                wait, last = SOONEST, leader
            try:
                await self._listen(leader)
            except Refusal as refusal:
                self._say(refusal.problem)
            except Exception:
                logger.exception("The learner failed")
                self._say(
                    Problem(
                        "learner-failed",
                        "The transaction stream from the leader failed.",
                        "See Zooscope's log for details.",
                    )
                )
            if time.monotonic() - began > LATEST:
                wait = SOONEST
            await asyncio.sleep(wait)
            wait = min(LATEST, wait * 2)

    async def _listen(self, leader: Leader) -> None:
        """Hear transactions until the leader is another one or the connection breaks. Raise `Refusal`."""
        absent = time.monotonic() - self._heard
        after = 0 if self._whole or absent > self._replays else self._before
        connection = _Connection(self, after, self._login())
        secure: dict[str, Any] = {} if self._tls is None else {"ssl": self._tls.context, "server_hostname": leader.host}
        loop = asyncio.get_running_loop()
        transport = None
        try:
            async with asyncio.timeout(SILENCE):
                transport, _ = await loop.create_connection(lambda: connection, leader.host, leader.port, **secure)
            while not connection.lost.done():
                await asyncio.wait([connection.lost], timeout=LOOK)
                if self._elsewhere(leader) or time.monotonic() - connection.at > SILENCE:
                    break
        except (OSError, UnicodeError, TimeoutError) as error:
            raise self._unreachable(leader, error) from None
        finally:
            if transport is not None:
                transport.abort()
            connection.close()
            self.listening = False
            if connection.joined:
                self._heard = connection.at
        if connection.refusal is not None:
            raise connection.refusal
        if connection.lost.done() and not connection.joined:
            raise self._refused(leader, connection)

    def _elsewhere(self, leader: Leader) -> bool:
        try:
            return self._leader() != leader
        except Refusal:
            return False  # it is not known that somebody else leads

    def _unreachable(self, leader: Leader, error: Exception) -> Refusal:
        judged = self._tls.explain_error(error) if self._tls is not None else None
        if judged is not None:
            return Refusal(judged[0], f"Cannot connect to the leader's quorum port {leader}: {judged[1]}.")
        if isinstance(error, ssl.SSLError):
            return Refusal(
                "plain-port",
                f"The leader's quorum port {leader} does not use TLS.",
                'Set learner = "plain" for this cluster.',
            )
        why = "connection timed out" if isinstance(error, TimeoutError) else str(error) or type(error).__name__
        hint = "Allow connections from the Zooscope host to this port."
        if self._tls is not None:
            hint += ' If the servers do not have sslQuorum=true, set learner = "plain" for this cluster.'
        return Refusal(
            "learner-unreachable",
            f"Cannot reach the leader's quorum port {leader}: {why}.",
            hint,
        )

    def _refused(self, leader: Leader, connection: _Connection) -> Refusal:
        if connection.greeted:
            return Refusal(
                "learner-closed", f"The leader at {leader} closed the connection before synchronization finished."
            )
        hint = "If the servers have quorum.auth.serverRequireSasl=true, Zooscope cannot connect as a learner."
        if self._tls is None:
            hint += ' If they have sslQuorum=true, set learner = "tls" for this cluster.'
        return Refusal("learner-refused", f"The leader at {leader} rejected the learner connection.", hint)

    def _say(self, problem: Problem | None) -> None:
        if problem is not None and time.monotonic() - self._heard < PATIENCE:
            return
        if problem != self._problem:
            self._problem = problem
            if problem is not None:
                logger.warning("%s %s", problem.message, problem.hint)
            self._troubled(problem)

    # ── what the connection reports ─────────────────────────────────────────

    def truncated(self) -> None:
        """The leader does not have the last transaction."""
        self._doubts += 1
        if self._doubts > DOUBTS:
            self.rewound()

    def rewound(self) -> None:
        """The ensemble has lost transactions that were told."""
        self._restored = self._whole = True

    def complete(self, until: int) -> None:
        """Everything that the leader had when it let the learner in was told."""
        if until > self.until:
            self.until = until
            self._tell([])

    def overrun(self) -> None:
        """There is too much to catch up with."""
        self._whole = True

    def established(self, snapshot: _Snapshot | None) -> None:
        """From now on, what arrives was committed. ``snapshot`` takes the place of what was missed."""
        self.listening = True
        self._doubts, self._due = 0, bool(self._header)
        told: list[Heard] = [] if self._earlier is None else [self._earlier]
        if snapshot is not None:
            self.znodes = snapshot.znodes
            before, self.last = self.last, snapshot.zxid
            self._before = self.until = self.last
            restored, self._header = self._restored, b""
            self._due = self._restored = self._whole = False
            if restored or before != self.last or told:
                unusual = snapshot.unusual if len(snapshot.unusual) <= UNUSUAL else None
                told = [TransactionGap(before, self.last, restored, unusual, snapshot.owners)]
        self._earlier = None
        self._tell(told)
        self._say(None)

    def committed(self, records: deque[bytes]) -> int:
        """Read and tell the first of these, for as long as a `STEP` takes. Returns their bytes. Raise `Refusal` if they
        do not continue what was told."""
        end, size = time.monotonic() + STEP, 0
        told: list[Heard] = []
        while records and (len(told) % 16 or time.monotonic() < end):
            record = records.popleft()
            size += len(record)
            zxid = zxid_of(record)
            if self._due and (zxid != self.last or record[:HEADER] != self._header):
                self.rewound()
                raise Refusal("learner-restored", "The ensemble has lost transactions.")
            self._due = False
            if zxid <= self.last:
                continue
            try:
                told.append(self.znodes.take(read(record)))
            except MalformedReplyError as error:
                logger.warning("Cannot parse transaction %#x: %s", zxid, error)
                told.append(TransactionGap(self.last, zxid))
            self._before, self.last, self._header = self.last, zxid, record[:HEADER]
        if told:
            self.until = self.last
            self._tell(told)
        return size


class _Snapshot:
    """What a SNAP has told so far."""

    def __init__(self, zxid: int, may_read: Callable[[tuple[AclEntry, ...]], bool]) -> None:
        self.zxid = zxid
        self.znodes = Znodes(may_read)
        self.acls = defaultdict[int, tuple[AclEntry, ...]](lambda: UNKNOWN_ACL, {-1: OPEN_ACL})
        """By their numbers. Servers do not send the one with -1."""
        self.locks: set[int] = set()
        """Numbers of ACLs that do not let Zooscope read."""
        self.unusual: dict[Path, AclState] = {}
        self.owners: dict[Path, int] = {}


class _Connection(asyncio.Protocol):
    """One connection to a leader. It splits what arrives into records. Each ``_read_…`` reads one and returns the
    offset after it, or raises `_Short`."""

    def __init__(self, learner: Learner, after: int, login: DigestMd5Exchange | None) -> None:
        self.lost: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self.at = time.monotonic()
        """When something arrived last."""
        self.greeted = self.joined = False
        self.refusal: Refusal | None = None
        self._learner, self._after, self._login = learner, after, login
        self._transport: asyncio.Transport | None = None
        self._buffer = bytearray()
        self._read = self._read_packet if login is None else self._read_login
        self._left = 0
        """Sessions or ACLs of the snapshot that are still to come."""
        self._epoch = 0
        self._snapshot: _Snapshot | None = None
        self._proposed: dict[int, bytes] = {}
        self._committed: deque[bytes] = deque()
        self._held = 0
        self._reading: asyncio.Handle | None = None

    # ── asyncio's side ──────────────────────────────────────────────────────

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport
        if self._login is not None:
            self._answer(None)
        else:
            self._introduce()

    def connection_lost(self, exc: Exception | None) -> None:
        if not self.lost.done():
            self.lost.set_result(None)

    def data_received(self, data: bytes) -> None:
        self.at = time.monotonic()
        buffer = self._buffer
        buffer += data
        offset, end = 0, len(buffer)
        try:
            while offset < end and not self.lost.done():
                offset = self._read(buffer, offset)
        except _Short:
            pass
        except (MalformedReplyError, struct.error, SaslError) as error:
            self._learner.overrun()
            self._drop(Refusal("learner-failed", f"The leader sent invalid data: {error}."))
        del buffer[:offset]
        if self.joined and self._reading is None and not self.lost.done():
            self._hand_on()

    # ── the learner's side ──────────────────────────────────────────────────

    def close(self) -> None:
        """Nothing of this connection is told any more. The next leader is asked for what is left."""
        self._committed.clear()
        if self._reading is not None:
            self._reading.cancel()

    # ── inside ──────────────────────────────────────────────────────────────

    def _drop(self, refusal: Refusal) -> None:
        self.refusal = refusal
        assert self._transport is not None
        self._transport.abort()
        self.connection_lost(None)

    def _send(self, kind: int, zxid: int, data: bytes | None = None) -> None:
        assert self._transport is not None
        length = -1 if data is None else len(data)
        self._transport.write(_PACKET.pack(kind, zxid, length) + (data or b"") + _INT.pack(-1))

    def _introduce(self) -> None:
        # The epoch is 0, so that the next leader's does not depend on Zooscope. The id is one that no server has.
        self._send(_OBSERVERINFO, 0, struct.pack("!qiq", -1, _VERSION, 0))

    def _answer(self, challenge: bytes | None) -> None:
        assert self._login is not None and self._transport is not None
        token = self._login.respond(challenge)
        if token is not None:
            self._transport.write(_LOGIN.pack(_MAGIC, _GOING_ON, len(token)) + token)

    def _read_login(self, buffer: bytearray, offset: int) -> int:
        magic, status, length = _unpack(_LOGIN, buffer, offset)
        if magic != _MAGIC or length > LARGEST:
            raise MalformedReplyError("a malformed quorum authentication reply")
        end = _end(buffer, offset + _LOGIN.size, length)
        if status not in (_GOING_ON, _ADMITTED):
            self._drop(Refusal("learner-refused", "The leader rejected Zooscope's quorum authentication password."))
            return end
        self._answer(bytes(buffer[offset + _LOGIN.size : end]))
        if status == _ADMITTED:
            self._read = self._read_packet
            self._introduce()
        return end

    def _read_packet(self, buffer: bytearray, offset: int) -> int:
        kind, zxid, length = _unpack(_PACKET, buffer, offset)
        if length > LARGEST:
            raise MalformedReplyError(f"a packet of {length} bytes")
        start = offset + _PACKET.size
        end = _end(buffer, start, length)
        (identities,) = _unpack(_INT, buffer, end)
        data, end = bytes(buffer[start:end]), end + _INT.size
        for _ in range(2 * identities):
            end = _skip(buffer, end)
        self._take(kind, zxid, data)
        if self._held > HELD:
            self._learner.overrun()
            self._drop(Refusal("learner-behind", "Zooscope cannot keep up with the transaction rate."))
        return end

    def _take(self, kind: int, zxid: int, data: bytes) -> None:
        if kind == _INFORM:
            self._held += len(data)
            self._committed.append(data)
        elif kind == _PING:
            self._send(_PING, zxid, b"")
        elif kind == _PROPOSAL:
            self._held += len(data)
            self._proposed[zxid] = data
        elif kind == _COMMIT:
            # Old leaders send an observer proposals that are not committed yet; it hears of these again.
            if zxid in self._proposed:
                self._committed.append(self._proposed.pop(zxid))
        elif kind == _INFORMANDACTIVATE:
            self._held += len(data) - _LONG.size
            self._committed.append(data[_LONG.size :])
        elif kind == _LEADERINFO:
            self.greeted = True
            self._epoch = zxid >> 32
            if self._epoch < self._learner.last >> 32:
                self._learner.rewound()
                self._after = 0
            # -1: this counts for nothing where servers agree on an epoch.
            self._send(_ACKEPOCH, self._after, _INT.pack(-1))
        elif kind == _SNAP:
            self._snapshot = _Snapshot(zxid, self._learner.znodes.may_read)
            self._read = self._read_sessions
        elif kind == _DIFF:
            if not self._after:  # of an ensemble without any transaction
                self._snapshot = _Snapshot(0, self._learner.znodes.may_read)
        elif kind == _TRUNC:
            self._learner.truncated()
            self._drop(Refusal("learner-restored", "The leader has lost transactions that it had already sent."))
        elif kind == _NEWLEADER:
            self._send(_ACK, zxid)
        elif kind == _UPTODATE:
            self._send(_ACK, self._epoch << 32)
            self._learner.established(self._snapshot)
            self._proposed.clear()
            self._snapshot, self.joined = None, True

    def _hand_on(self) -> None:
        self._reading = None
        try:
            self._held -= self._learner.committed(self._committed)
        except Refusal as refusal:
            self._drop(refusal)
            return
        except Exception:
            logger.exception("Failed to process transactions")
            self._learner.overrun()
            self._drop(
                Refusal(
                    "learner-failed",
                    "Zooscope failed to process transactions from the leader.",
                    "See Zooscope's log for details.",
                )
            )
            return
        if self._committed:
            self._reading = asyncio.get_running_loop().call_soon(self._hand_on)
        else:
            self._learner.complete(self._epoch << 32)

    # ── a snapshot: sessions, ACLs, znodes, a signature ─────────────────────

    def _read_sessions(self, buffer: bytearray, offset: int) -> int:
        (count,) = _unpack(_INT, buffer, offset)
        self._left, self._read = max(count, 0), self._read_session
        return offset + _INT.size

    def _read_session(self, buffer: bytearray, offset: int) -> int:
        if self._left:
            _unpack(_SESSION, buffer, offset)
            self._left -= 1
            return offset + _SESSION.size
        (count,) = _unpack(_INT, buffer, offset)
        self._left, self._read = max(count, 0), self._read_acl
        return offset + _INT.size

    def _read_acl(self, buffer: bytearray, offset: int) -> int:
        if not self._left:
            self._read = self._read_znodes
            return offset
        assert self._snapshot is not None
        (number,) = _unpack(_LONG, buffer, offset)
        end = offset + _LONG.size
        (count,) = _unpack(_INT, buffer, end)
        end += _INT.size
        for _ in range(count):
            end = _skip(buffer, _skip(buffer, end + _INT.size))
        acl, _ = read_acl(bytes(buffer[offset + _LONG.size : end]), 0)
        self._snapshot.acls[number] = tuple(acl)
        if not self._snapshot.znodes.may_read(tuple(acl)):
            self._snapshot.locks.add(number)
        self._left -= 1
        return end

    def _read_znodes(self, buffer: bytearray, offset: int) -> int:
        """As many as there are whole: a million of them come here."""
        assert self._snapshot is not None
        znodes, locks = self._snapshot.znodes, self._snapshot.locks
        acls, unusual = self._snapshot.acls, self._snapshot.unusual
        size, begun = len(buffer), offset
        end: int
        while offset + 4 <= size:
            (length,) = _INT.unpack_from(buffer, offset)
            _check(length)
            start = offset + 4
            end = start + length
            if length == 1:
                if end > size:
                    break
                self._read = self._read_signature  # the path '/' is no znode: the root's is ''
                return end
            if end + 4 > size:
                break
            (length,) = _INT.unpack_from(buffer, end)
            _check(length)
            rest = end + 4 + max(length, 0)
            offset_after = rest + _LONG.size + _STAT.size
            if offset_after > size:
                break
            (acl,) = _LONG.unpack_from(buffer, rest)
            aversion, owner = _OWNER.unpack_from(buffer, rest + _LONG.size + _OWNER_AT)
            if acl in locks:
                znodes.locked.add(buffer[start:end].decode(errors="replace") or "/")
            special = owner == CONTAINER_OWNER or owner & TTL_MASK == TTL_MASK
            if owner and not special:
                znodes.own(buffer[start:end].decode(errors="replace"), owner)
            if special:
                self._snapshot.owners[buffer[start:end].decode(errors="replace")] = owner
            if (aversion or acls[acl] != OPEN_ACL) and len(unusual) <= UNUSUAL:
                path = buffer[start:end].decode(errors="replace") or "/"
                unusual[path] = AclState(acls[acl], aversion)
            offset = offset_after
        if offset == begun:
            raise _Short
        return offset

    def _read_signature(self, buffer: bytearray, offset: int) -> int:
        end = _end(buffer, offset, len(_SIGNATURE))
        if buffer[offset:end] != _SIGNATURE:
            raise MalformedReplyError("a snapshot without its signature")
        self._read = self._read_packet
        return end


def _unpack(form: struct.Struct, buffer: bytearray, offset: int) -> tuple[Any, ...]:
    if offset + form.size > len(buffer):
        raise _Short
    return form.unpack_from(buffer, offset)


def _end(buffer: bytearray, start: int, length: int) -> int:
    end = start + max(length, 0)
    if end > len(buffer):
        raise _Short
    return end


def _skip(buffer: bytearray, offset: int) -> int:
    """The offset after a string or a buffer."""
    (length,) = _unpack(_INT, buffer, offset)
    _check(length)
    return _end(buffer, offset + _INT.size, length)


def _check(length: int) -> None:
    if not -1 <= length <= LARGEST:
        raise MalformedReplyError(f"a record of {length} bytes")
