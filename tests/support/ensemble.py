"""A real ensemble for tests. Its processes always end with the test."""

from __future__ import annotations

import contextlib
import os
import re
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Self

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from kazoo.security import make_acl, make_digest_acl

from zkbridge.lab.credentials import generate_superuser, set_acl
from zkbridge.lab.java import find
from zkbridge.lab.servers import DEFAULT_HEAP_MB, HOST, EnsemblePlan, plan_ensemble
from zkbridge.protocol.ensemble import PeerType

BOB = "bob:secret"
"""The user for whom tests lock znodes."""

LOCKED = [make_digest_acl(*BOB.split(":"), all=True)]

SCALE = float(os.environ.get("ZOOSCOPE_TIMEOUT_SCALE", "1"))


def wait_for(what: str, question: Callable[[], object], timeout: float = 30.0) -> None:
    """Check every 20 ms until the answer is true. After ``timeout`` scaled seconds, fail with the text ``what``."""
    deadline = time.monotonic() + timeout * SCALE
    while not question():
        assert time.monotonic() < deadline, f"{what}: not so within {timeout * SCALE:g} s"
        time.sleep(0.02)


@contextlib.contextmanager
def connected(hosts: str, timeout: float = 10.0) -> Iterator[KazooClient]:
    """A connected kazoo client, which is closed at the end."""
    client = KazooClient(hosts, timeout=timeout)
    client.start(20 * SCALE)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def children(client: KazooClient, paths: list[str]) -> Iterator[tuple[str, list[str]]]:
    """The names of the children of each of these paths that exist. All are requested at once."""
    for path, asked in [(path, client.get_children_async(path)) for path in paths]:
        with contextlib.suppress(NoNodeError):
            yield path, asked.get(20 * SCALE)


class Running:
    """``with`` calls ``start``, and ``stop`` in the end, also if not all of it could be started."""

    def start(self) -> None:
        raise NotImplementedError

    def stop(self) -> None:
        raise NotImplementedError

    def __enter__(self) -> Self:
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()


class RunningEnsemble(Running):
    """``size`` servers under ``folder``. Their ids are '1', '2', …, as in the protocol. ``heap``: megabytes for each
    server.

    ``settings`` are added to each zoo.cfg, and override the lab's values. `permit` lets everybody reconfigure the
    ensemble.
    """

    def __init__(self, folder: Path, size: int, heap: int = DEFAULT_HEAP_MB, **settings: str) -> None:
        self.super_user = generate_superuser()
        self.plan: EnsemblePlan = plan_ensemble(folder, size, heap_mb=heap, super_digest=self.super_user.digest)
        self._settings = settings
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    @property
    def hosts(self) -> str:
        return self.plan.hosts

    def home(self, server: str) -> Path:
        """The folder of one server's files."""
        return self.plan.server_dir(int(server))

    def start(self) -> None:
        """Start every server and wait until each of them serves."""
        self.plan.write()
        for member in self.plan.members:
            with (self.home(member.id) / "zoo.cfg").open("a") as config:
                config.writelines(f"{name}={value}\n" for name, value in self._settings.items())
            self.launch(member.id)
        self.wait_until_serving()

    def permit(self) -> None:
        acl = [make_acl("world", "anyone", read=True, write=True)]
        set_acl(self.hosts, self.super_user, "/zookeeper/config", acl)

    def grow(self, role: PeerType = "participant") -> str:
        """Start one more server, which follows but is not a member yet. Returns its line of the configuration."""
        with self.client() as client:
            config = client.get("/zookeeper/config")[0].decode()
        specs = {int(n): text for n, text in re.findall(r"^server\.(\d+)=(.*)$", config, re.MULTILINE)}
        self.plan = self.plan.with_extra_server()
        number = len(self.plan.ports)
        spec = self.plan.spec(number, role)
        self.plan.write_server(number, specs | {number: spec})
        self.launch(str(number))
        wait_for("the new one follows", lambda: self.mode(str(number)) in ("follower", "observer"))
        return f"server.{number}={spec}"

    def launch(self, server: str) -> None:
        """Start one server. This does not wait until it serves."""
        with (self.home(server) / "log").open("ab") as log:
            self.processes[server] = subprocess.Popen(
                self.plan.command(int(server), find()),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def wait_until_serving(self, timeout: float = 40.0) -> None:
        def serving() -> bool:
            modes = {server: self.mode(server) for server in self.processes}
            for server in modes:
                if sum(map(bool, modes.values())) > len(modes) // 2 and self._is_stuck(server):
                    self._rejoin(server)
            return all(modes.values())

        wait_for("all servers serve", serving, timeout)

    def _is_stuck(self, server: str) -> bool:
        """Whether a server cannot start any more. This can happen if it was killed while it stored data from a leader
        (ZOOKEEPER-2354)."""
        if self.processes[server].poll() is None:
            return False
        with (self.home(server) / "log").open("rb") as log:
            log.seek(max(0, log.seek(0, 2) - 4_096))
            return b"is older than the last zxid" in log.read()

    def _rejoin(self, server: str) -> None:
        """Delete the data of a server that cannot start, as an operator would do while most of the others serve. Its
        logs are kept."""
        data = self.home(server) / "data"
        (data / "version-2").rename(data / f"version-2-before-{time.monotonic_ns()}")
        self.launch(server)

    def mode(self, server: str) -> str:
        """'leader', 'follower' or 'standalone'; '' if it does not serve."""
        port = self.plan.ports[int(server) - 1].client
        with contextlib.suppress(OSError), socket.create_connection((HOST, port), 1) as connection:
            connection.sendall(b"srvr")
            answer = b"".join(iter(lambda: connection.recv(4096), b"")).decode("ascii", "replace")
            for line in answer.splitlines():
                if line.startswith("Mode: "):
                    return line[6:]
        return ""

    def ask(self, word: str) -> str:
        """The answers of all servers to a four-letter word."""
        answers = b""
        for ports in self.plan.ports:
            with socket.create_connection((HOST, ports.client), 5) as connection:
                connection.sendall(word.encode())
                answers += b"".join(iter(lambda connection=connection: connection.recv(65_536), b""))  # type: ignore[misc]
        return answers.decode()

    def leader(self) -> str:
        """The id of the server that leads, or ''."""
        return next((server for server in self.processes if self.mode(server) in ("leader", "standalone")), "")

    def signal(self, server: str, number: signal.Signals) -> None:
        self.processes[server].send_signal(number)

    def kill(self, server: str) -> None:
        """Kill a server with SIGKILL, and wait until it has ended."""
        self.signal(server, signal.SIGKILL)
        self.processes[server].wait()

    def client(self, timeout: float = 4.0) -> AbstractContextManager[KazooClient]:
        return connected(self.hosts, timeout)

    def clear(self) -> None:
        """Delete all znodes except ZooKeeper's own. Many are deleted at a time, because some tests leave thousands."""
        with self.client() as client:
            client.add_auth("digest", BOB)
            levels = [[f"/{name}" for name in client.get_children("/") if name != "zookeeper"]]
            while levels[-1]:
                levels.append([f"{path}/{name}" for path, names in children(client, levels[-1]) for name in names])
            for level in reversed(levels):
                for one in [client.delete_async(path) for path in level]:
                    with contextlib.suppress(NoNodeError):  # an ephemeral znode whose session has ended meanwhile
                        one.get(20 * SCALE)

    def stop(self) -> None:
        """End every server. The folder stays."""
        for process in self.processes.values():
            process.kill()
        for process in self.processes.values():
            process.wait()
