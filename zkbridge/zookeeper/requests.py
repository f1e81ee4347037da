"""Serialize ZooKeeper requests and parse their replies.

As in kazoo, a request has a ``type``, ``serialize()`` and ``deserialize(body, offset)``. Most requests use kazoo's
serializers. The exceptions are requests that kazoo does not support and requests that contain an ACL (see
`encode_acl`). kazoo encodes an empty string as null, so a path must not be empty.

kazoo's parsers are not used, because they accept truncated data, fail on names that are not UTF-8, and unpack every
Stat. The parsers in this module return Stats and znodes *packed*, that is, as raw bytes (see `PackedZnode`). They raise
`MalformedReplyError` or `struct.error` if a reply is truncated.

- kazoo provides the error codes, permission bits and digest IDs, and the handshake in both directions. It encodes
  ``auth``, ``sasl``, ``exists``, ``getData``, ``getChildren``, ``getACL``, ``setData``, ``check``, ``sync``,
  ``reconfig`` and ``closeSession``.
- The bridge encodes the requests that kazoo lacks: ``addWatch``, ``checkWatches``, ``removeWatches``, ``multiRead``,
  ``createContainer``, ``createTTL``, ``getAllChildrenNumber``, ``getEphemerals`` and ``whoAmI``. It also encodes
  ``create2`` and ``setACL``, because kazoo sends the empty ID of an ``auth`` entry as null, and ``delete`` and
  ``multi``, because large jobs need them faster.
"""

import struct
from collections.abc import Sequence
from functools import cached_property, lru_cache
from typing import Any, ClassVar, Protocol

import msgspec
from kazoo.protocol import serialization
from kazoo.security import Permissions

from zkbridge.model.znode import STAT, PackedZnode, with_null_data
from zkbridge.protocol.editing import AclEntry
from zkbridge.protocol.znodes import ZnodeKind
from zkbridge.zookeeper.errors import ROLLED_BACK, RUNTIME_INCONSISTENCY

CONFIG_PATH = "/zookeeper/config"

_INT = struct.Struct("!i")
_MULTI_HEADER = struct.Struct("!iBi")
_MULTI_READ_REQUEST_HEADER = struct.Struct("!iBii")
_MULTI_READ_REPLY_HEADER = struct.Struct("!iBii")
_MULTI_END = _MULTI_HEADER.pack(-1, True, -1)
_GET_DATA: int = serialization.GetData.type
_GET_CHILDREN: int = serialization.GetChildren.type

# The result of one operation in a MultiRead: a packed znode, child names, or a negative error code.
MultiReadResult = PackedZnode | list[str] | int


class MalformedReplyError(ValueError):
    """The server's reply cannot be parsed."""


class ZooKeeperRequest(Protocol):
    """A request that a session can send."""

    @property
    def type(self) -> int: ...
    def serialize(self) -> bytes: ...
    def deserialize(self, body: bytes, offset: int) -> Any: ...


def encode_string(value: str) -> bytes:
    """Encode a string. Unlike kazoo's ``write_string``, this does not turn an empty string into null."""
    encoded = value.encode()
    return _INT.pack(len(encoded)) + encoded


def read_string(body: bytes, offset: int) -> tuple[str, int]:
    """Return the string at ``offset`` and the offset after it. Invalid UTF-8 is replaced.

    Raises:
        MalformedReplyError: The string is truncated.
    """
    (length,) = _INT.unpack_from(body, offset)
    start = offset + 4
    end = start + max(length, 0)
    if end > len(body):
        raise MalformedReplyError("a truncated string in a reply")
    return body[start:end].decode(errors="replace"), end


class AddWatch(msgspec.Struct, frozen=True):
    """Set a persistent watch on ``path`` and, if ``recursive``, on all its descendants."""

    path: str
    recursive: bool = True
    type: ClassVar[int] = 106

    def serialize(self) -> bytes:
        return encode_string(self.path) + _INT.pack(1 if self.recursive else 0)

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class RemoveWatches(msgspec.Struct, frozen=True):
    """Remove this connection's watches on ``path``."""

    path: str
    type: ClassVar[int] = 18

    def serialize(self) -> bytes:
        return encode_string(self.path) + _INT.pack(3)  # WatcherType.Any

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class Sync(msgspec.Struct, frozen=True):
    """Wait until the connected server has caught up with the leader."""

    path: str
    type: ClassVar[int] = serialization.Sync.type

    def serialize(self) -> bytes:
        return bytes(serialization.Sync(self.path).serialize())

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class ExistsRequest(msgspec.Struct, frozen=True):
    """Return the packed Stat. Since ZooKeeper 3.8.4, this requires read permission (ZOOKEEPER-2590).

    ``watch`` sets a one-time watch that fires when the znode is changed or deleted.
    """

    path: str
    watch: bool = False
    type: ClassVar[int] = serialization.Exists.type

    def serialize(self) -> bytes:
        return bytes(serialization.Exists(self.path, self.watch).serialize())

    def deserialize(self, body: bytes, offset: int) -> PackedZnode:
        return _slice(body, offset, STAT.size)


