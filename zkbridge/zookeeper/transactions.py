"""Reads transactions as servers write them into their logs and send them to each other. Pure.

A record is a header, then what its type needs, then in newer servers (3.6) a digest of the tree, which is ignored.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterable

import msgspec

from zkbridge.model.transactions import Transaction, Write
from zkbridge.protocol.base import Path
from zkbridge.protocol.editing import AclEntry
from zkbridge.protocol.znodes import ZnodeKind
from zkbridge.zookeeper.requests import MalformedReplyError, read_acl, read_string

_HEADER = struct.Struct("!qiqqi")
"""Session, number of the request, zxid, time, type."""
HEADER = _HEADER.size
"""Bytes. No two transactions have the same."""
_INT, _LONG = struct.Struct("!i"), struct.Struct("!q")
_PART = struct.Struct("!ii")
_DIGEST = 12
"""Bytes."""

_CREATES: dict[int, ZnodeKind] = {1: "persistent", 15: "persistent", 19: "container", 21: "ttl"}
"""create, create2, createContainer, createTTL."""
_MAY_BE_EPHEMERAL = (1, 15)
_DELETES = (2, 20)
"""delete, deleteContainer."""
_SETS = (5, 16)
"""setData, reconfig."""
_SET_ACL, _CHECK, _MULTI = 7, 13, 14
_OPEN, _CLOSE, _ERROR = -10, -11, -1


def zxid_of(record: bytes) -> int:
    """Raise `MalformedReplyError`."""
    if len(record) < HEADER:
        raise MalformedReplyError("a truncated transaction")
    zxid: int = _HEADER.unpack_from(record)[2]
    return zxid


def read(record: bytes) -> Transaction:
    """One transaction. Raise `MalformedReplyError`, also for types that Zooscope does not know.

    The end of a session has the znodes that went with it only as far as the record lists them: servers before 3.6 do
    not. A request that failed is a transaction without writes.
    """
    try:
        session, request, zxid, at, kind = _HEADER.unpack_from(record)
        rest = HEADER
        if kind == _OPEN:
            return Transaction(zxid, at, session, opened_timeout_ms=_INT.unpack_from(record, rest)[0])
        if kind == _CLOSE:
            gone = tuple(Write("deleted", path) for path in _listed(record, rest))
            # Only requests of clients have numbers.
            return Transaction(zxid, at, session, gone, closes_session=True, is_expiry=request == 0)
        return Transaction(zxid, at, session, tuple(_writes(kind, record, rest)))
    except (struct.error, IndexError) as error:
        raise MalformedReplyError(f"a truncated transaction ({error})") from None


def _writes(kind: int, record: bytes, at: int) -> Iterable[Write]:
    if kind in _SETS:
        path, at = read_string(record, at)
        data, at = _data(record, at)
        return (Write("data", path, _INT.unpack_from(record, at)[0], data),)
    if kind in _CREATES:
        path, at = read_string(record, at)
        data, at = _data(record, at)
        acl, at = read_acl(record, at)
        ephemeral = kind in _MAY_BE_EPHEMERAL and record[at]
        ttl = _LONG.unpack_from(record, at + _INT.size)[0] if _CREATES[kind] == "ttl" else 0
        znode_kind = "ephemeral" if ephemeral else _CREATES[kind]
        return (Write("created", path, 0, data, acl=tuple(acl), znode_kind=znode_kind, ttl_ms=ttl),)
    if kind in _DELETES:
        return (Write("deleted", read_string(record, at)[0]),)
    if kind == _SET_ACL:
        path, at = read_string(record, at)
        acl, at = read_acl(record, at)
        return (Write("acl", path, _INT.unpack_from(record, at)[0], acl=tuple(acl)),)
    if kind == _MULTI:
        return _multi(record, at)
    if kind in (_ERROR, _CHECK):
        return ()
    raise MalformedReplyError(f"a transaction of unknown type {kind}")


def _multi(record: bytes, at: int) -> list[Write]:
    (count,) = _INT.unpack_from(record, at)
    at += _INT.size
    writes: list[Write] = []
    failed = False
    for _ in range(count):
        kind, length = _PART.unpack_from(record, at)
        at += _PART.size + max(length, 0)
        if at > len(record):
            raise MalformedReplyError("a truncated operation in a transaction")
        failed = failed or kind == _ERROR
        writes += _writes(kind, record[at - max(length, 0) : at], 0)
    return [] if failed else writes


def _data(record: bytes, at: int) -> tuple[bytes | None, int]:
    (length,) = _INT.unpack_from(record, at)
    at += _INT.size
    if length < 0:
        return None, at
    if at + length > len(record):
        raise MalformedReplyError("truncated data in a transaction")
    return record[at : at + length], at + length


def _listed(record: bytes, at: int) -> list[Path]:
    """The paths that the end of a session lists; none where only a digest follows, or nothing."""
    if at == len(record):
        return []
    try:
        (count,) = _INT.unpack_from(record, at)
        at += _INT.size
        paths: list[Path] = []
        for _ in range(count):
            path, at = read_string(record, at)
            if not path.startswith("/"):
                return []
            paths.append(path)
    except (struct.error, MalformedReplyError):
        return []
    return paths if len(record) - at in (0, _DIGEST) else []


class Znodes:
    """What must be remembered of znodes to understand later transactions: whose the ephemerals are, and which data
    Zooscope may not read. ``may_read`` decides that by an ACL. Paths are those of the servers."""

    def __init__(self, may_read: Callable[[tuple[AclEntry, ...]], bool]) -> None:
        self.may_read = may_read
        self.locked: set[Path] = set()
        self._owners: dict[Path, int] = {}
        self._owned: dict[int, dict[Path, None]] = {}

    def own(self, path: Path, session: int) -> None:
        self._owners[path] = session
        self._owned.setdefault(session, {})[path] = None

    def take(self, transaction: Transaction) -> Transaction:
        """The same transaction, with all znodes that went with a session, and without data that Zooscope may not
        read."""
        writes = transaction.writes
        if transaction.closes_session:
            told = {write.path for write in writes}
            rest = [path for path in self._owned.get(transaction.session, ()) if path not in told]
            writes = (*writes, *(Write("deleted", path) for path in rest))
        seen = tuple([self._take(write, transaction.session) for write in writes])
        return transaction if seen == transaction.writes else msgspec.structs.replace(transaction, writes=seen)

    def _take(self, write: Write, session: int) -> Write:
        path = write.path
        if write.kind == "deleted":
            self.locked.discard(path)
            owner = self._owners.pop(path, None)
            if owner is not None:
                owned = self._owned[owner]
                del owned[path]
                if not owned:
                    del self._owned[owner]
            return write
        if write.acl is not None:
            (self.locked.discard if self.may_read(write.acl) else self.locked.add)(path)
        if write.znode_kind == "ephemeral":
            self.own(path, session)
        if write.kind != "acl" and path in self.locked:
            return unread(write)
        return write


def unread(write: Write) -> Write:
    """The same without its data."""
    if write.is_data_unknown:
        return write
    length = -1 if write.data is None else len(write.data)
    return msgspec.structs.replace(write, data=None, is_data_unknown=True, length=length)
