"""Tests for subscribing to the bridge's status and formatting it."""

import asyncio
from pathlib import Path

import msgspec
from websockets.asyncio.server import ServerConnection, unix_serve

from zkbridge.launcher.readiness import follow_status
from zkbridge.launcher.serve import format_status
from zkbridge.protocol.base import ErrorInfo, Message
from zkbridge.protocol.frames import Delta, Heartbeat, Hello, Snapshot
from zkbridge.protocol.status import Status


def status(**fields: object) -> dict[str, object]:
    return {"state": "live", "since": 1.0, "cluster": "demo", "epoch": 1, **fields}


async def test_follow_status_applies_deltas_and_reconnects(socket_dir: Path) -> None:
    frames: list[Message] = [
        Hello("r", "demo", 1.0),
        Snapshot("status", 1, 1, status(state="connecting")),
        Heartbeat(2.0),
        Delta("status", 1, 2, {"state": "live", "znodes": 3}),
    ]
    requests = []

    async def handle_connection(connection: ServerConnection) -> None:
        requests.append(msgspec.json.decode(await connection.recv()))
        for frame in frames:
            await connection.send(msgspec.json.encode(frame), text=True)

    path = str(socket_dir / "b.sock")
    statuses = follow_status(path)
    first = asyncio.ensure_future(anext(statuses))
    await asyncio.sleep(0)
    async with unix_serve(handle_connection, path):
        assert (await first).state == "connecting"
        assert await anext(statuses) == Status("live", 1.0, "demo", 1, znodes=3)
        assert (await anext(statuses)).state == "connecting", "follow_status() must resubscribe after a disconnection"
    assert requests == [{"op": "subscribe", "topic": "status"}] * 2
    await statuses.aclose()


def test_status_is_formatted_as_one_line() -> None:
    assert format_status(msgspec.convert(status(server="zoo:2181"), Status)) == "live, connected to zoo:2181"
    refused = ErrorInfo("refused", "Nothing listens on zoo:2181.", "Start it.")
    line = format_status(Status("connecting", 1.0, "demo", 0, problem=refused))
    assert line == "connecting: Nothing listens on zoo:2181. Start it."
    lost = ErrorInfo("no-quorum", "The ensemble has no quorum: it needs 2 of 3, has 1.", "It serves again soon.")
    line = format_status(Status("no-quorum", 1.0, "demo", 0, problem=lost))
    assert line == "The ensemble has no quorum: it needs 2 of 3, has 1. It serves again soon."
