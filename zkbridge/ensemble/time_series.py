"""Topic ``plots``: values of each second, kept for ten minutes, two hours and a day. Pure."""

from __future__ import annotations

from collections import deque
from collections.abc import Container, Iterable, Mapping
from math import isfinite

import msgspec

from zkbridge.protocol.base import Ms, Problem
from zkbridge.protocol.charts import BUCKET_MS_BY_SPAN, DURATION_MS_BY_SPAN, Line
from zkbridge.protocol.charts import Charts as Value
from zkbridge.protocol.ensemble import Server

Key = tuple[str, str]
"""A line: (kind, id of the server or '')."""

MOST_LINES = 322
"""Lines that are kept: five for each of 64 servers, and two for the ensemble."""

GAP = "-"


class Row(msgspec.Struct, frozen=True):
    """A finished bucket. ``text`` has a cell for each of ``lines``, see `zkbridge.protocol.charts.Plots`."""

    number: int
    lines: tuple[Key, ...]
    text: str


class Sum:
    """The values of one line in the current bucket."""

    __slots__ = ("count", "least", "most", "total")

    def __init__(self, value: float) -> None:
        self.least = self.most = self.total = value
        self.count = 1

    def add(self, value: float) -> None:
        self.least, self.most = min(self.least, value), max(self.most, value)
        self.total += value
        self.count += 1

    def cell(self) -> str:
        least, most = figure(self.least), figure(self.most)
        return least if least == most else f"{least}/{figure(self.total / self.count)}/{most}"


