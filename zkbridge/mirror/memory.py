"""Estimate how much memory a tree needs, and decide whether it may be mirrored.

The need is computed from the znodes rather than measured, because a process rarely returns freed memory to the system,
and because a walk must stop before it requests what does not fit.
"""

from __future__ import annotations

import contextlib
from collections.abc import Collection, Iterator
from pathlib import Path, PurePosixPath

import psutil

from zkbridge.model.znode import STAT
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.status import TREE_TOO_LARGE

BYTES_PER_MB = 1_000_000

# The object headers and the dictionary entry of a znode, and the dictionary of a znode that has children.
ZNODE_BYTES = 150
DIRECTORY_BYTES = 300

# A reload that finds every znode changed briefly needs four times the tree's memory, mostly for the differences.
DEFAULT_MEMORY_FRACTION = 0.2

# A refused tree is read again once the servers' znode count has fallen to this fraction. A timer would make the servers
# send the same tree again and again.
RETRY_COUNT_FRACTION = 0.9

_HINT = (
    "Raise 'mirror_memory_mb' if there is enough memory, add a chroot to the connect string, list large subtrees under "
    "'hidden', or lower 'preview_bytes'. Then restart Zooscope. It also tries again once a tenth of the znodes have "
    "been deleted."
)


def estimate_name_bytes(parent: str, names: Collection[str]) -> int:
    """Estimate the memory for children of ``parent``, apart from their packed znodes.

    Whole paths are counted, because indexes and differences hold them.
    """
    return len(names) * (ZNODE_BYTES + estimate_text_bytes(parent)) + sum(map(estimate_text_bytes, names))


def estimate_text_bytes(text: str) -> int:
    return len(text) if text.isascii() else 4 * len(text)


def read_available_bytes(root: Path = Path("/")) -> int:
    """Return the host's available memory, or the limit of this process's container or service if that is lower."""
    limits: list[int] = [psutil.virtual_memory().available]
    for file in _list_cgroup_limit_files(root):
        with contextlib.suppress(OSError, ValueError):  # Without a limit, the file is missing or says "max".
            limits.append(int(file.read_text()))
    return min(limits)


def _list_cgroup_limit_files(root: Path) -> Iterator[Path]:
    """Yield the files of this process's cgroup and its ancestors. A container may have its own mounted as the root."""
    try:
        lines = (root / "proc/self/cgroup").read_text().splitlines()
    except OSError:
        return
    for line in lines:
        _, controllers, path = line.split(":", 2)
        group = PurePosixPath(path.lstrip("/"))
        for directory in (group, *group.parents):
            if not controllers:
                yield root / "sys/fs/cgroup" / directory / "memory.max"
            elif "memory" in controllers.split(","):
                yield root / "sys/fs/cgroup/memory" / directory / "memory.limit_in_bytes"


class MemoryLimit:
    """The memory that the tree may use.

    Args:
        limit_mb: The ``mirror_memory_mb`` setting. With 0, the limit follows from the available memory.

    Attributes:
        problem: Set while the tree is refused.
    """

    def __init__(self, limit_mb: int = 0) -> None:
        self.limit_bytes = limit_mb * BYTES_PER_MB or int(read_available_bytes() * DEFAULT_MEMORY_FRACTION)
        self.problem: ErrorInfo | None = None
        self._refused_count = 0
        self._retry_count: float | None = None

    def admit(self, estimated_bytes: int, znode_count: int, subject: str = "The tree") -> bool:
        """Return whether a tree of at least this size fits. If it does not, set ``problem``."""
        if estimated_bytes <= self.limit_bytes:
            return True
        message = (
            f"{subject} does not fit into Zooscope's memory limit of {self.limit_bytes / BYTES_PER_MB:,.0f} MB: it "
            f"needs an estimated {estimated_bytes / BYTES_PER_MB:,.0f} MB or more. Znodes are read on demand."
        )
        self.refuse(message, znode_count)
        return False

    def refuse(self, message: str, znode_count: int) -> None:
        self.problem = ErrorInfo(TREE_TOO_LARGE, message, _HINT)
        self._refused_count = znode_count
        self._retry_count = None

    def admit_count(self, znode_count: int) -> bool:
        """Return whether this many znodes would fit if they had no names or data."""
        return self.admit(znode_count * (ZNODE_BYTES + STAT.size), znode_count, f"The tree of {znode_count:,} znodes")

    def reconsider(self, server_znode_count: int) -> bool:
        """Clear ``problem`` and return True if enough znodes have been deleted since the tree was refused."""
        if self._retry_count is None:
            # The servers' first count may already reflect the deletions.
            self._retry_count = max(server_znode_count, self._refused_count) * RETRY_COUNT_FRACTION
        if server_znode_count < self._retry_count:
            self.problem = None
        return self.problem is None
