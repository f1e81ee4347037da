"""Remember the ACLs with which jobs have created znodes, so that nothing has to ask a server for them.

A znode whose ``czxid`` is that of a job's transaction, and whose ``aversion`` is still 0, has the ACL that the job
sent. Most transactions give all their znodes the same ACL, so one entry usually covers hundreds of znodes.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from typing import NamedTuple

from cachetools import FIFOCache

from zkbridge.protocol.editing import OPEN_ACL, AclEntry, Operation
from zkbridge.zookeeper.acl_cache import ENTRY_OVERHEAD_BYTES, estimate_acl_bytes
from zkbridge.zookeeper.requests import decode_permissions, encode_permissions

# This holds several million znodes, or about 50,000 if each has a different ACL.
MAX_BYTES = 24_000_000

Acl = tuple[AclEntry, ...]


class _Transaction(NamedTuple):
    """The most common ACL of the new znodes, and the others by path. An empty ACL is one that must be read."""

    common: Acl
    others: dict[str, Acl]


class CreatedAcls:
    """``get_generation`` returns `Session.generation`. After a reconnection, the identity or the data can differ."""

    def __init__(self, get_generation: Callable[[], int]) -> None:
        self._get_generation = get_generation
        # The key is a generation and a zxid.
        self._transactions: FIFOCache[tuple[int, int], _Transaction] = FIFOCache(MAX_BYTES, _estimate_bytes)

    def add(self, generation: int, zxid: int, ops: Sequence[Operation], may_read: Callable[[Acl], bool]) -> None:
        """Note a transaction that was sent in ``generation``. For ``may_read``, see `Mirror.may_read`."""
        acls = {op.path: () if op.temporary_perms else tuple(op.acl) or OPEN_ACL for op in ops if op.action == "create"}
        if not acls:
            return
        counts = Counter(acls.values())
        stored = {acl: _predict_reply(acl, may_read) for acl in counts}
        ((common, _),) = counts.most_common(1)
        others = {path: stored[acl] for path, acl in acls.items() if acl != common}
        self._transactions[generation, zxid] = _Transaction(stored[common], others)

    def get(self, path: str, czxid: int, aversion: int) -> Acl | None:
        """Return the ACL of a readable znode, or None if it must be read."""
        transaction = self._transactions.get((self._get_generation(), czxid))
        if transaction is None or aversion != 0:
            return None
        return transaction.others.get(path, transaction.common) or None


def _predict_reply(acl: Acl, may_read: Callable[[Acl], bool]) -> Acl:
    """Return what a server would report for a znode that was created with ``acl``, or () if that is uncertain.

    The leader drops duplicates, and replaces an ``auth`` entry (PrepRequestProcessor.fixupACL). A server hides digests
    unless the session has ADMIN, which is certain if the entries that grant it would let Zooscope read.
    """
    schemes = {entry.scheme for entry in acl}
    admins = tuple(AclEntry(entry.scheme, entry.id, "r") for entry in acl if "a" in entry.perms)
    if "auth" in schemes or ("digest" in schemes and not may_read(admins)):
        return ()
    entries = (AclEntry(entry.scheme, entry.id, decode_permissions(encode_permissions(entry.perms))) for entry in acl)
    return tuple(dict.fromkeys(entries))


def _estimate_bytes(transaction: _Transaction) -> int:
    paths = sum(ENTRY_OVERHEAD_BYTES + len(path) for path in ("", *transaction.others))
    return paths + sum(map(estimate_acl_bytes, {transaction.common, *transaction.others.values()}))
