"""``zooscope users``: manage users, groups, roles, permissions and API tokens."""

import contextlib
import getpass
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import click
lazy import msgspec
lazy from django.contrib.auth.models import Group, User
lazy from django.db import transaction

from dashboard.cli import flags, startup
from dashboard.cli.account_completion import complete_account
from dashboard.cli.options import complete_cluster
from dashboard.cli.output import write_json
from dashboard.cli.reporting import format_examples
from dashboard.cli.startup import get_audit_actor
from zkbridge.common.clusters import ConfigError, select_cluster
from zkbridge.protocol.calls import PERMISSIONS
lazy from dashboard.accounts import administration, api_tokens, teams, users
lazy from dashboard.accounts.forms import MAX_PASSWORD_LENGTH
lazy from dashboard.accounts.models import ApiToken, Grant
lazy from dashboard.core import lab

ROLE = click.Choice(["guest", "viewer", "operator", "admin"])
HOW_TO_CHOOSE_CLUSTER = "Add --cluster NAME, or --all-clusters, which includes those that are added later."


@click.group("users", epilog=format_examples("zooscope users add ann --role admin", "zooscope users deactivate bob"))
def manage_users() -> None:
    """Manage users, groups, roles, permissions and API tokens. Every change is recorded in the audit log."""


@contextlib.contextmanager
def _use_accounts() -> Iterator[None]:
    with startup.use_instance():
        try:
            yield
        except (users.UserChangeError, api_tokens.TokenCreationError) as error:
            raise click.ClickException(str(error)) from None


def _action(example: str) -> Callable[[Callable[..., Any]], None]:
    """Declare the subcommand that the example names."""
    declare = flags.command(example, name=example.split()[2])
    return lambda function: manage_users.add_command(declare(_use_accounts()(function)))


_username = click.argument("username", shell_complete=complete_account)
_usernames = click.argument(
    "usernames", nargs=-1, required=True, metavar="USERNAME...", shell_complete=complete_account
)
_group = click.argument("group", shell_complete=complete_account)
_password_file = click.option(
    "--password-file",
    type=click.Path(readable=False),
    default="",
    metavar="FILE",
    help="Read the password from a file, or from standard input with '-', instead of prompting.",
)
_grant_options = flags.combine(
    _username,
    click.argument("permission"),
    click.option("--group", is_flag=True, help="Take USERNAME as the name of a group, not of a user."),
    click.option("--path", default="/", metavar="PATH", help="Limit to this znode and its descendants."),
    click.option(
        "--cluster",
        default="",
        metavar="NAME",
        shell_complete=complete_cluster,
        help="Limit to one cluster. With --path, this defaults to the only one.",
    ),
    click.option("--all-clusters", is_flag=True, help="Cover all clusters, including those that are added later."),
)


@_action("zooscope users list")
@flags.report_format
def _list(report_format: str) -> None:
    """List users with their roles, permissions and tokens."""
    if report_format == "json":
        write_json(msgspec.to_builtins(administration.build_directory(lambda cluster: True)))
        return

    def print_grants(grantee: User | Group) -> None:
        for grant in Grant.objects.filter(**users.grantee_fields(grantee)).order_by("prefix", "permission"):
            if lab.is_offered(grant.permission):
                click.echo(f"    {_format_grant(grant.permission, grant.prefix, grant.cluster)}")

    for user in users.list_users():
        names = sorted(group.name for group in user.groups.all())
        groups = ", ".join(["superuser", *names] if user.is_superuser else names) or "no group"
        click.echo(f"{user.get_username()}  {groups}{'' if user.is_active else '  deactivated'}")
        print_grants(user)
        for token in api_tokens.active_tokens(user).order_by("id"):
            label, scopes = api_tokens.format_label(token), ", ".join(lab.list_offered(token.scopes)) or "read-only"
            click.echo(f"    token {label}, expires {token.expires_at:%Y-%m-%d %H:%M} UTC: {scopes}")
    for group in Group.objects.order_by("name"):
        if group.name not in users.ROLES.values() or group.grants.exists():
            click.echo(f"group {group.name}")
            print_grants(group)


@_action("zooscope users add ann --role admin")
@click.argument("username")
@click.option(
    "--role",
    type=ROLE,
    default="guest",
    show_default=True,
    help="A guest sees everything but values, and a viewer those too. An operator can also change znodes, and an "
    "admin can also manage users, alert rules and the ensemble's members.",
)
@click.option("--group", "groups", multiple=True, metavar="GROUP", help="Add the user to a group. Repeatable.")
@_password_file
def _add(username: str, role: str, groups: tuple[str, ...], password_file: str) -> None:
    """Create a user with a password."""
    for group in groups:
        teams.get(group)  # Fail before the prompt.
    password = _read_password(password_file)
    with transaction.atomic():
        users.add(username, password, role, get_audit_actor())
        click.echo(f"Created user {username} with the {role} role.")
        for group in groups:
            _add_members(group, [username])


