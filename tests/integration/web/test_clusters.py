"""`serve` with several clusters of one file: a bridge each, and no secret anywhere but where it belongs."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
from collections.abc import Iterator
from http.cookiejar import CookieJar
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.request import HTTPCookieProcessor, Request, build_opener

import msgspec
import pytest
from websockets.asyncio.client import connect

from tests.support.cli import Command
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.receiver import Receiver

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]

IN_A_FILE, IN_THE_ENVIRONMENT = "s3cret-of-a-file", "s3cret-of-the-environment"

CONFIG = """
[clusters.prod]
zookeeper = "{hosts}"
title = "Production"
label = "production"
digest_file = "digest"
allow_changes = true

[clusters.spare]
zookeeper = "{hosts}/nowhere"
digest_env = "SPARE_DIGEST"

[clusters.gone]
zookeeper = "127.0.0.1:1"
"""


TWO_ENTRIES = """
[clusters.prod]
zookeeper = "{hosts}"
hidden = ["/hush"]

[clusters.prod.webhook]
url = "{hook}"

[clusters.whole]
zookeeper = "{hosts}"
private = true
"""

RULE = """
[clusters.{name}.alerts.few]
kind = "members"
path = "/nobody"
below = 1
for = 0
"""


@pytest.fixture
def serve(shared_ensemble: RunningEnsemble, tmp_path: Path) -> Iterator[Command]:
    (tmp_path / "digest").write_text(f"ann:{IN_A_FILE}")
    (tmp_path / "zooscope.toml").write_text(CONFIG.format(hosts=shared_ensemble.hosts))
    command = Command(
        tmp_path / "home",
        "serve",
        "--config",
        str(tmp_path / "zooscope.toml"),
        ZOOSCOPE_PORT="28540",
        ZOOSCOPE_LOG_LEVEL="DEBUG",
        SPARE_DIGEST=f"ann:{IN_THE_ENVIRONMENT}",
    )
    yield command
    command.destroy()


class Visitor:
    """Someone who has joined by the viewers' link; keeps all that they were sent."""

    def __init__(self, serve: Command) -> None:
        link = serve.link("Viewers")
        self.origin = link.partition("/invite/")[0]
        self.jar = CookieJar()
        self.seen = ""
        self.get(link.removeprefix(self.origin))

    def get(self, path: str) -> int:
        try:
            with build_opener(HTTPCookieProcessor(self.jar)).open(Request(self.origin + path), timeout=20) as answer:
                self.seen += answer.read().decode()
                return int(answer.status)
        except HTTPError as error:  # the page may lack its build here
            self.seen += error.read().decode()
            return error.code

    async def watch(self, cluster: str, question: Any, seconds: float = 40, topic: str = "status") -> dict[str, Any]:
        """The first frame of a cluster's socket that the question is true of."""
        cookie = "; ".join(f"{found.name}={found.value}" for found in self.jar)
        async with (
            asyncio.timeout(seconds * TIMEOUT_SCALE),
            connect(
                f"{self.origin.replace('http', 'ws', 1)}/c/{cluster}/live",
                origin=self.origin,  # type: ignore[arg-type]
                additional_headers={"Cookie": cookie},
                max_size=None,
                compression=None,
            ) as socket,
        ):
            await socket.send(f'{{"op": "subscribe", "topic": "{topic}"}}')
            received = 0
            async for text in socket:
                self.seen += str(text)
                received += 1
                await socket.send(f'{{"op": "ack", "n": {received}}}')
                frame: dict[str, Any] = msgspec.json.decode(text)
                if question(frame):
                    return frame
        raise AssertionError("the socket was closed")


def told_by(serve: Command, visitor: Visitor) -> dict[str, str]:
    """All that people, files and other processes can see of it."""
    told = {"the terminal": serve.output, "pages and frames": visitor.seen}
    for file in serve.path.rglob("*"):
        if file.is_file():
            told[str(file)] = file.read_bytes().decode(errors="replace")
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            told[str(process)] = (process / "cmdline").read_text(errors="replace")
    return told


def environments(serve: Command) -> dict[str, str]:
    return {name: Path(f"/proc/{pid}/environ").read_text(errors="replace") for name, pid in serve.running().items()}


