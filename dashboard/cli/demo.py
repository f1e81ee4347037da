"""``zooscope demo``: start a local ensemble, sample clients and the dashboard."""

import click

from dashboard.cli import flags, site, startup
from dashboard.cli.clusters import reject_cluster
from zkbridge.lab import download, java
from zkbridge.lab.demo import MAX_NODES, Demo
from zkbridge.lab.servers import ENSEMBLE_SIZES


@flags.command(
    "zooscope demo",
    "zooscope demo --servers 5 --nodes 12 --port 9000",
    "zooscope demo --host 0.0.0.0",
    errors=(java.JavaMissingError,),
)
@flags.address
@site.no_browser
@flags.option("--servers", None, "Number of ZooKeeper servers.", type=click.Choice(ENSEMBLE_SIZES), default=3)
@flags.option("--nodes", "N", "Number of nodes.", type=click.IntRange(0, MAX_NODES), default=5)
@site.trace_port
@flags.preview_bytes
@flags.mirror_max_children
def demo(host: str, port: int, no_browser: bool, servers: int, nodes: int, trace_port: int) -> int:
    """Start a ZooKeeper ensemble, sample client processes (nodes) and the dashboard on this machine.

    If the port is taken, the next free one is used. All data is deleted on exit.
    """
    environ = flags.get_environment()
    supported = ("ZOOSCOPE_PREVIEW_BYTES", "ZOOSCOPE_MIRROR_MAX_CHILDREN")
    reject_cluster(environ, supported, "in the demo", "Unset it, or use 'zooscope serve'.")
    configuration = startup.load_configuration(environ)
    cluster = configuration.clusters[0]
    site.require_front_end()  # Before the download.
    runtime = download.find_or_download()
    return site.run_site(
        configuration,
        "demo",
        host,
        port,
        lambda run, address, terminal: Demo(
            run=run,
            commands=site.COMMANDS,
            address=address,
            java=runtime,
            servers=servers,
            nodes=nodes,
            preview=cluster.preview_bytes,
            terminal=terminal,
            trace_port=trace_port,
            max_children=cluster.mirror_max_children,
        ),
        opens_browser=not no_browser,
    )
