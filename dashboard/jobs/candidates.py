"""Subtrees that a plan deletes or keeps as a whole: the matches of a filter, and the extra znodes of a transfer."""

from __future__ import annotations

import os
import tempfile
from collections import Counter
from collections.abc import Iterator
from typing import IO, Literal

import msgspec

from dashboard.jobs.context import format_znodes
from dashboard.jobs.plan import Step
from dashboard.jobs.subtree import ZnodeItem, is_below
from zkbridge.protocol.editing import Revision

SkipReason = Literal[
    "unreadable",
    "ephemeral",
    "children",
    "dot-file",
    "unsafe-name",
    "omitted",
    "source",
    "sequential",
    "excluded",
    "older",
]

SKIP_REASON_LABELS: dict[SkipReason, str] = {
    "unreadable": "unreadable",
    "ephemeral": "ephemeral",
    "children": "with children",
    "dot-file": "named like a dot file",
    "unsafe-name": "without a valid file name",
    "omitted": "omitted from the download",
    "source": "containing the source",
    "sequential": "sequential",
    "excluded": "left out",
    "older": "older than the restored state",
}

MAX_SPOOL_MEMORY_BYTES = 4_000_000

_decode_line = msgspec.json.Decoder(tuple[str, Revision]).decode


def open_spool() -> IO[bytes]:
    """Open the file that holds the descendants of candidates, which can be too many for memory."""
    return tempfile.SpooledTemporaryFile(MAX_SPOOL_MEMORY_BYTES)


class Candidate:
    """A subtree that a plan either deletes or keeps as a whole.

    Add all of its znodes, in traversal order, before using the same ``spool`` for another candidate.
    """

    def __init__(self, root: ZnodeItem, spool: IO[bytes]) -> None:
        self.path = root.path
        self.czxid = root.czxid
        self.is_drained = root.is_drained
        self.size = 0
        self.last_write_ms = 0
        self.has_frequent = False
        self._has_ephemeral = False
        self._has_unreadable = False
        self._spool = spool
        self._offset: int | None = None  # Most candidates have no descendants, and never use the spool.
        # The most recently added znode and its ancestors. All other znodes are in the spool, children first.
        self._branch: list[tuple[str, Revision]] = []
        self.add(root)

    def add(self, item: ZnodeItem) -> None:
        while self._branch and not is_below(item.path, self._branch[-1][0]):
            if self._offset is None:
                self._offset = self._spool.seek(0, os.SEEK_END)
            self._spool.write(msgspec.json.encode(self._branch.pop()) + b"\n")
        self._branch.append((item.path, item.revision))
        self.size += 1
        self.last_write_ms = max(self.last_write_ms, item.mtime_ms)
        self.has_frequent |= item.is_frequent
        self._has_ephemeral |= item.kind == "ephemeral"
        self._has_unreadable |= item.unreadable

    def find_skip_reason(self, *, include_ephemerals: bool = False) -> SkipReason | None:
        if self._has_unreadable:
            return "unreadable"
        return "ephemeral" if self._has_ephemeral and not include_ephemerals else None

    def iterate_steps(self, group: int = 0) -> Iterator[Step]:
        """Yield the steps that delete the subtree, children first."""
        if self._offset is not None:
            self._spool.seek(self._offset)
            for _ in range(self.size - len(self._branch)):
                yield Step("delete", *_decode_line(self._spool.readline()), group=group)
        for path, revision in reversed(self._branch):
            yield Step("delete", path, revision, group=group)


def format_skipped(counts: Counter[SkipReason]) -> str:
    """Return a sentence such as " 3 znodes are not deleted (3 ephemeral).", or "" if nothing is skipped."""
    reasons = ", ".join(f"{counts[reason]:,} {label}" for reason, label in SKIP_REASON_LABELS.items() if counts[reason])
    return f" {format_znodes(counts.total(), 'is', 'are')} not deleted ({reasons})." if reasons else ""
