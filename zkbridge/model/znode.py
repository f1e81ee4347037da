"""A znode as the mirror keeps it. Pure."""

from __future__ import annotations

import struct
from typing import Literal

import msgspec

from zkbridge.model.observations import hexadecimal
from zkbridge.protocol.znodes import ReportedZnodeKind, Stat, ZnodeKind

CONTAINER_OWNER = -(1 << 63)
"""ephemeralOwner of a container znode (EphemeralType.CONTAINER in ZooKeeper's source)."""

TTL_MASK = 0xFF00000000000000
"""The high byte of ephemeralOwner that marks a TTL znode (EphemeralType.TTL)."""

TTL_OWNER = -(1 << 56)
"""ephemeralOwner of a TTL znode, without the TTL in ms, which is added to it."""

Packed = bytes
"""The first bytes of the data, then `STAT`."""

STAT = struct.Struct("!qqqqiiiqiiq")
"""In ZooKeeper's order: czxid, mzxid, ctime, mtime, version, cversion, aversion, owner, length, children, pzxid.

For null data, ZooKeeper sends the length 0, and says outside the Stat that they are null. Here their length is -1.
"""

NULL = struct.pack("!i", -1)

_HALF = 1 << 31

_LONG, _INT = struct.Struct("!q"), struct.Struct("!i")


class Znode(msgspec.Struct, frozen=True, gc=False):
    """The Stat and the first bytes of the data. Zxids and the owner are ZooKeeper's signed 64-bit integers. If it is
    ``locked``, the bridge may not read it, and only its existence is known."""

    czxid: int = 0
    mzxid: int = 0
    pzxid: int = 0
    ctime: int = 0
    mtime: int = 0
    version: int = 0
    cversion: int = 0
    aversion: int = 0
    owner: int = 0
    data_length: int = 0
    num_children: int = 0
    data: bytes = b""
    locked: bool = False
    null: bool = False
    """Whether its data are null. ZooKeeper distinguishes this from empty data."""

    @property
    def kind(self) -> ZnodeKind:
        return kind_of(self.owner)

    @property
    def session(self) -> int:
        """The session that owns it; 0 if it is not ephemeral."""
        return self.owner if self.kind == "ephemeral" else 0


def kind_of(owner: int) -> ZnodeKind:
    """What an ephemeralOwner says."""
    if owner == 0:
        return "persistent"
    if owner == CONTAINER_OWNER:
        return "container"
    if owner & TTL_MASK == TTL_MASK:
        return "ttl"
    return "ephemeral"


def kind_shown(znode: Znode, kinds: int) -> ReportedZnodeKind:
    """Its kind, if that is known: of all znodes that were created up to the transaction ``kinds``."""
    return "unknown" if znode.owner == 0 and znode.czxid > kinds else znode.kind


def owner_of(kind: ZnodeKind | Literal[""], session: int, ttl: int) -> int:
    """The ephemeralOwner that says this. ``session`` counts only for an ephemeral znode, and ``ttl`` (ms) only for one
    with a TTL."""
    return {"ephemeral": session, "container": CONTAINER_OWNER, "ttl": TTL_OWNER | ttl}.get(kind, 0)


def pack(znode: Znode) -> Packed:
    z = znode
    return z.data + STAT.pack(
        z.czxid,
        z.mzxid,
        z.ctime,
        z.mtime,
        z.version,
        z.cversion,
        z.aversion,
        z.owner,
        -1 if z.null else z.data_length,
        z.num_children,
        z.pzxid,
    )


def unpack(packed: Packed, *, locked: bool = False) -> Znode:
    czxid, mzxid, ctime, mtime, version, cversion, aversion, owner, length, children, pzxid = STAT.unpack_from(
        packed, len(packed) - STAT.size
    )
    return Znode(
        czxid,
        mzxid,
        pzxid,
        ctime,
        mtime,
        version,
        cversion,
        aversion,
        owner,
        max(length, 0),
        children,
        packed[: -STAT.size],
        locked,
        length < 0,
    )


def czxid_of(packed: Packed) -> int:
    """The transaction that created it."""
    czxid: int = _LONG.unpack_from(packed, len(packed) - STAT.size)[0]
    return czxid


def mzxid_of(packed: Packed) -> int:
    """The transaction that set its data last."""
    mzxid: int = _LONG.unpack_from(packed, len(packed) - STAT.size + 8)[0]
    return mzxid


def length_of(packed: Packed) -> int:
    """Bytes of its data."""
    length: int = _INT.unpack_from(packed, len(packed) - 16)[0]
    return max(length, 0)


def without_data(stat: Packed) -> Packed:
    """A znode with null data, from its Stat as ZooKeeper sends it."""
    return stat[:-16] + NULL + stat[-12:]


def with_fewer_children(packed: Packed, fewer: int) -> Packed:
    """The same znode with this many fewer children in its Stat."""
    (count,) = _INT.unpack_from(packed, len(packed) - 12)
    return packed[:-12] + _INT.pack(max(0, count - fewer)) + packed[-8:]


def ahead(counter: int, of: int) -> int:
    """By how many changes one version is ahead of another; negative if it is behind.

    Versions are signed 32-bit integers that overflow: -2147483648 follows 2147483647. Newer servers skip -1
    (ZOOKEEPER-4743), but it is counted here.
    """
    return (counter - of + _HALF) % (2 * _HALF) - _HALF


def next_number(cversion: int, children: int) -> int:
    """The number of the next sequential child, from the Stat of its parent.

    It is the number of children that were ever created. The Stat has twice this number, less the current children, as a
    signed 32-bit integer that overflows.
    """
    return (cversion + children) % (2 * _HALF) // 2


def parent_of(path: str) -> str:
    """The path of the parent; '/' is its own parent."""
    return path.rpartition("/")[0] or "/"


def name_of(path: str) -> str:
    """The last segment; '' for '/'."""
    return path.rpartition("/")[2]


def join(parent: str, name: str) -> str:
    return f"/{name}" if parent == "/" else f"{parent}/{name}"


def told(znode: Znode) -> Stat:
    """Its Stat, as the protocol has it."""
    return Stat(
        hexadecimal(znode.czxid),
        hexadecimal(znode.mzxid),
        hexadecimal(znode.pzxid),
        znode.ctime,
        znode.mtime,
        znode.version,
        znode.cversion,
        znode.aversion,
        hexadecimal(znode.owner),
        znode.data_length,
        znode.num_children,
    )
