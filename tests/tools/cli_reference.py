"""Update the option tables of docs/reference/cli.md from the commands' declarations. ``make schemas`` runs this.

The rest of the page is written by hand. A command's table is the one that starts with `TABLE_START`, below the heading
that is the command's name. An option that many commands have is described once, under `SHARED_HEADING`.
"""

import re
from collections import Counter
from collections.abc import Iterator

import click

from dashboard.cli.main import zooscope
from dashboard.management.reference_pages import render_table

TABLE_START = "| Option |"
SHARED_HEADING = "Shared options"
MIN_SHARING_COMMANDS = 3

# Every client command has these options, so the page describes them once.
CLIENT_OPTIONS = ("cluster", "format")

_TABLE_PATTERN = re.compile(rf"^{re.escape(TABLE_START)}.*(\n\|.*)*", re.MULTILINE)
# Options, variables, and patterns such as PATH/*.
_CODE_PATTERN = re.compile(r"(?<![\w-])(--[a-z-]+|ZOOSCOPE_\w+|\w+/\*)")
_AS_CODE = r"`\1`"


def render(page: str) -> str:
    """Return the page with current tables. Raise `SystemExit` if a table is missing, or belongs to no command."""
    rows_by_command = {name: rows for name, command in walk_commands(zooscope) if (rows := _list_options(command))}
    counts = Counter(row for rows in rows_by_command.values() for row in rows)
    shared = {row for row, count in counts.items() if count >= MIN_SHARING_COMMANDS}
    tables = {name: _render_options(rows, shared) for name, rows in rows_by_command.items()}
    tables[SHARED_HEADING] = _render_options(sorted(shared, key=lambda row: _get_long_name(row[0])), set())
    sections = []
    for section in re.split(r"^(?=#+ )", page, flags=re.MULTILINE):
        name = section.partition("\n")[0].lstrip("# ")
        if match := _TABLE_PATTERN.search(section):
            if name not in tables:
                raise SystemExit(f"cli.md has a table of options under {name!r}, which is no command with options.")
            section = section[: match.start()] + tables.pop(name) + section[match.end() :]
        sections.append(section)
    if tables:
        raise SystemExit(f"cli.md needs a heading, and below it the line {TABLE_START!r}, for: {', '.join(tables)}.")
    return "".join(sections)


def walk_commands(group: click.Group, *path: str) -> Iterator[tuple[str, click.Command]]:
    """Yield each command in the group with its full name, such as "acl set"."""
    for name in group.commands:
        command = group.get_command(click.Context(group), name)
        assert command is not None
        yield " ".join([*path, name]), command
        if isinstance(command, click.Group):
            yield from walk_commands(command, *path, name)


def _render_options(rows: list[tuple[str, str]], shared: set[tuple[str, str]]) -> str:
    own = [row for row in rows if row not in shared]
    if names := [f"`{_get_long_name(row[0])}`" for row in rows if row in shared]:
        own.append((", ".join(names), "[Shared](#shared-options)"))
    return render_table(("Option", "Description"), own)


def _get_long_name(declaration: str) -> str:
    return re.findall(r"--[a-z-]+", declaration)[0]


def _list_options(command: click.Command) -> list[tuple[str, str]]:
    context = click.Context(command)
    rows = []
    for option in command.params:
        is_client_option = option.name in CLIENT_OPTIONS and not option.expose_value
        if isinstance(option, click.Option) and not is_client_option and (record := option.get_help_record(context)):
            rows.append((f"`{record[0]}`".replace("|", "\\|"), _describe(option, context)))
    return rows


def _describe(option: click.Option, context: click.Context) -> str:
    # An option whose value is None unless it is given states its default in its help, in the form that Click uses.
    summary, _, stated_default = (option.help or "").partition("  [default: ")
    text = _CODE_PATTERN.sub(_AS_CODE, summary.partition("  [env var: ")[0])
    if stated_default:
        text += f" Default: {_CODE_PATTERN.sub(_AS_CODE, stated_default.removesuffix(']'))}."
    elif default := option.get_help_extra(context).get("default"):
        text += f" Default: `{default}`."
    return f"{text} Required." if option.required else text
