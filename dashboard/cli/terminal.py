"""Colors, and the size of a terminal. Rich is imported only when a terminal needs it.

Text never passes through Rich's markup, so no name or value can select a style or form a link.
"""

import functools
import os
from collections.abc import Iterable
from typing import Self, TextIO

lazy from rich.color import ColorSystem
lazy from rich.style import Style

# Only the basic colors are used, because a terminal's theme adapts those to its background.
GOOD = "green"
DOUBTFUL = "yellow"
BAD = "red"
ERROR = "bold red"
WARNING = "bold yellow"
HEADING = "bold"
LABEL = "dim"

# The statuses of clusters, servers, applications, jobs, changes and the rows of reports.
_STATUS_STYLES = {
    status: style
    for style, statuses in {
        GOOD: "healthy ok passed done leader create created only-right",
        DOUBTFUL: "warning unknown unconfirmed recovering looking paused canceled interrupted gap "
        "overwrite different differs",
        BAD: "delete deleted only-left",
        ERROR: "critical down unreachable failed conflict refused unreadable",
        "cyan": "running advice info",
    }.items()
    for status in statuses.split()
}

_DIFF_STYLES = {"+": GOOD, "-": BAD, "@": "cyan"}


class Styled(str):
    """A line that a terminal shows in ``style``, or only its first ``part``. Elsewhere, it is an ordinary string."""

    style: str
    part: str

    def __new__(cls, text: str, style: str, part: str = "") -> Self:
        line = super().__new__(cls, text)
        line.style, line.part = style, part
        return line


def get_status_style(status: str) -> str:
    """Return the style of a status such as "critical (silenced)", or ""."""
    return _STATUS_STYLES.get(status.partition(" ")[0], "")


def style_diff(lines: Iterable[str]) -> list[str]:
    """Style the lines of a unified diff. Those that are already styled, such as its headers, stay as they are."""
    return [line if isinstance(line, Styled) else Styled(line, _DIFF_STYLES.get(line[:1], "")) for line in lines]


def is_capable(file: TextIO) -> bool:
    """Return whether ``file`` is a terminal that understands escape sequences."""
    return file.isatty() and os.environ.get("TERM", "") not in ("", "dumb")


def has_colors(file: TextIO) -> bool:
    return is_capable(file) and not os.environ.get("NO_COLOR")


def get_size(file: TextIO) -> os.terminal_size | None:
    """Return None unless ``file`` is a terminal that knows its size. A serial line reports zeros."""
    try:
        size = os.get_terminal_size(file.fileno())
    except OSError:
        return None
    return size if all(size) else None


def paint(text: str, style: str, part: str = "") -> str:
    """Add the escape sequences of a style to text that has been escaped, or only to its first ``part``."""
    if not style:
        return text
    part = part or text
    return text.replace(part, _parse_style(style).render(part, color_system=ColorSystem.STANDARD), 1)


@functools.cache
def _parse_style(style: str) -> Style:
    return Style.parse(style)
