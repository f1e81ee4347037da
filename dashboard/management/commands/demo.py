"""``zooscope demo``: a whole cluster on this machine, live in the browser."""

import os
from typing import Any

from dashboard.management.start import Maker, SiteCommand
from zkbridge.lab import java
from zkbridge.lab.demo import MOST_NODES, Demo
from zkbridge.lab.servers import SIZES
from zkbridge.launcher import options
from zkbridge.protocol.clusters import PREVIEW, PREVIEWS, BadConfig, reject_cluster_variables


class Command(SiteCommand):
    help = (
        "Starts ZooKeeper servers, nodes and Zooscope on this machine. Environment variables: HOST "
        "(127.0.0.1), PORT (8000), SERVERS (3; can be 1, 3, 5 or 7), NODES (5), PREVIEW (bytes of "
        "data kept of each znode, 1024), ZOOSCOPE_HOME (folder for all files)."
    )
    kind = "demo"

    def prepare(self, **_: Any) -> Maker:
        advice = "Unset it, or use 'zooscope serve'."
        if os.environ.get("ZOOSCOPE_CONFIG", "").strip():
            raise BadConfig(f"ZOOSCOPE_CONFIG would have no effect in the demo. {advice}")
        reject_cluster_variables(os.environ, "in the demo", advice)
        servers = options.number(os.environ, "SERVERS", 3, SIZES)
        nodes = options.number(os.environ, "NODES", 5, range(MOST_NODES + 1))
        preview = options.number(os.environ, "PREVIEW", PREVIEW, PREVIEWS)
        runtime = java.find()
        return lambda run, address, manage, terminal: Demo(
            run, address, manage, runtime, servers, nodes, preview, terminal
        )
