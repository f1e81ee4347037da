"""What the bridge and the process that reads along tell each other."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from tests.support.listening import until
from zkbridge.tracing.feed import ClientFeed, ProxyCommand, send_command


async def test_an_order_arrives_while_many_clients_are_told(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)  # the path of a socket must be short
    taken: list[ProxyCommand] = []
    clients = ClientFeed(lambda: 0, taken.append)
    for number in range(1, 900):
        clients.get_or_create(number, "127.0.0.1:1").state.data_watches = {f"/{number}/{'a' * 900}"}
    serving = asyncio.create_task(clients.serve(Path("socket")))
    await until("it listens", Path("socket").exists)
    await send_command(Path("socket"), ProxyCommand(disconnect_session=7))
    assert taken == [ProxyCommand(disconnect_session=7)]
    serving.cancel()
