"""``zooscope docs``: print the documentation. Messages refer to this command, because an installation has no clone."""

import re
import sys
from pathlib import Path

import click

from dashboard.cli import terminal
from dashboard.cli.reporting import format_examples, get_report_width
from dashboard.paths import BASE_DIR, IS_CHECKOUT, PACKAGE_DIR
lazy from dashboard.cli import terminal_markdown

_ROOT = BASE_DIR if IS_CHECKOUT else PACKAGE_DIR
_FILE_PATTERNS = ("docs/*.md", "docs/*/*.md", "deploy/*.*")
# Code blocks match too, so that a comment in one is not mistaken for a heading.
_HEADING_OR_CODE = re.compile(r"^```.*?^```|^(?P<marks>#+) (?P<title>[^\n]+)", re.MULTILINE | re.DOTALL)


def _complete_page(context: click.Context, _: click.Parameter, incomplete: str) -> list[str]:
    return sorted({file.name.removesuffix(".md") for file in _list_files() if file.name.startswith(incomplete)})


@click.command(epilog=format_examples("zooscope docs clusters tls"))
@click.argument("page", required=False, shell_complete=_complete_page)
@click.argument("section", required=False)
def docs(page: str | None, section: str | None) -> None:
    """Show a page of the documentation, or one section of it. Without arguments, list the pages.

    A pipe or a file receives the Markdown source.
    """
    if page:
        text = read_page(page, section).rstrip()
        is_markdown = any(file.suffix == ".md" and page in (file.name, file.stem) for file in _list_files())
        if is_markdown and sys.stdout.isatty():
            text = terminal_markdown.render(text, get_report_width(), has_colors=terminal.has_colors(sys.stdout))
        click.echo(text)
        return
    for file in _list_files():
        heading = _HEADING_OR_CODE.search(file.read_text("utf-8")) if file.suffix == ".md" else None
        print(f"{file.name.removesuffix('.md'):<27} {heading['title'] if heading else 'Example file'}")


def read_page(name: str, anchor: str | None = None) -> str:
    """Return the page or example file ``name``, or its section ``anchor``. Pages that share a name are joined.

    Raises:
        click.ClickException: There is no such page or section.
    """
    pages = [file.read_text("utf-8") for file in _list_files() if file.name in (name, f"{name}.md")]
    if not pages:
        raise click.ClickException(f"There is no page {name!r}. Run 'zooscope docs' to list the pages.")
    text = "\n".join(pages)
    if not anchor:
        return text
    # The anchors match those of the documentation site, and thus the links between pages.
    headings = [match for match in _HEADING_OR_CODE.finditer(text) if match["title"]]
    anchors = [re.sub(r"[\s-]+", "-", re.sub(r"[^\w\s-]", "", heading["title"].lower())) for heading in headings]
    if anchor not in anchors:
        raise click.ClickException(f"The page {name} has no section {anchor!r}. It has: {', '.join(anchors)}.")
    first, *following = headings[anchors.index(anchor) :]
    end = next((heading.start() for heading in following if len(heading["marks"]) <= len(first["marks"])), None)
    return text[first.start() : end]


def _list_files() -> list[Path]:
    return [file for pattern in _FILE_PATTERNS for file in sorted(_ROOT.glob(pattern))]
