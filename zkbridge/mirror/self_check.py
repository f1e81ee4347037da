"""The self-check: which znodes to compare with the ensemble next, and the results. Pure.

It also finds changes without events: changes of ACLs, and changes of znodes that the session may not read. For some
paths, other code asks for this at once.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from itertools import islice

from zkbridge.mirror.batch import Batch
from zkbridge.mirror.tree import Difference, Tree
from zkbridge.mirror.walk import PER_NAME
from zkbridge.model.visibility import with_ancestors
from zkbridge.model.znode import Znode, join, parent_of
from zkbridge.protocol.base import Ms

log = logging.getLogger(__name__)

STEP = 64
"""Znodes compared in one step."""


class SelfCheck:
    """Goes round the tree in steps of `STEP` znodes. Directories whose number of children is in doubt come first."""

    def __init__(self, tree: Tree) -> None:
        self.checked = 0
        """Znodes compared so far."""
        self.mismatches = 0
        """The number of these that were wrong in the tree. The cause is a bug, or a znode that was locked and then
        deleted."""
        self.last_mismatch: Ms | None = None
        """When the last of them was found."""
        self._tree = tree
        self._round: Iterator[str] = iter(())
        self._doubtful: set[str] = set()
        self._unread: set[str] = set()
        self._asked: dict[str, None] = {}
        self._waiting: list[Callable[[], None]] = []

    def ask(self, paths: Iterable[str], then: Callable[[], None]) -> None:
        """Compare ``paths`` in the next batch, and also what the last batch has left. Then call ``then``."""
        self._asked.update(dict.fromkeys(paths))
        self._waiting.append(then)

    def give_up(self) -> None:
        """There is no connection, so nobody needs to wait for an answer."""
        self._asked.clear()
        waiting, self._waiting = self._waiting, []
        for then in waiting:
            then()

    def restart(self) -> None:
        """The whole tree was read again."""
        self._round = self._paths()
        self._doubtful.clear()
        self._unread.clear()

    def batch(self, *, due: bool) -> Batch | None:
        """What to compare next: the requested paths and, if it is ``due``, the next znodes of the round."""
        if not due and not self._waiting:
            return None
        lists = list(islice(self._doubtful, None if self._waiting else STEP))
        self._doubtful.difference_update(lists)
        paths = self.unread()
        for path in self._asked:
            (lists if self._is_listed_sooner(path) else paths).append(path)
        # The ACL of any ancestor can conceal a name, and an ancestor may be missing from the tree for that reason.
        paths += sorted(with_ancestors(self._asked) - self._asked.keys())
        if due:
            step = list(islice(self._round, STEP))
            if not step:
                self._round = self._paths()
            paths += step
        batch = Batch([], paths, lists, self_check=True, then=self._waiting)
        self._asked, self._waiting = {}, []
        return batch

    def _is_listed_sooner(self, path: str) -> bool:
        """Whether a list of its children is shorter than its data. The same permission is needed for both."""
        znode = self._tree.get(path)
        return znode is not None and PER_NAME * znode.num_children < znode.data_length

    def unread(self) -> list[str]:
        """Remove and return paths from lists of children that have never been read."""
        unread, self._unread = list(self._unread), set()
        return unread

    def missing(self, batch: Batch, later: Container[str]) -> dict[str, None]:
        """Children that are in the tree but not in a new list. Paths in ``later`` will be read again anyway."""
        gone: dict[str, None] = {}
        for path, names in batch.names.items():
            known = set(self._tree.names(path))
            if path in self._tree.unreadable:  # it was locked, but its children could be listed now
                self._unread.add(path)
            gone.update((child, None) for name in known.difference(names) if (child := join(path, name)) not in later)
            self._unread.update(join(path, name) for name in set(names) - known)
        return gone

    def doubt(self, states: Mapping[str, Znode | None], later: Container[str], unseen: Sequence[Difference]) -> None:
        """Remember directories whose children must be listed again, because the tree may have other ones.

        This is so if the Stat has another number of children, or if ``unseen`` has a change of the children for which
        no event came.
        """
        moved = {each.path for each in unseen if each.old and each.new and each.old.pzxid != each.new.pzxid}
        for path, znode in states.items():
            if znode is None or znode.is_unreadable or path in later:
                continue
            if path in moved or znode.num_children != len(self._tree.names(path)):
                self._doubtful.add(path)

    def count(self, batch: Batch, differences: Sequence[Difference], now: Ms) -> None:
        """Count the znodes of a batch, and those that were wrong. ``differences``: what the batch changed in the
        tree."""
        self.checked += len(batch.paths)
        wrong = [d.path for d in differences if self._is_mistaken(d)]
        if wrong:
            self.mismatches, self.last_mismatch = self.mismatches + len(wrong), now
            log.warning("the consistency check corrected %d stale znodes, including %r", len(wrong), wrong[0])

    def _paths(self) -> Iterator[str]:
        """Every path of the tree once, one directory after the other. The tree may change during this."""
        yield "/"
        for parent in self._tree.parents():
            for name in list(self._tree.names(parent)):
                yield join(parent, name)

    def _is_mistaken(self, difference: Difference) -> bool:
        """Whether the tree was wrong. Changes of ACLs and of znodes that the session may not read do not count, because
        no event reports them."""
        old, new = difference.old, difference.new
        if old is not None and new is not None:
            return (old.czxid, old.mzxid) != (new.czxid, new.mzxid) and not (old.is_unreadable or new.is_unreadable)
        path, found = difference.path, old or new or Znode()
        locked = found.is_unreadable or (
            old is None and found.aversion > 0
        )  # it may have been locked when it was created
        while path != "/" and not locked:
            path = parent_of(path)
            locked = path in self._tree.unreadable
        return not locked
