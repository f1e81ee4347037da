"""``zooscope sessions``: list, inspect and expire client sessions."""

import time
from ipaddress import ip_address
from itertools import pairwise

import click
from click.shell_completion import CompletionItem

from dashboard.cli import options
from dashboard.cli.api import Api, Json
from dashboard.cli.options import Znode
from dashboard.cli.output import (
    Row,
    Table,
    announce_cluster,
    approve,
    format_time,
    is_json,
    note,
    warn_of_outage,
    write,
    write_json,
    write_result,
)
from dashboard.cli.reporting import format_examples
from dashboard.cli.session_lists import format_client, parse_session_id, read_sessions
from dashboard.cli.watches import UNLISTED_WATCHES_MESSAGE, list_traced_watches
from zkbridge.common.durations import format_duration
from zkbridge.model.text import format_count
from zkbridge.protocol.sessions import MAX_ENDED_SESSIONS_PER_PAGE

# The preview of an expiry lists this many of the znodes that would be deleted.
MAX_PREVIEWED_ZNODES = 20

CONNECTION_LABELS = {True: "connected", False: "disconnected", None: "unknown"}

session_id = click.argument("id", type=parse_session_id, metavar="ID")


def parse_host(text: str) -> str:
    try:
        return str(ip_address(text.strip("[]")))
    except ValueError:
        raise ValueError(f"{text!r} is not an IP address. ZooKeeper does not report host names.") from None


@options.command(
    "zooscope sessions --host 10.0.3.7",
    "zooscope sessions --path /locks/orders",
    "zooscope sessions --ended --since 2h",
    name="list",
    reads_stale=True,
)
@click.option("--host", type=parse_host, metavar="ADDRESS", help="Only the sessions of clients at this IP address.")
@click.option(
    "--path",
    "znode",
    type=options.Location(),
    metavar="PATH",
    help="Only the sessions that own an ephemeral znode at or under this path, such as a lock's contenders.",
)
@click.option("--ended", is_flag=True, help="List the sessions that have ended, and why, instead of the live ones.")
@options.since
@options.until
def list_sessions(host: str | None, znode: Znode | None, ended: bool, since: int | None, until: int | None) -> None:
    """List the live sessions, oldest first, and then the hosts that have the most. This is the default command."""
    if ended and znode:
        raise click.UsageError("--path cannot be used with --ended. Use 'zooscope history /PATH --recursive'.")
    if not ended and (since or until):
        raise click.UsageError("--since and --until apply only to --ended.")
    options.check_period(since, until)
    api = Api(znode.cluster if znode else options.get_flags().cluster)
    if ended:
        _list_ended(api, host, since, until)
        return
    listing = read_sessions(api, host=host, path=znode and znode.path, allow_stale=options.allows_stale())
    found = sorted(listing["sessions"], key=lambda session: session.get("since", 0))
    if is_json():
        write_json(found)
    elif found:
        Table("SESSION", "NAME", "CLIENT", "SERVER", "AGE", "EPHEMERALS", "ROLE").write(
            _format_live(session, listing) for session in found
        )
    else:
        note("No session matches.")
    if not (host or znode or is_json()):
        for client_host in listing["hosts"]:
            note(_describe_host(client_host))
    _note_age(listing)
    if znode and listing.get("has_unreadable"):
        raise click.ClickException(f"The list may be incomplete, because Zooscope cannot read all of {znode.path}.")
    _note_unreadable(listing)
    # The owners of ephemeral znodes are known from the tree.
    if host or not znode:
        _require_connections(listing)


def _require_connections(listing: Json) -> None:
    if not listing.get("lists_connections"):
        reason = listing.get("limitations", "Not every server has listed its connections.")
        raise click.ClickException(f"The list may be incomplete. {reason}")


def _note_unreadable(listing: Json) -> None:
    if listing.get("has_unreadable") and listing["sessions"]:
        note("A session may own further ephemeral znodes, because Zooscope cannot read the whole tree.")


def _note_age(listing: Json) -> None:
    if listing.get("is_stale"):
        warn_of_outage()
    elif listed_at := listing.get("listed_at"):
        note(f"Long lists of connections are read rarely. This one is from {format_time(listed_at)}.")


def _format_live(session: Json, listing: Json) -> Row:
    server = "disconnected" if session.get("connected") is False else session.get("server")
    ephemeral_count = None if listing.get("is_on_demand") else session.get("ephemeral_count", 0)
    roles = [_format_role(role) for role in session.get("roles", ())[:1]]
    if (further_count := session.get("role_count", 0) - 1) > 0:
        roles.append(f"and {further_count:,} more")
    identity = session["id"], session.get("name"), session.get("client")
    return *identity, server, _format_age(session), ephemeral_count, " ".join(roles)