@_action("zooscope users password ann")
@_username
@_password_file
@click.option("--remove", is_flag=True, help="Remove the password, so that single sign-on can take over the account.")
def _password(username: str, password_file: str, remove: bool) -> None:
    """Set a password, sign the user out and revoke their tokens."""
    if remove and password_file:
        raise click.UsageError("--remove cannot be used with --password-file.")
    is_released = users.set_password(username, None if remove else _read_password(password_file), get_audit_actor())
    verb = "Removed" if remove else "Changed"
    click.echo(f"{verb} the password of {username}. Their sessions and API tokens were revoked.")
    if is_released:
        click.echo("The next single sign-on with this name gets the account, with its permissions.")


@_action("zooscope users role bob operator")
@_usernames
@click.argument("role", type=ROLE)
def _role(usernames: tuple[str, ...], role: str) -> None:
    """Change the role of one or more users."""
    with transaction.atomic():
        for username in usernames:
            users.set_role(username, role, get_audit_actor())
    click.echo(f"Changed the role of {', '.join(usernames)} to {role}.")


@_action("zooscope users add-group payments ann bob")
@click.argument("group")
@click.argument("usernames", nargs=-1, metavar="[USERNAME]...", shell_complete=complete_account)
def _add_group(group: str, usernames: tuple[str, ...]) -> None:
    """Create a group for a team, optionally with members. They get whatever is granted to the group."""
    for username in usernames:
        users.get_user(username)
    with transaction.atomic():
        teams.add(group, get_audit_actor())
        click.echo(f"Created group {group}.")
        _add_members(group, usernames)


@_action("zooscope users delete-group payments")
@_group
def _delete_group(group: str) -> None:
    """Delete a group and its grants. Its members keep their accounts."""
    teams.delete(group, get_audit_actor())
    click.echo(f"Deleted group {group}.")


@_action("zooscope users join payments carol")
@_group
@_usernames
def _join(group: str, usernames: tuple[str, ...]) -> None:
    """Add users to a group."""
    _add_members(group, usernames)


def _add_members(group: str, usernames: Sequence[str]) -> None:
    with transaction.atomic():
        for username in usernames:
            teams.join(group, username, get_audit_actor())
    if usernames:
        click.echo(f"Added {', '.join(usernames)} to {group}.")
    if readers := [name for name in usernames if teams.reads_everything(users.get_user(name))]:
        click.echo(
            f"{', '.join(readers)} can still read all values of a cluster. To limit them, make them guests, and "
            "revoke any grant that 'zooscope users list' shows as 'everywhere'.",
            err=True,
        )


@_action("zooscope users leave payments carol")
@_group
@_usernames
def _leave(group: str, usernames: tuple[str, ...]) -> None:
    """Remove users from a group."""
    with transaction.atomic():
        for username in usernames:
            teams.leave(group, username, get_audit_actor())
    click.echo(f"Removed {', '.join(usernames)} from {group}.")


@_action("zooscope users grant bob write --path /app")
@_grant_options
def _grant(username: str, permission: str, group: bool, path: str, cluster: str, all_clusters: bool) -> None:
    """Grant a permission, such as audit.read, or a set of them.

    'read' shows values. 'write' also creates, edits and deletes znodes. 'manage' also restores, moves, copies, imports
    and exports them, changes their ACLs, and reveals the password digests in those.
    """
    grantee = users.get_group(username) if group else users.get_user(username)
    users.check_grant(permission, path)
    if _has_cluster_choice(cluster, all_clusters):
        cluster = _resolve_cluster(cluster)
    else:
        cluster = users.choose_cluster(path, [] if path == "/" else startup.list_known_names(), HOW_TO_CHOOSE_CLUSTER)
    users.grant(grantee, permission, path, cluster, get_audit_actor())
    click.echo(f"Granted to {username}: {_format_grant(permission, path, cluster)}.")


@_action("zooscope users revoke bob write --path /app")
@_grant_options
def _revoke(username: str, permission: str, group: bool, path: str, cluster: str, all_clusters: bool) -> None:
    """Revoke a granted permission."""
    grantee = users.get_group(username) if group else users.get_user(username)
    if not _has_cluster_choice(cluster, all_clusters):
        granted = users.list_granted_clusters(grantee, permission, path)
        cluster = users.choose_cluster(path, granted or [""], HOW_TO_CHOOSE_CLUSTER)
    elif not grantee.grants.filter(cluster=cluster).exists():  # A grant can outlast its cluster.
        cluster = _resolve_cluster(cluster)
    users.revoke(grantee, permission, path, cluster, get_audit_actor())
    click.echo(f"Revoked from {username}: {_format_grant(permission, path, cluster)}.")


