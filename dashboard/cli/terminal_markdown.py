"""Render a page of the documentation for a terminal."""

import re
from typing import override

from rich.cells import cell_len
from rich.console import Console, ConsoleOptions, RenderResult
from rich.markdown import CodeBlock, Heading, Markdown, TableElement
from rich.padding import Padding
from rich.segment import Segment
from rich.table import Table
from rich.text import Text
from rich.theme import Theme

CELL_PADDING = 3

# Rich's defaults assume a dark background.
_THEME = Theme(
    {
        "markdown.code": "cyan",
        "markdown.code_block": "cyan",
        "markdown.h2": "bold underline",
        "markdown.h3": "bold",
        "markdown.h4": "bold",
        "markdown.link_url": "dim",
        "markdown.item.number": "bold",
        "markdown.table.border": "dim",
        "markdown.table.header": "bold",
    }
)

# Code matches too, so that it stays as it is.
_LINK_OR_CODE = re.compile(
    r"^ *```.*?^ *```|(?P<image>!)?\[(?P<text>[^]\n]+)\]\((?P<target>[^) ]+)\)|`[^`\n]+`"
    r"|</?details[^>\n]*>|<summary>(?P<summary>.*?)</summary>",
    re.MULTILINE | re.DOTALL,
)


class _Heading(Heading):
    LEVEL_ALIGN = dict.fromkeys(Heading.LEVEL_ALIGN, "left")


class _CodeBlock(CodeBlock):
    @override
    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        code = self.text.plain.rstrip()
        if options.max_width < console.width:  # A list would cut off a longer line.
            yield Text(code, "markdown.code_block", overflow="fold")
            return
        for line in code.split("\n"):  # Without our own line breaks and indentation, a command can be copied.
            yield Segment(line, console.get_style("markdown.code_block"))
            yield Segment.line()


class _Table(TableElement):
    @override
    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        for table in super().__rich_console__(console, options):
            assert isinstance(table, Table)
            table.show_edge = False
            words = (word for column in table.columns for cell in column.cells for word in str(cell).split())
            # Rich narrows the columns evenly, and would cut a name that is longer than its share.
            if max(map(cell_len, words), default=0) <= options.max_width // len(table.columns) - CELL_PADDING:
                yield table
            else:
                yield from _stack_rows(table)


def _stack_rows(table: Table) -> RenderResult:
    """Put each row's cells below its first one."""
    heading, *labels = (str(column.header) for column in table.columns)
    yield Text(" / ".join(filter(None, [heading, *labels])), "markdown.table.header")
    for first, *others in zip(*(column.cells for column in table.columns), strict=True):
        yield first
        for label, cell in zip(labels, others, strict=True):
            if isinstance(cell, Text) and cell:
                labeled = Text.assemble((f"{label}: ", "dim"), cell) if label and len(labels) > 1 else cell
                yield Padding(labeled, (0, 0, 0, 4), expand=False)


class _Page(Markdown):
    elements = Markdown.elements | {
        "heading_open": _Heading,
        "fence": _CodeBlock,
        "code_block": _CodeBlock,
        "table_open": _Table,
    }


def render(markdown: str, width: int, *, has_colors: bool) -> str:
    console = Console(width=width, theme=_THEME, force_terminal=True, color_system="standard" if has_colors else None)
    with console.capture() as capture:
        console.print(_Page(_LINK_OR_CODE.sub(_rewrite, markdown), hyperlinks=False), crop=False)
    return re.sub(r"(?m) +$", "", capture.get()).strip("\n")


def _rewrite(match: re.Match[str]) -> str:
    """Name the command that shows a linked page, and replace what a terminal cannot show."""
    if match["summary"]:
        return f"**{match['summary']}**"
    if match["image"] or match[0].startswith("<"):
        return ""
    if not match["target"] or "://" in match["target"]:
        return match[0]
    file, _, anchor = match["target"].rpartition("/")[2].partition("#")
    if not file or file.removesuffix(".md").isupper():  # The changelog and its siblings are not installed.
        return match["text"]
    return f"{match['text']} (*{' '.join(filter(None, ('zooscope docs', file.removesuffix('.md'), anchor)))}*)"
