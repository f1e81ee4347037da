"""What a preview tells of an address that somebody names."""

from __future__ import annotations

import asyncio
import time
from contextlib import AsyncExitStack

from tests.zookeeper.fakes import SRVR, Handler, saying, serving, silent
from zkbridge.ensemble.reconfig import FAILED_PROBE_DELAY_SECONDS, ReconfigCommands
from zkbridge.launcher.readiness import free_ports
from zkbridge.model.connect_string import parse_connect_string
from zkbridge.model.dynamic_config import DynamicConfig, parse_config
from zkbridge.protocol.ensemble import Ensemble, Quorum, Reconfigure, ServerSpec
from zkbridge.protocol.status import Status
from zkbridge.zookeeper.command_client import CommandClient
from zkbridge.zookeeper.session import Session


class Members(ReconfigCommands):
    """Of one server, with what this one says of itself left out."""

    def __init__(self) -> None:
        asker = CommandClient(
            Session(parse_connect_string("host"), lambda: 0.0), lambda: Status("live", 0, "tested", 1), lambda: 0.0
        )
        super().__init__(asker, lambda: Ensemble({}, Quorum(0, 0, 0, 0, False, ""), ""))

    async def read_configuration(self) -> DynamicConfig:
        return parse_config("server.1=10.0.0.1:1:2:participant;3\nversion=100000000")

    async def told(self, port: int) -> tuple[str, float]:
        """What is said of whatever is at the port, without its number; and after how long."""
        began = time.monotonic()
        found = await self.preview(Reconfigure(add=[ServerSpec("2", "127.0.0.1", 1, 2, port)]))
        return found.answers["2"].message.replace(str(port), "PORT"), time.monotonic() - began


async def hangs_up(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    pass


async def greets(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    writer.write(b"SSH-2.0-OpenSSH_9.2p1\r\n")


OTHERS: dict[str, Handler] = {
    "silent": silent,
    "hangs up": hangs_up,
    "greets": greets,
    "a web server": saying(b"HTTP/1.1 400 Bad Request\r\n\r\n"),
    "nearly ZooKeeper": saying(b"Zookeeper version: 3.8.0\nMode: of its own\n"),
}


async def test_a_preview_does_not_tell_open_from_closed_ports() -> None:
    members = Members()
    async with AsyncExitStack() as stack:
        ports = {name: await stack.enter_async_context(serving(handler)) for name, handler in OTHERS.items()}
        ports["closed"] = free_ports(1)[0]
        told = dict(zip(ports, await asyncio.gather(*map(members.told, ports.values())), strict=True))
    assert len({words for words, _ in told.values()}) == 1, told
    assert min(duration for _, duration in told.values()) >= FAILED_PROBE_DELAY_SECONDS, "the time would tell it"


async def test_a_zookeeper_server_is_told_as_it_is() -> None:
    async with serving(saying(SRVR % (b"3.8.0", b"follower"))) as port:
        words, _ = await Members().told(port)
    assert words == "is a follower, in sync"
