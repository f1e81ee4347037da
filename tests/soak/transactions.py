"""Reads the transaction logs of the servers. ZooKeeper's FileTxnLog defines their format."""

from __future__ import annotations

import struct
import zlib
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

import msgspec
from kazoo.protocol.serialization import read_buffer, read_string

from tests.soak.record import Op

_FILE = struct.Struct("!4siq")
_RECORD = struct.Struct("!qi")
# Session, number of the request, zxid, time in ms, type.
HEADER = struct.Struct("!qiqqi")
_INT = struct.Struct("!i")

# create, create2, createContainer, createTTL.
_CREATES = (1, 15, 19, 21)
# delete, deleteContainer.
_DELETES = (2, 20)
# setData, reconfig.
_WRITES = (5, 16)
_ERROR = -1
_CLOSE = -11
_MULTI = 14


class LogFormatError(Exception):
    """The logs do not have the expected format."""


def committed(homes: Sequence[Path]) -> list[Op]:
    """All changes of znodes in the logs of the servers with these folders, in the order of zxids.

    In each epoch, everything was committed up to the last transaction that most servers have. Later changes may exist
    only in the log of a server that died, and may have been dropped. These are not ``certain``.
    """
    changes: dict[int, list[Op]] = {}
    servers: Counter[int] = Counter()
    for home in homes:
        server_changes: dict[int, list[Op]] = {}
        for path in (home / "data").glob("version-2*/log.*"):
            server_changes.update(read(path.read_bytes()))
        for zxid, ops in server_changes.items():
            if changes.setdefault(zxid, ops) != ops:
                raise LogFormatError(f"servers differ about {zxid:#x}: {changes[zxid]}, {ops}")
        servers.update(server_changes.keys())
    last: dict[int, int] = {}
    for zxid, count in servers.items():
        if count > len(homes) // 2:
            last[zxid >> 32] = max(last.get(zxid >> 32, 0), zxid)
    return [
        op if zxid <= last.get(zxid >> 32, 0) else msgspec.structs.replace(op, certain=False)
        for zxid in sorted(changes)
        for op in changes[zxid]
    ]


def read(log: bytes) -> Iterator[tuple[int, list[Op]]]:
    """The zxid and the changes of each transaction in a log file."""
    for record in records(log):
        _, _, zxid, _, kind = HEADER.unpack_from(record)
        yield zxid, list(_changes(kind, record, HEADER.size, zxid))


def records(log: bytes) -> Iterator[bytes]:
    """Each transaction in a log file: a `HEADER`, and what it did."""
    if len(log) < _FILE.size:
        return  # the file is still empty
    magic, version, _ = _FILE.unpack_from(log)
    if (magic, version) != (b"ZKLG", 2):
        raise LogFormatError(f"a log begins with {magic!r}, version {version}")
    offset = _FILE.size
    while offset + _RECORD.size <= len(log):
        checksum, length = _RECORD.unpack_from(log, offset)
        offset += _RECORD.size + length + 1
        if length == 0 or log[offset - 1 : offset] != b"B":
            return  # space for later transactions, or one that a killed server did not complete
        record = log[offset - 1 - length : offset - 1]
        if zlib.adler32(record) != checksum:
            raise LogFormatError(f"a transaction that ends at byte {offset} has a wrong checksum")
        yield record


def _changes(kind: int, record: bytes, offset: int, zxid: int) -> Iterator[Op]:
    if kind in _CREATES:
        yield Op("created", read_string(record, offset)[0], zxid, zxid)
    elif kind in _DELETES:
        yield Op("deleted", read_string(record, offset)[0], zxid, zxid)
    elif kind in _WRITES:
        path, offset = read_string(record, offset)
        _, offset = read_buffer(record, offset)
        yield Op("data", path, zxid, zxid, *_INT.unpack_from(record, offset))
    elif kind == _CLOSE:
        (count,) = _INT.unpack_from(record, offset)
        offset = offset + _INT.size
        for _ in range(count):
            path, offset = read_string(record, offset)
            yield Op("deleted", path, zxid, zxid)
    elif kind == _MULTI:
        parts = []
        (count,) = _INT.unpack_from(record, offset)
        offset = offset + _INT.size
        for _ in range(count):
            (kind,) = _INT.unpack_from(record, offset)
            offset = offset + _INT.size
            part, offset = read_buffer(record, offset)
            parts.append((kind, part))
        if all(kind != _ERROR for kind, _ in parts):  # otherwise the whole multi failed
            for kind, part in parts:
                yield from _changes(kind, part, 0, zxid)
