"""``zooscope serve``: start the dashboard for existing clusters."""

import os

import click

from dashboard.cli import flags, site, startup, state
from dashboard.cli.clusters import (
    names_cluster,
    reject_variables_for_form,
    require_cluster,
    validate_cluster,
    validate_notifications,
)
from dashboard.paths import get_home
from zkbridge.common.clusters import ConfigError
from zkbridge.common.connections import FILE_VARIABLE
from zkbridge.launcher import connection_store
from zkbridge.launcher.connect import Connect
from zkbridge.launcher.connection_store import ConnectionStore
from zkbridge.launcher.run_dir import RunDirectory
from zkbridge.launcher.serve import Serve, Trace
from zkbridge.launcher.site import Address
from zkbridge.launcher.supervisor import Supervisor
from zkbridge.launcher.terminal import Terminal
from zkbridge.upgrades import form_secrets


@flags.command(
    "zooscope serve",
    "zooscope serve --zookeeper zk1:2181,zk2:2181,zk3:2181",
    "zooscope serve --zookeeper zk1:2181/kafka --allow-changes",
    "zooscope serve --zookeeper localhost:2181 --trace --trace-port 2182",
    "zooscope serve --config zooscope.toml --host 0.0.0.0 --port 9000",
)
@flags.address
@site.no_browser
@flags.cluster
@click.option("--trace", is_flag=True, help="Also start a proxy that shows the requests and watches of its clients.")
@flags.option(
    "--trace-host",
    "ADDRESS",
    "Address of the tracing proxy; with 0.0.0.0, anyone on the network can reach the ensemble through it.",
    type=flags.parse_host,
    default=flags.DEFAULT_HOST,
)
@site.trace_port
def serve(host: str, port: int, no_browser: bool, trace: bool, trace_host: str, trace_port: int) -> int:
    """Start the dashboard for existing ZooKeeper clusters.

    Without a cluster, it shows a form in which admins connect to clusters.

    Users, API tokens and the audit log are stored in ZOOSCOPE_HOME, and persist across restarts. For TLS, credentials
    and alerts, see 'zooscope docs clusters'.
    """
    for name in ("host", "port"):
        if flags.is_given(f"trace_{name}") and not trace:
            raise click.UsageError(f"--trace-{name} requires --trace.")
    environ = flags.get_environment()
    startup.check_layout(environ, serve_port=port)
    store = None
    if names_cluster(environ):
        configuration = startup.load_configuration(require_cluster(environ))
        clusters, file = configuration.clusters, configuration.file
        if not clusters:
            raise ConfigError(f"{file} defines no cluster.")
    else:
        form_secrets.rename_form_secrets(connection_store.get_directory(get_home(environ)) / "zooscope.toml")
        store = ConnectionStore(connection_store.get_directory(get_home(environ)), environ, validate_cluster)
        reject_variables_for_form(environ, store.clusters, store.file)
        configuration = startup.load_configuration(environ)
        validate_notifications(configuration.clusters[0], "")  # The variables, even if there is no cluster yet.
        clusters, file = store.clusters, str(store.file)
    for cluster in clusters:
        validate_cluster(cluster, file)
    if trace and (store or len(clusters) != 1):
        raise click.UsageError("--trace supports only one cluster. Select it with --zookeeper.")

    def create_site(run: RunDirectory, address: Address, terminal: Terminal) -> Serve:
        if configuration.general.state_dir and configuration.state_dir != run.web:
            terminal.print_line("  ZOOSCOPE_STATE_DIR does not apply to serve. Set ZOOSCOPE_HOME to choose its state.")
        kind = state.get_kind(environ)
        served = state.prepare_run(run.web, clusters, kind, file, terminal.print_notice)
        created: Serve
        if store:
            for notice in store.list_notices():
                terminal.print_notice(notice)
            created = Connect(Supervisor(run), site.COMMANDS, address, store, served, terminal)
        else:
            site_type = Trace if trace else Serve
            created = site_type(Supervisor(run), site.COMMANDS, address, served, terminal, trace_port)
            created.trace_host = trace_host
        created.owner_kind = kind
        created.web_environment[FILE_VARIABLE] = file and os.path.abspath(file)
        return created

    return site.run_site(
        configuration, "serve", host, port, create_site, is_persistent=True, opens_browser=not no_browser
    )