class UnfilteredExistsRequest(ExistsRequest, frozen=True):
    """Like `ExistsRequest`, even if the path is hidden. Its result must not reach the users of the dashboard."""


class GetDataRequest(msgspec.Struct, frozen=True):
    """Return the packed znode. If ``preview`` is set, the data is truncated to that many bytes."""

    path: str
    preview: int | None = None
    type: ClassVar[int] = serialization.GetData.type

    def serialize(self) -> bytes:
        return bytes(serialization.GetData(self.path, watcher=None).serialize())

    def deserialize(self, body: bytes, offset: int) -> PackedZnode:
        (length,) = _INT.unpack_from(body, offset)
        packed = _slice(body, offset + 4, max(length, 0) + STAT.size)
        if self.preview is not None and length > self.preview:
            return packed[: self.preview] + packed[length:]
        return with_null_data(packed) if length < 0 else packed


class GetChildrenRequest(msgspec.Struct, frozen=True):
    """Return the names of a znode's children.

    `SessionFilter` does not remove hidden znodes from the reply. Outside `zkbridge.zookeeper.multi_read`, use
    `MultiRead` instead.
    """

    path: str
    type: ClassVar[int] = serialization.GetChildren.type

    def serialize(self) -> bytes:
        return bytes(serialization.GetChildren(self.path, watcher=None).serialize())

    def deserialize(self, body: bytes, offset: int) -> list[str]:
        (count,) = _INT.unpack_from(body, offset)
        return _read_names(body, offset + 4, count)[0]


class GetAllChildrenNumber(msgspec.Struct, frozen=True):
    """Return the number of descendants, including hidden and unreadable ones. Requires ZooKeeper 3.6."""

    path: str
    type: ClassVar[int] = 104

    def serialize(self) -> bytes:
        return encode_string(self.path)

    def deserialize(self, body: bytes, offset: int) -> int:
        return int(_INT.unpack_from(body, offset)[0])


class GetConfigRequest(msgspec.Struct, frozen=True):
    """Return the packed znode at `CONFIG_PATH`, even if that path is hidden from users."""

    type: ClassVar[int] = GetDataRequest.type

    def serialize(self) -> bytes:
        return GetDataRequest(CONFIG_PATH).serialize()

    def deserialize(self, body: bytes, offset: int) -> PackedZnode:
        return GetDataRequest(CONFIG_PATH).deserialize(body, offset)


class Authenticate(msgspec.Struct, frozen=True):
    """Add an identity to the session."""

    scheme: str
    credential: str
    type: ClassVar[int] = serialization.Auth.type

    def serialize(self) -> bytes:
        return bytes(serialization.Auth(0, self.scheme, self.credential).serialize())

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class SaslToken(msgspec.Struct, frozen=True):
    """Perform one step of a SASL login, and return the server's token, which may be empty."""

    token: bytes
    type: ClassVar[int] = serialization.SASL.type

    def serialize(self) -> bytes:
        return bytes(serialization.SASL(self.token).serialize())

    def deserialize(self, body: bytes, offset: int) -> bytes:
        (length,) = _INT.unpack_from(body, offset)
        return _slice(body, offset + 4, max(length, 0))


