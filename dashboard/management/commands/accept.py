"""``zooscope accept``: accept the state of an ensemble that has lost transactions."""

import asyncio
from typing import Any

from asgiref.sync import sync_to_async
from django.conf import settings
from django.core.management.base import CommandError, CommandParser
from msgspec.structs import asdict

from dashboard.accounts import audit_log
from dashboard.core import clusters
from dashboard.live.bridge_connection import BridgeConnection, CallError
from dashboard.management.base import get_audit_actor
from dashboard.management.find_run import RunCommand
from dashboard.models import AuditEntry
from zkbridge.launcher.site import CONFIG_FILE
from zkbridge.protocol.calls import ACCEPT
from zkbridge.protocol.clusters import Cluster


class Command(RunCommand):
    help = (
        "Accept the current state of an ensemble that has lost transactions, for example after a restore from backup, "
        "so that the dashboard shows it. The ensemble is not modified. The action is recorded in the audit log."
    )
    examples = ("zooscope accept", "zooscope accept prod")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("cluster", nargs="?", default="", help="cluster name; required if there are several")

    def handle(self, *, cluster: str, **_: Any) -> None:
        watched = settings.RUN / CONFIG_FILE
        known = {
            one.name: one for one in (clusters.read_config_file(watched) if watched.exists() else settings.CLUSTERS)
        }
        if cluster not in known and (cluster or len(known) > 1):
            raise CommandError(f"Specify a cluster. Available: {', '.join(known)}.")
        chosen = known[cluster] if cluster else next(iter(known.values()))
        try:
            asyncio.run(_accept(chosen, get_audit_actor()))
        except CallError as failed:
            raise CommandError(f"{failed.problem.message} {failed.problem.hint}".rstrip()) from None
        self.stdout.write(
            f"Accepted the current state of {chosen.title or chosen.name}. Zooscope is reloading its tree."
        )


async def _accept(cluster: Cluster, who: str) -> None:
    connection = BridgeConnection(cluster, lambda frame, text: None, lambda state: None)
    keeping = asyncio.create_task(connection.run())
    try:
        await connection.wait_until_state_known()
        row = AuditEntry(user=who, action=ACCEPT, cluster=cluster.name, parameters="{}")
        await sync_to_async(audit_log.open_entry)(row)
        try:
            await connection.call(ACCEPT, {}, who)
        except CallError as failed:
            result = audit_log.Result.UNKNOWN if failed.problem.code == "unknown" else audit_log.Result.FAILED
            await audit_log.close_entry(row, result, {"problem": asdict(failed.problem)}, failed.problem.code)
            raise
        await audit_log.close_entry(row, audit_log.Result.OK, {"result": "ok"})
    finally:
        keeping.cancel()
