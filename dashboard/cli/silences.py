"""``zooscope silence``: create, list and end silences."""

import contextlib
import re
from datetime import UTC, datetime, time, timedelta
from urllib.parse import quote

import click

from dashboard.cli import options
from dashboard.cli.api import Api, Json
from dashboard.cli.output import Table, announce_cluster, format_time, is_json, note, write_json, write_result

# A start this recent was meant as now, rather than as tomorrow.
RECENT_START = timedelta(minutes=15)

# A longer silence that ends on the next day is more likely a mistake, such as swapped times.
MAX_OVERNIGHT = timedelta(hours=12)

When = timedelta | time | datetime


def parse_when(text: str) -> When:
    """Parse a delay, a time of day or an ISO 8601 time, or raise `ValueError`."""
    with contextlib.suppress(ValueError, OverflowError):
        return timedelta(seconds=options.parse_duration(text))
    try:
        return time.fromisoformat(text) if re.match(r"\d\d:", text) else datetime.fromisoformat(text)
    except ValueError:
        raise ValueError(f"{text!r} is not a time such as 30m, 22:00 or 2026-01-31T22:00:00Z.") from None


def resolve_period(start: When | None, end: When | None, now_seconds: float) -> tuple[float | None, float | None]:
    """Return the start and the end in Unix seconds. None is the default: now, or after the duration."""
    start_seconds = None
    if isinstance(start, time):
        start_seconds = max(now_seconds, _find_occurrence(start, now_seconds - RECENT_START.total_seconds())[0])
    elif start is not None:
        start_seconds = _to_seconds(start, now_seconds)
    if not isinstance(end, time):
        return start_seconds, None if end is None else _to_seconds(end, now_seconds)
    after_seconds = max(start_seconds or now_seconds, now_seconds)
    end_seconds, is_next_day = _find_occurrence(end, after_seconds)
    if is_next_day and end_seconds - after_seconds > MAX_OVERNIGHT.total_seconds():
        example = datetime.fromtimestamp(end_seconds, end.tzinfo).isoformat(timespec="minutes")
        raise click.UsageError(
            f"The silence would last more than 12 hours, until the next day. To confirm, use --end {example}."
        )
    return start_seconds, end_seconds


def _to_seconds(when: timedelta | datetime, now_seconds: float) -> float:
    return now_seconds + when.total_seconds() if isinstance(when, timedelta) else when.timestamp()


def _find_occurrence(clock: time, after_seconds: float) -> tuple[float, bool]:
    """Return when the clock next shows this time, and whether that is on the next day."""
    today = datetime.combine(datetime.fromtimestamp(after_seconds, clock.tzinfo).date(), clock)
    for fold in (0, 1):  # When the clocks go back, they show some times twice.
        if (seconds := today.replace(fold=fold).timestamp()) > after_seconds:
            return seconds, False
    return (today + timedelta(days=1)).timestamp(), True


@options.command("zooscope silence add --subject 2 --start 22:00 --duration 1h --reason 'New disk'", name="add")
@click.option("--reason", "--comment", required=True, metavar="TEXT", help="Why nobody needs to be notified.")
@click.option(
    "--check",
    metavar="ID",
    help="Only the problems of this health check or alert rule, as in the CHECK column of 'zooscope status'.",
)
@click.option(
    "--subject", metavar="SUBJECT", help="Only this server, session, application, or path and its descendants."
)
@click.option(
    "--problem",
    metavar="ID",
    help="Only this active problem, while it gets no worse. 'zooscope status --format json' shows its ID.",
)
@click.option("--start", type=parse_when, metavar="TIME", help="Start later, such as in 30m or at 22:00.")
@click.option("--end", type=parse_when, metavar="TIME", help="End at this time, instead of --duration.")
@click.option("--duration", type=options.parse_duration, metavar="DURATION", help="How long it lasts.  [default: 2h]")
def add(start: When | None, end: When | None, duration: int | None, **fields: str | None) -> None:
    """Create a silence. Without --check, --subject or --problem, it covers the whole cluster."""
    if empty := [name for name, value in fields.items() if value == ""]:
        # An unset shell variable must not silence the whole cluster.
        raise click.UsageError(f"--{empty[0]} must not be empty.")
    try:
        period_seconds = resolve_period(start, end, datetime.now(UTC).timestamp())
    except ValueError, OverflowError:  # For example, 22:00 after the last day of the year 9999.
        raise click.UsageError("--start or --end is too far from now.") from None
    start_ms, end_ms = (None if seconds is None else round(seconds * 1000) for seconds in period_seconds)
    body = {**fields, "starts_at": start_ms, "expires_at": end_ms, "duration_seconds": duration}
    announce_cluster(options.get_flags().cluster)
    created = Api(options.get_flags().cluster).send("POST", "/silences", body)
    period = f"from {format_time(created['starts_at'])} to {format_time(created['expires_at'])}"
    message = f"Silence {created['id']} covers {_describe_scope(created)} {period}. {created.get('coverage', '')}"
    write_result(created, message.strip())


@options.command("zooscope silence list", name="list")
def list_silences() -> None:
    """List the active and the scheduled silences."""
    silences = Api(options.get_flags().cluster).get("/silences")["silences"]
    if is_json():
        write_json(silences)
    elif not silences:
        note("There are no silences.")
    else:
        Table("ID", "START", "END", "COVERS", "AUTHOR", "REASON", "MATCHES").write(
            (
                item["id"],
                format_time(item.get("starts_at")),
                format_time(item["expires_at"]),
                _describe_scope(item),
                item["author"],
                item["reason"],
                item.get("coverage"),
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