@_action("zooscope users token ann --name backup --scope subtree.export")
@_username
@click.option("--name", default="created with the CLI", help="Label shown in the list of tokens.")
@click.option(
    "--scope",
    multiple=True,
    metavar="PERMISSION",
    help="What the token may do besides reading, if its user may too. Repeatable. 'write' creates, edits and "
    "deletes znodes. 'manage' also restores, moves, copies, imports and exports them, and changes their ACLs. "
    f"The single permissions are: {', '.join(PERMISSIONS)}.",
)
@click.option("--days", type=int, help="Days until it expires, instead of 30, or 1 for a login link's account.")
def _token(username: str, name: str, scope: tuple[str, ...], days: int | None) -> None:
    """Create an API token and print it. Without --scope, it is read-only."""
    _, secret = api_tokens.create(users.get_user(username), name, list(scope), days, get_audit_actor())
    click.echo(secret)
    if not scope:
        click.echo("The token is read-only because no --scope was given.", err=True)


@_action("zooscope users revoke-token zs_Ab3x9")
@click.argument("token")
def _revoke_token(token: str) -> None:
    """Revoke one API token. TOKEN is its first eight characters, as 'zooscope users list' shows them, or its ID."""
    is_id = token.isascii() and token.isdigit() and len(token) < 19
    selected = ApiToken.objects.filter(pk=int(token)) if is_id else ApiToken.objects.filter(prefix=token[:8])
    matches = [match for match in selected.select_related("user") if api_tokens.get_state(match) == "active"]
    if not matches:  # The argument is not quoted, because it can be a whole token.
        raise click.ClickException("No active token matches. 'zooscope users list' shows the active ones.")
    if len(matches) > 1:
        choices = ", ".join(f"{match.pk} ({match.name} of {match.user.get_username()})" for match in matches)
        raise click.ClickException(f"Several tokens start with these characters. Pass one of their IDs: {choices}.")
    (match,) = matches
    api_tokens.revoke(match.user, match.pk, get_audit_actor())
    click.echo(f"Revoked the token {api_tokens.format_label(match)} of {match.user.get_username()}.")


@_action("zooscope users deactivate bob")
@_username
def _deactivate(username: str) -> None:
    """Block sign-in, sign the user out and revoke their tokens."""
    users.set_active(username, False, get_audit_actor())
    click.echo(f"Deactivated {username}. Their sessions and API tokens were revoked.")


@_action("zooscope users activate bob")
@_username
def _activate(username: str) -> None:
    """Allow a deactivated user to sign in again."""
    users.set_active(username, True, get_audit_actor())
    click.echo(f"Activated {username}.")


def _has_cluster_choice(cluster: str, all_clusters: bool) -> bool:
    if cluster and all_clusters:
        raise click.UsageError("Use either --cluster or --all-clusters.")
    return bool(cluster) or all_clusters


def _resolve_cluster(choice: str) -> str:
    """Return the name for a value of ``--cluster``. It is taken as a name if this command knows no cluster."""
    if not choice:
        return ""
    clusters = [cluster for cluster in startup.list_served_clusters() if cluster.zookeeper]
    try:
        return select_cluster(clusters, choice).name if clusters else choice
    except ConfigError as error:
        advice = "If you have just added the cluster, restart Zooscope first. For all of them, use --all-clusters."
        raise ConfigError(f"{error} {advice}") from None


def _format_grant(permission: str, path: str, cluster: str) -> str:
    scope = "everywhere" if path == "/" else f"under {path}"
    if cluster:
        scope += f" on {startup.read_served_titles().get(cluster, cluster)}"
    elif path != "/":
        scope += " on all clusters"
    return f"{permission} {scope}"


def _read_password(file: str) -> str:
    """Read a password from a file, standard input or a prompt.

    The password cannot be passed as a command-line argument, because it would be visible in the output of ``ps``.
    """
    if file and file != "-":
        try:
            return Path(file).read_text("utf-8-sig").removesuffix("\n")
        except UnicodeDecodeError:
            raise click.ClickException(f"{file} is not UTF-8 text.") from None
        except OSError as error:
            raise click.ClickException(f"Cannot read the password from {file}: {error}.") from None
    if file == "-" or not sys.stdin.isatty():
        if not (line := sys.stdin.readline(MAX_PASSWORD_LENGTH + 1)):
            raise click.ClickException(
                "Got no password, because standard input is empty and is not a terminal. Add -it to 'docker exec' or "
                "'kubectl exec', or use --password-file."
            )
        return line.removeprefix("\ufeff").rstrip("\r\n")
    password = getpass.getpass("Password: ")
    if password != getpass.getpass("Password (again): "):
        raise click.ClickException("The passwords do not match.")
    return password
