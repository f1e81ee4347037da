"""Time the client commands and their endpoints on a tree of a usual size, and on one of ten times that size.

Directories and backups have parts of their own. The history has one write for each znode. The last rows run
with one session for every 40 znodes. These change the run:

- BREADTH_ZNODES: the usual size.
- BREADTH_SHAPE: a key of `SHAPES`.
- BREADTH_ROWS: a regular expression that selects rows by name.
"""

import os
import re
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from datetime import UTC, datetime
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple

import psutil
from kazoo.client import KazooClient
from kazoo.protocol.serialization import Create, Exists
from kazoo.security import OPEN_ACL_UNSAFE

from tests.support.ensemble import RunningEnsemble
from tests.support.polling import wait_for
from tests.support.trees import create_znodes
from tests.support.zooscope import Zooscope
from tests.tools.benchmarks.bare_loops import read_znodes, write_znodes
from tests.tools.benchmarks.cleanup import wait_for_history
from tests.tools.benchmarks.command_line import run_zkcli, time_seconds
from tests.tools.benchmarks.ensemble import WATCH_LISTING, temporary_ensemble
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.registry import SESSION_TIMEOUT_MS, Connection
from tests.tools.benchmarks.runner import Rounds, report_progress
from zkbridge.sockets import raise_open_file_limit

DEFAULT_ZNODE_COUNT = 2_000
GROWTH = 10
ZNODES_PER_SESSION = 40
ROOT = "/app"
NEW_ACL = "world:anyone:cdrwa,ip:127.0.0.1:r"

# Each shape maps the number of a leaf to its relative path.
SHAPES: dict[str, Callable[[int], str]] = {
    "wide": lambda number: f"group-{number // 1_000}/item-{number}",
    "registry": lambda number: f"org.example.Service{number // 6}/role-{number % 2}/item-{number}",
}

START = "zkCli.sh ls /"
READS = "bare read loop"
READS_TWICE = "bare loop that reads both"
CREATION = "bare creation loop"
SET_ACL = "zkCli's setAcl -R"


class Row(NamedTuple):
    """A measurement. Its baseline names a peer, a bare loop or an earlier row. ``prepare`` is not timed."""

    name: str
    run: Callable[[], object]
    baseline: str = START
    max_ratio: float | None = None
    prepare: Callable[[], object] | None = None


class Cost(NamedTuple):
    seconds: float
    cpu_seconds: float = 0
    requests: int = 0

    def since(self, start: Cost) -> Cost:
        return Cost(self.seconds - start.seconds, self.cpu_seconds - start.cpu_seconds, self.requests - start.requests)

    def __str__(self) -> str:
        return f"{self.seconds:.2f} s, {self.cpu_seconds:.2f} s of CPU time, {self.requests:,} requests"


def list_paths(root: str, count: int) -> list[str]:
    """Return about ``count`` paths, parents first."""
    shape = SHAPES[os.environ.get("BREADTH_SHAPE") or "wide"]
    paths = {root: None}
    number = 0
    while len(paths) < count:
        segments = shape(number).split("/")
        paths |= dict.fromkeys("/".join([root, *segments[: depth + 1]]) for depth in range(len(segments)))
        number += 1
    return list(paths)


def make_values(paths: list[str], version: int) -> Iterator[tuple[str, bytes]]:
    return ((path, b'{"id": %d, "version": %d, "enabled": true}' % (id, version)) for id, path in enumerate(paths))


def format_time(time_ms: int) -> str:
    return datetime.fromtimestamp(time_ms / 1000, UTC).isoformat()


