"""Topic ``charts``: measured values over the last minutes or hours."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Message, Problem

Kind = Literal["rate", "latency", "average", "lag", "connections", "outstanding", "sessions"]
Span = Literal["10m", "2h", "24h"]

STEPS: dict[str, int] = {"10m": 1_000, "2h": 10_000, "24h": 60_000}
"""Each span, with the ms of one of its buckets."""

LENGTHS: dict[str, int] = {"10m": 600_000, "2h": 7_200_000, "24h": 86_400_000}
"""Each span in ms."""


class Line(Message, frozen=True):
    """What one cell of each row is of. ``rate``: changes a second; ``latency``: ms on average, of the requests of the
    last seconds; ``average``: ms, since the server began, where it tells no more; ``lag``: transactions behind the
    ensemble's leader; ``connections`` and ``outstanding`` (requests) as the server counts them; ``sessions``:
    sessions that ended in the preceding minute."""

    kind: Kind
    server: str = ""
    """The id of the server; empty for the whole ensemble."""


class Charts(Message, frozen=True):
    """A row about which nothing is known is missing. Rows appear when their bucket is over."""

    span: Span
    step: int
    """The length of a bucket in ms."""
    length: int
    """The length of the whole span in ms."""
    lines: list[Line] = []
    rows: dict[str, str] = {}
    """The buckets, by number. A bucket begins at number × ``step``, in ms since 1970. It has a cell for each line,
    separated by spaces: ``3.5`` is the only value; ``1/2.5/9`` are the lowest, the average and the highest value; ``-``
    means unknown. Missing cells at the end are unknown too."""
    persistent: bool = False
    """Whether the plots are also kept on disk."""
    problem: Problem | None = None
    """Why they cannot be kept on disk now."""
