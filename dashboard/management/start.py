"""For commands that start everything and keep running: a run directory, an address, and a site."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Literal

from django.conf import settings
from django.core.management.base import BaseCommand, CommandParser
from msgspec.structs import replace

from dashboard import clusters
from zkbridge.history.recorder import Kept
from zkbridge.lab import java
from zkbridge.launcher import options, run_dir, site
from zkbridge.launcher.terminal import Terminal
from zkbridge.model import connect_string
from zkbridge.model.observations import spell_address
from zkbridge.monitoring import notices
from zkbridge.monitoring import plot_files as plots
from zkbridge.monitoring.alert_file import book_of
from zkbridge.monitoring.service import Monitoring
from zkbridge.protocol.alert_rules import DEFAULTS
from zkbridge.protocol.clusters import (
    HISTORY_DAYS,
    HISTORY_SIZE,
    HISTORY_SIZES,
    PREVIEW,
    PREVIEWS,
    BadConfig,
    Cluster,
    Notices,
    from_variables,
    is_web,
    place,
)
from zkbridge.zookeeper import secret_files
from zkbridge.zookeeper.auth import Identity
from zkbridge.zookeeper.secret_files import BadSetting
from zkbridge.zookeeper.tls import TlsContext

Maker = Callable[[run_dir.RunDirectory, site.Address, Path, Terminal], site.Site]


class SiteCommand(BaseCommand):
    """Runs the site from `prepare`. If it cannot start, it prints one line and ends with code 2."""

    kind = ""
    """The beginning of the names of its run directories."""
    keeps = False
    """Whether people and the audit log are kept after the run."""
    requires_system_checks: list[str] = []

    def prepare(self, **_: Any) -> Maker:
        """Check all options, before anything is created or ended."""
        raise NotImplementedError

    def handle(self, **asked: Any) -> None:
        terminal = Terminal()
        try:
            if settings.PREFIX:
                from dashboard import urls  # it loads the whole API, which takes a while

                urls.check(settings.PREFIX)
            make = self.prepare(**asked)
            host, port = options.host(os.environ), options.number(os.environ, "PORT", 8000, range(1, 65_536))
            # Each port has people of its own, who know its address. So a port that somebody has chosen must not move.
            moves = not (self.keeps and (os.environ.get("PORT", "").strip() or settings.URL))
            named = settings.ORIGINS if settings.URL or os.environ.get("ZOOSCOPE_ORIGINS") else ()
            run, ended = run_dir.create(settings.HOME, self.kind)
            try:
                # Only now: the processes that an earlier run left hold the port that people have the links of.
                address = site.listen(host, port, terminal, named, moves)
                if self.keeps:
                    run.keep_web(address.port)
            except (site.Failed, run_dir.BadHome):
                run.remove()
                raise
        except (
            BadConfig,
            run_dir.BadHome,
            connect_string.BadHosts,
            options.BadOption,
            java.JavaMissing,
            site.Failed,
        ) as error:
            self.stderr.write(str(error))
            raise SystemExit(2) from None
        if ended:
            terminal.say(f"  Ended {len(ended)} processes that were left from an earlier run.")

        async def main() -> int:
            return await make(run, address, settings.BASE_DIR / "manage.py", terminal).run()

        raise SystemExit(asyncio.run(main()))


# What `serve` and `bridge` are told to watch, from their options and the environment. All is looked at first.


def add_arguments(parser: CommandParser) -> None:
    """The options for one cluster."""
    parser.add_argument("--zookeeper", default="", help="host:port,host:port[/chroot]")
    parser.add_argument("--name", default="", help="name of the cluster on pages (its first host)")
    parser.add_argument("--preview", default="", help=f"bytes of data kept of each znode ({PREVIEW:,})")
    parser.add_argument(
        "--history",
        default="",
        help="folder for plots and for the history of changes (history: Zooscope's own folder; plots: only in memory)",
    )
    parser.add_argument(
        "--learner",
        default="",
        choices=["plain", "tls"],
        help="hear every transaction from the leader, and who made it; see docs/clusters.md for what this trusts",
    )
    parser.add_argument(
        "--history-size",
        default="",
        help=f"MB that the history of changes may have on disk, 0 for none ({HISTORY_SIZE:,})",
    )
    parser.add_argument("--history-days", default="", help="days after which old changes are removed (30)")


def one(
    *,
    zookeeper: str,
    name: str,
    preview: str,
    history: str = "",
    history_size: str = "",
    history_days: str = "",
    learner: Literal["", "plain", "tls"] = "",
    allow_changes: bool = False,
    **_: Any,
) -> Cluster:
    """The cluster from the options and the environment. Raise `BadConfig`, `BadHosts` or `BadOption`."""
    where = connect_string.parse(zookeeper)
    kept = options.number({"--preview": preview}, "--preview", PREVIEW, PREVIEWS) if preview else None
    title = (name or os.environ.get("ZOOSCOPE_NAME", "").strip() or spell_address(*where.servers[0]))[:60]
    found = replace(from_variables(os.environ, title, str(Path.cwd())), zookeeper=zookeeper)
    if kept is not None:
        found = replace(found, preview=kept)
    if history:
        found = replace(found, history=str(Path(history).absolute()))
    if history_size:
        asked = {"--history-size": history_size}
        size = 0 if history_size == "0" else options.number(asked, "--history-size", HISTORY_SIZE, HISTORY_SIZES)
        found = replace(found, history_size=size)
    if history_days:
        days = options.number({"--history-days": history_days}, "--history-days", found.history_days, HISTORY_DAYS)
        found = replace(found, history_days=days)
    if learner:
        found = replace(found, learner=learner)
    return replace(found, allow_changes=found.allow_changes or allow_changes)


def reject_cluster_options(given: Mapping[str, Any], beside: str) -> None:
    """Raise `BadConfig` if an option for one cluster is given, because the option ``beside`` would override it."""
    for key in ("zookeeper", "name", "preview", "history", "history_size", "history_days", "learner", "allow_changes"):
        if given.get(key):
            option = f"--{key.replace('_', '-')}"
            raise BadConfig(f"{option} cannot be used with {beside}. Set it in the file, for each cluster.")


def chosen(*, config: str, zookeeper: str, **others: Any) -> tuple[Cluster, ...]:
    """The clusters from the file, or the one from the options and the environment. All their settings have been
    checked. Raise `BadConfig`, `BadHosts` or `BadOption`."""
    file = config or ("" if zookeeper else os.environ.get("ZOOSCOPE_CONFIG", "").strip())
    if file:
        reject_cluster_options({"zookeeper": zookeeper, **others}, "--config")
        clusters.reject_variables_beside_file(os.environ)
        found = clusters.read(Path(file))
    else:
        zookeeper = zookeeper or os.environ.get("ZOOSCOPE_ZOOKEEPER", "").strip()
        if not zookeeper:
            raise BadConfig("Name the clusters: --config FILE, or --zookeeper host:port,host:port[/chroot].")
        found = (one(zookeeper=zookeeper, **others),)
    for cluster in found:
        examine(cluster, file)
    return found


def monitoring(cluster: Cluster, alerts: str = "") -> Monitoring:
    """The settings for a bridge's plots and alerts, which are kept below the folder ``alerts``. Raise `BadSetting` if
    the webhook's address is not valid."""
    rules = DEFAULTS if cluster.alerts is None else cluster.alerts
    webhook = cluster.webhook
    url = webhook.url if webhook is not None else ""
    if webhook is not None and webhook.url_env:
        url = secret_files.variable("webhook.url_env", webhook.url_env, os.environ)
        if not is_web(url):
            raise BadSetting("webhook.url_env", f"{webhook.url_env} must be an address https://… or http://….")
    addresses = _addresses(cluster.notices) if cluster.notices is not None else ()
    book = str(_own(cluster, alerts)) if alerts else ""
    return Monitoring(cluster.name, rules, cluster.history, book, url, addresses, cluster.election)


