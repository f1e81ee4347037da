"""Detect the parent znodes whose sequence counter would be reset by a copy, move, import or restore job.

ZooKeeper takes the suffix of a sequential znode from a counter of all children ever created under the parent. Clients
cannot set that counter. When a job creates a parent, the counter therefore starts again at 0.
"""

from __future__ import annotations

import heapq
import posixpath
from dataclasses import dataclass

from dashboard.jobs.context import shorten
from dashboard.jobs.report import CounterReset
from dashboard.jobs.subtree import ZnodeItem
from zkbridge.protocol.znodes import get_sequence_number

MAX_LISTED = 20
MAX_NAMED_IN_MESSAGE = 3


@dataclass
class _Parent:
    """The counters of one znode, and the highest sequence numbers among its children (-1 if there are none)."""

    path: str
    target_counter: int
    source_counter: int = 0
    # Whether the job creates this znode, or a child of it.
    is_affected: bool = False
    has_children: bool = False
    highest_in_source: int = -1
    highest_in_target: int = -1


class SequenceCounterCheck:
    """Find the counter resets that a job would cause.

    Call `add` for each znode in depth-first order, parents before children, and then call `finish`. Memory use grows
    with the depth of the tree, not with its size.

    Args:
        parent: The parent of the job's destination. Its counter matters if the destination has a sequential name.
        counter: That parent's sequence counter.
        only_affected: Ignore the parents that the job neither creates nor adds children to.
    """

    def __init__(self, parent: str, counter: int, *, only_affected: bool = False) -> None:
        self._only_affected = only_affected
        self._ancestors = [_Parent(parent, counter)]
        self.resets: list[CounterReset] = []
        self.reset_count = 0

    def add(self, path: str, source: ZnodeItem, target: ZnodeItem | None, *, is_created: bool) -> None:
        """Record one source znode. ``path`` is its full destination path, and ``target`` is the znode there now."""
        while len(self._ancestors) > 1 and not path.startswith(self._ancestors[-1].path.rstrip("/") + "/"):
            self._close(self._ancestors.pop())
        will_exist = is_created or target is not None
        parent = self._ancestors[-1]
        if path != "/" and parent.path == posixpath.dirname(path):
            parent.has_children = True
            if is_created:
                parent.target_counter += 1
                parent.is_affected = True
            if (number := get_sequence_number(posixpath.basename(path))) is not None:
                parent.highest_in_source = max(parent.highest_in_source, number)
                if will_exist:
                    parent.highest_in_target = max(parent.highest_in_target, number)
        if will_exist:
            target_counter = target.sequence_counter if target else 0
            self._ancestors.append(_Parent(path, target_counter, source.sequence_counter, is_affected=is_created))

    def finish(self) -> None:
        while self._ancestors:
            self._close(self._ancestors.pop())

    def _close(self, parent: _Parent) -> None:
        """Check whether the counter of ``parent`` would be reset. Call this after adding all of its children."""
        if self._only_affected and not parent.is_affected:
            return
        if parent.has_children and parent.highest_in_source < 0:
            # None of the children is sequential. A childless znode is not skipped, because it may be an empty queue.
            return
        highest = max(parent.highest_in_source, parent.source_counter - 1)
        if parent.target_counter > highest:
            return
        breaks_order = parent.target_counter <= parent.highest_in_target
        resets = [*self.resets, CounterReset(shorten(parent.path), parent.target_counter, highest, breaks_order)]
        # Resets that break the order are listed first.
        self.resets = heapq.nsmallest(MAX_LISTED, resets, key=lambda reset: not reset.breaks_order)
        self.reset_count += 1

    def format_warning(self) -> str:
        """Return a warning to append to the job's summary, with a leading space. Return '' if there are no resets."""
        if not self.resets:
            return ""
        parents = ", ".join(reset.path for reset in self.resets[:MAX_NAMED_IN_MESSAGE])
        if self.reset_count > MAX_NAMED_IN_MESSAGE:
            parents += f" and {self.reset_count - MAX_NAMED_IN_MESSAGE:,} more"
        effect = (
            "New sequential children can sort before existing ones, which breaks queues and locks."
            if self.resets[0].breaks_order
            else "If clients create sequential children there, earlier numbers are used again."
        )
        return f" Warning: the sequence counter is not preserved for {parents}. {effect}"
