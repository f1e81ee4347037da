"""Identifying the server and the installation behind an address."""

from __future__ import annotations

import asyncio
import contextlib
import struct
from collections.abc import AsyncIterator
from itertools import cycle

import pytest

from tests.support.mirroring import clock
from tests.zookeeper.fakes import Handler, saying, serving, silent
from zkbridge.mirror.tree import Tree
from zkbridge.model.connect_string import ConnectString
from zkbridge.model.observations import Member
from zkbridge.model.znode import Znode
from zkbridge.zookeeper.discovery import REIDENTIFY_INTERVAL_SECONDS, Discovery, LeaderCheck
from zkbridge.zookeeper.probe_session import ProbeSessionError, ProbeSessionTimeoutError, connect, sample_session
from zkbridge.zookeeper.session import Session
from zkbridge.zookeeper.srvr import SrvrReply

HOST = "127.0.0.1"
STATIC = "server.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4\nserver.3=127.0.0.1:5:6\nversion=0"
CLOSE_SESSION = -11
READS = {3, 4}
NO_NODE = -101


class Installation:
    """Fake servers that share a zxid, which each opened or closed session advances. They have no znodes."""

    def __init__(self, zxid: int = 0) -> None:
        self.zxid = zxid

    def server(self, server_id: int, *, answers: bool = True) -> Handler:
        async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            await read_frame(reader)
            self.zxid += 1
            grant = struct.pack("!iiQi", 0, 4_000, server_id << 56 | self.zxid, 16) + bytes(17)
            writer.write(struct.pack("!i", len(grant)) + grant)
            while answers:
                xid, opcode = struct.unpack_from("!ii", await read_frame(reader))
                self.zxid += opcode == CLOSE_SESSION
                writer.write(struct.pack("!iiqi", 16, xid, self.zxid, NO_NODE if opcode in READS else 0))
            await silent(reader, writer)

        return handler


async def read_frame(reader: asyncio.StreamReader) -> bytes:
    (length,) = struct.unpack("!i", await reader.readexactly(4))
    return await reader.readexactly(length)


def round_robin(*handlers: Handler) -> Handler:
    turns = cycle(handlers)
    return lambda reader, writer: next(turns)(reader, writer)


class Rig:
    """A `Discovery` whose session uses the first address."""

    def __init__(self, config: str, ports: list[int]) -> None:
        self.config = config
        self.ports = ports
        self.now = 0.0
        self.tree = Tree()
        hosts = ConnectString(tuple((HOST, port) for port in ports))
        self.session = Session(ConnectString(hosts.servers[:1]), clock)
        self.discovery = Discovery(
            lambda: self.config, lambda: hosts, self.session, self.tree, monotonic=lambda: self.now
        )
        self.session.admission_check = self.discovery.check_admission

    async def step(self) -> int:
        return len(await asyncio.gather(*self.discovery.step()))

    @property
    def known_ports(self) -> dict[str, int]:
        return {member.id: member.port for member in self.discovery.members if member.address_certainty == "known"}


@contextlib.asynccontextmanager
async def connected(config: str, *handlers: Handler) -> AsyncIterator[Rig]:
    async with contextlib.AsyncExitStack() as stack:
        rig = Rig(config, [await stack.enter_async_context(serving(handler)) for handler in handlers])
        stack.callback(asyncio.create_task(rig.session.run()).cancel)
        await until_connected(rig.session)
        yield rig


async def until_connected(session: Session) -> None:
    async with asyncio.timeout(10):
        while not session.connected:  # noqa: ASYNC110
            await asyncio.sleep(0.005)


@pytest.mark.parametrize("server_id", [3, 200])
async def test_session_id_identifies_the_server(server_id: int) -> None:
    async with serving(Installation().server(server_id)) as port, connect(HOST, port, 5.0) as wire:
        assert (await sample_session(wire, HOST, 5.0)).server_byte == server_id


@pytest.mark.parametrize("handler", [saying(b""), saying(b"<html>"), saying(struct.pack("!i", 4) + bytes(4))])
async def test_refused_session_is_not_a_timeout(handler: Handler) -> None:
    async with serving(handler) as port:
        with pytest.raises(ProbeSessionError) as error:
            async with connect(HOST, port, 5.0) as wire:
                await sample_session(wire, HOST, 5.0)
    assert not isinstance(error.value, ProbeSessionTimeoutError)


async def test_servers_on_one_host_are_identified_once() -> None:
    async with connected(STATIC, *map(Installation().server, (2, 3, 1))) as rig:
        await rig.step()
        assert rig.known_ports == dict(zip("231", rig.ports, strict=True))
        assert rig.discovery.foreign_addresses == ()
        assert await rig.step() == 0


