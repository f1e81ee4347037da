"""The tree of all commands, and the exit statuses of their outcomes."""

import contextlib
import io
import os
import pkgutil
import re
import signal
import sys
import traceback
from typing import cast

import click
from click.shell_completion import CompletionItem, add_completion_class, get_completion_class

from dashboard.cli import terminal
from dashboard.cli.reporting import EXIT_ERROR, EXIT_INTERRUPTED, escape, format_examples
from dashboard.imports import loading_modules
from dashboard.paths import get_version
lazy from dashboard.cli import bash_completion, habits, pager, variables
lazy from zkbridge.common.clusters import ConfigError

# Each command's name, its "module:function" in this package, and its summary, by section of the help.
SECTIONS = {
    "Start Zooscope": [
        ("demo", "demo:demo", "Start a local ensemble, sample clients and the dashboard."),
        ("serve", "serve:serve", "Start the dashboard for existing clusters."),
        ("replay", "replay:replay", "View a saved recording."),
        ("scenario", "scenario:run_scenario", "Run a failure scenario against the demo."),
    ],
    "Work with a cluster through a running Zooscope": [
        ("status", "status:status", "Show the quorum, servers, applications and problems."),
        ("silence", "silences:silence", "Stop notifications for a period."),
        ("ls", "znodes:ls", "List the children of a znode."),
        ("tree", "znodes:tree", "Print a subtree."),
        ("get", "znodes:get", "Print the data of a znode or a subtree."),
        ("stat", "znodes:show_stat", "Print the Stat of a znode."),
        ("find", "znodes:find", "Search a subtree by name, data, age or number of children."),
        ("du", "usage:du", "List the largest subtrees."),
        ("wait", "wait:wait", "Wait until a znode exists, is deleted, or meets another condition."),
        ("create", "znodes:create", "Create a znode."),
        ("set", "znodes:set_data", "Write the data of a znode."),
        ("edit", "znodes:edit", "Edit the data of a znode in your editor."),
        ("acl", "znodes:acl", "Print or change ACLs."),
        ("rm", "znodes:rm", "Delete a znode, a subtree, or the znodes that match a filter."),
        ("events", "history:events", "List what happened to the servers and the applications."),
        ("history", "history:history", "List the changes of a znode, and who made them."),
        ("sessions", "sessions:sessions", "List, inspect or expire client sessions."),
        ("watches", "watches:watches", "List who watches a znode."),
        ("diff", "jobs:diff", "Compare subtrees, clusters, exports, directories or points in time."),
        ("cp", "jobs:cp", "Copy a subtree to a path, a cluster, an export or a directory."),
        ("mv", "jobs:mv", "Move or rename a subtree."),
        ("restore", "restore:restore", "Restore a subtree to just before a change."),
        ("accept", "accept:accept", "Accept a loss of data, and restore what was lost."),
        ("jobs", "jobs:jobs", "List jobs, or apply a dry run that has finished."),
    ],
    "Work without a running Zooscope": [
        ("doctor", "doctor:doctor", "Check a cluster once, and print its problems and advice."),
        ("backup", "backup:take_backup", "Back up a running ensemble."),
        ("datadir", "datadir:datadir", "Check, browse or recover a ZooKeeper server's data directory."),
    ],
    "Administer Zooscope on its machine": [
        ("links", "links:links", "Print new login and invite links."),
        ("users", "users:manage_users", "Manage users, roles, permissions and API tokens."),
        ("audit", "audit:audit", "Show or prune the audit log."),
        ("adopt", "adopt:adopt", "Get a cluster's history back after its name or its servers have changed."),
    ],
    "Run under a service manager, instead of serve": [
        ("migrate", "migrate:migrate", "Create or upgrade the database, and upgrade the history."),
        ("bridge", "bridge:bridge", "Run the bridge process of one cluster."),
        ("web", "web:web", "Run the web process."),
    ],
    "Get help": [
        ("help", "main:show_help", "Show the options and examples of a command."),
        ("docs", "docs:docs", "List the pages of the documentation, or print one."),
        ("completion", "main:completion", "Print a shell completion script."),
    ],
}
SUMMARIES = {name: summary for section in SECTIONS.values() for name, _, summary in section}
_FUNCTIONS = {name: function for section in SECTIONS.values() for name, function, _ in section}

# The commands whose result can go to a pager. Once it has begun, they neither wait nor ask, except with --follow.
PAGED_COMMANDS = (
    *("status", "silence list", "ls", "tree", "get", "find", "events", "history", "diff", "jobs list"),
    *("du", "sessions list", "sessions show", "watches"),
    *("doctor", "datadir check", "users list", "audit", "help", "docs"),
)


class LazyGroup(click.Group):
    """A group that lists, suggests and completes the commands in `SECTIONS` without importing them."""

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in _FUNCTIONS:
            return None
        with loading_modules():
            return cast(click.Command, pkgutil.resolve_name(f"dashboard.cli.{_FUNCTIONS[cmd_name]}"))

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        for title, section in SECTIONS.items():
            with formatter.section(title):
                formatter.write_dl([(name.ljust(max(map(len, SUMMARIES))), summary) for name, _, summary in section])

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        names = [
            CompletionItem(name, help=summary) for name, summary in SUMMARIES.items() if name.startswith(incomplete)
        ]
        return names + click.Command.shell_complete(self, ctx, incomplete)


def _print_version(context: click.Context, _: click.Parameter, is_given: bool) -> None:
    if is_given and not context.resilient_parsing:
        print(get_version())
        context.exit()


