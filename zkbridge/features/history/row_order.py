"""Decide the final zxids of the rows that come from watches, so that sorting them gives the order of the changes.

A change whose zxid is unknown has an *estimate*: an upper bound, which can exceed the zxids of events that are still
queued. Its row is therefore held until the mirror has handled every event up to that bound, usually with its next
batch. Each of those events lowers the estimate to its own zxid, which is still an upper bound.

A *finding* is a change that a read has revealed without an event, such as a new ACL. It may have happened after the
queued events, so only the end of its znode lowers its estimate.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence

from msgspec.structs import replace

from zkbridge.features.history.messages import Row
from zkbridge.model.znode import join


def lower_estimates(rows: Sequence[Row], findings: Collection[int]) -> list[Row]:
    """Return the rows, each with the lowest upper bound that the later ones prove.

    Args:
        rows: In the order of the mirror's log, which their numbers repeat. That order breaks ties.
        findings: The numbers of the rows that are findings.
    """
    result = list(rows)
    next_event_zxid = unbounded = 1 << 63
    # By parent and name, the zxid of the next creation or deletion, and by path that of the next deletion.
    next_end: dict[tuple[str, str], int] = {}
    next_deletion: dict[str, int] = {}
    for index in reversed(range(len(result))):
        row = result[index]
        zxid = row.zxid
        is_finding = row.number in findings
        if not row.is_exact:
            zxid = min(
                zxid,
                next_end.get((row.parent, row.name), unbounded),
                next_deletion.get(row.parent, unbounded) if is_finding else next_event_zxid,
            )
            if zxid != row.zxid:
                result[index] = replace(row, zxid=zxid)
        if not is_finding:
            next_event_zxid = min(next_event_zxid, zxid)
        if row.kind in ("created", "deleted"):
            next_end[row.parent, row.name] = zxid
        if row.kind == "deleted" and findings:
            next_deletion[join(row.parent, row.name)] = zxid
    return result