async def test_no_session_is_opened_if_the_connect_string_matches_the_configuration() -> None:
    async with connected("", *map(Installation().server, (1, 2))) as rig:
        rig.config = "\n".join(f"server.{number}={HOST}:1:2;{port}" for number, port in enumerate(rig.ports, 1))
        assert await rig.step() == 0


async def test_load_balancer_is_attributed_to_no_server() -> None:
    async with connected(STATIC, round_robin(*map(Installation().server, (1, 2, 3)))) as rig:
        await rig.step()
        assert (rig.known_ports, rig.discovery.foreign_addresses) == ({}, ())


@pytest.mark.parametrize("trigger", ["counters", "interval"])
async def test_switch_of_the_server_behind_an_address_is_noticed(trigger: str) -> None:
    installation = Installation()
    backend_id = 1
    async with connected(STATIC, lambda reader, writer: installation.server(backend_id)(reader, writer)) as rig:
        await rig.step()
        first = rig.discovery.members[0]
        assert await rig.discovery.confirm(first, SrvrReply("follower", received=50)) == first
        backend_id = 3
        if trigger == "counters":
            assert await rig.discovery.confirm(first, SrvrReply("follower", received=7)) is None
        else:
            rig.now += REIDENTIFY_INTERVAL_SECONDS
            await rig.step()
        assert rig.known_ports == {"3": rig.ports[0]}


async def test_advertised_address_of_a_foreign_server_is_not_used() -> None:
    async with serving(Installation(500).server(2)) as port, connected("", Installation().server(1)) as rig:
        rig.config = f"server.1=zoo1.invalid:1:2;2181\nserver.2={HOST}:3:4;{port}"
        assert await rig.discovery.confirm(rig.discovery.members[1], SrvrReply("leader")) is None
        assert rig.discovery.foreign_addresses == ()


@pytest.mark.parametrize("other_zxid", [0, 1, 500])
async def test_other_standalone_server_is_foreign_but_an_alias_is_not(other_zxid: int) -> None:
    own = Installation().server(1)
    async with connected("", own, Installation(other_zxid).server(1), own) as rig:
        await rig.step()
        assert rig.discovery.foreign_addresses == ((HOST, rig.ports[1]),)
        assert [port for _, port in rig.discovery.usable_addresses] == [rig.ports[0], rig.ports[2]]
        assert list(rig.known_ports.values()) == rig.ports[:1]


async def test_session_does_not_move_to_an_unverified_server_with_other_znodes() -> None:
    async with connected("", Installation().server(1), Installation(500).server(1)) as rig:
        rig.tree.apply({"/": Znode(), "/app": Znode(czxid=1, ctime=1_000)})
        session = Session(ConnectString(((HOST, rig.ports[1]),)), clock)
        session.admission_check = rig.discovery.check_admission
        rig.session.min_zxid = 1
        assert not await session.connect_once()
        assert session.problem is not None
        assert (session.problem.code, session.id) == ("separate-installations", 0)


async def test_every_start_selects_the_first_installation_of_the_connect_string() -> None:
    async with contextlib.AsyncExitStack() as stack:
        ports = [await stack.enter_async_context(serving(Installation().server(1))) for _ in range(5)]
        for _ in range(5):
            rig = Rig("", ports)
            rig.session.hosts = ConnectString(tuple((HOST, port) for port in ports))
            stack.callback(asyncio.create_task(rig.session.run()).cancel)
            await until_connected(rig.session)
            assert rig.session.server == f"{HOST}:{ports[0]}"


async def test_failed_identification_is_retried_with_backoff() -> None:
    async with connected(STATIC, Installation().server(1), saying(b"")) as rig:
        await rig.step()
        attempts = []
        for rig.now in (1.0, 2.0, 5.0, 6.0):
            attempts.append(await rig.step())
        assert attempts == [0, 1, 0, 1]


async def test_leader_check_ignores_followers_that_refuse() -> None:
    installation = Installation()
    async with serving(installation.server(1)) as serves, serving(installation.server(1, answers=False)) as hangs:
        healthy, stuck, refusing = (Member("1", HOST, port) for port in (serves, hangs, 1))
        leader_check = LeaderCheck(list, lambda has_leader: None)
        cases = ([refusing, stuck, healthy], [refusing, stuck], [refusing])
        assert await asyncio.gather(*map(leader_check.step, cases)) == [True, False, None]
