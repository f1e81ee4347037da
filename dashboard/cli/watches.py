"""``zooscope watches``: who watches a znode, from the servers' lists and from the tracing proxy."""

from collections.abc import Iterator
from typing import NamedTuple

import click

from dashboard.cli import options
from dashboard.cli.api import Api, Json
from dashboard.cli.options import Znode
from dashboard.cli.output import Table, format_time, is_json, note, write_json
from dashboard.cli.session_lists import format_client, parse_session_id, read_sessions
from zkbridge.protocol.sessions import MAX_LISTED_WATCHERS, MAX_SELECTED_SESSIONS

UNLISTED_WATCHES_MESSAGE = (
    "Watches may be missing. For a traced client, Zooscope lists only 100 watched znodes and the last 20 watches that "
    "were not renewed, and none in on-demand mode."
)


class Watch(NamedTuple):
    """``kind`` is a `WatchKind`. ``fired_at`` is set if the watch has fired, and was not set again."""

    path: str
    session: str
    kind: str
    fired_at: float | None = None

    def describe_state(self) -> str:
        return "set" if self.fired_at is None else f"not renewed since {format_time(self.fired_at)}"


def list_traced_watches(client: Json) -> list[Watch]:
    """Return the watches of an entry of ``/api/tracing``."""
    session, kinds = client["session"], client.get("watch_kinds", {})
    return [
        *(Watch(path, session, kind) for path in client["watches"] for kind in kinds.get(path, ["data"])),
        *(
            Watch(fired["path"], session, "children" if fired.get("is_child_watch") else "data", fired["at"])
            for fired in client.get("unrenewed_watches", ())
        ),
    ]


@options.command("zooscope watches /app/config", "zooscope watches --session 0x100001161400000")
@click.argument("znode", type=options.Location(), metavar="[PATH]", required=False)
@click.option("--session", type=parse_session_id, metavar="ID", help="Only the watches of this session.")
def watches(znode: Znode | None, session: str | None) -> None:
    """List the sessions that watch a znode, or all watches without PATH. This needs the watches.read permission.

    ZooKeeper lists only data watches. For the clients of the tracing proxy ('zooscope serve --trace'), the list also
    has child watches, and the watches that fired and were not set again.
    """
    api = Api(znode.cluster if znode else options.get_flags().cluster)
    path = znode and znode.path
    listing = api.get("/watches", path=path, session=session, limit=MAX_LISTED_WATCHERS)
    # Each of the two lists can be truncated where the other is not.
    pairs = {(watched, id) for watched, entry in listing["paths"].items() for id in entry["sessions"]}
    pairs |= {(watched, id) for id, entry in listing["sessions"].items() for watched in entry["paths"]}
    tracing = api.get("/tracing")
    traced = {
        id: client for id, client in tracing["clients"].items() if session in (None, id) and not client.get("ended")
    }
    found = [watch for client in traced.values() for watch in list_traced_watches(client) if path in (None, watch.path)]
    # The servers list persistent watches as data watches too, and their lists can be some seconds older.
    known_pairs = {(watch.path, watch.session) for watch in found if watch.kind != "children"}
    found += [Watch(watched, id, "data") for watched, id in pairs - known_pairs]
    _write_watches(api, sorted(found, key=lambda watch: watch[:3]), traced)
    gaps = [*_explain_gaps(listing, len(pairs)), *_explain_traced_gaps(tracing, traced, session)]
    if not (found or gaps or is_json()):
        if session and not (traced or _look_up_sessions(api, {session})):
            raise click.ClickException(f"Zooscope knows no live session {session}.")
        note(f"No watch is listed on {path} itself. Without PATH, all are listed." if path else "No watch is listed.")
    if any("problem" not in server for server in listing["servers"]):
        note(f"The servers' lists are from {format_time(listing['at'])}.")
    note(*listing["notes"])
    if traced:
        note("For traced clients, the list also has child watches and fired watches.")
    if gaps:
        raise click.ClickException(" ".join(gaps))


def _explain_gaps(listing: Json, listed_count: int) -> Iterator[str]:
    if problems := [server for server in listing["servers"] if "problem" in server]:
        yield f"The list lacks the watches on these servers: {', '.join(server['server'] for server in problems)}."
        yield from dict.fromkeys(server["problem"] for server in problems)
    if not listing["servers"]:
        yield "The watches are unknown, because Zooscope has not reached any server."
    if listing.get("is_incomplete"):  # The notes give the reason.
        yield "Zooscope cannot tell whether the list is complete."
    if listed_count < listing["watches"]:
        yield f"The list has only {listed_count:,} of {listing['watches']:,} watches. Select a path or a session."


def _explain_traced_gaps(tracing: Json, traced: dict[str, Json], session: str | None) -> Iterator[str]:
    if any(client.get("has_unlisted_watches") for client in traced.values()):
        yield UNLISTED_WATCHES_MESSAGE
    # Connected clients have priority, so none of them is omitted if a disconnected one is listed.
    has_all_connected = any(client.get("disconnected_at") for client in tracing["clients"].values())
    if (omitted_count := tracing.get("omitted_count")) and not has_all_connected and session not in tracing["clients"]:
        yield f"The child watches and the fired watches of {omitted_count:,} traced clients are not shown."


def _write_watches(api: Api, found: list[Watch], traced: dict[str, Json]) -> None:
    sessions = _look_up_sessions(api, {watch.session for watch in found})
    rows = []
    for watch in found:
        session = sessions.get(watch.session, {})
        rows.append((watch, session.get("name"), format_client(session, traced.get(watch.session))))
    if is_json():
        write_json([watch._asdict() | {"name": name, "client": client} for watch, name, client in rows])
    elif rows:
        Table("PATH", "SESSION", "NAME", "CLIENT", "KIND", "STATE").write(
            (watch.path, watch.session, name, client, watch.kind, watch.describe_state())
            for watch, name, client in rows
        )


def _look_up_sessions(api: Api, ids: set[str]) -> dict[str, Json]:
    if not ids:
        return {}
    selection = sorted(ids) if len(ids) <= MAX_SELECTED_SESSIONS else None
    return {session["id"]: session for session in read_sessions(api, session=selection, allow_stale=True)["sessions"]}
