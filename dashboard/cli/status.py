"""``zooscope status``: the health of a cluster and its applications on one screen."""

import itertools
import sys
import time

import click

from dashboard.cli import options
from dashboard.cli.api import Api, ApiError, Json
from dashboard.cli.output import (
    Table,
    format_time,
    is_json,
    note,
    warn_if_behind,
    warn_if_stale,
    write,
    write_json,
)
from dashboard.cli.reporting import EXIT_ERROR, EXIT_PROBLEMS
from dashboard.cli.terminal import Styled, get_status_style
from zkbridge.common.abbreviation import is_displayable
from zkbridge.common.durations import format_duration
from zkbridge.protocol.application_tables import MAX_PAGE_ROWS

# As `MAX_ROWS_PER_LAYOUT` of the front end.
MAX_ROWS_PER_TYPE = 12

ROLE_LABELS = {"leading": "leader", "following": "follower", "observing": "observer"}
APPLICATION_NOTE = "ZooKeeper does not show whether an application works. See 'zooscope docs applications'."


def _complete_application(context: click.Context, _: click.Parameter, incomplete: str) -> list[str]:
    try:
        applications = Api(options.get_flags(context).cluster).get("/applications")
    except click.ClickException:
        return []
    words = {word for app in applications for word in (app["path"], app["application"].lower())}
    return sorted(word for word in words if word and word.startswith(incomplete) and options.SHELL_SAFE.fullmatch(word))


@options.command("zooscope status solr --table replicas --filter collection:books", reads_stale=True)
@click.argument("application", required=False, shell_complete=_complete_application)
@click.option(
    "--table",
    metavar="ID",
    help="Show another table of APPLICATION, such as 'replicas' for Solr. 'zooscope status APPLICATION' lists the IDs "
    "below its default table.",
)
@click.option(
    "--filter",
    "terms",
    metavar="TERMS",
    help="Show only the rows of the table that match all terms, separated by spaces. A term is TEXT or COLUMN:VALUE.",
)
@click.option(
    "--fail-on",
    type=click.Choice(["warning", "critical"]),
    default="critical",
    help="Lowest status that causes exit status 1.",
    show_default=True,
)
def status(application: str | None, table: str | None, terms: str | None, fail_on: str) -> int:
    """Show the quorum, the servers, the applications and the active problems.

    APPLICATION is a type, name or path, and shows only that application, with its table. The exit status is 1 if the
    cluster's status is --fail-on or worse, 2 if it is unknown, and otherwise 0. In on-demand mode, it
    describes only the servers.
    """
    if (table or terms) and not application:
        raise click.UsageError("--table and --filter require an application.")
    api = Api(options.get_flags().cluster)
    overview = api.get("/overview")
    result = {"cluster": overview["cluster"], "servers": overview["servers"], "applications": _list_applications(api)}
    if application and result["applications"] is not None:
        result["applications"] = [_select(result["applications"], application)]
        result["table"] = _read_table(api, result["applications"][0], table, terms)
    if is_json():
        write_json(result)
    elif "table" in result:
        _write_application(result["cluster"], result["applications"][0], result["table"])
    else:
        _write_cluster(result["cluster"], result["servers"], result["applications"])
    warn_if_behind(result["cluster"])
    if not options.get_flags().cluster:
        _note_other_clusters(api, result["cluster"]["name"])
    health = result["cluster"]["health"]
    if health in ("critical", fail_on):
        return EXIT_PROBLEMS
    return 0 if is_checked(overview["cluster"]) and (not application or "table" in result) else EXIT_ERROR


def _note_other_clusters(api: Api, name: str) -> None:
    """Name the other clusters, so that the user does not take the first cluster's status for the status of all."""
    others = [
        f"{other['title']} ({other['health']})" for other in api.get("/clusters")["clusters"] if other["name"] != name
    ]
    if others:
        note("", f"Other clusters, for --cluster: {', '.join(others)}.")


