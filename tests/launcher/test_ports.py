"""Picking ports."""

import os
import random
import socket
import subprocess
import sys
from collections.abc import Iterator

import pytest

from zkbridge.launcher import readiness
from zkbridge.launcher.options import OptionError


@pytest.fixture
def busy() -> Iterator[int]:
    with socket.socket() as holder:
        holder.bind(("127.0.0.1", 0))
        holder.listen()
        yield holder.getsockname()[1]


def test_a_port_that_is_listened_on_is_not_free(busy: int) -> None:
    assert not readiness.is_free("127.0.0.1", busy)


def test_the_next_free_port_is_taken(busy: int) -> None:
    with readiness.listen_from("127.0.0.1", busy) as listener:
        assert listener.getsockname()[1] > busy
        assert not readiness.is_free("127.0.0.1", listener.getsockname()[1])


def test_when_none_is_free_the_words_say_which(busy: int) -> None:
    with pytest.raises(readiness.NoFreePortError, match=f"{busy}"):
        readiness.listen_from("127.0.0.1", busy, allow_next_port=False)


def test_servers_get_ports_that_outgoing_connections_do_not_use() -> None:
    assert readiness.DEFAULT_PORT_RANGE[-1] < 32_768
    found = readiness.free_ports(28)
    assert len(set(found)) == 28 and all(port in readiness.read_port_range(os.environ) for port in found)
    with pytest.raises(readiness.NoFreePortError):
        readiness.free_ports(65_536)


TAKE = "from zkbridge.launcher import readiness; print(*readiness.free_ports(70), flush=True); input()"


def test_no_two_labs_are_given_the_same_ports_though_nobody_listens_on_them_yet() -> None:
    """Or a server of one does not start, because another's took its port in the second before it listened."""
    takers = [
        subprocess.Popen(
            [sys.executable, "-c", TAKE],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env=os.environ | {readiness.PORT_RANGE_VARIABLE: "19100-19999"},
        )
        for _ in range(3)
    ]
    try:
        given = [port for taker in takers if taker.stdout for port in taker.stdout.readline().split()]
        assert len(given) == len(set(given)) == 210
    finally:
        for taker in takers:
            taker.communicate("")


def some(count: int) -> range:
    """Ports that no other run of these tests has at the same time, by all chance."""
    first = random.randrange(10_000, 18_000, 40)
    return range(first, first + count)


def test_nobody_is_given_a_port_twice_while_there_are_others() -> None:
    """A port of a server that was killed is free too, and is still its own."""
    few = some(31)
    pool = readiness.PortPool(few)
    given = [port for _ in range(5) for port in pool.allocate(6)]
    assert len(set(given)) == 30
    assert set(pool.allocate(30)) == set(given), "when all are used up they are given again"
    with pytest.raises(readiness.NoFreePortError):
        readiness.PortPool(few).allocate(1)


def test_servers_get_ports_out_of_those_that_are_allowed(monkeypatch: pytest.MonkeyPatch) -> None:
    few = some(10)
    monkeypatch.setenv(readiness.PORT_RANGE_VARIABLE, f"{few[0]}-{few[-1]}")
    assert all(port in few for port in readiness.free_ports(3))
    with pytest.raises(readiness.NoFreePortError, match=f"{few[0]} and {few[-1]}"):
        readiness.free_ports(11)
    monkeypatch.setenv(readiness.PORT_RANGE_VARIABLE, " ")
    assert readiness.read_port_range(os.environ) == readiness.DEFAULT_PORT_RANGE


@pytest.mark.parametrize("text", ["21000", "21000-", "21009-21000", "80-90", "65530-65536", "-1-5", "21000-21000 x"])
def test_ports_that_cannot_be_are_refused(text: str) -> None:
    with pytest.raises(OptionError, match="two ports"):
        readiness.read_port_range({readiness.PORT_RANGE_VARIABLE: text})
