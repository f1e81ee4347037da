"""Fit a table to a terminal, without cutting a cell or breaking a word, so that any path or ID can be copied.

A table that is too wide gives up, in this order: its empty columns and the date of today's times; the room for very
long cells, after which a row continues on the next line; and its last columns, which move below each row, with labels.

Rich's own table breaks paths, and is too slow for the 200,000 rows of a large listing.
"""

import sys
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from rich.cells import cell_len

from dashboard.cli import terminal

EMPTY = "-"
GAP = "  "
INDENT = "    "

# A column is never narrowed to less than this. The last one wraps, and needs more to be readable.
MIN_COLUMN_WIDTH = 24
MIN_WRAPPED_WIDTH = 32

STATUS_COLUMNS = ("STATUS", "STATE", "SEVERITY", "ROLE", "CHANGE")


def measure(text: str) -> int:
    return len(text) if text.isascii() else cell_len(text)


@dataclass
class _Column:
    """What is known about the cells of a column so far."""

    name: str
    cell_widths: set[int] = field(default_factory=set)
    median_width: int = 0
    is_empty: bool = True
    is_today: bool = True
    has_words: bool = False

    def add(self, cells: Sequence[str], today: str) -> None:
        widths = sorted(map(measure, cells))
        self.cell_widths.update(widths)
        self.median_width = max(self.median_width, widths[len(widths) // 2])
        self.is_empty &= all(cell == EMPTY for cell in cells)
        self.is_today &= all(cell == EMPTY or cell.startswith(today) for cell in cells)
        self.has_words |= any(map(_can_wrap, cells))


@dataclass(frozen=True)
class _Layout:
    """``widths`` has the columns of the header, by index. The other columns go below their row."""

    widths: dict[int, int]
    undated: frozenset[int] = frozenset()


class TerminalTable:
    """Format rows that arrive in parts. The header is repeated if a later part needs other columns.

    Args:
        width: The width of the terminal, or None if it is unknown.
        max_column_width: A longer cell does not widen its column.
    """

    def __init__(self, header: Sequence[str], width: int | None, max_column_width: int, *, has_colors: bool) -> None:
        self._columns = [_Column(name) for name in header]
        self._width = width or sys.maxsize
        self._max_column_width = max_column_width
        self._has_colors = has_colors
        self._status_indexes = {index for index, name in enumerate(header) if name in STATUS_COLUMNS}
        self._layout = _Layout({})
        self._today = time.strftime("%Y-%m-%dT")

    def format(self, rows: list[list[str]]) -> list[str]:
        """Return the text of each row, whose cells must have been escaped."""
        for column, cells in zip(self._columns, zip(*rows, strict=True), strict=True):
            column.add(cells, self._today)
        previous, self._layout = self._layout, self._plan()
        texts = list(map(self._format_row, rows))
        if self._layout != previous:
            names = ((self._columns[index].name, width) for index, width in self._layout.widths.items())
            header = GAP.join(name + " " * (width - measure(name)) for name, width in names).rstrip()
            texts[0] = f"{self._paint(header, terminal.HEADING)}\n{texts[0]}"
        return texts

    def _fits(self, widths: Iterable[int]) -> bool:
        return sum(width + len(GAP) for width in widths) - len(GAP) <= self._width

    def _plan(self) -> _Layout:
        columns = dict(enumerate(self._columns))
        last = len(columns) - 1

        def get_widths(undated: frozenset[int] = frozenset()) -> dict[int, int]:
            widths = {}
            for index, column in columns.items():
                width = max(column.cell_widths) - (len(self._today) if index in undated else 0)
                widths[index] = max(
                    measure(column.name), width if index == last else min(width, self._max_column_width)
                )
            return widths

        if self._fits((full := get_widths()).values()):
            return _Layout(full)
        columns = {index: column for index, column in columns.items() if not (index and column.is_empty)}
        last = max(columns)
        if self._fits((full := get_widths()).values()):
            return _Layout(full)
        undated = frozenset(index for index, column in columns.items() if column.is_today)
        full = get_widths(undated)
        widths: dict[int, int] = {}
        for index, column in columns.items():
            wraps = index == last and column.has_words
            needed = MIN_WRAPPED_WIDTH if wraps else max(MIN_COLUMN_WIDTH, column.median_width)
            width = max(measure(column.name), min(needed, full[index]))
            if widths and not self._fits([*widths.values(), width]):
                break
            widths[index] = min(width, self._width)
        spare = self._width - sum(widths.values()) - len(GAP) * (len(widths) - 1)
        for index in widths:
            room = widths[index] + spare
            # Widen a column only as far as that makes another cell fit.
            useful = [width for width in (*columns[index].cell_widths, full[index]) if width <= min(room, full[index])]
            widths[index] = max([widths[index], *useful])
            spare = room - widths[index]
        return _Layout(widths, undated)

    def _format_row(self, cells: list[str]) -> str:
        widths = self._layout.widths
        for index in self._layout.undated:
            cells[index] = cells[index].removeprefix(self._today)
        last = next(reversed(widths))
        text = ""
        start = 0
        for index, width in widths.items():
            cell = cells[index]
            length = measure(cell)
            if start + length > self._width:
                cell = f"\n{' ' * start}".join(_wrap(cell, self._width - start))
            text += self._paint_cell(index, cell)
            start += width + len(GAP)
            if index != last:
                text += " " * (width - length) + GAP if length <= width else "\n" + " " * start
        if len(widths) == len(cells):
            return text
        return "\n".join([text, *self._format_labeled(cells)])

    def _format_labeled(self, cells: list[str]) -> list[str]:
        """Return the lines with the cells that have no column."""
        lines: list[str] = []
        room = 0
        for index, cell in enumerate(cells):
            if index in self._layout.widths or cell == EMPTY:
                continue
            name = f"{self._columns[index].name.lower()}:"
            label = self._paint(name, terminal.LABEL)
            length = measure(name) + 1 + measure(cell)
            if len(GAP) + length <= room:
                lines[-1] += f"{GAP}{label} {self._paint_cell(index, cell)}"
                room -= len(GAP) + length
                continue
            start = len(INDENT) + measure(name) + 1
            first, *others = _wrap(cell, self._width - start)
            lines += [f"{INDENT}{label} {self._paint_cell(index, first)}", *(" " * start + line for line in others)]
            room = self._width - len(INDENT) - length
        return lines

    def _paint_cell(self, index: int, cell: str) -> str:
        if index not in self._status_indexes:
            return cell
        return self._paint(cell, terminal.get_status_style(cell))

    def _paint(self, text: str, style: str) -> str:
        return terminal.paint(text, style) if self._has_colors else text


def _can_wrap(cell: str) -> bool:
    """A space in a path belongs to a name."""
    return " " in cell and not cell.startswith("/")


def _wrap(cell: str, width: int) -> list[str]:
    """Break lines only at spaces. The terminal continues a longer word on its next line, where it can be selected."""
    if not _can_wrap(cell):
        return [cell]
    lines: list[list[str]] = []
    room = -1
    for word in cell.split(" "):
        if (length := measure(word)) > room:
            lines.append([])
            room = width
        lines[-1].append(word)
        room -= length + 1
    return list(map(" ".join, lines))
