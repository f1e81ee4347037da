"""The arguments and options that several commands share."""

import contextlib
import os
import re
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple, cast

import click
from click.shell_completion import CompletionItem

from dashboard.cli.api import Api
from dashboard.cli.reporting import format_examples
lazy from dashboard.cli.times import parse_point_in_time

CLUSTER_VARIABLE = "ZOOSCOPE_CLUSTER"

# The limit of `dashboard.api.schemas.WriteMessage`.
MAX_MESSAGE_CHARS = 500

TIME_EXAMPLES = "2h, 14:05, 'yesterday 22:00', '3 Mar 22:00' or 2026-01-31T14:05:00Z"

UNIT_SECONDS = {"s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 604_800}

# Shells insert a completion without quoting it, so other names are not offered.
SHELL_SAFE = re.compile(r"[\w/.,:=@%+-]*")


def parse_duration(text: str) -> int:
    """Convert a duration such as "1h30m" to seconds, or raise `ValueError`."""
    if not re.fullmatch(r"(\d{1,9}[smhdw])+", text):
        raise ValueError(f"{text!r} is not a duration such as 90s, 1h30m or 7d.")
    return sum(int(number) * UNIT_SECONDS[unit] for number, unit in re.findall(r"(\d+)(\D)", text))


def parse_time(text: str, *, may_be_yesterday: bool = False) -> int:
    """Convert an age or a point in time to Unix ms, or raise `ValueError`."""
    with contextlib.suppress(ValueError):
        return max(0, round((time.time() - parse_duration(text)) * 1000))
    try:
        seconds = parse_point_in_time(text, datetime.now(), may_be_yesterday=may_be_yesterday).timestamp()  # noqa: DTZ005
    except ValueError, OverflowError:
        raise ValueError(f"{text!r} is not a time such as {TIME_EXAMPLES}.") from None
    if not 0 <= seconds <= time.time():
        raise ValueError(f"{text!r} is in the future, or before 1970. To name a day, write 'yesterday 22:00'.")
    return round(seconds * 1000)


def _parse_start(text: str) -> int:
    """Only a start can mean yesterday. With --at, a time that is one minute off would restore a whole day."""
    return parse_time(text, may_be_yesterday=True)


def check_period(since: int | None, until: int | None) -> None:
    """Reject a reversed range, whose empty result would look as if nothing had happened."""
    if since is not None and until is not None and since > until:
        raise click.UsageError("--since must be earlier than --until.")


@dataclass
class Flags:
    """The options that `command` and `job_questions.answer_options` add."""

    cluster: str = ""
    format: str = ""
    dry_run: bool = False
    yes: bool = False
    message: str = ""
    list_all: bool = False
    skip_acl_recording: bool = False
    diff: bool = False
    allow_stale: bool = False
    answers: dict[str, str | bool] = field(default_factory=dict)


def get_flags(context: click.Context | None = None) -> Flags:
    return (context or click.get_current_context()).ensure_object(Flags)


def allows_stale() -> bool:
    """Return whether a read may use the last known state. A script would not notice the warning about it."""
    return get_flags().allow_stale or sys.stdout.isatty()


def complete_cluster(context: click.Context, _: click.Parameter, incomplete: str) -> list[str]:
    try:
        return [name for name in Api("").titles if name.startswith(incomplete)]
    except click.ClickException:
        return []


class AnswerOption(click.Option):
    """An option that answers a question of a dry run."""


class Command(click.Command):
    """A command whose help lists the answers after the everyday options."""

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        options = [param for param in self.get_params(ctx) if isinstance(param, click.Option)]
        for heading, is_answer in (("Options", False), ("Answers, for when the dry run asks (--yes gives none)", True)):
            params = [option for option in options if isinstance(option, AnswerOption) == is_answer]
            if records := [record for param in params if (record := param.get_help_record(ctx))]:
                with formatter.section(heading):
                    formatter.write_dl(records)


def command(
    *examples: str,
    name: str = "",
    writes: bool = False,
    lists: bool = False,
    diffs: bool = False,
    records_acls: bool = False,
    reads_stale: bool = False,
) -> Callable[[Callable[..., Any]], click.Command]:
    """Declare a command with the options in `Flags`. By default, its name is taken from the first example."""

    def store(context: click.Context, option: click.Parameter, value: object) -> None:
        # Click takes an empty variable for an unset one.
        if writes and option.name == "cluster" and (os.environ.get(CLUSTER_VARIABLE) if value is None else value) == "":
            raise click.BadParameter(f"The name is empty. Check this option and {CLUSTER_VARIABLE}.")
        if option.name == "message" and isinstance(value, str) and len(value) > MAX_MESSAGE_CHARS:
            raise click.BadParameter(f"It has {len(value):,} characters. The limit is {MAX_MESSAGE_CHARS}.")
        setattr(get_flags(context), str(option.name), value or getattr(Flags, str(option.name)))

    def declare(function: Callable[..., Any]) -> click.Command:
        declared = click.command(name or examples[0].split()[1], Command, epilog=format_examples(*examples))(function)
        # The options are eager, because `Location` needs them.
        flag = partial(click.option, is_eager=True, expose_value=False, callback=store)
        if diffs:
            summary = (
                "Show how the value of every listed znode differs. By default, a terminal shows ten, and a pipe none."
            )
            flag("--diff", is_flag=True, help=summary)(declared)
        if writes:
            flag("--dry-run", is_flag=True, help="Only show what would change.")(declared)
            flag("-y", "--yes", is_flag=True, help="Do not ask for confirmation.")(declared)
            summary = "Why you make the change, in up to 500 characters. The history and the audit log show it."
            flag("-m", "--message", metavar="TEXT", help=summary)(declared)
        if records_acls:
            summary = (
                "Save time in an emergency: do not read the current ACLs into the history before the change. A later "
                "restore may then be unable to bring some ACLs back."
            )
            flag("--skip-acl-recording", is_flag=True, help=summary)(declared)
        if reads_stale:
            summary = (
                "If ZooKeeper is unavailable, use the tree as Zooscope last saw it, instead of failing. This is the "
                "default if the output goes to a terminal, unless the command would replace a file."
            )
            flag("--allow-stale", is_flag=True, help=summary)(declared)
        if lists:
            summary = (
                "If Zooscope runs with --on-demand, also list a znode with over 100,000 children, which loads a server."
            )
            flag("--list-all", is_flag=True, help=summary)(declared)
        flag(
            "--cluster",
            envvar=CLUSTER_VARIABLE,
            show_envvar=True,
            shell_complete=complete_cluster,
            metavar="NAME",
            help="Name or title of the cluster, if there are several.",
        )(declared)
        return flag("--format", type=click.Choice(["text", "json"]), help="Format of the result.")(declared)

    return declare


class Znode(NamedTuple):
    """A path in a cluster. An empty ``cluster`` is the default one."""

    cluster: str
    path: str

    def resolve(self) -> Znode:
        """Return this location with the cluster's name, in case the user gave its title."""
        return self._replace(cluster=self.cluster and Api(self.cluster).cluster)


class LocalFile(NamedTuple):
    """An export, a zip or a directory on this machine, which need not exist."""

    name: str

    @property
    def path(self) -> Path:
        return Path(os.path.expanduser(self.name))  # A shell does not expand the tilde in file:~/name.

    @property
    def is_directory(self) -> bool:
        return self.name.endswith("/") or self.path.is_dir()


class Location(click.ParamType[Znode | LocalFile]):
    """Parse ``[CLUSTER:]/PATH``, and optionally ``file:NAME``. The cluster defaults to that of ``--cluster``.

    A trailing slash is removed, unless the command's eager option ``--sequential`` makes it the prefix of a name.
    It is refused in the argument ``destination``, where it could also mean "into".
    """

    name = "location"

    def __init__(self, *, allows_file: bool = False) -> None:
        self._allows_file = allows_file

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> Znode | LocalFile:
        if self._allows_file and value.startswith("file:"):
            if value in ("file:", "file:/"):
                self.fail(f"{value!r} has no name. Is a variable unset?", param, ctx)
            return LocalFile(value.removeprefix("file:"))
        match = re.fullmatch(r"(?:([\w.-]+):)?(/.*)", value, re.DOTALL)
        if match is None:
            forms = "/PATH, CLUSTER:/PATH or file:NAME" if self._allows_file else "/PATH or CLUSTER:/PATH"
            self.fail(f"{value!r} must have the form {forms}.", param, ctx)
        path = match[2]
        is_destination = param is not None and param.name == "destination"
        if ctx and not ctx.resilient_parsing and is_destination and path != "/" and path.endswith("/"):
            self.fail(_explain_final_slash(value, ctx.params.get("source") or ctx.params.get("znode")), param, ctx)
        # Completion adds a trailing slash, but so does an unset variable, as in /apps/$NAME.
        if ctx and not ctx.resilient_parsing and get_flags(ctx).yes and path.endswith("/"):
            message = f"{value!r} ends with a slash, which --yes does not allow. Is a variable unset?"
            if path != "/":
                self.fail(message, param, ctx)
            if param and param.name != "source":
                self.fail(f"{message} To change the root, write it as '/.'.", param, ctx)
        if ctx and ctx.params.get("sequential") is True:
            return Znode(match[1] or get_flags(ctx).cluster, path)
        return Znode(match[1] or get_flags(ctx).cluster, "/" if path in ("/", "/.") else path.removesuffix("/"))

    def shell_complete(self, ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
        if self._allows_file and incomplete.startswith("file:"):
            return [CompletionItem(f"file:{name}") for name in _complete_file(incomplete.removeprefix("file:"))]
        parent, _, prefix = incomplete.rpartition("/")
        if not SHELL_SAFE.fullmatch(incomplete):
            return []
        try:
            cluster, path = cast(Znode, Location().convert(f"{parent}/", param, ctx))
            znodes = Api(cluster).get("/find", path=path, depth=1, pattern=f"{prefix}*")["znodes"]
        except click.ClickException:
            return []
        # Offering a parent with and without a slash keeps the shell from ending the word.
        return [
            CompletionItem(f"{parent}/{znode['path'].rpartition('/')[2]}{suffix}")
            for znode in znodes
            if znode["path"] != path and SHELL_SAFE.fullmatch(znode["path"])
            for suffix in (("", "/") if znode["children"] else ("",))
        ]


def _complete_file(incomplete: str) -> list[str]:
    """A shell cannot complete a file's name after the prefix ``file:`` by itself."""
    directory, slash, prefix = incomplete.rpartition("/")
    try:
        entries = sorted(LocalFile(directory + slash or ".").path.iterdir())
    except OSError:
        return []
    return [
        f"{directory}{slash}{entry.name}{suffix}"
        for entry in entries
        if entry.name.startswith(prefix) and (prefix or not entry.name.startswith("."))
        if SHELL_SAFE.fullmatch(directory.removeprefix("~") + entry.name)
        for suffix in (("", "/") if os.path.isdir(entry) else ("",))
    ]


def _explain_final_slash(destination: str, source: object) -> str:
    name = source.path.rpartition("/")[2] if isinstance(source, Znode) else ""
    return (
        f"{destination!r} ends with a slash, which is ambiguous. Write {destination + (name or 'NAME')!r} to put the "
        f"source into that znode, or {destination.removesuffix('/')!r} to write to that znode itself."
    )


znode = click.argument("znode", type=Location(), metavar="PATH")
at = click.option("--at", type=parse_time, metavar="TIME", help=f"Use the state at a past time: {TIME_EXAMPLES}.")
since = click.option("--since", type=_parse_start, metavar="TIME", help=f"Start at a past time: {TIME_EXAMPLES}.")
until = click.option("--until", type=parse_time, metavar="TIME", help="End at a past time, written as for --since.")
name = click.option(
    "--name", "pattern", metavar="GLOB", help="Select znodes whose whole name matches, such as 'task-*'."
)
syntax = click.option(
    "--regex", "syntax", flag_value="regex", help="Read the filters' patterns as regular expressions (RE2)."
)
older_than = click.option(
    "--older-than",
    "older_than_seconds",
    type=parse_duration,
    metavar="DURATION",
    help="Select znodes that were last written at least this long ago, such as 7d. A child that came or went counts "
    "as a write, and so does the write of a descendant.",
)