def _format_age(session: Json) -> str | None:
    """ZooKeeper does not report when a session began, so only a minimum is known if it is older than Zooscope."""
    if (first_seen_at := session.get("since") or session.get("first_seen_at")) is None:
        return None
    return ("" if "since" in session else "≥ ") + format_duration(max(0, time.time() * 1000 - first_seen_at))


def _format_role(role: Json) -> str:
    leading, other = {"lock": ("holds", "waits for"), "election": ("leads", "follows in")}.get(
        role["kind"], ("leads", "member of")
    )
    return f"{leading if role.get('is_leader') else other} {role['group']}"


def _describe_host(host: Json) -> str:
    summary = f"{host['host']} has {format_count(host['sessions'], 'session')}."
    if limit := host.get("limit"):
        summary += f" Server {host['server']} has {host['sessions_on_server']:,}, and allows {limit:,} for each host."
    return summary


def _list_ended(api: Api, host: str | None, since: int | None, until: int | None) -> None:
    page = api.get("/sessions/ended", host=host, limit=MAX_ENDED_SESSIONS_PER_PAGE, **{"from": since, "to": until})
    found = page["sessions"][::-1]
    if is_json():
        write_json(found)
    elif found:
        Table("SESSION", "NAME", "CLIENT", "ENDED", "CAUSE").write(
            (ended["id"], ended.get("name"), ended.get("client"), format_time(ended["at"]), _format_cause(ended))
            for ended in found
        )
    else:
        note("No ended session matches.")
    if page.get("has_more"):
        note("There are older sessions. Use --until to see them.")
    _require_connections(page)
    if limitations := page.get("limitations"):
        note(limitations)


def _format_cause(ended: Json) -> str:
    if user := ended.get("user"):
        return f"expired by {user}"
    return f"{'probably ' if ended.get('estimated') else ''}{ended.get('cause', 'unknown')}"


@options.command("zooscope sessions show 0x100001161400000", name="show", reads_stale=True)
@session_id
def show(id: str) -> None:
    """Show a session's client and its ephemeral znodes, or why it has ended.

    For a client of the tracing proxy ('zooscope serve --trace'), also show its watches, including those that fired and
    were not set again.
    """
    api = Api(options.get_flags().cluster)
    listing = read_sessions(api, session=[id], allow_stale=options.allows_stale())
    tracing = api.get("/tracing")
    result = {"session": None, "ephemerals": None, "ended": None, "traced": tracing["clients"].get(id)}
    if listing["sessions"]:
        result["session"] = listing["sessions"][0]
        if not listing.get("is_on_demand"):
            result["ephemerals"] = api.get(f"/sessions/{id}").get("ephemerals", [])
    elif ended := api.get("/sessions/ended", session=id)["sessions"]:
        result["ended"] = ended[0]
    elif result["traced"] is None:
        limitations = "" if listing["lists_connections"] else listing.get("limitations", "")
        raise click.ClickException(f"Zooscope knows no session {id}. {limitations}".rstrip())
    if is_json():
        write_json(result)
    else:
        _write_details(id, result)
    if result["session"] and not (result["traced"] or is_json()):
        note("", f"To list its data watches, run: zooscope watches --session {id}")
    _note_age(listing)
    _note_unreadable(listing)
    if not result["ended"] and (result["traced"] or {}).get("has_unlisted_watches"):
        raise click.ClickException(UNLISTED_WATCHES_MESSAGE)


def _write_details(id: str, result: Json) -> None:
    live, ended, traced = result["session"] or {}, result["ended"] or {}, result["traced"] or {}
    session = live or ended or traced
    fields = {
        "Session": id,
        "Name": session.get("name"),
        "Client": format_client(session, traced),
        "State": f"ended at {format_time(ended['at'])}" if ended else CONNECTION_LABELS[live.get("connected")],
        "Cause": ended and f"{_format_cause(ended)}. {ended.get('evidence', '')}".rstrip(),
        "Server": session.get("server"),
        "Age": _format_age(live),
        "Timeout": session.get("timeout_ms") and format_duration(session["timeout_ms"]),
        "Last seen": format_time(session.get("last_seen_at")),
        "Expires": live.get("connected") is False and format_time(live.get("expires_at")),
        "Requests/s": live.get("requests_per_second"),
        "Roles": ", ".join(map(_format_role, live.get("roles", ()))),
        "Mistake": not ended and traced.get("verdict") == "wrong" and traced["message"],
    }
    write(*(f"{label + ':':<12}{value}" for label, value in fields.items() if value))
    _write_section(["EPHEMERAL ZNODE"], [[path] for path in result["ephemerals"] or ()])
    if result["ephemerals"] and live.get("ephemeral_count", 0) > len(result["ephemerals"]):
        note(f"It owns {live['ephemeral_count']:,}. To list them all, run: zooscope find --ephemeral | grep {id}")
    if traced and not ended:
        watches = list_traced_watches(traced)
        _write_section(["WATCH", "KIND", "STATE"], [[each.path, each.kind, each.describe_state()] for each in watches])
    _write_section(["TIME", "EVENT"], [[format_time(each["at"]), each["message"]] for each in ended.get("events", ())])


