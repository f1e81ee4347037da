"""Follow the guide "Debug a client" with a faulty kazoo service, and try the commands that scripts wait with."""

import json
import shlex
import subprocess
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import psutil
import pytest
from kazoo.client import KazooClient
from kazoo.security import make_acl

from tests.support.cli import ZOOSCOPE, Client, manage
from tests.support.ensemble import RunningEnsemble, connected
from tests.support.polling import wait_for
from tests.support.timeouts import TIMEOUT_SECONDS
from tests.support.zooscope import Zooscope

pytestmark = pytest.mark.ensemble

LOCK = "/orders/lock"
CONFIG = "/orders/config"
LEAKED_SESSION_COUNT = 4


class OrderService:
    """A service with three common bugs."""

    def __init__(self, hosts: str, cleanup: ExitStack) -> None:
        self._hosts = hosts
        self._cleanup = cleanup
        self.client = self._connect()
        self.session = hex(self.client.client_id[0])
        self.has_reloaded = threading.Event()
        self.client.get(CONFIG, watch=self._reload)

    def _connect(self) -> KazooClient:
        return self._cleanup.enter_context(connected(self._hosts))

    def _reload(self, event: object) -> None:
        self.client.get(CONFIG)  # The watch is not set again.
        self.has_reloaded.set()

    def ship(self, order: str) -> None:
        lock = self.client.Lock(LOCK, "orders-1")
        lock.acquire()
        if not order:
            return  # The lock is not released.
        lock.release()

    def check_health(self) -> str:
        client = self._connect()  # The session is not closed.
        client.exists("/")
        return hex(client.client_id[0])


@pytest.fixture(scope="module")
def zk(shared_ensemble: RunningEnsemble) -> Iterator[KazooClient]:
    shared_ensemble.clear()
    with shared_ensemble.client() as client:
        yield client
    shared_ensemble.clear()


@pytest.fixture(scope="module")
def zooscope(
    shared_ensemble: RunningEnsemble, zk: KazooClient, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Zooscope]:
    options = "--zookeeper", shared_ensemble.hosts, "--allow-changes", "--trace"
    with Zooscope(tmp_path_factory.mktemp("home"), *options, ZOOSCOPE_REDACTED="/keys") as zooscope:
        zooscope.cli.text(f"wait / --timeout {TIMEOUT_SECONDS:.0f}")
        yield zooscope


