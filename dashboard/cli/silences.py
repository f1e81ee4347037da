"""``zooscope silence``: create, list and end silences."""

import contextlib
import time
from urllib.parse import quote

import click

from dashboard.cli import options
from dashboard.cli.api import Api, Json
from dashboard.cli.output import Table, announce_cluster, format_time, is_json, note, write_json, write_result


def _parse_future_time(text: str) -> int:
    """Convert a delay, a time of today or an ISO 8601 time to Unix ms, or raise `ValueError`."""
    with contextlib.suppress(ValueError):
        return round((time.time() + options.parse_duration(text)) * 1000)
    return round(options.parse_timestamp(text) * 1000)


@options.command("zooscope silence add --subject 2 --start 22:00 --duration 1h --reason 'New disk'", name="add")
@click.option("--reason", "--comment", required=True, metavar="TEXT", help="Why nobody needs to be notified.")
@click.option("--check", metavar="ID", help="Only this check or rule.")
@click.option("--subject", metavar="SUBJECT", help="Only this server ID, session ID, or path and its descendants.")
@click.option("--problem", metavar="ID", help="Only this active problem, while it gets no worse.")
@click.option("--start", type=_parse_future_time, metavar="TIME", help="Start later, such as in 30m or at 22:00.")
@click.option("--end", type=_parse_future_time, metavar="TIME", help="End at this time, instead of --duration.")
@click.option("--duration", type=options.parse_duration, metavar="DURATION", help="How long it lasts.  [default: 2h]")
def add(start: int | None, end: int | None, duration: int | None, **fields: str | None) -> None:
    """Create a silence. Without --check, --subject or --problem, it covers the whole cluster."""
    if empty := [name for name, value in fields.items() if value == ""]:
        # An unset shell variable must not silence the whole cluster.
        raise click.UsageError(f"--{empty[0]} must not be empty.")
    body = {**fields, "starts_at": start, "expires_at": end, "duration_seconds": duration}
    announce_cluster(options.get_flags().cluster)
    created = Api(options.get_flags().cluster).send("POST", "/silences", body)
    period = f"from {format_time(created['starts_at'])} to {format_time(created['expires_at'])}"
    write_result(created, f"Silence {created['id']} covers {_describe_scope(created)} {period}.")


@options.command("zooscope silence list", name="list")
def list_silences() -> None:
    """List the active and the scheduled silences."""
    silences = Api(options.get_flags().cluster).get("/silences")["silences"]
    if is_json():
        write_json(silences)
    elif not silences:
        note("There are no silences.")
    else:
        Table("ID", "START", "END", "COVERS", "AUTHOR", "REASON").write(
            (
                item["id"],
                format_time(item.get("starts_at")),
                format_time(item["expires_at"]),
                _describe_scope(item),
                item["author"],
                item["reason"],
            )
            for item in silences
        )


@options.command("zooscope silence end 3f9c2a71be04", name="end")
@click.argument("silence_id", metavar="ID")
def end_silence(silence_id: str) -> None:
    """End a silence now, or cancel a scheduled one."""
    announce_cluster(options.get_flags().cluster)
    result = Api(options.get_flags().cluster).send("DELETE", f"/silences/{quote(silence_id, safe='')}")
    write_result(result, f"Silence {silence_id} has ended.")


def _describe_scope(silence: Json) -> str:
    names = ["problem"] if "problem" in silence else ["check", "subject"]
    return ", ".join(f"{name} {silence[name]}" for name in names if name in silence) or "the whole cluster"


silence = click.Group(
    "silence",
    [add, list_silences, end_silence],
    help="Stop new notifications for a period, such as planned maintenance.",
    epilog=add.epilog,
)
