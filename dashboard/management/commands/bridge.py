"""``zooscope bridge``: the process that mirrors a cluster and streams it to web processes."""

import asyncio
import logging
import os
from pathlib import Path
from typing import Any

from django.conf import settings
from django.core.management.base import BaseCommand, CommandError, CommandParser

from dashboard import clusters
from dashboard.management import start
from zkbridge.bridge import Bridge, ReadAlong
from zkbridge.lab import description
from zkbridge.launcher import options
from zkbridge.model import connect_string
from zkbridge.model.hidden import Hidden
from zkbridge.protocol.clusters import BadConfig, Cluster
from zkbridge.publisher.server import CannotListen
from zkbridge.zookeeper.auth import Identity
from zkbridge.zookeeper.secret_files import BadSetting
from zkbridge.zookeeper.tls import TlsContext


class Command(BaseCommand):
    help = (
        "Follows a ZooKeeper cluster (3.6 or newer) and sends its state over a Unix socket. Ends on SIGTERM and SIGINT."
    )
    requires_system_checks: list[str] = []

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("--cluster", default="", help="name of the cluster in the file ZOOSCOPE_CONFIG")
        start.add_arguments(parser)
        parser.add_argument("--socket", type=Path, help="socket to listen on, in a directory with mode 0700")
        parser.add_argument(
            "--alerts", default="", help="folder for firing alerts, and for the history of changes without --history"
        )
        parser.add_argument(
            "--allow-changes",
            action="store_true",
            help="allow changes of the cluster; without it, nobody can change anything",
        )
        parser.add_argument("--lab", type=Path, help="run directory of the lab that started the cluster")
        parser.add_argument(
            "--lens",
            nargs=2,
            metavar=("HOST:PORT", "SOCKET"),
            help="where clients connect that are seen, and where the process tells of them that sees them",
        )

    def handle(
        self,
        *,
        cluster: str,
        socket: Path | None,
        alerts: str,
        lab: Path | None,
        lens: tuple[str, str] | None,
        **asked: Any,
    ) -> None:
        logging.getLogger("websockets").setLevel(logging.WARNING)
        if not cluster and not asked["zookeeper"]:
            raise CommandError(
                f"Add --cluster. There are: {', '.join(one.name for one in settings.CLUSTERS)}."
                if os.environ.get("ZOOSCOPE_CONFIG", "").strip()
                else "Name the cluster: --cluster NAME, with its file in ZOOSCOPE_CONFIG, or --zookeeper and --socket."
            )
        try:
            if cluster:
                start.reject_cluster_options(asked, "--cluster")
            found = self._named(cluster) if cluster else start.one(**asked)
            where = connect_string.parse(found.zookeeper)
            if not cluster and socket is None:
                raise CommandError("--zookeeper needs --socket, the socket to listen on.")
            path = Path(socket or found.socket).absolute()
            described = description.read(lab) if lab is not None else None
            tls = TlsContext(found.tls) if found.tls is not None else None
            start.attempt(found)

            async def main() -> None:
                identity, seen = Identity(found), start.monitoring(found, alerts)
                await Bridge(
                    where,
                    path,
                    found.title,
                    described,
                    found.preview,
                    tls,
                    identity,
                    Hidden(found.hidden, found.redacted),
                    found.admin_port,
                    seen,
                    found.allow_changes,
                    start.kept(found, alerts),
                    found.learner,
                    ReadAlong(lens[0], Path(lens[1])) if lens is not None else None,
                    clusters.with_redis(found).bridges,
                ).run()

            asyncio.run(main())
        except (
            connect_string.BadHosts,
            options.BadOption,
            BadConfig,
            BadSetting,
            description.NoLab,
            CannotListen,
        ) as error:
            raise CommandError(str(error)) from None

    def _named(self, name: str) -> Cluster:
        known = {cluster.name: cluster for cluster in settings.CLUSTERS}
        if name not in known:
            raise CommandError(f"There is no cluster {name[:60]!r}. There are: {', '.join(known)}.")
        return known[name]