@pytest.mark.thorough
async def test_each_cluster_has_its_bridge_and_its_addresses_and_no_secret_is_told(serve: Command) -> None:
    await asyncio.to_thread(serve.wait_until_ready)
    await asyncio.to_thread(serve.wait_for_output, "prod     live", 60)
    await asyncio.to_thread(serve.wait_for_output, "gone     connecting: 127.0.0.1:1: nothing is listening", 60)
    assert "Read-only clusters: spare, gone" in serve.output
    running = serve.running()
    assert running.keys() == {"bridge-prod", "bridge-spare", "bridge-gone", "web"}

    visitor = await asyncio.to_thread(Visitor, serve)
    for path in ("/", "/c/prod/", "/c/gone/znodes", "/c/spare/api/me", "/api/openapi.json"):
        assert await asyncio.to_thread(visitor.get, path) in (200, 503), path
    assert await asyncio.to_thread(visitor.get, "/c/nobody/") == 404
    live = await visitor.watch("prod", lambda frame: frame.get("data", {}).get("state") == "live")
    assert live["data"]["cluster"] == "Production"
    beat = await visitor.watch("gone", lambda frame: frame.get("states", {}).get("prod") == "live")
    assert beat["states"].keys() == {"prod", "spare", "gone"} and beat["states"]["gone"] == "connecting"

    # The loss of one bridge costs the others nothing.
    pid = running["bridge-gone"]
    os.kill(pid, signal.SIGSTOP)
    beat = await visitor.watch("prod", lambda frame: frame.get("states", {}).get("gone") == "stale")
    assert beat["states"]["prod"] == "live" and beat.get("bridge", "up") == "up"
    os.kill(pid, signal.SIGKILL)
    wait_for("Zooscope starts it again", lambda: serve.running().get("bridge-gone", pid) != pid, 20)
    after = serve.running()
    assert {name for name in running if running[name] != after[name]} == {"bridge-gone"}
    await visitor.watch("prod", lambda frame: frame.get("states", {}).get("gone") == "connecting")

    for where, text in told_by(serve, visitor).items():
        assert IN_A_FILE not in text and IN_THE_ENVIRONMENT not in text, where
    assert {name for name, text in environments(serve).items() if IN_THE_ENVIRONMENT in text} == {"bridge-spare"}
    assert await asyncio.to_thread(serve.finish, signal.SIGINT) == 0


async def test_who_may_see_more_uses_a_second_entry_and_alerts_are_sent_once(
    shared_ensemble: RunningEnsemble, tmp_path: Path
) -> None:
    receiver = Receiver()
    with shared_ensemble.client() as client:
        client.ensure_path("/hush")
    config = TWO_ENTRIES.format(hosts=shared_ensemble.hosts, hook=receiver.url)
    (tmp_path / "z.toml").write_text(config + RULE.format(name="prod") + RULE.format(name="whole"))
    serve = Command(tmp_path / "home", "serve", "--config", str(tmp_path / "z.toml"), ZOOSCOPE_PORT="28560")
    children, whole = "/c/prod/api/children?path=/", "/c/whole/api/children?path=/"
    try:
        await asyncio.to_thread(serve.wait_until_ready)
        visitor = await asyncio.to_thread(Visitor, serve)
        await visitor.watch("prod", lambda frame: frame.get("data", {}).get("state") == "live")
        assert await asyncio.to_thread(visitor.get, children) == 200
        assert await asyncio.to_thread(visitor.get, whole) == 403 and "hush" not in visitor.seen
        grant = ("users", "grant", "viewers", "cluster.view", "--group", "--cluster", "whole")
        assert Command(tmp_path / "home", *grant).process.wait(60 * TIMEOUT_SCALE) == 0
        await visitor.watch("whole", lambda frame: frame.get("data", {}).get("state") == "live")
        assert await asyncio.to_thread(visitor.get, whole) == 200 and "hush" in visitor.seen
        for name in ("prod", "whole"):
            await visitor.watch(name, lambda frame: frame.get("data", {}).get("firing"), topic="alerts")
        wait_for("it is sent", lambda: receiver.received, 20)
        assert [body["cluster"] for _, body in receiver.received] == ["prod"]
    finally:
        serve.destroy()


def test_a_file_that_cannot_be_used_starts_nothing(tmp_path: Path) -> None:
    (tmp_path / "z.toml").write_text("[clusters.a]\nzookeeper = 'zk'\ndigest = 'ann:s3cret'")
    command = Command(tmp_path, "serve", "--config", str(tmp_path / "z.toml"))
    try:
        assert command.process.wait(30 * TIMEOUT_SCALE) == 2
        wait_for(
            "it says why", lambda: f"{tmp_path}/z.toml, [clusters.a], digest: secrets are not allowed" in command.output
        )
        assert "s3cret" not in command.output and not any(tmp_path.glob("serve-*"))
    finally:
        command.destroy()
