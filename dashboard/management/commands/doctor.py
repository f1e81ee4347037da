"""``zooscope doctor``: run the health checks once and print a report.

The command does not need Django's settings and does not write any files.
"""

from __future__ import annotations

import asyncio
import logging
import sys
import time
import traceback
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import CommandParser

from dashboard.management import start
from dashboard.management.base import check_environment
from dashboard.management.reporting import (
    EXIT_ERROR,
    EXIT_FINDINGS,
    EXIT_INTERRUPTED,
    Progress,
    ReportCommand,
    get_report_width,
    write_report,
)
from zkbridge.doctor.examination import Doctor
from zkbridge.doctor.report import format_json, format_text
from zkbridge.launcher.options import OptionError
from zkbridge.model.connect_string import ConnectStringError, parse_connect_string
from zkbridge.model.hidden import PathFilter
from zkbridge.model.limits import ServerLimits
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.clusters import Cluster, ConfigError
from zkbridge.protocol.health import SEVERITIES, Health, ScanName, Severity
from zkbridge.runtime.connection import ConnectionConfig
from zkbridge.zookeeper.auth import ClusterCredentials
from zkbridge.zookeeper.tls import TlsContext


class Command(ReportCommand):
    help = (
        "Run the health checks once and print a report. Nothing is written to ZooKeeper or to disk. The exit status is "
        "0 if there is no finding at or above --fail-on, 1 if there is one, and 2 if the checks could not run. TLS and "
        "credentials are configured as for serve; see docs/operations/clusters.md."
    )
    examples = (
        "zooscope doctor --zookeeper zk1:2181,zk2:2181,zk3:2181",
        "zooscope doctor --zookeeper zk1:2181 --format json --fail-on warning",
        "zooscope doctor --config zooscope.toml --cluster prod --compare-replicas",
    )

    def add_arguments(self, parser: CommandParser) -> None:
        start.add_option(parser, "--zookeeper", "HOSTS", "connect string: host:port,host:port[/chroot]")
        start.add_option(parser, "--config", "FILE", "TOML file that defines one or more clusters")
        parser.add_argument("--cluster", default="", metavar="NAME", help="cluster to check, if the file has several")
        start.add_limit_argument(parser)
        parser.add_argument(
            "--format", dest="report_format", default="text", choices=["text", "json"], help="default: text"
        )
        parser.add_argument(
            "--fail-on",
            default="critical",
            choices=SEVERITIES,
            help="lowest severity that causes exit status 1 (default: critical)",
        )
        for flag, scan, summary in (
            ("--scan-acls", "acls", "also read the ACL of every znode, for the security checks"),
            ("--compare-replicas", "replicas", "also read the tree from every server, and compare them"),
        ):
            parser.add_argument(flag, dest="scans", action="append_const", const=scan, default=[], help=summary)

    def handle(self, *, report_format: str, fail_on: Severity, scans: list[ScanName], **arguments: Any) -> None:
        # Suppress the bridge's warnings about connection problems, which would duplicate this command's error message.
        logging.basicConfig(level=logging.ERROR)
        try:
            health = asyncio.run(_run_checks(_select_cluster(**arguments), sorted(set(scans))))
            width = get_report_width()
            report = format_json(health) if report_format == "json" else format_text(health, time.time() * 1000, width)
            write_report(report)
        except KeyboardInterrupt:
            raise SystemExit(EXIT_INTERRUPTED) from None
        except Exception as error:
            print(_format_error(error), file=sys.stderr)
            raise SystemExit(EXIT_ERROR) from None
        failing_severities = SEVERITIES[SEVERITIES.index(fail_on) :]
        if any(finding.severity in failing_severities for finding in health.findings.values()):
            raise SystemExit(EXIT_FINDINGS)


def _select_cluster(*, config: str, cluster: str, zookeeper: str, jute_maxbuffer: str, **_: Any) -> Cluster:
    file, clusters = start.read_clusters(
        config=config, zookeeper=zookeeper, name="", preview_bytes="", jute_maxbuffer=jute_maxbuffer
    )
    if not config:
        check_environment(clusters)
    matches = [candidate for candidate in clusters if cluster in ("", candidate.name)]
    if len(matches) != 1:
        problem = f"Unknown cluster {cluster[:60]!r}" if cluster else "--cluster is required"
        raise ConfigError(f"{problem}. Available: {', '.join(candidate.name for candidate in clusters)}.")
    start.validate_connection(matches[0], file)
    return matches[0]


async def _run_checks(cluster: Cluster, scans: list[ScanName]) -> Health:
    # Do not connect to the leader as a learner, even if the cluster is configured for that. The leader would count the
    # learner as a member of the ensemble.
    config = ConnectionConfig(
        hosts=parse_connect_string(cluster.zookeeper),
        tls=TlsContext(cluster.tls) if cluster.tls is not None else None,
        credentials=ClusterCredentials(cluster),
        admin_port=cluster.admin_port,
        preview_bytes=cluster.preview_bytes,
    )
    hidden = PathFilter(cluster.hidden, cluster.redacted)
    progress = Progress()
    try:
        return await Doctor(config, hidden, ServerLimits.from_cluster(cluster), progress.show).run(scans)
    finally:
        progress.clear()


def _format_error(error: Exception) -> str:
    if isinstance(error, CommandError):
        return f"Cannot check the cluster: {error.problem.message}\n{error.problem.hint}".rstrip()
    if isinstance(error, ConfigError | ConnectStringError | OptionError | ImproperlyConfigured):
        return str(error)
    return "".join([*traceback.format_exception(error), "The checks failed with an internal error."])
