"""``zooscope watches``: who watches a znode, from the servers' lists and from the tracing proxy."""

from typing import NamedTuple

import click

from dashboard.cli import options
from dashboard.cli.api import Api, Json
from dashboard.cli.options import Znode
from dashboard.cli.output import Table, format_time, is_json, note, write_json
from dashboard.cli.session_lists import format_client, parse_session_id, read_sessions
from zkbridge.protocol.sessions import MAX_LISTED_WATCHERS, MAX_SELECTED_SESSIONS


class Watch(NamedTuple):
    """``kind`` is 'data' or 'children'. ``fired_at`` is set if the watch has fired, and was not set again."""

    path: str
    session: str
    kind: str
    fired_at: float | None = None

    def describe_state(self) -> str:
        return "set" if self.fired_at is None else f"not renewed since {format_time(self.fired_at)}"


def list_traced_watches(client: Json) -> list[Watch]:
    """Return the watches of an entry of ``/api/tracing``. Persistent watches count as child watches."""
    session, child_watches = client["session"], client.get("child_watches", ())
    return [
        *(Watch(path, session, "children" if path in child_watches else "data") for path in client["watches"]),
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
    found = {(watched, id, "data"): Watch(watched, id, "data") for watched, id in pairs}
    tracing = api.get("/tracing")
    traced = {id: client for id, client in tracing["clients"].items() if not client.get("ended")}
    for watch in (watch for client in traced.values() for watch in list_traced_watches(client)):
        if path in (None, watch.path) and session in (None, watch.session):
            found[watch.path, watch.session, watch.kind] = watch  # The servers' lists can be some seconds older.
    _write_watches(api, [found[key] for key in sorted(found)], traced)
    note(*listing["notes"])
    if traced:
        note("For traced clients, the list also has child watches and fired watches.")
    if omitted_count := tracing.get("omitted_count"):
        note(f"The child watches and the fired watches of {omitted_count:,} traced clients are not shown.")
    if problems := [server for server in listing["servers"] if "problem" in server]:
        servers = ", ".join(server["server"] for server in problems)
        reasons = " ".join(dict.fromkeys(server["problem"] for server in problems))
        raise click.ClickException(f"The list lacks the watches on these servers: {servers}. {reasons}")
    if not listing["servers"]:
        raise click.ClickException("The watches are unknown, because Zooscope has not reached any server.")
    if len(pairs) < listing["watches"]:
        raise click.ClickException(
            f"The list has only {len(pairs):,} of {listing['watches']:,} watches. Select a path or a session."
        )


def _write_watches(api: Api, found: list[Watch], traced: dict[str, Json]) -> None:
    sessions = _look_up_sessions(api, {watch.session for watch in found})
    rows = []
    for watch in found:
        session = sessions.get(watch.session, {})
        rows.append((watch, session.get("name"), format_client(session, traced.get(watch.session))))
    if is_json():
        write_json([watch._asdict() | {"name": name, "client": client} for watch, name, client in rows])
    elif not rows:
        note("No watch is listed.")
    else:
        Table("PATH", "SESSION", "NAME", "CLIENT", "KIND", "STATE").write(
            (watch.path, watch.session, name, client, watch.kind, watch.describe_state())
            for watch, name, client in rows
        )


def _look_up_sessions(api: Api, ids: set[str]) -> dict[str, Json]:
    if not ids:
        return {}
    selection = sorted(ids) if len(ids) <= MAX_SELECTED_SESSIONS else None
    return {session["id"]: session for session in read_sessions(api, session=selection, allow_stale=True)["sessions"]}
