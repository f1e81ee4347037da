"""The exit statuses, reports and progress lines that all kinds of commands share."""

import re
import shutil
import signal
import sys
import time
from types import FrameType

from dashboard.cli import terminal
from zkbridge.common.abbreviation import escape_invisible

EXIT_PROBLEMS = 1
EXIT_ERROR = 2
EXIT_INTERRUPTED = 128 + signal.SIGINT

MAX_REPORT_WIDTH_CHARS = 100
STDOUT_DESCRIPTOR = 1

# How often progress is shown. On a terminal, each update overwrites the previous one. In a log, each update adds a
# line, so updates are less frequent.
TERMINAL_PROGRESS_INTERVAL_SECONDS = 0.25
LOG_PROGRESS_INTERVAL_SECONDS = 2.0

# The word that gives the status in a report's heading. Quoted text is indented, so it cannot match.
_REPORT_STATUS = re.compile(r"(?:Status: )?(?P<word>(?<=: )[a-z]+|[A-Z]{4,})\b")


def escape(text: str) -> str:
    """Escape control characters, except for newlines and tabs."""
    return "\n".join("\t".join(map(escape_invisible, line.split("\t"))) for line in text.split("\n"))


def format_line(line: str, *, has_colors: bool) -> str:
    """Escape a line, including any newline in it. Only then is it painted, if it is `terminal.Styled`."""
    text = escape(line).replace("\n", r"\x0a")
    return terminal.paint(text, line.style, line.part) if has_colors and isinstance(line, terminal.Styled) else text


def format_examples(*examples: str) -> str:
    """Return the end of a command's help. The backspace keeps Click from wrapping it."""
    return "\n  ".join(["\b\nExamples:", *examples])


def interrupt_on_termination() -> None:
    """Treat SIGTERM and SIGHUP like Ctrl-C, so that a command can remove its incomplete output."""

    def interrupt(signal_number: int, frame: FrameType | None) -> None:
        # `asyncio.run` installs a handler that cancels its task. An exception inside the event loop could hang it.
        handler = signal.getsignal(signal.SIGINT)
        if not callable(handler):  # A shell starts its background jobs with SIGINT ignored.
            raise KeyboardInterrupt
        handler(signal_number, frame)

    for signal_number in (signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(signal_number) is not signal.SIG_IGN:
            signal.signal(signal_number, interrupt)


def get_report_width() -> int:
    return min(shutil.get_terminal_size().columns, MAX_REPORT_WIDTH_CHARS)


def write_report(report: str) -> None:
    """Write to a terminal, or else in UTF-8, regardless of the locale. Exit on a write error except a broken pipe."""
    if sys.stdout.isatty():
        has_colors = terminal.has_colors(sys.stdout)
        print("\n".join(format_line(_style_heading(line), has_colors=has_colors) for line in report.split("\n")))
        return
    try:
        # Bypass `sys.stdout`. After a failed write, Python would fail again when it flushes `sys.stdout` at exit, and
        # that second failure would change the exit status.
        with open(STDOUT_DESCRIPTOR, "w", encoding="utf-8", errors="backslashreplace", closefd=False) as output:
            print(report, file=output)
    except BrokenPipeError:
        pass  # A reader such as `head` has closed the pipe. The exit status still depends only on the report.
    except OSError as error:
        print(f"Cannot write the report: {error.strerror}.", file=sys.stderr)
        raise SystemExit(EXIT_ERROR) from None


def _style_heading(line: str) -> str:
    if not (match := _REPORT_STATUS.match(line)):
        return line
    return terminal.Styled(line, terminal.get_status_style(match["word"].lower()) or terminal.HEADING, match["word"])


class Progress:
    """Show progress on standard error. Nothing is shown if the command finishes within the first interval."""

    def __init__(self) -> None:
        self._is_terminal = sys.stderr.isatty()
        self._shown_at = time.monotonic()
        self._line_length = 0

    def __enter__(self) -> Progress:
        return self

    def __exit__(self, *_: object) -> None:
        self.clear()

    def show(self, step: str, read_count: int, expected_count: int) -> None:
        total = f" of {expected_count:,}" if expected_count >= read_count else ""
        self.show_line(f"{step}: {read_count:,}{total} znodes")

    def show_line(self, line: str) -> None:
        interval_seconds = TERMINAL_PROGRESS_INTERVAL_SECONDS if self._is_terminal else LOG_PROGRESS_INTERVAL_SECONDS
        if not line or time.monotonic() - self._shown_at < interval_seconds:
            return
        self._shown_at = time.monotonic()
        self.clear()
        print(line, end="" if self._is_terminal else "\n", file=sys.stderr, flush=True)
        self._line_length = len(line)

    def clear(self) -> None:
        if self._is_terminal and self._line_length:
            print(f"\r{' ' * self._line_length}\r", end="", file=sys.stderr, flush=True)
