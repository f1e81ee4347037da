"""``zooscope adopt``: give a directory with a history and rules to a cluster."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import click
lazy from django.contrib.auth.models import Group, User
lazy from django.db import transaction

from dashboard.cli import flags, startup, state
from dashboard.cli.clusters import names_cluster, require_cluster
from dashboard.cli.output import confirm
from dashboard.cli.reporting import escape
from dashboard.configuration import Configuration, Role, load, read_config_file
from zkbridge.common.clusters import Cluster, ConfigError
from zkbridge.launcher.connection_store import ConnectionStore
from zkbridge.launcher.site import CONFIG_FILE
from zkbridge.model.hidden import PathFilter
from zkbridge.model.text import format_count
from zkbridge.storage import erasure
from zkbridge.storage.directory import StorageError
from zkbridge.storage.ownership import Adoption, ClusterDirectories, OwnerKind
lazy from dashboard.accounts import access_links, grants, users
lazy from dashboard.accounts.models import Grant
lazy from dashboard.audit import audit_log
lazy from dashboard.core import database
lazy from zkbridge.protocol.calls import READ


@flags.command(
    "zooscope adopt",
    "zooscope adopt localhost-2181 prod",
    "zooscope adopt zk1-2181~run prod --config zooscope.toml --yes",
    errors=(StorageError,),
)
@click.argument("directory", default="")
@click.argument("key", default="")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@click.option(
    "--data-dir",
    "history_root",
    type=flags.PATH,
    metavar="DIR",
    help="Look for the directories here, if you run 'zooscope bridge' with this option.",
)
@flags.cluster
def adopt(directory: str, key: str, yes: bool, history_root: Path | None) -> None:
    """Get a cluster's history and alert rules back after its name or its servers have changed.

    Zooscope stores them in one directory for each cluster, and starts a new directory if it does not recognize a
    cluster. Run this command without arguments to list the directories. Then name the old DIRECTORY, and the KEY of
    the cluster that should use it: the name in its URL, as in /c/KEY/.

    The command shows what the cluster's settings would erase and who would gain access, and then asks. It takes effect
    when Zooscope next starts. It knows the clusters of the last 'serve'. For others, add --config or --zookeeper.
    """
    environ = flags.get_environment()
    startup.check_layout(environ, may_upgrade=False)
    configuration = load(require_cluster(environ) if names_cluster(environ) else environ, Role.DATABASE)
    root = str(history_root or state.get_history_root(configuration.state_dir))
    clusters, kind = _find_clusters(configuration, environ, key)
    if names_cluster(environ):
        clusters = state.assign_keys(root, clusters, kind)
    directories = ClusterDirectories(root, clusters, kind)
    if not directory:
        _print_directories(directories, configuration.state_dir)
        return
    cluster = _select_cluster(clusters, key)
    source = _find_directory(directories, directory)
    adoption = directories.check_adoption(source, cluster)
    with startup.use_django(configuration):
        database.check()
        copied = _list_grants_to_copy(adoption, clusters)
        lines = [*_describe_erasure(adoption, cluster), *_describe_access(adoption, cluster, copied)]
        click.echo(escape(f"{source} has the history and rules of {adoption.old.describe()}."))
        click.echo(escape(f"It would go to {adoption.new.describe()}, whose own state would be set aside."))
        click.echo(escape("\n".join(lines)))
        if not yes:
            confirm("Adopt it?")
        _record(adoption, source, copied, directories)
    click.echo(f"Restart Zooscope, or the bridge of {cluster.title}, to complete the adoption.")


def _find_clusters(
    configuration: Configuration, environ: Mapping[str, str], key: str
) -> tuple[Sequence[Cluster], OwnerKind]:
    """Return the clusters of the options, or else those that the next 'serve' is expected to have."""
    if names_cluster(environ):
        return configuration.clusters, state.get_kind(environ)
    state_dir = configuration.state_dir
    form = ConnectionStore(state.get_form_file(state_dir).parent)
    source = state_dir / state.SOURCE_FILE
    if not source.exists():
        return form.clusters, "entry"
    clusters: Sequence[Cluster]
    kind: OwnerKind
    if not (file := source.read_text()):
        clusters = state.read_clusters(state_dir / CONFIG_FILE)
        owners = dict(ClusterDirectories(str(state.get_history_root(state_dir))).list_all()).values()
        is_unnamed = any((owner.kind, [owner.key]) == ("unnamed-run", _get_keys(clusters)) for owner in owners)
        kind = "unnamed-run" if is_unnamed else "named-run"
    elif Path(file).parts[-3:] == form.file.parts[-3:]:  # The home may have been copied since.
        return form.clusters, "entry"
    else:
        clusters, kind = read_config_file(Path(file)), "entry"
    if key and key not in _get_keys(clusters) and key in _get_keys(form.clusters):
        return form.clusters, "entry"
    return clusters, kind


def _get_keys(clusters: Sequence[Cluster]) -> list[str]:
    return [cluster.name for cluster in clusters]


def _select_cluster(clusters: Sequence[Cluster], key: str) -> Cluster:
    for cluster in clusters:
        if cluster.name == key:
            return cluster
    raise ConfigError(
        f"KEY must be a configured cluster: {', '.join(_get_keys(clusters)) or 'there is none'}. For a new key, change "
        "it in the configuration file first. To use another file, add --config."
    )


def _find_directory(directories: ClusterDirectories, text: str) -> Path:
    """Return the directory that has this name, or else this path."""
    named = [path for path, _ in directories.list_all() if path.name == text]
    if len(named) > 1:
        raise ConfigError(f"Several directories have that name. Give the path: {', '.join(map(str, named))}.")
    return named[0] if named else Path(text).resolve()


def _print_directories(directories: ClusterDirectories, state_dir: Path) -> None:
    unused = state.list_unused(directories, state_dir)
    for directory in directories.list_all():
        use = "unused" if directory in unused else "in use"
        click.echo(escape(f"{directory.path}  {use}, from {directory.owner.describe()}"))


def _describe_erasure(adoption: Adoption, cluster: Cluster) -> Iterator[str]:
    old, paths = adoption.old, PathFilter(cluster.hidden, cluster.redacted)

    def format_previous(value: int, unit: str) -> str:
        return f"previously {value:,} {unit}" if old.has_known_settings else "the previous limit is not known"

    yield "Its settings would erase:"
    days = format_count(cluster.history_retention_days, "day")
    yield f"  What is older than {days} ({format_previous(old.retention_days, 'days')})"
    if cluster.history_size_mb:
        yield f"  The oldest data beyond {cluster.history_size_mb:,} MB ({format_previous(old.size_mb, 'MB')})"
    stored = old.concealed.encode() or erasure.encode_paths(PathFilter())
    if added := erasure.find_added_paths(stored, paths):
        condition = "" if old.has_known_settings else ", unless they were already hidden or redacted"
        yield f"  The time travel recording, and what may come from these paths{condition}: {', '.join(added)}"


def _list_grants_to_copy(adoption: Adoption, clusters: Sequence[Cluster]) -> list[Grant]:
    """Return the grants of the old key, unless a cluster still has that key."""
    is_renamed = adoption.old.key and adoption.old.key not in _get_keys(clusters)
    return list(Grant.objects.filter(cluster=adoption.old.key).order_by("pk")) if is_renamed else []


def _describe_access(adoption: Adoption, cluster: Cluster, copied: Sequence[Grant]) -> Iterator[str]:
    old = adoption.old
    yield "Who would gain access to it:"
    lost = old.list_lost_principals(adoption.new)
    if lost:
        yield f"  It was recorded with credentials that {cluster.title} does not have: {', '.join(lost)}"
    elif not old.has_known_settings:
        yield "  It is not known whether it was private, or which credentials it was recorded with."
    yield from (f"  {name}" for name in _list_new_readers(adoption, cluster, bool(lost)) or ["Nobody"])
    if copied:
        yield f"These grants on {old.key} are copied to {cluster.title} at once:"
        for grant in copied:
            grantee = f"User {grant.user}" if grant.user else f"Group {grant.group}"
            yield f"  {grantee}: {grant.permission} at {grant.prefix}"


def _list_new_readers(adoption: Adoption, cluster: Cluster, counts_everyone: bool) -> list[str]:
    def gains_access(grant_set: grants.GrantSet) -> bool:
        before, after = grant_set.for_cluster(old), grant_set.for_cluster(cluster)
        return not (before.can_view and all(before.allows(READ, path) for path in after.readable_paths))

    old = Cluster(adoption.old.key, private=adoption.old.private or not adoption.old.has_known_settings)
    active_users = User.objects.filter(is_active=True).order_by("username")
    groups = {group.name: grants.load_group_grants(group) for group in Group.objects.order_by("name")}
    grantees = {f"User {user}": grants.load_user_grants(user) for user in active_users}
    grantees |= {f"Group {name}": grant_set for name, grant_set in groups.items()}
    readers = [
        name
        for name, grant_set in grantees.items()
        if grant_set.visible([cluster]) and (counts_everyone or gains_access(grant_set))
    ]
    # A link is for one key, connect string and set of credentials, so it is not among those that opened this state.
    is_invitable = any(grants.load_link_grants(role).visible([cluster]) for role in access_links.INVITE_ROLES)
    if is_invitable and (readers or _has_invite_link(cluster)):
        readers.append(f"Anyone with an invite link for {cluster.title}")
    return readers


def _has_invite_link(cluster: Cluster) -> bool:
    return any(link.cluster == cluster.name for link, _ in access_links.list_active_links())


def _record(adoption: Adoption, source: Path, copied: Sequence[Grant], directories: ClusterDirectories) -> None:
    actor, key = startup.get_audit_actor(), adoption.new.key
    with transaction.atomic():
        for grant in copied:
            if grantee := grant.user or grant.group:
                users.grant(grantee, grant.permission, grant.prefix, key, actor)
        audit_log.record(actor, "cluster.adopt", key, {"cluster": key, "directory": source.name})
        directories.request_adoption(source, adoption)
