"""Track which paths have changed, so that a write invalidates only the topics of nearby znodes."""

from __future__ import annotations

from collections import OrderedDict

from zkbridge.model.znode import parent_of
from zkbridge.protocol.abbreviation import abbreviate_path
from zkbridge.protocol.base import Path

MAX_TRACKED_PATHS = 50_000


class PathVersions:
    """Keep a cache version for each path. These versions are unrelated to ZooKeeper's znode versions.

    The version of a path increases when the path is invalidated. It never decreases.
    """

    def __init__(self) -> None:
        self._latest = 0
        self._untracked_version = 0
        self._versions: OrderedDict[Path, int] = OrderedDict()

    def get(self, path: Path) -> int:
        return self._versions.get(abbreviate_path(path), self._untracked_version)

    def invalidate(self, path: Path, ancestor_count: int = 0) -> None:
        """Invalidate ``path`` and its nearest ``ancestor_count`` ancestors."""
        self._latest += 1
        for _ in range(ancestor_count + 1):
            key = abbreviate_path(path)
            self._versions[key] = self._latest
            self._versions.move_to_end(key)
            path = parent_of(path)
        while len(self._versions) > MAX_TRACKED_PATHS:
            # Evict the least recently invalidated path. Its version becomes the default for all untracked paths, so
            # that `get` does not return a lower version for the evicted path.
            _, self._untracked_version = self._versions.popitem(last=False)

    def invalidate_all(self) -> None:
        self._latest += 1
        self._untracked_version = self._latest
        self._versions.clear()
