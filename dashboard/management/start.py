"""For commands that start everything and keep running: a run directory, an address, and a site."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Literal

from django.conf import settings
from django.core.management.base import CommandParser
from msgspec.structs import replace

from dashboard.core import clusters
from dashboard.management.base import ZooscopeCommand, check_environment
from zkbridge.alerts import apprise
from zkbridge.alerts.notifier import MonitoringConfig
from zkbridge.alerts.store import get_alert_directory
from zkbridge.history import time_series_store
from zkbridge.history.change_recorder import HistoryConfig
from zkbridge.launcher import options, run_dir, site
from zkbridge.launcher.terminal import Terminal
from zkbridge.model import connect_string
from zkbridge.model.observations import format_address
from zkbridge.protocol.alert_rules import DEFAULT_RULES
from zkbridge.protocol.clusters import (
    DEFAULT_HISTORY_SIZE_MB,
    DEFAULT_PREVIEW_BYTES,
    DEFAULT_RETENTION_DAYS,
    HISTORY_SIZE_MB_RANGE,
    PREVIEW_BYTES_RANGE,
    RETENTION_DAYS_RANGE,
    Cluster,
    ConfigError,
    Notifications,
    format_location,
    from_variables,
    is_valid_url,
)
from zkbridge.zookeeper import secret_files
from zkbridge.zookeeper.auth import ClusterCredentials
from zkbridge.zookeeper.secret_files import SettingError
from zkbridge.zookeeper.tls import TlsContext

DEFAULT_HOST = "127.0.0.1"
DEFAULT_PORT = 8000

Maker = Callable[[run_dir.RunDirectory, site.Address, Terminal], site.Site]


class SiteCommand(ZooscopeCommand):
    """Runs the site from `prepare`. If it cannot start, it prints one line and ends with code 2."""

    kind = ""
    """The beginning of the names of its run directories."""
    keeps = False
    """Whether people and the audit log are kept after the run."""

    def add_arguments(self, parser: CommandParser) -> None:
        add_address_arguments(parser)

    def prepare(self, **_: Any) -> Maker:
        """Check all options, before anything is created or ended."""
        raise NotImplementedError

    def handle(self, *, host: str, port: str, **arguments: Any) -> None:
        terminal = Terminal()
        try:
            if settings.PREFIX:
                from dashboard import urls  # it loads the whole API, which takes a while

                urls.validate_prefix(settings.PREFIX)
            make = self.prepare(**arguments)
            requested_port = read_port(port)
            # Users and tokens are stored per port, so falling back from a chosen port would appear to lose them.
            is_port_fixed = self.keeps and (options.read_text("--port", port) or settings.URL)
            named = settings.ORIGINS if settings.URL or os.environ.get("ZOOSCOPE_ORIGINS") else ()
            run, ended = run_dir.create(settings.HOME, self.kind)
            try:
                # Only now: the processes that an earlier run left hold the port that people have the links of.
                address = site.listen(
                    read_host(host), requested_port, terminal, named, allow_next_port=not is_port_fixed
                )
                if self.keeps:
                    run.use_persistent_state(address.port)
            except (site.StartupError, run_dir.DataDirectoryError):
                run.remove()
                raise
        except (
            ConfigError,
            run_dir.DataDirectoryError,
            connect_string.ConnectStringError,
            options.OptionError,
            site.StartupError,
        ) as error:
            self.stderr.write(str(error))
            raise SystemExit(2) from None
        if ended:
            terminal.print_line(f"  Stopped {len(ended)} processes left over from a previous run.")

        async def main() -> int:
            return await make(run, address, terminal).run()

        raise SystemExit(asyncio.run(main()))


def add_option(parser: CommandParser, flag: str, metavar: str, summary: str, default: object = None) -> None:
    """Add a flag that falls back to its ``ZOOSCOPE_`` variable. ``default`` only appears in the help."""
    notes = [] if default is None else [f"default: {default}"]
    notes.append(f"env: {options.get_variable_name(flag)}")
    parser.add_argument(flag, default="", metavar=metavar, help=f"{summary} ({'; '.join(notes)})")


def add_address_arguments(parser: CommandParser) -> None:
    add_option(parser, "--host", "ADDRESS", "address to listen on; 0.0.0.0 allows remote access", DEFAULT_HOST)
    add_option(parser, "--port", "PORT", "HTTP port of the dashboard", DEFAULT_PORT)


def add_trace_port_argument(parser: CommandParser) -> None:
    summary = "port of the tracing proxy for ZooKeeper clients; the next free one is used if it is taken"
    add_option(parser, "--trace-port", "PORT", summary, site.DEFAULT_TRACE_PORT)


def add_preview_argument(parser: CommandParser) -> None:
    add_option(
        parser,
        "--preview-bytes",
        "BYTES",
        "bytes of each znode's data to keep in memory for search",
        DEFAULT_PREVIEW_BYTES,
    )


def add_cluster_arguments(parser: CommandParser) -> None:
    """Add the options that describe a single cluster without a configuration file."""
    add_option(parser, "--zookeeper", "HOSTS", "connect string: host:port,host:port[/chroot]")
    add_option(parser, "--name", "NAME", "display name of the cluster", "its first server")
    parser.add_argument(
        "--allow-changes",
        action="store_true",
        help="allow users with permission to write to the cluster (default: read-only; env: ZOOSCOPE_ALLOW_CHANGES)",
    )
    parser.add_argument(
        "--learner",
        default="",
        choices=["plain", "tls"],
        help="stream transactions from the leader's quorum port, which shows the session behind each change; "
        "see docs/operations/clusters.md for the security implications (env: ZOOSCOPE_LEARNER)",
    )
    add_preview_argument(parser)
    add_option(
        parser,
        "--history-dir",
        "DIR",
        "directory for the change history and chart data",
        "history in Zooscope's data directory, charts in memory",
    )
    add_option(
        parser, "--history-size-mb", "MB", "disk limit of the change history; 0 disables it", DEFAULT_HISTORY_SIZE_MB
    )
    add_option(parser, "--history-retention-days", "DAYS", "retention of the change history", DEFAULT_RETENTION_DAYS)


def read_host(flag_value: str) -> str:
    return options.read_text("--host", flag_value) or DEFAULT_HOST


def read_port(flag_value: str) -> int:
    return options.read_integer("--port", flag_value, options.PORT_RANGE, DEFAULT_PORT)


def read_trace_port(flag_value: str) -> int:
    return options.read_integer("--trace-port", flag_value, options.PORT_RANGE, site.DEFAULT_TRACE_PORT)


def one(
    *,
    zookeeper: str,
    name: str,
    preview_bytes: str,
    history_dir: str = "",
    history_size_mb: str = "",
    history_retention_days: str = "",
    learner: Literal["", "plain", "tls"] = "",
    allow_changes: bool = False,
    **_: Any,
) -> Cluster:
    """The cluster from the options and the environment. Raise `ConfigError`, `ConnectStringError` or `OptionError`."""
    where = connect_string.parse_connect_string(zookeeper)
    kept = options.parse_integer("--preview-bytes", preview_bytes, PREVIEW_BYTES_RANGE) if preview_bytes else None
    title = (name or os.environ.get("ZOOSCOPE_NAME", "").strip() or format_address(*where.servers[0]))[:60]
    found = replace(from_variables(os.environ, title, str(Path.cwd())), zookeeper=zookeeper)
    if kept is not None:
        found = replace(found, preview_bytes=kept)
    if history_dir:
        found = replace(found, history_dir=str(Path(history_dir).absolute()))
    if history_size_mb:
        size = (
            0
            if history_size_mb == "0"
            else options.parse_integer("--history-size-mb", history_size_mb, HISTORY_SIZE_MB_RANGE)
        )
        found = replace(found, history_size_mb=size)
    if history_retention_days:
        days = options.parse_integer("--history-retention-days", history_retention_days, RETENTION_DAYS_RANGE)
        found = replace(found, history_retention_days=days)
    if learner:
        found = replace(found, learner=learner)
    return replace(found, allow_changes=found.allow_changes or allow_changes)


def reject_cluster_options(given: Mapping[str, Any], beside: str) -> None:
    """Raise `ConfigError` if an option for one cluster is given, because the option ``beside`` would override it."""
    for key in (
        "zookeeper",
        "name",
        "preview_bytes",
        "history_dir",
        "history_size_mb",
        "history_retention_days",
        "learner",
        "allow_changes",
    ):
        if given.get(key):
            option = f"--{key.replace('_', '-')}"
            raise ConfigError(f"{option} cannot be used with {beside}. Set it in the file, for each cluster.")


def chosen(*, config: str, zookeeper: str, **others: Any) -> tuple[Cluster, ...]:
    """The clusters from the file, or the one from the options and the environment. All their settings have been
    checked. Raise `ConfigError`, `ConnectStringError` or `OptionError`."""
    file = config or ("" if zookeeper else os.environ.get("ZOOSCOPE_CONFIG", "").strip())
    if file:
        reject_cluster_options({"zookeeper": zookeeper, **others}, "--config")
        clusters.reject_variables_beside_file(os.environ)
        found = clusters.read_config_file(Path(file))
        if config:
            check_environment(found)
    else:
        zookeeper = zookeeper or os.environ.get("ZOOSCOPE_ZOOKEEPER", "").strip()
        if not zookeeper:
            raise ConfigError("No cluster specified. Use --zookeeper host:port,host:port[/chroot] or --config FILE.")
        found = (one(zookeeper=zookeeper, **others),)
    for cluster in found:
        examine(cluster, file)
    return found


def monitoring(cluster: Cluster, alerts: str = "") -> MonitoringConfig:
    """The settings for a bridge's plots and alerts, which are kept below the folder ``alerts``. Raise `SettingError` if
    the webhook's address is not valid."""
    rules = DEFAULT_RULES if cluster.alerts is None else cluster.alerts
    webhook = cluster.webhook
    url = webhook.url if webhook is not None else ""
    if webhook is not None and webhook.url_env:
        url = secret_files.read_secret_variable("webhook.url_env", webhook.url_env, os.environ)
        if not is_valid_url(url):
            raise SettingError("webhook.url_env", f"{webhook.url_env} must be an http:// or https:// URL.")
    addresses = _addresses(cluster.notifications) if cluster.notifications is not None else ()
    book = str(_own(cluster, alerts)) if alerts else ""
    return MonitoringConfig(cluster.name, rules, cluster.history_dir, book, url, addresses, cluster.election_path)