class CloseSession(msgspec.Struct, frozen=True):
    """Close the session and the connection."""

    type: ClassVar[int] = serialization.Close.type

    def serialize(self) -> bytes:
        return bytes(serialization.Close().serialize())

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class MultiRead(msgspec.Struct, frozen=True):
    """Read the znodes in ``data``, then list those in ``children``, in a single request.

    The reply has one `MultiReadResult` per path, in that order. Data is truncated to ``preview`` bytes.
    """

    data: Sequence[str] = ()
    children: Sequence[str] = ()
    preview: int = 1_024
    type: ClassVar[int] = 22

    def serialize(self) -> bytes:
        pack = _MULTI_READ_REQUEST_HEADER.pack
        parts = []
        for kind, paths in ((_GET_DATA, self.data), (_GET_CHILDREN, self.children)):
            for path in paths:
                encoded = path.encode()
                parts.append(b"%b%b\0" % (pack(kind, False, -1, len(encoded)), encoded))
        parts.append(_MULTI_END)
        return b"".join(parts)

    def deserialize(self, body: bytes, offset: int) -> list[MultiReadResult]:
        results: list[MultiReadResult] = []
        # This loop runs once per znode, so attribute lookups are hoisted out of it.
        append = results.append
        unpack = _MULTI_READ_REPLY_HEADER.unpack_from
        size = STAT.size
        preview = self.preview
        end = len(body)
        while True:
            try:
                # `number` is the data length, the child count or the error code, depending on `kind`.
                kind, is_last, _, number = unpack(body, offset)
            except struct.error:
                if body[offset:] == _MULTI_END:
                    break
                raise MalformedReplyError("a truncated MultiRead reply") from None
            offset += 13  # The size of _MULTI_READ_REPLY_HEADER.
            if is_last:
                break
            if kind == _GET_DATA:
                length = number if number > 0 else 0
                next_offset = offset + length + size
                if next_offset > end:
                    raise MalformedReplyError("a truncated znode in a reply")
                if number < 0:
                    append(with_null_data(body[offset:next_offset]))
                elif length <= preview:
                    append(body[offset:next_offset])
                else:
                    append(body[offset : offset + preview] + body[next_offset - size : next_offset])
                offset = next_offset
            elif kind == _GET_CHILDREN:
                names, offset = _read_names(body, offset, number)
                append(names)
            elif kind == -1:
                append(number)
            else:
                raise MalformedReplyError(f"a MultiRead reply with an operation of type {kind}")
        if len(results) != len(self.data) + len(self.children):
            raise MalformedReplyError("a MultiRead reply with the wrong number of results")
        return results


def _read_names(body: bytes, offset: int, count: int) -> tuple[list[str], int]:
    """Return ``count`` strings and the offset after them. This is `read_string`, inlined for speed."""
    names: list[str] = []
    append = names.append
    unpack = _INT.unpack_from
    end = len(body)
    for _ in range(count):
        start = offset + 4
        offset = start + unpack(body, offset)[0]
        if not start <= offset <= end:
            raise MalformedReplyError("a truncated name in a reply")
        append(body[start:offset].decode(errors="replace"))
    return names, offset


def _slice(body: bytes, start: int, length: int) -> bytes:
    if start + length > len(body):
        raise MalformedReplyError("a truncated reply")
    return body[start : start + length]


# The default jute.maxbuffer. A server drops the connection if a request, including its header, is longer.
DEFAULT_MAX_REQUEST_BYTES = 1_048_575
REQUEST_HEADER_BYTES = 8

PERMISSION_BITS: dict[str, int] = {
    "r": Permissions.READ,
    "w": Permissions.WRITE,
    "c": Permissions.CREATE,
    "d": Permissions.DELETE,
    "a": Permissions.ADMIN,
}

_LONG = struct.Struct("!q")

# Maps (kind, is_sequential) to the flag of ZooKeeper's CreateMode. Containers cannot be sequential.
_CREATE_MODES: dict[tuple[ZnodeKind, bool], int] = {
    ("persistent", False): 0,
    ("ephemeral", False): 1,
    ("persistent", True): 2,
    ("ephemeral", True): 3,
    ("container", False): 4,
    ("ttl", False): 5,
    ("ttl", True): 6,
}

SUPPORTED_CREATE_MODES = frozenset(_CREATE_MODES)


class CreateRequest(msgspec.Struct, frozen=True):
    """Create a znode, and return its path and packed Stat."""

    path: str
    data: bytes | None
    acl: Sequence[AclEntry]
    kind: ZnodeKind = "persistent"
    sequential: bool = False
    ttl: int = 0

    @property
    def type(self) -> int:
        create2: int = serialization.Create2.type
        # kazoo lacks ZooKeeper's OpCode.createContainer and OpCode.createTTL.
        return {"container": 19, "ttl": 21}.get(self.kind, create2)

    def serialize(self) -> bytes:
        flags = _INT.pack(_CREATE_MODES[self.kind, self.sequential])
        ttl = _LONG.pack(self.ttl) if self.kind == "ttl" else b""
        data: bytes = serialization.write_buffer(self.data)
        return encode_string(self.path) + data + encode_acl(self.acl) + flags + ttl

    def deserialize(self, body: bytes, offset: int) -> tuple[str, PackedZnode]:
        path, offset = read_string(body, offset)
        return path, read_stat(body, offset)


class CreateWithoutStat(msgspec.Struct, frozen=True):
    """Send ``create`` in the form that ZooKeeper 3.4 knows. The result has None in place of the Stat."""

    create: CreateRequest
    type: ClassVar[int] = serialization.Create.type

    def serialize(self) -> bytes:
        return self.create.serialize()

    def deserialize(self, body: bytes, offset: int) -> tuple[str, None]:
        return read_string(body, offset)[0], None