def is_checked(cluster: Json) -> bool:
    """Return whether Zooscope has checked what it can. In on-demand mode, the best possible status is unknown."""
    has_quorum = bool(cluster.get("quorum", {}).get("has_quorum"))
    return cluster["health"] != "unknown" or (cluster["connection"] == "on-demand" and has_quorum)


def _list_applications(api: Api) -> list[Json] | None:
    """Return None if the applications are unknown, so that the rest of the status still works during an outage."""
    try:
        with api.open("GET", "/applications", allow_stale=options.allows_stale()) as response:
            if omitted_count := response.headers.get("Zooscope-Omitted-Count"):
                note(f"Applications that are not shown: {omitted_count}.")
            applications: list[Json] = response.json()
    except ApiError as error:
        note(error.message)
        return None
    if applications:
        warn_if_stale(applications[0].get("stale_since"))
    return applications


def _select(applications: list[Json], query: str) -> Json:
    matches = [app for app in applications if query in (app["path"], app["name"])] or [
        app for app in applications if query.lower() in app["application"].lower()
    ]
    if len(matches) == 1:
        return matches[0]
    problem = "Several applications match" if matches else "No application matches"
    choices = ", ".join(f"{app['path']} ({app['application'] or app['name']})" for app in matches or applications)
    raise click.ClickException(f"{problem} {query!r}. Available paths: {choices or 'none'}.")


def _read_table(api: Api, application: Json, table_id: str | None, terms: str | None) -> Json | None:
    if not application["has_tables"]:
        if not sys.stdout.isatty():  # Scripts do not expect the members in the result.
            note(f"{application['name']} has no tables. Its members are: {_format_members(application)}.")
        elif table_id or terms:
            note(f"{application['name']} has no tables.")
        return None
    rows: list[Json] = []
    query = {"path": application["path"], "table": table_id, "filter": terms, "limit": MAX_PAGE_ROWS}
    for offset in itertools.count(0, MAX_PAGE_ROWS):
        page: Json = api.get("/applications/table", offset=offset, allow_stale=options.allows_stale(), **query)
        if "progress" in page:
            raise click.ClickException("Zooscope is still building this table. Try again in a minute.")
        rows += page["rows"]
        if offset + MAX_PAGE_ROWS >= page["matching"]:
            break
    if not application.get("stale_since"):  # Otherwise, the list of applications has caused the same warning.
        warn_if_stale(page.get("stale_since"))
    if warning := page.get("warning"):
        note(warning)
    return page | {"rows": rows}


def _write_application(cluster: Json, application: Json, table: Json | None) -> None:
    [[name, path, state, *_]] = build_application_rows([application])
    hold = _format_hold(application)
    heading = Styled(f"{name} at {path}: {state}", get_status_style(str(state)))
    write(heading, application["message"] + (hold and f" It is {hold}."), APPLICATION_NOTE)
    if table:
        _write_table(table)
    elif sys.stdout.isatty():
        write(f"Members: {_format_members(application)}.")
    if cluster["health"] != "healthy":  # This explains the exit status.
        note("", _style_status(f"The cluster's status is {cluster['health']}. {cluster['summary']}", cluster["health"]))


def _format_members(application: Json) -> str:
    unlisted_count = application["member_count"] - len(application["members"])
    names = [*application["members"], *([f"and {unlisted_count:,} more"] if unlisted_count else [])]
    return ", ".join(names) or "none"


def _style_status(line: str, status: str) -> str:
    return Styled(line, get_status_style(status), status)


