"""Probes: what servers answer, and what is no answer."""

from __future__ import annotations

import asyncio
import socket
import struct
import time

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.mirroring import clock
from tests.zookeeper import hostile
from tests.zookeeper.fakes import SRVR, Handler, endless, saying, serving, silent
from zkbridge.model.observations import Member, Probe
from zkbridge.zookeeper.four_letter_words import FourLetterWordError, rejection_reason
from zkbridge.zookeeper.probes import ServerProbes
from zkbridge.zookeeper.srvr import SrvrReply, parse_srvr


def test_srvr_is_read() -> None:
    assert parse_srvr(SRVR % (b"3.8.0", b"follower")) == SrvrReply(
        "follower", "3.8.0", 0x100000007, 0.5, 2, 3, 5, 0.0, 9.0, 1
    )
    assert parse_srvr(b"This ZooKeeper instance is not currently serving requests\n").mode == "looking"
    assert parse_srvr(SRVR % (b"3.5.9", b"leader")).is_too_old
    assert not parse_srvr(SRVR % (b"3.10.1", b"leader")).is_too_old


# Hypothesis also tries texts that it finds in the code.
@given(
    (st.binary(max_size=300) | st.text(max_size=200).map(str.encode)).filter(
        lambda garbage: not rejection_reason(garbage)
    )
)
def test_garbage_is_no_answer(garbage: bytes) -> None:
    with pytest.raises(FourLetterWordError):
        parse_srvr(garbage)


@given(st.sampled_from(["Zxid", "Connections", "Latency min/avg/max", "Node count"]), st.text(max_size=30))
def test_odd_fields_are_left_out(field: str, value: str) -> None:
    odd = f"Zookeeper version: 3.8.0\nMode: leader\n{field}: {value}\n"
    assert parse_srvr(odd.encode()).mode == "leader"


async def probe(port: int, admin: int | None) -> tuple[Probe, float]:
    server_probes = ServerProbes(lambda: (Member("1", "127.0.0.1", port, admin_port=admin),), clock)
    begun = time.monotonic()
    try:
        (result,) = await server_probes.probe_all()
        return result, time.monotonic() - begun
    finally:
        await server_probes.close()


@pytest.mark.parametrize(
    ("handler", "reason"),
    [
        (silent, "no response within 1 s"),
        (endless, "not ZooKeeper"),
        (saying(b"<html>"), "is not ZooKeeper: it returned a web page"),
        (saying(b"HTTP/1.1 400 Bad Request\r\n\r\n"), "is not ZooKeeper: it returned a web page"),
        (hostile.drip, "no response within 1 s"),
        (hostile.flood(hostile.PAGE), "it returned a web page larger than 64 KiB"),
        (saying(b"x" * 10_000_000), "it returned an unrecognized response larger than 64 KiB"),
        (saying(b""), "closes connections without a response"),
    ],
)
async def test_a_server_that_answers_nonsense_is_said_to(handler: Handler, reason: str) -> None:
    async with serving(handler) as port:
        result, took = await probe(port, None)
        assert result.mode == "" and reason in result.reason
        assert result.timed_out == reason.startswith("no response")
        assert took < 3


async def test_one_that_does_not_allow_srvr_is_up_all_the_same() -> None:
    async with serving(saying(b"srvr is not executed because it is not in the whitelist.\n")) as port:
        result, _ = await probe(port, None)
        assert result.mode == "mute" and "4lw.commands.whitelist" in result.reason


class OwnSession:
    """A session that is on whichever server is asked for, while it ``stands``."""

    epoch, zxid, stands = 1, 0x100000009, True

    async def is_responsive_at(self, host: str, port: int, timeout_seconds: float) -> bool:
        return self.stands


