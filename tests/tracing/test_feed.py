"""The feed between the tracing proxy and the bridge."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from tests.support.learner_harness import wait_until
from zkbridge.tracing.feed import ClientFeed, ProxyCommand, send_command


async def test_command_is_delivered_during_a_large_snapshot(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)  # Unix socket paths have a length limit.
    commands: list[ProxyCommand] = []
    feed = ClientFeed(lambda: 0, commands.append)
    for number in range(1, 900):
        feed.get_or_create(number, "127.0.0.1:1").state.data_watches = {f"/{number}/{'a' * 900}"}
    server_task = asyncio.create_task(feed.serve(Path("socket")))
    await wait_until("the feed listens", Path("socket").exists)
    await send_command(Path("socket"), ProxyCommand(disconnect_session=7))
    assert commands == [ProxyCommand(disconnect_session=7)]
    server_task.cancel()