def kept(cluster: Cluster, alerts: str) -> Kept:
    """Where the history of changes is: in the folder of the setting, or beside the ``alerts``."""
    folder = plots.folder_of(cluster.history, cluster.name).parent if cluster.history else _own(cluster, alerts)
    known = str(folder / "changes") if cluster.history or alerts else ""
    return Kept(known, cluster.history_size * 1_000_000, cluster.history_days)


def _own(cluster: Cluster, alerts: str) -> Path:
    """Zooscope's own folder for a cluster."""
    return book_of(alerts, cluster.name, connect_string.parse(cluster.zookeeper).spelled)


def _addresses(wanted: Notices) -> tuple[notices.Address, ...]:
    """Where notices are sent. Raise `BadSetting` where that cannot be read."""
    if wanted.urls_env:
        lines = secret_files.variable("notices.urls_env", wanted.urls_env, os.environ).split()
    else:
        lines = secret_files.content("notices.urls_file", wanted.urls_file).splitlines()
    return tuple(notices.Address.read(line) for line in lines if line.strip() and not line.startswith("#"))


def attempt(cluster: Cluster) -> None:
    """Raise `BadSetting` if the folder for plots cannot be written."""
    try:
        if cluster.history:
            plots.attempt(cluster.history, cluster.name)
    except plots.UnusableFolder as unusable:
        raise BadSetting("history", f"{unusable}.") from None


def examine(cluster: Cluster, file: str) -> None:
    """Raise `BadConfig` if a setting of a cluster cannot be used. ``file``: where the settings are."""
    try:
        connect_string.parse(cluster.zookeeper)
        if cluster.tls is not None:
            TlsContext(cluster.tls)
        Identity(cluster).check()
        seen = monitoring(cluster)
        if cluster.notices is not None:
            try:
                notices.check(seen.notices)
            except notices.BadAddresses as bad:
                key = "urls_env" if cluster.notices.urls_env else "urls_file"
                raise BadSetting(f"notices.{key}", str(bad)) from None
        attempt(cluster)
        clusters.with_redis(cluster, file)
    except connect_string.BadHosts as bad:
        if not file:
            raise
        raise BadConfig(f"{place(file, cluster.name, 'zookeeper')}: {bad}") from None
    except BadSetting as bad:
        part, _, key = bad.key.rpartition(".")
        raise BadConfig(f"{place(file, cluster.name, key, part)}: {bad.words}") from None
