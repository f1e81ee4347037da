"""Test what a terminal receives: colors, fitted tables, the pager and the documentation."""

import contextlib
import os
import pty
import re
import subprocess
import sys
import termios
from typing import NamedTuple

import pytest

from dashboard.cli import terminal_markdown
from dashboard.cli.docs import read_page
from dashboard.cli.main import is_paged
from dashboard.cli.terminal_table import TerminalTable, measure
from tests import ROOT

HOSTILE = "/[red]a[/red] :smile: [link=http://a]b \x1b[2J\x1b]8;;http://a\x07"

# It stands in for `zooscope diff`, and prints as many rows as its argument says.
PROGRAM = f"""
import sys, click
from dashboard.cli import main, output, terminal

@click.command()
@click.argument("words", nargs=2)
def command(words):
    output.note("Warning: early")
    output.Table("STATUS", "PATH").write([("create", {HOSTILE!r})] * int(words[1]))
    output.write(*terminal.style_diff(["+" + {HOSTILE!r}]), "-plain")
    output.note("late")
    return 1

status = main.run(command, ["diff", sys.argv[1]])
assert sys.stdout.isatty() or sys.stderr.isatty() or "rich" not in sys.modules
sys.exit(status)
"""
MARKING_PAGER = "sed 's/^/paged /'"


class Screen(NamedTuple):
    status: int
    text: str


def run_on_terminal(row_count: int, **variables: str) -> Screen:
    reader, writer = pty.openpty()
    termios.tcsetwinsize(writer, (10, 100))
    environment = os.environ | {"TERM": "xterm", "NO_COLOR": "", "PAGER": MARKING_PAGER} | variables
    command = [sys.executable, "-c", PROGRAM, str(row_count)]
    output = b""
    with subprocess.Popen(command, cwd=ROOT, env=environment, stdout=writer, stderr=writer) as process:
        os.close(writer)
        with contextlib.suppress(OSError):  # Linux reports the end of a terminal's output as an error.
            while chunk := os.read(reader, 65_536):
                output += chunk
    os.close(reader)
    return Screen(process.returncode, output.decode().replace("\r\n", "\n"))


def test_long_output_is_paged_with_only_our_own_colors() -> None:
    status, text = run_on_terminal(20)
    assert status == 1
    assert text.count("paged \x1b[32mcreate\x1b[0m  /[red]a[/red] :smile: [link=http://a]b \\x1b[2J") == 20
    assert "paged \x1b[32m+/[red]" in text
    assert "paged \x1b[1;33mWarning:\x1b[0m early" in text
    assert text.endswith("paged -plain\nlate\n")
    assert re.sub(r"\x1b\[[0-9;]+m|\n", "", text).isprintable()


@pytest.mark.parametrize(
    ("row_count", "variables", "has_colors"),
    [
        (2, {}, True),
        (2, {"NO_COLOR": "1"}, False),
        (20, {"TERM": "dumb"}, False),
        (20, {"PAGER": ""}, True),
        (20, {"PAGER": "/no/such/pager"}, True),
        (2000, {"PAGER": "false"}, True),
        (20, {"PAGER": "kill -KILL $$"}, True),
    ],
)
def test_all_output_reaches_the_terminal_without_a_pager(row_count: int, variables: dict, has_colors: bool) -> None:
    status, text = run_on_terminal(row_count, **variables)
    assert (status, text.count("create"), "paged" in text, "\x1b" in text) == (1, row_count, False, has_colors)
    assert text.index("early") < text.index("create") < text.index("-plain") < text.index("late")


def test_quitting_the_pager_keeps_the_exit_status_and_the_last_messages() -> None:
    status, text = run_on_terminal(5000, PAGER="head -1")
    assert (status, "create" in text, text.endswith("late\n")) == (1, False, True)


def test_pipe_gets_plain_rows_without_loading_rich() -> None:
    environment = os.environ | {"TERM": "xterm", "PAGER": MARKING_PAGER}
    result = subprocess.run([sys.executable, "-c", PROGRAM, "1"], cwd=ROOT, env=environment, capture_output=True)
    assert result.stderr == b"Warning: early\nlate\n"
    assert result.stdout.startswith(b"create\t/[red]a")


def test_commands_that_follow_or_ask_are_not_paged() -> None:
    paged = ["history /a -r", "jobs list", "cp --help", "jobs undo -h"]
    unpaged = ["history /a -rf", "events --follow", "jobs undo 1", "set /a b -m -h", "accept", "serve"]
    assert [line for line in paged + unpaged if is_paged(line.split())] == paged


@pytest.mark.parametrize("width", [40, 80, 120, 400])
def test_fitted_table_keeps_every_path_and_word(width: int) -> None:
    paths = ["/short", "/日本語/with a space", "/long" * 30, "/short"]
    rows = [["0b7e6c1a-52d4-4f0e-9a43-6f1d2c8e7b90", path, "-", "failed", "Copied everything. " * 8] for path in paths]
    table = TerminalTable(["ID", "PATH", "OWNER", "STATE", "RESULT"], width, 100, has_colors=False)
    for row, text in zip(rows, table.format([row.copy() for row in rows]), strict=True):
        assert all(cell in text for cell in row[:4])
        assert text.count("everything.") == 8
        assert all(measure(line) <= width or paths[2] in line for line in text.split("\n"))


def test_long_text_wraps_in_any_column() -> None:
    table = TerminalTable(["PATH", "HOLDER", "MEMBERS"], 60, 100, has_colors=False)
    text = "\n".join(table.format([["/a", "a", "1"], ["/b", "b", "1"], ["/c", "word " * 20, "3"]]))
    assert text.count("word") == 20
    assert max(map(measure, text.split("\n"))) <= 60


def test_later_rows_can_fill_a_column_that_was_left_out() -> None:
    table = TerminalTable(["PATH", "SESSION", "CHANGE"], 20, 100, has_colors=False)
    assert table.format([["/a", "-", "data"]]) == ["PATH  CHANGE\n/a    data"]
    assert table.format([["/b", "-", "data"]]) == ["/b    data"]
    assert "0x1" in table.format([["/c", "0x1", "data"]])[0]


def test_rendered_page_loses_no_text() -> None:
    word, line = "a_long_name_" * 5, "zooscope cp " + "/path" * 20
    source = f"| A | B |\n|---|---|\n| `{word}` | |\n\n```sh\n{line}\n```\n\n1. Run:\n\n    ```\n    {line}\n    ```\n"
    text = terminal_markdown.render(source, 40, has_colors=False)
    assert line in text
    assert [re.sub(r"\s", "", text).count(part) for part in (word, "/path" * 20)] == [1, 2]


def test_rendered_link_names_the_command_that_shows_its_page() -> None:
    text = terminal_markdown.render(read_page("command-line"), 500, has_colors=False)
    assert "(zooscope docs health silences)" in text
    assert ".md" not in text
