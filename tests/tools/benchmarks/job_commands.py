"""Time whole ``zooscope rm`` and ``zooscope restore`` commands, for many children of one parent.

A time includes the start of the command and its dry run. The first ``rm`` follows Zooscope's start, so it also records
the ACLs. The second has them, as is usual. The ensemble has one server, and the peers run without Zooscope.
"""

import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from kazoo.client import KazooClient

from tests.support.slow_link import SlowLink
from tests.support.zooscope import Zooscope
from tests.tools.benchmarks.cleanup import ROOT, count_children, create_leak, wait_for_history
from tests.tools.benchmarks.command_line import run_zkcli, time_seconds
from tests.tools.benchmarks.ensemble import temporary_ensemble
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds
from zkbridge.launcher.ports import free_ports

ZNODE_COUNT = 30_000
DELAYED_ZNODE_COUNT = 10_000
ROUND_TRIP_MS = 1

REMOVE = f"rm --recursive {ROOT} --yes"


def time_deleteall(client: KazooClient, hosts: str, count: int) -> float:
    create_leak(client, count)
    seconds = time_seconds(run_zkcli, hosts, "deleteall", ROOT)
    assert count_children(client) == 0
    return seconds


@contextmanager
def serve(client: KazooClient, hosts: str) -> Iterator[Callable[[str, int], float]]:
    """Start Zooscope. Yield a function that times a command line in seconds, and checks how many children it leaves."""
    with (
        tempfile.TemporaryDirectory(prefix="zs") as home,
        Zooscope(Path(home), "--zookeeper", hosts, "--allow-changes") as zooscope,
    ):

        def time_command(line: str, child_count: int) -> float:
            wait_for_history(zooscope.admin)
            seconds = time_seconds(zooscope.cli.text, line)
            assert count_children(client) == child_count
            return seconds

        zooscope.cli.wait_until_recording()
        yield time_command


def run_rounds() -> Rounds:
    with temporary_ensemble(1) as ensemble, ensemble.client() as client:
        while True:
            deleteall = time_deleteall(client, ensemble.hosts, ZNODE_COUNT)
            creation = time_seconds(create_leak, client, ZNODE_COUNT)
            with serve(client, ensemble.hosts) as time_command:
                first_removal = time_command(REMOVE, 0)
                restore = time_command(f"restore {ROOT} --clients-stopped --yes", ZNODE_COUNT)
                removal = time_command(REMOVE, 0)
            name, peer = f"rm of {ZNODE_COUNT:,} znodes", "zkCli's deleteall"
            yield [
                Metric(name, removal, "s", deleteall, peer, max_ratio=0.5, is_headline=True),
                Metric(f"{name} after the start", first_removal, "s", deleteall, peer, max_ratio=1, is_headline=True),
                Metric(
                    f"restore of {ZNODE_COUNT:,} znodes", restore, "s", creation, "bare creation loop", is_headline=True
                ),
            ]


def run_delayed_rounds() -> Rounds:
    with temporary_ensemble(1) as ensemble, ensemble.client() as client, SlowLink() as link:
        (port,) = free_ports(1)
        hosts = f"127.0.0.1:{port}"
        link.round_trip_seconds = ROUND_TRIP_MS / 1000
        link.add_route("server", ("127.0.0.1", port), ("127.0.0.1", ensemble.plan.ports[0].client))
        deleteall = time_deleteall(client, hosts, DELAYED_ZNODE_COUNT)
        name = f"rm of {DELAYED_ZNODE_COUNT:,} znodes, {ROUND_TRIP_MS} ms of delay"
        while True:
            create_leak(client, DELAYED_ZNODE_COUNT)
            with serve(client, hosts) as time_command:
                removal = time_command(REMOVE, 0)
            yield [Metric(name, removal, "s", deleteall, "zkCli's deleteall", max_ratio=0.25, is_headline=True)]