def list_rows(zooscope: Zooscope, hosts: str, leaf: str, early_ms: int, late_ms: int) -> list[Row]:
    api, home = zooscope.admin, zooscope.cli.home
    early, late = format_time(early_ms), format_time(late_ms)

    def cli(line: str, status: int = 0) -> Callable[[], object]:
        return partial(zooscope.cli.text, line, status)

    def get(endpoint: str, **query: object) -> Callable[[], object]:
        return partial(api.get_bytes, f"/api/{endpoint}", **{name: str(value) for name, value in query.items()})

    def export_past(*times: str) -> None:
        with ThreadPoolExecutor() as pool:
            lines = (f"cp {ROOT} file:{home}/past-{len(times)}-{at} --at {at}" for at in times)
            list(pool.map(zooscope.cli.text, lines))

    def make_copy(path: str) -> Callable[[], object]:
        return lambda: api.try_get("/api/subtree", path=path).get("exists") or cli(f"cp {ROOT} {path} --yes")()

    export, remove = cli(f"cp {ROOT} file:{home}/export --yes"), cli("rm -r /moved --yes")
    text = {"encoding": "text", "value": '{"id": 1}'}
    latest = {"path": ROOT, "recursive": "true", "latest": "true", "limit": 100}
    period = {"from": early_ms, "to": late_ms + 10_000}
    return [
        Row("status", partial(zooscope.cli.run, "status")),
        Row("GET /overview", get("overview")),
        Row("ls", cli(f"ls {ROOT}")),
        Row("ls --at", cli(f"ls {ROOT} --at {early}")),
        Row("get", cli(f"get {leaf}")),
        Row("GET /data", get("data", path=leaf)),
        Row("get --at", cli(f"get {ROOT} --at {early}")),
        Row("GET /data?at", get("data", path=ROOT, at=early_ms)),
        Row("stat", cli(f"stat {leaf}")),
        Row("acl get", cli(f"acl get {leaf}")),
        Row("tree", cli(f"tree {ROOT}"), READS),
        Row("GET /subtree", get("subtree", path=ROOT)),
        Row("GET /search", get("search", q="item-77")),
        Row("GET /search and get", lambda: (get("search", q="item-77")(), cli(f"get {leaf}")())),
        Row("find --name", cli(f"find {ROOT} --name '*m-777'"), "GET /search and get", 1.5),
        Row("GET /find", get("find", path=ROOT, pattern="*m-777"), "GET /search"),
        Row("find --at", cli(f"find {ROOT} --name '*m-777' --at {early}"), READS),
        Row("find --data", cli(f"find {ROOT} --data ': 777,'"), READS),
        Row("find --ephemeral", cli(f"find {ROOT} --ephemeral"), READS),
        Row("get -r", cli(f"get -r {ROOT}"), READS),
        Row("get -r, decoded", cli(f"get -r {ROOT} --format text"), READS),
        Row("du", cli(f"du {ROOT}")),
        Row("wait", cli(f"wait {leaf} --timeout 0")),
        Row("events", cli("events")),
        Row("history", cli(f"history {ROOT} -r")),
        Row("GET /history", get("history", **latest)),
        Row("GET /history?previous", get("history", **latest, previous="true")),
        Row("POST /decode-batch", partial(api.post, "/api/decode-batch", {"values": [{"data": text}] * 200})),
        Row("history --diff", cli(f"history {ROOT} -r --diff"), START, 1),
        Row("history --no-routine", cli(f"history {ROOT} -r --no-routine")),
        Row("diff --since", cli(f"diff {ROOT} --since {early} --no-acl", 1), READS),
        Row("GET /history/diff", get("history/diff", path=ROOT, **period), READS),
        Row("GET /recording/file", get("recording/file", **period, path=leaf.rpartition("/")[0])),
        Row("export", export, READS, 2),
        Row("GET /export", get("export", path=ROOT), READS),
        Row("export --at", partial(export_past, early), READS),
        Row("export --at, two readers", partial(export_past, early, late), "export --at", 2),
        Row("diff with an export", cli(f"diff {ROOT} file:{home}/export"), READS, prepare=export),
        Row("import", cli(f"cp file:{home}/export /imported --yes"), CREATION, prepare=export),
        Row("cp", cli(f"cp {ROOT} /copy --yes"), CREATION, 4),
        Row("diff", cli(f"diff {ROOT} /copy"), READS_TWICE, 2, make_copy("/copy")),
        Row("mv", cli("mv /copy /moved --yes"), "cp", 2, make_copy("/copy")),
        Row(
            "acl set -R",
            cli(f"acl set -R /moved {NEW_ACL} --yes"),
            SET_ACL,
            0.5,
            make_copy("/moved"),
        ),
        Row("rm --name, dry run", cli(f"rm {ROOT} --name '*0' -r --dry-run"), READS),
        Row("rm -r", remove, CREATION, prepare=make_copy("/moved")),
        Row("restore", cli("restore /moved --yes"), CREATION, prepare=lambda: (make_copy("/moved")(), remove())),
        Row("create", cli("create /single --yes")),
        Row("set", cli(f"set {leaf} {{}} --yes")),
        Row("jobs list", cli("jobs list")),
        Row("doctor", partial(zooscope.cli.run, f"doctor --zookeeper {hosts}"), READS),
    ]


