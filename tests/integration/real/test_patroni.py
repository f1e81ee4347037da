"""Patroni with PostgreSQL: three members, of which the primary is killed."""

from __future__ import annotations

import asyncio
import json
import subprocess
from collections.abc import Iterator

import pytest
import yaml

from tests.integration.real.comparison import Told, agree, says, tells
from tests.integration.real.programs import Programs, program
from tests.support import postgres
from tests.support.ensemble import RunningEnsemble
from tests.support.stack import LiveClient, Stack
from zkbridge.launcher.readiness import free_ports

PATH = "/service/orders-db"


class Patroni:
    """Members on ``hosts``, each with a PostgreSQL of its own."""

    def __init__(self, programs: Programs, hosts: str) -> None:
        self.programs, self._hosts = programs, hosts
        self._daemon, self._control = (program(name, "patroni python3-kazoo") for name in ("patroni", "patronictl"))
        self._binaries = postgres.find_bin_dir()
        if self._binaries is None:
            pytest.fail(postgres.NOT_INSTALLED_MESSAGE, pytrace=False)

    def start(self, name: str) -> None:
        home = self.programs.home(name)
        rest, port = (f"127.0.0.1:{port}" for port in free_ports(2))
        settings = {
            "scope": "orders-db",
            "name": name,
            "restapi": {"listen": rest, "connect_address": rest},
            "zookeeper": {"hosts": self._hosts.split(",")},
            "bootstrap": {
                "dcs": {"ttl": 20, "loop_wait": 1, "retry_timeout": 3},
                "initdb": ["no-sync", {"encoding": "UTF8"}, {"locale": "C"}],
            },
            "postgresql": {
                "listen": port,
                "connect_address": port,
                "bin_dir": str(self._binaries),
                "data_dir": str(home / "data"),
                "pgpass": str(home / "pgpass"),
                "remove_data_directory_on_diverged_timelines": True,
                "authentication": {who: {"username": who} for who in ("superuser", "replication")},
                "pg_hba": [f"host {database} all 127.0.0.1/32 trust" for database in ("all", "replication")],
                "parameters": {"unix_socket_directories": "", "shared_buffers": "8MB", "fsync": "off"},
            },
        }
        (home / "patroni.yml").write_text(yaml.safe_dump(settings))
        self.programs.start(name, self._daemon, "patroni.yml")

    def control(self, command: str, *options: str) -> str:
        """What ``patronictl`` answers."""
        configuration = next(self.programs.folder.glob("*/patroni.yml"))
        words = [self._control, "-c", str(configuration), command, *options]
        return subprocess.run(words, capture_output=True, text=True, timeout=60, check=True).stdout

    def said(self, members: int) -> Told | None:
        """What ``patronictl list`` says, once it lists so many, all of them running, and one leads."""
        rows = json.loads(self.control("list", "--format", "json"))
        leader = next((row["Member"] for row in rows if row["Role"] == "Leader"), None)
        if leader is None or len(rows) != members or any(row["State"] not in ("running", "streaming") for row in rows):
            return None
        return Told("Patroni", rows[0]["Cluster"], leader, frozenset(row["Member"] for row in rows))


@pytest.fixture
def patroni(ensemble: RunningEnsemble) -> Iterator[Patroni]:
    with Programs(postgres.get_server_user()) as programs:
        yield Patroni(programs, ensemble.hosts)


async def test_patroni(stack: Stack, patroni: Patroni) -> None:
    for name in ("pg1", "pg2", "pg3"):
        patroni.start(name)
    async with LiveClient(stack, "groups", "summary") as page:
        before = await agree(page, PATH, lambda: patroni.said(members=3))
        await says(page, PATH, rf"{before.leader} is the primary\.")
        await asyncio.to_thread(patroni.programs.kill, before.leader)
        after = await agree(page, PATH, lambda: patroni.said(members=2))
        await says(page, PATH, rf"{after.leader} is the primary\. {before.leader} is missing\.")
        await tells(page, f"{before.leader}.*{after.leader}.* became the primary of orders-db.*")
        patroni.start(before.leader)
        await agree(page, PATH, lambda: patroni.said(members=3))
        await says(page, PATH, rf"{after.leader} is the primary\.")
        await tells(page, rf"(.*\W)?{before.leader} joined orders-db.*")
        await asyncio.to_thread(patroni.control, "pause")
        await says(page, PATH, rf"{after.leader} is the primary\. Patroni is paused: it will not fail over\.")
