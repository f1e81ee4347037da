"""ClickHouse: two servers with replicas of two tables, of which one is killed."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from urllib.request import urlopen

import pytest

from tests.integration.real.comparison import Told, agree, says, tells
from tests.integration.real.programs import Programs, program
from tests.support.ensemble import RunningEnsemble, wait_for
from tests.support.stack import LiveClient, Stack
from zkbridge.launcher.readiness import free_ports

PATH = "/clickhouse"
TABLES = ("hits", "visits")

CONFIGURATION = """<yandex>
    <logger><level>warning</level><console>1</console></logger>
    <listen_host>127.0.0.1</listen_host>
    <http_port>{http}</http_port>
    <tcp_port>{tcp}</tcp_port>
    <interserver_http_host>127.0.0.1</interserver_http_host>
    <interserver_http_port>{interserver}</interserver_http_port>
    <path>{home}/data/</path>
    <tmp_path>{home}/tmp/</tmp_path>
    <users_config>users.xml</users_config>
    <default_profile>default</default_profile>
    <default_database>default</default_database>
    <mark_cache_size>10000000</mark_cache_size>
    <zookeeper>{nodes}<session_timeout_ms>6000</session_timeout_ms></zookeeper>
    <macros><shard>01</shard><replica>{name}</replica></macros>
</yandex>"""

USERS = """<yandex>
    <profiles><default/></profiles>
    <quotas><default/></quotas>
    <users>
        <default>
            <password/><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota>
        </default>
    </users>
</yandex>"""


class ClickHouse:
    def __init__(self, programs: Programs, hosts: str) -> None:
        self.programs, self._server = programs, program("clickhouse-server", "clickhouse-server")
        pairs = [one.split(":") for one in hosts.split(",")]
        self._nodes = "".join(f"<node><host>{host}</host><port>{port}</port></node>" for host, port in pairs)
        self._ports: dict[str, int] = {}

    def start(self, name: str) -> None:
        """A server with a replica of each table."""
        home = self.programs.home(name)
        http, tcp, interserver = free_ports(3)
        (home / "config.xml").write_text(
            CONFIGURATION.format(http=http, tcp=tcp, interserver=interserver, home=home, nodes=self._nodes, name=name)
        )
        (home / "users.xml").write_text(USERS)
        self._ports[name] = http
        self.programs.start(name, self._server, "--config-file=config.xml")
        wait_for(f"{name} answers", lambda: self._answers(name))
        for table in TABLES:
            where = f"'/clickhouse/tables/{{shard}}/{table}', '{{replica}}'"
            self._ask(name, f"CREATE TABLE {table} (d Date, n Int8) ENGINE = ReplicatedMergeTree({where}, d, n, 8192)")

    def kill(self, name: str) -> None:
        del self._ports[name]
        self.programs.kill(name)

    def said(self, active: int) -> Told | None:
        """What ``system.replicas`` says, once each table has so many active replicas."""
        names, counts = set(), set()
        for server in self._ports:
            for row in self._ask(server, "SELECT replica_name, active_replicas FROM system.replicas").splitlines():
                name, count = row.split("\t")
                names.add(name)
                counts.add(int(count))
        return Told("ClickHouse", "clickhouse", "", frozenset(names)) if counts == {active} else None

    def _answers(self, name: str) -> bool:
        try:
            return self._ask(name, "SELECT 1") == "1\n"
        except OSError:
            return False

    def _ask(self, name: str, query: str) -> str:
        with urlopen(f"http://127.0.0.1:{self._ports[name]}/", query.encode(), 30) as answer:
            return str(answer.read().decode())


@pytest.fixture
def clickhouse(ensemble: RunningEnsemble) -> Iterator[ClickHouse]:
    with Programs() as programs:
        yield ClickHouse(programs, ensemble.hosts)


async def test_clickhouse(stack: Stack, clickhouse: ClickHouse) -> None:
    for name in ("ch-1", "ch-2"):
        await asyncio.to_thread(clickhouse.start, name)
    async with LiveClient(stack, "groups", "summary") as page:
        await agree(page, PATH, lambda: clickhouse.said(active=2))
        await says(page, PATH, r"2 tables, all 4 replicas active\.")
        await asyncio.to_thread(clickhouse.kill, "ch-1")
        await agree(page, PATH, lambda: clickhouse.said(active=1))
        await says(page, PATH, r"2 tables\. 2 replicas of ch-1 are not active\.")
        await tells(page, r"ch-1's session (ended|expired).*")
