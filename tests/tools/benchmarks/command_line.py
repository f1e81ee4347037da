"""Compare the run times of client commands with those of zkCli, on a small tree."""

import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from tests.support.cli import Client
from tests.support.zooscope import Zooscope
from tests.tools.benchmarks.ensemble import WATCH_LISTING, temporary_ensemble
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds
from zkbridge.lab import java

REPETITIONS = 9
ZKCLI_TIMEOUT_SECONDS = 600

# Each command, with the nearest one of zkCli, which can neither wait nor list the sessions and watches of others.
NEAREST_ZKCLI_COMMANDS = {
    "sessions": "getEphemerals",
    "watches /app/config": "stat /app/config",
    "du /app": "getAllChildrenNumber /app",
    "wait /app/config --timeout 0": "stat /app/config",
    "get -r /app": "ls -R /app",
    "find /app --ephemeral": "getEphemerals /app",
}


def time_seconds(function: Callable[..., object], *arguments: object) -> float:
    start = time.perf_counter()
    function(*arguments)
    return time.perf_counter() - start


def run_zkcli(hosts: str, *arguments: str) -> None:
    # Debian's package lacks the script, so run the class that it starts. That leaves out the script's own time.
    runtime = java.find()
    zkcli = [runtime.java, "-Xmx256m", "-cp", runtime.classpath, "org.apache.zookeeper.ZooKeeperMain"]
    subprocess.run(
        [*zkcli, "-server", hosts, *arguments], capture_output=True, check=True, timeout=ZKCLI_TIMEOUT_SECONDS
    )


def compare(cli: Client, line: str, hosts: str, zkcli_line: str, max_ratio: float, *, is_headline: bool) -> Metric:
    pairs = [
        (time_seconds(cli.text, line), time_seconds(run_zkcli, hosts, *zkcli_line.split())) for _ in range(REPETITIONS)
    ]
    ours, theirs = map(statistics.median, zip(*pairs, strict=True))
    return Metric(
        f"zooscope {line}", ours, "s", theirs, f"zkCli.sh {zkcli_line}", max_ratio=max_ratio, is_headline=is_headline
    )


def run_rounds(*lines: str) -> Rounds:
    with tempfile.TemporaryDirectory(prefix="zs") as directory, Zooscope(Path(directory), command="demo") as demo:
        server = demo.cli.json("status")["servers"][0]["address"]
        while True:
            yield [compare(demo.cli, line, server, "ls /", 0.35, is_headline=True) for line in lines]


def run_nearest_command_rounds() -> Rounds:
    with (
        temporary_ensemble(1, 512, **WATCH_LISTING) as ensemble,
        ensemble.client() as client,
        tempfile.TemporaryDirectory(prefix="zs") as home,
    ):
        client.create("/app/config", b'{"enabled": true}', makepath=True)
        client.get("/app/config", watch=lambda event: None)
        for number in range(20):
            client.create(f"/app/workers/worker-{number}", b"10.0.0.1:8080", ephemeral=True, makepath=True)
        with Zooscope(Path(home), "--zookeeper", ensemble.hosts) as zooscope:
            zooscope.cli.wait_until_recording()
            while True:
                yield [
                    compare(zooscope.cli, line, ensemble.hosts, zkcli_line, 0.5, is_headline=False)
                    for line, zkcli_line in NEAREST_ZKCLI_COMMANDS.items()
                ]
