"""Requests of ZooKeeper's protocol that kazoo does not have, or that the mirror reads in its own format. Pure.

As in kazoo, a request has a ``type``, ``serialize()`` and ``deserialize(body, offset)``.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from functools import lru_cache
from typing import Any, ClassVar, Protocol

import msgspec

from zkbridge.model.znode import STAT, PackedZnode, with_null_data
from zkbridge.protocol.editing import AclEntry
from zkbridge.protocol.znodes import ZnodeKind

NO_NODE, NO_AUTH, UNIMPLEMENTED, AUTH_FAILED = -101, -102, -6, -115
NEEDS_SASL = -124
"""The server closes sessions that have not logged in as it requires."""

NOT_HERE = -10_000
"""Not an error of ZooKeeper: a znode cannot be created where `zkbridge.zookeeper.filter` hides something."""

CONFIG = "/zookeeper/config"
"""The znode with the members of the ensemble."""

_INT = struct.Struct("!i")
_HEADER = struct.Struct("!iBi")
_ASKED = struct.Struct("!iBii")
_DATA_HEADER = struct.Struct("!iBii")
_END = _HEADER.pack(-1, True, -1)
_GET_DATA, _GET_CHILDREN = 4, 8

Result = PackedZnode | list[str] | int
"""The result of one operation in a `MultiRead`: a packed znode, the names of children, or the (negative) code of an
error."""


class Malformed(ValueError):
    """Raised for a reply that is not valid."""


class Sent(Protocol):
    """A request that a session can send."""

    @property
    def type(self) -> int: ...
    def serialize(self) -> bytes: ...
    def deserialize(self, body: bytes, offset: int) -> Any: ...


def text(value: str) -> bytes:
    encoded = value.encode()
    return _INT.pack(len(encoded)) + encoded


def read_text(body: bytes, offset: int) -> tuple[str, int]:
    """A string, and the offset after it. Invalid UTF-8 is replaced."""
    (length,) = _INT.unpack_from(body, offset)
    start = offset + 4
    end = start + max(length, 0)
    if end > len(body):
        raise Malformed("a truncated string in a reply")
    return body[start:end].decode(errors="replace"), end


class AddWatch(msgspec.Struct, frozen=True):
    """A watch that stays: on ``path`` only, or with ``recursive`` also on everything below. The reply is empty."""

    path: str
    recursive: bool = True
    type: ClassVar[int] = 106

    def serialize(self) -> bytes:
        return text(self.path) + _INT.pack(1 if self.recursive else 0)

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class Sync(msgspec.Struct, frozen=True):
    """The reply comes when this server has caught up with the leader."""

    path: str
    type: ClassVar[int] = 9

    def serialize(self) -> bytes:
        return text(self.path)

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class ReadStat(msgspec.Struct, frozen=True):
    """Only the Stat. Since ZooKeeper 3.8.4 it needs the permission to read, too (ZOOKEEPER-2590). The reply is packed,
    without data. ``watch`` sets a watch that fires once, when the znode is changed or deleted."""

    path: str
    watch: bool = False
    type: ClassVar[int] = 3

    def serialize(self) -> bytes:
        return text(self.path) + (b"\1" if self.watch else b"\0")

    def deserialize(self, body: bytes, offset: int) -> PackedZnode:
        return _slice(body, offset, STAT.size)


class ReadData(msgspec.Struct, frozen=True):
    """The reply has the data and the Stat, packed. At most ``preview`` bytes of data are kept; None keeps all."""

    path: str
    preview: int | None = None
    type: ClassVar[int] = 4

    def serialize(self) -> bytes:
        return text(self.path) + b"\0"

    def deserialize(self, body: bytes, offset: int) -> PackedZnode:
        (length,) = _INT.unpack_from(body, offset)
        packed = _slice(body, offset + 4, max(length, 0) + STAT.size)
        if self.preview is not None and length > self.preview:
            return packed[: self.preview] + packed[length:]
        return with_null_data(packed) if length < 0 else packed


class ReadChildren(msgspec.Struct, frozen=True):
    """The reply has the names of the children. `Filter` does not handle this request, so callers use `MultiRead`."""

    path: str
    type: ClassVar[int] = _GET_CHILDREN

    def serialize(self) -> bytes:
        return text(self.path) + b"\0"

    def deserialize(self, body: bytes, offset: int) -> list[str]:
        (count,) = _INT.unpack_from(body, offset)
        return _read_names(body, offset + 4, count)[0]


class ReadConfig(msgspec.Struct, frozen=True):
    """`ReadData` of `CONFIG` for the bridge itself, which needs it even if the znode is hidden."""

    type: ClassVar[int] = ReadData.type

    def serialize(self) -> bytes:
        return ReadData(CONFIG).serialize()

    def deserialize(self, body: bytes, offset: int) -> PackedZnode:
        return ReadData(CONFIG).deserialize(body, offset)


class Authenticate(msgspec.Struct, frozen=True):
    """Adds an identity to the session. The reply is empty."""

    scheme: str
    credential: str
    type: ClassVar[int] = 100

    def serialize(self) -> bytes:
        return _INT.pack(0) + text(self.scheme) + text(self.credential)

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class SaslToken(msgspec.Struct, frozen=True):
    """One step of a SASL login. The reply has the server's token, which may be empty."""

    token: bytes
    type: ClassVar[int] = 102

    def serialize(self) -> bytes:
        return _INT.pack(len(self.token)) + self.token

    def deserialize(self, body: bytes, offset: int) -> bytes:
        (length,) = _INT.unpack_from(body, offset)
        return _slice(body, offset + 4, max(length, 0))


