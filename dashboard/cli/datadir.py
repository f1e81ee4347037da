"""``zooscope datadir``: check, browse or recover the snapshots and transaction logs of a ZooKeeper server."""

import contextlib
import re
from collections.abc import Iterator
from datetime import datetime
from itertools import zip_longest
from pathlib import Path
from typing import Any

import click

from dashboard.cli import flags
from dashboard.cli.reporting import (
    EXIT_PROBLEMS,
    Progress,
    format_examples,
    get_report_width,
    interrupt_on_termination,
    write_report,
)
from zkbridge.common.cluster_parsing import from_variables
from zkbridge.datadir.check import check
from zkbridge.datadir.compare import Comparison
from zkbridge.datadir.files import (
    DataDirectoryError,
    ProgressCallback,
    describe_os_error,
    limit_memory,
    locate,
)
from zkbridge.datadir.recover import MAX_EPOCH, RecoveryOptions, recover
from zkbridge.datadir.report import format_check_json, format_check_text, format_recovery, replace_control_characters
from zkbridge.datadir.server import ServerSettings
from zkbridge.model.limits import ServerLimits
from zkbridge.zookeeper.capabilities import Version, parse_version
lazy from dashboard.cli.open_data_directory import open_site


def _parse_version(text: str) -> Version:
    version = parse_version(text)
    if version is None:
        raise ValueError(f"expected a full version, such as 3.9.4, not {text[:40]!r}")
    return version


def _parse_zxid(text: str) -> int:
    # Require the 0x prefix. Otherwise, a hexadecimal zxid copied from a file name could be mistaken for decimal.
    if not re.fullmatch("0x[0-9a-fA-F]{1,16}", text):
        raise ValueError(f"expected a hexadecimal number that starts with 0x, not {text[:40]!r}")
    return int(text, 16)


def _parse_epoch(text: str) -> int:
    if re.fullmatch("0x[0-9a-fA-F]{1,8}|[0-9]{1,10}", text):
        epoch = int(text, 16 if text.startswith("0x") else 10)
        if epoch <= MAX_EPOCH:
            return epoch
    raise ValueError(f"expected an epoch up to {MAX_EPOCH}, such as 2042 or 0x7fa, not {text[:40]!r}")


def _parse_time_ms(text: str) -> int:
    with contextlib.suppress(ValueError):
        parsed = datetime.fromisoformat(text)
        if parsed.tzinfo is not None:
            return round(parsed.timestamp() * 1_000_000) // 1000
    raise ValueError(
        f"expected a time with its zone, such as 2026-03-14T09:26:00Z or 2026-03-14T10:26+01:00, not {text[:40]!r}"
    )


_directory = flags.combine(
    click.argument("path", type=flags.PATH, metavar="DIR"),
    click.option("--log-dir", type=flags.PATH, metavar="DIR", help="The server's dataLogDir, if it has one."),
)
_max_memory = click.option(
    "--max-memory-mb",
    type=click.IntRange(100, 10_000_000),
    default=4_000,
    show_default=True,
    metavar="MB",
    help="Stop if the files need more memory than this.",
)
_server = flags.combine(
    click.option(
        "--server-version",
        type=_parse_version,
        metavar="X.Y.Z",
        help="ZooKeeper version of the server. By default, the snapshot's format selects 3.8.0 or 3.9.4.",
    ),
    flags.jute_maxbuffer,
    flags.setting("--jute-maxbuffer-extrasize", "BYTES", "The server's zookeeper.jute.maxbuffer.extrasize, if set."),
    click.option("--extended-types", is_flag=True, help="The server has extendedTypesEnabled=true."),
)


def _read_settings(server_version: Version | None, extended_types: bool) -> ServerSettings:
    limits = {name: text for name, text in flags.get_environment().items() if name.startswith("ZOOSCOPE_JUTE_")}
    cluster = from_variables(limits, "datadir", "")
    return ServerSettings(server_version, ServerLimits.from_cluster(cluster), extended_types)


@contextlib.contextmanager
def _explain_errors() -> Iterator[None]:
    try:
        yield
    except (DataDirectoryError, OSError) as error:
        message = describe_os_error(error) if isinstance(error, OSError) else str(error)
        raise click.ClickException(replace_control_characters(message)) from None


