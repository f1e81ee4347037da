"""``zooscope events`` and ``zooscope history``: what happened, oldest first."""

import base64
import select
import time
from collections.abc import Iterator
from typing import get_args

import click

from dashboard.cli import options
from dashboard.cli.api import Api, ApiError, Json
from dashboard.cli.growing_summaries import GrowingSummaries
from dashboard.cli.options import Location, Znode
from dashboard.cli.output import (
    Row,
    Table,
    diff_many_values,
    format_time,
    is_json,
    note,
    warn_if_behind,
    write,
    write_json,
)
from dashboard.cli.reporting import STDOUT_DESCRIPTOR
from dashboard.cli.restore_offers import format_undo
from dashboard.cli.terminal import style_diff
from zkbridge.model.text import format_count
from zkbridge.protocol.events import MAX_EVENTS_PER_PAGE, EventKind
from zkbridge.protocol.history import MAX_CHANGES_PER_PAGE
from zkbridge.protocol.sessions import LEARNER_ADVICE

POLL_INTERVAL_SECONDS = 1.0
READER_CHECKS_PER_POLL = 10

# An event can be recorded some time after it happened, so each poll looks back this far.
EVENT_DELAY_MS = 60_000

ACCESS_LABELS = {"lost": "unreadable", "regained": "readable"}

limit_option = click.option(
    "--limit", type=click.IntRange(1), default=100, metavar="N", help="Show the latest N entries.", show_default=True
)
follow_option = click.option(
    "-f", "--follow", is_flag=True, help="Keep printing new entries, until Ctrl-C or until their reader exits."
)


@options.command("zooscope events --since 2h --kind leader-elected")
@options.since
@options.until
@click.option(
    "--kind",
    type=click.Choice(get_args(EventKind)),
    multiple=True,
    metavar="KIND",
    help=f"Only events of this kind. Repeatable. One of: {', '.join(get_args(EventKind))}.",
)
@click.option("--path", "znode", type=Location(), metavar="PATH", help="Only events about this subtree.")
@limit_option
@follow_option
def events(
    since: int | None, until: int | None, kind: tuple[str, ...], znode: Znode | None, limit: int, follow: bool
) -> None:
    """List what happened to the servers, the applications and the tree."""
    options.check_period(since, until)
    api = Api(znode.cluster if znode else options.get_flags().cluster)
    query = {"from": since, "to": until, "kind": kind, "path": znode and znode.path, "limit": MAX_EVENTS_PER_PAGE}
    response = api.get("/events", **query)
    page = response["events"][:limit][::-1]
    if len(response["events"]) > limit or response.get("has_more"):
        note("There are older events. Use --limit or --until to see them.")
    table = Table("TIME", "KIND", "EVENT")
    summaries = GrowingSummaries()
    summaries.select(response["events"], time.monotonic())
    while True:
        if is_json():
            _write_entries(page, follow=follow)
        else:
            table.write((format_time(event["at"]), event["kind"], event["message"]) for event in page)
        if not follow or until is not None:  # --until is always in the past, so there is nothing to wait for.
            return
        _pause()
        if response["events"]:
            query["from"] = max(since or 0, response["events"][0]["at"] - EVENT_DELAY_MS)
        seen = {(event["id"], event["at"]) for event in response["events"]}
        response = api.get("/events", **query)
        updated = [event for event in response["events"][::-1] if (event["id"], event["at"]) not in seen]
        page = summaries.select(updated, time.monotonic())


@options.command("zooscope history /configs --recursive --kind deleted --since 2h")
@options.znode
@click.option("-r", "--recursive", is_flag=True, help="Include the descendants.")
@options.since
@options.until
@click.option("--kind", type=click.Choice(["created", "data", "deleted", "acl"]), help="Only changes of this kind.")
@click.option("--author", metavar="NAME", help="Only changes by this user, or by the session with this name or ID.")
@click.option(
    "--routine/--no-routine",
    default=True,
    help="Include (the default) or leave out locks, the items of queues, heartbeats and other routine changes.",
)
@click.option("--diff", is_flag=True, help="Show how each write changed the decoded data.")
@limit_option
@follow_option
def history(
    znode: Znode, since: int | None, until: int | None, diff: bool, limit: int, follow: bool, **filters: object
) -> None:
    """List the changes of a znode, and who made them. The znode may have been deleted."""
    options.check_period(since, until)
    api = Api(znode.cluster)
    query = {"path": znode.path, "from": since, "to": until, "gaps": True, **filters}
    query |= {"data": diff or is_json(), "previous": diff or None}
    cluster = api.get("/overview")["cluster"]
    warn_if_behind(cluster)
    table = Table("TIME", "CHANGE", "PATH", "VERSION", "AUTHOR", "CLIENT", "SESSION", "JOB", "MESSAGE")
    waits = follow and until is None  # --until is always in the past, so there is nothing to wait for.
    for changes in _read_changes(api, query, limit, follow=waits, has_learner=cluster.get("has_learner", False)):
        if diff:
            _add_diffs(api, changes)
        if is_json():
            _write_entries(changes, follow=follow)
        elif diff:
            for change, line in zip(changes, table.format(map(_format_change, changes)), strict=True):
                print(line, flush=True)
                if change["diff"]:
                    write(*style_diff(change["diff"].split("\n")))
        else:
            table.write(map(_format_change, changes))
        undoable = [change["job"] for change in changes if change["can_undo"]]
        if undoable and not (follow or is_json()):
            note(f"To undo the latest of these jobs, run: {format_undo(api, undoable[-1])}")