def _write_cluster(cluster: Json, servers: list[Json], applications: list[Json] | None) -> None:
    title = cluster["title"] or cluster["name"]
    if all(map(is_displayable, title)):  # `write` would escape the joiner in an emoji.
        print(f"Cluster: {title}")
    else:
        write(f"Cluster: {title}")
    write(_style_status(f"Status:  {cluster['health']}. {cluster['summary']}", cluster["health"]))
    write(f"Quorum:  {cluster.get('quorum', {}).get('message', 'unknown')}")
    server_columns = ("address", "zxid", "lag", "connections", "version")
    _write_section(
        ["server", "role", *server_columns],
        [[server["id"], format_role(server), *map(server.get, server_columns)] for server in servers],
    )
    leader = get_leader_heading(applications or []) if sys.stdout.isatty() else "leader"  # Scripts rely on it.
    _write_section(["application", "path", "status", leader, "members"], build_application_rows(applications or []))
    _write_section(
        ["severity", "check", "problem"],
        [
            [
                ("recovering" if "resolved_at" in problem else problem["severity"])
                + (" (silenced)" if "silence" in problem else " (part)" if "caused_by" in problem else ""),
                problem["check"],
                ("Last known: " if "unconfirmed_since" in problem else "") + problem["message"],
            ]
            for problem in cluster["problems"]
        ],
    )
    if omitted_count := cluster.get("omitted_count"):
        write(f"Problems that are not shown: {omitted_count:,}.")


def get_leader_heading(applications: list[Json]) -> str:
    are_locks = [app.get("kind") == "lock" for app in applications]
    if not any(are_locks):
        return "leader"
    return "holder" if all(are_locks) else "leader/holder"


def build_application_rows(applications: list[Json]) -> list[list[object]]:
    """Return a row for each application. Many of one type share a row, unless they have a problem."""

    def get_state(app: Json) -> str:
        return "unconfirmed" if app["is_unconfirmed"] else str(app["state"])

    rows: list[list[object]] = []
    # Dubbo's registry has tables, and must not share a row with its services, which list the same processes.
    similar: dict[tuple[str, bool], list[Json]] = {}
    for app in applications:
        if get_state(app) not in ("warning", "critical"):
            similar.setdefault((app["application"], app["has_tables"]), []).append(app)
    for app in applications:
        state = get_state(app)
        instances = similar.get((app["application"], app["has_tables"]), [])
        if state in ("warning", "critical") or len(instances) <= MAX_ROWS_PER_TYPE:
            leader = app["leader"] + (f" ({hold})" if (hold := _format_hold(app)) else "")
            rows.append([app["application"] or app["name"], app["path"], state, leader, app["member_count"]])
        elif app is instances[0]:
            name = app["application"] or "Unrecognized layouts"
            member_count = sum(other["member_count"] for other in instances)
            states = ", ".join(sorted(set(map(get_state, instances))))
            rows.append([name, f"{len(instances):,} applications", states, "", member_count])
    return rows


def _format_hold(application: Json) -> str:
    if not (hold := application.get("hold")):
        return ""
    known_until = application.get("stale_since") or time.time() * 1000
    duration = format_duration(max(0, known_until - hold["since"]))
    own_waiter = ", with a waiter from the holder's own session" if hold.get("has_own_waiter") else ""
    return f"held for {'at least ' if hold.get('since_or_earlier') else ''}{duration}{own_waiter}"


def format_role(server: Json) -> str:
    """Return the word that the pages use, as `formatRole` of the front end does."""
    role: str = server["role"]
    may_be_running = role == "unknown" or (role == "down" and not server.get("process"))
    if may_be_running and server.get("contact", "responding") != "responding":
        return "unreachable"
    return "paused" if (role, server.get("process")) == ("down", "paused") else ROLE_LABELS.get(role, role)


def _write_table(table: Json) -> None:
    def format_cell(row: Json, column: Json) -> object:
        value = row["cells"].get(column["id"])
        return format_time(value) if column.get("type") == "time" else value

    _write_section(
        [*(column["id"] for column in table["columns"]), "status"],
        [[*(format_cell(row, column) for column in table["columns"]), row["status"]] for row in table["rows"]],
    )
    if not table["rows"]:
        note(f"The table {table['table']} has no matching rows.")
    if others := [summary["id"] for summary in table["tables"] if summary["id"] != table["table"]]:
        note("", f"Other values of --table: {', '.join(others)}.")


def _write_section(header: list[str], rows: list[list[object]]) -> None:
    if rows:
        write("")
        Table(*map(str.upper, header), aligned=True).write(rows)
