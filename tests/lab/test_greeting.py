"""How workers hear of the leader."""

import http.client
from collections.abc import Iterator

import pytest

from zkbridge.lab.credentials import SIGNATURE_HEADER, sign
from zkbridge.lab.node import LeaderListener, announce_leader

FIRST, SECOND = "/election/c_0000000001", "/election/c_0000000002"


@pytest.fixture
def heard() -> list[str]:
    return []


@pytest.fixture
def listener(heard: list[str]) -> Iterator[LeaderListener]:
    listener = LeaderListener(heard.append)
    listener.start(0.01)
    yield listener
    listener.close()


def test_a_worker_hears_of_each_new_leader(listener: LeaderListener, heard: list[str]) -> None:
    assert (
        announce_leader(listener.address, FIRST)
        and announce_leader(listener.address, FIRST)
        and announce_leader(listener.address, SECOND)
    )
    assert heard == [FIRST, FIRST, SECOND]


def test_a_leader_of_the_past_is_turned_away(listener: LeaderListener, heard: list[str]) -> None:
    assert announce_leader(listener.address, SECOND)
    assert not announce_leader(listener.address, FIRST)
    assert heard == [SECOND]


@pytest.mark.parametrize("body", [b"", b"/election/c_1", b"c_0000000001", b"/<b>0000000001", b"\xff" * 20, b"/" * 400])
def test_nonsense_is_refused(listener: LeaderListener, heard: list[str], body: bytes) -> None:
    address = listener.address.removeprefix("http://")
    connection = http.client.HTTPConnection(address, timeout=5)
    connection.request("PUT", "/leader", body, {SIGNATURE_HEADER: sign("", address, body)})
    assert connection.getresponse().status == 400 and heard == []
    connection.close()


def test_only_the_lab_tells_who_leads_and_a_signature_is_for_one_worker_alone(heard: list[str]) -> None:
    listener = LeaderListener(heard.append, "secret")
    listener.start(0.01)
    try:
        assert (
            not announce_leader(listener.address, SECOND)
            and not announce_leader(listener.address, SECOND, "guessed")
            and heard == []
        )
        assert listener.handle_announcement(SECOND.encode(), sign("secret", "127.0.0.1:1", SECOND.encode())) == 403
        assert announce_leader(listener.address, SECOND, "secret") and heard == [SECOND]
    finally:
        listener.close()


@pytest.mark.parametrize(
    "address", ["", "http://10.0.0.1:80", "http://127.0.0.1:80@evil", "http://127.0.0.1:99999", "ftp://x"]
)
def test_only_loopback_is_called(address: str) -> None:
    assert not announce_leader(address, FIRST)