async def test_a_server_that_serves_the_own_session_keeps_its_role_when_srvr_goes_unanswered() -> None:
    answers = [SRVR % (b"3.8.0", b"leader")]

    async def until_full(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read(4)
        writer.write(answers[0])
        await writer.drain()

    own = OwnSession()
    async with serving(until_full) as port:
        server_probes = ServerProbes(lambda: (Member("1", "127.0.0.1", port),), clock, session=own)
        await server_probes.probe_all()
        answers[0] = b""
        (full,) = await server_probes.probe_all()
        own.epoch = 2
        (unsure,) = await server_probes.probe_all()
        own.stands = False
        (closing,) = await server_probes.probe_all()
        await server_probes.close()
    assert (full.mode, full.version, full.zxid) == ("leader", "3.8.0", own.zxid)
    assert full.reason.startswith("it has reached its connection limit")
    assert unsure.mode == "mute", "the connection is another: it may have taken another role meanwhile"
    assert closing.mode == ""


@pytest.mark.parametrize("resets", [False, True])
async def test_connection_limit_is_suspected_only_if_an_idle_connection_is_reset(resets: bool) -> None:
    async def close(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
        writer.write_eof()

    async with serving(close) as port:
        result, _ = await probe(port, None)
    assert (result.mode, result.at_connection_limit, "maxClientCnxns" in result.reason) == ("", resets, resets)


async def test_the_connection_that_asks_is_no_clients() -> None:
    async with serving(saying(SRVR % (b"3.8.0", b"leader"))) as port:
        result, _ = await probe(port, None)
    assert result.connections == 1, "srvr counts two, itself among them"


async def test_clients_are_those_with_a_session_where_they_are_told_one_by_one() -> None:
    body = b'{"connections": [{"session_id": 5}, {"session_id": 6}, {"session_id": 7}, {"session_id": 0}]}'
    async with serving(saying(SRVR % (b"3.8.0", b"follower"))) as port, serving(http(body)) as admin:
        result, _ = await probe(port, admin)
    assert result.connections == 3


async def test_one_of_which_nobody_knows_where_it_is_is_asked_nothing() -> None:
    server_probes = ServerProbes(lambda: (Member("1", "127.0.0.1", 0, address_certainty="nowhere"),), clock)
    (result,) = await server_probes.probe_all()
    await server_probes.close()
    assert result.mode == "" and result.reason.startswith("its client address is unknown")


async def test_nobody_there() -> None:
    result, _ = await probe(1, 1)
    assert (result.mode, result.reason) == ("", "connection refused")


def http(body: bytes, status: str = "200 OK") -> Handler:
    return saying(f"HTTP/1.1 {status}\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)


@pytest.mark.parametrize(
    ("admin", "missing"),
    [
        (silent, "timed out"),
        (endless, "cannot query"),
        (saying(b"garbage"), "cannot query"),
        (http(b"<html>", "404 Not Found"), "HTTP 404"),
        (http(b"<html>"), "not AdminServer"),
        (http(b'{"connections": [{"session_id": "x"}]}'), "not AdminServer"),
        (http(b"[" * 100_000), "not AdminServer"),
        (http(b" " * 10_000_000), "exceeds 4 MiB"),
        (saying(b"HTTP/1.1 302 Found\r\nLocation: http://127.0.0.1:1/\r\nContent-Length: 0\r\n\r\n"), "HTTP 302"),
    ],
)
async def test_an_adminserver_that_answers_nonsense_does_no_harm(admin: Handler, missing: str) -> None:
    async with serving(saying(SRVR % (b"3.8.0", b"leader"))) as port, serving(admin) as admin_port:
        result, took = await probe(port, admin_port)
        assert result.mode == "leader" and result.sessions is None and result.expiries is None
        assert missing in result.missing_hint and "admin.enableServer" in result.missing_hint
        assert took < 3


async def test_what_is_not_asked_is_said() -> None:
    async with serving(saying(SRVR % (b"3.8.0", b"leader"))) as port:
        result, _ = await probe(port, None)
        assert "AdminServer" in result.missing_hint


@pytest.mark.parametrize("host", ["a..b", "x" * 70, "a\0b"])
async def test_a_name_that_no_host_can_have_ends_no_rounds(host: str) -> None:
    """The configuration may name one: ZooKeeper takes what it cannot resolve."""
    async with serving(saying(SRVR % (b"3.8.0", b"leader"))) as port:
        members = (Member("1", "127.0.0.1", port), Member("2", host, 2181, admin_port=8080))
        server_probes = ServerProbes(lambda: members, clock)
        found = await server_probes.probe_all()
        await server_probes.close()
    assert [(probe.mode, probe.reason) for probe in found] == [
        ("leader", ""),
        ("", "invalid host name"),
    ]


async def test_one_that_hangs_does_not_keep_the_news_of_others() -> None:
    """A leader that was elected is told of at once, though another server hangs until the deadline."""
    now_leads = asyncio.Event()

    async def follower(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readexactly(4)
        writer.write(SRVR % (b"3.8.0", b"leader" if now_leads.is_set() else b"follower"))
        await writer.drain()

    async def stops(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readexactly(4)
        if now_leads.is_set():
            await asyncio.sleep(60)
        writer.write(SRVR % (b"3.8.0", b"leader"))
        await writer.drain()

    told: list[tuple[float, tuple[Probe, ...]]] = []
    async with serving(follower) as port, serving(stops) as stopping:
        members = (Member("1", "127.0.0.1", port), Member("2", "127.0.0.1", stopping))
        server_probes = ServerProbes(lambda: members, clock)
        try:
            assert [probe.mode for probe in await server_probes.probe_all()] == ["follower", "leader"]
            now_leads.set()
            begun = time.monotonic()
            last = await server_probes.probe_all(lambda probes: told.append((time.monotonic() - begun, probes)))
        finally:
            await server_probes.close()
    ((took, early),) = told
    assert took < 0.8 and [probe.mode for probe in early] == ["leader", "leader"]
    assert early[1].at < early[0].at, "of the one that hangs, what was known before"
    assert [(probe.mode, probe.reason) for probe in last] == [("leader", ""), ("", "no response within 1 s")]


async def test_a_round_that_all_answer_is_told_once() -> None:
    early: list[tuple[Probe, ...]] = []
    async with serving(saying(SRVR % (b"3.8.0", b"leader"))) as port:
        server_probes = ServerProbes(lambda: (Member("1", "127.0.0.1", port),), clock)
        await server_probes.probe_all(early.append)
        await server_probes.probe_all(early.append)
        await server_probes.close()
    assert early == []
