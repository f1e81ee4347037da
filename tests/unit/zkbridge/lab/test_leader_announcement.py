"""Test how the lab node that wins the election announces itself to the other nodes, its workers."""

import http.client
from collections.abc import Iterator

import pytest

from tests.support.timeouts import TIMEOUT_SECONDS
from zkbridge.lab.credentials import SIGNATURE_HEADER, sign
from zkbridge.lab.node import LeaderListener, announce_leader

OLD_LEADER = "/lab/election/c_0000000001"
NEW_LEADER = "/lab/election/c_0000000002"


@pytest.fixture
def announcements() -> list[str]:
    return []


@pytest.fixture
def listener(announcements: list[str]) -> Iterator[LeaderListener]:
    listener = LeaderListener(announcements.append)
    listener.start(0.01)
    yield listener
    listener.close()


def test_worker_accepts_each_new_leader(listener: LeaderListener, announcements: list[str]) -> None:
    assert announce_leader(listener.address, OLD_LEADER)
    assert announce_leader(listener.address, OLD_LEADER)
    assert announce_leader(listener.address, NEW_LEADER)
    assert announcements == [OLD_LEADER, OLD_LEADER, NEW_LEADER]


def test_worker_rejects_an_earlier_leader(listener: LeaderListener, announcements: list[str]) -> None:
    assert announce_leader(listener.address, NEW_LEADER)
    assert not announce_leader(listener.address, OLD_LEADER)
    assert announcements == [NEW_LEADER]


@pytest.mark.parametrize(
    "body", [b"", b"/lab/election/c_1", b"c_0000000001", b"/<b>0000000001", b"\xff" * 20, b"/" * 400]
)
def test_malformed_announcement_is_rejected(listener: LeaderListener, announcements: list[str], body: bytes) -> None:
    address = listener.address.removeprefix("http://")
    connection = http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS)
    connection.request("PUT", "/leader", body, {SIGNATURE_HEADER: sign("", address, body)})
    assert connection.getresponse().status == 400
    assert announcements == []
    connection.close()


def test_announcement_must_be_signed_for_the_receiving_worker(announcements: list[str]) -> None:
    listener = LeaderListener(announcements.append, "secret")
    listener.start(0.01)
    try:
        assert not announce_leader(listener.address, NEW_LEADER)
        assert not announce_leader(listener.address, NEW_LEADER, "guessed")
        assert announcements == []
        assert (
            listener.handle_announcement(NEW_LEADER.encode(), sign("secret", "127.0.0.1:1", NEW_LEADER.encode())) == 403
        )
        assert announce_leader(listener.address, NEW_LEADER, "secret")
        assert announcements == [NEW_LEADER]
    finally:
        listener.close()


@pytest.mark.parametrize(
    "address", ["", "http://10.0.0.1:80", "http://127.0.0.1:80@evil", "http://127.0.0.1:99999", "ftp://x"]
)
def test_only_loopback_addresses_are_contacted(address: str) -> None:
    assert not announce_leader(address, OLD_LEADER)
