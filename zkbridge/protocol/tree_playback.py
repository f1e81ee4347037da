"""The ``recording.tree`` command, which supplies the znodes for a shareable recording file."""

from __future__ import annotations

from zkbridge.protocol.base import Message, Ms, Request
from zkbridge.protocol.history import PastChange


class ReadTree(Request, frozen=True):
    """Read the tree, and the changes that were made to it between ``since`` and ``until``."""

    since: Ms
    until: Ms
    include_data: bool = False


class RecordedTree(Message, frozen=True):
    """The tree data of a recording file.

    Attributes:
        body: Gzipped JSON with the ``frames`` of the ``children``, ``znode`` and ``changes`` topics, as in a
            `zkbridge.protocol.recording.EncodedSegment`. Here, the ``children`` topic lists all children of a znode
            and omits the ``order`` field.
        log: The last change of each znode before the time range, followed by the changes within the range.
    """

    body: bytes
    log: list[PastChange]