def _read_changes(api: Api, query: Json, limit: int, *, follow: bool, has_learner: bool) -> Iterator[list[Json]]:
    """Yield the latest ``limit`` changes. With ``follow``, then yield the new changes as they are recorded."""
    changes: list[Json] = []
    while len(changes) <= limit:
        page_size = min(limit + 1 - len(changes), MAX_CHANGES_PER_PAGE)
        page = api.get("/history", latest=True, limit=page_size, before=changes[0]["id"] if changes else "", **query)
        if not page:
            break
        changes = page + changes
    if len(changes) > limit:
        note("There are older changes. Use --limit or --until to see them.")
    page = changes[-limit:]
    if all(change["kind"] == "gap" for change in page) and not follow:
        note("No matching change is recorded." + ("" if query["recursive"] else " For descendants, add --recursive."))
    elif not query["recursive"] and _is_folder(api, query["path"]):
        note("For the changes of its descendants, add --recursive.")
    if any(
        change["kind"] != "gap" and not (change["author"] or change["session"] or change["access"]) for change in page
    ):
        advice = "" if has_learner else f" {LEARNER_ADVICE}"
        note(f"Other clients' writes have an author only while the transaction stream is connected.{advice}")
    if any(change["access"] for change in page):
        note("While Zooscope cannot read a znode, the changes at and under it are unknown.")
    after = ""
    while True:
        yield page
        if not follow:
            return
        if page:
            after = page[-1]["id"]
        else:
            _pause()
        page = api.get("/history", after=after, **query)


def _pause() -> None:
    """Sleep until the next poll. Raise `BrokenPipeError` once the reader of the output has exited.

    A write would notice that too, but after ``history --follow | grep -m1 created`` there may never be another one.
    """
    output = select.poll()
    output.register(STDOUT_DESCRIPTOR, select.POLLOUT)  # macOS reports nothing unless an event is requested.
    for _ in range(READER_CHECKS_PER_POLL):
        if any(events & (select.POLLERR | select.POLLHUP) for _, events in output.poll(0)):
            raise BrokenPipeError
        time.sleep(POLL_INTERVAL_SECONDS / READER_CHECKS_PER_POLL)


def _is_folder(api: Api, path: str) -> bool:
    """Return whether a znode other than the root is known to have children and no data."""
    try:
        stat = api.get("/znodes", path=path).get("stat", {})
    except ApiError:
        return False
    return path != "/" and bool(stat.get("children")) and not stat.get("data_length")


def _format_change(change: Json) -> Row:
    if change["kind"] == "gap":
        start = "only rare changes are kept before this" if change.get("is_archived") else "not recorded before this"
        period = f"may be incomplete since {format_time(change['from'])}" if change["from"] else start
        return format_time(change["at"]), "gap", f"({period})", *[None] * 6
    # A change that was detected after a gap has no exact time.
    at = f"{'before ' if change['from'] else ''}{format_time(change['at'])}"
    if change["access"]:
        return at, ACCESS_LABELS[change["access"]], change["path"], *[None] * 6
    author = change["author"] or "unknown"
    origin = (change[name] for name in ("client", "session", "job", "message"))
    return at, change["kind"], change["path"], change["version"], author, *origin


def _add_diffs(api: Api, changes: list[Json]) -> None:
    """Replace the field "previous" of each change with "diff", which is None unless the change is a write."""
    compared: list[Json] = []
    pairs = []
    for change in changes:
        previous = change.pop("previous", None)
        change["diff"] = None
        if change["kind"] not in ("created", "data"):
            continue
        if change["missing_reason"]:
            change["diff"] = f"(The new value is not available: {change['missing_reason']}.)"
        elif change["kind"] == "data" and (previous is None or previous["missing_reason"]):
            reason = f": {previous['missing_reason']}" if previous else ""
            change["diff"] = f"(The previous value is not available{reason}.)"
        else:
            change["diff"] = _describe_missed_versions(previous["version"], change["version"]) if previous else ""
            if previous and {previous["data"], change["data"]} == {None, ""}:
                change["diff"] += f"(The data is now {'null' if change['data'] is None else 'empty'}.)"
            elif previous or change["data"]:
                old, new = (base64.b64decode(side["data"] or "") if side else b"" for side in (previous, change))
                compared.append(change)
                pairs.append((change["path"], old, new))
    for change, diff in zip(compared, diff_many_values(api, pairs), strict=True):
        change["diff"] += diff


def _describe_missed_versions(previous: int | None, current: int | None) -> str:
    """Return a line for the top of a diff, or ""."""
    if previous is None or current is None or current - previous <= 1:
        return ""
    missed = format_count(current - previous - 1, "version")
    return f"(This compares with version {previous}, because the history lacks {missed} in between.)\n"


def _write_entries(entries: list[Json], *, follow: bool) -> None:
    """Print a JSON array. A stream has no end, so it has one JSON object per line instead."""
    if follow:
        for entry in entries:
            write_json(entry, indent=None)
    else:
        write_json(entries)
