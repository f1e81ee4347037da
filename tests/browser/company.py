"""The demo with all that a company may have around it, on one machine: nginx with TLS and a path, three web processes,
two bridges, PostgreSQL and an identity provider."""

from __future__ import annotations

import asyncio
import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from itertools import cycle
from pathlib import Path

from tests import postgres
from tests.browser.demo import Demo
from tests.browser.nginx import HOST, Nginx
from tests.integration.web.test_bridges import TwoBridges
from tests.integration.web.test_sign_on import SECRET, Provider
from tests.support.ensemble import wait_for
from tests.support.stack import MANAGE
from zkbridge.lab import credentials
from zkbridge.launcher.readiness import free_ports, is_free

PAUSE = 1.0
"""Seconds for which all processes run before one is killed again."""

BRIDGES, WEB = ("first", "second"), ("web-1", "web-2", "web-3")


class Company(Demo):
    """``base`` is the address that people use. The demo's own bridge and web process are not used."""

    def __init__(self, home: Path, nodes: int) -> None:
        super().__init__(home, nodes)
        self._rest = ExitStack()
        self._next = cycle((*WEB, *BRIDGES))

    def start(self) -> None:
        super().start()
        database = self._rest.enter_context(postgres.running())
        self.provider = self._rest.enter_context(provider())
        self._processes = _Processes(self, self.provider, database)
        self._rest.callback(self._processes.stop)
        self._rest.callback(self._processes.nginx.stop)
        self.base = self._processes.environment["ZOOSCOPE_URL"]
        self.begin("first")
        links: dict[str, str] = {}
        for line in self.manage("links", "--migrate", "--permit", "ensemble.reconfig", "--on", "tested").splitlines():
            links |= json.loads(line)
        self.operator, self.viewer = links["operator"], links["viewer"]
        for name in ("second", *WEB):
            self.begin(name)

    def stop(self) -> None:
        try:
            self._rest.close()
        finally:
            super().stop()

    def manage(self, *arguments: str, typed: str = "") -> str:
        return self._processes.manage(*arguments, typed=typed)

    def begin(self, name: str) -> None:
        """Start a process, and wait until it listens."""
        self._processes.begin(name)
        wait_for(f"{name} listens", lambda: self._processes.listens(name))

    def kill(self, name: str) -> None:
        process = self._processes.process(name)
        process.kill()
        process.wait()

    def disturb(self) -> str:
        """Kill a process, each time another one, and return its name. It is started again at once, as by a service
        manager."""
        wait_for("all processes listen", lambda: all(map(self._processes.listens, (*WEB, *BRIDGES))))
        name = next(self._next)
        self.kill(name)
        self._processes.begin(name)
        return name

    @contextmanager
    def disturbed(self) -> Iterator[list[str]]:
        """Meanwhile, `disturb` again and again. Gives the names of the processes that were killed so far."""
        killed: list[str] = []
        over = threading.Event()

        def disturb() -> None:
            while not over.wait(PAUSE):
                killed.append(self.disturb())

        with ThreadPoolExecutor(1) as thread:
            disturbing = thread.submit(disturb)
            try:
                yield killed
            finally:
                over.set()
            disturbing.result()


class _Processes(TwoBridges):
    def __init__(self, demo: Demo, provider: Provider, database: dict[str, str]) -> None:
        folder, run = demo.home / "company", demo.run
        folder.mkdir()
        super().__init__(demo.lab.hosts, folder, settings=f'digest_file = "{run / credentials.FILE_NAME}"')
        self.options = ("--lab", str(run))
        self.ports = dict(zip(WEB, free_ports(len(WEB)), strict=True))
        self.nginx = Nginx(folder, *self.ports.values())
        (folder / "secret").write_text(SECRET)
        self.environment |= database | {
            "ZOOSCOPE_URL": f"https://{HOST}:{self.nginx.passing}/zooscope",
            "ZOOSCOPE_TRUSTED_PROXIES": "127.0.0.1",
            "ZOOSCOPE_GROUP_ROLES": "zk-admins=admin, staff=viewer",
            "ZOOSCOPE_OIDC_ISSUER": provider.address,
            "ZOOSCOPE_OIDC_CLIENT_SECRET_FILE": str(folder / "secret"),
        }
        self.environment.pop("ZOOSCOPE_ORIGINS")

    def begin(self, name: str) -> None:
        if name in BRIDGES:
            super().begin(name)
        else:
            self._launch(name, *MANAGE, "web", "--port", str(self.ports[name]))

    def listens(self, name: str) -> bool:
        return super().listens(name) if name in BRIDGES else not is_free("127.0.0.1", self.ports[name])


@contextmanager
def provider() -> Iterator[Provider]:
    """In a thread, because Playwright has this one."""
    loop, found = asyncio.new_event_loop(), Provider()
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    runner = asyncio.run_coroutine_threadsafe(found.start(), loop).result()
    try:
        yield found
    finally:
        asyncio.run_coroutine_threadsafe(runner.cleanup(), loop).result()
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