@contextmanager
def start(cli: Client, line: str) -> Iterator[subprocess.Popen[bytes]]:
    command = [*ZOOSCOPE, *shlex.split(line)]
    with subprocess.Popen(command, env=cli.environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def test_each_bug_of_a_service_is_found_from_a_terminal(zooscope: Zooscope, zk: KazooClient) -> None:
    cli = zooscope.cli
    zk.create(CONFIG, b"1", makepath=True)
    with ExitStack() as cleanup:
        service = OrderService(zooscope.admin.get("/api/tracing")["address"], cleanup)
        service.ship("")
        assert [session["id"] for session in zooscope.admin.get("/api/sessions", path=LOCK)["sessions"]] == [
            service.session
        ]
        zk.set(CONFIG, b"2")
        assert service.has_reloaded.wait(TIMEOUT_SECONDS)
        leaked_sessions = {service.check_health() for _ in range(LEAKED_SESSION_COUNT)}
        cli.text(f"wait {LOCK} --leader --timeout 0")

        wait_for("the holder is listed", lambda: f"holds {LOCK}" in cli.text(f"sessions --path {LOCK}"))
        assert cli.paths(f"sessions --path {LOCK}") == [service.session]
        assert [znode["owner"] for znode in cli.json("find /orders --ephemeral")] == [service.session]

        # These servers do not list their watches, so the result has only those of the traced clients.
        assert b"4lw.commands.whitelist" in cli.run(f"watches {CONFIG}").stderr
        (watch,) = cli.json(f"watches {CONFIG}", 2)
        assert watch["session"] == service.session
        assert watch["fired_at"] is not None
        assert CONFIG in cli.text(f"sessions show {service.client.client_id[0]}")

        wait_for("the leaks are listed", lambda: leaked_sessions <= set(cli.paths("sessions --host 127.0.0.1")))
        assert cli.json("sessions --host 192.0.2.1") == []
        first, second = zooscope.admin.get("/api/sessions", limit="2")["sessions"]
        assert zooscope.admin.get("/api/sessions", after=first["id"])["sessions"][0]["id"] == second["id"]

        assert LOCK in cli.text(f"sessions expire {service.session} --dry-run")
        cli.text(f"sessions expire {service.session}", 2)
        assert zk.get_children(LOCK)
        assert cli.json(f"sessions expire {service.session} --yes -m stuck")["ephemeral_count"] == 1
        cli.text(f"wait {LOCK} --leader --timeout 0", 1)
        wait_for("the session has ended", lambda: service.session in cli.paths("sessions --ended --host 127.0.0.1"))


def test_wait_tells_a_false_condition_from_an_unknown_one(zooscope: Zooscope, zk: KazooClient) -> None:
    zk.create("/state/child", makepath=True)
    zk.set("/state", b"done")
    zk.create("/keys", b"done")
    zk.create("/closed", b"done", acl=[make_acl("world", "anyone", admin=True)])
    statuses = {
        "/state": 0,
        "/none": 1,
        "/none --deleted": 0,
        "/state --value done": 0,
        "/state --value gone": 1,
        "/state --min-children 2": 1,
        "/state --leader": 2,
        "/keys --value done": 2,
        "/closed --value other": 2,
    }
    assert {line: zooscope.cli.run(f"wait {line} --timeout 0").returncode for line in statuses} == statuses
    zk.delete("/closed")

    manage(zooscope.home, "users", "add", "guest", stdin="correct horse battery\n")
    token = manage(zooscope.home, "users", "token", "guest").strip()
    guest = Client(zooscope.home, ZOOSCOPE_URL=zooscope.base_url, ZOOSCOPE_TOKEN=token)
    guest.text("wait /state --min-children 1 --timeout 0")
    for line in ("wait /state --value done", "wait /state --value other", "get -r /state"):
        assert guest.text(line, 2) == ""


def test_subtree_is_printed_and_measured(zooscope: Zooscope, zk: KazooClient) -> None:
    zk.create("/sizes/large/a", b"x" * 10_000, makepath=True)
    zk.create("/sizes/small/b", b"one\ntwo\x1b", makepath=True)
    cli = zooscope.cli
    assert cli.text("get -r /sizes/small") == "/sizes/small\t\n/sizes/small/b\tone\n/sizes/small/b\ttwo\\x1b\n"
    assert [value["size"] for value in cli.json("get -r /sizes/large")] == [0, 10_000]
    subtrees = cli.json("du /sizes")
    assert [subtree["path"] for subtree in subtrees[:3]] == ["/sizes", "/sizes/large", "/sizes/large/a"]
    assert subtrees[0]["znodes"] == 5
    assert cli.text("du /sizes/none", 2) == ""


def test_follower_ends_without_further_output_once_its_reader_has_gone(zooscope: Zooscope, zk: KazooClient) -> None:
    zooscope.cli.wait_until_recording()
    zk.create("/followed")
    with start(zooscope.cli, "history /followed --follow --format json") as process:
        assert process.stdout is not None
        assert any(json.loads(line)["kind"] == "created" for line in process.stdout)
        process.stdout.close()
        assert process.wait(TIMEOUT_SECONDS) == 141


@pytest.mark.thorough
def test_wait_lasts_through_a_restart_on_demand(
    shared_ensemble: RunningEnsemble, zk: KazooClient, tmp_path: Path
) -> None:
    with Zooscope(tmp_path, "--zookeeper", shared_ensemble.hosts, "--on-demand") as zooscope:
        cli = zooscope.cli
        cli.text(f"wait / --timeout {TIMEOUT_SECONDS:.0f}")
        assert cli.text("du", 2) == cli.text("wait / --leader", 2) == cli.text("sessions --path /", 2) == ""
        assert cli.paths("du /zookeeper --scan")[0] == "/zookeeper"
        with start(cli, "wait /restarted") as process:
            wait_for("the command is connected", lambda: psutil.Process(process.pid).net_connections())
            cli.text("wait /restarted --timeout 1", 1)
            zooscope.stop()
            zk.create("/restarted")
            zooscope.start()
            assert process.wait(TIMEOUT_SECONDS) == 0