def _write_section(header: list[str], rows: list[list[object]]) -> None:
    if rows:
        write("")
        Table(*header, aligned=True).write(rows)


@options.command("zooscope sessions expire 0x100001161400000 --dry-run", name="expire", writes=True)
@session_id
def expire(id: str) -> None:
    """End a session after a preview. That deletes its ephemeral znodes, and so releases its locks and leader roles."""
    cluster = options.get_flags().cluster
    announce_cluster(cluster)
    api = Api(cluster)
    if not any(grant["permission"] == "session.expire" for grant in api.get("/me")["grants"]):
        raise click.ClickException(
            "Expiring a session needs the session.expire permission, and a cluster that allows changes "
            "(--allow-changes). Nothing was changed."
        )
    preview = api.get(f"/sessions/{id}")
    if not preview["exists"]:
        raise click.ClickException(f"Zooscope knows no live session {id}. Nothing was changed.")
    if refusal := preview.get("refusal"):
        raise click.ClickException(f"{refusal['message']} {refusal.get('hint', '')}".rstrip())
    session = preview["session"]
    ephemeral_count = session.get("ephemeral_count", 0)
    paths = preview.get("ephemerals", [])[:MAX_PREVIEWED_ZNODES]
    if ephemeral_count > len(paths):
        paths.append(f"and {ephemeral_count - len(paths):,} more")
    client = " at ".join(session[name] for name in ("name", "client") if name in session)
    summary = [
        f"Session {id}{client and f' ({client})'} would be expired.",
        *(impact["message"] for impact in preview.get("impacts", ()) if "message" in impact),
        *preview.get("warnings", ()),
        *(["It owns:", *(f"  {path}" for path in paths)] if paths else []),
    ]
    # With these, the expiry fails if the session has gained a znode or a role since the preview.
    request = {"ephemeral_count": ephemeral_count, "fingerprint": preview.get("fingerprint")}
    if approve(Znode(cluster, "/"), preview, *summary):
        result = api.send("POST", f"/sessions/{id}/expire", request, message=options.get_flags().message)
        deleted = format_count(result["ephemeral_count"], "ephemeral znode")
        write_result(result, f"Expired session {id}, and deleted {deleted}.")


class SessionCommands(click.Group):
    """A group that lists the sessions unless it is given a command."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        starts_with_option = bool(args) and args[0].startswith("-") and args[0] not in ctx.help_option_names
        is_default = starts_with_option or not (args or ctx.resilient_parsing)
        if starts_with_option and not ctx.resilient_parsing and (name := self._find_command(args)):
            raise click.UsageError(f"Options follow the command. Use 'zooscope sessions {name} [OPTIONS]'.", ctx)
        return super().parse_args(ctx, ["list", *args] if is_default else args)

    def _find_command(self, args: list[str]) -> str | None:
        """Return the first word that names a command, and is not the value of an option."""
        parameters = (parameter for command in self.commands.values() for parameter in command.params)
        with_values = {
            name for each in parameters if isinstance(each, click.Option) and not each.is_flag for name in each.opts
        }
        return next(
            (word for before, word in pairwise(args) if word in self.commands and before not in with_values), None
        )

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        if incomplete.startswith("-"):
            return list_sessions.shell_complete(ctx, incomplete)
        return super().shell_complete(ctx, incomplete)


sessions = SessionCommands(
    "sessions",
    [list_sessions, show, expire],
    help="List, inspect or expire client sessions. Without a command, this takes the options of 'list'.",
    subcommand_metavar="[COMMAND] [ARGS]...",
    epilog=format_examples(
        "zooscope sessions",
        "zooscope sessions --host 10.0.3.7",
        "zooscope sessions --path /locks/orders",
        "zooscope sessions --ended --since 2h",
        "zooscope sessions show 0x100001161400000",
        "zooscope sessions expire 0x100001161400000",
    ),
)
