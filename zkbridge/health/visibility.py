"""Decide whether a problem may be shown, based on the znodes that it reveals."""

from __future__ import annotations

from collections.abc import Iterable

from zkbridge.model.hidden import PathFilter
from zkbridge.model.visibility import CURRENT_ZXID, MirroredTree, Visibility
from zkbridge.protocol.base import Path, Sources

MAX_REVOKED_PATHS = 1_000


class ProblemVisibility:
    """Apply the visibility policy, and remember the znodes to which Zooscope has lost read access.

    Scan results can mention znodes that no longer exist. A problem that was hidden because its znode
    became unreadable must stay hidden after that znode is deleted.
    """

    def __init__(self, hidden: PathFilter, tree: MirroredTree) -> None:
        self._tree = tree
        self._visibility = Visibility(hidden, tree)
        self._protected_until: dict[Path, int] = {}

    def allows(self, sources: Sources) -> bool:
        return self._visibility.allows(sources, self._protected_until)

    def revoke(self, paths: Iterable[Path]) -> None:
        latest_paths = [*self._protected_until, *paths][-MAX_REVOKED_PATHS:]
        self._protected_until = dict.fromkeys(latest_paths, CURRENT_ZXID)

    def forget_readable(self) -> None:
        """Stop hiding each revoked path whose znode now exists and is readable."""
        for path in list(self._protected_until):
            if self._tree.get(path) is not None and path not in self._tree.unreadable:
                del self._protected_until[path]