class SetDataRequest(msgspec.Struct, frozen=True):
    """Replace the data if ``version`` matches or is -1, and return the packed Stat."""

    path: str
    data: bytes | None
    version: int
    type: ClassVar[int] = serialization.SetData.type

    def serialize(self) -> bytes:
        return bytes(serialization.SetData(self.path, self.data, self.version).serialize())

    def deserialize(self, body: bytes, offset: int) -> PackedZnode:
        return read_stat(body, offset)


class DeleteRequest(msgspec.Struct, frozen=True):
    """Delete a childless znode if ``version`` matches or is -1."""

    path: str
    version: int
    type: ClassVar[int] = serialization.Delete.type

    def serialize(self) -> bytes:
        return encode_string(self.path) + _INT.pack(self.version)

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class GetAclRequest(msgspec.Struct, frozen=True):
    """Return the ACL and the packed Stat."""

    path: str
    type: ClassVar[int] = serialization.GetACL.type

    def serialize(self) -> bytes:
        return bytes(serialization.GetACL(self.path).serialize())

    def deserialize(self, body: bytes, offset: int) -> tuple[list[AclEntry], PackedZnode]:
        stat_offset = len(body) - STAT.size
        if stat_offset < offset:
            raise MalformedReplyError("a truncated reply")
        return list(_decode_acl(body[offset:stat_offset])), body[stat_offset:]


class SetAclRequest(msgspec.Struct, frozen=True):
    """Replace the ACL if ``aversion`` matches or is -1, and return the packed Stat."""

    path: str
    acl: Sequence[AclEntry]
    aversion: int
    type: ClassVar[int] = serialization.SetACL.type

    def serialize(self) -> bytes:
        return encode_string(self.path) + encode_acl(self.acl) + _INT.pack(self.aversion)

    def deserialize(self, body: bytes, offset: int) -> PackedZnode:
        return read_stat(body, offset)


class WhoAmI(msgspec.Struct, frozen=True):
    """Return the (scheme, name) identities of this session. Requires ZooKeeper 3.7."""

    type: ClassVar[int] = 107

    def serialize(self) -> bytes:
        return b""

    def deserialize(self, body: bytes, offset: int) -> list[tuple[str, str]]:
        count, offset = _read_count(body, offset)
        identities: list[tuple[str, str]] = []
        for _ in range(count):
            scheme, offset = read_string(body, offset)
            name, offset = read_string(body, offset)
            identities.append((scheme, name))
        return identities


class GetEphemerals(msgspec.Struct, frozen=True):
    """Return the absolute paths of this session's ephemeral znodes, regardless of ACLs. Requires ZooKeeper 3.6."""

    type: ClassVar[int] = 103

    def serialize(self) -> bytes:
        return encode_string("/")

    def deserialize(self, body: bytes, offset: int) -> list[str]:
        (count,) = _INT.unpack_from(body, offset)
        return _read_names(body, offset + _INT.size, count)[0]


class CheckWatches(msgspec.Struct, frozen=True):
    """Fail with NoWatcher unless this connection watches the root. Requires ZooKeeper 3.5."""

    type: ClassVar[int] = 17

    def serialize(self) -> bytes:
        return encode_string("/") + _INT.pack(3)  # WatcherType.Any

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


def encode_acl(acl: Sequence[AclEntry]) -> bytes:
    """Encode an ACL. kazoo would send an empty ID as null, which differs from what the Java client sends."""
    return _INT.pack(len(acl)) + b"".join(map(_encode_acl_entry, acl))


@lru_cache(32)
def _encode_acl_entry(entry: AclEntry) -> bytes:
    return _INT.pack(encode_permissions(entry.perms)) + encode_string(entry.scheme) + encode_string(entry.id)


def read_acl(body: bytes, offset: int) -> tuple[list[AclEntry], int]:
    """Return the ACL at ``offset`` and the offset after it."""
    count, offset = _read_count(body, offset)
    acl: list[AclEntry] = []
    for _ in range(count):
        (perms,) = _INT.unpack_from(body, offset)
        scheme, offset = read_string(body, offset + 4)
        name, offset = read_string(body, offset)
        acl.append(AclEntry(scheme, name, decode_permissions(perms)))
    return acl, offset


@lru_cache(256)
def _decode_acl(body: bytes) -> tuple[AclEntry, ...]:
    """Decode a complete ACL. The result is cached because a tree usually has only a few distinct ACLs."""
    acl, offset = read_acl(body, 0)
    if offset != len(body):
        raise MalformedReplyError("an ACL reply that is too long")
    return tuple(acl)


