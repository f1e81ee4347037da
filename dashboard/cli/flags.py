"""The flags of the commands that do not use the REST API.

A flag for a cluster's setting has no validation of its own. It overrides the setting's variable in `get_environment`.
"""

import os
import re
from collections.abc import Callable
from functools import reduce
from pathlib import Path
from typing import Any

import click

from dashboard.cli.reporting import format_examples
from zkbridge.common import clusters
from zkbridge.common.cluster_parsing import get_variable_name
from zkbridge.common.clusters import ConfigError

Decorator = Callable[[Callable[..., Any]], Callable[..., Any]]

DEFAULT_HOST = "127.0.0.1"

# This type only selects the shell's completion. The commands explain what is wrong with a path.
PATH = click.Path(readable=False, path_type=Path)


class Command(click.Command):
    """A command that reports `ConfigError` and its other expected ``errors`` without a traceback."""

    def __init__(self, *, errors: tuple[type[Exception], ...], **attributes: Any) -> None:
        super().__init__(**attributes)
        self._errors = errors

    def invoke(self, ctx: click.Context) -> Any:
        try:
            return super().invoke(ctx)
        except ConfigError as error:
            # Name the flag if the value came from there.
            flags = {variable: flag for variable, (flag, _) in _get_given().items()}
            raise click.ClickException(re.sub(r"\w+", lambda word: flags.get(word[0], word[0]), str(error))) from None
        except self._errors as error:
            raise click.ClickException(str(error)) from None


def command(
    *examples: str, name: str | None = None, errors: tuple[type[Exception], ...] = ()
) -> Callable[[Callable[..., Any]], Command]:
    return click.command(name, Command, errors=errors, epilog=format_examples(*examples))


def combine(*options: Decorator) -> Decorator:
    return lambda function: reduce(lambda decorated, option: option(decorated), reversed(options), function)


def is_given(name: str) -> bool:
    """Return whether the parameter ``name`` is on the command line."""
    return click.get_current_context().get_parameter_source(name) is click.ParameterSource.COMMANDLINE


def option(flag: str, metavar: str | None, summary: str, **attributes: Any) -> Decorator:
    """Declare a flag that has a variable, such as ``--trace-port`` and ``ZOOSCOPE_TRACE_PORT``."""
    variable = get_variable_name(flag.removeprefix("--").replace("-", "_"))
    return click.option(
        flag, metavar=metavar, help=summary, envvar=variable, show_envvar=True, show_default=True, **attributes
    )


def setting(flag: str, metavar: str | None, summary: str, **attributes: Any) -> Decorator:
    """Declare a flag that `get_environment` applies. A ``default`` appears only in the help."""

    def store(context: click.Context, parameter: click.Parameter, value: object) -> None:
        if is_given(str(parameter.name)) and value != "":
            override(str(parameter.envvar), flag, str(value))

    defaults = {} if "is_flag" in attributes else {"type": str}
    return option(flag, metavar, summary, expose_value=False, callback=store, **defaults | attributes)


def override(variable: str, flag: str, value: str) -> None:
    _get_given()[variable] = (flag, value)


def _get_given() -> dict[str, tuple[str, str]]:
    """Return the flag and the value of each `setting` on the command line, by variable."""
    given: dict[str, tuple[str, str]] = click.get_current_context().meta.setdefault(__name__, {})
    return given


def list_given_settings() -> list[str]:
    """Return the arguments that repeat each `setting` on the command line, in any working directory."""
    arguments = []
    for flag, value in _get_given().values():
        text = os.path.abspath(value) if flag in ("--config", "--history-dir") else value
        arguments += [flag] if value == "True" and flag != "--name" else [flag, text]
    return arguments


def get_environment() -> dict[str, str]:
    """Return the environment variables, overridden by the flags of the current command."""
    given = {variable: value for variable, (_, value) in _get_given().items()}
    without_file = {"ZOOSCOPE_CONFIG": ""} if "ZOOSCOPE_ZOOKEEPER" in given else {}
    environ = {**os.environ, **without_file, **given}
    # `load_clusters` rejects the other settings. It tolerates this variable, which the launcher's children inherit.
    if "ZOOSCOPE_NAME" in given and environ.get("ZOOSCOPE_CONFIG", "").strip():
        raise ConfigError("--name would have no effect with a configuration file. Set the title in the file.")
    return environ


class Port(click.IntRange):
    name = "port"

    def __init__(self) -> None:
        super().__init__(1, 65_535)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        if str(value).startswith("tcp://"):
            self.fail("Kubernetes sets this variable for a Service of the same name; set enableServiceLinks to false.")
        return super().convert(value, param, ctx)


def parse_host(text: str) -> str:
    return text.strip() or DEFAULT_HOST  # An empty address would listen on all interfaces.


address = combine(
    option(
        "--host",
        "ADDRESS",
        "Address to listen on; 0.0.0.0 allows remote access.",
        type=parse_host,
        default=DEFAULT_HOST,
    ),
    option("--port", "PORT", "HTTP port of the dashboard.", type=Port(), default=8000),
)
report_format = click.option(
    "--format", "report_format", type=click.Choice(["text", "json"]), default="text", help="Format of the result."
)
config = setting("--config", "FILE", "TOML file that defines one or more clusters.", type=click.Path(readable=False))
cluster_name = click.option(
    "--cluster",
    "name",
    default="",
    metavar="NAME",
    help="Name of the cluster, if several are configured.  [env var: ZOOSCOPE_CLUSTER]",
)
zookeeper = setting("--zookeeper", "HOSTS", "Connect string: host:port,host:port[/chroot].")
preview_bytes = setting(
    "--preview-bytes",
    "BYTES",
    "Bytes of each znode's data to keep in memory for search.",
    default=clusters.DEFAULT_PREVIEW_BYTES,
)
jute_maxbuffer = setting(
    "--jute-maxbuffer",
    "BYTES",
    "jute.maxbuffer of the servers and clients.",
    default=clusters.DEFAULT_JUTE_MAXBUFFER_BYTES,
)
mirror_max_children = setting(
    "--mirror-max-children",
    "N",
    "Most children of one znode to ask a server for. Each 100,000 need about 30 MB of its heap.",
    default=clusters.DEFAULT_MAX_CHILDREN,
)
cluster = combine(
    config,
    zookeeper,
    setting("--name", "NAME", "Title and key of the cluster, instead of its first server."),
    setting("--allow-changes", None, "Allow users with permission to write to the cluster.", is_flag=True),
    setting("--on-demand", None, "Read only the znodes that someone opens, and record no history.", is_flag=True),
    setting(
        "--learner",
        None,
        "Stream transactions from the leader's quorum port, which shows the session behind each change. "
        "See 'zooscope docs clusters' for the security implications.",
        type=click.Choice(["plain", "tls"]),
    ),
    preview_bytes,
    mirror_max_children,
    jute_maxbuffer,
    setting("--history-dir", "DIR", "Directory for the history and edited rules.", type=click.Path(readable=False)),
    setting(
        "--history-size-mb", "MB", "Disk limit of the history; 0 disables it.", default=clusters.DEFAULT_HISTORY_SIZE_MB
    ),
    setting("--history-retention-days", "DAYS", "Retention of the history.", default=clusters.DEFAULT_RETENTION_DAYS),
)