def list_session_rows(zooscope: Zooscope, hosts: str, count: int, cleanup: ExitStack) -> list[Row]:
    """Return the rows that need ``count`` sessions. Each session owns a znode, and watches `ROOT`."""
    host, _, port = hosts.rpartition(":")

    @cache
    def open_sessions() -> str:
        raise_open_file_limit()
        zooscope.cli.text("create /members")
        for number in range(count):
            connection = cleanup.enter_context(closing(Connection((host, int(port)))))
            connection.send([Create(f"/members/{number}", b"", OPEN_ACL_UNSAFE, 1), Exists(ROOT, True)])
        wait_for("the sessions are listed", lambda: len(zooscope.cli.json(f"sessions --host {host}")) > count, 180)
        return str(zooscope.cli.paths("sessions --path /members/0")[0])

    def run(line: str) -> None:
        zooscope.cli.text(line.format(session=open_sessions()))

    commands = {
        "sessions": "sessions",
        "sessions --path": "sessions --path /members/0",
        "sessions show": "sessions show {session}",
        "sessions expire": "sessions expire {session} --yes",
        "watches": f"watches {ROOT}",
    }
    return [Row(name, partial(run, line), prepare=open_sessions) for name, line in commands.items()]


def time_baselines(client: KazooClient, hosts: str, count: int, names: set[str]) -> dict[str, Cost]:
    paths = list_paths("/bare", count)
    seconds = {CREATION: time_seconds(create_znodes, client, make_values(paths, 0))}
    seconds[START] = time_seconds(run_zkcli, hosts, "ls", "/")
    if names & {READS, READS_TWICE}:
        seconds[READS] = time_seconds(partial(read_znodes, client, paths, acls=True))
        seconds[READS_TWICE] = 2 * seconds[READS]
    if SET_ACL in names:
        seconds[SET_ACL] = time_seconds(run_zkcli, hosts, "setAcl", "-R", "/bare", NEW_ACL)
    write_znodes(client, reversed(paths), lambda transaction, path: transaction.delete(path))
    return {name: Cost(value) for name, value in seconds.items()}


def read_totals(zooscope: Zooscope, ensemble: RunningEnsemble) -> Cost:
    """Return the time, the CPU time of Zooscope's servers, and the requests that ZooKeeper has received."""
    processes = psutil.Process(zooscope.process.pid).children(recursive=True)
    requests = re.findall(r"Received: (\d+)", ensemble.four_letter_word("srvr", "1"))[0]
    return Cost(time.perf_counter(), sum(sum(process.cpu_times()[:2]) for process in processes), int(requests))


def measure(count: int) -> list[tuple[Row, Cost, Cost]]:
    """Return each row with its cost and that of its baseline."""
    paths = list_paths(ROOT, count)
    with (
        temporary_ensemble(1, 2048, maxSessionTimeout=str(SESSION_TIMEOUT_MS), **WATCH_LISTING) as ensemble,
        ensemble.client() as client,
        tempfile.TemporaryDirectory(prefix="zs") as home,
    ):
        create_znodes(client, make_values(paths, 0))
        with Zooscope(Path(home), "--zookeeper", ensemble.hosts, "--allow-changes") as zooscope, ExitStack() as cleanup:
            zooscope.cli.wait_until_recording()
            wait_for_history(zooscope.admin)
            early_ms = round(time.time() * 1000)
            write_znodes(client, make_values(paths, 1), lambda transaction, znode: transaction.set_data(*znode))
            wait_for_history(zooscope.admin)
            rows = list_rows(zooscope, ensemble.hosts, paths[-1], early_ms, round(time.time() * 1000))
            rows += list_session_rows(zooscope, ensemble.hosts, count // ZNODES_PER_SESSION, cleanup)
            rows = [row for row in rows if re.search(os.environ.get("BREADTH_ROWS", ""), row.name)]
            costs: dict[str, Cost] = {}
            for row in rows:
                if row.prepare is not None:
                    row.prepare()
                wait_for_history(zooscope.admin)
                before = read_totals(zooscope, ensemble)
                row.run()
                costs[row.name] = read_totals(zooscope, ensemble).since(before)
                report_progress(f"  {count:,} znodes, {row.name}: {costs[row.name]}")
        costs |= time_baselines(client, ensemble.hosts, count, {row.baseline for row in rows})
    return [(row, costs[row.name], costs[row.baseline]) for row in rows if row.baseline in costs]


def run_rounds() -> Rounds:
    small_count = int(os.environ.get("BREADTH_ZNODES") or DEFAULT_ZNODE_COUNT)
    while True:
        metrics = []
        small_costs = {row.name: cost.seconds for row, cost, _ in measure(small_count)}
        for row, cost, baseline in measure(GROWTH * small_count):
            metrics += [
                Metric(row.name, cost.seconds, "s", baseline.seconds, row.baseline, max_ratio=row.max_ratio),
                Metric(f"  {row.name}: growth", cost.seconds, "s", small_costs[row.name], "a tenth of the znodes"),
            ]
        yield metrics