class CloseSession(msgspec.Struct, frozen=True):
    """Ends the session and the connection."""

    type: ClassVar[int] = -11

    def serialize(self) -> bytes:
        return b""

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class MultiRead(msgspec.Struct, frozen=True):
    """Many reads in one request: first the data of ``data``, then the names of the children of ``children``. The reply
    has one `Result` for each, in this order. At most ``preview`` bytes of data are kept."""

    data: Sequence[str] = ()
    children: Sequence[str] = ()
    preview: int = 1_024
    type: ClassVar[int] = 22

    def serialize(self) -> bytes:
        pack, parts = _ASKED.pack, []
        for kind, paths in ((_GET_DATA, self.data), (_GET_CHILDREN, self.children)):
            for path in paths:
                encoded = path.encode()
                parts.append(b"%b%b\0" % (pack(kind, False, -1, len(encoded)), encoded))
        parts.append(_END)
        return b"".join(parts)

    def deserialize(self, body: bytes, offset: int) -> list[Result]:
        results: list[Result] = []
        add, unpack, size, preview = results.append, _DATA_HEADER.unpack_from, STAT.size, self.preview
        end = len(body)
        while True:
            try:
                kind, done, _, number = unpack(body, offset)
            except struct.error:
                if body[offset:] == _END:
                    break
                raise Malformed("a truncated MultiRead reply") from None
            offset += 13
            if done:
                break
            if kind == _GET_DATA:
                length = number if number > 0 else 0
                after = offset + length + size
                if after > end:
                    raise Malformed("a truncated znode in a reply")
                if number < 0:
                    add(with_null_data(body[offset:after]))
                elif length <= preview:
                    add(body[offset:after])
                else:
                    add(body[offset : offset + preview] + body[after - size : after])
                offset = after
            elif kind == _GET_CHILDREN:
                names, offset = _read_names(body, offset, number)
                add(names)
            elif kind == -1:
                add(number)
            else:
                raise Malformed(f"a MultiRead reply with an operation of type {kind}")
        if len(results) != len(self.data) + len(self.children):
            raise Malformed("a MultiRead reply with the wrong number of results")
        return results


def _read_names(body: bytes, offset: int, count: int) -> tuple[list[str], int]:
    """``count`` strings and the offset after them: `read_text` for a million."""
    names: list[str] = []
    add, unpack, end = names.append, _INT.unpack_from, len(body)
    for _ in range(count):
        start = offset + 4
        offset = start + unpack(body, offset)[0]
        if not start <= offset <= end:
            raise Malformed("a truncated name in a reply")
        add(body[start:offset].decode(errors="replace"))
    return names, offset


def _slice(body: bytes, start: int, length: int) -> bytes:
    if start + length > len(body):
        raise Malformed("a truncated reply")
    return body[start : start + length]


# Requests that change one znode, and those on ACLs. Pure.
#
# Like all of `zkbridge.zookeeper.requests` they are read strictly: a reply that breaks off is `Malformed`.

USUAL_REQUEST = 1_048_575
"""Bytes of the longest request that a server takes unless its ``jute.maxbuffer`` says otherwise (`limits.takes`); at a
longer one it drops the connection. What stands before a request's body counts too, `BEFORE` bytes."""

BEFORE = 8

PERMS = {"r": 1, "w": 2, "c": 4, "d": 8, "a": 16}