def read_stat(body: bytes, offset: int) -> PackedZnode:
    if offset + STAT.size > len(body):
        raise MalformedReplyError("a truncated reply")
    return body[offset : offset + STAT.size]


def encode_permissions(perms: str) -> int:
    """Convert letters from 'cdrwa' into ZooKeeper's bit mask."""
    return sum(PERMISSION_BITS[letter] for letter in set(perms))


def decode_permissions(perms: int) -> str:
    return "".join(letter for letter in "cdrwa" if perms & PERMISSION_BITS[letter])


def _read_count(body: bytes, offset: int) -> tuple[int, int]:
    """Read a list's element count, and return it with the offset of the first element.

    The check for truncation assumes that each element takes at least 8 bytes.
    """
    (count,) = _INT.unpack_from(body, offset)
    if count * 8 > len(body) - offset:
        raise MalformedReplyError("a truncated list in a reply")
    return max(count, 0), offset + 4


# The type of a failed operation in the reply to a `Multi`.
_ERROR = -1


class CheckVersion(msgspec.Struct, frozen=True):
    """Fail the enclosing `Multi` unless the znode's data version equals ``version``."""

    path: str
    version: int
    type: ClassVar[int] = serialization.CheckVersion.type

    def serialize(self) -> bytes:
        return bytes(serialization.CheckVersion(self.path, self.version).serialize())

    def deserialize(self, body: bytes, offset: int) -> None:
        return None


class Multi(msgspec.Struct, frozen=True, dict=True):
    """Apply creates, writes, deletes and version checks atomically, and return a result code for each.

    If every code is 0, all operations were applied. Otherwise none was (see `find_failed_operation`).
    """

    ops: Sequence[ZooKeeperRequest]
    type: ClassVar[int] = serialization.Transaction.type

    def serialize(self) -> bytes:
        return self._body

    @cached_property  # It is needed twice: to check its size, and to send it.
    def _body(self) -> bytes:
        return b"".join([_MULTI_HEADER.pack(op.type, False, -1) + op.serialize() for op in self.ops]) + _MULTI_END

    def deserialize(self, body: bytes, offset: int) -> list[int]:
        codes: list[int] = []
        while True:
            kind, is_last, _ = _MULTI_HEADER.unpack_from(body, offset)
            offset += _MULTI_HEADER.size
            if is_last:
                break
            code = 0
            if kind == _ERROR:
                (code,) = _INT.unpack_from(body, offset)
                offset += _INT.size
            elif kind == serialization.Create.type:
                # The server uses this type for a persistent znode, even in reply to create2.
                _, offset = read_string(body, offset)
            elif kind == serialization.Create2.type:
                offset = read_string(body, offset)[1] + STAT.size
            elif kind == SetDataRequest.type:
                offset += STAT.size
            elif kind not in (DeleteRequest.type, CheckVersion.type):
                raise MalformedReplyError(f"a Multi reply with an operation of type {kind}")
            codes.append(code)
        if len(codes) != len(self.ops) or offset > len(body):
            raise MalformedReplyError("a Multi reply with the wrong number of results")
        return codes


def find_failed_operation(codes: Sequence[int]) -> int | None:
    """Return the index of the operation that caused a multi to fail, or None if it succeeded."""
    # Operations before the failed one report ROLLED_BACK, and those after it report RUNTIME_INCONSISTENCY.
    return next((index for index, code in enumerate(codes) if code not in (ROLLED_BACK, RUNTIME_INCONSISTENCY)), None)


class Reconfig(msgspec.Struct, frozen=True):
    """Add, change or remove servers, and return the text of the new configuration.

    ``joining`` contains lines such as ``server.4=host:…;…``, and ``leaving`` contains server IDs. ``version`` must be
    either the version of the current configuration or -1.
    """

    joining: tuple[str, ...] = ()
    leaving: tuple[str, ...] = ()
    version: int = -1
    type: ClassVar[int] = serialization.Reconfig.type

    def serialize(self) -> bytes:
        joining = ",".join(self.joining)
        leaving = ",".join(self.leaving)
        return bytes(serialization.Reconfig(joining, leaving, new_members=None, config_id=self.version).serialize())

    def deserialize(self, body: bytes, offset: int) -> str:
        (length,) = _INT.unpack_from(body, offset)
        start = offset + 4
        if length < 0 or start + length > len(body):
            raise MalformedReplyError("a truncated configuration reply")
        return body[start : start + length].decode(errors="replace")