def kept(cluster: Cluster, alerts: str) -> HistoryConfig:
    """Where the history of changes is: in the folder of the setting, or beside the ``alerts``."""
    folder = (
        time_series_store.get_time_series_directory(cluster.history_dir, cluster.name).parent
        if cluster.history_dir
        else _own(cluster, alerts)
    )
    known = str(folder / "changes") if cluster.history_dir or alerts else ""
    return HistoryConfig(known, cluster.history_size_mb * 1_000_000, cluster.history_retention_days)


def _own(cluster: Cluster, alerts: str) -> Path:
    """Zooscope's own folder for a cluster."""
    return get_alert_directory(alerts, cluster.name, connect_string.parse_connect_string(cluster.zookeeper).normalized)


def _addresses(wanted: Notifications) -> tuple[apprise.AppriseTarget, ...]:
    """Where notices are sent. Raise `SettingError` where that cannot be read."""
    if wanted.urls_env:
        lines = secret_files.read_secret_variable("notifications.urls_env", wanted.urls_env, os.environ).split()
    else:
        lines = secret_files.read_text_file("notifications.urls_file", wanted.urls_file).splitlines()
    return tuple(apprise.AppriseTarget.parse(line) for line in lines if line.strip() and not line.startswith("#"))


def attempt(cluster: Cluster) -> None:
    """Raise `SettingError` if the folder for plots cannot be written."""
    try:
        if cluster.history_dir:
            time_series_store.check_writable(cluster.history_dir, cluster.name)
    except time_series_store.StorageError as unusable:
        raise SettingError("history_dir", f"{unusable}.") from None


def examine(cluster: Cluster, file: str) -> None:
    """Raise `ConfigError` if a setting of a cluster cannot be used. ``file``: where the settings are."""
    try:
        connect_string.parse_connect_string(cluster.zookeeper)
        if cluster.tls is not None:
            TlsContext(cluster.tls)
        ClusterCredentials(cluster).validate()
        seen = monitoring(cluster)
        if cluster.notifications is not None:
            try:
                apprise.validate_targets(seen.notices)
            except apprise.InvalidTargetsError as bad:
                key = "urls_env" if cluster.notifications.urls_env else "urls_file"
                raise SettingError(f"notifications.{key}", str(bad)) from None
        attempt(cluster)
        clusters.resolve_redis_url(cluster, file)
    except connect_string.ConnectStringError as bad:
        if not file:
            raise
        raise ConfigError(f"{format_location(file, cluster.name, 'zookeeper')}: {bad}") from None
    except SettingError as bad:
        part, _, key = bad.key.rpartition(".")
        raise ConfigError(f"{format_location(file, cluster.name, key, part)}: {bad.reason}") from None