_LONG = struct.Struct("!q")
_FLAGS: dict[tuple[ZnodeKind, bool], int] = {
    ("persistent", False): 0,
    ("ephemeral", False): 1,
    ("persistent", True): 2,
    ("ephemeral", True): 3,
    ("container", False): 4,
    ("ttl", False): 5,
    ("ttl", True): 6,
}
"""CreateMode, by kind and whether it is sequential. There are no sequential containers."""

KINDS = frozenset(_FLAGS)


class Make(msgspec.Struct, frozen=True):
    """Creates a znode. The reply has its path and its packed Stat."""

    path: str
    data: bytes | None
    acl: Sequence[AclEntry]
    kind: ZnodeKind = "persistent"
    sequential: bool = False
    ttl: int = 0

    @property
    def type(self) -> int:
        return {"container": 19, "ttl": 21}.get(self.kind, 15)

    def serialize(self) -> bytes:
        flags = _INT.pack(_FLAGS[self.kind, self.sequential])
        ttl = _LONG.pack(self.ttl) if self.kind == "ttl" else b""
        return text(self.path) + _blob(self.data) + write_acl(self.acl) + flags + ttl

    def deserialize(self, body: bytes, offset: int) -> tuple[str, PackedZnode]:
        path, offset = read_text(body, offset)
        return path, read_stat(body, offset)


class WriteData(msgspec.Struct, frozen=True):
    """Replaces the data if their version is ``version``; -1 means any. The reply has the packed Stat."""

    path: str
    data: bytes | None
    version: int
    type: ClassVar[int] = 5

    def serialize(self) -> bytes:
        return text(self.path) + _blob(self.data) + _INT.pack(self.version)

    def deserialize(self, body: bytes, offset: int) -> PackedZnode:
        return read_stat(body, offset)


class Remove(msgspec.Struct, frozen=True):
    """Deletes a znode without children, if its version is ``version``. The reply is empty."""

    path: str
    version: int
    type: ClassVar[int] = 2

    def serialize(self) -> bytes:
        return text(self.path) + _INT.pack(self.version)

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class ReadAcl(msgspec.Struct, frozen=True):
    """The reply has the ACL and the packed Stat."""

    path: str
    type: ClassVar[int] = 6

    def serialize(self) -> bytes:
        return text(self.path)

    def deserialize(self, body: bytes, offset: int) -> tuple[list[AclEntry], PackedZnode]:
        at = len(body) - STAT.size
        if at < offset:
            raise Malformed("a truncated reply")
        return list(_read_whole_acl(body[offset:at])), body[at:]


class WriteAcl(msgspec.Struct, frozen=True):
    """Replaces the ACL if its version is ``aversion``; -1 means any. The reply has the packed Stat."""

    path: str
    acl: Sequence[AclEntry]
    aversion: int
    type: ClassVar[int] = 7

    def serialize(self) -> bytes:
        return text(self.path) + write_acl(self.acl) + _INT.pack(self.aversion)

    def deserialize(self, body: bytes, offset: int) -> PackedZnode:
        return read_stat(body, offset)


class WhoAmI(msgspec.Struct, frozen=True):
    """The reply has the identities of this session, with scheme and name. Servers before 3.7 do not know this
    request."""

    type: ClassVar[int] = 107

    def serialize(self) -> bytes:
        return b""

    def deserialize(self, body: bytes, offset: int) -> list[tuple[str, str]]:
        count, offset = _count(body, offset)
        found: list[tuple[str, str]] = []
        for _ in range(count):
            scheme, offset = read_text(body, offset)
            name, offset = read_text(body, offset)
            found.append((scheme, name))
        return found


class GetEphemerals(msgspec.Struct, frozen=True):
    """List the full paths of this session's ephemeral znodes, regardless of ACLs and chroot. Requires ZooKeeper 3.6."""

    type: ClassVar[int] = 103

    def serialize(self) -> bytes:
        return text("/")

    def deserialize(self, body: bytes, offset: int) -> list[str]:
        (count,) = _INT.unpack_from(body, offset)
        return _read_names(body, offset + _INT.size, count)[0]


def write_acl(acl: Sequence[AclEntry]) -> bytes:
    entries = (_INT.pack(bits(ace.perms)) + text(ace.scheme) + text(ace.id) for ace in acl)
    return _INT.pack(len(acl)) + b"".join(entries)


def read_acl(body: bytes, offset: int) -> tuple[list[AclEntry], int]:
    """An ACL and the offset after it."""
    count, offset = _count(body, offset)
    acl: list[AclEntry] = []
    for _ in range(count):
        (perms,) = _INT.unpack_from(body, offset)
        scheme, offset = read_text(body, offset + 4)
        name, offset = read_text(body, offset)
        acl.append(AclEntry(scheme, name, letters(perms)))
    return acl, offset