@click.group(
    cls=LazyGroup,
    commands=[click.Command(name) for name in SUMMARIES],  # Click uses only the names of these placeholders.
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
    epilog=format_examples(
        "zooscope demo --servers 5 --port 9000",
        "zooscope serve --zookeeper zk1:2181,zk2:2181,zk3:2181",
        "zooscope status solr",
        "zooscope history /configs/books --since 2h --diff",
        "zooscope help users add",
    ),
)
@click.option("--version", is_flag=True, expose_value=False, callback=_print_version, help="Show the version and exit.")
@click.pass_context
def zooscope(context: click.Context) -> None:
    """A live web dashboard for Apache ZooKeeper."""
    name = str(context.invoked_subcommand)
    command = zooscope.get_command(context, name)
    # A command with --config checks the variables itself, because its file can refer to further ones.
    has_config = command is not None and any("--config" in parameter.opts for parameter in command.params)
    if not has_config and name not in (entry[0] for entry in SECTIONS["Get help"]):
        try:
            variables.check_names(variables.list_configured_clusters())
        except ConfigError as error:
            raise click.ClickException(str(error)) from None


def _find_context(context: click.Context) -> click.Context:
    """Return a context for the command that the arguments of ``help`` name."""
    target = context.find_root()
    for name in context.params["names"] or ():
        if not isinstance(target.command, click.Group):
            break
        if command := target.command.resolve_command(target, [name])[1]:
            target = click.Context(command, target, name, resilient_parsing=context.resilient_parsing)
    return target


def _complete_command(context: click.Context, _: click.Parameter, incomplete: str) -> list[CompletionItem]:
    target = _find_context(context)
    return target.command.shell_complete(target, incomplete)


@click.command("help", epilog=format_examples("zooscope help users add"))
@click.argument("names", nargs=-1, metavar="[COMMAND]...", shell_complete=_complete_command)
def show_help(names: tuple[str, ...]) -> None:
    """Show the options and examples of a command."""
    print(_find_context(click.get_current_context()).get_help())


@click.command(epilog=format_examples("source <(zooscope completion bash)"))
@click.argument("shell", type=click.Choice(["bash", "zsh", "fish"]))
def completion(shell: str) -> None:
    """Print a script that completes commands, options, files, znode paths, job IDs, applications and users."""
    completer = get_completion_class(shell)
    assert completer is not None
    print(completer(zooscope, {}, "zooscope", "_ZOOSCOPE_COMPLETE").source())


def is_paged(arguments: list[str]) -> bool:
    """Return whether a command line only prints a result or a help text. It has not been parsed yet."""
    if re.fullmatch(r"([a-z]+ ){0,2}(-h|--help)", " ".join(arguments)):
        return True
    if arguments[:1] == ["sessions"] and (len(arguments) == 1 or arguments[1].startswith("-")):
        return True  # This is short for 'sessions list'.
    may_follow = any(re.fullmatch(r"--follow|-[a-zA-Z]*f[a-zA-Z]*", argument) for argument in arguments)
    return not may_follow and any(" ".join(arguments[:count]) in PAGED_COMMANDS for count in (1, 2))


def run(command: click.Command, arguments: list[str]) -> int:
    """Run a command, and return its exit status. A command returns that status, or None for 0."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")
    if "_ZOOSCOPE_COMPLETE" in os.environ:
        add_completion_class(bash_completion.ColonAwareBashComplete)
        zooscope.main(prog_name="zooscope")
    # Click's own handling would exit with 1 after most failures. That status means "unhealthy" or "different" here.
    try:
        with (
            pager.page() if sys.stdout.isatty() and is_paged(arguments) else contextlib.nullcontext(),
            command.make_context("zooscope", arguments) as context,
        ):
            exit_status = command.invoke(context) or 0
        sys.stdout.flush()
        return int(exit_status)
    except click.exceptions.Exit as request:
        return request.exit_code
    except KeyboardInterrupt, click.Abort:
        return EXIT_INTERRUPTED
    except click.UsageError as error:
        habits.advise(error).show(text := io.StringIO())
        _print_with_error(text.getvalue())
    except click.ClickException as error:
        _print_error(error.format_message())
    except OSError as error:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # Or flushing at exit could fail again.
        if isinstance(error, BrokenPipeError):
            return 128 + signal.SIGPIPE
        _print_error(f"{error.filename}: {error.strerror}." if error.filename else f"{error}.")
    except Exception as error:
        if problem := _describe_invalid_argument(error, arguments):
            _print_error(problem)
        else:
            traceback.print_exc()
    return EXIT_ERROR


def _describe_invalid_argument(error: Exception, arguments: list[str]) -> str:
    """Explain an error that a byte in an argument has caused, or return ''. Values and file names can have any byte."""
    if isinstance(error, UnicodeEncodeError) and "\udc80" <= (character := error.object[error.start]) <= "\udcff":
        for position, argument in enumerate(arguments, 1):
            if character in argument:  # The argument is not quoted, because it can be a password.
                return f"Argument {position} is not valid UTF-8: it has the byte 0x{os.fsencode(character).hex()}."
    return ""


def _print_error(message: str) -> None:
    _print_with_error(f"Error: {message}\n")


def _print_with_error(text: str) -> None:
    style = terminal.ERROR if terminal.has_colors(sys.stderr) else ""
    print(terminal.paint(escape(text), style, "Error:"), end="", file=sys.stderr)