@flags.command("zooscope datadir check zk1 zk2 zk3 --server-version 3.9.4 --format json", name="check")
@click.argument("paths", nargs=-1, required=True, type=flags.PATH, metavar="DIR...")
@click.option(
    "--log-dir",
    "log_paths",
    multiple=True,
    type=flags.PATH,
    metavar="DIR",
    help="The server's dataLogDir, if it has one. Repeat it for each DIR, in the same order.",
)
@flags.report_format
@_server
@_max_memory
@_explain_errors()
def _check(
    paths: tuple[Path, ...], log_paths: tuple[Path, ...], report_format: str, max_memory_mb: int, **options: Any
) -> int:
    """Report whether each server will start, and the best copy if the files show one.

    DIR is a server's dataDir, or its version-2. The exit status is 0 if the data is intact, 1 if a server will not
    start or data is missing, and 2 if the check could not run.
    """
    if log_paths and len(log_paths) != len(paths):
        raise click.UsageError("Specify --log-dir once for each directory, in the same order.")
    settings = _read_settings(**options)
    directories = [locate(path, log_path) for path, log_path in zip_longest(paths, log_paths)]
    with _track_progress_and_memory(max_memory_mb) as on_progress:
        reports = [
            check(directory, settings, _add_prefix(f"{directory.path}: ", on_progress)) for directory in directories
        ]
        checked = list(zip(directories, reports, strict=True))
        comparison = Comparison(checked, settings, on_progress) if len(checked) > 1 else None
    if report_format == "json":
        write_report(format_check_json(reports, comparison))
    else:
        write_report(format_check_text(reports, comparison, settings, get_report_width()))
    return 0 if all(report.is_intact for report in reports) else EXIT_PROBLEMS


def _add_prefix(prefix: str, on_progress: ProgressCallback) -> ProgressCallback:
    return lambda step, done, total: on_progress(prefix + step, done, total)


@flags.command("zooscope datadir open /var/lib/zookeeper", name="open")
@_directory
@click.option("--viewer-link", is_flag=True, help="Also print the invite link for viewers.")
@flags.address
@flags.jute_maxbuffer
@_max_memory
@_explain_errors()
def _open(path: Path, log_dir: Path | None, **options: Any) -> int:
    """Browse the tree and its history in the dashboard.

    DIR is a server's dataDir, or its version-2. The files bypass ACLs, so you and any viewer whom you invite can read
    all znodes. See 'zooscope docs post-mortems'.
    """
    return open_site(path.absolute(), (log_dir or path).absolute(), **options)


@flags.command("zooscope datadir recover zk2 --output recovered --time 2026-03-14T09:26:00Z", name="recover")
@_directory
@click.option("--output", required=True, type=flags.PATH, metavar="NEW", help="Directory to create.")
@click.option("--zxid", type=_parse_zxid, metavar="ZXID", help="Last transaction to include, such as 0x20000001f.")
@click.option("--time", type=_parse_time_ms, metavar="TIME", help="Last time to include, with its zone.")
@click.option(
    "--close-sessions/--keep-sessions",
    default=True,
    help="Close all sessions and delete their ephemeral znodes (the default), or keep them. A kept session holds its "
    "locks again, even those that it has released since.",
)
@click.option("--allow-data-loss", is_flag=True, help="Write the result even if the files suggest a later state.")
@click.option(
    "--min-epoch",
    type=_parse_epoch,
    default="0",
    metavar="N",
    help="Lowest epoch to start in. It must exceed every epoch that the ensemble has used.",
)
@_server
@_max_memory
@_explain_errors()
def _recover(
    *,
    path: Path,
    log_dir: Path | None,
    output: Path,
    zxid: int | None,
    time: int | None,
    close_sessions: bool,
    allow_data_loss: bool,
    min_epoch: int,
    max_memory_mb: int,
    **options: Any,
) -> int:
    """Write a new data directory, up to the last good transaction.

    DIR is a server's dataDir, or its version-2. The exit status is 0 if the result was written, and 2 otherwise.
    """
    if zxid is not None and time is not None:
        raise click.UsageError("--zxid cannot be used with --time.")
    recovery_options = RecoveryOptions(zxid, time, min_epoch, close_sessions, allow_data_loss)
    interrupt_on_termination()
    with _track_progress_and_memory(max_memory_mb) as on_progress:
        recovery = recover(locate(path, log_dir), output, recovery_options, _read_settings(**options), on_progress)
    write_report(format_recovery(recovery, get_report_width()))
    return 0


@contextlib.contextmanager
def _track_progress_and_memory(limit_mb: int) -> Iterator[ProgressCallback]:
    """Enforce the memory limit, and yield a callback that shows progress."""
    progress = Progress()

    def on_progress(step: str, done: int, total: int) -> None:
        progress.show_line(f"{replace_control_characters(step)}: {min(done / max(total, 1), 1):.0%}")

    try:
        with limit_memory("Reading the files", limit_mb):
            yield on_progress
    finally:
        progress.clear()


@click.group(commands=[_check, _open, _recover], epilog=format_examples("zooscope datadir check /var/lib/zookeeper"))
def datadir() -> None:
    """Work with the snapshots and transaction logs of a ZooKeeper server.

    This needs neither Java nor a running server, and never modifies the files. See 'zooscope docs data-directory'.
    """