@lru_cache(256)
def _read_whole_acl(body: bytes) -> tuple[AclEntry, ...]:
    """Of thousands of znodes most have the same few."""
    acl, offset = read_acl(body, 0)
    if offset != len(body):
        raise Malformed("an ACL reply that is too long")
    return tuple(acl)


def read_stat(body: bytes, offset: int) -> PackedZnode:
    if offset + STAT.size > len(body):
        raise Malformed("a truncated reply")
    return body[offset : offset + STAT.size]


def bits(perms: str) -> int:
    """ZooKeeper's number for letters from 'cdrwa'."""
    return sum(PERMS[letter] for letter in set(perms))


def letters(perms: int) -> str:
    return "".join(letter for letter in "cdrwa" if perms & PERMS[letter])


def _blob(data: bytes | None) -> bytes:
    return _INT.pack(-1) if data is None else _INT.pack(len(data)) + data


def _count(body: bytes, offset: int) -> tuple[int, int]:
    """How many records follow, -1 for none, and the offset after that. Each takes 8 bytes at least."""
    (count,) = _INT.unpack_from(body, offset)
    if count * 8 > len(body) - offset:
        raise Malformed("a truncated list in a reply")
    return max(count, 0), offset + 4


# Many changes in one transaction: all of them happen, or none. Pure.

ROLLED_BACK, NOT_TRIED = 0, -2
"""Codes in a refused transaction, for the operations before and after the one that was wrong."""

_CREATE, _CREATE2, _DELETE, _SET, _CHECK, _ERROR = 1, 15, 2, 5, 13, -1


class Check(msgspec.Struct, frozen=True):
    """Changes nothing, and fails if the version of the znode's data is not ``version``. Only for a `Multi`."""

    path: str
    version: int
    type: ClassVar[int] = _CHECK

    def serialize(self) -> bytes:
        return text(self.path) + _INT.pack(self.version)

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class Multi(msgspec.Struct, frozen=True):
    """One transaction of ``ops``: `Make`, `WriteData`, `Remove` and `Check`. The reply has a code for each. If all are
    0, everything was done. Otherwise nothing was, and one code is the error."""

    ops: Sequence[Sent]
    type: ClassVar[int] = 14

    def serialize(self) -> bytes:
        return b"".join(_HEADER.pack(op.type, False, -1) + op.serialize() for op in self.ops) + _END

    def deserialize(self, body: bytes, offset: int) -> list[int]:
        codes: list[int] = []
        while True:
            kind, done, _ = _HEADER.unpack_from(body, offset)
            offset += _HEADER.size
            if done:
                break
            code = 0
            if kind == _ERROR:
                (code,) = _INT.unpack_from(body, offset)
                offset += _INT.size
            elif kind == _CREATE:  # of a persistent znode, however it was asked for
                _, offset = read_text(body, offset)
            elif kind == _CREATE2:
                offset = read_text(body, offset)[1] + STAT.size
            elif kind == _SET:
                offset += STAT.size
            elif kind not in (_DELETE, _CHECK):
                raise Malformed(f"a Multi reply with an operation of type {kind}")
            codes.append(code)
        if len(codes) != len(self.ops) or offset > len(body):
            raise Malformed("a Multi reply with the wrong number of results")
        return codes


def blamed(codes: Sequence[int]) -> int | None:
    """The number of the operation that made a transaction fail; None if it succeeded."""
    return next((at for at, code in enumerate(codes) if code not in (ROLLED_BACK, NOT_TRIED)), None)


# The request that changes who belongs to the ensemble. Pure.

_NULL = _INT.pack(-1)


class Reconfig(msgspec.Struct, frozen=True):
    """Adds or changes servers (``server.4=host:…;…``) and removes ids, if the version of the configuration is
    ``version``; -1 means any. The reply has the text of the new configuration."""

    joining: tuple[str, ...] = ()
    leaving: tuple[str, ...] = ()
    version: int = -1
    type: ClassVar[int] = 16

    def serialize(self) -> bytes:
        return _list(self.joining) + _list(self.leaving) + _NULL + _LONG.pack(self.version)

    def deserialize(self, body: bytes, offset: int) -> str:
        (length,) = _INT.unpack_from(body, offset)
        start = offset + 4
        if length < 0 or start + length > len(body):
            raise Malformed("a truncated configuration reply")
        return body[start : start + length].decode(errors="replace")


def _list(items: tuple[str, ...]) -> bytes:
    return text(",".join(items)) if items else _NULL