class Ring:
    """The last ``size`` buckets of ``step`` ms. ``stamp`` rises when rows were added or removed.

    A bucket keeps the lowest, mean and highest value, so that no spike is averaged away. If nothing was measured, there
    is no row: that is a gap.
    """

    def __init__(self, step: int, size: int) -> None:
        self.step, self.size = step, size
        self.stamp = 1
        self.lines: tuple[Key, ...] = ()
        self._rows: dict[int, Row] = {}
        """In the order of their numbers."""
        self._seen: dict[Key, int] = {}
        """The last row in which a line has a value."""
        self._number = 0
        self._open: dict[Key, Sum] = {}

    def __len__(self) -> int:
        return len(self._rows)

    def add(self, samples: Mapping[Key, float], now: Ms) -> list[Row]:
        """Add the values of ``now``. Returns the rows that are finished."""
        over = self.tick(now)
        for key, value in samples.items():
            if not isfinite(value):
                continue
            known = self._open.get(key)
            if known is not None:
                known.add(value)
            elif len(self._open) < MOST_LINES:
                self._open[key] = Sum(value)
        return over

    def tick(self, now: Ms) -> list[Row]:
        """Time passes. Returns the rows that are finished."""
        number = int(now // self.step)
        if number == self._number:
            return []
        over: list[Row] = []
        if number < self._number:
            self._forget_from(number)  # the clock was set back: that time has not come
        elif self._open:
            over.append(self._close())
        self._number, self._open = number, {}
        self._forget_before(number - self.size)
        return over

    def load(self, rows: Iterable[Row], now: Ms) -> None:
        """Add rows from an earlier run, in any order. Rows that are too old, or in the future, are ignored."""
        number = int(now // self.step)
        kept = {row.number: row for row in rows if number - self.size <= row.number < number}
        for row in sorted(kept.values(), key=lambda row: row.number):
            if row.number not in self._rows:
                self._put(row)
        self._rows = dict(sorted(self._rows.items()))
        self._number = max(self._number, number)
        self.stamp += 1

    def rows(self) -> dict[str, str]:
        """By their numbers as texts, oldest first."""
        return {str(number): row.text for number, row in self._rows.items()}

    def _close(self) -> Row:
        found = self._open
        row = Row(self._number, tuple(found), " ".join(total.cell() for total in found.values()))
        self.stamp += 1
        return self._put(row)

    def _put(self, row: Row) -> Row:
        """Keep a row, its cells in the order of our lines; lines that are new come to the end."""
        cells = dict(zip(row.lines, row.text.split(" "), strict=False))
        for key, cell in cells.items():
            if cell != GAP and (key in self._seen or len(self._seen) < MOST_LINES):
                if key not in self._seen:
                    self.lines = (*self.lines, key)
                self._seen[key] = max(row.number, self._seen.get(key, row.number))
        self._rows[row.number] = told = Row(row.number, self.lines, _join(cells, self.lines))
        return told

    def _forget_before(self, number: int) -> None:
        gone = [known for known in self._rows if known < number]
        if not gone:
            return
        for known in gone:
            del self._rows[known]
        self._drop({key for key, last in self._seen.items() if last < number})
        self.stamp += 1

    def _forget_from(self, number: int) -> None:
        for known in [known for known in self._rows if known >= number]:
            del self._rows[known]
        self._seen = {key: min(last, number) for key, last in self._seen.items()}
        self.stamp += 1

    def _drop(self, keys: set[Key]) -> None:
        """Lines that have no value left: those after them move up in every row."""
        if not keys:
            return
        self._seen = {key: last for key, last in self._seen.items() if key not in keys}
        self.lines = tuple(key for key in self.lines if key not in keys)
        for number, row in self._rows.items():
            cells = dict(zip(row.lines, row.text.split(" "), strict=False))
            self._rows[number] = Row(number, self.lines, _join(cells, self.lines))


def _join(cells: Mapping[Key, str], lines: tuple[Key, ...]) -> str:
    told = [cells.get(key, GAP) for key in lines]
    while told and told[-1] == GAP:
        told.pop()
    return " ".join(told)


def figure(value: float) -> str:
    """A number with at most four digits. Whole numbers are not shortened."""
    if value == int(value) and abs(value) < 1e15:
        return str(int(value))
    return f"{value:.4g}"


SPANS = tuple(BUCKET_MS_BY_SPAN)

SILENT = frozenset({"down", "unknown", "looking"})
"""Roles of servers for which nothing is measured."""

MOST_WAITING = 2_000
"""Rows that can wait to be written to disk. If there are more, the oldest are not written."""


class Plots:
    """Call ``add`` and ``tick`` as time passes. ``take`` gives the rows for the disk."""

    def __init__(self) -> None:
        self.rings = {
            span: Ring(BUCKET_MS_BY_SPAN[span], DURATION_MS_BY_SPAN[span] // BUCKET_MS_BY_SPAN[span]) for span in SPANS
        }
        self.kept = False
        """Whether somebody writes down what `take` gives."""
        self.problem: Problem | None = None
        self._waiting: deque[tuple[str, Row]] = deque(maxlen=MOST_WAITING)
        self._stamps: dict[str, int] = {}

    def add(self, samples: Mapping[Key, float], now: Ms) -> list[str]:
        """Add the values of ``now``. Returns the spans that have changed."""
        return self._over({span: ring.add(samples, now) for span, ring in self.rings.items()})

    def load(self, rows: Iterable[tuple[str, Row]], now: Ms) -> None:
        """Add the rows that an earlier run has kept."""
        by_span: dict[str, list[Row]] = {span: [] for span in SPANS}
        for span, row in rows:
            by_span[span].append(row)
        for span, found in by_span.items():
            self.rings[span].load(found, now)

    def take(self) -> list[tuple[str, Row]]:
        """The rows that were finished since the last call."""
        rows = list(self._waiting)
        self._waiting.clear()
        return rows

    def value(self, span: str) -> Value:
        ring = self.rings[span]
        lines = [Line(kind, server) for kind, server in ring.lines]  # type: ignore[arg-type]
        return Value(span, ring.step, DURATION_MS_BY_SPAN[span], lines, ring.rows(), self.kept, self.problem)  # type: ignore[arg-type]

    def _over(self, over: dict[str, list[Row]]) -> list[str]:
        if self.kept:
            self._waiting.extend((span, row) for span, rows in over.items() for row in rows)
        stamps = {span: ring.stamp for span, ring in self.rings.items()}
        differ = [span for span, stamp in stamps.items() if stamp != self._stamps.get(span)]
        self._stamps = stamps
        return differ


def measured(servers: Iterable[Server], untold: Container[str], passing: Container[str] = ()) -> dict[Key, float]:
    """What each server that answers told of itself. The one that leads lags behind nobody. Of those that are
    ``untold`` the average since they began is all that is known of latency. Of names that are ``passing`` nothing is
    kept: they last until the configuration is read."""
    samples: dict[Key, float] = {}
    for server in servers:
        if server.role in SILENT or server.id in passing:
            continue
        behind = 0 if server.role == "leading" else server.behind
        average = server.latency if server.id in untold else None
        figures = (
            ("latency", server.recent),
            ("average", average),
            ("lag", behind),
            ("connections", server.connections),
            ("outstanding", server.outstanding),
        )
        for kind, value in figures:
            if value is not None:
                samples[kind, server.id] = float(value)
    return samples
