"""``zooscope audit``: show or prune the audit log."""

import sys
from datetime import UTC, datetime

import click

from dashboard.cli import flags, startup
from zkbridge.common.abbreviation import escape_invisible
lazy from dashboard.accounts.api_tokens import explain_shared_account
lazy from dashboard.audit import triggers
lazy from dashboard.audit.models import AuditEntry
lazy from dashboard.jobs.running import store


@flags.command("zooscope audit --last 100", "zooscope audit --prune-before 2026-01-31")
@click.option("--last", type=click.IntRange(0), default=20, show_default=True, metavar="N", help="Number of entries.")
@click.option(
    "--prune-before",
    type=click.DateTime(["%Y-%m-%d"]),
    metavar="YYYY-MM-DD",
    help="Delete all entries before this date (UTC).",
)
@startup.use_instance()
def audit(last: int, prune_before: datetime | None) -> None:
    """Show the latest audit log entries, oldest first, or delete old entries. Deletions are logged too."""
    if prune_before:
        count = triggers.prune(prune_before.replace(tzinfo=UTC), startup.get_audit_actor())
        noun = "entry" if count == 1 else "entries"
        click.echo(f"Deleted {count} audit log {noun} from before {prune_before.date()}.")
        return
    titles = startup.read_served_titles()
    entries = list(reversed(AuditEntry.objects.all()[: min(last, sys.maxsize)]))
    job_ids = store.map_audit_entries([entry.pk for entry in entries if not entry.is_dry_run])
    for entry in entries:
        result = f"{entry.result} ({entry.code})" if entry.code else entry.result
        action = entry.action + (" (dry run)" if entry.is_dry_run else "")
        explanation = explain_shared_account(entry.user, entry.api_token)
        user = f"{entry.user} ({explanation})" if explanation else entry.user
        clusters = " to ".join(titles.get(name) or name for name in entry.cluster_names)
        cells = (user, entry.client_ip, clusters or "-", action, entry.format_target(titles) or "-", result)
        origin = filter(None, (f"job {job_ids[entry.pk]}" if entry.pk in job_ids else "", entry.message))
        click.echo(escape_invisible("  ".join((f"{entry.at:%Y-%m-%d %H:%M:%S}Z", *cells, *origin))))
