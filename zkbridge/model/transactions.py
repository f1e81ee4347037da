"""What the ensemble committed, transaction by transaction. Pure.

The learner hears every one from the leader. Watches tell less: fields that they leave open have their defaults.
"""

from __future__ import annotations

from typing import Literal

import msgspec

from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.editing import AclEntry
from zkbridge.protocol.znodes import ZnodeKind


class Write(msgspec.Struct, frozen=True, gc=False):
    """One change of one znode."""

    kind: Literal["created", "data", "deleted", "acl"]
    path: Path
    """As the servers spell it: Zooscope's chroot is still in it."""
    version: int = -1
    """After the change: of the data (created, data) or of the ACL (acl). -1: not known."""
    data: bytes | None = None
    """Of created and data. None: the data are null, or not known (see ``unread``)."""
    unread: bool = False
    """Whether the data are not known."""
    length: int = 0
    """Bytes of data that Zooscope may not read; -1 if they are null."""
    acl: tuple[AclEntry, ...] | None = None
    """Of created and acl. None: not known."""
    znode_kind: ZnodeKind | Literal[""] = ""
    """Of created. '': not known."""
    ttl: int = 0
    """ms; of created, for a TTL znode."""


class Unusual(msgspec.Struct, frozen=True, gc=False):
    """What clients do not see of a znode without the right to ask for it."""

    acl: tuple[AclEntry, ...]
    aversion: int


class Transaction(msgspec.Struct, frozen=True, gc=False):
    """What one zxid did. Zxids and sessions are ZooKeeper's signed 64-bit integers."""

    zxid: int
    at: Ms
    """By the leader's clock; from watches, by the bridge's."""
    session: int = 0
    """Whose request it was. 0: not known."""
    writes: tuple[Write, ...] = ()
    """In the order in which they were made. A multi has several."""
    opened: int | None = None
    """The session begins here, with this timeout in ms."""
    closed: bool = False
    """The session ends here, and ``writes`` has the ephemeral znodes that went with it."""
    expired: bool = False
    """No client asked for this end."""


class Missed(msgspec.Struct, frozen=True):
    """Transactions that nobody told: those after ``after`` up to ``until``. What follows is complete again. If both are
    the same, nothing is missing since an earlier run of Zooscope."""

    after: int
    """The last one that was told; 0 if there was none."""
    until: int
    restored: bool = False
    """The ensemble does not have all that was told before, as after it was restored from a backup. ``until`` can then
    be lower than ``after``."""
    unusual: dict[Path, Unusual] | None = None
    """All znodes that existed at ``until``, except those that everybody may do everything with, since they were
    created. None: not known."""
    owners: dict[Path, int] | None = None
    """ephemeralOwner of all containers and TTL znodes that existed at ``until``, which clients cannot tell from
    persistent ones. None: not known."""
