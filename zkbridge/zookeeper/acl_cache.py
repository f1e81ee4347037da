"""Let the later passes of a job reuse the ACLs that an earlier pass has read, since each one costs a request.

A server raises a znode's ``aversion`` with every change of its ACL, and a new znode at the same path has another
``czxid``. An ACL is therefore still current if a Stat that was just read from the server has the same two values. The
mirror's Stat will not do, because ACL changes fire no watch.
"""

import asyncio
from collections.abc import Sequence

from zkbridge.model.znode import Znode
from zkbridge.protocol.editing import HIDDEN_DIGEST_SUFFIX, AclEntry

# The limit for all jobs together. It holds about 350,000 znodes.
MAX_CACHE_BYTES = 48_000_000
ENTRY_OVERHEAD_BYTES = 100
ACL_ENTRY_OVERHEAD_BYTES = 250

# This leaves time to review a dry run.
IDLE_SECONDS = 120.0


class JobAcls:
    """The ACLs that one job has read over one connection."""

    def __init__(self, generation: int) -> None:
        self.generation = generation
        self.size_bytes = 0
        self.expiry: asyncio.TimerHandle | None = None
        self._by_revision: dict[str, list[AclEntry]] = {}
        # Most znodes have one of a few ACLs.
        self._distinct: dict[tuple[AclEntry, ...], list[AclEntry]] = {}

    def get(self, path: str, znode: Znode) -> list[AclEntry] | None:
        """Return the ACL of a znode whose Stat has just been read, or None."""
        return None if znode.is_unreadable else self._by_revision.get(_build_key(path, znode))

    def add(self, path: str, znode: Znode, acl: Sequence[AclEntry]) -> None:
        if (shared := self._distinct.get(tuple(acl))) is None:
            if any(entry.scheme == "digest" and entry.id.endswith(HIDDEN_DIGEST_SUFFIX) for entry in acl):
                return
            shared = self._distinct[tuple(acl)] = list(acl)
            self.size_bytes += estimate_acl_bytes(acl)
        key = _build_key(path, znode)
        if key not in self._by_revision:
            self.size_bytes += ENTRY_OVERHEAD_BYTES + len(key.encode(errors="replace"))
            self._by_revision[key] = shared


class AclCache:
    def __init__(self) -> None:
        # The least recently used job comes first.
        self._jobs: dict[str, JobAcls] = {}

    def open(self, job: str, generation: int) -> JobAcls:
        """Return the ACLs of a job. After a reconnection, the identity or the data can differ, so it starts over."""
        acls = self._jobs.pop(job, None)
        if acls is not None and acls.expiry is not None:
            acls.expiry.cancel()
        if acls is None or acls.generation != generation:
            acls = JobAcls(generation)
        acls.expiry = asyncio.get_running_loop().call_later(IDLE_SECONDS, self._jobs.pop, job, None)
        self._jobs[job] = acls
        return acls

    def ensure_capacity(self, acls: JobAcls) -> bool:
        """Drop other jobs' ACLs until there is room for another page, and return whether there is.

        A job never drops its own: each pass reads in the same order, so it would drop what it needs next.
        """
        while sum(cached.size_bytes for cached in self._jobs.values()) >= MAX_CACHE_BYTES:
            if (oldest := next((job for job, cached in self._jobs.items() if cached is not acls), None)) is None:
                return False
            if (expiry := self._jobs.pop(oldest).expiry) is not None:
                expiry.cancel()
        return True


def estimate_acl_bytes(acl: Sequence[AclEntry]) -> int:
    return sum(ACL_ENTRY_OVERHEAD_BYTES + len(entry.id) for entry in acl)


def _build_key(path: str, znode: Znode) -> str:
    return f"{znode.czxid:x} {znode.aversion}{path}"
