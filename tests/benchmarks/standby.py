"""How soon pages go on from another bridge when theirs is killed, with a large tree."""

from __future__ import annotations

import asyncio
import tempfile
import time
from pathlib import Path

from tests.benchmarks.figures import Figure
from tests.benchmarks.forest import forest, plant
from tests.benchmarks.running import Rounds, main
from tests.benchmarks.servers import servers
from tests.integration.web.test_bridges import TwoBridges, run_stack
from tests.support.ensemble import wait_for
from tests.support.stack import LiveClient

ZNODES = 200_000
GOAL = 2_000.0
"""ms."""


async def figure(stack: TwoBridges, name: str) -> Figure:
    """Kill the bridge ``name``, from which a page gets its values, and start it again."""
    async with LiveClient(stack, "status", "children?path=%2Fforest") as page:

        def live() -> bool:
            status = page.values.get("status", {})
            return status.get("state") == "live" and status.get("znodes", 0) >= ZNODES

        await page.until("the whole tree is there", live, 120)
        page.values.clear()
        stack.process(name).kill()
        killed = time.monotonic()
        await page.until("it goes on", lambda: live() and len(page.values) == len(page.topics))
        late = (time.monotonic() - killed) * 1000
    stack.launch_named_bridge(name)
    wait_for("it listens again", lambda: stack.is_listening(name))
    return Figure(f"{ZNODES:,} znodes, from a killed bridge to the values of another", late, "ms", GOAL)


def rounds() -> Rounds:
    with servers(3) as ensemble, ensemble.client(20.0) as client, tempfile.TemporaryDirectory() as folder:
        plant(client, forest(ZNODES))
        with run_stack(TwoBridges(ensemble.hosts, Path(folder))) as stack:
            while True:
                for name in ("first", "second"):
                    yield [asyncio.run(figure(stack, name))]


if __name__ == "__main__":
    main({"a bridge that is killed": rounds})
