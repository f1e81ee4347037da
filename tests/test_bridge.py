"""The bridge as a whole."""

from __future__ import annotations

import asyncio
from pathlib import Path

from zkbridge.bridge import Bridge
from zkbridge.model.connect_string import parse_connect_string


async def test_it_ends_though_it_is_woken_in_the_same_moment(tmp_path: Path) -> None:
    """The end of its session wakes what looks at rights; that went on for ever then, and so did the process."""
    bridge = Bridge(parse_connect_string("host"), tmp_path / "socket", "demo", None)
    checking = asyncio.create_task(bridge._checking())
    await asyncio.sleep(0.01)
    bridge._looked_at.set()
    checking.cancel()
    await asyncio.wait([checking], timeout=0.5)
    assert checking.cancelled()
