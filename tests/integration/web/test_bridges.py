"""Two bridges for one cluster, which web processes reach over TLS."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from copy import copy
from pathlib import Path

import pytest

from tests.live.redis_server import RedisServer
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import MANAGE, LiveClient, Stack
from tests.zookeeper.certificates import CertificateAuthority
from zkbridge.launcher.readiness import free_ports, is_free
from zkbridge.protocol.frames import USER_QUOTA

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(120 * TIMEOUT_SCALE)]

SEARCHES = USER_QUOTA[2]
"""That one person may have open."""

CONFIG = """
[clusters.tested]
zookeeper = "{hosts}"
allow_changes = true
{settings}

[clusters.tested.bridges]
ca = "{authority.ca}"
certificate = "{certificate}"
key = "{key}"
listen = "{listen}"
addresses = {addresses}
{more}
"""


class TwoBridges(Stack):
    """``first`` and ``second`` each have a configuration and a Unix socket of their own, as on two hosts.

    ``settings`` are further lines for the cluster, ``more`` for its table 'bridges', and ``options`` those of the
    command."""

    options: Sequence[str] = ()

    def __init__(self, hosts: str, folder: Path, more: str = "", settings: str = "") -> None:
        super().__init__(hosts)
        del self.environment["ZOOSCOPE_ALLOW_CHANGES"]
        authority = CertificateAuthority(folder / "certificates")
        certificate, key = authority.issue("host", "127.0.0.1")
        addresses = [f"127.0.0.1:{port}" for port in free_ports(2)]
        for name, listen in zip(("first", "second"), addresses, strict=True):
            text = CONFIG.format(
                hosts=hosts,
                authority=authority,
                certificate=certificate,
                key=key,
                listen=listen,
                addresses=addresses,
                settings=settings,
                more=more,
            )
            (self.directory / f"{name}.toml").write_text(text)

    def begin(self, name: str) -> None:
        (self.directory / f"{name}.log").unlink(missing_ok=True)
        self.environment["ZOOSCOPE_CONFIG"] = str(self.directory / f"{name}.toml")
        own = ("--socket", str(self.directory / f"{name}.sock"), "--data-dir", str(self.directory / f"{name}-alerts"))
        self._launch(name, *MANAGE, "bridge", "--cluster", "tested", *own, *self.options)

    def listens(self, name: str) -> bool:
        return "Listening for remote web processes" in self.log(name)

    def launch_web(self, port: int = 0) -> subprocess.Popen[bytes]:
        name = f"web-{port}" if port else "web"
        return self._launch(name, *MANAGE, "web", "--port", str(port or self.port))


@pytest.fixture
def stack(ensemble: RunningEnsemble, tmp_path: Path) -> Iterator[TwoBridges]:
    with started(TwoBridges(ensemble.hosts, tmp_path)) as stack:
        yield stack


@contextmanager
def started(stack: TwoBridges) -> Iterator[TwoBridges]:
    try:
        for name in ("first", "second"):  # the first one is used, because it begins earlier
            stack.begin(name)
            wait_for("it listens", lambda name=name: stack.listens(name))
        stack.start(bridge=False)
        yield stack
    finally:
        stack.stop()


async def test_pages_go_on_from_another_bridge_when_one_is_killed(stack: TwoBridges) -> None:
    async with LiveClient(stack, "status") as page:
        await page.until("it is live", lambda: page.values.get("status", {}).get("state") == "live", 60)
        await changes_over(stack, page, "first")
        stack.begin("first")
        await page.until("it listens again", lambda: stack.listens("first"))
        await changes_over(stack, page, "second")


async def test_limits_presence_and_signing_out_hold_over_all_web_processes(stack: TwoBridges) -> None:
    """Within 2 s, also in one that begins when the bridge that was killed is back: it uses the same one as the
    others."""
    ann = SignedInUser(stack.links["operator"])
    elsewhere = copy(ann)
    (port,) = free_ports(1)
    elsewhere.origin = f"http://127.0.0.1:{port}"
    stack.process("first").kill()
    stack.begin("first")
    wait_for("it listens again", lambda: stack.listens("first"))
    stack.launch_web(port)
    wait_for("one more web process listens", lambda: not is_free("127.0.0.1", port))
    async with LiveClient(ann) as one, LiveClient(elsewhere) as other:
        pages = (one, other)
        await one.until("both know their bridge", lambda: all(page.frames_of_type("heartbeat") for page in pages))
        began = time.monotonic()
        for page in pages:
            for number in range(SEARCHES):
                await page.send({"op": "subscribe", "topic": f"search?q={number}"})
        await one.until(
            "each sees two pages", lambda: {page.frames_of_type("heartbeat")[-1]["viewers"] for page in pages} == {2}
        )
        await one.until(
            "each keeps half", lambda: [len(page.frames_of_type("error")) for page in pages] == [SEARCHES // 2] * 2
        )
        assert time.monotonic() - began < 2 * TIMEOUT_SCALE
        assert one.frames_of_type("hello")[-1]["run"] == other.frames_of_type("hello")[-1]["run"]
        began = time.monotonic()
        ann.sign_out()
        await one.until("both are closed", lambda: all(page.close_code for page in pages))
        assert time.monotonic() - began < 2 * TIMEOUT_SCALE


@pytest.mark.thorough
async def test_topics_come_through_redis_from_the_bridge_that_is_used(
    ensemble: RunningEnsemble, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    redis = RedisServer()
    monkeypatch.setenv("REDIS", redis.address)
    try:
        with started(TwoBridges(ensemble.hosts, tmp_path, 'redis_url_env = "REDIS"')) as stack:
            async with LiveClient(stack, "status", "children?path=%2F") as page:
                for turn, name in enumerate(("first", "second"), 1):
                    await page.until("it is live", lambda: page.values.get("status", {}).get("state") == "live", 60)
                    await page.until(
                        "Receiving updates through Redis",
                        lambda turn=turn: stack.log("web").count("Receiving updates through Redis") == turn,
                    )
                    with ensemble.client() as client:
                        client.create(f"/by-{name}")
                    await page.until("a change comes", lambda name=name: f"by-{name}" in str(page.values))
                    if name == "first":
                        await changes_over(stack, page, name)
    finally:
        redis.stop()


async def changes_over(stack: TwoBridges, page: LiveClient, name: str) -> None:
    """Kill the bridge ``name``, from which the page gets its values."""
    run, snapshots = page.frames_of_type("hello")[-1]["run"], len(page.frames_of_type("snapshot"))
    stack.process(name).kill()
    killed = time.monotonic()
    await page.until("the values of another one come", lambda: len(page.frames_of_type("snapshot")) > snapshots)
    assert time.monotonic() - killed < 2 * TIMEOUT_SCALE
    assert page.frames_of_type("hello")[-1]["run"] != run and {
        beat.get("bridge", "up") for beat in page.frames_of_type("heartbeat")
    } == {"up"}
