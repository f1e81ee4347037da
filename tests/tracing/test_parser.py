"""Frames may be cut anywhere, long, unknown or hostile: then a client is unknown, and never judged wrongly."""

from __future__ import annotations

import struct

import pytest
from hypothesis import given
from hypothesis import strategies as st
from kazoo.protocol.serialization import Auth, Connect, Create, Exists, GetChildren, int_struct, write_string
from kazoo.security import OPEN_ACL_UNSAFE

from zkbridge.tracing.client import MAX_PATH_CHARS, MAX_WATCHED_PATH_CHARS, ConnectionTracer, SessionTracker
from zkbridge.tracing.parser import MAX_RETAINED_BYTES, count_predecessors

PASSWORD = b"a secret that passes through"


def framed(body: bytes) -> bytes:
    return int_struct.pack(len(body)) + body


def asked(xid: int, request: object) -> bytes:
    return framed(int_struct.pack(xid) + int_struct.pack(request.type) + request.serialize())  # type: ignore[attr-defined]


def answered(xid: int, body: bytes = b"", error: int = 0) -> bytes:
    return framed(struct.pack("!iqi", xid, 7, error) + body)


def create(data: bytes) -> Create:
    return Create("/election/c_", data, OPEN_ACL_UNSAFE, 3)


def greeting() -> bytes:
    return framed(Connect(0, 0, 6000, 0, b"\0" * 16, False).serialize())


class Client:
    """What a `ConnectionTracer` knows after these bytes, which come in such pieces."""

    def __init__(self) -> None:
        self.sessions: dict[int, SessionTracker] = {}
        self.reader = ConnectionTracer("10.0.0.1:5", self._session, lambda: 1.0)

    def _session(self, session: int, address: str) -> SessionTracker:
        return self.sessions.setdefault(session, SessionTracker(session, address, 1.0))

    def greet(self) -> None:
        self.reader.on_client_data(greeting())
        self.grant()

    def grant(self) -> None:
        self.reader.on_server_data(framed(struct.pack("!iiq", 0, 6000, 42) + write_string("x" * 16)))


@given(st.lists(st.integers(1, 40), min_size=1, max_size=30), st.sampled_from([b"", b"x" * (MAX_RETAINED_BYTES + 5)]))
def test_frames_are_read_however_they_are_cut(sizes: list[int], data: bytes) -> None:
    client = Client()
    client.greet()
    there = asked(1, create(data)) + asked(2, GetChildren("/election", None)) + asked(3, Exists("/election/c_1", print))
    at = 0
    for size in (*sizes, len(there)):
        client.reader.on_client_data(there[at : at + size])
        at += size
    back = answered(1, write_string("/election/c_0000000002")) + answered(2, struct.pack("!i", 0)) + answered(3)
    for byte in back:
        client.reader.on_server_data(bytes([byte]))
    seen = client.sessions[42].state
    assert seen.data_watches == {"/election/c_1"} and not seen.untraceable_reason
    assert seen.queues["/election"].own_znodes == {"/election/c_0000000002": "ephemeral"}
    assert seen.queues["/election"].last_read_at and not seen.queues["/election"].pending_requests


@pytest.mark.parametrize(
    "bytes_",
    [
        framed(struct.pack("!ii", 9, 110) + b"of a newer version"),
        framed(struct.pack("!iii", 9, 1, 1 << 30)),
        struct.pack("!i", -5),
        asked(9, create(b"")) * 2,
        asked(9, Exists("/" + "x" * MAX_PATH_CHARS, None)),
    ],
)
def test_what_cannot_be_read_makes_a_client_unknown(bytes_: bytes) -> None:
    client = Client()
    client.greet()
    client.reader.on_client_data(bytes_)
    client.reader.on_server_data(b"more" * 100)
    seen = client.sessions[42].state
    assert seen.untraceable_reason and not seen.queues


@given(st.binary(max_size=300), st.binary(max_size=300))
def test_no_bytes_make_it_fail(there: bytes, back: bytes) -> None:
    client = Client()
    client.greet()
    for data in (there, framed(there)):
        client.reader.on_client_data(data)
        client.reader.on_server_data(back)
        client.reader.on_server_data(framed(back))


def test_names_in_a_list_are_counted_unless_it_is_cut_or_hostile() -> None:
    names = b"".join(map(write_string, ["c_0000000002", "c_0000000007", "x", "", "other-name", "0000000003"]))
    assert count_predecessors(5, int_struct.pack(6) + names) == 2
    assert count_predecessors(5, int_struct.pack(7) + names) == -1
    assert count_predecessors(5, struct.pack("!ii", (1 << 31) - 1, -4)) == -1


def test_a_client_that_speaks_tls_is_listed_as_such() -> None:
    client = Client()
    client.reader.on_client_data(b"\x16\x03\x01\x02\x00\x01")
    assert "TLS" in client.sessions[0].state.untraceable_reason


def test_passwords_are_not_kept() -> None:
    client = Client()
    client.greet()
    client.reader.on_client_data(asked(-4, Auth(0, "digest", PASSWORD.decode())))
    seen = client.sessions[42].state
    assert seen.last_seen and not seen.untraceable_reason
    parts = [vars(part) for part in (client.reader, client.reader._request_splitter, client.sessions[42])]
    assert PASSWORD.decode() not in str(parts)


def set_watches(count: int) -> bytes:
    """For the data of so many znodes, each with a path of 100 characters."""
    paths = b"".join(write_string(f"/{number:099}") for number in range(count))
    return framed(struct.pack("!iiqi", -8, 101, 0, count) + paths + struct.pack("!ii", 0, 0))


@pytest.mark.parametrize("early", [True, False])
def test_only_so_many_watches_are_kept_and_none_after_the_connection(early: bool) -> None:
    """``early``: before the session is granted."""
    for count in (MAX_WATCHED_PATH_CHARS // 100, MAX_WATCHED_PATH_CHARS // 100 + 1):
        client = Client()
        if early:
            client.reader.on_client_data(greeting() + set_watches(count))
            client.grant()
        else:
            client.greet()
            client.reader.on_client_data(set_watches(count))
        seen = client.sessions[42].state
        assert (len(seen.data_watches), bool(seen.untraceable_reason)) == (
            (count, False) if count * 100 <= MAX_WATCHED_PATH_CHARS else (0, True)
        )
        client.reader.on_closed()
        assert not seen.data_watches
