"""Compare ``zooscope datadir check`` with ZooKeeper's own tools, on a million znodes and a million transactions.

The environment variable ZNODES overrides both numbers. Set DATA_DIRECTORY to keep the generated files for later runs.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from tests.support.data_files import CREATE, DELETE, SET_DATA, encode_acl, encode_buffer, get_zxid, list_files
from tests.support.ensemble import RunningEnsemble
from tests.support.stack import MANAGE
from tests.support.trees import CHILDREN_PER_DIRECTORY, DATA_BYTES, create_znodes, generate_tree
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds
from zkbridge.lab.java import find

ZNODE_COUNT = int(os.environ.get("ZNODES", "1000000"))
TRANSACTION_COUNT = ZNODE_COUNT

REQUESTS_PER_BATCH = 500
SESSION_TIMEOUT_MS = 120_000
SETTINGS = {
    "snapCount": str(100 * TRANSACTION_COUNT),
    "autopurge.purgeInterval": "0",
    "preAllocSize": "65536",
    "maxSessionTimeout": str(SESSION_TIMEOUT_MS),
}

# On Linux, a process inherits the peak memory usage of the process that started it, and this one may have used over a
# gigabyte in earlier benchmarks. So this small script starts each command, and prints its CPU seconds and peak kB.
MEASURING_SCRIPT = """
import resource, subprocess, sys
subprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True)
usage = resource.getrusage(resource.RUSAGE_CHILDREN)
print(usage.ru_utime + usage.ru_stime, usage.ru_maxrss)
"""


class Usage(NamedTuple):
    seconds: float
    cpu_seconds: float
    peak_mb: float


@contextlib.contextmanager
def generated_data_directory() -> Iterator[Path]:
    """Yield a dataDir with a snapshot of `ZNODE_COUNT` znodes under /forest and a log of `TRANSACTION_COUNT` writes."""
    with tempfile.TemporaryDirectory(prefix="zooscope-bench-") as temporary:
        data_dir = Path(os.environ.get("DATA_DIRECTORY") or f"{temporary}/data")
        if not (data_dir / "version-2").exists():
            data_dir.mkdir(exist_ok=True)
            shutil.move(_generate(Path(temporary, "ensemble")) / "version-2", data_dir)
        yield data_dir


def _generate(directory: Path) -> Path:
    with RunningEnsemble(directory, 1, heap_mb=2_000, **SETTINGS) as ensemble:
        with ensemble.client(SESSION_TIMEOUT_MS / 1000) as client:
            create_znodes(client, generate_tree(ZNODE_COUNT))
        ensemble.kill("1")
        ensemble.launch("1")  # A new leader takes a snapshot.
        ensemble.wait_until_serving(300)
        member = ensemble.plan.members[0]
        _send_requests(member.host, member.port, _generate_requests())
    data_dir = ensemble.home("1") / "data"
    *old_snapshots, snapshot = list_files(data_dir, "snapshot")
    for file in (*old_snapshots, *(log for log in list_files(data_dir, "log") if get_zxid(log) <= get_zxid(snapshot))):
        file.unlink()
    return data_dir


def _generate_requests() -> Iterator[bytes]:
    """Yield write requests that are spread across the tree: 50% setData, 25% create and 25% delete."""
    any_version = struct.pack("!i", -1)
    for number in range(TRANSACTION_COUNT // 4):
        child, directory = divmod(number, ZNODE_COUNT // CHILDREN_PER_DIRECTORY)
        new, changed, other, deleted = (
            encode_buffer(f"/forest/d{directory:04}/{name}".encode())
            for name in (f"new{child}", *(f"n{3 * child + index:05}" for index in range(3)))
        )
        data = encode_buffer(str(number).encode().ljust(DATA_BYTES, b"y"))
        for kind, body in (
            (CREATE, new + data + encode_acl() + bytes(4)),
            (SET_DATA, changed + data + any_version),
            (SET_DATA, other + data + any_version),
            (DELETE, deleted + any_version),
        ):
            yield encode_buffer(struct.pack("!ii", number + 1, kind) + body)


def _send_requests(host: str, port: int, requests: Iterator[bytes]) -> None:
    """Send requests over a plain socket, because kazoo would take minutes."""
    with socket.create_connection((host, port), SESSION_TIMEOUT_MS / 1000) as connection:
        replies = connection.makefile("rb")
        connection.sendall(encode_buffer(struct.pack("!iqiq", 0, 0, SESSION_TIMEOUT_MS, 0) + encode_buffer(bytes(16))))
        replies.read(int.from_bytes(replies.read(4)))
        while batch := list(islice(requests, REQUESTS_PER_BATCH)):
            connection.sendall(b"".join(batch))
            for _ in batch:
                _, _, error = struct.unpack_from("!iqi", replies.read(int.from_bytes(replies.read(4))))
                assert not error, f"a request failed with error {error}"


def measure(command: Sequence[str | Path]) -> Usage:
    start = time.monotonic()
    with subprocess.Popen(
        [sys.executable, "-c", MEASURING_SCRIPT, *command], stdout=subprocess.PIPE, process_group=0
    ) as process:
        try:
            output, _ = process.communicate()
        except KeyboardInterrupt:
            os.killpg(process.pid, signal.SIGKILL)
            raise
    assert process.returncode == 0, f"{command} failed"
    cpu_seconds, peak_kb = map(float, output.split())
    return Usage(time.monotonic() - start, cpu_seconds, peak_kb / 1000)


def run_rounds() -> Rounds:
    java = find()
    tool = (java.java, "-cp", java.classpath)
    with generated_data_directory() as data_dir, tempfile.TemporaryDirectory(prefix="zooscope-bench-") as temporary:
        (snapshot,) = list_files(data_dir, "snapshot")
        (log,) = list_files(data_dir, "log")
        output = Path(temporary, "recovered")
        while True:
            formatter = measure([*tool, "org.apache.zookeeper.server.SnapshotFormatter", snapshot])
            toolkit = measure([*tool, "org.apache.zookeeper.server.persistence.TxnLogToolkit", log])
            check = measure([*MANAGE, "datadir", "check", data_dir])
            recover = measure([*MANAGE, "datadir", "recover", data_dir, "--output", output])
            shutil.rmtree(output)
            baseline_name = "SnapshotFormatter + TxnLogToolkit"
            name = f"datadir check of {ZNODE_COUNT:,} znodes and transactions"
            yield [
                Metric(name, check.seconds, "s", formatter.seconds + toolkit.seconds, baseline_name, max_ratio=1),
                Metric(
                    "  CPU time", check.cpu_seconds, "s", formatter.cpu_seconds + toolkit.cpu_seconds, baseline_name
                ),
                Metric("  peak memory", check.peak_mb, "MB", limit=1_000),
                Metric("datadir recover", recover.seconds, "s"),
                Metric("  peak memory of recover", recover.peak_mb, "MB"),
            ]
