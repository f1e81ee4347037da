"""Run Zooscope's two processes for a test, and connect to them with a WebSocket client.

The bridge talks to ZooKeeper, and the web process serves browsers. Together they are called a "stack".
"""

from __future__ import annotations

import asyncio
import atexit
import functools
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from http.cookiejar import CookieJar
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.request import HTTPCookieProcessor, build_opener, urlopen

import msgspec
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed

from tests import ROOT
from tests.support.ensemble import ManagedService
from tests.support.polling import wait_for, wait_until
from tests.support.timeouts import TIMEOUT_SECONDS
from zkbridge.common import LAB_MARKER_FILE
from zkbridge.launcher.ports import free_ports
from zkbridge.protocol.patch import apply_patch

MANAGE = [sys.executable, str(ROOT / "manage.py")]


class Stack(ManagedService):
    """A bridge, a web process and a database. Tests can kill and launch each process separately."""

    def __init__(self, hosts: str) -> None:
        self.hosts = hosts
        self.has_lab_routes = False
        # Ignore cleanup errors. After a bridge is killed, its history subprocess may keep writing files for a moment.
        self._temporary_directory = tempfile.TemporaryDirectory(prefix="zs", ignore_cleanup_errors=True)
        self.directory = Path(self._temporary_directory.name)
        (self.port,) = free_ports(1)
        self.origin = f"http://127.0.0.1:{self.port}"
        self.environment = {
            **os.environ,
            "ZOOSCOPE_STATE_DIR": str(self.directory / "web"),
            "ZOOSCOPE_BRIDGE_SOCKET": str(self.directory / "bridge.sock"),
            "ZOOSCOPE_ORIGINS": self.origin,
            "ZOOSCOPE_NAME": "tested",
            "ZOOSCOPE_ALLOW_CHANGES": "true",
        }
        self.server_module = "dashboard.server"
        self.links: dict[str, str] = {}
        self.cookie = ""
        self._processes: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, *, bridge: bool = True) -> None:
        template, links = _state_template()
        shutil.copytree(template, self.directory / "web")
        if self.has_lab_routes:
            (self.directory / "web" / LAB_MARKER_FILE).touch()
        self.links = {role: self.origin + link for role, link in links.items()}
        if "ZOOSCOPE_CONFIG" in self.environment:  # The template's invite link is for another connect string.
            self.links |= json.loads(self.manage("links", "--role=viewer", "--base", self.origin))
        if bridge:
            self.launch_bridge()
        self.launch_web()
        wait_for("the web process responds", self.is_responding)
        jar = CookieJar()
        try:
            build_opener(HTTPCookieProcessor(jar)).open(self.links["viewer"], timeout=TIMEOUT_SECONDS).close()
        except HTTPError as error:  # The page fails if the front end has not been built, but the cookie is still set.
            error.close()
        self.cookie = "; ".join(f"{cookie.name}={cookie.value}" for cookie in jar)
        assert self.cookie, "signing in must set a session cookie"

    def launch_bridge(self, cluster: str = "", *options: str) -> subprocess.Popen[bytes]:
        """Start a bridge. ``cluster`` selects an entry of the ZOOSCOPE_CONFIG file."""
        cluster_options = ["--cluster", cluster] if cluster else ["--zookeeper", self.hosts]
        socket = self.environment["ZOOSCOPE_BRIDGE_SOCKET"]
        return self._launch("bridge", *MANAGE, "bridge", *cluster_options, "--socket", socket, *options)

    def launch_web(self, port: int = 0) -> subprocess.Popen[bytes]:
        """Start the web process at ``origin``, or an additional one on ``port``."""
        name = f"web-{port}" if port else "web"
        return self._launch(name, sys.executable, "-m", self.server_module, "--port", str(port or self.port))

    def process(self, name: str) -> subprocess.Popen[bytes]:
        return self._processes[name]

    def log(self, name: str) -> str:
        return (self.directory / f"{name}.log").read_text(errors="replace")

    def is_responding(self) -> bool:
        assert self.process("web").poll() is None, f"the web process exited: {self.log('web')[-2000:]}"
        try:
            urlopen(f"{self.origin}/healthz", timeout=TIMEOUT_SECONDS).close()
        except HTTPError as error:  # /healthz fails without a bridge, but an error still counts as a response.
            error.close()
        except OSError:
            return False
        return True

    def stop(self) -> None:
        for process in self._processes.values():
            process.send_signal(signal.SIGCONT)
            process.kill()
            process.wait()
        self._temporary_directory.cleanup()

    def _launch(self, name: str, *command: str) -> subprocess.Popen[bytes]:
        # Limit the process to 1,024 open files, which is the default on most systems.
        with_file_limit = ["sh", "-c", 'ulimit -Sn 1024 && exec "$@"', "sh"]
        with (self.directory / f"{name}.log").open("ab") as log:
            process = subprocess.Popen(
                [*with_file_limit, *command],
                cwd=ROOT,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        self._processes[name] = process
        return process

    def manage(self, *arguments: str, stdin: str = "") -> str:
        return _manage(self.environment, *arguments, stdin=stdin)


@functools.cache
def _state_template() -> tuple[Path, dict[str, str]]:
    """Return a freshly migrated state directory and the paths of an operator's and a viewer's link.

    The result is cached, because migrating takes longer than the rest of the startup.
    """
    directory = tempfile.mkdtemp(prefix="zs")
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    state_dir = Path(directory) / "web"
    base = "http://127.0.0.1:8000"
    state_dir.mkdir(mode=0o700)
    environment = {**os.environ, "ZOOSCOPE_STATE_DIR": str(state_dir), "ZOOSCOPE_NAME": "tested"}
    links: dict[str, str] = {}
    for line in _manage(
        environment, "links", "--migrate", "--role=operator", "--role=viewer", "--base", base
    ).splitlines():
        links |= json.loads(line)
    (state_dir / "origin").unlink()
    return state_dir, {role: link.removeprefix(base) for role, link in links.items()}


def _manage(environment: dict[str, str], *arguments: str, stdin: str = "") -> str:
    result = subprocess.run(
        [*MANAGE, *arguments],
        cwd=ROOT,
        env=environment,
        input=stdin,
        capture_output=True,
        text=True,
        timeout=TIMEOUT_SECONDS,
    )
    assert result.returncode == 0, result.stderr
    return result.stdout


class LiveClient:
    """A WebSocket client that subscribes to topics, as the front end does. Use it with ``async with``.

    ``values`` holds the latest value of each topic.
    """

    def __init__(self, stack: Stack, *topics: str) -> None:
        self.stack = stack
        self.topics = topics
        self.frames: list[dict[str, Any]] = []
        self.arrival_times: list[float] = []  # One time.monotonic() value per frame.
        self.values: dict[str, Any] = {}
        self.positions: dict[str, tuple[int, int]] = {}
        self.close_code: int | None = None
        self._socket: ClientConnection | None = None
        self._reader: asyncio.Task[None] | None = None

    async def __aenter__(self) -> LiveClient:
        self._socket = await connect(
            self.stack.origin.replace("http", "ws", 1) + "/live",
            origin=self.stack.origin,  # type: ignore[arg-type]
            additional_headers={"Cookie": self.stack.cookie},
            max_size=None,
            compression=None,
        )
        for topic in self.topics:
            await self.send({"op": "subscribe", "topic": topic})
        self._reader = asyncio.create_task(self._read())
        return self

    async def __aexit__(self, *exception: object) -> None:
        assert self._socket is not None
        assert self._reader is not None
        self._reader.cancel()
        await self._socket.close()

    async def send(self, frame: dict[str, Any]) -> None:
        assert self._socket is not None
        await self._socket.send(json.dumps(frame))

    async def until(self, description: str, condition: Callable[[], object], seconds: float = TIMEOUT_SECONDS) -> None:
        await wait_until(description, condition, seconds, explain=lambda: f"Last frames: {self.frames[-3:]}")

    def frames_of_type(self, kind: str) -> list[dict[str, Any]]:
        return [frame for frame in self.frames if frame["type"] == kind]

    def bridge_state(self) -> str:
        """Return the state of the bridge according to the last heartbeat."""
        heartbeats = self.frames_of_type("heartbeat")
        return str(heartbeats[-1].get("bridge", "up")) if heartbeats else ""

    async def _read(self) -> None:
        assert self._socket is not None
        try:
            async for text in self._socket:
                self.arrival_times.append(time.monotonic())
                frame = msgspec.json.decode(text)
                self.frames.append(frame)
                self._apply(frame)
                if len(self.frames) % 8 == 0 or frame["type"] == "heartbeat":
                    await self.send({"op": "ack", "processed": len(self.frames)})
        except ConnectionClosed:
            pass
        self.close_code = self._socket.close_code

    def _apply(self, frame: dict[str, Any]) -> None:
        topic = frame.get("topic", "")
        if frame["type"] == "snapshot":
            self.values[topic] = frame["data"]
            self.positions[topic] = (frame["epoch"], frame["seq"])
        elif frame["type"] == "delta":
            epoch, seq = self.positions[topic]
            assert (frame["epoch"], frame["seq"]) == (epoch, seq + 1), f"the deltas of {topic} must be consecutive"
            self.values[topic] = apply_patch(self.values[topic], frame["patch"])
            self.positions[topic] = (epoch, seq + 1)
