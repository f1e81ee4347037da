"""How long the bridge is behind a bulk load, and what it says meanwhile, beside a bare MultiRead of the same tree.

A real bridge process, three servers. All moments are on the machine's monotonic clock.
"""

from __future__ import annotations

import asyncio
import subprocess
import sys
import tempfile
import time
from collections.abc import AsyncIterator
from itertools import islice
from pathlib import Path

import msgspec
from kazoo.client import KazooClient

from tests.benchmarks.coldread import ROOT, read, reader
from tests.benchmarks.figures import Figure
from tests.benchmarks.forest import fell, forest, plant
from tests.benchmarks.running import Rounds, main
from tests.benchmarks.servers import servers
from zkbridge.launcher.readiness import follow_status
from zkbridge.protocol.status import Status

BEFORE = 80_000
"""Znodes that are there already."""

LOAD = [(path.replace("/forest", "/load", 1), data) for path, data in forest(170_000)]
"""Znodes that are created at once."""

PORTION = 2_000
"""Creates whose acknowledgement is noted as one."""

PATIENCE = 180.0
"""Seconds until the bridge is given up."""


class Told(msgspec.Struct, frozen=True):
    """What pages were told, from ``at`` on."""

    at: float
    status: Status


class Acknowledged(msgspec.Struct, frozen=True):
    """So many znodes were there at ``at``, as far as clients knew."""

    at: float
    znodes: int


def load(client: KazooClient, before: int) -> list[Acknowledged]:
    acknowledged, rest = [Acknowledged(time.monotonic(), before)], iter(LOAD)
    while portion := list(islice(rest, PORTION)):
        total = acknowledged[-1].znodes + plant(client, portion)
        acknowledged.append(Acknowledged(time.monotonic(), total))
    return acknowledged


async def until_live(znodes: int, news: AsyncIterator[Status]) -> list[Told]:
    """What is told until the bridge says that it is live with so many znodes."""
    told = list[Told]()
    async with asyncio.timeout(PATIENCE):
        async for status in news:
            told.append(Told(time.monotonic(), status))
            if status.state == "live" and status.znodes >= znodes:
                break
    return told


async def follow(socket: Path, client: KazooClient) -> tuple[list[Told], list[Acknowledged]]:
    news = follow_status(str(socket))
    before = (await until_live(BEFORE, news))[-1].status.znodes
    loading = asyncio.create_task(asyncio.to_thread(load, client, before))
    return await until_live(before + len(LOAD), news), await loading


def untrue(told: list[Told], acknowledged: list[Acknowledged]) -> float:
    """The longest that something acknowledged was missing while pages were told 'live', in seconds."""
    worst = 0.0
    for one, following in zip(told, told[1:], strict=False):
        if one.status.state == "live":
            missing = (each.at for each in acknowledged if each.znodes > one.status.znodes)
            worst = max(worst, following.at - next(missing, following.at))
    return worst


def figures(hosts: str, client: KazooClient) -> list[Figure]:
    with tempfile.TemporaryDirectory(prefix="zs") as folder:
        socket = Path(folder) / "socket"
        command = [sys.executable, "manage.py", "bridge", "--zookeeper", hosts, "--socket", str(socket)]
        bridge = subprocess.Popen(command, cwd=ROOT, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            told, acknowledged = asyncio.run(follow(socket, client))
        finally:
            bridge.terminate()
            bridge.wait()
    bare = read(reader("bare", hosts)).seconds
    fell(client, "/load")
    began, last = acknowledged[0].at, acknowledged[-1].at
    behind = max(0.0, told[-1].at - last)
    return [
        Figure(f"{len(LOAD):,} creates at once", last - began, "s"),
        Figure("  from the last to a whole tree", behind, "s", 5.0, bare, "bare MultiRead loop"),
        Figure("  as many times a bare loop", behind / bare, "x", 3.0),
        Figure("  'live' while behind, at the most", untrue(told, acknowledged), "s", 1.0),
    ]


def rounds() -> Rounds:
    with servers(3) as ensemble, ensemble.client(20.0) as client:
        plant(client, forest(BEFORE))
        while True:
            yield figures(ensemble.hosts, client)


if __name__ == "__main__":
    main({"catching up": rounds})
