"""Spark's own cluster manager: two masters and two workers; the leading master is killed."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterator
from typing import Any
from urllib.request import urlopen

import pytest

from tests.integration.real.comparison import Told, agree, says, tells
from tests.integration.real.programs import Programs, package
from tests.support.ensemble import RunningEnsemble
from tests.support.stack import LiveClient, Stack
from zkbridge.launcher.readiness import free_ports

PATH = "/spark"


class Spark:
    def __init__(self, programs: Programs, ensemble: RunningEnsemble) -> None:
        self.programs, self._ensemble, self._home = programs, ensemble, package("pyspark")
        settings = {"recoveryMode": "ZOOKEEPER", "zookeeper.url": ensemble.hosts, "zookeeper.dir": PATH}
        self._environment = {
            "SPARK_HOME": str(self._home),
            "SPARK_DAEMON_JAVA_OPTS": " ".join(f"-Dspark.deploy.{name}={value}" for name, value in settings.items()),
            "SPARK_DAEMON_MEMORY": "192m",
        }
        self._masters: dict[str, str] = {}
        self._pages: dict[str, int] = {}

    def start_master(self, name: str) -> None:
        self._masters[name] = self._start(name, "master.Master")

    def start_worker(self, name: str) -> None:
        self._start(
            name, "worker.Worker", "--cores", "1", "--memory", "512m", f"spark://{','.join(self._masters.values())}"
        )

    def _start(self, name: str, program: str, *arguments: str) -> str:
        """Its address."""
        port, self._pages[name] = free_ports(2)
        where = ("--host", "127.0.0.1", "--port", str(port), "--webui-port", str(self._pages[name]))
        command = (str(self._home / "bin/spark-class"), f"org.apache.spark.deploy.{program}")
        self.programs.start(name, *command, *where, *arguments, **self._environment)
        return f"127.0.0.1:{port}"

    def said(self, masters: int) -> Told | None:
        """What the masters' pages say, once so many answer and one leads two workers."""
        pages = {name: page for name in self._masters if (page := self._page(name))}
        leaders = [name for name, page in pages.items() if page["status"] == "ALIVE" and page["aliveworkers"] == 2]
        if len(pages) != masters or len(leaders) != 1:
            return None
        return Told("Spark", "spark", leaders[0], frozenset(pages))

    def called(self, session: str) -> str:
        """Masters do not write into ZooKeeper who they are."""
        return self.programs.holder(session, self._ensemble)

    def _page(self, name: str) -> dict[str, Any]:
        try:
            with urlopen(f"http://127.0.0.1:{self._pages[name]}/json/", timeout=5) as answer:
                return dict(json.load(answer))
        except OSError:
            return {}


@pytest.fixture
def spark(ensemble: RunningEnsemble) -> Iterator[Spark]:
    with Programs() as programs:
        yield Spark(programs, ensemble)


async def test_spark(stack: Stack, spark: Spark) -> None:
    for name in ("master-1", "master-2"):
        spark.start_master(name)
    for name in ("worker-1", "worker-2"):
        spark.start_worker(name)
    async with LiveClient(stack, "groups", "summary") as page:
        before = await agree(page, PATH, lambda: spark.said(masters=2), spark.called)
        await says(page, PATH, r"Session \S+ is the leading master, session \S+ is next in line\. 2 workers\.")
        await asyncio.to_thread(spark.programs.kill, before.leader)
        await agree(page, PATH, lambda: spark.said(masters=1), spark.called)
        await says(page, PATH, r"Session \S+ is the leading master\. 2 workers\.")
        await tells(page, ".* became the leading master of spark.*")
