"""At which addresses the pages of `serve` can be opened: through a tunnel, behind a proxy, at a port that is mapped."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from websockets.asyncio.client import connect

from tests.support.cli import Command
from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.proxy import proxied
from tests.support.signed_in_user import SignedInUser
from zkbridge.launcher.readiness import free_ports

pytestmark = pytest.mark.timeout(90 * TIMEOUT_SCALE)

NAMED = "http://zoo.example:9000"


async def first_frame(place: str, origin: str, cookie: str) -> str:
    """What a page of ``origin`` gets first over its socket, which ends at ``place``."""
    headers = {"Cookie": cookie}
    async with connect(f"ws://{place}/live", origin=origin, additional_headers=headers, max_size=None) as socket:  # type: ignore[arg-type]
        return str(json.loads(await socket.recv())["type"])


@pytest.mark.thorough
async def test_pages_are_live_wherever_they_may_be_opened(tmp_path: Path) -> None:
    (port,) = free_ports(1)
    command = Command(tmp_path, "serve", "--zookeeper", "127.0.0.1:1", ZOOSCOPE_PORT=str(port), ZOOSCOPE_ORIGINS=NAMED)
    try:
        command.wait_until_ready()
        link, own = command.link("Viewers"), f"127.0.0.1:{port}"
        assert link.startswith(f"{NAMED}/invite/") and f"listening on http://{own}" in command.output
        cookie = SignedInUser(link.replace(NAMED, f"http://{own}")).cookie
        async with proxied(port) as tunnel:
            far = f"127.0.0.1:{tunnel.port}"
            for place, origin, first in (
                (own, f"http://{own}", "hello"),
                (own, NAMED, "hello"),
                (far, f"http://{far}", "hello"),
                (own, f"http://{far}", "error"),
            ):
                assert await first_frame(place, origin, cookie) == first, (place, origin)
    finally:
        command.destroy()
